"""The tests of tests/integration/service_endings.py on Debian 13, whose systemd restarts a service through other states."""
from collections.abc import Iterator

import pytest
from debian_hosts import DebianHosts
from debs import packages_of, root_for
from hosts import Host
from service_endings import (  # pylint: disable=unused-import
    prepare,
    test_a_service_stops_with_its_own_signal_while_the_engine_hangs,
    test_a_service_that_only_ends_fails_its_deploy,
    test_units_stop_their_containers_while_the_engine_is_stopped,
)
from stores import BUILD


@pytest.fixture(scope="module", name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    packages = packages_of("HEAD")
    root = root_for([packages], ["busybox-static", "libcmocka0", "procps"], debian="trixie")
    with DebianHosts(tmp_path_factory.mktemp("endings"), 1, root, {"/packages": packages, str(BUILD): BUILD}) as hosts:
        hosts.power_on()
        hosts[0].apt("install /packages/faering_*_$(dpkg --print-architecture).deb /packages/faering-*_all.deb")
        yield prepare(hosts[0])


def test_programs_end_through_the_states_that_the_fake_has(host: Host) -> None:
    said = host.sh(f"FAERING_TEST_SYSTEMD=1 FAERING_TEST_ONLY='*recorded_states' {BUILD}/test-units-supervisor-systemd-systemd-supervisor 2>&1")
    assert "auto-restart-queued" in said, said
