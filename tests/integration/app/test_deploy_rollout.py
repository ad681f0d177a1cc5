"""A deploy tells the truth about its services, visitors do not notice it, and an interruption is never silent.

tests/sim-fleet/deploys.c tries the rollout's decisions under faults. These tests show that the real programs carry them out.
"""
import json
import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from applications import CHECK, QUICK_CHECK, Application, at_terminal, kill_at, prepare, service
from fleets import wait_for
from machines import Machines
from stores import ROOT

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

VISIT = "curl -sk -m 10 --resolve site.test:443:127.0.0.1 https://site.test/"
SITE = "mkdir -p /www; echo $EDITION >/www/index.html; sleep 2; [ $EDITION != broken ] || { echo no setting; exit 1; }; httpd -h /www; touch /tmp/well"
MIGRATION = "echo migrating to $EDITION; until [ -e /rows/$EDITION ]; do sleep 0.1; done; touch /tmp/well"


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("rollout")) as machines:
        yield prepare(machines)


def problems(machines: Machines) -> list[dict]:
    return json.loads(machines.sh("m1", "faering status --json || true"))["problems"]


@contextmanager
def visits(machines: Machines) -> Iterator[set[str]]:
    """Asks the site again and again. The set gets its answers when the block ends."""
    answers: set[str] = set()
    wait_for("it answers", lambda: machines.run("m1", "sh", "-c", VISIT).stdout == "first\n")
    machines.sh("m1", "rm -f /tmp/enough")
    loop = f"for _ in $(seq 5000); do [ -e /tmp/enough ] && break; {VISIT} || echo lost; sleep 0.05; done | uniq"
    with subprocess.Popen(machines.command("exec", "m1", "--", "sh", "-c", loop), stdout=subprocess.PIPE, text=True) as visitor:
        try:
            yield answers
        finally:
            machines.sh("m1", "touch /tmp/enough")
        answers.update(visitor.communicate()[0].split())


def test_a_failure_shows_the_error_above_a_long_stack_trace(three: Machines) -> None:
    """The version that works has logged a trace, too, which must not be taken for the cause."""
    files = {"volumes": ["./traces:/traces:ro"]}
    with Application(three, "traced", {"web": service("cat /traces/python-chain", healthcheck=QUICK_CHECK, **files)}) as app:
        for name in ("python-chain", "java", "node-cause"):
            app.write(f"traces/{name}", (ROOT / "tests/fuzz/corpus/traces" / name).read_text())
        app.deploy()
        app.services["migrate"] = service("cat /traces/node-cause >&2; exit 1", **files, **{"x-faering": {"once": True}})
        said = app.try_deploy().stderr
        assert "migrate of traced has failed" in said and 'relation "orders" does not exist' in said, said

        del app.services["migrate"]
        app.services["web"] = service("cat /traces/java >&2; exit 1", **files)
        said = app.try_deploy().stderr
        assert said.count("cannot create the bean") == said.count("Caused by: java.sql.SQLException") == 1, said
        assert re.search(r"… \d{3} more lines", said) and said.count("Shop.start") == 3, said
        assert "DATABASE_URL" not in said.partition("cannot create the bean")[0], said

        app.services["web"] = service("echo short and last; exit 1")
        said = app.try_deploy().stderr
        assert re.search(r"has failed.*\n.*short and last", said), said


@pytest.mark.variant
@pytest.mark.parametrize("keys", [{"healthcheck": {**CHECK, "retries": 100}}, {"deploy": {"update_config": {"order": "start-first"}}}],
                         ids=["by-default", "by-the-file"])
def test_one_instance_serves_through_a_deploy_a_failure_and_a_rollback(three: Machines, keys: dict) -> None:
    with Application(three, "site", {"web": service(SITE, environment={"EDITION": "first"}, **keys)}) as app:
        app.deploy("--publish", "web:80=site.test")
        with visits(three) as answers:
            app.services["web"]["environment"]["EDITION"] = "second"
            assert "gap" not in app.deploy()
            starts = app.starts()
            app.services["web"]["environment"]["EDITION"] = "broken"
            done = app.try_deploy()
            assert done.returncode == 1 and "no setting" in done.stderr and "and site runs version" in done.stderr, done.stderr
            assert app.starts() == starts
            app.app("rollback", "--yes")
        assert answers == {"first", "second"}
        assert app.states() == {"web.1": "running"}


