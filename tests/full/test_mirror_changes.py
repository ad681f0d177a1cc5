"""What an owner does with a mirror, on Debian's kernel, while clients write: on, grow, move, rewind, choose a survivor, recover, and off.

The tests share the cluster of mirror_cluster.py, and run in their order. The application begins with plain volumes.
"""
import json
import platform
import re
from collections.abc import Iterator

import pytest
from debs import packages_of
from mirror_cluster import FILES, VOLUMES, MirrorCluster, MirrorGuest, mirror_cluster
from mirror_faults import CUT_LINK, MEND_LINK

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guests are for x86-64")

SHOWN = f"{VOLUMES}/shop_files/_data"


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[MirrorCluster]:
    with mirror_cluster(tmp_path_factory.mktemp("mirror"), packages_of("HEAD")) as cluster:
        cluster.boot()
        cluster.set_up()
        cluster.deploy()  # a neighbour, which also brings the tunnel and the address
        cluster.prepare_shop()
        cluster.deploy_shop("")
        cluster.start_clients()
        cluster.await_writes()
        yield cluster


def volume(cluster: MirrorCluster) -> dict:
    return next(row for row in cluster.ask("volume list") if row["name"] == "shop_files")


def home_of(cluster: MirrorCluster) -> MirrorGuest:
    return next(guest for guest in cluster.guests if guest.name == volume(cluster)["hostname"])


def refusal(cluster: MirrorCluster, command: str) -> str:
    done = cluster.run(command)
    assert done.returncode == 1, done.stdout + done.stderr
    return " ".join(done.stderr.split())


def await_all(cluster: MirrorCluster) -> None:
    cluster.await_paired()
    cluster.await_writes()
    cluster.check_rows()
    cluster.check_kernels()


def forget_confirmations(cluster: MirrorCluster) -> None:
    """A person has given writes up."""
    cluster.stop_clients()
    cluster.start_clients()


def data_lost(cluster: MirrorCluster, guest: MirrorGuest) -> str:
    [loss] = json.loads(cluster.run(f"faering fleet whatif node-loss {guest.name} -o json").stdout)["losses"]
    return next(row["data"] for row in loss["applications"] if row["application"] == "shop")


def test_what_cannot_work_is_refused_before_anything_changes(cluster: MirrorCluster):
    before = cluster.ask("app list")
    assert "has room for only" in refusal(cluster, "cd shop; faering deploy --yes --mirror 1T")
    assert "--recover-after" in refusal(cluster, "cd shop; faering deploy --yes --mirror 1G --recover-after never")
    home = home_of(cluster)
    home.sh(f"fallocate -l 400M {SHOWN}/large")
    assert "choose a larger size" in refusal(cluster, "cd shop; faering deploy --yes --mirror 512M")
    home.sh(f"rm {SHOWN}/large; mv /usr/sbin/drbdsetup /root")
    try:
        assert "apt install drbd-utils" in refusal(cluster, "cd shop; faering deploy --yes --mirror 512M")
    finally:
        home.sh("mv /root/drbdsetup /usr/sbin")
    assert [(row["name"], row["version"]) for row in cluster.ask("app list")] == [(row["name"], row["version"]) for row in before]


def test_existing_data_goes_into_a_mirror(cluster: MirrorCluster):
    home = home_of(cluster)
    assert data_lost(cluster, home).startswith("up to")
    said = cluster.deploy_shop("--mirror 512M")
    print(said)
    assert "on each of two machines" in said and "has synced" in said and f"is on {home.name} and on " in said
    await_all(cluster)
    cluster.clock.wait_until("the plain data is deleted", lambda: home.ssh(f"ls -d {VOLUMES}/*/plain.*").returncode != 0)
    cluster.await_green()
    assert "losing either costs no synced write" in cluster.status() and data_lost(cluster, home) == "none"
    assert "is mirrored" in cluster.member("partner").ssh("docker volume rm shop_files").stderr


def test_a_mirror_that_is_alone_is_a_problem(cluster: MirrorCluster):
    home, partner = cluster.member("home"), cluster.member("partner")
    partner.sh(CUT_LINK)
    try:
        cluster.await_status(f"is alone, so only {home.name} has its last writes")
        assert "losing either" not in cluster.status() and data_lost(cluster, home).startswith("up to")
        assert "loneMirrors" in home.sh("curl -fsS --unix-socket /run/faering/fleet.sock http://localhost/faering/v1/machines/self")
    finally:
        partner.sh(MEND_LINK)
    await_all(cluster)


