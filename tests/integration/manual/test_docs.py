"""The manual has all that the code has, its links lead somewhere, and a test types each of its commands. Nothing is started here."""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from pages import FOR_DEVELOPERS, MANUAL, UNTYPED, all_blocks, blocks, compare
from stores import BUILD, ROOT

sys.path.append(str(ROOT / "tools"))

import manual
import reference

PAGES = {path.stem: path.read_text() for path in MANUAL if path.stem not in FOR_DEVELOPERS}
EVERY_FILE = [*sorted(ROOT.glob("*.md")), *sorted((ROOT / "docs").rglob("*.md"))]
OLDER_SPELLINGS = ("faering up", "faering fleet drain", "faering fleet list-machines", "faering cluster remove")  # they work, but --help leaves them out


@pytest.fixture(scope="module", name="faering")
def all_commands() -> manual.Command:
    return manual.collect(str(BUILD / "src/cli/faering"), [])


def sections(text: str) -> Iterator[tuple[str, str]]:
    """Each heading of the second level, with all that is under it."""
    for part in re.split(r"^## ", text, flags=re.M)[1:]:
        yield part.partition("\n")[::2]


def tables(text: str) -> Iterator[list[list[str]]]:
    for found in re.finditer(r"(?:^\|.*\n)+", text, re.M):
        yield [[cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:-1]] for line in found.group().splitlines()]


def quoted(text: str) -> list[str]:
    return re.findall(r"`([^`]+)`", text)


def test_the_table_of_problems_has_the_kinds_and_topics_of_the_code() -> None:
    rows = re.findall(r'\[PROBLEM_\w+\] =\s+\{"(.*?)"(.*?)\}', (ROOT / "src/monitoring/status/model/problem.c").read_text(), re.S)
    known = {kind: [] if ".why_silent" in rest else re.findall(r'\.topic = "(.*?)"', rest) or ["other"] for kind, rest in rows}
    table = next(tables(dict(sections(PAGES["status"]))["Problems"]))
    assert {kind: quoted(row[1]) for row in table for kind in quoted(row[0])} == known


def test_the_table_of_fleet_options_has_those_of_the_code() -> None:
    source = (ROOT / "src/fleet/unit/fleet-options.c").read_text()
    known = {key for keys in re.findall(r"KeySpellings \w+ = \{\{(.*?)\}\}", source, re.S) for key in re.findall(r'"(.*?)"', keys)}
    table = next(tables(dict(sections(PAGES["units"]))["Options in [X-Fleet]"]))
    assert {option.partition("=")[0] for row in table for option in quoted(row[0])} == known


def test_the_table_of_error_codes_has_those_of_the_code() -> None:
    known = re.findall(r'^ +\{(\d+), (\d+), "', (ROOT / "src/store/api/keys-response.c").read_text(), re.M)
    assert [tuple(row[:2]) for row in next(tables(dict(sections(PAGES["store"]))["Error codes"]))[2:]] == known


def test_the_reference_has_what_the_programs_say(faering) -> None:
    written = {page.name: page.read_text() for page in reference.FOLDER.iterdir()}
    assert written == reference.make_pages(faering, reference.ask_daemons(BUILD)), f"run tools/reference.py {BUILD}"


def unknown_words(command: manual.Command, words: list[str]) -> list[str]:
    """Of a command line that begins with `faering`: a verb, or the long options, that --help does not have."""
    known = {"--context"}
    while True:
        known.update(re.findall(r"--[\w-]+", str(command.help)), ["--help", "--version"])
        depth = len(command.name.split())
        below = [one for one in command.below if len(words) > depth and all(a == b for a, b in zip(one.name.split(), words))]
        if not below:
            break
        command = below[0]
    if command.below:
        return [word for word in words[depth:depth + 1] if re.fullmatch("[a-z][a-z-]*", word)]
    own = words[:words.index("--")] if "--" in words else words
    return [word for word in own if word.startswith("--") and word.partition("=")[0] not in known]


