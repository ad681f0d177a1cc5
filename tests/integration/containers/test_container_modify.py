"""Containers that run are paused, updated and measured."""
import json
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

import pytest
from engines import Engine, Raw
from hosts import wait_until
from stores import own_time


@pytest.fixture(name="engine", scope="module", params=["crun", "runc"])
def make_engine(tmp_path_factory: pytest.TempPathFactory, request: pytest.FixtureRequest) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine"), "--runtime", request.param) as engine:
        yield engine


def post(engine: Engine, target: str, body: object = None) -> tuple[int, str]:
    status, data = engine.request("POST", target, body)
    return status, (json.loads(data) or {}).get("message", "") if data.strip() else ""


def test_a_paused_container_does_nothing_until_it_goes_on(engine: Engine):
    id = engine.start_container("sh", "-c", "mkfifo /dev/shm/none; while :; do echo x >>/dev/shm/work; read -t 0.01 <>/dev/shm/none; done",
                                name="busy")
    work = Path(f"/proc/{engine.inspect(id)['State']['Pid']}/root/dev/shm/work")  # the shim may write the log after the pause
    wait_until("it works", work.exists)
    assert post(engine, "/containers/busy/pause") == (204, "")
    state = engine.inspect(id)["State"]
    assert (state["Status"], state["Paused"], state["Running"]) == ("paused", True, True)
    assert [row["Status"].endswith("(Paused)") for row in engine.json("GET", '/containers/json?filters={"status":["paused"]}')] == [True]
    before = work.stat().st_size
    time.sleep(0.2)  # no event shows that it does not write
    assert work.stat().st_size == before
    assert post(engine, "/containers/busy/pause") == (409, f"Container {id} is already paused")
    assert post(engine, "/containers/busy/exec", {"Cmd": ["true"]}) == (409, "Container busy is paused, unpause the container before exec")
    assert post(engine, "/containers/busy/unpause") == (204, "")
    assert post(engine, "/containers/busy/unpause") == (409, f"Container {id} is not paused")
    while work.stat().st_size == before:
        pass
    engine.request("DELETE", f"/containers/{id}?force=1")


@pytest.mark.parametrize("ending", ["unpause", "kill"])
def test_an_exec_waits_for_the_end_of_the_pause_of_a_copy(engine: Engine, ending: str):
    id = engine.start_container("sleep", "1000")
    assert post(engine, f"/containers/{id}/pause?brief=1") == (204, "")
    made = engine.json("POST", f"/containers/{id}/exec", {"Cmd": ["sh", "-c", "exit 7"]}, status=201)["Id"]
    with ThreadPoolExecutor() as pool:
        starts = as_completed([pool.submit(post, engine, f"/exec/{made}/start", {"Detach": True}) for _ in range(2)])
        assert next(starts).result()[0] == 409  # so the other one has arrived
        assert post(engine, f"/containers/{id}/{ending}") == (204, "")
        answer = next(starts).result()
    assert not engine.inspect(id)["State"]["Paused"]
    if ending == "unpause":
        assert answer == (200, "")
        wait_until("it has run", lambda: engine.json("GET", f"/exec/{made}/json")["ExitCode"] == 7)
        assert post(engine, f"/containers/{id}/pause") == (204, "")
        assert post(engine, f"/containers/{id}/exec", {"Cmd": ["true"]})[0] == 409
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_the_pause_of_a_copy_lets_the_runtime_start_an_earlier_exec(tmp_path: Path):
    runtime, go_on = tmp_path / "late-crun", tmp_path / "go-on"
    runtime.write_text(f'#!/bin/sh\ncase " $* " in *" exec "*) mkfifo {go_on}; read line <{go_on} ;; esac\nexec crun "$@"\n')
    runtime.chmod(0o755)
    (tmp_path / "engine").mkdir()
    with Engine(tmp_path / "engine", "--runtime", str(runtime)) as engine, ThreadPoolExecutor(2) as pool:
        id = engine.start_container("sleep", "1000")
        made = engine.json("POST", f"/containers/{id}/exec", {"Cmd": ["sh", "-c", "exit 7"]}, status=201)["Id"]
        start = pool.submit(post, engine, f"/exec/{made}/start", {"Detach": True})
        wait_until("the runtime has the exec", go_on.exists)
        pause = pool.submit(post, engine, f"/containers/{id}/pause?brief=1")
        wait_until("the pause has begun", lambda: pause.done() or "being paused" in post(engine, f"/containers/{id}/unpause")[1])
        go_on.write_text("\n")
        assert (start.result(), pause.result()) == ((200, ""), (204, ""))
        assert post(engine, f"/containers/{id}/unpause") == (204, "")
        wait_until("it has run", lambda: engine.json("GET", f"/exec/{made}/json")["ExitCode"] == 7)


