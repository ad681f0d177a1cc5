"""The page about secrets does what it says; pages.py tells how it is read."""
from pathlib import Path

from applications import BUSYBOX
from host_clusters import join
from host_units import serve_registry
from hosts import Hosts, needs_hosts
from pages import HostsReader

pytestmark = needs_hosts


class Reader(HostsReader):
    def addresses(self, text: str) -> str:
        return text.replace("registry.example.org", "127.0.0.1:5000").replace("$TOKEN", "secret")


def test_secrets(tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        reader = Reader(hosts)
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        join(hosts[1], hosts[0], "--worker")
        hosts[0].sh(f"{BUSYBOX}; docker tag bb busybox")
        serve_registry(hosts[0])
        reader.follow("units", "Give a unit a secret")
        reader.follow("secrets")
