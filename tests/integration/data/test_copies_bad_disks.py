"""Volumes leave a disk that is read-only or full, and the copier tells a source that cannot be read from other failures."""
import contextlib
import itertools
import json
import os
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from copies import LOOPS, MB, NAMED_VOLUMES, SHELF, Site, check, describe, fill_volume, place_of
from faulty_disks import Faults, needs_loop_devices, run
from machines import Machines
from waiting import wait_until

pytestmark = needs_loop_devices
NUMBERS = itertools.count()
WRITER = "while :; do n=$(date +%s%N); echo $n >>$1/rows && sync $1/rows && echo $n >>$2; sleep 0.05; done"
# Keeps what each job has told, by its volume: the move of an earlier test may still be tried again.
COPIER = """#!/bin/bash
grep -q '"do":"send"' /proc/$$/fd/3 && [ $# = 0 ] || exec real-copy "$@"
set -o pipefail
real-copy | tee -a /run/news-$(grep -o 'disk[0-9]\\+' /proc/$$/fd/3 | sed -n 1p)
"""


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("disks")) as machines:
        machines.write("m2", "/usr/local/bin/noted-copy", COPIER)
        machines.sh("m2", "cd /usr/local/bin; chmod +x noted-copy; cp /usr/sbin/faering-copy real-copy; ln -sf $PWD/noted-copy /usr/sbin/faering-copy")
        for name in machines.names:
            machines.write(name, "/usr/local/bin/writer", WRITER)
        yield Site(machines)


