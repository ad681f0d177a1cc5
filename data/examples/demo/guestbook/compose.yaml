services:
  db:
    image: debian-postgres
    environment: {POSTGRES_PASSWORD: $PASSWORD}
    volumes: [pgdata:/var/lib/postgresql/data]
    healthcheck: {test: pg_isready -h localhost, interval: 1s, start_period: 1m}
    restart: always
  web:
    image: debian-httpd
    environment: {TITLE: Guestbook, PGHOST: db, PGPASSWORD: $PASSWORD}
    volumes: [./www:/www:ro]
    depends_on: {db: {condition: service_healthy}}
    init: true
    restart: always
volumes:
  pgdata:
