"""The real etcd, docker client, buildx and Compose, as tools/stock-programs unpacks them from Debian's packages.

They are in $FAERING_STOCK (default: stock/ in the build folder), and are downloaded when they are first needed. Programs of the same
names on PATH are never used, and no test is skipped for want of them.
"""
import contextlib
import functools
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from stores import BUILD, ROOT, free_ports, wait_answer

STOCK = Path(os.environ.get("FAERING_STOCK", BUILD / "stock")).resolve()


@functools.cache
def unpacked() -> Path:
    done = subprocess.run([sys.executable, ROOT / "tools/stock-programs", STOCK], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return STOCK


def program(name: str) -> str:
    return str(unpacked() / name)


@contextlib.contextmanager
def stock_etcd(folder: Path, *more: str) -> Iterator[tuple[str, str]]:
    """Client and peer URL of Debian's etcd on its own. Its data is in folder/etcd. `more`: other options."""
    etcd = program("etcd")
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    with (folder / "etcd.log").open("w") as log:
        process = subprocess.Popen(
            [etcd, "--enable-v2=true", "--data-dir", str(folder / "etcd"), "--listen-client-urls", client, "--advertise-client-urls", client,
             "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}", *more],
            stdout=log, stderr=log, env={name: value for name, value in os.environ.items() if not name.startswith("ETCD_")})
    try:
        wait_answer(f"{client}/v2/keys/?quorum=true")
        yield client, peer
    finally:
        process.kill()
        process.wait()
