"""The pause as fleet makes it: with the embedded supervisor on a local machine, and under systemd. A slow rsync makes it last."""
import json
import os
import subprocess
from collections.abc import Iterator

import pytest
from applications import prepare
from hosts import Hosts, needs_hosts, wait_until
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

# While /run/hold exists, a pass that begins during a pause waits.
SLOW_RSYNC = """#!/bin/sh
while [ -e /run/hold ] && [ -n "$(ls /run/faering/fleet/pauses 2>/dev/null)" ]; do touch /run/held; sleep 0.02; done
exec /usr/bin/rsync "$@"
"""
LOOP = "while :; do echo >>{}; sleep 0.01; done"
# The check passes only while both write.
CHECK = """#!/bin/sh
echo >>/run/checks
for file in /var/db/unit /var/db/container; do size=$(stat -c %s $file); while [ $(stat -c %s $file) = $size ]; do sleep 0.01; done; done
"""
FIND_PROCESSES = "fleet=$(pidof faering-fleet); guard=$(pgrep -x faering-pause); copier=$(ps -o ppid= -p $guard)"  # of that machine
UNIT = f"""[Service]
ExecStart=/bin/sh -c 'docker run --rm --name db -v /var/db:/data bb sh -c "{LOOP.format("/data/container")}" & {LOOP.format("/var/db/unit")}'
ExecStop=docker rm -f db

[X-Fleet]
Volume=/var/db
CopyPause={{bound}}
HealthCheck=exec:/usr/local/bin/check
HealthInterval=100ms
HealthTimeout=2s
"""


@pytest.fixture(name="machine", scope="module")
def make_machine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("pause"), 1) as machines:
        prepare(machines).write("m1", "/usr/local/bin/rsync", SLOW_RSYNC)
        machines.write("m1", "/usr/local/bin/check", CHECK)
        machines.sh("m1", "chmod +x /usr/local/bin/rsync /usr/local/bin/check; mkdir /var/db; touch /var/db/unit /var/db/container")
        yield machines


def await_writes(machine: Machines) -> None:
    machine.sh("m1", "timeout 20 /usr/local/bin/check")


def health(machine: Machines) -> str:
    states = json.loads(machine.sh("m1", "curl -sS --unix-socket /run/fleet.sock http://localhost/faering/v1/states/db.service"))["states"]
    return states[0]["health"] if states else ""


def copies(machine: Machines) -> list[dict]:
    return json.loads(machine.sh("m1", "faering volume copies -o json"))


@pytest.fixture(name="copy")
def begin_copy(request: pytest.FixtureRequest, machine: Machines) -> Iterator[subprocess.Popen]:
    """A `volume copy` that has paused the unit and its container, until /run/hold is removed."""
    machine.write("m1", "/root/db.service", UNIT.format(bound=getattr(request, "param", "2m")))
    machine.sh("m1", "faering fleet start /root/db.service; touch /run/hold; rm -f /run/held")
    wait_until("it is healthy", lambda: health(machine) == "passing")
    with subprocess.Popen(machine.command("exec", "m1", "--", "faering", "volume", "copy", "/var/db"), text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as copy:
        try:
            wait_until("it pauses", lambda: machine.run("m1", "test", "-e", "/run/held").returncode == 0)
            yield copy
        finally:
            machine.sh("m1", "rm -f /run/hold")
            copy.communicate(timeout=60)
    machine.sh("m1", "faering fleet destroy db")
    wait_until("nothing is left of the pause", lambda: not machine.sh("m1", "ls /run/faering/fleet/pauses; find /sys/fs/cgroup -name 'faering-pause-*'"))


@pytest.mark.parametrize("copy", ["4s"], indirect=True)
def test_the_bound_ends_it_and_no_health_check_acts(machine: Machines, copy: subprocess.Popen):
    before = copies(machine)
    assert machine.sh("m1", "docker inspect -f {{.State.Status}} db") == "paused\n"
    seen = {health(machine)}
    wait_until("the copy ends", lambda: seen.add(health(machine)) or copy.poll() is not None)
    assert copy.returncode == 1 and "a pause of 4 s is too short" in copy.stdout.read()
    assert seen == {"passing"} and copies(machine) == before
    checks = machine.sh("m1", "wc -l </run/checks")
    wait_until("it is checked again", lambda: machine.sh("m1", "wc -l </run/checks") != checks)
    await_writes(machine)


@pytest.mark.parametrize("victims", ["$fleet", "$copier", *(pytest.param(more, marks=pytest.mark.full)
                                                            for more in ("$copier $guard", "$fleet $copier $guard"))])
def test_it_ends_when_its_processes_are_killed(machine: Machines, copy: subprocess.Popen, victims: str):
    """They are stopped first, so that none has time to act on the death of another. The copy is then made again."""
    machine.sh("m1", f"{FIND_PROCESSES}; kill -STOP {victims}; kill -9 {victims}; rm /run/hold")
    await_writes(machine)
    assert copy.wait(timeout=60) == 0, copy.stdout.read()


@pytest.mark.parametrize("copy", ["2s"], indirect=True)
def test_it_ends_while_fleet_is_stopped(machine: Machines, copy: subprocess.Popen):
    machine.sh("m1", f"""{FIND_PROCESSES}; trap "kill -CONT $fleet $copier" EXIT
        kill -STOP $fleet $copier; timeout 20 /usr/local/bin/check""")
    assert copy.wait(timeout=60) == 1


@pytest.mark.usefixtures("copy")
def test_a_unit_stops_during_it(machine: Machines):
    machine.sh("m1", "timeout 20 faering fleet stop db")
    wait_until("it has stopped", lambda: machine.sh("m1", "faering fleet list-units --no-legend --fields active; docker ps -q").split() == ["inactive"], 20)


@needs_hosts
def test_a_unit_of_systemd_without_a_container_is_paused(tmp_path_factory: pytest.TempPathFactory):
    with Hosts(tmp_path_factory.mktemp("hosts"), 1, unified=True) as hosts:
        host = hosts[0]
        host.write("/usr/local/bin/rsync", SLOW_RSYNC, 0o755)
        host.write("/root/db@.service", f"[Service]\nExecStart=/bin/sh -c '{LOOP.format('/var/db/unit')}'\n[X-Fleet]\nVolume=/var/db\nCopyPause=2m\n")
        hosts.power_on()
        host.ok("faering", "cluster", "init")
        host.sh("cd /root; faering fleet start db@1.service; touch /run/hold")
        with subprocess.Popen(host.command("faering", "volume", "copy", "/var/db"), stdout=subprocess.DEVNULL) as copy:
            wait_until("it pauses", host.path("/run/held").exists)
            assert "frozen 1" in host.read("/sys/fs/cgroup" + host.show("db@1.service", "ControlGroup")["ControlGroup"] + "/cgroup.events")
            size = host.path("/var/db/unit").stat().st_size
            host.path("/run/hold").unlink()
            assert copy.wait(timeout=60) == 0
        assert int(host.sh("stat -c %s /var/lib/faering/fleet/copies/*/data/*/unit")) == size
        wait_until("it writes again", lambda: host.path("/var/db/unit").stat().st_size > size)
