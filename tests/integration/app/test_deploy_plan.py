"""The plan of `faering deploy` is true: about machines, files, data, gaps, other people's versions and other projects."""
import json
import os
import re
import subprocess
from collections.abc import Iterator

import pytest
from applications import CHECK, IMAGE_SERVERS, QUICK_CHECK, Application, at_terminal, prepare, service
from fleets import wait_for
from machines import Machines
from sealed_files import ETCDCTL

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

GIT = "git -c user.name=tester -c user.email=tester@example.org -c init.defaultBranch=main"


@pytest.fixture(scope="module", name="pair")
def pair_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("plan"), 2) as machines:
        yield prepare(machines)


def everything(machines: Machines) -> str:
    heads = machines.sh("m1", "curl -sSf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/applications")
    return heads + machines.sh("m1", """faering fleet list-unit-files; faering volume list; faering files list
        curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/machines | grep -c '"secrets":true' || true
        docker images --format '{{.Repository}}:{{.Tag}}'""")


def test_a_dry_run_shows_the_plan_and_changes_nothing(pair: Machines) -> None:
    """It comes first, because the first deploy makes the cluster's key."""
    services = {"db": service(volumes=["rows:/rows"]), "built": {"build": "."}, "far": {"image": "127.0.0.1:1/absent"}}
    with Application(pair, "dry", services, volumes={"rows": {}}) as app:
        app.write("Dockerfile", "FROM bb\n")
        before = everything(pair)
        said = app.deploy("--dry-run")
        assert "dry: 3 services, new" in said and re.search(r"data: rows \(stays on m[12]\)", said), said
        assert "The image of built would be built" in said and "The image of far would be pulled" in said
        assert everything(pair) == before

        del services["built"], services["far"]
        app.deploy()
        services["db"]["environment"] = {"NEW": "yes"}
        before, starts = everything(pair), app.starts()
        assert "changed: variable NEW (new)" in app.deploy("--dry-run")
        assert (everything(pair), app.starts()) == (before, starts)


def test_the_plan_names_each_gap(pair: Machines) -> None:
    def published(name: str, **keys: object) -> dict:
        return service("touch /tmp/well; httpd -h /bin", **{"x-faering": {"publish": f"80={name}.test"}}, **keys)

    services = {"db": service(volumes=["rows:/rows"], deploy={"update_config": {"order": "start-first"}}), "worker": service(),
                "pair": service(scale=2), "plain": published("plain"), "smooth": published("smooth", healthcheck=CHECK),
                "chosen": published("chosen", healthcheck=CHECK, deploy={"update_config": {"order": "stop-first"}})}
    with Application(pair, "gaps", services, volumes={"rows": {}}) as app:
        assert "gap" not in app.deploy().replace("gaps", "")
        for one in services.values():
            one["environment"] = {"NEW": "yes"}
        said = app.deploy("--dry-run")
        gaps = dict(re.findall(r"^(.*) will have a gap: (.*)$", said, re.M))
        assert "several_writers" not in said  # that is for published services
        assert sorted(gaps) == ["chosen", "db", "plain", "worker"]
        assert "same data" in gaps["db"] and "start-first" in gaps["worker"] and "no health check" in gaps["plain"] and "stop-first" in gaps["chosen"]


def on_screen(app: Application, command: str, answer: str = "y", variables: str = "NO_COLOR=1") -> str:
    app.command()
    script = f"cd {app.folder}; echo {answer} | TERM=xterm {variables} script -qc 'faering {command}' /dev/null"
    return app.machines.sh("m1", script)


def alarms(screen: str) -> list[str]:
    """The marked lines, which must stand right above the question."""
    found = re.search(r"\n\n((?:!.*\n)+)\n.*\? \[y/N\]", screen)
    assert found, screen
    return [" ".join(line.split()) for line in found[1].splitlines()]


