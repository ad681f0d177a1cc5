"""Copies and transfers when the world around them changes: groups that part or grow, containers that no unit stops, a clock that was wrong."""
import json
import os
import shutil
from collections.abc import Iterator

import pytest
from applications import BUSYBOX
from copies import SHELF, Site, Stall
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

DAY_MSEC = 86400 * 1000


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("copies-changes")) as machines:
        yield Site(machines)


def redate(site: Site, copy: dict, name: str, days: int) -> None:
    """Gives the holder a scheduled copy like this one, but so many days later."""
    shelf = site.path(copy["hostname"], SHELF)
    shutil.copytree(shelf / copy["id"], shelf / ".next")
    manifest = json.loads((shelf / ".next/copy.json").read_text())
    (shelf / ".next/copy.json").write_text(json.dumps(manifest | {"id": name, "at": copy["at"] + days * DAY_MSEC, "reason": "schedule"}))
    (shelf / ".next").rename(shelf / name)
    wait_for("it is listed", lambda: name in site.faering("volume copies"))


def test_data_is_not_taken_from_under_a_container_that_no_unit_stops(site: Site) -> None:
    top = site.seed("m1", "strayed")
    site.sh("m1", BUSYBOX)
    with site.unit("strayed", "Volume=strayed"):
        copy = site.copy("strayed")
        site.sh("m1", "docker run -d --name stray -v strayed:/data bb sleep 1000; docker run -d --name watcher -v /var/lib:/host bb sleep 1000")
        for order in ("move strayed m2 --yes", f"rewind strayed --to {copy['id']} --yes"):
            assert "the container stray" in site.faering(f"volume {order}", 1)
            assert site.wait_settled("strayed")["hostname"] == "m1"
        site.sh("m1", "docker exec stray sh -c 'echo late >/data/late'; docker rm -f stray")
        assert (top / "late").exists()
        site.faering("volume move strayed m2 --yes")
        assert (site.files("m2", "strayed") / "late").exists()
        site.sh("m1", "docker rm -f watcher")


def test_a_volume_that_joins_a_group_during_a_move_can_follow(site: Site) -> None:
    site.seed("m1", "early")
    with site.unit("early", "Volume=early"), Stall(site, "m1", '"send"', "before") as stall, site.running("volume move early m2 --yes"):
        stall.wait()
        with site.unit("late", "Volume=early late"):
            (site.files("m1", "late") / "row").write_text("row")
            stall.end()
            wait_for("one has moved", lambda: site.volume("early")["hostname"] == "m2")
            site.faering("volume move late m2 --yes")
            assert (site.files("m2", "late") / "row").exists() and site.wait_settled("early")["hostname"] == "m2"


def test_a_copy_from_the_future_does_not_outrank_those_after_it(site: Site) -> None:
    site.seed("m1", "timed")
    with site.unit("timed", "Volume=timed"):
        redate(site, site.copy("timed"), "2-future", 400)
        last = site.copy("timed")
        assert site.volume("timed")["copy"]["id"] == last["id"]


def test_copies_with_a_removed_volume_expire_with_the_rest_of_their_group(site: Site) -> None:
    site.seed("m1", "stays")
    with site.unit("pair", "Volume=stays goes"):
        both = site.copy("stays")
    redate(site, both, "2-old", -10)
    site.faering(f"volume discard {both['id']} --yes")
    said = site.faering("volume remove goes --yes")
    assert "deleted, too" not in said and "1 copy also has other volumes" in said
    redate(site, site.copy("stays"), "3-between", -5)  # a gap of over seven days would not count
    site.copy("stays")
    wait_for("it has expired", lambda: "2-old" not in site.faering("volume copies"))


def test_a_recovery_leaves_a_volume_that_has_gone_to_another_machine(site: Site) -> None:
    for volume in ("lost", "parted"):
        site.seed("m3", volume)
    with site.unit("parting", "Volume=lost parted"):
        site.copy("lost", "--to m2")
    site.faering("volume move parted m1 --yes")
    shutil.rmtree(site.files("m3", "lost").parent)
    wait_for("it is missing", lambda: site.volume("lost")["state"] == "missing")
    assert "Recovered volume lost on m2" in site.faering("volume recover lost --yes")
    assert site.volume("parted")["hostname"] == "m1" and (site.files("m2", "lost") / "seed").exists()


def test_an_application_s_name_leads_to_its_volumes(site: Site) -> None:
    with site.unit("shop", "Volume=shop_db shop.volume.files shopping"):
        said = site.sh("m1", "! faering volume copies shop 2>&1")
    assert set(said.strip().partition("These begin with that name: ")[2].split(", ")) == {"shop_db", "shop.volume.files"}
