"""The Debian packages of a commit, built by that commit's own tools/package, for this machine's release of Debian.

They are kept below $FAERING_KEPT, until the commit differs in more than its tests. What is not committed is not in them.
$DEB_BUILD_OPTIONS is passed on.
"""
import os
import platform
import shutil
import tempfile
from pathlib import Path

from hostimage.common import ROOT, run
from hostimage.kept import keep
from roots import KEPT, Root, debian_root

RELEASED = "3c89e9ec"
RELEASE_0_3 = "2f994627"  # it has no deploy keys and no faering-cli, and setup cannot add it
NAMES = ["faering", "faering-docker", "faering-etcdctl"]


def packages_of(commit: str, foreign: str = "") -> Path:
    """The folder that tools/package has filled: an apt repository. `foreign`: an architecture that it has besides this machine's."""
    # Without nocheck, the tools/package of 0.3.0 runs the unit tests.
    options = " ".join(sorted({"nocheck", *os.environ.get("DEB_BUILD_OPTIONS", "").split()}))
    files = [line for line in run("git", "ls-tree", commit, cwd=ROOT).splitlines() if not line.endswith("\ttests")]

    def make(folder: Path) -> None:
        if foreign:
            shutil.copytree(packages_of(commit), folder, dirs_exist_ok=True)
        with tempfile.TemporaryDirectory() as work:
            run("git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, f"{work}/clone")
            run("git", "checkout", "--quiet", run("git", "rev-parse", commit, cwd=ROOT).strip(), cwd=Path(work, "clone"))
            run(f"{work}/clone/tools/package", *(["--arch", foreign] if foreign else []), folder,
                env={"DEB_BUILD_OPTIONS": options, "XDG_CONFIG_HOME": work, "TMPDIR": work})

    return keep(KEPT / f"packages-{commit}-{foreign}".rstrip("-"), "\n".join([release(), options, *files]), make)


def release() -> str:
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def deb(folder: Path, name: str, architecture: str = "*") -> Path:
    [found] = {*folder.glob(f"{name}_*_{architecture}.deb"), *folder.glob(f"{name}_*_all.deb")}
    return found


def needed_by(package: Path) -> set[str]:
    """What it depends on or recommends; of several choices, the first."""
    return {choices.split()[0] for field in ("Depends", "Recommends")
            for choices in run("dpkg-deb", "--field", package, field).split(",") if choices.strip()}


def root_for(folders: list[Path], more: list[str], prepare: str = "true", debian: str = "") -> Root:
    """A Debian with systemd, `more`, and what the packages in `folders` say they need. They can be installed there without a network.
    `debian`: its code name, if that is later than this machine's."""
    needed = {"systemd", "systemd-sysv", "dbus", *more}
    for folder in folders:
        needed |= needed_by(deb(folder, "faering"))
    return debian_root(debian or release(), sorted(needed), prepare)
