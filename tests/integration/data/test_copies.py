"""Copies of hand-written units' volumes as a user meets them, on local machines: what they keep, where they go, and how long they stay."""
import contextlib
import json
import os
import re
import shutil
import stat
from collections.abc import Iterator
from pathlib import Path

import pytest
from copies import MB, SHELF, Site, Stall, change_volume, check, describe, fill_volume, overwrite_unseen
from fleets import wait_for
from machines import RUN_SECONDS, Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

HOUR, DAY = 3600, 86400


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("copies")) as machines:
        yield Site(machines)


@pytest.mark.parametrize("volume", ["all-kinds", pytest.param("/srv/all kinds", marks=pytest.mark.full)])
def test_files_survive_copies_a_move_and_a_rewind(site: Site, volume: str) -> None:
    quoted, top = f'"{volume}"', site.files("m1", volume)
    fill_volume(top)
    with site.unit("kinds", f"Volume={quoted}", "CopyEvery=1h"):
        old = describe(top)
        (scheduled,) = wait_for("the first copy", lambda: site.copies(quoted))
        assert scheduled["reason"] == "schedule" and scheduled["hostname"] != "m1"
        check(site.stored(scheduled, volume), old)
        first = site.copy(quoted)  # this one is not thinned out
        change_volume(top)
        new = describe(top)
        second = site.copy(quoted)
        check(site.stored(second, volume), new)
        check(site.stored(first, volume), old)
        assert (site.stored(first, volume) / "holes").samefile(site.stored(second, volume) / "holes")

        (other,) = {"m2", "m3"} - {first["hostname"]}
        site.faering(f"volume move {quoted} {other} --yes")
        check(site.files(other, volume), new)
        site.faering(f"volume rewind {quoted} --to {first['id']} --yes")
        check(site.files(other, volume), old)
        (replaced,) = [copy for copy in site.copies(quoted) if copy["reason"] == "replaced"]
        check(site.stored(replaced, volume), new)
        check(site.stored(site.copy(quoted), volume), old)
        check(site.stored(first, volume), old)
        check(site.stored(second, volume), new)


@pytest.mark.parametrize("volume, order, job, when", [
    pytest.param("between1", "copy {} --to m2", '"send"', "pass 1", marks=pytest.mark.full),
    ("between2", "move {} m3 --yes", '"final":true', "before"),
    pytest.param("between3", "copy {} --to m3", '"send"', "pass 2", marks=pytest.mark.full)], ids=["next-copy", "move", "first-copy"])
def test_changes_between_two_passes_arrive(site: Site, volume: str, order: str, job: str, when: str) -> None:
    top = site.files("m1", volume)
    fill_volume(top)
    with site.unit("between", f"Volume={volume}"):
        old, first = describe(top), site.copy(volume, "--to m2")
        with Stall(site, "m1", job, when) as stall, site.running(f"volume {order.format(volume)}") as command:
            stall.wait()
            change_volume(top)
            new = describe(top)
            stall.end()
            said = command.communicate(timeout=RUN_SECONDS)[0]
        assert command.returncode == 0, said
        check(site.files("m3", volume) if "move" in order else site.stored(site.copies(volume)[0], volume), new)
        check(site.stored(first, volume), old)


