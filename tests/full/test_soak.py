"""A few minutes of the soak on each kind of machine, and the proof that its disks forget and its promises can fail. See tests/soak/README.md."""
import itertools
import signal
import time
from collections.abc import Iterator

import growth
import pytest
from agreement import crashing_until, disagreements, may_be_crashing
from clients import Flush
from cluster_kinds import KINDS
from clusters import NotYet
from driver import Soak
from hosts import SWITCH_ADDRESS, needs_hosts
from journal import Promise
from receivers import receiving
from records import Announcement, Receipt, Records
from soak_runs import passes
from steps import CHANGES, CHECK, FAULTS, TRANSFERS, Dice, parse_script, step_text
from timelines import Verdict, Visit
from waiting import wait_until

BOTH_KINDS = ["local", pytest.param("hosts", marks=needs_hosts)]
RECORDS_FILE = "/var/lib/faering/containers/volumes/book_data/_data/records"


@pytest.mark.parametrize(("kind", "seed"), [("local", 1), pytest.param("hosts", 2, marks=needs_hosts)])
def test_the_promises_hold_with_two_faults_at_once(kind, seed):
    passes("run", kind, "--seed", str(seed), "--minutes", "4")


@needs_hosts
def test_the_promises_hold_while_data_recovers_by_itself():
    passes("run", "hosts", "--guarded", "--machines", "3", "--minutes", "5")


def test_a_confirmation_by_an_earlier_container_is_found_and_a_slow_answer_is_not():
    records = Records()
    records.receipts = {1: Receipt(2, "old", 1), 2: Receipt(9, "old", 3), 3: Receipt(6, "new", 5), 4: Receipt(8, "new", 7)}
    assert not records.overtaken()
    records.receipts[5] = Receipt(8, "old", 7)
    assert records.overtaken() == [5]


@pytest.mark.parametrize("kind", BOTH_KINDS)
def test_a_pulled_plug_loses_what_was_not_synced_and_a_shutdown_does_not(kind, tmp_path):
    """The kernel writes a file out by itself only after half a minute."""
    write = "for folder in /etc /var; do echo synced >$folder/note; sync $folder/note $folder; done; echo unsynced | tee -a /etc/note /var/note"
    with KINDS[kind](tmp_path, 3) as cluster:
        cluster.ask("m2", write)
        cluster.pull_plug("m2")
        cluster.power_on("m2", new_disk=True)
        assert cluster.ask("m2", "cat /etc/note /var/note").split() == ["synced", "synced"]
        cluster.ask("m2", write)
        cluster.shut_down("m2")
        cluster.power_on("m2", new_disk=False)
        assert cluster.ask("m2", "cat /etc/note /var/note").split() == ["synced", "unsynced"] * 2


@needs_hosts
def test_a_failed_system_disk_makes_one_message(tmp_path):
    """The voter on that disk has lost its store, and must not call that a lost majority."""
    with KINDS["hosts"](tmp_path, 3) as cluster:
        first = cluster.machines.hosts["m1"]
        with receiving(first.hosts.network, SWITCH_ADDRESS) as receiver:
            first.sh(f"echo {receiver.url()} | faering notify add --after 10s; faering notify test")
            wait_until("the status is green", lambda: first.run("faering", "status", "--check").returncode == 0)
            time.sleep(5)  # in which the other voters read the receiver
            cluster.disks["m2"].lose_power()
            receiver.wait("problems", "ill", "m2")
            time.sleep(15)  # in which no second message may come
            assert [one["title"].partition("] ")[2] for one in receiver.messages()] == ["Test", "The disk of m2 has failed"]


# ---- planted violations ----

@pytest.fixture(scope="module", name="running")
def running_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Soak]:
    work = tmp_path_factory.mktemp("soak")
    with KINDS["local"](work, 3) as cluster:
        soak = Soak(cluster, work)
        with soak.serving():
            yield soak


@pytest.fixture(name="soak")
def soak_fixture(running: Soak) -> Soak:
    """All is well before each test. Then the check waits for nothing."""
    running.promises.patience = 1
    running.journal.violations.clear()
    assert running.take(CHECK) and not running.journal.violations, running.journal.tally()
    running.promises.patience = 0.02
    return running


