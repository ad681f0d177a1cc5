"""Looks at the PostgreSQL in this container. Any function here may block for as long as that hangs."""
import contextlib
import socket
import struct
import time
from typing import Any, NamedTuple

import psutil
import psycopg2

import aside
import volume
import wal
from rules import LATE, Log, Position, State
from settings import DATA, NAME, PROBE, RUN, TAKE_OVER, USER

ERRORS = (OSError, psycopg2.Error, psutil.Error)
SSL_REQUEST = struct.pack("!II", 8, 80877103)
# The user's own defaults must not cut the probe's commit short.
OPTIONS = "-c statement_timeout=0 -c transaction_timeout=0 -c default_transaction_isolation=read\\ committed"

LOOK = """
SELECT pg_is_in_recovery(),
       CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0',
       pg_last_wal_receive_lsn() - '0/0',
       (SELECT sender_host FROM pg_stat_get_wal_receiver() WHERE status = 'streaming'),
       bool_or(backend_type = 'startup' AND wait_event IN ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream')),
       bool_or(application_name = 'member commit' AND wait_event IN ('WALWrite', 'WalWrite', 'WalSync')),
       max(pid) FILTER (WHERE backend_type = 'walreceiver' AND wait_event ILIKE '%connect' AND backend_start < now() - interval '5 s'),
       (SELECT min(name || '=' || current_setting(name)) FROM unnest('{fsync,full_page_writes,synchronous_commit}'::text[]) name
        WHERE current_setting(name) NOT IN ('on', 'remote_apply')),
       substring(current_setting('primary_conninfo') FROM 'host=([^ ]+)')
FROM pg_stat_get_activity(NULL)
"""


class Look(NamedTuple):
    position: Position
    applied: int = 0  # how far a standby has replayed the log, or a primary has flushed it
    waits_for_log: bool = False
    waits_for_disk: bool = False
    stuck_receiver: int | None = None  # the process that has been connecting to a primary for too long
    unsafe: str = ""
    lacks_user: bool = False  # The database does not know POSTGRES_USER, and this member has never been able to log in.


class Session:
    """A connection that is kept, so that it still works when clients have taken all others."""

    def __init__(self, purpose: str, synchronous_commit: str = "") -> None:
        self.name = f"member {purpose}"
        self.options = f"{OPTIONS} -c synchronous_commit={synchronous_commit}" if synchronous_commit else OPTIONS
        self.connection: Any = None

    def open(self) -> Any:
        if not self.connection or self.connection.closed:
            self.connection = psycopg2.connect(host=str(RUN), dbname="postgres", application_name=self.name, options=self.options)
            self.connection.autocommit = True
        return self.connection

    def row(self, query: str, *values: object) -> Any:
        with self.open().cursor() as cursor:
            cursor.execute(query, values or None)
            return cursor.fetchone() if cursor.description else None


def is_forced() -> bool:
    try:
        return abs(time.time() - TAKE_OVER.stat().st_mtime) < 2 * LATE
    except FileNotFoundError:
        return False


def read_history() -> Log:
    try:
        return wal.read(DATA, 0)
    except OSError:
        return Log()


def look(session: Session) -> Look:
    if volume.is_empty():
        has_had_data = aside.folders("old") or aside.folders("kept")
        return Look(Position(NAME, State.EMPTY if has_had_data else State.NEW, has_old_data=aside.can_take_back()))
    try:
        is_standby, applied, received, source, waits_for_log, waits_for_disk, stuck_receiver, unsafe, upstream = session.row(LOOK)
        log = wal.read(DATA, int(max(applied, received or 0) if is_standby else applied))
    except ERRORS as error:
        lacks_user = f'role "{USER}" does not exist' in str(error) and not session.connection
        return Look(Position(NAME, State.UNKNOWN, volume.is_intact(), read_history(), is_forced=is_forced()), lacks_user=lacks_user)
    if not is_standby:
        state = State.PRIMARY
    elif source:
        state = State.STREAMING
    elif received or waits_for_log:
        state = State.WAITING
    else:
        state = State.UNKNOWN  # After a start, it accepts queries before it has read all the log on its own disk.
    position = Position(NAME, state, volume.is_intact(), log, source or "", is_forced=is_forced(), upstream=upstream or "")
    return Look(position, int(applied), bool(waits_for_log), bool(waits_for_disk), stuck_receiver, unsafe or "")


def commit(session: Session) -> None:
    """Returns when a standby has confirmed a commit that changes no table."""
    session.row(f"SELECT pg_logical_emit_message(true, '{PROBE}', '')")


class Postmaster:
    def __init__(self) -> None:
        self.children: set[int] = set()

    def is_silent(self) -> bool:
        """The request for TLS needs a new process, but neither a free connection nor a lock. In a flood, it counts that others get processes."""
        try:
            with socket.socket(socket.AF_UNIX) as connection:
                connection.settimeout(1)
                connection.connect(str(RUN / ".s.PGSQL.5432"))
                connection.sendall(SSL_REQUEST)
                connection.recv(1)
            return False
        except (TimeoutError, BlockingIOError):
            lines = (DATA / "postmaster.pid").read_text(encoding="utf-8").splitlines()
            before, self.children = self.children, {child.pid for child in psutil.Process(int(lines[0])).children()}
            return lines[-1].strip() in ("ready", "standby") and self.children <= before
        except OSError:
            return False  # It does not run, which Patroni sees by itself.


def is_reachable(host: str, port: int = 5432) -> bool:
    try:
        socket.create_connection((host, port), timeout=1.5).close()
    except OSError:
        return False
    return True


def kill_all() -> None:
    """Kills Patroni, PostgreSQL and their helpers. Patroni detaches the postmaster, and backends outlive that, so these are found by name."""
    killed: set[psutil.Process] = set()
    while True:
        found = psutil.Process().children(recursive=True) + [one for one in psutil.process_iter(["name"]) if one.info["name"] == "postgres"]
        if killed.issuperset(found):
            return
        for process in found:
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        killed.update(found)
