"""Stored variables reach a version without its source: `faering app env apply` and `faering app rollback --keep-variables`."""
import json
import re
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, Application, edition, kill_at, prepare, service
from machines import Machines
from released_build import LAST_RELEASE, older_programs, upgrade_programs


@pytest.fixture(scope="module", name="pair")
def pair_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("apply"), 2) as machines:
        yield prepare(machines)


def elsewhere(machines: Machines, command: str, code: int = 0) -> str:
    """m2 has never seen the project."""
    done = machines.run("m2", "sh", "-c", f"faering app {command} 2>&1")
    assert done.returncode == code, done.stdout
    return done.stdout


def versions(app: Application) -> list[tuple[int, int]]:
    return [(row["version"], row["previous"]) for row in json.loads(app.app("versions", "--json"))]


def built(**keys: object) -> dict:
    one = service(build=".", healthcheck=QUICK_CHECK, **keys)
    del one["image"]
    return one


def test_a_variable_is_applied_as_a_deploy_would_and_nothing_is_built(pair):
    web = built(env_file=".env", environment={"URL": "db://${PASSWORD}@db", "GIVEN": "${GIVEN}"}, secrets=["token"], configs=["note"],
                volumes=["./zone:/zone:ro", "./www:/www:ro"])
    cache = {"image": "bb", "init": True, "command": "sh -c 'echo ${PASSWORD} >/tmp/said; sleep 1d'", "healthcheck": QUICK_CHECK}
    top = {"secrets": {"token": {"environment": "TOKEN"}}, "configs": {"note": {"content": "for ${PASSWORD}"}}}
    with edition(Application(pair, "keys", {"web": web, "cache": cache, "other": service(healthcheck=QUICK_CHECK)}, **top), "first") as app:
        for name in ("www/a/b", "www/a-b", "www/a.b/c", "www/Z", "zone"):
            app.write(name, name)
        app.write(".env", "PASSWORD=old\nTOKEN=old\n")
        app.deploy("-e", "GIVEN=once")
        starts = app.starts()
        assert "change no service" in elsewhere(pair, "env apply keys")

        assert '"faering app env apply keys"' in elsewhere(pair, "env set keys PASSWORD=hunter2 TOKEN=new ADDED=too")
        said = elsewhere(pair, "env apply keys --dry-run")
        assert "3 services, 2 to change" in said and "variable URL" in said and "hunter2" not in said and app.starts() == starts, said
        assert "add --yes" in elsewhere(pair, "env apply keys", 1)
        said = elsewhere(pair, "env apply keys --yes")
        assert "uilding" not in said and "keys is running" in said and app.starts()["other.1"] == starts["other.1"], said
        assert app.sh("web", "echo $URL $ADDED $GIVEN $(cat /run/secrets/token /note /edition)") == "db://hunter2@db too once newfor hunter2first"
        assert app.sh("cache", "cat /tmp/said") == "hunter2"
        assert "3 services, unchanged" in app.deploy("-e", "GIVEN=once")

        elsewhere(pair, "env unset keys ADDED")
        elsewhere(pair, "env apply keys --yes")
        assert app.sh("web", "echo ${ADDED-gone}") == "gone"
    assert "_sources" not in pair.sh("m1", "faering files list")


def test_what_cannot_be_applied_is_named(pair):
    web = service(healthcheck=QUICK_CHECK, environment={"WORD": "literal"}, mem_limit="${MEMORY:-64m}")
    with Application(pair, "named", {"web": web, "idle": service(healthcheck=QUICK_CHECK, environment={"WORD": "${WORD:?}"})}) as app:
        elsewhere(pair, "env set named WORD=literal")
        app.deploy()
        web["environment"]["WORD"] = "${WORD}"  # the result is the same, so this makes no version
        assert "unchanged" in app.deploy()
        app.app("stop", "idle")
        elsewhere(pair, "env set named MEMORY=128m")
        assert "keys of web, which only a deploy can apply: mem_limit" in elsewhere(pair, "env apply named --yes", 1)
        elsewhere(pair, "env set named WORD=new")
        said = elsewhere(pair, "env apply named --yes")
        assert "mem_limit" in said and "idle is stopped, and keeps its variables" in said, said
        assert app.sh("web", "echo $WORD") == "new" and app.states()["idle.1"] == "stopped"
        elsewhere(pair, "env unset named WORD")
        assert "the variable WORD needs a value" in elsewhere(pair, "env apply named --yes", 1)
        assert versions(app) == [(1, 0), (2, 1)]


