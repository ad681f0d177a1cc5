"""What lists and prunes leave out by their filters: too much in them is harm."""
import json
import os
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
from engines import Engine

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="namespaces and mounts need root")


@pytest.fixture(scope="module")
def engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as one:
        yield one


def filters(**values: str | list[str]) -> str:
    wanted = {name.replace("_", "-"): [value] if isinstance(value, str) else value for name, value in values.items()}
    return "filters=" + quote(json.dumps(wanted))


def names(engine: Engine, **values: str | list[str]) -> set[str]:
    return {row["Names"][0][1:] for row in engine.json("GET", f"/containers/json?all=1&{filters(**values)}")}


@pytest.fixture(scope="module")
def three(engine: Engine) -> list[str]:
    """Two projects, as docker-compose marks them."""
    first = engine.create("true", name="a-web", Labels={"project": "a", "service": "web"}, host={"Binds": ["data:/data"]})
    second = engine.start_container("sleep", "1000", name="b-web", Labels={"project": "b", "service": "web"},
                                    host={"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}})
    third = engine.create("true", name="b-db", Labels={"project": "b", "service": "db"}, host={"NetworkMode": "none"})
    return [first, second, third]


@pytest.mark.parametrize(("wanted", "found"), [
    ({"label": ["project=a", "service=web"]}, {"a-web"}),
    ({"label": ["project=a", "service=db"]}, set()),
    ({"label": "service"}, {"a-web", "b-web", "b-db"}),
    ({"name": "^/b-"}, {"b-web", "b-db"}),
    ({"name": "a-web|b-db"}, {"a-web", "b-db"}),
    ({"ancestor": "bb:latest", "status": "created"}, {"a-web", "b-db"}),
    ({"status": ["created", "running"], "network": "none"}, {"b-db"}),
    ({"publish": "8000-8090"}, {"b-web"}),
    ({"publish": "8080/udp"}, set()),
    ({"expose": "80"}, {"b-web"}),
    ({"volume": "data"}, {"a-web"}),
    ({"volume": "/data"}, {"a-web"}),
    ({"before": "b-web"}, {"a-web"}),
    ({"since": "b-web"}, {"b-db"}),
    ({"health": "healthy"}, set()),
])
def test_containers_are_found_by(engine: Engine, three: list[str], wanted: dict, found: set[str]):
    assert three and names(engine, **wanted) == found


def test_a_filter_that_is_not_known_is_refused_and_nothing_is_pruned(engine: Engine, three: list[str]):
    for target in ("GET", "/containers/json"), ("POST", "/containers/prune"), ("GET", "/events"), ("GET", "/images/json"):
        assert engine.request(target[0], f"{target[1]}?{filters(colour='red')}")[0] == 400, target
    assert engine.request("GET", f"/containers/json?{filters(status='asleep')}")[0] == 400
    assert engine.request("GET", f"/containers/json?{filters(before='nosuch')}")[0] == 404
    assert len(three) == len(names(engine))


def test_images_are_found_by_all_labels_and_age(engine: Engine):
    def tags(**values: str | list[str]) -> list[str]:
        return [tag for row in engine.json("GET", f"/images/json?{filters(**values)}") for tag in row["RepoTags"]]
    change = quote("LABEL a=1 b=2")
    assert engine.request("POST", f"/images/create?fromSrc=-&repo=labelled&changes={change}", bytes(1024))[0] == 200
    assert tags(label=["a=1", "b=2"]) == ["labelled:latest"]
    assert tags(label=["a=1", "b=3"]) == []
    assert tags(since="bb") == ["labelled:latest"]
    assert tags(before="labelled") == ["bb:latest"]
    assert tags(until="24h") == []


def test_containers_are_pruned_by_label_and_age(tmp_path: Path):
    with Engine(tmp_path) as engine:
        for name, label in (("old", "x"), ("new", "y")):
            engine.create("true", name=name, Labels={"kind": label, "all": ""})
        assert engine.json("POST", f"/containers/prune?{filters(until='24h')}")["ContainersDeleted"] == []
        assert engine.json("POST", f"/containers/prune?{filters(label=['kind=x', 'kind=y'])}")["ContainersDeleted"] == []
        assert len(engine.json("POST", f"/containers/prune?{filters(**{'label!': 'kind=y'})}")["ContainersDeleted"]) == 1
        assert names(engine) == {"new"}


def test_volumes_are_listed_and_pruned_by_their_filters(tmp_path: Path):
    def volumes(**values: str | list[str]) -> list[str]:
        return [one["Name"] for one in engine.json("GET", f"/volumes?{filters(**values)}")["Volumes"]]

    def prune(version: str = "v1.44", **values: str | list[str]) -> dict:
        status, data = engine.request("POST", f"/volumes/prune?{filters(**values)}", version=version)
        assert status == 200, data
        return json.loads(data)
    with Engine(tmp_path) as engine:
        for name, labels in (("red", {"kind": "a", "x": ""}), ("blue", {"kind": "a"}), ("used", {"kind": "a", "x": ""})):
            engine.json("POST", "/volumes/create", {"Name": name, "Labels": labels}, 201)
        nameless = engine.json("POST", "/volumes/create", {}, 201)["Name"]
        engine.create("true", host={"Binds": ["used:/used"]})
        assert volumes(label=["kind=a", "x"]) == ["red", "used"]
        assert volumes(name="^.ed$", dangling="true") == ["red"]
        assert volumes(dangling="false") == ["used"] and volumes(driver="nfs") == []
        engine.output("sh", "-c", "seq 1 1000 > /red/file", host={"Binds": ["red:/red"]})
        assert prune()["VolumesDeleted"] == [nameless]
        assert prune(all="true", label="x") == {"VolumesDeleted": ["red"], "SpaceReclaimed": 3893}
        assert prune("v1.41", **{"label!": "kind=a"})["VolumesDeleted"] == []
        assert prune("v1.41")["VolumesDeleted"] == ["blue"]
        assert volumes() == ["used"]
        assert engine.request("POST", f"/volumes/prune?{filters(until='1h')}")[0] == 400


def test_only_a_missing_image_is_not_found(engine: Engine):
    """Clients pull the image when they read 404."""
    for wish in ({"VolumesFrom": ["nosuch"]}, {"Links": ["nosuch:x"]}, {"NetworkMode": "container:nosuch", "PidMode": "container:nosuch"}):
        assert engine.request("POST", "/containers/create", {"Image": "bb", "Cmd": ["true"], "HostConfig": wish})[0] != 404, wish
    status, data = engine.request("POST", "/containers/create?platform=linux/s390x", {"Image": "bb", "Cmd": ["true"]})
    assert status == 404 and b"does not match the specified platform: wanted linux/s390x" in data


def test_an_anonymous_volume_stays_while_another_container_has_it(engine: Engine):
    keeper = engine.create("true", Volumes={"/kept": {}})
    other = engine.create("true", host={"VolumesFrom": [keeper]})
    source = Path(engine.inspect(keeper)["Mounts"][0]["Source"])
    engine.request("DELETE", f"/containers/{keeper}?v=1")
    assert source.exists()
    engine.request("DELETE", f"/containers/{other}?v=1")


def test_images_are_pruned_that_nobody_uses(tmp_path: Path):
    def tags() -> list[list[str]]:
        return sorted(row["RepoTags"] for row in engine.json("GET", "/images/json"))

    def prune(**values: str | list[str]) -> list[dict[str, str]]:
        return engine.json("POST", f"/images/prune?{filters(**values)}")["ImagesDeleted"]
    with Engine(tmp_path) as engine:
        for name, change in (("a", "ENV A=1"), ("a", "ENV A=2"), ("b", "LABEL b=1"), ("used", "CMD true")):
            assert engine.request("POST", f"/images/create?fromSrc=-&repo={name}&changes={quote(change)}", bytes(1024))[0] == 200
        engine.create("true", Image="used")
        assert prune(label="b=2") == []
        assert [list(row) for row in prune()] == [["Deleted"]]
        assert tags() == [["a:latest"], ["b:latest"], ["bb:latest"], ["used:latest"]]
        assert prune(dangling="false", label="b")[0] == {"Untagged": "b:latest"}
        assert prune(dangling="false", until="1h") == []
        prune(dangling="false")
        assert tags() == [["used:latest"]]
