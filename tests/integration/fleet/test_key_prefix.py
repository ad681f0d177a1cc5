"""Programs other than fleet find fleet's keys where etcd_key_prefix puts them."""
import contextlib
import hashlib
import json
import ssl
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from certificates import Authority
from fleets import Machine, wait_for
from stores import BUILD, Cluster, Store, free_ports

SECRET = bytes(range(16))
PREFIXES = ["/_coreos.com/fleet/", "/mine/fleet/", "/_mine/fleet", "_mine/fleet", "/"]


@contextlib.contextmanager
def store_with_fleet(folder: Path, prefix: str) -> Iterator[tuple[Store, str, str]]:
    """Gives the store, and the ID and the key of a machine whose fleet has that prefix."""
    with Cluster(folder, 1) as cluster:
        store = cluster.stores[0]
        machine = Machine(folder, 1, store.url, 600, supervisor="fake")
        machine.command += ["--etcd_key_prefix", prefix]
        key = f"/{prefix.strip('/')}/machines/{machine.id}/object".replace("//", "/")
        machine.start()
        try:
            wait_for("the machine is present", lambda: store.request("GET", f"/v2/keys{key}")[0] == 200)
            if prefix != PREFIXES[0]:
                wait_for("fleet has announced its prefix", lambda: store.request("GET", "/v2/keys/_faering/guarded")[0] == 200)
            yield store, machine.id, key
        finally:
            machine.stop()


@contextlib.contextmanager
def join_server(folder: Path, store: Store) -> Iterator[Callable[[str, str], tuple[int, dict]]]:
    """Gives a function that asks to join as a worker with a name and a machine ID."""
    authority = Authority(folder / "tls")
    url = f"https://127.0.0.1:{free_ports(1)[0]}"
    command = [str(BUILD / "src/cluster/faering-join"), "--listen", url, "--store", store.url, "--ca-file", str(authority.cert),
               "--ca-key-file", str(authority.key), *authority.issue("voter").flags()]
    signing_request = (authority.folder / "voter.csr").read_text()
    store.request("PUT", f"/v2/keys/_faering/tokens/{hashlib.sha256(SECRET).hexdigest()}", {"value": "worker"})

    def join(name: str, machine: str) -> tuple[int, dict]:
        body = {"secret": SECRET.hex(), "name": name, "address": "192.0.2.9", "machine": machine, "request": signing_request}
        try:
            with urllib.request.urlopen(f"{url}/v1/join", json.dumps(body).encode(),
                                        context=ssl.create_default_context(cafile=authority.cert)) as answer:
                return answer.status, json.load(answer)
        except urllib.error.HTTPError as refusal:
            return refusal.code, json.load(refusal)

    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        try:
            assert server.stderr and any("can join at" in line for line in server.stderr)
            yield join
        finally:
            server.terminate()
        assert server.wait() == 0, server.stderr.read()


@pytest.mark.parametrize("prefix", PREFIXES)
def test_a_copy_of_a_machine_is_not_admitted(tmp_path: Path, prefix: str) -> None:
    with contextlib.ExitStack() as stack:
        store, machine, _ = stack.enter_context(store_with_fleet(tmp_path, prefix))
        join = stack.enter_context(join_server(tmp_path, store))
        status, answer = join("copy", machine)
        assert status == 409 and "has the same /etc/machine-id" in answer["message"]
        status, answer = join("other", "f" * 32)
        assert (status, answer["role"]) == (200, "worker")
        record = store.request("GET", "/v2/keys/_faering/workers/other")[2]["node"]["value"].split(" ")
        assert (record[0], record[2]) == ("f" * 32, "192.0.2.9")


def test_an_import_copies_the_keys_of_fleet_below_a_hidden_prefix(tmp_path: Path) -> None:
    client, peer = free_ports(2)
    new = Store(tmp_path, "new", client, peer, f"new=http://127.0.0.1:{peer}", [], False)
    with store_with_fleet(tmp_path, "/_mine/fleet/") as (old, _, key):
        subprocess.run([BUILD / "src/cli/faering", "store", "import", old.url, "--data-dir", new.data], check=True)
    new.start()
    try:
        new.wait_ready()
        assert new.request("GET", f"/v2/keys{key}")[0] == 200
        assert new.request("GET", "/v2/keys/_faering/guarded")[2]["node"]["nodes"][0]["value"] == "/_mine/fleet/"
    finally:
        new.kill()
