"""What the next copy, off-site run or regular backup needs is taken away. Each fault heals, or is reported before that attempt."""
import contextlib
import json
import time
from collections.abc import Iterator

import pytest
from clocks import give_clock, set_clock
from copies import SHELF
from fleets import wait_for
from host_clusters import invitation, roles
from host_units import SLEEPER, start_service
from hosts import Host, Hosts, needs_hosts
from quick_repositories import repository_script
from statuses import problem_texts

pytestmark = [needs_hosts, pytest.mark.in_order]

SECONDS = 150


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("outlook"), 3) as hosts:
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        for host in hosts.hosts[1:]:
            host.sh(f"mkdir -p {SHELF}; mount -t tmpfs -o size=64M small {SHELF}")
            host.ok("faering", "cluster", *invitation(hosts[0]))
        wait_for("three vote", lambda: roles(hosts[0]) == ["leader", "voter", "voter"], seconds=SECONDS)
        hosts[0].sh("mkdir /srv/diary; echo one >/srv/diary/one; echo two >/srv/diary/two")
        start_service(hosts[0], "diary", f"{SLEEPER}MachineName=h1\nVolume=/srv/diary\nCopyEvery=1d\n")
        wait_for("a copy is made", lambda: newest_copy(hosts), seconds=SECONDS)
        yield hosts


def newest_copy(hosts: Hosts) -> dict | None:
    return next((one["copy"] for one in json.loads(hosts[0].sh("faering volume list -o json"))), None)


def await_problem(hosts: Hosts, text: str) -> None:
    began = time.monotonic()
    print(wait_for(text, lambda: problem_texts(hosts[1]), lambda found: text in found, SECONDS), f"({time.monotonic() - began:.0f} s)")


def await_health(hosts: Hosts) -> None:
    wait_for("all is well", lambda: problem_texts(hosts[1]), lambda found: not found, SECONDS)


@contextlib.contextmanager
def without(path: str, *hosts: Host) -> Iterator[None]:
    for host in hosts:
        host.sh(f"mv {path} {path}.away")
    try:
        yield
    finally:
        for host in hosts:
            host.sh(f"mv {path}.away {path}")


# ---- copies ----

def test_no_machine_would_take_the_copy(hosts: Hosts) -> None:
    one, two, three = hosts
    await_health(hosts)
    one.sh("faering machine cordon h2")
    assert not problem_texts(two)
    with without("/usr/bin/rsync", three):
        await_problem(hosts, "copy: No machine would take the next copy of volume /srv/diary: h2 is cordoned, h3 has no rsync.")
    three.sh(f"fallocate -l 60M {SHELF}/.ballast")
    await_problem(hosts, "h2 is cordoned, h3 has no room for copies.")
    assert one.run("faering", "volume", "copy", "/srv/diary").returncode == 1
    three.sh(f"rm {SHELF}/.ballast; faering machine uncordon h2")
    with without("/usr/bin/rsync", one):
        await_problem(hosts, "copy: The next copy of volume /srv/diary would fail: h1 has no rsync.")
    await_health(hosts)


def test_a_firewall_keeps_the_copy_from_all_holders(hosts: Hosts) -> None:
    one, two, three = hosts
    one.sh("faering machine cordon h2")
    three.sh("nft 'add table ip wall; add chain ip wall input { type filter hook input priority 0; }; add rule ip wall input tcp dport 49154 reject'")
    await_problem(hosts, "h2 is cordoned, h3 does not answer at fleet's port.")
    one.sh("faering machine uncordon h2")
    report = json.loads(two.sh("faering status -o json"))
    print(report["notes"])
    assert report["ok"] and any(note.startswith("This report lacks") and " of h3: " in note for note in report["notes"])
    three.sh("nft delete table ip wall")
    await_health(hosts)


def test_a_holder_without_rsync_is_passed_over(hosts: Hosts) -> None:
    holder = next(host for host in hosts if host.name == newest_copy(hosts)["hostname"])
    with without("/usr/bin/rsync", holder):
        assert not problem_texts(holder)
        hosts[0].sh("faering volume copy /srv/diary")
    assert newest_copy(hosts)["hostname"] != holder.name


@pytest.mark.parametrize("part", ["*", "*/data", "*/copy.json"])
def test_a_deleted_copy_is_made_again(hosts: Hosts, part: str) -> None:
    before, began = newest_copy(hosts)["id"], time.monotonic()
    for host in hosts:
        host.sh(f"rm -rf {SHELF}/{part}")
    copy = wait_for("a new copy", lambda: newest_copy(hosts), lambda found: found and found["id"] > before, SECONDS)
    print(f"{part}: {time.monotonic() - began:.0f} s")
    assert next(host for host in hosts if host.name == copy["hostname"]).sh(f"cat {SHELF}/{copy['id']}/data/*/*") == "one\ntwo\n"
    await_health(hosts)


def test_the_next_copy_has_a_file_that_was_deleted_from_the_last(hosts: Hosts) -> None:
    holder = next(host for host in hosts if host.name == newest_copy(hosts)["hostname"])
    holder.sh(f"rm -f {SHELF}/*/data/*/one; faering volume copy /srv/diary")
    assert holder.sh(f"cat {SHELF}/{newest_copy(hosts)['id']}/data/*/*") == "one\ntwo\n"


# ---- the regular backup ----

