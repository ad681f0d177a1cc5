"""The part of `deploy` that changes one line of a Node project, and times that until visitors get the new text.

The project has the usual Dockerfile: its dependencies are a layer of their own, which `COPY . .` follows. No registry is asked, so a script
writes the dependencies, and the image of Node is made of this machine's `node`.
"""
import ctypes
import http.client
import json
import re
import shutil
import socket
import ssl
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from applications import prepare
from dockerd import Dockerd
from fleets import wait_for
from machines import Machines
from stock import Docker

HOST = "change.test"
PORT = 8000
CLONE_NEWNET = 0x40000000
PAUSE_SECONDS = 0.025  # between two visitors
VISITORS_MAX = 100
TIMEOUT_SECONDS = 15
DOCKERFILE = """FROM node
WORKDIR /app
COPY install.js .
RUN node install.js
COPY . .
CMD ["node", "server.js"]
"""
# 20,000 files with 200 MB in all, which compress about as well as source code does.
INSTALL = """const fs = require("fs"), crypto = require("crypto");
const words = Array.from({length: 4096}, (_, n) => crypto.createHash("md5").update(`${n}`).digest("hex").slice(0, 9));
let seed = 1;
for (let module = 0; module < 1000; module++) {
  fs.mkdirSync(`node_modules/module${module}/lib`, {recursive: true});
  for (let file = 0; file < 20; file++)
    fs.writeFileSync(`node_modules/module${module}/lib/file${file}.js`,
                     Array.from({length: 1000}, () => words[(seed = seed * 48271 % 2147483647) % 4096]).join(" "));
}
"""
SERVER = """const text = "%s";
const server = require("http").createServer((request, response) => response.end(text)).listen(8000);
"""
HANDLER = 'process.on("SIGTERM", () => server.close(() => process.exit(0)));\n'
CHECK = {"test": ["CMD", "wget", "-qO", "/dev/null", f"http://127.0.0.1:{PORT}/"], "interval": "5s"}


@dataclass
class Timing:
    """Seconds from the start of the command."""
    first_new: float  # a visitor gets the new text
    only_new: float  # from then on, none gets the old text
    end: float  # of the command
    lost: int
    sent: int


@dataclass
class Site:
    """One of the two that are compared. Visitors come from the network namespace at `namespace`."""
    name: str
    write: Callable[[str, str], None]
    command: list[str]
    namespace: str
    connects: list[Callable[[], socket.socket]]


def make_node_image(folder: Path) -> Path:
    root, archive = folder / "node-image", folder / "node.tar"
    node = shutil.which("node")
    assert node, "this benchmark needs the package nodejs"
    libraries = re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", node], text=True))
    for source, target in [(node, "/bin/node"), (shutil.which("busybox") or "", "/bin/busybox"), *zip(libraries, libraries)]:
        (root / target[1:]).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, root / target[1:])
    for name in ("acorn", "acorn-walk", "cjs-module-lexer", "undici"):  # Debian's Node loads these at its start
        if Path("/usr/share/nodejs", name).exists():
            shutil.copytree(Path("/usr/share/nodejs", name), root / "usr/share/nodejs" / name)
    subprocess.run(["chroot", root, "/bin/busybox", "--install", "-s", "/bin"], check=True)
    subprocess.run(["tar", "-C", root, "-cf", archive, "."], check=True)
    return archive


def ask(connect: Callable[[], socket.socket]) -> str:
    """The page, or "" if the request is lost. It is not repeated."""
    connection = http.client.HTTPConnection(HOST)
    try:
        connection.sock = connect()
        connection.request("GET", "/")
        answer = connection.getresponse()
        return answer.read().decode() if answer.status == 200 else ""
    except (OSError, http.client.HTTPException):
        return ""
    finally:
        connection.close()


@contextmanager
def visitors(site: Site) -> Iterator[list[tuple[float, str]]]:
    """Visitors come steadily by each way to the site, however long the earlier ones wait. The list gets the time and the text of each answer."""
    answers: list[tuple[float, str]] = []
    enough = threading.Event()

    def note_answer(connect: Callable[[], socket.socket]) -> None:
        text = ask(connect)
        answers.append((time.monotonic(), text))

    def visit(connect: Callable[[], socket.socket]) -> None:
        with open(site.namespace, "rb") as namespace:
            assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0
        with ThreadPoolExecutor(VISITORS_MAX) as pool:  # its threads inherit the namespace
            while not enough.wait(PAUSE_SECONDS * len(site.connects)):
                pool.submit(note_answer, connect)

    threads = [threading.Thread(target=visit, args=(connect,)) for connect in site.connects]
    for thread in threads:
        thread.start()
    try:
        yield answers
    finally:
        enough.set()
        for thread in threads:
            thread.join()


