"""A shipped project from other computers and from deploy keys, and across a restore and a fall-back. test_deploy_shipped.py has the rules of editions."""
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import BUSYBOX, QUICK_CHECK, Application, service
from computers import Desk, desk, needs_desk
from deploy_keys import Key, archive
from host_clusters import WITH_PASSPHRASE
from host_machines import HostMachines
from hosts import Hosts, wait_until
from laptops import HOME, keyholder, prepare_ssh
from released_build import LAST_RELEASE, boot_build, build_release
from shipped import files_of, ship
from stores import BUILD

pytestmark = needs_desk
COMPOSE = "include: [faering:kv]\n"


@pytest.fixture(scope="module", name="office")
def office_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    with desk(tmp_path_factory.mktemp("shipped")) as office:
        yield office


def inside(office: Desk, name: str, script: str = "cat /parts/edition") -> str:
    return office.machines.sh("m1", f"faering app exec {name} kv -- sh -c '{script}'").strip()


def test_the_script_and_a_push_keep_the_edition_and_a_key_gains_nothing(office: Desk) -> None:
    machines, user = office.machines, office.user("mac")
    ship(machines, 1)
    user.write("shop/compose.yaml", COMPOSE)
    assert "give them with -e, if you need them: PASSWORD." in user.ok("cd shop && PASSWORD=private faering deploy --yes")
    assert inside(office, "shop", "echo $PASSWORD") == "none"
    key = Key(machines, "ci")
    key.allow("shop", "--image", "bb")
    ship(machines, 2)
    said = key.ok("deploy shop", archive({"compose.yaml": COMPOSE}))
    assert "unchanged" in said and "stays at edition 1" in said
    assert "unchanged" in user.ok("cd shop && faering deploy --yes")

    key.ok("deploy shop", archive({"compose.yaml": COMPOSE + "services: {kv: {build: {args: [EXTRA=pushed]}}}"}))
    assert inside(office, "shop", "cat /parts/edition /extra").split() == ["1", "pushed"]
    for keys, why in (("privileged: true", "privileged"), ("volumes: [/srv/other:/other]", "/srv/other"),
                      ("build: {context: /usr/share}", "outside of the archive")):
        done = key.run("deploy shop", archive({"compose.yaml": COMPOSE + f"services: {{kv: {{{keys}}}}}"}))
        assert done.returncode == 1 and why in done.stderr
    done = key.run("deploy shop", archive({"compose.yaml": "include: [faering:postgres]\n", ".env": "POSTGRES_PASSWORD=x\n"}))
    assert done.returncode == 1 and "faering:postgres/compose.yaml:" in done.stderr and "the key ci cannot" in done.stderr

    # The key has chosen the build's arguments, so an administrator's update builds as the key would.
    machines.sh("m1", "docker tag bb private")
    ship(machines, 2, {**files_of(2), "Dockerfile": files_of(2)["Dockerfile"].replace("FROM bb", "FROM private")})
    assert "the build of kv has failed" in user.ends_with(1, "faering app update shop kv --yes --no-copy")
    ship(machines, 2)
    user.ok("faering app update shop kv --yes --no-copy")
    assert inside(office, "shop", "cat /parts/edition /extra").split() == ["2", "pushed"]


@pytest.mark.variant
def test_the_script_with_a_key_reads_the_pinned_edition(office: Desk) -> None:
    machines, user = office.machines, office.user("mac")
    ship(machines, 1)
    user.write("own/compose.yaml", COMPOSE)
    user.ok("""cd own && faering deploy --yes && cd && ssh-keygen -q -t ed25519 -N '' -f .ssh/own && faering app allow own .ssh/own.pub --image bb &&
        printf 'Host own\\n HostName m1\\n User faering-deploy\\n IdentityFile ~/.ssh/own\\n IdentitiesOnly yes\\n' >>.ssh/config &&
        ssh own faering context script | sh -s own own && faering context use prod""")
    ship(machines, 2, files_of(2, environment=["SECRET=${SECRET:?}"]))
    assert "unchanged" in user.ok("cd own && faering --context own deploy")
    assert "give it with -e" in user.ends_with(1, "cd own && SECRET=new faering --context own deploy --pull")
    user.ok("cd own && faering --context own deploy --pull -e SECRET=new")
    assert inside(office, "own", "echo $SECRET $(cat /parts/edition)") == "new 2"


