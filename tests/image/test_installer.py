"""The recipes of docs/host.md, all with Secure Boot: a server from a CD, a USB stick, a machine like Proxmox's, and network boot.

pytest -s prints the consoles.
"""
import json
import re
import shutil
import socket

import pytest
from computer import PROMPT, Computer
from host_images import TOOLS, busybox_archive, scratch
from hostimage.common import put, run
from hostimage.lab import NET, mac_of, open_lab
from hostimage.nspawn import Container
from releases import URL, Releases

FAILED = "systemctl list-units --failed --plain --no-legend"


@pytest.fixture(scope="module")
def lab(seconds, tmp_path_factory):
    with scratch(tmp_path_factory) as folder, open_lab(folder, seconds) as opened:
        yield opened


@pytest.fixture(scope="module")
def key(lab):
    return (lab.folder / "key.pub").read_text().strip()


@pytest.fixture(scope="module")
def releases(lab, packages):
    return Releases(lab, packages, f"FAERING_UPDATE_SERVER={URL}\nFAERING_UPDATE_STABLE_TIME=15s\n")


@pytest.fixture(scope="module")
def out(releases):
    releases.publish(first := releases.build())
    return first


@pytest.fixture(scope="module")
def unattended(lab, releases, member, key):
    """Version 2, with a cloud-config that was saved on Windows."""
    cluster = f"faering:\r\n  machines: [{member.address}]\r\n  token: {invitation(member).split()[-1]}\r\n"
    put(lab.folder / "user-data", f"\ufeff#cloud-config\r\nssh_authorized_keys:\r\n  - {key}\r\n{cluster}")
    return releases.build(options=("--install-disk", "/dev/sda", "--install-config", lab.folder / "user-data"))


@pytest.fixture(scope="module")
def member(lab, out):
    """The first machine of a cluster."""
    machine = Container(lab, 1, "#cloud-config\n", out / "faering.tree")
    machine.power_on()
    machine.wait_booted()
    machine.sh("sudo faering cluster init")
    return machine


def invitation(member) -> str:
    return next(line.strip() for line in member.sh("sudo faering cluster token --ttl 24h").splitlines() if "faering cluster join" in line)


