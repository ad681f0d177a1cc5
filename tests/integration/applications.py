"""Local machines with a small image, and Compose projects on them, for the tests of `faering deploy`."""
import json
import os
import pty
import select
import shlex
import subprocess
import textwrap
from collections.abc import Callable

from fleets import wait_for
from machines import Machines

BUSYBOX = """mkdir -p /root/bb/bin /root/bb/tmp; cp "$(command -v busybox)" /root/bb/bin/
chroot /root/bb /bin/busybox --install -s /bin
tar -C /root/bb -c . | docker import - bb"""
IMAGE_SERVERS = "curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/image-servers"
INSTANCES = "http://fleet/faering/v1/instances"
CHECK = {"test": ["CMD", "test", "-e", "/tmp/well"], "interval": "500ms", "retries": 3, "start_period": "1s", "start_interval": "100ms"}
IDLE = "trap 'exit 0' TERM; sleep 86400 & wait"
# Without a health check, each start takes three seconds.
QUICK_CHECK = {"test": ["CMD", "test", "-d", "/tmp"], "interval": "5s", "start_period": "1m", "start_interval": "100ms"}
PAGE_CHECK = {"test": ["CMD", "wget", "-qO", "/dev/null", "http://127.0.0.1/"], "start_period": "1m", "start_interval": "200ms"}
GLOBAL = {"mode": "global"}


def prepare(machines: Machines) -> Machines:
    """Only m1 gets the image `bb`."""
    wait_for("all are listed", lambda: machines.sh("m1", "fleetctl list-machines --no-legend").count("\n") == machines.count)
    if "--cloud-config" not in machines.options:  # an engine that starts before its store announces itself a moment after fleet
        wait_for("all offer their images", lambda: len(json.loads(machines.sh("m1", IMAGE_SERVERS))["records"]) == machines.count)
    machines.sh("m1", BUSYBOX)
    return machines


def service(script: str = "", **keys: object) -> dict:
    """Runs the script, and then stays until it is stopped."""
    return {"image": "bb", "command": ["sh", "-c", f"{textwrap.dedent(script)}\n{IDLE}".replace("$", "$$")], **keys}


