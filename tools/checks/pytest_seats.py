"""A pytest plugin that keeps the workers of ./check from crowding the processor.

Each core has three seats. A test file takes one while it runs, and a file that is marked `busy` takes all of a core. Such a file has
databases or visitors that work all the time. In a crowd it takes longer, and so it also uses more processor time, until its limits run out.
The seats are locks on the bytes of one file, so those of a worker that crashes become free.
"""
import fcntl
import time
from collections.abc import Generator
from pathlib import Path
from typing import Any

import pytest

from .commands import CORES
from .suites import SEATS_OF_A_CORE

DOOR = 0  # the byte before the seats
LOOK_SECONDS = 0.2


class Seats:
    """Those of one process."""

    def __init__(self, path: Path, count: int) -> None:
        self.file = path.open("a", encoding="ascii")
        self.count = count
        self.taken: set[int] = set()

    def try_seat(self, seat: int) -> None:
        try:
            fcntl.lockf(self.file, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, seat)
        except (BlockingIOError, PermissionError):
            return
        self.taken.add(seat)

    def take(self, wanted: int) -> None:
        """Only the process at the door collects seats. So no two wait for each other, and the other files cannot keep a busy one out."""
        assert not self.taken and 0 < wanted <= self.count
        fcntl.lockf(self.file, fcntl.LOCK_EX, 1, DOOR)
        while not self.collect(wanted):
            time.sleep(LOOK_SECONDS)
        fcntl.lockf(self.file, fcntl.LOCK_UN, 1, DOOR)

    def collect(self, wanted: int) -> bool:
        for seat in range(DOOR + 1, DOOR + 1 + self.count):
            self.try_seat(seat)
            if len(self.taken) == wanted:
                return True
        return False

    def leave(self) -> None:
        fcntl.lockf(self.file, fcntl.LOCK_UN, self.count, DOOR + 1)
        self.taken.clear()


class Usher:
    def __init__(self, seats: Seats) -> None:
        self.seats = seats

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item: Any, nextitem: Any) -> Generator[None, Any, None]:
        """The wait comes before the fixtures, so it counts towards no time limit."""
        if not self.seats.taken:
            self.seats.take(SEATS_OF_A_CORE if item.get_closest_marker("busy") else 1)
        yield
        if not nextitem or nextitem.path != item.path:
            self.seats.leave()


def pytest_configure(config: Any) -> None:
    if hasattr(config, "workerinput"):  # each worker has its folder below one that all share
        seats = Seats(Path(config.option.basetemp).with_name("seats"), SEATS_OF_A_CORE * CORES)
        config.add_cleanup(seats.file.close)
        config.pluginmanager.register(Usher(seats))
