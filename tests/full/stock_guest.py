"""Machines as users have them, emulated by QEMU: Debian with its own kernel, cgroup v2, AppArmor, ufw and firewalld. Both firewalls are off.

They are on a network with DHCP and no way out (tools/hostimage/lab.py), and are reached by ssh as root.
"""
import contextlib
import json
import shutil
import socket
from collections.abc import Callable, Iterator
from pathlib import Path

from debian_hosts import TIMERS
from debs import NAMES, deb, root_for
from hostimage.common import Failure, link, put, run
from hostimage.lab import MACHINES_MOST, Lab, address_of, child_of, mac_of, open_lab
from hostimage.machine import Machine
from hostimage.qemu import EMULATED, MEMORY_MIB, PROCESSOR
from roots import Root
from slow_clock import SlowClock

STEP_SECONDS = 1200
PACKAGES = ["linux-image-amd64", "initramfs-tools", "udev", "apparmor", "ufw", "firewalld", "nftables", "runc", "openssh-server", "busybox-static"]
# With all drivers, the initramfs takes a minute to make and as long to unpack.
SMALL_INITRAMFS = """mkdir -p etc/initramfs-tools/conf.d usr/share/initramfs-tools/modules.d
printf '%s\\n' MODULES=list RESUME=none >etc/initramfs-tools/conf.d/guest
printf '%s\\n' virtio_blk virtio_pci ext4 crc32c >usr/share/initramfs-tools/modules.d/guest"""


def make_disk(lab: Lab, debian: Root, fill: Callable[[Path], None] = lambda root: None) -> Path:
    """A disk for any number of guests, since none writes to it. `fill` adds files to its root, which is an overlay that only the lab has."""
    work = lab.folder / debian.path.parent.name
    merged, root = work / "root", lab.outside(work / "root")
    run(*lab.inside("sh", "-ec", f"""mkdir {work}; cd {work}; mkdir root upper work
        mount -t overlay -o lowerdir={debian.path},upperdir=upper,workdir=work overlay root
        systemctl --root={merged} enable systemd-networkd.service
        test ! -e root/usr/sbin/firewalld || systemctl --root={merged} disable firewalld.service
        rm -f root/etc/hostname root/var/lib/dbus/machine-id"""))
    put(root / "root/.ssh/authorized_keys", (lab.folder / "key.pub").read_text())
    put(root / "etc/hosts", "127.0.0.1 localhost\n" + "".join(f"{address_of(n)} m{n}\n" for n in range(1, MACHINES_MOST + 1)))
    for name in ("machine-id", "resolv.conf", "apt/sources.list"):
        put(root / "etc" / name, "")
    put(root / "etc/systemd/network/wire.network", "[Match]\nDriver=virtio_net\n[Network]\nDHCP=ipv4\n")
    for name in [*TIMERS, "getty.target"]:
        link(root / "etc/systemd/system" / name, "/dev/null")
    fill(root)
    run(*lab.inside("mkfs.ext4", "-q", "-E", "lazy_itable_init=0", "-d", merged, work / "disk.img", "8G"))
    return work / "disk.img"


class StockGuest(Machine):
    """`disk` is made of `debian`. What the guest writes goes to a file of its QEMU, and ends with that."""

    architecture = "amd64"
    emulator: tuple[str, ...] = ("qemu-system-x86_64", "-machine", "q35,sata=off,smbus=off", "-cpu", PROCESSOR, "-no-reboot")
    kernel_options = f"console=ttyS0 no_timer_check {EMULATED}"
    memory_mib = MEMORY_MIB

    def __init__(self, lab: Lab, number: int, debian: Root, disk: Path) -> None:
        super().__init__(lab, number, "")
        self.debian, self.disk = debian, disk
        run(*lab.inside("sh", "-ec", f"ip tuntap add {self.name} mode tap; ip link set {self.name} master br0 up"))
        lab.afterwards.callback(self.hang_up)

    def command(self) -> list[str | Path]:
        settings = f"systemd.hostname={self.name} systemd.default_timeout_start_sec={self.lab.seconds:.0f}"
        return ["env", f"TMPDIR={self.folder}", "nice", "-n", "10", *self.emulator, "-accel", "tcg", "-smp", "1", "-m", str(self.memory_mib),
                "-nodefaults", "-no-user-config", "-display", "none", "-serial", "stdio", "-device", "virtio-rng-pci",
                "-kernel", self.debian.path / "vmlinuz", "-initrd", self.debian.path / "initrd.img",
                "-append", f"root=/dev/vda rw fsck.mode=skip {self.kernel_options} loglevel=4 cryptomgr.notests {settings}",
                "-drive", f"if=none,id=disk,format=raw,snapshot=on,file={self.disk}", "-device", "virtio-blk-pci,drive=disk",
                "-netdev", f"tap,id=net,ifname={self.name},script=no,downscript=no",
                "-device", f"virtio-net-pci,netdev=net,romfile=,mac={mac_of(self.number)}"]

    def hang_up(self) -> None:
        """Ends the connection that all calls of ssh share."""
        with contextlib.suppress(Failure):  # there is none
            run("ssh", "-F", self.lab.ssh_config, "-O", "exit", self.name)


