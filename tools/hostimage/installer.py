"""The installer: one EFI file that has a whole version in its initrd, and an ISO around that file for CDs and USB sticks.

`faering host install` finds these in /run/faering/installer: usr (the slot), esp/ (the files of the EFI system partition) and repart.d/.
"""
from dataclasses import dataclass
from pathlib import Path

from . import disk
from .common import IMAGE, MIB, Failure, regular_files, run
from .debian import Debian

FOLDER = "/run/faering/installer"
# The installer has no disk to grow or to update. It applies no cloud-config and joins no cluster: both are for the installed machine.
MASKED = ("systemd-growfs-root.service", "systemd-repart.service", "update-engine.service", "locksmithd.service", "faering-boot.target",
          "faering-store.service", "faering-store.socket", "ssh.service")
COMMAND_LINE = ("systemd.gpt_auto=no systemd.hostname=installer systemd.wants=faering-install.service "
                "systemd.set_credential=agetty.autologin:root systemd.set_credential=login.noauth:yes")


@dataclass
class Unattended:
    disk: str
    config: Path

    def check(self, faering: Path) -> None:
        """Nobody may be at the machine to read that the cloud-config is wrong."""
        try:
            run(faering, "boot", "validate", self.config)
        except Failure as error:
            raise Failure(f"correct --install-config {self.config}:\n" + str(error).partition("\n")[2].rstrip()) from error


def partitions(tree: Path, slot: Path) -> dict[str, bytes]:
    """The image's own definitions for systemd-repart, with what fills the partitions."""
    size = f"{disk.ESP_MIB}M"
    more = {"10-esp.conf": f"Label=esp\nFormat=vfat\nSizeMinBytes={size}\nSizeMaxBytes={size}\nCopyFiles={FOLDER}/esp:/\n",
            "20-usr-a.conf": f"Label={slot.stem}\nReadOnly=yes\nCopyBlocks={FOLDER}/usr\n",
            "50-state.conf": f"CopyFiles={FOLDER}/state:/\n"}
    return {f"repart.d/{path.name}": path.read_bytes() + f"\n{more.get(path.name, '')}".encode() for path in regular_files(tree / "usr/lib/repart.d")}


def initrd_files(tree: Path, slot: Path, esp: dict[str, Path], unattended: Unattended | None) -> dict[str, bytes]:
    """What the installer's initrd has besides the usual files, or in their place."""
    own = IMAGE / "installer"
    files = {"usr": slot.read_bytes(), **partitions(tree, slot)}
    files |= {f"esp/{name}": path.read_bytes() for name, path in esp.items()}
    files |= {str(path.relative_to(own)): path.read_bytes() for path in regular_files(own / "etc")}
    # An empty file masks a unit or a rule. This rule would apply the cloud-config of an attached drive.
    files |= dict.fromkeys([*(f"etc/systemd/system/{unit}" for unit in MASKED), "etc/udev/rules.d/90-faering-boot.rules"], b"")
    if unattended:
        files |= {"user-data": unattended.config.read_bytes(), "unattended": f"DISK='{unattended.disk}'\n".encode()}
    return {"disk": (own / "disk").read_bytes(), **{f"installer/{name}": data for name, data in files.items()}}


def make_iso(debian: Debian, file: Path, installer: Path) -> None:
    """One FAT file system is both the boot image of a CD and a partition of a stick. `faering host install` knows the medium by the labels."""
    fat, empty = file.with_suffix(".fat"), file.with_suffix(".files")
    disk.make_fat(debian, fat, "FAERING_EFI", installer.stat().st_size * 51 // 50 // MIB + 2, {disk.DEFAULT_LOADER: installer})
    empty.mkdir()
    debian.run("bin/xorriso", "-no_rc", "-as", "mkisofs", "-quiet", "-V", "FAERING_INSTALL", "-partition_offset", "16",
               "-append_partition", "2", "0xef", fat, "-appended_part_as_gpt", "-e", "--interval:appended_partition_2:all::", "-no-emul-boot",
               "--set_all_file_dates", f"={debian.time}", "-o", file, empty)
