"""Ranges of thousands of ports, and what a fall-back does with them and with new kinds of networks."""
import resource
import socket
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_networks import BRIDGE, create_network, on_network, subnets
from dns_mock import SECONDS, socket_in
from dockerd import BOTH_ENGINES
from engines import Engine
from hosts import wait_until
from released_build import released_fixture  # pylint: disable=unused-import
from stores import BUILD

FILES = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 16000)


def ports(numbers: range, protocol: str = "udp", address: str = "", **host: object) -> dict:
    """As the docker command sends a range."""
    return {"ExposedPorts": {f"{port}/{protocol}": {} for port in numbers},
            "host": {"PortBindings": {f"{port}/{protocol}": [{"HostIp": address, "HostPort": str(port)}] for port in numbers}, **host}}


@pytest.fixture(name="engine")
def make_engine(tmp_path: Path) -> Iterator[Engine]:
    with Engine(tmp_path) as engine:
        resource.prlimit(engine.process.pid, resource.RLIMIT_NOFILE, (FILES, FILES))
        yield engine


def arrives(engine: Engine, id: str, port: int, address: str = "127.0.0.1") -> bool:
    with socket_in(engine.inspect(id)["State"]["Pid"], socket.SOCK_DGRAM) as inside:
        inside.bind(("", port))
        inside.settimeout(SECONDS)
        engine.run("bash", "-c", f"echo hello >/dev/udp/{address}/{port}")
        return inside.recv(100) == b"hello\n"


@pytest.mark.variant
def test_thousands_of_published_ports(engine: Engine):
    """The engine then has descriptors above 1023, at which libnftables aborts."""
    create_network(engine, "n")
    id = engine.start_container("sleep", "1000", **ports(range(10000, 13000), NetworkMode="n"))
    assert arrives(engine, id, 10000) and arrives(engine, id, 12999) and arrives(engine, id, 12998, "::1")
    assert engine.inspect(id)["NetworkSettings"]["Ports"]["12999/udp"] == [{"HostIp": address, "HostPort": "12999"} for address in ("0.0.0.0", "::")]
    assert len(engine.json("GET", "/containers/json")[0]["Ports"]) == 6000
    status, data = engine.request("POST", f"/containers/{engine.create('true', **ports(range(12999, 13001)))}/start")
    assert status == 500 and b"12999 failed: port is already allocated" in data

    status, data = engine.request("POST", f"/containers/{engine.create('true', **ports(range(20000, 24000)))}/start")
    assert status == 500 and b"cannot publish 7000 ports on this machine, because the engine may open only" in data
    engine.start_page_server(**ports(range(80, 2000), "tcp", "127.0.0.1"))
    assert engine.run("busybox", "nc", "-w", "5", "127.0.0.1", "80").stdout == "page\n"


def test_hundreds_of_udp_clients_over_ipv6_get_their_replies(engine: Engine):
    id = engine.start_container("sleep", "1000", **ports(range(53, 54)))
    program = """if True:
        import socket
        clients = [socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) for _ in range(400)]
        for number, client in enumerate(clients):
            client.sendto(b"%d" % number, ("::1", 53))
            input()
        assert [client.recv(9) for client in clients] == [b"%d" % number for number in range(400)]"""
    with socket_in(engine.inspect(id)["State"]["Pid"], socket.SOCK_DGRAM) as inside:
        inside.bind(("", 53))
        inside.settimeout(SECONDS)
        with subprocess.Popen(engine.inside("timeout", str(SECONDS), sys.executable, "-c", program), stdin=subprocess.PIPE, bufsize=0) as clients:
            questions = []
            for _ in range(400):
                questions.append(inside.recvfrom(9))
                clients.stdin.write(b"\n")
            for data, source in questions:
                inside.sendto(data, source)
    assert clients.returncode == 0


@pytest.mark.full
def test_a_record_of_any_size_is_read_again(engine: Engine):
    id = engine.create("true", **ports(range(10000, 29900)))
    assert (engine.state / f"containers/{id}/config.json").stat().st_size < 4096
    engine.stop()
    engine.start()
    assert len(engine.inspect(id)["HostConfig"]["PortBindings"]) == 19900


@pytest.mark.full
@pytest.mark.parametrize("kind", BOTH_ENGINES["params"], ids=BOTH_ENGINES["ids"])
def test_all_ports_can_be_exposed(tmp_path: Path, kind: type[Engine]):
    with kind(tmp_path) as engine:
        id = engine.start_container("sleep", "1000", ExposedPorts=ports(range(1, 65536))["ExposedPorts"])
        assert len(engine.inspect(id)["NetworkSettings"]["Ports"]) == len(engine.json("GET", "/containers/json")[0]["Ports"]) == 65535


@pytest.mark.full
def test_what_is_new_waits_during_a_fall_back(engine: Engine, released: Path):
    def names(kind: str) -> set[str]:
        return {row.get("Name") or row["Names"][0][1:] for row in engine.json("GET", f"/{kind}")} - {"bridge", "host", "none"}

    new = {"apart": {"Options": {BRIDGE + "enable_icc": "false"}}, "private": {"Options": {BRIDGE + "host_binding_ipv4": "127.0.0.1"}},
           "small": subnets("10.20.0.0/30"), "six": subnets("fd01::/112")}
    for name, wish in {**new, "plain": {"Options": {BRIDGE + "enable_icc": "1"}}}.items():
        create_network(engine, name, **wish)
    script = ("sh", "-c", "cat /mine; echo kept >/mine")
    waiting = {"many": ports(range(10000, 12000)), "exposed": {"ExposedPorts": ports(range(1, 9000))["ExposedPorts"]}, "inside": on_network("private")}
    for name, how in {**waiting, "few": ports(range(80, 90), NetworkMode="plain")}.items():
        engine.wait(engine.start_container(*script, name=name, **how))
    engine.create("true", name="large", **ports(range(10000, 29900), AutoRemove=True))
    taken = engine.json("GET", "/networks/apart")["IPAM"]["Config"][0]["Subnet"]

    engine.stop()
    engine.build = released
    engine.start()
    assert names("networks") == {"plain"} and names("containers/json?all=1") == {"inside", "few"}
    assert engine.request("POST", "/containers/inside/start")[0] == 404
    engine.json("POST", "/containers/few/start", status=204)
    engine.wait("few")
    second = create_network(engine, "apart", **subnets(taken))
    engine.run("nft", "table ip filter { chain FORWARD { type filter hook forward priority 0; ip saddr 10.2.0.2 drop; }; }")
    wait_until("the release has put its rules on top", lambda: "faering containers" in engine.run("nft", "list", "ruleset").stdout)
    engine.kill()

    engine.build = BUILD
    engine.start()
    resource.prlimit(engine.process.pid, resource.RLIMIT_NOFILE, (FILES, FILES))
    assert "faering containers" not in engine.run("nft", "list", "ruleset").stdout
    assert names("networks") == {*new, "plain"} and names("containers/json?all=1") == {*waiting, "few", "large"}
    assert engine.json("GET", "/networks/apart")["Id"] == second and "another one has its subnet" in engine.log.read_text()
    for name in waiting:
        engine.json("POST", f"/containers/{name}/start", status=204)
        engine.wait(name)
        assert engine.logs(name)[0] == b"kept\n"
