"""Chooses the kernel's modules and their firmware. All modules of Debian's generic kernel would double the size of the image."""
import re
from pathlib import Path

from .common import IMAGE, Failure, read_rows, run
from .debian import Debian

LISTS = ("drivers", "initrd/modules", "initrd/watchdogs")


def listed(file: str) -> list[str]:
    return [name for row in read_rows(IMAGE / file) for name in row]


def names_in(debian: Debian, kernel: str) -> set[str]:
    """Of the modules and of what is built in. The kernel makes no difference between - and _."""
    lists = (debian.root / "usr/lib/modules" / kernel / name for name in ("modules.order", "modules.builtin"))
    return {Path(line).stem.replace("-", "_") for file in lists for line in file.read_text(encoding="ascii").split()}


def with_dependencies(debian: Debian, root: Path, names: list[str]) -> list[Path]:
    """The files of the modules, relative to `root`, in the order of loading."""
    plan = debian.run("sbin/modprobe", "--config=/dev/null", f"--dirname={root}/usr", f"--set-version={debian.kernel}", "--show-depends",
                      "--all", *names)
    return [Path(name) for name in dict.fromkeys(re.findall(r"^insmod .*/(usr/lib/modules/\S+)", plan, re.M))]


def firmware_of(debian: Debian, modules: list[Path]) -> set[Path]:
    """The files that the modules name and a package has. A name may be a link, which brings its target."""
    names = debian.run("sbin/modinfo", "--field=firmware", *(debian.root / module for module in modules)).splitlines()
    named = [path for name in names for path in (debian.root / "usr/lib/firmware").glob(name)]
    return {file.relative_to(debian.root) for path in named for file in (path, path.resolve())}


def choose(debian: Debian) -> set[str]:
    """Modules and firmware, relative to the root. With what the cloud kernel has, a virtual machine lacks no driver, file system or filter."""
    known, own = names_in(debian, debian.kernel), []
    for file in LISTS:
        own += listed(file)
        if unknown := [name for name in listed(file) if name.replace("-", "_") not in known]:
            raise Failure(f"Linux {debian.kernel} has no module {', '.join(unknown)}: correct image/{file}")
    run("chroot", debian.root, "/usr/sbin/depmod", debian.kernel)
    modules = with_dependencies(debian, debian.root, [*own, *sorted(known & names_in(debian, debian.cloud_kernel))])
    return {str(path) for path in (*modules, *firmware_of(debian, with_dependencies(debian, debian.root, own)))}
