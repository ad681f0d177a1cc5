"""Contexts and client certificates, from a computer outside of the cluster, as an ordinary user, with the real ssh and sudo."""
import contextlib
import json
import re
import subprocess
import time
from collections.abc import Iterator

import pytest
from host_clusters import roles
from hosts import Host, Hosts, wait_until
from laptops import HOME, as_keyholder, certificate_states, curl, http_status, keyholder, open_ports, prepare_ssh, wait_healthy
from pages import HostsReader
from setups import needs_ssh

pytestmark = [*needs_ssh, pytest.mark.in_order]
PROD = f"{HOME}/.config/faering/contexts/prod"
REVOKED = "/etc/faering/cluster/ca.pem.revoked"
TALKER = "[Service]\nExecStart=/bin/sh -c 'while echo hello-from-%H; do sleep 0.5; done'\n[X-Fleet]\nMachineID={}\n"


def voters(laptop: Host) -> list[str]:
    prod = next(one for one in json.loads(keyholder(laptop, "context", "list", "-o", "json"))["contexts"] if one["name"] == "prod")
    return sorted(voter["name"] for voter in prod["voters"])


@pytest.fixture(scope="module", name="reader")
def reader_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostsReader]:
    """Three voters, a worker and the laptop. keyholder's context is made while the cluster has one machine."""
    with Hosts(tmp_path_factory.mktemp("laptop"), 5) as hosts:
        reader = HostsReader(hosts)
        hosts.power_on()
        one, two, three, worker, laptop = hosts
        prepare_ssh([one, two, three, worker], laptop)
        one.ok("faering", "cluster", "init")
        keyholder(laptop, "context", "add", "prod", f"core@{one.address}")
        for host, options in ((two, ()), (three, ()), (worker, ("--worker",))):
            host.sh(re.findall(r"faering cluster join .*", keyholder(laptop, "cluster", "token", *options))[0])
        wait_until("three vote", lambda: roles(one) == ["leader", "voter", "voter", "worker"])
        wait_until("fleet has all four", lambda: one.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 4)
        laptop.write(f"{HOME}/talk.service", TALKER.format(worker.id))
        keyholder(laptop, "fleet", "start", "talk.service")
        yield reader


@pytest.fixture(name="hosts")
def hosts_fixture(reader: HostsReader) -> Hosts:
    return reader.hosts


def test_page(reader: HostsReader) -> None:
    reader.follow("contexts", "Add a context", "Select a context", "Renewal and revocation")


@pytest.mark.variant
def test_commands_about_the_cluster_work(hosts: Hosts) -> None:
    one, *_, laptop = hosts
    assert voters(laptop) == ["m1", "m2", "m3"]
    assert laptop.path(f"{PROD}/key.pem").stat().st_mode & 0o077 == 0
    wait_until("the worker's log arrives", lambda: "hello-from-m4" in laptop.run(*as_keyholder("faering", "fleet", "journal", "talk")).stdout)
    assert "talk.service" in laptop.ok(*as_keyholder("fleetctl", "list-units"))
    assert "talk.service" in keyholder(laptop, "fleet", "top")
    assert keyholder(laptop, "fleet", "ssh", "talk", "echo", "$USER", "--context", "x") == "core --context x\n"
    laptop.write(f"{HOME}/talk.service", TALKER.format(hosts[3].id).replace("0.5", "0.25") + f"[X-Notes]\nLarge={'x' * 100_000}\n")
    keyholder(laptop, "fleet", "plan", "talk.service")  # other machines may not send so much to that port
    laptop.write(f"{HOME}/talk.service", TALKER.format(hosts[3].id).replace("0.5", "0.25"))
    assert "not checked" not in keyholder(laptop, "fleet", "lint", "talk.service")
    keyholder(laptop, "fleet", "update", "talk", "--file", "talk.service")
    keyholder(laptop, "volume", "list")
    keyholder(laptop, "store", "set", "/greeting", "hello", "--context", "prod")
    assert one.ok("etcdctl", "get", "--quorum", "/greeting") == laptop.ok(*as_keyholder("etcdctl", "get", "--quorum", "/greeting")) == "hello\n"
    seen = json.loads(keyholder(laptop, "cluster", "status", "-o", "json"))
    assert seen == json.loads(one.ok("faering", "cluster", "status", "-o", "json"))
    assert (seen["hasMajority"], seen["voters"], seen["votersAnswering"]) == (True, 3, 3)
    assert {machine["id"] for machine in seen["machines"]} == {host.id for host in hosts.hosts[:4]}
    screen = keyholder(laptop, "status", "--check")
    assert len(re.findall(r"^m\d +\S+ +\w+ +up +\S+ +\d +[\d.]+ +[\d.]+[MGT]$", screen, re.M)) == 4 and "Units: 1 running." in screen
    assert re.search(r"talk.service +m4/", keyholder(laptop, "fleet", "ls"))
    assert "m2 is cordoned" in keyholder(laptop, "machine", "cordon", "m2") and "cordoned" in keyholder(laptop, "machine", "ls", "--context", "prod")
    keyholder(laptop, "machine", "uncordon", "m2")
    one.sh("useradd -G faering operator1")
    assert seen == json.loads(one.ok("runuser", "-u", "operator1", "--", "faering", "cluster", "status", "-o", "json"))
    assert "group faering" in one.run("runuser", "-u", "guest", "--", "faering", "cluster", "status").stderr


