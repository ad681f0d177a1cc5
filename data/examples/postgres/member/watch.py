"""Gathers the facts for rules.py. Whatever can hang is asked by a thread of its own, so that the decisions go on."""
import os
import signal
import threading
import time
from collections.abc import Callable
from typing import Generic, TypeVar

import aside
import logins
import peers
import room
import server
import settings
import store
import volume
from rules import LOCK_AT_RISK, Facts, Position, State, shared_offset
from settings import NAME

T = TypeVar("T")


class Sensor(Generic[T]):
    """Calls a function again and again in a thread, and keeps its last result for a few seconds."""

    def __init__(self, function: Callable[[], T], every: float = 1) -> None:
        self.function, self.every = function, every
        self.last: tuple[float, T | None] = (0, None)
        threading.Thread(target=self.run, daemon=True).start()

    def run(self) -> None:
        while True:
            began = time.monotonic()
            self.sense()
            time.sleep(max(began + self.every - time.monotonic(), 0))

    def sense(self) -> None:
        try:
            result = self.function()
            self.last = (time.monotonic(), result)
        except server.ERRORS:
            pass  # The last result grows old, and the rules act on that.

    def get(self) -> T | None:
        at, result = self.last
        return result if time.monotonic() - at < self.every + 3 else None


class Timers:
    """Counts for how long conditions have held. Time in which the whole container stood still, as for a copy, does not count."""

    def __init__(self) -> None:
        self.now, self.last_tick = 0.0, time.monotonic()
        self.since: dict[str, tuple[float, object]] = {}

    def tick(self) -> None:
        before, self.last_tick = self.last_tick, time.monotonic()
        self.now += min(self.last_tick - before, 1)

    def held(self, name: str, condition: object, progress: object = None) -> float:
        """The count begins again whenever `progress` changes."""
        if not condition or name not in self.since or self.since[name][1] != progress:
            self.since[name] = (self.now, progress)
        return self.now - self.since[name][0]


