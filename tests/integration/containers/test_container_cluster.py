"""The engine's part of the cluster network, on three machines that get hand-made documents."""
import contextlib
import json
import os
import signal
import socket
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import dns_mock
import pytest
from cluster_engines import OUTSIDE, SILENCE_SECONDS, Lab, Member, ask, connect, is_silent, say
from container_networks import FIREWALLS, INPUT, create_network, execute, nft
from engines import Engine
from hosts import wait_until
from released_build import released_fixture  # pylint: disable=unused-import
from stock import Docker
from stores import BUILD

FRONT, WEB1, BLOG1, VAULT, WEB2, BLOG2, WEB3 = "10.210.1.2", "10.210.1.3", "10.210.1.4", "10.210.1.5", "10.210.2.2", "10.210.2.3", "10.210.3.2"
WEB, EMPTY, BLOG = "10.210.128.1", "10.210.128.2", "10.210.128.3"
PORT_80 = {"ExposedPorts": {"80/tcp": {}}}


def publish(port: int) -> dict:
    return {"PortBindings": {"80/tcp": [{"HostPort": str(port)}]}}


@pytest.fixture(name="shared", scope="module")
def make_lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Lab]:
    with Lab(tmp_path_factory.mktemp("lab"), 3, "--store-at-gateway") as lab:
        lab.members = {"front": Member(FRONT, ["shop", "Back"], ["front"]), "web1": Member(WEB1, ["shop"], ["web"]), "blog1": Member(BLOG1, ["blog"]),
                       "vault": Member(VAULT, ["Back"], ["vault"], internal=True), "web2": Member(WEB2, ["shop"], ["web"]),
                       "blog2": Member(BLOG2, ["blog"], ["web"]), "web3": Member(WEB3, ["shop"], ["web"])}
        lab.services = {"web.shop": ["web2"], "empty.shop": [], "web.blog": ["blog2"], "vault.Back": ["vault"]}
        lab.put()
        for name in lab.members:
            lab.run(name, publish(8080) if name == "web1" else {}, **PORT_80)
        lab.serve("outside", lab.outside)
        lab.serve("m1", lab.machine(1))
        lab.serve("m2", lab.machine(2))
        lab.sh(lab.outside, "ip route add 10.210.0.0/16 via 192.0.2.1")
        yield lab


@pytest.fixture(name="lab")
def as_it_was(shared: Lab) -> Iterator[Lab]:
    with shared.changes():
        yield shared


def lead_to(lab: Lab, *instances: str) -> None:
    lab.services["web.shop"] = list(instances)
    lab.put()


def resolve(lab: Lab, asker: str, name: str) -> list[str]:
    return dns_mock.ask(lab.pids[asker], dns_mock.query(name)).addresses


def start_error(engine: Engine, network: str, status: int) -> str:
    name = engine.create("true", host={"NetworkMode": network})
    message = engine.json("POST", f"/containers/{name}/start", status=status)["message"]
    engine.request("DELETE", f"/containers/{name}")
    return message


@contextlib.contextmanager
def steady_requests(pid: int, address: str, port: int = 80) -> Iterator[None]:
    """No new connection fails meanwhile."""
    def keep_asking() -> None:
        while not stop.wait(0.005) or not answers:
            answers.append(ask(pid, address, port))

    stop, answers = threading.Event(), []
    thread = threading.Thread(target=keep_asking)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
    assert [answer for answer in answers if " from " not in answer] == []


# ---- who reaches whom ----

@pytest.mark.parametrize("filters", [0, 1])
def test_members_of_a_network_reach_each_other_and_no_others(lab: Lab, filters: int):
    """With a shared bridge this would depend on br_netfilter."""
    lab.sh(lab.machine(1), f"sysctl -qew net.bridge.bridge-nf-call-iptables={filters}")
    front = lab.pids["front"]
    assert [ask(front, address) for address in (WEB1, WEB2, VAULT)] == [f"{name} from {FRONT}" for name in ("web1", "web2", "vault")]
    assert [ask(front, address) for address in (BLOG1, BLOG2, BLOG, "10.210.2.1", "10.210.9.9")] == 5 * ["refused"]
    assert ask(lab.pids["web1"], VAULT) == ask(lab.pids["blog2"], WEB) == "refused"
    lead_to(lab, "web1")
    assert ask(front, WEB) == f"web1 from {FRONT}"


