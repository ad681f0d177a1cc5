"""`faering volume drill` on three local machines. test_hosts_volumes_drills.py repeats these tests with systemd."""
import contextlib
import hashlib
import json
import os
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from databases import POSTGRES
from fleets import wait_for
from machines import Machines, needs_root
from sealed_files import SECRET
from released_build import older_programs, upgrade_programs
from shops import copy_to, drill, is_clear, rows

pytestmark = [needs_root, pytest.mark.in_order]
FLEET = "curl -sf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1"


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("copies")) as machines:
        yield prepare(machines)


def check(command: str) -> dict:
    return {"test": command, "interval": "200ms", "start_period": "5m", "start_interval": "200ms"}


def problems(three: Machines) -> str:
    report = json.loads(three.run("m1", "faering", "status", "-o", "json").stdout)
    return " ".join(one["text"] for one in report["problems"] if one["kind"] == "drill")


def record(app: Application, **changes: int) -> dict:
    ask = f"{FLEET}/drills/{hashlib.sha256(f'{app.name}_rows'.encode()).hexdigest()[:24]}"
    value = json.loads(json.loads(app.machines.sh("m1", ask))["records"][0]["value"]) | changes
    if changes:
        app.machines.sh("m1", f"{ask} -X PUT -d {shlex.quote(json.dumps(value))}")
    return value


def held(three: Machines, name: str) -> Application:
    """In a drill, which has no default route, its service becomes healthy only after release()."""
    db = service("httpd -h /rows; echo row >>/rows/index.html", volumes=["rows:/rows"], healthcheck=check("ip route | grep -q default || test -e /tmp/go"))
    return Application(three, name, {"db": db}, volumes={"rows": {}}, **{"x-faering": {"machines": "m1"}})


def running(app: Application, machine: str, other_than: str = "") -> str:
    return wait_for("the drill runs",
                    lambda: app.machines.run(machine, "docker", "ps", "-qf", f"name=drill.{app.name}.db").stdout.replace(other_than, "").strip(),
                    seconds=60)


def release(app: Application, machine: str) -> None:
    app.machines.run(machine, "docker", "exec", running(app, machine), "touch", "/tmp/go")


@contextlib.contextmanager
def drilling(app: Application, *options: str) -> Iterator[subprocess.Popen]:
    command = app.machines.command("exec", "m1", "--", "faering", "volume", "drill", app.name, *options)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            drill(app.machines, app.name, "--every", "never")


def test_a_group_runs_on_its_copy_cut_off_and_nothing_stays(three: Machines) -> None:
    with held(three, "shop") as app:
        app.write("password", SECRET)
        app.write("uploads/first", "first")
        app.file["secrets"] = {"password": {"file": "./password"}}
        app.services["db"]["ports"] = ["8080:80"]
        app.services["web"] = service("wget -O /up/got http://db || exit 3", volumes=["rows:/rows:ro", "./uploads:/up"], secrets=["password"],
                                      depends_on={"db": {"condition": "service_healthy"}},
                                      healthcheck=check(f"grep row /up/got && grep first /up/first && grep {SECRET} /run/secrets/password"))
        app.deploy()
        assert "has no copy to drill" in drill(three, "shop").stderr
        digest = f"tar -C {copy_to(app, 'm2')} -c . | sha256sum"
        before, starts = three.sh("m2", digest), app.starts()
        three.sh("m2", "mkdir /root/site; echo machine >/root/site/index.html; busybox httpd -p 8099 -h /root/site </dev/null >/dev/null 2>&1")
        with drilling(app) as command:
            inside = f"docker exec {running(app, 'm2')}"
            gateway = json.loads(three.sh("m2", "docker network inspect faering-drill"))[0]["IPAM"]["Config"][0]["Gateway"]
            for url in (f"http://{gateway}:8099", f"http://{three.address('m1')}:8080"):
                assert three.sh("m2", f"curl -sf {url}") and "can't connect" in three.sh("m2", f"{inside} wget -O- {url} 2>&1 || :")
            assert three.sh("m2", f"ip link set br-drill arp on; {inside} wget -qO- http://{gateway}:8099") == "machine\n"  # so that was the reason
            assert three.sh("m2", f"{inside} hostname").strip() == app.sh("db", "hostname")
            assert "8080" not in three.sh("m2", "docker ps") and "shop.web" not in three.sh("m2", "docker ps")
            release(app, "m2")
            output = command.communicate(timeout=60)[0]
            assert command.returncode == 0 and "on m2, db became healthy, web became healthy." in output, output
            assert is_clear(three, "m2") and three.sh("m2", digest) == before and app.starts() == starts
            wait_for("it is an event", lambda: "has passed the drill" in three.sh("m1", "faering events"))
            wait_for("the unit has gone", lambda: "drill" not in three.sh("m1", "fleetctl list-unit-files"))


