"""Each fault in the kernel's network state heals by itself, or `faering status` reports it."""
import json
import os
import subprocess

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

SERVES = "echo hello >/index.html; httpd -h /"
# `far` is in the cluster network, and `near` on a bridge. Both servers are on m1.
NAMES = """
wg=$(ip -o link | grep -o 'faering-wg[0-9a-f]*'); veth=$(ip -o link | grep -o 'faering-c[0-9a-f]*')
id=$(docker inspect -f '{{.Id}}' near.server.1); port=vf$(echo $id | cut -c1-12)
bridge=$(ip -o link show $port | sed 's/.* master \\([^ ]*\\).*/\\1/')
inside() { name=$1; shift; nsenter -n -t $(docker inspect -f '{{.State.Pid}}' $name.1) "$@"; }
"""
HEALS_BY_AN_EVENT = [
    "ip link set $wg down",
    "ip link set $wg down; ip link set $wg up",
    "ip link del $wg",
    "ip address flush dev $wg",
    "ip route flush dev $wg",
    "ip link set $wg mtu 600",
    "ip link set $veth down",
    "ip link del $veth",
    "ip address flush dev $veth",
    "ip route flush dev $veth",
    "ip link set $port down",
    "ip link del $port",
    "ip link set $port nomaster",
    "ip link set $port mtu 1300",
    "ip link set $bridge down",
    "ip link del $bridge",
    "ip address flush dev $bridge",
    "ip -6 address flush dev $bridge",
    "ip route flush dev $bridge",
    "echo 0 >/proc/sys/net/ipv4/ip_forward",
    "echo 0 >/proc/sys/net/ipv4/conf/$wg/forwarding",
    "echo 0 >/proc/sys/net/ipv4/conf/$bridge/forwarding",
    "nft flush table ip faering-$bridge",
    "nft flush map ip faering-cluster-published ports",
    "nft insert rule ip faering-cluster-networks forward drop",
    "nft add table ip faering-$bridge '{ flags dormant; }'",
]
HEALS_BY_A_LOOK = [
    "wg set $wg peer $(wg show $wg peers) remove",
    "wg set $wg peer $(wg show $wg peers) allowed-ips 10.210.99.0/24",
    "wg set $wg listen-port 2999",
    "wg genkey | wg set $wg private-key /proc/self/fd/0",
    "echo 0 >/proc/sys/net/ipv4/conf/$bridge/route_localnet",
    "echo 0 >/proc/sys/net/ipv4/conf/$veth/route_localnet",
    "inside far.server ip link set eth0 down",
    "inside near.server ip address flush dev eth0",
    "inside near.server ip route del default",
    "inside near.client nft flush ruleset",
    "inside near.client ip link set lo down",
]
IS_REPORTED = [
    ("ip rule add to 10.210.0.0/16 prohibit", "ip rule del to 10.210.0.0/16 prohibit", "policy rule"),
    ("ip route add blackhole $(docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' $id)",
     "ip route flush type blackhole", "policy rule"),
    ("kill -STOP $(pidof faering-containers)", "kill -CONT $(pidof faering-containers)", "does not answer"),
]


@pytest.fixture(scope="module", name="two")
def two_fixture(tmp_path_factory):
    def on(machine):
        return {"x-faering": {"machines": [machine]}}

    with Machines(tmp_path_factory.mktemp("mending"), 2) as machines:
        prepare(machines)
        Application(machines, "far", {"server": service(SERVES, ports=["8001:80"], **on("m1")), "client": service(**on("m2"))}).deploy()
        machines.sh("m1", f"""docker network create --ipv6 near
            docker run -d --name near.server.1 --network near --network-alias server -p 8002:80 bb sh -c '{SERVES} -f'
            docker run -d --name near.client.1 --network near bb sleep 1d""")
        wait_for("all works", lambda: broken(machines), lambda ways: not ways)
        assert not restored(machines)
        yield machines


def broken(two):
    """The ways that do not work."""
    by_name = "timeout 2 docker exec {}.client.1 wget -q -O - http://server/"
    ways = [("m2", by_name.format("far")), ("m1", by_name.format("near"))]
    ways += [(machine, f"curl -s -m 1 http://{address}:{port}/") for port in (8001, 8002)
             for machine, address in (("m1", "127.0.0.1"), ("m2", two.address("m1")))]
    return [way for way in ways if two.run(way[0], "sh", "-c", way[1]).stdout != "hello\n"]


