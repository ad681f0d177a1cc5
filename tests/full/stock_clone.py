"""A newcomer's computer with Debian's own kernel: a clone, the packages that ./demo and ./check install, and a build.

An emulated guest would compile for hours, so the build is made outside, for the guest's release of Debian. The clone and the build have the same
paths there as here, and the clone has the files that are not committed yet, too.
"""
import contextlib
import fcntl
import hashlib
import shutil
from collections.abc import Iterator
from pathlib import Path

import demo_images
from checks.sources import all_files
from debs import release
from hostimage.common import DEBIAN_RELEASES, ROOT, run
from roots import KEPT, Root, debian_root
from slow_clock import slow_clock
from stock_guest import PACKAGES, SMALL_INITRAMFS, SlowGuest, make_disk, stock_lab
from stores import BUILD

STEP_SECONDS = 3 * 3600
FOR_TESTS = ["systemd", "systemd-sysv", "dbus", "systemd-container", "python3-pytest", "python3-yaml", "curl", "e2fsprogs", "git", "iproute2", "openssl",
             "procps", "sqlite3", "sudo"]
# Leaves out the unit tests and the fuzzers, which would take as long as the programs.
COMPILE = """test -e {build}/build.ninja || meson setup {build} {root} -Dtests=enabled -Doptimization=0 -Ddebug=false
ninja -C {build} build.ninja
ninja -C {build} $(ninja -C {build} -t targets all | sed -nE 's/: (c_LINKER|CUSTOM_COMMAND).*//p' | grep -E '^(data|src|tests/integration)/')"""


class Computer(SlowGuest):
    memory_mib = 3072


def root_of(debian: str) -> Root:
    tools = run(ROOT / "tools/install-packages", "--list", DEBIAN_RELEASES[debian], "build", "unit", "run").split()
    return debian_root(debian, [*PACKAGES, *tools, *FOR_TESTS], SMALL_INITRAMFS)


def build_for(debian: str) -> Path:
    """The build of another release is kept, and brought up to date."""
    if debian == release():
        return BUILD
    root = root_of(debian)
    folder = KEPT / f"build-{root.path.parent.name}-{hashlib.sha256(f'{ROOT} {BUILD}'.encode()).hexdigest()[:8]}"
    folder.mkdir(exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        root.sh(COMPILE.format(root=ROOT, build=BUILD), binds={str(ROOT): ROOT, str(BUILD): folder})
    return folder


def copy_clone(build: Path, root: Path) -> None:
    clone, programs = (root / path.relative_to("/") for path in (ROOT, BUILD))
    for name in (name for name in all_files(ROOT) if (ROOT / name).exists()):
        (clone / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, clone / name, follow_symlinks=False)
    for folder in (build / "src", build / "data", build / "tests/integration", build / "meson-info", build / "meson-private", BUILD / "demo-images"):
        inside = folder.relative_to(build if folder.is_relative_to(build) else BUILD)
        shutil.copytree(folder, programs / inside, symlinks=True, ignore=shutil.ignore_patterns("*.o", "*.a"))
    (programs / "meson-logs").mkdir()  # the hosts of the tests are made by `meson install`


@contextlib.contextmanager
def computer_with_clone(folder: Path, debian: str) -> Iterator[Computer]:
    """`debian` is a code name."""
    root, build = root_of(debian), build_for(debian)
    demo_images.make(demo_images.DEMO, BUILD)
    with stock_lab(folder, STEP_SECONDS) as lab, slow_clock(folder) as clock:
        computer = Computer(lab, 1, root, make_disk(lab, root, lambda files: copy_clone(build, files)), clock)
        computer.power_on()
        computer.wait_booted()
        assert computer.sh("stat -f -c %T /sys/fs/cgroup; . /etc/os-release; echo $VERSION_CODENAME").split() == ["cgroup2fs", debian]
        yield computer
