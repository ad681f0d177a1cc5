"""The real packages on three Debian hosts: those of the last release are installed and make a cluster, which is upgraded under load to
those of HEAD. Then one host removes them, purges them, and joins again. A laptop manages a cluster with the package faering-cli."""
import functools
import gzip
import json
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from browsers import dashboard
from debian_hosts import DebianHosts
from debs import NAMES, RELEASED, deb, packages_of, release, root_for
from hostimage.common import ROOT, run
from hosts import import_image, needs_hosts, wait_until
from roots import Root, debian_root
from upgrades import DAEMONS, UNITS, WRITER, Seen, acknowledged, daemons_running, install, join, look, runs_inode, upgrade, wait_for_writes

pytestmark = needs_hosts

OTHERS = {"faering-join": "/usr/sbin/faering-join", "faering-keeper": "/usr/bin/faering", "faering-offsite": "/usr/bin/faering"}

SHOP = {
    "compose.yaml": "services:\n  web:\n    build: .\n    init: true\n    ports: ['8080:80']\n",
    "Dockerfile": 'FROM bb\nCOPY page /www/page\nCMD ["busybox", "httpd", "-f", "-h", "/www"]\n',
    "page": "built from the laptop\n",
}
INSTALL = "apt-get --yes --no-install-recommends install"


def wait_whole(hosts: DebianHosts) -> None:
    """Three voters answer, and each host runs its two units and the off-site service."""
    def voters() -> bool:
        done = hosts[0].run("faering", "cluster", "status")
        return done.returncode == 0 and len(re.findall(r" (?:leader|voter) +answers", done.stdout)) == 3

    wait_until("all three vote", voters)
    wait_until("all units run", lambda: hosts[0].run("fleetctl", "list-units", "--no-legend", "--fields=sub").stdout.split() == ["running"] * 9)


@pytest.fixture(name="new", scope="module")
def new_packages() -> Path:
    return packages_of("HEAD")


@pytest.fixture(name="laptop")
def minimal_laptop(tmp_path: Path, new: Path) -> Iterator[Root]:
    """It has Debian's essential packages, faering-cli, and what that depends on."""
    with debian_root(release(), []).copy(tmp_path / "laptop") as laptop:
        laptop.sh(f"apt-get update; {INSTALL} /new/faering-cli_*.deb", binds={"/new": new}, network=True)
        yield laptop


def test_a_laptop_manages_a_cluster_with_the_command_line_alone(laptop: Root, new: Path, tmp_path: Path):
    """It comes before the tests with `hosts`, because a process can have only one set of hosts at a time."""
    laptop.sh("""for name in haproxy crun runc dehydrated wg rsync systemctl faering-store; do if command -v $name; then exit 1; fi; done
        if getent passwd faering-store || dpkg --listfiles faering-cli | grep -E '^/(etc|lib|usr/lib|usr/sbin)'; then exit 1; fi
        cd /usr/share; ls doc/faering/docs/laptop.md man/man1/faering.1.gz bash-completion/completions/faering.bash
        ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; mkdir ~/shop; echo open sesame >~/phrase""")
    for name, text in SHOP.items():
        (laptop.path / "root/shop" / name).write_text(text)
    with DebianHosts(tmp_path / "hosts", 1, root_for([new], ["busybox-static", "openssh-server"]), {"/new": new}) as hosts:
        hosts.power_on()
        [server] = hosts
        server.apt("install /new/faering_*.deb /new/faering-docker_*.deb")
        server.ok("faering", "cluster", "init")
        import_image(server)
        server.write("/root/.ssh/authorized_keys", (laptop.path / "root/.ssh/id_ed25519.pub").read_text())
        (laptop.path / "root/.ssh/known_hosts").write_text(f"{server.address} {server.read('/etc/ssh/ssh_host_ed25519_key.pub')}")
        with hosts.network():
            laptop.sh(f"faering context add prod root@{server.address}; cd ~/shop; faering deploy --yes", network=True)
            wait_until("the page is served", lambda: server.run("curl", "-s", f"http://{server.address}:8080/page").stdout == SHOP["page"])
            assert "shop" in laptop.sh("faering status; fleetctl list-units", network=True)
            laptop.sh("cd; faering backup --passphrase-file phrase prod.backup", network=True)
            laptop.sh("cd; faering --context default restore --check --passphrase-file phrase prod.backup")
            with dashboard(laptop.command("faering", "dashboard", network=True)) as served:
                assert "<html" in run("curl", "--silent", "--fail", "--noproxy", "*", served.link())


