"""The faults of a soak. Each is a context that heals at its end. Two may hit the same machine, in any order."""
import contextlib
import itertools
import signal
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from clients import Clients, Flush
from clusters import DAEMONS, Cluster, NotYet
from illnesses import CLEARED_SECONDS, ILLNESSES, back_after
from journal import Journal, Promise
from watchers import Daemons

# After this time `faering status` must show a fault. Fleet notices a lost machine after 8 s.
NOTICE_SECONDS = 15
BACK_SECONDS = 150  # only ends a wait that would never end
BACK_GAP_SECONDS = 3  # records go through the address once a second
SHOWN_EVERYWHERE = ("plug", "reboot", "pause", "cut", "deaf", "mute")
# What another program may do to the links of the cluster network. Each is tried for all of them.
MEDDLINGS = {
    "tunnel": 'case $link in *-wg*) ip link set $link down; ip link set $link up;; esac',
    "routes": "ip route flush dev $link",
    "links": "ip link del $link",
    "forwarding": "echo 0 >/proc/sys/net/ipv4/conf/$link/forwarding",
    "rules": "nft flush ruleset",
}


class Faults:
    def __init__(self, cluster: Cluster, journal: Journal, clients: Clients, daemons: Daemons):
        self.cluster, self.journal, self.clients, self.daemons = cluster, journal, clients, daemons
        self.tables = itertools.count()
        self.cured = 0.0  # when the last illness has ended during which visits failed
        self.kills: dict[tuple[str, str], list[float]] = {}  # the times, for each machine and each program that is no daemon

    def hold(self, kind: str, name: str, seconds: float, what: str) -> None:
        boot = self.cluster.boots[name]
        with self.during(kind, name, what) as has_hit:
            time.sleep(seconds)  # the length of the fault
            if has_hit and seconds >= NOTICE_SECONDS and boot == self.cluster.boots[name]:
                self.expect_red(kind, name, what)

    @contextlib.contextmanager
    def during(self, kind: str, name: str, what: str = "") -> Iterator[bool]:
        """Says whether the fault has hit anything. Most cannot hit a machine that is off."""
        label = f"{kind} {what}".strip()
        self.clients.avoided[name] += 1
        with contextlib.ExitStack() as heal:
            with self.cluster.power[name] if kind != "blackout" else contextlib.nullcontext():
                can_hit = kind in ("blackout", "cut", "deaf", "mute", "link", "lossy", "fill") or name not in self.cluster.off
                self.journal.note(f"fault: {label} on {name}" if can_hit else f"no {label}, because {name} is off")
                has_hit = can_hit and heal.enter_context(getattr(self, kind)(name, *filter(None, [what])))
            if has_hit:
                self.journal.begin_fault(label)
                heal.callback(self.journal.end_fault, label)
            yield has_hit
        self.clients.avoided[name] -= 1
        self.journal.note(f"healed: {label} on {name}")

    def fall_ill(self, name: str, what: str) -> None:
        """The illness lasts until `book` takes records through the address again, and for a minute more. Nobody gives a command."""
        def back() -> float:
            served = [visit.ended for visit in list(self.clients.visits) if visit.machine == "shared" and not visit.failure]
            return back_after(served, begun, time.time(), BACK_GAP_SECONDS)

        assert self.cluster.is_guarded, "only a soak with --guarded has data that leaves an ill machine"
        self.clients.avoided[name] += 1
        self.journal.note(f"fault: {what} on {name}")
        if what.endswith("-disk"):  # they end the store, and most of them need a boot
            self.daemons.release(name, *DAEMONS)
        with ILLNESSES[what](self.cluster, name):
            begun = time.time()
            self.journal.begin_fault(what)
            while time.time() < begun + min(back() + CLEARED_SECONDS, BACK_SECONDS + CLEARED_SECONDS):
                time.sleep(1)  # the length of the fault
            self.journal.note(f"book was back {back():.0f} s after {what} on {name}")
            if back() > BACK_SECONDS:
                self.journal.violate(Promise.CONVERGES, f"book takes no records {BACK_SECONDS} s after {what} on {name}")
            if f"ill {name}" not in self.clients.ask_status(self.clients.well_machines()[0]).problems:
                self.journal.violate(Promise.RED, f"status does not call {name} ill during {what}")
            self.journal.end_fault(what)
        if any(visit.failure and visit.ended > begun for visit in list(self.clients.visits)):
            self.cured = time.time()
        self.clients.avoided[name] -= 1
        self.journal.note(f"healed: {what} on {name}")

    def expect_red(self, kind: str, name: str, what: str) -> None:
        """Only a machine's own status shows its container engine."""
        others = [other for other in self.clients.well_machines() if other != name]
        if kind == "stop" and not self.cluster.daemon(name, what) or kind == "stall" and what != "store":  # a watchdog restarts the store
            asked = [name] if what == "containers" else others
        else:
            asked = others if kind in (*SHOWN_EVERYWHERE, "fill") else []
        boot = self.cluster.boots[name]
        try:
            is_green = bool(asked) and not self.clients.ask_status(asked[0]).problems
        except NotYet:  # another fault has hit the machine that was asked
            return
        if is_green and boot == self.cluster.boots[name] and (kind != "stop" or not self.cluster.daemon(name, what)):
            self.journal.violate(Promise.RED, f"status on {asked[0]} is green during {kind} {what} on {name}")

    @contextlib.contextmanager
    def same_boot(self, name: str, boot: int) -> Iterator[bool]:
        """Says whether the machine still runs as it did, and keeps it so. A boot has healed whatever was in its memory."""
        with self.cluster.power[name]:
            yield name not in self.cluster.off and boot == self.cluster.boots[name]

    # ---- power ----

    def take_power(self, name: str) -> bool:
        with self.cluster.power[name]:
            if name in self.cluster.off:
                return False
            self.daemons.release(name, *DAEMONS)
            self.cluster.pull_plug(name)
            return True

    @contextlib.contextmanager
    def plug(self, name: str) -> Iterator[bool]:
        yield self.take_power(name)
        self.cluster.power_on(name, new_disk=True)

    @contextlib.contextmanager
    def blackout(self, _: str) -> Iterator[bool]:
        with ThreadPoolExecutor(len(self.cluster.names)) as threads:
            names = list(itertools.compress(self.cluster.names, threads.map(self.take_power, self.cluster.names)))
            yield True
            list(threads.map(lambda name: self.cluster.power_on(name, new_disk=True), names))

    @contextlib.contextmanager
    def reboot(self, name: str) -> Iterator[bool]:
        self.daemons.release(name, *DAEMONS)
        self.cluster.shut_down(name)
        yield True
        self.cluster.power_on(name, new_disk=False)

    @contextlib.contextmanager
    def pause(self, name: str) -> Iterator[bool]:
        """As a virtual machine that is suspended: its kernel does not answer either."""
        boot = self.cluster.boots[name]
        self.daemons.release(name, "store")  # its watchdog may end it
        with self.cut(name):
            self.cluster.freeze(name, True)
            yield True
            with self.same_boot(name, boot) as is_same:
                if is_same:
                    self.cluster.freeze(name, False)

    # ---- processes ----

    def kill_now(self, name: str, what: str) -> bool:
        """`what` is a daemon, or a program of which all processes are killed."""
        if what in DAEMONS:
            self.daemons.release(name, what)
        victims = [self.cluster.daemon(name, what)] if what in DAEMONS else [one for one in self.cluster.processes(name) if one.program == what]
        for victim in filter(None, victims):
            victim.signal(signal.SIGKILL)
        if victims and what not in DAEMONS:
            self.kills.setdefault((name, what), []).append(time.time())
        return any(victims)

    @contextlib.contextmanager
    def kill(self, name: str, what: str) -> Iterator[bool]:
        """It is killed again whenever it comes back."""
        def keep_killing() -> None:
            while not is_healed:
                time.sleep(0.3)  # so it gets to different points of its start
                if not is_healed:
                    self.kill_now(name, what)

        is_healed = False
        has_hit = self.kill_now(name, what)
        with ThreadPoolExecutor(1) as thread:
            killer = thread.submit(keep_killing)
            try:
                yield has_hit
            finally:
                is_healed = True
            killer.result()

    @contextlib.contextmanager
    def stop(self, name: str, what: str) -> Iterator[bool]:
        """As an administrator does it. The commands wait in a thread, since the machine may be paused."""
        def order(verb: str) -> None:
            if name not in self.cluster.off and boot == self.cluster.boots[name]:
                answer = self.cluster.run(name, self.cluster.unit_command(verb, f"faering-{what}.service"), 120)
                self.journal.note(f"{name}: {verb} faering-{what}: exit code {answer.code} {answer.text if answer.code else ''}")

        boot = self.cluster.boots[name]
        self.daemons.release(name, what)
        with ThreadPoolExecutor(1) as thread:
            stopping = thread.submit(order, "stop")
            yield True
            stopping.result()
        order("start")

    @contextlib.contextmanager
    def stall(self, name: str, what: str) -> Iterator[bool]:
        if what == "store":
            self.daemons.release(name, what)  # its watchdog may end it
        victim = self.cluster.daemon(name, what)
        if victim:
            victim.signal(signal.SIGSTOP)
        yield bool(victim)
        if victim:
            victim.signal(signal.SIGCONT)

    # ---- the network ----

    @contextlib.contextmanager
    def filtered(self, *rules: str) -> Iterator[bool]:
        table = f"fault_{next(self.tables)}"
        self.cluster.filter(table, list(rules))
        yield True
        self.cluster.end_filter(table)

    def cut(self, name: str) -> contextlib.AbstractContextManager[bool]:
        return self.filtered(*(f"ip {end} {self.cluster.addresses[name]} drop" for end in ("saddr", "daddr")))

    def deaf(self, name: str) -> contextlib.AbstractContextManager[bool]:
        return self.filtered(f"ip daddr {self.cluster.addresses[name]} drop")

    def mute(self, name: str) -> contextlib.AbstractContextManager[bool]:
        return self.filtered(f"ip saddr {self.cluster.addresses[name]} drop")

    def link(self, name: str) -> contextlib.AbstractContextManager[bool]:
        """Only the way between this machine and the one before it is cut."""
        ends = [self.cluster.addresses[one] for one in (name, self.cluster.names[self.cluster.names.index(name) - 1])]
        return self.filtered(*(f"ip saddr {source} ip daddr {target} drop" for source, target in itertools.permutations(ends)))

    def lossy(self, name: str) -> contextlib.AbstractContextManager[bool]:
        """A quarter of its packets are lost."""
        return self.filtered(*(f"ip {end} {self.cluster.addresses[name]} numgen random mod 4 == 0 drop" for end in ("saddr", "daddr")))

    @contextlib.contextmanager
    def meddle(self, name: str, what: str) -> Iterator[bool]:
        """Nothing undoes it but the machine's engine. The command waits in a thread, since the machine may be paused."""
        script = f"for link in $(ip -o link | grep -o 'faering-[cw][0-9a-z]*'); do {MEDDLINGS[what]} || true; done"
        flush = Flush(name)
        if what == "rules":
            self.clients.flushes.append(flush)
        with ThreadPoolExecutor(1) as thread:
            meddling = thread.submit(self.cluster.run, name, script, 120)
            meddling.add_done_callback(lambda _: flush.is_done.set())
            yield True
            meddling.result()

    # ---- the disk ----

    @contextlib.contextmanager
    def fill(self, name: str) -> Iterator[bool]:
        with self.cluster.power[name]:
            self.cluster.disks[name].fill()
        yield True
        with self.cluster.power[name]:
            self.cluster.disks[name].make_room()
