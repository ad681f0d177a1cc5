"""The manual's reboot, typed on each kind of machine that the tutorial's application has. Its repairs of a cluster follow."""
import dataclasses
from collections.abc import Iterator

import pytest
from host_clusters import change_address, is_healthy, roles
from hosts import NET, Hosts, wait_until
from pages import blocks
from reboots import ReaderWithImages, Visitor, instances, wait_until_well
from setups import Firmware, needs_ssh

pytestmark = [*needs_ssh, pytest.mark.in_order, pytest.mark.variant]


@pytest.fixture(scope="module", name="reader")
def reader_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ReaderWithImages]:
    with Hosts(tmp_path_factory.mktemp("reboot"), 3) as hosts:
        made = ReaderWithImages(hosts)
        hosts.power_on()
        made.publish_tutorial()
        yield made


def commands_for(machine: str) -> list:
    (block,) = blocks("maintain", "Reboot a machine")
    return [dataclasses.replace(command, machine=machine, text=command.text.replace("m3", machine)) for command in block.commands()]


def places(reader: ReaderWithImages, service: str) -> list[str]:
    return [row["machine"] for row in instances(reader.hosts[2]) if row["service"] == service and row["state"] == "running"]


def test_the_database_is_off_only_while_its_machine_is(reader: ReaderWithImages) -> None:
    drain, reboot, uncordon = commands_for("m1")
    drain.shown = ["Application visits will be off during the reboot. Stopped with its data: db. Depending on what is stopped: web.",
                   "Unit visits-db@1.service runs on m1 until the reboot: its data is there", "Machine m1 is ready for its reboot", "…"]
    with Visitor(reader.hosts, reader.hosts[2]) as visitor:
        reader.type(drain)
        assert places(reader, "db") == ["m1"] and visitor.outage == 0
    with Visitor(reader.hosts, reader.hosts[2]):  # it ends only when the page counts again, and so before the uncordon
        reader.type(reboot)
    reader.type(uncordon)
    wait_until_well(reader.hosts[2])


def test_the_only_instance_of_the_page_moves_before_the_reboot(reader: ReaderWithImages) -> None:
    reader.hosts[2].sh("faering app scale visits web=0; faering machine cordon m1 m3; faering app scale visits web=1; faering machine uncordon m1 m3")
    assert places(reader, "web") == ["m2"]
    with Visitor(reader.hosts, reader.hosts[2]) as visitor:
        for command in commands_for("m2"):
            reader.type(command)
        wait_until_well(reader.hosts[2])
    assert visitor.outage == 0 and places(reader, "web") != ["m2"]


def test_setup_goes_on_only_when_the_database_is_healthy(reader: ReaderWithImages) -> None:
    """Its check passes only with a file that a reboot deletes, once /data/slow exists."""
    terminal, mark = reader.terminal, ("faering", "app", "exec", "visits", "db", "--", "sh", "-c", ": >/dev/shm/ready; : >/data/slow")
    terminal.write("visits/slow.yaml", "services: {db: {healthcheck: {test: '[ -e /dev/shm/ready ] || [ ! -e /data/slow ]', start_period: 10m}}}\n")
    terminal.ok("faering deploy --yes -f visits/compose.yaml -f visits/slow.yaml")
    reader.hosts[2].ok(*mark)
    with Firmware(reader.hosts) as firmware:
        terminal.begin("./setup --yes --reboot root@m1 root@m2")
        assert "are back" not in terminal.read_until("waiting: Some units are still starting")
        reader.hosts[2].ok(*mark)
        assert terminal.finish().returncode == 0 and firmware.boots == reader.hosts.hosts[:2]
    assert {row["state"] for row in instances(reader.hosts[2])} == {"running"}


def test_new_certificates_a_new_address_and_a_lost_majority(reader: ReaderWithImages) -> None:
    one, two, three = reader.hosts
    reader.follow("maintain", "Renew the certificates")
    three.power_off()
    change_address(three, f"{NET}.19")
    reader.follow("maintain", "Change addresses")
    wait_until("all three work", lambda: is_healthy(one))
    two.pull_plug()
    three.pull_plug()
    reader.follow("maintain", "Recover from a lost majority")
    assert roles(one) == ["leader"]
