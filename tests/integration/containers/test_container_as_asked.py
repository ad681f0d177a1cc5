"""What was asked for is what runs. `./check full` also puts these tests to the real dockerd, which shows that their values are right."""
import json
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from dockerd import Dockerd
from engines import Engine
from hosts import wait_until
from stock import Docker
from stores import ROOT


@pytest.fixture(name="docker", scope="module", params=[Engine, pytest.param(Dockerd, marks=pytest.mark.full)], ids=["faering", "dockerd"])
def client(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Docker]:
    folder = tmp_path_factory.mktemp("asked")
    with request.param(folder) as engine:
        yield Docker(engine, folder)
    shutil.rmtree(folder)


ONLY_OURS = pytest.mark.parametrize("docker", [Engine], indirect=True, ids=["faering"])  # where dockerd fails, or does less


def run(docker: Docker, *words: object) -> str:
    return docker("run", "--rm", "--net", "none", *words)


def on_host(docker: Docker, script: str) -> str:
    done = docker.engine.run("env", "-C", str(docker.folder), "sh", "-ec", script)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


@pytest.mark.parametrize("more", [[], ["--security-opt", "no-new-privileges"]], ids=["plain", "no-new-privileges"])
def test_a_users_command_has_its_file_capabilities_and_no_others(docker: Docker, more: list[str]) -> None:
    on_host(docker, f"cp {shutil.which('busybox')} grep; setcap cap_net_raw+ep grep")
    box = docker("run", "-d", "--net", "none", "-u", "1000", *more, "-v", f"{docker.folder}/grep:/grep", "bb", "sleep", "1000")
    show = ["-E", "Cap(Prm|Eff|Amb)", "/proc/self/status"]
    for words in (["run", "--rm", "--net", "none", "-u", "1000", *more, "--volumes-from", box, "bb"], ["exec", box]):
        assert [int(value, 16) for value in docker(*words, "/grep", *show).split()[1::2]] == [0x2000, 0x2000, 0]
        assert [int(value, 16) for value in docker(*words, "/bin/grep", *show).split()[1::2]] == [0, 0, 0]
    docker("rm", "-f", box)


@pytest.mark.parametrize("more", [[], ["--privileged"]], ids=["plain", "privileged"])
def test_the_cgroup_namespace_is_the_one_that_was_asked_for(docker: Docker, more: list[str]) -> None:
    usual = "private" if docker("info", "-f", "{{.CgroupVersion}}") == "2" else "host"
    for asked in ("private", "host", ""):
        lines = run(docker, *more, f"--cgroupns={asked}", "bb", "cat", "/proc/self/cgroup").splitlines()
        assert all(line.endswith(":/") for line in lines) == ((asked or usual) == "private"), (asked, lines)


def test_ipc_host_needs_no_mqueue_folder_on_the_host(docker: Docker) -> None:
    on_host(docker, "mount -t mqueue none /dev/mqueue; touch /dev/mqueue/asked; umount /dev/mqueue; rmdir /dev/mqueue; touch /dev/shm/shared")
    try:
        assert run(docker, "--ipc", "host", "bb", "ls", "/dev/mqueue/asked", "/dev/shm/shared")
    finally:
        on_host(docker, "mkdir /dev/mqueue; mount -t mqueue none /dev/mqueue; rm /dev/mqueue/asked; umount /dev/mqueue")


def test_an_unlimited_ulimit_is_unlimited(docker: Docker) -> None:
    box = docker("run", "-d", "--net", "none", "--ulimit", "cpu=-1", "bb", "sleep", "1000")
    for words in (["exec", box, "grep", "cpu", "/proc/1/limits"], ["exec", box, "grep", "cpu", "/proc/self/limits"]):
        assert docker(*words).split()[3:5] == ["unlimited", "unlimited"]
    docker("rm", "-f", box)


