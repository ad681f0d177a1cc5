"""An application goes from the packages of release 0.3.0 to those of HEAD, uses what is new there, and falls back."""
import json
import subprocess
from collections.abc import Iterator

import pytest
from applications import CHECK, service
from debian_hosts import DebianHost, DebianHosts
from debs import RELEASE_0_3, packages_of, root_for
from hosts import import_image, needs_hosts, wait_until
from upgrades import install, upgrade

pytestmark = needs_hosts

DEPLOY = "cd /srv/shop; faering deploy --yes"


@pytest.fixture(name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DebianHost]:
    old, new = packages_of(RELEASE_0_3), packages_of("HEAD")
    with DebianHosts(tmp_path_factory.mktemp("fallback"), 1, root_for([old, new], ["busybox-static", "restic"]), {"/old": old, "/new": new}) as hosts:
        hosts.power_on()
        install(hosts[0], "/old")
        hosts[0].ok("faering", "cluster", "init")
        import_image(hosts[0])
        yield hosts[0]


def write_project(host: DebianHost, edition: str, **keys: object) -> None:
    web = service("touch /tmp/well; httpd -h /bin", healthcheck=CHECK, environment={"EDITION": edition}, **{"x-faering": {"publish": "80=shop.test"}},
                  depends_on={"db": {"condition": "service_started", "required": False}}, **keys)
    services = {"db": service(volumes=["./pages:/pages"]), "web": web, "built": {"build": "image", "init": True, "command": "sleep 1d"}}
    for one in (services["db"], web):
        one["image"] = "tools"
    host.write("/srv/shop/compose.yaml", json.dumps({"services": services}))


def starts(host: DebianHost) -> str:
    return host.ok("docker", "inspect", "-f", "{{.Id}} {{.State.StartedAt}}", "shop.db.1", "shop.web.1", "shop.built.1")


def wait_running(host: DebianHost) -> None:
    wait_until("all run", lambda: host.run("faering", "app", "ps", "shop").stdout.count(" running ") >= 3)


def test_an_application_outlasts_the_upgrade_and_the_fall_back(host: DebianHost) -> None:
    host.sh("mkdir -p /srv/shop/pages /srv/shop/image; touch /srv/shop/pages/index /srv/shop/pages/prices")
    host.write("/srv/tools/Dockerfile", 'FROM bb\nRUN ["/bin/busybox", "sh", "-c", "/bin/busybox --install -s /bin; mkdir -p /tmp"]\n')
    host.write("/srv/shop/image/Dockerfile", "FROM tools\nUSER 1000\nWORKDIR /app\n")
    host.ok("docker", "build", "-t", "tools", "/srv/tools")
    write_project(host, "first")
    host.sh(DEPLOY)
    before, name = starts(host), host.ok("docker", "exec", "shop.db.1", "hostname")

    upgrade(host)
    wait_running(host)
    assert "3 services, unchanged" in host.sh(DEPLOY) and starts(host) == before
    write_project(host, "second")
    assert "web will have a gap: the application keeps the order that it had" in host.sh(DEPLOY)
    write_project(host, "third", deploy={"update_config": {"order": "start-first"}})
    assert "additional instance" in host.sh(f"rm /srv/shop/pages/prices; {DEPLOY} --delete-files")
    host.ok("faering", "app", "restart", "shop", "db")
    assert host.ok("docker", "exec", "shop.db.1", "hostname") == name and "faering-waiter" in host.sh("ls -l /proc/[0-9]*/exe 2>/dev/null || true")
    assert host.sh("ls /var/lib/faering/containers/kept-logs")
    host.ok("docker", "run", "--name", "chatty", "--log-opt", "max-size=10k", "--log-opt", "max-file=2", "tools", "seq", "2000")
    host.write("/root/notes.service", "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume=/srv/notes\n")
    host.sh("mkdir /srv/notes; echo kept >/srv/notes/one; faering fleet start /root/notes.service; faering volume copy /srv/notes; rm /srv/notes/one")
    write_project(host, "fourth", deploy={"update_config": {"order": "start-first"}})
    with subprocess.Popen(host.command("sh", "-c", "cd /srv/shop; echo $$ >/root/pid; exec faering deploy --yes"), stdout=subprocess.PIPE, text=True) as deploy:
        assert any("additional instance" in line for line in deploy.stdout)
        wait_until("it runs", lambda: "shop.web.2" in host.ok("docker", "ps"))
        host.sh("kill -9 $(cat /root/pid)")
    before = starts(host)

    host.apt("install --allow-downgrades /old/faering*.deb")
    assert RELEASE_0_3[:7] in host.ok("faering", "--version")
    wait_running(host)
    assert starts(host) == before
    host.sh(DEPLOY)
    assert host.ok("docker", "exec", "shop.web.1", "sh", "-c", "echo $EDITION") == "fourth\n" and "shop.web.2" not in host.ok("docker", "ps")
    host.ok("faering", "app", "rollback", "shop", "--yes")
    assert host.ok("docker", "exec", "shop.web.1", "sh", "-c", "echo $EDITION") == "third\n"
    assert host.ok("docker", "exec", "shop.db.1", "ls", "/pages") == "index\n"
    host.ok("docker", "exec", "shop.db.1", "wget", "-qO", "/dev/null", "http://web/true")  # through rules that have had the new maps
    lines = [int(line) for line in host.ok("docker", "logs", "chatty").split()]
    assert lines == list(range(lines[0], 2001)) and lines[0] > 1
    assert "shop-web@1" in host.ok("faering", "app", "logs", "shop")
    assert host.sh("faering volume rewind /srv/notes --to latest --yes >/dev/null; cat /srv/notes/one") == "kept\n"

    upgrade(host)
    wait_running(host)
    assert "no unfinished change" in host.ok("faering", "app", "resume", "shop")
    host.sh(DEPLOY)
