"""The pages about a cluster made by `faering cluster` do what they say; pages.py tells how they are read."""
import json
import re
import shutil
import time
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, import_image, needs_hosts, wait_until
from pages import HostsReader
from stores import ROOT

pytestmark = [needs_hosts, pytest.mark.in_order]
MACHINES = 4
PACKAGE_MANAGER = """#!/bin/sh
# The hosts have the files of the packages without the packages: what is left to test are their scripts.
set -e
case $1 in
install) sh /srv/debian/faering.postinst configure 0.1.0 ;;
remove) sh /srv/debian/faering.prerm remove ;;
esac
"""


# Answers the questions of a command at a terminal of its own, and prints what that showed.
TYPIST = """
import os, pty, sys
answers = sys.argv[1].split(",")
pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[2], sys.argv[2:])
seen = b""
try:
    while piece := os.read(terminal, 1000):
        seen += piece
        if piece.endswith(b": ") and answers:
            os.write(terminal, answers.pop(0).encode() + b"\\n")
except OSError:
    pass
print(seen.decode())
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
"""
SECRET = ("--passphrase-file", "/srv/passphrase")


@pytest.fixture(scope="module")
def reader(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostsReader]:
    """Three machines are a cluster, as the page on installing makes it, and have an image and a unit file. The fourth belongs to none."""
    shared = tmp_path_factory.mktemp("shared")
    (shared / "passphrase").write_text("correct horse\n")
    shutil.copytree(ROOT / "debian", shared / "debian")
    try:
        with Hosts(tmp_path_factory.mktemp("docs"), MACHINES, binds={"/srv": shared}) as hosts:
            made = HostsReader(hosts)
            for host in hosts:
                host.write("/usr/local/sbin/apt", PACKAGE_MANAGER, 0o755)
            hosts.power_on()
            made.follow("install", "Create a cluster by hand", "Machines that boot at once")
            for host in list(hosts)[:3]:
                wait_until("fleet has all three", lambda host=host: host.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
                import_image(host)
                host.ok("docker", "tag", "bb", "busybox")
            made.follow("first-service", only_files=True)
            yield made
    finally:
        shutil.rmtree(shared)


def test_the_first_service_fails_over(reader: HostsReader) -> None:
    """The page shows that m3 answers for web@2 once the power of m2 is cut. It must not get there in any other way."""
    reader.follow("first-service")
    _, two, three, _ = reader.hosts
    assert "Started web@2.service" in three.journal("web@2.service")
    assert "Started web@2.service" not in two.journal("web@2.service")  # its journal began with its second boot
    assert "web-2" in two.ok("docker", "ps", "--all")  # nothing had the time to remove it


def test_units(reader: HostsReader) -> None:
    reader.follow("units", "States", "Options in [X-Fleet]", "Checks and previews")
    reader.follow("settings")


def test_keys(reader: HostsReader) -> None:
    reader.follow("store", "Keys", "Users and roles")


def test_containers(reader: HostsReader) -> None:
    reader.follow("containers")


def test_short_pages(reader: HostsReader) -> None:
    reader.follow("firewall", "nftables")
    reader.follow("monitoring", "Check the status")
    reader.follow("troubleshooting", "Services", "The daemons' logs")
    reader.follow("host")


def test_dashboard_uses_metrics_that_exist(reader: HostsReader) -> None:
    """They are reached as the page on monitoring says, while a container runs."""
    reader.follow("monitoring", "Prometheus and Grafana")
    reader.follow("status")
    one = reader.hosts[0]
    one.ok("docker", "run", "-d", "--name", "measured", "busybox", "sleep", "1000")
    config = one.read("/etc/prometheus/prometheus.yml")
    flags = [f"--{option} {path}" for option, path in zip(("cacert", "cert", "key"), re.findall(r"_file: (\S+)", config))]
    ports = re.findall(rf"'{re.escape(one.address)}:(\d+)'", config)
    assert len(flags) == len(ports) == 3
    answers = [one.sh(f"curl -sf {' '.join(flags)} https://{one.address}:{port}/metrics") for port in ports]
    known = {name for answer in answers for name in re.findall(r"^([a-z_]+)", answer, re.M)}
    for answer in answers:
        started = float(re.search(r"^process_start_time_seconds (\S+)", answer, re.M).group(1))
        assert 0 < time.time() - started < 3600
    dashboard = json.loads((ROOT / "data/grafana/faering.json").read_text())
    expressions = [target["expr"] for panel in dashboard["panels"] for target in panel.get("targets", [])]
    for expression in expressions:
        used = re.findall(r"\b[a-z]+_[a-z_]+\b(?!\()", expression.replace("$__rate_interval", ""))
        assert used and known.issuperset(used), (expression, set(used) - known)


def refused(host: Host, *words: str) -> str:
    done = host.run("faering", *words)
    assert done.returncode == 1, (words, done)
    return done.stderr


@pytest.fixture(scope="module")
def restored(reader: HostsReader) -> Host:
    """The fourth machine, after the page on backups."""
    one = reader.hosts[0]
    one.sh("etcdctl set /app/config blue; etcdctl set /_hidden too; etcdctl set --ttl 3600 /lease held")
    one.write("/root/hello.service", "[Service]\nExecStart=/bin/sh -c 'echo hello; exec sleep 1000'\n")
    one.ok("fleetctl", "start", "/root/hello.service")
    one.sh("cd /srv; touch faering-early-20200101T000000Z.backup other.backup; faering cluster client-cert person")
    reader.follow("backups", "Back up the cluster")
    return reader.hosts[3]


@pytest.mark.variant
def test_a_cluster_goes_on_from_its_backup_on_another_machine(reader: HostsReader, restored: Host) -> None:
    one, three, four = reader.hosts[0], reader.hosts[2], restored
    names = one.sh("ls /srv").split()
    assert len([name for name in names if re.fullmatch(r"faering-[0-9a-f]{8}-\w+\.backup", name)]) == 1
    assert {"faering-early-20200101T000000Z.backup", "other.backup"} < set(names)

    assert four.ok("etcdctl", "get", "/app/config") == "blue\n" and four.ok("etcdctl", "get", "/_hidden") == "too\n"
    assert 3000 < int(re.search(r'"ttl":(\d+)', four.sh("curl -s http://127.0.0.1:2379/v2/keys/lease")).group(1)) <= 3600
    index = int(re.search(r"X-Etcd-Index: (\d+)", one.sh("curl -si http://127.0.0.1:2379/v2/keys/app")).group(1))
    answer = four.sh(f"curl -si 'http://127.0.0.1:2379/v2/keys/app?wait=true&recursive=true&waitIndex={index + 1}'")
    assert answer.startswith("HTTP/1.1 400") and '"errorCode":401' in answer
    wait_until("the unit runs there, too", lambda: "hello" in four.run("fleetctl", "journal", "hello").stdout)
    assert four.ok("fleetctl", "list-machines", "--no-legend").count("\n") == 1
    # certificates of people still count
    assert "blue" in four.sh(f"""cd /srv/person; curl -sf --cacert ca.pem --cert cert.pem --key key.pem https://{four.address}:2379/v2/keys/app/config""")

    reader.follow("maintain", "Upgrade by hand", "Reboot a machine", "Remove a machine")
    worker = re.search(r"FJ1-\S+", four.ok("faering", "cluster", "token", "--worker")).group()
    three.ok("faering", "cluster", "join", four.address, worker)
    assert three.ok("etcdctl", "get", "/app/config") == "blue\n"
    assert "m3 is a worker: the backup lacks the cluster's users, roles and CA" in three.ok("faering", "backup", *SECRET, "/root/worker.backup")
    assert "It lacks users and roles" in three.ok("faering", "restore", "--check", *SECRET, "/root/worker.backup")


@pytest.mark.variant
def test_backups_that_cannot_be_read_are_refused_by_name(restored: Host) -> None:
    four = restored
    assert "belongs to a cluster already" in refused(four, "restore", "/srv/monday.backup")
    data = four.path("/srv/monday.backup").read_bytes()
    four.path("/srv/cut").write_bytes(data[:-1])
    four.path("/srv/later").write_bytes(data[:8] + b"\2" + data[9:])
    assert "the backup is incomplete" in refused(four, "restore", "--check", *SECRET, "/srv/cut")
    assert "a later version of Faering made this backup" in refused(four, "restore", "--check", *SECRET, "/srv/later")
    assert "not a regular file" in refused(four, "backup", *SECRET, "/dev/null")
    said = four.run("python3", "-c", TYPIST, "one,two", "faering", "backup", "/root/typed")
    assert said.returncode == 1 and "the two passphrases differ" in said.stdout
    said = four.ok("python3", "-c", TYPIST, "green tea,green tea", "faering", "backup", "/root/typed")
    assert "Repeat the passphrase: " in said and "green tea" not in said
    assert four.sh("stat -c %a /root/typed; ls -A /root | grep -c '~' || true") == "600\n0\n"
    assert "wrong passphrase for this backup" in refused(four, "restore", "--check", *SECRET, "/root/typed")
    assert "Backup of cluster" in four.ok("python3", "-c", TYPIST, "green tea", "faering", "restore", "--check", "/root/typed")
