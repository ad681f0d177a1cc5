"""`faering deploy` and `faering app`, on the three machines of `faering up 3` as they come.

test_compose.py holds the reader against Compose, and src/app/draft has the tests of the draft.
"""
import json
import os
import pty
import subprocess
from collections.abc import Iterator

import pytest
from applications import CHECK, Application, kill_at, prepare, service
from compose_projects import comparable, compose_program, differences
from fleets import wait_for
from machines import Machines
from sealed_files import SECRET, grep_for
from stock import program
from stores import ROOT

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

AWKWARD = "100% %n %i $HOME ${X} \"it's\" \\n\nExecStart=/bin/false"


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("deploy")) as machines:
        yield prepare(machines)


def shop(three: Machines, name: str) -> Application:
    """`web` is healthy unless its variable MOOD is "ill". Each service notes its starts in the volume."""
    data = ["rows:/rows"]
    return Application(three, name, {
        "web": service("echo web >>/rows/log; echo mood $MOOD; [ $MOOD = ill ] || touch /tmp/well", volumes=data, healthcheck=dict(CHECK),
                       environment={"MOOD": "good", "PASSWORD": SECRET}, deploy={"replicas": 2}, restart="always",
                       depends_on={"migrate": {"condition": "service_completed_successfully"}}),
        "migrate": {"image": "bb", "command": ["sh", "-c", "echo migrate >>/rows/log"], "volumes": data,
                    "depends_on": {"db": {"condition": "service_healthy"}}},
        "db": service("echo db >>/rows/log; touch /tmp/well", volumes=data, healthcheck=dict(CHECK)),
    }, volumes={"rows": {}})


def test_a_deploy_changes_only_what_changed_and_a_rollback_runs_no_migration(three: Machines) -> None:
    with shop(three, "shop") as app:
        app.services["db"]["environment"] = {"TEXT": AWKWARD.replace("$", "$$")}
        output = app.deploy()
        assert "shop: 3 services, new" in output and "once, after db is healthy" in output and f"rows (stays on {app.home()})" in output
        assert app.states() == {"db.1": "running", "migrate.1": "done", "web.1": "running", "web.2": "running"}
        assert app.sh("db", "cat /rows/log").split() == ["db", "migrate", "web", "web"]
        assert app.sh("db", 'printf %s "$TEXT"') == AWKWARD
        starts, addresses = app.starts(), [app.sh("web", "hostname -i", number) for number in (1, 2)]
        assert "unchanged" in app.deploy() and app.starts() == starts

        app.services["web"]["environment"]["PASSWORD"] += "!"
        app.services["migrate"]["command"].append("second")
        output = app.deploy()
        assert "changed: variable PASSWORD" in output and "undoes no migration" in output
        assert [line.split() for line in output.splitlines() if line.startswith("  web ") and line.split()[2] in ("replacing", "healthy")] == [
            ["web", "1", "replacing"], ["web", "1", "healthy"], ["web", "2", "replacing"], ["web", "2", "healthy"]]
        assert [name for name, start in app.starts().items() if start == starts[name]] == ["db.1"]
        assert [app.sh("web", "hostname -i", number) for number in (1, 2)] == addresses
        output += app.app("diff") + app.app("versions") + three.sh("m1", "faering files replace-key; faering fleet cat shop-web@1")
        assert "  web: variable PASSWORD\n" in output and SECRET not in output
        for name in three.names:
            assert three.sh(name, grep_for(SECRET, "/var/lib/faering/store", "/run/faering/init/logs", "/run/log/journal")) == ""
            assert SECRET not in three.sh(name, "ps -e -ww -o args")

        app.app("rollback", "--yes", machine="m3")
        assert app.sh("web", "echo $PASSWORD") == SECRET
        assert app.sh("db", "grep -c migrate /rows/log") == "2"
        assert [(row["version"], row["state"]) for row in json.loads(app.app("versions", "--json"))] == [(1, "current"), (2, "")]
        home = app.home()
        assert f"  shop_rows on {home}\n" in app.app("remove", "--yes")
        assert three.sh(home, "docker ps -aq; docker images -q faering.invalid/app; docker network ls -q -f name=shop; faering files list --no-legend") == ""
        app.deploy()
        assert app.sh("db", "head -n 1 /rows/log; grep -c db /rows/log").split() == ["db", "2"]


