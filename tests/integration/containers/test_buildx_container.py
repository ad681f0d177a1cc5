"""buildx's driver docker-container, with a stand-in for BuildKit's image: all that the driver asks of the engine."""
import os
import subprocess
from pathlib import Path

from engines import Engine
from stock import RUN_SECONDS, Docker

# The name is at a closed port of loopback, so the driver's pull fails at once and it takes the local image.
IMAGE = "localhost:1/buildkit"
FILES = {"buildkitd": "#!/bin/sh\ncat $2 >/var/lib/buildkit/seen\nexec sleep 100000\n",
         "buildctl": "#!/bin/sh\n[ $1 = dial-stdio ] && exec cat\ntest -s /var/lib/buildkit/seen\n"}


def test_the_driver_makes_starts_reaches_and_removes_its_container(tmp_path: Path) -> None:
    with Engine(tmp_path) as engine:
        docker = Docker(engine, tmp_path)
        docker.write({**FILES, "settings.toml": "root = '/var/lib/buildkit/own'\n"})
        base = docker("create", "--entrypoint", "buildkitd", "bb")
        for name in FILES:
            (tmp_path / name).chmod(0o755)
            docker("cp", name, f"{base}:/bin/")
        docker("commit", base, IMAGE)
        docker("rm", base)
        docker("buildx", "create", "--name", "real", "--driver", "docker-container", "--buildkitd-config", "settings.toml", "--bootstrap",
               "--driver-opt", f"image={IMAGE},cgroup-parent=/faering-containers,memory=200m")
        box = "buildx_buildkit_real0"
        assert "/var/lib/buildkit/own" in docker("exec", box, "cat", "/var/lib/buildkit/seen")
        # A build is gRPC in both directions at once, over the streams of an exec.
        sent = os.urandom(8 << 20)
        done = subprocess.run(docker.command("exec", "-i", box, "buildctl", "dial-stdio"), input=sent, capture_output=True, timeout=RUN_SECONDS, check=True)
        assert done.stdout == sent
        docker("buildx", "rm", "real")
        assert (docker("ps", "-aq"), docker("volume", "ls", "-q")) == ("", "")
