"""What `faering deploy` does about copies, on the three machines of `faering up 3`. src/app/draft has the tests of the keys."""
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, kill_at, prepare, service
from fleets import wait_for
from machines import Machines, needs_root
from sealed_files import SECRET, grep_for
from shops import printed, rows, shop

pytestmark = pytest.mark.in_order


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("deploy-copies")) as machines:
        yield prepare(machines)


def made_for_deploys(app: Application) -> list[str]:
    return [copy["id"] for copy in rows(app)["copies"] if copy["reason"] == "deploy"]


def test_print_shows_the_keys_and_bad_options_are_refused(tmp_path: Path) -> None:
    file = {"x-faering": {"copy_every": "1h", "copy_keep": "2d"}, "volumes": {"rows": {}},
            "services": {"web": {"image": "x"}, "db": {"image": "x", "volumes": ["rows:/rows"], "x-faering": {"before_copy": f"dump {SECRET}"}}}}
    text = printed(tmp_path, file, "--copy-every", "5min", "--copy-to", "m2,m3").stdout
    assert re.findall(r"^Copy.*", text, re.M) == ["CopyBefore=/bin/sh /run/faering/files/%n/before-copy shop.db.%i", "CopyEvery=5min", "CopyKeep=2d",
                                                  "CopyTo=m2 m3"]
    assert SECRET not in text and "CopyEvery" not in printed(tmp_path, file, "--copy-every", "never").stdout
    for option, value, why in (("--copy-every", "60", "the unit is missing"), ("--copy-pause", "1h", "from 100ms to 10min"),
                               ("--copy-to", "m1\nExecStart=x", "expected a host name")):
        done = printed(tmp_path, file, option, value)
        assert done.returncode == 2 and option in done.stderr and why in done.stderr, done.stderr
    done = printed(tmp_path, {"services": {"web": {"image": "x"}}}, "--copy-every", "1h")
    assert done.returncode == 0 and "there is nothing to copy" in done.stderr and "Copy" not in done.stdout


@needs_root
def test_the_option_is_remembered_and_a_change_begins_with_a_copy(three: Machines) -> None:
    with shop(three, "shop") as app:
        assert "The data has no copy" in app.deploy()
        starts = app.starts()
        output = app.deploy("--copy-every", "1h")
        assert "changed: copies" in output and "The data is copied every 1 hour" in output and "warning" not in output, output
        assert f"The first copy of shop_rows is on {rows(app)['copy']['hostname']}.\n" in output and rows(app)["copy"]["hostname"] != app.home("db")
        assert [name for name, start in app.starts().items() if start != starts[name]] == ["db.1"]
        assert {machine: word for machine, word in rows(app)["copyObstacles"].items() if word} == {rows(app)["machine"]: "home"}

        app.services["web"]["environment"]["VERSION"] = "2"
        assert "Copying" not in app.deploy() and rows(app)["copyEverySec"] == 3600

        app.services["migrate"]["command"][2] = "rm /rows/log"
        (rewind,) = re.findall(r"faering volume rewind .*", app.deploy())
        assert [rewind] == [f"faering volume rewind shop_rows --to {one}" for one in made_for_deploys(app)]
        assert app.sh("db", "ls /rows") == ""
        said = three.sh("m1", f"{rewind} --yes 2>&1")
        assert "older than the last run of the job migrate of shop" in said and '"faering app restart shop migrate"' in said
        assert app.sh("db", "cat /rows/log") == "migrate", "the service runs when the rewind ends"

        assert "faering volume rewind" in app.app("rollback", "1", "--yes")
        assert "the job migrate" not in three.sh("m1", f"{rewind} --yes 2>&1"), "the version that runs now does not need that run"
        assert rows(app)["copyEverySec"] == 3600 and len(made_for_deploys(app)) == 2
        assert "The data is no longer copied" in app.deploy("--copy-every", "never", "--no-copy")
        assert rows(app)["copyEverySec"] == 0 and len(made_for_deploys(app)) == 2


