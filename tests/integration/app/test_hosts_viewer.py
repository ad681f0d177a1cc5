"""What a laptop sees of an application on hosts with systemd: no secret with any access, and plans and logs with a read-only context."""
import itertools
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import BUSYBOX, IDLE
from host_clusters import join
from hosts import Hosts, needs_hosts, wait_until
from laptops import HOME, as_keyholder, keyholder, prepare_ssh
from log_followers import following

pytestmark = [needs_hosts, pytest.mark.in_order]

SECRET = "hunter2"
WEB = {"image": "bb", "environment": {"WORD": "${WORD}"}, "labels": {"word": "${WORD}"}, "secrets": ["key"], "volumes": ["rows:/rows"],
       "command": ["sh", "-c", IDLE, "${WORD}"], "x-faering": {"before_copy": "echo ${WORD}"},
       "healthcheck": {"test": "echo ${WORD}; test ! -e /tmp/sick", "interval": "500ms"}}


def deploy(hosts: Hosts, name: str, number: int, services: dict, code: int = 0) -> str:
    hosts[1].write(f"{HOME}/{name}/compose.yaml", json.dumps({"services": services, "volumes": {"rows": {}}, "secrets": {"key": {"file": "./key"}}}))
    hosts[1].write(f"{HOME}/{name}/.env", f"WORD={SECRET}-{number}\n")
    hosts[1].write(f"{HOME}/{name}/key", f"{SECRET}-key-{number}\n")
    return keyholder(hosts[1], "--context=full", "deploy", f"{name}/compose.yaml", "--yes", code=code)


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("viewer"), 2) as made:
        voter, laptop = made
        made.power_on()
        voter.ok("faering", "cluster", "init")
        voter.sh(BUSYBOX)
        prepare_ssh([voter], laptop)
        keyholder(laptop, "context", "add", "full", f"root@{voter.address}")
        keyholder(laptop, "context", "add", "viewer", f"root@{voter.address}", "--read-only")
        for number, services in enumerate(({"web": WEB}, {"web": WEB}, {"web": WEB | {"scale": 2}, "more": WEB})):
            assert SECRET not in deploy(made, "shop", number, services)
        yield made


def show(hosts: Hosts, context: str, command: str) -> subprocess.CompletedProcess:
    done = hosts[1].run(*as_keyholder("faering", f"--context={context}", *command.split()), stdin=subprocess.DEVNULL)
    assert done.returncode == 0 and done.stdout and SECRET not in done.stdout + done.stderr, done
    return done


def test_any_two_versions_differ_by_names_only(hosts: Hosts) -> None:
    for first, second in itertools.permutations((1, 2, 3), 2):
        full, viewer = (show(hosts, context, f"app diff shop {first} {second} -o json") for context in ("full", "viewer"))
        whole, part = json.loads(full.stdout), json.loads(viewer.stdout)
        assert {"variable WORD", "label word", "setting Cmd", "setting Healthcheck", "file /run/secrets/key"} <= set(whole["web"])
        assert whole.get("more") == part.get("more") == {first: ["removed"], second: ["new"]}.get(3)
        assert part["web"][-1].endswith("settings or files") and "full access" in viewer.stderr and not full.stderr
    assert json.loads(show(hosts, "viewer", "app diff shop 2 2 -o json").stdout) == {}


def test_plans_need_neither_full_access_nor_the_lock(hosts: Hosts) -> None:
    lock = "curl -sf --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/application-locks/shop"
    hosts[0].sh(f"{lock}?index=0 -X PUT -d other")
    commands = [f"{group} {verb} {name}" for verb in ("start", "stop", "restart") for group, name in (("app", "shop"), ("fleet", "shop-web@1"))]
    for command in ("app scale shop web=1", *commands, *(f"machine {verb} {hosts[0].name}" for verb in ("drain", "cordon", "uncordon"))):
        full, viewer = (show(hosts, context, f"{command} --dry-run") for context in ("full", "viewer"))
        assert (full.stdout, full.stderr) == (viewer.stdout, viewer.stderr) and not full.stderr
    full, viewer = (show(hosts, context, "app rollback shop 1 --dry-run") for context in ("full", "viewer"))
    assert "variable WORD" in full.stdout and "settings or files" in viewer.stdout and "full access" in viewer.stderr


def test_a_plan_for_another_writer_says_that_a_viewer_cannot_look_at_the_files(hosts: Hosts) -> None:
    """The real command would be refused if they were a database's. A shared path has no machine of its own."""
    hosts[0].sh("mkdir /srv/uploads")
    deploy(hosts, "site", 1, {"web": WEB | {"volumes": ["/srv/uploads:/uploads"], "x-faering": {"shared": "/srv/uploads"}}})
    for name, data in (("shop", "shop_rows"), ("site", "/srv/uploads")):
        full, viewer = (show(hosts, context, f"app scale {name} web=3 --dry-run") for context in ("full", "viewer"))
        assert full.stdout == viewer.stdout and not full.stderr
        (warning,) = viewer.stderr.splitlines()
        assert f"cannot tell whether {data} has a database" in warning and "full access" in warning


def test_states_and_units_show_no_value_even_after_a_failure(hosts: Hosts) -> None:
    keyholder(hosts[1], "--context=full", "app", "exec", "shop", "web", "--", "touch", "/tmp/sick")
    deploy(hosts, "broken", 1, {"web": WEB | {"command": ["${WORD}"]}}, code=1)
    wait_until("it is unhealthy", lambda: "unhealthy" in show(hosts, "viewer", "app ps shop").stdout)
    assert "only fixed ports" in show(hosts, "viewer", "app ps shop").stderr and not show(hosts, "full", "app ps shop").stderr
    for context, name in itertools.product(("full", "viewer"), ("shop", "broken")):
        for command in (f"app ps {name} -o json", f"app versions {name} -o json", f"app diff {name}", f"fleet cat {name}-web@1"):
            show(hosts, context, command)


def test_logs_go_on_through_another_voter(hosts: Hosts, tmp_path: Path) -> None:
    laptop, voters = hosts[1], [hosts[0], hosts.add(), hosts.add()]
    for voter in voters[1:]:
        voter.power_on()
        join(voter, voters[0])
    for voter in voters:
        voter.sh(r"printf 'a\377b\n' >/root/said")
    voters[0].write("/root/say.service", "[Service]\nExecStart=/usr/bin/tail -f /root/said\n[X-Fleet]\nGlobal=true\n")
    voters[0].ok("faering", "fleet", "start", "/root/say.service")
    with following(tmp_path, laptop.command(*as_keyholder("faering", "--context=viewer", "fleet", "journal", "--retry", "say"))) as output:
        for voter in voters:
            output.wait(text="a\ufffdb", machineName=voter.name)
        (asked,) = (voter for voter in voters if f"{voter.address}:" in laptop.sh("ss -Htn state established"))
        asked.pull_plug()
        for voter in set(voters) - {asked}:
            voter.sh("echo later >>/root/said")
            output.wait(text="later", machineName=voter.name)
