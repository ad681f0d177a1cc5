"""Types the chapter "Automatic recovery" of docs/recovery.md on three local machines."""
import os
from pathlib import Path

import pytest
from applications import prepare
from guarded import await_renewals
from machines import Machines
from pages import MachinesReader

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


def test_recovery(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        prepare(machines).sh("m1", "docker tag bb busybox")
        machines.sh("m2", "docker volume create diary_data")  # fleet prefers the machine that has it
        await_renewals(machines, "m2")
        MachinesReader(machines).follow("recovery", "Automatic recovery")
