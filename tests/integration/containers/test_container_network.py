"""Containers' network on hosts that have other networks and other rules."""
from pathlib import Path

import pytest
from container_networks import LAN, ask_from_lan, publish_page, serving_in_lan
from engines import Engine
from stores import BUILD


def test_a_port_at_127_0_0_1_is_for_the_machine_alone(tmp_path: Path):
    with Engine(tmp_path, host=LAN.format(n=1)) as engine:
        publish_page(engine, HostIp="127.0.0.1", HostPort="8080")
        assert engine.run("busybox", "nc", "-w", "1", "127.0.0.1", "8080").stdout == "page\n"
        # the neighbour sends what is for 127.0.0.1 to the host
        done = engine.run("ip", "netns", "exec", "lan1", "sh", "-ec", """
            for name in eth0 all; do echo 1 > /proc/sys/net/ipv4/conf/$name/route_localnet; done
            ip addr del 127.0.0.1/8 dev lo
            ip route add 127.0.0.1 via 10.1.0.1 src 10.1.0.2""")
        assert done.returncode == 0, done.stderr
        assert ask_from_lan(engine, 1, "127.0.0.1", 8080) == ""
        publish_page(engine, HostPort="8081")
        assert ask_from_lan(engine, 1, "10.1.0.1", 8081) == "page\n"


@pytest.mark.parametrize("router", [False, True])
def test_a_host_is_a_router_only_if_it_was_one(tmp_path: Path, router: bool):
    host = LAN.format(n=1) + LAN.format(n=2) + f"echo {int(router)} > /proc/sys/net/ipv4/ip_forward"
    with Engine(tmp_path, host=host) as engine:
        answer = "here I am\n" if router else ""
        with serving_in_lan(engine, 2):
            assert ask_from_lan(engine, 1, "10.2.0.2", 7000) == answer
            assert engine.output("nc", "-w", "2", "10.2.0.2", "7000") == "here I am\n"
            engine.stop()
            assert ask_from_lan(engine, 1, "10.2.0.2", 7000) == answer
            assert engine.run("cat", "/proc/sys/net/ipv4/ip_forward").stdout == f"{int(router)}\n"
            # another program has a bridge when the engine ends: it keeps its forwarding, and the machine stays no router
            engine.start()
            engine.run("ip", "link", "add", "virbr0", "type", "bridge")
            engine.stop()
            assert ask_from_lan(engine, 1, "10.2.0.2", 7000) == answer
            assert engine.run("cat", "/proc/sys/net/ipv4/ip_forward").stdout == "1\n"


def test_a_range_that_is_in_use_is_left_to_its_users(tmp_path: Path):
    docker = "ip link add docker0 type bridge; ip addr add 172.17.0.1/16 dev docker0; ip link set docker0 up;"
    with Engine(tmp_path, host=LAN.format(n=1) + docker) as engine, serving_in_lan(engine, 1):
        id = engine.start_container("sleep", "100")
        assert engine.inspect(id)["NetworkSettings"]["IPAddress"] == "172.18.0.2"
        assert engine.output("nc", "-w", "2", "10.1.0.2", "7000") == "here I am\n"
        assert "172.17.0.1/16 is in use on this machine" in engine.log.read_text()
        engine.kill()
        engine.start()
        assert engine.output("nc", "-w", "2", "10.1.0.2", "7000") == "here I am\n"
        assert engine.inspect(id)["NetworkSettings"]["IPAddress"] == "172.18.0.2"


def test_names_are_asked_of_the_servers_behind_systemd_resolved(tmp_path: Path):
    host = """mkdir -p /run/systemd/resolve
        echo 'nameserver 127.0.0.53' > /run/stub; echo 'nameserver 10.9.0.53' > /run/systemd/resolve/resolv.conf
        mount --bind /run/stub /etc/resolv.conf"""
    with Engine(tmp_path, host=host) as engine:
        assert engine.output("cat", "/etc/resolv.conf").startswith("nameserver 10.9.0.53\n\n#")
        assert engine.output("cat", "/etc/resolv.conf", host={"NetworkMode": "host"}).startswith("nameserver 127.0.0.53\n\n#")


def test_containers_reach_the_store_at_their_gateway_as_strangers(tmp_path: Path):
    """The store listens at 127.0.0.1 only. The keys that start programs are not for containers."""
    store = f"mkdir /run/store; ({BUILD}/src/store/faering-store --data-dir /run/store/data > /run/store/log 2>&1 &)"
    with Engine(tmp_path, "--store-at-gateway", host=LAN.format(n=1) + store) as engine:
        engine.wait_for_port(4001)
        for key in ("color", "_coreos.com/fleet/x"):
            done = engine.run("curl", "-sf", "-X", "PUT", "-d", "value=blue", f"http://127.0.0.1:2379/v2/keys/{key}")
            assert done.returncode == 0, done
        engine.json("POST", "/networks/create", {"Name": "own", "IPAM": {"Config": [{"Subnet": "10.99.0.0/24"}]}}, 201)
        for network, gateway, port in (("bridge", "172.17.0.1", 2379), ("own", "10.99.0.1", 4001)):
            for key, answer in (("color", "blue"), ("_coreos.com/fleet/x", "401")):
                url = f"http://{gateway}:{port}/v2/keys/{key}"
                assert answer in engine.output("wget", "-q", "-O-", url, host={"NetworkMode": network})
        assert engine.run("ip", "-n", "lan1", "route", "add", "172.17.0.0/16", "via", "10.1.0.1").returncode == 0
        assert engine.run("ip", "netns", "exec", "lan1", "curl", "-s", "-m", "2", "http://172.17.0.1:2379/version").returncode != 0
