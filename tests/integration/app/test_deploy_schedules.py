"""Changes of an application while a scheduled service has a run. test_hosts_deploy_schedules.py has the same with systemd."""
import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from fleets import wait_for
from machines import Machines, restart_fleet
from statuses import problems

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant]
# A run lasts until the file "end" has its exit status. Its interval is shorter, so systemd starts the next one at once.
RUN = """echo begins $$N >>/signs/log; trap 'echo killed $$N >>/signs/log; exit 1' TERM
until [ -s /signs/end ]; do sleep 0.1; done
status=$$(cat /signs/end); rm /signs/end; echo ends $$N $$(cat /settings) >>/signs/log; exit $$status"""


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("schedules"), 1) as machines:
        yield prepare(machines)


def log(app: Application) -> list[str]:
    return app.machines.sh("m1", "cat /srv/signs/log").splitlines()


def end_run(app: Application, status: int = 0) -> None:
    app.machines.sh("m1", f"echo {status} >/srv/signs/end")


def release(app: Application, number: int) -> Application:
    app.write("settings", f"file{number}")
    for name in app.services.keys() - {"db"}:
        app.services[name]["environment"] = {"N": str(number)}
    return app


@contextmanager
def busy_shop(machines: Machines, **others: dict) -> Iterator[Application]:
    """Its job is in the middle of a run."""
    machines.sh("m1", "mkdir -p /srv/signs; rm -f /srv/signs/*; touch /srv/signs/log")
    job = {"image": "bb", "command": ["sh", "-c", RUN], "volumes": ["/srv/signs:/signs", "./settings:/settings:ro"],
           "depends_on": list(others.keys() & {"db"}), "x-faering": {"schedule": "*:*:0/2"}}
    with Application(machines, "shop", {"job": job, **others}, volumes={"rows": {}}) as app:
        release(app, 1).deploy()
        wait_for("a run has begun", lambda: log(app) == ["begins 1"])
        yield app


@contextmanager
def waiting(command: list[str], reason: str) -> Iterator[None]:
    """The command says that it waits, and succeeds after the body."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            assert any(f"Waiting for the run of job to end, since {reason}" in line for line in process.stdout)
            yield
            rest = process.communicate(timeout=120)[0]
            assert process.returncode == 0, rest
        finally:
            process.kill()


def test_a_run_outlasts_changes_and_the_next_has_the_last_version(one: Machines) -> None:
    with busy_shop(one) as app:
        assert "its run goes on with the earlier version" in release(app, 2).deploy()
        app.app("restart")
        restart_fleet(one)
        release(app, 3).deploy()
        app.app("rollback", "--yes", "2")
        assert app.states() == {"job.1": "running"} and "earlier version" in app.app("ps")
        assert not [problem for problem in problems(one) if "shop" in json.dumps(problem)]
        assert log(app) == ["begins 1"]
        end_run(app)
        wait_for("the next run has begun", lambda: log(app), lambda lines: len(lines) > 2)
        assert log(app) == ["begins 1", "ends 1 file1", "begins 2"]
        app.app("stop")
        assert log(app)[3:] == ["killed 2"]


def test_the_failure_of_a_run_with_an_earlier_version_is_recorded(one: Machines) -> None:
    with busy_shop(one) as app:
        release(app, 2).deploy()
        end_run(app, 7)
        wait_for("the next run has begun", lambda: "begins 2" in log(app))
        wait_for("the event is there", lambda: one.sh("m1", "faering events"), lambda events: "status 7" in events)


def test_a_removed_job_leaves_last_and_is_not_waited_for_without_end(one: Machines) -> None:
    with busy_shop(one, web=service(healthcheck=QUICK_CHECK)) as app:
        del app.services["job"]
        done = release(app, 2).try_deploy("--wait", "5s")
        assert done.returncode == 1 and "the run of job has not ended after 5 s, and goes on" in done.stderr, done
        assert "faering app resume shop" in done.stderr and app.sh("web", "echo $N") == "2"
        with waiting(one.command("exec", "m1", "--", "faering", "app", "resume", "shop"), "it is removed"):
            end_run(app)
        assert log(app) == ["begins 1", "ends 1 file1"] and app.states() == {"web.1": "running"}


def test_a_job_with_another_volume_is_waited_for_until_somebody_ends_its_run(one: Machines) -> None:
    with busy_shop(one) as app:
        app.services["job"]["volumes"].append("rows:/rows")
        with waiting(release(app, 2).command(), 'its volumes, networks or other needs change. "faering containers stop shop.job.1" on m1'):
            assert log(app) == ["begins 1"]
            one.sh("m1", "faering containers stop shop.job.1")
            wait_for("the next run has begun", lambda: log(app), lambda lines: len(lines) > 2)
            end_run(app)  # the timer may have started it before the deploy could stop that
        wait_for("the new version runs", lambda: "begins 2" in log(app))
        assert [line for line in log(app) if "killed" in line] == ["killed 1"]


def test_a_database_stops_only_after_the_run_that_depends_on_it(one: Machines) -> None:
    with busy_shop(one, db=service(healthcheck=QUICK_CHECK, volumes=["rows:/rows"])) as app:
        before = app.starts()["db.1"]
        with waiting(one.command("exec", "m1", "--", "faering", "app", "restart", "shop", "db"), "it depends on db, which is going to stop"):
            assert app.starts()["db.1"] == before
            end_run(app)
        assert app.starts()["db.1"] != before and log(app)[:2] == ["begins 1", "ends 1 file1"]
