"""The entrance leaves sshd's ports alone. The host has Debian's own units for sshd."""
from collections.abc import Iterator

import pytest
from fleets import wait_for
from hosts import Host, Hosts, needs_hosts, run
from released_build import build_release
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.in_order]

SECONDS = 120


def owner(host: Host, port: int) -> str:
    return host.sh(f"ss -Hltnp 'sport = :{port}'").partition('"')[2].partition('"')[0]


def await_owners(host: Host, owners: dict[int, str]) -> None:
    wait_for(f"the ports belong to {owners}", lambda: {port: owner(host, port) for port in owners}, lambda found: found == owners, SECONDS)


def await_status(host: Host, text: str) -> None:
    wait_for(text, lambda: host.sh("faering status -o json"), lambda status: text in status, SECONDS)


@pytest.fixture(scope="module", name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    with Hosts(tmp_path_factory.mktemp("sshd"), 1) as hosts:
        host = hosts[0]
        host.write("/etc/ssh/sshd_config", "HostKey /etc/ssh/key\nInclude more/*.conf\n")
        host.write("/etc/ssh/more/port.conf", "ListenAddress 0.0.0.0\nListenAddress 127.0.0.1:2201\n")
        host.write("/root/git.service", "[Service]\nExecStart=/bin/busybox httpd -f -p 8000\n[X-Fleet]\n"
                   + "".join(f"Publish=:{port} 8000\n" for port in (22, 2201, 2202)))
        host.power_on()
        host.sh("ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/key; faering cluster init; faering fleet start /root/git.service")
        yield host


def test_the_ports_of_a_stopped_sshd_stay_free(host: Host) -> None:
    await_owners(host, {2202: "haproxy"})
    assert not owner(host, 22) and not owner(host, 2201)
    await_status(host, "port 22, since sshd is set to listen there")
    host.sh("systemctl start ssh")
    await_owners(host, {22: "sshd", 2201: "sshd"})


def test_an_sshd_that_moves_to_a_published_port_gets_it(host: Host) -> None:
    host.write("/etc/default/ssh", 'SSHD_OPTS="-p 2202"\n')
    host.sh("rm /etc/ssh/more/port.conf; systemctl restart ssh || true")
    await_owners(host, {22: "haproxy", 2201: "haproxy", 2202: "sshd"})


def test_the_entrance_gives_way_to_an_sshd_on_443(host: Host) -> None:
    host.sh("echo SSHD_OPTS=-oPort=https >/etc/default/ssh; systemctl restart ssh || true")
    await_owners(host, {443: "sshd", 80: ""})
    await_status(host, "sshd is set to listen on port 443")


def test_a_socket_unit_decides_in_place_of_the_settings(host: Host) -> None:
    host.write("/etc/systemd/system/ssh.socket.d/port.conf", "[Socket]\nListenStream=\nListenStream=2201\n")
    host.sh("systemctl stop ssh; systemctl enable --now ssh.socket; rm /etc/default/ssh")
    await_owners(host, {22: "haproxy", 443: "haproxy", 2201: "systemd"})
    host.sh("systemctl stop ssh.socket")
    await_owners(host, {22: "", 2201: ""})
    host.sh("systemctl mask ssh.service ssh.socket")
    await_owners(host, {22: "haproxy", 2201: "haproxy"})


@pytest.mark.full
def test_an_upgrade_frees_the_port_that_0_4_0_has_taken(host: Host) -> None:
    def install(build: object) -> None:
        run(*host.hosts.inside("meson", "install", "-C", str(build), "--no-rebuild", "--quiet", "--destdir", f"{host.disk}/root"))
        host.sh("systemctl kill --kill-whom=main -s KILL faering-fleet")
        wait_for("fleet is back", lambda: host.run("faering", "fleet", "list-machines").returncode == 0, seconds=SECONDS)

    install(build_release("3c89e9ec"))
    assert "0.4.0" in host.sh("faering-fleet --version")
    host.sh("systemctl unmask ssh.service; ! systemctl start ssh")
    master = host.sh("systemctl show -p MainPID faering-entrance")
    install(BUILD)
    await_owners(host, {22: "sshd", 2201: "haproxy"})
    assert host.sh("systemctl show -p MainPID faering-entrance") == master
