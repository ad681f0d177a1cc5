"""On Debian 13 Faering parses HTTP with llhttp, and on 12 with http-parser. These tests build it on 13 and run the HTTP tests there."""
import functools
import shutil
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from hostimage.common import run
from roots import debian_root
from stores import ROOT

FOR_TESTS = ["python3-pytest", "busybox-static", "crun", "curl", "iproute2", "nftables", "openssl"]
SERVERS = ["src/store/faering-store", "src/containers/faering-containers"]
UNIT_TESTS = ["test-net-http-parse", "test-net-http-client", "test-net-http-server", "test-net-http-tls", "test-store-client-http-stream"]
TARGETS = [*SERVERS, *UNIT_TESTS, "src/containers/shim/faering-shim", "fuzz-http"]
INTEGRATION_TESTS = {
    "hostile": "store/test_hostile.py",
    "recordings": "store/test_v2_recordings.py",
    "proxy": "store/test_proxy.py -k 'not etcd'",
    "upgraded-connections": "containers/test_containers.py containers/test_engine_again.py -k 'attached or input_reaches or terminal or is_executed'",
}
Shell = Callable[[str], str]


def control_groups() -> dict[str, Path]:
    """This machine's, which containers need in the root, too."""
    points = [line.split()[1] for line in Path("/proc/mounts").read_text(encoding="utf-8").splitlines()]
    return {point: Path(point) for point in points if point.startswith("/sys/fs/cgroup")}


@pytest.fixture(scope="module", name="debian13")
def debian13_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    """Runs a script in Debian 13, where /build has an unoptimised build of /source."""
    root = debian_root("trixie", [*run(ROOT / "tools/install-packages", "--list", "13", "build", "unit").split(), *FOR_TESTS])
    build, scratch = tmp_path_factory.mktemp("build13"), tmp_path_factory.mktemp("scratch13")
    shell = functools.partial(root.sh, binds={"/source": ROOT, "/build": build, "/var/tmp": scratch, **control_groups()},
                              env={"FAERING_BUILD": "/build", "PYTHONDONTWRITEBYTECODE": "1"})
    try:
        shell(f"meson setup /build /source -Doptimization=0 -Ddebug=false; ninja -C /build {' '.join(TARGETS)}")
        yield shell
    finally:
        shutil.rmtree(build)
        shutil.rmtree(scratch)


@pytest.mark.parametrize("program", [*SERVERS, "fuzz-http"])
def test_llhttp_is_linked(debian13: Shell, program: str) -> None:
    libraries = debian13(f"ldd /build/{program}")
    assert "libllhttp" in libraries and "libhttp_parser" not in libraries


@pytest.mark.parametrize("program", UNIT_TESTS)
def test_unit_tests_pass(debian13: Shell, program: str) -> None:
    debian13(f"/build/{program}")


def test_fuzz_corpus_passes(debian13: Shell) -> None:
    debian13("/build/fuzz-http /source/tests/fuzz/corpus/http")


@pytest.mark.parametrize("name", INTEGRATION_TESTS)
def test_integration_tests_pass(debian13: Shell, name: str) -> None:
    said = debian13(f"cd /source/tests/integration; python3 -m pytest --variants -q -p no:cacheprovider --basetemp=/var/tmp/t {INTEGRATION_TESTS[name]}")
    assert " skipped" not in said, said
