"""The .env files that systemd reads for the daemons' units, as editors on Windows save them."""
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]
MARK = "\ufeff"


@pytest.fixture(scope="module", name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    with Hosts(tmp_path_factory.mktemp("settings"), 1) as hosts:
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        yield hosts[0]


def variables_after_restart(host: Host, unit: str) -> list[str]:
    host.ok("systemctl", "restart", unit)
    return host.sh(f"cat /proc/$(systemctl show -P MainPID {unit})/environ").split("\0")


@pytest.mark.parametrize("name", ["store", "fleet", "join", "containers"])
def test_first_line_counts_behind_a_byte_order_mark(host: Host, name: str) -> None:
    path = f"/etc/faering/{name}.env"
    before = host.sh(f"cat {path} || true")
    host.replace(path, f"{MARK}FIRST=1\n{before}".replace("\n", "\r\n"))
    assert "FIRST=1" in variables_after_restart(host, f"faering-{name}")
    host.replace(path, before)
    assert "FIRST=1" not in variables_after_restart(host, f"faering-{name}")


@pytest.mark.parametrize("content, told", [(r"\377\376A\0", "the file is in UTF-16"), (r"A=1\nexport B=2", "line 2 is ignored")])
def test_log_says_what_systemd_leaves_out(host: Host, content: str, told: str) -> None:
    host.sh(f"printf '{content}' >/etc/faering/containers.env; systemctl restart faering-containers")
    wait_until("the log has it", lambda: f"/etc/faering/containers.env: {told}" in host.sh("journalctl -b --no-pager"))


def test_regular_backup_opens_with_a_clean_passphrase_file(host: Host) -> None:
    host.write("/root/windows", f"{MARK}secret\r\n")
    host.write("/etc/faering/backup.env", f"{MARK}FAERING_BACKUP_DIRECTORY=/root/backups\r\nFAERING_BACKUP_PASSPHRASE_FILE=/root/windows\r\n")
    host.sh("mkdir /root/backups; systemctl start faering-backup.service")
    host.sh("echo secret >/root/clean; faering restore --check --passphrase-file /root/clean /root/backups/*")
