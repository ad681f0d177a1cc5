"""Volume= with real daemons: a unit runs where its data is, or waits and says why.

All machines share this computer's files, so each has a directory of its own for named volumes. Paths and real mounts
are also tried in test_hosts_volumes.py, and faults at every moment in tests/sim-fleet.
"""
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleets import WAIT_SECONDS, Fleet, Machine, wait_for
from machines import Machines
from stores import BUILD

PREFIX = "/v2/keys/_coreos.com/fleet"


@pytest.fixture
def fleet(tmp_path: Path) -> Iterator[Fleet]:
    made = Fleet(tmp_path, extra=("--serve-logs", "http://127.0.0.1:{port}"))
    for machine in made.machines:
        machine.command += ["--volumes-dir", str(machine.state / "engine")]
    with made:
        yield made


def volume(machine: Machine, *arguments: str) -> subprocess.CompletedProcess:
    return subprocess.run([str(BUILD / "src/cli/faering"), "volume", "--endpoint", f"unix://{machine.socket}", *arguments],
                          capture_output=True, text=True, timeout=WAIT_SECONDS, stdin=subprocess.DEVNULL, check=False)


def order(machine: Machine, *arguments: str) -> str:
    """What it says before it would ask."""
    done = volume(machine, *arguments, "--yes")
    assert done.returncode == 0, done
    return done.stderr


def listed(machine: Machine) -> dict[str, dict]:
    return {one["name"]: one for one in machine.api("GET", "/faering/v1/volumes")[1]["volumes"]}


def wait_state(machine: Machine, name: str, state: str) -> dict:
    return wait_for(f"{name} is {state}", lambda: listed(machine)[name], lambda found: found["state"] == state)


def unit(folder: Path, name: str, *keys: str) -> str:
    (folder / name).write_text("[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\n" + "".join(f"{key}\n" for key in keys))
    return str(folder / name)


def files(machine: Machine, name: str) -> Path:
    return machine.state / "engine" / name / "_data"


def put_data(machine: Machine, name: str, size: int = 3) -> None:
    files(machine, name).mkdir(parents=True, exist_ok=True)
    (files(machine, name) / "rows").write_bytes(b"x" * size)


def runs_on(fleet: Fleet, name: str) -> list[Machine]:
    return [machine for machine in fleet.machines if any(child > 0 and found == name for _, child, found in machine.shims())]


def wait_runs(fleet: Fleet, name: str, *machines: Machine) -> None:
    wait_for(f"{name} runs on {[one.id for one in machines]}", lambda: runs_on(fleet, name), lambda found: found == list(machines))


def start(fleet: Fleet, path: str) -> tuple[Machine, Machine, Machine]:
    """The machine that gets it, and the others."""
    fleet.machines[0].ok("start", path)
    (home,) = runs_on(fleet, Path(path).name)
    first, second = (machine for machine in fleet.machines if machine is not home)
    return home, first, second


def switch_off(machine: Machine, witness: Machine) -> None:
    machine.stop()
    wait_for("it is gone", lambda: machine.id not in witness.ok("list-machines", "--full"))


def store(machine: Machine, method: str, key: str, value: str | None = None) -> dict:
    body = ["--data-urlencode", f"value={value}"] if value else []
    return json.loads(machine.curl("-X", method, f"{machine.store_url}{PREFIX}{key}", *body))


