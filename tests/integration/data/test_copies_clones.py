"""Copies of volumes on file systems that can clone files, on two local machines: the files are sent after the pause, as they were in it."""
import contextlib
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from copies import MB, SHELF, Site, Stall, change_volume, check, describe, fill_volume, kernel_has, mount_disk, overwrite_unseen
from fleets import wait_for
from machines import RUN_SECONDS, Machines
from released_build import older_programs, upgrade_programs

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"),
              pytest.mark.skipif(not (kernel_has("xfs") and kernel_has("btrfs")), reason="the kernel lacks XFS, Btrfs or loop devices")]

REWRITER = "while :; do dd if=/dev/urandom of={}/file bs=1M count=1 conv=notrunc status=none; done"


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("clones"), 2) as machines:
        yield Site(machines)


def disk(site: Site, folder: str, file_system: str) -> Path:
    mount_disk(site.machines, "m1", folder, file_system)
    return site.path("m1", folder)


def holding(*paths: str) -> str:
    """A service that has the files open for writing. So they count as changed in each pass, for a minute after their last change."""
    return f"ExecStart=/bin/sh -c 'exec sleep infinity {' '.join(f'{3 + at}<>{path}' for at, path in enumerate(paths))}'"


@contextlib.contextmanager
def after_the_pause(site: Site, volume: str) -> Iterator[None]:
    """Makes a copy, which waits with its clones while the body runs."""
    with Stall(site, "m1", '"send"', "cloned") as stall, site.running(f"volume copy {volume}") as command:
        stall.wait()
        assert not site.sh("m1", "ls /run/faering/fleet/pauses")
        yield
        stall.end()
        assert command.wait(RUN_SECONDS) == 0, command.stdout.read()


def free(site: Site, folder: str) -> int:
    site.sh("m1", f"sync -f {folder}")
    found = os.statvfs(site.path("m1", folder))
    return found.f_bavail * found.f_frsize


@pytest.mark.parametrize("file_system", ["xfs", "btrfs"])
def test_a_copy_shows_the_moment_of_the_pause(site: Site, file_system: str) -> None:
    volume = f"/var/{file_system}"
    top = disk(site, volume, file_system)
    fill_volume(top)
    for name in ("one", "acl", "attribute"):
        (top / name).write_bytes(os.urandom(MB + 1))
    with site.unit("moment", f"Volume={volume}", service=holding(*(f"{volume}/{name}" for name in ("one", "acl", "attribute", "holes", "capable", "setuid")))):
        old = describe(top)
        with after_the_pause(site, volume):
            check(top, old)
            change_volume(top)
        (first,) = site.copies(volume)
        check(site.stored(site.copy(volume), volume), describe(top))
        check(site.stored(first, volume), old)


def test_changes_just_before_the_pause_arrive(site: Site) -> None:
    volume = "/var/late"
    top = disk(site, volume, "xfs")
    fill_volume(top)
    with site.unit("late", f"Volume={volume}"):
        old, first = describe(top), site.copy(volume)
        # With nothing changed, the first run of rsync is the last before the pause.
        with Stall(site, "m1", '"send"', "after pass 1") as stall, site.running(f"volume copy {volume}") as command:
            stall.wait()
            change_volume(top)
            for number in range(2000):
                (top / f"folder/{number}").write_bytes(os.urandom(number * 37))
            stall.end()
            assert command.wait(RUN_SECONDS) == 0, command.stdout.read()
        check(site.stored(site.copies(volume)[0], volume), describe(top))
        check(site.stored(first, volume), old)


def test_a_group_may_span_file_systems(site: Site) -> None:
    for folder, file_system in (("/var/a", "ext4"), ("/var/a/inner", "xfs"), ("/var/b", "btrfs"), ("/var/c", "xfs -m reflink=0"), ("/var/d", "xfs")):
        disk(site, folder, file_system)
    site.sh("m1", "cd /var/b; btrfs subvolume create sub; mkdir marked; touch nocow marked/cow; chattr +C nocow marked")
    cloned = ["/var/a/inner/file", "/var/b/sub/file", "/var/b/nocow", "/var/b/marked/cow", "/var/d/single"]
    contents = {path: os.urandom(5 * MB + 1) for path in (*cloned, "/var/a/file", "/var/c/file")}
    volumes = ["/var/a", "/var/b", "/var/c", "/var/d/single"]
    for path, content in contents.items():
        site.path("m1", path).write_bytes(content)
    with site.unit("spread", f"Volume={' '.join(volumes)}", service=holding(*contents)), after_the_pause(site, "/var/a"):
        assert len(site.sh("m1", f"find /proc/$(pidof real-copy)/root{SHELF}/.snapshot/contents -type l").split()) == len(cloned)
        for path in contents:
            overwrite_unseen(site.path("m1", path))
    (copy,) = site.copies("/var/a")
    for path, content in contents.items():
        volume = next(filter(path.startswith, volumes))
        assert (site.stored(copy, volume) / Path(path).relative_to(volume)).read_bytes() == content, path


