"""The page about local machines does what it says; pages.py tells how it is read."""
import os
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest
from machines import FAERING, RUN_SECONDS
from pages import Reader

pytestmark = pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes namespaces")
KEEPER = ["unshare", "--net", "sh", "-ec", "ip link set lo up; echo ready; exec cat"]  # ends with its standard input


class LocalReader(Reader):
    """In the network of the process `pid`, so that the forwarded port is free, and with a directory of its own for the machines."""

    def __init__(self, pid: int, directory: Path):
        super().__init__()
        self.pid = pid
        self.function = f'faering() {{ {shlex.quote(str(FAERING))} "$1" "$2" --dir {shlex.quote(str(directory))} "${{@:3}}"; }}'

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        assert machine == "pc"
        return subprocess.run(["nsenter", "-t", str(self.pid), "-n", "bash", "-c", f"{self.function}; {script}"], env={"PATH": os.environ["PATH"]},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=RUN_SECONDS, check=False)


def test_local_machines(tmp_path: Path) -> None:
    directory = tmp_path / "local"
    with subprocess.Popen(KEEPER, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as keeper:
        assert keeper.stdout.readline() == b"ready\n"
        reader = LocalReader(keeper.pid, directory)
        try:
            reader.follow("local-machines")
            assert not (directory / "m1").exists()
        finally:
            reader.run("pc", "faering local down")
            shutil.rmtree(directory, ignore_errors=True)
