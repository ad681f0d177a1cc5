"""The member's files. Each change here leaves a state from which the member starts again after a power cut."""
import os
import shlex
import shutil
import subprocess
from pathlib import Path

import origin
import tuning
from settings import DATA, DATABASE, PROGRAMS, ROLE, USER, VOLUME, log

NEW = VOLUME / "data.new"  # a database that is being created, cloned or deleted
ANCHOR = VOLUME / "anchor"
SEAL = VOLUME / "seal"  # has the anchor's inode and time of change, which no copy of the volume can keep
SCRIPTS = Path("/docker-entrypoint-initdb.d")

SET_UP = r"""
\getenv password PGPASSWORD
ALTER ROLE CURRENT_USER PASSWORD :'password';
\getenv member MEMBER_PASSWORD
SELECT format('CREATE ROLE %I SUPERUSER LOGIN PASSWORD %L', :'role', :'member') WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = :'role') \gexec
SELECT format('CREATE DATABASE %I', :'name') WHERE NOT EXISTS (SELECT FROM pg_database WHERE datname = :'name') \gexec
"""


def sync(path: Path) -> None:
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def write(path: Path, text: str = "") -> None:
    temporary = path.with_suffix(".tmp")
    temporary.write_text(text, encoding="utf-8")
    sync(temporary)
    rename(temporary, path)


def rename(source: Path, target: Path) -> None:
    source.rename(target)
    sync(target.parent)


def remove(path: Path) -> None:
    if path.is_dir():
        shutil.rmtree(path)
    path.unlink(missing_ok=True)
    sync(path.parent)


def is_empty() -> bool:
    return not (DATA / "PG_VERSION").exists()


def fingerprint() -> str:
    anchor = ANCHOR.stat()
    return f"{anchor.st_ino} {anchor.st_ctime_ns}\n"


def is_intact() -> bool:
    try:
        return not is_empty() and SEAL.read_text(encoding="utf-8") == fingerprint()
    except FileNotFoundError:
        return False


def is_copy() -> bool:
    return SEAL.exists() and not is_empty() and not is_intact()


def seal() -> None:
    """Notes that the data has every confirmed commit."""
    write(ANCHOR)
    write(SEAL, fingerprint())


def adopt_copy() -> None:
    """From now on the data counts like a new clone, which is sealed when it has caught up."""
    remove(SEAL)


def repair() -> None:
    """Runs before each start of Patroni."""
    if is_empty():
        return
    have = (DATA / "PG_VERSION").read_text(encoding="utf-8").strip()
    if not Path(f"/usr/lib/postgresql/{have}/bin/postgres").exists():
        raise SystemExit(f"The data is of PostgreSQL {have}, which this image does not have. A major upgrade needs a dump; see docs/postgres.md.")
    # Neither file is synced when it is written, so a power cut can leave rubbish in them.
    remove(DATA / "postmaster.pid")
    write(DATA / "postgresql.conf", f"include '{PROGRAMS}/postgresql.conf'\n")


def install_new() -> None:
    remove(SEAL)
    rename(NEW, DATA)


def run_script(script: Path, environment: dict[str, str]) -> None:
    psql = "psql --no-psqlrc --set=ON_ERROR_STOP=1"
    commands = {".sh": 'bash -e "$0"', ".sql": f'{psql} --file="$0"', ".sql.gz": f'zcat "$0" | {psql}'}
    command = next((command for ending, command in commands.items() if script.name.endswith(ending)), None)
    if not command:
        raise SystemExit(f"Cannot run {script}: its name must end with one of {', '.join(commands)}.")
    log(f"Running {script}.")
    if subprocess.run(["bash", "-o", "pipefail", "-c", command, script], env=environment, check=False).returncode != 0:
        raise SystemExit(f"{script} has failed, so no database was created.")


def create(member_password: str) -> None:
    """Creates the database. Nobody else can connect to it before it is complete."""
    remove(NEW)
    # After a takeover, commits wait until the standby has fetched the current segment of the log from its start. So segments are small.
    options = ["--wal-segsize=1", *(origin.locale_options() if origin.HOST else []), *shlex.split(os.environ.get("POSTGRES_INITDB_ARGS", ""))]
    if subprocess.run(["initdb", "--data-checksums", "--auth=trust", "--no-instructions", f"--username={USER}", *options, NEW], check=False).returncode != 0:
        raise SystemExit("initdb has failed, so no database was created. If a locale is missing, add locales-all to POSTGRES_PACKAGES.")
    tuning.add_to(NEW)
    subprocess.run(["pg_ctl", "start", "--silent", "--pgdata", NEW, "--options=-c listen_addresses="], check=True)
    if origin.HOST:
        origin.load(NEW)
    subprocess.run(["psql", "--quiet", "--set=ON_ERROR_STOP=1", f"--set=name={DATABASE}", f"--set=role={ROLE}", "postgres"], input=SET_UP, text=True,
                   env={**os.environ, "MEMBER_PASSWORD": member_password}, check=True)
    for script in [] if origin.HOST else sorted(SCRIPTS.glob("[!.]*")):
        run_script(script, {**os.environ, "PGDATABASE": DATABASE, "POSTGRES_USER": USER, "POSTGRES_DB": DATABASE})
    subprocess.run(["pg_ctl", "stop", "--silent", "--timeout=3600", "--pgdata", NEW], check=True)
    install_new()
