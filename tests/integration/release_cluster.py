"""The hosts on which release 0.3.0 was recorded, and on which each later build is compared with that record; see tests/upgrade/README.md.

h1 and h2 have the stored data. h3 is a throw-away host that begins without a cluster. `STAGES` leads them through the states in which commands are run.
"""
import contextlib
import json
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from hosts import Host, Hosts, wait_until
from stores import ROOT

RELEASE = "2f994627"
DATA = ROOT / "tests/upgrade" / RELEASE
# By the hosts' clock. Ages of stored things are whole days for hours after the second time, so they need no mask.
MADE = 1780315200  # 2026-06-01 12:00 UTC
OPENED = MADE + 78 * 3600
REPOSITORY = "/mnt/offsite"
# Stands in for a registry and for the receivers of notifications. It notes the log-ins and the messages that it gets.
MOCK = """
import http.server, os, socket
class Handler(http.server.BaseHTTPRequestHandler):
    def note(self, what):
        with open("/run/mock.log", "ab") as log:
            log.write(self.path.encode() + b" " + what + b"\\n")
    def do_GET(self):
        self.note(str(self.headers["Authorization"]).encode())
        self.send_response(200 if self.headers["Authorization"] else 401)
        self.send_header("WWW-Authenticate", 'Basic realm="mock"')
        self.send_header("Content-Length", "0")
        self.end_headers()
    def do_POST(self):
        self.note(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()
server = http.server.ThreadingHTTPServer(("127.0.0.1", 5000), Handler)
socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(b"READY=1", os.environ["NOTIFY_SOCKET"])
server.serve_forever()
"""
MOCK_UNIT = "[Unit]\nBefore=faering-fleet.service\n[Service]\nType=notify\nExecStart=/usr/bin/python3 -S /root/mock.py\n[Install]\nWantedBy=multi-user.target\n"


@contextlib.contextmanager
def make_hosts(folder: Path, now: int) -> Iterator[Hosts]:
    """Three hosts that are off, with fixed IDs. For Faering's programs in them the time goes on from `now`."""
    library = folder / "shifted-clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", f"-DOFFSET={now - int(time.time())}", "-o", library, DATA.parent / "shifted-clock.c"], check=True)
    (folder / "offsite").mkdir()
    with Hosts(folder, 3, binds={REPOSITORY: folder / "offsite"}) as hosts:
        for host in hosts:
            host.id = f"{host.number}" * 16 + "a" * 16
            host.write("/etc/machine-id", host.id + "\n")
            host.path("/etc/shifted-clock.so").write_bytes(library.read_bytes())
            host.write("/etc/ld.so.preload", "/etc/shifted-clock.so\n")
        for host in hosts:
            host.write("/root/mock.py", MOCK)
            host.write("/etc/systemd/system/mock.service", MOCK_UNIT)
            host.enable("mock.service")
        yield hosts


@contextlib.contextmanager
def open_data(folder: Path, data: Path = DATA) -> Iterator[Hosts]:
    """The hosts with the files that the release has left, still off."""
    with make_hosts(folder, OPENED) as hosts:
        subprocess.run(["tar", "-C", hosts.binds[REPOSITORY], "-xf", data / "offsite.tar.gz"], check=True)
        for host in (host for host in hosts if (data / f"{host.name}.tar.gz").exists()):
            subprocess.run(["tar", "-C", host.root, "--numeric-owner", "--xattrs", "--xattrs-include=*", "-xf", data / f"{host.name}.tar.gz"], check=True)
            # The data has no journal, so 0.3.0 showed nothing of what applications wrote before the boot. Later releases would find it here.
            for record in host.path("/var/lib/faering/containers/containers").glob("*/config.json"):
                if data == DATA and '"faering.application"' in record.read_text():
                    record.with_name("log").unlink()
            # The user of the store may have had another number there.
            host.write("/etc/tmpfiles.d/upgrade.conf", "Z /var/lib/faering/store - faering-store faering-store\n"
                                                       "z /etc/faering/cluster/machine-key.pem - - faering-store\n")
            host.enable("faering-store", "faering-fleet", "faering-join", "faering-containers")
        yield hosts


def ask(host: Host, *words: str) -> Any:
    """What a listing of `faering` says as JSON; None if it prints nothing."""
    return json.loads(host.run("faering", *words, "--json").stdout or "null")


def received(hosts: Hosts) -> str:
    """What the mocks have noted. Any machine may be the sender of notifications."""
    return "".join(host.read("/run/mock.log") for host in hosts if host.path("/run/mock.log").exists())


