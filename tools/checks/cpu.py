"""Measures processor time. Wall time says little about a test that runs beside others, and getrusage() misses all that nobody waits for:
hosts, local machines and containers. A counter of perf_event_open() is inherited by all of these."""
import contextlib
import ctypes
import os
import platform
import struct
from collections.abc import Callable, Iterator

PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
TYPE_SOFTWARE, TASK_CLOCK, ATTRIBUTES_SIZE, INHERIT, CLOSE_ON_EXEC = 1, 1, 64, 2, 8


@contextlib.contextmanager
def counting() -> Iterator[Callable[[], float]]:
    """Gives a function that says how many seconds this thread, and all that it starts from now on, have run. It says 0 where the kernel
    refuses the counter, as Debian's does to all but root."""
    attributes = struct.pack("IIQQQQQ", TYPE_SOFTWARE, ATTRIBUTES_SIZE, TASK_CLOCK, 0, 0, 0, INHERIT).ljust(ATTRIBUTES_SIZE, b"\0")
    number = PERF_EVENT_OPEN.get(platform.machine())
    counter = ctypes.CDLL(None).syscall(number, attributes, 0, -1, -1, ctypes.c_ulong(CLOSE_ON_EXEC)) if number else -1
    if counter < 0:
        yield lambda: 0.0
        return
    try:
        yield lambda: struct.unpack("Q", os.read(counter, 8))[0] / 1e9
    finally:
        os.close(counter)
