"""Docker's own client against our engine: the everyday commands, and what comes of them."""
import contextlib
import json
import os
import pty
import signal
import subprocess
import tarfile
import termios
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine, serving_registry
from stock import RUN_SECONDS, Docker

REGISTRY_PORT = 5000
# httpd goes into the background once it listens.
SERVER = ["bb", "sh", "-c", "httpd -h /etc/data && echo ready && exec sleep 1000"]
HAS_SIZE = "until [ \"$(stty size)\" = '31 97' ]; do :; done"  # the client sends its terminal's size after the start


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


@pytest.fixture(name="docker")
def make_docker(engine: Engine, tmp_path: Path) -> Iterator[Docker]:
    yield Docker(engine, tmp_path)
    for row in engine.json("GET", "/containers/json?all=1"):
        engine.request("DELETE", f"/containers/{row['Id']}?force=1&v=1")


def start(docker: Docker, name: str, *words: str) -> None:
    """A container in the background. Returns once it has said "ready"."""
    docker("run", "-d", "--name", name, *words)
    with docker.started("logs", "-f", name) as logs:
        assert logs.stdout.readline() == "ready\n"


class Terminal:
    """The person's side of a command that runs at a terminal."""

    def __init__(self, process: subprocess.Popen, fd: int):
        self.process, self.fd, self.unread = process, fd, ""

    def type(self, keys: str) -> None:
        os.write(self.fd, keys.encode())

    def expect(self, text: str) -> None:
        while text not in self.unread:
            try:
                self.unread += os.read(self.fd, 4096).decode()
            except OSError:
                pytest.fail(f"it ended without {text!r}: {self.unread!r}")
        self.unread = self.unread.partition(text)[2]

    def end(self) -> int:
        return self.process.wait(RUN_SECONDS)


@contextlib.contextmanager
def at_terminal(docker: Docker, *words: str) -> Iterator[Terminal]:
    ours, theirs = pty.openpty()
    with open(ours, "rb", 0), open(theirs, "rb", 0) as their_file:
        termios.tcsetwinsize(theirs, (31, 97))
        with docker.started(*words, stdin=theirs, stdout=theirs, stderr=theirs) as process:
            their_file.close()
            yield Terminal(process, ours)


def test_version_and_info(docker: Docker):
    [version] = docker.rows("version")
    assert version["Client"]["ApiVersion"] == version["Server"]["ApiVersion"] and version["Server"]["Os"] == "linux"
    docker("create", "bb", "true")
    [info] = docker.rows("info")
    assert (info["Containers"], info["ContainersStopped"], info["OSType"]) == (1, 1, "linux") and not info.get("ServerErrors")
    assert {row["Type"]: row["TotalCount"] for row in docker.rows("system", "df")}["Containers"] == "1"


def test_run_passes_input_both_outputs_and_the_exit_code(docker: Docker):
    done = docker.run("run", "--rm", "-i", "bb", "sh", "-c", "cat; echo wrong >&2; exit 7", input="line\n" * 50000)
    assert (done.stdout, done.stderr, done.returncode) == ("line\n" * 50000, "wrong\n", 7)
    assert docker("ps", "-aq") == ""


def test_run_carries_out_its_options(docker: Docker):
    docker.write({"settings": "B=from file\n"})
    script = "echo $A, $B, $(id -u), $PWD, $(hostname); grep db /etc/hosts; touch /scratch/x && ! touch /x && ulimit -n"
    said = docker("run", "--rm", "-e", "A=1", "--env-file", "settings", "-u", "app", "-w", "/etc/data", "-h", "box", "--add-host", "db:10.9.8.7",
                  "--read-only", "--tmpfs", "/scratch", "--ulimit", "nofile=99", "--entrypoint", "sh", "bb", "-c", script)
    assert said.splitlines() == ["1, from file, 100, /etc/data, box", "10.9.8.7\tdb", "99"]


