"""The shape of `faering`: its help, short spellings and hints. No daemon runs here."""
import re
import subprocess
import sys
from collections.abc import Iterator

import pytest
from stores import BUILD, ROOT

sys.path.append(str(ROOT / "tools"))

import manual
import reference

PROGRAM = str(BUILD / "src/cli/faering")
LOCAL_VERBS = {"up": "deploy", "down": "app remove", "exec": "app exec"}  # released without "local", and what users of Compose mean


def faering(*words: str, name: str = "faering") -> subprocess.CompletedProcess:
    return subprocess.run([name, *words], executable=PROGRAM, capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)


def verbs(*group: str) -> list[str]:
    if not group:
        return re.findall(r"^  ([a-z]+)  +[a-z]", faering("--help").stdout, re.M)
    rows = re.findall(r"^  (\S+(?: [a-z]+(?= ))?)", faering(*group, "--help").stdout.partition("Commands:\n")[2].partition("\n\n")[0], re.M)
    return rows if group == ("store",) else [row.split()[0] for row in rows]


def leaves() -> list[list[str]]:
    return [[group, *verb.split()] for group in verbs() for verb in verbs(group)]


def walk(command: manual.Command) -> Iterator[manual.Command]:
    yield command
    for below in command.below:
        yield from walk(below)


@pytest.fixture(scope="module", name="commands")
def commands_fixture() -> dict[str, manual.Command]:
    return {command.name: command for command in walk(manual.collect(PROGRAM, []))}


def test_no_screen_is_wider_than_a_terminal(commands: dict[str, manual.Command]) -> None:
    """Only command lines stay whole, so that they can be copied."""
    screens = [manual.screen(PROGRAM, *name.split()[1:], "--help") for name in commands]
    screens += [faering(*words.split()).stdout for words in ("help connecting", "store member --help")]
    screens += [faering("--help", name=name).stdout for name in ("fleetctl", "docker", "coreos-cloudinit")]
    screens += [manual.screen(daemon, "--help") for daemon in reference.find_daemons(BUILD).values()]
    assert len(screens) > 200
    assert [line for screen in screens for line in screen.splitlines() if len(line) > 80 and not line.startswith(("Usage: ", "  faering "))] == []


def test_the_options_for_connecting_stand_once_and_work_where_the_help_says(commands: dict[str, manual.Command]) -> None:
    listing = [name for name, command in commands.items() for row, _ in command.help.options() if row.startswith(("--tunnel", "--ca-file"))]
    assert listing == ["faering store"]
    assert [len(commands[f"faering {name}"].help.shared) for name in ("deploy", "app", "app logs", "dashboard", "store get")] == [10, 10, 10, 5, 11]
    assert "--tunnel" in faering("--help", name="fleetctl").stdout
    for name, command in commands.items():
        if command.help.shared:
            option = "--timeout=1s" if name.startswith("faering store") else "--ssh-timeout=1s"
            assert faering(*name.split()[1:], option, "--help").returncode == 0, name


def test_help_takes_the_name_of_a_command() -> None:
    for words in (["deploy"], ["app"], ["app", "logs"], ["store", "get"]):
        assert faering("help", *words).stdout == faering(*words, "--help").stdout != ""


def test_the_help_lists_every_command_and_begins_with_daily_work() -> None:
    assert verbs() == re.findall(r'^ +\{"(\w+)", ', (ROOT / "src/cli/main.c").read_text(), re.M)
    assert verbs()[:3] == ["status", "deploy", "app"]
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


@pytest.mark.parametrize("typed, hint", [("secrets", "app env"), ("app secrets", "app env"), ("config:set", "app env"), ("ingress", "entrance list"),
                                         ("node ls", "machine list"), ("app down", "app remove"), ("logs", "app logs"), ("stack deploy", "deploy"),
                                         ("snapshot", "volume copy"), ("volume restore", "volume rewind")])
def test_a_word_of_another_tool_gets_a_hint(typed: str, hint: str) -> None:
    done = faering(*typed.split())
    assert done.returncode == 2 and f'did you mean "faering {hint}"' in done.stderr


def test_each_hint_is_given_and_names_commands_that_exist(commands: dict[str, manual.Command]) -> None:
    source = (ROOT / "src/cli/hints.c").read_text()
    rows = re.findall(r'\{"(\w*)",\s+"([^"]+)",\s+\{([^}]+)\}\}', source)
    assert len(rows) == source.count("}},") > 50
    for group, words, listed in rows:
        hints = [f"faering {hint}" for hint in re.findall(r'"([^"]+)"', listed)]
        for name, _, option in (hint.partition(" --") for hint in hints):
            assert f"--{option or 'help'}" in manual.options_of(commands[name])
        for word in set(words.split()) - set([] if group else LOCAL_VERBS):
            assert re.findall(r'"([^"]+)"', faering(*group.split(), word, "--help").stderr.partition("did you mean")[2]) == hints, (group, word)


@pytest.mark.parametrize("word, hint", LOCAL_VERBS.items())
def test_a_local_verb_gets_its_hint_only_on_a_terminal(word: str, hint: str) -> None:
    screen = subprocess.check_output(["script", "-qc", f"'{PROGRAM}' {word} --help", "/dev/null"], stdin=subprocess.DEVNULL, text=True)
    assert f'did you mean "faering {hint}"' in screen
    assert faering(word, "--help").stderr == ""


def test_the_old_names_give_no_such_hints() -> None:
    for name in ("fleetctl", "docker", "etcdctl"):
        assert "faering" not in faering("join", name=name).stderr
