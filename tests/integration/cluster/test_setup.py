"""What setup decides from facts, with each awk that is here, and how it reads its command line in each shell. No machine runs."""
import itertools
import random
import shutil
import subprocess
from pathlib import Path

import pytest
from stores import BUILD, ROOT

AWKS = [command for command in (["mawk"], ["busybox", "awk"], ["original-awk"], ["gawk", "--posix"]) if shutil.which(command[0])]
SHELLS = [["dash"], ["busybox", "sh"], ["bash", "--posix"]]
CLONE = ["version 0.4.0", "commit abcdef12"]
INSTALLED = ["version 0.4.0", "commit abcdef1", "digest 11"]
OLD = ["version 0.2.0", "commit 2f994627", "digest 22"]


def fresh(number: int, *more: str) -> list[str]:
    """Of two facts with one key, the later counts."""
    return [f"login root@m{number}", "wish ordinary", "clock 1000 1000", "system debian-12", "architecture amd64", f"name m{number}", f"id {number}a",
            f"boot b{number}", "memory 2000", "disk 9000", "has systemd", "has apt-get", "has ip", "has ss", f"candidate 10.0.0.{number}",
            f"interface eth0 10.0.0.{number}/24 static", "has answered", *more]


def member(number: int, *more: str, size: int = 3, packages: list[str] | None = None, is_worker: bool = False) -> list[str]:
    roster = [f"listed m{n} 10.0.0.{n} {'leader' if n == 1 else 'voter'} answers" for n in range(1, size + 1)]
    return fresh(number, *(packages or INSTALLED), "has certificate", *([] if is_worker else ["has authority"]), "has store-data", "cluster c1", *roster,
                 "state up", *more)


def without(facts: list[str], start: str) -> list[str]:
    return [fact for fact in facts if not fact.startswith(start)]


def run_awk(awk: list[str], lines: list[str]) -> str:
    files = [word for name in ("check.awk", "plan.awk") for word in ("-f", str(ROOT / "data/setup" / name))]
    return subprocess.check_output([*awk, *files], input="\n".join(lines) + "\n", text=True, env={"LC_ALL": "C", "PATH": "/usr/bin"})


class Plan:
    """Questions get the answer of a good network. All awks must agree."""

    def __init__(self, *machines: list[str], here: list[str] | None = None):
        lines = [f"{number} {fact}" for number, facts in enumerate([CLONE if here is None else here, *machines]) for fact in facts]
        self.questions: list[str] = []
        while True:
            [self.text] = {run_awk(awk, lines) for awk in AWKS}
            if not self.lines("ask"):
                break
            for question in self.lines("ask"):
                assert question not in self.questions
                self.questions.append(question)
                kind, number, *_ = question.split()
                lines += [f"{number} asked {kind}", *([f"{number} route 10.0.0.{machines[int(number) - 1][0][-1]}"] if kind == "route" else [])]
        self.problems, self.said = "\n".join(self.lines("problem")), "\n".join(self.lines("say"))
        self.steps = [step for step in self.lines("step") if not step.startswith("say")]
        assert bool(self.problems) != bool(self.steps), self.text

    def lines(self, kind: str) -> list[str]:
        return [line.partition(" ")[2] for line in self.text.splitlines() if line.startswith(f"{kind} ")]

    def only(self, *kinds: str) -> list[str]:
        return [step for step in self.steps if step.split()[0] in kinds]


def test_three_empty_machines_get_one_build() -> None:
    assert Plan(fresh(1), fresh(2), fresh(3)).steps == [
        "build 1", "prepare 1", "copy 2 1", "prepare 2", "copy 3 1", "prepare 3", "install 1", "install 2", "install 3", "create 1 10.0.0.1",
        "join 2 1 --address 10.0.0.2", "join 3 1 --address 10.0.0.3", "show 1 stop m1 m2 m3"]


def test_each_system_and_architecture_is_built_once_on_its_largest_machine() -> None:
    plan = Plan(fresh(1), fresh(2, "memory 8000"), fresh(3, "architecture arm64"), fresh(4, "system debian-13"), fresh(5, "architecture arm64"))
    assert plan.only("build", "copy") == ["build 2", "copy 1 2", "build 3", "build 4", "copy 5 3"]


def test_a_further_machine_gets_the_packages_that_a_member_keeps() -> None:
    for here in (CLONE, []):
        plan = Plan(fresh(4), member(2, "kept 0.4.0 11 abcdef12"), here=here)
        assert plan.only("build", "copy", "install", "backup", "create", "join") == ["copy 1 2", "install 1", "join 1 2 --address 10.0.0.4"]
    assert "Give --packages" in Plan(fresh(4), member(2), here=[]).problems
    assert Plan(member(1, "kept 0.4.0 33 0123456"), fresh(4)).only("build") == ["build 2"]


