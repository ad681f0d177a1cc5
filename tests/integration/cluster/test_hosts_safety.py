"""The commands of `faering cluster` while machines are off, copied, unreachable or interrupted."""
import re
import subprocess
from collections.abc import Iterator

import pytest
from host_clusters import CA, WITH_PASSPHRASE, cluster_refusal, invitation, is_fresh, is_healthy, roles
from hosts import Hosts, import_image, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]
SLEEPER = "[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\n"


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """Three voters, a worker, and a machine that is free."""
    with Hosts(tmp_path_factory.mktemp("safety"), 5) as made:
        made.power_on()
        made[0].ok("faering", "cluster", "init")
        for host in made.hosts[1:3]:
            host.ok("faering", "cluster", *invitation(made[0]))
        made[3].ok("faering", "cluster", *invitation(made[0], "--worker"))
        wait_until("three vote", lambda: roles(made[0]) == ["leader", "voter", "voter", "worker"])
        yield made


def test_machine_that_cannot_be_reached_is_told_so(hosts: Hosts) -> None:
    one, *_, free = hosts
    free.nft("table inet faering-test {\nchain in {\ntype filter hook input priority 0;\n"
             "iifname host0 tcp flags & (syn | ack) == syn drop\n}\n}\n")
    assert f"cannot reach this machine at {free.address}" in cluster_refusal(free, *invitation(one))
    free.hears_all()
    assert is_fresh(free) and is_healthy(one)


def test_leave_does_not_take_the_majority_nor_stop_units(hosts: Hosts) -> None:
    one, two, three, _, free = hosts
    one.write("/root/stays.service", f"{SLEEPER}MachineID={two.id}\n")
    one.ok("fleetctl", "start", "/root/stays.service")
    wait_until("it runs", lambda: two.is_active("stays.service"))
    process = two.show("stays.service", "MainPID")
    three.pull_plug()
    wait_until("there is a leader", lambda: two.run("etcdctl", "set", "/before", "1").returncode == 0)
    assert "these members do not answer: h3" in cluster_refusal(two, "leave")
    assert "no majority" in cluster_refusal(two, "leave", "--force")
    assert "no majority" in cluster_refusal(one, "remove", "h2")
    one.ok("etcdctl", "set", "/after", "1")
    assert two.show("stays.service", "MainPID") == process

    free.write("/etc/machine-id", f"{three.id}\n")  # a copy of the voter that is off
    advice = re.findall(r'"(rm -f [^"]*); reboot"', cluster_refusal(free, *invitation(one)))[0]
    free.sh(advice)
    free.reboot()
    assert free.read("/etc/machine-id").strip() != three.id


def test_dead_voter_is_replaced_while_a_worker_is_off(hosts: Hosts) -> None:
    one, two, three, worker, free = hosts
    worker.pull_plug()
    assert "when they are back: h4" in one.ok("faering", "cluster", "remove", "h3")
    free.ok("systemctl", "start", "faering-containers")  # it ran before the machine joined
    free.ok("faering", "cluster", *invitation(two))
    import_image(free)
    assert "1" in free.ok("docker", "run", "--rm", "bb", "wget", "-q", "-O-", "http://172.17.0.1:2379/v2/keys/after?quorum=true")
    three.power_on()
    worker.power_on()
    wait_until("the worker is back", lambda: worker.run("etcdctl", "get", "/after").returncode == 0 and is_healthy(one))
    assert worker.read(CA) == one.read(CA) != three.read(CA)
    wait_until("the removed one stands down", lambda: not three.is_active("faering-fleet"))
    assert "h3 was removed from cluster" in three.run("faering", "cluster", "status").stdout
    assert "/var/lib/faering/store.left-1" in three.ok("faering", "cluster", "leave")
    assert is_fresh(three) and three.sh("ls /var/lib/faering/store.left-1")


def test_voter_that_has_missed_a_renewal_restores_the_majority(hosts: Hosts) -> None:
    one, two, _, _, fifth = hosts
    wait_until("three vote", lambda: roles(one) == ["leader", "voter", "voter", "worker"])
    two.pull_plug()
    wait_until("there is a leader", lambda: one.run("etcdctl", "set", "/missed", "1").returncode == 0)
    one.ok("faering", "cluster", "renew")
    fifth.pull_plug()
    said = wait_until("the majority is missed", lambda: re.findall("has no majority.*", one.run("faering", "cluster", "status").stdout))
    assert re.search("Start these machines: (h2, h5|h5, h2)", said[0])
    two.power_on()
    wait_until("it has caught up", lambda: two.run("etcdctl", "--no-sync", "get", "--quorum", "/missed").returncode == 0)
    fifth.power_on()
    wait_until("all is well", lambda: is_healthy(two))


def test_backup_in_an_interrupted_renewal_restores_and_the_renewal_is_repeated(hosts: Hosts) -> None:
    one, _, free, _, _ = hosts
    one.ok("systemd-run", "--unit=renewing", "faering", "cluster", "renew")
    wait_until("it trusts two CAs", lambda: one.read(CA).count("BEGIN") == 2)
    one.ok("systemctl", "kill", "--signal=KILL", "renewing")
    status = one.run("faering", "cluster", "status")
    assert status.returncode == 1 and '"faering cluster renew" has not finished' in status.stdout
    one.sh(WITH_PASSPHRASE.format("backup", "saved"))
    free.path("/root/saved").write_bytes(one.path("/root/saved").read_bytes())
    assert "so a new one is made" in free.sh(WITH_PASSPHRASE.format("restore", "--check saved"))
    free.sh(WITH_PASSPHRASE.format("restore", "saved"))
    assert free.ok("etcdctl", "get", "/missed") == "1\n" and free.ok("etcdctl", "get", "/_coreos.com/fleet/rewound")
    assert "store.left-2" in free.ok("faering", "cluster", "leave", "--force")  # the last copy of that cluster
    one.ok("faering", "cluster", "renew")
    wait_until("all is well", lambda: is_healthy(one))


def test_volumes_are_named_and_a_worker_follows_a_recovery(hosts: Hosts) -> None:
    one, two, _, worker, fifth = hosts
    one.write("/root/keeps.service", f"{SLEEPER}Volume=records\nMachineID={worker.id}\n")
    one.ok("faering", "fleet", "start", "--yes", "/root/keeps.service")
    wait_until("it runs", lambda: worker.is_active("keeps.service"))
    for host, words in ((worker, ["leave"]), (one, ["remove", "h4"])):
        asked = host.run("faering", "cluster", *words, stdin=subprocess.DEVNULL)
        assert asked.returncode == 1 and "stay behind on h4: records" in asked.stderr and "--yes" in asked.stderr
    for host in (two, worker, fifth):
        host.pull_plug()
    wait_until("the majority is missed", lambda: "has no majority" in one.run("faering", "cluster", "status").stdout)
    one.ok("faering", "cluster", "recover", "--others-are-lost")
    two.power_on()
    worker.power_on()
    wait_until("the worker is back", lambda: worker.run("etcdctl", "get", "/missed").returncode == 0)
    wait_until("the voter knows", lambda: "h2 was removed" in two.run("faering", "cluster", "status").stdout)
    one.ok("faering", "volume", "forget", "--yes")
    wait_until("the unit runs on its data", lambda: worker.is_active("keeps.service"))
