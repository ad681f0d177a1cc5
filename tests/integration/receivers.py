"""What the tests of notifications share: an HTTP server that keeps the messages, and Debian's ntfy and promtool."""
import contextlib
import functools
import json
import re
import ssl
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from certificates import Pair
from fleets import wait_for
from hosts import Host
from stock import STOCK
from stores import ROOT

SECRET = "s3cr3t-t0ken"
RULES = ROOT / "data/prometheus/faering-alerts.yml"
SECONDS = 180

Answer = tuple[int, dict, str]


@functools.cache
def program(name: str) -> str:
    folder = STOCK.with_name(f"{STOCK.name}-monitoring")
    subprocess.run([sys.executable, ROOT / "tools/stock-programs", "--monitoring", folder], check=True)
    return str(folder / name)


class Handler(BaseHTTPRequestHandler):
    server: "Receiver"

    def do_GET(self) -> None:  # pylint: disable=invalid-name
        self.answer({})

    def do_POST(self) -> None:  # pylint: disable=invalid-name
        self.answer(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))

    def answer(self, body: dict) -> None:
        name = self.path.split("/")[1]
        chosen = self.server.answers.get(name, (200, {}, "ok"))
        status, headers, answer = chosen(body) if callable(chosen) else chosen
        self.server.requests.append((name, status, body | {"arrived": time.monotonic(), "from": self.client_address[0], "path": self.path}))
        print(time.strftime("%T"), name, status, body.get("sender"), body.get("title"), "|", body.get("text", "")[:500])
        if not status:
            self.rfile.read()  # hangs until the client gives up
            return
        self.send_response(status)
        for header in headers.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(answer.encode())

    def log_message(self, *_: object) -> None:
        pass


class Receiver(ThreadingHTTPServer):
    """It stands for any number of receivers, by the first part of the path. `answers` has the status, headers and body of those that refuse,
    or a function that finds these for a message."""

    def __init__(self, address: str, pair: Pair | None = None):
        super().__init__((address, 0), Handler, bind_and_activate=False)
        self.socket.bind((address, 0))  # the server's own way would look its name up
        self.socket.listen(64)
        self.base = f"http{'s' if pair else ''}://{address}:{self.socket.getsockname()[1]}"
        self.answers: dict[str, Answer | Callable[[dict], Answer]] = {}
        self.requests: list[tuple[str, int, dict]] = []
        if pair:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(pair.cert, pair.key)
            self.socket = context.wrap_socket(self.socket, server_side=True)

    def url(self, name: str = "json") -> str:
        return f"{self.base}/{name}/{SECRET}"

    def messages(self, name: str = "json", status: int = 200) -> list[dict]:
        return [body for *kind, body in self.requests if kind == [name, status]]

    def about(self, part: str, topic: str, subject: str = "", name: str = "json") -> list[dict]:
        """The different messages that list it in `part`, which is "problems" or "over"."""
        return list({body["id"]: body for body in self.messages(name) for item in body[part] if (item["topic"], item["subject"]) == (topic, subject)}.values())

    def wait(self, part: str, topic: str, *more: str) -> dict:
        return wait_for(f"a message with {part} {topic} {more}", lambda: self.about(part, topic, *more), seconds=SECONDS)[0]


@contextlib.contextmanager
def receiving(network: Callable[[], contextlib.AbstractContextManager], address: str, pair: Pair | None = None) -> Iterator[Receiver]:
    with network():
        receiver = Receiver(address, pair)
    with receiver:
        threading.Thread(target=receiver.serve_forever, daemon=True).start()
        try:
            yield receiver
        finally:
            receiver.shutdown()


def alerts(fleet: str | None, store: str = "") -> set[str]:
    """The alerts that promtool fires if two machines serve these metrics for 20 minutes. None: their fleet does not answer."""
    series = []
    for job, text in (("fleet", f"{fleet or ''}\nup {int(fleet is not None)}"), ("store", store)):
        for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\d+)$", text, re.M):
            series += [{"series": f'{name}{{job="faering-{job}",instance="{instance}",{labels}}}', "values": f"{value}x20"} for instance in "ab"]
    # The test expects no alert, so promtool prints those that fire.
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [{"expr": 'ALERTS{alertstate="firing"}', "eval_time": "20m"}]}
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "test.yml").write_text(json.dumps({"rule_files": [str(RULES)], "tests": [test]}))
        done = subprocess.run([program("promtool"), "test", "rules", f"{folder}/test.yml"], capture_output=True, text=True, check=False, env={"TMPDIR": folder})
    found = set(re.findall(r'alertname="Faering(\w+)"', done.stderr))
    assert found or done.returncode == 0, done
    return found


def notify_refusal(host: Host, *words: str, code: int = 1, typed: str = "") -> str:
    done = host.run("faering", "notify", *words, input=typed, timeout=90)
    assert done.returncode == code and SECRET not in done.stdout + done.stderr, done
    return done.stderr


def remove_receivers(host: Host) -> None:
    host.sh("for name in $(faering notify list --no-legend | cut -d' ' -f1); do faering notify remove $name; done")
    assert "notify" not in host.sh("faering files list; faering fleet list-unit-files; faering status").partition("Last events")[0]
