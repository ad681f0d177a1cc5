"""A computer without the real program, whose users reach a cluster of hosts through the script.

    with desk(tmp_path, 3) as one:                 # m1 to m3 have the image `bb` and Debian's sshd
        mac = one.user("mac")                      # has the script, and the context "prod"
        mac.write("shop/compose.yaml", "...")
        mac.ok("cd shop && faering deploy --yes")

Each user has one kit of programs, and nothing else in PATH. The kit's shell is also that user's /bin/sh. The kit "mac" has the shell that
$FAERING_OLD_BASH names, such as the bash 3.2 of macOS. Without that it has this machine's bash, which behaves as 3.2 where it can.
"""
import contextlib
import itertools
import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from applications import prepare
from deploy_keys import install_sshd, needs_sshd
from host_machines import HostMachines, form_cluster
from hosts import SWITCH_ADDRESS, Host, Hosts
from setups import Terminal, append
from stores import ROOT

SCRIPT = ROOT / "data/remote/faering"
# All that the script may use, and then what the tests type.
NEEDED = "awk cat chmod date find grep head id ls mkdir mkfifo mktemp mv paste readlink rm sed sleep stty tail tar touch tr uname"
TYPED = "cmp cp cut dd diff env ln seq sha256sum sort stat tee wc"
FOR_ALL = "ssh ssh-keygen git curl"
RELAY_PORTS = 2200


@dataclass(frozen=True)
class Kit:
    user: int
    home: str
    programs: dict[str, str]  # its own, by the names that they have here


KITS = {
    "dash": Kit(1000, "/home/dash", {"sh": "dash", "awk": "mawk", "setsid": "setsid"}),
    "busybox": Kit(1001, "/home/busybox", {name: "busybox" for name in f"sh setsid {NEEDED}".split()}),
    "mac": Kit(501, "/Users/mac", {"sh": os.environ.get("FAERING_OLD_BASH", "bash"), "awk": "original-awk", "tar": "bsdtar"}),
}
needs_kits = pytest.mark.skipif(not all(shutil.which(program) for kit in KITS.values() for program in kit.programs.values()),
                                reason="needs busybox, bsdtar and original-awk")
needs_desk = [*needs_sshd, needs_kits]


def make_kit(kit: Kit, folder: Path, names: str = f"{NEEDED} {TYPED} {FOR_ALL}") -> None:
    folder.mkdir(parents=True)
    for name in {*names.split(), *kit.programs}:
        program = shutil.which(kit.programs.get(name, name), path=None if name in kit.programs else "/usr/bin:/bin")
        if name == "sh":  # a host does not see all of this machine's folders
            shutil.copy(program, folder / name)
        else:
            (folder / name).symlink_to(Path(program).resolve())


class User:
    """Its commands run in its home folder."""

    def __init__(self, computer: Host, name: str, kit: Kit):
        self.computer, self.name, self.kit, self.home = computer, name, kit, kit.home
        make_kit(kit, computer.path(f"/opt/{name}"))
        computer.sh(f"""mkdir -p {self.home}/.ssh; sed -i '/^[^:]*:[^:]*:{kit.user}:/d' /etc/passwd
            useradd -u {kit.user} -d {self.home} -M {name} 2>/dev/null
            ssh-keygen -q -t ed25519 -N '' -f {self.home}/.ssh/id_ed25519; chown -R {name}: {self.home}""")
        self.public_key = computer.read(f"{self.home}/.ssh/id_ed25519.pub")

    def become(self) -> list[str]:
        own_shell = f'mount --bind /opt/{self.name}/sh /bin/sh && exec "$@"'
        return ["unshare", "--mount", "bash", "-c", own_shell, "-", "setpriv", f"--reuid={self.name}", f"--regid={self.name}", "--clear-groups",
                "env", f"--chdir={self.home}", f"HOME={self.home}", f"PATH={self.home}/.local/bin:/opt/{self.name}", "BASH_COMPAT=32",
                "LANG=C.UTF-8", "GIT_AUTHOR_NAME=A", "GIT_COMMITTER_NAME=A", "EMAIL=a@example.org"]

    def command(self, line: str) -> list[str]:
        return self.computer.command(*self.become(), "/usr/bin/bash", "-o", "pipefail", "-c", line)

    def run(self, line: str, data: str = "") -> subprocess.CompletedProcess:
        return subprocess.run(self.command(line), input=data, capture_output=True, text=True, errors="replace", timeout=300, check=False)

    def ends_with(self, code: int, line: str, data: str = "") -> str:
        """All that it prints."""
        done = self.run(line, data)
        assert done.returncode == code, f"{line}\nended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout + done.stderr

    def ok(self, line: str, data: str = "") -> str:
        return self.ends_with(0, line, data)

    def write(self, name: str, text: str) -> None:
        self.ok(f"mkdir -p {shlex.quote(str(Path(name).parent))} && cat >{shlex.quote(name)}", text)

    def path(self, name: str) -> Path:
        return self.computer.path(f"{self.home}/{name}")

    @contextlib.contextmanager
    def terminal(self) -> Iterator[Terminal]:
        terminal = Terminal(self.computer, become=self.become())
        try:
            yield terminal
        finally:
            terminal.hang_up()


