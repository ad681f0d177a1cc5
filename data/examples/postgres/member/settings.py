"""The container's variables and paths, and Patroni's configuration that follows from them."""
import functools
import hmac
import os
import re
import socket
import subprocess
from pathlib import Path
from typing import Any

PROGRAMS = Path(__file__).resolve().parent
VOLUME = Path("/var/lib/postgresql")
DATA = VOLUME / "data"
RUN = Path("/run/postgresql")
TAKE_OVER = RUN / "take-over"  # The command of that name touches it for as long as it runs.
PROBE = "faering-probe"  # marks the primary's own commits in the log
STORE = ("faering-store", 2379)
PATRONI_PORT = 8008
MEMBER_PORT = 8009
ROLE = "faering_member"  # With it the members log in at each other.

NAME = socket.gethostname()  # An instance keeps it for life, and the others can resolve it.
USER = os.environ.get("POSTGRES_USER") or "postgres"
DATABASE = os.environ.get("POSTGRES_DB") or USER

FIRST_CONFIGURATION: dict[str, Any] = {  # Patroni keeps it in the store, where "patronictl edit-config" changes it.
    "ttl": 20,  # Patroni's minimum
    "loop_wait": 2,
    "retry_timeout": 9,
    "primary_start_timeout": 0,
    "synchronous_mode": "quorum",
    "synchronous_mode_strict": True,
    "check_timeline": True,
    "maximum_lag_on_failover": 1 << 60,  # What both standbys lack was never confirmed, however much it is.
    "max_timelines_history": 20,
    "postgresql": {"use_pg_rewind": True},
}


def log(text: str) -> None:
    print(f"member: {text}", flush=True)


@functools.cache
def service() -> str:
    """The name of this container's service, from the reverse look-up APP.SERVICE.N.NETWORK. A guess could join another database, so this may raise OSError."""
    if given := os.environ.get("POSTGRES_SERVICE"):
        return given
    answer = subprocess.run(["getent", "--service=dns", "hosts", socket.gethostbyname(NAME)], capture_output=True, text=True, check=False).stdout
    if found := re.search(r"\s[^.\s]+\.(\S+?)\.\d+\.", answer):
        return found[1]
    raise OSError("the cluster network does not tell the name of this service, and POSTGRES_SERVICE is not set")


def password() -> str:
    text, file = os.environ.get("POSTGRES_PASSWORD"), os.environ.get("POSTGRES_PASSWORD_FILE")
    if text and file:
        raise SystemExit("Both POSTGRES_PASSWORD and POSTGRES_PASSWORD_FILE are set. Remove one.")
    if file:
        text = Path(file).read_text(encoding="utf-8-sig").rstrip("\n")
    if not text:
        raise SystemExit('There is no password. Set one with "faering app env set APP POSTGRES_PASSWORD".')
    return text


def login() -> dict[str, str]:
    """Variables for libpq."""
    return {"PGUSER": USER, "PGPASSWORD": password()}


def derive(secret: str, purpose: str) -> str:
    """A password that tells nothing of those for other purposes."""
    return hmac.digest(secret.encode(), purpose.encode(), "sha256").hex()


def patroni(secret: str, parameters: dict[str, str]) -> dict[str, object]:
    member = {"username": ROLE, "password": derive(secret, ROLE)}
    return {
        "scope": service(),
        "name": NAME,
        "log": {"level": "WARNING", "traceback_level": "DEBUG", "loggers": {"patroni.postgresql.rewind": "INFO"}},
        "etcd": {"hosts": [f"{STORE[0]}:{STORE[1]}"], "use_proxies": True},
        "watchdog": {"mode": "off"},
        "restapi": {
            "listen": f"0.0.0.0:{PATRONI_PORT}",
            "connect_address": f"{NAME}:{PATRONI_PORT}",
            "authentication": {"username": "patroni", "password": derive(secret, "patroni")},
        },
        "bootstrap": {"dcs": FIRST_CONFIGURATION},
        "postgresql": {
            "listen": "0.0.0.0:5432",
            "connect_address": f"{NAME}:5432",
            "data_dir": str(DATA),
            "custom_conf": str(PROGRAMS / "postgresql.conf"),
            "parameters": parameters,
            "pgpass": str(RUN / "pgpass"),
            "use_unix_socket": True,
            "use_unix_socket_repl": True,
            "authentication": {"superuser": {"username": USER}, "replication": member, "rewind": member},
            # "md5" means SCRAM, except for a role that was imported with an MD5 hash.
            "pg_hba": ["local all all trust", "local replication all trust", "host all all all md5", "host replication all all scram-sha-256"],
            # Patroni would create an empty database whenever its keys are missing, so it gets no initdb.
            "bin_name": {"initdb": "false", "pg_basebackup": "clone", "pg_rewind": "rewind", "postgres": "start"},
            "remove_data_directory_on_rewind_failure": False,
            "remove_data_directory_on_diverged_timelines": False,
            "pre_promote": "check promotion",
        },
    }
