"""Data of released versions (tests/upgrade) opens whole."""
import json
import platform
import re
import socket
import subprocess
import tarfile
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

import pytest
from engines import WAIT_SECONDS, Engine
from fleets import Machine, wait_for
from hosts import Host, needs_hosts, wait_until
from stores import BUILD, ROOT, Store, free_ports
from updates import Site, entries, make_site, status

DATA = ROOT / "tests/upgrade"
SECOND = DATA / "1e49889"

# ---- 0.1.0 ----


def unpack(name: str, to: Path) -> Path:
    with tarfile.open(DATA / f"{name}.tar.gz") as archive:
        archive.extractall(to)
    return to / name


def start_store(tmp_path: Path) -> Store:
    client, peer = free_ports(2)
    store = Store(tmp_path, "old", client, peer, f"old=http://127.0.0.1:{peer}", [], False)
    store.data = unpack("store", tmp_path)
    store.command[store.command.index("--data-dir") + 1] = str(store.data)
    store.start()
    store.wait_ready()
    return store


def without_ttl(value: object) -> object:
    if isinstance(value, dict):
        return {key: without_ttl(entry) for key, entry in value.items() if key != "ttl"}
    return [without_ttl(entry) for entry in value] if isinstance(value, list) else value


def test_the_store(tmp_path: Path) -> None:
    store = start_store(tmp_path)
    try:
        keys = store.request("GET", "/v2/keys/?recursive=true&sorted=true")[2]
        assert without_ttl(keys) == without_ttl(json.loads((DATA / "keys.json").read_text()))
        assert store.request("GET", "/v2/keys/_hidden/x")[2]["node"]["value"] == "secret"
        assert store.request("GET", "/v2/auth/users")[2]["users"][0]["user"] == "root"
        assert store.request("PUT", "/v2/keys/new", {"value": "1"})[0] == 201
        assert store.terminate() == 0
        store.start()
        store.wait_ready()
        assert store.request("GET", "/v2/keys/new")[2]["node"]["value"] == "1"
    finally:
        store.terminate()


def test_fleet(tmp_path: Path) -> None:
    """Its units are in the store, its own name in a folder."""
    store = start_store(tmp_path)
    machine = Machine(tmp_path, 1, store.url, 10, supervisor="fake")
    machine.state = unpack("fleet", tmp_path)
    machine.id = "1111111111111111aaaaaaaaaaaaaaaa"
    for option, value in (("--state-dir", str(machine.state)), ("--machine-id", machine.id)):
        machine.command[machine.command.index(option) + 1] = value
    machine.start()
    try:
        wait_for("the unit runs again", lambda: machine.units() if machine.socket.exists() else {},
                 lambda units: units == {"web@1.service": (machine.id, "active")})
        assert "a page" in machine.ok("cat", "web@1.service")
    finally:
        machine.stop()
        store.terminate()


def test_containers_and_images(tmp_path: Path) -> None:
    with Engine(tmp_path) as engine:
        engine.stop()
        current, engine.state = engine.state, unpack("containers", tmp_path)
        engine.start()
        assert [row["RepoTags"] for row in engine.json("GET", "/images/json")] == [["small:1"]]
        found = engine.json("GET", "/containers/stopped/json")
        assert (found["State"]["Status"], found["Config"]["Env"][0], found["Config"]["Labels"]) == ("created", "A=1", {"x": "y"})
        assert engine.json("GET", "/volumes/kept")["Name"] == "kept"
        engine.stop()
        engine.state = current
        engine.start()


def test_boot(tmp_path: Path) -> None:
    with tarfile.open(DATA / "boot.tar.gz") as archive:
        archive.extractall(tmp_path)
    command = [str(BUILD / "src/cli/faering"), "boot", "status", "--root", str(tmp_path)]
    done = subprocess.run(command, capture_output=True, text=True, check=True)
    assert "applied" in done.stdout and "cc.yml" in done.stdout


# ---- 0.2.0: one machine boots with this build, and with the files that 1e49889 left ----

def unpack_second(name: str, to: Path) -> None:
    subprocess.run(["tar", "-C", to, "--numeric-owner", "-xf", SECOND / f"{name}.tar.gz"], check=True)


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with make_site(tmp_path_factory.mktemp("upgrade")) as site:
        yield site


@pytest.fixture(scope="module", name="host")
def host_fixture(site: Site) -> Host:
    with mock.patch.object(site, "boot"):  # not before it has its files
        host = site.add()
    unpack_second("machine", host.root)
    # The user of the store may have had another number there.
    host.write("/etc/tmpfiles.d/upgrade.conf", "Z /var/lib/faering/store - faering-store faering-store\n"
                                               "z /etc/faering/cluster/machine-key.pem - - faering-store\n")
    host.enable("faering-store", "faering-fleet", "faering-join", "faering-containers")
    site.boot(host)
    host.wait_booted()
    wait_until("the store has a leader", lambda: host.run("etcdctl", "ls", "--quorum").returncode == 0)
    return host


