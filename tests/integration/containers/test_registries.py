"""Pulling from registries as they are: busy, broken off, with several ways to log in, with certificates of one's own."""
import base64
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from certificates import Authority
from engines import PLAIN_PORT, PRIVATE_PORT, Engine, serving_registry
from stores import BUILD


@pytest.fixture(scope="module", name="place")
def engine_and_registry(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Engine, Path]]:
    folder = tmp_path_factory.mktemp("registries")
    authority = Authority(folder / "pki")
    pair = authority.issue("registry", "IP:10.1.0.1")
    # an /etc/docker of the test's own, and an address that is not loopback
    host = f"""
        ip link add lan type bridge; ip addr add 10.1.0.1/24 dev lan; ip addr add 10.2.0.1/24 dev lan; ip link set lan up
        mkdir -p /run/etc /run/work; mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work overlay /etc
        rm -f /etc/hosts; echo 127.0.0.1 localhost registry-1.docker.io > /etc/hosts
        mkdir -p /etc/docker/certs.d/10.1.0.1:{PRIVATE_PORT}; cp {authority.cert} /etc/docker/certs.d/10.1.0.1:{PRIVATE_PORT}/ca.crt
        echo '{{"insecure-registries": ["10.2.0.0/16"], "registry-mirrors": ["https://10.1.0.1:{PRIVATE_PORT}/"]}}' > /etc/docker/daemon.json"""
    with Engine(folder, "--no-bridge", host=host) as engine:
        with serving_registry(engine, folder / "plain", PLAIN_PORT), serving_registry(engine, folder / "private", PRIVATE_PORT, str(pair.cert), str(pair.key)):
            yield engine, folder


def pull(engine: Engine, name: str, **secrets: str) -> str:
    """What the last line says. The image is run, and tells its own name."""
    header = {"X-Registry-Auth": base64.urlsafe_b64encode(json.dumps(secrets).encode()).decode()} if secrets else {}
    status, answer = engine.request("POST", f"/images/create?fromImage={name}&tag=latest", headers=header)
    return json.loads(answer.splitlines()[-1]).get("status") or answer.decode() if status == 200 else answer.decode()


def name_in(engine: Engine, image: str) -> str:
    return engine.output("cat", "/name", Image=f"{image}:latest", host={"NetworkMode": "none"})


@pytest.mark.parametrize("name", ["busy", "broken", "cut", "cut-no-ranges", "plain-login", "no-scope", "two-fields", "one-field"])
def test_an_image_arrives_from_a_registry_that_is(place: tuple[Engine, Path], name: str):
    engine, folder = place
    assert pull(engine, f"127.0.0.1:{PLAIN_PORT}/{name}").startswith("Status: Downloaded newer image")
    assert name_in(engine, f"127.0.0.1:{PLAIN_PORT}/{name}") == name
    if name == "cut":  # the second half only
        assert " bytes=" in (folder / "plain/log").read_text() and " 206\n" in (folder / "plain/log").read_text()


def test_the_variant_that_every_processor_has_is_chosen(place: tuple[Engine, Path]):
    pull(place[0], f"127.0.0.1:{PLAIN_PORT}/variants")
    assert name_in(place[0], f"127.0.0.1:{PLAIN_PORT}/variants") == "plain"


def test_tokens_of_docker_login(place: tuple[Engine, Path]):
    assert "Downloaded" in pull(place[0], f"127.0.0.1:{PLAIN_PORT}/identity", username="<token>", identitytoken="secret")
    assert "answered 401 to the log-in" in pull(place[0], f"127.0.0.1:{PLAIN_PORT}/no-scope", identitytoken="wrong")
    assert "Downloaded" in pull(place[0], f"127.0.0.1:{PLAIN_PORT}/registry-token", registrytoken="given")


def test_registries_without_tls_and_with_own_authorities_by_configuration(place: tuple[Engine, Path]):
    assert "Downloaded" in pull(place[0], f"10.1.0.1:{PRIVATE_PORT}/own-authority")
    assert "Downloaded" in pull(place[0], f"10.2.0.1:{PLAIN_PORT}/insecure")
    assert "does not speak TLS" in pull(place[0], f"10.1.0.1:{PLAIN_PORT}/insecure")


def test_a_tag_is_the_registry_s_to_decide(tmp_path: Path):
    """The other machine is a registry, too; it has the tag's image of yesterday."""
    with Engine(tmp_path, "--no-bridge", "--store", "http://127.0.0.1:2379") as engine:
        with subprocess.Popen(engine.inside(str(BUILD / "src/store/faering-store"), "--data-dir", str(tmp_path / "store"))) as store:
            try:
                write = "until curl -sf -X PUT http://127.0.0.1:2379/v2/keys/_faering/containers/images/other -d value=http://127.0.0.1:5002; do :; done"
                assert engine.run("sh", "-c", write).returncode == 0
                (tmp_path / "peer").mkdir()
                (tmp_path / "peer/tag").write_text(" of yesterday")
                with serving_registry(engine, tmp_path / "peer", 5002):
                    with serving_registry(engine, tmp_path / "own", PLAIN_PORT):
                        assert "Downloaded" in pull(engine, f"127.0.0.1:{PLAIN_PORT}/app")
                        assert name_in(engine, f"127.0.0.1:{PLAIN_PORT}/app") == "app"
                    # with no registry to ask, yesterday's is better than none
                    assert "Downloaded" in pull(engine, f"127.0.0.1:{PLAIN_PORT}/other")
                    assert name_in(engine, f"127.0.0.1:{PLAIN_PORT}/other") == "other of yesterday"
            finally:
                store.terminate()


