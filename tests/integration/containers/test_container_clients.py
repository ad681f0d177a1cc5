"""What clients other than the docker command rely on, and options that make a container look at its host or at another one."""
import json
import socket
from collections.abc import Iterator

import pytest
from engines import Engine, Raw
from waiting import wait_until


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


@pytest.mark.parametrize(("keys", "typed"), [("", [b"a\x10b\x10", b"\x11"]), ("ctrl-x,q", [b"abxq\x18", b"q"])])
def test_a_client_leaves_by_its_keys_and_the_container_goes_on(engine: Engine, keys: str, typed: list[bytes]):
    id = engine.start_container("cat", Tty=True, OpenStdin=True)
    raw = Raw(engine.socket, f"/containers/{id}/attach?stdin=1&stdout=1&stream=1&detachKeys={keys}")
    for piece in typed:
        raw.socket.sendall(piece)
        raw.until(b"b")  # an echo that is still under way at the last key is dropped
    assert b"b" in raw.rest()  # what was not the sequence came through, and then the end
    assert engine.inspect(id)["State"]["Running"]
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_an_exec_is_framed_as_its_start_says(engine: Engine):
    id = engine.start_container("sleep", "1000")
    for tty, wanted in ((True, b"word\n"), (False, b"\1\0\0\0\0\0\0\5word\n")):
        exec_id = engine.json("POST", f"/containers/{id}/exec", {"Cmd": ["echo", "word"], "AttachStdout": True}, 201)["Id"]
        raw = Raw(engine.socket, f"/exec/{exec_id}/start", json.dumps({"Tty": tty}))
        assert raw.rest() == wanted
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_container_sees_its_host_or_another_container(engine: Engine):
    assert engine.output("hostname", host={"NetworkMode": "host"}).strip() == socket.gethostname()
    hosts = engine.output("cat", "/etc/hosts", "/host", host={"NetworkMode": "host", "Binds": ["/etc/hosts:/host:ro"]})
    assert hosts[:len(hosts) // 2] == hosts[len(hosts) // 2:]
    id = engine.start_container("sleep", "12345", name="other")
    engine.wait_for_command(id)
    assert "sleep 12345" in engine.output("busybox", "ps", host={"PidMode": "container:other"})
    assert "sleep 12345" not in engine.output("busybox", "ps")
    engine.request("DELETE", f"/containers/{id}?force=1")
    late = engine.create("true", host={"PidMode": "container:other"})
    assert engine.request("POST", f"/containers/{late}/start")[0] == 409
    engine.request("DELETE", f"/containers/{late}")


def test_a_variable_may_be_as_long_as_the_kernel_takes_it(engine: Engine):
    assert engine.output("sh", "-c", "echo ${#LONG}", Env=["LONG=" + "x" * 100_000]) == "100000\n"


def test_disk_usage_is_measured(engine: Engine):
    id = engine.start_container("sh", "-c", "seq 1 1000 > /file; seq 1 1000 > /data/file", host={"Binds": ["vol:/data"]})
    engine.wait(id)
    row = next(row for row in engine.json("GET", "/containers/json?all=1&size=1") if row["Id"] == id)
    assert row["SizeRw"] == 3893 and row["SizeRootFs"] > row["SizeRw"]
    usage = engine.json("GET", "/system/df")
    assert usage["Images"][0]["Containers"] == len(usage["Containers"]) == 1
    assert usage["Volumes"][0]["UsageData"] == {"RefCount": 1, "Size": 3893}
    assert "SizeRw" not in engine.json("GET", "/containers/json?all=1")[0]
    engine.request("DELETE", f"/containers/{id}")


def test_a_client_that_attaches_late_hears_what_was_said(engine: Engine):
    id = engine.start_container("sh", "-c", "echo past; read line; echo $line", OpenStdin=True)
    past = f"/containers/{id}/attach?logs=1&stdout=1"
    wait_until("it has spoken", lambda: b"past" in engine.logs(id)[0])
    assert Raw(engine.socket, past).streams()[0] == b"past\n"
    raw = Raw(engine.socket, past + "&stream=1&stdin=1")
    raw.socket.sendall(b"now\n")
    assert raw.streams()[0] == b"past\nnow\n"
    engine.request("DELETE", f"/containers/{id}")


def test_a_swarm_is_left_where_there_is_none(engine: Engine):
    assert engine.request("POST", "/swarm/leave?force=1")[0] == 503
    assert engine.request("GET", "/info", version="v1.99")[0] == 400


def test_processes_are_shown_as_ps_is_asked_to(engine: Engine):
    id = engine.start_container("sleep", "1000")
    engine.wait_for_command(id)
    top = engine.json("GET", f"/containers/{id}/top?ps_args=-o+pid,args")
    assert top["Titles"] == ["PID", "COMMAND"] and [row[1] for row in top["Processes"]] == ["sleep 1000"]
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_a_committed_image_knows_its_container_and_the_size_of_its_steps(engine: Engine):
    id = engine.start_container("sh", "-c", "seq 1 1000 >/file", Volumes={"/data": {}})
    engine.wait(id)
    engine.json("POST", f"/commit?container={id}&repo=committed", status=201)
    image = engine.json("GET", "/images/committed/json")
    assert image["Container"] == id and image["ContainerConfig"]["Volumes"] == {"/data": {}}
    sizes = [step["Size"] for step in engine.json("GET", "/images/committed/history")]
    assert sizes[0] == 3893 and sizes[1] > 1_000_000
    engine.request("DELETE", f"/containers/{id}?v=1")