def test_a_unit_waits_for_its_machine_and_says_so(fleet: Fleet, tmp_path: Path) -> None:
    start(fleet, unit(tmp_path, "web.service"))
    everything = json.dumps(store(fleet.machines[0], "GET", "?recursive=true"))
    assert "/volume" not in everything and "census" not in everything and "Assert" not in everything

    path = unit(tmp_path, "db.service", "Volume=records")
    home, other, _ = start(fleet, path)
    assert other.ok("cat", "db") == Path(path).read_text().replace("\n[X", "\n\n[X")
    assert other.fleet("start", path).stderr == "" and "applications" not in other.ok("list-machines")
    put_data(home, "records", 3 << 20)
    name, where, size, state, users, copy = volume(other, "list", "--no-legend").stdout.strip().split(maxsplit=5)
    assert (name, where[:8], size, state, users, copy) == ("records", home.id[:8], "3.0M", "ready", "db.service", "no copy")
    lost = other.fleet("whatif", "node-loss", home.id)
    assert lost.returncode == 1 and f"it waits for volume records on machine {home.id}, which is away" in lost.stdout

    switch_off(home, other)
    wait_for("it is listed as waiting", lambda: other.ok("list-units"), lambda text: "waiting-for-volume" in text)
    for said in (other.fleet("status", "db").stdout, other.ok("explain", "db"), other.fleet("list-units").stderr,
                 other.fleetctl("list-units").stderr, other.fleet("start", "--block-attempts", "2", "db").stderr):
        assert f"({home.id[:8]}), which is away" in said and "faering volume abandon records" in said
    assert other.api("GET", "/fleet/v1/units/db.service")[1]["machineID"] == home.id and not runs_on(fleet, "db.service")
    other.ok("stop", "db")
    other.ok("start", "--no-block", "db")
    home.start()
    wait_runs(fleet, "db.service", home)

    other.ok("destroy", "db")
    assert listed(other)["records"]["users"] == [] and (files(home, "records") / "rows").exists()
    assert start(fleet, path)[0] is home


def test_data_is_adopted_and_the_user_chooses_among_several(fleet: Fleet, tmp_path: Path) -> None:
    one, two, three = fleet.machines
    put_data(three, "old")
    assert start(fleet, unit(tmp_path, "a.service", "Volume=old", "Volume=new"))[0] is three
    assert start(fleet, unit(tmp_path, "b.service", "Volume=new"))[0] is three

    put_data(one, "twice")
    put_data(two, "twice", 2048)
    done = one.fleet("start", unit(tmp_path, "c.service", "Volume=twice"))
    assert done.returncode == 1 and "several machines have data" in done.stderr and "faering volume adopt twice" in done.stderr
    assert f"({two.id[:8]}) has 2.0K data" in volume(one, "list").stderr
    refused = volume(one, "adopt", "twice", two.id)
    assert refused.returncode == 1 and "--yes" in refused.stderr and listed(one)["twice"]["state"] == "ambiguous"
    order(one, "adopt", "twice", two.id)
    wait_runs(fleet, "c.service", two)
    assert (files(one, "twice") / "rows").exists()

    assert "will run there: c.service" in order(one, "adopt", "twice", one.id)  # a move by hand
    wait_runs(fleet, "c.service", one)

    files(three, "twice").mkdir(parents=True)
    wait_for("it has looked", lambda: three.id in listed(one)["twice"]["emptyOn"])
    refused = volume(one, "adopt", "twice", three.id)
    assert "has none of the files of volume twice" in refused.stderr and "faering volume move twice" in refused.stderr
    assert refused.returncode == 1 and listed(one)["twice"]["machine"] == one.id


def test_new_volumes_heed_conflicts_and_peers(fleet: Fleet, tmp_path: Path) -> None:
    one = fleet.machines[0]
    unit(tmp_path, "db@.service", "Volume=db-%i", "Conflicts=db@*")
    instances = [str(tmp_path / f"db@{number}.service") for number in (1, 2, 3)]
    planned = json.loads(one.ok("plan", "-o", "json", *instances))["units"]
    one.ok("start", *instances)
    assert {row["to"] for row in planned} == {found["machine"] for found in listed(one).values()} == {m.id for m in fleet.machines}
    one.ok("start", unit(tmp_path, "side.service", "MachineOf=main.service", "Volume=both"), unit(tmp_path, "main.service", "Volume=both"))
    assert runs_on(fleet, "side.service") == runs_on(fleet, "main.service")


