"""All that replaces or deletes a member's data. Nothing is deleted or rewound before rules.why_keep() has compared it with the database.

Replaced data waits in data.old.N until its successor has caught up. It is then deleted, or renamed to data.kept.N, which only a person removes.
"""
import contextlib
import json
import subprocess
from pathlib import Path

from psycopg2.extensions import parse_dsn

import peers
import rules
import store
import volume
import wal
from settings import DATA, VOLUME, log

REWINDING = VOLUME / "rewinding"  # has the log that the rewind is to leave. Data that is set aside half rewound takes this file along.
LEAVE_DEAD_SOURCE = " connect_timeout=5 keepalives_idle=3 keepalives_interval=1 keepalives_count=5 tcp_user_timeout=8000"


def number(folder: Path) -> int:
    return int(folder.suffix[1:]) if folder.suffix[1:].isdecimal() else 0


def folders(kind: str) -> list[Path]:
    """Lists the folders that are "old" or "kept". The newest comes last."""
    return sorted((one for one in VOLUME.glob(f"data.{kind}*") if f"data.{kind}" in (one.name, number(one) and one.stem)), key=number)


def next_folder(kind: str) -> Path:
    return VOLUME / f"data.{kind}.{max(map(number, folders(kind)), default=0) + 1}"


def put(why: str) -> None:
    """Makes room for a clone."""
    log(f"This member will be cloned again, because {why}.")
    if DATA.exists():
        if REWINDING.exists():
            volume.write(DATA / REWINDING.name, REWINDING.read_text(encoding="utf-8"))
        volume.rename(DATA, next_folder("old"))
    volume.remove(REWINDING)


def can_take_back() -> bool:
    """A folder without a number is from an earlier version of this example, which did not note half a rewind."""
    return volume.is_empty() and any(number(folder) and not (folder / REWINDING.name).exists() for folder in folders("old")[-1:])


def take_back() -> None:
    if can_take_back():
        log("This member goes back to the data that it had set aside.")
        volume.rename(folders("old")[-1], DATA)


def why_keep(folder: Path, current: rules.Log) -> str:
    note = folder / REWINDING.name
    try:
        if note.exists() and (text := note.read_text(encoding="utf-8")):
            return rules.why_keep(rules.Remains(rules.as_log(json.loads(text)), 0), current)
        return rules.why_keep(wal.examine(folder, current), current)
    except OSError as error:
        return f"it cannot be compared with the database: {error}"


def sort_out(old: list[Path], current: rules.Log) -> None:
    """`current` is the log of the primary, or of a member that has caught up with it."""
    for folder in old:
        if why := why_keep(folder, current):
            kept = next_folder("kept")
            wal.forget_later_histories(folder)
            volume.remove(folder / "postmaster.pid")
            with contextlib.suppress(OSError):  # The disk may be full. The container's log has the reason, too, until the next deploy.
                volume.write(folder / "why-kept", f"This data is kept, because {why}.\n")
            volume.rename(folder, kept)
            log(f"Earlier data of this member is kept in {kept}, because {why}.")
        else:
            volume.remove(volume.NEW)
            volume.rename(folder, volume.NEW)  # so that a power cut leaves no half of it under its name
    volume.remove(volume.NEW)


def log_of_primary(host: str) -> rules.Log:
    position = peers.position_of(host)
    if position.state != rules.State.PRIMARY:
        raise OSError(f"{position.name} is not the primary")
    return position.log


def clone(arguments: list[str]) -> int:
    """Takes Patroni's arguments for pg_basebackup, and returns its exit code."""
    source = next(argument for argument in arguments if argument.startswith("--dbname="))
    try:
        # Clones that never caught up must not fill the disk. And the holder of the lock may yet be refused as the primary.
        sort_out(folders("old")[:-1], log_of_primary(parse_dsn(source.removeprefix("--dbname="))["host"]))
    except OSError as error:
        log(f"Cannot clone yet: {error}.")
        return 1
    log("Cloning the primary.")
    # With a slot, the unfinished clone would confirm commits while there is no standby. The member's own slot keeps the log.
    options = ["--no-slot", "--checkpoint=fast", "--compress=server-lz4", "--sync-method=syncfs"]
    code = subprocess.call(["pg_basebackup", *options, *arguments, source + LEAVE_DEAD_SOURCE, f"--pgdata={volume.NEW}"])
    if code == 0:
        volume.install_new()
    return code


def will_rewind() -> bool:
    """Whether the log goes beyond the primary's promotion, and may be cut there."""
    try:
        if not volume.is_intact() or not (leader := store.read().leader):
            return False
        current = log_of_primary(leader)
        remains = wal.examine(DATA, current)
    except OSError:
        return False
    return rules.shared_offset(remains.log, current) < remains.log.offset and not rules.why_keep(remains, current)


def rewind(arguments: list[str]) -> int:
    """Takes Patroni's arguments for pg_rewind, of which the source is the last. Half a rewind leaves data that must never start."""
    try:
        current = log_of_primary(parse_dsn(arguments[-1])["host"])
        remains = wal.examine(DATA, current)
    except OSError as error:
        put(f"its data cannot be compared with the primary's: {error}")
        return 1
    if why := rules.why_keep(remains, current):
        put(why)
        return 1
    volume.write(REWINDING, json.dumps(remains.log._replace(offset=rules.shared_offset(remains.log, current))._asdict()))
    code = subprocess.call(["pg_rewind", "--sync-method=syncfs", *arguments[:-1], arguments[-1] + LEAVE_DEAD_SOURCE])
    if code != 0:
        put("its rewind has failed")
    volume.remove(REWINDING)
    return code
