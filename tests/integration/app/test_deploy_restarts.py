"""What restart policies do after exits, stops and kills: the same file under Docker Compose with dockerd, and under `faering deploy`."""
import json
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest
from applications import Application, prepare
from dockerd import Dockerd
from fleets import wait_for
from machines import Machines
from stock import Docker
from stores import BUILD

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.full]

# It exits once with the status in /once, and again and again while /again exists.
PROGRAM = """echo run; trap 'exit 0' TERM; until [ -s /once ] || [ -e /again ]; do sleep 0.5; done
status=$(cat /once 2>/dev/null || echo 1); rm -f /once; exit $status"""
POLICIES = {"no": {}, "always": {"restart": "always"}, "unless": {"restart": "unless-stopped"}, "twice": {"restart": "on-failure:2"},
            "policy": {"deploy": {"restart_policy": {"condition": "on-failure", "max_attempts": 1}}}}
ACTIONS = {"zero": [["exec", "sh", "-c", "echo 0 >/once"]], "three": [["exec", "sh", "-c", "echo 3 >/once"]], "stop": [["stop"]],
           "kill": [["kill"]], "restart": [["restart"]], "start": [["stop"], ["start"]], "again": [["exec", "touch", "/again"]]}
CASES = {f"{policy}{action}": (keys, steps) for policy, keys in POLICIES.items() for action, steps in ACTIONS.items()
         if action != "again" or policy not in ("always", "unless")}
SERVICES = {name: {"image": "bb", "command": ["sh", "-c", PROGRAM.replace("$", "$$")], "container_name": name, "network_mode": "none", **keys}
            for name, (keys, _) in CASES.items()}
QUIET_SECONDS = 6


def observe(docker: Callable[..., str]) -> dict[str, tuple[str, int]]:
    """The state of each container, and the number of its runs."""
    for name, (_, steps) in CASES.items():
        for verb, *words in steps:
            docker(verb, name, *words)
    last, now = None, {}
    while last != now:
        time.sleep(QUIET_SECONDS)  # a span in which nothing may happen any more
        states = docker("inspect", "-f", "{{.State.Status}} {{.State.ExitCode}}", *CASES).splitlines()
        last, now = now, {name: (state, docker("logs", name).count("run")) for name, state in zip(CASES, states)}
    return now


def docker_with_busybox(dockerd: Dockerd, folder: Path) -> Docker:
    docker = Docker(dockerd, folder)
    docker("run", "--name", "links", "bb", "busybox", "sh", "-c", "busybox --install -s /bin 2>/dev/null; true")
    docker("commit", "links", "bb")
    return docker


def test_restarts_are_those_of_compose(tmp_path: Path, tmp_path_factory: pytest.TempPathFactory) -> None:
    with Dockerd(tmp_path) as dockerd:
        docker = docker_with_busybox(dockerd, tmp_path)
        docker.write({"compose.yaml": json.dumps({"name": "life", "services": SERVICES})})
        docker("compose", "up", "-d")
        theirs = observe(docker)
        docker("compose", "down")
    assert theirs["alwaysstop"] == ("exited 0", 1) and theirs["twiceagain"] == ("exited 1", 3)
    with Machines(tmp_path_factory.mktemp("life"), 1) as machines, Application(prepare(machines), "life", SERVICES) as app:
        app.deploy()
        ours = observe(lambda *words: machines.run("m1", "docker", *words).stdout)
    assert ours == theirs


def test_the_client_of_a_unit_follows_a_container_of_dockerd(tmp_path: Path) -> None:
    plan = {"format": 1, "application": "shop", "service": "db", "image": {"tag": "bb:latest"},
            "create": {"Image": "bb:latest", "Cmd": ["sh", "-c", PROGRAM], "Labels": {"faering.application": "shop"}}}
    (tmp_path / "container.json").write_text(json.dumps(plan))
    with Dockerd(tmp_path) as dockerd:
        docker = docker_with_busybox(dockerd, tmp_path)
        with subprocess.Popen([BUILD / "src/cli/faering", "containers", "run", "--name", "shop.db.1", "--from", tmp_path / "container.json"],
                              env={"INVOCATION_ID": "1", "DOCKER_HOST": f"unix://{dockerd.socket}"}, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, text=True) as client:
            try:
                assert client.stdout.readline() == "run\n"
                for verb in ("stop", "kill"):
                    docker(verb, "shop.db.1")
                    wait_for("the client has noted it", (tmp_path / ".stopped").exists)
                    docker("start", "shop.db.1")
                    wait_for("the client follows again", lambda: not (tmp_path / ".stopped").exists())
                docker("restart", "shop.db.1")
                docker("exec", "shop.db.1", "sh", "-c", "echo 3 >/once")
                assert client.wait(timeout=60) == 3
            finally:
                client.kill()
