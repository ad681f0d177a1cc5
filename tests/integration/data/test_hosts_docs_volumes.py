"""The chapters about the volumes and copies of units do what they say; pages.py tells how they are read."""
import re
from pathlib import Path

from hosts import Hosts, import_image, needs_hosts, wait_until
from pages import HostsReader

pytestmark = needs_hosts


def test_volumes(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        reader = HostsReader(hosts)
        hosts.power_on()
        join = re.findall(r"faering cluster join .*", hosts[0].ok("faering", "cluster", "init"))[0]
        for host in hosts.hosts[1:]:
            host.sh(join)
        for host in hosts:
            import_image(host)
            host.ok("docker", "tag", "bb", "busybox")
            wait_until("fleet has all three", lambda host=host: host.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
        wait_until("all vote", lambda: len(re.findall(r" (?:leader|voter) ", hosts[0].run("faering", "cluster", "status").stdout)) == 3)
        reader.follow("data-reference")
        hosts[0].ok("faering", "fleet", "destroy", "diary.service")
        hosts[0].ok("faering", "volume", "remove", "/srv/diary", "--yes")
        reader.follow("units", "Volumes")
