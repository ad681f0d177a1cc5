"""Daily work through the script, with each kit of programs: arguments, streams, terminals, and the files of the user's computer."""
import hashlib
import json
import os
import re
import shlex
import subprocess
import termios
import tty
from collections.abc import Iterator
from pathlib import Path

import pytest
from computers import KITS, Desk, User, desk, needs_desk
from hosts import wait_until
from setups import Terminal

pytestmark = needs_desk
FOLDER = "my shop's \"café\" $x"
ENTER = f"cd {shlex.quote(FOLDER)} &&"
COMPOSE = """name: NAME
services:
  web:
    build: .
    command: sleep 100000
    init: true
    environment: [GREETING, "FROM_FILE=${FROM_FILE}", "STAGE=${STAGE:-none}", "UNUSED=literal"]
    volumes:
      - ./sjø & land:/www:ro
      - data:/data
volumes:
  data:
"""
BIG_MIB = 20
MANY = 2500  # their names need several runs of tar


@pytest.fixture(scope="module", name="one")
def desk_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    with desk(tmp_path_factory.mktemp("script")) as one:
        yield one


@pytest.fixture(scope="module", name="user", params=list(KITS))
def user_fixture(request: pytest.FixtureRequest, one: Desk) -> User:
    """Has deployed an application with its own name."""
    user = one.user(request.param)
    files = {"compose.yaml": COMPOSE.replace("NAME", user.name), "Dockerfile": "FROM bb\nCOPY . /app\n", ".env": "FROM_FILE=secret-of-env\n",
             ".dockerignore": "node_modules\n.git\n.env\n*.log\n!kept.log\n", ".gitignore": "node_modules\n.env\n", "kept.log": "", "other.log": "",
             "sjø & land/blåbær 'syltetøy'.html": "jam\n", "-dash/back\\slash\r": "odd\n", "run.sh": "#!/bin/sh\n"}
    for name, text in files.items():
        user.write(f"{FOLDER}/{name}", text)
    user.ok(f"""{ENTER} chmod +x run.sh && ln -s run.sh link && mkdir -p node_modules/big empty many &&
        (cd many && seq -f '%0100g' {MANY} | /usr/bin/xargs touch) &&
        dd if=/dev/urandom of=node_modules/big/blob bs=1M count={BIG_MIB} status=none &&
        git init -q && git add . && git commit -q -m 'The first page' &&
        GREETING=$'two\\nlines' STAGE=live UNUSED=unused-value faering deploy --yes""")
    return user


def received(one: Desk) -> int:
    return int(one.machines.sh("m1", "cat /sys/class/net/host0/statistics/rx_bytes"))


def test_the_project_is_that_of_this_computer(user: User) -> None:
    listing = user.ok(f"{ENTER} faering app exec web -- busybox find /app /www").split("\n")
    assert {"/app/empty", "/app/kept.log", "/app/link", "/www/blåbær 'syltetøy'.html", "/app/-dash/back\\slash"} <= set(listing)
    assert len([name for name in listing if name.startswith("/app/many/")]) == MANY
    assert not [name for name in listing if re.search(r"node_modules|\.env$|other.log|\.git/", name)]
    assert user.ok(f"faering app exec {user.name} web -- busybox stat -c '%u %a %F' /app/run.sh /app/link") == "0 755 regular file\n0 777 symbolic link\n"
    variables = user.ok(f"faering app exec {user.name} web -- busybox env")
    assert "GREETING=two\nlines\n" in variables and "FROM_FILE=secret-of-env\n" in variables and "STAGE=live\n" in variables
    commit = user.ok(f"{ENTER} git rev-parse --short=7 HEAD").strip()
    assert re.search(rf"{user.name}@pc .*{commit}.*The first page", user.ok(f"{ENTER} faering app versions"))


def test_a_second_deploy_is_unchanged_and_sends_nothing_ignored(one: Desk, user: User) -> None:
    before = received(one)
    assert "unchanged" in user.ok(f"GREETING=$'two\\nlines' STAGE=live faering deploy {shlex.quote(FOLDER)}/compose.yaml --yes")
    assert received(one) - before < (BIG_MIB << 20) / 4


