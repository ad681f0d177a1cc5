"""faering-boot's datasources over a real network: small servers on loopback that answer as the documented services do, and
slow, failing and wrong ones. Everything is written below a folder of the test's own, so no root is needed."""
import base64
import fcntl
import gzip
import json
import os
import ssl
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Iterator
from xml.etree import ElementTree

import pytest
from certificates import Authority, Pair
from stores import BUILD
from waiting import wait_until

BOOT = BUILD / "src/host/boot/faering-boot"
WAIT_SECONDS = 60


class Cloud:
    """A server, its pages (path to body, to (status, body), or to a callable that writes the answer itself), and what was
    asked for."""

    def __init__(self, pair: Pair | None = None) -> None:
        self.pages: dict[str, object] = {}
        self.requests: list[str] = []
        self.needs_header: tuple[str, str] | None = None
        self.failures = 0
        cloud = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:  # noqa: N802, the name is the library's
                cloud.requests.append(self.path)
                cloud.answer(self)

            do_PUT = do_POST = do_GET

            def log_message(self, *_arguments: object) -> None:
                pass

        self.server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        if pair:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pair.cert, pair.key)
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True, do_handshake_on_connect=False)
        self.thread = threading.Thread(target=self.server.serve_forever, daemon=True)
        self.thread.start()
        self.url = f"{'https' if pair else 'http'}://127.0.0.1:{self.server.server_port}/"

    def answer(self, handler: BaseHTTPRequestHandler) -> None:
        page = self.pages.get(handler.path, (404, "not here"))
        if self.failures > 0:
            self.failures -= 1
            page = (503, "later")
        if self.needs_header and handler.headers.get(self.needs_header[0]) != self.needs_header[1]:
            page = (403, "no")
        if callable(page):
            page(handler)
            return
        status, body = page if isinstance(page, tuple) else (200, page)
        body = body.encode() if isinstance(body, str) else body
        handler.send_response(status)
        handler.send_header("Content-Length", str(len(body)))
        handler.end_headers()
        handler.wfile.write(body)

    def close(self) -> None:
        self.server.shutdown()
        self.server.server_close()
        self.thread.join()


@pytest.fixture
def cloud() -> Iterator[Cloud]:
    one = Cloud()
    yield one
    one.close()


@pytest.fixture
def root(tmp_path: Path) -> Path:
    """A machine's files, where "core" is who runs this."""
    (tmp_path / "root/etc").mkdir(parents=True)
    (tmp_path / "root/home/core").mkdir(parents=True)
    (tmp_path / "root/etc/passwd").write_text(f"core:x:{os.getuid()}:{os.getgid()}::/home/core:/bin/sh\n")
    return tmp_path / "root"


def boot(root: Path, *flags: str) -> subprocess.CompletedProcess:
    env = {key: value for key, value in os.environ.items() if not key.lower().endswith("_proxy") and not key.startswith("COREOS_")}
    return subprocess.run([BOOT, *flags, "-root", str(root)], env=env, capture_output=True, text=True, timeout=WAIT_SECONDS)


def text(root: Path, path: str) -> str:
    return (root / path).read_text()


ADDRESSES = "#cloud-config\nwrite_files:\n  - {path: /etc/a, content: $private_ipv4 $public_ipv4}\n"


def test_url(cloud: Cloud, root: Path) -> None:
    cloud.pages["/cc"] = gzip.compress(b"#cloud-config\nhostname: far\n")
    done = boot(root, "-from-url", cloud.url + "cc")
    assert done.returncode == 0, done.stderr
    assert text(root, "etc/hostname") == "far\n"


@pytest.mark.skipif(os.getuid() != 0, reason="it hides a library by a mount")
def test_only_a_download_needs_libcurl(cloud: Cloud, root: Path) -> None:
    def boot_without(*flags: str | Path) -> subprocess.CompletedProcess:
        return subprocess.run(["unshare", "--mount", "sh", "-ec", 'mount --bind /dev/null /usr/lib/*/libcurl.so.4; exec "$@"', "sh",
                               BOOT, "-root", root, *flags], capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)

    for flags in (["-from-url", cloud.url + "cc"], ["-from-ec2-metadata", cloud.url]):
        done = boot_without(*flags)
        assert done.returncode == 1 and "cannot load libcurl.so.4 (Debian: libcurl4)" in done.stderr, done.stderr
    (root / "user-data").write_text("#cloud-config\nhostname: near\n")
    done = boot_without("-from-file", root / "user-data")
    assert done.returncode == 0, done.stderr
    assert text(root, "etc/hostname") == "near\n"


