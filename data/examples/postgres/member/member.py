#!/usr/bin/python3
"""The container's main program. It runs Patroni, ends a primary that cannot commit, and answers the checks.

rules.py has the decisions, watch.py gathers their facts, and volume.py and aside.py keep the files safe.
"""
import contextlib
import json
import os
import signal
import socketserver
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterator

import alone
import aside
import logins
import origin
import peers
import rules
import server
import settings
import store
import tuning
import volume
import wal
from settings import NAME, log
from watch import Sensor, Watch

TICK_SECONDS = 0.5
CONFIGURATION = settings.RUN / "patroni.yml"
SUCCESSOR_SECONDS = 15  # An ended primary stays out for this long, or it would win the lock again.
CONSENT_SECONDS = 6  # A standby needs wal_receiver_timeout to notice that the old primary has gone.


def wait_for_consent() -> str:
    """Patroni asks when it has won the lock, and gives that up again if this returns an objection."""
    deadline = time.monotonic() + CONSENT_SECONDS
    while True:
        objection, is_sure = peers.judge_promotion()
        if not objection:
            wal.note_promotion(is_sure)
            return ""
        if time.monotonic() > deadline:
            log(f"This member does not become the primary, because {objection}.")
            return objection
        time.sleep(0.2)


def needs_old_data() -> bool:
    """Whether the primary has gone before this member could clone it. Its old data may then have commits that the others lack."""
    return aside.can_take_back() and [other.state == rules.State.PRIMARY for other in peers.positions()] == [False] * (rules.MEMBERS - 1)


