"""Puts the parts of a soak together, and carries out its steps."""
import contextlib
import itertools
import json
import math
import os
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from applications import IMAGE_SERVERS
from clients import Clients
from clusters import Cluster
from commands import Commands
from faults import Faults
from journal import Journal
from projects import IMAGE, image_archive
from promises import Promises
from steps import CHECK, FAULTS, Action, Step, step_text
from waiting import wait_until
from watchers import Daemons, Writers


def load_image(cluster: Cluster) -> None:
    """Only the first machine gets it."""
    first = cluster.names[0]
    wait_until("all machines offer their images", lambda: len(json.loads(cluster.ask(first, IMAGE_SERVERS))["records"]) == len(cluster.names))
    answer = cluster.run(first, f"docker import - {IMAGE}", 60, image_archive())
    assert answer.code == 0, answer.text


class Soak:
    def __init__(self, cluster: Cluster, work: Path):
        self.cluster = cluster
        self.journal = Journal(work / "journal")
        self.clients = Clients(cluster, self.journal)
        self.writers, self.daemons = Writers(cluster, self.journal), Daemons(cluster, self.journal)
        self.faults = Faults(cluster, self.journal, self.clients, self.daemons)
        self.commands = Commands(cluster, self.journal, self.clients, self.faults, self.writers)
        self.promises = Promises(cluster, self.journal, self.clients, self.commands, self.writers, self.faults)

    @contextlib.contextmanager
    def serving(self) -> Iterator[None]:
        """The applications are deployed, and the clients use them."""
        load_image(self.cluster)
        with ThreadPoolExecutor() as threads:
            list(threads.map(self.commands.deploy, sorted(self.commands.unfinished)))
        if self.cluster.is_guarded:
            self.add_address()
        # A fenced machine may write what it likes. The check judges who has confirmed.
        with self.clients.running(self.clients.intervals() | ({} if self.cluster.is_guarded else {self.writers.look: 0.5})):
            yield

    def add_address(self) -> None:
        first = self.cluster.names[0]
        address = self.cluster.addresses["shared"] = f"{self.cluster.addresses[first].rpartition('.')[0]}.50"
        wait_until("the entrance runs", lambda: "serving" in self.cluster.run(first, "faering entrance show", 60).text)
        self.cluster.ask(first, f"faering entrance address add {address}")

    def act(self, action: Action, places: dict[str, str]) -> None:
        options = dict(action.options)
        time.sleep(float(options.pop("after", 0)))  # so that it meets the other actions at some point of their work
        if action.kind in FAULTS:
            self.faults.hold(action.kind, places[options.get("on", "home")], float(options.get("hold", 10)), options.get("what", ""))
        elif action.kind == "ill":
            self.faults.fall_ill(places[options.get("on", "home")], options["what"])
        elif action.kind == "wait":
            time.sleep(float(options.get("hold", 10)))
        else:
            getattr(self.commands, action.kind)(**options)

    def take(self, step: Step) -> bool:
        """Returns whether further steps make sense."""
        self.journal.steps.append(step_text(step))
        self.journal.note(f"==== {step_text(step)} (load {os.getloadavg()[0]:.0f})")
        for action in step:
            self.journal.count("actions", action.kind)
        if self.clients.errors:
            raise self.clients.errors[0]
        if step == CHECK:
            return self.promises.check()
        places = {role: self.commands.place(role) for role in {action.options.get("on", "home") for action in step}}
        threads = ThreadPoolExecutor(len(step))
        try:
            list(threads.map(lambda action: self.act(action, places), step))
        finally:
            threads.shutdown(wait=False)  # after Ctrl-C, the end of the machines ends the actions
        return True

    def run(self, steps: Iterable[Step], seconds: float = math.inf, keep_going: bool = False) -> bool:
        """Ends at the first check after `seconds`, or after a violation. Returns whether the cluster has converged at the end."""
        end = time.monotonic() + seconds
        for step in itertools.chain([CHECK], steps):
            if not self.take(step):
                return False
            if step == CHECK and (time.monotonic() > end or self.journal.violations and not keep_going):
                break
        return True
