"""The real etcd: our engines find each other's images through it, and our store takes over its data.

fleet on it is in test_fleet_scenarios.py, discovery in test_discovery.py, and the proxy in test_proxy.py.
"""
import contextlib
import json
import subprocess
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from etcd_imports import run_import, start_imported, without_times
from hosts import wait_until
from stock import RUN_SECONDS, program, stock_etcd
from stores import BUILD, Store

ALL = "/v2/keys/?recursive=true&sorted=true"
ETCD, IMAGES = "http://127.0.0.1:2379", "http://127.0.0.1:2374"  # in the engine's own network


def ask(url: str, method: str = "GET", **form: str) -> dict:
    with urllib.request.urlopen(urllib.request.Request(url, urllib.parse.urlencode(form).encode() or None, method=method), timeout=RUN_SECONDS) as answer:
        return json.load(answer)


def fill(url: str) -> int:
    """Makes each kind of change. Returns the index of the swap."""
    keys = f"{url}/v2/keys"
    ask(f"{keys}/config/name", "PUT", value="grüße\n")
    ask(f"{keys}/_hidden/x", "PUT", value="secret")
    ask(f"{keys}/empty", "PUT", dir="true")
    for number in range(8):
        ask(f"{keys}/queue", "POST", value=f"job{number}")
    ask(f"{keys}/lock", "PUT", value="first", prevExist="false", ttl="10000")
    swap = ask(f"{keys}/lock", "PUT", value="second", prevValue="first", ttl="10000")
    ask(f"{keys}/lock", "PUT", refresh="true", ttl="20000")
    ask(f"{keys}/gone/x", "PUT", value="1")
    ask(f"{keys}/gone?recursive=true", "DELETE")
    return swap["node"]["modifiedIndex"]


@contextlib.contextmanager
def imported(source: str, folder: Path, *more: str) -> Iterator[Store]:
    done = run_import(source, folder / "data", *more)
    assert done.returncode == 0, done.stderr
    store = start_imported(folder, folder / "data")
    try:
        yield store
    finally:
        store.kill()


@pytest.mark.parametrize("snapshots", [False, True], ids=["log", "snapshot-and-log"])
def test_the_data_directory_of_a_killed_etcd_is_taken_over(tmp_path: Path, snapshots: bool):
    with stock_etcd(tmp_path, *(["--snapshot-count", "10"] if snapshots else [])) as (url, _):
        swap = fill(url)
        ask(f"{url}/v2/keys/?quorum=true")  # etcd's log says only with its next entry that the last one is committed
        before = ask(url + ALL)
        if snapshots:
            wait_until("etcd has a snapshot", lambda: list(tmp_path.glob("etcd/member/snap/*.snap")))
    with imported(str(tmp_path / "etcd"), tmp_path) as store:
        assert without_times(ask(store.url + ALL)) == without_times(before)
        assert ask(f"{store.url}/v2/keys/_hidden/x")["node"]["value"] == "secret"
        assert ask(f"{store.url}/v2/keys/lock?wait=true&waitIndex={swap}")["action"] == "compareAndSwap"
        assert ask(f"{store.url}/v2/keys/queue", "POST", value="next")["node"]["createdIndex"] > swap


def test_a_running_etcd_is_copied(tmp_path: Path):
    with stock_etcd(tmp_path) as (url, _):
        fill(url)
        with imported(url, tmp_path, "/_hidden") as store:
            assert without_times(ask(store.url + ALL)) == without_times(ask(url + ALL))
            assert ask(f"{store.url}/v2/keys/_hidden/x")["node"]["value"] == "secret"


def test_engines_find_each_others_images_through_etcd(tmp_path: Path):
    """etcd and both engines share one network, which has no registry."""
    etcd = f"""
        env -i {program("etcd")} --enable-v2=true --data-dir /run/etcd --listen-client-urls {ETCD} --advertise-client-urls {ETCD} \\
            --listen-peer-urls http://127.0.0.1:2380 >{tmp_path}/etcd.log 2>&1 &"""
    with Engine(tmp_path, "--no-bridge", "--store", ETCD, "--machine-id", "first", "--serve-images", IMAGES, host=etcd) as first:
        def announced() -> dict:
            answer = first.run("curl", "-s", "--noproxy", "*", f"{ETCD}/v2/keys/_faering/containers/images/first").stdout
            return json.loads(answer or "{}").get("node", {})

        first.json("POST", "/images/bb/tag?repo=localhost:5000/box&tag=1", status=201)
        node = wait_until("the engine has announced itself", announced)
        assert node["value"] == IMAGES and "expiration" in node
        socket, log = f"unix://{tmp_path}/second.sock", tmp_path / "second.log"
        command = first.inside(str(BUILD / "src/containers/faering-containers"), "--listen", socket, "--no-bridge", "--state-dir", "/run/second/state",
                               "--run-dir", "/run/second/run", "--store", ETCD)
        with log.open("w") as file, subprocess.Popen(command, stdout=file, stderr=file) as second:
            try:
                wait_until("the second engine listens", lambda: "serving at" in log.read_text())
                done = first.run(str(BUILD / "src/cli/faering"), "containers", "--host", socket, "pull", "localhost:5000/box:1")
                assert done.returncode == 0 and f"Fetched from the machine at {IMAGES}" in done.stdout, done.stdout + done.stderr
            finally:
                second.kill()
