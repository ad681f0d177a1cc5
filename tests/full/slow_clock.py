"""One clock for emulated guests and for the programs that talk to them. It slows down while a guest is busy.

Without KVM a guest needs seconds for what a server does at once, so Faering's time limits would measure the emulator. By this clock, the processor
of each guest is SPEEDUP times faster, and nobody else uses it. Times by this clock show timers and the order of events. They are no figures of speed.
"""
import contextlib
import mmap
import struct
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from hostimage.common import Failure, put, run

SPEEDUP = 8
ROUND_SECONDS = 0.1
# These follow slow-clock.c.
FULL_PACE, SLOTS, SLOT, PACE = 1000, 8, struct.Struct("q"), struct.Struct("4q")
SLOWEST = 5
AHEAD = 1000 * 86400 * 10**9  # of the monotonic clock, so that a thread's deadline is never in the kernel's past


def times_of(pid: int) -> dict[Path, tuple[int, int]]:
    """For each thread, the nanoseconds that it has run, and that it has waited for a processor."""
    found = {}
    with contextlib.suppress(OSError):  # it has ended
        for thread in Path(f"/proc/{pid}/task").iterdir():
            ran, waited, _ = (thread / "schedstat").read_text(encoding="ascii").split()
            found[thread] = int(ran), int(waited)
    return found


class SlowClock:
    """Made by slow_clock(). `guests` are the processes whose load sets the pace."""

    def __init__(self, folder: Path) -> None:
        library, file = folder / "slow-clock.so", folder / "slow-clock"
        run("gcc", "-O2", "-Wall", "-Wextra", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("slow-clock.c"))
        put(file, bytes(SLOT.size + SLOTS * PACE.size))
        with file.open("r+b") as opened:
            self.shared = mmap.mmap(opened.fileno(), 0)
        self.prefix = ["env", f"FAERING_SLOW_CLOCK={file}", f"LD_PRELOAD={library}"]  # of a command that is to have this clock
        self.guests: list[int] = []
        self.lock, self.slot, self.fastest = threading.Lock(), 0, FULL_PACE
        now = time.monotonic_ns()
        self.state = now, now + AHEAD, FULL_PACE, time.time_ns() - now - AHEAD
        self.change()

    def change(self, pace: int = 0, jump: int = 0) -> None:
        with self.lock:
            real, slow, before, wall = self.state
            now = time.monotonic_ns()
            self.state = now, slow + (now - real) * before // FULL_PACE, min(pace or before, self.fastest), wall + jump
            self.slot = (self.slot + 1) % SLOTS
            self.write(SLOT.size + self.slot * PACE.size, PACE.pack(*self.state))
            self.write(0, SLOT.pack(self.slot)[:1])

    def write(self, offset: int, data: bytes) -> None:
        self.shared[offset:offset + len(data)] = data

    def now(self) -> float:
        """Seconds since 1970."""
        real, slow, pace, wall = self.state
        return (slow + (time.monotonic_ns() - real) * pace // FULL_PACE + wall) / 1e9

    def turn_back(self, moment: float) -> None:
        self.change(jump=int((moment - self.now()) * 1e9))

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        """Hardly any time passes meanwhile, so the guests stop and go on at the same moment."""
        self.fastest = 1
        self.change(1)
        try:
            yield
        finally:
            self.fastest = FULL_PACE

    def sleep(self, seconds: float) -> None:
        end = self.now() + seconds
        while self.now() < end:
            time.sleep(ROUND_SECONDS)

    def wait_until(self, what: str | Callable[[], str], condition: Callable[[], object], seconds: float = 300) -> None:
        """A look makes work for the guests, and so slows the clock. That is why the pause between two is by this clock, too."""
        end = self.now() + seconds
        while not condition():
            if self.now() > end:
                raise Failure(f"waited {seconds:g} s of the guests in vain: {what() if callable(what) else what}")
            self.sleep(4)

    def govern(self, enough: threading.Event) -> None:
        """While a thread sleeps, time may pass at its real pace. While it runs, time passes slowly, and while it waits for a processor, not at all."""
        before: dict[Path, tuple[int, int]] = {}
        began, pace = time.monotonic_ns(), float(FULL_PACE)
        while not enough.wait(ROUND_SECONDS):
            now, after = time.monotonic_ns(), {thread: times for pid in self.guests for thread, times in times_of(pid).items()}
            spent = [(ran - before[thread][0], waited - before[thread][1]) for thread, (ran, waited) in after.items() if thread in before]
            passed = min((max(now - began - ran - waited, 0) + ran / SPEEDUP for ran, waited in spent), default=now - began)
            wanted = max(FULL_PACE * passed / (now - began), SLOWEST)
            pace = min(wanted, 1.5 * pace)  # the kernel counts a wait only at its end, so one round may look idle
            self.change(int(pace))
            before, began = after, now


@contextlib.contextmanager
def slow_clock(folder: Path) -> Iterator[SlowClock]:
    clock, enough = SlowClock(folder), threading.Event()
    governor = threading.Thread(target=clock.govern, args=[enough])
    governor.start()
    try:
        yield clock
    finally:
        enough.set()
        governor.join()