def test_only_installing_makes_no_cluster_and_touches_none() -> None:
    here = [*CLONE, "install-only yes"]
    assert Plan(fresh(1), fresh(2), here=here).steps == ["build 1", "prepare 1", "copy 2 1", "prepare 2", "install 1", "install 2"]
    for other in (member(2, packages=OLD), fresh(2, "unfinished init")):
        assert "is for new machines" in Plan(fresh(1), other, here=here).problems


def test_a_restore_tries_the_repository_everywhere_before_it_makes_a_cluster() -> None:
    here, kinds = [*CLONE, "has restore"], ("restic", "reach", "examine", "create", "restore", "join", "show", "list")
    assert Plan(fresh(1), fresh(2, "has restic"), fresh(3, "wish vote-only"), here=here).only(*kinds) == [
        "restic 1", "reach 2", "examine 1", "restore 1 --address 10.0.0.1", "join 2 1 --address 10.0.0.2", "join 3 1 --address 10.0.0.3 --vote-only",
        "list 1 stop m1 m2 m3"]
    assert Plan(fresh(4), member(2, "unfinished restore"), here=here).only("restore") == ["restore 2 --address 10.0.0.2"]
    assert Plan(member(1, "has origin"), fresh(4), here=here).only(*kinds) == ["restic 2", "reach 2", "join 2 1 --address 10.0.0.4", "list 1 stop m1 m4"]
    for other in (member(2), fresh(2, "unfinished init")):
        assert "is for machines without one" in Plan(fresh(4), other, here=here).problems


def test_a_worker_gives_its_packages_to_nobody() -> None:
    worker = member(2, "kept 0.4.0 11 abcdef12", "memory 64000", is_worker=True)
    assert Plan(member(1, "architecture arm64"), worker, fresh(4)).only("build", "copy") == ["build 3"]
    voter = member(1, "architecture arm64", "listed m2 10.0.0.2 worker answers")
    assert Plan([*worker, "has authority"], voter, fresh(4)).only("build", "copy", "join") == ["build 3", "join 3 2 --address 10.0.0.4"]


def test_a_whole_cluster_needs_nothing() -> None:
    plan = Plan(member(1), member(2), member(3))
    assert plan.steps == ["show 1 stop m1 m2 m3"] and not plan.lines("changes") and not plan.questions


SIGNS = {"silent": ["login root@x", "refusal does not answer"], "cut-off": without(fresh(9), "has answered"), "member": member(3),
         "worker": member(3, is_worker=True), "joining": fresh(9, "unfinished join"), "joined": member(3, "unfinished join"),
         "leaving": fresh(9, "unfinished leave"), "restoring": fresh(9, "unfinished restore"), "by-hand": fresh(9, "has store-data"),
         "assembling": fresh(9, "has assembly"), "uninstalled": fresh(9, "has certificate"), "alone": without(member(3), "listed m1")}


@pytest.mark.parametrize("sign", SIGNS)
def test_no_cluster_is_created_beside_any_sign_of_one(sign: str) -> None:
    for machines in itertools.permutations([fresh(7), fresh(8, "unfinished init"), SIGNS[sign]]):
        assert Plan(*machines).only("create") == []


def test_an_interrupted_creation_goes_on_where_it_began() -> None:
    assert Plan(member(1, size=2), member(3, "unfinished join", size=2)).only("join") == ["join 2 1 --address 10.0.0.3"]  # it was taken back
    assert Plan(fresh(2), member(1, "unfinished init", size=1)).only("create", "join") == ["create 2 10.0.0.1", "join 1 2 --address 10.0.0.2"]
    assert Plan(fresh(1, "unfinished init"), fresh(2, "unfinished init")).only("create") == ["create 2 10.0.0.2"]
    assert Plan(member(1), member(2, "unfinished join"), fresh(3, "unfinished join")).only("join") == ["join 2 1 --address 10.0.0.2",
                                                                                                       "join 3 1 --address 10.0.0.3"]


