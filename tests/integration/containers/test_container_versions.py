"""Data of a later version is named, and left as it is: a downgrade by mistake costs nothing."""
import json
import os
from pathlib import Path

import pytest
from engines import Engine


def files(folder: Path) -> set[str]:
    return {str(path.relative_to(folder)) for path in folder.rglob("*") if "merged" not in path.parts}


@pytest.mark.parametrize(("file", "old", "new", "known"), [
    ("images/images.json", '"version":1,"images"', '"version":2,"entries"', 1),
    ("containers/{id}/config.json", '"Version": 1', '"Version": 4', 3),
    ("networks/{network}.json", '"Version": 1', '"Version": 2', 1),
])
def test_an_earlier_engine_refuses_and_changes_nothing(tmp_path: Path, file: str, old: str, new: str, known: int):
    with Engine(tmp_path) as engine:
        network = engine.json("POST", "/networks/create", {"Name": "n"}, 201)["Id"]
        id = engine.start_container("sleep", "1000", host={"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}})
        pid = engine.inspect(id)["State"]["Pid"]
        engine.stop()
        path = engine.state / file.format(id=id, network=network)
        text = path.read_text()
        assert old in text
        path.write_text(text.replace(old, new))
        before, rules = files(engine.state), engine.run("nft", "list", "ruleset").stdout
        with pytest.raises(AssertionError, match=f"has format {known + 1}, and this version of faering-containers knows formats up to {known}"):
            engine.start()
        assert engine.process.wait() == 1
        assert files(engine.state) == before and engine.run("nft", "list", "ruleset").stdout == rules
        os.kill(pid, 0)
        path.write_text(text)
        engine.start()
        assert engine.inspect(id)["State"]["Pid"] == pid


def test_a_container_runs_on_whose_record_is_of_the_first_version(tmp_path: Path):
    """It says nothing of networks but an address."""
    with Engine(tmp_path) as engine:
        id = engine.start_page_server(host={"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}})
        before = engine.inspect(id)
        engine.kill()
        path = engine.state / f"containers/{id}/config.json"
        record = json.loads(path.read_text())
        del record["Endpoints"], record["State"]["Paused"]
        path.write_text(json.dumps(record))
        engine.start()
        after = engine.inspect(id)
        for key in ("State", "NetworkSettings", "HostConfig"):
            assert after[key] == before[key]
        assert engine.run("busybox", "nc", "-w", "1", "127.0.0.1", "8080").stdout == "page\n"