def test_what_cannot_run_has_dockers_exit_codes(docker: Docker):
    assert "missing" in docker.fails("run", "--rm", "bb", "missing", code=127)
    assert "/etc/data/hello" in docker.fails("run", "--rm", "bb", "/etc/data/hello", code=126)
    assert "No such image" in docker.fails("run", "--pull", "never", "absent", code=125)
    docker("create", "--name", "taken", "bb", "true")
    assert "already in use" in docker.fails("run", "--name", "taken", "bb", "true", code=125)
    assert "No such container" in docker.fails("logs", "absent")


def test_a_signal_to_the_client_reaches_the_container(docker: Docker):
    with docker.started("run", "--rm", "bb", "sh", "-c", "trap 'echo told; exit 3' TERM; echo ready; sleep 1000 & wait") as client:
        assert client.stdout.readline() == "ready\n"
        client.send_signal(signal.SIGTERM)
        assert (client.stdout.read(), client.wait()) == ("told\n", 3)


def test_a_shell_at_a_terminal_is_left_and_attached_again(docker: Docker):
    with at_terminal(docker, "run", "-it", "--name", "shell", "-e", "PS1=prompt:", "bb", "sh") as terminal:
        terminal.expect("prompt:")
        terminal.type(f"kept=$((6 * 7)); {HAS_SIZE}; tty\n")
        terminal.expect("/dev/pts/0\r\n")
        terminal.type("\x10\x11")
        assert terminal.end() == 0
    assert docker.inspect("shell")["State"]["Running"]
    with at_terminal(docker, "attach", "shell") as terminal:
        terminal.type("echo is $kept\n")
        terminal.expect("is 42\r\n")
        terminal.type("exit 5\n")
        assert terminal.end() == 5


def test_exec(docker: Docker):
    docker("run", "-d", "--name", "box", "-e", "A=1", "bb", "sleep", "1000")
    done = docker.run("exec", "-i", "-e", "B=2", "-u", "app", "-w", "/etc", "box", "sh", "-c", "cat; echo $A $B $(id -u) $PWD >&2; exit 4", input="in")
    assert (done.stdout, done.stderr, done.returncode) == ("in", "1 2 100 /etc\n", 4)
    with at_terminal(docker, "exec", "-it", "box", "sh", "-c", f"{HAS_SIZE}; echo sized; read word; echo got $word; exit 6") as terminal:
        terminal.expect("sized\r\n")
        terminal.type("this\n")
        terminal.expect("got this\r\n")
        assert terminal.end() == 6
    docker("kill", "box")
    assert "is not running" in docker.fails("exec", "box", "true")


def test_logs(docker: Docker):
    start(docker, "box", "bb", "sh", "-c", "trap 'seq 3; exit' USR1; echo ready; sleep 1000 & wait")
    with docker.started("logs", "-f", "box") as logs:
        assert logs.stdout.readline() == "ready\n"
        docker("kill", "-s", "USR1", "box")
        assert (logs.stdout.read(), logs.wait()) == ("1\n2\n3\n", 0)
    assert docker("logs", "--tail", "2", "box") == "2\n3"
    stamp, line = docker("logs", "-t", "box").splitlines()[1].split()
    assert line == "1" and docker("logs", "--since", stamp, "box") == "1\n2\n3"
    docker("run", "--name", "errors", "bb", "sh", "-c", "echo wrong >&2")
    done = docker.run("logs", "errors")
    assert (done.stdout, done.stderr) == ("", "wrong\n")


