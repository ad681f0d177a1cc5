"""The dashboard's server on hosts with systemd: on a machine, from a laptop, and whom it lets in."""
import contextlib
import json
from collections.abc import Iterator

import pytest
from browsers import Browser, Dashboard, browser_on, dashboard
from host_clusters import join
from host_units import start_sleeper
from hosts import Host, Hosts, wait_until
from laptops import as_keyholder, keyholder, prepare_ssh
from setups import needs_ssh
from stores import ROOT

pytestmark = [*needs_ssh, pytest.mark.in_order]
STOP = json.dumps({"command": "fleet stop", "arguments": ["web.service"]})
STATUS = json.dumps({"command": "fleet status", "arguments": ["web.service"]})


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("dashboard"), 4) as hosts:
        hosts.power_on()
        first, second, third, laptop = hosts
        first.ok("faering", "cluster", "init")
        join(second, first)
        join(third, first)
        start_sleeper(first, "web", f"MachineID={first.id}")
        prepare_ssh([first], laptop)
        yield hosts


@contextlib.contextmanager
def opened(host: Host, *command: str) -> Iterator[tuple[Dashboard, Browser]]:
    with dashboard(host.command(*command)) as server, browser_on(host) as page:
        page.open(server.link())
        page.sees("3 of 3 machines up.*1 running.*Nothing needs attention.*leader")
        yield server, page
    wait_until("its commands have ended", lambda: not processes(host, "--feed="))


def processes(host: Host, word: str) -> list[str]:
    """The IDs of those that have an argument which begins so."""
    return [path.split("/")[2] for path in host.sh(f"grep -lsz -e '^{word}' /proc/[0-9]*/cmdline || true").split()]


def has_tunnel(host: Host) -> bool:
    return bool(processes(host, "ssh")) or "fleetctl" in host.ok("ls", "/tmp")


def post(host: Host, server: Dashboard, route: str, body: str, **fields: str) -> tuple[int, str]:
    """As another user of that computer."""
    options = [word for name, value in ({"Origin": server.origin} | fields).items() for word in ("-H", f"{name}: {value}")]
    text = host.ok("setpriv", "--reuid=65534", "curl", "-s", "-w", "%{http_code}", *options, "-d", body, f"{server.origin}/api/{route}")
    return int(text[-3:]), text[:-3]


def bearer(page: Browser) -> str:
    return f"Bearer {page.evaluate('sessionStorage.token')}"


def restart_web(page: Browser, command: str) -> None:
    page.visit("units/web.service")
    page.use("Restart web.service")
    page.sees(f"would restart.*{command} restart web.service", "dialog")
    page.use("Restart")
    page.sees("The command has finished", "dialog")
    page.use("Close")


def test_the_files_are_small() -> None:
    assert sum(path.stat().st_size for path in (ROOT / "data/dashboard").iterdir()) < 150_000


@pytest.mark.variant
def test_it_says_why_it_cannot_start(hosts: Hosts) -> None:
    assert "faering context add" in keyholder(hosts[3], "dashboard", code=1)
    assert "up to 65535" in keyholder(hosts[3], "dashboard", "--port", "70000", code=2)
    assert "without --port" in hosts[0].run("faering", "dashboard", "--port", "2379").stderr
    assert "FLEETCTL_ENDPOINT" in hosts[0].run("env", "FLEETCTL_ENDPOINT=unix:///none", "faering", "dashboard").stderr
    assert "in the group faering" in hosts[0].run("setpriv", "--reuid=guest", "--regid=guest", "--clear-groups", "faering", "dashboard").stderr


def test_other_users_and_other_pages_get_nothing(hosts: Hosts) -> None:
    host = hosts[0]
    with opened(host, "faering", "dashboard") as (server, page), dashboard(host.command("faering", "dashboard")) as other:
        token, port = bearer(page), server.origin.rpartition(":")[2]
        assert page.evaluate("[location.hash, localStorage.length]") == ["#/", 0] and page.call("Network.getCookies")["cookies"] == []
        assert host.ok("ss", "-Hltn", f"sport = {port}").split()[3] == f"127.0.0.1:{port}"
        assert "TrustedHTML" in page.evaluate("try { document.body.innerHTML = '<i>'; } catch (error) { error.message; }")
        assert post(host, server, "run", STATUS, Authorization=token)[1].endswith("\n?0\n")
        foreign_code = other.link().partition("=")[2]
        assert [post(host, server, route, body)[0] for route, body in (("run", STOP), ("about", ""), ("login", foreign_code))] == [401] * 3
        for fields in ({"Origin": other.origin}, {"Origin": ""}, {"Host": f"rebound.test:{port}"}):
            assert post(host, server, "run", STOP, Authorization=token, **fields)[0] == 403

        link = server.link()
        for text in ("Overview", "not signed in.*the link was used before"):
            page.new_tab()
            page.open(link)
            page.sees(text)
        page.open(f"http://rebound.test:{port}/")
        page.sees("answers only its own page")
        page.open("http://127.0.0.1:2379/version")  # a page of another port, without a policy of its own
        request = json.dumps({"method": "POST", "body": STOP, "headers": {"Authorization": token}})
        assert page.evaluate(f"fetch('{server.origin}/api/run', {request}).then(() => 'answered', () => 'refused')") == "refused"
        assert host.is_active("web.service")


