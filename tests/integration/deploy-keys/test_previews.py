"""Previews of branches, through a real sshd. src/app/deploy-key/test-preview.c has each line that a preview leaves out."""
import json
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from applications import Application, service
from deploy_keys import Key, archive, keyed_machines, needs_sshd, read_until
from host_machines import HostMachines
from hosts import wait_until
from released_build import LAST_RELEASE, boot_build, build_release
from stores import BUILD

pytestmark = needs_sshd

WEB = {"image": "bb", "init": True, "command": "httpd -f -h /etc"}
KEEPS = {"services": {"web": {**WEB, "volumes": ["rows:/rows"]}}, "volumes": {"rows": {}}}
TIMER = "faering-previews.timer"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("previews")) as machines:
        yield machines


def project(file: dict, files: dict | None = None) -> bytes:
    return archive({"compose.yaml": json.dumps(file, indent=1), **(files or {})})


def allowed(machines: HostMachines, pattern: str, *options: str, name: str = "previews") -> Key:
    key = Key(machines, name)
    key.allow(pattern, "--publish", "web:80=*.preview.test", "--image", "bb", *options)
    return key


def refusal(key: Key, line: str, data: bytes = b"") -> str:
    done = key.run(line, data)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stderr


def listed(machines: HostMachines, prefix: str, machine: str = "m1") -> dict[str, dict]:
    return {row["name"]: row for row in json.loads(machines.sh(machine, "faering app list --json")) if row["name"].startswith(prefix)}


def traces(machines: HostMachines, name: str, machine: str = "m1") -> list[str]:
    """All that the cluster and the engine have under the name."""
    looks = ("faering store ls --recursive /_faering/applications", "faering store ls --recursive /_faering/application-keys || true",
             "faering files list", "faering volume list", "faering fleet list-unit-files", "docker ps -a", "docker volume ls", "docker images")
    return [line for line in machines.sh(machine, "; ".join(looks)).splitlines() if name in line and "/locks/" not in line]


def removals(machines: HostMachines, name: str, machine: str = "m1") -> list[dict]:
    events = [json.loads(line) for line in machines.sh(machine, "faering events -o json").splitlines()]
    return [event for event in events if (event["type"], event["subject"], event["action"]) == ("application", name, "removed")]


def expire_now(machines: HostMachines, machine: str = "m1") -> None:
    """Saves the wait for the timer."""
    machines.run(machine, "systemctl", "start", "faering-previews.service")


