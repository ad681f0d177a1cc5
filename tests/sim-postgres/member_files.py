"""A member's volume in memory, with as much of pathlib as the member's code uses."""
import copy
import fnmatch
import itertools
from types import SimpleNamespace

INODES = itertools.count(1)


class File:
    def __init__(self, text):
        self.text, self.inode = text, next(INODES)

    def __deepcopy__(self, _):
        return File(self.text)


class Data(dict):
    """A data folder of PostgreSQL. Its log is a tuple of numbers, of which the negative ones are probes, and an offset is an index there."""

    def __init__(self, system, log, forks=()):
        super().__init__(PG_VERSION=File("17"))
        self.system, self.log, self.forks = system, log, forks
        self.oldest = 0  # Other members can fetch the log from this offset on.
        self.note = ""  # for the next promotion
        self.in_production = False  # It was last used by a primary that has not shut down.
        self.is_torn = False  # by half a clone or half a rewind

    def __deepcopy__(self, memo):
        other = Data(0, ())
        vars(other).update(vars(self))
        other.update({name: copy.deepcopy(file, memo) for name, file in self.items()})
        return other


class VolumePath:
    """`machine` has the dictionary `volume`, and is told of data that is about to go."""

    def __init__(self, machine, parts=()):
        self.machine, self.parts = machine, parts
        self.name = parts[-1] if parts else ""
        stem, dot, ending = self.name.rpartition(".")
        self.stem, self.suffix = (stem, dot + ending) if dot else (self.name, "")

    def __truediv__(self, name):
        return VolumePath(self.machine, (*self.parts, name))

    def __str__(self):
        return "/".join(self.parts)

    @property
    def parent(self):
        return VolumePath(self.machine, self.parts[:-1])

    def with_suffix(self, suffix):
        return self.parent / (self.stem + suffix)

    def find(self):
        entry = self.machine.volume
        for name in self.parts:
            entry = entry.get(name)
            if entry is None:
                return None
        return entry

    def get(self):
        entry = self.find()
        if entry is None:
            raise FileNotFoundError(str(self))
        return entry

    def exists(self):
        return self.find() is not None

    def is_dir(self):
        return isinstance(self.find(), dict)

    def glob(self, pattern):
        return [self / name for name in self.get() if fnmatch.fnmatchcase(name, pattern)]

    def stat(self):
        return SimpleNamespace(st_ino=self.get().inode, st_ctime_ns=0)

    def read_text(self, **_):
        return self.get().text

    def write_text(self, text, **_):
        self.parent.get()[self.name] = File(text)

    def unlink(self, **_):
        self.parent.get().pop(self.name, None)

    def rename(self, target):
        if target.is_dir():
            raise FileExistsError(str(target))
        entry = self.get()
        if target.name == "data.new":
            self.machine.world.check_loss(entry, 0, f"{self.machine.name} deletes {self}")
        self.unlink()
        target.parent.get()[target.name] = entry

    def remove_tree(self):
        if self.name != "data.new":
            self.machine.world.check_loss(self.get(), 0, f"{self.machine.name} deletes {self}")
        self.unlink()
