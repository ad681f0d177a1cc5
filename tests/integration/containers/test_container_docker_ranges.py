"""The engine beside a Docker, whose networks have no routes until dockerd starts.

The quick tests write a small database themselves. Those marked `full` run Debian's dockerd in the engine's network.
"""
import contextlib
import ipaddress
import itertools
import json
import os
import struct
from collections.abc import Iterator
from pathlib import Path

import pytest
from dockerd import Dockerd
from engines import Engine
from stores import BUILD

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="containers need root")

# What the tests write to these folders stays in the engine's mount namespace.
HOST = """for folder in /etc /var/lib /usr/sbin; do
    mkdir -p /run/upper$folder /run/work$folder
    mount -t overlay -o lowerdir=$folder,upperdir=/run/upper$folder,workdir=/run/work$folder overlay $folder
done
rm -rf /etc/docker /var/lib/docker /usr/sbin/dockerd; mkdir /etc/docker"""
INSTALL = "cp /bin/true /usr/sbin/dockerd"
ENABLE = "cd /etc/systemd/system; mkdir -p multi-user.target.wants; touch multi-user.target.wants/docker.service"
APPLICATION = {"faering.application": "shop", "faering.range": "1"}
PAGE = 4096


def database(bridges: dict[str, str]) -> bytes:
    """Two meta pages, a leaf with one bucket, and that bucket's leaf."""
    def leaf(items: list[tuple[int, bytes, bytes]]) -> bytes:
        elements = data = b""
        for i, (flags, key, value) in enumerate(items):
            elements += struct.pack("<4I", flags, 16 * (len(items) - i) + len(data), len(key), len(value))
            data += key + value
        return struct.pack("<8xHH4x", 2, len(items)) + elements + data

    records = [(0, f"docker/network/v1.0/bridge/{name}/".encode(),
                bytes(8) + json.dumps({"BridgeName": name, "AddressIPv6" if ":" in address else "AddressIPv4": address}).encode())
               for name, address in bridges.items()]
    meta = struct.pack("<16xIII4xQ", 0xED0CDAED, 2, PAGE, 2)
    return b"".join(page.ljust(PAGE, b"\0") for page in (meta, meta, leaf([(1, b"libnetwork", struct.pack("<QQ", 3, 0))]), leaf(records)))


def sh(engine: Engine, script: str) -> str:
    done = engine.run("sh", "-ec", script)
    assert done.returncode == 0, done.stderr
    return done.stdout


def write(engine: Engine, path: str, content: bytes) -> None:
    (engine.folder / "file").write_bytes(content)
    sh(engine, f"install -D {engine.folder}/file {path}")


def store(engine: Engine, bridges: dict[str, str], root: str = "/var/lib/docker") -> None:
    write(engine, f"{root}/network/files/local-kv.db", database(bridges))


def configure(engine: Engine, settings: dict) -> None:
    write(engine, "/etc/docker/daemon.json", json.dumps(settings).encode())


def restart(engine: Engine) -> str:
    """Returns what the engine logs at its start. Its bridges are made anew unless a container runs."""
    engine.stop()
    engine.log.unlink()
    engine.start()
    return engine.log.read_text()


def create(engine: Engine, name: str, subnet: str = "", **more: object) -> str:
    """Returns the warning."""
    return engine.json("POST", "/networks/create", {"Name": name, "IPAM": {"Config": [{"Subnet": subnet}] if subnet else []}, **more}, 201)["Warning"]


def subnets(engine: Engine, *names: str) -> list[str]:
    return [engine.json("GET", f"/networks/{name}")["IPAM"]["Config"][0]["Subnet"] for name in names]


@pytest.fixture(name="engine")
def engine_fixture(tmp_path: Path) -> Iterator[Engine]:
    with Engine(tmp_path, host=HOST) as engine:
        yield engine


@pytest.mark.parametrize(("settings", "root"), [({}, "/var/lib/docker"), ({"data-root": "/run/data"}, "/run/data"), ({"graph": "/run/data"}, "/run/data"),
                                                ({"userns-remap": "default"}, "/var/lib/docker/100000.100000")])
def test_chosen_ranges_keep_clear_of_dockers_and_of_our_own(engine: Engine, settings: dict, root: str) -> None:
    create(engine, "early")
    configure(engine, settings)
    store(engine, {"docker0": "172.17.0.1/16", "br-a": "172.20.0.1/16", "br-b": "172.22.7.1/24"}, root)
    assert "overlaps" not in restart(engine)
    assert create(engine, "plain") == create(engine, "shop", Labels=APPLICATION) == ""
    assert subnets(engine, "early", "bridge", "plain", "shop") == ["172.18.0.0/16", "172.19.0.0/16", "172.21.0.0/16", "172.23.4.0/22"]


