"""Firewalls that keep visitors from a published name. The cluster begins with one machine, and gets a second later."""
import subprocess
from collections.abc import Iterator

import pytest
from applications import PAGE_CHECK, Application, service
from deploy_keys import Key, archive, keyed_machines, needs_sshd
from firewalls import advised_commands, needs_ufw, provider, ufw
from host_clusters import join
from hosts import Host, wait_until
from laptops import keyholder, prepare_ssh
from statuses import status_report

pytestmark = [*needs_sshd, pytest.mark.in_order]

SERVE = "echo hello >/tmp/index.html; httpd -p {} -h /tmp"
ONLY_SSH = "ct state established,related accept; iifname lo accept; tcp dport 22 accept; meta l4proto ipv6-icmp accept"


@pytest.fixture(scope="module", name="app")
def app_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Application]:
    with keyed_machines(tmp_path_factory.mktemp("closed")) as machines:
        app = Application(machines, "site", {"web": service(SERVE.format(80), healthcheck=PAGE_CHECK)})
        yield app


@pytest.fixture(name="host")
def host_fixture(app: Application) -> Iterator[Host]:
    host = app.machines.hosts["m1"]
    yield host
    host.run("nft", "delete table inet wall")


def wall(host: Host, rules: str = "", end: str = "drop") -> None:
    host.nft(f"table inet wall\ndelete table inet wall\ntable inet wall {{ chain in {{ type filter hook input priority 0; {ONLY_SSH}\n{rules}\n{end}; }}; }}")


def closed(host: Host) -> list[dict]:
    return [problem for problem in status_report(host)["problems"] if problem["kind"] == "firewall"]


def is_served(host: Host, name: str = "site.test") -> bool:
    visit = ["curl", "-skf", "--noproxy", "*", "-m", "2", "--resolve", f"{name}:443:{host.address}", f"https://{name}/"]
    return subprocess.run(host.hosts.inside(*visit), capture_output=True, check=False).stdout == b"hello\n"


def between(host: Host) -> list[str]:
    return [f"allow proto {kind} from {host.address} to any port {ports}" for kind, ports in (("tcp", "2374,2378,2379,2380,49154"), ("udp", "2372"))]


def follow(host: Host, problem: dict) -> None:
    host.ok("bash", "-ec", advised_commands(problem["next"])[0])


def test_the_first_deploy_on_one_server_names_the_closed_ports(app: Application, host: Host) -> None:
    wall(host, end="reject")
    said = app.deploy("--publish", "web:80=site.test")
    (problem,) = closed(host)
    assert problem["text"] == "The firewall of m1 keeps visitors from the ports 80, 443, so published names do not answer there."
    assert f"warning: {problem['text']} {problem['next']}\n" in said and "site is running: https://site.test" in said
    assert not is_served(host)
    follow(host, problem)
    assert not closed(host) and "warning" not in app.deploy()
    wait_until("a visitor is served", lambda: is_served(host))


@needs_ufw
def test_ufw_that_is_switched_on_later(host: Host) -> None:
    with ufw(host, "allow 22/tcp"):
        (problem,) = closed(host)
        assert advised_commands(problem["next"])[0] == "ufw allow 80,443/tcp" and not is_served(host)
        follow(host, problem)
        assert not closed(host) and is_served(host)
        host.sh("ufw prepend deny 443")
        assert "an earlier rule" in closed(host)[0]["next"] and "an earlier rule" not in problem["next"]


@pytest.mark.parametrize("program", ["iptables-nft", pytest.param("iptables-legacy", marks=pytest.mark.variant)])
def test_iptables(host: Host, program: str) -> None:
    host.sh(f"ln -sf /usr/sbin/{program} /etc/alternatives/iptables")
    try:
        host.sh("iptables -A INPUT -i host0 -p tcp --syn -j REJECT")
        (problem,) = closed(host)
        assert advised_commands(problem["next"])[0].startswith("iptables -I INPUT")
        follow(host, problem)
        assert not closed(host) and is_served(host)
    finally:
        host.sh("iptables -F INPUT; ln -sf /usr/sbin/iptables-nft /etc/alternatives/iptables")


def expect_closed_way_out(host: Host, beginning: str) -> None:
    (problem,) = closed(host)
    assert "stops outgoing connections to the services" in problem["text"] and problem["next"].startswith(f'Run "{beginning}')
    follow(host, problem)
    assert not closed(host)
    wait_until("a visitor is served", lambda: is_served(host))


