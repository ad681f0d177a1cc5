"""An address of the entrance on hosts with systemd, and a visitor outside them who uses it.

    add_address(hosts[0])                       # after a name was published
    visitor = Visitor(hosts, "shop.test")
    visitor.wait()                              # the body of the first good answer
    with visitor.keeps_asking("/write?{number}") as answers:
        cut_power(holder(hosts))
"""
import contextlib
import http.client
import itertools
import socket
import ssl
import threading
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from hosts import NET, Host, Hosts, run, wait_until

ADDRESS = f"{NET}.50"
UNIT = "faering-keepalived.service"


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
