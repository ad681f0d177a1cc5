"""A machine with a full disk and a unit that waits for its image falls back to release 0.2.0, beside one of the tested version."""
from pathlib import Path

import pytest
from host_clusters import invitation
from host_units import FLEET, NOWHERE, RUN, fleet_api, runs, unit_state, write_unit
from hosts import Hosts, import_image, needs_hosts, wait_until
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.full]
IMAGES = "/var/lib/faering/containers/images"


def test_machine_that_falls_back_is_not_left_marked_as_full(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        new, back = hosts
        hosts.power_on()
        new.ok("faering", "cluster", "init")
        back.ok("faering", "cluster", *invitation(new))
        import_image(back)
        done = back.run(*FLEET, "start", write_unit(back, "app", RUN.format(docker="docker", image=NOWHERE)))
        assert done.returncode == 1 and unit_state(new, "app")["retries"], done.stderr
        back.sh(f"docker tag bb {NOWHERE}; mount -t tmpfs -o size=4M tmpfs {IMAGES}; fallocate -l 3900K {IMAGES}/filler")
        wait_until("its disk is full", lambda: any("diskFull" in one for one in fleet_api(new, "machines")["machines"]))
        boot_build(back, released)
        wait_until("the unit runs under the release", lambda: back.run("docker", "ps", "-q").stdout and runs(new))
        assert not any("diskFull" in one for one in fleet_api(new, "machines")["machines"])
        new.ok(*FLEET, "start", write_unit(new, "later", "ExecStart=/bin/sleep 1000", f"MachineID={back.id}"))
        assert "later.service" in back.ok("fleetctl", "list-units")
        boot_build(back, BUILD)
        wait_until("the old mark is removed", lambda: "disk-full" not in new.ok("etcdctl", "ls", f"/_coreos.com/fleet/machines/{back.id}"))
