"""The file that the boot loader starts: kernel, initrd and command line in one (a unified kernel image)."""
import lzma
import re
import stat
import sys
from pathlib import Path

from . import drivers
from .common import IMAGE, put, run
from .debian import LOADER, Debian

# The panics and crash_action: a version that dies or locks up has used a try, and the machine goes on to the next.
# For transparent huge pages the kernel would hold back a tenth of a small machine's memory.
COMMAND_LINE = ("console=tty0 console=ttyS0,115200 quiet rw panic=10 softlockup_panic=1 nmi_watchdog=panic systemd.crash_action=reboot "
                "transparent_hugepage=never")


def cpio(files: dict[str, bytes]) -> bytes:
    """In the kernel's format "newc"; everything is root's, executable, and without a time."""
    folders = sorted({str(folder) for name in files for folder in Path(name).parents} - {"."})
    entries = [(name, stat.S_IFDIR, b"") for name in folders] + [(name, stat.S_IFREG, files[name]) for name in sorted(files)]
    archive = bytearray()
    for inode, (name, kind, data) in enumerate([*entries, ("TRAILER!!!", 0, b"")], 1):
        fields = (inode, kind | 0o755, 0, 0, 1, 0, len(data), 0, 0, 0, 0, len(name) + 1, 0)
        for part in (("070701" + "".join(f"{field:08x}" for field in fields) + name + "\0").encode(), data):
            archive += part + bytes(-len(part) % 4)
    return bytes(archive)


def initrd_files(debian: Debian, tree: Path) -> dict[str, bytes]:
    files = {name: (IMAGE / "initrd" / name).read_bytes() for name in ("init", "disk", "trial")}
    files["bin/busybox"] = (tree / "usr/bin/busybox").read_bytes()
    libraries = re.findall(r"/(\S+) (?:\(0x|=>)", run("chroot", debian.root, f"/{LOADER}", "--list", "/usr/sbin/dmsetup"))
    files |= {name: (debian.root / name).read_bytes() for name in ["usr/sbin/dmsetup", *libraries] if name != LOADER}
    folder = Path("usr/lib/modules", debian.kernel)
    needs = {line.split(":")[0]: line for line in (tree / folder / "modules.dep").read_text(encoding="ascii").splitlines(True)}
    lists = {name: drivers.with_dependencies(debian, tree, drivers.listed(f"initrd/{name}")) for name in ("watchdogs", "modules")}
    files |= {name: " ".join(module.name.split(".")[0] for module in some).encode() for name, some in lists.items()}
    modules = sorted({module for some in lists.values() for module in some})
    # Unpacked, as the archive is compressed as a whole.
    files |= {str(module.relative_to("usr").with_suffix("")): lzma.decompress((tree / module).read_bytes()) for module in modules}
    index = "".join(needs[str(module.relative_to(folder))] for module in modules)
    files[f"lib/modules/{debian.kernel}/modules.dep"] = index.replace(".ko.xz", ".ko").encode()
    return files


def make_initrd(debian: Debian, file: Path, files: dict[str, bytes], level: int) -> Path:
    put(file, cpio(files))
    debian.run("bin/zstd", "-q", "--rm", f"-{level}", file)
    return Path(f"{file}.zst")


def make(debian: Debian, tree: Path, file: Path, initrds: list[Path], arguments: str) -> None:
    """`arguments` begin the command line. A file of a later initrd replaces that of an earlier one."""
    run(sys.executable, debian.root / "usr/bin/ukify", "build", "--config=/dev/null", f"--linux={debian.root}/boot/vmlinuz-{debian.kernel}",
        *(f"--initrd={initrd}" for initrd in initrds), f"--cmdline={arguments} {COMMAND_LINE}",
        f"--os-release=@{tree}/usr/lib/os-release", f"--uname={debian.kernel}",
        f"--stub={debian.root}/usr/lib/systemd/boot/efi/linuxx64.efi.stub", f"--output={file}",
        env={"PYTHONPATH": f"{debian.root}/usr/lib/python3/dist-packages"})
