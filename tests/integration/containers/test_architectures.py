"""Images of another architecture, as in a cluster that mixes amd64 and arm64. s390x stands for the other one."""
import os
from pathlib import Path

import pytest
from applications import Application, prepare
from machines import Machines

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"),
              pytest.mark.skipif(Path("/proc/sys/fs/binfmt_misc/qemu-s390x").exists(), reason="the kernel has an emulator for s390x")]

IMAGE = "localhost:5000/foreign"
REASON = "The image is for s390x and this machine is"


@pytest.fixture(scope="module", name="two")
def two_fixture(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("architectures"), 2) as machines:
        prepare(machines).write("m1", "/root/f/Dockerfile", 'FROM scratch\nCOPY program /\nCMD ["/program"]\n')
        machines.sh("m1", rf"""cd /root/f; printf '\177ELF\2\2\1\0' >program; chmod +x program
            docker build --platform linux/s390x -t {IMAGE} -t foreign .""")
        yield machines


def test_exec_format_error_gets_its_reason(two):
    done = two.run("m1", "docker", "run", "--name", "ff", IMAGE)
    assert done.returncode != 0 and REASON in done.stderr
    assert "The requested image's platform (linux/s390x) does not match the detected host platform" in done.stderr
    assert REASON in two.sh("m1", "docker inspect -f '{{.State.Error}}' ff")
    asked = two.run("m1", "docker", "create", "--platform", "linux/s390x", IMAGE).stderr
    assert REASON in asked and "no specific platform" not in asked
    two.write("m1", "/root/g/Dockerfile", f'FROM {IMAGE}\nRUN ["/program"]\n')
    assert REASON in two.run("m1", "docker", "build", "/root/g").stderr
    assert two.run("m1", "docker", "run", "--rm", "bb", "false").stderr == ""


def test_a_foreign_image_of_a_peer_is_taken_only_on_request(two):
    done = two.run("m2", "docker", "pull", IMAGE)
    assert done.returncode == 1 and "its image is for s390x" in done.stdout
    assert "Fetched from the machine" in two.sh("m2", f"docker pull --platform linux/s390x {IMAGE}")


def test_a_deploy_names_the_machines_that_cannot_run_an_image(two):
    with Application(two, "mixed", {"web": {"image": "foreign", "x-faering": {"machines": "m2", "once": True}}}) as app:
        done = app.try_deploy()
        assert done.returncode == 1 and "the image of web is for s390x, and cannot run on m2 without" in done.stderr
        assert REASON in done.stdout + done.stderr
