"""The page about off-site saving does what it says; pages.py tells how it is read. The other tests go on with the restored cluster.

m1 and m2 are the cluster that is lost. m2 and m3 lack restic, as the host image does, and run Debian's program in a container.
"""
import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Host, Hosts, needs_hosts, wait_until
from pages import Command, HostsReader, Reader
from quick_repositories import replace_key
from released_build import LAST_RELEASE, build_release
from stores import ROOT

pytestmark = [needs_hosts, pytest.mark.skipif(not shutil.which("restic"), reason="needs restic"), pytest.mark.in_order]

PASSWORD = "use-a-long-random-password"
RESTIC = f"RESTIC_PASSWORD={PASSWORD} restic --no-cache -r /mnt/offsite/shop"
SHOP = """
x-faering: {copy_every: 1h}
services:
  db:
    build: {dockerfile_inline: "FROM scratch\\nCOPY busybox /bin/sh\\nCOPY busybox /bin/sleep"}
    command: [sh, -c, "trap exit TERM; sleep 86400 & wait"]
    volumes: [rows:/rows]
    healthcheck: {test: [CMD, sleep, "0"], interval: 5s, start_period: 1m, start_interval: 100ms}
volumes:
  rows:
"""
ROWS = "/var/lib/faering/containers/volumes/shop_rows/_data"
FILL = f"""cd {ROWS}; echo row >table; ln table twin; ln -s /etc/passwd link; mkfifo pipe; truncate -s 1M sparse; chown 70:71 table; chmod 2750 table
python3 -c "import os; os.setxattr('table', 'user.a', b'1'); os.setxattr('table', 'trusted.b', b'2')" """
LOOK = f"""cd {ROWS}; stat -c '%N %F %u:%g %a %h %s %y' table twin link pipe sparse; cat table
python3 -c "import os; print(sorted((name, os.getxattr('table', name)) for name in os.listxattr('table')))" """
# It stands in for the image of Docker Hub, which the hosts cannot reach.
INTO_CONTAINER = """mkdir -p /tmp/restic/tmp; cp --parents -L /usr/bin/restic $(ldd /usr/bin/restic | grep -o '/[^ ]*') /tmp/restic
tar -C /tmp/restic -c . | docker import - restic/restic:0.18.0; rm -r /tmp/restic /usr/bin/restic"""
# It comes before restic in the search path. Its first backup takes a lock in the repository, and never ends.
STALLING = """#!/bin/sh
if [ "$2" = backup ]; then
    rm /usr/sbin/restic
    sleep infinity | /usr/bin/restic --no-cache backup --stdin
fi
exec /usr/bin/restic "$@"
"""


def volumes(host: Host) -> dict[str, dict]:
    return {one["name"]: one for one in json.loads(host.ok("faering", "volume", "list", "-o", "json"))}


def snapshots(host: Host, kind: str) -> list[dict]:
    return [one for one in json.loads(host.ok("faering", "offsite", "list", "-o", "json")) if one["kind"] == kind]


def problems(host: Host) -> list[str]:
    return [one["text"] for one in json.loads(host.ok("faering", "status", "-o", "json"))["problems"] if one["kind"] == "offsite"]


def on_screen(host: Host, command: str) -> str:
    """What a person reads who answers no."""
    return " ".join(host.run("sh", "-c", f"echo n | TERM=xterm NO_COLOR=1 script -qc 'faering {command}' /dev/null").stdout.split())


def check_advice_before_the_data_is_back(host: Host) -> None:
    wait_until("the volume waits for the old machines", lambda: volumes(host)["shop_rows"]["state"] == "unconfirmed")
    for command in ("volume recover shop_rows", "volume confirm shop_rows", "volume abandon shop_rows", "volume forget", "offsite run"):
        said = on_screen(host, command)
        assert 'may have a copy of shop_rows. Run "faering offsite restore" first' in said, said
        assert ("!! LOSS" in said) == ("confirm" in command or "abandon" in command), said
    (waiting,) = [one for one in json.loads(host.ok("faering", "status", "-o", "json"))["problems"] if one["kind"] == "waiting"]
    assert re.findall(r'"faering (\w+ \w+)', waiting["text"])[0] == "offsite restore" and "offsite restore" in waiting["next"], waiting