class Watch:
    def __init__(self) -> None:
        self.looks, self.commits = server.Session("look"), server.Session("commit", synchronous_commit="on")
        self.looking = threading.Lock()
        self.sorting = threading.Lock()  # keeps the data in place while it is sealed
        self.confirmed = 0  # commits since this member became the primary
        self.goal: Position | None = None  # A new standby is intact once it has come this far.
        self.followed = 0
        self.logins = logins.Logins(server.Session("logins"))
        self.reset()
        self.keys = Sensor(self.read_keys)
        self.local = Sensor(self.look_now)
        self.others = Sensor(peers.reports, 2)
        self.silence = Sensor(server.Postmaster().is_silent)
        self.stuck = Sensor(self.follow)
        self.kept = Sensor(lambda: aside.folders("kept"), 2)
        Sensor(room.Room(server.Session("room"), self.checkpoint_on_primary).keep)
        Sensor(self.keep_logins, 0.5)
        Sensor(self.commit)
        Sensor(self.seal)

    def reset(self) -> None:
        self.timers = Timers()
        self.lock_index, self.lock_renewed = 0, time.monotonic()

    def read_keys(self) -> store.Keys:
        keys = store.read()
        # A late renewal does not count. Another member may have been the primary meanwhile, of which lost or restored keys show nothing.
        if keys.leader == NAME and keys.lock_index != self.lock_index and time.monotonic() - self.lock_renewed < LOCK_AT_RISK:
            self.lock_index, self.lock_renewed = keys.lock_index, time.monotonic()
        return keys

    def look_now(self) -> server.Look:
        if not self.looking.acquire(timeout=2):
            raise TimeoutError("PostgreSQL has not answered the last query")
        try:
            return server.look(self.looks)
        finally:
            self.looking.release()

    def look(self) -> server.Look:
        return self.local.get() or server.Look(Position(NAME, State.UNKNOWN))

    def is_primary(self) -> bool:
        return self.look().position.state == State.PRIMARY

    def other_leader(self) -> str:
        keys = self.keys.get()
        return keys.leader if keys and keys.leader != NAME else ""

    def commit(self) -> None:
        if not self.is_primary():
            self.confirmed = 0
            return
        server.commit(self.commits)
        self.confirmed += 1

    def secret(self) -> str:
        keys = self.keys.get()
        return keys.secret if keys and keys.secret else store.secret()

    def keep_logins(self) -> None:
        own = self.look().position
        self.logins.keep(own, self.other_leader(), self.secret())
        if own.state in (State.WAITING, State.STREAMING):
            self.logins.session.row("SELECT")  # After a promotion, clients whose commits wait may take all connections.

    def checkpoint_on_primary(self) -> None:
        if leader := self.other_leader():
            logins.checkpoint(leader, self.secret())

    def seal(self) -> None:
        with self.sorting:
            self.seal_if_current()

    def seal_if_current(self) -> None:
        """Marks the volume as intact when this member is the primary, or has caught up with it."""
        look, leader = self.look(), self.other_leader()
        if volume.is_intact() or look.position.state not in (State.PRIMARY, State.STREAMING):
            self.goal = None
        elif (own := self.look_now().position).state == State.PRIMARY:
            aside.sort_out(aside.folders("old"), own.log)
            volume.seal()
        elif leader and not volume.is_copy():
            if not self.goal or self.goal.state != State.PRIMARY or self.goal.log.timeline != own.log.timeline:
                self.goal = peers.position_of(leader)
            look = self.look_now()
            applied = look.position.log._replace(offset=look.applied)
            if self.goal.state == State.PRIMARY and shared_offset(applied, self.goal.log) == self.goal.log.offset:
                aside.sort_out(aside.folders("old"), applied)
                volume.seal()

    def follow(self) -> bool:
        """Finds out why a standby gets no log. Returns whether the fault lies with its own data."""
        look, leader = self.look(), self.other_leader()
        before, self.followed = self.followed, look.applied
        if not leader or not look.waits_for_log or look.applied != before:
            return False
        if pid := self.look_now().stuck_receiver:
            os.kill(pid, signal.SIGTERM)  # It has no time limit of its own, and PostgreSQL starts another.
        if not server.is_reachable(leader):
            store.complain_of(leader)
            return False
        primary = peers.position_of(leader)
        if primary.state != State.PRIMARY or primary.log.offset == look.applied:
            return False
        return not logins.refuses(leader, settings.ROLE, settings.derive(self.secret(), settings.ROLE))

    def facts(self) -> Facts:
        keys, look, (looked_at, last_look), held = self.keys.get(), self.look(), self.local.last, self.timers.held
        was_primary = bool(last_look and last_look.position.state == State.PRIMARY)
        self.timers.tick()
        if not was_primary:  # It may have been promoted since that look, just before it stood still.
            self.lock_renewed = max(self.lock_renewed, looked_at)

        return Facts(
            state=look.position.state,
            was_primary=was_primary,
            is_intact=look.position.is_intact,
            is_voter=bool(keys and NAME in keys.voters),
            is_automatic=bool(keys and keys.is_strict and not keys.is_paused),
            has_set_passwords=self.logins.are_set(look.position),
            has_right_password=self.logins.has_right_password,
            has_store=bool(keys),
            has_committed=self.confirmed > 0,
            keeps_data=bool(self.kept.get()),
            unsafe=look.unsafe,
            complaints=keys.complaints if keys else 0,
            postmaster_silent=held("postmaster", self.silence.get()),
            patroni_silent=held("patroni", keys, keys.member_index if keys else 0),
            lock_unrenewed=time.monotonic() - self.lock_renewed,  # The lock also runs out while the container stands still.
            commit_waits=held("commit", was_primary, self.confirmed),
            flush_stuck=held("flush", look.waits_for_disk, look.applied),
            replay_stuck=held("replay", self.stuck.get(), look.applied),
        )
