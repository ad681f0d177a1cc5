"""Three hosts with the real packages of an earlier release are upgraded under load, one after the other. From 0.3.0 on, they also fall back.

test_packages.py looks at the files of such an upgrade, and test_fallback_application.py at a fall-back after new features were used."""
import contextlib
import http.client
import json
import socket
import ssl
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

import pytest
from certificates import Authority
from debian_hosts import DebianHost, DebianHosts
from debs import RELEASE_0_3, RELEASED, packages_of, root_for
from hosts import import_image, needs_hosts, wait_until
from pebble import Pebble
from projects import IMAGE, image_archive
from upgrades import DAEMONS, UNITS, WRITER, acknowledged, install, join, look, runs_inode, upgrade, wait_for_writes

pytestmark = needs_hosts

DEPLOY = "cd /srv/shop; faering deploy --yes"
OWN, ORDERED = NAMES = ("own.example.org", "ordered.example.org")  # by where their certificates come from
APPEND = "/cgi-bin/append"
VISITS = 30  # between two changes
VISIT_SECONDS = 60


@contextlib.contextmanager
def cluster_of(commit: str, folder: Path) -> Iterator[DebianHosts]:
    old, new = packages_of(commit), packages_of("HEAD")
    with DebianHosts(folder, 3, root_for([old, new], ["busybox-static", "pebble"]), {"/old": old, "/new": new}) as hosts:
        hosts.power_on()
        for host in hosts:
            install(host, "/old")
        hosts[0].ok("faering", "cluster", "init")
        for host in hosts.hosts[1:]:
            join(host, hosts[0])
        wait_until("all three vote", lambda: hosts[0].run("faering", "cluster", "status").stdout.count(" voter ") == 2)
        yield hosts


@contextlib.contextmanager
def writing_keys(hosts: DebianHosts) -> Iterator[None]:
    """Afterwards, each host must have each key whose write was acknowledged."""
    for host in hosts:
        host.write("/root/acknowledged", "")
        host.write("/root/writer", WRITER)
        host.ok("systemd-run", "--unit=writer", "--property=CPUQuota=10%", "sh", "/root/writer", host.name)
    wait_for_writes(hosts)
    yield
    for host in hosts:
        host.ok("systemctl", "stop", "writer")
    keys = {key for host in hosts for key in acknowledged(host)}
    print(f"{len(keys)} keys were acknowledged")
    for host in hosts:
        assert keys - set(host.ok("etcdctl", "ls", "--quorum", "/load").split()) == set()


def wait_for_daemons(host: DebianHost) -> None:
    for name in DAEMONS:
        wait_until(f"{name} runs the installed file", partial(runs_inode, host, name, host.path(f"/usr/sbin/{name}").stat().st_ino))
    wait_for_writes(host.hosts)


def wait_all_right(hosts: DebianHosts) -> None:
    for host in hosts:
        try:
            wait_until("all is right", lambda host=host: host.run("faering", "status", "--check").returncode == 0)
        finally:
            print(host.run("faering", "status").stdout)
        assert host.failed_units() == ""


def deploy(host: DebianHost, version: str, options: str = "") -> str:
    services = {"web": {"image": IMAGE, "command": "serve web", "environment": {"VERSION": version}, "deploy": {"replicas": 3}},
                "book": {"image": IMAGE, "command": "serve book", "environment": {"VERSION": "1"}, "volumes": ["data:/data"]}}
    host.write("/srv/shop/compose.yaml", json.dumps({"services": services, "volumes": {"data": {}}}))
    return host.sh(f"{DEPLOY} {options}")


def import_shop_image(host: DebianHost) -> None:
    host.path("/root/image.tar").write_bytes(image_archive())
    host.ok("docker", "import", "/root/image.tar", IMAGE)


def test_units_and_containers_of_0_2_0_keep_running_and_applications_can_follow(tmp_path: Path) -> None:
    with cluster_of("1e49889", tmp_path / "hosts") as hosts:
        first = hosts[0]
        for host in hosts:
            import_image(host)
            host.sh("docker run -d --init --name plain -v data:/data bb sleep 100000; docker exec plain sh -c 'echo kept >/data/note'")
        for name, text in UNITS.items():
            first.write(f"/root/{name}", text)
        first.sh("cd /root; fleetctl submit boxed@.service; fleetctl start everywhere.service boxed@1 boxed@2 boxed@3")
        for host in hosts:
            wait_until("its units run", lambda host=host: host.is_active("everywhere") and "sleep 100000" in host.run("docker", "top", "boxed").stdout)
        before = [look(host).work for host in hosts]

        with writing_keys(hosts):
            for host in hosts:
                upgrade(host)
                wait_for_daemons(host)
        wait_all_right(hosts)
        import_shop_image(first)
        deploy(first, "1", "--copy-every 1h --publish web:80=shop.test")
        for host in hosts:
            visit = f"curl -sk --resolve shop.test:443:{host.address} https://shop.test/cgi-bin/fetch?book || true"
            wait_until("web reaches book", lambda visit=visit: first.sh(visit).startswith("book 1 "))
            assert host.ok("docker", "exec", "plain", "busybox", "cat", "/data/note") == "kept\n"
        assert [look(host).work for host in hosts] == before


