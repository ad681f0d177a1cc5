"""The keys that applications are made of, and trials, with real daemons.

Placement is tried in detail in tests/data/schedule, and faults at every moment in tests/sim-fleet.
"""
import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleets import Fleet, Machine, wait_for

SLEEP = "ExecStart=/bin/sleep 1000"
JOB = ("Type=oneshot", "RemainAfterExit=yes")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    made = Fleet(tmp_path_factory.mktemp("fleet"))
    for machine in made.machines:
        machine.command += ["--volumes-dir", str(machine.state / "engine")]
    with made:
        yield made


@pytest.fixture
def fleet(cluster: Fleet) -> Iterator[Fleet]:
    """The same daemons for all tests, without units and cordons."""
    yield cluster
    first = cluster.machines[0]
    if names := list(instances(first)):
        first.ok("destroy", *names)
    for machine in cluster.machines:
        first.ok("uncordon", machine.id)


def options(service: tuple[str, ...], *keys: str) -> list[dict]:
    lines = [("Service", line) for line in service] + [("X-Fleet", line) for line in keys]
    return [{"section": section, "name": line.split("=", 1)[0], "value": line.split("=", 1)[1]} for section, line in lines]


def put(machine: Machine, name: str, *keys: str, service: tuple[str, ...] = (SLEEP,), desired: str = "launched") -> None:
    status, answer = machine.api("PUT", f"/fleet/v1/units/{name}.service", {"desiredState": desired, "options": options(service, *keys)})
    assert status in (201, 204), answer


def instances(machine: Machine, query: str = "") -> dict[str, dict]:
    return {one["name"].removesuffix(".service"): one for one in machine.api("GET", f"/faering/v1/instances{query}")[1]["units"]}


def wait_unit(machine: Machine, name: str, /, **fields: object) -> dict:
    return wait_for(f"{name} has {fields}", lambda: instances(machine)[name], lambda one: fields.items() <= one.items())


def by_id(fleet: Fleet, machine_id: str) -> tuple[Machine, Machine]:
    """That machine, and another."""
    return next(one for one in fleet.machines if one.id == machine_id), next(one for one in fleet.machines if one.id != machine_id)


def logging(log: Path, word: str, then: str = "true") -> str:
    return f"ExecStart=/bin/sh -c 'echo {word} >> {log}; {then}'"


def trial(machine: Machine, name: str, service: tuple[str, ...], *keys: str, **times: int) -> int:
    return machine.api("PUT", f"/faering/v1/trials/{name}.service", {"options": options(service, *keys), "steadyMsec": 300, **times})[0]


def verdict(machine: Machine, name: str) -> dict:
    return wait_for("a verdict", lambda: machine.api("GET", f"/faering/v1/trials/{name}.service")[1], lambda one: one["state"] != "running")


def test_a_group_moves_as_a_whole_and_stops_before_it_starts(fleet: Fleet, tmp_path: Path) -> None:
    first, log = fleet.machines[0], tmp_path / "log"
    service = ("ExecStartPre=" + logging(log, "start").removeprefix("ExecStart="), SLEEP)
    put(first, "other", "Port=8080", "MachineMetadata=number=1")
    wait_unit(first, "other", active="active")
    units = [{"name": "a.service", "options": options(service, "Together=x")},
             {"name": "b.service", "options": options(service, "Together=x", "Port=127.0.0.1:8080")}]
    assert {row["to"] for row in first.api("POST", "/faering/v1/plan", {"units": units})[1]["units"]} == {fleet.machines[1].id}
    slow = (*service, f"ExecStopPost=/bin/sh -c 'sleep 0.3; echo stop >> {log}'")
    put(first, "b", "Together=x", "Port=127.0.0.1:8080", service=slow, desired="inactive")
    put(first, "a", "Together=x", service=service)
    first.ok("start", "a", "b")
    assert instances(first)["a"]["machine"] == instances(first)["b"]["machine"] == fleet.machines[1].id
    assert "other.service is here and has port 8080/tcp" in first.ok("explain", "b")

    first.ok("drain", fleet.machines[1].id)
    for name in "ab":
        wait_unit(first, name, machine=fleet.machines[2].id, active="active")
    assert log.read_text().split() == ["start", "start", "stop", "start", "start"]


def test_a_group_with_data_stays(fleet: Fleet) -> None:
    first = fleet.machines[0]
    put(first, "db", "Together=shop", "Volume=rows", desired="inactive")
    put(first, "web", "Together=shop")
    home, other = by_id(fleet, wait_unit(first, "web", active="active")["machine"])
    first.ok("start", "db")
    assert instances(first)["db"]["machine"] == home.id
    lost = other.fleet("whatif", "node-loss", home.id)
    assert lost.returncode == 1 and lost.stdout.count("its group stays with volume rows") == 2

    other.ok("drain", home.id)
    waiting = wait_unit(other, "web", machine="")
    assert "volume rows" in waiting["waiting"] and not waiting["unplaceable"]
    other.ok("uncordon", home.id)
    wait_unit(other, "web", machine=home.id, active="active")


