"""Whether `faering status` is green exactly when services and timers do what was asked. test_hosts_status_units.py has the same with systemd."""
import json
import os
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from copies import Site, Stall
from fleets import wait_for
from machines import Machines, restart_fleet
from statuses import await_green, await_problem, follow_advice, problems

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order, pytest.mark.variant]
OFTEN = {"schedule": "*:*:0/2"}
# The test steers a service through a folder of the machine.
STEERED = {"volumes": ["/srv/signs:/signs"]}


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("status"), 1) as machines:
        yield prepare(machines)


@pytest.fixture(autouse=True)
def no_signs(one: Machines) -> None:
    one.sh("m1", "mkdir -p /srv/signs; rm -f /srv/signs/*")


def until(sign: str) -> str:
    return f"trap 'exit 0' TERM; until [ -e /signs/{sign} ]; do sleep 0.1; done"


def test_a_crash_loop_slows_down_and_is_a_problem_until_it_has_run_steadily(one: Machines) -> None:
    worker = service("cut -d' ' -f1 /proc/uptime >>/signs/starts; " + until("crash") + "; [ -e /signs/mended ] || { echo panic; exit 3; }",
                     restart="always", **STEERED)
    with Application(one, "loop", {"worker": worker}) as app:
        app.deploy()
        one.sh("m1", "touch /srv/signs/crash")
        problem = await_problem(one, "keeps crashing on m1")
        assert problem["kind"] == "failed" and "its program exited with status 3" in problem["text"]
        assert "panic" in follow_advice(one, problem)
        wait_for("it pauses", lambda: "pausing for 13 s" in app.ps()["worker.1"]["why"], seconds=90)
        starts = [float(line) for line in one.sh("m1", "cat /srv/signs/starts").split()]
        assert starts[-1] - starts[-2] >= 6.4 and starts[-2] - starts[-3] >= 3.2
        restart_fleet(one)
        one.sh("m1", "touch /srv/signs/mended")
        wait_for("it runs", lambda: app.states()["worker.1"] == "running")
        row = app.ps()["worker.1"]
        assert row["restarts"] >= 8 and row["crashing"] and row["lastFailure"] == "its program exited with status 3"
        assert f"{row['restarts']} restarts" in app.app("ps") and "keeps crashing" in one.sh("m1", "faering app list")
        assert f"restarts: {row['restarts']}," in one.sh("m1", "faering fleet status loop-worker@1")
        assert one.sh("m1", "faering fleet list-units --no-legend --fields restarts,reason").split(None, 1) == [str(row["restarts"]), row["lastFailure"] + "\n"]
        assert one.run("m1", "faering", "status", "--check").returncode == 1
        await_green(one)
        assert app.ps()["worker.1"]["restarts"] == row["restarts"]


def test_a_restart_by_hand_does_not_wait_for_the_pause(one: Machines) -> None:
    with Application(one, "loop", {"worker": service(until("crash") + "; exit 3", restart="always", **STEERED)}) as app:
        app.deploy()
        one.sh("m1", "touch /srv/signs/crash")
        wait_for("it pauses", lambda: "pausing for 3 s" in app.ps()["worker.1"]["why"], seconds=90)
        one.sh("m1", "rm /srv/signs/crash; test -e /run/faering/files/loop-worker@1.service/.paused-until")
        app.app("restart")
        one.sh("m1", "test ! -e /run/faering/files/loop-worker@1.service/.paused-until")
        assert app.ps()["worker.1"]["restarts"] == 0 and not problems(one)


def test_a_missing_image_is_tried_ever_more_slowly(one: Machines) -> None:
    one.sh("m1", "echo mark >/root/bb/mark; tar -C /root/bb -c . | docker import - gone")
    with Application(one, "lost", {"web": {**service(restart="always"), "image": "gone"}}) as app:
        app.deploy()
        one.sh("m1", "id=$(docker inspect -f '{{.Image}}' lost.web.1); docker rm -f lost.web.1; docker rmi -f $id")
        one.sh("m1", "faering fleet stop lost-web@1; faering fleet start --no-block lost-web@1")
        await_problem(one, "after a pause of 8 s")


@pytest.mark.parametrize("restart", ["no", "always"])
def test_a_kill_for_lack_of_memory_is_called_that(one: Machines, restart: str) -> None:
    with Application(one, "hog", {"eater": service(until("eat") + "; exec tail /dev/zero", mem_limit="16m", restart=restart, **STEERED)}) as app:
        app.deploy()
        one.sh("m1", "touch /srv/signs/eat")
        await_problem(one, "it was killed for lack of memory")
        wait_for("the listing says so", lambda: "it was killed for lack of memory" in app.app("ps"))
        wait_for("an event says so", lambda: "it was killed for lack of memory" in one.sh("m1", "faering events hog-eater@1"))
        assert "lack of memory" in app.app("logs")


def test_a_scheduled_service_is_a_problem_from_a_failed_run_until_one_succeeds(one: Machines) -> None:
    script = "echo >>/signs/runs; [ -e /signs/slow ] && sleep 4; [ -e /signs/mended ] || { echo no database; exit 4; }"
    with Application(one, "nightly", {"dump": {"image": "bb", "command": ["sh", "-c", script], "x-faering": OFTEN, **STEERED}}) as app:
        app.deploy()
        problem = await_problem(one, "dump of nightly has failed in its last run on m1: its program exited with status 4.")
        assert "no database" in follow_advice(one, problem)
        wait_for("there is an event", lambda: "status 4" in one.sh("m1", "faering events nightly-dump@1"))
        assert 'unit="nightly-dump@1.service",condition="failed"' in one.sh("m1", "curl -s --unix-socket /run/faering/fleet.sock http://fleet/metrics")
        one.sh("m1", "touch /srv/signs/slow; rm /srv/signs/runs")
        restart_fleet(one)
        wait_for("two more runs have begun", lambda: not problems(one) or one.sh("m1", "cat /srv/signs/runs 2>/dev/null || :").count("\n") >= 3)
        assert problems(one), "it was green during a run"
        app.app("stop")
        assert not problems(one)
        app.app("start")
        await_problem(one, "has failed in its last run")
        one.sh("m1", "touch /srv/signs/mended; rm /srv/signs/slow")
        await_green(one)


