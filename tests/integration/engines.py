"""A real faering-containers in a network and a mount namespace of the test's own, spoken to over its socket as curl would."""
import contextlib
import http.client
import io
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tarfile
from collections.abc import Iterator
from pathlib import Path

from hosts import wait_until
from stores import BUILD

WAIT_SECONDS = 20
PROGRAMS = ["sh", "ls", "echo", "cat", "sleep", "true", "false", "env", "id", "hostname", "dd", "nc", "httpd", "wget", "ip", "stat", "grep",
            "touch", "mkdir", "chmod", "find", "unshare",  "head", "tail", "kill", "mount", "tty", "seq", "stty"]


# No test may reach a device of this machine: the engine has a /dev of its own. Nor does it see a Docker that is installed here.
ENTER = """set -e
ip link set lo up
mount -t tmpfs tmpfs /run
mkdir /run/dev
mount -t tmpfs -o mode=755 tmpfs /run/dev
for device in null:3 zero:5 full:7 random:8 urandom:9; do mknod -m 666 /run/dev/${device%:*} c 1 ${device#*:}; done
mknod -m 666 /run/dev/tty c 5 0
mkdir /run/dev/pts /run/dev/shm /run/dev/mqueue
mount -t devpts -o newinstance,ptmxmode=0666 devpts /run/dev/pts
ln -s pts/ptmx /run/dev/ptmx
ln -s /proc/self/fd /run/dev/fd
mount --move /run/dev /dev
for folder in /var/lib/docker /etc/docker; do [ ! -d $folder ] || mount -t tmpfs tmpfs $folder; done
for program in /usr/sbin/dockerd /usr/bin/dockerd; do [ ! -f $program ] || mount --bind /dev/null $program; done
echo ready
exec sleep 100000
"""
PLAIN_PORT, PRIVATE_PORT = 5000, 5001  # for serving_registry()
NO_NETWORK = {"NetworkMode": "none"}


class Connection(http.client.HTTPConnection):
    def __init__(self, path: Path, timeout: float):
        super().__init__("localhost", timeout=timeout)
        self.path = str(path)

    def connect(self) -> None:
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(self.path)


class Raw:
    """A connection that was upgraded: the container's streams."""

    def __init__(self, path: Path, target: str, body: str = ""):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(WAIT_SECONDS)
        self.socket.connect(str(path))
        self.socket.sendall((f"POST {target} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: {len(body)}\r\n"
                             f"Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n{body}").encode())
        self.bytes = b""
        while b"\r\n\r\n" not in self.bytes:
            self.more()
        head, _, self.bytes = self.bytes.partition(b"\r\n\r\n")
        self.head = head.decode()

    def more(self) -> bool:
        piece = self.socket.recv(65536)
        self.bytes += piece
        return bool(piece)

    def end_input(self) -> None:
        self.socket.shutdown(socket.SHUT_WR)

    def rest(self) -> bytes:
        while self.more():
            pass
        self.socket.close()
        return self.bytes

    def until(self, text: bytes) -> bytes:
        while text not in self.bytes:
            assert self.more(), self.bytes
        return self.bytes

    def streams(self) -> tuple[bytes, bytes]:
        """Output and errors, after the end."""
        return frames(self.rest())


def frames(data: bytes) -> tuple[bytes, bytes]:
    found = {1: b"", 2: b""}
    while data:
        kind, length = struct.unpack(">B3xI", data[:8])
        assert len(data) >= 8 + length, "a frame is cut"
        found[kind] += data[8:8 + length]
        data = data[8 + length:]
    return found[1], found[2]


def process_fields(pid: int) -> list[str]:
    """Its state, its parent, and so on."""
    return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()