def test_a_version_that_fails_is_taken_back_with_all_that_came_before_it(three: Machines) -> None:
    with shop(three, "ill") as app:
        app.deploy()
        app.services["db"]["environment"] = {"NEW": "yes"}
        app.services["web"]["environment"]["MOOD"] = "ill"
        second = app.starts()["web.2"]
        done = app.try_deploy("--wait", "3s")
        assert done.returncode == 1 and "web 1 of ill has failed" in done.stderr and "mood ill" in done.stderr, done.stderr
        assert "runs version 1 again" in done.stderr
        assert (app.sh("web", "echo $MOOD"), app.sh("db", "echo $NEW"), app.starts()["web.2"]) == ("good", "", second)
        assert [row["version"] for row in json.loads(app.app("versions", "--json"))] == [1]
        assert three.sh("m1", "faering files list --no-legend").count("ill.") == 3


@pytest.mark.variant
def test_a_first_deploy_bears_with_a_service_that_ends_or_crashes_once(three: Machines) -> None:
    late = service("[ -e /tmp/again ] || { touch /tmp/again; exit 1; }; touch /tmp/well", restart="always", healthcheck=CHECK, depends_on=["setup"])
    with Application(three, "rough", {"setup": {"image": "bb", "command": "true"}, "late": late}) as app:
        output = app.deploy()
        assert "has ended, and starts again" in output and "once: true" in output
        assert app.states() == {"late.1": "running", "setup.1": "done"}
        app.services["broken"] = {"image": "bb", "command": ["sh", "-c", "echo last words; exit 3"]}
        done = app.try_deploy()
        assert done.returncode == 1 and "broken of rough has failed" in done.stderr and "last words" in done.stderr
        app.services["broken"]["depends_on"] = {"setup": {"condition": "service_healthy"}}
        assert "has no health check" in app.try_deploy().stderr
        assert "would have no instance" in three.run("m1", "faering", "app", "scale", "rough", "setup=0").stderr
        assert app.states() == {"late.1": "running", "setup.1": "done"}


@pytest.mark.variant
def test_ps_and_exec_know_of_a_container_as_soon_as_it_runs(three: Machines) -> None:
    with Application(three, "prompt", {"web": service(restart="always")}) as app:
        app.deploy()
        started = "docker inspect -f '{{.State.Running}} {{.State.StartedAt}}' prompt.web.1"
        for command, expected in (("ps prompt", " running "), ("exec prompt web -- echo entered", "entered")):
            assert expected in three.sh(app.home(), f"""
                before=$({started}); kill -9 $(docker inspect -f '{{{{.State.Pid}}}}' prompt.web.1)
                for _ in $(seq 5000); do
                    case $({started} 2>&1) in "$before") ;; true*) exec faering app {command};; esac
                done""")
            wait_for("fleet to know of the start", lambda: " running " in three.sh("m1", "faering app list | grep prompt"))


def kill_deploy_at(app: Application, line: str, signal: str = "KILL", logged: str = "", *options: str) -> subprocess.Popen:
    return kill_at(app.machines, app.command(*options), line, signal, (app, logged) if logged else None)


