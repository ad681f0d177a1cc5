"""An ext4 of a test's own on a loop device, and the ways in which it can fail."""
import contextlib
import errno
import fcntl
import os
import struct
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2
needs_loop_devices = pytest.mark.skipif(os.geteuid() != 0 or not Path("/dev/loop-control").exists(), reason="needs root and loop devices")


def run(*words: str | Path) -> str:
    return subprocess.run([str(word) for word in words], check=True, capture_output=True, text=True).stdout.strip()


class Faults:
    """Of the ext4 at `folder`, which may be a path into another mount namespace."""

    def __init__(self, folder: Path):
        self.folder = folder
        number = folder.stat().st_dev
        self.device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve().name
        assert self.device.startswith("loop"), f"{folder} is no disk of the test"

    def go_read_only(self) -> None:
        """As after an error, with errors=remount-ro."""
        run("sync", "--file-system", self.folder)
        Path(f"/sys/fs/ext4/{self.device}/trigger_fs_error").write_text("a fault of a test", encoding="utf-8")
        with pytest.raises(OSError):
            (self.folder / "written").touch()

    def fail(self) -> None:
        """From now on it gives I/O errors."""
        folder = os.open(self.folder, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(folder)

    def fill(self) -> None:
        """Until not even a directory fits."""
        with open(self.folder / "filler", "ab", buffering=0) as file:
            size = 1 << 30
            while size >= 1024:
                try:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
                except OSError as error:
                    assert error.errno == errno.ENOSPC
                    run("sync", "--file-system", self.folder)  # frees what delayed writes have reserved
                    size //= 2
        with pytest.raises(OSError, match="No space"):
            for number in range(1000):
                (self.folder / f"filler-{number}").mkdir()

    def make_room(self) -> None:
        (self.folder / "filler").unlink()
        run("sync", "--file-system", self.folder)

    @contextlib.contextmanager
    def hanging(self) -> Iterator[None]:
        run("fsfreeze", "--freeze", self.folder)
        try:
            yield
        finally:
            run("fsfreeze", "--unfreeze", self.folder)


@contextlib.contextmanager
def faulty_disk(folder: Path, megabytes: int = 256) -> Iterator[Faults]:
    """Mounts one at `folder`. Its image lies beside that."""
    image = folder.with_suffix(".img")
    folder.mkdir()
    run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", image, f"{megabytes}M")
    run("mount", "-o", "loop,errors=remount-ro", image, folder)
    try:
        yield Faults(folder)
    finally:
        run("umount", "--lazy", folder)
        image.unlink()
