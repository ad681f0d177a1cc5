"""An application's keys on three voters and a worker, while members of the store hang or are cut off.

fleet fails a request after 4 s without a member, so each answer here shows that it has found one in that time.
"""
import contextlib
import json
import time
from collections.abc import Iterator

import pytest
from application_keys import DIRECTORY, STORE, Keys
from applications import Application, prepare, service
from host_clusters import join
from host_machines import form_cluster
from hosts import Host, Hosts, needs_hosts, wait_until

pytestmark = needs_hosts


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Keys]]:
    with Hosts(tmp_path_factory.mktemp("keys"), 3) as hosts:
        machines = prepare(form_cluster(hosts))
        worker = hosts.add()
        worker.write("/etc/hostname", "m4\n")
        worker.power_on()
        join(worker, hosts[0], "--worker")
        assert "is a worker" in worker.run("faering", "store", "set", f"{DIRECTORY}/shop/key", "x").stderr
        hosts[0].sh("faering machine allow-secrets m4")
        Application(machines, "shop", {"main": service(deploy={"mode": "global"}, **STORE)}).deploy()
        yield [Keys(host, "shop.main.1") for host in hosts]


@pytest.fixture(name="clients")
def clients_fixture(cluster: list[Keys]) -> list[Keys]:
    wait_until("all is well", lambda: all(keys.host.run("faering", "status").returncode == 0 for keys in cluster[:3]))
    return cluster


@contextlib.contextmanager
def hanging(host: Host, daemon: str) -> Iterator[None]:
    host.sh(f"systemctl kill --kill-who=main -s STOP {daemon}")
    try:
        yield
    finally:
        host.run("systemctl", "kill", "--kill-who=main", "-s", "CONT", daemon)  # its watchdog may have ended it


@pytest.mark.parametrize("at", range(4))
def test_requests_and_watches_get_past_a_store_that_hangs(clients: list[Keys], at: int) -> None:
    queue = f"/queue{at}"
    watches = [keys.send("GET", f"/v2/keys{queue}?wait=true&recursive=true") for keys in clients]
    with hanging(clients[at].host, "faering-store"):
        nodes = [keys.ask("POST", queue, "value=x")["node"] for keys in (clients[at], *clients)]
        assert [json.load(watch)["node"] for watch in watches] == [nodes[0]] * 4
        watch = clients[at].send("GET", f"/v2/keys/later{at}?wait=true")
        for _ in range(12):  # for longer than a machine's pulse lasts
            time.sleep(1)
            assert clients[(at + 1) % 3].host.sh("fleetctl list-machines --no-legend").count("\n") == 4
    wait_until("fleet is back", lambda: "uses this machine's store again" in clients[at].host.journal("faering-fleet"))
    assert clients[at].ask("GET", queue)["node"]["nodes"] == nodes
    assert clients[0].ask("PUT", f"/later{at}", "value=x") == json.load(watch)


def test_a_machine_that_is_cut_off_gives_no_stale_value(clients: list[Keys]) -> None:
    first, second, third, _ = clients
    first.ask("PUT", "/leader", "value=old")
    first.host.deaf_to(second.host, third.host)
    try:
        wait_until("the others go on", lambda: "node" in second.ask("PUT", "/leader", "value=new"))
        assert first.ask("GET", "/leader?quorum=false")["errorCode"] == first.ask("PUT", "/leader", "value=late")["errorCode"] == 300
    finally:
        first.host.hears_all()
    assert wait_until("it reads again", lambda: first.get("/leader")) == "new"


def test_a_write_that_was_given_up_while_fleet_hung_is_dropped(clients: list[Keys]) -> None:
    with hanging(clients[1].host, "faering-fleet"), clients[1].connect() as connection:
        connection.sendall(b"PUT /v2/keys/late?value=x HTTP/1.1\r\nHost: x\r\n\r\n")
    assert "node" in clients[1].ask("PUT", "/after", "value=x")
    assert clients[1].ask("GET", "/late")["errorCode"] == 100
