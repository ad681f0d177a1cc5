"""The packages on Debian's own kernel, with cgroup v2, AppArmor, ufw and firewalld: what the kernel of the testing machine may not be able to show.

The tests run on this machine's release of Debian, and with the same packages on Debian 13.
"""
import contextlib
import json
import platform
import re
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from cluster_engines import WITH_TUN
from debs import packages_of, release
from engines import Engine
from host_images import busybox_archive
from hostimage.common import run
from hostimage.lab import GATEWAY, NET
from pages import all_blocks
from stock_guest import StockGuest, stock_guest

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guest is for x86-64")

PORT = 8000  # at the gateway
# Tells each client the address that it came from.
MIRROR = f"""
import socket
server = socket.create_server(("{GATEWAY}", {PORT}))
print("ready", flush=True)
while True:
    client, (address, _) = server.accept()
    client.sendall(address.encode())
    client.close()
"""
# firewalld's unit is active before it answers.
HAS_ZONE = "firewall-cmd --zone=trusted --query-interface=faering0"
RESET_UFW = "rm -f /etc/ufw/*.rules.*; ufw --force reset"  # ufw names its backups by the second, and overwrites none
OUR_TABLES = "nft --handle list ruleset | grep '^table ip faering.* handle '"
SERVER = "bb sh -c 'mkdir /www; echo page >/www/index.html; httpd -h /www; echo ready; exec sleep 100000'"