def test_a_life_is_shown_by_ps_inspect_and_events(docker: Docker):
    id = docker("create", "--name", "first", "--label", "role=web", "bb", "sh", "-c", "trap 'exit 9' TERM; echo ready; sleep 1000 & wait")
    with docker.started("events", "--since", "1", "--filter", f"container={id}", "--filter", "type=container", "--format", "json") as events:
        assert json.loads(events.stdout.readline())["Action"] == "create"
        docker("start", "first")
        with docker.started("logs", "-f", "first") as logs:
            assert logs.stdout.readline() == "ready\n"
        docker("rename", "first", "second")
        docker("pause", "second")
        assert [(row["Names"], row["State"], row["Image"]) for row in docker.rows("ps", "--filter", "label=role=web")] == [("second", "paused", "bb")]
        docker("unpause", "second")
        assert "container is running" in docker.fails("rm", "second")
        docker("stop", "-t", RUN_SECONDS, "second")
        assert docker("wait", "second") == "9"
        assert docker("inspect", "-f", "{{.Name}} {{.State.Status}} {{.State.ExitCode}} {{.Config.Labels.role}}", id) == "/second exited 9 web"
        docker("rm", "second")
        seen = {}
        while "destroy" not in seen:
            event = json.loads(events.stdout.readline())
            seen[event["Action"]] = event["Actor"]["Attributes"]
    assert [action for action in seen if action != "stop"] == ["start", "rename", "pause", "unpause", "kill", "die", "destroy"]
    assert "stop" in seen and (seen["die"]["exitCode"], seen["die"]["name"], seen["die"]["role"]) == ("9", "second", "web")


def test_stats_top_update_and_restart(docker: Docker):
    start(docker, "box", "--memory", "64m", *SERVER)
    assert "httpd -h /etc/data" in docker("top", "box")
    docker("update", "--memory", "96m", "--memory-swap", "96m", "--restart", "always", "box")
    [row] = docker.rows("stats", "--no-stream", "box")
    assert (row["Name"], row["PIDs"]) == ("box", "2") and row["MemUsage"].endswith(" / 96MiB")
    before = docker.inspect("box")
    docker("restart", "-t", "0", "box")
    after = docker.inspect("box")
    assert after["State"]["Running"] and after["State"]["Pid"] != before["State"]["Pid"]
    assert after["HostConfig"]["RestartPolicy"]["Name"] == "always"


def test_files_are_copied_in_and_out(docker: Docker):
    docker.write({"in/deep/file": "text"})
    (docker.folder / "in/deep/file").chmod(0o750)
    (docker.folder / "in/link").symlink_to("deep/file")
    docker("create", "--name", "box", "bb", "sh", "-c", "cat /etc/in/link; echo more >/etc/in/new; busybox rm /etc/data/hello")
    docker("cp", "in", "box:/etc")
    assert docker("start", "-a", "box") == "text"
    docker("cp", "box:/etc/in", "out")
    out = docker.folder / "out"
    assert ((out / "new").read_text(), os.readlink(out / "link"), (out / "deep/file").stat().st_mode & 0o777) == ("more\n", "deep/file", 0o750)
    assert {"A /etc/in/new", "D /etc/data/hello"} <= set(docker("diff", "box").splitlines())
    assert "Could not find the file" in docker.fails("cp", "box:/absent", "out")
    docker("export", "-o", "box.tar", "box")
    with tarfile.open(docker.folder / "box.tar") as archive:
        assert archive.extractfile("etc/in/new").read() == b"more\n" and "etc/data/hello" not in archive.getnames()


def test_ports_are_published(docker: Docker):
    start(docker, "web", "-p", "127.0.0.1:8080:80", "-p", "80", *SERVER)
    ports = {line.rpartition(":")[2] for line in docker("port", "web", "80").splitlines()}
    assert len(ports) == 2 and "8080" in ports
    for port in ports:
        assert docker.engine.run("busybox", "wget", "-Y", "off", "-qO-", f"http://127.0.0.1:{port}/hello").stdout == "hello\n"
    assert "127.0.0.1:8080->80/tcp" in docker.rows("ps")[0]["Ports"]
    assert "port is already allocated" in docker.fails("run", "-p", "127.0.0.1:8080:80", "bb", "true", code=125)


