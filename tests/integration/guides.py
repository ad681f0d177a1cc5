"""A reader of the manual's guides, and the services that these take for granted; pages.py tells how they are read.

The last host is the reader's computer, which has no `faering`. It also runs Pebble for Let's Encrypt, rclone's REST server for S3, and ntfy.
A registry on the switch is a mirror of Docker Hub. Each prompt has a terminal of its own, on which the reader answers the questions.
"""
import contextlib
import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import guide_images
import pytest
from deploy_keys import install_sshd, needs_sshd
from forges import FORGE, make_forge, run_workflow
from hosts import Hosts, wait_until
from pages import Command, HostsReader
from pebble import FOLDER, Pebble, needs_pebble
from public_registry import PublicRegistry
from receivers import program
from setups import CLONE, Terminal, append, prepare_computer
from shared_address import cut_power, restore_power
from stores import ROOT

needs_guides = [*needs_sshd, needs_pebble, pytest.mark.skipif(not (shutil.which("restic") and shutil.which("rclone")), reason="needs restic and rclone")]
NAMES = ("feeds.example.org", "shop.example.org", "staging.example.org")
ANSWERS = {r"\[Y/n\] \Z": "y", r"[Pp]assphrase.*: \Z": "open sesame"}


class GuideReader(HostsReader):
    def __init__(self, hosts: Hosts, registry: PublicRegistry):
        super().__init__(hosts)
        self.registry = registry
        *self.servers, self.computer = hosts
        self.terminals: dict[str, Terminal] = {}
        for image in guide_images.SETTINGS:
            guide_images.publish(registry, image)
        for host in self.servers:
            install_sshd(host)
            host.write("/etc/docker/daemon.json", json.dumps({"insecure-registries": [registry.host], "registry-mirrors": [f"http://{registry.host}"]}))
            host.write("/usr/local/sbin/apt", '#!/bin/sh\nshift 2\nexec which "$@" >/dev/null\n', 0o755)  # the hosts have the packages' files already
        hosts.power_on()
        self.pebble = Pebble(self.computer.sh, self.computer.address)
        self.start_services()
        self.sit_down()
        self.point_names(self.servers[0].address)

    def start_services(self) -> None:
        shutil.copy(program("ntfy"), self.computer.path("/usr/bin/ntfy"))
        self.computer.write("/etc/ntfy/server.yml", "listen-http: :2586\n")
        self.computer.sh("mkdir /srv/bucket; systemd-run ntfy serve; systemd-run rclone serve restic --addr :8000 /srv/bucket")
        for port in (2586, 8000):
            wait_until(f"port {port} answers", lambda port=port: self.computer.run("curl", "-s", f"127.0.0.1:{port}").returncode == 0)
        for host in self.hosts:
            host.write("/etc/ssl/certs/ca-certificates.crt", self.computer.read(Pebble.ROOT))

    def sit_down(self) -> None:
        prepare_computer(self.computer, self.servers, has_sshd=True)
        shutil.copytree(ROOT / "data/examples/shop", self.computer.path(f"{CLONE}/data/examples/shop"))
        self.computer.sh("rm $(command -v faering)")
        make_forge(self.terminal("pc"))

    def point_names(self, address: str) -> None:
        """Changes the DNS records of all names in the guides."""
        for name in NAMES:
            self.pebble.point(name, address)
        for host in self.hosts:
            host.write("/etc/hosts", re.sub(r".*\.example\.org\n", "", host.read("/etc/hosts")))
            append(host, "/etc/hosts", f"{address} {' '.join(NAMES)}\n")

    def messages(self, topic: str) -> str:
        return self.computer.ok("curl", "-sf", f"127.0.0.1:2586/{topic}/raw?poll=1")

    def terminal(self, machine: str) -> Terminal:
        if machine not in self.terminals:
            self.terminals[machine] = Terminal(self.computer) if machine == "pc" else Terminal(self.host(machine), True, "/root", "/root")
            self.terminals[machine].answers |= ANSWERS
        return self.terminals[machine]

    def addresses(self, text: str) -> str:
        outside = self.computer.address
        text = text.replace("s3:s3.example.org", f"rest:http://{outside}:8000").replace("https://push.example.org", f"http://{outside}:2586")
        return super().addresses(text.replace("git@git.example.org:team/shop.git", FORGE))

    def write(self, machine: str, name: str, text: str) -> None:
        self.terminal(machine).write(name, text)

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        done = self.terminal(machine).run(text)
        print(f"{machine}# {text}\n{done.stdout}")
        return done

    def switch_off(self, machine: str) -> None:
        cut_power(self.host(machine))
        self.terminals.pop(machine).process.wait()

    def switch_on(self, machine: str) -> None:
        restore_power(self.hosts[int(machine[1:]) - 1])

    def type(self, command: Command) -> None:
        if command.text == "poweroff --force":
            self.switch_off(command.machine)
            return
        if command.comment == "after the certificate has arrived":
            self.pebble.follow(Pebble.DELIVERED, len(json.loads(self.servers[0].ok("faering", "app", "list", "--json"))))
        super().type(command)
        if command.text.startswith("./setup root@"):
            self.servers[0].write("/run/pebble.pem", self.computer.read(f"{FOLDER}/tls.pem"))
            self.servers[0].ok("faering", "entrance", "acme", self.pebble.url, "--root", "/run/pebble.pem", "--yes")
        if command.text.startswith("git push"):
            print(run_workflow(self.terminal("pc"), command.text.rpartition(":")[2]))


@contextlib.contextmanager
def guide_reader(folder: Path, servers: int) -> Iterator[GuideReader]:
    with Hosts(folder, servers + 1) as hosts, PublicRegistry(hosts) as registry:
        yield GuideReader(hosts, registry)
