"""One project, deployed in turn from a checkout on Linux and from a source without owners. src/app/draft/test-owners.c has the rules."""
import base64
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, Application, service
from deploy_keys import Key, keyed_machines, needs_sshd
from host_machines import HostMachines

pytestmark = needs_sshd

FILL = "umask 002; mkdir -p data/sub conf; for f in data/file data/sub/run conf/page conf/key token settings; do echo a >$f; done; chmod 600 conf/key token"
LARGE = "; head -c 4000000 /dev/zero | tee data/large >conf/large"
SIZES = pytest.mark.parametrize("more", ["", LARGE], ids=["small", "large"])


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("checkouts")) as machines:
        yield machines


def deploy_without_owners(app: Application, folder: str) -> str:
    """Deploys that folder of m1 with its modes. Returns all that was printed."""
    key = Key(app.machines, "ci")
    key.allow(app.name)
    said = key.ok(f"deploy {app.name}", base64.b64decode(app.machines.sh("m1", f"tar -C {folder} -cz . | base64")))
    key.disallow(app.name)
    return said


def shop(machines: HostMachines, name: str, more: str) -> Application:
    """User 1000 has deployed it from Linux with the umask 002."""
    web = service(user="1000", volumes=["./data:/data", "./conf:/conf:ro"], secrets=["token"], configs=["settings"], healthcheck=QUICK_CHECK)
    app = Application(machines, name, {"web": web}, secrets={"token": {"file": "token"}}, configs={"settings": {"file": "settings"}})
    on_linux(app, f"{FILL}{more}; chown -R 1000:1000 .")
    return app


def on_linux(app: Application, script: str = "true", *options: str) -> str:
    # pylint: disable=keyword-arg-before-vararg
    app.machines.sh("m1", f"mkdir -p {app.folder}; cd {app.folder}; {script}")
    return app.deploy(*options)


def elsewhere(app: Application, script: str = "true") -> str:
    """Changes the project, and deploys a copy of it that has the umask 022 and other owners."""
    copy = f"/srv/elsewhere/{app.name}"
    app.machines.sh("m1", f"cd {app.folder}; umask 002; {script}; rm -rf {copy}; mkdir -p {copy}; cp -a . {copy}; chown -R 501:20 {copy}; chmod -R g-w {copy}")
    return deploy_without_owners(app, copy)


def rights(app: Application, paths: str) -> list[str]:
    return app.sh("web", f"stat -c %u:%g:%a {paths}").split()


@SIZES
def test_the_same_files_are_unchanged_in_both_directions(one: HostMachines, more: str) -> None:
    with shop(one, "samelarge" if more else "same", more) as app:
        starts = app.starts()
        assert "unchanged" in elsewhere(app) and "unchanged" in on_linux(app) and app.starts() == starts

        elsewhere(app, "echo b | tee token conf/key data/file >data/sub/new; chown 1000:1000 data/sub/new")
        assert app.sh("web", "cat /run/secrets/token /conf/key /data/file; touch /data/sub/new /data/own").split() == ["b"] * 3
        assert rights(app, "/run/secrets/token /conf/key /data/file /data/sub/new") == ["1000:1000:600"] * 2 + ["1000:1000:664", "1000:1000:644"]
        starts = app.starts()
        assert "unchanged" in on_linux(app) and "unchanged" in elsewhere(app) and app.starts() == starts

        on_linux(app, "chown -R 33 data")
        assert rights(app, "/data /data/file") == ["33:1000:775", "33:1000:664"]
        elsewhere(app, "echo c >data/file")
        assert "unchanged" in on_linux(app) and rights(app, "/data/file") == ["33:1000:664"]


@SIZES
def test_a_real_change_of_mode_counts(one: HostMachines, more: str) -> None:
    with shop(one, "modelarge" if more else "mode", more) as app:
        elsewhere(app, "chmod +x data/sub/run conf/page")
        assert rights(app, "/data/sub/run /conf/page") == ["1000:1000:775", f"{'1000:1000' if more else '0:0'}:755"]
        elsewhere(app, "chmod 600 conf/page")
        assert rights(app, "/conf/page")[0].endswith(":600")
        assert "unchanged" in on_linux(app)


def test_a_checkout_says_which_owners_it_has_not_brought(one: HostMachines) -> None:
    with shop(one, "said", "") as app:
        on_linux(app, "chown -R 33 data")
        elsewhere(app, "echo b >token")
        said = on_linux(app, "chown -R 1000 data")
        assert "unchanged" in said and "If it needs yours, add --recreate" in said, said
        on_linux(app, "true", "--recreate")
        assert rights(app, "/data") == ["1000:1000:775"]
