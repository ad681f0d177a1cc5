"""The decisions of data/examples/postgres, without PostgreSQL."""
import itertools
import runpy
from types import SimpleNamespace

import pytest
from stores import ROOT

rules = SimpleNamespace(**runpy.run_path(str(ROOT / "data/examples/postgres/member/rules.py")))
Facts, Position, Report, State = rules.Facts, rules.Position, rules.Report, rules.State

PRIMARY = Facts(State.PRIMARY, was_primary=True, is_voter=False)
STANDBY = Facts(State.STREAMING)
READY = [Report("b", True, 2), Report("c", True, 2)]


def waiting(offset, timeline=1, intact=True):
    return Position("x", State.WAITING, intact, timeline, offset)


@pytest.mark.parametrize("change, why", [
    ({"postmaster_silent": 8}, "postmaster hangs"),
    ({"commit_waits": 5, "complaints": 2}, "cannot reach"),
    ({"lock_unrenewed": 15, "state": State.UNKNOWN}, "lock"),
    ({"commit_waits": 20, "flush_stuck": 20}, "disk hangs"),
])
def test_a_primary_that_cannot_commit_is_ended(change, why):
    assert why in rules.why_end(PRIMARY._replace(**change))


SPARED = {
    "busy": {"commit_waits": 60, "postmaster_silent": 7, "flush_stuck": 19},
    "out of connections": {"commit_waits": 3600, "state": State.UNKNOWN},
    "without a standby": {"commit_waits": 3600},
    "with one standby away and one cut off": {"commit_waits": 3600, "complaints": 1},
    "with complaints, while commits work": {"commit_waits": 1, "complaints": 2},
    "while the store elects": {"has_store": False, "lock_unrenewed": 10},
}


@pytest.mark.parametrize("case", SPARED)
def test_a_sound_primary_is_spared(case):
    assert not rules.why_end(PRIMARY._replace(**SPARED[case]))


def test_a_standby_is_ended_only_if_it_hangs():
    assert not rules.why_end(STANDBY._replace(lock_unrenewed=99, complaints=2, commit_waits=99))
    assert rules.why_end(STANDBY._replace(postmaster_silent=8))
    assert rules.why_end(STANDBY._replace(patroni_silent=60))


@pytest.mark.parametrize("change", [{"state": State.EMPTY}, {"state": State.UNKNOWN}, {"state": State.WAITING}, {"is_voter": False}, {"is_intact": False},
                                    {"has_store": False}, {"patroni_silent": 5}, {"postmaster_silent": 5}, {"replay_stuck": 5}], ids=str)
def test_a_standby_that_could_not_take_over_is_not_ready(change):
    assert not rules.why_not_ready(STANDBY)
    assert rules.why_not_ready(STANDBY._replace(**change))


def test_the_database_is_complete_only_if_it_survives_a_fault():
    assert not rules.why_not_complete(PRIMARY, READY)
    assert rules.why_not_complete(STANDBY, READY)
    for others in (READY[:1], [READY[0], Report("c", False, 2)], [READY[0], Report("c", True, 1)]):
        assert rules.why_not_complete(PRIMARY, others)
    for change in ({"commit_waits": 5}, {"has_committed": False}, {"is_automatic": False}, {"has_right_password": False}):
        assert rules.why_not_complete(PRIMARY._replace(**change), READY)


def test_no_promotion_loses_a_commit_that_some_member_still_has():
    """Two members have confirmed offset 2. Up to two volumes have since been emptied, or replaced by an older copy."""
    damages = [None, Position("x", State.EMPTY), waiting(0, intact=False), waiting(1, intact=False)]
    for offsets, damage in itertools.product(itertools.product((1, 2, 3), repeat=3), itertools.product(damages, repeat=3)):
        members = [damaged or waiting(offset) for offset, damaged in zip(offsets, damage)]
        if sorted(offsets)[1] < 2 or max(member.offset for member in members) < 2:
            continue
        promoted = [own for own, *others in itertools.permutations(members) for count in range(3) if not rules.why_not_promote(own, others[:count])]
        assert promoted and all(own.offset >= 2 for own in promoted), members


def test_a_promotion_needs_the_word_of_a_member_that_has_left_the_old_primary():
    assert not rules.why_not_promote(waiting(5), [waiting(5)])
    assert rules.why_not_promote(waiting(5), [])
    for state in (State.STREAMING, State.UNKNOWN, State.PRIMARY):
        assert rules.why_not_promote(waiting(5), [waiting(4)._replace(state=state)])


def test_streaming_from_a_member_that_is_no_primary_holds_no_promotion_back():
    own, other = (Position(name, State.STREAMING, True, 1, 5, "x") for name in "ab")
    assert not rules.why_not_promote(waiting(5), [other])
    assert not rules.why_not_promote(own, [other, waiting(6)])
    assert rules.why_not_promote(own, [other])
    assert rules.why_not_promote(own, [other._replace(source="a")])


def test_a_longer_log_on_an_older_timeline_does_not_win():
    assert rules.why_not_promote(waiting(9), [waiting(5, timeline=2)])
    assert not rules.why_not_promote(waiting(5, timeline=2), [waiting(9)])


def test_a_database_is_created_once_and_only_if_all_are_empty():
    first, second, third = (Position(name, State.NEW) for name in "abc")
    assert rules.may_create(first, [second, third])
    assert not rules.may_create(second, [first, third])
    assert not rules.may_create(first, [second])
    for state in (State.EMPTY, State.UNKNOWN):
        assert not rules.may_create(first, [second, third._replace(state=state)])
        assert not rules.may_create(first._replace(state=state), [second, third])
