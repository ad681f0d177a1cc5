"""Release 0.3.0 keeps working: this build prints what that release printed, and can use the data that it stored. tests/upgrade/README.md has the rules."""
import re
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Host, Hosts, needs_hosts
from release_cluster import DATA, STAGES, Stage, ask, open_data, received, wait_for
from release_masks import mask
from release_records import Record, Result, differences, read, run

pytestmark = [needs_hosts, pytest.mark.skipif(not (shutil.which("restic") and shutil.which("haproxy")), reason="needs restic and HAProxy"),
              pytest.mark.in_order]

TABLE = "/var/lib/faering/containers/volumes/shop_rows/_data/table"
VISIT = "curl -s --cacert /root/work/local-ca.pem --resolve shop.test:443:127.0.0.1 https://shop.test/"


class Cluster:
    """The hosts, which go through the stages once. A test that is run alone skips the stages before its own, if it can."""

    def __init__(self, hosts: Hosts):
        self.hosts = hosts
        self.entered: list[Stage] = []

    def reach(self, wanted: Stage) -> Host:
        for stage in STAGES[:STAGES.index(wanted) + 1]:
            if stage.host == wanted.host and stage not in self.entered:
                self.entered.append(stage)
                stage.enter(self.hosts)
        return self.hosts[wanted.host]


@pytest.fixture(scope="module", name="cluster")
def cluster_fixture() -> Iterator[Cluster]:
    """In memory, because the daemons must sync within a time limit."""
    with tempfile.TemporaryDirectory(prefix="faering-test-", dir="/dev/shm") as folder, open_data(Path(folder)) as hosts:
        yield Cluster(hosts)


@pytest.fixture(name="host")
def host_fixture(cluster: Cluster) -> Host:
    """The first machine, running with the stored data."""
    return cluster.reach(STAGES[-1])


def recorded(name: str) -> Record:
    return read(DATA / f"{name}.txt")


# The stages without data start most of the commands, and would double the cost of this file.
@pytest.mark.parametrize("stage, name", [pytest.param(stage, name, id=name, marks=[] if stage is STAGES[-1] else [pytest.mark.full])
                                         for stage in STAGES for name in stage.records])
def test_commands_print_what_was_recorded(cluster: Cluster, stage: Stage, name: str) -> None:
    record = recorded(name)
    assert record
    found = differences(record, run(cluster.reach(stage), name, list(record), stage.at_once))
    if found:
        pytest.fail(f"{DATA.name}/{name}.txt no longer holds:\n{found}", pytrace=False)


def test_each_record_is_compared() -> None:
    assert sorted(path.stem for path in DATA.glob("*.txt")) == sorted(name for stage in STAGES for name in stage.records)


@pytest.mark.parametrize("name, command, old, new, is_allowed", [
    ("machines", "faering machine list", "METADATA", "LABELS", False),
    ("machines", "faering machine list", "h2  ", "h2   ", False),
    ("machines", "faering machine list --json", '"role"', '"part"', False),
    ("machines", "faering machine list --json", '"units": 6', '"units": "6"', False),
    ("machines", "faering machine list --json", '"listed": true', '"listed": 1', False),
    ("machines", "faering machine list --json", "\n", "", False),
    ("machines", "faering machine list --json", '"role"', '"added": 1, "role"', True),
    ("events", "faering events shop --json", '"by"', '"added":1,"by"', True),
    ("fleet", "fleetctl list-units", "\t", " ", False),
    ("usage-docker", "docker ps --no-such-option", "docker", "Docker", False)])
def test_a_change_is_noticed(name: str, command: str, old: str, new: str, is_allowed: bool) -> None:
    result = recorded(name)[command]
    changed = Result(result.stdout.replace(old, new), result.stderr.replace(old, new), result.code)
    assert changed != result
    assert (not differences({command: result}, {command: changed})) == is_allowed
    assert differences({command: result}, {command: result._replace(code=result.code + 1)})


