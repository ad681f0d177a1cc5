"""Options and sizes of networks. With `full` the same is asked of dockerd, which has given the expected values."""
import contextlib
import socket
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_networks import BRIDGE, LAN, NETWORK, addresses, ask_from_lan, create_network, execute, on_network, subnets
from dns_mock import socket_in
from dockerd import BOTH_ENGINES
from engines import Engine

# Most machines have not loaded br_netfilter.
HOST = LAN.format(n=1) + """ip address add 10.1.0.9/24 dev up1
file=/proc/sys/net/bridge/bridge-nf-call-iptables; [ ! -e $file ] || echo 0 >$file"""


@pytest.fixture(name="shared", scope="module", **BOTH_ENGINES)
def make_engine(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with request.param(tmp_path_factory.mktemp("engine"), host=HOST) as engine:
        yield engine


@pytest.fixture(name="engine")
def emptied(shared: Engine) -> Iterator[Engine]:
    yield shared
    for row in shared.json("GET", "/containers/json?all=1"):
        shared.request("DELETE", f"/containers/{row['Id']}?force=1")
    assert shared.request("POST", "/networks/prune", timeout=600)[0] == 200


def test_a_bridge_keeps_its_hardware_address(engine: Engine):
    """Containers remember it as their gateway's."""
    def address() -> str:
        return engine.run("ip", "-br", "link", "show", "steady").stdout.split()[2]

    create_network(engine, "n", Options={BRIDGE + "name": "steady"})
    before = address()
    engine.start_container("sleep", "1000", **on_network("n"))
    assert address() == before


@pytest.mark.parametrize("internal", [False, True])
def test_containers_without_icc_do_not_reach_each_other(engine: Engine, internal: bool):
    create_network(engine, "n", Options={BRIDGE + "enable_icc": "false"}, Internal=internal, **subnets("10.30.0.0/24"))
    engine.start_page_server(name="web", host={"NetworkMode": "n", "PortBindings": {"80/tcp": [{"HostPort": "8080"}]}}, ExposedPorts={"80/tcp": {}})
    said = engine.output("sh", "-c", "nc -w 1 web 80; ip route add 10.30.0.2 via 10.30.0.1 && echo routed; nc -w 1 web 80",
                         host={"NetworkMode": "n", "CapAdd": ["NET_ADMIN"]})
    assert "routed" in said and "page" not in said and "bad address" not in said
    assert engine.run("busybox", "nc", "-w", "5", "10.30.0.2", "80").stdout == "page\n"
    if not internal:
        assert engine.output("nc", "-w", "5", "10.1.0.1", "8080", **on_network("n")) == ask_from_lan(engine, 1, "10.1.0.1", 8080) == "page\n"


@pytest.mark.parametrize(("binding", "shown"), [("127.0.0.1", ["127.0.0.1"]), ("::1", ["::1"]), ("0.0.0.0", ["0.0.0.0", "::"])])
def test_ports_without_an_address_get_that_of_the_network(engine: Engine, binding: str, shown: list[str]):
    create_network(engine, "n", Options={BRIDGE + "host_binding_ipv4": binding})
    bindings = {"80/tcp": [{"HostPort": "8080"}], "81/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8081"}]}
    id = engine.start_page_server(host={"NetworkMode": "n", "PublishAllPorts": True, "PortBindings": bindings},
                                  ExposedPorts={f"{port}/tcp": {} for port in (80, 81, 82)})
    ports = engine.inspect(id)["NetworkSettings"]["Ports"]
    assert [[one["HostIp"] for one in ports[f"{port}/tcp"]] for port in (80, 81, 82)] == [shown, ["0.0.0.0"], shown]
    assert engine.run("busybox", "nc", "-w", "5", "::1" if ":" in binding else "127.0.0.1", "8080").stdout == "page\n"
    assert ask_from_lan(engine, 1, "10.1.0.1", 8080) == ("page\n" if binding == "0.0.0.0" else "")


def test_ports_follow_the_network_that_they_go_by(engine: Engine):
    create_network(engine, "open")
    create_network(engine, "private", Options={BRIDGE + "host_binding_ipv4": "127.0.0.1"})
    id = engine.start_page_server(host={"NetworkMode": "open", "PortBindings": {"80/tcp": [{"HostPort": "8080"}]}}, ExposedPorts={"80/tcp": {}})
    engine.json("POST", "/networks/private/connect", {"Container": id})
    engine.json("POST", "/networks/open/disconnect", {"Container": id})
    assert engine.run("busybox", "nc", "-w", "5", "127.0.0.1", "8080").stdout == "page\n"
    assert ask_from_lan(engine, 1, "10.1.0.1", 8080) == ""


