"""What a deploy key may do with its application, through a real sshd. src/app/deploy-key/test-check.c has each line of the lists."""
import json
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, service
from deploy_keys import Key, archive, keyed_machines, link, needs_sshd, read_until
from host_machines import HostMachines
from hosts import SWITCH_ADDRESS, wait_until
from stores import ROOT

pytestmark = needs_sshd

REGISTRY = f"{SWITCH_ADDRESS}:5000"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("keys")) as machines:
        yield machines


def project(services: dict, files: dict | None = None, **top: object) -> bytes:
    return archive({"compose.yaml": json.dumps({"services": services, **top}, indent=1), **(files or {})})


def allowed(app: Application, *options: str) -> Key:
    app.deploy()
    key = Key(app.machines, "ci")
    key.allow(app.name, *options)
    return key


def refusal(key: Key, line: str, data: bytes = b"") -> str:
    done = key.run(line, data)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def versions(app: Application) -> list[tuple[int, str, str]]:
    return [(row["version"], row["by"], row["state"]) for row in json.loads(app.app("versions", "--json"))]


def test_a_key_deploys_rolls_back_and_restarts_under_its_name(one):
    with Application(one, "verbs", {"web": service("echo first")}) as app:
        key, viewer = allowed(app), Key(one, "viewer")
        viewer.allow("verbs", "--read-only")
        key.ok("deploy verbs -e WORD='a b'", project({"web": service(environment={"WORD": "${WORD}"})}))
        assert app.sh("web", "echo $WORD") == "a b" and "variable WORD" in key.ok("diff verbs")
        key.ok("rollback verbs")
        starts = app.starts()
        key.ok("restart verbs web")
        assert app.starts() != starts and versions(app) == [(1, "root@m1", "current"), (2, "key:ci", "")]
        events = [json.loads(line) for line in one.sh("m1", "faering events -o json").splitlines()]
        ours = {(event["action"], event["by"]) for event in events if event["type"] == "application" and event["subject"] == "verbs"}
        assert {("updated", "key:ci"), ("rolled-back", "key:ci"), ("restarted", "key:ci")} < ours and "allowed" in dict(ours)

        assert "running" in viewer.ok("status verbs") and "first" in viewer.ok("logs verbs")
        for line in ("deploy verbs", "rollback verbs", "restart verbs", "diff verbs"):
            assert "is read-only" in refusal(viewer, line)
        for line in ("exec verbs web -- id", "ps verbs --endpoint http://m1", "deploy verbs --publish web:80=a.test", "deploy verbs --no-copy",
                     "deploy verbs --name other", "ps verbs; id", "env list verbs"):
            assert key.run(line).returncode == 2, line
        assert [(row["name"], row["readOnly"]) for row in json.loads(app.app("keys", "--json"))] == [("ci", False), ("viewer", True)]
    assert "Permission denied" in key.run("ps verbs").stderr


def test_a_key_adds_no_reach_until_an_administrator_has_deployed_it(one):
    with Application(one, "bank", {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {}}) as bank, \
            Application(one, "shop", {"web": service(ports=["8080:80"])}) as app:
        bank.deploy()
        key, starts = allowed(app), app.starts()
        for keys, top, said in (
                ({"privileged": True}, {}, '"privileged"'),
                ({"pid": "host"}, {}, '"pid: host"'),
                ({"devices": ["/dev/null:/dev/x"]}, {}, "the device /dev/null"),
                ({"volumes": ["/etc:/host:ro"]}, {}, "the machine's path /etc"),
                ({"ports": ["8081:80"]}, {}, "the port 8081/tcp"),
                ({"x-faering": {"publish": "80=bank.test"}}, {}, "the published name bank.test"),
                ({"volumes": ["rows:/rows"]}, {"volumes": {"rows": {"name": "bank_rows", "external": True}}}, "the foreign volume bank_rows"),
                ({"networks": ["theirs"]}, {"networks": {"theirs": {"name": "bank_default", "external": True}}}, "the shared network bank_default"),
                ({"network_mode": "container:bank.db.1"}, {}, "the container bank.db.1"),
                ({"cpu_rt_runtime": 1}, {}, "is not on the list"),
                ({"volumes": ["../bank:/bank"]}, {}, "outside of the archive")):
            text = refusal(key, "deploy shop", project({"web": service(**keys)}, **top))
            assert said in text and "compose.yaml:" in text and "faering deploy --name shop" in text, text
        assert app.starts() == starts and len(versions(app)) == 1

        wider = {"web": service(ports=["8080:80", "8081:80"])}
        app.file["services"] = wider
        app.deploy()
        key.ok("deploy shop", project({"web": service()}))
        key.ok("deploy shop", project({"web": service("true", ports=["8081:80"])}))  # dropping a port has not dropped its grant
        app.file["services"] = {"web": service()}
        app.deploy()
        assert "version 2: the key ci cannot give web the port" in refusal(key, "rollback shop 2")
        app.app("rollback", "2", "--yes")
        key.ok("rollback shop 4")


