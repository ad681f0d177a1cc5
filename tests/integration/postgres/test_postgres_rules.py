"""The decisions of data/examples/postgres, without PostgreSQL."""
import itertools
import random
import runpy
import subprocess
from types import SimpleNamespace

import pytest
from stores import ROOT

rules = SimpleNamespace(**runpy.run_path(str(ROOT / "data/examples/postgres/member/rules.py")))
Facts, Position, Report, State = rules.Facts, rules.Position, rules.Report, rules.State
Fork, Log, Remains = rules.Fork, rules.Log, rules.Remains

PRIMARY = Facts(State.PRIMARY, was_primary=True, is_voter=False)
STANDBY = Facts(State.STREAMING)
READY = [Report("b", True, 2), Report("c", True, 2)]
SURE, OTHER_SURE, UNSURE = Fork(4, "a", True), Fork(4, "b", True), Fork(4, "c", False)


def log(offset, *forks, system=7):
    return Log(len(forks) + 1, offset, system, forks)


def waiting(offset, *forks, intact=True):
    return Position("x", State.WAITING, intact, log(offset, *forks))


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
    for others in (READY[:1], [READY[0], Report("c", False, 2)], [READY[0], Report("c", True, 1)], [READY[0], Report("c", True, 2, True)]):
        assert rules.why_not_complete(PRIMARY, others)
    for change in ({"commit_waits": 5}, {"has_committed": False}, {"is_automatic": False}, {"has_right_password": False}, {"keeps_data": True},
                   {"unsafe": "fsync=off"}, {"has_set_passwords": False}):
        assert rules.why_not_complete(PRIMARY._replace(**change), READY)


def test_no_promotion_loses_a_commit_that_some_member_still_has():
    """Two members have confirmed offset 2. Up to two volumes have since been emptied, or replaced by an older copy."""
    damages = [None, Position("x", State.EMPTY), waiting(0, intact=False), waiting(1, intact=False)]
    for offsets, damage in itertools.product(itertools.product((1, 2, 3), repeat=3), itertools.product(damages, repeat=3)):
        members = [damaged or waiting(offset) for offset, damaged in zip(offsets, damage)]
        if sorted(offsets)[1] < 2 or max(member.log.offset for member in members) < 2:
            continue
        promoted = [own for own, *others in itertools.permutations(members) for count in range(3) if not rules.why_not_promote(own, others[:count])]
        assert promoted and all(own.log.offset >= 2 for own in promoted), members


def test_a_promotion_needs_the_word_of_a_member_that_has_left_the_old_primary():
    assert not rules.why_not_promote(waiting(5), [waiting(5)])
    assert rules.why_not_promote(waiting(5), [])
    for state in (State.STREAMING, State.UNKNOWN, State.PRIMARY):
        assert rules.why_not_promote(waiting(5), [waiting(4)._replace(state=state)])
    assert rules.why_not_promote(waiting(5), [waiting(5)._replace(name="b", upstream="old")])
    assert not rules.why_not_promote(waiting(5), [waiting(5)._replace(name="b", upstream="x")])


def test_streaming_from_a_member_that_is_no_primary_holds_no_promotion_back():
    own, other = (Position(name, State.STREAMING, True, log(5), "x") for name in "ab")
    assert not rules.why_not_promote(waiting(5), [other])
    assert not rules.why_not_promote(own, [other, waiting(6)])
    assert rules.why_not_promote(own, [other])
    assert rules.why_not_promote(own, [other._replace(source="a")])


def test_a_longer_log_on_an_older_timeline_does_not_win():
    assert rules.why_not_promote(waiting(9), [waiting(5, SURE)])
    assert not rules.why_not_promote(waiting(5, SURE), [waiting(9)])


