"""A registry in the test's own process and the engine's network. A test changes its answers with `script`, and reads `requests`.

It also serves as a plain HTTP proxy, as a store of blobs, and over HTTP/2.
"""
import base64
import contextlib
import ctypes
import gzip
import hashlib
import io
import json
import os
import platform
import socket
import socketserver
import ssl
import struct
import tarfile
import threading
import urllib.parse
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest
from certificates import Pair
from dockerd import Dockerd
from engines import Engine

ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()]
OCI = "application/vnd.oci.image."
BASIC = "Basic " + base64.b64encode(b"me:secret").decode()
CLONE_NEWNET = 0x40000000
# Docker Hub's name leads to the engine's own loopback, where nothing listens.
ENGINE_HOST = """
    ip link add lan type bridge; ip link set lan up
    for address in 10.1.0.1 10.2.0.1; do ip addr add $address/24 dev lan; done
    mkdir -p /run/etc /run/work; mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work overlay /etc
    rm -rf /etc/docker /etc/hosts /etc/resolv.conf; echo nameserver 127.0.0.2 > /etc/resolv.conf
    printf '%s\\n' '127.0.0.1 localhost near.test registry-1.docker.io' '10.2.0.1 in-network.test' \\
        '10.1.0.1 secure.test url.test port.test 127.test far.test a.far.test' > /etc/hosts"""


def socket_in(engine: Engine, address: str, port: int, kind: int = socket.SOCK_STREAM) -> socket.socket:
    def make() -> socket.socket:
        with open(f"/proc/{engine.holder.pid}/ns/net", "rb") as network:
            assert ctypes.CDLL(None).setns(network.fileno(), CLONE_NEWNET) == 0
        made = socket.socket(type=kind)
        made.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        made.bind((address, port))
        return made
    with ThreadPoolExecutor(1) as thread:  # only that thread changes its network
        return thread.submit(make).result()


