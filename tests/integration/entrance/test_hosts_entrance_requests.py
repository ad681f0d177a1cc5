"""A server without a handler for SIGTERM loses no request when fleet stops it. The visitors come through the entrances of all hosts."""
import contextlib
import subprocess
import sysconfig
from collections.abc import Iterator
from pathlib import Path

import pytest
import slow_site
from applications import Application, prepare
from caddy import install_newer_haproxy
from fleets import wait_for
from host_machines import HostMachines, form_cluster, host_machines
from hosts import Hosts, needs_hosts, run
from probes import PYTHON, pack
from released_build import LAST_RELEASE, build_release
from stores import BUILD

pytestmark = needs_hosts

SCRIPT = Path(slow_site.__file__)
LONG = 4  # seconds of a request. It outlasts the two seconds that any withdrawn instance gets
BOUND_NOTE = "has not reported the end of its requests"
STATES = "faering store ls --recursive /_coreos.com/fleet/states | grep orphan-web@1 | xargs -n1 faering store get"
SOCKET = ["-H", "Connection: upgrade", "-H", "Upgrade: websocket", "-H", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ=="]


def equip(machines: HostMachines, folder: Path) -> HostMachines:
    library = Path(sysconfig.get_path("stdlib"))
    needed = [*library.glob("*.py"), library / "collections", library / "encodings"]
    image = pack(folder / "image.tar", PYTHON, more={"/site.py": SCRIPT, **{str(path): path for path in needed}})
    with image.open("rb") as archive:
        subprocess.run(prepare(machines).command("exec", "m1", "--", "docker", "import", "-", "site"), stdin=archive, check=True, capture_output=True)
    machines.write("m1", "/root/visitors.py", SCRIPT.read_text())
    return machines


@pytest.fixture(scope="module", name="machines", params=["installed", pytest.param("3.0", marks=pytest.mark.full)])
def machines_fixture(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    folder = tmp_path_factory.mktemp("requests")
    with host_machines(folder, 2) as machines:
        for name in machines.names if request.param == "3.0" else []:
            install_newer_haproxy(machines, name)
        yield equip(machines, folder)


def web(**keys: object) -> dict:
    """Under an init process, SIGTERM ends the server at once."""
    return {"image": "site", "command": [str(PYTHON), "-S", "/site.py", "serve"], "init": True, "environment": {"RELEASE": "1"}, **keys}


def curl(app: Application, at: str, url: str, *options: str) -> list[str]:
    return app.machines.command("exec", "m1", "--", "curl", "-sk", "-m", "100", "--connect-to", f"::{app.machines.address(at)}:", *options, url)


def fetch(app: Application, at: str, url: str) -> str:
    return subprocess.run(curl(app, at, url), capture_output=True, text=True, check=False).stdout


def publish(app: Application, *options: str) -> None:
    app.deploy("--publish", f"web:80={app.name}.test", *options)
    for name in app.machines.names:
        wait_for(f"{name} serves", lambda name=name: fetch(app, name, f"https://{app.name}.test/0") == "1")


def release(app: Application, number: int, *options: str) -> str:
    app.services["web"]["environment"]["RELEASE"] = str(number)
    return app.deploy(*options)


def count_begun(app: Application, path: str) -> int:
    return app.machines.sh(app.places()[0], f"docker logs {app.name}.web.1").count(f"begun {path}\n")


def fleet_log(app: Application) -> str:
    lines = "".join(app.machines.sh(name, "journalctl -u faering-fleet -o cat") for name in app.machines.names).splitlines()
    return "\n".join(line for line in lines if f"{app.name}-web@" in line)


@contextlib.contextmanager
def visitors(app: Application, *forms: str) -> Iterator[set[str]]:
    """Each form is a URL with {} for the machine. Afterwards, the set has the releases that have answered, and all that was lost."""
    urls = [form.format(app.machines.address(name)) for form in forms or [f"https://{app.name}.test@{{}}/{LONG}"] for name in app.machines.names]
    outcomes: set[str] = set()
    before = count_begun(app, f"/{LONG}")
    with subprocess.Popen(app.machines.command("exec", "m1", "--", str(PYTHON), "/root/visitors.py", "visit", *urls),
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            wait_for("the visitors have come", lambda: count_begun(app, f"/{LONG}") > before)
            yield outcomes
        finally:
            outcomes.update(process.communicate()[0].splitlines())


@contextlib.contextmanager
def open_request(app: Application, at: str, path: str, *options: str) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(curl(app, at, f"https://{app.name}.test{path}", *options), stdout=subprocess.PIPE, text=True) as process:
        try:
            wait_for("the request has begun", lambda: count_begun(app, path))
            yield process
        finally:
            process.kill()


def drain(app: Application, machine: str) -> None:
    try:
        app.machines.sh("m1", f"faering machine drain {machine}")
    finally:
        app.machines.sh("m1", f"faering machine uncordon {machine}")


@pytest.mark.full
def test_running_units_wait_after_an_upgrade_and_the_last_release_is_not_waited_for(tmp_path: Path) -> None:
    """It comes first, because a process can have only one set of hosts at a time."""
    def install(build: Path, *numbers: int) -> None:
        for host in (hosts[number - 1] for number in numbers):
            run(*hosts.inside("meson", "install", "-C", str(build), "--no-rebuild", "--quiet", "--destdir", f"{host.disk}/root"))
            if host.leader:
                host.sh("systemctl daemon-reload; systemctl restart faering-containers faering-fleet")

    def await_script(machine: str, has_it: bool) -> None:
        wait_for("HAProxy has reloaded", lambda: ("await.lua" in app.machines.sh(machine, "ls /run/faering/entrance/current/")) == has_it)

    with Hosts(tmp_path, 2) as hosts:
        install(build_release(LAST_RELEASE), 1, 2)
        app = Application(equip(form_cluster(hosts), tmp_path), "kept", {"web": web(**{"x-faering": {"machines": ["m1"]}})})
        publish(app)
        starts = app.starts()
        install(BUILD, 1, 2)
        for name in app.machines.names:
            await_script(name, True)
        assert "unchanged" in app.deploy() and app.starts() == starts
        with visitors(app) as outcomes:
            app.app("restart")
        assert outcomes == {"1"}

        install(build_release(LAST_RELEASE), 2)
        await_script("m2", False)
        release(app, 2)
        wait_for("m2 serves", lambda: fetch(app, "m2", "https://kept.test/0") == "2")
        assert BOUND_NOTE not in fleet_log(app)


def test_one_instance_that_stops_first_loses_no_request(machines: HostMachines) -> None:
    """The server begins to listen only after HAProxy would have given up. The second deploy also reloads HAProxy."""
    with Application(machines, "single", {"web": web()}) as app:
        app.services["web"]["environment"]["STARTUP"] = "4"
        publish(app, "--publish", "web:80=:2222")
        with visitors(app, f"https://single.test@{{}}/{LONG}", f"http://single.test@{{}}:2222/{LONG}") as outcomes:
            release(app, 2)
        assert outcomes == {"1", "2"}
        with visitors(app) as outcomes:
            release(app, 3, "--publish", "web:80=other.test")
            drain(app, app.home())
        assert outcomes == {"2", "3"}
        assert BOUND_NOTE not in fleet_log(app)


@pytest.mark.variant
def test_no_request_is_lost_by_starting_first_a_rollback_a_restart_or_scaling(machines: HostMachines) -> None:
    with Application(machines, "first", {"web": web(deploy={"update_config": {"order": "start-first"}})}) as app:
        publish(app)
        with visitors(app) as outcomes:
            release(app, 2)
            app.app("rollback", "--yes")
            app.app("restart")
            app.app("scale", "web=2")
            drain(app, app.places()[0])
            app.app("scale", "web=1")
        assert outcomes == {"1", "2"}
        assert BOUND_NOTE not in fleet_log(app)


@pytest.mark.variant
def test_a_service_with_data_loses_no_request_when_that_moves(machines: HostMachines) -> None:
    with Application(machines, "data", {"web": web(volumes=["files:/files"])}, volumes={"files": {}}) as app:
        publish(app)
        (other,) = set(machines.names) - {app.home()}
        with visitors(app) as outcomes:
            machines.sh("m1", f"faering volume move data_files {other} --yes")
        assert (outcomes, app.home()) == ({"1"}, other)


@pytest.mark.variant
def test_a_stop_waits_for_a_request_in_an_old_worker_but_not_for_a_websocket(machines: HostMachines) -> None:
    with Application(machines, "old", {"web": web(stop_grace_period="1m")}) as app:
        publish(app)
        (other,) = set(machines.names) - {app.home()}
        with open_request(app, other, "/socket", "--http1.1", *SOCKET) as socket, open_request(app, other, "/12") as slow:
            machines.sh("m1", "faering entrance redirect www.old.test old.test")
            wait_for("HAProxy has reloaded", lambda: machines.sh(other, "pgrep -fc 'haprox[y] '") == "3\n")
            assert slow.poll() is None and socket.poll() is None
            app.app("stop")
            assert slow.communicate()[0] == "1"
        assert BOUND_NOTE not in fleet_log(app) + machines.sh("m1", "faering events old")
        assert "no instance of its service answers" in fetch(app, other, "https://old.test/0")


@pytest.mark.variant
def test_an_endless_request_is_cut_at_the_bound(machines: HostMachines) -> None:
    with Application(machines, "endless", {"web": web(stop_grace_period="1s")}) as app:
        publish(app)
        with open_request(app, "m2", "/1000"):
            said = release(app, 2)
        reason = f"the entrance on m2 {BOUND_NOTE} after 11 s. A longer stop_grace_period gives them more time"
        assert said.count(reason) == 1 and "warning: web of endless was stopped with open requests" in said, said
        assert BOUND_NOTE in fleet_log(app)
        with open_request(app, "m2", "/1001"):
            drain(app, app.home())
        wait_for("the events have both", lambda: machines.sh("m1", "faering events endless"), lambda events: events.count(reason) == 2)


@pytest.mark.variant
def test_a_deploy_goes_on_if_an_entrance_dies_during_the_wait(machines: HostMachines) -> None:
    """m2 does not vote. The bound is so long that only the end of its registration can let the deploy go on in time."""
    with Application(machines, "orphan", {"web": web(stop_grace_period="10m", **{"x-faering": {"machines": ["m1"]}})}) as app:
        publish(app)
        app.services["web"]["environment"]["RELEASE"] = "2"
        with open_request(app, "m2", "/1000"), subprocess.Popen(app.command(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as deploy:
            try:
                wait_for("the instance asks the entrances", lambda: machines.sh("m1", STATES), lambda states: '"question"' in states)
                machines.ok("down", "--plug", "m2")
                said = deploy.communicate(timeout=300)[0]
            finally:
                deploy.kill()
        machines.up("m2")
        assert deploy.returncode == 0, said
        assert BOUND_NOTE not in fleet_log(app)
        for name in machines.names:
            wait_for(f"{name} serves", lambda name=name: fetch(app, name, "https://orphan.test/0") == "2")
