"""What a store advertises, and which list of members each kind of client gets."""
import contextlib
import json
import os
import ssl
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest
from certificates import Authority
from hosts import wait_until
from stores import BUILD, Cluster, Store, free_ports

needs_root = pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes a network namespace")
# The links that come first are not the way out.
NETWORK = """ip link add docker0 type veth peer name side0; ip link add out0 type veth peer name out1
for link in docker0 side0 out0 out1; do ip link set $link up; done
ip addr add 172.17.0.1/16 dev docker0"""
FOUR = f"{NETWORK}; ip addr add 10.8.0.5/24 dev side0; ip addr add 10.9.0.5/24 dev out0; ip route add default via 10.9.0.1"
SIX = f"{NETWORK}; ip addr add fd09::5/64 dev out0 nodad; ip addr add fd09::6/64 dev out0 nodad preferred_lft 0; ip route add default via fd09::1"


class Machine:
    """A network namespace with stores in it."""

    def __init__(self, folder: Path, stack: contextlib.ExitStack, network: str):
        self.folder, self.stack = folder, stack
        holder = self.begin(["unshare", "-n", "sh", "-ec", f"ip link set lo up; {network}\necho ready; exec sleep 1000"], stdout=subprocess.PIPE)
        assert holder.stdout and holder.stdout.readline() == b"ready\n"
        self.inside = ["nsenter", "-n", "-t", str(holder.pid), "--"]

    def begin(self, command: list[str], stdout: int | None = None, log: Path | None = None) -> subprocess.Popen:
        errors = self.stack.enter_context(log.open("a")) if log else None
        process = self.stack.enter_context(subprocess.Popen(command, stdout=stdout, stderr=errors))  # pylint: disable=consider-using-with
        self.stack.callback(process.kill)
        return process

    def store(self, name: str, flags: str) -> subprocess.Popen:
        return self.begin([*self.inside, str(BUILD / "src/store/faering-store"), "--name", name, "--data-dir", str(self.folder / name), *flags.split()],
                          log=self.folder / f"{name}.log")

    def curl(self, *words: str) -> str:
        return subprocess.run([*self.inside, "curl", "-sfg", "-m", "10", *words], capture_output=True, text=True, check=False).stdout

    def wait_listed(self, wanted: dict[str, tuple[str, str]]) -> None:
        """Client and peer URLs by name, as the first of them lists them at its advertised URL."""
        def listed() -> bool:
            members = json.loads(self.curl(f"{next(iter(wanted.values()))[0]}/v2/members") or '{"members": []}')["members"]
            return {one["name"]: (",".join(one["clientURLs"]), ",".join(one["peerURLs"])) for one in members} == wanted
        wait_until(f"the members are {wanted}", listed)


@pytest.fixture(name="stack")
def fixture_stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as stack:
        yield stack


ALL4 = "--listen-client-urls http://0.0.0.0:2379 --listen-peer-urls http://0.0.0.0:2380"
ALL6 = "--listen-client-urls http://[::]:2379 --listen-peer-urls http://[::]:2380"


@needs_root
@pytest.mark.parametrize("network, flags, host", [
    (FOUR, ALL4, "10.9.0.5"),
    (FOUR, ALL6, "10.9.0.5"),
    (SIX, ALL6, "[fd09::5]"),
    ("true", ALL4, "127.0.0.1"),
    (FOUR, f"{ALL4} --advertise-client-urls http://0.0.0.0:2379,http://0:2379 --initial-advertise-peer-urls http://0.0.0.0:2380 "
           "--initial-cluster n=http://0.0.0.0:2380", "10.9.0.5"),
    (FOUR, f"{ALL4} --initial-advertise-peer-urls http://10.8.0.5:2380", "10.8.0.5"),
    (FOUR, f"{ALL4} --initial-cluster n=http://10.8.0.5:2380", "10.8.0.5"),
    (FOUR, "--advertise-client-urls http://0.0.0.0:2379", "127.0.0.1"),
    (FOUR, "-bind-addr 0.0.0.0:2379 -peer-bind-addr 0.0.0.0:2380", "10.9.0.5"),
], ids=["default", "both-families", "only-ipv6", "no-network", "given", "peer-url", "own-entry", "listens-on-loopback", "etcd-0.4"])
def test_a_wildcard_is_never_advertised(tmp_path: Path, stack: contextlib.ExitStack, network: str, flags: str, host: str) -> None:
    machine = Machine(tmp_path, stack, network)
    machine.store("n", flags)
    machine.wait_listed({"n": (f"http://{host}:2379", f"http://{host}:2380")})
    assert f"advertising http://{host}:2379 instead. To choose another address, set --advertise-client-urls" in (tmp_path / "n.log").read_text()


