"""Hand-written units in the cluster network, on three machines with systemd, through what happens to a cluster in its life."""
import contextlib
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import BUSYBOX
from fleets import wait_for
from host_clusters import change_address, invitation, is_healthy, roles
from hosts import NET, RUN_SECONDS, Host, Hosts, needs_hosts, wait_until
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.in_order]

# It answers with its unit's name and the address of whoever asks.
SERVER = """#!/bin/sh
mkdir -p /www/cgi-bin
printf '#!/bin/sh\\necho; echo %s $REMOTE_ADDR\\n' "$1" >/www/cgi-bin/who
chmod +x /www/cgi-bin/who
exec httpd -f -p 0.0.0.0:80 -h /www
"""
# It asks until it is told to stop, and then says how often it got an answer and how often none.
CALLER = """good=0 bad=0; rm -f /tmp/stop; echo ready
until [ -e /tmp/stop ]; do if timeout 30 wget -q -O /dev/null http://web/cgi-bin/who; then good=$((good + 1)); else bad=$((bad + 1)); fi; usleep 20000; done
echo $good $bad"""


def write_unit(host: Host, name: str, *keys: str) -> None:
    """Its health depends on its answer alone. With the default time limit it would also depend on how busy this machine is."""
    host.write(f"/root/{name}.service", "\n".join([
        "[Service]", "ExecStartPre=-docker rm -f %p%i",
        "ExecStart=docker run --rm --init --name %p%i --network cluster:%n -v /srv/server:/server bb /server %p%i",
        "Restart=always", "[X-Fleet]", "HealthCheck=exec:docker exec %p%i wget -q -O /dev/null http://127.0.0.1/cgi-bin/who", "HealthInterval=1s",
        f"HealthTimeout={RUN_SECONDS}s", *keys, ""]))


def fleet(host: Host, words: str) -> str:
    return host.sh(f"cd /root; faering fleet {words}")


def ask(host: Host, container: str, name: str) -> list[str]:
    """Who has answered, and whom it has seen. Nothing if the connection was refused or is silent."""
    return host.run("docker", "exec", container, "timeout", "3", "wget", "-q", "-O", "-", f"http://{name}/cgi-bin/who").stdout.split()


def answering(host: Host, container: str, name: str) -> set[str]:
    return {"".join(ask(host, container, name)[:1]) for _ in range(16)}


def resolve(host: Host, container: str, name: str) -> str:
    return "".join(re.findall(rf"^Name:\s+{name}\nAddress: (\S+)", host.run("docker", "exec", container, "nslookup", "-type=a", name).stdout, re.M))


def address_of(host: Host, container: str) -> str:
    return host.ok("docker", "exec", container, "hostname", "-i").strip()


def problems(host: Host, kind: str = "") -> list[str]:
    return [f"{one['text']} {one['next']}" for one in json.loads(host.ok("faering", "status", "--json"))["problems"] if kind in ("", one["kind"])]


def visit(host: Host) -> set[str]:
    """Who answers through that machine's entrance."""
    return set(host.run("curl", "-sfk", "-m", "3", "--resolve", "web.test:443:127.0.0.1", "https://web.test/cgi-bin/who?[1-4]").stdout.split()[::2])


@contextlib.contextmanager
def no_request_is_lost(host: Host) -> Iterator[None]:
    """The caller runs in the container's namespaces without the engine's help, since that may be restarted."""
    pid = host.ok("docker", "inspect", "-f", "{{.State.Pid}}", "caller").strip()
    with subprocess.Popen(host.command("nsenter", "-t", pid, "-m", "-n", "/bin/sh", "-c", CALLER), stdout=subprocess.PIPE, text=True) as caller:
        try:
            assert caller.stdout.readline() == "ready\n"
            yield
        finally:
            host.sh(f"touch /proc/{pid}/root/tmp/stop")
        good, bad = map(int, caller.stdout.read().split())
    assert good > 0 and bad == 0, (good, bad)


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("cluster-network"), 3) as hosts:
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        for host in hosts:
            if host is not hosts[0]:
                host.ok("faering", "cluster", *invitation(hosts[0]))
            host.write("/srv/server", SERVER, 0o755)
            host.sh(BUSYBOX + "; sync")
        wait_until("three vote", lambda: roles(hosts[0]) == ["leader", "voter", "voter"])
        yield hosts


def test_nothing_is_written_before_the_first_use(hosts: Hosts) -> None:
    assert "No unit uses the cluster network yet" in hosts[0].ok("faering", "cluster", "network")
    assert not re.search("network|tunnel", hosts[0].ok("etcdctl", "ls", "--recursive", "/_coreos.com/fleet"))


