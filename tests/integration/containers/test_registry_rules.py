"""What Docker does at registries. With --full, dockerd takes each test, too; a test that only our engine takes says why."""
import base64
import contextlib
import io
import json
import re
import socket
import ssl
import struct
import subprocess
import tarfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from certificates import Authority, Pair
from dockerd import Dockerd
from engines import Engine
from hosts import wait_until
from scripted_registry import BASIC, Answer, Request, ScriptedRegistry, demand_password, engine_with, refusal, socket_in

KINDS = [Engine, pytest.param(Dockerd, marks=pytest.mark.full)]
OURS = pytest.mark.parametrize("engine", [Engine], indirect=True)
ME = {"username": "me", "password": "secret"}
PROXY, MIRROR = 3128, 5500
SETTINGS = {"insecure-registries": ["http://url.test:5000", "port.test:5001", "10.2.0.0/16"], "registry-mirrors": [f"http://127.0.0.1:{MIRROR}/below/"]}


@pytest.fixture(scope="module", name="engine", params=KINDS)
def engine_fixture(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with engine_with(request.param, tmp_path_factory.mktemp("rules"), SETTINGS) as engine:
        yield engine


@pytest.fixture(name="registry")
def registry_fixture(engine: Engine) -> Iterator[ScriptedRegistry]:
    with ScriptedRegistry(engine) as registry:
        yield registry


@pytest.fixture(scope="module", name="authority")
def authority_fixture(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("pki"))


@pytest.fixture(scope="module", name="pair")
def pair_fixture(authority: Authority) -> Pair:
    return authority.issue("registry", "DNS:secure.test,DNS:slow.test")


def header(name: str, value: dict) -> dict[str, str]:
    return {name: base64.urlsafe_b64encode(json.dumps(value).encode()).decode()}


def last_words(answer: bytes) -> str:
    lines = [json.loads(line) for line in answer.splitlines()]
    return [words for line in lines if (words := line.get("error") or line.get("message") or line.get("status") or line.get("stream"))][-1]


def pull(engine: Engine, name: str, tag: str = "latest", **login: str) -> str:
    return last_words(engine.request("POST", f"/images/create?fromImage={name}&tag={tag}", headers=header("X-Registry-Auth", login), timeout=200)[1])


def arrives(engine: Engine, name: str, tag: str = "latest", **login: str) -> None:
    assert pull(engine, name, tag, **login).startswith("Status: Downloaded newer image")


def push(engine: Engine, name: str, **login: str) -> str:
    engine.json("POST", f"/images/bb/tag?repo={name}&tag=1", status=201)
    return last_words(engine.request("POST", f"/images/{name}/push?tag=1", headers=header("X-Registry-Auth", login), timeout=200)[1])


def log_in(engine: Engine, registry: ScriptedRegistry, password: str = "secret") -> tuple[int, str]:
    status, answer = engine.request("POST", "/auth", {"username": "me", "password": password, "serveraddress": registry.host})
    return status, answer.decode()


def trust(engine: Engine, host: str, **files: Path) -> None:
    assert engine.run("mkdir", "-p", f"/etc/docker/certs.d/{host}").returncode == 0
    for name, path in files.items():
        assert engine.run("cp", str(path), f"/etc/docker/certs.d/{host}/{name.replace('_', '.')}").returncode == 0


def demand_tokens(registry: ScriptedRegistry, scope: str = "", wrong_status: int = 403) -> None:
    """Only its token service takes a password. `scope`: one that its challenge names, and that nobody is given."""
    def script(request: Request) -> Answer | None:
        if request.path == "/token":
            if request.authorization not in ("", BASIC) or (scope and scope in request.query.get("scope", [])):
                return refusal(403, "DENIED", "not for you")
            return Answer(200, b'{"token": "given"}')
        if not request.authorization:
            return Answer(401, b"", {"WWW-Authenticate": f'Bearer realm="http://{registry.host}/token",service="mock",scope="{scope}"'})
        return None if request.authorization == "Bearer given" else refusal(wrong_status, "DENIED", "invalid token")
    registry.script = script


def spoil_layer(registry: ScriptedRegistry, *answers: Answer | None) -> None:
    """The first requests for the layer get these answers."""
    left = list(answers)
    registry.script = lambda request: left.pop(0) if left and request.method == "GET" and request.path.endswith(registry.layer) else None


# ---- log-ins ----

@pytest.mark.parametrize("scope, status", [("repository:user/image:pull", 403), ("aws", 400)], ids=["as-ghcr", "as-ecr-public"])
def test_only_the_token_service_gets_the_password(engine: Engine, registry: ScriptedRegistry, scope: str, status: int) -> None:
    demand_tokens(registry, scope, status)
    assert log_in(engine, registry)[0] == 200
    assert "scope" not in registry.asked("GET", "/token")[0].query
    assert "not for you" in log_in(engine, registry, "wrong")[1]
    arrives(engine, f"{registry.host}/app", **ME)
    assert registry.asked("GET", "/token")[-1].query == {"account": ["me"], "service": ["mock"], "scope": ["repository:app:pull"]}
    assert push(engine, f"{registry.host}/app", **ME).startswith("1: digest: ")
    assert registry.asked("GET", "/token")[-1].query["scope"][0] in ("repository:app:pull,push", "repository:app:push,pull")
    assert {request.path for request in registry.requests if request.authorization == BASIC} == {"/token"}


def test_no_secret_goes_to_a_registry_that_asks_for_none(engine: Engine, registry: ScriptedRegistry) -> None:
    arrives(engine, f"{registry.host}/app", **ME)
    assert "up to date" in pull(engine, f"{registry.host}/app", registrytoken="given")
    assert not any(request.authorization for request in registry.requests)


def test_a_password_follows_a_basic_challenge(engine: Engine, registry: ScriptedRegistry) -> None:
    demand_password(registry)
    assert log_in(engine, registry)[0] == 200 and not registry.requests[0].authorization
    assert log_in(engine, registry, "wrong")[0] != 200
    assert len([request for request in registry.requests if request.authorization not in ("", BASIC)]) == 1  # failures lock accounts
    arrives(engine, f"{registry.host}/app", Username="me", Password="secret")
    assert push(engine, f"{registry.host}/app", **ME).startswith("1: digest: ")


def test_a_registry_that_hides_private_images_is_logged_in_to(engine: Engine, registry: ScriptedRegistry) -> None:
    demand_tokens(registry)
    tokens = registry.script
    registry.script = lambda request: Answer(404) if "/app/" in request.path and not request.authorization else tokens(request)
    arrives(engine, f"{registry.host}/app", **ME)


def test_the_store_of_blobs_gets_no_log_in(engine: Engine, registry: ScriptedRegistry) -> None:
    with ScriptedRegistry(engine) as store:
        store.blobs = registry.blobs
        demand_password(registry)
        password = registry.script
        registry.script = lambda request: password(request) or (
            Answer(307, b"", {"Location": f"http://10.1.0.1:{store.port}/{request.path.rsplit('/')[-1]}"}) if "/blobs/" in request.path else None)
        arrives(engine, f"{registry.host}/app", **ME)
        assert store.requests and not any(request.authorization for request in store.requests)


def test_a_registry_that_redirects_to_its_real_name(engine: Engine, registry: ScriptedRegistry) -> None:
    demand_tokens(registry)
    with ScriptedRegistry(engine) as front:
        front.script = lambda request: Answer(302, b"", {"Location": f"http://{registry.host}{request.target}"})
        arrives(engine, f"10.2.0.1:{front.port}/app", **ME)


@OURS  # dockerd gives up after the redirects
def test_a_greeting_that_leads_nowhere_does_not_keep_images_away(engine: Engine, registry: ScriptedRegistry) -> None:
    registry.script = lambda request: Answer(302, b"", {"Location": "/v2/"}) if request.path == "/v2/" else None
    arrives(engine, f"{registry.host}/app")


def test_a_build_finds_a_log_in_that_is_stored_as_a_url(engine: Engine, registry: ScriptedRegistry) -> None:
    demand_password(registry)
    text, context = f"FROM {registry.host}/app\nLABEL a=b\n".encode(), io.BytesIO()
    with tarfile.open(fileobj=context, mode="w") as tar:
        info = tarfile.TarInfo("Dockerfile")
        info.size = len(text)
        tar.addfile(info, io.BytesIO(text))
    answer = engine.request("POST", "/build", context.getvalue(), headers=header("X-Registry-Config", {f"https://{registry.host}/v1/": ME}))[1]
    assert "Successfully built" in last_words(answer)


@OURS  # dockerd renews by the clock, after a minute or more
@pytest.mark.parametrize("status", [401, 403])
def test_a_token_that_has_run_out_is_renewed(engine: Engine, registry: ScriptedRegistry, status: int) -> None:
    demand_tokens(registry)
    tokens = registry.script
    registry.script = lambda request: (refusal(status, "DENIED", "expired") if registry.layer in request.path and len(registry.asked("GET", "/token")) < 2
                                       else tokens(request))
    arrives(engine, f"{registry.host}/app")


# ---- the quota ----

@pytest.mark.parametrize("is_list", [False, True])
def test_an_image_that_is_here_costs_no_get_of_a_manifest(engine: Engine, registry: ScriptedRegistry, is_list: bool) -> None:
    name = f"{registry.host}/app"
    if is_list:
        registry.tags["latest"] = registry.add_list(registry.add_image(registry.layer))
    registry.tags["same"] = registry.tags["latest"]
    arrives(engine, name)
    registry.requests.clear()
    assert "up to date" in pull(engine, name)
    arrives(engine, name, "same")
    assert "Status: " in pull(engine, name, registry.tags["latest"])
    assert not registry.asked("GET", "/app/")
    registry.tags["latest"] = registry.add_image(registry.add_layer())["digest"]
    arrives(engine, name)
    assert engine.json("GET", f"/images/{name}/json")["RepoDigests"] == [f"{name}@{registry.tags['latest']}"]


@pytest.mark.parametrize("status", [200, 404, 405])
def test_a_head_without_a_digest_is_followed_by_a_get(engine: Engine, registry: ScriptedRegistry, status: int) -> None:
    registry.script = lambda request: Answer(status) if request.method == "HEAD" else None
    arrives(engine, f"{registry.host}/app")
    assert "up to date" in pull(engine, f"{registry.host}/app")


def test_the_same_list_gives_another_platform(engine: Engine, registry: ScriptedRegistry) -> None:
    name = f"{registry.host}/app"
    registry.tags["latest"] = registry.add_list(registry.add_image(registry.layer), registry.add_image(registry.add_layer(), architecture="s390x"))
    for tag, is_foreign in (("latest&platform=linux/s390x", True), ("latest", False), ("latest&platform=linux/s390x", True)):
        arrives(engine, name, tag)
        assert (engine.json("GET", f"/images/{name}/json")["Architecture"] == "s390x") == is_foreign


# ---- reasons ----

@pytest.mark.parametrize("answer, words", [
    (refusal(403, "DENIED", "ran out yesterday"), "pull access denied for .*app, repository does not exist .*: denied: ran out yesterday"),
    (refusal(401, "UNAUTHORIZED", "ask the owner"), "unauthorized: ask the owner"),
    (refusal(404, "MANIFEST_UNKNOWN", "was purged"), "manifest for .*app:latest not found: manifest unknown: was purged"),
    (refusal(404, "NAME_UNKNOWN", "no such project"), "not found: name unknown: no such project"),
    (refusal(429, "TOOMANYREQUESTS", "pull rate limit", **{"Retry-After": "21600"}), "toomanyrequests: pull rate limit"),
    (refusal(412, "POLICY", "has a vulnerability"), "has a vulnerability"),
    (Answer(403, b"blocked by the firewall", {"Content-Type": "text/plain"}), "denied: blocked by the firewall"),
    (Answer(401, b'{"details": "account is locked"}', {"Content-Type": "application/json"}), "unauthorized: account is locked"),
], ids=lambda value: str(getattr(value, "status", "")))
def test_a_refused_pull_has_the_reason(engine: Engine, registry: ScriptedRegistry, answer: Answer, words: str) -> None:
    registry.script = lambda request: answer if "/manifests/" in request.path else None
    assert re.search(words, pull(engine, f"{registry.host}/app"))


def test_a_refused_token_layer_and_push_have_the_reason(engine: Engine, registry: ScriptedRegistry) -> None:
    demand_tokens(registry)
    assert "denied: not for you" in pull(engine, f"{registry.host}/app", username="me", password="wrong")
    registry.script = lambda request: refusal(403, "DENIED", "quarantined") if registry.layer in request.path else None
    assert "denied: quarantined" in pull(engine, f"{registry.host}/app")
    registry.script = lambda request: refusal(403, "DENIED", "over quota") if "/blobs/" in request.path else None
    assert "denied: over quota" in push(engine, f"{registry.host}/app")
    registry.script = lambda request: refusal(400, "TAG_INVALID", "is immutable") if request.method == "PUT" and "/manifests/" in request.path else None
    assert "tag invalid: is immutable" in push(engine, f"{registry.host}/app")


# ---- retries ----

@pytest.mark.parametrize("fault", ["cut", "no-range", "wrong-bytes"])
def test_a_layer_that_breaks_off_arrives(engine: Engine, registry: ScriptedRegistry, fault: str) -> None:
    body = registry.blobs[registry.layer]
    spoil_layer(registry, Answer(200, bytes(len(body)) if fault == "wrong-bytes" else body, cut=20000), Answer(200, body) if fault == "no-range" else None)
    arrives(engine, f"{registry.host}/app")
    assert registry.asked("GET", registry.layer)[1].headers["range"] == "bytes=20000-"


@OURS  # dockerd gives these up
@pytest.mark.parametrize("fault", ["no-length", "earlier-range", "416"])
def test_a_layer_arrives_from_a_careless_server(engine: Engine, registry: ScriptedRegistry, fault: str) -> None:
    body = registry.blobs[registry.layer]
    second = {"earlier-range": Answer(206, body[100:], {"Content-Range": f"bytes 100-{len(body) - 1}/{len(body)}"}), "416": Answer(416)}
    spoil_layer(registry, Answer(200, body, cut=20000, has_length=fault != "no-length"), second.get(fault))
    arrives(engine, f"{registry.host}/app")


@OURS  # dockerd never speaks HTTP/2 to registries
def test_a_layer_is_resumed_over_http2(engine: Engine, pair: Pair) -> None:
    with ScriptedRegistry(engine, pair=pair, http2=True) as registry:
        spoil_layer(registry, Answer(200, registry.blobs[registry.layer], cut=20000))
        arrives(engine, f"{registry.host}/app")
        assert [request.headers[":scheme"] for request in registry.asked("GET", registry.layer)] == ["https"] * 2


def test_a_store_of_blobs_that_is_down_for_a_moment(engine: Engine, registry: ScriptedRegistry) -> None:
    spoil_layer(registry, Answer(307, b"", {"Location": "http://127.0.0.1:1/blob"}))
    arrives(engine, f"{registry.host}/app")


@pytest.mark.full
def test_a_cache_that_fetches_the_layer_before_it_answers(engine: Engine, registry: ScriptedRegistry) -> None:
    registry.script = lambda request: time.sleep(70) if registry.layer in request.path else None  # the fault: a minute of silence
    arrives(engine, f"{registry.host}/app")
    assert len(registry.asked("GET", registry.layer)) == 1


@pytest.mark.full
def test_the_first_name_server_is_down(engine: Engine, authority: Authority, pair: Pair) -> None:
    def serve(server: socket.socket) -> None:
        while query_and_client := [part for part in server.recvfrom(512) if part]:
            query, client = query_and_client
            end = query.index(0, 12) + 5
            record = struct.pack(">HHHIH4B", 0xC00C, 1, 1, 60, 4, 10, 1, 0, 1) if query[end - 3] == 1 else b""
            server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, bool(record), 0, 0) + query[12:end] + record, client)

    with socket_in(engine, "127.0.0.2", 53, socket.SOCK_DGRAM), socket_in(engine, "127.0.0.3", 53, socket.SOCK_DGRAM) as server, \
            ScriptedRegistry(engine, pair=pair) as registry, ThreadPoolExecutor(1) as thread:
        thread.submit(serve, server)
        try:
            engine.run("sh", "-c", "echo nameserver 127.0.0.3 >> /etc/resolv.conf")
            trust(engine, f"slow.test:{registry.port}", ca_crt=authority.cert)
            arrives(engine, f"slow.test:{registry.port}/app")
            registry.tags["latest"] = registry.add_image(registry.add_layer())["digest"]
            arrives(engine, f"slow.test:{registry.port}/app")  # the image that is here must not pass for up to date
        finally:
            engine.run("sed", "-i", "/127.0.0.3/d", "/etc/resolv.conf")
            with contextlib.suppress(OSError):  # it is not connected, but its reader wakes
                server.shutdown(socket.SHUT_RD)


