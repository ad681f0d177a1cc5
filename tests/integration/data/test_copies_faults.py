"""A machine loses its power at each step of a copy, a move and a recovery, and comes back; on three local machines.

Local machines share the kernel's cache, so what was written but not synced survives here.
"""
import contextlib
import itertools
import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from copies import SHELF, Site, Stall, place_of
from fleets import wait_for
from machines import Machines
from released_build import released_fleet  # noqa: F401  pylint: disable=unused-import

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

# A row goes into both volumes, and is then acknowledged outside of them. The files "start" and "stop" make it slow to do that.
WRITER = """#!/bin/bash
gate() { touch /run/gate/at-$1; while [ -e /run/gate/$1 ]; do sleep 0.05; done; }
mkdir -p /run/gate
[ $1 != start ] || { gate start; exit; }
trap 'gate stop; exit 0' TERM
run=$HOSTNAME-$EPOCHREALTIME
while :; do
    row="$EPOCHREALTIME $run"
    head -c 200000 /dev/urandom >$2/next && mv $2/next $2/noise
    echo $row >>$2/rows && echo $row >>$3/rows && echo $row >>/var/acknowledged/$1
    sleep 0.05
done
"""
NUMBERS = itertools.count()
AWAY_SECONDS = 60


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("faults")) as machines:
        for name in machines.names:
            machines.write(name, "/usr/local/bin/writer", WRITER)
            machines.sh(name, "chmod +x /usr/local/bin/writer; mkdir /var/acknowledged")
        yield Site(machines)


def rows_of(file: Path) -> list[str]:
    return file.read_text().splitlines() if file.exists() else []


class Writer:
    """A unit with a named volume and a path, which begins on m2."""

    def __init__(self, site: Site):
        self.site, self.name = site, f"rows{next(NUMBERS)}"
        self.volumes = (self.name, f"/var/data/{self.name}")

    def acknowledged(self, *machines: str) -> list[str]:
        """By their time."""
        return sorted(row for name in machines or self.site.machines.names for row in rows_of(self.site.path(name, f"/var/acknowledged/{self.name}")))

    def has(self, machine: str, rows: list[str]) -> bool:
        return all(set(rows) <= set(rows_of(self.site.files(machine, volume) / "rows")) for volume in self.volumes)

    def wait_writing(self, machine: str) -> None:
        count = len(self.acknowledged(machine))
        wait_for(f"it writes on {machine}", lambda: len(self.acknowledged(machine)) > count + 1, seconds=AWAY_SECONDS)

    def wait_step(self, step: str) -> None:
        wait_for(f"the step {step}", lambda: [one["step"] for one in self.site.volume(self.name)["transfers"]], lambda steps: step in steps)

    def check_one_writer(self) -> None:
        runs = [run for run, _ in itertools.groupby(row.split()[1] for row in self.acknowledged())]
        assert len(runs) == len(set(runs)), "two have written at the same time"

    def rows_in(self, copy: dict) -> list[str]:
        """The copy must be whole, and show one moment."""
        first, second = (rows_of(self.site.stored(copy, volume) / "rows") for volume in self.volumes)
        assert second and first[:len(second)] == second and len(first) - len(second) <= 1
        assert (self.site.stored(copy, self.name) / "noise").stat().st_size == 200000
        assert all((self.site.stored(copy, volume) / "seed").read_text() == "seed\n" for volume in self.volumes)
        return second

    def wait_end(self, home: str | None = None) -> str:
        """Returns its home."""
        found = self.site.wait_settled(self.name)["hostname"]
        assert self.site.wait_settled(self.volumes[1])["hostname"] == found == (home or found)
        self.wait_writing(found)
        return found


@pytest.fixture(name="writer")
def writer_fixture(site: Site) -> Iterator[Writer]:
    writer = Writer(site)
    for volume in writer.volumes:
        site.seed("m2", volume)
    places = " ".join(map(place_of, writer.volumes))
    service = f"ExecStartPre=/usr/local/bin/writer start\nExecStart=/usr/local/bin/writer {writer.name} {places}\nKillMode=mixed"
    with site.unit(writer.name, f"Volume={' '.join(writer.volumes)}", service=service):
        writer.wait_writing("m2")
        yield writer
        site.desk = "m1"
        site.power_on(*site.machines.names)
        for name in site.machines.names:
            site.sh(name, "rm -rf /run/gate/* /run/stall")


