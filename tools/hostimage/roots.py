"""Debian roots of any release, made by mmdebstrap from this machine's apt sources. Needs root.

    base = make_root(tmp_path / "base", "trixie", ["gcc", "meson"])
    print(base.sh("meson --version"))
    base.sh("meson setup /build /source", binds={"/source": ROOT, "/build": tmp_path})
    with base.copy(tmp_path / "root") as own:            # to change its files
        own.sh("apt-get update && apt-get install -y hello", network=True)
"""
import contextlib
import os
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .common import Failure, run
from .packages import find_sources

RUN_SECONDS = 3600
ENVIRONMENT = {"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": "/root", "LC_ALL": "C.UTF-8",
               "DEBIAN_FRONTEND": "noninteractive"}
APT_SETTINGS = ["Acquire::http", "Acquire::https", "Acquire::Check-Valid-Until", "Acquire::Check-Date"]  # taken from this machine
DPKG_SETTINGS = ["force-unsafe-io"]
# With pivot_root, not chroot: the kernel refuses a user namespace to a process in a chroot. $0 is the root.
ENTER = """mount --bind "$0" "$0"
cd "$0"
mount -t proc proc proc
mount -t sysfs -o ro sysfs sys
mount -t tmpfs tmpfs run
mount -t tmpfs tmpfs tmp
mount -t tmpfs tmpfs dev/shm
mount -t devpts -o newinstance,ptmxmode=0666 devpts dev/pts
{more}
pivot_root . .
umount -l .
cd /
"$@"
exit
"""


class Root:
    """Each command has namespaces of its own, with an empty /tmp and /run. Its mounts and processes end with it."""

    def __init__(self, path: Path) -> None:
        self.path = path

    def command(self, *command: str | Path, binds: dict[str, Path] | None = None, network: bool = False,
                env: dict[str, str] | None = None) -> list[str]:
        """For subprocess. `binds`: a folder in the root, and the folder of this machine that is seen there.
        `network`: this machine's network, for apt. Without it there is only a loopback of the command's own."""
        more = [f"mount --mkdir --bind {shlex.quote(str(source))} {shlex.quote('.' + target)}" for target, source in (binds or {}).items()]
        more += [] if network else ["ip link set lo up"]
        proxies = {name: value for name, value in os.environ.items() if network and name.lower().endswith("_proxy")}
        variables = [f"{name}={value}" for name, value in {**ENVIRONMENT, **proxies, **(env or {})}.items()]
        return ["setpriv", "--pdeathsig=KILL", "unshare", "--mount", "--pid", "--ipc", "--uts", *([] if network else ["--net"]), "--kill-child",
                "sh", "-ec", ENTER.format(more="\n".join(more)), str(self.path), "env", "-i", *variables, *map(str, command)]

    def run(self, *command: str | Path, timeout: float = RUN_SECONDS, **how: Any) -> subprocess.CompletedProcess:
        """`how`: as for command()."""
        return subprocess.run(self.command(*command, **how), stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
                              timeout=timeout, check=False)

    def sh(self, script: str, **how: Any) -> str:
        """What the script prints. It must succeed."""
        done = self.run("sh", "-ec", script, **how)
        if done.returncode:
            raise Failure(f"{script}\nended with {done.returncode}:\n{done.stdout[-6000:]}{done.stderr[-6000:]}")
        return done.stdout

    @contextlib.contextmanager
    def copy(self, path: Path) -> Iterator["Root"]:
        """A copy at `path`, which is removed afterwards."""
        try:
            run("cp", "-a", "--reflink=auto", self.path, path)
            yield Root(path)
        finally:
            shutil.rmtree(path, ignore_errors=True)


def make_root(path: Path, release: str, packages: list[str], prepare: str = "true") -> Root:
    """The essential packages of `release` (a code name), apt and `packages`.
    `prepare`: a script that runs in the root's folder before packages are installed."""
    settings = run("apt-config", "dump", "--no-empty", *APT_SETTINGS).splitlines()
    run("unshare", "--mount", "--pid", "--kill-child", "--mount-proc", "mmdebstrap", "--mode=root", "--variant=apt",
        *(f"--include={name}" for name in ["mount", *packages]), *(f"--aptopt={line}" for line in settings),
        *(f"--dpkgopt={line}" for line in DPKG_SETTINGS), f'--setup-hook=cd "$1" && sh -ec {shlex.quote(prepare)}',
        release, path, "-", text=find_sources(release))
    shutil.copy("/etc/hosts", path / "etc/hosts")
    return Root(path)