def test_the_granted_version_outlasts_ten_deploys(one):
    job = {"image": "bb", "x-faering": {"once": True}, "container_name": "granted"}
    with Application(one, "many", {"job": {**job, "command": "true"}}) as app:
        key = allowed(app)
        for number in range(11):
            key.ok("deploy many", project({"job": {**job, "command": f"true {number}"}}))
        assert [number for number, _, _ in versions(app)] == [1, *range(4, 13)]
        key.ok("rollback many 1")


def test_nothing_outside_of_the_archive_is_read(one):
    secret = "/srv/outside.env"
    one.sh("m1", f"echo WORD=outside >{secret}; chmod 644 {secret}")
    with Application(one, "reads", {"web": service()}) as app:
        key = allowed(app)
        for services, files, top in (
                ({"web": service(env_file=secret)}, {}, {}),
                ({"web": service(env_file="link")}, {"link": link(secret)}, {}),
                ({"web": service(env_file="up/srv/outside.env")}, {"up": link("../../..")}, {}),
                ({"web": service(label_file=secret)}, {}, {}),
                ({"web": service()}, {}, {"include": ["/srv/reads/compose.yaml"]}),
                ({"web": {"extends": {"file": "/srv/reads/compose.yaml", "service": "web"}}}, {}, {}),
                ({"web": service(secrets=["word"])}, {"link": link(secret)}, {"secrets": {"word": {"file": "link"}}}),
                ({"web": {"build": {"dockerfile": "link"}}}, {"link": link(secret)}, {})):
            assert "outside" not in refusal(key, "deploy reads", project(services, files, **top)).replace("outside.env", ""), services
        assert key.run(f"deploy reads --env-file {secret}", project({"web": service()})).returncode == 1
        key.ok("deploy reads", project({"web": service(volumes=["./link:/link"], environment={"OWN": "${PATH:-none}"})}, {"link": link("/srv")}))
        assert app.sh("web", "ls /link; echo $OWN") == "none"


def test_a_new_volume_is_never_that_of_another(one):
    one.sh("m1", "docker run --rm -v own_rows:/rows bb sh -c 'echo theirs >/rows/file'")
    with Application(one, "own", {"web": service()}) as app:
        key = allowed(app)
        for script in ("", "true"):
            key.ok("deploy own", project({"web": service(script, volumes=["rows:/rows"])}, volumes={"rows": {}}))
            assert app.inspect("web.1")["Mounts"][0]["Name"] == "own.added.rows" and app.sh("web", "ls /rows") == ""
        app.sh("web", "echo kept >/rows/file")
        key.ok("rollback own 1")
        cache = service(volumes=["rows:/rows", "/etc/localtime:/etc/localtime:ro"], logging={"options": {"max-size": "1m"}})
        key.ok("deploy own", project({"web": service(), "cache": cache}, volumes={"rows": {}}))
        assert app.sh("cache", "cat /rows/file") == "kept"
        assert "its data is kept" in key.ok("deploy own", project({"web": service()}))
        assert len(app.ps()) == 1 and one.sh("m1", "docker run --rm -v own.added.rows:/rows bb cat /rows/file") == "kept\n"
        app.file = {"services": {"web": service(volumes=["old:/old"])}, "volumes": {"old": {"name": "own_rows", "external": True}}}
        app.deploy()
        assert app.sh("web", "cat /old/file") == "theirs"


def test_only_an_administrators_own_choice_moves_the_grant(one):
    one.sh("m1", "printf 'FROM bb\\nLABEL a=b\\n' | docker build -t localhost:1/private -")
    with Application(one, "moves", {"web": service(ports=["8082:80"])}) as app:
        key = allowed(app)
        app.services["web"]["image"] = "localhost:1/private"
        app.deploy()
        app.services["web"] = service()
        app.deploy()
        app.app("rollback", "1", "--yes")
        assert '"faering app allow moves ci --image localhost:1/private"' in refusal(key, "rollback moves 2")
        key.ok("rollback moves 3")
        key.ok("deploy moves", project({"web": service("true", ports=["8082:80"])}))

        one.sh("m1", "docker volume create moves.added.flag")
        flagged = {"web": service("test -e /flag/set || exit 1", volumes=["flag:/flag"])}
        assert "app resume" in refusal(key, "deploy moves --no-rollback", project(flagged, volumes={"flag": {}}))
        one.sh("m1", "docker run --rm -v moves.added.flag:/flag bb touch /flag/set")
        app.app("resume")
        flagged["web"]["ports"] = ["8082:80"]
        key.ok("deploy moves", project(flagged, volumes={"flag": {}}))


