"""Types docs/xfs.md on a host that has data, and boots it with and without the new file system."""
from pathlib import Path

import pytest
from copies import LOOPS, NAMED_VOLUMES, kernel_has
from hosts import Hosts, import_image, needs_hosts, run, wait_until
from pages import Block, HostsReader

pytestmark = [needs_hosts, pytest.mark.skipif(not kernel_has("xfs"), reason="the kernel lacks XFS or loop devices")]

ONE_DISK, SECOND_DISK = "With one disk", "With a second disk"
SHOP = """services:
  db:
    image: bb
    command: sh -c 'echo start >>/data/log; exec sleep 1000000'
    init: true
    volumes: [records:/data]
volumes:
  records:
"""
NODES = """[Unit]
DefaultDependencies=no
Before=local-fs-pre.target
Wants=local-fs-pre.target
[Service]
Type=oneshot
ExecStart=/bin/sh /etc/loops
[Install]
WantedBy=sysinit.target
"""


class DiskReader(HostsReader):
    """Leaves one section out. A loop device stands for the second disk."""

    def __init__(self, hosts: Hosts, skipped: str, device: str):
        super().__init__(hosts)
        self.skipped, self.device = skipped, device

    def addresses(self, text: str) -> str:
        return text.replace("/dev/sdb", self.device).replace("20G", "400M")

    def follow_blocks(self, found: list[Block], *, only_files: bool = False) -> None:
        super().follow_blocks([block for block in found if block.section != self.skipped])


@pytest.mark.parametrize("skipped", [SECOND_DISK, ONE_DISK], ids=["one-disk", "second-disk"])
def test_xfs(tmp_path: Path, request: pytest.FixtureRequest, skipped: str) -> None:
    def wait_for_start(count: int) -> None:
        wait_until(f"start {count} on the same data", lambda: host.run("cat", f"{NAMED_VOLUMES}/shop_records/_data/log").stdout == "start\n" * count)

    run("truncate", "-s", "1G", str(tmp_path / "disk"))
    device = run("losetup", "--find", "--show", str(tmp_path / "disk")).stdout.strip()
    request.addfinalizer(lambda: run("losetup", "--detach", device))
    with Hosts(tmp_path, 1) as hosts:
        host, reader = hosts[0], DiskReader(hosts, skipped, device)
        host.write("/etc/loops", LOOPS)
        host.write("/etc/systemd/system/loops.service", NODES)
        host.write("/root/shop/compose.yaml", SHOP)
        host.enable("loops.service")
        host.power_on()
        host.sh("faering cluster init")
        import_image(host)
        host.sh("faering deploy --yes /root/shop/compose.yaml")
        wait_for_start(1)
        reader.follow("xfs")
        wait_for_start(2)
        assert host.sh(f"stat -f -c %T {NAMED_VOLUMES}") == "xfs\n"
        host.sh("faering volume copy shop_records")

        if skipped == SECOND_DISK:  # in a container, systemd never mounts a device
            host.sh("mv /var/lib/volumes.xfs /var/lib/away")
        host.reboot()
        wait_until("the volume is missed", lambda: "missing" in host.run("faering", "volume", "list").stdout)
        wait_until("status reports it", lambda: (done := host.run("faering", "status", "--check")).returncode != 0 and "shop_records" in done.stdout)
        wait_until("the engine runs", lambda: host.run("docker", "ps").returncode == 0)
        assert not host.is_active("shop-db@1.service")
        assert host.run("faering", "volume", "copy", "shop_records").returncode != 0
        host.sh(f"[ ! -e /var/lib/away ] || mv /var/lib/away /var/lib/volumes.xfs; mount {NAMED_VOLUMES}")
        wait_for_start(3)
        if skipped == SECOND_DISK:
            assert NAMED_VOLUMES not in host.run("fstrim", "--listed-in", "/etc/fstab", "--dry-run", "--verbose").stdout
            host.reboot()
            wait_for_start(4)