def problems(two):
    return json.loads(two.run("m2", "faering", "status", "--json").stdout)["problems"]


def restored(two):
    log = two.sh("m1", "cat /run/faering/init/logs/*.log")
    return [line for line in log.splitlines() if "; it is restored" in line or "starting it again" in line]


@pytest.mark.parametrize("fault", HEALS_BY_AN_EVENT)
def test_a_fault_heals_at_once(two, fault):
    before = restored(two)
    two.sh("m1", NAMES + fault)
    wait_for("the engine has restored it", lambda: len(restored(two)) > len(before))
    wait_for("all works", lambda: broken(two), lambda ways: not ways)
    assert "mtu 1280" in two.sh("m1", NAMES + "ip link show $wg") and not problems(two)


@pytest.mark.parametrize("fault", HEALS_BY_A_LOOK)
def test_a_fault_without_an_event_heals_when_status_asks(two, fault):
    two.sh("m1", NAMES + fault)
    wait_for("status is green", lambda: not problems(two))
    wait_for("all works", lambda: broken(two), lambda ways: not ways)


@pytest.mark.parametrize(("fault", "remedy", "text"), IS_REPORTED)
def test_what_others_have_done_is_reported(two, fault, remedy, text):
    two.sh("m1", NAMES * ("$id" in fault) + fault)
    try:
        assert broken(two)
        first = problems(two)[0]
        assert first["kind"] == "links" and text in first["text"] and " on m1" in first["text"] and " on m1" in first["next"]
    finally:
        two.sh("m1", remedy)
    wait_for("all works", lambda: not broken(two) and not problems(two))


def test_a_service_that_has_lost_the_network_of_another_is_reported(two):
    vpn = service("trap 'exit 1' USR1", restart="always", **{"x-faering": {"machines": ["m2"]}})
    with Application(two, "joined", {"vpn": vpn, "guest": service(network_mode="service:vpn")}) as app:
        app.deploy()
        assert not problems(two)
        two.sh("m2", "kill -USR1 $(docker inspect -f '{{.State.Pid}}' joined.vpn.1)")
        (found,) = wait_for("status reports it", lambda: [one for one in problems(two) if one["kind"] == "links"])
        assert "joined.guest.1 lost its network when joined.vpn.1 restarted" in found["text"] and "eth0" not in app.sh("guest", "ip link")
        two.sh("m2", found["text"].split('"')[1])
        wait_for("status is green", lambda: not problems(two))
        assert "eth0" in app.sh("guest", "ip link")


@pytest.mark.full
def test_a_fault_without_an_event_heals_without_status(two):
    two.sh("m1", NAMES + "wg set $wg peer $(wg show $wg peers) remove; inside near.client nft flush ruleset")
    wait_for("all works", lambda: broken(two), lambda ways: not ways, 90)  # the engine looks once a minute


def test_a_port_that_was_taken_while_the_engine_was_away_is_reported(two):
    takes = "import socket, sys; s = socket.create_server(('::', 8002), family=socket.AF_INET6); print(flush=True); sys.stdin.read()"
    assert two.init("m1", "POST", "units/faering-containers.service/stop")[0] == 200
    two.sh("m1", "ip link set faering0 down")
    with subprocess.Popen(two.command("exec", "m1", "--", "python3", "-c", takes), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        assert "does not answer" in problems(two)[0]["text"]
        assert two.init("m1", "POST", "units/faering-containers.service/start")[0] == 200
        wait_for("status reports it", lambda: problems(two), lambda found: "port 8002 of the container near.server.1" in str(found))
        assert not broken(two) and ",UP" in two.sh("m1", "ip link show faering0")
    wait_for("status is green", lambda: not problems(two))
    assert two.sh("m1", "curl -s 'http://[::1]:8002/'") == "hello\n"


def test_a_fight_with_another_program_is_reported(two):
    def fights():
        two.sh("m1", "ip link set faering0 down")
        return problems(two)

    (problem,) = wait_for("status reports it", fights)
    assert "another program keeps undoing" in problem["text"] and "the bridge faering0 was down" in problem["text"]
