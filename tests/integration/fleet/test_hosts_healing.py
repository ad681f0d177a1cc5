"""Units and machines that recover by themselves, and commands that say what is wrong meanwhile. In this cluster systemd runs the units of
the first host, and the embedded supervisor those of the second."""
import contextlib
import json
import re
import shutil
import subprocess
from collections.abc import Iterator

import pytest
import stock
from host_units import FLEET, NOWHERE, RUN, fleet_api, runs, unit_state, write_unit
from hosts import Host, Hosts, import_image, needs_hosts, wait_until
from stores import ROOT

pytestmark = needs_hosts
STORE_DISK = "/srv/store"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("healing"), 2) as hosts:
        hosts[1].write("/etc/fleet/fleet.conf", "supervisor=embedded\n")
        hosts.power_on()
        hosts[0].sh(f"mkdir {STORE_DISK} && mount -t tmpfs -o size=200M tmpfs {STORE_DISK}")
        hosts[0].write("/etc/systemd/system/faering-store.service.d/log.conf",
                       f"[Service]\nEnvironment=ETCD_WAL_DIR={STORE_DISK}/log\nReadWritePaths={STORE_DISK}\n")
        hosts[0].sh("systemctl daemon-reload; faering cluster init")
        hosts[1].sh(re.search("faering cluster join .*", hosts[0].ok("faering", "cluster", "token"))[0])
        wait_until("both are in fleet", lambda: len(hosts[0].ok(*FLEET, "list-machines", "--no-legend").splitlines()) == 2)
        for host in hosts:
            import_image(host)
        yield hosts


@pytest.fixture
def hosts(cluster) -> Iterator[Hosts]:
    yield cluster
    units = cluster[0].ok(*FLEET, "list-unit-files", "--no-legend", "--fields", "unit").split()
    if units:
        cluster[0].ok(*FLEET, "destroy", *units)
    for host in cluster:
        host.sh("docker ps -aq | xargs -r docker rm -f")


@pytest.fixture(params=["systemd", pytest.param("embedded", marks=pytest.mark.variant)])
def host(request, hosts) -> Host:
    return hosts[request.param == "embedded"]


def test_machine_with_a_nearly_full_disk_takes_no_new_units_until_it_has_room(hosts):
    full, other = hosts

    def why() -> str:
        return next(one.get("diskFull", "") for one in fleet_api(other, "machines")["machines"] if one["id"] == full.id)

    def disk() -> dict:
        usage = fleet_api(other, f"usage?machine={full.id}")
        assert isinstance(usage["load"], float) and usage["cpus"] >= 1 and len(usage["disks"]) == 2
        return next(one for one in usage["disks"] if one["path"].startswith(STORE_DISK))

    def leave_free(mebibytes: int) -> None:
        size = full.path(f"{STORE_DISK}/filler").stat().st_size + disk()["free"] - (mebibytes << 20)
        full.sh(f"fallocate -l {size} {STORE_DISK}/filler; truncate -s {size} {STORE_DISK}/filler")

    full.ok(*FLEET, "start", write_unit(full, "old", "ExecStart=/bin/sleep 1000"))
    assert not why() and not disk()["nearlyFull"] and disk()["size"] == 200 << 20
    full.write(f"{STORE_DISK}/filler", "")
    leave_free(40)
    assert f"the disk of {STORE_DISK}/log is nearly full" in wait_until("the cluster knows", why)
    assert why() in full.journal("faering-fleet")
    full.ok(*FLEET, "start", "--no-block", write_unit(full, "new", "ExecStart=/bin/sleep 1000"))
    wait_until("the other machine has heard of it", lambda: other.ok(*FLEET, "list-unit-files", "--fields", "unit,dstate").count("launched") == 2)
    explained = other.ok(*FLEET, "explain", "new")
    assert "1 with a nearly full disk" in explained and why() in explained
    leave_free(56)  # above the reserve of 50 MiB, but not by enough
    assert disk()["nearlyFull"] and unit_state(other, "old")["active"] == "active" and not unit_state(other, "new")
    full.ok("rm", f"{STORE_DISK}/filler")
    wait_until("the new unit runs", lambda: unit_state(other, "new").get("active") == "active")
    assert not why() and "the disks have room again" in full.journal("faering-fleet")


