"""Says what is released: the last commit and its version. Refuses a commit that is not ready."""
import os
import re
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from checks.steps import SETTINGS, Step, state_of
from hostimage.common import Failure, git, run, uncommitted, version_of


@dataclass(frozen=True)
class Source:
    """A clone whose files are those of its last commit."""

    root: Path
    commit: str
    version: str

    @property
    def image_version(self) -> int:
        """The host image counts in whole numbers: 1.2.3 is 10203."""
        major, minor, patch = map(int, self.version.split("."))
        return 10000 * major + 100 * minor + patch

    def archive(self, file: Path) -> None:
        """The programs print the commit as the archive names it. git would shorten that by the size of the clone."""
        git(self.root, "-c", "core.abbrev=8", "-c", "tar.umask=022", "archive", f"--prefix=faering-{self.version}/", f"--output={file}", self.commit)


def read_source(root: Path) -> Source:
    if changed := uncommitted(root):
        raise Failure(f"a release is made of a commit, but these files differ from the last one. Commit or remove them:\n{changed.rstrip()}")
    return Source(root, git(root, "rev-parse", "HEAD").strip(), version_of(root))


def check_version(source: Source) -> None:
    if not re.fullmatch(r"\d{1,2}\.\d{1,2}\.\d{1,2}", source.version):
        raise Failure(f"debian/changelog has the version {source.version}. A release needs three numbers below 100 there, such as 1.2.3")
    if not re.search(rf"^## {re.escape(source.version)} \(\d{{4}}-\d\d-\d\d\)$", (source.root / "CHANGELOG.md").read_text(encoding="utf-8"), re.M):
        raise Failure(f'CHANGELOG.md needs the heading "## {source.version} (YYYY-MM-DD)", with what users gain and must do')
    date = re.search(r"^ -- .*>  (.*)", (source.root / "debian/changelog").read_text(encoding="utf-8"), re.M)
    if not date or int(run("date", "+%s", f"--date={date[1]}")) > time.time():
        raise Failure("debian/changelog needs a date in the past. Otherwise the packaged files get the time of the build, and no second build is the same")
    tags = git(source.root, "tag", "--points-at", source.commit, "--list", "v[0-9]*").split()
    if tags and f"v{source.version}" not in tags:
        raise Failure(f"the commit has the tag {tags[0]}, but debian/changelog has the version {source.version}. Correct one of them")


def check_steps(steps: Sequence[Step], notes: Path) -> str:
    """Returns a line with the result of each step."""
    if settings := sorted(name for name in os.environ if name.startswith(SETTINGS)):
        raise Failure(f"{settings[0]} is set, and can change what is tested. Run ./check full and this command without it")
    states = {step.name: state_of(step, notes) for step in steps}
    if missing := [f"  {name}: {why}" for name, (has_passed, why) in states.items() if not has_passed]:
        raise Failure("\n".join([f'{len(missing)} of {len(steps)} steps have not passed for this commit. "sudo ./check full" runs them:', *missing]))
    return "".join(f"{name}: {why}\n" for name, (_, why) in states.items())
