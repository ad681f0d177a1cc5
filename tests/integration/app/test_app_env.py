"""`faering app env`, and the commands for deploy keys where no sshd is needed."""
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, prepare, service
from machines import Machines


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("env"), 1) as machines:
        yield prepare(machines)


def refusal(machines: Machines, script: str) -> str:
    done = machines.run("m1", "sh", "-c", script)
    assert done.returncode != 0, done.stdout
    return done.stderr


def names(machines: Machines, name: str) -> list[str]:
    return [row["name"] for row in json.loads(machines.sh("m1", f"faering app env list {name} --json"))]


def test_variables_are_sealed_and_count_between_the_shell_and_the_file(one):
    web = service(environment={"A": "${A}", "B": "${B}", "LINES": "${LINES:?}", "URL": "${URL}"})
    with Application(one, "vars", {"web": web}) as app:
        app.write(".env", "A=file\nB=file\nURL=db://${A}@db\n")
        assert "first deploy" in one.sh("m1", "faering app env set vars 'A=pa$word x' B=cluster")
        one.sh("m1", r"printf '\357\273\277one\r\ntwo\r\n' | faering app env set vars LINES")
        said = app.deploy("-e", "B=option")
        assert "whatever .env says: A, LINES" in said and "B of the shell or of --env counts" in said and "pa$word" not in said
        assert app.sh("web", 'echo "$A|$B|$LINES|$URL"') == "pa$word x|option|one\ntwo|db://pa$word x@db"
        assert "word x" not in one.sh("m1", "cat $(find /var/lib/faering/store -type f) | tr -cd '[:print:]'")

        one.sh("m1", "faering app env unset vars A")
        assert names(one, "vars") == ["B", "LINES"] and one.sh("m1", "faering files list").count("_variables.vars@") == 1
        piped = one.sh("m1", f"cd {app.folder}; cat compose.yaml | faering deploy -f - --yes")
        assert "whatever .env says: B, LINES" in piped and app.sh("web", 'echo "$A $B"') == "file cluster"
        assert "variables are kept" in app.app("remove", "--yes")
        app.deploy()
        app.app("remove", "--yes", "--volumes")
        assert names(one, "vars") == [] and "_variables" not in one.sh("m1", "faering files list")


def test_variables_from_a_file_and_mistakes(one):
    one.write("m1", "/root/prod.env", "# words\r\nCOMPOSE_PROFILES=x\r\nA='a b'\r\nB=${A}c\r\n")
    one.sh("m1", "faering app env set file --env-file /root/prod.env")
    assert names(one, "file") == ["A", "B"] and names(one, "other") == []
    assert "hunter" not in refusal(one, "faering app env set file 'hunter 2'") + refusal(one, "faering app env set PASSWORD=hunter")
    assert "says how the project is read" in refusal(one, "faering app env set file COMPOSE_FILE=x")
    assert "no value was given" in refusal(one, "faering app env set file C </dev/null")
    assert "has no variable C" in refusal(one, "faering app env unset file A C") and names(one, "file") == ["A", "B"]


@pytest.mark.parametrize("keys", [{"environment": {"WORD": "${WORD:?}"}}, {"env_file": ".env"}])
def test_a_project_that_lacks_its_variables_in_another_folder_is_advised_to_give_its_name(one, keys):
    with Application(one, "moved", {"front": service(**keys)}) as app:
        one.sh("m1", "faering app env set moved WORD=x")
        app.deploy()
        download = Application(one, "moved-main", app.services)
        assert 'if it is moved in another folder, add "--name moved"' in download.try_deploy().stderr
        assert "1 service, unchanged" in download.deploy("--name", "moved")
        assert "--name moved" not in download.try_deploy("--name", "chosen").stderr
        assert "--name moved" not in Application(one, "stranger", {"back": service(**keys)}).try_deploy().stderr


def test_a_forgotten_variable_and_a_mistyped_application_get_advice(one):
    with Application(one, "staging", {"web": service(environment={"WORD": "${WORD:?}"})}) as app:
        assert 'To store it in the cluster instead, run "faering app env set staging NAME"' in app.try_deploy().stderr
        assert "warning" not in one.sh("m1", "faering app env set staging WORD=x 2>&1")
        app.deploy()
        assert "did you mean staging?" in one.sh("m1", "faering app env set stagin WORD=y 2>&1")
        assert "warning" not in one.sh("m1", "faering app env set staging WORD=y 2>&1; faering app env set staging-two WORD=y 2>&1")


