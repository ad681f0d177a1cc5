"""A member that has just started does not know the cluster's rules yet. It must not take that for "no rules"."""
import http.client
import signal
from contextlib import closing
from pathlib import Path

from stores import Cluster, Store, wait_answer

KEY = "/v2/keys/_coreos.com/fleet/job/x"
# As a proxy describes its client.
STRANGER, MACHINE = {"X-Faering-Origin": "stranger"}, {"X-Faering-Origin": "machine"}


def send(store: Store, method: str, path: str, headers: dict, body: str | None = None) -> closing:
    """The store has read the request when this returns; the answer may come later."""
    connection = http.client.HTTPConnection("127.0.0.1", store.client, timeout=20)
    connection.request(method, path, body, headers)
    wait_answer(store.url + "/version")
    return closing(connection)


def status(store: Store, method: str, path: str, headers: dict, body: str | None = None) -> int:
    with send(store, method, path, headers, body) as connection:
        return connection.getresponse().status


def test_a_founder_refuses_strangers_before_the_first_election(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path, 2)
    first, second = cluster.stores
    try:
        first.start()
        wait_answer(first.url + "/version")
        assert status(first, "GET", "/version", {"Origin": "http://news.example"}) == 403
        assert status(first, "GET", KEY, STRANGER) == 401
        with send(first, "PUT", KEY, STRANGER) as guarded, send(first, "PUT", "/v2/keys/free", STRANGER) as free:
            second.start()
            assert (guarded.getresponse().status, free.getresponse().status) == (401, 201)
    finally:
        cluster.__exit__()


def test_a_member_that_was_down_obeys_the_rules_that_came_meanwhile(tmp_path: Path) -> None:
    with Cluster(tmp_path, 3) as cluster:
        leader = cluster.leader()
        late, other = (store for store in cluster.stores if store is not leader)
        assert status(late, "PUT", KEY, MACHINE) == 201
        late.kill()
        assert status(leader, "PUT", "/faering/v1/guard", {}, "closed") == 200
        for store in (leader, other):
            store.process.send_signal(signal.SIGSTOP)
        late.start()
        wait_answer(late.url + "/version")
        with (send(late, "PUT", KEY, MACHINE) as write, send(late, "GET", KEY + "?quorum=true", MACHINE) as read,
              send(late, "GET", KEY + "?wait=true", MACHINE) as watch, send(late, "DELETE", "/v2/members/1", MACHINE) as change):
            for store in (leader, other):
                store.process.send_signal(signal.SIGCONT)
            assert [one.getresponse().status for one in (write, read, watch, change)] == [401] * 4


def test_closing_the_cluster_ends_only_the_watches_that_it_forbids(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1) as alone:
        store = alone.stores[0]
        with send(store, "GET", KEY + "?wait=true", MACHINE) as guarded, send(store, "GET", "/v2/keys/free?wait=true", MACHINE) as free:
            forbidden, allowed = guarded.getresponse(), free.getresponse()
            assert status(store, "PUT", "/faering/v1/guard", {}, "closed") == 200
            for key in (KEY, "/v2/keys/free"):
                assert store.request("PUT", key, {"value": "new"})[0] == 201
            assert b"new" in allowed.read()
            assert forbidden.read() == b""
