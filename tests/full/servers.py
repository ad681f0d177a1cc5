"""Hosts as a provider hands them over: a minimal Debian with systemd and sshd, and none of what Faering needs. A folder stands in for Debian's mirror."""
import contextlib
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

from debian_hosts import DebianHost, DebianHosts
from debs import release
from hostimage.common import ROOT, run
from hostimage.kept import keep
from hosts import Host
from roots import KEPT, Root, debian_root

PREINSTALLED = ["systemd", "systemd-sysv", "iproute2", "openssh-server", "sudo"]


# What the manual's guides install, and what the rehearsals run on the reader's computer.
FOR_GUIDES = ["ufw", "restic", "keepalived", "pebble", "rclone", "perl"]


def all_that_faering_needs() -> str:
    """To clone it, to build it and to run it, in the words of debian/control."""
    fields = re.findall(r"^(?:Build-Depends|Depends|Recommends):(.*(?:\n .*)*)", (ROOT / "debian/control").read_text(), re.M)
    needs = {need.strip() for field in fields for need in field.split(",") if not re.search(r"\$|faering|nocheck", need)}
    return ", ".join(sorted({"build-essential", "git", *needs}))


def mirror_for(server: Root) -> Path:
    needs = ", ".join([all_that_faering_needs(), *FOR_GUIDES])

    def make(folder: Path) -> None:
        with server.copy(folder / "root") as copy:
            copy.sh(f"apt-get update; apt-get satisfy --yes --download-only --no-install-recommends {shlex.quote(needs)}", network=True)
            for package in (copy.path / "var/cache/apt/archives").glob("*.deb"):
                package.rename(folder / package.name.replace("%", "-"))
        (folder / "Packages").write_text(run("apt-ftparchive", "packages", ".", cwd=folder))
        folder.chmod(0o755)

    return keep(KEPT / f"mirror-{release()}", f"{server.path}\n{needs}", make)


def provider_hosts(folder: Path, count: int, binds: dict[str, Path] | None = None) -> DebianHosts:
    server = debian_root(release(), PREINSTALLED)
    return DebianHosts(folder, count, server, {"/mirror": mirror_for(server), **(binds or {})})


def hand_over(host: Host) -> None:
    host.write("/etc/hostname", f"m{host.number}\n")
    host.path("/etc/systemd/system/systemd-user-sessions.service").unlink()  # or each login is told that the system is still booting
    host.write("/etc/apt/sources.list", "deb [trusted=yes] copy:/mirror ./\n")


def install_release_0_3(host: DebianHost, packages: str) -> None:
    """That release neither depends on dbus nor starts it."""
    host.apt("update")
    host.apt(f"install --no-install-recommends dbus {packages}")
    host.ok("systemctl", "start", "dbus.socket")


@contextlib.contextmanager
def new_servers(folder: Path, count: int, binds: dict[str, Path] | None = None) -> Iterator[DebianHosts]:
    """They are off, and are called m1, m2 and so on. They have no lists of packages yet."""
    with provider_hosts(folder, count, binds) as hosts:
        for host in hosts:
            hand_over(host)
        yield hosts
