"""The shape of `faering`: its help, short spellings and hints. No daemon runs here."""
import re
import subprocess

import pytest
from stores import BUILD


def faering(*words: str, name: str = "faering") -> subprocess.CompletedProcess:
    return subprocess.run([name, *words], executable=BUILD / "src/cli/faering", capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)


def verbs(*group: str) -> list[str]:
    rows = re.findall(r"^  (\S+(?: [a-z]+(?= ))?)", faering(*group, "--help").stdout.partition("Commands:\n")[2].partition("\n\n")[0], re.M)
    return rows if group == ("store",) else [row.split()[0] for row in rows]


def leaves() -> list[list[str]]:
    return [[group, *verb.split()] for group in verbs() for verb in verbs(group)]


def test_the_help_fits_one_screen_and_begins_with_status() -> None:
    lines = faering("--help").stdout.splitlines()
    assert len(lines) <= 24 and max(map(len, lines)) <= 80
    assert verbs()[:5] == ["status", "deploy", "app", "fleet", "machine"]
    assert "no volumes" in faering("--help").stdout and "volumes" in faering("backup", "--help").stdout


@pytest.mark.parametrize("old, new", [("up", "local up"), ("down", "local down"), ("exec", "local exec"), ("fleet drain", "machine drain"),
                                      ("fleet cordon", "machine cordon"), ("fleet uncordon", "machine uncordon"),
                                      ("fleet list-machines", "machine list"), ("cluster remove", "machine remove")])
def test_released_spellings_work_and_the_help_shows_the_new_ones(old: str, new: str) -> None:
    for words in (old.split(), new.split()):
        assert faering(*words, "--help").stdout.startswith(f"Usage: faering {' '.join(words)} ")
        assert (words[-1] in verbs(*words[:-1])) == (words == new.split())
    assert "drain" in faering("--help", name="fleetctl").stdout


def test_ls_and_rm_work_wherever_list_and_remove_do() -> None:
    found = [words for words in leaves() if words[-1] in ("list", "remove")]
    assert len(found) > 10
    for *group, verb in [*found, ["cluster", "remove"]]:
        assert faering(*group, {"list": "ls", "remove": "rm"}[verb], "--help").stdout == faering(*group, verb, "--help").stdout != ""
    for short, whole in (("fleet ls", "fleet list-units"), ("fleet rm", "fleet destroy"), ("containers ls", "containers ps")):
        assert faering(*short.split(), "--help").stdout == faering(*whole.split(), "--help").stdout


def test_every_listing_takes_both_spellings_of_json() -> None:
    found = [words for words in leaves() if re.fullmatch(r"list.*|ls|ps|images|status|history|stats|df|health", words[-1])]
    assert len(found) > 15
    for words in [*found, ["status"], ["fleet", "top"], ["containers", "network", "ls"], ["containers", "volume", "ls"]]:
        for flags in (["-o", "json"], ["--json"]):
            assert faering(*words, *flags, "--help").returncode == 0, (words, flags)
    assert faering("containers", "save", "--json", "--help").returncode != 0  # its --output is a file


@pytest.mark.parametrize("typed, hint", [("cluster drain m2", "faering machine drain"), ("start web", "faering fleet start"), ("ps", "faering containers ps"),
                                         ("machine join", "faering cluster join"), ("store start", "faering fleet start"),
                                         ("fleet get /key", "faering store get"), ("fleet run x", "faering containers run"),
                                         ("cluster backup", "faering backup"), ("list-machines", "faering machine list"),
                                         ("containers drain", "faering machine drain"), ("boot init", "faering cluster init"), ("stauts", "status")])
def test_a_verb_in_the_wrong_group_gets_a_hint(typed: str, hint: str) -> None:
    done = faering(*typed.split())
    assert done.returncode != 0 and f'"{hint}"' in done.stderr.partition("did you mean ")[2]


def test_the_old_names_give_no_such_hints() -> None:
    for name in ("fleetctl", "docker", "etcdctl"):
        assert "faering" not in faering("join", name=name).stderr
