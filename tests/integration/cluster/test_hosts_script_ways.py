"""How the script reaches a cluster: sudo, jump hosts, several voters and contexts, a slow line, and one that breaks."""
import re
import shutil
import subprocess
from collections.abc import Iterator

import pytest
from computers import KITS, Desk, User, desk, needs_desk
from hosts import Host, wait_until
from released_build import LAST_RELEASE, build_release
from setups import append

pytestmark = needs_desk
SECRET = "only-in-this-project"
SHOP = "services:\n  web: {image: bb, command: sleep 100000, init: true, env_file: .env, volumes: ['./www:/www:ro']}\n"


@pytest.fixture(scope="module", name="three")
def desk_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    with desk(tmp_path_factory.mktemp("ways"), 3) as three:
        yield three


def write_shop(user: User, name: str) -> None:
    user.write(f"{name}/compose.yaml", SHOP)
    user.write(f"{name}/.env", f"PASSWORD={SECRET}\n")
    user.write(f"{name}/www/index.html", "hello\n")


def add_login(host: Host, name: str, user: User, rule: str) -> None:
    host.sh(f"useradd -m -s /bin/bash -p $(openssl passwd -6 sesame) {name}; mkdir /home/{name}/.ssh; echo 127.0.1.1 $(cat /etc/hostname) >>/etc/hosts")
    host.write(f"/home/{name}/.ssh/authorized_keys", user.public_key)
    host.write(f"/home/{name}/.bashrc", "printf 'a greeting without a line break' >&2\n" if name == "free" else "")
    host.path("/etc/sudoers").touch(0o440)
    append(host, "/etc/sudoers", f"Defaults use_pty\n{rule and f'{name} {rule}'}\n")


def await_voters(user: User, context: str) -> None:
    """A new cluster's machines learn of each other a moment after they have joined."""
    line = f"faering --context {context} version >/dev/null; wc -l <.config/faering/ssh/{context}/voters"
    wait_until("m1 has named both others", lambda: user.ok(line) == "2\n")


def commands_on(host: Host) -> list[str]:
    return host.run("pgrep", "-f", "^faering context serve").stdout.split()


def test_sudo_with_and_without_a_password(three: Desk) -> None:
    user, host = three.newcomer("admin", "mac"), three.machines.hosts["m1"]
    for name, rule in (("free", "ALL=(ALL) NOPASSWD: ALL"), ("asked", "ALL=(ALL) ALL"), ("nobodys", "")):
        add_login(host, name, user, rule)
    user.ok("ssh free@m1 faering context script | sh -s free free@m1")
    write_shop(user, "sudo")
    user.ok("cd sudo && faering deploy --yes")
    assert "there is no terminal" in user.ends_with(1, "faering context add asked asked@m1")
    with user.terminal() as terminal:
        terminal.answers = {}
        terminal.begin("faering context add asked asked@m1")
        for password in ("wrong", "sesame"):
            terminal.read_until("Password for sudo at asked@m1: ")
            terminal.send(f"{password}\n")
        assert terminal.finish().returncode == 0
        terminal.answers = {r"sudo at \S+: \Z": "sesame"}
        assert "piped" in terminal.ok("echo piped | faering --context asked app exec sudo web -- busybox cat")
        assert "/dev/" in terminal.ok("faering --context asked app exec sudo web -- busybox tty")
        assert "needs root or sudo with the right password" in terminal.ends_with(1, "faering context add other nobodys@m1")
        assert "sesame" not in terminal.transcript
    assert re.findall(r"^(\*?) +(\w+) ", user.ok("faering context list"), re.M) == [("", "asked"), ("*", "free")]


@pytest.mark.parametrize("kit", KITS)
def test_the_commands_of_a_pipe_ask_for_their_passwords_in_turn(three: Desk, kit: str) -> None:
    user = three.newcomer(f"piper-{kit}", kit)
    for machine in ("m1", "m2"):
        add_login(three.machines.hosts[machine], user.name, user, "ALL=(ALL) ALL")
    write_shop(user, user.name)
    user.ok(f"ssh root@m1 faering context script | sh -s prod root@m1 && cd {user.name} && faering deploy --yes")
    with user.terminal() as terminal:
        terminal.answers = {r"sudo at \S+: \Z": "sesame"}
        terminal.ok("faering context add one m1 && faering context add two m2")
        before, terminal.answers = terminal.ok("stty -g"), {}
        # The first command reads the terminal, too.
        terminal.begin(f"faering --context one app exec {user.name} web -- echo piped | faering --context two app exec {user.name} web -- cat")
        for machine, password in (("m1", "wrong"), ("m1", "sesame"), ("m2", "wrong"), ("m2", "sesame")):
            assert re.findall(r"sudo at (\S+): ", terminal.read_until(r"sudo at \S+: ")) == [machine]
            terminal.send(f"{password}\n")
        done = terminal.finish()
        assert (done.returncode, done.stdout.split()) == (0, ["piped"])
        assert "sesame" not in terminal.transcript and terminal.ok("stty -g") == before
    user.ok(f"faering app remove {user.name} --yes")


