"""Keeps the passwords in the database as they should be, also after its data or the store has gone back in time.

The members log in with a role of their own, whose password follows from a secret in the store. The clients' password is POSTGRES_PASSWORD.
A new primary sets both, and needs no password for that.
"""
import contextlib
import time
from typing import Any

import psycopg2
from psycopg2.extensions import encrypt_password, quote_ident

import peers
import server
import settings
from rules import Position, State
from settings import ROLE, USER, log

CHECK_SECONDS = 10
REFUSALS = ("password authentication failed", "is not permitted to log in")


def connect(host: str, user: str, password: str, replication: str = "false") -> Any:
    return psycopg2.connect(host=host, dbname="postgres", user=user, password=password, replication=replication,
                            connect_timeout=2, keepalives_idle=3, keepalives_interval=1)


def refuses(host: str, user: str, password: str) -> bool:
    """Raises an error if that cannot be found out. A connection for replication also works when clients have taken all others."""
    failure: Exception = OSError()
    for replication in ("false", "true"):
        try:
            connect(host, user, password, replication).close()
            return False
        except psycopg2.OperationalError as error:
            if any(text in str(error) for text in REFUSALS):
                return True
            failure = error
    raise failure


def set_password(connection: Any, user: str, password: str) -> None:
    """The commit cannot wait for a standby, since those may need it to log in. The server's log sees only a hash."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT FROM pg_roles WHERE rolname = %s", [user])
        statement = f"{'ALTER' if cursor.rowcount else 'CREATE'} ROLE {quote_ident(user, cursor)} SUPERUSER LOGIN VALID UNTIL 'infinity' PASSWORD "
        cursor.execute(f"SET LOCAL synchronous_commit = local; {statement}'{encrypt_password(password, user, cursor, 'scram-sha-256')}'")
    connection.commit()


def is_earlier_version(host: str) -> bool:
    """Such a member logs in with POSTGRES_PASSWORD, and sets no passwords."""
    return not peers.ask(host, "/report").get("sets_passwords")


def check_earlier_primary(host: str) -> None:
    with contextlib.suppress(*server.ERRORS):
        if host and is_earlier_version(host) and refuses(host, USER, settings.password()):
            raise SystemExit("The primary refuses POSTGRES_USER with POSTGRES_PASSWORD, and is of an earlier version that cannot change it. "
                             "Deploy these members with the present password first, and then change it.")


def checkpoint(host: str, secret: str) -> None:
    with contextlib.closing(connect(host, ROLE, settings.derive(secret, ROLE))) as connection:
        connection.cursor().execute("CHECKPOINT")


class Logins:
    def __init__(self, session: server.Session) -> None:
        self.session = session
        self.term: object = None  # the promotion after which the clients' password was set
        self.checked = ("", 0.0)  # the secret, and when
        self.has_right_password = True

    def are_set(self, own: Position) -> bool:
        return self.term == own.log.forks

    def keep(self, own: Position, leader: str, secret: str) -> None:
        password = settings.derive(secret, ROLE)
        if own.state == State.PRIMARY:
            self.keep_on_primary(own, secret)
        elif own.state != State.STREAMING and leader and is_earlier_version(leader) and refuses(leader, ROLE, password):
            with contextlib.closing(connect(leader, USER, settings.password())) as connection:
                set_password(connection, ROLE, password)

    def keep_on_primary(self, own: Position, secret: str) -> None:
        """A later ALTER ROLE of the clients' user is reported rather than undone at once, because a person has meant something by it."""
        if self.are_set(own) and self.checked[0] == secret and time.monotonic() - self.checked[1] < CHECK_SECONDS:
            return
        password = settings.derive(secret, ROLE)
        if refuses("127.0.0.1", ROLE, password):
            set_password(self.session.open(), ROLE, password)
        is_wrong = refuses("127.0.0.1", USER, settings.password())
        if is_wrong and not self.are_set(own):
            set_password(self.session.open(), USER, settings.password())
            log(f"The password of {USER} is now POSTGRES_PASSWORD.")
            is_wrong = False
        self.has_right_password, self.term, self.checked = not is_wrong, own.log.forks, (secret, time.monotonic())
