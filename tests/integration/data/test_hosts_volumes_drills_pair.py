"""Drills on two hosts with systemd, of which the second has no vote and a small disk for its copies."""
from pathlib import Path

import pytest
from applications import Application, prepare, service
from copies import SHELF
from host_machines import host_machines
from hosts import needs_hosts
from shops import copy_to, drill, is_clear

pytestmark = [needs_hosts, pytest.mark.variant]


def test_a_member_without_a_vote_drills_and_keeps_room_for_a_recovery(tmp_path: Path) -> None:
    with host_machines(tmp_path, 2) as pair:
        pair.sh("m2", f"mkdir -p {SHELF}; mount -t tmpfs -o size=100m tmpfs {SHELF}")
        db = service(r"printf 'not \377 UTF-8\n'", volumes=["rows:/rows"],
                     healthcheck={"test": "echo no route; ip route | grep default", "interval": "200ms"})
        app = Application(prepare(pair), "shop", {"db": db}, volumes={"rows": {}}, **{"x-faering": {"machines": "m1"}})
        app.deploy()
        copy_to(app, "m2")
        said = drill(pair, "shop").stderr
        assert "db is unhealthy\n  not \ufffd UTF-8\n  Its health check said: no route" in said, said
        app.sh("db", "dd if=/dev/urandom of=/rows/large bs=1M count=35")
        copy_to(app, "m2")
        assert "so that a recovery still fits" in drill(pair, "shop").stderr and is_clear(pair, "m2")
