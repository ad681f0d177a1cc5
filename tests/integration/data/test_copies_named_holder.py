"""Data keeps away from the only machine that may hold its copies, and the user is told when it gets there."""
import os
from pathlib import Path

import pytest
from applications import GLOBAL, QUICK_CHECK, Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


def test_only_a_person_or_a_lack_of_machines_puts_data_beside_its_copies(tmp_path: Path) -> None:
    with Machines(tmp_path) as three:
        services = {"db": service(volumes=["rows:/rows"], healthcheck=QUICK_CHECK), "agent": service(deploy=GLOBAL, volumes=["own:/own"])}
        app = Application(prepare(three), "shop", services, volumes={"rows": {}, "own": {}})
        app.deploy("--copy-every", "1h", "--copy-to", "m1")
        first = app.home("db")
        [second] = {"m2", "m3"} - {first}
        said = three.sh("m1", f"faering machine drain {first} --with-data")
        assert f"Moving shop_rows to {second}" in said and "global services have there, which never moves: agent of shop\n" in said
        asked = three.run("m1", "faering", "volume", "move", "shop_rows", "m1")
        assert "will stay beside the data" in asked.stdout + asked.stderr
        assert "will stay beside the data" in three.sh("m1", f"faering machine drain {second} --with-data 2>&1")
        wait_for("the status says so", lambda: three.run("m1", "faering", "status").stdout, lambda said: "stay beside the data on m1" in said)
