"""Moves, rewinds, recovers and drains the data of an application that writes all the time; on three local machines."""
import json
import os
import pty
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator

import pytest
from applications import Application, prepare
from fleets import wait_for
from machines import RUN_SECONDS, Machines

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

# Each row is noted in the machine's own /srv/gate once it is written. There the file "hold" delays the stop, and "sick" fails the health check.
WRITER = """trap 'while [ -e /gate/hold ]; do sleep 0.05; done; exit 0' TERM
while :; do read row </proc/sys/kernel/random/uuid; echo $row >>/rows/log && echo $row >>/gate/written; sleep 0.05; done"""
DB = {"image": "bb", "command": ["sh", "-c", WRITER.replace("$", "$$")], "volumes": ["rows:/rows", "files:/files", "/srv/gate:/gate"],
      "stop_grace_period": "60s", "x-faering": {"shared": ["/srv/gate"]},
      "healthcheck": {"test": ["CMD", "test", "!", "-e", "/gate/sick"], "interval": "1s", "retries": 1}}
VOLUMES = "/var/lib/faering/containers/volumes"


class Shop(Application):
    def faering(self, words: str, code: int = 0, machine: str = "m1") -> str:
        """All that it has printed."""
        done = self.machines.run(machine, "faering", *shlex.split(words))
        assert done.returncode == code, (words, done.returncode, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def begin(self, words: str) -> subprocess.Popen:
        return subprocess.Popen(self.machines.command("exec", "m1", "--", "faering", *shlex.split(words)), stdin=subprocess.DEVNULL,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def volume(self, name: str = "shop_rows") -> dict:
        return next(row for row in json.loads(self.machines.sh("m1", "faering volume list -o json")) if row["name"] == name)

    def problems(self) -> dict[str, dict]:
        return {one["kind"]: one for one in json.loads(self.machines.sh("m1", "faering status -o json"))["problems"]}

    def wait_step(self, step: str) -> None:
        wait_for(f"the step {step}", lambda: [one["step"] for one in self.volume()["transfers"]], lambda steps: step in steps)

    def wait_writing(self, machine: str) -> None:
        count = len(self.machines.sh(machine, "cat /srv/gate/written"))
        wait_for(f"it writes on {machine}", lambda: len(self.machines.sh(machine, "cat /srv/gate/written")) > count)
        assert self.volume()["hostname"] == machine

    def check_rows(self, machine: str) -> None:
        """It runs there, and has every row that was written on any machine."""
        self.wait_writing(machine)
        written = {row for name in self.machines.names for row in self.machines.sh(name, "cat /srv/gate/written").split()}
        assert written - set(self.machines.sh(machine, f"cat {VOLUMES}/shop_rows/_data/log").split()) == set()

    def note(self, text: str = "") -> str:
        """Appends to a file in both volumes, and returns what they have."""
        files = f"{VOLUMES}/shop_rows/_data/note {VOLUMES}/shop_files/_data/note"
        return self.machines.sh(self.volume()["hostname"], f"for file in {files}; do printf '%s' '{text}' >>$file; cat $file; echo; done; sync")


@pytest.fixture(scope="module", name="shop")
def shop_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    with Machines(tmp_path_factory.mktemp("moves")) as machines:
        prepare(machines)
        for name in machines.names:
            machines.sh(name, "mkdir -p /srv/gate; touch /srv/gate/written")
        machines.sh("m1", "docker volume create shop_rows")  # fleet prefers the machine that has it
        shop = Shop(machines, "shop", {"db": DB}, volumes={"rows": {}, "files": {}})
        shop.deploy("--takeover", "none")
        shop.wait_writing("m1")
        yield shop


def test_data_without_a_copy_is_named_but_is_no_problem(shop: Shop) -> None:
    assert re.search(r"shop_rows +m1 .* ready +shop-db@1.service +no copy\n", shop.faering("volume list"))
    assert "without a copy on another machine: shop_files on m1, shop_rows on m1." in shop.faering("status --check")
    assert "Volume shop_rows would be lost" in shop.faering("fleet whatif node-loss m1", 1)


def test_refusals_change_nothing(shop: Shop) -> None:
    for words, code, text in [("volume move shop_rows", 2, "missing MACHINE"),
                              ("volume move nothing m2", 1, "there is no volume nothing"),
                              ("volume move shop_rows m9", 1, 'no machine with ID, name or address "m9"'),
                              ("volume move shop_rows m2", 1, "add --yes"),
                              ("volume move shop_rows m1", 0, "already on m1"),
                              ("volume rewind shop_rows", 2, "needs --to TIME"),
                              ("volume rewind shop_rows --to soon", 2, "neither a time nor the ID"),
                              ("volume rewind shop_rows --to 1h --yes", 1, "has no copy"),
                              ("volume recover shop_rows --yes", 1, "no copy"),
                              ("volume discard 20261227T003800Z-3fa2c1 --yes", 1, "there is no copy"),
                              ("volume cancel shop_rows", 0, "Nothing is under way"),
                              ("machine drain m1 --to m2", 2, "needs --with-data"),
                              ("machine drain m1 --with-data --no-block", 2, "--no-block"),
                              ("machine drain m1 --with-data --to m1", 2, "is to be drained")]:
        assert text in shop.faering(words, code), words
    shop.faering("machine cordon m2")
    assert "could not run on m2" in shop.faering("volume move shop_rows m2 --yes", 1)
    shop.faering("machine uncordon m2")
    assert shop.volume()["transfers"] == [] and "cordoned" not in shop.faering("machine list")
    shop.check_rows("m1")


def test_data_stays_while_the_engine_is_stopped_and_a_stopped_unit_has_no_container(shop: Shop) -> None:
    def writers() -> str:
        return shop.machines.sh("m1", "grep -las 'gate/writte[n]' /proc/[0-9]*/cmdline || true")

    def cancel_when_it_waits(words: str) -> None:
        with shop.begin(words) as command:
            try:
                read_until(command, "the container engine is not running")
            finally:
                shop.faering("volume cancel shop_rows")
            command.communicate(timeout=RUN_SECONDS)
            assert command.returncode == 1

    shop.faering("volume copy shop_rows --to m2")
    assert shop.machines.init("m1", "POST", "units/faering-containers.service/stop")[0] == 200
    try:
        before = writers()
        cancel_when_it_waits("volume move shop_rows m2 --yes")
        shop.check_rows("m1")
        assert set(before.split()) & set(writers().split()), "the move has stopped the service, although it could not finish"
        shop.faering("app stop shop")
        assert not writers()
        cancel_when_it_waits("volume rewind shop_rows --to latest --yes")
    finally:
        assert shop.machines.init("m1", "POST", "units/faering-containers.service/start")[0] == 200
    assert shop.inspect("db.1")["State"]["ExitCode"] == 0  # it got its stop signal, and was not killed
    shop.faering("app start shop")
    shop.check_rows("m1")
    for copy in json.loads(shop.machines.sh("m1", "faering volume copies -o json")):
        shop.faering(f"volume discard {copy['id']} --yes")


def test_a_machine_is_not_drained_while_data_moves_to_it(shop: Shop) -> None:
    shop.machines.sh("m1", "touch /srv/gate/hold")
    with shop.begin("volume move shop_rows m2 --yes") as move:
        try:
            shop.wait_step("stopping")
            said = shop.faering("machine drain m2", 1)
            assert "is on its way to m2" in said and "is drained" not in said
            assert "Machine m3 is drained" in shop.faering("machine drain m3")
        finally:
            shop.faering("volume cancel shop_rows")
            shop.machines.sh("m1", "rm /srv/gate/hold")
        move.communicate(timeout=RUN_SECONDS)
    assert "Machine m2 is drained" in shop.faering("machine drain m2")
    shop.faering("machine uncordon m2 m3")
    shop.check_rows("m1")


def test_a_move_under_writes_loses_no_row(shop: Shop) -> None:
    shop.machines.sh("m2", f"docker volume create shop_files; echo mine >{VOLUMES}/shop_files/_data/earlier")
    wait_for("m2 reports its files", lambda: len(shop.volume("shop_files")["dataOn"]) == 2)
    ours, theirs = pty.openpty()
    with open(ours, "r+b", buffering=0) as keys, open(theirs, "wb") as terminal:
        keys.write(b"y\n")
        command = shop.machines.command("exec", "-t", "m3", "--", "faering", "volume", "move", "shop_rows", "m2")
        done = subprocess.run(command, stdin=terminal, stdout=subprocess.PIPE, text=True, timeout=RUN_SECONDS, check=False)
    assert done.returncode == 0, done.stdout
    for text in ("volumes shop_files, shop_rows from m1 to m2", "db of shop", "m2 already has files of shop_files", "Moved shop_files, shop_rows to m2"):
        assert text in done.stdout
    shop.check_rows("m2")
    assert "shop_rows" not in shop.machines.sh("m1", "docker volume ls")
    (kept,) = wait_for("the copy is listed", lambda: json.loads(shop.faering("volume copies -o json")))
    assert shop.machines.sh("m2", f"cat /var/lib/faering/fleet/copies/{kept['id']}/data/shop_files/earlier") == "mine\n"
    assert "exist nowhere else" in shop.faering(f"volume discard {kept['id']} --yes")
    assert shop.faering("volume copies --no-legend") == ""


def test_a_cancelled_move_leaves_all_as_it_was(shop: Shop) -> None:
    shop.machines.sh("m2", "touch /srv/gate/hold")
    with shop.begin("volume move shop_rows m3 --yes") as move:
        try:
            shop.wait_step("stopping")
            assert "the move of shop_files, shop_rows to m3" in shop.faering("volume list")
            assert "Cancelled the move" in shop.faering("volume cancel shop_files")
        finally:
            shop.machines.sh("m2", "rm /srv/gate/hold")
        assert "cancelled" in move.communicate(timeout=RUN_SECONDS)[0] and move.returncode == 1
    shop.check_rows("m2")


def read_until(command: subprocess.Popen, text: str) -> None:
    assert any(text in line for line in command.stdout), text


def test_an_interrupted_move_goes_on_and_keeps_the_old_data_until_the_service_is_healthy(shop: Shop) -> None:
    shop.machines.sh("m3", "touch /srv/gate/sick")
    with shop.begin("volume move shop_rows m3 --yes") as move:
        read_until(move, "the old data stays on m2 until the units are healthy on m3")
        move.send_signal(signal.SIGINT)
        read_until(move, "goes on. Repeat the command")
    assert "faering volume cancel" in wait_for("the move is stuck", lambda: shop.problems()["transfer"])["next"]
    with shop.begin("volume move shop_rows m3") as move:
        try:
            read_until(move, "has already begun")
            assert shop.machines.init("m1", "POST", "units/faering-fleet.service/restart")[0] == 200
            assert "shop_rows" in shop.machines.sh("m2", "docker volume ls")
        finally:
            shop.machines.sh("m3", "rm /srv/gate/sick")
        assert "Moved shop_files, shop_rows to m3" in move.communicate(timeout=RUN_SECONDS)[0]
    shop.check_rows("m3")


def test_a_rewind_can_be_undone(shop: Shop) -> None:
    shop.note("a")
    assert "Copied shop_files, shop_rows to m2" in shop.faering("volume copy shop_rows --to m2")
    shop.note("b")
    assert re.search(r"copy on m2, \d+ s old", shop.faering("volume list"))
    assert re.search(r"Losing m3 would cost the last \d+ s of shop_\w+, whose copy is on m2", shop.faering("status"))
    assert "it can be recovered from its copy on m2" in shop.faering("fleet whatif node-loss m3", 1)
    assert "Volume shop_rows would lose its only copy" in shop.faering("fleet whatif node-loss m2")
    assert "would be lost" in shop.faering("fleet whatif node-loss m2 m3", 1)
    assert "Its oldest is from" in shop.faering("volume rewind shop_rows --to '3 days ago' --yes", 1)
    assert "which runs" in shop.faering("volume recover shop_rows --yes", 1)

    copy, time = re.match(r"(\S+) +(\S+ \S+)", shop.faering("volume copies shop_rows --no-legend")).groups()
    assert "the last copy of volume shop_rows" in shop.faering(f"volume discard {copy}", 1)
    said = shop.faering(f"volume rewind shop_rows --to '{time}' --yes")
    assert "takes volumes shop_files, shop_rows back" in said and shop.note() == "a\na\n"
    shop.wait_writing("m3")  # until it has set its trap, a container's first process does not get SIGTERM
    shop.faering(re.search(r"To undo this: faering (.*)", said)[1] + " --yes")
    assert shop.note() == "ab\nab\n"
    shop.wait_writing("m3")
    shop.faering("volume rewind shop_files --to latest --only --yes")
    assert shop.note() == "ab\na\n"
    shop.wait_writing("m3")


def test_a_drain_with_data_leaves_nothing_that_is_needed(shop: Shop) -> None:
    assert "Copied shop_files, shop_rows to m1" in shop.faering("machine drain m2 --with-data")  # it had the only copy
    shop.faering("machine cordon m1")
    said = shop.faering("machine drain m3 --with-data", 1)
    assert "cannot move" in said and "the volumes: shop_files, shop_rows" in said
    shop.wait_writing("m3")

    shop.faering("machine uncordon m1 m2")
    for name in shop.machines.names:  # the rewinds have dropped rows
        shop.machines.sh(name, ": >/srv/gate/written")
    said = shop.faering("machine drain m3 --with-data")
    assert "Machine m3 is drained" in said and "the volumes:" not in said and "the only copies" not in said and "-replaced" in said
    shop.check_rows(shop.volume()["hostname"])
    assert "Moving" not in shop.faering("machine drain m3 --with-data")
    shop.faering("machine uncordon m3")


def test_recovery_after_a_pulled_plug_sets_the_old_data_aside(shop: Shop) -> None:
    shop.faering("volume move shop_rows m2 --yes")
    copied = shop.note("c")
    shop.faering("volume copy shop_rows --to m3")
    latest = shop.note("d")
    shop.machines.pull_plug("m2")
    assert '"faering volume recover shop_' in wait_for("status offers the copy", lambda: shop.problems()["home-away"])["next"]
    assert "faering volume recover shop_rows" in shop.faering("volume abandon shop_rows", 1)
    said = shop.faering("volume recover shop_rows", 1)
    assert re.search(r"on m3 from the copy of .* on m3, which is \d+ \w+ old", said) and "m2 is away" in said and "--yes" in said
    assert "Recovered volumes shop_files, shop_rows on m1" in shop.faering("volume recover shop_rows --to m1 --yes")
    assert shop.note() == copied and "Recovered" in shop.faering("volume recover shop_rows")
    shop.wait_writing("m1")
    shop.machines.sh("m1", "touch /srv/gate/sick")
    wait_for("it is unhealthy", lambda: "unhealthy" in shop.faering("app ps shop"))
    on_terminal = shop.machines.command("exec", "m1", "--", "script", "-qec", "faering volume recover shop_rows", "/dev/null")
    with subprocess.Popen(on_terminal, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as again:
        try:
            read_until(again, "db of shop")
        finally:
            shop.machines.sh("m1", "rm /srv/gate/sick")
        assert "shop-db@" not in again.communicate(timeout=RUN_SECONDS)[0]
    wait_for("it is healthy", shop.problems, lambda problems: set(problems) <= {"machine-down", "no-margin"})

    shop.machines.up("m2")
    (aside,) = wait_for("the old data is set aside", lambda: [copy for copy in shop.volume()["copies"] if copy["reason"] == "set-aside"])
    assert aside["hostname"] == "m2" and shop.note() == copied and "shop.db" not in shop.machines.sh("m2", "docker ps")
    assert "lacks all that was written since the recovery of" in shop.faering("volume copies shop_rows")
    for words, code in [(f"discard {aside['id']}", 1), (f"export shop_rows --from {aside['id']} -o /tmp/aside.tar", 0),
                        (f"rewind shop_rows --to {aside['id']} --yes", 0)]:
        said = shop.faering(f"volume {words}", code)
        assert "the data that m2 came back with after the recovery of 2" in said and "lacks all that was written since" in said, said
        assert not re.search(r"\d+ \w+ old", said), said
    assert re.search(r"All that was written since the recovery of [-\d :]+ is undone", said), said
    assert shop.note() == latest


def test_removing_a_volume_takes_its_copies_along(shop: Shop) -> None:
    shop.app("remove", "--yes")
    assert "copies are deleted, too" in shop.faering("volume remove shop_rows shop_files --yes")
    wait_for("the copies are gone", lambda: [shop.machines.sh(name, "ls /var/lib/faering/fleet/copies | grep ^2 || true") for name in shop.machines.names],
             lambda left: not any(left))
