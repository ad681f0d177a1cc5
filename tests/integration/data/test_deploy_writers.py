"""An application's container ends with its unit, also if the engine was away then, and other writers of its data are named.

tests/sim-fleet/deploys.c tries the agent's decisions under faults. test_hosts_deploy_writers.py runs these tests with systemd, too.
"""
import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from applications import Application, prepare, service
from dockerd import Dockerd
from fleets import wait_for
from machines import Machines
from stock import Docker

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant]

WRAPPER = "/usr/local/sbin/faering"



@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("writers")) as machines:
        yield prepare(machines)


def engine(machines: Machines, machine: str, verb: str) -> None:
    machines.sh(machine, f"""if [ ! -S /run/faering/init.sock ]; then systemctl {verb} faering-containers; else
        curl -fsS -X POST --unix-socket /run/faering/init.sock http://localhost/faering/v1/units/faering-containers.service/{verb}; fi""")


def containers(machines: Machines, machine: str, app: str) -> list[str]:
    return machines.sh(machine, f"docker ps -a -f label=faering.application={app} --format '{{{{.Names}}}} {{{{.State}}}}'").splitlines()


def status(machines: Machines) -> dict:
    return json.loads(machines.sh("m1", "faering status --json"))


def test_a_container_keeps_its_files_through_a_stop_and_leaves_with_its_unit(three: Machines) -> None:
    with Application(three, "cache", {"main": service()}) as app:
        app.deploy()
        first = app.home()
        app.sh("main", "touch /own")
        app.app("stop")
        app.app("start")
        app.sh("main", "test -e /own")
        three.sh("m1", f"faering machine drain {first}")
        assert not containers(three, first, "cache")
        three.sh("m1", f"faering machine uncordon {first}")


@contextmanager
def without_engine(machines: Machines, machine: str, command: list[str], waiting: str) -> Iterator[None]:
    """The command on m1 says `waiting` before the block, and succeeds once the engine is back after it.
    The unit's client is killed and its ExecStopPost= fails, so the container outlasts its unit."""
    engine(machines, machine, "stop")
    machines.sh(machine, f"""printf '#!/bin/sh\\n[ "$1 $2" != "containers stop" ] && exec %s "$@"\\n' $(command -v faering) >{WRAPPER}; chmod +x {WRAPPER}
        kill -KILL $(pgrep -f '^[a-z/]*faering containers run')""")
    with subprocess.Popen(machines.command("exec", "m1", "--", *command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            assert any(waiting in line for line in process.stdout)
            yield
        finally:
            machines.sh(machine, f"rm {WRAPPER}")
            engine(machines, machine, "start")
        said = process.communicate()[0]
    assert process.returncode == 0, said


def test_a_stop_waits_for_an_engine_that_is_away_and_says_so(three: Machines) -> None:
    with Application(three, "book", {"db": service(stop_grace_period="1s", volumes=["rows:/rows"])}, volumes={"rows": {}}) as app:
        app.deploy()
        home = app.home()
        with without_engine(three, home, ["faering", "app", "stop", "book"], f"Waiting for the container engine of {home} to end a container of db"):
            assert "deactivating" in three.sh("m1", "faering fleet list-units")
            assert any(f"It is not known whether other containers on {home} write" in note for note in status(three)["notes"])
        assert containers(three, home, "book") == ["book.db.1 exited"]


def test_a_unit_that_is_destroyed_while_the_engine_is_away_takes_its_container_along(three: Machines) -> None:
    with Application(three, "gone", {"main": service(stop_grace_period="1s")}) as app:
        app.deploy()
        home = app.home()
        with without_engine(three, home, ["faering", "fleet", "destroy", "gone-main@1.service"], f"to end its last container on {home}"):
            three.sh(home, "pgrep -f '[s]leep 86400'")
        assert not containers(three, home, "gone")


def test_a_drain_says_that_it_waits_for_a_container_that_runs_on(three: Machines) -> None:
    with Application(three, "stuck", {"db": service(stop_grace_period="1s", volumes=["rows:/rows"])}, volumes={"rows": {}}) as app:
        app.deploy()
        home = app.home()
        with without_engine(three, home, ["faering", "machine", "drain", home], f"to end its last container on {home}"):
            three.sh(home, "pgrep -f '[s]leep 86400'")
        assert containers(three, home, "stuck") == ["stuck.db.1 exited"]
        three.sh("m1", f"faering machine uncordon {home}")


def test_a_machine_whose_engine_is_away_can_be_drained(three: Machines) -> None:
    with Application(three, "flee", {"main": service()}) as app:
        app.deploy()
        home = app.home()
        engine(three, home, "stop")
        try:
            three.sh("m1", f"faering machine drain {home}")
        finally:
            engine(three, home, "start")
            three.sh("m1", f"faering machine uncordon {home}")
        wait_for("the container has gone", lambda: not containers(three, home, "flee"))


def test_status_names_another_container_that_writes_to_a_volume(three: Machines) -> None:
    with Application(three, "wiki", {"db": service(volumes=["pages:/pages", "/srv/wiki-files/up:/up"])}, volumes={"pages": {}}) as app:
        app.deploy()
        home, image = app.home(), app.inspect("db.1")["Image"]
        three.sh(home, "ln -s /srv/wiki-files/up /srv/wiki-link")
        mounts = {"second": "wiki_pages:/x", "linked": "/srv/wiki-link:/x", "reader": "wiki_pages:/x:ro", "saver": "/srv/wiki-files:/x"}
        for name, mount in mounts.items():
            three.sh(home, f"docker run -d --name {name} -v {mount} {image} sleep 1000")
        try:
            report = status(three)
        finally:
            three.sh(home, f"docker rm -f {' '.join(mounts)}")
        assert {one["text"] for one in report["problems"]} == {f"The container second on {home} writes to volume wiki_pages, which an application uses.",
                                                               f"The container linked on {home} writes to volume /srv/wiki-files/up, "
                                                               "which an application uses."}
        assert f"The container saver on {home} can write to a directory that contains volume /srv/wiki-files/up." in report["notes"]
        assert status(three)["ok"]


@pytest.mark.full
def test_status_names_a_container_of_dockerd(three: Machines, tmp_path: Path) -> None:
    """dockerd listens at the machine's usual socket, and has the same path in a file system of its own."""
    data = "/srv/data"  # a path below /tmp would be no volume
    dockerd = Dockerd(tmp_path, host="mount -t tmpfs tmpfs /srv")
    three.sh("m1", "rm -f /run/docker.sock")
    dockerd.options = ("--host", f"unix:///proc/{three.status()['m1']['pid']}/root/run/docker.sock")
    with dockerd, Application(three, "old", {"db": service(volumes=[f"{data}:/data"], **{"x-faering": {"machines": ["m1"]}})}) as app:
        app.deploy()
        Docker(dockerd, tmp_path)("run", "-d", "--pull", "never", "--stop-timeout", "0", "--name", "before", "-v", f"{data}:/data", "bb", "sleep", "1000")
        assert [one["text"] for one in status(three)["problems"]] == [
            f"The container before of dockerd on m1 writes to volume {data}, which an application uses."]
