"""What an owner does with a mirror, on Debian's kernel, while clients write: on, grow, move, drain, reboot, rewind, recover, off and remove.

The tests share the cluster of mirror_cluster.py, and run in their order. The application begins with plain volumes.
"""
import json
import platform
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from debs import packages_of
from hostimage.common import ROOT, put
from mirror_cluster import FILES, SHOP, VOLUMES, MirrorCluster, MirrorGuest, mirror_cluster
from mirror_faults import CUT_LINK, MEND_LINK

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guests are for x86-64")

SHOWN = f"{VOLUMES}/shop_files/_data"
FLEET = "curl -fsS --unix-socket /run/faering/fleet.sock http://localhost/faering/v1"
TAKE_LOCK = """systemctl start faering-fleetlock
curl -sS -H 'fleet-lock-protocol: true' -d '{"client_params": {"id": "any", "group": "default"}}' http://127.0.0.1:2373/v1/pre-reboot"""
GROWS = f"{FLEET}/volumes | grep -q reservedBytes.:{640 << 20}"
LAST_PASS = f"{FLEET}/volumes | grep -qE '\"step\":\"(stopping|finishing|switching)'"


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


def data_lost(cluster: MirrorCluster, guest: MirrorGuest) -> str:
    [loss] = json.loads(cluster.run(f"faering fleet whatif node-loss {guest.name} -o json").stdout)["losses"]
    return next(row["data"] for row in loss["applications"] if row["application"] == "shop")


def test_what_cannot_work_is_refused_before_anything_changes(cluster: MirrorCluster):
    before = cluster.ask("app list")
    assert "has room for only" in cluster.refusal("cd shop; faering deploy --yes --mirror 1T")
    assert "--recover-after" in cluster.refusal("cd shop; faering deploy --yes --mirror 1G --recover-after never")
    home = cluster.home_of()
    home.sh(f"fallocate -l 400M {SHOWN}/large")
    assert "choose a larger size" in cluster.refusal("cd shop; faering deploy --yes --mirror 512M")
    home.sh(f"rm {SHOWN}/large; mv /usr/sbin/drbdsetup /root")
    try:
        assert "apt install drbd-utils" in cluster.refusal("cd shop; faering deploy --yes --mirror 512M")
    finally:
        home.sh("mv /root/drbdsetup /usr/sbin")
    assert [(row["name"], row["version"]) for row in cluster.ask("app list")] == [(row["name"], row["version"]) for row in before]


def test_existing_data_goes_into_a_mirror(cluster: MirrorCluster):
    home = cluster.home_of()
    assert data_lost(cluster, home).startswith("up to")
    said = cluster.deploy_shop("--mirror 512M")
    print(said)
    assert "on each of two machines" in said and "has synced" in said and f"is on {home.name} and on " in said
    cluster.check_all()
    cluster.clock.wait_until("the plain data is deleted", lambda: home.ssh(f"ls -d {VOLUMES}/*/plain.*").returncode != 0)
    cluster.await_green()
    assert "losing either costs no synced write" in cluster.status() and data_lost(cluster, home) == "none"
    assert "is mirrored" in cluster.member("partner").ssh("docker volume rm shop_files").stderr


def test_the_last_commit_of_sqlite_outlasts_a_takeover_when_nobody_else_syncs(cluster: MirrorCluster):
    """The sync of any other writer would also carry the deletion of the journal to the partner."""
    home = cluster.member("home")
    cluster.stop_clients()
    home.sh("docker exec shop.front.1 sqlite3 /sqlite/quiet.db 'create table t (n); insert into t values (1); insert into t values (2)'")
    cluster.switch_off(home)
    cluster.check_rows()
    assert cluster.member("home").sh("docker exec shop.front.1 sqlite3 /sqlite/quiet.db 'select max(n) from t'") == "2"
    cluster.switch_on(home)
    cluster.start_clients()
    cluster.check_all()


def test_a_mirror_that_is_alone_is_a_problem(cluster: MirrorCluster):
    home, partner = cluster.member("home"), cluster.member("partner")
    partner.sh(CUT_LINK)
    try:
        cluster.await_status(f"is alone, so only {home.name} has its last writes")
        assert "losing either" not in cluster.status() and data_lost(cluster, home).startswith("up to")
        assert "is alone on this machine" in home.sh(TAKE_LOCK)
    finally:
        partner.sh(MEND_LINK)
    cluster.check_all()
    said = cluster.sh("faering events shop_files")
    assert said.rindex(f"is alone on {home.name}, so {partner.name} lacks") < said.rindex(f"is on {home.name} and on {partner.name} again: ")


