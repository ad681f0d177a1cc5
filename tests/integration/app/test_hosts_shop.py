"""The main job from end to end: a shop from a registry, as production and as staging by a push, outlives the registry and a machine."""
import json
from pathlib import Path

from applications import Application
from deploy_keys import Key, archive, keyed_machines, needs_sshd
from host_machines import HostMachines
from hosts import wait_until
from public_registry import PublicRegistry

pytestmark = needs_sshd

SECONDS = 180
COMPOSE = """services:
  web:
    image: {web}
    command: httpd -f -h /www
    init: true
    restart: always
    env_file: .env
    depends_on:
      db: {{condition: service_healthy}}
  db:
    image: {db}
    command: redis-server --dir /data --appendonly yes --appendfsync always --requirepass ${{REDISCLI_AUTH:-changeme}}
    restart: always
    env_file: .env
    healthcheck: {{test: 'test "$$(redis-cli ping)" = PONG', interval: 2s, start_period: 60s, start_interval: 500ms}}
    volumes: [orders:/data]
volumes:
  orders:
"""
ORDER = b"""#!/bin/sh
test -z "$QUERY_STRING" || redis-cli -h db sadd orders "$QUERY_STRING" >/dev/null
printf '\\r\\n'
echo $(cat /edition) $(redis-cli -h db sort orders alpha)
"""


def visit(machines: HostMachines, machine: str, name: str, order: str = "") -> str:
    """The shop's edition, and all its orders."""
    return machines.run(machine, "curl", "-sfk", "-m", "5", "--resolve", f"{name}.test:443:{machines.address(machine)}",
                        f"https://{name}.test/cgi-bin/order?{order}").stdout.strip()


def test_the_shop_comes_back_without_the_registry_and_the_machine_of_its_database(tmp_path: Path) -> None:
    pages = {"shop": "first apples", "staging": "second pears"}
    with keyed_machines(tmp_path, 3) as machines:
        with PublicRegistry(machines.hosts["m1"].hosts) as registry:
            db = registry.publish("db", programs=("redis-server", "redis-cli"))
            first, second = (registry.publish(edition, edition, programs=("redis-cli",), files={"www/cgi-bin/order": ORDER}) for edition in ("first", "second"))
            machines.write("m1", "/srv/shop/compose.yaml", COMPOSE.format(web=first, db=db))
            for name, options in (("shop", ["--recover-after", "20s"]), ("staging", [])):
                machines.sh("m1", f"echo password-of-{name} | faering app env set {name} REDISCLI_AUTH")
                machines.hosts["m1"].ok("faering", "deploy", "/srv/shop/compose.yaml", "--yes", "--name", name, "--publish", f"web:80={name}.test",
                                        "--copy-every", "1min", *options)
            key = Key(machines, "ci")
            key.allow("staging", "--image", second.rpartition(":")[0])
            push = archive({"compose.yaml": COMPOSE.format(web=second, db=db)})
            key.ok("deploy staging", push, machine="m2")

        # Both databases are on the machine that has pulled their image.
        for name, page in pages.items():
            machines.hosts["m1"].ok("faering", "volume", "move", f"{name}_orders", "m1", "--yes")
            wait_until(f"{name} takes an order", lambda name=name, page=page: visit(machines, "m2", name, page.split()[1]) == page, SECONDS)
            machines.sh("m1", f"faering volume copy {name}_orders")
        wait_until(lambda: machines.run("m2", "faering", "status").stdout, lambda: machines.run("m2", "faering", "status", "--check").returncode == 0, SECONDS)

        machines.ok("down", "m1", "--plug")
        wait_until("production is back by itself", lambda: visit(machines, "m2", "shop") == pages["shop"], SECONDS)
        machines.hosts["m2"].ok("faering", "volume", "recover", "staging_orders", "--yes")
        assert Application(machines, "staging", {}).ps("m2")["db.1"]["health"] == "passing"
        wait_until("staging is back", lambda: visit(machines, "m3", "staging") == pages["staging"], SECONDS)
        key.ok("deploy staging", push, machine="m3")
        key.ok("rollback staging", machine="m3")
        wait_until("staging has its first edition", lambda: visit(machines, "m3", "staging") == "first pears")
        assert "image" not in [problem["kind"] for problem in json.loads(machines.sh("m2", "faering status --json"))["problems"]]
