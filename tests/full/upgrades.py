"""Puts units and writers on a cluster of Debian hosts, and sees whether an upgrade of the packages disturbs them."""
import json
import re
from dataclasses import dataclass
from pathlib import Path

from debian_hosts import APT_SECONDS, DebianHost, DebianHosts
from debs import NAMES
from hosts import wait_until
from pages import blocks

DAEMONS = ["faering-store", "faering-containers", "faering-fleet"]
UNITS = {
    "everywhere.service": "[Service]\nExecStart=/bin/sleep 100000\n[X-Fleet]\nGlobal=true\n",
    "boxed@.service": "[Unit]\nRequires=docker.service\nAfter=docker.service\n"
                      "[Service]\nExecStart=/usr/bin/docker run --rm --init --name boxed bb sleep 100000\nExecStop=/usr/bin/docker stop boxed\n"
                      "[X-Fleet]\nConflicts=boxed@*.service\n",
}
# Writes without a pause, and notes each key whose write was acknowledged.
WRITER = """
n=0
until [ -e /root/enough ]; do
    n=$((n + 1))
    if etcdctl set /load/$1-$n $n >/dev/null 2>&1; then echo /load/$1-$n >>/root/acknowledged; fi
done
"""


@dataclass
class Seen:
    """On one host."""
    work: dict[str, str]  # the processes of units and containers
    programs: dict[str, int]  # the inode of the program that each daemon runs


def look(host: DebianHost) -> Seen:
    units = host.ok("systemctl", "list-units", "--plain", "--no-legend", "--state=active", "everywhere.service", "boxed@*")
    work = {line.split()[0]: host.ok("systemctl", "show", "-p", "MainPID", "-p", "InvocationID", line.split()[0]) for line in units.splitlines()}
    for one in json.loads(host.ok("docker", "inspect", "boxed", "plain")):
        assert host.path(f"/proc/{one['State']['Pid']}/cmdline").read_text().endswith("sleep\0" "100000\0")
        work[one["Name"]] = f"{one['State']['Pid']} since {one['State']['StartedAt']}"
    return Seen(work, {name: program_of(host, name).stat().st_ino for name in DAEMONS})


def program_of(host: DebianHost, daemon: str) -> Path:
    return host.path(f"/proc/{host.show(daemon, 'MainPID')['MainPID']}/exe")


def runs_inode(host: DebianHost, daemon: str, inode: int) -> bool:
    return program_of(host, daemon).stat().st_ino == inode


def install(host: DebianHost, repository: str) -> None:
    """From the signed repository, with the line that tools/package prints."""
    host.write("/etc/apt/sources.list.d/faering.list", f"deb [signed-by={repository}/faering.asc] file:{repository} ./\n")
    host.apt("update --error-on=any")
    host.apt(f"install {' '.join(NAMES)}")
    assert daemons_running(host) == [], "nothing starts by being installed"


def upgrade(host: DebianHost) -> None:
    """With the manual's command, word for word. The reader answers apt's question."""
    command = next(blocks("maintain", "Upgrade by hand")).commands()[0].text
    done = host.run("sh", "-c", f"cd /new; {command}", input="y\n", timeout=APT_SECONDS)
    assert done.returncode == 0, done.stdout + done.stderr


def daemons_running(host: DebianHost) -> list[str]:
    return [name for name in DAEMONS if host.is_active(name)]


def join(host: DebianHost, voter: DebianHost) -> None:
    host.sh(re.search(r"faering cluster join \S+ FJ1-\S+", voter.ok("faering", "cluster", "token"))[0])


def acknowledged(host: DebianHost) -> list[str]:
    return host.read("/root/acknowledged").split()


def wait_for_writes(hosts: DebianHosts) -> None:
    for host in hosts:
        wanted = len(acknowledged(host)) + 20
        wait_until(f"{host.name} writes", lambda host=host, wanted=wanted: len(acknowledged(host)) >= wanted)
