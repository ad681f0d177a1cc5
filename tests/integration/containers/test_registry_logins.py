"""Log-ins in Docker's config.json and with its helpers. With --full, the stock client takes the tests that are not marked as ours."""
import base64
import json
import os
import pty
import signal
import subprocess
import termios
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from scripted_registry import BASIC, ScriptedRegistry, demand_password, engine_with
from stock import program
from stores import BUILD
from waiting import wait_until

OURS = pytest.mark.parametrize("docker", ["ours"], indirect=True)
AUTH = BASIC.removeprefix("Basic ")
# Keeps one log-in, in the caller's directory, and needs one of the caller's variables.
HELPER = """#!/bin/sh
[ "$PROFILE" = work ] || { echo no profile; exit 1; }
case $1 in
store) cat > kept;;
erase) rm kept;;
list) sed 's/.*"ServerURL": *\\("[^"]*"\\).*/{\\1: "me"}/' kept;;
get) grep -F "\\"$(cat)\\"" kept 2>/dev/null || { echo credentials not found in native keychain; exit 1; };;
esac
"""


class Client:
    def __init__(self, engine: Engine, folder: Path, kind: str):
        self.folder, self.file = folder, folder / ".docker/config.json"
        self.file.parent.mkdir()
        (folder / "docker").symlink_to(BUILD / "src/cli/faering" if kind == "ours" else program("docker"))
        (folder / "docker-credential-test").write_text(HELPER)
        (folder / "docker-credential-test").chmod(0o755)
        (folder / "context").mkdir()
        self.environment = {"DOCKER_HOST": f"unix://{engine.socket}", "HOME": str(folder), "PATH": f"{folder}:/usr/bin:/bin", "PROFILE": "work",
                            "DOCKER_BUILDKIT": "0"}
        self.engine = engine

    def run(self, *words: str, text: str = "") -> subprocess.CompletedProcess:
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        return subprocess.run(self.engine.inside("env", "-i", "-C", str(self.folder), *variables, "./docker", *words), input=text,
                              capture_output=True, text=True, timeout=60, check=False)

    def __call__(self, *words: str, text: str = "") -> str:
        done = self.run(*words, text=text)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def build(self, *lines: str) -> str:
        (self.folder / "context/Dockerfile").write_text("\n".join(lines))
        return self("build", "--network", "none", "context")


@pytest.fixture(scope="module", name="engine")
def engine_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with engine_with(Engine, tmp_path_factory.mktemp("logins"), {}) as engine:
        yield engine


@pytest.fixture(name="registry")
def registry_fixture(engine: Engine) -> Iterator[ScriptedRegistry]:
    with ScriptedRegistry(engine) as registry:
        demand_password(registry)
        yield registry


@pytest.fixture(name="docker", params=["ours", pytest.param("stock", marks=pytest.mark.full)])
def docker_fixture(request: pytest.FixtureRequest, engine: Engine, tmp_path: Path) -> Client:
    return Client(engine, tmp_path, request.param)


@pytest.mark.parametrize("key, entry", [("{}", {"auth": AUTH}), ("https://{}", {"auth": AUTH}), ("http://{}/v1/", {"auth": AUTH}),
                                        ("{}", {"username": "me", "password": "secret"})])
def test_forms_of_a_stored_log_in(docker: Client, registry: ScriptedRegistry, key: str, entry: dict) -> None:
    docker.file.write_text(json.dumps({"auths": {key.format(registry.host): entry}}))
    docker("pull", f"{registry.host}/app")
    docker.build(f"FROM {registry.host}/base")


def test_a_log_in_at_a_url_is_kept_under_its_host(docker: Client, registry: ScriptedRegistry) -> None:
    real = docker.folder / "real.json"
    real.write_text('{"psFormat": "kept"}')
    os.chown(real, 1234, 1234)
    docker.file.symlink_to(real)
    docker("login", "-u", "me", "--password-stdin", f"https://{registry.host}/v2/", text="secret\r\n")
    assert json.loads(real.read_text()) == {"psFormat": "kept", "auths": {registry.host: {"auth": AUTH}}} and real.stat().st_uid == 1234
    assert docker("login", registry.host) == "Authenticating with existing credentials...\nLogin Succeeded\n"
    real.write_text(json.dumps({"auths": {registry.host: {"auth": AUTH}, f"https://{registry.host}": {"auth": AUTH}}}))
    docker("logout", f"http://{registry.host}")
    assert json.loads(real.read_text())["auths"] == {}


