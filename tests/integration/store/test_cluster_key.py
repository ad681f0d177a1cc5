"""Members that share a key: nobody takes part without it, neither a member that was started with another one nor a request by hand."""
import http.client
import subprocess
import time
from pathlib import Path

from stores import BUILD, Cluster, Store
from waiting import wait_for_line


def key_file(folder: Path, name: str, key: str) -> Path:
    path = folder / name
    path.write_text(key + "\n")
    path.chmod(0o600)
    return path


def wait_log(store: Store, text: str) -> None:
    wait_for_line(store.log, text, 20)


def restart(store: Store, key: Path | None) -> None:
    if store.process.poll() is None:
        store.kill()
    at = store.command.index("--cluster-key-file") if "--cluster-key-file" in store.command else len(store.command)
    store.command[at:at + 2] = ["--cluster-key-file", str(key)] if key else []
    store.start()


def put(store: Store, value: str) -> None:
    assert store.request("PUT", "/v2/keys/x", {"value": value})[0] in (200, 201)


def test_a_member_without_the_key_is_kept_out(tmp_path: Path) -> None:
    key, other = key_file(tmp_path, "key", "0123456789abcdef0123456789abcdef"), key_file(tmp_path, "other", "another key, and long enough")
    with Cluster(tmp_path, 3, ["--cluster-key-file", str(key)]) as cluster:
        put(cluster.stores[0], "one")
        cluster.add(cluster.leader())  # it finds its id without a key, and takes part with it
        first, second = cluster.stores[0], cluster.stores[1]
        faults = ((None, "accepts only members that have the cluster's key", first), (other, "does not have this cluster's key", second))
        for wrong, told, by in faults:
            restart(first, wrong)
            wait_log(by, told)
            assert first.request("GET", "/health")[2]["health"] == "false"
            second.wait_ready()  # it may have been the leader that was restarted
            put(second, f"without {wrong}")
            restart(first, key)
            cluster.wait_ready()
        cluster.assert_equal_trees()


def test_a_request_by_hand_is_refused(tmp_path: Path) -> None:
    with Cluster(tmp_path, 2, ["--cluster-key-file", str(key_file(tmp_path, "key", "0123456789abcdef"))]) as cluster:
        one, two = cluster.stores
        cluster_id = one.request("GET", "/v2/keys/")[1]["x-etcd-cluster-id"]
        fields = {"Connection": "Upgrade", "Upgrade": "faering-peer", "X-Faering-Cluster": cluster_id, "X-Faering-From": one.id(),
                  "X-Faering-To": two.id(), "X-Faering-Format": "1", "X-Faering-Bulk": "0"}
        for more, status in (({}, 401), ({"X-Faering-Nonce": "xyz"}, 401), ({"X-Faering-Nonce": "00" * 16}, 101)):
            connection = http.client.HTTPConnection("127.0.0.1", two.peer, timeout=10)
            connection.request("POST", "/faering/v1/peer", headers=fields | more)
            assert connection.getresponse().status == status
            connection.sock.sendall(b"\x11\0\0\0" + bytes(30))
            connection.close()
        put(one, "still there")


def test_the_key_comes_to_a_running_cluster(tmp_path: Path) -> None:
    key = key_file(tmp_path, "key", "0123456789abcdef")
    with Cluster(tmp_path, 3) as cluster:
        put(cluster.stores[0], "before")
        for store in cluster.stores:
            restart(store, key)
            time.sleep(0.2)  # the fault: for this long, members with and without the key run side by side
        cluster.wait_ready()
        put(cluster.stores[0], "behind")
        cluster.assert_equal_trees()


def test_a_short_key_is_refused(tmp_path: Path) -> None:
    key = key_file(tmp_path, "key", "short")
    done = subprocess.run([BUILD / "src/store/faering-store", "--data-dir", tmp_path / "data", "--cluster-key-file", key],
                          capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == 1 and "has 5 characters, a key has at least 16" in done.stderr