def test_only_the_variables_that_the_project_uses_are_sent(one: Desk) -> None:
    user = one.user("dash")
    user.write("tapped/ssh", '#!/usr/bin/bash\n[[ $* != *"context serve"* ]] || exec < <(tee -a ~/sent)\nexec /usr/bin/ssh "$@"\n')
    user.write("variables/live.env", "FROM_FILE=${IN_FILE}\nBARE\n")
    user.write("variables/compose.yaml", """# $IN_COMMENT
services:
  web:
    image: bb
    command: echo $$ESCAPED ${GIVEN}
    env_file: ${STAGE:?}.env
    environment: {LITERAL: text, INHERITED: null}
    secrets: [token]
secrets: {token: {environment: TOKEN}}
""")
    used, unused = ["IN_FILE", "BARE", "INHERITED", "TOKEN"], ["IN_COMMENT", "ESCAPED", "LITERAL", "GIVEN", "ELSEWHERE"]
    settings = " ".join(f"{name}=value-of-{name}" for name in used + unused)
    user.ok(f"chmod +x tapped/ssh && cd variables && PATH=~/tapped:$PATH STAGE=live {settings} faering deploy --dry-run -e GIVEN=x")
    sent = user.path("sent").read_text()
    assert [name for name in used + unused if f"value-of-{name}" in sent] == used


def test_arguments_input_and_exit_codes_arrive(user: User) -> None:
    words = ["select 'a b', \"c\"", "", "$HOME `id` \\ *", "two\nlines", "æøå", "--context", "x"]
    said = user.ok(f"faering app exec {user.name} web -- busybox printf '<%s>' {shlex.join(words)}")
    assert said == "".join(f"<{word}>" for word in words)
    done = user.run(f"faering app exec {user.name} web -- sh -c 'busybox cat; echo warning >&2; exit 255'", "input\0with zero")
    assert (done.returncode, done.stdout, done.stderr) == (255, "input\0with zero", "warning\n")
    assert "unknown command" in user.ends_with(2, "faering nonsense")
    assert user.ok("while read -r line; do faering app list >/dev/null; echo $line; done", "a\nb\n") == "a\nb\n"
    assert json.loads(user.ok("faering app list -o json"))
    assert "ONLY_HERE=yes" in user.ok(f"ONLY_HERE=yes faering app exec {user.name} web -e ONLY_HERE -- busybox env")
    user.ok(f"faering app env set {user.name}-later PIPED && faering app env set {user.name}-later --env-file <(echo B=2)", "value\n")
    assert {"PIPED", "B"} <= set(user.ok(f"faering app env list {user.name}-later").split())


def test_no_variable_is_dropped_in_silence(user: User) -> None:
    assert user.ok(f"JOINED=yes faering app exec {user.name} web -TeJOINED -- sh -c 'echo $JOINED'") == "yes\n"
    user.write("dotted/compose.yaml", "services:\n  web: {image: bb, environment: [spring.profile, a-b]}\n")
    user.ok("cd dotted && faering deploy --dry-run && env a-b=x faering deploy --dry-run -e a-b=x")
    for name, line in (("spring.profile", "deploy --yes"), ("a-b", "deploy --yes"), ("a.b", f"app exec {user.name} web -e a.b -- busybox true")):
        done = user.run(f"cd dotted && env {name}=x faering {line}")
        assert done.returncode != 0 and f"Give it with -e {name}=VALUE" in done.stderr, done


def test_a_variable_arrives_with_every_byte(user: User) -> None:
    value = "".join(map(chr, [*range(1, 128), 1, 1, 127, 127, 1])) + "é"
    typed = "".join(f"\\x{byte:02x}" for byte in value.encode())
    seen = user.ok(f"V=$'{typed}' faering app exec {user.name} web -e V -- sh -c 'printf %s \"$V\"' | sha256sum")
    assert seen.split()[0] == hashlib.sha256(value.encode()).hexdigest()


def test_terminals_arrive_as_they_are(user: User) -> None:
    probe = f"faering app exec {user.name} web -- sh -c 'for n in 0 1; do [ -t $n ] && echo tty$n || echo pipe$n; done'"
    with user.terminal() as terminal:
        assert terminal.ok(probe).split() == ["tty0", "tty1"]
        assert terminal.ok(f"{probe} | cat").split() == ["pipe0", "pipe1"]
        terminal.ok(f"faering app exec {user.name} web -- busybox printf 'a\\nb\\n' >plain")
        assert user.path("plain").read_bytes() == b"a\nb\n"
        for redirection in ("", ">said"):
            terminal.answers = {r"\[y/N\] \Z": "n"}
            assert "nothing was changed" in terminal.ends_with(1, f"faering app remove {user.name} {redirection}")
            terminal.answers = {r"assphrase[^\n]*: \Z": "very-hidden"}
            assert "very-hidden" not in terminal.ok(f"faering backup typed.backup {redirection}")
            assert " echo " in terminal.ok("stty -a")


