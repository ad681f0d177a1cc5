"""A service with a published port works only when it listens there. So a move and a rewind wait for that."""
import subprocess
from pathlib import Path

from applications import Application, prepare, service
from machines import RUN_SECONDS, Machines, needs_root

LISTEN = "until [ -e /signs/listen ]; do sleep 0.1; done; exec httpd -f -p 8000"
WEB = service(LISTEN, init=True, volumes=["pages:/pages", "/srv/signs:/signs"], **{"x-faering": {"shared": ["/srv/signs"]}})


def begin(machines: Machines, *words: str) -> subprocess.Popen:
    command = machines.command("exec", "m1", "--", "faering", "volume", *words, "--yes")
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def finish(machines: Machines, command: subprocess.Popen, machine: str) -> None:
    machines.sh(machine, "touch /srv/signs/listen")
    said = command.communicate(timeout=RUN_SECONDS)[0]
    assert command.returncode == 0, said


@needs_root
def test_a_move_and_a_rewind_wait_for_the_published_port(tmp_path: Path) -> None:
    with Machines(tmp_path, 2) as machines, Application(prepare(machines), "site", {"web": WEB}, volumes={"pages": {}}) as app:
        for name in machines.names:
            machines.sh(name, "mkdir -p /srv/signs; touch /srv/signs/listen")
        app.deploy("--publish", "web:8000=site.test")
        old = app.ps()["web.1"]["machine"]
        (new,) = set(machines.names) - {old}
        machines.sh(old, "faering volume copy site_pages")
        machines.sh(new, "rm /srv/signs/listen")

        with begin(machines, "move", "site_pages", new) as move:
            try:
                assert any("ends the wait, and keeps the old data" in line for line in move.stdout)
                assert "site_pages" in machines.sh(old, "docker volume ls")
            finally:
                finish(machines, move, new)

        machines.sh(new, "faering volume copy site_pages; rm /srv/signs/listen")
        with begin(machines, "rewind", "site_pages", "--to", "latest") as rewind:
            try:
                assert any("nothing accepts connections at its published port 8000" in line for line in rewind.stdout)
            finally:
                finish(machines, rewind, new)