def test_commands_about_this_machine_refuse(hosts: Hosts) -> None:
    laptop = hosts[4]
    for words in ("cluster init", "cluster join a b", "cluster leave", "cluster readdress", "cluster recover", "cluster restart",
                  "cluster secure", "cluster assemble", "restore x", "host status", "boot status", "containers ps", "up", "local down"):
        assert "--context default" in keyholder(laptop, *words.split(), code=1), words
        assert "Usage" in keyholder(laptop, *words.split()[:2 if words[0] != "r" else 1], "--help"), words
    assert "belongs to no cluster" in keyholder(laptop, "--context", "default", "cluster", "status", code=1)


def test_bad_input_changes_nothing(hosts: Hosts) -> None:
    one, _, _, worker, laptop = hosts
    before = keyholder(laptop, "context", "list")
    for name, login, code, text in (("../x", "root@m1", 2, "not a name"), ("default", "root@m1", 2, "this machine"),
                                    ("x", "root@m1;id", 2, "not a login"), ("prod", "root@m1", 1, "exists already"),
                                    ("x", f"root@{worker.address}", 1, "is a worker"), ("x", f"guest@{one.address}", 1, "sudo without a password"),
                                    ("x", f"root@{one.address}:23", 1, "Connection refused")):
        assert text in keyholder(laptop, "context", "add", name, login, code=code)
    assert "no context" in keyholder(laptop, "context", "use", "x", code=1)
    assert "no context" in keyholder(laptop, "fleet", "list-units", "--context=x", code=1)
    assert "cannot be combined" in keyholder(laptop, "--context=prod", "fleet", "--endpoint=unix:///x", "list-units", code=2)
    assert "it's $(not) here" in keyholder(laptop, "machine", "remove", "it's $(not) here", code=1)
    assert keyholder(laptop, "context", "list") == before and laptop.sh(f"ls -A {PROD}/..") == "prod\n"


@pytest.mark.variant
def test_units_ignore_the_context_of_root(hosts: Hosts) -> None:
    one = hosts[0]
    one.sh("mkdir -p /root/.config/faering; echo elsewhere >/root/.config/faering/current-context")
    assert "no context" in one.run("etcdctl", "get", "/greeting").stderr
    assert one.ok("systemd-run", "-qP", "-pUser=root", "sh", "-ec", "etcdctl get /greeting; faering containers ps -q") == "hello\n"
    one.ok("docker", "ps")
    keyholder(hosts[4], "cluster", "token")
    one.ok("faering", "context", "use", "default")


