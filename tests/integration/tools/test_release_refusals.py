"""What tools/release refuses before it builds anything. tests/full/test_releasing.py makes a release."""
import os
import subprocess
import sys
from pathlib import Path

import pytest
from stores import ROOT

sys.path.append(str(ROOT / "tools"))

from checks.report import Report
from checks.steps import SETTINGS, Step, run_step
from hostimage.common import Failure, git, put
from releasing.debs import add_to_repository
from releasing.source import check_steps, check_version, read_source


def commit(clone: Path, version: str = "1.2.3", heading: str = "1.2.3 (2027-01-01)", year: int = 2020) -> None:
    put(clone / "debian/changelog", f"faering ({version}) unstable; urgency=medium\n\n -- test <test@example.org>  01 Jan {year} 00:00:00 +0000\n")
    put(clone / "CHANGELOG.md", f"# Changes\n\n## {heading}\n")
    git(clone, "init", "--quiet")
    git(clone, "add", ".")
    git(clone, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--quiet", "--message=test")


@pytest.mark.parametrize("name", ["CHANGELOG.md", "new.c"])
def test_files_that_are_not_committed(tmp_path, name):
    commit(tmp_path)
    assert read_source(tmp_path).image_version == 10203
    put(tmp_path / name, "")
    with pytest.raises(Failure, match=name):
        read_source(tmp_path)


@pytest.mark.parametrize(("version", "heading", "said"), [("1.2.3~dev", "1.2.3~dev (2027-01-01)", "three numbers"), ("1.100.0", "", "below 100"),
                                                          ("1.2.3", "1.2.3 (not released yet)", "needs the heading")])
def test_version_that_is_not_ready(tmp_path, version, heading, said):
    commit(tmp_path, version, heading)
    with pytest.raises(Failure, match=said):
        check_version(read_source(tmp_path))


def test_date_in_the_future(tmp_path):
    commit(tmp_path, year=2999)
    with pytest.raises(Failure, match="a date in the past"):
        check_version(read_source(tmp_path))


def test_tag_of_another_version(tmp_path):
    commit(tmp_path)
    check_version(read_source(tmp_path))
    git(tmp_path, "tag", "v1.2.4")
    with pytest.raises(Failure, match="the tag v1.2.4"):
        check_version(read_source(tmp_path))


def test_step_that_has_not_passed_with_these_files_and_all_its_tests(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith(SETTINGS)]:
        monkeypatch.delenv(name)
    steps, notes = [Step(name, Report.succeed, lambda name=name: [tmp_path / name]) for name in "ab"], tmp_path / "notes"
    run_step(Report(), steps[0], notes)
    with pytest.raises(Failure, match="1 of 2 steps .*\n  b: it has not passed yet$"):
        check_steps(steps, notes)
    run_step(Report(), steps[1], notes)
    assert check_steps(steps, notes).count(": it passed on ") == 2
    put(tmp_path / "a", "changed")
    with pytest.raises(Failure, match="a: .* but what it uses has changed"):
        check_steps(steps, notes)
    monkeypatch.setenv("PYTEST_ADDOPTS", "-k easy")
    for step in steps:
        run_step(Report(), step, notes)
    with pytest.raises(Failure, match="PYTEST_ADDOPTS is set"):
        check_steps(steps, notes)


def test_architectures_that_disagree_on_a_shared_package(tmp_path):
    for architecture in ("amd64", "arm64"):
        put(tmp_path / architecture / "faering-docker_1_all.deb", architecture)
    add_to_repository(tmp_path / "amd64", tmp_path / "apt")
    with pytest.raises(Failure, match="different faering-docker_1_all.deb"):
        add_to_repository(tmp_path / "arm64", tmp_path / "apt")


@pytest.mark.variant
@pytest.mark.parametrize(("words", "said"), [("out", "needs --key and --update-key"), ("--rebuild debian-12/amd64 --key k out", "no other option"),
                                             ("--key k --update-key u .", "name a new folder"), ("--key k --update-key u --needs 3 out", "--needs 3 must be"),
                                             ("--key k --update-key u --earlier-updates . out", "has no x86_64/manifest")])
def test_mistake_in_usage(tmp_path, words, said):
    done = subprocess.run([ROOT / "tools/release", *words.split()], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 2 and said in done.stderr and not any(tmp_path.iterdir()), done.stderr
