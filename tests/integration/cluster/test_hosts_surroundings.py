"""What setup, a join and a deploy make of a provider's network: its routes, its firewall, and the lack of IPv4."""
import json
import subprocess
from pathlib import Path

import pytest
from applications import BUSYBOX, QUICK_CHECK, Application, prepare, service
from firewalls import advised_commands, provider
from host_clusters import invitation
from host_machines import HostMachines, form_cluster
from hosts import SWITCH_ADDRESS, Host, Hosts, wait_until
from released_build import LAST_RELEASE, boot_build, build_release
from setups import Terminal, needs_ssh, prepare_computer
from statuses import await_green, status_report
from stores import BUILD, ROOT

pytestmark = needs_ssh


def boot(hosts: Hosts) -> HostMachines:
    for host in hosts:
        host.write("/etc/hostname", f"m{host.number}\n")
    hosts.power_on()
    return HostMachines(hosts)


def route(host: Host, *ranges: str) -> None:
    host.sh("; ".join(f"ip route add {one} via {SWITCH_ADDRESS}" for one in ranges))


def range_of(host: Host) -> str:
    return json.loads(host.sh("faering cluster network -o json"))["range"]


def on(machine: str, script: str = "", **keys: object) -> dict:
    return service(script, healthcheck=QUICK_CHECK, **{"x-faering": {"machines": [machine]}}, **keys)


def test_setup_and_a_deploy_with_wide_routes_and_a_blocked_tunnel(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        machines = boot(hosts)
        one, two, computer = hosts
        machines.count = 2
        route(one, "10.0.0.0/8")
        route(two, "172.16.0.0/12", "192.168.0.0/16")
        prepare_computer(computer, [one, two])
        terminal = Terminal(computer)
        app = Application(machines, "site", {"web": on("m1", depends_on=["db"]), "db": on("m2", "echo hello >/tmp/index.html; httpd -h /tmp")})
        blocked = "is blocked, so their containers cannot reach each other. Open UDP port 2372"
        with provider(hosts, "udp dport 2372 drop"):
            said = terminal.ends_with(1, "./setup --yes root@m1 root@m2")
            assert blocked in said and "is all right" not in said
            assert "gets the range 172.16.0.0/16, because 10.210.0.0/16 overlaps this machine's route to 10.0.0.0/8" in said
            assert range_of(one) == "198.18.0.0/16"
            prepare(machines)
            said = app.deploy()
            assert blocked in said and "site is running" in said
        assert "The tunnel works between 2 machines." in terminal.ok("./setup --yes root@m1 root@m2")
        assert app.sh("web", "wget -qO- http://db/") == "hello"
        assert "warning" not in app.deploy()

        route(computer, "198.18.5.0/24")
        done = computer.run("faering", "cluster", *invitation(one, "--worker"))
        assert done.returncode == 0 and "overlaps this machine's route to 198.18.5.0/24" in done.stderr and "restarts the units" in done.stderr
        assert advised_commands(done.stderr) == ["faering cluster network --range 100.120.0.0/16"] and range_of(one) == "198.18.0.0/16"
        (cure,) = advised_commands(done.stderr)
        wait_until("the machine reports the overlap", lambda: cure in one.run("faering", "cluster", "network", "--try").stdout)
        one.sh("faering machine allow-secrets m3")
        assert "planned for" not in app.deploy("--dry-run")
        assert "planned for m3, where the cluster network does not work" in Application(machines, "late", {"web": on("m3")}).deploy("--dry-run")
        done = one.run("faering", "cluster", "network", "--range", "172.16.0.0/16", "--yes")
        assert done.returncode == 1 and "the route of m2 to 172.16.0.0/12" in done.stderr and range_of(one) == "198.18.0.0/16"
        assert advised_commands(done.stderr) == [cure]
        said = one.sh(f"{cure} --yes 2>&1")
        assert "overlaps" not in said and "FAERING_PROXIES" in said
        wait_until("the new range works", lambda: "works between 3 machines" in one.run("faering", "cluster", "network", "--try").stdout)


def test_a_server_with_only_ipv6(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1, ipv6=True) as hosts:
        machines = boot(hosts)
        assert "This machine has only IPv6" in hosts[0].sh("faering cluster init 2>&1")
        wait_until("it is up", lambda: " up " in hosts[0].run("faering", "machine", "list").stdout)
        hosts[0].sh(BUSYBOX)
        warning = "services and builds on m1 reach nothing outside the cluster"
        assert warning in Application(machines, "site", {"web": service()}).deploy("--dry-run")
        built = Application(machines, "built", {"web": {"build": "."}})
        built.write("Dockerfile", "FROM bb\nRUN false\n")
        done = built.try_deploy()
        assert done.returncode == 1 and warning in done.stderr


@pytest.mark.full
def test_a_machine_falls_back_after_the_new_settings_were_used(tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        machines = prepare(form_cluster(hosts))
        one, two = hosts
        one.sh("faering cluster network --closed-ports 80 --try")
        boot_build(two, build_release(LAST_RELEASE))
        wait_until("it is back", lambda: one.run("faering", "machine", "list").stdout.count(" up ") == 2)
        assert "works between 2 machines" in one.sh("faering cluster network --try")
        app = Application(machines, "site", {"web": on("m2", "httpd -h /bin")})
        assert "warning" not in app.deploy("--publish", "web:80=site.test")
        for host in hosts:
            report = status_report(host)
            assert {problem["kind"] for problem in report["problems"]} <= {"mixed-versions"}
            assert not [note for note in report["notes"] if "lacks" in note]
        boot_build(two, BUILD)
        await_green(machines)


def in_user_namespace(script: str) -> str:
    command = ["unshare", "--user", "--map-root-user", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False).stdout


def test_an_unprivileged_container(tmp_path: Path) -> None:
    look = f". {ROOT}/data/setup/machine.sh; . {ROOT}/data/setup/machine-look.sh; probe_system"
    assert "fact has user-namespace" in in_user_namespace(look)
    assert "user-namespace" not in subprocess.check_output(["sh", "-c", look], text=True)
    engine, shim = (next(path for path in (BUILD / "src").rglob(name) if path.is_file()) for name in ("faering-containers", "faering-shim"))
    said = in_user_namespace(f"mount -t tmpfs run /run; {engine} --store '' --no-bridge --shim {shim} --state-dir {tmp_path} --listen unix://{tmp_path}/socket")
    assert "is an unprivileged container" in said and "Use a virtual machine" in said and "crun" not in said
