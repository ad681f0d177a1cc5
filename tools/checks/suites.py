"""Runs each kind of test for ./check, and reports every result."""
import json
import re
import shlex
import sys
import tempfile
from collections.abc import Collection, Sequence
from pathlib import Path

from .builds import BUILDS, QUICK, SANITIZERS, Build
from .commands import CORES, ROOT, run, shown
from .report import Report

STOCK = BUILDS / "stock"
# tests/integration/sanitizers.py has the reason for intercept_tls_get_addr.
SANITIZER_OPTIONS = {"ASAN_OPTIONS": "detect_leaks=1:abort_on_error=1:intercept_tls_get_addr=0", "UBSAN_OPTIONS": "halt_on_error=1:print_stacktrace=1"}
# Integration tests mostly wait, so several files run at once. A file that boots machines uses about a third of a core. With more files at once
# nothing is gained, and each gets so little of the processor that a daemon's time limit runs out. See also pytest_seats.py.
SEATS_OF_A_CORE = 3
WORKERS = min(SEATS_OF_A_CORE * CORES, 8)
EVENT = "check-event "  # see pytest_events.py


def run_program(report: Report, what: str, command: list[str | Path], env: dict[str, str] | None = None, jobs: float = CORES) -> bool:
    """One program that passes or fails as a whole."""
    with report.step(what):
        code, output = run(command, env, jobs=jobs)
    if code:
        report.fail(what, output, shown(command))
    else:
        report.succeed()
    return not code


def lint(report: Report, *options: str, jobs: float = CORES) -> None:
    """The build with sanitizers says how clang compiles each file."""
    run_program(report, "lint and type check", [sys.executable, ROOT / "tools/lint.py", *options, SANITIZERS.folder], jobs=jobs)


def simulate(report: Report, build: Build, store_seeds: int, fleet_seeds: int, cluster_seeds: int, *,
             features: Collection[str] | None = None, jobs: float = CORES) -> None:
    """Half of the store's seeds have an odd number of voters, as the clusters of `faering cluster` do. `features`: only the simulations of these."""
    half = store_seeds // 2
    for feature, name, program, arguments in (("store", "store", "sim/sim-store", [f"1-{half}"]),
                                              ("store", "store, odd voters", "sim/sim-store", [f"{half + 1}-{store_seeds}", "--odd-voters"]),
                                              ("fleet", "fleet", "sim-fleet/sim-fleet", [f"1-{fleet_seeds}"]),
                                              ("app", "deploys", "sim-fleet/sim-fleet", [f"1-{fleet_seeds // 2}", "--deploys"]),
                                              ("data", "recovery", "sim-fleet/sim-fleet", [f"1-{fleet_seeds // 3}", "--recovery"]),
                                              ("fleet", "illness", "sim-fleet/sim-fleet", [f"1-{fleet_seeds // 6}", "--illness"]),
                                              ("data", "replicas", "sim-fleet/sim-fleet", [f"1-{fleet_seeds // 6}", "--replicas"]),
                                              ("data", "mirrors", "sim-fleet/sim-fleet", [f"1-{fleet_seeds // 6}", "--mirror"]),
                                              ("cluster", "faering cluster", "sim-cluster/sim-cluster", [f"1-{cluster_seeds}"])):
        if features is None or feature in features:
            run_program(report, f"simulation of {name} ({build.name}, seeds {arguments[0]})",
                        [build.folder / "tests" / program, "--jobs", str(min(CORES, 64)), "--seeds", *arguments], SANITIZER_OPTIONS, jobs)


