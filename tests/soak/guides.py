"""A reader of the manual's guides, in ordinary surroundings; pages.py tells how the guides are read.

The reader's computer has only the script that setup offers, and its ssh takes 100 ms for a round trip. It also runs Pebble for Let's Encrypt, rclone's REST
server for S3, and ntfy. Each server has ufw with the manual's rules. Each prompt has a terminal of its own, on which the reader answers the questions.
"""
import json
import re
import shutil
import subprocess
import sys
import time

import hub
from forges import FORGE, make_forge, run_job
from hosts import SWITCH_ADDRESS, wait_until
from journal import Journal
from pages import Command, HostsReader, all_blocks
from pebble import FOLDER, Pebble
from provider import Provider
from receivers import program
from setups import CLONE, Terminal, append, prepare_computer
from stores import ROOT

NAMES = (*(f"{word}{suffix}.example.org" for word in ("feeds", "shop", "staging", "guests") for suffix in ("", "-new")), "shop-pr-1.preview.example.org")
YES_OR_NO = r"\[y/N\] \Z"
ANSWERS = {r"(?i)wait.*\[y/N\] \Z": "n", YES_OR_NO: "y", r"\[Y/n\] \Z": "y", r"[Pp]assphrase.*: \Z": "open sesame"}
PROGRESS = re.compile(r"^.*\x1b\[K.*\n", re.M)
ROUND_TRIP_MS = 100
RELAY_PORTS = 2200
FIREWALL_MACHINES = ("10.0.0.1", "10.0.0.2", "10.0.0.3")  # as docs/firewall.md has them