@pytest.mark.parametrize("second, text", [
    (without(fresh(2), "has systemd"), "does not run systemd"), (without(fresh(2, "system fedora-42"), "has apt-get"), "runs fedora-42"),
    (fresh(2, "system debian-11"), "Debian 12 or later"), (fresh(2, "architecture armhf"), "64-bit"), (without(fresh(2), "has ip"), "iproute2"),
    (fresh(2, "system ../x"), "which system"), (fresh(2, "name M1"), "both called"), (fresh(2, "name localhost"), "hostnamectl"),
    (fresh(2, "name a_b"), "hostnamectl"), (fresh(2, "name " + "x" * 58), "up to 57"), (fresh(2, "id 1a"), "same /etc/machine-id"),
    (fresh(2, "boot b1", "id 1a"), "same machine"), (fresh(2, "clock 1400 1000"), "m2 is 400 seconds ahead"), (fresh(2, "disk 100"), "100 MB free"),
    (fresh(2, "listens tcp/2379 etcd"), "etcd has the port 2379"), (without(fresh(2), "candidate"), "--network"),
    ([*without(fresh(2), "candidate"), "candidate 10.0.0.1"], "both have the address"),
    ([*without(fresh(2), "candidate"), "candidate fd00::2"], "version of IP"), ([*without(fresh(2), "candidate"), "candidate $(id)"], "--network"),
    (fresh(2, "asked knock", "closed 10.0.0.1 2380", "closed 10.0.0.1 2378"), "ports: 2378, 2380."),
    (fresh(2, "version 0.5.0", "digest 1"), "Take newer ones"), (fresh(2, "version 0.2.0", "has own-programs"), "0.4.0 or later")])
def test_refusals(second: list[str], text: str) -> None:
    assert text in Plan(fresh(1), second).problems


def test_refusals_beside_a_cluster() -> None:
    assert "one cluster" in Plan(member(1), member(2, "cluster c2")).problems
    assert "faering machine remove m2" in Plan(member(1), fresh(2)).problems
    assert "does not list root@m4" in Plan(member(1), member(4, size=4)).problems
    assert "for new ones" in Plan(member(1), member(2, "wish vote-only")).problems
    assert "readdress" in Plan(without(member(1), "candidate"), here=[*CLONE, "network wg0"]).problems
    assert "would end with its reboot" in Plan(member(1), here=[*CLONE, "reboot yes", "boot b1", "id 1a"]).problems
    assert "one away" in Plan(member(1, "problem no-margin one away"), here=[*CLONE, "reboot yes"]).problems
    assert Plan(member(1, "problem no-margin one away"), fresh(4)).only("join")
    assert "none" in Plan(member(1, "problem no-majority none"), fresh(4)).problems


@pytest.mark.parametrize("fact, text", [
    ("system ubuntu-22.04", "too old"), ("system ubuntu-24.04", "tested only on Debian"), ("system ubuntu-26.04", "tested only on Debian"),
    ("clock 1020 1000", "20 seconds ahead"), ("has docker", "keeps its containers"), ("listens tcp/443 nginx", "nginx has the port 443"),
    ("has only-ipv6", "m2 has only IPv6"), ("firewall ufw", "UDP port 2372"),
    ("interface eth0 10.0.0.2/24 dynamic", "DHCP"), ("wish vote-only", "holds the CA's key")])
def test_what_the_plan_only_mentions(fact: str, text: str) -> None:
    assert text in Plan(fresh(1), fresh(2, fact)).said


def test_an_unprivileged_container_can_only_vote() -> None:
    assert "root@m2 is an unprivileged container" in Plan(fresh(1), fresh(2, "has user-namespace")).problems
    assert Plan(fresh(1), fresh(2, "has user-namespace", "wish vote-only")).only("join")


def test_the_small_machine_neither_creates_nor_builds() -> None:
    plan = Plan(fresh(1, "wish vote-only", "memory 9000"), fresh(2), fresh(3))
    assert plan.only("build", "create", "join") == ["build 2", "create 2 10.0.0.2", "join 1 2 --address 10.0.0.1 --vote-only", "join 3 2 --address 10.0.0.3"]
    assert "at least one" in Plan(fresh(1, "wish vote-only")).problems


def test_an_upgrade_comes_after_a_backup_and_before_new_machines() -> None:
    plan = Plan(fresh(4), member(1, packages=OLD), member(2, "state cordoned", packages=OLD, is_worker=True), here=[*CLONE, "reboot yes"])
    assert plan.steps[plan.steps.index("prepare 3") + 1:] == [
        "begin 2 keep reboot up", "begin 3 keep reboot cordoned", "backup 2",
        "check 2", "install 2", "settle 2", "drain 2 m1", "reboot 2", "uncordon 2 m1 up", "settle 2",
        "check 3", "install 3", "settle 3", "drain 2 m2", "reboot 3", "uncordon 2 m2 cordoned", "settle 3",
        "end 2", "end 3", "install 1", "join 1 2 --address 10.0.0.4", "show 2 warn m4 m1 m2"]
    assert "not named, and stay as they are: m3." in plan.said


