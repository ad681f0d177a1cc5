"""Reads the manual as a person would, and types what it says.

Each block is fenced, and names its language. A block of `text` is a drawing or an excerpt, and is skipped.

A `console` block is a session. "m1# " is root on the first machine, "pc# " on the reader's own computer. A backslash continues a command.
The lines under a command are all that it prints, in any order and with any spacing; without such lines the output is not compared. In them:

    …             any text; alone on a line, any other lines
    8d1f5ea4      an ID or a token stands for whichever is printed, also in the later commands of that page. So does the number after "Index: "
    index 41      other indexes of the store stand for any number
    leader        any voter may be the leader

The comment of a command can say "exit code N". If it begins with "after", the command is repeated until it prints what the page shows.

Any other block is a file. The paragraph before it ends with a colon, and the last name in backquotes is the file's. It is written on the
machine of the next command, on m1 if none follows, or on m1 to m3 if the paragraph says "On each machine".
A block of `yaml` may go without a name. It is then an example, and is not written. test_docs_examples.py reads each Compose file, with or without a name.

A test follows a whole page, or some of its chapters. A chapter begins with a heading of the first or second level.
"""
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from hosts import NET, Host, Hosts, wait_until
from machines import Machines
from stores import ROOT

MANUAL = [ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md"))]
FOR_DEVELOPERS = ("ARCHITECTURE", "HACKING", "RELEASING", "performance")

# Sections whose commands no test types from the page: why not, and the test that runs them.
UNTYPED = {
    ("README", "Try it"): ("they build the tree, and one of them runs this test", "tests/integration/manual/test_demo.py"),
    ("README", "Real machines"): ("building the packages takes minutes", "tests/full/test_readme.py"),
    ("applications", "Coming from docker compose"): ("it needs a project that Compose runs", "tests/integration/data/test_deploy_volumes.py"),
    ("packages", "From source"): ("it needs a build of its own; each test host gets its files by meson install", "tests/integration/hosts.py"),
    ("boot", "The network at boot"): ("its file is on a drive, and needs systemd-networkd", "tests/integration/host/test_hosts_network.py"),
    ("boot", "Users, SSH keys and passwords"): ("its keys are shortened", "tests/integration/host/test_boot_differential.py"),
    ("host", "Try it"): ("the image is built from downloaded packages", "tests/integration/host/test_host_image.py"),
    ("host", "toolbox"): ("it exists only in the host image", "tests/integration/host/test_host_image.py"),
    ("host", "Extensions"): ("they need the host image", "tests/integration/host/test_host_image.py"),
    ("host", "Secure Boot"): ("it needs QEMU", "tests/image/test_updates.py"),
    ("host", "Build the image"): ("the image is built from downloaded packages", "tests/image/test_release.py"),
    ("host", "Proxmox"): ("QEMU with the same devices stands in for Proxmox", "tests/image/test_installer.py"),
    ("host", "USB stick"): ("it needs QEMU", "tests/image/test_installer.py"),
    ("host", "Network boot"): ("it needs QEMU", "tests/image/test_installer.py"),
    ("host", "Without questions"): ("it needs QEMU", "tests/image/test_installer.py"),
    ("host", "Install it"): ("they erase a disk", "tests/integration/host/test_host_install.py"),
    ("monitoring", "E-mail"): ("it needs a mail server, and asks for a password", "tests/integration/monitoring/test_hosts_notify_services.py"),
    ("firewall", "ufw"): ("it needs Debian's own kernel in QEMU", "tests/full/test_stock_kernel.py"),
    ("firewall", "firewalld"): ("it needs Debian's own kernel in QEMU", "tests/full/test_stock_kernel.py"),
    **{("mirror", section): ("it needs Debian's own kernel in QEMU", "tests/full/test_mirror_rescue.py")
       for section in ("Turn it on", "Pull the plug", "Grow it, or turn it off", "Read the data without Faering")},
    ("host", "Publish a version"): ("it needs a built image", "tests/integration/host/test_hosts_update.py"),
}

PROMPT = re.compile(r"(m\d|pc)# (.*)")
VARIABLE = re.compile(r"(?P<any>…)|(?P<name>FJ1-\S+|\b(?=\d*[a-f])[0-9a-f]{7,}\b|(?<=^Index: )\d+)|(?P<index>(?:(?<=ndex\":)|(?<=index ))\d+)"
                      r"|(?P<role>(?<= )(?:leader|voter|follower)(?= ))")
MATCHES = {"any": ".*", "name": r"([0-9a-f]+|FJ1-\S+)", "index": r"\d+", "role": "(?:leader|voter|follower)"}
MACHINE_IDS = ("2c1f9a40", "7be3d015", "c4a86e72", "e90b5d13")  # in this order, as fleet prefers the least ID
LOOK_SECONDS = 0.25


@dataclass
class Command:
    machine: str
    text: str
    shown: list[str] = field(default_factory=list)

    @property
    def comment(self) -> str:
        return self.text.partition("  # ")[2]


@dataclass
class Block:
    chapter: str
    section: str
    before: str
    language: str
    lines: list[str]

    def commands(self) -> list[Command]:
        found: list[Command] = []
        for line in self.lines:
            if prompt := PROMPT.fullmatch(line):
                found.append(Command(*prompt.groups()))
            elif found and found[-1].text.endswith("\\"):
                found[-1].text += "\n" + line
            elif found and line:
                found[-1].shown.append(line)
        return found

    def file_name(self) -> str | None:
        names = re.findall(r"`([^`\s]+)`", self.before)
        if not names or not self.before.endswith(":") or self.commands():
            return None
        return names[-1] if self.language != "yaml" or names[-1].endswith((".yaml", ".yml", "user-data")) else None

    def is_compose(self) -> bool:
        return self.language == "yaml" and any(line.startswith(("services:", "include:")) for line in self.lines)


def blocks(page: str, *chapters: str) -> Iterator[Block]:
    """The blocks, except for those in UNTYPED. Without chapters, those of the whole page."""
    found = [block for block in all_blocks(page) if (page, block.section) not in UNTYPED]
    assert set(chapters) <= {block.chapter for block in found}, (page, chapters)
    return (block for block in found if not chapters or block.chapter in chapters)


def all_blocks(page: str) -> Iterator[Block]:
    text = next(path for path in MANUAL if path.stem == page).read_text()
    parts = re.split(r"^```(.*)\n((?:.*\n)*?)```$", text, flags=re.M)
    chapter = section = ""
    for prose, language, body in zip(parts[::3], parts[1::3], parts[2::3]):
        section = [section, *re.findall(r"^#+ (.*)", prose, re.M)][-1]
        chapter = [chapter, *re.findall(r"^##? (.*)", prose, re.M)][-1]
        if language != "text":
            yield Block(chapter, section, prose.strip().rpartition("\n\n")[2], language, body.splitlines())


def pattern_of(shown: str) -> tuple[str, list[str]]:
    """A regular expression for a line of output, and the names that its groups stand for."""
    pattern, names, at = "", [], 0
    for found in VARIABLE.finditer(shown):
        pattern += re.escape(shown[at:found.start()]) + MATCHES[found.lastgroup]
        names += [found.group()] if found.lastgroup == "name" else []
        at = found.end()
    return pattern + re.escape(shown[at:]), names


def compare(shown: list[str], printed: str) -> dict[str, str] | None:
    """What the names in `shown` stand for; None if something else was printed."""
    left = [" ".join(line.split()) for line in printed.splitlines() if line.strip()]
    names: dict[str, str] = {}
    for line in shown:
        if line == "…":
            continue
        pattern, its = pattern_of(" ".join(line.split()))
        found = next(filter(None, (re.fullmatch(pattern, one) for one in left)), None)
        if not found:
            return None
        left.remove(found.string)
        names.update(zip(its, found.groups()))
    return None if left and shown and "…" not in shown else names


class Reader:
    """Types what the pages say. A subclass says where."""

    def __init__(self) -> None:
        self.names: dict[str, str] = {}

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        raise NotImplementedError

    def write(self, machine: str, name: str, text: str) -> None:
        raise NotImplementedError

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        """One command of a page, with all its output in `stdout`."""
        return self.run(machine, f"exec 2>&1; set -eo pipefail; {text}")

    def addresses(self, text: str) -> str:
        return text

    def translate(self, text: str) -> str:
        for shown, real in self.names.items():
            text = re.sub(rf"(?<![\w.]){re.escape(shown)}(?![\w.])", real, text)
        return self.addresses(text)

    def type(self, command: Command) -> None:
        code = int((re.findall(r"exit code (\d+)", command.comment) or [0])[0])
        seen = ""

        def is_as_shown() -> bool:
            nonlocal seen
            done = self.enter(command.machine, self.translate(command.text))
            seen = f"exit code {done.returncode}:\n{done.stdout}{done.stderr}"
            names = compare([self.addresses(line) for line in command.shown], done.stdout) if done.returncode == code else None
            self.names.update(names or {})
            return names is not None

        try:
            assert wait_until("its output", is_as_shown, step=LOOK_SECONDS) if command.comment.startswith("after") else is_as_shown()
        except AssertionError as error:
            raise AssertionError("\n".join([f"{command.machine}# {command.text}", *command.shown, f"--- but it gave {seen}"])) from error

    def follow(self, page: str, *chapters: str, only_files: bool = False) -> None:
        self.follow_blocks(list(blocks(page, *chapters)), only_files=only_files)

    def follow_blocks(self, found: list[Block], *, only_files: bool = False) -> None:
        self.names = {}
        for at, block in enumerate(found):
            if name := block.file_name():
                following = next((command.machine for later in found[at:] for command in later.commands()), "m1")
                for machine in ("m1", "m2", "m3") if "On each machine" in block.before else (following,):
                    self.write(machine, name, self.translate("\n".join(block.lines)) + "\n")
            for command in [] if only_files else block.commands():
                self.type(command)


class HostsReader(Reader):
    """On hosts with systemd, which must be off. The last one is also "pc". A machine that is off is switched on by the next command for it."""

    def __init__(self, hosts: Hosts):
        super().__init__()
        self.hosts = hosts
        for host, start in zip(hosts, MACHINE_IDS):
            host.id = start + host.id[len(start):]
            host.write("/etc/machine-id", host.id + "\n")
            host.write("/etc/hostname", f"m{host.number}\n")

    def host(self, machine: str) -> Host:
        host = self.hosts[-1 if machine == "pc" else int(machine[1:]) - 1]
        if not host.leader:
            host.power_on()
        return host

    def addresses(self, text: str) -> str:
        return text.replace("10.0.0.", f"{NET}.1")

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        return self.host(machine).run("bash", "-c", f"cd /root; export FAERING_BACKUP_PASSPHRASE_FILE=/srv/passphrase; {script}")

    def write(self, machine: str, name: str, text: str) -> None:
        self.host(machine).write(str(Path("/root", name)), text)

    def type(self, command: Command) -> None:
        host = self.host(command.machine)
        if command.text == "poweroff --force":
            host.pull_plug()
        elif command.text == "systemctl reboot":
            host.reboot()
            wait_until("fleet answers there again", lambda: host.run("fleetctl", "list-machines").returncode == 0)
        else:
            super().type(command)


class MachinesReader(Reader):
    """A machine that is off is switched on by the next command for it."""

    def __init__(self, machines: Machines):
        super().__init__()
        self.machines = machines
        self.off: set[str] = set()

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        return self.machines.run(machine, "bash", "-c", f"cd /root; {script}")

    def write(self, machine: str, name: str, text: str) -> None:
        self.machines.write(machine, f"/root/{name}", text)

    def type(self, command: Command) -> None:
        if command.machine in self.off:
            self.off.remove(command.machine)
            self.machines.up(command.machine)
        if command.text == "poweroff --force":
            self.machines.pull_plug(command.machine)
            self.off.add(command.machine)
        else:
            super().type(command)
