"""A stand-in for the installer system, in which `faering host install` can reach no real disk.

The command runs in a mount namespace whose /dev holds only sparse files. It ignores PATH and looks in /usr/sbin first, so that folder is
replaced, too: lsblk prints what the test says, and systemd-repart and efibootmgr note their arguments. wipefs and ssh-keygen are real.
"""
import contextlib
import json
import os
import pty
import select
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from stores import BUILD

GIB = 1 << 30
SECONDS = 60
ENTER = """
    mount --bind /dev/null dev/null
    for folder in dev run sys etc usr/sbin; do mount --no-mtab --rbind $folder /$folder; done
    umask 077
    exec "$@"
"""


class Dialogue:
    """The command on a terminal. `screen` has all that was shown."""

    def __init__(self, process: subprocess.Popen, terminal: int):
        self.process, self.terminal, self.screen = process, terminal, ""

    def read(self, prompt: str | None) -> str:
        """Up to the prompt, or else to the end."""
        shown = b""
        while prompt is None or not shown.endswith(prompt.encode()):
            assert select.select([self.terminal], [], [], SECONDS)[0], (prompt, shown)
            try:
                shown += os.read(self.terminal, 4096)
            except OSError:
                assert prompt is None, (prompt, shown)
                break
        text = shown.decode().replace("\r\n", "\n")
        self.screen += text
        return text

    def type(self, text: str) -> None:
        os.write(self.terminal, text.encode())

    def answer(self, prompt: str, line: str) -> str:
        """Returns what was shown before the answer."""
        shown = self.read(prompt)
        self.type(line + "\n")
        return shown

    def end(self, code: int = 0) -> str:
        shown = self.read(None)
        assert self.process.wait(SECONDS) == code, self.screen
        return shown


class Installer:
    """`root` has its files, and is the command's working directory."""

    def __init__(self, folder: Path):
        self.root = folder / "installer"
        self.state = self.root / "run/faering/installer/state"
        self.user_data = self.state / "var/lib/faering/boot/user-data"
        self.disks: dict[str, dict] = {}
        for name in ("dev/disk/by-id", "run/faering/installer", "sys/firmware/efi/efivars", "etc", "usr/sbin"):
            (self.root / name).mkdir(parents=True)
        for name, text in {"dev/null": "", "run/calls": "", "run/disks": "", "etc/group": "root:x:0:\ncore:x:500:\n",
                           "etc/passwd": "root:x:0:0::/run/root:/bin/sh\ncore:x:500:500::/run/core:/bin/sh\n",
                           "etc/shadow": "root:$6$only$InTheInstaller:::::::\ncore:*:::::::\n"}.items():
            (self.root / name).write_text(text)
        shutil.copy("/usr/sbin/wipefs", self.root / "usr/sbin")
        self.mock("lsblk", "cat /run/disks")
        for name in ("udevadm", "systemd-repart", "efibootmgr", "systemd-detect-virt"):
            self.mock(name, "")
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "admin@laptop", "-f", self.root / "id"], check=True)
        self.key = (self.root / "id.pub").read_text().strip()
        (self.root / "config").write_text(f"#cloud-config\nssh_authorized_keys: [{self.key}]\n")

    def mock(self, name: str, script: str) -> None:
        program = self.root / "usr/sbin" / name
        program.write_text(f'#!/bin/sh\nprintf "%s\\n" "{name} $*" >>/run/calls\n{script}\n')
        program.chmod(0o755)

    def calls(self, name: str) -> list[str]:
        return [line.partition(" ")[2] for line in (self.root / "run/calls").read_text().splitlines() if line.startswith(name)]

    def has_written(self) -> bool:
        return any("--dry-run=no" in call for call in self.calls("systemd-repart"))

    def device(self, name: str, size: int = 2 * GIB, **columns: object) -> dict:
        """Makes the file, and returns what lsblk says of such a partition."""
        with (self.root / "dev" / name).open("ab") as file:
            file.truncate(size)
        return {"name": f"/dev/{name}", "type": "part", "size": size, "ro": False, **columns}

    def attach(self, name: str, size: int = 2 * GIB, **columns: object) -> Path:
        self.disks[name] = self.device(name, size, **{"type": "disk", **columns})
        (self.root / "run/disks").write_text(json.dumps({"blockdevices": list(self.disks.values())}))
        return self.root / "dev" / name

    @staticmethod
    def command(*arguments: str) -> list[str]:
        return ["unshare", "--mount", "--propagation", "private", "sh", "-ec", ENTER, "sh",
                str(BUILD / "src/cli/faering"), "host", "install", *arguments]

    def run(self, *arguments: str, code: int = 0) -> str:
        """Without a terminal. Returns all that it printed."""
        done = subprocess.run(self.command(*arguments), cwd=self.root, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False, timeout=SECONDS, env={**os.environ, "no_proxy": "*"})
        assert done.returncode == code, done.stdout
        return done.stdout

    @contextlib.contextmanager
    def dialogue(self, *arguments: str) -> Iterator[Dialogue]:
        ours, theirs = pty.openpty()
        with subprocess.Popen(["setsid", "--ctty", *self.command(*arguments)], cwd=self.root, stdin=theirs, stdout=theirs, stderr=theirs,
                              env={**os.environ, "no_proxy": "*"}) as process:
            os.close(theirs)
            dialogue = Dialogue(process, ours)
            try:
                yield dialogue
            finally:
                process.kill()
                os.close(ours)
                print(dialogue.screen)
