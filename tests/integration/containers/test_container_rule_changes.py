"""No new connection fails while the engine rewrites its rules. docs/decisions/network-rules.md says how one could."""
import contextlib
import json
import socket
import struct
import threading
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from cluster_engines import SECONDS, Lab, Member, ask, outcome
from container_networks import create_network, nft
from dns_mock import enter_network, socket_in
from engines import Engine
from released_build import released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = pytest.mark.variant

MACHINE, FRONT, WEB = "192.0.2.1", "10.210.1.2", "10.210.128.1"
PORT = 81
PUBLISHED = {"cluster:web.service": 8080, "bridge": 8081, "own": 8082}


def publish(network: str, port: int) -> dict:
    return {"host": {"NetworkMode": network, "PortBindings": {f"{PORT}/tcp": [{"HostPort": str(port)}]}}, "ExposedPorts": {f"{PORT}/tcp": {}}}


@contextlib.contextmanager
def listening(engine: Engine, network: str) -> Iterator[int]:
    """A container in which the kernel answers handshakes. Clients send no data, so nothing waits to be accepted."""
    pid = engine.inspect(engine.start_container("sleep", "100000", **publish(network, PUBLISHED[network])))["State"]["Pid"]
    with socket_in(pid, socket.SOCK_STREAM) as listener:
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_DEFER_ACCEPT, SECONDS)
        listener.bind(("", PORT))
        listener.listen()
        yield pid


@contextlib.contextmanager
def busy_client(pid: int, address: str, *ports: int) -> Iterator[None]:
    """Connects without a pause, because a gap in the rules can be as short as a microsecond."""
    def connect_once(port: int) -> str:
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # its port is free at once
            client.settimeout(SECONDS)
            try:
                client.connect((address, port))
            except OSError as error:
                return f"{outcome(error)} at {address}:{port}"
        return "connected"

    def keep_connecting() -> None:
        enter_network(pid)
        while not stop.is_set() or not outcomes:
            outcomes.update(map(connect_once, ports))

    stop, outcomes = threading.Event(), Counter()
    with ThreadPoolExecutor(1) as thread:
        work = thread.submit(keep_connecting)
        try:
            yield
        finally:
            stop.set()
        work.result()
    assert list(outcomes) == ["connected"], outcomes


@pytest.fixture(name="lab")
def make_lab(tmp_path: Path) -> Iterator[Lab]:
    with Lab(tmp_path, 1) as lab, contextlib.ExitStack() as stack:
        lab.members = {"front": Member(FRONT, ["shop"]), "web": Member("10.210.1.3", ["shop"]), "next": Member("10.210.1.4", ["shop"])}
        lab.services = {"web.shop": ["web"]}
        lab.put()
        lab.run("front")
        create_network(lab.engines[1], "own", EnableIPv6=True)
        pids = [stack.enter_context(listening(lab.engines[1], network)) for network in PUBLISHED]
        lab.serve("web", pids[0])
        yield lab


@contextlib.contextmanager
def undisturbed(lab: Lab) -> Iterator[None]:
    """A table that is made again costs a connection only now and then, but it always gets a new handle."""
    def tables() -> list[dict]:
        return [json.loads(lab.sh(pid, "nft -j list tables")) for pid in (lab.machine(1), lab.pids["front"])]

    before = tables()
    with busy_client(lab.pids["front"], WEB, PORT), busy_client(lab.outside, MACHINE, *PUBLISHED.values()):
        yield
    assert tables() == before


def test_the_engine_restarts(lab: Lab):
    lab.engines[1].start_container("false", host={"RestartPolicy": {"Name": "always"}})
    with undisturbed(lab):
        for end in (Engine.stop, Engine.kill):
            end(lab.engines[1])
            lab.engines[1].start()


def test_other_containers_publish_ports(lab: Lab):
    with undisturbed(lab):
        for network in ("cluster:next.service", "bridge", "own"):
            lab.engines[1].output("true", **publish(network, 9000))
    assert "tcp . 9000" not in nft(lab.engines[1], "list ruleset")


def test_instances_and_networks_change(lab: Lab):
    with undisturbed(lab):
        for n in range(30):
            lab.services["web.shop"] = (7, 1, 12)[n % 3] * ["web"]
            lab.members["front"].networks = ["shop", "other"] if n % 2 else ["other", "shop"]
            lab.put()


def test_a_start_closes_what_is_no_longer_meant(lab: Lab):
    engine = lab.engines[1]
    engine.stop()
    nft(engine, f"add element ip faering ports {{ tcp . 9000 : 172.17.0.2 . {PORT} }}; "
                "add element ip faering-cluster-networks machines { 10.210.77.1 }")
    engine.start()
    assert ask(lab.outside, MACHINE, 9000) == "refused" and "10.210.77.1" not in nft(engine, "list ruleset")


def test_a_map_that_is_used_again_has_no_old_elements(lab: Lab):
    lab.members["front"].networks = [*"abcd", "shop"]
    lab.put()
    assert ask(lab.pids["front"], WEB) == f"web from {FRONT}"
    lab.members["front"].networks = ["a"]
    lab.put()
    lab.members["next"].networks = [*"vwxyz"]
    lab.put()
    assert ask(lab.pids["front"], WEB) == "refused"


def test_tables_of_another_shape_are_made_again(lab: Lab):
    engine = lab.engines[1]
    engine.stop()
    for table in nft(engine, "list tables").splitlines():
        nft(engine, f"delete {table}")
        nft(engine, f"{table} {{ chain output {{ type filter hook input priority 5; policy drop; }}; "
                    "chain forward { type filter hook input priority 5; }; }")
    engine.start()
    with undisturbed(lab):
        assert "policy drop" not in nft(engine, "list ruleset")


@pytest.mark.full
def test_an_upgrade_from_the_last_release(released: Path, tmp_path: Path):
    with Engine(tmp_path) as engine:
        engine.stop()
        engine.build = released
        engine.start()
        create_network(engine, "own")
        with listening(engine, "bridge"), listening(engine, "own"), busy_client(engine.holder.pid, "127.0.0.1", PUBLISHED["bridge"], PUBLISHED["own"]):
            engine.stop()
            engine.build = BUILD
            engine.start()
