"""The leader gives up the lead when fleet asks for that, and when its own disk hangs."""
import contextlib
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Connection
from faulty_disks import Faults, faulty_disk, needs_loop_devices
from stores import START_SECONDS, Cluster, Store, free_ports
from waiting import wait_until

pytestmark = needs_loop_devices
ADDRESSES = ["127.0.0.11", "127.0.0.12", "127.0.0.13"]


def ask(store: Store, query: str, method: str = "POST", headers: dict[str, str] | None = None) -> int:
    with contextlib.closing(Connection(store.log.with_suffix(".sock"), START_SECONDS)) as connection:
        connection.request(method, f"/faering/v1/hand-over{query}", headers=headers or {})
        return connection.getresponse().status


def wait_leading(cluster: Cluster, number: int) -> None:
    """Asks again and again, as fleet does."""
    def leads() -> bool:
        for store in cluster.stores:
            if store is not cluster.stores[number]:
                ask(store, f"?to={ADDRESSES[number]}")
        return cluster.stores[number].is_leader()

    wait_until(f"m{number} leads", leads, START_SECONDS, 0.5)


@pytest.fixture(name="disk")
def disk_fixture(tmp_path: Path) -> Iterator[Faults]:
    with faulty_disk(tmp_path / "disk") as disk:
        yield disk


@pytest.fixture(name="cluster")
def cluster_fixture(tmp_path: Path, disk: Faults) -> Iterator[Cluster]:
    """Each member has an address of its own. The first one leads, and has its data on the disk."""
    cluster = Cluster(tmp_path, 3)
    addresses = {str(store.peer): address for store, address in zip(cluster.stores, ADDRESSES)}
    for store in cluster.stores:
        store.command = [re.sub(r"127\.0\.0\.1:(\d+)", lambda found: f"{addresses.get(found[1], '127.0.0.1')}:{found[1]}", word) for word in store.command]
        store.command += ["--local-socket", str(store.log.with_suffix(".sock"))]
    first = cluster.stores[0]
    first.command[first.command.index("--data-dir") + 1] = str(disk.folder / "data")
    with cluster:
        wait_leading(cluster, 0)
        cluster.wait_ready()
        yield cluster


def test_the_lead_goes_only_to_a_voter_that_is_named_and_answers(cluster: Cluster):
    first, second, third = cluster.stores
    assert ask(second, f"?to={ADDRESSES[2]}") == 204
    for query in ("?to=", f"?to={ADDRESSES[0]}", "?to=192.0.2.1,2001:db8::1"):
        assert ask(first, query) == 409
    for query in ("", "?to=m1", f"?to={ADDRESSES[1]},,", f"?to={ADDRESSES[1]}%00", "?to=%zz", "?to=" + "1" * 100):
        assert ask(first, query) == 400, query
    assert ask(first, f"?to={ADDRESSES[1]}", "GET") == 405
    assert ask(first, f"?to={ADDRESSES[1]}", headers={"X-Faering-Origin": "stranger"}) == 401
    assert first.is_leader()

    assert ask(first, f"?to=192.0.2.1%2C::ffff:{ADDRESSES[2]}") == 204
    third.wait("leads", third.is_leader)
    second.kill()
    third.wait("misses the second", lambda: ask(third, f"?to={ADDRESSES[1]}") == 409)
    assert third.is_leader()


def test_a_proxy_says_that_it_does_not_lead(cluster: Cluster, tmp_path: Path):
    leader = cluster.stores[0]
    options = ["--proxy", "on", "--local-socket", str(tmp_path / "proxy.sock")]
    proxy = Store(tmp_path, "proxy", *free_ports(2), f"m0=http://{ADDRESSES[0]}:{leader.peer}", options, False)
    cluster.left.append(proxy)
    proxy.start()
    proxy.wait_ready()
    assert ask(proxy, "?to=192.0.2.1") == 204


def test_a_leader_whose_disk_hangs_hands_over_on_request(cluster: Cluster, disk: Faults):
    first, second, third = cluster.stores
    with disk.hanging():
        assert second.request("PUT", "/v2/keys/a", {"value": "1"})[0] == 201
        assert ask(first, f"?to={ADDRESSES[2]}") == 204
        third.wait("leads", third.is_leader)
        second.wait_ready()
        assert second.request("PUT", "/v2/keys/b", {"value": "2"})[0] == 201
    assert "on request" in first.log.read_text()
    assert '"/b"' in json.dumps(cluster.assert_equal_trees())


def test_keys_expire_although_the_leaders_disk_hangs(cluster: Cluster, disk: Faults):
    first, second, _ = cluster.stores
    with disk.hanging():
        assert second.request("PUT", "/v2/keys/brief", {"value": "1", "ttl": "1"})[0] == 201
        second.wait("has lost the key", lambda: second.request("GET", "/v2/keys/brief")[0] == 404)
        assert not first.is_leader()
    cluster.assert_equal_trees()


def test_a_leader_whose_disk_is_full_hands_over(cluster: Cluster, disk: Faults):
    first, second, _ = cluster.stores
    disk.fill()
    assert second.request("PUT", "/v2/keys/a", {"value": "1"})[0] == 201
    assert ask(first, f"?to={ADDRESSES[1]}") == 204
    second.wait("leads", second.is_leader)
    assert second.request("PUT", "/v2/keys/b", {"value": "2"})[0] == 201
