"""Each route of each daemon limits its body, and neither a refused body nor the worst one within the limit takes much memory.

The daemons run under a cap on their writable memory, and their peak of resident memory is checked as well.
"""
import contextlib
import http.client
import io
import json
import os
import re
import resource
import socket
import ssl
import subprocess
import tarfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from certificates import Authority
from engines import Engine
from fleets import Machine, wait_for
from hosts import wait_until
from machines import Machines
from sanitizers import SANITIZED
from stores import BUILD, ROOT, Cluster, Store, free_ports

KIB, MIB, GIB = 1 << 10, 1 << 20, 1 << 30
SMALL = 64 * KIB
CAP = 192 * MIB  # writable memory on top of what the daemon has mapped when it is ready
PEAK = 100 * MIB
needs_root = pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes namespaces")


def objects(size: int) -> bytes:
    """The JSON array of at most `size` bytes that takes the most memory."""
    return b"[" + b"{}," * ((size - 4) // 3) + b"{}]"


def fields(count: int) -> dict:
    """The object with `count` values in it that takes the most memory."""
    return {f"{number:x}": {} for number in range(count)}


def compact(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


@dataclass
class Daemon:
    """A port or a socket of a process that the test has started."""
    pid: int
    address: int | Path
    context: ssl.SSLContext | None = None

    def open(self) -> socket.socket:
        if isinstance(self.address, int):
            plain = socket.create_connection(("127.0.0.1", self.address), timeout=60)
            return self.context.wrap_socket(plain, server_hostname="localhost") if self.context else plain
        local = socket.socket(socket.AF_UNIX)
        local.settimeout(60)
        local.connect(str(self.address))
        return local

    def exchange(self, route: str, framing: str, body: bytes = b"", kind: str = "application/json") -> tuple[int, str]:
        with self.open() as connection:
            connection.sendall(f"{route} HTTP/1.1\r\nHost: localhost\r\nContent-Type: {kind}\r\n{framing}\r\n\r\n".encode() + body)
            answer = http.client.HTTPResponse(connection, method=route.split()[0])
            answer.begin()
            with answer:
                return answer.status, answer.read().decode()

    def send(self, route: str, body: bytes, kind: str = "application/json") -> tuple[int, str]:
        return self.exchange(route, f"Content-Length: {len(body)}", body, kind)

    def figure(self, name: str) -> int:
        return int(Path(f"/proc/{self.pid}/status").read_text().split(f"{name}:")[1].split()[0]) * KIB

    def check_limit(self, route: str, limit: int, status: int = 413, words: str = "") -> None:
        """One byte more is refused before it is sent, and in a chunked body that never ends."""
        answers = [self.exchange(route, f"Content-Length: {limit + 1}")]
        if limit < GIB:
            answers.append(self.exchange(route, "Transfer-Encoding: chunked", b"%x\r\n" % (limit + 1) + b" " * (limit + 1) + b"\r\n"))
        for got, text in answers:
            assert got == status and (route.startswith("HEAD") or (words or f"{route} takes at most {limit} bytes") in text), (route, got, text)

    def check_values(self, route: str, limit: int, values: int) -> None:
        status, text = self.send(route, objects(limit))
        assert status == 413 and f"takes at most {values} JSON values" in text, (route, status, text)
        status, text = self.send(route, compact(fields(values - 1)))
        assert status not in (413, 500, 503), (route, status, text)


@contextlib.contextmanager
def capped(daemon: Daemon) -> Iterator[Daemon]:
    """The cap is not on address space: glibc reserves up to 128 MiB of that when a thread first allocates, at a moment of chance.
    Sanitizers need far more memory, and keep what was freed."""
    if not SANITIZED:
        resource.prlimit(daemon.pid, resource.RLIMIT_DATA, (daemon.figure("VmData") + CAP, resource.RLIM_INFINITY))
    yield daemon
    print(f"peak of {Path(f'/proc/{daemon.pid}/comm').read_text().strip()}: {daemon.figure('VmHWM') // MIB} MiB")
    assert SANITIZED or daemon.figure("VmHWM") < PEAK


def each_method(paths: list[str]) -> list[str]:
    return [f"{method} {path}" for path in paths for method in ("GET", "PUT", "POST", "PATCH", "DELETE")]


def check_store(store: Daemon) -> None:
    paths = re.findall(r'^ +\{"(/\S+)", (?:true|false), \w+\}', (ROOT / "src/store/api/api.c").read_text(), re.M)
    assert "/v2/members" in paths
    for route in each_method([*paths, "/v2/keys/a", "/v2/keys/discovery/token/member", "/v2/config/local/proxy", "/unknown"]):
        if re.match("(PUT|POST) /v2/keys/", route):
            store.check_limit(route, 10 * MIB, 400, '{"errorCode":210,"message":"Invalid POST form","cause":"http: POST too large"')
        elif route in ("PUT /v2/auth/users", "PUT /v2/auth/roles"):
            store.check_limit(route, MIB)
            store.check_values(f"{route}/name", MIB, 16384)
        else:
            store.check_limit(route, SMALL)
    status, text = store.send("POST /v2/members", b'{"peerURLs":' + objects(9_000_000) + b"}")
    assert status == 413 and "takes at most 65536 bytes" in json.loads(text)["message"]
    assert store.send("POST /v2/members", objects(SMALL))[0] == 400
    keys = [f"/some/long/path/of/an/application/{number}" for number in range(1024)]
    assert store.send("PUT /v2/auth/roles/many", compact({"role": "many", "permissions": {"kv": {"read": keys, "write": keys}}}))[0] == 201


def check_largest_value(store: Daemon) -> None:
    """Under the cap, but not within PEAK: the value is also in the log, the tree and the answer."""
    assert store.send("PUT /v2/keys/large", b"value=".ljust(10 * MIB, b"x"), "application/x-www-form-urlencoded")[0] == 201


def test_store_with_its_ports_for_members_and_metrics(tmp_path: Path) -> None:
    metrics = free_ports(1)[0]
    with Cluster(tmp_path, 1, ["--listen-metrics-urls", f"http://127.0.0.1:{metrics}"]) as cluster:
        store = cluster.stores[0]
        with capped(Daemon(store.process.pid, store.client)) as clients:
            for route in each_method(["/members", "/faering/v1/members", "/v2/keys/a"]):
                Daemon(clients.pid, store.peer).check_limit(route, SMALL)
            for route in each_method(["/metrics", "/health", "/v2/keys/a"]):
                Daemon(clients.pid, metrics).check_limit(route, SMALL)
            check_store(clients)
        check_largest_value(clients)


def test_proxy(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1) as cluster:
        proxy = Store(tmp_path, "proxy", *free_ports(2), f"m0={cluster.stores[0].peer_url}", ["--proxy", "on"], False)
        cluster.left.append(proxy)
        proxy.start()
        proxy.wait_ready()
        with capped(Daemon(proxy.process.pid, proxy.client)) as daemon:
            check_store(daemon)
        check_largest_value(daemon)


def test_max_request_bytes_lowers_all_limits_of_the_store(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1, ["--max-request-bytes", "2048"]) as cluster:
        for route in ("PUT /v2/keys/a", "POST /v2/members", "PUT /v2/auth/users/a"):
            Daemon(cluster.stores[0].process.pid, cluster.stores[0].client).check_limit(route, 2048)


def check_fleet(api: Daemon) -> None:
    large = {"PUT /fleet/v1/units/a.service": (8 * MIB, 80000), "PUT /v1-alpha/units/a.service": (8 * MIB, 80000),
             "PATCH /fleet/v1/machines": (MIB, 10000), "PATCH /v1-alpha/machines": (MIB, 10000),
             "PUT /faering/v1/rolls/a.service": (8 * MIB, 80000), "POST /faering/v1/plan": (8 * MIB, 200000),
             "PUT /faering/v1/applications/a": (MIB, 80000), "PUT /faering/v1/application-versions/a@1": (3 * MIB, 200000),
             "PUT /faering/v1/trials/a.service": (8 * MIB, 80000),
             "POST /faering/v1/copy-archive": (MIB, 80000), "POST /faering/v1/copy-intake": (MIB, 80000),
             "POST /faering/v1/files/a": (10 * MIB, 80000), "POST /faering/v1/verify": (8 * MIB, 1000)}
    known = re.findall(r'^ +\{"(\S*)", "(\S+)", \.handle = fleet_', (ROOT / "src/fleet/api/api.c").read_text(), re.M)
    assert ("/fleet/v1", "units") in known
    paths = [f"{prefix}/{name}{'/a.service' if name in ('units', 'rolls', 'trials') else ''}" for prefix, name in known]
    for route in each_method([*paths, "/unknown"]):
        api.check_limit(route, large[route][0] if route in large else SMALL)
    for route, (limit, values) in large.items():
        api.check_values(route, limit, values)
    options = [{"section": "Service", "name": "Environment", "value": f"NAME_{number}=" + "&" * 30} for number in range(16000)]
    as_go_writes_it = json.dumps({"desiredState": "inactive", "options": options}).replace("&", "\\u0026").encode()
    assert api.send("PUT /fleet/v1/units/large.service", as_go_writes_it) == (201, "")


@pytest.mark.variant
def test_fleet_with_its_port_for_logs(tmp_path: Path) -> None:
    logs = free_ports(1)[0]
    with Cluster(tmp_path, 1) as cluster:
        machine = Machine(tmp_path, 1, cluster.stores[0].url, 30, "fake", extra=("--serve-logs", f"http://127.0.0.1:{logs}"))
        machine.start()
        try:
            wait_for("it has registered", lambda: machine.id in machine.ok("list-machines", "--full"))
            assert machine.process
            with capped(Daemon(machine.process.pid, machine.socket)) as api:
                for route in each_method(["/fleet/v1/units/a.service", "/faering/v1/logs/a.service", "/faering/v1/plan"]):
                    Daemon(api.pid, logs).check_limit(route, SMALL)
                check_fleet(api)
        finally:
            machine.kill()


def archive(files: dict[str, bytes]) -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    return data.getvalue()


def check_documents_inside_of_bodies(api: Daemon) -> None:
    many = objects(4 * MIB - KIB)
    profile = {"Image": "bb", "Cmd": ["true"], "HostConfig": {"SecurityOpt": [f"seccomp={many.decode()}"]}}
    assert "SecurityOpt is longer than" in api.send("POST /containers/create", compact(profile))[1]
    assert "more than 65536 JSON values" in api.send("POST /images/load", archive({"manifest.json": many}))[1]
    listed = compact([{"Config": "config.json", "Layers": []}])
    assert "more than 140000 JSON values" in api.send("POST /images/load", archive({"manifest.json": listed, "config.json": many}))[1]
    assert "at most 65536 values" in api.send("POST /build", archive({"Dockerfile": b"FROM bb\nCMD " + many}))[1]


def grpc_refusal(api: Daemon, method: str, length: int) -> bytes:
    """Announces a message by HTTP/2, and returns the type and the payload of the frame that ends the call."""
    def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
        return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload

    head = {":method": "POST", ":scheme": "http", ":path": method, ":authority": "localhost", "content-type": "application/grpc"}
    block = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode() for name, value in head.items())
    with api.open() as connection, connection.makefile("rb") as answer:
        connection.sendall(b"POST /grpc HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n\r\n")
        while answer.readline() != b"\r\n":
            pass
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(1, 4, 1, block) +
                           frame(0, 0, 1, b"\0" + length.to_bytes(4, "big")))
        while True:
            start = answer.read(9)
            payload = answer.read(int.from_bytes(start[:3], "big"))
            if start[3] == 3 or (start[3] == 1 and start[4] & 1):  # a reset, or the trailers
                return start[3:4] + payload


