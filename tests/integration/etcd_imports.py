"""Imports the data of an etcd, and starts a store on it."""
import subprocess
from pathlib import Path

from machines import FAERING
from stores import Store, free_ports


def run_import(source: str, to: Path, *more: str) -> subprocess.CompletedProcess:
    command = [str(FAERING), "store", "import", source, "--data-dir", str(to), *more]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def without_times(value: object) -> object:
    """TTLs count down, and etcd writes digits of an expiration below a microsecond."""
    if isinstance(value, dict):
        return {key: entry[:19] if key == "expiration" else without_times(entry) for key, entry in value.items() if key != "ttl"}
    return [without_times(entry) for entry in value] if isinstance(value, list) else value


def start_imported(tmp_path: Path, data: Path) -> Store:
    client, peer = free_ports(2)
    store = Store(tmp_path, "new", client, peer, f"new=http://127.0.0.1:{peer}", [], False)
    store.data = data
    store.command[store.command.index("--data-dir") + 1] = str(data)
    store.start()
    store.wait_ready()
    return store
