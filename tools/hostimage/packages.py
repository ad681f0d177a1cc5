"""Downloads Debian's packages into a folder that can be kept: host/*.deb, tools/*.deb and SHA256SUMS."""
import re
import shutil
from pathlib import Path

from .common import IMAGE, Failure, checksums, put, read_rows, run

SUITE = "trixie"
KERNEL = "linux-image-amd64"
CLOUD_KERNEL = "linux-image-cloud-amd64"  # only for the names of its modules
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"


def listed(*kinds: str) -> list[str]:
    return [name for kind, *names in read_rows(IMAGE / "packages") if kind in kinds for name in names]


def find_sources(suite: str = SUITE, components: str = "main") -> str:
    """This machine's sources of Debian itself, with the release `suite` in place of its own."""
    lines = set()
    for line in run("apt-get", "indextargets", "--format", "$(REPO_URI) $(CODENAME)", "Origin: Debian", "Component: main").splitlines():
        if found := re.fullmatch(r"(\S+) [a-z]+(|-updates|-security)", line):
            lines.add(f"deb [signed-by={KEYRING}] {found[1]} {suite}{found[2]} {components}\n")
    if not lines:
        raise Failure("apt knows no source of Debian's packages on this machine: run apt-get update, or give --packages")
    return "".join(sorted(lines))


class Apt:
    """apt with this machine's proxies and credentials, but with lists of its own and nothing installed."""

    def __init__(self, folder: Path, suite: str = SUITE, components: str = "main") -> None:
        for name in ("lists/partial", "archives/partial", "empty"):
            (folder / name).mkdir(parents=True)
        put(folder / "status", "")
        put(folder / "sources.list", find_sources(suite, components))
        self.settings = folder / "apt.conf"
        put(self.settings, f"""
#clear APT::Update;
#clear APT::Architectures;
#clear APT::Default-Release;
APT::Install-Recommends "false";
APT::Install-Suggests "false";
Acquire::GzipIndexes "false";
Acquire::Languages "none";
Dir::State "{folder}";
Dir::State::status "{folder}/status";
Dir::Cache "{folder}";
Dir::Cache::pkgcache "pkgcache.bin";
Dir::Etc::sourcelist "{folder}/sources.list";
Dir::Etc::sourceparts "{folder}/empty";
Dir::Etc::preferences "{folder}/empty/none";
Dir::Etc::preferencesparts "{folder}/empty";
""")
        run("apt-get", "-c", self.settings, "-qq", "--error-on=any", "update")

    def resolve(self, names: list[str]) -> set[str]:
        """--simulate would also put the packages in order, which doubles the time."""
        files = run("apt-get", "-c", self.settings, "-qq", "--print-uris", "install", *names)
        return set(re.findall(r"^'\S+' ([^_\s]+)_", files, re.M)) - set(listed("without"))

    def kernel(self, name: str) -> set[str]:
        return set(re.findall(r"Depends: (linux-\S+)", run("apt-cache", "-c", self.settings, "depends", name)))

    def download(self, names: set[str], folder: Path) -> None:
        folder.mkdir(parents=True)
        run("apt-get", "-c", self.settings, "-qq", "download", *sorted(names), cwd=folder)


def download(folder: Path, work: Path) -> None:
    """Replaces `folder`, once everything has arrived."""
    apt, fresh = Apt(work / "apt", components="main non-free-firmware"), work / "packages"
    host = apt.resolve(listed("host")) | set(listed("part", "some")) | apt.kernel(KERNEL)
    apt.download(host, fresh / "host")
    apt.download((apt.resolve(listed("tool")) | set(listed("script")) | apt.kernel(CLOUD_KERNEL)) - host, fresh / "tools")
    put(fresh / "SHA256SUMS", "".join(checksums(fresh, fresh.glob("*/*.deb"))))
    shutil.rmtree(folder, ignore_errors=True)
    fresh.rename(folder)


def verify(folder: Path) -> None:
    sums = folder / "SHA256SUMS"
    if not sums.is_file():
        raise Failure(f"there is no {sums}: --packages takes the folder packages_N of an earlier build")
    present = checksums(folder, folder.glob("*/*.deb"))
    odd = {line.split()[-1] for line in set(sums.read_text(encoding="utf-8").splitlines(True)) ^ set(present) if line.strip()}
    if odd:
        raise Failure(f"changed, added or missing since {sums} was written: {', '.join(sorted(odd))}; restore them, or build without --packages")
    lacking = set(listed("host", "part", "some", "tool", "script")) - {path.name.split("_")[0] for path in folder.glob("*/*.deb")}
    if lacking:
        raise Failure(f"{folder} lacks {', '.join(sorted(lacking))}, which image/packages lists: build without --packages")
