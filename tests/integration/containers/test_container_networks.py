"""Networks that people make: who meets whom, by which names, and what stays after a restart."""
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import nameserver
import pytest
from container_networks import addresses, create_network, execute, on_network
from engines import Engine


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("engine")
    (folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    with Engine(folder, host=f"mount --bind {folder}/resolv.conf /etc/resolv.conf") as engine:
        yield engine


def test_containers_find_each_other_by_name_alias_and_address(engine: Engine):
    create_network(engine, "n")
    db = engine.start_container("sleep", "1000", name="db", **on_network("n", Aliases=["store"]))
    more = engine.start_container("sleep", "1000", name="more", **on_network("n", Aliases=["store"]))
    found = addresses(engine, db)["n"]
    for name in ("db", "DB", "store", "db.n", db[:12]):
        assert found in engine.output("busybox", "nslookup", "-type=a", name, **on_network("n")), name
    both = engine.output("busybox", "nslookup", "-type=a", "store", **on_network("n"))
    assert found in both and addresses(engine, more)["n"] in both
    assert "db.n" in engine.output("busybox", "nslookup", found, **on_network("n"))
    engine.request("DELETE", f"/containers/{more}?force=1")
    assert addresses(engine, db)["n"] in engine.output("busybox", "nslookup", "-type=a", "store", **on_network("n"))
    with subprocess.Popen(engine.inside("/usr/bin/python3", nameserver.__file__, "{}", "sleep", "50"), stdout=subprocess.DEVNULL) as server:
        try:
            while not engine.run("ss", "-ulnH", "sport = :53").stdout:
                pass
            assert "127.0.0.1" in engine.output("busybox", "nslookup", "-type=a", nameserver.HOST, **on_network("n")).partition("Name:")[2]
            assert "NXDOMAIN" in engine.output("busybox", "nslookup", "-type=a", "nobody", **on_network("n"))
        finally:
            server.kill()
    engine.request("DELETE", f"/containers/{db}?force=1")


def test_networks_are_apart_and_an_internal_one_has_no_way_out(engine: Engine):
    create_network(engine, "left")
    create_network(engine, "right")
    create_network(engine, "inner", Internal=True)
    web = engine.start_page_server(**on_network("left"))
    address = addresses(engine, web)["left"]
    ask = ("sh", "-c", f"nc -w 1 {address} 80 </dev/null; ip route | grep -c default")
    assert engine.output(*ask, **on_network("left")) == "page\n1\n"
    assert "page" not in engine.output(*ask, **on_network("right"))
    assert "page" not in engine.output(*ask, host={})
    assert engine.output("sh", "-c", "ip route | grep -c default", **on_network("inner")) == "0\n"
    status, data = engine.request("DELETE", "/networks/left")
    assert status == 403 and b"has active endpoints" in data
    engine.request("DELETE", f"/containers/{web}?force=1")
    assert engine.json("POST", '/networks/prune?filters={"label":["x"]}')["NetworksDeleted"] == []
    assert {"left", "right", "inner"} <= set(engine.json("POST", "/networks/prune")["NetworksDeleted"])


def test_addresses_that_are_asked_for(engine: Engine):
    create_network(engine, "fixed", IPAM={"Config": [{"Subnet": "172.30.77.0/24", "Gateway": "172.30.77.9"}]})
    settings = on_network("fixed", IPAMConfig={"IPv4Address": "172.30.77.55"}, MacAddress="02:42:ac:11:00:99")
    assert engine.output("sh", "-c", "ip -4 addr show eth0; cat /sys/class/net/eth0/address; ip route", **settings).split("inet ")[1].split() \
        [0] == "172.30.77.55/24"
    first = engine.start_container("sleep", "1000", **settings)
    second = engine.create("true", **settings)
    status, data = engine.request("POST", f"/containers/{second}/start")
    assert status == 500 and b"172.30.77.55 is not available" in data
    assert engine.inspect(first)["NetworkSettings"]["Networks"]["fixed"]["MacAddress"] == "02:42:ac:11:00:99"
    assert execute(engine, first, "cat", "/sys/class/net/eth0/address").endswith("02:42:ac:11:00:99\n")
    for id in (first, second):
        engine.request("DELETE", f"/containers/{id}?force=1")
    for wish in ({"IPAM": {"Config": [{"Subnet": "172.30.0.0/16"}]}}, {"IPAM": {"Config": [{"Subnet": "x"}]}}):
        assert engine.request("POST", "/networks/create", {"Name": "other", **wish})[0] == 400
    for wish in ({"Driver": "macvlan"}, {"Options": {"mtu": "1"}}):
        status, data = engine.request("POST", "/networks/create", {"Name": "other", **wish})
        assert status == 501 and b"not supported" in data


def test_a_network_has_a_range_ipv6_and_links(engine: Engine):
    create_network(engine, "six", EnableIPv6=True,
                   IPAM={"Config": [{"Subnet": "10.9.0.0/16", "IPRange": "10.9.7.0/24", "AuxiliaryAddresses": {"host": "10.9.7.0"}}, {"Subnet": "fd09::/64"}]})
    other = engine.start_container("sleep", "1000", name="other", **on_network("six"))
    settings = engine.inspect(other)["NetworkSettings"]["Networks"]["six"]
    assert (settings["IPAddress"], settings["GlobalIPv6Address"]) == ("10.9.7.1", "fd09::a09:701")
    for target in ("-6 fd09::a09:701", "-6 fd09::1", "db"):
        assert "1 packets received" in engine.output("sh", "-c", f"busybox ping -c 1 {target}", **on_network("six", Links=["other:db"])), target
    engine.request("DELETE", f"/containers/{other}?force=1")


def test_what_runs_joins_and_leaves_networks(engine: Engine):
    create_network(engine, "late")
    other = engine.start_container("sleep", "1000", name="other", **on_network("late"))
    web = engine.start_page_server(name="web", host={"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}})

    def page() -> str:
        return engine.run("busybox", "nc", "-w", "1", "127.0.0.1", "8080").stdout
    assert engine.request("POST", "/networks/late/connect", {"Container": "web", "EndpointConfig": {"Aliases": ["tee"]}})[0] == 200
    assert sorted(addresses(engine, web)) == ["bridge", "late"]
    assert "page" in execute(engine, other, "sh", "-c", "nc -w 1 tee 80 </dev/null")
    assert addresses(engine, other)["late"] in execute(engine, web, "busybox", "nslookup", "-type=a", "other")
    assert page() == "page\n"
    # the other network is the way out now, and the published port goes by it
    assert engine.request("POST", "/networks/bridge/disconnect", {"Container": "web"})[0] == 200
    assert page() == "page\n" and "default" in execute(engine, web, "ip", "route")
    assert engine.request("POST", "/networks/late/connect", {"Container": "web"})[0] == 403
    assert engine.request("POST", "/networks/late/disconnect", {"Container": "web"})[0] == 200
    assert addresses(engine, web) == {} and "tee" not in execute(engine, other, "busybox", "nslookup", "-type=a", "tee").partition("Name:")[2]
    for id in (web, other):
        engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_network_that_is_missing_fails_the_start_by_name(engine: Engine):
    id = engine.create("true", host={"NetworkMode": "nosuch"})
    status, data = engine.request("POST", f"/containers/{id}/start")
    assert (status, json.loads(data)["message"]) == (404, "network nosuch not found")
    engine.request("DELETE", f"/containers/{id}")


def test_networks_names_and_addresses_outlive_the_engine(tmp_path: Path):
    with Engine(tmp_path) as engine:
        id = create_network(engine, "kept", Labels={"a": "b"})
        web = engine.start_page_server(name="web", **on_network("kept", Aliases=["www"]))
        other = engine.start_container("sleep", "1000", **on_network("kept"))
        before = addresses(engine, web)
        engine.kill()
        engine.start()
        assert addresses(engine, web) == before and engine.json("GET", "/networks/kept")["Id"] == id
        assert "page" in execute(engine, other, "sh", "-c", "nc -w 1 www 80 </dev/null")
        for one in (web, other):
            engine.request("DELETE", f"/containers/{one}?force=1")
        engine.stop()
        assert "br-" not in engine.run("ip", "link").stdout and "faering" not in engine.run("nft", "list", "ruleset").stdout
        engine.start()
        assert engine.json("GET", "/networks/kept")["Labels"] == {"a": "b"}
        assert "page" not in engine.output("true", **on_network("kept"))
        assert engine.request("DELETE", "/networks/kept")[0] == 204
        assert engine.request("GET", "/networks/kept")[0] == 404
