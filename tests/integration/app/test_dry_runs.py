"""--dry-run on three local machines. Each plan is compared with what the real command then does."""
import json
import os
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

NOTHING = "Nothing would change.\n"


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("dry-runs")) as made:
        yield prepare(made)


@pytest.fixture(name="three")
def three_fixture(machines: Machines) -> Iterator[Machines]:
    yield machines
    machines.sh("m1", "fleetctl list-unit-files --no-legend --fields unit | xargs -r faering fleet destroy; faering machine uncordon m1 m2 m3")


def get(three: Machines, target: str) -> dict:
    return json.loads(three.sh("m1", f"curl -s --unix-socket /run/faering/fleet.sock 'http://fleet/{target}'"))


def write(three: Machines, name: str, fleet: str = "", unit: str = "", start: str = "/bin/sleep 1000") -> str:
    three.write("m1", f"/srv/{name}.service", f"[Unit]\n{unit}\n[Service]\nExecStart={start}\n[X-Fleet]\n{fleet}\n")
    return f"/srv/{name}.service"


def running(three: Machines) -> set[tuple[str, str]]:
    """Jobs are left out."""
    names = get(three, "faering/v1/names")["names"]
    return {(state["name"], names[state["machineID"]]) for state in get(three, "fleet/v1/state").get("states", [])
            if state["systemdSubState"] in ("running", "waiting")}


def orders(three: Machines) -> list:
    return [three.sh("m1", "fleetctl list-unit-files --fields unit,hash,dstate,target"),
            [machine["state"] for machine in get(three, "faering/v1/machines")["machines"]], get(three, "faering/v1/applications")]


def plan(three: Machines, command: str) -> str:
    before = orders(three)
    text = three.sh("m1", f"cd /; faering {command} --dry-run </dev/null")
    print(f"$ {command}\n{text}")
    assert orders(three) == before and not re.search("[0-9a-f]{8}", text), text
    return text


def carry_out(three: Machines, command: str, code: int = 0) -> str:
    """Returns the plan, after the real command has led to just what the plan says."""
    expected, text = running(three), plan(three, command)
    for unit, verb, here, there in re.findall(r"^(\S+) would (\w+ on|move from|be removed from) (m\d)(?: to (m\d))?", text, re.M):
        assert ((unit, here) in expected) == (verb != "start on"), text
        expected.discard((unit, here))
        if verb not in ("stop on", "be removed from"):
            expected.add((unit, there or here))
    done = three.run("m1", "sh", "-c", f"cd /; faering {command} </dev/null")
    assert done.returncode == code, done
    wait_for(f"the plan comes true:\n{text}", lambda: running(three) ^ expected, lambda difference: not difference)
    return text


def test_units_start_stop_and_restart_as_planned(three: Machines) -> None:
    three.sh("m1", f"faering fleet submit {write(three, 'web@')}")
    side = write(three, "side@", "MachineOf=web@%i.service", "BindsTo=web@%i.service\nAfter=web@%i.service").replace("@", "@1")
    assert "least loaded" in carry_out(three, "fleet start web@1")
    carry_out(three, f"fleet start web@2 web@3 web@4 {side}")
    assert carry_out(three, f"fleet start {write(three, 'all', 'Global=true')}").count("would start") == 3
    assert carry_out(three, "fleet start web@1 all") == NOTHING
    assert "when web@1.service stops, because of BindsTo=" in carry_out(three, "fleet stop web@1 all")
    assert carry_out(three, "fleet stop web@1 all") == NOTHING
    assert "when side@1.service starts" in carry_out(three, "fleet start side@1 all")
    assert carry_out(three, "fleet start web@1") == "web@1.service would keep running: another unit has started it already.\n"
    assert carry_out(three, "fleet restart web@ all").count("would restart") == 7
    carry_out(three, "fleet restart side@1")


@pytest.mark.variant
def test_a_start_says_what_waits_and_what_gives_way(three: Machines) -> None:
    assert "would wait: no machine can run it" in carry_out(three, f"fleet start --no-block {write(three, 'far', 'MachineMetadata=zone=z')}")
    assert "no longer wait" in carry_out(three, "fleet stop far")
    carry_out(three, f"fleet start {write(three, 'old')}")
    ((_, place),) = running(three)
    new = write(three, "new", f"MachineName={place}\nReplaces=old.service")
    assert "old.service would move" in carry_out(three, f"fleet start {new}")
    assert "because of Conflicts=" in carry_out(three, f"fleet start {write(three, 'rival', 'MachineOf=new.service', 'Conflicts=new.service')}")
    assert "until somebody starts far.service" in plan(three, f"fleet start {write(three, 'late', 'Needs=far.service')}")


