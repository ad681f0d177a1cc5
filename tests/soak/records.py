"""The records that `book` has acknowledged, and the losses that commands have announced. This file only decides."""
import math
import re
from dataclasses import dataclass


@dataclass(frozen=True)
class Receipt:
    time: float  # when the answer came, which is after the record was synced
    writer: str  # the word of the container's start
    sent: float = 0


@dataclass(frozen=True)
class Announcement:
    """`recover` and `rewind` go back to a copy of the time `since`. That may cost the later records of each writer that has begun before
    `until`. Such a writer may go on after it, on a machine that is cut off. `successor` has started on the copy, and may lose nothing."""
    since: float
    until: float = math.inf
    successor: str = ""

    def covers(self, receipt: Receipt, writer_begun: float) -> bool:
        return receipt.time >= self.since and writer_begun <= self.until and receipt.writer != self.successor


class Records:
    def __init__(self) -> None:
        self.receipts: dict[int, Receipt] = {}
        self.announcements: list[Announcement] = []
        self.missing: set[int] = set()  # those that an earlier look has judged

    def overtaken(self) -> list[int]:
        """The records that a container has confirmed although they were sent after a later one's first confirmation."""
        receipts = dict(self.receipts)
        first: dict[str, Receipt] = {}
        for receipt in sorted(receipts.values(), key=lambda one: one.time):
            first.setdefault(receipt.writer, receipt)
        return [number for number, receipt in receipts.items()
                if any(first[receipt.writer].time < other.sent and other.time < receipt.sent for other in first.values())]

    def judge(self, receipts: dict[int, Receipt], file: str) -> tuple[list[int], list[int]]:
        """The records that are newly lost as announced, and those that are lost otherwise. `receipts` are from before the file was read."""
        present = {int(number) for number in re.findall(r"\[(\d+)\]", file)}
        begun: dict[str, float] = {}
        for receipt in receipts.values():
            begun[receipt.writer] = min(receipt.time, begun.get(receipt.writer, math.inf))
        missing = sorted(receipts.keys() - present - self.missing)
        announced = [number for number in missing if any(one.covers(receipts[number], begun[receipts[number].writer]) for one in self.announcements)]
        self.missing.update(missing)
        self.announcements = []
        return announced, sorted(set(missing) - set(announced))
