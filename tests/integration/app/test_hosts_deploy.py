"""`faering deploy` on hosts with systemd: from a laptop to a worker, and through a fall-back to release 0.2.0."""
import json
from pathlib import Path

import pytest
from applications import BUSYBOX, service
from host_clusters import join
from host_units import start_sleeper
from hosts import Hosts, needs_hosts, wait_until
from laptops import HOME, as_keyholder, keyholder, prepare_ssh
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.variant]

WEB = service("echo start >>/rows/log", volumes=["rows:/rows", "./note:/note:ro"], restart="always")


def test_a_laptop_builds_and_deploys_to_a_worker_that_may_have_secrets(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as made:
        voter, worker, laptop = made
        made.power_on()
        voter.ok("faering", "cluster", "init")
        voter.sh(BUSYBOX)
        join(worker, voter, "--worker")
        prepare_ssh([voter], laptop)
        keyholder(laptop, "context", "add", "prod", f"root@{voter.address}")
        keyholder(laptop, "context", "add", "viewer", f"root@{voter.address}", "--read-only")
        web = WEB | {"image": "own", "build": {"dockerfile_inline": "FROM bb\nRUN touch /built\n"}, "x-faering": {"machines": worker.name}}
        laptop.write(f"{HOME}/shop/compose.yaml", json.dumps({"services": {"web": web}, "volumes": {"rows": {}}}))
        laptop.write(f"{HOME}/shop/note", "a note\n")
        assert "allow-secrets" in keyholder(laptop, "deploy", "shop/compose.yaml", "--yes", code=1)
        keyholder(laptop, "machine", "allow-secrets", worker.name)
        assert f"shop is running on {worker.name}" in keyholder(laptop, "deploy", "shop/compose.yaml", "--yes")
        assert keyholder(laptop, "app", "exec", "shop", "web", "--", "cat", "/built", "/note") == "a note\n"
        assert laptop.run(*as_keyholder("faering", "app", "run", "shop", "web", "--", "wc", "-c"), input="x" * 5_000_000).stdout == "5000000\n"
        keyholder(laptop, "app", "cp", "shop", "shop/note", "web:/sent")
        keyholder(laptop, "app", "cp", "shop", "web:/sent", "returned")
        assert laptop.sh(f"cat {HOME}/returned") == "a note\n"
        assert keyholder(laptop, "app", "exec", "shop", "web", "echo", "-h") == "-h\n"

        assert " running " in keyholder(laptop, "--context", "viewer", "app", "ps", "shop")
        for words in (["exec", "shop", "web", "true"], ["stop", "shop"]):
            assert "full access" in keyholder(laptop, "--context", "viewer", "app", *words, code=1)
        ask = "curl -s -m 5 -X POST -H 'Connection: Upgrade' -H 'Upgrade: tcp' --unix-socket /run/faering/fleet.sock"
        assert "only voters" in worker.sh(f"{ask} http://fleet/faering/v1/engine?machine={voter.id}")


@pytest.mark.full
def test_an_application_waits_with_its_data_during_a_fall_back(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 1) as made:
        host = made[0]
        boot_build(host, released)
        host.ok("faering", "cluster", "init")
        boot_build(host, BUILD)
        wait_until("fleet answers", lambda: host.run("fleetctl", "list-units").returncode == 0)
        host.sh(BUSYBOX)
        host.write("/root/shop/compose.yaml", json.dumps({"services": {"web": WEB}, "volumes": {"rows": {}}}))
        host.write("/root/shop/note", "")
        host.ok("faering", "deploy", "/root/shop/compose.yaml", "--yes")
        boot_build(host, released)
        wait_until("fleet answers", lambda: host.run("fleetctl", "list-units").returncode == 0)
        start_sleeper(host, "plain")
        wait_until("the other unit runs", lambda: host.is_active("plain.service"))
        assert host.sh("docker ps -q; docker run --rm -v shop_rows:/rows bb cat /rows/log") == "start\n"
        boot_build(host, BUILD)
        wait_until("it runs again", lambda: host.run("faering", "app", "exec", "shop", "web", "cat", "/rows/log").stdout == "start\nstart\n")
        assert "unchanged" in host.ok("faering", "deploy", "/root/shop/compose.yaml")