def test_the_command_line_alone_names_the_package_with_the_daemons_which_replaces_it(laptop: Root, new: Path):
    def refuses_and_changes_nothing() -> None:
        files = "find / -xdev -type f -printf '%p %T@\\n' -o -print | sort; find /run"
        for user in ("", "setpriv --reuid=nobody"):
            for words in ("cluster init", f"cluster join 127.0.0.1 {token}", "restore /dev/null"):
                said = laptop.sh(f'before=$({files}); {user} faering {words} 2>&1 && exit 1; [ "$before" = "$({files})" ]')
                assert "install the package faering," in said, words
        assert "install the package faering," in laptop.sh("faering local up 1 2>&1 && exit 1; [ ! -e /var/lib/faering ]")

    token = laptop.sh("faering cluster token --new").strip()
    refuses_and_changes_nothing()
    laptop.sh(f"cd /new; {INSTALL} --only-upgrade --reinstall ./faering*.deb; [ ! -e /usr/sbin/faering-store ]", binds={"/new": new})

    files = set(laptop.sh("dpkg --listfiles faering-cli").split())
    laptop.sh(f"cd /new; {INSTALL} ./faering_*.deb ./faering-docker_*.deb; [ ! -e /var/lib/dpkg/info/faering-cli.list ]", binds={"/new": new}, network=True)
    assert [name for name in files - set(laptop.sh("dpkg --listfiles faering").split()) if "/doc/faering-cli" not in name] == []

    # The store's user stays behind, and must not pass for the daemons.
    laptop.sh(f"{INSTALL} /new/faering-cli_*.deb; getent passwd faering-store", binds={"/new": new})
    refuses_and_changes_nothing()


@pytest.fixture(name="hosts", scope="module")
def old_cluster(tmp_path_factory: pytest.TempPathFactory, new: Path) -> Iterator[DebianHosts]:
    old = packages_of(RELEASED)
    binds = {"/old": old, "/new": new, "/mnt/offsite": tmp_path_factory.mktemp("offsite")}
    with DebianHosts(tmp_path_factory.mktemp("packages"), 3, root_for([old, new], ["busybox-static", "restic"]), binds) as hosts:
        hosts.power_on()
        for host in hosts:
            install(host, "/old")
        first, *others = hosts
        first.ok("faering", "cluster", "init")
        for host in others:
            join(host, first)
        for host in hosts:
            import_image(host)
            host.sh("docker run --rm -v data:/data bb sh -c 'echo kept >/data/note'; docker run -d --init --name plain -v data:/data bb sleep 100000")
        for name, text in UNITS.items():
            first.write(f"/root/{name}", text)
        first.write("/root/offsite.env", "RESTIC_REPOSITORY=/mnt/offsite\nRESTIC_PASSWORD=only-for-this-test\n")
        first.sh("cd /root; echo open sesame >phrase; faering offsite set offsite.env --passphrase-file phrase")
        first.sh("cd /root; fleetctl submit boxed@.service; fleetctl start --no-block everywhere.service boxed@1 boxed@2 boxed@3")
        wait_whole(hosts)
        for host in hosts:
            wait_until("the unit's container runs", lambda host=host: "sleep 100000" in host.run("docker", "top", "boxed").stdout)
            wait_until("the off-site service runs", functools.partial(host.is_active, "faering-offsite"))
        yield hosts


@pytest.fixture(name="upgraded", scope="module")
def upgrade_under_load(hosts: DebianHosts) -> list[Seen]:
    """One host first, so that both versions work together, then the two others at once. Returns what ran before."""
    before = [look(host) for host in hosts]
    for host in hosts:
        host.write("/root/acknowledged", "")
        host.write("/root/writer", WRITER)
        host.ok("systemd-run", "--unit=writer", "sh", "/root/writer", host.name)
    wait_for_writes(hosts)
    upgrade(hosts[0])
    wait_for_writes(hosts)
    with ThreadPoolExecutor() as pool:
        list(pool.map(upgrade, hosts.hosts[1:]))
    wait_for_writes(hosts)
    for host in hosts:
        host.write("/root/enough", "")
        wait_until("the writer has ended", lambda host=host: not host.is_active("writer"))
    wait_whole(hosts)
    return before


def test_the_files_are_replaced_and_the_daemons_run_them(hosts: DebianHosts, upgraded: list[Seen], new: Path):
    for host, before in zip(hosts, upgraded):
        for name in NAMES:
            host.sh(f"cd /; dpkg-deb --info /new/{deb(new, name).name} md5sums | md5sum --check --quiet")
        for name in DAEMONS:
            installed = host.path(f"/usr/sbin/{name}").stat().st_ino
            assert installed != before.programs[name]
            wait_until(f"{name} on {host.name} runs the new file", functools.partial(runs_inode, host, name, installed))
        for name, program in OTHERS.items():
            assert runs_inode(host, name, host.path(program).stat().st_ino), name
        version = host.ok("faering", "--version").split()[1]
        assert host.ok("dpkg-query", "--show", "--showformat=${Version} ", *NAMES).split() == [version] * len(NAMES)
        assert host.failed_units() == "" and host.ok("dpkg", "--audit") == ""
        assert not host.path("/var/lib/dpkg/info/faering-cli.list").exists()


