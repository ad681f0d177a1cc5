"""The published application of the tutorial, and a visitor who times its outages; for the test and the benchmark of reboots."""
import http.client
import json
import re
import socket
import ssl
import subprocess
import sys
import threading
import time

from hosts import Host, Hosts, wait_until
from pages import Command, HostsReader, blocks
from setups import HOME, Terminal, prepare_computer
from stores import BUILD, ROOT

sys.path.insert(0, str(ROOT / "tools"))

import demo_images  # pylint: disable=wrong-import-position,wrong-import-order

# The hosts have no way out, so these stand in for Docker Hub's images.
IMAGES = (demo_images.Image("busybox", (), (), ('CMD ["sh"]',)),
          demo_images.Image("redis:8", ("redis-server", "redis-tools"), ("usr/bin/redis-server", "usr/bin/redis-cli"), ("WORKDIR /data",)))
NAME = "visits.test"
PAUSE_SECONDS = 0.05


class ReaderWithImages(HostsReader):
    """All that is typed at "pc#" goes into one shell on the last host, which `sit_down()` opens. The hosts must be on by then.
    Only one machine gets the images, so a build on another has to fetch its base from there."""

    def __init__(self, hosts: Hosts):
        super().__init__(hosts)
        demo_images.make(IMAGES, BUILD)
        self.terminal: Terminal | None = None
        self.has_images = False

    def sit_down(self, has_sshd: bool = False) -> None:
        """The machines are the first three hosts. A reader who is logged in to one of them is root. The shell ends with its host."""
        prepare_computer(self.hosts[-1], self.hosts.hosts[:3], has_sshd)
        if len(self.hosts) == 3:
            self.hosts[-1].sh(f"cp -r {HOME}/.ssh /root")
        self.terminal = Terminal(self.hosts[-1], as_root=len(self.hosts) == 3)

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        if machine != "pc":
            return super().enter(machine, text)
        done = self.terminal.run(text)
        self.terminal.extend_path(done.stdout)
        return done

    def write(self, machine: str, name: str, text: str) -> None:
        assert machine == "pc"
        self.terminal.write(name, text)

    def type(self, command: Command) -> None:
        super().type(command)
        if "./setup" in command.text and not self.has_images:
            self.give_images(self.hosts[1 if "m2" in command.text else 0])

    def give_images(self, host: Host) -> None:
        self.has_images = True
        for image in IMAGES:
            with demo_images.archive_of(image, BUILD).open("rb") as archive:
                host.run(*image.import_command(), stdin=archive, check=True)

    def publish_tutorial(self) -> None:
        self.sit_down()
        found = list(blocks("first-application"))
        self.follow_blocks(found[:[block.section for block in found].index("Lose a machine")])


def instances(host: Host) -> list[dict]:
    rows: list[dict] = json.loads(host.ok("faering", "app", "ps", "visits", "--json"))
    return rows


def wait_until_well(host: Host) -> None:
    wait_until("all is well", lambda: host.run("faering", "status", "--check").returncode == 0 and
               {row["state"] for row in instances(host)} == {"running"})


class Visitor:
    """A context in which somebody asks the entrance of `host` for the page, twenty times a second. It ends after a page with a count."""

    def __init__(self, hosts: Hosts, host: Host, patience: float = 10):
        self.hosts, self.host = hosts, host
        self.patience = patience  # seconds for one request
        self.outage = 0.0  # seconds that were spent on requests without a count
        self.has_page = False
        self.ends = threading.Event()
        self.thread = threading.Thread(target=self.visit)
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def gets_page(self) -> bool:
        try:
            with socket.create_connection((self.host.address, 443), self.patience) as plain, self.tls.wrap_socket(plain, server_hostname=NAME) as link:
                link.sendall(f"GET / HTTP/1.1\r\nHost: {NAME}\r\nConnection: close\r\n\r\n".encode())
                with http.client.HTTPResponse(link) as response:
                    response.begin()
                    return bool(re.search(rb"visitor \d", response.read()))
        except (OSError, http.client.HTTPException):
            return False

    def visit(self) -> None:
        with self.hosts.network():
            while not self.ends.is_set():
                begun = time.monotonic()
                self.has_page = self.gets_page()
                self.ends.wait(PAUSE_SECONDS)
                self.outage += 0 if self.has_page else time.monotonic() - begun

    def __enter__(self) -> "Visitor":
        with self.hosts.network():
            wait_until("the page is served", self.gets_page)
        self.thread.start()
        return self

    def __exit__(self, failure: type | None, *_: object) -> None:
        try:
            wait_until("the page is served again", lambda: failure or self.has_page)
        finally:
            self.ends.set()
            self.thread.join()
