"""Says which files a step of ./check full uses. A file counts unless it is known to be unused, because a step that runs once too often
costs only time."""
import re
from collections.abc import Iterable
from pathlib import Path

from hostimage.common import git

from .commands import ROOT
from .features import feature_of

MANUAL = ("docs/", "README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "mkdocs.yml")
PYTEST_FOLDERS = ("tests/integration/", "tests/full/", "tests/image/", "tests/soak/")
PACKAGES_HEAD = ("tests/full/debs.py", "tests/full/test_releasing.py")  # these make packages of what is committed
# A module is imported, or its file is named in a string.
NAMED = re.compile(r"^\s*(?:from|import) (\w+)|^[^#\n]*\b(\w+)\.py\b", re.M)
READS_MANUAL = re.compile(r"""/ ["'](docs|README)""")
DOCSTRING = re.compile(r'\A""".*?"""', re.S)


def all_files(root: Path) -> list[str]:
    """Also those that are not committed yet, unless git ignores them."""
    return sorted(set(git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0")[:-1]))


def is_module(name: str) -> bool:
    return name.startswith(PYTEST_FOLDERS) and name.endswith(".py")


def of_programs(root: Path = ROOT) -> list[Path]:
    """For builds, unit tests and simulations."""
    return [root / name for name in all_files(root) if not is_module(name) and not name.startswith(MANUAL)]


def below(places: str) -> list[Path]:
    """The files at or below these paths."""
    starts = tuple(f"{place}/" for place in places.split())
    return [ROOT / name for name in all_files(ROOT) if f"{name}/".startswith(starts)]


def of_feature(feature: str) -> list[Path]:
    return [ROOT / name for name in all_files(ROOT) if feature_of(name) == feature]


def modules_of(tests: Iterable[Path], root: Path) -> dict[Path, str]:
    """The tests, their conftest.py, and all modules that these name; each with its code."""
    modules = [root / name for name in all_files(root) if is_module(name)]
    found: dict[Path, str] = {}
    waiting = [file for test in tests for file in (test, *(folder / "conftest.py" for folder in test.parents if folder.is_relative_to(root)))]
    while waiting:
        file = waiting.pop()
        if file not in found and file.exists():
            found[file] = DOCSTRING.sub("", file.read_text(encoding="utf-8"))
            named = {imported or mentioned for imported, mentioned in NAMED.findall(found[file])}
            waiting += [module for module in modules if module.stem in named]
    return found


def of_tests(tests: Iterable[Path], root: Path = ROOT) -> list[Path | str]:
    """For these files of pytest."""
    modules = modules_of(tests, root)
    used: list[Path | str] = [*of_programs(root), *sorted(modules)]
    if any(READS_MANUAL.search(code) for code in modules.values()):
        used += [root / name for name in all_files(root) if name.startswith(MANUAL)]
    if any(root / name in modules for name in PACKAGES_HEAD):
        used += [line for line in git(root, "ls-tree", "HEAD").splitlines() if not line.endswith("\ttests")]
    return used
