"""`faering cluster readdress`: one machine, or all of them, get new addresses."""
from collections.abc import Iterator
from pathlib import Path

import pytest
from host_clusters import change_address, cluster_refusal, invitation, is_healthy, roles
from hosts import NET, Hosts, needs_hosts, run, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order]


@pytest.mark.variant
def test_member_without_a_vote_follows_the_only_voter(tmp_path: Path) -> None:
    """The voter has its majority at once, so it has no reason of its own to ask the other member.
    This test comes first, because a process can have only one set of hosts at a time."""
    with Hosts(tmp_path, 2) as pair:
        voter, standby = pair
        pair.power_on()
        voter.ok("faering", "cluster", "init")
        standby.ok("faering", "cluster", *invitation(voter))
        voter.power_off()
        change_address(voter, f"{NET}.21")
        voter.power_on()
        voter.ok("faering", "cluster", "readdress")
        wait_until("it follows", lambda: standby.run("etcdctl", "set", "/moved", "yes").returncode == 0 and is_healthy(standby))

        for host, address in ((voter, f"{NET}.22"), (standby, voter.address)):
            host.power_off()
            change_address(host, address)
        pair.power_on()
        standby.ok("faering", "cluster", "readdress")
        status = standby.run("faering", "cluster", "status").stdout
        assert "another machine answers at its address" in status and "readdress" in status, status
        voter.ok("faering", "cluster", "readdress", standby.address)
        wait_until("they meet", lambda: standby.run("etcdctl", "set", "/moved", "both").returncode == 0 and is_healthy(voter))


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("addresses"), 5) as made:
        made[0].write("/etc/hostname", "h1.example.org\n")
        for host in made.hosts[:4]:
            host.power_on()
        yield made


def test_cluster_of_one_goes_on_and_its_worker_follows(hosts: Hosts) -> None:
    one, _, _, worker, _ = hosts
    one.ok("faering", "cluster", "init")
    assert "DNS:h1.example.org" in one.sh("openssl x509 -noout -ext subjectAltName -in /etc/faering/cluster/machine.pem")
    worker.ok("faering", "cluster", *invitation(one, "--worker"))
    one.ok("etcdctl", "set", "/kept", "yes")
    old = one.address
    one.power_off()
    change_address(one, f"{NET}.21")
    one.power_on()
    told = f"has the address {one.address} now, but its cluster knows it as {old}"
    assert told in one.run("faering", "cluster", "status").stdout and told in one.journal("faering-store")
    assert one.show("faering-store", "ActiveState", "NRestarts") == {"ActiveState": "inactive", "NRestarts": "0"}
    assert "readdress" in cluster_refusal(one, "leave")
    assert "The cluster works" in one.ok("faering", "cluster", "readdress")
    wait_until("the worker follows", lambda: worker.run("etcdctl", "get", "/kept").returncode == 0 and is_healthy(one))


@pytest.mark.variant
def test_copy_of_a_disk_cannot_pose_as_its_original(hosts: Hosts) -> None:
    one, two, three, _, copy = hosts
    for host in (two, three):
        host.ok("faering", "cluster", *invitation(one))
    wait_until("three vote", lambda: roles(one) == ["leader", "voter", "voter", "worker"])
    three.power_off()
    run("sh", "-ec", f"cd {three.root}; tar c etc/faering etc/machine-id etc/systemd/system var/lib/faering/store | tar xp -C {copy.root}")
    copy.power_on()
    assert "set up in another machine" in cluster_refusal(copy, "readdress", "--yes")
    three.power_on()
    wait_until("the original is back", lambda: is_healthy(one))
    assert f"still runs at {three.address}" in cluster_refusal(copy, "readdress", "--new-hardware")
    copy.ok("faering", "cluster", "leave", "--force")
    copy.power_off()
    assert is_healthy(one) and "h3" in one.ok("faering", "cluster", "status")


@pytest.mark.variant
def test_whole_cluster_moves_to_another_network(hosts: Hosts) -> None:
    one, two, three, worker, _ = hosts
    for host in (one, two, three, worker):
        host.pull_plug()
        change_address(host, f"10.88.0.{host.number + 10}")
    for host in (one, two, three, worker):
        host.power_on()
    for host in (worker, three, one, two):
        assert f"to {host.address}." in host.ok("faering", "cluster", "readdress", one.address, two.address, three.address)
    for host in (one, two, three, worker):
        wait_until("all is well", lambda host=host: is_healthy(host))
        assert host.ok("etcdctl", "get", "/kept") == "yes\n"
    wait_until("the store lists the new addresses", lambda: NET not in one.ok("faering", "store", "member", "list"))
    wait_until("fleet lists them", lambda: one.ok("fleetctl", "list-machines").count("10.88.0.") == 4)
