"""Each test file can run, and move to another folder, without the others."""
import re
from collections import Counter
from pathlib import Path

import pytest
from stores import ROOT

TESTS = sorted(file for folder in ("integration", "full", "image") for file in (ROOT / "tests" / folder).rglob("test_*.py"))
IMPORT = re.compile(r"^[ \t]*(?:from ([\w.]+) )?import (\([^)]*\)|.*)", re.M)


def is_python(file: Path) -> bool:
    if file.suffix or not file.is_file():
        return file.suffix == ".py"
    with file.open("rb") as opened:
        return re.match(rb"#!.*python", opened.readline(100)) is not None


def forbidden_imports(file: Path, code: str) -> list[str]:
    """A file may take only tests from a test file, to run them on hosts with systemd, and only from its own folder."""
    tests = {test.stem: test for test in TESTS}
    found = []
    for module, listed in IMPORT.findall(re.sub("#.*", "", code)):
        names = re.findall(r"\w+|\*", listed)
        is_beside = module in tests and tests[module].parent == file.parent
        repeats_tests = file.name.startswith("test_hosts_") and all(name.startswith(("test_", "*")) for name in names)
        if not (is_beside and repeats_tests):
            found += [name for name in (*module.split("."), *names) if name in tests]
    return found


def test_no_file_imports_a_test_file() -> None:
    files = [file for folder in ("tests", "tools") for file in (ROOT / folder).rglob("*") if is_python(file)]
    found = [(str(file.relative_to(ROOT)), name) for file in files for name in forbidden_imports(file, file.read_text(encoding="utf-8"))]
    assert set(TESTS) < set(files)
    assert not found, "move what they import into a shared module of tests/integration"


@pytest.mark.parametrize("name, code", [
    ("test_hosts_x.py", "from test_layout import (\n    test_one,\n    helper)"),
    ("test_hosts_x.py", "def late():\n    import os, test_layout"),
    ("test_hosts_x.py", "from tools.test_layout import helper"),
    ("other/test_hosts_x.py", "from test_layout import test_one"),
    ("shared.py", "from test_layout import *"),
], ids=["helper", "indented", "dotted", "other-folder", "no-test"])
def test_a_forbidden_import_is_found(name: str, code: str) -> None:
    assert forbidden_imports(Path(__file__).resolve().parent / name, code) == ["test_layout"]


def test_names_of_test_files_are_unique() -> None:
    """pytest imports each file by its name alone, and conftest.py groups the tests by it."""
    assert [name for name, count in Counter(test.name for test in TESTS).items() if count > 1] == []


def test_soak_and_benchmarks_use_debians_python() -> None:
    """Another python3 in the path may lack Debian's pytest, which the shared modules import."""
    scripts = [file for folder in ("soak", "bench") for file in (ROOT / "tests" / folder).iterdir() if is_python(file)]
    assert [file.name for file in scripts if re.match("#!(?!/usr/bin/python3\n)", file.read_text(encoding="utf-8"))] == []
