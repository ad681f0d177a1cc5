"""Machines of release 0.2.0 and of the tested version in one cluster, in both directions. It builds all of that release."""
from pathlib import Path

import pytest
from host_clusters import CA, WITH_PASSPHRASE, change_address, invitation, is_healthy, roles
from hosts import NET, Hosts, needs_hosts, wait_until
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.full]


def test_versions_mix_and_a_machine_falls_back(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        one, two, three = hosts
        for host, build in ((one, released), (two, BUILD), (three, released)):
            boot_build(host, build)
        one.ok("faering", "cluster", "init")
        two.ok("faering", "cluster", *invitation(one))
        three.ok("faering", "cluster", *invitation(two))
        wait_until("three vote", lambda: roles(one) == ["leader", "voter", "voter"])
        two.ok("faering", "cluster", "renew")
        boot_build(three, BUILD)
        wait_until("its key is recorded", lambda: '"returns":true' in two.run("etcdctl", "get", "/_faering/machines/h3").stdout)
        three.power_off()
        change_address(three, f"{NET}.23")
        three.power_on()
        assert "The cluster works" in three.ok("faering", "cluster", "readdress")
        boot_build(three, released)
        wait_until("all is well", lambda: is_healthy(three) and is_healthy(two))
        three.ok("faering", "cluster", "renew")
        assert one.read(CA) == two.read(CA) == three.read(CA)
        wait_until("all is well", lambda: is_healthy(one) and is_healthy(two))


def test_faulty_backup_of_the_release_restores(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        one, two, new = hosts
        for host, build in ((one, released), (two, released), (new, BUILD)):
            boot_build(host, build)
        one.ok("faering", "cluster", "init")
        two.ok("faering", "cluster", *invitation(one))
        one.ok("etcdctl", "set", "/kept", "yes")
        two.pull_plug()
        one.ok("systemd-run", "faering", "cluster", "renew")  # it waits for the machine that is off
        wait_until("it trusts two CAs", lambda: one.read(CA).count("BEGIN") == 2)
        one.sh(WITH_PASSPHRASE.format("backup", "saved"))
        new.path("/root/saved").write_bytes(one.path("/root/saved").read_bytes())
        assert "so a new one is made" in new.sh(WITH_PASSPHRASE.format("restore", "saved"))
        assert new.ok("etcdctl", "get", "/kept") == "yes\n"