def test_the_receiver_checks_too(lab: Lab):
    lab.members["blog1"].networks = ["blog", "shop"]
    lab.put(1)
    assert is_silent(lab.pids["blog1"], WEB2)
    lab.put(2)
    assert ask(lab.pids["blog1"], WEB2) == f"web2 from {BLOG1}"
    with connect(lab.pids["blog1"], WEB2) as held:
        lab.members["blog1"].networks = ["blog"]
        lab.put()
        assert say(held) == "reset"


def test_a_member_of_many_networks(lab: Lab):
    lab.members["blog1"].networks = [*(f"n{n}" for n in range(40)), "shop", "shop"]
    lab.put()
    assert ask(lab.pids["blog1"], WEB2) == f"web2 from {BLOG1}" and ask(lab.pids["web2"], BLOG1) == f"blog1 from {WEB2}"
    assert ask(lab.pids["blog1"], BLOG2) == "refused"


def test_a_machine_reaches_all_members_but_no_port_of_another_machine(lab: Lab):
    assert [ask(lab.machine(1), address) for address in (WEB, BLOG, VAULT)] == [f"{name} from 10.210.1.1" for name in ("web2", "blog2", "vault")]
    assert [ask(lab.machine(1), address) for address in (EMPTY, "10.210.1.99", "10.210.2.99")] == 3 * ["refused"]
    assert is_silent(lab.machine(1), "10.210.2.1") and is_silent(lab.machine(2), "10.210.1.1", 8080)


def test_a_container_cannot_send_under_another_address(lab: Lab):
    lab.members["odd"] = Member("10.210.1.9", ["odd"])
    lab.put()
    odd = lab.run("odd")
    with dns_mock.socket_in(lab.pids["web2"], socket.SOCK_DGRAM) as listener:
        listener.bind(("", 81))
        for address in (FRONT, "10.210.1.1"):
            lab.sh(odd, f"ip addr add {address}/32 dev lo")
            with dns_mock.socket_in(odd, socket.SOCK_DGRAM) as sender:
                sender.bind((address, 0))
                sender.sendto(b"other", (WEB2, 81))
        with connect(lab.pids["front"], WEB2, 81, socket.SOCK_DGRAM) as sender:
            sender.send(b"real")
        listener.settimeout(dns_mock.SECONDS)
        assert listener.recv(9) == b"real"


def test_the_way_out_and_the_lack_of_one(lab: Lab):
    vault = lab.pids["vault"]
    assert ask(lab.pids["front"], OUTSIDE) == "outside from 192.0.2.1"
    assert ask(lab.pids["front"], "10.210.1.1") == f"m1 from {FRONT}"
    assert ask(vault, OUTSIDE) == "Network is unreachable"
    lab.sh(vault, "ip route add default via 10.210.1.1")
    assert [ask(vault, *to) for to in ((OUTSIDE, 80), ("10.210.1.1", 80), ("192.0.2.1", 8080))] == 3 * ["refused"]
    lab.sh(vault, "ip route del default")
    with dns_mock.serving(lab.outside, OUTSIDE) as (server,):
        assert resolve(lab, "vault", "ok.test") == [] and not server.seen
        assert resolve(lab, "front", "ok.test") == ["192.0.2.0"]
    assert lab.sh(lab.machine(1), "ip -6 addr show | grep -c faering- || true") == "0\n"


def test_no_store_at_the_gateway(lab: Lab):
    with dns_mock.socket_in(lab.machine(1), socket.SOCK_STREAM) as store:
        store.bind(("127.0.0.1", 2379))
        store.listen()
        assert [ask(lab.pids["front"], gateway, 2379) for gateway in ("10.210.1.1", "172.17.0.1")] == 2 * ["refused"]


