"""Services that use a long stop_grace_period, with systemd. tests/sim-fleet has more cases. Each sleep is the length of a stop."""
import subprocess
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from host_machines import HostMachines, host_machines
from hosts import needs_hosts

pytestmark = [needs_hosts, pytest.mark.full]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("long-stops")) as machines:
        yield prepare(machines)


def slow_to_stop(seconds: int, **keys: object) -> dict:
    script = f"trap '[ $SLOW ] && sleep {seconds}; echo has finished; exit 0' TERM; while :; do sleep 0.2; done"
    return service(script, stop_grace_period="5m", environment={"SLOW": "yes"}, **keys)


def test_a_deploy_waits_for_longer_than_a_start_may_take(three: HostMachines) -> None:
    with Application(three, "shop", {"worker": slow_to_stop(130)}) as app:
        app.deploy()
        app.services["worker"]["environment"] = {"SLOW": ""}
        done = subprocess.run(app.command(), capture_output=True, text=True, timeout=400, check=False)
        assert done.returncode == 0 and "has a long stop_grace_period" in done.stdout, done
        assert "has finished" in app.app("logs")


def test_a_move_waits_for_a_member_of_the_group_that_has_no_volume(three: HostMachines) -> None:
    services = {"db": service(healthcheck=QUICK_CHECK, volumes=["rows:/rows"]), "side": slow_to_stop(35, network_mode="service:db")}
    with Application(three, "pair", services, volumes={"rows": {}}) as app:
        app.deploy()
        other = "m2" if app.home() != "m2" else "m3"
        move = three.command("exec", "m1", "--", "faering", "volume", "move", "pair_rows", other, "--yes")
        done = subprocess.run(move, capture_output=True, text=True, timeout=400, check=False)
        assert done.returncode == 0 and app.home() == other, done
        three.sh(other, "docker kill pair.side.1")
