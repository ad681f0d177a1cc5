"""Off-site saving to real REST, sftp and S3 servers, with the restic of this computer and that of Debian 13."""
import json
from collections.abc import Iterator

import pytest
from applications import Application, edition, kill_at, mark_as_preview, prepare, service
from fleets import wait_for
from machines import Machines
from receivers import alerts
from repositories import FILES, PASSWORD, RESTIC, SECONDS, Site, saving

PHOTOS = "/srv/photos"
COPIES = "/var/lib/faering/fleet/copies"
SCRATCH = f"{COPIES}/.verify"
FILL = f"""mkdir -p {PHOTOS}/old/empty; cd {PHOTOS}; head -c 2M /dev/urandom >one; ln one twin; ln -s /etc/passwd link; ln -P link twin-link; mkfifo pipe
truncate -s 1M sparse; echo text >'old/a, b*'; chown 70:71 one; chmod 2750 one
python3 -c "import os, socket; os.setxattr('one', 'user.a', b'1'); socket.socket(socket.AF_UNIX).bind('socket')" """


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("offsite"), 1) as machines:
        prepare(machines)
        machines.write("m1", "/root/photos.service", f"[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume={PHOTOS}\nCopyEvery=1d\n")
        machines.sh("m1", f"{FILL}; faering fleet start /root/photos.service")
        wait_for("a copy is made", lambda: "schedule" in machines.sh("m1", f"faering volume copies {PHOTOS}"))
        with Application(machines, "shop", {"web": service()}) as shop:
            shop.deploy()
            yield machines


def offsite_alerts(site: Site) -> set[str]:
    return {name for name in alerts(site.sh("curl -sf --unix-socket /run/faering/fleet.sock http://fleet/metrics")) if "Offsite" in name}


def add_old_backups(site: Site, days: int = 0) -> None:
    """The repository then has snapshots to remove. `days` later ones show that so many days have really passed."""
    (cluster,) = {one["cluster"] for one in site.snapshots("backup")}
    later = " ".join(str(4000 + 86400 * day) for day in range(1, days + 1))
    site.sh(f"for at in 1000 2000 3000 4000 {later}; do {RESTIC} backup -q --host {cluster} --tag faering,kind=backup,at=$at phrase; done")
    site.offsite("set", "offsite.env")  # the cluster forgets when it has last pruned


# ---- append-only repositories and pruning ----

@pytest.mark.variant
@pytest.mark.parametrize("server, debian", [("append-only", 13), ("rclone-append-only", 12)])
def test_an_append_only_repository_gives_no_alarm_and_is_pruned_from_elsewhere(machines: Machines, server: str, debian: int) -> None:
    with saving(machines, server, debian) as site:
        add_old_backups(site, days=7)
        assert "is append-only" in site.offsite("run") and "is append-only" in site.sh("faering status")
        assert site.problems() == [] and site.snapshots("backup")[-1]["at"] == 1000

        recent = [one for one in site.snapshots("backup") if one["at"] > 4000]
        machines.write("m1", "/root/admin.env", f"RESTIC_REPOSITORY={FILES}\nRESTIC_PASSWORD={PASSWORD}\n")
        assert "--keep" in site.offsite("prune", "--env-file", "admin.env", code=2)
        assert "--yes" in site.offsite("prune", "--env-file", "admin.env", "--keep", "7d", code=1)
        if debian == 13:
            assert "refuses" in site.offsite("prune", "--env-file", "offsite.env", "--keep", "7d", "--yes", code=1)
        assert "Pruned" in site.offsite("prune", "--env-file", "admin.env", "--keep", "7d", "--yes")
        left = site.snapshots("backup")
        assert left[:len(recent)] == recent and left[-1]["at"] > 1000
        site.offsite("run")
        site.sh(f"{RESTIC} check --read-data")


def test_an_incomplete_snapshot_that_cannot_be_removed_is_never_restored(machines: Machines) -> None:
    with saving(machines, "append-only", 13) as site:
        (whole,) = site.snapshots("copy")
        site.sh(f"faering volume copy {PHOTOS}")
        # That is how restic ends when it could not read a file.
        with site.wrapped('case "$*" in *kind=copy*) /root/restic "$@" --exclude one; exit 3; esac'):
            assert "cannot save the copy" in site.offsite("run", code=1)
        assert site.snapshots("copy") == [whole] and len(site.snapshots("incomplete")) == 1
        site.offsite("run")
        assert len(site.snapshots("copy")) == 2
        assert "/data/:srv:photos/one" in site.sh(f"{RESTIC} ls {site.snapshots('copy')[0]['id']}")


