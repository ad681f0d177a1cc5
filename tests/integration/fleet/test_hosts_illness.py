"""Ill machines on hosts with systemd, each of which has an ext4 of its own for its volumes. An illness leaves its marks for minutes,
so most tests have their own cluster. tests/sim-fleet has the other illnesses, and the times."""
import contextlib
import json
import pty
import re
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from copies import NAMED_VOLUMES
from faulty_disks import Faults, faulty_disk, needs_loop_devices
from guarded import SECONDS, await_renewals
from host_machines import form_cluster
from host_units import fleet_api, start_service, unit_state
from hosts import SWITCH_ADDRESS, Host, Hosts, import_image, needs_hosts, wait_until
from receivers import receiving
from released_build import LAST_RELEASE, boot_build, build_release

pytestmark = [needs_hosts, needs_loop_devices]

# No copy is made by the clock, so only a move can bring a row that was written after the first copy.
COPIED = ("--copy-every", "1h")
GUARDED = (*COPIED, "--recover-after", "20s")
# Its file has no name, so the disk has room again once the service has left.
FILLER = "(until [ -e /data/hungry ]; do sleep 0.2; done; exec >/data/spool; rm /data/spool; cat /dev/zero; sleep 86400) &"


class Ward:
    """A cluster, and the disks of its volumes by the names of the machines."""

    def __init__(self, hosts: Hosts, disks: dict[str, Faults]):
        self.hosts, self.disks, self.machines = hosts, disks, prepare(form_cluster(hosts))
        self.first = hosts[0]

    def host(self, machine: str) -> Host:
        return self.machines.hosts[machine]

    def status(self) -> str:
        return " ".join(self.first.run("faering", "status").stdout.split())

    def wait(self, what: str, condition: Callable[[], object]) -> Any:
        return wait_until(lambda: f"{what}\n{self.first.run('faering', 'status', '--all').stdout}", condition, SECONDS)

    def await_green(self) -> None:
        self.wait("the status is green", lambda: self.first.run("faering", "status", "--check").returncode == 0)

    def await_cause(self, cause: str, *more: str) -> str:
        """Until the first problem of the status begins with the cause, and the status has the other texts."""
        def look() -> str:
            said = self.status()
            return said if said.partition("! ")[2].startswith(cause) and all(text in said for text in more) else ""
        return self.wait(f"the status begins with {cause}, and has {more}", look)

    def fates(self, machine: str) -> dict[str, str]:
        (found,) = (one for one in fleet_api(self.first, "overview")["machines"] if one["id"] == self.host(machine).id)
        return {row["application"]: row["fate"] for row in found.get("illness", {}).get("work", [])}

    def keys(self) -> set[str]:
        """Those that docs/formats/illness.md describes."""
        listed = self.first.sh("etcdctl ls --recursive /_coreos.com/fleet").replace("/_coreos.com/fleet/", "")
        return {key for key in listed.split() if re.fullmatch(r"machines/\w+/illness|relief(/.*)?", key)}

    def start_by_hand(self, lines: str) -> str:
        """Starts a unit that any machine could run, and returns its machine."""
        start_service(self.first, "own", f"[Service]\n{lines}\n")
        self.wait("the unit runs", lambda: unit_state(self.first, "own").get("active") == "active")
        return self.place_by_hand()[0]

    def place_by_hand(self) -> tuple[str, str]:
        """The machine of that unit, and the ID of its run."""
        (found,) = ((name, host.show("own.service", "InvocationID")["InvocationID"])
                    for name, host in self.machines.hosts.items() if host.is_active("own.service"))
        return found

    def type_advice(self, verb: str, volume: str) -> str:
        """Types the command that the status prints at a terminal, and agrees to its plan. Returns all that it has said."""
        command = re.search(f'"(faering volume {verb} {volume}\\b.*?)"', self.status())
        assert command, self.status()
        ours, theirs = pty.openpty()
        with open(ours, "wb", buffering=0) as keys, open(theirs, "rb") as terminal:
            keys.write(b"yes\n")
            done = self.first.run("sh", "-c", command[1], stdin=terminal, timeout=SECONDS)
        assert done.returncode == 0, done
        return done.stdout + done.stderr


