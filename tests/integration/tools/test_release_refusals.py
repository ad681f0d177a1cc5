"""What tools/release refuses before it builds anything. tests/full/test_releasing.py makes a release."""
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from stores import ROOT

sys.path.append(str(ROOT / "tools"))

from checks import features, full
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
    commit(tmp_path)
    monkeypatch.setattr("checks.steps.ROOT", tmp_path)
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


@pytest.fixture(name="passed")
def passed_fixture(tmp_path, monkeypatch):
    """A clone in which an exact and a candidate step have passed. Both use the files "own" and "other"."""
    for name in [name for name in os.environ if name.startswith(SETTINGS)]:
        monkeypatch.delenv(name)
    clone, notes = tmp_path / "clone", tmp_path / "notes"
    monkeypatch.setattr("checks.steps.ROOT", clone)
    commit(clone)
    files = [clone / "own", clone / "other"]
    exact, candidate = Step("exact", Report.succeed, lambda: files), Step("candidate", Report.succeed, lambda: files, lambda: files[:1])
    for step in (exact, candidate):
        run_step(Report(), step, notes)
    return clone, notes, exact, candidate


def test_repair_voids_the_exact_steps_and_only_the_candidates_that_own_its_files(passed):
    clone, notes, exact, candidate = passed
    first = read_source(clone).commit
    put(clone / "other", "mended")
    commit(clone)
    with pytest.raises(Failure, match="1 of 2 steps .*\n  exact: .* but what it uses has changed$"):
        check_steps([exact, candidate], notes)
    run_step(Report(), exact, notes)
    assert re.findall(r"at commit (\w+) \(", check_steps([exact, candidate], notes)) == [read_source(clone).commit[:12], first[:12]]
    put(clone / "own", "mended")
    commit(clone)
    with pytest.raises(Failure, match="but what it owns has changed"):
        check_steps([candidate], notes)


@pytest.mark.parametrize(("case", "said"), [("version", "but that was version 1.2.3"), ("branch", "not an ancestor"),
                                            ("uncommitted", "with uncommitted changes .* but what it uses has changed"), ("fewer tests", "has changed")])
def test_candidate_that_does_not_count_for_a_later_commit(passed, monkeypatch, case, said):
    clone, notes, _, candidate = passed
    if case == "branch":
        git(clone, "checkout", "--quiet", "--orphan", "another")
    elif case == "uncommitted":
        put(clone / "other", "a trial")
        run_step(Report(), candidate, notes)
    elif case == "fewer tests":
        monkeypatch.setenv("PYTEST_ADDOPTS", "-k easy")
        run_step(Report(), candidate, notes)
        monkeypatch.delenv("PYTEST_ADDOPTS")
    put(clone / "other", "mended")
    commit(clone, "1.2.4" if case == "version" else "1.2.3")
    with pytest.raises(Failure, match=said):
        check_steps([candidate], notes)


def test_which_steps_are_exact():
    exact = {step.name for step in full.all_steps() if not step.owns}
    assert exact == {"unit-sanitizers", "unit-release", "unit-gcc-sanitizers", "simulations", "simulations-sanitizers", "full-packages", "full-upgrades",
                     "full-readme", "full-rehearsals", "image-release", *features.all_names()}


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