class Survivor(HostsReader):
    """The old machines die when the page turns to a new one."""

    def type(self, command: Command) -> None:
        if command.machine == "m3" and self.hosts[0].leader:
            for host in self.hosts.hosts[:2]:
                host.pull_plug()
            replace_key(self.hosts.binds["/mnt/offsite"] / "shop", PASSWORD)
        if "offsite run --yes" in command.text:
            assert problems(self.hosts[2]) == ["Off-site saving is paused, because this cluster was restored."]
        if "offsite restore" in command.text and command.machine == "m3":
            assert "was restored" in problems(self.hosts[2])[0]
            check_advice_before_the_data_is_back(self.hosts[2])
        if "volume forget" in command.text:
            again = self.hosts[2].ok("faering", "offsite", "restore")
            assert "was not read" in again and "volume recover" in again and "Restored" not in again
            assert "shop_rows" in json.loads(self.hosts[2].ok("faering", "store", "get", "/_faering/offsite/state/restored"))["volumes"]
            assert re.search(r"^shop +shop_rows .* m3$", self.hosts[2].ok("faering", "offsite", "restore", "--all", "--dry-run"), re.M)
            said = on_screen(self.hosts[2], "volume confirm shop_rows")
            assert "volume recover shop_rows" in said and "offsite" not in said, said
            wait_until("the volume advises the recovery", lambda: '"faering volume recover shop_rows"' in volumes(self.hosts[2])["shop_rows"]["why"])
        super().type(command)


class ReaderOfThePast(Reader):
    """Types on one host, with another time for the page's "yesterday", and keeps the last output."""

    def __init__(self, host: Host, time: str):
        super().__init__()
        self.host, self.time, self.printed = host, time, ""

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        done = self.host.run("bash", "-c", script.replace("yesterday 14:00", self.time))
        self.printed = done.stdout
        return done

    def write(self, machine: str, name: str, text: str) -> None:
        self.host.write(name, text)


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    folder = tmp_path_factory.mktemp("offsite")
    (folder / "elsewhere").mkdir()
    with Hosts(folder, 4, binds={"/mnt/offsite": folder / "elsewhere"}) as hosts:
        yield hosts
    shutil.rmtree(folder / "elsewhere")


def test_from_the_repository_to_a_running_application(hosts: Hosts) -> None:
    reader = Survivor(hosts)
    first, second, new = hosts.hosts[:3]
    hosts.power_on()
    for host in (first, new):
        host.write("/srv/passphrase", "open sesame\n")
    second.sh(re.findall(r"faering cluster join .*", first.ok("faering", "cluster", "init"))[0])
    new.sh("systemctl start faering-containers")
    for host in (second, new):
        host.sh(INTO_CONTAINER)
    wait_until("both are up", lambda: first.run("faering", "machine", "list").stdout.count(" up ") == 2)
    first.write("/srv/shop/compose.yaml", SHOP)
    first.sh("cd /srv/shop; cp $(command -v busybox) .; faering deploy --yes")
    home = first if volumes(first)["shop_rows"]["hostname"] == "m1" else second
    home.sh(FILL)
    before = home.sh(LOOK)
    first.ok("faering", "volume", "copy", "shop_rows")

    reader.follow("backups", "Off-site backups")
    new.write("/root/offsite.env", first.read("/root/offsite.env"))
    reader.follow("backups", "Restore without setup")
    assert new.sh(LOOK) == before
    assert problems(new) == []
    wait_until("both new machines have the built image",
               lambda: [set(one["holders"]) for one in json.loads(new.ok("faering", "status", "-o", "json"))["images"]]
               == [{"m3", "m4"}])
    wait_until("no container of restic is left", lambda: new.sh("docker ps -aq -f ancestor=restic/restic:0.18.0") == "")
    assert PASSWORD not in new.sh("faering store ls --recursive /_faering/offsite | xargs -n1 faering store get 2>&1 || true; journalctl")


def test_the_old_cluster_returns_and_saves_under_the_same_name(hosts: Hosts) -> None:
    old, new = hosts[0], hosts[2]
    new.sh("faering volume copy shop_rows; faering offsite run")
    own = snapshots(new, "copy")[0]
    for host in hosts.hosts[:2]:
        host.power_on()
    wait_until("the old cluster makes a copy", lambda: old.run("faering", "volume", "copy", "shop_rows").returncode == 0)
    assert old.run("faering", "offsite", "run").returncode == 1
    assert "Another cluster, on m3," in problems(old)[0] and "If m3 has replaced this cluster" in old.ok("faering", "status")
    done = new.run("faering", "offsite", "run")
    assert done.returncode == 1 and "Another cluster, on m1," in problems(new)[0] and "If m1 is an old server" in done.stderr, done
    assert snapshots(new, "backup")[0]["machine"] == "m3"

    stale = snapshots(new, "copy")[0]
    done = new.run("faering", "offsite", "restore", "shop_rows")
    assert f"--to {own['copy']}" in done.stdout and f"on {stale['machine']}." in done.stderr and f"--writer {stale['writer']}" in done.stderr, done
    assert f"--to {stale['copy']}" in new.ok("faering", "offsite", "restore", "shop_rows", "--writer", str(stale["writer"]))
    new.ok("faering", "volume", "discard", f"{stale['copy']}-offsite", "--yes")
    old.run("faering", "offsite", "run")
    done = new.run("faering", "offsite", "fetch", "/root/stale.backup", "--env-file", "/root/offsite.env")
    assert done.returncode == 0 and "m1 has saved it after the cluster was restored on m3" in done.stderr, done

    for host in hosts.hosts[:2]:
        host.pull_plug()
    new.run("faering", "offsite", "run")
    note = json.loads(new.ok("faering", "offsite", "show", "--json"))["cluster"]
    note["rival"]["seen"] -= 3 * 3600
    new.ok("faering", "store", "set", "/_faering/offsite/state/cluster", json.dumps(note))
    new.sh("faering volume copy shop_rows; faering offsite run")
    assert problems(new) == []
    new.sh("faering offsite set /root/offsite.env; faering offsite run; faering offsite run")
    assert snapshots(new, "backup")[0]["writer"] == own["writer"]


