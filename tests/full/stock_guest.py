"""A machine as users have it, emulated by QEMU: Debian with its own kernel, cgroup v2, AppArmor, ufw and firewalld. Both firewalls are off.

It is on a network with no way out (tools/hostimage/lab.py), and is reached by ssh as root.
"""
import contextlib
import shutil
from collections.abc import Iterator
from pathlib import Path

from debian_hosts import TIMERS
from debs import NAMES, deb, root_for
from hostimage.common import Failure, link, put, run
from hostimage.lab import GATEWAY, Lab, mac_of, open_lab
from hostimage.machine import Machine
from hostimage.qemu import EMULATED, MEMORY_MIB, PROCESSOR
from roots import Root

STEP_SECONDS = 1200
PACKAGES = ["linux-image-amd64", "initramfs-tools", "udev", "apparmor", "ufw", "firewalld", "nftables", "runc", "openssh-server", "busybox-static"]
# With all drivers, the initramfs takes a minute to make and as long to unpack.
SMALL_INITRAMFS = """mkdir -p etc/initramfs-tools/conf.d usr/share/initramfs-tools/modules.d
printf '%s\\n' MODULES=list RESUME=none >etc/initramfs-tools/conf.d/guest
printf '%s\\n' virtio_blk virtio_pci ext4 crc32c >usr/share/initramfs-tools/modules.d/guest"""


class StockGuest(Machine):
    """The packages of `packages` are in its /root, and are not installed."""

    architecture = "amd64"
    emulator = ("qemu-system-x86_64", "-machine", "q35,sata=off,smbus=off", "-cpu", PROCESSOR)
    kernel_options = "console=ttyS0 no_timer_check"
    units_off: tuple[str, ...] = ("firewalld.service",)

    def __init__(self, lab: Lab, debian: Root, packages: Path) -> None:
        super().__init__(lab, 1, "")
        self.debian, self.disk = debian, self.folder / "disk.img"
        with debian.copy(self.folder / "root") as root:
            for name in NAMES:
                shutil.copy(deb(packages, name, self.architecture), root.path / "root")
            self.set_up(root.path)
            run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0", "-d", root.path, self.disk, "3G")
        run(*lab.inside("sh", "-ec", f"ip tuntap add {self.name} mode tap; ip link set {self.name} master br0 up"))
        # The first value of a setting counts. Each new connection would take the emulated guest seconds.
        put(lab.ssh_config, f"User root\nControlMaster auto\nControlPath {lab.folder}/ssh\nControlPersist yes\n{lab.ssh_config.read_text()}")

    def set_up(self, root: Path) -> None:
        put(root / "root/.ssh/authorized_keys", (self.lab.folder / "key.pub").read_text())
        put(root / "etc/hostname", f"{self.name}\n")
        put(root / "etc/hosts", f"127.0.0.1 localhost\n{self.address} {self.name}\n")
        put(root / "etc/resolv.conf", "")
        put(root / "etc/apt/sources.list", "")
        put(root / "etc/systemd/network/wire.network", f"[Match]\nMACAddress={mac_of(self.number)}\n[Network]\nAddress={self.address}/24\nGateway={GATEWAY}\n")
        run("systemctl", f"--root={root}", "enable", "systemd-networkd.service")
        for name in self.units_off:
            run("systemctl", f"--root={root}", "disable", name)
        for name in [*TIMERS, "getty.target"]:
            link(root / "etc/systemd/system" / name, "/dev/null")

    def command(self) -> list[str | Path]:
        limits = f"systemd.default_timeout_start_sec={self.lab.seconds:.0f}"
        return [*self.emulator, "-accel", "tcg", "-smp", "1", "-m", str(MEMORY_MIB),
                "-nodefaults", "-no-user-config", "-no-reboot", "-display", "none", "-serial", "stdio", "-device", "virtio-rng-pci",
                "-kernel", self.debian.path / "vmlinuz", "-initrd", self.debian.path / "initrd.img",
                "-append", f"root=/dev/vda rw fsck.mode=skip {self.kernel_options} loglevel=4 cryptomgr.notests {EMULATED} {limits}",
                "-drive", f"if=none,id=disk,format=raw,cache=unsafe,file={self.disk}", "-device", "virtio-blk-pci,drive=disk",
                "-netdev", f"tap,id=net,ifname={self.name},script=no,downscript=no",
                "-device", f"virtio-net-pci,netdev=net,romfile=,mac={mac_of(self.number)}"]


def stock_guest(folder: Path, packages: Path, release: str) -> contextlib.AbstractContextManager[StockGuest]:
    return booted(StockGuest, folder, root_for([packages], PACKAGES, SMALL_INITRAMFS, release), packages)


@contextlib.contextmanager
def booted(kind: type[StockGuest], folder: Path, debian: Root, packages: Path) -> Iterator[StockGuest]:
    """It is gone afterwards, and `folder` with it."""
    try:
        with open_lab(folder, STEP_SECONDS) as lab:
            guest = kind(lab, debian, packages)
            guest.power_on()
            try:
                guest.wait_booted()
                yield guest
            finally:
                with contextlib.suppress(Failure):  # there is no shared connection
                    run("ssh", "-F", lab.ssh_config, "-O", "exit", guest.name)
    finally:
        shutil.rmtree(folder)
