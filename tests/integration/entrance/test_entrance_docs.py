"""The entrance under systemd: its pages in the manual, a worker, a restart of fleet, and a restore."""
import json
import time
from collections.abc import Iterator

import pytest
from applications import BUSYBOX
from entrances import UNIT
from host_clusters import PASSPHRASE, ask_voter, join
from hosts import NET, Host, Hosts, needs_hosts, wait_until
from pages import HostsReader
from pebble import Pebble, needs_pebble

pytestmark = [needs_hosts, needs_pebble, pytest.mark.in_order]


@pytest.fixture(scope="module", name="reader")
def reader_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostsReader]:
    """A voter and a worker."""
    with Hosts(tmp_path_factory.mktemp("entrance"), 2) as hosts:
        reader = HostsReader(hosts)
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        join(hosts[1], hosts[0], "--worker")
        yield reader


def answers(visitor: Host, address: str, root: str = "/root/local-ca.crt") -> bool:
    return visitor.run("curl", "-fsI", "--cacert", root, "--resolve", f"shop.test:443:{address}", "https://shop.test/").returncode == 0


def test_the_page(reader: HostsReader) -> None:
    voter = reader.hosts[0]
    voter.sh("faering machine cordon m2")
    voter.sh(f"{BUSYBOX}; docker tag bb busybox")
    reader.follow("entrance")
    voter.sh("faering app remove shop --yes; faering entrance set --proxies none; faering entrance dns home.test none")
    reader.follow("entrance-reference")
    voter.sh("faering machine uncordon m2")
    wait_until("the address answers", lambda: answers(voter, f"{NET}.150"))


def test_a_worker_answers_only_while_it_may_have_secrets(reader: HostsReader) -> None:
    voter, worker = reader.hosts
    assert not worker.is_active(UNIT) and ask_voter(worker, voter, "sealed/entrance") == "403"
    voter.ok("faering", "machine", "allow-secrets", "m2")
    wait_until("it answers", lambda: answers(voter, worker.address))
    assert "shop.test" in worker.ok("faering", "entrance", "list")
    assert "this machine is a worker" in worker.run("faering", "entrance", "limit", "shop.test", "::1").stderr
    shared = worker.sh(f"cd /etc/faering/cluster; curl -fs --cacert ca.pem --cert machine.pem --key machine-key.pem "
                       f"https://{voter.address}:49154/faering/v1/sealed/entrance")
    assert shared.count("BEGIN PRIVATE KEY") == 2  # of shop.test and for unknown names, but not of the CA or the account
    voter.ok("faering", "machine", "disallow-secrets", "m2")
    wait_until("its keys are gone", lambda: worker.run("test", "-e", "/run/faering/entrance").returncode == 1)
    assert not worker.is_active(UNIT) and worker.failed_units() == ""


def test_a_client_certificate_can_manage_it_and_a_read_only_one_can_look(reader: HostsReader) -> None:
    def client(name: str) -> list[str]:
        return ["faering", "entrance", "--endpoint", f"https://{voter.address}:49154", "--ca-file", f"/root/{name}/ca.pem",
                "--cert-file", f"/root/{name}/cert.pem", "--key-file", f"/root/{name}/key.pem"]

    voter = reader.hosts[0]
    voter.sh("cd /root; faering cert create ann; faering cert create --read-only bob")
    voter.ok(*client("ann"), "limit", "other.test", "::1")
    assert "other.test: ::1" in voter.ok(*client("bob"), "show")
    assert "faering-entrance.service on " in voter.ok(*client("bob"), "logs")
    assert "read-only" in voter.run(*client("bob"), "limit", "other.test", "none").stderr


@pytest.mark.variant
def test_an_idle_entrance_reads_nothing(reader: HostsReader) -> None:
    def reads() -> int:
        counts = json.loads(voter.sh("curl -fsS --unix-socket /run/faering/store/client.sock http://localhost/v2/stats/store"))
        return counts["getsSuccess"] + counts["getsFail"]

    def is_quiet() -> bool:
        before = reads()
        time.sleep(2)  # no event shows that nobody reads
        return reads() == before

    voter = reader.hosts[0]
    wait_until("two seconds pass without a read", is_quiet)


@pytest.mark.variant
def test_haproxy_outlives_fleet_and_comes_back_without_it(reader: HostsReader) -> None:
    voter = reader.hosts[0]
    before = voter.show(UNIT, "MainPID")
    voter.ok("systemctl", "restart", "faering-fleet")
    wait_until("fleet is back", lambda: "serving" in voter.run("faering", "entrance", "show").stdout)
    assert voter.show(UNIT, "MainPID") == before and answers(voter, voter.address)
    voter.sh(f"systemctl kill --kill-who=main -s STOP faering-fleet; systemctl kill -s KILL {UNIT}")
    try:
        wait_until("it is back", lambda: voter.show(UNIT, "MainPID") != before and answers(voter, voter.address))
    finally:
        voter.sh("systemctl kill --kill-who=main -s CONT faering-fleet")


@pytest.mark.variant
def test_refused_nonces_do_not_fail_an_order_and_a_restore_needs_none(reader: HostsReader) -> None:
    voter, other = reader.hosts
    pebble = Pebble(voter.sh, voter.address, bad_nonces=4)
    pebble.choose()
    pebble.follow(Pebble.DELIVERED)
    wait_until("it is ordered", lambda: answers(voter, voter.address, Pebble.ROOT))
    other.sh("faering cluster leave --yes")
    for host in (voter, other):
        host.write("/root/passphrase", "a long passphrase\n", 0o600)
    voter.sh(f"faering files replace-key; faering entrance acme none; faering backup {' '.join(PASSPHRASE)} /root/backup")
    other.path("/root/backup").write_bytes(voter.path("/root/backup").read_bytes())
    other.ok("faering", "restore", *PASSPHRASE, "/root/backup")
    wait_until("the new cluster has the certificate", lambda: answers(voter, other.address, Pebble.ROOT))