def wait_away(site: Site, machine: str) -> None:
    wait_for(f"{machine} is missed", lambda: site.sh(site.desk, "fleetctl list-machines --no-legend --fields ip"),
             lambda addresses: f"10.66.0.1{machine[1]}" not in addresses, AWAY_SECONDS)


@contextlib.contextmanager
def held_at(writer: Writer, order: str, machine: str, job: str, when: str) -> Iterator[None]:
    """Orders a transfer, and holds it on that machine: at a job of the copier, or at the unit's own start or stop. The command is lost then."""
    site = writer.site
    with contextlib.ExitStack() as stack:
        if job == "unit":
            site.sh(machine, f"mkdir -p /run/gate; rm -f /run/gate/*; touch /run/gate/{when}")
            stack.callback(site.machines.run, machine, "rm", "-f", f"/run/gate/{when}")
        else:
            stall = stack.enter_context(Stall(site, machine, job, when))
        with site.running(order):
            if job == "unit":
                wait_for(f"the unit is at its {when}", site.path(machine, f"/run/gate/at-{when}").exists)
            else:
                stall.wait()
        yield


def cases(steps: dict[str, tuple], victims: tuple[str, ...], usual: set[str]) -> list:
    """A victim is either back before anybody misses it, or stays away until the cluster has noticed."""
    return [pytest.param(hold, victim, absence == "missed", id=name, marks=() if name in usual else pytest.mark.full)
            for (step, hold), victim, absence in itertools.product(steps.items(), victims, ("brief", "missed")) for name in [f"{step}-{victim}-{absence}"]]


SEND, FINAL, COMMIT, ASIDE, DROP = '"do":"send"', '"final":true', '"step":"commit"', '"do":"aside"', '"do":"drop"'
COPY = {"sending": ("m2", SEND, "during"), "paused": ("m2", SEND, "paused"), "syncing": ("m3", COMMIT, "before"), "sent": ("m2", SEND, "after")}
MOVE = {"clearing": ("m3", ASIDE, "before"), "cleared": ("m3", ASIDE, "after"), "sending": ("m2", SEND, "during"), "stopping": ("m2", "unit", "stop"),
        "finishing": ("m2", FINAL, "during"), "syncing": ("m3", COMMIT, "before"), "finished": ("m2", FINAL, "after"), "proving": ("m3", "unit", "start"),
        "dropping": ("m2", DROP, "before"), "dropped": ("m2", DROP, "after")}
RECOVER = {"clearing": ("m1", ASIDE, "before"), "finishing": ("m3", FINAL, "during"), "syncing": ("m1", COMMIT, "before"), "finished": ("m3", FINAL, "after"),
           "starting": ("m1", "unit", "start")}


@pytest.mark.parametrize("hold, victim, missed", cases(COPY, ("m2", "m3"), {"paused-m2-brief"}))
def test_a_copy_is_whole_or_absent(site: Site, writer: Writer, hold: tuple, victim: str, missed: bool) -> None:
    first = site.copy(writer.name, "--to m3")
    kept = writer.rows_in(first)
    with held_at(writer, f"volume copy {writer.name} --to m3", *hold):
        site.pull_plug(victim)
        if missed:
            wait_away(site, victim)
    site.power_on(victim)
    writer.wait_end("m2")
    before = writer.acknowledged()
    assert set(before) <= set(writer.rows_in(site.copy(writer.name, "--to m3")))
    assert writer.rows_in(first) == kept and all(writer.rows_in(copy) for copy in site.copies(writer.name))
    assert not list(site.path("m3", SHELF).glob(".part-*"))
    writer.check_one_writer()


