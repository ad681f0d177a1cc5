"""Options of docker run, from Faering's own command down to the kernel; daemon.json; events."""
import json
import shlex
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import WAIT_SECONDS, Engine
from hosts import wait_until
from relay import Relay
from stores import BUILD

SETTINGS = {"bip": "10.77.0.1/24", "mtu": 1300, "dns": ["10.77.0.1"], "log-driver": "local", "log-opts": {"max-file": "7"},
            "default-ulimits": {"nofile": {"Soft": 700, "Hard": 800}}, "data-root": "/elsewhere"}


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("options")
    (folder / "daemon.json").write_text(json.dumps({**SETTINGS, "hosts": [f"unix://{folder}/second.sock"]}, indent=1),
                                        encoding="utf-8-sig", newline="\r\n")  # as Notepad saves it
    with Engine(folder, "--config-file", str(folder / "daemon.json"),
                host="mkdir -p /run/systemd/journal /dev/more; mknod /dev/more/null c 1 3") as engine:
        yield engine


def docker(engine: Engine, line: str, status: int = 0, typed: str = "") -> str:
    done = subprocess.run([BUILD / "src/cli/faering", "containers", "-H", f"unix://{engine.socket}", *shlex.split(line)], input=typed,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=WAIT_SECONDS, check=False)
    assert done.returncode == status, done.stdout
    return done.stdout.strip()


