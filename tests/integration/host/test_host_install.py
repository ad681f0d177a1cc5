"""`faering host install`, on files that stand for disks. test_hosts_install.py boots what it writes."""
import functools
import gzip
import http.server
import os
import re
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from installers import GIB, Installer
from stores import BUILD

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes a mount namespace")
AT_ONCE = ("sda", "--config", "config", "--yes")
DISK, KEY, CLUSTER, SURE = "install on: ", "SSH key: ", "new or none): ", "[yes/no] "


@pytest.fixture
def installer(tmp_path: Path) -> Installer:
    made = Installer(tmp_path)
    made.attach("sda")
    return made


@pytest.fixture
def url(installer: Installer) -> Iterator[str]:
    with http.server.HTTPServer(("127.0.0.1", 0), functools.partial(http.server.SimpleHTTPRequestHandler, directory=installer.root)) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def refusal(installer: Installer, *arguments: str) -> str:
    disk = installer.root / "dev/sda"
    os.utime(disk, (0, 0))
    said = installer.run(*arguments, code=1)
    assert "no disk was changed" in said and not installer.has_written() and disk.stat().st_mtime == 0
    return said


def put(disk: Path, at: int, data: bytes) -> None:
    with disk.open("r+b") as file:
        file.seek(at)
        file.write(data)


def test_unattended(installer: Installer) -> None:
    (installer.root / "dev/disk/by-id/ata-X").symlink_to("../../sda")
    (installer.state / "stale").mkdir(parents=True)
    installer.mock("efibootmgr", r"printf 'Boot0001* Faering 2\tHD(1)\nBoot000A* Faering\tHD(1)\n'")
    assert installer.run("/dev/disk/by-id/ata-X", *AT_ONCE[1:], "--if-empty").endswith('type "reboot".\n')
    assert installer.user_data.read_text() == (installer.root / "config").read_text()
    assert [path.stat().st_mode & 0o777 for path in (installer.state, *installer.state.rglob("*"))] == [0o755] * 5 + [0o600]
    assert installer.calls("systemd-repart")[-1] == (
        "--definitions=/run/faering/installer/repart.d --empty=force --seed=random --dry-run=no --no-pager /dev/sda")
    assert installer.calls("efibootmgr") == ["", "--quiet --bootnum 000A --delete-bootnum",
                                             r"--quiet --create --disk /dev/sda --part 1 --label Faering --loader \EFI\BOOT\BOOTX64.EFI"]


def test_dialogue(installer: Installer, url: str) -> None:
    installer.attach("sda", 500 * 10**9, model="Samsung SSD 870 EVO", serial="S6PX1", children=[installer.device("sda1", fstype="ntfs", label="Data")])
    installer.attach("sdb", label="FAERING_INSTALL")
    installer.attach("sdc", fstype="ext4", label="\x1b[2J")
    with installer.dialogue() as user:
        listing = user.answer(DISK, "")
        assert re.search(r'sda +500 GB +Samsung SSD 870 EVO +ntfs "Data"; 1 partition', listing) and "Not offered: sdb" in listing
        user.answer(DISK, "sdb")
        assert "holds the installer" in user.answer(DISK, "sda")
        user.answer("]: ", "my pc")
        assert "cannot be the name" in user.answer("]: ", "no")
        user.answer(KEY, "id")
        assert "private key" in user.answer(KEY, installer.key[:50])
        assert "damaged" in user.answer(KEY, f"{url}/missing")
        assert "404" in user.answer(KEY, f"{url}/id.pub")
        assert "SHA256:" in user.answer(SURE, "no")
        user.answer(KEY, f"{url}/id.pub")
        user.answer(SURE, "yes")
        user.answer(CLUSTER, "")
        user.answer(CLUSTER, "none\nyes")  # what is typed ahead confirms nothing
        assert "S6PX1" in user.answer(SURE, "")
        user.answer(SURE, "yes")
        user.end()
    assert "\x1b" not in user.screen
    assert installer.user_data.read_text().endswith(f'hostname: "no"\nssh_authorized_keys:\n  - "{installer.key}"\n')


def test_default_names_differ(installer: Installer) -> None:
    texts = set()
    for _ in range(2):
        with installer.dialogue("sda", "--yes") as user:
            user.type(f"\n{installer.key}\nnew\n")
            user.end()
        texts.add(installer.user_data.read_text())
    assert len(texts) == 2


@pytest.mark.parametrize("answer", ["no", "\x04"])
def test_without_a_yes_nothing_is_erased(installer: Installer, answer: str) -> None:
    with installer.dialogue(*AT_ONCE[:-1]) as user:
        user.answer(SURE, answer)
        assert "no disk was changed" in user.end(1)
    assert not installer.has_written()


@pytest.mark.parametrize("change", [{"disk-seq": 9}, {"mountpoint": "/mnt"}])
def test_disk_changes_during_the_questions(installer: Installer, change: dict) -> None:
    with installer.dialogue(*AT_ONCE[:-1]) as user:
        user.read(SURE)
        installer.attach("sda", **change)
        user.type("yes\n")
        assert "no disk was changed" in user.end(1)
    assert not installer.has_written()


def test_neither_ctrl_c_nor_a_second_console_disturbs_the_writing(installer: Installer) -> None:
    os.mkfifo(installer.root / "run/gate")
    installer.mock("systemd-repart", 'case "$*" in *run=no*) cat /run/gate;; esac')
    with installer.dialogue(*AT_ONCE) as user:
        with (installer.root / "run/gate").open("w"):
            user.type("\x03")
            assert "another installation is running" in installer.run(*AT_ONCE, code=1)
        user.end()