def test_two_applications_share_a_volume_only_if_both_ask_for_the_mirror(cluster: MirrorCluster):
    reader = {"image": SHOP["services"]["db"]["image"], "command": "sleep 1d", "volumes": ["files:/files:ro"]}
    put(cluster.folder / "other/compose.yaml", json.dumps({"services": {"reader": reader}, "volumes": {"files": {"external": True, "name": "shop_files"}}}))
    plan = "cd other; faering deploy --dry-run --copy-every 1h --recover-after 20s"
    assert "asks for a mirror" in cluster.refusal(plan)
    assert "gets a mirror" not in cluster.sh(f"{plan.replace('--dry-run', '--yes')} --mirror 512M 2>&1")
    assert "stays in its mirror while shop" in cluster.sh("cd other; faering deploy --yes --mirror never 2>&1")
    cluster.sh("faering app remove other --yes")
    cluster.check_all()


def test_a_mirror_that_is_nearly_full_grows_and_does_not_shrink(cluster: MirrorCluster):
    home = cluster.member("home")
    home.sh(f"fallocate -l $(($(df -m --output=avail {SHOWN} | tail -n 1) - 30))M {SHOWN}/large")
    cluster.await_status("is nearly full")
    assert re.search(r"mirror on m\d, 4\d\dM of 512M used", cluster.sh("faering volume list"))
    print(cluster.deploy_shop("--mirror 768M"))
    assert int(home.sh(f"df -m --output=avail {SHOWN} | tail -n 1")) > 250
    home.sh(f"rm {SHOWN}/large")
    assert "cannot shrink" in cluster.refusal("cd shop; faering deploy --yes --mirror 512M")
    cluster.check_all()


@pytest.mark.parametrize("role", ["partner", "third"])
def test_a_move_loses_no_write(cluster: MirrorCluster, role: str):
    target = cluster.third if role == "third" else cluster.member(role)
    print(cluster.sh(f"faering volume move --yes shop_files {target.name} 2>&1"))
    assert cluster.member("home") is target
    cluster.check_all()
    assert "its home has handed it over" in cluster.sh("faering events shop_files")
    cluster.clock.wait_until("the former partner has nothing", lambda: not cluster.third.sh(f"ls {FILES} {VOLUMES} | grep shop_ || true"))


def test_a_drain_gives_the_data_to_the_partner(cluster: MirrorCluster):
    home, partner = cluster.member("home"), cluster.member("partner")
    assert "shop_files could no longer take over" in cluster.sh(f"faering machine drain {partner.name} --dry-run")
    assert "shop_files could no longer take over" in cluster.run(f"faering fleet whatif drain {partner.name}").stdout
    assert "The mirror of volume shop_files would be alone" in cluster.run(f"faering fleet whatif node-loss {partner.name}").stdout
    print(cluster.sh(f"faering machine drain {home.name} --with-data 2>&1"))
    assert cluster.member("home") is partner
    cluster.await_status(f"could not go on there: {home.name} is drained")
    cluster.sh(f"faering machine uncordon {home.name}")
    cluster.check_all()


def test_all_machines_reboot_in_turn(cluster: MirrorCluster):
    cluster.await_green()
    said = cluster.sh(f"{ROOT}/setup --yes --packages {cluster.packages} --reboot root@m1 root@m2 root@m3 2>&1")
    print(said)
    assert "shop will pause at the reboot" in said and "shop will be off" not in said and "book will be off during the reboot" in said
    assert cluster.is_paired()
    cluster.check_all()