@needs_root
def test_the_copy_of_a_repeated_deploy_comes_with_a_warning(three: Machines) -> None:
    with shop(three, "again") as app:
        app.deploy("--copy-every", "1h")
        app.services["migrate"]["command"][2] = "echo begun; until [ -e /rows/go ]; do sleep 0.1; done"
        kill_at(three, app.command(), "migrate", "INT", logged=(app, "begun")).communicate()
        app.sh("db", "echo >/rows/go")
        assert "version 2 has not ended, so this copy may contain its migrations" in app.deploy()
        assert len(made_for_deploys(app)) == 2
        app.services["migrate"]["command"][2] = "true"
        assert "warning" not in app.deploy()


@needs_root
def test_a_lost_migration_is_named_after_a_rollback(three: Machines) -> None:
    def names_the_job(rewind: str) -> bool:
        plan = three.run("m1", "sh", "-c", f"{rewind} </dev/null").stderr
        assert "This takes volume" in plan, plan
        return "older than the last run of the job migrate of back" in plan

    with shop(three, "back") as app:
        del app.services["web"]
        app.services["migrate"]["environment"] = ["WORD"]
        three.sh("m1", "faering app env set back WORD=old")
        app.deploy("--copy-every", "1h")
        app.services["migrate"]["command"][2] = "echo 2 >>/rows/log"
        (before_second,) = re.findall(r"faering volume rewind .*", app.deploy())
        ended = int(three.sh("m1", "date +%s"))
        wait_for("the job's second is over", lambda: int(three.sh("m1", "date +%s")) > ended)
        app.services["migrate"]["command"][2] = "echo 3 >>/rows/log"
        (before_third,) = re.findall(r"faering volume rewind .*", app.deploy())
        assert names_the_job(before_third)
        for word, options in (("old", ()), ("new", ("--keep-variables",))):
            three.sh("m1", f"faering app env set back WORD={word}")
            assert "done earlier" in app.app("rollback", "2", "--yes", "--no-copy", *options)
            assert names_the_job(before_second) and not names_the_job(before_third), options


@needs_root
def test_each_group_has_its_own_copies(three: Machines) -> None:
    with shop(three, "apart") as app:
        app.services["web"]["volumes"] = ["/uploads"]
        app.services["db"]["x-faering"] = {"copy_every": "1h"}
        assert "The data of web has no copy" in app.deploy() and app.home("web") != app.home("db")
        app.deploy("--copy-every", "2h")
        app.services["web"]["environment"]["VERSION"] = "2"
        assert re.findall(r"volume rewind (apart.\w+)", app.deploy()) == ["apart.web"]
        app.services["migrate"]["command"][2] = "true"
        assert sorted(re.findall(r"volume rewind (apart.\w+)", app.deploy())) == ["apart.web", "apart_rows"]
        app.services["db"]["x-faering"] = {}
        assert "copy_every (removed)" in app.deploy("--dry-run")
        assert "copy_every (removed, but still in effect)" in app.deploy("--dry-run", "--copy-every", "2h")


@needs_root
def test_before_copy_runs_in_the_container_and_stays_secret(three: Machines) -> None:
    with shop(three, "dump") as app:
        del app.services["migrate"], app.services["web"]
        app.file["x-faering"] = {"copy_every": "1h"}
        app.services["db"]["x-faering"] = {"before_copy": f"echo \"it's\" 100%n $$VERSION {SECRET} >/rows/dump"}
        output = app.deploy()
        copy = rows(app)["copy"]
        assert three.sh(copy["hostname"], f"cat /var/lib/faering/fleet/copies/{copy['id']}/data/dump_rows/dump") == f"it's 100%n 1 {SECRET}\n"

        app.services["db"]["x-faering"] = {"before_copy": [f"PASSWORD={SECRET}", "dump"], "copy_keep": "1d"}
        output += app.deploy() + app.app("diff")
        assert "  db: before_copy\n" in output and "  db: copy_keep (new)\n" in output and SECRET not in output
        three.sh("m1", "faering volume copy dump_rows")
        wait_for("the failure is reported", lambda: "the command before the copy" in rows(app)["copyProblem"])
        assert SECRET not in three.sh("m1", "faering status --all; faering events")
        assert three.sh("m1", grep_for(SECRET, "/var/lib/faering/store")) == ""
        assert three.sh(app.home("db"), grep_for(SECRET, "/run/faering/init/logs")) != ""