def test_a_machine_that_is_off_needs_a_confirmation(fleet: Fleet, tmp_path: Path) -> None:
    """It went off before anybody used Volume=, and the others have restarted since."""
    one, two, three = fleet.machines
    switch_off(three, one)
    for machine in (one, two):
        machine.stop()
        machine.start()
    wait_for("both are back", lambda: one.ok("list-machines", "--no-legend").count("\n") == 2)
    done = one.fleet("start", unit(tmp_path, "a.service", "Volume=first"))
    assert done.returncode == 1 and f"{three.id[:8]} is away" in done.stderr and "faering volume confirm first" in done.stderr
    assert "will start empty" in order(one, "confirm", "first")
    wait_for("it runs", lambda: runs_on(fleet, "a.service"))

    put_data(two, "second")
    assert "will use the latest data" in one.fleet("start", "--yes", unit(tmp_path, "b.service", "Volume=second")).stderr
    assert runs_on(fleet, "b.service") == [two]

    assert "no machine that is away" in volume(one, "forget", two.id).stderr
    assert one.fleet("start", unit(tmp_path, "d.service", "Volume=fourth")).returncode == 1
    said = order(one, "forget")
    assert three.id[:8] in said and "Volume fourth will start empty" in said and "offsite" not in said
    one.ok("start", unit(tmp_path, "c.service", "Volume=third"))


def test_missing_data_stops_the_unit_until_it_is_back_or_given_up(fleet: Fleet, tmp_path: Path) -> None:
    home, other, _ = start(fleet, unit(tmp_path, "db.service", "Volume=records"))
    put_data(home, "records")
    files(home, "records").rename(tmp_path / "aside")
    files(home, "records").mkdir()  # as a mount point is without its disk
    assert "its data is not there" in wait_state(other, "records", "missing")["why"]
    wait_runs(fleet, "db.service")
    (tmp_path / "aside").rename(files(home, "records"))
    wait_runs(fleet, "db.service", home)

    switch_off(home, other)
    shutil.rmtree(home.state)  # reinstalled, with the same ID
    home.start()
    wait_state(other, "records", "missing")
    assert not runs_on(fleet, "db.service") and not files(home, "records").exists()
    assert "start with an empty volume: db.service" in order(other, "abandon", "records")
    wait_for("it runs", lambda: runs_on(fleet, "db.service"))


def test_a_home_that_was_given_up_stops_the_unit_when_it_returns(fleet: Fleet, tmp_path: Path) -> None:
    home, other, _ = start(fleet, unit(tmp_path, "db.service", "Volume=records"))
    put_data(home, "records")
    home.kill()  # its unit runs on
    store(other, "DELETE", f"/machines/{home.id}/object")  # as when its time is up
    wait_state(other, "records", "away")
    assert "would run on two machines" in order(other, "abandon", "records")
    now = wait_for("it runs elsewhere", lambda: [one for one in runs_on(fleet, "db.service") if one is not home])
    home.start()
    wait_runs(fleet, "db.service", *now)
    wait_for("the old data has lost its mark", lambda: not (files(home, "records").parent / "generation").exists())
    assert (files(home, "records") / "rows").exists()


def test_after_a_restore_the_latest_data_wins(fleet: Fleet, tmp_path: Path) -> None:
    first, other, third = start(fleet, unit(tmp_path, "db.service", "Volume=records"))
    put_data(first, "records")
    backup = store(other, "GET", "/volume/records?quorum=true")["node"]["value"]
    switch_off(first, other)
    put_data(third, "records")
    order(other, "adopt", "records", third.id)
    wait_runs(fleet, "db.service", third)

    switch_off(third, other)
    store(other, "PUT", "/rewound", "1")
    store(other, "PUT", "/volume/records", backup)
    store(other, "DELETE", f"/machines/{third.id}?recursive=true")
    first.start()
    fleet.wait_registered(first)
    assert f"({third.id[:8]}) is away" in wait_state(first, "records", "unconfirmed")["why"]
    refused = volume(first, "confirm", "records", "--yes")  # the second machine remembers the later generation
    assert refused.returncode == 1 and "has the latest data" in refused.stderr and not runs_on(fleet, "db.service")
    third.start()
    wait_runs(fleet, "db.service", third)