class TestServerFromCd:
    """Its disk is NVMe with 4K sectors. Another machine's Faering disk is in its card reader."""

    CARDS = ["e1000", "vmxnet3", "igb"]

    @pytest.fixture(scope="class")
    def server(self, lab, out, member, key, request):
        computer = Computer(lab, 2)
        request.addfinalizer(computer.pull_plug)
        computer.cards = [card for card in self.CARDS if f'name "{card}"' in run("qemu-system-x86_64", "-device", "help")]  # igb: from QEMU 8
        computer.devices += ["-global", "ICH9-LPC.noreboot=off"]
        computer.attach(out / "faering.iso", "ide-cd", read_only=True)
        computer.connect("e1000e")
        computer.add("VGA", "qemu-xhci", "usb-kbd", "sdhci-pci", "megasas,id=raid", "lsi53c895a,id=scsi", *(f"{card},romfile=" for card in computer.cards))
        computer.add_disk("nvme,serial=N1,logical_block_size=4096,physical_block_size=4096")
        others = [computer.add_disk("scsi-hd,bus=raid.0"), computer.add_disk("scsi-hd,bus=scsi.0"), computer.add_disk("sd-card", out / "faering.img")]
        run("mkfs.ext4", "-q", "-L", "photos", others[0])
        computer.others = {disk: disk.stat().st_mtime_ns for disk in others}
        computer.power_on()
        assert computer.shell("udevadm settle -t 1200; systemctl is-system-running --wait; /usr/lib/systemd/systemd-networkd-wait-online --any") == "running"
        computer.press("touch typed\n")
        computer.shell("until [ -e typed ]; do sleep 1; done")

        computer.answer(PROMPT, "faering host install")
        computer.listing = computer.answer("Disk to erase and install on: ", "nvme0n1")
        computer.answer(r"Name of this machine \[.*\]: ", "attic")
        computer.answer("SSH key: ", key)
        computer.answer(r"Cluster \(.*\): ", invitation(member))
        assert "accepts the token" in computer.answer(r"\[yes/no\] ", "yes")
        said = computer.answer(PROMPT, "reboot")
        assert "Faering is installed on /dev/nvme0n1" in said and "warning" not in said
        # The CD stays in, so only the new boot entry leads to the disk.
        assert '"Faering"' in computer.expect("BdsDxe: starting .*\n")
        computer.wait_booted()
        computer.sh("sudo loginctl enable-linger core")
        return computer

    def test_the_disks_were_listed(self, server):
        for row in (r"nvme0n1 +4.29 GB +QEMU NVMe Ctrl", r"sd[ab] +4.29 GB +QEMU HARDDISK .*ext4.*photos", r"mmcblk0 +4.29 GB .*2 partitions"):
            assert re.search(f"^{row}", server.listing, re.M)
        assert not re.search("^(sr|loop)0", server.listing, re.M)

    def test_it_joins_and_its_console_says_so(self, server, member):
        member.wait_for(f"fleetctl list-machines | grep {server.address}")
        server.wait_for("sudo grep -aq 'Cluster: *member' /dev/vcs1")
        for shown in (server.expect(r"Cluster: *member(.*\n)*.*login:"), server.sh("sudo cat /dev/vcs1")):
            for line in ("Name: +attic", f"Addresses: +{server.address}", r"Version: +1\b"):
                assert re.search(line, shown)
        assert server.sh("docker import - bb >&2; docker run --rm bb sh -c 'echo runs'", busybox_archive()) == "runs"
        assert server.sh(FAILED) == ""
        print(member.sh("sudo faering cluster status"), server.sh("free --mega"), sep="\n")

    def test_it_uses_only_the_disk_that_it_booted_from(self, server):
        assert "Secure Boot: enabled" in server.sh("sudo bootctl status")
        assert server.sh("lsblk -lno PARTLABEL,MOUNTPOINT /dev/nvme0n1 -x NAME").split() == ["esp", "/boot", "faering_1", "_empty", "state", "/", "/usr"]
        assert {disk: disk.stat().st_mtime_ns for disk in server.others} == server.others

    def test_its_devices_have_drivers(self, server):
        bound = set(server.sh("readlink /sys/bus/{pci,hid}/devices/*/driver | sed 's|.*/||'").split())
        assert bound >= {*server.cards, "e1000e", "nvme", "ahci", "megaraid_sas", "sym53c8xx", "sdhci-pci", "xhci_hcd", "hid-generic"}
        assert server.sh("systemctl show -P ActiveState fstrim.timer qemu-guest-agent").split() == ["active", "inactive"]
        assert "trimmed" in server.sh("sudo systemctl start fstrim; sudo journalctl --sync; journalctl -u fstrim | grep nvme0n1p4")

    def test_it_takes_an_update_and_the_boards_watchdog_ends_a_crash(self, server, releases, unattended, request):
        assert server.sh("sudo systemctl stop locksmithd; cat /sys/class/watchdog/watchdog0/identity") == "iTCO_wdt"
        before = shutil.copytree(releases.served, releases.folder / "before")  # the machines of later tests would reboot into the update
        request.addfinalizer(lambda: shutil.copytree(before, releases.served, dirs_exist_ok=True))
        releases.publish(unattended)
        starts = server.starts()
        server.sh("sudo faering host update; sudo sysctl kernel.panic=0 kernel.unknown_nmi_panic=1; sync")
        server.monitor("nmi")
        assert "Kernel panic" in server.expect("BdsDxe: starting")
        server.wait_booted()
        status = json.loads(server.sh("sudo faering host status --json"))
        assert (status["version"], status["onTrial"], server.starts()) == (2, False, starts + 1)


def add_cloud_init_drive(computer, key: str) -> None:
    """With the keys that Proxmox writes for an SSH key and DHCP."""
    files, drive = computer.folder / "cidata", computer.folder / "cidata.iso"
    put(files / "meta-data", "instance-id: 3f1c0de5\n")
    put(files / "user-data", f"#cloud-config\nhostname: vm103\nmanage_etc_hosts: true\nfqdn: vm103\nssh_authorized_keys:\n  - {key}\n"
                             "chpasswd:\n  expire: False\nusers:\n  - default\npackage_upgrade: true\n")
    put(files / "vendor-data", "")
    put(files / "network-config", "version: 1\nconfig:\n    - type: physical\n      name: eth0\n"
                                  f"      mac_address: '{mac_of(computer.number)}'\n      subnets:\n      - type: dhcp4\n")
    run("xorriso", "-as", "mkisofs", "-quiet", "-R", "-V", "cidata", "-o", drive, files)
    computer.attach(drive, "ide-cd", read_only=True)