def test_the_file_of_production_makes_a_preview_that_has_nothing_of_it(one):
    one.sh("m1", "mkdir -p /srv/uploads; echo theirs >/srv/uploads/file; docker run --rm -v shop-pr-1_rows:/rows bb touch /rows/theirs")
    web = {"build": ".", "init": True, "command": "httpd -f -h /www", "env_file": ".env", "ports": ["8080:80"], "mem_limit": "1g",
           "volumes": ["/srv/uploads:/uploads"], "networks": ["default", "back"], "x-faering": {"publish": "80=shop.test"}}
    db = service(volumes=["rows:/rows", "/unnamed", "./files:/files"], container_name="shop-db", **{"x-faering": {"store": True}})
    top = {"volumes": {"rows": {"name": "rows"}}, "networks": {"back": {"name": "back"}}, "x-faering": {"copy_every": "1h"}}
    with Application(one, "shop", {"web": web, "db": db}, **top) as shop:
        shop.write("Dockerfile", "FROM bb\nRUN mkdir /www; echo production >/www/index.html\n")
        one.sh("m1", "faering app env set shop SECRET=production ONLY=production; faering app env set 'shop-pr-*' SECRET=previews")
        shop.deploy()
        shop.sh("db", "touch /rows/theirs")
        key, starts = allowed(one, "shop-pr-*", "--max-memory", "64m"), shop.starts()
        data = project(shop.file, {"Dockerfile": "FROM bb\nRUN mkdir /www; echo branch >/www/index.html\n"})
        assert "dry run" in key.ok("deploy shop-pr-1 --dry-run", data) and not listed(one, "shop-pr")
        said = key.ok("deploy shop-pr-1", data)
        for part in ("ports of web", "publish of web", "copy_every", "/srv/uploads", "rows is replaced", "back is replaced", "memory limit of web is 64m",
                     "is running: https://shop-pr-1.preview.test"):
            assert part in said, said

        def inside(name: str, script: str) -> str:
            return one.sh("m1", f"faering app exec shop-pr-1 {name} -- sh -c '{script}'").strip()

        assert inside("web", "echo $SECRET,$ONLY,$FAERING_PREVIEW_HOST; ls /uploads") == "previews,,shop-pr-1.preview.test"
        assert inside("db", "ls /rows; touch /rows/own; wget -qO- web") == "branch"
        assert one.sh("m1", "docker inspect -f '{{.HostConfig.Memory}}' shop-pr-1.db.1") == f"{64 << 20}\n"
        for host, page in (("shop-pr-1.preview.test", "branch\n"), ("shop.test", "production\n")):
            visit = ("curl", "-sk", "--resolve", f"{host}:443:127.0.0.1", f"https://{host}")
            wait_until(f"{host} answers", lambda visit=visit, page=page: one.run("m1", *visit).stdout == page)
        assert "expires in" in listed(one, "shop-pr")["shop-pr-1"]["why"] and "previews=10,expire=7d" in one.sh("m1", "faering app keys")

        one.sh("m1", "faering app env set 'shop-pr-*' SECRET=changed; faering store set /_faering/application-keys/shop-pr-1/a b")
        key.ok("deploy shop-pr-1", data)
        assert inside("web", "echo $SECRET") == "changed" and inside("db", "ls /rows") == "own"
        key.ok("rollback shop-pr-1")
        one.sh("m1", "faering volume copy shop-pr-1.added.rows")
        for part in ("/heads/", "/versions/", "/application-keys/", "_variables.", ".added.rows", ".folder", "-web@1", ".db.1", "faering.invalid"):
            assert part in "".join(traces(one, "shop-pr-1")), part
        assert "removed with its data" in key.ok("remove shop-pr-1") and "no preview" in key.ok("remove shop-pr-1")
        assert [line.split() for line in traces(one, "shop-pr-1")] == [["local", "shop-pr-1_rows"]]
        assert [event["by"] for event in removals(one, "shop-pr-1")] == ["key:previews"]
        assert shop.starts() == starts and shop.sh("db", "ls /rows") == "theirs" and shop.sh("web", "cat /uploads/file") == "theirs"
    key.disallow("'shop-pr-*'")


def test_a_key_opens_only_its_own_previews(one):
    key, other = allowed(one, "own-*"), allowed(one, "own-*", name="other")
    data = project(KEEPS)
    with Application(one, "own-real", {"web": service()}) as real:
        real.deploy()
        other.ok("deploy own-other", data)
        for name in ("own-real", "own-other"):
            for verb in ("deploy", "remove", "rollback", "restart", "logs", "ps", "versions", "diff"):
                assert "is not a preview of the key" in refusal(key, f"{verb} {name}", data)
    assert "is not a preview" in refusal(key, "deploy own-real", data)  # a removed application keeps its data
    one.sh("m1", "faering app env set own-next SECRET=a")
    assert "has variables for that name" in refusal(key, "deploy own-next", data)
    for name in ("shop", "own-", "own-a_b"):
        assert "opens only previews named own-*" in refusal(key, f"deploy {name}", data)
    assert "which a preview cannot have" in refusal(key, "deploy own-1", project({"services": {"web": {**WEB, "privileged": True}}}))
    assert "publish the service web" in refusal(key, "deploy own-1", project({"services": {"api": WEB}}))
    assert list(listed(one, "own-")) == ["own-other"]
    assert "is a preview" in Key(one, "third").try_allow("own-other").stderr

    with other.start("logs own-other -f") as process, Application(one, "own-other", KEEPS["services"], volumes=KEEPS["volumes"]) as taken:
        one.sh("m1", "faering app restart own-other")
        assert "preview" in listed(one, "own-")["own-other"]
        assert "makes it an ordinary application" in taken.deploy()
        read_until(process, "is not a preview")
        assert "is not a preview" in refusal(other, "remove own-other") and "preview" not in listed(one, "own-")["own-other"]