def test_a_rewind_stays_in_the_mirror_and_can_be_undone(cluster: MirrorCluster):
    home = cluster.member("home")
    cluster.sh("faering volume copy shop_files")
    home.sh(f"touch {SHOWN}/later")
    cluster.stop_clients()
    said = cluster.sh("faering volume rewind shop_files --to latest --yes 2>&1")
    print(said)
    assert home.ssh(f"test -e {SHOWN}/later").returncode == 1 and cluster.volume()["mirror"]["partnerHasAll"]
    [undo] = re.findall(r'faering (volume rewind [^"\n]*)', said)
    cluster.sh(f"faering {undo} --yes")
    home.sh(f"rm {SHOWN}/later")
    cluster.check_rows()
    cluster.clock.wait_until("old data is deleted", lambda: len(home.sh(f"ls /run/faering/mirrors/{cluster.name}/mount").split()) == 2)
    cluster.start_clients()
    cluster.check_all()


def test_a_folder_and_an_unnamed_volume_join_the_mirror(cluster: MirrorCluster):
    front = SHOP["services"]["front"]
    put(cluster.folder / "shop/notes/first", "")
    put(cluster.folder / "shop/compose.yaml",
        json.dumps({**SHOP, "services": {**SHOP["services"], "front": {**front, "volumes": [*front["volumes"], "./notes:/notes", "/unnamed"]}}}))
    print(cluster.deploy_shop(""))
    cluster.await_paired()
    assert len(cluster.record()["volumes"]) == 5
    home = cluster.member("home")
    home.sh("docker exec shop.front.1 sh -c 'touch /notes/second /unnamed/third; sync /notes /unnamed'")
    cluster.switch_off(home)
    cluster.await_writes()
    assert cluster.member("home").sh("docker exec shop.front.1 sh -c 'ls /notes; ls /unnamed'").split() == ["first", "second", "third"]
    cluster.switch_on(home)
    cluster.check_all()


def test_a_person_chooses_the_survivor_of_a_blackout(cluster: MirrorCluster):
    home, partner = cluster.member("home"), cluster.member("partner")
    cluster.switch_off(home, partner)
    cluster.switch_on(partner)
    cluster.await_status(f"faering volume adopt shop_\\w+ {partner.name}")
    print(cluster.status())
    print(cluster.sh(f"faering volume adopt --yes shop_files {partner.name} 2>&1"))
    cluster.await_writes()
    cluster.switch_on(home)
    cluster.check_all()
    rows = home.sh(f"mkdir -p /mnt/old; mount -o loop,nouuid {FILES}/*+aside-*/data /mnt/old; ls /mnt/old/volumes/shop_files/; umount /mnt/old")
    assert rows.split() and f"{home.name} keeps a half of a mirror that was given up, in {FILES}/{cluster.name}+aside-" in cluster.status()
    home.sh(f"rm -r {FILES}/*+aside-*")


def test_the_data_leaves_the_mirror(cluster: MirrorCluster):
    home = cluster.member("home")
    said = cluster.deploy_shop("--mirror never")
    print(said)
    assert "leaves its mirror" in said and "mirror" not in cluster.volume() and cluster.home_of() is home
    cluster.await_writes()
    cluster.check_rows()
    for guest in cluster.guests:
        cluster.clock.wait_until(f"{guest.name} has nothing of it", lambda guest=guest: not guest.drbd() and not guest.sh(f"ls {FILES} | grep shop_ || true"))
    cluster.await_green()


def test_a_home_that_is_lost_while_alone_recovers_from_a_copy_and_gets_a_new_mirror(cluster: MirrorCluster):
    cluster.deploy_shop("--mirror 512M")
    cluster.check_all()
    home, partner, name = cluster.member("home"), cluster.member("partner"), cluster.name
    cluster.sh("faering volume copy shop_files")
    partner.sh(CUT_LINK)
    cluster.await_status("is alone")
    home.pull_plug()
    partner.sh(MEND_LINK)
    cluster.await_status("may lack the last writes")
    print(cluster.sh("faering volume recover --yes shop_files 2>&1"))
    cluster.forget_confirmations()
    cluster.check_all()
    assert cluster.name != name
    cluster.switch_on(home)
    for guest in (home, partner):
        cluster.clock.wait_until(f"{guest.name} keeps its old data", lambda guest=guest: guest.ssh(f"test -e {FILES}/{name}+aside-*/data").returncode == 0)
    for guest in (home, partner):
        guest.sh(f"rm -r {FILES}/*+aside-*")


