"""Reads `faering events`, for the tests of events."""
import contextlib
import json
import os
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from fleets import wait_for

SLEEPER = "[Service]\nExecStart=/bin/sleep 100000\n"


def parse(text: str) -> list[dict]:
    """A line that is not finished yet is left out."""
    return [json.loads(line) for line in text.split("\n")[:-1]]


class Events:
    """`command` gives the command line that runs `faering` with the words that it gets."""

    def __init__(self, command: Callable[..., list[str]]):
        self.command = command

    def run(self, *words: str) -> subprocess.CompletedProcess:
        return subprocess.run(self.command("events", *words), capture_output=True, text=True, timeout=60, check=False)

    def all(self, *words: str) -> list[dict]:
        done = self.run("--since", "1d", "-o", "json", *words)
        assert done.returncode == 0, done.stderr
        return parse(done.stdout)

    def about(self, subject: str) -> list[dict]:
        return [event for event in self.all(subject) if event["subject"] == subject]

    def story(self, subject: str, actions: str) -> list[dict]:
        """Waits until the subject has exactly these events."""
        return wait_for(f"{subject}: {actions}", lambda: self.about(subject), lambda found: [one["action"] for one in found] == actions.split(), 90)

    def first(self, subject: str, action: str) -> dict:
        return wait_for(f"{subject} {action}", lambda: [one for one in self.about(subject) if one["action"] == action], seconds=90)[0]

    @contextlib.contextmanager
    def followed(self, file: Path) -> Iterator[None]:
        """At the end, the follower must have printed each event once."""
        def identities(events: list[dict]) -> list[str]:
            return sorted(event["id"] for event in events)

        command = self.command("events", "-f", "--since", "1d", "-o", "json")
        with file.open("w") as output, subprocess.Popen(command, stdout=output, start_new_session=True) as process:
            try:
                wait_for("it follows", file.read_text)
                yield
                wait_for("it has printed all", lambda: (identities(parse(file.read_text())), identities(self.all())), lambda both: both[0] == both[1], 90)
            finally:
                os.killpg(process.pid, signal.SIGKILL)