def push(engine: Engine, name: str) -> list[dict]:
    status, answer = engine.request("POST", f"/images/{name}/push?tag=1")
    assert status == 200, answer
    return [json.loads(line) for line in answer.splitlines()]


def test_an_image_goes_to_a_registry_and_comes_back(place: tuple[Engine, Path]):
    engine, folder = place
    name = f"127.0.0.1:{PLAIN_PORT}/pushed"
    assert engine.request("POST", f"/images/bb/tag?repo={name}&tag=1")[0] == 201
    lines = push(engine, name)
    assert lines[0]["status"] == f"The push refers to repository [{name}]"
    assert "Pushed" in [line.get("status") for line in lines] and lines[-2]["status"].startswith("1: digest: sha256:")
    assert "Layer already exists" in [line.get("status") for line in push(engine, name)]
    assert (folder / "plain/log").read_text().count("PUT /upload/") == 2  # its layer and its configuration, once
    digest = lines[-1]["aux"]["Digest"]
    engine.request("DELETE", "/images/bb?force=1")
    engine.request("DELETE", f"/images/{name}:1?force=1")
    status, answer = engine.request("POST", f"/images/create?fromImage={name}&tag={digest}")
    assert status == 200 and b"Downloaded newer image" in answer, answer
    assert engine.output("echo", "back", Image=f"{name}@{digest}", host={"NetworkMode": "none"}) == "back\n"
    engine.request("POST", f"/images/{name}@{digest}/tag?repo=bb&tag=latest")
    assert "does not exist locally" in push(engine, f"127.0.0.1:{PLAIN_PORT}/nosuch")[-1]["error"]


def test_a_log_in_is_checked_at_its_registry(place: tuple[Engine, Path]):
    def login(password: str) -> tuple[int, bytes]:
        return place[0].request("POST", "/auth", {"username": "me", "password": password, "serveraddress": f"http://127.0.0.1:{PLAIN_PORT}/v2/"})
    assert json.loads(login("secret")[1])["Status"] == "Login Succeeded"
    assert login("wrong") == (401, b'{"message":"unauthorized: incorrect username or password"}\n')


def transfer(engine: Engine, target: str) -> list[dict]:
    status, answer = engine.request("POST", target)
    assert status == 200 and b'"error"' not in answer, answer
    return [json.loads(line) for line in answer.splitlines()]


def test_layers_come_at_the_same_time(place: tuple[Engine, Path]):
    assert pull(place[0], f"127.0.0.1:{PLAIN_PORT}/parallel").startswith("Status: Downloaded")
    assert name_in(place[0], f"127.0.0.1:{PLAIN_PORT}/parallel").startswith("parallel")


def test_a_name_without_a_tag_stands_for_all_tags(place: tuple[Engine, Path]):
    engine, name = place[0], f"127.0.0.1:{PLAIN_PORT}/many"
    transfer(engine, f"/images/create?fromImage={name}")
    assert engine.json("GET", f"/images/{name}:one/json")["RepoTags"] == [f"{name}:one", f"{name}:two"]
    assert [line["aux"]["Tag"] for line in transfer(engine, f"/images/{name}/push") if "aux" in line] == ["one", "two"]


def test_another_platform_is_pulled_and_known_by_the_digest_of_its_list(place: tuple[Engine, Path]):
    engine, name = place[0], f"127.0.0.1:{PLAIN_PORT}/variants"
    transfer(engine, f"/images/create?fromImage={name}&tag=foreign&platform=linux/s390x")
    image, listed = engine.json("GET", f"/images/{name}:foreign/json"), engine.json("GET", f"/distribution/{name}:foreign/json")
    assert image["Architecture"] == listed["Platforms"][-1]["architecture"] == "s390x"
    assert image["RepoDigests"] == [f"{name}@{listed['Descriptor']['digest']}"]


def test_a_broken_upload_goes_on_where_it_stopped(place: tuple[Engine, Path]):
    engine, name = place[0], f"127.0.0.1:{PLAIN_PORT}/resumed"
    transfer(engine, f"/images/create?fromImage={name}&tag=base")
    container = engine.start_container("busybox", "dd", "if=/dev/urandom", "of=/file", "count=400", Image=f"{name}:base",
                                       host={"NetworkMode": "none"})
    assert engine.wait(container) == 0
    engine.json("POST", f"/commit?container={container}&repo={name}&tag=new", status=201)
    transfer(engine, f"/images/{name}/push?tag=new")
    assert "PATCH /upload/resumed  202" in (place[1] / "plain/log").read_text()


def test_a_log_in_gives_an_identity_token(place: tuple[Engine, Path]):
    answer = place[0].json("POST", "/auth", {"username": "me", "password": "secret", "serveraddress": f"127.0.0.1:{PLAIN_PORT}"})
    assert answer["IdentityToken"] == "secret"


def test_a_token_cannot_add_a_header(place: tuple[Engine, Path]):
    assert "has a line end" in pull(place[0], f"127.0.0.1:{PLAIN_PORT}/registry-token", registrytoken="given\r\nOther: header")


def test_images_of_docker_io_come_from_a_mirror(place: tuple[Engine, Path]):
    engine, _ = place
    assert pull(engine, "mirrored").startswith("Status: Downloaded newer image")
    assert name_in(engine, "mirrored").endswith("mirrored")
