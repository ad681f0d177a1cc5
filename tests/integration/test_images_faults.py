"""Every image is whole or absent after a kill of the engine, and after a full disk."""
import contextlib
import ctypes
import hashlib
import io
import json
import os
import select
import socket
import struct
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import WAIT_SECONDS, Engine
from hosts import wait_until
from test_registries import PLAIN, registry

IN_MODIFY, IN_MOVED_TO = 0x2, 0x80
NO_NETWORK = {"NetworkMode": "none"}


def archive(files: dict[str, bytes], mode: str = "w") -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode=mode) as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    return data.getvalue()


def check_images(engine: Engine) -> None:
    """All that the list on disk names is served, has its digest, and is unpacked."""
    store = Path(f"/proc/{engine.holder.pid}/root{engine.state}/images")

    def read(digest: str) -> bytes:
        data = (store / digest.replace(":", "/")).read_bytes()
        assert digest.endswith(hashlib.sha256(data).hexdigest())
        return data

    listed = json.loads((store / "images.json").read_text())["images"]
    assert len(listed) == len(engine.json("GET", "/images/json?all=1")) and engine.json("GET", "/images/bb/json")
    for image in listed:
        manifest = json.loads(read(image["manifest"]))
        for layer, diff_id in zip(manifest["layers"], json.loads(read(manifest["config"]["digest"]))["rootfs"]["diff_ids"]):
            with tarfile.open(fileobj=io.BytesIO(read(layer["digest"]))) as tar:
                for entry in filter(tarfile.TarInfo.isfile, tar):
                    assert (store / "layers" / diff_id[7:23] / entry.name).read_bytes() == tar.extractfile(entry).read()


@pytest.fixture(scope="module", name="engine")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("faults")
    with Engine(folder, "--no-bridge", host=f"mkdir {folder}/state; mount -t tmpfs -o size=40m tmpfs {folder}/state") as engine:
        with registry(engine, folder / "registry", PLAIN):
            yield engine


def prepare(engine: Engine, action: str) -> tuple[str, bytes]:
    """A request that has new bytes to write."""
    name, fresh = f"127.0.0.1:{PLAIN}/pushed", os.urandom(8).hex()
    if action == "pull":
        (engine.folder / "registry/tag").write_text(fresh)
        return f"/images/create?fromImage={name}&tag=pulled", b""
    if action == "build":
        return "/build?t=built", archive({"Dockerfile": b"FROM bb\nCOPY file /\n", "file": fresh.encode() * 20000}, "w:gz")
    if action == "commit":
        container = engine.create("true", host=NO_NETWORK)
        engine.json("PUT", f"/containers/{container}/archive?path=/", archive({"file": fresh.encode() * 20000}))
        return f"/commit?container={container}&repo=committed", b""
    request = f"/images/create?fromSrc=-&repo={'' if action == 'prune' else name}", archive({"file": fresh.encode() * 20000}, "w:gz")
    if action == "import":
        return request
    engine.json("POST", *request)
    return "/images/prune" if action == "prune" else f"/images/{name}/push?tag=latest", b""