# ---- many at once ----

@pytest.mark.variant
def test_seventy_pulls_at_once_fetch_their_common_layer_once(engine: Engine, registry: ScriptedRegistry) -> None:
    release = threading.Event()
    registry.tags = {str(i): registry.add_image(registry.layer, registry.add_layer())["digest"] for i in range(70)}
    registry.script = lambda request: None if registry.layer not in request.path or release.wait(100) else Answer(500)
    with ThreadPoolExecutor(len(registry.tags)) as threads:
        pulls = [threads.submit(arrives, engine, f"{registry.host}/app", tag) for tag in registry.tags]
        try:
            wait_until("more than 16 have begun", lambda: len(registry.asked("GET", "/manifests/")) >= 64)
        finally:
            release.set()
    for one in pulls:
        one.result()
    assert len(registry.asked("GET", registry.layer)) == 1


# ---- settings ----

@pytest.mark.variant
@pytest.mark.parametrize("name, port, is_insecure", [
    ("url.test", 5000, True), ("port.test", 5001, True), ("port.test", 5002, False), ("in-network.test", 0, True), ("10.2.0.1", 0, True),
    ("near.test", 0, True), ("localhost", 0, True), ("secure.test", 0, False), ("127.test", 0, False)])
def test_forms_of_insecure_registries(engine: Engine, pair: Pair, name: str, port: int, is_insecure: bool) -> None:
    for certificate in (None, pair):
        with ScriptedRegistry(engine, port, certificate) as registry:
            assert pull(engine, f"{name}:{registry.port}/app").startswith("Status: Downloaded") == is_insecure