def test_only_clients_get_the_api_and_only_from_voters(hosts: Hosts) -> None:
    one, _, _, worker, laptop = hosts
    worker.sh("mkdir /root/own; cd /etc/faering/cluster; cp ca.pem /root/own; cp machine.pem /root/own/cert.pem; cp machine-key.pem /root/own/key.pem")
    assert [http_status(worker, "/root/own", one, f"49154/fleet/v1/{what}") for what in ("state", "units")] == [200, 403]
    assert http_status(worker, "/root/own", one, "49154/fleet/v1/units/talk.service", "-XDELETE") == 403
    files = [f"--{option}-file={PROD}/{option}.pem" for option in ("ca", "cert", "key")]
    for host, port in ((one, 2379), (one, 2374), (one, 2378), (worker, 49154)):
        for verb in ("list-units", "list-unit-files", "list-machines"):
            done = laptop.run("fleetctl", f"--endpoint=https://{host.address}:{port}", *files, verb)
            assert done.returncode == 1 and done.stderr and not done.stdout, (port, verb, done)


def test_read_only_certificate_looks_and_changes_nothing(hosts: Hosts) -> None:
    one, *_, laptop = hosts
    keyholder(laptop, "cluster", "client-cert", "lost")
    keyholder(laptop, "context", "add", "viewer", f"root@{one.address}", "--read-only")
    for words in ("cluster status", "fleet status talk", "fleet journal talk", "fleet top", "fleet plan talk.service", "fleet lint talk.service",
                  "fleet whatif node-loss any-1", "volume list", "store ls -r /", "store health", "store member list", "cert list"):
        full, limited = (laptop.run(*as_keyholder("faering", f"--context={name}", *words.split())) for name in ("prod", "viewer"))
        assert (limited.returncode, limited.stderr, bool(limited.stdout)) == (full.returncode, full.stderr, bool(full.stdout)), words
    assert "hello-from-m4" in keyholder(laptop, "--context=viewer", "fleet", "journal", "talk")
    for words, code in (("fleet stop talk", 1), ("fleet destroy talk", 1), ("fleet cordon m2", 1), ("store set /a b", 3), ("store rm /greeting", 3),
                        ("cluster token", 1), ("cert create x", 1), ("cert revoke lost", 1), ("backup x", 1)):
        assert "read-only" in keyholder(laptop, "--context=viewer", *words.split(), code=code), words
    keyholder(laptop, "cert", "create", "metrics", "--read-only")
    folder = f"{HOME}/metrics"
    assert open_ports(laptop, folder, one) == [2374, 2379, 49154]
    one.sh("etcdctl set /_faering/renewal/keys/x sealed")
    for target, method in (("2379/faering/v1/backup", "GET"), ("2379/v2/keys/_faering/tokens", "GET"), ("2379/v2/keys/_faering/renewal/keys/x", "GET"),
                           ("2379/v2/keys/queue", "POST"), ("2379/v2/members", "POST"), ("2379/v2/auth/enable", "PUT"), ("2379/config/local/log", "PUT"),
                           ("2379/faering/v1/guard", "PUT"), ("2374/v2/", "GET"), ("49154/faering/v1/rebalance", "POST")):
        assert http_status(laptop, folder, one, target, f"-X{method}") in (401, 403), target
    assert http_status(laptop, folder, one, "2380/faering/v1/members") == 0
    for query in ("", "&quorum=true"):
        listing = laptop.ok(*curl(folder, one, f"2379/v2/keys/_faering?recursive=true{query}"))
        assert "/_faering/machines/m1" in listing and "/_faering/tokens" not in listing and "sealed" not in listing
    one.sh("etcdctl rm -r /_faering/renewal")


@contextlib.contextmanager
def stream(laptop: Host, command: list[str]) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(laptop.command(*command, "--max-time", "90", "-D-"), stdout=subprocess.PIPE, text=True) as process:
        assert "200" in process.stdout.readline()
        yield process


