# The second application of a rehearsal. It has the three kinds of mount that self-hosted programs use.
services:
  web:
    image: python:3.13-slim
    command: gunicorn --chdir /app --bind 0.0.0.0:8000 --threads 4 guestbook:app
    environment:
      DB_PASSWORD: ${DB_PASSWORD:?}
    volumes:
      - ./guestbook.py:/app/guestbook.py:ro
      - ./data:/data
      - uploads:/uploads
    depends_on:
      db: {condition: service_healthy}
    healthcheck:
      test: wget -qO- http://127.0.0.1:8000/
      interval: 5s
    restart: unless-stopped
  db:
    image: mariadb:11
    environment:
      MARIADB_ROOT_PASSWORD: ${DB_PASSWORD:?}
      MARIADB_DATABASE: guestbook
    volumes:
      - db:/var/lib/mysql
    healthcheck:
      test: mariadb -S /tmp/mariadb.sock -u root -e 'SELECT 1'
      interval: 5s
    restart: unless-stopped
volumes:
  db:
  uploads:
x-faering:
  publish: web:8000=guests.example.org
  copy_every: 1h
