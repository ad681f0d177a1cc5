"""Three servers with Debian's own kernel, and the computer of their owner, who has followed the manual: ufw, ./setup, a deploy and an address.

The last server has Debian 13. The computer is the lab's switch. It is not emulated, and has the command of the package faering-cli.
All have one slow clock. A snapshot of the running cluster lets each test begin in the same state.
"""
import contextlib
import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from debs import deb, release
from hostimage.common import ROOT, Failure, put, run
from hostimage.lab import GATEWAY, NET, Lab, address_of
from pages import all_blocks
from slow_clock import SlowClock, slow_clock
from stock_guest import SlowGuest, make_disk, stock_lab, stock_root

STEP_SECONDS = 3600
NAME, ADDRESS = "book.test", f"{NET}.50"
# web passes each request through the cluster network to db, which syncs a row before it confirms it with its own address.
BOOK = {
    "compose.yaml": """services:
  db:
    build: .
    command: httpd -f -h /db
    init: true
    restart: always
    mem_limit: 48m
    volumes: [data:/data]
  web:
    build: .
    command: httpd -f -h /web
    init: true
    restart: always
    mem_limit: 32m
    cpus: 0.5
    environment: {EDITION: first}
volumes:
  data:
""",
    "Dockerfile": 'FROM scratch\nCOPY busybox /bin/\nRUN ["/bin/busybox", "--install", "-s", "/bin"]\nCOPY db /db/cgi-bin/write\nCOPY web /web/cgi-bin/write\n',
    "db": """#!/bin/sh
echo "$QUERY_STRING" >>/data/rows && sync /data/rows && printf '\\r\\n%s\\n' "$(hostname -i)" || printf 'Status: 500 Not kept\\r\\n\\r\\n'
""",
    "web": """#!/bin/sh
keeper=$(timeout 5 wget -qO- "http://db/cgi-bin/write?$QUERY_STRING") && printf '\\r\\n%s\\n' "$EDITION $keeper" || printf 'Status: 500 Not kept\\r\\n\\r\\n'
""",
}


def firewall_commands() -> str:
    """Those of docs/firewall.md for ufw, with this lab's addresses. The computer is added to the machines, as that page says."""
    def translate(text: str) -> str:
        return re.sub(r"10\.0\.0\.(\d)\b", lambda found: address_of(int(found[1])), text)

    [vrrp] = re.findall(r"`(-A ufw-before-input .*?)` before `COMMIT`", (ROOT / "docs/firewall.md").read_text())
    block = next(block for block in all_blocks("firewall") if block.section == "ufw")
    typed = "\n".join(command.text for command in block.commands()).replace("for machine in", f"for machine in {GATEWAY}")
    return translate(f"sed -i 's/^COMMIT/{vrrp}\\n&/' /etc/ufw/before.rules\n{typed}")