def test_nothing_else_reaches_the_range_but_all_reach_a_published_port(lab: Lab):
    engine = lab.engines[1]
    engine.start_container("sleep", "100000", name="bridged", host=publish(8081), **PORT_80)
    bridged = lab.serve("bridged", engine.inspect("bridged")["State"]["Pid"])
    for pid in (lab.outside, bridged):
        assert all(is_silent(pid, address) for address in (WEB1, WEB, "10.210.1.1"))
    assert is_silent(lab.pids["front"], engine.inspect("bridged")["NetworkSettings"]["IPAddress"])
    assert ask(lab.outside, "192.0.2.1", 8080) == f"web1 from {OUTSIDE}"
    assert ask(lab.pids["blog2"], "192.0.2.1", 8080) == "web1 from 192.0.2.2"
    for pid, address in ((lab.machine(1), "127.0.0.1"), (bridged, "192.0.2.1"), (lab.pids["blog1"], "192.0.2.1"), (lab.pids["web1"], "10.210.1.1")):
        assert ask(pid, address, 8080) == "web1 from 10.210.1.1"
    assert ask(lab.machine(1), "192.0.2.1", 8080) == "web1 from 192.0.2.1"
    assert ask(lab.pids["front"], "192.0.2.1", 8081) == "bridged from 172.17.0.1"
    assert lab.sh(lab.machine(2), "echo | busybox nc 2001:db8::1 8080") == "web1 from 10.210.1.1\n"


# ---- services ----

def test_a_service_leads_to_all_its_instances_and_refuses_without_any(lab: Lab):
    lead_to(lab, "web1", "web2", "web3")
    assert {ask(lab.pids["front"], WEB) for _ in range(80)} == {f"web{n} from {FRONT}" for n in (1, 2, 3)}
    lead_to(lab, *10 * ["web1"], "web3")
    wait_until("the last of many is asked", lambda: ask(lab.pids["front"], WEB) == f"web3 from {FRONT}", step=0)
    assert resolve(lab, "front", "empty") == [EMPTY] and ask(lab.pids["front"], EMPTY) == "refused"
    with connect(lab.pids["front"], EMPTY, kind=socket.SOCK_DGRAM) as client:
        assert say(client) == "refused"


def test_a_container_reaches_itself_through_its_service(lab: Lab):
    assert ask(lab.pids["web2"], WEB) == "web2 from 10.210.2.1"


@pytest.mark.variant
def test_changes_lose_no_connection(lab: Lab):
    with connect(lab.pids["front"], WEB) as held, steady_requests(lab.pids["front"], WEB):
        for n in range(10):
            lead_to(lab, "web1", "web3")
            lead_to(lab, *(n + 5) * ["web2"])
        lead_to(lab, "web3")
        assert say(held) == f"web2 from {FRONT}"


def test_flows_to_a_member_end_when_it_goes(lab: Lab):
    front = lab.pids["front"]
    assert lab.sh(front, "cat /proc/sys/net/ipv4/tcp_keepalive_time") == "60\n"
    with connect(front, WEB) as sender, connect(front, WEB) as reader, connect(front, WEB, kind=socket.SOCK_DGRAM) as udp:
        assert (say(sender), say(reader), say(udp)) == (f"web2 from {FRONT}", f"web2 from {FRONT}", "web2")
        lab.services["web.shop"] = ["web3"]
        del lab.members["web2"]
        lab.put(1)
        assert (say(sender), say(udp)) == ("reset", "web3")
        reader.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
        reader.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        with pytest.raises(ConnectionResetError):
            reader.recv(1)


def test_only_udp_leaves_an_instance_that_is_withdrawn(lab: Lab):
    front = lab.pids["front"]
    with connect(front, WEB) as tcp, connect(front, WEB, kind=socket.SOCK_DGRAM) as udp:
        assert (say(tcp), say(udp)) == (f"web2 from {FRONT}", "web2")
        lead_to(lab, "web3")
        assert (say(tcp), say(udp)) == (f"web2 from {FRONT}", "web3")


def test_names(lab: Lab):
    host_name = lab.engines[1].inspect("web1")["Config"]["Hostname"]
    assert [resolve(lab, "front", name) for name in ("web", "WEB.shop", "vault.back", "front")] == [[WEB], [WEB], ["10.210.128.4"], [FRONT]]
    assert [resolve(lab, "web1", name) for name in ("web", "web.shop", "web1", host_name)] == 4 * [[WEB1]]
    assert resolve(lab, "blog1", "web") == [BLOG]
    assert [resolve(lab, "vault", name) for name in ("web", "web.shop", "empty", "web1")] == 4 * [[]]
    assert dns_mock.ask(lab.pids["front"], dns_mock.query("web", dns_mock.AAAA)).code == 0
    assert b"\x03web\x04shop" in dns_mock.ask(lab.pids["front"], dns_mock.query("1.128.210.10.in-addr.arpa", dns_mock.PTR)).records[0]
    assert execute(lab.engines[1], "front", "sh", "-c", "echo | nc web 80").endswith(f"web2 from {FRONT}\n")


