"""A rewind that is cancelled or fails after it has set the data aside puts that data back."""
import json
import os
import subprocess
from collections.abc import Iterator

import pytest
from fleets import wait_for
from machines import RUN_SECONDS, Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

SHELF = "/var/lib/faering/fleet/copies"
# Renamed: a named volume, a directory with a volume inside, a file. Copied: a mount point, and a file on another file system.
FILES = ["/var/lib/faering/containers/volumes/named/_data/f", "/srv/outer/f", "/srv/outer/inner/f", "/srv/file", "/mnt/own/f", "/mnt/other/file"]
UNIT = """[Service]
ExecStart=/bin/sleep 1000000
[X-Fleet]
Volume=named /srv/outer /srv/outer/inner /srv/file /mnt/own /mnt/other/file
"""


def volumes(machines: Machines) -> list[dict]:
    return json.loads(machines.sh("m1", "faering volume list -o json"))


def append(machines: Machines, text: str) -> list[str]:
    return machines.sh("m1", f"for file in {' '.join(FILES)}; do printf '{text}' >>$file; cat $file; echo; done").split()


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("undo"), 2) as machines:
        wait_for("both are listed", lambda: machines.sh("m1", "fleetctl list-machines --no-legend").count("\n") == 2)
        machines.sh("m1", """docker volume create named; mkdir -p /srv/outer/inner /mnt/own /mnt/other
                             mount -t tmpfs -o size=8g none /mnt/own; mount -t tmpfs -o size=8g none /mnt/other""")
        append(machines, "old")
        machines.write("m1", "/root/user.service", UNIT)
        machines.sh("m1", "cd /root; faering fleet start user.service; faering volume copy named --to m2")
        yield machines


@pytest.mark.parametrize("end", ["cancel", "fail"])
def test_the_data_is_back(machines: Machines, end: str) -> None:
    before = append(machines, "+new")
    copy = volumes(machines)[0]["copy"]["id"]
    # The sender waits for this lock. It then finds a link in the place of a volume, and gives up.
    hold = f"""cd {SHELF}/{copy}; exec 3<.; flock 3; mv data/named kept; ln -s kept data/named; echo held; read go
               flock -u 3; read go; rm data/named; mv kept data/named"""
    rewind = machines.command("exec", "m1", "--", "faering", "volume", "rewind", "named", "--to", copy, "--yes")
    with subprocess.Popen(machines.command("exec", "m2", "--", "sh", "-c", hold), stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as lock:
        assert lock.stdout.readline() == b"held\n"
        with subprocess.Popen(rewind, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
            try:
                wait_for("the data is set aside", lambda: [one["step"] for one in volumes(machines)[0]["transfers"]] == ["finishing"])
                assert machines.sh("m1", f"cat {' '.join(FILES)} 2>/dev/null || true") == ""
                if end == "cancel":
                    machines.sh("m1", "faering volume cancel named")
            finally:
                lock.stdin.write(b"\n")
            said = command.communicate(timeout=RUN_SECONDS)[0]
    assert command.returncode == 1 and ("cancelled" if end == "cancel" else "has a link in the place of volume named") in said, said
    wait_for("all is as before", lambda: [(one["state"], one["transfers"], len(one["copies"])) for one in volumes(machines)],
             lambda found: found == [("ready", [], 1)] * len(FILES))
    assert append(machines, "") == before
    wait_for("the unit runs", lambda: machines.sh("m1", "faering fleet list-units"), lambda units: "running" in units)
