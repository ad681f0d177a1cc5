"""The machinery of `./check full` and `./check stress`, and the figures that ./check prints, with steps that cost nothing."""
import contextlib
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from hosts import wait_until
from stores import ROOT

sys.path.append(str(ROOT / "tools"))

from checks import cpu, full, sources, stress, suites
from checks.builds import Build
from checks.report import Report
from checks.steps import Step, run_step, run_steps
from hostimage.common import git


class Steps:
    """Steps a, b and c. Each uses the file of its name, and does what that says."""

    def __init__(self, folder: Path):
        self.folder, self.notes, self.ran = folder, folder / "notes", []
        self.steps = [Step(name, lambda report, name=name: self.act(report, name), lambda name=name: [folder / name]) for name in "abc"]
        self.write(a="pass", b="pass", c="pass")

    def write(self, **texts: str) -> None:
        for name, text in texts.items():
            (self.folder / name).write_text(text)

    def act(self, report: Report, name: str) -> None:
        self.ran.append(name)
        words = (self.folder / name).read_text().split()
        if "pass" in words:
            report.succeed()
        if "fail" in words:
            report.fail(name, "", "")
        if "edit" in words:
            self.write(**{name: "pass"})
        if "interrupt" in words:
            raise KeyboardInterrupt

    def run(self) -> tuple[str, int]:
        """Those that ran, and the exit code."""
        self.ran, report = [], Report()
        run_steps(report, self.steps, self.notes)
        return "".join(self.ran), report.finish()