# ---- containers ----

def test_a_place_is_for_one_container_of_a_listed_unit(lab: Lab):
    engine = lab.engines[1]
    assert "no place for the unit web2.service on this machine" in start_error(engine, "cluster:web2.service", 404)
    assert "the container front has the place of front.service" in start_error(engine, "cluster:front.service", 409)
    for mode, configs, words in (("cluster:", {}, "needs the name of a unit"), ("cluster:a", {"cluster:b": {}}, "only one unit"),
                                 ("cluster:a", {"cluster:a": {"IPAMConfig": {"IPv4Address": FRONT}}}, "cannot be chosen"),
                                 ("cluster:a", {"cluster:a": {"Aliases": ["web"]}}, "give names with Network=")):
        body = {"Image": "bb", "Cmd": ["true"], "HostConfig": {"NetworkMode": mode}, "NetworkingConfig": {"EndpointsConfig": configs}}
        assert words in engine.json("POST", "/containers/create", body, 400)["message"]
    place = engine.inspect("front")["NetworkSettings"]["Networks"]["cluster:front.service"]
    assert (place["IPAddress"], place["IPPrefixLen"], place["Gateway"]) == (FRONT, 32, "10.210.1.1")
    assert engine.output("sh", "-c", "echo | nc web 80", host={"NetworkMode": "container:front"}) == f"web2 from {FRONT}\n"


def test_both_command_lines(lab: Lab, tmp_path: Path):
    lab.members["job@1"] = Member("10.210.1.9", ["shop"])
    lab.put()
    words = ["run", "--rm", "--network", "cluster:job@1.service", "bb", "sh", "-c", "echo | nc web 80"]
    ours = subprocess.run([BUILD / "src/cli/faering", "containers", *words], env={**os.environ, "DOCKER_HOST": f"unix://{lab.engines[1].socket}"},
                          capture_output=True, text=True, check=True)
    assert ours.stdout.strip() == Docker(lab.engines[1], tmp_path)(*words) == "web2 from 10.210.1.9"


@pytest.mark.parametrize("internal", [False, True])
def test_a_container_in_a_bridge_network_too(lab: Lab, internal: bool):
    engine, network = lab.engines[1], f"side-{internal}"
    lab.members["both"] = Member("10.210.1.9", ["shop"], internal=internal)
    lab.put()
    create_network(engine, network)
    both = lab.run("both", publish(8082), NetworkingConfig={"EndpointsConfig": {network: {}}}, **PORT_80)
    assert (ask(both, WEB), ask(both, OUTSIDE)) == ("web2 from 10.210.1.9", "outside from 192.0.2.1")
    assert ask(lab.outside, "192.0.2.1", 8082) == f"both from {OUTSIDE}"
    assert engine.output("sh", "-c", "echo | nc both 80", host={"NetworkMode": network}).startswith("both from 172.")


def test_a_crashed_container_comes_back_at_its_address(lab: Lab):
    engine = lab.engines[1]
    lab.members["frail"] = Member("10.210.1.9", ["shop"])
    lab.put()
    first = lab.run("frail", {"RestartPolicy": {"Name": "always"}})
    os.kill(first, signal.SIGKILL)
    lab.serve("frail", wait_until("it runs again", lambda: (state := engine.inspect("frail")["State"])["Running"] and state["Pid"] != first and state["Pid"]))
    assert ask(lab.pids["web2"], "10.210.1.9") == f"frail from {WEB2}"
    engine.request("POST", "/containers/frail/stop?t=0")
    assert ask(lab.pids["web2"], "10.210.1.9") == ask(lab.pids["front"], "10.210.1.9") == "refused"


