"""The check after each step of a rehearsal, and the look at a command's exit code."""
import calendar
import re
import time

from agreement import Change
from clusters import NotYet
from journal import Promise
from judge import SETTLE_SECONDS, Judge
from person import Person, Stuck
from records import Announcement
from sites import Site
from visitors import Visitors, volume_of
from watchers import Daemons

COPY_TIME = re.compile(r"copy of (\d+-\d+-\d+ \d+:\d+:\d+)")


class Inspection(Judge):
    def __init__(self, person: Person, visitors: Visitors):
        super().__init__(person.cluster, person.journal, visitors)
        self.person, self.daemons = person, Daemons(person.cluster, person.journal)
        self.changes: list[Change] = []

    def check(self) -> None:
        begun = time.monotonic()
        self.await_service()
        self.holds(Promise.GREEN, SETTLE_SECONDS, self.look_at_status)
        self.holds(Promise.RECORDS, SETTLE_SECONDS, self.look_at_records)
        self.compare_with_visits(self.changes)
        self.daemons.look()
        self.journal.note(f"checked in {time.monotonic() - begun:.0f} s")

    def await_service(self) -> None:
        if not self.holds(Promise.CONVERGES, SETTLE_SECONDS, lambda: [self.look_at_site(site) for site in self.clients.sites]):
            raise Stuck

    def look_at_site(self, site: Site) -> None:
        """Each entrance serves the version that the last command has left."""
        pages = [self.clients.get(site, site.page, door) for door in {self.clients.reader.door, *self.cluster.names} - self.cluster.off]
        served = {site.edition_of(page) for page in set(pages)}
        if served != {site.running.edition}:
            raise NotYet(f"{site.name} serves {sorted(served)} instead of {site.running.edition!r}")
        for service, edition in site.running.images:
            if (found := site.edition_in(service)) != edition:
                raise NotYet(f"{service} of {site.name} runs the image {found} instead of {edition}")

    def served_at_once(self, site: Site, what: str) -> None:
        """After a command that has ended with 0, or has said that the earlier version runs. The certificate of a new name may come later."""
        try:
            self.look_at_site(site)
        except NotYet as trouble:
            if "SSLCertVerificationError" not in str(trouble):
                self.journal.violate(Promise.EXIT_CODE, f"after {what}: {trouble}")

    def look_at_status(self) -> None:
        for name in self.cluster.names:
            if self.clients.ask_status(name).problems:
                problems = self.clients.last_status["problems"]
                raise NotYet(f"status on {name} says: {' '.join(one['text'] for one in problems)}")

    # ---- records ----

    def went_back(self, said: str, volumes: list[str]) -> None:
        """A command has put these volumes back to the copy that it names."""
        since = calendar.timegm(time.strptime(COPY_TIME.search(said)[1], "%Y-%m-%d %H:%M:%S"))
        for volume in volumes:
            self.clients.announce(volume, Announcement(since, time.time()))

    def look_at_records(self) -> None:
        for volume, loss in self.new_recoveries():
            self.clients.announce(volume, loss)
        for site in self.clients.sites:
            if not site.records:
                raise NotYet(f"{site.name} has confirmed no record")
            for place, reading in site.places().items():
                records = site.records[place]
                receipts = dict(records.receipts)
                file = site.exec(site.running.service, reading) if isinstance(reading, str) else self.clients.get(site, reading)
                self.judge_records(volume_of(site, place), records, receipts, file)
