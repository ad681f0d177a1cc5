"""`faering deploy` takes over the volumes of real Compose, and `faering volume remove` deletes volumes; on two local machines."""
import json
import os
import pty
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import BUSYBOX, Application, prepare, service
from dockerd import Dockerd
from fleets import wait_for
from hosts import Hosts, import_image, wait_until
from laptops import as_keyholder, keyholder, prepare_ssh
from machines import FAERING, Machines
from setups import needs_ssh
from stock import Docker, program

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

FILL = """cd /rows; mkdir -p sub/empty; echo one >sub/é; ln sub/é hard; ln -s /nowhere soft; mkfifo pipe; echo two >"$(printf 'odd\\377')"
chown -R 70:71 .; chmod 4750 hard; chmod 700 .; touch -d '2001-02-03 04:05:06' hard sub ."""
LIST = "cd /rows; find . | sort | while read -r name; do stat -c '%N %F %u:%g %a %h %Y' \"$name\"; done | od -c; cat hard"


@pytest.fixture(scope="module", name="pair")
def pair_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("volumes"), 2) as machines:
        prepare(machines).sh("m2", BUSYBOX)
        for name in machines.names:
            machines.sh(name, "printf 'FROM bb\\nVOLUME /own\\n' | docker build -q -t keeper -")
            # A machine does not see a clone in the host's /tmp or /var.
            shutil.copy(program("cli-plugins/docker-compose"), f"/proc/{machines.status()[name]['pid']}/root/var/docker-compose")
        yield machines


def compose(app: Application, words: str, machine: str = "m1") -> str:
    app.machines.write(machine, f"{app.folder}/compose.yaml", json.dumps(app.file))
    return app.machines.sh(machine, f"cd {app.folder}; /var/docker-compose {words}")


def refusal(done: subprocess.CompletedProcess) -> str:
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def volumes(pair: Machines) -> dict[str, str]:
    return {row["name"]: row["state"] for row in json.loads(pair.sh("m1", "faering volume list -o json"))}


def simple(pair: Machines, name: str, machine: str = "m1") -> Application:
    """Compose has run it, and has left only the volume."""
    app = Application(pair, name, {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {}})
    compose(app, "run --rm db sh -c 'echo old >/rows/note'", machine)
    compose(app, "down", machine)
    return app


def test_all_kinds_of_data_are_copied_once_and_a_removed_volume_starts_empty(pair: Machines) -> None:
    db = service(image="keeper", volumes=["rows:/rows", "void:/void", "/unnamed", "./files:/files"], **{"x-faering": {"machines": "m2"}})
    with Application(pair, "shop", {"db": db}, volumes={"rows": {}, "void": {}}) as app:
        compose(app, "up -d")
        pair.write("m1", "/srv/shop/files/fill", f"{FILL}\nfor place in own unnamed files; do echo $place >/$place/note; done")
        before = compose(app, "exec -T db sh -e /files/fill") + pair.run("m1", "docker", "exec", "shop-db-1", "sh", "-c", LIST).stdout
        attribute = "python3 -c \"import os; path = '/var/lib/faering/containers/volumes/%s/_data/hard'; %s\""
        pair.sh("m1", attribute % ("shop_rows", "os.setxattr(path, 'user.note', b'kept')"))
        assert "shop-db-1" in refusal(app.try_deploy()) and "shop-db-1" in refusal(app.try_deploy("--takeover", "none"))
        host = compose(app, "exec -T db hostname").strip()
        compose(app, "stop")
        assert "left no data" in refusal(app.try_deploy("--takeover", "m9"))
        assert "--yes" in refusal(pair.run("m1", "env", "-C", app.folder, "faering", "deploy")) and not volumes(pair)
        output = app.deploy()
        assert "has data on m1. It is copied" in output and "B) becomes shop.volume.rows on m2" in output, output
        assert app.sh("db", LIST) == before.strip() and app.sh("db", "hostname") == host
        assert app.sh("db", "cat /own/note /unnamed/note /files/note; echo new >/rows/hard").split() == ["own", "unnamed", "files"]
        assert pair.sh("m2", attribute % ("shop.volume.rows", "print(os.getxattr(path, 'user.note'))")) == "b'kept'\n"
        assert pair.sh("m1", "docker run --rm -v shop_rows:/rows bb cat /rows/hard") == "one\n"
        assert all("takeover" not in pair.sh(name, "docker ps -a; docker images") for name in pair.names)

        assert "shop-db@1.service" in refusal(pair.run("m1", "faering", "volume", "remove", "--yes", "shop.volume.rows"))
        app.app("remove", "--yes")
        assert "Compose" not in app.deploy() and app.sh("db", "hostname; cat /rows/hard") == f"{host}\nnew"
        app.app("remove", "--yes")
        pair.sh("m2", "docker create --name user -v shop.volume.rows:/rows bb true")
        assert "container user on m2" in refusal(pair.run("m1", "faering", "volume", "remove", "--yes", "shop.volume.rows"))
        pair.sh("m2", "docker rm user")
        assert "deletes volume shop.volume.rows on m2 (" in refusal(pair.run("m1", "faering", "volume", "remove", "shop.volume.rows"))
        pair.sh("m1", "faering volume remove --yes shop.volume.rows shop.volume.void")
        assert "shop.volume.rows" not in volumes(pair) and "shop.volume.rows" not in pair.sh("m2", "docker volume ls")
        assert "was removed, so it starts empty" in app.deploy() and app.sh("db", "ls /rows; cat /own/note") == "own"


