"""Hand-written units with volumes on local machines, and the machines' disks as the tests of copies read them."""
import contextlib
import hashlib
import json
import os
import shlex
import shutil
import stat
import subprocess
from collections.abc import Iterator
from pathlib import Path

from fleets import wait_for
from machines import Machines

SHELF = "/var/lib/faering/fleet/copies"
IDLE = "ExecStart=/bin/sleep infinity"
MARKS = ("trusted.faering.", "user.faering.", "trusted.overlay.")
NAMED_VOLUMES = "/var/lib/faering/containers/volumes"
# Nodes in a machine's own /dev. A loop device is free again when its mount is gone.
LOOPS = "[ -e /dev/loop-control ] || { mknod /dev/loop-control c 10 237; for n in $(seq 0 63); do mknod /dev/loop$n b 7 $n; done; }"


def kernel_has(file_system: str) -> bool:
    if shutil.which("modprobe"):
        subprocess.run(["modprobe", "-q", file_system], check=False)
    return Path("/dev/loop-control").exists() and file_system in Path("/proc/filesystems").read_text().split()


def mount_disk(machines: Machines, machine: str, folder: str, file_system: str, size: str = "1G") -> str:
    """Mounts a new file system, which goes with the machine, and returns its image. Options of mkfs may follow in `file_system`."""
    image = f"/var/{folder.replace('/', '-')}.img"
    machines.sh(machine, f"{LOOPS}; mkdir -p {folder}; truncate -s {size} {image}; mkfs.{file_system} -q {image}; mount -o loop {image} {folder}")
    return image


def place_of(volume: str) -> str:
    return volume if volume.startswith("/") else f"{NAMED_VOLUMES}/{volume}/_data"


def describe(top: Path) -> dict[str, dict]:
    """All that a copy must keep of each entry, by its path below `top`."""
    found, first_link = {}, {}
    for path in sorted([top, *(Path(folder, name) for folder, folders, files in os.walk(top) for name in folders + files)]):
        facts, name = path.lstat(), str(path.relative_to(top))
        found[name] = {"mode": stat.filemode(facts.st_mode), "owner": (facts.st_uid, facts.st_gid), "time": facts.st_mtime_ns, "device": facts.st_rdev,
                       "same as": first_link.setdefault(facts.st_ino, name),
                       "attributes": {key: os.getxattr(path, key, follow_symlinks=False) for key in os.listxattr(path, follow_symlinks=False)
                                      if not key.startswith(MARKS)}}
        if stat.S_ISLNK(facts.st_mode):
            found[name]["target"] = os.readlink(path)
        elif stat.S_ISREG(facts.st_mode):
            found[name] |= {"content": hashlib.sha256(path.read_bytes()).hexdigest(), "has holes": facts.st_blocks * 512 < facts.st_size / 2}
    return found


def check(top: Path, expected: dict[str, dict]) -> None:
    found = describe(top)
    assert set(found) == set(expected)
    wrong = [f"{name!r}: {key} is {value}, not {facts.get(key)}" for name, facts in expected.items()
             for key, value in found[name].items() if value != facts.get(key)]
    assert not wrong, "\n".join([str(top), *wrong])


