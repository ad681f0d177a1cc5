"""An application with an ordinary database service changes over to data/examples/postgres, and back. This machine's PostgreSQL stands for the old one."""
import subprocess
from pathlib import Path

import pytest
from host_machines import form_cluster
from hosts import Hosts, needs_hosts, wait_until
from postgres_example import CLIENT_IMAGE, load_image, write_project

pytestmark = needs_hosts

SECONDS = 300
PROGRAMS = max(Path("/usr/lib/postgresql").glob("*/bin"), default=None)
START = f"""PATH={PROGRAMS}:/bin; export PGDATA=/var/lib/postgresql/data
if [ ! -e $PGDATA/PG_VERSION ]; then
    echo "$POSTGRES_PASSWORD" >/tmp/password
    initdb --no-sync --no-locale -E UTF8 -U postgres --pwfile=/tmp/password --auth=trust
    echo 'host all all all md5' >>$PGDATA/pg_hba.conf
    printf '%s\\n' "SET password_encryption = md5" "CREATE ROLE clerk LOGIN PASSWORD 'old'" "CREATE DATABASE shop OWNER clerk" | postgres --single postgres
fi
exec postgres -h '*' -k /tmp
"""
# It notes each order that is confirmed, and each time that it finds the database without its table.
WEB = """while :; do
    id=$(psql -qAtc 'INSERT INTO orders DEFAULT VALUES RETURNING id' 2>/tmp/error) && echo "confirmed $id"
    grep 'does not exist' /tmp/error; sleep 0.2
done >>/notes/web"""
PROJECT = """services:
  {old}:
    image: postgres:old
    environment: [POSTGRES_PASSWORD]
    volumes: ["rows:/var/lib/postgresql/data"]
    healthcheck: {{test: [CMD, {programs}/pg_isready, -h, 127.0.0.1, -U, postgres], interval: 1s, retries: 60}}
  migrate:
    image: {image}
    command: [psql, -c, "CREATE TABLE IF NOT EXISTS orders (id serial)", -c, "CREATE TABLE IF NOT EXISTS runs AS SELECT 'first'"]
    environment: &login {{PGHOST: db, PGUSER: clerk, PGPASSWORD: old, PGDATABASE: shop, PGCONNECT_TIMEOUT: 2}}
    depends_on: {{{database}: {{condition: service_healthy}}}}
  web:
    image: {image}
    command: sh /web.sh
    init: true
    environment: *login
    volumes: ["./web.sh:/web.sh:ro", "/srv/notes:/notes"]
    x-faering: {{shared: [/srv/notes]}}
    depends_on: {{migrate: {{condition: service_completed_successfully}}}}
volumes:
  rows:
"""


def load_old_image(hosts, folder):
    """The programs, their libraries, and a user who owns the data folder."""
    subprocess.run(["sh", "-ec", f"""mkdir -p etc tmp var/lib/postgresql/data; chmod 1777 tmp; chown 999 var/lib/postgresql/data
        echo postgres:x:999:999::/:/bin/sh >etc/passwd; printf %s "$0" >start
        programs="/bin/sh {PROGRAMS}/postgres {PROGRAMS}/initdb {PROGRAMS}/pg_isready {PROGRAMS.parent}/lib/plpgsql.so {PROGRAMS.parent}/lib/dict_snowball.so"
        cp -rL --parents $programs $(ldd $programs | grep -o '/[^ ]* (' | cut -d' ' -f1 | sort -u) /usr/share/postgresql/{PROGRAMS.parent.name} \
            /usr/share/zoneinfo/UTC .""", START], cwd=folder, check=True)
    for host in hosts:
        with subprocess.Popen(["tar", "-c", "."], cwd=folder, stdout=subprocess.PIPE) as tar:
            host.run("docker", "import", "-c", "USER postgres", "-c", "STOPSIGNAL SIGINT", "-c", 'CMD ["/bin/sh", "-e", "/start"]', "-", "postgres:old",
                     stdin=tar.stdout, check=True)


@pytest.mark.skipif(not PROGRAMS, reason="needs PostgreSQL")
def test_an_ordinary_service_comes_over_and_no_client_sees_an_empty_database(tmp_path):
    notes, image = tmp_path / "notes", tmp_path / "image"
    notes.mkdir()
    image.mkdir()
    with Hosts(tmp_path, 3, binds={"/srv/notes": notes}) as hosts:
        form_cluster(hosts)
        load_image(*hosts)
        load_old_image(hosts, image)
        host = hosts[0]

        def faering(*words, code=0):
            done = host.run("faering", *words, timeout=SECONDS)
            assert done.returncode == code, done.stdout + done.stderr
            print(done.stdout, done.stderr)
            return done

        def deploy(*words, code=0):
            return faering("deploy", "/root/shop/compose.yaml", "--yes", *words, code=code)

        def confirmed():
            return [line.split()[1] for line in (notes / "web").read_text().splitlines()]

        def wait_for_orders():
            before = len(confirmed())
            wait_until("orders are confirmed", lambda: len(confirmed()) > before + 5, SECONDS)

        def stored():
            return set(faering("app", "exec", "-T", "shop", "web", "--", "psql", "-Atc", "TABLE orders").stdout.split())

        (notes / "web").touch()
        write_project(host, "/root/shop", PROJECT.format(old="old-db", database="postgres", programs=PROGRAMS, image=CLIENT_IMAGE))
        changed = host.read("/root/shop/compose.yaml")
        host.write("/root/shop/web.sh", WEB)
        host.write("/root/shop/compose.yaml", PROJECT.format(old="db", database="db", programs=PROGRAMS, image=CLIENT_IMAGE))
        deploy()
        wait_for_orders()

        host.write("/root/shop/compose.yaml", changed)
        importing = ("-e", "POSTGRES_IMPORT_FROM=old-db")
        deploy(*importing)
        wait_for_orders()
        assert set(confirmed()) <= stored()
        assert faering("app", "exec", "-T", "shop", "web", "--", "psql", "-Atc", "SELECT DISTINCT datcollate FROM pg_database").stdout == "C\n"

        faering("app", "rollback", "shop", "--yes")
        wait_for_orders()
        assert "lacks the latest changes of old-db" in deploy(*importing, code=1).stderr
        wait_for_orders()

        for line in faering("volume", "list").stdout.splitlines():
            if line.startswith("shop.postgres."):
                faering("volume", "remove", line.split()[0], "--yes")
        before = stored()
        deploy(*importing)
        host.write("/root/shop/compose.yaml", changed[:changed.index("  old-db:")] + changed[changed.index("  migrate:"):])
        deploy()
        wait_for_orders()
        assert before | set(confirmed()[-20:]) <= stored()
        assert "does not exist" not in (notes / "web").read_text()
        faering("status", "--check")