def test_a_terminal_gets_advice_once_and_losses_last(pair: Machines) -> None:
    keys = {"healthcheck": QUICK_CHECK, "env_file": ".env", "logging": {"driver": "gelf"}, "volumes": ["./uploads:/uploads"]}
    services = {"db": service(healthcheck=QUICK_CHECK, volumes=["rows:/rows"], ports=["5432:5432"]), "web": service(**keys), "mail": service(**keys)}
    advice = ["--copy-every", "Remove the entry", "Several containers", "use a copy of", "are from the cluster", "can start first", "undoes no migration"]
    with Application(pair, "calm", services, volumes={"rows": {}}) as app:
        pair.sh("m1", "faering app env set calm KEY=stored")
        screens = []
        for edition, answer in enumerate("yyn"):
            app.write(".env", f"EDITION={edition}\n")
            screens.append(on_screen(app, "deploy", answer))
        assert [[one for one in advice if one in screen] for screen in screens] == [advice[:5], advice[5:], []], screens
        assert "gets new values" not in screens[0] and "The same holds for" in screens[0], screens[0]
        assert all(screen.count("logging driver") == 1 and "\033" not in screen for screen in screens), screens
        exposure, *others = alarms(screens[2])
        assert re.fullmatch(r"! RISK compose.yaml:\d+:\d+: db opens port 5432 .* do not stop that.", exposure)
        assert others == ["! RISK The data has no copy, and is lost with its machine.",
                          "!! DOWNTIME web, mail will have a gap: two containers must not write to the same data."]
        piped = app.deploy("--dry-run")
        assert all(one in piped for one in advice) and piped.count("logging driver") == 2 and "!" not in piped, piped
        assert alarms(on_screen(app, "app rollback calm", "n")) == others

        del services["mail"]
        services["db"]["volumes"] = ["rows:/other"]
        app.write(".env", "KEY=edited\n")
        screen = on_screen(app, "deploy", "n")
        assert "!! DOWNTIME mail stops, and is removed." in alarms(screen) and "whatever .env says: KEY" in screen, screen
        assert alarms(screen)[-1] == "!! LOSS db no longer gets the data of calm_rows at /rows. The old data is kept."
        services["db"]["volumes"], app.file["volumes"]["lines"] = ["lines:/rows"], {}
        assert alarms(on_screen(app, "deploy", "n"))[-1].endswith('If you have only renamed the volume, write "name: calm_rows" under lines.')
        pair.sh("m1", "faering volume copy calm_rows")
        assert alarms(on_screen(app, "volume rewind calm_rows --to latest", "n")) == [
            "!! DOWNTIME These units stop meanwhile: db of calm.", "!! LOSS All that was written after that copy is undone."]
        assert alarms(on_screen(app, "volume abandon calm_rows", "n"))[0].endswith("with an empty volume: db of calm.")
        assert "a part of its name: calm_rows" in on_screen(app, "volume copies rows")
        assert "give --only web" in on_screen(app, "deploy web")
        assert "run the command in that folder" in on_screen(app, "deploy .")
        assert "!! DOWNTIME  mail stops, since it gets no instance." in on_screen(app, "app scale calm mail=0 --dry-run")
        assert alarms(on_screen(app, "app remove calm --volumes", "n"))[-1].startswith("!! LOSS This deletes volume calm_rows")
        assert "\033[1;31m!! LOSS" in on_screen(app, "app remove calm", "n", "NO_COLOR=")


def test_a_rollback_says_whether_a_job_runs(pair: Machines) -> None:
    def migration(edition: str) -> dict:
        return service(f"echo {edition} >>/rows/log; exit 0", volumes=["rows:/rows"], **{"x-faering": {"once": True}})

    def roll_back(version: int, runs: list[str]) -> str:
        before = app.sh("db", "cat /rows/log").split()
        screen = on_screen(app, f"app rollback jobs {version}")
        assert "jobs is running" in screen and app.sh("db", "cat /rows/log").split() == before + runs, screen
        assert ("The job migrate has run with that version, and does not run again." in screen) == (not runs), screen
        assert ("! RISK The job migrate of that version runs again, on today's data." in alarms(screen)) == bool(runs), screen
        assert ("migrate  replacing" in screen or "migrate  starting" in screen) == bool(runs) == ("not run again\n" not in screen), screen
        return screen

    services = {"db": service(healthcheck=QUICK_CHECK, volumes=["rows:/rows"]), "migrate": migration("first")}
    with Application(pair, "jobs", services, volumes={"rows": {}}) as app:
        app.deploy()
        services["migrate"] = migration("second")
        assert "The job" not in on_screen(app, "deploy")
        assert "Go back to version 1?" in roll_back(1, [])
        screen = roll_back(2, [])
        assert "Go forward to version 2?" in screen
        pair.sh("m1", re.search('If you have rewound the data since, run "(.*)"', screen)[1])
        assert app.sh("db", "cat /rows/log").split() == ["first", "second", "second"]
        del services["migrate"]  # the cluster forgets its runs
        app.deploy()
        roll_back(2, ["second"])
        roll_back(1, ["first"])
        roll_back(2, [])


