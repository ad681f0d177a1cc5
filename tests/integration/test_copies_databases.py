"""Copies of real databases under constant writes, on two local machines: each opens, balances, and lacks no acknowledged commit."""
import json
import os
import shutil
import statistics
from collections.abc import Iterator
from pathlib import Path

import databases
import pytest
from applications import prepare
from hosts import wait_until
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

PROGRAM = "/usr/local/lib/databases.py"
# The image has only busybox. The databases are those of this machine.
MOUNTS = " ".join(f"-v {path}:{path}:ro" for path in ("/usr", "/lib", "/lib64", "/etc/passwd") if os.path.exists(path))
IN_CONTAINER = """[Service]
ExecStart=docker run --rm --name {kind} --net none --tmpfs /tmp {mounts} -v /run/counts:/counts -v {volume}:/data bb \\
    /usr/bin/python3 {program} write {kind} /data /counts/{kind}
ExecStop=docker rm -f {kind}
"""
ON_THE_MACHINE = """[Service]
ExecStart=/usr/bin/python3 {program} write {kind} {volume} /run/counts/{kind}
"""
VOLUMES = {"postgres": "postgres", "sqlite-journal": "/var/lib/accounts", "sqlite-wal": "sqlite-wal", "sqlite-mmap": "sqlite-mmap", "redis": "redis"}


@pytest.fixture(name="pair", scope="module")
def make_pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("databases"), 2) as machines:
        prepare(machines).sh("m1", "mkdir /run/counts")
        for name in machines.names:
            machines.write(name, PROGRAM, Path(databases.__file__).read_text())
        yield machines


@pytest.fixture(name="kind", params=VOLUMES)
def start_database(request: pytest.FixtureRequest, pair: Machines) -> Iterator[str]:
    kind, volume = request.param, VOLUMES[request.param]
    if not {"postgres": databases.POSTGRES, "redis": shutil.which("redis-server")}.get(kind, True):
        pytest.skip(f"{kind} is not installed")
    service = (ON_THE_MACHINE if volume.startswith("/") else IN_CONTAINER).format(kind=kind, volume=volume, mounts=MOUNTS, program=PROGRAM)
    home = pair.sh("m1", "cat /etc/machine-id").strip()
    pair.write("m1", f"/root/{kind}.service", f"{service}\n[X-Fleet]\nVolume={volume}\nMachineID={home}\n")
    pair.sh("m1", f"faering fleet start /root/{kind}.service")
    yield kind
    pair.sh("m1", f"faering fleet destroy {kind}")


def acknowledged(pair: Machines, kind: str) -> int:
    return int(pair.run("m1", "stat", "-c", "%s", f"/run/counts/{kind}").stdout or 0)


def test_each_copy_is_consistent(pair: Machines, kind: str, request: pytest.FixtureRequest):
    count = 100 if request.config.getoption("--full") else 2
    commits, pauses = 0, []
    for _ in range(count):
        before = wait_until("it has committed more", lambda last=commits: (now := acknowledged(pair, kind)) > last and now)
        id = pair.sh("m1", f"faering volume copy {VOLUMES[kind]}").split()[-1]
        folder = f"/var/lib/faering/fleet/copies/{id}"
        commits = int(pair.sh("m2", f"/usr/bin/python3 {PROGRAM} check {kind} {folder}/data/*"))
        assert commits >= before
        pauses.append(json.loads(pair.sh("m2", f"cat {folder}/copy.json"))["pauseMsec"])
    print(f"{kind}: {count} copies of up to {commits} commits; pause {statistics.median(pauses):.0f} ms, at most {max(pauses)} ms")
