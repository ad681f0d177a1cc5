"""Engines on one switch, with hand-made documents of the cluster network in place of fleet.

Machine N has the address 192.0.2.N and the block 10.210.N.0/24, and the switch itself is the world outside, at 192.0.2.100. Containers only sleep.
Their servers and clients are threads of the test, with sockets in their namespaces.
"""
import contextlib
import json
import socket
import subprocess
import threading
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from dns_mock import socket_in
from engines import Engine
from hosts import wait_until

OUTSIDE = "192.0.2.100"
SECONDS = 20
SILENCE_SECONDS = 0.5  # only where nothing may come
WITH_TUN = "mkdir /dev/net; mknod /dev/net/tun c 10 200"
MACHINE = WITH_TUN + """
echo 0 >/proc/sys/net/ipv4/ip_forward; echo 0 >/proc/sys/net/ipv4/icmp_ratelimit
echo nameserver {outside} >/run/resolv.conf; mount --bind /run/resolv.conf /etc/resolv.conf
ip link add eth0 type veth peer name port{n} netns {switch}; nsenter -n -t {switch} ip link set port{n} master switch up
ip addr add 192.0.2.{n}/24 dev eth0; ip addr add 2001:db8::{n}/64 dev eth0 nodad; ip link set eth0 up; ip route add default via {outside}
"""


