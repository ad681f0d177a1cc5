"""A drain of the machine that has an application's database; on three local machines."""
import os
from collections.abc import Iterator

import pytest
from applications import CHECK, Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

NETWORK = {"default": {"name": "common", "external": True}}


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("drain")) as machines:
        yield prepare(machines)


def test_the_database_stops_last_and_nothing_waits_for_it(machines: Machines) -> None:
    """Each command has a minute, and a move that waits in vain takes two."""
    services = {"db": service("httpd -h /tmp; touch /tmp/well", volumes=["rows:/rows"], healthcheck=CHECK),
                "migrate": {"image": "bb", "command": "true", "depends_on": {"db": {"condition": "service_healthy"}}},
                "api": service(depends_on={"migrate": {"condition": "service_completed_successfully"}}),
                "front-end": service(depends_on=["api"])}
    reporter = service("wget -q -O /dev/null http://db/well || exit 1", restart="always")  # no file says that it needs the database
    with (Application(machines, "site", services, volumes={"rows": {}}, networks=NETWORK) as site,
          Application(machines, "report", {"reporter": reporter}, networks=NETWORK) as report):
        machines.sh("m1", "faering machine cordon m1 m3")
        site.deploy()
        report.deploy()
        machines.sh("m1", "faering machine uncordon m3")
        off = "Application site will be off until uncordon. Stopped with its data: db. Depending on what is stopped: api, front-end.\n"
        assert machines.sh("m1", "faering machine drain m2").startswith(off)
        assert site.states() == {"db.1": "waiting", "migrate.1": "done", "api.1": "running", "front-end.1": "running"}
        assert report.places() == ["m3"] and site.places("api") == ["m3"]

        # Now the database is stopped from the start, so these can only wait on their next machine.
        report.app("stop")
        machines.sh("m1", "faering machine uncordon m1; faering machine drain m3")
        assert site.places("api") + site.places("front-end") == ["m1", "m1"] and site.states()["api.1"] == "waiting"
        machines.sh("m1", "faering machine uncordon m2 m3")
        wait_for("all run again", site.states, lambda states: set(states.values()) == {"running", "done"})