class Application:
    """A project in a folder of m1. As a context, it removes the application at the end."""

    def __init__(self, machines: Machines, name: str, services: dict, **top: object):
        self.machines, self.name, self.folder = machines, name, f"/srv/{name}"
        self.file = {"services": services, **top}
        self.services = services

    def __enter__(self) -> "Application":
        return self

    def __exit__(self, *_: object) -> None:
        self.machines.run("m1", "faering", "app", "remove", self.name, "--yes")

    def write(self, path: str, text: str) -> None:
        self.machines.write("m1", f"{self.folder}/{path}", text)

    def command(self, *options: str) -> list[str]:
        self.write("compose.yaml", json.dumps(self.file, indent=1))
        return self.machines.command("exec", "m1", "--", "env", "-C", self.folder, "faering", "deploy", "--yes", *options)

    def try_deploy(self, *options: str) -> subprocess.CompletedProcess:
        try:
            return subprocess.run(self.command(*options), capture_output=True, text=True, timeout=120, check=False)
        except subprocess.TimeoutExpired as late:
            states = self.machines.run("m1", "curl", "-sm", "10", "--unix-socket", "/run/faering/fleet.sock", f"{INSTANCES}?prefix={self.name}")
            raise AssertionError(f"the deploy has not ended:\n{(late.stdout or b'').decode()}\nfleet says: {states.stdout}") from None

    def deploy(self, *options: str) -> str:
        """All that it has printed."""
        done = self.try_deploy(*options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr

    def app(self, verb: str, *arguments: str, machine: str = "m1") -> str:
        return self.machines.sh(machine, shlex.join(["faering", "app", verb, self.name, *arguments]))

    def ps(self, machine: str = "m1") -> dict[str, dict]:
        return {f"{row['service']}.{row['instance']}": row for row in json.loads(self.app("ps", "--json", machine=machine))}

    def states(self, machine: str = "m1") -> dict[str, str]:
        return {name: row["state"] for name, row in self.ps(machine).items()}

    def places(self, name: str = "") -> list[str]:
        """The machine of each instance of that service, or of all."""
        return [row["machine"] for row in self.ps().values() if row["machine"] and name in ("", row["service"])]

    def home(self, name: str = "") -> str:
        (machine,) = set(self.places(name))
        return machine

    def sh(self, name: str, script: str, instance: int = 1) -> str:
        return self.app("exec", name, "--instance", str(instance), "--", "sh", "-ec", script).strip()

    def inspect(self, instance: str) -> dict:
        return json.loads(self.machines.sh(self.ps()[instance]["machine"], f"docker inspect {self.name}.{instance}"))[0]

    def starts(self) -> dict[str, str]:
        """When each container last started."""
        script = f"docker ps -aq -f label=faering.application={self.name} | xargs -r docker inspect -f '{{{{.Name}}}} {{{{.State.StartedAt}}}}'"
        lines = "".join(self.machines.sh(machine, script) for machine in set(self.places()))
        return dict(line.removeprefix(f"/{self.name}.").split() for line in lines.splitlines())


def mark_as_preview(app: Application, **mark: object) -> None:
    """Local machines admit no deploy keys, so this writes the mark into the application's head."""
    curl = "curl -sSf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1"
    head = json.loads(json.loads(app.machines.sh("m1", f"{curl}/applications/{app.name}"))["records"][0]["value"])
    epoch = json.loads(app.machines.sh("m1", f"{curl}/volumes")).get("epoch", "")
    head["preview"] = {"pattern": "pr-*", "key": "ci", "epoch": epoch, "last": head["last"], **mark}
    app.machines.sh("m1", f"{curl}/applications/{app.name} -X PUT -H 'Content-Type: application/json' -d '{json.dumps(head)}'")


def kill_at(machines: Machines, command: list[str], line: str, signal: str = "KILL", logged: tuple[Application, str] | None = None) -> subprocess.Popen:
    """Sends the signal once the command on m1 has printed `line`, and the application has `logged` that.
    STOP also goes to the process that renews the lock."""
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert any(line in " ".join(one.split()) for one in process.stdout)
    wait_for("the service has begun", lambda: not logged or logged[1] in logged[0].app("logs"))
    found = machines.sh("m1", "pgrep -f '^faering (deploy|app)'").split()
    machines.sh("m1", f"kill -{signal} {' '.join(found if signal == 'STOP' else found[:1])}")
    return process


def at_terminal(app: Application, answers: dict[str, Callable[[str], str]], *options: str) -> tuple[int, str]:
    """Deploys without --yes. When a question comes, its function gets the output so far, and returns the answer."""
    app.command()
    command = app.machines.command("exec", "-t", "m1", "--", "env", "-C", app.folder, "faering", "deploy", *options)
    ours, theirs = pty.openpty()
    said, answered = "", 0
    with open(ours, "r+b", buffering=0) as keys, subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        os.close(theirs)
        try:
            while select.select([keys], [], [], 120)[0]:
                said += keys.read(4096).decode()
                for question, answer in answers.items():
                    if question in said[answered:]:
                        answered = len(said)
                        keys.write(f"{answer(said)}\n".encode())
            raise AssertionError(f"the deploy stands still:\n{said}")
        except OSError:  # the terminal has no process any more
            return process.wait(), said
        finally:
            process.kill()


def edition(app: Application, text: str, base: str = "bb") -> Application:
    app.write("Dockerfile", f"FROM {base}\nRUN echo {text} >/edition\n")
    return app


def built_app(machines: Machines, name: str, **keys: object) -> Application:
    web = service(build=".", **keys)
    if web["image"] == "bb":
        del web["image"]
    return edition(Application(machines, name, {"web": web}, volumes={"rows": {}}), "first")


def page_server(page: str, **keys: object) -> dict:
    return service(f"echo {page} >/tmp/index.html; httpd -h /tmp", healthcheck=PAGE_CHECK, **keys)


def global_agent(release, script="touch /tmp/well", **keys):
    return service(f"echo {release} >/index.html; httpd -h /; {script}", deploy=GLOBAL, healthcheck=CHECK, **keys)


def machines_running(app, name="agent"):
    return sorted(row["machine"] for row in json.loads(app.app("ps", "--json")) if (row["service"], row["state"]) == (name, "running"))


def agent_releases(app):
    return [app.app("exec", "agent", "--machine", machine, "--", "cat", "/index.html").strip() for machine in machines_running(app)]
