"""Data recovers by itself on three hosts with systemd, while visitors write. Nobody gives a command between a fault and the recovery.
tests/sim-fleet/recovery.c has the races, and sits out the 15 minutes."""
import contextlib
import json
import re
import time
from collections.abc import Iterator

import pytest
from applications import Application, service
from copies import SHELF
from guarded import NAME, SECONDS, Book, hanging, name_of
from hosts import SWITCH_ADDRESS, Hosts, needs_hosts, wait_until
from receivers import receiving
from shared_address import Visitor, cut_power, restore_power

pytestmark = needs_hosts
LONGER_THAN_TIME = 26  # seconds; a lease lasts 18, and a recovery comes after 20
UNFILTER = "for link in $(ip -o link | grep -o 'faering-c[0-9a-f]*'); do tc qdisc delete dev $link clsact; done"


@pytest.fixture(scope="module", name="deployed")
def deployed_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Book]:
    with Hosts(tmp_path_factory.mktemp("recovery"), 3) as hosts:
        yield Book(hosts)


@pytest.fixture(name="book")
def book_fixture(deployed: Book) -> Book:
    deployed.settle()
    return deployed


@contextlib.contextmanager
def power_cut(book: Book) -> Iterator[None]:
    cut_power(book.home)
    try:
        yield
    finally:
        restore_power(book.home)


@contextlib.contextmanager
def pulled_cable(book: Book) -> Iterator[None]:
    book.home.cut()
    try:
        yield
    finally:
        book.home.heal()


@contextlib.contextmanager
def partition(book: Book) -> Iterator[None]:
    """Visitors still reach the home."""
    book.hosts.part([book.home], book.others)
    try:
        yield
    finally:
        book.hosts.heal()


@contextlib.contextmanager
def one_way_partition(book: Book) -> Iterator[None]:
    for host in book.others:
        host.deaf_to(book.home)
    try:
        yield
    finally:
        book.hosts.heal()


def hanging_fleet(book: Book) -> contextlib.AbstractContextManager:
    return hanging(book.home, "fleet")


@contextlib.contextmanager
def hanging_daemons_without_rules(book: Book) -> Iterator[None]:
    with hanging(book.home, "fleet", "containers"):
        book.home.ok("nft", "flush", "ruleset")
        yield
        assert book.home.sh("pgrep -x httpd"), "the old container must still run, or nothing was fenced"


@pytest.mark.parametrize("fault", [hanging_daemons_without_rules, power_cut, pulled_cable, partition, one_way_partition, hanging_fleet])
def test_one_machine_confirms_at_a_time_and_the_old_data_stays(book: Book, fault) -> None:
    old, first = book.home, book.writer
    with book.writing() as rows:
        book.await_copy()
        with fault(book):
            book.await_successor()
            assert Visitor(book.hosts, NAME, old.address).ask() != first
        book.settle()
    told = max(book.volume()["recovered"], key=lambda one: one["lostUntilMsec"])
    missing = rows.keys() - book.stored()
    offset = time.time() - time.monotonic()
    assert book.home is not old and {rows[row].body for row in missing} <= {first}
    assert all(told["lostFromMsec"] <= 1000 * (rows[row].received + offset) and 1000 * (rows[row].sent + offset) <= told["lostUntilMsec"] for row in missing)
    assert any(answer.body == first and row not in missing for row, answer in rows.items())
    assert missing <= set(old.read(f"{SHELF}/{told['id']}-aside/data/book_data/rows").split())


def test_status_and_whatif_say_what_a_lost_machine_would_cost(book: Book) -> None:
    home = name_of(book.home)
    assert re.search(rf"APPLICATION IF LOST OUTAGE DATA LOST book {home} 20 s plus its start up to \d+ s", book.status())
    assert "Application book. Outage: 20 s plus its start. Data lost: up to " in book.home.ok("faering", "fleet", "whatif", "node-loss", home)
    both = book.home.run("faering", "fleet", "whatif", "node-loss", home, book.volume()["copy"]["hostname"])
    assert both.returncode == 1 and "Application book. Outage: until the machine is back." in both.stdout
    assert "book_data would go silent" in book.home.run("faering", "fleet", "whatif", "node-loss", *map(name_of, book.others)).stdout


