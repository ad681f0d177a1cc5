"""The quota of ordinary keys, and how their writes wait for those of the cluster. tests/bench/store-flood measures the times."""
import contextlib
import http.client
import json
import os
import re
import socket
import urllib.request
from pathlib import Path

import pytest
from machines import Machines
from released_build import build_release
from stores import Cluster, Store

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="only root may use guarded keys")

QUOTA = ["--quota-bytes", str(1 << 20)]
MACHINE = "/_coreos.com/fleet/machines/m/object"


def put(store: Store, key: str, size: int) -> int:
    return store.request("PUT", f"/v2/keys{key}", {"value": "v" * size})[0]


def figure(store: Store, name: str = "faering_store_quota_used_bytes") -> int:
    with urllib.request.urlopen(f"{store.url}/metrics", timeout=10) as answer:
        return int(re.search(rf"^{name} (\d+)", answer.read().decode(), re.M)[1])


def text_of(key: str, size: int, fields: str = "X-Faering-Origin: stranger\r\n") -> bytes:
    return (f"PUT /v2/keys{key} HTTP/1.1\r\nHost: localhost\r\n{fields}Content-Type: application/x-www-form-urlencoded\r\n"
            f"Content-Length: {size + 6}\r\n\r\nvalue={'v' * size}").encode()


def send(stack: contextlib.ExitStack, store: Store, text: bytes) -> socket.socket:
    one = stack.enter_context(socket.create_connection(("127.0.0.1", store.client), 30))
    one.sendall(text)
    return one


def receive(one: socket.socket) -> dict:
    with http.client.HTTPResponse(one) as answer:
        answer.begin()
        return json.loads(answer.read())


def test_larger_data_opens_whole_and_can_only_shrink(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1, ["--snapshot-count", "10"]) as cluster:
        (store,) = cluster.stores
        assert {put(store, f"/many/{i}", 50_000) for i in range(30)} == {201}
        before = store.tree(), figure(store)
        store.terminate()
        store.command += QUOTA
        store.start()
        store.wait_ready()
        assert (store.tree(), figure(store)) == before
        status, _, body = store.request("POST", "/v2/keys/many", {"value": ""})
        assert (status, body["errorCode"]) == (403, 111) and "--quota-bytes" in body["cause"]
        assert [put(store, "/many/0", size) for size in (50_001, 50_000, 1)] == [403, 200, 200]
        assert store.request("PUT", "/v2/keys/many/1", {"refresh": "true", "ttl": 100})[0] == 200
        assert put(store, MACHINE, 2 << 20) == put(store, "/coreos.com/updateengine/rebootlock/semaphore", 9) == 201
        assert store.request("DELETE", "/v2/keys/many?recursive=true")[0] == 200
        with contextlib.ExitStack() as stack:
            writers = [send(stack, store, text_of(f"/at-once/{i}", 50_000)) for i in range(40)]
            assert sum("node" in receive(one) for one in writers) == 20


@pytest.mark.variant
def test_a_renewal_overtakes_queued_writes_and_none_is_lost(tmp_path: Path) -> None:
    with Cluster(tmp_path, 2) as cluster, contextlib.ExitStack() as stack:
        store, other = cluster.stores
        assert put(store, MACHINE, 1) == 201
        other.kill()  # without a leader, what the member has proposed stays in its order
        store.wait("has no leader", lambda: figure(store, "etcd_server_has_leader") == 0)
        writers = [send(stack, store, text_of(f"/flood/{i}", 30_000)) for i in range(100)]
        store.wait("has them all", lambda: figure(store, 'etcd_http_received_total{method="PUT"}') == 101)
        renewal = send(stack, store, text_of(MACHINE, 1, ""))
        store.wait("has the renewal", lambda: figure(store, 'etcd_http_received_total{method="PUT"}') == 102)
        other.start()
        index = receive(renewal)["node"]["modifiedIndex"]
        assert sum(receive(one)["node"]["modifiedIndex"] < index for one in writers) < 20


@pytest.mark.variant
def test_requests_that_wait_for_their_turn_are_all_answered(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1) as cluster, contextlib.ExitStack() as stack:
        (store,) = cluster.stores
        huge = text_of("/huge", (1 << 20) + 150_000)
        unfinished = send(stack, store, huge[:-1])
        waiting = [send(stack, store, huge) for _ in range(3)]
        pipelined = [send(stack, store, (text_of("/small", 1) + text_of("/small?ttl=x", 1) * 30) * 5) for _ in range(100)]
        for one in pipelined:
            one.shutdown(socket.SHUT_WR)
        for one in pipelined:
            assert stack.enter_context(one.makefile("rb")).read().count(b"HTTP/1.1 ") == 155
        assert put(store, MACHINE, 2 << 20) == 201
        waiting.pop().close()
        unfinished.close()
        assert all("node" in receive(one) for one in waiting)
        for _ in range(3):
            send(stack, store, huge[:-1])
        assert store.terminate() == 0


@pytest.mark.variant
def test_strangers_cannot_take_the_last_connection(tmp_path: Path) -> None:
    path = str(tmp_path / "socket")
    with Cluster(tmp_path, 1, ["--max-connections", "20", "--local-socket", path]) as cluster, contextlib.ExitStack() as stack:
        strangers = [send(stack, cluster.stores[0], b"") for _ in range(21)]
        assert b" 503 " in strangers[-1].recv(100)
        agent = stack.enter_context(socket.socket(socket.AF_UNIX))
        agent.connect(path)
        agent.sendall(text_of(MACHINE, 1, ""))
        assert "node" in receive(agent)


@pytest.mark.variant
def test_status_reports_a_quota_that_is_nearly_full(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as one:
        one.wait_healthy("m1")
        one.sh("m1", "head -c 10000000 /dev/zero | tr '\\0' v >/run/value")
        for _ in range(25):
            one.sh("m1", "curl -sf --unix-socket /run/faering/store/client.sock --data-urlencode value@/run/value "
                         "'http://localhost/v2/keys/big?noValueOnSuccess=true'")
        assert "their quota is 256M" in one.sh("m1", "faering status --all")
        one.sh("m1", "faering store ls /; faering store rm --recursive /big")
        assert "quota is" not in one.sh("m1", "faering status --all")


@pytest.mark.full
def test_members_of_the_last_release_have_the_same_keys(tmp_path: Path) -> None:
    cluster = Cluster(tmp_path, 3)
    old, new, _ = cluster.stores
    old.command[0] = str(build_release("2f994627") / "src/store/faering-store")
    old.environment = new.environment = {"ETCD_QUOTA_BYTES": QUOTA[1]}
    with cluster:
        assert [put(store, f"/{i}", 600_000) for i, store in enumerate((new, new, old))] == [201, 403, 201]
        assert old.tree() == new.tree() and len(new.tree()["nodes"]) == 2
