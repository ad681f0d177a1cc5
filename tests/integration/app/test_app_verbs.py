"""The daily commands: verbs without a name, `app cp` and `app remove --volumes`, on three local machines."""
import json
import os
import shlex
import subprocess
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("verbs")) as machines:
        yield prepare(machines)


def typed(three: Machines, folder: str, line: str, *variables: str) -> subprocess.CompletedProcess:
    return three.run("m1", "env", "-C", folder, *variables, "faering", "app", *shlex.split(line))


def said(three: Machines, folder: str, line: str, *variables: str) -> str:
    done = typed(three, folder, line, *variables)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_in_a_projects_folder_the_verbs_need_no_name(three: Machines) -> None:
    with Application(three, "shop", {"web": service("echo hello from web"), "db": service()}) as app:
        app.deploy()
        app.services["web"]["environment"] = {"MOOD": "new"}
        app.deploy()
        app.services["web"]["env_file"] = "${UNSET:?only a deploy needs this}"
        app.command()
        app.write("deep/below/file", "")
        below = f"{app.folder}/deep/below"
        for line in ("ps --json", "versions --json", "diff", "diff 1 2", "logs web", "stop --dry-run db", "scale web=2 --dry-run", "resume"):
            verb, *rest = line.split()
            assert said(three, below, line) == app.app(verb, *rest) != "", line
        for line in ("exec web echo -n -x", "exec -T web -u 0 -- echo -n -x", "exec -- web echo -n -x", "exec shop -T web -u 0 echo -n -x",
                     "exec shop -- web echo -n -x", "run web echo -n -x", "run --no-deps shop web -- echo -n -x"):
            assert said(three, below, line) == "-x", line
        said(three, below, "stop db")
        assert app.states() == {"db.1": "stopped", "web.1": "running"}
        said(three, below, "start")
        said(three, below, "rollback 1 --yes")
        assert said(three, "/", "exec web -- sh -c 'echo mood $MOOD'", "COMPOSE_PROJECT_NAME=shop") == "mood\n"

        assert 'there is no application "wbe", and shop has no such service' in typed(three, below, "stop wbe").stderr
        for folder, line in (("/", "stop"), ("/", "exec shop web"), (below, "scale shop"), (below, "exec web"), (below, "rollback 1 2"), (below, "ps a b")):
            done = typed(three, folder, line)
            assert done.returncode == 2 and "Usage: " in done.stderr, line
        app.write("compose.yaml", "{")
        assert "cannot be read" in typed(three, below, "stop").stderr and said(three, below, "logs shop web")
        app.command()
        assert "shop is removed" in said(three, below, "remove --yes")
        assert "is not deployed" in typed(three, below, "ps").stderr


def test_a_name_keeps_its_meaning_and_no_stranger_is_changed(three: Machines) -> None:
    with Application(three, "blog", {"web": service(environment={"WHO": "service"})}) as blog, \
            Application(three, "web", {"main": service(environment={"WHO": "application"})}) as web, Application(three, "trial", {}) as trial:
        blog.deploy()
        web.deploy()
        assert said(three, blog.folder, "exec web main sh -c 'echo $WHO'") == "application\n"
        assert said(three, blog.folder, "exec web -- sh -c 'echo $WHO'") == "service\n"
        done = typed(three, blog.folder, "stop web")
        assert done.returncode == 0 and 'run "faering app stop blog web"' in done.stderr, done.stderr
        assert (web.states(), blog.states()) == ({"main.1": "stopped"}, {"web.1": "running"})
        asked = three.sh("m1", f"cd {blog.folder}; echo n | script -qc 'faering app start web' /dev/null")
        assert "Go on with the application?" in asked and web.states() == {"main.1": "stopped"}

        three.write("m1", "/root/blog/compose.yaml", json.dumps(blog.file))
        assert "blog is not known to come from this project" in typed(three, "/root/blog", "remove --yes").stderr
        for path, text in ((".env", "COMPOSE_PROJECT_NAME=web"), ("compose.override.yaml", "name: web")):
            three.write("m1", f"/root/blog/{path}", text)
            assert "main" in said(three, "/root/blog", "ps")
            three.sh("m1", f"rm /root/blog/{path}")

        blog.deploy("--name", "trial")
        assert "several applications: blog, trial" in typed(three, blog.folder, "remove --yes").stderr
        assert said(three, blog.folder, "versions --json") == blog.app("versions", "--json")
        blog.app("remove", "--yes")
        assert "Using trial" in typed(three, blog.folder, "stop").stderr and trial.states() == {"web.1": "stopped"}


