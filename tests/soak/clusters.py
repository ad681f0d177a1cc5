"""The machines of a soak, with one interface for local machines and for hosts with systemd. Each has its root and /var on a disk of
disks.py. Everything here acts from outside, so it works however ill a machine is."""
import abc
import contextlib
import ctypes
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from disks import Disk
from hosts import run
from waiting import wait_until

DAEMONS = ("store", "fleet", "containers")
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
ASK_SECONDS = 90
LIBC = ctypes.CDLL(None, use_errno=True)


class NotYet(Exception):
    """A question has failed, or its answer is not the right one. That is a violation only if it lasts."""


@dataclass(frozen=True)
class Answer:
    code: int | None  # None if the command has not ended in time
    text: str


@dataclass(frozen=True)
class Process:
    pid: int  # by this computer's numbers
    start: int
    words: tuple[str, ...]

    @property
    def program(self) -> str:
        return os.path.basename(self.words[0])

    def signal(self, number: int) -> None:
        """Does nothing if the process has ended, also if another one has its number now."""
        if read_process(self.pid) == self:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, number)


def read_process(pid: int) -> Process | None:
    try:
        words = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").split("\0")
        start = Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()[19]
    except (FileNotFoundError, ProcessLookupError):
        return None
    return Process(pid, int(start), tuple(words)) if words[0] else None


def set_frozen(group: Path, frozen: bool) -> None:
    if (group / "freezer.state").exists():
        (group / "freezer.state").write_text("FROZEN" if frozen else "THAWED")
    else:
        (group / "cgroup.freeze").write_text(str(int(frozen)))


@contextlib.contextmanager
def memory_folder(folder: Path) -> Iterator[Path]:
    """A tmpfs that only this process and its children see. It ends with them, and so do the loop devices of its files."""
    assert LIBC.unshare(CLONE_NEWNS) == 0, f"a soak needs root: {os.strerror(ctypes.get_errno())}"
    run("mount", "--make-rprivate", "/")
    folder.mkdir(parents=True)
    run("mount", "-t", "tmpfs", "-o", "mode=755", "soak", str(folder))
    try:
        yield folder
    finally:
        run("umount", "--lazy", str(folder))
        folder.rmdir()