def test_fleet_ends_the_step_of_a_deploy_that_has_died_and_the_same_command_continues(three: Machines) -> None:
    with shop(three, "lid") as app:
        app.deploy()
        app.services["web"]["environment"]["MOOD"] = "ill"
        kill_deploy_at(app, "web 1 replacing", "KILL", "", "--wait", "5s").communicate()
        wait_for("the failed version has run", lambda: "mood ill" in app.app("logs", "web"))
        wait_for("fleet has put the old one back", lambda: app.sh("web", "echo $MOOD") == "good")
        assert "interrupted" in three.run("m1", "faering", "app", "restart", "lid").stderr

        app.services["web"]["environment"]["MOOD"] = "fine"
        kill_deploy_at(app, "web 1 replacing").communicate()
        both = [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for command in [app.command()] * 2]
        outputs = sorted((one.communicate()[0] for one in both), key=lambda text: "3 services, unchanged\nEach tag" in text and "This continues" not in text)
        assert [one.returncode for one in both] == [0, 0], outputs
        assert "This continues" in outputs[0] and "web 2    replacing" in outputs[0] and "web 1    replacing" not in outputs[0]
        assert "lid: 3 services, unchanged" in outputs[1]
        assert [app.sh("web", "echo $MOOD", number) for number in (1, 2)] == ["fine", "fine"]


@pytest.mark.full
@pytest.mark.parametrize("logged", ["mood first", ""], ids=["within-a-step", "before-a-step"])
def test_the_lock_of_a_sleeping_deploy_runs_out_and_that_deploy_then_stops(three: Machines, logged: str) -> None:
    with shop(three, "asleep") as app:
        app.deploy()
        app.services["web"]["environment"]["MOOD"] = "first"
        sleeper = kill_deploy_at(app, "web 1 replacing", "STOP", logged)
        asleep = three.sh("m1", "pgrep -f '^faering deploy'").split()
        app.services["web"]["environment"]["MOOD"] = "second"
        assert "root@m1 is changing asleep" in app.deploy()
        three.sh("m1", f"kill -CONT {' '.join(asleep)}")
        said = sleeper.communicate()[0]
        assert "the lock of asleep ran out" in said and "is not complete" in said and "has failed" not in said and sleeper.returncode == 1, said
        assert [app.sh("web", "echo $MOOD", number) for number in (1, 2)] == ["second", "second"]


def test_names_cannot_collide(three: Machines) -> None:
    def made(name: str, own: str, volume: str) -> Application:
        return Application(three, name, {own: service(f"echo {name} >>/data/who", volumes=[f"{volume}:/data"])}, volumes={volume: {}})

    with made("a-b", "c", "rows") as first, made("a", "b-c", "b_rows") as second, made("a_b", "c", "rows") as third, \
            made("hand", "made", "rows") as fourth:
        for app in (first, second, third):
            app.deploy()
        assert [app.sh(*app.services, "cat /data/who") for app in (first, second, third)] == ["a-b", "a", "a_b"]
        three.write("m1", "/root/hand-made@1.service", "[Service]\nExecStart=/bin/true\n")
        three.sh("m1", "faering fleet submit /root/hand-made@1.service")
        assert "hand-made@1.service that does not belong to hand" in fourth.try_deploy().stderr
        assert three.sh("m1", "faering fleet cat hand-made@1; faering fleet destroy hand-made@1 >/dev/null") == "[Service]\nExecStart=/bin/true\n"