def violated(soak):
    return {one.promise for one in soak.journal.violations}


def test_a_lost_record_is_found(soak):
    number = wait_until("a record is acknowledged", lambda: max(list(soak.clients.records.receipts), default=0))
    soak.cluster.ask(soak.commands.place("home"), rf"sed -i '/^\[{number}\]$/d' {RECORDS_FILE}")
    soak.take(CHECK)
    assert any(one.promise is Promise.RECORDS and str(number) in one.text for one in soak.journal.violations)


def test_a_second_writer_and_its_stopped_container_are_found(soak):
    soak.cluster.ask("m1", "docker run -d --name second -e VERSION=v0 soak serve book")
    wait_until("it is found", lambda: Promise.ONE_WRITER in violated(soak))
    soak.cluster.ask("m1", "docker stop second")
    soak.take(CHECK)
    soak.cluster.ask("m1", "docker rm second")
    assert Promise.NO_LEFTOVERS in violated(soak)


def test_an_answer_of_another_application_is_found(soak):
    page = "docker exec site.main.1 sh -c 'echo web v0 planted >/www/planted'"
    soak.cluster.ask(soak.commands.place("site"), page)
    soak.clients.visit("site", "/planted")
    assert violated(soak) == {Promise.APART}


def test_flushed_rules_excuse_nothing_once_they_are_back(soak):
    begun = time.time()
    soak.faults.hold("meddle", "m2", 0, "rules")
    wait_until("the rules are back", lambda: not soak.clients.lacks_rules_since(time.time()))
    assert soak.clients.lacks_rules_since(begun)


def test_rules_that_do_not_come_back_are_found(soak, monkeypatch):
    monkeypatch.setattr(soak.clients, "flushes", [Flush("m2")])
    with pytest.raises(NotYet, match="rules have not come back"):
        soak.promises.look_at_applications()


def test_killed_programs_may_count_as_crashing_for_as_long_as_the_manual_says():
    assert [crashing_until(kills) for kills in ([0, 1], [0, 1, 2], [0, 240, 241], [0, 1000, 1001], [0, 2000, 2001])] == [0, 62, 721, 2801, 0]
    kills = {("m1", "haproxy"): [0, 1, 2], ("m1", "wireguard-go"): [0, 1, 2], ("m1", "faering-shim"): [0, 1], ("m2", "faering-shim"): [2]}
    assert [may_be_crashing("failed faering-entrance.service", kills, moment) for moment in (61, 62)] == [True, False]
    assert not may_be_crashing("failed web-main@1.service", kills, 3)


def test_a_daemon_that_has_ended_is_found(soak):
    before = soak.cluster.daemon("m3", "containers")
    before.signal(signal.SIGKILL)
    soak.promises.patience = 1
    wait_until("it has ended", lambda: soak.cluster.daemon("m3", "containers") != before)
    soak.take(CHECK)
    assert violated(soak) == {Promise.DAEMONS}


def test_a_crash_in_a_log_is_found(soak):
    soak.cluster.ask("m2", "echo 'x.c:1: Assertion `planted` failed.' >/run/faering/init/logs/planted.log")
    soak.daemons.look()
    assert violated(soak) == {Promise.DAEMONS}


def test_a_red_status_is_found(soak):
    soak.cluster.ask("m1", r"printf '[Service]\nExecStart=/bin/false\n' >/tmp/bad.service; faering fleet start --no-block /tmp/bad.service")
    wait_until("status is red", lambda: soak.clients.ask_status("m1").problems)
    soak.take(CHECK)
    soak.cluster.ask("m1", "faering fleet destroy bad.service")
    assert Promise.GREEN in violated(soak)


def test_a_green_status_is_found(soak):
    soak.faults.expect_red("cut", "m2", "")
    assert violated(soak) == {Promise.RED}


def test_a_command_that_hangs_is_found(soak, monkeypatch):
    monkeypatch.setattr("commands.HANG_SECONDS", 1)
    soak.commands.give("m1", "exec sleep 5")
    assert violated(soak) == {Promise.NO_HANG}


