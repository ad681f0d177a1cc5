"""An application's keys beside version 0.3.0."""
from pathlib import Path

import pytest
from application_keys import STORE, Keys
from applications import Application, prepare, service
from host_machines import host_machines
from hosts import needs_hosts, wait_until
from released_build import boot_build, build_release
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.full]


def test_after_a_fall_back_the_service_waits_with_its_keys(tmp_path: Path) -> None:
    older = build_release("2f994627")
    with host_machines(tmp_path, 2) as machines:
        first, second = prepare(machines).hosts.values()
        app = Application(machines, "shop", {"main": service(**STORE), "plain": service()}, **{"x-faering": {"machines": "m1"}})
        app.deploy()
        Keys(first, "shop.main.1").ask("PUT", "/key", "value=kept")
        boot_build(second, older)
        wait_until("it is back", lambda: second.id[:8] in first.sh("fleetctl list-machines"))
        refused = Application(machines, "more", {"main": service(**STORE)}).try_deploy()
        assert refused.returncode == 1 and "has Store=, and machine m2" in refused.stderr, refused.stderr
        boot_build(first, older)
        wait_until("the other service runs", lambda: "shop.plain.1" in first.run("docker", "ps").stdout)
        wait_until("the status says that it waits", lambda: "waits for a machine" in first.run("faering", "status").stdout)
        assert "shop.main.1" not in first.sh("docker ps")
        boot_build(first, BUILD)
        wait_until("it runs again", lambda: "shop.main.1" in first.run("docker", "ps").stdout)
        assert Keys(first, "shop.main.1").get("/key") == "kept"
