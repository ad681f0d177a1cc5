"""Waits for a condition. The limit only ends a test that would hang, so it is far above what a busy machine needs."""
import time
from collections.abc import Callable
from pathlib import Path

SECONDS = 60


def pause(begun: float, looked: float, step: float) -> None:
    """After a look at a condition that began at `looked`. Most looks start programs, which compete with what is waited for.
    So a long wait looks less often, and so does one whose looks are slow."""
    now = time.monotonic()
    time.sleep(max(step, min((now - begun) / 8, 1), min(2 * (now - looked), 0.5)))


def wait_until(what: str | Callable[[], str], condition: Callable[[], object], seconds: float = SECONDS, step: float = 0.05) -> object:
    """What `condition` says once it is true. `what` is for the failure; as a function it can tell how things stand by then."""
    end = time.monotonic() + seconds
    while True:
        looked = time.monotonic()
        found = condition()
        if found:
            return found
        assert time.monotonic() < end, f"waited {seconds} s in vain: {what() if callable(what) else what}"
        pause(end - seconds, looked, step)


def wait_for_line(log: Path, text: str, seconds: float) -> str:
    """The first line that has the text."""
    def content() -> str:
        return log.read_text(errors="replace") if log.exists() else ""

    return wait_until(lambda: f'{log.name} says "{text}":\n{content()[-3000:]}',
                      lambda: next((line for line in content().splitlines() if text in line), ""), seconds)