class GuideReader(HostsReader):
    def __init__(self, provider: Provider, registry: hub.Hub, journal: Journal):
        super().__init__(provider.hosts)
        self.provider, self.registry, self.journal = provider, registry, journal
        *self.servers, self.computer = provider.hosts
        self.terminals: dict[str, Terminal] = {}
        self.relays: list[subprocess.Popen] = []  # they end with the hosts
        self.door = ""  # the machine to which the names point, or "shared" for the floating IP
        self.computer.power_on()
        provider.install_basics(self.computer)
        self.pebble = Pebble(self.computer.sh, self.computer.address)
        self.start_services()
        self.sit_down()

    def start_services(self) -> None:
        shutil.copy(program("ntfy"), self.computer.path("/usr/bin/ntfy"))
        self.computer.write("/etc/ntfy/server.yml", "listen-http: :2586\n")
        # In a folder, rclone would list files that are still arriving. S3 does not.
        self.computer.sh("systemd-run ntfy serve; systemd-run rclone serve restic --addr :8000 :memory:bucket")
        for port in (2586, 8000):
            wait_until(f"port {port} answers", lambda port=port: self.computer.run("curl", "-s", f"127.0.0.1:{port}").returncode == 0)
        self.provider.trust(self.computer, self.computer.read(Pebble.ROOT))

    def sit_down(self) -> None:
        prepare_computer(self.computer, self.servers, has_sshd=True)
        shutil.copytree(ROOT / "data/examples/shop", self.computer.path(f"{CLONE}/data/examples/shop"))
        make_forge(self.terminal("pc"))

    # ---- the surroundings ----

    def rent(self, count: int) -> list[str]:
        """Boots further servers. The firewalls admit them and the cluster's machines to each other."""
        new = self.provider.boot_new(count)
        for name in new:
            host = self.host(name)
            self.provider.trust(host, self.computer.read(Pebble.ROOT) + self.registry.authority.cert.read_text())
            append(host, "/etc/hosts", f"{SWITCH_ADDRESS} {hub.NAME}\n")
            self.delay_ssh(name)
        on = [name for name in self.provider.names if name not in self.provider.off]
        for name in [*on, *new]:
            self.open_firewall(name, [*on, *new] if name in new else new)
            self.provider.disks[name].sync()
        return new

    def delay_ssh(self, name: str) -> None:
        """The computer's connections take a detour through a relay on the switch."""
        host = self.host(name)
        port = RELAY_PORTS + host.number
        relay = self.hosts.inside(sys.executable, str(ROOT / "tests/integration/latency_relay.py"), str(port), host.address, "22", str(ROUND_TRIP_MS))
        self.relays.append(subprocess.Popen(relay, stdout=subprocess.PIPE, text=True))  # pylint: disable=consider-using-with
        with self.relays[-1].stdout as said:
            assert said.readline() == "listening\n"
        self.computer.nft(f"table ip delay {{ chain output {{ type nat hook output priority -100; "
                          f"ip daddr {host.address} tcp dport 22 dnat to {SWITCH_ADDRESS}:{port}; }}; }}")

    def open_firewall(self, name: str, others: list[str]) -> None:
        host, addresses = self.host(name), [self.provider.addresses[other] for other in others]
        (block,) = [block for block in all_blocks("firewall") if block.section == "ufw"]
        for command in block.commands():
            host.sh(command.text.replace(" ".join(FIREWALL_MACHINES), " ".join(addresses)))
        if self.door == "shared":
            rule = re.search(r"For VRRP, add `(.*?)` before `COMMIT`", (ROOT / "docs/firewall.md").read_text())[1]
            rules = host.read("/etc/ufw/before.rules")
            host.write("/etc/ufw/before.rules", rules.replace("\nCOMMIT", f"\n{rule.replace(','.join(FIREWALL_MACHINES), ','.join(addresses))}\nCOMMIT"), 0o640)
            host.sh("ufw reload")

    def point_names(self, door: str) -> None:
        """Changes the DNS records of all names."""
        self.door, address = door, self.provider.addresses[door]
        for name in NAMES:
            self.pebble.point(name, address)
        for host in self.hosts:
            if f"m{host.number}" not in self.provider.off - set(self.provider.spare):
                host.write("/etc/hosts", re.sub(r".*\.example\.org\n", "", host.read("/etc/hosts")) + f"{address} {' '.join(NAMES)}\n")

    def messages(self, topic: str) -> str:
        return self.computer.ok("curl", "-sf", f"127.0.0.1:2586/{topic}/raw?poll=1")

    def switch_off(self, machine: str) -> None:
        self.provider.pull_plug(machine)
        if machine in self.terminals:
            self.terminals.pop(machine).process.wait()

    def switch_on(self, machine: str) -> None:
        self.provider.power_on(machine, new_disk=True)
        self.host(machine).wait_booted()

    # ---- typing ----

    def terminal(self, machine: str) -> Terminal:
        if machine not in self.terminals:
            self.terminals[machine] = Terminal(self.computer) if machine == "pc" else Terminal(self.host(machine), True, "/root", "/root")
            self.terminals[machine].answers = dict(ANSWERS)
        return self.terminals[machine]

    def log_out(self) -> None:
        """Only the computer's terminal stays."""
        for machine in self.terminals.keys() - {"pc"}:
            self.terminals.pop(machine).leave()

    def addresses(self, text: str) -> str:
        outside = self.computer.address
        text = text.replace("s3:s3.example.org", f"rest:http://{outside}:8000").replace("https://push.example.org", f"http://{outside}:2586")
        text = text.replace("./setup", f"./setup{self.provider.setup_options}")
        return super().addresses(text.replace("git@git.example.org:team/shop.git", FORGE))

    def write(self, machine: str, name: str, text: str) -> None:
        self.terminal(machine).write(name, text)

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        begun = time.monotonic()
        self.journal.note(f"{machine}# {text}")
        done = self.terminal(machine).run(text)
        self.journal.note(f"exit code {done.returncode} after {time.monotonic() - begun:.1f} s\n{PROGRESS.sub('', done.stdout)}")
        self.terminal(machine).extend_path(done.stdout)
        return done

    def type(self, command: Command) -> None:
        if command.text == "poweroff --force":
            self.switch_off(command.machine)
            return
        if command.comment == "after the certificate has arrived":
            self.pebble.follow(Pebble.DELIVERED, len(json.loads(self.servers[0].ok("faering", "app", "list", "--json"))))
        super().type(command)
        if command.text.startswith("./setup root@m1"):
            self.servers[0].write("/run/pebble.pem", self.computer.read(f"{FOLDER}/tls.pem"))
            self.servers[0].ok("faering", "entrance", "acme", self.pebble.url, "--root", "/run/pebble.pem", "--yes")
        if command.text.startswith("git push"):
            job = self.run_job(command.text.rpartition(":")[2])
            assert job.returncode == 0, job.stdout

    def run_job(self, branch: str) -> subprocess.CompletedProcess:
        done = run_job(self.terminal("pc"), branch)
        self.journal.note(f"the job of {branch}: exit code {done.returncode}\n{done.stdout}")
        return done