def test_a_group_of_two_units_with_a_file_and_nested_paths_shows_one_moment(site: Site) -> None:
    def counts(copy: dict) -> tuple[int, int, int]:
        return tuple(path.stat().st_size for path in (site.stored(copy, "/srv/outer") / "inner/count", site.stored(copy, "/srv/single"),
                                                      site.stored(copy, "/srv/outer") / "count"))

    site.sh("m2", "mkdir -p /srv/outer/inner; echo | tee /srv/outer/count /srv/outer/inner/count /srv/single; chown 70001 /srv/single; chmod 640 /srv/single")
    loop = "ExecStart=/bin/sh -c 'while :; do {}; sleep 0.01; done'"
    with site.unit("inner", "Volume=/srv/outer/inner /srv/single", service=loop.format("echo >>/srv/outer/inner/count; echo >>/srv/single")), \
            site.unit("outer", "Volume=/srv/outer", "CopyEvery=1s", "CopyTo=m3",
                      service=loop.format("cp /srv/single /srv/outer/next; mv /srv/outer/next /srv/outer/count")):
        seen = {}

        def look() -> int:
            for copy in site.copies("/srv/single")[:1]:
                assert set(copy["volumes"]) == {"/srv/outer", "/srv/outer/inner", "/srv/single"} and copy["hostname"] == "m3"
                seen[copy["id"]] = counts(copy)
            return len(seen)

        wait_for("three copies", look, lambda count: count >= 3)
        assert all(inner - single in (0, 1) and outer <= single for inner, single, outer in seen.values()) and len(set(seen.values())) == 3
        kept = site.copy("/srv/single")
        assert "lies inside another" in site.faering(f"volume rewind /srv/outer/inner --only --to {kept['id']} --yes", 1)
        assert "Moved /srv/outer, /srv/outer/inner, /srv/single to m1" in site.faering("volume move /srv/single m1 --yes")
        single = site.path("m1", "/srv/single").stat()
        assert single.st_size >= site.path("m2", "/srv/single").stat().st_size and (single.st_uid, stat.filemode(single.st_mode)) == (70001, "-rw-r-----")
        site.faering("fleet stop inner outer")
    site.faering(f"volume rewind /srv/single --to {kept['id']} --yes")
    for volume in ("/srv/outer", "/srv/single"):
        check(site.files("m1", volume), describe(site.stored(kept, volume)))


def test_the_command_before_a_copy_runs_first_and_its_failure_is_a_warning(site: Site) -> None:
    top = site.seed("m1", "/srv/dumped")
    with site.unit("dumped", "Volume=/srv/dumped", "CopyEvery=1h",
                   "CopyBefore=test $HOME = /root && cat /srv/dumped/seed >>/srv/dumped/dump && echo %n >/srv/dumped/name"):
        (first,) = wait_for("the first copy", lambda: site.copies("/srv/dumped"))
        assert (site.stored(first, "/srv/dumped") / "dump").read_text() == "seed\n" and not first["warning"]
        assert (site.stored(first, "/srv/dumped") / "name").read_text() == "dumped.service\n"
        (top / "seed").unlink()
        for words in ("volume copy /srv/dumped", "volume copies /srv/dumped", "volume list", "status"):
            said = site.faering(words)
            assert 'dumped.service has ended with status 1; "journalctl -u faering-fleet" on m1' in said and "No such file" not in said, words
        assert "status 1: cat: /srv/dumped/seed: No such file" in site.machines.sh("m1", "cat /run/faering/init/logs/faering-fleet*")
        site.faering("fleet stop dumped")
        assert not site.copy("/srv/dumped")["warning"]


def backdate(site: Site, copy: dict, ages: dict[str, float]) -> None:
    """Gives the holder scheduled copies like this one, of those ages."""
    shelf = site.path(copy["hostname"], SHELF)
    for name, age in ages.items():
        shutil.copytree(shelf / copy["id"], shelf / ".next")
        manifest = json.loads((shelf / ".next/copy.json").read_text())
        (shelf / ".next/copy.json").write_text(json.dumps(manifest | {"id": name, "at": int(copy["at"] - age * 1000), "reason": "schedule"}))
        (shelf / ".next").rename(shelf / name)


@pytest.mark.parametrize("state", ["started", "unloaded"])
def test_a_first_copy_goes_where_its_group_can_run(site: Site, state: str) -> None:
    for fit, holders in (("m2", ["m2"]), ("m3", ["m3"]), ("m1", ["m2", "m3"])):
        name = f"{state}-{fit}"
        site.seed("m1", name)
        with site.unit(name, f"Volume={name}", f"MachineName=m1 {fit}"):
            if state == "unloaded":
                site.faering(f"fleet unload {name}")
            assert site.copy(name)["hostname"] in holders


