"""What fleet here does beyond fleet 1.0: cordon, drain, rebalance, resources, failures that move a unit, partitions, and questions of
what would be."""
import json
import signal
import socket
import time

import pytest
from fleets import TTL, Fleet, wait_for

SLEEP = "/bin/sleep 1000"


def write(folder, name: str, lines: str = "", start: str = SLEEP, service: str = ""):
    path = folder / name
    path.write_text(f"[Service]\nExecStart={start}\n{service}\n[X-Fleet]\n{lines}\n")
    return str(path)


def places(machine) -> dict[str, str]:
    """A unit that has just moved has a row for each machine, of which units() keeps only the last."""
    rows = machine.ok("list-units", "--no-legend", "--full", "--fields", "unit,machine,active").splitlines()
    return {name: where.split("/")[0] for name, where, active in map(str.split, rows) if active == "active"}


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    with Fleet(tmp_path_factory.mktemp("orders"), count=3, metadata=["zone=a", "zone=b", "zone=b"], extra=("--reserve", "10%,0.5")) as running:
        yield running


@pytest.fixture
def clean(fleet):
    """Nothing runs, and nobody is cordoned, before and after."""
    yield fleet
    one = fleet.machines[0]
    names = [row["name"] for row in one.api("GET", "/fleet/v1/units")[1].get("units", [])]
    if names:
        one.ok("destroy", *names)
    one.ok("uncordon", *(machine.id for machine in fleet.machines))


def test_drain_waits_for_units_that_are_still_stopping(clean, tmp_path):
    one, two, _ = clean.machines
    one.ok("cordon", clean.machines[0].id, clean.machines[2].id)
    one.ok("start", write(tmp_path, "slow.service", service=f"ExecStop=/bin/sh -c 'sleep 2; echo over > {tmp_path}/over'"))
    one.ok("uncordon", clean.machines[0].id, clean.machines[2].id)
    one.ok("drain", two.id)
    assert (tmp_path / "over").exists(), "who reboots now would cut it off"


def test_machines_are_found_by_name(fleet):
    one = fleet.machines[0]
    name = socket.gethostname()
    assert one.ok("list-machines", "--no-legend", "--fields", "hostname").split() == [name] * 3
    done = one.fleet("cordon", name)
    assert done.returncode == 1 and "matches several machines" in done.stderr  # all three are on this host


def test_drained_machine_hands_its_units_over(clean, tmp_path):
    """Each starts elsewhere before it stops here; the mark survives the daemon's restart; what has no other home is named."""
    one, two, _ = clean.machines
    log = tmp_path / "log"
    # active only when it has told: a simple service is so before its shell has run
    told = f"Type=oneshot\nRemainAfterExit=yes\nExecStopPost=/bin/sh -c 'echo stop >> {log}'"
    path = write(tmp_path, "web.service", f"MachineID={two.id}\n", start=f"/bin/sh -c 'echo start >> {log}'", service=told)
    one.ok("start", path)
    # the same with another text, which may be anywhere, would be started anew: so the unit is placed by load
    one.ok("destroy", "web")
    log.unlink()
    one.ok("cordon", clean.machines[0].id, clean.machines[2].id)
    path = write(tmp_path, "web.service", start=f"/bin/sh -c 'echo start >> {log}'", service=told)
    one.ok("start", path)
    assert places(one) == {"web.service": two.id}
    one.ok("uncordon", clean.machines[0].id, clean.machines[2].id)
    one.ok("start", write(tmp_path, "pinned.service", f"MachineID={two.id}"))
    done = one.fleet("drain", two.id)
    assert done.returncode == 1 and "Unit web.service moved away from" in done.stdout
    assert "pinned.service stays" in done.stderr and "excluded by MachineID" in done.stderr
    assert places(one)["web.service"] != two.id and places(one)["pinned.service"] == two.id
    wait_for("it has stopped there", lambda: log.read_text().split(), lambda words: words == ["start", "start", "stop"])
    assert "which is being drained; it stays" in one.fleet("status", "pinned").stdout
    two.stop()
    two.start()
    clean.wait_registered(two)
    rows = dict(row.split() for row in one.ok("list-machines", "--full", "--no-legend", "--fields", "machine,state").splitlines())
    assert rows[two.id] == "draining" and rows[one.id] == "active"
    assert "state" not in one.ok("list-machines").lower()


def test_machine_that_comes_back_takes_its_share_on_rebalance(clean, tmp_path):
    one, _, three = clean.machines
    one.ok("cordon", three.id)
    names = [f"r{number}.service" for number in range(6)]
    one.ok("start", *(write(tmp_path, name) for name in names))
    one.ok("uncordon", three.id)
    before = places(one)
    assert three.id not in before.values()
    assert one.ok("rebalance", "--dry-run").count("Moving unit") == 2
    time.sleep(1)  # no event shows that nothing moves
    assert places(one) == before
    assert one.ok("rebalance").count("Moving unit") == 2
    after = places(one)
    assert sorted(list(after.values()).count(machine.id) for machine in clean.machines) == [2, 2, 2]
    assert len([name for name in names if before[name] != after[name]]) == 2
    assert "rebalance" in one.ok("status", next(name for name in names if before[name] != after[name]))
    assert "balanced" in one.ok("rebalance")