class Volume:
    """A path on a disk of its own at m2."""

    def __init__(self, site: Site):
        self.site, self.name = site, f"disk{next(NUMBERS)}"
        self.top, self.path = f"/var/{self.name}", f"/var/{self.name}/data"
        site.sh("m2", f"{LOOPS}; mkdir {self.top}; mkfs.ext4 -q -m 0 -b 4096 {self.top}.img 256M; mount -o loop,errors=remount-ro {self.top}.img {self.top}")
        self.disk = Faults(site.path("m2", self.top))
        self.files = site.seed("m2", self.path)
        site.sh("m2", f": >/run/news-{self.name}")

    @contextlib.contextmanager
    def holding(self, folder: str | Path) -> Iterator[None]:
        """That directory of the machine lies on the disk, too."""
        place = f"{self.top}/{Path(folder).name}"
        self.site.sh("m2", f"cp -a {folder} {place}; rm -rf {place}/copies; mount --bind {place} {folder}")
        try:
            yield
        finally:
            self.site.sh("m2", f"umount --lazy {folder}")

    def unit(self, **arguments: str) -> contextlib.AbstractContextManager:
        return self.site.unit(self.name, f"Volume={self.path}", **arguments)

    def lose_contents(self) -> None:
        """The device ends before the last blocks of a large file. All else can be read."""
        (self.files / "large").write_bytes(os.urandom(100 * MB))
        run("sync", "--file-system", self.files)
        run("fallocate", "--collapse-range", "--length", str(84 * MB), self.files / "large")  # only its end must lie far out
        run("sync", "--file-system", self.files)
        with open(self.files / "large", "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        last = max(int(line.split(":")[2].split("..")[1]) for line in run("filefrag", "-e", self.files / "large").splitlines() if ".." in line)
        self.site.sh("m2", f"truncate -s {(last - 100) * 4096} {self.top}.img; losetup --set-capacity /dev/{self.disk.device}")

    def problems(self) -> list[dict]:
        lines = self.site.path("m2", f"/run/news-{self.name}").read_text().split("\n")[:-1]
        return [news for news in map(json.loads, lines) if "problem" in news]

    def fail(self, words: str) -> dict:
        """The last news of the first job that fails."""
        with self.site.running(f"volume {words}"):
            return wait_until("a job fails", self.problems)[0]


@pytest.fixture(name="volume")
def volume_fixture(site: Site) -> Iterator[Volume]:
    volume = Volume(site)
    yield volume
    site.sh("m2", f"umount --lazy {volume.top}; rm {volume.top}.img")


@pytest.mark.parametrize(("is_named", "with_state"), [(True, True), pytest.param(False, True, marks=pytest.mark.variant),
                                                      pytest.param(True, False, marks=pytest.mark.variant)])
@pytest.mark.parametrize("fault", [Faults.go_read_only, Faults.fill])
def test_a_volume_moves_from_a_disk_that_takes_nothing(site: Site, volume: Volume, fault, is_named: bool, with_state: bool):
    with contextlib.ExitStack() as stack:
        if with_state:
            stack.enter_context(volume.holding(Path(SHELF).parent))
        if is_named:
            stack.enter_context(volume.holding(NAMED_VOLUMES))
            volume.path, volume.files = volume.name, site.seed("m2", volume.name)
        (volume.files / "all").mkdir()
        fill_volume(volume.files / "all")
        expected, noted = describe(volume.files / "all"), f"/run/{volume.name}"
        stack.enter_context(volume.unit(service=f"ExecStart=/bin/sh /usr/local/bin/writer {place_of(volume.path)} {noted}"))
        wait_until("it writes", site.path("m2", noted).exists)
        fault(volume.disk)
        site.faering(f"volume move {volume.path} m3 --yes")
        wait_until("it writes on m3", site.path("m3", noted).exists)
        wait_until("only the old data is left", lambda: all(one.get("waitsForDisk") for one in site.volume(volume.path)["transfers"]))
        assert [site.volume(volume.path)[key] for key in ("hostname", "state")] == ["m3", "ready"]
        assert set(site.path("m2", noted).read_text().split()) <= set((site.files("m3", volume.path) / "rows").read_text().split())
        check(site.files("m3", volume.path) / "all", expected)
        assert not volume.problems()
        assert not list(site.path("m2", "/run/faering/fleet").glob("copies/.index/*"))


@pytest.mark.parametrize("words", ["copy {}", "move {} m3 --yes"])
def test_contents_that_cannot_be_read_are_told(volume: Volume, words: str):
    with volume.unit():
        volume.lose_contents()
        assert volume.fail(words.format(volume.path)) == {
            "problem": f"cannot read {volume.path}/large: Input/output error", "temporary": False, "unreadable": True}


def test_an_unreadable_file_is_not_blamed_on_a_short_pause(site: Site, volume: Volume):
    with site.unit(volume.name, f"Volume={volume.path}", "CopyPause=100ms"):
        volume.lose_contents()
        assert volume.fail(f"copy {volume.path}")["problem"] == f"cannot read {volume.path}/large: Input/output error"


def test_a_disk_that_fails_as_the_job_begins_is_told(site: Site, volume: Volume):
    with volume.unit():
        job = {"do": "send", "volumes": {volume.path: site.volume(volume.path)["generation"]}, "transfer": "t", "holders": [],
               "shelf": f"{volume.top}/fleet/copies", "stateDir": f"{volume.top}/fleet", "pauses": "/run/faering/fleet/pauses"}
        volume.disk.fail()
        site.sh("m2", f"echo {shlex.quote(json.dumps(job, separators=(',', ':')))} >/run/job; ! noted-copy 3</run/job")
        assert [(news["temporary"], news["unreadable"]) for news in volume.problems()] == [(False, True)]


@contextlib.contextmanager
def other_rsync(site: Site, script: str) -> Iterator[None]:
    site.machines.write("m2", "/usr/local/bin/rsync", f"#!/bin/sh\n{script}\n")
    try:
        site.sh("m2", "chmod +x /usr/local/bin/rsync")
        yield
    finally:
        site.sh("m2", "rm /usr/local/bin/rsync")


def test_a_disk_that_fails_under_rsync_is_told(site: Site, volume: Volume):
    gate = site.path("m2", "/run/gate")
    script = 'mkdir /run/passed && touch /run/gate; while [ -e /run/gate ]; do sleep 0.05; done; exec /usr/bin/rsync "$@"'
    with volume.unit(), other_rsync(site, script), site.running(f"volume move {volume.path} m3 --yes"):
        wait_until("rsync is about to run", gate.exists)
        volume.disk.fail()
        gate.unlink()
        news = wait_until("a job fails", volume.problems)[0]
        assert news.get("unreadable") and not news["temporary"], news


@pytest.mark.parametrize("status", [12, 23, 24])
def test_other_failures_of_rsync_are_not_blamed_on_the_source(site: Site, volume: Volume, status: int):
    """These are its statuses for a broken connection, for a file that either side has failed at, and for one that has vanished."""
    with volume.unit(), other_rsync(site, f"echo 'rsync: read errors: Input/output error (5)' >&2; exit {status}"):
        assert "unreadable" not in volume.fail(f"copy {volume.path}")


def test_a_holder_without_room_is_not_blamed_on_the_source(site: Site, volume: Volume):
    site.sh("m3", f"mkdir {volume.top}; mount -t tmpfs -o size=1m tmpfs {volume.top}")
    (volume.files / "large").write_bytes(os.urandom(4 * MB))
    with volume.unit():
        assert "unreadable" not in volume.fail(f"move {volume.path} m3 --yes")