def test_an_address_that_goes_to_another_unit_leaves_the_old_container(lab: Lab):
    lab.members["old"] = Member("10.210.1.9", ["blog"])
    lab.put()
    old = lab.run("old")
    del lab.members["old"]
    lab.members["new"] = Member("10.210.1.9", ["shop"])
    lab.put()
    assert ask(old, WEB) == "Network is unreachable" and "the container old has lost its address" in lab.engines[1].log.read_text()
    lab.run("new")
    lab.remove("old")
    assert ask(lab.pids["web2"], "10.210.1.9") == f"new from {WEB2}"


# ---- the tunnel ----

def test_large_transfers_on_a_narrow_path(lab: Lab):
    assert "mtu 1500" in lab.sh(lab.pids["front"], "ip link show eth0")
    lab.sh(lab.outside, "ip link set port1 mtu 1400")
    try:
        assert len(ask(lab.pids["front"], WEB, line="300000")) == len(ask(lab.pids["web2"], FRONT, line="300000")) == 300000
        with connect(lab.pids["front"], WEB, kind=socket.SOCK_DGRAM, seconds=SILENCE_SECONDS) as client:
            wait_until("the sender has learnt the path's MTU", lambda: say(client, 3000 * "x") == "web2")
    finally:
        lab.sh(lab.outside, "ip link set port1 mtu 1500")


def test_peers_come_go_and_move_without_disturbing_others(lab: Lab):
    with steady_requests(lab.pids["front"], WEB):
        key = lab.keys.pop(3)
        lab.put(1)
        assert lab.state(3)["silent"] == ["m1"] and is_silent(lab.pids["web3"], FRONT)
        lab.keys[3], lab.addresses[3] = key, "192.0.2.33"
        lab.sh(lab.machine(3), "ip addr flush dev eth0 to 192.0.2.0/24; ip addr add 192.0.2.33/24 dev eth0")
        try:
            lab.put(1)
            assert ask(lab.pids["front"], WEB3) == f"web3 from {FRONT}"
        finally:
            lab.sh(lab.machine(3), "ip addr add 192.0.2.3/24 dev eth0")


@pytest.mark.variant
@pytest.mark.parametrize("deaf", [1, 2])
def test_each_machine_begins_a_handshake_if_the_others_is_lost(tmp_path: Path, deaf: int):
    with Lab(tmp_path) as lab:
        for n, engine in lab.engines.items():
            engine.json("PUT", "/faering/network", {**lab.document(n), "peers": []})
        # The first byte of a message is its type, and 1 begins a handshake.
        nft(lab.engines[deaf], f"table inet deaf {{ chain input {{ {INPUT} udp dport 2372 @th,64,8 1 drop; }}; }}")
        lab.put()
        wait_until("they have a session", lambda: int(lab.engines[deaf].run("wg", "show", lab.tunnel(deaf), "latest-handshakes").stdout.split()[1]))


def test_machines_with_ipv6_addresses(tmp_path: Path):
    lab = Lab(tmp_path)
    lab.addresses = {n: f"2001:db8::{n}" for n in lab.addresses}
    with lab:
        assert "[2001:db8::2]:2372" in lab.engines[1].run("wg", "show", lab.tunnel(1), "endpoints").stdout
        lab.members = {"front": Member(FRONT, ["shop"]), "web2": Member(WEB2, ["shop"], ["web"])}
        lab.services = {"web.shop": ["web2"]}
        lab.put()
        for name in lab.members:
            lab.run(name)
        lab.settings["mtu"] = 1200  # as fleet makes it of such a link
        lab.sh(lab.machine(1), "ip link set eth0 mtu 1280")
        lab.put()
        wait_until("the route follows", lambda: "mtu 1200" in lab.sh(lab.pids["front"], "ip route"))
        with connect(lab.pids["front"], WEB, kind=socket.SOCK_DGRAM) as client:
            assert say(client, 1471 * "x") == "web2"
        assert len(ask(lab.pids["front"], WEB, line="300000")) == len(ask(lab.pids["web2"], FRONT, line="300000")) == 300000