def test_a_failed_prune_and_a_failed_save_are_told_apart(machines: Machines) -> None:
    with saving(machines, "rest", 13) as site:
        with site.wrapped('test "$2" != prune || { echo stuck >&2; exit 1; }'):
            add_old_backups(site)
            assert "The last off-site run was" in site.offsite("run", code=1)
        assert site.problems() == ["Old off-site snapshots are not removed: restic failed with 1: stuck."]
        assert offsite_alerts(site) == {"OffsiteNotPruned"}
        with site.wrapped('test "$2" != backup || { echo no room >&2; exit 1; }'):
            site.offsite("run", code=1)
        saving_problem, pruning_problem = site.problems()
        assert "no room" in saving_problem and "stuck" in pruning_problem
        assert offsite_alerts(site) == {"OffsiteNotPruned", "OffsiteOverdue"}
        site.offsite("run")
        assert site.problems() == []


@pytest.mark.variant
def test_a_refusal_that_is_not_recognised_names_the_option(machines: Machines) -> None:
    with saving(machines, "rest", 13) as site:
        # That is how restic 0.18 ends when it has removed nothing.
        with site.wrapped('test "$2" != forget || { echo operation not permitted >&2; exit 0; }'):
            add_old_backups(site)
            said = site.offsite("run", code=1)
            assert "has left the snapshot" in said and "not permitted" in said and "--append-only yes" in said
            site.offsite("set", "offsite.env", "--append-only", "yes")
        site.offsite("set", "offsite.env")
        assert "is append-only" in site.offsite("run") and site.snapshots("backup")[-1]["at"] == 1000


@pytest.mark.variant
def test_a_run_waits_while_another_computer_has_the_repository(machines: Machines) -> None:
    with saving(machines, "rest", 13) as site:
        # It takes the lock, and stalls at the first index, which is a pipe.
        index = f"{FILES}/index/{'0' * 64}"
        site.sh(f"mkfifo {index}; {RESTIC} check >/dev/null 2>&1 </dev/null & echo $! >other.pid")
        try:
            wait_for("it has the lock", lambda: site.sh(f"ls {FILES}/locks | grep -v tmp"))
            assert "waits, because the repository is locked" in site.offsite("run", code=1)
            assert site.problems() == [] and not offsite_alerts(site)
        finally:
            site.sh(f"kill -KILL $(cat other.pid); rm {index}")
        site.offsite("run")


def flip_bit(site: Site, blob: str) -> str:
    """Damages the blob in the repository, or mends it again. Returns the name of its pack."""
    indexes = [json.loads(site.sh(f"{RESTIC} --no-lock cat index {name}")) for name in site.sh(f"ls {FILES}/index").split()]
    ((name, offset),) = {(pack["id"], one["offset"]) for index in indexes for pack in index["packs"] for one in pack["blobs"] if one["id"] == blob}
    site.sh(f"""python3 -c "file = open('{FILES}/data/{name[:2]}/{name}', 'r+b'); file.seek({offset}); old = file.read(1)[0]
file.seek({offset}); file.write(bytes([old ^ 1]))" """)
    return name


@pytest.mark.parametrize("debian", [12, 13])
def test_a_restore_notices_a_directory_that_cannot_be_read(machines: Machines, debian: int) -> None:
    with saving(machines, "rest", debian) as site:
        tree = json.loads(site.sh(f"{RESTIC} cat snapshot {site.snapshots('copy')[0]['id']}"))["tree"]
        for name in ("data", ":srv:photos", "old"):
            (tree,) = [node["subtree"] for node in json.loads(site.sh(f"{RESTIC} cat blob {tree}"))["nodes"] if node["name"] == name]
        flip_bit(site, tree)
        assert "cannot be read from the repository" in site.offsite("restore", PHOTOS, code=1)


# ---- proofs ----

def blob_of(site: Site, name: str) -> str:
    """That of a small file."""
    return site.sh(f"sha256sum '{PHOTOS}/{name}'").split()[0]


def restart_service(site: Site) -> None:
    before = site.sh("pgrep -f '[o]ffsite run --serve'")
    site.sh(f"kill -KILL {before}")
    wait_for("the service runs again", lambda: site.sh("pgrep -f '[o]ffsite run --serve'") != before)