def test_a_copy_that_keeps_failing_stops_pausing_its_unit(site: Site) -> None:
    def pauses() -> list[int]:
        note = site.sh("m2", "etcdctl --endpoints unix:///run/faering/store/client.sock get /_coreos.com/fleet/machines/$(cat /etc/machine-id)/jobs/pauses")
        return [pause["msec"] for pause in json.loads(note)["noisy"]["pauses"]]

    def wait_delayed() -> None:
        wait_for("status says so", lambda: site.machines.run("m1", "faering", "status").stdout,
                 lambda said: "a pause of 16 s is too short" in " ".join(said.split()) and "next attempt is delayed" in " ".join(said.split()), AWAY_SECONDS)

    site.seed("m2", "noisy")
    noise = f"ExecStart=/bin/sh -c 'cd {place_of('noisy')}; while :; do head -c 900000 /dev/urandom >next; mv next noise; sleep 0.01; done'"
    with Stall(site, "m2", SEND, "paused") as stall, site.unit("noisy", "Volume=noisy", "CopyEvery=1min", "CopyPause=16s", service=noise):
        stall.wait()
        wait_delayed()  # a second pause of 16 s would not fit
        (length,) = pauses()
        site.pull_plug("m2")
        site.power_on("m2")
        site.wait_settled("noisy")
        wait_delayed()
        assert pauses() == [length] and not site.copies("noisy")
        site.copy("noisy")  # a person's order is not held back, and its success ends the delay
        wait_for("the problem is over", lambda: not site.volume("noisy")["copyProblem"])


@pytest.mark.parametrize("hold, victim, missed", cases(MOVE, ("m2", "m3"), {"finishing-m3-brief"}))
def test_a_move_loses_no_row(site: Site, writer: Writer, hold: tuple, victim: str, missed: bool) -> None:
    (site.seed("m3", writer.name) / "seed").write_text("earlier\n")
    with held_at(writer, f"volume move {writer.name} m3 --yes", *hold):
        site.pull_plug(victim)
        rows = writer.acknowledged()
        assert writer.has("m2", rows) or writer.has("m3", rows)
        if missed:
            wait_away(site, victim)
            if victim == "m3" and hold[1:] in (("unit", "stop"), (FINAL, "during")):
                site.sh("m2", "rm -f /run/gate/stop")
                writer.wait_writing("m2")  # the service does not wait for a machine that may never return
    site.power_on(victim)
    writer.wait_end("m3")
    assert writer.has("m3", writer.acknowledged())
    if victim == "m2" or hold != MOVE["dropping"]:  # the old data stays if the new home is lost before its deletion
        assert not site.files("m2", writer.name).exists()
    assert [(site.stored(copy, writer.name) / "seed").read_text() for copy in site.copies(writer.name)] == ["earlier\n"]
    writer.check_one_writer()


def lose_home(site: Site, writer: Writer) -> dict:
    """Returns its copy on m3, after which it has written more."""
    copy = site.copy(writer.name, "--to m3")
    writer.wait_writing("m2")
    site.pull_plug("m2")
    wait_away(site, "m2")
    return copy


def check_recovered(site: Site, writer: Writer, copy: dict) -> None:
    writer.wait_end("m1")
    old, copied = writer.acknowledged("m2"), writer.rows_in(copy)
    assert writer.has("m1", copied + writer.acknowledged("m1")) and not writer.has("m1", old[-1:])
    (aside,) = [one for one in site.copies(writer.name) if one["id"] != copy["id"]]
    assert (aside["reason"], aside["hostname"]) == ("set-aside", "m2")
    assert set(old) <= set(rows_of(site.stored(aside, writer.name) / "rows")) & set(rows_of(site.files("m2", writer.volumes[1]) / "rows"))


@pytest.mark.full
@pytest.mark.parametrize("hold, victim, home_first", [pytest.param(hold, victim, victim == "m3", id=f"{step}-{victim}")
                                                      for step, hold in RECOVER.items() for victim in ("m1", "m3")])
def test_a_recovery_goes_on(site: Site, writer: Writer, hold: tuple, victim: str, home_first: bool) -> None:
    """With the second machine the store is lost, too. It works again once that or the old home is back."""
    copy = lose_home(site, writer)
    with held_at(writer, f"volume recover {writer.name} --to m1 --yes", *hold):
        site.pull_plug(victim)
    if home_first:
        site.machines.up("m2")
        wait_away(site, victim)
    site.machines.up(victim)
    site.find_roots()
    writer.wait_writing("m1")
    site.power_on("m2")
    check_recovered(site, writer, copy)
    writer.check_one_writer()


@pytest.mark.parametrize("when", ["before", "after"])
def test_an_old_home_that_fails_again_still_sets_its_data_aside(site: Site, writer: Writer, when: str) -> None:
    copy = site.copy(writer.name, "--to m3")
    writer.wait_writing("m2")
    with Stall(site, "m2", ASIDE, when) as stall:
        with cut_off(site, "m2"):
            site.faering(f"volume recover {writer.name} --to m1 --yes")
        stall.wait()
        site.pull_plug("m2")
    site.power_on("m2")
    check_recovered(site, writer, copy)


