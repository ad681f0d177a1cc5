"""Judges how a machine that faering-boot has set up differs from one that cloud-init has set up."""
import re
from collections.abc import Callable
from dataclasses import dataclass

from two_boots import Case, Outcome

SAME, REPORTED, ON_PURPOSE, SILENT = "same", "reported", "different on purpose", "silently different"


@dataclass
class Difference:
    """One subject, such as "1 keys anna". A value is empty if that boot has not changed the subject."""
    subject: str
    ours: str
    theirs: str
    text: str  # all files of the drive
    our_changes: dict[str, str]
    their_changes: dict[str, str]

    def about(self, pattern: str) -> bool:
        return bool(re.fullmatch(pattern, self.subject[2:]))

    def has(self, pattern: str) -> bool:
        return bool(re.search(pattern, self.text))


# A message of faering-boot, and the subjects that it explains. \1 is what the message names.
REPORTS: dict[str, str] = {
}

# docs/boot-users.md and docs/boot.md give the reasons.
PURPOSES: dict[str, Callable[[Difference], bool]] = {
}


def is_reported(difference: Difference, output: str) -> bool:
    return any(difference.about(subjects.replace(r"\1", re.escape(found[1]) if found.groups() else ""))
               for message, subjects in REPORTS.items() for found in re.finditer(message, output))


def judge(case: Case, ours: Outcome, theirs: dict[str, str]) -> tuple[str, list[str]]:
    """The worst verdict, and the reasons or the differences that have led to it."""
    found: dict[str, list[str]] = {SILENT: [], ON_PURPOSE: [], REPORTED: []}
    for subject in sorted(ours.changes.keys() | theirs.keys()):
        difference = Difference(subject, ours.changes.get(subject, ""), theirs.get(subject, ""), "\n".join(case.drive.values()), ours.changes, theirs)
        if difference.ours == difference.theirs:
            continue
        if is_reported(difference, ours.output):
            found[REPORTED].append(subject)
        elif purpose := next((name for name, applies in PURPOSES.items() if applies(difference)), None):
            found[ON_PURPOSE].append(purpose)
        else:
            found[SILENT].append(f"boot {subject}: ours {difference.ours!r}, cloud-init's {difference.theirs!r}")
    return next(((verdict, list(dict.fromkeys(reasons))) for verdict, reasons in found.items() if reasons), (SAME, []))


def explain(name: str, case: Case, ours: Outcome, reasons: list[str]) -> str:
    files = "".join(f"--- {file}\n{text[:4000]}" for file, text in case.drive.items())
    return f"=== {name}, image: {case.image[:40]}\n{files}--- faering-boot said\n{ours.output[-3000:]}--- differences\n" + "\n".join(reasons)
