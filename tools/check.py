#!/usr/bin/env python3
"""Runs the project's tests.

./check               unit tests under sanitizers, simulations and integration tests; needs root
./check quick         unit tests of an unoptimised build; needs neither root nor network
./check full          all tests, with more seeds and builds; it skips the steps that have passed with today's files
./check full STEP…    only these steps, also if they have passed; ./check full --list shows all steps and their state
./check arm64         unit tests for arm64 under qemu-user; a step of ./check full
./check fuzz [NAME…]  runs each fuzzer, or these, for a minute under libFuzzer
./check mutants       plants faults one at a time and shows that the simulations find each
./check TEST…         only these files, or single tests (FILE::NAME), of tests/integration, tests/full or tests/image
./check stress TEST…  the same beside busy loops, 20 times or for ten minutes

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
from checks.builds import QUICK, RELEASE, SANITIZERS, Build, make, programs
from checks.commands import CORES, ROOT, interrupt
from checks.full import NOTES, all_steps
from checks.fuzz import check_fuzzers, fuzzer_names
from checks.report import Report
from checks.steps import run_step, run_steps, state_of
from checks.stress import stress
from checks.suites import BOOTS_MACHINES, compile_tests, files_in, prepare_pytest, pytest_command, run_meson_tests, run_program, run_pytest, simulate

SPARE_TIME = 0.1  # a weight: it gets the cores when the tests leave them idle
FEW_REPETITIONS = {"FUZZ_MUTATIONS": "200", "FEW_SEEDS": "1"}  # ./check full has all


def side_by_side(*jobs: Callable[[], object]) -> list[object]:
    with ThreadPoolExecutor(len(jobs)) as pool:
        return [job.result() for job in [pool.submit(job) for job in jobs]]


def check_quick(report: Report) -> None:
    if make(report, QUICK):
        run_meson_tests(report, QUICK, "unit", 4 * CORES, FEW_REPETITIONS)  # the tests of the supervisor mostly wait


def build_and_simulate(report: Report) -> bool:
    """What has no time limit, and so can use the cores while the integration tests wait. False: the build has failed."""
    built = make(report, SANITIZERS, jobs=SPARE_TIME)
    simulate(report, RELEASE, 20, 30, 50)  # under sanitizers, some seeds of each are among the unit tests
    return built


def run_files(report: Report, what: str, boot_machines: bool) -> None:
    files = [file for file in files_in("integration") if bool(BOOTS_MACHINES.match(file.name)) == boot_machines]
    run_pytest(report, what, RELEASE, *(str(file.relative_to(ROOT)) for file in files))


def check_all(report: Report) -> None:
    side_by_side(lambda: make(report, RELEASE, programs), lambda: prepare_pytest(report) and compile_tests(report))
    if report.failures:
        return
    built, *_ = side_by_side(lambda: build_and_simulate(report), lambda: run_files(report, "tests of machines", True),
                             lambda: run_files(report, "tests of programs", False))
    if built:
        run_meson_tests(report, SANITIZERS, "unit", CORES + 1, FEW_REPETITIONS)


def check_full(report: Report, names: list[str], refuse: Callable[[str], object]) -> None:
    steps = {step.name: step for step in all_steps()}
    if unknown := [name for name in names if name not in steps]:
        refuse(f"there is no step {unknown[0]}; the steps are:\n  " + "\n  ".join(steps))
    for name in names:
        run_step(report, steps[name], NOTES)
    if not names:
        run_steps(report, list(steps.values()), NOTES)


def with_all_marks(tests: list[str]) -> list[str]:
    """Who names a test wants it to run, however it is marked."""
    return [*tests, "--full"] if tests[0].startswith("tests/integration") else tests


def check_stress(report: Report, build: Build, tests: list[str]) -> None:
    if make(report, build, programs) and prepare_pytest(report):
        stress(report, lambda number: run_pytest(report, f"stress, round {number}", build, *with_all_marks(tests), workers=1))


def check_some(report: Report, build: Build, tests: list[str]) -> int:
    """pytest takes the place of this program, and prints the results itself."""
    if not make(report, build, programs):
        return report.finish()
    command, env = pytest_command(build)
    os.execve(command[0], [*command, *with_all_marks(tests)], {**os.environ, **env})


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
        check_all(report)


def main() -> int:
    builds = {build.name: build for build in (RELEASE, SANITIZERS)}
    parser = argparse.ArgumentParser(prog="./check", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", nargs="*", default=["all"], metavar="quick|full|arm64|fuzz|mutants|stress|TEST")
    parser.add_argument("--build", choices=builds, help="the build that TEST runs on (default: release)")
    parser.add_argument("--list", action="store_true", help="with full: show the steps and which have passed, and run none")
    arguments = parser.parse_intermixed_args()
    what, *more = arguments.what
    build = builds[arguments.build or RELEASE.name]
    report = Report()
    os.chdir(ROOT)
    if arguments.list and arguments.what != ["full"]:
        parser.error("--list goes with full only, and without a step")
    if all(word.startswith("tests/") for word in arguments.what):
        return check_some(report, build, arguments.what)
    if what not in ("full", "fuzz", "stress") and (more or what not in ("quick", "all", "arm64", "mutants")):
        parser.error(f"give one of quick, full, arm64, fuzz, mutants and stress, or paths that begin with tests/, not: {' '.join(arguments.what)}")
    if arguments.build and what != "stress":
        parser.error("--build goes with TEST only")
    if arguments.list:
        for step in all_steps():
            print(f"{step.name}: {state_of(step, NOTES)[1]}")
        return 0
    if what == "stress":
        if not more or not all(word.startswith("tests/") and os.path.exists(word.partition("::")[0]) for word in more):
            parser.error("stress needs files below tests/ that exist, or single tests (FILE::NAME) of them")
        check_stress(report, build, more)
    elif what == "fuzz":
        if unknown := [name for name in more if name not in fuzzer_names()]:
            parser.error(f"there is no fuzzer {unknown[0]}; the fuzzers are: {' '.join(fuzzer_names())}")
        check_fuzzers(report, more or fuzzer_names())
    elif what == "full":
        check_full(report, more, parser.error)
    else:
        check(report, what)
    return report.finish()


if __name__ == "__main__":
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: interrupt())
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("\n./check: interrupted", file=sys.stderr)
        sys.exit(128 + signal.SIGINT)
