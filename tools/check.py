#!/usr/bin/env python3
"""Runs the project's tests.

./check                   one quick build, the unit tests, the simulations, and each feature from end to end; needs root
./check quick             only the unit tests; needs neither root nor network
./check FEATURE…          the unit tests, simulations and integration tests of these features, with the variants
./check changed [COMMIT]  that for each feature whose files differ from COMMIT (default: HEAD), and ./check for the files that all share
./check further           the rest of .ci/run: the other integration tests on an optimised build, unit tests under sanitizers, and lint
./check full              all tests, with more seeds and builds; it skips the steps that have passed and still count for a release
./check full STEP…        only these steps, also if they have passed; ./check full --list shows all steps and their state
./check arm64             unit tests for arm64 under qemu-user; a step of ./check full
./check fuzz [NAME…]      runs each fuzzer, or these, for a minute under libFuzzer
./check mutants           plants faults one at a time and shows that the simulations find each
./check TEST…             only these files, or single tests (FILE::NAME), of tests/integration, tests/full or tests/image
./check stress TEST…      the same beside busy loops, 20 times or for ten minutes

The last line is "N passed, N failed", followed by ", N skipped" if there were any. Each skipped test is printed with its reason, and
each failed one with the command that repeats it.
"""
import argparse
import os
import signal
import sys
import textwrap
from collections.abc import Callable
from typing import NoReturn

from checks.arm64 import check_arm64
from checks.builds import QUICK, RELEASE, SANITIZERS, Build, make, programs
from checks.commands import ROOT, interrupt
from checks.everyday import check_changed, check_features, check_further, check_plain, check_quick
from checks.features import all_names
from checks.full import NOTES, all_steps
from checks.fuzz import check_fuzzers, fuzzer_names
from checks.report import Report
from checks.selection import changed_files
from checks.steps import run_step, run_steps, state_of
from checks.stress import stress
from checks.suites import prepare_pytest, pytest_command, run_program, run_pytest
from hostimage.common import Failure


def read_change(words: list[str], refuse: Callable[[str], NoReturn]) -> list[str]:
    commit, *more = words or ["HEAD"]
    if more:
        refuse("changed takes one commit")
    try:
        files = changed_files(commit)
    except Failure as failure:
        refuse(f"git cannot compare the files with {commit}: {str(failure).splitlines()[1]}")
    if not files:
        refuse(f"no file differs from {commit}. Name the commit before your change, as in: ./check changed HEAD~3")
    return files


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
    elif what == "further":
        check_further(report)
    elif what == "arm64":
        check_arm64(report)
    elif what == "mutants":
        run_program(report, "mutants of the store", [sys.executable, ROOT / "tests/sim/mutants.py"])
        run_program(report, "mutants of fleet", [sys.executable, ROOT / "tests/sim-fleet/mutants.py"])
        run_program(report, "mutants of faering cluster", [sys.executable, ROOT / "tests/sim-cluster/mutants.py"])
    else:
        check_plain(report)


def main() -> int:
    builds = {build.name: build for build in (QUICK, RELEASE, SANITIZERS)}
    features = textwrap.fill(f"The features are: {' '.join(all_names())}", 120, break_on_hyphens=False)
    parser = argparse.ArgumentParser(prog="./check", description=__doc__, epilog=features, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", nargs="*", default=["all"], metavar="WHAT")
    parser.add_argument("--build", choices=builds, help="the build that FEATURE or TEST runs on (default: quick; release for tests/full and tests/image)")
    parser.add_argument("--list", action="store_true", help="with full: show the steps and which have passed, and run none")
    arguments = parser.parse_intermixed_args()
    what, *more = arguments.what
    build = builds.get(arguments.build) or (RELEASE if any(word.startswith(("tests/full", "tests/image")) for word in arguments.what) else QUICK)
    report = Report()
    os.chdir(ROOT)
    if arguments.list and arguments.what != ["full"]:
        parser.error("--list goes with full only, and without a step")
    if all(word.startswith("tests/") for word in arguments.what):
        if missing := [word for word in arguments.what if not os.path.exists(word.partition("::")[0])]:
            parser.error(f"there is no test {missing[0]}")
        return check_some(report, build, arguments.what)
    if set(arguments.what) <= set(all_names()):
        check_features(report, build, arguments.what)
        return report.finish()
    if what not in ("changed", "full", "fuzz", "stress") and (more or what not in ("quick", "all", "further", "arm64", "mutants")):
        wrong = [word for word in arguments.what if word not in all_names()]
        parser.error("give features, paths that begin with tests/, or one of quick, changed, further, full, arm64, fuzz, mutants and stress, "
                     f"not: {' '.join(wrong)}\n{features}")
    if arguments.build and what not in ("changed", "stress"):
        parser.error("--build goes with FEATURE, changed and TEST only")
    if arguments.list:
        for step in all_steps():
            print(f"{step.name}: {'candidate' if step.owns else 'exact'}; {state_of(step, NOTES)[1]}")
        return 0
    if what == "stress":
        if not more or not all(word.startswith("tests/") and os.path.exists(word.partition("::")[0]) for word in more):
            parser.error("stress needs files below tests/ that exist, or single tests (FILE::NAME) of them")
        check_stress(report, build, more)
    elif what == "changed":
        check_changed(report, build, read_change(more, parser.error))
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
