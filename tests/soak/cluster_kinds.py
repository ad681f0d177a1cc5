"""The two kinds of cluster that a soak runs on. `KINDS[kind](work, count)` is a context that removes its machines at the end."""
import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

from clusters import Cluster, copy_files, memory_folder
from disks import MEGABYTES, Disk
from host_machines import form_cluster
from hosts import Hosts, group_folders, run
from machines import Machines
from waiting import wait_until

SHUTDOWN_SECONDS = 200  # systemd gives a unit 90 s, and waits for two in turn


def local_state(machines: Machines) -> dict:
    """What faering-machines knows. `faering local status` would also wait for each machine's daemons."""
    with contextlib.closing(http.client.HTTPConnection("local")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(str(machines.directory / "control.sock"))
        connection.request("GET", "/faering/v1/machines")
        return json.load(connection.getresponse())


class LocalCluster(Cluster):
    def state(self, name: str) -> dict:
        return next(one for one in local_state(self.machines)["machines"] if one["name"] == name)

    def first_process(self, name: str) -> int:
        return self.state(name)["pid"]

    def groups(self, name: str) -> list[Path]:
        return [Path(group) for group in self.state(name)["cgroups"]]

    def unit_command(self, verb: str, unit: str) -> str:
        return f"curl -fsS -X POST --unix-socket /run/faering/init.sock http://localhost/faering/v1/units/{unit}/{verb}"

    def save_logs(self, name: str) -> None:
        copy_files(Path(f"/proc/{self.first_process(name)}/root/run/faering/init/logs"), self.logs / f"{name}-boot-{self.boots[name]}")

    def read_logs(self, name: str) -> str:
        return "".join(file.read_text(errors="replace") for file in sorted(self.logs.glob(f"{name}-boot-*/*")))

    def end(self, name: str, orderly: bool) -> None:
        if orderly:
            done = self.machines.faering("down", name, timeout=SHUTDOWN_SECONDS)
            assert done.returncode == 0, done.stderr
        wait_until(f"{name} is off", lambda: self.state(name)["power"] == "off")

    def boot(self, name: str, new_disk: bool) -> None:
        """`up` also waits for the store, which may need a machine that another fault keeps away. So it is ended once the machine is on.
        Before that it copies the programs to the machine's disk, and refuses a full one."""
        with (self.disks[name].room(),
              subprocess.Popen(self.machines.command("up", name), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as up):
            wait_until(f"{name} is on", lambda: up.poll() is not None or self.state(name)["power"] == "on")
            up.kill()
            assert self.state(name)["power"] == "on", f"{name} does not boot: {up.stderr.read()}{self.machines.console(name)[-2000:]}"


class HostCluster(Cluster):
    def first_process(self, name: str) -> int:
        return self.machines.hosts[name].leader

    def groups(self, name: str) -> list[Path]:
        return [top / self.machines.hosts[name].group for top in group_folders()]

    def unit_command(self, verb: str, unit: str) -> str:
        return f"systemctl {verb} --no-block {unit}"

    def save_logs(self, name: str) -> None:
        """The journals are in `logs` all the time."""

    def read_logs(self, name: str) -> str:
        return run("journalctl", "--directory", str(self.logs / name), "--output", "short-precise", errors="replace").stdout

    def wake_stopped_commands(self, name: str) -> None:
        """systemd's last step stops all processes for a moment. nsenter then stops itself, and would never reap its command."""
        for process in self.processes(name):
            if process.program == "nsenter":
                process.signal(signal.SIGCONT)

    def end(self, name: str, orderly: bool) -> None:
        def has_ended() -> bool:
            self.wake_stopped_commands(name)
            return host.process.poll() is not None

        host = self.machines.hosts[name]
        if orderly:
            os.kill(host.leader, signal.SIGRTMIN + 4)
            wait_until(f"{name} shuts down", has_ended, SHUTDOWN_SECONDS)
        host.ended()
        host.reset_kernel()

    def boot(self, name: str, new_disk: bool) -> None:
        """Does not wait for all units, because the store may need a machine that another fault keeps away."""
        host = self.machines.hosts[name]
        if new_disk:
            host.mount_root()
        host.power_on(wait=False)
        wait_until(f"systemd of {name} answers", lambda: host.run("systemctl", "is-active", "basic.target").returncode == 0)


@contextlib.contextmanager
def ready(cluster: Cluster) -> Iterator[Cluster]:
    """The installation is on the disks before the first fault. At the end no machine is frozen, so that all can be killed."""
    for disk in cluster.disks.values():
        disk.sync()
    try:
        yield cluster
    finally:
        for name in cluster.names:
            cluster.save_logs(name)
            if name not in cluster.off:
                cluster.end_at_once(name)


@contextlib.contextmanager
def local_cluster(work: Path, count: int) -> Iterator[Cluster]:
    with memory_folder(work / "memory") as memory:
        machines = Machines(memory, count)
        disks = {name: Disk(memory / f"{name}.ext4", machines.directory / name) for name in machines.names}
        with machines, contextlib.ExitStack() as unmounts:
            for disk in disks.values():
                unmounts.callback(disk.unmount)  # `down` removes the folders
            with ready(LocalCluster(machines, disks, local_state(machines)["switch"], work / "logs")) as cluster:
                yield cluster


def add_hosts(hosts: Hosts, count: int, logs: Path, megabytes: int = MEGABYTES) -> dict[str, Disk]:
    """Each has a disk of its own, and its journal in `logs`."""
    disks = {}
    for number in range(1, count + 1):
        name, folder = f"m{number}", hosts.folder / f"h{number}"
        disks[name] = Disk(hosts.folder.parent / f"{name}.ext4", folder, hosts.inside, hosts.outside(folder), megabytes=megabytes)
        (logs / name).mkdir(parents=True)
        hosts.add({"/run/log/journal": logs / name}).write("/etc/systemd/journald.conf", "[Journal]\nStorage=volatile\n")
    return disks


@contextlib.contextmanager
def host_cluster(work: Path, count: int) -> Iterator[Cluster]:
    with memory_folder(work / "memory") as memory, Hosts(memory) as hosts:
        disks = add_hosts(hosts, count, work / "logs")
        with ready(HostCluster(form_cluster(hosts), disks, f"/proc/{hosts.keeper_id}/ns/net", work / "logs")) as cluster:
            yield cluster


KINDS = {"local": local_cluster, "hosts": host_cluster}
