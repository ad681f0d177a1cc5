"""Addresses of the entrance on three voters, as a visitor outside sees them."""
import time
from collections.abc import Iterator

import pytest
from host_machines import form_cluster
from hosts import NET, NET6, SWITCH_ADDRESS, Hosts, needs_hosts, run, wait_until
from shared_address import (ADDRESS, COMMAND, ROUTED, UNIT, add_address, cloud, cut_power, hanging, holder, holders, publish_shop, refusal, restore_power,
                            settle, visit)
from statuses import await_status

pytestmark = [needs_hosts, pytest.mark.in_order]

NO_VRRP = "table inet faering-test {\nchain arriving {\ntype filter hook input priority -200;\nmeta l4proto 112 drop\n}\n}\n"
NO_STORE = NO_VRRP.replace("112", "tcp iif host0 tcp dport != { 443, 8000 }")
QUIET_SECONDS = 6  # more than keepalived takes to preempt, or fleet to claim


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("address"), 3) as hosts:
        form_cluster(hosts)
        assert "Publish a name first" in refusal(hosts[0], "add", ADDRESS)
        publish_shop(hosts[0])
        assert f" holds {ADDRESS}." in add_address(hosts[0])
        yield hosts


def test_it_moves_at_a_power_cut_and_stays_when_the_machine_returns(hosts: Hosts) -> None:
    first, others = settle(hosts)
    visit(hosts)
    await_status(first, f"m{first.number} holds the address {ADDRESS}.")
    cut_power(first)
    visit(hosts)
    second = holder(others)
    restore_power(first)
    settle(hosts)
    second.ok("systemctl", "restart", "faering-fleet")
    time.sleep(QUIET_SECONDS)  # nothing may happen
    assert holders(hosts) == [second] and "MASTER" not in first.journal(UNIT)


def test_what_cannot_work_is_refused(hosts: Hosts) -> None:
    first, _ = settle(hosts)
    for address, reason in ((f"{NET}.51/24", "without a prefix length"), (hosts[1].address, "m2 cannot hold it: it has that address already"),
                            (SWITCH_ADDRESS, "another device answers"), (f"{NET}.255", "reserved"), (ROUTED, "needs --claim")):
        assert reason in refusal(first, "add", address)
    assert "#!/bin/sh" in refusal(first, "add", ROUTED, "--claim", "/etc/hostname")
    assert "has no address" in refusal(first, "remove", ROUTED)
    assert first.ok(*COMMAND, "list", "--no-legend").split() == [ADDRESS, f"m{first.number}", "-"]


def test_it_is_not_the_machines_own(hosts: Hosts) -> None:
    first, _ = settle(hosts)
    done = first.run("faering", "cluster", "readdress", "--address", ADDRESS)
    assert done.returncode == 1 and ADDRESS in done.stderr, done


def test_blocked_vrrp_is_refused_and_reported(hosts: Hosts) -> None:
    first, (deaf, _) = settle(hosts)
    try:
        for host in (first, deaf):
            host.nft(NO_VRRP)
        said = refusal(first, "add", f"{NET}.51")  # it ends with the first report of a problem
        assert any(f"does not reach m{host.number}" in said for host in (first, deaf)), said
        assert all(f"{NET}.51" not in host.journal(UNIT) for host in hosts)
        await_status(first, "Several machines hold", "protocol 112")
    finally:
        hosts.heal()


def test_a_missing_keepalived_is_refused_and_reported(hosts: Hosts) -> None:
    first, (other, _) = settle(hosts)
    other.sh("mv /usr/sbin/keepalived /root")
    assert "apt install keepalived" in refusal(first, "add", f"{NET}.51")
    await_status(first, f"m{other.number} cannot hold it: keepalived is missing")
    other.sh("mv /root/keepalived /usr/sbin")


@pytest.mark.parametrize("unit", ["faering-entrance", "faering-fleet"])
def test_it_leaves_a_machine_on_which_something_hangs(hosts: Hosts, unit: str) -> None:
    first, others = settle(hosts)
    with hanging(first, unit):
        wait_until("it has moved", lambda: holder(hosts) in others)
        visit(hosts)


