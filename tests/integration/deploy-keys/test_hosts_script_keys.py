"""The script with a deploy key: it gives what the key may do, and no more."""
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from computers import Desk, User, desk, needs_desk
from hosts import wait_until

pytestmark = needs_desk
COMPOSE = """services:
  web:
    build: {context: .., dockerfile: deploy/Dockerfile}
    command: sleep 100000
    init: true
    environment: {PASSWORD: "${PASSWORD:?}", TAG: "${TAG:-none}"}
    volumes: ["../på vei:/www:ro"]
    secrets: [token]
secrets:
  token: {file: ./token}
"""
DEPLOY = "cd shop/deploy && faering --context key deploy"


@pytest.fixture(scope="module", name="one")
def desk_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    with desk(tmp_path_factory.mktemp("script-keys")) as one:
        yield one


def allow(user: User, name: str, application: str, options: str) -> None:
    user.ok(f"""ssh-keygen -q -t ed25519 -N '' -f .ssh/{name} && faering app allow {application} .ssh/{name}.pub --name {name} {options} &&
        printf 'Host {name}\\n HostName m1\\n User faering-deploy\\n IdentityFile ~/.ssh/{name}\\n IdentitiesOnly yes\\n' >>.ssh/config &&
        ssh {name} faering context script | sh -s {name} {name}""")


@pytest.fixture(scope="module", name="user")
def user_fixture(one: Desk) -> User:
    user = one.user("mac")
    files = {"deploy/compose.yaml": COMPOSE, "deploy/Dockerfile": "FROM bb\nCOPY . /app\n", "deploy/token": "t\n", "på vei/index.html": "one\n",
             "på vei/._own": "", ".dockerignore": "node_modules\n.git\n", ".gitignore": "node_modules\n"}
    for name, text in files.items():
        user.write(f"shop/{name}", text)
    user.ok("""cd shop && mkdir node_modules && head -c 20000000 /dev/urandom >node_modules/blob && git init -q && git add . && git commit -q -m First &&
        echo stored | faering app env set shop PASSWORD && faering deploy deploy/compose.yaml --name shop --yes""")
    allow(user, "key", "shop", "--image bb")
    return user


def test_a_deploy_takes_the_files_variables_and_commit_of_this_computer(one: Desk, user: User) -> None:
    assert 'add "--name shop"' in user.ends_with(1, DEPLOY)
    before = int(one.machines.sh("m1", "cat /sys/class/net/host0/statistics/rx_bytes"))
    user.ok(f"echo two >'shop/på vei/index.html' && git -C shop commit -qam Second && export TAG='a b' && {DEPLOY} --name shop")
    assert int(one.machines.sh("m1", "cat /sys/class/net/host0/statistics/rx_bytes")) - before < 1_000_000
    seen = user.ok("faering app exec shop web -- sh -c 'cat /www/index.html /www/._own /run/secrets/token; echo $TAG $PASSWORD; echo /app/*'")
    assert seen == "two\nt\na b stored\n/app/deploy /app/på vei\n"
    assert re.search("key:key .*Second", user.ok("faering --context key app versions"))
    assert "unchanged" in user.ok("TAG='a b' faering --context key deploy -p shop $PWD/shop/deploy/compose.yaml")
    assert "unchanged" in user.ok("faering --context key deploy -p shop -f shop/deploy/compose.yaml --env-file <(echo 'TAG=a b')")
    assert one.machines.run("m1", "sh", "-c", "find /var/tmp -name compose.yaml").stdout == ""


def test_a_deploy_warns_of_variables_that_a_push_from_git_would_lack(user: User) -> None:
    user.write("own/compose.yaml", "services: {web: {image: bb, command: sleep 100000, init: true, environment: [A, B, C], env_file: kept.env}}\n")
    user.write("own/kept.env", "D=1\n")
    user.ok("""cd own && git init -q && git add . && git commit -q -m First && echo 1 | faering app env set own C && faering deploy --yes""")
    allow(user, "owner", "own", "--image bb")
    assert "warning" not in user.ok("cd own && faering --context owner deploy")
    assert "not from the cluster: A, B. " in user.ok("cd own && echo A=1 >.env && B=1 faering --context owner deploy")
    assert "this push lacks: A" in user.ends_with(1, "git -C own archive HEAD | ssh owner deploy own")