def test_postgresql_starts_from_a_whole_copy_and_not_from_a_damaged_one(three: Machines) -> None:
    system = [f"{path}:{path}:ro" for path in ("/usr", "/lib", "/lib64", "/etc/passwd") if os.path.exists(path)]
    script = f"""chmod 777 /rows /tmp; exec /usr/bin/setpriv --reuid 65534 sh -ec '
        test -d /rows/pg || {POSTGRES}/initdb -D /rows/pg -U test -A trust --no-sync --no-locale --wal-segsize=1
        exec {POSTGRES}/postgres -D /rows/pg -k /tmp'"""
    db = service(script, volumes=["rows:/rows", *system], healthcheck=check(f"{POSTGRES}/psql -h /tmp -U test postgres -c 'select 1'"))
    with Application(three, "sql", {"db": db}, volumes={"rows": {}}, **{"x-faering": {"machines": "m1"}}) as app:
        app.deploy()
        control = f"{copy_to(app, 'm2')}/data/sql_rows/pg/global/pg_control"
        three.sh("m2", f"cp -a {control} /root/control; echo damage | dd of={control} bs=1 seek=40 conv=notrunc")
        done = drill(three, "sql_rows")
        assert done.returncode == 1 and "db has ended with status" in done.stderr and "incorrect checksum in control file" in done.stderr, done.stderr
        assert "The drill of sql_rows failed" in problems(three) and "checksum" not in problems(three) and is_clear(three, "m2")
        three.sh("m2", f"rm {control}")
        assert "has lost 1 of the" in drill(three, "sql").stderr
        three.sh("m2", f"cp -a /root/control {control}")
        done = drill(three, "sql")
        assert done.returncode == 0 and not problems(three), done.stderr


def test_sidecars_bridges_and_all_kinds_of_mounts_are_drilled(three: Machines) -> None:
    services = {"fill": {"image": "bb", "command": "sh -c 'echo x >>/rows/once'", "volumes": ["rows:/rows"]},
                "db": service("httpd -h /rows; touch /ram/a", volumes_from=["fill"],
                              volumes=["ram:/ram", "/srv/kept:/kept", "/own", "./a.db:/a.db", "./up:/up"],
                              mac_address="02:00:00:00:00:01", depends_on={"fill": {"condition": "service_completed_successfully"}}),
                "side": service(network_mode="service:db", volumes=["ram:/ram"],
                                healthcheck=check("test -e /ram/a && wget -qO- http://db/once | wc -l | grep -x 1"))}
    volumes = {"rows": {}, "ram": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}}
    with Application(three, "odd", services, volumes=volumes, **{"x-faering": {"machines": "m1"}}) as app:
        app.write("a.db", "a")
        app.deploy()
        place = f"{copy_to(app, 'm2')}/data/odd.folder/project/up"
        done = drill(three, "odd")
        assert "db ran for 10 s but has no health check, side became healthy" in done.stdout, done.stderr
        three.sh("m2", f"test ! -e /srv/kept; mkdir /root/outside; rmdir {place}; ln -s /root/outside {place}")
        assert "project/up" in drill(three, "odd").stderr and is_clear(three, "m2")


def test_what_cannot_be_cut_off_is_refused_by_name(three: Machines) -> None:
    assert "neither a volume nor an application" in drill(three, "nothing").stderr
    assert drill(three, "nothing", "--every", "5").returncode == 2
    with Application(three, "loud", {"db": service(volumes=["/rows"], network_mode="host", healthcheck=QUICK_CHECK)}) as app:
        app.deploy()
        assert "db cannot be drilled" in drill(three, "loud").stderr
    three.write("m1", "/root/diary.service", "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume=/srv/diary\n")
    three.sh("m1", "faering fleet start /root/diary.service")
    assert "diary.service cannot be drilled" in drill(three, "/srv/diary/").stderr
    three.sh("m1", "faering fleet destroy diary.service")


