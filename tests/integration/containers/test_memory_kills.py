"""The event `oom` and OOMKilled, also when the container's first process lives on. Docker gives both at once, and resets OOMKilled at a start."""
import json
import signal
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from released_build import LAST_RELEASE, build_release
from stores import BUILD
from waiting import wait_until

GREEDY = "dd if=/dev/zero of=/dev/null bs=100M count=1"
# A server whose worker is killed after each SIGUSR1, and which is killed itself after SIGUSR2.
SERVER = f"trap '{GREEDY}; echo worker $?' USR1; trap 'exec {GREEDY}' USR2; trap 'exit 0' TERM; echo ready; while :; do sleep 1000 & wait; done"


@pytest.fixture(scope="module", name="engine")
def engine_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("kills")) as engine:
        yield engine


def start_server(engine: Engine) -> str:
    server = engine.start_container("sh", "-c", SERVER, host={"Memory": 32 << 20, "MemorySwap": 32 << 20, "NetworkMode": "none"})
    wait_until("it is ready", lambda: b"ready" in engine.logs(server)[0])
    return server


def workers_killed(engine: Engine, server: str) -> int:
    """The file is read, since the engine may be away."""
    return (engine.state / "containers" / server / "log").read_bytes().count(b"worker 137")


def kill_worker(engine: Engine, server: str, pid: int = 0) -> None:
    before = workers_killed(engine, server)
    engine.run("kill", "-USR1", str(pid or engine.inspect(server)["State"]["Pid"]))
    wait_until("the worker is killed", lambda: workers_killed(engine, server) > before)


def events(engine: Engine, server: str) -> list[str]:
    lines = engine.request("GET", f"/events?since=1&until={time.time():.6f}")[1].splitlines()
    return [event["Action"] for event in map(json.loads, lines) if event["Actor"]["ID"] == server and event["Action"] in ("oom", "die")]


def await_events(engine: Engine, server: str, *expected: str) -> None:
    wait_until(lambda: f"the events are {expected}, and not {events(engine, server)}", lambda: events(engine, server) == list(expected))


def state(engine: Engine, server: str) -> tuple[bool, bool]:
    found = engine.inspect(server)["State"]
    return found["Running"], found["OOMKilled"]


def test_each_kill_is_told_once_and_at_once(engine: Engine):
    server, neighbour = start_server(engine), start_server(engine)
    for count in (1, 2):
        kill_worker(engine, server)
        await_events(engine, server, *["oom"] * count)
        assert state(engine, server) == (True, True)
    engine.json("POST", f"/containers/{server}/kill?signal={int(signal.SIGUSR2)}", status=204)
    assert engine.wait(server) == 137
    assert events(engine, server) == ["oom", "oom", "oom", "die"] and state(engine, server) == (False, True)
    assert events(engine, neighbour) == [] and state(engine, neighbour) == (True, False)

    engine.json("POST", f"/containers/{server}/start", status=204)
    assert state(engine, server) == (True, False)
    wait_until("it is ready", lambda: engine.logs(server)[0].count(b"ready") == 2)
    kill_worker(engine, server)
    await_events(engine, server, "oom", "oom", "oom", "die", "oom")
    engine.json("POST", f"/containers/{server}/stop", status=204)
    assert events(engine, server)[4:] == ["oom", "die"] and state(engine, server) == (False, True)


def test_the_next_engine_tells_only_of_what_it_has_missed(engine: Engine):
    told, missed = start_server(engine), start_server(engine)
    kill_worker(engine, told)
    await_events(engine, told, "oom")
    pid = engine.inspect(missed)["State"]["Pid"]
    engine.stop()
    kill_worker(engine, missed, pid)
    engine.start()
    await_events(engine, missed, "oom")
    assert events(engine, told) == [] and state(engine, told) == state(engine, missed) == (True, True)
    kill_worker(engine, told)
    await_events(engine, told, "oom")


@pytest.mark.full
def test_containers_run_on_through_an_upgrade_and_a_fall_back(tmp_path: Path):
    released = build_release(LAST_RELEASE)
    engine = Engine(tmp_path)
    engine.build = released
    with engine:
        old = start_server(engine)
        kill_worker(engine, old)
        engine.stop()
        engine.build = BUILD
        engine.start()
        assert events(engine, old) == [] and state(engine, old) == (True, True), "a kill of unknown age is no news"
        new = start_server(engine)
        for server in (old, new):
            kill_worker(engine, server)
            await_events(engine, server, "oom")
        engine.stop()
        engine.build = released
        engine.start()
        engine.json("POST", f"/containers/{new}/kill?signal={int(signal.SIGUSR2)}", status=204)
        assert engine.wait(new) == 137 and state(engine, new) == (False, True) and state(engine, old)[0]