def test_the_addresses_in_daemon_json_are_dockers_once_it_is_installed(engine: Engine) -> None:
    configure(engine, {"bip": "172.18.0.5/16", "default-address-pools": [{"base": "172.17.0.0/16", "size": 24}]})
    restart(engine)
    running = engine.start_container("sleep", "100")
    assert engine.inspect(running)["NetworkSettings"]["Gateway"] == "172.18.0.5"
    sh(engine, INSTALL)
    assert "the network bridge (172.18.0.5/16) overlaps Docker's bip" in restart(engine)
    assert sh(engine, "ip -4 -brief address show faering0").split()[2:] == ["172.18.0.5/16"]
    engine.request("DELETE", f"/containers/{running}?force=1")
    assert "overlaps" not in restart(engine) and subnets(engine, "bridge") == ["172.19.0.0/16"]

    configure(engine, {"fixed-cidr": "172.17.1.0/24", "default-address-pools": [{"base": base, "size": 24} for base in ("172.16.0.0/12", "192.168.0.0/16")]})
    restart(engine)
    assert subnets(engine, "bridge") == ["172.18.0.0/16"], "pools that cover everything give way"


def test_docker0_keeps_its_usual_range_if_its_database_is_missing_or_damaged(engine: Engine) -> None:
    sh(engine, f"{INSTALL}; {ENABLE}")
    restart(engine)
    assert subnets(engine, "bridge") == ["172.18.0.0/16"]
    store(engine, {"docker0": "172.18.0.1/16"})
    restart(engine)
    assert subnets(engine, "bridge") == ["172.17.0.0/16"]
    write(engine, "/var/lib/docker/network/files/local-kv.db", b"something else")
    assert "cannot read /var/lib/docker/network/files/local-kv.db" in restart(engine)
    assert subnets(engine, "bridge") == ["172.18.0.0/16"]


def test_a_range_that_was_asked_for_is_kept_with_a_warning(engine: Engine) -> None:
    store(engine, {"docker0": "172.17.0.1/16", "br-six": "fd00:1::1/64"})
    engine.options = ("--bip", "172.17.0.1/16")
    assert "the network bridge (172.17.0.1/16) overlaps Docker's docker0 (172.17.0.1/16)" in restart(engine)
    assert subnets(engine, "bridge") == ["172.17.0.0/16"]
    engine.options = ()
    restart(engine)
    said = sh(engine, f"DOCKER_HOST=unix://{engine.socket} {BUILD}/src/cli/faering containers network create --subnet 172.17.0.0/16 mine 2>&1")
    assert "WARNING: the network mine (172.17.0.1/16) overlaps Docker's docker0" in said
    assert "the network six (fd00:1::/80) overlaps Docker's br-six" in create(engine, "six", "fd00:1::/80", EnableIPv6=True)
    assert restart(engine).count("Give one of them another range") == 2 and subnets(engine, "mine") == ["172.17.0.0/16"]


def test_a_stored_range_gives_way_once_no_container_runs(engine: Engine) -> None:
    create(engine, "old-shop", Labels=APPLICATION)
    create(engine, "old-asked", "172.18.64.0/22", Labels=APPLICATION)
    create(engine, "old-plain")
    for path in engine.state.glob("networks/*.json"):  # as release 0.3.0 wrote them
        path.write_text(json.dumps({key: value for key, value in json.loads(path.read_text()).items() if key != "Chosen"}))
    create(engine, "plain")
    names = ["bridge", "old-shop", "plain", "old-asked", "old-plain"]
    before = subnets(engine, *names)
    server = engine.start_page_server(name="web", host={"NetworkMode": "old-shop"})
    store(engine, {f"br-{n}": f"172.{n}.0.1/16" for n in range(17, 21)})
    assert restart(engine).count("overlaps Docker's") == 5 and subnets(engine, *names) == before

    engine.request("POST", f"/containers/{server}/kill")
    engine.wait(server)
    log = restart(engine)
    after = subnets(engine, *names)
    assert all(one >= "172.21" for one in after[:3]) and after[3:] == before[3:] and not clashes(engine)
    assert "the network old-shop has moved" in log and log.count("overlaps Docker's") == 2 and "old-plain (172.19.0.1/16) overlaps" in log
    assert engine.request("POST", f"/containers/{server}/start")[0] == 204
    engine.wait_for_port(80, "nsenter", "-n", "-t", str(engine.inspect(server)["State"]["Pid"]))
    assert engine.output("nc", "web", "80", host={"NetworkMode": "old-shop"}) == "page\n"
    assert "has moved" not in restart(engine) and subnets(engine, *names) == after


