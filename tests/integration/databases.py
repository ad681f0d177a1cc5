"""Databases under constant writes, and the check of their copies. Runs in the machines of test_copies_databases.py.

    databases.py write KIND FOLDER COUNT_FILE    keeps the number of acknowledged commits in that file
    databases.py check KIND FOLDER               opens the database, and prints that number as the database has it

Each commit moves an amount from one account to another and counts itself, so the balances always sum to 0.
"""
import contextlib
import glob
import itertools
import mmap
import os
import random
import socket
import sqlite3
import struct
import subprocess
import sys
import tempfile
import time

ACCOUNTS = 2000
PAD = 1000  # bytes of an account, so that a commit changes pages that lie far apart
LEDGER_PAGES = 64
NOBODY = 65534
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"), default="")


def wait_for(server: subprocess.Popen, is_ready) -> None:
    while not is_ready():
        assert server.poll() is None, "the server has ended"
        time.sleep(0.02)  # this file runs alone in a machine, without waiting.py


class Sqlite:
    MODE = "delete"

    def __init__(self, folder: str, _: contextlib.ExitStack):
        self.db = sqlite3.connect(f"{folder}/db", isolation_level=None)

    def create(self) -> None:
        self.db.executescript(f"""pragma journal_mode={self.MODE}; pragma synchronous=off; pragma wal_autocheckpoint=100;
            create table account(id integer primary key, balance, pad); create table commits(n); insert into commits values (0);
            with recursive ids(id) as (select 0 union all select id + 1 from ids limit {ACCOUNTS})
            insert into account select id, 0, randomblob({PAD}) from ids;""")

    def transfer(self, giver: int, taker: int, amount: int, number: int) -> None:
        self.db.executescript(f"""begin; update account set balance = balance - {amount} where id = {giver};
            update account set balance = balance + {amount} where id = {taker}; update commits set n = {number}; commit;""")

    def read(self) -> tuple[int, int, int]:
        assert self.db.execute("pragma integrity_check").fetchall() == [("ok",)]
        return self.db.execute("select count(*), sum(balance), (select n from commits) from account").fetchone()


class SqliteWal(Sqlite):
    MODE = "wal"


