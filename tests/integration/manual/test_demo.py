"""The demo as a whole, and that it leaves nothing behind, however it ends."""
import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from engines import Engine
from hosts import KEEPER, wait_until
from pages import all_blocks
from stores import BUILD, ROOT

sys.path.insert(0, str(ROOT / "tools"))

import demo_images

ENVIRONMENT = {**os.environ, "FAERING_BUILD": str(BUILD)}
LOCAL = Path("/var/lib/faering/local")


def child_of(process: subprocess.Popen) -> int:
    return int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())


@pytest.fixture
def host(tmp_path: Path) -> Iterator[int]:
    """The first process of namespaces with a /var/lib of their own. The demo meets neither other tests there, nor somebody's local machines."""
    demo_images.make(demo_images.DEMO, BUILD)  # here, because those namespaces have no way out
    script = f'mount --bind {tmp_path} /var/lib; ip link set lo up; exec "$@"'
    with subprocess.Popen(["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec", script, "sh",
                           sys.executable, "-c", KEEPER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True) as keeper:
        assert keeper.stdout.readline() == "ready\n"
        first = child_of(keeper)
        try:
            yield first
        finally:
            subprocess.run(inside(first, str(BUILD / "src/cli/faering"), "down"), capture_output=True, check=False)  # for its control groups


def inside(host: int, *command: str) -> list[str]:
    return ["nsenter", "-t", str(host), "-m", "-n", "-p", "-r", "-w", *command]


def demo(host: int) -> list[str]:
    return inside(host, "setsid", sys.executable, str(ROOT / "tools/demo.py"))


def left_behind(host: int) -> list[str]:
    """Processes, mounts and disks of local machines in the default directory."""
    left = [line.split()[4] for line in Path(f"/proc/{host}/mountinfo").read_text().splitlines() if str(LOCAL) in line]
    left += [str(path) for path in Path(f"/proc/{host}/root{LOCAL}").glob("m[0-9]*")]
    for process in Path(f"/proc/{host}/root/proc").glob("[0-9]*"):
        try:
            name = (process / "comm").read_text().strip()
            if name in ("faering-init", "faering-machine") and os.readlink(process / "exe"):
                left.append(f"{name} {process.name}")
        except OSError:
            pass
    return left


def anywhere(line: str) -> str:
    """Without the machine, which differs from run to run."""
    return re.sub(r"\bm\d\b|10\.66\.0\.\d+", "MACHINE", line.strip())


def test_demo_shows_all_it_promises(host: int):
    done = subprocess.run(demo(host), env=ENVIRONMENT, capture_output=True, text=True, timeout=280)
    assert done.returncode == 0, done.stdout[-6000:] + done.stderr
    assert re.findall(r"^\$ curl .*\n  (.*)", done.stdout, re.M) == [
        "Guestbook: Ada", "Visitors: Ada, Grace", "Guestbook: Ada, Grace", "Guestbook: Ada, Grace, Edsger", "Guestbook: Ada, Grace, Edsger"]
    assert re.search(r"\[m2\] etcdctl set .*\n.*\n.*\[m1\] docker run .*\n.*\"value\":\"Hello from m2\"", done.stdout), done.stdout
    assert len(set(re.findall(r"^ +twin@[12].service\s+(\S+)\s+running$", done.stdout, re.M))) == 2, done.stdout
    victim, home = re.findall(r"local down (m\d) --plug", done.stdout)
    assert len(re.findall(r"^ +db +debian-postgres +m\d +unchanged$", done.stdout, re.M)) == 1, done.stdout
    assert len(re.findall(rf"^ +web +\d +(?!{victim})m\d .* running ", done.stdout, re.M)) == 3, done.stdout
    assert done.stdout.count("All were answered") == 2 and re.search(r"^ +https://guestbook.localhost .* local CA", done.stdout, re.M), done.stdout
    assert re.search(rf"^ +db +1 +{home} .* waiting .*pgdata is on {home}, which is away", done.stdout, re.M), done.stdout
    assert "only-for-the-demo" not in done.stdout  # the password
    # A deploy says what it waits for only when a step is slow, so the number of those lines depends on the machine's load.
    assert len([line for line in done.stdout.splitlines() if " waiting: " not in line]) <= 120, done.stdout
    shown = next(block for block in all_blocks("README") if block.language == "console").lines[1:]
    assert {anywhere(line) for line in shown} <= {anywhere(line) for line in done.stdout.splitlines()}, done.stdout
    assert "Fetched" not in done.stderr
    assert left_behind(host) == []


@pytest.mark.variant
@pytest.mark.parametrize("line", ["== The host", "$ faering local up 3", "$ [m1] faering deploy", "== Change it"],
                         ids=["first", "up", "deploy", "running"])
def test_interrupted_demo_leaves_nothing(host: int, line: str):
    with subprocess.Popen(demo(host), env=ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace") as running:
        output = ""
        while line not in output:
            assert (more := running.stdout.readline()), output
            output += more
        os.killpg(child_of(running), signal.SIGINT)  # as a terminal does: to the demo and to what it runs
        output += running.stdout.read()
    assert running.returncode == 130, output[-3000:]
    assert left_behind(host) == []


def test_the_guestbook_finishes_a_request_when_it_is_stopped():
    demo_images.make(demo_images.DEMO, BUILD)
    with tempfile.TemporaryDirectory(prefix="faering-test-") as folder, Engine(Path(folder)) as engine:  # the engine does not see /dev/shm
        assert engine.request("POST", "/images/create?fromSrc=-&repo=web", demo_images.archive_of(demo_images.DEMO[1], BUILD).read_bytes())[0] == 200
        web = engine.start_container("start-httpd", Image="web",
                                     host={"Init": True, "NetworkMode": "none", "Binds": [f"{ROOT}/data/examples/demo/guestbook/www:/www:ro"]})
        network = ("nsenter", "-n", "-t", str(engine.inspect(web)["State"]["Pid"]))
        engine.wait_for_port(80, *network)
        with subprocess.Popen([*network, "busybox", "nc", "127.0.0.1", "80"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as visitor:
            visitor.stdin.write(b"POST / HTTP/1.0\r\nContent-Length: 3\r\n\r\n")
            wait_until("the page waits for the body", lambda: "index.cgi" in str(engine.json("GET", f"/containers/{web}/top")))
            engine.request("POST", f"/containers/{web}/kill?signal=TERM")
            wait_until("it takes no more requests", lambda: not engine.run(*network, "ss", "-tlnH").stdout)
            assert visitor.communicate(b"Ada")[0].endswith(b"The database does not answer.\n")
        assert engine.wait(web) == 0
