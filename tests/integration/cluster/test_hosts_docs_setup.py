"""The chapters that begin with ./setup, each typed into one shell of a computer beside three empty hosts; pages.py tells how they are read.
The computer gets the script, and the hosts have Faering's files already.
tests/full/test_readme.py and test_setup_packages.py have hosts that get packages."""
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Hosts, wait_until
from pages import Command
from reboots import ReaderWithImages
from setups import Firmware, needs_ssh, remove_program

pytestmark = [*needs_ssh, pytest.mark.variant]


@pytest.fixture(name="reader")
def reader_fixture(tmp_path: Path) -> Iterator[ReaderWithImages]:
    with Hosts(tmp_path, 4) as hosts:
        made = ReaderWithImages(hosts)
        hosts.power_on()
        remove_program(hosts[3])
        made.sit_down()
        yield made
        print(made.terminal.transcript)


def test_setup(reader: ReaderWithImages) -> None:
    with Firmware(reader.hosts) as firmware:
        reader.follow("install", "Run setup")
        reader.follow("maintain", "Upgrade", "Reboot all machines")
    assert firmware.boots == reader.hosts.hosts[:3]


def test_one_server_grows(reader: ReaderWithImages) -> None:
    reader.follow("install", "Two machines and a small third", only_files=True)
    reader.type(Command("pc", "./setup root@m1"))
    reader.terminal.ok("faering deploy notes/compose.yaml --publish web:8000=notes.test")
    reader.follow("install", "Add machines")
    assert reader.hosts[0].ok("faering", "app", "ps", "notes").count("running") == 4
    assert reader.hosts[0].journal("notes-web@1.service", 1000).count("Started") == 1


def test_two_machines(reader: ReaderWithImages) -> None:
    reader.follow("install", "Two machines and a small third")
    small = reader.hosts[2]
    assert small.ok("docker", "ps", "-aq") + small.ok("docker", "volume", "ls", "-q") == "" and not small.is_active("faering-entrance")
    assert small.path("/etc/faering/cluster/ca-key.pem").exists()
    reader.hosts.power_on()
    wait_until("m1 is back", lambda: "no-margin" not in small.ok("faering", "status", "--json"))
    with Firmware(reader.hosts):
        assert "only votes" in reader.terminal.ok("./setup --reboot root@m3")
    assert small.ok("docker", "ps", "-aq") == ""


def test_vpn(reader: ReaderWithImages) -> None:
    """Outside of the VPN the machines have only ssh, WireGuard and the entrance."""
    for host in reader.hosts.hosts[:3]:
        host.write("/usr/local/sbin/apt", "#!/bin/sh\n", 0o755)  # the hosts have the package's files already
        host.nft("""table inet outside { chain input { type filter hook input priority 0; ct state established,related accept
            iifname host0 tcp dport != { 22, 80, 443 } drop; iifname host0 udp dport != 51820 drop; }; }\n""")
    assert "they need a VPN" in reader.terminal.ends_with(1, "./setup root@m1 root@m2 root@m3")
    reader.follow("install", "Machines in several places")
