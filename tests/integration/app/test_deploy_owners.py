"""Owners and modes of the files beside a Compose file, on a local machine. src/app/runner/test-rights.c has the rules."""
import os
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from machines import Machines
from released_build import LAST_RELEASE, older_programs, upgrade_programs

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

FILL = "mkdir -p storage/sub; echo a >storage/settings; echo b >storage/sub/own"
LARGE = "; head -c 4000000 /dev/zero >storage/large"
NAMES = "/storage /storage/settings /storage/sub /storage/sub/own"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("owners"), 1) as machines:
        yield prepare(machines)


def shop(machines: Machines, name: str, mount: str = "./storage:/storage") -> Application:
    return Application(machines, name, {"web": service(volumes=[mount], healthcheck=QUICK_CHECK)})


def change(app: Application, script: str, *options: str) -> str:
    app.machines.sh("m1", f"mkdir -p {app.folder}; cd {app.folder}; {script}")
    return app.deploy(*options)


def rights(app: Application) -> list[str]:
    return app.sh("web", f"stat -c %u:%g:%a {NAMES}").split()


@pytest.mark.parametrize("more", ["", pytest.param(LARGE, marks=pytest.mark.variant)], ids=["small", "large"])
def test_chown_and_chmod_arrive_and_the_services_own_stay(one: Machines, more: str) -> None:
    with shop(one, "large" if more else "small") as app:
        change(app, FILL + more)
        app.sh("web", "chown 999 /storage/sub/own; chmod 700 /storage/sub")
        said = change(app, "chown -R 1000:1000 storage; chmod 660 storage/settings")
        assert rights(app) == ["1000:1000:755", "1000:1000:660", "1000:1000:700", "999:1000:644"]
        assert "warning: storage/sub/own (its owner or mode) has changed both" in said, said
        assert "unchanged" in app.deploy()
        change(app, "echo c >storage/sub/own")
        assert (app.sh("web", "cat /storage/sub/own"), rights(app)[3]) == ("c", "999:1000:644")

        one.sh("m1", f"cp -r {app.folder} {app.folder}-of-a-colleague")
        app.folder += "-of-a-colleague"
        said = change(app, "echo d >storage/settings; chown -R 1001:1001 storage", "--name", app.name)
        assert (app.sh("web", "cat /storage/settings"), rights(app)[:2]) == ("d", ["1000:1000:755", "1000:1000:660"])
        assert "warning: your owner or mode of storage has not reached" in said, said
        one.sh("m1", re.search('"(faering app run .*)"', said)[1].replace("USER PATH", "1001 /storage"))
        assert rights(app)[0] == "1001:1000:755"


@pytest.mark.variant
@pytest.mark.parametrize("more", ["", LARGE], ids=["small", "large"])
def test_a_read_only_folder_follows_its_source_and_a_rollback(one: Machines, more: str) -> None:
    with shop(one, "rolarge" if more else "rosmall", "./storage:/storage:ro") as app:
        change(app, FILL + more)
        assert "unchanged" in change(app, "chown -R 1000 storage")
        change(app, "chown -R 0 storage; chown 33 storage/settings storage/sub; chmod go= storage/settings storage/sub")
        assert rights(app) == ["0:0:755", "33:0:600", "33:0:700", "0:0:644"]
        app.app("rollback", "--yes")
        assert rights(app) == ["0:0:755", "0:0:644", "0:0:755", "0:0:644"]


@pytest.mark.full
def test_folders_of_the_last_release_are_unchanged_and_survive_a_fall_back(tmp_path: Path) -> None:
    with Machines(tmp_path, 1, programs=older_programs(tmp_path, LAST_RELEASE)) as one:
        small, large = shop(prepare(one), "small"), shop(one, "large")
        change(small, FILL)
        change(large, f"{FILL}{LARGE}; chown -R 1000 storage")
        small.sh("web", "chown 999 /storage/sub/own")
        upgrade_programs(one)
        assert "unchanged" in small.deploy() and "unchanged" in large.deploy()
        change(small, "chown -R 1000 storage")
        assert rights(small) == ["1000:0:755", "1000:0:644", "1000:0:755", "999:0:644"]
        upgrade_programs(one, source="programs")
        small.app("restart")
        change(small, "echo c >storage/settings")
        assert small.sh("web", "cat /storage/settings") == "c"
