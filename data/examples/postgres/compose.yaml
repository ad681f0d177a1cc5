# PostgreSQL on three machines. Other services connect to "db". See docs/postgres.md.
services:
  postgres:
    build: {context: ., args: [POSTGRES_PACKAGES]}
    environment: [POSTGRES_USER, POSTGRES_DB, POSTGRES_INITDB_ARGS, POSTGRES_SETTINGS, POSTGRES_IMPORT_FROM, "POSTGRES_PASSWORD=${POSTGRES_PASSWORD:?}"]
    scale: 3
    restart: always
    stop_grace_period: 1m
    x-faering:
      apart: true
      same_data: true
      store: true
      roles:
        db: http://localhost:8008/primary
        db-complete: {check: "http://localhost:8009/complete", status_only: true}
    volumes:
      - /var/lib/postgresql
