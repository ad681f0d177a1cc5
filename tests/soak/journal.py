"""What a soak has done and found: the file `journal`, the violations, and the tally."""
import itertools
import threading
import time
from collections import Counter, defaultdict
from dataclasses import dataclass
from enum import Enum
from pathlib import Path


class Promise(Enum):
    RECORDS = "no acknowledged record is lost, except as announced"
    ONE_WRITER = "a volume has one writer"
    ONE_CONFIRMS = "no two machines confirm at once"
    APART = "applications are apart"
    ROLLED_BACK = "a broken version is rolled back"
    CONVERGES = "the cluster converges"
    REPEATED = "a repeated command finishes"
    NO_LEFTOVERS = "nothing is left over"
    NO_HANG = "no command hangs"
    DAEMONS = "no daemon ends by itself"
    GREEN = "status is green when all is well"
    RED = "status is red during a fault"
    SERVED = "status is red while visitors are not served"
    NOT_SICK = "status calls no service sick that serves"
    WORKS = "an ordinary command works"
    EXIT_CODE = "exit code 0 means that visitors are served"
    ADVICE = "printed advice works as typed"
    UNDISTURBED = "an upgrade restarts nothing"
    KNOWN = "one knows what runs"
    FINISHES = "running work finishes"


@dataclass(frozen=True)
class Violation:
    promise: Promise
    text: str
    steps: tuple[str, ...]  # since the last check that has ended


def clock(moment: float) -> str:
    return time.strftime("%H:%M:%S", time.localtime(moment))


class Journal:
    def __init__(self, file: Path):
        self.file = file
        self.lock = threading.RLock()
        self.steps: list[str] = []
        self.violations: list[Violation] = []
        self.counts: dict[str, Counter[str]] = defaultdict(Counter)
        self.faults: list[str] = []  # those that are in force

    def note(self, text: str) -> None:
        now = time.time()
        with self.lock, self.file.open("a") as file:
            print(f"{clock(now)}.{int(now % 1 * 10)}", text.rstrip().replace("\n", "\n\t"), file=file)

    def count(self, table: str, key: str) -> None:
        with self.lock:
            self.counts[table][key] += 1

    def begin_fault(self, kind: str) -> None:
        """A pair counts only if both faults were in force at one moment."""
        with self.lock:
            self.count("faults", kind)
            for other in self.faults:
                self.count("pairs of faults", "+".join(sorted([kind, other])))
            self.faults.append(kind)

    def end_fault(self, kind: str) -> None:
        with self.lock:
            self.faults.remove(kind)

    def violate(self, promise: Promise, text: str) -> None:
        with self.lock:
            if any((one.promise, one.text) == (promise, text) for one in self.violations):
                return
            self.note(f"VIOLATED: {promise.value}: {text}")
            checks = [at for at, step in enumerate(self.steps[:-1]) if step == "check"]
            self.violations.append(Violation(promise, text, tuple(self.steps[checks[-1] + 1:] if checks else self.steps)))

    def tally(self) -> str:
        lines = [f"{table}: {sum(counts.values())} ({', '.join(f'{key} {count}' for key, count in sorted(counts.items()))})"
                 for table, counts in sorted(self.counts.items())]
        found = [(f"VIOLATED: {one.promise.value}: {one.text}", f"  --script '{' '.join(one.steps)}'") for one in self.violations]
        return "\n".join([*lines, f"violations: {len(found)}", *itertools.chain(*found)])