@needs_root
def test_a_deploy_stops_if_its_copy_cannot_be_made(three: Machines) -> None:
    with shop(three, "stuck") as app:
        del app.services["migrate"], app.services["web"]
        output = app.deploy("--copy-every", "1h", "--copy-to", "nowhere")
        assert "warning: there is no copy of stuck_rows yet" in output and "nowhere, but no machine has that name" in output
        app.services["db"]["environment"]["VERSION"] = "2"
        done = app.try_deploy()
        assert done.returncode == 1 and "nothing was changed. --no-copy" in done.stderr, done.stderr
        assert app.sh("db", "echo $VERSION") == "1" and len(json.loads(app.app("versions", "--json"))) == 1
        said = app.try_deploy("--copy-to", "m2,m3").stderr
        assert "do not exist: nowhere" in said and "first deploy that change alone" in said
        app.deploy("--no-copy")
        assert app.sh("db", "echo $VERSION") == "2"


@needs_root
def test_a_container_that_was_stopped_by_hand_is_copied_and_moves(three: Machines) -> None:
    serves = "hostname >/tmp/index.html; httpd -h /tmp"
    services = {"db": service(volumes=["rows:/rows"], restart="always", **{"x-faering": {"before_copy": "true"}}),
                "web": service(serves, restart="always", scale=2)}
    with Application(three, "halted", services, volumes={"rows": {}}) as app:
        app.deploy("--copy-every", "1h", "--publish", "web:80=halted.test")
        home, other = app.home("db"), app.sh("web", "hostname", instance=2)
        three.sh(home, "docker stop halted.db.1")
        three.sh(app.ps()["web.1"]["machine"], "docker stop halted.web.1")
        wait_for("fleet knows", lambda: app.states() == {"db.1": "stopped", "web.1": "stopped", "web.2": "running"})
        fetch = "for i in 1 2 3 4 5 6; do timeout 3 wget -qO- http://web/ || echo none; done"
        wait_for("the name leads only to the other", lambda: app.sh("web", fetch, instance=2).split() == [other] * 6)
        three.sh("m1", "faering volume copy halted_rows")
        assert app.states()["db.1"] == "stopped" and "before" not in three.run("m1", "faering", "status").stdout
        target = next(machine for machine in ("m1", "m2", "m3") if machine != home)
        three.sh("m1", f"faering volume move halted_rows {target} --yes")
        wait_for("it runs there", lambda: app.states()["db.1"] == "running" and app.home("db") == target)


@needs_root
def test_the_advised_recoveries_work_in_their_order(three: Machines) -> None:
    """By its name, the volume of the client would come first."""
    def status() -> str:
        return three.run("m1", "faering", "status", "--all").stdout

    services = {"db": service(volumes=["rows:/rows"], healthcheck=QUICK_CHECK),
                "web": service(volumes=["photos:/photos"], depends_on={"db": {"condition": "service_healthy"}})}
    with Application(three, "album", services, volumes={"rows": {}, "photos": {}}) as app:
        app.deploy("--copy-every", "1h")
        for name, volume in (("db", "album_rows"), ("web", "album_photos")):
            if app.home(name) != "m3":
                three.sh("m1", f"faering volume move {volume} m3 --yes")
            three.sh("m1", f"faering volume copy {volume}")
        three.pull_plug("m3")
        advice = wait_for("both are advised", lambda: re.findall('good, "(faering volume recover album_.*?)"', status()), lambda found: len(found) >= 2)[:2]
        for command in advice:
            three.sh("m1", f"{command} --yes")
        assert app.states() == {"db.1": "running", "web.1": "running"}
        three.up("m3")


@needs_root
def test_the_first_copy_after_a_rewind_has_what_the_service_writes_at_its_start(three: Machines) -> None:
    check = {**QUICK_CHECK, "test": ["CMD", "test", "-e", "/dev/shm/well"]}  # unlike /tmp, that folder is empty at each start
    db = service("sleep 3; echo started >>/rows/log; touch /dev/shm/well", volumes=["rows:/rows"], healthcheck=check)
    with Application(three, "slow", {"db": db}, volumes={"rows": {}}) as app:
        app.deploy("--copy-every", "1h")
        first = rows(app)["copy"]["id"]
        three.sh("m1", f"faering volume rewind slow_rows --to {first} --yes")
        wait_for("the next copy is made", lambda: rows(app)["copy"]["id"] != first)
        assert three.sh("m1", "faering volume export slow_rows --from latest | tar -xO ./log").split() == ["started"] * 2