def test_compose_and_an_application_never_write_to_the_same_data(pair: Machines) -> None:
    def other(mount: str, words: str = "up -d") -> subprocess.CompletedProcess:
        """Another project of Compose, with that mount."""
        named = {"rows": {"external": True, "name": "habit_rows"}, "bound": {"external": True, "name": "habit_bound"}}
        pair.write("m1", "/srv/other/compose.yaml", json.dumps({"services": {"tool": service(volumes=[mount], restart="always")}, "volumes": named}))
        return pair.run("m1", "sh", "-c", f"cd /srv/other; /var/docker-compose {words}")

    mounts = ["rows:/rows", "bound:/bound", "/srv/data/habit:/path", "/srv/media:/media:ro", "/srv/common:/common"]
    db = service(volumes=mounts, **{"x-faering": {"machines": "m1", "shared": ["/srv/common"]}})
    pair.sh("m1", "mkdir -p /srv/data/habit /srv/data/device /srv/media")
    declared = {"rows": {}, "bound": {"driver_opts": {"type": "none", "o": "bind", "device": "/srv/data/device"}}}
    with Application(pair, "habit", {"db": db}, volumes=declared) as app:
        app.deploy()
        said = refusal(pair.run("m1", "sh", "-c", f"cd {app.folder}; /var/docker-compose up -d"))
        assert "belongs to the container habit.db.1" in said and "faering app remove habit" in said
        assert "habit-db-1" not in pair.sh("m1", "docker ps -a")
        app.app("stop")
        for mount in ("rows:/x", "bound:/x", "/srv/data/device:/x", "/srv/data/habit:/x", "/srv/data/habit/inner/:/x"):
            assert "a second writer" in refusal(other(mount, "run --rm tool true")), mount
        for mount in ("rows:/x:ro", "/srv/data:/x", "/srv/data/habit2:/x", "/srv/media:/x", "/srv/common:/x"):
            assert other(mount, "run --rm tool true").returncode == 0, mount
        pair.sh("m1", "docker run --rm -l com.docker.compose.project=habit -v habit_rows:/rows bb true")

        # Without the application, Compose has the data again, and then the service is the one that must wait.
        app.app("remove", "--yes")
        assert other("rows:/x").returncode == 0
        said = refusal(app.try_deploy())
        assert '"docker stop other-tool-1"' in said and "habit.db.1" not in pair.sh("m1", "docker ps"), said
        pair.sh("m1", "docker stop other-tool-1")
        assert "a second writer" in refusal(pair.run("m1", "docker", "start", "other-tool-1"))
        assert pair.sh("m1", "docker inspect -f '{{.State.Status}}' other-tool-1") == "exited\n"
        app.app("start")
        assert app.states() == {"db.1": "running"}
    assert other("rows:/x", "down").returncode == 0
    pair.sh("m1", "/var/docker-compose -p habit down")


def test_data_on_another_machine_and_under_another_name_is_found(pair: Machines) -> None:
    db = service(volumes=["rows:/rows", "./deep/files:/files", "/srv/fixed:/fixed"])
    with Application(pair, "far", {"db": db}, volumes={"rows": {}}) as app:
        compose(app, "-p earlier up -d", "m2")
        compose(app, "-p earlier exec -T db sh -c 'for place in rows files fixed; do echo $place >/$place/note; done'", "m2")
        assert "still run on m2" in refusal(app.try_deploy("--takeover", "none"))
        compose(app, "-p earlier stop", "m2")
        output = app.deploy()
        assert "project earlier has data on m2" in output and "becomes far.volume.rows on m2" in output, output
        assert app.sh("db", "cat /rows/note /files/note /fixed/note").split() == ["rows", "files", "fixed"]
    assert "its files stay" in pair.sh("m1", "faering volume remove --yes /srv/fixed/")
    wait_for("the mark is gone", lambda: pair.sh("m2", "python3 -c \"import os; print(os.listxattr('/srv/fixed'))\"") == "[]\n")
    assert pair.sh("m2", "cat /srv/fixed/note") == "fixed\n"


