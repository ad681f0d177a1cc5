"""`faering fleet whatif` knows the voters, and promises no move for which there would be no majority."""
import json
import re
from pathlib import Path

from fleets import wait_for
from machines import Machines


def start_idle(machines: Machines) -> str:
    """Returns the machine that runs the unit."""
    wait_for("all are listed", lambda: machines.sh("m1", "fleetctl list-machines --no-legend").count("\n") == machines.count)
    machines.write("m1", "/root/idle.service", "[Service]\nExecStart=/bin/sleep 1d\n")
    return re.search(r" on (m\d)", machines.sh("m1", "faering fleet start /root/idle.service"))[1]


def whatif(machines: Machines, words: str, code: int) -> str:
    done = machines.run("m1", "faering", "fleet", "whatif", *words.split())
    assert (done.returncode, done.stderr) == (code, ""), done.stdout
    return " ".join(done.stdout.split())


def majorities(machines: Machines, words: str, code: int) -> list[dict | None]:
    return [loss["majority"] for loss in json.loads(whatif(machines, f"{words} -o json", code))["losses"]]


def test_one_machine_is_told_what_two_more_would_bring(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as machines:
        start_idle(machines)
        assert re.search("idle.service m1 no machine .* With two more machines", whatif(machines, "any-1", 1))
        assert majorities(machines, "any-1", 1) == [{"kept": False, "voters": 1, "left": 0, "needed": 1}]


def test_two_voters_move_nothing_and_are_told_what_a_third_would_bring(tmp_path: Path) -> None:
    with Machines(tmp_path, 2) as machines:
        home = start_idle(machines)
        other = {"m1": "m2", "m2": "m1"}[home]
        said = whatif(machines, "any-1", 1)
        assert said.count("no majority: 1 of its 2 voters would be left, and it needs 2.") == 2 and said.count("With a third machine") == 1
        assert f"idle.service {home} no machine only with a majority would it move to {other}" in said
        assert "no majority" in whatif(machines, f"node-loss {other}", 1)
        assert majorities(machines, f"node-loss {home}", 1) == [{"kept": False, "voters": 2, "left": 1, "needed": 2}]
        assert "majority" not in whatif(machines, f"drain {home}", 0)  # a drained machine goes on voting

        machines.sh("m1", "ln -s /run/faering/fleet.sock /root/other.sock")
        assert "keeps its majority, which is not known" in whatif(machines, "any-1 --endpoint unix:///root/other.sock", 0)
        assert majorities(machines, "any-1 --endpoint unix:///root/other.sock", 0) == [None, None]


def test_three_voters_survive_one_loss_unless_one_is_down_already(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        start_idle(machines)
        assert "majority" not in whatif(machines, "any-1", 0)
        assert majorities(machines, "any-1", 0) == [{"kept": True, "voters": 3, "left": 2, "needed": 2}] * 3
        assert "1 of its 3 voters would be left" in whatif(machines, "node-loss m2 m3", 1)
        assert "majority" not in whatif(machines, "node-loss m2 m2", 0)
        machines.pull_plug("m3")
        wait_for("m3 has gone", lambda: machines.sh("m1", "fleetctl list-machines --no-legend").count("\n") == 2)
        said = whatif(machines, "any-1", 1)
        assert said.count("(1 is down already)") == 2 and "third" not in said
