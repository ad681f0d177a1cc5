"""Provokes each fault with which docs/troubleshooting.md begins, on one machine, and types its section."""
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from host_machines import form_cluster
from hosts import Hosts, needs_hosts, run, wait_until
from pages import HostsReader
from pebble import Pebble, needs_pebble
from quick_repositories import repository_script

pytestmark = [needs_hosts, needs_pebble, pytest.mark.in_order, pytest.mark.variant]

VISIT = "curl -sk -o /dev/null -w '%{http_code}' --resolve shop.example.org:443:127.0.0.1 https://shop.example.org/cart"


@pytest.fixture(scope="module", name="reader")
def reader_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostsReader]:
    """/var/lib/faering is a small disk of its own."""
    folder = tmp_path_factory.mktemp("troubles")
    run("mkfs.ext4", "-q", str(folder / "image"), "600M")
    with Hosts(folder) as hosts:
        (folder / "disk").mkdir()
        run(*hosts.inside("mount", "-o", "loop", str(folder / "image"), str(folder / "disk")))
        hosts.add({"/var/lib/faering": folder / "disk"})
        yield HostsReader(hosts)


@pytest.fixture(scope="module", name="shop")
def shop_fixture(reader: HostsReader) -> Application:
    web = service("echo row >/rows/one; httpd -p 8000", healthcheck=QUICK_CHECK, volumes=["rows:/rows"])
    app = Application(prepare(form_cluster(reader.hosts)), "shop", {"web": web}, volumes={"rows": {}})
    app.folder = "/root/shop"
    app.deploy("--publish", "web:8000=shop.example.org", "--copy-every", "1h")
    return app


@pytest.mark.usefixtures("shop")
def test_no_certificate(reader: HostsReader) -> None:
    host = reader.hosts[0]
    host.sh("nft 'add table ip closed; add chain ip closed in { type filter hook input priority 0; }; add rule ip closed in tcp dport 80 reject'")
    pebble = Pebble(host.sh, host.address)
    pebble.choose()
    pebble.follow(Pebble.INVALID)
    reader.follow("troubleshooting", "No certificate")


def test_502_and_503(reader: HostsReader, shop: Application) -> None:
    host = reader.hosts[0]
    wait_until("the service answers", lambda: host.run("sh", "-c", VISIT).stdout == "404")
    shop.sh("web", "killall httpd")
    assert host.sh(VISIT) == "503"
    host.sh("docker exec -d shop.web.1 nc -ll -p 8000 -e sh -c 'read line; echo nonsense; cat >/dev/null'")
    wait_until("its answer is refused", lambda: host.sh(f"{VISIT} -d row") == "502")
    reader.follow("troubleshooting", "502 and 503")
    shop.app("restart")


def test_a_failed_build(reader: HostsReader, shop: Application) -> None:
    shop.write("Dockerfile", "FROM bb\nRUN npm ci\n")
    shop.services["worker"] = {"build": "."}
    shop.command()
    reader.follow("troubleshooting", "A failed build")


def test_permission_denied(reader: HostsReader, shop: Application) -> None:
    shop.write("uploads/old", "picture")
    shop.services["worker"] = service("touch /uploads/new || exit 1", user="1000", volumes=["./uploads:/uploads"])
    shop.command()
    reader.follow("troubleshooting", "Permission denied")


@pytest.mark.usefixtures("shop")
def test_a_full_disk_and_a_lost_repository(reader: HostsReader) -> None:
    host = reader.hosts[0]
    host.write("/root/offsite.env", "RESTIC_REPOSITORY=/mnt/offsite/shop\nRESTIC_PASSWORD=only-for-this-test\n", 0o600)
    host.sh(repository_script("/mnt/offsite/shop", "only-for-this-test"))
    host.write("/root/passphrase", "correct horse\n", 0o600)
    host.sh("FAERING_BACKUP_PASSPHRASE_FILE=/root/passphrase faering offsite set /root/offsite.env; faering offsite run")
    host.sh("mv /mnt/offsite /mnt/away; fallocate -l 450M /var/lib/faering/filler")
    reader.follow("troubleshooting", "A full disk", "A failed copy or backup")
    host.sh("docker image prune -af; docker builder prune -f")
