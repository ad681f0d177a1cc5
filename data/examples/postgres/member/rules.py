"""A member's decisions, as pure functions. Each returns its reason as a text, which is empty if there is none."""
from enum import Enum
from typing import Any, NamedTuple

MEMBERS = 3

# The limits are in seconds.
LATE = 5  # What should happen every second or two counts as missing.
POSTMASTER_HANGS = 8
LEADER_SILENT = 13  # Its Patroni has given up on the store by then.
LOCK_AT_RISK = 15  # The lock lasts for 20.
DISK_HANGS = 20
PATRONI_HANGS = 60
REPLAY_STUCK = 30

MIB = 1 << 20

UNDECIDED = 'it and {} may each have commits that the other lacks. Start all members, or choose one with "take-over"; see docs/postgres.md'


class State(str, Enum):
    NEW = "new"  # It has never had data.
    EMPTY = "empty"  # It has set its data aside for a clone.
    UNKNOWN = "unknown"  # It has data, but cannot say yet where its log ends.
    WAITING = "waiting"  # It is a standby without a primary.
    STREAMING = "streaming"
    PRIMARY = "primary"


class Fork(NamedTuple):
    """A promotion, with which a timeline began."""
    offset: int
    note: str = ""  # tells it from others at the same offset
    is_sure: bool = False  # Two intact members agreed on it, so it has left no confirmed commit behind.


class Log(NamedTuple):
    """Only a primary writes log, and only on its own timeline. So two logs with the same forks differ in nothing but their length."""
    timeline: int = 0
    offset: int = 0
    system: int = 0  # identifies the database. A member with an earlier version of this example tells neither this nor its forks.
    forks: tuple[Fork, ...] = ()


class Remains(NamedTuple):
    """Data that is to be deleted or rewound."""
    log: Log
    probes: int | None  # how many of a primary's own commits it has that the database lacks; None if that part is unreadable


class Position(NamedTuple):
    name: str
    state: State
    is_intact: bool = False  # It still has all that it ever confirmed: its volume is neither new nor from a copy.
    log: Log = Log()
    source: str = ""  # the member from which it streams
    has_old_data: bool = False  # It is empty, but can go back to the data that it has set aside.
    is_forced: bool = False  # A person has chosen it with "take-over".
    upstream: str = ""  # the member from which it would stream if it reached that


class Facts(NamedTuple):
    """What a member knows of itself. The floats say for how many seconds something has been so."""
    state: State
    was_primary: bool = False  # when PostgreSQL last answered
    is_intact: bool = True
    is_voter: bool = True
    is_automatic: bool = True
    has_set_passwords: bool = True  # since it became the primary
    has_right_password: bool = True
    has_store: bool = True
    has_committed: bool = True  # since it became the primary
    keeps_data: bool = False  # which may have commits that the database lacks
    unsafe: str = ""  # a setting with which it can lose commits
    complaints: int = 0
    postmaster_silent: float = 0  # It neither answers nor starts processes. "Too many clients" is an answer.
    patroni_silent: float = 0
    lock_unrenewed: float = 0
    commit_waits: float = 0
    flush_stuck: float = 0  # A commit waits for the local disk, which finishes no write of the log.
    replay_stuck: float = 0  # A standby can log in at the primary, but gets nothing that it can replay.


class Slot(NamedTuple):
    """It keeps the log for another member, from this offset on."""
    name: str
    offset: int
    is_active: bool = False


class Report(NamedTuple):
    """What a member tells the others."""
    name: str
    is_ready: bool
    peers: int  # how many others it reaches
    keeps_data: bool = False
    unsafe: str = ""
    sets_passwords: bool = False  # Members with an earlier version of this example do not.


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
        (is_primary and not facts.has_set_passwords, "it has not set the passwords yet"),
        (is_primary and (facts.commit_waits >= LATE or not facts.has_committed), "commits wait"),
        (not facts.is_intact or not (is_primary or facts.is_voter), "it has not caught up yet"),
    )
    return next((reason for holds, reason in reasons if holds), "")


