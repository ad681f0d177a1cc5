"""Watches the machines' processes from outside: a volume has one writer, and no daemon ends by itself."""
import contextlib
import os
import re
import threading

from clusters import DAEMONS, Cluster, Process
from journal import Journal, Promise
from projects import WRITER

CRASH = re.compile(r"Assertion .* failed|SEGV|SIGBUS|/BUS|Sanitizer|runtime error:|free\(\): |double free")


class Writers:
    def __init__(self, cluster: Cluster, journal: Journal):
        self.cluster, self.journal = cluster, journal
        self.given_up: set[tuple[str, int]] = set()  # a machine and its boot

    def find(self) -> set[tuple[str, str]]:
        """The machine and the PID namespace of each container that takes records."""
        found = set()
        for name in self.cluster.names:
            if name in self.cluster.off or (name, self.cluster.boots[name]) in self.given_up:
                continue
            for process in self.cluster.processes(name):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError, PermissionError):  # it has just ended
                    if WRITER in process.words:
                        found.add((name, os.readlink(f"/proc/{process.pid}/ns/pid")))
        return found

    def look(self) -> None:
        """A look takes time, in which one writer may follow the other. So two count only if a second look finds both again."""
        first = self.find()
        both = first & self.find() if len(first) > 1 else set()
        if len(both) > 1:
            self.journal.violate(Promise.ONE_WRITER, f"book takes records on {' and '.join(sorted(name for name, _ in both))}")

    def give_up(self, name: str) -> None:
        """`recover` warns that a home which is only cut off goes on writing. That is allowed until it boots, or the cluster has converged."""
        self.given_up.add((name, self.cluster.boots[name]))


class Daemons:
    """Knows each daemon's process from the last check, unless a fault has hit it since."""

    def __init__(self, cluster: Cluster, journal: Journal):
        self.cluster, self.journal = cluster, journal
        self.known: dict[tuple[str, str], Process] = {}
        self.lock = threading.Lock()
        self.crashes: set[str] = set()

    def release(self, name: str, *daemons: str) -> None:
        """Judges these daemons before a fault that may end them, and forgets them."""
        with self.lock:
            for daemon in daemons:
                before, now = self.known.pop((name, daemon), None), self.cluster.daemon(name, daemon)
                if before and (not now or (now.pid, now.start) != (before.pid, before.start)):
                    self.journal.violate(Promise.DAEMONS, f"faering-{daemon} on {name}, process {before.pid}, has ended")

    def look(self) -> None:
        """Only the logs show the crash of a helper, or of a daemon that a fault was about to end anyway."""
        for name in self.cluster.names:
            self.cluster.save_logs(name)
            for line in set(filter(CRASH.search, self.cluster.read_logs(name).splitlines())) - self.crashes:
                self.crashes.add(line)
                self.journal.violate(Promise.DAEMONS, f"the log of {name} says: {line}")
            self.release(name, *DAEMONS)
            self.known |= {(name, daemon): process for daemon in DAEMONS if (process := self.cluster.daemon(name, daemon))}
