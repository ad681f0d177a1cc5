#!/usr/bin/env python3
"""Writes docs/commands/ from what the programs of a build say with --help: tools/reference.py BUILD

The pages are committed, so that they can be read without a build. A test fails when they are out of date.
"""
import json
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from manual import Command, ask, collect

FOLDER = Path(__file__).resolve().parents[1] / "docs/commands"
NOTICE = "<!-- tools/reference.py writes this page. Change the tables of options in the code instead. -->"
ONLY_FOR_TERMINALS = re.compile(r'faering \w+ version \S+|".* --help" describes a command\.')
MANY_OPTIONS = 10
OVERVIEW = "These pages have what each command and daemon prints with `--help`. The packages have the same texts as manual pages, such as `man faering-volume`."


def as_text(text: str) -> str:
    """Markdown shows the result as `text`."""
    return re.sub(r"[\\`*\[\]|]|(?<!\w)_|_(?!\w)", r"\\\g<0>", text).replace("&", "&amp;").replace("<", "&lt;")


def as_code(text: str) -> str:
    """For a cell of a table. GitHub and mkdocs disagree on how to write a bar between backquotes there."""
    if "|" in text or "`" in text:
        return "<code>" + as_text(text).replace("\\|", "&#124;") + "</code>"
    return f"`{text}`"


def page_of(command: Command) -> str:
    """Each word after `faering` has a page, and so has each daemon."""
    return command.name.removeprefix("faering ").split()[0] + ".md"


def link_to_command(row: str, group: Command) -> str:
    for command in group.below:
        if f"{group.name} {row} ".startswith(f"{command.name} "):
            return f"[{as_code(row)}](#{command.name.replace(' ', '-')})"
    return as_code(row)


def table(title: str, rows: list[tuple[str, str]]) -> str:
    return "\n".join([f"| {as_text(title)} | |", "|---|---|", *(f"| {cell} | {as_text(text)} |" for cell, text in rows)])


def summary(command: Command) -> str:
    about = "\n\n".join(paragraph for paragraph in command.help.about.split("\n\n") if not ONLY_FOR_TERMINALS.fullmatch(paragraph))
    return about[:1].upper() + about[1:] + ("" if about.endswith(".") else ".")


def options_of(command: Command) -> set[tuple[str, str]]:
    """The store's verbs take the options of their group, which has those for connecting on its own screen."""
    shared = command.help.shared if command.name.startswith("faering store ") else []
    return {(row, text) for row, text in command.help.options() + shared if text != "print the version"}


def describe(command: Command, level: int, model: Command | None, is_covered: bool) -> Iterator[str]:
    """The paragraphs of a command. It takes the options of `model`, so these are not repeated.

    `is_covered`: the top of the page has said where the options for connecting are.
    """
    known = options_of(model) if model else set()
    yield f"{'#' * level} {command.name}"
    examples = "".join(f" Example: `{row}`" for row, _ in command.help.rows("Example"))
    yield f"`{command.help.usage.strip()}`<br>\n{as_text(summary(command))}{examples}"
    if model:
        yield f"It takes the options of [`{model.name}`](#{model.name.replace(' ', '-')})."
    for title, rows in command.help.sections.items():
        if title == "Example":
            continue
        if not any(text for _, text in rows):
            yield f"{title}: " + as_text(" ".join(row for row, _ in rows))
        elif cells := [(link_to_command(row, command), text) for row, text in rows if not row.endswith("--help") and (row, text) not in known]:
            yield table(title, cells)
    if command.help.elsewhere and not is_covered:
        yield f"{'Its commands take' if command.below else 'It takes'} the [{command.help.elsewhere[1]}](README.md#connecting)."


def describe_all(command: Command, level: int = 1, earlier: Sequence[Command] = ()) -> Iterator[str]:
    models = [other for other in earlier if len(options_of(other)) >= MANY_OPTIONS and options_of(other) <= options_of(command)]
    of_group = earlier[0].help.options() + earlier[0].help.shared if earlier else []
    yield from describe(command, level, next(iter(models), None), set(command.help.shared) <= set(of_group))
    for at, below in enumerate(command.below):
        yield from describe_all(below, level + 1, [command, *command.below[:at]])


def list_pages(title: str, commands: list[Command]) -> str:
    return table(title, [(f"[`{one.name}`]({page_of(one)})", re.split(r"(?<=\.)\s", summary(one))[0]) for one in commands])


def overview(faering: Command, daemons: list[Command]) -> Iterator[str]:
    yield from ("# Commands", OVERVIEW, f"`{faering.help.usage}`")
    for title, rows in faering.help.sections.items():
        if commands := [one for one in faering.below if one.name.split()[1] in dict(rows)]:
            yield list_pages(title.partition(", which")[0], commands)
    yield list_pages("Daemons", daemons)
    assert faering.connecting
    yield from ("## Connecting", as_text(faering.connecting.about))
    for title, rows in faering.connecting.sections.items():
        yield table(title, [(as_code(row), text) for row, text in rows])


def find_daemons(build: Path) -> dict[str, str]:
    installed = json.loads((build / "meson-info/intro-installed.json").read_text(encoding="utf-8"))
    return {Path(target).name: built for built, target in installed.items() if Path(target).parent.name == "sbin"}


def ask_daemons(build: Path) -> list[Command]:
    return [Command(name, ask(path)) for name, path in sorted(find_daemons(build).items())]


def make_pages(faering: Command, daemons: list[Command]) -> dict[str, str]:
    """By the names of their files."""
    pages = {page_of(command): list(describe_all(command)) for command in (*faering.below, *daemons)}
    pages["README.md"] = list(overview(faering, daemons))
    return {name: "\n\n".join([*paragraphs, NOTICE]) + "\n" for name, paragraphs in pages.items()}


def main() -> None:
    if len(sys.argv) != 2 or not Path(sys.argv[1], "src/cli/faering").exists():
        sys.exit(__doc__)
    build = Path(sys.argv[1])
    pages = make_pages(collect(str(build / "src/cli/faering"), []), ask_daemons(build))
    FOLDER.mkdir(exist_ok=True)
    for page in FOLDER.glob("*.md"):
        page.unlink()
    for name, text in pages.items():
        (FOLDER / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main()
