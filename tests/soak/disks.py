"""A machine's disk: an ext4 on a loop device. It can be filled, and at a power cut it loses what was not synced."""
import contextlib
import errno
import fcntl
import os
import struct
from collections.abc import Callable, Iterator
from pathlib import Path

from hosts import run

MEGABYTES = 1536
EXT4_IOC_SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = 2


class Disk:
    """The file `image`, mounted at `folder`. If that is in another mount namespace, `inside` makes a command run there, and `seen` is
    the folder's path from here."""

    def __init__(self, image: Path, folder: Path, inside: Callable[..., list[str]] = lambda *words: list(words), seen: Path | None = None,
                 *, megabytes: int = MEGABYTES):
        self.image, self.folder, self.inside, self.seen = image, folder, inside, seen or folder
        self.seen.mkdir(parents=True)
        run("mkfs.ext4", "-q", "-m", "0", str(image), f"{megabytes}M")
        self.mount()

    def mount(self) -> None:
        run(*self.inside("mount", "-o", "loop,discard,errors=remount-ro", str(self.image), str(self.folder)))

    def unmount(self) -> None:
        run(*self.inside("umount", "--lazy", str(self.folder)))

    def sync(self) -> None:
        run("sync", "--file-system", str(self.seen))

    def lose_power(self) -> None:
        """From now on nothing reaches the image: neither the page cache nor the open transaction of the journal."""
        folder = os.open(self.seen, os.O_RDONLY)
        try:
            fcntl.ioctl(folder, EXT4_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(folder)

    def regain_power(self) -> None:
        """Mounts a copy of the image, because another machine's mount namespace may still hold the dead file system."""
        self.unmount()
        dead = self.image.rename(self.image.with_suffix(".dead"))
        run("cp", "--sparse=always", str(dead), str(self.image))
        dead.unlink()
        self.mount()

    def discard(self) -> None:
        """Frees the image's memory for good, also if another machine's mount namespace holds the file system."""
        self.lose_power()
        self.unmount()
        os.truncate(self.image, 0)

    def fill(self) -> None:
        with open(self.seen / "filler", "wb") as file:
            try:
                os.posix_fallocate(file.fileno(), 0, self.image.stat().st_size)
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
        self.sync()

    def make_room(self) -> None:
        (self.seen / "filler").unlink(missing_ok=True)
        self.sync()  # or else a power cut brings the file back

    @contextlib.contextmanager
    def room(self) -> Iterator[None]:
        """A disk that was filled is full again afterwards."""
        if not (self.seen / "filler").exists():
            yield
            return
        self.make_room()
        yield
        self.fill()
