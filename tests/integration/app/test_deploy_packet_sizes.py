"""Packet sizes follow the machines' routes, also while containers run. Only m1's link is narrow, so m2 cannot see that."""
import json
import os
import shlex

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = [pytest.mark.variant, pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")]

SERVES = "head -c 300000 /dev/zero >/file; httpd -h /"
# It answers each datagram with its size.
RECEIVER = """
import os, socket
own = socket.socket(type=socket.SOCK_DGRAM)
own.bind(("", 7000))
if os.fork() == 0:
    os.setsid()
    os.closerange(0, 3)
    while True:
        data, sender = own.recvfrom(9999)
        own.sendto(b"%d" % len(data), sender)
"""
# It sends one datagram that just fits a link of 1500, and never repeats it.
SENDER = """
import socket, sys
own = socket.socket(type=socket.SOCK_DGRAM)
own.settimeout(2)
own.sendto(bytes(1472), (sys.argv[1], 7000))
print(own.recv(99).decode())
"""
FRAGMENTS = "awk '/^Ip: [0-9]/ { print $20 }' /proc/net/snmp"
HOMES = {"sizes.one.1": "m1", "sizes.two.1": "m2", "bridged": "m1"}
OUTSIDE = "10.66.0.12"


def python_in(two, container, script, *arguments):
    line = shlex.join(["python3", "-c", script, *arguments])
    return two.run(HOMES[container], "sh", "-c", f"nsenter -n -t $(docker inspect -f '{{{{.State.Pid}}}}' {container}) {line}").stdout.strip()


def download(two, container, url):
    return two.sh(HOMES[container], f"docker exec {container} sh -c 'timeout 10 wget -qO- {url}/file | wc -c'").strip()


def tunnels(two):
    return [int(two.sh(machine, "ip -o link | sed -n 's/.*faering-wg.* mtu \\([0-9]*\\).*/\\1/p'")) for machine in two.names]


def route_sizes(two, container):
    routes = two.sh(HOMES[container], f"nsenter -n -t $(docker inspect -f '{{{{.State.Pid}}}}' {container}) ip -j route")
    return {route["dst"]: route["metrics"][0]["mtu"] for route in json.loads(routes) if "metrics" in route}


def problems(two):
    return json.loads(two.run("m2", "faering", "status", "--json").stdout)["problems"]


@pytest.fixture(scope="module", name="two")
def two_fixture(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("sizes"), 2) as two:
        services = {name: service(SERVES, ports=["8001:80"], **{"x-faering": {"machines": [machine]}}) for name, machine in (("one", "m1"), ("two", "m2"))}
        app = Application(prepare(two), "sizes", services)
        app.deploy()
        two.sh("m1", f"docker run -d --name bridged -p 8002:80 bb sh -c '{SERVES} -f'")
        two.sh("m2", f"head -c 300000 /dev/zero >/root/file; busybox httpd -p 9301 -h /root; python3 -c {shlex.quote(RECEIVER)}")
        for container in ("sizes.one.1", "sizes.two.1"):
            python_in(two, container, RECEIVER)
        before = app.starts()
        yield two
        assert app.starts() == before


def address_of(two, container):
    return two.sh(HOMES[container], f"docker exec {container} ip -4 -o address show eth0").split()[3].partition("/")[0]


@pytest.mark.parametrize(("link", "tunnel"), [(1450, 1280), (1280, 1220), (1500, 1280)])
def test_all_arrives_whatever_the_link_takes(two, link, tunnel):
    two.sh("m1", f"ip link set eth0 mtu {link}")
    wait_for("the tunnels follow", lambda: tunnels(two), lambda found: found == [tunnel] * 2)
    way_out = {"default": link} if link < 1500 else {}
    wanted = [way_out | {"10.210.0.0/16": tunnel}, {"10.210.0.0/16": tunnel}, way_out]
    wait_for("the routes follow", lambda: [route_sizes(two, container) for container in HOMES], lambda found: found == wanted)
    assert ("The tunnel has the MTU 1220, because the routes of m1 take" in two.sh("m2", "faering cluster network")) == (tunnel == 1220)

    fragments = [two.sh(machine, FRAGMENTS) for machine in two.names]
    ways = [("sizes.one.1", "two"), ("sizes.two.1", "one"), ("sizes.one.1", f"{OUTSIDE}:9301"), ("bridged", f"{OUTSIDE}:9301"),
            ("bridged", f"{OUTSIDE}:8001"), ("sizes.two.1", "10.66.0.11:8001"), ("sizes.two.1", "10.66.0.11:8002")]
    assert [way for way in ways if download(two, *way) != "300000"] == []
    assert [two.sh(machine, FRAGMENTS) for machine in two.names] == fragments

    ways = [("sizes.one.1", address_of(two, "sizes.two.1")), ("sizes.two.1", address_of(two, "sizes.one.1")), ("sizes.one.1", OUTSIDE), ("bridged", OUTSIDE)]
    assert [way for way in ways if python_in(two, way[0], SENDER, way[1]) != "1472"] == []
    assert not problems(two)


def test_the_setting_is_an_upper_limit(two):
    two.sh("m1", "ip link set eth0 mtu 1450; faering cluster network --mtu 1420")
    wait_for("the route counts", lambda: tunnels(two) == [1390] * 2)
    two.sh("m1", "ip link set eth0 mtu 1500")
    wait_for("the setting counts", lambda: tunnels(two) == [1420] * 2)
    two.sh("m1", "faering cluster network --mtu 1280")
    wait_for("the setting counts", lambda: tunnels(two) == [1280] * 2)


def test_status_names_a_path_that_no_route_shows(two):
    two.sh("m1", "nft 'add table ip path; add chain ip path in { type filter hook input priority 0; }'")
    two.sh("m1", "nft 'add rule ip path in udp dport 2372 ip length > 1200 drop'")
    try:
        (problem,) = problems(two)
        assert problem["kind"] == "mtu" and "m1" in problem["text"] and "m2" in problem["text"] and "--mtu 1120" in problem["next"]
        two.sh("m1", "faering cluster network --mtu 1120")
        wait_for("the advice has helped", lambda: tunnels(two) == [1120] * 2 and not problems(two))
        assert download(two, "sizes.one.1", "two") == "300000"
    finally:
        two.sh("m1", "nft delete table ip path; faering cluster network --mtu 1280")
