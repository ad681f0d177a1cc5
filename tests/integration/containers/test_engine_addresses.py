"""Where the container engine is served: at each address that it is given, and on sockets of the service manager."""
import subprocess
from pathlib import Path

from engines import WAIT_SECONDS, Connection, Engine
from hosts import wait_until
from stores import BUILD


def ping(path: Path) -> str:
    connection = Connection(path, WAIT_SECONDS)
    connection.request("GET", "/_ping")
    return connection.getresponse().read().decode()


def test_every_address_that_is_given_is_served(tmp_path: Path) -> None:
    with Engine(tmp_path, "--listen", f"unix://{tmp_path}/second.sock") as engine:
        assert [ping(engine.socket), ping(tmp_path / "second.sock")] == ["OK", "OK"]


def test_a_socket_of_the_service_manager_is_served(tmp_path: Path) -> None:
    """systemd-socket-activate listens, and starts the engine for the first client, as docker.socket does."""
    activated, own = tmp_path / "activated.sock", tmp_path / "own.sock"
    with Engine(tmp_path) as engine:
        engine.stop()
        command = engine.inside("systemd-socket-activate", "-l", str(activated), str(BUILD / "src/containers/faering-containers"),
                                "--listen", f"unix://{own}", "--state-dir", str(engine.state), "--store", "")
        with (tmp_path / "activated.log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
            try:
                wait_until("it listens", lambda: "Listening on" in (tmp_path / "activated.log").read_text())
                assert [ping(activated), ping(own)] == ["OK", "OK"], (tmp_path / "activated.log").read_text()
            finally:
                process.terminate()
        engine.start()
