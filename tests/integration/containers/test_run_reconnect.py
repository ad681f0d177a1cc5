"""`docker run` in a unit finds its container again, also if an engine that is still stopping cuts its requests off."""
import json
import os
import socket
import struct
import subprocess
import threading
from pathlib import Path

import pytest
from engines import WAIT_SECONDS
from stores import BUILD


class CuttingEngine:
    """Goes away after the start, and then closes the connection at each request that `cuts` names, in their order."""

    def __init__(self, path: Path, cuts: list[str], running: bool = True) -> None:
        self.cuts, self.running, self.started = cuts, running, False
        self.open: dict[str, socket.socket] = {}
        self.listener = socket.create_server(str(path), family=socket.AF_UNIX)
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.listener.close()
        self.end_streams()

    def end_streams(self) -> None:
        while self.open:
            self.open.popitem()[1].close()

    def serve(self) -> None:
        while True:
            try:
                client, _ = self.listener.accept()
            except OSError:
                return
            with client, client.makefile("rb") as request:
                head = list(iter(request.readline, b"\r\n"))
                request.read(sum(int(line.split()[1]) for line in head if line.lower().startswith(b"content-length")))
                self.answer(client, head[0].split()[1].decode().split("?")[0].split("/")[-1])

    def answer(self, client: socket.socket, action: str) -> None:
        if self.started and self.cuts[:1] == [action]:
            del self.cuts[0]
            self.end_streams()
        elif action == "attach":
            client.sendall(b"HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
            self.open[action] = client.dup()
        elif action == "wait" and not self.started:
            client.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
            self.open[action] = client.dup()
        else:
            body = {"create": {"Id": "box"}, "json": {"State": {"Running": self.running, "ExitCode": 9}}, "wait": {"StatusCode": 7}}.get(action)
            text = json.dumps(body).encode()
            if action == "wait":
                self.open["attach"].sendall(struct.pack(">B3xI", 1, 5) + b"last\n")
            client.sendall(b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(text), text))
            self.started |= action == "start"
            if action in ("start", "wait"):
                self.end_streams()


def run_in_unit(folder: Path, cuts: list[str], running: bool = True) -> subprocess.CompletedProcess:
    engine = CuttingEngine(folder / "socket", cuts, running)
    try:
        return subprocess.run([BUILD / "src/cli/faering", "containers", "-H", f"unix://{folder}/socket", "run", "image"], text=True, check=False,
                              env={**os.environ, "INVOCATION_ID": "1"}, stdin=subprocess.DEVNULL, capture_output=True, timeout=WAIT_SECONDS)
    finally:
        engine.close()


@pytest.mark.parametrize("names", ["attach", "json", "wait", "wait json attach attach"])
def test_a_request_that_is_cut_off_is_made_again(tmp_path: Path, names: str) -> None:
    cuts = names.split()
    done = run_in_unit(tmp_path, cuts)
    assert (done.returncode, done.stdout, cuts) == (7, "last\n", []), done.stderr
    assert done.stderr.count("\n") == 1 and "Waiting for the engine" in done.stderr


def test_a_container_that_has_ended_meanwhile_gives_its_status(tmp_path: Path) -> None:
    assert run_in_unit(tmp_path, ["json"], running=False).returncode == 9