class Engine:
    """A context; what it made is gone after it."""

    def __init__(self, folder: Path, *options: str, host: str = ""):
        """`host`: a shell script that makes the host as it is to be, before the engine starts."""
        self.folder, self.options, self.host = folder, options, host
        self.build = BUILD  # of the engine that start() runs
        self.socket = folder / "engine.sock"
        self.state, self.log = folder / "state", folder / "engine.log"
        self.process: subprocess.Popen | None = None
        self.holder: subprocess.Popen | None = None

    def __enter__(self) -> "Engine":
        self.holder = subprocess.Popen(["unshare", "-m", "-n", "sh", "-c", ENTER], stdout=subprocess.PIPE, text=True)
        try:
            assert self.holder.stdout.readline() == "ready\n"
            done = self.run("sh", "-ec", self.host)
            assert done.returncode == 0, done.stderr
            self.start()
            self.import_image()
        except BaseException:
            self.__exit__()
            raise
        return self

    def inside(self, *command: str) -> list[str]:
        # its root too: where the tests run in a chroot, that of the mount namespace is another
        return ["nsenter", "-m", "-n", "-r", "-w", "-t", str(self.holder.pid), "--", *command]

    def run(self, *command: str) -> subprocess.CompletedProcess:
        return subprocess.run(self.inside(*command), capture_output=True, text=True, timeout=WAIT_SECONDS)

    def start(self) -> None:
        command = self.inside(str(self.build / "src/containers/faering-containers"), "--listen", f"unix://{self.socket}", "--state-dir",
                              str(self.state), "--run-dir", "/run/faering/containers", "--store", "", *self.options)
        env = {key: value for key, value in os.environ.items() if not key.startswith("FAERING_CONTAINERS_")}
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env=env)

        def answers() -> bool:
            assert self.process.poll() is None, self.log.read_text()
            with contextlib.suppress(OSError):
                return self.request("GET", "/_ping")[0] == 200
            return False

        wait_until(lambda: f"the engine is ready:\n{self.log.read_text()}", answers, WAIT_SECONDS, 0.02)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def stop(self) -> int:
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout=WAIT_SECONDS)

    def shims(self) -> list[int]:
        """Our shims, known by the directory they were given."""
        found = []
        for entry in Path("/proc").iterdir():
            try:
                words = (entry / "cmdline").read_bytes().split(b"\0") if entry.name.isdigit() else []
            except OSError:
                continue
            if words and words[0].endswith(b"faering-shim") and any(word.startswith(str(self.state).encode()) for word in words):
                found.append(int(entry.name))
        return found

    def shim_of(self, pid: int) -> int:
        """When a start is answered, the parent of the new process may still be a child of the runtime."""
        wait_until("the runtime has left it to the shim", lambda: int(process_fields(pid)[1]) in self.shims())
        return int(process_fields(pid)[1])

    def attach_at_shim(self, id: str, client: socket.socket) -> None:
        """Connects `client` to the container's output, without the engine's queue in between."""
        link = self.folder / id[:12]  # the whole path is too long for an address
        link.symlink_to(self.state / "containers" / id / "shim.sock")
        client.connect(str(link))
        client.sendall(b"A\0\0\0\0\0\0\1\2")  # see docs/formats/shim.md
        assert client.recv(8)

    def left_on_host(self) -> list[int]:
        """What `host` and tests started in the background: known by the network that only they have."""
        own = os.readlink(f"/proc/{self.holder.pid}/ns/net")
        found = []
        for entry in Path("/proc").iterdir():
            try:
                if entry.name.isdigit() and int(entry.name) != self.holder.pid and os.readlink(entry / "ns/net") == own:
                    found.append(int(entry.name))
            except OSError:
                continue
        return found

    def __exit__(self, *_: object) -> None:
        try:
            if self.process and self.process.poll() is None:
                for row in self.json("GET", "/containers/json?all=1"):
                    self.request("DELETE", f"/containers/{row['Id']}?force=1&v=1")
                self.stop()
        finally:
            if self.process and self.process.poll() is None:
                self.kill()
            for process in [*self.shims(), *self.left_on_host()]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(process, signal.SIGKILL)
            self.holder.kill()
            self.holder.wait()
            shutil.rmtree(self.state, ignore_errors=True)

    # ---- requests ----

    def request(self, method: str, target: str, body: object = None, timeout: float = WAIT_SECONDS,
                headers: dict[str, str] | None = None, version: str = "v1.41") -> tuple[int, bytes]:
        connection = Connection(self.socket, timeout)
        raw = body if isinstance(body, bytes) or body is None else json.dumps(body).encode()
        headers = {**(headers or {}), **({"Content-Type": "application/json"} if raw is not None else {})}
        connection.request(method, f"/{version}{target}", raw, headers)
        answer = connection.getresponse()
        data = answer.read()
        connection.close()
        return answer.status, data

    def json(self, method: str, target: str, body: object = None, status: int = 200) -> object:
        got, data = self.request(method, target, body)
        assert got == status, (method, target, got, data)
        return json.loads(data) if data.strip() else None

    def import_image(self) -> None:
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w") as tar:
            tar.add(shutil.which("busybox"), "bin/busybox")
            for program in PROGRAMS:
                link = tarfile.TarInfo(f"bin/{program}")
                link.type, link.linkname = tarfile.SYMTYPE, "busybox"
                tar.addfile(link)
            for name, text in {"etc/passwd": "root:x:0:0:root:/root:/bin/sh\napp:x:100:101::/home/app:/bin/sh\n",
                               "etc/group": "root:x:0:\napp:x:101:\nextra:x:200:app\n", "etc/data/hello": "hello\n"}.items():
                file = tarfile.TarInfo(name)
                file.size = len(text)
                tar.addfile(file, io.BytesIO(text.encode()))
        status, answer = self.request("POST", "/images/create?fromSrc=-&repo=bb", data.getvalue())
        assert status == 200 and b"error" not in answer, answer

    # ---- containers ----

    def create(self, *command: str, name: str = "", host: dict | None = None, **config: object) -> str:
        body = {"Image": "bb", "Cmd": list(command), "HostConfig": host or {}, **config}
        return self.json("POST", f"/containers/create{'?name=' + name if name else ''}", body, 201)["Id"]

    def start_container(self, *command: str, **arguments: object) -> str:
        id = self.create(*command, **arguments)
        status, data = self.request("POST", f"/containers/{id}/start")
        assert status == 204, data
        return id

    def wait_for_port(self, port: int, *namespace: str) -> None:
        wait_until("it listens", lambda: self.run(*namespace, "ss", "-tlnH", f"sport = :{port}").stdout)

    def start_page_server(self, **arguments: object) -> str:
        """A container that answers "page" to every client of port 80. Returns once it listens."""
        id = self.start_container("nc", "-ll", "-p", "80", "-e", "echo", "page", **arguments)
        self.wait_for_port(80, "nsenter", "-n", "-t", str(self.inspect(id)["State"]["Pid"]))
        return id

    def inspect(self, id: str) -> dict:
        return self.json("GET", f"/containers/{id}/json")

    def wait_for_command(self, id: str) -> None:
        """A start may be answered while the first process is still the runtime, just before its execve()."""
        found = self.inspect(id)
        line = Path(f"/proc/{found['State']['Pid']}/cmdline")
        wait_until("its command runs", lambda: line.read_text().split("\0")[:-1] == found["Config"]["Cmd"])

    def wait(self, id: str) -> int:
        return self.json("POST", f"/containers/{id}/wait")["StatusCode"]

    def logs(self, id: str, query: str = "") -> tuple[bytes, bytes]:
        status, data = self.request("GET", f"/containers/{id}/logs?stdout=1&stderr=1{query}")
        assert status == 200, data
        return frames(data)

    def output(self, *command: str, **arguments: object) -> str:
        """Runs to its end: what it wrote. The container is removed."""
        id = self.start_container(*command, **arguments)
        self.wait(id)
        out, err = self.logs(id)
        self.request("DELETE", f"/containers/{id}")
        return (out + err).decode()