def test_a_range_that_overlaps_a_route_is_reported_and_can_be_changed(hosts: Hosts) -> None:
    one = hosts[0]
    one.ok("ip", "route", "add", "10.210.7.0/24", "dev", "host0")
    write_unit(one, "caller", "Network=shop", "MachineName=h1")
    fleet(one, "start --no-block caller")
    (problem,) = wait_until("status names the route", lambda: problems(one, "network"))
    assert "does not work on h1" in problem and "10.210.7.0/24" in problem and "faering cluster network --range" in problem
    for option, value, reason in (("--range", f"{NET.rsplit('.', 1)[0]}.0.0/16", "the address of a machine"), ("--range", "8.8.0.0/16", "not private"),
                                  ("--mtu", "large", "from 576 to 9000"), ("--port", "0", "from 1 to 65535")):
        assert reason in one.run("faering", "cluster", "network", "--yes", option, value).stderr
    assert "--yes" in one.run("faering", "cluster", "network", "--range", "10.211.0.0/16").stderr
    assert "Range 10.211.0.0/16" in one.ok("faering", "cluster", "network", "--range", "10.211.0.0/16", "--yes")
    wait_until("the unit starts", lambda: one.run("docker", "exec", "caller", "hostname", "-i").stdout.startswith("10.211."))


def test_a_name_leads_to_its_instances_on_other_machines(hosts: Hosts) -> None:
    one = hosts[0]
    write_unit(one, "web@", "Network=shop web", "Publish=web.test 80", "MachineName=h%i")
    fleet(one, "submit web@2 web@3")
    address = wait_until("the name exists", lambda: resolve(one, "caller", "web"))
    assert "refused" in one.run("docker", "exec", "caller", "wget", "-O", "-", "http://web/").stderr
    fleet(one, "start web@2 web@3")
    wait_until("both answer", lambda: answering(one, "caller", "web") == {"web2", "web3"})
    assert ask(one, "caller", "web")[1] == address_of(one, "caller")
    assert resolve(one, "caller", "web") == address and resolve(hosts[1], "web2", "web") == address_of(hosts[1], "web2")
    wait_for("the entrance reaches both", lambda: visit(one), {"web2", "web3"}.__eq__)


@pytest.mark.variant
def test_networks_isolate(hosts: Hosts) -> None:
    one, two, _ = hosts
    write_unit(one, "stranger", "Network=blog web", "MachineName=h2")
    write_unit(one, "vault", "InternalNetwork=shop vault", "MachineName=h1")
    fleet(one, "start stranger vault")
    wait_until("its neighbour reaches the vault", lambda: ask(two, "web2", "vault")[:1] == ["vault"])
    for address in (address_of(two, "web2"), address_of(one, "vault"), resolve(one, "caller", "web")):
        assert not ask(two, "stranger", address)
    assert not ask(one, "caller", address_of(two, "stranger")) and not resolve(two, "stranger", "vault")
    assert [one.run("docker", "exec", name, "ping", "-c", "1", "-W", "1", two.address).returncode for name in ("caller", "vault")] == [0, 1]
    fleet(one, "destroy stranger vault")


@pytest.mark.variant
def test_an_unhealthy_instance_gets_no_connections(hosts: Hosts) -> None:
    one, two, _ = hosts
    two.ok("docker", "exec", "web2", "mv", "/www/cgi-bin/who", "/www/who")
    wait_until("only the other answers", lambda: answering(one, "caller", "web") == {"web3"})
    two.ok("docker", "exec", "web2", "mv", "/www/who", "/www/cgi-bin/who")
    wait_until("both answer", lambda: answering(one, "caller", "web") == {"web2", "web3"})


@pytest.mark.variant
def test_stops_and_restarts_of_daemons_lose_no_request(hosts: Hosts) -> None:
    one, two, _ = hosts
    with no_request_is_lost(one):
        fleet(one, "stop web@2")
        fleet(one, "start web@2")
        wait_until("both answer", lambda: answering(one, "caller", "web") == {"web2", "web3"})
        started = two.ok("docker", "inspect", "-f", "{{.State.StartedAt}}", "web2")
        for host in (one, two):
            host.ok("systemctl", "restart", "faering-fleet", "faering-containers")
            wait_until("all is well", lambda host=host: is_healthy(host))
        wait_until("both answer", lambda: answering(one, "caller", "web") == {"web2", "web3"})
    assert two.ok("docker", "inspect", "-f", "{{.State.StartedAt}}", "web2") == started


@pytest.mark.variant
def test_traffic_goes_on_without_a_majority(hosts: Hosts) -> None:
    one, two, three = hosts
    address = address_of(two, "web2")
    with no_request_is_lost(one):
        for host in (two, three):
            host.ok("systemctl", "stop", "faering-store")
        wait_until("status has noticed it", lambda: problems(one, "no-majority"))
        one.ok("systemctl", "restart", "faering-fleet")
        assert answering(one, "caller", "web") == {"web2", "web3"}
    two.ok("docker", "kill", "web2")
    wait_until("the container is back at its address", lambda: ask(one, "caller", address)[:1] == ["web2"])
    with no_request_is_lost(one):
        for host in (two, three):
            host.ok("systemctl", "start", "faering-store")
        wait_for("all is well", lambda: problems(one), lambda found: not found)


