"""Setup with folders of real packages, on new servers: it upgrades a cluster of release 0.3.0, and adds machines. test_readme.py has the build."""
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from debian_hosts import DebianHost, DebianHosts, installed_versions
from debs import RELEASE_0_3, deb, packages_of
from hostimage.common import ROOT, run
from hosts import needs_hosts, wait_until
from servers import install_release_0_3, new_servers
from setups import CLONE, Firmware, Terminal, prepare_computer

pytestmark = needs_hosts
THREE = "root@m1 root@m2 root@m3"
UPGRADE = f"./setup --yes --packages /new {THREE}"
EVERYWHERE = "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nGlobal=true\n"
HOOK = "/etc/dpkg/dpkg.cfg.d/test"


@pytest.fixture(scope="module", name="hosts")
def old_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DebianHosts]:
    """m1 to m3 were set up by hand, m2 without faering-docker, and m3 without wireguard-go. m4 and m5 are empty, and the last host is the computer."""
    with new_servers(tmp_path_factory.mktemp("setup"), 6, {"/old": packages_of(RELEASE_0_3), "/new": packages_of("HEAD")}) as hosts:
        hosts.power_on()
        prepare_computer(hosts[5], hosts.hosts[:5], has_sshd=True)
        first = hosts[0]
        for host, more in zip(hosts, ("wireguard-go /old/faering-docker_*.deb /old/faering-etcdctl_*.deb", "wireguard-go", "/old/faering-docker_*.deb")):
            install_release_0_3(host, f"/old/faering_*.deb {more}")
            host.sh("faering cluster init" if host is first else re.search(r"faering cluster join .*", first.ok("faering", "cluster", "token"))[0])
        first.write("/root/everywhere.service", EVERYWHERE)
        first.sh("faering store set /note kept; faering fleet start /root/everywhere.service")
        wait_until("three vote", lambda: first.run("faering", "machine", "list").stdout.count(" voter ") == 2)
        wait_until("all run the unit", lambda: all(host.is_active("everywhere") for host in hosts.hosts[:3]))
        yield hosts


@pytest.fixture(name="terminal")
def terminal_fixture(hosts: DebianHosts) -> Iterator[Terminal]:
    terminal = Terminal(hosts[5])
    yield terminal
    print(terminal.transcript)


def upgraded(hosts: DebianHosts) -> list[bool]:
    return [installed_versions(host)["faering"] != "0.2.0" for host in hosts.hosts[:3]]


def test_packages_that_cannot_be_used_change_nothing(hosts: DebianHosts, terminal: Terminal) -> None:
    folder, new = hosts[5].path(f"{CLONE}/my packages"), hosts[5].path("/new")
    folder.mkdir()
    command = f"./setup --yes --packages 'my packages' {THREE}"
    assert "has no file faering_*_" in terminal.ends_with(1, command)
    package = deb(new, "faering")
    (folder / package.name).write_bytes(package.read_bytes()[:500_000])
    assert "is damaged" in terminal.ends_with(1, command)
    shutil.copy(package, folder)
    assert "needs the package faering-" in terminal.ends_with(1, command)
    assert "0.4.0 or later" in terminal.ends_with(1, "./setup --yes --packages /old root@m1 root@m4")
    assert upgraded(hosts) == [False] * 3 and not hosts[0].path("/var/backups/faering").exists()


def test_a_clone_without_git_on_a_drive_of_windows_and_a_build_that_fails(hosts: DebianHosts, terminal: Terminal, tmp_path: Path) -> None:
    """In the place of the build stands a script that shows what has arrived."""
    computer = hosts[5]
    run("git", "clone", "--quiet", "--depth=1", "--config=core.autocrlf=true", f"file://{ROOT}", tmp_path / "clone")
    run("cp", "-rT", tmp_path / "clone", computer.path("/srv/clone"))
    computer.write("/srv/clone/tools/build-debs",
                   '#!/bin/sh\ncd "${0%/*}/.."; stat -c "%n %a" debian/rules debian/faering.install; cat src/base/commit; exit 1\n')
    computer.sh("chmod -R 777 /srv/clone")
    said = terminal.ends_with(1, "/srv/clone/setup --yes root@m4")
    assert f"  debian/rules 755\n  debian/faering.install 644\n  {run('git', 'rev-parse', 'HEAD', cwd=ROOT)[:8]}\n" in said and "stopped at root@m4" in said
    assert installed_versions(hosts[3]) == {}


