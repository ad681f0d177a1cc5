"""What a container can do to its host."""
import json
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from waiting import wait_until


@pytest.fixture(scope="module", name="engine")
def running_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


def execute(engine: Engine, container: str, *command: str) -> int:
    """Runs it without any stream, and waits."""
    id = engine.json("POST", f"/containers/{container}/exec", {"Cmd": list(command)}, 201)["Id"]
    assert engine.request("POST", f"/exec/{id}/start", {"Detach": True})[0] == 200
    wait_until("the command ends", lambda: not (state := engine.json("GET", f"/exec/{id}/json"))["Running"] and state["ExitCode"] is not None, step=0.02)
    return engine.json("GET", f"/exec/{id}/json")["ExitCode"]


@pytest.mark.parametrize("tty", [False, True])
def test_an_exec_as_a_user_leaves_the_null_device_of_the_host_alone(engine: Engine, tty: bool):
    id = engine.start_container("sleep", "100", User="100:101", Tty=tty)
    # the user closes all devices that it was given, as the one that owns them
    assert execute(engine, id, "sh", "-c", "chmod 0 /proc/self/fd/0; chmod 0 /proc/self/fd/1; true") == 0
    assert engine.run("stat", "-c", "%u:%g %a", "/dev/null").stdout == "0:0 666\n"
    engine.request("DELETE", f"/containers/{id}?force=1")


@pytest.mark.parametrize("network", ["host", "none", "bridge"])
def test_control_groups_of_the_host_cannot_be_written(engine: Engine, network: str):
    mounts = [line.split() for line in engine.output("grep", " /sys", "/proc/self/mounts", host={"NetworkMode": network}).splitlines()]
    kernels = [(kind, options[:2]) for _, _, kind, options, *_ in mounts if kind != "tmpfs"]  # with version 1 an empty one holds the others
    assert len(kernels) >= 2 and {options for _, options in kernels} == {"ro"}, mounts
    command = "for file in $(find /sys -name cgroup.procs 2>/dev/null); do mkdir ${file%/*}/x 2>/dev/null && echo $file; done; true"
    assert engine.output("sh", "-c", command, host={"NetworkMode": network}) == ""


def test_volumes_are_closed_to_users_of_the_host(tmp_path: Path):
    (tmp_path / "state/volumes").mkdir(parents=True)  # as earlier versions left it
    (tmp_path / "state/volumes").chmod(0o755)
    with Engine(tmp_path) as engine:
        engine.output("sh", "-c", "cp /bin/busybox /data/id; chmod 4755 /data/id", host={"Binds": ["data:/data"]})
        own = engine.state / "volumes/data/_data/id"
        assert own.stat().st_mode & 0o4000
        # the folders of pytest are closed as well: the user's shell begins below them
        user = "setpriv --reuid 65534 --regid 65534 --clear-groups sh -c"
        done = engine.run("sh", "-c", f"cd {engine.state} && {user} 'volumes/data/_data/id'")
        assert done.returncode == 126 and "volumes/data/_data/id: Permission denied" in done.stderr


def test_a_user_may_listen_at_port_80_and_an_exec_has_the_limits_of_its_container(engine: Engine):
    id = engine.start_container("nc", "-l", "-p", "80", User="100:101", host={"NetworkMode": "none", "Ulimits": [
        {"Name": "nofile", "Soft": 99, "Hard": 99}]})
    listens = "until grep -q ' 0A ' /proc/net/tcp*; do test -d /proc/1 || exit 1; done"
    assert execute(engine, id, "sh", "-c", f"test $(ulimit -n) = 99 && {listens}") == 0
    engine.request("DELETE", f"/containers/{id}?force=1")


@pytest.mark.parametrize("runtime", ["crun", "runc"])
def test_refused_calls_fail_and_usual_ones_do_not(tmp_path: Path, runtime: str):
    with Engine(tmp_path, "--no-bridge", "--runtime", runtime) as engine:
        out = engine.output("sh", "-c", "mount -t tmpfs x /etc; unshare -U true; dd if=/dev/zero of=/x count=1 2>/dev/null && ls /x; ip link",
                            host={"NetworkMode": "none", "CapAdd": ["SYS_PTRACE"]})
        assert "mount: permission denied" in out and "unshare(0x10000000): Operation not permitted" in out and "/x\n" in out
        assert "lo:" in out and "eth0" not in out  # none is none, also without a bridge


def test_a_container_lies_in_the_control_group_that_it_is_given(engine: Engine):
    parent = f"faering-test-{time.monotonic_ns()}"
    folders = [folder / parent for folder in (Path("/sys/fs/cgroup"), *Path("/sys/fs/cgroup").iterdir()) if folder.is_dir()]
    try:
        id = engine.start_container("sleep", "1000", host={"CgroupParent": f"/{parent}/in", "Memory": 64 << 20})
        engine.wait_for_command(id)
        groups = Path(f"/proc/{engine.inspect(id)['State']['Pid']}/cgroup").read_text()
        assert f"/{parent}/in/{id}" in groups
        assert [row[-1] for row in engine.json("GET", f"/containers/{id}/top")["Processes"]] == ["sleep 1000"]
        assert engine.json("GET", f"/containers/{id}/stats?stream=0&one-shot=1")["memory_stats"]["limit"] == 64 << 20
        engine.request("DELETE", f"/containers/{id}?force=1")
        hog = engine.start_container("sh", "-c", "tail /dev/zero", host={"CgroupParent": parent, "Memory": 32 << 20})
        assert engine.wait(hog) == 137 and engine.inspect(hog)["State"]["OOMKilled"]
        engine.request("DELETE", f"/containers/{hog}")
        assert engine.request("POST", "/containers/create", {"Image": "bb", "Cmd": ["true"], "HostConfig": {"CgroupParent": "/a/../b"}})[0] == 400
    finally:
        for folder in folders:
            for one in (folder / "in", folder):
                if one.exists():
                    one.rmdir()


def test_a_seccomp_profile_of_one_s_own_is_applied(engine: Engine):
    profile = json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]})
    command = ("sh", "-c", "mkdir /x 2>/dev/null; echo $?")
    assert engine.output(*command, host={"SecurityOpt": [f"seccomp={profile}"]}) == "1\n"
    assert engine.output(*command) == "0\n"


def test_the_first_group_of_a_user_is_among_its_others(engine: Engine):
    """A program that changes its group must not shed one that files deny something."""
    id = engine.start_container("sh", "-c", "grep Groups /proc/self/status; sleep 100", User="app")
    assert "101 200" in engine.output("grep", "Groups", "/proc/self/status", User="app")
    assert execute(engine, id, "sh", "-c", "grep -q '101 200' /proc/self/status") == 0
    engine.request("DELETE", f"/containers/{id}?force=1")