def start_starved(engine: Engine) -> str:
    """It uses up its time at the start of each second. A machine that is busy with other work looks the same to the freezer."""
    id = engine.start_container("sh", "-c", "while :; do :; done")
    assert post(engine, f"/containers/{id}/update", {"CpuPeriod": 1_000_000, "CpuQuota": 5000})[0] == 200
    stats = f"/containers/{id}/stats?stream=0&one-shot=1"
    wait_until("it has had its time", lambda: engine.json("GET", stats)["cpu_stats"]["throttling_data"]["throttled_periods"])
    return id


def test_a_container_that_waits_for_the_processor_is_paused(engine: Engine):
    id = start_starved(engine)
    pid = engine.inspect(id)["State"]["Pid"]
    for _ in range(2):
        assert post(engine, f"/containers/{id}/pause") == (204, "")
        wait_until("it is frozen", lambda: "\nState:\tR" not in Path(f"/proc/{pid}/status").read_text())
        assert post(engine, f"/containers/{id}/unpause") == (204, "")
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_container_is_killed_that_is_frozen_before_the_engine_knows(tmp_path: Path):
    runtime, go_on = tmp_path / "late-crun", tmp_path / "go-on"
    runtime.write_text(f'#!/bin/sh\ncase " $* " in *" pause "*) crun "$@"; mkfifo {go_on}; read line <{go_on} ;; *) exec crun "$@" ;; esac\n')
    runtime.chmod(0o755)
    (tmp_path / "engine").mkdir()
    with Engine(tmp_path / "engine", "--runtime", str(runtime)) as engine, ThreadPoolExecutor(2) as pool:
        id = engine.start_container("sleep", "1000")
        pool.submit(post, engine, f"/containers/{id}/pause")
        wait_until("it is frozen", go_on.exists)
        kill = pool.submit(post, engine, f"/containers/{id}/kill")
        wait_until("the signal is sent", lambda: b'"kill"' in engine.request("GET", f"/events?since=1&until={time.time()}")[1])
        go_on.write_text("\n")
        assert kill.result() == (204, "")
        assert engine.inspect(id)["State"]["ExitCode"] == 137


@pytest.mark.variant
@pytest.mark.parametrize("ending", ["kill", "stop?t=0"])
def test_a_container_ends_although_a_pause_is_under_way(engine: Engine, ending: str):
    id = start_starved(engine)
    with ThreadPoolExecutor(1) as pool:
        pause = pool.submit(post, engine, f"/containers/{id}/pause")
        wait_until("the pause has begun", lambda: pause.done() or "being paused" in post(engine, f"/containers/{id}/unpause")[1])
        assert post(engine, f"/containers/{id}/{ending}")[0] == 204
    state = engine.inspect(id)["State"]
    assert (state["Status"], state["Paused"], state["ExitCode"]) == ("exited", False, 137)
    assert post(engine, f"/containers/{id}/update", {"CpuQuota": 1_000_000})[0] == 200
    assert post(engine, f"/containers/{id}/start")[0] == 204
    assert post(engine, f"/containers/{id}/pause") == (204, "")
    assert engine.inspect(id)["State"]["Paused"]
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_paused_container_can_be_stopped_killed_and_removed(engine: Engine):
    script = "trap 'exit 7' TERM; echo up; while :; do sleep 0.05; done"
    id = engine.start_container("sh", "-c", script)
    wait_until("its trap is set", lambda: engine.logs(id) == (b"up\n", b""))
    for target, code in ((f"/containers/{id}/stop?t=5", 7), (f"/containers/{id}/kill", 137)):
        post(engine, f"/containers/{id}/pause")
        assert post(engine, target)[0] == 204
        assert engine.inspect(id)["State"]["ExitCode"] == code
        assert post(engine, f"/containers/{id}/start")[0] == 204
    post(engine, f"/containers/{id}/pause")
    assert engine.request("DELETE", f"/containers/{id}?force=1")[0] == 204