def test_the_commands_that_the_text_names_exist(faering) -> None:
    assert unknown_words(faering, "faering volume mvoe a".split()) == ["mvoe"] and unknown_words(faering, "faering deploy --yes --no".split()) == ["--no"]
    named = [(page, line) for page, text in PAGES.items() for line in re.findall(r"`(faering [^`|;]+)", text)]
    assert [(page, line) for page, line in named if unknown_words(faering, line.split()) and line not in OLDER_SPELLINGS] == []


def test_the_figures_of_the_readme_are_those_of_the_sections_that_it_cites() -> None:
    measured = dict(sections((ROOT / "docs/performance.md").read_text()))
    [table] = [table for table in tables(PAGES["README"]) if "performance.md" in table[0][0]]
    for what, ours, theirs in table[2:]:
        [section] = [text for heading, text in measured.items() if f"performance.md#{heading.lower()})" in what]
        first, (other, _, figure) = next(tables(section)), theirs.rpartition(": ")
        for name, value in [("Faering", ours), (other, figure)] if theirs else [("**all", ours)]:
            cells = [cell for row in first[2:] for head, cell in zip(first[0], row) if head.startswith(name) or row[0].startswith(name)]
            assert any(cell.startswith(value) for cell in cells), (what, name, value)


def test_pages_that_code_and_messages_name_exist() -> None:
    files = [path for top in ("src", "data", "tools", "debian", "image") for path in (ROOT / top).rglob("*") if path.is_file() and path.suffix != ".pyc"]
    named = {name.decode() for path in files for name in re.findall(rb"docs/[\w/-]+\.md", path.read_bytes())}
    assert [name for name in named if not (ROOT / name).exists()] == []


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


def test_the_readme_the_overview_and_the_site_lead_to_each_page() -> None:
    readme, overview = MANUAL[0], ROOT / "docs/index.md"
    for start in (readme, overview):
        assert set(MANUAL) - {target for target, _ in links(start)} == {readme, overview}
    assert [page.name for page in MANUAL[1:] if f" {page.name}\n" not in (ROOT / "mkdocs.yml").read_text()] == []


def test_each_chapter_with_commands_is_followed_by_a_test() -> None:
    tests = [*(ROOT / "tests/integration").rglob("test_*docs*.py"), ROOT / "tests/soak/openings.py"]
    calls = [re.findall(r'"(.*?)"', arguments) for test in tests for arguments in re.findall(r'\.follow\(((?:"[^"]+",?\s*)+)\)', test.read_text())]
    followed = {(page, block.chapter) for page, *chapters in calls for block in blocks(page, *chapters) if block.commands()}
    assert followed == {(page, block.chapter) for page in PAGES for block in blocks(page) if block.commands()}


def test_each_block_is_typed_or_has_a_reason() -> None:
    assert [(page, block.lines) for page in PAGES for block in blocks(page) if not (block.commands() or block.file_name() or block.is_compose())] == []
    for (page, section), (_, test) in UNTYPED.items():
        assert section in [block.section for block in all_blocks(page)] and (ROOT / test).exists()
    for page, text in PAGES.items():
        assert sum(len(block.commands()) for block in all_blocks(page)) == len(re.findall(r"^ *(?:m\d|pc)# ", text, re.M)), page


def test_each_block_is_fenced_and_names_its_language() -> None:
    assert [page for page, text in PAGES.items() if re.search(r"\n\n    |^ +```", re.sub(r"^```.*?^```$", "", text, flags=re.M | re.S), re.M)] == []
    assert [(page, block.lines) for page in PAGES for block in all_blocks(page) if not block.language] == []
    assert [(page, block.lines) for page in PAGES for block in all_blocks(page) if block.commands() and block.language != "console"] == []


def test_output_that_differs_is_noticed() -> None:
    assert compare(["ID  NAME", "8d1f5ea4 m2"], "ID NAME\n0123abcd   m2\n") == {"8d1f5ea4": "0123abcd"}
    assert compare(["a … c", "…"], "x\na b c\n") == {}
    assert compare(["Hello from m3"], "Hello from m2\n") is None
    assert compare(["one"], "one\ntwo\n") is None
    assert compare(["one", "one"], "one\n") is None
