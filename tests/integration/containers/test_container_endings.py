"""What a client learns when a container or a command in it ends: all output, and then the right exit code.

With --full, dockerd answers the same questions, as far as they do not depend on our shim.
"""
import contextlib
import json
import os
import signal
import socket
from collections.abc import Iterator

import pytest
from dockerd import Dockerd
from engines import WAIT_SECONDS, Connection, Engine, Raw, process_fields
from hosts import wait_until

ENDS_AT_SIGNAL = ["sh", "-c", "trap 'echo last; exit 6' USR1; echo ready; while :; do sleep 0.05; done"]


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


@pytest.fixture(name="either", scope="module", params=[Engine, pytest.param(Dockerd, marks=pytest.mark.full)])
def make_either(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    options = ["--bridge", "none", "--iptables=false"] if request.param is Dockerd else []
    with request.param(tmp_path_factory.mktemp("either"), *options) as engine:
        yield engine


class Command:
    """ENDS_AT_SIGNAL with an attached client. `kind` is "containers" or "exec", as in the routes."""

    def __init__(self, engine: Engine, kind: str, tty: bool = False):
        self.engine = engine
        if kind == "exec":
            self.container = engine.start_container("sleep", "1000")
            body = {"Cmd": ENDS_AT_SIGNAL, "Tty": tty, "AttachStdin": True, "AttachStdout": True}
            self.path = "/exec/" + engine.json("POST", f"/containers/{self.container}/exec", body, 201)["Id"]
            self.client = Raw(engine.socket, f"{self.path}/start", json.dumps({"Tty": tty}))
        else:
            self.container = engine.create(*ENDS_AT_SIGNAL, Tty=tty, OpenStdin=True)
            self.path = f"/containers/{self.container}"
            self.client = Raw(engine.socket, f"{self.path}/attach?stream=1&stdin=1&stdout=1")
            engine.json("POST", f"{self.path}/start", status=204)
        self.client.until(b"ready")
        self.pid = wait_until("its start is known", lambda: self.state()["Pid"])
        self.shim = None if isinstance(engine, Dockerd) else engine.shim_of(self.pid)

    def state(self) -> dict:
        found = self.engine.json("GET", f"{self.path}/json")
        return found.get("State", found)

    def exit_code(self) -> int:
        """Asks once, at the end of the output, as Docker's client does."""
        self.client.rest()
        state = self.state()
        assert not state["Running"]
        return state["ExitCode"]

    @contextlib.contextmanager
    def ending_unseen(self) -> Iterator[None]:
        """The engine handles what the block sends when the shim is gone, and before it reads the shim's last frames."""
        wait_until("the engine is idle", lambda: process_fields(self.engine.process.pid)[0] == "S")
        self.engine.process.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(self.engine.process.pid, os.WUNTRACED)
            yield
            os.kill(self.pid, signal.SIGUSR1)
            wait_until("the shim has ended", lambda: self.shim not in self.engine.shims())
        finally:
            self.engine.process.send_signal(signal.SIGCONT)


@pytest.mark.parametrize("tty", [False, True])
@pytest.mark.parametrize("kind", ["containers", "exec"])
def test_the_exit_code_is_known_when_the_output_ends(either: Engine, kind: str, tty: bool):
    command = Command(either, kind, tty)
    os.kill(command.pid, signal.SIGUSR1)
    assert command.exit_code() == 6 and b"last" in command.client.bytes


@pytest.mark.parametrize("verb", ["kill", "restart?t=0"])
def test_the_exit_code_of_an_exec_outlasts_its_containers_run(either: Engine, verb: str):
    command = Command(either, "exec")
    either.json("POST", f"/containers/{command.container}/{verb}", status=204)
    if verb == "kill":
        either.wait(command.container)
    assert command.exit_code() == 137 and either.inspect(command.container)["ExecIDs"] is None
    either.json("DELETE", f"/containers/{command.container}?force=1", status=204)
    either.json("GET", f"{command.path}/json", status=404)


@pytest.mark.parametrize("kind", ["containers", "exec"])
def test_a_killed_shim_does_not_look_like_success(engine: Engine, kind: str):
    command = Command(engine, kind)
    os.kill(command.shim, signal.SIGKILL)
    assert command.exit_code() == 137


@pytest.mark.parametrize("kind", ["containers", "exec"])
def test_input_that_comes_too_late_costs_no_output(engine: Engine, kind: str):
    command = Command(engine, kind)
    with command.ending_unseen():
        command.client.socket.sendall(b"too late\n")
    assert command.exit_code() == 6 and b"last" in command.client.bytes


@pytest.mark.variant
@pytest.mark.parametrize("kind, verb", [("exec", "resize?h=31&w=97"), ("containers", "resize?h=31&w=97"), ("containers", "kill"), ("containers", "stop")])
def test_a_request_that_comes_too_late_leaves_the_exit_code(engine: Engine, kind: str, verb: str):
    command = Command(engine, kind, tty=True)
    with contextlib.closing(Connection(engine.socket, WAIT_SECONDS)) as connection:
        connection.request("GET", "/_ping")  # the engine has then accepted the connection
        connection.getresponse().read()
        with command.ending_unseen():
            connection.request("POST", f"{command.path}/{verb}")
        assert connection.getresponse().status < 500
    assert command.exit_code() == 6


@pytest.mark.variant
@pytest.mark.parametrize("verbs", [["restart"], ["stop", "start"], ["kill?signal=USR1"]], ids=["restart", "start", "policy"])
def test_a_shim_that_ends_late_leaves_the_next_run_reachable(engine: Engine, verbs: list[str]):
    """The last output is more than a socket holds, so the shim of the first run stays until its client leaves."""
    script = "trap 'seq -s , 50000; exit 1' TERM USR1; while :; do echo ready >&2; sleep 0.05; done"
    container = engine.start_container("sh", "-c", script, host={"RestartPolicy": {"Name": "always"}})
    path = f"/containers/{container}"
    wait_until("it handles the signals", lambda: engine.logs(container)[1])
    first = engine.inspect(container)["State"]["Pid"]
    shim = engine.shim_of(first)

    with socket.socket(socket.AF_UNIX) as slow:
        engine.attach_at_shim(container, slow)
        for verb in verbs:
            engine.json("POST", f"{path}/{verb}", status=204)
        wait_until("it runs again", lambda: engine.inspect(container)["State"]["Pid"] not in (0, first))
        assert shim in engine.shims()
    wait_until("the first shim has ended", lambda: shim not in engine.shims())

    second = engine.inspect(container)["State"]["Pid"]
    engine.stop()
    engine.start()
    assert engine.inspect(container)["State"]["Pid"] == second
    client = Raw(engine.socket, f"{path}/attach?stream=1&stderr=1")
    client.until(b"ready")
    engine.json("DELETE", f"{path}?force=1", status=204)
    client.rest()