@ONLY_OURS
def test_a_ulimit_that_cannot_be_given_is_lowered_with_a_warning(docker: Docker) -> None:
    done = docker.run("run", "--rm", "--net", "none", "--ulimit", "nofile=-1", "bb", "sh", "-c", "ulimit -n")
    assert f"WARNING: The ulimit nofile is lowered to {int(done.stdout)}," in done.stderr


@pytest.fixture(name="tree")
def tree_with_a_mount(docker: Docker) -> Iterator[Path]:
    on_host(docker, "mkdir -p tree/disk; mount -t tmpfs none tree/disk; touch tree/disk/there")
    yield docker.folder / "tree"
    on_host(docker, "umount tree/disk")


BELOW = "test -e /host/disk/there || echo hidden; touch /host/top 2>/dev/null && echo top; touch /host/disk/new 2>/dev/null && echo below; true"


@pytest.mark.parametrize(("mount", "expected"), [
    ("-v {}:/host:ro", ""),
    ("-v {}:/host", "top below"),
    ("--mount type=bind,src={},dst=/host,ro", ""),
    ("--mount type=bind,src={},dst=/host,ro,bind-recursive=writable", "below"),
    ("--mount type=bind,src={},dst=/host,ro,bind-recursive=readonly,bind-propagation=rprivate", ""),
    ("--mount type=bind,src={},dst=/host,ro,bind-recursive=disabled", "hidden"),
])
def test_read_only_covers_the_file_systems_below(docker: Docker, tree: Path, mount: str, expected: str) -> None:
    assert run(docker, *mount.format(tree).split(), "bb", "sh", "-c", BELOW).split() == expected.split()


def test_a_writable_mount_within_a_read_only_bind_stays_writable(docker: Docker, tree: Path) -> None:
    assert run(docker, "-v", f"{tree}:/host:ro", "--tmpfs", "/host/disk", "bb", "sh", "-c", BELOW).split() == ["hidden", "below"]


def test_read_only_covers_only_the_top_for_clients_before_api_1_44(docker: Docker, tree: Path) -> None:
    assert docker.engine.output("sh", "-c", BELOW, host={"NetworkMode": "none", "Binds": [f"{tree}:/host:ro"]}) == "below\n"


@ONLY_OURS
def test_cp_does_not_write_below_a_read_only_bind(docker: Docker, tree: Path) -> None:
    box = docker("create", "-v", f"{tree}:/host:ro", "bb", "true")
    assert "read-only" in docker.fails("cp", "/etc/hostname", f"{box}:/host/disk/").lower()
    docker("rm", box)


@pytest.fixture(name="rich", scope="module")
def image_with_all_kinds_of_files(docker: Docker) -> str:
    """Its archive is rich.tar."""
    on_host(docker, f"""mkdir rich; cd rich; mkdir -p bin data/sub real work; cp {shutil.which('busybox')} bin/busybox
        echo text >data/a; ln data/a data/b; mkfifo data/fifo; mknod data/null c 1 3; ln -s a data/link; echo 1 >file; echo 1 >real/file
        cp data/a data/able; chown -h 12:34 data data/*; chmod 4711 data/able; setcap cap_net_raw+ep data/able; chmod 2750 data
        ln -s /nowhere/deep dangling; ln -s real link; ln -s ../gone work/up
        touch -h -d 2001-02-03 data/*; tar --xattrs --xattrs-include='*' --numeric-owner -cf ../rich.tar *""")
    docker("import", "rich.tar", "rich")
    return "rich"


def test_a_new_volume_has_the_images_files_exactly_once_its_container_is_created(docker: Docker, rich: str) -> None:
    box = docker("create", "-v", "exact:/data", rich, "true")
    look = "stat -c '%u:%g %a' .; stat -c '%n %F %u:%g %a %h %t:%T %Y' *; getcap able; cat b"
    assert on_host(docker, f"cd {docker('volume', 'inspect', '-f', '{{.Mountpoint}}', 'exact')}; {look}") == on_host(docker, f"cd rich/data; {look}")
    docker("rm", box)
    docker("volume", "rm", "exact")