@pytest.mark.variant
@needs_root
def test_engine_with_buildkit_and_its_port_for_images(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MALLOC_ARENA_MAX", "1")  # each further arena reserves 64 MiB of the capped address space
    known = re.findall(r'^ +\{"([A-Z]+)", "(\S+)", ', (ROOT / "src/containers/api/routes.c").read_text(), re.M)
    large = ["POST /containers/create", "POST /containers/one/exec", "POST /commit", "POST /networks/create", "POST /volumes/create"]
    archives = ["PUT /containers/one/archive", "POST /images/load", "POST /build", "POST /faering/confined/build"]
    limits = dict.fromkeys(large, 4 * MIB) | dict.fromkeys(archives, 1024 * GIB) | {"PUT /faering/network": 8 * MIB}
    images = tmp_path / "images.sock"
    assert len(known) > 60
    with Engine(tmp_path, "--serve-images", f"unix://{images}") as engine:
        assert engine.process
        engine.create("true", name="one")
        with capped(Daemon(engine.process.pid, engine.socket)) as api:
            for route in [*(f"{method} {re.sub('[*]+', 'one', path)}" for method, path in known), "POST /unknown"]:
                api.check_limit(route.replace(" ", " /v1.41"), limits.get(route, SMALL))
            api.check_limit("POST /images/create?fromSrc=-", 1024 * GIB, words=f"at most {1024 * GIB} bytes")
            for route in each_method(["/v2/", "/v2/bb/manifests/latest", "/metrics"]):
                Daemon(api.pid, images).check_limit(route, SMALL)
            for route in large:
                api.check_values(route, 4 * MIB, 100000 if route == "POST /containers/create" else 65536)
            api.check_values("PUT /faering/network", 8 * MIB, 250000)
            check_documents_inside_of_bodies(api)
            for method, limit in (("Info", SMALL), ("Status", SMALL), ("Prune", SMALL), ("Solve", 16 * MIB)):
                assert b"\x018" in grpc_refusal(api, f"/moby.buildkit.v1.Control/{method}", limit + 1), method  # RESOURCE_EXHAUSTED
            engine.create("true", Env=[f"NAME_{number}={'x' * 1000}" for number in range(1000)], Labels={"large": "x" * 60000})
            engine.create("true", ExposedPorts={f"{port}/tcp": {} for port in range(1, 4097)})


@contextlib.contextmanager
def served(port: int, *command: str | Path) -> Iterator[int]:
    """The process of a daemon that listens at `port`."""
    with subprocess.Popen(command) as process:
        def listens() -> bool:
            assert process.poll() is None
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0
        try:
            wait_until("it listens", listens)
            yield process.pid
        finally:
            process.kill()


def test_lock_server_of_updates() -> None:
    port = free_ports(1)[0]
    with served(port, BUILD / "src/host/update/faering-update", "fleetlock", "--listen", f"http://127.0.0.1:{port}") as pid, \
            capped(Daemon(pid, port)) as daemon:
        for route in each_method(["/v1/pre-reboot", "/v1/steady-state"]):
            daemon.check_limit(route, 4 * KIB)


def test_join_server(tmp_path: Path) -> None:
    port, authority = free_ports(1)[0], Authority(tmp_path)
    context = ssl.create_default_context(cafile=authority.cert)
    with Cluster(tmp_path, 1) as cluster, \
            served(port, BUILD / "src/cluster/faering-join", "--listen", f"https://127.0.0.1:{port}", "--store", cluster.stores[0].url,
                   *authority.issue("machine").flags(), "--ca-file", authority.cert, "--ca-key-file", authority.key) as pid, \
            capped(Daemon(pid, port, context)) as daemon:
        for route in each_method(["/v1/join", "/v1/authority"]):
            daemon.check_limit(route, SMALL)
        assert daemon.send("POST /v1/join", objects(SMALL))[0] == 400


def owner_of(path: Path) -> int:
    """The process that listens at a unix socket."""
    with Daemon(0, path).open() as connection:
        return int.from_bytes(connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)[:4], "little")


@needs_root
def test_local_machines_and_their_first_process(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as machines:
        control = machines.directory / "control.sock"
        init = Path(f"/proc/{machines.status()['m1']['pid']}/root/run/faering/init.sock")
        with capped(Daemon(owner_of(control), control)) as daemon:
            for route in each_method([f"/faering/v1/{path}" for path in ("machines", "machines/m2", "machines/m1/off", "forwards", "down")]):
                if route == "POST /faering/v1/machines/m2":
                    daemon.check_limit(route, MIB, words="a cloud-config can have at most 1 MiB")
                else:
                    daemon.check_limit(route, SMALL)
        with capped(Daemon(owner_of(init), init)) as daemon:
            for route in each_method(["/faering/v1/units", "/faering/v1/units/a.service/start"]):
                daemon.check_limit(route, SMALL)
