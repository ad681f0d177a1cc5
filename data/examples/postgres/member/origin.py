"""Fills a new database from the server that POSTGRES_IMPORT_FROM names. No client can connect before that is complete."""
import contextlib
import itertools
import json
import os
import shutil
import socket
import subprocess
import time
from pathlib import Path

from settings import DATA, RUN, log

HOST = os.environ.get("POSTGRES_IMPORT_FROM", "")
NOTE = "imported-at"  # has the origin's state at the import. Clones take this file along.
CHECKED = RUN / "origin-checked"  # lasts as long as the container
WAIT_SECONDS = 120
PSQL = ["psql", "--no-psqlrc", "--quiet", "--no-password", "--set=ON_ERROR_STOP=1", "--dbname=postgres"]


def ask(query: str) -> str:
    deadline = time.monotonic() + WAIT_SECONDS
    while subprocess.call(["pg_isready", "--quiet", f"--host={HOST}"]) != 0 and exists() and time.monotonic() < deadline:
        time.sleep(1)  # The same deploy starts it.
    done = subprocess.run([*PSQL, f"--host={HOST}", "-Atc", query], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise SystemExit(f"Cannot log in at {HOST}, which POSTGRES_IMPORT_FROM names, with POSTGRES_USER and POSTGRES_PASSWORD:\n{done.stderr.strip()}")
    return done.stdout.strip()


def state() -> str:
    """Changes with each transaction that writes."""
    return ask("SELECT system_identifier, txid_current_snapshot() FROM pg_control_system()")


def locale_options() -> list[str]:
    """For initdb. A dump has no encoding and no locale for the databases that initdb makes, and "postgres" is often the one in use."""
    row = json.loads(ask("SELECT row_to_json(d) FROM (SELECT *, pg_encoding_to_char(encoding) AS charset FROM pg_database WHERE datname = 'postgres') d"))
    options = [f"--encoding={row['charset']}", f"--lc-collate={row['datcollate']}", f"--lc-ctype={row['datctype']}"]
    if provider := {"i": "icu", "b": "builtin"}.get(row.get("datlocprovider")):
        options += [f"--locale-provider={provider}", f"--{provider}-locale={row.get('datlocale') or row['daticulocale']}"]
    if row.get("daticurules"):
        options.append(f"--icu-rules={row['daticurules']}")
    return options


def exists() -> bool:
    try:
        return bool(socket.gethostbyname(HOST))
    except socket.gaierror as error:
        return error.errno == socket.EAI_AGAIN


def load(folder: Path) -> None:
    """Copies all roles and databases into the new server that runs on the folder."""
    before, own_role = state(), f"CREATE ROLE {ask('SELECT quote_ident(current_user)')};\n".encode()
    log(f"Importing all roles and databases from {HOST}.")
    with (subprocess.Popen(["pg_dumpall", "--no-password", f"--host={HOST}"], stdout=subprocess.PIPE) as dump,
          subprocess.Popen(PSQL, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as psql):
        assert dump.stdout and psql.stdin
        with contextlib.suppress(BrokenPipeError), psql.stdin:
            psql.stdin.writelines(itertools.takewhile(lambda line: line != own_role, dump.stdout))  # That role exists already.
            shutil.copyfileobj(dump.stdout, psql.stdin)
    if dump.returncode != 0 or psql.returncode != 0:
        raise SystemExit(f"The import from {HOST} has failed, so no database was created. "
                         "If an extension is missing, add its package to POSTGRES_PACKAGES. For a locale, add locales-all.")
    if state() != before:
        raise SystemExit(f"{HOST} was written to during the import, so no database was created. Stop the clients that still reach it, and deploy again.")
    subprocess.run(["vacuumdb", "--all", "--analyze-only", "--quiet"], check=True)
    (folder / NOTE).write_text(before, encoding="utf-8")


def check(may_be_stale: bool) -> None:
    """After a rollback the members' volumes stay, while the clients write to the origin again. A second attempt must not go on with those."""
    if not HOST or CHECKED.exists():
        return
    if may_be_stale and exists() and not ((DATA / NOTE).exists() and (DATA / NOTE).read_text(encoding="utf-8") == state()):
        raise SystemExit(f"This member has data already, which lacks the latest changes of {HOST}. To go on with the members' data, deploy without "
                         "POSTGRES_IMPORT_FROM. To import again, the members need new volumes; see docs/postgres.md.")
    CHECKED.touch()