def test_a_wrong_variable_is_rolled_back_or_mends_a_first_deploy(pair):
    web = service('test "$WORD" = right || exit 1', healthcheck=QUICK_CHECK, environment={"WORD": "${WORD}"})
    with Application(pair, "wrong", {"web": web}) as app:
        assert app.try_deploy("-e", "WORD=typo").returncode == 1
        elsewhere(pair, "env set wrong WORD=right")
        elsewhere(pair, "env apply wrong --yes")
        elsewhere(pair, "env set wrong WORD=typo")
        said = elsewhere(pair, "env apply wrong --yes", 1)
        assert "runs version 2 again" in said and "the next deploy makes this change again: variable WORD of web" in said.splitlines()[-1], said
        assert [one["version"] for one in json.loads(app.app("versions", "--failed", "--json"))] == [1, 3]


def test_a_rollback_keeps_a_new_password_and_runs_no_migration_again(pair):
    migrate = {"build": ".", "command": "sh -c 'echo migrated $$(cat /edition) $$PASSWORD'", "environment": ["PASSWORD"]}
    web = built(environment=["PASSWORD", "EARLIER"], depends_on={"migrate": {"condition": "service_completed_successfully"}})
    with Application(pair, "back", {"migrate": migrate, "web": web}) as app:
        elsewhere(pair, "env set back PASSWORD=old EARLIER=needed")
        for text in ("first", "second", "third"):
            edition(app, text).deploy()
        elsewhere(pair, "env set back PASSWORD=new")
        elsewhere(pair, "env apply back --yes")
        runs = app.app("logs", "migrate").count("migrated")

        said = elsewhere(pair, "rollback back --dry-run")
        assert "other variables than are stored today" in said and "variable PASSWORD of web" in said and "--keep-variables" in said, said
        assert "stored today" not in elsewhere(pair, "rollback back --dry-run --keep-variables=false")
        said = pair.sh("m2", "printf 'y\\ny\\n' | script -qec 'faering app rollback back' /dev/null")
        assert "Keep today's variables?" in said and "So this goes back to version 2" in said and "migrate has run with that version" in said, said
        assert app.sh("web", "echo $PASSWORD $(cat /edition)") == "new second"

        elsewhere(pair, "env unset back EARLIER")
        elsewhere(pair, "rollback back --keep-variables --yes")
        assert app.sh("web", "echo $PASSWORD $EARLIER $(cat /edition)") == "new needed first"
        assert versions(app)[-2:] == [(5, 1), (6, 0)] and app.app("logs", "migrate").count("migrated") == runs
        assert "rolled back to version 1 with today's variables, as version 6" in pair.sh("m1", "faering events back")
        assert "the newer version 6, which root@m2 has made from version 1 (" in pair.sh("m1", "faering app rollback back 2 --dry-run 2>&1")
        assert "migrated first new" in app.app("run", "migrate")
        elsewhere(pair, "rollback back 2 --yes")
        assert app.sh("web", "echo $PASSWORD") == "old"


def test_a_rollback_that_fails_with_an_old_password_ends_with_the_cure(pair):
    web = service('test "$PASSWORD" = "$(cat /rows/password || echo old)" || exit 1', healthcheck=QUICK_CHECK, volumes=["rows:/rows"],
                  environment={"PASSWORD": "${PASSWORD}", "N": "${N}"})
    with Application(pair, "stale", {"web": web}, volumes={"rows": {}}) as app:
        elsewhere(pair, "env set stale PASSWORD=old")
        app.deploy("-e", "N=1")
        app.sh("web", "echo new >/rows/password")
        elsewhere(pair, "env set stale PASSWORD=new")
        app.deploy("-e", "N=2")
        advice = elsewhere(pair, "rollback stale --yes", 1).splitlines()[-1]
        assert "variable PASSWORD of web" in advice and '"faering app rollback stale 1 --keep-variables"' in advice, advice
        elsewhere(pair, "rollback stale 1 --keep-variables --yes")
        assert app.sh("web", "echo $PASSWORD $N") == "new 1"


