"""The holder of a guarded group's copy stands ready, on local machines: its ready trees, its images, and a lost home's data."""
import contextlib
import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import IDLE, Application, prepare, service
from copies import SHELF, Site, Stall, change_volume, check, describe, fill_volume
from fleets import wait_for
from machines import Machines
from released_build import older_programs, upgrade_programs

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

READY = f"{SHELF}/.ready"
IMAGE = "faering.invalid/bb:1"  # engines get images of this registry only from each other


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("standby")) as machines:
        prepare(machines).sh("m1", f"docker tag bb {IMAGE}")
        yield Site(machines)


@contextlib.contextmanager
def guarded(site: Site, name: str, *keys: str, image: str = IMAGE) -> Iterator[None]:
    """The tests order the recovery themselves, long before the leader would."""
    with site.unit(name, "CopyEvery=1h", "RecoverAfter=1h", *keys, service=f'ExecStart=docker run --rm --net none {image} sh -c "{IDLE}"'):
        yield


def folder_of(site: Site, machine: str, volume: str) -> Path:
    entry = site.path(machine, f"{READY}/{volume.replace('/', ':')}")
    return site.path(machine, os.readlink(entry)) if entry.is_symlink() else entry


def wait_ready(site: Site, volume: str) -> Path:
    """The tree of the newest copy."""
    copy = wait_for("there is a copy", lambda: site.volume(volume)["copy"])
    stamp = f"{READY}/{volume.replace('/', ':')}/copy"
    wait_for("its tree is ready", lambda: site.machines.run(copy["hostname"], "cat", stamp).stdout == copy["id"])
    return folder_of(site, copy["hostname"], volume) / "tree"


def report(site: Site, kind: str, volume: str) -> dict:
    copy = wait_for("there is a copy", lambda: site.volume(volume)["copy"])
    key = f"/_coreos.com/fleet/machines/{copy['machine']}/jobs/{kind}:{volume.replace('/', ':')}"
    return json.loads(site.machines.run("m1", "etcdctl", "--endpoints", "unix:///run/faering/store/client.sock", "get", key).stdout or "{}")