@pytest.mark.full
def test_the_last_release_reads_the_snapshots_of_several_writers(hosts: Hosts) -> None:
    host = hosts[2]
    shutil.copy(build_release(LAST_RELEASE) / "src/cli/faering", host.path("/root/faering"))
    now, before = (json.loads(host.ok(program, "offsite", "list", "-o", "json")) for program in ("faering", "/root/faering"))
    assert len({one["writer"] for one in now}) == 2 and [one["id"] for one in before] == [one["id"] for one in now]
    host.sh("/root/faering offsite fetch /root/earlier.backup --env-file /root/offsite.env; /root/faering offsite run")
    assert snapshots(host, "backup")[0]["writer"] == now[0]["writer"]


def test_a_failure_needs_attention_and_bad_settings_change_nothing(hosts: Hosts) -> None:
    host, repository = hosts[3], hosts.binds["/mnt/offsite"] / "shop"
    host.write("/root/wrong.env", "RESTIC_REPOSITORY=/mnt/offsite/shop\nRESTIC_PASSWORD=guessed\n")
    done = host.run("faering", "offsite", "set", "/root/wrong.env")
    assert done.returncode == 1 and "nothing was changed" in done.stderr and "wrong password" in done.stderr, done.stderr
    assert host.run("faering", "offsite", "set", "/root/wrong.env", "--every", "5").returncode == 2

    (repository / "config").rename(repository / "away")
    done = host.run("faering", "offsite", "run")
    assert done.returncode == 1 and "has failed on" in done.stderr and "config" in done.stderr, done.stderr
    assert problems(host) and host.run("faering", "status", "--check").returncode == 1
    (repository / "away").rename(repository / "config")
    host.ok("faering", "offsite", "run")
    assert problems(host) == []


def test_an_upgrade_restarts_the_service_and_its_run_begins_again(hosts: Hosts) -> None:
    host, locks = hosts[3], hosts.binds["/mnt/offsite"] / "shop/locks"
    host.write("/usr/sbin/restic", STALLING, 0o755)
    host.sh("faering volume copy shop_rows; faering offsite run --no-block")
    wait_until("it saves", lambda: not host.path("/usr/sbin/restic").exists() and host.run("pgrep", "-f", "backup --stdin").returncode == 0
               and any(locks.iterdir()))
    before, copy = host.show("faering-offsite", "InvocationID"), volumes(host)["shop_rows"]["copy"]["id"]
    host.write("/root/postinst", (ROOT / "debian/faering.postinst").read_text())
    host.ok("sh", "/root/postinst", "configure", "0.2.0")
    assert host.show("faering-offsite", "InvocationID") != before
    wait_until("the copy is saved", lambda: f"copy={copy}" in host.sh(f"{RESTIC} --no-lock snapshots"))
    wait_until("no lock is left", lambda: not any(locks.iterdir()))
    assert problems(host) == []
    host.ok("faering", "offsite", "run")  # waits for the voter's prune, which would move the pack that the next test damages


def test_a_restore_reads_the_repository_although_the_cluster_has_the_copy(hosts: Hosts) -> None:
    """m3 runs restic in a container."""
    for host in hosts.hosts[2:4]:
        said = host.ok("faering", "offsite", "restore", "shop_rows")
        assert "was read, and is whole" in said and "Restored" not in said
    said = hosts[3].ok("faering", "offsite", "restore")
    assert "were not read" in said and "Restored" not in said

    blob = hosts[2].sh(f"sha256sum {ROWS}/table").split()[0]
    packs = [json.loads(hosts[3].sh(f"{RESTIC} cat index {name}"))["packs"] for name in hosts[3].sh(f"{RESTIC} list index -q").split()]
    ((name, offset),) = {(pack["id"], one["offset"]) for some in packs for pack in some for one in pack["blobs"] if one["id"] == blob}
    file = hosts.binds["/mnt/offsite"] / "shop/data" / name[:2] / name
    whole = file.read_bytes()
    file.write_bytes(whole[:offset] + bytes([whole[offset] ^ 1]) + whole[offset + 1:])
    try:
        for host in hosts.hosts[2:4]:
            done = host.run("faering", "offsite", "restore", "shop_rows")
            assert done.returncode == 1 and not done.stdout and "cannot be read from the repository" in done.stderr, done
    finally:
        file.write_bytes(whole)


