"""Real faering-store processes: one and three members."""
import shutil
import socket
import threading
import time
from pathlib import Path

import pytest
from hosts import wait_until
from stores import Cluster
from waiting import wait_until

FAST = ["--heartbeat-interval", "20", "--election-timeout", "200"]


def test_one_member_keeps_its_data_over_kills_and_stops(tmp_path):
    with Cluster(tmp_path, 1) as cluster:
        store = cluster.stores[0]
        for round_ in range(4):
            for i in range(20):
                assert store.request("PUT", f"/v2/keys/a/{round_}-{i}", {"value": str(i)})[0] == 201
            before = store.tree()
            if round_ % 2:
                assert store.terminate() == 0
            else:
                store.kill()
            store.start()
            store.wait_ready()
            assert store.tree() == before


def test_three_members_write_and_read_anywhere(tmp_path):
    with Cluster(tmp_path, 3) as cluster:
        for i, store in enumerate(cluster.stores):
            status, headers, body = store.request("PUT", f"/v2/keys/from/{i}", {"value": store.name})
            assert status == 201 and body["action"] == "set"
            assert int(headers["x-etcd-index"]) == body["node"]["modifiedIndex"]
            # a client reads its own write on the member that took it, without a quorum
            assert store.request("GET", f"/v2/keys/from/{i}")[2]["node"] == body["node"]
        tree = cluster.assert_equal_trees()
        assert [node["value"] for node in tree["nodes"][0]["nodes"]] == ["m0", "m1", "m2"]


def test_a_killed_leader_is_replaced_and_comes_back(tmp_path):
    with Cluster(tmp_path, 3) as cluster:
        for i in range(3):
            leader = cluster.leader()
            others = [store for store in cluster.stores if store is not leader]
            assert leader.request("PUT", f"/v2/keys/before/{i}", {"value": "x"})[0] == 201
            leader.kill()
            assert cluster.leader() is not leader
            assert others[0].request("PUT", f"/v2/keys/after/{i}", {"value": "y"})[0] == 201
            leader.start()
            leader.wait_ready()
            cluster.assert_equal_trees()


@pytest.mark.variant
def test_a_member_that_was_away_for_long_gets_a_snapshot(tmp_path):
    with Cluster(tmp_path, 3, ["--snapshot-count", "50"]) as cluster:
        away = next(store for store in cluster.stores if not store.is_leader())
        there = [store for store in cluster.stores if store is not away]
        away.kill()
        # the log keeps a tail of 5,000 entries for members that lag: it takes more than that
        threads = [threading.Thread(target=lambda base: [there[base % 2].request("PUT", f"/v2/keys/s/{base}-{i % 20}",
                                                                                 {"value": "v" * 500}) for i in range(700)],
                                    args=(base,)) for base in range(8)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        away.start()
        away.wait_ready()
        cluster.assert_equal_trees()
        assert "snapshot" in " ".join(path.name for path in away.data.iterdir())


@pytest.mark.variant
def test_a_stop_under_load_is_clean(tmp_path):
    with Cluster(tmp_path, 3, FAST) as cluster:
        stopping, written = threading.Event(), []

        def write(worker: int) -> None:
            i = 0
            while not stopping.is_set():
                try:
                    cluster.stores[worker % 3].request("PUT", f"/v2/keys/t/{worker}-{i}", {"value": "x"}, timeout=3)
                    written.append(worker)
                except OSError:
                    time.sleep(0.02)  # its member is off, and a writer that spins would slow the start
                i += 1

        threads = [threading.Thread(target=write, args=(worker,)) for worker in range(12)]
        for thread in threads:
            thread.start()
        try:
            for i in range(6):
                store = cluster.stores[i % 3]
                before = len(written)
                wait_until("writes are under way", lambda: len(written) >= before + 30)
                assert store.terminate() == 0, store.log.read_text()[-3000:]
                store.start()
                store.wait_ready()
        finally:
            stopping.set()
            for thread in threads:
                thread.join()
        cluster.assert_equal_trees()


def test_without_a_majority_nothing_is_acknowledged(tmp_path):
    with Cluster(tmp_path, 3, FAST) as cluster:
        for store in cluster.stores[1:]:
            store.kill()
        with pytest.raises(OSError):
            cluster.stores[0].request("PUT", "/v2/keys/lost", {"value": "x"}, timeout=1)
        for store in cluster.stores[1:]:
            store.start()
        cluster.wait_ready()
        cluster.assert_equal_trees()


def keepalive_runs(local_port: int, remote_port: int) -> bool:
    """Whether the kernel has a keepalive timer for the established connection, by /proc/net/tcp."""
    for line in Path("/proc/net/tcp").read_text().splitlines()[1:]:
        fields = line.split()
        ends = tuple(int(end.split(":")[1], 16) for end in fields[1:3])
        if ends == (local_port, remote_port) and fields[3] == "01":
            return fields[5].startswith("02")
    return False  # the kernel can skip a line while other connections come and go


def test_a_client_that_vanished_is_noticed(tmp_path):
    with Cluster(tmp_path, 1) as cluster:
        store = cluster.stores[0]
        with socket.create_connection(("127.0.0.1", store.client)) as watcher:
            watcher.sendall(b"GET /v2/keys/nothing?wait=true HTTP/1.1\r\nHost: x\r\n\r\n")
            assert b"200 OK" in watcher.recv(4096)
            wait_until("the head is acknowledged and the timer runs", lambda: keepalive_runs(store.client, watcher.getsockname()[1]))


def test_a_member_with_data_does_not_join_a_cluster_founded_anew(tmp_path):
    with Cluster(tmp_path, 3) as cluster:
        old, *others = cluster.stores
        assert old.request("PUT", "/v2/keys/old", {"value": "1"})[0] == 201
        cluster_id = old.request("GET", "/v2/keys")[1]["x-etcd-cluster-id"]
        for store in cluster.stores:
            store.kill()
        for store in others:
            shutil.rmtree(store.data)
            store.start()
        for store in others:
            store.wait_ready()
        assert others[0].request("PUT", "/v2/keys/new", {"value": "1"})[0] == 201
        assert others[0].request("GET", "/v2/keys")[1]["x-etcd-cluster-id"] == cluster_id
        before = {file.name for file in old.data.iterdir()}
        old.start()
        assert old.wait_end() == 1
        assert "created a new cluster, without this member's data" in old.log.read_text()
        assert {name for name in before if name.startswith("snapshot-")} <= {file.name for file in old.data.iterdir()}
        assert [node["key"] for node in others[1].tree()["nodes"]] == ["/new"]
        for store in others:
            store.terminate()
        old.command.append("--force-new-cluster")
        old.start()
        old.wait_ready()
        assert [node["key"] for node in old.tree()["nodes"]] == ["/old"]
