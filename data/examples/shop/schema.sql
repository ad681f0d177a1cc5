CREATE TABLE IF NOT EXISTS orders (id serial PRIMARY KEY, item text NOT NULL, upload text, state text NOT NULL DEFAULT 'ordered');