def test_a_timer_of_ones_own_reports_the_service_that_it_names(one: Machines) -> None:
    one.write("m1", r"/root/odd\x2dname.service", "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'echo its words; exit 5'\n")
    one.write("m1", "/root/clock.timer", "[Timer]\nOnCalendar=*:*:0/3\nAccuracySec=1s\nUnit=odd\\x2dname.service\n")
    try:
        one.sh("m1", "cd /root; faering fleet load odd*.service; faering fleet start clock.timer")
        assert "its words" in follow_advice(one, await_problem(one, "has failed in its last run on m1"))
    finally:
        one.sh("m1", "cd /root; faering fleet destroy clock.timer odd*.service")


@pytest.mark.parametrize(("program", "pause", "sub"), [
    ("/bin/true", "1h", "auto-restart"),
    ("/bin/sh -c 'mkdir /srv/signs/first 2>&- && exit 1; exec sleep 1000'", "1", "running"),
], ids=["ends-cleanly", "has-crashed-once"])
def test_a_timers_service_that_is_always_restarted_is_judged_as_a_server(one: Machines, program: str, pause: str, sub: str) -> None:
    def state() -> dict:
        answer = json.loads(one.sh("m1", "curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/states/poll.service"))
        return next(iter(answer.get("states", [])), {})

    one.write("m1", "/root/poll.service", f"[Service]\nExecStart={program}\nRestart=always\nRestartSec={pause}\n")
    one.write("m1", "/root/poll.timer", "[Timer]\nOnActiveSec=1\nAccuracySec=1s\n")
    try:
        one.sh("m1", "cd /root; faering fleet load poll.service; faering fleet start poll.timer")
        wait_for("its first run has ended", lambda: (found := state()).get("restarts") and found["sub"] == sub)
        assert not problems(one)
    finally:
        one.sh("m1", "faering fleet destroy poll.timer poll.service; rm -rf /srv/signs/first")


def test_a_setup_may_end_but_a_server_may_not(one: Machines) -> None:
    ends = {"image": "bb", "command": ["sh", "-c", until("end")], **STEERED}
    services = {"setup": ends, "server": {**ends, "ports": ["8080:80"]}, "db": service()}
    with Application(one, "shop", services) as app:
        app.deploy()
        one.sh("m1", "touch /srv/signs/end; docker stop shop.db.1")
        wait_for("all have ended", lambda: "running" not in app.states().values())
        wait_for("two are problems", lambda: [(each["kind"], each["subject"]) for each in problems(one)]
                 == [("ended", "shop-db@1.service"), ("ended", "shop-server@1.service")])
        restart_fleet(one)
        wait_for("they still are", lambda: len(problems(one)) == 2)
        one.sh("m1", "rm /srv/signs/end")
        for problem in problems(one):
            follow_advice(one, problem)
        assert app.states() == {"setup.1": "done", "server.1": "running", "db.1": "running"} and not problems(one)


def test_a_pause_by_hand_is_a_problem_until_its_advice_is_followed(one: Machines) -> None:
    with Application(one, "still", {"web": service()}) as app:
        app.deploy()
        one.sh("m1", "docker pause still.web.1")
        [problem] = problems(one)
        assert (problem["kind"], problem["text"]) == ("paused", "The container of web of still is paused on m1.")
        assert json.loads(one.sh("m1", "faering app top still --json"))[0]["why"] == "paused"
        follow_advice(one, problem)
        assert not problems(one)


def test_the_pause_of_a_copy_is_no_problem(one: Machines) -> None:
    site = Site(one)
    with Application(one, "kept", {"db": service("while :; do date >>/data/file; sleep 0.01; done", volumes=["data:/data"])}, volumes={"data": None}) as app:
        app.deploy("--copy-pause", "1min", "--copy-every", "1d")
        wait_for("it has its first copy", lambda: site.copies("kept_data"))
        with Stall(site, "m1", '"send"', "paused") as stall, site.running("volume copy kept_data"):
            stall.wait()
            assert not problems(one)
            assert one.sh("m1", "docker inspect -f '{{.State.Paused}}' kept.db.1") == "true\n"


def test_a_program_that_ends_in_order_to_be_restarted_is_well(one: Machines) -> None:
    one.write("m1", "/root/poll.service", "[Service]\nExecStart=/bin/sleep 4\nRestart=always\nRestartSec=1h\n")
    try:
        one.sh("m1", "faering fleet start /root/poll.service")
        wait_for("it rests", lambda: "auto-restart" in one.sh("m1", "faering fleet list-units"))
        assert not problems(one)
    finally:
        one.sh("m1", "faering fleet destroy poll.service")


def test_the_first_problem_is_the_service_that_others_depend_on(one: Machines) -> None:
    ends = service(until("end") + "; exit 1", **STEERED)
    with Application(one, "shop", {"app": {**ends, "depends_on": ["zdb"]}, "zdb": ends}) as app:
        app.deploy()
        one.sh("m1", "touch /srv/signs/end")
        wait_for("both have failed", lambda: [each["subject"] for each in problems(one)] == ["shop-zdb@1.service", "shop-app@1.service"])
