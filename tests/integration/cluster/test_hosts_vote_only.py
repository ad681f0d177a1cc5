"""Two machines and a small third that only votes, on hosts with systemd."""
import json
import re
import time
from collections.abc import Iterator

import pytest
from applications import BUSYBOX, CHECK, Application, edition, machines_running, service
from host_machines import HostMachines
from hosts import Hosts, needs_hosts, wait_until
from statuses import image_holders, status

pytestmark = [needs_hosts, pytest.mark.variant, pytest.mark.in_order]

LARGE = {"m1", "m2"}
SMALL = "m3"
SETTINGS = "/etc/faering/fleet.env"
LINE = "FLEET_VOTE_ONLY=true"
SERVE = "echo hello >/index.html; httpd -h /; touch /tmp/well"


def invitation(machines: HostMachines, option: str = "") -> str:
    return re.search("faering cluster join (.*)", machines.sh("m1", f"faering cluster token {option}"))[1]


def refusal(machines: HostMachines, machine: str, script: str) -> str:
    done = machines.run(machine, "sh", "-c", script)
    assert done.returncode != 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def voting(machines: HostMachines) -> list[str]:
    return [row["name"] for row in status(machines)["machines"] if row.get("voteOnly")]


def wait_green(machines: HostMachines) -> None:
    wait_until("nothing needs attention", lambda: machines.run("m1", "faering", "status", "--check").returncode == 0, 120)


def assert_empty(machines: HostMachines) -> None:
    assert machines.sh(SMALL, "docker ps -aq; docker images -q; docker volume ls -q; find /var/lib/faering/fleet -path '*/copies/*'") == ""
    assert not [line for line in machines.sh("m1", "faering fleet list-units").splitlines() if re.search(rf"\b{SMALL}\b", line)]


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with Hosts(tmp_path_factory.mktemp("vote-only"), 3) as hosts:
        machines = HostMachines(hosts)
        for name, host in machines.hosts.items():
            host.write("/etc/hostname", f"{name}\n")
        machines.up(*machines.names)
        machines.sh("m1", "faering cluster init")
        machines.sh("m2", f"faering cluster join {invitation(machines)}")
        yield machines


@pytest.fixture(scope="module", name="app")
def app_fixture(machines: HostMachines) -> Application:
    web = service(SERVE, build=".", healthcheck=CHECK)
    del web["image"]
    services = {"web": web, "db": service(SERVE, volumes=["rows:/rows"], healthcheck=CHECK, **{"x-faering": {"machines": ["m1", SMALL]}}),
                "agent": service(SERVE, deploy={"mode": "global"}, healthcheck=CHECK)}
    return edition(Application(machines, "shop", services, volumes={"rows": {}}), "first")


def test_it_joins_as_a_voter_but_not_with_the_token_of_a_worker(machines: HostMachines) -> None:
    machines.sh(SMALL, "mkdir -p /etc/faering")
    before = machines.sh(SMALL, "find /etc/faering -type f")
    assert "the token is for a worker" in refusal(machines, SMALL, f"faering cluster join --vote-only {invitation(machines, '--worker')}")
    assert machines.sh(SMALL, "find /etc/faering -type f") == before
    assert [row["name"] for row in status(machines)["machines"]] == ["m1", "m2"] and "NOTE" not in machines.sh("m1", "faering machine list")

    assert "and only votes" in machines.sh(SMALL, f"faering cluster join --vote-only {invitation(machines)}")
    assert LINE in machines.sh(SMALL, f"cat {SETTINGS}").splitlines()
    wait_until("all vote", lambda: status(machines)["cluster"]["voters"] == 3)
    wait_green(machines)
    assert voting(machines) == [SMALL]
    for command in ("status", "machine list"):
        assert re.findall(r"^(m\d) .* only votes$", machines.sh("m1", f"faering {command}"), re.M) == [SMALL]


def test_a_join_that_is_finished_later_gets_the_line(machines: HostMachines) -> None:
    machines.sh(SMALL, f"sed -i /{LINE}/d {SETTINGS}; systemctl restart faering-fleet; echo join >/etc/faering/unfinished")
    wait_until("it is an ordinary machine", lambda: not voting(machines))
    assert "Finishing the earlier attempt" in machines.sh(SMALL, f"faering cluster join --vote-only {invitation(machines)} 2>&1")
    wait_until("it only votes", lambda: voting(machines) == [SMALL])
    wait_green(machines)