@pytest.mark.parametrize("content, told", [(b'{\r\n"mtu": 1300,\r\n}', "is not JSON: line 3"), ("{}".encode("utf-16"), "UTF-16")])
def test_daemon_json_that_cannot_be_read(tmp_path: Path, content: bytes, told: str):
    (tmp_path / "daemon.json").write_bytes(content)
    done = subprocess.run([BUILD / "src/containers/faering-containers", "--config-file", tmp_path / "daemon.json", "--no-bridge",
                           "--state-dir", tmp_path, "--listen", f"unix://{tmp_path}/socket"],
                          capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
    assert done.returncode == 2 and told in done.stderr


def test_daemon_json_gives_defaults(engine: Engine):
    said = docker(engine, "run --name usual bb sh -c 'ulimit -n; cat /sys/class/net/eth0/mtu /etc/resolv.conf; ip route'")
    assert said.startswith("700\n1300\n") and "nameserver 10.77.0.1" in said and "via 10.77.0.1" in said
    assert engine.inspect("usual")["HostConfig"]["LogConfig"] == {"Type": "local", "Config": {"max-file": "7"}}
    assert docker(engine, "run --rm --ulimit nofile=600 bb sh -c 'ulimit -n'") == "600"
    assert (engine.folder / "second.sock").is_socket() and '"data-root" has no effect' in engine.log.read_text()


@pytest.mark.parametrize("line, output", [
    ("--privileged bb ls /dev/more", "null"),
    ("--device /dev/more:/dev/other:r bb ls /dev/other", "null"),
    ("--domainname a.test --stop-signal SIGRTMIN+3 bb cat /proc/sys/kernel/domainname", "a.test"),
    ("--sysctl net.core.somaxconn=77 bb cat /proc/sys/net/core/somaxconn", "77"),
    ("--mount type=tmpfs,dst=/t,ro bb grep -c '/t tmpfs ro' /proc/mounts", "1"),
    ("""--mount 'dst=/t,volume-opt=type=tmpfs,"volume-opt=o=noexec,uid=9",volume-opt=device=tmpfs' bb stat -c %u /t""", "9"),
    ("--net host --add-host gate=host-gateway bb grep gate$ /etc/hosts", "10.77.0.1\tgate"),
    ("bb ls /.dockerenv /etc/mtab", "/.dockerenv\n/etc/mtab"),
    ("-a stderr bb sh -c 'echo out; echo err >&2'", "err"),
])
def test_run_with(engine: Engine, line: str, output: str):
    assert docker(engine, f"run --rm {line}") == output


def test_containers_share_memory_and_names(engine: Engine):
    docker(engine, "network create --ipv6 --subnet fd00:1::/64 six")
    docker(engine, "run -d --name owner -h box --ipc shareable --network name=six,ip6=fd00:1::9 bb sleep 1000")
    docker(engine, "exec owner touch /dev/shm/shared")
    said = docker(engine, "run --rm --ipc container:owner --network container:owner bb "
                          "sh -c 'ls /dev/shm; hostname; busybox nslookup -type=aaaa box.'")
    assert said.startswith("shared\nbox\n") and "fd00:1::9" in said
    docker(engine, "rm -f owner missing")
    assert str(engine.state) not in engine.run("cat", "/proc/mounts").stdout


def test_a_volume_on_a_folder_leaves_it_alone(engine: Engine, tmp_path: Path):
    (tmp_path / "part").mkdir()
    (tmp_path / "out").symlink_to(engine.folder)
    docker(engine, f"volume create -o type=none -o o=bind -o device={tmp_path} bound")
    docker(engine, "run --rm --mount src=bound,dst=/v,volume-subpath=part bb touch /v/made")
    assert docker(engine, "run --rm -v bound:/v bb ls /v/part") == "made"
    escaping = engine.create("true", host={"AutoRemove": False, "Mounts": [
        {"Type": "volume", "Source": "bound", "Target": "/v", "VolumeOptions": {"Subpath": "out"}}]})
    assert "cannot access path" in docker(engine, f"start {escaping}", 1)
    docker(engine, f"rm {escaping}")
    docker(engine, "volume rm bound")
    assert (tmp_path / "part/made").exists() and "bound" not in engine.run("cat", "/proc/mounts").stdout


@pytest.mark.parametrize("path, options, parts", [
    ("/run/systemd/journal/socket", "journald -l 'a.b=x\nPRIORITY=0' --log-opt labels=a.b",
     [b"MESSAGE=hello\nPRIORITY=3\n", b"\nSYSLOG_IDENTIFIER=of-bb\n", b"\nA_B\n\x0c\0\0\0\0\0\0\0x\nPRIORITY=0\n"]),
    ("/dev/log", "syslog --log-opt syslog-facility=local0", [b"<131>", b" of-bb[", b"]: hello\n"]),
    ("/run/log", "syslog --log-opt syslog-address=unix:///run/log --log-opt syslog-format=rfc5424", [b"<27>1 2", b" of-bb - hello\n"]),
])
def test_lines_reach_the_receiver_and_the_file(engine: Engine, path: str, options: str, parts: list[bytes]):
    container = docker(engine, "create --log-opt tag=of-{{.ImageName}} --log-driver " + options + " bb sh -c 'echo hello >&2'")
    assert docker(engine, f"start -a {container}") == "hello"  # nobody receives yet
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as receiver:
        receiver.settimeout(WAIT_SECONDS)
        receiver.bind(f"/proc/{engine.holder.pid}/root{path}")
        docker(engine, f"start -a {container}")
        message = receiver.recv(65536)
    assert all(part in message for part in parts), message
    assert docker(engine, f"logs {container}") == "hello\nhello"


def test_a_range_gives_its_first_free_port(engine: Engine):
    for port in 7000, 7001:
        container = docker(engine, "run -d -P -p 127.0.0.1:7000-7005:80 bb sleep 1000")
        assert docker(engine, f"port {container}") == f"80/tcp -> 127.0.0.1:{port}"


def test_run_ends_after_the_detach_keys(engine: Engine):
    docker(engine, "run -it --name left --detach-keys a,b bb sleep 1000", typed="ab")
    assert docker(engine, """inspect -f '{{printf "%-9s|%03d" (title .State.Status) 7}} {{gt .State.Pid 0}}' left""") == "Running  |007 true"


def test_a_build_for_another_platform(engine: Engine, tmp_path: Path):
    (tmp_path / "Dockerfile").write_text("FROM --platform=$BUILDPLATFORM bb\nARG TARGETARCH\nRUN touch /$TARGETARCH\n"
                                         "FROM scratch\nCOPY --from=0 /s390x /\n")
    docker(engine, f"build --platform linux/s390x -t foreign {tmp_path}")
    assert docker(engine, "image inspect -f {{.Architecture}} foreign") == "s390x"


def test_events_of_all_kinds(engine: Engine):
    since = time.time()
    for line in ("network create wire", "run -d --rm --name told --network wire -v disk:/v bb sleep 1000", "exec told echo a",
                 "commit --pause=false told copy:1", "restart -s KILL told", "rm -f told", "rmi copy:1", "network rm wire", "volume rm disk"):
        docker(engine, line)
    for wanted, actions in {
        "container=told": "create,start,exec_create: echo a,exec_start: echo a,exec_die,commit,kill,stop,die,start,restart,kill,die,destroy",
        "network=wire": "create,connect,disconnect,connect,disconnect,destroy",
        "volume=disk": "create,mount,unmount,mount,unmount,destroy",
        "type=image": "tag,untag,delete",
    }.items():
        assert docker(engine, f"events --since {since:.6f} --until 0s -f {wanted} --format {{{{.Action}}}}").split("\n") == actions.split(",")


def test_a_late_engine_still_hears_why_a_start_failed(tmp_path: Path):
    """The wrapper returns, and the engine connects, once the shim has made its last call of the runtime.
    Only for a terminal does the shim call it before the engine is there."""
    shim = tmp_path / "shim"
    shim.write_text(f"""#!/bin/sh
        [ "$1" = --id ] && [ "${{2#trial}}" = "$2" ] || exec {BUILD}/src/containers/shim/faering-shim "$@"
        mkfifo {tmp_path}/deleted
        {BUILD}/src/containers/shim/faering-shim "$@" --runtime {tmp_path}/runtime && cat {tmp_path}/deleted""")
    (tmp_path / "runtime").write_text(f"""#!/bin/sh
        [ "$3" = delete ] && exec true >{tmp_path}/deleted
        echo '{{"level":"error","msg":"the true reason"}}' >"$4"; exit 1""")
    for script in shim, tmp_path / "runtime":
        script.chmod(0o755)
    with Engine(tmp_path, "--no-bridge", "--shim", str(shim)) as engine:
        assert "the true reason" in docker(engine, "run -t --network none bb true", 125)


def test_names_in_a_request_count_in_any_case(engine: Engine):
    made = engine.json("POST", "/containers/create", {"image": "bb", "cmd": ["touch", "/x"], "hostconfig": {"readOnlyRootfs": True}}, 201)
    assert "Read-only" in docker(engine, f"start -a {made['Id']}", 1)


def test_reasons_stay_visible(engine: Engine):
    docker(engine, "run -d --name checked --health-cmd true bb sleep 1000")
    assert "unable to find user nobody" in docker(engine, "exec -u nobody checked true", 126)
    for verb, status in ("kill", "unhealthy"), ("start", "starting"):
        docker(engine, f"{verb} checked")
        assert engine.inspect("checked")["State"]["Health"]["Status"] == status


# The server's socket is made in the container's network. There are more clients than the engine tracks.
UDP_EXCHANGE = """
import ctypes, os, socket, sys
socket.setdefaulttimeout(15)
clients = [socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) for _ in range(300)]
assert ctypes.CDLL(None).setns(os.open(f"/proc/{sys.argv[1]}/ns/net", os.O_RDONLY), 0) == 0
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("", 53))
for size, client in enumerate(clients):
    client.bind(("::1", 0))
    client.connect(("fd00:2::1", 5353))
    client.send(b"x" * size)
    data, sender = server.recvfrom(1000)
    server.sendto(data.upper(), sender)
    assert client.recv(1000) == b"X" * size
"""


def test_udp_is_published_over_ipv6(engine: Engine):
    engine.run("ip", "address", "add", "fd00:2::1/128", "dev", "lo", "nodad").check_returncode()
    docker(engine, "run -d --name udp -p 5353:53/udp bb sleep 1000")
    assert docker(engine, "port udp 53/udp").split() == ["0.0.0.0:5353", "[::]:5353"]
    assert "already allocated" in docker(engine, "run --rm -p [::1]:5353:53/udp bb true", status=125)
    done = engine.run(sys.executable, "-c", UDP_EXCHANGE, str(engine.inspect("udp")["State"]["Pid"]))
    assert done.returncode == 0, done.stderr
    docker(engine, "rm -f udp")
    docker(engine, "run --rm -p [::1]:5353:53/udp bb true")


def test_build_secrets_stay_out_of_the_image(engine: Engine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    (tmp_path / "key").write_bytes(bytes(range(256)) * 150)
    monkeypatch.setenv("TOKEN", "sesame")
    text = "FROM bb\nRUN --mount=type=secret,id=key,required --mount=type=secret,id=TOKEN cd /run/secrets; cat TOKEN; stat -c ' %s %a' key"
    assert "secret key: not found" in docker(engine, "build -", status=1, typed=text)
    key = f"--secret id=key,src={tmp_path}/key"
    assert "exceed 40 KiB" in docker(engine, f"build {key} {key} -", status=1, typed=text)
    assert "sesame 38400 400" in docker(engine, f"build -t secretive {key} --secret id=TOKEN -", typed=text)
    assert "No such file" in docker(engine, "run --rm secretive cat /run/secrets/key", status=1)


def bundle(engine: Engine, name: str) -> dict:
    return json.loads((engine.state / "containers" / engine.inspect(name)["Id"] / "bundle/config.json").read_text())


def test_block_limits_reach_the_runtime(engine: Engine):
    engine.run("mknod", "/dev/absent", "b", "4000", "7").check_returncode()
    docker(engine, "create --name slow --device-read-bps /dev/absent:1mb --device-write-iops /dev/absent:9 bb true")
    engine.request("POST", "/containers/slow/start")  # the kernel has no such disk
    assert bundle(engine, "slow")["linux"]["resources"]["blockIO"] == {
        "throttleReadBpsDevice": [{"major": 4000, "minor": 7, "rate": 1 << 20}], "throttleWriteIOPSDevice": [{"major": 4000, "minor": 7, "rate": 9}]}
    assert "no such file" in docker(engine, "run --rm --device-read-bps /dev/nothing:1 bb true", status=127)


def test_annotations_reach_the_runtime(engine: Engine):
    docker(engine, "run --name noted --annotation a.b=c bb true")
    assert bundle(engine, "noted")["annotations"] == {"a.b": "c"}


def test_options_outside_host_config(engine: Engine):
    assert "eth0" not in engine.output("ls", "/sys/class/net", NetworkDisabled=True)
    assert engine.inspect(engine.create("true", Runtime="runc"))["HostConfig"]["Runtime"] == "runc"
    engine.json("POST", "/containers/create", {"Image": "bb", "Cmd": ["true"], "Runtime": "runsc"}, 501)


@pytest.mark.parametrize("options, text", [
    ("--cpus 99999", "Range of CPUs is from 0.01"),
    ("--cpus 1 --cpu-quota 5000", "cannot both be set"),
    ("--cpu-period 10", "CPU cfs period"),
    ("--cpuset-cpus 0-1023", "Requested CPUs are not available"),
    ("--cpuset-mems 2-1", "invalid format: 2-1"),
    ("--memory-swap 1g", "always set the Memory limit"),
    ("-m 20m --memory-reservation 30m", "less than memory reservation"),
    ("--net container:other -h box", "conflicting options: hostname and the network mode"),
    ("--restart always:3", "only be used with 'on-failure'"),
    ("--add-host a:b", "invalid IP address in add-host"),
    ("-e =a", "invalid environment variable"),
])
def test_invalid_options_fail_at_create(engine: Engine, options: str, text: str):
    assert text in docker(engine, f"create {options} bb true", status=1)


def test_update_lifts_a_limit(engine: Engine):
    docker(engine, "run -d --name limited --cpus 1 --pids-limit 20 bb sleep 1000")
    assert "NanoCPUs has already been set" in docker(engine, "update --cpu-quota 5000 limited", status=1)
    docker(engine, "update --pids-limit -1 limited")
    docker(engine, "exec limited sh -c 'for i in $(seq 30); do sleep 1000 >&- 2>&- & done'")
    docker(engine, "rm -f limited")


def test_prune_keeps_volumes_with_options(engine: Engine):
    docker(engine, "volume create --label batch -o type=tmpfs -o device=tmpfs defined")
    docker(engine, "volume create --label batch ordinary")
    assert "ordinary" not in docker(engine, "volume prune -a --filter label=batch", typed="n")
    assert "ordinary" in docker(engine, "volume prune -a --filter label=batch", typed="y")
    assert docker(engine, "volume ls -q -f label=batch") == "defined"


@pytest.mark.parametrize("line, text", [
    ("ps -f status=running -f status=x", "invalid filter 'status=x'"),
    ("ps -f health=x", "unrecognized filter value for health: x"),
    ("ps -f exited=x", "invalid filter 'exited=x'"),
    ("network create --subnet 10.8.0.1/24 odd", "it should be 10.8.0.0/24"),
    ("network connect host any", "connected to host network"),
    ("volume create v", "volume name is too short"),
    ("create -v /tmp:/ bb true", "destination can't be '/'"),
])
def test_wrong_requests_get_dockers_text(engine: Engine, line: str, text: str):
    assert text in docker(engine, line, status=1)


def test_streams_that_would_never_end_are_refused(engine: Engine):
    id = engine.start_container("sleep", "1000")
    engine.json("GET", f"/containers/{id}/stats?one-shot=1", status=400)
    docker(engine, f"pause {id}")
    assert "unpause it first" in docker(engine, f"attach {id}", status=1)
    docker(engine, f"rm -f {id}")


def test_ps_follows_images(engine: Engine):
    id = docker(engine, "build -q -t moving:2 -t moving:1 -", typed="FROM bb\nLABEL moving=1")
    assert engine.json("GET", f"/images/{id}/json")["RepoTags"] == ["moving:1", "moving:2"]
    docker(engine, "create moving:1 true")
    listing = "ps -a --no-trunc -f label=moving -f ancestor=bb --format {{.Image}}"
    assert docker(engine, listing) == "moving:1"
    docker(engine, "tag bb moving:1")
    assert docker(engine, listing) == id


def test_cp_minds_links_kinds_and_names(engine: Engine, tmp_path: Path):
    docker(engine, "run --name files bb busybox ln -s etc/data/hello /link")
    (tmp_path / "é").write_text("mine")
    assert "cannot copy directory" in docker(engine, f"cp files:/etc {tmp_path}/é", status=1)
    docker(engine, f"cp {tmp_path}/é files:/etc/data")
    docker(engine, f"cp {tmp_path}/é files:/link")
    docker(engine, f"cp files:/etc/data {tmp_path}/new/")
    docker(engine, f"cp -L files:/link {tmp_path}/new")
    assert {file.name: file.read_text() for file in (tmp_path / "new").iterdir()} == {"é": "mine", "hello": "mine", "link": "mine"}


def test_a_udp_client_reaches_the_container_that_has_the_port_now(engine: Engine):
    send = "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 7777)); s.sendto(b'x', ('10.77.0.1', 8125))"
    docker(engine, "network create elsewhere")
    for network in ("bridge", "elsewhere"):
        engine.run(sys.executable, "-c", send).check_returncode()
        docker(engine, f"run -d --name counter --net {network} -p 8125:8125/udp bb sleep 1000")
        engine.run(sys.executable, "-c", send).check_returncode()
        wait_until("the container has counted the datagram", lambda: "Udp: 0 1 " in docker(engine, "exec counter cat /proc/net/snmp"))
        docker(engine, "rm -f counter")


def test_built_in_networks_have_ids(engine: Engine):
    for name in ("bridge", "host", "none"):
        id = engine.json("GET", f"/networks/{name}")["Id"]
        assert len(id) == 64 and engine.json("GET", f"/networks/{id[:12]}")["Name"] == name
        container = engine.start_container("true", host={"NetworkMode": id})
        assert engine.inspect(container)["NetworkSettings"]["Networks"][name]["NetworkID"] == id
    assert engine.json("GET", "/networks/" + docker(engine, "network create --attachable open"))["Attachable"]


def test_a_health_check_names_its_time_limit(engine: Engine):
    docker(engine, "run -d --name hung --health-cmd 'exec sleep 1000' --health-interval 10ms --health-timeout 50ms bb sleep 1000")
    log = wait_until("a check has ended", lambda: engine.inspect("hung")["State"]["Health"]["Log"])
    assert log[0]["Output"].startswith("Health check exceeded timeout (50ms)")
    docker(engine, "rm -f hung")


@pytest.mark.parametrize("line, status", [("ps --nothing", 125), ("create -p x bb", 125), ("rm", 1), ("run --rm bb sh -c 'exit 2'", 2)])
def test_exit_codes_under_the_name_docker(engine: Engine, line: str, status: int):
    done = subprocess.run(["docker", "-H", f"unix://{engine.socket}", *shlex.split(line)], executable=BUILD / "src/cli/faering",
                          capture_output=True, timeout=WAIT_SECONDS, check=False)
    assert done.returncode == status, done.stderr


def test_templates_have_gos_types(engine: Engine):
    docker(engine, "create --name typed -l z=1 -l a.b=2 -p 81:80 bb true")
    template = '{{index .Config.Labels "x"}}|{{.Config.Entrypoint}}|{{.State.Health}}|{{.HostConfig.PortBindings}}'
    assert docker(engine, f"inspect -f '{template}' typed") == "|[]|<nil>|map[80/tcp:[{ 81}]]"
    assert docker(engine, "inspect -f '{{json .Config.Labels}}' typed") == '{"a.b":"2","z":"1"}'
    assert docker(engine, """ps -l --format 'table {{.Label "a.b"}}'""").split() == ["b", "2"]
    assert json.loads(docker(engine, "inspect -f json typed"))[0]["Name"] == "/typed"
    docker(engine, "inspect -f {{.State.Health.Status}} typed", status=1)


def test_ps_joins_ports_and_quotes_commands(engine: Engine):
    docker(engine, """run -d --name shown -p 127.0.0.1:700-701:700-701 -p 127.0.0.1:81:80 --expose 90-92 bb sh -c 'sleep 999;"ééé"'""")
    assert docker(engine, "ps -l --format {{.Ports}}") == "90-92/tcp, 127.0.0.1:700-701->700-701/tcp, 127.0.0.1:81->80/tcp"
    assert docker(engine, "ps -l --format {{.Command}}") == '"sh -c \'sleep 999;\\"é…"'
    assert docker(engine, "port shown").startswith("80/tcp")
    docker(engine, "rm -f shown")


def test_less_usual_forms_of_commands(engine: Engine, tmp_path: Path):
    docker(engine, "network create linked")
    docker(engine, "run -d --name target -u app --net linked --cpus .5 --security-opt systempaths=unconfined bb sleep 1000")
    docker(engine, "run --rm --net linked --link target:alias bb busybox ping -c 1 alias")
    assert "/proc/sys " not in docker(engine, "exec target cat /proc/mounts")
    (tmp_path / "dockerfile").write_text("FROM bb\nRUN grep ^10.1.2.3 /etc/hosts")
    docker(engine, f"build --add-host a=10.1.2.3 {tmp_path}")
    docker(engine, f"cp -a {tmp_path}/dockerfile target:/")
    assert docker(engine, "exec target stat -c %U /dockerfile") == "app"
    docker(engine, "rm -f target")
    docker(engine, "network remove linked")
    assert docker(engine, "builder prune -f") == "Total reclaimed space: 0B"


def test_failures_are_reported_as_by_docker(engine: Engine):
    done = subprocess.run([BUILD / "src/cli/faering", "containers", "-H", f"unix://{engine.socket}", "build", "-q", "-"],
                          input="FROM bb\nRUN exit 3", capture_output=True, text=True, timeout=WAIT_SECONDS, check=False)
    assert (done.returncode, done.stdout) == (3, "") and "Step 2/2" in done.stderr
    assert docker(engine, "start gone lost", status=1).endswith("failed to start containers: gone, lost")
    assert "No such image" in docker(engine, "rmi -f gone")


SYSLOG_SERVER = """
import socket, sys
socket.setdefaulttimeout(15)
is_stream = sys.argv[1] == "tcp"
server = socket.socket(type=socket.SOCK_STREAM if is_stream else socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 514))
if is_stream:
    server.listen()
print("ready", flush=True)
lines = (server.accept()[0] if is_stream else server).makefile()
print(lines.readline() + lines.readline(), end="")
"""


@pytest.mark.parametrize("protocol", ["tcp", "udp"])
def test_syslog_over_the_network(engine: Engine, protocol: str):
    with subprocess.Popen(engine.inside(sys.executable, "-c", SYSLOG_SERVER, protocol), stdout=subprocess.PIPE, text=True) as server:
        assert server.stdout.readline() == "ready\n"
        docker(engine, f"run --rm --log-driver syslog --log-opt syslog-address={protocol}://127.0.0.1 bb seq 2")
        assert [(line[:4], line[-4:]) for line in server.stdout.read().splitlines()] == [("<30>", "]: 1"), ("<30>", "]: 2")]


@pytest.mark.parametrize("option", ["--dns wrong", "--ulimit wrong=1", "--mac-address wrong"])
def test_the_client_checks_values(engine: Engine, option: str):
    assert "wrong" in docker(engine, f"create {option} bb true", status=2)


@pytest.mark.parametrize("step", ["wait", "start"])
def test_a_signal_before_the_start_reaches_the_container(engine: Engine, tmp_path: Path, step: str):
    def interrupt(piece: bytes) -> None:
        if f"/{step}".encode() in piece.partition(b"\r\n")[0]:
            client.send_signal(signal.SIGTERM)

    with Relay(tmp_path / "relay.sock", engine.socket, before=interrupt) as relay, subprocess.Popen(
            [BUILD / "src/cli/faering", "containers", "-H", f"unix://{relay.path}", "run", "--rm", "--net", "none", "--name", step, "bb", "sleep", "1000"]
    ) as client:
        try:
            wait_until("it is signalled", lambda: "signal=15" in docker(engine, f"events --since 0 --until 0s -f container={step} -f event=kill"))
        finally:
            engine.request("DELETE", f"/containers/{step}?force=1")
            client.kill()
