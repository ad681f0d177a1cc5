"""Machines that boot at once, with one text for all, found a cluster with certificates."""
import subprocess
from pathlib import Path

from host_clusters import roles
from hosts import Host, Hosts, needs_hosts, wait_until
from stores import BUILD

pytestmark = needs_hosts
USER_DATA = "/var/lib/faering/boot/user-data"
UNIT = "faering-assemble.service"


def new_token() -> str:
    """As on any computer."""
    return subprocess.run([BUILD / "src/cli/faering", "cluster", "token", "--new"], capture_output=True, text=True, check=True).stdout.strip()


def set_up(host: Host, user_data: str) -> None:
    host.write(USER_DATA, user_data)
    host.enable("faering-boot.target")


def has_ended(host: Host) -> bool:
    """Whether the unit has done its work, or failed."""
    return host.show(UNIT, "ActiveState")["ActiveState"] in ("inactive", "failed") and host.journal(UNIT) != ""


def test_machines_that_boot_at_once_found_one_cluster(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        one, two, three = hosts
        text = (f"#cloud-config\nfaering:\n  machines: [{', '.join(host.address for host in hosts)}]\n  token: {new_token()}\n"
                "coreos:\n  fleet:\n    metadata: disk=ssd\n")
        for host in hosts:
            set_up(host, text)
        three.write("/etc/hostname", "h1\n")  # as copies of an image have it
        hosts.power_on()
        for host in hosts:
            wait_until(f"{host.name} is one of the cluster, and the token has ended", lambda host=host: has_ended(host))
            assert 'belongs to cluster "' in host.journal(UNIT)
            assert host.failed_units() == ""
        assert roles(one) == roles(three) == ["leader", "voter", "voter"]
        one.ok("etcdctl", "set", "/kept", "yes")
        # At a later boot nothing changes.
        settings = two.read("/etc/faering/store.env")
        two.delay_user_data()
        two.reboot()
        wait_until("it has looked", lambda: has_ended(two))
        wait_until("it is back", lambda: roles(two) == ["leader", "voter", "voter"])
        assert two.read("/etc/faering/store.env") == settings
        assert "FLEET_METADATA=disk=ssd" in two.ok("cat", f"/proc/{two.show('faering-fleet.service', 'MainPID')['MainPID']}/environ")
        # One that was set up anew does not begin a second cluster.
        three.sh("systemctl stop 'faering-*'; rm -r /etc/faering /var/lib/faering/store /etc/systemd/system/multi-user.target.wants/faering-[!b]*")
        three.reboot()
        wait_until("it has given up", lambda: has_ended(three))
        assert "belongs to a cluster that does not know the token" in three.journal(UNIT)
        assert not three.path("/etc/faering/cluster").exists()