class SlowGuest(StockGuest):
    """It has the clock of slow_clock.py, so Faering's time limits keep their meaning. It can lose its power and its cable."""

    emulator = tuple(word for word in StockGuest.emulator if word != "-no-reboot")
    # QEMU reads the TSC from the real processor, and the HPET from the clock.
    kernel_options = StockGuest.kernel_options.replace("tsc=reliable", "tsc=unstable clocksource=hpet")

    def __init__(self, lab: Lab, number: int, debian: Root, disk: Path, clock: SlowClock) -> None:
        super().__init__(lab, number, debian, disk)
        self.clock = clock

    def command(self) -> list[str | Path]:
        return [*self.clock.prefix, *super().command(), "-qmp", f"unix:/run/{self.name}.monitor,server=on,wait=off"]

    def power_on(self) -> None:
        if self.process:
            self.monitor("cont")
            return
        super().power_on()
        self.lab.wait_until(f"QEMU runs: {self.console}", self.socket().exists)
        assert self.process
        self.clock.guests.append(child_of(self.process.pid))

    def pull_plug(self) -> None:
        """The guest loses its memory, and so what it has not yet written to its disk."""
        self.monitor("stop")
        self.monitor("system_reset")
        self.hang_up()

    def set_cable(self, works: bool) -> None:
        """The switch drops all packets, so the guest still sees a link."""
        run(*self.lab.inside("ip", "link", "set", self.name, *(["master", "br0"] if works else ["nomaster"])))
        self.hang_up()

    def socket(self) -> Path:
        return self.lab.outside(Path(f"/run/{self.name}.monitor"))

    def monitor(self, line: str) -> None:
        """Runs a command of QEMU's monitor, which prints nothing if it succeeds."""
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as lines:
            connection.settimeout(self.lab.seconds)
            connection.connect(str(self.socket()))
            for request in ({"execute": "qmp_capabilities"}, {"execute": "human-monitor-command", "arguments": {"command-line": line}}):
                connection.sendall(json.dumps(request).encode())
                answer = next(one for one in map(json.loads, lines) if "return" in one or "error" in one)
                if answer.get("error") or answer["return"]:
                    raise Failure(f"{self.name}: QEMU answers to {line}: {answer}")


@contextlib.contextmanager
def stock_lab(folder: Path, seconds: float = STEP_SECONDS) -> Iterator[Lab]:
    """It is gone afterwards, and `folder` with it."""
    try:
        with open_lab(folder, seconds) as lab:
            # The first value of a setting counts. Each new connection would take an emulated guest seconds.
            shared = f"User root\nControlMaster auto\nControlPath {folder}/%n.ssh\nControlPersist yes\nConnectTimeout 120\n"
            put(lab.ssh_config, shared + lab.ssh_config.read_text())
            yield lab
    finally:
        shutil.rmtree(folder)


def stock_root(packages: Path, release: str, more: tuple[str, ...] = ()) -> Root:
    """It has all that the packages need, keepalived for the entrance's address, and `more`."""
    return root_for([packages], [*PACKAGES, "keepalived", *more], SMALL_INITRAMFS, release)


def stock_guest(folder: Path, packages: Path, release: str) -> contextlib.AbstractContextManager[StockGuest]:
    return booted(StockGuest, folder, stock_root(packages, release), packages)


@contextlib.contextmanager
def booted(kind: type[StockGuest], folder: Path, debian: Root, packages: Path) -> Iterator[StockGuest]:
    """One guest with the real clock. The packages of `packages` are in its /root, and are not installed."""
    def add_packages(root: Path) -> None:
        for name in NAMES:
            shutil.copy(deb(packages, name, kind.architecture), root / "root")

    with stock_lab(folder) as lab:
        guest = kind(lab, 1, debian, make_disk(lab, debian, add_packages))
        guest.power_on()
        guest.wait_booted()
        yield guest