def test_files_go_only_to_machines_that_may_have_secrets(fleet: Fleet) -> None:
    first, last = fleet.machines[0], fleet.machines[2]
    put(first, "web", "Together=shop")
    wait_unit(first, "web", active="active")
    put(first, "sealed", "Together=shop", "Files=shop.web@1")
    assert "faering machine allow-secrets" in wait_unit(first, "sealed", unplaceable=True)["waiting"]
    key = f"{first.store_url}/v2/keys/_coreos.com/fleet/secrets/{last.id}"
    first.curl("-X", "PUT", key, "-d", "value={}")
    wait_unit(first, "web", machine=last.id, active="active")
    first.curl("-X", "DELETE", key)


def test_needs_orders_starts_across_machines_and_once_runs_once(fleet: Fleet, tmp_path: Path) -> None:
    first, log, ready = fleet.machines[0], tmp_path / "log", tmp_path / "ready"
    web = ("Needs=db@.service healthy", "Needs=migrate.service done", "MachineMetadata=number=1")
    put(first, "web", *web, service=(logging(log, "web", "exec sleep 1000"),))
    wait_unit(first, "web", progress="waiting for db@.service, which has no instance", launched=True)
    job = ("Once=true", "Needs=db@1.service healthy")
    put(first, "migrate", *job, service=(*JOB, logging(log, "migrate")))
    put(first, "db@1", f"HealthCheck=exec:test -e {ready}", "HealthInterval=100ms", "MachineMetadata=number=2")
    wait_unit(first, "web", progress="waiting for db@1.service to be healthy")
    assert "waiting for db@1.service to be healthy" in first.ok("explain", "web")
    assert "waiting for db@1.service to be healthy" in first.fleet("status", "web").stdout
    assert "waiting for db@1.service" in first.fleet("start", "--block-attempts", "1", "web").stderr
    ready.touch()
    first.ok("start", "web")
    wait_for("web has run", lambda: log.read_text().split(), lambda words: words == ["migrate", "web"])
    assert first.api("GET", "/fleet/v1/units/migrate.service")[1]["done"] and instances(first)["web"]["since"] > 0

    # Neither a stop, a move, nor the way back from another text runs it again.
    for verb in ("stop", "start", "unload", "start"):
        first.ok(verb, "migrate")
    put(first, "migrate", *job, service=(*JOB, logging(log, "second")))
    wait_unit(first, "migrate", done=True)
    put(first, "migrate", *job, service=(*JOB, logging(log, "migrate")))
    first.ok("start", "migrate")
    assert log.read_text().split() == ["migrate", "web", "second"]
    first.ok("restart", "migrate")
    wait_unit(first, "migrate", done=True)
    first.ok("destroy", "migrate")
    put(first, "migrate", *job, service=(*JOB, logging(log, "migrate")))
    wait_unit(first, "migrate", done=True)
    assert log.read_text().split()[3:] == ["migrate", "migrate"]

    # The earlier text runs on while the new one waits, also across a restart of its daemon.
    first.ok("stop", "db@1")
    before = instances(first)["web"]["hash"]
    put(first, "web", *web, service=(logging(log, "new", "exec sleep 1000"),))
    wait_unit(first, "web", stateHash=before, active="active", progress="waiting for db@1.service to be healthy; it is stopped")
    first.ok("start", "db@1")
    wait_for("the new one has run", lambda: log.read_text().split()[5:] == ["new"])


def test_states_from_before_a_power_cut_do_not_count(fleet: Fleet, tmp_path: Path) -> None:
    (first, second, witness), log, ready = fleet.machines, tmp_path / "log", tmp_path / "ready"
    ready.touch()
    put(first, "db", f"HealthCheck=exec:test -e {ready}", "HealthInterval=100ms", "MachineMetadata=number=2")
    put(first, "migrate", "Once=true", "MachineMetadata=number=1", service=(*JOB, logging(log, "migrate")))
    put(first, "web", "Needs=db.service healthy", "Needs=migrate.service done", "MachineMetadata=number=1",
        service=(logging(log, "web", "exec sleep 1000"),))
    wait_for("both have run", lambda: log.exists() and log.read_text().split() == ["migrate", "web"])

    def boot(machine: Machine) -> None:
        machine.start()
        fleet.wait_registered(machine)

    def cut(machine: Machine) -> None:
        machine.kill()
        machine.end_units()
        shutil.rmtree(machine.state / "run")

    cut(first)
    cut(second)
    boot(first)
    wait_unit(witness, "web", progress="waiting for db.service to be healthy")
    assert instances(witness)["db"]["health"] == "passing"  # what the store still has
    boot(second)
    wait_for("web has run again", lambda: log.read_text().split() == ["migrate", "web", "web"])
    cut(first)  # now the other machine has to confirm a state that has not changed
    boot(first)
    wait_for("and again", lambda: log.read_text().split() == ["migrate", "web", "web", "web"])


