"""fleetctl waits for a daemon that is slow, and gives up on one that is silent."""
import contextlib
import socket
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from fleets import Fleet, Machine
from relay import pass_on

UNITS = 40  # more than are under way at a time


@pytest.fixture(scope="module")
def one(tmp_path_factory) -> Iterator[Machine]:
    with Fleet(tmp_path_factory.mktemp("patience"), count=1, supervisor="fake") as fleet:
        yield fleet.machines[0]


@contextlib.contextmanager
def delayed(machine: Machine, path: Path, hold: Callable[[], object]) -> Iterator[str]:
    """An endpoint that calls `hold` before it passes a change on to the machine's daemon."""
    def serve(near: socket.socket) -> None:
        with near, socket.socket(socket.AF_UNIX) as far, contextlib.suppress(OSError):
            far.connect(str(machine.socket))
            threading.Thread(target=pass_on, args=(far, near, bytearray()), daemon=True).start()
            while piece := near.recv(1 << 16):
                if piece.startswith((b"PUT ", b"DELETE ")):
                    hold()
                far.sendall(piece)
            far.shutdown(socket.SHUT_RDWR)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(str(path))
        listener.listen(64)
        threading.Thread(target=accept, daemon=True).start()
        try:
            yield f"unix://{path}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)


def write_units(folder: Path, prefix: str, count: int) -> list[str]:
    paths = [folder / f"{prefix}{number}.service" for number in range(count)]
    for path in paths:
        path.write_text("[Service]\nExecStart=/bin/sleep 1000\n")
    return [str(path) for path in paths]


def test_a_change_may_take_as_long_as_the_daemon_waits_for_the_store(one, tmp_path):
    with delayed(one, tmp_path / "slow.sock", lambda: time.sleep(5)) as endpoint:  # the fault: a slow store
        done = one.fleetctl("submit", *write_units(tmp_path, "slow", 2), endpoint=endpoint)
    assert (done.returncode, done.stderr) == (0, "") and done.stdout.count(" inactive\n") == 2


def test_time_in_the_queue_does_not_count_while_answers_come(one, tmp_path):
    """The changes are made one after the other, so most of them wait for longer than the limit."""
    turn = threading.Lock()

    def queue() -> None:
        with turn:
            time.sleep(0.3)  # the fault: each change takes this long

    with delayed(one, tmp_path / "queue.sock", queue) as endpoint:
        done = one.fleetctl("--request-timeout=6s", "submit", *write_units(tmp_path, "queued", UNITS), endpoint=endpoint)
    assert (done.returncode, done.stderr) == (0, "") and done.stdout.count(" inactive\n") == UNITS


def test_silence_ends_the_command_which_can_then_be_repeated(one, tmp_path):
    files, over, allowed = write_units(tmp_path, "silent", UNITS), threading.Event(), threading.Semaphore(3)

    def swallow() -> None:
        if not allowed.acquire(blocking=False):
            over.wait()
            raise ConnectionAbortedError

    with delayed(one, tmp_path / "silent.sock", swallow) as endpoint:
        try:
            done = one.fleetctl("--request-timeout=6s", "start", *files, endpoint=endpoint)
        finally:
            over.set()
    assert done.returncode == 1
    assert done.stderr == (f"Error creating units: faering-fleet has not answered for 6 s. 3 of {UNITS} changes are confirmed, and the others "
                           "may or may not be made. Repeat the command; --request-timeout sets the time limit\n")
    assert one.fleetctl("start", *files).stdout.count(" launched on ") == UNITS
