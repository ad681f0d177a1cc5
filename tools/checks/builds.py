"""The builds that ./check and ./demo make in build-check/, and how they make them."""
import json
import os
import re
import shlex
import shutil
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from hostimage.common import RELEASE_OPTIONS

from .commands import CORES, ROOT, run, shown
from .report import Report

BUILDS = ROOT / ("build-check" if os.geteuid() == 0 else "build-check-user")  # a user cannot change what sudo has made
GCC, CLANG = (shlex.quote(str(ROOT / "tools/checks" / name)) for name in ("gcc", "clang"))  # see the script "compile" there
# Of the test programs these are always needed, by the integration tests on a host.
HOST_TESTS = ("systemd-supervisor", "unit-manager-systemd")
SANITIZE = ("-Db_sanitize=address,undefined", "-Db_lundef=false")
ONE_THREAD = "-Dc_link_args=-Wl,--threads=1"  # for lld, as ninja keeps the cores busy


@dataclass(frozen=True)
class Build:
    name: str
    compiler: str
    options: tuple[str, ...]
    linker: str = "lld"  # hundreds of test programs are linked, and GNU ld takes several times as long
    precompiles: bool = False

    @property
    def folder(self) -> Path:
        return BUILDS / self.name


RELEASE = Build("release", GCC, RELEASE_OPTIONS, "bfd")
# Optimising this one would take longer than it saves in the tests. Its plain char is unsigned, as on arm64.
# Without -no-pie, each start of `faering` would relocate 330,000 pointers, most of them for the sanitizers.
SANITIZERS = Build("sanitizers", CLANG, (*SANITIZE, "-Doptimization=0", "-Ddebug=false", "-Dc_link_args=-no-pie",
                   "-Dc_args=-gline-tables-only -fno-sanitize-recover=all -funsigned-char"), precompiles=True)
# With sanitizers and the optimiser together, gcc warns of code that it has made up itself.
GCC_SANITIZERS = Build("gcc-sanitizers", GCC, (*SANITIZE, "-Doptimization=1", "-Dwerror=false"))
# The demo does not wait for lld to be installed. The compiler's script uses it once it is there.
QUICK = Build("quick", GCC, ("-Doptimization=0", "-Ddebug=false"), "bfd", precompiles=True)


def configure(report: Report, build: Build) -> bool:
    """A folder that was configured in another way is made again."""
    # Without tests=enabled, a machine that lacks cmocka would have no unit tests, and would pass.
    command: list[str | Path] = ["meson", "setup", "-Dtests=enabled", *build.options, build.folder]
    env = {"CC": build.compiler, "CC_LD": build.linker}
    line = shown([*(f"{name}={value}" for name, value in env.items()), *command])
    record = build.folder / "configured-by"
    if record.exists() and record.read_text() == line:
        return True
    shutil.rmtree(build.folder, ignore_errors=True)
    code, output = run(command, env)
    if code:
        report.fail(f"configuring the build {build.name}", output, line)
        return False
    record.write_text(line)
    return True


def introspect(build: Build, subject: str) -> list[dict[str, Any]]:
    """meson's list of the "targets" or the "tests"."""
    run(["ninja", "-C", build.folder, "build.ninja"])  # the list may be older than the sources
    return json.loads((build.folder / f"meson-info/intro-{subject}.json").read_text())


def programs(build: Build) -> list[str]:
    """All targets but the unit tests and fuzzers."""
    return [os.path.relpath(name, build.folder) for target in introspect(build, "targets") for name in target["filename"]
            if not re.match("(test|fuzz)-", target["name"]) or target["name"].endswith(HOST_TESTS)]


def product(build: Build) -> list[str]:
    """What is installed on a machine."""
    return [os.path.relpath(name, build.folder) for target in introspect(build, "targets") for name in target["filename"] if target["installed"]]


def make(report: Report, build: Build, targets: Callable[[Build], list[str]] | None = None, jobs: float = CORES) -> bool:
    """`targets` lists what to build, if not everything. `jobs`: its weight among the things that run at the same time."""
    with report.step(f"build {build.name}") as progress, tempfile.TemporaryDirectory(prefix="check-") as precompiled:
        def take(line: str) -> bool:
            found = re.match(r"\[(\d+/\d+)\] ", line)
            if found:
                progress(found[1])
            return bool(found)

        if not configure(report, build):
            return False
        command: list[str | Path] = ["ninja", "-C", build.folder]
        code, output = run([*command, "-j", str(CORES), *(targets(build) if targets else [])],
                           {"NINJA_STATUS": "[%f/%t] ", "FAERING_PRECOMPILED": precompiled if build.precompiles else ""}, take, jobs)
        if code:
            report.fail(f"building {build.name}", output, shown(command))
        return not code
