#!/bin/sh
# The guestbook's only page. A POST adds its body as a row. The answer comes after the commit, and lists all rows.
name=$(head -c "${CONTENT_LENGTH:-0}")
if ! names=$(psql -U postgres -qAt -v ON_ERROR_STOP=1 -v name="$name" <<'SQL'
SET client_min_messages = warning;
CREATE TABLE IF NOT EXISTS guests (id serial PRIMARY KEY, name text NOT NULL);
INSERT INTO guests (name) SELECT :'name' WHERE :'name' <> '';
SELECT string_agg(name, ', ' ORDER BY id) FROM guests;
SQL
); then
    printf 'Status: 503 Service Unavailable\r\nContent-Type: text/plain\r\n\r\nThe database does not answer.\n'
    exit
fi
printf 'Content-Type: text/plain; charset=utf-8\r\n\r\n%s: %s\n' "$TITLE" "${names:-nobody yet}"