def test_files_travel_and_what_the_service_wrote_stays(three: Machines) -> None:
    binds = ["./pages:/pages", "./pages/deep:/deep:ro", "./large:/large:ro"]
    web = service(volumes=binds, healthcheck={**CHECK, "test": ["CMD", "true"]}, **{"x-faering": {"machines": "m2"}})
    with Application(three, "site", {"web": web}) as app:
        for path in ("pages/both", "pages/here", "pages/there", "pages/gone", "pages/deep/file", "large/old"):
            app.write(path, "first")
        three.sh("m1", "cd /srv/site; head -c 5000000 /dev/urandom >large/noise; chown 70:71 pages/here large/noise")
        assert "too large for the store" in app.deploy()
        assert app.sh("web", "sha1sum </large/noise") == three.sh("m1", "sha1sum </srv/site/large/noise").strip()
        assert app.sh("web", "stat -c %u:%g /pages/here /large/noise").split() == ["70:71", "70:71"]
        assert "sending" not in app.deploy()
        app.sh("web", "cd /pages; printf service | tee both there >deep/file; ln -s /root link")
        assert app.sh("web", "cat /deep/file") == "service"
        three.sh("m1", "cd /srv/site; rm pages/gone large/old")
        for path in ("pages/both", "pages/here", "pages/link/escaped", "large/new"):
            app.write(path, "source")
        output = app.deploy()
        assert "pages/both has changed both here and on m2" in output and "pages/link has changed" in output
        assert app.sh("web", "cd /pages; for name in both here there gone; do cat $name; echo; done; ls /large").split() == [
            "service", "source", "service", "first", "new", "noise"]
        assert three.run("m2", "test", "-e", "/root/escaped").returncode == 1
        app.app("rollback", "--yes")
        assert app.sh("web", "cat /pages/here; echo; ls /large").split() == ["first", "noise", "old"]
    assert three.sh("m2", "docker volume ls -q -f name=incoming") == ""


def test_a_database_at_the_source_is_not_mixed_into_that_of_the_cluster(three: Machines) -> None:
    database = service("echo ours | tee /data/control /data/log1; touch /tmp/well", volumes=["./data:/data"], healthcheck=CHECK)
    with Application(three, "mixed", {"db": database}) as app:
        app.deploy()
        for name in ("control", "log2"):
            app.write(f"data/{name}", "theirs")
        assert "warning: data has changed both here and on" in app.deploy()
        assert app.sh("db", "ls /data").split() == ["control", "log1"]


@pytest.mark.variant
def test_the_verbs_for_services_that_run(three: Machines) -> None:
    with shop(three, "verbs") as app:
        app.services["web"]["volumes"] = ["rows:/rows", "/own"]
        app.services["tick"] = {"image": "bb", "command": ["sh", "-c", "echo >>/rows/ticks"], "volumes": ["rows:/rows"], "x-faering": {"schedule": "*:*:*"}}
        app.services["tool"] = service(profiles=["tools"], volumes=["rows:/rows", "/own"], environment={"WHO": "tool"}, depends_on=["db"])
        app.deploy("--profile", "tools", "--scale", "tool=0", "--scale", "web=1")
        assert "unchanged" in app.deploy()
        wait_for("the schedule has run twice", lambda: int(app.sh("db", "cat /rows/ticks 2>/dev/null | wc -l")) >= 2)
        app.sh("web", "echo kept | tee /own/file >/tmp/file")
        starts = app.starts()
        app.app("scale", "web=2")
        assert app.starts()["web.1"] == starts["web.1"] and app.sh("web", "ls /own", 2) == ""
        app.app("restart", "web")
        assert [app.starts()[name] == starts[name] for name in ("db.1", "migrate.1", "web.1")] == [True, True, False]
        assert app.sh("web", "cat /own/file /tmp/file").split() == ["kept", "kept"]
        assert app.app("logs", "web", "--instance", "2", "-o", "cat").count("mood good") == 2

        app.app("stop")
        assert app.states() == {"db.1": "stopped", "migrate.1": "done", "tick.1": "stopped", "web.1": "stopped", "web.2": "stopped"}
        assert three.sh(app.home(), "docker ps -q") == ""
        assert "it is stopped" in three.run("m1", "faering", "app", "exec", "verbs", "db", "true").stderr
        done = subprocess.run(three.command("exec", "m3", "--", "faering", "app", "run", "verbs", "tool", "-e", "WHO=me", "--", "sh", "-c",
                                            "cat; echo $WHO; ping -c 1 db >/dev/null && grep -c migrate /rows/log; exit 7"),
                              input="typed\n", capture_output=True, text=True, check=False)
        assert (done.returncode, done.stdout) == (7, "typed\nme\n1\n"), done.stderr
        assert "tool" not in three.sh(app.home(), "docker ps -a; docker volume ls; faering fleet list-unit-files")
        app.app("start")
        (listed,) = json.loads(three.sh("m2", "faering app list -o json"))
        assert (listed["name"], listed["state"], listed["ready"]) == ("verbs", "running", "5/5")

        ours, theirs = pty.openpty()
        with open(ours, "rb", buffering=0) as screen, open(theirs, "wb") as terminal:
            command = three.command("exec", "-t", "m3", "--", "faering", "app", "exec", "verbs", "db", "tty")
            assert subprocess.run(command, stdin=terminal, stdout=terminal, check=False).returncode == 0
            assert b"/dev/pts/" in screen.read(100)