# ---- units that take over a name ----

LEAVES_TRACE = "ExecStart=/bin/sh -c 'echo {} >>/run/trace; exec sleep 1000'"


def trace(host: Host) -> list[str]:
    return host.sh("cat /run/trace").split()


def take_the_lead(host: Host, rival: Host) -> None:
    rival.ok("systemctl", "stop", "faering-fleet")
    try:
        host.ok(*FLEET, "start", write_unit(host, "placed", "ExecStart=/bin/sleep 1000"))
    finally:
        rival.ok("systemctl", "start", "faering-fleet")
    wait_until("both are in fleet", lambda: len(host.ok(*FLEET, "list-machines", "--no-legend").splitlines()) == 2)


def lose_engine(hosts: Hosts) -> None:
    """No unit gets or loses a place until the lease of the killed daemon has run out."""
    for host in hosts:
        before = host.ok("systemctl", "show", "--value", "-p", "MainPID", "faering-fleet")
        host.ok("kill", "-KILL", before.strip())
        wait_until("the daemon is back", lambda host=host: host.run(*FLEET, "list-machines").returncode == 0)


@pytest.mark.variant
@pytest.mark.parametrize("how", ["destroy", "replace", "cordon"])
def test_new_unit_does_not_start_where_the_earlier_one_was_placed(hosts, how):
    earlier, later = hosts
    for host in hosts:
        host.write("/run/trace", "")
    earlier.ok(*FLEET, "start", write_unit(earlier, "app", LEAVES_TRACE.format("old")))
    try:
        if how == "cordon":
            earlier.ok("faering", "machine", "cordon", earlier.name)
        lose_engine(hosts)
        if how != "replace":
            later.ok(*FLEET, "destroy", "app")
        later.ok(*FLEET, "start", "--replace", write_unit(later, "app", LEAVES_TRACE.format("new"), "" if how == "cordon" else None))
        wait_until("the new unit has run", lambda: "new" in trace(earlier) + trace(later))
        assert (trace(earlier), trace(later)) == (["old"], ["new"])
    finally:
        earlier.ok("faering", "machine", "uncordon", earlier.name)