def test_url_that_moved(cloud: Cloud, root: Path) -> None:
    def moved(handler: BaseHTTPRequestHandler) -> None:
        handler.send_response(302)
        handler.send_header("Location", "/there")
        handler.end_headers()

    cloud.pages = {"/cc": moved, "/there": "#cloud-config\nhostname: moved\n"}
    assert boot(root, "-from-url", cloud.url + "cc").returncode == 0
    assert text(root, "etc/hostname") == "moved\n"


def test_ec2(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/2009-04-04/": "meta-data\nuser-data\n", "/2009-04-04/user-data": ADDRESSES,
                   "/2009-04-04/meta-data/public-keys": "0=mine\n", "/2009-04-04/meta-data/public-keys/0/openssh-key": "ssh-rsa KEY\n",
                   "/2009-04-04/meta-data/hostname": "ip-10-0-0-3.internal\n", "/2009-04-04/meta-data/local-ipv4": "10.0.0.3",
                   "/2009-04-04/meta-data/public-ipv4": "54.1.2.3"}
    done = boot(root, "-from-ec2-metadata", cloud.url)
    assert done.returncode == 0, done.stderr
    assert text(root, "etc/a") == "10.0.0.3 54.1.2.3"
    assert text(root, "etc/hostname") == "ip-10-0-0-3.internal\n"
    assert text(root, "home/core/.ssh/authorized_keys") == "ssh-rsa KEY\n"
    assert text(root, "etc/environment") == "COREOS_PRIVATE_IPV4=10.0.0.3\nCOREOS_PUBLIC_IPV4=54.1.2.3\n"


def test_digitalocean(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/metadata/v1": "id\n", "/metadata/v1/user-data": ADDRESSES,
                   "/metadata/v1.json": json.dumps({"hostname": "drop", "public_keys": ["k1", "k2"], "interfaces": {
                       "public": [{"ipv4": {"ip_address": "1.2.3.4"}}], "private": [{"ipv4": {"ip_address": "10.1.0.4"}}]}})}
    assert boot(root, "-from-digitalocean-metadata", cloud.url).returncode == 0
    assert text(root, "etc/a") == "10.1.0.4 1.2.3.4"
    assert text(root, "home/core/.ssh/authorized_keys.d/coreos-cloudinit") == "k1\nk2\n"


def test_gce(cloud: Cloud, root: Path) -> None:
    base = "/computeMetadata/v1/"
    cloud.needs_header = ("Metadata-Flavor", "Google")
    cloud.pages = {base: "instance/\n", base + "instance/attributes/user-data": ADDRESSES,
                   base + "instance/network-interfaces/0/ip": "10.240.0.2",
                   base + "instance/network-interfaces/0/access-configs/0/external-ip": "35.1.1.1",
                   base + "instance/hostname": "vm.c.project.internal"}
    assert boot(root, "-from-gce-metadata", cloud.url).returncode == 0
    assert text(root, "etc/a") == "10.240.0.2 35.1.1.1"


def serve_google(cloud: Cloud, keys: str, user_data: str) -> None:
    base = "/computeMetadata/v1/"
    cloud.pages = {base: "instance/\n", base + "project/attributes/ssh-keys": keys, base + "instance/attributes/user-data": user_data}


def test_key_of_one_google_user_does_not_open_another_account(cloud: Cloud, root: Path) -> None:
    serve_google(cloud, "ana:ssh-rsa A\ncore:ssh-rsa B\ncloudinit:ssh-rsa C\ncorex:ssh-rsa D", "")
    done = boot(root, "-from-gce-metadata", cloud.url)
    assert done.returncode == 0 and "the SSH keys of the user ana in the meta-data are left out" in done.stderr
    assert sorted(text(root, "home/core/.ssh/authorized_keys").splitlines()) == ["ssh-rsa B", "ssh-rsa C"]


@pytest.mark.skipif(os.getuid() != 0, reason="needs root: makes users")
@pytest.mark.parametrize("user_data, made", [("", True), ("#!/bin/sh\n", True), ("#cloud-config\nhostname: [", True),
                                             ("#cloud-config\nssh_authorized_keys: [ssh-rsa K]", False)])
def test_google_users_get_accounts_if_nobody_else_has_a_key(cloud: Cloud, root: Path, user_data: str, made: bool) -> None:
    write_files(root, {"etc/group": "core:x:0:\n", "etc/shadow": "core:*:1::::::\n"})
    serve_google(cloud, "ana:ssh-rsa A\n../x:ssh-rsa X\nben:ssh-rsa B", user_data)
    done = boot(root, "-from-gce-metadata", cloud.url)
    keys = {path.parts[-3]: path.read_text() for path in root.glob("home/*/.ssh/authorized_keys")}
    assert keys == ({"ana": "ssh-rsa A\n", "ben": "ssh-rsa B\n"} if made else {"core": "ssh-rsa K\n"}), done.stderr