@pytest.mark.variant
def test_a_tag_is_fixed_until_pull_and_only_kept_versions_keep_their_images(three: Machines) -> None:
    registry = f"{three.address('m1')}:5000"
    three.write("m1", "/root/registries.py", (ROOT / "tests/integration/registries.py").read_text())
    three.write("m1", "/root/registry.service", "[Service]\nExecStart=/usr/bin/python3 /root/registries.py 5000 /tmp\n[X-Fleet]\nMachineName=m1\n")
    for name in three.names:
        three.write(name, "/etc/docker/daemon.json", json.dumps({"insecure-registries": [registry]}))
    three.sh("m1", "faering fleet start /root/registry.service")
    wait_for("it listens", lambda: three.run("m2", "curl", "-s", f"http://{registry}/v2/").returncode == 0)
    job = {"image": f"{registry}/private", "command": ["sh", "-c", "cat /name; echo"], "x-faering": {"once": True, "machines": "m3"}}
    with Application(three, "tags", {"job": job}) as app:
        assert "faering registry login" in app.try_deploy().stderr
        three.sh("m2", f"echo secret | faering registry login http://{registry}/ --username me --password-stdin")
        app.deploy()
        assert app.inspect("job.1")["Config"]["Image"].startswith(f"{registry}/private@sha256:")
        three.write("m1", "/tmp/tag", "-1")
        assert "unchanged" in app.deploy()
        for number in range(1, 12):
            three.write("m1", "/tmp/tag", f"-{number}")
            assert "changed: image" in app.deploy("--pull")
        assert app.app("logs", "-o", "cat").count("private-11\n") == 1
        assert [row["version"] for row in json.loads(app.app("versions", "--json"))] == list(range(3, 13))
        assert len(set(three.sh("m3", "docker images -q --no-trunc").split()) - set(three.sh("m1", "docker images -q --no-trunc bb").split())) == 10
        current = app.inspect("job.1")["Config"]["Image"]
        three.sh("m2", f"docker pull {current}")  # so it lacks the application's tag
        three.sh("m1", "faering fleet destroy registry")
        assert [len(set(three.sh(name, "docker image prune -af >/dev/null; docker images -q").split()) - {three.sh("m1", "docker images -q bb").strip()})
                for name in ("m2", "m3")] == [1, 10]
        app.app("rollback", "3", "--yes")
        assert app.app("run", "job") == "private-2\n"


def test_a_built_service_without_data_moves_by_itself(three: Machines) -> None:
    built = {"build": {"context": ".", "dockerfile_inline": "FROM bb\nRUN echo built >/note\n"}, **service(ports=["8080:80"])}
    del built["image"]
    with Application(three, "light", {"front": built, "back": service()}) as app:
        assert f"light is running: http://{three.address('m1')[:-1]}" in app.deploy()
        image, home, started = app.inspect("front.1")["Config"]["Image"], app.home("front"), app.starts()["back.1"]
        assert sum(three.run(name, "docker", "inspect", image).returncode == 0 for name in three.names) >= 2
        assert "light-front@1" in three.sh("m1", f"faering fleet whatif node-loss {home}; faering fleet explain light-front@1")
        three.sh("m1", f"faering machine drain {home}")
        wait_for("it runs elsewhere", app.ps, lambda rows: all(row["state"] == "running" and row["machine"] != home for row in rows.values()))
        three.sh("m1", f"faering machine uncordon {home}")
        assert app.starts()["back.1"] == started and app.sh("front", "cat /note; ping -c 1 back >/dev/null") == "built"
        app.services["back"]["ports"], app.services["front"]["ports"] = ["8080:80"], []
        app.deploy()
        assert app.ps()["back.1"]["ports"] == ["8080->80/tcp"]
        assert three.sh(home, "docker ps -aq") == "" or home in app.places()