def test_volumes_and_binds(docker: Docker):
    docker.write({"shared/note": "from the host\n"})
    docker("volume", "create", "--label", "kept=yes", "data")
    docker("run", "--name", "writer", "-v", "data:/etc/data", "-v", "./shared:/shared:ro", "bb", "sh", "-ec",
           "cat /shared/note >>/etc/data/hello; ! touch /shared/x")
    assert docker("run", "--rm", "--mount", "source=data,target=/v,readonly", "bb", "cat", "/v/hello") == "hello\nfrom the host"
    assert [row["Name"] for row in docker.rows("volume", "ls", "--filter", "label=kept=yes")] == ["data"]
    assert "volume is in use" in docker.fails("volume", "rm", "data")
    docker("container", "prune", "-f")
    docker("volume", "rm", "data")
    assert docker("volume", "ls", "-q") == ""


def test_networks(docker: Docker):
    docker("network", "create", "--subnet", "10.44.0.0/24", "back")
    start(docker, "web", "--network", "back", "--network-alias", "site", "--ip", "10.44.0.7", *SERVER)
    assert docker("run", "--rm", "--network", "back", "bb", "wget", "-qO-", "http://site/hello") == "hello"
    docker("run", "-d", "--name", "late", "bb", "sleep", "1000")
    docker("network", "connect", "back", "late")
    assert docker("exec", "late", "wget", "-qO-", "http://web/hello") == "hello"
    docker("network", "disconnect", "back", "late")
    assert [(one["Name"], one["IPv4Address"]) for one in docker.inspect("back")["Containers"].values()] == [("web", "10.44.0.7/24")]
    assert "active endpoints" in docker.fails("network", "rm", "back")
    docker("rm", "-f", "web")
    docker("network", "rm", "back")
    assert sorted(row["Name"] for row in docker.rows("network", "ls")) == ["bridge", "host", "none"]


def test_an_image_is_committed_saved_and_loaded(docker: Docker):
    docker("run", "--name", "box", "bb", "sh", "-c", "echo changed >/note")
    id = docker("commit", "-m", "a note", "-c", 'CMD ["cat", "/note"]', "box", "noted:1")
    docker("rm", "box")
    assert docker.rows("history", "noted:1")[0]["Comment"] == "a note"
    docker("save", "-o", "noted.tar", "noted:1")
    assert f"Deleted: {id}" in docker("rmi", "noted:1")
    assert docker("load", "-i", "noted.tar") == "Loaded image: noted:1"
    assert [(row["Tag"], row["ID"]) for row in docker.rows("images", "--no-trunc", "noted")] == [("1", id)]
    assert docker("run", "--rm", "noted:1") == "changed"


def test_the_classic_builder(docker: Docker):
    docker.environment["DOCKER_BUILDKIT"] = "0"
    docker.write({"app/Dockerfile": 'FROM bb\nARG WORD\nCOPY note /\nRUN echo $WORD >>/note\nCMD ["cat", "/note"]\n', "app/note": "first\n"})
    assert "Successfully tagged classic:latest" in docker("build", "-t", "classic", "--build-arg", "WORD=second", "app")
    assert docker("run", "--rm", "classic") == "first\nsecond"


def test_log_in_push_and_pull(docker: Docker):
    server = f"127.0.0.1:{REGISTRY_PORT}"
    name = f"{server}/pushed:1"
    with serving_registry(docker.engine, docker.folder / "registry", REGISTRY_PORT):
        assert docker("run", "--rm", f"{server}/public") == "public"  # pulled because it is missing
        docker("run", "--name", "box", "bb", "sh", "-c", "echo pushed >/note")
        id = docker("commit", "box", name)
        docker("rm", "box")
        docker.fails("login", "-u", "me", "--password-stdin", server, input="wrong")
        assert "Login Succeeded" in docker("login", "-u", "me", "--password-stdin", server, input="secret")
        digest = docker("push", name).split("digest: ")[1].split()[0]
        docker("rmi", name)
        assert f"Digest: {digest}\nStatus: Downloaded newer image for {name}" in docker("pull", name)
        assert "Image is up to date" in docker("pull", name)
    image = docker.inspect(name)
    assert (image["Id"], image["RepoDigests"]) == (id, [f"{server}/pushed@{digest}"])
    assert docker("run", "--rm", name, "cat", "/note") == "pushed"
