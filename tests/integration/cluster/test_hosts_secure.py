"""`faering cluster secure`: a cluster that was founded without certificates gets them while it works."""
import subprocess
from pathlib import Path

import pytest
from hosts import Host, Hosts, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.variant]

# As on CoreOS: the names of the members are addresses, which no certificate can have as a name.
USER_DATA = """#cloud-config
coreos:
  etcd2:
    name: $private_ipv4
    initial-cluster: {cluster}
    initial-advertise-peer-urls: http://$private_ipv4:2380
    listen-peer-urls: http://$private_ipv4:2380
    listen-client-urls: http://0.0.0.0:2379
    advertise-client-urls: http://$private_ipv4:2379
    snapshot-count: 5000
  fleet:
    public-ip: $private_ipv4
    metadata: kept=yes
  units:
    - {{name: etcd2.service, command: start}}
    - {{name: fleet.service, command: start}}
"""

# Says each number once the store has acknowledged it.
WRITER = """
import os, urllib.request
number = 0
while not os.path.exists("/root/enough"):
    request = urllib.request.Request(f"http://127.0.0.1:2379/v2/keys/written/{number}", data=b"value=1", method="PUT")
    try:
        urllib.request.urlopen(request, timeout=5).read()
    except OSError:
        continue
    print(number, flush=True)
    number += 1
"""
CERTIFICATE = "--cacert /etc/faering/cluster/ca.pem --cert /etc/faering/cluster/machine.pem --key /etc/faering/cluster/machine-key.pem"


def status_of(host: Host, url: str, flags: str = "") -> str:
    return host.run("sh", "-c", f"curl -s --max-time 5 -o /dev/null -w '%{{http_code}}' {flags} {url}").stdout


def pids(hosts: Hosts) -> list[str]:
    return [host.show("everywhere.service", "MainPID")["MainPID"] for host in hosts]


def test_running_cluster_gets_certificates_without_a_stop(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        one, two, three = hosts
        for host in hosts:
            host.write("/var/lib/faering/boot/user-data", USER_DATA.format(cluster=",".join(f"{h.address}=http://{h.address}:2380" for h in hosts)))
            host.write("/etc/environment", f"COREOS_PRIVATE_IPV4={host.address}\n")
            host.enable("faering-boot.target")
        hosts.power_on()
        wait_until("all machines are listed", lambda: one.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
        one.write("/root/everywhere.service", "[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\nGlobal=true\n")
        one.ok("fleetctl", "start", "/root/everywhere.service")
        wait_until("the unit runs everywhere", lambda: "0" not in pids(hosts))
        before = pids(hosts)
        refused = one.run("faering", "machine", "remove", three.address)
        assert refused.returncode == 1 and '"faering cluster secure" adds them' in refused.stderr, refused.stderr

        one.write("/root/writer.py", WRITER)
        with (tmp_path / "written").open("w") as written, subprocess.Popen(one.command("python3", "/root/writer.py"), stdout=written) as writer:
            said = one.ok("faering", "cluster", "secure")
            assert said.count("accepts both TLS and plain HTTP") == 3
            for url, flags in ((f"http://{one.address}:2379/v2/keys", ""), (f"https://{one.address}:2379/v2/keys", CERTIFICATE)):
                assert status_of(two, url, flags) == "200"
            assert status_of(two, f"https://{one.address}:2379/v2/keys", "-k") == "000"  # TLS without a certificate
            assert two.address in one.ok("faering", "cluster", "secure")  # who still uses plain HTTP
            assert "closed now" in one.ok("faering", "cluster", "secure", "--finish")
            wait_until("it goes on", lambda: len((tmp_path / "written").read_text().splitlines()) > 100)
            one.write("/root/enough", "")
            assert writer.wait(timeout=20) == 0

        assert status_of(two, f"http://{one.address}:2379/v2/keys") == status_of(two, f"http://{one.address}:2380/members") == "403"
        assert status_of(one, "http://127.0.0.1:2379/v2/keys") == "200"
        kept = set(three.ok("etcdctl", "ls", "--quorum", "/written").split())
        assert kept >= {f"/written/{number}" for number in (tmp_path / "written").read_text().split()}
        assert pids(hosts) == before
        wait_until("all answer by TLS", lambda: three.run("faering", "cluster", "status").stdout.count("answers") == 3)
        assert " h1 " not in three.ok("faering", "cluster", "status")
        assert "kept=yes" in one.ok("fleetctl", "list-machines", "--full", "--no-legend")
        two.delay_user_data()
        two.reboot()  # the cloud-config is applied again
        wait_until("it is back", lambda: two.run("faering", "cluster", "status").stdout.count("answers") == 3)
        assert status_of(one, f"http://{two.address}:2379/v2/keys") == "403"