def test_a_variable_that_is_no_longer_stored_never_comes_back_in_silence(pair):
    with edition(Application(pair, "gone", {"web": built(env_file=".env")}), "first") as app:
        app.write(".env", "TOKEN=development\n")
        elsewhere(pair, "env set gone TOKEN=production")
        app.deploy()
        edition(app, "second").deploy()
        elsewhere(pair, "env unset gone TOKEN")
        assert "get the value that .env or the shell had at the last deploy: TOKEN" in elsewhere(pair, "env apply gone --yes")
        assert "change no service" in elsewhere(pair, "env apply gone --yes")
        for change in ("set gone ADDED=1", "unset gone ADDED"):
            elsewhere(pair, f"env {change}")
            elsewhere(pair, "env apply gone --yes")
        app.app("stop", "web")
        said = elsewhere(pair, "rollback gone --keep-variables --yes")
        assert "goes back to version 1" in said and "stored when that version was deployed: TOKEN" in said, said
        assert "also starts what is stopped: web" in said and app.sh("web", "echo ${ADDED-none} $TOKEN $(cat /edition)") == "none production first"


def test_the_version_of_an_interrupted_deploy_does_not_go_live(pair):
    migrate = {"image": "bb", "init": True, "command": "true"}
    web = service(healthcheck=QUICK_CHECK, environment=["WORD"], depends_on={"migrate": {"condition": "service_completed_successfully"}})
    with Application(pair, "aborted", {"migrate": migrate, "web": web}) as app:
        app.deploy()
        migrate["command"] = "sh -c 'echo migrating; exec sleep 1d'"
        app.services["added"] = service()
        kill_at(pair, app.command(), "to change", "INT", (app, "migrating")).communicate()
        elsewhere(pair, "env set aborted WORD=new")
        assert 'undo it with "faering app rollback aborted"' in elsewhere(pair, "env apply aborted --yes", 1)
        said = " ".join(elsewhere(pair, "rollback aborted --yes").split())
        assert re.search(r"2 services, 2 to change migrate bb m. changed: setting Cmd web bb m. unchanged added bb m. removed This undoes", said), said
        assert "2 services, 1 to change" in elsewhere(pair, "env apply aborted --yes")


@pytest.mark.variant
def test_services_of_different_deploys_each_keep_their_file(pair):
    services = {name: service(healthcheck=QUICK_CHECK, environment={"TEXT": "one ${WORD}"}) for name in ("web", "worker")}
    with Application(pair, "parts", services) as app:
        elsewhere(pair, "env set parts WORD=old")
        app.deploy()
        for one in services.values():
            one["environment"]["TEXT"] = "two ${WORD}"
        app.deploy("--only", "web")
        elsewhere(pair, "env set parts WORD=new")
        elsewhere(pair, "env apply parts --yes")
        assert [app.sh(name, "echo $TEXT") for name in services] == ["two new", "one new"]


@pytest.mark.full
def test_versions_of_the_last_release_get_their_files_later_and_a_fall_back_runs_what_was_applied(tmp_path):
    with Machines(tmp_path, 2, programs=older_programs(tmp_path, LAST_RELEASE)) as machines:
        app = Application(prepare(machines), "older", {"web": service(healthcheck=QUICK_CHECK, environment={"WORD": "${WORD}", "N": "${N}"})})
        elsewhere(machines, "env set older WORD=old")
        app.deploy("-e", "N=1")
        app.deploy("-e", "N=2")
        upgrade_programs(machines)
        assert "no Compose file for web" in elsewhere(machines, "env apply older --yes", 1)
        assert "unchanged" in app.deploy("-e", "N=2")
        elsewhere(machines, "env set older WORD=new")
        elsewhere(machines, "env apply older --yes")
        assert "cannot get today's variables" in elsewhere(machines, "rollback older 1 --keep-variables --yes", 1)
        app.services["web"]["command"] = "false"
        assert app.try_deploy("-e", "N=2").returncode == 1

        upgrade_programs(machines, source="programs")
        app.services["web"]["command"] = service()["command"]
        assert "unchanged" in app.deploy("-e", "N=2") and app.sh("web", "echo $WORD") == "new"
        elsewhere(machines, "rollback older --yes")
        upgrade_programs(machines)
        assert "version 4" in elsewhere(machines, "versions older --failed")
        elsewhere(machines, "env apply older --yes")
        assert app.sh("web", "echo $WORD $N") == "new 2"