def test_a_mirror_that_is_nearly_full_grows_and_does_not_shrink(cluster: MirrorCluster):
    home = cluster.member("home")
    home.sh(f"fallocate -l $(($(df -m --output=avail {SHOWN} | tail -n 1) - 30))M {SHOWN}/large")
    cluster.await_status("is nearly full")
    print(cluster.deploy_shop("--mirror 768M"))
    assert int(home.sh(f"df -m --output=avail {SHOWN} | tail -n 1")) > 250
    home.sh(f"rm {SHOWN}/large")
    assert "cannot shrink" in refusal(cluster, "cd shop; faering deploy --yes --mirror 512M")
    await_all(cluster)


@pytest.mark.parametrize("role", ["partner", "third"])
def test_a_move_loses_no_write(cluster: MirrorCluster, role: str):
    target = cluster.third if role == "third" else cluster.member(role)
    print(cluster.sh(f"faering volume move --yes shop_files {target.name} 2>&1"))
    assert cluster.member("home") is target
    await_all(cluster)
    cluster.clock.wait_until("the former partner has nothing", lambda: not cluster.third.sh(f"ls {FILES} {VOLUMES} | grep shop_ || true"))


def test_a_rewind_stays_in_the_mirror_and_can_be_undone(cluster: MirrorCluster):
    home = cluster.member("home")
    cluster.sh("faering volume copy shop_files")
    home.sh(f"touch {SHOWN}/later")
    cluster.stop_clients()
    said = cluster.sh("faering volume rewind shop_files --to latest --yes 2>&1")
    print(said)
    assert home.ssh(f"test -e {SHOWN}/later").returncode == 1 and volume(cluster)["mirror"]["partnerHasAll"]
    [undo] = re.findall(r'faering (volume rewind [^"\n]*)', said)
    cluster.sh(f"faering {undo} --yes")
    home.sh(f"rm {SHOWN}/later")
    cluster.check_rows()
    cluster.clock.wait_until("old data is deleted", lambda: len(home.sh(f"ls /run/faering/mirrors/{cluster.name}/mount").split()) == 2)
    cluster.start_clients()
    await_all(cluster)


def test_a_person_chooses_the_survivor_of_a_blackout(cluster: MirrorCluster):
    home, partner = cluster.member("home"), cluster.member("partner")
    with cluster.clock.stopped():
        home.pull_plug()
        partner.pull_plug()
    partner.power_on()
    partner.wait_booted()
    cluster.await_status(f"faering volume adopt shop_\\w+ {partner.name}")
    print(cluster.status())
    print(cluster.sh(f"faering volume adopt --yes shop_files {partner.name} 2>&1"))
    cluster.await_writes()
    home.power_on()
    home.wait_booted()
    await_all(cluster)
    rows = home.sh(f"mkdir -p /mnt/old; mount -o loop,nouuid {FILES}/*+aside-*/data /mnt/old; ls /mnt/old/volumes/shop_files/; umount /mnt/old")
    assert rows.split()
    home.sh(f"rm -r {FILES}/*+aside-*")


def test_the_data_leaves_the_mirror(cluster: MirrorCluster):
    home = cluster.member("home")
    said = cluster.deploy_shop("--mirror never")
    print(said)
    assert "leaves its mirror" in said and "mirror" not in volume(cluster) and home_of(cluster) is home
    cluster.await_writes()
    cluster.check_rows()
    for guest in cluster.guests:
        cluster.clock.wait_until(f"{guest.name} has nothing of it", lambda guest=guest: not guest.drbd() and not guest.sh(f"ls {FILES} | grep shop_ || true"))
    cluster.await_green()


def test_a_home_that_is_lost_while_alone_recovers_from_a_copy_and_gets_a_new_mirror(cluster: MirrorCluster):
    cluster.deploy_shop("--mirror 512M")
    await_all(cluster)
    home, partner, name = cluster.member("home"), cluster.member("partner"), cluster.name
    cluster.sh("faering volume copy shop_files")
    partner.sh(CUT_LINK)
    cluster.await_status("is alone")
    home.pull_plug()
    partner.sh(MEND_LINK)
    cluster.await_status("may lack the last writes")
    print(cluster.sh("faering volume recover --yes shop_files 2>&1"))
    forget_confirmations(cluster)
    await_all(cluster)
    assert cluster.name != name
    home.power_on()
    home.wait_booted()
    for guest in (home, partner):
        cluster.clock.wait_until(f"{guest.name} keeps its old data", lambda guest=guest: guest.ssh(f"test -e {FILES}/{name}+aside-*/data").returncode == 0)
