"""Faering's main job on three servers with Debian's own kernel: cgroup v2, the kernel's WireGuard, AppArmor, udev, DHCP, and ufw by the manual's rules.

Each test begins with the snapshot of stock_cluster.py. All times are those of the slow clock. With -s the test prints what setup and deploy say.
"""
import json
import platform
import re
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from debs import packages_of
from faulty_disks import EXT4_IOC_SHUTDOWN, NO_LOG_FLUSH
from firewalls import advised_commands
from stock_cluster import ADDRESS, Cluster, stock_cluster
from stock_guest import SlowGuest

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guests are for x86-64")

VOLUMES = "/var/lib/faering/containers/volumes"
ROWS = f"{VOLUMES}/book_data/_data/rows"
READ_ONLY = f"sync; echo test >/sys/fs/ext4/$(basename $(findmnt -no SOURCE -T {VOLUMES}))/trigger_fs_error"
SHUT_DOWN = f"""perl -e 'open(F, "{VOLUMES}") && ioctl(F, {EXT4_IOC_SHUTDOWN}, $how = pack("I", {NO_LOG_FLUSH})) or die $!'"""
ENFORCED = "faering-default (enforce)"
LABEL = "cat /proc/self/attr/current"
UNLOAD = "printf faering-default >/sys/kernel/security/apparmor/.remove"


@pytest.fixture(scope="module", name="saved")
def saved_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with stock_cluster(tmp_path_factory.mktemp("stock"), packages_of("HEAD")) as cluster:
        cluster.boot()
        cluster.set_up()
        cluster.deploy()
        cluster.save()
        yield cluster


@pytest.fixture(name="cluster")
def cluster_fixture(saved: Cluster) -> Cluster:
    saved.load()
    saved.await_green()
    return saved


def holders(guests: list[SlowGuest]) -> list[SlowGuest]:
    return [guest for guest in guests if guest.sh(f"ip address show to {ADDRESS}")]


def others(cluster: Cluster, one: SlowGuest) -> list[SlowGuest]:
    return [guest for guest in cluster.guests if guest is not one]


def test_each_entrance_serves_behind_ufw_and_through_the_kernels_tunnel(cluster: Cluster):
    for guest in cluster.guests:
        assert cluster.write(guest.name, guest.address).startswith("first "), guest.name
        assert guest.sh("stat -f -c %T /sys/fs/cgroup; cat /sys/module/apparmor/parameters/enabled").split() == ["cgroup2fs", "Y"]
        assert re.search(r"Status: active.*deny \(incoming\)", guest.sh("ufw status verbose"), re.S)
        tunnel = json.loads(guest.sh("curl -fsS --unix-socket /run/faering/containers.sock http://localhost/faering/network"))
        assert tunnel.items() >= {"tunnel": "kernel", "silent": []}.items()
        assert guest.sh("systemctl list-units --failed --plain --no-legend") == ""
    assert {"m1", "m2", "m3"} <= set(cluster.home().sh(f"cat {ROWS}").split())
    assert len(holders(cluster.guests)) == 1


def closed_ports(cluster: Cluster) -> list[dict]:
    return [problem for problem in cluster.ask("status")["problems"] if problem["kind"] == "firewall"]


@pytest.mark.parametrize("number", [1, 3])
def test_a_port_that_ufw_closes_is_named_with_the_command_that_opens_it(cluster: Cluster, number: int):
    guest = cluster.guests[number - 1]
    guest.sh("ufw delete allow 80,443/tcp")
    (problem,) = closed_ports(cluster)
    assert f"The firewall of {guest.name} keeps visitors from the ports 80, 443" in problem["text"]
    assert not cluster.write("refused", guest.address)
    guest.sh(advised_commands(problem["next"])[0])
    assert not closed_ports(cluster) and cluster.write("admitted", guest.address)


def test_a_service_in_the_hosts_network_behind_ufw_is_told_of(cluster: Cluster):
    web = {"build": ".", "command": "httpd -f -p 8123 -h /bin", "init": True, "network_mode": "host", "x-faering": {"machines": ["m3"]}}
    visit = f"curl -fskI --max-time 8 --resolve home.test:443:{cluster.guests[0].address} https://home.test/busybox"
    cluster.sh(f"cp -r book home; echo {shlex.quote(json.dumps({'services': {'web': web}}))} >home/compose.yaml")
    said = cluster.sh("cd home; faering deploy --yes --publish web:8123=home.test 2>&1")
    (problem,) = closed_ports(cluster)
    assert "the port 8123 of web of home on m3" in problem["text"] and f"warning: {problem['text']}" in said
    cluster.guests[2].sh(advised_commands(problem["next"])[0])
    assert not closed_ports(cluster)
    cluster.clock.wait_until("another server's entrance serves it", lambda: cluster.run(visit).returncode == 0)


