"""Requests that cross the start of a container."""
import json
import os
import signal
from contextlib import contextmanager
from pathlib import Path

from engines import WAIT_SECONDS, Connection, Engine
from hosts import group_folders
from waiting import wait_until


def connected(engine: Engine) -> Connection:
    """A connection that the engine has accepted."""
    connection = Connection(engine.socket, WAIT_SECONDS)
    connection.request("GET", "/_ping")
    connection.getresponse().read()
    return connection


@contextmanager
def stopped(engine: Engine):
    """Afterwards the engine reads the requests in the order in which they were sent."""
    last = connected(engine)  # epoll reports the connection that was used last before the others
    engine.process.send_signal(signal.SIGSTOP)
    try:
        os.waitid(os.P_PID, engine.process.pid, os.WSTOPPED)
        yield
    finally:
        engine.process.send_signal(signal.SIGCONT)
        last.close()


def test_a_removal_that_crosses_the_news_of_the_start_ends_the_container(tmp_path: Path):
    runtime, waiting, go = tmp_path / "runtime", tmp_path / "waiting", tmp_path / "go"
    os.mkfifo(waiting)
    os.mkfifo(go)
    runtime.write_text(f'#!/bin/sh\ncase "$*" in *" run --detach "*) echo $$ >{waiting}; read line <{go};; esac\n'
                       'PATH=/usr/bin:/usr/local/bin exec crun "$@"\n')
    runtime.chmod(0o755)
    with Engine(tmp_path, "--no-bridge", "--runtime", str(runtime)) as engine:
        container = engine.create("sleep", "1000", host={"NetworkMode": "none"})
        starter, remover = connected(engine), connected(engine)
        starter.request("POST", f"/containers/{container}/start")
        call = Path("/proc", waiting.read_text().strip())
        with stopped(engine):
            remover.request("DELETE", f"/containers/{container}?force=1")
            go.write_text("\n")
            wait_until("the shim has heard that the container runs", lambda: not os.path.exists(call), WAIT_SECONDS, 0.01)
        assert remover.getresponse().status == 204


def test_a_start_and_a_removal_that_cross_the_create_wait_for_its_record(tmp_path: Path):
    body = json.dumps({"Image": "bb", "Cmd": ["sleep", "1000"], "HostConfig": {"NetworkMode": "none"}})
    with Engine(tmp_path, "--no-bridge") as engine:
        for method, name, verb in ("POST", "started", "/start"), ("DELETE", "removed", ""):
            creator, other = connected(engine), connected(engine)
            with stopped(engine):  # so that it reads both requests in one turn
                creator.request("POST", f"/containers/create?name={name}", body, {"Content-Type": "application/json"})
                other.request(method, f"/containers/{name}{verb}")
            assert (creator.getresponse().status, other.getresponse().status) == (201, 204)
        engine.kill()
        engine.start()
        assert [(row["Names"], row["State"]) for row in engine.json("GET", "/containers/json?all=1")] == [(["/started"], "running")]


def test_a_container_whose_record_cannot_be_written_is_gone_with_the_answer(tmp_path: Path):
    folder = tmp_path / "state/containers"
    with Engine(tmp_path, "--no-bridge", host=f"mkdir -p {folder}; mount -t tmpfs -o size=4k tmpfs {folder}; echo >{folder}/filler") as engine:
        body = {"Image": "bb", "Cmd": ["true"], "Volumes": {"/data": {}}, "HostConfig": {"NetworkMode": "none"}}
        for _ in range(2):  # its name is free again
            status, text = engine.request("POST", "/containers/create?name=lost", body)
            assert status >= 500 and b"no space left" in text.lower()
        assert engine.json("GET", "/containers/json?all=1") == engine.json("GET", "/volumes")["Volumes"] == []
        assert [name for name in engine.run("ls", str(folder)).stdout.split() if not name.startswith("trial")] == ["filler"]  # the engine's own container


def test_a_stop_that_crosses_the_start_ends_the_container(tmp_path: Path):
    with Engine(tmp_path, "--no-bridge") as engine:
        container = engine.create("sleep", "1000", host={"NetworkMode": "none", "RestartPolicy": {"Name": "always"}})
        starter, stopper = connected(engine), connected(engine)
        with stopped(engine):
            starter.request("POST", f"/containers/{container}/start")
            stopper.request("POST", f"/containers/{container}/stop?t=0")
        assert (starter.getresponse().status, stopper.getresponse().status) == (204, 204)
        assert engine.inspect(container)["State"]["Status"] == "exited"


def test_a_container_starts_after_somebody_has_removed_the_empty_groups(tmp_path: Path):
    with Engine(tmp_path) as engine:
        name = f"faering-containers/shims-{engine.json('GET', '/info')['ID'][:8]}"
        groups = [top / name for top in group_folders() if (top / name).exists()]
        assert groups
        for group in {group.resolve() for group in groups}:
            group.rmdir()
        assert engine.output("echo", "runs") == "runs\n"