def test_a_trial_keeps_a_text_that_works_and_takes_back_one_that_does_not(fleet: Fleet) -> None:
    first = fleet.machines[0]
    assert trial(first, "web", (SLEEP,)) == 404
    put(first, "web")
    put(first, "holder", "Port=80", "MachineMetadata=number=3")
    old = wait_unit(first, "web", active="active")
    assert first.api("GET", "/faering/v1/trials/web.service")[0] == 404 and trial(first, "web", (SLEEP,), timeoutMsec=-1) == 400
    failures = [(("ExecStart=/bin/sh -c 'exit 3'",), (), "status 3"),
                (("ExecStart=/bin/true", "Restart=always", "RestartSec=1"), (), "it ended"),
                ((SLEEP,), ("HealthCheck=exec:false",), "it has not become healthy: the command exited with status 1, after 0.5 s"),
                ((SLEEP,), ("Port=80", "MachineMetadata=number=3"), "holder.service has port 80/tcp")]
    for service, keys, why in failures:
        assert trial(first, "web", service, *keys, timeoutMsec=500) == 204
        found = verdict(first, "web")
        assert found["state"] == "undone" and why in found["why"] and found["from"] == old["hash"], found
        wait_unit(first, "web", hash=old["hash"], stateHash=old["hash"], active="active", trial=found)
    assert instances(first)["holder"]["active"] == "active"

    for service in (("ExecStart=/bin/true",), (*JOB, "ExecStart=/bin/true"), ("ExecStart=/bin/sleep 999",)):
        assert trial(first, "web", service) == 204
        found = verdict(first, "web")
        assert found["state"] == "passed" and found["to"] == instances(first)["web"]["stateHash"], found
    assert "sleep 999" in instances(first, "?prefix=we&text=true")["web"]["text"] and list(instances(first, "?prefix=h")) == ["holder"]
    first.ok("destroy", "web")
    assert "web" not in json.dumps(first.curl(f"{first.store_url}/v2/keys/_coreos.com/fleet/trial"))


def test_the_next_leader_ends_a_trial(fleet: Fleet) -> None:
    leader, other = by_id(fleet, wait_for("a leader", lambda: fleet.machines[0].api("GET", "/faering/v1/status")[1]["engine"]))
    put(other, "web", f"MachineID={other.id}")
    old = wait_unit(other, "web", active="active")["hash"]
    assert trial(other, "web", ("ExecStart=/bin/false",), f"MachineID={other.id}", "Needs=db.service", timeoutMsec=200) == 204
    assert trial(other, "web", (SLEEP,)) == 409
    wait_unit(other, "web", stateHash=old, progress="waiting for db.service to start; it does not exist")
    leader.stop()
    try:
        put(other, "db")
        assert "status 1" in verdict(other, "web")["why"]
        wait_unit(other, "web", stateHash=old, active="active")
    finally:
        leader.start()
        fleet.wait_registered(leader)


@pytest.mark.full
@pytest.mark.parametrize("groups", [1, 100])
def test_a_thousand_units_are_planned_placed_and_moved(fleet: Fleet, groups: int, tmp_path: Path) -> None:
    first = fleet.machines[0]
    units = [{"name": f"u{i}.service", "desiredState": "loaded",
              "options": options((SLEEP,), f"Together=g{i % groups} n{i % groups}", f"Port={1000 + i}")} for i in range(1000)]
    (tmp_path / "plan").write_text(json.dumps({"units": units}))
    plan = json.loads(first.curl("--unix-socket", str(first.socket), "-d", f"@{tmp_path}/plan", "http://localhost/faering/v1/plan"))
    assert len(plan["units"]) == 1000 and plan["homeless"] == 0
    for one in units:
        assert first.api("PUT", f"/fleet/v1/units/{one['name']}", one)[0] == 201

    def places() -> set[tuple[int, str]]:
        found = instances(first)
        assert all(one["stateHash"] for one in found.values())
        return {(int(name[1:]) % groups, one["machine"]) for name, one in found.items()}

    before = wait_for("all are loaded", places)
    drained = min(before)[1]
    first.ok("drain", drained)
    after = wait_for("all have moved", places, lambda found: drained not in {machine for _, machine in found})
    assert len(before) == len(after) == groups
