"""The model of DRBD in tests/sim-fleet/drbd.c against Debian's kernels: the transcripts of tests/data/drbd, and random ones.

FAERING_SEEDS=1-50 selects other random ones.
"""
import os
import platform
from collections.abc import Iterator
from pathlib import Path

import pytest
from debs import packages_of
from drbd_guests import DrbdPair, drbd_pair
from hostimage.common import ROOT, run
from stores import BUILD

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guests are for x86-64")

FIRST, LAST = map(int, os.environ.get("FAERING_SEEDS", "1-4").split("-"))
SCRIPT = "tests/sim-fleet/drbd-script"


@pytest.fixture(scope="module", name="pair")
def pair_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DrbdPair]:
    with drbd_pair(tmp_path_factory.mktemp("drbd"), packages_of("HEAD")) as pair:
        yield pair


@pytest.mark.parametrize("transcript", sorted((ROOT / "tests/data/drbd").glob("*.txt")), ids=lambda path: path.stem)
def test_a_transcript_is_what_drbd_does(pair: DrbdPair, transcript: Path):
    pair.check(transcript.read_text())


@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
def test_random_commands_do_the_same_as_in_the_model(pair: DrbdPair, seed: int):
    pair.check(run(BUILD / SCRIPT, "--seed", str(seed)))
