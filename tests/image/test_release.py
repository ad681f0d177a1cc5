"""The image as it is given away: its size, its bytes, its first boot."""
import filecmp
import subprocess

import pytest
from computer import Computer
from host_images import build_image, run_image, scratch
from hostimage import qemu
from hostimage.common import run
from hostimage.lab import open_lab

MB = 1_000_000
FILES = ("faering.img", "faering.img.zst", "faering_1.usr", "faering_1.efi", "faering-installer.efi", "faering.iso")


@pytest.fixture(scope="module")
def out(packages, tmp_path_factory):
    with scratch(tmp_path_factory) as folder:
        print(build_image(folder, "--packages", packages))
        yield folder


def test_sizes(out):
    _, compressed, usr, kernel, _, _ = ((out / name).stat().st_size for name in FILES)
    assert compressed < 110 * MB
    assert usr + kernel < 110 * MB


def test_the_same_packages_give_the_same_bytes(out, packages):
    again = out / "another place"
    build_image(again, "--packages", packages)
    assert [name for name in FILES if not filecmp.cmp(out / name, again / name, shallow=False)] == []


def test_first_boot_with_a_config_drive(out, seconds):
    with run_image(out / "faering.img", "--timeout", seconds) as ssh:
        def sh(script):
            return subprocess.check_output([*ssh, script], text=True, timeout=seconds).split()

        subprocess.run([*ssh, "free --mega; systemd-analyze; systemd-analyze critical-chain"], check=True, timeout=seconds)
        assert sh("systemctl list-units --failed --plain --no-legend") == []
        assert sh("systemctl is-active etcd2 fleet docker systemd-timesyncd") == ["active"] * 4
        assert int(sh("free --bytes | grep Mem:")[2]) < 150 * MB
        assert "hypervisor" in sh("vmware-rpctool --help 2>&1 || true")  # it starts; only VMware would answer it
        assert sh("hostname; cat /etc/environment") == ["m1", "COREOS_PRIVATE_IPV4=10.66.0.11"]
        assert sh("lsblk -no PARTLABEL /dev/vda; sudo ls /boot/EFI/Linux") == ["esp", "faering_1", "_empty", "state", "faering_1.efi"]
        assert sh("findmnt -no FSTYPE /usr; findmnt -no FSTYPE /etc; sudo dmsetup status usr | cut -d' ' -f3,4") == ["erofs", "overlay", "verity", "V"]


def test_two_copies_of_a_disk_are_refused_until_one_is_detached(out, seconds, tmp_path_factory):
    """The copy that is booted is on USB, so it appears after the other. The main board is QEMU's older one, which has no watchdog."""
    with scratch(tmp_path_factory) as folder, open_lab(folder, seconds) as lab:
        computer = Computer(lab, 1, firmware="")
        computer.devices += ["-machine", "pc"]
        computer.add("usb-ehci")
        booted = computer.add_disk("usb-storage,bootindex=1", out / "faering.img")
        computer.kernel_arguments += ["systemd.debug_shell=ttyS0", "systemd.getty_auto=no"]
        alone = list(computer.devices)
        other = computer.add_disk("virtio-blk-pci", out / "faering.img")
        computer.power_on()
        assert "the disks sda vda are copies of each other" in computer.expect("initrd: .*\n|login:")
        computer.pull_plug()
        assert [run("partx", "--noheadings", "--output=NAME", disk).split() for disk in (booted, other)] == [["esp", "faering_1"]] * 2

        computer.devices = alone
        computer.power_on()
        computer.answer("# ", "echo $(findmnt -no SOURCE /; cd /sys/class/watchdog/watchdog0; cat identity state)")
        assert "/dev/sda4 Software Watchdog active" in computer.expect("active\n")


def test_emergency_mode_ends_a_try(out, seconds, tmp_path_factory):
    with scratch(tmp_path_factory) as folder, open_lab(folder, seconds) as lab:
        guest = qemu.Guest(lab, 1, "", out / "faering.img")
        guest.kernel_arguments.append("systemd.unit=emergency.target")
        run("mren", "-i", f"{guest.disk}@@1M", "::EFI/Linux/faering_1.efi", "faering_1+2.efi")
        guest.power_on()
        lab.wait_until("the guest restarts", lambda: guest.starts() == 2)
        assert b"reboot: Restarting system" in guest.console.read_bytes() and b"initrd:" not in guest.console.read_bytes()
