"""The forms of ./check that run for each change: the plain one, the rest of .ci/run, and those for some features."""
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from .builds import QUICK, RELEASE, SANITIZERS, Build, make, programs
from .commands import CORES
from .features import end_to_end_tests, feature_of, further_tests, tests_of
from .report import Report
from .selection import unit_tests_of
from .suites import compile_tests, lint, prepare_pytest, run_files, run_meson_tests, simulate

SPARE_TIME = 0.1  # a weight: it gets the cores when the tests leave them idle
FEW_REPETITIONS = {"FUZZ_MUTATIONS": "200", "FEW_SEEDS": "1"}  # ./check full has all
SEEDS = (20, 30, 50)  # of the simulations; under sanitizers, some seeds of each are among the unit tests


def side_by_side(*jobs: Callable[[], object]) -> list[object]:
    with ThreadPoolExecutor(len(jobs)) as pool:
        return [job.result() for job in [pool.submit(job) for job in jobs]]


def prepare(report: Report, build: Build) -> bool:
    """Makes all that the integration tests need."""
    built, unpacked, _ = side_by_side(lambda: make(report, build, programs), lambda: prepare_pytest(report), lambda: compile_tests(report))
    return bool(built and unpacked)


def integrate(report: Report, build: Build, files: Sequence[Path], meanwhile: Callable[[], bool]) -> bool:
    """`meanwhile` has no time limit, and so can use the cores while the tests wait. Returns its result."""
    result, _ = side_by_side(meanwhile, lambda: run_files(report, "integration tests", build, files))
    return bool(result)


def run_unit_tests(report: Report, build: Build, *names: str) -> None:
    jobs = CORES + 1 if build is SANITIZERS else 4 * CORES  # the tests of the supervisor mostly wait
    run_meson_tests(report, build, "unit", jobs, FEW_REPETITIONS, options=names)


def check_quick(report: Report) -> None:
    if make(report, QUICK):
        run_unit_tests(report, QUICK)


def check_plain(report: Report) -> None:
    def meanwhile() -> bool:
        simulate(report, QUICK, *SEEDS, jobs=SPARE_TIME)
        return make(report, QUICK, jobs=SPARE_TIME)

    if prepare(report, QUICK) and integrate(report, QUICK, end_to_end_tests(), meanwhile):
        run_unit_tests(report, QUICK)


def check_further(report: Report) -> None:
    def meanwhile() -> bool:
        simulate(report, RELEASE, *SEEDS, jobs=SPARE_TIME)
        if not make(report, SANITIZERS, jobs=SPARE_TIME):
            return False
        lint(report, jobs=SPARE_TIME)
        return True

    if prepare(report, RELEASE) and integrate(report, RELEASE, further_tests(), meanwhile):
        run_unit_tests(report, SANITIZERS)


def check_features(report: Report, build: Build, names: Sequence[str]) -> None:
    if not prepare(report, build):
        return
    units = unit_tests_of(names, build)
    if units and make(report, build, lambda _: [target for targets in units.values() for target in targets]):
        run_unit_tests(report, build, *units)
    simulate(report, build, *SEEDS, features=names)
    run_files(report, f"tests of {', '.join(names)}", build, sorted({file for name in names for file in tests_of(name)}), "--variants")


def check_changed(report: Report, build: Build, files: Sequence[str]) -> None:
    reasons = {feature_of(file): file for file in reversed(files)}
    for name, file in reasons.items():
        report.say(f"{f'./check {name}' if name else 'a plain ./check'} runs, because {file} has changed")
    if None in reasons:
        check_plain(report)
    if names := sorted(name for name in reasons if name):
        check_features(report, build, names)