def ask(host: Host, target: str) -> dict:
    return json.loads(host.ok("curl", "-sSf", "--unix-socket", "/run/faering/store/client.sock", f"http://store{target}"))


@needs_hosts
def test_0_2_store_members_and_guard(host: Host) -> None:
    keys = ask(host, "/v2/keys/app?recursive=true&sorted=true&quorum=true")
    assert without_ttl(keys) == without_ttl(json.loads((SECOND / "keys.json").read_text()))
    assert host.ok("etcdctl", "get", "/_hidden/x") == "secret\n"
    assert [role["role"] for role in ask(host, "/v2/auth/users/anna")["roles"]] == ["reader"]
    assert ask(host, "/v2/auth/roles/reader")["permissions"]["kv"]["read"] == ["/app/*"]
    swap = ask(host, "/v2/keys/app/swapped")["node"]["modifiedIndex"]
    assert ask(host, f"/v2/keys/app?wait=true&recursive=true&waitIndex={swap}")["action"] == "compareAndSwap"
    view = json.loads(host.sh(f"cd /etc/faering/cluster; curl -sSf --cacert ca.pem --cert machine.pem --key machine-key.pem "
                              f"https://{host.address}:2380/faering/v1/members"))
    assert (view["level"], len(view["removed"]), [(one["name"], one["standby"]) for one in view["members"]]) == (2, 4, [("h1", False)])
    for key in ("_coreos.com/fleet", "mine/fleet"):
        assert host.sh(f"setpriv --reuid 65534 curl -s -o /dev/null -w '%{{http_code}}' 127.0.0.1:2379/v2/keys/{key}") == "401"


@needs_hosts
def test_0_2_fleet(host: Host) -> None:
    for unit in ("web@1", "everywhere"):
        wait_until(f"{unit} runs again", lambda unit=unit: host.is_active(unit))
    assert host.show("web@1", "Description") == {"Description": "a newer page"}
    assert host.ok("fleetctl", "list-unit-files", "--no-legend", "--fields", "unit,dstate").split() == [
        "everywhere.service", "launched", "idle.service", "inactive", "web@.service", "inactive", "web@1.service", "launched"]
    assert "cordoned" in host.ok("curl", "-sSf", "--unix-socket", "/run/faering/fleet.sock", "http://fleet/faering/v1/machines/self")


@needs_hosts
def test_0_2_containers_and_images(host: Host) -> None:
    assert sorted(host.ok("docker", "images", "--format", "{{.Repository}}:{{.Tag}}").split()) == ["built:1", "committed:1", "small:1"]
    stopped, exited, running = json.loads(host.ok("docker", "inspect", "stopped", "exited", "running"))
    assert (stopped["State"]["Status"], stopped["Config"]["Labels"]) == ("created", {"x": "y"}) and "A=1" in stopped["Config"]["Env"]
    assert (exited["State"]["ExitCode"], running["State"]["ExitCode"]) == (3, 137)
    assert "other" in exited["NetworkSettings"]["Networks"]["apps"]["Aliases"]
    assert exited["HostConfig"]["PortBindings"]["80/tcp"][0]["HostPort"] == "8080"
    assert host.ok("docker", "network", "inspect", "-f", "{{.Labels.for}} {{(index .IPAM.Config 0).Subnet}}", "apps") == "apps 172.30.0.0/24\n"
    assert host.ok("docker", "volume", "inspect", "-f", "{{.Labels.for}}", "kept") == "data\n"
    assert host.run("docker", "start", "-a", "exited").returncode == 3
    logs = host.run("docker", "logs", "exited")
    assert (logs.stdout, logs.stderr) == ("out\nout\n", "err\nerr\n")
    assert host.sh("docker run --rm --network none -v kept:/data -v /bin/busybox:/busybox:ro committed:1 "
                   "/busybox sh -c 'echo $BUILT; /busybox cat /hello /added /data/runs; [ ! -e /doomed ]'") == "yes\nhello\nadded\nrun\nrun\n"


@needs_hosts
def test_0_2_boot_does_not_repeat_what_is_done_once(host: Host, tmp_path: Path) -> None:
    assert json.loads(host.ok("faering", "boot", "status", "-o", "json"))["outcome"] == "applied"
    assert "touch /root/ran" in host.read("/usr/share/oem/cloud-config.yml") and not host.path("/root/ran").exists()
    unpack_second("machine", tmp_path)  # the boot has replaced the state
    said = subprocess.check_output([BUILD / "src/cli/faering", "boot", "status", "--root", tmp_path], text=True)
    assert "applied" in said and "/usr/share/oem/cloud-config.yml" in said


