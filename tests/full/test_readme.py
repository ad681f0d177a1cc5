"""The README's commands, typed word for word on three fresh Debian hosts with the real packages, end in a running application.

The hosts have no way out, so a registry of the test answers under the name of Docker's."""
import shutil
import subprocess
import sys
import urllib.request
from pathlib import Path

from certificates import Authority
from debian_hosts import DebianHosts
from debs import packages_of, root_for
from hostimage.common import ROOT
from hosts import SWITCH_ADDRESS, needs_hosts, wait_until
from pages import HostsReader, all_blocks

pytestmark = needs_hosts
REGISTRY = "registry-1.docker.io"


def read_page(hosts: DebianHosts, address: str) -> str:
    with hosts.network():
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{address}:8080/", timeout=5) as answer:
                return answer.read().decode()
        except OSError:
            return ""


def test_the_first_ten_minutes(tmp_path: Path) -> None:
    building, *typed = [block for block in all_blocks("README") if block.section == "Three real machines"]
    assert building.lines == ["sudo tools/package OUT"]  # which is what packages_of() runs
    packages = packages_of("HEAD")
    authority = Authority(tmp_path / "registry")
    pair = authority.issue("registry", f"DNS:{REGISTRY}")

    with DebianHosts(tmp_path / "hosts", 3, root_for([packages], []), {}) as hosts:
        reader = HostsReader(hosts)
        hosts.power_on()
        for host in hosts:
            for package in packages.glob("*.deb"):
                shutil.copy(package, host.path("/root"))
            host.write("/etc/hosts", f"127.0.0.1 localhost\n{SWITCH_ADDRESS} {REGISTRY}\n")
            host.write("/usr/local/share/ca-certificates/registry.crt", authority.cert.read_text())
            host.ok("update-ca-certificates")
        command = hosts.inside(sys.executable, str(ROOT / "tests/integration/registries.py"), "443", str(authority.folder), str(pair.cert), str(pair.key))
        registry = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)  # pylint: disable=consider-using-with  # it ends with the hosts
        assert registry.stdout.readline() == "ready\n"

        reader.follow_blocks(typed)

        [home] = [host for host in hosts if "hello" in host.ok("docker", "ps")]
        assert wait_until("the page is served", lambda: read_page(hosts, home.address)) == "Hello\n"
        assert [host.failed_units() for host in hosts] == ["", "", ""]
    registry.communicate()