def test_a_person_chooses_between_two_places_or_declines(pair: Machines) -> None:
    simple(pair, "twice", "m2")
    with simple(pair, "twice") as app:
        assert "on both m" in refusal(app.try_deploy())
        ours, theirs = pty.openpty()
        with open(ours, "wb", buffering=0) as keys, open(theirs, "wb") as terminal:
            keys.write(b"n\ny\n")
            command = pair.command("exec", "-t", "m1", "--", "env", "-C", app.folder, "faering", "deploy", "--takeover", "m2")
            assert subprocess.run(command, stdin=terminal, stdout=terminal, timeout=60, check=False).returncode == 0
        assert app.sh("db", "ls /rows") == "" and "twice_rows" not in volumes(pair)


def test_nothing_starts_on_an_interrupted_copy(pair: Machines) -> None:
    with simple(pair, "cut") as app:
        pair.sh("m1", "docker run --rm -v cut_rows:/rows bb dd if=/dev/zero of=/rows/large bs=1M count=100")
        pair.sh("m1", "cd /srv/cut; faering deploy --yes >/tmp/said & "
                      "timeout 30 sh -c 'until docker ps -a | grep -q cut.takeover.from; do :; done'; kill -9 $!")
        assert volumes(pair)["cut.volume.rows"] == "filling"
        assert "only a part of a copy" in refusal(app.try_deploy("--takeover", "none"))
        app.deploy()
        assert app.sh("db", "cat /rows/note; wc -c </rows/large").split() == ["old", str(100 << 20)]


def test_the_files_of_a_docker_that_is_gone_are_copied(pair: Machines) -> None:
    pair.write("m1", "/var/lib/docker/volumes/gone_rows/_data/note", "old")
    with Application(pair, "gone", {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {}}) as app:
        assert "has data on Docker" in app.deploy() and app.sh("db", "cat /rows/note") == "old"


def test_the_engine_reads_a_bind_that_the_user_may_not(pair: Machines) -> None:
    with Application(pair, "shut", {"db": service(volumes=["./rows:/rows"])}) as app:
        compose(app, "run --rm db sh -c 'echo old >/rows/note; chown -R 70 /rows; chmod 700 /rows'")
        deploy = ["env", "-C", app.folder, "setpriv", "--bounding-set=-dac_override,-dac_read_search", "faering", "deploy", "--yes"]
        assert "may not read all of /srv/shut/rows. Nothing was changed" in refusal(pair.run("m1", *deploy))
        compose(app, "create")
        assert "(/srv/shut/rows) becomes shut.folder" in pair.sh("m1", " ".join(deploy))
        assert app.sh("db", "cat /rows/note; stat -c '%u %a' /rows") == "old\n70 700"
        assert "unchanged" in pair.sh("m1", " ".join(deploy))


@pytest.mark.full
def test_the_volumes_of_dockerd_are_copied_while_it_runs_and_after_it_is_gone(pair: Machines, tmp_path: Path) -> None:
    app = Application(pair, "real", {"db": service(volumes=["rows:/rows", "/unnamed"])}, volumes={"rows": {}})
    app.file["name"] = "real"
    pid = pair.status()["m1"]["pid"]
    pair.sh("m1", "mkdir -p /var/lib/docker")
    with Dockerd(tmp_path) as dockerd, app:
        docker = Docker(dockerd, tmp_path)
        docker.write({"compose.yaml": json.dumps(app.file)})
        command = ["env", "-C", str(tmp_path), f"DOCKER_HOST=unix://{dockerd.socket}", f"FLEETCTL_ENDPOINT=unix:///proc/{pid}/root/run/faering/fleet.sock",
                   str(FAERING), "deploy", "--yes"]
        docker("compose", "up", "-d")
        docker("exec", "real-db-1", "sh", "-ec", f"busybox --install -s /bin 2>/dev/null || true; {FILL}; echo unnamed >/unnamed/note")
        before = docker("exec", "real-db-1", "sh", "-c", LIST)
        assert "still run on Docker" in refusal(subprocess.run(command, capture_output=True, text=True, check=False))
        docker("compose", "stop")
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == 0 and "B) becomes real.volume.rows" in done.stdout, done.stdout + done.stderr
        assert app.sh("db", LIST) == before and app.sh("db", "cat /unnamed/note") == "unnamed"
        assert "takeover" not in docker("ps", "-a") + docker("images")

        dockerd.stop()
        app.app("remove", "--yes")
        pair.sh("m1", " ".join(["faering volume remove --yes", *(name for name in volumes(pair) if name.startswith("real."))]))
        subprocess.run(["cp", "-a", dockerd.state / "volumes", dockerd.state / "containers", f"/proc/{pid}/root/var/lib/docker/"], check=True)
        app.deploy("--takeover", "docker")
        assert app.sh("db", LIST) == before and app.sh("db", "cat /unnamed/note") == "unnamed"


