"""GET /faering/starts: after a start has failed, the engine finds out whether any container can start."""
import contextlib
import json
import os
import re
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from hosts import group_folders
from stores import BUILD
from waiting import wait_until

# Notes each run of a trial, and holds it while the file "hold" is there.
RUNTIME = """#!/bin/sh
cd "$(dirname "$0")"
case "$*" in *" run "*/trial*)
    echo >>trials
    while [ -e hold ]; do sleep 0.05; done ;;
esac
exec crun "$@"
"""


class Bench:
    """An engine with a runtime, a shim and a control group that only it uses."""

    def __init__(self, folder: Path):
        self.folder, self.runtime, self.shim = folder, folder / "runtime", folder / "faering-shim"
        self.group = f"faering-test-{os.getpid()}"
        self.runtime.write_text(RUNTIME)
        self.runtime.chmod(0o755)
        shutil.copy(BUILD / "src/containers/shim/faering-shim", self.shim)
        (folder / "daemon.json").write_text(json.dumps({"cgroup-parent": f"/{self.group}"}))
        self.engine = Engine(folder, "--runtime", str(self.runtime), "--shim", str(self.shim), "--config-file", str(folder / "daemon.json"))

    def problem(self) -> str:
        return self.engine.json("GET", "/faering/starts")["problem"]

    def trials(self) -> int:
        return (self.folder / "trials").read_text().count("\n") if (self.folder / "trials").exists() else 0

    def fail_start(self, *command: str, **arguments: object) -> None:
        assert self.engine.request("POST", f"/containers/{self.engine.create(*command, **arguments)}/start")[0] >= 400

    def remains(self) -> list[str]:
        places = [self.engine.state / "containers", Path(f"/proc/{self.engine.holder.pid}/root/run/faering/containers")]
        places += [top / self.group for top in group_folders()]
        names = [f"{folder}/{name}" for place in places for folder, folders, files in os.walk(place) for name in folders + files if name.startswith("trial")]
        return names + [line for line in Path(f"/proc/{self.engine.holder.pid}/mounts").read_text(encoding="utf-8").splitlines() if "/trial" in line]

    def wait_clean(self) -> None:
        wait_until(lambda: f"nothing is left: {self.remains()}", lambda: not self.remains(), 20)

    @contextlib.contextmanager
    def fault(self, kind: str) -> Iterator[None]:
        if kind == "limit":
            shims = f"faering-containers/shims-{(self.engine.state / 'id').read_text()[:8]}"
            limit = next(path for top in group_folders() if (path := top / shims / "pids.max").exists())
            limit.write_text("1")
            yield
            limit.write_text("max")
        elif kind == "overlay":  # the kernel does not take one overlay as the upper layer of another
            containers = self.engine.state / "containers"
            script = f"mkdir /run/o; cd /run/o; mkdir l u w; mount -t overlay -o lowerdir=l,upperdir=u,workdir=w overlay {containers}"
            assert self.engine.run("sh", "-ec", script).returncode == 0
            yield
            assert self.engine.run("umount", "--lazy", str(containers)).returncode == 0
        else:
            program = self.shim if "shim" in kind else self.runtime
            kept = program.rename(self.folder / "kept")
            if "broken" in kind:
                program.write_text("#!/bin/sh\nexit 1\n")
                program.chmod(0o755)
            yield
            kept.rename(program)


@pytest.fixture(name="bench")
def bench_fixture(tmp_path: Path) -> Iterator[Bench]:
    bench = Bench(tmp_path)
    try:
        with bench.engine:
            yield bench
    finally:
        (tmp_path / "hold").unlink(missing_ok=True)
        for top in group_folders():
            for folder, _, _ in os.walk(top / bench.group, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


def test_the_mistakes_of_users_are_no_problem_and_the_trial_is_not_seen(bench: Bench):
    engine, begun = bench.engine, int(time.time())
    ports = {"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}}
    engine.start_container("sleep", "1000", host=ports)
    assert engine.request("POST", "/containers/create", {"Image": "missing"})[0] == 404
    assert engine.request("POST", "/containers/create", {"Image": "bb", "Cmd": ["true"], "HostConfig": {"Memory": 1}})[0] == 400
    assert bench.problem() == "" and not bench.remains() and bench.trials() == 0

    (bench.folder / "hold").touch()
    bench.fail_start("/missing")
    wait_until("the trial runs", bench.trials)
    assert bench.problem() == "" and bench.remains()
    assert len(engine.json("GET", "/containers/json?all=1")) == engine.json("GET", "/info")["Containers"] == 2
    (bench.folder / "hold").unlink()
    bench.wait_clean()

    bench.fail_start("true", host=ports)
    bench.fail_start("true", User="nobody-at-all")
    mount = {"Type": "bind", "Source": "/missing", "Target": "/data"}
    assert engine.request("POST", "/containers/create", {"Image": "bb", "Cmd": ["true"], "HostConfig": {"Mounts": [mount]}})[0] == 400
    wait_until("a second trial follows", lambda: bench.problem() or bench.trials() == 2)
    bench.wait_clean()
    assert time.time() - begun >= 10 and bench.trials() == 2
    assert bench.problem() == "" and "no container can start" not in engine.log.read_text()
    assert b"trial" not in engine.request("GET", f"/events?since={begun}&until={int(time.time()) + 1}")[1]


@pytest.mark.parametrize("kind", ["missing runtime", *(pytest.param(kind, marks=pytest.mark.variant)
                                                       for kind in ("broken runtime", "missing shim", "broken shim", "overlay", "limit"))])
def test_a_fault_of_the_machine_is_a_problem_until_it_is_mended(bench: Bench, kind: str):
    assert bench.engine.output("echo", "well") == "well\n"
    with bench.fault(kind):
        assert bench.problem() == ""
        bench.fail_start("true")
        assert not re.search("trial[0-9a-f]{8}", wait_until("there is a problem", bench.problem))
        bench.wait_clean()
    wait_until("it has ended", lambda: not bench.problem())
    bench.wait_clean()


@pytest.mark.parametrize("ending", ["kill", "stop"])
def test_the_next_engine_clears_a_trial_that_was_cut_off(bench: Bench, ending: str):
    (bench.folder / "hold").touch()
    bench.fail_start("/missing")
    wait_until("the trial runs", bench.trials)
    getattr(bench.engine, ending)()
    (bench.folder / "hold").unlink()
    wait_until("its shim has ended", lambda: not bench.engine.shims())
    bench.engine.start()
    bench.wait_clean()
    assert bench.problem() == "" and len(bench.engine.json("GET", "/containers/json?all=1")) == 1
