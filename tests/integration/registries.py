"""A registry that has the moods of real ones. As a program: registries.py PORT FOLDER [CERT KEY]; FOLDER/log has a line for each request,
and what stands in FOLDER/tag is part of the images from then on: tags move. A repository's name says how it behaves."""
import base64
import gzip
import hashlib
import io
import json
import os
import shutil
import ssl
import sys
import tarfile
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PORT = int(sys.argv[1]) if len(sys.argv) > 2 else 0
FOLDER = Path(sys.argv[2] if len(sys.argv) > 2 else ".")
SCHEME = "https" if len(sys.argv) > 3 else "http"
BEARER = f'Bearer realm="{SCHEME}://127.0.0.1:{PORT}/token",service="mock"'
CHALLENGES = {
    "plain-login": [BEARER + ',scope="repository:plain-login:pull"'],
    "no-scope": [BEARER],
    "two-fields": [BEARER, 'Basic realm="mock"'],
    "one-field": ['Basic realm="mock", ' + BEARER],
    "identity": [BEARER],
    "registry-token": [BEARER],
    "pushed": [BEARER],
    "private": [BEARER],  # its token takes a log-in
    "": [BEARER],  # of a log-in
}
USER = "Basic " + base64.b64encode(b"me:secret").decode()
blobs: dict[str, bytes] = {}
asked: dict[str, int] = {}
begun = bytearray()  # of the upload to "resumed"
all_layers_asked = threading.Barrier(3)


def digest(data: bytes) -> str:
    return "sha256:" + hashlib.sha256(data).hexdigest()


def keep(data: bytes) -> dict:
    blobs[digest(data)] = data
    return {"digest": digest(data), "size": len(data)}


def layer(name: str) -> bytes:
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        tar.add(shutil.which("busybox"), "bin/busybox")
        for link in ("sh", "cat", "echo"):
            info = tarfile.TarInfo(f"bin/{link}")
            info.type, info.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(info)
        info = tarfile.TarInfo("name")
        info.size = len(name)
        tar.addfile(info, io.BytesIO(name.encode()))
    return out.getvalue()


def image(name: str, architecture: str = "amd64") -> bytes:
    layers = [layer(one) for one in (["first", "second", name] if name.startswith("parallel") else [name])]
    config = json.dumps({"architecture": architecture, "os": "linux", "config": {"Cmd": ["cat", "/name"]},
                         "rootfs": {"type": "layers", "diff_ids": [digest(plain) for plain in layers]}}).encode()
    return json.dumps({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": keep(config),
                       "layers": [keep(gzip.compress(plain, 1, mtime=0)) for plain in layers]}).encode()


