"""What ./check prints: progress while it runs, each failure at once with the command that repeats it, and the totals.

Several steps run side by side, each in a thread of its own, and all of them report here."""
import contextlib
import shutil
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Callable, Iterator

from .cpu import counting

LOG_SECONDS = 15  # between two lines of progress, where the output is not a terminal
OUTPUT_MAX = 12000  # characters that are printed of one failure
REASON_MAX = 600  # characters of its error that the summary repeats
DEAREST = 10  # files whose cost is printed


class Report:
    def __init__(self) -> None:
        self.passed = 0
        self.passed_before = 0  # steps of ./check full that need not run again
        self.failures: list[str] = []
        self.skips: list[str] = []
        self.cpu: dict[str, float] = defaultdict(float)  # seconds, by file of tests
        self.wall: dict[str, float] = defaultdict(float)
        self.begin = self.logged = time.monotonic()
        self.running: dict[str, str] = {}  # step, and how far it is
        self.terminal = sys.stdout.isatty()
        self.lock = threading.RLock()

    def clock(self) -> str:
        minutes, seconds = divmod(int(time.monotonic() - self.begin), 60)
        return f"{minutes:2}:{seconds:02}"

    def say(self, text: str) -> None:
        with self.lock:
            print(f"\r\033[K{text}" if self.terminal else text, flush=True)

    def show_progress(self) -> None:
        line = f"{self.clock()} " + "; ".join(f"{step} {count}".strip() for step, count in self.running.items())
        if self.terminal:
            print(f"\r\033[K{line[:shutil.get_terminal_size().columns - 1]}", end="", flush=True)
        elif time.monotonic() - self.logged >= LOG_SECONDS:
            self.logged = time.monotonic()
            print(line, flush=True)

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[Callable[[str], None]]:
        """Gives the function by which the step says how far it is."""
        def progress(count: str) -> None:
            with self.lock:
                self.running[name] = count
                self.show_progress()

        begin = time.monotonic()
        progress("")
        try:
            with counting() as cpu:
                yield progress
                cost = f" ({cpu():.0f} s of CPU)" if cpu() else ""
        finally:
            with self.lock:
                del self.running[name]
        self.say(f"{self.clock()} finished in {time.monotonic() - begin:.0f} s{cost}: {name}")

    def succeed(self) -> None:
        with self.lock:
            self.passed += 1

    def fail(self, what: str, output: str, repeat: str) -> None:
        """The summary repeats the error that pytest has marked, because long logs may have pushed it out of sight."""
        marked = [line[1:].strip() for line in output.splitlines() if line.startswith("E   ")]
        reason = f"\n         {' '.join(marked)[:REASON_MAX]}" if marked else ""
        if len(output) > OUTPUT_MAX:
            output = f"{output[:OUTPUT_MAX // 2]}\n…\n{output[-OUTPUT_MAX // 2:]}"
        with self.lock:
            self.failures.append(f"FAILED   {what}{reason}\n         repeat it with: {repeat}")
            self.say(f"---- {what}\n{output.strip()}\n{self.failures[-1]}")

    def skip(self, what: str, why: str) -> None:
        with self.lock:
            self.skips.append(f"skipped  {what}: {why}")

    def charge(self, file: str, cpu: float, wall: float) -> None:
        with self.lock:
            self.cpu[file] += cpu
            self.wall[file] += wall

    def show_dearest(self) -> None:
        """By wall time only where processor time cannot be measured."""
        if self.wall:
            self.say(f"{'CPU':>7} {'wall':>7}  the dearest files")
        for file in sorted(self.wall, key=lambda name: (self.cpu[name], self.wall[name]), reverse=True)[:DEAREST]:
            self.say(f"{self.cpu[file]:5.0f} s {self.wall[file]:5.0f} s  {file}")

    def finish(self) -> int:
        """Prints the totals, and returns the exit code."""
        self.show_dearest()
        for note in [*self.skips, *self.failures]:
            self.say(note)
        self.say(f"took {time.monotonic() - self.begin:.0f} s")
        self.say(f"{self.passed} passed, {len(self.failures)} failed" + (f", {len(self.skips)} skipped" if self.skips else ""))
        return 1 if self.failures or not (self.passed or self.passed_before) else 0