@pytest.mark.variant
def test_a_bridge_gets_new_settings(three: Machines) -> None:
    fixed = {"ipam": {"config": [{"subnet": "172.30.0.0/24"}]}}
    with Application(three, "bridge", {"front": service(), "back": service()}, networks={"default": fixed}) as app:
        app.deploy()
        fixed["internal"] = True
        app.deploy()
        assert three.sh(app.home(), "docker network inspect -f '{{.Internal}}' bridge_default") == "true\n"


def test_all_come_back_in_order_after_a_power_cut_of_all_machines(three: Machines) -> None:
    with shop(three, "cut") as app:
        app.deploy()
        app.sh("db", "sync")
        home = app.home()
        three.ok("down", "--plug", *three.names)
        three.up(*three.names)
        # The store has the states from before the cut until that machine's pulse expires, or it registers again.
        wait_for("its machine starts it", lambda: "cut.web." in three.run(home, "docker", "ps").stdout)
        wait_for("it runs", lambda: three.run("m1", "faering", "app", "list").stdout, lambda text: " 4/4 " in text)
        assert app.sh("db", "cat /rows/log").split() == ["db", "migrate", "web", "web", "db", "web", "web"]


@pytest.mark.variant
def test_no_command_waits_for_the_machine_with_the_data(three: Machines) -> None:
    keys = {"healthcheck": {**CHECK, "test": "true"}, "x-faering": {"machines": "m3"}}
    with Application(three, "away", {"db": service(volumes=["/own"], **keys), "web": service(**keys)}) as app:
        app.deploy()
        three.ok("down", "m3")
        wait_for("it waits", app.states, lambda states: set(states.values()) == {"waiting"})
        refusals = [app.try_deploy(), three.run("m1", "faering", "app", "run", "away", "db")]
        listed = three.sh("m1", "faering app list")
        three.up("m3")
        assert [(one.returncode, "m3" in one.stderr) for one in refusals] == [(1, True)] * 2 and " away" in listed.partition(" m3 ")[2]
        wait_for("it runs", app.states, lambda states: set(states.values()) == {"running"})


@pytest.mark.variant
def test_a_container_differs_from_that_of_compose_only_as_the_manual_says(three: Machines) -> None:
    """test_compose.py tries many more options, but without the steps of a deploy. The MAC address keeps it in a bridge.
    The volume is read-only, because both containers run at once."""
    web = service(environment={"A": "b"}, labels={"a": "b"}, user="70", working_dir="/tmp", restart="always", init=True, mem_limit="64m", ports=["80"],
                  volumes=["rows:/rows:ro", "./pages:/pages:ro", "/etc/passwd:/etc/passwd:ro"], tmpfs="/run", healthcheck={**CHECK, "test": "true"},
                  networks={"default": {"aliases": ["other"]}}, mac_address="02:42:ac:11:00:42", stop_grace_period="3s", **{"x-faering": {"machines": "m1"}})
    with open(compose_program(), "rb") as program:
        subprocess.run(three.command("exec", "m1", "--", "install", "/dev/stdin", "/root/compose"), stdin=program, check=True)
    with Application(three, "same", {"web": web}, volumes={"rows": {}}) as app:
        app.write("pages/file", "")
        app.deploy()
        run = "cd /srv/same; DOCKER_HOST=unix:///run/faering/containers.sock /root/compose"
        made = three.sh("m1", f"{run} up -d >&2; docker inspect same-web-1; {run} down --timeout 0 >&2 || true")
        both = [app.inspect("web.1"), json.loads(made)[0]]
        assert app.states() == {"web.1": "running"}
    for one in both:
        one["Mounts"] = {mount["Destination"]: mount | {"Mode": ""} for mount in one["Mounts"]}  # Compose 2 leaves a volume's mode out
        one["Networks"] = {name: endpoint["Aliases"] for name, endpoint in one["NetworkSettings"]["Networks"].items()}
    ours, theirs = (comparable({key: one[key] for key in ("Name", "Config", "HostConfig", "Mounts", "Networks")}, {one["Id"][:12]: "ID"}) for one in both)
    assert {line.split(":")[0] for line in differences(ours, theirs)} - {".HostConfig.Binds"} == {
        ".Name", ".Config.Image", ".Config.Hostname", ".Config.Labels.faering.application", ".Config.Labels.faering.host-name",
        ".Config.Labels.faering.settings", ".Mounts./pages.Source"}


