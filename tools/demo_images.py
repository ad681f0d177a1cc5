"""Makes small container images from Debian's packages, without a registry. Needs root.

The packages are downloaded and unpacked in a temporary folder, so nothing is installed. They are those of Debian 13 on every host.
An image has busybox, the programs that it names and the libraries that these load.
"""
import hashlib
import os
import re
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from hostimage.common import ROOT, link, put, run
from hostimage.packages import Apt

POSTGRES = "usr/lib/postgresql/17"
START_POSTGRES = ROOT / "data/examples/demo/start-postgres"
START_HTTPD = ROOT / "data/examples/demo/start-httpd"
USER_ID = 999
UNUSED_LIBRARIES = re.compile(r"llvm|z3|perl")  # large, and only for PostgreSQL's compiler and Debian's scripts


@dataclass(frozen=True)
class Image:
    name: str
    packages: tuple[str, ...]
    programs: tuple[str, ...]  # these and `files` are relative to the root
    settings: tuple[str, ...]  # lines of a Dockerfile, for "docker import --change"
    files: tuple[str, ...] = ()
    script: Path | None = None  # is copied to /usr/bin
    user: str = "app"
    data: str = "data"  # a folder that belongs to `user`

    def import_command(self) -> list[str]:
        """Reads the archive from standard input."""
        return ["docker", "import", *(f"--change={line}" for line in self.settings), "-", self.name]


DEMO = (
    Image("debian-postgres", ("postgresql-17", "postgresql-client-17", "tzdata"),
          tuple(f"{POSTGRES}/bin/{name}" for name in ("postgres", "initdb", "pg_isready", "psql")),
          (f"ENV PATH=/{POSTGRES}/bin:/usr/bin PGDATA=/var/lib/postgresql/data", "USER postgres", "STOPSIGNAL SIGINT", 'CMD ["start-postgres"]'),
          files=(f"{POSTGRES}/lib/plpgsql.so", f"{POSTGRES}/lib/dict_snowball.so", "usr/share/postgresql/17", "usr/share/zoneinfo/Etc"),
          script=START_POSTGRES, user="postgres", data="var/lib/postgresql/data"),
    Image("debian-httpd", ("postgresql-client-17",), (f"{POSTGRES}/bin/psql",),
          (f"ENV PATH=/{POSTGRES}/bin:/usr/bin", 'CMD ["start-httpd"]'), script=START_HTTPD),
)


def make_root(root: Path) -> None:
    for name in ("bin", "lib", "lib64"):
        (root / "usr" / name).mkdir(parents=True)
        link(root / name, f"usr/{name}")


def unpack(names: set[str], work: Path) -> Path:
    """Returns a root with these packages and the libraries that they depend on."""
    apt, root = Apt(work / "apt"), work / "debian"
    libraries = {name for name in apt.resolve(sorted(names)) if "lib" in name and not UNUSED_LIBRARIES.search(name)}
    apt.download(names | libraries, work / "packages")
    make_root(root)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(lambda package: run("dpkg-deb", "--extract", package, root), (work / "packages").iterdir()))
    return root


def pack(image: Image, debian: Path, root: Path, archive: Path) -> None:
    busybox = ("chroot", str(debian), "/usr/bin/busybox")
    loaded = "".join(run(*busybox, "env", "LD_TRACE_LOADED_OBJECTS=1", f"/{program}") for program in image.programs)
    make_root(root)
    for name in {"usr/bin/busybox", *image.programs, *image.files, *re.findall(r"\s/(\S+) \(0x", loaded)}:
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        run("cp", "--recursive", "-H", debian / name, root / name)
    for name in set(run(*busybox, "--list").split()) - {"busybox"}:
        link(root / "usr/bin" / name, "busybox")
    if image.script:
        put(root / "usr/bin" / image.script.name, image.script.read_bytes(), 0o755)
    put(root / "etc/passwd", f"root:x:0:0::/:/bin/sh\n{image.user}:x:{USER_ID}:{USER_ID}::/:/bin/sh\n")
    for name, mode in (("tmp", 0o1777), ("run/postgresql", 0o1777), (image.data, 0o700)):
        (root / name).mkdir(parents=True)
        (root / name).chmod(mode)
    link(root / "var/run", "../run")
    os.chown(root / image.data, USER_ID, USER_ID)
    run("tar", "--create", "--numeric-owner", "--file", archive, "--directory", root, ".")


def archive_of(image: Image, build: Path) -> Path:
    """Its name changes with everything here that decides the content."""
    recipe = Path(__file__).read_bytes() + repr(image).encode() + (image.script.read_bytes() if image.script else b"")
    return build / "demo-images" / image.name.partition(":")[0] / f"{hashlib.sha256(recipe).hexdigest()[:16]}.tar"


def make(images: tuple[Image, ...], build: Path) -> None:
    """Makes the archives that the build folder lacks. One appears only when it is complete."""
    missing = [image for image in images if not archive_of(image, build).exists()]
    if not missing:
        return
    umask = os.umask(0o022)
    try:
        with tempfile.TemporaryDirectory(prefix="demo-images-", dir=build) as folder:
            work = Path(folder)
            debian = unpack({"busybox-static"}.union(*(image.packages for image in missing)), work)
            for image in missing:
                archive = archive_of(image, build)
                pack(image, debian, work / image.name, work / "image.tar")
                shutil.rmtree(archive.parent, ignore_errors=True)
                archive.parent.mkdir(parents=True)
                (work / "image.tar").rename(archive)
    finally:
        os.umask(umask)