@pytest.fixture(name="guest", scope="module", params=sorted({release(), "trixie"}))
def one_machine_cluster(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[StockGuest]:
    """ufw is on before Faering comes, and lets only ssh in."""
    with stock_guest(tmp_path_factory.mktemp("guest"), packages_of("HEAD"), request.param) as guest:
        guest.sh("ufw allow 22/tcp; ufw --force enable")
        guest.sh("DEBIAN_FRONTEND=noninteractive apt-get --yes install /root/*.deb")
        guest.sh("faering cluster init")
        guest.sh("docker import - bb", busybox_archive())
        yield guest


def fetch(guest: StockGuest, port: int) -> str:
    """From outside the guest."""
    return run(*guest.lab.inside("curl", "-sS", "--noproxy", "*", "--max-time", str(guest.lab.seconds), f"http://{guest.address}:{port}/"))


def test_the_machine_is_as_debian_makes_it_and_the_cluster_runs(guest: StockGuest):
    assert guest.sh("dpkg-query -W -f '${db:Status-Status}' linux-image-$(uname -r)") == "installed"
    assert guest.sh("stat -f -c %T /sys/fs/cgroup; cat /sys/module/apparmor/parameters/enabled").split() == ["cgroup2fs", "Y"]
    assert re.search(r"Status: active.*deny \(incoming\).*deny \(routed\)", guest.sh("ufw status verbose"), re.S)
    guest.sh("faering cluster status")
    assert guest.sh("etcdctl set /key value >/dev/null; etcdctl get /key") == "value"
    assert guest.sh("systemctl list-units --failed --plain --no-legend") == ""


def test_a_unit_runs_a_container_and_stops_it(guest: StockGuest):
    unit = "[Service]\nExecStart=/usr/bin/docker run --rm --init --name boxed bb sh -c 'echo hello; exec sleep 100000'\nExecStop=/usr/bin/docker stop boxed\n"
    guest.sh("cat >boxed.service; fleetctl start --no-block boxed.service", unit.encode())
    guest.wait_for("fleetctl journal boxed | grep -q ': hello$'")
    guest.wait_for("fleetctl list-units --no-legend --fields=sub | grep -qx running")
    guest.sh("fleetctl destroy boxed")
    guest.wait_for("names=$(docker ps -aq --filter name=boxed); test -z $names")


def test_a_container_above_its_memory_is_killed(guest: StockGuest):
    fill = "bb busybox dd if=/dev/zero of=/dev/null count=1 bs="
    guest.sh(f"docker run --rm --memory 32m {fill}8M")
    assert guest.ssh(f"docker run --name greedy --memory 32m {fill}64M").returncode == 137
    assert guest.sh("docker inspect -f '{{.State.OOMKilled}}' greedy") == "true"


def test_a_container_gets_no_more_processes_than_its_limit(guest: StockGuest):
    done = guest.ssh("docker run --rm --pids-limit 5 bb sh -c 'for n in 1 2 3 4 5 6; do sleep 100000 & echo $n; done'")
    assert done.stdout.split() == ["1", "2", "3", "4"] and "can't fork" in done.stderr


def test_a_busy_container_is_throttled_and_its_limits_are_changed(guest: StockGuest):
    files = "docker exec busy sh -c 'cd /sys/fs/cgroup; cat cpu.max memory.max pids.max'"
    guest.sh("docker run -d --name busy --cpus 0.2 --memory 32m --pids-limit 50 bb sh -c 'while :; do :; done'")
    try:
        assert guest.sh(files).splitlines() == ["20000 100000", str(32 << 20), "50"]
        guest.wait_for("docker exec busy cat /sys/fs/cgroup/cpu.stat | grep -q '^nr_throttled [1-9]'")
        guest.sh("docker update --cpus 0.3 --memory 48m --pids-limit 60 busy")
        assert guest.sh(files).splitlines() == ["30000 100000", str(48 << 20), "60"]
        assert guest.sh("docker stats --no-stream --format '{{.MemUsage}}' busy").endswith(" / 48MiB")
        assert "Read-only file system" in guest.ssh("docker exec busy sh -c 'echo max >/sys/fs/cgroup/memory.max'").stderr
        guest.sh("docker pause busy; grep -qx 'frozen 1' /sys/fs/cgroup$(cut -d: -f3 /proc/$(docker inspect -f '{{.State.Pid}}' busy)/cgroup)/cgroup.events")
    finally:
        guest.sh("docker rm -f busy")


def test_the_apparmor_profile_is_loaded_and_enforced(guest: StockGuest):
    """The capability allows a mount, so that only the profile can refuse it."""
    mount = "--cap-add SYS_ADMIN bb sh -c 'mkdir /scratch; busybox mount -t tmpfs tmpfs /scratch'"
    assert guest.sh("docker run --rm bb cat /proc/self/attr/current") == "faering-default (enforce)"
    assert "faering-default (enforce)" in guest.sh("cat /sys/kernel/security/apparmor/profiles").splitlines()
    assert "Permission denied" in guest.ssh(f"docker run --rm {mount}").stderr
    guest.sh(f"docker run --rm --security-opt apparmor=unconfined {mount}")


def test_exec_is_confined_and_signals_pass_the_profile(guest: StockGuest):
    guest.sh("""docker run -d --name polite bb sh -c 'trap "exit 9" TERM; echo ready; sleep 100000 & wait'""")
    guest.wait_for("docker logs polite | grep -qx ready")
    assert guest.sh("docker exec polite cat /proc/self/attr/current") == "faering-default (enforce)"
    assert guest.sh("docker kill -s TERM polite >/dev/null; docker wait polite") == "9"


@pytest.mark.parametrize("runtime", ["runc", "crun"])
def test_signals_pass_the_profile_with_no_new_privileges(guest: StockGuest, runtime: str):
    """On Debian 13 such a container also keeps the profile of crun. tini passes each signal on from within."""
    guest.sh(f"echo FAERING_CONTAINERS_RUNTIME={runtime} >/etc/faering/containers.env; docker ps -aq | xargs -r docker rm -f")
    guest.sh("systemctl restart faering-containers")
    script = 'trap "echo heard" USR1; trap "exit 9" TERM; echo ready; while :; do sleep 100000 & wait; done'
    guest.sh(f"docker run -d --name strict --init --security-opt no-new-privileges --cap-add SYS_ADMIN bb sh -c '{script}'")
    guest.wait_for("docker logs strict | grep -qx ready")
    assert "faering-default" in guest.sh("docker exec strict sh -ec 'kill -USR1 1; cat /proc/1/environ >/dev/null; cat /proc/1/attr/current'")
    guest.wait_for("docker logs strict | grep -qx heard")
    assert "Permission denied" in guest.ssh("docker exec strict busybox mount -t tmpfs tmpfs /bin").stderr
    assert guest.sh("docker stop -t 1000 strict >/dev/null; docker wait strict") == "9"


@pytest.mark.parametrize(("network", "port"), [("bridge", 8081), ("own", 8082)])
def test_published_ports_and_outgoing_traffic_pass_ufw(guest: StockGuest, network: str, port: int):
    if network != "bridge":
        guest.sh(f"docker network create {network}")
    guest.sh(f"docker run -d --name web{port} --network {network} -p {port}:80 {SERVER}")
    guest.wait_for(f"docker logs web{port} | grep -qx ready")
    with subprocess.Popen(["nsenter", "-t", str(guest.lab.keeper), "-n", sys.executable, "-c", MIRROR], stdout=subprocess.PIPE, text=True) as mirror:
        try:
            assert mirror.stdout.readline() == "ready\n"
            for change in ("true", "ufw reload"):
                guest.sh(change)
                assert fetch(guest, port) == "page\n"
                assert guest.sh(f"docker exec web{port} busybox nc {GATEWAY} {PORT}") == guest.address
        finally:
            mirror.kill()
    assert guest.sh(f"busybox wget -qO- http://127.0.0.1:{port}/") == "page"


ENGINE = "curl -fsS --unix-socket /run/faering/containers.sock http://localhost/faering/network"


@contextlib.contextmanager
def cluster_network(guest: StockGuest, folder: Path) -> Iterator[Callable[[], None]]:
    """Hand-made documents join the guest with an engine on this machine, which has the second of the manual's addresses. Gives a check."""
    def document(own: int, peers: list[dict]) -> dict:
        members = [{"address": f"10.210.{n}.{last}", "networks": [name], **({"unit": f"{name}.service"} if n == own else {})}
                   for n in (1, 2) for last, name in ((2, "shop"), (3, "blog"))]
        services = [{"address": f"10.210.128.{n}", "network": "shop", "name": f"web{n}", "instances": [f"10.210.{n}.2"]} for n in (1, 2)]
        return {"format": 1, "range": "10.210.0.0/16", "port": 2372, "mtu": 1280, "blocks": [f"10.210.{own}.0/24"], "members": members,
                "services": services, "peers": [{"name": "other", "blocks": [f"10.210.{3 - own}.0/24"], **peer} for peer in peers]}

    def check() -> None:
        guest.lab.wait_until("the guest answers in the tunnel", lambda: not peer.json("GET", "/faering/network")["silent"])
        guest.wait_for("docker exec shop busybox wget -qO- http://web2/large | wc -c | grep -qx 300000")
        assert peer.output("sh", "-c", "wget -qO- http://web1/large | busybox wc -c", host={"NetworkMode": "container:shop"}) == "300000\n"
        assert guest.sh("docker exec shop busybox wget -qO- http://10.210.128.1/; busybox wget -qO- http://10.210.128.2/").split() == ["page", "page"]
        for address in ("10.210.1.2", "10.210.2.2", "10.210.128.2"):
            assert "refused" in guest.ssh(f"docker run --rm --network cluster:blog.service bb busybox wget -qO- http://{address}/").stderr
        assert fetch(guest, 8083) == "page\n"

    server = "mkdir /www; echo page >/www/index.html; busybox head -c 300000 /dev/zero >/www/large; exec httpd -f -h /www"
    wire = f"""{WITH_TUN}; ip link add eth0 type veth peer name peer$$ netns {guest.lab.keeper}
        nsenter -t {guest.lab.keeper} -n ip link set peer$$ master br0 up
        ip address add {NET}.2/24 dev eth0; ip link set eth0 address 02:00:00:00:29:02 up"""
    with Engine(folder, host=wire) as peer:
        key = peer.json("PUT", "/faering/network", document(2, []))["key"]
        peer.start_container("sh", "-c", server, name="shop", host={"NetworkMode": "cluster:shop.service"})
        try:
            answer = guest.sh(f"{ENGINE} -X PUT --data-binary @-", json.dumps(document(1, [{"key": key, "address": f"{NET}.2"}])).encode())
            peer.json("PUT", "/faering/network", document(2, [{"key": json.loads(answer)["key"], "address": guest.address}]))
            guest.sh(f"docker run -d --name shop --network cluster:shop.service -p 8083:80 bb sh -c '{server}'")
            guest.wait_for("busybox wget -qO- http://10.210.1.2/")
            yield check
        finally:
            guest.sh(f"docker rm -f shop; {ENGINE} -X DELETE")


def test_the_cluster_network_with_the_kernels_wireguard_and_ufw(guest: StockGuest, tmp_path: Path):
    assert guest.ssh("systemctl is-active haproxy.service").stdout == "inactive\n"
    guest.sh(f"ufw allow proto udp from {NET}.2 to any port 2372")
    with cluster_network(guest, tmp_path) as check:
        tables = guest.sh(OUR_TABLES)
        for change in ("true", "ufw reload; systemctl restart faering-containers"):
            guest.sh(change)
            check()
        assert guest.sh(OUR_TABLES) == tables, "this kernel and this nftables let the engine rewrite its tables in place"
        assert json.loads(guest.sh(ENGINE)).items() >= {"tunnel": "kernel", "silent": []}.items()
        assert "faering-wg+" in guest.sh("iptables -S INPUT"), "iptables can read our rules"


def knock(guest: StockGuest, source: str, port: int) -> bool:
    """Whether a connection from that address of the switch comes about. Silence is a firewall's only answer, so this needs a time limit."""
    program = f"import socket; socket.create_connection(('{guest.address}', {port}), 5, ('{source}', 0))"
    return subprocess.run(guest.lab.inside(sys.executable, "-c", program), capture_output=True, check=False).returncode == 0


@pytest.mark.parametrize(("firewall", "reload", "off"), [
    ("ufw", "ufw reload", RESET_UFW),
    ("nftables", "nft -f /etc/nftables.conf", "nft flush ruleset"),
    ("firewalld", "systemctl restart firewalld", "systemctl stop firewalld"),
])
def test_the_commands_of_the_manual_for(guest: StockGuest, firewall: str, reload: str, off: str, tmp_path: Path):
    """The switch stands for one of the manual's three machines, for the address that it blocks, and for a stranger."""
    blocked, stranger = f"{NET}.77", f"{NET}.78"
    networks = {"bridge": "", f"{firewall}-own": ""}
    run(*guest.lab.inside("sh", "-ec", f"for address in {blocked} {stranger}; do ip address replace $address/24 dev br0; done"))
    guest.sh(f"{RESET_UFW}; docker ps -aq | xargs -r docker rm -f")
    if firewall == "firewalld":
        guest.sh("systemctl start firewalld")
        guest.wait_for(HAS_ZONE)
    guest.sh(f"docker run -d --name web -p 8080:80 {SERVER}")
    guest.wait_for("docker logs web | grep -qx ready")
    try:
        for block in (block for block in all_blocks("firewall") if block.section == firewall):
            text = "\n".join([command.text for command in block.commands()] or block.lines).replace("203.0.113.7", blocked).replace("10.0.0.", f"{NET}.")
            guest.sh(f"bash -ec {shlex.quote(text)}" if block.commands() else f"echo {shlex.quote(text)} >>{block.file_name()}")
        for name, option in list(networks.items())[1:]:
            guest.sh(f"docker network create {option} {name}")
        for change in ("true", reload):
            guest.sh(change)
            guest.wait_for(HAS_ZONE if firewall == "firewalld" else "true")
            for name in networks:
                gateway = f"$(docker network inspect -f '{{{{(index .IPAM.Config 0).Gateway}}}}' {name})"
                guest.wait_for(f"docker run --rm --network {name} bb busybox wget -qO- http://{gateway}:2379/version | grep -q etcd")
            guest.lab.wait_until("the published port answers", lambda: knock(guest, stranger, 8080))
            assert knock(guest, GATEWAY, 2379) and not knock(guest, stranger, 2379)
            assert firewall == "firewalld" or not knock(guest, blocked, 8080)
        with cluster_network(guest, tmp_path) as check:
            check()
        if firewall == "firewalld":
            guest.sh(f"docker network rm {firewall}-own; docker network prune -f")
            assert guest.sh("firewall-cmd --zone=trusted --list-interfaces") == "faering0"
        assert "cannot let containers" not in guest.sh("journalctl -u faering-containers")
    finally:
        guest.sh(off)