def change(site: Site, text: str, handler: str, shows_output: bool) -> Timing:
    site.write("server.js", SERVER % text + handler)
    with visitors(site) as answers:
        begun = time.monotonic()
        with subprocess.Popen(site.command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            output = "".join(f"{time.monotonic() - begun:6.2f}  {line}" for line in process.stdout or [])
        end = time.monotonic() - begun
        assert process.returncode == 0, output
        last = 10 * len(site.connects)
        wait_for("all visitors get the new text", lambda: [one for _, one in answers[-last:]] == [text] * last)
    if shows_output:
        print(output, flush=True)
    first_new = min(at for at, one in answers if one == text)
    only_new = max([first_new, *(at for at, one in answers if one not in (text, ""))])
    return Timing(first_new - begun, only_new - begun, end=end, lost=sum(not one for _, one in answers), sent=len(answers))


def write_project(site: Site, web: dict[str, Any]) -> None:
    site.write("compose.yaml", json.dumps({"name": "change", "services": {"web": {"build": ".", "restart": "always", **web}}}))
    site.write("Dockerfile", DOCKERFILE)
    site.write(".dockerignore", "node_modules\n")
    site.write("install.js", INSTALL)
    for number in range(20):
        site.write(f"src/part{number}.js", f"exports.part = {number};\n" * 200)


@contextmanager
def our_site(folder: Path, count: int, image: Path) -> Iterator[Site]:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE

    def way_to(address: str) -> Callable[[], socket.socket]:
        return lambda: tls.wrap_socket(socket.create_connection((address, 443), TIMEOUT_SECONDS), server_hostname=HOST)

    with Machines(folder, count) as machines:
        prepare(machines)
        with image.open("rb") as archive:
            subprocess.run(machines.command("exec", "m1", "--", "docker", "import", "-", "node"), stdin=archive, stdout=subprocess.DEVNULL, check=True)
        status = json.loads(subprocess.check_output(["curl", "-sSf", "--unix-socket", machines.directory / "control.sock",
                                                     "http://localhost/faering/v1/machines"]))
        site = Site("Faering", lambda path, text: machines.write("m1", f"/srv/change/{path}", text),
                    machines.command("exec", "m1", "--", "env", "-C", "/srv/change", "faering", "deploy", "--yes"),
                    status["switch"], [way_to(one["address"]) for one in status["machines"]])
        write_project(site, {"healthcheck": CHECK, "x-faering": {"publish": f"{PORT}={HOST}"}})
        yield site


@contextmanager
def their_site(folder: Path, image: Path) -> Iterator[Site]:
    def write(path: str, text: str) -> None:
        (folder / "change" / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / "change" / path).write_text(text)

    with Dockerd(folder) as engine:
        docker = Docker(engine, folder)
        docker("import", image, "node")
        assert engine.holder
        compose = ["compose", "--project-directory", folder / "change"]
        site = Site("Compose", write, docker.command(*compose, "up", "-d", "--build", "--wait"), f"/proc/{engine.holder.pid}/ns/net",
                    [lambda: socket.create_connection(("127.0.0.1", PORT), TIMEOUT_SECONDS)])
        write_project(site, {"healthcheck": CHECK, "ports": [f"{PORT}:{PORT}"]})
        try:
            yield site
        finally:
            docker.run(*compose, "down", "--timeout", "0")


def describe(seconds: list[float]) -> str:
    return f"{statistics.median(seconds):.2f} s ({min(seconds):.2f} to {max(seconds):.2f})"


def report(title: str, ours: list[Timing], theirs: list[Timing]) -> None:
    print(title)
    for what, field in (("the first visitor gets the new text", "first_new"), ("all visitors get it", "only_new"), ("the command ends", "end")):
        one, other = ([getattr(timing, field) for timing in timings] for timings in (ours, theirs))
        print(f"  {what}: {describe(one)}, Compose on dockerd {describe(other)}, ratio {statistics.median(one) / statistics.median(other):.2f}")
    lost, other_lost = (f"{sum(one.lost for one in timings)} of {sum(one.sent for one in timings):,}" for timings in (ours, theirs))
    print(f"  requests lost: {lost}, Compose on dockerd {other_lost}", flush=True)


def measure_change(folder: Path, counts: list[int], runs: int, shows_output: bool) -> int:
    """The two take turns. Returns how many requests Faering has lost."""
    image = make_node_image(folder)
    lost = 0
    (folder / "dockerd").mkdir()
    with their_site(folder / "dockerd", image) as theirs:
        for count in counts:
            (folder / f"ours{count}").mkdir()
            with our_site(folder / f"ours{count}", count, image) as ours:
                for kind, handler in (("ends at SIGTERM", HANDLER), ("ignores SIGTERM", "")):
                    rounds = [[change(site, f"{count} {kind} {number}", handler, shows_output and number > 0) for site in (ours, theirs)]
                              for number in range(runs + 1)][1:]  # the first replaces another program, or none
                    title = f"one line, {count} machine{'s' * (count > 1)}, a server that {kind}:"
                    report(title, [one for one, _ in rounds], [one for _, one in rounds])
                    lost += sum(timing.lost for timing, _ in rounds)
    return lost
