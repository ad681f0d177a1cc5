"""Absolute paths of applications and units: read-only ones, single files and network shares; on two local machines."""
import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from machines import Machines
from released_build import build_release

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")
SFTP_SERVER = "/usr/lib/openssh/sftp-server"
needs_fuse = pytest.mark.skipif(not (os.path.exists("/dev/fuse") and shutil.which("sshfs")), reason="needs FUSE and sshfs")


@pytest.fixture(scope="module", name="pair")
def pair_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("paths"), 2) as machines:
        yield prepare(machines)


def volumes(pair: Machines) -> dict[str, dict]:
    return {row["name"]: row for row in json.loads(pair.sh("m1", "faering volume list -o json"))}


def refusal(done: subprocess.CompletedProcess) -> str:
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def runs_on(app: Application) -> list[str]:
    return [row["machine"] for row in app.ps().values() if row["state"] == "running"]


def test_a_reader_runs_where_its_path_is_and_waits_without_it(pair: Machines) -> None:
    mount = "mount -t ramfs disk /mnt/films; echo film >/mnt/films/a"  # ramfs has no extended attributes
    for name in pair.names:
        pair.sh(name, "mkdir -p /mnt/films")
    with Application(pair, "cinema", {"player": service(volumes=["/mnt/films:/films:ro"], restart="always")}) as app:
        assert "warning: /mnt/films is empty on all machines" in app.deploy("--dry-run")
        pair.sh("m2", mount)
        said = app.deploy("--copy-every", "1h")
        assert "runs only where that exists (now on m2)" in said and "nothing to copy" in said
        assert runs_on(app) == ["m2"] and "/mnt/films" not in volumes(pair)

        pair.sh("m2", "umount /mnt/films")
        wait_for("it waits", lambda: "/mnt/films is an empty directory" in app.app("ps"))
        wait_for("it has stopped", lambda: not pair.sh("m2", "docker ps -q"))
        assert "/mnt/films" in pair.run("m1", "faering", "status").stdout
        pair.sh("m1", mount)
        wait_for("it follows the files", lambda: runs_on(app) == ["m1"])
        assert "unchanged" in app.deploy()

        pair.sh("m1", "rm /mnt/films/a")  # the directory is still the right one
        app.app("restart")
        assert runs_on(app) == ["m1"]
    keys = "etcdctl --endpoints unix:///run/faering/store/client.sock ls --recursive /_coreos.com/fleet/machines"
    wait_for("the reports are gone", lambda: "/paths" not in pair.sh("m1", keys))


def test_an_empty_directory_will_do_unless_a_disk_belongs_there(pair: Machines) -> None:
    pair.sh("m2", "mkdir -p /srv/plugins /srv/disk; echo 'nas:/ /srv/disk nfs noauto' >>/etc/fstab")
    with Application(pair, "blog", {"web": service(volumes=["/srv/disk:/p:ro"])}) as app:
        assert "on m2, /srv/disk is not mounted" in refusal(app.try_deploy())
        app.services["web"]["volumes"] = ["/srv/plugins:/p:ro"]
        assert "/srv/plugins is empty on all machines" in app.deploy()
        assert runs_on(app) == ["m2"] and pair.run("m1", "test", "-e", "/srv/plugins").returncode == 1


def test_a_one_off_container_runs_where_the_path_of_its_service_is(pair: Machines) -> None:
    pair.write("m2", "/srv/maps/north", "ice")
    with Application(pair, "atlas", {"web": service(volumes=["/srv/maps:/maps:ro"])}) as app:
        app.deploy()
        assert app.app("run", "web", "--", "cat", "/maps/north").strip() == "ice"  # m1 has fewer units


def test_a_reader_follows_what_another_application_writes(pair: Machines) -> None:
    writer = service("echo new >/out/page", volumes=["/srv/pages:/out"], **{"x-faering": {"machines": "m2"}})
    with Application(pair, "author", {"writer": writer}) as author, Application(pair, "reader", {"web": service(volumes=["/srv/pages:/in:ro"])}) as app:
        author.deploy()
        pair.write("m1", "/srv/pages/page", "old")
        app.deploy()
        assert app.sh("web", "cat /in/page") == "new"


def reads(app: Application, text: str) -> None:
    """The container may still be starting, or be paused for its first copy."""
    wait_for(f"it reads {text}", lambda: app.sh("web", "cat /state") == text)


@pytest.mark.parametrize("name", ["state.js", "state.json"])
def test_a_writable_file_is_copied_and_may_be_replaced(pair: Machines, name: str) -> None:
    path = f"/srv/single/{name}"
    pair.write("m1", path, "red")
    with Application(pair, "single", {"web": service(volumes=[f"{path}:/state"])}) as app:
        app.deploy("--copy-every", "1h")
        starts = app.starts()
        pair.sh("m1", f"sed -i s/red/blue/ {path}")
        pair.sh("m1", f"faering volume copy {path}")  # it looks for the mark
        copy = volumes(pair)[path]["copy"]["id"]
        assert app.starts() == starts and volumes(pair)[path]["state"] == "ready"
        pair.sh("m1", f"faering volume move {path} m2 --yes")
        reads(app, "blue")
        pair.sh("m2", f"mv {path} {path}~; echo green >{path}")
        app.app("restart")
        reads(app, "green")
        pair.sh("m1", f"faering volume rewind {path} --to {copy} --yes")
        reads(app, "blue")
        pair.sh("m2", f"rm {path}")
        wait_for("a file that is deleted is missing", lambda: volumes(pair)[path]["state"] == "missing")