class Site:
    """Commands go to the machine `desk`."""

    def __init__(self, machines: Machines):
        self.machines, self.sh, self.desk = machines, machines.sh, "m1"
        self.roots: dict[str, Path] = {}
        self.wait_listed()

    # ---- machines ----

    def wait_listed(self) -> None:
        wait_for("all are listed", lambda: self.sh(self.desk, "fleetctl list-machines --no-legend").count("\n") == self.machines.count)
        self.find_roots()

    def find_roots(self) -> None:
        self.roots = {name: Path(f"/proc/{machine['pid']}/root") for name, machine in self.machines.status().items() if machine["pid"]}

    def path(self, machine: str, path: str) -> Path:
        """Of a machine that is off, only /var can be read."""
        return self.roots.get(machine, self.machines.directory / machine) / path.lstrip("/")

    def pull_plug(self, machine: str) -> None:
        self.machines.pull_plug(machine)
        del self.roots[machine]

    def power_on(self, *machines: str) -> None:
        self.machines.up(*machines)
        self.wait_listed()

    def files(self, machine: str, volume: str) -> Path:
        return self.path(machine, place_of(volume))

    def stored(self, copy: dict, volume: str) -> Path:
        return self.path(copy["hostname"], f"{SHELF}/{copy['id']}/data/{volume.replace('/', ':')}")

    # ---- commands ----

    def faering(self, words: str, code: int = 0) -> str:
        """All that it has printed."""
        done = self.machines.run(self.desk, "faering", *shlex.split(words))
        assert done.returncode == code, (words, done.returncode, done.stdout + done.stderr)
        return done.stdout + done.stderr

    @contextlib.contextmanager
    def running(self, words: str) -> Iterator[subprocess.Popen]:
        with subprocess.Popen(self.machines.command("exec", self.desk, "--", "faering", *shlex.split(words)), stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
            try:
                yield command
            finally:
                command.terminate()

    def ask(self, words: str):
        return json.loads(self.sh(self.desk, f"faering {words} -o json"))

    def volume(self, name: str) -> dict:
        return {row["name"]: row for row in self.ask("volume list")}[name]

    def copies(self, volume: str) -> list[dict]:
        return self.ask(f"volume copies {volume}")

    def copy(self, volume: str, options: str = "") -> dict:
        said = self.faering(f"volume copy {volume} {options}")
        return next(copy for copy in self.copies(volume) if copy["id"] in said)

    def problems(self) -> dict[str, dict]:
        return {one["kind"]: one for one in self.ask("status")["problems"]}

    def wait_settled(self, volume: str) -> dict:
        return wait_for(f"nothing is under way for {volume}", lambda: self.volume(volume), lambda row: row["state"] == "ready" and not row["transfers"], 90)

    def seed(self, machine: str, volume: str) -> Path:
        """A volume gets its home on the machine that has files of it."""
        files = self.files(machine, volume)
        files.mkdir(parents=True, exist_ok=True)
        (files / "seed").write_text("seed\n")
        return files

    @contextlib.contextmanager
    def unit(self, name: str, *keys: str, service: str = IDLE) -> Iterator[None]:
        """Its copies stay, and so do its volumes."""
        self.machines.write(self.desk, f"/root/{name}.service", "\n".join(["[Service]", service, "[X-Fleet]", *keys, ""]))
        self.faering(f"fleet start /root/{name}.service")
        try:
            yield
        finally:
            self.machines.run(self.desk, "faering", "fleet", "destroy", name)


# Holds the first job of faering-copy whose text has the word in /run/stall/job: before it begins, after it has done its work, or while rsync crawls.
COPIER = """#!/bin/sh
hold() { touch /run/stall/reached; while [ -e /run/stall/taken ]; do sleep 0.05; done; }
if [ -e /run/stall/job ] && grep -qFf /run/stall/job /proc/$$/fd/3 && mv /run/stall/job /run/stall/taken; then
    read STALL </run/stall/when; export STALL
    case $STALL in
    before) hold ;;
    after) real-copy "$@" || exit; hold; exit ;;
    esac
fi
exec real-copy "$@"
"""
RSYNC = """#!/bin/sh
if [ "$STALL" = during ] || { [ "$STALL" = paused ] && [ "$(ls /run/faering/fleet/pauses 2>/dev/null)" ]; }; then
    touch /run/stall/reached
    [ ! -e /run/stall/taken ] || set -- --bwlimit=16 "$@"
elif [ "$STALL" = "after pass 1" ]; then
    /usr/bin/rsync "$@" || exit
    touch /run/stall/reached
    while [ -e /run/stall/taken ]; do sleep 0.05; done
    exit
elif [ "$STALL" ] && [ "$STALL" = "pass $(echo >>/run/stall/passes; wc -l </run/stall/passes)" ] ||
        { [ "$STALL" = cloned ] && echo "$*" | grep -q .snapshot/contents; }; then
    touch /run/stall/reached
    while [ -e /run/stall/taken ]; do sleep 0.05; done
fi
exec /usr/bin/rsync "$@"
"""


class Stall:
    """Makes a machine slow at one point of its work, until it boots.

    `when` is "before", "after", "during", "paused" (during the last pass of a copy), "cloned" (before clones are sent),
    "pass N" (before that run of rsync) or "after pass 1".
    """

    def __init__(self, site: Site, machine: str, job: str, when: str):
        self.site, self.machine = site, machine
        for path, text in (("/usr/local/bin/slow-copy", COPIER), ("/usr/local/bin/rsync", RSYNC)):
            site.machines.write(machine, f"{path}.next", text)
            site.sh(machine, f"chmod +x {path}.next; mv {path}.next {path}")
        site.sh(machine, "cd /usr/sbin; [ -L faering-copy ] || { cp faering-copy /usr/local/bin/real-copy; ln -sf /usr/local/bin/slow-copy faering-copy; }")
        site.sh(machine, f"rm -rf /run/stall; mkdir /run/stall; cd /run/stall; echo {when} >when; echo {shlex.quote(job)} >next; mv next job")

    def __enter__(self) -> "Stall":
        return self

    def __exit__(self, *_: object) -> None:
        self.end()

    def wait(self) -> None:
        wait_for(f"{self.machine} stalls", lambda: self.site.path(self.machine, "/run/stall/reached").exists())

    def end(self) -> None:
        self.site.machines.run(self.machine, "rm", "-f", "/run/stall/job", "/run/stall/taken")