def test_mistaken_rules_are_refused(one):
    key, publish = Key(one, "mistaken"), ("--publish", "web:80=*.a.test")
    for application, options, said in (("a-*", (), "--publish"), ("*", publish, "cannot be a pattern"), ("a", publish, "are for previews"),
                                       ("a-*", ("--publish", "web:80=a.test"), "must be a *"),
                                       ("a-*", (*publish, "--publish", "api:80=*.b.test"), "one host name"),
                                       ("a-*", (*publish, "--max-memory", "0"), "always have limits"),
                                       ("a-*", (*publish, "--expire-after", "7"), "with its unit"),
                                       ("a-*", (*publish, "--amounts-to-root"), "neither")):
        done = key.try_allow(application, *options)
        assert done.returncode != 0 and said in done.stderr, (options, done.stderr)
    assert "mistaken" not in one.sh("m1", "faering app keys")


def test_previews_expire_without_their_key(one):
    key = allowed(one, "old-*", "--max-previews", "2")
    key.ok("deploy old-fresh", project(KEEPS))
    one.sh("m1", "faering app allow 'old-*' previews --expire-after 1s")
    refusal(key, "deploy old-broken", project({"services": {"web": {"build": "."}}}, {"Dockerfile": "FROM bb\nRUN false\n"}))
    assert "Its previews run until they expire" in one.sh("m1", "faering app disallow 'old-*' previews")
    wait_until("the broken preview is gone", lambda: expire_now(one) or not traces(one, "old-broken"))
    assert list(listed(one, "old-")) == ["old-fresh"] and "expired" in removals(one, "old-broken")[0]["reason"]
    assert one.run("m1", "systemctl", "is-active", TIMER).returncode == 0
    one.sh("m1", "faering app remove old-fresh --volumes --yes")
    assert not traces(one, "old-fresh")
    wait_until("the timer has stopped", lambda: one.run("m1", "systemctl", "is-active", TIMER).returncode != 0)


@pytest.mark.variant
def test_the_advice_for_a_preview_works(one):
    key = allowed(one, "tip-*")
    web = {**WEB, "env_file": ".env", "volumes": ["rows:/rows"], "x-faering": {"several_writers": True}}
    data = project({**KEEPS, "services": {"web": web}})
    for value in ("one", "two"):
        one.sh("m1", f"faering app env set 'tip-*' GREETING={value}")
        assert "several_writers" not in key.ok("deploy tip-1", data)
    assert "push the commit of version 1 again" in refusal(key, "rollback tip-1 --keep-variables")
    said = one.sh("m1", "faering app env set tip-1 GREETING=own 2>&1")
    assert "faering app env set 'tip-*'" in said and "will apply" not in said

    one.sh("m1", "faering app allow 'tip-*' previews --publish 'web:80=*.other.test'")
    said = refusal(key, "rollback tip-1")
    assert "tip-1.preview.test, which is not in the key's --publish" in said and "Push the commit" in said
    assert "https://tip-1.other.test" in key.ok("deploy tip-1", data)
    key.ok("remove tip-1")


def test_a_mistaken_pattern_or_name_of_a_key_is_reported(one):
    key = allowed(one, "new-*")
    assert "warning" not in one.sh("m1", "faering app env set 'new-*' A=b 2>&1")
    assert "warning: no key has the pattern new*" in one.sh("m1", "faering app env set 'new*' A=b 2>&1")
    refusal(key, "deploy new-1", project({"services": {"web": {"build": "."}}}))  # the preview exists all the same
    assert "former" not in Key(one, "beside").allow("new-*", "--publish", "web:80=*.preview.test")
    said = one.sh("m1", "faering app allow 'new-*' previews --name renamed 2>&1")
    assert "new-1 is a preview of the former key previews" in said and "is not a preview" in refusal(key, "remove new-1")
    assert "former" not in one.sh("m1", re.search('"(faering app allow .*)" hands', said)[1] + " 2>&1")
    assert "removed with its data" in key.ok("remove new-1")


