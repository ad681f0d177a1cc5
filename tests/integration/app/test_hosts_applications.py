"""Tests of test_deploy.py on hosts with systemd, which is what users have. There they run on local machines."""
from collections.abc import Iterator

import pytest
from applications import prepare
from host_machines import HostMachines, host_machines
from hosts import needs_hosts
from test_deploy_logs import (  # pylint: disable=unused-import
    test_a_flood_is_shown_whole_also_after_a_deploy_and_a_move,
    test_times_and_patterns_select_lines_also_while_following,
    test_what_is_missing_is_counted_and_failures_to_start_are_shown,
)
from test_deploy import (  # pylint: disable=unused-import
    test_a_deploy_changes_only_what_changed_and_a_rollback_runs_no_migration,
    test_a_version_that_fails_is_taken_back_with_all_that_came_before_it,
    test_fleet_ends_the_step_of_a_deploy_that_has_died_and_the_same_command_continues,
    test_files_travel_and_what_the_service_wrote_stays,
    test_the_verbs_for_services_that_run,
    test_a_tag_is_fixed_until_pull_and_only_kept_versions_keep_their_images,
    test_a_built_service_without_data_moves_by_itself,
    test_all_come_back_in_order_after_a_power_cut_of_all_machines,
)

pytestmark = [needs_hosts, pytest.mark.in_order]
for further in (test_a_flood_is_shown_whole_also_after_a_deploy_and_a_move, test_times_and_patterns_select_lines_also_while_following,
                test_what_is_missing_is_counted_and_failures_to_start_are_shown):
    pytest.mark.variant(further)


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("applications")) as machines:
        yield prepare(machines)