def test_a_volume_over_a_file_is_refused(docker: Docker, rich: str) -> None:
    assert "cannot mount volume over existing file" in docker.fails("create", "--name", "over-file", "-v", "/file", rich, "true")
    assert "over-file" not in docker("ps", "-a")


@pytest.mark.variant
@pytest.mark.usefixtures("rich")
@pytest.mark.parametrize(("volume", "place"), [("new", "/new"), ("./new/../other/", "/other"), ("/a/../b", "/b"), ("/link", "/real"),
                                               ("/dangling", "/nowhere/deep"), ("/dangling/more", "/nowhere/deep/more"), ("/work/up", "/gone")])
def test_a_volume_of_the_image_may_be_relative_or_behind_a_link(docker: Docker, volume: str, place: str) -> None:
    image = docker("import", "-c", f"VOLUME {volume}", "-c", "WORKDIR /work", "rich.tar")
    assert run(docker, image, "busybox", "awk", "/_data/ {print $5}", "/proc/self/mountinfo") == place


@pytest.mark.parametrize("option", ["-w=/dangling", "--tmpfs=/dangling", "-v=/usr:/dangling:ro", "-v=/etc/hostname:/dangling/file:ro"])
def test_other_places_may_be_behind_a_dangling_link(docker: Docker, rich: str, option: str) -> None:
    assert run(docker, option, rich, "busybox", "stat", "-c", "%F", "/nowhere/deep") == "directory"


@pytest.mark.parametrize(("user", "owner"), [("", "1234:2345"), ("app", "100:101"), ("root", "0:0")])
def test_cp_a_keeps_owners_unless_the_container_names_a_user(docker: Docker, user: str, owner: str) -> None:
    on_host(docker, "mkdir -p owned; touch owned/file; chown -R 1234:2345 owned")
    box = docker("create", "--rm", "--net", "none", f"--user={user}", "bb", "stat", "-c", "%u:%g", "/plain/file", "/archive/file")
    docker("cp", "owned", f"{box}:/plain")
    docker("cp", "-a", "owned", f"{box}:/archive")
    assert docker("start", "-a", box).split() == ["1234:2345", owner]


def log_options(**options: object) -> list[str]:
    return [f"--log-opt={name.replace('_', '-')}={value}" for name, value in options.items()]


def test_compressed_parts_of_a_log_are_read_like_the_others(docker: Docker) -> None:
    box = docker("run", "-d", "--net", "none", *log_options(compress="true", max_size="20.5 kB", max_file=4), "bb", "seq", "3000")
    docker("wait", box)
    log = Path(docker.inspect(box)["LogPath"])
    parts = [f"{log.name}{suffix}" for suffix in ("", ".1.gz", ".2.gz", ".3.gz")]
    wait_until("the parts are compressed", lambda: sorted(path.name for path in log.parent.glob(f"{log.name}*") if "settings" not in path.name) == parts)
    lines = docker("logs", box).split()
    assert len(lines) > 750 and lines == [str(number) for number in range(3001 - len(lines), 3001)]
    for tail in (1, 400, 700, 3000):
        assert docker("logs", "--tail", tail, box).split() == lines[-tail:]
    docker("rm", box)


@pytest.mark.variant
def test_a_log_may_have_many_parts(docker: Docker) -> None:
    box = docker("run", "-d", "--net", "none", *log_options(max_size="1", max_file=150), "bb", "seq", "140")
    docker("wait", box)
    assert docker("logs", box).split() == [str(number) for number in range(1, 141)]
    docker("rm", box)