@pytest.mark.usefixtures("upgraded")
def test_each_acknowledged_write_is_on_each_host(hosts: DebianHosts):
    keys = [key for host in hosts for key in acknowledged(host)]
    for host in hosts:
        nodes = json.loads(host.ok("busybox", "wget", "-qO-", "http://127.0.0.1:2379/v2/keys/load?quorum=true"))["node"]["nodes"]
        values = {node["key"]: node["value"] for node in nodes}
        assert [key for key in keys if values.get(key) != key.rpartition("-")[2]] == []


def test_units_and_containers_keep_their_processes(hosts: DebianHosts, upgraded: list[Seen]):
    hosts[0].write("/root/later.service", UNITS["everywhere.service"])
    hosts[0].ok("fleetctl", "start", "--no-block", "/root/later.service")
    for host, before in zip(hosts, upgraded):
        wait_until("the new fleet has done its work", lambda host=host: host.is_active("later.service"))
        assert len(before.work) == 4 and look(host).work == before.work
        assert host.ok("docker", "exec", "plain", "busybox", "cat", "/data/note") == "kept\n"
    hosts[0].ok("fleetctl", "destroy", "later.service")


@pytest.mark.usefixtures("upgraded")
def test_the_manual_is_installed(hosts: DebianHosts):
    pages = [Path(name) for name in run("git", "ls-tree", "--name-only", "HEAD", "docs/", cwd=ROOT).split() if re.fullmatch(r"docs/[a-z-]+\.md", name)]
    files = [path for path in hosts[0].path("/usr/share/doc/faering").rglob("*") if path.is_file()]
    installed = {(path.name.removesuffix(".gz"), gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()) for path in files}
    assert pages and [page.name for page in pages if (page.name, run("git", "show", f"HEAD:{page}", cwd=ROOT).encode()) not in installed] == []
    assert hosts[0].path("/usr/share/man/man1/faering.1.gz").exists()


@pytest.mark.usefixtures("upgraded")
def test_remove_keeps_the_data_purge_only_the_volumes_and_the_host_can_join_again(hosts: DebianHosts):
    first, _, host = hosts
    files = [path for path in host.ok("dpkg", "--listfiles", *NAMES).splitlines() if path.startswith("/") and not host.path(path).is_dir()]

    def left() -> list[str]:
        return [path for path in files if host.path(path).is_symlink() or host.path(path).exists()]

    host.apt("remove faering")
    assert daemons_running(host) == [] and [path for path in left() if not path.startswith("/etc/")] == []
    wait_until("units, containers and shims have ended", lambda: not re.search("faering|100000", host.ok("busybox", "ps", "-o", "args")))
    assert any(host.path("/var/lib/faering/store").iterdir()) and host.path("/etc/faering/cluster/machine.pem").exists()

    host.sh("mkdir -p /var/lib/faering/fleet/copies/old-aside; echo aside >/var/lib/faering/fleet/copies/old-aside/copy.json")
    host.sh("mkdir -p /var/cache/faering/packages /var/backups/faering; echo kept >/var/backups/faering/one.backup")
    assert f"faering machine remove {host.name}" in host.apt(f"purge {' '.join(NAMES)}")
    assert left() == [] and not host.path("/etc/faering").exists() and not host.path("/var/cache/faering").exists()
    assert host.read("/var/backups/faering/one.backup") == "kept\n"
    others = host.sh("find /var/lib/faering -path /var/lib/faering/containers/volumes -prune -o ! -type d -print")
    assert others == "/var/lib/faering/fleet/copies/old-aside/copy.json\n"
    host.sh("rm -r /var/lib/faering/fleet")
    assert host.sh("find /var/lib/faering/containers/volumes -name note -exec cat {} +") == "kept\n"
    assert host.sh("find /etc/systemd -xtype l -lname '*faering*'") == ""

    first.ok("faering", "machine", "remove", host.name)
    install(host, "/new")
    join(host, first)
    host.sh("rm -r /tmp/image")
    import_image(host)
    assert host.ok("docker", "run", "--rm", "-v", "data:/data", "bb", "busybox", "cat", "/data/note") == "kept\n"
    wait_until("it runs the cluster's units again", lambda: host.is_active("everywhere.service"))
