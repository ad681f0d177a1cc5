"""Containers beside the firewall rules of others. tests/full/test_stock_kernel.py has the real ufw and firewalld."""
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_networks import FIREWALLS, FORWARD, INPUT, LAN, ask_from_lan, create_network, nft, publish_page, serving_in_lan
from engines import Engine
from hosts import wait_until
from pages import blocks

# Web servers in the place of the store, and at another port.
STORE = "for port in 2379 4001; do (busybox httpd -p 127.0.0.1:$port -h /run); done; echo store >/run/index.html; busybox httpd -p 7002 -h /run;"
AT_ONCE = "echo 0 >/proc/sys/net/ipv4/icmp_ratelimit"  # for rejections


@pytest.fixture(name="shared", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    host = LAN.format(n=1) + LAN.format(n=2) + STORE + AT_ONCE
    with Engine(tmp_path_factory.mktemp("engine"), "--store-at-gateway", host=host) as engine, serving_in_lan(engine, 1):
        create_network(engine, "own", IPAM={"Config": [{"Subnet": "10.98.0.0/24"}]}, Options={"com.docker.network.bridge.name": "own"})
        create_network(engine, "inner", IPAM={"Config": [{"Subnet": "10.99.0.0/24"}]}, Options={"com.docker.network.bridge.name": "inner"}, Internal=True)
        publish_page(engine, HostPort="8080")
        yield engine


@pytest.fixture(name="engine")
def without_rules(shared: Engine) -> Engine:
    """As a firewall that is started again: its file begins so."""
    nft(shared, "flush ruleset")
    wait_until("the engine's tables are back", lambda: nft(shared, "list tables").count("faering") == 3)
    return shared


def ours(engine: Engine, where: str = "ruleset") -> list[bool]:
    """For each rule whether it is the engine's."""
    return ["faering containers" in line for line in nft(engine, f"list {where}").splitlines() if line.startswith("\t\t") and " hook " not in line]


def store_answers(engine: Engine, ports: str = "2379 4001") -> list[str]:
    script = "for port in {}; do busybox timeout 2 wget -qO- http://{}:$port/ 2>/dev/null; done"
    return [engine.output("sh", "-c", script.format(ports, gateway), host={"NetworkMode": network})
            for network, gateway in (("bridge", "172.17.0.1"), ("own", "10.98.0.1"), ("inner", "10.99.0.1"))]


@pytest.mark.parametrize("firewall", FIREWALLS)
def test_containers_pass_a_default_but_not_the_administrators_rule(engine: Engine, firewall: str):
    nft(engine, FIREWALLS[firewall].replace("RULES", "ip saddr 10.2.0.2 reject;"))
    wait_until("the engine has added its rules", lambda: sum(ours(engine)) == 6)
    assert engine.output("nc", "-w", "2", "10.1.0.2", "7000", host={"NetworkMode": "own"}) == "here I am\n"
    assert (ask_from_lan(engine, 1, "10.1.0.1", 8080), ask_from_lan(engine, 2, "10.2.0.1", 8080)) == ("page\n", "")


def test_our_rules_follow_the_chain(engine: Engine):
    """They begin at its top, where release 0.2.0 put them, also for a network that is gone."""
    chain = "inet mine forward"
    nft(engine, f'table inet mine {{ chain forward {{ {FORWARD} iifname faering0 accept comment "faering containers"; '
                'oifname gone accept comment "faering containers gone"; ip saddr 10.2.0.2 reject; }; }')
    wait_until("they are gone", lambda: ours(engine, f"chain {chain}") == [False])
    nft(engine, f"chain {chain} {{ policy drop; }}")
    wait_until("they are last", lambda: ours(engine, f"chain {chain}") == [False] + 6 * [True])
    nft(engine, f"add rule {chain} ip saddr 10.1.0.2 reject")
    wait_until("they are last again", lambda: ours(engine, f"chain {chain}") == 2 * [False] + 6 * [True])
    assert ask_from_lan(engine, 1, "10.1.0.1", 8080) == ""
    create_network(engine, "brief")
    assert sum(ours(engine)) == 8
    engine.request("DELETE", "/networks/brief")
    assert sum(ours(engine)) == 6


def test_only_the_store_is_opened_in_an_input_chain(engine: Engine):
    nft(engine, f"table inet mine {{ chain input {{ {INPUT} iifname lo accept; reject; }}; }}")
    wait_until("the engine has added its rules", lambda: sum(ours(engine)) == 4)
    assert store_answers(engine, "2379 4001 7002") == ["store\nstore\n", "store\nstore\n", ""]
    nft(engine, "insert rule inet mine input iifname own reject")
    assert store_answers(engine, "2379") == ["store\n", "", ""]


def test_every_network_but_an_internal_one_reaches_the_store_with_the_rules_of_the_manual(engine: Engine):
    nft(engine, "\n".join(next(blocks("firewall", "nftables")).lines))
    assert store_answers(engine) == ["store\nstore\n", "store\nstore\n", ""]


@pytest.mark.skipif(not shutil.which("iptables-nft"), reason="iptables is not installed")
def test_iptables_can_still_read_its_table(engine: Engine):
    done = engine.run("sh", "-ec", "iptables-nft -P INPUT DROP; iptables-nft -N no; iptables-nft -A no -j REJECT; iptables-nft -A FORWARD -j no")
    assert done.returncode == 0, done.stderr
    wait_until("the engine has added its rules", lambda: sum(ours(engine)) == 10)
    assert engine.run("iptables-nft", "-S").stdout.count("faering containers") == 10
    assert ask_from_lan(engine, 1, "10.1.0.1", 8080) == "page\n"


def test_a_chain_without_a_fit_place_is_named_in_the_log(engine: Engine):
    nft(engine, f"table inet mine {{ chain rest {{ tcp dport 1 drop; drop; }}; chain a {{ {FORWARD} jump rest; }}; chain b {{ {INPUT} jump rest; }}; }}")
    wait_until("it is said", lambda: "cannot let containers through the table inet mine" in engine.log.read_text())
    assert not any(ours(engine))


def test_nothing_is_left_when_the_engine_ends(tmp_path: Path):
    with Engine(tmp_path, host=f"nft '{FIREWALLS['ufw'].replace('RULES', '')}'") as engine:
        create_network(engine, "own")
        assert sum(ours(engine)) == 4
        engine.stop()
        assert "faering" not in nft(engine, "list ruleset")