@pytest.mark.variant
def test_status_does_not_take_a_short_silence_for_a_blocked_port(hosts: Hosts) -> None:
    one, _, three = hosts
    three.ok("nft", "table inet pause { set ports { type inet_service; timeout 3s; elements = { 2372 }; }; "
                    "chain in { type filter hook input priority 0; udp dport @ports drop; }; }")
    assert not problems(one, "tunnel")


@pytest.mark.variant
def test_status_reports_a_blocked_port(hosts: Hosts) -> None:
    one, _, three = hosts
    three.ok("nft", "table inet wall { chain in { type filter hook input priority 0; udp dport 2372 drop; }; }")
    (problem,) = wait_until("status reports it", lambda: problems(one, "tunnel"))
    assert re.search("between h3 and (h1, h2|h2, h1) is blocked.*UDP port 2372", problem)
    one.ok("faering", "cluster", "network", "--port", "2373", "--yes")
    wait_until("the other port is open", lambda: not problems(one, "tunnel") and answering(one, "caller", "web") == {"web2", "web3"})


@pytest.mark.variant
def test_a_new_range_restarts_the_units_in_it(hosts: Hosts) -> None:
    one = hosts[0]
    one.ok("faering", "cluster", "network", "--range", "10.212.0.0/20", "--yes")
    wait_until("the name has moved", lambda: resolve(one, "caller", "web").startswith("10.212."))
    wait_until("both answer", lambda: answering(one, "caller", "web") == {"web2", "web3"})


@pytest.mark.full
def test_a_machine_falls_back_and_returns(hosts: Hosts, released: Path) -> None:
    one, _, three = hosts
    boot_build(three, released)
    wait_until("the other instance takes all", lambda: answering(one, "caller", "web") == {"web2"})
    wait_for("the entrance goes on", lambda: visit(one), {"web2"}.__eq__)
    wait_until("the cluster works there", lambda: is_healthy(three))
    one.write("/root/plain.service", f"[Service]\nExecStart=docker run --rm --init --name plain bb sleep 1d\n[X-Fleet]\nMachineID={three.id}\n")
    fleet(one, "start plain")
    wait_for("only that runs there", lambda: three.sh("docker ps --format '{{.Names}}'").split(), ["plain"].__eq__)
    assert "Upgrade all machines first" in one.run("sh", "-c", "cd /root; faering fleet submit web@1").stderr
    fleet(one, "destroy plain")
    one.write("/root/new/compose.yaml", "services: {web: {image: bb}}\n")
    assert "Upgrade all machines first" in one.run("faering", "deploy", "--yes", "/root/new/compose.yaml").stderr
    boot_build(three, BUILD)
    wait_for("its entrance is back", lambda: visit(three), {"web2", "web3"}.__eq__)
    wait_until("both answer", lambda: answering(one, "caller", "web") == {"web2", "web3"})


@pytest.mark.variant
def test_the_name_leaves_a_dead_machine_and_follows_it_to_a_new_address(hosts: Hosts) -> None:
    one, _, three = hosts
    address = resolve(one, "caller", "web")
    three.pull_plug()
    wait_until("fleet has noticed it", lambda: "h3" not in fleet(one, "list-machines --fields hostname"))
    wait_until("the other instance takes all", lambda: answering(one, "caller", address) == {"web2"})
    assert not problems(one, "tunnel")
    change_address(three, f"{NET}.23")
    three.power_on()
    three.ok("faering", "cluster", "readdress")
    wait_until("both answer", lambda: answering(one, "caller", address) == {"web2", "web3"})


@pytest.mark.variant
def test_a_removed_machine_loses_the_tunnel(hosts: Hosts) -> None:
    """It runs on, cut off from all but the tunnel."""
    one, _, three = hosts
    address = address_of(one, "caller")
    three.ok("nft", "table inet apart { chain in { type filter hook input priority 0; iifname host0 meta l4proto tcp drop; }; }")
    assert ask(three, "web3", address)[:1] == ["caller"]
    key = three.sh("wg show all public-key").split()[1]
    wait_until("it counts as down", lambda: problems(one, "machine-down"))
    assert key in one.sh("wg show all peers")
    one.ok("faering", "machine", "remove", "h3", "--yes")
    assert key not in one.sh("wg show all peers")
    assert "h3" not in one.ok("faering", "cluster", "network")
    three.ok("faering", "cluster", "leave", "--force", "--yes")
    assert not three.ok("wg", "show", "interfaces").strip() and "10.212." not in three.ok("ip", "route")
