"""Release 0.3.0 ignored `mode: global`. What it has deployed stays until it changes, and a fall-back ends nothing."""
import json
import os
import shutil

import pytest
from applications import Application, prepare, service
from fleets import BUILD, wait_for
from machines import Machines
from released_build import build_release

pytestmark = [pytest.mark.full, pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")]


def make_programs(tmp_path):
    """Those of 0.3.0, with both releases of the command and of fleet beside them."""
    old, programs = build_release("2f994627"), tmp_path / "programs"
    with Machines(tmp_path, 1) as one:
        shutil.copytree(one.directory / "programs", programs, symlinks=True)
    for program in (path for path in (old / "src").rglob("faering*") if path.is_file() and os.access(path, os.X_OK)):
        for place in programs.rglob(program.name):
            if place.is_file() and not place.is_symlink():
                place.unlink()
                shutil.copy(program, place)
    for release, build in (("old", old), ("new", BUILD)):
        (programs / "usr" / release).mkdir()
        for name in ("cli/faering", "fleet/faering-fleet"):
            shutil.copy(build / "src" / name, programs / "usr" / release)
    return programs


def switch(two, release, program):
    for machine in two.names:
        two.sh(machine, f"cp /usr/{release}/{program} /usr/next; mv /usr/next $(readlink -f $(command -v {program}))")
        if program == "faering-fleet":
            two.sh(machine, "kill -KILL $(pidof faering-fleet)")  # a stop would end the units
            wait_for("it answers", lambda machine=machine: two.run(machine, "fleetctl", "list-units").stdout.count("running") >= 3)


def count(two, name):
    return sum(len(two.sh(machine, f"docker ps -q -f name=mon.{name}").split()) for machine in two.names)


def test_a_service_becomes_global_with_its_next_change(tmp_path):
    with Machines(tmp_path, 2, programs=make_programs(tmp_path)) as two:
        app = Application(prepare(two), "mon", {"agent": service(deploy={"mode": "global"}, volumes=["positions:/positions"]),
                                                "tied": service(deploy={"mode": "global"}, volumes=["./state:/state"]),
                                                "web": service(deploy={"placement": {"max_replicas_per_node": 1}})}, volumes={"positions": {}})
        app.deploy()
        app.sh("agent", "echo kept >/positions/mark")
        starts, home = app.starts(), app.home("agent")
        switch(two, "new", "faering")
        app.services["agent"]["labels"] = ["a=b"]
        assert "a release that cannot deploy such a service" in app.try_deploy().stderr
        del app.services["agent"]["labels"]
        switch(two, "new", "faering-fleet")

        said = app.deploy()
        assert "3 services, unchanged" in said and said.count("counts from its next change") == 3 and app.starts() == starts
        app.services["web"]["labels"] = ["a=b"]
        assert app.deploy().count("counts from its next change") == 2 and count(two, "agent") == 1
        app.deploy("--only", "agent", "--recreate")
        assert app.deploy().count("counts from its next change") == 1 and count(two, "agent") == 2
        assert app.app("exec", "agent", "--machine", home, "--", "cat", "/positions/mark") == "kept\n"
        assert not json.loads(two.run("m1", "faering", "status", "--json").stdout)["problems"]
        app.services["tied"]["labels"] = ["a=b"]
        assert "./state would lie on one" in app.deploy() and count(two, "tied") == 1

        starts = {machine: two.sh(machine, "docker ps -q") for machine in two.names}
        switch(two, "old", "faering")
        switch(two, "old", "faering-fleet")
        assert app.sh("web", "echo here") == "here" and {machine: two.sh(machine, "docker ps -q") for machine in two.names} == starts
        app.deploy()
        wait_for("0.3.0 runs it once again", lambda: count(two, "agent") == 1)
        assert app.sh("agent", "cat /positions/mark") == "kept"
