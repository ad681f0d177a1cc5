"""Setup against hosts with a real sshd and sudo. They have Faering's files already; tests/full/test_setup_packages.py has those that get packages."""
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Host, Hosts, wait_until
from setups import CLONE, HOME, USER, Firmware, Terminal, append, needs_ssh, prepare_computer

pytestmark = [*needs_ssh, pytest.mark.in_order]
ALL = "root@m1 root@m2 root@m3"
LINK_BUSYBOX = "mkdir /opt/busybox; busybox --install -s /opt/busybox; ln -s /usr/bin/ssh /opt/busybox"
BUSYBOX = "PATH=/opt/busybox /opt/busybox/sh ./setup"  # with ssh, and otherwise only busybox's own programs
HOLD = "+/bin/sh -c 'touch /run/held; sleep 1d'"
# Each minds its file only at its next start.
FRAGILE = "[Service]\nExecStartPre=/bin/test ! -e /srv/broken\nExecStart=/bin/sleep 1d\n[X-Fleet]\nGlobal=true\n"
SLOW = "[Service]\nExecStartPre=/bin/sh -c 'until [ ! -e /srv/slow ]; do sleep 0.2; done'\nExecStart=/bin/sleep 1d\n" \
       "[X-Fleet]\nVolume=/srv/data\nMachineName=m1\n"


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """Three machines, and the computer."""
    with Hosts(tmp_path_factory.mktemp("setup"), 4) as hosts:
        for host in hosts:
            host.write("/etc/hostname", f"m{host.number}\n")
        hosts.power_on()
        prepare_computer(hosts[3], hosts.hosts[:3])
        hosts[3].sh(LINK_BUSYBOX)
        yield hosts


@pytest.fixture(name="terminal")
def terminal_fixture(hosts: Hosts) -> Iterator[Terminal]:
    terminal = Terminal(hosts[3])
    yield terminal
    print(terminal.transcript)
    assert hosts[3].sh("ls /tmp | grep faering-setup || true") == ""
    wait_until("no connection is left", lambda: hosts[3].run("pgrep", "-u", USER, "-x", "ssh").returncode == 1)


def members(hosts: Hosts) -> list[str]:
    return [f"m{host.number}" for host in hosts if host.leader and host.path("/etc/faering/cluster").exists()]


def states(host: Host) -> list[str]:
    return [line.split()[3] for line in host.ok("faering", "machine", "list", "--no-legend").splitlines()]


@pytest.mark.variant
def test_machines_with_only_ipv6(tmp_path: Path) -> None:
    """It comes first, because a process can have only one set of hosts at a time."""
    with Hosts(tmp_path, 3, ipv6=True) as hosts:
        hosts.power_on()
        prepare_computer(hosts[2], hosts.hosts[:2])
        hosts[2].sh(LINK_BUSYBOX)
        terminal = Terminal(hosts[2])
        terminal.ok(f"{BUSYBOX} --yes root@{hosts[0].address}")
        assert " up " in terminal.ok("PATH=/opt/busybox ~/.local/bin/faering machine list")
        said = terminal.ok(f"./setup --yes root@m1 'root@[{hosts[1].address}]:22'")
        assert "h2 has only IPv6" in said and "The tunnel works between 2 machines" in said
        assert terminal.ok("faering status --check").count(" up ") == 2


@pytest.mark.variant
def test_nothing_changes_without_a_yes(hosts: Hosts, terminal: Terminal) -> None:
    assert "create the cluster" in terminal.ok(f"./setup --dry-run {ALL}")
    assert "--yes goes on" in terminal.ends_with(1, f"./setup {ALL} </dev/null")
    terminal.answers = {r"\[y/N\] \Z": ""}
    assert "nothing was changed" in terminal.ends_with(1, f"./setup {ALL}")
    assert members(hosts) == [] and not any(host.path("/var/cache/faering").exists() for host in hosts)


