"""A machine with systemd runs out of disk and of memory. Its healthy service must not look sick, and our daemons must outlast the culprit."""
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from host_machines import HostMachines, form_cluster
from hosts import Hosts, group_folders, needs_hosts, run

pytestmark = [needs_hosts, pytest.mark.in_order]
DAEMONS = "faering-store faering-fleet faering-containers"
CHECK = {"test": ["CMD", "sh", "-c", "test ! -e /dev/shm/sick && echo >>/dev/shm/checks"], "interval": "200ms", "retries": 3}


@pytest.fixture(scope="module", name="web")
def web_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Application]:
    """/var/lib/faering is an ext4 of its own, which keeps a part for root, as usual."""
    folder = tmp_path_factory.mktemp("shortage")
    run("mkfs.ext4", "-q", str(folder / "image"), "600M")
    with Hosts(folder) as hosts:
        (folder / "disk").mkdir()
        run(*hosts.inside("mount", "-o", "loop", str(folder / "image"), str(folder / "disk")))
        hosts.add({"/var/lib/faering": folder / "disk"})
        app = Application(prepare(form_cluster(hosts)), "shop", {"web": service(healthcheck=CHECK, restart="always")})
        app.deploy()
        yield app


def daemons(machines: HostMachines) -> str:
    return machines.sh("m1", f"systemctl show -p MainPID -p ActiveState {DAEMONS}")


def problems(machines: HostMachines) -> list[str]:
    return [f"{one['kind']} {one['subject']}" for one in json.loads(machines.sh("m1", "faering status --json"))["problems"]]


def in_container(machines: HostMachines, script: str) -> str:
    """`docker exec` needs room on the disk."""
    return machines.sh("m1", f"cd /proc/$(docker inspect -f '{{{{.State.Pid}}}}' shop.web.1)/root; {script}")


def test_a_full_disk_is_the_only_problem_and_the_store_goes_on(web: Application) -> None:
    machines = web.machines
    before = daemons(machines)
    machines.sh("m1", "cd /var/lib/faering; ! fallocate -l 600M filler; ! cat /dev/zero >>filler; sync -f .; ! cat /dev/zero >>filler")
    try:
        in_container(machines, ": >dev/shm/checks")
        wait_for("its checks go on", lambda: int(in_container(machines, "wc -l <dev/shm/checks")) >= 10)
        machines.sh("m1", "value=$(head -c 100000 /dev/zero | tr '\\0' v); for n in $(seq 40); do faering store set /big $value >/dev/null; done")
        wait_for("status says so", lambda: problems(machines) == ["ill m1", "disk-full m1"])
        in_container(machines, "touch dev/shm/sick")
        wait_for("a real sickness is seen", lambda: problems(machines) == ["ill m1", "disk-full m1", "unhealthy shop-web@1.service"])
        in_container(machines, "rm dev/shm/sick")
        assert daemons(machines) == before
    finally:
        machines.sh("m1", "rm /var/lib/faering/filler; faering store rm /big")
    wait_for("all is well", lambda: not problems(machines))


@pytest.mark.variant
def test_the_kernel_kills_the_service_that_takes_all_memory(web: Application) -> None:
    machines = web.machines
    group = machines.hosts["m1"].group
    limit = next(file for top in group_folders() for name in ("memory.limit_in_bytes", "memory.max") if (file := top / group / name).exists())
    before, starts = daemons(machines), web.starts()
    limit.write_text("400M")
    try:
        with Application(machines, "hog", {"eater": service("until [ -e /tmp/eat ]; do sleep 0.1; done; exec tail /dev/zero")}) as hog:
            hog.deploy()
            hog.sh("eater", "touch /tmp/eat")
            wait_for("status names it", lambda: "eater of hog has failed on m1: it was killed for lack of memory" in machines.sh("m1", "faering status"))
            assert problems(machines) == ["failed hog-eater@1.service"]
    finally:
        limit.write_text("max" if limit.name == "memory.max" else "-1")
    assert (daemons(machines), web.starts()) == (before, starts)


@pytest.mark.variant
def test_the_daemons_keep_their_code_in_memory_and_outlast_their_children(web: Application) -> None:
    host = web.machines.hosts["m1"]
    for unit in DAEMONS.split():
        mappings = re.split(r"\n(?=[0-9a-f]+-)", Path(f"/proc/{host.outside_pid(int(host.show(unit, 'MainPID')['MainPID']))}/smaps").read_text())
        code = [one for one in mappings if re.match(r"\S+ r-xp .*/(faering-\w+|libc\.so\S*|libuv\S*)\n", one)]
        # The store is not root, and without CAP_SYS_RESOURCE systemd cannot raise its limit for all libraries.
        assert len(code) == 3 and all(" lo " in one for one in code[:1 if unit == "faering-store" else 3]), unit
    assert host.show("faering-store", "LimitMEMLOCK")["LimitMEMLOCK"] == str(64 << 20)
    assert all(host.show(unit, "OOMPolicy")["OOMPolicy"] == "continue" for unit in ("faering-fleet", "faering-containers"))