def test_a_docker_that_was_removed_does_not_use_up_all_ranges(engine: Engine) -> None:
    store(engine, {f"br-{n}": f"172.{n}.0.1/16" for n in range(18, 32)})
    assert "overlaps Docker's br-18" in create(engine, "shop", Labels=APPLICATION)
    engine.request("DELETE", "/networks/shop")
    sh(engine, INSTALL)
    assert "also those of Docker" in engine.json("POST", "/networks/create", {"Name": "shop", "Labels": APPLICATION}, 404)["message"]


# ---- the real dockerd ----

def clashes(engine: Engine) -> list[tuple]:
    routes = [(ipaddress.ip_network(route["dst"]), route["dev"]) for route in json.loads(sh(engine, "ip -json route"))]
    return [(a, b) for a, b in itertools.combinations(routes, 2) if a[0].overlaps(b[0])]


@contextlib.contextmanager
def dockerd_beside(engine: Engine, **settings: object) -> Iterator[Dockerd]:
    """Installs and starts it in the engine's namespaces."""
    dockerd = Dockerd(engine.folder / "docker", "--iptables=false")
    dockerd.folder.mkdir()
    dockerd.holder = engine.holder
    (dockerd.folder / "dockerd.json").write_text(json.dumps(settings))
    configure(engine, {"data-root": str(dockerd.state), **settings})
    sh(engine, INSTALL)
    try:
        dockerd.start()
        dockerd.import_image()
        yield dockerd
    finally:
        if dockerd.process and dockerd.process.poll() is None:
            dockerd.stop()


def boot(*daemons: Engine) -> None:
    for daemon in daemons:
        daemon.stop()
    for link in json.loads(sh(daemons[0], "ip -json link show type bridge")):
        sh(daemons[0], f"ip link delete {link['ifname']}")
    for daemon in daemons:
        daemon.start()


def assert_all_are_reached(*daemons: Engine) -> None:
    assert not clashes(daemons[0])
    for daemon, network in itertools.product(daemons, ("bridge", "own")):
        server = daemon.start_page_server(host={"NetworkMode": network})
        try:
            address = daemon.inspect(server)["NetworkSettings"]["Networks"][network]["IPAddress"]
            assert sh(daemon, f"busybox nc -w 5 {address} 80 </dev/null") == "page\n"
        finally:
            daemon.request("DELETE", f"/containers/{server}?force=1")


@pytest.mark.full
@pytest.mark.parametrize("settings", [{}, {"bip": "172.19.0.1/16"}, {"default-address-pools": [{"base": "172.17.0.0/16", "size": 24}]}])
def test_a_docker_that_was_there_first_keeps_its_networks_in_both_orders(engine: Engine, settings: dict) -> None:
    engine.stop()
    with dockerd_beside(engine, **settings) as dockerd:
        create(dockerd, "own")
        theirs = subnets(dockerd, "bridge", "own")
        engine.start()
        create(engine, "own")
        for order in ((engine, dockerd), (dockerd, engine)):
            boot(*order)
            assert_all_are_reached(*order)
            assert subnets(dockerd, "bridge", "own") == theirs


@pytest.mark.full
def test_a_docker_that_comes_later_keeps_its_networks_and_frees_those_that_it_deletes(engine: Engine) -> None:
    create(engine, "own")
    with dockerd_beside(engine) as dockerd:
        assert not clashes(engine)
        engine.stop()
        create(dockerd, "own", "172.18.0.0/16")  # the range of our stored network
        for order in ((engine, dockerd), (dockerd, engine)):
            boot(*order)
            assert_all_are_reached(*order)
        for n in range(60):  # enough for branches and free pages
            create(dockerd, f"many{n}", f"10.{n}.0.0/16")
        for n in range(1, 60, 2):
            dockerd.json("DELETE", f"/networks/many{n}", status=204)
        assert [n for n in range(60) if create(engine, f"many{n}", f"10.{n}.0.0/16")] == list(range(0, 60, 2))
