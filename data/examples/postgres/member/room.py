"""Gives up the log that is kept for other members before it fills the disk. A member that then misses some of it clones the primary.

max_slot_wal_keep_size cannot do that: it knows nothing of other data on the disk, and counts only at checkpoints.
"""
import shutil
from collections.abc import Callable

import rules
import server
from settings import VOLUME, log

CHECKPOINT = "SELECT redo_lsn - '0/0' FROM pg_control_checkpoint()"
SLOTS = f"""
SELECT pg_is_in_recovery(),
       CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END - '0/0'
           - pg_size_bytes(current_setting('wal_keep_size')),
       ({CHECKPOINT}),
       coalesce(json_agg(json_build_array(slot_name, restart_lsn - '0/0', active)), '[]')
FROM pg_replication_slots WHERE slot_type = 'physical' AND NOT temporary AND restart_lsn IS NOT NULL
"""
# A machine that has lost its power still counts as connected for a while. PostgreSQL moves the slot no further than its own log goes.
DISCONNECT = "SELECT count(pg_terminate_backend(active_pid, 1000)) FROM pg_replication_slots WHERE slot_name = %s"
ADVANCE = "SELECT pg_replication_slot_advance(%s, 'FFFFFFFF/FFFFFFFF')"


class Room:
    def __init__(self, session: server.Session, checkpoint_on_primary: Callable[[], None]) -> None:
        self.session, self.checkpoint_on_primary = session, checkpoint_on_primary
        self.stale_checkpoint: int | None = None  # Only a later one deletes the log that was given up.

    def keep(self) -> None:
        is_standby, kept_anyway, checkpoint, rows = self.session.row(SLOTS)
        disk = shutil.disk_usage(VOLUME)
        for name in rules.slots_to_release([rules.Slot(*row) for row in rows], min(kept_anyway, checkpoint), disk.free, disk.total):
            self.session.row(DISCONNECT, name)
            self.session.row(ADVANCE, name)
            log(f"The disk has only {disk.free // rules.MIB} MB free, so the log that {name} has missed is given up. It may have to clone the primary.")
            checkpoint = self.stale_checkpoint = self.session.row(CHECKPOINT)[0]
            if is_standby:
                self.checkpoint_on_primary()  # A standby can only repeat a checkpoint that it has replayed.
        if checkpoint == self.stale_checkpoint:
            self.session.row("CHECKPOINT")
