"""The steps of ./check full. Together they run all tests, and none twice on the same build. steps.py explains exact and candidate steps."""
from collections.abc import Callable
from functools import partial
from pathlib import Path

from . import sources
from .arm64 import check_arm64
from .builds import BUILDS, GCC_SANITIZERS, RELEASE, SANITIZERS, Build, make, programs
from .commands import CORES, ROOT
from .features import FEATURES, INTEGRATION, tests_of
from .report import Report
from .steps import Step
from .suites import WORKERS, files_in, lint, prepare_pytest, run_files, run_meson_tests, simulate

NOTES = BUILDS / "passed"
PACKAGING = "debian data/systemd data/sysusers.d data/after-install.sh meson.build tools/build-debs tools/package tools/packages"
HOST_IMAGE = "image tools/hostimage tools/build-image"
# The candidate steps among the files of tests/full and tests/image, and what each owns besides its test. All other files are exact steps.
CANDIDATES = {
    "full-any-plug": "data/examples/postgres src/fleet/illness src/fleet/keys src/fleet/recovery src/fleet/relief tests/soak/illnesses.py "
                     "tests/bench/any-plug tests/bench/any_plug_faults.py tests/bench/any_plug_shop.py",
    "full-arm64": f"{PACKAGING} tools/arm64.py",
    "full-build-debs": PACKAGING,
    "full-cloud-init": "src/host/boot",
    "full-debian13": "src/net",
    "full-debian13-endings": "src/units/supervisor/systemd src/fleet/agent",
    "full-deploy-key-packages": f"{PACKAGING} src/cli/gate src/app/deploy-key",
    "full-drbd-model": "tests/sim-fleet/drbd.c tests/sim-fleet/drbd-script.c tests/data/drbd",
    "full-fallback-application": f"{PACKAGING} docs/formats src/app/model",
    "full-mirror": "src/fleet/pair src/fleet/recovery tests/data/mirror tests/full/slow-clock.c",
    "full-mirror-changes": "src/fleet/pair src/fleet/copy src/data/copier src/cli/app/mirrors.c tests/data/mirror tests/full/slow-clock.c",
    "full-mirror-rescue": f"{PACKAGING} docs/mirror.md src/fleet/pair src/fleet/relief src/cli/offsite tests/data/mirror tests/full/slow-clock.c",
    "full-network": "src/host/boot tests/data/network",
    "full-releasing": f"{PACKAGING} tools/release tools/releasing tools/sign-repository tools/publish-image",
    "full-setup-packages": f"{PACKAGING} setup data/setup",
    "full-setup-repository": "setup data/setup tools/sign-repository",
    "full-site": "docs mkdocs.yml tools/site_search.py",
    "full-soak": "tests/soak src/store src/fleet src/data",
    "full-soak-deploys": "tests/soak src/app/deploy src/app/rollout",
    "full-stock-cluster": f"{PACKAGING} setup data/setup docs/firewall.md tests/full/slow-clock.c src/containers/engine src/containers/network "
                          "src/fleet/agent src/fleet/entrance src/fleet/recovery",
    "full-stock-demo": "demo tools/demo.py tools/demo_images.py tools/packages data/examples/demo tests/full/slow-clock.c src/local",
    "full-stock-groups": "tests/full/slow-clock.c src/os src/local src/containers/engine src/containers/runtime src/data/copier src/units/supervisor",
    "full-stock-kernel": "src/containers/network src/containers/runtime",
    "full-stock-limits": "src/containers/runtime",
    "image-installer": f"{HOST_IMAGE} src/host/installer src/cli/host",
    "image-mirrored": f"{HOST_IMAGE} src/fleet/pair/local",
    "image-old-machine": f"{HOST_IMAGE} src/host/update",
    "image-updates": f"{HOST_IMAGE} src/host/update tools/publish-image",
}
# These files of tests/integration repeat or compare for a long time. Each is a candidate step of its own, and owns these besides its feature.
LONG_FILES = {
    INTEGRATION / "app/test_compose_probe.py": "src/containers src/cli/containers tests/integration/probes.py",
    INTEGRATION / "data/test_copies_databases.py": "src/containers src/units src/os tests/integration/databases.py",
}


def unit_tests(build: Build, suites: list[str], report: Report) -> None:
    if make(report, build):
        for suite in suites:
            run_meson_tests(report, build, suite)


def simulations(build: Build, seeds: tuple[int, int, int], report: Report) -> None:
    if make(report, build, programs):
        simulate(report, build, *seeds)


def lint_deeply(report: Report) -> None:
    if make(report, SANITIZERS, programs):
        lint(report, "--deep")


def pytest_step(name: str, build: Build, files: list[Path], *options: str, workers: int = 1, owns: Callable[[], list[Path]] | None = None) -> Step:
    def run(report: Report) -> None:
        if make(report, build, programs) and prepare_pytest(report):
            run_files(report, name, build, files, *options, workers=workers)

    return Step(name, run, lambda: sources.of_tests(files), owns)


def step_name(file: Path) -> str:
    return f"{file.parent.name}-{file.stem.removeprefix('test_').replace('_', '-')}"


def long_step(file: Path) -> Step:
    def owns() -> list[Path]:
        return [*sources.of_feature(file.parent.name), *sources.below(LONG_FILES[file])]

    return pytest_step(step_name(file), RELEASE, [file], "--full", workers=WORKERS, owns=owns)


def feature_steps(name: str) -> list[Step]:
    files = tests_of(name)
    owns = partial(sources.of_feature, name)
    return [
        pytest_step(name, RELEASE, [file for file in files if file not in LONG_FILES], "--full", workers=WORKERS),
        *(long_step(file) for file in files if file in LONG_FILES),
        # Only this finds faults of memory in the daemons' input and output. More seeds and sizes would reach no other code.
        pytest_step(f"{name}-sanitizers", SANITIZERS, files, "--variants", workers=CORES + 1, owns=owns),
    ]


def file_step(file: Path) -> Step:
    """A candidate also owns the modules beside its test that this imports."""
    name = step_name(file)

    def owns() -> list[Path]:
        return [*sources.below(CANDIDATES[name]), *sorted(module for module in sources.modules_of([file], ROOT) if module.parent == file.parent)]

    return pytest_step(name, RELEASE, [file], owns=owns if name in CANDIDATES else None)


def all_steps() -> list[Step]:
    """The exact ones come first, and of each class the quick ones."""
    steps = [
        Step("unit-sanitizers", partial(unit_tests, SANITIZERS, ["unit"]), sources.of_programs),
        Step("unit-release", partial(unit_tests, RELEASE, ["unit", "damage"]), sources.of_programs),
        Step("unit-gcc-sanitizers", partial(unit_tests, GCC_SANITIZERS, ["unit"]), sources.of_programs),
        Step("unit-arm64", check_arm64, sources.of_programs, partial(sources.below, "src/base src/os meson.build tools/arm64.py")),
        Step("simulations", partial(simulations, RELEASE, (2000, 5000, 2000)), sources.of_programs),
        Step("simulations-sanitizers", partial(simulations, SANITIZERS, (100, 100, 50)), sources.of_programs),
        Step("lint-deep", lint_deeply, sources.of_programs, partial(sources.below, ".clang-tidy tools/lint.py")),
        *(step for feature in FEATURES for step in feature_steps(feature.name)),
        *(file_step(file) for folder in ("full", "image") for file in files_in(folder)),
    ]
    return sorted(steps, key=lambda step: step.owns is not None)
