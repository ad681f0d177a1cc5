"""An engine that executes itself again, as an upgrade lets it: its clients notice nothing."""
import ctypes
import json
import os
import signal
import socket
from pathlib import Path

import pytest
from engines import WAIT_SECONDS, Connection, Engine, Raw
from hosts import wait_until

TALK = "while read line; do echo you said $line; done; exit 7"


def execute_again(engine: Engine) -> None:
    lives = engine.log.read_text().count("serving at")
    engine.process.send_signal(signal.SIGHUP)
    wait_until(engine.log.read_text, lambda: engine.log.read_text().count("serving at") != lives or engine.process.poll() is not None, WAIT_SECONDS, 0.02)
    assert engine.process.poll() is None, engine.log.read_text()


@pytest.mark.parametrize("remove", [False, True])
def test_who_is_attached_and_who_waits_stay_connected(tmp_path: Path, remove: bool) -> None:
    with Engine(tmp_path, "--no-bridge") as engine:
        id = engine.create("sh", "-c", TALK, OpenStdin=True, StdinOnce=True, host={"NetworkMode": "none", "AutoRemove": remove})
        client = Raw(engine.socket, f"/v1.44/containers/{id}/attach?stdin=1&stdout=1&stderr=1&stream=1")
        waiting = Raw(engine.socket, f"/v1.44/containers/{id}/wait?condition={'removed' if remove else 'next-exit'}")
        assert engine.request("POST", f"/containers/{id}/start")[0] == 204
        for word in (b"one", b"two", b"three"):
            client.socket.sendall(word + b"\n")
            client.until(b"you said " + word)
            execute_again(engine)
        client.end_input()
        assert client.streams() == (b"you said one\nyou said two\nyou said three\n", b"")
        size, body, end = waiting.rest().split(b"\r\n", 2)
        assert (int(size, 16), end) == (len(body), b"0\r\n\r\n")
        assert json.loads(body)["StatusCode"] == 7


@pytest.mark.variant
def test_output_under_way_is_neither_lost_nor_doubled(tmp_path: Path) -> None:
    """The client reads slowly, so that output waits everywhere on its way while the engine is replaced."""
    lines = 300000
    with Engine(tmp_path, "--no-bridge") as engine:
        id = engine.create("seq", str(lines), host={"NetworkMode": "none"})
        client = Raw(engine.socket, f"/v1.44/containers/{id}/attach?stdout=1&stream=1")
        assert engine.request("POST", f"/containers/{id}/start")[0] == 204
        for _ in range(3):
            execute_again(engine)
            for _ in range(5):
                client.more()
        assert client.streams()[0] == b"".join(b"%d\n" % i for i in range(1, lines + 1))


@pytest.mark.variant
@pytest.mark.parametrize("remove", [False, True])
@pytest.mark.parametrize("lines", [100000, 200000], ids=["in-the-engine", "also-in-the-shim"])
def test_output_of_a_container_that_has_ended_still_arrives(tmp_path: Path, lines: int, remove: bool) -> None:
    with Engine(tmp_path, "--no-bridge") as engine:
        id = engine.create("seq", str(lines), host={"NetworkMode": "none", "AutoRemove": remove})
        client = Raw(engine.socket, f"/v1.44/containers/{id}/attach?stdout=1&stream=1")
        waiting = Raw(engine.socket, f"/v1.44/containers/{id}/wait?condition={'removed' if remove else 'next-exit'}")
        assert engine.request("POST", f"/containers/{id}/start")[0] == 204
        waiting.until(b"StatusCode")
        for _ in range(2):
            execute_again(engine)
        assert client.streams()[0].split() == [b"%d" % i for i in range(1, lines + 1)]


def test_a_shim_that_waits_for_a_slow_client_tells_a_new_engine_of_the_end(tmp_path: Path) -> None:
    script = "until [ -e /test/go ]; do sleep 0.05; done; seq 50000; exit 7"
    with Engine(tmp_path, "--no-bridge") as engine, socket.socket(socket.AF_UNIX) as slow:
        id = engine.start_container("sh", "-c", script, host={"NetworkMode": "none", "Binds": [f"{tmp_path}/test:/test"]})
        folder = engine.state / "containers" / id
        engine.attach_at_shim(id, slow)
        engine.kill()
        (tmp_path / "test/go").touch()
        wait_until("the container has ended", (folder / "exit").exists)
        engine.start()
        assert engine.wait(id) == 7 and engine.shims()


def follow_events(engine: Engine, query: str):
    connection = Connection(engine.socket, WAIT_SECONDS)
    connection.request("GET", f"/events?{query}")
    return connection.getresponse()


def test_who_follows_events_stays_connected_and_keeps_the_filters(tmp_path: Path) -> None:
    with Engine(tmp_path, "--no-bridge") as engine, follow_events(engine, 'filters={"type":["volume"]}') as events:
        inode = engine.socket.stat().st_ino
        for name in ("one", "two"):
            execute_again(engine)
            engine.create("true", host={"NetworkMode": "none"})
            engine.json("POST", "/volumes/create", {"Name": name}, 201)
            assert json.loads(events.readline())["Actor"]["ID"] == name
        assert engine.socket.stat().st_ino == inode


def test_a_reload_replaces_a_socket_that_was_removed_and_a_stop_removes_it(tmp_path: Path) -> None:
    with Engine(tmp_path, "--no-bridge") as engine:
        engine.socket.unlink()
        execute_again(engine)
        assert engine.request("GET", "/_ping") == (200, b"OK")
        engine.stop()
        assert not engine.socket.exists()


@pytest.mark.variant
def test_a_reload_does_not_cancel_a_stop(tmp_path: Path) -> None:
    with Engine(tmp_path, "--no-bridge") as engine:
        pid = engine.process.pid
        os.kill(pid, signal.SIGSTOP)
        os.waitpid(pid, os.WUNTRACED)
        assert ctypes.CDLL(None).tgkill(pid, pid, signal.SIGTERM) == 0  # a thread gets its own signals first
        os.kill(pid, signal.SIGHUP)
        os.kill(pid, signal.SIGCONT)
        assert engine.process.wait(WAIT_SECONDS) == 0