def test_nothing_lands_on_it_even_if_the_deploy_is_typed_there(machines: HostMachines, app: Application) -> None:
    machines.sh("m1", BUSYBOX)
    app.command()
    for name in ("compose.yaml", "Dockerfile"):
        machines.write(SMALL, f"{app.folder}/{name}", machines.sh("m1", f"cat {app.folder}/{name}"))
    said = machines.sh(SMALL, f"cd {app.folder}; faering deploy --yes --publish web:80=shop.test --copy-every 1h 2>&1")
    assert re.search("Building web on m[12]", said) and "The first copy of shop_rows is on m2" in said and SMALL not in said, said
    assert machines_running(app) == sorted(LARGE) and app.home("db") == "m1"
    wait_until("both large machines have the images", lambda: image_holders(machines) == [LARGE, LARGE])
    wait_green(machines)
    assert SMALL not in machines.sh("m1", "faering entrance show")
    assert "it only votes" in machines.sh("m1", "faering fleet explain shop-web@1.service")
    assert not re.search(f"(to|on) {SMALL}", machines.run("m1", "faering", "fleet", "whatif", "drain", "m1").stdout)
    for command in (f"volume move shop_rows {SMALL} --yes", f"volume copy shop_rows --to {SMALL}", f"volume adopt shop_rows {SMALL} --yes"):
        assert f"{SMALL} only votes" in refusal(machines, "m1", f"faering {command}")
    assert_empty(machines)


def test_it_takes_no_second_copy_of_an_image(machines: HostMachines) -> None:
    machines.sh("m2", "systemctl stop faering-containers")  # which takes its announcement away at once
    time.sleep(6)  # nothing may happen; another machine would fetch the images after two seconds
    assert machines.sh(SMALL, "docker images -q") == ""
    machines.sh("m2", "systemctl start faering-containers")
    wait_green(machines)


def test_maintenance_does_not_change_what_it_is(machines: HostMachines) -> None:
    assert "still only votes" in machines.sh("m1", f"faering machine uncordon {SMALL}")
    machines.sh(SMALL, f"faering machine drain --for-reboot {SMALL}")
    machines.ok("down", SMALL)
    machines.up(SMALL)
    wait_until("it is back", lambda: {row["name"]: row["state"] for row in status(machines)["machines"]}[SMALL] == "rebooting")
    machines.sh("m1", f"faering machine uncordon {SMALL}")
    machines.sh("m1", "faering cluster renew")  # each machine follows it in a global unit
    wait_green(machines)
    assert voting(machines) == [SMALL] and LINE in machines.sh(SMALL, f"cat {SETTINGS}")
    assert_empty(machines)


def test_a_service_moves_to_the_other_large_machine(machines: HostMachines, app: Application) -> None:
    lost = app.home("web")
    (other,) = LARGE - {lost}
    machines.ok("down", lost, "--plug")
    wait_until("it runs again", lambda: (app.ps(SMALL)["web.1"]["machine"], app.states(SMALL)["web.1"]) == (other, "running"), 120)
    visit = f"curl -sk --resolve shop.test:443:{machines.address(other)} https://shop.test/"
    wait_until("the site answers", lambda: machines.run(SMALL, "sh", "-c", visit).stdout == "hello\n")
    machines.up(lost)
    wait_green(machines)
    assert_empty(machines)


def test_the_line_in_the_settings_decides(machines: HostMachines, app: Application) -> None:
    machines.sh(SMALL, f"sed -i /{LINE}/d {SETTINGS}; systemctl restart faering-fleet")
    wait_until("it runs the global service", lambda: SMALL in machines_running(app), 120)
    assert not voting(machines)
    machines.sh("m1", "faering machine cordon m1 m2")
    app.app("scale", "web=2")
    assert SMALL in app.places("web")
    machines.sh("m1", f"faering machine uncordon m1 m2; faering volume move shop_rows {SMALL} --yes")

    machines.sh(SMALL, f"echo {LINE} >>{SETTINGS}; systemctl restart faering-fleet")
    wait_until("its units have left", lambda: not machines.sh(SMALL, "docker ps -q"), 120)
    wait_until("status names the data", lambda: any("only votes" in problem["text"] for problem in status(machines)["problems"]))
    machines.sh("m1", "faering volume move shop_rows m1 --yes")
    wait_green(machines)
    assert len(app.places("web")) == 2 and SMALL not in app.places() and "voteOnly" in json.loads(machines.sh("m1", "faering machine list --json"))[2]
