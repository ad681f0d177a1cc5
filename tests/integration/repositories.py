"""Real servers for restic repositories on the loopback of a local machine, and a cluster that saves to one."""
import contextlib
import functools
import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleets import wait_for
from machines import Machines
from quick_repositories import repository_script
from stock import STOCK
from stores import ROOT

PORT = 9001
STORE = "/srv/store"
FILES = f"{STORE}/shop"  # where each server keeps the repository
PASSWORD = "only-for-this-test"
RESTIC = f"RESTIC_PASSWORD={PASSWORD} restic --no-cache -r {FILES}"
SECONDS = 240  # restic 0.14 tries a refused removal for 45 s
REST = f"RESTIC_REPOSITORY=rest:http://127.0.0.1:{PORT}/shop"
REST_SERVER = f"/root/restic-rest-server --path {STORE} --listen 127.0.0.1:{PORT} --no-auth"
SSHD = f"""mkdir -p /run/sshd /root/.ssh; cd /root/.ssh; test -e key || ssh-keygen -q -t ed25519 -N "" -f key
echo "[127.0.0.1]:{PORT} $(cat key.pub)" >known_hosts
printf 'Host store\\nHostName 127.0.0.1\\nPort {PORT}\\nIdentityFile /root/.ssh/key\\n' >config
exec /usr/sbin/sshd -D -f /dev/null -h /root/.ssh/key -o ListenAddress=127.0.0.1:{PORT} -o AuthorizedKeysFile=/root/.ssh/key.pub \
    -o StrictModes=no -o UsePAM=yes -o 'Subsystem=sftp internal-sftp'"""
# The script that runs a server, and restic's variables for it.
SERVERS = {
    "rest": (f"exec {REST_SERVER}", REST),
    "append-only": (f"exec {REST_SERVER} --append-only", REST),
    "rclone-append-only": (f"exec /root/rclone serve restic {STORE} --addr 127.0.0.1:{PORT} --append-only", REST),
    "sftp": (SSHD, f"RESTIC_REPOSITORY=sftp:store:{FILES}"),
    # With a cache time of 0, rclone's timers keep a core busy.
    "s3": (f"exec /root/rclone serve s3 {STORE} --addr 127.0.0.1:{PORT} --auth-key faering,{PASSWORD} --dir-cache-time 1s",
           f"RESTIC_REPOSITORY=s3:http://127.0.0.1:{PORT}/shop\nAWS_ACCESS_KEY_ID=faering\nAWS_SECRET_ACCESS_KEY={PASSWORD}"),
}


@functools.cache
def stock_folder() -> Path:
    """Has Debian 13's restic and REST server."""
    folder = STOCK.with_name(f"{STOCK.name}-offsite")
    subprocess.run([sys.executable, ROOT / "tools/stock-programs", "--offsite", folder], check=True)
    return folder


def put(machines: Machines, machine: str, program: Path | str, path: str) -> None:
    with open(program, "rb") as file:
        subprocess.run(machines.command("exec", machine, "--", "install", "/dev/stdin", path), stdin=file, check=True, timeout=SECONDS)


class Site:
    """What m1 does with the repository."""

    def __init__(self, machines: Machines, server: str):
        self.machines, self.server = machines, server

    def sh(self, script: str) -> str:
        return self.machines.sh("m1", f"cd /root; {script}")

    def start_server(self) -> None:
        self.machines.write("m1", "/root/server", f"echo $$ >/root/server.pid\n{SERVERS[self.server][0]}\n")
        self.sh("setsid sh -e server >server.log 2>&1 </dev/null &")
        wait_for("the server listens", self.is_served)

    def is_served(self) -> bool:
        return bool(self.sh(f"ss -Hltn 'sport = :{PORT}'"))

    def offsite(self, *arguments: str, code: int = 0) -> str:
        """All that the command has printed."""
        done = self.machines.faering("exec", "m1", "--", "env", "-C", "/root", "faering", "offsite", *arguments, timeout=SECONDS)
        assert done.returncode == code, done.stdout + done.stderr
        return done.stdout + done.stderr

    def show(self) -> dict:
        return json.loads(self.offsite("show", "--json"))

    def snapshots(self, kind: str) -> list[dict]:
        return [one for one in json.loads(self.offsite("list", "--json")) if one["kind"] == kind]

    def problems(self) -> list[str]:
        return [one["text"] for one in json.loads(self.sh("faering status --json"))["problems"] if one["kind"] == "offsite"]

    @contextlib.contextmanager
    def wrapped(self, script: str) -> Iterator[None]:
        """The script runs before each restic, and finds its verb in $2."""
        self.machines.write("m1", "/root/wrapper", script)
        try:
            yield
        finally:
            self.sh("rm wrapper")


@contextlib.contextmanager
def saving(machines: Machines, server: str, debian: int, *options: str, is_new: bool = False) -> Iterator[Site]:
    """`debian` is 13 for that release's restic, and else this computer's is used. The first run has ended.
    The server "rest" has a repository already, unless `is_new`. On the others, the cluster creates one."""
    site, rclone = Site(machines, server), shutil.which("rclone")
    if "rclone" in SERVERS[server][0]:
        assert rclone, "tools/install-packages full installs rclone"
        if server == "s3" and " s3 " not in subprocess.run([rclone, "serve", "--help"], capture_output=True, text=True, check=True).stdout:
            pytest.skip("no S3 server is installed: rclone has one from version 1.65 on")
        put(machines, "m1", rclone, "/root/rclone")
    put(machines, "m1", stock_folder() / "restic-rest-server", "/root/restic-rest-server")
    put(machines, "m1", stock_folder() / "restic" if debian == 13 else "/usr/bin/restic", "/root/restic")
    machines.write("m1", "/usr/sbin/restic", '#!/bin/sh\ntest ! -e /root/wrapper || . /root/wrapper\nexec /root/restic "$@"\n')
    machines.write("m1", "/root/offsite.env", f"{SERVERS[server][1]}\nRESTIC_PASSWORD={PASSWORD}\n")
    site.sh(f"chmod +x /usr/sbin/restic; mkdir -p {STORE}; echo open sesame >phrase")
    if server == "rest" and not is_new:
        site.sh(repository_script(FILES, PASSWORD))
    site.start_server()
    try:
        site.offsite("set", "offsite.env", "--passphrase-file", "phrase", *options)
        site.offsite("run")
        yield site
    finally:
        machines.run("m1", "faering", "offsite", "off", "--yes")
        wait_for("the service has ended", lambda: machines.run("m1", "pgrep", "-f", "offsite run --serve").returncode == 1)
        machines.run("m1", "sh", "-c", f"kill $(cat /root/server.pid); rm -rf {STORE} /var/lib/faering/offsite")
        wait_for("the server has ended", lambda: not site.is_served())
