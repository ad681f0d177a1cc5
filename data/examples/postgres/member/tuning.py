"""The project's settings for PostgreSQL, from POSTGRES_SETTINGS. A member tries them on a scratch database before it uses them.

So a bad setting ends the first standby that a deploy replaces, and the deploy goes back while the other two members run on.
"""
import contextlib
import copy
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import settings
import store
from settings import DATA, RUN, log

ENTRY = re.compile(r"""\s*(?:#.*|([A-Za-z_][\w.]*)[ \t]*=[ \t]*(?:'((?:[^'\n]|'')*)'|([^\s'"#]+))(?=\s|#|$))""")
TRIED = RUN / "tried-settings"  # lasts as long as the container, and so as long as its variables and its image
EARLIER = "before_POSTGRES_SETTINGS"  # In Patroni's configuration, this has the values that come back when the project no longer names them.

# A standby needs at least the primary's value of these. pg_controldata has that under the second name.
LIMITS = {"max_connections": "max_connections", "max_locks_per_transaction": "max_locks_per_xact", "max_prepared_transactions": "max_prepared_xacts",
          "max_wal_senders": "max_wal_senders", "max_worker_processes": "max_worker_processes"}
# Patroni takes these only from the store.
SHARED = {*LIMITS, "max_replication_slots", "track_commit_timestamp", "wal_keep_size", "wal_level"}
SAFE_VALUES = {"fsync": ("on",), "full_page_writes": ("on",), "synchronous_commit": ("on", "remote_apply"), "data_sync_retry": ("off",),
               "ignore_checksum_failure": ("off",), "ignore_invalid_pages": ("off",), "zero_damaged_pages": ("off",)}
RESERVED = re.compile(r"archive_cleanup_command|cluster_name|(config|external_pid|hba|ident)_file|data_directory|default_transaction_read_only|hot_standby|"
                      r"include(_dir|_if_exists)?|listen_addresses|port|primary_\w+|recovery_(end_command|min_apply_delay|target\w*)|restore_command|"
                      r"synchronous_standby_names|unix_socket_\w+|wal_log_hints|wal_(receiver|sender)_timeout|wal_retrieve_retry_interval")


def parse(text: str) -> dict[str, str]:
    """Reads entries as in postgresql.conf, of which a line may have several. Raises ValueError."""
    found, at, text = {}, 0, text.rstrip()
    while at < len(text):
        entry = ENTRY.match(text, at)
        if not entry:
            raise ValueError(f"\"{text[at:].strip().splitlines()[0][:60]}\" does not begin with name=value or name='value'")
        if entry[1]:
            found[entry[1].lower()] = entry[3] or entry[2].replace("''", "'")
        at = entry.end()
    for name, value in found.items():
        if RESERVED.fullmatch(name):
            raise ValueError(f"the members depend on their own value of {name}")
        if name in SAFE_VALUES and value.lower() not in SAFE_VALUES[name]:
            raise ValueError(f"{name} must be {' or '.join(SAFE_VALUES[name])}, or confirmed commits could be lost")
    return found


def refusal(why: object) -> SystemExit:
    return SystemExit(f"POSTGRES_SETTINGS cannot be used: {why}.\nCorrect the variable, and deploy again.")


def wanted() -> dict[str, str]:
    try:
        return parse(os.environ.get("POSTGRES_SETTINGS", ""))
    except ValueError as error:
        raise refusal(error) from error


def local() -> dict[str, str]:
    return {name: value for name, value in wanted().items() if name not in SHARED}


def add_to(folder: Path) -> None:
    """For a database that runs without Patroni."""
    with (folder / "postgresql.conf").open("a", encoding="utf-8") as file:
        for name, value in wanted().items():
            quoted = value.replace("\\", "\\\\").replace("'", "''")
            file.write(f"{name} = '{quoted}'\n")


