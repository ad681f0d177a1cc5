"""The way from sshd to the command of a deploy key, on one host. test_deploy_gate_voters.py has what needs several."""
import bz2
import contextlib
import io
import json
import lzma
import os
import subprocess
import tarfile
import time
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import CHECK, Application, service
from deploy_keys import DROP_IN, USER, Key, archive, keyed_machines, link, needs_sshd, read_until
from host_machines import HostMachines
from hosts import Host
from waiting import wait_until

pytestmark = needs_sshd

SESSIONS = "faering-gate@*"
RESTART_SSHD = "systemctl reset-failed ssh; systemctl restart ssh"  # without the reset, systemd allows five starts in ten seconds
MEBIBYTE = 1 << 20


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("gate")) as machines:
        yield machines


def test_a_key_deploys_reads_and_is_removed(one):
    web = service("cat /built /www/*; stat -c 'owner %u:%g %a' /data/seed", build=".", volumes=["./www:/www:ro", "./data:/data"])
    del web["image"]
    files = {"Dockerfile": "FROM bb\nCOPY grüße /built\nCOPY far /far/\n", "grüße": "built\n", "far/away": link("/etc/passwd"), "www/index": "first\n",
             "data/seed": "x"}
    with Application(one, "shop", {"web": web}) as app:
        one.sh("m1", "mkdir -p /srv/shop/far; ln -s /etc/passwd /srv/shop/far/away")
        for name in ("Dockerfile", "grüße", "www/index", "data/seed"):
            app.write(name, files[name])
        app.deploy()
        files["compose.yaml"] = json.dumps(app.file)
        key, starts = Key(one, "ci"), app.starts()
        said = key.allow("shop", "--image", "bb")
        assert f"git archive HEAD | ssh faering-deploy@{one.address('m1')} deploy shop" in said

        key.ok("deploy shop", archive(files))
        assert app.starts() == starts
        key.ok("deploy shop", archive({**files, "www/index": "second\n", "data/seed": "y"}, "gz"))
        assert all(text in key.ok("logs shop") for text in ("built", "second", "owner 0:0 644"))
        assert "key:ci" in key.ok("versions shop")
        assert key.run("ps other").returncode == 1 and key.run("sh").returncode == 2

        key.disallow("shop")
        assert "Permission denied (publickey)" in key.run("ps shop").stderr


class Site:
    """An application that root has deployed, and its key."""

    def __init__(self, app: Application, key: Key, host: Host):
        self.app, self.key, self.host = app, key, host

    def files(self, script: str = "echo hello; touch /tmp/well", **keys: object) -> dict:
        return {"compose.yaml": json.dumps({"services": {"web": {**self.app.services["web"], **service(script), **keys}}}), "www/index": "page\n"}

    def held(self) -> bytes:
        """An archive whose service becomes healthy only after release()."""
        return archive(self.files("echo held", healthcheck={**CHECK, "start_period": "200s"}))

    def release(self) -> None:
        command = ["docker", "exec", "site.web.1", "sh", "-c", "test ! -e /tmp/well && >/tmp/well"]
        wait_until("the new container runs", lambda: self.host.run(*command).returncode == 0)

    def versions(self) -> int:
        return len(json.loads(self.app.app("versions", "--json")))

    def wait_idle(self) -> None:
        """Until no session runs, and none has left anything."""
        wait_until("the sessions have ended", lambda: not self.host.ok("systemctl", "list-units", "--all", "--plain", "--no-legend", SESSIONS))
        wait_until("their files are gone", lambda: not list(self.host.path("/var/tmp").glob("*faering-gate*")))

    def confined(self) -> Path:
        """The folder in /proc of the first confined process."""
        def find() -> list[str]:
            return self.host.run("pgrep", "--oldest", "--uid", USER, "--full", "faering-gate serve").stdout.split()
        return self.host.path(f"/proc/{wait_until('a command runs', find)[0]}")

    def journal(self) -> str:
        self.host.run("journalctl", "--sync")
        return self.host.ok("journalctl", "--identifier", "faering-gate", "--output", "cat")


