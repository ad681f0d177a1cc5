"""What `faering deploy` does about recovery by itself, on three local machines. src/app/draft/test-guard.c has each refusal."""
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from fleets import wait_for
from machines import Machines, needs_root
from shops import printed, shop

pytestmark = pytest.mark.in_order
GUARDED = ("--copy-every", "1min", "--recover-after", "5min")


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("deploy-recovery")) as machines:
        yield prepare(machines)


def guarded(app: Application) -> set[str]:
    return {name for name in app.services if "RecoverAfter=5min" in app.machines.sh("m1", f"fleetctl cat {app.name}-{name}@1")}


def test_print_shows_the_key_or_the_refusal(tmp_path: Path) -> None:
    file = {"services": {"web": {"image": "x", "privileged": True}, "db": {"image": "x", "volumes": ["/rows"]}}}
    assert printed(tmp_path, file, *GUARDED).stdout.count("RecoverAfter=5min") == 1
    assert "no copies to recover from" in printed(tmp_path, file, "--recover-after", "5min").stderr
    assert printed(tmp_path, file, "--recover-after", "5s").returncode == 2
    file["services"]["web"]["pid"] = "service:db"
    done = printed(tmp_path, file, *GUARDED)
    assert (done.returncode, done.stdout) == (1, "") and re.search(r"compose.yaml:1:\d+: web cannot recover by itself", done.stderr)


@needs_root
def test_the_option_is_remembered_and_no_command_leads_around_the_fence(three: Machines) -> None:
    with shop(three, "shop") as app:
        app.services["side"] = service(network_mode="service:db", healthcheck=QUICK_CHECK, cap_add=["NET_ADMIN"])
        app.services["quiet"] = service(network_mode="none", healthcheck=QUICK_CHECK, volumes=["rows:/rows"])
        app.deploy()
        assert "side cannot recover by itself: with CAP_NET_ADMIN" in app.try_deploy(*GUARDED).stderr and not guarded(app)
        del app.services["side"]["cap_add"]
        output = app.deploy(*GUARDED)
        for words in ("experimental", "away for 5 minutes, up to 1 minute of confirmed writes", "is blocked: db, migrate, quiet, side.",
                      "one more full copy: now "):
            assert words in output, output
        assert "unchanged" in app.deploy() and guarded(app) == {"db", "migrate", "side", "quiet"}
        assert "with CAP_NET_ADMIN" in three.run("m1", "faering", "app", "rollback", "shop", "1", "--yes").stderr

        one_off = three.sh("m1", """mkfifo /root/hold
            faering app run shop db -- sh -c 'echo runs; read line' <>/root/hold |
            { read line; fleetctl cat $(fleetctl list-unit-files | grep -oE '^shop-db@[0-9]{4,}') || :; echo >/root/hold; }""")
        assert "One-off" in one_off and "RecoverAfter=5min" in one_off and "\nNetwork=" in one_off

        with Application(three, "other", {"reader": service(volumes=["shop_rows:/rows"], healthcheck=QUICK_CHECK)},
                         volumes={"shop_rows": {"external": True}}) as other:
            assert other.try_deploy().returncode == 1
            assert "db no longer recovers by itself" in app.deploy("--recover-after", "never") and not guarded(app)
            other.deploy()
            assert "reader of other" in app.try_deploy(*GUARDED).stderr and not guarded(app)


def outlook(three: Machines, name: str) -> dict:
    volumes = json.loads(three.sh("m1", "curl -sf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/volumes"))["volumes"]
    return next(one for one in volumes if one["name"] == f"{name}_rows")


@needs_root
def test_the_status_names_a_one_off_that_keeps_a_group_guarded(three: Machines) -> None:
    with Application(three, "left", {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {}}) as app:
        app.deploy(*GUARDED)
        status = three.sh("m1", """cd /srv/left; mkfifo /root/stay
            faering app run left db -- sh -c 'echo runs; read line' <>/root/stay |
            { read line; faering deploy --yes --recover-after never && faering status || :; echo >/root/stay; }""")
        assert re.search(r"db of left \(a one-off run\) has RecoverAfter=, but db of left", status), status


def reserve(three: Machines, name: str, machines: str) -> None:
    three.write("m1", f"/root/{name}.service", f"[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\nMemory=35%\nMachineName={machines}\n")
    three.sh("m1", f"fleetctl start /root/{name}.service")