def test_a_network_that_a_unit_has_joined_takes_no_new_names(one):
    with Application(one, "net", {"web": service()}) as app:
        key = allowed(app)
        one.write("m1", "/root/guest.service", "[Service]\nExecStart=/usr/bin/docker run --rm bb sleep 1d\n[X-Fleet]\nNetwork=net_default guest\n")
        one.sh("m1", "faering fleet submit /root/guest.service")
        try:
            assert "the name db in the shared network net_default" in refusal(key, "deploy net", project({"web": service(hostname="db")}))
        finally:
            one.sh("m1", "faering fleet destroy guest.service")
        key.ok("deploy net", project({"web": service(hostname="db")}))


def test_data_copies_and_bounds(one):
    top, db = {"volumes": {"rows": {}}}, service(volumes=["rows:/rows"], mem_limit="64m")
    with Application(one, "data", {"db": db, "web": service()}, **top) as app:
        app.deploy("--copy-every", "1h", "--scale", "web=2")
        key = allowed(app)
        assert "remove db, which has data" in refusal(key, "deploy data", project({"web": service()}))
        assert "weaken the copies of db" in refusal(key, "deploy data", project(app.services, **top, **{"x-faering": {"copy_every": "never"}}))
        larger = project({"db": {**db, "mem_limit": "128m"}, "web": service(scale=3)}, **top)
        text = refusal(key, "deploy data", larger)
        for option in ("--max-instances 4", "--max-memory 128m"):
            assert f'"faering app allow data ci {option}"' in text
            one.sh("m1", f"faering app allow data ci {option}")
        key.ok("deploy data", larger)
        assert len(app.ps()) == 4 and "instances=4,memory=128m" in app.app("keys")
        assert "warning: --max-memory is 512 bytes" in one.sh("m1", "faering app allow data ci --max-memory 512 2>&1")
        assert "--max-memory" not in one.sh("m1", "faering app allow data ci --max-memory 1.5g 2>&1") and "memory=1536m" in app.app("keys")


def test_an_application_that_amounts_to_root(one):
    with Application(one, "tool", {"web": service()}) as app:
        key, viewer = allowed(app), Key(one, "viewer")
        app.services["web"]["volumes"] = ["/var/run/docker.sock:/var/run/docker.sock"]
        lines = refusal(key, "deploy tool", project({"db": service(), "web": {**app.services["web"], "ports": ["8083:80"]}})).splitlines()
        assert "docker.sock" in lines[0] and "8083" in lines[1] and "bridge" in lines[2] and "would then amount to root" in lines[-1], lines
        assert "so the key ci would amount to root" in app.deploy("--dry-run")
        assert "so the key ci would amount to root" in app.deploy()
        changed = project({"web": {**app.services["web"], "environment": {"A": "b"}}})
        assert '"faering app allow tool ci --amounts-to-root"' in refusal(key, "deploy tool", changed)
        done = viewer.try_allow("tool")
        assert done.returncode == 1 and "docker.sock" in done.stderr and "--amounts-to-root" in done.stderr and "viewer" not in app.app("keys")
        viewer.allow("tool", "--read-only")
        app.app("allow", "ci", "--amounts-to-root")
        key.ok("deploy tool", changed)
        assert "deploys with the key ci are refused" in one.sh("m1", "faering app allow tool ci --amounts-to-root=false 2>&1")
        assert "--amounts-to-root" in refusal(key, "deploy tool", project(app.services))
        assert "docker.sock" in one.sh("m1", "! faering app allow tool viewer --read-only=false 2>&1")
        assert "viewer may deploy" in app.app("allow", "viewer", "--read-only=false", "--amounts-to-root")
        assert "key viewer" not in app.deploy("--dry-run")  # that is no news
        app.file["services"] = {"web": service()}
        app.deploy()
        assert "so the key viewer amounts to root after this change" in one.sh("m1", "faering app rollback tool --dry-run 2>&1")


@pytest.mark.parametrize("stage", ["build", "rollout"])
def test_a_key_that_is_removed_holds_nothing_up(one, stage):
    with Application(one, "late", {"web": service()}) as app:
        key = allowed(app)
        if stage == "build":
            endless, line = project({"web": {"build": "."}}, {"Dockerfile": "FROM bb\nRUN echo wait''ing; sleep 1d\n"}), "waiting"
        else:
            endless, line = project({"web": service(healthcheck={"test": "false", "start_period": "24h"})}), "replacing"
        with key.start("deploy late --wait 24h") as process:
            process.stdin.write(endless)
            process.stdin.close()
            read_until(process, line)
            key.disallow("late")
            read_until(process, "has been removed")
            assert process.wait() == 1
        assert "late is running" in (app.deploy() if stage == "build" else app.app("rollback", "--yes")) and versions(app)[0][1:] == ("root@m1", "current")
        wait_until("the build has ended", lambda: one.sh("m1", "docker ps -q").count("\n") == 1)


