"""Builds the packages of one system and architecture in a new Debian root.

The root sees nothing of this machine's files, user or environment, and the source always has the same path there. So the bytes of the packages depend
only on the commit and on the versions of Debian's packages, which are listed beside them."""
import shutil
import subprocess
import tempfile
from pathlib import Path

from hostimage.common import DEBIAN_RELEASES, Failure, put
from hostimage.roots import make_root

from .source import Source

SYSTEMS = {f"debian-{number}": name for name, number in DEBIAN_RELEASES.items()}  # by the names of their folders, as setup looks for them
TARGETS = [f"{system}/{architecture}" for system in SYSTEMS for architecture in ("amd64", "arm64")]
BUILT_WITH = "built-with.tsv"
UNPACK = "mkdir -p /build/faering; cd /build/faering; tar -xf /source.tar --strip-components=1"
CROSS = "tools/install-packages cross; python3 -B tools/arm64.py /build/arm64; export FAERING_CROSS=/build/arm64"
LIST = "dpkg-query --show; [ ! -d /build/arm64 ] || cat /build/arm64/root/DEBIAN/versions"


def build(source: Source, target: str, folder: Path) -> None:
    """Puts the .deb files and BUILT_WITH into `folder`."""
    system, architecture = target.split("/")
    print(f"building the packages for {target}", flush=True)
    with tempfile.TemporaryDirectory(prefix="faering-release-", dir="/var/tmp") as work:
        root = make_root(Path(work, "root"), SYSTEMS[system], ["ca-certificates"])
        source.archive(root.path / "source.tar")
        script = "\n".join([UNPACK, *([CROSS] if architecture == "arm64" else []), "tools/build-debs /build/out"])
        if subprocess.run(root.command("sh", "-ec", script, network=True), stdin=subprocess.DEVNULL, check=False).returncode:
            raise Failure(f"the packages for {target} could not be built; the reason is above")
        shutil.copytree(root.path / "build/out", folder, dirs_exist_ok=True)
        put(folder / BUILT_WITH, root.sh(LIST))


def add_to_repository(built: Path, repository: Path) -> None:
    """Each architecture's build also makes the packages that are for all. These must agree, or a rebuild could not confirm the release."""
    repository.mkdir(parents=True, exist_ok=True)
    for package in built.glob("*.deb"):
        there = repository / package.name
        if there.exists() and there.read_bytes() != package.read_bytes():
            raise Failure(f"the builds for amd64 and arm64 have made different {package.name}. Remove {built.parent}, so that both are made again")
        shutil.copyfile(package, there)
