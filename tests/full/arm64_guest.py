"""An emulated machine like a Raspberry Pi 5: Debian 13 for arm64 on a Cortex-A76, with pages of 16 KiB and without the memory cgroup.

Debian's own packages are only unpacked and noted as installed. Their scripts would need a binfmt handler on this machine, or minutes in the guest.
"""
import re
import shutil
import tempfile
from pathlib import Path

from arm64 import download, unpack
from debs import deb, needed_by
from hostimage.common import link, put, run
from hostimage.kept import keep
from hostimage.qemu import EMULATED
from roots import KEPT, Root
from stock_guest import StockGuest

RELEASE = "trixie"
PACKAGES = ["?essential", "apt", "mawk", "systemd", "systemd-sysv", "dbus", "udev", "linux-image-arm64-16k", "openssh-server", "busybox-static"]
DRIVERS = ["virtio_pci", "virtio_blk", "crc32c_generic", "ext4"]
INIT = """#!/busybox sh
set -e
for module in {modules}; do /busybox insmod /$module; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /root
exec /busybox switch_root /root /sbin/init
"""


class Arm64Guest(StockGuest):
    architecture = "arm64"
    emulator = ("qemu-system-aarch64", "-machine", "virt", "-cpu", "cortex-a76", "-no-reboot")
    kernel_options = f"console=ttyAMA0 cgroup_disable=memory panic=-1 {EMULATED}"


def configure(root: Path, packages: list[Path]) -> None:
    """Does as much as the guest needs of what dpkg and the packages' scripts would do. systemd adds the system users at boot."""
    records = [run("dpkg-deb", "--field", package) for package in packages]
    put(root / "var/lib/dpkg/status", "".join(f"{record}Status: install ok installed\n\n" for record in records))
    put(root / "var/lib/dpkg/info/format", "1\n")
    for package, record in zip(packages, records):
        put(root / "var/lib/dpkg/info" / (package.name.split("_")[0] + (":arm64.list" if "Multi-Arch: same" in record else ".list")), "")
    for name in ("passwd", "group"):
        shutil.copy(root / f"usr/share/base-passwd/{name}.master", root / "etc" / name)
    put(root / "etc/machine-id", "")
    link(root / "usr/bin/awk", "mawk")
    put(root / "etc/ssh/sshd_config", "")
    run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", root / "etc/ssh/ssh_host_ed25519_key")
    link(root / "etc/systemd/system/multi-user.target.wants/ssh.service", "/usr/lib/systemd/system/ssh.service")
    run("systemctl", f"--root={root}", "mask", "systemd-hwdb-update.service")


def make_bootable(root: Path, initrd: Path) -> None:
    """Adds /vmlinuz and /initrd.img. `initrd` is a folder to work in."""
    [version] = [path.name for path in (root / "usr/lib/modules").iterdir()]
    link(root / "vmlinuz", f"boot/vmlinuz-{version}")
    run("depmod", "--basedir", root, version)
    needed = run("modprobe", "--dirname", root, "--set-version", version, "--show-depends", "--all", *DRIVERS)
    modules = [Path(name) for name in dict.fromkeys(re.findall(r"^insmod (\S+)", needed, re.M))]
    put(initrd / "init", INIT.format(modules=" ".join(module.name for module in modules)), 0o755)
    for path in (root / "usr/bin/busybox", *modules):
        shutil.copy(path, initrd)
    run("sh", "-ec", 'mkdir dev root; ls | busybox cpio -o -H newc >"$0"', root / "initrd.img", cwd=initrd)


def arm64_root(repository: Path) -> Root:
    """It has what the arm64 packages in `repository` need. It is for Arm64Guest: its programs do not run on this machine."""
    names = sorted({*PACKAGES, *needed_by(deb(repository, "faering", "arm64"))})

    def make(folder: Path) -> None:
        with tempfile.TemporaryDirectory(dir=folder) as work:
            packages = download(RELEASE, names, Path(work))
            unpack(packages, folder / "root")
            configure(folder / "root", packages)
            make_bootable(folder / "root", Path(work, "initrd"))

    return Root(keep(KEPT / f"{RELEASE}-arm64", "\n".join([*names, Path(__file__).read_text(encoding="utf-8")]), make) / "root")
