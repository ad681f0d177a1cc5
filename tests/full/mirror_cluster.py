"""The three servers of stock_cluster.py with a mirrored application: MariaDB, SQLite and synced files. Clients outside write to it.

All have Debian 13, and a second disk, which can fail. It has the files of mirrors, or all volumes.
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import demo_images
from drbd_guests import MIRROR_PACKAGES
from hostimage.common import ROOT, Failure, link, put, run
from hostimage.lab import child_of
from mirror_clients import KINDS
from slow_clock import slow_clock
from stock_cluster import ADDRESS, STEP_SECONDS, Cluster
from stock_guest import SlowGuest, make_disk, stock_lab, stock_root
from stores import BUILD

RECORDS = "/_coreos.com/fleet/pair"
VOLUMES = "/var/lib/faering/containers/volumes"
FILES = f"{VOLUMES}/.mirrors"
FIRST_PORT = 2400
DISK_MIB, SPARE_MIB = 3072, 1536  # the second disk has its file system, and room behind that for tests/bench/mirror
WORKING_DISK = f"0 {DISK_MIB * 2048} linear /dev/vdb 0"
IMAGE = demo_images.Image("mirror-shop", ("mariadb-server-core", "mariadb-client-core", "sqlite3"),
                          ("usr/sbin/mariadbd", "usr/bin/mariadb", "usr/bin/sqlite3"), ("ENV PATH=/usr/bin:/usr/sbin",),
                          files=("usr/share/mariadb/english",), script=ROOT / "tests/data/mirror/serve")
# The volume that both have makes them one group.
SHOP = {"services": {"db": {"image": IMAGE.name, "command": "serve database", "restart": "always", "init": True, "volumes": ["db:/db", "files:/files"]},
                     "front": {"image": IMAGE.name, "command": "serve front", "restart": "always", "init": True,
                               "volumes": ["sqlite:/sqlite", "files:/files"]}},
        "volumes": {"db": {}, "sqlite": {}, "files": {}}}
DISK_UNIT = f"""[Unit]
Before=faering-containers.service faering-fleet.service
Requires=dev-vdb.device
After=dev-vdb.device
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -ec 'dmsetup create second --table "{WORKING_DISK}"; mkdir -p {{0}}; chattr +i {{0}}; mount /dev/mapper/second {{0}}'
"""


class MirrorGuest(SlowGuest):
    def command(self) -> list[str | Path]:
        second = self.lab.folder / "second.img"
        return [*super().command(), "-drive", f"if=none,id=second,format=raw,snapshot=on,file={second}", "-device", "virtio-blk-pci,drive=second"]

    def set_disk(self, table: str) -> None:
        self.sh(f"dmsetup load second --table '{table}'; dmsetup resume --noudevsync --nolockfs second")

    def break_disk(self) -> None:
        self.set_disk(f"0 {DISK_MIB * 2048} error")

    def mend_disk(self) -> None:
        """As its owner would, once the mirror has let go of it. Its mount point takes no new files meanwhile."""
        self.wait_for(f"umount {FILES}")
        self.set_disk(WORKING_DISK)
        self.sh(f"mount /dev/mapper/second {FILES}")

    def replace(self) -> None:
        """An empty machine takes its place, and is off."""
        assert self.process
        self.hang_up()
        emulator = child_of(self.process.pid)
        self.clock.guests.remove(emulator)
        os.kill(emulator, signal.SIGKILL)
        self.process.wait()
        self.process = None
        self.socket().unlink()

    def drbd(self) -> str:
        return self.ssh("grep cs: /proc/drbd").stdout.strip()


@dataclass(frozen=True)
class Confirmation:
    kind: str
    number: int
    sent: float
    confirmed: float


class MirrorCluster(Cluster):
    guests: list[MirrorGuest]  # type: ignore[assignment]
    clients: subprocess.Popen[bytes] | None = None
    name, port, minor = "", 0, 0  # of the mirror, when it was last paired
    third: MirrorGuest  # that was neither of its two then

    @property
    def ledger(self) -> Path:
        return self.folder / "ledger"

    def record(self) -> dict:
        """That of the mirror with the shop's volumes, and its name. It is empty while there is none, or the store does not answer."""
        done = self.run(f"for key in $(faering store ls --quorum {RECORDS}); do echo $key $(faering store get --quorum $key); done")
        records = [{"name": key.rpartition("/")[2], **json.loads(text or "{}")} for key, _, text in (line.partition(" ") for line in done.stdout.splitlines())]
        return next((record for record in records if record.get("volumes") and record["name"].startswith("shop")), {})

    def member(self, role: str) -> MirrorGuest:
        machine = self.record()[role]["machine"]
        return next(guest for guest in self.guests if self.machine_of(guest) == machine)

    def machine_of(self, guest: MirrorGuest) -> str:
        return (self.folder / f"{guest.name}.id").read_text()

    # ---- the application ----

    def note_machines(self) -> None:
        for guest in self.guests:
            put(self.folder / f"{guest.name}.id", guest.sh("cat /etc/machine-id"))

    def switch_off(self, *guests: MirrorGuest) -> None:
        with self.clock.stopped():
            for guest in guests:
                guest.pull_plug()

    def switch_on(self, *guests: MirrorGuest) -> None:
        for guest in guests:
            guest.power_on()
        for guest in guests:
            guest.wait_booted()

    def volume(self, name: str = "shop_files") -> dict:
        return next(row for row in self.ask("volume list") if row["name"] == name)

    def home_of(self, name: str = "shop_files") -> MirrorGuest:
        machine = self.volume(name)["hostname"]
        return next(guest for guest in self.guests if guest.name == machine)

    def refusal(self, command: str) -> str:
        done = self.run(command)
        assert done.returncode == 1, done.stdout + done.stderr
        return " ".join(done.stderr.split())

    def prepare_shop(self) -> None:
        self.note_machines()
        self.on_all(lambda guest: guest.sh(" ".join(f"'{word}'" for word in IMAGE.import_command()) + " </root/image.tar"))
        put(self.folder / "shop/compose.yaml", json.dumps(SHOP))

    def deploy_shop(self, options: str) -> str:
        names = " ".join(f"--publish front:{port}={kind}.test" for port, kind in enumerate(KINDS, 81))
        return self.sh(f"cd shop; faering deploy --yes {names} --copy-every 1h --recover-after 20s {options} 2>&1")

    def start_clients(self) -> None:
        put(self.ledger, "")
        self.clients = self.lab.start(self.folder / "clients.log", *self.clock.prefix, sys.executable, Path(__file__).with_name("mirror_clients.py"),
                                      ADDRESS, self.ledger)

    def stop_clients(self) -> None:
        if self.clients:
            os.kill(child_of(self.clients.pid), signal.SIGKILL)
            self.clients.wait()
        self.clients = None

    def forget_confirmations(self) -> None:
        """A person has given writes up."""
        self.stop_clients()
        self.start_clients()

    def confirmations(self) -> list[Confirmation]:
        lines = (line.split() for line in self.ledger.read_text().splitlines(keepends=True) if line.endswith("\n"))
        return [Confirmation(kind, int(number), float(sent), float(confirmed)) for kind, number, sent, confirmed in lines]

    def await_writes(self, since: float | None = None, seconds: float = 180) -> float:
        """Until each kind has confirmed a write that was sent after that moment, or now. Returns when that was."""
        begun, first = since or self.clock.now(), dict[str, float]()
        while len(first) < len(KINDS):
            if self.clock.now() > begun + seconds:
                raise Failure(f"after {seconds:g} s only these take writes: {list(first)}\n{self.describe()}")
            self.clock.sleep(0.5)
            first = {one.kind: one.confirmed for one in reversed(self.confirmations()) if one.sent > begun}
        return max(first.values())

    # ---- what must hold ----

    def describe(self) -> str:
        logs = "journalctl -n 25 --no-pager -o short-monotonic -t faering-fleet -t faering-mirror; grep cs: /proc/drbd; dmesg | tail -n 25"
        return "\n".join([self.status(), *(f"{guest.name}:\n{guest.ssh(logs).stdout}" for guest in self.guests)])

    def is_paired(self) -> bool:
        record = self.record()
        if record.get("state") != "paired":
            return False
        attachments = {record[role]["machine"]: record[role]["attachment"] for role in ("home", "partner")}
        self.name, self.minor, self.port = record["name"], record["minor"], FIRST_PORT + record["minor"]
        [self.third] = [guest for guest in self.guests if self.machine_of(guest) not in attachments]
        check = f"grep -q 'cs:Connected.*UpToDate/UpToDate' /proc/drbd; cat /run/faering/mirrors/{self.name}/attachment"
        return all(guest.ssh(check).stdout == attachments[self.machine_of(guest)] for guest in self.guests if guest is not self.third)

    def await_paired(self) -> None:
        self.clock.wait_until(self.describe, self.is_paired, 600)

    def is_at_rest(self) -> bool:
        """A home that has often been lost counts as ill, and hands over as soon as it is paired."""
        if not self.is_paired() or "Faering moves" in self.status():
            return False
        return all(one["step"] in ("done", "failed") for one in self.volume()["transfers"]) and self.is_paired()

    def list_rows(self, kind: str) -> list[str]:
        """The numbers, and then what the database's own check says. An entrance may need a moment to hear of a new home."""
        words: list[str] = []

        def is_listed() -> bool:
            words[:] = self.run(f"curl -fsk --max-time 60 -H 'Host: {kind}.test' https://{ADDRESS}/rows").stdout.split()
            return words[-1:] == ["end"]

        self.clock.wait_until(self.describe, is_listed, 120)
        return words[:-1]

    def check_rows(self) -> int:
        """Returns how many writes were confirmed. The application has them all, and its databases find themselves whole."""
        confirmed = self.confirmations()
        for kind in KINDS:
            words = self.list_rows(kind)
            assert words[-1].lower() == "ok", words[-12:]
            lost = {one.number for one in confirmed if one.kind == kind} - {int(word) for word in words if word.isdigit()}
            assert not lost, f"{kind} has lost the confirmed writes {sorted(lost)}\n{self.describe()}"
        return len(confirmed)

    def check_all(self) -> None:
        self.await_paired()
        self.await_writes()
        self.check_rows()
        self.check_kernels()

    def check_kernels(self) -> None:
        for guest in self.guests:
            console = guest.console.read_text(errors="replace")
            assert not any(sign in console for sign in ("BUG:", "Oops", "Kernel panic", "blocked for more than")), guest.last_words()


def add_files(root: Path, second_disk: str) -> None:
    shutil.copy(shutil.which("restic") or "restic", root / "usr/bin")
    shutil.copy(demo_images.archive_of(IMAGE, BUILD), root / "root/image.tar")
    put(root / "etc/systemd/system/second-disk.service", DISK_UNIT.format(second_disk))
    link(root / "etc/systemd/system/multi-user.target.wants/second-disk.service", "../second-disk.service")


@contextlib.contextmanager
def mirror_cluster(folder: Path, packages: Path, second_disk: str = FILES) -> Iterator[MirrorCluster]:
    """The servers are off. `second_disk` is where that is mounted."""
    root = stock_root(packages, "trixie", MIRROR_PACKAGES)
    demo_images.make((IMAGE,), BUILD)
    with stock_lab(folder, STEP_SECONDS) as lab, slow_clock(folder) as clock:
        run("mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=0", folder / "second.img", f"{DISK_MIB}M")
        os.truncate(folder / "second.img", (DISK_MIB + SPARE_MIB) << 20)
        disk = make_disk(lab, root, lambda folder: add_files(folder, second_disk))
        yield MirrorCluster(lab, clock, [MirrorGuest(lab, number, root, disk, clock) for number in (1, 2, 3)], packages)