@pytest.mark.full
@needs_ssh[0]
@needs_ssh[1]
def test_a_user_brings_the_data_of_dockerd_from_a_laptop(tmp_path_factory: pytest.TempPathFactory) -> None:
    folder = tmp_path_factory.mktemp("docker")
    folder.chmod(0o755)
    with Dockerd(folder) as dockerd, Hosts(tmp_path_factory.mktemp("hosts"), 2, binds={"/srv/trip": folder}) as hosts:
        docker = Docker(dockerd, folder)
        docker.write({"compose.yaml": json.dumps({"name": "trip", "services": {"db": service(volumes=["rows:/rows", "./deep/shut:/shut"])},
                                                  "volumes": {"rows": {}}})})
        docker("compose", "up", "-d")
        docker("exec", "trip-db-1", "sh", "-ec", "echo rows >/rows/note; echo shut >/shut/note; chmod 700 /shut")
        docker("compose", "stop")
        dockerd.socket.chmod(0o666)
        hosts.power_on()
        one, laptop = hosts
        prepare_ssh([one], laptop)
        one.ok("faering", "cluster", "init")
        wait_until("fleet has it", lambda: one.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 1)
        import_image(one)
        keyholder(laptop, "context", "add", "prod", f"core@{one.address}")
        output = laptop.ok(*as_keyholder("DOCKER_HOST=unix:///srv/trip/engine.sock", "faering", "deploy", "--yes", "/srv/trip/compose.yaml"))
        assert "has data on Docker" in output and "becomes trip.volume.rows on h1" in output
        script = "busybox cat /rows/note /shut/note; busybox stat -c %a /shut"
        assert keyholder(laptop, "app", "exec", "trip", "db", "--", "sh", "-c", script) == "rows\nshut\n700\n"
        keyholder(laptop, "app", "remove", "trip", "--yes")
        assert "trip.folder is removed" in keyholder(laptop, "volume", "remove", "--yes", "trip.volume.rows", "trip.folder")


def test_a_volume_stays_while_its_home_is_away(pair: Machines) -> None:
    with Application(pair, "away", {"db": service(volumes=["rows:/rows"], **{"x-faering": {"machines": "m2"}})}, volumes={"rows": {}}) as app:
        app.deploy()
    assert pair.init("m2", "POST", "units/faering-fleet.service/stop")[0] == 200
    try:
        wait_for("it is away", lambda: volumes(pair)["away_rows"] == "away")
        assert "which is away" in refusal(pair.run("m1", "faering", "volume", "remove", "--yes", "away_rows"))
    finally:
        pair.init("m2", "POST", "units/faering-fleet.service/start")
    wait_for("it is back", lambda: volumes(pair)["away_rows"] != "away")


def test_an_engine_that_is_away_is_not_one_without_the_volume_or_the_bridge(pair: Machines) -> None:
    pair.sh("m2", "docker volume create heirloom; docker network create handmade")
    keeper = Application(pair, "heir", {"db": service(volumes=["heirloom:/rows"])}, volumes={"heirloom": {"external": True}})
    joiner = Application(pair, "joiner", {"web": service(**{"x-faering": {"machines": "m2"}})}, networks={"default": {"name": "handmade", "external": True}})
    with keeper, joiner:
        joiner.deploy()
        assert pair.init("m2", "POST", "units/faering-containers.service/stop")[0] == 200
        try:
            assert "engine of m2 cannot be asked for the external volume heirloom" in refusal(keeper.try_deploy())
            assert "engine of m2 cannot be asked for the network handmade" in refusal(joiner.try_deploy())
        finally:
            pair.init("m2", "POST", "units/faering-containers.service/start")
        wait_for("the engine is back", lambda: pair.sh("m2", "docker info"))
