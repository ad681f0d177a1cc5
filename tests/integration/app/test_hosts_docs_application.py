"""The first application does what its page says, for a reader who is logged in to m3; pages.py tells how it is read. tests/full/test_readme.py
types it on a computer of the reader's own. The other tests deploy from a laptop to the same hosts."""
import json
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, wait_until
from laptops import HOME, as_keyholder, keyholder, prepare_ssh
from pages import HostsReader
from reboots import ReaderWithImages
from setups import needs_ssh

pytestmark = [*needs_ssh, pytest.mark.in_order, pytest.mark.variant]
SHOP = """
services:
  db:
    image: redis:8
    command: redis-server --appendonly yes --appendfsync always --protected-mode no
    volumes: [data:/data]
    healthcheck: {test: redis-cli ping, interval: 1s}
  migrate:
    image: redis:8
    entrypoint: redis-cli -h db incr migrations
    depends_on: {db: {condition: service_healthy}}
  web:
    build: {dockerfile_inline: FROM busybox}
    command: httpd -f -h /www
    volumes: [./www:/www:ro]
    ports: ["8080:80"]
    init: true
    depends_on: {migrate: {condition: service_completed_successfully}}
  report:
    image: busybox
    command: echo report
    x-faering: {schedule: yearly}
volumes:
  data:
"""
RUNNING = {"db": "running", "migrate": "done", "web": "running", "report": "waiting"}


@pytest.fixture(scope="module", name="reader")
def reader_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostsReader]:
    with Hosts(tmp_path_factory.mktemp("application"), 3) as hosts:
        made = ReaderWithImages(hosts)
        hosts.power_on()
        made.sit_down()
        yield made


def test_the_first_application(reader: ReaderWithImages) -> None:
    reader.follow("first-application")
    assert_nothing_is_left(reader)


def test_daily_work(reader: ReaderWithImages) -> None:
    reader.follow("applications")
    reader.terminal.leave()
    assert_nothing_is_left(reader)


def assert_nothing_is_left(reader: HostsReader) -> None:
    assert [host.failed_units() + host.ok("docker", "ps", "-aq") + host.ok("docker", "volume", "ls", "-q") for host in reader.hosts] == ["", "", ""]


@pytest.fixture(scope="module", name="laptop")
def laptop_fixture(reader: HostsReader) -> Host:
    """An ordinary user has deployed the shop from there."""
    laptop = reader.hosts.add()
    laptop.power_on()
    prepare_ssh(reader.hosts.hosts[:3], laptop)
    keyholder(laptop, "context", "add", "prod", f"root@{reader.hosts[0].address}")
    laptop.write(f"{HOME}/shop/compose.yaml", SHOP)
    laptop.write(f"{HOME}/shop/www/index.html", "open\n")
    keyholder(laptop, "deploy", "shop/compose.yaml", "--yes")
    return laptop


def states(laptop: Host) -> dict[str, str]:
    done = laptop.run(*as_keyholder("faering", "app", "ps", "shop", "--json"))
    return {row["service"]: row["state"] for row in json.loads(done.stdout or "[]")}


def host_of(reader: HostsReader, laptop: Host, service: str) -> Host:
    """A service without data moves when its machine is shut down, and its published port goes with it."""
    [machine] = [row["machine"] for row in json.loads(keyholder(laptop, "app", "ps", "shop", "--json")) if row["service"] == service]
    return reader.hosts[int(machine.removeprefix("m")) - 1]


def read_page(reader: HostsReader, laptop: Host) -> str:
    return laptop.run("curl", "-s", f"http://{host_of(reader, laptop, 'web').address}:8080/").stdout


def assert_is_well(reader: HostsReader, laptop: Host) -> None:
    assert states(laptop) == RUNNING
    assert read_page(reader, laptop) == "open\n"
    assert keyholder(laptop, "app", "exec", "shop", "db", "--", "redis-cli", "get", "migrations") == "1\n"
    keyholder(laptop, "status", "--check")
    assert [host.failed_units() for host in reader.hosts.hosts[:3]] == ["", "", ""]


def test_deploy_from_a_laptop(reader: HostsReader, laptop: Host) -> None:
    assert_is_well(reader, laptop)
    assert "Ready to accept connections" in keyholder(laptop, "app", "logs", "shop", "db")
    assert keyholder(laptop, "app", "run", "shop", "web", "--", "cat", "/www/index.html") == "open\n"


def test_stopped_services_are_not_a_problem(reader: HostsReader, laptop: Host) -> None:
    keyholder(laptop, "app", "stop", "shop")
    assert {states(laptop)[service] for service in ("db", "web", "report")} == {"stopped"}
    keyholder(laptop, "status", "--check")
    assert reader.hosts[0].failed_units() + reader.hosts[0].ok("docker", "ps", "-q") == ""
    keyholder(laptop, "app", "start", "shop")
    assert_is_well(reader, laptop)


@pytest.mark.parametrize("end", [Host.power_off, Host.pull_plug], ids=["shutdown", "power-cut"])
def test_it_returns_after_all_machines_were_off(reader: HostsReader, laptop: Host, end) -> None:
    for host in reader.hosts.hosts[:3]:
        end(host)
    reader.hosts.power_on()
    # The store has the states from before a cut until the machines' pulses expire, or they register again.
    wait_until("a machine starts it", lambda: any("shop.web.1" in host.run("docker", "ps").stdout for host in reader.hosts.hosts[:3]))
    wait_until("all is well", lambda: states(laptop) == RUNNING and laptop.run(*as_keyholder("faering", "status", "--check")).returncode == 0)
    wait_until("the page is served", lambda: read_page(reader, laptop))
    assert_is_well(reader, laptop)
    # Redis says this once for each clean stop: that of "app stop", and that of the shutdown.
    assert host_of(reader, laptop, "db").sh("docker logs shop.db.1").count("ready to exit") == 2
