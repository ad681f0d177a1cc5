"""faering-update and `faering host` on hosts with systemd; updates.py says what is real in them."""
import json
import re
import subprocess
from collections.abc import Iterator

import pytest
from hosts import NET, Host, needs_hosts, wait_until
from stores import ROOT
from updates import BROKEN_KERNEL, BROKEN_NETWORK, BROKEN_STORE, PUBLISH, SETTINGS, SOUND, UNITS, Site, entries, make_key, make_site, status

pytestmark = needs_hosts
IMAGE_UNITS = ROOT / "image/files/usr/lib/systemd/system"
SEMAPHORE = "/coreos.com/updateengine/rebootlock/semaphore"


@pytest.fixture(name="site")
def site_fixture(tmp_path) -> Iterator[Site]:
    with make_site(tmp_path) as site:
        yield site


def refused(host: Host, *words: str) -> str:
    done = host.run("faering", "host", *words)
    assert done.returncode == 1, done
    return done.stderr


def update(*hosts: Host) -> None:
    for host in hosts:
        assert "is installed" in host.ok("faering", "host", "update")


def outcomes(host: Host) -> dict[int, str]:
    return {one["version"]: one["outcome"] for one in status(host)["versions"]}


def start_hosts(site: Site, *cloud_configs: str) -> list[Host]:
    """After their first look at the server they install only when the test says so."""
    hosts = [site.add(text) for text in cloud_configs]
    for host in hosts:
        site.until("the server was asked", lambda host=host: "up to date" in host.read("/run/faering/update/download"))
        host.wait_booted()
        host.ok("systemctl", "disable", "--now", "update-engine")
        host.write(f"{UNITS}/update-engine.service.d/off.conf", "[Unit]\nConditionPathExists=/none\n")
    site.boots.clear()
    return hosts


def join(host: Host, founder: Host, *options: str) -> None:
    token = re.search(r"FJ1-\S+", founder.ok("faering", "cluster", "token", *options))[0]
    host.ok("faering", "cluster", "join", founder.address, token)


def fleet_state(host: Host) -> str:
    answer = host.run("curl", "-sf", "--unix-socket", "/run/faering/fleet.sock", "http://fleet/faering/v1/machines/self").stdout
    return json.loads(answer)["state"] if answer else ""


def fleetlock(host: Host, path: str, client: str = "zincati", group: str = "default") -> str:
    """The kind of error; empty: success."""
    body = json.dumps({"client_params": {"id": client, "group": group}})
    answer = host.ok("curl", "-sS", "-w", "%{http_code}", "-H", "fleet-lock-protocol: true", "-d", body, f"http://127.0.0.1:2373/v1/{path}")
    kind = json.loads(answer[:-3]).get("kind", "")
    assert answer.endswith("200") == (not kind)
    return kind