def test_crash_recovery_does_not_lengthen_the_log_of_a_copy(tmp_path, monkeypatch):
    member = ROOT / "data/examples/postgres/member"
    monkeypatch.setenv("POSTGRES_SERVICE", "postgres")
    name = runpy.run_path(str(member / "settings.py"))["patroni"]("", {})["postgresql"]["bin_name"]["postgres"]
    (tmp_path / name).write_bytes((member / name).read_bytes())
    (tmp_path / "postgres").symlink_to("/bin/echo")
    for option, will_rewind, runs in (("--single", False, False), ("--single", True, True), ("-D", False, True)):
        (tmp_path / "aside.py").write_text(f"will_rewind = lambda: {will_rewind}")
        said = subprocess.check_output(["sh", tmp_path / name, option], env={"PATH": f"{tmp_path}:/usr/bin", "PYTHONDONTWRITEBYTECODE": "1"}, text=True)
        assert said == (f"{option}\n" if runs else "")


@pytest.mark.parametrize("one, other", [(log(5, UNSURE), log(9)), (log(5, SURE), log(9, OTHER_SURE)), (log(5), log(9, system=8))])
def test_members_with_different_commits_wait_for_a_person(one, other):
    for own, rival in itertools.permutations([Position("a", State.WAITING, False, one), Position("b", State.WAITING, True, other)]):
        assert "take-over" in rules.why_not_promote(own, [rival, Position("c", State.NEW)])
        chosen = own._replace(is_forced=True)
        assert bool(rules.why_not_promote(chosen, [rival])) == bool(rules.why_stay_down(rival, [chosen]))
        assert not rules.why_not_promote(chosen, [rival._replace(state=State.UNKNOWN)])
        assert rules.why_keep(Remains(rival.log, 2), own.log)


def test_data_that_is_set_aside_holds_a_promotion_back():
    assert rules.why_not_promote(waiting(5), [Position("b", State.NEW), Position("c", State.EMPTY, has_old_data=True)])


def test_timelines_with_the_same_number_never_run_side_by_side():
    lone, pair = waiting(9, SURE), waiting(5, OTHER_SURE)
    assert rules.why_stay_down(lone, [pair, pair]) and rules.why_stay_down(pair, [lone])
    assert not rules.why_stay_down(pair, [lone, pair])
    assert rules.why_stay_down(pair._replace(state=State.UNKNOWN), [lone, pair])
    assert not rules.why_stay_down(lone, [waiting(9), Position("c", State.NEW)])


def test_one_of_two_members_runs_that_failed_just_after_their_promotions():
    first, second = (waiting(0, fork)._replace(state=State.UNKNOWN) for fork in (SURE, OTHER_SURE))
    assert rules.why_stay_down(first, [second, waiting(4)]) and not rules.why_stay_down(second, [first, waiting(4)])
    assert rules.why_stay_down(second, [first, waiting(4, intact=False)])


@pytest.mark.parametrize("old, probes, current, is_kept", [
    (log(4), 0, log(9, UNSURE), False),
    (log(5), 1, log(9, SURE), False),
    (log(5, OTHER_SURE), 1, log(9, SURE), False),
    (log(5), 2, log(9, SURE), True),
    (log(5), None, log(9, SURE), True),
    (log(5), 0, log(9, UNSURE), True),
    (log(5), 0, log(9, Fork(4)), True),
    (log(5), 0, log(4), True),
    (log(1, system=8), 0, log(9, SURE), True),
])
def test_data_goes_only_if_the_database_has_its_confirmed_commits(old, probes, current, is_kept):
    assert bool(rules.why_keep(Remains(old, probes), current)) == is_kept


def test_a_member_with_the_example_of_0_4_0_is_a_witness_on_the_same_timeline():
    earlier = Position("b", State.WAITING, True, rules.as_log({"timeline": 2, "offset": 5}))
    assert not rules.why_not_promote(waiting(5, Fork(4)), [earlier]) and not rules.why_stay_down(waiting(5, Fork(4)), [earlier])
    assert rules.why_not_promote(waiting(4, Fork(4)), [earlier]) and rules.why_not_promote(waiting(9), [earlier])


