"""The page about secrets does what it says; pages.py tells how it is read."""
from pathlib import Path

from host_clusters import join
from hosts import Hosts, needs_hosts
from pages import HostsReader

pytestmark = needs_hosts


def test_secrets(tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        reader = HostsReader(hosts)
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        join(hosts[1], hosts[0], "--worker")
        reader.follow("secrets")