def test_the_port_and_the_mtu_change(lab: Lab):
    with dns_mock.socket_in(lab.machine(1), socket.SOCK_DGRAM) as other:
        other.bind(("", 2373))
        assert "another program uses UDP port 2373" in lab.refusal(1, 400, port=2373, mtu=1400)
    assert ask(lab.pids["front"], WEB) == f"web2 from {FRONT}" and "mtu 1280" in lab.sh(lab.machine(1), f"ip link show {lab.tunnel(1)}")
    lab.settings |= {"port": 2373, "mtu": 1400}
    lab.put()
    assert ask(lab.pids["front"], WEB) == f"web2 from {FRONT}" and "mtu 1400" in lab.sh(lab.machine(1), f"ip link show {lab.tunnel(1)}")


def wireguard_go(engine: Engine) -> list[int]:
    def is_one(pid: int) -> bool:
        with contextlib.suppress(OSError):
            return Path(f"/proc/{pid}/comm").read_text() == "wireguard-go\n"
        return False
    return [pid for pid in engine.left_on_host() if is_one(pid)]


@pytest.mark.variant
@pytest.mark.parametrize("end", [Engine.kill, Engine.stop])
def test_traffic_goes_on_while_the_engine_is_away(lab: Lab, end):
    programs = wireguard_go(lab.engines[1])
    with connect(lab.pids["front"], WEB) as held, steady_requests(lab.pids["front"], WEB), steady_requests(lab.pids["web2"], FRONT), \
            steady_requests(lab.outside, "192.0.2.1", 8080):
        end(lab.engines[1])
        assert ask(lab.pids["front"], WEB) == f"web2 from {FRONT}"
        with connect(lab.pids["front"], "127.0.0.11", 53, socket.SOCK_DGRAM, SILENCE_SECONDS) as look_up:
            assert say(look_up) == "silence"  # a refusal would make the client give up
        lab.engines[1].start()
        assert say(held) == f"web2 from {FRONT}"
    assert resolve(lab, "front", "web") == [WEB] and ask(lab.outside, "192.0.2.1", 8080) == f"web1 from {OUTSIDE}"
    assert lab.state(1) == {"key": lab.keys[1], "tunnel": "wireguard-go" if programs else "kernel", "silent": []}
    assert wireguard_go(lab.engines[1]) == programs and "has the place" in start_error(lab.engines[1], "cluster:front.service", 409)


def test_wireguard_go_is_started_again_and_nothing_leaks_meanwhile(lab: Lab):
    engine = lab.engines[1]
    if not wireguard_go(engine):
        pytest.skip("this kernel has WireGuard")
    for is_away in (True, False):
        [pid] = wireguard_go(engine)
        assert "faering-containers/shims-" in Path(f"/proc/{pid}/cgroup").read_text() and os.getsid(pid) != os.getsid(engine.process.pid)
        if is_away:
            engine.kill()
        os.kill(pid, signal.SIGKILL)
        wait_until("it has ended", lambda pid=pid: pid not in wireguard_go(engine))
        if is_away:
            nft(lab.engines[1], "table netdev leaks { chain out { type filter hook egress device eth0 priority 0; ip daddr 10.210.0.0/16 counter; }; }")
            assert is_silent(lab.pids["front"], WEB) and is_silent(lab.machine(1), WEB2)
            assert "counter packets 0 " in nft(engine, "list table netdev leaks")
            engine.start()
        assert ask(lab.pids["front"], WEB) == f"web2 from {FRONT}"


# ---- the rules ----

def generation(engine: Engine) -> int:
    """The kernel counts the transactions. Asking for the number in this way takes one."""
    return int(engine.run("nft", "--echo", "--handle", "add table ip count; delete table ip count").stdout.split("generation ")[1].split()[0])


def test_a_change_writes_only_what_differs(lab: Lab):
    def table() -> list[dict]:
        return [one for one in json.loads(lab.engines[1].run("nft", "-j", "list table ip faering-cluster-networks").stdout)["nftables"] if "rule" in one]

    rules, before = table(), generation(lab.engines[1])
    lab.put()
    assert generation(lab.engines[1]) == before + 1
    lab.members["more"] = Member("10.210.1.9", ["shop", "other"])
    lead_to(lab, "web1", "more")
    assert generation(lab.engines[1]) == before + 3 and table() == rules


