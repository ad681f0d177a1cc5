"""The disk image: the EFI system partition and one slot. The first boot adds the other slot and the state partition."""
import hashlib
import os
import uuid
from pathlib import Path

from .common import IMAGE, MIB, Failure, run
from .debian import Debian

DEFAULT_LOADER = "EFI/BOOT/BOOTX64.EFI"
ESP_MIB = 260  # with 4K sectors, 256 would have too few clusters for FAT32
SLOT_MIB = 512  # as in repart.d; the slots of a machine cannot grow
USR_TYPE = "8484680C-9521-48C6-9C11-B0720656F69E"  # of the Discoverable Partitions Specification, for x86-64


def esp_files(loader: Path, kernel: Path) -> dict[str, Path]:
    """The first version has no counter of tries: there is nothing to fall back to."""
    return {DEFAULT_LOADER: loader, "loader/loader.conf": IMAGE / "loader.conf", f"EFI/Linux/{kernel.name}": kernel}


def make_fat(debian: Debian, file: Path, label: str, mib: int, files: dict[str, Path]) -> None:
    debian.run("sbin/mkfs.fat", "--invariant", "-C", "-F", "32", "-s", "1", "-n", label, file, str(mib * 1024))
    debian.run("bin/mmd", "-i", file, *sorted({f"::{folder}" for name in files for folder in Path(name).parents[:-1]}))
    for name, source in files.items():
        debian.run("bin/mcopy", "-i", file, source, f"::{name}")


def make(debian: Debian, file: Path, loader: Path, kernel: Path, usr: Path) -> None:
    if usr.stat().st_size > SLOT_MIB * MIB:
        raise Failure(f"/usr takes {usr.stat().st_size // MIB} MiB, and a slot has {SLOT_MIB}: move what was added into an extension")
    esp = file.with_name("esp")
    make_fat(debian, esp, "ESP", ESP_MIB, esp_files(loader, kernel))
    file.touch()
    os.truncate(file, (1 + ESP_MIB + SLOT_MIB + 1) * MIB)
    seed = uuid.UUID(bytes=hashlib.sha256(kernel.read_bytes()).digest()[:16])
    debian.run("sbin/sfdisk", "--quiet", "--no-reread", "--no-tell-kernel", file,
               text=f"label: gpt\nlabel-id: {uuid.uuid5(seed, 'disk')}\n"
                    f"start=1MiB, size={ESP_MIB}MiB, type=uefi, name=esp, uuid={uuid.uuid5(seed, 'esp')}\n"
                    f"size={SLOT_MIB}MiB, type={USR_TYPE}, name={usr.stem}, uuid={uuid.uuid5(seed, 'usr')}\n")
    for part, start in ((esp, 1), (usr, 1 + ESP_MIB)):
        run("dd", f"if={part}", f"of={file}", "bs=1M", f"seek={start}", "conv=notrunc,sparse")