def test_one_message_says_what_was_lost_and_where_the_old_data_is(book: Book) -> None:
    def messages() -> set[str]:
        return {message["id"] for message in receiver.messages() if f"{told['id']}-aside" in message["text"]}

    old = name_of(book.home)
    book.home.sh("touch /var/lib/faering/containers/volumes/book_data/_data/rows; sync")  # an empty volume leaves no copy
    with receiving(book.hosts.network, SWITCH_ADDRESS) as receiver:
        book.home.ok("faering", "notify", "add", "--name", "phone", "--after", "1h", receiver.url())
        with power_cut(book):
            book.await_successor()
            told = max(book.volume()["recovered"], key=lambda one: one["lostUntilMsec"])
            wait_until("the message comes", messages, SECONDS)
            book.await_status(f"which keeps it as the copy {told['id']}-aside once it is back")
        book.settle()
        book.await_status(f"which has set it aside as the copy {told['id']}-aside[.]")
        book.home.ok("faering", "notify", "remove", "phone")
        assert len(messages()) == 1 and not receiver.about("over", "recovered", "book_data")
        story = rf"{old} was lost\. What was written from [-\d :]+ to [-\d :]+ UTC is missing\. The old data .* on {old}, .* {told['id']}-aside"
        for text in (receiver.messages()[-1]["text"], book.status(), " ".join(book.home.ok("faering", "events", "book").split())):
            assert re.search(story, text), text


def test_a_recovery_from_before_a_migration_is_a_problem_until_that_is_repeated(book: Book) -> None:
    data = {"volumes": ["rows:/rows"]}
    with Application(book.machines, "late", {"db": service(restart="always", **data)}, volumes={"rows": {}}) as app:
        app.deploy("--copy-every", "1h", "--recover-after", "20s")
        app.services["migrate"] = {"image": "bb", "command": ["sh", "-c", "echo column >/rows/schema"], "x-faering": {"once": True}, **data}
        app.deploy()
        book.settle()
        home = book.machines.hosts[app.home("db")]
        book.others = [host for host in book.hosts if host is not home]
        cut_power(home)
        advice = book.await_status('late_rows has recovered from a copy that is older than the last run of the job migrate of late.*? "(.*?)"')[1]
        restore_power(home)
        wait_until("the service runs", lambda: home.run("faering", "app", "exec", "late", "db", "--", "test", "!", "-e", "/rows/schema").returncode == 0)
        home.sh(advice)
        assert app.sh("db", "cat /rows/schema") == "column"
        book.await_status("is all right")
        app.app("remove", "--volumes", "--yes")


def test_a_stopped_engine_and_a_restart_of_fleet_silence_nothing(book: Book) -> None:
    own = Visitor(book.hosts, NAME, book.home.address, SECONDS)
    book.home.ok("systemctl", "stop", "faering-containers.service")
    book.home.ok("systemctl", "restart", "faering-fleet.service")
    time.sleep(LONGER_THAN_TIME)  # the length of the fault
    assert own.ask() == book.writer
    book.home.ok("systemctl", "start", "faering-containers.service")
    book.await_status("is all right")
    assert own.ask() == book.writer


def test_a_hanging_engine_does_not_use_up_the_pauses_of_later_copies(book: Book) -> None:
    book.await_copy()  # so the engine does not hang in the middle of a pause
    with hanging(book.home, "containers"):
        wait_until("a copy fails", lambda: "does not answer" in book.volume()["copyProblem"])
        keys = book.home.sh("faering store --endpoints unix:///run/faering/store/client.sock ls --recursive /_coreos.com/fleet/machines")
        assert "/jobs/schedule:" in keys and "/jobs/pauses" not in keys


def test_an_outage_of_the_store_costs_a_stall_and_a_mended_link_is_fenced_too(book: Book) -> None:
    """The connection is opened before the outage, and sends its request during it."""
    address, own = book.writer.split()[0], Visitor(book.hosts, NAME, book.home.address)
    book.home.sh("ip link delete $(ip -o link | grep -o 'faering-c[0-9a-f]*')")
    assert own.wait() == book.writer
    book.home.sh(f"""mkfifo /root/request; setsid -f busybox nc {address} 80 <>/root/request >/root/answer 2>&1
        until ss -Htnp state established | grep -q busybox; do sleep 0.1; done""")
    with contextlib.ExitStack() as outage:
        for host in book.others:
            host.cut()
            outage.callback(host.heal)
        wait_until("the service is silent", lambda: book.home.run("busybox", "ping", "-c", "1", "-W", "2", address).returncode != 0)
        book.home.sh(r"printf 'GET / HTTP/1.0\r\n\r\n' >/root/request")
        assert "are silent until there is a majority" in " ".join(book.home.run("faering", "status").stdout.split())
        assert not book.home.read("/root/answer")
    wait_until("the same container answers on the same connection", lambda: book.writer in book.home.read("/root/answer"))


