"""The command line does not report success for a unit that stays failed, or an empty cluster for a wrong address."""
import subprocess
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from fleets import WAIT_SECONDS, Fleet, wait_for
from stores import BUILD


@pytest.fixture(scope="module")
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with Fleet(tmp_path_factory.mktemp("truth"), 2) as made:
        yield made


def states(fleet: Fleet, name: str) -> list[str]:
    return sorted(state["active"] for state in fleet.machines[0].api("GET", f"/faering/v1/states/{name}")[1]["states"])


def write(folder: Path, name: str, script: str, more: str = "") -> str:
    (folder / name).write_text(f"[Service]\nExecStart=/bin/sh -c '{script}'\n{more}")
    return str(folder / name)


@pytest.mark.parametrize("name, code, more, state", [
    ("failed.service", 1, "", ["failed"]),
    ("ended.service", 0, "", ["inactive"]),
    ("limited.service", 1, "Restart=always\nRestartSec=10ms\n", ["failed"]),
    ("pausing.service", 1, "Restart=always\nRestartSec=1h\n", ["activating"]),
    ("global.service", 1, "[X-Fleet]\nGlobal=true\n", ["failed", "failed"]),
])
def test_start_runs_a_launched_unit_again(fleet: Fleet, tmp_path: Path, name: str, code: int, more: str, state: list[str]) -> None:
    one = fleet.machines[0]
    one.ok("start", "--no-block", write(tmp_path, name, f"echo >>{tmp_path}/runs; test -e {tmp_path}/well && exec sleep 1000; exit {code}", more))
    wait_for("it is down", lambda: (tmp_path / "runs").exists() and states(fleet, name) == state)
    runs = (tmp_path / "runs").read_text()
    classic = one.fleetctl("start", name)
    assert (classic.returncode, classic.stdout, (tmp_path / "runs").read_text()) == (0, "", runs)
    assert ("fleetctl restart" in classic.stderr) == ("failed" in state)
    (tmp_path / "well").touch()
    done = one.fleet("start", name)
    assert done.returncode == 0 and "starting it again" in done.stderr, done
    wait_for("it runs", lambda: states(fleet, name) == ["active"] * len(state))
    again = one.fleet("start", name)
    assert (again.returncode, again.stdout, again.stderr) == (0, "", "")


def test_start_fails_and_says_why_while_the_cause_lasts(fleet: Fleet, tmp_path: Path) -> None:
    one = fleet.machines[0]
    one.ok("start", "--no-block", write(tmp_path, "broken.service", "exec sleep 1000", "ExecStartPre=/bin/sh -c 'exit 7'\n"))
    wait_for("it has failed", lambda: states(fleet, "broken.service") == ["failed"])
    done = one.fleet("start", "broken")
    assert done.returncode == 1 and "7" in done.stderr.splitlines()[-1], done


def test_start_leaves_alone_what_has_done_its_work(fleet: Fleet, tmp_path: Path) -> None:
    one, two = fleet.machines
    one.ok("start", "--no-block", write(tmp_path, "job.service", f"echo >>{tmp_path}/runs", "Type=oneshot\n"))
    wait_for("it has run", lambda: (tmp_path / "runs").exists() and states(fleet, "job.service") == ["inactive"])
    one.ok("start", "job")
    assert (tmp_path / "runs").read_text() == "\n"

    one.ok("start", "--no-block", write(tmp_path, "half.service", f"test %m = {one.id} && exec sleep 1000", "[X-Fleet]\nGlobal=true\n"))
    wait_for("it has failed on one", lambda: states(fleet, "half.service") == ["active", "failed"])
    done = one.fleet("start", "half")
    assert done.returncode == 1 and two.id[:8] in done.stderr and "restart" in done.stderr


class Stranger(BaseHTTPRequestHandler):
    """Gives one answer to everything."""
    answer = (200, b"")

    def respond(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response(self.answer[0])
        self.send_header("Content-Length", str(len(self.answer[1])))
        self.end_headers()
        self.wfile.write(self.answer[1])

    do_GET = do_PUT = do_POST = do_DELETE = respond

    def log_message(self, *_: object) -> None:
        pass


def assert_all_refuse(endpoint: str, folder: Path) -> None:
    path = write(folder, "app.service", "true")
    for words in (["fleet", *line.split()] for line in (
            "list-units", "list-units -w", "list-machines", "list-unit-files", "status app", "cat app", "explain app", "journal app", "top",
            f"start {path}", f"submit {path}", "stop app", "restart app", "destroy app", "drain m1", "rebalance", "whatif any-1",
            f"plan {path}", "update", "update --back app")):
        done = subprocess.run([str(BUILD / "src/cli/faering"), *words, "--endpoint", endpoint], capture_output=True, text=True,
                              timeout=WAIT_SECONDS, check=False)
        assert (done.returncode, done.stdout) == (1, "") and f"{endpoint} is not the API of fleet" in done.stderr, (words, done)


def test_the_store_is_not_an_empty_cluster(fleet: Fleet, tmp_path: Path) -> None:
    one = fleet.machines[0]
    assert_all_refuse(one.store_url, tmp_path)
    done = one.fleetctl("list-units", endpoint=one.store_url)
    assert (done.returncode, done.stdout) == (1, "") and "--tunnel" in done.stderr


@pytest.mark.variant
@pytest.mark.parametrize("answer", [(200, b"<html>Welcome</html>"), (200, b'{"status":"ok"}'), (200, b"[]"), (302, b""),
                                    (404, b'{"message":"page not found"}')])
def test_no_other_server_is_either(answer: tuple[int, bytes], tmp_path: Path) -> None:
    with ThreadingHTTPServer(("127.0.0.1", 0), type("Handler", (Stranger,), {"answer": answer})) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,)).start()
        try:
            assert_all_refuse(f"http://127.0.0.1:{server.server_port}", tmp_path)
        finally:
            server.shutdown()
