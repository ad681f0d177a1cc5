"""Sites behind the entrance of local machines, and their visitors."""
import contextlib
import functools
import json
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

from fleets import wait_for
from machines import Machines

SITE = "/root/site.py"
SITE_TEXT = Path(__file__).with_name("entrance_site.py").read_text()
UNIT = "faering-entrance.service"
SLOW_SECONDS = 120  # a change may need new keys, and a check and a reload on each machine


def address_of(machine: str) -> str:
    return f"10.66.0.{10 + int(machine[1:])}"


def site_unit(name: str, port: int | str, *published: str, fleet: str = "") -> str:
    return (f"[Service]\nExecStart=/usr/bin/python3 {SITE} serve {name} {port}\n[X-Fleet]\n{fleet}\n"
            + "".join(f"Publish={one} {port}\n" for one in published))


class Entrance:
    """Commands and visitors run on m1."""

    def __init__(self, machines: Machines):
        self.machines = machines
        wait_for("all are listed", lambda: self.sh("fleetctl list-machines --no-legend").count("\n") == machines.count)
        for name in machines.names:
            machines.write(name, SITE, SITE_TEXT)

    def sh(self, script: str) -> str:
        return self.machines.sh("m1", script)

    def refused(self, script: str) -> str:
        done = self.machines.run("m1", "sh", "-c", script)
        assert done.returncode != 0, done
        return done.stderr

    def start(self, name: str, text: str, option: str = "") -> None:
        self.machines.write("m1", f"/root/{name}.service", text)
        self.sh(f"faering fleet start {option} /root/{name}.service")

    def state(self) -> dict:
        return json.loads(self.sh("faering entrance show --json"))

    def machine_states(self) -> dict[str, str]:
        return {machine["name"]: machine["state"] for machine in self.state()["machines"]}

    def certificate(self, host: str) -> dict:
        return self.state()["certificates"][host]

    def status(self) -> dict:
        return json.loads(self.sh("faering status --json || true"))

    def curl(self, url: str, *options: str, through: str = "m1", sender: str = "m1") -> tuple[int, str]:
        """It verifies the certificate only if the options have --cacert. The status is 0 without an answer.
        An upload of a file ends only if it stands still, because a large one takes its time on a busy machine."""
        is_upload = any(option.startswith("@") for option in options)
        limits = ["--connect-timeout", "20", "--speed-limit", "1", "--speed-time", "20"] if is_upload else ["-m", "20"]
        words = ["curl", "-s", *limits, "--path-as-is", "-w", "\n%{http_code}", "--connect-to", f"::{address_of(through)}:",
                 *([] if "--cacert" in options else ["-k"]), *options, url]
        body, _, status = self.machines.sh(sender, f"{shlex.join(words)} || true").rpartition("\n")
        return int(status), body

    def get(self, url: str, *options: str, **where: str) -> dict:
        status, body = self.curl(url, *options, **where)
        assert status == 200, (url, status, body)
        return json.loads(body)

    def wait(self, url: str, *options: str, status: int = 200, through: tuple[str, ...] = ("m1",)) -> None:
        for machine in through:
            wait_for(f"{url} gives {status} on {machine}", functools.partial(self.curl, url, *options, through=machine),
                     lambda got: got[0] == status, SLOW_SECONDS)

    def serial(self, host: str, through: str = "m1") -> str:
        return self.sh(f"openssl s_client -connect {address_of(through)}:443 -servername {host} </dev/null 2>/dev/null | openssl x509 -noout -serial")

    def worker(self, machine: str = "m1") -> str:
        """The process ID of HAProxy's current worker."""
        return self.machines.sh(machine, """python3 -c 'import socket; s = socket.socket(socket.AF_UNIX); s.connect("/run/faering/entrance/stats.sock")
s.send(b"show info\\n"); print(s.makefile().read())' | sed -n 's/^Pid: //p'""").strip()

    @contextlib.contextmanager
    def background(self, *command: str) -> Iterator[subprocess.Popen]:
        with subprocess.Popen(self.machines.command("exec", "m1", "--", *command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def visitor(self, *words: str) -> contextlib.AbstractContextManager[subprocess.Popen]:
        return self.background("python3", SITE, *words)

    @contextlib.contextmanager
    def load(self, host: str, least: int, through: str = "m1") -> Iterator[dict]:
        """Visits during the block, and at least so often. Afterwards the result has `sent` and `lost`."""
        result: dict = {}
        self.sh("rm -f /run/enough")
        with self.visitor("visit", address_of(through), host, str(least), "/run/enough") as process:
            process.stdout.readline()
            try:
                yield result
            finally:
                self.sh("touch /run/enough")
            result.update(json.loads(process.stdout.readline()))
