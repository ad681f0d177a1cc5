"""The clients of a soak, which use the applications through the entrance while the steps run."""
import contextlib
import http.client
import itertools
import math
import random
import ssl
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field

from clusters import Cluster, NotYet
from journal import Journal, Promise
from records import Receipt, Records
from timelines import PATIENCE_SECONDS, Timelines

FETCH = "/cgi-bin/fetch?"  # `site` fetches the address that follows
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


@dataclass
class Flush:
    """A machine without its rules does not keep applications apart."""
    machine: str
    is_done: threading.Event = field(default_factory=threading.Event)
    restored: float = math.inf  # when its rules were seen again


def get(cluster: Cluster, machine: str, app: str, path: str = "/") -> str:
    """A page, through the entrance of that machine."""
    try:
        with contextlib.closing(http.client.HTTPConnection(f"{app}.test")) as connection:
            connection.sock = TLS.wrap_socket(cluster.connect(machine, 443, PATIENCE_SECONDS), server_hostname=f"{app}.test")
            connection.request("GET", path)
            answer = connection.getresponse()
            page = answer.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        raise NotYet(f"{app}.test{path} through {machine}: {type(error).__name__}") from error
    if answer.status != 200:
        raise NotYet(f"{app}.test{path} through {machine}: {answer.status}")
    return page


class Clients(Timelines):
    def __init__(self, cluster: Cluster, journal: Journal):
        super().__init__(cluster, journal)
        self.records = Records()
        self.foreign: list[str] = []  # addresses and names of `web`, which `site` must not reach
        self.flushes: list[Flush] = []
        self.numbers = itertools.count(1)

    def intervals(self) -> dict[Callable[[], object], float]:
        return {lambda: self.visit("web"): 0.5, lambda: self.visit("site"): 2, self.append: 0.5, self.trespass: 3, self.watch_rules: 2}

    def lacks_rules_since(self, moment: float) -> bool:
        return any(flush.restored > moment for flush in self.flushes)

    def watch_rules(self) -> None:
        for flush in self.flushes:
            if flush.is_done.is_set() and flush.restored == math.inf:
                with contextlib.suppress(NotYet):
                    self.cluster.ask(flush.machine, "nft list tables | grep -q faering-cluster-networks")
                    flush.restored = min(flush.restored, time.time())

    def visit(self, app: str, path: str = "/", machine: str = "") -> list[str]:
        """The words of the page, or none."""
        machine, begun, words, failure = machine or random.choice(self.well_machines()), time.time(), [], ""
        try:
            words = get(self.cluster, machine, app, path).split()
        except NotYet as trouble:
            failure = str(trouble).split()[-1]
        self.note_visit(begun, app, machine, failure)
        if words and words[0] != app and not (path.startswith(FETCH) and self.lacks_rules_since(begun)):
            self.journal.violate(Promise.APART, f"{app}.test{path} was answered by {words[0]}")
        return words

    def append(self) -> None:
        """Records also go to machines with a fault, because a second writer would be there."""
        number, sent = next(self.numbers), time.time()
        machine = "shared" if self.cluster.is_guarded and number % 2 else random.choice(self.cluster.names)
        words = self.visit("book", f"/cgi-bin/append?{number}", machine)
        if len(words) == 3:
            self.records.receipts[number] = Receipt(time.time(), words[2], sent)
            self.journal.count("records", "acknowledged")

    def trespass(self) -> None:
        """An address may pass to `site` itself, which then answers with its own name."""
        if self.foreign:
            self.visit("site", FETCH + random.choice(self.foreign))