def test_limits_and_restart_policy_change_while_it_runs(engine: Engine):
    id = engine.start_container("sleep", "1000", host={"Memory": 64 << 20, "PortBindings": {"80/tcp": [{}]}})
    port = engine.inspect(id)["NetworkSettings"]["Ports"]
    wish = {"Memory": 80 << 20, "PidsLimit": 50, "RestartPolicy": {"Name": "unless-stopped"}}
    assert engine.json("POST", f"/containers/{id}/update", wish) == {"Warnings": None}
    host = engine.inspect(id)["HostConfig"]
    assert (host["Memory"], host["PidsLimit"], host["RestartPolicy"]["Name"]) == (80 << 20, 50, "unless-stopped")
    assert engine.inspect(id)["NetworkSettings"]["Ports"] == port
    limits = [path.read_text().strip() for top in ("", "memory", "pids") for name in ("memory.max", "memory.limit_in_bytes", "pids.max")
              for path in [Path("/sys/fs/cgroup", top, "faering-containers", id, name)] if path.exists()]
    assert str(80 << 20) in limits and "50" in limits
    status, text = post(engine, f"/containers/{id}/update", {"CpuRealtimePeriod": 100, "Memory": 90 << 20})
    assert status == 501 and "CpuRealtimePeriod" in text
    assert post(engine, f"/containers/{id}/update", {"Memory": 1})[0] == 400
    assert engine.inspect(id)["HostConfig"]["Memory"] == 80 << 20
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_what_a_container_uses_is_told(engine: Engine):
    id = engine.start_container("sh", "-c", "while :; do :; done", host={"Memory": 64 << 20})
    engine.wait_for_command(id)
    schedstat = Path(f"/proc/{engine.inspect(id)['State']['Pid']}/schedstat")  # begins with its time on a processor, in nanoseconds
    used = wait_until("it has worked", lambda: (found := int(schedstat.read_text().split()[0])) > 100_000_000 and found)
    stats = engine.json("GET", f"/containers/{id}/stats?stream=0")
    assert stats["pids_stats"]["current"] == 1 and stats["memory_stats"]["limit"] == 64 << 20 and stats["memory_stats"]["usage"] > 0
    before, after = (stats[name]["cpu_usage"]["total_usage"] for name in ("precpu_stats", "cpu_stats"))
    assert used / 2 < before < after < int(schedstat.read_text().split()[0]) + 1_000_000_000  # the runtime's own work counts, too
    assert stats["cpu_stats"]["system_cpu_usage"] > stats["precpu_stats"]["system_cpu_usage"]
    assert list(stats["networks"]) == ["eth0"]
    begin = own_time(engine.process.pid)
    engine.json("GET", f"/containers/{id}/stats?stream=0&one-shot=1")
    assert own_time(engine.process.pid) - begin < 0.9  # only the time shows that it has not waited a second for another sample
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_paused_container_is_paused_after_a_restart_of_the_engine(tmp_path: Path):
    with Engine(tmp_path) as engine:
        id = engine.start_container("cat", OpenStdin=True)
        post(engine, f"/containers/{id}/pause")
        engine.kill()
        engine.start()
        assert engine.inspect(id)["State"]["Status"] == "paused"
        raw = Raw(engine.socket, f"/containers/{id}/attach?stdin=1&stdout=1&stream=1")
        raw.socket.sendall(b"word\n")
        assert post(engine, f"/containers/{id}/unpause")[0] == 204
        raw.until(b"word\n")


def test_background_children_of_an_exec_may_go_on_writing(engine: Engine):
    id = engine.start_container("sh", "-c", "until [ -e /alive ]; do sleep 0.05; done")
    for line in ("(until [ -e /go ]; do sleep 0.05; done; echo late && touch /alive) &", "touch /go"):
        made = engine.json("POST", f"/containers/{id}/exec", {"Cmd": ["sh", "-c", line], "AttachStdout": True}, 201)
        Raw(engine.socket, f"/exec/{made['Id']}/start", "{}").rest()
    assert engine.wait(id) == 0
