"""The cluster keeps the images that no registry has, brings an image before it stops anything, and removes only its own."""
import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import BUSYBOX, QUICK_CHECK, Application, built_app, edition, prepare, service
from fleets import wait_for
from machines import Machines
from released_build import LAST_RELEASE, older_programs, upgrade_programs
from statuses import image_holders, status

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

NAMES = ("m1", "m2", "m3")
TAGS = "docker images --format '{{.Repository}}:{{.Tag}}'"


@pytest.fixture(name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("images")) as machines:
        yield prepare(machines)


def engine(machines: Machines, machine: str, verb: str) -> None:
    assert machines.init(machine, "POST", f"units/faering-containers.service/{verb}")[0] == 200


def test_one_server_gets_no_advice_that_needs_a_second(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as one:
        said = built_app(prepare(one), "site", volumes=["rows:/rows"]).deploy()
        assert "exists only on" not in said and "on another" not in said and "faering offsite set" in said, said
        refused = one.run("m1", "faering", "volume", "copies", "site")
        assert refused.returncode == 1 and "These begin with that name: site_rows" in refused.stderr, refused.stderr


def test_a_built_image_stays_on_two_machines_as_they_come_and_go(three: Machines) -> None:
    for machine in ("m2", "m3"):
        engine(three, machine, "stop")
    app = built_app(three, "site", **{"x-faering": {"machines": ["m1"]}})
    assert "exists only on m1" in app.deploy()
    edition(app, "second").deploy()
    wait_for("m1 has both", lambda: image_holders(three) == [{"m1"}, {"m1"}])
    assert any("on only one machine" in note and "web of site on m1" in note for note in status(three)["notes"])
    lost = three.run("m1", "faering", "fleet", "whatif", "node-loss", "m1")
    assert lost.returncode == 1 and "The image of web of site would be lost" in lost.stdout, lost.stdout

    engine(three, "m2", "start")
    wait_for("m2 has fetched both", lambda: image_holders(three) == [{"m1", "m2"}] * 2)
    (loss,) = json.loads(three.run("m1", "faering", "fleet", "whatif", "node-loss", "m1", "-o", "json").stdout)["losses"]
    assert [len(image["holders"]) for image in loss["images"]] == [1, 1]

    engine(three, "m3", "start")
    three.pull_plug("m1")
    wait_for("m3 has taken the place of m1", lambda: image_holders(three, "m2") == [{"m2", "m3"}] * 2, seconds=120)
    three.sh("m3", f"docker rmi $({TAGS})")
    wait_for("m3 has fetched them again", lambda: three.sh("m3", TAGS).count("faering.invalid/app:site.") == 2)


def test_a_rollback_and_a_move_stop_nothing_without_the_image(three: Machines) -> None:
    app = built_app(three, "shop", volumes=["rows:/rows"])
    app.deploy()
    earlier = app.inspect("web.1")["Config"]["Image"]
    edition(app, "second").deploy()
    starts, home = app.starts(), app.home()
    other = next(name for name in NAMES if name != home)

    engine(three, other, "stop")
    done = three.run("m1", "faering", "volume", "move", "shop_rows", other, "--yes")
    assert done.returncode == 1 and f"{other} cannot get the image of web of shop, so nothing was stopped" in done.stderr, done.stderr
    engine(three, other, "start")

    def remove_earlier() -> bool:
        for name in NAMES:
            three.run(name, "docker", "rmi", earlier)
        return any("earlier version whose image" in note for note in status(three)["notes"])

    wait_for("no machine has the earlier image", remove_earlier)
    done = three.run("m1", "faering", "app", "rollback", "shop", "--yes")
    assert done.returncode == 1 and "so nothing was stopped" in done.stderr, done.stderr
    assert app.starts() == starts and status(three)["ok"]

    three.sh("m1", f"faering volume move shop_rows {other} --yes")
    assert app.home() == other and app.sh("web", "cat /edition") == "second"


def test_the_bundle_of_a_deploy_that_has_ended_early_goes_with_the_application(three: Machines) -> None:
    def bundles() -> list[str]:
        return [line.split()[0] for line in three.sh("m1", "faering files list --no-legend").splitlines()]

    three.sh("m1", "echo mine >/root/note && faering files add shop.web /root/note")
    mine = bundles()
    app = built_app(three, "shop", **{"x-faering": {"machines": ["m2"]}})
    app.deploy()
    engine(three, "m2", "stop")
    assert "so nothing was stopped" in edition(app, "second").try_deploy().stderr
    assert len([name for name in bundles() if name.startswith("shop")]) == 3
    engine(three, "m2", "start")
    app.app("remove", "--yes")
    assert bundles() == mine


def test_what_a_deploy_has_fetched_goes_with_its_last_application_and_the_users_stays(three: Machines) -> None:
    """m3 serves as the registry: its images are there under names whose registry does not answer."""
    three.sh("m3", BUSYBOX)
    for name in ("pulled", "base", "wanted"):
        three.sh("m3", f"tar -C /root/bb -c . | docker import -c 'ENV A={name}' - localhost:1/{name}")
    first = edition(built_app(three, "first", image="named:1"), "first", "localhost:1/base")
    first.services.update(pulled=service(image="localhost:1/pulled", pull_policy="always"), wanted=service(image="localhost:1/wanted", pull_policy="always"),
                          loaded=service())
    second = Application(three, "second", {"pulled": service(image="localhost:1/pulled")})
    first.deploy()
    second.deploy()
    assert set(three.sh("m1", TAGS).split()) >= {"named:1", "localhost:1/base:latest", "localhost:1/pulled:latest", "localhost:1/wanted:latest"}
    three.sh("m1", "docker pull localhost:1/wanted")

    def own(machine: str) -> set[str]:
        return {tag for tag in three.sh(machine, TAGS).split() if not tag.startswith("faering.invalid/app:second.")}

    three.pull_plug("m2")
    wait_for("m2 has gone", lambda: three.sh("m1", "fleetctl list-machines --no-legend").count("\n") == 2)
    first.app("remove", "--yes")
    wait_for("m1 has only what is needed", lambda: own("m1") == {"bb:latest", "localhost:1/pulled:latest", "localhost:1/wanted:latest"})
    second.app("remove", "--yes")
    wait_for("m1 has only the user's", lambda: set(three.sh("m1", TAGS).split()) == {"bb:latest", "localhost:1/wanted:latest"})
    three.up("m2")
    wait_for("m2 has caught up", lambda: three.run("m2", "sh", "-c", "docker images -q && docker ps -aq && echo all").stdout == "all\n")
    wait_for("m3 has what it had",
             lambda: set(three.sh("m3", TAGS).split()) == {"bb:latest", *(f"localhost:1/{name}:latest" for name in ("pulled", "base", "wanted"))})


@pytest.mark.variant
def test_what_another_machine_has_built_for_another_application_replaces_no_build(three: Machines) -> None:
    """While the registry does not answer, a pull on m2 takes the image that m1 has under the name."""
    model = service(image="localhost:1/site", build=".", pull_policy="missing", healthcheck=QUICK_CHECK)
    with Application(three, "trial", {"web": model}) as trial, Application(three, "live", {"web": model}) as live:
        trial.write("Dockerfile", "FROM bb\nRUN echo trial >/origin\n")
        trial.deploy()
        three.write("m2", f"{live.folder}/Dockerfile", "FROM bb\nRUN echo live >/origin\n")
        three.write("m2", f"{live.folder}/compose.yaml", json.dumps(live.file))
        said = three.sh("m2", f"cd {live.folder}; faering deploy --yes 2>&1")
        assert "Pulling localhost:1/site on m2" in said and "(its registry does not answer), so web is built" in said
        assert live.sh("web", "cat /origin") == "live"


@pytest.mark.full
def test_no_build_of_another_application_is_taken_through_an_engine_of_the_last_release(tmp_path: Path) -> None:
    """Only m2 is upgraded. The old engine of m1 does not say whether a deploy has given a name. The command is always the new one."""
    def deploy(app: Application, machine: str) -> str:
        two.write(machine, f"{app.folder}/Dockerfile", f"FROM bb\nRUN echo {app.name} >/origin\n")
        two.write(machine, f"{app.folder}/compose.yaml", json.dumps(app.file))
        return two.sh(machine, f"cd {app.folder}; /root/faering deploy --yes 2>&1")

    with Machines(tmp_path, 2, programs=older_programs(tmp_path, LAST_RELEASE)) as two:
        upgrade_programs(prepare(two), ["m2"])
        for machine in two.status().values():
            shutil.copy(next(tmp_path.glob("newer/usr/**/bin/faering")), f"/proc/{machine['pid']}/root/root")
        for builder, taker in (("m1", "m2"), ("m2", "m1"), ("m1", "m1")):
            model = service(image=f"localhost:1/{builder}{taker}", build=".", pull_policy="missing", healthcheck=QUICK_CHECK)
            trial, live = (Application(two, name + builder + taker, {"web": model}) for name in ("trial", "live"))
            assert f"Building web on {builder}" in deploy(trial, builder)
            assert f"Building web on {taker}" in deploy(live, taker)
            assert live.sh("web", "cat /origin") == live.name