def test_a_broken_machine_gets_its_packages_first() -> None:
    down = ["listed m2 10.0.0.2 voter does", "problem no-margin one away"]
    assert Plan(member(1, *down, packages=OLD), member(2, packages=OLD)).only("backup", "check", "install", "settle") == [
        "backup 1", "install 2", "settle 2", "check 1", "install 1", "settle 1"]
    assert Plan(member(1, "has turn"), member(2, "has turn", "has broken-package")).only("install", "settle") == ["install 2", "settle 1", "settle 2"]
    alone = [*without(member(1, "has turn", packages=OLD), "listed"), "listed m1 10.0.0.1 member does", "problem no-majority none"]
    assert Plan(alone).only("backup", "check", "install") == ["install 1"]


def test_an_interrupted_round_reboots_no_machine_twice() -> None:
    def reboots(*machines: list[str]) -> list[str]:
        return Plan(*machines, here=[*CLONE, "reboot yes"]).only("reboot")

    done, due = ("has turn", "boot-before earlier"), ("has turn", "boot-before b2")
    assert reboots(member(1, "has turn", "boot-before b1"), member(2)) == ["reboot 1", "reboot 2"]
    assert reboots(member(1, *done), member(2, *due)) == ["reboot 2"]
    assert reboots(member(1), member(2, *done)) == []
    assert Plan(member(1, *done), member(2, *due)).only("uncordon", "reboot", "end") == ["uncordon 1 m1 up", "uncordon 2 m2 up", "end 1", "end 2"]
    assert Plan(member(1, "state draining"), here=[*CLONE, "reboot yes"]).only("drain", "reboot", "uncordon") == ["reboot 1"]


def test_a_folder_is_inspected_once_for_each_system() -> None:
    here = ["folder out"]
    assert Plan(fresh(1), fresh(2), fresh(3, "architecture arm64"), here=here).questions[-2:] == ["inspect 1 debian-12 amd64", "inspect 3 debian-12 arm64"]
    assert Plan(member(1, "offer 0.4.0 11"), member(2), here=here).only("upload", "install") == []
    assert Plan(member(1, "offer 0.4.0 11"), member(2, "has broken-package"), here=here).only("install") == ["install 2"]
    assert "another build" in Plan(member(1, "offer 0.4.0 12"), here=here).said
    assert Plan(member(1, "offer 0.4.0 12"), member(2), here=here).only("upload") == [f"upload {m} debian-12 amd64 12" for m in (1, 2)]


def test_versions_are_ordered_as_dpkg_orders_them() -> None:
    draw = random.Random(1)
    for _ in range(40):
        have, offer = (f"0.{draw.choice([4, 9, 10])}.{draw.choice('01')}{draw.choice(['', '', '~dev', '~rc1', '~rc10', '+b1', 'a', '.1'])}" for _ in "12")
        is_older = subprocess.run(["dpkg", "--compare-versions", offer, "lt", have], check=False).returncode == 0
        assert ("Take newer ones" in Plan(member(1, f"version {have}"), here=[f"version {offer}", "commit 1234567"]).problems) == is_older, (have, offer)


def test_facts_of_any_form_never_reach_a_step() -> None:
    """A machine may say anything. The words of a step are split by a shell."""
    draw = random.Random(2)
    keys = sorted({fact.split()[0] for fact in member(1, "kept", "route", "boot-before", "unfinished", "offer")} - {"login", "wish"})
    for _ in range(60):
        facts = [f"{draw.choice(keys)} {draw.choice(['', 'a b', '$(x);', '*', chr(27) + '[2J', 'm1 `x` voter answers', '-1'])}" for _ in range(3)]
        plan = Plan(member(1, *facts[:1]), draw.choice([member(2, *facts), fresh(4, *facts)]), here=[*CLONE, "reboot yes"])
        assert not set("$`*;") & set("".join(plan.steps)) and chr(27) not in plan.text, facts