@pytest.fixture(name="steps")
def steps_fixture(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Steps:
    """A note names its commit, and the sources under test may come from an archive. So the steps get a repository of their own."""
    git(tmp_path, "init", "--quiet")
    git(tmp_path, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--quiet", "--allow-empty", "--message=test")
    monkeypatch.setattr("checks.steps.ROOT", tmp_path)
    return Steps(tmp_path)


def test_step_runs_again_only_when_what_it_uses_has_changed(steps, capsys, monkeypatch):
    assert steps.run() == ("abc", 0)
    assert "step 1 of 3, a, runs: it has not passed yet" in capsys.readouterr().out
    assert steps.run() == ("", 0)
    steps.write(b="pass again")
    capsys.readouterr()
    assert steps.run() == ("b", 0)
    said = capsys.readouterr().out
    assert "a, is skipped: it passed on " in said and "(1 passed, 0 skipped), and nothing that it uses has changed" in said
    assert "b, runs: it passed on " in said and "but what it uses has changed" in said
    monkeypatch.setenv("FAERING_SEEDS", "7-7")
    assert steps.run() == ("abc", 0)


def test_note_holds_in_a_clone_at_another_place(tmp_path, monkeypatch):
    digests = set()
    for clone in (tmp_path / "here", tmp_path / "there"):
        clone.mkdir()
        monkeypatch.setattr("checks.steps.ROOT", clone)
        digests.add(Steps(clone).steps[0].digest())
    assert len(digests) == 1


def test_run_goes_on_where_it_was_interrupted(steps):
    steps.write(b="pass interrupt")
    with pytest.raises(KeyboardInterrupt):
        steps.run()
    assert [note.name for note in steps.notes.iterdir()] == ["a"]
    steps.write(b="pass")
    assert steps.run() == ("bc", 0)


@pytest.mark.parametrize(("text", "code", "words"), [("pass fail", 1, "repeat it with: sudo ./check full b"), ("", 0, "none of its tests has run"),
                                                     ("pass edit", 0, "its files have changed while it ran")])
def test_step_that_has_not_shown_its_files_to_be_good_is_not_noted(steps, capsys, text, code, words):
    steps.write(b=text)
    assert steps.run() == ("abc", code) and words in capsys.readouterr().out
    steps.write(b=text)
    assert steps.run() == ("b", code)


def test_step_that_fails_with_the_same_files_loses_its_note(steps):
    steps.run()
    run_step(Report(), Step("a", lambda report: report.fail("a", "", ""), steps.steps[0].uses), steps.notes)
    assert steps.run() == ("a", 0)


def test_step_uses_the_modules_that_its_tests_name_and_the_manual_only_if_they_read_it(tmp_path):
    files = {".gitignore": "/build\n", "build/x.o": "", "src/x.c": "", "docs/x.md": "", "tests/integration/conftest.py": "",
             "tests/integration/test_a.py": '"""See test_b.py."""\nfrom first import x\n', "tests/integration/first.py": 'run("second.py")\n',
             "tests/integration/second.py": "", "tests/integration/test_b.py": 'ROOT / "docs/x.md"\n'}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    subprocess.run(["git", "init", "-q", tmp_path], check=True)

    def used(name: str) -> set[str]:
        return {file.name for file in sources.of_tests([tmp_path / "tests/integration" / name], tmp_path)} - {".gitignore", "x.c", "conftest.py"}

    assert [file.name for file in sources.of_programs(tmp_path)] == [".gitignore", "x.c"]
    assert used("test_a.py") == {"test_a.py", "first.py", "second.py"}
    assert used("test_b.py") == {"test_b.py", "x.md"}


def test_steps_run_each_file_once_on_each_build(monkeypatch):
    ran = []
    monkeypatch.setattr(full, "make", lambda *_, **__: True)
    monkeypatch.setattr(full, "prepare_pytest", lambda _: True)
    monkeypatch.setattr(suites, "run_pytest", lambda _, __, build, *words, **___: ran.extend((build.name, word) for word in words if word[0] != "-"))
    steps = full.all_steps()
    for step in steps:
        if not step.name.startswith(("unit-", "simulations", "lint-")):
            step.run(Report())
    files = [str(file.relative_to(ROOT)) for file in ROOT.glob("tests/**/test_*.py")]
    assert sorted(ran) == sorted([("release", file) for file in files] + [("sanitizers", file) for file in files if "/integration/" in file])
    assert len({step.name for step in steps}) == len(steps)


@pytest.mark.parametrize(("words", "said"), [("full unit-arm64 nothing", "there is no step nothing; the steps are:\n  unit-sanitizers\n"),
                                             ("stress", "stress needs files"), ("stress tests/integration/test_none.py", "stress needs files"),
                                             ("tests/integration/test_none.py::test", "there is no test tests/integration/test_none.py"),
                                             ("store nothing", "not: nothing\nThe features are: app "), ("changed a b", "takes one commit"),
                                             ("changed no-such-commit", "git cannot compare the files with no-such-commit: "),
                                             ("fuzz nothing", "there is no fuzzer nothing"), ("quick --list", "--list goes with full only")])
def test_mistake_in_usage_is_refused_before_anything_runs(words, said):
    done = subprocess.run([sys.executable, ROOT / "tools/check.py", *words.split()], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (2, "") and said in done.stderr, done.stderr


@pytest.mark.parametrize(("seconds", "rounds"), [(600, 3), (0, 1)])
def test_stress_ends_with_its_rounds_or_its_time_and_counts_the_failed(capsys, seconds, rounds):
    report = Report()
    stress.stress(report, lambda number: report.fail("x", "", "") if number == 1 else report.succeed(), 3, seconds)
    assert f"1 of {rounds} rounds failed" in capsys.readouterr().out and report.finish() == 1


def runs(pid: str) -> bool:
    with contextlib.suppress(OSError):
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    return False


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def test_busy_loops_end_with_the_program(number):
    script = "import sys; from checks import report, stress; stress.stress(report.Report(), lambda _: (print(flush=True), sys.stdin.read()), 1)"
    with subprocess.Popen([sys.executable, "-c", script], cwd=ROOT / "tools", stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
        program.stdout.readline()
        loops = Path(f"/proc/{program.pid}/task/{program.pid}/children").read_text().split()
        program.send_signal(number)
    assert len(loops) == stress.LOOPS
    wait_until("the loops have ended", lambda: not any(map(runs, loops)))


DEAR = """import subprocess, sys
def test_dear():  # nobody waits for the grandchild
    script = "import os, time\\nif not os.fork():\\n    while time.process_time() < 0.3: pass"
    subprocess.run([sys.executable, "-c", script], stdout=subprocess.PIPE)
"""


def run_own_files(folder, monkeypatch, workers):
    (folder / "build/meson-logs").mkdir(parents=True)
    monkeypatch.setattr(Build, "folder", folder / "build")
    for name in [name for name in os.environ if name.startswith("PYTEST_")]:
        monkeypatch.delenv(name)
    report = Report()
    suites.run_pytest(report, "own files", Build("own", "", ()), str(folder), f"--rootdir={folder}", workers=workers)
    return report


def test_file_is_charged_for_all_that_it_starts(tmp_path, monkeypatch, capsys):
    with cpu.counting() as used:
        if not used():
            pytest.skip("the kernel refuses perf_event_open()")
    (tmp_path / "test_cheap.py").write_text("def test_cheap(): pass\n")
    (tmp_path / "test_dear.py").write_text(DEAR)
    report = run_own_files(tmp_path, monkeypatch, workers=1)
    assert report.finish() == 0 and report.cpu["test_cheap.py"] < 0.25 < report.cpu["test_dear.py"]
    assert [line.split()[-1] for line in capsys.readouterr().out.splitlines()[-4:-2]] == ["test_dear.py", "test_cheap.py"]


SEATED = """import pathlib, time, pytest
pytestmark = [{marks}]
def test_seated():
    log = pathlib.Path(__file__).with_name("log")
    with log.open("a", buffering=1) as file:
        file.write(f"{{__name__}}\\n")
        for _ in range({tenths}):
            if len(set(log.read_text().split())) == 3:
                break
            time.sleep(0.1)
        file.write(f"{{__name__}}\\n")
"""


def order_on_one_core(folder, monkeypatch, busy, tenths):
    """Three files note when they begin and end. Each stays until all have begun, or for so many tenths of a second."""
    for name in "abc":
        (folder / f"test_{name}.py").write_text(SEATED.format(marks="pytest.mark.busy" if name in busy else "", tenths=tenths))
    cores = os.sched_getaffinity(0)
    os.sched_setaffinity(0, [min(cores)])
    try:
        assert run_own_files(folder, monkeypatch, workers=3).finish() == 0
    finally:
        os.sched_setaffinity(0, cores)
    return "".join(name.removeprefix("test_") for name in (folder / "log").read_text().split())


def test_three_files_share_a_core(tmp_path, monkeypatch):
    assert sorted(order_on_one_core(tmp_path, monkeypatch, busy="", tenths=600)[:3]) == ["a", "b", "c"]


def test_a_busy_file_has_a_core_to_itself(tmp_path, monkeypatch):
    before, _, after = order_on_one_core(tmp_path, monkeypatch, busy="b", tenths=20).partition("bb")  # a span in which no other may begin
    assert sorted(before + after) == ["a", "a", "c", "c"] and not set(before) & set(after)
