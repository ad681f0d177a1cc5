"""A year of each rehearsal with the real packages, and the proof that its promises can fail. See tests/soak/README.md."""
import contextlib
import os
from collections.abc import Iterator

import pytest
from advice import advised, advised_options
from hosts import Hosts, needs_hosts, wait_until
from journal import Promise
from openings import OPENINGS
from person import Stuck
from provider import Provider
from rehearsal import Rehearsal, rehearsal
from soak_runs import passes
from year import OF_APPLICATIONS, OF_MACHINES, OF_SHOP, OF_TEAM, draw_year, parse_year

FIRST_SEED, LAST_SEED = map(int, os.environ.get("FAERING_SEEDS", "1-1").split("-"))


@needs_hosts
@pytest.mark.parametrize("guide", OPENINGS)
@pytest.mark.parametrize("seed", range(FIRST_SEED, LAST_SEED + 1))
def test_a_year(guide, seed):
    passes("rehearse", guide, "--seed", str(seed))


def test_a_seed_gives_the_same_year_with_all_kinds_of_step_and_a_script_repeats_it():
    for seed in range(50):
        year = draw_year(seed)
        assert year == draw_year(seed) == parse_year(" ".join(map(str, year)))
        kinds = [action.kind for action in year]
        assert set(kinds) == {*OF_APPLICATIONS, *OF_MACHINES, *OF_TEAM, *OF_SHOP}
        assert not any("app" in action.options for action in year[:kinds.index("second")])


def test_advice_is_found_in_quotes_and_at_the_end_of_a_line():
    text = ('Run "faering app logs shop db", or "faering volume discard ID". To undo this: faering volume rewind a --to b\n'
            '    faering cluster join 10.0.0.1 FJ1-7c\nfaering deploy: it has failed. "faering app logs shop db" says why')
    assert advised(text) == ["faering app logs shop db", "faering volume rewind a --to b", "faering cluster join 10.0.0.1 FJ1-7c"]
    assert advised(text, "volume") == ["faering volume rewind a --to b"]
    refusals = ('add "--name a"', 'with "faering deploy --name a --yes"', '"--name NAME"', text)
    assert [advised_options(one) for one in refusals] == ["--name a", "--name a --yes", "", ""]


# ---- planted violations ----

@pytest.fixture(scope="module", name="opened")
def opened_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Rehearsal]:
    work = tmp_path_factory.mktemp("rehearsal")
    with rehearsal(Hosts(work), Provider, "team", work) as one, one.opened():
        one.person.take_seat()
        yield one


@pytest.fixture(name="one")
def one_fixture(opened: Rehearsal) -> Rehearsal:
    opened.journal.violations.clear()
    opened.inspection.check()
    assert not opened.journal.violations, opened.journal.tally()
    return opened


def violated(one):
    return {violation.promise for violation in one.journal.violations}


@needs_hosts
def test_a_lost_upload_is_found(one):
    shop = one.visitors.sites[0]
    number = wait_until("an order is confirmed", lambda: max(list(shop.records["uploads"].receipts), default=0))
    shop.exec("web", rf'rm $(grep -lF "[{number}]" /uploads/*)')
    one.inspection.look_at_records()
    assert [violation.text for violation in one.journal.violations if f"shop_uploads lacks 1 records from {number} " in violation.text]


@needs_hosts
def test_an_exit_code_of_0_without_service_is_found(one):
    one.person.must("faering app stop shop web")
    one.inspection.served_at_once(one.visitors.sites[0], "the stop")
    one.person.must("faering app start shop web")
    assert violated(one) == {Promise.EXIT_CODE}


@needs_hosts
def test_advice_that_fails_is_found(one):
    one.person.look_as_advised('"faering app logs shop absent" shows its log.')
    assert violated(one) == {Promise.ADVICE}


@needs_hosts
def test_a_command_that_fails_without_the_registry_is_found(one):
    with contextlib.suppress(Stuck):
        one.changes.deploy(one.visitors.sites[0], lambda: one.person.type("faering deploy absent.yaml"))
    assert violated(one) == {Promise.WORKS}