@pytest.mark.parametrize(("size", "moment"), [("never", LAST_PASS), ("512M", LAST_PASS), ("640M", GROWS)], ids=["off", "on", "larger"])
def test_a_change_outlasts_a_power_cut_of_all_machines(cluster: MirrorCluster, size: str, moment: str):
    cluster.await_green()
    home = cluster.home_of()
    with ThreadPoolExecutor() as pool:
        first = pool.submit(cluster.deploy_shop, f"--mirror {size}")
        home.sh(f"until {moment}; do sleep 0.1; done")
        cluster.switch_off(*cluster.guests)
        cluster.switch_on(*cluster.guests)
        print(first.exception() or first.result())
    if moment == LAST_PASS:  # growth begins while the command still replaces the services, which only the command finishes
        cluster.await_writes(seconds=300)
    cluster.await_status("mirrored on|Losing m. would cost")  # fleet is back
    print(cluster.deploy_shop(f"--mirror {size}"))
    cluster.await_green()
    assert cluster.volume().get("mirror", {}).get("bytes") == (None if size == "never" else int(size[:-1]) << 20)
    cluster.await_writes()
    cluster.check_rows()


def test_a_home_does_not_go_on_with_files_that_a_mount_has_hidden(cluster: MirrorCluster):
    cluster.await_paired()
    home, partner = cluster.member("home"), cluster.member("partner")
    partner.break_disk()
    partner.wait_for(f"umount {FILES}")
    partner.sh(f"chattr -i {FILES}")
    cluster.clock.wait_until("it has new files", lambda: partner.sh(f"ls {FILES}"))
    cluster.await_paired()
    cluster.sh(f"faering volume move --yes shop_files {partner.name}")
    cluster.await_paired()
    home.sh(CUT_LINK)
    cluster.await_status("is alone")
    cluster.await_writes()
    cluster.switch_off(partner)
    home.sh(MEND_LINK)
    cluster.switch_on(partner)
    cluster.await_status(f"waits for the right disk on {partner.name}")
    partner.sh(f"umount {FILES}; chattr -i {FILES}")
    cluster.check_all()


def test_abandoned_volumes_start_empty_in_a_new_mirror(cluster: MirrorCluster):
    cluster.await_paired()
    home, partner, name, volumes = cluster.member("home"), cluster.member("partner"), cluster.name, cluster.record()["volumes"]
    home.sh(f"touch {SHOWN}/abandoned; sync {SHOWN}")
    partner.sh(CUT_LINK)
    cluster.await_status("is alone")
    home.pull_plug()
    partner.sh(MEND_LINK)
    cluster.await_status("may lack the last writes")
    for volume in volumes:
        print(cluster.sh(f"faering volume abandon --yes {volume['name']} 2>&1"))
    cluster.forget_confirmations()
    cluster.check_all()
    assert cluster.name != name and cluster.member("home").ssh(f"test -e {SHOWN}/abandoned").returncode == 1
    cluster.switch_on(home)
    cluster.clock.wait_until("the old home keeps its data", lambda: home.ssh(f"test -e {FILES}/{name}+aside-*/data").returncode == 0)
    for guest in cluster.guests:
        guest.sh(f"rm -rf {FILES}/*+aside-*")


def test_a_plan_knows_the_mirror_of_a_removed_application(cluster: MirrorCluster):
    cluster.stop_clients()
    cluster.sh("faering app remove shop --yes")
    assert "leaves its mirror" in cluster.sh("cd shop; faering deploy --dry-run 2>&1")
    assert "gets a mirror" not in cluster.deploy_shop("--mirror 640M")
    cluster.check_rows()


@pytest.mark.parametrize("has_plain_data", [False, True])
def test_a_removal_frees_both_machines(cluster: MirrorCluster, has_plain_data: bool):
    cluster.stop_clients()
    if has_plain_data:  # it stays until the services have worked for 10 s
        cluster.sh("cd shop; faering deploy --yes --mirror 512M --copy-every 1h --recover-after 20s; faering app stop shop")
        assert cluster.home_of().sh(f"ls -d {VOLUMES}/shop_db/plain.*")
    print(cluster.sh("faering app remove shop --volumes --yes 2>&1"))
    for guest in cluster.guests:
        cluster.clock.wait_until(f"{guest.name} has nothing of it",
                                 lambda guest=guest: not guest.drbd() and not guest.sh(f"ls {FILES} {VOLUMES} | grep ^shop || true"))
    cluster.await_green()
