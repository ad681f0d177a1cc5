"""What the checks of a soak and of a rehearsal share: they wait for a promise, compare the two timelines, and look for lost records."""
import json
import time
from collections.abc import Callable, Sequence

from agreement import Change, disagreements
from clusters import Cluster, NotYet
from journal import Journal, Promise, clock
from records import Announcement, Receipt, Records
from timelines import Timelines

SETTLE_SECONDS = 150  # only ends a wait that would never end, and is far above what a busy machine needs


class Judge:
    def __init__(self, cluster: Cluster, journal: Journal, clients: Timelines):
        self.cluster, self.journal, self.clients = cluster, journal, clients
        self.compared = 0  # so many verdicts have been held against the visits
        self.recoveries: set[str] = set()  # those by themselves whose losses have been judged
        self.patience = 1.0  # scales the limits, for tests in which a promise is to fail

    @property
    def first(self) -> str:
        return self.cluster.names[0]

    def holds(self, promise: Promise, seconds: float, look: Callable[[], object]) -> bool:
        """Waits until `look` is content. Its last complaint is a violation."""
        end = time.monotonic() + seconds * self.patience
        while True:
            try:
                look()
                return True
            except NotYet as trouble:
                self.journal.note(f"not yet: {trouble}")
                if time.monotonic() > end:
                    self.journal.violate(promise, str(trouble))
                    self.journal.note(self.cluster.run(self.first, "faering status --all; faering fleet list-units; faering events | tail -n 40", 60).text)
                    return False
            time.sleep(2)  # a look starts many programs, which compete with what it waits for

    def compare_with_visits(self, changes: Sequence[Change]) -> None:
        """Each verdict is judged once. Of several that break a promise, the first is enough."""
        verdicts = self.clients.verdicts[self.compared:]
        self.compared += len(verdicts)
        self.journal.counts["verdicts compared with visits"]["all"] += len(verdicts)
        found = list(disagreements(verdicts, list(self.clients.visits), changes))
        for promise, text in dict(reversed(found)).items():
            self.journal.violate(promise, text)

    def new_recoveries(self) -> list[tuple[str, Announcement]]:
        """The volumes that have recovered by themselves since the last look, and the loss that each announces."""
        found = []
        for volume in json.loads(self.cluster.ask(self.first, "faering volume list -o json 2>/dev/null")):
            for told in volume["recovered"]:
                if told["id"] not in self.recoveries:
                    self.recoveries.add(told["id"])
                    self.journal.count("recoveries", "by themselves")
                    found.append((volume["name"], Announcement(told["lostFromMsec"] / 1000, told["lostUntilMsec"] / 1000)))
        return found

    def judge_records(self, volume: str, records: Records, receipts: dict[int, Receipt], file: str) -> None:
        """`receipts` are from before the file was read."""
        announced, lost = records.judge(receipts, file)
        for _ in announced:
            self.journal.count("records lost", "as announced")
        if lost:
            self.journal.violate(Promise.RECORDS, f"{volume} lacks {len(lost)} records from {lost[0]} to {lost[-1]}, which were acknowledged from "
                                                  f"{clock(receipts[lost[0]].time)} to {clock(receipts[lost[-1]].time)}")
