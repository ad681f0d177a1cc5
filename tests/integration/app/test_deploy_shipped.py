"""Projects that Faering ships, as a Compose file includes them, and their editions. src/app/compose/test-shipped.c has the forms in the file."""
import json
import os
import subprocess
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from fleets import wait_for
from machines import Machines
from shipped import EXAMPLES, files_of, ship, write_folder
from stores import BUILD, ROOT

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")
VARIANT = pytest.mark.variant
EXTENDS = {"file": "faering:kv", "service": "kv"}


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("shipped"), 1) as machines:
        yield prepare(machines)


@pytest.fixture(name="one")
def one_fixture(machines: Machines) -> Machines:
    ship(machines, 1)
    return machines


def including(one: Machines, name: str, **services: dict) -> Application:
    return Application(one, name, services, include=["faering:kv"])


def edition(app: Application, name: str = "kv") -> int:
    return int(app.sh(name, "cat /parts/edition"))


def check(app: Application) -> dict:
    return json.loads(app.app("update", "kv", "--check", "--json"))[0]


def refusal(app: Application, *words: str) -> str:
    done = app.machines.run("m1", "faering", "app", "update", app.name, *words, "--yes")
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def kept_editions(app: Application) -> int:
    files = json.loads(app.machines.sh("m1", "curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/files"))["files"]
    return sum(entry["name"] == f"_editions.{app.name}" for entry in files)


def test_an_application_keeps_its_edition_until_it_is_updated(one: Machines) -> None:
    with including(one, "shop") as app:
        app.write(".env", "PASSWORD=first\n")
        app.deploy()
        assert app.sh("kv", "echo row >/data/rows; echo $PASSWORD $(cat /extra /settings/deep/size)") == "first none small"
        assert check(app) == {"application": "shop", "service": "kv", "image": "faering:kv", "state": "current", "why": "", "shipped": {"kv": {"edition": 1}}}
        starts = app.starts()

        ship(one, 2, files_of(2, environment=["PASSWORD=${PASSWORD:-none}", "NEW=${NEW:-yes}"]))
        one.sh("m1", "docker builder prune --all --force")
        said = app.deploy()
        assert "unchanged" in said and '"faering app update shop kv" takes edition 2' in said and app.starts() == starts
        assert check(app)["state"] == "newer" and check(app)["shipped"] == {"kv": {"edition": 1, "newer": 2}}
        assert "only if you name it" in app.app("update", "--yes") and app.starts() == starts

        app.services["kv"] = {"build": {"args": {"EXTRA": "more"}}}
        app.deploy()
        assert (edition(app), app.sh("kv", "cat /extra")) == (1, "more")
        one.sh("m1", "faering app env set shop PASSWORD=applied; faering app env apply shop --yes; faering app env set shop NEW=stored")
        assert "from edition 1 of faering:kv to 2" in one.sh("m1", "faering app update shop kv --yes --no-copy")
        assert (edition(app), app.sh("kv", "echo $PASSWORD $NEW $(cat /extra /data/rows)")) == (2, "applied stored more row")
        starts = app.starts()
        assert "unchanged" in app.deploy() and "change no service" in one.sh("m1", "faering app env apply shop --yes")

        ship(one, 1)  # an earlier release
        said = app.deploy()
        assert "unchanged" in said and "edition" not in said and app.starts() == starts and check(app)["state"] == "current"
        app.deploy("--no-cache")
        assert edition(app) == 2 and kept_editions(app) == 2
    assert kept_editions(app) == 0


def test_a_copy_changes_over_with_its_data_and_back(one: Machines) -> None:
    with Application(one, "copy", {}, include=["kv/compose.yaml"]) as app:
        write_folder(one, f"{app.folder}/kv", files_of(0))
        assert "write faering:kv in place of kv/compose.yaml" in app.deploy()
        app.sh("kv", "echo row >/data/rows")
        app.file["include"] = ["faering:kv"]
        assert "in place of" not in app.deploy()
        assert (edition(app), app.sh("kv", "cat /data/rows")) == (1, "row")
        app.app("rollback", "--yes")
        assert (edition(app), app.sh("kv", "cat /data/rows"), check(app)["state"]) == (0, "row", "built")


def test_other_names_are_refused_with_the_list(one: Machines) -> None:
    for name in ("faering:other", "faering:../examples/kv", "faering:kv/compose.yaml", "faering:kv.edition", "faering:"):
        done = Application(one, "names", {}, include=[name]).try_deploy()
        assert done.returncode == 1 and f"cannot use {name}: Faering ships no project of that name; it has kv, postgres" in done.stderr
    done = Application(one, "names", {}, include=["faering:postgres"]).try_deploy()
    assert done.returncode == 1 and " faering:postgres/compose.yaml:" in done.stderr and "POSTGRES_PASSWORD" in done.stderr