HETZNER = """hostname: web
instance-id: 7
local-ipv4: ''
network-config:
  config:
  - mac_address: 96:00:00:00:00:01
    name: eth0
    subnets:
    - {ipv4: true, type: dhcp}
    - address: 2001:db8::1/64
      dns_nameservers: ['2001:db8::53']
      gateway: fe80::1
      ipv6: true
      type: static
    type: physical
  version: 1
vendor_data: "#cloud-config\\nwrite_files: [{path: /etc/vendor, content: v}]"
"""


def test_hetzner_with_its_network_and_vendor_data(cloud: Cloud, root: Path) -> None:
    cloud.pages["/hetzner/v1/metadata"] = HETZNER
    write_files(root, {"etc/systemd/system/dbus-org.freedesktop.network1.service": ""})
    done = boot(root, "-from-hetzner-metadata", cloud.url)
    assert done.returncode == 0 and "network" not in "".join(line for line in done.stderr.splitlines() if "warning" in line), done.stderr
    units = "".join(path.read_text() for path in root.rglob("*.network"))
    assert [line for line in ["96:00:00:00:00:01", "DHCP=ipv4", "Address=2001:db8::1/64", "Gateway=fe80::1"] if line not in units] == []
    assert text(root, "etc/vendor") == "v"


def test_packet_with_its_network(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/": "", "/userdata": ADDRESSES, "/metadata": json.dumps({"hostname": "metal", "ssh_keys": ["k"], "network": {
        "interfaces": [{"name": "enp1s0f0", "mac": "0c:c4:7a:00:00:01"}],
        "addresses": [{"address": "147.1.1.2", "netmask": "255.255.255.254", "gateway": "147.1.1.3", "address_family": 4, "public": True},
                      {"address": "10.1.1.2", "netmask": "255.255.255.0", "gateway": "10.1.1.1", "address_family": 4, "public": False}]}})}
    assert boot(root, "-from-packet-metadata", cloud.url, "-convert-netconf", "packet").returncode == 0
    assert text(root, "etc/a") == "10.1.1.2 147.1.1.2"
    assert "Address=147.1.1.2/31\n" in text(root, "run/systemd/network/00-bond0.network")
    assert "Bond=bond0\n" in text(root, "run/systemd/network/00-enp1s0f0.network")


def test_openstack(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/openstack/latest/meta_data.json": json.dumps({"hostname": "os", "public_keys": {"k": "ssh-rsa OS"},
                                                                  "network_config": {"content_path": "/content/0000"}}),
                   "/openstack/latest/user_data": ADDRESSES, "/openstack/content/0000": "iface eth0 inet dhcp\n",
                   "/2009-04-04/meta-data/local-ipv4": "192.168.0.9"}
    assert boot(root, "-from-openstack-metadata", cloud.url, "-convert-netconf", "debian").returncode == 0
    assert text(root, "etc/a") == "192.168.0.9"
    assert "DHCP=true\n" in text(root, "run/systemd/network/00-eth0.network")


def test_failing_server_is_tried_again(cloud: Cloud, root: Path) -> None:
    cloud.pages["/cc"] = "#cloud-config\nhostname: late\n"
    cloud.failures = 3
    done = boot(root, "-from-url", cloud.url + "cc")
    assert done.returncode == 0, done.stderr
    assert len(cloud.requests) == 5  # three failures, one look, one that counts


def test_slow_source_does_not_hold_up_a_quick_one(cloud: Cloud, root: Path, tmp_path: Path) -> None:
    gate = threading.Event()

    def slow(handler: BaseHTTPRequestHandler) -> None:
        gate.wait(WAIT_SECONDS)

    cloud.pages["/2009-04-04/"] = slow
    (tmp_path / "user-data").write_text("#cloud-config\nhostname: quick\n")
    begin = time.monotonic()
    done = boot(root, "-from-ec2-metadata", cloud.url, "-from-file", str(tmp_path / "user-data"))
    took = time.monotonic() - begin
    gate.set()
    assert done.returncode == 0 and text(root, "etc/hostname") == "quick\n"
    assert took < 5  # the slow one alone would take the ten seconds of its time limit