def test_certificates_have_any_name_and_plain_http_may_serve_layers(engine: Engine, authority: Authority, pair: Pair) -> None:
    with ScriptedRegistry(engine, pair=pair) as registry, ScriptedRegistry(engine) as store:
        registry.context.load_verify_locations(authority.cert)
        registry.context.verify_mode = ssl.CERT_REQUIRED
        store.blobs = registry.blobs
        spoil_layer(registry, Answer(307, b"", {"Location": f"http://{store.host}/{registry.layer}"}))
        trust(engine, f"secure.test:{registry.port}", company_crt=authority.cert, me_cert=pair.cert)
        assert "me.key" in pull(engine, f"secure.test:{registry.port}/app")
        trust(engine, f"secure.test:{registry.port}", me_key=pair.key)
        arrives(engine, f"secure.test:{registry.port}/app")


def test_a_mirror_keeps_its_path_and_resumes(engine: Engine) -> None:
    with ScriptedRegistry(engine, MIRROR) as mirror:
        spoil_layer(mirror, Answer(200, mirror.blobs[mirror.layer], cut=20000))
        arrives(engine, "mirrored")
        assert mirror.asked("GET", "/below/v2/library/mirrored/manifests/")


@pytest.mark.parametrize("engine", [Engine], indirect=True)
def test_the_digest_of_a_tag_costs_no_pull(engine: Engine) -> None:
    with ScriptedRegistry(engine) as registry:
        def digest_of(tag: str) -> str:
            return engine.json("GET", f"/distribution/{registry.host}/app:{tag}/json?only=digest")["Descriptor"]["digest"]

        wanted = registry.tags["latest"]
        assert digest_of("latest") == wanted and not registry.asked("GET", "/app/")
        for answer in (Answer(200), Answer(405), Answer(200, headers={"Docker-Content-Digest": "nonsense"})):
            registry.script = lambda request, answer=answer: answer if request.method == "HEAD" else None
            assert digest_of("latest") == wanted
        registry.script = lambda request: None
        assert "not found" in str(engine.request("GET", f"/distribution/{registry.host}/app:gone/json?only=digest")[1])


