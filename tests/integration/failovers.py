"""A new cluster with default settings on three hosts, and what can happen to it. For test_hosts_failover.py and tests/bench."""
import contextlib
import json
import os
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from hosts import Host, Hosts, import_image, wait_until

FLEET_KEYS = "/_coreos.com/fleet"
PLAIN = "[Service]\nExecStart=/bin/sleep infinity\n"
# Takes most of its margin to stop, and says when it is done.
ONCE = "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'sleep 6; touch /run/%n.stopped'\n[X-Fleet]\nOnPartition=stop\n"


def store_get(host: Host, path: str) -> dict:
    """Asks the host's store at its socket; empty if that does not answer."""
    done = subprocess.run(["curl", "-s", "--max-time", "5", "--unix-socket", str(host.path("/run/faering/store/client.sock")),
                           f"http://store{path}"], capture_output=True, text=True, check=False)
    return json.loads(done.stdout or "{}")


def fleet_key(host: Host, key: str) -> dict:
    """The store's node; empty if there is none."""
    return store_get(host, f"/v2/keys{FLEET_KEYS}/{key}?recursive=true").get("node", {})


def join(host: Host, voter: Host, *options: str) -> None:
    token = next(word for word in voter.ok("faering", "cluster", "token", *options).split() if word.startswith("FJ1-"))
    host.ok("faering", "cluster", "join", voter.address, token)


def preload(host: Host, library: Path, *daemons: str) -> None:
    """Into these daemons, from their next start on."""
    target = host.path(f"/usr/lib/faering-test/{library.name}")
    target.write_bytes(library.read_bytes())
    for daemon in daemons:
        host.write(f"/etc/systemd/system/faering-{daemon}.service.d/preload.conf",
                   f"[Service]\nEnvironment=LD_PRELOAD=/usr/lib/faering-test/{library.name}\n")
    host.ok("systemctl", "daemon-reload")


def stall(host: Host, seconds: float) -> None:
    """Freezes all processes of the host for so long."""
    old = Path("/sys/fs/cgroup/freezer", host.group, "freezer.state")
    file, frozen, thawed = (old, "FROZEN", "THAWED") if old.exists() else (Path("/sys/fs/cgroup", host.group, "cgroup.freeze"), "1", "0")
    file.write_text(frozen)
    try:
        time.sleep(seconds)  # the length of the fault
    finally:
        file.write_text(thawed)


@contextlib.contextmanager
def slow_disks(*hosts: Host) -> Iterator[None]:
    """Each sync takes 3 s in daemons that have slow-disk.c preloaded."""
    for host in hosts:
        host.write("/run/slow-disk", "")
    try:
        yield
    finally:
        for host in hosts:
            host.path("/run/slow-disk").unlink()


@contextlib.contextmanager
def busy_cores(*hosts: Host) -> Iterator[None]:
    """Each host runs two endless loops for each core."""
    for host in hosts:
        host.ok("systemd-run", "--unit", "busy", "-p", "RuntimeMaxSec=120", "sh", "-c", "while :; do :; done & " * 2 * os.cpu_count() + "wait")
    try:
        yield
    finally:
        for host in hosts:
            host.ok("systemctl", "stop", "busy")


class Cluster:
    """Of the first three hosts, which are on. Each has the image "bb"."""

    def __init__(self, hosts: Hosts) -> None:
        self.voters = list(hosts)[:3]
        self.voters[0].ok("faering", "cluster", "init")
        for host in self.voters[1:]:
            join(host, self.voters[0])
        for host in self.voters:
            import_image(host)
        self.wait_whole()

    def wait_whole(self) -> None:
        """Until all three vote and are in each fleet's list."""
        def is_whole(host: Host) -> bool:
            listed = host.run("fleetctl", "list-machines", "--full").stdout
            return all(voter.id in listed for voter in self.voters) and " copy " not in host.run("faering", "cluster", "status").stdout
        for host in self.voters:
            wait_until(f"{host.name} sees the whole cluster", lambda host=host: is_whole(host))

    def store_leader(self) -> Host:
        return wait_until("the store has a leader", lambda: next(
            (host for host in self.voters if host.leader and store_get(host, "/v2/stats/self").get("state") == "StateLeader"), None))

    def engine_leader(self) -> Host:
        def holder() -> Host | None:
            lease = fleet_key(self.store_leader(), "lease/engine-leader").get("value", "")
            return next((host for host in self.voters if host.id in lease), None)
        return wait_until("an engine has the lease", holder)

    def leader_of_both(self) -> Host:
        """Restarts the engine's daemon, which gives the lease away, until the store's leader has it."""
        def together() -> Host | None:
            engine = self.engine_leader()
            if engine is self.store_leader():
                return engine
            engine.ok("systemctl", "restart", "faering-fleet")
            return None
        return wait_until("one machine leads both", together, 120)

    def follower(self) -> Host:
        leaders = (self.store_leader(), self.engine_leader())
        return next(host for host in self.voters if host not in leaders)

    def start_on(self, host: Host, units: dict[str, str]) -> None:
        """Starts services there that are free to move. Only the host may be a worker."""
        voter, others = self.voters[0], [other for other in self.voters if other is not host]
        for other in others:
            voter.ok("faering", "fleet", "cordon", other.id)
        for name, text in units.items():
            voter.write(f"/root/{name}.service", text)
            voter.ok("fleetctl", "start", f"/root/{name}.service")
            wait_until(f"{name} runs", lambda name=name: host.is_active(name))
        for other in others:
            voter.ok("faering", "fleet", "uncordon", other.id)


def failover_of(host: Host, asked: Host) -> str:
    """What the host's fleet has registered with."""
    node = wait_until(f"{host.name} is registered", lambda: fleet_key(asked, f"machines/{host.id}/object"))
    return json.loads(node["value"]).get("Failover", "")