def try_out() -> None:
    """Only a real start shows whether the libraries load and the memory suffices."""
    if not wanted() or TRIED.exists():
        return
    from patroni.postgresql.config import ConfigHandler  # This takes a while, so only those who need it import it.

    for name, value in wanted().items():
        if name in SHARED and not ConfigHandler.CMDLINE_OPTIONS[name][1](value):
            raise refusal(f"Patroni does not allow {name}={value}")
    with tempfile.TemporaryDirectory() as scratch:
        folder, record = Path(scratch, "data"), Path(scratch, "log")
        subprocess.run(["initdb", "--no-sync", "--auth=trust", "--wal-segsize=1", "--username=trial", folder], stdout=subprocess.DEVNULL, check=True)
        add_to(folder)
        control = ["pg_ctl", "--silent", f"--pgdata={folder}", f"--log={record}"]
        options = f"-k {scratch} -c listen_addresses= -c logging_collector=off -c log_destination=stderr -c log_min_messages=warning -c archive_mode=off"
        works = (subprocess.call([*control, "start", f"--options={options}"], stderr=subprocess.DEVNULL) == 0
                 and subprocess.call(["psql", "-Xq", f"--host={scratch}", "--username=trial", "--output=/dev/null", "-c", "SELECT", "postgres"]) == 0)
        subprocess.call([*control, "stop", "--mode=immediate"], stderr=subprocess.DEVNULL)
        said = record.read_text(encoding="utf-8", errors="replace")
    # A wrong setting of an extension is only a warning.
    if not works or "WARNING:  invalid" in said or "is outside the valid range" in said:
        lines = re.findall(r"(?:LOG|WARNING|ERROR|FATAL|DETAIL|HINT):  (.*)", said)
        causes = [line.rstrip(".") for line in lines if not re.match("starting Post|listening on|database system|received imm|configuration file", line)]
        raise refusal(re.sub(r' in file "[^"]*" line \d+', "", "; ".join(causes)) or "PostgreSQL does not start with it")
    TRIED.touch()


def merged(config: dict[str, Any], values: dict[str, str]) -> dict[str, Any]:
    """Patroni's configuration with the project's shared settings in place of those that it had before."""
    shared = {name: value for name, value in values.items() if name in SHARED}
    if not shared and EARLIER not in config:
        return config
    config = copy.deepcopy(config)
    section = config["postgresql"] = config.get("postgresql") or {}
    before = {name: value for name, value in ((section.get("parameters") or {}) | config.pop(EARLIER, {})).items() if value is not None}
    section["parameters"] = before | shared
    return config | ({EARLIER: {name: before.get(name) for name in shared}} if shared else {})


def share() -> None:
    """Runs before each start of Patroni. Without the key, Patroni would go on with the configuration that it has saved beside the data."""
    stored = store.call("GET", "/config").get("value")
    config = json.loads(stored) if stored else settings.FIRST_CONFIGURATION
    if not stored:
        with contextlib.suppress(OSError, ValueError):
            config = json.loads((DATA / "patroni.dynamic.json").read_text(encoding="utf-8"))
    changed = merged(config, wanted())
    if changed != config and not store.replace("/config", stored, json.dumps(changed)):
        raise OSError("another member has changed Patroni's configuration at the same time")
    for name, least in primary_limits().items():
        if wanted().get(name, "").isdecimal() and int(wanted()[name]) < least:
            log(f'{name} stays at {least}, as on the primary. To lower it, run "patronictl restart {settings.service()} --force" after the deploy.')


def primary_limits(folder: Path = DATA) -> dict[str, int]:
    """The limits of the primary, as far as this member has replayed its log."""
    control = subprocess.run(["pg_controldata", folder], capture_output=True, text=True, env={**os.environ, "LC_ALL": "C"}, check=False).stdout
    return {name: int(found[1]) for name, label in LIMITS.items() if (found := re.search(rf"^{label} setting: +(\d+)", control, re.M))}
