"""Runs plain PostgreSQL on files that are not a live member's: kept data, a copy, or the duplicate of a drill."""
import contextlib
import os
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import aside
import settings
import tuning
import volume
import wal

# The server takes no connections from the network, and neither archives, subscribes nor runs the jobs of extensions.
ISOLATED = {"listen_addresses": "", "port": "5432", "ssl": "off", "primary_conninfo": "", "synchronous_standby_names": "", "archive_mode": "off",
            "max_logical_replication_workers": "0", "max_worker_processes": "0"}
# Recovery with a command that finds nothing follows the folder's own log to the end of its last timeline. Without hot_standby it needs no high limits.
REPLAYING = {"restore_command": "false", "recovery_target_timeline": "latest", "hot_standby": "off"}
# It may run beside a live member.
MODEST = {"shared_buffers": "128MB", "huge_pages": "off", "logging_collector": "off", "log_destination": "stderr"}


def tidy_copy(folder: Path) -> None:
    """Checks that the copy of a member's volume in `folder` has a database, and removes what the running member had left in it."""
    data = folder / settings.DATA.name
    if not (data / "PG_VERSION").exists():
        raise SystemExit("The copy has no database. It must be a copy of a member's volume, made while that member was healthy.")
    if (folder / aside.REWINDING.name).exists():
        raise SystemExit("The copy was made while its member was being rewound, so PostgreSQL cannot start on it. Take another one.")
    volume.remove(data / "postmaster.pid")
    wal.forget_later_histories(data)


@contextlib.contextmanager
def running(folder: Path) -> Iterator[dict[str, str]]:
    """Replays all the folder's log, which makes it a database of its own. Gives the variables for a client."""
    with tempfile.TemporaryDirectory() as scratch, Path(scratch, "log").open("w+", encoding="utf-8", errors="replace") as record:
        Path(scratch, "hba").write_text("local all all trust\n", encoding="utf-8")
        files = {"unix_socket_directories": scratch, "hba_file": f"{scratch}/hba", "ident_file": os.devnull}
        prepared = {name: str(least) for name, least in tuning.primary_limits(folder).items() if name == "max_prepared_transactions" and least}
        options = tuning.local() | prepared | ISOLATED | REPLAYING | MODEST | files
        environment = {**os.environ, "PGHOST": scratch, "PGPORT": "5432", "PGUSER": settings.USER, "PGDATABASE": settings.DATABASE}
        (folder / "standby.signal").unlink(missing_ok=True)
        (folder / "recovery.signal").touch()
        command = ["postgres", "-D", str(folder), *(f"--{name}={value}" for name, value in options.items())]
        with subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=record, stderr=record, start_new_session=True) as server:
            try:
                while subprocess.call(["pg_isready", "--quiet"], env=environment) != 0:
                    if server.poll() is not None:
                        record.seek(0)
                        lines = [line for line in record if "the database system is" not in line and "Hot standby mode" not in line]
                        raise SystemExit(f"PostgreSQL has not started on {folder}:\n{''.join(lines[-10:]).rstrip()}")
                    time.sleep(0.2)
                yield environment
            finally:
                server.send_signal(signal.SIGINT)


def run_client(folder: Path, command: list[str]) -> int:
    with running(folder) as environment:
        try:
            return subprocess.call(command, env=environment)
        except OSError as error:
            raise SystemExit(f"Cannot run {command[0]}: {error.strerror}") from error


def drill() -> None:
    """Returns if the volume's log can be replayed, and every row of every database can then be read."""
    if volume.is_intact():
        raise SystemExit("FAERING_DRILL is set, but this volume is a live member's. Only a drill may set that variable.")
    tidy_copy(settings.VOLUME)
    settings.log("This is a drill. Replaying the log of the copy, and reading all its tables.")
    if run_client(settings.DATA, ["pg_dumpall", f"--file={os.devnull}", "--no-sync"]) != 0:
        raise SystemExit("The copy cannot be read completely.")
    settings.log("All tables of the copy can be read.")
