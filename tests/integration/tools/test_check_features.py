"""The table of features, and what ./check FEATURE, ./check changed and .ci/run select with it."""
import sys

import pytest
from stores import BUILD, ROOT

sys.path.append(str(ROOT / "tools"))

from checks import builds, everyday, features, full, selection
from checks.report import Report
from hostimage.common import git, put


def test_each_folder_of_src_has_a_feature_or_is_common_to_all():
    files = [file.relative_to(ROOT) for file in ROOT.glob("src/**/*.[ch]")]
    without = {file.parent for file in files if not features.feature_of(str(file))}
    assert {folder for folder in without if "/".join(folder.parts[:2]) not in features.COMMON} == set()


def test_each_test_lies_in_one_feature():
    assert sorted(file for name in features.all_names() for file in features.tests_of(name)) == sorted(ROOT.glob("tests/integration/**/test_*.py"))


def test_the_tables_name_only_what_exists():
    owned = [path for feature in features.FEATURES for path in feature.owns]
    assert len(owned) == len(set(owned))
    assert [path for path in owned + " ".join([*full.CANDIDATES.values(), *full.LONG_FILES.values()]).split() if not any(ROOT.glob(path))] == []
    assert {*full.CANDIDATES, *map(full.step_name, full.LONG_FILES)} <= {step.name for step in full.all_steps()}
    for feature in features.FEATURES:
        assert set() < {f"test_{word}" for word in feature.end_to_end.split()} <= {file.stem for file in features.tests_of(feature.name)}


@pytest.mark.parametrize(("file", "feature"), [("src/fleet/agent/x.c", "fleet"), ("src/fleet/copy/service/x.c", "data"), ("src/cli/verb.c", "manual"),
                                               ("src/cli/volume/x.c", "data"), ("src/cli/new/x.c", None), ("src/storefront/x.c", None),
                                               ("docs/data.md", "manual"), ("docs/formats/README.md", "upgrade"), ("setup", "cluster"),
                                               ("tests/integration/fleet/test_x.py", "fleet"), ("tests/integration/hosts.py", None)])
def test_file_belongs_to_the_nearest_folder_with_a_feature(file, feature):
    assert features.feature_of(file) == feature


def test_feature_has_the_unit_tests_and_fuzzers_of_its_folders(monkeypatch):
    monkeypatch.setattr(builds.Build, "folder", BUILD)
    monkeypatch.setattr(builds, "run", lambda _: None)  # another ninja may be running there
    store, host = (selection.unit_tests_of([name], builds.QUICK) for name in ("store", "host"))
    assert {"store-tree-tree", "fuzz-raft-codec", "raft-quorum-transcripts", "sim-store"} <= set(store) - set(host)
    assert store["store-tree-tree"] == ["test-store-tree-tree"] and "base-str" not in store
    assert "cloud-config" in host and not any(name.endswith("unit-manager-systemd") for name in host)  # that one needs a host


def test_change_has_new_moved_and_removed_files(tmp_path):
    for name in ("same", "edited", "moved", "removed", ".gitignore"):
        put(tmp_path / name, f"{name}.o\n")
    git(tmp_path, "init", "--quiet")
    git(tmp_path, "add", ".")
    git(tmp_path, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--quiet", "--message=test")
    assert selection.changed_files("HEAD", tmp_path) == []
    git(tmp_path, "mv", "moved", "there")
    (tmp_path / "removed").unlink()
    for name in ("edited", "new/ä b", ".gitignore.o"):
        put(tmp_path / name, "")
    assert selection.changed_files("HEAD", tmp_path) == ["edited", "moved", "new/ä b", "removed", "there"]


@pytest.fixture(name="ran")
def ran_fixture(monkeypatch):
    """What would have run: the build, the file or kind of test, and pytest's options."""
    ran = []
    for name in ("prepare", "make", "simulate"):
        monkeypatch.setattr(everyday, name, lambda *_, **__: True)
    monkeypatch.setattr(everyday, "unit_tests_of", lambda *_: {})
    monkeypatch.setattr(everyday, "lint", lambda *_, **__: ran.append(("", "lint")))
    monkeypatch.setattr(everyday, "run_unit_tests", lambda _, build: ran.append((build.name, "unit")))
    monkeypatch.setattr(everyday, "run_files", lambda _, __, build, files, *options, **___: ran.extend([(build.name, file.name, *options) for file in files]))
    return ran


def test_the_gate_runs_each_file_once_and_the_sanitizers_and_lint(ran):
    everyday.check_plain(Report())
    assert {build for build, _ in ran} == {"quick"}
    everyday.check_further(Report())
    assert sorted(name for _, name in ran) == sorted(["lint", "unit", "unit", *(file.name for file in features.tests_of("."))])
    assert ("sanitizers", "unit") in ran


def test_change_runs_its_features_whole_and_the_plain_check_for_what_all_share(ran):
    everyday.check_changed(Report(), builds.QUICK, ["src/store/a.c", "src/store/b.c"])
    store = [("quick", file.name, "--variants") for file in features.tests_of("store")]
    assert sorted(ran) == sorted(store)
    ran.clear()
    everyday.check_changed(Report(), builds.QUICK, ["src/base/a.c", "src/store/b.c"])
    assert set(ran) == {*store, ("quick", "unit"), *(("quick", file.name) for file in features.end_to_end_tests())}
