"""A machine without the memory controller, such as a Raspberry Pi. Here it is only hidden, in the machine's own mount namespace."""
import json
import os

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

ADVICE = "cgroup_enable=memory"
HIDE = """cd /sys/fs/cgroup
if [ -e cgroup.controllers ]; then sed s/memory// cgroup.controllers >/run/controllers; mount --bind /run/controllers cgroup.controllers
else for group in memory/*/; do mkdir -p /run/$group; mount --bind $group /run/$group; done; mount --rbind /run/memory memory; fi"""


def test_limits_are_dropped_with_advice_and_come_back_after_a_reboot(tmp_path):
    with Machines(tmp_path, 1) as machines:
        def sh(script):
            return machines.sh("m1", f"exec 2>&1; {script}")

        prepare(machines)
        assert ADVICE not in sh("docker create --name old -m 32m bb sleep 1000; docker info; faering status")
        sh(HIDE)
        status, answer = machines.init("m1", "POST", "units/docker.service/restart")
        assert status == 200, (answer, sh("tail /run/faering/init/logs/*containers*"))
        wait_for("the engine has noticed", lambda: ADVICE in machines.run("m1", "docker", "info").stderr)

        sh("docker start old; docker update --cpu-shares 512 old; mkdir /root/b; printf 'FROM bb\\nRUN true\\n' >/root/b/Dockerfile")
        assert '"memory"' not in sh("cat /var/lib/faering/containers/containers/*/bundle/config.json")
        assert "old starts without its memory limit" in sh("cat /run/faering/init/logs/*containers*")
        assert not sh("docker stats --no-stream --format '{{.MemUsage}}' old").startswith("0B")
        for command in ("docker run --rm -m 32m bb true", "docker update -m 64m old", "docker build -m 32m /root/b", "faering status"):
            assert sh(command).count(ADVICE) == 1, command
        app = Application(machines, "pi", {"web": service(mem_limit="48m"), "free": service()})
        output = app.deploy()
        assert "the memory limit of web is not enforced on m1" in output and output.count(ADVICE) == 1
        assert "memory limits are not enforced" in sh("faering fleet status pi-web@1")
        assert all(row["memory"] > 0 for row in json.loads(sh("faering fleet top -o json")))
        before = app.inspect("web.1")
        assert before["HostConfig"]["Memory"] == 0

        machines.pull_plug("m1")
        machines.up("m1")
        wait_for("it runs again", lambda: "pi.web.1" in machines.run("m1", "docker", "ps").stdout)
        assert sh("docker inspect -f '{{.Id}} {{.HostConfig.Memory}}' pi.web.1").split() == [before["Id"], str(48 << 20)]
