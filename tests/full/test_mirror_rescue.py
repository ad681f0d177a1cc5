"""A mirror on Debian's kernel when its surroundings fail: an ill home, the fall-back to 0.4.0, and the loss of all machines. The manual's example takes part.

The tests share the cluster of mirror_cluster.py, and run in their order. All volumes lie on the second disk.
"""
import platform
import subprocess
from collections.abc import Iterator

import pytest
from debs import NAMES, RELEASED, deb, packages_of
from hostimage.common import ROOT, put
from hostimage.lab import GATEWAY
from mirror_cluster import IMAGE, VOLUMES, WORKING_DISK, MirrorCluster, mirror_cluster
from mirror_faults import CUT_LINK, MEND_LINK
from pages import Command, Reader, all_blocks, compare

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guests are for x86-64")

HANG_DISK = "dmsetup suspend --noudevsync --nolockfs second"


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MirrorCluster]:
    with mirror_cluster(tmp_path_factory.mktemp("mirror"), packages_of("HEAD"), VOLUMES) as cluster:
        cluster.boot()
        cluster.set_up()
        cluster.deploy()  # a neighbour, which also brings the tunnel and the address
        cluster.prepare_shop()
        yield cluster


class ManualReader(Reader):
    """The page's m2 is the machine that is the diary's home now."""

    def __init__(self, cluster: MirrorCluster) -> None:
        super().__init__()
        self.cluster, self.home = cluster, cluster.guests[0]

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        return (self.cluster.run if machine == "pc" else self.home.ssh)(f"exec 2>&1; {text}")

    def write(self, machine: str, name: str, text: str) -> None:
        put(self.cluster.folder / name, text)

    def type(self, command: Command) -> None:
        if command.text == "poweroff --force":
            self.cluster.switch_off(self.home)
            return
        if command.comment.startswith("after"):  # by the guests' clock
            self.cluster.clock.wait_until(self.cluster.status, lambda: self.is_as_shown(command))
            return
        super().type(command)

    def is_as_shown(self, command: Command) -> bool:
        done = self.enter(command.machine, command.text)
        return done.returncode == 0 and compare(command.shown, done.stdout) is not None

    def read(self, section: str) -> None:
        self.follow_blocks([block for block in all_blocks("mirror") if block.section == section])


def test_the_manual(cluster: MirrorCluster):
    cluster.on_all(lambda guest: guest.sh(f"docker tag {IMAGE.name} busybox"))
    reader = ManualReader(cluster)
    reader.read("Turn it on")
    reader.home = cluster.home_of("diary_data")
    reader.read("Pull the plug")
    cluster.switch_on(reader.home)
    cluster.await_green()
    reader.read("Grow it, or turn it off")
    assert cluster.volume("diary_data")["mirror"]["bytes"] == 1 << 30


def test_a_new_application_gets_a_mirror_beside_another(cluster: MirrorCluster):
    cluster.deploy_shop("--mirror 512M")
    cluster.start_clients()
    cluster.check_all()


def test_a_home_whose_disk_hangs_hands_over(cluster: MirrorCluster):
    cluster.await_green()
    home, partner, begun = cluster.member("home"), cluster.member("partner"), cluster.clock.now()
    home.sh(HANG_DISK)
    cluster.clock.wait_until(cluster.describe, lambda: cluster.member("home") is partner)
    print(f"writes after {cluster.await_writes() - begun:.1f} s")
    home.set_disk(WORKING_DISK)
    cluster.check_all()


def test_an_ill_home_waits_while_its_partner_lacks_writes(cluster: MirrorCluster):
    cluster.await_green()
    home, partner = cluster.member("home"), cluster.member("partner")
    partner.sh(CUT_LINK)
    cluster.await_status("is alone")
    cluster.await_writes()
    home.sh(HANG_DISK)
    partner.sh(MEND_LINK)
    cluster.await_status(f"disk of {home.name} hangs")
    cluster.clock.sleep(45)  # twice the time after which plain data would recover
    assert f"only {home.name} has its last writes: {home.name} has a disk that hangs" in cluster.status()
    assert cluster.member("home") is home
    home.set_disk(WORKING_DISK)
    cluster.check_all()


def install(cluster: MirrorCluster, commit: str) -> None:
    for guest in cluster.guests:
        for name in NAMES[:2]:
            guest.sh(f"cat >/root/{name}.deb", deb(packages_of(commit), name, "amd64").read_bytes())
        print(guest.sh("apt-get install --yes --allow-downgrades /root/faering*.deb 2>&1"))


def test_the_services_wait_after_a_fall_back_and_go_on_after_the_upgrade(cluster: MirrorCluster):
    cluster.await_paired()
    reader = ManualReader(cluster)
    install(cluster, RELEASED)
    first = cluster.guests[0]
    cluster.await_write("fallen")
    assert [guest.drbd() for guest in cluster.guests] == ["", "", ""]
    since = cluster.clock.now()
    cluster.switch_off(cluster.member("home"))
    cluster.clock.sleep(45)  # twice the time after which plain data would recover
    cluster.switch_on(*cluster.guests)
    cluster.await_write("rebooted")
    said = first.ssh("faering status").stdout
    print(said)
    assert "later release" in said or "later version" in said
    assert first.ssh("faering volume recover --yes shop_files").returncode == 1
    assert not [one for one in cluster.confirmations() if one.sent > since]
    reader.home = next(guest for guest in cluster.guests if guest.ssh(f"test -e {VOLUMES}/diary_data/mirror").returncode == 0)
    reader.read("Read the data without Faering")
    install(cluster, "HEAD")
    cluster.check_all()
    cluster.await_green()


def test_all_comes_back_from_off_site_and_gets_new_mirrors(cluster: MirrorCluster):
    cluster.lab.start(cluster.folder / "rclone.log", "rclone", "serve", "restic", cluster.folder / "repository", "--addr", f"{GATEWAY}:9001")
    put(cluster.folder / "offsite.env", f"RESTIC_REPOSITORY=rest:http://{GATEWAY}:9001/shop\nRESTIC_PASSWORD=only-for-this-test\n")
    put(cluster.folder / "passphrase", "open sesame\n")
    cluster.clock.wait_until("the repository's server listens", lambda: cluster.run(f"curl -s http://{GATEWAY}:9001").returncode == 0)
    cluster.sh("faering app remove diary --volumes --yes; faering app remove book --volumes --yes")
    cluster.stop_clients()
    cluster.sh("faering volume copy shop_files; faering offsite set offsite.env --passphrase-file passphrase; faering offsite run")
    name = cluster.name
    cluster.on_all(lambda guest: guest.replace())
    cluster.boot()
    cluster.note_machines()
    print(cluster.sh(f"{ROOT}/setup --yes --packages {cluster.packages} --restore offsite.env --passphrase-file passphrase root@m1 root@m2 root@m3 2>&1"))
    print(cluster.sh("faering offsite restore --all --yes --env-file offsite.env 2>&1"))
    cluster.await_paired()
    assert cluster.name != name and cluster.check_rows() > 0
