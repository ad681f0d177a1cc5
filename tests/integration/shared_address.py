"""An address of the entrance on hosts with systemd, and a visitor outside them who uses it.

    add_address(hosts[0])                       # after a name was published
    visitor = Visitor(hosts, "shop.test")
    visitor.wait()                              # the body of the first good answer
    with visitor.keeps_asking("/write?{number}") as answers:
        cut_power(holder(hosts))
"""
import contextlib
import http.client
import http.server
import itertools
import json
import socket
import ssl
import threading
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from hosts import NET, SWITCH_ADDRESS, Host, Hosts, run, wait_until
from stores import ROOT

ADDRESS = f"{NET}.50"
UNIT = "faering-keepalived.service"
ROUTED = "203.0.113.7"
COMMAND = ("faering", "entrance", "address")


def add_address(voter: Host, address: str = ADDRESS, *options: str) -> str:  # pylint: disable=keyword-arg-before-vararg
    wait_until("the entrance runs", lambda: "serving" in voter.run("faering", "entrance", "show").stdout)
    return voter.ok("faering", "entrance", "address", "add", address, *options)


def holders(hosts: Iterable[Host], address: str = ADDRESS) -> list[Host]:
    """Those that are on, and whose kernels have the address."""
    return [host for host in hosts if host.leader and run(*host.hosts.inside("ip", "-n", host.name, "address", "show", "to", address)).stdout]


def holder(hosts: Iterable[Host], address: str = ADDRESS) -> Host:
    """Waits until exactly one of these has it."""
    return wait_until(f"one machine has {address}", lambda: len(found := holders(hosts, address)) == 1 and found[0])


def cut_power(host: Host) -> None:
    """With pull_plug() alone, the host's kernel would go on answering for the address."""
    host.cut()
    host.pull_plug()


def restore_power(host: Host) -> None:
    host.reset_kernel()
    host.power_on()


class Answer(NamedTuple):
    number: int
    sent: float  # by time.monotonic()
    received: float
    body: str


class Visitor:
    """Asks for a published name by HTTPS from the switch, with a new connection each time."""

    def __init__(self, hosts: Hosts, name: str, address: str = ADDRESS, seconds: float = 3) -> None:
        self.hosts, self.name, self.address, self.seconds = hosts, name, address, seconds
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def ask(self, path: str = "/", method: str = "GET") -> str | None:
        """The body if the status is 200."""
        with contextlib.suppress(OSError, http.client.HTTPException), contextlib.closing(http.client.HTTPConnection(self.name)) as connection:
            with self.hosts.network():
                connection.sock = socket.create_connection((self.address, 443), self.seconds)
            connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=self.name)
            connection.request(method, path)
            with connection.getresponse() as response:
                return response.read().decode() if response.status == 200 else None
        return None

    def wait(self, path: str = "/") -> str:
        return wait_until(f"{self.name} answers at {self.address}", lambda: self.ask(path))

    @contextlib.contextmanager
    def keeps_asking(self, path: str = "/", method: str = "GET", interval: float = 0.1) -> Iterator[list[Answer]]:
        """Begins a request at each interval, also while earlier ones wait. The list grows by the good answers."""
        answers: list[Answer] = []
        ended = threading.Event()

        def ask_once(number: int) -> None:
            sent = time.monotonic()
            body = self.ask(path.format(number=number), method)
            if body is not None:
                answers.append(Answer(number, sent, time.monotonic(), body))

        def ask_on() -> None:
            for number in itertools.takewhile(lambda _: not ended.wait(interval), itertools.count()):
                pool.submit(ask_once, number)

        with ThreadPoolExecutor(max_workers=100) as pool:
            asking = pool.submit(ask_on)
            try:
                yield answers
            finally:
                ended.set()
                asking.result()


def publish_shop(voter: Host) -> None:
    voter.write("/root/shop.service", "[Service]\nExecStart=/bin/busybox httpd -f -p 8000 -h /etc\n[X-Fleet]\nGlobal=true\nPublish=shop.test 8000\n")
    voter.ok("faering", "fleet", "start", "/root/shop.service")


def visit(hosts: Hosts, address: str = ADDRESS) -> None:
    Visitor(hosts, "shop.test", address).wait("/hostname")


def settle(hosts: Hosts, address: str = ADDRESS) -> tuple[Host, list[Host]]:
    """Waits until all machines compete and nothing is wrong. Returns the holder and the others."""
    def show() -> dict:
        return json.loads(hosts[0].run("faering", "entrance", "show", "--json").stdout or "{}")

    def is_well() -> bool:
        shown = show()
        return [one["state"] for one in shown.get("machines", [])] == ["serving"] * len(hosts) and all(
            len(one["holders"]) == 1 and not one["awaited"] + one["problems"] and one.get("claim", "done") == "done" for one in shown["addresses"])
    wait_until(lambda: str(show()), is_well)
    wait_until("keepalived runs everywhere", lambda: all(host.path("/run/faering/address/vrrp.pid").exists() for host in hosts))
    first = holder(hosts, address)
    return first, [host for host in hosts if host is not first]


def refusal(host: Host, *words: str) -> str:
    done = host.run(*COMMAND, *words)
    assert done.returncode != 0, done.stdout
    return done.stderr


@contextlib.contextmanager
def hanging(host: Host, unit: str) -> Iterator[None]:
    host.ok("systemctl", "kill", "-s", "STOP", unit)
    try:
        yield
    finally:
        host.ok("systemctl", "kill", "-s", "CONT", unit)


@contextlib.contextmanager
def cloud(hosts: Hosts) -> Iterator[tuple[list[Host], set[Host]]]:
    """A provider that routes an address to whoever asks, and on the first host the example script for it, as Windows saves it.
    Gives the machines whose claims it has carried out, and a set of those that it refuses."""
    claims, refused = [], set()

    class Provider(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:  # pylint: disable=invalid-name
            host = hosts[int(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["server"][1:]) - 1]
            admits = host not in refused and self.headers["Authorization"] == "Bearer s3cret"
            if admits:
                run(*hosts.inside("ip", "route", "replace", self.path.split("/")[2], "via", host.address))
                claims.append(host)
            self.send_response(200 if admits else 403)
            self.end_headers()

    with hosts.network():
        server = http.server.HTTPServer((SWITCH_ADDRESS, 0), Provider)
    script = (ROOT / "data/examples/claim-address.sh").read_text().replace("https://api.provider.example", f"http://{SWITCH_ADDRESS}:{server.server_port}")
    for host in hosts:  # as a provider's own tool is installed, with its settings
        host.write("/usr/local/bin/provider-token", '#!/bin/sh\ncat "$HOME/.provider"\n', 0o755)
        host.write("/root/.provider", "s3cret\n")
    script = script.replace("<<'END'", "<<END").replace("YOUR-TOKEN", "$(provider-token)")
    hosts[0].write("/root/claim", "\ufeff" + script.replace("\n", "\r\n"))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield claims, refused
    finally:
        server.shutdown()
        server.server_close()