def wait_for(what: str, look: Callable[[], object], wanted: object) -> None:
    """A look may also fail because what it looks at is not there yet."""
    seen: list[object] = [None]

    def is_there() -> bool:
        try:
            seen[0] = look()
        except (LookupError, TypeError) as error:
            seen[0] = error
        return seen[0] == wanted

    try:
        wait_until(what, is_there, step=0.2)
    except AssertionError as error:
        raise AssertionError(f"{error}: it is {seen[0]!r}, not {wanted!r}") from error


def problems(host: Host) -> list[str]:
    return sorted(f"{one['kind']} {one['subject']}".strip() for one in ask(host, "status")["problems"])


def last_events(host: Host) -> list[str]:
    return [f"{one['subject']} {one['action']}" for one in ask(host, "status")["events"]]


def unit_states(host: Host) -> dict[str, list[str]]:
    """The units in each state, with one entry for each machine."""
    states: dict[str, list[str]] = {}
    for line in sorted(host.run("fleetctl", "list-units", "--no-legend", "--fields", "unit,active").stdout.splitlines()):
        unit, state = line.split()
        states.setdefault(state, []).append(unit.removesuffix(".service"))
    return states


def boot_alone(hosts: Hosts) -> None:
    hosts[2].power_on()


def found_cluster(hosts: Hosts) -> None:
    hosts[2].ok("faering", "cluster", "init")
    wait_for("all is well", lambda: problems(hosts[2]), [])
    wait_for("the machine's arrival is an event", lambda: last_events(hosts[2]), ["h3 joined"])


def stop_store(hosts: Hosts) -> None:
    hosts[2].sh("systemctl stop faering-store")
    # At first fleet still answers with what it knows.
    wait_for("fleet has given the store up", lambda: hosts[2].run("fleetctl", "list-units").returncode, 1)


def stop_fleet(hosts: Hosts) -> None:
    """The store runs again."""
    hosts[2].sh("systemctl start faering-store; systemctl stop faering-fleet")
    wait_for("only fleet is missing", lambda: problems(hosts[2]), ["daemon fleet"])


def boot_data(hosts: Hosts) -> None:
    first, second, third = hosts
    if third.leader:
        third.pull_plug()
    for host in (first, second):
        host.power_on(wait=False)
    for host in (first, second):
        host.wait_booted()
    wait_for("the units run again", lambda: unit_states(first), {
        "active": ["door", "everywhere", "everywhere", "faering-entrance", "faering-entrance", "faering-notify", "faering-notify", "faering-offsite",
                   "faering-offsite", "notes", "shop-db@1", "shop-web@1", "web@1", "web@2"], "failed": ["broken"], "inactive": ["loaded"]})
    wait_for("only the stored problems are left", lambda: problems(first), ["failed broken.service", "unplaced nowhere.service"])
    wait_for("the entrance serves", lambda: [one["state"] for one in ask(first, "entrance", "show")["machines"]], ["serving", "serving"])
    wait_for("the volumes are measured", lambda: [one["size"]["whole"] for one in ask(first, "volume", "list")], [True, True])
    wait_for("a machine sends the messages", lambda: bool(ask(first, "notify", "list")["sender"]), True)
    wait_for("the services have begun", lambda: first.run("faering", "app", "logs", "shop").stdout.count(" is ready"), 2)
    wait_for("the units have begun", lambda: first.run("fleetctl", "journal", "web@1", "web@2", "everywhere", "notes").stdout.count("hello from"), 5)
    wait_for("the boot's events are stored", lambda: {"h1", "h2", "broken.service"} - {
        json.loads(line)["subject"] for line in first.ok("faering", "events", "--since", "1d", "--json").splitlines()}, set())
    # Those came in any order. Five more take their place in the summary.
    first.sh("for round in 1 2 3; do faering machine uncordon h2; faering machine cordon h2; done")
    wait_for("these are the last", lambda: last_events(first), ["h2 cordoned", "h2 uncordoned"] * 2 + ["h2 cordoned"])


class Stage(NamedTuple):
    enter: Callable[[Hosts], None]
    host: int
    records: list[str]
    at_once: int = 1  # more where commands wait until they give up


STAGES = [
    Stage(boot_alone, 2, ["no-cluster"]),
    Stage(found_cluster, 2, ["empty", "usage-faering", "usage-fleetctl", "usage-docker", "usage-etcdctl"], 2),
    Stage(stop_store, 2, ["no-store"], 100),
    Stage(stop_fleet, 2, ["no-fleet"], 8),
    Stage(boot_data, 0, ["status", "machines", "cluster", "events", "applications", "entrance", "volumes", "services", "fleet", "fleet-json", "fleetctl-json",
                         "fleet-units", "fleet-previews", "store", "containers", "containers-inspect", "deploy"]),
]