def test_a_deploy_key_deploys_a_change_and_has_no_shell(cluster: Cluster):
    ssh = "ssh -i key faering-deploy@m3"
    cluster.sh("ssh-keygen -q -t ed25519 -N '' -f key; ssh root@m1 faering app allow book - --name ci <key.pub")
    cluster.sh("cp -r book commit; sed -i 's/EDITION: first/EDITION: second/' commit/compose.yaml")
    assert "book is running" in cluster.sh(f"tar -cC commit . | {ssh} deploy book 2>&1")
    assert cluster.write("pushed").startswith("second ")
    assert "key:ci" in cluster.sh(f"{ssh} versions book")
    assert cluster.run(f"{ssh} id").returncode not in (0, 255)
    cluster.await_green()


def test_after_a_power_cut_the_data_recovers_from_its_copy_and_the_server_returns(cluster: Cluster):
    home = cluster.home()
    assert cluster.write("copied")
    cluster.sh("faering volume copy book_data")
    assert cluster.write("synced")
    home.pull_plug()
    cluster.await_write("recovered")
    heir = cluster.home()
    assert heir is not home and {"first", "copied", "recovered"} <= set(heir.sh(f"cat {ROWS}").split())
    cluster.await_status("book_data was recovered")

    home.power_on()
    home.wait_booted()
    cluster.await_green()
    assert cluster.write("returned", home.address) and cluster.home() is heir
    assert "synced" in home.sh("find /var/lib/faering -name rows -exec cat {} +").split(), "the old data is never deleted"
    assert len(holders(cluster.guests)) == 1


def add_disk(guest: SlowGuest, folder: Path) -> None:
    """An ext4 for its volumes. It is made here, since a minimal Debian 13 has no mkfs.ext4."""
    script = "mkfs.ext4 -q -b 4096 disk 1G >&2; tar -cS disk; rm disk"
    archive = subprocess.run(["sh", "-ec", script], cwd=folder, capture_output=True, check=True).stdout
    guest.sh(f"tar -xC /var; mkdir -p {VOLUMES}; mount -o loop,errors=remount-ro /var/disk {VOLUMES}; chmod 700 {VOLUMES}", archive)


@pytest.mark.parametrize(("disk", "fault"), [("data", "read-only"), ("data", "failed"), ("system", "read-only")])
def test_the_data_leaves_a_server_whose_disk_fails(cluster: Cluster, tmp_path: Path, disk: str, fault: str):
    """Kernels differ in what they show of an ext4 that has stopped writing, and 6.12 refuses reads, too. The data's disk is on Debian 13
    if the data is not there yet."""
    ill = cluster.home()
    if disk == "data":
        ill = others(cluster, ill)[-1]
        add_disk(ill, tmp_path)
        cluster.sh(f"faering volume move book_data {ill.name} --yes")
    else:
        ill.sh("mount -o remount,errors=remount-ro /")  # as Debian's installer sets it
    cluster.await_write("copied")
    cluster.sh("faering volume copy book_data")
    cluster.await_green()
    assert cluster.write("synced")

    ill.sh(f"{READ_ONLY if fault == 'read-only' else SHUT_DOWN}; ! touch {VOLUMES}/file")
    is_readable = "synced" in ill.sh(f"cat {ROWS} || true")
    assert is_readable == (fault == "read-only" and not ill.sh("uname -r").startswith("6.12."))
    cluster.await_status(f"^[^!]*! The disk of {ill.name} has {'become read-only' if is_readable else 'failed'}")
    cluster.await_write("after")
    heir = cluster.home()
    kept = {"first", "copied", "after", *(["synced"] if is_readable else [])}
    assert heir is not ill and kept <= set(heir.sh(f"cat {ROWS}").split())
    assert ("book_data was recovered" in cluster.status()) != is_readable
    assert not re.search(rf"! {ill.name} [^!]*is down", cluster.status())


def test_the_address_moves_when_its_server_loses_power(cluster: Cluster):
    [holder] = holders(cluster.guests)
    holder.pull_plug()
    cluster.await_write("moved")
    assert len(holders(others(cluster, holder))) == 1


