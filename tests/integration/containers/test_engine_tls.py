"""The engine over TCP with TLS: its API, and the images that machines fetch from each other."""
import json
import subprocess
from pathlib import Path

import pytest
from certificates import Authority, Pair
from engines import WAIT_SECONDS, Engine
from hosts import wait_until
from stores import BUILD

API, IMAGES = "tcp://127.0.0.1:2376", "https://127.0.0.1:2374"


def flags(authority: Authority, pair: Pair) -> list[str]:
    return ["--tlscacert", str(authority.cert), "--tlscert", str(pair.cert), "--tlskey", str(pair.key)]


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def machine(authority: Authority) -> Pair:
    return authority.issue("machine")


def docker(engine: Engine, *words: str) -> subprocess.CompletedProcess:
    return engine.run(str(BUILD / "src/cli/faering"), "containers", "--host", API, *words)


def test_only_clients_with_a_certificate_reach_the_api(tmp_path: Path, authority: Authority, machine: Pair) -> None:
    with Engine(tmp_path, "--no-bridge", "--host", API, "--tlsverify", *flags(authority, machine)) as engine:
        person = authority.issue("person")
        done = docker(engine, *flags(authority, person), "run", "--rm", "--network", "none", "bb", "echo", "hello")
        assert (done.stdout, done.returncode) == ("hello\n", 0), done.stderr
        stranger = Authority(tmp_path / "other", "other")
        for wrong in ([], flags(authority, stranger.issue("stranger")), flags(authority, authority.issue("w1.worker"))):
            done = docker(engine, *wrong, "ps")
            assert done.returncode == 1 and "Cannot connect to the engine" in done.stderr
        plain = engine.run(str(BUILD / "src/cli/faering"), "containers", "--host", "http://127.0.0.1:2376", "ps")
        assert plain.returncode == 1 and "CONTAINER" not in plain.stdout


def test_a_certificate_is_asked_for_by_name(tmp_path: Path) -> None:
    done = subprocess.run([str(BUILD / "src/containers/faering-containers"), "--host", API, "--tlsverify", "--state-dir", str(tmp_path)],
                          capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
    assert done.returncode == 2 and "--tlscert and --tlskey" in done.stderr


def test_machines_fetch_images_from_each_other_by_tls(tmp_path: Path, authority: Authority, machine: Pair) -> None:
    """Both engines and their store share one network; `second` has no registry to ask."""
    store = "unix:///run/store/client.sock"
    start_store = (f"mkdir -m 755 /run/store && ({BUILD}/src/store/faering-store --data-dir /run/store/data --listen-client-urls {store} "
                   f"--listen-peer-urls http://127.0.0.1:2380 > /run/store/log 2>&1 &)")
    with Engine(tmp_path / "first", "--no-bridge", "--store", store, "--machine-id", "first", "--serve-images", IMAGES,
                *flags(authority, machine), host=f"mkdir -p {tmp_path}/first; {start_store}") as first:
        first.json("POST", "/images/bb/tag?repo=localhost:5000/box&tag=1", status=201)
        wait_for_peer(first, store)
        pull = [str(BUILD / "src/cli/faering"), "containers", "--host", f"unix://{tmp_path}/second.sock", "pull", "localhost:5000/box:1"]
        for certificate, code in (([], 1), (flags(authority, machine), 0)):
            command = first.inside(str(BUILD / "src/containers/faering-containers"), "--listen", f"unix://{tmp_path}/second.sock", "--no-bridge",
                                   "--state-dir", str(tmp_path / "second"), "--run-dir", "/run/second", "--store", store, *certificate)
            with (tmp_path / "second.log").open("w") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
                try:
                    wait_until("it listens", lambda: "serving at" in (tmp_path / "second.log").read_text())
                    done = first.run(*pull)
                    assert done.returncode == code, done.stdout + done.stderr
                    assert (f"Fetched from the machine at {IMAGES}" in done.stdout) == (code == 0)
                finally:
                    process.terminate()


def wait_for_peer(engine: Engine, store: str) -> None:
    """Until the store knows where the engine serves its images."""
    key = "http://localhost/v2/keys/_faering/containers/images/first"

    def answer() -> str:
        return engine.run("curl", "-s", "--unix-socket", store.removeprefix("unix://"), key).stdout

    wait_until(answer, lambda: json.loads(answer() or "{}").get("node", {}).get("value") == IMAGES, WAIT_SECONDS)
