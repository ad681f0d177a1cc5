"""An application whose scheduled job has a run that lasts until the test ends it. The job is on m1."""
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

from applications import Application
from fleets import wait_for
from machines import Machines

# A run lasts until the file "end" has its exit status. Its interval is shorter, so systemd starts the next one at once.
RUN = """echo begins $$N >>/signs/log; trap 'echo killed $$N >>/signs/log; exit 1' TERM
until [ -s /signs/end ]; do sleep 0.1; done
status=$$(cat /signs/end); rm /signs/end; echo ends $$N $$(cat /settings) >>/signs/log; exit $$status"""


def log(app: Application) -> list[str]:
    return app.machines.sh("m1", "cat /srv/signs/log").splitlines()


def end_run(app: Application, status: int = 0) -> None:
    app.machines.sh("m1", f"echo {status} >/srv/signs/end")


def release(app: Application, number: int) -> Application:
    app.write("settings", f"file{number}")
    for name in app.services.keys() - {"db"}:
        app.services[name]["environment"] = {"N": str(number)}
    return app


@contextmanager
def busy_shop(machines: Machines, **others: dict) -> Iterator[Application]:
    """Its job is in the middle of a run."""
    machines.sh("m1", "mkdir -p /srv/signs; rm -f /srv/signs/*; touch /srv/signs/log")
    job = {"image": "bb", "command": ["sh", "-c", RUN], "volumes": ["/srv/signs:/signs", "./settings:/settings:ro"],
           "depends_on": list(others.keys() & {"db"}), "x-faering": {"schedule": "*:*:0/2", "machines": "m1"}}
    with Application(machines, "shop", {"job": job, **others}, volumes={"rows": {}}) as app:
        release(app, 1).deploy()
        wait_for("a run has begun", lambda: log(app), lambda lines: lines == ["begins 1"])
        yield app


@contextmanager
def waiting(command: list[str], reason: str) -> Iterator[None]:
    """The command says that it waits, and succeeds after the body."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            assert any(f"Waiting for the run of job to end, since {reason}" in line for line in process.stdout)
            yield
            rest = process.communicate(timeout=120)[0]
            assert process.returncode == 0, rest
        finally:
            process.kill()