@pytest.mark.parametrize("line", ["faering events --follow", "faering events --follow | cat",
                                  "faering app run NAME web -- sh -c 'trap \"echo farewell; exit 7\" INT; echo begun; while :; do sleep 0.1; done'"])
def test_ctrl_c_ends_the_command_there(one: Desk, user: User, line: str) -> None:
    with user.terminal() as terminal:
        terminal.begin(line.replace("NAME", user.name))
        terminal.read_until("begun\n" if "run" in line else r"\d\d:\d\d:\d\d")
        terminal.send("\x03")
        done = terminal.finish()
        assert (done.returncode, "farewell" in done.stdout) == (7, True) if "run" in line else done.returncode in (0, 130), done.stdout
        wait_until("nothing is left", lambda: one.machines.run("m1", "pgrep", "-f", "^faering context").returncode == 1)
    assert not list(user.computer.path("/tmp").glob("faering.*"))


def test_ctrl_c_while_a_file_is_sent_changes_nothing(one: Desk, user: User) -> None:
    with user.terminal() as terminal:
        terminal.begin(f"(printf half; sleep 1000) | faering app env set {user.name} HALF")
        wait_until("the script reads the pipe", lambda: one.computer.run("pgrep", "-u", user.name, "-f", "^head -c").returncode == 0
                   or any(path.exists() for path in one.computer.path("/tmp").glob("faering.*/complaints")))
        terminal.send("\x03")
        assert terminal.finish().returncode == 130
    assert "HALF" not in user.ok(f"faering app env list {user.name}")


def suspend_and_resume(terminal: Terminal) -> None:
    """The shell's prompt may come before ssh has stopped. ssh would then notice "fg", and wait for that line later."""
    job = str(os.tcgetpgrp(terminal.fd))

    def states() -> set[str]:
        lines = subprocess.run(["ps", "-e", "-o", "pgid=,state="], capture_output=True, text=True, check=True).stdout.splitlines()
        return {state for group, state in map(str.split, lines) if group == job} - {"Z"}

    terminal.send("\x1a")
    assert terminal.finish().returncode == 148
    wait_until("all of it has stopped", lambda: states() == {"T"})
    terminal.begin("fg")
    wait_until("it goes on", lambda: "T" not in states())


def test_ctrl_z_at_a_question_suspends_the_command(user: User) -> None:
    with user.terminal() as terminal:
        terminal.begin(f"faering app env set {user.name}-later TYPED")
        terminal.read_until("TYPED: ")
        suspend_and_resume(terminal)
        terminal.send("\x03")
        done = terminal.finish()
        assert done.returncode == 130 and "descriptor" not in done.stdout
    assert "TYPED" not in user.run(f"faering app env list {user.name}-later").stdout


def check_secret_after_ctrl_z(terminal: Terminal, application: str) -> None:
    terminal.begin(f"faering app env set {application} RESUMED")
    terminal.read_until("RESUMED: ")
    suspend_and_resume(terminal)
    wait_until("the echo is off again", lambda: not termios.tcgetattr(terminal.fd)[tty.LFLAG] & termios.ECHO)
    terminal.send("very-hidden\n")
    assert terminal.finish().returncode == 0 and "very-hidden" not in terminal.transcript
    assert "RESUMED" in terminal.ok(f"faering app env list {application}") and " echo " in terminal.ok("stty -a")


def test_a_secret_stays_hidden_after_ctrl_z(user: User) -> None:
    with user.terminal() as terminal:
        check_secret_after_ctrl_z(terminal, f"{user.name}-later")


def test_the_real_program_keeps_it_hidden_too(one: Desk) -> None:
    terminal = Terminal(one.machines.hosts["m1"], as_root=True, home="/root", folder="/root")
    try:
        check_secret_after_ctrl_z(terminal, "real-later")
    finally:
        terminal.hang_up()


def test_output_is_whole_or_the_command_fails(one: Desk, user: User) -> None:
    assert "could not be written" in user.ends_with(1, "faering backup - --passphrase-file <(echo x) >/dev/full")
    assert user.ok(f"(faering app exec {user.name} web -- busybox yes || true) | head -n 1").startswith("y\n")
    one.machines.write("m1", "/root/.bashrc", "echo Welcome; printf 'no line break'\n")
    try:
        assert user.run(f"faering app exec {user.name} web -- echo only").stdout == "only\n"
    finally:
        one.machines.write("m1", "/root/.bashrc", "")


