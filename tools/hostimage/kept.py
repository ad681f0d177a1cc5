"""Folders that take long to make and are kept for the next time. One that is there is complete."""
import fcntl
import os
import shutil
from collections.abc import Callable
from pathlib import Path

STAMP = ".made-of"


def is_kept(folder: Path, recipe: str) -> bool:
    try:
        return (folder / STAMP).read_text(encoding="utf-8") == recipe
    except FileNotFoundError:
        return False


def keep(folder: Path, recipe: str, make: Callable[[Path], None]) -> Path:
    """Returns `folder`. Unless it was made of the same `recipe`, `make` first fills an empty folder, which then takes its place.

    Of several callers at once, one makes it and the others wait. What a killed caller left is removed by the next one."""
    if is_kept(folder, recipe):
        return folder
    folder.parent.mkdir(parents=True, exist_ok=True)
    work = folder.with_name(f".{folder.name}.new")
    with folder.with_name(f".{folder.name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if is_kept(folder, recipe):
            return folder
        if folder.exists() and not (folder / STAMP).exists() and any(folder.iterdir()):
            raise FileExistsError(f"{folder} has other files: name a new or empty folder")
        shutil.rmtree(work, ignore_errors=True)
        try:
            (work / "new").mkdir(parents=True)
            make(work / "new")
            (work / "new" / STAMP).write_text(recipe, encoding="utf-8")
            if folder.exists():
                os.rename(folder, work / "old")
            os.rename(work / "new", folder)
        finally:
            shutil.rmtree(work, ignore_errors=True)
    return folder