def why_not_complete(facts: Facts, others: list[Report]) -> str:
    """Why the database might not survive the loss of any one member. Only the primary can say that it would."""
    keeper = "this member" if facts.keeps_data else next((other.name for other in others if other.keeps_data), "")
    unsafe = facts.unsafe or next((other.unsafe for other in others if other.unsafe), "")
    reasons = (
        (facts.state != State.PRIMARY, "this member is not the primary"),
        (len(others) != MEMBERS - 1, f"{len(others) + 1} of {MEMBERS} members answer"),
        (not all(other.is_ready for other in others), "a standby is not ready"),
        (any(other.peers < MEMBERS - 1 for other in others), "a standby does not reach all members"),
        (not facts.is_automatic, "Patroni is paused, or not in strict quorum mode"),
        (bool(unsafe), f"a member runs with {unsafe}, so confirmed commits could be lost"),
        (not facts.has_right_password, "POSTGRES_PASSWORD is no longer the user's password, and the next primary sets it again. Deploy with the new one"),
        (bool(keeper), f"{keeper} keeps a folder data.kept.N, which may have commits that the database lacks; see docs/postgres.md"),
    )
    return why_not_ready(facts) or next((reason for holds, reason in reasons if holds), "")


def reserve(disk_bytes: int) -> int:
    """Faering calls a disk nearly full when it has less room than this."""
    return min(disk_bytes // 4, max(256 * MIB, disk_bytes // 10), 5120 * MIB)


def slots_to_release(slots: list[Slot], needed_from: int, free_bytes: int, disk_bytes: int) -> list[str]:
    """The slots that must not keep their log any longer. PostgreSQL keeps that from the offset `needed_from` in any case."""
    if free_bytes >= reserve(disk_bytes) * 3 // 2:
        return []
    confirming = max((slot for slot in slots if slot.is_active), key=lambda slot: slot.offset, default=None)  # Without it, all commits would wait.
    return [slot.name for slot in slots if slot.offset < needed_from and slot != confirming]


def as_log(fields: dict[str, Any]) -> Log:
    return Log(fields["timeline"], fields["offset"], fields.get("system", 0), tuple(Fork(*fork) for fork in fields.get("forks", ())))


def own_forks(log: Log, other: Log) -> tuple[Fork, ...]:
    """The promotions in `log` since it parted from the other."""
    return next((log.forks[i:] for i, fork in enumerate(log.forks) if other.forks[i:i + 1] != (fork,)), ())


def shared_offset(one: Log, other: Log) -> int:
    """How far the two logs are known to be the same."""
    if not one.system or not other.system:
        return min(one.offset, other.offset) if one.timeline == other.timeline else 0
    if one.system != other.system:
        return 0
    return min(one.offset, other.offset, *(fork.offset for fork in own_forks(one, other) + own_forks(other, one)))


def is_astray(log: Log, current: Log) -> bool:
    """Whether the log is of another database, or on a timeline that does not lead to the current one."""
    return bool(log.system and current.system) and (log.system != current.system or bool(own_forks(log, current)))


def covers(log: Log, other: Log) -> bool:
    """Whether the log has each confirmed commit of the other. Neither a higher offset nor a higher timeline proves that."""
    if shared_offset(log, other) == other.offset:
        return True
    if log.system != other.system or own_forks(other, log):
        return False
    return any(fork.is_sure and fork.offset <= log.offset for fork in own_forks(log, other)[:1])


def why_keep(remains: Remains, current: Log) -> str:
    """Why data may hold the only copy of a confirmed commit. `current` is the log of the primary, or of a member that has caught up."""
    if shared_offset(remains.log, current) == remains.log.offset:
        return ""
    # A primary makes one probe at a time, so a second one shows that the first was confirmed.
    if remains.probes and remains.probes > 1:
        return "it has commits that the database lacks"
    forks = own_forks(current, remains.log)
    has_lost_nothing = remains.log.system == current.system and forks and all(fork.is_sure for fork in forks)
    if remains.probes is not None and (has_lost_nothing or covers(current, remains.log)):
        return ""
    return "it may have commits that the database lacks"


def why_replace(own: Log, current: Log, is_copy: bool) -> str:
    """Why a member must clone the primary, whose log is `current`, rather than follow it."""
    if is_copy:
        return "its volume is a copy, and the primary has the current data"
    return "its log has another history than the primary's" if is_astray(own, current) else ""


def has_gone_back_to(copy: Log, current: Log) -> bool:
    """Whether the primary has just begun from a copy, too, as after a rewind of all members. Commits would then wait for needless clones."""
    forks = own_forks(current, copy)
    return bool(copy.system) and not is_astray(copy, current) and len(forks) == 1 and not forks[0].is_sure


def have_parted(one: Position, other: Position) -> bool:
    return is_astray(one.log, other.log) and is_astray(other.log, one.log)


def outranks(own: Position, rival: Position, third: Position) -> bool:
    """Whether this member runs, of two whose histories have parted."""
    if have_parted(third, own) or have_parted(third, rival):
        return not have_parted(third, own)
    # Both were promoted, and failed before the third followed. Either has all confirmed commits if it is intact and the third is its witness.
    ranks = [(one.is_intact, [(fork.is_sure, fork) for fork in own_forks(one.log, other.log)]) for one, other in ((own, rival), (rival, own))]
    return own.is_intact and third.is_intact and ranks[0] > ranks[1]


def why_stay_down(own: Position, others: list[Position]) -> str:
    """PostgreSQL cannot tell two timelines with the same number apart, and a standby would overwrite its own log with the other's.

    So of members whose histories have parted, only the one that a person has chosen runs, or else the one that the third supports.
    """
    if chosen := next((other for other in others if other.is_forced and is_astray(own.log, other.log)), None):
        return f"{chosen.name} takes over with another history"
    for rival in (other for other in others if have_parted(own, other)):
        if not own.is_forced and not any(outranks(own, rival, third) for third in others if third is not rival):
            return UNDECIDED.format(rival.name)
        if own.state == State.UNKNOWN and rival.state != State.UNKNOWN:
            return f"{rival.name} must stop first"
    return ""


def why_keep_keys(own: Position, others: list[Position], system: int) -> str:
    """Why a member must not remove the keys of another database, `system`. Patroni does not start beside those, and its members end without them."""
    if any(other.log.system == system and other.state != State.UNKNOWN for other in others):
        return "another member runs with the database that the store names"
    if own.is_forced or len(others) == MEMBERS - 1 or any(other.log.system == own.log.system for other in others):
        return ""
    return "the store names another database, which a member that is away may have"


def settled(members: list[Position]) -> list[Position]:
    """Those that know where their log ends, and confirm no more commits."""
    # Standbys also stream from a demoted primary, and from the winner of the lock before its promotion. Those confirm nothing.
    standbys = {one.name for one in members if one.state in (State.WAITING, State.STREAMING)}
    return [one for one in members if (one.state in (State.WAITING, State.NEW, State.EMPTY) and not one.has_old_data) or one.source in standbys]


def is_sure(own: Position, others: list[Position]) -> bool:
    """Each confirmed commit is on two of the three members, so any two intact ones have them all."""
    witnesses = settled([own, *others])
    # If the lock was deleted, the old primary may still run. A witness that tries to reach it could yet confirm its commits.
    harmless = ("", *(one.name for one in witnesses))
    return own.is_intact and any(other in witnesses and other.upstream in harmless and other.is_intact and covers(own.log, other.log) for other in others)


def why_not_promote(own: Position, others: list[Position]) -> str:
    """Patroni reasons from its keys instead, which goes wrong when they or a volume have been lost or restored."""
    witnesses = settled([own, *others])
    if own.state in (State.NEW, State.EMPTY):
        return "it has no data"
    if own not in witnesses:
        return "it does not know yet where its log ends"
    if any(other.state == State.PRIMARY for other in others):
        return "another member is the primary"
    if is_sure(own, others):
        return ""
    if own.is_forced:
        return next((f"{other.name} must stop first" for other in witnesses if is_astray(other.log, own.log)), "")
    if len(witnesses) < MEMBERS:
        return "a member that is away or not settled may have commits that this one lacks"
    if rival := next((other for other in others if not covers(own.log, other.log)), None):
        return f"{rival.name} has newer data" if covers(rival.log, own.log) else UNDECIDED.format(rival.name)
    return "the others are intact, and it is not" if all(other.is_intact for other in others) else ""


def may_create(own: Position, others: list[Position]) -> bool:
    """A member creates the database only if it sees that all are new, and it has the least name."""
    return len(others) == MEMBERS - 1 and all(one.state == State.NEW and own.name <= one.name for one in (own, *others))