def test_files_are_copied_to_and_from_this_computer(one: Desk, user: User) -> None:
    user.ok(f"""mkdir -p "out put" 'tree/sub dir' && cp {shlex.quote(FOLDER)}/node_modules/big/blob tree && ln tree/blob tree/twin &&
        echo é >'tree/sub dir/é' && ln -s /etc/passwd tree/link && faering app cp {user.name} tree web:/data &&
        faering app exec {user.name} web -- busybox ln /data/tree/blob /data/tree/third &&
        faering app cp {user.name} web:/data/tree "out put" && rm "out put/tree/third" && diff -r --no-dereference tree "out put/tree" &&
        echo kept >"out put/tree/own" && faering app cp {user.name} web:/data/tree/. "out put/tree" &&
        faering app cp {user.name} 'web:/data/tree/sub dir/é' . && faering app cp {user.name} web:/data/tree/blob renamed &&
        faering app cp {user.name} 'web:/data/tree/sub dir' fresh/ && test -f fresh/é""")
    assert user.path("out put/tree/own").exists() and user.path("é").read_text() == "é\n"
    assert user.path("renamed").read_bytes() == user.path("out put/tree/third").read_bytes() == user.path("tree/blob").read_bytes()
    assert user.path("renamed").stat().st_uid == user.kit.user
    assert one.machines.sh("m1", "find /root /run/faering/sent /var/tmp -name 'blob' -o -name 'faering-??????' -o -name renamed") == ""
    assert user.ok(f"faering app exec {user.name} web -- busybox stat -c %u /data/tree") == "0\n"


def test_exports_backups_and_keys_are_here(user: User) -> None:
    blob = hashlib.sha256(user.path(f"{FOLDER}/node_modules/big/blob").read_bytes()).hexdigest()
    user.ok(f"""faering app cp {user.name} {shlex.quote(FOLDER)}/node_modules/big/blob web:/data/exported &&
        faering volume export {user.name}_data -o 'the data.tar' && faering app exec {user.name} web -- busybox rm /data/exported &&
        faering volume import {user.name}_data 'the data.tar' --yes && faering volume import {user.name}_second --yes <'the data.tar' &&
        echo passphrase >.hidden && faering backup --passphrase-file .hidden 'søndag.backup' &&
        faering cert create for-{user.name} && faering cert revoke --file for-{user.name}/cert.pem && faering files add notes a=.hidden""")
    wait_until("it runs again", lambda: blob in user.run(f"faering app exec {user.name} web -- busybox sha256sum /data/exported").stdout)
    for name in ("the data.tar", "søndag.backup", f"for-{user.name}/key.pem"):
        assert user.path(name).stat().st_mode & 0o777 == 0o600 and user.path(name).stat().st_size > 100
    assert not list(user.path(".").glob(".faering.*"))


def test_an_archive_that_is_not_whole_replaces_nothing(user: User) -> None:
    user.ok(f"""faering app exec {user.name} web -- sh -c 'echo kept >/data/before' && mkdir parts && echo one >parts/a && echo two >parts/b &&
        tar -cf whole.tar -C parts a b && head -c 1024 whole.tar >first-file.tar && : >empty.tar && cp whole.tar closed.tar && chmod 0 closed.tar""")
    causes = {"first-file.tar": "ends too early", "empty.tar": "has no bytes", "closed.tar": "Permission denied", "absent.tar": "No such file"}
    for name, cause in causes.items():
        assert cause in user.ends_with(1, f"faering volume import {user.name}_data {name} --yes")
    assert user.ok(f"faering app exec {user.name} web -- busybox cat /data/before") == "kept\n"