@pytest.fixture(name="site")
def site_fixture(one: HostMachines) -> Iterator[Site]:
    with Application(one, "site", {"web": service("echo hello; touch /tmp/well", volumes=["./www:/www:ro"])}) as app:
        app.write("www/index", "page\n")
        app.deploy()
        site = Site(app, Key(one, "ci"), one.hosts["m1"])
        site.key.allow("site")
        yield site
        site.wait_idle()


# ---- the user and sshd ----

def test_the_user_has_no_shell_no_terminal_and_no_forwarding(site):
    key, host = site.key, site.host
    assert host.ok("id", "-Gn", USER).split() == [USER] and host.ok("getent", "shadow", USER).split(":")[1] in ("!*", "*")
    assert "gives no shell" in key.ok("")
    assert "PTY allocation request failed" in key.run("ps site", b"", "-tt").stderr
    assert "stdio forwarding failed" in key.run("", b"", "-W", "127.0.0.1:22").stderr
    for remote in ("127.0.0.1:2222:127.0.0.1:22", "/tmp/forwarded:127.0.0.1:22"):
        assert "forwarding failed" in key.run("ps site", b"", "-oExitOnForwardFailure=yes", "-R", remote).stderr
    target = f"{USER}@{host.address}"
    for command in (["sftp", *key.options(), target], ["scp", *key.options(), "/etc/hostname", f"{target}:/tmp/copied"],
                    ["scp", "-O", *key.options(), "/etc/hostname", f"{target}:/tmp/copied"]):
        assert subprocess.run(key.hosts.inside(*command), input=b"ls", capture_output=True, timeout=60, check=False).returncode != 0
    assert not host.path("/tmp/copied").exists()
    assert "Permission denied" in key.run("id", user="root").stderr
    assert "has no shell" in host.run("runuser", "-u", USER, "--", host.ok("getent", "passwd", USER).split(":")[-1].strip(), "-c", "id").stderr
    assert host.ok("stat", "-c", "%U %a", "/run/faering/gate.sock") == f"{USER} 600\n"


@contextlib.contextmanager
def sshd_settings(host: Host, text: str) -> Iterator[None]:
    """sshd has this as its sshd_config, where {} stands for Debian's, and has not had our drop-in yet."""
    before = host.read("/etc/ssh/sshd_config")
    host.sh(f"systemctl stop faering-gate-open faering-gate.socket; rm -f {DROP_IN}; {RESTART_SSHD}")
    host.write("/etc/ssh/sshd_config", text.format(before))
    try:
        yield
    finally:
        host.write("/etc/ssh/sshd_config", before)
        host.sh(RESTART_SSHD)


def test_settings_that_are_in_the_way_are_named_and_left_alone(site):
    for text, said in (("Nonsense yes\n{}", "broken already, and were left alone"),
                       ("UsePAM yes\n", 'Put "Include /etc/ssh/sshd_config.d/*.conf" at the top'),
                       ("Match User faering-*\nPermitTTY yes\nMatch all\n{}", 'would not take "PermitTTY no"'),
                       ("AllowUsers root core\n{}", "AllowUsers locks faering-deploy out"),
                       ("AllowGroups sudo\n{}", "AllowGroups locks"),
                       ("DenyUsers faering-*\n{}", "DenyUsers locks")):
        with sshd_settings(site.host, text):
            reloads = site.host.journal("ssh", 10000).count("SIGHUP")
            done = site.key.try_allow("site")
            assert done.returncode == 1 and "m1 does not admit the key" in done.stderr and said in done.stderr, done.stderr
            assert not site.host.path(DROP_IN).exists() and site.host.journal("ssh", 10000).count("SIGHUP") == reloads
            assert not site.host.is_active("faering-gate.socket")
    site.key.allow("site")
    site.key.ok("ps site")