def test_a_file_that_the_holder_has_lost_does_not_arrive_as_zeros(site: Site) -> None:
    top = disk(site, "/var/lost", "xfs")
    for name in ("steady", "busy"):
        (top / name).write_bytes(os.urandom(MB))
    with site.unit("lost", "Volume=/var/lost", service=holding("/var/lost/busy")), after_the_pause(site, "/var/lost"):
        site.sh("m2", f"rm {SHELF}/.part-*/data/:var:lost/steady")
    check(site.stored(site.copies("/var/lost")[0], "/var/lost"), describe(top))


@pytest.mark.parametrize(("name", "file_system", "script", "advice"), [
    ("ext4", "ext4", "true", "such as XFS or Btrfs"),
    ("old-xfs", "xfs -m reflink=0", "true", "can clone files"),
    ("crowded", "xfs", "fallocate -l 700M filler", "to spare")])
def test_without_clones_status_says_what_would_help(site: Site, name: str, file_system: str, script: str, advice: str) -> None:
    volume = f"/var/{name}/data"
    top = disk(site, f"/var/{name}", file_system) / "data"
    site.sh("m1", f"cd /var/{name}; {script}; mkdir data; head -c 1M /dev/urandom >data/file")
    with Stall(site, "m1", '"send"', "paused") as stall, \
            site.unit(name, f"Volume={volume}", "CopyEvery=1h", "CopyPause=3s", service=f"ExecStart=/bin/sh -c '{REWRITER.format(volume)}'"):
        wait_for("status has the advice", lambda: " ".join(site.machines.run("m1", "faering", "status").stdout.split()),
                 lambda said: "is too short" in said and advice in said)
        stall.end()
    check(site.stored(site.copy(volume), volume), describe(top))


@pytest.mark.parametrize("file_system", ["xfs", "btrfs"])
@pytest.mark.parametrize("fault", ["full", "kill", "power"])
def test_clones_give_their_room_back(site: Site, file_system: str, fault: str) -> None:
    folder = f"/var/{fault}-{file_system}"
    volume, image = f"{folder}/data", mount_disk(site.machines, "m1", folder, file_system)
    write = f"dd if=/dev/urandom of={volume}/file bs=1M count=64 conv=notrunc,fsync"
    site.sh("m1", f"mkdir {volume}; {write}")
    before = free(site, folder)
    with site.unit("room", f"Volume={volume}", service=holding(f"{volume}/file")), Stall(site, "m1", '"send"', "cloned") as stall, \
            site.running(f"volume copy {volume}") as command:
        stall.wait()
        site.sh("m1", write)
        assert free(site, folder) < before - 60 * MB
        if fault == "full":
            site.sh("m1", f"fallocate -l {before - 300 * MB} {folder}/filler")
            assert command.wait(RUN_SECONDS) == 1 and "nearly full" in command.stdout.read()
            site.sh("m1", f"rm {folder}/filler")
        elif fault == "kill":
            site.sh("m1", "kill -9 $(pidof real-copy)")
        else:  # the disk as it is at this moment, mounted where no program of Faering looks
            site.sh("m1", f"fsfreeze -f {folder}; cp {image} {image}.cut; fsfreeze -u {folder}")
        stall.end()
        command.wait(RUN_SECONDS)
    if fault == "power":
        wait_for("the disk is unmounted", lambda: site.machines.run("m1", "umount", folder).returncode == 0)
        folder += ".cut"
        site.sh("m1", f"mkdir {folder}; mount -o loop {image}.cut {folder}")
    wait_for("the room is back", lambda: free(site, folder), lambda now: now > before - 16 * MB)
    assert site.sh("m1", f"cd {folder}; find .").split() == [".", "./data", "./data/file"]


def test_an_attribute_that_tmpfs_cannot_hold_is_sent_in_the_pause(site: Site) -> None:
    top = disk(site, "/var/packed", "btrfs")
    mount_disk(site.machines, "m2", SHELF, "btrfs")
    (top / "file").write_bytes(os.urandom(MB))
    os.setxattr(top / "file", "btrfs.compression", b"zstd")
    try:
        with site.unit("packed", "Volume=/var/packed", service=holding("/var/packed/file")):
            check(site.stored(site.copy("/var/packed"), "/var/packed"), describe(top))
    finally:
        site.sh("m2", f"umount --lazy {SHELF}")


@pytest.mark.full
def test_an_older_release_receives_clones_and_inherits_none(tmp_path: Path) -> None:
    with Machines(tmp_path, 2, programs=older_programs(tmp_path)) as machines:
        site, volume = Site(machines), "/var/mixed"
        upgrade_programs(machines, ["m1"])
        top = disk(site, volume, "xfs")
        fill_volume(top)
        (top / "large").write_bytes(os.urandom(32 * MB))
        before = free(site, volume)
        with site.unit("mixed", f"Volume={volume}", service=holding(f"{volume}/large")):
            check(site.stored(site.copy(volume), volume), describe(top))
            (top / "large").touch()
            with Stall(site, "m1", '"send"', "cloned") as stall, site.running(f"volume copy {volume}"):
                stall.wait()
                overwrite_unseen(top / "large")
                assert free(site, volume) < before - 30 * MB
                upgrade_programs(machines, ["m1"], "programs")
                wait_for("the room is back", lambda: free(site, volume), lambda now: now > before - 8 * MB)
            site.wait_settled(volume)
            check(site.stored(site.copy(volume), volume), describe(top))