class SqliteMmap(SqliteWal):
    """SQLite maps the database to read it, and writes only the index of its log through a mapping. It can rebuild that, so a stale one
    would go unnoticed. The ledger is written only through a mapping, and must fit the database."""

    def __init__(self, folder: str, stack: contextlib.ExitStack):
        super().__init__(folder, stack)
        self.db.execute("pragma mmap_size=1000000000")
        self.path = f"{folder}/ledger"

    def create(self) -> None:
        super().create()
        with open(self.path, "w+b") as file:
            file.write(bytes(LEDGER_PAGES * mmap.PAGESIZE))
            file.flush()
            self.ledger = mmap.mmap(file.fileno(), 0)
        self.numbers = memoryview(self.ledger).cast("Q")

    def transfer(self, giver: int, taker: int, amount: int, number: int) -> None:
        super().transfer(giver, taker, amount, number)
        for page in range(LEDGER_PAGES):
            self.numbers[page * mmap.PAGESIZE // 8] = number

    def read(self) -> tuple[int, int, int]:
        found = super().read()
        with open(self.path, "rb") as file:
            pages = [struct.unpack_from("Q", file.read(mmap.PAGESIZE))[0] for _ in range(LEDGER_PAGES)]
        assert pages == sorted(pages, reverse=True) and set(pages) <= {found[2], found[2] - 1}, (found, pages)
        return found


class Postgres:
    """With so little memory and log, pages are written and checkpoints happen all the time."""

    def __init__(self, folder: str, stack: contextlib.ExitStack):
        sockets = stack.enter_context(tempfile.TemporaryDirectory())
        who = {"user": NOBODY, "group": NOBODY, "cwd": "/"}
        os.chown(sockets, NOBODY, NOBODY)
        if not os.listdir(folder):
            os.chown(folder, NOBODY, NOBODY)
            subprocess.run([f"{POSTGRES}/initdb", "-D", folder, "-U", "test", "-A", "trust", "--no-sync", "--no-locale", "--wal-segsize=1",
                            "--data-checksums"], stdout=subprocess.DEVNULL, check=True, **who)
        with contextlib.suppress(FileNotFoundError):  # the number in it may be that of some process of this machine
            os.unlink(f"{folder}/postmaster.pid")
        settings = ["listen_addresses=", "shared_buffers=1MB", "min_wal_size=2MB", "max_wal_size=8MB", "checkpoint_warning=0", "fsync=off",
                    "log_min_messages=fatal", "log_checkpoints=off"]
        server = stack.enter_context(subprocess.Popen([f"{POSTGRES}/postgres", "-D", folder, "-k", sockets, *(f"--{one}" for one in settings)], **who))
        stack.callback(server.send_signal, 3)
        place = ["-h", sockets, "-U", "test", "-d", "postgres"]
        wait_for(server, lambda: subprocess.run([f"{POSTGRES}/pg_isready", "-q", *place], check=False).returncode == 0)
        self.psql = stack.enter_context(subprocess.Popen([f"{POSTGRES}/psql", "-qAtX", "-v", "ON_ERROR_STOP=1", *place], text=True, bufsize=1,
                                                         stdin=subprocess.PIPE, stdout=subprocess.PIPE))

    def ask(self, sql: str) -> str:
        self.psql.stdin.write(sql.replace("\n", " ") + "\n")
        answer = self.psql.stdout.readline()
        assert answer, sql
        return answer

    def create(self) -> None:
        self.ask(f"""create table account(id int primary key, balance bigint, pad text); create table commits as select 0 as n;
            insert into account select id, 0, repeat('x', {PAD}) from generate_series(0, {ACCOUNTS - 1}) id; select 1;""")

    def transfer(self, giver: int, taker: int, amount: int, number: int) -> None:
        self.ask(f"""begin; update account set balance = balance - {amount} where id = {giver};
            update account set balance = balance + {amount} where id = {taker}; update commits set n = {number}; commit; select 1;""")
        if number % 50 == 0:  # between two of these, its log would repair even a careless copy
            self.ask("checkpoint; select 1;")

    def read(self) -> tuple[int, int, int]:
        query = "select count(*), sum(balance), (select n from commits) from account where id >= 0;"
        by_table = self.ask("set enable_indexscan = off; set enable_bitmapscan = off;" + query)
        assert self.ask("set enable_indexscan = on; set enable_seqscan = off;" + query) == by_table
        return tuple(int(word) for word in by_table.split("|"))


class Redis:
    """Its append-only file is rewritten every few thousand commits."""

    def __init__(self, folder: str, stack: contextlib.ExitStack):
        path = stack.enter_context(tempfile.TemporaryDirectory()) + "/socket"
        server = stack.enter_context(subprocess.Popen(
            ["redis-server", "--dir", folder, "--port", "0", "--unixsocket", path, "--save", "", "--appendonly", "yes", "--appendfsync", "no",
             "--auto-aof-rewrite-min-size", "256kb", "--loglevel", "warning"], stdout=sys.stderr))
        stack.callback(server.kill)
        connection = stack.enter_context(socket.socket(socket.AF_UNIX))
        wait_for(server, lambda: connection.connect_ex(path) == 0)
        self.file = connection.makefile("rw", newline="\r\n")
        wait_for(server, lambda: self.ask("PING") == "+PONG")

    def ask(self, command: str) -> str:
        """The first line of the answer."""
        self.file.write(command + "\n")
        self.file.flush()
        return self.file.readline().strip()

    def create(self) -> None:
        assert self.ask(f"EVAL \"for id = 0, {ACCOUNTS - 1} do redis.call('hset', 'account', id, 0) end return 1\" 0") == ":1"

    def transfer(self, giver: int, taker: int, amount: int, number: int) -> None:
        for command in ("MULTI", f"HINCRBY account {giver} {-amount}", f"HINCRBY account {taker} {amount}", f"SET commits {number}"):
            assert self.ask(command).startswith("+")
        assert self.ask("EXEC") == "*3"
        assert all(self.file.readline()[0] in ":+" for _ in range(3))

    def read(self) -> tuple[int, int, int]:
        total = "EVAL \"local sum = 0 for _, one in ipairs(redis.call('hvals', 'account')) do sum = sum + one end return sum\" 0"
        return tuple(int(self.ask(command)[1:]) for command in ("HLEN account", total, "INCRBY commits 0"))


KINDS = {"postgres": Postgres, "sqlite-journal": Sqlite, "sqlite-wal": SqliteWal, "sqlite-mmap": SqliteMmap, "redis": Redis}


def write(database, count_file: str) -> None:
    database.create()
    count = os.open(count_file, os.O_WRONLY | os.O_CREAT)
    for number in itertools.count(1):
        database.transfer(random.randrange(ACCOUNTS), random.randrange(ACCOUNTS), random.randrange(1, 1000), number)
        os.ftruncate(count, number)  # a size, unlike text, is never read half written


def main(verb: str, kind: str, folder: str, count_file: str) -> None:
    with contextlib.ExitStack() as stack:
        if verb == "write":
            os.nice(10)
            write(KINDS[kind](folder, stack), count_file)
        scratch = stack.enter_context(tempfile.TemporaryDirectory())  # opening it writes, and nothing may write to a copy
        os.chmod(scratch, 0o755)
        subprocess.run(["cp", "-a", folder, f"{scratch}/data"], check=True)
        accounts, total, commits = KINDS[kind](f"{scratch}/data", stack).read()
        assert (accounts, total) == (ACCOUNTS, 0), (accounts, total)
        print(commits)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], sys.argv[3], sys.argv[-1])