def test_a_value_that_has_lost_its_quotes_is_explained(one):
    key = allowed(one, "word-*")
    for options, example in (("--subject Fix the cart", "--subject \"'two words'\""), ("--wait 1m --subject=Fix the cart -f a", "--subject \"'two"),
                             ("-e A=Fix the cart", "--env \"'NAME=two words'\"")):
        said = key.run(f"deploy word-1 {options}").stderr
        assert 'the word "the". ssh removes one pair of quotes' in said and example in said, said
    assert "quotes" not in key.run("remove word-1 word-2").stderr


def test_a_new_preview_gets_no_data_that_a_restore_has_forgotten(tmp_path: Path):
    with keyed_machines(tmp_path) as machines:
        key = allowed(machines, "pr-*")
        data = project({**KEEPS, "services": {"web": {**WEB, "volumes": ["rows:/rows", "/unnamed", "./files:/files"]}}})
        key.ok("deploy pr-known", project(KEEPS))
        machines.sh("m1", "echo secret >/root/phrase; faering backup --passphrase-file /root/phrase /root/saved; docker volume create pr-1.mine")
        key.ok("deploy pr-1", data)
        machines.sh("m1", "faering app exec pr-1 web -- touch /rows/old /unnamed/old /files/old")
        machines.sh("m1", "faering cluster leave --force && faering restore --passphrase-file /root/phrase /root/saved")
        wait_until("the key works again", lambda: key.run("ps pr-known").returncode == 0)

        (advice,) = {re.search('"(faering volume remove .*)"', refusal(key, f"{verb} pr-1", data))[1] for verb in ("deploy", "remove")}
        told = re.findall(r"volume (\S+): m1 has it, but the cluster has forgotten", machines.sh("m1", "faering volume list 2>&1"))
        assert len(told) == 3 and sorted(told) == sorted(advice.split()[3:]) and not listed(machines, "pr-1")
        wait_until("its container is gone", lambda: "pr-1.web" not in machines.sh("m1", "docker ps"))
        machines.sh("m1", f"{advice} --yes")
        assert "forgotten" not in machines.sh("m1", "faering volume list 2>&1")
        key.ok("deploy pr-1", data)
        assert "old" not in machines.sh("m1", "faering app exec pr-1 web -- ls /rows /unnamed /files")
        machines.sh("m1", "docker volume inspect pr-1.mine pr-known.added.rows")


def test_a_restored_mark_does_not_let_the_data_of_an_administrator_expire(tmp_path: Path):
    with keyed_machines(tmp_path) as machines:
        key = allowed(machines, "pr-*", "--expire-after", "1s")
        machines.sh("m1", "systemctl mask --runtime faering-previews.service")
        key.ok("deploy pr-1", project(KEEPS))
        machines.sh("m1", "echo secret >/root/phrase; faering backup --passphrase-file /root/phrase /root/saved")
        assert "ordinary application" in Application(machines, "pr-1", KEEPS["services"], volumes=KEEPS["volumes"]).deploy()
        machines.sh("m1", "faering app exec pr-1 web -- touch /rows/order")
        machines.sh("m1", "faering cluster leave --force && faering restore --passphrase-file /root/phrase /root/saved")
        wait_until("the key works again", lambda: key.run("ps pr-1").returncode == 0)

        machines.sh("m1", "systemctl unmask --runtime faering-previews.service; systemctl start faering-previews.service")
        assert listed(machines, "pr-")["pr-1"]["preview"]["held"] and "before a restore" in machines.sh("m1", "faering app list")
        machines.sh("m1", "test -e /var/lib/faering/containers/volumes/pr-1.added.rows/_data/order")
        key.ok("deploy pr-1", project(KEEPS))
        wait_until("a new push lets it expire", lambda: expire_now(machines) or not listed(machines, "pr-"))


