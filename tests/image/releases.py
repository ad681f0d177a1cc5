"""Builds versions of the image, signed for Secure Boot, and serves them as updates by HTTPS."""
import shutil
import sys
from pathlib import Path

from host_images import build_image, make_update_key, tool
from hostimage.common import put, run
from hostimage.lab import GATEWAY, Lab

URL = f"https://{GATEWAY}:8443"
TEST_KEY = "/usr/share/ovmf/PkKek-1-snakeoil"  # the package ovmf has it for tests, and a firmware that trusts it
SERVER = f"""
import functools, http.server, ssl, sys
server = http.server.socketserver.ThreadingTCPServer(("{GATEWAY}", 8443), functools.partial(http.server.SimpleHTTPRequestHandler, directory=sys.argv[1]))
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(*sys.argv[2:])
server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.serve_forever()
"""


class Releases:
    """`settings` are more lines of /etc/faering/update.env in all versions."""

    def __init__(self, lab: Lab, packages: Path, settings: str):
        self.folder, self.packages, self.version = lab.folder / "releases", packages, 0
        self.served, self.common = self.folder / "served", self.folder / "common"
        put(self.common / "etc/faering/update.env", f"FAERING_UPDATE_CA_FILE=/etc/updates.pem\n{settings}")
        self.private, self.public = make_update_key(self.folder, "update")
        run("openssl", "pkey", "-in", f"{TEST_KEY}.key", "-passin", "pass:snakeoil", "-out", self.folder / "boot.pem")
        certificate, key = self.common / "etc/updates.pem", self.folder / "server.pem"
        run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=updates", "-addext", f"subjectAltName=IP:{GATEWAY}",
            "-keyout", key, "-out", certificate)
        lab.start(self.folder / "server.log", sys.executable, "-c", SERVER, self.served, certificate, key)

    def build(self, files: dict[str, str] | None = None, options: tuple = (), released: Path | None = None) -> Path:
        """The next version, with these files added and its number in /etc/edition. Only the first and the last are kept.

        `released` is a build folder inside the source of another commit, whose own tool then makes the image."""
        self.version += 1
        out = self.folder / ("first" if self.version == 1 else "last")
        shutil.rmtree(out, ignore_errors=True)
        for name, text in {"etc/edition": f"{self.version}\n", **(files or {})}.items():
            put(out / "added" / name, text)
        options += ("--fast", f"--version={self.version}", "--update-key", self.public, "--add", self.common, "--add", out / "added",
                    "--secure-boot-key", self.folder / "boot.pem", "--secure-boot-cert", f"{TEST_KEY}.pem")
        if released:
            run(released.parent / "tools/build-image", "--build", released, *options, out)
        else:
            build_image(out, "--packages", self.packages, *options)
        return out

    def publish(self, out: Path) -> int:
        tool("publish-image", "--key", self.private, out, self.served)
        return self.version