def test_the_plan_after_a_failed_first_deploy_names_what_changes(pair: Machines) -> None:
    services = {"db": service(healthcheck=QUICK_CHECK, environment={"PASSWORD": "first"}, volumes=["rows:/rows"]), "web": service("exit 1")}
    with Application(pair, "again", services, volumes={"rows": {}}) as app:
        assert app.try_deploy().returncode == 1
        assert "changed" not in app.deploy("--dry-run").partition("This was")[0]
        services["db"] |= {"environment": {"PASSWORD": "second"}, "volumes": ["rows:/other"]}
        said = app.deploy("--dry-run")
        assert re.search("  db .*; changed since the last attempt: .*variable PASSWORD", said) and "db no longer gets the data of again_rows" in said, said


def test_a_deleted_file_stays_until_the_option_removes_it(pair: Machines) -> None:
    with Application(pair, "pages", {"web": service("echo own >/www/own", volumes=["./pages:/www"])}) as app:
        for name in ("index", "prices", "notes"):
            app.write(f"pages/{name}", "first")
        (machine, folder), = re.findall(r"It lies in the volume pages.folder on (\w+), below (\S+)\.$", app.deploy(), re.M)
        assert pair.sh(machine, f"cat {folder}/project/pages/own") == "own\n"

        app.sh("web", "echo changed >/www/notes")
        pair.sh("m1", f"rm {app.folder}/pages/prices {app.folder}/pages/notes")
        said = app.deploy()
        assert "/www/prices (deleted here, but it stays)" in said and "--delete-files" in said and "(removed)" not in said, said
        assert app.sh("web", "ls /www").split() == ["index", "notes", "own", "prices"]

        assert "pages/notes has changed both here and on" in app.deploy("--delete-files")
        assert app.sh("web", "ls /www").split() == ["index", "notes", "own"]
        assert "1 service, unchanged" in app.deploy()

        pair.sh("m1", f"rm {app.folder}/pages/index")
        assert "/www/index (removed)" in app.deploy("--delete-files")
        assert app.sh("web", "ls /www").split() == ["notes", "own"]


def test_the_option_also_cleans_a_folder_that_is_too_large_for_the_store(pair: Machines) -> None:
    with Application(pair, "large", {"web": service(volumes=["./films:/films"])}) as app:
        app.write("films/short", "a film")
        pair.sh("m1", f"head -c 4M /dev/zero >{app.folder}/films/long")
        app.deploy()
        pair.sh("m1", f"rm {app.folder}/films/short")
        assert "stays in the services' copy: any such file in project/films" in app.deploy()
        assert app.sh("web", "ls /films").split() == ["long", "short"]
        app.deploy("--delete-files")
        assert app.sh("web", "ls /films") == "long" and "1 service, unchanged" in app.deploy()


def test_a_new_instance_is_said_to_begin_empty(pair: Machines) -> None:
    with Application(pair, "grow", {"db": service(volumes=["/rows"])}) as app:
        assert "empty data" not in app.deploy()
        sentence = "db 2 will begin with empty data in /rows"
        assert sentence in app.deploy("--dry-run", "--scale", "db=2") and sentence in app.app("scale", "db=2", "--dry-run")
        assert sentence in app.app("scale", "db=2")
        app.app("scale", "db=1")
        assert "empty data" not in app.app("scale", "db=2")


def test_data_goes_to_the_machine_of_the_plan_or_nothing_starts(pair: Machines) -> None:
    with Application(pair, "held", {"db": service(volumes=["rows:/rows"]), "side": service(volumes=["rows:/rows"]), "web": service()},
                     volumes={"rows": {}}) as app:
        closed = []

        def close_the_machine(said: str) -> str:
            closed.append(re.findall(r"stays on (\w+)", said)[0])
            pair.sh("m1", f"faering machine cordon {closed[0]}")
            return "y"

        try:
            code, said = at_terminal(app, {"Deploy?": close_the_machine}, "--wait", "5s")
            assert code == 1 and f"the plan has named the machine {closed[0]}" in said, said
            assert "running" not in app.states().values()
            named = re.findall(r"stays on (\w+)", app.deploy())[0]
        finally:
            pair.sh("m1", "faering machine uncordon m1; faering machine uncordon m2")
        assert named != closed[0] and app.home("db") == app.home("side") == named
        assert "MachineID" not in pair.sh("m1", "faering fleet cat held-db@1")


