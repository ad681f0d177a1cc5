"""Who reaches whom by which name: the same file under Docker Compose with dockerd, and under `faering deploy` on three machines."""
import json
import os
from collections.abc import Callable
from pathlib import Path

import pytest
from applications import Application, page_server, prepare, service
from dockerd import Dockerd
from machines import Machines
from stock import Docker

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.full]

NETWORKS = {"back": {"internal": True}, "side": {"name": "given"}}
SERVICES = {
    "web": page_server("web", networks={"default": {"aliases": ["www.shop.test", "Front"]}, "back": {"aliases": ["inner"]}}, scale=2),
    "db": page_server("db", container_name="box", hostname="own", domainname="shop.test", networks={"back": {"aliases": ["other"]}}),
    "job_queue": page_server("queue"),
    "Mixed.Case": page_server("mixed", networks=["default", "side"]),
    "apart": page_server("apart", networks=["side"]),
    "alone": page_server("alone", network_mode="none"),
    "guest": service(network_mode="service:job_queue"),
}
NAMES = """web WEB web. www.shop.test Front front inner db box own own.shop.test other job_queue Mixed.Case mixed.case apart alone guest nobody
names-web-1 names-web-2 names-web-3 names-db-1 names-job_queue-1 names-guest-1 names_web_1
web.names_default web.names_back db.names_back db.names_default box.names_back names-web-1.names_default apart.given apart.side""".split()
FETCH = "fetch() { for host; do timeout 8 wget -qO- http://$host/ 2>/dev/null || true; done | sort -u; }\n"  # isolation drops packets
Shell = Callable[[str, str], str]


def observe(sh: Shell) -> dict[tuple[str, str], str]:
    """The page that each service gets from each name, and from each service's own addresses."""
    targets = {name: name for name in NAMES}
    for name in SERVICES:
        targets[f"the address of {name}"] = sh(name, "ip -4 -o address show scope global | awk '{ print $4 }' | cut -d/ -f1")
    script = FETCH + "".join(f"fetch {' '.join(hosts.split())} >/tmp/{number} &\n" for number, hosts in enumerate(targets.values()))
    script += f"wait; for number in $(seq 0 {len(targets) - 1}); do echo $(cat /tmp/$number) .; done"
    return {(name, target): page.rstrip(" .") for name in SERVICES for target, page in zip(targets, sh(name, script).splitlines(), strict=True)}


def test_names_and_isolation_are_those_of_compose(tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    with Dockerd(tmp_path) as dockerd:
        docker = Docker(dockerd, tmp_path)
        docker("run", "--name", "links", "bb", "busybox", "sh", "-c", "busybox --install -s /bin 2>/dev/null; mkdir -p /tmp")
        docker("commit", "links", "bb")
        docker.write({"compose.yaml": json.dumps({"name": "names", "services": SERVICES, "networks": NETWORKS})})
        docker("compose", "up", "-d", "--wait")
        theirs = observe(lambda name, script: docker("compose", "exec", "-T", name, "sh", "-ec", script))
        docker("compose", "down")
    assert theirs["web", "other"] == theirs["web", "db.names_back"] == "db" and theirs["apart", "the address of web"] == ""
    with Machines(tmp_path_factory.mktemp("names")) as machines, Application(prepare(machines), "names", SERVICES, networks=NETWORKS) as app:
        app.deploy()
        assert len(set(app.places())) == 3
        ours = observe(app.sh)
    more = {(name, "names-db-1"): "db" for name in ("web", "db")}  # Compose drops that name for a container_name
    assert ours == theirs | more
