"""Debian 13's dockerd, with the interface of `Engine`, so that a test can ask both. Only tests marked `full` use it.

It is unpacked beside the other stock programs when it is first needed, and has mount and network namespaces of its own.
"""
import contextlib
import functools
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from engines import Engine
from hosts import wait_until
from stock import STOCK
from stores import ROOT

FOLDER = STOCK.with_name(f"{STOCK.name}-dockerd")
START_SECONDS = 120


@functools.cache
def unpacked() -> Path:
    done = subprocess.run([sys.executable, ROOT / "tools/stock-programs", "--dockerd", FOLDER], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return FOLDER


class Dockerd(Engine):
    """`options` are dockerd's. The machine's own settings for Docker are not read."""

    def start(self) -> None:
        settings = self.folder / "dockerd.json"
        if not settings.exists():
            settings.write_text("{}")
        command = self.inside(str(unpacked() / "dockerd"), "--host", f"unix://{self.socket}", "--data-root", str(self.state),
                              "--config-file", str(settings), "--cgroup-parent", "/faering-containers", *self.options)
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env={**os.environ, "PATH": f"{FOLDER}:{os.environ['PATH']}"})
        wait_until("dockerd answers", self.answers, START_SECONDS)

    def answers(self) -> bool:
        assert self.process.poll() is None, self.log.read_text()
        with contextlib.suppress(OSError):
            return self.request("GET", "/_ping")[0] == 200
        return False

    def stop(self) -> int:
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout=START_SECONDS)


BOTH_ENGINES = {"params": [Engine, pytest.param(Dockerd, marks=pytest.mark.full)], "ids": ["ours", "dockerd"]}