@pytest.mark.variant
def test_each_preview_has_its_own_edition(office: Desk) -> None:
    ship(office.machines, 1)
    key = Key(office.machines, "previews")
    key.allow("pr-*", "--publish", "web:80=*.preview.test", "--image", "bb")
    project = archive({"compose.yaml": COMPOSE + "services: {web: {image: bb, command: httpd -f, init: true}}"})
    key.ok("deploy pr-1", project)
    ship(office.machines, 2)
    assert "unchanged" in key.ok("deploy pr-1", project)
    key.ok("deploy pr-2", project)
    assert (inside(office, "pr-1"), inside(office, "pr-2")) == ("1", "2")
    key.ok("remove pr-1")
    assert "_editions.pr-1" not in office.machines.sh("m1", "curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/files")


@pytest.mark.variant
def test_a_laptops_edition_stays_in_the_cluster_and_in_its_backup(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        first, laptop, second = hosts
        hosts.power_on()
        machines = HostMachines(hosts)
        first.ok("faering", "cluster", "init")
        first.sh(BUSYBOX)
        prepare_ssh([first], laptop)
        keyholder(laptop, "context", "add", "prod", f"root@{first.address}")
        keyholder(laptop, "context", "add", "viewer", f"root@{first.address}", "--read-only")
        files = {**files_of(2), "Dockerfile": files_of(2)["Dockerfile"].replace("VOLUME /data", "")}
        ship(machines, 2, files, machine="m2")
        laptop.write(f"{HOME}/shop/compose.yaml", COMPOSE)
        keyholder(laptop, "--context", "prod", "deploy", "shop/compose.yaml", "--yes")
        ship(machines, 3, machine="m2")
        assert "has edition 3, and it runs edition 2" in keyholder(laptop, "--context", "viewer", "app", "update", "--check")
        first.write("/root/shop/compose.yaml", COMPOSE)
        assert "unchanged" in first.ok("faering", "deploy", "/root/shop/compose.yaml", "--yes")  # its release lacks the project

        first.sh(WITH_PASSPHRASE.format("backup", "saved"))
        second.path("/root/saved").write_bytes(first.path("/root/saved").read_bytes())
        first.power_off()
        second.sh(WITH_PASSPHRASE.format("restore", "saved"))
        second.sh(BUSYBOX)
        ship(machines, 3, machine="m3")
        second.write("/root/shop/compose.yaml", COMPOSE)
        assert "Building kv" in second.sh("faering deploy /root/shop/compose.yaml --yes")  # the backup has no images
        assert second.sh("faering app exec shop kv -- cat /parts/edition") == "2\n"


@pytest.mark.full
def test_the_last_release_runs_it_and_the_edition_outlasts_the_fall_back(tmp_path: Path) -> None:
    def switch_to(build: Path) -> None:
        boot_build(machines.hosts["m1"], build)
        wait_until("it runs", lambda: machines.run("m1", "faering", "app", "exec", "shop", "kv", "--", "true").returncode == 0)

    released = build_release(LAST_RELEASE)
    with desk(tmp_path) as office:
        machines = office.machines
        app = Application(machines, "shop", {}, include=["faering:kv"])
        ship(machines, 1)
        app.deploy()
        ship(machines, 2)
        app.app("update", "kv", "--yes", "--no-copy")
        switch_to(released)
        assert inside(office, "shop") == "2" and not json.loads(machines.run("m1", "faering", "status", "--json").stdout)["problems"]
        assert "cannot read faering:kv" in app.try_deploy().stderr
        app.app("rollback", "--yes")
        assert inside(office, "shop") == "1"
        app.file.pop("include")
        app.services["web"] = service(healthcheck=QUICK_CHECK)
        app.deploy("--only", "web")  # its new version lacks the notes about editions
        app.file["include"] = ["faering:kv"]
        switch_to(BUILD)
        starts = app.starts()
        said = app.deploy()
        assert "unchanged" in said and "stays at edition 1" in said and app.starts() == starts
