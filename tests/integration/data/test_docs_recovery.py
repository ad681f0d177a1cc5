"""Types the chapter "Automatic recovery" of docs/recovery.md on three local machines."""
import json
import os
from pathlib import Path

import pytest
from applications import prepare
from fleets import wait_for
from machines import Machines
from pages import MachinesReader

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


def await_renewals(machines: Machines, machine: str) -> None:
    """A home that is lost in the cluster's first three seconds gets 15 minutes, as after an outage. Three renewals span four seconds."""
    key = f"/_coreos.com/fleet/machines/{machines.sh(machine, 'cat /etc/machine-id').strip()}/object"
    indices = set()

    def is_renewed_thrice() -> bool:
        node = json.loads(machines.sh(machine, f"etcdctl --endpoints unix:///run/faering/store/client.sock -o json get {key}"))["node"]
        indices.add(node["modifiedIndex"])
        return len(indices) > 3

    wait_for(f"{machine} has renewed its registration three times", is_renewed_thrice)


def test_recovery(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        prepare(machines).sh("m1", "docker tag bb busybox")
        machines.sh("m2", "docker volume create diary_data")  # fleet prefers the machine that has it
        await_renewals(machines, "m2")
        MachinesReader(machines).follow("recovery", "Automatic recovery")
