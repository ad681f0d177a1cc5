"""Faering's own docker command: networks, volumes, and what run says of them."""
import json
import os
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from engines import Engine
from hosts import wait_until
from stores import BUILD

Docker = Callable[..., subprocess.CompletedProcess]


@pytest.fixture(name="docker", scope="module")
def make_docker(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Docker]:
    folder = tmp_path_factory.mktemp("engine")
    (folder / "docker").symlink_to(BUILD / "src/cli/faering")
    with Engine(folder) as engine:
        def run(*arguments: str) -> subprocess.CompletedProcess:
            return subprocess.run([folder / "docker", *arguments], capture_output=True, text=True, timeout=30, check=False,
                                  env={**os.environ, "DOCKER_HOST": f"unix://{engine.socket}"})
        yield run


def test_networks_and_volumes_are_made_shown_and_removed(docker: Docker):
    assert len(docker("network", "create", "--subnet", "172.30.5.0/24", "--label", "a=b", "net").stdout) == 65
    assert docker("volume", "create", "--label", "a=b", "vol").stdout == "vol\n"
    assert "net       bridge    local" in docker("network", "ls").stdout and docker("volume", "ls", "-q").stdout == "vol\n"
    network, = json.loads(docker("network", "inspect", "net").stdout)
    assert network["Labels"] == {"a": "b"} and network["IPAM"]["Config"][0]["Subnet"] == "172.30.5.0/24"
    assert docker("run", "-d", "--name", "web", "--network", "net", "--network-alias", "www", "--ip", "172.30.5.77", "-v", "vol:/vol",
                  "--health-cmd", "true", "--health-interval", "100ms", "bb", "sleep", "1000").returncode == 0
    assert "172.30.5.77" in docker("run", "--rm", "--network", "net", "bb", "busybox", "nslookup", "-type=a", "www").stdout
    assert "active endpoints" in docker("network", "rm", "net").stderr
    assert docker("network", "create", "other").returncode == docker("network", "connect", "--alias", "tee", "other", "web").returncode == 0
    assert docker("network", "disconnect", "other", "web").returncode == 0
    wait_until("it is healthy", lambda: "(healthy)" in docker("ps").stdout)
    assert docker("pause", "web").stdout == "web\n" and "(Paused)" in docker("ps").stdout
    assert docker("unpause", "web").returncode == docker("rm", "-f", "web").returncode == 0
    assert set(docker("network", "prune", "-f").stdout.split()) == {"Deleted", "Networks:", "net", "other"}
    assert "vol" not in docker("volume", "prune", "-f").stdout and "Deleted Volumes:\nvol\n" in docker("volume", "prune", "-af").stdout
    assert docker("network", "frob").returncode == 1 and docker("network", "create").returncode == 1


def test_run_gives_the_engine_a_profile_and_log_options(docker: Docker, tmp_path: Path):
    profile = tmp_path / "profile.json"
    profile.write_text(json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [{"names": ["mkdir", "mkdirat"], "action": "SCMP_ACT_ERRNO"}]}))
    command = ("bb", "sh", "-c", "mkdir /x 2>/dev/null; echo $?")
    assert docker("run", "--rm", "--security-opt", f"seccomp={profile}", *command).stdout == "1\n"
    # units of old name what there is not; they go on
    done = docker("run", "--name", "logged", "--log-driver", "fluentd", "--log-opt", "other=x", *command)
    assert done.stdout == "0\n" and "unknown log driver fluentd" in done.stderr
    docker("rm", "logged")
    docker("run", "--name", "logged", "--log-opt", "max-size=1m", "--log-opt", "other=x", *command)
    assert json.loads(docker("inspect", "logged").stdout)[0]["HostConfig"]["LogConfig"]["Config"] == {"max-size": "1m"}
    docker("rm", "logged")


def test_files_are_copied_both_ways_and_become_an_image(docker: Docker, tmp_path: Path):
    (tmp_path / "in").mkdir()
    (tmp_path / "in/file").write_text("word\n")
    docker("run", "-d", "--name", "web", "bb", "sleep", "1000")
    assert docker("cp", str(tmp_path / "in"), "web:/etc").returncode == docker("cp", f"{tmp_path}/in/.", "web:/").returncode == 0
    assert docker("diff", "web").stdout == "C /etc\nA /etc/in\nA /etc/in/file\nA /file\n"
    assert docker("cp", "web:/etc/in", str(tmp_path / "out")).returncode == docker("cp", "web:/file", str(tmp_path)).returncode == 0
    assert (tmp_path / "out/file").read_text() == (tmp_path / "file").read_text() == "word\n"
    assert docker("cp", str(tmp_path / "file"), "web:/nosuch/").returncode == docker("cp", "a", "b").returncode == 1
    assert docker("commit", "-m", "why", "web", "changed:1").returncode == 0
    assert docker("history", "--format", "{{.Comment}}", "changed:1").stdout == "why\nImported from -\n"
    assert docker("export", "-o", str(tmp_path / "tar"), "web").returncode == 0 and (tmp_path / "tar").stat().st_size > 1_000_000
    assert docker("update", "--memory", "64m", "web").stdout == "web\n"
    form = '{{.HostConfig.Memory}}{{range .NetworkSettings.Networks}} {{.IPPrefixLen}}{{end}}'
    assert docker("inspect", "-f", form, "web").stdout == "67108864 16\n"
    wait_until("its command runs", lambda: docker("top", "web", "-o", "pid,args").stdout.endswith("sleep 1000\n"))
    assert docker("stats", "--no-stream", "--format", "{{.Name}} {{.PIDs}}").stdout == "web 1\n"
    assert docker("ps", "--format", "table {{.Names}}\\t{{.Image}}").stdout == "NAMES     IMAGE\nweb       bb\n"
    assert "container update" in docker("events", "--since", "1m", "--until", "0s").stdout
    assert docker("container", "rm", "-f", "web").stdout == "web\n"
    assert "changed:1" in docker("image", "rm", "changed:1").stdout and "Total reclaimed" in docker("image", "prune", "-f").stdout


def test_build_sends_what_is_not_ignored(docker: Docker, tmp_path: Path):
    for name, text in {".dockerignore": "id\n*.log\n!keep.log\nDockerfile\nsub/*\n!sub/in\n", "a.log": "", "keep.log": "", "sub/in": "", "sub/out": "",
                       "Dockerfile": "FROM bb\nARG A\nCOPY . /c\nRUN find /c -type f && echo arg $A\n"}.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    done = docker("build", "-t", "built", "--build-arg", "A=b", "--iidfile", str(tmp_path / "id"), str(tmp_path))
    assert done.returncode == 0, done.stderr
    assert {word for word in done.stdout.split() if word.startswith("/c/")} == {"/c/.dockerignore", "/c/keep.log", "/c/sub/in"}
    assert "arg b" in done.stdout and docker("build", "-q", "--build-arg", "A=b", str(tmp_path)).stdout.strip() == (tmp_path / "id").read_text()
    (tmp_path / "other").write_text("FROM bb\nRUN exit 7\n")
    done = docker("build", "--force-rm", "-f", str(tmp_path / "other"), str(tmp_path / "sub"))
    assert done.returncode == 7 and "returned a non-zero code: 7" in done.stderr


def test_an_archive_that_cannot_be_read_is_not_sent_as_an_empty_one(docker: Docker, tmp_path: Path):
    for words in (("load", "--input", str(tmp_path)), ("import", str(tmp_path), "unread")):
        done = docker(*words)
        assert done.returncode == 1 and "cannot read the archive: Is a directory" in done.stderr
    assert "unread" not in docker("images").stdout
