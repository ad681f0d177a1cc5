"""A member's decisions, as pure functions. Each returns its reason as a text, which is empty if there is none."""
from enum import Enum
from typing import NamedTuple

MEMBERS = 3

# The limits are in seconds.
LATE = 5  # What should happen every second or two counts as missing.
POSTMASTER_HANGS = 8
LEADER_SILENT = 13  # Its Patroni has given up on the store by then.
LOCK_AT_RISK = 15  # The lock lasts for 20.
DISK_HANGS = 20
PATRONI_HANGS = 60
REPLAY_STUCK = 30


class State(str, Enum):
    NEW = "new"  # It has never had data.
    EMPTY = "empty"  # It has set its data aside for a clone.
    UNKNOWN = "unknown"  # It has data, but cannot say yet where its log ends.
    WAITING = "waiting"  # It is a standby without a primary.
    STREAMING = "streaming"
    PRIMARY = "primary"


class Position(NamedTuple):
    name: str
    state: State
    is_intact: bool = False  # It still has all that it ever confirmed: its volume is neither new nor from a copy.
    timeline: int = 0
    offset: int = 0
    source: str = ""  # the member from which it streams

    @property
    def end(self) -> tuple[int, int]:
        return self.timeline, self.offset


class Facts(NamedTuple):
    """What a member knows of itself. The floats say for how many seconds something has been so."""
    state: State
    was_primary: bool = False  # when PostgreSQL last answered
    is_intact: bool = True
    is_voter: bool = True
    is_automatic: bool = True
    has_right_password: bool = True
    has_store: bool = True
    has_committed: bool = True  # since it became the primary
    complaints: int = 0
    postmaster_silent: float = 0  # It neither answers nor starts processes. "Too many clients" is an answer.
    patroni_silent: float = 0
    lock_unrenewed: float = 0
    commit_waits: float = 0
    flush_stuck: float = 0  # A commit waits for the local disk, which finishes no write of the log.
    replay_stuck: float = 0  # A standby can log in at the primary, but gets nothing that it can replay.


class Report(NamedTuple):
    """What a member tells the others."""
    name: str
    is_ready: bool
    peers: int  # how many others it reaches


def why_end(facts: Facts) -> str:
    """The commit probe: why PostgreSQL and Patroni must end at once, so that another member can take over."""
    if facts.postmaster_silent >= POSTMASTER_HANGS:
        return "the postmaster hangs"
    if facts.patroni_silent >= PATRONI_HANGS:
        return "Patroni hangs"
    if not facts.was_primary:
        return ""
    if facts.lock_unrenewed >= LOCK_AT_RISK:
        return "the primary's lock has not been renewed"
    if facts.flush_stuck >= DISK_HANGS:
        return "the disk hangs"
    # A single standby could confirm nothing after a takeover, so both must complain.
    if facts.commit_waits >= LATE and facts.complaints >= MEMBERS - 1:
        return "commits wait, and the standbys cannot reach this primary"
    return ""


def why_not_ready(facts: Facts) -> str:
    """The health check of one member. A deploy goes on to the next member when this one is ready."""
    is_primary = facts.state == State.PRIMARY
    reasons = (
        (not facts.has_store, 'the store does not answer. It needs a majority of the machines, and "store: true" for this service'),
        (facts.state in (State.NEW, State.EMPTY), "it has no data yet"),
        (facts.state == State.UNKNOWN or facts.postmaster_silent >= LATE, "PostgreSQL does not answer"),
        (facts.state == State.WAITING or facts.replay_stuck >= LATE, "it follows no primary"),
        (facts.patroni_silent >= LATE, "Patroni does not report to the store"),
        (is_primary and (facts.commit_waits >= LATE or not facts.has_committed), "commits wait"),
        (not facts.is_intact or not (is_primary or facts.is_voter), "it has not caught up yet"),
    )
    return next((reason for holds, reason in reasons if holds), "")


def why_not_complete(facts: Facts, others: list[Report]) -> str:
    """Why the database might not survive the loss of any one member. Only the primary can say that it would."""
    reasons = (
        (facts.state != State.PRIMARY, "this member is not the primary"),
        (len(others) != MEMBERS - 1, f"{len(others) + 1} of {MEMBERS} members answer"),
        (not all(other.is_ready for other in others), "a standby is not ready"),
        (any(other.peers < MEMBERS - 1 for other in others), "a standby does not reach all members"),
        (not facts.is_automatic, "Patroni is paused, or not in strict quorum mode"),
        (not facts.has_right_password, "POSTGRES_PASSWORD is no longer the user's password, so standbys could not log in again"),
    )
    return why_not_ready(facts) or next((reason for holds, reason in reasons if holds), "")


def why_not_promote(own: Position, others: list[Position]) -> str:
    """Each confirmed commit is on two of the three members, so of any two intact ones, the one that is further has them all.

    Patroni reasons from its keys instead, which goes wrong when they or a volume have been lost or restored.
    """
    # Standbys also stream from a demoted primary, and from the winner of the lock before its promotion. Those confirm nothing.
    standbys = {one.name for one in (own, *others) if one.state in (State.WAITING, State.STREAMING)}
    if own.state != State.WAITING and own.source not in standbys:
        return "it does not know yet where its log ends"
    if any(other.state == State.PRIMARY for other in others):
        return "another member is the primary"
    settled = [other for other in others if other.state in (State.WAITING, State.NEW, State.EMPTY) or other.source in standbys]
    if own.is_intact and any(other.is_intact and other.end <= own.end for other in settled):
        return ""
    if len(settled) < MEMBERS - 1:
        return "a member that is away or not settled may have commits that this one lacks"
    if any(other.end > own.end for other in settled) or all(other.is_intact for other in settled):
        return "another member has newer data"
    return ""


def may_create(own: Position, others: list[Position]) -> bool:
    """A member creates the database only if it sees that all are new, and it has the least name."""
    return len(others) == MEMBERS - 1 and all(one.state == State.NEW and own.name <= one.name for one in (own, *others))