def test_a_key_works_at_once_although_sshd_is_slow_to_reload(site):
    """As in Debian's unit, the reload is over for systemd before sshd has acted on the signal."""
    slow = "/etc/systemd/system/ssh.service.d/slow.conf"
    site.host.write(slow, '[Service]\nExecReload=\nExecReload=setsid -f sh -c "sleep 2; kill -HUP $MAINPID"\n')
    try:
        site.host.ok("systemctl", "daemon-reload")
        with sshd_settings(site.host, "{}"):
            site.key.allow("site")
            site.key.ok("ps site")
    finally:
        site.host.sh(f"rm {slow}; systemctl daemon-reload")


def test_status_names_a_voter_that_admits_no_keys(site, one):
    def status() -> str:
        return one.run("m1", "faering", "status").stdout

    with sshd_settings(site.host, "AllowUsers root core\n{}"):
        assert site.key.try_allow("site").returncode == 1
        assert "m1 admits no deploy keys" in status()
        site.key.disallow("site")
        assert "deploy keys" not in status()
    site.key.allow("site")
    assert "deploy keys" not in status()


def test_a_user_that_somebody_has_changed_is_refused(site):
    shell = site.host.ok("getent", "passwd", USER).split(":")[-1].strip()
    for change, back, said in (("--shell /bin/sh", f"--shell {shell}", "has another shell"), ("--groups faering", "--groups ''", "is in the group faering")):
        site.host.sh(f"usermod {change} {USER}")
        done = site.key.try_allow("site")
        site.host.sh(f"usermod {back} {USER}")
        assert done.returncode == 1 and said in done.stderr and not site.host.is_active("faering-gate.socket"), done.stderr


def test_global_settings_hold_for_the_others_and_not_for_deploy_keys(site, one):
    person, host = Key(one, "person"), site.host
    host.write("/etc/ssh/everybody", person.public)
    settings = "UsePAM no\nAuthorizedKeysFile /etc/ssh/everybody\nTrustedUserCAKeys /etc/ssh/everybody\nForceCommand echo forced\nFingerprintHash md5\n" \
               "AllowUsers someone faering-deploy@10.*\n{}"
    host.sh("useradd -p '*' someone")
    with sshd_settings(host, settings):
        before = host.sh("sshd -T -C user=someone")
        site.key.allow("site")
        assert host.sh("sshd -T -C user=someone") == before and person.run("id", user="someone").stdout == "forced\n"
        assert "running" in site.key.ok("ps site")
        assert "Permission denied (publickey)" in person.run(f"{'0' * 64}").stderr
        subprocess.run(person.hosts.inside("ssh-keygen", "-q", "-s", str(person.private), "-I", "x", "-n", USER, f"{person.private}.pub"), check=True)
        assert "Permission denied (publickey)" in person.run("ps site").stderr
    host.sh("userdel someone")