@pytest.mark.variant
def test_all_problems_are_named_before_anything_changes(hosts: Hosts, terminal: Terminal) -> None:
    one, two, three, _ = hosts
    two.sh("hostname m1; systemd-run --unit=squatter busybox httpd -f -p 2379")
    three.write("/usr/local/bin/date", '#!/bin/sh\nexec /bin/date -d "+1 hour" "$@"\n', 0o755)
    wait_until("the port is taken", lambda: ":2379" in two.ok("ss", "-ltn"))
    said = terminal.ends_with(1, f"./setup {ALL} root@{one.address}")
    assert "both called m1" in said and "busybox has the port 2379" in said and "are the same machine" in said
    assert re.search(r"m3 is 3[56]\d\d seconds ahead", said)
    two.sh("hostname m2; systemctl stop squatter")
    three.sh("rm /usr/local/bin/date")

    rules = "tcp dport 2380 drop; tcp dport 49154 reject with icmpx admin-prohibited"
    two.nft(f"table inet wall {{ chain input {{ type filter hook input priority 0; {rules}; }}; }}\n")
    assert f"m3 cannot reach m2 at {two.address} on these TCP ports: 2380, 49154." in terminal.ends_with(1, f"./setup {ALL}")
    two.nft("delete table inet wall\n")
    assert f"no address in 192.168.0.0/16. It has: {one.address}/24 on host0" in terminal.ends_with(1, "./setup root@m1 --network 192.168.0.0/16")
    assert members(hosts) == []


@pytest.mark.variant
def test_host_keys_count(hosts: Hosts, terminal: Terminal) -> None:
    known = hosts[3].read(f"{HOME}/.ssh/known_hosts")
    hosts[3].write(f"{HOME}/.ssh/known_hosts", f"m2 {hosts[0].read('/etc/ssh/host_key.pub')}")
    terminal.answers[r"\(yes/no.*\? \Z"] = "no"
    said = terminal.ends_with(1, "./setup root@m1 root@m2")
    assert "authenticity of host 'm1" in said and "IDENTIFICATION HAS CHANGED" in said and members(hosts) == []
    hosts[3].write(f"{HOME}/.ssh/known_hosts", known)


@pytest.mark.variant
@pytest.mark.parametrize("change", ["falls-silent", "becomes-a-cluster"])
def test_the_machines_are_asked_again_before_a_cluster_is_created(hosts: Hosts, terminal: Terminal, change: str) -> None:
    two = hosts[1]
    terminal.begin(f"./setup {ALL}")
    terminal.read_until(r"\[y/N\] \Z")
    two.sh("faering cluster init" if change == "becomes-a-cluster" else "systemctl stop test-sshd")
    terminal.send("y\n")
    done = terminal.finish()
    assert done.returncode == 1 and "root@m2 has stopped answering, or has become" in done.stdout
    if change == "falls-silent":
        assert "root@m2 does not answer" in terminal.ends_with(1, f"./setup --yes {ALL}")
    two.sh("faering cluster leave --end-cluster --yes" if change == "becomes-a-cluster" else "systemctl start test-sshd")
    assert members(hosts) == []


def test_one_machine_with_sudo_and_busybox(hosts: Hosts, terminal: Terminal) -> None:
    """The login is a Host of ssh's configuration behind a jump host, and its shell prints a greeting."""
    one, two, _, computer = hosts
    computer.write(f"{HOME}/.ssh/config", f"Host first\nHostName {one.address}\nUser core\nProxyJump guest@m2\nRemoteCommand false\nRequestTTY force\n")
    one.sh("usermod -s /bin/bash core; echo 'echo Welcome' >/home/core/.bashrc")
    said = terminal.ok(f"{BUSYBOX} first")
    assert '"faering deploy" now runs' in said and "is all right" in said and members(hosts) == ["m1"]
    assert " up " in terminal.ok("PATH=/opt/busybox ~/.local/bin/faering machine list")
    assert "Accepted publickey for guest" in two.journal("test-sshd")


def test_further_machines_join_and_no_command_line_has_a_secret(hosts: Hosts, terminal: Terminal) -> None:
    """The named machine that is a member comes last. sudo logs each command line, and so does a program in front of faering."""
    _, two, three, computer = hosts
    two.sh("echo 'guest:open sesame' | chpasswd; echo 'guest ALL=(ALL) ALL' >>/etc/sudoers")
    for host in (two, three):
        host.write("/usr/local/sbin/faering", '#!/bin/sh\ncat /proc/[0-9]*/cmdline >>/srv/commands 2>/dev/null\nexec /usr/local/bin/faering "$@"\n', 0o755)
    computer.write(f"{CLONE}/bin/ssh", f'#!/bin/sh\necho "$@" >>{HOME}/commands\nexec /usr/bin/ssh "$@"\n', 0o755)
    assert "no terminal to ask on" in terminal.ends_with(1, "setsid --wait ./setup --yes guest@m2 root@m1")
    terminal.answers[r"sudo at guest@m2: \Z"] = "open sesame"
    said = terminal.ok("PATH=$PWD/bin:$PATH faering setup --context prod guest@m2 core@m3 root@m1")
    assert 'Added the context "prod"' in said and "sesame" not in said
    commands = computer.read(f"{HOME}/commands") + "".join(host.read("/srv/commands") + host.ok("journalctl", "-t", "sudo") for host in (two, three))
    assert "\0join\0" in commands and "COMMAND=" in commands and "FJ1-" not in commands and "sesame" not in commands
    assert re.findall(r"^m\d +\S+ +(?:leader|voter) +(\w+)", terminal.ok("faering status --check"), re.M) == ["up"] * 3
    assert "Nothing is left to do" in terminal.ok(f"dash ./setup {ALL} </dev/null") and terminal.ok("faering context list").count("full") == 1
    for host in (two, three):
        host.sh("rm /usr/local/sbin/faering")