def test_what_the_regular_backup_lacks(hosts: Hosts) -> None:
    host = hosts[2]
    host.write("/etc/faering/backup.env", 'FAERING_BACKUP_DIRECTORY="/srv/backups"\nFAERING_BACKUP_PASSPHRASE_FILE=/etc/faering/phrase\n')
    host.sh("mkdir /srv/backups; echo open sesame >/etc/faering/phrase; systemctl enable --now faering-backup.timer; systemctl start faering-backup")
    await_health(hosts)
    for path in ("/srv/backups", "/etc/faering/phrase", "/etc/faering/backup.env"):
        with without(path, host):
            await_problem(hosts, f"{path}: No such file")
    host.sh("systemctl stop faering-backup.timer")
    await_problem(hosts, "backup: h3 would not make its next regular backup: faering-backup.timer is stopped.")
    host.sh("systemctl start faering-backup.timer")

    host.ok("faering", "store", "set", "/_faering/backup", json.dumps({"version": 1, "every": 86400, "time": int(time.time()) + 10**7, "machine": "h3"}))
    await_problem(hosts, "backup: The last regular backup is dated")
    host.sh("systemctl start faering-backup")
    await_health(hosts)
    host.sh("systemctl disable --now faering-backup.timer; rm /etc/faering/backup.env")
    await_health(hosts)


# ---- a holder is lost ----

def test_another_machine_gets_the_copy_of_one_that_is_gone(hosts: Hosts) -> None:
    holder = next(host for host in hosts if host.name == newest_copy(hosts)["hostname"])
    holder.pull_plug()
    wait_for("the problem", lambda: f"machine-down: {holder.name}" in problem_texts(hosts[0]), seconds=SECONDS)
    hosts[0].sh(f"faering machine remove --yes {holder.name}")
    wait_for("a new copy", lambda: newest_copy(hosts), lambda found: found and found["hostname"] not in (holder.name, "h1"), SECONDS)
    wait_for("all is well", lambda: problem_texts(hosts[0]), lambda found: not found, SECONDS)


# ---- off-site ----

@pytest.fixture(scope="module", name="saver")
def saver_fixture(hosts: Hosts) -> Host:
    """The repository is a directory, so the cluster shrinks to one machine."""
    host = hosts[0]
    host.sh("faering fleet destroy diary; faering volume remove --yes /srv/diary; mkdir -p /srv/offsite; echo open sesame >/root/phrase")
    for other in (other for other in hosts.hosts[1:] if other.leader):
        host.sh(f"faering machine remove --yes {other.name}")
        other.pull_plug()
    host.write("/root/offsite.env", "RESTIC_REPOSITORY=/srv/offsite/repository\nRESTIC_PASSWORD=secret\n")
    host.sh(repository_script("/srv/offsite/repository", "secret"))
    give_clock(host, "faering-offsite.service")
    host.sh("faering offsite set /root/offsite.env --passphrase-file /root/phrase --every 12min --image 127.0.0.1:9/restic; faering offsite run")
    return host


@pytest.mark.parametrize("verb, word", [("stop", "stopped"), ("destroy", "destroyed")])
def test_the_offsite_service_is_ended(saver: Host, verb: str, word: str) -> None:
    saver.sh(f"faering fleet {verb} faering-offsite.service")
    assert f"offsite: Nothing is saved off-site, because faering-offsite.service was {word}." in problem_texts(saver)
    assert word in saver.sh("faering offsite show 2>&1")
    saver.sh("faering offsite run; faering status --check")


@pytest.mark.parametrize("path", ["/usr/bin/restic", "/srv/offsite/repository/config"])
def test_what_the_next_run_lacks(saver: Host, path: str) -> None:
    with without(path, saver):
        began = time.monotonic()
        print(wait_for("the failure", lambda: problem_texts(saver), lambda found: "offsite: The last off-site run" in found, SECONDS), time.monotonic() - began)
    saver.sh("faering offsite run; faering status --check")


def test_a_snapshot_from_the_future_is_not_taken_for_the_newest(saver: Host) -> None:
    def last_run() -> int:
        return json.loads(saver.sh("faering offsite show -o json"))["cluster"]["time"]

    set_clock(saver, "+2d")
    wait_for("a run in the future", lambda: last_run() > time.time() + 86400, seconds=SECONDS)
    set_clock(saver, "+0")
    wait_for("a run at the right time", lambda: last_run() < time.time() - 2, seconds=SECONDS)
    assert "in the future" in saver.run("faering", "offsite", "fetch", "/root/fetched").stderr
    saver.sh("faering offsite fetch --at 1s /root/fetched; faering status --check")


def test_pruning_while_the_clock_is_ahead_keeps_the_history(saver: Host) -> None:
    def times() -> set[int]:
        return {one["at"] for one in json.loads(saver.sh("faering offsite list -o json")) if one["kind"] == "backup"}

    cluster = json.loads(saver.sh("faering offsite list -o json"))[0]["cluster"]
    yesterday = int(time.time()) // 86400 * 86400 - 42000  # with the second before it in the same hour
    history, superseded = {yesterday - days * 86400 for days in range(5)}, yesterday - 2 * 86400 - 1
    for at in (*history, superseded):
        saver.sh(f"RESTIC_PASSWORD=secret restic -r /srv/offsite/repository backup -q --host {cluster} --tag faering,kind=backup,at={at} /root/phrase")
    set_clock(saver, "+400d")
    try:
        assert history <= wait_for("a prune in the future", times, lambda found: superseded not in found, SECONDS)
    finally:
        set_clock(saver, "+0")
