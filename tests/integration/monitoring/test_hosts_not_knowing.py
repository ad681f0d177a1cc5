"""Questions fail, records are broken, and a copy loses a file. None of that passes for "all right", and no command hangs."""
import json
import time
from collections.abc import Iterator

import pytest
from copies import SHELF
from fleets import wait_for
from host_clusters import invitation
from host_units import SLEEPER, publish_site, start_service
from hosts import Host, Hosts, needs_hosts
from quick_repositories import repository_script
from statuses import problem_texts

pytestmark = [needs_hosts, pytest.mark.in_order]

SECONDS = 90
NEWER = '{"format":99,"version":99}'


def await_health(host: Host) -> None:
    wait_for("all is well", lambda: problem_texts(host), lambda found: not found, SECONDS)


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """h2 is a worker without secrets."""
    with Hosts(tmp_path_factory.mktemp("not-knowing"), 2) as hosts:
        hosts.power_on()
        host = hosts[0]
        host.ok("faering", "cluster", "init")
        hosts[1].ok("faering", "cluster", *invitation(host, "--worker"))
        publish_site(host, "shop", 8000)
        host.write("/root/offsite.env", "RESTIC_REPOSITORY=/srv/offsite\nRESTIC_PASSWORD=secret\n")
        host.sh(repository_script("/srv/offsite", "secret"))
        host.write("/etc/faering/backup.env", "FAERING_BACKUP_DIRECTORY=/srv\nFAERING_BACKUP_PASSPHRASE_FILE=/root/phrase\n")
        host.sh("echo open sesame >/root/phrase; systemctl enable --now faering-backup.timer; systemctl start faering-backup")
        host.sh("faering offsite set /root/offsite.env --passphrase-file /root/phrase; faering offsite run")
        await_health(host)
        yield hosts


@pytest.mark.parametrize("key, value, wanted", [
    ("backup", "rubbish", "backup: The state of the regular backups is not known: /_faering/backup is not a note"),
    ("backup", NEWER, "backup: The state of the regular backups is not known: /_faering/backup has version 99"),
    ("offsite/settings", "rubbish", "offsite: The state of off-site saving is not known: /_faering/offsite/settings is damaged"),
    ("offsite/settings", NEWER, "offsite: The state of off-site saving is not known: /_faering/offsite/settings has format 99"),
    ("offsite/state/request", "[]", "offsite: The state of off-site saving is not known: /_faering/offsite/state/request is damaged"),
])
def test_a_record_that_cannot_be_read_is_a_problem(hosts: Hosts, key: str, value: str, wanted: str) -> None:
    host, key = hosts[0], f"/_faering/{key}"
    before = host.ok("faering", "store", "get", key).strip()
    host.ok("faering", "store", "set", key, value)
    try:
        assert wanted in problem_texts(host)
        assert value != NEWER or " rm " not in host.sh("faering status")
    finally:
        host.ok("faering", "store", "set", key, before)
    await_health(host)


def test_the_advice_for_damaged_records_works(hosts: Hosts) -> None:
    host = hosts[0]
    for key, command in (("backup", "systemctl start faering-backup"), ("offsite/state/request", "faering offsite run"),
                         ("offsite/settings", "faering offsite set /root/offsite.env --passphrase-file /root/phrase")):
        host.sh(f"faering store set /_faering/{key} rubbish; {command}")
        await_health(host)


def test_an_entrance_that_cannot_be_read_is_a_problem_where_it_may_be_read(hosts: Hosts) -> None:
    voter, worker = hosts
    await_health(worker)
    assert "only a machine with secrets" in worker.sh("faering status")
    (key,) = [key for key in voter.sh("faering store ls -r /_faering/files/entrance").split() if key.endswith("/authority")]
    before = voter.ok("faering", "store", "get", key).strip()
    voter.sh("faering machine allow-secrets h2")
    voter.ok("faering", "store", "set", key, "rubbish")
    try:
        assert key in problem_texts(voter)
        wait_for("the worker says so", lambda: problem_texts(worker), lambda found: "entrance: The state of the entrance is not known" in found, 20)
    finally:
        voter.ok("faering", "store", "set", key, before)
    await_health(voter)