class Diary:
    """An application with one volume. That has the row "copied" in its copy, if it has one, and the row "synced" only at home."""

    def __init__(self, ward: Ward, name: str, options: tuple[str, ...], home: str = "", script: str = ""):
        self.ward, self.name = ward, f"{name}_data"
        main = service(script, volumes=["data:/data"], restart="always", healthcheck=QUICK_CHECK)
        self.app = Application(ward.machines, name, {"main": main}, volumes={"data": {}})
        self.app.deploy(*options)
        if home not in ("", self.home()):
            ward.first.ok("faering", "volume", "move", self.name, home, "--yes")
        self.await_home(lambda machine: home in ("", machine))
        self.write("copied")
        if options:
            ward.first.ok("faering", "volume", "copy", self.name)
        if "--recover-after" in options:
            ward.wait("it could recover", lambda: self.volume()["recovery"]["state"] == "ready" and not self.volume()["transfers"])
        self.write("synced")

    def volume(self) -> dict:
        return next(one for one in fleet_api(self.ward.first, "volumes")["volumes"] if one["name"] == self.name)

    def home(self) -> str:
        return self.volume()["hostname"]

    def write(self, row: str) -> None:
        self.app.sh("main", f"echo {row} >>/data/rows; sync /data/rows /data")

    def rows(self) -> list[str]:
        return self.app.sh("main", "cat /data/rows").split()

    def await_home(self, is_wanted: Callable[[str], bool]) -> str:
        def look() -> str:
            row = self.app.ps()["main.1"]
            return row["machine"] if row["state"] == "running" and row["machine"] == self.home() and is_wanted(row["machine"]) else ""
        return self.ward.wait(f"{self.app.name} runs where it should", look)

    def await_leaving(self, machine: str) -> str:
        return self.await_home(lambda home: home != machine)


@contextlib.contextmanager
def open_ward(folder: Path, count: int = 3) -> Iterator[Ward]:
    with contextlib.ExitStack() as stack:
        disks = {f"m{number}": stack.enter_context(faulty_disk(folder / f"disk{number}")) for number in range(1, count + 1)}
        hosts = stack.enter_context(Hosts(folder))
        for disk in disks.values():
            hosts.add({NAMED_VOLUMES: disk.folder})
        yield Ward(hosts, disks)


@pytest.fixture(name="ward")
def ward_fixture(tmp_path: Path) -> Iterator[Ward]:
    with open_ward(tmp_path) as ward:
        yield ward


def test_data_leaves_a_read_only_disk_without_loss_and_one_message_tells_of_it(ward: Ward) -> None:
    ill = ward.start_by_hand("ExecStart=/bin/sleep 1000")
    by_hand = ward.place_by_hand()
    guarded, plain = Diary(ward, "guarded", GUARDED, ill), Diary(ward, "plain", COPIED, ill)
    with receiving(ward.hosts.network, SWITCH_ADDRESS) as receiver:
        ward.first.sh(f"echo {receiver.url()} | faering notify add --after 10s; faering notify test")
        ward.await_green()
        assert not ward.keys(), "no machine has been ill"
        earlier = {message["id"] for message in receiver.messages()}

        ward.disks[ill].go_read_only()
        guarded.await_leaving(ill)
        guarded.write("moved")
        assert guarded.rows() == ["copied", "synced", "moved"]
        ward.await_cause(f"The disk of {ill} has become read-only", "The data of main of plain waits for you")
        assert plain.home() == ill and ward.fates(ill) == {"plain": "unguarded"}
        message = receiver.wait("problems", "ill", ill)
        assert f"The disk of {ill} has become read-only" in message["title"]
        assert (message["visitorsAffected"], message["needsPerson"]) == (True, True)

        assert f"the old data stays on {ill} until its disk works again" in ward.type_advice("move", plain.name)
        plain.await_leaving(ill)
        plain.write("moved")
        assert plain.rows() == ["copied", "synced", "moved"]
        ward.await_cause(f"The disk of {ill} has become read-only", "has none left that this harms")
        assert "under way" not in ward.status() and ward.place_by_hand() == by_hand
        assert [one["title"] for one in receiver.messages() if one["id"] not in earlier] == [message["title"]]


