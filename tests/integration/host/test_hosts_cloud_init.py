"""cloud-init's keys on hosts with systemd: what happens once, and what is left to an installed cloud-init."""
import uuid
from pathlib import Path

import pytest
from hosts import Hosts, needs_hosts, wait_until

pytestmark = needs_hosts


def test_runcmd_runs_once_and_what_it_starts_goes_on(tmp_path: Path) -> None:
    """The power fails while faering-boot still waits for a unit, as it does when runcmd restarts the machine."""
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.write("/var/lib/faering/boot/user-data", """#cloud-config
runcmd: ["false", "sleep infinity & echo $! >>/var/started"]
coreos:
  units: [{name: slow.service, command: start, content: "[Service]\\nType=oneshot\\nExecStart=sh -c '[ -e /var/quick ] || sleep infinity'\\n"}]
""")
        host.enable("faering-boot.target")
        host.power_on(wait=False)
        wait_until("runcmd has ended", lambda: host.path("/var/started").exists()
                   and host.show("faering-boot-late.service", "ActiveState") == {"ActiveState": "inactive"})
        host.sh("kill -0 $(cat /var/started); touch /var/quick")
        host.pull_plug()
        host.power_on()
        assert host.show("faering-boot-late.service", "LoadState") == {"LoadState": "not-found"}
        assert len(host.read("/var/started").split()) == 1


@pytest.mark.variant
def test_user_data_that_only_cloud_init_finds(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.write("/etc/tmpfiles.d/cloud-init.conf", "f /run/cloud-init/instance-data.json\n")
        host.write("/var/lib/cloud/instance/user-data.txt", """#cloud-config
write_files: [{path: /etc/theirs, content: x}]
coreos:
  units: [{name: ours.service, command: start, content: "[Service]\\nExecStart=sleep infinity\\n"}]
""")
        host.enable("faering-boot.target")
        host.power_on()
        wait_until("the outcome is noted", lambda: "cloud-init has applied the others" in host.run("faering", "boot", "status").stdout)
        assert host.is_active("ours.service") and not host.path("/etc/theirs").exists()


@pytest.mark.variant
def test_store_of_a_copied_disk_waits_for_a_decision(tmp_path: Path) -> None:
    drive = tmp_path / "drive"
    drive.mkdir()
    (drive / "user-data").write_text("#cloud-config\ncoreos: {units: [{name: etcd2.service, command: start}]}\n")
    (drive / "meta-data").write_text("instance-id: first\n")
    with Hosts(tmp_path, 1, binds={"/media/cidata": drive}) as hosts:
        host = hosts[0]
        host.enable("faering-boot.target")
        host.power_on()
        wait_until("the store answers", lambda: host.run("etcdctl", "set", "/kept", "yes").returncode == 0)
        (drive / "meta-data").write_text("instance-id: second\n")
        host.reboot()
        assert not host.is_active("faering-store.service") and "its store waits" in host.run("faering", "host", "identity").stdout
        assert uuid.UUID(host.read("/etc/machine-id").strip()).hex != host.id
        host.ok("faering", "host", "identity", "keep")
        wait_until("the store has its data", lambda: host.run("etcdctl", "get", "/kept").stdout == "yes\n")