def test_masks_hide_the_width_of_a_value_but_not_the_alignment() -> None:
    def masked(*lines: str) -> str:
        return mask("machines", "faering machine list", "".join(f"{line}\n" for line in lines))

    wanted = masked("UNITS  LOAD  FREE  ID", "10     0.50  1.5G  1")
    assert masked("UNITS  LOAD   FREE   ID", "10     12.50  23.5G  1") == wanted
    assert masked("UNITS  LOAD   FREE  ID", "10     0.50   1.5G  1") != wanted
    assert masked("UNITS  LOAD  FREE  ID", "10     12.50  1.5G  1") != wanted


def test_a_member_id_of_any_length_is_masked() -> None:
    for line in ("%s  h3  leader\n", "%s: name=h3\n", "member %s is healthy\n", '{"id":"%s","name":"h3"}\n'):
        for length in range(1, 17):
            assert mask("empty", "etcdctl member list", line % "8e9e05c52164694d"[:length]) == line % "<member>"


# ---- the stored data can be used ----

def visit(host: Host, options: str = "-u 'ann:correct horse'") -> str:
    return host.run("sh", "-c", f"{VISIT} {options}").stdout


def test_sealed_files_and_the_log_in_are_opened(host: Host) -> None:
    assert host.read("/run/door") == "open sesame\n"
    assert host.ok("faering", "app", "exec", "shop", "db", "--", "/bin/busybox", "cat", "/run/secrets/password") == "the shop's secret\n"
    host.run("docker", "pull", "127.0.0.1:5000/private")  # the mock has no images
    assert "Basic bWU6c2VjcmV0" in host.read("/run/mock.log")  # me:secret


def test_the_entrance_has_its_name_its_password_and_its_ca(host: Host) -> None:
    host.write("/root/work/local-ca.pem", recorded("entrance")["faering entrance local-ca"].stdout)
    wait_for("the application answers", lambda: visit(host), "second\n")
    assert visit(host, "-o /dev/null -w '%{http_code}'") == "401"


def test_the_receivers_get_messages(host: Host) -> None:
    host.ok("faering", "notify", "test")
    assert re.search(r'^/hook .*"status": ?"test"', received(host.hosts), re.M) and re.search(r"^/phone .*\btest\b", received(host.hosts), re.M | re.I)


def test_the_application_deploys_as_unchanged_and_rolls_back(host: Host) -> None:
    def containers() -> str:
        return host.ok("docker", "inspect", "-f", "{{.Id}} {{.State.StartedAt}}", "shop.db.1", "shop.web.1")

    before = containers()
    assert "shop: 2 services, unchanged" in host.sh("cd /root/work; faering deploy --yes shop/compose.yaml")
    assert containers() == before
    host.ok("faering", "app", "rollback", "shop", "--yes")
    assert host.ok("faering", "app", "exec", "shop", "web", "--", "/bin/busybox", "sh", "-c", "echo $EDITION") == "first\n"
    assert host.read(TABLE) == "third\n"


def test_a_copy_is_restored(host: Host) -> None:
    assert host.hosts[1].read("/srv/notes/note") == "a note\n"
    host.ok("faering", "volume", "rewind", "shop_rows", "--to", "20260601T120128Z-adb039", "--yes")
    assert host.read(TABLE) == "first\n"


def test_an_offsite_snapshot_is_restored(host: Host) -> None:
    """The cluster loses its own copy first, so the data can only come from the repository."""
    copy = "20260601T120145Z-d07936"
    host.ok("faering", "volume", "discard", copy, "--yes")
    wait_for("the copy is gone", lambda: copy in str(ask(host, "volume", "copies")), False)
    said = host.ok("faering", "offsite", "restore", "shop_rows", "--at", "2026-06-02")
    assert said.startswith("Restored the copy of shop_rows"), said
    host.sh(re.findall(r"faering volume rewind .*", said)[0] + " --yes")
    assert host.read(TABLE) == "second\n"


def test_the_offsite_backup_is_fetched(host: Host) -> None:
    said = host.sh("cd /root/work; faering offsite fetch fetched --env-file offsite.env; faering restore --check --passphrase-file passphrase fetched")
    assert 'Backup of cluster "2e5cad40"' in said
