"""Images as large as Docker takes them, also across a fall-back to release 0.2.0, which cannot read them."""
import hashlib
import io
import json
import os
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from dockerd import Dockerd
from engines import Engine
from hosts import wait_until
from released_build import released_fixture  # pylint: disable=unused-import
from scripted_registry import ARCHITECTURE
from stores import BUILD

ALONE = {"NetworkMode": "none"}


def archive(files: dict[str, bytes]) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name, data in files.items():
            info = tarfile.TarInfo(name)
            info.size, info.mode = len(data), 0o755
            tar.addfile(info, io.BytesIO(data))
    return out.getvalue()


def load(engine: Engine, name: str, count: int, **config: object) -> str:
    """An image of `count` layers: that of bb, and others that each have the files /top and /layer-N. Returns the answer."""
    base = saved(engine, "names=bb")
    layers = [base[json.loads(base["manifest.json"])[0]["Layers"][0]]]
    layers += [archive({"top": str(i).encode(), f"layer-{i}": b""}) for i in range(2, count + 1)]
    text = {"architecture": ARCHITECTURE, "os": "linux", "config": config,
            "rootfs": {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}" for layer in layers]}}
    files = {f"{i}.tar": layer for i, layer in enumerate(layers)}
    listed = [{"Config": "config", "RepoTags": [f"{name}:latest"], "Layers": list(files)}]
    body = archive({**files, "config": json.dumps(text).encode(), "manifest.json": json.dumps(listed).encode()})
    return engine.request("POST", "/images/load", body, timeout=300)[1].decode()


def top_of(engine: Engine, name: str) -> str:
    return engine.output("sh", "-c", "cat /top; echo; ls /layer-* | grep -c .", Image=name, host=ALONE)


def names(engine: Engine) -> list[str]:
    return sorted(name for image in engine.json("GET", "/images/json") for name in image["RepoTags"])


@pytest.fixture(name="engine")
def engine_fixture(tmp_path: Path) -> Iterator[Engine]:
    with Engine(tmp_path, "--no-bridge") as engine:
        yield engine


def files_and_links(top: Path) -> list[str]:
    """Their names. The engine may be removing folders meanwhile, which os.walk() bears and Path.rglob() does not."""
    found = []
    for parent, folders, files in os.walk(top):
        found += files + [name for name in folders if Path(parent, name).is_symlink()]
    return found


def test_an_image_of_192_layers_runs_and_leaves_nothing(engine: Engine) -> None:
    assert not (engine.state / "images/large").exists()
    assert "more than 192 layers" in load(engine, "deep", 193)
    assert "Loaded image" in load(engine, "deep", 192)
    engine.stop()
    engine.start()
    assert top_of(engine, "deep") == "192\n191\n"
    engine.json("DELETE", "/images/deep")
    assert engine.output("echo", "shared layer", host=ALONE) == "shared layer\n"
    engine.json("DELETE", "/images/bb")
    wait_until("only the lists are left", lambda: files_and_links(engine.state / "images") == ["images.json"] * 2)


@pytest.mark.variant
def test_long_labels_many_ports_and_many_tags(engine: Engine) -> None:
    ports = {f"{port}/{protocol}": {} for port in range(1, 65536) for protocol in ("tcp", "udp")}
    assert "Loaded image" in load(engine, "wide", 1, ExposedPorts=ports, Labels={"long": "x" * 200_000})
    for i in range(300):
        engine.json("POST", f"/images/bb/tag?repo=bb&tag={i}", status=201)
    engine.stop()
    engine.start()
    config = engine.json("GET", "/images/wide/json")["Config"]
    assert config["ExposedPorts"] == ports and len(config["Labels"]["long"]) == 200_000
    assert len(engine.json("GET", "/images/bb/json")["RepoTags"]) == 301


def saved(engine: Engine, query: str) -> dict[str, bytes]:
    with tarfile.open(fileobj=io.BytesIO(engine.request("GET", f"/images/get?{query}")[1])) as tar:
        return {member.name: tar.extractfile(member).read() for member in tar if member.isfile()}


@pytest.mark.full
def test_three_hundred_images_are_saved_and_loaded(engine: Engine) -> None:
    configs = {f"config-{i}": json.dumps({"config": {"User": str(i)}}).encode() for i in range(300)}
    listed = [{"Config": name, "RepoTags": [f"many:{name}"], "Layers": []} for name in configs]
    answer = engine.request("POST", "/images/load", archive({**configs, "manifest.json": json.dumps(listed).encode()}), timeout=300)[1]
    assert answer.count(b"Loaded image") == 300
    assert len(json.loads(saved(engine, "names=many")["manifest.json"])) == 300


@pytest.mark.parametrize("kind", [Engine, pytest.param(Dockerd, marks=pytest.mark.full)])
def test_a_saved_archive_names_its_images_in_three_files(kind: type[Engine], tmp_path: Path) -> None:
    with kind(tmp_path, *(["--no-bridge"] if kind is Engine else ["--bridge", "none", "--iptables=false"])) as engine:
        load(engine, "a.test:5000/two", 2)
        engine.json("POST", "/images/bb/tag?repo=bb&tag=1", status=201)
        files = saved(engine, "names=bb&names=bb:1&names=a.test:5000/two:latest")
        top = {tuple(sorted(row["RepoTags"])): Path(row["Layers"][-1]).name for row in json.loads(files["manifest.json"])}
        assert json.loads(files["repositories"]) == {"bb": dict.fromkeys(["1", "latest"], top["bb:1", "bb:latest"]),
                                                     "a.test:5000/two": {"latest": top["a.test:5000/two:latest", ]}}
        assert {"io.containerd.image.name": "docker.io/library/bb:1", "org.opencontainers.image.ref.name": "1"} in [
            row["annotations"] for row in json.loads(files["index.json"])["manifests"]]
        assert "repositories" not in saved(engine, f"names={engine.json('GET', '/images/bb/json')['Id']}")


@pytest.mark.full
def test_the_deepest_image_of_dockerd_goes_there_and_back(engine: Engine, tmp_path: Path) -> None:
    (tmp_path / "dockerd").mkdir()
    load(engine, "deep", 125)
    with Dockerd(tmp_path / "dockerd", "--bridge", "none", "--iptables=false") as dockerd:
        assert "max depth exceeded" in load(dockerd, "deeper", 126)
        for source, target in ((engine, dockerd), (dockerd, engine)):
            body = source.request("GET", "/images/deep/get", timeout=300)[1]
            source.json("DELETE", "/images/deep")
            assert b"Loaded image: deep:latest" in target.request("POST", "/images/load", body, timeout=300)[1]
    assert top_of(engine, "deep") == "125\n124\n"


@pytest.mark.full
def test_large_images_wait_during_a_fall_back(engine: Engine, released: Path) -> None:
    def switch(build: Path) -> None:
        engine.stop()
        engine.build = build
        engine.start()

    for name, count in (("small", 64), ("deep", 125)):
        assert "Loaded image" in load(engine, name, count)
    assert "Loaded image" in load(engine, "labelled", 2, Labels={"long": "x" * 70_000})
    engine.json("POST", "/images/deep/tag?repo=moved", status=201)
    stopped = engine.start_container("sh", "-c", "cat /mine; echo kept >/mine", Image="deep", host=ALONE)
    running = engine.start_container("sleep", "1000", Image="deep", host=ALONE)
    engine.wait(stopped)
    root = Path(f"/proc/{engine.inspect(running)['State']['Pid']}/root")

    switch(released)
    assert names(engine) == ["bb:latest", "small:latest"]
    assert top_of(engine, "small") == "64\n63\n"
    assert b"is gone" in engine.request("POST", f"/containers/{stopped}/start")[1]
    engine.json("POST", "/images/bb/tag?repo=moved", status=201)
    engine.json("DELETE", "/images/small")  # its layers are the lower ones of the deep image
    wait_until("it has deleted what it can", lambda: not list((engine.state / "images/tmp").iterdir()))
    assert (root / "layer-2").exists() and (root / "top").read_text() == "125"

    switch(BUILD)
    assert names(engine) == ["bb:latest", "deep:latest", "labelled:latest", "moved:latest"]
    assert engine.json("GET", "/images/moved/json")["Id"] == engine.json("GET", "/images/bb/json")["Id"]
    assert top_of(engine, "deep") == "125\n124\n"
    engine.json("POST", f"/containers/{stopped}/start", status=204)
    engine.wait(stopped)
    assert engine.logs(stopped)[0] == b"kept\n"
    assert engine.request("GET", "/images/deep/get")[0] == 200
