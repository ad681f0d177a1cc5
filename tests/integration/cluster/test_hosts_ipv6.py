"""A cluster on hosts with only IPv6: two voters and a worker. Their environment names a proxy, which must never be used."""
import json
import re
import select
import socket
from collections.abc import Iterator

import pytest
from hosts import NET6, Host, Hosts, import_image, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]
PROXY_PORT = 3128
PROXIES = [f"{name}=http://[{NET6}:1]:{PROXY_PORT}" for lower in ("http_proxy", "https_proxy", "all_proxy") for name in (lower, lower.upper())]
LOCAL, GATEWAY = "http://127.0.0.1:2379", "http://172.17.0.1:2379"


@pytest.fixture(scope="module", name="hosts")
def fixture_hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("ipv6"), 3, ipv6=True) as made:
        for host in made:
            host.write("/etc/systemd/system.conf.d/proxy.conf", f"[Manager]\nDefaultEnvironment={' '.join(PROXIES)}\n")
        made.power_on()
        yield made


@pytest.fixture(autouse=True)
def unused_proxy(hosts: Hosts) -> Iterator[None]:
    with hosts.network():
        listener = socket.create_server((hosts.address(1), PROXY_PORT), family=socket.AF_INET6)
    with listener:
        yield
        assert not select.select([listener], [], [], 0)[0], listener.accept()[0].recv(200)


def ok(host: Host, *command: str) -> str:
    """With the proxy in the environment."""
    return host.ok("env", *PROXIES, *command)


def advertised(host: Host) -> str:
    return f"https://[{host.address}]:2379"


def client_urls(text: str) -> list[str]:
    return sorted(url for member in json.loads(text)["members"] for url in member["clientURLs"])