@pytest.mark.variant
def test_unit_that_is_made_again_while_its_daemon_stands_still_is_started_again(hosts):
    """The other machine must lead. Else the unit is placed only when this one counts as dead, and has lost the state that tells the units apart."""
    other, host = hosts
    take_the_lead(other, host)
    host.write("/run/trace", "")
    path = write_unit(other, "app", LEAVES_TRACE.format("run"), f"MachineID={host.id}")
    other.ok(*FLEET, "start", path)
    host.ok("systemctl", "kill", "--signal=STOP", "--kill-whom=main", "faering-fleet")
    try:
        other.ok(*FLEET, "destroy", "--no-block", "app")
        other.ok(*FLEET, "start", "--no-block", path)
        wait_until("it is placed", lambda: fleet_api(other, "instances?prefix=app.")["units"][0].get("machine"))
    finally:
        host.ok("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "faering-fleet")
    wait_until("it has run twice", lambda: trace(host) == ["run", "run"])


# ---- units that are tried again ----


@pytest.fixture
def image(host) -> Iterator[str]:
    """The name of an image that the host lacks, in a registry that refuses connections."""
    assert NOWHERE not in host.ok("docker", "images"), "an earlier test has left the image"
    yield NOWHERE
    host.run("docker", "rmi", "-f", NOWHERE)


@pytest.mark.parametrize("more", ["Restart=always", pytest.param("", marks=pytest.mark.full),
                                  pytest.param("Restart=always\nRestartSec=5", marks=pytest.mark.full),
                                  pytest.param("Restart=always\nStartLimitBurst=1\nStartLimitInterval=1h", marks=pytest.mark.full)])
def test_unit_runs_once_its_image_is_there(host, image, more):
    done = host.run(*FLEET, "start", write_unit(host, "app", RUN.format(docker="docker", image=image) + more))
    assert re.search(r"app.service is failed on .*: its image could not be pulled: .*next attempt at \d\d:", done.stderr), done.stderr
    assert done.returncode == 1 and "Unable to find image" in done.stderr
    found = unit_state(host, "app")
    assert found["active"] != "active" and "could not be pulled" in found["text"] and found["launched"]
    host.ok("docker", "tag", "bb", image)
    wait_until("it runs", lambda: runs(host))
    assert host.ok("docker", "ps", "-q", "-f", "name=app") and unit_state(host, "app")["text"] == ""


def test_failed_pulls_are_repeated_more_slowly_and_end_with_a_stop(host, image):
    assert host.run(*FLEET, "start", write_unit(host, "app", f"ExecStartPre=docker pull {image}\nExecStart=/bin/sleep 1000")).returncode == 1
    wait_until("the second attempt has failed", lambda: re.search(r"does not answer.*after a pause of (4|8|16|32|60) s", unit_state(host, "app")["text"]))
    host.ok(*FLEET, "stop", "app")
    assert not unit_state(host, "app")["launched"] and "retries" not in unit_state(host, "app")


@pytest.mark.full
def test_attempts_outlive_the_daemon_and_bring_back_what_requires_the_unit(host, image):
    side = write_unit(host, "side", "ExecStart=/bin/sleep 1000\n[Unit]\nBindsTo=app.service\nAfter=app.service")
    host.run(*FLEET, "start", write_unit(host, "app", RUN.format(docker="docker", image=image)), side)
    wait_until("it waits", lambda: unit_state(host, "app").get("retries") and unit_state(host, "side")["active"] != "active")
    host.ok("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "faering-fleet")
    host.ok("docker", "tag", "bb", image)
    wait_until("the daemon is back", lambda: host.run(*FLEET, "list-machines").returncode == 0)
    wait_until("both run", lambda: runs(host) and runs(host, "side"))


def test_program_that_fails_is_reported_and_left_alone(host, image):
    service = f"Type=oneshot\nExecStartPre=-docker pull {image}\nExecStart=docker run --rm --net none bb sh -c 'echo no database; exit 3'"
    done = host.run(*FLEET, "start", write_unit(host, "app", service))
    assert done.returncode == 1 and "status 3" in done.stderr and "no database" in done.stderr, done.stderr
    assert unit_state(host, "app")["active"] == "failed" and "retries" not in unit_state(host, "app")


def test_unit_runs_once_the_engine_is_up(host):
    """Docker's own client does not wait for the engine."""
    shutil.copy(stock.program("docker"), host.path("/opt/docker"))
    host.ok("systemctl", "stop", "faering-containers")
    try:
        done = host.run(*FLEET, "start", write_unit(host, "app", "ExecStart=/opt/docker run --rm --net none bb sleep 1000\nKillSignal=SIGKILL"))
        assert done.returncode == 1 and "the container engine is not running; next attempt" in done.stderr, done.stderr
    finally:
        host.ok("systemctl", "start", "faering-containers")
    wait_until("it runs", lambda: runs(host))


@pytest.mark.full
@pytest.mark.parametrize("before", ["", "TimeoutStartSec=2\nExecStartPre=-docker rm -f app\n"])
def test_client_that_waits_for_the_engine_in_vain_has_failed(host, before):
    host.ok("systemctl", "stop", "faering-containers")
    done = host.run(*FLEET, "start", write_unit(host, "app", before + "ExecStart=docker run --name app --net none bb sleep 1000\nExecStop=docker rm -f app"))
    host.ok("systemctl", "start", "faering-containers")
    assert done.returncode == 1 and "the container engine is not running; next attempt" in done.stderr, done.stderr
    wait_until("it runs", lambda: runs(host))


@pytest.mark.full
def test_unit_runs_once_the_engine_that_it_requires_can_start(hosts):
    host, block = hosts[0], "/run/systemd/system/faering-containers.service.d/block.conf"
    host.write(block, "[Service]\nExecStartPre=/bin/false\nRestart=no\n")
    host.sh("systemctl daemon-reload; systemctl stop faering-containers")
    done = host.run(*FLEET, "start", write_unit(host, "app", RUN.format(docker="docker", image="bb") + "[Unit]\nRequires=docker.service\nAfter=docker.service"))
    host.sh(f"rm {block}; systemctl daemon-reload")
    assert done.returncode == 1 and "the container engine is not running; next attempt" in done.stderr, done.stderr
    wait_until("it runs", lambda: runs(host))


@pytest.mark.parametrize("host", ["systemd", pytest.param("embedded", marks=pytest.mark.full)], indirect=True)
def test_unit_moves_off_a_machine_that_cannot_pull(hosts, host):
    lacks, has = host, next(other for other in hosts if other is not host)
    has.ok(*FLEET, "start", write_unit(has, "load", "ExecStart=/bin/sleep 1000"))  # so that the other machine is chosen first
    service = f"ExecStart=/bin/sh -c '[ %H = {has.name} ] || exec docker run 127.0.0.1:9/none; exec sleep 1000'\nRestart=always\nRestartSec=20"
    lacks.ok(*FLEET, "start", "--no-block", write_unit(lacks, "app", service, "MoveAfterFailures=3"))
    wait_until("it has moved", lambda: unit_state(has, "app").get("machine") == has.id and unit_state(has, "app")["active"] == "active")
    assert "it failed 3 times: its image could not be pulled" in has.ok(*FLEET, "explain", "app")


@pytest.mark.parametrize("host", ["systemd", pytest.param("embedded", marks=pytest.mark.full)], indirect=True)
def test_update_to_an_image_that_cannot_be_pulled_is_rolled_back(host, image):
    host.ok(*FLEET, "start", write_unit(host, "app", RUN.format(docker="docker", image="bb") + "Restart=always\nRestartSec=5"))
    done = host.run(*FLEET, "update", "app", "--file", write_unit(host, "app", RUN.format(docker="docker", image=image) + "Restart=always\nRestartSec=5"))
    assert done.returncode == 1 and "could not be pulled" in done.stderr and "rolled back" in done.stderr, (
        f"{done.stderr}{unit_state(host, 'app')}\n{host.sh('docker ps -a; faering fleet journal app')}")
    assert runs(host) and host.ok("docker", "ps", "-q", "-f", "name=app")


@pytest.mark.variant
def test_pauses_grow_when_a_script_calls_docker(host, image):
    """The agent finds no client while the script does other things. That must not pass for a start that has worked."""
    host.write("/opt/app.sh", f"#!/bin/sh\nsleep 0.3\nexec docker run --rm --net none {image}\n", 0o755)
    host.ok(*FLEET, "start", "--no-block", write_unit(host, "script", "ExecStart=/opt/app.sh"))
    wait_until("two attempts in a row have failed", lambda: unit_state(host, "script").get("retries", 0) >= 2)


# ---- a journal that is behind ----

@contextlib.contextmanager
def journal_stopped(host: Host) -> Iterator[None]:
    host.ok("systemctl", "kill", "--signal=STOP", "systemd-journald")
    try:
        yield
    finally:
        host.ok("systemctl", "kill", "--signal=CONT", "systemd-journald")


def wait_for_question_to_journal(host: Host) -> None:
    """The third column counts the connections that wait to be accepted."""
    wait_until("fleet has asked the journal", lambda: host.ok("ss", "-Hxl", "src", "/run/systemd/journal/io.systemd.journal").split()[2] != "0")


@pytest.mark.parametrize(("service", "words"), [
    (f"ExecStart=docker run {NOWHERE}", "its image could not be pulled"),
    (f"ExecStartPre=docker pull {NOWHERE}\nExecStart=/bin/sleep 1000", "its image could not be pulled"),
    ("Type=oneshot\nExecStart=/bin/sh -c 'echo port $$((40 + 40)) is in use; exit 4'", "port 80 is in use"),
], ids=["run", "pull", "program"])
def test_start_names_the_reason_that_reaches_the_journal_late(hosts, service, words):
    host = hosts[0]
    command = host.command("timeout", "120", *FLEET, "start", write_unit(host, "late", service))
    with contextlib.ExitStack() as running:
        with journal_stopped(host):
            start = running.enter_context(subprocess.Popen(command, stderr=subprocess.PIPE, text=True))
            wait_for_question_to_journal(host)
        said = start.stderr.read()
    assert start.returncode == 1 and words in said, said


HELD = "while [ -e /run/hold ]; do sleep 0.05; done; exit 125"


@pytest.mark.variant
@pytest.mark.parametrize(("failures", "last"), [(1, f"exec docker run {NOWHERE}"), (1, HELD), (2, HELD)],
                         ids=["has-failed", "is-under-way", "is-the-third"])
def test_late_reason_is_found_after_a_restart(hosts, failures, last):
    """The journal dates the lines of the first attempts after the start of the last."""
    host = hosts[0]
    script = "".join(f"mkdir /run/failure{n} 2>&- && exec docker run {NOWHERE}; " for n in range(failures)) + f"touch /run/last; {last}"
    host.sh("rm -rf /run/failure? /run/last; touch /run/hold")
    with journal_stopped(host):
        host.ok(*FLEET, "start", "--no-block", write_unit(host, "late", f"ExecStart=/bin/sh -c '{script}'\nRestart=always"))
        wait_until("the last attempt has begun", lambda: host.run("test", "-e", "/run/last").returncode == 0)
    host.ok("journalctl", "--sync")
    found = unit_state(host, "late")
    assert found.get("progress") == "reading its log" or found.get("retries"), found
    host.sh("rm /run/hold")
    wait_until("the reason is known", lambda: "could not be pulled" in unit_state(host, "late")["text"])


def test_unit_moves_for_the_reason_that_reaches_the_journal_late(hosts):
    host = hosts[0]
    service = f"ExecStart=docker run {NOWHERE}\nRestart=always\nRestartSec=20"
    with journal_stopped(host):
        host.ok(*FLEET, "start", "--no-block", write_unit(host, "leaves", service, f"MachineID={host.id}\nMoveAfterFailures=1"))
        wait_for_question_to_journal(host)
        wait_until("the cluster knows of the failure", lambda: unit_state(host, "leaves").get("progress") == "reading its log")
    wait_until("it should leave", lambda: "where it failed" in host.ok(*FLEET, "explain", "leaves"))
    assert "its image could not be pulled" in host.ok(*FLEET, "explain", "leaves")


@pytest.mark.full
def test_failure_is_reported_although_the_journal_never_answers(hosts):
    host = hosts[0]
    with journal_stopped(host):
        done = host.run(*FLEET, "start", write_unit(host, "mute", f"ExecStart=docker run {NOWHERE}"))
    assert done.returncode == 1 and "status 125" in done.stderr, done.stderr
    host.ok("journalctl", "--sync")
    assert "cannot find out why mute.service has failed: systemd-journald does not answer" in host.journal("faering-fleet")


# ---- start ----

def read_until(process: subprocess.Popen, words: str) -> None:
    assert any(words in line for line in process.stderr), words


@pytest.mark.variant
def test_start_shows_what_it_waits_for_until_the_container_runs(host):
    """The registry holds its answers back while it is stopped."""
    host.write("/opt/registry.py", (ROOT / "tests/integration/registries.py").read_text())
    host.sh("systemd-run -q --unit registry python3 /opt/registry.py 5000 /tmp")
    wait_until("the registry listens", lambda: host.run("curl", "-s", "http://127.0.0.1:5000/v2/").returncode == 0)
    host.sh("systemctl kill --signal STOP registry; systemctl stop faering-containers")
    name = f"127.0.0.1:5000/slow-{host.name}"
    path = write_unit(host, "app", f"ExecStart=docker run --rm --net none {name} busybox sleep 1000\nKillSignal=SIGKILL")
    with subprocess.Popen(host.command("timeout", "120", *FLEET, "start", path), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as start:
        read_until(start, "waiting for the container engine")
        host.ok("systemctl", "start", "faering-containers")
        read_until(start, f"pulling image {name}")
        host.sh("systemctl kill --signal CONT registry")
        assert start.wait() == 0, start.stderr.read()
    assert name in host.ok("docker", "ps")
    # A pull that has succeeded does not excuse the program. As a oneshot it cannot count as started, however slowly it fails.
    crash = f"Type=oneshot\nExecStartPre=docker pull {name}\nExecStart=docker run --rm --net none {name}-2 busybox false"
    done = host.run(*FLEET, "start", write_unit(host, "crash", crash))
    assert done.returncode == 1 and "status 1" in done.stderr and "retries" not in unit_state(host, "crash"), done.stderr
    host.ok("systemctl", "stop", "registry")


def test_start_and_restart_report_each_unit_on_each_machine(hosts):
    one, two = hosts
    slow = write_unit(one, "slow", "ExecStartPre=/bin/sleep 2.5\nExecStart=/bin/sleep 1000")
    loops = write_unit(one, "loops", "ExecStart=/bin/sh -c 'echo port in use; exit 4'\nRestart=always")
    partly = write_unit(one, "partly", f"ExecStartPre=/bin/sh -c 'echo this is %H; [ %H = {one.name} ]'\nExecStart=/bin/sleep 1000", "Global=true")
    done = one.run(*FLEET, "start", slow, loops, partly)
    assert done.returncode == 1 and runs(one, "slow"), done.stderr
    assert "slow.service is" not in done.stderr and "exited with status 4" in done.stderr and "port in use" in done.stderr
    assert done.stderr.count("partly.service is failed") == 1 and f"this is {two.name}" in done.stderr
    done = one.run(*FLEET, "restart", "slow", "partly")
    assert done.returncode == 1 and "partly.service is failed" in done.stderr and runs(one, "slow"), done.stderr
    one.ok(*FLEET, "start", "--replace", write_unit(one, "partly", "ExecStart=/bin/sleep 1000", "Global=true"))
    assert [found["active"] for found in fleet_api(one, "states/partly.service")["states"]] == ["active", "active"]


def test_program_that_is_on_no_machine_is_named_with_its_package(hosts, host):
    path = write_unit(host, "app", "ExecStartPre=-/opt/bin/docker rm -f app\nExecStart=/opt/bin/docker run --name app bb")
    said = host.ok(*FLEET, "lint", path)
    assert said.count("warning") == 1 and ":3:11: warning: the program /opt/bin/docker is on no machine; install the package faering-docker" in said
    host.ok(*FLEET, "submit", path)
    done = host.run(*FLEET, "start", "app")
    assert done.returncode == 1 and done.stderr.count("faering-docker") == 1, done.stderr
    installs = write_unit(host, "installs", "ExecStartPre=-/opt/absent\nExecStartPre=/bin/cp /bin/sleep /run/later\nExecStart=/run/later 1000")
    assert "warning" not in host.ok(*FLEET, "lint", installs)
    next(other for other in hosts if other is not host).write(f"/opt/not-on-{host.name}", "", 0o755)
    assert "no machine" not in host.ok(*FLEET, "lint", write_unit(host, "other", f"ExecStart=/opt/not-on-{host.name}"))


# ---- what commands show ----

@pytest.mark.variant
@pytest.mark.parametrize("service", ["ExecStart=docker run --name %p {}\nKillSignal=SIGKILL", "ExecStart=docker run {}\nKillSignal=SIGKILL",
                                     pytest.param("Type=oneshot\nRemainAfterExit=yes\nExecStart=docker run -d --name %p {}", marks=pytest.mark.full)],
                         ids=["named", "unnamed", "detached"])
def test_top_and_status_count_the_container(hosts, host, service):
    other = next(other for other in hosts if other is not host)
    holds = "--net none --tmpfs /m bb sh -c 'busybox dd if=/dev/zero of=/m/f bs=1M count=100; echo filled; sleep 1000'"
    host.ok(*FLEET, "start", write_unit(host, "app", service.format(holds)))
    wait_until("it holds its memory", lambda: "filled" in host.sh("docker logs $(docker ps -q)"))
    (row,) = json.loads(other.ok(*FLEET, "top", "-o", "json"))
    assert 100 << 20 < row["memory"] < 150 << 20 and row["tasks"] >= 1
    assert re.search(r"uses: 1\d\d(\.\d)?M of memory, .* including 1 container", other.ok(*FLEET, "status", "app"))


def test_log_is_shown_by_status_and_outlives_the_unit(hosts, host):
    other = next(other for other in hosts if other is not host)
    host.ok(*FLEET, "start", write_unit(host, "talks", f"ExecStart=/bin/sh -c 'echo last words of {host.name}; exec sleep 1000'"))
    wait_until("status has them", lambda: f"last words of {host.name}" in other.ok(*FLEET, "status", "talks"))
    for verb in ("unload", "destroy"):
        host.ok(*FLEET, verb, "talks")
        assert f"last words of {host.name}" in other.ok(*FLEET, "journal", "talks")
    done = other.run(*FLEET, "journal", "faering-store")  # in the journal of both, but never a unit of fleet
    assert done.returncode == 1 and not done.stdout and "does not exist" in done.stderr


def test_plan_shows_where_a_global_unit_begins_and_ends(hosts):
    one = hosts[0]

    def plan(*words: str) -> list[tuple]:
        return [(row.get("from"), row.get("to")) for row in json.loads(one.run(*FLEET, "plan", "-o", "json", *words).stdout)["units"]]

    ids = sorted(host.id for host in hosts)
    path = write_unit(one, "all", "ExecStart=/bin/sleep 1000", "Global=true")
    assert plan(path) == [(None, to) for to in ids]
    one.ok(*FLEET, "start", path)
    assert plan(path) == [] and plan("--destroy", "all") == [(there, None) for there in ids]
    done = one.run(*FLEET, "plan", write_unit(one, "none", "ExecStart=/bin/sleep 1000", "Global=true\nMachineMetadata=a=b"))
    assert done.returncode == 1 and "no machine can run it" in done.stdout


def test_health_of_a_container_orders_starts_and_decides_a_trial(host):
    def service(check: str) -> str:
        return (f"ExecStart=docker run --rm --name db --net none --stop-timeout 0 --health-interval 200ms --health-retries 1 {check} bb sleep 1000\n"
                "ExecStop=docker rm -f db")

    def instance(name: str) -> dict:
        return fleet_api(host, f"instances?prefix={name}.")["units"][0]

    here = f"MachineID={host.id}\nTogether=shop\n"
    checked = here + "HealthCheck=container:%p"
    job = write_unit(host, "job", "Type=oneshot\nExecStart=/bin/sh -c 'echo ran >>/run/job.log'", here + "Once=true\nNeeds=db.service healthy")
    host.ok(*FLEET, "start", "--no-block", job)
    host.ok(*FLEET, "start", write_unit(host, "db", service("--health-start-period 60s --health-start-interval 200ms --health-cmd 'test -e /ready'"), checked))
    assert instance("db")["health"] == "pending" and instance("job")["progress"] == "waiting for db.service to be healthy"
    host.ok("docker", "exec", "db", "sh", "-c", ">/ready")
    wait_until("the job is recorded", lambda: instance("job")["done"])
    for verb in ("unload", "start", "restart"):
        host.ok(*FLEET, verb, "job")
    assert host.sh("cat /run/job.log; rm /run/job.log").split() == ["ran", "ran"]

    def verdict(check: str) -> dict:
        lines = [("Service", line) for line in service(check).splitlines()] + [("X-Fleet", line) for line in checked.splitlines()]
        body = {"options": [dict(zip(("section", "name", "value"), (section, *line.split("=", 1)), strict=True)) for section, line in lines]}
        assert not host.ok("curl", "-sS", "--unix-socket", "/run/faering/fleet.sock", "-X", "PUT", "-d", json.dumps(body),
                           "http://localhost/faering/v1/trials/db.service")
        return wait_until("a verdict", lambda: (found := fleet_api(host, "trials/db.service"))["state"] != "running" and found)

    assert verdict("")["state"] == "passed"
    undone = verdict("--health-cmd 'echo password; exit 7'")
    assert undone["state"] == "undone" and undone["why"] == "it is unhealthy: its container's health check ended with exit code 7"
    wait_until("the earlier one is healthy", lambda: {"health": "passing", "stateHash": undone["from"]}.items() <= instance("db").items())
