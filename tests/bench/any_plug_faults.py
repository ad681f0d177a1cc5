"""The faults of `any-plug`. Each is a context, and acts on one machine from outside."""
import contextlib
import functools
import signal
from collections.abc import Callable, Iterator

from clusters import Cluster, Process


@contextlib.contextmanager
def power_cut(cluster: Cluster, name: str) -> Iterator[None]:
    """A host that is off still has its network namespace, so its cable stays out."""
    host = cluster.machines.hosts[name]
    host.cut()
    cluster.pull_plug(name)
    host.cut()
    yield
    host.heal()
    cluster.power_on(name, new_disk=True)


@contextlib.contextmanager
def pulled_cable(cluster: Cluster, name: str) -> Iterator[None]:
    cluster.machines.hosts[name].cut()
    yield
    cluster.machines.hosts[name].heal()


@contextlib.contextmanager
def one_way(own: str, theirs: str, count: int, cluster: Cluster, name: str) -> Iterator[None]:
    """The switch drops one direction between the machine and so many of the others. Clients still reach it."""
    at = cluster.names.index(name)
    others = [cluster.addresses[cluster.names[at - step]] for step in range(1, count + 1)]
    cluster.filter(f"one_way_{name}", [f"ip {own} {cluster.addresses[name]} ip {theirs} {other} drop" for other in others])
    yield
    cluster.end_filter(f"one_way_{name}")


@contextlib.contextmanager
def hang(is_meant: Callable[[Process], bool], cluster: Cluster, name: str) -> Iterator[None]:
    processes = list(filter(is_meant, cluster.processes(name)))
    assert processes, f"{name} does not run that daemon"
    for process in processes:
        process.signal(signal.SIGSTOP)
    yield
    for process in processes:
        process.signal(signal.SIGCONT)


def hang_of(program: str) -> Callable:
    return functools.partial(hang, lambda process: process.program == program)


FAMILIES = [
    {"power": power_cut},
    {"cable": pulled_cable},
    {"deaf": functools.partial(one_way, "daddr", "saddr", 2), "mute": functools.partial(one_way, "saddr", "daddr", 2),
     "deaf-to-one": functools.partial(one_way, "daddr", "saddr", 1), "mute-to-one": functools.partial(one_way, "saddr", "daddr", 1)},
    {"store": hang_of("faering-store"), "fleet": hang_of("faering-fleet"), "engine": hang_of("faering-containers")},
    {"haproxy": hang_of("haproxy"), "keepalived": hang_of("keepalived"), "postmaster": hang_of("postgres"),
     "patroni": functools.partial(hang, lambda process: any(word.endswith("/patroni") for word in process.words[:2]))},
]
FAULTS = {name: fault for family in FAMILIES for name, fault in family.items()}
TARGETS = ["primary", "address", "leader"]
# These daemons matter most on one machine.
OWN_TARGETS = {"haproxy": "address", "keepalived": "address", "postmaster": "primary", "patroni": "primary"}
