"""The ways in which a machine falls ill, for the soak and for `any-plug`. Each is a context that cures it at its end."""
import contextlib
import signal
import threading
from collections.abc import Callable, Iterator

from clusters import Cluster
from faulty_disks import Faults

# Fleet clears a service of blame when its former machine has stayed ill for 45 s. Until then it would not leave the next one.
CLEARED_SECONDS = 60


def replace_disk(cluster: Cluster, name: str) -> None:
    """Only a new mount heals such a file system."""
    cluster.pull_plug(name)
    cluster.power_on(name, new_disk=True)


@contextlib.contextmanager
def failed_disk(cluster: Cluster, name: str) -> Iterator[None]:
    cluster.disks[name].lose_power()
    yield
    replace_disk(cluster, name)


@contextlib.contextmanager
def read_only_disk(cluster: Cluster, name: str) -> Iterator[None]:
    Faults(cluster.disks[name].seen).go_read_only()
    yield
    replace_disk(cluster, name)


@contextlib.contextmanager
def hanging_disk(cluster: Cluster, name: str) -> Iterator[None]:
    with Faults(cluster.disks[name].seen).hanging():
        yield


@contextlib.contextmanager
def full_disk(cluster: Cluster, name: str) -> Iterator[None]:
    cluster.disks[name].fill()
    yield
    cluster.disks[name].make_room()


@contextlib.contextmanager
def stalls(cluster: Cluster, name: str) -> Iterator[None]:
    """The machine stands still for three of every four seconds, as a starved virtual machine does."""
    def stall() -> None:
        while not is_cured.wait(1):
            cluster.freeze(name, True)
            is_cured.wait(3)
            cluster.freeze(name, False)

    is_cured = threading.Event()
    thread = threading.Thread(target=stall, daemon=True)
    thread.start()
    try:
        yield
    finally:
        is_cured.set()
        thread.join()


@contextlib.contextmanager
def dropped(cluster: Cluster, name: str, which: str) -> Iterator[None]:
    cluster.filter(f"ill_{name}", [f"ip {end} {cluster.addresses[name]} {which} drop" for end in ("saddr", "daddr")])
    yield
    cluster.end_filter(f"ill_{name}")


def packet_loss(cluster: Cluster, name: str) -> contextlib.AbstractContextManager[None]:
    return dropped(cluster, name, "numgen random mod 5 == 0")


def dead_tunnel(cluster: Cluster, name: str) -> contextlib.AbstractContextManager[None]:
    """As behind a firewall that lets only TCP and VRRP pass."""
    return dropped(cluster, name, "ip protocol udp")


@contextlib.contextmanager
def silent_engine(cluster: Cluster, name: str) -> Iterator[None]:
    engine = cluster.daemon(name, "containers")
    assert engine, f"{name} runs no container engine"
    engine.signal(signal.SIGSTOP)
    yield
    engine.signal(signal.SIGCONT)


ILLNESSES: dict[str, Callable[[Cluster, str], contextlib.AbstractContextManager[None]]] = {
    "failed-disk": failed_disk, "read-only-disk": read_only_disk, "hanging-disk": hanging_disk, "full-disk": full_disk,
    "stalls": stalls, "packet-loss": packet_loss, "dead-tunnel": dead_tunnel, "silent-engine": silent_engine,
}


def back_after(confirmations: list[float], begun: float, now: float, gap: float) -> float:
    """The seconds from `begun` to the end of the last pause between two confirmations that is longer than `gap`."""
    times = [begun, *(one for one in confirmations if one > begun), now]
    return max((end for start, end in zip(times, times[1:], strict=False) if end - start > gap), default=begun) - begun
