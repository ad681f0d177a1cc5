"""Containers that use what release 0.2.0 lacks, while the engine is reloaded as that release and back."""
import os
import signal
from pathlib import Path

import pytest
from engines import Engine
from hosts import wait_until
from released_build import released_fixture  # pylint: disable=unused-import
from stock import Docker
from stores import BUILD

pytestmark = pytest.mark.full


def test_containers_and_the_socket_outlive_a_fall_back(released: Path, tmp_path: Path) -> None:
    def install(build: Path) -> None:
        """As the package does it."""
        lives = engine.log.read_text().count("serving at")
        (tmp_path / "next").symlink_to(build)
        (tmp_path / "next").rename(engine.build)
        engine.process.send_signal(signal.SIGHUP)
        wait_until("it has begun again", lambda: engine.log.read_text().count("serving at") > lives)

    def names() -> list[str]:
        return sorted(docker("ps", "-a", "--format", "{{.Names}}").split())

    engine = Engine(tmp_path, "--no-bridge")
    engine.build = tmp_path / "installed"
    engine.build.symlink_to(BUILD)
    with engine:
        docker = Docker(engine, tmp_path)
        assert engine.run("sh", "-ec", f"cd {tmp_path}; mkdir -p tree/disk; mount -t tmpfs none tree/disk; touch tree/disk/there").returncode == 0
        run = ["run", "--net", "none", "--name"]
        docker(*run, "zipped", "--log-opt=compress=true", "--log-opt=max-size=20k", "--log-opt=max-file=9", "bb", "seq", "1000")
        docker(*run, "alone", "--mount", f"type=bind,src={tmp_path}/tree,dst=/host,bind-recursive=disabled", "bb", "ls", "/host/disk")
        docker(*run, "relative", "-v", "data", "bb", "sh", "-c", "cat /data/file; echo kept >/data/file")
        docker(*run, "steady", "-d", "--ulimit", "cpu=-1", "-v", f"{tmp_path}/tree:/host:ro", "bb", "sleep", "100000")
        pid = docker.inspect("steady")["State"]["Pid"]
        with open(os.open(engine.socket, os.O_PATH), "rb", buffering=0) as mounted:
            install(released)
            assert os.path.samestat(os.fstat(mounted.fileno()), engine.socket.stat())
        assert names() == ["alone", "steady", "zipped"] and "mount path must be absolute" in engine.log.read_text()
        assert docker("exec", "steady", "ls", "/host/disk") == "there"
        assert docker("logs", "zipped").split()[-1] == "1000"
        docker("start", "-a", "alone")  # writes its record

        install(BUILD)
        assert names() == ["alone", "relative", "steady", "zipped"] and docker.inspect("steady")["State"]["Pid"] == pid
        assert docker("logs", "zipped").split() == [str(number) for number in range(1, 1001)]
        assert docker("start", "-a", "alone") == ""
        assert docker("start", "-a", "relative") == "kept"