@needs_hosts
def test_0_2_update_records_and_manifest(site: Site, host: Host) -> None:
    found = status(host)
    assert [(one["version"], one["outcome"]) for one in found["versions"]] == [(2, "bad")]
    assert (found["failed"], list(found["holders"].values())) == ({"2": "h1: it did not finish booting"}, ["h3"])
    if platform.machine() == "x86_64":  # the manifest names it
        unpack_second("published", site.folder)
        host.ok("systemctl", "restart", "update-engine")
        wait_until("version 3 is installed", lambda: "3+2-0" in entries(host))
        site.until_says(host, "h3 holds the reboot lock")


@needs_hosts
@pytest.mark.variant
def test_0_2_cluster_admits_a_machine(site: Site, host: Host) -> None:
    token = re.findall(r"FJ1-\S+", host.ok("faering", "cluster", "token", "--worker"))[0]
    new = site.hosts.add()
    new.power_on()
    assert "another machine of the cluster is called h3" in new.run("faering", "cluster", "join", "--name", "h3", host.address, token).stderr
    new.ok("faering", "cluster", "join", "--name", "new", host.address, token)
    wait_until("it reads the store", lambda: new.run("etcdctl", "--no-sync", "get", "/app/plain").stdout == "value\n")
    new.pull_plug()


@needs_hosts
@pytest.mark.variant
def test_0_2_backup_is_restored(site: Site, host: Host) -> None:
    new = site.hosts.add()
    new.power_on()
    new.path("/root/cluster.backup").write_bytes(host.path("/root/cluster.backup").read_bytes())
    new.sh("echo passphrase >/root/passphrase; faering restore --passphrase-file /root/passphrase /root/cluster.backup")
    assert new.sh("etcdctl get /app/text; etcdctl get /_hidden/x") == 'größer & "quoted"\nsecret\n'
    assert [role["role"] for role in ask(new, "/v2/auth/users/anna")["roles"]] == ["reader"]
    assert new.read("/etc/faering/cluster/ca.pem") == host.read("/etc/faering/cluster/ca.pem")
    wait_until("its units run", lambda: new.is_active("web@1"))
    new.pull_plug()


@pytest.mark.parametrize("name, line, told", [
    ("root/cluster.backup", "\ufeffpassphrase\r\n".encode(), ""),
    pytest.param("windows.backup", "\ufeffpassphrase\r\n".encode(), "", marks=pytest.mark.variant),
    pytest.param("windows.backup", b"other\r\n", "wrong passphrase", marks=pytest.mark.variant),
    pytest.param("root/cluster.backup", "passphrase\r\n".encode("utf-16"), "", marks=pytest.mark.variant)])
def test_0_2_backup_with_a_passphrase_file_from_windows(tmp_path: Path, name: str, line: bytes, told: str) -> None:
    unpack_second("machine", tmp_path)
    (tmp_path / "passphrase").write_bytes(line)
    backup = (SECOND if name == "windows.backup" else tmp_path) / name
    done = subprocess.run([BUILD / "src/cli/faering", "restore", "--check", "--passphrase-file", tmp_path / "passphrase", "-"],
                          input=backup.read_bytes(), capture_output=True, timeout=WAIT_SECONDS, check=False)
    assert done.returncode == (1 if told else 0) and told in done.stderr.decode(), done.stderr


def test_0_2_kept_clients(tmp_path: Path) -> None:
    """The test plays both clients, and the shim of the attached one."""
    waits, attached = (text.encode("latin-1") for text in json.loads((SECOND / "kept-clients.json").read_text()))
    (waiter, waiter_end), (client, client_end), (shim, shim_end) = (socket.socketpair() for _ in range(3))
    writer, kept = socket.socketpair(type=socket.SOCK_SEQPACKET)
    with writer, waiter_end, client_end, shim_end:
        socket.send_fds(writer, [waits], [waiter_end.fileno()])
        socket.send_fds(writer, [attached], [client_end.fileno(), shim_end.fileno()])
    unpack_second("machine", tmp_path)
    with Engine(tmp_path, "--no-bridge") as engine, waiter, client, shim, kept:
        engine.stop()
        command = [str(BUILD / "src/containers/faering-containers"), "--listen", f"unix://{engine.socket}", "--store", "", "--no-bridge",
                   "--state-dir", str(tmp_path / "var/lib/faering/containers")]
        hand_over = 'LISTEN_PID=$$ LISTEN_FDS=1 LISTEN_FDNAMES=kept exec "$@" 3<&0 </dev/null'
        engine.process = subprocess.Popen(engine.inside("sh", "-c", hand_over, "sh", *command), stdin=kept)
        for one in (waiter, client):
            one.settimeout(WAIT_SECONDS)
        frame = b"\1\0\0\0\0\0\0\5hello"
        shim.sendall(frame)
        assert client.makefile("rb").read(len(frame)) == frame
        wait_for("the engine listens", engine.socket.exists)
        assert engine.request("DELETE", "/containers/stopped")[0] == 204
        assert re.fullmatch(rb'[0-9a-f]+\r\n\{.*"StatusCode":0.*\}\n?\r\n0\r\n\r\n', waiter.makefile("rb").read())
