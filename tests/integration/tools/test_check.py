"""./check says what it lacks instead of leaving tests out."""
import os
import shutil
import subprocess
from pathlib import Path

import pytest
from stores import ROOT


def test_missing_library_is_no_pass(tmp_path: Path):
    (tmp_path / "tools").mkdir()
    for name in ("check", "tools/install-packages", "tools/packages"):
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "tools/check.py").write_text("print('7 passed, 0 failed')\n")
    query = tmp_path / "bin/dpkg-query"
    query.parent.mkdir()
    query.write_text("#!/bin/sh\nfor name; do :; done\n[ \"$name\" = libcmocka-dev ] || printf installed\n")
    query.chmod(0o755)
    done = subprocess.run([tmp_path / "check", "quick"], env={**os.environ, "PATH": f"{query.parent}:{os.environ['PATH']}"},
                          capture_output=True, text=True, check=False)
    assert done.returncode != 0 and "passed" not in done.stdout
    assert "missing packages: libcmocka-dev\n" in done.stderr
    assert "apt-get install --no-install-recommends libcmocka-dev\n" in done.stderr


@pytest.mark.parametrize("words, installs", [("store", True), ("store --build release", True), ("--build release store", True), ("changed main", True),
                                             ("stoer", False), ("store nothing", False), ("--hlep", False)])
def test_a_mistyped_word_installs_nothing(tmp_path: Path, words: str, installs: bool):
    for folder in ("tools", "tests/integration/store"):
        (tmp_path / folder).mkdir(parents=True)
    shutil.copy(ROOT / "check", tmp_path)
    (tmp_path / "tools/check.py").write_text("print('ran')\n")
    (tmp_path / "tools/install-packages").write_text("#!/bin/sh\necho installed\n")
    (tmp_path / "tools/install-packages").chmod(0o755)
    said = subprocess.check_output([tmp_path / "check", *words.split()], text=True)
    assert said.split() == (["installed", "ran"] if installs else ["ran"])


def test_planted_faults_still_apply():
    """./check mutants runs seldom, and would stop at the first patch that does not."""
    patches = sorted(ROOT.glob("tests/sim*/mutants/*.patch"))
    stale = [one.name for one in patches if subprocess.run(["git", "apply", "--check", one], cwd=ROOT, check=False).returncode]
    assert patches and not stale


@pytest.mark.parametrize("compiler", ["gcc", "clang"])
@pytest.mark.parametrize("precompiles", [False, True])
def test_the_compiler_that_ccache_names_is_not_looked_up_again(tmp_path: Path, compiler: str, precompiles: bool):
    """With Debian's /usr/lib/ccache in the path, the bare name is ccache, which would call back without end."""
    for folder, script in (("real", 'echo "$@"'), ("links", "exit 1")):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / compiler).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / folder / compiler).chmod(0o755)
    (tmp_path / "with.h.gch").touch()
    settings = {"PATH": f"{tmp_path}/links:{os.environ['PATH']}", "FAERING_PRECOMPILED": str(tmp_path) if precompiles else ""}
    words = subprocess.check_output([ROOT / "tools/checks/compile", tmp_path / "real" / compiler, "-MD", "a.c"], env=settings, text=True).split()
    assert words[-2:] == ["-MD", "a.c"]
    assert ("-include-pch" in words) == (precompiles and compiler == "clang")