def test_images_of_others(one):
    with Application(one, "maker", {"web": {**service(), "image": "made", "build": "."}}) as maker, Application(one, "taker", {"web": service()}) as app:
        maker.write("Dockerfile", "FROM bb\nRUN echo theirs >/secret\n")
        maker.deploy()
        key, theirs = allowed(app), maker.inspect("web.1")
        for name in (theirs["Config"]["Image"], theirs["Image"]):
            assert "compose.yaml:" in refusal(key, "deploy taker", project({"web": service(image=name)}))
            files = {"Dockerfile": f"FROM bb\nCOPY --from={name} /secret /\n"}
            assert "line 2 of the Dockerfile" in refusal(key, "deploy taker", project({"web": {"build": "."}}, files))
        assert "faering app allow taker KEY --image" in refusal(key, "deploy taker", project({"web": service(image="made", pull_policy="never")}))

        secret = {"secrets": {"word": {"environment": "HOME"}}}
        files = {"Dockerfile": "FROM bb\nRUN --mount=type=secret,id=word cp /run/secrets/word /word\n"}
        key.ok("deploy taker -e HOME=/project", project({"web": service(image="made", build={"secrets": ["word"]})}, files, **secret))
        assert app.sh("web", "cat /word") == "/project" and one.sh("m1", "docker run --rm made cat /secret") == "theirs\n"

        app.app("allow", "ci", "--image", "made")
        key.ok("deploy taker", project({"web": service(image="made")}))
        assert app.sh("web", "cat /secret") == "theirs"


@pytest.fixture(name="registry")
def registry_fixture(one: HostMachines, tmp_path: Path) -> Iterator[None]:
    """It is in the LAN. The cluster is logged in there, which the repository "private" needs."""
    switch = ["nsenter", "-n", "-t", str(one.hosts["m1"].hosts.keeper_id)]
    with subprocess.Popen([*switch, sys.executable, "-B", ROOT / "tests/integration/registries.py", "5000", tmp_path]) as process:
        try:
            one.write("m1", "/etc/docker/daemon.json", json.dumps({"insecure-registries": [REGISTRY]}))
            wait_until("the registry answers", lambda: one.run("m1", "curl", "-s", f"http://{REGISTRY}/v2/").returncode == 0)
            one.sh("m1", f"systemctl restart faering-containers; echo secret | faering registry login {REGISTRY} -u me --password-stdin")
            yield
        finally:
            process.terminate()


@pytest.mark.usefixtures("registry")
def test_public_images_are_free_and_private_ones_need_a_word(one):
    def job(**keys: object) -> dict:
        return {"job": {"command": "cat /name", "x-faering": {"once": True}, **keys}}

    key = Key(one, "ci")
    with Application(one, "pulls", {}) as app:
        assert "has not been deployed yet" in key.allow("pulls")
        key.ok("deploy pulls", project(job(image=f"{REGISTRY}/open")))
        key.ok("deploy pulls", project(job(build="."), {"Dockerfile": f"FROM {REGISTRY}/base\n"}))
        assert REGISTRY not in one.sh("m1", "docker images") and versions(app)[-1] == (2, "key:ci", "current")
        private = (project(job(image=f"{REGISTRY}/private")), project(job(build="."), {"Dockerfile": f"FROM {REGISTRY}/private\n"}))
        for data in private:
            assert f'"faering app allow pulls KEY --image {REGISTRY}/private"' in refusal(key, "deploy pulls", data)
        app.app("allow", "ci", "--image", f"{REGISTRY}/private")
        for data in private:
            key.ok("deploy pulls", data)


@pytest.mark.usefixtures("registry")
def test_a_base_that_the_application_has_pulled_is_not_pulled_again(one, tmp_path):
    files = {"Dockerfile": f"FROM {REGISTRY}/private:base\nCOPY --from={REGISTRY}/tool /name /tool\n"}
    with Application(one, "bases", {"job": {"build": ".", "command": "cat /tool", "x-faering": {"once": True}}}) as app:
        app.write("Dockerfile", files["Dockerfile"])
        key, requests = allowed(app), (tmp_path / "log").read_text()
        assert "unchanged" in key.ok("deploy bases", project(app.services, files)) and (tmp_path / "log").read_text() == requests
        assert "KEY --image" in refusal(key, "deploy bases --pull", project(app.services, files))
