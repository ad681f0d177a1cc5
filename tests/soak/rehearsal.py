"""Puts the parts of a rehearsal together: a guide, and then the steps of a year, each with a check. README.md describes them."""
import contextlib
import os
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from changes import Changes
from guides import GuideReader
from hosts import Hosts
from hub import Hub
from inspection import Inspection
from journal import Journal
from openings import OPENINGS
from person import Person, Stuck
from provider import Provider
from replicated import Replication
from steps import Action
from upkeep import Upkeep
from visitors import Visitors
from week import Week
from year import OF_MACHINES, OF_SHOP, OF_TEAM


class Rehearsal:
    def __init__(self, reader: GuideReader, guide: str, seed: int):
        self.guide, self.journal = guide, reader.journal
        self.person, self.visitors = Person(reader, seed), Visitors(reader)
        self.inspection = Inspection(self.person, self.visitors)
        self.changes = Changes(self.inspection)
        self.upkeep, self.week, self.replication = Upkeep(self.changes), Week(self.changes), Replication(self.changes)

    @contextlib.contextmanager
    def opened(self) -> Iterator[None]:
        """The guide is typed, and visitors use its applications."""
        self.visitors.sites += OPENINGS[self.guide][0](self.person)
        self.person.reader.log_out()
        with self.visitors.running(self.visitors.intervals()):
            yield

    def act(self, kind: str, options: dict[str, str]) -> None:
        if kind == "second":
            self.changes.second()
            return
        if kind in OF_MACHINES:
            getattr(self.upkeep, kind)(**options)
            return
        site = self.visitors.sites[-1 if options.pop("app", "") == "second" else 0]
        begun = time.time()
        getattr(self.week if kind in OF_TEAM else self.replication if kind in OF_SHOP else self.changes, kind)(site, **options)
        self.inspection.changes.append((site.name, begun, time.time()))

    def take(self, action: Action) -> None:
        """The registry stays in trouble until the check has ended."""
        options = dict(action.options)
        self.journal.steps.append(str(action))
        self.journal.note(f"==== {action} (load {os.getloadavg()[0]:.0f})")
        self.journal.count("actions", action.kind)
        self.person.registry.trouble = options.pop("registry", "")
        self.person.take_seat()
        self.act(action.kind, options)
        self.inspection.check()
        if self.visitors.errors:
            raise self.visitors.errors[0]

    def run(self, year: Iterable[Action], keep_going: bool = False) -> None:
        with self.opened(), contextlib.suppress(Stuck):
            self.inspection.check()
            for action in year:
                if self.journal.violations and not keep_going:
                    break
                self.take(action)


@contextlib.contextmanager
def rehearsal(hosts: Hosts, kind: type[Provider], guide: str, work: Path, seed: int = 1) -> Iterator[Rehearsal]:
    """`work` gets the journal and the daemons' logs."""
    with hosts, Hub(hosts, hosts.folder.with_name("hub")) as registry:
        provider = kind(hosts, OPENINGS[guide][1], work / "logs")
        with provider.running():
            yield Rehearsal(GuideReader(provider, registry, Journal(work / "journal")), guide, seed)