@pytest.mark.variant
@pytest.mark.parametrize("held, unfinished", [({"fleet": f"ExecStartPre={HOLD}"}, "join"),
                                              ({"fleet": "ExecStartPre=/bin/false", "store": f"ExecStopPost={HOLD}"}, "leave")],
                         ids=["going-on", "going-back"])
def test_a_join_that_was_cut_short_is_finished(hosts: Hosts, terminal: Terminal, held: dict[str, str], unfinished: str) -> None:
    """The join is stopped before the plug is pulled. It could otherwise outlive its systemd for a moment, and act on that."""
    three = hosts[2]
    three.ok("faering", "cluster", "leave", "--yes")
    for daemon, line in held.items():
        three.write(f"/run/systemd/system/faering-{daemon}.service.d/hold.conf", f"[Service]\n{line}\n")
    three.ok("systemctl", "daemon-reload")
    terminal.begin(f"./setup --yes {ALL}")
    wait_until("the join is held", lambda: three.path("/run/held").exists() and three.read("/etc/faering/unfinished").startswith(unfinished))
    terminal.send("\x03")
    assert "interrupted" in terminal.finish().stdout
    three.sh("kill -STOP $(pgrep -f '^faering cluster join')")
    three.pull_plug()
    three.power_on()
    assert "Name one of that cluster's voters" in terminal.ends_with(1, "./setup --yes root@m3")
    assert ("Finishing the earlier attempt" in terminal.ok(f"./setup --yes {ALL}")) == (unfinished == "join") and states(three) == ["up"] * 3


@pytest.mark.variant
def test_reboots_wait_for_services_and_stop_at_a_new_problem(hosts: Hosts, terminal: Terminal) -> None:
    one, two, three, _ = hosts
    one.write("/root/fragile.service", FRAGILE)
    one.write("/root/slow.service", SLOW)
    one.sh("cd /root; faering fleet start fragile.service slow.service; faering machine cordon m3; touch /srv/slow")
    two.write("/srv/broken", "")
    with Firmware(hosts) as firmware:
        terminal.begin(f"./setup --yes --reboot --wait 30s {ALL}")
        terminal.read_until("waiting: Some units are still starting")
        assert firmware.boots == [one]
        one.sh("rm /srv/slow")
        done = terminal.finish()
        assert done.returncode == 1 and re.search(r"! fragile.service .* on m2", done.stdout) and firmware.boots == [one, two]
        assert "fragile.service" in terminal.ends_with(1, f"./setup --yes --reboot --wait 1s {ALL}") and firmware.boots == [one, two]

        firmware.stuck.append(three)
        assert "root@m3 is not back" in terminal.ends_with(1, f"./setup --yes --reboot --wait 15s --accept-problems {ALL}")
        three.power_on()
        terminal.ok(f"./setup --yes --reboot {ALL}")
    assert firmware.boots == [one, two, three] and states(one) == ["up", "up", "cordoned"]
    assert not any(host.path("/var/cache/faering/setup/turn").exists() for host in hosts)


@pytest.mark.variant
def test_no_voter_is_rebooted_while_another_is_down(hosts: Hosts, terminal: Terminal) -> None:
    hosts[2].power_off()
    assert "one failure away" in terminal.ends_with(1, "./setup --yes --reboot root@m1 root@m2")
    append(hosts[3], f"{HOME}/.ssh/config", "Host m3\nConnectTimeout 1\n")
    assert "root@m3 does not answer" in terminal.ends_with(1, f"./setup --yes --reboot {ALL}")
