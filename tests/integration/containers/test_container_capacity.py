"""Sizes that Docker takes, and that ordinary use can reach."""
import contextlib
import resource
import socket
from collections.abc import Iterator

import pytest
from engines import NO_NETWORK, WAIT_SECONDS, Engine, Raw


@pytest.fixture(name="engine", scope="module")
def one_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("capacity"), "--no-bridge") as engine:
        yield engine


@pytest.mark.variant
def test_many_execs_at_once_all_keep_their_exit_codes(engine: Engine) -> None:
    box = engine.start_container("sleep", "1000", host=NO_NETWORK)
    execs = [engine.json("POST", f"/containers/{box}/exec", {"Cmd": ["sh", "-c", f"exit {number}"], "AttachStdout": True}, 201)["Id"]
             for number in range(140)]
    for stream in [Raw(engine.socket, f"/exec/{one}/start", "{}") for one in execs]:
        stream.rest()
    engine.json("POST", f"/containers/{box}/exec", {"Cmd": ["true"]}, 201)
    assert [engine.json("GET", f"/exec/{one}/json")["ExitCode"] for one in execs] == list(range(140))


def test_many_clients_attach_to_one_container(engine: Engine) -> None:
    box = engine.create("echo", "hello", host=NO_NETWORK)
    clients = [Raw(engine.socket, f"/containers/{box}/attach?stdout=1&stream=1") for _ in range(200)]
    engine.json("POST", f"/containers/{box}/start", status=204)
    assert [client.streams()[0] for client in clients] == [b"hello\n"] * 200


def test_long_names_and_many_mounts_and_devices(engine: Engine) -> None:
    host = {**NO_NETWORK, "Binds": ["v" * 255 + ":/long", *(f"/usr:/many/{number}:ro" for number in range(300))],
            "Devices": [{"PathOnHost": "/dev/null", "PathInContainer": f"/dev/null{number}", "CgroupPermissions": "rw"} for number in range(100)]}
    script = "hostname; ls /many | busybox wc -l; ls /dev/null?* | busybox wc -l"
    assert engine.output("sh", "-c", script, name="n" * 300, Hostname="h" * 64, host=host).split() == ["h" * 64, "300", "100"]
    engine.json("DELETE", "/volumes/" + "v" * 255, status=204)


@pytest.mark.full
def test_connections_beyond_the_limit_wait(tmp_path) -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    with contextlib.ExitStack() as stack:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        stack.callback(resource.setrlimit, resource.RLIMIT_NOFILE, (soft, hard))
        engine = stack.enter_context(Engine(tmp_path, "--no-bridge"))
        clients = [stack.enter_context(socket.socket(socket.AF_UNIX)) for _ in range(16384 + 10)]
        for client in clients:
            client.connect(str(engine.socket))
            client.settimeout(WAIT_SECONDS)
            client.sendall(b"GET /events HTTP/1.1\r\nHost: x\r\n\r\n")
        for client in clients:
            assert client.recv(100).startswith(b"HTTP/1.1 200")
            client.close()
