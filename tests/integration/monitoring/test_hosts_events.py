"""Events on hosts with systemd: three voters, a worker and a laptop."""
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from events import SLEEPER, Events
from host_clusters import WITH_PASSPHRASE, join, roles
from host_units import start_unlinted
from hosts import Host, Hosts, wait_until
from laptops import as_keyholder, keyholder, prepare_ssh
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from setups import needs_ssh
from statuses import status_report
from stores import BUILD

pytestmark = [*needs_ssh, pytest.mark.in_order, pytest.mark.variant]
PREFIX = "/_coreos.com/fleet"
FAILING = "[Service]\nExecStart=/bin/sh -c 'exit 4'\n[X-Fleet]\nMachineID={}\n"


def events_on(host: Host) -> Events:
    return Events(lambda *words: host.command("faering", *words))


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("events"), 5) as made:
        one, two, three, worker, laptop = made
        made.power_on()
        one.ok("faering", "cluster", "init")
        start_unlinted(one, "web.service", SLEEPER)
        events_on(one).first("web.service", "placed")
        prepare_ssh([one], laptop)
        join(two, one)
        join(three, one)
        wait_until("three vote", lambda: roles(one) == ["leader", "voter", "voter"])
        join(worker, one, "--worker")
        keyholder(laptop, "context", "add", "prod", f"root@{one.address}")
        keyholder(laptop, "context", "add", "viewer", f"root@{one.address}", "--read-only")
        yield made


def test_the_loss_of_the_leader_is_recorded_once(hosts: Hosts, tmp_path: Path) -> None:
    one, two, three, _, laptop = hosts
    viewer = Events(lambda *words: laptop.command(*as_keyholder("faering", "--context", "viewer", *words)))
    laptop.deaf_to(two, three)  # so that it follows the machine that will be lost
    with viewer.followed(tmp_path / "laptop"), events_on(two).followed(tmp_path / "voter"):
        laptop.hears_all()
        one.pull_plug()
        moved = viewer.story("web.service", "started placed moved")[-1]
    one.power_on()
    viewer.first("h1", "returned")
    assert moved["reason"] == "machine h1 is away"
    assert [event["action"] for event in viewer.all("h1") if event["action"] != "registered"][-3:] == ["lost", "moved", "returned"]
    assert [event["subject"] for event in viewer.all() if event["action"] == "lost"] == ["h1"]
    assert moved in status_report(two)["events"] and moved["text"] in two.ok("faering", "status")


def test_who_asked(hosts: Hosts) -> None:
    one, laptop = hosts[0], hosts[4]
    events = events_on(one)
    home = events.first("web.service", "moved")["machine"]
    one.sh(f"useradd -G faering alice; setpriv --reuid=alice --groups=faering env SUDO_USER=bob USER=bob faering machine cordon {home}")
    assert events.first(home, "cordoned")["by"].endswith("alice")
    keyholder(laptop, "machine", "drain", home)
    assert "keyholder" in events.first(home, "drained")["by"]
    assert f"machine {home} is drained" in events.story("web.service", "started placed moved moved")[-1]["reason"]
    one.ok("faering", "machine", "uncordon", home)
    assert events.first(home, "uncordoned")["by"].endswith("root")


def test_a_worker_reports_failures_and_the_guard_keeps_others_out(hosts: Hosts) -> None:
    one, worker = hosts[0], hosts[3]
    events = events_on(one)
    start_unlinted(one, "bad.service", FAILING.format(worker.id))
    failed = events.story("bad.service", "started placed failed")[-1]
    assert failed["text"] == "bad.service failed on h4: its program exited with status 4."
    assert events_on(worker).first("bad.service", "failed") == failed
    write = ("etcdctl", "set", f"{PREFIX}/events/units-x", json.dumps({"format": 1, "events": []}))
    assert "110" in worker.run(*write).stderr
    assert "110" in one.run("setpriv", "--reuid=guest", "--regid=guest", "--clear-groups", *write).stderr
    worker.power_off()
    events.first("h4", "stopped")
    one.ok("faering", "machine", "remove", "h4")
    events.first("h4", "removed")
    assert failed in events.all("h4")


def test_events_are_read_without_a_majority_and_after_a_restore(hosts: Hosts) -> None:
    one, two, three, _, new = hosts
    before = events_on(one).all()
    one.sh(WITH_PASSPHRASE.format("backup", "saved"))
    two.pull_plug()
    three.pull_plug()
    assert events_on(one).all()[:len(before)] == before
    one.sh("systemctl kill -s KILL faering-fleet; systemctl restart faering-fleet")
    assert events_on(one).all()[:len(before)] == before
    new.path("/root/saved").write_bytes(one.path("/root/saved").read_bytes())
    one.pull_plug()
    new.sh(WITH_PASSPHRASE.format("restore", "saved"))
    events_on(new).first("h5", "joined")
    assert events_on(new).all()[:len(before)] == before


@pytest.mark.full
def test_events_in_a_mixed_cluster_and_through_a_fall_back(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as made:
        old, new, worker = made
        for host, build in ((old, released), (new, BUILD), (worker, BUILD)):
            boot_build(host, build)
        old.ok("faering", "cluster", "init")
        join(new, old)
        join(worker, old, "--worker")
        start_unlinted(new, "bad.service", FAILING.format(worker.id))
        before = events_on(new).story("bad.service", "started failed")
        boot_build(new, released)
        new.write("/root/web.service", SLEEPER)
        wait_until("the release works", lambda: new.run("fleetctl", "start", "/root/web.service").returncode == 0)
        assert new.ok("fleetctl", "list-machines", "--no-legend").count("\n") == 3
        boot_build(new, BUILD)
        boot_build(old, BUILD)
        assert events_on(old).first("h3", "registered")["reason"] == "the record of events begins here"
        assert events_on(old).about("bad.service")[:2] == before
