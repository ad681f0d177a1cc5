"""Tests of test_volume_drills.py on hosts with systemd."""
from collections.abc import Iterator

import pytest
from applications import prepare
from host_machines import HostMachines, host_machines
from hosts import needs_hosts
from test_volume_drills import (  # pylint: disable=unused-import
    test_a_group_runs_on_its_copy_cut_off_and_nothing_stays,
    test_postgresql_starts_from_a_whole_copy_and_not_from_a_damaged_one,
    test_a_schedule_outlasts_kills_and_its_machine_and_nothing_stays,
    test_copies_and_a_recovery_go_on_during_a_drill,
)

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("copies")) as machines:
        yield prepare(machines)
