"""The engine's routes for deploy keys. Every server here is a mock, in the engine's network namespace or in another that the test makes."""
import base64
import contextlib
import gzip
import io
import json
import ssl
import subprocess
import tarfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import urlencode

import pytest
from certificates import Authority
from engines import BuildResult, Engine, build_context
from scripted_registry import ARCHITECTURE, BASIC, OCI, Answer, Request, ScriptedRegistry, digest, refusal

OWN, LAN, LINK_LOCAL = "10.9.0.1", "10.9.0.2", "169.254.7.7"
REGISTRY = f"{LAN}:5000"
TAG = "faering.invalid/app:"
SETTINGS = {"insecure-registries": ["10.9.0.0/24", "169.254.0.0/16"]}
HOST = f"""
mkdir -p /run/etc /run/work /run/faering/files; mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work overlay /etc
rm -f /etc/hosts /etc/resolv.conf; echo 127.0.0.1 localhost innocent.test >/etc/hosts; echo nameserver {OWN} >/etc/resolv.conf
mkdir -p /etc/docker; echo '{json.dumps(SETTINGS)}' >/etc/docker/daemon.json
echo '{{"{REGISTRY}": {{"username": "me", "password": "secret"}}}}' >/run/faering/files/logins.json"""


@dataclass
class Site:
    engine: Engine
    lan: SimpleNamespace  # stands for an engine where a mock needs a network namespace
    registry: ScriptedRegistry
    store: ScriptedRegistry  # the store's port on another machine
    local: ScriptedRegistry  # port 8080 of the engine's machine


def answer_usually(request: Request) -> Answer | None:
    if request.path == "/page":
        return Answer(200, b"FROM scratch\nLABEL a=b\n")
    if "to" in request.query:
        return Answer(302, headers={"Location": request.query["to"][0]})
    if "/private/" in request.path and request.authorization != BASIC:
        return refusal(401, "UNAUTHORIZED", "log in first", **{"WWW-Authenticate": 'Basic realm="mock"'})
    return None