def build_context(files: dict[str, str | bytes]) -> bytes:
    """Names and texts; a text that begins with '->' is a symbolic link."""
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            raw = content if isinstance(content, bytes) else content.encode()
            if raw.startswith(b"->"):
                entry.type, entry.linkname = tarfile.SYMTYPE, raw[2:].decode()
            else:
                entry.size = len(raw)
            tar.addfile(entry, io.BytesIO(raw) if entry.isreg() else None)
    return data.getvalue()


class BuildResult:
    def __init__(self, status: int, data: bytes):
        self.status = status
        self.lines = [json.loads(line) for line in data.splitlines() if line.strip()]
        self.text = "".join(line.get("stream", "") for line in self.lines)
        self.error = next((line["errorDetail"] for line in self.lines if "errorDetail" in line), None) or self.lines[-1].get("message")
        self.id = next((line["aux"]["ID"] for line in reversed(self.lines) if "aux" in line), "")

    @property
    def cached(self) -> int:
        return self.text.count("Using cache")


@contextlib.contextmanager
def serving_registry(engine: Engine, folder: Path, port: int, *certificate: str) -> Iterator[None]:
    folder.mkdir(exist_ok=True)
    command = engine.inside(sys.executable, str(Path(__file__).with_name("registries.py")), str(port), str(folder), *certificate)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout.readline() == "ready\n"
            yield
        finally:
            server.kill()
