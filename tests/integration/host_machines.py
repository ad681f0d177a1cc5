"""A cluster of hosts with systemd behind the interface of machines.py. So a test that was written for local machines, whose units the
embedded supervisor runs, also runs as users have it: with systemd, and in a cluster of `faering cluster init`."""
import contextlib
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from hosts import Hosts, wait_until


class HostMachines:
    """The hosts are named m1, m2 and so on. Of `faering local` it knows only `exec`, `up` and `down`."""

    def __init__(self, hosts: Hosts):
        self.hosts = {f"m{host.number}": host for host in hosts}
        self.names, self.count, self.options = list(self.hosts), len(hosts), []

    def address(self, machine: str) -> str:
        return self.hosts[machine].address

    def command(self, verb: str, *arguments: str) -> list[str]:
        assert verb == "exec", verb
        at = arguments.index("--")
        return self.hosts[arguments[at - 1]].command(*arguments[at + 1:])

    def run(self, machine: str, *command: str) -> subprocess.CompletedProcess:
        return self.hosts[machine].run(*command)

    def sh(self, machine: str, script: str) -> str:
        return self.hosts[machine].sh(script)

    def write(self, machine: str, path: str, text: str) -> None:
        self.hosts[machine].write(path, text)

    def ok(self, verb: str, *arguments: str) -> None:
        assert verb == "down", verb
        for host in (self.hosts[name] for name in arguments if name != "--plug"):
            (host.pull_plug if "--plug" in arguments else host.power_off)()

    def up(self, *machines: str) -> None:
        for name in machines:
            self.hosts[name].power_on(wait=False)
        for name in machines:
            self.hosts[name].wait_booted()


def form_cluster(hosts: Hosts) -> HostMachines:
    """Boots the hosts, and joins them. With an even number of them, one is a non-voting member."""
    machines = HostMachines(hosts)
    for name, host in machines.hosts.items():
        host.write("/etc/hostname", f"{name}\n")
    machines.up(*machines.names)
    machines.sh("m1", "faering cluster init")
    for name in machines.names[1:]:
        machines.sh(name, re.search("faering cluster join .*", machines.sh("m1", "faering cluster token"))[0])
    voters = machines.count - 1 + machines.count % 2
    wait_until(f"{voters} vote", lambda: len(re.findall(" (leader|voter) +answers", machines.run("m1", "faering", "cluster", "status").stdout)) == voters)
    return machines


@contextlib.contextmanager
def host_machines(folder: Path, count: int = 3) -> Iterator[HostMachines]:
    with Hosts(folder, count) as hosts:
        yield form_cluster(hosts)
