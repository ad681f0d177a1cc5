"""The pages about daemons that are set up without `faering cluster` do what they say; pages.py tells how they are read."""
import shutil
from collections.abc import Iterator

import pytest
from hosts import Hosts, import_image, needs_hosts
from pages import HostsReader
from stores import ROOT

pytestmark = needs_hosts
START_OVER = """
systemctl stop faering-fleet faering-containers faering-store
rm -rf /etc/faering /etc/docker /var/lib/faering /etc/systemd/system/faering-store.service
systemctl disable faering-fleet faering-store
"""


@pytest.fixture(scope="module")
def machines(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostsReader]:
    """Each is switched on when a page first needs it."""
    with Hosts(tmp_path_factory.mktemp("docs"), 3) as hosts:
        yield HostsReader(hosts)


@pytest.fixture
def reader(machines: HostsReader) -> HostsReader:
    """Nothing is left of the page before."""
    for host in machines.hosts:
        if host.leader and host.path("/etc/faering").exists():
            host.sh(START_OVER)
    return machines


@pytest.mark.variant
def test_store_operation(reader: HostsReader) -> None:
    reader.follow("store", "Run the store by hand")


@pytest.mark.variant
def test_tls(reader: HostsReader) -> None:
    reader.follow("store", "TLS with your own certificates")


@pytest.mark.variant
def test_coming_from(reader: HostsReader) -> None:
    """The imported store on m1 then stands for the etcd of m2's fleet; test_fleet_scenarios.py runs fleet on a real one."""
    one, two = reader.host("m1"), reader.host("m2")
    shutil.copytree(ROOT / "tests/data/import/etcd-3.4", one.path("/var/lib/etcd"))
    two.ok("systemctl", "start", "faering-containers")
    import_image(two)
    two.ok("docker", "tag", "bb", "busybox")
    reader.follow("coming-from")
    assert one.ok("faering", "store", "get", "/config/app") == "last\n"
    assert two.id in one.ok("faering", "store", "ls", "/_coreos.com/fleet/machines")
    assert not two.is_active("faering-store.service")


def test_a_cluster_from_a_cloud_config_gets_certificates(reader: HostsReader) -> None:
    reader.follow("boot")
    reader.follow("security")
    assert "403" == reader.host("m2").ok("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", f"http://{reader.host('m1').address}:2379/v2/keys")