@pytest.mark.variant
def test_a_large_cluster(lab: Lab):
    for n in range(1000):
        lab.members[f"u{n}"] = Member(f"10.210.{1 + n % 5}.{20 + n // 5}", [f"n{n}", "all"])
    lab.services |= {f"{name}.n{n}": [f"u{n}"] for n in range(1000) for name in "abc"}
    lab.members["front"].networks = ["shop", "all"]
    lab.put()
    assert ask(lab.run("u996"), FRONT) == "front from 10.210.2.219"
    assert ask(lab.pids["front"], lab.service("c.n996")) == f"u996 from {FRONT}" and ask(lab.pids["web1"], "10.210.2.219") == "refused"
    assert resolve(lab, "u996", "c") == [lab.service("c.n996")]


@pytest.mark.parametrize("firewall", FIREWALLS)
def test_rules_come_back_and_pass_a_firewall(lab: Lab, firewall: str):
    engine = lab.engines[1]
    closed = f"table inet host {{ chain input {{ {INPUT} policy drop; ct state established accept; udp dport 2372 accept; }}; }}"
    try:
        nft(engine, f"flush ruleset; {FIREWALLS[firewall].replace('RULES', f'ip daddr {WEB3} reject;')}; {closed}")
        wait_until("the engine has added its rules", lambda: nft(engine, "list ruleset").count("faering containers faering-*") == 3)
        assert (ask(lab.pids["front"], WEB), ask(lab.pids["web2"], FRONT)) == (f"web2 from {FRONT}", f"front from {WEB2}")
        assert ask(lab.pids["front"], BLOG1) == ask(lab.pids["front"], WEB3) == "refused"
        assert ask(lab.outside, "192.0.2.1", 8080) == f"web1 from {OUTSIDE}" and lab.state(2)["silent"] == []
    finally:
        nft(engine, "flush ruleset")
        wait_until("the engine's tables are back", lambda: "faering-cluster-published" in nft(engine, "list tables"))