def run_meson_tests(report: Report, build: Build, suite: str, jobs: int = CORES, env: dict[str, str] | None = None, *,
                    options: Sequence[str] = ()) -> None:
    log = build.folder / f"meson-logs/{suite}.json"
    log.unlink(missing_ok=True)
    command: list[str | Path] = ["meson", "test", "-C", build.folder]
    with report.step(f"{suite} tests ({build.name})") as progress:
        def take(line: str) -> bool:
            found = re.match(r" *(\d+/\d+) ", line)
            if found:
                progress(found[1])
            return bool(found)

        code, output = run([*command, "--no-rebuild", "--suite", suite, "--logbase", suite, "--num-processes", str(jobs), *options],
                           {**SANITIZER_OPTIONS, **(env or {})}, take, jobs)
    results = [json.loads(line) for line in log.read_text().splitlines()] if log.exists() else []
    for result in results:
        name = re.split(r" / |:", result["name"])[-1]
        if result["result"] == "OK":
            report.succeed()
        elif result["result"] == "SKIP":
            report.skip(f"{name} ({build.name})", result["stdout"].strip() or "no reason given")
        else:
            report.fail(f"{name} ({build.name}): {result['result']}", result["stdout"] + result.get("stderr", ""), shown([*command, "-v", name]))
    if not results or (code and all(result["result"] in ("OK", "SKIP") for result in results)):
        report.fail(f"running the {suite} tests ({build.name})", output, shown([*command, "--suite", suite]))


def pytest_command(build: Build) -> tuple[list[str | Path], dict[str, str]]:
    """Command and environment."""
    return [sys.executable, "-m", "pytest", "-p", "no:cacheprovider"], {"FAERING_BUILD": str(build.folder), "FAERING_STOCK": str(STOCK)}


def prepare_pytest(report: Report) -> bool:
    with report.step("unpacking etcd and Docker's clients"):
        command: list[str | Path] = [ROOT / "tools/stock-programs", STOCK]
        code, output = run(command)
    if code:
        report.fail("unpacking etcd and Docker's clients", output, shown(command))
    return not code


def files_in(folder: str) -> list[Path]:
    return sorted((ROOT / "tests" / folder).rglob("test_*.py"))


def compile_tests(report: Report) -> None:
    """Otherwise all workers do that at the same time, which takes most of their start. A fault of a file is reported when they collect it."""
    command, env = pytest_command(QUICK)
    with report.step("compiling the integration tests"):
        run([*command, "--collect-only", "-qq", "tests/integration"], {**env, "PYTHONDONTWRITEBYTECODE": ""})


def run_pytest(report: Report, what: str, build: Build, *arguments: str, workers: int = WORKERS) -> None:
    command, env = pytest_command(build)
    repeat = "sudo ./check" if build is QUICK else f"sudo ./check --build {build.name}"
    failures = 0
    logs = build.folder / "meson-logs" / re.sub(r"\W+", "-", what)[:200]
    with (report.step(what) as progress, tempfile.TemporaryDirectory(prefix="check-") as folder,
          logs.with_suffix(".costs").open("w", buffering=1) as costs):
        def take(line: str) -> bool:
            nonlocal failures
            if EVENT not in line:
                return False
            event = json.loads(line.partition(EVENT)[2])
            progress(event["progress"])
            report.charge(event["test"].partition("::")[0], event["cpu"], event["wall"])
            costs.write(f"{event['cpu']:.2f}\t{event['wall']:.2f}\t{event['test']}\n")
            if event["outcome"] == "passed":
                report.succeed()
            elif event["outcome"] == "skipped":
                report.skip(event["test"], event["text"])
            else:
                failures += 1
                report.fail(event["test"], event["text"], f"{repeat} {shlex.quote(event['repeat'])}")
            return True

        side_by_side = ["--numprocesses", str(workers), "--dist", "loadgroup", "-p", "checks.pytest_seats"] if workers > 1 else []
        code, output = run([*command, "-p", "checks.pytest_events", "-qq", "--no-summary", f"--basetemp={folder}", *side_by_side,
                            f"--junitxml={logs}.xml", *arguments],
                           {**env, "PYTHONPATH": str(ROOT / "tools")}, take, workers)
    if code and not (code == 1 and failures):
        report.fail(f"running {what}", output, f"{repeat} {arguments[0]}")


def run_files(report: Report, what: str, build: Build, files: Sequence[Path], *options: str, workers: int = WORKERS) -> None:
    assert files, "without a file, pytest would run all"
    run_pytest(report, what, build, *(str(file.relative_to(ROOT)) for file in files), *options, workers=workers)
