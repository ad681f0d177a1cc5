"""A service that runs on after the kernel has killed one of its workers for lack of memory must not pass for well."""
import json
import os
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines, restart_fleet
from statuses import await_green, await_problem, follow_advice, problems

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")
GREEDY = "dd if=/dev/zero of=/dev/null bs=100M count=1"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("memory"), 1) as machines:
        yield prepare(machines)


def kill_worker(one: Machines, container: str) -> None:
    assert one.sh("m1", f"docker exec {container} sh -c '{GREEDY}; echo $?'").strip() == "137"


def recorded(one: Machines, name: str) -> list[str]:
    return [event["text"] for event in map(json.loads, one.sh("m1", f"faering events {name} -o json").splitlines()) if event["action"] == "out-of-memory"]


def test_a_killed_worker_is_a_problem_until_its_service_is_restarted(one: Machines) -> None:
    with Application(one, "shop", {name: service(mem_limit="32m", memswap_limit="32m") for name in ("web", "db")}) as app:
        app.deploy()
        kill_worker(one, "shop.web.1")
        problem = await_problem(one, "for lack of memory less than a minute ago")
        assert problems(one) == [problem] and (problem["kind"], problem["subject"]) == ("memory", "shop-web@1.service")
        assert "32M" in follow_advice(one, problem)
        assert [(row["state"], row["memoryKills"]) for row in app.ps().values()] == [("running", 0), ("running", 1)]
        assert "a process was killed for lack of memory" in app.app("ps")
        assert "warning: the kernel has just killed a process of web on m1" in app.deploy()
        wait_for("an event says so", lambda: recorded(one, "shop"))

        restart_fleet(one)  # the next one hears of the first kill again
        kill_worker(one, "shop.web.1")
        await_problem(one, "for lack of memory 2 times, last")
        wait_for("each kill has one event", lambda: len(recorded(one, "shop")) == 2)
        assert recorded(one, "shop")[0].endswith("lost a process on m1: the kernel killed it for lack of memory.")
        app.app("restart", "web")
        await_green(one)
        assert "memory" not in app.app("ps")


@pytest.mark.variant
@pytest.mark.parametrize("name", ["named", "nameless"])
def test_so_is_one_of_a_unit_after_a_restart_of_the_engine(one: Machines, name: str) -> None:
    option = "--name %p" if name == "named" else ""
    one.write("m1", f"/root/{name}.service", f"[Service]\nExecStart=/usr/bin/docker run --rm --init {option} -m 32m --memory-swap 32m bb sleep 1000\n")
    one.sh("m1", f"faering fleet start /root/{name}.service")
    try:
        container = wait_for("it runs", lambda: one.sh("m1", "docker ps -q").strip())
        one.sh("m1", "kill -9 $(pgrep -xo faering-contain)")
        wait_for("the engine is back", lambda: one.run("m1", "docker", "ps").returncode == 0)
        kill_worker(one, container)
        assert f"{name}.service" in follow_advice(one, await_problem(one, f"a process of {name}.service on m1"))
    finally:
        one.sh("m1", f"faering fleet destroy {name}.service")
    await_green(one)
    wait_for("its container is gone", lambda: not one.sh("m1", "docker ps -q").strip())