def test_a_voter_that_is_lost_at_the_password_is_named(three: Desk) -> None:
    user = three.newcomer("dropped", "mac")
    add_login(three.machines.hosts["m1"], user.name, user, "ALL=(ALL) ALL")
    user.ok("ssh root@m1 faering context script | sh -s prod root@m1 && rm .config/faering/ssh/prod/last")
    user.write(".config/faering/ssh/prod/logins", "m1\nroot@m2\n")
    with user.terminal() as terminal, three.delayed("m1", 0) as relay:
        terminal.begin("faering version")
        terminal.read_until("sudo at m1: ")
        relay.kill()
        wait_until("ssh has ended", lambda: not three.computer.run("pgrep", "-u", user.name, "-x", "-r", "RSD", "ssh").stdout)
        terminal.send("sesame\n")
        done = terminal.finish()
    assert done.returncode == 0 and "the connection to m1 is lost" in done.stdout and "printf" not in done.stdout


def test_a_long_command_leaves_a_newer_context_alone(three: Desk) -> None:
    user = three.newcomer("slow", "dash")
    user.ok("ssh root@m1 faering context script | sh -s prod root@m1")
    with user.terminal() as terminal:
        terminal.begin("faering dashboard")
        terminal.read_until("#code=")
        user.ok("faering context add prod root@m2")
        terminal.send("\x03")
        terminal.finish()
    assert user.ok("cat .config/faering/ssh/prod/last") == "root@m2\n"


def test_contexts_are_chosen_as_with_the_real_program(three: Desk) -> None:
    user = three.newcomer("chooser", "busybox")
    user.ok("ssh root@m1 faering context script | sh -s one root@m1 && faering context add two root@m2:22")
    tried = "2>&1 >/dev/null; cat ~/.config/faering/ssh/*/last; rm ~/.config/faering/ssh/*/last"
    user.ok("rm ~/.config/faering/ssh/*/last")
    for line, login in (("faering app list", "m1"), ("faering app list --context=two", "m2:22"), ("FAERING_CONTEXT=two faering app list", "m2:22"),
                        ("FAERING_CONTEXT=two faering --context one app list", "m1"), ("faering context use two >/dev/null; faering app list", "m2:22")):
        assert user.ok(f"{line} {tried}") == f"root@{login}\n", line
    for line, code, text in (("--context three status", 1, "no context"), ("--context default status", 2, "this computer"),
                             ("status --context", 2, "needs a name"),
                             ("context add ../x root@m1", 2, "not a name"), ("context add x 'root@m1;id'", 2, "not a login"),
                             ("context add x root@m1 --read-only", 2, "app allow --read-only"), ("context add x root@m1:23", 1, "no context was added")):
        assert text in user.ends_with(code, f"faering {line}")
    assert "no cluster is chosen" in user.ends_with(1, "faering context remove two && faering status")
    assert user.ok("ls -A .config/faering/ssh") == "one\n"


def test_a_deploy_key_goes_on_to_the_next_voter(three: Desk) -> None:
    user = three.newcomer("holder", "dash")
    write_shop(user, "keyed")
    user.write(".ssh/config", "Host key\n  HostName m1\n  User faering-deploy\n")
    user.ok("""ssh root@m1 faering context script | sh -s prod root@m1 && faering deploy keyed/compose.yaml --yes &&
        faering app allow keyed .ssh/id_ed25519.pub && faering context add key key""")
    await_voters(user, "key")
    three.computer.nft(f"table ip away {{ chain output {{ type filter hook output priority 0; ip daddr {three.machines.address('m1')} reject; }}; }}")
    try:
        assert "running" in user.ok("faering --context key app ps")
    finally:
        three.computer.nft("delete table ip away")