@pytest.mark.variant
def test_forgotten_data_is_found_on_another_machine(tmp_path: Path):
    with keyed_machines(tmp_path, 2) as machines:
        key = allowed(machines, "pr-*")
        data = project({**KEEPS, "x-faering": {"machines": "m2"}})
        key.ok("deploy pr-known", project({**KEEPS, "x-faering": {"machines": "m1"}}))
        machines.sh("m1", "echo secret >/root/phrase; faering backup --passphrase-file /root/phrase /root/saved")
        key.ok("deploy pr-1", data)
        machines.sh("m1", "faering app exec pr-1 web -- touch /rows/old")
        machines.sh("m2", "faering cluster leave --force")
        said = machines.sh("m1", "faering cluster leave --force && faering restore --passphrase-file /root/phrase /root/saved")
        machines.sh("m2", re.search("faering cluster join .*", said)[0])
        wait_until("the key works again", lambda: key.run("ps pr-known").returncode == 0)
        wait_until("the volume is named", lambda: "pr-1.added.rows: m2 has it" in machines.sh("m1", "faering volume list 2>&1"))

        said = refusal(key, "deploy pr-1", data)
        assert "m2 has data of an earlier pr-1" in said and not listed(machines, "pr-1"), said
        wait_until("its container is gone", lambda: "pr-1.web" not in machines.sh("m2", "docker ps"))
        machines.sh("m1", re.search('"(faering volume remove .*)"', said)[1] + " --yes")
        key.ok("deploy pr-1", data)
        assert "old" not in machines.sh("m1", "faering app exec pr-1 web -- ls /rows")


@pytest.mark.variant
def test_the_bound_and_the_expiry_hold_across_voters(tmp_path: Path):
    with keyed_machines(tmp_path, 3) as machines:
        key = allowed(machines, "pr-*", "--max-previews", "1")
        data = project({**KEEPS, "x-faering": {"machines": "m1"}})
        with ThreadPoolExecutor() as pool:
            ends = list(pool.map(lambda name: key.run(f"deploy pr-{name}", data, machine=name), ("m1", "m2", "m3")))
        assert sorted(done.returncode for done in ends) == [0, 1, 1], ends
        assert sum("as many previews as it may have" in done.stderr for done in ends) == 2
        (name,) = listed(machines, "pr-")

        # Nobody is there at the end, the voter of the push is off, and the data is on that machine.
        machines.sh("m1", "faering app allow 'pr-*' previews --expire-after 30s")
        key.ok(f"deploy {name}", data)
        key.disallow("'pr-*'")
        machines.hosts["m1"].power_off()
        wait_until("the preview has ended", lambda: removals(machines, name, "m2"), seconds=300)
        assert listed(machines, "pr-", "m2")[name]["preview"]["ending"]
        machines.hosts["m1"].power_on()
        wait_until("its data is gone", lambda: len(removals(machines, name, "m2")) == 2, seconds=300)
        assert not traces(machines, name)


@pytest.mark.variant
def test_previews_wait_during_a_fall_back(tmp_path: Path):
    with keyed_machines(tmp_path) as machines:
        key, host = allowed(machines, "pr-*"), machines.hosts["m1"]
        for name in ("pr-waits", "pr-taken"):
            key.ok(f"deploy {name}", project(KEEPS))
        boot_build(host, build_release(LAST_RELEASE))
        wait_until("both run", lambda: machines.run("m1", "faering", "app", "list").stdout.count("running") == 2)
        ordinary = Key(machines, "ci")
        ordinary.allow("shop")
        assert "shop" in machines.sh("m1", "faering app keys") and "Permission denied" in key.run("ps pr-waits").stderr
        machines.write("m1", "/root/compose.yaml", json.dumps(KEEPS))
        machines.sh("m1", "faering deploy --yes --name pr-taken /root/compose.yaml; faering app restart pr-waits")

        boot_build(host, BUILD)
        wait_until("the key works again", lambda: key.run("ps pr-waits").returncode == 0)
        assert "is not a preview" in refusal(key, "remove pr-taken")
        wait_until("the timer runs", lambda: machines.run("m1", "systemctl", "is-active", TIMER).returncode == 0)
        key.ok("remove pr-waits")
        assert not traces(machines, "pr-waits")