def test_the_fence_silences_a_home_that_is_cut_off_before_another_answers(cluster: Cluster):
    """The home itself asks its database all the time, since nobody else can reach it."""
    home = cluster.home()
    address = cluster.write("before").split()[1]
    ask = f"while sleep 1; do curl -fsm 1 http://{address}/cgi-bin/write?inside >/dev/null && date +%s >>/run/confirmed; date +%s >/run/asked; done"
    home.sh("cat >/run/ask; systemd-run -q sh /run/ask", ask.encode())
    cluster.clock.wait_until("the database answers its home", lambda: home.ssh("test -s /run/confirmed").returncode == 0)
    pid = home.sh("docker inspect -f '{{.State.Pid}}' book.db.1")
    offset = cluster.clock.now() - int(home.sh("date +%s"))
    home.sh(f"systemd-run -q sh -c 'while sleep 1 && test -e /proc/{pid}; do date +%s >/run/alive; done'")
    home.set_cable(False)
    cluster.await_write("after")
    succeeded = cluster.clock.now() - offset
    cluster.clock.sleep(10)  # in which the old database must stay silent
    home.set_cable(True)
    confirmed, asked, alive = map(int, home.sh("tail -qn 1 /run/confirmed /run/asked /run/alive").split())
    assert confirmed < succeeded < min(asked, alive), "it has run on, and only the kernel has silenced it"
    cluster.await_green()
    assert cluster.home() is not home and cluster.write("healed", home.address)
    cluster.clock.wait_until("one server has the address", lambda: len(holders(cluster.guests)) == 1)


def test_a_worker_that_is_killed_for_its_memory_is_told_of(cluster: Cluster):
    home = cluster.home()
    assert home.ssh("docker exec book.db.1 dd if=/dev/zero of=/dev/null bs=200M count=1").returncode == 137
    cluster.await_status(f"killed a process of db .*on {home.name} for lack of memory")
    assert cluster.run("faering status --check").returncode == 1
    assert "killed for lack of memory" in cluster.sh("faering app ps book")
    cluster.clock.wait_until("an event tells of it", lambda: "lost a process" in cluster.sh("faering events book"))
    assert home.sh("docker events --since 5m --until 0s --filter event=oom").count("container oom") == 1
    assert home.sh("docker inspect -f '{{.State.Running}} {{.State.OOMKilled}}' book.db.1") == "true true"
    assert cluster.write("alive")
    cluster.sh("faering app restart book db")
    cluster.await_green()


@pytest.mark.parametrize("number", [1, 3])
def test_the_apparmor_profile_is_loaded_again_for_each_kind_of_process(cluster: Cluster, number: int):
    guest = cluster.guests[number - 1]
    guest.sh("mkdir -p bb/bin; cp /bin/busybox bb/bin; for name in sh cat sleep; do ln -s busybox bb/bin/$name; done; tar -cC bb . | docker import - bb")
    assert guest.sh(f"aa-remove-unknown | grep -q faering-default; docker run --rm --network none bb {LABEL}") == ENFORCED

    guest.sh(f"docker run -d --name stays --network none --init --restart always bb sh -c '{LABEL}; exec sleep 100000'")
    assert guest.sh(f"{UNLOAD}; docker exec stays {LABEL}") == ENFORCED
    guest.sh(f"{UNLOAD}; kill -9 $(docker inspect -f '{{{{.State.Pid}}}}' stays)")
    cluster.clock.wait_until("its policy restarts it", lambda: guest.sh("docker logs stays").splitlines() == [ENFORCED] * 2)

    guest.sh(f"{UNLOAD}; docker build -t built -", f"FROM bb\nRUN {LABEL} >/label\n".encode())
    assert guest.sh("docker run --rm --network none built cat /label") == ENFORCED

    guest.sh(f"docker run -d --name checked --network none --init --health-interval 2s --health-cmd '{LABEL} >>/labels' bb sh -c ': >/labels; sleep 100000'")
    guest.sh(UNLOAD)
    cluster.clock.wait_until("a check loads it", lambda: ENFORCED in guest.sh("cat /sys/kernel/security/apparmor/profiles"))
    assert set(guest.sh("docker inspect -f '{{range .State.Health.Log}}{{.ExitCode}} {{end}}' checked").split()) <= {"0"}
    assert guest.sh("journalctl -u faering-containers").count("was unloaded, and is loaded again") == 5
