"""The cross-built packages for arm64: their repository, and a cluster of one on an emulated machine. `./check arm64` runs the unit tests."""
import platform
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from arm64_guest import Arm64Guest, arm64_root
from debs import NAMES, deb, packages_of, root_for
from hostimage.common import ROOT, regular_files, run
from stock_guest import StockGuest, booted

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the packages are cross-built on amd64")

USE_REPOSITORY = "echo 'deb [signed-by=/srv/faering.asc] file:/srv ./' >/etc/apt/sources.list; apt-get --error-on=any update"


@pytest.fixture(name="repository", scope="module")
def both_architectures() -> Path:
    return packages_of("HEAD", "arm64")


@pytest.fixture(name="guest", scope="module")
def one_machine_cluster(repository: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[StockGuest]:
    with booted(Arm64Guest, tmp_path_factory.mktemp("guest"), arm64_root(repository), repository) as guest:
        guest.sh("tar -x -C /srv", subprocess.check_output(["tar", "-c", "-C", repository, "."]))
        guest.sh(f"{USE_REPOSITORY}; DEBIAN_FRONTEND=noninteractive apt-get --yes install {' '.join(NAMES)}")
        guest.sh("faering cluster init")
        guest.sh("tar -c -C /usr bin/busybox | docker import - bb")
        yield guest


def test_other_architectures_are_refused(tmp_path: Path):
    done = subprocess.run([ROOT / "tools/package", "--arch", "armhf", tmp_path / "out"], capture_output=True, text=True, check=False)
    assert done.returncode == 2 and "amd64 and arm64" in done.stderr
    assert not (tmp_path / "out").exists()


def test_amd64_still_installs_from_the_repository(repository: Path, tmp_path: Path):
    with root_for([packages_of("HEAD")], []).copy(tmp_path / "root") as root:
        root.sh(f"{USE_REPOSITORY}; apt-get --yes install {' '.join(NAMES)}; faering --version", binds={"/srv": repository})


def test_the_packages_differ_only_in_their_programs(repository: Path, tmp_path: Path):
    files = {}
    for architecture in ("amd64", "arm64"):
        tree = tmp_path / architecture
        run("dpkg-deb", "--extract", deb(repository, "faering", architecture), tree)
        files[architecture] = {str(path.relative_to(tree)): path.read_bytes() for path in regular_files(tree)}
    assert files["arm64"].keys() == files["amd64"].keys() and "usr/share/man/man1/faering-cluster.1.gz" in files["arm64"]
    for name, content in files["arm64"].items():
        if content.startswith(b"\x7fELF"):
            said = run("readelf", "--file-header", "--dynamic", tmp_path / "arm64" / name)
            assert "AArch64" in said and "PATH)" not in said, name  # no RUNPATH to the libraries of the build
        else:
            assert content == files["amd64"][name], name


def test_the_cluster_runs_with_large_pages(guest: StockGuest):
    assert guest.sh("uname -m; getconf PAGESIZE").split() == ["aarch64", "16384"]
    guest.sh("faering cluster status")
    assert guest.sh("etcdctl set /key value >/dev/null; etcdctl get /key") == "value"
    assert guest.sh("systemctl list-units --failed --plain --no-legend") == ""


def test_a_container_runs_under_seccomp(guest: StockGuest):
    assert guest.sh("docker inspect -f '{{.Architecture}}' bb") == "arm64"
    assert guest.sh("docker run --rm bb busybox grep Seccomp: /proc/self/status").split() == ["Seccomp:", "2"]


def test_a_unit_runs_a_container_with_a_published_port(guest: StockGuest):
    unit = "[Service]\nExecStart=/usr/bin/docker run --rm --init -h web -p 8080:80 bb busybox httpd -f -h /etc\n"
    guest.sh("cat >web.service; fleetctl start --no-block web.service", unit.encode())
    guest.wait_for(f"busybox wget -qO- http://{guest.address}:8080/hostname | grep -qx web")


def test_a_memory_limit_without_the_memory_cgroup_warns_and_runs(guest: StockGuest):
    assert "memory" not in guest.sh("cat /sys/fs/cgroup/cgroup.controllers")
    done = guest.ssh("docker run --rm -m 32m bb busybox echo ran")
    assert (done.returncode, done.stdout) == (0, "ran\n"), done.stderr
    assert "cgroup_enable=memory" in done.stderr
