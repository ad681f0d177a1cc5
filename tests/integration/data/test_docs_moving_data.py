"""The page about moving data does what it says; pages.py tells how it is read."""
import os
from pathlib import Path

import pytest
from applications import BUSYBOX, prepare
from machines import Machines
from pages import MachinesReader

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


def test_moving_data(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        prepare(machines)
        for name in machines.names:
            machines.sh(name, f"{BUSYBOX if name != 'm1' else ''}\ndocker tag bb busybox; sync")
        machines.sh("m1", "docker volume create notes")  # fleet prefers the machine that has it
        MachinesReader(machines).follow("recovery", "Move a volume", "Rewind", "Export and import", "Recover from a lost machine", "Retire a machine")