def test_a_usb_stick_in_a_machine_like_proxmoxs(lab, out, key, request):
    computer = Computer(lab, 3)
    request.addfinalizer(computer.pull_plug)
    computer.connect("virtio-net-pci")
    computer.add("virtio-scsi-pci", "qemu-xhci")
    computer.add_agent_port()
    add_cloud_init_drive(computer, key)
    disk = computer.add_disk("scsi-hd,bootindex=1")
    run("mkfs.ext4", "-q", "-L", "photos", disk)
    stick = computer.add_disk("usb-storage,bootindex=2", out / "faering.iso")
    written = [file.stat().st_mtime_ns for file in (disk, stick)]
    computer.power_on()
    assert computer.shell("udevadm settle -t 1200; systemctl is-system-running --wait; hostname").split() == ["running", "installer"]
    computer.shell(r"printf '#cloud-config\nusers: [' >broken; printf '#cloud-config\nruncmd: [touch /given]' >user-data")
    assert "installer" in computer.shell("faering host install /dev/sdb --config user-data --yes", code=1)
    assert "no disk was changed" in computer.shell("faering host install /dev/sda --config broken --yes", code=1)
    assert [file.stat().st_mtime_ns for file in (disk, stick)] == written
    assert "photos" in computer.shell("faering host install /dev/sda --config user-data --yes")
    assert "/given" in computer.shell("debugfs -R 'cat /var/lib/faering/boot/user-data' /dev/sda4")

    computer.answer(PROMPT, "faering host install")
    assert not re.search("^sdb", computer.answer("Disk to erase and install on: ", "sda"), re.M)
    computer.answer(r"SSH key \[.*\]: ", "")
    computer.answer(r"Cluster \(.*\): ", "new")
    computer.answer(r"\[yes/no\] ", "yes")
    assert computer.shell("efibootmgr").count("Faering") == 1
    computer.answer(PROMPT, "reboot")
    computer.expect("BdsDxe: starting")
    computer.wait_booted()
    computer.wait_for(f"fleetctl list-machines | grep {computer.address}")
    computer.wait_for("journalctl -b | grep 'Not run: apt dist-upgrade'")
    assert "vm103" in computer.sh("sudo faering cluster status")
    assert computer.sh(FAILED) == ""

    # What Proxmox asks for its summary, around a backup, and to shut down.
    assert computer.address in json.dumps(computer.ask("agent", {"execute": "guest-network-get-interfaces"}))
    assert computer.ask("agent", {"execute": "guest-fsfreeze-freeze"}, {"execute": "guest-fsfreeze-thaw"}) > 0
    with socket.socket(socket.AF_UNIX) as agent:  # this one has no answer
        agent.connect(str(computer.folder / "agent"))
        agent.sendall(b'{"execute": "guest-shutdown"}\n')
        assert computer.process.wait(lab.seconds) == 0
    assert "Power down" in computer.screen()


def serve_network_boot(lab, folder) -> None:
    """The manual's command, on a computer of its own beside the DHCP server."""
    command = re.search(r"dnsmasq --(?:.*\\\n)*.*", (TOOLS.parent / "docs/host.md").read_text())[0]
    run(*lab.inside("sh", "-ec", f"""
        ip netns add pc
        ip link add pc type veth peer name wire netns pc
        ip link set pc master br0 up
        ip -n pc address add {NET}.2/24 dev wire
        ip -n pc link set wire up"""))
    run("install", "-D", "-t", lab.folder / "tftp", folder / "faering-installer.efi")
    command = command.replace("192.168.1", NET).replace("/srv/tftp", str(lab.folder / "tftp"))
    lab.start(lab.folder / "dnsmasq.log", "nsenter", "--net=/run/netns/pc", "sh", "-c", command)


def test_unattended_from_the_network(lab, unattended, member, request):
    assert {(unattended / name).stat().st_mode & 0o777 for name in ("faering.iso", "faering-installer.efi")} == {0o600}
    serve_network_boot(lab, unattended)
    computer = Computer(lab, 4)
    request.addfinalizer(computer.pull_plug)
    computer.connect("virtio-net-pci,bootindex=2")
    disk = computer.add_disk("ide-hd,bootindex=1")
    run("mkfs.ext4", "-q", "-L", "photos", disk)
    written = disk.stat().st_mtime_ns
    computer.power_on()
    assert re.search("/dev/sda is not empty: .*photos", computer.expect("no disk was changed|is installed"))
    assert disk.stat().st_mtime_ns == written

    # With an empty disk, and like most mini PCs without a serial port.
    computer.pull_plug()
    run("fallocate", "--punch-hole", f"--length={disk.stat().st_size}", disk)
    computer.serial = "none"
    computer.add("VGA")
    computer.power_on()
    computer.wait_booted()
    assert computer.sh(f"{FAILED}; findmnt -no SOURCE /; cat /etc/edition").split() == ["/dev/sda4", "2"]
    assert "Secure Boot: enabled" in computer.sh("sudo bootctl status")
    member.wait_for(f"fleetctl list-machines | grep {computer.address}")
    computer.wait_for("sudo grep -aq 'Cluster: *member' /dev/vcs1")
    computer.monitor("system_powerdown")
    assert computer.process.wait(lab.seconds) == 0
