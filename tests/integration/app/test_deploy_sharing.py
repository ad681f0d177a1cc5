"""No command adds a second writer that surely does harm. src/app/draft/test-sharing.c has the rules, and the spellings of a path."""
import contextlib
import json
import os
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from deploy_keys import Key, archive, keyed_machines
from fleets import wait_for
from hosts import needs_hosts
from machines import Machines
from released_build import LAST_RELEASE, build_release

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

DATA = "/var/lib/postgresql/data"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("sharing"), 1) as machines:
        yield prepare(machines)


def refusal(app: Application, words: str) -> str:
    app.command()
    done = app.machines.run("m1", "env", "-C", app.folder, "faering", *shlex.split(words))
    assert done.returncode == 1 and "Nothing was changed" in done.stderr and "several_writers" in done.stderr, done
    return done.stderr


def begin(machines: Machines, *words: str) -> subprocess.Popen:
    return subprocess.Popen(machines.command("exec", "m1", "--", "faering", *words), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True)


def reported(machines: Machines) -> list[str]:
    return sorted(one["subject"] for one in json.loads(machines.sh("m1", "faering status --json"))["problems"] if one["kind"] == "writer")


def test_a_database_gets_no_second_server_unless_the_file_means_it(one: Machines) -> None:
    db = service(volumes=[f"data:{DATA}"])
    with Application(one, "shop", {"db": db}, volumes={"data": {"name": "orders"}}) as app:
        app.deploy()
        first = app.starts()
        for words in ("app scale db=2", "app scale --dry-run db=2", "deploy --yes --scale db=2", "deploy --yes --name staging"):
            assert "would write to volume orders" in refusal(app, words)
        for words in ("app run db", "app run db -- postgres -c fsync=off", "app run db -- -c fsync=off", "app run db -- docker-entrypoint.sh postgres"):
            assert "faering app stop shop db" in refusal(app, words)
        assert app.app("run", "db", "--", "echo", "client") == "client\n"

        db["x-faering"] = {"several_writers": True}
        app.deploy()
        assert app.starts() == first
        assert "Several containers can write to volume orders: db (2 instances)." in app.app("scale", "db=2")
        assert not reported(one)
        del db["x-faering"]
        assert "already write to volume orders" in app.deploy()
        assert reported(one) == ["orders"]
        app.app("rollback", "--yes", "1")
        refusal(app, "app scale db=3")
        app.app("stop")
        assert not reported(one)


@pytest.mark.parametrize("source, folder", [("files", "/pg/17/main"), ("/data/files", "/pg")])
def test_a_database_is_known_by_its_files(one: Machines, source: str, folder: str) -> None:
    db = service(volumes=[f"{source}:/pg"])
    volumes = {"files": {"name": "files"}}
    with Application(one, "till", {"db": db}, volumes=volumes) as app:
        app.deploy()
        app.app("exec", "db", "--", "sh", "-c", f"mkdir -p {folder}; touch {folder}/PG_VERSION")
        app.app("scale", "db=2")
        assert not reported(one)
        app.app("exec", "db", "--", "touch", f"{folder}/postmaster.opts")
        assert reported(one) == [source]
        assert "unchanged" in app.deploy()
        app.app("scale", "db=1")
        assert "docs/postgres.md" in refusal(app, "app scale db=2")
        refusal(app, "app run db")
        refusal(app, f"app run db -- {shlex.join(word.replace('$$', '$') for word in db['command'])}")
        refusal(app, f"app run db -- sh -c 'exec postgres -D {folder}'")
        app.app("run", "db", "--", "sh", "-c", "true")
        louder = {**db, "command": [*db["command"], "--verbose"]}
        assert "two PostgreSQL servers" in refusal(Application(one, "trial", {"db": louder}, volumes=volumes), "deploy --yes")
        assert "two PostgreSQL servers" in refusal(Application(one, "other", {"main": db}, volumes=volumes), "deploy --yes")
        app.services["saver"] = service("echo saving", volumes=db["volumes"])
        assert "Several containers can write" in app.deploy("--dry-run")


