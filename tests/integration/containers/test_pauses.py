"""Uploads of the docker command from a pipe that pauses. The test is the engine, so it sees each step."""
import contextlib
import io
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from stores import BUILD

SECONDS = 20
UPLOADS = [("load",), ("import", "-")]


@contextlib.contextmanager
def upload(folder: Path, words: tuple[str, ...]) -> Iterator[tuple[subprocess.Popen, io.RawIOBase]]:
    """Yields the command and its connection once the request's head has come. Nothing is in the pipe yet."""
    (folder / "docker").symlink_to(BUILD / "src/cli/faering")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(folder / "s"))
        listener.listen()
        listener.settimeout(SECONDS)
        with subprocess.Popen([folder / "docker", "--host", f"unix://{folder}/s", *words], bufsize=0, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as command:
            try:
                with listener.accept()[0] as connection, connection.makefile("rwb", 0) as engine:
                    connection.settimeout(SECONDS)
                    assert list(iter(engine.readline, b"\r\n"))[0].startswith(b"POST ")
                    yield command, engine
            finally:
                command.kill()


@pytest.mark.parametrize("words", UPLOADS)
def test_each_piece_goes_out_while_the_pipe_is_silent(words: tuple[str, ...], tmp_path: Path):
    with upload(tmp_path, words) as (command, engine):
        for piece in (b"one", b"two"):
            command.stdin.write(piece)
            assert [engine.readline(), engine.readline()] == [b"3\r\n", piece + b"\r\n"]
        command.stdin.close()
        assert [engine.readline(), engine.readline()] == [b"0\r\n", b"\r\n"]
        engine.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        assert command.wait(SECONDS) == 0


def test_a_refusal_shows_while_the_pipe_is_silent(tmp_path: Path):
    with upload(tmp_path, UPLOADS[0]) as (command, engine):
        engine.write(b'HTTP/1.1 507 Full\r\nContent-Length: 21\r\n\r\n{"message":"no room"}')
        assert command.wait(SECONDS) == 1
        assert b"no room" in command.stdout.read()