@pytest.mark.parametrize("unit", ["ssh.service", "ssh.socket"])
def test_sessions_outlive_the_reload(site, one, unit):
    person, host = Key(one, "person"), site.host
    host.write("/root/.ssh/authorized_keys", person.public)
    with sshd_settings(host, "{}"):
        host.sh(f"systemctl stop ssh.service; systemctl start {unit}")
        with subprocess.Popen(person.command("echo here; cat", user="root"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
            assert session.stdout.readline() == "here\n"
            site.key.allow("site")
            site.key.ok("ps site")
            assert session.communicate("still")[0] == "still"
        host.sh("systemctl stop ssh.socket ssh.service; systemctl start ssh.service; rm /root/.ssh/authorized_keys")


def test_sshd_and_other_logins_do_not_need_the_gate(site, one):
    """A fall-back to 0.3.0 takes the program away, and leaves the drop-in."""
    person, host = Key(one, "person"), site.host
    program = host.ok("getent", "passwd", USER).split(":")[-1].strip()
    host.write("/root/.ssh/authorized_keys", person.public)
    host.sh(f"mv {program} /root/gate; systemctl restart ssh")
    try:
        assert person.run("echo in", user="root").stdout == "in\n"
        assert "Permission denied" in site.key.run("ps site").stderr
    finally:
        host.sh(f"mv /root/gate {program}; rm /root/.ssh/authorized_keys")
    site.key.ok("ps site")


# ---- removal ----

def test_removal_ends_open_logs_and_shared_connections(site):
    key = site.key
    shared = f"-oControlPath=/run/shared-{os.getpid()}"
    with key.start("", "-N", "-M", shared), key.start("logs site -f") as logs:
        read_until(logs, "hello")
        wait_until("the connection is shared", lambda: key.run("", b"", "-O", "check", shared).returncode == 0)
        assert key.run("ps site", b"", shared).returncode == 0
        key.disallow("site")
        removed = time.monotonic()
        read_until(logs, "this key has been removed")
        assert logs.wait() == 1 and time.monotonic() - removed < 10  # it takes a second on an idle machine
        done = key.run("ps site", b"", shared)
        assert done.returncode == 1 and "has been removed" in done.stderr and not done.stdout


def test_strangers_never_reach_the_socket(site, one):
    stranger, before = Key(one, "stranger"), site.host.show("faering-gate.socket", "NAccepted")
    for _ in range(5):
        assert "Permission denied (publickey)" in stranger.run("ps site").stderr
    assert site.host.show("faering-gate.socket", "NAccepted") == before
    site.key.ok("ps site")


# ---- the privilege boundary ----

def status_of(process: Path) -> dict[str, list[str]]:
    return {name: value.split() for name, value in (line.split(":", 1) for line in (process / "status").read_text().splitlines())}


def test_the_kernel_confines_the_unpacking_and_the_command(site):
    host = site.host
    uid, group = host.ok("id", "-u", USER).strip(), host.ok("getent", "group", "faering").split(":")[2]

    def check(groups: list[str]) -> Path:
        process = site.confined()
        wait_until("it has its own filter", lambda: int(status_of(process)["Seccomp_filters"][0]) > int(status_of(parent_of(process))["Seccomp_filters"][0]))
        status = status_of(process)
        assert status["Uid"] == [uid] * 4 and status["Groups"] == groups and status["NoNewPrivs"] == ["1"]
        assert {int(status[name][0], 16) for name in ("CapPrm", "CapEff", "CapAmb")} == {0}
        assert (process / "environ").stat().st_uid == 0  # it is not dumpable
        assert (process / "ns/net").readlink() != host.path("/proc/1/ns/net").readlink()
        assert sorted(os.listdir(process / "root")) == ["dev", "project", "run", "tmp"]
        assert os.listdir(process / "root/dev") == ["null"] and os.listdir(process / "root/run/faering") == ["fleet.sock"]
        assert all({"noexec", "nosuid"} <= set(line.split()[3].split(",")) for line in (process / "mounts").read_text().splitlines())
        assert (process / "fd/0").stat().st_rdev == os.stat("/dev/null").st_rdev
        return process

    def parent_of(process: Path) -> Path:
        return process.parent / status_of(process)["PPid"][0]

    with site.key.start("deploy site") as deploy:
        assert not (check([]) / "root/run/faering/fleet.sock").is_socket()
        deploy.stdin.write(site.held())
        deploy.stdin.close()
        read_until(deploy, "replacing")
        process = check([group])
        assert sorted(os.listdir(process / "cwd")) == ["compose.yaml", "www"]
        shell = host.path(f"/proc/{host.ok('pgrep', '--uid', USER, '--full', 'faering-gate -c').strip()}")
        assert not {one.readlink() for one in (shell / "fd").iterdir()} & {one.readlink() for one in (process / "fd").iterdir()}
        assert status_of(shell)["Groups"] == [host.ok("id", "-g", USER).strip()]
        limits = host.ok("systemctl", "show", "--value", "-p", "MemoryMax", "-p", "TasksMax", SESSIONS)
        assert limits.split() == [str(512 * MEBIBYTE), "64"]
        site.release()
        assert deploy.wait() == 0
    assert "key:ci" in host.ok("faering", "events")


def test_a_project_reads_nothing_outside_of_itself(site):
    site.host.write("/etc/outside.env", "WORD=outside\n")
    for files in (site.files(env_file="/etc/outside.env"), site.files(env_file="../etc/outside.env"),
                  {**site.files(env_file="in.env"), "in.env": link("/etc/outside.env")},
                  {**site.files(env_file="etc/outside.env"), "etc": link("/proc/1/root/etc")}):
        assert site.key.run("deploy site", archive(files)).returncode != 0
    site.key.ok("deploy site", archive(site.files("touch /tmp/well", environment=["SEEN=${INVOCATION_ID:-}${SSH_CONNECTION:-}${LANG:-}${PATH:-}"])))
    assert "SEEN=" in site.app.inspect("web.1")["Config"]["Env"]


def test_a_deploy_outlives_an_upgrade_and_finds_the_new_socket_of_fleet(site):
    """An upgrade of the package reloads fleet, and restarts the keeper, which sets the gate up again."""
    def count_lives() -> int:
        return site.host.journal("faering-fleet.service", 10000).count("registered as machine")

    with site.key.start("deploy site") as deploy:
        deploy.stdin.write(site.held())
        deploy.stdin.close()
        read_until(deploy, "replacing")
        wait_until("the new container runs", lambda: "held" in site.app.app("logs"))
        lives = count_lives()
        site.host.sh("systemctl daemon-reload; systemctl restart faering-keeper faering-gate.socket ssh; systemctl reload faering-fleet")
        wait_until("fleet has executed itself again", lambda: count_lives() > lives)
        site.host.sh("systemctl restart faering-fleet")
        site.release()
        read_until(deploy, "site is running")
        assert deploy.wait() == 0


def test_commands_beyond_the_capacity_wait_and_other_keys_go_on(site, one):
    other = Key(one, "other")
    other.allow("site")
    with contextlib.ExitStack() as sessions:
        for _ in range(6):
            read_until(sessions.enter_context(site.key.start("logs site -f")), "hello")
        with site.key.start("deploy site") as silent:
            wait_until("it has the slot for archives", lambda: len(site.host.sh(f"pgrep --uid {USER} --full 'gate serve'").split()) == 7)
            second = sessions.enter_context(site.key.start("deploy site"))
            read_until(second, "a command of key:ci has come earlier")
            ninth = sessions.enter_context(site.key.start("ps site"))
            read_until(ninth, "waiting until one ends")
            other.ok("deploy site", archive(site.files()))
            assert silent.poll() is None and ninth.poll() is None
        second.stdin.write(archive(site.files()))
        second.stdin.close()
        assert (second.wait(), ninth.wait()) == (0, 0)


# ---- a client that goes ----

def test_a_deploy_goes_on_without_its_client_and_logs_do_not(site):
    ended = site.journal().count("key ci, logs site: ended")
    with site.key.start("deploy site --profile hunter2") as deploy, site.key.start("logs site -f") as logs:
        read_until(logs, "hello")
        deploy.stdin.write(site.held())
        deploy.stdin.close()
        read_until(deploy, "replacing")
    wait_until("the logs have ended", lambda: site.journal().count("key ci, logs site: ended") > ended)
    site.release()
    site.wait_idle()
    journal = site.journal()
    assert "key ci, deploy site: site is running on m1" in journal.rpartition("replacing")[2] and journal.endswith("deploy site: ended with exit code 0\n")
    assert "hunter2" not in journal and "logs site: web" not in journal and site.app.states() == {"web.1": "running"}


def test_a_client_that_does_not_read_holds_no_deploy_up(site):
    web = {**site.app.services["web"], "build": "."}
    del web["image"]
    files = {**site.files(), "compose.yaml": json.dumps({"services": {"web": web}}), "Dockerfile": f"FROM bb\nRUN yes {'x' * 999} | head -n 12000\n"}
    site.key.allow("site", "--image", "bb")
    results = site.journal().count("deploy site: ended with exit code 0")
    with site.key.start("deploy site") as deploy:
        deploy.stdin.write(archive(files))
        deploy.stdin.close()
        wait_until("the deploy has ended", lambda: site.journal().count("deploy site: ended with exit code 0") > results)
        assert b"of the output were left out" in deploy.stdout.read() and deploy.wait() == 0


def test_output_and_errors_stay_apart(site):
    done = site.key.run("ps site --json")
    assert json.loads(done.stdout)[0]["service"] == "web" and not done.stderr
    done = site.key.run("logs site nothing")
    assert done.returncode != 0 and not done.stdout and "nothing" in done.stderr
    assert "may have 32768 bytes" in site.key.run("ps " + "x" * 40000).stderr


def test_times_are_local(site):
    site.host.sh("mv /etc/localtime /root; ln -s /usr/share/zoneinfo/Asia/Tokyo /etc/localtime")
    try:
        since = site.host.sh("date --date '1 hour ago' '+%F %T'").strip()
        assert "hello" in site.key.ok(f"logs site --since '{since}'") == site.app.app("logs", "--since", since)
    finally:
        site.host.sh("mv /root/localtime /etc")


def test_a_machine_without_a_time_zone_gets_no_directory_in_its_place(site):
    site.host.sh("mv /etc/localtime /root")
    try:
        site.key.ok("deploy site", archive(site.files(volumes=["./www:/www:ro", "/etc/localtime:/etc/localtime:ro"])))
        assert not site.host.path("/etc/localtime").exists() and "has no /etc/localtime" in site.key.ok("logs site")
        site.host.sh("mkdir /etc/localtime")  # as Docker leaves it
        site.key.ok("ps site")
    finally:
        site.host.sh("rm -df /etc/localtime; mv /root/localtime /etc")


# ---- the archive ----

def entry_of(kind: bytes, **fields: object) -> tarfile.TarInfo:
    entry = tarfile.TarInfo()
    entry.type = kind
    for name, value in fields.items():
        setattr(entry, name, value)
    return entry


def as_other_systems_pack(files: dict, mode: int, attributes: dict[str, str]) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.PAX_FORMAT) as tar:
        for name in (".", "./www"):
            tar.addfile(entry_of(tarfile.DIRTYPE, name=name, mode=mode | 0o111, uid=501, gid=20, pax_headers=attributes))
        for name, text in files.items():
            tar.addfile(entry_of(tarfile.REGTYPE, name=f"./{name}", size=len(text), mode=mode, uid=501, gid=20, pax_headers=attributes),
                        io.BytesIO(text.encode()))
    return packed.getvalue()


def test_each_kind_of_archive_of_an_unchanged_project_changes_nothing(site):
    files, host = site.files(), site.host
    of_macos = {"LIBARCHIVE.xattr.com.apple.provenance": "AQIA", "SCHILY.xattr.com.apple.provenance": "\x01\x02", "SCHILY.fflags": "hidden"}
    host.sh("""cd /srv/site; git init -q; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a
        git archive HEAD >/root/git.tar; git archive --format=tgz HEAD >/root/git.tgz; tar -cf /root/gnu.tar .; rm -rf .git""")
    archives = [*(host.path(f"/root/{name}").read_bytes() for name in ("git.tar", "git.tgz", "gnu.tar")),
                bz2.compress(archive(files)), lzma.compress(archive(files)), as_other_systems_pack(files, 0o666, {}),
                as_other_systems_pack({**files, "www/._index": "\0\5\x16\7", "._www": "\0\5\x16\7"}, 0o644, of_macos)]
    for packed in archives:
        assert "1 service, unchanged" in site.key.ok("deploy site", packed)


def test_private_and_uploaded_files_are_as_from_a_checkout_by_root(site):
    app, host = site.app, site.host
    app.services["web"]["volumes"].append("./large:/large")
    app.write("large/run", "#!/bin/sh")
    host.sh("cd /srv/site; chmod 600 www/index; chmod 755 large/run; head -c 5000000 /dev/urandom >large/bytes")
    app.deploy()

    def pack() -> bytes:
        host.sh("tar -C /srv/site --owner=1000 --group=1000 -cf /root/gnu.tar .")
        return host.path("/root/gnu.tar").read_bytes()

    assert "1 service, unchanged" in site.key.ok("deploy site", pack())
    host.sh("cd /srv/site; cp large/run large/new; chmod 4775 large/new")
    assert "sending" in site.key.ok("deploy site", pack())
    assert app.sh("web", "stat -c %u:%g:%a /www/index /large/new").split() == ["0:0:600", "0:0:755"]
    host.sh("rm -r /srv/site")


def test_bad_archives_are_refused_with_a_reason_and_deploy_nothing(site):
    files, zipped = site.files("echo changed"), io.BytesIO()
    with zipfile.ZipFile(zipped, "w") as packed:
        packed.writestr("compose.yaml", files["compose.yaml"])
    whole = archive(files)
    site.host.sh("cd /root; truncate -s 2G hole; tar -cSf hole.tar hole; truncate -s 600M hole; ln hole twin; tar -cSf twins.tar hole twin; rm hole twin")
    for data, said in ((b"", "git archive HEAD | ssh faering-deploy@MACHINE deploy site"), (zipped.getvalue(), "this is a zip file"),
                       (b"services: {}\n", "not a tar archive"), (whole.rstrip(b"\0"), "incomplete"), (whole[:2048], "incomplete"),
                       (archive(files, "gz")[:-4], "incomplete"),
                       (archive({**files, "www/pipe": entry_of(tarfile.FIFOTYPE)}), '"www/pipe": it is a device or a pipe'),
                       (archive({**files, "disk": entry_of(tarfile.BLKTYPE)}), '"disk": it is a device or a pipe'),
                       (archive({**files, "../tmp/beside": "x"}), "outside the project"),
                       (archive({**files, "out": link("/tmp"), "out/beside": "x"}), "below a symbolic link"),
                       (site.host.path("/root/hole.tar").read_bytes(), "more than 1024 MiB"),
                       (site.host.path("/root/twins.tar").read_bytes(), "more than 1024 MiB"),
                       (bz2.compress(whole) + bz2.compress(bytes(64 * MEBIBYTE)) * 17, "more than 1024 MiB"),
                       (archive({f"{number}/._a": "" for number in range(100001)}, "gz"), "more than 100000 files")):
        done = site.key.run("deploy site", data)
        assert done.returncode == 1 and said in done.stderr, (said, done.stderr)
    assert site.versions() == 1


def test_an_archive_leaves_room_on_the_disk(site):
    site.host.sh("mount -t tmpfs -o size=20m,mode=1777 tmpfs /var/tmp")
    try:
        for compression in ("", "gz"):
            assert "too little room" in site.key.run("deploy site", archive({**site.files(), "large": bytes(19 * MEBIBYTE)}, compression)).stderr
        site.wait_idle()
    finally:
        site.host.sh("umount --lazy /var/tmp")


def test_nothing_is_left_after_a_kill_or_a_power_cut(site):
    for end in (lambda: site.host.sh(f"systemctl kill --signal=KILL '{SESSIONS}'"), lambda: (site.host.pull_plug(), site.host.power_on())):
        with site.key.start("deploy site") as deploy:
            deploy.stdin.write(archive(site.files())[:1000])
            site.confined()
            assert list(site.host.path("/var/tmp").glob("*faering-gate*/tmp/project-*"))
            end()
        site.wait_idle()
    wait_until("the key works again", lambda: site.key.run("ps site").returncode == 0)


@pytest.mark.full
def test_a_silent_sender_is_sent_away(site, one):
    other = Key(one, "other")
    other.allow("site")
    with site.key.start("deploy site") as stalled, other.start("deploy site") as at_a_terminal:
        stalled.stdin.write(archive(site.files())[:1000])
        read_until(stalled, "nothing more has arrived for 60 s")
        read_until(at_a_terminal, "git archive HEAD | ssh")