def test_a_broken_version_that_stays_is_found(soak):
    soak.commands.broken("web", "harmless")
    assert violated(soak) == {Promise.ROLLED_BACK}


def test_a_deploy_that_keeps_failing_is_found(soak, monkeypatch):
    monkeypatch.setattr("commands.compose_file", lambda *_: {"services": {"main": {}}})
    soak.commands.unfinished.add("site")
    assert not soak.take(CHECK) and violated(soak) == {Promise.REPEATED}


def test_a_service_that_is_off_is_found(soak):
    soak.cluster.ask("m1", "faering app stop web")
    assert not soak.take(CHECK) and violated(soak) == {Promise.CONVERGES}
    soak.commands.unfinished.add("web")


# ---- the decisions ----

def test_an_announcement_excuses_only_the_later_records_of_the_earlier_writers():
    receipts = {1: Receipt(10, "old"), 2: Receipt(21, "old"), 3: Receipt(29, "new"), 4: Receipt(35, "old"), 5: Receipt(40, "later"), 6: Receipt(41, "later")}
    records = Records()
    records.announcements.append(Announcement(20, 30, "new"))
    assert records.judge(receipts, "[5\n[6]\n") == ([2, 4], [1, 3, 5])
    assert records.judge(receipts | {7: Receipt(42, "old")}, "[6]\n") == ([], [7])


def test_status_and_the_visitors_are_compared_in_both_directions():
    def broken(problems=(), failing=(), changes=(), until=100, unvisited=(), **more):
        visits = [Visit(second, second, "book", machine, "503" if machine in failing and second < until else "")
                  for second in range(100) for machine in ("m1", "m2") if second not in unvisited]
        return [promise for promise, _ in disagreements([Verdict(50, 51, "m1", problems, **more)], visits, changes)]

    sick = ("unhealthy book-main@1.service",)
    assert broken() == broken(sick, ["m1", "m2"]) == broken(("copy book_data",)) == []
    assert broken(failing=["m2"]) == broken(failing=["m1", "m2"], changes=[("web", 0, 99), ("book", 0, 29)]) == [Promise.SERVED]
    assert broken(failing=["m1", "m2"], changes=[("book", 0, 31)]) == []
    assert (broken(failing=["m2"], until=53), broken(failing=["m2"], until=56)) == ([], [Promise.SERVED])
    assert [broken(failing=["m2"], until=until, unvisited=range(53, 58)) for until in (53, 59)] == [[], [Promise.SERVED]]
    assert broken(sick) == [Promise.NOT_SICK]
    assert broken(sick, crashing=sick) == broken(sick, is_current=False) == []


def test_a_seed_gives_the_same_steps_of_all_kinds_and_a_script_repeats_them():
    first, second = (list(itertools.islice(Dice(7, ["m1", "m2", "m3"]).steps(2), 500)) for _ in range(2))
    assert first == second == parse_script(" ".join(map(step_text, first)))
    assert {action.kind for step in first for action in step} == {*CHANGES, *TRANSFERS, *FAULTS, "check"}
    assert max(sum(action.kind in FAULTS for action in step) for step in first) == 2


@pytest.mark.parametrize(("figure", "value", "grows"), [
    ("descriptors of x", lambda deploys: 20 + deploys // 50, True),
    ("memory of x", lambda deploys: 5000 + 4 * deploys, True),
    ("disk in x", lambda deploys: 40 * (deploys % 200) + 8 * deploys, True),
    ("events in x", lambda deploys: 2 * deploys, True),
    ("disk in x", lambda deploys: 40 * (deploys % 200), False),
    ("memory of x", lambda deploys: 50 * (deploys % 125), False),
    ("keys in x", lambda deploys: min(deploys, 300), False),
    ("descriptors of x", lambda deploys: 90 if deploys == 1000 else 20, False),
    ("events in x", lambda deploys: deploys, False)])
def test_a_leak_grows_but_not_what_is_bounded(figure, value, grows):
    assert growth.grows([{figure: value(deploys)} for deploys in range(40, 1001, 40)], figure) == grows
