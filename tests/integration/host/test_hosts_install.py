"""Hosts boot with the cloud-configs that `faering host install` writes, and make a cluster."""
import re
from pathlib import Path

import pytest
from hosts import NET, Host, Hosts, needs_hosts, wait_until
from installers import Dialogue, Installer

pytestmark = needs_hosts
CLUSTER = "new or none): "


def add_host(hosts: Hosts, folder: Path, name: str, has_drive: bool) -> Host:
    """A drive, as that of Proxmox, gives the name, and replaces the address that the host has by then."""
    if not has_drive:
        return hosts.add()
    drive = folder / name
    drive.mkdir()
    host = hosts.add({"/media/cidata": drive})
    host.write("/etc/systemd/network/80-container-host0.network",
               f"[Match]\nName=host0\n[Network]\nAddress={hosts.address(50 + host.number)}/24\nGateway={NET}.1\nIPv6AcceptRA=no\n")
    host.address = hosts.address(100 + host.number)
    (drive / "user-data").write_text(f"#cloud-config\nhostname: {name}\nssh_authorized_keys: [ssh-ed25519 AAAA drive]\n")
    (drive / "meta-data").write_text("instance-id: one\n")
    (drive / "network-config").write_text(f"version: 2\nethernets: {{host0: {{addresses: [{host.address}/24], gateway4: {NET}.1, accept-ra: false}}}}\n")
    host.write("/etc/systemd/system/faering-boot-cidata.service.d/late.conf", "[Unit]\nAfter=network-online.target\n")
    # Without udev, the networkd of Debian 12 leaves earlier addresses in place.
    host.write("/etc/systemd/system/systemd-networkd.service.d/flush.conf", "[Service]\nExecStartPre=+ip -4 address flush host0\n")
    host.enable("systemd-networkd.service")
    return host


def boot(host: Host, installer: Installer) -> None:
    host.write("/var/lib/faering/boot/user-data", installer.user_data.read_text())
    for file, line in {"passwd": "core:x:500:500::/home:/bin/sh", "group": "core:x:500:", "shadow": "core:*:::::::"}.items():
        host.write(f"/etc/{file}", f"{host.read(f'/etc/{file}')}{line}\n")
    host.enable("faering-boot.target")
    host.power_on()


def introduce(user: Dialogue, name: str, has_drive: bool) -> None:
    if not has_drive:
        user.answer("]: ", name)
    user.answer("drive]: " if has_drive else "SSH key: ", "id.pub")


@pytest.mark.parametrize("has_drive", [False, pytest.param(True, marks=pytest.mark.full)])
def test_one_starts_a_cluster_and_another_joins(tmp_path: Path, has_drive: bool) -> None:
    installer = Installer(tmp_path)
    installer.attach("sda")
    if has_drive:
        installer.attach("sr1", type="rom", fstype="iso9660", label="cidata")
    with Hosts(tmp_path) as hosts:
        one, two = (add_host(hosts, tmp_path, name, has_drive) for name in ("first", "second"))
        with installer.dialogue("sda") as user:
            introduce(user, "first", has_drive)
            user.answer(CLUSTER, "new")
            user.answer("[yes/no] ", "yes")
            user.end()
        boot(one, installer)
        wait_until("the cluster is there", one.path("/var/lib/faering/boot/cluster-created").exists)
        revoked, line = (re.search("faering cluster join .*", one.sh("faering cluster token --rotate"))[0] for _ in range(2))
        token = line.split()[-1]
        with hosts.network(), installer.dialogue("sda") as user:
            introduce(user, "second", has_drive)
            user.answer(CLUSTER, revoked)
            assert "expired or was revoked" in user.answer(CLUSTER, f"{NET}.1")
            user.answer("]: ", token[:-1] + ("1" if token[-1] == "0" else "0"))
            assert "typing mistake" in user.answer("]: ", token)
            assert "no cluster answers" in user.answer("[yes/no] ", "no")
            user.answer(CLUSTER, one.address)
            user.answer("Token [the same]: ", "")
            assert "accepts the token" in user.answer("[yes/no] ", "yes")
            user.end()
        assert len(one.sh("etcdctl member list").splitlines()) == 1
        boot(two, installer)
        wait_until("it has joined", lambda: "second belongs to cluster" in two.journal("faering-assemble.service"))
        if has_drive:
            one.reboot()
        for host, name in ((one, "first"), (two, "second")):
            wait_until(f"{name} answers", lambda row=f"{name} +{host.address} .* answers": re.search(row, one.run("faering", "cluster", "status").stdout))
            keys = host.read("/home/.ssh/authorized_keys")
            assert installer.key in keys and ("AAAA drive" in keys) == has_drive
            assert host.failed_units() == ""


@pytest.mark.variant
def test_machines_with_one_cloud_config_join_under_names_of_their_own(tmp_path: Path) -> None:
    """An unattended installer gives all machines the same name, or none. The last one also gets its network late."""
    with Hosts(tmp_path, 3) as hosts:
        one, two, three = hosts
        one.power_on()
        token = re.search(r"FJ1-\S+", one.sh("faering cluster init"))[0]
        three.write("/etc/systemd/system/faering-assemble.service.d/late.conf", f"[Service]\nExecStartPre=ip route add unreachable {one.address}\n")
        for host, name in ((two, "h1"), (three, "localhost")):
            host.write("/var/lib/faering/boot/user-data", f"#cloud-config\nhostname: {name}\nfaering: {{machines: [{one.address}], token: {token}}}\n")
            host.enable("faering-boot.target")
            host.power_on()
        wait_until("it waits", lambda: f"no route to {one.address} yet" in three.journal("faering-assemble.service"))
        three.sh(f"ip route delete unreachable {one.address}")
        for host, stem in ((two, "h1"), (three, "machine")):
            name = f"{stem}-{host.address.replace('.', '-')}"
            wait_until(f"{name} has joined", lambda host=host, name=name: f"{name} belongs to cluster" in host.journal("faering-assemble.service"))
            assert name in one.run("faering", "machine", "list").stdout
