"""A machine that only votes beside release 0.3.0, and after it has fallen back to that."""
import json
from pathlib import Path

import pytest
from host_clusters import invitation
from host_units import FLEET, write_unit
from hosts import Hosts, needs_hosts, wait_until
from released_build import boot_build, build_release
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.full]


def test_a_drain_keeps_units_away_while_a_release_does_not_know_the_setting(tmp_path: Path) -> None:
    released = build_release("2f994627")
    with Hosts(tmp_path, 2) as hosts:
        old, small = hosts
        boot_build(old, released)
        boot_build(small, BUILD)
        old.ok("faering", "cluster", "init")
        done = small.run("faering", "cluster", *invitation(old, "--worker"), "--vote-only")
        assert done.returncode == 1 and "the token is for a worker" in done.stderr, done
        assert len(json.loads(old.ok("faering", "status", "--json"))["machines"]) == 1

        small.ok("faering", "cluster", *invitation(old), "--vote-only")
        wait_until("status warns", lambda: f"faering machine drain {small.name}" in small.ok("faering", "status"))
        small.ok("faering", "machine", "drain", small.name)
        assert "does not know that" not in small.ok("faering", "status")
        for name in ("one", "two"):
            old.ok(*FLEET, "start", write_unit(old, name, "ExecStart=/bin/sleep 1000"))
        assert small.name not in old.ok(*FLEET, "list-units")

        boot_build(small, released)
        wait_until("the release runs with the line", lambda: old.run("faering", "machine", "uncordon", small.name).returncode == 0)
        old.ok(*FLEET, "start", write_unit(old, "three", "ExecStart=/bin/sleep 1000", f"MachineID={small.id}"))
