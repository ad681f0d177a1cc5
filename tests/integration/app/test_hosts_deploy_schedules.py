"""The tests of test_deploy_schedules.py on a host with systemd, which is what users have."""
from collections.abc import Iterator

import pytest
from applications import prepare
from host_machines import HostMachines, host_machines
from hosts import needs_hosts
from test_deploy_schedules import *  # pylint: disable=wildcard-import,unused-wildcard-import

pytestmark = needs_hosts


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:  # pylint: disable=function-redefined
    with host_machines(tmp_path_factory.mktemp("schedules"), 1) as machines:
        yield prepare(machines)