def test_each_machine_does_its_part_of_a_proof(hosts: Hosts) -> None:
    """m4 holds the copy. Then both run restic in a container."""
    voter, holder = hosts.hosts[2:4]
    assert "has passed" in voter.ok("faering", "offsite", "verify")
    holder.sh(f"cp /usr/bin/restic /root/restic; {INTO_CONTAINER}")
    try:
        assert "has passed" in voter.ok("faering", "offsite", "verify") and "has passed" in voter.ok("faering", "offsite", "check")
    finally:
        holder.sh("mv /root/restic /usr/bin/restic")
    assert "The last off-site proof was" in holder.ok("faering", "status")


def test_old_snapshots_go_and_one_volume_comes_back(hosts: Hosts) -> None:
    home, host = hosts[2], hosts[3]
    host.sh(f"{RESTIC} backup /etc/hostname")
    (old,) = snapshots(host, "copy")[:1]
    home.sh(f"echo mistake >{ROWS}/table; faering volume copy shop_rows")
    for copy in volumes(host)["shop_rows"]["copies"]:
        if copy["id"] == old["copy"]:
            host.ok("faering", "volume", "discard", copy["id"], "--yes")
    host.sh("faering store rm /_faering/offsite/state/cluster; faering offsite run")  # it has the time of the last pruning
    assert len(snapshots(host, "backup")) <= 6 and len(snapshots(host, "images")) == 1 and "/etc/hostname" in host.sh(f"{RESTIC} snapshots")
    host.sh(f"{RESTIC} check --read-data")

    at = host.sh(f"date -d @{old['at']} '+%F %T'").strip()
    reader = ReaderOfThePast(host, at)
    reader.follow("backups", "Restore one volume")
    (rewind,) = re.findall(r"faering volume rewind .*", reader.printed)
    host.sh(f"{rewind} --yes")
    assert home.read(f"{ROWS}/table") == "row\n"


def test_a_removed_volume_comes_back(hosts: Hosts) -> None:
    host = hosts[3]
    (old,) = snapshots(host, "copy")[-1:]
    host.sh("faering app remove shop --yes; faering volume remove shop_rows --yes")
    at = host.sh(f"date -d @{old['at']} '+%F %T'").strip()
    (rewind,) = re.findall(r"faering volume rewind .*", host.ok("faering", "offsite", "restore", "shop_rows", "--at", at))
    host.sh(f"{rewind} --yes")
    assert host.read(f"{ROWS}/table") == "row\n" and volumes(host)["shop_rows"]["state"] == "ready"


def test_a_worker_saves_only_with_secrets_and_never_gets_the_passphrase(hosts: Hosts) -> None:
    voter, worker = hosts[2], hosts.add()
    worker.power_on()
    worker.sh(re.findall(r"faering cluster join .*", voter.ok("faering", "cluster", "token", "--worker"))[0])
    voter.write("/root/notes.service", "[Service]\nExecStart=/bin/sh -c 'echo note >/srv/notes/a; exec sleep infinity'\n"
                f"[X-Fleet]\nMachineName=m3\nVolume=/srv/notes\nCopyEvery=1h\nCopyTo={worker.name}\n")
    voter.ok("faering", "fleet", "start", "--yes", "/root/notes.service")
    wait_until("the worker has a copy", lambda: volumes(voter)["/srv/notes"]["copy"])
    done = voter.run("faering", "offsite", "run")
    assert done.returncode == 1 and problems(voter) == [
        f"The copies of /srv/notes are not saved off-site: they are on {worker.name}, which gets no secrets."], done
    voter.sh(f"faering machine allow-secrets {worker.name}; faering offsite run")
    assert any("/srv/notes" in one["volumes"] for one in snapshots(voter, "copy"))
    assert worker.run("grep", "-r", "open sesame", "/run/faering/files").returncode == 1


def test_off_leaves_only_the_repository(hosts: Hosts) -> None:
    host = hosts[3]
    assert host.run("faering", "offsite", "off").returncode == 1
    host.ok("faering", "offsite", "off", "--yes")
    assert "offsite" not in host.sh("faering files list; faering fleet list-unit-files") and problems(host) == []
    assert json.loads(host.ok("faering", "offsite", "show", "--json"))["on"] is False
    assert Path(hosts.binds["/mnt/offsite"], "shop/config").exists()
