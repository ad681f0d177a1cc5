"""Kills an engine at each step of a change to its images, and checks what is left on its disk."""
import ctypes
import hashlib
import io
import json
import os
import select
import socket
import struct
import tarfile
from pathlib import Path

from engines import NO_NETWORK, PLAIN_PORT, WAIT_SECONDS, Engine

IN_MODIFY, IN_MOVED_TO = 0x2, 0x80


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


def prepare_request(engine: Engine, action: str) -> tuple[str, bytes]:
    """A request that has new bytes to write."""
    name, fresh = f"127.0.0.1:{PLAIN_PORT}/pushed", os.urandom(8).hex()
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