def test_revocation_ends_open_connections_on_all_machines(hosts: Hosts) -> None:
    one, two, _, worker, laptop = hosts
    folder = f"{HOME}/lost"
    with stream(laptop, curl(folder, worker, "49154/faering/v1/logs/talk.service?follow=true")) as log, \
            stream(laptop, curl(folder, two, "2379/v2/keys/news?wait=true&stream=true")) as watch:
        keyholder(laptop, "cert", "revoke", "lost")
        one.ok("etcdctl", "--no-sync", "set", "/news", "secret")
        assert http_status(laptop, folder, one, "49154/fleet/v1/units/talk.service", "-XDELETE") in (0, 403)
        assert "secret" not in watch.communicate(timeout=60)[0]
        log.communicate(timeout=60)
    wait_until("all ports refuse it", lambda: not any(open_ports(laptop, folder, host) for host in hosts.hosts[:4]))
    assert open_ports(laptop, f"{HOME}/metrics", two) == [2374, 2379, 49154]
    assert (certificate_states(laptop)["lost"], certificate_states(laptop)["metrics"]) == ("revoked", "valid")


@pytest.mark.variant
def test_context_renews_itself_unless_it_was_revoked(hosts: Hosts) -> None:
    one, *_, laptop = hosts
    one.write("/root/cert.pem", laptop.read(f"{PROD}/cert.pem"))
    laptop.write(f"{PROD}/cert.pem", one.sh("""cd /etc/faering/cluster; openssl x509 -in /root/cert.pem -pubkey -noout >/root/public.pem
        openssl x509 -new -force_pubkey /root/public.pem -subj /O=Faering/OU=client/CN=keyholder -CA ca.pem -CAkey ca-key.pem -days -1"""))
    assert "renewed the certificate" in keyholder(laptop, "store", "get", "/greeting")
    keyholder(laptop, "context", "add", "stolen", f"root@{one.address}")
    keyholder(laptop, "cert", "revoke", "--file", f"{PROD}/../stolen/cert.pem")
    wait_until("it is refused", lambda: "was revoked" in laptop.run(*as_keyholder("faering", "--context=stolen", "store", "ls")).stderr)
    keyholder(laptop, "cluster", "renew")
    wait_until("the old CA is gone", lambda: not any(open_ports(laptop, PROD, host) for host in hosts.hosts[:3]))
    assert "renewed the certificate" in keyholder(laptop, "fleet", "list-units")
    assert "renewed" not in keyholder(laptop, "fleet", "list-units")
    assert "was revoked" in keyholder(laptop, "--context=stolen", "fleet", "list-units", code=1)
    assert "read-only" in keyholder(laptop, "--context=viewer", "store", "set", "/a", "b", code=3)
    assert certificate_states(laptop)["metrics"] == "replaced"


@pytest.mark.full
def test_context_finishes_the_renewal_that_has_locked_it_out(hosts: Hosts) -> None:
    one, *_, laptop = hosts
    one.ok("faering", "cluster", "renew")
    wait_until("the old CA is gone", lambda: not any(open_ports(laptop, PROD, host) for host in hosts.hosts[:3]))
    one.ok("etcdctl", "set", "/_faering/unfinished/renew", "renew")
    for host in hosts.hosts[:3]:
        host.replace("/etc/faering/cluster/ca.pem", host.read("/etc/faering/cluster/ca.pem") * 2)  # as a renewal that has failed leaves it
    assert "has not finished" in keyholder(laptop, "fleet", "list-units", code=1)
    keyholder(laptop, "cluster", "renew")
    wait_healthy(laptop)


@pytest.mark.full
def test_idle_cluster_reads_no_key(hosts: Hosts) -> None:
    """The keepers look at the list of machines every ten seconds."""
    def reads() -> int:
        figures = [json.loads(host.ok("curl", "-s", "127.0.0.1:2379/v2/stats/store")) for host in hosts.hosts[:3]]
        return sum(one["getsSuccess"] + one["getsFail"] for one in figures)

    def is_silent() -> bool:
        before = reads()
        time.sleep(12)  # no event shows that nobody reads
        return reads() == before
    wait_until("a whole round passes without a read", is_silent)