class Server:
    """At port 80. Over TCP it answers a number with so many bytes, and any other line with its name and the client's address. Over UDP it sends its name."""

    def __init__(self, pid: int, name: str):
        self.name = name
        self.tcp, self.udp = socket_in(pid, socket.SOCK_STREAM), socket_in(pid, socket.SOCK_DGRAM)
        self.tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.tcp.bind(("", 80))
        self.tcp.listen(128)
        self.udp.bind(("", 80))
        self.open = [self.tcp, self.udp]
        self.threads = [threading.Thread(target=serve) for serve in (self.serve_tcp, self.serve_udp)]
        for thread in self.threads:
            thread.start()

    def serve_tcp(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, (client, _) = self.tcp.accept()
                self.open.append(connection)
                threading.Thread(target=self.talk, args=(connection, client), daemon=True).start()

    def talk(self, connection: socket.socket, client: str) -> None:
        with contextlib.suppress(OSError), connection, connection.makefile("rb") as lines:
            for line in lines:
                connection.sendall((b"x" * int(line) if line.strip().isdigit() else f"{self.name} from {client}".encode()) + b"\n")

    def serve_udp(self) -> None:
        while (got := self.udp.recvfrom(9999))[0]:
            with contextlib.suppress(OSError):
                self.udp.sendto(self.name.encode(), got[1])

    def close(self) -> None:
        for one in self.open:
            with contextlib.suppress(OSError):  # the UDP socket is not connected, but its reader wakes up
                one.shutdown(socket.SHUT_RDWR)
        for thread in self.threads:
            thread.join()
        self.tcp.close()
        self.udp.close()


def connect(pid: int, address: str, port: int = 80, kind: int = socket.SOCK_STREAM, seconds: float = SECONDS) -> socket.socket:
    with contextlib.ExitStack() as stack:
        client = stack.enter_context(socket_in(pid, kind))
        client.settimeout(seconds)
        client.connect((address, port))
        stack.pop_all()
        return client


def outcome(error: OSError) -> str:
    return {TimeoutError: "silence", ConnectionRefusedError: "refused", ConnectionResetError: "reset"}.get(type(error), error.strerror)


def say(client: socket.socket, line: str = "who") -> str:
    """The answer, or what went wrong."""
    try:
        client.sendall(line.encode() + b"\n")
        if client.type == socket.SOCK_DGRAM:
            return client.recv(99).decode()
        with client.makefile() as lines:
            return lines.readline().strip()
    except OSError as error:
        return outcome(error)


def ask(pid: int, address: str, port: int = 80, line: str = "who", seconds: float = SECONDS) -> str:
    try:
        with connect(pid, address, port, seconds=seconds) as client:
            return say(client, line)
    except OSError as error:
        return outcome(error)


def is_silent(pid: int, address: str, port: int = 80) -> bool:
    return ask(pid, address, port, seconds=SILENCE_SECONDS) == "silence"


@dataclass
class Member:
    """The unit NAME.service. Its address says which machine it is on."""
    address: str
    networks: list[str]
    names: list[str] = field(default_factory=list)
    internal: bool = False
    calls_as: str = ""

    @property
    def machine(self) -> int:
        return int(self.address.split(".")[2])


class Lab:
    """A context; what it made is gone after it. Change `members`, `services` and the rest, and call put()."""

    def __init__(self, folder: Path, machines: int = 2, *options: str):
        self.folder, self.count, self.options = folder, machines, options
        self.stack = contextlib.ExitStack()
        self.outside = 0  # a process there
        self.engines: dict[int, Engine] = {}
        self.keys: dict[int, str] = {}
        self.addresses = {n: f"192.0.2.{n}" for n in range(1, machines + 1)}
        self.settings = {"format": 1, "range": "10.210.0.0/16", "port": 2372, "mtu": 1280}
        self.members: dict[str, Member] = {}
        self.services: dict[str, list[str]] = {}  # "NAME.NETWORK", and the names of the instances. The first has the address 10.210.128.1
        self.servers: dict[str, Server] = {}
        self.pids: dict[str, int] = {}

    def __enter__(self) -> "Lab":
        with contextlib.ExitStack() as stack:
            script = f"ip link set lo up; ip link add switch type bridge; ip addr add {OUTSIDE}/24 dev switch; ip link set switch up; echo; exec sleep 100000"
            switch = stack.enter_context(subprocess.Popen(["unshare", "-n", "sh", "-ec", script], stdout=subprocess.PIPE))
            stack.callback(switch.kill)
            assert switch.stdout.readline()
            self.outside = switch.pid
            for n in self.addresses:
                (self.folder / f"m{n}").mkdir()
                engine = Engine(self.folder / f"m{n}", *self.options, host=MACHINE.format(n=n, switch=switch.pid, outside=OUTSIDE))
                self.engines[n] = stack.enter_context(engine)
            stack.callback(lambda: [server.close() for server in self.servers.values()])
            for n, engine in self.engines.items():
                self.keys[n] = engine.json("PUT", "/faering/network", self.document(n))["key"]
            self.put()
            self.wait_for_tunnels()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self.stack.close()

    def service(self, name: str) -> str:
        number = list(self.services).index(name) + 1
        return f"10.210.{128 + number // 256}.{number % 256}"

    def document(self, n: int) -> dict:
        def member(name: str, one: Member) -> dict:
            own = {"unit": f"{name}.service", "names": one.names, "internal": one.internal}
            return {"address": one.address, "networks": one.networks, "callsAs": one.calls_as, **(own if one.machine == n else {})}

        peers = [{"name": f"m{p}", "key": key, "address": self.addresses[p], "blocks": [f"10.210.{p}.0/24"]} for p, key in self.keys.items() if p != n]
        services = [{"address": f"10.210.{128 + number // 256}.{number % 256}", "name": name.split(".")[0], "network": name.split(".")[1],
                     "instances": [self.members[one].address for one in instances]} for number, (name, instances) in enumerate(self.services.items(), 1)]
        return {**self.settings, "blocks": [f"10.210.{n}.0/24"], "peers": peers, "members": [member(*one) for one in self.members.items()],
                "services": services}

    def put(self, *machines: int) -> None:
        for n in machines or self.engines:
            assert self.engines[n].json("PUT", "/faering/network", self.document(n)) == {"key": self.keys[n]}

    def refusal(self, n: int, status: int, **changes: object) -> str:
        return self.engines[n].json("PUT", "/faering/network", {**self.document(n), **changes}, status)["message"]

    def state(self, n: int) -> dict:
        return self.engines[n].json("GET", "/faering/network")

    def wait_for_tunnels(self) -> None:
        for n in self.engines:
            wait_until(f"m{n} hears all others", lambda n=n: self.state(n)["silent"] == [])

    def machine(self, n: int) -> int:
        """A process in its network namespace."""
        return self.engines[n].holder.pid

    def sh(self, pid: int, script: str) -> str:
        done = subprocess.run(["nsenter", "-n", "-t", str(pid), "sh", "-ec", script], capture_output=True, text=True, timeout=SECONDS, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def tunnel(self, n: int) -> str:
        return next(link["ifname"] for link in json.loads(self.sh(self.machine(n), "ip -j link")) if link["ifname"].startswith("faering-wg"))

    def serve(self, name: str, pid: int) -> int:
        if name in self.servers:
            self.servers.pop(name).close()
        self.servers[name], self.pids[name] = Server(pid, name), pid
        return pid

    def run(self, name: str, host: dict | None = None, **config: object) -> int:
        """Starts a member's container, with a server in it."""
        engine = self.engines[self.members[name].machine]
        engine.start_container("sleep", "100000", name=name, host={"NetworkMode": f"cluster:{name}.service", **(host or {})}, **config)
        return self.serve(name, engine.inspect(name)["State"]["Pid"])

    def remove(self, name: str) -> None:
        self.servers.pop(name).close()
        del self.pids[name]
        for engine in self.engines.values():
            engine.request("DELETE", f"/containers/{name}?force=1")

    @contextlib.contextmanager
    def changes(self) -> Iterator[None]:
        """Afterwards the documents are as before, and the containers that were started meanwhile are gone."""
        members = {name: Member(**vars(one)) for name, one in self.members.items()}
        before = members, dict(self.services), dict(self.settings), dict(self.keys), dict(self.addresses)
        servers = set(self.servers)
        try:
            yield
        finally:
            for name in set(self.servers) - servers:
                self.remove(name)
            self.members, self.services, self.settings, self.keys, self.addresses = before
            self.put()