@needs_root
def test_data_that_lists_a_wildcard_is_corrected(tmp_path: Path, stack: contextlib.ExitStack) -> None:
    """Also for a member that was added at one."""
    machine, url = Machine(tmp_path, stack, FOUR), "http://10.9.0.5:2379"
    first, as_json = {"a": (url, "http://10.9.0.5:2380")}, ("-H", "Content-Type: application/json", "-d")
    store = machine.store("a", ALL4)
    machine.wait_listed(first)
    assert machine.curl(f"{url}/v2/keys/kept", "-XPUT", "-d", "value=yes")
    own = json.loads(machine.curl(f"{url}/v2/stats/self"))["id"]
    machine.curl(f"{url}/v2/members/{own}", "-XPUT", *as_json, '{"peerURLs": ["http://0.0.0.0:2380"]}')
    wait_until("it has corrected it", lambda: "it now lists it at http://10.9.0.5:2380" in (tmp_path / "a.log").read_text())
    store.terminate()
    store.wait()
    machine.store("a", ALL4)
    machine.wait_listed(first)
    assert machine.curl(f"{url}/v2/members", *as_json, '{"peerURLs": ["http://0.0.0.0:3380"]}')
    machine.store("b", "--listen-client-urls http://0.0.0.0:3379 --listen-peer-urls http://0.0.0.0:3380 --initial-cluster-state existing "
                       "--initial-cluster a=http://10.9.0.5:2380,b=http://0.0.0.0:3380")
    machine.wait_listed({**first, "b": ("http://10.9.0.5:3379", "http://10.9.0.5:3380")})
    assert '"yes"' in machine.curl("http://10.9.0.5:3379/v2/keys/kept?quorum=true")


@needs_root
def test_founders_on_one_machine_agree_on_what_replaces_their_wildcards(tmp_path: Path, stack: contextlib.ExitStack) -> None:
    machine = Machine(tmp_path, stack, FOUR)
    for name, port in (("a", 2379), ("b", 3379)):
        machine.store(name, f"--listen-client-urls http://0.0.0.0:{port} --listen-peer-urls http://0.0.0.0:{port + 1} "
                            "--initial-cluster a=http://0.0.0.0:2380,b=http://0.0.0.0:3380")
    machine.wait_listed({"a": ("http://10.9.0.5:2379", "http://10.9.0.5:2380"), "b": ("http://10.9.0.5:3379", "http://10.9.0.5:3380")})


def listed_urls(url: str, context: ssl.SSLContext | None = None, headers: dict[str, str] | None = None) -> list[list[str]]:
    """What /v2/machines, /v2/members and /v2/members/leader say."""
    def get(path: str) -> str:
        with urllib.request.urlopen(urllib.request.Request(f"{url}/v2/{path}", headers=headers or {}), timeout=10, context=context) as answer:
            return answer.read().decode()
    return [get("machines").split(", "), sorted(one for member in json.loads(get("members"))["members"] for one in member["clientURLs"]),
            json.loads(get("members/leader"))["clientURLs"]]


def test_only_a_local_client_without_a_certificate_gets_the_url_that_it_used(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    pair = authority.issue("machine")
    context = ssl.create_default_context(cafile=authority.cert)
    context.load_cert_chain(pair.cert, pair.key)
    flags = [*pair.flags(), *pair.flags("peer-"), "--trusted-ca-file", str(authority.cert), "--peer-trusted-ca-file", str(authority.cert)]
    cluster = Cluster(tmp_path, 2, flags, context=context)
    proxy = Store(tmp_path, "proxy", *free_ports(2), f"m0={cluster.stores[0].peer_url}", [*flags, "--proxy", "on"], False, context)
    ports = dict(zip((cluster.stores[0], proxy), free_ports(2), strict=True))
    for store, port in ports.items():
        store.command += ["--listen-client-urls", f"{store.url},http://127.0.0.1:{port}"]
    with cluster:
        cluster.left.append(proxy)
        proxy.start()
        proxy.wait_ready()
        voters = sorted(store.url for store in cluster.stores)
        for store, port in ports.items():
            local, gateway = f"http://127.0.0.1:{port}", "http://172.17.0.1:4001"
            assert listed_urls(local) == [[local], [local, local], [local]]
            assert listed_urls(local, headers={"Host": "172.17.0.1:4001"}) == [[gateway], [gateway, gateway], [gateway]]
            assert listed_urls(local, headers={"Host": "127.0.0.1"})[0] == [local]
            assert listed_urls(local, headers={"X-Faering-Client-Urls": "advertised"})[:2] == [voters, voters]
            assert listed_urls(store.url, context)[:2] == [voters, voters]


def test_a_cluster_that_demands_no_certificates_lists_all_members(tmp_path: Path) -> None:
    with Cluster(tmp_path, 2) as cluster:
        assert listed_urls(cluster.stores[0].url)[0] == sorted(store.url for store in cluster.stores)