def test_outside_the_installer(installer: Installer) -> None:
    installer.state.parent.rmdir()
    assert "faering.iso" in refusal(installer, *AT_ONCE)


def test_missing_options_are_named(installer: Installer) -> None:
    assert installer.run(code=2).endswith("needs: DISK, --config FILE, --yes\n")
    assert installer.run("sda", "--yes", code=2).endswith("needs: --config FILE\n")


def test_firmware_names_the_medium(installer: Installer) -> None:
    uuid = "55dbc307-5953-4693-b640-e2199025db67"
    installer.attach("sda", children=[installer.device("sda1", partuuid=uuid)])
    variable = installer.root / "sys/firmware/efi/efivars/LoaderDevicePartUUID-4a67b082-0a4c-41cf-b6c7-440b29bb8c4f"
    variable.write_bytes(b"\6\0\0\0" + f"{uuid.upper()}\0".encode("utf-16-le"))
    assert "holds the installer" in refusal(installer, *AT_ONCE)
    with installer.dialogue() as user:
        assert "there is no disk to install on" in user.end(1)


def test_medium_that_udev_missed(installer: Installer) -> None:
    installer.attach("sda", label="FAERING_INSTALL")
    installer.mock("lsblk", 'case "$*" in *blkid*) cat /run/disks;; *) sed s/FAERING_INSTALL// /run/disks;; esac')
    assert "holds the installer" in refusal(installer, *AT_ONCE)


@pytest.mark.parametrize("at, length", [(0, 1), (2 * GIB - 1, 1), (GIB, 9 << 20)])
def test_data_without_a_signature_is_data(installer: Installer, at: int, length: int) -> None:
    put(installer.attach("sda"), at, b"x" * length)
    assert "data of an unknown kind" in refusal(installer, *AT_ONCE, "--if-empty")


def test_signatures_that_udev_missed_are_found_and_erased(installer: Installer) -> None:
    partition = installer.device("sda1")
    files = [installer.root / "dev/sda", installer.root / "dev/sda1"]
    for file in files:
        subprocess.run(["/usr/sbin/mkswap", file], check=True, capture_output=True)
    assert "signature of swap" in refusal(installer, *AT_ONCE, "--if-empty")
    put(installer.attach("sda", children=[partition]), 2 * GIB - 9, b"some RAID")
    installer.run(*AT_ONCE)
    assert subprocess.check_output(["/usr/sbin/wipefs", *files]) == b""
    installer.attach("sda")
    installer.run(*AT_ONCE, "--if-empty")


@pytest.mark.parametrize("program", ["lsblk", "wipefs", "systemd-repart"])
def test_early_failure_changes_nothing(installer: Installer, program: str) -> None:
    installer.mock(program, "echo Input/output error >&2; exit 1")
    assert "Input/output error" in refusal(installer, *AT_ONCE, "--if-empty")


def test_late_failures(installer: Installer) -> None:
    installer.mock("efibootmgr", "exit 2")
    assert "put this disk first in the boot order" in installer.run(*AT_ONCE)
    installer.mock("systemd-repart", 'case "$*" in *run=no*) exit 1;; esac')
    assert "will not boot" in installer.run(*AT_ONCE, code=1)


@pytest.mark.parametrize("text, reason", [
    ("", "nobody could log in"),
    ("#cloud-config\nhostname: m1\n", "nobody could log in"),
    ("#cloud-config\nssh_authorized_keys: [ssh-ed25519 AAAA... admin]\n", "damaged"),
    ("#cloud-config\nssh_authorized_keys: [KEY]\nusers: [\n", "line"),
    ("ssh_authorized_keys: [KEY]\n", "#cloud-config"),
    ("#cloud-config\nssh_authorized_keys: [KEY]\nfaering: {machines: [10.0.0.1], token: FJ1-12}\n", "line 3: the token has 6 characters"),
    ('{"ignition": {"version": "3.0.0"}}', "Ignition"),
])
def test_bad_config(installer: Installer, text: str, reason: str) -> None:
    (installer.root / "config").write_text(text.replace("KEY", installer.key))
    assert reason in refusal(installer, *AT_ONCE)


def test_forms_of_a_config(installer: Installer, url: str) -> None:
    config = installer.root / "config"
    text = ("\ufeff" + config.read_text() + "coreos: {fleet: {public-ip: $private_ipv4}}\n").replace("\n", "\r\n")
    for content in (text.encode(), text.encode("utf-16-le"), gzip.compress(text.encode())):
        config.write_bytes(content)
        assert "warning" not in installer.run("sda", "--yes", "--config", f"{url}/config")
        assert installer.user_data.read_bytes() == text.encode()


def test_cloud_init_drive_counts_only_in_a_virtual_machine(installer: Installer) -> None:
    installer.attach("sr1", type="rom", fstype="iso9660", label="cidata")
    assert "warning" not in installer.run("sda", "--yes")
    assert all(line.startswith("#") for line in installer.user_data.read_text().splitlines())
    installer.mock("systemd-detect-virt", "exit 1")
    assert "Only virtual machines" in installer.run("sda", "--yes", code=2)


def test_the_released_abbreviation_still_means_identity() -> None:
    assert "host identity" in subprocess.check_output([BUILD / "src/cli/faering", "host", "i", "--help"], text=True)