def test_a_mirror_says_what_a_tag_means_now(engine: Engine) -> None:
    with ScriptedRegistry(engine, MIRROR) as mirror:
        assert mirror.tags["latest"] in str(engine.request("GET", "/distribution/mirrored/json")[1])


@pytest.mark.variant
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("source", ["upper", "lower", "both", "file", "flags"])
def test_forms_of_proxy_settings(kind: type[Engine], tmp_path: Path, source: str) -> None:
    right = {"http-proxy": f"10.1.0.1:{PROXY}", "https-proxy": f"http://10.1.0.1:{PROXY}", "no-proxy": "other.test, .far.test,10.2.0.0/16"}
    upper = {name.upper().replace("-", "_"): value for name, value in right.items()}
    wrong = {name: "*" if name == "NO_PROXY" else "127.0.0.1:1" for name in upper}
    variables = {"upper": upper, "lower": {name.lower(): value for name, value in upper.items()},
                 "both": {**upper, **{name.lower(): value for name, value in wrong.items()}}}.get(source, wrong)
    flags = ["--insecure-registry=10.0.0.0/8", *(f"--{name}={value}" for name, value in right.items() if source == "flags")]
    with engine_with(kind, tmp_path, {"proxies": right} if source == "file" else {}, *flags, **variables) as engine, \
            ScriptedRegistry(engine, PROXY) as proxy, ScriptedRegistry(engine) as direct:
        proxy.script = lambda request: Answer(502) if request.method == "CONNECT" else None
        arrives(engine, "far.test:5000/app")
        assert proxy.requests[0].target == "far.test:5000" and proxy.requests[-1].target.startswith("http://far.test:5000/v2/app/")
        assert "sha256:" in last_words(engine.request("POST", f"/images/create?fromSrc=http://far.test/{proxy.layer}")[1])
        proxy.requests.clear()
        for name in ("a.far.test", "10.2.0.1", "127.0.0.1"):
            arrives(engine, f"{name}:{direct.port}/app")
        assert not proxy.requests


@OURS  # the words are ours
def test_a_registry_that_cannot_be_trusted_is_explained(engine: Engine, pair: Pair) -> None:
    with ScriptedRegistry(engine) as plain, ScriptedRegistry(engine, pair=pair) as secured:
        assert f'add "secure.test:{plain.port}" to insecure-registries' in pull(engine, f"secure.test:{plain.port}/app")
        assert f"/etc/docker/certs.d/secure.test:{secured.port}/ca.crt" in pull(engine, f"secure.test:{secured.port}/app")
    assert f"The mirror failed before: http://127.0.0.1:{MIRROR}/below/v2/ does not answer" in pull(engine, "absent")
    done = subprocess.run([engine.build / "src/containers/faering-containers", "--config-file", engine.folder / "dockerd.json",
                           "--insecure-registry", "ftp://a"], capture_output=True, text=True, check=False, timeout=20)
    assert done.returncode == 2 and 'the insecure registry "ftp://a" is not valid' in done.stderr