def test_a_database_does_not_start_while_its_server_runs_by_hand(one: Machines) -> None:
    db = service(f'test -z "$BY_HAND" || {{ echo repairing; cat {DATA}/done; exit; }}', volumes=[f"/data/hand:{DATA}"])
    with Application(one, "hand", {"db": db}) as app:
        app.deploy()
        app.sh("db", f"mkfifo {DATA}/done")
        app.app("stop")
        with begin(one, "app", "run", "-e", "BY_HAND=1", "hand", "db") as by_hand:
            assert any("repairing" in line for line in by_hand.stdout)
            done = one.run("m1", "faering", "app", "start", "hand")
            one.sh("m1", ": >/data/hand/done")
        assert (by_hand.returncode, done.returncode) == (0, 1) and "still runs the database" in done.stderr, done
        app.app("start")
        app.app("stop")
        one.write("m1", "/data/hand/repair", f"sh {DATA}/postgres")
        one.write("m1", "/data/hand/postgres", "echo repairing; sleep 1000; true")
        with begin(one, "app", "run", "hand", "db", "--", "sh", f"{DATA}/repair") as by_hand:
            assert any("repairing" in line for line in by_hand.stdout)
            done = one.run("m1", "faering", "app", "start", "hand")
            app.app("stop", "db")
        assert done.returncode == 1 and "still runs the database" in done.stderr, done
        app.app("start")


def test_a_database_does_not_start_while_the_processes_of_a_command_are_unknown(one: Machines) -> None:
    def start_with_failing_ps(script: str) -> subprocess.CompletedProcess:
        """The engine looks for ps in /usr/sbin first."""
        one.sh("m1", f'printf "#!/bin/sh\\n{script}; exit 1" >/usr/sbin/ps; chmod +x /usr/sbin/ps')
        try:
            return one.run("m1", "faering", "app", "start", "blind")
        finally:
            one.sh("m1", "rm /usr/sbin/ps")

    with Application(one, "blind", {"db": service(volumes=[f"/data/blind:{DATA}"], healthcheck=QUICK_CHECK)}) as app:
        app.deploy()
        app.app("stop")
        with begin(one, "app", "run", "blind", "db", "--", "sh", "-c", "echo repairing; sleep 1000") as by_hand:
            assert any("repairing" in line for line in by_hand.stdout)
            container = one.sh("m1", "docker ps -q -f label=faering.application=blind").strip()
            running = start_with_failing_ps("true")
            ended = start_with_failing_ps(f"$(command -v faering) containers kill {container}")
            app.app("stop", "db")
        assert running.returncode == 1 and "cannot be asked" in running.stderr, running
        assert ended.returncode == 0, ended