def test_a_machine_of_another_cluster_gets_no_command(three: Desk) -> None:
    user = three.newcomer("mover", "dash")
    user.ok("ssh root@m1 faering context script | sh -s prod root@m1")
    cluster = user.path(".config/faering/ssh/prod/cluster").read_text().strip()
    assert f'Cluster "{cluster}"' in user.run("faering status").stdout and cluster in user.ok("faering context list")
    user.write(".config/faering/ssh/prod/cluster", "earlier\n")
    assert f'm1 belongs to the cluster "{cluster}", and the context is for "earlier"' in user.ends_with(255, "faering store set /stray 1")
    assert "/stray" not in user.ok("faering context add prod root@m1 && faering store ls")


def test_the_dashboard_opens_on_this_computer(three: Desk) -> None:
    user = three.user("mac")
    with user.terminal() as terminal:
        terminal.begin("faering dashboard")
        origin, code = re.search(r"(http://\S+)/#code=(\w+)", terminal.read_until(r"#code=\w+\n")).groups()
        assert "ssh -N" not in terminal.transcript
        assert "<html" in user.ok(f"curl -sS {origin}/")
        token = user.ok(f"curl -fsS -H 'Origin: {origin}' -d {code} {origin}/api/login")
        post = f"curl -fsS -H 'Origin: {origin}' -H 'Authorization: Bearer {token}' --data-binary @- {origin}/api"
        assert '"context prod"' in user.ok(f"{post}/about")
        assert "$faering --context prod events" in user.ok(f"{post}/run", '{"command": "events", "arguments": []}')
        user.ok("faering context add two root@m2")
        said = user.ends_with(1, f"faering --context two dashboard --port {origin.rpartition(':')[2]}")
        assert re.search("cannot listen on port .*; without --port", said)
        terminal.send("\x03")
        assert terminal.finish().returncode == 0
    user.ends_with(7, f"curl -s {origin}/")


def test_a_connection_that_the_user_keeps_is_shared(three: Desk) -> None:
    user = three.newcomer("keeper", "dash")
    user.write(".ssh/config", "ControlMaster auto\nControlPath ~/.ssh/kept-%h\nControlPersist 10m\n")
    user.ok("ssh root@m1 faering context script | sh -s prod root@m1 && rm .ssh/id_ed25519")
    try:
        write_shop(user, "kept")
        user.ok("cd kept && faering deploy --dry-run")
        with user.terminal() as terminal:
            terminal.begin("faering dashboard")
            origin = re.search(r"(http://\S+)/#", terminal.read_until(r"#code=\w+\n"))[1]
            terminal.send("\x03")
            assert terminal.finish().returncode == 0
        user.ends_with(7, f"curl -s {origin}/")
    finally:
        user.ok("ssh -O exit root@m1")


def test_a_slow_line_and_a_jump_host(three: Desk) -> None:
    user = three.newcomer("jumper", "mac")
    user.write(".ssh/config", "Host inside\n  HostName h2\n  HostKeyAlias m2\n  User root\n  ProxyJump root@m1\n")
    write_shop(user, "far")
    with three.delayed("m1", 100), user.terminal() as terminal:
        terminal.ok("ssh inside faering context script | sh -s prod inside")
        terminal.ok("cd far && faering deploy")
        terminal.ok("faering app cp web:/www/index.html served")
        terminal.begin("faering app run web -- sh -c 'trap \"echo farewell >&2; exit 7\" INT; echo begun >&2; while :; do sleep 0.1; done' >/dev/null")
        terminal.read_until("begun\n")
        terminal.send("\x03")
        done = terminal.finish()
        assert (done.returncode, "farewell" in done.stdout) == (7, True), done.stdout
    assert user.path("far/served").read_text() == "hello\n"


def find_secret(host: Host) -> str:
    """In the files of the machine, and in those that any of its processes sees."""
    return host.run("sh", "-c", f"grep -rls {SECRET} /tmp /var/tmp /root /run/faering/sent /proc/[0-9]*/root/run/faering/sent").stdout


