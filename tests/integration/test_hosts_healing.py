"""Units and machines that recover by themselves, and commands that say what is wrong meanwhile. In this cluster systemd runs the units of
the first host, and the embedded supervisor those of the second."""
import json
import re
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, import_image, needs_hosts, wait_until

pytestmark = needs_hosts
FLEET = ("faering", "fleet")
STORE_DISK = "/srv/store"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("healing"), 2) as hosts:
        hosts[1].write("/etc/fleet/fleet.conf", "supervisor=embedded\n")
        hosts.power_on()
        hosts[0].sh(f"mkdir {STORE_DISK} && mount -t tmpfs -o size=200M tmpfs {STORE_DISK}")
        hosts[0].write("/etc/systemd/system/faering-store.service.d/log.conf",
                       f"[Service]\nEnvironment=ETCD_WAL_DIR={STORE_DISK}/log\nReadWritePaths={STORE_DISK}\n")
        hosts[0].sh("systemctl daemon-reload; faering cluster init")
        hosts[1].sh(re.search("faering cluster join .*", hosts[0].ok("faering", "cluster", "token"))[0])
        wait_until("both are in fleet", lambda: len(hosts[0].ok(*FLEET, "list-machines", "--no-legend").splitlines()) == 2)
        for host in hosts:
            import_image(host)
        yield hosts


@pytest.fixture
def hosts(cluster) -> Iterator[Hosts]:
    yield cluster
    units = cluster[0].ok(*FLEET, "list-unit-files", "--no-legend", "--fields", "unit").split()
    if units:
        cluster[0].ok(*FLEET, "destroy", *units)


@pytest.fixture(params=["systemd", "embedded"])
def host(request, hosts) -> Host:
    return hosts[request.param == "embedded"]


def api(host: Host, path: str) -> dict:
    return json.loads(host.ok("curl", "-sS", "--unix-socket", "/run/faering/fleet.sock", f"http://localhost/faering/v1/{path}"))


def unit(host: Host, name: str, service: str, fleet: str | None = None) -> str:
    """Writes a unit file, by default one for this host."""
    host.write(f"/root/{name}.service", f"[Service]\n{service}\n[X-Fleet]\n{f'MachineID={host.id}' if fleet is None else fleet}\n")
    return f"/root/{name}.service"


def state(host: Host, name: str) -> dict:
    return next(iter(api(host, f"states/{name}.service").get("states", [])), {})


def test_machine_with_a_nearly_full_disk_takes_no_new_units_until_it_has_room(hosts):
    full, other = hosts

    def why() -> str:
        return next(one.get("diskFull", "") for one in api(other, "machines")["machines"] if one["id"] == full.id)

    def disk() -> dict:
        usage = api(other, f"usage?machine={full.id}")
        assert isinstance(usage["load"], float) and usage["cpus"] >= 1 and len(usage["disks"]) == 2
        return next(one for one in usage["disks"] if one["path"].startswith(STORE_DISK))

    def leave_free(mebibytes: int) -> None:
        size = full.path(f"{STORE_DISK}/filler").stat().st_size + disk()["free"] - (mebibytes << 20)
        full.sh(f"fallocate -l {size} {STORE_DISK}/filler; truncate -s {size} {STORE_DISK}/filler")

    full.ok(*FLEET, "start", unit(full, "old", "ExecStart=/bin/sleep 1000"))
    assert not why() and not disk()["nearlyFull"] and disk()["size"] == 200 << 20
    full.write(f"{STORE_DISK}/filler", "")
    leave_free(40)
    assert f"the disk of {STORE_DISK}/log is nearly full" in wait_until("the cluster knows", why)
    assert why() in full.journal("faering-fleet")
    full.ok(*FLEET, "start", "--no-block", unit(full, "new", "ExecStart=/bin/sleep 1000"))
    explained = other.ok(*FLEET, "explain", "new")
    assert "1 with a nearly full disk" in explained and why() in explained
    leave_free(56)  # above the reserve of 50 MiB, but not by enough
    assert disk()["nearlyFull"] and state(other, "old")["active"] == "active" and not state(other, "new")
    full.ok("rm", f"{STORE_DISK}/filler")
    wait_until("the new unit runs", lambda: state(other, "new").get("active") == "active")
    assert not why() and "the disks have room again" in full.journal("faering-fleet")