@pytest.mark.variant
def test_commands_work_while_the_first_voter_is_silent(hosts: Hosts) -> None:
    one, *_, laptop = hosts
    keyholder(laptop, "cert", "create", "late")
    one.pull_plug()
    one.deaf_to(*hosts.hosts[1:])
    wait_until("there is a leader", lambda: laptop.run(*as_keyholder("faering", "store", "set", "/without", "m1")).returncode == 0)
    assert "talk.service" in keyholder(laptop, "fleet", "list-units")
    assert re.search(r"m1 +\S+ +voter +does not answer", keyholder(laptop, "cluster", "status", code=1))
    assert re.search(r"^! m1 .* is down", keyholder(laptop, "status", "--check", code=1), re.M)
    assert "cluster join" in keyholder(laptop, "cluster", "token")
    assert "m1" in keyholder(laptop, "cert", "revoke", "late")
    laptop.write(f"{HOME}/passphrase", "correct horse\n")
    assert "lacks" not in keyholder(laptop, "backup", "saved", "--passphrase-file", "passphrase")


@pytest.mark.full
def test_revocation_outlasts_absence_and_the_majority(hosts: Hosts) -> None:
    one, two, three, _, laptop = hosts
    one.hears_all()
    one.power_on()
    wait_healthy(laptop)
    wait_until("it has heard of it", lambda: one.read(REVOKED) == two.read(REVOKED))
    for host in (one, two, three):
        host.pull_plug()
    nothing = json.loads(keyholder(laptop, "cluster", "status", "-o", "json", code=1))
    assert (len(nothing["machines"]), nothing["votersAnswering"], nothing["hasMajority"]) == (4, 0, False)
    assert re.findall(r"^m[123] +\S+ +\w+ +(\w+)", keyholder(laptop, "status", "--check", code=1), re.M) == ["down"] * 3
    assert "no voter" in keyholder(laptop, "fleet", "list-units", code=1)
    assert "without the cluster" in keyholder(laptop, "fleet", "lint", "talk.service")
    one.power_on(wait=False)
    wait_until("it serves", lambda: open_ports(laptop, PROD, one) == [2374, 2379, 49154])
    assert not open_ports(laptop, f"{HOME}/late", one)
    assert "no majority: 1 of its 3 voters" in keyholder(laptop, "cluster", "status", code=1)
    assert re.search(r"no majority.*^m1 +\S+ +\w+ +up", keyholder(laptop, "status"), re.M | re.S)
    assert "UNIT" not in keyholder(laptop, "fleet", "list-units", code=1)
    hosts.power_on()
    wait_healthy(laptop)


@pytest.mark.full
def test_context_outlives_its_first_voter(hosts: Hosts) -> None:
    laptop = hosts[4]
    keyholder(laptop, "cluster", "remove", "m1", "--yes")
    wait_until("it is renewed", lambda: "renewed" in laptop.run(*as_keyholder("faering", "fleet", "list-units")).stderr)
    assert voters(laptop) == ["m2", "m3"]
    assert "cluster join" in keyholder(laptop, "cluster", "token")


@pytest.mark.full
def test_backup_from_the_laptop_restores_with_its_revocations(hosts: Hosts) -> None:
    laptop, new = hosts[4], hosts.add()
    new.power_on()
    new.path("/root/saved").write_bytes(laptop.path(f"{HOME}/saved").read_bytes())
    new.sh("echo correct horse >/root/passphrase; faering restore /root/saved --passphrase-file /root/passphrase")
    new.sh("cd /root; faering cert create fresh")
    assert laptop.read(f"{HOME}/late/ca.pem") == new.read("/root/fresh/ca.pem")
    wait_until("only the revoked one is refused", lambda: open_ports(new, "/root/fresh", new) == [2374, 2379, 49154]
               and not open_ports(laptop, f"{HOME}/late", new))