@pytest.mark.variant
@pytest.mark.parametrize("server, debian", [("append-only", 13), ("sftp", 12), ("s3", 13)])
def test_checks_come_to_each_part_and_damage_lasts_until_it_is_repaired(machines: Machines, server: str, debian: int) -> None:
    with saving(machines, server, debian, "--check-parts", "2") as site:
        assert "The last off-site proof was" in site.sh("faering status") and site.show()["cluster"]["check"]["part"] == 1
        restart_service(site)
        assert "part 2 of 2" in site.offsite("check")

        assert "has passed" in site.offsite("verify") and "ago: a trial restore" in site.sh("faering status")

        blob = blob_of(site, "old/a, b*")
        if int(flip_bit(site, blob)[:2], 16) % 2:
            assert "part 1 of 2" in site.offsite("check")
        proven = site.show()["provenAt"]
        assert "is damaged" in site.offsite("check", code=1) and site.show()["provenAt"] == proven
        site.offsite("set", "offsite.env", "--check-parts", "3")
        assert "is damaged" in site.problems()[0] and "is damaged" in site.offsite("run", code=1)
        assert offsite_alerts(site) == {"OffsiteNotProven"}

        assert "A trial restore from the off-site repository has failed" in site.offsite("verify", code=1)

        flip_bit(site, blob)
        assert "of 2 of the data" in site.offsite("check", code=1) and [text[:15] for text in site.problems()] == ["A trial restore"]
        site.offsite("verify")
        assert site.problems() == []
        site.sh(f"test ! -e {SCRATCH}")


def test_a_check_that_cannot_run_is_neither_damage_nor_a_proof(machines: Machines) -> None:
    with saving(machines, "sftp", 12) as site:
        proven = site.show()["provenAt"]
        with site.wrapped('test "$2" != check || kill $(cat /root/server.pid)'):
            assert "could not run" in site.offsite("check", code=1)
        assert site.show()["provenAt"] == proven and site.problems() == []
        site.start_server()
        # So it goes when another computer prunes meanwhile.
        with site.wrapped('case "$*" in *check*--no-lock) echo pack is missing >&2; exit 1; esac'):
            assert "part 2 of 30" in site.offsite("check")


@pytest.mark.variant
def test_checks_run_on_their_schedule(machines: Machines) -> None:
    with saving(machines, "rest", 13, "--check-every", "1min") as site:
        for bad in (("--check-parts", "0"), ("--check-parts", "257"), ("--check-every", "5"), ("--append-only", "1")):
            assert "expected" in site.offsite("set", "offsite.env", *bad, code=2)
        first = site.show()
        wait_for("the next check has passed", lambda: site.show()["cluster"]["check"]["part"] == 2, seconds=SECONDS)
        assert site.show()["provenAt"] >= first["provenAt"] + 60 and site.show()["cluster"]["time"] == first["cluster"]["time"]


def test_a_trial_restore_finds_each_difference_from_the_copy(machines: Machines) -> None:
    with saving(machines, "rest", 13) as site:
        (snapshot,) = site.snapshots("copy")
        original = f"{COPIES}/{snapshot['copy']}/data/:srv:photos"
        # Each change is made to what restic has restored, and leaves the times as they were.
        for change, name in (("printf text | dd of=sparse conv=notrunc", "sparse"), ("chown 1 one", "one"), ("rmdir old/empty", "old/empty"),
                             ("ln -sfn /etc/group link", "link"), ("touch more", "more")):
            times = f"for name in . old sparse; do touch -r {original}/$name $name; done"
            with site.wrapped(f'case "$*" in *restore*{snapshot["id"]}*) /root/restic "$@"; cd data/*; {change}; {times}; exit; esac'):
                said = site.offsite("verify", code=1)
            assert f"of {PHOTOS}: it differs from the copy {snapshot['copy']}" in said and f":srv:photos/{name}" in said, said
        assert "it differs" in site.offsite("run", code=1) and offsite_alerts(site) == {"OffsiteNotProven"}
        site.offsite("verify")
        assert not offsite_alerts(site)


def test_a_trial_restore_opens_the_backup_and_the_images(machines: Machines) -> None:
    with saving(machines, "rest", 13) as site:
        for file, change, wanted in (("cluster.backup", "truncate -s -1 $file", "of the cluster's backup"),
                                     ("images.tar", "printf altered | dd bs=1 seek=100000 conv=notrunc of=$file", "has the digest"),
                                     ("images.tar", "sed -i s/app:shop/app:ship/g $file", "other images"),
                                     ("images.tar", "truncate -s 100000 $file", "cannot be read")):
            with site.wrapped(f'file={file}; test "$2 $3" != "restore --quiet" || {{ /root/restic "$@"; test ! -e $file || {change}; exit; }}'):
                assert wanted in site.offsite("verify", code=1)
            assert wanted in site.problems()[0]