def kill_at(engine: Engine, step: int, target: str, body: bytes, method: str = "POST") -> bool:
    """Kills after that many renames in the store and answers of the registry. False: the request had fewer."""
    libc, store = ctypes.CDLL(None), f"/proc/{engine.holder.pid}/root{engine.state}/images"
    with open(libc.inotify_init1(os.O_CLOEXEC), "rb", buffering=0) as changes, socket.socket(socket.AF_UNIX) as client:
        for folder in "", "sha256", "layers", "tmp":
            assert libc.inotify_add_watch(changes.fileno(), f"{store}/{folder}".encode(), IN_MOVED_TO) >= 0
        assert libc.inotify_add_watch(changes.fileno(), bytes(engine.folder / "registry"), IN_MODIFY) >= 0
        client.connect(str(engine.socket))
        client.sendall(f"{method} {target} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        answer = b""
        while step > 0:
            ready = select.select([changes, client], [], [], WAIT_SECONDS)[0]
            assert ready
            if changes in ready:
                events = changes.read(4096)
                while events:
                    step, events = step - 1, events[16 + struct.unpack_from("I", events, 12)[0]:]
            elif piece := client.recv(65536):
                answer += piece
            else:
                assert answer.startswith(b"HTTP/1.1 20") and b'"error"' not in answer, answer
                return False
        engine.kill()
    return True


@pytest.mark.parametrize("action", ["pull", *(pytest.param(more, marks=pytest.mark.variant) for more in ("build", "push", "commit", "prune"))])
def test_a_kill_after_each_step_of(engine: Engine, action: str):
    step = 1
    while kill_at(engine, step, *prepare(engine, action)):
        engine.start()
        check_images(engine)
        engine.json("POST", "/containers/prune")
        engine.json("POST", "/images/prune")
        step += 1
        assert step < 40
    assert step > 1
    check_images(engine)


@pytest.mark.parametrize("mode", ["w", "w:gz"])
def test_a_layer_with_another_digest_than_its_image_says_is_refused(engine: Engine, mode: str):
    config = {"os": "linux", "rootfs": {"type": "layers", "diff_ids": ["sha256:" + "1" * 64]}}
    saved = archive({"manifest.json": b'[{"Config": "config", "Layers": ["layer"]}]', "config": json.dumps(config).encode(),
                     "layer": archive({"file": b"text"}, mode)})
    assert b"but the image says" in engine.request("POST", "/images/load", saved)[1]


@contextlib.contextmanager
def full_disk(engine: Engine) -> Iterator[None]:
    """Of a restarted engine: it has no rubbish left whose removal would make room."""
    filler = Path(f"/proc/{engine.holder.pid}/root{engine.state}/filler")
    for _ in range(2):  # the first start finds the rubbish, and the second stop waits for it
        engine.stop()
        engine.start()
    try:
        with pytest.raises(OSError):
            filler.write_bytes(bytes(40 << 20))
        yield
    finally:
        filler.unlink()


def test_an_image_can_be_removed_from_a_full_disk(engine: Engine):
    engine.json("POST", "/images/create?fromSrc=-&repo=large", archive({"file": os.urandom(100000)}))
    with full_disk(engine):
        engine.json("DELETE", "/images/large")
        engine.kill()
    engine.start()
    assert engine.request("GET", "/images/large/json")[0] == 404
    check_images(engine)


def test_a_name_that_could_not_be_removed_stays(engine: Engine):
    engine.json("POST", "/images/bb/tag?repo=second", status=201)
    with full_disk(engine):
        assert b"space left" in engine.request("DELETE", "/images/second")[1]
    assert engine.json("DELETE", "/images/second") == [{"Untagged": "second:latest"}]


@pytest.mark.parametrize("action", ["pull", *(pytest.param(more, marks=pytest.mark.variant) for more in ("build", "commit", "import"))])
def test_a_full_disk_during(engine: Engine, action: str):
    request, filler = prepare(engine, action), Path(f"/proc/{engine.holder.pid}/root{engine.state}/filler")
    failures = 0
    try:
        for kilobytes in 0, 8, 100, 400, 700, 1500, 10000:
            wait_until("no rubbish is left whose removal would make room",
                       lambda: not any(name.startswith("rubbish-") for name in os.listdir(filler.parent / "images/tmp")))
            with filler.open("wb", buffering=0) as file:
                with contextlib.suppress(OSError):
                    for _ in range(40):
                        file.write(bytes(1 << 20))
                file.truncate(file.tell() - kilobytes * 1024)
            status, answer = engine.request("POST", *request)
            check_images(engine)
            if status < 300 and b'"error"' not in answer:
                break
            assert b"space left" in answer or b"is full" in answer, answer
            failures += 1
        assert 0 < failures < 7
    finally:
        filler.unlink()


def test_a_power_cut_leaves_nothing_of_a_container_that_was_to_go(engine: Engine):
    kept, going = (Path(f"/proc/{engine.holder.pid}/root{engine.state}/containers") /
                   engine.create("true", host={**NO_NETWORK, "AutoRemove": remove}) for remove in (False, True))
    engine.kill()
    for folder in kept, going:
        (folder / "config.json").write_text("")
    engine.start()
    assert kept.exists() and not going.exists()
