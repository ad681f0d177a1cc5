"""The tests of service_endings.py on a host with this machine's systemd."""
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, needs_hosts
from service_endings import (  # pylint: disable=unused-import
    prepare,
    test_a_service_that_only_ends_fails_its_deploy,
    test_units_stop_their_containers_while_the_engine_is_stopped,
    test_a_service_stops_with_its_own_signal_while_the_engine_hangs,
)

pytestmark = [needs_hosts, pytest.mark.variant]


@pytest.fixture(scope="module", name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    with Hosts(tmp_path_factory.mktemp("endings"), 1) as hosts:
        hosts.power_on()
        yield prepare(hosts[0])
