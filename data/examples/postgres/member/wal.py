"""Reads from a data folder which log it has, and notes promotions in its history.

Two members can begin timelines with the same number at the same offset. So each promotion leaves a note, which also says whether it was sure
to lose no commit. The note is a comment in the history file, and PostgreSQL passes it on to later timelines, standbys and clones.
"""
import os
import re
import secrets
import subprocess
import sys
from pathlib import Path

import volume
from rules import Fork, Log, Remains, shared_offset
from settings import DATA, PROBE

NOTE = "# promotion "


def as_offset(lsn: str) -> int:
    high, low = lsn.split("/")
    return int(high, 16) << 32 | int(low, 16)


def parse_history(text: str) -> tuple[Fork, ...]:
    forks, note = [], ""
    for line in text.splitlines():
        if line.startswith(NOTE):
            note = line.removeprefix(NOTE)
        elif entry := re.match(r"\s*\d+\s+([0-9A-F]+/[0-9A-F]+)", line):
            forks.append(Fork(as_offset(entry[1]), note, note.endswith(" sure")))
            note = ""
    return tuple(forks)


def newest_timeline(folder: Path) -> int:
    """The newest timeline of which the folder has both log and history. A standby gets the history first, and a new primary the log."""
    timelines = {int(name[:8], 16) for name in os.listdir(folder / "pg_wal") if re.fullmatch("[0-9A-F]{24}", name)}
    return max((timeline for timeline in timelines if history_file(folder, timeline).exists()), default=1)


def history_file(folder: Path, timeline: int) -> Path:
    return folder / f"pg_wal/{timeline:08X}.history"


def read(folder: Path, offset: int) -> Log:
    """Describes the folder's log up to the offset."""
    timeline = newest_timeline(folder)
    history = history_file(folder, timeline).read_text(encoding="utf-8", errors="replace") if timeline > 1 else ""
    with (folder / "global/pg_control").open("rb") as control:
        return Log(timeline, offset, int.from_bytes(control.read(8), sys.byteorder), parse_history(history))


def later_histories(folder: Path) -> list[Path]:
    return [file for file in folder.glob("pg_wal/*.history") if file > history_file(folder, newest_timeline(folder))]


def forget_later_histories(folder: Path) -> None:
    """With those, a starting PostgreSQL would leave its own timeline where the next begins, and pass over the commits that follow."""
    for file in later_histories(folder):
        volume.remove(file)


def note_promotion(is_sure: bool) -> None:
    """PostgreSQL may continue any history that it has fetched, so all of them get the note."""
    note = f"\n{NOTE}{secrets.token_hex(8)} {'sure' if is_sure else 'unsure'}\n"
    for file in (history_file(DATA, newest_timeline(DATA)), *later_histories(DATA)):
        volume.write(file, (file.read_text(encoding="utf-8", errors="replace") if file.exists() else "") + note)


def segments_from(folder: Path, timeline: int, start: int) -> list[str]:
    """Names the segment that has this offset, and the timeline's last one."""
    files = sorted(folder.glob(f"pg_wal/{timeline:08X}{'[0-9A-F]' * 16}"))
    size = max((file.stat().st_size for file in files), default=0)
    if not size:
        raise OSError(f"the log of {folder} is missing")
    return [f"{timeline:08X}{start >> 32:08X}{(start & 0xFFFFFFFF) // size:08X}", files[-1].name]


def dump(folder: Path, log: Log, start: int, then: str) -> str:
    """Pipes the records of the log's last timeline through a shell command. pg_waldump always ends with an error, at the end of the log."""
    start = max(start, log.forks[-1].offset if log.forks else 0)
    # Without names, pg_waldump takes the size of segments from whichever it finds first, and fails if that one is still unused.
    options = [f"--path={folder}/pg_wal", f"--start={start >> 32:X}/{start & 0xFFFFFFFF:X}", *segments_from(folder, log.timeline, start)]
    return subprocess.run(["sh", "-c", f'pg_waldump "$@" | {then}', "sh", *options], capture_output=True, errors="replace", check=False).stdout


def read_to_end(folder: Path) -> Log:
    """For a folder on which no PostgreSQL runs. The offset lies within the last record."""
    control = subprocess.run(["pg_controldata", folder], capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"}, check=False).stdout
    marks = [as_offset(lsn) for lsn in re.findall(r"^(?:Latest checkpoint|Minimum recovery ending) location: +(\S+)", control, re.M)]
    if not marks or "WARNING" in control:
        raise OSError(f"the control file of {folder} is damaged")
    log = read(folder, max(marks))
    last = re.search(r"lsn: (\w+/\w+)", dump(folder, log, marks[0], "tail -n 1"))
    if not last:
        raise OSError(f"the log of {folder} is damaged")
    return log._replace(offset=max(log.offset, as_offset(last[1]) + 1))


def examine(folder: Path, current: Log) -> Remains:
    """Compares a folder on which no PostgreSQL runs with the database's log."""
    log = read_to_end(folder)
    shared = shared_offset(log, current)
    if shared == log.offset:
        return Remains(log, 0)
    probes = dump(folder, log, shared, f"awk '/prefix \"{PROBE}\"/ {{ n++ }} END {{ if (NR) print n + 0 }}'")
    return Remains(log, int(probes) if probes else None)