def manifest(name: str) -> bytes:
    tag = FOLDER / "tag"
    if name != "variants":
        return image(name + (tag.read_text() if tag.exists() else ""))
    entries = [{**keep(image(variant or "plain")), "platform": {"os": "linux", "architecture": os.uname().machine.replace("x86_64", "amd64")
                                                                 .replace("aarch64", "arm64"), **({"variant": variant} if variant else {})}}
               for variant in ("v9", None)]
    entries.append({**keep(image("foreign", "s390x")), "platform": {"os": "linux", "architecture": "s390x"}})
    return json.dumps({"schemaVersion": 2, "manifests": entries}).encode()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_: object) -> None:
        pass

    def answer(self, status: int, body: bytes = b"", *headers: tuple[str, str]) -> None:
        with (FOLDER / "log").open("a") as log:
            log.write(f"{self.command} {self.path} {self.headers.get('Range', '')} {status}\n")
        self.send_response(status)
        for name, value in (*headers, ("Content-Length", str(len(body)))):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def token(self, fields: dict[str, list[str]]) -> None:
        scope = fields.get("scope", [""])[0]
        ok = scope and fields.get("refresh_token", ["secret"]) == ["secret"] or self.headers.get("Authorization") == USER
        if ":private:" in scope:
            ok = fields.get("refresh_token") == ["secret"] or self.headers.get("Authorization") == USER
        self.answer(200 if ok else 401, json.dumps({"access_token": "given to push" if scope.endswith(":pull,push") else "given",
                                                    "refresh_token": "secret" if "offline_token" in fields else ""}).encode())

    def do_HEAD(self) -> None:
        reference = self.path.rsplit("/", 1)[1]
        if not self.is_refused(self.path.removeprefix("/v2/").rsplit("/", 2)[0]):
            self.answer(200 if reference in blobs else 404)

    def do_PATCH(self) -> None:
        fits = self.headers["Content-Range"].startswith(f"{len(begun)}-")
        begun.extend(self.rfile.read(int(self.headers["Content-Length"])))
        self.answer(202 if fits else 416)

    def do_PUT(self) -> None:
        """Blobs and manifests that are pushed; a body that does not fit its digest is refused."""
        if self.path.startswith("/upload/resumed") and int(self.headers["Content-Length"]) > 100000:
            begun[:] = self.rfile.read(int(self.headers["Content-Length"]))[:50000]
            self.close_connection = True
            return
        body = self.rfile.read(int(self.headers["Content-Length"])) or bytes(begun)
        url = urllib.parse.urlparse(self.path)
        wanted = urllib.parse.parse_qs(url.query).get("digest", [digest(body)])[0]
        if self.is_refused("pushed", "Bearer given to push"):
            return
        if wanted == digest(body):
            keep(body)
            if "/manifests/" in url.path:
                blobs[url.path.rsplit("/", 1)[1]] = body
        self.answer(201 if wanted == digest(body) else 400)

    def do_POST(self) -> None:
        if self.path.endswith("/uploads/"):
            if not self.is_refused("pushed", "Bearer given to push"):
                self.answer(202, b"", ("Location", "/upload/resumed" if "/resumed/" in self.path else "/upload/1?state=x"))
            return
        self.token(urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode()))

    def do_GET(self) -> None:
        url = urllib.parse.urlparse(self.path)
        if url.path == "/token":
            self.token(urllib.parse.parse_qs(url.query))
            return
        if url.path == "/upload/resumed":
            self.answer(204, b"", ("Range", f"0-{len(begun) - 1}"))
            return
        name, kind, reference = url.path.removeprefix("/v2/").rsplit("/", 2) if url.path != "/v2/" else ("", "", "")
        if self.is_refused(name):
            return
        if not kind:
            self.answer(200, b"{}")
        elif kind == "tags" and url.query:
            self.answer(200, b'{"tags": ["two"]}')
        elif kind == "tags":
            self.answer(200, b'{"tags": ["one"]}', ("Link", f'<{url.path}?last=one>; rel="next"'))
        elif kind == "manifests":
            body = blobs.get(reference) or manifest(name)
            keep(body)
            self.answer(200, body, ("Content-Type", "application/vnd.oci.image.manifest.v1+json"))
        else:
            self.blob(name, blobs[reference])

    def is_refused(self, name: str, right: str = "Bearer given") -> bool:
        """Who has no token is told how to get one."""
        if name not in CHALLENGES or self.headers.get("Authorization", "").startswith(right):
            return False
        self.answer(401, b"", *[("WWW-Authenticate", challenge.replace(f"127.0.0.1:{PORT}", self.headers["Host"])) for challenge in CHALLENGES[name]])
        return True

    def blob(self, name: str, body: bytes) -> None:
        asked[name] = asked.get(name, 0) + (len(body) > 100000)
        first = asked[name] == 1 and len(body) > 100000
        begin = int(self.headers.get("Range", "bytes=0-").removeprefix("bytes=").rstrip("-"))
        if name == "parallel" and len(body) > 100000:
            all_layers_asked.wait(timeout=20)
        if first and name == "busy":
            self.answer(429, b"", ("Retry-After", "1"))
        elif first and name == "broken":
            self.answer(503)
        elif first and name.startswith("cut"):
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body[:len(body) // 2])
            self.close_connection = True
        elif begin and name != "cut-no-ranges":
            self.answer(206, body[begin:], ("Content-Range", f"bytes {begin}-{len(body) - 1}/{len(body)}"))
        else:
            self.answer(200, body)


def main() -> None:
    server = ThreadingHTTPServer(("0.0.0.0", PORT), Handler)
    if SCHEME == "https":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(sys.argv[3], sys.argv[4])
        server.socket = context.wrap_socket(server.socket, server_side=True)
    print("ready", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