def test_data_on_a_failed_disk_recovers_from_its_copy_while_its_home_runs(ward: Ward) -> None:
    guarded = Diary(ward, "guarded", GUARDED)
    ill = guarded.home()
    plain = Diary(ward, "plain", COPIED, ill)
    ward.await_green()
    await_renewals(ward.machines, ill)

    failed = time.monotonic()
    ward.disks[ill].fail()
    ward.await_cause(f"The disk of {ill} has failed", f"Volume {guarded.name} cannot be read")
    ward.wait("it has another home", lambda: guarded.home() != ill)
    assert time.monotonic() - failed >= 20, "the user's time has not passed"
    guarded.await_leaving(ill)
    guarded.write("recovered")
    assert guarded.rows() == ["copied", "recovered"]

    assert plain.home() == ill and ward.fates(ill) == {"plain": "unguarded"}
    ward.type_advice("recover", plain.name)
    plain.await_leaving(ill)
    plain.write("recovered")
    assert plain.rows() == ["copied", "recovered"]
    ward.wait("the old containers have ended", lambda: not ward.host(ill).sh("docker ps -q"))
    ward.await_cause(f"The disk of {ill} has failed", "has none left that this harms")


@pytest.mark.variant
def test_an_engine_that_cannot_start_containers_loses_its_service_and_gets_no_other(ward: Ward) -> None:
    for host in ward.hosts.hosts[1:]:
        import_image(host)
    web = Application(ward.machines, "web", {"main": service(restart="always", healthcheck=QUICK_CHECK, deploy={"replicas": 3})})
    web.deploy()
    ill = ward.start_by_hand("ExecStart=docker run --rm --network none bb sleep 1000\nRestart=always\nRestartSec=3")
    ward.wait("both containers run there", lambda: len(ward.host(ill).sh("docker ps -q").split()) == 2)
    ward.await_green()

    ward.host(ill).sh("""for runtime in $(which crun runc); do rm $runtime; cp /bin/false $runtime; done
        kill -KILL $(docker inspect -f '{{.State.Pid}}' $(docker ps -q))""")
    ward.await_cause(f"The container engine of {ill} cannot start containers")
    ward.wait("it runs elsewhere", lambda: list(web.states().values()) == ["running"] * 3 and ill not in web.places())

    later = Application(ward.machines, "later", {"main": service(healthcheck=QUICK_CHECK, deploy={"replicas": 3})})
    later.deploy()
    assert set(later.places()) == set(ward.machines.names) - {ill}
    assert "Start" not in ward.host(ill).journal("later-main@*"), "not even for a try"
    assert all("Start" in ward.host(machine).journal("later-main@*") for machine in later.places())
    ward.await_cause(f"The container engine of {ill} cannot start containers", "Faering does not move own.service")
    assert not any(host.is_active("own.service") for name, host in ward.machines.hosts.items() if name != ill)


@pytest.mark.variant
def test_commands_do_not_wait_for_an_engine_that_hangs(ward: Ward) -> None:
    plain = Diary(ward, "plain", (), "m2")
    ward.host("m2").sh("systemctl kill --kill-whom main -s STOP faering-containers")
    ward.await_cause("The container engine of m2 does not answer", "Its services with data stay")
    assert "only fixed ports are shown for m2" in ward.first.run("faering", "app", "ps", "plain").stderr
    Application(ward.machines, "later", {"main": service(healthcheck=QUICK_CHECK)}).deploy()

    ward.host("m2").sh("systemctl kill --kill-whom main -s CONT faering-containers")
    ward.await_green()
    assert plain.home() == "m2" and plain.rows() == ["copied", "synced"]


