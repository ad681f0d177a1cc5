"""The integration tests that depend on control groups, on Debian's own kernel. It has only version 2, which the testing machine may lack."""
import platform
import re
from collections.abc import Iterator

import pytest
from hostimage.common import DEBIAN_RELEASES, ROOT
from stock_clone import Computer, computer_with_clone
from stores import BUILD

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guest is for x86-64")

# A file of tests/integration, and the words for pytest's -k that choose its tests.
PARTS = {
    "containers/test_memory_kills.py": "",
    "containers/test_containers.py": "memory or limited or shim_is_killed",
    "containers/test_container_confinement.py": "control_group or limits",
    "containers/test_container_modify.py": "",
    "containers/test_container_options.py": "block_limits or lifts_a_limit",
    "containers/test_no_memory_cgroup.py": "",
    "cluster/test_machines.py": "namespace or control_groups or out_of_reach or pulled_plug or killed_daemon_takes",
    "monitoring/test_status_memory.py": "",
    "monitoring/test_status_units.py": "lack_of_memory or pause_by_hand",
    "data/test_copies_pause.py": "not hybrid",
    "data/test_copies_pause_daemon.py": "",
    "fleet/test_hosts_embedded.py": "not unified",
    "tools/test_hosts_frozen.py": "",
}


@pytest.fixture(scope="module", name="computer", params=DEBIAN_RELEASES)
def computer_fixture(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Computer]:
    with computer_with_clone(tmp_path_factory.mktemp("stock"), request.param) as computer:
        yield computer


@pytest.mark.parametrize("file", PARTS)
def test_integration_tests_pass(computer: Computer, file: str):
    said = computer.sh(f"cd {ROOT}; FAERING_BUILD={BUILD} python3 -m pytest --variants -q -rs -p no:cacheprovider tests/integration/{file} -k '{PARTS[file]}'")
    print(said)
    assert re.search(r"\d+ passed", said) and " skipped" not in said, said
