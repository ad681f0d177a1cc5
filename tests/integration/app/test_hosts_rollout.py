"""Tests of test_deploy_rollout.py on hosts with systemd, which is what users have."""
from collections.abc import Iterator

import pytest
from applications import prepare
from host_machines import HostMachines, host_machines
from hosts import needs_hosts
from test_deploy_rollout import (  # pylint: disable=unused-import
    test_one_instance_serves_through_a_deploy_a_failure_and_a_rollback,
    test_a_new_service_that_crashes_late_or_never_listens_fails,
    test_a_slow_service_with_data_gets_time_and_the_failure_says_what_became_of_the_data,
    test_an_interrupted_change_is_a_problem_until_one_command_finishes_it,
)

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("rollout")) as machines:
        yield prepare(machines)
