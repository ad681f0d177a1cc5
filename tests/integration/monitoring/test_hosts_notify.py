"""Notifications and alert rules on three voters with systemd. src/monitoring/notify has the tests of the decisions, and of their times."""
import json
import subprocess
from collections.abc import Iterator

import pytest
from fleets import wait_for
from host_clusters import invitation, roles
from host_units import CURL_FLEET, SLEEPER, start_service
from hosts import SWITCH_ADDRESS, Host, Hosts, import_image, needs_hosts
from receivers import RULES, SECONDS, SECRET, Receiver, alerts, program, receiving

pytestmark = [needs_hosts, pytest.mark.in_order]

IMAGES = "/var/lib/faering/containers"


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("notify"), 3) as hosts:
        hosts.power_on()
        hosts[2].sh(f"mkdir -p {IMAGES}; mount -t tmpfs -o size=64M small {IMAGES}")
        hosts[0].ok("faering", "cluster", "init")
        for host in hosts.hosts[1:]:
            host.ok("faering", "cluster", *invitation(hosts[0]))
        wait_for("three vote", lambda: roles(hosts[0]) == ["leader", "voter", "voter"], seconds=SECONDS)
        yield hosts


@pytest.fixture(scope="module", name="receiver")
def receiver_fixture(hosts: Hosts) -> Iterator[Receiver]:
    with receiving(hosts.network, SWITCH_ADDRESS) as receiver:
        yield receiver


def wait_alerts(host: Host, *expected: str) -> None:
    wait_for("the alerts", lambda: alerts(host.sh(f"{CURL_FLEET}/metrics"), host.sh("curl -sf http://127.0.0.1:2379/metrics")),
             lambda found: found == set(expected), SECONDS)


def sender_first(hosts: Hosts) -> list[Host]:
    name = wait_for("a sender", lambda: json.loads(hosts[0].sh("faering notify list -o json"))["sender"], seconds=SECONDS)
    return sorted(hosts, key=lambda host: host.name != name)


def test_promtool_accepts_the_rules_and_notices_a_silent_cluster() -> None:
    subprocess.run([program("promtool"), "check", "rules", "--lint-fatal", RULES], check=True)
    assert alerts(None) == {"ClusterGone"}


def test_the_url_is_nowhere_to_be_seen(hosts: Hosts, receiver: Receiver) -> None:
    assert hosts[0].run("faering", "store", "ls", "/_faering/notify").returncode != 0
    hosts[0].sh(f"echo {receiver.url()} | faering notify add --after 4s")
    assert hosts[1].sh("faering notify test") == f"{sender_first(hosts)[0].name} has sent a test message to json.\n"
    assert [message["status"] for message in receiver.messages()].count("test") == 1
    for host in hosts:
        assert SECRET not in host.sh("faering notify list -o json; faering status -o json; faering fleet cat faering-notify; journalctl; ps axe")
        assert host.run("grep", "-rlD", "skip", SECRET, "/var/lib/faering", "/run/faering", "/run/fleet", "/etc/faering").stdout == ""
    wait_alerts(hosts[0])


def test_each_condition_begins_and_ends(hosts: Hosts, receiver: Receiver) -> None:
    one, two, three = hosts
    conditions = [("unit", "broken.service"), ("unit", "homeless.service"), ("disk", "h3"), ("backup", ""), ("offsite", ""),
                  ("copy", "/srv/diary"), ("certificate", "shop.test")]
    start_service(one, "broken", "[Service]\nExecStart=/bin/false\n")
    start_service(one, "homeless", f"{SLEEPER}MachineMetadata=rack=none\n")
    one.sh("mount --bind /bin/false /usr/bin/rsync")
    start_service(one, "diary", f"{SLEEPER}MachineName=h1\nVolume=/srv/diary\nCopyEvery=1h\n")
    start_service(one, "shop", f"{SLEEPER}Publish=shop.test 8000\n")
    two.sh("""faering entrance acme https://127.0.0.1:9/directory --yes
        faering store set /_faering/backup '{"version":1,"every":86400,"time":1000,"machine":"h2"}'
        faering store set /_faering/offsite/state/request '{"settings":"a","request":1,"since":1000}'
        faering store set /_faering/offsite/settings '{"format":1,"id":"a","every":3600}'""")
    three.sh(f"fallocate -l 60M {IMAGES}/ballast")
    for condition in conditions:
        receiver.wait("problems", *condition)
    wait_alerts(two, "UnitDown", "DiskNearlyFull", "BackupOverdue", "OffsiteOverdue", "CopyOverdue", "CertificateNotRenewed")

    three.sh(f"rm {IMAGES}/ballast")
    one.sh(r"""umount -l /usr/bin/rsync; faering fleet destroy broken homeless diary; faering entrance acme none
        faering store set /_faering/backup "{\"version\":1,\"every\":86400,\"time\":$(date +%s),\"failure\":\"no room\"}"
        faering store set /_faering/offsite/state/cluster "{\"settings\":\"a\",\"time\":$(date +%s)}" """)
    wait_alerts(two, "BackupOverdue")
    one.sh("faering store rm /_faering/backup; faering fleet destroy shop")
    for condition in conditions:
        receiver.wait("over", *condition)
        assert len(receiver.about("problems", *condition)) == 1
    wait_alerts(two)


