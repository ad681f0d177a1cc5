"""Copies of real databases under constant writes, on two local machines: each opens, balances, and lacks no acknowledged commit."""
import json
import os
import shutil
import signal
import statistics
from collections.abc import Iterator
from pathlib import Path

import databases
import pytest
from applications import prepare
from conftest import HANGS_SECONDS
from copies import NAMED_VOLUMES, kernel_has, mount_disk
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
VOLUMES = {"postgres": "postgres", "sqlite-journal": "/var/data/accounts", "sqlite-wal": "sqlite-wal", "sqlite-mmap": "sqlite-mmap", "redis": "redis"}


@pytest.fixture(name="pair", scope="module", params=["plain", *(pytest.param(name, marks=pytest.mark.full) for name in ("xfs", "btrfs"))])
def make_pair(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    if request.param != "plain" and not kernel_has(request.param):
        pytest.skip(f"the kernel lacks {request.param} or loop devices")
    with Machines(tmp_path_factory.mktemp("databases"), 2) as machines:
        prepare(machines).sh("m1", "mkdir /run/counts /var/data")
        for folder in (NAMED_VOLUMES, "/var/data") if request.param != "plain" else ():
            mount_disk(machines, "m1", folder, request.param, "8G")
        for name in machines.names:
            machines.write(name, PROGRAM, Path(databases.__file__).read_text())
        yield machines


@pytest.fixture(name="kind", scope="module",
                params=[pytest.param(kind, marks=pytest.mark.full if kind == "sqlite-wal" else ()) for kind in VOLUMES])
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
        signal.alarm(HANGS_SECONDS)  # for each copy, not for a hundred
        before = wait_until("it has committed more", lambda last=commits: (now := acknowledged(pair, kind)) > last and now)
        id = pair.sh("m1", f"faering volume copy {VOLUMES[kind]}").split()[-1]
        folder = f"/var/lib/faering/fleet/copies/{id}"
        commits = int(pair.sh("m2", f"/usr/bin/python3 {PROGRAM} check {kind} {folder}/data/*"))
        assert commits >= before
        pauses.append(json.loads(pair.sh("m2", f"cat {folder}/copy.json"))["pauseMsec"])
    print(f"{kind}: {count} copies of up to {commits} commits; pause {statistics.median(pauses):.0f} ms, at most {max(pauses)} ms")


@pytest.mark.full
def test_the_check_notices_a_copy_without_a_pause(pair: Machines, kind: str):
    """rsync is slowed down, as a network would do. Files may vanish under it."""
    wait_until("it has committed", lambda: acknowledged(pair, kind))
    source = VOLUMES[kind] if VOLUMES[kind].startswith("/") else f"/var/lib/faering/containers/volumes/{kind}/_data"
    script = f"""rm -rf /var/plain; rsync -a --bwlimit=$(($(du -sk {source} | cut -f1) / 2)) {source}/ /var/plain
        /usr/bin/python3 {PROGRAM} check {kind} /var/plain"""
    for count in range(1, 31):
        done = pair.run("m1", "sh", "-c", script)
        if done.returncode != 0:
            print(f"{kind}: plain copy {count} is bad: {done.stderr.splitlines()[-1][:150]}")
            return
    pytest.fail("all plain copies were good")


@pytest.mark.parametrize(("outsider", "refusal"), [("sqlite-mmap", "can write to"),
                                                   pytest.param("sqlite-journal", "has changed although", marks=pytest.mark.full)])
def test_a_database_that_cannot_be_paused_gets_no_bad_copy(pair: Machines, outsider: str, refusal: str):
    """It belongs to no unit that names the volume."""
    volume, home = f"/var/data/{outsider}", pair.sh("m1", "cat /etc/machine-id").strip()
    writer = f"[Service]\nExecStart=/usr/bin/python3 {PROGRAM} write {outsider} {volume} /run/counts/outsider\n"
    pair.write("m1", "/root/owner.service", f"[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\nVolume={volume}\nMachineID={home}\n")
    pair.write("m1", "/root/outsider.service", f"{writer}\n[X-Fleet]\nMachineID={home}\n")
    pair.sh("m1", f"cd /root; rm -f /run/counts/outsider; mkdir {volume}; faering fleet start owner.service outsider.service")
    try:
        wait_until("it has committed", lambda: acknowledged(pair, "outsider"))
        done = pair.run("m1", "faering", "volume", "copy", volume)
        if done.returncode == 0 and outsider == "sqlite-journal" and pair.sh("m1", f"stat -f -c %T {volume}").strip() in ("xfs", "btrfs"):
            # A pause with clones can fit between two of its writes.
            pair.sh("m2", f"/usr/bin/python3 {PROGRAM} check {outsider} /var/lib/faering/fleet/copies/{done.stdout.split()[-1]}/data/*")
            return
        assert done.returncode == 1 and refusal in done.stderr, done.stderr
        assert json.loads(pair.sh("m1", f"faering volume copies {volume} -o json")) == []
    finally:
        pair.sh("m1", "faering fleet destroy owner outsider")
