"""Runs the programs of ./check from the project's root, and ends them when ./check is interrupted."""
import contextlib
import math
import os
import shlex
import signal
import subprocess
import threading
from collections.abc import Callable, Sequence
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CORES = len(os.sched_getaffinity(0))

LOCK = threading.RLock()  # interrupt() is a signal handler
RUNNING: set["subprocess.Popen[str]"] = set()
INTERRUPTED = threading.Event()


def shown(command: Sequence[str | Path]) -> str:
    """The command as a person types it in the project's root."""
    return shlex.join(os.path.relpath(word, ROOT) if isinstance(word, Path) else word for word in command)


def weigh(session: int, jobs: float) -> None:
    """Linux shares the processors equally among sessions and control groups. Each test host is a group, but all of pytest's workers with their
    daemons are one session, and would starve. So a session weighs as much as one for each of its jobs. A step of niceness is a factor of 1.25."""
    with contextlib.suppress(OSError):  # not root, or a kernel that does not group by session
        Path(f"/proc/{session}/autogroup").write_text(str(-min(round(math.log(jobs, 1.25)), 20)), encoding="ascii")


def run(command: Sequence[str | Path], env: dict[str, str] | None = None, take: Callable[[str], bool] | None = None,
        jobs: float = CORES) -> tuple[int, str]:
    """Exit code and output. `env` is added to the environment. `take` sees each line as it comes; those that it takes are left out.
    `jobs`: how much the command does at once."""
    with LOCK:
        if INTERRUPTED.is_set():
            raise KeyboardInterrupt
        process = subprocess.Popen(command, cwd=ROOT, env={**os.environ, "PYTHONUNBUFFERED": "1", **(env or {})}, stdin=subprocess.DEVNULL,
                                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace", start_new_session=True)
        RUNNING.add(process)
    weigh(process.pid, jobs)
    with process:
        assert process.stdout
        output = "".join(line for line in process.stdout if not (take and take(line)))
    with LOCK:
        RUNNING.remove(process)
    if INTERRUPTED.is_set():
        raise KeyboardInterrupt
    return process.returncode, output


def interrupt() -> None:
    """Each program gets one Ctrl-C, so that it removes what it has made. Its run() raises KeyboardInterrupt when it has ended."""
    with LOCK:
        INTERRUPTED.set()
        for process in RUNNING:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGINT)
