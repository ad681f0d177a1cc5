"""Waits for a condition. The limit only ends a test that would hang, so it is far above what a busy machine needs."""
import time
from collections.abc import Callable
from pathlib import Path

SECONDS = 60


def pause(begun: float, step: float) -> None:
    """Between two looks at a condition. Most looks start programs, so a long wait looks less often."""
    time.sleep(max(step, min((time.monotonic() - begun) / 8, 1)))


def wait_until(what: str | Callable[[], str], condition: Callable[[], object], seconds: float = SECONDS, step: float = 0.05) -> object:
    """What `condition` says once it is true. `what` is for the failure; as a function it can tell how things stand by then."""
    end = time.monotonic() + seconds
    while True:
        found = condition()
        if found:
            return found
        assert time.monotonic() < end, f"waited {seconds} s in vain: {what() if callable(what) else what}"
        pause(end - seconds, step)


def wait_for_line(log: Path, text: str, seconds: float) -> str:
    """The first line that has the text."""
    def content() -> str:
        return log.read_text(errors="replace") if log.exists() else ""

    return wait_until(lambda: f'{log.name} says "{text}":\n{content()[-3000:]}',
                      lambda: next((line for line in content().splitlines() if text in line), ""), seconds)
