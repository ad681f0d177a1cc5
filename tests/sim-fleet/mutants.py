#!/usr/bin/env python3
"""Plants one fault at a time into a copy of the sources and shows that the simulation of fleet finds it.

As tests/sim/mutants.py does it for the store, with the patches of tests/sim-fleet/mutants and seeds 1-2000 of sim-fleet.

    tests/sim-fleet/mutants.py [NAME…]     only the patches whose names contain one of these
"""
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "sim"))
import mutants  # noqa: E402

mutants.PATCHES = Path(__file__).resolve().parent / "mutants"
mutants.PROGRAM = "tests/sim-fleet/sim-fleet"
BATCH = 8  # sim-fleet runs all seeds that it is given, and the first few find most faults
simulate_once, try_once = mutants.simulate, mutants.try_mutant


def simulate() -> tuple[str, str, float]:
    took = 0.0
    for first in range(1, 2000, BATCH):
        mutants.SEEDS = f"{first}-{first + BATCH - 1}"
        seed, violation, seconds = simulate_once()
        took += seconds
        if seed:
            break
    return seed, violation, took


def try_mutant(patch: Path) -> bool:
    mutants.OPTIONS[:] = [f"--{kind}" for kind in ("deploys", "recovery", "illness", "replicas", "mirror") if patch.name.startswith(f"{kind}-")]
    return try_once(patch)


mutants.simulate, mutants.try_mutant = simulate, try_mutant

if __name__ == "__main__":
    mutants.main()
