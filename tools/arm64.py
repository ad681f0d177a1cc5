#!/usr/bin/env python3
"""Gets what an amd64 machine needs to compile Faering for arm64: the libraries of its own release of Debian.

They are unpacked, not installed, because Debian's -dev packages of the HTTP parsers cannot be installed for two architectures at once.

FOLDER/root        the libraries and their headers
FOLDER/cross.ini   for `meson setup --cross-file`
FOLDER/tests.ini   with --tests: a second cross file. Programs that are linked with it run only on this machine

If FOLDER is complete, nothing is done and no network is needed. Remove it to get newer packages.
"""
import argparse
import os
import platform
import re
import shutil
import tempfile
from pathlib import Path

from hostimage.common import DEBIAN_RELEASES, ROOT, Failure, link, put, run, run_tool
from hostimage.kept import keep
from hostimage.packages import Apt

TRIPLET = "aarch64-linux-gnu"
CROSS = """[binaries]
c = ['{triplet}-gcc', '--sysroot={root}']
ar = '{triplet}-ar'
strip = '{triplet}-strip'
pkgconfig = 'pkg-config'
pkg-config = 'pkg-config'
exe_wrapper = ['qemu-aarch64', '-cpu', 'cortex-a72', '-L', '{root}']

[properties]
sys_root = '{root}'
pkg_config_libdir = ['{root}/usr/lib/{triplet}/pkgconfig', '{root}/usr/share/pkgconfig']

[host_machine]
system = 'linux'
cpu_family = 'aarch64'
cpu = 'aarch64'
endian = 'little'
"""
# With -L, QEMU would also give a test the libraries' folder when it opens / or /etc.
TESTS = """[binaries]
exe_wrapper = ['{root}/qemu-aarch64', '-cpu', 'cortex-a72']

[built-in options]
c_link_args = ['-Wl,--dynamic-linker={root}/lib/ld-linux-aarch64.so.1', '-Wl,--disable-new-dtags,-rpath,{root}/lib/{triplet}']
"""


def download(release: str, names: list[str], work: Path) -> list[Path]:
    """The arm64 packages `names` of `release` (a code name) with all that they depend on, as files below `work`."""
    apt = Apt(work / "apt", release)
    put(apt.settings, apt.settings.read_text() + 'APT::Architecture "arm64";\nAPT::Architectures { "arm64"; };\n')
    run("apt-get", "-c", apt.settings, "-qq", "--error-on=any", "update")
    plan = run("apt-get", "-c", apt.settings, "--simulate", "install", *names)
    apt.download(set(re.findall(r"^Inst (\S+)", plan, re.M)), work / "packages")
    return sorted((work / "packages").glob("*.deb"))


def unpack(packages: list[Path], root: Path) -> None:
    """Makes a tree with a merged /usr. No script of the packages is run."""
    for name in ("bin", "sbin", "lib"):
        (root / "usr" / name).mkdir(parents=True)
        link(root / name, f"usr/{name}")
    for package in packages:
        run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -x --keep-directory-symlink -C "$1"', package, root)


def make_sysroot(release: str, names: list[str], root: Path) -> None:
    with tempfile.TemporaryDirectory(dir=root.parent) as work:
        packages = download(release, names, Path(work))
        unpack(packages, root)
        for package in packages:
            run("dpkg-deb", "--control", package, Path(work, package.stem))
        for name in ("shlibs", "symbols"):  # dpkg-shlibdeps reads there which package has a library, and since which version
            put(root / "DEBIAN" / name, b"".join(path.read_bytes() for path in sorted(Path(work).glob(f"*/{name}"))))
        put(root / "DEBIAN/versions", "".join(run("dpkg-deb", "--show", "--showformat=${Package}:${Architecture}\t${Version}\n", one) for one in packages))
    shutil.rmtree(root / "usr/share/doc")
    for path in list((root / "usr").rglob("*")):
        if path.is_symlink() and path.readlink().is_absolute():
            link(path, os.path.relpath(root / path.readlink().relative_to("/"), path.parent))


def add_emulator(root: Path) -> None:
    """That of Debian 13, which is linked statically. Debian 12's lacks openat2(), on which many tests depend."""
    with tempfile.TemporaryDirectory(dir=root.parent) as name:
        work = Path(name)
        Apt(work / "apt", "trixie").download({"qemu-user"}, work / "packages")
        unpack(list(work.glob("packages/*.deb")), work / "tree")
        shutil.copy(work / "tree/usr/bin/qemu-aarch64", root)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", metavar="FOLDER", type=Path)
    parser.add_argument("--tests", action="store_true", help="add what the unit tests need")
    options = parser.parse_args()
    folder = options.folder.resolve()
    system = platform.freedesktop_os_release()
    release = system.get("VERSION_CODENAME", "")
    if release not in DEBIAN_RELEASES:
        raise Failure(f"compiling for arm64 needs Debian 12 or 13, and this is {system['PRETTY_NAME']}: use one of these, or an arm64 machine")
    names = [name for name in run(ROOT / "tools/install-packages", "--list", DEBIAN_RELEASES[release], "build", "unit").split() if name.endswith("-dev")]
    templates = {"cross.ini": CROSS} | ({"tests.ini": TESTS} if options.tests else {})
    files = {name: text.format(triplet=TRIPLET, root=folder / "root") for name, text in templates.items()}

    def make(new: Path) -> None:
        make_sysroot(release, names, new / "root")
        if options.tests:
            add_emulator(new / "root")
        for name, text in files.items():
            put(new / name, text)

    keep(folder, "\n".join([release, *names, *files.values()]), make)


if __name__ == "__main__":
    run_tool(main)