def test_a_copy_is_cloned_unless_the_primary_has_just_begun_from_a_copy():
    assert rules.has_gone_back_to(log(0), log(9, UNSURE))
    for copy, current in ((log(0), log(9, SURE)), (log(0, UNSURE), log(9, UNSURE)), (log(0, SURE), log(9, UNSURE)), (log(0, system=8), log(9, UNSURE))):
        assert not rules.has_gone_back_to(copy, current) and rules.why_replace(copy, current, True)


def test_the_keys_of_another_database_go_only_if_no_member_needs_them():
    own, other = waiting(5), Position("b", State.WAITING, True, log(5, system=8))
    assert not rules.why_keep_keys(own, [own], 8) and not rules.why_keep_keys(own._replace(is_forced=True), [], 8)
    assert rules.why_keep_keys(own, [], 8) and rules.why_keep_keys(own, [own, other], 8)


def test_the_log_of_an_absent_member_goes_before_the_disk_is_nearly_full():
    gib, absent, slow, quick = 1 << 30, rules.Slot("absent", 1), rules.Slot("slow", 2, True), rules.Slot("quick", 3, True)
    assert [rules.reserve(size * gib) >> 20 for size in (1, 2, 10, 100)] == [256, 256, 1024, 5120]
    assert not rules.slots_to_release([absent, quick], 9, gib * 3 // 2, 10 * gib)
    assert rules.slots_to_release([absent, quick, slow], 9, gib * 3 // 2 - 1, 10 * gib) == ["absent", "slow"]
    assert not rules.slots_to_release([absent, quick, slow], 1, 0, 10 * gib), "that would free nothing"


def play_terms(chance):
    """Between the terms of primaries, volumes go back to any earlier state. A member is (records, forks, is_intact)."""
    members, copies, confirmed, numbers = [((0,), (), True)] * 3, [], set(), itertools.count(1)

    def position(i):
        return waiting(len(members[i][0]), *members[i][1], intact=members[i][2])._replace(name=str(i))

    for _ in range(30):
        copies += [(records, forks, False) for records, forks, _ in members]
        members = [chance.choice(copies) if chance.random() < 0.1 else member for member in members]
        own, *others = chance.sample(range(3), chance.choice((2, 3)))
        answers = [position(i) for i in others]
        if rules.why_not_promote(position(own), answers):
            continue
        (records, forks, _), is_sure = members[own], rules.is_sure(position(own), answers)
        # What a copy brings back after the database has gone on without it does not stop two intact members.
        had_gone_on = is_sure and not all(fork.is_sure for _, earlier, _ in copies for fork in earlier)
        assert had_gone_on or all(confirmed & set(member[0]) <= set(records) for member in members)
        forks += (Fork(len(records), str(next(numbers)), is_sure),)
        for i in chance.sample(others, chance.randint(0, len(others))):
            records += (next(numbers),)
            assert rules.why_keep(Remains(position(i).log, 0), log(len(records), *forks)) or confirmed & set(members[i][0]) <= set(records)
            members[i] = (records, forks, True)
            confirmed.add(records[-1])
        members[own] = (records + tuple(itertools.islice(numbers, chance.randint(1, 3))), forks, True)


def test_no_history_of_promotions_and_copies_deletes_a_confirmed_commit():
    for seed in range(500):
        play_terms(random.Random(seed))


def test_a_database_is_created_once_and_only_if_all_are_empty():
    first, second, third = (Position(name, State.NEW) for name in "abc")
    assert rules.may_create(first, [second, third])
    assert not rules.may_create(second, [first, third])
    assert not rules.may_create(first, [second])
    for state in (State.EMPTY, State.UNKNOWN):
        assert not rules.may_create(first, [second, third._replace(state=state)])
        assert not rules.may_create(first._replace(state=state), [second, third])