@pytest.fixture(name="shared", scope="module")
def shared_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with contextlib.ExitStack() as stack:
        engine = stack.enter_context(Engine(tmp_path_factory.mktemp("confined"), host=HOST))
        holder = stack.enter_context(subprocess.Popen(["unshare", "-n", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        holder.stdout.readline()
        done = engine.run("sh", "-ec", f"""
            ip link add lan type veth peer name eth0 netns {holder.pid}; ip addr add {OWN}/24 dev lan; ip link set lan up
            nsenter -n -t {holder.pid} sh -ec 'ip addr add {LAN}/24 dev eth0; ip addr add {LINK_LOCAL}/32 dev eth0; ip link set eth0 up'
            ip route add {LINK_LOCAL} via {LAN}""")
        assert done.returncode == 0, done.stderr
        lan = SimpleNamespace(holder=holder)
        yield Site(engine, lan, *(stack.enter_context(ScriptedRegistry(*place)) for place in ((lan, 5000), (lan, 2379), (engine, 8080))))


@pytest.fixture(name="site")
def site_fixture(shared: Site) -> Site:
    for mock in (shared.registry, shared.store, shared.local):
        mock.script = answer_usually
        mock.requests.clear()
    return shared


def build(site: Site, text: str, *, route: str = "/faering/confined/build", app: str = "shop", secret: str = "", **query: object) -> BuildResult:
    values = {"version": 2, "t": f"{TAG}{app}.building", "allowed": "bb", **query}
    headers = {"X-Faering-Secrets": f"token={base64.urlsafe_b64encode(secret.encode()).decode()}"} if secret else {}
    return BuildResult(*site.engine.request("POST", f"{route}?{urlencode(values, doseq=True)}", build_context({"Dockerfile": text}), headers=headers))


def ordinary(site: Site, text: str, **query: object) -> BuildResult:
    return build(site, text, route="/build", **query)


def built(result: BuildResult) -> BuildResult:
    assert result.error is None, (result.error, result.text)
    return result


def why(result: BuildResult) -> str:
    assert result.error, result.text
    return result.error if isinstance(result.error, str) else result.error["message"]


def pull(site: Site, name: str, tag: str = f"{TAG}shop.building") -> str:
    """Returns the reason of a failure, or an empty text."""
    status, data = site.engine.request("POST", f"/faering/confined/pull?{urlencode({'application': 'shop', 'image': name, 't': tag})}")
    return data.decode() if status != 200 or b'"error"' in data else ""


def foreign_names(site: Site) -> dict[str, str]:
    images = site.engine.json("GET", "/images/json")
    return {name: image["Id"] for image in images for name in (image["RepoTags"] or []) + (image["RepoDigests"] or [])
            if not name.startswith((f"{TAG}shop.", "<none>"))}


def pull_with_login(site: Site, name: str) -> None:
    status, data = site.engine.request("POST", f"/images/create?fromImage={name}")
    assert status == 200 and b'"error"' not in data, data


# ---- images ----

def test_a_build_gets_no_image_of_another_application(site: Site) -> None:
    other = built(ordinary(site, "FROM bb\nRUN echo theirs >/theirs", t=[f"{TAG}shopping.1", f"{REGISTRY}/private/loaded"])).id
    built(ordinary(site, f"FROM bb\nONBUILD COPY --from={other} /theirs /", t="trigger"))
    for name in (other, other[7:19], f"{TAG}shopping.1", f"{REGISTRY}/private/loaded"):
        for text in (f"ARG A\nFROM {name}", f"FROM bb\nCOPY --from={name} /theirs /", f"FROM bb\nRUN --mount=from={name},target=/x true"):
            said = why(build(site, text, allowed=["bb", other, other[7:19], f"{TAG}shop.1"]))
            assert "line 2 of the Dockerfile" in said and "faering app allow shop KEY --image " in said, said
        built(ordinary(site, f"FROM {name}"))
    assert f"--image {REGISTRY}/private/loaded\"" in said
    assert "line 1 of the Dockerfile" in why(build(site, "FROM trigger", allowed="trigger"))
    built(build(site, f"FROM {REGISTRY}/private/loaded", allowed=f"{REGISTRY}/private/loaded:other"))
    built(build(site, f"FROM {TAG}shopping.1", app="shopping", pull=1))


def test_the_engine_says_how_a_name_may_be_used(site: Site) -> None:
    allowed = ["postgres:17", "ghcr.io/acme/base", "sha256:abcd", f"{TAG}blog.1"]
    expected = {"docker.io/library/postgres:16": "listed", "ghcr.io/acme/base:1": "listed", "ghcr.io/acme/base/more": "public",
                "docker.io/ghcr.io/acme/base": "public", f"{TAG}shop.1": "own", f"{TAG}shop.1@{digest(b'')}": "none", f"{TAG}blog.1": "none",
                "sha256:abcd": "none", "abcd": "none"}
    for name, access in expected.items():
        query = urlencode({"application": "shop", "image": name, "allowed": allowed}, doseq=True)
        assert site.engine.json("GET", f"/faering/confined/access?{query}")["Access"] == access, name


def test_only_an_allowed_repository_is_pulled_with_the_login(site: Site) -> None:
    name = f"{REGISTRY}/private/base"
    site.registry.tags["secret"] = manifest = site.registry.add_image(site.registry.add_layer())["digest"]
    assert "log in first" in why(build(site, f"FROM {name}:secret")) and "log in first" in pull(site, f"{name}:secret")
    assert not any(request.authorization for request in site.registry.requests)
    built(build(site, f"FROM {name}:secret", allowed=name))
    assert "log in first" in pull(site, f"{name}:secret") and "log in first" in pull(site, f"{name}@{manifest}")
    for disguise in (f"{TAG}shop.1@{manifest}", f"{REGISTRY}/private/mine@{manifest}"):
        assert "app allow" in why(build(site, f"FROM {disguise}", allowed=f"{REGISTRY}/private/mine"))
        built(ordinary(site, f"FROM {disguise}"))


def test_a_public_image_gets_no_name_and_must_be_served_to_the_application(site: Site) -> None:
    name = f"{REGISTRY}/public/base:moving"
    site.registry.tags["moving"] = site.registry.tags["latest"]
    pull_with_login(site, name)
    before = foreign_names(site)
    layer = site.registry.add_layer()
    site.registry.tags["moving"] = site.registry.add_image(layer)["digest"]
    first = built(build(site, f"FROM {name}")).id
    assert built(build(site, f"FROM {name}")).id == first and len(site.registry.asked("GET", layer)) == 1
    assert not pull(site, name)
    assert site.engine.json("GET", f"/images/{TAG}shop.building/json")["RootFS"]["Layers"] == [digest(gzip.decompress(site.registry.blobs[layer]))]
    assert "tag of the application" in pull(site, name, "docker.io/library/bb:latest")
    assert "cannot give the name bb" in why(build(site, "FROM bb", t=[f"{TAG}shop.building", "bb"]))
    assert foreign_names(site) == before
    site.registry.script = lambda request: refusal(403, "DENIED", "no longer public") if "/manifests/" in request.path else None
    assert built(build(site, f"FROM {name}")).id == first
    assert "no longer public" in why(build(site, f"FROM {name}", pull=1))
    assert "no longer public" in why(build(site, f"FROM {name}", app="other"))


def test_a_manifest_cannot_borrow_what_the_machine_has(site: Site) -> None:
    registry = site.registry
    layer = registry.add_layer()
    registry.tags["theirs"] = registry.add_image(layer)["digest"]
    pull_with_login(site, f"{REGISTRY}/private/theirs:theirs")
    rootfs = {"type": "layers", "diff_ids": [digest(gzip.decompress(registry.blobs.pop(layer)))]}
    config = registry.add("config.v1+json", json.dumps({"architecture": ARCHITECTURE, "os": "linux", "rootfs": rootfs}).encode())
    forged = {"schemaVersion": 2, "mediaType": f"{OCI}manifest.v1+json", "config": config,
              "layers": [registry.add("layer.v1.tar+gzip", registry.blobs[registry.layer])]}
    registry.tags["forged"] = registry.add("", json.dumps(forged).encode())["digest"]
    assert layer in pull(site, f"{REGISTRY}/public/thief:theirs")
    assert "but the image says" in pull(site, f"{REGISTRY}/public/thief:forged")
    for tag in ("theirs", "forged"):
        pull_with_login(site, f"{REGISTRY}/public/thief:{tag}")


def test_an_alias_stands_for_an_image_but_not_for_a_stage(site: Site) -> None:
    built(build(site, "FROM bb\nRUN echo first >/note", t=f"{TAG}shop.first"))
    text = "FROM docker.io/library/base:latest AS base\nRUN echo second >>/note\nFROM base\nRUN cat /note"
    assert "first\nsecond" in built(build(site, text, aliases=json.dumps(["base", f"{TAG}shop.first"]))).text


def test_the_machine_s_certificate_is_a_login(site: Site, tmp_path: Path) -> None:
    class Noting(ssl.SSLSocket):
        def do_handshake(self, block: bool = False) -> None:
            super().do_handshake(block)
            shown.append(self.getpeercert())

    shown = []
    authority = Authority(tmp_path / "pki")
    pair = authority.issue("registry", f"IP:{LAN}")
    folder = f"/etc/docker/certs.d/{LAN}:5001"
    site.engine.run("sh", "-ec", f"mkdir -p {folder}; cp {pair.cert} {folder}/client.cert; cp {pair.key} {folder}/client.key")
    with ScriptedRegistry(site.lan, 5001, pair) as registry:
        registry.context.load_verify_locations(authority.cert)
        registry.context.verify_mode = ssl.CERT_OPTIONAL
        registry.context.sslsocket_class = Noting
        assert not pull(site, f"{LAN}:5001/base") and shown and not any(shown)
        pull_with_login(site, f"{LAN}:5001/base:latest")
        assert any(shown)


# ---- the network ----

def probe(*addresses: str) -> str:
    return "FROM bb\nRUN " + "; ".join(f"wget -qO /dev/null http://{address}/page 2>/dev/null && echo reached {address}" for address in addresses) + "; true"


def reached(result: BuildResult) -> list[str]:
    return [line.split()[1] for line in built(result).text.splitlines() if line.startswith("reached ")]


def test_commands_reach_only_name_servers_and_other_machines(site: Site) -> None:
    engine = site.engine
    neighbour = engine.start_container("sh", "-c", "mkdir /www; touch /www/page; httpd -f -h /www")
    found = engine.inspect(neighbour)
    engine.wait_for_port(80, "nsenter", "-n", "-t", str(found["State"]["Pid"]))
    allowed = [REGISTRY, f"{OWN}:53"]
    fenced = [f"{OWN}:8080", f"{found['NetworkSettings']['Gateway']}:8080", f"{LAN}:2379", f"{LINK_LOCAL}:5000", found["NetworkSettings"]["IPAddress"]]
    with ScriptedRegistry(engine, 53) as name_server:
        name_server.script = answer_usually
        assert reached(build(site, probe(*allowed, *fenced))) == allowed
        assert not site.local.requests and not site.store.requests
        assert reached(ordinary(site, probe(*allowed, *fenced))) == allowed + fenced
    engine.request("DELETE", f"/containers/{neighbour}?force=1")


def test_a_network_that_is_made_during_a_command_is_fenced(site: Site) -> None:
    def answer_when_made(request: Request) -> Answer | None:
        if request.path == "/make":
            site.engine.json("POST", "/networks/create", {"Name": "late", "IPAM": {"Config": [{"Subnet": "10.77.0.0/24"}]}}, 201)
        return answer_usually(request)

    site.registry.script = answer_when_made
    assert not reached(build(site, probe("10.77.0.1:8080").replace("RUN ", f"RUN wget -q http://{REGISTRY}/make 2>/dev/null; ")))
    assert reached(ordinary(site, probe("10.77.0.1:8080")))
    site.engine.request("DELETE", "/networks/late")


def test_a_build_chooses_nothing_of_the_host(site: Site) -> None:
    assert "line 2 of the Dockerfile: a deploy key cannot use the host's network" in why(build(site, "FROM bb\nRUN --network=host true"))
    for network in ("host", "container:other", "other"):
        assert f"cannot use the network {network}" in why(build(site, "FROM bb\nRUN true", networkmode=network))
    built(build(site, "FROM bb\nRUN --network=none true"))
    text = "FROM bb\nRUN grep -E 'Seccomp:|CapBnd' /proc/self/status; echo files $(ulimit -n)"
    settings = {"securityopt": '["seccomp=unconfined"]', "ulimits": '[{"Name": "nofile", "Soft": 77, "Hard": 77}]', "version": 1}
    for result, is_confined in ((build(site, text, **settings), True), (ordinary(site, text, **settings), False)):
        said = built(result).text
        has_packet_sockets = int(said.split("CapBnd:\t")[1].split()[0], 16) >> 13 & 1
        assert [not has_packet_sockets, "files 77" not in said, "SecurityOpt has no effect" in said] == [is_confined] * 3, said


@pytest.mark.parametrize("address", ["127.0.0.1:8080", "0.0.0.0:8080", "[::ffff:127.0.0.1]:8080", "innocent.test:8080", f"{OWN}:8080", f"{LAN}:2379",
                                     f"{LINK_LOCAL}:5000"])
def test_the_engine_fetches_nothing_from(site: Site, address: str) -> None:
    url = f"http://{address}/page"
    attempts = [{"text": f"FROM scratch\nADD {url} /"}, {"text": f"FROM scratch\nADD http://{REGISTRY}/away?to={url} /"}, {"text": "", "remote": url}]
    for attempt in attempts:
        assert "may not reach" in why(build(site, **attempt))
    assert not any(mock.asked("GET", "/page") for mock in (site.registry, site.store, site.local))
    for attempt in attempts:
        built(ordinary(site, **attempt))
    built(build(site, f"FROM scratch\nADD http://{REGISTRY}/page /"))


def test_a_registry_leads_a_pull_nowhere_inside(site: Site) -> None:
    def redirect(request: Request) -> Answer | None:
        return Answer(307, headers={"Location": f"http://{site.local.host}{request.path}"}) if "/manifests/" in request.path else None

    def challenge(_: Request) -> Answer:
        return refusal(401, "UNAUTHORIZED", "get a token", **{"WWW-Authenticate": f'Bearer realm="http://{site.local.host}/token"'})

    assert "may not reach" in pull(site, f"{site.local.host}/base") and not site.local.requests
    for script in (redirect, challenge):
        site.registry.script = script
        site.local.requests.clear()
        assert "may not reach" in pull(site, f"{REGISTRY}/public/led") and not site.local.requests
        site.engine.request("POST", f"/images/create?fromImage={REGISTRY}/public/led:latest")
        assert site.local.requests


def test_a_proxy_is_not_asked_for_a_fenced_address(site: Site) -> None:
    def configure(settings: dict) -> None:
        assert site.engine.run("sh", "-c", f"echo '{json.dumps(settings)}' >/etc/docker/daemon.json").returncode == 0

    text = f"FROM scratch\nADD http://{LINK_LOCAL}:5000/page /"
    configure({"proxies": {"http-proxy": f"http://{REGISTRY}"}})
    try:
        assert "may not reach" in why(build(site, text)) and not site.registry.requests
        built(ordinary(site, text))
        built(build(site, "FROM scratch\nADD http://10.9.0.3/page /"))
    finally:
        configure(SETTINGS)


def test_a_device_is_not_read_as_a_dockerfile_or_as_a_list_of_users(site: Site) -> None:
    data, zero = io.BytesIO(), tarfile.TarInfo("Dockerfile")
    zero.type, zero.devmajor, zero.devminor = tarfile.CHRTYPE, 1, 5
    with tarfile.open(fileobj=data, mode="w") as tar:
        tar.addfile(zero)
    site.registry.script = lambda _: Answer(200, data.getvalue())
    assert "Cannot locate specified Dockerfile" in why(build(site, "", remote=f"http://{REGISTRY}/context.tar"))
    built(build(site, "FROM bb\nRUN busybox rm /etc/passwd; busybox mknod /etc/passwd c 1 5\nRUN true"))


# ---- caches ----

def test_a_cache_mount_is_the_application_s_alone(site: Site) -> None:
    def text(word: str) -> str:
        return f"FROM bb\nRUN --mount=type=cache,target=/cache echo found: $(ls /cache).; touch /cache/{word}"

    assert "found: ." in built(ordinary(site, text("admin"), app="blog")).text
    assert "found: ." in built(build(site, text("shop"))).text
    assert "found: ." in built(build(site, text("blog"), app="blog")).text
    assert "found: shop." in built(build(site, text("again"))).text
    assert "found: admin." in built(ordinary(site, text("again"), app="wiki")).text


def test_a_cached_step_is_the_application_s_alone(site: Site) -> None:
    def note(result: BuildResult) -> str:
        return site.engine.output("cat", "/note", Image=built(result).id)

    text = "FROM bb AS first\nRUN --mount=type=secret,id=token cat /run/secrets/token >/note\nFROM bb\nCOPY --from=first /note /"
    production = ordinary(site, text, app="production", secret="production")
    assert note(ordinary(site, text, app="staging", secret="staging")) == "production"
    assert note(build(site, text, app="staging", secret="staging")) == "staging"
    assert note(build(site, text, app="testing", secret="testing")) == "testing"
    site.engine.stop()
    site.engine.start()
    assert built(build(site, text, app="staging")).cached == 2
    assert built(build(site, text, app="production")).id == production.id
    assert note(build(site, text, app="production", secret="newer", nocache=1)) == note(build(site, text, app="production")) == "newer"
    assert built(ordinary(site, text, app="production")).id == production.id