def test_only_what_is_signed_and_whole_is_installed(site):
    host, = start_hosts(site, "    reboot-strategy: off\n")
    manifest, usr = site.published / "manifest", site.published / "faering_2.usr"
    site.publish(2, key=make_key(site.folder / "stranger.pem"))
    assert "matches none of this image's keys" in refused(host, "update")
    site.publish(2, SOUND, "--architecture", "other")
    manifest.write_text((site.folder / "www/other/manifest").read_text())
    assert "version 2 for other" in refused(host, "update")
    site.publish(2, SOUND, "--key", str(site.keys[0]), key=site.folder / "stranger.pem")  # one known key of two is enough
    for text, why in (("soumd", "is damaged"), ("sou", "is damaged"), ("sound and more", "is larger")):
        usr.write_text(text)
        assert why in refused(host, "update")
    usr.write_text(SOUND)

    for settings, why in (("", "FAERING_UPDATE_CA_FILE"), ("SERVER=disabled", "no server is set"), ("FAERING_UPDATE_POLL=soon", "update.env"),
                          (SETTINGS + "GROUP=beta", "/beta/")):
        host.write("/etc/faering/update.env", settings)
        assert why in refused(host, "update")
    host.write("/etc/faering/update.env", "SERVER=https://public.update.core-os.net/v1/update/")
    assert "CoreOS's old one, so nothing updates" in host.ok("faering", "host", "status")
    host.write("/etc/faering/update.env", SETTINGS)
    host.write("/var/lib/faering/update/history.json", '{"format": 2}')
    assert "history.json: it has format 2" in refused(host, "update")
    host.sh("mount -t tmpfs -o size=1m tmpfs /var/lib/faering/update")
    assert "not enough space" in refused(host, "update")
    assert "no version before 1" in refused(host, "rollback")
    assert entries(host) == ["1"]

    host.sh("mount -o remount,size=100m /var/lib/faering/update")
    site.publish(3, SOUND, "--needs", "2")
    site.publish(4)
    update(host, host)
    assert entries(host) == ["1", "2+2-0"] and host.read("/boot/installed") == "2\n"
    assert host.sh("ls /var/lib/faering/update").split() == ["history.json", "reserve"]
    assert "locksmithd.service does not run" in status(host)["reboot"]
    said = host.sh("chmod 700 /boot; setpriv --reuid=nobody faering host status")
    assert "Version:   1\n" in said and "Permission denied; use sudo" in said

    # As if it had booted version 2, and that had filled the disk.
    host.sh("""cd /boot/EFI/Linux; mv faering_2+2-0.efi faering_2.efi; sed -i s/VERSION=1/VERSION=2/ /usr/lib/os-release
        mount -o remount,size=1m /var/lib/faering/update; head -c 2M /dev/zero >/var/lib/faering/update/filler || true""")
    assert "starts version 1" in host.ok("faering", "host", "rollback")
    assert outcomes(host) == {2: "rolled-back"} and "a rollback waits" in refused(host, "update")

    host.write("/usr/lib/os-release", "ID=debian\n")  # plain Debian
    host.sh(f"""rm -r {UNITS}/update-engine.service.d {UNITS}/faering-boot-check.service.d /run/systemd/system/locksmithd.service
        systemctl daemon-reload; systemctl restart update-engine locksmithd faering-boot-check""")
    for unit in ("update-engine", "locksmithd", "faering-boot-check"):
        assert host.show(unit, "ActiveState", "ConditionResult") == {"ActiveState": "inactive", "ConditionResult": "no"}
    assert "nothing to do" in host.run("faering-update", "reboot").stderr
    assert "package manager" in refused(host, "update") and status(host)["version"] is None


def test_publishing_refuses_what_would_mislead_machines(tmp_path):
    key = make_key(tmp_path / "key.pem")

    def publish(version: int, text: str, *options: str) -> str:
        for kind in ("usr", "efi"):
            (tmp_path / f"faering_{version}.{kind}").write_text(text)
        done = subprocess.run([*PUBLISH, "--key", key, "--version", str(version), *options, tmp_path, tmp_path / "www"],
                              capture_output=True, text=True, check=False)
        assert (done.returncode != 0) == bool(done.stderr)
        return done.stderr

    assert publish(5, "a") == ""
    assert "other contents" in publish(5, "b")
    assert "no machine installs a lower one" in publish(4, "a")
    assert "not an earlier version" in publish(6, "a", "--needs", "4")
    assert "cannot read a private Ed25519 key" in publish(6, "a", "--key", str(tmp_path / "faering_5.usr"))
    assert "published directory" in publish(6, "a", "--key", str(tmp_path / "www/key.pem"))
    assert not list(tmp_path.glob("www/*/faering_6*"))


@pytest.mark.variant
def test_a_single_machine_updates_in_its_window_and_falls_back(site):
    site.publish(2)
    in_three_days = subprocess.check_output(["date", "-d", "3 days", "+%a %H:%M"], text=True, env={"LC_ALL": "C"}).strip()
    host = site.add(f"    reboot-strategy: best-effort\n  locksmith:\n    window-start: {in_three_days}\n    window-length: 1h\n")
    site.until_says(host, "version 2 waits: the reboot window is closed")
    assert f"{in_three_days} for 1h" in host.ok("faering", "host", "status")
    host.write(f"{UNITS}/locksmithd.service.d/90-window.conf", "[Service]\nEnvironment=REBOOT_WINDOW_LENGTH=120h\n")
    host.sh("systemctl daemon-reload; systemctl restart locksmithd")
    site.until_rests(host, 2, ["1", "2"])

    site.publish(3, BROKEN_KERNEL)
    update(host)
    site.until_rests(host, 2, ["2", "3+0-2"])
    assert "is not installed again" in refused(host, "update", "--allow", "3")

    site.publish(4, BROKEN_NETWORK)
    update(host)
    site.until_rests(host, 2, ["2", "4+0-0"])
    assert outcomes(host) == {3: "bad", 4: "untried"}
    host.write("/boot/slot_4", SOUND)  # it was the switch
    host.replace("/etc/faering/update.env", SETTINGS + "FAERING_UPDATE_RETRY_TIME=1ms\n")
    site.until_rests(host, 4, ["2", "4"])
    assert [version for _, version in site.boots] == [1, 2, 3, 3, 2, 4, 2, 4]
    assert host.read("/boot/installed").split() == ["2", "3", "4"] and outcomes(host) == {3: "bad"}


