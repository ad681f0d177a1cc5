"""Images after a loss of power."""
import fcntl
import hashlib
import json
import os
import select
import struct
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import NO_NETWORK, PLAIN_PORT, WAIT_SECONDS, Engine, serving_registry
from image_faults import archive, check_images, kill_at, prepare_request

# Nodes in the test's own /dev. A device that is mounted so is free again when its mount is gone.
LOOPS = "mknod /dev/loop-control c 10 237; for n in $(seq 0 31); do mknod /dev/loop$n b 7 $n; done; "
LOOP_MAJOR = 7
# Stops a file system without writing its files. With the journal, every name is on the disk, but only the contents that were synced.
EXT4_IOC_SHUTDOWN, WITH_JOURNAL, WITHOUT_JOURNAL = 0x8004587D, 1, 2
# ext4 would otherwise make up for a missing sync before a rename.
MOUNT = "mount -o loop,noauto_da_alloc /run/disk state"

pytestmark = pytest.mark.skipif(not Path("/dev/loop-control").exists(), reason="this machine has no loop devices")


@pytest.fixture(scope="module", name="engine")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("power")
    host = LOOPS + f"cd {folder}; truncate -s 64m /run/disk; mkfs.ext4 -q /run/disk; mkdir state; {MOUNT}"
    with Engine(folder, "--no-bridge", host=host) as engine, serving_registry(engine, folder / "registry", PLAIN_PORT):
        yield engine


def cut_power(engine: Engine, how: int) -> None:
    """And switches on again, with a copy of the disk: the kernel may still hold the old one."""
    engine.kill()
    state = os.open(f"/proc/{engine.holder.pid}/root{engine.state}", os.O_RDONLY)
    try:
        device = os.fstat(state).st_dev
        assert os.major(device) == LOOP_MAJOR and device != engine.folder.stat().st_dev, "this is not the test's own disk"
        fcntl.ioctl(state, EXT4_IOC_SHUTDOWN, struct.pack("I", how))
    finally:
        os.close(state)
    done = engine.run("sh", "-ec", f"cd {engine.folder}; umount -l state; cp /run/disk /run/later; mv /run/later /run/disk; {MOUNT}")
    assert done.returncode == 0, done.stderr
    engine.start()


def names(engine: Engine) -> dict[str, str]:
    return {name: row["Id"] for row in engine.json("GET", "/images/json") for name in row["RepoTags"] or []}


def saved_image() -> bytes:
    layer = archive({"file": os.urandom(100000)})
    config = {"os": "linux", "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}}
    manifest = [{"Config": "config.json", "RepoTags": ["loaded:latest"], "Layers": ["layer.tar"]}]
    return archive({"manifest.json": json.dumps(manifest).encode(), "config.json": json.dumps(config).encode(), "layer.tar": layer})


def request_for(engine: Engine, action: str) -> tuple[str, bytes, str]:
    if action == "build":
        dockerfile = f"FROM bb\nRUN echo {os.urandom(8).hex()} > /file\n"
        return "/build?t=built&networkmode=none", archive({"Dockerfile": dockerfile.encode()}), "POST"
    if action == "load":
        return "/images/load", saved_image(), "POST"
    if action == "tag":
        return f"/images/bb/tag?repo=tagged&tag={os.urandom(8).hex()}", b"", "POST"
    if action == "rmi":
        engine.json("POST", "/images/load", saved_image())
        return "/images/loaded", b"", "DELETE"
    return *prepare_request(engine, action), "POST"


@pytest.mark.parametrize("action", ["build", "commit", "import", "load", "pull", "tag", "rmi", "prune"])
def test_an_answered_request_survives_a_power_cut(engine: Engine, action: str):
    def listed() -> list[dict]:
        return sorted(engine.json("GET", "/images/json?all=1"), key=lambda row: row["Id"])

    target, body, method = request_for(engine, action)
    before = listed()
    status, answer = engine.request(method, target, body)
    after = listed()
    assert status < 300 and after != before, answer
    cut_power(engine, WITHOUT_JOURNAL)
    assert listed() == after
    check_images(engine)


@pytest.mark.variant
@pytest.mark.parametrize("action", ["build", "commit", "load", "tag", "rmi", "prune"])
def test_a_power_cut_after_each_step_of(engine: Engine, action: str):
    for step in range(1, 40):
        request = request_for(engine, action)
        kept = names(engine).keys() - ({"loaded:latest"} if action == "rmi" else set())
        if not kill_at(engine, step, *request):
            break
        cut_power(engine, WITH_JOURNAL)
        check_images(engine)
        assert kept <= names(engine).keys()
        engine.json("POST", "/containers/prune")
        engine.json("POST", "/images/prune")
    assert 1 < step < 39
    assert engine.output("echo", "it runs", host=NO_NETWORK) == "it runs\n"


def test_an_answered_start_survives_a_power_cut(engine: Engine):
    container = engine.start_container("sleep", "1000", host=NO_NETWORK)
    before = engine.inspect(container)["State"]
    shim = os.pidfd_open(engine.shim_of(before["Pid"]))
    cut_power(engine, WITHOUT_JOURNAL)
    assert select.select([shim], [], [], WAIT_SECONDS)[0]  # it listened on the old disk, so the engine has ended its container
    os.close(shim)
    engine.wait(container)
    state = engine.inspect(container)["State"]
    assert (state["StartedAt"], state["ExitCode"]) == (before["StartedAt"], 137)