@pytest.mark.variant
def test_a_user_of_the_group_sees_that_fleet_is_down_and_back(hosts: Hosts) -> None:
    host = hosts[0]
    with opened(host, "setpriv", "--reuid=core", "--regid=core", "--groups=faering", "env", "HOME=/home/core", "faering", "dashboard") as (_, page):
        restart_web(page, "faering fleet")
        page.sees("web.service .* core", ".events li")
        page.visit("")
        host.ok("systemctl", "stop", "faering-fleet")
        page.sees("Disconnected.*Needs attention.*systemctl status faering-fleet")
        host.ok("systemctl", "start", "faering-fleet")
        page.sees("^Overview.*Nothing needs attention", "main")
        assert page.errors == []


@pytest.mark.variant
def test_an_action_outlives_its_page_and_the_first_interrupt(hosts: Hosts) -> None:
    host = hosts[0]
    host.write("/root/slow.service", f"[Service]\nExecStart=/bin/sleep 1d\nExecStop=/bin/cat /run/gate\n[X-Fleet]\nMachineID={host.id}\n")
    with opened(host, "faering", "dashboard") as (server, page):
        host.sh("mkfifo /run/gate; faering fleet start /root/slow.service")
        page.visit("units/slow.service")
        page.use("Restart slow.service")
        page.use("Restart")
        page.use("Close")
        page.sees("Restart slow.service.* is running", ".banner")
        wait_until("it is stopping", lambda: processes(host, "/run/gate"))
        host.ok("kill", "-INT", min(processes(host, "dashboard"), key=int))
        page.sees("Disconnected: faering dashboard has ended", ".banner")
        assert server.process.poll() is None
        host.sh("echo >/run/gate; rm /run/gate; touch /run/gate")
        assert server.process.wait() == 0 and host.is_active("slow.service")
    host.ok("faering", "fleet", "destroy", "slow.service")


@pytest.mark.variant
def test_through_a_tunnel_that_breaks(hosts: Hosts) -> None:
    host, laptop = hosts[0], hosts[3]
    with opened(laptop, *as_keyholder("faering", "dashboard", "--tunnel", f"root@{host.address}")) as (server, page):
        name = "a'; touch owned; '$(touch owned)"
        assert name in post(laptop, server, "run", json.dumps({"command": "app ps", "arguments": [name]}), Authorization=bearer(page))[1].replace("'\\''", "'")
        assert not host.path("/owned").exists()
        host.ok("systemctl", "stop", "test-sshd")
        page.sees("Disconnected.*Connection refused", ".banner")
        host.ok("systemctl", "start", "test-sshd")
        restart_web(page, f"faering fleet --tunnel root@{host.address}")
        assert page.errors == []
    wait_until("nothing is left", lambda: not processes(host, "--feed=") and not has_tunnel(laptop))


@pytest.mark.variant
def test_a_command_that_a_signal_ends_leaves_no_tunnel(hosts: Hosts) -> None:
    laptop = hosts[3]
    with dashboard(laptop.command("faering", "events", "-f", "--tunnel", f"root@{hosts[0].address}")) as events:
        assert "joined the cluster" in events.process.stdout.readline() and has_tunnel(laptop)
    wait_until("nothing is left", lambda: not has_tunnel(laptop))


@pytest.mark.parametrize("context, options", [(["prod"], ["--read-only"]), (["viewer", "--read-only"], [])])
def test_read_only_has_no_actions_in_the_page_or_in_the_server(hosts: Hosts, context: list[str], options: list[str]) -> None:
    laptop = hosts[3]
    keyholder(laptop, "context", "add", *context, f"root@{hosts[0].address}")
    with opened(laptop, *as_keyholder("faering", "--context", context[0], "dashboard", *options)) as (server, page):
        for route, text in (("units/web.service", "Unit file"), (f"machines/{hosts[0].name}", r"CPU \d+%.*If it is drained web.service")):
            page.visit(route)
            page.sees(f"read-only.*{text}")
            assert not page.evaluate("document.querySelectorAll('[aria-haspopup]').length")
        assert post(laptop, server, "run", STOP, Authorization=bearer(page)) == (403, "this dashboard is read-only")
        assert page.errors == []


@pytest.mark.variant
def test_a_context_goes_on_with_another_voter(hosts: Hosts) -> None:
    laptop = hosts[3]
    with opened(laptop, *as_keyholder("faering", "dashboard")) as (_, page):
        keyholder(laptop, "context", "use", "default")  # the dashboard stays with its cluster
        restart_web(page, "faering --context prod fleet")
        page.visit("")
        (feed,) = processes(laptop, "--feed=cluster")
        connection = next(line for line in laptop.ok("ss", "-Htnp").splitlines() if f"pid={feed}," in line)
        asked = next(host for host in hosts if f"{host.address}:49154" in connection)
        asked.cut()
        page.sees(f"^Overview 2 of 3 machines up.*{asked.name} .* is down", "main")
        asked.heal()
        page.sees("^Overview 3 of 3 machines up.*Nothing needs attention", "main")
        assert page.errors == []