def test_the_upgrade_stops_at_a_new_problem_and_goes_on_when_it_is_mended(hosts: DebianHosts, terminal: Terminal) -> None:
    one, two, three = hosts.hosts[:3]
    before = [host.show("everywhere", "InvocationID") for host in (one, two, three)]
    two.write(HOOK, "post-invoke=systemctl stop faering-containers\n")
    said = terminal.ends_with(1, f"{UPGRADE} --wait 20s")
    assert "m1 and its services are back" in said and "! faering-containers does not answer" in said and upgraded(hosts) == [True, True, False]
    [backup] = one.sh("ls /var/backups/faering/*.backup").split()
    one.ok("faering", "restore", "--check", "--passphrase-file=/var/backups/faering/passphrase", backup)
    assert one.path("/var/backups/faering").stat().st_mode & 0o077 == 0
    terminal.ends_with(1, f"{UPGRADE} --wait 1s")
    assert upgraded(hosts) == [True, True, False]

    two.sh(f"rm {HOOK}; systemctl start faering-containers")
    said = terminal.ok(UPGRADE)
    assert "is all right" in said and upgraded(hosts) == [True] * 3
    if "install the package wireguard-go" in said:  # this kernel has no WireGuard, and only the upgrade itself passes over that
        assert "does not work on m3" in terminal.ends_with(1, UPGRADE)
        three.apt("install --no-install-recommends wireguard-go")
        wait_until("the tunnel works", lambda: one.run("faering", "cluster", "network", "--try").returncode == 0)
    assert [sorted(installed_versions(host)) for host in (one, two)] == [["faering", "faering-docker", "faering-etcdctl"], ["faering"]]
    assert three.path("/usr/sbin/mkfs.xfs").exists() and three.run("sh", "-c", "command -v drbdsetup").returncode == 0  # 0.3.0 did not recommend them
    assert len({version for host in (one, two, three) for version in installed_versions(host).values()}) == 1
    assert [host.show("everywhere", "InvocationID") for host in (one, two, three)] == before
    said = terminal.ok(UPGRADE)
    assert "Nothing is left to do" in said and "The tunnel works between 3 machines" in said
    assert "Take newer ones" in terminal.ends_with(1, f"./setup --yes --packages /old {THREE}")


def hold_dpkg(host: DebianHost) -> None:
    """dpkg waits between unpacking faering and configuring it, until /srv/go exists."""
    host.write("/srv/hook", "#!/bin/sh\n[ -e /usr/bin/faering ] || exit 0\ntouch /run/held\nuntil [ -e /srv/go ]; do sleep 0.2; done\n", 0o755)
    host.write(HOOK, "post-invoke=/srv/hook\n")


def test_a_power_cut_during_the_installation(hosts: DebianHosts, terminal: Terminal) -> None:
    four = hosts[3]
    hold_dpkg(four)
    command = "./setup --yes --packages /new root@m4 root@m2"
    terminal.begin(command)
    wait_until("dpkg has unpacked it", four.path("/run/held").exists, 600)
    four.pull_plug()
    assert terminal.finish().returncode == 1
    four.write("/srv/go", "")
    four.power_on()
    terminal.ok(command)
    assert sorted(installed_versions(four)) == ["faering", "faering-docker"] and four.ok("dpkg", "--audit") == ""
    assert four.ok("faering", "store", "get", "/note") == "kept\n" and four.path("/usr/bin/tini").exists()


def test_faering_setup_adds_a_machine_with_docker_although_the_connection_is_lost(hosts: DebianHosts, terminal: Terminal) -> None:
    """It has neither a clone nor a folder, so the packages come from m2."""
    five, computer = hosts[4], hosts[5]
    computer.apt("update")
    computer.apt("install /new/faering-cli_*.deb")
    five.write("/usr/local/bin/dockerd", "#!/bin/sh\n", 0o755)
    hold_dpkg(five)
    command = "faering setup --yes root@m2 root@m5"
    terminal.ok("cd")
    terminal.begin(command)
    wait_until("dpkg has unpacked it", five.path("/run/held").exists, 600)
    terminal.send("\x03")
    assert "has Docker" in terminal.finish().stdout
    terminal.begin(command)
    terminal.read_until("An earlier run is still at work on m5")
    five.write("/srv/go", "")
    assert terminal.finish().returncode == 0 and list(installed_versions(five)) == ["faering"]
    assert terminal.ok("faering status --check").count(" voter ") == 4


def test_another_build_is_installed_and_the_machine_rebooted(hosts: DebianHosts, terminal: Terminal) -> None:
    """The folder has the older packages, too, and the system's own folder counts before it."""
    four = hosts[3]
    hosts[5].sh(f"""mkdir -p /srv/debs/debian-$(. /etc/os-release; echo $VERSION_ID); cd /srv/debs/debian-*
        cp /old/*.deb ..; cp /old/*.deb /new/faering-*.deb .
        dpkg-deb -R /new/faering_*.deb /tmp/deb; echo new >/tmp/deb/usr/share/faering/mark
        (cd /tmp/deb; md5sum usr/share/faering/mark >>DEBIAN/md5sums); dpkg-deb -Zgzip -b /tmp/deb .; chmod -R a+rX /srv/debs {CLONE}""")
    with Firmware(hosts) as firmware:
        assert "another build" in terminal.ok("./setup --yes --reboot --packages /srv/debs root@m4")
    assert firmware.boots == [four] and four.read("/usr/share/faering/mark") == "new\n"
    assert four.path("/var/cache/faering/setup/previous/faering.deb").read_bytes() == deb(hosts[5].path("/new"), "faering").read_bytes()