@pytest.mark.variant
def test_an_engine_that_only_its_socket_starts_is_tried(site):
    (host,) = start_hosts(site, "    reboot-strategy: reboot\n")
    host.write(f"{UNITS}/docker.socket", (IMAGE_UNITS / "docker.socket").read_text().replace("SocketGroup=docker", ""))
    host.sh("systemctl daemon-reload; systemctl enable --now docker.socket; curl -sf --unix-socket /run/docker.sock http://engine/_ping")
    site.publish(2)
    update(host)
    site.until_rests(host, 2, ["1", "2"])
    assert host.is_active("faering-containers")

    host.ok("systemctl", "disable", "docker.socket")
    site.publish(3, "sound, with a short trial")
    update(host)
    site.until_rests(host, 2, ["2", "3+0-0"])
    assert "faering-containers.service ran before the reboot and was not started" in host.ok("faering", "host", "status")


@pytest.mark.variant
def test_a_voter_a_copy_and_a_worker_drain_and_reboot_in_turn(site):
    voter, copy, worker = hosts = start_hosts(site, "", "", "")
    voter.ok("faering", "cluster", "init")
    join(copy, voter)
    join(worker, voter, "--worker")
    wait_until("all are in fleet", lambda: voter.run("fleetctl", "list-machines").stdout.count(NET) == 3)
    unit = "[Service]\nExecStart=/bin/sleep infinity\nExecStop=/bin/sh -c 'until [ -e {} ]; do sleep 0.1; done'\nTimeoutStopSec=1h\n"
    voter.write("/root/slow.service", unit.format("/root/may-end"))
    voter.write("/root/pinned.service", unit.format("/never") + f"[X-Fleet]\nMachineID={worker.id}\n")
    voter.sh("faering fleet cordon h1 h2; faering fleet start /root/slow.service /root/pinned.service; faering fleet uncordon h1 h2")
    voter.ok("etcdctl", "set", "/data", "of version 1")
    worker.replace("/etc/faering/update.env", SETTINGS + "FAERING_UPDATE_STOP_TIMEOUT=500ms\n")

    site.publish(2)
    update(worker)
    wait_until("the unit has moved, and is ending", lambda: worker.show("slow", "ActiveState") == {"ActiveState": "deactivating"})
    worker.ok("systemctl", "stop", "locksmithd")  # calls it off
    assert status(voter)["holders"] == {} and fleet_state(worker) == "active" and "locksmithd" not in worker.failed_units()
    worker.ok("systemctl", "start", "locksmithd")
    wait_until("it drains again", lambda: fleet_state(worker) == "draining")
    update(voter, copy)
    for host in (voter, copy):
        site.until_says(host, "h3 holds the reboot lock")
    voter.ok("faering", "fleet", "cordon", "h3")
    assert "draining" in status(worker)["reboot"] and worker.is_active("pinned") and not site.boots

    for host in hosts:
        host.write("/root/may-end", "")
    for count in (1, 2, 3):  # in the order in which they get the lock
        site.until(f"{count} hosts have rebooted", lambda count=count: len(site.boots) >= count)
    for host in hosts:
        site.until_rests(host, 2, ["1", "2"])
    assert site.boots[0] == ("h3", 2) and len(site.boots) == 3
    wait_until("only the cordon of a person is left", lambda: [fleet_state(host) for host in hosts] == ["active", "active", "cordoned"])

    voter.ok("etcdctl", "set", "/more", "of version 2")
    voter.ok("faering", "host", "rollback")
    site.until_rests(voter, 1, ["1", "2+0-0"])
    assert voter.sh("etcdctl get /data; etcdctl get /more") == "of version 1\nof version 2\n"
    assert "a rollback was ordered" in refused(voter, "update")
    assert status(voter)["holders"] == {} and status(voter)["failed"] == {}