def test_the_build_tree_ships_postgres(tmp_path) -> None:
    (tmp_path / "compose.yaml").write_text("include: [faering:postgres]\n")
    done = subprocess.run([BUILD / "src/cli/faering", "deploy", "--print", "-p", "shop", "-e", "POSTGRES_PASSWORD=x"], cwd=tmp_path,
                          capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "shop-postgres@3.service" in done.stdout, done.stderr


def test_an_edition_advances_with_its_files(tmp_path) -> None:
    def run(*options: str) -> int:
        return subprocess.run([ROOT / "tools/editions.py", *options, tmp_path], capture_output=True, check=False).returncode

    (tmp_path / "kv/__pycache__").mkdir(parents=True)
    (tmp_path / "kv/compose.yaml").write_text("one")
    assert (run("--check"), run(), run("--check")) == (1, 0, 0)
    (tmp_path / "kv/__pycache__/member.pyc").write_text("")
    assert run("--check") == 0
    (tmp_path / "kv/compose.yaml").write_text("two")
    assert (run("--check"), run(), run("--check")) == (1, 0, 0) and (tmp_path / "kv.edition").read_text().startswith("2 ")


@VARIANT
def test_pull_takes_the_edition_for_all_its_services_or_for_none(one: Machines) -> None:
    with Application(one, "pair", {"kv": {"extends": EXTENDS}, "second": {"extends": EXTENDS, "environment": {"OWN": "1"}}}) as app:
        app.deploy()
        ship(one, 2)
        assert "name both" in refusal(app, "kv")
        assert "stays at edition 1" in app.deploy("--only", "kv", "--pull") and edition(app) == 1
        assert "goes from edition 1 to 2" in app.deploy("--pull", "--dry-run") and edition(app) == 1
        app.deploy("--pull")
        assert (edition(app), edition(app, "second")) == (2, 2)
        app.app("rollback", "--yes")
        assert "unchanged" in app.deploy() and edition(app) == 1
        assert app.app("run", "second", "--", "cat", "/parts/edition").strip() == "1"


@VARIANT
def test_an_override_adds_its_own_files(one: Machines) -> None:
    with Application(one, "own", {}, include=[{"path": ["faering:kv", "db/more.yaml"]}]) as app:
        app.write("db/init/first", "own\n")
        app.write("db/more.yaml", json.dumps({"services": {"kv": {"volumes": ["./init:/init:ro"], "mem_limit": "64m"}}}))
        one.sh("m1", f"cd {EXAMPLES}/kv/parts; mkdir __pycache__; touch __pycache__/start.pyc .start.swp")
        app.deploy()
        assert app.sh("kv", "cat /init/first; ls -A /parts").split() == ["own", "edition", "start"]
        ship(one, 2)
        one.sh("m1", f"mv {app.folder} /srv/away; faering app update own kv --yes --no-copy; mv /srv/away {app.folder}")
        assert app.sh("kv", "cat /init/first /parts/edition").split() == ["own", "2"] and "unchanged" in app.deploy()

        app.services["kv"] = {"build": {"dockerfile_inline": "FROM bb\nCOPY parts /mine\nCMD [\"/mine/start\"]\nVOLUME /data"}}
        app.deploy()
        assert app.sh("kv", "cat /mine/edition") == "2"


@VARIANT
def test_an_update_does_only_what_it_can_do_without_the_project(one: Machines) -> None:
    with including(one, "hard", web=service(healthcheck=QUICK_CHECK)) as app:
        app.deploy()
        app.app("stop", "web")
        starts = app.starts()
        for files, why in ((files_of(2, mem_limit="64m"), "changes these keys: mem_limit"),
                           ({**files_of(2), "settings/deep/size": "large"}, "changes a mounted file: faering:kv/settings"),
                           (files_of(2, environment=["A=${NEEDED:?}"]), "faering:kv/compose.yaml:")):
            ship(one, 2, files)
            assert why in refusal(app, "kv", "--no-copy")
        ship(one, 2, {**files_of(1), "README": "This changes no service."})
        one.sh("m1", "faering app env set hard PASSWORD=waits")
        app.app("update", "kv", "--yes", "--no-copy")
        assert app.starts() == starts and check(app)["shipped"] == {"kv": {"edition": 2}} and app.states()["web.1"] != "running"


@VARIANT
def test_a_deploy_that_has_waited_does_not_undo_an_update(one: Machines) -> None:
    with including(one, "queue") as app:
        app.deploy()
        ship(one, 2)
        lock = "curl -sSf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-locks"
        with subprocess.Popen(one.command("exec", "-t", "m1", "--", "faering", "app", "update", "queue", "kv", "--no-copy"), stdin=subprocess.PIPE,
                              stdout=subprocess.DEVNULL, text=True) as update:
            wait_for("the update has the lock", lambda: '"queue"' in one.sh("m1", lock))
            with subprocess.Popen(app.command(), stdout=subprocess.PIPE, text=True) as deploy:
                wait_for("the deploy waits", lambda: '"queue@' in one.sh("m1", lock))
                update.communicate("y\n")
                said = deploy.communicate()[0]
        assert (update.returncode, deploy.returncode) == (0, 0) and "unchanged" in said and edition(app) == 2
