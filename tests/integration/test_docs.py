"""The manual has all that the code has, its links lead somewhere, and a test types each of its commands. Nothing is started here."""
import importlib.util
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from pages import FOR_DEVELOPERS, MANUAL, UNTYPED, all_blocks, blocks, compare
from stores import BUILD, ROOT

PAGES = {path.stem: path.read_text() for path in MANUAL if path.stem not in FOR_DEVELOPERS}
EVERY_FILE = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


@pytest.fixture(scope="module")
def manual() -> object:
    """tools/manual.py, which reads what the programs say with --help."""
    spec = importlib.util.spec_from_file_location("manual", ROOT / "tools/manual.py")
    module = sys.modules["manual"] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def sections(text: str) -> Iterator[tuple[str, str]]:
    """Each heading of the second level, with all that is under it."""
    for part in re.split(r"^## ", text, flags=re.M)[1:]:
        yield part.partition("\n")[::2]


def tables(text: str) -> Iterator[list[list[str]]]:
    for found in re.finditer(r"(?:^\|.*\n)+", text, re.M):
        yield [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in found.group().splitlines()]


def quoted(text: str) -> list[str]:
    return re.findall(r"`([^`]+)`", text)


def test_the_table_of_fleet_options_has_those_of_the_code() -> None:
    source = (ROOT / "src/fleet/unit/fleet-options.c").read_text()
    known = {key for keys in re.findall(r"KeySpellings \w+ = \{\{(.*?)\}\}", source, re.S) for key in re.findall(r'"(.*?)"', keys)}
    table = next(tables(dict(sections(PAGES["units"]))["Options in [X-Fleet]"]))
    assert {option.partition("=")[0] for row in table for option in quoted(row[0])} == known


def test_the_table_of_error_codes_has_those_of_the_code() -> None:
    known = re.findall(r'^ +\{(\d+), (\d+), "', (ROOT / "src/store/api/keys-response.c").read_text(), re.M)
    assert [tuple(row[:2]) for row in next(tables(dict(sections(PAGES["keys"]))["Error codes"]))[2:]] == known


def test_each_command_is_in_the_manual(manual) -> None:
    """By its whole name, or in the first column of a table that is headed `faering GROUP …`. Such a table has no others."""
    written = [found for text in PAGES.values() for found in (*quoted(text), *re.findall(r"^    \w+# (.*)", text, re.M))]
    listed = [f"{table[0][0].strip('`…')}{name}" for text in PAGES.values() for table in tables(text) if re.fullmatch(r"`faering \w+ …`", table[0][0])
              for row in table[2:] for name in quoted(row[0])]
    waiting, known = [manual.collect(str(BUILD / "src/cli/faering"), [])], []
    while waiting:
        command = waiting.pop()
        waiting += command.below
        known += [] if command.below else [f"{command.name} "]
    assert [name for name in known if not any(f"{found} ".startswith(name) for found in written + listed)] == []
    assert [name for name in listed if not f"{name} ".startswith(tuple(known))] == []


def test_each_setting_is_in_the_section_of_its_daemon(manual) -> None:
    installed = json.loads((BUILD / "meson-info/intro-installed.json").read_text())
    daemons = [Path(built) for built, target in installed.items() if Path(target).parent.name == "sbin"]
    assert daemons
    missing = []
    for daemon in daemons:
        text = "".join(body for page in PAGES.values() for heading, body in sections(page) if daemon.name in heading.split())
        written = {word for span in quoted(text) for word in span.split()} | {"--help", "-help", "--version", "-version"}
        flags = [flag for rows in manual.ask(str(daemon)).sections.values() for row, _ in rows for flag in re.findall(r"(?<!\S)--?[a-z][\w-]+", row)]
        assert flags, daemon
        missing += [f"{daemon.name} {flag}" for flag in flags if flag not in written]
    assert missing == []


def links(path: Path) -> list[tuple[Path, str]]:
    found = [link.partition("#") for link in re.findall(r"\]\(([^)\s]+)\)", path.read_text()) if "://" not in link]
    return [((path.parent / name).resolve() if name else path, anchor) for name, _, anchor in found]


def anchors(path: Path) -> list[str]:
    return [re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", path.read_text(), re.M)]


def test_links_resolve_also_in_the_package() -> None:
    """The package has what debian/faering.docs names, under the same names."""
    packaged = [ROOT / name for name in (ROOT / "debian/faering.docs").read_text().split()]
    broken = [(str(path.relative_to(ROOT)), str(target), anchor) for path in EVERY_FILE for target, anchor in links(path)
              if not (target.exists() and any(target.is_relative_to(top) for top in packaged) and (not anchor or anchor in anchors(target)))]
    assert broken == []
    assert "dh_compress -X.md" in (ROOT / "debian/rules").read_text()


def test_the_readme_leads_to_each_page() -> None:
    assert set(MANUAL[1:]) - {target for target, _ in links(MANUAL[0])} == set()


def test_each_chapter_with_commands_is_followed_by_a_test() -> None:
    calls = [re.findall(r'"(.*?)"', arguments) for test in Path(__file__).parent.glob("test_*docs*.py")
             for arguments in re.findall(r'\.follow\(((?:"[^"]+",?\s*)+)\)', test.read_text())]
    followed = {(page, block.chapter) for page, *chapters in calls for block in blocks(page, *chapters)}
    assert followed == {(page, block.chapter) for page in PAGES for block in blocks(page)}


def test_each_block_is_typed_or_has_a_reason() -> None:
    assert [(page, block.lines) for page in PAGES for block in blocks(page) if not block.commands() and not block.file_name()] == []
    assert [page for page, text in PAGES.items() if set(re.findall(r"^```(.*)", text, re.M)[::2]) - {"text"}] == []  # only drawings are fenced
    for (page, section), (_, test) in UNTYPED.items():
        assert section in [block.section for block in all_blocks(page)] and (ROOT / test).exists()
    for page, text in PAGES.items():
        assert sum(len(block.commands()) for block in all_blocks(page)) == len(re.findall(r"^ *(?:m\d|pc)# ", text, re.M)), page


def test_output_that_differs_is_noticed() -> None:
    assert compare(["ID  NAME", "8d1f5ea4 m2"], "ID NAME\n0123abcd   m2\n") == {"8d1f5ea4": "0123abcd"}
    assert compare(["a … c", "…"], "x\na b c\n") == {}
    assert compare(["Hello from m3"], "Hello from m2\n") is None
    assert compare(["one"], "one\ntwo\n") is None
    assert compare(["one", "one"], "one\n") is None