class Member:
    def __init__(self) -> None:
        self.watch = Watch()
        self.not_ready = self.not_complete = "it is starting"
        self.judged = time.monotonic()
        self.said = self.objection = ""
        self.compared: object = None  # the primary and the own history that were last found to fit
        self.began_with = rules.Log()  # the own history before PostgreSQL started
        self.secret = ""  # the one that Patroni has
        self.lock_index = 0
        self.leaderless = self.leader_silent = 0.0
        self.rivalry = Sensor(self.find_rivalry)

    def say(self, text: str) -> None:
        if text != self.said:
            log(text)
        self.said = text

    def answer(self, path: str) -> tuple[bool, object]:
        stale = "it is not being watched" if time.monotonic() - self.judged > rules.LATE else ""
        not_ready = self.not_ready or stale
        if path == "/position":
            return True, peers.as_answer(self.watch.look_now().position)
        if path == "/promotion":
            objection = wait_for_consent()
            return not objection, objection or "yes"
        if path == "/report":
            report = rules.Report(NAME, not not_ready, len(self.watch.others.get() or []), bool(self.watch.kept.get()), self.watch.look().unsafe, True)
            return True, report._asdict()
        reason = {"/ready": not_ready, "/complete": self.not_complete or stale}.get(path, "there is no such check")
        return not reason, reason or "yes"

    def help_takeover(self) -> None:
        # Without the old primary's address, the standbys confirm nothing more for it, and the election does not wait 2 s for its answer.
        if self.leader_silent >= rules.LEADER_SILENT and (keys := store.read()).leader not in ("", NAME) and keys.lock_index == self.lock_index:
            store.forget_member(keys.leader)
        # With keys that no longer fit the data, Patroni promotes nobody. A member that has all commits then asks for it.
        if self.leaderless < rules.LATE:
            self.objection = ""
            return
        before, self.objection = self.objection, peers.judge_promotion()[0]
        if store.read().leader:
            return
        if self.objection not in ("", before):
            log(f"This member does not become the primary, because {self.objection}.")
        if not self.objection:
            store.ask_for_promotion()

    def why_replace(self, own: rules.Log, leader: str) -> str | None:
        """Why this member must not follow the primary with its data. Returns None if there is no primary to compare with."""
        if not leader or volume.is_empty():
            return None
        try:
            current = aside.log_of_primary(leader)
        except OSError:
            return None
        if volume.is_copy() and rules.has_gone_back_to(self.began_with, current):
            volume.adopt_copy()
        return rules.why_replace(own, current, volume.is_copy())

    def may_start_on_data(self, keys: store.Keys, others: list[rules.Position]) -> bool:
        own = self.watch.look_now().position
        self.began_with = own.log
        if why := self.why_replace(own.log, keys.leader):
            self.set_aside(why)
            return False
        is_foreign = own.log.system and keys.system not in (0, own.log.system)
        why = rules.why_stay_down(own, others)
        if is_foreign and not why:
            why = "another database's primary has the lock" if keys.leader else rules.why_keep_keys(own, others, keys.system)
        if why:
            self.not_ready = self.not_complete = why
            self.say(f"This member does not start PostgreSQL, because {why}.")
        elif is_foreign:
            log("The store names another database than the members have, so that key is removed.")
            store.forget_system(keys.system)
        return not why

    def set_aside(self, why: str) -> None:
        with self.watch.sorting:
            aside.put(why)

    def prepare(self) -> bool:
        """Returns whether Patroni may start. An empty member needs a primary to clone, or the right to create the database."""
        store.release_lock()
        keys = store.read()
        logins.check_earlier_primary(keys.leader)
        others = list(peers.positions())
        has_primary = any(other.state == rules.State.PRIMARY for other in others)
        origin.check(may_be_stale=not volume.is_empty() and not has_primary)
        if not volume.is_empty():
            return self.may_start_on_data(keys, others)
        if aside.can_take_back():
            return True
        if len(others) >= rules.MEMBERS:
            sys.exit(f"The database has its {rules.MEMBERS} members already. With more, a failover could lose commits.")
        if has_primary:
            return True
        if not rules.may_create(self.watch.look_now().position, others):
            self.say(f'Waiting for a primary, or for {rules.MEMBERS} empty instances of the service "{settings.service()}". Others that answer: {len(others)}.')
            return False
        log("No member has data, so this one creates a new database.")
        store.forget_database()
        volume.create(settings.derive(store.secret(), settings.ROLE))
        return True

    def configure(self, secret: str) -> None:
        volume.write(CONFIGURATION, json.dumps(settings.patroni(secret, tuning.local()), ensure_ascii=False))
        self.secret = secret

    def pass_on_secret(self, patroni: subprocess.Popen[bytes]) -> None:
        keys = self.watch.keys.get()
        # Before Patroni listens, the signal would kill it.
        if keys and keys.secret not in ("", self.secret) and server.is_reachable("127.0.0.1", settings.PATRONI_PORT):
            with contextlib.suppress(OSError):  # The disk may be full.
                self.configure(keys.secret)
                patroni.send_signal(signal.SIGHUP)

    def wait_until_prepared(self) -> Iterator[None]:
        while True:
            try:
                if self.prepare():
                    tuning.share()
                    self.configure(store.secret())
                    return
            except OSError as error:
                self.say(f'Cannot start yet: {error}. The service needs "store: true", and a majority of the machines.')
            yield

    def judge(self) -> rules.Facts:
        facts, keys = self.watch.facts(), self.watch.keys.get()
        self.not_ready = rules.why_not_ready(facts)
        self.not_complete = rules.why_not_complete(facts, self.watch.others.get() or [])
        self.judged = time.monotonic()
        self.leaderless = self.watch.timers.held("leaderless", keys and not keys.leader and not keys.is_paused)
        lock_index = keys.lock_index if keys else self.lock_index
        self.leader_silent = self.watch.timers.held("leader", lock_index, lock_index)
        self.lock_index = lock_index
        if self.not_ready:
            self.say(f"This member is not ready: {self.not_ready}.")
        elif facts.state != rules.State.PRIMARY:
            self.say("This member is a standby.")
        else:
            self.say(f"This member is the primary{', but ' + self.not_complete if self.not_complete else ' of a complete database'}.")
        return facts

    def why_clone(self, facts: rules.Facts) -> str:
        if facts.replay_stuck >= rules.REPLAY_STUCK:
            return "the primary's log does not continue its own"
        leader, own = self.watch.other_leader(), self.watch.look().position.log
        if facts.was_primary or self.compared == (leader, own.forks):
            return ""
        why = self.why_replace(own, leader)
        if why == "":
            self.compared = (leader, own.forks)
        return why or ""

    def find_rivalry(self) -> str:
        own = self.watch.look().position
        return rules.why_stay_down(own, list(peers.positions())) if own.state == rules.State.WAITING else ""

    def end(self, why: str) -> None:
        server.kill_all()
        self.leaderless = self.leader_silent = 0
        self.not_ready = self.not_complete = why
        self.say(f"PostgreSQL and Patroni were ended, because {why}.")

    def hand_over(self) -> Iterator[None]:
        deadline = time.monotonic() + SUCCESSOR_SECONDS
        while time.monotonic() < deadline and not self.watch.other_leader():
            with contextlib.suppress(OSError):  # The lock also runs out by itself.
                store.release_lock()
            yield

    def supervise(self, patroni: subprocess.Popen[bytes]) -> Iterator[None]:
        """Returns when Patroni and PostgreSQL have ended, and should start again."""
        self.watch.reset()
        self.compared = None
        while patroni.poll() is None:
            yield
            self.pass_on_secret(patroni)
            facts = self.judge()
            if self.watch.look().lacks_user:
                sys.exit(f'The database has no user "{settings.USER}". POSTGRES_USER must name the user with which the database was created.')
            if why := rules.why_end(facts):
                self.end(why)
                yield from self.hand_over()
                return
            if why := self.why_clone(facts):
                self.end(why)
                self.set_aside(why)
                return
            if facts.state == rules.State.WAITING and (why := self.rivalry.get() or ""):
                self.end(why)
                return
            if facts.state == rules.State.EMPTY and needs_old_data():
                self.end("there is no primary to clone")
                aside.take_back()
                return
        self.end(f"Patroni has exited with {patroni.returncode}")
        with contextlib.suppress(OSError):
            store.release_lock()
        sys.exit(1)

    def stop(self, patroni: subprocess.Popen[bytes]) -> None:
        """Patroni shuts PostgreSQL down, and passes the lock on."""
        self.not_ready = self.not_complete = "it is stopping"
        self.leaderless = self.leader_silent = 0
        patroni.terminate()
        while patroni.poll() is None:
            time.sleep(0.1)
            if why := rules.why_end(self.watch.facts()):
                self.end(why)

    def live(self) -> Generator[None, None, None]:
        """The main loop. It yields whenever it waits for the next tick, so that tests/sim-postgres can run it, too. Closing it stops Patroni."""
        Sensor(self.help_takeover)
        while True:
            (settings.RUN / ".s.PGSQL.5432.lock").unlink(missing_ok=True)
            if aside.REWINDING.exists():
                aside.put("a rewind was interrupted")
            volume.repair()
            wal.forget_later_histories(settings.DATA)
            yield from self.wait_until_prepared()
            # libpq would prefer the clients' password to the one that Patroni gives it in a file.
            patroni = subprocess.Popen(["patroni", CONFIGURATION], env={name: value for name, value in os.environ.items() if name != "PGPASSWORD"})
            try:
                yield from self.supervise(patroni)
            finally:
                self.stop(patroni)