def test_a_second_writer_and_an_unfinished_deploy_are_told(hosts: Hosts, receiver: Receiver) -> None:
    host, conditions = hosts[0], [("writer", "till_rows"), ("change", "broken")]
    import_image(host)
    host.write("/root/till.yaml", "volumes: {rows: }\nservices:\n  db:\n    image: bb\n    init: true\n    command: sleep 1d\n    scale: 2\n"
                                  "    volumes: [rows:/var/lib/mysql]\n    x-faering: {several_writers: true}\n")
    host.write("/root/broken.yaml", "services: {web: {image: bb, command: sh -c 'exit 1'}}")
    host.sh("""cd /root; faering deploy --yes --name till till.yaml; sed -i /several/d till.yaml; faering deploy --yes --name till till.yaml
        ! faering deploy --yes --name broken broken.yaml""")
    for condition in conditions:
        receiver.wait("problems", *condition)
    host.sh("faering app remove till --yes --volumes; faering app remove broken --yes")
    for condition in conditions:
        receiver.wait("over", *condition)


@pytest.mark.variant
def test_what_only_the_machines_know_is_told_too(hosts: Hosts, receiver: Receiver) -> None:
    one, two, _ = hosts
    conditions = [("network", "h2"), ("unit", "still.service"), ("entrance", "")]
    import_image(two)
    start_service(one, "still", "[Service]\nExecStart=docker run --rm --init --name still bb sleep 1d\n[X-Fleet]\nMachineName=h2\nPublish=still.test 8000\n")
    wait_for("it runs", lambda: two.run("docker", "exec", "still", "echo").returncode == 0, seconds=SECONDS)
    wait_for("the entrance has a unit", lambda: one.run("faering", "fleet", "stop", "faering-entrance").returncode == 0, seconds=SECONDS)
    two.sh("docker pause still; ip rule add to 172.16.0.0/12 prohibit")
    for condition in conditions:
        receiver.wait("problems", *condition)
    two.sh("docker unpause still; ip rule del to 172.16.0.0/12 prohibit; faering fleet start faering-entrance; faering fleet destroy still")
    for condition in conditions:
        receiver.wait("over", *condition)
        assert len(receiver.about("problems", *condition)) == 1


def test_the_sender_dies_and_returns(hosts: Hosts, receiver: Receiver) -> None:
    sender, other, _ = sender_first(hosts)
    start_service(other, "earlier", f"{SLEEPER}MachineMetadata=rack=none\n")
    receiver.wait("problems", "unit", "earlier.service")
    sender.pull_plug()
    assert f"{sender.name} ({sender.address}) is down" in receiver.wait("problems", "machine", sender.name)["text"]
    other.sh("faering fleet destroy earlier")
    wait_alerts(other, "MachineLost")
    sender.power_on()
    receiver.wait("over", "machine", sender.name)
    assert receiver.wait("over", "unit", "earlier.service")["sender"] != sender.name
    assert len(receiver.about("problems", "unit", "earlier.service")) == 1


def test_a_reboot_for_an_update_is_not_a_loss(hosts: Hosts, receiver: Receiver) -> None:
    sender, _, rebooting = sender_first(hosts)
    receiver.requests.clear()
    rebooting.sh(f"""{CURL_FLEET}/faering/v1/machines/self -X PUT -H 'Content-Type: application/json' -d '{{"rebooting":true}}'""")
    rebooting.power_off()
    wait_alerts(sender, "MachineNotBack")
    start_service(sender, "later", "[Service]\nExecStart=/bin/false\n")
    receiver.wait("problems", "unit", "later.service")
    assert not receiver.about("problems", "machine", rebooting.name)


def test_a_voter_says_that_it_has_no_majority_also_after_a_boot(hosts: Hosts, receiver: Receiver) -> None:
    first, second = (host for host in hosts if host.leader)
    receiver.requests.clear()
    second.pull_plug()
    assert receiver.wait("problems", "majority", first.name)["sender"] == first.name
    wait_for("the alert", lambda: "NoMajority" in alerts("", first.sh("curl -sf http://127.0.0.1:2379/metrics")))
    first.pull_plug()
    second.power_on()
    receiver.wait("problems", "majority", second.name)
    assert not receiver.about("over", "unit", "later.service")
    hosts.power_on()
    for host in (first, second):
        receiver.wait("over", "majority", host.name)
        assert len(receiver.about("problems", "majority", host.name)) == 1
        wait_for("the unit of the boot ends", lambda host=host: not host.is_active("faering-notify-boot"))


@pytest.mark.variant
def test_a_sender_without_a_way_out_lets_another_send(hosts: Hosts, receiver: Receiver) -> None:
    sender = sender_first(hosts)[0]
    sender.sh(f"ip route add unreachable {SWITCH_ADDRESS}/32")
    start_service(sender, "third", "[Service]\nExecStart=/bin/false\n")
    assert receiver.wait("problems", "unit", "third.service")["from"] != sender.address
    sender.sh(f"ip route del unreachable {SWITCH_ADDRESS}/32")


@pytest.mark.variant
def test_a_sender_whose_fleet_hangs_is_reported(hosts: Hosts, receiver: Receiver) -> None:
    sender, other, _ = sender_first(hosts)
    for host in hosts:
        other.sh(f"faering machine uncordon {host.name}")
    sender.sh("systemctl kill -s STOP faering-fleet")
    start_service(other, "fourth", f"{SLEEPER}MachineMetadata=rack=none\n")
    receiver.wait("problems", "machine", sender.name)
    assert receiver.wait("problems", "unit", "fourth.service")["sender"] != sender.name
