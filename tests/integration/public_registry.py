"""A registry on the switch of some hosts that behaves as the public ones do: it wants a token, and each tag is a list of platforms."""
import functools
import gzip
import io
import json
import re
import shutil
import subprocess
import tarfile
from types import SimpleNamespace

from certificates import Pair
from hosts import SWITCH_ADDRESS, Hosts
from scripted_registry import ARCHITECTURE, Answer, Request, ScriptedRegistry, refusal

OTHER_ARCHITECTURE = {"amd64": "arm64", "arm64": "amd64"}[ARCHITECTURE]


@functools.cache
def programs_layer(*programs: str) -> bytes:
    """This machine's busybox, and these programs with their libraries."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", dereference=True) as tar:
        for program in ("busybox", *programs):
            tar.add(shutil.which(program), f"bin/{program}")
        for program in programs:
            for library in re.findall(r"/\S+", subprocess.check_output(["ldd", shutil.which(program)], text=True)):
                tar.add(library)
        for applet in ("sh", "cat", "httpd", "mkdir", "nc", "sleep", "test", "chmod"):
            entry = tarfile.TarInfo(f"bin/{applet}")
            entry.type, entry.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(entry)
    return gzip.compress(packed.getvalue(), 1)


def files_layer(files: dict[str, bytes]) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            tar.addfile(entry, io.BytesIO(content))
    return gzip.compress(packed.getvalue(), 1)


class PublicRegistry(ScriptedRegistry):
    """A context. While `is_limited` is set, it answers 429 as after too many pulls."""

    def __init__(self, hosts: Hosts, name: str = "", pair: Pair | None = None):
        """With a `name`, for which the hosts need a line in /etc/hosts, it speaks HTTPS at port 443."""
        super().__init__(SimpleNamespace(holder=hosts.keeper), 443 if name else 0, pair)
        self.host, self.is_limited, self.script = name or f"{SWITCH_ADDRESS}:{self.port}", False, self.guard
        self.url = f"{'https' if name else 'http'}://{self.host}"
        for host in [] if name else hosts:
            host.write("/etc/docker/daemon.json", json.dumps({"insecure-registries": [self.host]}))

    def guard(self, request: Request) -> Answer | None:
        if request.path == "/token":
            return Answer(200, b'{"token": "guest"}')
        if request.authorization != "Bearer guest":
            return Answer(401, headers={"WWW-Authenticate": f'Bearer realm="{self.url}/token"'})
        return refusal(429, "TOOMANYREQUESTS", "too many pulls") if self.is_limited else None

    def publish(self, name: str, edition: str = "first", *, programs: tuple[str, ...] = (), files: dict[str, bytes] | None = None,
                architectures: tuple[str, ...] = (OTHER_ARCHITECTURE, ARCHITECTURE)) -> str:
        """Returns the image's name, and deletes the list that it had before. /edition and /architecture tell the images apart."""
        images = []
        for architecture in architectures:
            own = {"edition": edition.encode(), "architecture": architecture.encode(), "name": name.encode(), **(files or {})}
            layers = [self.add("", layer)["digest"] for layer in (programs_layer(*programs), files_layer(own))]
            images.append(self.add_image(*layers, architecture=architecture))
        self.retag(name, *images)
        return f"{self.host}/{name}:{name}"

    def retag(self, tag: str, *images: dict) -> None:
        self.blobs.pop(self.tags.get(tag), None)
        self.tags[tag] = self.add_list(*images)
