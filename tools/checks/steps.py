"""Runs named steps, and notes each that has passed with a digest of the files that it uses. So a run goes on where the last one stopped.

The note of an exact step counts only for the very files with which it passed. That of a candidate step also counts for later commits of the same
version, until something changes that the step owns."""
import hashlib
import os
import time
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

from hostimage.common import Failure, git, uncommitted, version_of

from .commands import ROOT
from .report import Report

SETTINGS = ("FAERING_", "FUZZ_", "PYTEST_ADDOPTS")  # variables of the environment that change what a step tests


def digest_of(things: Iterable[Path | str]) -> str:
    """The user counts too, because many tests are skipped for all but root. The place of the clone does not, so notes can be gathered from several."""
    settings = [f"{name}={value}" for name, value in sorted(os.environ.items()) if name.startswith(SETTINGS)]
    total = hashlib.sha256()
    for one in (*things, *settings, f"user {os.geteuid()}"):
        total.update(os.fsencode(one).removeprefix(os.fsencode(ROOT)) + b"\0")
        if isinstance(one, Path) and one.is_file():
            total.update(hashlib.sha256(one.read_bytes()).digest() + (b"x" if one.stat().st_mode & 0o100 else b"-"))
    return total.hexdigest()


@dataclass(frozen=True)
class Step:
    name: str
    run: Callable[[Report], object]
    uses: Callable[[], Iterable[Path | str]]  # files, and texts that stand for anything else that decides its result
    owns: Callable[[], Iterable[Path]] | None = None  # only a candidate step has this

    def digest(self) -> str:
        return digest_of(self.uses())


class Note(NamedTuple):
    """Each member is a line of the file. A candidate step has the last three if all files were committed."""

    digest: str = ""
    result: str = ""
    commit: str = ""
    version: str = ""
    owned_digest: str = ""


def is_ancestor(commit: str) -> bool:
    try:
        git(ROOT, "merge-base", "--is-ancestor", commit, "HEAD")
    except Failure:
        return False
    return True


def state_of(step: Step, notes: Path) -> tuple[bool, str]:
    """Whether it need not run, and why."""
    try:
        note = Note(*(notes / step.name).read_text(encoding="utf-8").splitlines())
    except FileNotFoundError:
        return False, "it has not passed yet"
    if note.digest == step.digest():
        return True, f"it {note.result}, and nothing that it uses has changed"
    if not step.owns or not note.commit:
        return False, f"it {note.result}, but what it uses has changed"
    if note.version != version_of(ROOT):
        return False, f"it {note.result}, but that was version {note.version}"
    if not is_ancestor(note.commit):
        return False, f"it {note.result}, but that commit is not an ancestor of this one"
    if note.owned_digest != digest_of(step.owns()):
        return False, f"it {note.result}, but what it owns has changed"
    return True, f"it {note.result}, and only files that it does not own have changed"


def run_step(report: Report, step: Step, notes: Path) -> None:
    note = notes / step.name
    note.unlink(missing_ok=True)
    digest, begin = step.digest(), time.monotonic()
    passed, failed, skipped = report.passed, len(report.failures), len(report.skips)
    commit, changes = git(ROOT, "rev-parse", "HEAD").strip(), uncommitted(ROOT)
    candidate = (commit, version_of(ROOT), digest_of(step.owns())) if step.owns and not changes else ()
    step.run(report)
    if len(report.failures) > failed:
        report.say(f"step {step.name} has failed; repeat it with: sudo ./check full {step.name}")
    elif report.passed == passed:
        report.say(f"step {step.name} is not noted: none of its tests has run")
    elif step.digest() != digest:
        report.say(f"step {step.name} is not noted: its files have changed while it ran")
    else:
        result = (f"passed on {time.strftime('%Y-%m-%d at %H:%M')} in {time.monotonic() - begin:.0f} s "
                  f"at commit {commit[:12]}{' with uncommitted changes' if changes else ''} "
                  f"({report.passed - passed} passed, {len(report.skips) - skipped} skipped)")
        notes.mkdir(parents=True, exist_ok=True)
        note.write_text("\n".join(Note(digest, result, *candidate)) + "\n", encoding="utf-8")
        report.say(f"step {step.name} {result}")


def run_steps(report: Report, steps: Sequence[Step], notes: Path) -> None:
    """Those without a note that counts. One that fails does not stop the others."""
    for number, step in enumerate(steps, 1):
        has_passed, why = state_of(step, notes)
        report.say(f"step {number} of {len(steps)}, {step.name}, {'is skipped' if has_passed else 'runs'}: {why}")
        if has_passed:
            report.passed_before += 1
        else:
            run_step(report, step, notes)