class Desk:
    def __init__(self, machines: HostMachines, computer: Host):
        self.machines, self.computer = machines, computer
        self.users: dict[str, User] = {}
        self.numbers = itertools.count(10, 10)
        computer.sh('rm "$(command -v faering)"')
        for name, host in machines.hosts.items():
            append(computer, "/etc/hosts", f"{host.address} {name}\n")

    def newcomer(self, name: str, kit: str) -> User:
        """Has a key for root on all machines, and no script."""
        number = KITS[kit].user + (0 if name == kit else next(self.numbers))
        user = User(self.computer, name, Kit(number, str(Path(KITS[kit].home).with_name(name)), KITS[kit].programs))
        for machine, host in self.machines.hosts.items():
            host.path("/root/.ssh").mkdir(exist_ok=True)
            append(host, "/root/.ssh/authorized_keys", user.public_key)
            user.ok("cat >>.ssh/known_hosts", f"{machine} {host.read('/etc/ssh/ssh_host_ed25519_key.pub')}")
        return user

    def user(self, kit: str) -> User:
        if kit not in self.users:
            self.users[kit] = self.newcomer(kit, kit)
            self.users[kit].ok("ssh root@m1 faering context script | sh -s prod root@m1")
        return self.users[kit]

    @contextlib.contextmanager
    def delayed(self, machine: str, round_trip_ms: int) -> Iterator[subprocess.Popen]:
        """The computer's new ssh connections to that machine take a detour through a relay, which a test may end."""
        host = self.machines.hosts[machine]
        port = RELAY_PORTS + host.number
        relay = [sys.executable, str(ROOT / "tests/integration/latency_relay.py"), str(port), host.address, "22", str(round_trip_ms)]
        with subprocess.Popen(host.hosts.inside("setpriv", "--pdeathsig", "KILL", *relay), stdout=subprocess.PIPE, text=True) as process:
            try:
                assert process.stdout.readline() == "listening\n"
                self.computer.nft(f"table ip delay {{ chain output {{ type nat hook output priority -100; "
                                  f"ip daddr {host.address} tcp dport 22 dnat to {SWITCH_ADDRESS}:{port}; }}; }}")
                yield process
            finally:
                self.computer.nft("table ip delay\ndelete table ip delay\n")
                process.kill()


@contextlib.contextmanager
def desk(folder: Path, count: int = 1) -> Iterator[Desk]:
    """The computer reaches only the machines' ssh."""
    with Hosts(folder, count) as hosts:
        for host in hosts:
            install_sshd(host)
        machines = prepare(form_cluster(hosts))
        computer = hosts.add()
        computer.write("/etc/hostname", "pc\n")
        computer.power_on()
        computer.nft(f"table ip only-ssh {{ chain output {{ type filter hook output priority 0; "
                     f"ip daddr != {{ 127.0.0.1, {SWITCH_ADDRESS} }} tcp dport != 22 reject; }}; }}")
        yield Desk(machines, computer)