def test_a_systemctl_that_hangs_does_not_stop_fleet(hosts: Hosts) -> None:
    host = hosts[0]
    host.write("/root/hang", "#!/bin/sh\nwhile [ -e /root/hangs ]; do sleep 0.1; done; exit 1\n")
    host.sh("chmod +x /root/hang; touch /root/hangs; mv /usr/bin/systemctl /root/systemctl; cp /root/hang /usr/bin/systemctl")
    try:
        wait_for("the problem", lambda: problem_texts(host), lambda found: "not known whether h1 would make its next regular backup" in found, 30)
        slowest, end = 0.0, time.monotonic() + 6  # longer than fleet keeps systemd's answer
        while time.monotonic() < end:
            slowest = max(slowest, float(host.sh("curl -sf -o /dev/null -w %{time_total} --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/usage")))
        assert slowest < 1  # fleet used to stand for that long
        host.sh("rm /root/hangs")
        assert "is stopped" not in problem_texts(host)
    finally:
        host.sh("rm -f /root/hangs; mv /root/systemctl /usr/bin/systemctl")
    await_health(host)


@pytest.mark.parametrize("verb", ["stop", "unload", "destroy"])
@pytest.mark.parametrize("name, remedy", [("entrance", "fleet start faering-entrance"), ("notify", "notify start"), ("offsite", "offsite run")])
def test_a_command_on_one_of_our_units_ends(hosts: Hosts, name: str, remedy: str, verb: str) -> None:
    host = hosts[0]
    if (name, verb) == ("notify", "stop"):
        host.sh("faering notify add --name nobody http://127.0.0.1:9/")
    said = host.sh(f"timeout 30 faering fleet {verb} faering-{name}.service 2>&1")
    if (name, verb) == ("entrance", "destroy"):
        assert "makes it again" in said
    else:
        print(wait_for("the problem", lambda: problem_texts(host), lambda found: f"{name}: " in found, SECONDS))
        host.sh(f"faering {remedy}")
    await_health(host)


def test_a_copy_that_has_lost_a_file_is_not_taken_for_whole(hosts: Hosts) -> None:
    host = hosts[0]
    host.sh("mkdir /srv/diary; cd /srv/diary; echo one >one; echo two >two; ln two also; ln -s two link; mkfifo pipe")
    start_service(host, "diary", f"{SLEEPER}MachineName=h1\nVolume=/srv/diary\nCopyEvery=1d\nCopyTo=h2\n")
    copy = wait_for("a copy", lambda: next((one["copy"] for one in json.loads(host.sh("faering volume list -o json"))), None), seconds=SECONDS)
    rewind = ("faering", "volume", "rewind", "/srv/diary", "--to", copy["id"], "--yes")
    host.ok(*rewind)
    hosts[1].sh(f"rm {SHELF}/{copy['id']}/data/*/one")
    refused = host.run(*rewind)
    assert refused.returncode == 1 and "has lost 1 of the 3 files of volume /srv/diary" in refused.stderr, refused
    wait_for("the data is put back", lambda: host.run("cat", "/srv/diary/one").stdout == "one\n", seconds=SECONDS)
    wait_for("the volume is ready", lambda: [(one["state"], one["transfers"]) for one in json.loads(host.sh("faering volume list -o json"))],
             lambda found: found == [("ready", [])], SECONDS)

    host.sh("faering fleet stop diary; rm -r /srv/diary; faering fleet start --no-block diary")
    recover = ("faering", "volume", "recover", "/srv/diary", "--from", copy["id"], "--to", "h1", "--yes")
    wait_for("the refusal", lambda: host.run(*recover).stderr, lambda said: "has lost 1 of the 3 files" in said, SECONDS)
    hosts[1].sh(f"touch {SHELF}/{copy['id']}/incomplete")
    host.ok(*recover)
    assert host.sh("ls /srv/diary").split() == ["also", "link", "pipe", "two"]
