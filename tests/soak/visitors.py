"""The visitors of a rehearsal. They come by the address that DNS gives them, and trust only the test CA."""
import contextlib
import http.client
import itertools
import ssl
import time
from collections.abc import Callable

from clusters import NotYet
from guides import GuideReader
from pebble import Pebble
from records import Announcement, Receipt, Records
from sites import Request, Site
from timelines import PATIENCE_SECONDS, Timelines


class Visitors(Timelines):
    def __init__(self, reader: GuideReader):
        super().__init__(reader.provider, reader.journal)
        self.reader = reader
        self.sites: list[Site] = []
        self.numbers = itertools.count(1)
        self.tls = ssl.create_default_context(cadata=reader.computer.read(Pebble.ROOT))

    def intervals(self) -> dict[Callable[[], object], float]:
        return {self.come: 2}

    def get(self, site: Site, request: Request, door: str = "", seconds: float = PATIENCE_SECONDS) -> str:
        host, door = site.running.host, door or self.reader.door
        try:
            with contextlib.closing(http.client.HTTPConnection(host)) as connection:
                connection.sock = self.tls.wrap_socket(self.cluster.connect(door, 443, seconds), server_hostname=host)
                connection.request("GET" if request.body is None else "POST", request.path, request.body, request.headers)
                answer = connection.getresponse()
                page = answer.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            raise NotYet(f"{host}{request.path} through {door}: {type(error).__name__}") from error
        if answer.status // 100 != 2:
            raise NotYet(f"{host}{request.path} through {door}: {answer.status}")
        return page

    def visit(self, site: Site, request: Request) -> bool:
        begun, failure = time.time(), ""
        try:
            self.get(site, request)
        except NotYet as trouble:
            failure = str(trouble).split()[-1]
        self.note_visit(begun, site.name, self.reader.door, failure)
        return not failure

    def come(self) -> None:
        """Visitors cannot tell the containers apart, so each record counts as that of a writer of its own."""
        for site in list(self.sites):
            number = next(self.numbers)
            if self.visit(site, site.page) and self.visit(site, site.record(number)):
                for place in site.places():
                    site.records.setdefault(place, Records()).receipts[number] = Receipt(time.time(), str(number))
                self.journal.count("records", "acknowledged")

    def announce(self, volume: str, loss: Announcement) -> None:
        for site in self.sites:
            for place, records in site.records.items():
                if volume_of(site, place) == volume:
                    records.announcements.append(loss)


def volume_of(site: Site, place: str) -> str:
    if place == "db":
        return site.database_volume
    return f"{site.name}.folder" if place.startswith("./") else f"{site.name}_{place}"
