"""The Debian packages of a commit, built by that commit's own tools/package without the unit tests, for this machine's release of Debian.

They are kept below $FAERING_KEPT, until the commit differs in more than its tests. What is not committed is not in them.
$DEB_BUILD_OPTIONS is passed on.
"""
import os
import platform
import tempfile
from pathlib import Path

from hostimage.common import ROOT, run
from hostimage.kept import keep
from roots import KEPT, Root, debian_root

RELEASED = "1e49889"
NAMES = ["faering", "faering-docker", "faering-etcdctl"]


def packages_of(commit: str) -> Path:
    """The folder that tools/package has filled: an apt repository."""
    options = " ".join(sorted({"nocheck", *os.environ.get("DEB_BUILD_OPTIONS", "").split()}))
    files = [line for line in run("git", "ls-tree", commit, cwd=ROOT).splitlines() if not line.endswith("\ttests")]

    def make(folder: Path) -> None:
        with tempfile.TemporaryDirectory() as work:
            run("git", "clone", "--quiet", "--shared", "--no-checkout", ROOT, f"{work}/clone")
            run("git", "checkout", "--quiet", run("git", "rev-parse", commit, cwd=ROOT).strip(), cwd=Path(work, "clone"))
            run(f"{work}/clone/tools/package", folder, env={"DEB_BUILD_OPTIONS": options, "XDG_CONFIG_HOME": work, "TMPDIR": work})

    return keep(KEPT / f"packages-{commit}", "\n".join([release(), options, *files]), make)


def release() -> str:
    return platform.freedesktop_os_release()["VERSION_CODENAME"]


def deb(folder: Path, name: str) -> Path:
    [found] = folder.glob(f"{name}_*.deb")
    return found


def root_for(folders: list[Path], more: list[str], prepare: str = "true", debian: str = "") -> Root:
    """A Debian with systemd, `more`, and what the packages in `folders` say they need. They can be installed there without a network.
    `debian`: its code name, if that is later than this machine's."""
    needed = {"systemd", "systemd-sysv", "dbus", *more}
    for folder in folders:
        for field in ("Depends", "Recommends"):
            needed |= {choices.split()[0] for choices in run("dpkg-deb", "--field", deb(folder, "faering"), field).split(",") if choices.strip()}
    return debian_root(debian or release(), sorted(needed), prepare)