MISTAKES = [([], "name the machines"), (["-i", "key", "a"], "~/.ssh/config"), (["-oProxyCommand=x"], "unknown option"), (["a;b"], "not a login"),
            (["a b"], "not a login"), (["root@"], "not a login"), (["root@-x"], "not a login"), (["a:"], "not a login"), (["a:x"], "not a login"),
            (["a", "--network"], "needs a value"), (["a", "--network=a b"], "a range such as"), (["a", "--wait", "soon"], "such as 90s"),
            (["a", "--packages", "nowhere"], "no folder"), (["a", "--context", "../x"], "name of a context"), (["--vote-only=a b"], "not a login"),
            (["a", "--install-only", "--reboot"], "makes no cluster"), (["--vote-only=a", "--install-only"], "makes no cluster"),
            (["a", "--at", "3d"], "need --restore"), (["a", "--restore", "."], "cannot be read"), (["a", "--restore=/dev/null"], "is empty"),
            (["a", "--restore=/dev/zero"], "too large"), (["a", "--restore=x", "--reboot"], "takes no"),
            (["a", "--restore", ROOT / "setup", "--passphrase-file=x"], "cannot be read"),
            (["a", "--repository=http://r"], "go together"), (["a", "--repository-key=k"], "go together"), (["a", "--repository=r", "--packages=."], "either"),
            *((["a", "--repository", url, "--repository-key", key], text) for url, key, text in (
                ("out/apt", "k", "use --packages"), ("http://r ./\ndeb x", "k", "special characters"), ("https://u:p@r", "k", "auth.conf.d"),
                ("http://[::1]:80/~a/", "k", "cannot be read"), ("http://r", ".", "cannot be read"), ("http://r", ROOT / "LICENSE", "no public key")))]


@pytest.mark.parametrize("shell", SHELLS, ids=lambda shell: shell[0])
def test_mistakes_in_the_command_line(shell: list[str], tmp_path: Path) -> None:
    for words, text in MISTAKES:
        done = subprocess.run([*shell, ROOT / "setup", *words], capture_output=True, text=True, cwd=tmp_path, check=False)
        assert (done.returncode, done.stdout) == (2, "") and text in done.stderr, (words, done.stderr)


@pytest.mark.parametrize("awk", AWKS, ids=lambda awk: awk[0])
def test_the_wait_takes_the_times_of_all_other_commands(awk: list[str]) -> None:
    script = f'awk() {{ {" ".join(awk)} "$@"; }}; refuse() {{ exit 0; }}; . "$0"; set_wait "$1"; printf %s "$WAIT"'
    times = {"90": "90", "90s": "90", "20m": "1200", "30min": "1800", "7d": "604800", "1h30m": "5400", "1.5 hours": "5400", "999999h": "3599996400",
             **dict.fromkeys(("0", "-1", "5x", "d", "1h;", "99999999w"), "")}
    assert {time: subprocess.check_output(["dash", "-c", script, ROOT / "data/setup/options.sh", time], text=True) for time in times} == times


@pytest.mark.parametrize("shell", SHELLS, ids=lambda shell: shell[0])
def test_logins_reach_ssh_in_its_own_words(shell: list[str], tmp_path: Path) -> None:
    """This ssh connects to nothing."""
    (tmp_path / "ssh").write_text(f'#!/bin/sh\ncase "$*" in *" -G "*) echo "$*" >>{tmp_path}/calls ;; *) exit 255 ;; esac\n')
    (tmp_path / "ssh").chmod(0o755)
    logins = {"m1": "-G -- m1", "a.b@m2:22": "-p 22 -G -- a.b@m2", "ssh://u@[fd00::1]:2": "-p 2 -G -- u@fd00::1", "u@fd00::2": "=yes -G -- u@fd00::2"}
    done = subprocess.run([*shell, ROOT / "setup", *logins], capture_output=True, text=True, env={"PATH": f"{tmp_path}:/usr/bin"}, check=False)
    assert done.returncode == 1 and done.stderr.count("does not answer") == len(logins) and "nothing was changed" in done.stderr
    assert all(call.endswith(end) for call, end in zip((tmp_path / "calls").read_text().splitlines(), logins.values(), strict=True))


def test_faering_setup_is_the_same_script() -> None:
    texts = [subprocess.check_output([*command, "--help"], text=True) for command in ([ROOT / "setup"], [BUILD / "src/cli/faering", "setup"])]
    assert texts[0].replace("./setup", "faering setup") == texts[1] != texts[0]
    manual = (ROOT / "docs/commands/setup.md").read_text()
    assert [word for word in texts[0].split() if word.startswith("--") and word != "--help" and word not in manual] == []


@pytest.mark.parametrize("shell", SHELLS, ids=lambda shell: shell[0])
def test_variables_of_the_user_do_not_count(shell: list[str]) -> None:
    env = {"PATH": "/usr/bin", **dict.fromkeys(["TERMINAL", "PASSWORD", "COUNT", "WORK"], "xterm")}
    done = subprocess.run([*shell, ROOT / "setup", "--help"], capture_output=True, text=True, env=env, check=False)
    assert (done.returncode, done.stderr) == (0, "")