def test_cp_goes_to_all_instances_and_comes_from_the_first(three: Machines) -> None:
    with Application(three, "files", {"web": service(deploy={"replicas": 3})}) as app:
        app.deploy()
        assert len(set(app.places())) == 3
        three.sh("m2", """mkdir -p /root/cp/tree/below; cd /root/cp; echo leaf >tree/below/leaf; echo colon >a:b; ln -s a:b link
                          faering app cp files tree web:/tmp && faering app cp files tree/. web:/tmp/renamed &&
                          faering app cp files ./a:b web:/tmp/file && faering app cp -L files link web:/tmp/followed --index 2 &&
                          tar -c a:b | faering app cp files - web:/tmp --instance 3""")
        for number in (1, 2, 3):
            assert app.sh("web", "cd /tmp; cat tree/below/leaf renamed/below/leaf file", number).split() == ["leaf", "leaf", "colon"]
        assert [app.sh("web", "cd /tmp; ls followed a:b || true", number) for number in (1, 2, 3)] == ["", "followed", "a:b"]
        assert app.sh("web", "cat /tmp/followed", 2) == "colon"

        for number in (1, 2):
            app.sh("web", f"echo {number} >/who; chown 7:8 /who", number)
        app.app("stop")
        said(three, app.folder, "cp web:/who first")
        said(three, app.folder, "cp -a --instance 2 web:/who second")
        assert three.sh("m1", f"cd {app.folder}; cat first second; stat -c %u first second").split() == ["1", "2", "0", "7"]
        assert three.sh("m3", "faering app cp files web:/tmp/tree - | tar -t").split() == ["tree/", "tree/below/", "tree/below/leaf"]
        for line, code, why in (("cp a b", 2, "must be SERVICE:PATH"), ("cp web:/a web:/b", 2, "must be SERVICE:PATH"), ("cp db:/a .", 1, "no service"),
                                ("cp web:/nothing .", 1, "/nothing"), ("cp --index 4 first web:/", 1, "no such instance"), ("cp - web:/", 1, "--instance"),
                                ("cp first web:/no/folder/", 1, "3 of the 3 instances"), ("cp web:/who", 2, "missing TARGET")):
            done = typed(three, app.folder, line)
            assert done.returncode == code and why in done.stderr, (line, done.stderr)


def volumes(three: Machines) -> dict[str, dict]:
    return {volume["name"]: volume for volume in json.loads(three.sh("m1", "faering volume list --json"))}


def test_remove_deletes_only_the_applications_own_volumes(three: Machines) -> None:
    declared = {"rows": {}, "lent": {}, "unit": {}, "guarded": {},
                "dropped": {"name": "dropped"}, "named": {"name": "named"}, "outer": {"name": "data.x", "external": True}}
    mounts = [*(f"{name}:/{name}" for name in declared), "/unnamed", "./folder:/folder", "/srv/path:/path"]
    three.sh("m2", "docker volume create data.x; mkdir -p /srv/path; echo kept >/srv/path/file")
    db = service("head -c 3000000 /dev/urandom >/rows/file", volumes=mounts)
    guest = {"web": service(volumes=["lent:/lent"], deploy={"replicas": 0})}
    with Application(three, "data", {"db": db}, volumes=declared) as app, \
            Application(three, "guest", guest, volumes={"lent": {"name": "data_lent", "external": True}}) as other:
        app.deploy()
        declared["guarded"] = {"name": "data_guarded", "external": True}
        mounts.remove("dropped:/dropped")
        app.deploy()
        other.deploy()
        three.write("m1", "/root/user.service", "[Service]\nExecStart=/bin/true\n[X-Fleet]\nVolume=data_unit\n")
        three.sh("m1", "faering fleet submit /root/user.service && faering volume copy data_rows")
        before = set(volumes(three))

        asked = typed(three, app.folder, "remove --volumes")
        assert asked.returncode == 1 and "--yes" in asked.stderr and app.states() == {"db.1": "running"}
        for line in ("This deletes volume data_rows on m2 (2.9", "copy also has other volumes", "data_lent stays, since guest uses it",
                     "data_unit stays, since user.service uses it", "data_guarded stays, since it is external", "/srv/path stays"):
            assert line in asked.stdout, asked.stdout
        three.pull_plug("m2")
        wait_for("m2 is away", lambda: not volumes(three)["data_rows"]["present"], seconds=120)
        done = typed(three, app.folder, "remove --volumes --yes")
        assert done.returncode == 1 and "is on m2, which is away. Nothing was changed" in done.stderr, done.stderr
        assert "m2, which is away" in typed(three, app.folder, "cp db:/rows/file .").stderr
        three.up("m2")
        wait_for("it runs again", lambda: app.states() == {"db.1": "running"}, seconds=120)

        said(three, app.folder, "rm data -v --yes")
        staying = {"data_lent", "data_unit", "data_guarded", "data.x"}
        assert len(before) == 10 and set(volumes(three)) == {*staying, "/srv/path"}
        assert set(three.sh("m2", "docker volume ls -q").split()) == staying and three.sh("m2", "cat /srv/path/file") == "kept\n"