def test_a_password_may_be_a_file_of_keys(docker: Client, registry: ScriptedRegistry) -> None:
    password = json.dumps({"private_key": "k" * 6000}, indent=2)
    docker.run("login", "-u", "_json_key", "--password-stdin", registry.host, text=password + "\n")
    assert base64.b64decode(registry.requests[-1].authorization.removeprefix("Basic ")).decode() == f"_json_key:{password}"


@pytest.mark.parametrize("is_store", [True, False])
def test_a_helper_is_found_on_path_and_gets_the_environment(docker: Client, registry: ScriptedRegistry, is_store: bool) -> None:
    settings = json.dumps({"credsStore": "test"} if is_store else {"credHelpers": {registry.host: "test"}})
    docker.file.write_text(settings)
    assert "WARNING" not in docker.run("pull", f"{registry.host}/app").stderr
    docker("login", "-u", "me", "--password-stdin", registry.host, text="secret")
    assert AUTH not in docker.file.read_text()
    docker.file.write_text(settings)  # only the helper knows of the registry
    docker("pull", f"{registry.host}/app")
    docker.build(f"FROM {registry.host}/base")
    docker("logout", registry.host)
    assert not (docker.folder / "kept").exists()


def test_proxies_go_to_containers_and_builds(docker: Client) -> None:
    docker.file.write_text(json.dumps({"proxies": {"default": {"httpProxy": "http://proxy.test", "noProxy": "a.test"}}}))
    variables = docker("run", "--rm", "--network", "none", "-e", "no_proxy=own", "bb", "env").split()
    assert sorted(one for one in variables if "proxy" in one.lower()) == [
        "HTTP_PROXY=http://proxy.test", "NO_PROXY=a.test", "http_proxy=http://proxy.test", "no_proxy=own"]
    assert "\nhttp://proxy.test\n" in docker.build("FROM bb", f"RUN echo $http_proxy # {docker.folder}")


@OURS
@pytest.mark.parametrize("text, words", [('{"credsStore": "absent"}', "docker-credential-absent is not in $PATH"), ('{"credsStore": "test"}', "no profile"),
                                         ('{"auths": ', "config.json is damaged in line 1"),
                                         ('{"auths": {"a": {"auth": hush}}}', "line 1, column 29: it is not JSON. Correct")])
def test_what_cannot_be_read_is_said_and_never_overwritten(docker: Client, registry: ScriptedRegistry, text: str, words: str) -> None:
    docker.file.write_text(text)
    del docker.environment["PROFILE"]
    done = docker.run("login", "-u", "me", "--password-stdin", registry.host, text="secret")
    assert done.returncode == 1 and words in done.stderr and docker.file.read_text() == text
    registry.script = lambda request: None
    done = docker.run("pull", f"{registry.host}/public")
    assert done.returncode == 0 and words in done.stderr


@pytest.mark.variant
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM, None])
def test_the_terminal_echoes_again_after_the_prompt(tmp_path: Path, number: int | None) -> None:
    command = [str(BUILD / "src/cli/faering"), "containers", "--host", f"unix://{tmp_path}/none", "login", "-u", "me", "registry.test"]
    ours, theirs = pty.openpty()
    with open(ours, "wb", buffering=0) as keys, open(theirs, "rb") as terminal, \
            subprocess.Popen(command, stdin=terminal, stderr=subprocess.PIPE, text=True, env={"HOME": str(tmp_path)}) as login:
        try:
            wait_until("the echo is off", lambda: not termios.tcgetattr(terminal)[3] & termios.ECHO)
            if number:
                login.send_signal(number)
            else:
                keys.write(b"hush\n")
            said = login.communicate(timeout=60)[1]
        finally:
            login.kill()
        assert login.returncode == -number if number else "Cannot connect" in said
        assert termios.tcgetattr(terminal)[3] & termios.ECHO