def test_a_voter_and_a_worker_join_by_the_printed_command(hosts: Hosts) -> None:
    one, two, worker = hosts
    for host, said in ((two, ok(one, "faering", "cluster", "init")), (worker, ok(one, "faering", "cluster", "token", "--worker"))):
        command = re.search(r"faering cluster join .*", said)
        assert command and one.address in command.group(), said
        assert f"({host.address})" in ok(host, "sh", "-c", command.group())
    for host in hosts:
        wait_until("all machines are listed", lambda host=host: host.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
        wait_until("all machines answer", lambda host=host: host.run("faering", "cluster", "status").stdout.count("answers") == 3)
        for command in (("faering", "cluster", "status"), ("fleetctl", "list-machines")):
            said = ok(host, *command)
            assert all(f"{other.address} " in said.replace("\t", " ") for other in hosts), said
        assert host.failed_units() == ""


def test_each_machine_reads_the_logs_of_the_others(hosts: Hosts) -> None:
    for host in hosts:
        unit = f"/root/on-{host.name}.service"
        hosts[0].write(unit, f"[Service]\nExecStart=/bin/sh -c 'echo hello from %H; exec sleep 1000'\n[X-Fleet]\nMachineID={host.id}\n")
        ok(hosts[0], "fleetctl", "start", unit)
    for reader, host in ((reader, host) for reader in hosts for host in hosts):
        wait_until(f"{reader.name} reads the log on {host.name}",
                   lambda reader=reader, name=host.name: f"hello from {name}" in reader.run("env", *PROXIES, "fleetctl", "journal", f"on-{name}").stdout)
    assert "hello from h3" in ok(hosts[1], "faering", "fleet", "logs", "on-h3")
    assert "active (running)" in ok(hosts[2], "fleetctl", "status", "on-h1")


def test_images_come_from_another_machine(hosts: Hosts) -> None:
    """No registry runs on loopback."""
    one, two, worker = hosts
    import_image(one)
    one.ok("docker", "tag", "bb", "localhost:5000/bb")
    for host in (worker, two):
        wait_until("the store has the address", lambda host=host: one.id in host.run("etcdctl", "ls", "/_faering/containers/images").stdout)
        assert f"Fetched from the machine at https://[{one.address}]:2374" in ok(host, "docker", "pull", "localhost:5000/bb")


def test_local_clients_without_a_certificate_get_a_list_that_they_can_use(hosts: Hosts) -> None:
    voters = [advertised(host) for host in (hosts[0], hosts[1])]
    for host in (hosts[1], hosts[2]):
        assert host.ok("curl", "-sf", f"{LOCAL}/v2/machines") == LOCAL
        assert client_urls(host.ok("curl", "-sf", f"{LOCAL}/v2/members")) == [LOCAL, LOCAL]
        assert host.ok("docker", "run", "--rm", "localhost:5000/bb", "wget", "-q", "-O-", f"{GATEWAY}/v2/machines") == GATEWAY
        assert client_urls(host.ok("curl", "-sf", "--unix-socket", "/run/faering/store/client.sock", "http://localhost/v2/members")) == voters
        for command in (("etcdctl", "member", "list"), ("etcdctl", "cluster-health"), ("faering", "store", "health")):
            said = ok(host, *command)
            assert all(url in said for url in voters) and LOCAL not in said, said
    ok(hosts[0], "faering", "cluster", "secure")


def test_client_certificate_works_on_another_host(hosts: Hosts) -> None:
    """The worker stands in for a laptop: flags take the place of its own certificate."""
    one, two, laptop = hosts
    said = one.sh("cd /root; faering cluster client-cert laptop")
    assert advertised(one) in said, said
    for name in ("ca.pem", "cert.pem", "key.pem"):
        laptop.write(f"/root/{name}", one.read(f"/root/laptop/{name}"))
    etcdctl = ("etcdctl", "--ca-file", "/root/ca.pem", "--cert-file", "/root/cert.pem", "--key-file", "/root/key.pem", "--endpoints", advertised(two))
    assert ok(laptop, *etcdctl, "set", "/from", "laptop") == "laptop\n"
    assert ok(laptop, *etcdctl, "cluster-health").endswith("cluster is healthy\n")
    assert laptop.sh(f"cd /root; curl -sfg --cacert ca.pem --cert cert.pem --key key.pem {advertised(two)}/v2/machines") == \
        f"{advertised(one)}, {advertised(two)}"


def test_daemons_listen_only_on_the_address_and_on_loopback(hosts: Hosts) -> None:
    for host in hosts:
        sockets = {line.split()[4] for line in host.ok("ss", "-Htuln").splitlines()}
        ports = (49154,) if host is hosts[2] else (2374, 2378, 2379, 2380, 49154)
        assert sockets == {"127.0.0.1:2379", "127.0.0.1:4001", *(f"[{host.address}]:{port}" for port in ports)}


def test_a_published_port_is_reached_from_another_machine(hosts: Hosts) -> None:
    one, two, _ = hosts
    one.ok("docker", "run", "-d", "--name", "page", "-p", "8080:80", "bb", "busybox", "httpd", "-f", "-h", "/bin")
    wait_until("it answers", lambda: two.run("curl", "-sfg", "-o", "/dev/null", f"http://[{one.address}]:8080/busybox").returncode == 0)
    one.ok("docker", "rm", "-f", "page")


def test_daemons_start_before_the_address_is_there(hosts: Hosts) -> None:
    """IPv6 addresses cannot be used until the network has confirmed that they are unique."""
    one, two, worker = hosts
    for host, unit in ((worker, "faering-fleet"), (two, "faering-containers")):
        host.sh(f"ip addr del {host.address}/64 dev host0; systemctl restart {unit}; ip addr add {host.address}/64 dev host0 nodad")
        assert re.search("does not have (the|its) address", host.journal(unit))
    wait_until("the worker's log is read", lambda: "hello from h3" in one.run("fleetctl", "journal", "on-h3").stdout)


def test_fleet_finds_its_address_without_settings(hosts: Hosts) -> None:
    """Clusters that earlier versions made do not name the address for logs."""
    one, two, _ = hosts
    two.sh("sed -i '/FLEET_SERVE_LOGS\\|FLEET_PUBLIC_IP/d' /etc/faering/fleet.env; systemctl restart faering-fleet")
    wait_until("its log is read", lambda: "hello from h2" in one.run("fleetctl", "journal", "on-h2").stdout)
    assert two.address in one.ok("fleetctl", "list-machines")


def test_all_come_back_after_a_power_cut(hosts: Hosts) -> None:
    for host in hosts:
        host.pull_plug()
    hosts.power_on()
    wait_until("all machines answer", lambda: hosts[2].run("faering", "cluster", "status").stdout.count("answers") == 3)
    wait_until("the worker's log is read", lambda: "hello from h3" in hosts[0].run("fleetctl", "journal", "on-h3").stdout)
