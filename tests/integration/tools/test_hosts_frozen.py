"""A test host ends also while one of its containers is paused, as it is during each copy."""
from pathlib import Path

import pytest
from hosts import Hosts, group_folders, import_image, needs_hosts

pytestmark = [needs_hosts, pytest.mark.variant]

PAUSE = "docker pause $(docker run -d --network none bb sleep 1000)"


def test_a_paused_container_outlasts_neither_a_power_cut_nor_the_test(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1) as hosts:
        hosts.power_on()
        [host] = hosts
        host.ok("systemctl", "start", "faering-containers")
        import_image(host)
        host.sh(PAUSE)
        host.pull_plug()
        host.power_on()
        host.sh(f"systemctl start faering-containers; {PAUSE}")
    assert [top for top in group_folders() if (top / host.group).exists()] == []