@contextlib.contextmanager
def telling_addresses(engine: Engine) -> Iterator[None]:
    """The machine 10.1.0.2 tells one client at port 7000 where it came from."""
    def tell() -> None:
        connection, (address, _) = server.accept()
        with connection:
            connection.sendall(address.encode())
    with socket_in(f"/proc/{engine.holder.pid}/root/run/netns/lan1", socket.SOCK_STREAM) as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        server.bind(("10.1.0.2", 7000))
        server.listen()
        server.settimeout(20)
        thread = threading.Thread(target=tell)
        thread.start()
        yield
        thread.join()


@pytest.mark.parametrize(("options", "source"), [({}, "10.1.0.1"), ({NETWORK + "host_ipv4": "10.1.0.9"}, "10.1.0.9"),
                                                 ({BRIDGE + "enable_ip_masquerade": "false"}, "10.31.0.2")])
def test_the_address_that_containers_go_out_under(engine: Engine, options: dict[str, str], source: str):
    create_network(engine, "n", Options=options, **subnets("10.31.0.0/24"))
    with telling_addresses(engine):
        assert engine.output("nc", "-w", "5", "10.1.0.2", "7000", **on_network("n")) == source


def test_links_are_counted_for_each_prefix(engine: Engine):
    create_network(engine, "n", Options={NETWORK + "container_iface_prefix": "lan", NETWORK + "driver.mtu": "1400"})
    id = engine.start_container("sleep", "1000", **on_network("n"))
    engine.json("POST", "/networks/bridge/connect", {"Container": id})
    assert execute(engine, id, "cat", "/sys/class/net/lan0/mtu", "/sys/class/net/eth0/mtu").count("00\n") == 2
    assert "1400" in execute(engine, id, "cat", "/sys/class/net/lan0/mtu")


def test_wrong_values_are_named(engine: Engine):
    for key in ("enable_icc", "host_binding_ipv4"):
        status, data = engine.request("POST", "/networks/create", {"Name": "n", "Options": {BRIDGE + key: "no"}})
        assert status == 400 and f"failed to parse {BRIDGE}{key} value" in data.decode()


@pytest.mark.variant
@pytest.mark.parametrize(("wish", "gateway", "address", "full"), [
    (subnets("10.20.0.0/30"), "10.20.0.1", "10.20.0.2", True), (subnets("10.21.0.0/31"), "10.21.0.0", "10.21.0.1", True),
    (subnets("fd01::/112"), "fd01::1", "fd01::2", False), (subnets("fd02::/126"), "fd02::1", "fd02::2", False),
    (subnets("fd05::/64", IPRange="fd05::1:0/112", Gateway="fd05::1:0"), "fd05::1:0", "fd05::1:1", False),
])
def test_small_subnets(engine: Engine, wish: dict, gateway: str, address: str, full: bool):
    create_network(engine, "n", **wish)
    id = engine.start_page_server(**on_network("n"))
    shown = engine.inspect(id)["NetworkSettings"]["Networks"]["n"]
    assert gateway in (shown["Gateway"], shown["IPv6Gateway"]) and address in (shown["IPAddress"], shown["GlobalIPv6Address"])
    assert f" {address}/" in execute(engine, id, "ip", "address")
    status, data = engine.request("POST", f"/containers/{engine.create('true', **on_network('n'))}/start")
    assert (status, b"no available IPv4 addresses" in data) == ((500, True) if full else (204, False))


def test_no_subnet_is_given_out_twice_and_a_container_joins_all(engine: Engine):
    name = "x" * 200
    id = engine.start_container("sleep", "1000", name=name)
    for number in range(30):
        create_network(engine, f"{name}{number}")
        engine.json("POST", f"/networks/{name}{number}/connect", {"Container": name})
    status, data = engine.request("POST", "/networks/create", {"Name": "n"})
    assert status == 404 and b"could not find an available, non-overlapping IPv4 address pool" in data
    assert len(set(addresses(engine, id).values())) == 31
    assert execute(engine, id, "sh", "-c", "ip -4 address | grep -c global").endswith("31\n")


@pytest.mark.full
def test_hundreds_of_networks(tmp_path: Path):
    with Engine(tmp_path, "--store-at-gateway") as engine:
        for number in range(260):
            create_network(engine, f"n{number}", **subnets(f"10.{100 + number // 256}.{number % 256}.0/24"))
        id = engine.start_page_server(host={"NetworkMode": "n259", "PortBindings": {"80/tcp": [{"HostPort": "8080"}]}})
        assert engine.run("busybox", "nc", "-w", "5", "127.0.0.1", "8080").stdout == "page\n"
        engine.kill()
        engine.start()
        assert len(engine.json("GET", "/networks")) == 263
        engine.request("DELETE", f"/containers/{id}?force=1")
        engine.kill()  # a stop would remove one bridge after the other