def digest(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


@dataclass
class Request:
    method: str
    target: str
    headers: dict[str, str]  # names in lower case
    body: bytes = b""

    @property
    def path(self) -> str:
        return urllib.parse.urlparse(self.target).path

    @property
    def query(self) -> dict[str, list[str]]:
        return urllib.parse.parse_qs(urllib.parse.urlparse(self.target).query)

    @property
    def authorization(self) -> str:
        return self.headers.get("authorization", "")


@dataclass
class Answer:
    status: int
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    cut: int | None = None  # the connection breaks after so many bytes of the body
    has_length: bool = True


def refusal(status: int, code: str, message: str, **headers: str) -> Answer:
    return Answer(status, json.dumps({"errors": [{"code": code, "message": message}]}).encode(), {"Content-Type": "application/json", **headers})


class Http1(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: object) -> None:
        pass

    def read_body(self) -> bytes:
        if "Transfer-Encoding" not in self.headers:
            return self.rfile.read(int(self.headers.get("Content-Length", 0)))
        body = b""
        while size := int(self.rfile.readline(), 16):
            body += self.rfile.read(size + 2)[:-2]
        self.rfile.readline()
        return body

    def do_GET(self) -> None:
        answer = self.server.answer(Request(self.command, self.path, {name.lower(): value for name, value in self.headers.items()}, self.read_body()))
        self.send_response(answer.status)
        for name, value in {**({"Content-Length": len(answer.body)} if answer.has_length else {}), **answer.headers}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(answer.body[:answer.cut])
        self.close_connection |= answer.cut is not None or not answer.has_length

    do_HEAD = do_POST = do_PUT = do_PATCH = do_CONNECT = do_GET


class Field(ctypes.Structure):
    _fields_ = [("name", ctypes.c_void_p), ("value", ctypes.c_void_p), ("name_length", ctypes.c_size_t), ("value_length", ctypes.c_size_t),
                ("flags", ctypes.c_uint8)]


def inflate(library: ctypes.CDLL, inflater: ctypes.c_void_p, block: bytes) -> dict[str, str]:
    """The fields of a HEADERS frame, by libnghttp2."""
    fields, one, flags = {}, Field(), ctypes.c_int(0)
    while not flags.value & 1:
        used = library.nghttp2_hd_inflate_hd2(inflater, ctypes.byref(one), ctypes.byref(flags), block, ctypes.c_size_t(len(block)), 1)
        assert used >= 0
        if flags.value & 2:
            fields[ctypes.string_at(one.name, one.name_length).decode()] = ctypes.string_at(one.value, one.value_length).decode()
        block = block[used:]
    library.nghttp2_hd_inflate_end_headers(inflater)
    return fields


def serve_http2(connection: socket.socket, answer_to: Callable[[Request], Answer]) -> None:
    """Only requests without a body, and answers that fit into the first window. A cut resets the stream."""
    data, headers, reset, settings = 0, 1, 3, 4

    def send(kind: int, flags: int, stream: int, payload: bytes = b"") -> None:
        connection.sendall(len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload)

    library, inflater = ctypes.CDLL("libnghttp2.so.14"), ctypes.c_void_p()
    library.nghttp2_hd_inflate_new(ctypes.byref(inflater))
    with connection.makefile("rb") as incoming:
        incoming.read(24)
        send(settings, 0, 0)
        while head := incoming.read(9):
            kind, flags, stream = struct.unpack(">BBI", head[3:])
            payload = incoming.read(int.from_bytes(head[:3], "big"))
            if kind == settings and not flags:
                send(settings, 1, 0)
            if kind != headers:
                continue
            fields = inflate(library, inflater, payload)
            answer = answer_to(Request(fields[":method"], fields[":path"], fields))
            named = {":status": answer.status, "content-length": len(answer.body), **answer.headers}.items()
            send(headers, 4, stream, b"".join(b"\0" + b"".join(bytes([len(text)]) + text for text in (name.lower().encode(), str(value).encode()))
                                              for name, value in named))
            body = answer.body[:answer.cut] if fields[":method"] == "GET" else b""
            for at in range(0, len(body), 16384):
                send(data, 0, stream, body[at:at + 16384])
            if answer.cut is None:
                send(data, 1, stream)
            else:
                send(reset, 0, stream, struct.pack(">I", 2))
    library.nghttp2_hd_inflate_del(inflater)


class ScriptedRegistry(socketserver.ThreadingMixIn, socketserver.BaseServer):
    """A context. Every repository has the same tags; "latest" is an image that no other registry has."""
    daemon_threads = True

    def __init__(self, engine: Engine, port: int = 0, pair: Pair | None = None, http2: bool = False):
        self.socket = socket_in(engine, "0.0.0.0", port)
        self.socket.listen(256)
        super().__init__(self.socket.getsockname(), Http1)
        self.port = self.socket.getsockname()[1]
        self.host = f"127.0.0.1:{self.port}"
        self.context = pair and ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        if pair:
            self.context.load_cert_chain(pair.cert, pair.key)
            self.context.set_alpn_protocols(["h2"] if http2 else ["http/1.1"])
        self.script: Callable[[Request], Answer | None] = lambda request: None
        self.requests: list[Request] = []
        self.blobs: dict[str, bytes] = {}
        self.upload = b""
        self.layer = self.add_layer()
        self.tags = {"latest": self.add_image(self.layer)["digest"]}
        self.thread = threading.Thread(target=self.serve_forever, args=(0.01,))

    def __enter__(self) -> "ScriptedRegistry":
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.thread.join()
        self.socket.close()

    def fileno(self) -> int:
        return self.socket.fileno()

    def get_request(self) -> tuple[socket.socket, object]:
        return self.socket.accept()

    def finish_request(self, request: socket.socket, client_address: object) -> None:
        with contextlib.suppress(OSError), request:
            if self.context:
                with self.context.wrap_socket(request, server_side=True) as secured:
                    if secured.selected_alpn_protocol() == "h2":
                        serve_http2(secured, self.answer)
                    else:
                        Http1(secured, client_address, self)
            elif request.recv(1, socket.MSG_PEEK) == b"\x16":  # TLS
                request.recv(65536)
                request.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            else:
                Http1(request, client_address, self)

    # ---- what it has ----

    def add(self, kind: str, data: bytes) -> dict:
        self.blobs[digest(data)] = data
        return {"mediaType": OCI + kind, "digest": digest(data), "size": len(data)}

    def add_layer(self) -> str:
        out, info = io.BytesIO(), tarfile.TarInfo("data")
        info.size = 40000
        with tarfile.open(fileobj=out, mode="w") as tar:
            tar.addfile(info, io.BytesIO(os.urandom(info.size)))
        return self.add("", gzip.compress(out.getvalue()))["digest"]

    def add_image(self, *layers: str, architecture: str = ARCHITECTURE, settings: dict | None = None) -> dict:
        config = {"architecture": architecture, "os": "linux", "config": settings or {},
                  "rootfs": {"type": "layers", "diff_ids": [digest(gzip.decompress(self.blobs[layer])) for layer in layers]}}
        manifest = {"schemaVersion": 2, "mediaType": OCI + "manifest.v1+json", "config": self.add("config.v1+json", json.dumps(config).encode()),
                    "layers": [self.add("layer.v1.tar+gzip", self.blobs[layer]) for layer in layers]}
        return {**self.add("manifest.v1+json", json.dumps(manifest).encode()), "platform": {"os": "linux", "architecture": architecture}}

    def add_list(self, *images: dict) -> str:
        return self.add("", json.dumps({"schemaVersion": 2, "mediaType": OCI + "index.v1+json", "manifests": images}).encode())["digest"]

    # ---- what it answers ----

    def asked(self, method: str, part: str) -> list[Request]:
        return [request for request in self.requests if request.method == method and part in request.path]

    def answer(self, request: Request) -> Answer:
        self.requests.append(request)
        return self.script(request) or self.usual(request)

    def usual(self, request: Request) -> Answer:
        name = request.path.rsplit("/", 1)[-1]
        if request.path.endswith("/v2/"):
            return Answer(200, b"{}")
        if "/uploads/" in request.path or request.method == "PUT":
            return self.take(request)
        body = self.blobs.get(self.tags.get(name, name))
        if body is None:
            return refusal(404, "MANIFEST_UNKNOWN" if "/manifests/" in request.path else "BLOB_UNKNOWN", "nothing of that name")
        if "/manifests/" in request.path:
            return Answer(200, body, {"Content-Type": json.loads(body)["mediaType"], "Docker-Content-Digest": digest(body)})
        if "range" not in request.headers:
            return Answer(200, body)
        first = int(request.headers["range"].removeprefix("bytes=").rstrip("-"))
        return Answer(206, body[first:], {"Content-Range": f"bytes {first}-{len(body) - 1}/{len(body)}"})

    def take(self, request: Request) -> Answer:
        """One upload at a time."""
        self.upload = (b"" if request.method == "POST" or "/manifests/" in request.path else self.upload) + request.body
        if request.method != "PUT":
            return Answer(202, b"", {"Location": request.path + "1" * (request.method == "POST"), "Range": f"0-{max(len(self.upload) - 1, 0)}",
                                     "Docker-Upload-UUID": "1"})
        if "/manifests/" in request.path:
            self.tags[request.path.rsplit("/", 1)[1]] = digest(self.upload)
        return Answer(201, b"", {"Docker-Content-Digest": self.add("", self.upload)["digest"]})


@contextlib.contextmanager
def engine_with(kind: type[Engine], folder: Path, settings: dict, *flags: str, **variables: str) -> Iterator[Engine]:
    (folder / "dockerd.json").write_text(json.dumps(settings))
    own = ["--bridge", "none", "--iptables=false"] if kind is Dockerd else ["--no-bridge", "--config-file", str(folder / "dockerd.json")]
    with contextlib.ExitStack() as stack:
        with pytest.MonkeyPatch.context() as patch:
            for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
                patch.delenv(name)
            for name, value in variables.items():
                patch.setenv(name, value)
            engine = stack.enter_context(kind(folder, *own, *flags, host=ENGINE_HOST))
        yield engine


def demand_password(registry: ScriptedRegistry) -> None:
    challenge = {"WWW-Authenticate": 'Basic realm="mock"'}
    registry.script = lambda request: None if request.authorization == BASIC else refusal(401, "UNAUTHORIZED", "who are you", **challenge)