def test_old_copies_are_thinned_out(site: Site) -> None:
    site.seed("m1", "thinned")
    with site.unit("thinned", "Volume=thinned", "CopyEvery=1h", "CopyKeep=5d"):
        (first,) = wait_for("the first copy", lambda: site.copies("thinned"))
        hour, day = first["at"] / 1000 % HOUR, first["at"] / 1000 % DAY
        ages = {"2-second": hour + 10, "2-third": hour + 20, "2-fourth": hour + 30, "2-hour": hour + 2 * HOUR + 10, "2-same-hour": hour + 2 * HOUR + 20,
                "2-day": day + 2 * DAY + 10, "2-same-day": day + 2 * DAY + 2 * HOUR, "2-expired": 6 * DAY}
        backdate(site, first, ages)
        kept = [first["id"], "2-second", "2-third", "2-hour", "2-day"]
        wait_for("the others are gone", lambda: [copy["id"] for copy in site.copies("thinned")], lambda ids: ids == kept)
        assert set(os.listdir(site.path(first["hostname"], SHELF))) & set(ages) == set(kept[1:])


def test_an_overdue_copy_needs_attention_until_one_succeeds(site: Site) -> None:
    site.seed("m1", "late")
    site.faering("machine cordon m2 m3")
    try:
        with site.unit("late", "Volume=late", "CopyEvery=1h"):
            wait_for("it has failed", lambda: site.volume("late")["copyState"] == "overdue")
            assert "The copy of volume late is overdue" in site.faering("status --check", 1)
            assert "cordoned" in site.volume("late")["copyProblem"]
            copy = site.copy("late", "--to m2")
            wait_for("it is fresh", lambda: site.volume("late")["copyState"] == "fresh")
            assert site.problems()["copy"]["text"] == "No machine would take the next copy of volume late: m2 is cordoned, m3 is cordoned."

            backdate(site, copy, {"2-late": 2 * HOUR})
            wait_for("it is listed", lambda: len(site.copies("late")) == 2)
            site.faering(f"volume discard {copy['id']} --yes")
            assert "2 h old" in wait_for("it is overdue", lambda: site.problems()["copy"]["text"], lambda text: "overdue" in text)
            site.faering("machine uncordon m3")
            wait_for("all is well", lambda: site.volume("late")["copyState"] == "fresh" and "copy" not in site.problems())
    finally:
        site.faering("machine uncordon m2 m3")


@contextlib.contextmanager
def small_disks(site: Site, **megabytes: int) -> Iterator[None]:
    """For the copies of those machines. Three eighths of such a disk stay free."""
    try:
        for machine, size in megabytes.items():
            site.sh(machine, f"mkdir -p {SHELF}; mount -t tmpfs -o size={size}m none {SHELF}")
        yield
    finally:
        for machine in megabytes:
            site.machines.run(machine, "umount", "-l", SHELF)


def test_the_holder_is_chosen_for_its_room_and_never_filled(site: Site) -> None:
    def grow(name: str, megabytes: int) -> None:
        for i in range(megabytes):
            (top / f"{name}{i}").write_bytes(os.urandom(MB))

    top = site.seed("m1", "large")
    grow("first", 8)
    with small_disks(site, m2=32, m3=64), site.unit("large", "Volume=large"):
        assert site.copy("large")["hostname"] == "m3"
        site.sh("m3", f"fallocate -l 30M {SHELF}/.others")
        assert site.copy("large")["hostname"] == "m3"  # nothing has changed
        grow("second", 4)
        last = site.copy("large")
        assert last["hostname"] == "m2"

        before = site.copies("large"), describe(site.stored(last, "large"))
        with Stall(site, "m1", '"send"', "pass 1") as stall, site.running("volume copy large") as command:
            stall.wait()
            grow("third", 40)
            stall.end()
            said = command.communicate(timeout=RUN_SECONDS)[0]
        assert command.returncode == 1 and "m2" in said and "too full" in said
        assert shutil.disk_usage(site.path("m2", SHELF)).used < 13 * MB
        said = site.faering("volume copy large", 1)
        assert re.search(r"m2.*to spare.*m3.*to spare", said)
        assert [copy["id"] for copy in site.copies("large")] == [copy["id"] for copy in before[0]]
        check(site.stored(last, "large"), before[1])


