"""One knows what runs: the commits of versions, the deploys that a plan undoes, failed deploys, and the order of pushes that wait."""
import contextlib
import json
import shlex
import subprocess
from collections.abc import Iterator

import pytest
from applications import CHECK, QUICK_CHECK, Application, service
from deploy_keys import Key, archive, keyed_machines, needs_sshd, read_until
from host_machines import HostMachines
from waiting import wait_until

pytestmark = needs_sshd

GIT = "git -c user.name=tester -c user.email=tester@example.org -c init.defaultBranch=main"


@pytest.fixture(scope="module", name="pair")
def pair_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with keyed_machines(tmp_path_factory.mktemp("history"), 2) as machines:
        yield machines


class Team:
    """A repository whose first commit the owner has deployed from `app.folder`, a clone for the pushes, and a key."""

    def __init__(self, app: Application):
        self.app, self.machines, self.clone = app, app.machines, f"{app.folder}-clone"
        self.minutes = 0
        app.write("Dockerfile", "FROM bb\nCOPY code /code\n")
        app.command()
        self.machines.sh("m1", f"cd {app.folder}; {GIT} init -q")
        self.first = self.commit("The first day", app.folder)
        self.machines.sh("m1", f"{GIT} clone -q {app.folder} {self.clone}")
        app.deploy()
        self.key = Key(self.machines, f"ci-{app.name}")
        self.key.allow(app.name, "--image", "bb")

    def commit(self, subject: str, folder: str = "") -> str:
        """Changes the code, a minute after the last commit. Returns the ID."""
        self.minutes += 1
        script = f"""cd {folder or self.clone}; echo {self.minutes} >code; git add .
            GIT_COMMITTER_DATE='@{1700000000 + 60 * self.minutes} +0000' {GIT} commit -qm {shlex.quote(subject)}; git rev-parse HEAD"""
        return self.machines.sh("m1", script).strip()

    def archive(self, commit: str, form: str = "tar") -> bytes:
        self.machines.sh("m1", f"cd {self.clone}; git archive --format {form} -o /root/archive {commit}")
        return self.machines.hosts["m1"].path("/root/archive").read_bytes()

    def versions(self) -> list[dict]:
        return json.loads(self.app.app("versions", "--json"))


def built(machines: HostMachines, name: str) -> Application:
    web = service(build=".", healthcheck=QUICK_CHECK)
    del web["image"]
    return Application(machines, name, {"web": web})


def test_versions_name_their_commits_and_a_plan_each_one_that_it_undoes(pair):
    with built(pair, "shop") as app:
        team = Team(app)
        second, third = team.commit("Second"), team.commit("Don't lose the cart!")
        assert "undo" not in team.key.ok("deploy shop", team.archive(second, "tar.gz"))
        quoted = pair.sh("m1", f'cd {team.clone}; git rev-parse --sq-quote "$(git log -1 --format=%s)"').strip()
        team.key.ok(f"deploy shop --subject {quoted}", team.archive(third))
        assert [(row["commit"], row.get("subject"), row.get("dirty")) for row in team.versions()] == [
            (team.first, "The first day", None), (second, None, None), (third, "Don't lose the cart!", None)]
        assert f"{third[:7]}  Don't lose the cart!" in team.key.ok("versions shop")
        assert f"""from version 2 to 3 (commit {third[:7]} "Don't lose the cart!")""" in pair.sh("m1", "faering events shop")

        said = team.key.ok("deploy shop --dry-run", team.archive(team.first))
        assert said.count("this archive is older than its commit") == 2, said
        said = app.deploy("--dry-run")
        assert said.count("undoes the newer version") == 2 and f"this checkout lacks its commit {second[:7]}" in said, said
        said = pair.sh("m1", "faering app rollback shop 1 --dry-run 2>&1")
        assert said.count("undoes the newer version") == 2 and third[:7] in said, said
        for commit, undone in ((team.first, 2), (second, 1), (third, 0)):
            said = pair.sh("m1", f"""mkdir /srv/{commit}; cd /srv/{commit}; git -C {team.clone} archive {commit} | tar -x; touch compose.yaml
                faering deploy --name shop --dry-run 2>&1""")
            assert said.count("may undo the newer version") == said.count("built new code for web,") == undone, said

        pair.sh("m1", f"cd {app.folder}; {GIT} pull -q {team.clone}; echo tried >code")
        assert "undo" not in app.deploy()
        assert f"{third[:7]}-dirty" in app.app("versions")
        said = pair.sh("m1", f"cd {app.folder}; git checkout -qf {second}; faering deploy --dry-run 2>&1")
        assert said.count("undoes the newer version") == 2 and "version 2," not in said, said