@pytest.mark.parametrize("fault", ["line", "kill"])
def test_nothing_stays_on_the_server(three: Desk, fault: str) -> None:
    user, host, name = three.user("dash"), three.machines.hosts["m1"], f"broken-{fault}"
    user.write(f"{name}/compose.yaml", "services:\n  web: {build: .}\n")
    user.write(f"{name}/Dockerfile", "FROM bb\nRUN echo building; sleep 1000\n")
    user.ok(f"cd {name} && echo {SECRET} >.env && (echo {SECRET}; head -c 3000000 /dev/zero) >large")
    command = user.command(f"cd {name} && faering deploy --yes 2>&1")
    with three.delayed("m1", 0) as relay, subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as deploy:
        assert any(line.strip() == "building" for line in deploy.stdout)
        assert {line.rpartition("/")[2] for line in find_secret(host).split()} == {".env", "large"}
        assert all(line.startswith("/proc/") for line in find_secret(host).split())
        if fault == "line":
            relay.kill()
        else:
            host.ok("kill", "-KILL", *commands_on(host))
        assert ("is lost" in deploy.stdout.read() or fault == "kill") and deploy.wait() != 0
    wait_until("the command has ended", lambda: not commands_on(host) and not find_secret(host))


@pytest.mark.full
def test_a_computer_that_vanishes_at_a_question_leaves_nothing(three: Desk) -> None:
    user, host = three.user("dash"), three.machines.hosts["m1"]
    write_shop(user, "vanishing")
    user.write("vanishing/www/index.html", SECRET)
    with user.terminal() as terminal:
        terminal.answers = {}
        terminal.begin("cd vanishing && faering deploy --publish web:80=vanishing.example.org")
        terminal.read_until(r"\[y/N\] ")
        three.computer.cut()
        try:
            assert find_secret(host)
            wait_until("the command gives up", lambda: not commands_on(host), 400, 1)
            assert not find_secret(host)
        finally:
            three.computer.heal()


def test_an_export_that_breaks_off_leaves_the_old_file(three: Desk) -> None:
    user = three.user("dash")
    user.ok("mkdir -p full; head -c 50000000 /dev/urandom >full/noise; tar -C full -c . | faering volume import full --yes --to m1; echo old >full.tar")
    with three.delayed("m1", 100) as relay, subprocess.Popen(user.command("faering volume export full -o full.tar")) as export:
        wait_until("a piece has arrived", lambda: any(one.stat().st_size > 0 for one in user.path(".").glob(".faering.*/data")), step=0.01)
        relay.kill()
        assert export.wait() != 0
    assert user.path("full.tar").read_text() == "old\n" and not list(user.path(".").glob(".faering.*"))


@pytest.mark.full
def test_a_voter_of_the_last_release_is_passed_over(three: Desk) -> None:
    user, host = three.newcomer("early", "dash"), three.machines.hosts["m1"]
    program = host.path(host.sh("command -v faering").strip())
    program.rename(program.with_name("faering-new"))
    try:
        shutil.copy(build_release(LAST_RELEASE) / "src/cli/faering", program)
        assert "0.5.0 or later" in user.ends_with(1, "ssh root@m2 faering context script | sh -s old root@m1")
        assert "m3" in user.ok("faering context add mixed root@m1 root@m2 && faering machine list")
    finally:
        program.with_name("faering-new").replace(program)


def test_the_next_voter_takes_over(three: Desk) -> None:
    """The context has only m1, and has heard of the others from it."""
    user, hosts = three.newcomer("patient", "dash"), three.machines.hosts
    user.ok("ssh root@m1 faering context script | sh -s prod root@m1")
    await_voters(user, "prod")
    hosts["m1"].ok("systemctl", "stop", "faering-fleet")
    assert "m1 is passed over" in user.ok("faering machine list")
    assert user.ok("faering machine list 2>&1 >/dev/null") == ""
    assert user.ok("TZ=UTC0 faering events").split("\n")[0] != user.ok("TZ=ABC-5 faering events").split("\n")[0]
    hosts["m1"].ok("systemctl", "start", "faering-fleet")
    wait_until("m1 works again", lambda: hosts["m1"].run("fleetctl", "list-machines").returncode == 0)
    last = user.ok("cut -d ' ' -f 2 .config/faering/ssh/prod/last").strip()
    assert f"{last} is passed over, because it cannot remove itself" in user.ends_with(2, f"faering machine remove {last} surplus")
    last = user.ok("cut -d ' ' -f 2 .config/faering/ssh/prod/last").strip().removeprefix("root@")
    hosts[last].pull_plug()
    wait_until("another voter answers", lambda: user.run("faering store set /after failover").returncode == 0)
    next(host for host in hosts.values() if host.leader).pull_plug()
    wait_until("the last voter says what is wrong", lambda: "majority" in user.run("faering status").stdout)
    next(host for host in hosts.values() if host.leader).pull_plug()
    assert "no voter of the context" in user.ends_with(255, "faering status")
