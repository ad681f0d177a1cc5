"""The reader of Compose files against Docker Compose: the same model, and the same containers.

Debian 13's Compose is the default. FAERING_COMPOSE names the program of Compose 5, which decides where the two differ, and is compared
on more forms. FAERING_COMPOSE_FILES names a file with the paths of other people's Compose files, one on each line.
"""
import json
import os
import re
import subprocess
from pathlib import Path

import pytest
from compose_projects import CASES, NEWEST, Generator, Project, comparable, compose_program, differences, written_cases
from engines import Engine
from stock import RUN_SECONDS, Docker
from stores import BUILD

READER = str(BUILD / "tests/integration/compose-model")


def run(command: list[str], project: Project, folder: Path) -> subprocess.CompletedProcess:
    here = folder / project.directory
    checked = {name: value for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")}
    return subprocess.run(command, cwd=here, env={"HOME": "/home/user", "PWD": str(here), **checked, **project.environment},
                          capture_output=True, text=True, timeout=RUN_SECONDS, check=False)


def printed(value: object, top: bool = True) -> object:
    """Compose prints x- keys only at the top. Version 2 prints the default of create_host_path."""
    if isinstance(value, list):
        return [printed(item, False) for item in value]
    if not isinstance(value, dict):
        return value
    return {key: printed(item, False) for key, item in value.items()
            if (top or not key.startswith("x-")) and (key, item) != ("create_host_path", True)}


def their_model(project: Project, folder: Path) -> object:
    done = run([compose_program(), *project.arguments, "config", "--format", "json"], project, folder)
    return printed(json.loads(done.stdout.replace("$$", "$").replace(str(folder), "/project"))) if done.returncode == 0 else None


def read(project: Project, folder: Path) -> tuple[object, dict]:
    """Our model, or None, and all that the reader printed."""
    done = run([READER, *project.arguments], project, folder)
    assert done.returncode in (0, 1), done.stderr
    if done.returncode == 1:
        return None, {"warnings": [], "refused": done.stderr.strip().replace(str(folder), "/project")}
    result = json.loads(done.stdout.replace(str(folder), "/project"))
    return printed(result["model"]), result


def record(case: Project, parts: dict[str, str]) -> None:
    before, text, after = re.split(rf"^(==== {re.escape(case.name)}\n(?:(?!==== ).*\n)*)", CASES.read_text(), flags=re.M)
    text = re.split(r"^== (?:MODEL|SAYS)\n", text, flags=re.M)[0] + "".join(f"== {key}\n{part}\n" for key, part in parts.items() if part)
    CASES.write_text(before + text + after)
    case.expected.update(parts)


@pytest.mark.parametrize("case", written_cases(), ids=lambda case: case.name)
def test_a_written_project(case: Project, tmp_path: Path):
    folder = tmp_path / "project"
    case.write(folder)
    model, result = read(case, folder)
    says = "\n".join([*result["warnings"], result.get("refused", "")]).strip()
    if NEWEST:
        theirs = their_model(case, folder)
        if os.environ.get("FAERING_RECORD"):
            record(case, {"MODEL": json.dumps(theirs, sort_keys=True) if theirs else "", "SAYS": says})
        assert theirs == json.loads(case.expected.get("MODEL") or "null")
    if "DIFFERS" in case.expected:
        assert model not in (None, json.loads(case.expected.get("MODEL") or "null"))
    else:
        assert model == json.loads(case.expected.get("MODEL") or "null")
    assert says == case.expected.get("SAYS", "")
    assert "hunter2" not in says


@pytest.mark.parametrize("seeds", [range(30), pytest.param(range(30, 300), marks=pytest.mark.full)], ids=str)
def test_generated_projects(seeds: range, tmp_path: Path):
    accepted = 0
    for seed in seeds:
        project, folder = Generator(seed, bool(NEWEST)).project(), tmp_path / str(seed) / "project"
        project.write(folder)
        model = read(project, folder)[0]
        found = differences(model, their_model(project, folder), project.name)
        assert not [line for line in found if NEWEST or ".x-common." not in line]  # version 2 prints null for an empty list there
        accepted += model is not None
    assert accepted >= 0.9 * len(seeds)


if "FAERING_COMPOSE_FILES" in os.environ:
    def test_the_files_of_other_people():
        """With -s it prints the counts and each refusal."""
        accepted, refused = 0, 0
        for path in map(Path, Path(os.environ["FAERING_COMPOSE_FILES"]).read_text().splitlines()):
            project = Project(str(path), {}, ["-f", path.name])
            model, result = read(project, path.parent)
            assert not differences(model, their_model(project, path.parent), project.name)
            accepted += model is not None
            if "refused" in result:
                refused += model is not None
                print(f"{path.parent}/{result['refused']}" + ("" if model else " (Compose refuses it, too)"))
        print(f"{accepted} equal models, of which {refused} are refused for the engine")
        assert refused <= 0.03 * accepted


OPTIONS = """
name: app
services:
  plain: {image: bb, command: sh}
  many:
    image: bb
    container_name: own-name
    command: sh -c "echo $$A"
    entrypoint: []
    environment: {B: "two\\nlines", A: 1, UNSET: null}
    labels: {a: b}
    annotations: {c: d}
    hostname: host
    domainname: example.test
    user: "1:2"
    group_add: [3, "4"]
    working_dir: /tmp
    init: true
    tty: true
    stdin_open: true
    read_only: true
    cap_add: [NET_ADMIN]
    cap_drop: [cap_mknod]
    security_opt: ["no-new-privileges:true", "seccomp=profile.json", "label:disable"]
    sysctls: {net.core.somaxconn: 512}
    ulimits: {nofile: {soft: 100, hard: 200}, nproc: 300}
    devices: ["/dev/null:/dev/other:rw"]
    device_cgroup_rules: ["c 1:3 mr"]
    dns: 192.0.2.1
    dns_opt: [use-vc]
    dns_search: example.test
    extra_hosts: ["a:192.0.2.2", "b=host-gateway"]
    expose: [7000/tcp, 7001/udp]
    ports: ["127.0.0.1:8080:80", "8081:80", "53/udp", "9000-9001:90-91"]
    cpus: 0.7
    cpu_shares: 256
    cpuset: "0"
    mem_limit: 64m
    memswap_limit: 128m
    mem_reservation: 32m
    shm_size: 8m
    pids_limit: 50
    oom_score_adj: 100
    cgroup: private
    ipc: shareable
    stop_signal: SIGINT
    stop_grace_period: 1m30.9s
    healthcheck: {test: "true", interval: 1.5s, timeout: 2s, retries: 4, start_period: 1m, start_interval: 1s}
    logging: {driver: json-file, options: {max-size: 1m, max-file: 2}}
    tmpfs: [/run, "/t:size=1m"]
    volumes:
      - data:/data:ro
      - ./folder:/folder
      - {type: volume, source: data, target: /bare, volume: {nocopy: true}}
      - {type: tmpfs, target: /memory, tmpfs: {size: 1m, mode: 0o700}}
    networks:
      back: {aliases: [other], ipv4_address: 10.99.0.9}
      front: {priority: 1, mac_address: "02:42:ac:11:00:09"}
  sharing:
    image: bb
    entrypoint: sh
    network_mode: service:many
    ipc: service:many
    pid: container:own-name
    volumes_from: [plain]
    healthcheck: {disable: true}
    deploy: {resources: {limits: {cpus: "0.25", memory: 32m, pids: 9}, reservations: {memory: 16m}}}
  alone: {image: bb, command: sh, network_mode: none, privileged: true, uts: host, cpu_period: 50000, cpu_quota: 25000}
networks:
  front: {labels: {e: f}, driver_opts: {com.docker.network.driver.mtu: 1400}, ipam: {config: [{subnet: 10.98.0.0/24}]}}
  back: {internal: true, attachable: true, driver: bridge, ipam: {config: [{subnet: 10.99.0.0/24, gateway: 10.99.0.2, ip_range: 10.99.0.128/25}]}}
volumes:
  data: {labels: [g=h], driver_opts: {type: tmpfs, device: tmpfs}}
"""


def inspect_all(engine: Engine) -> dict:
    containers = {row["Labels"]["com.docker.compose.service"]: engine.inspect(row["Id"]) for row in engine.json("GET", "/containers/json?all=1")}
    names = {name: service for service, found in containers.items() for name in (found["Id"], found["Id"][:12], f"app.{service}.1")}
    names["container:own-name"] = "container:many"
    result = {service: {"Config": found["Config"], "HostConfig": found["HostConfig"], "Mounts": found["Mounts"],
                        "Networks": {name: {key: endpoint.get(key) for key in ("Aliases", "IPAMConfig", "MacAddress", "Links")} | {"Used": True}
                                     for name, endpoint in found["NetworkSettings"]["Networks"].items()}} for service, found in containers.items()}
    for name in ("app_front", "app_back"):
        result[name] = engine.json("GET", f"/networks/{name}") | {"Id": "", "Created": ""}
    result["app_data"] = engine.json("GET", "/volumes/app_data") | {"CreatedAt": ""}
    return comparable(result, names)


def test_containers_equal_those_of_compose(tmp_path: Path):
    (tmp_path / "engine").mkdir()
    with Engine(tmp_path / "engine") as engine:
        docker = Docker(engine, tmp_path)
        docker.write({"compose.yaml": OPTIONS, "folder/file": "", "profile.json": '{\n  "defaultAction": "SCMP_ACT_ALLOW"\n}\n'})

        def run_compose(*words: str) -> None:
            done = engine.run("env", "-i", "-C", str(tmp_path), *(f"{name}={value}" for name, value in docker.environment.items()), compose_program(), *words)
            assert done.returncode == 0, done.stderr

        run_compose("create")
        theirs = inspect_all(engine)
        run_compose("down", "--volumes")

        ours = json.loads(run([READER], Project("options", {}), tmp_path).stdout)
        assert (ours["warnings"], ours.get("refused")) == ([], None)
        for kind in ("networks", "volumes"):
            for body in ours[kind].values():
                engine.json("POST", f"/{kind}/create", body, 201)
        for service, body in ours["services"].items():
            engine.json("POST", f"/containers/create?name=app.{service}.1", body, 201)
        found = differences(inspect_all(engine), theirs)
        assert not found, "\n".join(found)
