"""Finds the unit tests that belong to a feature, and the files that a change touches."""
import os
import re
from collections.abc import Collection
from pathlib import Path

from hostimage.common import git

from .builds import Build, introspect
from .commands import ROOT
from .features import feature_of

INCLUDE = re.compile(r'^#include "([^"]+)"', re.M)


def subjects_of(file: str) -> list[str]:
    """A test lies beside what it tests, except for a fuzzer, which includes that."""
    name = os.path.relpath(file, ROOT)
    if not name.startswith("tests/fuzz/"):
        return [name]
    return [f"src/{header}" for header in INCLUDE.findall(Path(file).read_text(encoding="utf-8"))]


def unit_tests_of(features: Collection[str], build: Build) -> dict[str, list[str]]:
    """The name of each test, with the targets that it needs."""
    targets = {target["id"]: target for target in introspect(build, "targets")}
    found = {}
    for test in introspect(build, "tests"):
        needed = [targets[one] for one in test["depends"]]
        files = [file for target in needed for group in target["target_sources"] for file in group.get("sources", [])] or test["cmd"][:1]
        if "faering:unit" in test["suite"] and any(feature_of(subject) in features for file in files for subject in subjects_of(file)):
            found[test["name"]] = [os.path.relpath(name, build.folder) for target in needed for name in target["filename"]]
    return found


def changed_files(commit: str, root: Path = ROOT) -> list[str]:
    """Also those that are new or not committed. A file that has moved counts in both places."""
    changed = git(root, "diff", "-z", "--name-only", "--no-renames", "--end-of-options", commit, "--")
    new = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return sorted((changed + new).split("\0")[:-1])
