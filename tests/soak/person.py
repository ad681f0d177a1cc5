"""The person who runs the machines during a rehearsal. All commands are typed on the computer: through the script, or behind ssh if they name a machine."""
import contextlib
import random
import shlex
import subprocess
from collections.abc import Iterator

from advice import advised, only_looks
from guides import YES_OR_NO, GuideReader
from journal import Promise

Done = subprocess.CompletedProcess


class Stuck(Exception):
    """A command that had to work has failed, so no further step can be judged."""


class Person:
    def __init__(self, reader: GuideReader, seed: int):
        self.reader, self.cluster, self.journal, self.registry = reader, reader.provider, reader.journal, reader.registry
        self.random = random.Random(seed)
        self.seat = ""  # the machine that gets the next pushes, and the commands that do without the script
        self.has_script = True

    def take_seat(self) -> None:
        self.seat = self.random.choice([name for name in self.cluster.names if name not in self.cluster.off])

    def at_home(self, command: str) -> Done:
        return self.reader.enter("pc", self.reader.addresses(command))

    @contextlib.contextmanager
    def logging_in(self) -> Iterator[None]:
        """All commands run on the seat, and projects are copied there."""
        self.has_script = False
        try:
            yield
        finally:
            self.has_script = True

    def type(self, command: str, machine: str = "") -> Done:
        """It begins in the home folder, here or there."""
        is_here = self.has_script and not machine
        done = self.reader.enter("pc", f"(cd; {command})" if is_here else f"ssh -qt root@{machine or self.seat} {shlex.quote(command)}")
        self.journal.count("commands", "worked" if done.returncode == 0 else "failed")
        if not only_looks(command):
            self.look_as_advised(done.stdout)
        return done

    def declining(self, command: str) -> Done:
        """Answers no to the command's question."""
        answers = self.reader.terminal("pc").answers
        answers[YES_OR_NO] = "n"
        try:
            return self.type(command)
        finally:
            answers[YES_OR_NO] = "y"

    def expect(self, done: Done, what: str, promise: Promise = Promise.WORKS) -> str:
        if done.returncode != 0:
            self.journal.violate(promise, f"{what} has ended with {done.returncode}: {done.stdout.strip()[-600:]}")
            raise Stuck
        return done.stdout

    def must(self, command: str, machine: str = "") -> str:
        return self.expect(self.type(command, machine), command)

    def must_at_home(self, command: str) -> str:
        return self.expect(self.at_home(command), command)

    # ---- advice ----

    def look_as_advised(self, text: str) -> None:
        """Types each advised command that changes nothing. Some of them end with 1 because of what they show, so only an error counts."""
        for command in filter(only_looks, advised(text)):
            answer = self.cluster.run(self.seat, command, 60)
            self.journal.count("advice", "looked")
            if answer.code != 0 and (answer.code != 1 or answer.text.startswith("faering")):
                self.journal.violate(Promise.ADVICE, f"{command} has ended with {answer.code}: {answer.text.strip()[-300:]}")

    def advice_in(self, text: str, beginning: str) -> list[str]:
        commands = advised(text, beginning)
        if not commands:
            self.journal.violate(Promise.ADVICE, f'no "faering {beginning}" is advised in: {text.strip()[-600:]}')
            raise Stuck
        return commands

    def follow(self, command: str, machine: str = "") -> str:
        self.journal.count("advice", "followed")
        return self.expect(self.type(command, machine), command, Promise.ADVICE)