class Cluster:
    """Made by stock_cluster(). The computer's home is `folder`."""

    def __init__(self, lab: Lab, clock: SlowClock, guests: list[SlowGuest], packages: Path) -> None:
        self.lab, self.clock, self.guests, self.packages = lab, clock, guests, packages
        self.folder, self.saved_at = lab.folder / "pc", 0.0
        self.folder.mkdir()
        run("dpkg-deb", "--extract", deb(packages, "faering-cli", "amd64"), self.folder)
        put(self.folder / "ssh_config", f"ProxyCommand none\nControlPath none\n{lab.ssh_config.read_text()}")
        put(self.folder / "usr/bin/ssh", f'#!/bin/sh\nexec {shutil.which("ssh")} -F {self.folder}/ssh_config "$@"\n', 0o755)

    def on_all(self, act: Callable[[SlowGuest], object]) -> None:
        with ThreadPoolExecutor() as pool:
            list(pool.map(act, self.guests))

    # ---- the computer ----

    def run(self, script: str) -> "subprocess.CompletedProcess[str]":
        settings = [f"HOME={self.folder}", f"PATH={self.folder}/usr/bin:{os.environ['PATH']}", "LANG=C.UTF-8"]
        return subprocess.run(self.lab.inside("env", "-i", "-C", self.folder, *settings, *self.clock.prefix, "sh", "-ec", script),
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=self.lab.seconds, check=False)

    def sh(self, script: str) -> str:
        done = self.run(script)
        if done.returncode:
            raise Failure(f"pc: {script} ended with {done.returncode}:\n{done.stdout}{done.stderr}")
        return done.stdout

    def ask(self, words: str) -> Any:
        return json.loads(self.sh(f"faering {words} -o json"))

    def status(self) -> str:
        done = self.run("faering status --all")
        return " ".join((done.stdout + done.stderr).split())

    def await_status(self, pattern: str) -> None:
        self.clock.wait_until(self.status, lambda: re.search(pattern, self.status()))

    def await_green(self) -> None:
        self.clock.wait_until(self.status, lambda: self.run("faering status --check").returncode == 0)

    def write(self, row: str, address: str = ADDRESS) -> str:
        """Through the entrance at that address. Returns web's edition and db's address, or "" if the row is not confirmed."""
        return self.run(f"curl -fsk --max-time 8 --resolve {NAME}:443:{address} https://{NAME}/cgi-bin/write?{row}").stdout.strip()

    def await_write(self, row: str, address: str = ADDRESS) -> None:
        self.clock.wait_until(self.status, lambda: self.write(row, address))

    def home(self) -> SlowGuest:
        [name] = [row["machine"] for row in self.ask("app ps book") if row["service"] == "db"]
        return next(guest for guest in self.guests if guest.name == name)

    # ---- the owner's first day ----

    def boot(self) -> None:
        for guest in self.guests:
            guest.power_on()
        self.on_all(SlowGuest.wait_booted)
        self.on_all(lambda guest: guest.sh(f"bash -ec {shlex.quote(firewall_commands())}"))

    def set_up(self) -> None:
        logins = " ".join(f"root@{guest.name}" for guest in self.guests)
        print(self.sh(f"{ROOT}/setup --yes --packages {self.packages} {logins} 2>&1"))

    def deploy(self) -> None:
        for name, text in BOOK.items():
            put(self.folder / "book" / name, text, 0o755)
        shutil.copy(self.guests[0].debian.path / "bin/busybox", self.folder / "book")
        print(self.sh(f"cd book; faering deploy --yes --scale web=2 --publish web:80={NAME} --copy-every 1min --recover-after 20s 2>&1"))
        print(self.sh(f"faering entrance address add {ADDRESS} 2>&1"))
        self.await_write("first")
        self.await_green()

    # ---- the snapshot ----

    def save(self) -> None:
        self.on_all(SlowGuest.hang_up)
        with self.clock.stopped():
            self.on_all(lambda guest: guest.monitor("stop"))
            self.saved_at = self.clock.now()
            self.on_all(lambda guest: guest.monitor("savevm saved"))
            self.on_all(SlowGuest.power_on)

    def load(self) -> None:
        self.on_all(lambda guest: guest.set_cable(True))
        with self.clock.stopped():
            self.on_all(lambda guest: guest.monitor("stop"))
            self.clock.turn_back(self.saved_at)
            self.on_all(lambda guest: guest.monitor("loadvm saved"))
            run(*self.lab.inside("ip", "neighbour", "flush", "all"))
            self.on_all(SlowGuest.power_on)


@contextlib.contextmanager
def stock_cluster(folder: Path, packages: Path) -> Iterator[Cluster]:
    """The servers are off."""
    releases = [release(), release(), "trixie"]
    roots = {name: stock_root(packages, name) for name in releases}
    with stock_lab(folder, STEP_SECONDS) as lab, slow_clock(folder) as clock:
        disks = {name: make_disk(lab, root) for name, root in roots.items()}
        yield Cluster(lab, clock, [SlowGuest(lab, number, roots[name], disks[name], clock) for number, name in enumerate(releases, 1)], packages)