def test_only_voters_and_full_clients_reach_an_engine(three: Machines) -> None:
    ask = "curl -s -o /dev/null -w '%{http_code}' -m 5 -X POST -H 'Connection: Upgrade' -H 'Upgrade: tcp' "
    assert three.sh("m1", ask + "http://10.66.0.12:49154/faering/v1/engine") == "403"
    assert three.sh("m1", ask + "http://10.66.0.12:49154/faering/v1/applications/shop") == "403"


def test_a_prune_spares_the_images_of_kept_versions_and_no_others(three: Machines) -> None:
    """It is the last test, because `bb` goes, too."""
    def tags(machine: str) -> list[str]:
        return sorted(three.sh(machine, "docker images --format {{.Tag}} 'faering.invalid/app:spare.*'").split())

    built = {**service(), "x-faering": {"machines": "m1"}}
    del built["image"]
    with Application(three, "spare", {"web": built}) as app:
        for number in (1, 2):
            built["build"] = {"context": ".", "dockerfile_inline": f"FROM bb\nRUN echo {number} >/note\n"}
            app.deploy()
        (spare,) = [name for name in ("m2", "m3") if tags(name)]
        kept = tags("m1")
        assert len(kept) == 2 and tags(spare) == kept
        for name in ("m1", spare):
            with open(program("docker"), "rb") as client:
                subprocess.run(three.command("exec", name, "--", "sh", "-c", "cat >/root/stock; chmod +x /root/stock"), stdin=client, check=True)
            for docker in ("docker", "/root/stock"):
                three.sh(name, f"for what in 'image prune' 'image prune -a --filter until=0s' 'builder prune -a' 'system prune -a'; do {docker} $what -f; done")
                assert tags(name) == kept
        for docker in ("docker", "/root/stock"):
            assert "Images 2 0B (0%)" in three.sh(spare, f"{docker} system df --format '{{{{.Type}}}} {{{{.Active}}}} {{{{.Reclaimable}}}}'")
        app.app("rollback", "--yes")
        assert app.sh("web", "cat /note") == "1"

        # A deploy that is under way holds its lock, and has tagged images that no version names yet.
        lock = "curl -sf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-locks/new"
        three.sh(spare, f"tar -c -C /etc hostname | docker import - faering.invalid/app:new.building; {lock} -X PUT -d me")
        assert "Deleted" not in three.sh(spare, "docker image prune -af")
        assert "new.building" in three.sh(spare, f"{lock} -X DELETE; docker image prune -af")

        three.ok("down", spare)
        app.app("remove", "--yes")
        three.up(spare)
        three.wait_healthy(spare)
        wait_for("its engine runs", lambda: three.run(spare, "docker", "info").returncode == 0)
        wait_for("it has removed them by itself", lambda: not tags(spare))
        assert three.sh(spare, "docker image prune -af >/dev/null; docker images -aq") == ""