def test_patterns_choose_the_attributes_of_log_lines(docker: Docker) -> None:
    options = log_options(labels_regex=r"^(?:com|org)\.[\w]+\d$", env_regex="(?i)^app_", mode="non-blocking", max_buffer_size="4m")
    box = docker("run", "-d", "--net", "none", *options, "-l", "com.a1=x", "-l", "com.ad=y", "-e", "APP_A=1", "-e", "NO_APP_B=2", "bb", "echo", "line")
    docker("wait", box)
    assert json.loads(Path(docker.inspect(box)["LogPath"]).read_text(encoding="utf-8"))["attrs"] == {"com.a1": "x", "APP_A": "1"}
    docker("rm", box)


@pytest.mark.parametrize("options", [{"compress": "maybe"}, {"max_buffer_size": "1m"}, {"env_regex": "("}, {"max_size": "1.2.3m"}], ids=str)
def test_wrong_log_options_are_refused_unless_there_is_no_log(docker: Docker, options: dict) -> None:
    docker.fails("run", "--rm", "--net", "none", *log_options(**options), "bb", "true", code=125)
    docker("rm", docker.engine.create("true", host={"LogConfig": {"Type": "none", "Config": {"gelf-address": "x", **options}}}))


def test_the_version_is_dockers(docker: Docker) -> None:
    versions = [docker("version", "-f", "{{.Server.Version}}"), docker("info", "-f", "{{.ServerVersion}}"),
                docker("version", "-f", "{{(index .Server.Components 0).Version}}")]
    assert [version.split("+")[0] for version in versions] == ["26.1.5"] * 3


def members(value: object, path: str = "") -> Iterator[str]:
    """Each member's path. Objects whose names depend on the machine count as one."""
    if isinstance(value, list):
        for item in value[:1]:
            yield from members(item, path)
    elif isinstance(value, dict) and path != ".Runtimes":
        for name, item in value.items():
            yield f"{path}.{name}"
            yield from members(item, f"{path}.{name}")


def test_answers_have_the_fields_of_dockerd(docker: Docker) -> None:
    """UPDATE_GOLDEN=1 with dockerd writes the list anew."""
    docker("network", "create", "fields")
    docker("run", "-d", "--name", "fields", "--net", "fields", "-v", "fields:/v", "-p", "80", "--health-cmd", "true", "bb", "sleep", "1000")
    made = docker.engine.json("POST", "/containers/fields/exec", {"Cmd": ["true"]}, 201)["Id"]
    routes = {"info": "/info", "version": "/version", "container": "/containers/fields/json", "list": "/containers/json?limit=1",
              "exec": f"/exec/{made}/json", "volume": "/volumes/fields", "network": "/networks/bridge"}
    found = {name + path for name, route in routes.items() for path in members(json.loads(docker.engine.request("GET", route, version="v1.45")[1]))}
    found = {path for path in found if not path.startswith("network.Options.") and "KernelMemoryTCP" not in path}
    docker("rm", "-f", "fields")
    golden = ROOT / "tests/data/containers/dockerd-fields.txt"
    if os.environ.get("UPDATE_GOLDEN") and isinstance(docker.engine, Dockerd):
        golden.write_text("".join(f"{path}\n" for path in sorted(found)))
    assert set(golden.read_text().split()) - found == set()


def test_inspect_shows_each_mount_with_dockers_mode(docker: Docker) -> None:
    box = docker("create", "-v", "one:/a", "-v", "one:/b:ro", "--mount", "src=one,dst=/c,ro", "--mount", "type=bind,src=/usr,dst=/d,ro",
                 "--mount", "type=tmpfs,dst=/e", "--tmpfs", "/f", "-v", "/g", "bb", "true")
    found = docker.inspect(box)
    assert sorted((mount["Destination"], mount["Type"], mount["Mode"], mount["RW"]) for mount in found["Mounts"]) == [
        ("/a", "volume", "z", True), ("/b", "volume", "ro", False), ("/c", "volume", "z", False), ("/d", "bind", "", False),
        ("/e", "tmpfs", "", True), ("/g", "volume", "", True)]
    assert found["HostConfig"]["PidsLimit"] is None
    docker("rm", "-v", box)