@pytest.mark.parametrize("mode", ["000", "300", "600"])
def test_a_closed_folder_is_not_taken_for_an_empty_one(user: User, mode: str) -> None:
    name = f"{user.name}-{mode}"
    compose = "services:\n  web: {build: src, command: sleep 100000, init: true, volumes: ['./uploads:/uploads', './conf:/conf:ro']}\n"
    files = {"compose.yaml": compose, "src/Dockerfile": "FROM bb\nCOPY . /app\n", "src/.dockerignore": "*\n!kept\n", "src/ignored/sub/file": "",
             **{f"{top}/sub/file": "there\n" for top in ("uploads", "conf", "src/kept")}}
    for file, text in files.items():
        user.write(f"{name}/{file}", text)
    user.ok(f"cd {name} && chmod {mode} src/ignored/sub && faering deploy --yes")
    for top, code, line, text in (("conf", 1, "deploy --yes", "you may not read all of"), ("src/kept", 1, "deploy --yes", "Permission denied"),
                                  ("conf", 1, "app cp conf web:/copied", "Permission denied"), ("conf", 1, f"files add {name} conf", "Permission denied"),
                                  ("uploads", 0, "deploy --yes --delete-files", "none of its files are sent")):
        for closed in (f"{top}/sub", top.split("/", maxsplit=1)[0]):
            said = user.ends_with(code, f"cd {name} && chmod {mode} {closed} && faering {line}")
            assert text in said and "--delete-files" not in said and "FAERING_SEND" not in said, (closed, line)
            user.ok(f"chmod 755 {name}/{closed}")
    assert user.ok(f"faering app exec {name} web -- cat /uploads/sub/file /conf/sub/file /app/kept/sub/file") == "there\n" * 3
    user.ok(f"faering app remove {name} --yes")


def test_what_lies_behind_a_closed_folder_is_not_taken_for_missing(user: User) -> None:
    user.write("behind/closed/www/index.html", "there\n")
    user.write("behind/closed/more.env", "A=1\n")
    user.ok("cd behind && ln -s closed/www link && ln -s loop loop && chmod 0 closed")
    denied = "Permission denied"
    for keys, cause in (("volumes: ['./closed/www:/www:ro']", denied), ("volumes: ['./closed/www:/www']", denied), ("volumes: ['./link:/www:ro']", denied),
                        ("env_file: [{path: closed/more.env, required: false}]", denied), ("build: closed/www", denied),
                        ("volumes: ['./loop:/www:ro']", "cannot read")):
        user.write("behind/compose.yaml", f"services:\n  web: {{image: bb, {keys}}}\n")
        assert cause in user.ends_with(1, "cd behind && faering deploy --yes"), keys
    user.ok("ln -s closed/ behind/slashed")
    for source in ("closed", "slashed"):
        user.write("behind/compose.yaml", f"services:\n  web: {{image: bb, volumes: ['./{source}:/data']}}\n")
        assert "make it readable, or add --takeover none" in user.ends_with(1, "cd behind && faering deploy --yes")
    user.write("behind/compose.yaml", "services:\n  web: {image: bb, env_file: [{path: absent/more.env, required: false}]}\n")
    user.ok("cd behind && faering deploy --dry-run")
    said = user.ends_with(1, "cd behind && touch .env && chmod 0 .env && faering deploy --yes")
    assert denied in said and len(said.splitlines()) == 1, said


def test_a_full_disk_here_never_shortens_a_project(one: Desk, user: User) -> None:
    deploy = f"{ENTER} GREETING=$'two\\nlines' STAGE=live faering deploy --yes"
    codes = set()
    one.computer.sh("mount -t tmpfs -o size=1m,mode=1777 none /tmp")
    try:
        for pages in (0, 1, 2, 3, 32, 128):
            one.computer.sh(f"rm -f /tmp/ballast; head -c {(256 - pages) * 4096} /dev/zero >/tmp/ballast")
            done = user.run(deploy)
            codes.add(done.returncode)
            assert ("1 service, unchanged" if done.returncode == 0 else "/tmp on this computer is full") in done.stdout + done.stderr, (pages, done)
            assert user.name in user.ok("faering app list")
        one.computer.sh("head -c 1048576 /dev/zero >>/tmp/ballast || true")
        assert "no context was added" in user.ends_with(1, "XDG_CONFIG_HOME=/tmp/own faering context add full root@m1")
        assert not list(one.computer.path("/tmp/own/faering/ssh").iterdir())
    finally:
        one.computer.sh("umount /tmp")
    assert codes == {0, 1}


