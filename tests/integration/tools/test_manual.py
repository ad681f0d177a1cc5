"""tools/manual.py: manual pages and completions from what the programs say with --help."""
import importlib.util
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from stores import BUILD, ROOT

DAEMONS = ("store/faering-store", "fleet/faering-fleet", "containers/faering-containers", "host/boot/faering-boot")


PROGRAM = str(BUILD / "src/cli/faering")


@pytest.fixture(scope="module")
def manual(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, object]:
    """The folder with all files, and what `faering` says, as tools/manual.py has it."""
    spec = importlib.util.spec_from_file_location("manual", ROOT / "tools/manual.py")
    module = importlib.util.module_from_spec(spec)
    sys.modules["manual"] = module
    spec.loader.exec_module(module)
    out = tmp_path_factory.mktemp("manual")
    return out, module.make(out, PROGRAM, [str(BUILD / "src" / daemon) for daemon in DAEMONS])


@pytest.fixture(scope="module")
def made(manual: tuple[Path, object]) -> Path:
    return manual[0]


def completed(made: Path, *words: str) -> list[str]:
    """What bash offers for the last word."""
    script = (f'source {made}/faering.bash; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _faering; printf "%s\\n" "${{COMPREPLY[@]}}"')
    done = subprocess.run(["bash", "-c", script, "bash", "faering", *words], capture_output=True, text=True, check=True)
    return done.stdout.split()


def test_pages_have_each_command_and_option(made):
    assert "faering cluster join MACHINE TOKEN" in (made / "faering-cluster.1").read_text()
    assert "\\-\\-snapshot\\-count N" in (made / "faering-store.8").read_text()
    assert (made / "docker.1").read_text() == ".so man1/faering-containers.1\n"


def test_each_page_of_a_group_is_installed(made):
    assert [page.name for page in made.glob("*.1") if f"'{page.stem}'" not in (ROOT / "meson.build").read_text()] == []
    assert "faering \\- Runs Compose applications" in (made / "faering.1").read_text()


def test_completions_follow_the_words_before(made):
    assert "cluster" in completed(made, "")
    assert completed(made, "fleet", "uns") == [] and completed(made, "fleet", "unl") == ["unload"]
    assert completed(made, "store", "member", "a") == ["add"]
    assert "--network" in completed(made, "containers", "run", "--net")


def test_options_under_other_headings_and_on_other_screens_are_complete(made):
    for words in ("deploy", "app", "app logs", "machine drain", "dashboard"):
        assert completed(made, *words.split(), "--tun") == ["--tunnel"], words
    assert completed(made, "store", "get", "--end") == ["--endpoints"]
    assert completed(made, "dashboard", "--end") == completed(made, "status", "--tun") == []
    assert {"--file", "--publish", "--copy-to", "--yes"} <= set(completed(made, "deploy", "--"))
    assert (made / "faering.1").read_text().count("\\-\\-tunnel HOST") == 1
    assert "faering(1) lists the options for connecting." in (made / "faering-app.1").read_text()


def test_each_command_has_an_example_that_it_takes(manual):
    """Behind --help nothing is done, but flags after it are still looked at."""
    waiting = list(manual[1].below)
    while waiting:
        command = waiting.pop()
        waiting += command.below
        if command.below:
            continue
        examples = [row for row, _ in command.help.rows("Example")]
        assert len(examples) == 1 and examples[0].startswith("faering "), (command.name, examples)
        words, length = shlex.split(examples[0]), len(command.name.split())
        done = subprocess.run([PROGRAM, *words[1:length], "--help", *words[length:]], capture_output=True, text=True, check=False)
        assert done.returncode == 0 and done.stdout.startswith("Usage: "), (examples[0], done)
