"""Keeps two timelines while the steps run: what visitors have seen, and what `faering status` has said. Subclasses bring the visitors."""
import contextlib
import json
import random
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from clusters import Cluster, NotYet
from journal import Journal

PATIENCE_SECONDS = 5


@dataclass(frozen=True)
class Visit:
    begun: float
    ended: float
    app: str
    machine: str
    failure: str  # empty if the page was served


@dataclass(frozen=True)
class Verdict:
    begun: float
    ended: float
    machine: str
    problems: tuple[str, ...]  # each is "KIND SUBJECT"; none means green
    crashing: tuple[str, ...] = ()  # those of them that say so
    is_current: bool = True


class Timelines:
    def __init__(self, cluster: Cluster, journal: Journal):
        self.cluster, self.journal = cluster, journal
        self.visits: list[Visit] = []
        self.verdicts: list[Verdict] = []
        self.last_status: dict = {}  # the last report that had a majority
        self.avoided: Counter[str] = Counter()  # machines with a fault, which a load balancer would leave out
        self.errors: list[BaseException] = []  # of the test's own threads
        self.is_over = threading.Event()

    def well_machines(self) -> list[str]:
        on = [name for name in self.cluster.names if name not in self.cluster.off]
        return [name for name in on if not self.avoided[name]] or on or self.cluster.names

    def note_visit(self, begun: float, app: str, machine: str, failure: str) -> None:
        self.visits.append(Visit(begun, time.time(), app, machine, failure))
        self.journal.count("requests", f"{app} {'failed' if failure else 'served'}")

    def ask_status(self, machine: str) -> Verdict:
        begun = time.time()
        text = self.cluster.ask(machine, "faering status -o json 2>/dev/null")
        status = json.loads(text)
        if "cluster" not in status:
            raise NotYet(f"status on {machine} knows no cluster")  # a local machine knows it once a daemon has started
        if status["cluster"]["majority"]:
            self.last_status = status
        problems = {f"{one['kind']} {one['subject']}".strip(): one["text"] for one in status["problems"]}
        crashing = tuple(problem for problem, words in problems.items() if "keeps crashing" in words)
        verdict = Verdict(begun, time.time(), machine, tuple(problems), crashing, status["unitsCurrent"])
        self.verdicts.append(verdict)
        if verdict.ended - begun > PATIENCE_SECONDS:
            self.journal.note(f"status on {machine} took {verdict.ended - begun:.0f} s, and has the problems {', '.join(verdict.problems)}")
        self.journal.count("verdicts of status", "red" if verdict.problems else "green")
        return verdict

    def watch_status(self) -> None:
        with contextlib.suppress(NotYet):  # a fault has hit the machine meanwhile
            self.ask_status(random.choice(self.well_machines()))

    @contextlib.contextmanager
    def running(self, clients: dict[Callable[[], object], float]) -> Iterator[None]:
        """Calls each client at its interval, and watches the status. Each call has a thread, so one that waits does not hide the next."""
        intervals = {**clients, self.watch_status: 5}
        calls: list[threading.Thread] = []

        def call(client: Callable[[], object]) -> None:
            try:
                client()
            except Exception as error:  # the driver raises it
                self.errors.append(error)

        def keep_time() -> None:
            due = dict.fromkeys(intervals, 0.0)
            while not self.is_over.wait(0.1):
                calls[:] = [one for one in calls if one.is_alive()]
                for client in (one for one, moment in due.items() if moment <= time.monotonic()):
                    due[client] = time.monotonic() + intervals[client]
                    calls.append(threading.Thread(target=call, args=[client], daemon=True))
                    calls[-1].start()

        timekeeper = threading.Thread(target=keep_time, daemon=True)
        timekeeper.start()
        try:
            yield
        finally:
            self.is_over.set()
            timekeeper.join()
        for one in calls:
            one.join()
