"""Commands that scripts have relied on since 0.3.0 exit with 0, and a script's slip costs no data."""
import json
import os
import re
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

GIT = "git -c user.name=a -c user.email=a@example.org"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("scripts"), 1) as machines:
        yield prepare(machines)


def test_a_project_may_move_and_only_another_one_is_refused(one: Machines) -> None:
    def is_taken(script: str) -> bool:
        done = one.run("m1", "sh", "-ec", f"{script}; faering deploy --dry-run")
        assert done.returncode == 0 or "if it is another project" in done.stderr, done
        return done.returncode == 0

    with Application(one, "site", {"web": service(scale=0), "cron": service(scale=0)}) as app:
        app.folder = "/srv/repo/a/site"
        app.command()
        one.sh("m1", f"cd /srv/repo; git init -q; git add .; {GIT} commit -qm a; git remote add origin /old/site.git")
        app.deploy()
        for name, services in {"less": {"web": service()}, "other": {"web": {"image": "wiki"}}}.items():
            one.write("m1", f"/srv/{name}/a/site/compose.yaml", json.dumps({"services": services}))
        assert is_taken("cd /srv/repo/a/site; git remote set-url origin /new/renamed.git")
        assert is_taken("git clone -q /srv/repo /srv/clone; cd /srv/clone/a/site")
        assert not is_taken(f"cd /srv/clone; cp -r a b; git add .; {GIT} commit -qm b; cd b/site")
        assert is_taken(f"cd /srv/clone; git rm -qr a; {GIT} commit -qm c; cd b/site")
        assert is_taken("cd /srv/less/a/site")
        assert not is_taken("cd /srv/other/a/site")
        assert is_taken("cd /srv/less; git init -q; git remote add origin /new/site.git; cd a/site")
        assert not is_taken("cd /srv/less/a/site; git remote set-url origin /old/blog.git")


def test_missing_paths_a_tied_global_service_and_a_worker_deploy(one: Machines) -> None:
    one.sh("m1", "mkdir -p /mnt/empty")
    services = {"reader": service(volumes=["/srv/missing:/a:ro", "/mnt/empty:/b:ro"]),
                "agent": service(deploy={"mode": "global"}, volumes=["./data:/data"]),
                "worker": {"image": "bb", "command": "sleep 0.5", "restart": "always"}}
    with Application(one, "mixed", services) as app:
        said = app.deploy()
        for warning in ("has files at /srv/missing", "/mnt/empty is empty", "agent runs as one instance"):
            assert said.count(warning) == 1, said
        wait_for("it would count as crashing", lambda: app.ps()["worker.1"]["restarts"] >= 3)
        one.sh("m1", "faering status --check")
        assert "3 services, unchanged" in app.deploy()
        services["worker"]["labels"] = ["a=b"]
        app.deploy()


def test_a_worker_is_well_in_its_pauses_and_a_server_that_ends_is_not(one: Machines) -> None:
    with Application(one, "queue", {"worker": {"image": "bb", "command": "true", "restart": "always"}, "web": service(ports=["8080:80"])}) as app:
        app.deploy()
        seen = set()

        def look() -> bool:
            row = app.ps()["worker.1"]
            seen.update({row["state"], *(found["text"] for found in json.loads(one.sh("m1", "faering status --json"))["problems"])})
            return row["restarts"] >= 7

        wait_for("its pauses have grown", look, seconds=120)
        assert seen <= {"running", "waiting"}
        app.services["web"].update(command="sleep 1", restart="always")
        assert app.try_deploy().returncode == 1


def test_a_password_may_have_any_bytes(one: Machines) -> None:
    for password in (r"pass \n", r"one\ntwo\n", r"k\344se\n"):
        assert "warning: the password" in one.sh("m1", f"printf '{password}' | faering entrance password shop.test ann --password-stdin 2>&1")


def test_a_removal_without_a_name_sets_the_data_aside(one: Machines) -> None:
    with Application(one, "till", {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {}}) as app:
        app.deploy()
        app.sh("db", "echo order >/rows/1")
        said = one.sh("m1", f"cd {app.folder}; faering app remove $UNSET --yes --volumes")
        back, delete = re.findall(r": +(faering volume .*)", said)
        app.deploy()
        assert app.sh("db", "ls /rows") == ""
        one.sh("m1", f"{back} --yes")
        wait_for("the order is back", lambda: app.sh("db", "cat /rows/1") == "order")
        one.sh("m1", f"{delete} --yes")
        assert delete.split()[-1] not in one.sh("m1", "faering volume copies")


def test_each_kind_of_volume_begins_afresh_after_that(one: Machines) -> None:
    db = service("for d in /rows /unnamed /folder; do echo run >>$d/runs; done", build=".", user="70", volumes=["rows:/rows", "/unnamed", "./folder:/folder"])
    del db["image"]
    with Application(one, "kinds", {"db": db}, volumes={"rows": {}}) as app:
        app.write("Dockerfile", "FROM bb\nRUN mkdir /rows /unnamed && echo image >/rows/seed && chown 70 /rows /unnamed\n")
        app.write("folder/seed", "project\n")
        one.sh("m1", f"chown 70 {app.folder}/folder")
        for _ in range(2):
            app.deploy()
            assert app.sh("db", "cat /*/runs /*/seed").split() == ["run", "run", "run", "project", "image"]
            assert one.sh("m1", f"cd {app.folder}; faering app remove --yes --volumes").count("To get it back") == 3
