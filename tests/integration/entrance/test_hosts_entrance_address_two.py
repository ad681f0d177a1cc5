"""Addresses of the entrance on one and two machines, with IPv6, and through a fall-back."""
from pathlib import Path

import pytest
from failovers import join
from host_machines import form_cluster
from hosts import NET, NET6, Hosts, needs_hosts, run, wait_until
from released_build import boot_build, build_release
from shared_address import ADDRESS, COMMAND, ROUTED, add_address, cloud, cut_power, hanging, holder, holders, publish_shop, refusal, settle, visit
from statuses import await_status
from stores import BUILD

pytestmark = needs_hosts

SIX = f"{NET6}:50"


def test_the_other_machine_takes_over(tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        form_cluster(hosts)
        publish_shop(hosts[0])
        add_address(hosts[0])
        visit(hosts)
        cut_power(holder(hosts))
        visit(hosts)


@pytest.mark.variant
@pytest.mark.parametrize("ipv6", [False, True])
def test_both_families_outlive_the_only_voter(tmp_path: Path, ipv6: bool) -> None:
    """The addresses are added while the voter is alone."""
    def other_family(number: int) -> list[str]:
        return [f"{NET}.{number}/24"] if ipv6 else [f"{NET6}:{number}/64", "nodad"]

    with Hosts(tmp_path, 2, ipv6=ipv6) as hosts:
        voter, other = hosts
        hosts.power_on()
        voter.ok("faering", "cluster", "init")
        run(*hosts.inside("ip", "address", "add", "dev", "br0", *other_family(1)))
        for host in hosts:
            host.ok("ip", "address", "add", "dev", "host0", *other_family(10 + host.number))
        publish_shop(voter)
        for address in (ADDRESS, SIX):
            add_address(voter, address.upper())
        assert "another device answers" in refusal(voter, "add", f"{NET6}:1")
        join(other, voter)
        settle(hosts)
        with hanging(other, "faering-entrance"):
            wait_until("the voter has both", lambda: holders(hosts) == holders(hosts, SIX) == [voter])
        for address in (ADDRESS, SIX):
            assert settle(hosts, address)[0] is voter
            visit(hosts, address)
        other.ok("keepalived", "--config-test", "-f", "/run/faering/address/keepalived.conf")
        assert f"src {NET6}:11 " in voter.ok("ip", "route", "get", f"{NET6}:51")
        cut_power(voter)
        for address in (ADDRESS, SIX):
            wait_until("the visitor is told unasked", lambda address=address: ":00:02 " in run(*hosts.inside("ip", "neighbor", "show", address)).stdout)
        for address in (ADDRESS, SIX):
            visit(hosts, address)


@pytest.mark.variant
def test_two_machines_claim_without_a_majority(tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts, cloud(hosts) as (claims, _):
        voter, other = hosts
        form_cluster(hosts)
        publish_shop(voter)
        add_address(voter, ROUTED, "--claim", "/root/claim")
        with hanging(other, "faering-entrance"):
            wait_until("the voter has it", lambda: holders(hosts, ROUTED) == claims[-1:] == [voter])
        settle(hosts, ROUTED)
        hosts.part([voter], [other])
        wait_until("the other one claims it, too", lambda: claims[-1] is other)
        claims.clear()
        hosts.heal()
        wait_until("the one that keeps it claims again", lambda: claims and holders(hosts, ROUTED) == claims[-1:])
        cut_power(voter)
        other.sh("systemctl kill -s KILL faering-fleet")
        claims.clear()
        wait_until("a new daemon claims it", lambda: claims == [other])
        visit(hosts, ROUTED)


@pytest.mark.full
def test_the_address_waits_during_a_fall_back(tmp_path: Path) -> None:
    older = build_release("2f994627")
    with Hosts(tmp_path, 2) as hosts:
        voter, other = hosts
        boot_build(voter, older)
        voter.ok("faering", "cluster", "init")
        publish_shop(voter)
        visit(hosts, voter.address)
        text = voter.ok("faering", "fleet", "cat", "faering-entrance")
        other.power_on()
        join(other, voter)
        wait_until("the entrance runs", lambda: "serving" in other.run("faering", "entrance", "show").stdout)
        assert "Upgrade all machines first" in refusal(other, "add", ADDRESS)
        boot_build(voter, BUILD)
        wait_until("both serve", lambda: voter.run("faering", "entrance", "show").stdout.count("serving") == 2)
        add_address(voter)
        assert voter.ok("faering", "fleet", "cat", "faering-entrance") == text

        boot_build(voter, older)
        visit(hosts, voter.address)
        await_status(other, "h2 holds the address", "on an older release: h1")
        visit(hosts)
        boot_build(other, older)
        visit(hosts, other.address)
        voter.sh("faering entrance limit other.test ::1; faering files replace-key")
        assert not holders(hosts) and not voter.failed_units()
        boot_build(voter, BUILD)
        visit(hosts)
        voter.ok(*COMMAND, "remove", ADDRESS)