def test_a_trial_restore_leaves_the_disk_as_it_was(machines: Machines) -> None:
    def stalls() -> bool:
        return machines.run("m1", "test", "-e", f"{SCRATCH}/stalled").returncode == 0

    stall = 'test "$2 $3" != "restore --quiet" || { touch stalled; exec sleep 1d; }'
    with saving(machines, "rest", 13) as site:
        site.sh(f"mkdir -p /root/small; mount -t tmpfs -o size=40M small /root/small; cp -a {COPIES}/. /root/small; mount --bind /root/small {COPIES}")
        try:
            with site.wrapped('test "$2" != stats || { echo \'{"total_size":30000000,"total_file_count":1}\'; exit; }'):
                assert "has no room for its" in site.offsite("verify", code=1)
            with site.wrapped('test "$2 $3" != "restore --quiet" || { fallocate -l 30M ballast; exec sleep 1d; }'):
                assert "has no room beside its reserve" in site.offsite("verify", code=1)
            site.sh(f"test ! -e {SCRATCH}")
        finally:
            site.sh(f"umount -l {COPIES} /root/small")
        assert site.problems() == [] and "ago: a check" in site.offsite("show")

        with site.wrapped(stall):
            site.sh("faering offsite verify >verify.log 2>&1 &")
            wait_for("it restores", stalls)
        restart_service(site)
        wait_for("the trial is made again", lambda: "has passed" in site.sh("cat verify.log"), seconds=SECONDS)
        site.sh(f"test ! -e {SCRATCH}")

        with site.wrapped(stall):
            site.sh("faering offsite verify >verify.log 2>&1 &")
            wait_for("it restores", stalls)
            site.offsite("off", "--yes")
            wait_for("the scratch place is gone", lambda: machines.run("m1", "test", "-e", SCRATCH).returncode == 1)


def test_the_images_of_earlier_versions_come_back(machines: Machines) -> None:
    def tags() -> list[str]:
        return sorted(tag for tag in machines.sh("m1", "docker images --format '{{.Repository}}:{{.Tag}}'").split() if ":diary." in tag)

    built = {name: value for name, value in service().items() if name != "image"}
    with saving(machines, "rest", 13) as site, Application(machines, "diary", {"web": built}) as diary:
        for edition in (1, 2, 3):
            built["build"] = {"dockerfile_inline": f"FROM bb\nENV EDITION={edition}"}
            diary.deploy()
            if edition == 1:
                (lost,) = tags()
        site.sh(f"docker rmi -f {lost}")
        kept = tags()
        site.offsite("verify")
        site.sh(f"faering app stop diary; docker rmi -f {' '.join(kept)}")
        said = site.offsite("restore")
        assert "Restored 2 built images" in said and f"lacks the image {lost}. Only a rollback" in said and tags() == kept


def test_the_image_of_an_unfinished_deploy_comes_back(machines: Machines) -> None:
    def tags() -> set[str]:
        return {tag for tag in machines.sh("m1", "docker images --format '{{.Repository}}:{{.Tag}}'").split() if ":halfway." in tag}

    gate = {"image": "bb", "init": True, "command": "true"}
    web = {name: value for name, value in service().items() if name != "image"}
    web |= {"build": ".", "depends_on": {"gate": {"condition": "service_completed_successfully"}}}
    with saving(machines, "rest", 13) as site, Application(machines, "halfway", {"gate": gate, "web": web}) as app:
        edition(app, "first").deploy()
        before = tags()
        gate["command"] = "sh -c 'echo waiting; until test -e /tmp/open; do sleep 0.1; done'"
        kill_at(machines, edition(app, "second").command(), "to change", "INT", (app, "waiting")).communicate()
        pending = " ".join(tags() - before)
        # A backup that is made after the images would have versions whose images are not among them.
        with site.wrapped('case "$*" in *images.tar*) test -s /var/lib/faering/offsite/work/cluster.backup || exit 1;; esac'):
            site.offsite("run")
        site.sh(f"docker rmi -f {pending}")
        failed = machines.run("m1", "faering", "app", "resume", "halfway", "--yes")
        assert failed.returncode == 1 and '"faering app rollback halfway" goes back to version 1' in failed.stderr, failed
        assert "Restored 1 built image" in site.offsite("restore")
        app.sh("gate", "touch /tmp/open")
        app.app("resume", "--yes")
        assert app.sh("web", "cat /edition") == "second"


@pytest.mark.variant
def test_a_preview_that_has_lost_its_image_fails_no_run(machines: Machines) -> None:
    """That happens when a preview ends during a run."""
    built = {name: value for name, value in service().items() if name != "image"} | {"build": {"dockerfile_inline": "FROM bb\nENV BRANCH=1"}}
    with saving(machines, "rest", 13) as site, Application(machines, "pr-1", {"web": built}) as preview:
        preview.deploy()
        mark_as_preview(preview, expires=1 << 40)
        site.sh("faering app stop pr-1; docker rmi -f $(docker images --format '{{.Repository}}:{{.Tag}}' | grep :pr-1.)")
        assert "pr-1" not in site.offsite("verify")
