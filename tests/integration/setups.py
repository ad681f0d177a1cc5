"""A computer with a clone and a terminal, from which setup reaches hosts through their real sshd."""
import os
import pty
import re
import select
import shlex
import shutil
import subprocess
import threading
import time
import weakref

import pytest
from hosts import QUICK_SSHD, Host, Hosts, needs_hosts
from stores import ROOT

needs_ssh = [needs_hosts, pytest.mark.skipif(not (shutil.which("sshd") and shutil.which("sudo")), reason="openssh-server or sudo is not installed")]
SSHD = "[Service]\nRuntimeDirectory=sshd\nExecStart=/usr/sbin/sshd -D\nType=notify\n[Install]\nWantedBy=multi-user.target\n"
USER, HOME = "reader", "/home/reader"
CLONE = f"{HOME}/faering"
PROMPT = re.compile(r"<ended with (\d+)>\Z")
SILENCE_SECONDS = 900  # only ends a test that would hang
REBOOTED = 133  # how systemd-nspawn ends after "systemctl reboot"


def start_sshd(host: Host) -> None:
    """The keys of /etc/ssh/keys may log in as root, as core, who has sudo, and as guest."""
    if host.path("/etc/ssh/host_key").exists():
        return
    host.write("/etc/ssh/sshd_config", "HostKey /etc/ssh/host_key\nAuthorizedKeysFile /etc/ssh/keys\nUsePAM no\nStrictModes no\n"
               "Subsystem sftp internal-sftp\n" + QUICK_SSHD)
    host.write("/etc/sudoers", "Defaults !fqdn\ncore ALL=(ALL) NOPASSWD: ALL\n", 0o440)
    host.write("/etc/systemd/system/test-sshd.service", SSHD)
    host.sh("""ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/host_key; useradd -m -p '*' core; useradd -m -p '*' guest
        echo 127.0.1.1 $(cat /etc/hostname) >>/etc/hosts; systemctl enable --quiet --now test-sshd""")


def append(host: Host, path: str, text: str) -> None:
    with host.path(path).open("a") as file:
        file.write(text)


def prepare_computer(computer: Host, machines: list[Host], has_sshd: bool = False) -> None:
    """Its user has the script in CLONE, may log in to the machines, and knows them as m1, m2 and so on. `has_sshd`: they run Debian's own."""
    computer.sh(f"useradd -m {USER}; mkdir -p {HOME}/.ssh {CLONE}/data; ssh-keygen -q -t ed25519 -N '' -f {HOME}/.ssh/id_ed25519")
    shutil.copy(ROOT / "setup", computer.path(CLONE))
    for folder in ("data/setup", "data/remote"):
        shutil.copytree(ROOT / folder, computer.path(f"{CLONE}/{folder}"))
    for host in machines:
        if has_sshd:
            host.write("/root/.ssh/authorized_keys", computer.read(f"{HOME}/.ssh/id_ed25519.pub"))
        else:
            start_sshd(host)
            append(host, "/etc/ssh/keys", computer.read(f"{HOME}/.ssh/id_ed25519.pub"))
        append(computer, "/etc/hosts", f"{host.address} m{host.number}\n")
        key = host.read("/etc/ssh/ssh_host_ed25519_key.pub" if has_sshd else "/etc/ssh/host_key.pub")
        append(computer, f"{HOME}/.ssh/known_hosts", f"m{host.number},{host.address} {key}")
    computer.sh(f"chown -R {USER}: {HOME}")


def remove_program(computer: Host) -> None:
    """Hosts have the real program, and most people's computers do not."""
    computer.sh('rm "$(command -v faering)"')


class Terminal:
    """One shell in `folder`, with a terminal. `answers` says what its user types after which question. `transcript` is all that it has shown."""

    def __init__(self, computer: Host, as_root: bool = False, home: str = HOME, folder: str = CLONE, become: list[str] | None = None):
        """`become` takes the place of the other three: it goes before the shell, and ends with env and its variables."""
        self.answers = {r"\[(y/N|Y/n)\] \Z": "y"}
        self.transcript = ""
        self.fd, other = pty.openpty()
        self.hang_up = weakref.finalize(self, os.close, self.fd)
        user = [] if as_root else ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
        shell = ["setsid", "--ctty", "--wait", *(become or [*user, "env", f"--chdir={folder}", f"HOME={home}"]), "PS1=<ended with $?>", "PS2=",
                 "/bin/bash", "--norc", "--noediting"]
        self.process = subprocess.Popen(computer.command(*shell), stdin=other, stdout=other, stderr=other)  # pylint: disable=consider-using-with
        os.close(other)
        self.read_until(PROMPT)
        self.run("set -o pipefail +H")
        self.transcript = ""

    def leave(self) -> None:
        """An interactive shell would hold up its host's shutdown."""
        self.send("exit\n")
        self.process.wait()

    def send(self, text: str) -> None:
        os.write(self.fd, text.encode())

    def read_until(self, end: re.Pattern | str) -> str:
        seen = b""
        while True:
            assert select.select([self.fd], [], [], SILENCE_SECONDS)[0], f"the terminal is silent after:\n{seen.decode(errors='replace')}"
            seen += os.read(self.fd, 65536)
            text = seen.decode(errors="replace").replace("\r", "")
            if re.search(end, text):
                self.transcript += PROMPT.sub("", text)
                return text
            assert not PROMPT.search(text), f"the command has ended without {end}:\n{text}"
            for question, answer in self.answers.items():
                if re.search(question, text):
                    self.send(answer + "\n")
                    break

    def begin(self, command: str) -> None:
        self.transcript += "pc# "
        self.send(command + "\n")

    def finish(self) -> subprocess.CompletedProcess:
        text = self.read_until(PROMPT)
        return subprocess.CompletedProcess("", int(PROMPT.search(text)[1]), PROMPT.sub("", text), "")

    def run(self, command: str) -> subprocess.CompletedProcess:
        """The terminal's echo of the command is left out."""
        self.begin(command)
        done = self.finish()
        done.stdout = done.stdout.split("\n", command.count("\n") + 1)[-1]
        return done

    def ends_with(self, code: int, command: str) -> str:
        done = self.run(command)
        assert done.returncode == code, f"{command}\nended with {done.returncode}:\n{done.stdout}"
        return done.stdout

    def ok(self, command: str) -> str:
        return self.ends_with(0, command)

    def write(self, name: str, text: str) -> None:
        """The name counts from the shell's current folder, wherever earlier commands have left that."""
        shown = self.transcript
        self.ok(f"mkdir -p \"$(dirname {name})\" && printf %s {shlex.quote(text)} >{name}")
        self.transcript = shown

    def extend_path(self, said: str) -> None:
        """Runs the line for PATH, if the script's installation has printed one."""
        for line in re.findall(r"^    (export PATH=.*)", said, re.M):
            self.ok(line)


class Firmware:
    """A context in which a host that reboots itself comes up again. `boots` lists them. A host in `stuck` stays off."""

    def __init__(self, hosts: Hosts):
        self.hosts, self.boots, self.stuck = hosts, [], []
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self.watch)

    def watch(self) -> None:
        while not self.ends.is_set():
            for host in self.hosts:
                if host.process and host.process.poll() == REBOOTED:
                    host.ended()
                    self.boots.append(host)
                    if host not in self.stuck:
                        host.power_on(wait=False)
            time.sleep(0.1)

    def __enter__(self) -> "Firmware":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ends.set()
        self.thread.join()
