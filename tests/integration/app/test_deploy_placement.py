"""Services that run once on each machine, and services that are kept apart, on three local machines."""
import json
import os

import pytest
from applications import CHECK, GLOBAL, Application, agent_releases, global_agent, kill_at, machines_running, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = [pytest.mark.variant, pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")]

ALL = ["m1", "m2", "m3"]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("placement"), 3) as machines:
        yield prepare(machines)


def starts(app):
    return [app.machines.sh(machine, f"docker inspect -f '{{{{.State.StartedAt}}}}' {app.name}.agent.1") for machine in ALL]


def steps(said):
    return [line.split(None, 1)[1].split() for line in said.splitlines() if line.startswith("  agent (")]


def problems(three):
    return [problem["text"] for problem in json.loads(three.run("m1", "faering", "status", "--json").stdout)["problems"]]


def refusal(app, *options):
    done = app.try_deploy(*options)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_a_global_service_with_what_real_ones_have(three):
    mounts = ["/:/host:ro", "/var/run/docker.sock:/docker.sock", "/srv/absent:/absent:ro", "positions:/positions", "./a.conf:/a.conf:ro"]
    services = {"agent": global_agent(1, "echo on $(cat /host/etc/machine-id); touch /tmp/well", volumes=mounts, ports=["9100:80"], depends_on=["db"],
                                      **{"x-faering": {"publish": "80=agent.example"}}),
                "node": service(deploy=GLOBAL, network_mode="host", pid="host", image="built", build="."),
                "db": service(volumes=["rows:/rows"]), "reader": service(depends_on={"agent": {"condition": "service_healthy"}})}
    with Application(three, "mon", services, volumes={"positions": {}, "rows": {}}) as app:
        app.write("a.conf", "a")
        app.write("Dockerfile", "FROM bb\nVOLUME /state\n")
        said = app.deploy()
        assert "m1,m2,m3" in said and "on each machine" in said and "its own data for agent" in said and "no effect" not in said
        assert machines_running(app) == machines_running(app, "node") == ALL and not problems(three)
        assert app.sh("reader", "wget -qO- agent") == "1"
        assert [three.sh("m1", f"curl -s {three.address(machine)}:9100") for machine in ALL] == ["1\n"] * 3
        wait_for("it is published", lambda: three.run("m1", "curl", "-sk", "--resolve", "agent.example:443:127.0.0.1", "https://agent.example").stdout == "1\n")
        assert len({line for line in app.app("logs", "agent", "-o", "cat").splitlines() if line.startswith("on ")}) == 3
        assert sorted(row["machine"] for row in json.loads(app.app("top", "--json")) if row["service"] == "agent") == ALL
        assert app.app("run", "agent", "--", "cat", "/a.conf") == "a"
        assert "does not run on m9" in three.run("m1", "faering", "app", "exec", "mon", "agent", "--machine", "m9", "--", "true").stderr

        before = starts(app)
        assert "unchanged" in app.deploy() and starts(app) == before
        assert app.app("restart", "agent", "--dry-run").count("would restart") == 3
        app.app("restart", "agent")
        assert all(new != old for new, old in zip(starts(app), before))
        app.app("stop", "node")
        assert [three.sh(machine, "docker ps -q -f name=mon.node") for machine in ALL] == [""] * 3
        app.app("start")
        assert "is global" in three.run("m1", "faering", "app", "scale", "mon", "node=2").stderr
        app.app("scale", "node=0")
        assert machines_running(app, "node") == []
        app.app("scale", "node=1")
        assert machines_running(app, "node") == ALL
    assert [three.sh(machine, "docker ps -aq") for machine in ALL] == [""] * 3


def test_machines_take_turns_and_a_bad_version_goes_back(three):
    with Application(three, "roll", {"agent": global_agent(1)}) as app:
        app.deploy()
        app.services["agent"] = global_agent(2)
        told = steps(app.deploy())
        assert [what for _, what, *_ in told if what != "waiting:"] == ["replacing", "healthy"] * 3 and agent_releases(app) == ["2"] * 3

        before = starts(app)
        app.services["agent"] = global_agent(3, "exit 1")
        assert "Going back to version 2" in refusal(app)
        assert agent_releases(app) == ["2"] * 3 and sum(new != old for new, old in zip(starts(app), before)) == 1

        app.services["agent"] = global_agent(4, "sleep 2; touch /tmp/well") | {"healthcheck": CHECK | {"start_period": "60s"}}
        with kill_at(three, app.command(), ") healthy"):
            pass
        three.sh("m1", "curl -s -X DELETE --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-locks/roll")
        app.app("resume", "--yes")
        assert agent_releases(app) == ["4"] * 3
        app.app("rollback", "--yes")
        assert agent_releases(app) == ["2"] * 3 and not problems(three)
        assert json.loads(three.sh("m1", "curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/rolls"))["rolls"] == []

        app.services["agent"] = global_agent(5, **{"x-faering": {"machines": ["m1", "m3"]}})
        app.deploy()
        assert machines_running(app) == ["m1", "m3"] and three.sh("m2", "docker ps -aq") == ""
        app.services["agent"]["deploy"] = {}
        app.deploy()
        assert len(machines_running(app)) == 1
        app.app("rollback", "--yes")
        assert machines_running(app) == ["m1", "m3"]


