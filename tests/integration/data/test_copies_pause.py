"""The pause of a copy by itself, held by pause-driver on a host with systemd and either version of control groups."""
import contextlib
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Host, Hosts, import_image, needs_hosts, wait_until
from stores import BUILD

pytestmark = needs_hosts

DRIVER = "/usr/local/bin/pause-driver"
NOTES = "/run/notes"
LOOP = "while :; do echo >>{}; sleep 0.01; done"
WRITER = f"""[Unit]
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh -c 'trap "exit 0" TERM; {LOOP.format("/srv/db/unit")}'
"""
UNIT = "writer@one.service"


@pytest.fixture(name="machine", scope="module", params=["v2", pytest.param("hybrid", marks=pytest.mark.full)])
def make_machine(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    if request.param == "hybrid" and Path("/sys/fs/cgroup/cgroup.procs").exists():
        pytest.skip("this machine has only version 2 of control groups")
    with Hosts(tmp_path_factory.mktemp("pause"), 1, unified=request.param == "v2") as hosts:
        host = hosts[0]
        host.write("/etc/systemd/system/writer@.service", WRITER)
        host.write("/etc/systemd/system/faering-containers.service.d/test.conf", "[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=no\n")
        host.write("/etc/faering/containers.env", "FAERING_CONTAINERS_RUNTIME=runc\n")  # unlike crun, it refuses to resume what runs
        hosts.power_on()
        shutil.copy(BUILD / "tests/integration/pause-driver", host.path(DRIVER))
        host.sh(f"mkdir -p {NOTES} /srv/db/inner /srv/db2; systemctl start faering-containers")
        import_image(host)
        yield host


def start_writer(host: Host, name: str = "db", mount: str = "/srv/db") -> None:
    host.ok("docker", "run", "-d", "--name", name, "-v", f"{mount}:/data", "bb", "sh", "-c", "trap exit TERM; " + LOOP.format(f"/data/{name}"))


def await_writes(host: Host, *names: str) -> None:
    for name in names or ("db", "unit"):
        file = host.path(f"/srv/db/{name}")
        wait_until(f"{name} has written", file.exists)
        size = file.stat().st_size
        wait_until(f"{name} writes", lambda file=file, size=size: file.stat().st_size > size, 20, 0.01)


def paused(host: Host) -> set[str]:
    return set(host.ok("docker", "ps", "--filter", "status=paused", "--format", "{{.Names}}").split())


def await_clean(host: Host) -> None:
    wait_until("the note is gone", lambda: not os.listdir(host.path(NOTES)))
    assert host.sh("find /sys/fs/cgroup -name 'faering-pause-*' 2>/dev/null || true") == ""


@pytest.fixture(name="host")
def make_writers(machine: Host) -> Iterator[Host]:
    """The container "db" and a unit write to /srv/db."""
    machine.ok("systemctl", "start", UNIT)
    start_writer(machine)
    await_writes(machine)
    yield machine
    machine.sh("systemctl start faering-containers; docker ps -aq | xargs -r docker rm -f")
    await_clean(machine)


class Pause:
    """A running pause-driver."""

    def __init__(self, host: Host, msec: int = 60000):
        self.host = host
        command = host.command("sh", "-c", 'echo $$; exec "$@"', "sh", DRIVER, NOTES, host.id, str(msec), "/srv/db", "/srv/db", UNIT, "absent.service")
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.pid = host.outside_pid(int(self.process.stdout.readline()))
        assert self.process.stdout.readline() == "paused\n"
        self.guard = int(Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text())

    def __enter__(self) -> "Pause":
        return self

    def __exit__(self, *_: object) -> None:
        if self.process.poll() is None:
            self.end()

    def covers(self, pid: object) -> bool:
        self.process.stdin.write(f"{int(pid)}\n")
        return self.process.stdout.readline() == "yes\n"

    def end(self) -> str:
        with contextlib.suppress(ProcessLookupError):
            os.kill(self.pid, signal.SIGCONT)
        self.process.send_signal(signal.SIGCONT)  # nsenter stops with its child
        return self.process.communicate(timeout=30)[0]


def engine_pid(host: Host) -> int:
    return host.outside_pid(int(host.show("faering-containers", "MainPID")["MainPID"]))


def test_all_that_can_write_is_paused_and_nothing_else(host: Host):
    for name, mount in {"inside": "/srv/db/inner", "above": "/srv", "beside": "/srv/db2", "users": "/srv/db"}.items():
        start_writer(host, name, mount)
    host.sh("docker run -d --name reader -v /:/host:ro -v /srv/db:/data:ro bb sleep 1000; docker pause users")
    with Pause(host) as pause:
        sizes = host.sh("stat -c %s /srv/db/db /srv/db/unit")
        assert paused(host) == {"db", "inside", "above", "users"}
        pids = host.ok("docker", "inspect", "-f", "{{.State.Pid}}", "db", "users", "beside", "reader").split()
        assert [pause.covers(pid) for pid in [host.show(UNIT, "MainPID")["MainPID"], *pids, 1]] == [True, True, True, False, False, False]
        await_writes(host, "../db2/beside")
        assert host.sh("stat -c %s /srv/db/db /srv/db/unit") == sizes
        assert pause.end().startswith("held ")
    await_clean(host)  # an engine that is late learns of the end afterwards
    assert paused(host) == {"users"}
    await_writes(host)


def test_it_ends_when_its_owner_is_killed(host: Host):
    with Pause(host) as pause:
        os.kill(pause.pid, signal.SIGKILL)
        await_writes(host)
    await_clean(host)
    assert paused(host) == set()


def test_it_ends_at_the_bound_while_its_owner_and_the_engine_are_stopped(host: Host):
    engine = engine_pid(host)
    with Pause(host, 2000) as pause:
        began = time.monotonic()
        os.kill(pause.pid, signal.SIGSTOP)
        os.kill(engine, signal.SIGSTOP)
        try:
            await_writes(host)
            assert time.monotonic() - began < 6  # the time is what is tested: the bound is 2 s
        finally:
            os.kill(engine, signal.SIGCONT)
        assert pause.end() == "ETIMEDOUT the pause reached its bound of 2 s\n"
    await_clean(host)
    assert paused(host) == set()


def test_it_ends_while_the_engine_is_dead(host: Host):
    with Pause(host) as pause:
        os.kill(engine_pid(host), signal.SIGKILL)
        wait_until("the engine is down", lambda: not host.is_active("faering-containers"))
        assert pause.end().startswith("held ")
    await_writes(host)
    await_clean(host)
    host.ok("systemctl", "start", "faering-containers")
    assert paused(host) == set()
    host.ok("docker", "exec", "db", "echo")


def test_it_holds_while_the_engine_restarts(host: Host):
    with Pause(host) as pause:
        host.ok("systemctl", "restart", "faering-containers")
        assert paused(host) == {"db"}
        assert pause.end().startswith("held ")
    await_writes(host)


def test_its_owner_ends_it_when_the_guard_is_killed(host: Host):
    with Pause(host) as pause:
        os.kill(pause.guard, signal.SIGKILL)
        assert pause.end() == "ECHILD the process that guards the pause was killed\n"
    await_writes(host)


def test_the_note_ends_it_when_both_are_killed(host: Host):
    with Pause(host) as pause:
        host.ok(DRIVER, NOTES)
        assert paused(host) == {"db"}, "it was not abandoned"
        os.kill(pause.guard, signal.SIGSTOP)
        os.kill(pause.pid, signal.SIGKILL)
        os.kill(pause.guard, signal.SIGKILL)
        wait_until("the guard is gone", lambda: not Path(f"/proc/{pause.guard}").exists())
    assert paused(host) == {"db"}
    host.ok(DRIVER, NOTES)
    wait_until("the engine knows that it runs", lambda: paused(host) == set())
    await_writes(host)


@pytest.mark.parametrize(("command", "what", "writers"), [
    ("docker stop db", "container db", ["unit"]), ("docker restart db", "container db", ["unit", "db"]),
    ("docker rm -f db", "container db", ["unit"]), ("docker unpause db", "container db", ["unit", "db"]),
    (f"systemctl stop {UNIT}", f"unit {UNIT}", ["db"]), (f"systemctl restart {UNIT}", f"unit {UNIT}", ["unit", "db"])])
def test_a_stop_works_and_ends_it(host: Host, command: str, what: str, writers: list[str]):
    with Pause(host) as pause:
        host.ok("timeout", "20", "sh", "-c", command)
        await_writes(host, *writers)
        assert pause.end() == f"EBUSY the {what} was stopped, restarted or resumed during the pause\n"
    assert host.show(UNIT, "Result") == {"Result": "success"}


def test_a_writer_that_starts_meanwhile_spoils_it(host: Host):
    with Pause(host) as pause:
        start_writer(host, "late")
        assert pause.end() == "EBUSY the container late was started during the pause\n"
    await_writes(host)