def test_a_firewall_stays_closed_until_the_table_that_guards_the_network_is_back(lab: Lab):
    """While another program owns a table of that name, the engine cannot write its own. A second flush during a repair has the same effect."""
    engine, firewall = lab.engines[1], FIREWALLS["nftables.conf"].replace("RULES", "")
    try:
        with subprocess.Popen(engine.inside("nft", "-i"), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as owner:
            print(f"flush ruleset; add table ip faering-cluster-networks {{ flags owner; }}; {firewall}", file=owner.stdin, flush=True)
            wait_until("the firewall lets the bridge through", lambda: '"faering containers"' in nft(engine, "list ruleset"))
            assert "faering containers faering-*" not in nft(engine, "list ruleset")
        wait_until("the firewall lets the cluster through", lambda: "faering containers faering-*" in nft(engine, "list ruleset"))
        assert ask(lab.pids["front"], WEB) == f"web2 from {FRONT}"
    finally:
        nft(engine, "add table inet filter; delete table inet filter")


# ---- the document ----

def test_a_bad_document_changes_nothing(lab: Lab):
    assert "has format 2" in lab.refusal(1, 400, format=2)
    assert "members[0]" in lab.refusal(1, 400, members=[{"address": "10.210.1.1", "networks": []}])
    message = lab.refusal(1, 400, range="172.16.0.0/12", blocks=["172.16.1.0/24"], peers=[], members=[], services=[])
    assert "overlaps this machine's route to 172." in message and "faering cluster network --range CIDR" in message
    assert ask(lab.pids["front"], WEB) == f"web2 from {FRONT}"


def test_a_later_overlap_is_reported_and_stops_no_change(lab: Lab):
    lab.sh(lab.machine(1), "ip addr add 10.210.77.1/32 dev eth0")
    try:
        lead_to(lab, "web3")
        assert "overlaps this machine's address 10.210.77.1 on eth0" in lab.state(1)["problem"]
    finally:
        lab.sh(lab.machine(1), "ip addr del 10.210.77.1/32 dev eth0")


def alone(start: str = "10.210", block: int = 1) -> dict:
    return {"format": 1, "range": f"{start}.0.0/16", "port": 2372, "mtu": 1280, "blocks": [f"{start}.{block}.0/24", f"{start}.0.0/24"], "peers": [],
            "members": [{"address": f"{start}.0.2", "networks": ["n"], "unit": "a.service"}], "services": []}


@pytest.mark.variant
def test_the_life_of_a_document(tmp_path: Path):
    def address() -> str:
        return engine.output("sh", "-c", "ip -o -4 addr show eth0", host={"NetworkMode": "cluster:a.service"}).split()[3]

    def ours() -> str:
        return engine.run("sh", "-c", "ip -o -4 addr | grep -o 'faering-wg.* inet [^ ]*'; ip route | grep -o '.* dev faering-wg'").stdout

    with Engine(tmp_path, host="mkdir /dev/net") as engine:
        engine.json("GET", "/faering/network", status=404)
        assert "no place for the unit a.service" in start_error(engine, "cluster:a.service", 404)
        assert engine.run("sh", "-ec", "mount --bind /dev/null /usr/bin/wg").returncode == 0
        assert "install the package wireguard-tools" in engine.json("PUT", "/faering/network", alone(), 500)["message"]
        assert "cluster" not in nft(engine, "list tables") and not list(engine.state.glob("cluster*"))
        assert engine.run("sh", "-ec", "umount /usr/bin/wg; mknod /dev/net/tun c 10 200").returncode == 0
        key = engine.json("PUT", "/faering/network", alone())["key"]
        assert (engine.state / "cluster-network.key").stat().st_mode & 0o777 == 0o600 and address() == "10.210.0.2/32"

        engine.start_container("sleep", "100000", name="stays", host={"NetworkMode": "cluster:a.service"})
        engine.json("PUT", "/faering/network", alone(block=5))
        assert ours().split()[2:] == ["10.210.5.1/32", "10.210.0.0/16", "dev", "faering-wg"] and "lost" not in engine.log.read_text()
        engine.json("PUT", "/faering/network", alone("172.18"))
        assert ours().split()[2:] == ["172.18.1.1/32", "172.18.0.0/16", "dev", "faering-wg"] and address() == "172.18.0.2/32"
        create_network(engine, "next")
        assert engine.json("GET", "/networks/next")["IPAM"]["Config"][0]["Subnet"] == "172.19.0.0/16"
        inside = {"Name": "inside", "IPAM": {"Config": [{"Subnet": "172.18.9.0/24"}]}}
        assert "the cluster network's range" in engine.json("POST", "/networks/create", inside, 400)["message"]

        engine.request("DELETE", "/containers/stays?force=1")
        assert engine.stop() == 0
        assert engine.run("sh", "-ec", "ip link del $(ip -o link | grep -o 'faering-wg[0-9a-f]*'); nft flush ruleset").returncode == 0  # as a boot does
        wait_until("wireguard-go has ended", lambda: not wireguard_go(engine))
        engine.start()
        assert engine.json("GET", "/faering/network")["key"] == key and address() == "172.18.0.2/32"

        engine.json("DELETE", "/faering/network", status=204)
        assert ours() == "" and "cluster" not in nft(engine, "list tables") and not (engine.state / "cluster-network.json").exists()
        wait_until("wireguard-go has ended", lambda: not wireguard_go(engine))


@pytest.mark.full
def test_a_fall_back_to_the_last_release(released: Path, tmp_path: Path):
    with Lab(tmp_path) as lab:
        engine = lab.engines[1]
        lab.members = {"front": Member(FRONT, ["shop"]), "web1": Member(WEB1, ["shop"]), "web2": Member(WEB2, ["shop"])}
        lab.services = {"web.shop": ["web2"]}
        lab.put()
        for name in lab.members:
            lab.run(name)
        engine.request("POST", "/containers/web1/stop?t=0")
        engine.stop()
        engine.build = released
        engine.start()
        engine.json("GET", "/faering/network", status=404)
        assert engine.inspect("front")["State"]["Running"] and engine.output("echo", "works") == "works\n"
        assert "cluster:web1.service not found" in engine.json("POST", "/containers/web1/start", status=404)["message"]
        engine.stop()
        engine.build = BUILD
        engine.start()
        engine.json("POST", "/containers/web1/start", status=204)
        for name in ("front", "web1"):
            assert execute(engine, name, "sh", "-c", "echo | nc web 80").endswith(f"web2 from {lab.members[name].address}\n")
