"""Limits on Debian's own kernel: what needs CAP_SYS_RESOURCE or version 2 of control groups, which the testing machine may lack."""
import json
import platform
from collections.abc import Iterator

import pytest
from debs import packages_of
from host_images import busybox_archive
from stock_guest import StockGuest, stock_guest

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guest is for x86-64")

RUN = "docker run --net none"


@pytest.fixture(name="guest", scope="module")
def one_machine_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StockGuest]:
    with stock_guest(tmp_path_factory.mktemp("guest"), packages_of("HEAD"), "trixie") as guest:
        guest.sh("DEBIAN_FRONTEND=noninteractive apt-get --yes install /root/*.deb")
        guest.sh("faering cluster init")
        guest.sh("docker import - bb", busybox_archive())
        yield guest


def test_ulimits_above_the_engines_own_are_given(guest: StockGuest):
    show = "sh -c 'echo $(ulimit -n) $(ulimit -l)'"
    assert guest.sh(f"{RUN} --rm bb {show}").split()[0] == "1048576"
    guest.sh("prlimit --pid $(systemctl show -P MainPID faering-containers) --nofile=40000 --memlock=65536")
    guest.sh("systemctl reload faering-containers")
    assert guest.sh(f"{RUN} --rm --ulimit nofile=65536 --ulimit memlock=-1 bb {show} 2>&1") == "65536 unlimited"
    guest.sh(f"{RUN} -d --name roomy --user 1000 --ulimit nofile=65536 --ulimit memlock=-1 bb sleep 100000")
    assert guest.sh(f"docker exec roomy {show}") == "65536 unlimited"
    most = guest.sh("cat /proc/sys/fs/nr_open")
    done = guest.ssh(f"{RUN} --rm --ulimit nofile=-1 bb {show}")
    assert done.stdout.split()[0] == most and f"nofile is lowered to {most}" in done.stderr


def test_a_privileged_container_has_its_own_groups_as_an_engine_in_it_needs(guest: StockGuest):
    for more in ("", "--cgroupns private"):
        assert guest.sh(f"{RUN} --rm --privileged {more} bb cat /proc/self/cgroup") == "0::/"
    assert "/faering-containers/" in guest.sh(f"{RUN} --rm --privileged --cgroupns host bb cat /proc/self/cgroup")
    # An engine moves itself into a group below, so that it may hand the controllers on. exec and rm must cope with that.
    nest = "cd /sys/fs/cgroup; busybox mkdir init; echo 1 >init/cgroup.procs; echo +memory +cpu >cgroup.subtree_control; echo ready; exec sleep 100000"
    box = guest.sh(f"{RUN} -d --name engine --privileged bb sh -ec '{nest}'")
    guest.wait_for("docker logs engine | grep -q ready")
    assert guest.sh("docker exec engine cat /sys/fs/cgroup/cgroup.subtree_control") == "cpu memory"
    guest.sh(f"docker rm -f engine; test ! -e /sys/fs/cgroup/faering-containers/{box}")


def test_limits_that_version_2_lacks_give_warnings(guest: StockGuest):
    done = guest.ssh(f"{RUN} --rm --memory 32m --memory-swappiness 0 --oom-kill-disable --blkio-weight 300 bb cat /sys/fs/cgroup/memory.max")
    assert (done.returncode, done.stdout) == (0, f"{32 << 20}\n"), done.stderr
    assert "Memory swappiness discarded" in done.stderr and "OomKillDisable discarded" in done.stderr and done.stderr.count("WARNING") == 2
    info = json.loads(guest.sh("docker info -o json"))
    assert [info[key] for key in ("MemoryLimit", "SwapLimit", "OomKillDisable")] == [True, True, False]
    assert info["SecurityOptions"] == ["name=apparmor", "name=seccomp,profile=builtin", "name=cgroupns"]


def test_read_only_covers_the_file_systems_below(guest: StockGuest):
    done = guest.ssh(f"{RUN} --rm -v /:/host:ro bb busybox touch /host/run/written")
    assert "Read-only file system" in done.stderr


def test_daemons_and_shims_are_the_last_to_be_killed(guest: StockGuest):
    scores = "for p in $(pidof faering-store faering-fleet faering-containers faering-shim); do cat /proc/$p/oom_score_adj; done"
    own = "cat /proc/self/oom_score_adj"
    guest.sh(f"{RUN} -d --name small bb sleep 100000")
    guest.sh("systemctl reload faering-containers")
    assert guest.sh(f"{RUN} --rm bb {own}; docker exec small {own}; {RUN} --rm --oom-score-adj -5 bb {own}").split() == ["0", "0", "-5"]
    found = guest.sh(scores).split()
    assert len(found) >= 4 and set(found) == {"-900"}
    daemons = guest.sh("pidof faering-store faering-fleet faering-containers")
    assert guest.ssh(f"{RUN} --rm bb busybox awk 'BEGIN {{ while (1) all[n++] = sprintf(\"%999999s\", n) }}'").returncode == 137
    assert guest.sh("pidof faering-store faering-fleet faering-containers") == daemons
    assert "(faering" not in guest.sh("dmesg | grep 'Killed process'")
