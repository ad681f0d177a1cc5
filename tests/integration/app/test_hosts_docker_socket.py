"""Which engine a service reaches through docker.sock, on a host where that path belongs to another."""
import json
import shutil

import pytest
from applications import Application
from fleets import wait_for
from host_machines import HostMachines
from hosts import Hosts, needs_hosts
from released_build import LAST_RELEASE, build_release

pytestmark = needs_hosts

OTHER = """import http.server, socketserver
class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_): pass
    def do_GET(self):
        self.send_response(200); self.send_header("Content-Length", 2); self.end_headers(); self.wfile.write(b"[]")
socketserver.ThreadingUnixStreamServer("/run/docker.sock", Handler).serve_forever()
"""
IMAGE = """mkdir -p /root/image/bin; cp -L --parents /usr/bin/curl $(ldd /usr/bin/curl | grep -o '/[^ ]*') /root/image
cp "$(command -v busybox)" /root/image/bin/sh; cp /root/image/bin/sh /root/image/bin/sleep; tar -C /root/image -c . | faering containers import - curl"""


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory):
    with Hosts(tmp_path_factory.mktemp("socket"), 1) as hosts:
        hosts.power_on()
        machines = HostMachines(list(hosts))
        machines.write("m1", "/root/other.py", OTHER)
        machines.sh("m1", "systemd-run --quiet /usr/bin/python3 /root/other.py")
        wait_for("the other engine listens", lambda: machines.run("m1", "test", "-S", "/run/docker.sock").returncode == 0)
        machines.sh("m1", f"faering cluster init; {IMAGE}")
        yield machines


def watcher(*volumes, **keys):
    return {"image": "curl", "command": ["sleep", "1d"], "init": True, "volumes": list(volumes), **keys}


def sees_itself(app, name, socket="/s"):
    seen = json.loads(app.sh(name, f"/usr/bin/curl -sS --unix-socket {socket} http://engine/containers/json"))
    return [f"/{app.name}.{name}.1"] in [container["Names"] for container in seen]


def test_a_service_gets_the_engine_that_runs_it_unless_it_chooses(one):
    services = {"usual": watcher("/var/run/docker.sock:/s:ro"), "short": watcher("/run/docker.sock:/s"), "folder": watcher("/var/run:/r:ro"),
                "chosen": watcher("/var/run/docker.sock:/s", **{"x-faering": {"docker_socket": "host"}})}
    with Application(one, "new", services) as app:
        assert "folder finds the engine that runs it at /r/faering/containers.sock" in app.deploy()
        assert [sees_itself(app, name) for name in ("usual", "short", "chosen")] == [True, True, False]
        assert sees_itself(app, "folder", "/r/faering/containers.sock")
        one.sh("m1", "systemctl restart faering-containers")
        assert sees_itself(app, "usual")
        output = app.deploy()
        assert "4 services, unchanged" in output and "keeps the machine's own" not in output
        del services["chosen"]["x-faering"]
        output = app.deploy()
        assert "4 services, unchanged" in output and "chosen keeps the machine's own docker.sock" in output


@pytest.mark.full
def test_a_service_of_the_last_release_keeps_its_socket_until_the_file_chooses(one):
    shutil.copy(build_release(LAST_RELEASE) / "src/cli/faering", one.hosts["m1"].path("/root/faering"))
    with Application(one, "old", {"proxy": watcher("/var/run/docker.sock:/s:ro")}) as app:
        app.command()
        one.sh("m1", f"cd {app.folder}; /root/faering deploy --yes")
        output = app.deploy()
        assert "1 service, unchanged" in output and "proxy keeps the machine's own docker.sock" in output
        app.services["proxy"]["environment"] = {"CHANGED": "yes"}
        app.deploy()
        assert not sees_itself(app, "proxy")
        app.services["proxy"]["x-faering"] = {"docker_socket": "faering"}
        app.deploy()
        assert sees_itself(app, "proxy")
        one.sh("m1", "/root/faering app restart old")
        del app.services["proxy"]["x-faering"]
        assert "1 service, unchanged" in app.deploy() and sees_itself(app, "proxy")