def test_a_killed_or_stopped_keepalived_leaves_no_address(hosts: Hosts) -> None:
    first, others = settle(hosts)
    first.sh(f"systemctl kill -s KILL {UNIT}; systemctl stop {UNIT}")
    wait_until("it has moved", lambda: holder(hosts) in others)
    first.ok("faering", "fleet", "stop", UNIT)
    await_status(first, f"No machine holds the address {ADDRESS}")
    first.ok("faering", "fleet", "start", UNIT)


def test_deleted_files_come_back(hosts: Hosts) -> None:
    first, _ = settle(hosts)
    first.sh("mv /run/faering/address /run/deleted; rm -r /run/deleted")
    settle(hosts)
    visit(hosts)


def test_a_holder_without_a_majority_gives_way_but_the_last_machine_serves(hosts: Hosts) -> None:
    first, others = settle(hosts)
    first.nft(NO_STORE)
    wait_until("it has moved", lambda: holder(hosts) in others)
    for host in others:
        host.cut()
    wait_until("it is back", lambda: holders(hosts) == [first])
    visit(hosts)
    first.hears_all()
    for host in others:
        host.heal()


def test_a_machine_that_is_cut_off_cannot_keep_the_visitors(hosts: Hosts) -> None:
    """The switch hears both sides. Each wrong entry in its tables stands for an announcement of the machine that is cut off."""
    six = f"{NET6}:50"
    corrections = {ADDRESS: 0, six: 0}

    def is_corrected_often() -> bool:
        for address in corrections:
            if lonely_mac not in run(*hosts.inside("ip", "neighbor", "show", address)).stdout:
                corrections[address] += 1
                run(*hosts.inside("ip", "neighbor", "replace", address, "dev", "br0", "lladdr", lonely_mac, "nud", "stale"))
        return min(corrections.values()) > 12  # keepalived alone needs minutes for that many

    settle(hosts)
    run(*hosts.inside("ip", "address", "add", "dev", "br0", f"{NET6}:1/64", "nodad"))
    for host in hosts:
        host.ok("ip", "address", "add", "dev", "host0", f"{NET6}:{10 + host.number}/64", "nodad")
    add_address(hosts[0], six)
    settle(hosts, six)
    first, (lonely, third) = settle(hosts)
    lonely_mac = lonely.read("/sys/class/net/host0/address").strip()
    hosts.part([lonely], [first, third])
    try:
        wait_until("the cluster misses it", lambda: lonely.address not in first.run("fleetctl", "list-machines").stdout)
        wait_until(lambda: f"the switch is corrected again and again: {corrections}", is_corrected_often)
    finally:
        hosts.heal()
    first.ok(*COMMAND, "remove", six)


def test_only_a_machine_with_a_majority_claims(hosts: Hosts) -> None:
    settle(hosts)
    with cloud(hosts) as (claims, refused):
        refused.update(hosts)
        assert "the script failed with 22" in refusal(hosts[0], "add", ROUTED, "--claim", "/root/claim")
        refused.clear()
        add_address(hosts[0], ROUTED, "--claim", "/root/claim")
        first, (second, third) = settle(hosts, ROUTED)
        visit(hosts, ROUTED)
        assert "s3cret" not in first.sh("faering entrance show --json; grep -rao s3cret /var/lib/faering || true")

        hosts.part([second], [first, third])
        holder([second], ROUTED)
        time.sleep(QUIET_SECONDS)  # nothing may happen
        assert set(claims) == {first}
        claims.clear()
        hosts.heal()
        wait_until("the claim is repeated", lambda: claims and claims[-1:] == holders(hosts, ROUTED))

        first, others = settle(hosts, ROUTED)
        refused.update(others)
        first.cut()
        failing = holder(others, ROUTED)
        await_status(failing, f"its claim has failed on m{failing.number}")
        refused.intersection_update({failing})
        wait_until("the other one takes over", lambda: claims[-1] not in (first, failing))
        visit(hosts, ROUTED)
        failing.ok(*COMMAND, "remove", ROUTED)
        first.heal()


def test_removal_leaves_nothing(hosts: Hosts) -> None:
    first, _ = settle(hosts)
    first.ok(*COMMAND, "remove", ADDRESS)
    wait_until("it is gone", lambda: not holders(hosts) + holders(hosts, ROUTED) and not any(host.is_active(UNIT) for host in hosts))
    assert "faering-keepalived" not in first.sh("faering fleet list-unit-files; faering files list")
    assert not first.path("/run/faering/entrance/addresses.json").exists() and not first.failed_units()