class Cluster(abc.ABC):
    """`machines` is a Machines or a HostMachines, and `switch` the path of the network namespace that joins them."""

    def __init__(self, machines, disks: dict[str, Disk], switch: str, logs: Path):
        self.machines, self.disks, self.switch, self.logs = machines, disks, switch, logs
        self.names: list[str] = machines.names
        self.addresses = {name: machines.address(name) for name in self.names}
        self.is_guarded = False  # `book` recovers by itself, and the entrance has the address "shared"
        self.off: set[str] = set()
        self.boots: Counter[str] = Counter()
        self.power = {name: threading.RLock() for name in self.names}  # held while a machine or its disk comes or goes

    # ---- what differs between the kinds ----

    @abc.abstractmethod
    def first_process(self, name: str) -> int:
        """0 while the machine is off."""

    @abc.abstractmethod
    def groups(self, name: str) -> list[Path]:
        """The machine's control group in each hierarchy."""

    @abc.abstractmethod
    def unit_command(self, verb: str, unit: str) -> str:
        """A script that asks a machine's init to start or stop a unit."""

    @abc.abstractmethod
    def save_logs(self, name: str) -> None:
        """Brings the daemons' output into `logs`."""

    @abc.abstractmethod
    def read_logs(self, name: str) -> str:
        """What `logs` has of a machine, from all its boots."""

    @abc.abstractmethod
    def end(self, name: str, orderly: bool) -> None:
        """Returns when no process of the machine is left."""

    @abc.abstractmethod
    def boot(self, name: str, new_disk: bool) -> None:
        """`new_disk` says that the disk was mounted again since the last boot."""

    # ---- commands ----

    def run(self, name: str, script: str, seconds: float, given: bytes = b"") -> Answer:
        """Standard output and error go into a file, because a process that the command leaves behind would keep a pipe open."""
        if name in self.off:
            return Answer(255, f"{name} is off")
        with tempfile.TemporaryFile() as output:
            try:
                code = subprocess.run(self.machines.command("exec", name, "--", "sh", "-ec", script), input=given, stdout=output,
                                      stderr=subprocess.STDOUT, timeout=seconds, check=False).returncode
            except subprocess.TimeoutExpired:
                code = None
            output.seek(0)
            return Answer(code, output.read().decode(errors="replace"))

    def ask(self, name: str, script: str) -> str:
        answer = self.run(name, script, ASK_SECONDS)
        if answer.code != 0:
            raise NotYet(f"{name}# {script}: exit code {answer.code}: {answer.text.strip()[:1500]}")
        return answer.text

    # ---- processes ----

    def freezer(self, name: str) -> Path | None:
        groups = self.groups(name)
        return next((group for file in ("freezer.state", "cgroup.freeze") for group in groups if (group / file).exists()), None)

    def subgroups(self, name: str) -> list[Path]:
        top = self.freezer(name)
        return [Path(folder) for folder, _, _ in os.walk(top)] if top else []

    def processes(self, name: str) -> list[Process]:
        """The oldest comes first."""
        pids = []
        for group in self.subgroups(name):
            with contextlib.suppress(OSError):  # the group has just gone
                pids += (group / "cgroup.procs").read_text().split()
        return sorted(filter(None, (read_process(int(pid)) for pid in pids)), key=lambda one: (one.start, one.pid))

    def daemon(self, name: str, which: str) -> Process | None:
        """A later process of the same program is its child."""
        return next((one for one in self.processes(name) if one.program == f"faering-{which}"), None)

    def freeze(self, name: str, frozen: bool) -> None:
        set_frozen(self.freezer(name), frozen)

    def thaw_all(self, name: str) -> None:
        """Also the containers that are paused for a copy. With version 1 of control groups, a frozen process cannot die."""
        for group in self.subgroups(name):
            with contextlib.suppress(OSError):  # the group has just gone
                set_frozen(group, False)

    # ---- power ----

    def end_at_once(self, name: str) -> None:
        def has_ended() -> bool:
            self.thaw_all(name)
            return not self.processes(name)

        self.off.add(name)
        os.kill(self.first_process(name), signal.SIGKILL)
        wait_until(f"the processes of {name} end", has_ended)
        self.end(name, orderly=False)

    def pull_plug(self, name: str) -> None:
        """The machine stands still first, and its cable is out. So nobody hears that its disk has failed, or that its connections close."""
        with self.power[name]:
            self.off.add(name)
            self.freeze(name, True)
            self.filter(f"plug_{name}", [f"ip saddr {self.addresses[name]} drop"], ("forward", "input"))
            self.disks[name].lose_power()
            self.save_logs(name)
            self.end_at_once(name)
            self.disks[name].regain_power()
            self.end_filter(f"plug_{name}")

    def shut_down(self, name: str) -> None:
        with self.power[name]:
            self.off.add(name)
            self.freeze(name, False)
            self.save_logs(name)
            self.end(name, orderly=True)

    def power_on(self, name: str, new_disk: bool) -> None:
        with self.power[name]:
            self.boots[name] += 1
            self.boot(name, new_disk)
            self.off.remove(name)

    # ---- the network ----

    def filter(self, table: str, rules: list[str], hooks: tuple[str, ...] = ("forward",)) -> None:
        """Gives the switch these rules. "forward" has the packets between machines, and "input" those to the clients."""
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; {'; '.join(rules)}; }}\n" for hook in hooks)
        run("nsenter", f"--net={self.switch}", "nft", "-f", "-", input=f"table bridge {table} {{\n{chains}}}\n")

    def end_filter(self, table: str) -> None:
        run("nsenter", f"--net={self.switch}", "nft", "delete", "table", "bridge", table)

    def connect(self, name: str, port: int, seconds: float) -> socket.socket:
        """A connection from the switch to a machine."""
        with open("/proc/thread-self/ns/net", "rb") as before, open(self.switch, "rb") as there:
            assert LIBC.setns(there.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())
            try:
                return socket.create_connection((self.addresses[name], port), seconds)
            finally:
                assert LIBC.setns(before.fileno(), CLONE_NEWNET) == 0, os.strerror(ctypes.get_errno())


def copy_files(source: Path, target: Path) -> None:
    """Of a folder whose files come and go."""
    target.mkdir(parents=True, exist_ok=True)
    for file in source.glob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            shutil.copyfile(file, target / file.name)
