"""Events of one daemon, on Faering's store and on etcd."""
import contextlib
import os
import pwd
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from events import SLEEPER, Events
from fleets import TTL, Machine, wait_for
from stock import stock_etcd
from stores import BUILD, Cluster

ROUTE = "/faering/v1/events"


@pytest.fixture(scope="module", name="one", params=["faering", "etcd"])
def one_fixture(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machine]:
    folder = tmp_path_factory.mktemp("events")
    with contextlib.ExitStack() as stack:
        url = stack.enter_context(stock_etcd(folder))[0] if request.param == "etcd" else stack.enter_context(Cluster(folder, 1)).stores[0].url
        machine = Machine(folder, 1, url, TTL)
        stack.callback(machine.end_units)
        machine.start()
        stack.callback(machine.stop)
        wait_for("it has joined", lambda: machine.api("GET", ROUTE)[1]["events"])
        yield machine


@pytest.fixture(name="events")
def events_fixture(one: Machine) -> Events:
    return Events(lambda *words: [str(BUILD / "src/cli/faering"), *words, "--endpoint", f"unix://{one.socket}"])


def written(file: Path, text: str) -> str:
    file.write_text(text)
    return str(file)


def test_the_life_of_a_unit_is_followed_through_a_crash_of_the_daemon(one: Machine, events: Events, tmp_path: Path) -> None:
    file = tmp_path / "web.service"
    with events.followed(tmp_path / "followed"):
        one.ok("start", written(file, SLEEPER + "Environment=PASSWORD=hunter2\n"))
        one.ok("start", "web")
        assert one.fleet("update", "web", "--file", written(file, "[Service]\nExecStart=/bin/false\n")).returncode == 1
        events.story("web.service", "started placed updated failed rolled-back")
        one.kill()
        one.start()
        wait_for("it is back", lambda: one.ok("stop", "web") is not None)
        one.ok("destroy", "web")
        story = events.story("web.service", "started placed updated failed rolled-back stopped removed")
    assert set(story[0]) == {"id", "time", "type", "subject", "action", "machine", "text", "reason", "by"}
    assert story[0]["by"].endswith(pwd.getpwuid(os.geteuid()).pw_name) and story[1]["by"] == "fleet" and abs(story[0]["time"] - time.time()) < 600
    assert "status 1" in story[3]["reason"] and "was unhealthy" in story[4]["reason"]
    assert all(event["reason"] and event["reason"] in event["text"] and "hunter2" not in event["text"] for event in story)
    assert events.all("web", "-n", "2") == story[-2:]
    assert one.api("GET", f"{ROUTE}?name=web&since={story[-1]['time'] + 1}")[1]["events"] == []


def test_a_crash_loop_makes_few_events(one: Machine, events: Events, tmp_path: Path) -> None:
    runs = tmp_path / "runs"
    runs.touch()
    text = f"[Unit]\nStartLimitIntervalSec=0\n[Service]\nExecStart=/bin/sh -c 'echo >>{runs}; exit 3'\nRestart=always\nRestartSec=20ms\n"
    one.ok("start", "--no-block", written(tmp_path / "loop.service", text))
    wait_for("it has crashed often", lambda: len(runs.read_text()) > 20)
    one.api("DELETE", "/fleet/v1/units/loop.service")
    events.story("loop.service", "started placed failed failed failed removed")


def test_the_user_behind_sudo_is_named(one: Machine, events: Events) -> None:
    """The shell does what pam_loginuid does at a log-in."""
    log_in = "echo 54321 >/proc/self/loginuid"
    if os.geteuid() != 0 or subprocess.run(["sh", "-c", log_in], check=False).returncode != 0:
        pytest.skip("the kernel does not let this process set its login user")
    subprocess.run(["sh", "-ec", f'{log_in}; "$@"', "sh", *events.command("fleet", "cordon", one.id)], check=True)
    one.ok("uncordon", one.id)
    assert wait_for("it is recorded", lambda: [event["by"] for event in events.all() if event["action"] == "cordoned"]) == ["uid 54321 as root"]


def test_an_event_wakes_waiters_and_stays_text(one: Machine, events: Events) -> None:
    events.all()
    number = one.api("GET", "/faering/v1/changes")[1]["number"]
    assert one.api("POST", ROUTE, {"application": "odd", "action": "failed", "phrase": "a\x1b[2J\nb", "reason": "\x9b\u202e" + "x" * 9000})[0] == 204
    assert one.api("GET", f"/faering/v1/changes?since={number}")[1]["number"] != number
    events.story("odd", "failed")
    line = events.run("odd").stdout
    assert line[:-1].isprintable() and len(line) < 700


def test_bad_input_is_refused(one: Machine, events: Events) -> None:
    good = {"application": "shop", "action": "started", "phrase": "was started"}
    for body in (good | {"by": "somebody"}, good | {"action": "lost"}, good | {"application": "a b"}, [], {}):
        assert one.api("POST", ROUTE, body)[0] == 400
    for query in ("limit=-1", "since=x", "after=99999999999999999999"):
        assert one.api("GET", f"{ROUTE}?{query}")[0] == 400
    for words, why in ((("--since", "soon"), "is not a time"), (("--since", "2999-01-01"), "in the future"), (("a", "b"), "too many arguments")):
        done = events.run(*words)
        assert done.returncode == 2 and why in done.stderr
    assert "no events are recorded for that name" in events.run("a&b=c").stderr
    assert events.run("--since", "yesterday").stdout == events.run("--since", "1d").stdout != ""