def test_a_drain_stops_the_unit_in_place_and_a_reboot_does_not_wait_for_it(fleet: Fleet, tmp_path: Path) -> None:
    home, other, _ = start(fleet, unit(tmp_path, "db.service", "Volume=records"))
    other.ok("start", unit(tmp_path, "side.service", "MachineOf=db.service"), *(unit(tmp_path, f"{n}.service", "Volume=records") for n in "ab"))
    assert other.ok("rebalance") == "Units are already balanced\n"

    home.api("PUT", "/faering/v1/machines/self", {"rebooting": True})
    left = home.api("GET", "/faering/v1/machines/self")[1]["left"]
    assert len(left) == 4 and not any(one["home"] for one in left) and runs_on(fleet, "db.service") == [home]
    home.api("PUT", "/faering/v1/machines/self", {"rebooting": False})

    said = other.ok("drain", home.id)
    assert "Unit db.service is stopped: its data stays" in said and "Unit side.service is stopped" in said
    assert not runs_on(fleet, "db.service") and "which is cordoned" in other.fleet("status", "db").stdout
    other.ok("uncordon", home.id)
    wait_runs(fleet, "db.service", home)
    wait_runs(fleet, "side.service", home)


def test_a_path_is_marked_without_a_file(tmp_path: Path) -> None:
    """PostgreSQL's initdb refuses a directory that is not empty."""
    with Fleet(tmp_path, 1) as fleet:
        machine, data = fleet.machines[0], tmp_path / "srv/my db"
        machine.ok("start", unit(tmp_path, "db.service", f'Volume="{data}//" "{data}/wal"'))
        assert [path.name for path in (tmp_path / "srv").rglob("*")] == ["my db", "wal"] and os.listxattr(data)
        (data / "rows").write_text("1")
        assert "no old files" in order(machine, "abandon", f"{data}/")
        wait_runs(fleet, "db.service")
        wait_for("it says why", lambda: machine.ok("explain", "db"), lambda text: "cannot start empty where old data" in text)
        (data / "rows").unlink()
        wait_runs(fleet, "db.service", machine)

        for keys, why in ((["Volume=a"], "2 to 128"), (["Volume=data:/data"], "before the colon"), (["Volume=/srv/../etc"], 'without "."'),
                          (["Volume="], "expected an absolute"), (["Volume=data", "Global=true"], "Global")):
            for options in ([], ["--no-lint"]):
                done = machine.fleet("start", *options, unit(tmp_path, "bad.service", *keys))
                assert done.returncode == 1 and why in done.stderr, done
        assert "there is no volume" in volume(machine, "abandon", "other").stderr and volume(machine, "adopt", "x").returncode == 2


def test_data_that_would_stay_behind_is_named(tmp_path: Path) -> None:
    path = tmp_path / "db.service"
    path.write_text("[Service]\nExecStart=/usr/bin/docker run --rm -v records:/data --mount type=bind,src=/srv/logs,dst=/logs redis\n")
    with Fleet(tmp_path, 2, supervisor="fake") as fleet:
        one = fleet.machines[0]
        said = [one.ok("lint", str(path)), one.fleet("start", str(path)).stderr, one.fleetctl("start", "db").stderr]
        home = one.units()["db.service"][0]
        said += [one.fleet("whatif", "any-1").stderr, one.fleet("drain", home).stderr]
        for text in said:
            assert text.count("[X-Fleet]: Volume=records\n") == text.count("[X-Fleet]: Volume=/srv/logs\n") == 1, text
        assert one.units()["db.service"][0] != home


@pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes namespaces")
def test_local_machines_have_volumes_of_their_own(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        wait_for("all are listed", lambda: machines.sh("m1", "fleetctl list-machines --no-legend").count("\n") == 3)
        machines.sh("m3", "mkdir -p /srv/db; echo 1 >/srv/db/rows")
        machines.write("m1", "/root/db.service", "[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nVolume=/srv/db records\n")
        machines.sh("m1", "faering fleet start /root/db.service")
        rows = [line.split() for line in machines.sh("m1", "faering volume list --no-legend").splitlines()]
        assert [(row[0], row[1][-2:], row[2], row[3]) for row in rows] == [("/srv/db", "m3", "2B", "ready"), ("records", "m3", "0B", "ready")]
        assert machines.sh("m3", "docker volume prune -f --all >/dev/null; docker volume ls -q") == "records\n"