def test_a_file_that_the_other_machine_cannot_write_fails_the_copy_and_the_move(site: Site) -> None:
    """An attribute of this size fits into a tmpfs, but not into ext4."""
    site.sh("m1", "mkdir /srv/roomy; mount -t tmpfs none /srv/roomy")
    os.setxattr(site.seed("m1", "/srv/roomy") / "seed", "trusted.large", bytes(60000))
    with contextlib.suppress(OSError):
        os.setxattr(site.seed("m2", "/var/probe") / "seed", "trusted.large", bytes(60000))
        pytest.skip("the file system of the tests takes large attributes")
    with site.unit("roomy", "Volume=/srv/roomy"):
        for order in ("copy /srv/roomy --to m2", "move /srv/roomy m2 --yes"):
            assert re.search("cannot send to m2: .*trusted.large", site.faering(f"volume {order}", 1))
        assert site.wait_settled("/srv/roomy")["hostname"] == "m1" and site.copies("/srv/roomy") == []


def test_a_hard_link_between_two_volumes_becomes_two_files(site: Site) -> None:
    volumes = ("/srv/linked", "/srv/linked2")
    for volume in volumes:
        os.link(site.seed("m1", volume) / "seed", site.files("m1", volume) / "within")
    os.link(site.files("m1", volumes[0]) / "seed", site.files("m1", volumes[1]) / "between")
    with site.unit("linked", f"Volume={' '.join(volumes)}"):
        copy = site.copy(volumes[0])
        with Stall(site, "m1", '"final":true', "before") as stall, site.running("volume move /srv/linked m2 --yes"):
            stall.wait()
            overwrite_unseen(site.files("m1", volumes[0]) / "seed")
            (site.files("m1", volumes[1]) / "within").unlink()
        wait_for("it has moved", lambda: site.volume(volumes[0])["hostname"] == "m2")
        for volume in volumes:
            check(site.files("m2", volume), describe(site.files("m1", volume)))
        site.wait_settled(volumes[0])
        site.faering(f"volume rewind /srv/linked --to {copy['id']} --yes")
        for volume in volumes:
            check(site.files("m2", volume), describe(site.stored(copy, volume)))


def test_links_in_a_volume_lead_no_write_outside(site: Site) -> None:
    """Links to places outside become directories with files, and the reverse, between two passes."""
    def swap() -> None:
        for name in ("a", "b"):
            if (top / name).is_symlink():
                (top / name).unlink()
                (top / name / "deep").mkdir(parents=True)
                for file in ("kept", "new", "deep/new"):
                    (top / name / file).write_text("of the volume")
            else:
                shutil.rmtree(top / name, ignore_errors=True)
                (top / name).symlink_to("/srv/outside" if name == "a" else "../" * 12 + "srv/outside")

    for machine in ("m1", "m2"):
        site.sh(machine, "mkdir -p /srv/outside/deep; echo mine >/srv/outside/kept")
    outside, top = describe(site.path("m2", "/srv/outside")), site.seed("m1", "trap")
    (top / "b").symlink_to("/srv/outside")
    with site.unit("trap", "Volume=trap"):
        copies = [("copy trap --to m2", '"send"', f"pass {number}") for number in (2, 1, 2)]
        for order, job, when in (*copies, ("move trap m2 --yes", '"final":true', "before")):
            swap()
            with Stall(site, "m1", job, when) as stall, site.running(f"volume {order}") as command:
                stall.wait()
                swap()
                last = describe(top)
                stall.end()
                said = command.communicate(timeout=RUN_SECONDS)[0]
            assert command.returncode == 0, said
            check(site.files("m2", "trap") if "move" in order else site.stored(site.copies("trap")[0], "trap"), last)
            check(site.path("m2", "/srv/outside"), outside)


