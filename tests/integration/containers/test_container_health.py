"""Health checks: when a container counts as healthy, and what is kept of it."""
import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
from engines import Engine
from hosts import wait_until

SECOND = 1_000_000_000


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


def health(engine: Engine, id: str) -> dict:
    return engine.inspect(id)["State"]["Health"]


def start(engine: Engine, *test: str, **more: int) -> str:
    check = {"Test": list(test), "Interval": SECOND // 10, "Retries": 2, **more}
    return engine.start_container("sleep", "1000", Healthcheck=check)


def touch(engine: Engine, id: str, path: str) -> None:
    exec_id = engine.json("POST", f"/containers/{id}/exec", {"Cmd": ["touch", path]}, 201)["Id"]
    engine.request("POST", f"/exec/{exec_id}/start", {"Detach": True})


def test_a_container_is_healthy_or_not_as_its_check_says(engine: Engine):
    since = time.time()
    id = start(engine, "CMD-SHELL", "until [ -e /ready ]; do sleep 0.05; done; echo looked; test ! -e /ill")
    assert health(engine, id)["Status"] == "starting"
    touch(engine, id, "/ready")
    wait_until("its health changes", lambda: health(engine, id)["Status"] == "healthy")
    result = health(engine, id)["Log"][-1]
    assert (result["ExitCode"], result["Output"]) == (0, "looked\n")
    assert "(healthy)" in engine.json("GET", '/containers/json?filters={"health":["healthy"]}')[0]["Status"]
    touch(engine, id, "/ill")
    wait_until("its health changes", lambda: health(engine, id)["Status"] == "unhealthy")
    wait_until("its health changes", lambda: len(health(engine, id)["Log"]) == 5)
    assert health(engine, id)["FailingStreak"] >= 2
    wanted = quote('{"event":["health_status"]}')
    events = engine.request("GET", f"/events?since={since:.6f}&until={time.time():.6f}&filters={wanted}")[1].decode()
    assert events.count('"Action":"health_status: healthy"') == 1 and events.count('"Action":"health_status: unhealthy"') == 1
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_check_that_takes_too_long_or_cannot_run_has_failed(engine: Engine):
    slow = start(engine, "CMD", "sleep", "100", Timeout=SECOND // 5)
    wait_until("its health changes", lambda: health(engine, slow)["Status"] == "unhealthy")
    result = health(engine, slow)["Log"][-1]
    assert result["ExitCode"] == -1 and "exceeded timeout" in result["Output"]
    missing = start(engine, "CMD", "/nosuch")
    wait_until("its health changes", lambda: health(engine, missing)["Status"] == "unhealthy")
    for id in (slow, missing):
        engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_check_that_a_pause_has_overlapped_does_not_count(engine: Engine):
    since = time.time()
    id = start(engine, "CMD-SHELL", "test -e /second && exit; touch /second; exec sleep 100", Retries=1, Timeout=3 * SECOND)
    pid = engine.inspect(id)["State"]["Pid"]
    wait_until("the first check runs", Path(f"/proc/{pid}/root/second").exists)
    assert engine.request("POST", f"/containers/{id}/pause")[0] == 204
    assert engine.request("POST", f"/containers/{id}/unpause")[0] == 204
    wait_until("its health changes", lambda: health(engine, id)["Status"] == "healthy")
    assert {result["ExitCode"] for result in health(engine, id)["Log"]} == {0}
    assert b"unhealthy" not in engine.request("GET", f"/events?since={since:.6f}&until={time.time():.6f}")[1]
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_failures_while_it_starts_do_not_count(engine: Engine):
    id = start(engine, "CMD", "false", StartPeriod=100 * SECOND, StartInterval=SECOND // 10)
    wait_until("its health changes", lambda: len(health(engine, id)["Log"]) >= 3)
    assert health(engine, id)["Status"] == "starting" and health(engine, id)["FailingStreak"] == 0
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_an_image_brings_its_check_and_a_container_can_do_without(engine: Engine):
    base = engine.create("true")
    change = quote("HEALTHCHECK --interval=100ms CMD true")
    engine.json("POST", f"/commit?container={base}&repo=checked&changes={change}", {}, 201)
    id = engine.start_container("sleep", "1000", Image="checked")
    wait_until("its health changes", lambda: health(engine, id)["Status"] == "healthy")
    engine.kill()
    engine.start()
    wait_until("its health changes", lambda: health(engine, id)["Status"] == "healthy")
    without = engine.start_container("sleep", "1000", Image="checked", Healthcheck={"Test": ["NONE"]})
    assert "Health" not in engine.inspect(without)["State"]
    for one in (base, id, without):
        engine.request("DELETE", f"/containers/{one}?force=1")


def test_an_early_check_counts_only_if_it_passes(engine: Engine):
    def hurried(id: str) -> dict:
        return engine.json("GET", f"/containers/{id}/json?faering-check=1")["State"]["Health"]

    def checks(id: str) -> int:
        hurried(id)
        return engine.request("GET", f"/containers/{id}/archive?path=/checks")[1].count(b"checked\n")

    script = "echo checked >>/checks; test -e /ready"
    id = start(engine, "CMD-SHELL", script, Interval=3600 * SECOND, Retries=1)
    steered = start(engine, "CMD-SHELL", "true", Interval=3600 * SECOND, StartInterval=3600 * SECOND)
    wait_until("three early checks have failed", lambda: hurried(steered) and checks(id) >= 3)
    assert health(engine, id) == health(engine, steered) == {"Status": "starting", "FailingStreak": 0, "Log": []}
    touch(engine, id, "/ready")
    wait_until("it is healthy", lambda: hurried(id)["Status"] == "healthy")

    id = start(engine, "CMD-SHELL", script, Interval=SECOND, Retries=1)
    wait_until("the regular check has come at its time", lambda: hurried(id)["Status"] == "unhealthy")