def test_a_database_does_not_start_beside_the_server_of_a_killed_command(one: Machines) -> None:
    services = {"db": service("echo serving", volumes=[f"/data/killed:{DATA}"]), "web": service(), "shop": service(depends_on=["db"])}
    with Application(one, "killed", services) as app:
        app.deploy()
        app.app("stop")
        script = "echo $$; exec faering app run killed db"
        with subprocess.Popen(one.command("exec", "m1", "--", "sh", "-c", script), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as by_hand:
            pid = int(by_hand.stdout.readline())
            assert any("serving" in line for line in by_hand.stdout)
            one.sh("m1", f"kill -KILL {pid}")
        app.app("start", "web")
        assert app.app("run", "db", "--", "echo", "client") == "client\n"
        services["renamed"] = services.pop("db")
        del services["shop"]
        app.command()
        for words in ("app start", "app restart killed db", "app run killed db", "deploy --yes"):
            done = one.run("m1", "env", "-C", app.folder, "faering", *words.split())
            assert done.returncode == 1 and "still runs the database" in done.stderr, done
        assert not reported(one)
        one.sh("m1", "faering fleet start killed-db@1.service")
        wait_for("the status reports the second server", lambda: reported(one) == ["/data/killed"])
        cure = done.stderr.split('"')[-2]
        unit = f"killed-db@{cure.split('.')[-1]}.service"
        one.sh("m1", f"{cure}; faering fleet stop {unit}")
        app.app("start")  # "shop" does not wait for that unit
        assert unit not in one.sh("m1", "faering fleet list-unit-files")


def test_only_one_of_two_simultaneous_deploys_gets_the_files(one: Machines) -> None:
    lock = "curl -fsS --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-locks/@writers"
    services = {"db": service(volumes=[f"/data/race:{DATA}"])}
    with Application(one, "left", services) as left, Application(one, "right", services) as right, contextlib.ExitStack() as stack:
        deploys = []
        for app in (left, right):
            app.command()
            one.sh("m1", f"{lock} -X PUT -d test")
            deploys.append(stack.enter_context(begin(one, "deploy", "--yes", f"{app.folder}/compose.yaml")))
            assert any("test is changing another application" in line for line in deploys[-1].stdout)
        one.sh("m1", f"{lock} -X DELETE")
        assert sorted(("would write to /data/race" in deploy.communicate()[0], deploy.returncode) for deploy in deploys) == [(False, 0), (True, 1)]


def test_staging_keeps_off_the_data_of_production_and_another_project_shares_it(one: Machines) -> None:
    with Application(one, "blog", {"web": service(volumes=["${UPLOADS:-/data/uploads}:/up"])}) as app:
        app.deploy()
        assert "web of test and web of blog would write to /data/uploads" in refusal(app, "deploy --yes --name test")
        assert "under two names" in refusal(Application(one, "staging", app.services), "deploy --yes")
        assert "Several" not in app.deploy("--dry-run", "--name", "test", "-e", "UPLOADS=/data/test")
        other = Application(one, "photos", {"scan": service(volumes=["/data/uploads/new:/in"])})
        assert "Several containers can write to /data/uploads/new: web of blog, scan." in other.deploy("--dry-run")


def test_a_rollback_does_not_return_to_files_that_another_has_taken(one: Machines) -> None:
    with Application(one, "old", {"db": service(volumes=[f"/data/first:{DATA}"])}) as old, \
            Application(one, "new", {"main": service(volumes=[f"/data/first/:{DATA}"])}) as new:
        old.deploy()
        old.services["db"]["volumes"] = [f"/data/second:{DATA}"]
        old.deploy()
        new.deploy()
        assert "main of new" in refusal(old, "app rollback --yes")


def test_a_symbolic_link_does_not_hide_the_files(one: Machines) -> None:
    with Application(one, "real", {"db": service(f"echo real >>{DATA}/who", volumes=[f"/data/real:{DATA}"])}) as real, \
            Application(one, "linked", {"db": service(f"echo linked >>{DATA}/who", volumes=[f"/data/link:{DATA}"])}) as linked:
        real.deploy()
        one.sh("m1", "ln -s real /data/link")
        done = linked.try_deploy()
        assert done.returncode == 1 and one.sh("m1", "cat /data/real/who") == "real\n"


@needs_hosts
def test_a_push_adds_no_server_and_cannot_say_that_it_means_to(tmp_path: Path) -> None:
    db = service(volumes=[f"data:{DATA}"])
    with keyed_machines(tmp_path) as machines, Application(machines, "shop", {"db": db}, volumes={"data": {}}) as app:
        app.deploy()
        key = Key(machines, "ci")
        key.allow("shop", "--max-instances", "2")
        for change, wanted in (({"scale": 2}, "would write to volume shop_data"), ({"x-faering": {"several_writers": True}}, "the key ci cannot give db")):
            db.update(change)
            done = key.run("deploy shop", archive({"compose.yaml": json.dumps(app.file)}))
            assert done.returncode == 1 and wanted in done.stderr, done
        app.deploy()
        key.ok("deploy shop", archive({"compose.yaml": json.dumps(app.file)}))


@pytest.mark.full
def test_what_the_last_release_has_deployed_goes_on_and_is_reported(one: Machines) -> None:
    services = {"db": service(volumes=[f"data:{DATA}", "outer:/outer", "seen:/seen:ro"])}
    volumes = {"data": {"name": "live"}, "outer": {"external": True}, "seen": {"name": "seen"}}
    with Application(one, "prod", services, volumes=volumes) as app, Application(one, "stage", {}) as stage:
        old = f"cd {app.folder}; {build_release(LAST_RELEASE)}/src/cli/faering"
        app.command()
        one.sh("m1", f"docker volume create outer; {old} deploy --yes; {old} deploy --yes --name stage")
        first = app.starts()
        assert reported(one) == ["live"]
        assert "unchanged" in app.deploy() and app.starts() == first
        refusal(app, "deploy --yes --name third")
        services["db"]["environment"] = {"NEW": "1"}
        assert "already write" in app.deploy()
        assert "unchanged" in one.sh("m1", f"{old} deploy --yes")
        app.app("rollback", "--yes")
        services["db"]["x-faering"] = {"several_writers": True}
        app.deploy()
        assert not reported(one)
        one.sh("m1", f"{old} app restart prod; {old} app rollback --yes prod")
        assert reported(one) == ["live"]
        stage.app("stop")
        assert not reported(one)
