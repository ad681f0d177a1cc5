"""The engine as a service of systemd: it comes and goes, and the machine does."""
import json
import time

import pytest
from hosts import Host, Hosts, import_image, needs_hosts, wait_until
from stores import ROOT

pytestmark = needs_hosts
DATABASE = "trap 'echo told >>/data/end; sleep 1; echo closed >>/data/end; exit' TERM; echo up; while :; do sleep 0.1; done"


def replace_engine(host: Host, command: str) -> None:
    """Runs the command, and waits until the next engine serves."""
    lives = host.journal("faering-containers", 1000).count("serving at")
    host.sh(command)
    wait_until("the engine has begun again", lambda: host.journal("faering-containers", 1000).count("serving at") > lives)


def test_containers_end_by_their_stop_signal_when_the_machine_is_powered_off(tmp_path):
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        hosts.power_on()
        import_image(host)
        host.ok("docker", "run", "-d", "--name", "db", "--restart", "always", "--net", "none", "-v", "data:/data", "bb", "sh", "-c", DATABASE)
        host.ok("docker", "run", "-d", "--name", "deaf", "--net", "none", "bb", "sh", "-c", "while :; do sleep 1; done")
        wait_until("its trap is set", lambda: host.ok("docker", "logs", "db") == "up\n")
        begin = time.monotonic()
        host.power_off()
        took = time.monotonic() - begin
        assert host.read("/var/lib/faering/containers/volumes/data/_data/end").split() == ["told", "closed"]
        assert took < 15, took  # ten for the one that does not listen, and systemd's own
        host.power_on()
        wait_until("the one that always runs does again", lambda: "Up" in host.ok("docker", "ps", "--filter", "name=db"))
        assert "Exited (137)" in host.ok("docker", "ps", "-a", "--filter", "name=deaf")


UNIT = """[Unit]
After=docker.service
[Service]
Restart=always
ExecStartPre=-docker rm -f {name}
ExecStart=docker run --name {name} --net none bb sleep 1000
ExecStop=docker stop -t 1 {name}
"""


@pytest.mark.variant
def test_units_with_docker_run_bear_an_engine_that_is_stopped_for_ten_seconds(tmp_path):
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        for name in ("early", "late", "brief"):
            host.write(f"/etc/systemd/system/{name}.service", UNIT.format(name=name))
        # as units of 2014 have it: systemd stops this one with the engine
        host.write("/etc/systemd/system/needy.service", UNIT.format(name="needy").replace("[Service]", "Requires=docker.service\n[Service]"))
        hosts.power_on()
        import_image(host)
        host.ok("systemctl", "start", "early", "brief", "needy")
        wait_until("they run", lambda: host.ok("docker", "ps", "-q").count("\n") == 3)
        before = host.ok("docker", "inspect", "early")
        # an upgrade: also what requires the engine goes on
        needy = host.ok("docker", "inspect", "--format", "{{.State.Pid}}", "needy")
        replace_engine(host, "systemctl reload faering-containers")
        wait_until("it answers", lambda: host.run("docker", "ps").returncode == 0)
        assert host.ok("docker", "inspect", "--format", "{{.State.Pid}}", "needy") == needy
        assert host.show("needy", "ActiveState", "NRestarts") == {"ActiveState": "active", "NRestarts": "0"}
        # a restart: a client that does not connect again, as Docker's own, waits on
        asks = "curl -sN -D /run/head -X POST --unix-socket /run/faering/containers.sock http://localhost/v1.41/containers/brief/wait"
        host.sh(f"systemd-run -q --unit asks --remain-after-exit {asks}")
        wait_until("the engine has heard it", lambda: host.run("grep", "-q", "^HTTP/1.1 200", "/run/head").returncode == 0)
        for _ in range(2):
            host.ok("systemctl", "restart", "faering-containers")
            wait_until("the one that restarts with it runs", lambda: "needy" in host.ok("docker", "ps"))
        host.ok("systemctl", "stop", "brief")
        wait_until("the answer is there", lambda: '"StatusCode":' in host.journal("asks"))
        host.ok("systemctl", "start", "brief")
        wait_until("all run again", lambda: host.ok("docker", "ps", "-q").count("\n") == 3)
        before = host.ok("docker", "inspect", "early")
        host.ok("systemctl", "stop", "faering-containers")
        host.ok("systemctl", "start", "--no-block", "late")
        begin = time.monotonic()
        host.ok("systemctl", "stop", "brief")  # its `docker stop` has nobody to ask, and does not wait
        assert time.monotonic() - begin < 5
        time.sleep(10)  # the length of the fault
        host.ok("systemctl", "start", "faering-containers")
        wait_until("the one that was started meanwhile runs", lambda: "late" in host.ok("docker", "ps"))
        assert [host.show(unit, "ActiveState", "NRestarts") for unit in ("early", "late")] == [{"ActiveState": "active", "NRestarts": "0"}] * 2
        assert host.ok("docker", "inspect", "early") == before
        wait_until("the one that needs the engine runs again", lambda: "needy" in host.ok("docker", "ps") and host.is_active("needy"))
        host.ok("systemctl", "stop", "early")
        assert "early" not in host.ok("docker", "ps")