def etcd2(number: int) -> str:
    members = ",".join(f"h{i}=http://{NET}.1{i}:2380" for i in (1, 2, 3))
    return f"""    reboot-strategy: etcd-lock
  etcd2:
    name: h{number}
    initial-cluster: {members}
    initial-advertise-peer-urls: http://{NET}.1{number}:2380
    listen-peer-urls: http://{NET}.1{number}:2380
    advertise-client-urls: http://{"127.0.0.1" if number == 2 else f"{NET}.1{number}"}:2379
    listen-client-urls: http://0.0.0.0:2379
  units:
    - {{name: etcd2.service, command: start}}
    - {{name: faering-fleetlock.service, command: start}}
"""


@pytest.mark.variant
def test_three_voters_keep_their_majority_and_learn_from_a_failure(site):
    one, two, three = hosts = start_hosts(site, etcd2(1), etcd2(2), etcd2(3))
    for host in hosts:
        site.until_says(host, "no reboot is needed")
        wait_until("FleetLock is served", lambda host=host: host.is_active("faering-fleetlock"))
    assert fleetlock(one, "pre-reboot") == "" and fleetlock(one, "pre-reboot") == ""
    assert fleetlock(two, "steady-state", client=one.id) == ""  # which is not its to release
    assert fleetlock(two, "pre-reboot", client=one.id) == fleetlock(two, "pre-reboot", group="other") == "lock_held"
    assert json.loads(two.ok("etcdctl", "get", "--quorum", SEMAPHORE))["holders"] == [one.id]
    assert "only served by HTTP on loopback" in one.run("faering-update", "fleetlock", f"--listen=http://{one.address}:2373").stderr
    assert "no machine \"h2\"" in refused(three, "unlock", "h2")
    three.ok("faering", "host", "unlock", "h1")
    assert fleetlock(two, "pre-reboot") == "" and fleetlock(two, "steady-state") == "" and status(one)["holders"] == {}

    one.ok("etcdctl", "set", SEMAPHORE, '{"semaphore":0,"max":1,"holders":["69d27b35"]}')  # as locksmith writes it
    one.ok("etcdctl", "set", "/data", "kept")
    site.publish(2, BROKEN_STORE)
    for host in hosts:
        host.ok("ip", "route", "del", "default")  # members are the only contact
    update(one, two)
    site.until_says(one, "69d27b35 holds the reboot lock")
    three.ok("systemctl", "stop", "etcd2")
    for host in (one, two):
        site.until_says(host, "only 1 of 3 voters would be left")
    one.ok("faering", "host", "unlock", "69d2")
    assert fleetlock(one, "pre-reboot") == "no_majority" and not site.boots
    three.ok("systemctl", "start", "etcd2")

    site.until("one has tried it", lambda: site.boots)
    first, second = (one, two) if site.boots[0][0] == "h1" else (two, one)
    site.until_rests(first, 1, ["1", "2+0-1"])
    site.until_rests(second, 1, ["1", "2+0-0"])
    assert "failed on another machine" in refused(three, "update") and entries(three) == ["1"]
    assert f"version 2 failed on {first.name}: faering-store.service does not" in three.ok("faering", "host", "status")
    assert first.ok("etcdctl", "get", "/data") == "kept\n"

    second.write("/boot/slot_2", SOUND)  # it was that machine's hardware
    assert "is not installed again" in refused(first, "update", "--allow", "2")
    site.until_rests(second, 2, ["1", "2"])
    assert site.boots == [(first.name, 2), (first.name, 1), (second.name, 2)]

    three.sh("etcdctl user add 'root:a $b'; etcdctl auth enable; etcdctl -u 'root:a $b' role revoke guest --path '/*' --rw")
    assert "the store refuses access" in wait_until("its own store has the change", lambda: status(three).get("problems"))[0]
    three.write(f"{UNITS}/locksmithd.service.d/user.conf", '[Service]\nEnvironment=LOCKSMITHD_ETCD_USERNAME=root "LOCKSMITHD_ETCD_PASSWORD=a $b"\n')
    three.ok("systemctl", "daemon-reload")
    assert status(three)["holders"] == {}
