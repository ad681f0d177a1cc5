"""Debian's packages, unpacked. Their own programs make the image, so its bytes do not depend on the tools of the machine that builds."""
import os
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from .common import regular_files, run

LIBRARIES = "usr/lib/x86_64-linux-gnu"
LOADER = f"{LIBRARIES}/ld-linux-x86-64.so.2"


@dataclass
class Package:
    name: str
    version: str
    files: list[str]  # and folders, each before its contents; relative to the root


class Debian:
    """`root` has the files of all packages, `host` lists the packages of the image, and `time` is that of their newest file."""

    def __init__(self, packages: Path, root: Path) -> None:
        self.root = root
        root.mkdir()
        with ThreadPoolExecutor(os.cpu_count()) as pool:
            self.host = list(pool.map(self.unpack, sorted(packages.glob("host/*.deb"))))
            list(pool.map(self.unpack, sorted(packages.glob("tools/*.deb"))))
        self.time = int(max(path.stat().st_mtime for path in regular_files(root / "usr")))
        self.kernel, self.cloud_kernel = sorted(os.listdir(root / "usr/lib/modules"), key=lambda name: "cloud" in name)

    def unpack(self, file: Path) -> Package:
        name, version = run("dpkg-deb", "--show", file).split()
        listing = run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -xv --numeric-owner --quoting-style=literal -C "$1"',
                      file, self.root)
        return Package(name.split(":")[0], version, [os.path.normpath(line) for line in listing.splitlines()])

    def run(self, program: str, *arguments: str | Path, text: str = "") -> str:
        """Runs usr/`program` with its own loader and libraries, which needs no chroot and no mounts."""
        libraries = self.root / LIBRARIES
        env = {"SOURCE_DATE_EPOCH": str(self.time), "TZ": "UTC", "GCONV_PATH": str(libraries / "gconv")}
        return run(self.root / LOADER, "--library-path", f"{libraries}:{libraries}/systemd", self.root / "usr" / program, *arguments,
                   env=env, text=text)
