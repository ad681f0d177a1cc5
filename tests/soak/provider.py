"""The servers of a rehearsal, as a provider rents them out. They have the soak's disks, and come up again after they reboot themselves."""
import contextlib
import threading
from collections.abc import Iterator
from pathlib import Path

from cluster_kinds import HostCluster, add_hosts
from deploy_keys import install_sshd
from firewalls import install_ufw
from host_machines import HostMachines
from hosts import Host, Hosts
from setups import REBOOTED, remove_program

DISK_MEGABYTES = 8192  # the file takes only the room that is used


class Provider(HostCluster):
    """The last host is the reader's computer. `names` are the machines of the cluster, and all servers are off until they are rented.
    These hosts have the tested build and this machine's programs from the start. packaged.py has hosts without them."""

    setup_options = ""

    def __init__(self, hosts: Hosts, servers: int, logs: Path):
        disks = add_hosts(hosts, servers, logs, DISK_MEGABYTES)
        super().__init__(HostMachines(hosts), disks, f"/proc/{hosts.keeper_id}/ns/net", logs)
        self.hosts, self.computer = hosts, hosts.add()
        self.spare, self.off, self.names = self.names, set(self.names), []
        for host in hosts:
            host.write("/etc/hostname", f"m{host.number}\n")
            self.equip(host)

    def equip(self, host: Host) -> None:
        """Before the host's first boot."""
        if host is self.computer:
            return
        install_sshd(host)
        host.write("/usr/local/sbin/apt", '#!/bin/sh\nshift 2\nexec which "$@" >/dev/null\n', 0o755)
        install_ufw(host)
        host.enable("ufw.service")

    def install_basics(self, host: Host) -> None:
        """After the host's first boot."""
        if host is self.computer:
            remove_program(host)

    def trust(self, host: Host, certificates: str) -> None:
        host.write("/etc/ssl/certs/ca-certificates.crt", certificates)

    def boot_new(self, count: int) -> list[str]:
        names, self.spare = self.spare[:count], self.spare[count:]
        assert len(names) == count, "the provider has no further server"
        for name in names:
            self.power_on(name, new_disk=False)
        for name in names:
            self.machines.hosts[name].wait_booted()
            self.install_basics(self.machines.hosts[name])
        return names

    def cancel(self, *names: str) -> None:
        """These servers never come back."""
        assert self.off.issuperset(names)
        for name in names:
            self.disks[name].discard()

    def restart_those_that_reboot(self) -> None:
        for name, host in self.machines.hosts.items():
            with self.power[name]:
                if name in self.off:
                    continue
                self.wake_stopped_commands(name)
                if host.process.poll() == REBOOTED:
                    self.off.add(name)
                    self.end(name, orderly=False)
                    self.power_on(name, new_disk=False)

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """At the end no machine is frozen, so that all can be killed."""
        def watch() -> None:
            while not is_over.wait(0.5):
                self.restart_those_that_reboot()

        is_over, firmware = threading.Event(), threading.Thread(target=watch)
        firmware.start()
        try:
            yield
        finally:
            is_over.set()
            firmware.join()
            for name in self.machines.hosts.keys() - self.off:
                self.end_at_once(name)