def test_unit_that_keeps_failing_moves(clean, tmp_path):
    one = clean.machines[0]
    tries = tmp_path / "tries"
    script = f"/bin/sh -c 'echo %m >> {tries}; test $(wc -l < {tries}) -gt 3 && exec sleep 1000; exit 7'"
    path = write(tmp_path, "shaky.service", "MoveAfterFailures=3\nFailuresWithin=60s", start=script, service="Restart=always\nRestartSec=100ms")
    one.fleet("start", "--no-block", path)
    first = wait_for("it was tried", lambda: tries.exists() and tries.read_text().split())[0]
    wait_for("it runs elsewhere", lambda: places(one).get("shaky.service"), lambda where: where and where != first)
    explained = one.ok("explain", "shaky")
    assert "it recently failed there" in explained and "where it failed" in explained
    # another text is another try
    one.ok("start", "--replace", write(tmp_path, "shaky.service", "MoveAfterFailures=3"))
    assert "it recently failed there" not in one.ok("explain", "shaky")


def test_destroyed_unit_forgets_where_it_has_failed(clean, tmp_path):
    one = clean.machines[0]
    path = write(tmp_path, "mended.service", "MoveAfterFailures=1", start=f"/bin/sh -c 'test -e {tmp_path}/mended && exec sleep 1000'")
    one.fleet("start", "--no-block", path)
    wait_for("it has failed everywhere", lambda: one.fleet("explain", "mended").stdout, lambda text: text.count("it recently failed there") == 3)
    one.ok("destroy", "mended")
    (tmp_path / "mended").touch()
    one.ok("start", "--no-block", path)
    wait_for("it runs", lambda: places(one).get("mended.service"))
    assert "it recently failed there" not in one.ok("explain", "mended")


def test_resources_are_promised_once(clean, tmp_path):
    one = clean.machines[0]
    machines = one.api("GET", "/faering/v1/machines")[1]["machines"]
    assert all(machine["memory"] > 0 and machine["milliCPU"] % 1000 == 500 for machine in machines)
    one.ok("start", *(write(tmp_path, f"big{number}.service", "Memory=60%") for number in range(3)))
    assert len(set(places(one).values())) == 3
    done = one.fleet("start", "--block-attempts", "1", write(tmp_path, "more.service", "", service="MemoryMax=60%"))
    assert done.returncode == 1
    explained = one.ok("explain", "more")
    assert explained.count("are left") == 3 and "3 with too little memory left" in explained


def test_plan_and_whatif_tell_before_it_is_done(clean, tmp_path):
    one, two, three = clean.machines
    paths = [write(tmp_path, name, "Spread=zone all") for name in ("z.service", "a.service")]
    planned = json.loads(one.ok("plan", "-o", "json", *paths))["units"]
    assert places(one) == {} and len(planned) == 2
    for path in paths:  # one after the other: who of many is first in the store is chance
        one.ok("start", path)
    assert places(one) == {row["unit"]: row["to"] for row in planned} and places(one)["z.service"] == one.id
    assert one.id in places(one).values() and len(set(places(one).values())) == 2
    one.ok("start", write(tmp_path, "pinned.service", f"MachineID={two.id}"))
    done = one.fleet("whatif", "node-loss", two.id)
    assert done.returncode == 1 and "no machine" in done.stdout and "excluded by MachineID" in done.stdout
    assert one.fleet("whatif", "node-loss", three.id).returncode == 0
    assert one.fleet("whatif", "any-1").returncode == 1
    moved = next(name for name, where in places(one).items() if where == one.id)
    assert moved in one.fleet("whatif", "node-loss", one.address).stdout
    assert "it is destroyed" in one.ok("plan", "--destroy", "pinned")
    done = one.fleet("plan", "--replace", write(tmp_path, "pinned.service", "MachineID=nowhere"))
    assert done.returncode == 1 and "no machine" in done.stdout
    assert one.ok("plan", write(tmp_path, "pinned.service", "MachineID=nowhere")) == "no unit would move\n"


def pid_of(folder, name: str) -> int | None:
    try:
        return int((folder / name).read_text())
    except (FileNotFoundError, ValueError):
        return None


@pytest.mark.variant
def test_partition_stops_only_what_asked_for_it(tmp_path):
    """The whole store is stopped in its tracks (SIGSTOP) for longer than the machines' time to live."""
    with Fleet(tmp_path, count=2) as fleet:
        one = fleet.machines[0]
        for name, lines in (("single", "OnPartition=stop"), ("plain", "")):
            one.ok("start", write(tmp_path, f"{name}.service", lines, service=f"ExecStopPost=/bin/touch {tmp_path}/{name}.stopped",
                                  start=f"/bin/sh -c 'echo $$$$ > {tmp_path}/{name}.pid; exec sleep 1000'"))
        before = {name: wait_for("it has told its start", lambda name=name: pid_of(tmp_path, f"{name}.pid")) for name in ("single", "plain")}
        where = places(one)
        stopped_at = time.time()
        for store in fleet.store.stores:
            store.process.send_signal(signal.SIGSTOP)
        try:
            wait_for("it is stopped", (tmp_path / "single.stopped").exists, seconds=TTL)
            ended = (tmp_path / "single.stopped").stat().st_mtime
            assert ended - stopped_at < TTL * 0.99  # the time is what is tested: afterwards another machine may start the unit
            time.sleep(max(0.0, stopped_at + TTL + 2 - time.time()))  # the length of the fault: longer than a registration lasts
        finally:
            for store in fleet.store.stores:
                store.process.send_signal(signal.SIGCONT)
        wait_for("both run where they ran", lambda: places(one), lambda found: found == where)
        wait_for("it was started again", lambda: pid_of(tmp_path, "single.pid"), lambda pid: pid != before["single"])
        assert pid_of(tmp_path, "plain.pid") == before["plain"] and not (tmp_path / "plain.stopped").exists()