def serve(answer: Callable[[str], tuple[bool, object]]) -> None:
    class Handler(socketserver.StreamRequestHandler):
        timeout = 5

        def handle(self) -> None:
            with contextlib.suppress(OSError, IndexError):
                path = self.rfile.readline(1000).decode(errors="replace").split()[1]
                while self.rfile.readline(1000).strip():
                    pass
                passes, body = answer(path)
                self.wfile.write(f"HTTP/1.0 {'200 OK' if passes else '503 Service Unavailable'}\r\n\r\n{json.dumps(body)}\n".encode())

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True
        request_queue_size = 64

    threading.Thread(target=Server(("", settings.MEMBER_PORT), Handler).serve_forever, args=(None,), daemon=True).start()


def crash(failure: threading.ExceptHookArgs) -> None:
    """A member must not go on without one of its threads. The container's end takes PostgreSQL along."""
    sys.excepthook(failure.exc_type, failure.exc_value or failure.exc_type(), failure.exc_traceback)
    os._exit(1)


def main() -> None:
    os.umask(0o077)
    threading.excepthook = crash
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit(0))
    if os.environ.get("FAERING_DRILL") == "1":
        alone.drill()
        serve(lambda path: (path == "/ready", "this is a drill, and the copy can be read"))
        threading.Event().wait()
    os.environ.update(settings.login())
    tuning.try_out()
    member = Member()
    serve(member.answer)
    with contextlib.closing(member.live()) as ticks:
        for _ in ticks:
            time.sleep(TICK_SECONDS)


if __name__ == "__main__":
    main()
