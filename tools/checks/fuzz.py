"""Runs the fuzzers under libFuzzer. What they discover stays in the build folder, so each run goes on from the last."""
from concurrent.futures import ThreadPoolExecutor

from .builds import ONE_THREAD, SANITIZE, Build, make
from .commands import CORES, ROOT
from .report import Report
from .suites import SANITIZER_OPTIONS, run_program

FUZZ = Build("fuzz", "clang", ("-Dfuzz=true", *SANITIZE, "-Doptimization=1", "-Ddebug=false", ONE_THREAD,
                               "-Dc_args=-gline-tables-only -fno-sanitize-recover=all"))
SECONDS = 60
INPUT_SECONDS = 25  # an input that takes longer counts as a hang


def fuzzer_names() -> list[str]:
    return sorted(file.stem.removeprefix("fuzz-") for file in (ROOT / "tests/fuzz").glob("fuzz-*.c"))


def fuzz(report: Report, name: str) -> None:
    discovered, committed = FUZZ.folder / "corpus" / name, ROOT / "tests/fuzz/corpus" / name
    discovered.mkdir(parents=True, exist_ok=True)
    options = [f"-max_total_time={SECONDS}", f"-timeout={INPUT_SECONDS}", "-verbosity=0", f"-artifact_prefix={discovered}/"]
    run_program(report, f"fuzzer {name}", [FUZZ.folder / f"fuzz-{name}", *options, discovered, *([committed] if committed.exists() else [])],
                SANITIZER_OPTIONS)


def check_fuzzers(report: Report, names: list[str]) -> None:
    """An input that fails is kept among the discovered ones, so the fuzzer fails at once until that fault is mended."""
    if make(report, FUZZ, lambda _: [f"fuzz-{name}" for name in names]):
        with ThreadPoolExecutor(CORES) as pool:
            list(pool.map(lambda name: fuzz(report, name), names))