class Visitors:
    """They add numbered records through each name and each entrance in turn, verify the certificates, and repeat no request."""

    def __init__(self, hosts: DebianHosts, roots: dict[str, str]):
        """`roots`: the one CA that they trust for each name. Until its order arrives, a name has a certificate of the local CA."""
        self.hosts, self.tls = hosts, {name: ssl.create_default_context(cadata=root) for name, root in roots.items()}
        self.ways = [(host, name) for host in hosts for name in NAMES]
        self.confirmed: list[str] = []
        self.failures: list[str] = []
        self.certificates: dict[bytes, str] = {}
        self.stage = "at the start"

    def get(self, host: DebianHost, name: str, path: str) -> str:
        """The answer's body, or why there is none."""
        try:
            with self.hosts.network(), contextlib.closing(http.client.HTTPConnection(name)) as connection:
                connection.sock = self.tls[name].wrap_socket(socket.create_connection((host.address, 443), VISIT_SECONDS), server_hostname=name)
                self.certificates.setdefault(connection.sock.getpeercert(binary_form=True), f"{self.stage}, {name}")
                connection.request("GET", path)
                return connection.getresponse().read().decode()
        except (OSError, http.client.HTTPException) as error:
            return repr(error)

    def visit(self, enough: threading.Event) -> None:
        while not enough.wait(0.05):  # the pace of the visits
            number = len(self.confirmed) + len(self.failures)
            host, name = self.ways[number % len(self.ways)]
            answer = self.get(host, name, f"{APPEND}?{number}")
            if answer.startswith("book 1 "):
                self.confirmed.append(f"[{number}]")
            else:
                self.failures.append(f"{self.stage}, {name} at {host.name}: {answer}")

    @contextlib.contextmanager
    def visiting(self) -> Iterator[None]:
        for host, name in self.ways:
            wait_until(f"{host.name} serves {name}", lambda host=host, name=name: self.get(host, name, APPEND).startswith("book 1 "))
        self.certificates.clear()
        enough = threading.Event()
        with ThreadPoolExecutor() as pool:
            job = pool.submit(self.visit, enough)
            try:
                yield
            finally:
                enough.set()
                job.result()
                print(f"{len(self.confirmed)} records were confirmed", *self.failures, sep="\n")

    def wait_for_more(self) -> None:
        wanted = len(self.confirmed) + VISITS
        wait_until("more records are confirmed", lambda: len(self.confirmed) >= wanted)


def open_shop(hosts: DebianHosts, authority: Authority) -> Visitors:
    first, pair = hosts[0], authority.issue("own", f"DNS:{OWN}", days=90)
    import_shop_image(first)
    first.write("/root/own.pem", pair.cert.read_text() + pair.key.read_text())
    first.ok("faering", "entrance", "add-cert", "/root/own.pem")
    pebble = Pebble(first.sh, first.address)
    pebble.choose()
    deploy(first, "1", "--copy-every 20s " + " ".join(f"--publish web:80={name} --publish book:80={name}{APPEND}" for name in NAMES))
    pebble.follow(Pebble.DELIVERED)
    return Visitors(hosts, {OWN: authority.cert.read_text(), ORDERED: first.read(Pebble.ROOT)})


def starts(hosts: DebianHosts) -> list[str]:
    return [host.sh("docker ps -q | sort | xargs -r docker inspect -f '{{.Name}} {{.State.StartedAt}}'") for host in hosts]


def copies(host: DebianHost) -> set[str]:
    return {copy["id"] for copy in json.loads(host.ok("faering", "volume", "copies", "shop_data", "--json"))}


def fall_back(host: DebianHost) -> None:
    host.apt("install --only-upgrade --allow-downgrades /old/faering*.deb")  # The first option leaves faering-cli out.


@pytest.mark.parametrize("release", [RELEASED, RELEASE_0_3])
def test_an_application_keeps_its_visitors_copies_and_certificates(tmp_path: Path, release: str) -> None:
    with cluster_of(release, tmp_path / "hosts") as hosts:
        first = hosts[0]
        visitors = open_shop(hosts, Authority(tmp_path / "authority"))
        before, local_ca = starts(hosts), first.ok("faering", "entrance", "local-ca")
        with writing_keys(hosts), visitors.visiting():
            for change in (upgrade, fall_back):
                for host in hosts:
                    visitors.stage = f"{change.__name__} of {host.name}"
                    change(host)
                    assert (release[:7] in host.ok("faering", "--version")) == (change is fall_back)
                    wait_for_daemons(host)
                    visitors.wait_for_more()
                    wait_until("a scheduled copy arrives", lambda known=copies(first): copies(first) - known, 180)
                wait_all_right(hosts)
                assert "2 services, unchanged" in deploy(first, "1") and starts(hosts) == before
                assert first.ok("faering", "entrance", "local-ca") == local_ca
        assert visitors.failures == [] and len(visitors.certificates) == len(NAMES), list(visitors.certificates.values())

        # The copy builds on those of both versions. The volume is then replaced by it.
        first.sh("faering volume copy shop_data; faering volume rewind shop_data --to latest --yes")
        deploy(first, "2")
        assert visitors.get(first, OWN, "/").startswith("web 2 ")
        for instance in (1, 2, 3):
            records = first.sh(f"faering app exec shop web --instance {instance} -- wget -qO- http://book/cgi-bin/records")
            assert set(visitors.confirmed) - set(records.split()) == set()