def test_the_others_drop_the_packets_of_a_home_whose_lease_does_not_end(book: Book) -> None:
    """That is what they see of a suspended virtual machine when it wakes."""
    def reaches(host) -> bool:
        return host.run("busybox", "ping", "-c", "1", "-W", "3", book.writer.split()[0]).returncode == 0

    assert all(map(reaches, book.hosts))
    book.home.sh(UNFILTER)
    book.await_status("is all right")
    assert book.home.journal("faering-containers").count("had lost the filter of its lease") == 1
    with hanging(book.home, "fleet", "containers"):
        book.home.sh(UNFILTER)
        book.await_successor()
        assert reaches(book.home) and not any(map(reaches, book.others))


@pytest.mark.parametrize("why", ["it was shut down", "the cluster was without a majority"])
def test_a_reboot_and_a_power_cut_of_all_discard_nothing(book: Book, why: str) -> None:
    home = book.home
    with book.writing() as rows:
        if "majority" in why:
            for host in book.hosts:
                cut_power(host)
            for host in book.others:
                host.reset_kernel()
            book.machines.up(*map(name_of, book.others))
        else:
            home.power_off()
        book.await_status(f"recovers by itself within 1[45] min: {why}")
        time.sleep(LONGER_THAN_TIME)  # a span in which nothing may happen
        restore_power(home)
        book.settle()
    assert book.home is home and rows.keys() <= book.stored()


def test_a_move_takes_a_guarded_service_without_data_along(book: Book) -> None:
    services = {"db": service(volumes=["data:/data"]), "side": service(network_mode="service:db")}
    app = Application(book.machines, "pair", services, volumes={"data": {}})
    app.deploy("--copy-every", "1min", "--recover-after", "5min")
    old = app.home("db")
    new = next(name for name in book.machines.hosts if name != old)
    book.home.ok("faering", "volume", "move", "pair_data", new, "--yes")
    wait_until("both run there", lambda: set(app.states().values()) == {"running"} and app.home("db") == app.home("side") == new)
    book.home.ok("faering", "app", "remove", "pair", "--volumes", "--yes")


def test_status_says_why_a_recovery_is_held_back_and_it_then_goes_on(book: Book) -> None:
    others = list(map(name_of, book.others))
    book.home.ok("faering", "machine", "drain", *others)
    book.await_status("could not recover by itself now: main of book could not run on m")
    with power_cut(book):
        book.await_status("The recovery of volume book_data is held back: main of book could not run on m")
        book.others[0].ok("faering", "machine", "uncordon", *others)
        book.await_successor()


def test_a_unit_recovers_and_the_engine_refuses_what_its_file_hides(book: Book) -> None:
    def start(name: str, options: str) -> None:
        book.home.write(f"/root/{name}.service", f"""[Service]
            EnvironmentFile=-/root/options
            ExecStartPre=-docker rm -f {name}
            ExecStart=docker run --rm --init --name {name} --network cluster:%n -v {name}:/data {options} bb sh -c 'echo ran >>/data/log; sleep 1d'
            [X-Fleet]
            Volume={name}
            Network=notes {name}
            CopyEvery=5s
            RecoverAfter=20s""".replace("    ", ""))
        book.home.run("faering", "fleet", "start", f"/root/{name}.service")

    def notes() -> dict:
        return next(row for row in json.loads(other.ok("faering", "volume", "list", "-o", "json")) if row["name"] == "notes")

    image = book.hosts[0].run("sh", "-c", "docker save bb | base64").stdout
    for host in book.hosts:
        host.run("sh", "-c", "base64 -d | docker load", input=image)
        host.write("/root/options", "HIDDEN=-v /var/run:/host:ro\n")
    start("hidden", "$HIDDEN")
    book.await_status("cannot be fenced: it can start other containers through the mount of /var/run")
    book.home.ok("faering", "fleet", "destroy", "hidden.service")
    start("notes", "")
    other = book.home
    wait_until(book.status, lambda: notes().get("recovery", {}).get("state") == "ready")
    home, other = (book.machines.hosts[place["hostname"]] for place in (notes(), notes()["copy"]))
    assert "only the cluster network is fenced" in home.run("docker", "network", "connect", "bridge", "notes").stderr
    home.ok("faering", "volume", "copy", "notes")
    cut_power(home)
    wait_until("it has run twice", lambda: other.run("docker", "exec", "notes", "cat", "/data/log").stdout == "ran\nran\n", SECONDS)
    restore_power(home)
    other.ok("faering", "fleet", "destroy", "notes.service")