def test_a_schedule_needs_its_unit_and_ends_with_its_volume(three: Machines) -> None:
    app = held(three, "brief")
    app.services["db"]["healthcheck"] = QUICK_CHECK
    app.deploy()
    copy_to(app, "m2")
    assert drill(three, "brief", "--every", "1d").returncode == 0
    for verb in ("stop", "destroy"):
        three.sh("m1", f"faering fleet {verb} faering-drill")
        assert "would not run" in problems(three)
        assert drill(three, "brief_rows").returncode == 0 and not problems(three)
    three.sh("m1", "faering app remove brief --yes --volumes")
    assert "brief_rows" not in three.sh("m1", f"{FLEET}/drills")
    wait_for("the unit has gone", lambda: "drill" not in three.sh("m1", "fleetctl list-unit-files"), seconds=60)


def test_a_schedule_outlasts_kills_and_its_machine_and_nothing_stays(three: Machines) -> None:
    with held(three, "daily") as app:
        app.deploy()
        copy_to(app, "m2")
        with drilling(app, "--every", "1d") as command:
            first = running(app, "m2")
            three.sh("m2", "kill -KILL $(pgrep -f '^faering volume drill --serve')")
            running(app, "m2", other_than=first)
            three.ok("down", "--plug", "m2")
            assert command.wait(timeout=60) == 1
            copy_to(app, "m3")
            release(app, "m3")
            wait_for("m3 has answered", lambda: record(app)["passed"])

            record(app, endedAt=1)
            assert "overdue" in problems(three)
            release(app, "m3")
            wait_for("the schedule has run", lambda: not problems(three))
        three.up("m2")
        wait_for("the unit has gone", lambda: "drill" not in three.sh("m1", "fleetctl list-unit-files"), seconds=60)
        assert is_clear(three, "m2") and is_clear(three, "m3")


def test_copies_and_a_recovery_go_on_during_a_drill(three: Machines) -> None:
    with held(three, "lost") as app:
        app.file["x-faering"] = {"machines": ["m2", "m3"]}
        app.deploy("--copy-every", "1h", "--copy-to", "m2,m3", "--recover-after", "1h")
        home = app.home()
        holder = {"m2": "m3", "m3": "m2"}[home]
        copy_to(app, holder)
        with drilling(app):
            running(app, holder)
            copy_to(app, holder)
            three.ok("down", "--plug", home)
            wait_for("the home is away",
                     lambda: home not in three.run("m1", "faering", "fleet", "list-machines").stdout and not rows(app)["present"], seconds=60)
            three.sh("m1", "faering volume recover lost_rows --yes")
            wait_for("it has only its own rows", lambda: three.run(holder, "docker", "exec", "lost.db.1", "cat", "/rows/index.html").stdout == "row\nrow\n")
        wait_for("the drill has ended", lambda: is_clear(three, holder))
        three.up(home)


@pytest.mark.full
def test_0_3_0_reads_a_guarded_application_and_lets_its_drills_wait(tmp_path: Path) -> None:
    with Machines(tmp_path, 3, programs=older_programs(tmp_path)) as three:
        app = Application(prepare(three), "shop", {"db": service(volumes=["rows:/rows"], healthcheck=QUICK_CHECK)}, volumes={"rows": {}})
        app.deploy("--copy-every", "1h")
        upgrade_programs(three)
        assert "unchanged" in app.deploy()
        app.file["x-faering"] = {"recover_after": "1h"}
        app.deploy("--recover-after", "2h")
        three.sh("m1", "faering volume drill shop --every 1d")

        upgrade_programs(three, source="programs")
        three.sh("m1", "kill -KILL $(pgrep -f '^faering volume drill --serve')")
        wait_for("the unit waits", lambda: three.run("m1", "pgrep", "-fx", "sleep 60").returncode == 0)
        assert len(json.loads(app.app("versions", "--json"))) == 2 and "db.1" in app.ps()
        Application(three, "plain", {"web": service(healthcheck=QUICK_CHECK)}).deploy()

        upgrade_programs(three)
        assert "unchanged" in app.deploy() and record(app)["everySec"] == 86400
