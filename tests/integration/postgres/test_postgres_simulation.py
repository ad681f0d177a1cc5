"""The members of data/examples/postgres under random faults. tests/sim-postgres/README.md describes the simulation."""
import sys

import pytest
from stores import ROOT

sys.path.append(str(ROOT / "tests/sim-postgres"))

from member_mutants import MUTANTS
from member_world import simulate

SEEDS = [range(1, 41), *(pytest.param(range(first, first + 250), marks=pytest.mark.full) for first in range(41, 2041, 250))]


@pytest.mark.parametrize("seeds", SEEDS, ids=lambda seeds: f"{seeds[0]}-{seeds[-1]}")
def test_no_confirmed_commit_is_lost_and_the_members_heal(seeds):
    for seed in seeds:
        violation, _ = simulate(seed)
        assert not violation, f"tests/sim-postgres/run --seeds {seed} --verbose"


def test_a_seed_replays_exactly():
    first = simulate(1)
    assert simulate(2) != first and simulate(1) == first


@pytest.mark.variant
@pytest.mark.parametrize("name", MUTANTS)
def test_a_planted_fault_is_found(name):
    """A change of the members or of the model gives the seeds other stories. The search then goes on from the first."""
    known, *fault = MUTANTS[name]
    assert any(simulate(seed, tuple(fault))[0] and not simulate(seed)[0] for seed in (known, *range(1, 1000)))