@pytest.mark.variant
def test_a_version_that_crashes_after_its_early_check_gives_the_visitors_back(three: Machines) -> None:
    """The interval is longer than the test waits. Only an early check can let a version work."""
    script = SITE + "; [ $EDITION != brittle ] || { sleep 2; killall httpd; sleep 0.2; exit 1; }"
    web = service(script, environment={"EDITION": "first"}, healthcheck={"test": CHECK["test"], "interval": "1h"})
    with Application(three, "site", {"web": web}) as app:
        app.deploy("--publish", "web:80=site.test")
        starts = app.starts()
        with visits(three) as answers:
            web["environment"]["EDITION"] = "brittle"
            assert app.try_deploy().returncode == 1
        assert answers - {"brittle"} == {"first"} and app.starts() == starts


@pytest.mark.variant
def test_the_way_back_to_two_instances_starts_the_second_before_it_replaces_the_first(three: Machines) -> None:
    check = {**CHECK, "retries": 1000}
    with Application(three, "pair", {"web": service(SITE, environment={"EDITION": "first"}, healthcheck=check, scale=2)}) as app:
        app.deploy("--publish", "web:80=site.test")
        app.services["web"].update(environment={"EDITION": "second"}, scale=1)
        app.services["late"] = service("until [ -e /tmp/end ]; do sleep 0.1; done; exit 1", healthcheck=check, restart="no")
        with visits(three) as answers, subprocess.Popen(app.command(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as deploy:
            wait_for("the second instance has gone", lambda: "pair-web@2" not in three.sh("m1", "faering fleet list-unit-files"))
            app.sh("late", "touch /tmp/end")
            assert "runs version 1 again" in deploy.communicate()[0]
        assert answers == {"first", "second"}
        assert app.states() == {"web.1": "running", "web.2": "running"}


@pytest.mark.variant
def test_a_broken_instance_is_replaced_before_the_one_that_serves(three: Machines) -> None:
    check = {**CHECK, "start_period": "60s"}
    with Application(three, "pair", {"web": service(SITE, environment={"EDITION": "first"}, healthcheck=check, scale=2)}) as app:
        app.deploy("--publish", "web:80=site.test")
        app.sh("web", "rm /tmp/well; killall httpd", instance=2)
        wait_for("it is unhealthy", lambda: "unhealthy" in app.app("ps"))
        app.services["web"]["environment"]["EDITION"] = "second"
        with visits(three) as answers:
            app.deploy()
        assert answers == {"first", "second"}


def test_a_new_service_that_crashes_late_or_never_listens_fails(three: Machines) -> None:
    with Application(three, "late", {"web": service("touch /tmp/well; sleep 2; echo no setting; exit 1", healthcheck=CHECK)}) as app:
        done = app.try_deploy()
        assert done.returncode == 1 and done.stderr.count("no setting") == 1, done.stderr
        assert [one["text"] for one in problems(three) if one["kind"] == "unfinished"] == ["The deploy of late has failed, and was left as it is."]
        app.services["web"] = service("httpd -h /bin", ports=["8080:80"])
        done = app.try_deploy("--publish", "web:8080=late.test", "--wait", "2s")
        assert done.returncode == 1 and "Did you mean web:80?" in done.stderr and "published port 8080" in done.stderr, done.stderr
        advice = "check that it listens on port {}, and on 0.0.0.0 rather than localhost"
        assert advice.format(8080) in done.stderr, done.stderr
        app.deploy("--publish", "web:80=late.test")
        app.services["web"] = service("httpd -p 127.0.0.1:80 -h /bin")
        done = app.try_deploy("--wait", "5s")
        assert done.returncode == 1 and done.stderr.count(advice.format(80)) == 1, done.stderr
        app.services["web"] = service("sleep 1; exit 1")
        done = app.try_deploy()
        assert done.returncode == 1 and "listens on" not in done.stderr, done.stderr


def database(three: Machines, name: str) -> Application:
    """It migrates until its volume has a file that is named after its edition."""
    db = service(f"touch /rows/first; {MIGRATION}", environment={"EDITION": "first"}, healthcheck=CHECK, volumes=["rows:/rows"])
    return Application(three, name, {"db": db}, volumes={"rows": {}})


def test_a_slow_service_with_data_gets_time_and_the_failure_says_what_became_of_the_data(three: Machines) -> None:
    with database(three, "slow") as app:
        app.deploy()
        app.services["db"]["environment"]["EDITION"] = "second"
        with subprocess.Popen(app.command(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as deploy:
            assert any("it is unhealthy" in line for line in deploy.stdout)
            app.sh("db", "touch /rows/second")
            assert "slow is running" in deploy.communicate()[0] and deploy.returncode == 0

        app.services["db"]["environment"]["EDITION"] = "third"
        said = app.try_deploy("--wait", "2s").stderr
        for words in ("db has run on the data", "there is no copy", "--wait 30m", "--no-rollback", "runs version 2 again", "migrating to third"):
            assert words in said, said

        said = app.try_deploy("--wait", "2s", "--no-rollback").stderr
        assert "is left as it is" in said and app.sh("db", "echo $EDITION; touch /rows/third") == "third", said
        app.app("resume")
        assert [row["state"] for row in json.loads(app.app("versions", "--json"))][-1] == "current"

        app.deploy("--copy-every", "1h")
        app.services["db"]["environment"]["EDITION"] = "fourth"
        rewind = re.findall(r"to return to the data from before: (.*)", app.try_deploy("--wait", "2s").stderr)
        three.sh("m1", f"{rewind[0]} --yes")

        app.services["db"]["command"] = ["sh", "-c", "exit 1"]
        said = app.try_deploy("--no-copy").stderr
        assert "--no-rollback leaves" in said and "--wait 30m" not in said, said


def test_at_a_terminal_the_deploy_asks_before_it_ends_a_migration(three: Machines) -> None:
    with database(three, "asks") as app:
        app.deploy()
        app.services["db"]["environment"]["EDITION"] = "second"
        code, said = at_terminal(app, {"Deploy?": lambda _: "y", "Wait for it": lambda _: app.sh("db", "touch /rows/second; echo y")}, "--wait", "3s")
        assert code == 0, said
        app.services["db"]["environment"]["EDITION"] = "third"
        code, said = at_terminal(app, {"Deploy?": lambda _: "y", "Wait for it": lambda _: "n"}, "--wait", "3s")
        assert code == 1 and "runs version 2 again" in said and app.sh("db", "echo $EDITION") == "second", said


def test_an_interrupted_change_is_a_problem_until_one_command_finishes_it(three: Machines) -> None:
    slow_stop = "trap 'echo stopping; sleep 2; exit' TERM; sleep 1d & wait"
    with Application(three, "cut", {"web": service(slow_stop, environment={"EDITION": "first"}, scale=2)}) as app:
        app.deploy()
        app.services["web"]["environment"]["EDITION"] = "second"
        said = kill_at(app.machines, app.command(), "web 1 replacing", "INT").communicate()[0]
        assert "Not finished: web." in said and '"faering app resume cut" finishes it' in said, said
        wait_for("status has it", lambda: any(one["text"] == "The deploy of cut was interrupted." for one in problems(three)))
        three.sh("m1", f"rm -r {app.folder}")
        app.app("resume", machine="m2")
        assert [app.sh("web", "echo $EDITION", number) for number in (1, 2)] == ["second", "second"]
        assert problems(three) == [] and "no unfinished change" in app.app("resume")

        before = app.starts()
        restart = three.command("exec", "m1", "--", "faering", "app", "restart", "cut")
        kill_at(three, restart, "web 1 restarting", "KILL", logged=(app, "stopping")).communicate()
        wait_for("it runs again by itself", lambda: app.starts()["web.1"] != before["web.1"] and app.states()["web.1"] == "running")
        assert [one["text"] for one in problems(three)] == ["The restart of cut was interrupted."]
        app.app("resume")
        assert app.starts()["web.2"] != before["web.2"] and problems(three) == []


def test_a_lost_machine_blocks_only_what_needs_it(three: Machines) -> None:
    here = {"x-faering": {"machines": ["m1", "m2"]}}
    services = {"cache": service(volumes=["/rows"], **{"x-faering": {"machines": ["m3"]}}), "strict": service(depends_on=["cache"], **here),
                "web": service(environment={"COLOUR": "red"}, depends_on={"cache": {"condition": "service_started", "required": False}}, **here)}
    files = service(volumes=["files:/files"], **{"x-faering": {"machines": ["m3"]}})
    with Application(three, "lost", services) as app, Application(three, "halfway", {"files": files}, volumes={"files": {}}) as halfway:
        app.deploy()
        halfway.deploy()
        gate = "/var/lib/faering/containers/volumes/halfway_files/_data/open"  # without it, the deploy could end before the signal
        files.update(environment={"NEW": "yes"}, healthcheck={**QUICK_CHECK, "test": ["CMD", "test", "-e", "/files/open"]})
        kill_at(three, halfway.command(), "files replacing", "INT").communicate()
        three.sh("m3", f"touch {gate}; sync {gate} $(dirname {gate})")
        three.pull_plug("m3")
        try:
            wait_for("the loss is noticed", lambda: "away" in three.sh("m1", "faering volume list"), seconds=90)
            services["web"]["environment"]["COLOUR"] = "blue"
            done = app.try_deploy()
            assert done.returncode == 1 and "cache of lost has not changed, and does not work" in done.stderr and "what has changed works" in done.stderr
            assert app.sh("web", "echo $COLOUR") == "blue"
            app.app("scale", "web=2")
            services["strict"]["environment"] = {"NEW": "yes"}
            assert "nothing was changed, since strict could not start" in app.try_deploy().stderr

            (advice,) = [one["next"] for one in problems(three) if one["text"] == "The deploy of halfway was interrupted."]
            assert advice.startswith("First bring back the data that halfway waits for"), advice
            for done in (three.run("m1", "faering", "app", "resume", "halfway", "--wait", "1s"), halfway.try_deploy("--wait", "1s")):
                assert done.returncode == 1 and "nothing was changed, since files could not start" in done.stderr, done.stderr
            resume = subprocess.Popen(three.command("exec", "m1", "--", "faering", "app", "resume", "halfway"), stdout=subprocess.PIPE,
                                      stderr=subprocess.STDOUT, text=True)
            assert any("waiting for up to" in line for line in resume.stdout)
        finally:
            three.up("m3")
        said = resume.communicate()[0]
        assert resume.returncode == 0, said
        assert halfway.sh("files", "echo $NEW") == "yes"


def test_a_deploy_that_outlives_a_recovery_names_the_migration_that_is_lost(three: Machines) -> None:
    data = {"volumes": ["rows:/rows"]}
    with Application(three, "outlived", {"db": service(healthcheck=QUICK_CHECK, **data)}, volumes={"rows": {}}) as app:
        app.deploy("--copy-every", "1h")
        if app.home("db") != "m3":
            three.sh("m1", "faering volume move outlived_rows m3 --yes")
        app.services["migrate"] = {"image": "bb", "command": "touch /rows/column", "x-faering": {"once": True}, **data}
        app.services["slow"] = {"image": "bb", "init": True, "command": "sh -c 'until [ -e /tmp/go ]; do sleep 0.1; done'",
                                "x-faering": {"once": True, "machines": ["m1"]}}
        with subprocess.Popen(app.command(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as deploy:
            try:
                assert any(line.split() == ["migrate", "done"] for line in deploy.stdout)
                three.pull_plug("m3")
                assert any("db of outlived has not changed, and does not work" in line for line in deploy.stdout)
                three.sh("m1", "faering volume recover outlived_rows --yes")
                assert any(line.split() == ["db", "works", "again"] for line in deploy.stdout)
                three.sh("m1", "docker exec outlived.slow.1 touch /tmp/go")
                said = deploy.stdout.read()
                assert deploy.wait() == 1 and "not all services" not in said and "a migration may be missing" in said.splitlines()[-1], said
            finally:
                deploy.kill()
                three.up("m3")
        assert app.sh("db", "ls /rows") == "" and '"faering app restart outlived migrate" repeats' in said, said
        app.app("restart", "migrate")
        assert app.sh("db", "ls /rows") == "column"
