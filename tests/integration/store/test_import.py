"""An etcd is replaced by this store: its data is taken over whole, or the start is refused."""
import json
import shutil
import subprocess
from pathlib import Path

from etcd_imports import run_import, start_imported, without_times
from stores import BUILD, ROOT, Cluster

# What etcd 3.4.23 left behind, without the room that it made beforehand; keys.json is its last answer.
ETCD = ROOT / "tests/data/import/etcd-3.4"


def test_the_data_directory_of_an_etcd_is_taken_over_with_its_indexes(tmp_path: Path) -> None:
    done = run_import(str(ETCD), tmp_path / "data", "--peer-url", "http://10.0.0.1:2380")
    assert done.returncode == 0 and "faering store member add" in done.stdout, done.stderr
    store = start_imported(tmp_path, tmp_path / "data")
    try:
        _, _, keys = store.request("GET", "/v2/keys/?recursive=true&sorted=true")
        assert without_times(keys) == without_times(json.loads((ETCD / "keys.json").read_text()))
        assert store.request("GET", "/v2/keys/_hidden/x")[2]["node"]["value"] == "secret"
        assert store.request("GET", "/v2/auth/users")[2]["users"][0]["user"] == "root"
        # a watcher goes on where it was: the first lock was taken at index 9
        event = store.request("GET", "/v2/keys/config/lock?wait=true&waitIndex=9")[2]
        assert (event["action"], event["node"]["modifiedIndex"]) == ("create", 9)
        # and a queue stays in order
        assert store.request("POST", "/v2/keys/queue", {"value": "job5"})[2]["node"]["key"] > "/queue/00000000000000000037"
    finally:
        store.terminate()


def test_the_store_does_not_begin_empty_where_an_etcd_was(tmp_path: Path) -> None:
    data = tmp_path / "default.etcd"
    shutil.copytree(ETCD, data)
    before = sorted(path.relative_to(data) for path in data.rglob("*"))
    command = [str(BUILD / "src/store/faering-store"), "--data-dir", str(data)]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=20)
    assert done.returncode == 1 and "faering store import" in done.stderr
    assert sorted(path.relative_to(data) for path in data.rglob("*")) == before


def test_damaged_data_is_refused_and_nothing_is_left(tmp_path: Path) -> None:
    data = tmp_path / "etcd"
    shutil.copytree(ETCD, data)
    [log] = (data / "member/wal").glob("*.wal")
    contents = bytearray(log.read_bytes())
    contents[len(contents) // 2] ^= 1
    log.write_bytes(contents)
    done = run_import(str(data), tmp_path / "new")
    assert done.returncode == 1 and "Take the data of another member" in done.stderr
    assert not list((tmp_path / "new").glob("log-*"))


def test_a_running_server_is_copied_as_far_as_its_api_shows(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1) as alone:
        old = alone.stores[0]
        for key, form in (("a/b", {"value": "1"}), ("ttl", {"value": "2", "ttl": "1000"}), ("_mine/x", {"value": "3"}),
                          ("_coreos.com/up", {"value": "4"})):
            old.request("PUT", f"/v2/keys/{key}", form)
        before = old.request("GET", "/v2/keys/?recursive=true&sorted=true")[2]
        done = run_import(old.url, tmp_path / "data", "/_mine")
        assert done.returncode == 0 and "Not copied" in done.stdout, done.stderr
    store = start_imported(tmp_path, tmp_path / "data")
    try:
        assert without_times(store.request("GET", "/v2/keys/?recursive=true&sorted=true")[2]) == without_times(before)
        assert store.request("GET", "/v2/keys/_mine/x")[2]["node"]["value"] == "3"
        assert store.request("GET", "/v2/keys/_coreos.com/up")[2]["node"]["value"] == "4"
    finally:
        store.terminate()
