"""The clients of a soak, which use the applications through the entrance while the steps run. They keep two timelines: what visitors have
seen, and what `faering status` has said."""
import contextlib
import http.client
import itertools
import json
import math
import random
import ssl
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field

from clusters import Cluster, NotYet
from journal import Journal, Promise
from records import Receipt, Records

FETCH = "/cgi-bin/fetch?"  # `site` fetches the address that follows
PATIENCE_SECONDS = 5
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname, TLS.verify_mode = False, ssl.CERT_NONE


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


class Clients:
    def __init__(self, cluster: Cluster, journal: Journal):
        self.cluster, self.journal = cluster, journal
        self.records = Records()
        self.visits: list[Visit] = []
        self.verdicts: list[Verdict] = []
        self.last_status: dict = {}  # the last report that had a majority
        self.foreign: list[str] = []  # addresses and names of `web`, which `site` must not reach
        self.flushes: list[Flush] = []
        self.avoided: Counter[str] = Counter()  # machines with a fault, which a load balancer would leave out
        self.numbers = itertools.count(1)
        self.errors: list[BaseException] = []  # of the test's own threads
        self.is_over = threading.Event()

    def well_machines(self) -> list[str]:
        on = [name for name in self.cluster.names if name not in self.cluster.off]
        return [name for name in on if not self.avoided[name]] or on or self.cluster.names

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
        self.visits.append(Visit(begun, time.time(), app, machine, failure))
        self.journal.count("requests", f"{app} {'failed' if failure else 'served'}")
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
    def running(self, more: dict[Callable[[], object], float]) -> Iterator[None]:
        """Calls each client, and each of `more`, at its interval. Each call has a thread, so one that waits does not hide the next."""
        intervals = {lambda: self.visit("web"): 0.5, lambda: self.visit("site"): 2, self.append: 0.5, self.trespass: 3, self.watch_rules: 2,
                     self.watch_status: 5, **more}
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
