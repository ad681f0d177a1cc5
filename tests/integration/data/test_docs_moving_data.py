"""The pages about copying and moving data do what they say; pages.py tells how they are read."""
import os
from pathlib import Path

import pytest
from applications import BUSYBOX, prepare
from copies import NAMED_VOLUMES
from machines import Machines
from pages import MachinesReader

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

IN_NOTES = "faering app exec notes web -- sh -c"


def test_moving_data(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        prepare(machines)
        for name in machines.names:
            machines.sh(name, f"{BUSYBOX if name != 'm1' else ''}\ndocker tag bb busybox; sync")
        machines.sh("m2", "docker volume create notes_data")  # fleet prefers the machine that has it
        reader = MachinesReader(machines)
        reader.follow("data", "Copies", "Drills")
        machines.sh("m1", f"""{IN_NOTES} 'echo Buy milk >/data/todo'; faering volume copy notes_data --to m3; {IN_NOTES} 'rm /data/todo'""")
        reader.follow("recovery", "Rewind", "Recover from a lost machine", "Move a volume", "Retire a machine", "Export and import")
        assert machines.sh("m1", f"cat {NAMED_VOLUMES}/notes_data/_data/todo") == "Buy milk\n"