def test_a_variable_is_not_called_missing_while_the_cluster_cannot_be_asked(one):
    one.write("m1", "/root/unasked.yaml", "name: unasked\nservices: {web: {image: bb, environment: {WORD: '${WORD:?}'}}}\n")
    said = refusal(one, "FLEETCTL_ENDPOINT=unix:///run/absent.sock faering deploy --yes /root/unasked.yaml")
    assert "may be stored in the cluster, which cannot be asked" in said and "absent.sock" in said and "app env set" not in said


def test_each_name_that_compose_takes_reaches_the_service(one):
    lines = ["2FA=on", "größe=1", "log-level=info", "servers[0]=a", "spring.profile=x"]
    one.write("m1", "/root/spring.env", "\r\n".join(lines))
    one.sh("m1", "faering app env set spring --env-file /root/spring.env")
    with Application(one, "spring", {"web": service(env_file=".env")}) as app:
        app.deploy()
        assert set(lines) <= set(one.sh("m1", "faering app exec spring web -- env").splitlines())
        one.sh("m1", "faering app env unset spring spring.profile 'servers[0]' größe")
        assert names(one, "spring") == ["2FA", "log-level"]


def test_a_carriage_return_at_the_end_of_a_value_is_reported(one):
    said = one.sh("m1", "faering app env set crlf STORED=hunter\r 2>&1")
    assert "argument 5 ends with a carriage return" in said
    app = Application(one, "crlf", {"web": service(environment=["A=${STORED}${SOURCED}${FILE}${MEANT}", "PASSED"])})
    app.write(".env", 'FILE=x\r\nMEANT="x\\r"\r\n')
    app.command()
    said += one.sh("m1", f"cd {app.folder}; SOURCED=hunter\r PASSED=hunter\r UNUSED=x\r faering deploy --dry-run 2>&1")
    assert sorted(re.findall(r"the value of (\w+) ends with a carriage return", said)) == ["PASSED", "SOURCED", "STORED"] and "hunter" not in said


def test_a_later_false_takes_print_back(one):
    assert "This was a dry run" in Application(one, "printed", {"web": service()}).deploy("--print", "--print=false", "--dry-run")


def test_variables_of_a_later_format_are_refused_by_name(one):
    one.sh("m1", """cd /root; echo '{"format": 2}' >variables.json; faering files add _variables.later variables.json""")
    with Application(one, "later", {"web": service()}) as app:
        assert "have format 2" in app.try_deploy().stderr and "have format 2" in refusal(one, "faering app env set later A=b")


def make_key(folder: Path, *options: str) -> str:
    (folder / "key").unlink(missing_ok=True)
    subprocess.run(["ssh-keygen", "-q", "-N", "", "-C", "a comment", "-f", folder / "key", *options], check=True)
    return (folder / "key.pub").read_text()


def test_keys_as_people_bring_them(one, tmp_path):
    for kind in ("ed25519", "ecdsa", "rsa"):
        text = make_key(tmp_path, "-t", kind)
        one.write("m1", f"/root/{kind}.pub", "\ufeff" + text.replace("\n", "\r\n"))
        assert "the key is only stored" in one.sh("m1", f"faering app allow shop /root/{kind}.pub")
        fingerprint = subprocess.run(["ssh-keygen", "-lf", tmp_path / "key.pub"], check=True, capture_output=True, text=True).stdout.split()[1]
        assert fingerprint in one.sh("m1", "faering app keys shop")
    one.write("m1", "/root/private", (tmp_path / "key").read_text())
    one.write("m1", "/root/cut.pub", text[:100])
    one.write("m1", "/root/options.pub", 'command="sh" ' + text)
    one.write("m1", "/root/other/rsa.pub", make_key(tmp_path, "-t", "ed25519"))
    for arguments, said in (("shop /root/private", "that is a private key"), ("shop /root/cut.pub", "damaged or incomplete"),
                            ("shop /root/options.pub", "is not a public key"), ("shop /root/none.pub", "No such file"),
                            ("bank /root/rsa.pub", "this key opens shop"), ("shop /root/other/rsa.pub", "another key of the name rsa"),
                            ("shop - </root/other/rsa.pub", "needs a name"), ("shop rsa --name 'a b'", "cannot be the name of a key"),
                            ("shop rsa --read-only --max-cpus 1", "takes no other settings")):
        assert said in refusal(one, f"faering app allow {arguments}"), arguments
    one.sh("m1", f"faering app disallow shop ed25519; faering app disallow shop /root/ecdsa.pub; faering app disallow shop '{fingerprint}'")
    assert json.loads(one.sh("m1", "faering app keys --json")) == [] and "has no key" in refusal(one, "faering app disallow shop rsa")
