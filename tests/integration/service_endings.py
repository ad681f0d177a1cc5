"""Tests that a service has ended exactly when its container has. test_hosts_endings.py runs them with this machine's systemd,
and tests/full/test_debian13_endings.py with that of Debian 13. Each gives them the fixture `host`."""
import json
import subprocess

import pytest
from applications import BUSYBOX, IDLE, service
from hosts import Host, wait_until

ENGINE = "faering-containers.service"
DEPLOY_SECONDS = 180


def prepare(host: Host) -> Host:
    host.ok("faering", "cluster", "init")
    host.sh(BUSYBOX)
    return host


def is_running(host: Host, mark: str) -> bool:
    """Whether a process has set `mark` in its environment. This needs no engine."""
    return host.run("sh", "-c", f"grep -qas 'MARK={mark}' /proc/[0-9]*/environ").returncode == 0


def start_unit(host: Host, name: str, lines: str) -> None:
    host.write(f"/root/{name}.service", f"[Service]\n{lines}\n")
    host.ok("faering", "fleet", "start", f"/root/{name}.service")
    wait_until(f"the container of {name} runs", lambda: is_running(host, name))


@pytest.mark.full
def test_a_service_that_only_ends_fails_its_deploy(host: Host) -> None:
    """A new service may crash for 30 s, so the deploys run side by side."""
    def ending(status: int, restart: str) -> dict:
        return {"image": "bb", "command": ["sh", "-c", f"echo no database; exit {status}"], "restart": restart}

    projects = {"crash": {"web": ending(1, "unless-stopped")},
                "quiet": {"web": ending(0, "always") | {"ports": ["8080:80"]}},
                "awaited": {"db": ending(1, "on-failure") | {"healthcheck": {"test": ["CMD", "false"]}},
                            "web": service(depends_on={"db": {"condition": "service_healthy"}})},
                "finished": {"web": ending(0, "on-failure")}}
    deploys = {}
    for name, services in projects.items():
        host.write(f"/root/{name}/compose.yaml", json.dumps({"services": services}))
        command = host.command("faering", "deploy", "--yes", f"/root/{name}/compose.yaml")
        deploys[name] = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    for name, deploy in deploys.items():
        said = deploy.communicate(timeout=DEPLOY_SECONDS)[0]
        assert deploy.returncode == (0 if name == "finished" else 1), said
        assert name == "finished" or ("has failed" in said and "no database" in said), said
        host.ok("faering", "app", "remove", name, "--yes")


def test_units_stop_their_containers_while_the_engine_is_stopped(host: Host) -> None:
    idle = IDLE.replace("'", '"')
    units = {"attached": f"ExecStart=docker run -e MARK=attached bb sh -c '{idle}'"}
    for name, stop in {"stopped": "stop -t 1", "killed": "kill", "removed": "rm -f"}.items():  # sleep ignores SIGTERM as a first process
        units[name] = f"RemainAfterExit=yes\nExecStart=docker run -d --name {name} -e MARK={name} bb sleep 1d\nExecStop=docker {stop} {name}"
    for name, lines in units.items():
        start_unit(host, name, lines)
    host.sh("docker run -d --name other -e MARK=other bb sleep 1d")
    start_unit(host, "signals", f"ExecStart=docker run -e MARK=signals bb sh -c '{idle}'\nExecStop=-docker kill -s HUP other")
    host.ok("systemctl", "stop", ENGINE)
    try:
        for name in ("attached", "signals"):
            wait_until("the client has noticed it", lambda name=name: "Waiting for the engine" in host.journal(f"{name}.service"))
        assert host.run("docker", "stop", "other").returncode == 1  # a person's command does not go round the engine
        host.ok("faering", "fleet", "destroy", "signals", *units)
        wait_until("the units are gone", lambda: not host.sh("systemctl list-units --no-legend " + " ".join(f"{name}.service" for name in ("signals", *units))))
        assert [name for name in ("other", "signals", *units) if is_running(host, name)] == ["other"]
    finally:
        host.ok("systemctl", "start", ENGINE)
    assert host.sh("docker ps --format '{{.Names}}'; docker rm -f other") == "other\nother\n"


def test_a_service_stops_with_its_own_signal_while_the_engine_hangs(host: Host) -> None:
    db = service("trap 'echo clean >/rows/end; exit' INT", environment={"MARK": "hang"}, volumes=["rows:/rows"], stop_signal="SIGINT")
    host.write("/root/hang/compose.yaml", json.dumps({"services": {"db": db}, "volumes": {"rows": {}}}))
    host.ok("faering", "deploy", "--yes", "/root/hang/compose.yaml")
    engine = host.show(ENGINE, "MainPID")["MainPID"]
    host.ok("kill", "-STOP", engine)
    try:
        host.ok("systemctl", "kill", "--signal=KILL", "hang-db@1.service")  # else it would wait for the engine until its time limit
        wait_until("the unit has ended", lambda: host.show("hang-db@1.service", "ActiveState")["ActiveState"] == "failed")
        assert not is_running(host, "hang")
        assert host.read("/var/lib/faering/containers/volumes/hang_rows/_data/end") == "clean\n"
    finally:
        host.ok("kill", "-CONT", engine)
    host.ok("faering", "app", "start", "hang")
    assert is_running(host, "hang")
    host.ok("faering", "app", "remove", "hang", "--yes")
