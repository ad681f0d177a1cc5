"""Runs named steps, and notes each that has passed with a digest of the files that it uses. So a run goes on where the last one stopped."""
import hashlib
import os
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path

from .commands import ROOT
from .report import Report

SETTINGS = ("FAERING_", "FUZZ_", "PYTEST_ADDOPTS")  # variables of the environment that change what a step tests


@dataclass(frozen=True)
class Step:
    name: str
    run: Callable[[Report], object]
    uses: Callable[[], Iterable[Path | str]]  # files, and texts that stand for anything else that decides its result

    def digest(self) -> str:
        """The user counts too, because many tests are skipped for all but root. The place of the clone does not, so notes can be gathered from several."""
        settings = [f"{name}={value}" for name, value in sorted(os.environ.items()) if name.startswith(SETTINGS)]
        total = hashlib.sha256()
        for one in (*self.uses(), *settings, f"user {os.geteuid()}"):
            total.update(os.fsencode(one).removeprefix(os.fsencode(ROOT)) + b"\0")
            if isinstance(one, Path) and one.is_file():
                total.update(hashlib.sha256(one.read_bytes()).digest() + (b"x" if one.stat().st_mode & 0o100 else b"-"))
        return total.hexdigest()


def state_of(step: Step, notes: Path) -> tuple[bool, str]:
    """Whether it need not run, and why."""
    try:
        digest, _, result = (notes / step.name).read_text(encoding="utf-8").strip().partition("\n")
    except FileNotFoundError:
        return False, "it has not passed yet"
    if digest != step.digest():
        return False, f"it {result}, but what it uses has changed"
    return True, f"it {result}, and nothing that it uses has changed"


def run_step(report: Report, step: Step, notes: Path) -> None:
    note = notes / step.name
    note.unlink(missing_ok=True)
    digest, begin = step.digest(), time.monotonic()
    passed, failed, skipped = report.passed, len(report.failures), len(report.skips)
    step.run(report)
    if len(report.failures) > failed:
        report.say(f"step {step.name} has failed; repeat it with: sudo ./check full {step.name}")
    elif report.passed == passed:
        report.say(f"step {step.name} is not noted: none of its tests has run")
    elif step.digest() != digest:
        report.say(f"step {step.name} is not noted: its files have changed while it ran")
    else:
        result = (f"passed on {time.strftime('%Y-%m-%d at %H:%M')} in {time.monotonic() - begin:.0f} s "
                  f"({report.passed - passed} passed, {len(report.skips) - skipped} skipped)")
        notes.mkdir(parents=True, exist_ok=True)
        note.write_text(f"{digest}\n{result}\n", encoding="utf-8")
        report.say(f"step {step.name} {result}")


def run_steps(report: Report, steps: Sequence[Step], notes: Path) -> None:
    """Those that have not passed with today's files. One that fails does not stop the others."""
    for number, step in enumerate(steps, 1):
        has_passed, why = state_of(step, notes)
        report.say(f"step {number} of {len(steps)}, {step.name}, {'is skipped' if has_passed else 'runs'}: {why}")
        if has_passed:
            report.passed_before += 1
        else:
            run_step(report, step, notes)