@contextlib.contextmanager
def cut_off(site: Site, machine: str) -> Iterator[None]:
    site.sh(machine, "ip link set eth0 down")
    try:
        wait_away(site, machine)
        yield
    finally:
        site.sh(machine, "ip link set eth0 up")


def test_a_home_that_was_only_cut_off_stops_its_unit_and_sets_its_data_aside(site: Site, writer: Writer) -> None:
    copy = site.copy(writer.name, "--to m3")
    with cut_off(site, "m2"):
        assert "If it is only cut off" in site.faering(f"volume recover {writer.name} --to m1 --yes")
        writer.wait_writing("m1")
        writer.wait_writing("m2")
    check_recovered(site, writer, copy)
    assert site.machines.run("m2", "pgrep", "-x", "writer").returncode == 1


# ---- a fall-back ----

@contextlib.contextmanager
def fallen_back(site: Site, machine: str, release: Path) -> Iterator[None]:
    """It boots with the release's fleet, and afterwards with the tested one."""
    drop_in = "/etc/systemd/system/faering-fleet.service.d/release.conf"
    shutil.copytree(release, site.path(machine, "/var/release"), dirs_exist_ok=True)
    site.machines.write(machine, drop_in, "[Service]\nExecStart=\nExecStart=/var/release/faering-fleet\n")
    try:
        site.pull_plug(machine)
        site.power_on(machine)
        site.sh(machine, "pgrep -f ^/var/release/faering-fleet")
        yield
    finally:
        site.sh(machine, f"rm {drop_in}")
        site.pull_plug(machine)
        site.power_on(machine)


def check_others_run(site: Site, machine: str) -> None:
    with site.unit("plain", f"MachineID={site.sh(machine, 'cat /etc/machine-id').strip()}"):
        wait_for("it runs there", lambda: site.machines.run(machine, "pgrep", "-fx", "/bin/sleep infinity").returncode == 0)


@pytest.mark.full
@pytest.mark.parametrize("released_fleet", ["1e49889"], indirect=True)
@pytest.mark.parametrize("step, victim", itertools.product(("sending", "finishing", "finished", "proving"), ("m2", "m3")))
def test_a_move_waits_for_a_machine_that_has_fallen_back(site: Site, writer: Writer, released_fleet: Path, step: str, victim: str) -> None:  # noqa: F811
    with contextlib.ExitStack() as stack:
        with held_at(writer, f"volume move {writer.name} m3 --yes", *MOVE[step]):
            stack.enter_context(fallen_back(site, victim, released_fleet))
        written = writer.acknowledged(victim)
        check_others_run(site, victim)
        if step != "proving":
            wait_for("status says why it waits", lambda: f"{victim} runs an older release" in site.problems()["transfer"]["text"])
        rows = writer.acknowledged()
        assert (writer.has("m2", rows) or writer.has("m3", rows)) and writer.acknowledged(victim) == written
    writer.wait_end("m3")
    assert writer.has("m3", writer.acknowledged())
    writer.check_one_writer()


@pytest.mark.full
@pytest.mark.parametrize("released_fleet", ["1e49889"], indirect=True)
def test_copies_outlast_a_fall_back_of_all_machines(site: Site, released_fleet: Path) -> None:  # noqa: F811
    top = site.seed("m2", "scheduled")
    service = f"ExecStart=/bin/sh -c 'echo start >>{place_of('scheduled')}/rows; exec sleep 1000000'"
    with site.unit("scheduled", "Volume=scheduled", "CopyEvery=5s", "CopyTo=m3", service=service):
        wait_for("it has started", (top / "rows").exists)
        copy = site.copy("scheduled")
        with contextlib.ExitStack() as stack:
            for name in ("m2", "m3", "m1"):
                stack.enter_context(fallen_back(site, name, released_fleet))
            check_others_run(site, "m2")
            assert "upgrade it first" in site.faering("volume copy scheduled", 1)
            assert rows_of(site.files("m2", "scheduled") / "rows") == rows_of(site.stored(copy, "scheduled") / "rows") == ["start"]
        wait_for("it runs and is copied", lambda: len(rows_of(site.stored(site.copies("scheduled")[0], "scheduled") / "rows")) > 1, seconds=AWAY_SECONDS)
        assert copy["id"] in site.faering("volume copies")