@needs_root
def test_the_holder_needs_room_for_all_that_the_home_leaves_to_it(three: Machines) -> None:
    """Each unit takes 35 % of a machine, and m2 has one already."""
    kilobytes = int(three.sh("m1", "grep MemTotal /proc/meminfo").split()[1]) * 35 // 100

    def deploy_on_m3(name: str) -> None:
        db = service(volumes=["rows:/rows"], deploy={"resources": {"reservations": {"memory": f"{kilobytes}k"}}})
        app = Application(three, name, {"db": db}, volumes={"rows": {}}, **{"x-faering": {"machines": ["m2", "m3"]}})
        three.sh("m1", "faering machine cordon m2")
        app.deploy()
        three.sh("m1", "faering machine uncordon m2")
        app.deploy("--copy-every", "1min", "--recover-after", "20s", "--copy-to", "m2")

    def await_no_room(name: str) -> None:
        wait_for("it is held back", lambda: "could not run" in outlook(three, name)["recovery"]["why"], seconds=60)

    reserve(three, "resident", "m2")
    deploy_on_m3("one")
    wait_for("it could recover", lambda: outlook(three, "one")["recovery"]["state"] == "ready", seconds=60)
    three.sh("m1", "faering machine cordon m2")
    reserve(three, "mover", "m2 m3")
    three.sh("m1", "faering machine uncordon m2")
    await_no_room("one")

    three.sh("m1", "fleetctl destroy mover")
    deploy_on_m3("two")
    await_no_room("two")
    three.pull_plug("m3")
    wait_for("the first runs on m2", lambda: "one.db" in three.sh("m2", "docker ps"), seconds=120)
    await_no_room("two")
    assert outlook(three, "two")["hostname"] == "m3" and not outlook(three, "two")["transfers"]


def test_print_shows_the_mirror_or_what_it_cannot_cover(tmp_path: Path) -> None:
    file = {"services": {"db": {"image": "x", "volumes": ["/rows", "./uploads:/uploads"]}, "web": {"image": "x"}}}
    assert printed(tmp_path, file, *GUARDED, "--mirror", "1.5G").stdout.count("\nMirror=1.5G\n") == 1
    assert 'Add "--recover-after 20s --copy-every 1h"' in printed(tmp_path, file, "--mirror", "1G").stderr
    for size in ("20", "100M", "5T", "1G\nUser=root", "yes"):
        assert printed(tmp_path, file, *GUARDED, "--mirror", size).returncode == 2
    file["x-faering"] = {"mirror": "2G"}
    assert "\nMirror=2G\n" in printed(tmp_path, file, *GUARDED).stdout
    assert "Mirror=" not in printed(tmp_path, file, *GUARDED, "--mirror", "never").stdout
    file["services"]["db"]["volumes"].append("/srv/rows:/more")
    assert "/srv/rows is an absolute path" in printed(tmp_path, file, *GUARDED).stderr


def test_a_mirror_names_what_it_lacks_and_the_settings_that_it_overrules(tmp_path: Path) -> None:
    def said(db: dict, web: dict, *options: str) -> str:
        services = {name: {"image": "x", "volumes": ["rows:/rows"], "x-faering": own} for name, own in (("db", db), ("web", web))}
        return " ".join(printed(tmp_path, {"services": services, "volumes": {"rows": {}}}, *options).stderr.split())

    assert 'Add "--recover-after 20s", or' in said({"mirror": "1G"}, {}, "--copy-every", "1h")
    assert "cannot have a mirror without copies" in said({"mirror": "1G"}, {}, "--recover-after", "20s")
    assert "mirror" not in said({"mirror": "1G"}, {"mirror": "1024M"}, *GUARDED)
    for smaller in ("never", "512M"):
        assert "web gets the mirror of 1G" in said({"mirror": "1G"}, {"mirror": smaller}, *GUARDED)
    for option in ("never", "2G"):
        assert "gets the mirror" not in said({"mirror": "1G"}, {"mirror": "512M"}, *GUARDED, "--mirror", option)


@needs_root
def test_a_mirror_needs_two_machines_for_its_whole_group(three: Machines) -> None:
    def is_refused(first: list[str], second: list[str]) -> bool:
        app.services["db"]["x-faering"] = {"machines": first}
        app.services["reader"] = service(volumes=["rows:/rows:ro"], **{"x-faering": {"machines": second}})
        return "no second machine" in " ".join(app.try_deploy(*GUARDED, "--mirror", "1G", "--dry-run").stderr.split())

    with shop(three, "pinned") as app:
        app.deploy()
        assert is_refused(["m1"], ["m1", "m2"]) and is_refused(["m1", "m2"], ["m2", "m3"])
        assert not is_refused(["m1", "m2", "m3"], ["m2", "m3"])


@needs_root
def test_a_mirror_is_refused_on_local_machines_before_anything_changes(three: Machines) -> None:
    with shop(three, "unmirrored") as app:
        app.deploy()
        done = app.try_deploy(*GUARDED, "--mirror", "1G")
        assert done.returncode == 1 and "it is a local machine" in " ".join(done.stderr.split()), done.stderr
        assert not guarded(app)
