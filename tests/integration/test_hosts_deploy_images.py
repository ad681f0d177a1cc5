"""Built images in a cluster of `faering cluster` that grows and shrinks, and the tests of test_deploy_writers.py with systemd."""
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import BUSYBOX, prepare
from host_machines import HostMachines, host_machines
from hosts import Hosts, needs_hosts, wait_until
from test_deploy_images import built, holders
from test_deploy_writers import (  # pylint: disable=unused-import
    test_a_container_keeps_its_files_through_a_stop_and_leaves_with_its_unit,
    test_a_stop_waits_for_an_engine_that_is_away_and_says_so,
    test_a_unit_that_is_destroyed_while_the_engine_is_away_takes_its_container_along,
    test_status_names_another_container_that_writes_to_a_volume,
)

pytestmark = [needs_hosts, pytest.mark.variant]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("writers")) as machines:
        yield prepare(machines)


def test_a_site_that_was_built_on_one_machine_outlives_it_in_a_cluster_of_three(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        machines = HostMachines(hosts)
        for name, host in machines.hosts.items():
            host.write("/etc/hostname", f"{name}\n")
        machines.up(*machines.names)
        machines.sh("m1", "faering cluster init")
        machines.sh("m1", BUSYBOX)
        app = built(machines, "site")
        app.deploy()
        wait_until("m1 says that it has the image", lambda: holders(machines) == [{"m1"}])

        machines.sh("m2", "systemctl mask --runtime --now faering-containers")
        machines.sh("m2", re.search("faering cluster join .*", machines.sh("m1", "faering cluster token"))[0])
        left = machines.run("m1", "faering", "cluster", "leave")
        assert left.returncode != 0 and "Only m1 has images of these applications, which are in no registry: site" in left.stdout + left.stderr, left
        machines.sh("m2", "systemctl unmask --runtime faering-containers; systemctl start faering-containers")

        machines.sh("m3", re.search("faering cluster join .*", machines.sh("m1", "faering cluster token"))[0])
        wait_until("all vote", lambda: json.loads(machines.sh("m1", "faering status --json"))["cluster"]["voters"] == 3)
        wait_until("a second machine has the image", lambda: len(holders(machines)[0]) > 1)
        machines.ok("down", "m1", "--plug")
        wait_until("the site runs again", lambda: machines.run("m2", "faering", "app", "exec", "site", "web", "--", "cat", "/edition").stdout == "first\n", 120)
        wait_until("both others have the image", lambda: holders(machines, "m2") == [{"m2", "m3"}], 120)