def test_nothing_leaves_a_machine_that_only_reports(ward: Ward) -> None:
    ward.host("m2").sh("echo FLEET_ILLNESS=report >>/etc/faering/fleet.env; systemctl restart faering-fleet")
    guarded = Diary(ward, "guarded", GUARDED, "m2")
    starts = guarded.app.starts()

    ward.disks["m2"].go_read_only()
    ward.await_cause("The disk of m2 has become read-only", "Moving is turned off there", f'"faering volume move {guarded.name} ')
    time.sleep(5)  # in which no move may be ordered; otherwise that happens at once
    assert ward.fates("m2") == {"guarded": "stays"} and not guarded.volume()["transfers"]
    assert guarded.home() == "m2" and guarded.app.starts() == starts


@pytest.mark.variant
def test_one_machine_alone_only_reports(tmp_path: Path) -> None:
    with open_ward(tmp_path, 1) as ward:
        plain = Diary(ward, "plain", ())
        starts = plain.app.starts()

        ward.disks["m1"].go_read_only()
        ward.await_cause("The disk of m1 has become read-only", "There is no other machine to take its work")
        plain.app.sh("main", "sleep 5")  # in which it may not be stopped
        assert plain.rows() == ["copied", "synced"] and plain.app.starts() == starts


@pytest.fixture(scope="module", name="filled")
def filled_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Ward, Diary, str, str]]:
    """A service has filled its first machine, and has come to a second one, which it fills, too."""
    with open_ward(tmp_path_factory.mktemp("filled")) as ward:
        filler = Diary(ward, "filler", (*COPIED, "--recover-after", "1h"), script=FILLER)
        first = filler.home()
        filler.app.sh("main", "touch /data/hungry")
        second = filler.await_leaving(first)
        ward.await_cause(f"The disk of {second} is full", "may be the cause")
        yield ward, filler, first, second


def test_data_leaves_a_full_disk_without_loss_but_not_the_next_one_that_it_fills(filled: tuple[Ward, Diary, str, str]) -> None:
    ward, filler, first, second = filled
    time.sleep(5)  # in which no second move may be ordered; otherwise that happens at once
    assert ward.fates(second) == {"filler": "wandered"} and not filler.volume()["transfers"]
    assert filler.home() == second and filler.rows() == ["copied", "synced"]
    assert f"The disk of {first} is full" not in ward.status()


@pytest.mark.full
def test_the_last_release_ignores_the_records_of_an_illness(filled: tuple[Ward, Diary, str, str]) -> None:
    ward, filler, first, ill = filled
    release, verdict = build_release(LAST_RELEASE), f"machines/{ward.host(ill).id}/illness"
    records = {verdict, "relief/filler-main@1.service"}
    assert records <= ward.keys()
    filler.app.sh("main", "rm /data/hungry")
    for host in ward.hosts:  # at once, so that the verdict stays as it is
        host.pull_plug()
    for host in ward.hosts:
        boot_build(host, release)

    ward.await_green()
    assert all(LAST_RELEASE in host.sh("faering-fleet --version") for host in ward.hosts) and records <= ward.keys()
    assert json.loads(ward.first.ok("etcdctl", "get", f"/_coreos.com/fleet/{verdict}"))["ill"] == ["disk-full"]
    filler.write("older")
    later = Application(ward.machines, "later", {"main": service(healthcheck=QUICK_CHECK, deploy={"replicas": 3})})
    later.deploy()
    assert ill in later.places()
    ward.first.ok("faering", "volume", "move", filler.name, first, "--yes")
    filler.await_leaving(ill)
    assert filler.rows() == ["copied", "synced", "older"]
    assert f"{ill} has a full disk" in ward.first.sh("faering events")
    ward.await_green()
