"""The real etcd, docker client, buildx and Compose, as tools/stock-programs unpacks them from Debian's packages.

They are in $FAERING_STOCK (default: stock/ in the build folder), and are downloaded when they are first needed. Programs of the same
names on PATH are never used, and no test is skipped for want of them.
"""
import contextlib
import functools
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from engines import Engine
from stores import BUILD, ROOT, free_ports, wait_answer

STOCK = Path(os.environ.get("FAERING_STOCK", BUILD / "stock")).resolve()
RUN_SECONDS = 120


@functools.cache
def unpacked() -> Path:
    done = subprocess.run([sys.executable, ROOT / "tools/stock-programs", STOCK], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return STOCK


def program(name: str) -> str:
    return str(unpacked() / name)


@contextlib.contextmanager
def stock_etcd(folder: Path, *more: str) -> Iterator[tuple[str, str]]:
    """Client and peer URL of Debian's etcd on its own. Its data is in folder/etcd. `more`: other options."""
    etcd = program("etcd")
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    with (folder / "etcd.log").open("w") as log:
        process = subprocess.Popen(
            [etcd, "--enable-v2=true", "--data-dir", str(folder / "etcd"), "--listen-client-urls", client, "--advertise-client-urls", client,
             "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", f"default={peer}", *more],
            stdout=log, stderr=log, env={name: value for name, value in os.environ.items() if not name.startswith("ETCD_")})
    try:
        wait_answer(f"{client}/v2/keys/?quorum=true")
        yield client, peer
    finally:
        process.kill()
        process.wait()


class Docker:
    """The stock client with its plugins, for this engine only. It runs in `folder`, in the engine's network, with settings of its own."""

    def __init__(self, engine: Engine, folder: Path):
        self.engine, self.folder, self.config = engine, folder, folder / ".docker"
        self.config.mkdir()
        (self.config / "cli-plugins").symlink_to(program("cli-plugins"))
        self.environment = {"DOCKER_HOST": f"unix://{engine.socket}", "DOCKER_CONFIG": str(self.config), "HOME": str(self.config),
                            "TMPDIR": str(self.config), "PATH": str(STOCK), "DOCKER_CLI_HINTS": "false", "BUILDKIT_PROGRESS": "plain"}

    def command(self, *words: object) -> list[str]:
        variables = [f"{name}={value}" for name, value in self.environment.items()]
        return self.engine.inside("env", "-i", "-C", str(self.folder), *variables, program("docker"), *map(str, words))

    def run(self, *words: object, input: str = "") -> subprocess.CompletedProcess:
        return subprocess.run(self.command(*words), input=input, capture_output=True, text=True, timeout=RUN_SECONDS, check=False)

    def __call__(self, *words: object, input: str = "") -> str:
        """What it prints, without the blanks around it. It must succeed."""
        done = self.run(*words, input=input)
        assert done.returncode == 0, f"docker {words} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout.strip()

    def fails(self, *words: object, code: int = 1, input: str = "") -> str:
        """What it prints as errors."""
        done = self.run(*words, input=input)
        assert done.returncode == code, f"docker {words} ended with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stderr

    def inspect(self, name: str) -> dict:
        return json.loads(self("inspect", name))[0]

    def rows(self, *words: object) -> list[dict]:
        """Of a command that lists."""
        return [json.loads(line) for line in self(*words, "--format", "json").splitlines()]

    @contextlib.contextmanager
    def started(self, *words: object, **streams: int) -> Iterator[subprocess.Popen]:
        """A command that goes on, with pipes for input and output unless `streams` names others. It is killed afterwards."""
        with subprocess.Popen(self.command(*words), text=True, **{"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, **streams}) as process:
            try:
                yield process
            finally:
                process.kill()

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)
