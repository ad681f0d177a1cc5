"""The steps of ./check full. Together they run all that ./check does, and no test twice on the same build."""
import re
from functools import partial
from pathlib import Path

from . import sources
from .arm64 import check_arm64
from .builds import BUILDS, GCC_SANITIZERS, RELEASE, SANITIZERS, Build, make, programs
from .commands import CORES, ROOT
from .report import Report
from .steps import Step
from .suites import WORKERS, files_in, prepare_pytest, run_meson_tests, run_pytest, simulate

NOTES = BUILDS / "passed"
# The integration tests in pieces that should take 20 minutes or less on two cores. A file belongs to the first piece that matches its name after "test_".
PIECES = {
    "hosts-postgres": r"hosts_(docs_)?postgres",
    "manual": r"(hosts_)?docs|entrance_docs|demo|manual",
    "host-image": r"host_|hosts_(update|install|assemble)",
    "hosts-fleet": r"hosts_(fleet|healing|failover|endings|embedded|events|volumes|copies|deploy|applications|sealed)",
    "hosts-cluster": r"hosts_(cluster|clients|addresses|ipv6|network|secure|safety|people|settings)",
    "hosts-recovery": r"hosts_recovery",
    "hosts-other": r"hosts_",
    "copies-faults": r"copies_faults",
    "copies-databases": r"copies_databases",
    "copies": r"copies|volume",
    "applications": r"deploy|dry_runs",
    "local-machines": r"entrance|sealed|machines",
    "fleet": r"fleet",
    "containers": r"container|engine",
    "images": r"image|build|registr|stock_(?!etcd)|compose",
    "store-and-rest": r"",
}
ONLY_FULL = {"hosts-postgres"}  # all their tests are marked `full`


def piece_of(file: Path) -> str:
    return next(name for name, pattern in PIECES.items() if re.match(pattern, file.name.removeprefix("test_")))


def unit_tests(build: Build, suites: list[str], report: Report) -> None:
    if make(report, build):
        for suite in suites:
            run_meson_tests(report, build, suite)


def simulations(build: Build, seeds: tuple[int, int, int], report: Report) -> None:
    if make(report, build, programs):
        simulate(report, build, *seeds)


def pytest_step(name: str, build: Build, files: list[Path], *options: str, workers: int = 1) -> Step:
    def run(report: Report) -> None:
        if make(report, build, programs) and prepare_pytest(report):
            run_pytest(report, name, build, *(str(file.relative_to(ROOT)) for file in files), *options, workers=workers)

    return Step(name, run, lambda: sources.of_tests(files))


def all_steps() -> list[Step]:
    """The quick ones come first."""
    pieces = {name: [file for file in files_in("integration") if piece_of(file) == name] for name in PIECES}
    return [
        Step("unit-sanitizers", partial(unit_tests, SANITIZERS, ["unit"]), sources.of_programs),
        Step("unit-release", partial(unit_tests, RELEASE, ["unit", "damage"]), sources.of_programs),
        Step("unit-gcc-sanitizers", partial(unit_tests, GCC_SANITIZERS, ["unit"]), sources.of_programs),
        Step("unit-arm64", check_arm64, sources.of_programs),
        Step("simulations", partial(simulations, RELEASE, (2000, 5000, 2000)), sources.of_programs),
        Step("simulations-sanitizers", partial(simulations, SANITIZERS, (100, 100, 50)), sources.of_programs),
        *(pytest_step(name, RELEASE, files, "--full", workers=WORKERS) for name, files in pieces.items() if files),
        # Only these find faults of memory in the daemons' input and output. More seeds and sizes would reach no other code.
        *(pytest_step(f"{name}-sanitizers", SANITIZERS, files, "--full" if name in ONLY_FULL else "--variants", workers=CORES + 1)
          for name, files in pieces.items() if files),
        *(pytest_step(f"{folder}-{file.stem.removeprefix('test_').replace('_', '-')}", RELEASE, [file])
          for folder in ("full", "image") for file in files_in(folder)),
    ]