@needs_ufw
@pytest.mark.parametrize("policy", ["deny", "reject"])
def test_ufw_that_stops_outgoing_connections(host: Host, policy: str) -> None:
    with ufw(host, "allow 80,443/tcp", f"default {policy} outgoing"):
        expect_closed_way_out(host, "ufw allow out to 10.210.0.0/16")


def test_other_rules_that_stop_outgoing_connections(host: Host) -> None:
    host.nft("table inet wall { chain out { type filter hook output priority 0; oifname != lo meta l4proto udp drop; }; }")
    assert not closed(host)
    host.nft("add rule inet wall out oifname != lo ct state new drop")
    expect_closed_way_out(host, "nft insert rule inet wall out")
    host.nft("delete table inet wall")
    try:
        host.sh("iptables -A OUTPUT -d 10.210.0.0/16 -j REJECT")
        expect_closed_way_out(host, "iptables -I OUTPUT")
    finally:
        host.sh("iptables -F OUTPUT")


def test_ports_that_are_open_only_on_the_public_link_are_no_problem(host: Host) -> None:
    wall(host, "iifname host0 tcp dport { 80, 443 } accept")
    assert not closed(host)


def test_a_trial_sends_nothing_and_reaches_no_program(host: Host) -> None:
    wall(host, "tcp dport 443 accept", "reject")
    host.nft("table inet wall { chain out { type filter hook postrouting priority 0; ip daddr 198.51.100.0/24 counter; }; }")
    assert closed(host)
    assert "packets 0 " in host.ok("nft", "list chain inet wall out")
    assert "198.51.100." not in host.sh("ss -tan")


def test_more_trials_at_once_than_threads_wait_for_their_turn(host: Host) -> None:
    wall(host)
    ask = "curl --parallel --parallel-immediate --unix-socket /run/faering/fleet.sock 'http://fleet/faering/v1/ports?n=[1-48]' -s"
    host.run("sh", "-c", f"{ask} --max-time 0.1")  # these clients leave while most of them wait
    assert host.sh(ask).count('"closed":[80,443]') >= 48


def test_a_firewall_that_admits_only_the_trusted_proxies(host: Host) -> None:
    wall(host, "ip saddr 203.0.113.64/26 tcp dport { 80, 443 } accept")
    assert closed(host)
    host.sh("faering entrance set --proxies 192.0.2.0/24,203.0.113.64/26")
    try:
        assert not closed(host)
        wall(host)
        assert "admit their ranges instead" in closed(host)[0]["next"]
    finally:
        host.sh("faering entrance set --proxies none")


def test_a_port_can_be_closed_on_purpose(app: Application, host: Host) -> None:
    wall(host, "tcp dport 443 accept")
    (problem,) = closed(host)
    assert "the port 80, so http:// is not redirected" in problem["text"]
    assert "on purpose: 80\n" in host.sh(advised_commands(problem["next"])[1])
    assert not closed(host) and "warning" not in app.deploy()
    wall(host)
    assert advised_commands(closed(host)[0]["next"])[1].endswith("--closed-ports 80,443")
    assert "neither a port" in host.run("faering", "cluster", "network", "--closed-ports", "80;443").stderr
    assert "is empty" in host.run("faering", "cluster", "network", "--closed-ports", "").stderr
    host.sh("faering cluster network --closed-ports none")


def test_ipv6_alone_gets_a_warning_and_a_note(app: Application, host: Host) -> None:
    host.sh("ip address add fd77::11/64 dev host0 nodad; ip route add default via fd77::1")
    try:
        wall(host, "meta nfproto ipv4 tcp dport { 80, 443 } accept")
        assert "warning: The firewall of m1 keeps visitors over IPv6 from the ports 80, 443." in app.deploy()
        (note,) = [note for note in status_report(host)["notes"] if "IPv6" in note]
        assert not closed(host)
        follow(host, {"next": note})
        assert not [note for note in status_report(host)["notes"] if "IPv6" in note]
    finally:
        host.sh("ip address del fd77::11/64 dev host0; ip -6 route flush default")