@contextmanager
def share(pair: Machines, machine: str) -> Iterator[str]:
    """sshfs mounts a folder of the same machine as /mnt/nas. Yields the server's process, which SIGSTOP makes hang."""
    pair.write(machine, "/srv/sftp", f"#!/bin/sh\necho $$ >/srv/sftp.pid; exec {SFTP_SERVER}\n")
    pid = pair.sh(machine, """mkdir -p /mnt/nas /srv/export/films /srv/export/work; echo film >/srv/export/films/a; chmod +x /srv/sftp
        test -e /dev/fuse || mknod /dev/fuse c 10 229
        sshfs -o ssh_command=/srv/sftp,allow_other,dir_cache=no nas:/srv/export /mnt/nas </dev/null >/dev/null; cat /srv/sftp.pid""").strip()
    try:
        yield pid
    finally:
        pair.run(machine, "sh", "-c", f"kill -KILL {pid}; umount -l /mnt/nas")


@needs_fuse
def test_a_share_is_recognised_and_one_that_hangs_stops_nothing(pair: Machines) -> None:
    with share(pair, "m2") as server, Application(pair, "nas", {"web": service(volumes=["/mnt/nas/films:/films:ro", "/mnt/nas/work:/work"])}) as app:
        assert "/mnt/nas/work is a network share (fuse.sshfs), and web writes to it" in refusal(app.try_deploy())
        app.services["web"]["x-faering"] = {"shared": "/mnt/nas/work"}
        assert "/mnt/nas/work is a network share (fuse.sshfs). web runs only where that is mounted (now on m2)" in app.deploy()
        starts = app.starts()

        pair.sh("m2", f"kill -STOP {server}")
        try:
            pair.write("m1", "/root/tied.service", "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume=/mnt/nas/other\n")
            pair.sh("m1", "faering fleet start --no-block /root/tied.service")
            wait_for("the volume has no answer", lambda: "does not answer" in volumes(pair).get("/mnt/nas/other", {}).get("why", ""))
            said = app.deploy()
            assert "unchanged" in said
            with Application(pair, "second", {"web": service(volumes=["/mnt/nas/films:/films:ro"])}) as second:
                assert "on m2, /mnt/nas/films cannot be read, or its machine or server does not answer" in refusal(second.try_deploy())
            assert runs_on(app) == ["m2"] and app.starts() == starts
        finally:
            pair.sh("m2", f"kill -CONT {server}")
            pair.sh("m1", "faering fleet destroy tied.service")


def boot_fleet(pair: Machines, name: str, release: bool) -> None:
    """With the fleet of 0.3.0, or with the tested one."""
    drop_in = "/etc/systemd/system/faering-fleet.service.d/release.conf"
    pair.write(name, drop_in, "[Service]\nExecStart=\nExecStart=/var/release/faering-fleet\n" if release else "")
    pair.pull_plug(name)
    pair.up(name)
    wait_for("it is back", lambda: pair.sh(name, "fleetctl list-machines --no-legend").count("\n") == 2)


@pytest.mark.full
def test_paths_over_an_upgrade_from_0_3_0_and_a_fall_back(tmp_path_factory: pytest.TempPathFactory) -> None:
    release = build_release("2f994627")
    with Machines(tmp_path_factory.mktemp("release"), 2) as pair:
        for name in prepare(pair).names:
            pair.sh(name, "mkdir /var/release")
            for program in ("cli/faering", "fleet/faering-fleet", "supervisor/embedded/shim/faering-unit-shim", "copier/faering-copy"):
                shutil.copy(release / "src" / program, f"/proc/{pair.status()[name]['pid']}/root/var/release")
        pair.sh("m1", "mkdir -p /srv/films /srv/conf /srv/music; touch /srv/films/a /srv/conf/a.yml /srv/music/a")
        old = Application(pair, "old", {"web": service(volumes=["/srv/films:/films:ro", "/srv/conf/a.yml:/a.yml:ro"])})
        old.command()
        pair.sh("m1", f"cd {old.folder}; /var/release/faering deploy --yes --copy-every 1h")
        starts = old.starts()
        assert "unchanged" in old.deploy() and old.starts() == starts
        old.services["web"]["environment"] = {"MODE": "new"}
        old.deploy()
        assert {name: (row["users"], row["copyEverySec"]) for name, row in volumes(pair).items()} == {
            path: (["old-web@1.service"], 3600) for path in ("/srv/films", "/srv/conf")}

        new = Application(pair, "new", {"web": service(volumes=["/srv/music:/music:ro"])})
        new.deploy()
        for name in pair.names:  # first beside a newer engine, then under an older one
            boot_fleet(pair, name, release=True)
            wait_for("all else works", lambda: runs_on(old) == ["m1"], seconds=60)
            wait_for("it waits", lambda: not new.places() and not runs_on(new), seconds=60)
            assert "new.web" not in pair.sh("m1", "docker ps") + pair.sh("m2", "docker ps")
        boot_fleet(pair, "m1", release=False)
        wait_for("it runs again", lambda: runs_on(new) == ["m1"], seconds=60)


def test_a_relative_path_that_has_changed_since_a_removal_gets_a_warning(pair: Machines) -> None:
    with Application(pair, "notes", {"web": service(volumes=["./data:/data"], **{"x-faering": {"machines": "m2"}})}) as app:
        assert "earlier deploy" not in app.deploy()
        app.sh("web", "echo kept >/data/note")
        app.app("remove", "--yes")
        app.services["web"]["volumes"] = ["../data:/data"]
        assert "notes.folder has data of an earlier deploy, but none for ../data" in app.deploy("--dry-run")
        app.services["web"]["volumes"] = ["./data:/data"]
        assert "earlier deploy" not in app.deploy()
        assert app.sh("web", "cat /data/note") == "kept"
