"""The commands that messages advise exist under their present names, and have the advised options."""
import importlib.util
import re
import sys
from collections.abc import Iterator

import pytest
from stores import BUILD, ROOT

FAERING = BUILD / "src/cli/faering"
STRING = r'"(?:\\.|[^"\\\n])*"'
LITERALS = re.compile(rf"/\*.*?\*/|'(?:\\.|[^'\\])'|({STRING}(?:[\s\\]*{STRING})*)", re.S)
# In quotes or brackets, after the colon of a sentence, or on a line of its own.
COMMANDS = re.compile(r'(?:\\"|`|\(|(?<!%u): |^ +|\\n +)(?:sudo )?(faering(?: [^ "\\`)]+)+)')


def advice() -> Iterator[tuple[str, str]]:
    """Each file with a command that it quotes. In C, literals that follow each other are one text."""
    for path in sorted((ROOT / "src").rglob("*.[ch]")):
        source = "" if path.name.startswith("test-") else path.read_text()
        for literals in filter(None, LITERALS.findall(source) if "faering " in source else []):
            text = "".join(one[1:-1] for one in re.findall(STRING, literals))
            yield from ((path.name, command) for command in COMMANDS.findall(text))
    for path in sorted((ROOT / "data/dashboard").glob("*.js")):
        yield from ((path.name, command) for command in re.findall(r'"(faering [^"]*)"', path.read_text()))


@pytest.fixture(scope="module", name="commands")
def commands_fixture() -> dict[str, tuple[bool, set[str]]]:
    """For each command that the help has, whether a verb must follow it, and its options. Spellings that have moved are not there."""
    spec = importlib.util.spec_from_file_location("manual", ROOT / "tools/manual.py")
    manual = sys.modules["manual"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(manual)
    waiting, found = [(manual.collect(str(FAERING), []), {"--context"})], {}
    while waiting:
        command, inherited = waiting.pop()
        options = inherited | set(manual.options_of(command))
        found.setdefault(command.name.rpartition(" ")[0], (True, inherited))  # such as "faering store member"
        found[command.name] = bool(command.below), options
        waiting += [(below, options) for below in command.below]
    found["faering help"], found["faering help connecting"] = (True, set()), (False, set())  # collect() has run it
    found["faering fleet ls"] = found["faering fleet list-units"]
    found["faering containers system"], found["faering containers system df"] = (True, set()), found["faering containers df"]
    return found


def fault_of(commands: dict[str, tuple[bool, set[str]]], advised: str) -> str:
    name, *rest = advised.split()
    while commands[name][0] and rest and not rest[0].startswith("-"):
        if not re.fullmatch("[a-z][a-z-]*", rest[0]):  # such as %s or COMMAND
            return ""
        name += f" {rest.pop(0)}"
        if name not in commands:
            return f"there is no {name}"
    return " ".join(word for word in re.findall(r"(?<!\S)--[a-z][a-z-]*", " ".join(rest)) if word not in commands[name][1])


def test_each_advised_command_exists(commands: dict[str, tuple[bool, set[str]]]) -> None:
    found = list(advice())
    assert len(found) > 200
    assert [(file, command, fault) for file, command in found if (fault := fault_of(commands, command))] == []


def test_wrong_advice_is_noticed(commands: dict[str, tuple[bool, set[str]]]) -> None:
    assert fault_of(commands, "faering store member add %s %s") == fault_of(commands, "faering deploy --copy-every 1h") == ""
    assert fault_of(commands, "faering cluster remove m3") == "there is no faering cluster remove"
    assert fault_of(commands, "faering status --everything") == "--everything"