def test_data_that_a_machine_has_already_is_found(pair: Machines) -> None:
    with Application(pair, "found", {"db": service(volumes=["/srv/found-rows:/rows"])}) as app:
        pair.write("m2", "/srv/found-rows/note", "old")
        said = app.deploy()
        assert "the plan names no machine" in said and "stays on m" not in said, said
        assert (app.home(), app.sh("db", "cat /rows/note")) == ("m2", "old")
    for machine in pair.names:
        with Application(pair, f"seeded{machine}", {"db": service(volumes=["rows:/rows"])}, volumes={"rows": {}}) as app:
            pair.sh(machine, f"docker run --rm -v {app.name}_rows:/rows bb sh -c 'echo old >/rows/note'")
            assert "the plan names no machine" in app.deploy("--takeover", "none")
            assert (app.home(), app.sh("db", "cat /rows/note")) == (machine, "old")


def test_a_job_runs_again_for_a_new_volume_but_not_for_a_rewind(pair: Machines) -> None:
    services = {"db": service("touch /tmp/well", healthcheck=CHECK, volumes=["first:/rows"]),
                "migrate": {"image": "bb", "command": "echo migrated", "depends_on": {"db": {"condition": "service_healthy"}}, "x-faering": {"once": True}}}
    with Application(pair, "again", services, volumes={"first": {}, "second": {}}) as app:
        app.deploy()
        pair.sh("m1", "faering volume copy again_first")
        copy = json.loads(pair.sh("m1", "faering volume copies again_first --json"))[0]["id"]
        pair.sh("m1", f"faering volume rewind again_first --to {copy} --yes")
        assert "2 services, unchanged" in app.deploy()
        services["db"]["volumes"] = ["second:/rows"]
        assert "new data, so it runs again" in app.deploy()
        wait_for("the job has run twice", lambda: app.app("logs", "migrate").count("migrated") == 2)

        home = app.home("db")
        pair.sh("m1", "faering fleet stop again-db@1; faering fleet destroy again-db@1")
        pair.sh(home, "docker rm -f again.db.1; faering volume remove again_second --yes")
        assert "new data, so it runs again" in app.deploy()
        assert "2 services, unchanged" in app.deploy()


def deploy_in(machines: Machines, folder: str, *options: str, machine: str = "m1") -> tuple[int, str]:
    done = machines.run(machine, "env", "-C", folder, "faering", "deploy", "--yes", *options)
    return done.returncode, done.stdout + done.stderr


def make_project(machines: Machines, name: str, services: dict) -> None:
    """A repository /srv/NAME.git, and a checkout /srv/NAME whose Compose file lies in docker/."""
    machines.write("m1", f"/srv/{name}/docker/compose.yaml", json.dumps({"services": services, "volumes": {"rows": {}}}))
    machines.sh("m1", f"cd /srv/{name}; {GIT} init -q; {GIT} add .; {GIT} commit -qm first; {GIT} clone -q --bare . ../{name}.git\n"
                      f"{GIT} remote add origin /srv/{name}.git")


def test_another_project_of_the_same_folder_name_is_refused(pair: Machines) -> None:
    make_project(pair, "till", {"db": service(volumes=["rows:/rows"])})
    make_project(pair, "blog", {"db": service("echo blog", volumes=["rows:/rows"])})
    pair.sh("m1", f"{GIT} clone -q --depth 1 file:///srv/till.git /srv/shallow; mkdir /srv/plain; cp -r /srv/till/docker /srv/plain")
    pair.write("m1", "/srv/other/docker/compose.yaml", json.dumps({"services": {"writer": service()}}))
    with Application(pair, "docker", {}) as app:
        assert deploy_in(pair, "/srv/till/docker")[0] == 0
        starts = app.starts()
        for same in ("shallow", "plain", "till"):
            code, said = deploy_in(pair, f"/srv/{same}/docker")
            assert code == 0 and "unchanged" in said, said
        code, said = deploy_in(pair, "/srv/blog/docker")
        assert code == 1 and "/srv/till" in said and "take the volumes docker_rows" in said and "--name" in said, said
        code, said = deploy_in(pair, "/srv/other/docker")
        assert code == 1 and "m1:/srv/till/docker" in said and "remove the services db" in said, said
        assert app.starts() == starts

        app.app("remove", "--yes")
        assert deploy_in(pair, "/srv/blog/docker")[0] == 1
        assert deploy_in(pair, "/srv/blog/docker", "--name", "docker")[0] == 0
        assert deploy_in(pair, "/srv/blog/docker")[0] == 0