def test_ctrl_c_says_that_the_deploy_goes_on(user: User) -> None:
    user.write("shop/deploy/slow.yaml", "services:\n  web: {environment: {TAG: outlasted}, healthcheck: {test: cat /go, interval: 1s, retries: 600}}\n")
    with user.terminal() as terminal:
        terminal.begin(f"{DEPLOY} --name shop -f compose.yaml -f slow.yaml")
        terminal.read_until("changed: ")
        terminal.send("\x03")
        done = terminal.finish()
    assert done.returncode == 130 and "the command goes on in the cluster" in done.stdout
    wait_until("the new container runs", lambda: user.run("faering app exec shop web -- sh -c '[ $TAG = outlasted ] && echo >/go'").returncode == 0)
    user.ok(f"{DEPLOY} --name shop")


def test_the_other_verbs_are_typed_as_in_the_manual(user: User) -> None:
    for line, text in (("status", "running"), ("app ps", "running"), ("app ps shop -o json", '"web"'), ("app logs web -n 5", ""), ("app restart web", ""),
                       ("help", "app logs shop"), ("deploy --help", "faering deploy --name shop"), ("--version", "faering 0.")):
        assert text in user.ok(f"faering --context key {line}"), line


def test_the_key_gains_nothing(one: Desk, user: User) -> None:
    for line, code, text in (("app exec web -- id", 2, '"faering help" lists'), ("volume list", 2, "has no command"), ("app ps other", 1, "opens only"),
                             ("deploy --name other", 1, "opens only"), ("deploy --name shop --publish web:80=x.test", 2, "takes only what")):
        assert text in user.ends_with(code, f"cd shop/deploy && faering --context key {line}"), line
    one.machines.write("m1", "/srv/of-server.env", "A=1\n")
    for name, lines, text in (("root", "privileged: true", "privileged"), ("file", "env_file: /srv/of-server.env", "of-server.env")):
        user.write(f"shop/deploy/{name}.yaml", f"services:\n  web: {{{lines}}}\n")
        assert text in user.ends_with(1, f"{DEPLOY} --name shop -f compose.yaml -f {name}.yaml")
    user.write("private.env", "A=1\n")
    user.write("shop/deploy/outside.yaml", "services:\n  web: {env_file: ../../private.env}\n")
    assert "FAERING_SEND=" in user.ends_with(1, f"{DEPLOY} --name shop -f compose.yaml -f outside.yaml")
    allow(user, "viewer", "shop", "--read-only")
    assert "read-only" in user.ends_with(1, "cd shop/deploy && faering --context viewer deploy --name shop")
    assert "running" in user.ok("faering --context viewer status")


def test_a_restored_copy_gets_no_deploy_of_the_original(tmp_path: Path) -> None:
    with desk(tmp_path) as own:
        user = own.user("dash")
        user.write("shop/compose.yaml", "services: {web: {image: bb, command: sleep 100000, init: true, environment: [TAG]}}\n")
        user.ok("cd shop && faering deploy --yes")
        allow(user, "key", "shop", "--image bb")
        user.ok("ssh root@m1 'echo x >p && faering backup b --passphrase-file p && faering cluster leave --force && faering restore b --passphrase-file p'")
        wait_until("the copy admits the key", lambda: user.run("ssh key help").returncode == 0)
        for line in ("deploy", "app restart web", "status"):
            assert "may be a restored copy" in user.ends_with(255, f"cd shop && TAG=stray faering --context key {line}"), line
        user.ok("faering context add key key")
        assert len(json.loads(user.ok("faering --context key app versions -o json"))) == 1


@pytest.mark.variant
def test_a_key_for_previews_names_its_preview(user: User) -> None:
    user.write("branch/compose.yaml", "services:\n  web: {image: bb, command: busybox httpd -f -h /www, init: true, volumes: ['./www:/www:ro']}\n")
    user.write("branch/www/index.html", "preview\n")
    allow(user, "previews", "'pr-*'", "--image bb --publish 'web:80=*.preview.test'")
    assert "with --name" in user.ends_with(2, "cd branch && faering --context previews deploy")
    user.ok("cd branch && faering --context previews deploy --name pr-1")
    assert user.ok("faering app exec pr-1 web -- cat /www/index.html") == "preview\n"
    user.ok("faering --context previews app remove pr-1")
