"""Changes of single services: `deploy --only`, `--recreate` and `--no-cache`, and `app update`, on three local machines."""
import json
import os
import shutil
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines
from released_build import build_release
from stores import ROOT

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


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


def uploads(app: Application, number: int) -> list[str]:
    """What keeps the large files of that version from being pruned."""
    answer = app.machines.sh("m1", f"curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-versions/{app.name}@{number}")
    return json.loads(json.loads(answer)["records"][0]["value"])["uploads"]


@pytest.mark.variant
def test_only_leaves_the_other_services_as_they_are(three: Machines) -> None:
    services = {"web": service(depends_on=["db"]), "db": service(volumes=["rows:/rows"]), "old": service(volumes=["./large:/large:ro"]), "idle": service()}
    with Application(three, "part", services, volumes={"rows": {}}) as app:
        app.write("large/file", "")
        three.sh("m1", f"head -c 4000000 /dev/zero >{app.folder}/large/file")
        app.deploy()
        app.app("stop", "idle")
        starts = app.starts()
        for name in ("web", "db"):
            services[name]["environment"] = {"EDITION": "2"}
        del services["old"]
        services["new"] = service(image="nowhere.invalid/new")
        assert "differ from the file: db." in app.deploy("--only", "web", "--dry-run") and replaced(app, starts) == []
        output = app.deploy("--only", "web")
        assert uploads(app, 2) == uploads(app, 1) != []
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


@pytest.mark.variant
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


@pytest.mark.variant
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


@pytest.fixture(scope="module", name="registry")
def registry_fixture(three: Machines) -> str:
    """Its tags move with the file /tmp/tag of m1."""
    registry = f"{three.address('m1')}:5000"
    three.write("m1", "/root/registries.py", (ROOT / "tests/integration/registries.py").read_text())
    three.write("m1", "/root/registry.service", "[Service]\nExecStart=/usr/bin/python3 /root/registries.py 5000 /tmp\n[X-Fleet]\nMachineName=m1\n")
    for name in three.names:
        three.write(name, "/etc/docker/daemon.json", json.dumps({"insecure-registries": [registry]}))
    start_registry(three, registry)
    return registry


def start_registry(three: Machines, registry: str) -> None:
    three.sh("m1", "faering fleet start /root/registry.service")
    wait_for("it listens", lambda: three.run("m2", "curl", "-s", f"http://{registry}/v2/").returncode == 0)


def pulled(image: str, **keys: object) -> dict:
    return {"image": image, "command": ["sh", "-c", "trap 'exit 0' TERM; busybox sleep 86400 & wait"], **keys}


def check(three: Machines, *words: str) -> tuple[int, dict[str, str]]:
    done = three.run("m2", "faering", "app", "update", "--check", "--json", *words)
    return done.returncode, {f"{row['application']}.{row['service']}": row["state"] for row in json.loads(done.stdout)}


@pytest.mark.variant
def test_only_with_pull_upgrades_one_image(three: Machines, registry: str) -> None:
    three.write("m1", "/tmp/tag", "-1")
    with Application(three, "one", {"web": pulled(f"{registry}/same"), "db": pulled(f"{registry}/same")}) as app:
        app.deploy()
        three.write("m1", "/tmp/tag", "-2")
        app.deploy("--only", "web", "--pull")
        assert [app.sh(name, "cat /name") for name in ("web", "db")] == ["same-2", "same-1"]
        assert "2 services, unchanged" in app.deploy()