def test_the_plan_says_whose_version_it_undoes(pair: Machines) -> None:
    make_project(pair, "team", {"web": service(environment={"COLOUR": "red", "SIZE": "small"})})
    with Application(pair, "team", {}):
        assert deploy_in(pair, "/srv/team/docker", "--name", "team")[0] == 0
        pair.sh("m1", f"{GIT} clone -q /srv/team.git /srv/colleague; cd /srv/colleague; sed -i s/red/blue/ docker/compose.yaml; {GIT} commit -qam blue")
        assert "undoes" not in deploy_in(pair, "/srv/colleague/docker", "--name", "team")[1]

        pair.sh("m1", "sed -i s/small/large/ /srv/team/docker/compose.yaml")
        said = deploy_in(pair, "/srv/team/docker", "--name", "team", "--dry-run")[1]
        assert re.search(r"undoes the newer version 2, .* from m1:/srv/colleague/docker .*: variable COLOUR of web; this checkout lacks its commit", said), said
        pair.sh("m1", f"cd /srv/team; {GIT} checkout -q .; {GIT} pull -q /srv/colleague; sed -i s/small/large/ docker/compose.yaml")
        said = deploy_in(pair, "/srv/team/docker", "--name", "team", "--dry-run")[1]
        assert "variable SIZE" in said and "undoes the newer" not in said, said


def test_a_build_follows_the_rules_of_buildkit_from_its_next_change(pair: Machines) -> None:
    with Application(pair, "rules", {"web": {"build": ".", "init": True, "command": "sleep 1d"}}) as app:
        app.write("Dockerfile", "FROM bb\nUSER 1000\nWORKDIR /app\n")
        app.command()
        pair.sh("m1", f"cd {app.folder}; DOCKER_BUILDKIT=0 faering deploy --yes")
        assert "1 service, unchanged" in app.deploy()
        assert app.sh("web", "stat -c %u /app") == "0"
        app.write("Dockerfile", "FROM bb\nUSER 1000\nWORKDIR /app\nRUN mkdir cache\n")
        app.deploy()
        assert app.sh("web", "stat -c %u /app") == "1000"
        said = app.deploy()
        assert "1 service, unchanged" in said and "from now on" not in said


def test_a_deploy_waits_until_the_machine_with_the_image_has_announced_it(pair: Machines) -> None:
    """That is how an engine looks that has started before its store."""
    key = "/_faering/containers/images/" + json.loads(pair.sh("m1", IMAGE_SERVERS))["self"]
    with Application(pair, "early", {"web": service()}) as app:
        command = app.command()
        address = pair.sh("m1", f"{ETCDCTL} get {key}").strip()
        pair.sh("m1", f"{ETCDCTL} rm {key}")
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as deploy:
            if any("to offer its images" in line for line in deploy.stdout):  # the engine's own renewal may have come first
                pair.sh("m1", f"{ETCDCTL} set {key} {address}")
            said = deploy.communicate()[0]
        assert deploy.returncode == 0, said
        assert "faering.invalid/app" in pair.sh("m2", "docker images --filter 'reference=faering.invalid/app:early.*'")


def test_a_database_port_for_everybody_is_only_a_warning(pair: Machines) -> None:
    with Application(pair, "open", {"db": service(ports=["5432:5432"])}) as app:
        warning = r"warning: compose.yaml:\d+:\d+: db opens port 5432 \(PostgreSQL\) to the whole network"
        assert len(re.findall(warning, app.deploy("--dry-run"))) == len(re.findall(warning, app.deploy())) == 1
        starts = app.starts()
        assert re.search(warning, app.deploy()) and app.starts() == starts
        app.services["db"]["ports"] = ["127.0.0.1:5432:5432"]
        assert "warning" not in app.deploy("--dry-run")
