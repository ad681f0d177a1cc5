"""The engine, the shim and an application's runner on a disk that is read-only, is full, or gives I/O errors."""
import contextlib
import json
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from cluster_engines import WITH_TUN
from engines import WAIT_SECONDS, Engine
from faulty_disks import Faults, faulty_disk, needs_loop_devices
from hosts import group_folders
from stores import BUILD
from waiting import wait_until

pytestmark = needs_loop_devices
FAULTS = {"read-only": Faults.go_read_only, "full": Faults.fill, "failed": Faults.fail}
CHATTY = ["sh", "-c", "trap 'exit 7' TERM; while :; do echo a line of the log; sleep 0.05; done"]
each_fault = pytest.mark.parametrize("fault", FAULTS)


@pytest.fixture(name="disk")
def disk_fixture(tmp_path: Path) -> Iterator[Faults]:
    with faulty_disk(tmp_path / "disk") as disk:
        yield disk


@pytest.fixture(name="engine")
def engine_fixture(tmp_path: Path, disk: Faults) -> Iterator[Engine]:
    engine = Engine(tmp_path, host=WITH_TUN)
    engine.state = disk.folder / "state"
    with engine:
        yield engine


def start_chatty(engine: Engine, **arguments: object) -> str:
    id = engine.start_container(*CHATTY, **arguments)
    wait_until("it has set its trap", lambda: engine.logs(id)[0])
    return id


def running(engine: Engine) -> set[str]:
    return {row["Id"] for row in engine.json("GET", "/containers/json?size=1")}


def remains(engine: Engine, id: str) -> list[str]:
    """What the runtime and the kernel have of it."""
    groups = [str(top) for top in group_folders() if (top / "faering-containers" / id).exists()]
    return groups + engine.run("find", "/run/faering/containers", "-name", f"{id}*").stdout.split()


@each_fault
def test_containers_are_listed_stopped_and_killed(engine: Engine, disk: Faults, fault: str):
    stopped, killed, removed = (start_chatty(engine, host={"RestartPolicy": {"Name": "always"}}) for _ in range(3))
    brief = start_chatty(engine, host={"AutoRemove": True})
    FAULTS[fault](disk)
    assert running(engine) == {stopped, killed, removed, brief}
    for target in ("/info", "/images/json", "/networks", "/faering/links", f"/containers/{stopped}/top"):
        engine.json("GET", target)
    for target in ("/volumes", "/system/df", f"/containers/{stopped}/logs?stdout=1"):
        engine.request("GET", target)
    for action in ("pause", "unpause", "stop"):
        engine.json("POST", f"/containers/{stopped}/{action}", status=204)
    assert engine.inspect(stopped)["State"]["ExitCode"] == 7
    engine.json("POST", f"/containers/{killed}/kill", status=204)
    assert engine.wait(killed) == 137
    engine.json("POST", f"/containers/{brief}/stop", status=204)
    is_removed = engine.request("DELETE", f"/containers/{removed}?force=1")[0] == 204
    assert is_removed == (fault == "full") == (engine.request("GET", f"/containers/{removed}/json")[0] == 404)
    assert not running(engine)
    assert not [found for id in (stopped, killed, removed, brief) for found in remains(engine, id)]


@each_fault
def test_no_container_can_start(engine: Engine, disk: Faults, fault: str):
    FAULTS[fault](disk)
    assert engine.request("POST", "/containers/create", {"Image": "bb", "Cmd": ["true"]})[0] >= 500
    wait_until("there is a problem", lambda: engine.json("GET", "/faering/starts")["problem"])


def test_a_container_that_ended_on_a_full_disk_starts_again_when_there_is_room(engine: Engine, disk: Faults):
    id = start_chatty(engine)
    disk.fill()
    engine.json("POST", f"/containers/{id}/stop", status=204)
    disk.make_room()
    engine.json("POST", f"/containers/{id}/start", status=204)


@pytest.mark.parametrize("fault", ["read-only", "full"])
def test_a_new_engine_finds_the_containers(engine: Engine, disk: Faults, fault: str):
    id = start_chatty(engine)
    FAULTS[fault](disk)
    pid = engine.inspect(id)["State"]["Pid"]
    engine.kill()
    try:
        engine.start()
    except AssertionError:
        os.kill(pid, signal.SIGKILL)  # no engine will end it, and it holds the disk
        raise
    assert running(engine) == {id}
    engine.json("POST", f"/containers/{id}/stop", status=204)
    assert engine.inspect(id)["State"]["ExitCode"] == 7


@each_fault
def test_the_cluster_networks_document_comes_into_force(engine: Engine, disk: Faults, fault: str):
    def document(*addresses: str) -> dict:
        members = [{"address": address, "networks": ["shop"], "unit": f"web{number}.service", "names": []} for number, address in enumerate(addresses)]
        return {"format": 1, "range": "10.210.0.0/16", "port": 2372, "mtu": 1280, "blocks": ["10.210.1.0/24"], "peers": [], "members": members, "services": []}

    key = engine.json("PUT", "/faering/network", document("10.210.1.2"))["key"]
    start_chatty(engine, host={"NetworkMode": "cluster:web0.service"})
    FAULTS[fault](disk)
    for addresses in (["10.210.1.2", "10.210.1.77"], ["10.210.1.78"]):
        changed = document(*addresses) | {"port": 2372 + len(addresses)}
        assert "in force, but is not saved" in engine.json("PUT", "/faering/network", changed, 500)["message"]
        assert addresses[-1] in engine.run("nft", "list", "ruleset").stdout
        assert engine.run("ss", "-ulnH", f"sport = :{changed['port']}").stdout
        state = engine.json("GET", "/faering/network")
        assert state["key"] == key and "problem" not in state


@contextlib.contextmanager
def runner(engine: Engine, disk: Faults) -> Iterator[subprocess.Popen]:
    """As the unit of an application runs it, with its programs on the disk."""
    for program, place in (("cli/faering", "bin"), ("app/runner/faering-waiter", "sbin")):
        (disk.folder / place).mkdir()
        shutil.copy(BUILD / "src" / program, disk.folder / place)
    plan = engine.folder / "container.json"
    plan.write_text(json.dumps({"format": 1, "application": "shop", "service": "web", "create": {"Image": "bb", "Cmd": CHATTY, "Labels": {}}}))
    command = engine.inside(str(disk.folder / "bin/faering"), "containers", "run", "--name", "shop.web.1", "--from", str(plan))
    variables = {"DOCKER_HOST": f"unix://{engine.socket}", "INVOCATION_ID": "1"}
    with (engine.folder / "runner.log").open("w") as log, subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=os.environ | variables) as process:
        try:
            wait_until("it waits", lambda: Path(f"/proc/{process.pid}/comm").read_text(encoding="utf-8") == "faering-waiter\n", WAIT_SECONDS)
            wait_until("the container has set its trap", lambda: engine.logs("shop.web.1")[0])
            yield process
        finally:
            process.kill()


@each_fault
def test_the_stop_of_a_unit_ends_its_container(engine: Engine, disk: Faults, fault: str):
    with runner(engine, disk) as process:
        FAULTS[fault](disk)
        process.terminate()
        assert process.wait(WAIT_SECONDS) == -signal.SIGTERM
        state = engine.inspect("shop.web.1")["State"]
        assert not state["Running"] and state["ExitCode"] == 7