def test_a_global_service_follows_the_machines(three):
    with Application(three, "far", {"agent": global_agent(1)}) as app:
        three.ok("down", "m3")
        wait_for("m3 has gone", lambda: "m3" not in three.sh("m1", "fleetctl list-machines --fields hostname"))
        app.deploy()
        app.services["agent"] = global_agent(2)
        app.deploy()
        assert machines_running(app) == ["m1", "m2"]
        three.up("m3")
        wait_for("m3 runs it, too", lambda: machines_running(app) == ALL)
        wait_for("all have the new version", lambda: agent_releases(app) == ["2"] * 3 and not problems(three))
        three.sh("m1", "faering machine drain m2")
        assert machines_running(app) == ALL
        three.sh("m1", "faering machine uncordon m2")


def test_a_port_that_is_taken_on_one_machine_is_named(three):
    unit = "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nPort=9100\nMachineName=m2\n"
    with Application(three, "web", {"one": service(ports=["9100:80"], **{"x-faering": {"machines": ["m2"]}})}) as web, \
            Application(three, "mon", {"agent": global_agent(1, ports=["9100:80"])}) as app:
        web.deploy()
        assert "on machine m2, one of web has its port 9100" in refusal(app)
        web.app("remove", "--yes")
        app.deploy()
        assert "port" in refusal(web)
        app.app("remove", "--yes")
        three.write("m1", "/root/all.service", unit + "Global=true\n")
        three.sh("m1", "faering fleet start /root/all.service")
        try:
            app.services["agent"] = global_agent(1, ports=["9101:80"])
            app.deploy()
            three.write("m1", "/root/all.service", unit.replace("9100", "9101") + "Global=true\n")
            three.sh("m1", "faering fleet start --replace /root/all.service")
            wait_for("status names it", lambda: any("m2, all.service has its port 9101" in text for text in problems(three)))
        finally:
            three.sh("m1", "faering fleet destroy all")


def member(name, release=1):
    return service(f"echo {release}; touch /tmp/well", volumes=[f"{name}:/data"], healthcheck=CHECK, **{"x-faering": {"apart": "db"}})


def test_members_of_a_database_stay_apart(three):
    names = ["db1", "db2", "db3", "db4"]
    with Application(three, "pg", {name: member(name) for name in names}, volumes={name: {} for name in names}) as app:
        assert "the 4 instances of db1, db2, db3, db4 are kept apart" in refusal(app)
        del app.services["db3"], app.services["db4"]
        app.deploy("--copy-every", "1h")
        before = app.starts()
        app.services["db3"] = member("db3")
        app.deploy()
        assert sorted(app.places()) == ALL and before.items() <= app.starts().items()
        assert app.app("run", "db1", "--", "echo", "beside it") == "beside it\n"

        app.services.update({name: member(name, 2) for name in names[:3]})
        lines = [line.split() for line in app.deploy("--no-copy").splitlines()]
        turns = [words for words in lines if words[1:] in (["replacing"], ["healthy"])]
        assert turns == [[name, what] for name in names[:3] for what in ("replacing", "healthy")]

        app.deploy("--only", "db1", "--recreate", "--no-copy")
        assert three.sh("m1", "faering fleet cat pg-db1@1.service").count("Conflicts=") == 3

        lost = next(name for name in names[:3] if app.home(name) == "m3")
        done = three.run("m1", "faering", "volume", "move", f"pg_{lost}", "m1", "--yes")
        assert done.returncode == 1 and "conflicts" in done.stderr, done.stdout + done.stderr
        three.sh("m1", f"faering volume copy pg_{lost}")
        three.ok("down", "m3")
        try:
            wait_for("m3 has gone", lambda: app.states()[f"{lost}.1"] == "waiting")
            done = three.run("m1", "faering", "volume", "recover", f"pg_{lost}", "--yes")
            assert done.returncode == 1 and "kept apart" in done.stderr, done.stdout + done.stderr
        finally:
            three.up("m3")
        wait_for("all run", lambda: set(app.states().values()) == {"running"})
        assert sorted(app.places()) == ALL


def test_instances_stay_apart(three):
    services = {"db": service(scale=3, volumes=["/data"], **{"x-faering": {"apart": True}}),
                "web": service(deploy={"replicas": 3, "placement": {"max_replicas_per_node": 1}, "update_config": {"order": "start-first"}})}
    with Application(three, "each", services) as app:
        assert "no effect" not in app.deploy()
        assert sorted(app.places("db")) == sorted(app.places("web")) == ALL
        for name in services:
            done = three.run("m1", "faering", "app", "scale", "each", f"{name}=4")
            assert done.returncode == 1 and f"the 4 instances of {name} are kept apart" in done.stderr, done.stderr
        services["web"]["environment"] = ["A=b"]
        app.deploy()
        assert sorted(app.places("web")) == ALL
