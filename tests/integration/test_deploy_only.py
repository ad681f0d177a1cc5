"""Changes of single services: `deploy --only`, `--recreate` and `--no-cache`, and `app update`, on three local machines."""
import json
import os
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, kill_at, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("only")) as machines:
        yield prepare(machines)


def replaced(app: Application, starts: dict[str, str]) -> list[str]:
    """The containers that have started since `starts`, which is brought up to date."""
    now = app.starts()
    names = sorted(name for name in now if now[name] != starts.get(name))
    starts.update(now)
    return names


def test_only_leaves_the_other_services_as_they_are(three: Machines) -> None:
    services = {"web": service(depends_on=["db"]), "db": service(volumes=["rows:/rows"]), "old": service(), "idle": service()}
    with Application(three, "part", services, volumes={"rows": {}}) as app:
        app.deploy()
        app.app("stop", "idle")
        starts = app.starts()
        for name in ("web", "db"):
            services[name]["environment"] = {"EDITION": "2"}
        del services["old"]
        services["new"] = service(image="nowhere.invalid/new")
        output = app.deploy("--only", "web")
        assert "part: 4 services, 1 to change" in output
        for line in ("differ from the file: db.", "new in the file: new.", "the file has dropped: old."):
            assert line in output, output
        assert replaced(app, starts) == ["web.1"] and (app.sh("web", "echo $EDITION"), app.sh("db", "echo $EDITION")) == ("2", "")
        assert app.states() == {"db.1": "running", "idle.1": "stopped", "old.1": "running", "web.1": "running"}
        assert json.loads(app.app("diff", "--json")) == {"web": ["variable EDITION (new)"]}

        services["new"] = service("exit 1")
        done = app.try_deploy("--only", "new", "--only", "web")
        assert done.returncode == 1 and "runs version 2 again" in done.stderr and "new.1" not in app.states(), done.stderr
        services["new"] = service()
        services["web"]["depends_on"].append("new")
        for options, why in ((["--only", "web"], 'add "--only new"'), (["--only", "old"], "no such service"),
                             (["--only", "db", "--scale", "web=2"], "leaves out"), (["--only", "db", "--copy-every", "1h"], "whole application")):
            done = app.try_deploy(*options)
            assert done.returncode != 0 and why in done.stderr, done.stderr
        assert replaced(app, starts) == [] and app.states()["idle.1"] == "stopped"

        app.deploy("--only", "web", "--only", "new")
        assert replaced(app, starts) == ["new.1", "web.1"]
        app.deploy()
        assert replaced(app, starts) == ["db.1", "idle.1"] and "old.1" not in app.states()


def test_recreate_gives_fresh_containers_once(three: Machines) -> None:
    with Application(three, "fresh", {"web": service(), "db": service(volumes=["/rows"])}) as app:
        def marks() -> list[str]:
            return [app.sh(name, "cat /mark || true") for name in ("web", "db")]

        app.deploy()
        for name in ("web", "db"):
            app.sh(name, "echo old >/mark; mkdir -p /rows; echo kept >/rows/row")
        output = app.deploy("--recreate", "--only", "web")
        assert "changed: new containers" in output and "leaves out" not in output and marks() == ["", "old"]
        starts = app.starts()
        assert "2 services, unchanged" in app.deploy() and replaced(app, starts) == []
        app.sh("web", "echo old >/mark")
        app.deploy("--recreate")
        assert marks() == ["", ""] and app.sh("db", "cat /rows/row") == "kept"


def test_no_cache_builds_again_and_the_next_deploy_keeps_that_image(three: Machines) -> None:
    services = {name: service(image=f"made-{name}", build={"context": name, "no_cache": False}) for name in ("web", "db")}
    services["user"] = service(image="made-db")
    with Application(three, "again", services) as app:
        for name in ("web", "db"):
            app.write(f"{name}/Dockerfile", f"FROM bb\nRUN cat /proc/sys/kernel/random/uuid >/made; echo {name}\n")
        app.deploy()
        starts, first = app.starts(), app.sh("web", "cat /made")
        output = app.deploy("--no-cache", "--only", "web")
        assert "Building db" not in output and "builds, which may give other images: db." in output and "differ" not in output, output
        assert replaced(app, starts) == ["web.1"] and app.sh("web", "cat /made") != first
        assert "3 services, unchanged" in app.deploy()
        output = app.deploy("--no-cache", "--pull", "--only", "user")
        assert "3 services, unchanged" in output and "--no-cache has no effect" in output
