"""Neither a symbolic link in an application's files nor a label of its image leads out of the application; on a local machine."""
import os
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

OUTSIDE = "/srv/outside"
REFUSAL = "a symbolic link leads out of the application's folder"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("links"), 1) as machines:
        prepare(machines).sh("m1", f"mkdir -p {OUTSIDE}; echo host >{OUTSIDE}/note")
        yield machines


def outside(one: Machines) -> str:
    return one.sh("m1", f"cd {OUTSIDE}; grep -r . .; ls")


def test_a_link_in_the_project_mounts_and_makes_nothing_on_the_host(one: Machines) -> None:
    before = outside(one)
    with Application(one, "sent", {"web": service(volumes=["./data:/data", "./data/link/new:/new"])}) as app:
        one.sh("m1", f"mkdir -p {app.folder}/data; ln -s {OUTSIDE} {app.folder}/data/link")
        done = app.try_deploy()
        assert done.returncode != 0 and REFUSAL in done.stdout + done.stderr, done.stdout + done.stderr
    assert outside(one) == before


def test_a_link_that_a_container_makes_counts_only_inside_the_folder(one: Machines) -> None:
    def relink(target: str) -> None:
        app.sh("maker", f"rm -rf /data/sub; ln -s {target} /data/sub")

    with Application(one, "made", {"maker": service(volumes=["./data:/data"]), "user": service(volumes=["./data/sub:/sub"])}) as app:
        app.write("data/sub/note", "first")
        app.write("data/other/note", "second")
        app.deploy()
        found = app.inspect("user.1")
        assert found["Mounts"][0]["Source"].endswith("/made.folder/_data/project/data/sub")
        relink("../data/other")
        one.sh("m1", "docker restart made.user.1")
        assert one.init("m1", "POST", "units/faering-containers.service/restart")[0] == 200
        wait_for("the engine is back", lambda: one.run("m1", "docker", "cp", "made.user.1:/sub/note", "-").returncode == 0)
        assert one.sh("m1", "docker exec made.user.1 cat /sub/note").strip() == "second"
        one.sh("m1", "docker stop made.user.1")
        assert one.sh("m1", "docker cp made.user.1:/sub/note - | tar -xO").strip() == "second"
        for target in (OUTSIDE, "../" * 12 + OUTSIDE, "../.."):
            relink(target)
            assert REFUSAL in one.run("m1", "docker", "start", "made.user.1").stderr
            assert one.run("m1", "docker", "cp", "made.user.1:/sub/note", "-").returncode != 0
        relink("other")
        one.sh("m1", "docker start made.user.1")
        assert app.inspect("user.1")["Id"] == found["Id"]
    wait_for("the mount points are gone", lambda: not one.sh("m1", "ls /run/faering/containers/binds"))


def test_bundles_subpaths_and_seeds_follow_no_link_to_the_host(one: Machines) -> None:
    before = outside(one)
    web = service(volumes=["./data:/data", "rows:/rows", "./link:/bundled:ro"])
    with Application(one, "rest", {"web": web}, volumes={"rows": {}}) as app:
        app.write("data/sub/note", "first")
        app.write("data/file", "first")
        app.write("real/note", "sent")
        one.sh("m1", f"ln -s {app.folder}/real {app.folder}/link")
        app.deploy()
        app.write("real/note", "only on the host")
        assert app.sh("web", "cat /bundled/note") == "sent"
        app.sh("web", f"rm -r /data/*; ln -s {OUTSIDE} /data/sub; ln -s {OUTSIDE}/note /data/file; ln -s {OUTSIDE} /rows/part")
        for name in ("sub/note", "sub/new", "file"):
            app.write(f"data/{name}", "second")
        app.deploy()
        assert outside(one) == before
        done = one.run("m1", "docker", "run", "--rm", "--mount", "src=rest.volume.rows,dst=/part,volume-subpath=part", "bb", "cat", "/part/note")
        assert "cannot access path" in done.stderr, done.stdout + done.stderr


def test_labels_of_an_image_do_not_say_whose_a_container_is(one: Machines) -> None:
    labels = "faering.name=victim faering.client=1.1 faering.application=victim com.docker.compose.config-hash=1 kept=1"
    with Application(one, "marked", {"web": service(build=".", image="marked")}) as app:
        app.write("Dockerfile", f"FROM bb\nLABEL {labels}\n")
        app.deploy()
        found = app.inspect("web.1")["Config"]["Labels"]
        assert [label for label in labels.split() if label in {f"{name}={value}" for name, value in found.items()}] == ["kept=1"]
        assert one.run("m1", "docker", "container", "inspect", "victim").returncode != 0
        one.sh("m1", "docker create --name plain marked true")
        assert not one.sh("m1", "docker ps -aq -f label=faering.application=victim")
        one.sh("m1", "docker rm plain")
