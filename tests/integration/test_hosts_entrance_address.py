"""Addresses of the entrance on three voters, as a visitor outside sees them."""
import contextlib
import http.server
import json
import threading
import time
from collections.abc import Iterator

import pytest
from host_machines import form_cluster
from hosts import NET, SWITCH_ADDRESS, Host, Hosts, needs_hosts, run, wait_until
from shared_address import ADDRESS, UNIT, Visitor, add_address, cut_power, holder, holders, restore_power
from stores import ROOT

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]

ROUTED = "203.0.113.7"
COMMAND = ("faering", "entrance", "address")
NO_VRRP = "table inet faering-test {\nchain arriving {\ntype filter hook input priority -200;\nmeta l4proto 112 drop\n}\n}\n"
NO_STORE = NO_VRRP.replace("112", "tcp iif host0 tcp dport != { 443, 8000 }")
QUIET_SECONDS = 6  # more than keepalived takes to preempt, or fleet to claim


def publish(voter: Host) -> None:
    voter.write("/root/shop.service", "[Service]\nExecStart=/bin/busybox httpd -f -p 8000 -h /etc\n[X-Fleet]\nGlobal=true\nPublish=shop.test 8000\n")
    voter.ok("faering", "fleet", "start", "/root/shop.service")


def visit(hosts: Hosts, address: str = ADDRESS) -> None:
    Visitor(hosts, "shop.test", address).wait("/hostname")


def await_status(host: Host, *texts: str) -> None:
    def status() -> str:
        return " ".join(host.run("faering", "status").stdout.split())
    wait_until(status, lambda: all(map(status().__contains__, texts)))


def settle(hosts: Hosts, address: str = ADDRESS) -> tuple[Host, list[Host]]:
    """Waits until all machines compete and nothing is wrong. Returns the holder and the others."""
    def show() -> dict:
        return json.loads(hosts[0].run("faering", "entrance", "show", "--json").stdout or "{}")

    def is_well() -> bool:
        shown = show()
        return [one["state"] for one in shown.get("machines", [])] == ["serving"] * len(hosts) and all(
            len(one["holders"]) == 1 and not one["awaited"] + one["problems"] and one.get("claim", "done") == "done" for one in shown["addresses"])
    wait_until(lambda: str(show()), is_well)
    wait_until("keepalived runs everywhere", lambda: all(host.path("/run/faering/address/vrrp.pid").exists() for host in hosts))
    first = holder(hosts, address)
    return first, [host for host in hosts if host is not first]


def refusal(host: Host, *words: str) -> str:
    done = host.run(*COMMAND, *words)
    assert done.returncode != 0, done.stdout
    return done.stderr


@contextlib.contextmanager
def hanging(host: Host, unit: str) -> Iterator[None]:
    host.ok("systemctl", "kill", "-s", "STOP", unit)
    try:
        yield
    finally:
        host.ok("systemctl", "kill", "-s", "CONT", unit)


@contextlib.contextmanager
def cloud(hosts: Hosts) -> Iterator[tuple[list[Host], set[Host]]]:
    """A provider that routes an address to whoever asks, and on the first host the example script for it, as Windows saves it.
    Gives the machines whose claims it has carried out, and a set of those that it refuses."""
    claims, refused = [], set()

    class Provider(http.server.BaseHTTPRequestHandler):
        def do_POST(self) -> None:  # pylint: disable=invalid-name
            host = hosts[int(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["server"][1:]) - 1]
            admits = host not in refused and self.headers["Authorization"] == "Bearer s3cret"
            if admits:
                run(*hosts.inside("ip", "route", "replace", self.path.split("/")[2], "via", host.address))
                claims.append(host)
            self.send_response(200 if admits else 403)
            self.end_headers()

    with hosts.network():
        server = http.server.HTTPServer((SWITCH_ADDRESS, 0), Provider)
    script = (ROOT / "data/examples/claim-address.sh").read_text().replace("https://api.provider.example", f"http://{SWITCH_ADDRESS}:{server.server_port}")
    hosts[0].write("/root/claim", "\ufeff" + script.replace("YOUR-TOKEN", "s3cret").replace("\n", "\r\n"))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    try:
        yield claims, refused
    finally:
        server.shutdown()
        server.server_close()


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("address"), 3) as hosts:
        form_cluster(hosts)
        assert "Publish a name first" in refusal(hosts[0], "add", ADDRESS)
        publish(hosts[0])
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