def test_the_servers_files_never_stand_in(one: Desk) -> None:
    user = one.user("dash")
    one.machines.write("m1", "/srv/there/compose.yaml", "services: {web: {image: bb}}\n")
    one.machines.write("m1", "/root/compose.yaml", "services: {web: {image: bb}}\n")
    for line in ("deploy /srv/there/compose.yaml --yes", "files add x /srv/there", "volume import xx /srv/there/compose.yaml --yes",
                 "app allow x /srv/there/compose.yaml", "entrance add-cert /srv/there/compose.yaml /srv/there/compose.yaml",
                 "backup /srv/there/b --passphrase-file <(echo x)"):
        assert "No such file" in user.ends_with(1, f"faering {line}"), line
    assert "there is no compose.yaml" in user.ends_with(1, "faering deploy")
    for line in ("cluster leave", "host status", "restore x", "containers ps", "local up", "fleet ssh m1", "store import x --data-dir y", "offsite restore"):
        assert "does not work through the script" in user.ends_with(1, f"faering {line}"), line
    for line, name in (("faering backup --directory /srv", "--directory"), ("faering fleet --tunnel x ls", "--tunnel"), ("faering setup m1", "setup"),
                       ("ETCDCTL_ENDPOINTS=x faering store ls", "ETCDCTL_ENDPOINTS")):
        assert name in user.ends_with(2, line)


def test_a_unit_names_its_file_and_its_template(one: Desk) -> None:
    user = one.user("dash")
    for name in ("units/plain.service", "units/many@.service"):
        user.write(name, "[Service]\nExecStart=/bin/sleep 1000\n")
    user.ok("faering fleet submit units/plain units/many@1 && cd units && faering fleet submit many@2.service")
    assert {"plain.service", "many@1.service", "many@2.service"} <= set(user.ok("faering fleet list-unit-files").split())


def test_the_advice_works_for_a_path_with_a_colon(one: Desk) -> None:
    user = one.user("mac")
    user.write("at 10:00, daily/a.env", "A=1\n")
    user.write("timed/compose.yaml", "services:\n  web: {image: bb, env_file: '../at 10:00, daily/a.env'}\n")
    advice = re.search("put (FAERING_SEND=.*) before the command", user.ends_with(1, "cd timed && FAERING_SEND=/srv faering deploy --dry-run"))[1]
    user.ok(f"cd timed && {advice} faering deploy --dry-run")


def test_a_file_outside_the_project_needs_naming(one: Desk) -> None:
    user = one.user("dash")
    user.write("outside/first.env", "A=1\n")
    user.write("outside/second.env", "B=1\n")
    user.write("inner/compose.yaml", "services: {web: {image: bb, env_file: [../outside/first.env, ../outside/second.env], volumes: ['${HOME}/d:/d']}}\n")
    advice = ""
    for _ in range(2):
        advice = re.search(r"put (FAERING_SEND=\S+) before", user.ends_with(1, f"cd inner && {advice} faering deploy --dry-run"))[1]
    assert "your files there are not sent" in user.ok(f"cd inner && {advice} faering deploy --dry-run")
    assert "never sends the whole home folder" in user.ends_with(1, "faering files add all home=.")


def test_rules_beside_a_dockerfile_get_a_warning(one: Desk) -> None:
    user = one.user("dash")
    for name, text in {"compose.yaml": "services: {web: {build: .}}\n", "Dockerfile": "FROM bb\nRUN false\n", "Dockerfile.dockerignore": ".env\n"}.items():
        user.write(f"own-rules/{name}", text)
    assert "Dockerfile.dockerignore is not read" in user.ends_with(1, "cd own-rules && faering deploy")
    user.write("own-rules/compose.yaml", "services: {web: {build: {dockerfile: o.Dockerfile}}}\n")
    user.ok("cd own-rules && mv Dockerfile o.Dockerfile && mv Dockerfile.dockerignore o.Dockerfile.dockerignore")
    assert "o.Dockerfile.dockerignore is not read" in user.ends_with(1, "cd own-rules && faering deploy")


def test_a_restored_copy_gets_no_command_of_the_original(tmp_path: Path) -> None:
    with desk(tmp_path) as own:
        user = own.user("mac")
        user.ok("faering store set /where original && ssh root@m1 'echo x >p && faering backup b --passphrase-file p && faering cluster renew'")
        user.ok("faering store get /where && ssh root@m1 'faering cluster leave --force && faering restore b --passphrase-file p'")
        assert "may be a restored copy" in user.ends_with(255, "faering store set /where stray")
        assert user.ok("faering context add prod root@m1 >/dev/null && faering store get /where") == "original\n"


def test_times_are_those_of_this_computer(user: User) -> None:
    hours = {zone: user.ok(f"TZ={zone} faering events").split("\n")[0] for zone in ("UTC0", "ABC-5")}
    assert hours["UTC0"] != hours["ABC-5"]
