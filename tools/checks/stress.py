"""./check stress: runs tests again and again beside busy loops, so that a race shows before it fails somebody else's ./check."""
import contextlib
import os
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from .commands import CORES
from .report import Report

ROUNDS = 20
SECONDS = 600
LOOPS = 2 * CORES  # the tests then get about as much of a core as each worker of ./check does
LOOP = "import os, sys\nwhile os.getppid() == int(sys.argv[1]): pass"  # so it ends also when ./check is killed


@contextlib.contextmanager
def busy_loops() -> Iterator[None]:
    """Each is a session, as Linux shares the processors among sessions first."""
    with contextlib.ExitStack() as stack:
        for _ in range(LOOPS):
            loop = stack.enter_context(subprocess.Popen([sys.executable, "-c", LOOP, str(os.getpid())], start_new_session=True))
            stack.callback(loop.kill)
        yield


def stress(report: Report, run_round: Callable[[int], None], rounds: int = ROUNDS, seconds: float = SECONDS) -> None:
    """`run_round` gets the number of its round. One that has begun is finished, also when the time is over."""
    end = time.monotonic() + seconds
    done = failed = 0
    with busy_loops():
        while done < rounds and (not done or time.monotonic() < end):
            before = len(report.failures)
            done += 1
            run_round(done)
            failed += len(report.failures) > before
    report.say(f"{failed} of {done} rounds failed beside {LOOPS} busy loops")