def test_answer_that_is_too_big_is_refused(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/2009-04-04/": "", "/2009-04-04/user-data": b"#cloud-config\n" + b"#" * (3 * 1024 * 1024)}
    done = boot(root, "-from-ec2-metadata", cloud.url)
    assert done.returncode == 1 and "more than 2097152 bytes" in done.stderr
    assert cloud.requests.count("/2009-04-04/user-data") == 1


def test_gzip_bomb_is_refused(cloud: Cloud, root: Path) -> None:
    cloud.pages["/cc"] = gzip.compress(b"#cloud-config\n" + b"#" * (64 * 1024 * 1024), 9)
    done = boot(root, "-from-url", cloud.url + "cc")
    assert done.returncode == 1 and "the gzip data holds more than 2097152 bytes" in done.stderr
    assert not (root / "etc/hostname").exists()


def test_wrong_metadata_changes_nothing(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/metadata/v1": "", "/metadata/v1/user-data": "#cloud-config\nhostname: h\n", "/metadata/v1.json": "<html>oops</html>"}
    done = boot(root, "-from-digitalocean-metadata", cloud.url)
    assert done.returncode == 1 and "DigitalOcean's meta-data is not JSON" in done.stderr
    assert not (root / "etc/hostname").exists()


def test_user_data_that_is_missing_is_none(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/2009-04-04/": "meta-data\n", "/2009-04-04/meta-data/hostname": "alone"}
    assert boot(root, "-from-ec2-metadata", cloud.url).returncode == 0
    assert text(root, "etc/hostname") == "alone\n"


def test_waagent_and_ovf(root: Path, tmp_path: Path) -> None:
    (tmp_path / "provisioned").touch()
    (tmp_path / "CustomData").write_text(ADDRESSES)
    (tmp_path / "SharedConfig.xml").write_text("<SharedConfig><Incarnation instance='i'/><Instances><Instance id='i' address='10.0.0.4'>"
                                               "<InputEndpoints><Endpoint loadBalancedPublicAddress='1.1.1.1:22'/></InputEndpoints>"
                                               "</Instance></Instances></SharedConfig>")
    assert boot(root, "-from-waagent", str(tmp_path)).returncode == 0
    assert text(root, "etc/a") == "10.0.0.4 1.1.1.1"
    (tmp_path / "ovf-env.xml").write_text(
        "<E xmlns:oe='x'><Property oe:key='guestinfo.hostname' oe:value='vm'/>"
        "<Property oe:key='guestinfo.coreos.config.data' oe:value='I2Nsb3VkLWNvbmZpZwp3cml0ZV9maWxlczogW3twYXRoOiAvZXRjL292ZiwgY29udGVudDogeH1dCg=='/>"
        "<Property oe:key='guestinfo.coreos.config.data.encoding' oe:value='base64'/>"
        "<Property oe:key='guestinfo.interface.0.name' oe:value='eth0'/><Property oe:key='guestinfo.interface.0.dhcp' oe:value='yes'/></E>")
    done = boot(root, "-from-vmware-ovf-env", str(tmp_path / "ovf-env.xml"), "-convert-netconf", "vmware")
    assert done.returncode == 0, done.stderr
    assert text(root, "etc/hostname") == "vm\n" and text(root, "etc/ovf") == "x"
    assert "DHCP=true" in text(root, "run/systemd/network/00-eth0.network")


def test_guest_information_outside_of_vmware_is_refused(root: Path) -> None:
    done = boot(root, "-from-vmware-guestinfo")
    assert done.returncode == 1 and "No datasources available in time: vmware: not a VMware machine" in done.stderr


def test_second_run_changes_nothing(cloud: Cloud, root: Path) -> None:
    cloud.pages["/cc"] = ("#cloud-config\nhostname: same\nssh_authorized_keys: [ssh-rsa A]\nwrite_files: [{path: /etc/x, content: x, "
                          "permissions: '2755'}]\ncoreos: {units: [{name: a.service, mask: true}]}\n")
    first = boot(root, "-from-url", cloud.url + "cc")
    assert first.returncode == 0 and "applied 4 changes" in first.stderr, first.stderr
    second = boot(root, "-from-url", cloud.url + "cc")
    assert second.returncode == 0 and "nothing to change" in second.stderr, second.stderr
    assert json.loads(text(root, "var/lib/faering/boot/state.json"))["changed"] == 0


def test_keys_behind_an_url(cloud: Cloud, root: Path, tmp_path: Path) -> None:
    cloud.pages["/keys"] = json.dumps([{"id": 1, "key": "ssh-rsa ONE"}, {"id": 2, "key": "ssh-rsa TWO"}])
    (tmp_path / "user-data").write_text(f"#cloud-config\nusers: [{{name: core, coreos-ssh-import-url: '{cloud.url}keys'}}]\n")
    done = boot(root, "-from-file", str(tmp_path / "user-data"))
    assert done.returncode == 0, done.stderr
    assert text(root, "home/core/.ssh/authorized_keys.d/coreos-cloudinit-core") == "ssh-rsa ONE\nssh-rsa TWO\n"
    cloud.pages["/keys"] = "<html>"
    (tmp_path / "user-data").write_text(f"#cloud-config\nhostname: h\nusers: [{{name: core, coreos-ssh-import-url: '{cloud.url}keys'}}]\n")
    done = boot(root, "-from-file", str(tmp_path / "user-data"))
    assert done.returncode == 1 and "line 3: SSH keys of the user core: the response is not a JSON list of keys" in done.stderr
    assert text(root, "etc/hostname") == "h\n"


# ---- https ----

def boot_trusting(authority: Authority, root: Path, *command: str) -> subprocess.CompletedProcess:
    """In a mount namespace in which the system trusts nobody else."""
    inside = "mount --bind $0 /etc/ssl/certs/ca-certificates.crt && exec \"$@\""
    env = {key: value for key, value in os.environ.items() if not key.lower().endswith("_proxy") and not key.startswith("COREOS_")}
    return subprocess.run(["unshare", "--mount", "sh", "-c", inside, str(authority.cert), *command, "-root", str(root)], env=env,
                          capture_output=True, text=True, timeout=WAIT_SECONDS)


needs_root = pytest.mark.skipif(os.getuid() != 0, reason="needs root: what the system trusts is another in a mount namespace")


@needs_root
def test_https(root: Path, tmp_path: Path) -> None:
    authority = Authority(tmp_path / "ca")
    cloud = Cloud(authority.issue("server"))
    try:
        cloud.pages = {"/2009-04-04/": "", "/2009-04-04/user-data": ADDRESSES, "/2009-04-04/meta-data/local-ipv4": "10.0.0.3"}
        done = boot_trusting(authority, root, str(BOOT), "-from-ec2-metadata", cloud.url)
        assert done.returncode == 0, done.stderr
        assert text(root, "etc/a") == "10.0.0.3"
    finally:
        cloud.close()


@needs_root
@pytest.mark.parametrize("why", ["another authority", "another host"])
def test_https_of_a_server_that_is_not_trusted(root: Path, tmp_path: Path, why: str) -> None:
    """Asked by -strict, which asks once: a source that cannot be reached is asked again until it is given up."""
    authority, other = Authority(tmp_path / "ca"), Authority(tmp_path / "other", "other")
    cloud = Cloud(other.issue("server") if why == "another authority" else authority.issue("server", hosts="DNS:elsewhere"))
    try:
        cloud.pages["/token"] = "{}"
        user_data = tmp_path / "user-data"
        user_data.write_text(f"#cloud-config\ncoreos: {{etcd2: {{discovery: '{cloud.url}token'}}}}\n")
        done = boot_trusting(authority, root, str(BOOT), "-strict", "-from-file", str(user_data))
        assert done.returncode == 1 and "the discovery URL does not respond" in done.stderr, done.stderr
        assert ("certificate" in done.stderr if why == "another authority" else "127.0.0.1" in done.stderr.split("does not respond")[1]), done.stderr
        assert cloud.requests == [] and not (root / "run").exists()
    finally:
        cloud.close()


# ---- CloudSigma ----

@needs_root
def test_cloudsigma(root: Path) -> None:
    """The hypervisor is this test, at the other end of a terminal that stands in for the serial port."""
    context = json.dumps({"name": "sigma", "uuid": "u", "meta": {"ssh_public_key": "ssh-rsa K me", "base64_fields": "cloudinit-user-data",
                                                                "cloudinit-user-data": base64.b64encode(ADDRESSES.encode()).decode()},
                          "nics": [{"mac": "22:00:00:00:00:01", "ip_v4_conf": {"ip": {"uuid": "31.1.1.1"}}, "vlan": None}]})
    ours, theirs = os.openpty()
    questions: list[bytes] = []

    def hypervisor() -> None:
        asked = b""
        while len(questions) < 2:
            asked += os.read(ours, 100)
            if asked.endswith(b">"):
                questions.append(asked)
                asked = b""
                os.write(ours, context.encode() + b"\x04")

    thread = threading.Thread(target=hypervisor, daemon=True)
    thread.start()
    inside = ("mount -t tmpfs none /sys/class && mkdir -p /sys/class/dmi/id && echo CloudSigma >/sys/class/dmi/id/product_name && "
              "mount --bind $0 /mnt && touch /mnt/ttyS1 && mount --bind $1 /mnt/ttyS1 && mount --rbind /mnt /dev && shift && exec \"$@\"")
    folder = root.parent / "dev"
    folder.mkdir()
    done = subprocess.run(["unshare", "--mount", "sh", "-c", inside, str(folder), os.ttyname(theirs), str(BOOT), "-oem", "cloudsigma", "-root",
                           str(root)], capture_output=True, text=True, timeout=WAIT_SECONDS)
    thread.join(1)
    os.close(theirs)
    os.close(ours)
    assert done.returncode == 0, done.stderr
    assert questions == [b"<\n\n>"] * 2
    assert text(root, "etc/a") == "31.1.1.1" and text(root, "etc/hostname") == "sigma\n"
    assert text(root, "home/core/.ssh/authorized_keys") == "ssh-rsa K me\n"


@pytest.mark.parametrize("status", [401, 410, 429])
def test_busy_service_is_not_taken_for_one_without_user_data(cloud: Cloud, root: Path, status: int) -> None:
    def busy_once(handler: BaseHTTPRequestHandler) -> None:
        cloud.pages[handler.path] = ADDRESSES
        handler.send_error(status)

    cloud.pages = {"/latest/api/token": "token\n", "/2009-04-04/": "", "/2009-04-04/user-data": busy_once}
    done = boot(root, "-from-ec2-metadata", cloud.url)
    assert done.returncode == 0 and (root / "etc/a").exists(), done.stderr


@needs_root
def test_https_is_not_redirected_to_http(cloud: Cloud, root: Path, tmp_path: Path) -> None:
    def moved(handler: BaseHTTPRequestHandler) -> None:
        handler.send_response(302)
        handler.send_header("Location", cloud.url)
        handler.send_header("Content-Length", "0")
        handler.end_headers()

    authority = Authority(tmp_path / "ca")
    secure = Cloud(authority.issue("server"))
    try:
        secure.pages = {"/2009-04-04/": "", "/2009-04-04/user-data": moved}
        done = boot_trusting(authority, root, str(BOOT), "-from-ec2-metadata", secure.url)
        assert done.returncode == 1 and '"http"' in done.stderr and cloud.requests == [], done.stderr
    finally:
        secure.close()


def test_keys_of_the_cloud_come_despite_broken_user_data(cloud: Cloud, root: Path) -> None:
    cloud.pages = {"/2009-04-04/": "", "/2009-04-04/user-data": "#cloud-config\nhostname: [", "/2009-04-04/meta-data/public-keys": "ssh-rsa A"}
    assert boot(root, "-from-ec2-metadata", cloud.url).returncode == 1
    assert text(root, "home/core/.ssh/authorized_keys") == "ssh-rsa A\n" and not (root / "etc/hostname").exists()


def test_the_search_does_not_disturb_a_source_that_is_writing(tmp_path: Path) -> None:
    folder, facts = tmp_path / "root/var/lib/faering/boot", tmp_path / "facts"
    folder.mkdir(parents=True)
    facts.mkdir()  # of no cloud
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        search = subprocess.Popen([BOOT, "-root", tmp_path / "root", "-find", "-find-facts", facts])
        wait_until("it waits for the lock", lambda: search.poll() is not None or f" {search.pid} " in Path("/proc/locks").read_text(), WAIT_SECONDS)
        early = (folder / "search").exists()
    assert search.wait(WAIT_SECONDS) == 0
    assert not early and (folder / "search").exists()


# ---- Azure ----

GOAL_STATE = """<?xml version="1.0" encoding="utf-8"?>
<GoalState><Version>2012-11-30</Version><Incarnation>{}</Incarnation><Container><ContainerId>c&amp;1</ContainerId>
<RoleInstanceList><RoleInstance><InstanceId>role.web</InstanceId><State>Started</State></RoleInstance></RoleInstanceList>
</Container></GoalState>"""


def serve_azure(cloud: Cloud, user_data: str) -> list[tuple[str | None, ...]]:
    """Gives the list of the reports that were accepted. The goal state changes once, just before the first report."""
    reports: list[tuple[str | None, ...]] = []

    def health(handler: BaseHTTPRequestHandler) -> None:
        report = ElementTree.fromstring(handler.rfile.read(int(handler.headers["Content-Length"])))
        role = "Container/RoleInstanceList/Role/"
        current = report.findtext("GoalStateIncarnation") == "2"
        cloud.pages["/machine/?comp=goalstate"] = GOAL_STATE.format(2)
        if current:
            reports.append((handler.command, handler.headers["x-ms-version"], handler.headers["Content-Type"],
                            *map(report.findtext, ["Container/ContainerId", role + "InstanceId", role + "Health/State"])))
        handler.send_response(200 if current else 410)
        handler.send_header("Content-Length", "0")
        handler.end_headers()

    compute = {"vmId": "1", "name": "web", "userData": base64.b64encode(user_data.encode()).decode()}
    cloud.pages = {"/metadata/instance?api-version=2021-08-01": json.dumps({"compute": compute}),
                   "/machine/?comp=goalstate": GOAL_STATE.format(1), "/machine?comp=health": health}
    return reports


@pytest.mark.parametrize("user_data, code", [("#cloud-config\n", 0), ("#cloud-config\nhostname: [", 1)])
def test_azure_hears_that_the_machine_is_ready(cloud: Cloud, root: Path, user_data: str, code: int) -> None:
    reports = serve_azure(cloud, user_data)
    done = boot(root, "-from-azure-metadata", cloud.url)
    assert done.returncode == code, done.stderr
    assert reports == [("POST", "2012-11-30", "text/xml; charset=utf-8", "c&1", "role.web", "Ready")]


@pytest.mark.parametrize("file, flags", [("run/cloud-init/instance-data.json", []), ("etc/nothing", ["-validate"]),
                                         ("etc/systemd/system/multi-user.target.wants/walinuxagent.service", [])])
def test_azure_hears_nothing_when_another_program_reports(cloud: Cloud, root: Path, file: str, flags: list[str]) -> None:
    serve_azure(cloud, "#cloud-config\n")
    (root / file).parent.mkdir(parents=True, exist_ok=True)
    (root / file).touch()
    assert boot(root, "-from-azure-metadata", cloud.url, *flags).returncode == 0
    assert not [path for path in cloud.requests if path.startswith("/machine")]


@needs_root
def test_administrator_of_azure_gets_the_keys(cloud: Cloud, root: Path) -> None:
    serve_azure(cloud, "")
    write_files(root, {"etc/group": "core:x:0:\n", "etc/shadow": "core:*:1::::::\n"})
    cloud.pages["/metadata/instance?api-version=2021-08-01"] = json.dumps(
        {"compute": {"osProfile": {"adminUsername": "azureuser"}, "publicKeys": [{"keyData": "ssh-rsa A\r\n"}]}})
    done = boot(root, "-from-azure-metadata", cloud.url)
    assert done.returncode == 0 and "if this machine was given custom data" in done.stderr, done.stderr
    assert text(root, "home/azureuser/.ssh/authorized_keys") == "ssh-rsa A\n"


def test_report_to_azure_that_fails_is_a_warning(cloud: Cloud, root: Path) -> None:
    serve_azure(cloud, "#cloud-config\n")
    del cloud.pages["/machine/?comp=goalstate"]
    done = boot(root, "-from-azure-metadata", cloud.url)
    assert done.returncode == 0 and "cannot report to Azure that the machine is ready" in done.stderr


# ---- drives ----

def write_files(folder: Path, files: dict[str, str]) -> str:
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(content)
    return str(folder)


def test_addresses_of_a_config_drive(root: Path, tmp_path: Path) -> None:
    drive = write_files(tmp_path / "drive", {"openstack/latest/user_data": ADDRESSES,
                                             "ec2/latest/meta-data.json": '{"local-ipv4": "10.0.0.5", "public-ipv4": "192.0.2.5"}'})
    assert boot(root, "-from-configdrive", drive).returncode == 0
    assert text(root, "etc/a") == "10.0.0.5 192.0.2.5"
    assert not (root / "etc/environment").exists()  # a copy of the disk would keep them


def test_config_drive_of_proxmox(root: Path, tmp_path: Path) -> None:
    interfaces = ("auto lo\niface lo inet loopback\n\n        dns_nameservers 10.0.0.53\n        dns_search example.org\n"
                  "auto eth0\niface eth0 inet static\n        address 10.0.0.5\n        netmask 255.255.255.0\n        gateway 10.0.0.1\n"
                  "        mtu 1400\n        post-up echo a\niface eth0 inet6 static\n        address 2001:db8::5\n        netmask 64\n")
    drive = write_files(tmp_path / "drive", {"openstack/latest/user_data": ADDRESSES, "openstack/content/0000": interfaces,
                                             "openstack/latest/meta_data.json": '{"network_config": {"content_path": "/content/0000"}}'})
    write_files(root, {"etc/systemd/system/dbus-org.freedesktop.network1.service": ""})
    done = boot(root, "-from-configdrive", drive)
    assert done.returncode == 0 and text(root, "etc/a") == "10.0.0.5", done.stderr
    units = "".join(path.read_text() for path in root.rglob("*.network"))
    wanted = ["Address=10.0.0.5/24", "Gateway=10.0.0.1", "Address=2001:db8::5/64", "DNS=10.0.0.53", "example.org", "MTUBytes=1400"]
    assert [line for line in wanted if line not in units] == [] and "post-up" in done.stderr, units + done.stderr


def test_address_of_the_administrator_counts_more_than_an_inferred_one(root: Path, tmp_path: Path) -> None:
    drive = write_files(tmp_path / "drive", {"user-data": ADDRESSES, "meta-data": "",
                                             "network-config": "{version: 2, ethernets: {eth0: {addresses: [192.0.2.5/24]}}}"})
    (root / "etc/environment").write_text("COREOS_PRIVATE_IPV4=10.9.9.9\n")
    assert boot(root, "-from-configdrive", drive).returncode == 0
    assert text(root, "etc/a") == "10.9.9.9 192.0.2.5"


def test_disabled_drive_is_left_alone(root: Path, tmp_path: Path) -> None:
    drive = write_files(tmp_path / "drive", {"user-data": ADDRESSES, "meta-data": "dsmode: disabled\nlocal-hostname: web\n"})
    assert boot(root, "-from-configdrive", drive).returncode == 0
    assert not (root / "etc/a").exists() and not (root / "etc/hostname").exists()


# ---- machines of their own: a network without a way out, and a /sys that says what the test wants ----

SERVICE_ON_IPV6 = """
import http.server, socket, subprocess, sys, threading
class Server(http.server.HTTPServer):
    address_family = socket.AF_INET6
    server_bind = http.server.socketserver.TCPServer.server_bind
server = Server(("::", 80), http.server.SimpleHTTPRequestHandler)
threading.Thread(target=server.serve_forever, daemon=True).start()
sys.exit(subprocess.run(sys.argv[1:]).returncode)
"""


def boot_isolated(root: Path, folder: Path, setup: str, *command: str) -> subprocess.CompletedProcess:
    inside = f'mount -t tmpfs none /sys/class && {setup} && exec "$@"'
    return subprocess.run(["unshare", "--mount", "--net", "sh", "-c", inside, "-", *command, "-root", str(root)], cwd=folder,
                          env={"PATH": os.environ["PATH"], "http_proxy": "http://127.0.0.1:1"},
                          capture_output=True, text=True, timeout=WAIT_SECONDS)


@needs_root
def test_hetzner_without_ipv4(root: Path, tmp_path: Path) -> None:
    write_files(tmp_path, {"facts/sys_vendor": "Hetzner\n", "hetzner/v1/metadata": "hostname: six\ninstance-id: 1\n"})
    setup = ("mkdir -p /sys/class/net/card/device && ip link set lo up && ip link add card type veth peer name other && "
             "ip link set card up && ip link set other up && ip address add fe80::a9fe:a9fe/64 dev card nodad")
    done = boot_isolated(root, tmp_path, setup, sys.executable, "-c", SERVICE_ON_IPV6, str(BOOT), "-find", "-find-facts", "facts")
    assert done.returncode == 0, done.stderr
    assert text(root, "etc/hostname") == "six\n"
    assert "fe80" not in text(root, "var/lib/faering/boot/instance.json")  # the same source as over IPv4


@needs_root
def test_vmware_with_an_ovf_environment_and_guest_information(root: Path, tmp_path: Path) -> None:
    network = base64.b64encode(b"{version: 2, ethernets: {eth0: {addresses: [10.0.0.5/24]}}}").decode()
    write_files(tmp_path, {"vmware-rpctool": '#!/bin/sh\nexec cat "/usr/sbin/${1#info-get }"\n', "guestinfo.userdata": ADDRESSES,
                           "guestinfo.ovfenv": "<E><Property key='public-keys' value='ssh-rsa A'/></E>",
                           "guestinfo.metadata": f"local-hostname: vm\nnetwork: {network}\nnetwork.encoding: base64\n"})
    (tmp_path / "vmware-rpctool").chmod(0o755)
    setup = "mkdir -p /sys/class/dmi/id && echo VMware >/sys/class/dmi/id/sys_vendor && mount --bind . /usr/sbin"
    done = boot_isolated(root, tmp_path, setup, str(BOOT), "-from-vmware-guestinfo")
    assert done.returncode == 0, done.stderr
    assert text(root, "etc/hostname") == "vm\n" and text(root, "etc/a") == "10.0.0.5"
    assert "ssh-rsa A" in text(root, "home/core/.ssh/authorized_keys")