def test_data_is_taken_only_from_the_home_and_only_with_a_certificate(site: Site) -> None:
    def send(sender: str, scheme: str, *options: str) -> str:
        body = {"step": "open", "sender": site.sh(sender, "cat /etc/machine-id").strip(), "volumes": {"guarded": site.volume("guarded")["generation"]}}
        return site.machines.run(sender, "curl", "-sSki", "-m", "10", "-H", "Connection: Upgrade", "-H", "Upgrade: tcp", "-d", json.dumps(body), *options,
                                 f"{scheme}://10.66.0.12:49154/faering/v1/copy-intake").stdout

    site.seed("m1", "guarded")
    site.sh("m1", "openssl req -x509 -newkey ed25519 -nodes -subj /CN=m1 -keyout /root/own-key.pem -out /root/own.pem 2>&1")
    own = ("--cert", "/root/own.pem", "--key", "/root/own-key.pem")
    clusters = ("--cert", "/etc/faering/local/machine.pem", "--key", "/etc/faering/local/machine-key.pem")
    with site.unit("guarded", "Volume=guarded"):
        parts = set(site.path("m2", SHELF).glob(".part-*"))
        assert send("m1", "http").startswith("HTTP/1.1 403")
        for options in ((), own):
            assert not re.match("HTTP/1.1 [12]", send("m1", "https", *options))
        assert "not the home" in send("m3", "https", *clusters)
        assert set(site.path("m2", SHELF).glob(".part-*")) == parts
        assert send("m1", "https", *clusters).startswith("HTTP/1.1 101")


def test_one_machine_keeps_its_copies_itself_also_of_a_volume_that_the_store_has_forgotten(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as machines:
        site = Site(machines)
        top = site.files("m1", "alone")
        fill_volume(top)
        with site.unit("alone", "Volume=alone", "CopyEvery=1h"):
            old = describe(top)
            (first,) = wait_for("the first copy", lambda: site.copies("alone"))
            assert site.volume("alone")["copyState"] == "local"
            assert "copy only on m1" in site.faering("volume list") and "without a copy on another machine" in site.faering("status --check")
            change_volume(top)
            check(site.stored(site.copy("alone"), "alone"), describe(top))
            site.faering(f"volume rewind alone --to {first['id']} --yes")
            check(top, old)

        site.sh("m1", f"cp -a {SHELF}/{first['id']} /var/saved; cd /var/saved; mv data/alone data/lone; "
                      f"sed -i 's/\"alone\"/\"lone\"/g; s/{first['id']}/2-lone/' copy.json; mv /var/saved {SHELF}/2-lone")
        wait_for("it is listed", lambda: re.search(r"2-lone .* lone\n", site.faering("volume copies")))
        assert "only copies of it" in site.faering("volume copy lone", 1)
        assert "the last copy of volume lone, and may be all that is left" in site.faering("volume discard 2-lone", 1)
        assert "no volume lone at present. Its home will be m1" in site.faering("volume rewind lone --to latest --yes")
        check(site.files("m1", "lone"), old)
        assert site.volume("lone")["state"] == "ready"
        site.sh("m1", f"cp -a {SHELF}/2-lone /var/saved; sed -i 's/lone/gone/g' /var/saved/copy.json; mv /var/saved {SHELF}/2-gone")
        wait_for("it is listed", lambda: site.copies("gone"))
        site.faering("volume discard 2-gone --yes")
        assert not site.path("m1", f"{SHELF}/2-gone").exists()
