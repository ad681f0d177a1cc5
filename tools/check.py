#!/usr/bin/env python3
"""Runs the project's tests.

./check          unit tests under sanitizers, simulations and integration tests; needs root
./check quick    unit tests of an unoptimised build; needs neither root nor network
./check full     all of ./check with more seeds and builds; then packages, Debian's kernel and the host image in QEMU
./check arm64    unit tests for arm64 under qemu-user; a part of ./check full
./check mutants  plants faults one at a time and shows that the simulations find each
./check TEST…    only these files, or single tests (FILE::NAME), of tests/integration, tests/full or tests/image

The last line is "N passed, N failed", followed by ", N skipped" if there were any. Each skipped test is printed with its reason, and
each failed one with the command that repeats it.
"""
import argparse
import os
import signal
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from checks.arm64 import check_arm64
from checks.builds import GCC_SANITIZERS, QUICK, RELEASE, SANITIZERS, Build, make
from checks.commands import CORES, ROOT, interrupt
from checks.report import Report
from checks.suites import STOCK, pytest_command, run_meson_tests, run_program, run_pytest, simulate


def side_by_side(*jobs: Callable[[], object]) -> list[object]:
    with ThreadPoolExecutor(len(jobs)) as pool:
        return [job.result() for job in [pool.submit(job) for job in jobs]]


def check_quick(report: Report) -> None:
    if make(report, QUICK):
        run_meson_tests(report, QUICK, "unit", 4 * CORES, {"FUZZ_MUTATIONS": "200"})  # the tests of the supervisor mostly wait


def build_and_simulate(report: Report, full: bool) -> bool:
    """What has no time limit, and so can use the cores while the integration tests wait. False: the build has failed."""
    built = make(report, SANITIZERS)
    if built:
        simulate(report, SANITIZERS, *((100, 100, 50) if full else (20, 30, 10)))
    simulate(report, RELEASE, *((2000, 5000, 2000) if full else (1000, 1000, 300)))
    return built


def check_more(report: Report) -> None:
    """What ./check full adds."""
    run_meson_tests(report, RELEASE, "unit")
    if make(report, GCC_SANITIZERS):
        run_meson_tests(report, GCC_SANITIZERS, "unit")
    check_arm64(report)
    run_pytest(report, "integration tests under sanitizers", SANITIZERS, "tests/integration", workers=2 * CORES)
    run_pytest(report, "packages, kernel and Debian 13", RELEASE, "tests/full", workers=1)
    run_pytest(report, "the host image in QEMU", RELEASE, "tests/image", workers=1)


def check_all(report: Report, full: bool) -> None:
    side_by_side(lambda: make(report, RELEASE, unit_tests=full),
                 lambda: run_program(report, "unpacking etcd and Docker's clients", [ROOT / "tools/stock-programs", STOCK]))
    if report.failures:
        return
    built, _ = side_by_side(lambda: build_and_simulate(report, full),
                            lambda: run_pytest(report, "integration tests", RELEASE, "tests/integration", *(["--full"] if full else [])))
    if not built:
        return
    side_by_side(lambda: run_meson_tests(report, SANITIZERS, "unit", CORES + 1), lambda: run_meson_tests(report, RELEASE, "damage"))
    if full:
        check_more(report)


def check_some(report: Report, build: Build, tests: list[str]) -> int:
    """pytest takes the place of this program, and prints the results itself."""
    if not make(report, build, unit_tests=False):
        return report.finish()
    command, env = pytest_command(build)
    full = ["--full"] if tests[0].startswith("tests/integration") else []
    os.execve(command[0], [*command, *full, *tests], {**os.environ, **env})


def check(report: Report, what: str) -> None:
    if what == "quick":
        check_quick(report)
    elif what == "arm64":
        check_arm64(report)
    elif what == "mutants":
        run_program(report, "mutants of the store", [sys.executable, ROOT / "tests/sim/mutants.py"])
        run_program(report, "mutants of fleet", [sys.executable, ROOT / "tests/sim-fleet/mutants.py"])
        run_program(report, "mutants of faering cluster", [sys.executable, ROOT / "tests/sim-cluster/mutants.py"])
    else:
        check_all(report, what == "full")


def main() -> int:
    builds = {build.name: build for build in (RELEASE, SANITIZERS)}
    parser = argparse.ArgumentParser(prog="./check", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", nargs="*", default=["all"], metavar="quick|full|arm64|mutants|TEST")
    parser.add_argument("--build", choices=builds, help="the build that TEST runs on (default: release)")
    arguments = parser.parse_args()
    report = Report()
    os.chdir(ROOT)
    if all(word.startswith("tests/") for word in arguments.what):
        return check_some(report, builds[arguments.build or RELEASE.name], arguments.what)
    if len(arguments.what) > 1 or arguments.what[0] not in ("quick", "all", "full", "arm64", "mutants"):
        parser.error(f"give one of quick, full, arm64 and mutants, or paths that begin with tests/, not: {' '.join(arguments.what)}")
    if arguments.build:
        parser.error("--build goes with TEST only")
    check(report, arguments.what[0])
    return report.finish()


if __name__ == "__main__":
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: interrupt())
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("\n./check: interrupted", file=sys.stderr)
        sys.exit(128 + signal.SIGINT)