def test_a_tcp_port_a_rollback_and_a_deploy_key(app: Application, host: Host) -> None:
    warning = "warning: The firewall of m1 keeps visitors from the port 2222, so what is published there does not answer."
    wall(host, "tcp dport { 80, 443 } accept")
    assert warning in app.deploy("--publish", "web:80=:2222")
    key = Key(app.machines, "ci")
    key.allow("site")
    assert warning in key.ok("deploy site", archive({"compose.yaml": host.read("/srv/site/compose.yaml")}))
    assert "firewall" not in app.deploy("--unpublish", ":2222")
    assert warning in host.sh("faering app rollback site --yes 2>&1")
    assert "firewall" not in app.deploy()


def test_a_stopped_entrance(app: Application, host: Host) -> None:
    host.sh("faering fleet stop faering-entrance.service")
    said = app.deploy()
    assert "warning: Names are published, but no machine runs the entrance." in said and "site is running on m1\n" in said
    host.sh("faering fleet start faering-entrance.service")


@pytest.mark.variant
def test_a_first_name_whose_port_another_program_has(app: Application, host: Host) -> None:
    app.deploy("--unpublish", "site.test")
    wait_until("the entrance has gone", lambda: not host.sh("ss -Hltn 'sport = :80'"))
    host.sh("systemd-run --unit=squatter busybox httpd -f -p 80")
    assert "warning: The entrance has a problem on m1" in app.deploy("--publish", "web:80=site.test")
    host.sh("systemctl stop squatter")
    wait_until("a visitor is served", lambda: is_served(host))


def add_host(app: Application, name: str) -> Host:
    host = app.machines.hosts["m1"].hosts.add()
    host.write("/etc/hostname", f"{name}\n")
    host.power_on()
    return host


@pytest.mark.variant
def test_a_context_sees_the_providers_firewall_of_one_server(app: Application, host: Host) -> None:
    laptop = add_host(app, "laptop")
    host.sh("systemctl stop ssh")
    prepare_ssh([host], laptop)
    keyholder(laptop, "context", "add", "prod", f"root@{host.address}")
    assert "firewall" not in keyholder(laptop, "--context", "prod", "status")
    with provider(host.hosts, "tcp dport 443 drop"):
        assert "this computer gets no connection" in keyholder(laptop, "--context", "prod", "status")


@pytest.fixture(scope="module", name="second")
def second_fixture(app: Application) -> Host:
    second = app.machines.hosts["m2"] = add_host(app, "m2")
    join(second, app.machines.hosts["m1"])
    wait_until("the second entrance serves", lambda: is_served(second))
    return second


def test_another_machine_sees_the_providers_firewall(app: Application, host: Host, second: Host) -> None:
    assert not closed(host)
    with provider(host.hosts, f"ip daddr {second.address} tcp dport {{ 80, 443 }} drop"):
        said = app.deploy()
    assert "A firewall in front of m2 closes the ports 80, 443" in said and "in the firewall of your provider" in said
    assert "front of m1" not in said and not closed(host)


@needs_ufw
def test_a_service_in_the_hosts_network_behind_ufw(app: Application, host: Host, second: Host) -> None:
    web = service(SERVE.format(8123), network_mode="host", **{"x-faering": {"machines": ["m1"]}})
    with Application(app.machines, "home", {"web": web}) as home, ufw(host, "allow 80,443/tcp", *between(second)):
        said = home.deploy("--publish", "web:8123=home.test")
        (problem,) = closed(second)
        assert problem["text"] == "home.test fails at the entrance of m2, since a firewall closes the way to the port 8123 of web of home on m1."
        assert f"warning: {problem['text']}" in said and "firewall" not in app.deploy()
        follow(host, problem)
        assert not closed(second)
        wait_until("the second entrance serves it", lambda: is_served(second, "home.test"))


@needs_ufw
def test_an_entrance_that_is_kept_from_another_machines_service(app: Application, host: Host, second: Host) -> None:
    with ufw(second, "allow 80,443/tcp", *between(host), f"allow out to {host.address}", "default deny outgoing"):
        assert app.deploy().count("warning") == 1
        expect_closed_way_out(second, "ufw allow out")


@needs_ufw
def test_knocks_that_exceed_the_limit_of_ufw_accuse_no_provider(host: Host, second: Host) -> None:
    with ufw(second, "allow 80/tcp", "limit 443/tcp", *between(host)):
        wait_until("ufw rejects the witness", lambda: host.run("bash", "-c", f": </dev/tcp/{second.address}/443").returncode != 0)
        assert not closed(host) and is_served(second)
