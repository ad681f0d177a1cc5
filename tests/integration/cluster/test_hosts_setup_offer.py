"""How setup gives a computer its `faering` command. Each test has a new home folder, and the real program only where it puts that."""
import itertools
import re
from collections.abc import Iterator

import pytest
from hosts import Hosts
from setups import CLONE, HOME, Terminal, needs_ssh, prepare_computer

pytestmark = needs_ssh
OFFER = r"which runs it over ssh\? \[Y/n\] \Z"
READY = '"faering deploy" now runs it'
FROM_CLONE = f'"{CLONE}/data/remote/faering deploy" now runs it'
REAL = "/opt/real"
HOMES = itertools.count()


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """A cluster of two machines, and the computer. ssh finds the reader's keys whatever HOME says."""
    with Hosts(tmp_path_factory.mktemp("offer"), 3) as hosts:
        for host in hosts:
            host.write("/etc/hostname", f"m{host.number}\n")
        hosts.power_on()
        prepare_computer(hosts[2], hosts.hosts[:2])
        hosts[2].sh(f'mkdir {REAL}; mv "$(command -v faering)" {REAL}')
        terminal = Terminal(hosts[2])
        terminal.ok("./setup --yes root@m1 root@m2")
        terminal.leave()
        yield hosts


@pytest.fixture(name="terminal")
def terminal_fixture(hosts: Hosts) -> Iterator[Terminal]:
    terminal = Terminal(hosts[2], home=f"{HOME}/{next(HOMES)}")
    terminal.ok("mkdir ~; PATH=/usr/bin:/bin")
    yield terminal
    print(terminal.transcript)
    terminal.leave()


def list_contexts(terminal: Terminal) -> list[str]:
    """The words of all rows, without the clusters' names."""
    return [word for word in terminal.ok("faering context list").split()[4:] if not re.fullmatch("[0-9a-f]{8}", word)]


def works(terminal: Terminal, command: str = "faering") -> bool:
    return terminal.ok(f"{command} machine list").count(" up ") == 2


def test_a_yes_installs_it_in_a_folder_of_path(terminal: Terminal) -> None:
    terminal.answers = {OFFER: ""}
    said = terminal.ok("PATH=$PATH:~/bin; ./setup root@m1")
    assert "[Y/n]" in said and READY in said and "not in PATH" not in said
    assert terminal.ok("cmp ~/bin/faering data/remote/faering; ls -A ~/bin") == "faering\n" and works(terminal)


@pytest.mark.parametrize("shell, profile", [("/bin/zsh", ".zshrc"), ("/bin/bash", ".bashrc"), ("", ".profile")])
def test_it_says_how_the_folder_gets_into_path(terminal: Terminal, shell: str, profile: str) -> None:
    terminal.answers = {}
    said = terminal.ok(f"SHELL={shell} ./setup --yes root@m1")
    assert "[Y/n]" not in said and f"not in PATH. Run this line now, and add it to ~/{profile}:" in said
    terminal.ends_with(127, "faering status")
    terminal.extend_path(said)
    assert works(terminal) and terminal.ok("ls -A ~").split() == [".config", ".local"]


@pytest.mark.parametrize("command", ["./setup root@m1", "./setup root@m1 </dev/null", "echo y | ./setup root@m1"], ids=["no", "no-input", "pipe"])
def test_without_a_yes_the_script_in_the_clone_works(terminal: Terminal, command: str) -> None:
    terminal.answers = {OFFER: "n"}
    assert FROM_CLONE in terminal.ok(command)
    assert terminal.ok("find ~ -name faering ! -type d") == "" and works(terminal, "data/remote/faering")


def test_a_second_run_renews_the_script_and_keeps_the_context(terminal: Terminal) -> None:
    terminal.ok("PATH=~/bin:$PATH; ./setup --yes --context prod root@m1; echo '# older' >>~/bin/faering")
    for logins in ("root@m1 root@m2", "root@m1"):
        said = terminal.ok(f"./setup {logins}")
        assert "[Y/n]" not in said and READY in said
        assert list_contexts(terminal) == ["*", "prod", "root@m1", "root@m2"]
    terminal.ok("cmp ~/bin/faering data/remote/faering")


def test_a_further_context_does_not_become_the_current_one(terminal: Terminal) -> None:
    assert READY in terminal.ok("PATH=~/bin:$PATH; ./setup --yes --context one root@m1")
    assert '"faering --context two deploy" runs it' in terminal.ok("./setup --context two core@m1")
    assert list_contexts(terminal) == ["*", "one", "root@m1", "two", "core@m1"] and works(terminal, "faering --context two")


def test_the_real_program_is_not_hidden(terminal: Terminal) -> None:
    said = terminal.ok(f"PATH=~/bin:$PATH:{REAL}; ./setup --yes root@m1")
    assert "Added the context" in said and READY in said and terminal.ok("find ~ -name faering ! -type d") == "" and works(terminal)


def test_a_real_program_that_comes_later_gets_a_context(terminal: Terminal) -> None:
    terminal.ok(f"PATH=~/bin:$PATH; ./setup --yes root@m1; PATH=$PATH:{REAL}")
    assert READY in terminal.ok("./setup root@m1") and " full " in terminal.ok("faering context list") and works(terminal)


def test_a_real_program_without_a_route_leaves_the_script_in_the_clone(hosts: Hosts, terminal: Terminal) -> None:
    hosts[2].nft("table ip wall { chain output { type filter hook output priority 0; tcp dport { 2379, 49154 } reject; }; }\n")
    try:
        assert FROM_CLONE in terminal.ok(f"PATH=~/bin:$PATH:{REAL}; ./setup --yes root@m1")
        assert terminal.ok("find ~ -name faering ! -type d") == "" and works(terminal, "data/remote/faering")
    finally:
        hosts[2].nft("delete table ip wall\n")


@pytest.mark.parametrize("making", ["mkdir ~/bin; echo 'exit 0' >~/bin/faering; chmod +x ~/bin/faering; PATH=~/.local/bin:$PATH:~/bin",
                                    "mkdir -p ~/.local/bin; echo notes >~/.local/bin/faering",
                                    "mkdir -p ~/.local/bin; ln -s ~/absent ~/.local/bin/faering"], ids=["program", "file", "link"])
def test_something_else_of_that_name_is_neither_replaced_nor_hidden(terminal: Terminal, making: str) -> None:
    listing = "find ~ ! -type d ! -path '*/.config/*' -ls"
    before = terminal.ok(f"{making}; {listing}")
    said = terminal.ok("./setup --yes root@m1")
    assert "faering is something else" in said and FROM_CLONE in said
    assert terminal.ok(listing) == before and works(terminal, "data/remote/faering")


def test_a_password_for_sudo_is_asked_once_by_setup_and_then_by_each_command(hosts: Hosts, terminal: Terminal) -> None:
    hosts[0].sh("echo 'guest:open sesame' | chpasswd; echo 'guest ALL=(ALL) ALL' >>/etc/sudoers")
    terminal.answers = {r"sudo at guest@m1: \Z": "open sesame"}
    said = terminal.ok("PATH=~/bin:$PATH; ./setup --yes guest@m1")
    assert said.count("sudo at guest@m1") == 1 and READY in said
    assert works(terminal) and terminal.transcript.count("sudo at guest@m1") == 2 and "sesame" not in terminal.transcript
    terminal.ends_with(1, "grep -r sesame ~")
