"""The short form of the rehearsals: each guide is typed from empty machines to its end, and a few steps of a year follow. tests/soak/README.md has more."""
import shutil
import sys
from pathlib import Path

import pytest
from deploy_keys import needs_sshd
from hosts import Hosts
from pebble import needs_pebble
from stores import ROOT

sys.path.append(str(ROOT / "tests/soak"))
pytest.register_assert_rewrite("guides", "openings")

# pylint: disable=wrong-import-position,wrong-import-order
from provider import Provider
from rehearsal import rehearsal
from year import parse_year

PROGRAMS = ("restic", "rclone", "ufw")
pytestmark = [*needs_sshd, needs_pebble, pytest.mark.skipif(not all(map(shutil.which, PROGRAMS)), reason=f"needs {', '.join(PROGRAMS)}"),
              pytest.mark.busy]


def rehearse(folder: Path, guide: str, steps: str) -> None:
    with rehearsal(Hosts(folder), Provider, guide, folder) as one:
        try:
            one.run(parse_year(steps))
        finally:
            print(one.journal.file.read_text())
    assert not one.journal.violations, one.journal.tally()


def test_one_server(tmp_path: Path) -> None:
    rehearse(tmp_path, "server", "second password:app=second,registry=down replace")


def test_own_application(tmp_path: Path) -> None:
    rehearse(tmp_path, "team", "plug:registry=limited")


def test_high_availability(tmp_path: Path) -> None:
    rehearse(tmp_path, "shop", "change mistake")