@contextlib.contextmanager
def lost(site: Site, machine: str) -> Iterator[None]:
    site.pull_plug(machine)
    try:
        wait_for("it is missed", lambda: site.machines.run("m1", "fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 2)
        yield
    finally:
        site.power_on(machine)


@contextlib.contextmanager
def disk(site: Site, machine: str, path: str, megabytes: int = 64) -> Iterator[None]:
    site.sh(machine, f"mkdir -p {path}; mount -t tmpfs -o size={megabytes}m,mode=755 none {path}")
    try:
        yield
    finally:
        site.machines.run(machine, "umount", "-l", path)


def test_a_recovery_renames_an_exact_tree(site: Site) -> None:
    top = site.files("m2", "kinds")
    fill_volume(top)
    with guarded(site, "kinds", "Volume=kinds", "MachineName=m2 m3"):
        tree = wait_ready(site, "kinds")
        check(tree, describe(top))
        site.copy("kinds")
        steady = (wait_ready(site, "kinds") / "holes").stat()
        change_volume(top)
        new, copy = describe(top), site.copy("kinds")
        assert copy["hostname"] == "m3"  # m1 could not run the unit
        check(wait_ready(site, "kinds"), new)
        assert (tree / "holes").stat().st_ctime_ns == steady.st_ctime_ns and steady.st_nlink == 1
        wait_for("it has the image", lambda: report(site, "images", "kinds"), lambda told: told.get("problem") == "")
        site.sh("m3", f"docker image prune -af; docker image inspect {IMAGE}")
        with lost(site, "m2"):
            site.faering("volume recover kinds --yes")
            check(site.files("m3", "kinds"), new)
            check(site.stored(copy, "kinds"), new)
            assert (site.files("m3", "kinds") / "holes").stat().st_ctime_ns == steady.st_ctime_ns
            wait_for("the only other machine gets a copy", lambda: site.volume("kinds")["copy"]["hostname"] == "m1")
            wait_for("the new home no longer stands ready", lambda: not site.path("m3", READY).exists())
        site.wait_settled("kinds")
        assert site.copy("kinds")["hostname"] == "m2"
        wait_ready(site, "kinds")
    wait_for("no tree is left", lambda: not any(site.path(name, READY).exists() for name in site.machines.names))


def test_paths_files_and_other_disks_are_renamed_too(site: Site) -> None:
    volumes = ["/srv/disk/deep/outer", "/srv/single/seed"]
    site.seed("m2", "/srv/disk/deep/outer/inner")
    site.seed("m2", "/srv/single")
    with disk(site, "m3", "/srv/disk"), guarded(site, "paths", *(f"Volume={one}" for one in volumes), f"Volume={volumes[0]}/inner", "CopyTo=m3"):
        wait_ready(site, volumes[1])
        site.files("m2", volumes[1]).write_text("next\n")
        site.copy(volumes[1])
        inodes = [wait_ready(site, one).stat().st_ino for one in volumes]
        expected = [describe(site.files("m2", one)) for one in volumes]
        with lost(site, "m2"):
            site.faering(f"volume recover {volumes[0]} --yes")
        assert [site.files("m3", one).stat().st_ino for one in volumes] == inodes
        site.wait_settled(volumes[0])
        for machine in ("m2", "m3"):
            assert [describe(site.files(machine, one)) for one in volumes] == expected
        wait_for("nothing else is left on the disk", lambda: os.listdir(site.path("m3", "/srv/disk")) == ["deep"])


@pytest.mark.parametrize("fault", ["missing", "stale", "torn"])
def test_a_bad_tree_still_gives_the_right_data(site: Site, fault: str) -> None:
    top = site.files("m2", fault)
    fill_volume(top)
    with guarded(site, fault, f"Volume={fault}", "CopyTo=m3"):
        wait_ready(site, fault)
        expected, first = describe(top), site.copy(fault)
        change_volume(top)
        site.copy(fault)
        tree = wait_ready(site, fault)
        order = f"volume recover {fault} --from {first['id']} --yes"
        with lost(site, "m2"), Stall(site, "m3", '"do":"aside"', "after") as stall, site.running(order) as command:
            stall.wait()
            if fault == "missing":
                shutil.rmtree(tree)
            elif fault == "torn":  # a power cut in an update leaves no stamp, and files without their bytes
                tree.with_name("copy").unlink()
                (tree / "steady").write_bytes(bytes(100))
                os.utime(tree / "steady", ns=(0, expected["steady"]["time"]))
            stall.end()
            assert command.wait() == 0, command.stdout.read()
            check(site.files("m3", fault), expected)


def test_an_update_begins_anew_after_a_power_cut(site: Site) -> None:
    top = site.seed("m2", "cut")
    with guarded(site, "cut", "Volume=cut", "CopyTo=m3"):
        tree = wait_ready(site, "cut")
        (top / "large").write_bytes(os.urandom(4 << 20))
        with Stall(site, "m3", '"do":"ready"', "during") as stall:
            site.copy("cut")
            stall.wait()
            assert not tree.with_name("copy").exists() and not report(site, "ready", "cut")
            site.pull_plug("m3")
            site.power_on("m3")
        check(wait_ready(site, "cut"), describe(top))


@pytest.mark.parametrize("volume, why", [("/srv/small/data", "are needed, and the disk of"), ("/srv/point", "is a mount point")])
def test_the_holder_says_why_it_has_no_tree(site: Site, volume: str, why: str) -> None:
    (site.seed("m2", volume) / "large").write_bytes(os.urandom(8 << 20))
    place = volume.removesuffix("/data")
    with disk(site, "m3", place, 8), guarded(site, Path(place).name, f"Volume={volume}", "CopyTo=m3"):
        assert why in wait_for("it says why", lambda: report(site, "ready", volume))["problem"]
        assert not os.listdir(site.path("m3", place))


def test_a_missing_image_is_reported_until_it_can_be_fetched(site: Site) -> None:
    image = "faering.invalid/rare:1"
    site.seed("m1", "rare")
    site.sh("m1", f"docker tag bb {image}")
    with guarded(site, "rare", "Volume=rare", "CopyTo=m3", image=image):
        wait_for("it has the image", lambda: report(site, "images", "rare").get("problem") == "")
        for machine in ("m1", "m3"):
            site.sh(machine, f"docker rmi -f {image}")
        wait_for("it lacks it", lambda: report(site, "images", "rare"), lambda told: told["image"] == image and "being fetched" not in told["problem"], 90)
        site.sh("m1", f"docker tag bb {image}")
        wait_for("it has it again", lambda: report(site, "images", "rare").get("problem") == "")


def test_another_machine_stands_ready_when_the_holder_is_lost(site: Site) -> None:
    site.seed("m1", "relay")
    with guarded(site, "relay", "Volume=relay"):
        wait_ready(site, "relay")
        holder = site.volume("relay")["copy"]["hostname"]
        with lost(site, holder):
            wait_for("another has a copy", lambda: site.volume("relay")["copy"]["hostname"] != holder)
            wait_ready(site, "relay")
        wait_for("the first deletes its tree", lambda: not site.path(holder, READY).exists())


def test_the_holder_follows_the_images_of_an_application(site: Site) -> None:
    site.seed("m1", "shop_rows")
    with Application(site.machines, "shop", {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {"name": "shop_rows", "external": True}}) as app:
        digests = []
        for version in ("1", "2"):
            site.sh("m1", f"echo {version} >/root/bb/version; tar -C /root/bb -c . | docker import - shop:{version}")
            app.services["db"]["image"] = f"shop:{version}"
            app.deploy("--copy-every", "1h", "--recover-after", "1h", "--copy-to", "m3")
            told = wait_for("it has the images", lambda: report(site, "images", "shop_rows"),
                            lambda one: one.get("problem") == "" and one["units"] not in digests)
            digests.append(told["units"])
            site.sh("m3", f"docker image prune -af; docker image inspect {app.inspect('db.1')['Image']}")


def test_old_data_outlasts_a_full_disk_a_prune_and_a_recovery_back(site: Site) -> None:
    top = site.seed("m2", "precious")
    with guarded(site, "precious", "Volume=precious", "MachineName=m2 m3"):
        wait_ready(site, "precious")
        (top / "late").write_bytes(os.urandom(2 << 20))
        old = describe(top)
        with disk(site, "m2", SHELF, 1):
            site.sh("m2", "kill -STOP $(pidof faering-fleet)")
            try:
                wait_for("it is missed", lambda: site.volume("precious")["state"] == "away")
                site.faering("volume recover precious --yes")
            finally:
                site.sh("m2", "kill -CONT $(pidof faering-fleet)")
            site.wait_settled("precious")
        site.sh("m2", "docker volume prune -af")
        check(top, old)
        assert site.copy("precious")["hostname"] == "m2"
        with lost(site, "m3"):
            site.faering("volume recover precious --yes")
        for _ in range(4):
            site.copy("precious")
        (kept,) = [copy for copy in site.copies("precious") if copy["reason"] == "replaced"]
        check(site.stored(kept, "precious"), old)


@pytest.mark.full
def test_a_holder_that_has_fallen_back_ignores_its_tree(tmp_path: Path) -> None:
    older_programs(tmp_path)
    with Machines(tmp_path) as machines:
        prepare(machines).sh("m1", f"docker tag bb {IMAGE}")
        site = Site(machines)
        top = site.seed("m1", "mixed")
        with guarded(site, "mixed", "Volume=mixed", "CopyTo=m3"):
            tree, old = wait_ready(site, "mixed"), describe(top)
            upgrade_programs(machines, ["m3"], "programs")
            wait_for("it no longer says that it has the images", lambda: not report(site, "images", "mixed"))
            (top / "seed").write_text("next\n")
            check(site.stored(site.copy("mixed"), "mixed"), describe(top))
            check(tree, old)
            upgrade_programs(machines, ["m3"])
            check(wait_ready(site, "mixed"), describe(top))