def test_failed_deploys_are_listed_with_the_end_of_their_output(pair):
    def failures() -> list[dict]:
        return json.loads(app.app("versions", "--failed", "--json", machine="m2"))

    with built(pair, "flop") as app:
        team = Team(app)
        assert "flop has no failed deploys" in team.key.ok("versions flop --failed")
        assert pair.run("m1", "env", "-C", app.folder, "faering", "deploy", "--recreate").returncode == 1  # nobody has agreed
        pair.write("m1", f"{team.clone}/Dockerfile", "FROM bb\nRUN seq 500; printf '\\033[31mno compiler\\033[0m\\n'; false\n")
        broken = team.commit("Break the build")
        assert team.key.run("deploy flop --subject 'A try'", team.archive(broken)).returncode == 1
        app.services["web"]["command"] = "sh -c 'echo out of cheese; exit 3'"
        assert app.try_deploy().returncode == 1

        push, own = failures()
        assert (push["by"], push["commit"], push["subject"], push["version"]) == ("key:ci-flop", broken, "A try", 0)
        assert "\nno compiler\n" in push["output"] and push["output"].count("\n") == 40, push
        assert (own["by"], own["version"], own["dirty"]) == ("root@m1", 2, True) and "out of cheese" in own["output"], own
        assert f'commit {broken[:7]} "A try"):\n    ' in team.key.ok("versions flop --failed")
        assert f"failed with version 2 (commit {team.first[:7]}-dirty" in pair.sh("m1", "faering events flop")
        assert "cheese" not in pair.sh("m1", "faering store ls --recursive /_faering/applications | xargs -n1 faering store get 2>&1 || true")

        for number in range(9):
            assert team.key.run(f"deploy flop --subject {number}", archive({"compose.yaml": "services: ["})).returncode == 1
        assert [one["subject"] for one in failures()] == ["The first day", *map(str, range(9))] and "invalid YAML" in failures()[-1]["output"]
        team.key.allow("flop", "--read-only")
        assert "read-only" in team.key.run("versions flop --failed").stderr
    assert "flop" not in pair.sh("m1", "faering files list")


def test_deploys_that_wait_keep_their_order_through_different_voters(pair):
    """Each push is sent when the one before it waits. The owner's variable is set in between, after later pushes could have read it."""
    def push(number: int, machine: str, sign: str) -> subprocess.Popen:
        check = {**CHECK, "start_period": "200s"} if number == 1 else QUICK_CHECK
        web = service(environment={"NUMBER": number, "WORD": "${WORD}"}, healthcheck=check)
        process = sessions.enter_context(key.start(f"deploy line --subject {number}", machine=machine))
        process.stdin.write(archive({"compose.yaml": json.dumps({"services": {"web": web}})}))
        process.stdin.close()
        read_until(process, sign)
        return process

    with Application(pair, "line", {"web": service(environment={"WORD": "${WORD}"}, healthcheck=QUICK_CHECK)}) as app, contextlib.ExitStack() as sessions:
        pair.sh("m1", "faering app env set line WORD=old")
        app.deploy()
        key = Key(pair, "pusher")
        key.allow("line")
        waiting = [push(1, "m1", "replacing"), push(2, "m1", "another deploy of this key"), push(3, "m2", "a command of key:pusher")]
        setting = sessions.enter_context(subprocess.Popen(pair.command("exec", "m2", "--", "faering", "app", "env", "set", "line", "WORD=new"),
                                                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0))
        read_until(setting, "2 commands have come earlier")
        app.services["web"]["environment"]["NUMBER"] = "owner"
        owner = sessions.enter_context(subprocess.Popen(app.command("--subject", "owner"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, bufsize=0))
        read_until(owner, "3 commands have come earlier")
        waiting += [setting, owner, push(4, "m2", "4 commands"), push(5, "m1", "5 commands")]
        release = ["faering", "app", "exec", "line", "web", "--", "sh", "-c", 'test "$NUMBER" = 1 && >/tmp/well']
        wait_until("the first push runs", lambda: pair.run("m1", *release).returncode == 0)
        for process in waiting:
            said = process.stdout.read().decode()
            assert process.wait() == 0, said
        assert [row.get("subject") for row in json.loads(app.app("versions", "--json"))] == [None, "1", "2", "3", "owner", "4", "5"]
        assert "variable WORD" in app.app("diff", "4", "5") and app.sh("web", "echo $NUMBER $WORD") == "5 new"
        assert not json.loads(pair.sh("m1", "curl -sf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-locks"))["records"]
