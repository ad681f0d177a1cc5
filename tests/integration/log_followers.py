"""Runs a command that follows a log as JSON, and waits for its lines."""
import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

from fleets import EXPIRY_SECONDS, wait_for

FOLLOW = ["-f", "-n", "200", "-o", "json"]


class Output:
    """What a follower has written so far."""

    def __init__(self, folder: Path):
        self.out, self.err = folder / "follower.out", folder / "follower.err"

    def lines(self) -> list[dict]:
        return [json.loads(line.decode()) for line in self.out.read_bytes().split(b"\n")[:-1]]

    def wait(self, **wanted: str) -> None:
        wait_for(f"a line with {wanted}", lambda: any(wanted.items() <= line.items() for line in self.lines()) or self.err.read_text(),
                 lambda found: found is True, EXPIRY_SECONDS)

    def complaint(self, text: str) -> str:
        return wait_for(text, self.err.read_text, lambda told: text in told and told.endswith("\n"))


@contextlib.contextmanager
def following(folder: Path, command: list[str]) -> Iterator[Output]:
    output = Output(folder)
    with output.out.open("w") as out, output.err.open("w") as err, \
            subprocess.Popen([*command, *FOLLOW], stdin=subprocess.DEVNULL, stdout=out, stderr=err) as process:
        try:
            yield output
            assert process.poll() is None
        finally:
            process.kill()