@pytest.mark.variant
def test_machines_are_drained_and_opened_as_planned(three: Machines) -> None:
    assert "m1 would get no new units.\n" in carry_out(three, "machine cordon m1 m3")
    assert carry_out(three, "machine cordon m1") == NOTHING
    keys = {"all": "Global=true", "db": "Volume=/var/lib/rows", "dump": "MachineOf=db.service", "fixed": "MachineName=m2", "a": "Together=pair",
            "b": "Together=pair", "lead": "", "follow": "MachineOf=lead.service", "single": "Overlap=no", "plain": "", "other": ""}
    carry_out(three, "fleet start " + " ".join(write(three, name, text) for name, text in keys.items()))
    carry_out(three, "machine uncordon m1 m3")

    whole, short = (get(three, f"faering/v1/whatif/any-1{query}")["losses"] for query in ("", "?only=homeless"))
    assert [[row for row in loss["units"] if row["homeless"]] for loss in whole] == [loss["units"] for loss in short]
    assert sorted((loss["moved"], loss["homeless"]) for loss in short) == [(0, 0), (0, 0), (7, 3)]
    assert get(three, "faering/v1/whatif/any-1?only=other")["error"]["code"] == 400
    done = three.run("m1", "faering", "fleet", "whatif", "drain", "m2", "-o", "json")
    (loss,) = json.loads(done.stdout)["losses"]
    assert done.returncode == 1 and loss.keys() == whole[0].keys() and loss["homeless"] == 3

    text = carry_out(three, "machine drain m2", code=1)
    assert "fixed.service would stay on m2" in text and "db.service would stop on m2: it waits for volume" in text and "all.service" not in text
    assert "db.service would start on m2" in carry_out(three, "machine uncordon m2")
    carry_out(three, "machine drain m1 m3")


def test_refusals_are_those_of_the_real_command(three: Machines) -> None:
    three.sh("m1", f"faering fleet submit {write(three, 'idle')} {write(three, 'web@')}")
    for command in ("fleet start none", "fleet start web@", "fleet stop idle", "fleet restart none", "fleet stop", "machine drain m9",
                    "machine drain m1 --to m2", "app stop none", "app scale none", "app rollback none"):
        dry, real = (three.run("m1", "faering", *command.split(), *more) for more in (["--dry-run"], []))
        assert real.returncode != 0 and (dry.returncode, dry.stdout, dry.stderr) == (real.returncode, "", real.stderr)
    for command in ("faering fleet start --dry-run idle --replace", "faering machine drain --dry-run m1 --with-data",
                    "faering fleet unload idle --dry-run", "fleetctl start idle --dry-run"):
        done = three.run("m1", *command.split())
        assert done.returncode == 2 and command.split()[-1] in done.stderr


@pytest.mark.variant
def test_applications_change_as_planned(three: Machines) -> None:
    services = {"db": service(volumes=["rows:/rows"]), "job": {"image": "bb", "command": ["true"]},
                "tick": {"image": "bb", "command": ["true"], "x-faering": {"schedule": "yearly"}},
                "web": service(ports=["8080:80"], depends_on={"db": {"condition": "service_started", "restart": True},
                                                              "job": {"condition": "service_completed_successfully"}})}
    with Application(three, "shop", services, volumes={"rows": {}}) as app:
        app.deploy()
        assert carry_out(three, "app start shop") == carry_out(three, "app scale shop web=1") == NOTHING
        assert carry_out(three, "app scale shop web=3").count("would start") == 2
        dry, real = (three.run("m1", "faering", "app", "scale", "shop", "web=4", *more) for more in (["--dry-run"], []))
        assert (dry.returncode, dry.stderr) == (1, real.stderr)
        assert carry_out(three, "app scale shop web=1").count("would be removed") == 2
        before = app.starts()
        named = re.findall(r"(\w+)@1.service would restart", carry_out(three, "app restart shop db"))
        assert {name for name, time in app.starts().items() if time != before[name]} == {f"{name}.1" for name in named} == {"db.1", "web.1"}
        assert "would run again" in carry_out(three, "app restart shop job")
        carry_out(three, "app stop shop")
        assert carry_out(three, "app stop shop") == NOTHING
        assert carry_out(three, "app start shop web").count("would start") == 2
        carry_out(three, "app start shop")

        services["more"] = service()
        app.deploy()
        assert plan(three, "app rollback shop 2").endswith(NOTHING)
        table, last = plan(three, "app rollback shop").rstrip().rsplit("\n", 1)
        assert last == "shop would run version 1." and "removed" in table and app.app("rollback", "--yes").startswith(table)


@pytest.mark.variant
def test_usage_has_the_figures_of_the_machine(three: Machines) -> None:
    def total() -> int:
        return sum(map(int, Path("/proc/stat").read_text("ascii").split()[1:9])) * 10**6 // os.sysconf("SC_CLK_TCK")

    three.sh("m1", f"faering fleet start {write(three, 'all', 'Global=true')}")
    for machine in get(three, "faering/v1/names")["names"]:
        before, usage, after = total(), get(three, f"faering/v1/usage?units=false&machine={machine}"), total()
        assert 0 < usage["cpuBusyUsec"] < usage["cpuTotalUsec"] and before - 10**6 < usage["cpuTotalUsec"] < after + 10**6
        assert 0 < usage["memoryAvailable"] < usage["memoryTotal"] == os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        assert usage["units"] == [] != get(three, f"faering/v1/usage?machine={machine}")["units"]
    assert get(three, "faering/v1/usage?units=some")["error"]["code"] == 400
