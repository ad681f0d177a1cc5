"""Changes of an application while a scheduled service has a run. test_hosts_deploy_schedules.py has the same with systemd."""
import json
import os
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, prepare, service
from fleets import wait_for
from machines import Machines, restart_fleet
from scheduled_runs import busy_shop, end_run, log, release, waiting
from statuses import problems

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant]


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("schedules"), 1) as machines:
        yield prepare(machines)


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


@pytest.mark.parametrize("command", [pytest.param("stop", marks=pytest.mark.variant),
                                     pytest.param("remove --yes", marks=pytest.mark.variant), "remove --yes --volumes"])
def test_a_stop_and_a_removal_return_when_the_run_has_stopped(one: Machines, command: str) -> None:
    with busy_shop(one) as app:
        job = app.services["job"]
        job["command"][2] = job["command"][2].replace("trap '", "trap 'sleep 2; ")  # the time that it takes to stop
        job["volumes"].append("rows:/rows")
        app.app("stop")
        release(app, 2).deploy()
        wait_for("the next run has begun", lambda: "begins 2" in log(app))
        app.app(*command.split())
        assert log(app)[-1] == "killed 2"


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
