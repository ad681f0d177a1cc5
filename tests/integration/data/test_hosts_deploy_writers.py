"""The tests of test_deploy_writers.py on hosts with systemd."""
from collections.abc import Iterator

import pytest
from applications import prepare
from host_machines import HostMachines, host_machines
from hosts import needs_hosts
from test_deploy_writers import (  # pylint: disable=unused-import
    test_a_container_keeps_its_files_through_a_stop_and_leaves_with_its_unit,
    test_a_machine_whose_engine_is_away_can_be_drained,
    test_a_stop_waits_for_an_engine_that_is_away_and_says_so,
    test_a_unit_that_is_destroyed_while_the_engine_is_away_takes_its_container_along,
    test_status_names_another_container_that_writes_to_a_volume,
)

pytestmark = needs_hosts


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("writers")) as machines:
        yield prepare(machines)
