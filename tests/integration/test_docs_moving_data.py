"""The page about moving data does what it says; pages.py tells how it is read."""
import os
import subprocess
from pathlib import Path

import pytest
from applications import BUSYBOX, prepare
from machines import Machines
from pages import Command, Reader

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant]


class MachinesReader(Reader):
    """A machine that is off is switched on by the next command for it."""

    def __init__(self, machines: Machines):
        super().__init__()
        self.machines = machines
        self.off: set[str] = set()

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        return self.machines.run(machine, "bash", "-c", f"cd /root; {script}")

    def write(self, machine: str, name: str, text: str) -> None:
        self.machines.write(machine, f"/root/{name}", text)

    def type(self, command: Command) -> None:
        if command.machine in self.off:
            self.off.remove(command.machine)
            self.machines.up(command.machine)
        if command.text == "poweroff --force":
            self.machines.pull_plug(command.machine)
            self.off.add(command.machine)
        else:
            super().type(command)


def test_moving_data(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        prepare(machines)
        for name in machines.names:
            machines.sh(name, f"{BUSYBOX if name != 'm1' else ''}\ndocker tag bb busybox; sync")
        machines.sh("m1", "docker volume create notes")  # fleet prefers the machine that has it
        MachinesReader(machines).follow("recovery", "Move a volume", "Rewind", "Export and import", "Recover from a lost machine", "Retire a machine")
