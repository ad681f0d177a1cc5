"""Cross-compiles the unit tests for arm64, and runs them under qemu-user."""
import platform

from .builds import BUILDS, Build, introspect, make
from .commands import CORES, ROOT
from .report import Report
from .suites import run_meson_tests, run_program

LIBRARIES = BUILDS / "arm64-libraries"
# tests/full/test_arm64.py makes the optimised build, as packages.
ARM64 = Build("arm64", "aarch64-linux-gnu-gcc", ("-Doptimization=0", "-Ddebug=false", f"--cross-file={LIBRARIES}/cross.ini",
                                                 f"--cross-file={LIBRARIES}/tests.ini"), "bfd")
SLOWER = 5
EXECUTES = "it executes arm64 programs, which needs a binfmt handler"
NOT_EMULATED = {
    "cloud-config": EXECUTES,
    "os-socket-owner": "qemu-user lacks sock_diag",
    "os-start-program": "qemu-user makes a fork() of vfork(), so posix_spawn() does not learn that a program is missing",
    "units-supervisor-embedded-adoption": EXECUTES,
    "units-supervisor-embedded-refusals": EXECUTES,
    "units-supervisor-embedded-triggers": EXECUTES,
    **{f"units-supervisor-embedded-embedded-supervisor-{part}": EXECUTES for part in range(4)},
}


def check_arm64(report: Report) -> None:
    if platform.machine() != "x86_64":
        report.skip("unit tests under qemu-user", "they are cross-compiled on amd64 only")
        return
    if not run_program(report, "unpacking the libraries for arm64", [ROOT / "tools/arm64.py", "--tests", LIBRARIES]) or not make(report, ARM64):
        return
    for name, reason in NOT_EMULATED.items():
        report.skip(f"{name} ({ARM64.name})", reason)
    names = [test["name"] for test in introspect(ARM64, "tests") if "faering:unit" in test["suite"] and test["name"] not in NOT_EMULATED]
    run_meson_tests(report, ARM64, "unit", CORES, {"FUZZ_MUTATIONS": "200"}, options=[f"--timeout-multiplier={SLOWER}", *names])