@pytest.mark.variant
def test_the_engine_starts_again_the_units_that_its_stop_took_along_and_no_others(tmp_path):
    """None of them is enabled and all end well, so systemd forgets each as soon as it has stopped."""
    needs = "Requires=docker.service\nAfter=docker.service"
    taken_along = {"direct": needs, "unordered": "Requires=docker.service", "further": "BindsTo=direct.service", "slow": needs}
    others = {"earlier": needs, "unrelated": ""}
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        for name, unit in (taken_along | others).items():
            stop = "ExecStop=cat /run/go-on\n" if name == "slow" else ""
            host.write(f"/etc/systemd/system/{name}.service", f"[Unit]\n{unit}\n[Service]\nExecStart=sleep 1000\n{stop}")
        hosts.power_on()

        def running() -> set[str]:
            wait_until("systemd has no jobs left", lambda: not host.ok("systemctl", "list-jobs", "--no-legend"))
            return {name for name in taken_along | others if host.is_active(name)}

        host.ok("systemctl", "start", *taken_along, *others)
        host.sh("mkfifo /run/go-on; systemctl stop earlier; systemctl stop --no-block faering-containers")
        host.sh("systemctl stop unrelated; echo >/run/go-on")  # while the engine's stop waits for `slow`
        assert running() == set()
        host.ok("systemctl", "start", "faering-containers")
        assert running() == set(taken_along)

        # That stop is dealt with: neither an upgrade nor a crash starts a unit that a person has stopped since.
        host.sh("rm /run/go-on; systemctl stop further")
        replace_engine(host, "systemctl reload faering-containers")
        assert "further" not in running()
        replace_engine(host, "systemctl kill --signal KILL --kill-whom main faering-containers")
        assert running() == set(taken_along) - {"further"}


@pytest.mark.variant
def test_the_engine_says_when_the_journal_cannot_name_the_units_that_its_stop_took_along(tmp_path):
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        host.write("/etc/systemd/system.conf.d/quiet.conf", "[Manager]\nLogLevel=err\n")
        hosts.power_on()
        host.sh("systemctl stop faering-containers; systemctl start faering-containers")
        wait_until("it says so", lambda: "start them by hand: the journal does not keep systemd's messages" in host.journal("faering-containers"))


@pytest.mark.variant
@pytest.mark.parametrize("socket_unit", [False, True], ids=["own-socket", "docker.socket"])
def test_a_container_follows_events_through_the_mounted_socket_while_the_engine_is_replaced(tmp_path, socket_unit):
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        if socket_unit:
            unit = (ROOT / "image/files/usr/lib/systemd/system/docker.socket").read_text()
            host.write("/etc/systemd/system/docker.socket", unit.replace("SocketGroup=docker", ""))
        hosts.power_on()
        if socket_unit:
            host.sh("systemctl stop faering-containers; systemctl start docker.socket; docker ps")
        import_image(host)
        # The container runs the host's curl, which does not connect again.
        mounts = [word for path in ("/usr", "/lib", "/lib64") if host.run("test", "-e", path).returncode == 0 for word in ("-v", f"{path}:{path}:ro")]
        curl = ["/usr/bin/curl", "-sSN", "--unix-socket", "/api"]
        host.ok("docker", "run", "-d", "--name", "proxy", "--net", "none", *mounts, "-v", "/run/docker.sock:/api", "bb", *curl, "http://x/events?since=1")
        wait_until("it follows", lambda: '"start"' in host.ok("docker", "logs", "proxy"))

        def replace(command: str) -> None:
            replace_engine(host, command)
            assert host.ok("docker", "exec", "proxy", *curl, "http://x/_ping") == "OK"

        for number, verb in enumerate(("reload", "restart", "reload", "reload", "restart")):
            replace(f"systemctl {verb} faering-containers")
            name = host.ok("docker", "volume", "create", f"after-{number}").strip()
            wait_until("it has heard of the volume", lambda name=name: name in host.ok("docker", "logs", "proxy"))
        assert host.show("faering-containers", "NRestarts") == {"NRestarts": "0"}
        host.ok("docker", "rm", "-f", "proxy")
        host.ok("docker", "run", "-d", "--name", "proxy", "--net", "none", *mounts, "-v", "/run/docker.sock:/api", "bb", "sleep", "100000")
        replace("systemctl kill --kill-whom=main --signal=KILL faering-containers")
        host.ok("docker", "rm", "-f", "proxy")
        host.ok("systemctl", "stop", "faering-containers")
        assert host.run("test", "-e", "/run/faering/containers.sock").returncode == 1
        assert (host.run("docker", "ps").returncode == 0) == socket_unit


def test_the_journald_driver_writes_to_the_journal(tmp_path):
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        hosts.power_on()
        import_image(host)
        host.sh("docker run --name web --net none -l app.tier=front --log-driver journald --log-opt labels=app.tier "
                "--log-opt tag=site bb sh -c 'echo out; echo err >&2'")

        def entries() -> list[dict]:
            return [json.loads(line) for line in host.ok("journalctl", "-q", "-o", "json", "CONTAINER_NAME=web").splitlines()]
        wait_until("both lines are there", lambda: len(entries()) == 2)
        assert {(one["MESSAGE"], one["PRIORITY"], one["SYSLOG_IDENTIFIER"], one["APP_TIER"]) for one in entries()} == {
            ("out", "6", "site", "front"), ("err", "3", "site", "front")}
        assert host.ok("docker", "logs", "web") == "out\n"


def test_a_docker_that_is_installed_later_keeps_its_socket(tmp_path):
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.enable("faering-containers.service")
        hosts.power_on()
        import_image(host)
        host.sh("systemd-run --unit other --socket-property ListenStream=/run/docker.sock sleep 1d")
        other = host.sh("stat -c %i /run/docker.sock")
        host.ok("systemctl", "restart", "faering-containers")
        assert "bb" in host.ok("faering", "containers", "images")
        host.ok("systemctl", "stop", "faering-containers")
        assert host.sh("stat -c %i /run/docker.sock") == other
