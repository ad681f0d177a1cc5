"""Hand-written units with volumes on local machines, and the machines' disks as the tests of copies read them."""
import contextlib
import hashlib
import json
import os
import shlex
import shutil
import stat
import struct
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
MB = 1 << 20
ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"
ODD_NAMES = ["new\nline", os.fsdecode(b"latin-\xe9\xff"), "-rf", "#hash", ";semicolon", " blank ", "back\\slash", "[*?]", "a:b", ".~tmp~", "n" * 255]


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


def acl(user: int) -> bytes:
    """Lets that user read, too. The entries are those of the owner, the user, the group, the mask and the others."""
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in ((1, 7, -1), (2, 4, user), (4, 5, -1), (16, 5, -1), (32, 0, -1)))


def fill_volume(top: Path) -> None:
    """Makes one file of each kind that a copy must keep."""
    for name in ("folder/empty", "shared", "becomes-file"):
        (top / name).mkdir(parents=True)
    for name in ("mode", "owner", "attribute", "acl", "content", "steady", "goes", "becomes-folder", "becomes-link", "gains-link", "loses-link",
                 "one", "setuid", "capable", "becomes-file/inner", *ODD_NAMES, *(f"folder/{name}" for name in ODD_NAMES)):
        (top / name).write_bytes(os.urandom(100))
    os.link(top / "one", top / "folder/two")
    os.link(top / "loses-link", top / "parts")
    with open(top / "holes", "wb") as file:
        file.seek(4 * MB)
        file.write(b"middle")
        file.truncate(8 * MB)
    for name, target in (("relative", "folder/two"), ("absolute", "/etc/passwd"), ("dangling", "../../nowhere"), ("link-owner", "one"), ("link-target", "one")):
        (top / name).symlink_to(target)
    os.mkfifo(top / "fifo")
    os.mknod(top / "device", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    os.mknod(top / "socket", stat.S_IFSOCK | 0o600)
    for name in (".", "setuid", "shared", "relative", "fifo"):
        os.chown(top / name, 70001, 70002, follow_symlinks=False)
    for name, mode in ((".", 0o750), ("setuid", 0o6755), ("shared", 0o3777), ("steady", 0)):
        (top / name).chmod(mode)
    for name, key, value in ((".", "user.top", b"1"), ("attribute", "user.note", b"\0\xff"), ("folder", "trusted.note", b"t"), ("acl", ACL, acl(70003)),
                             ("shared", DEFAULT_ACL, acl(70004)), ("capable", "security.capability", struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0))):
        os.setxattr(top / name, key, value)
    os.utime(top / "steady", ns=(0, 1_000_000_000_123_456_789))


def overwrite_unseen(path: Path) -> None:
    """Its size and time stay."""
    before = path.stat()
    path.write_bytes(os.urandom(before.st_size))
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


def change_volume(top: Path) -> None:
    """Changes the files of fill_volume() in each way that a copy must notice."""
    (top / "mode").chmod(0o600)
    (top / "folder").chmod(0o711)
    (top / "fifo").chmod(0o600)
    for name in ("owner", "link-owner"):
        os.chown(top / name, 70005, 70005, follow_symlinks=False)
    os.setxattr(top / "attribute", "user.note", b"other")
    os.removexattr(top, "user.top")
    os.setxattr(top / "acl", ACL, acl(70006))
    for name in ("content", "one", *ODD_NAMES):
        overwrite_unseen(top / name)
    for name in ("goes", "becomes-folder", "becomes-link", "link-target", "parts"):
        (top / name).unlink()
    shutil.rmtree(top / "becomes-file")
    (top / "becomes-file").write_text("file")
    (top / "becomes-folder").mkdir()
    (top / "becomes-folder/inner").write_text("inner")
    (top / "becomes-link").symlink_to("steady")
    (top / "link-target").symlink_to("two")
    shutil.copy2(top / "loses-link", top / "parts")
    os.link(top / "gains-link", top / "folder/gained")