def test_update_rolls_out_newer_images_and_data_only_if_named(three: Machines, registry: str) -> None:
    three.write("m1", "/tmp/tag", "-1")
    three.sh("m2", f"echo secret | faering registry login http://{registry}/ --username me --password-stdin")
    done_first = {"migrate": {"condition": "service_completed_successfully"}}
    services = {"web": pulled(f"{registry}/private", volumes=["./page:/page:ro"], depends_on=done_first),
                "migrate": {"image": f"{registry}/private", "command": ["sh", "-c", "cat /name; echo"]},
                "beside": service(network_mode="service:web"),
                "nightly": {"image": f"{registry}/variants", "x-faering": {"schedule": "yearly"}},
                "db": pulled(f"{registry}/db", volumes=["rows:/rows", "./large:/large"]), "dump": pulled(f"{registry}/db"), "off": pulled(f"{registry}/off"),
                "made": service(image="made", build=".")}
    with Application(three, "up", services, volumes={"rows": {}}) as app, Application(three, "pin", {}) as pinned:
        app.write("page", "text")
        app.write("large/file", "")
        three.sh("m1", f"head -c 4000000 /dev/zero >{app.folder}/large/file")
        app.write("Dockerfile", "FROM bb\nRUN true\n")
        app.deploy()
        pinned.services["web"] = pulled(app.inspect("db.1")["Config"]["Image"])
        pinned.deploy()
        app.app("stop", "off")
        assert "No tag has a newer image" in app.app("update")

        three.write("m1", "/tmp/tag", "-2")
        starts, images = app.starts(), [three.sh(name, "docker images -qa | sort") for name in three.names]
        assert check(three) == (0, {"pin.web": "digest", "up.made": "built", "up.beside": "loaded", "up.nightly": "current",
                                    **{f"up.{name}": "newer" for name in ("web", "migrate", "db", "dump", "off")}})
        three.write("m1", "/tmp/log", "")
        assert check(three, "up", "db") == (0, {"up.db": "newer"})
        assert three.sh("m1", "grep /manifests/ /tmp/log").startswith("HEAD ")  # this registry's answer has no digest, so a GET follows
        assert [three.sh(name, "docker images -qa | sort") for name in three.names] == images
        for words, why in ((["up"], "add --yes"), (["up", "made"], "is built"), (["pin", "web"], "digest"), (["up", "nope"], "no service")):
            done = three.run("m2", "faering", "app", "update", *words)
            assert done.returncode == 1 and why in done.stderr, done.stderr
        assert replaced(app, starts) == []

        output = app.app("update", "--yes", machine="m3")
        for line in ("db has a newer image, but it has data", "dump has a newer image, but shares it with db", "off has a newer image, but it is stopped",
                     "made is left out", "up: 8 services, 3 to change", "To return to it: faering volume rewind up"):
            assert line in output, output
        assert replaced(app, starts) == ["beside.1", "migrate.1", "web.1"] and app.states()["off.1"] == "stopped"
        assert (app.sh("web", "cat /name /page"), app.sh("db", "cat /name")) == ("private-2text", "db-1")

        done = three.run("m1", "env", "-C", app.folder, "faering", "app", "update", "db", "--yes")
        assert done.returncode == 0 and "dump has shared its image" in done.stderr, done.stderr
        assert "The change begins with a copy of the volume up" in done.stdout
        assert done.stdout.index("To return to it: faering volume rewind up") < done.stdout.index("replacing")
        assert replaced(app, starts) == ["db.1"] and app.sh("db", "cat /name") == "db-2"
        assert app.sh("db", "busybox wc -c </large/file") == "4000000" and "too large" not in app.app("logs", "db")
        assert "8 services, unchanged" in app.deploy()
        app.app("rollback", "--yes")
        assert app.sh("db", "cat /name") == "db-1"

        three.sh("m1", "faering fleet destroy registry")
        try:
            assert check(three, "up", "web") == (1, {"up.web": "unknown"})
            done = three.run("m1", "faering", "app", "update", "up", "--yes")
            assert done.returncode == 1 and "it is not known whether" in done.stderr, done.stderr
        finally:
            start_registry(three, registry)


@pytest.mark.full
def test_release_0_3_0_reads_and_makes_such_versions(three: Machines, registry: str) -> None:
    shutil.copy(build_release("2f994627") / "src/cli/faering", f"/proc/{three.status()['m1']['pid']}/root/var/faering")
    three.write("m1", "/tmp/tag", "-1")
    with Application(three, "back", {"web": pulled(f"{registry}/back"), "db": service()}) as app:
        app.command()
        three.sh("m1", f"cd {app.folder}; /var/faering deploy --yes")
        three.write("m1", "/tmp/tag", "-2")
        app.app("update", "--yes")
        assert "unchanged" in app.deploy() and "unchanged" in three.sh("m1", f"cd {app.folder}; /var/faering deploy --yes")
        app.deploy("--only", "db", "--recreate")
        rows = json.loads(three.sh("m1", "/var/faering app versions back --json"))
        assert [row["changed"] for row in rows] == [[], ["web"], ["db"]]
        for number, name in ((1, "back-1"), (3, "back-2")):
            three.sh("m1", f"/var/faering app rollback back {number} --yes")
            assert app.sh("web", "cat /name") == name
