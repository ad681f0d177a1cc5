"""After the loss of all machines, "./setup --restore" and one command bring the applications back.

m1 to m3 are the original cluster. The reader of the manual practises on m4 to m6 while it runs. It then gets applications that are hard to restore, is lost,
and comes back on m7 and m8, with interruptions. The computer has only the script, until the last test.
"""
import json
import re
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from hosts import Host, Hosts, wait_until
from pages import HostsReader
from quick_repositories import repository_script
from released_build import LAST_RELEASE, boot_build, build_release
from setups import HOME, Terminal, needs_ssh, prepare_computer

pytestmark = [*needs_ssh, pytest.mark.skipif(not shutil.which("restic"), reason="needs restic"), pytest.mark.in_order]

PASSPHRASE = "open sesame"
PASSWORD = "use-a-long-random-password"
SETTINGS = f"RESTIC_REPOSITORY=/mnt/offsite/shop\nRESTIC_PASSWORD={PASSWORD}\n"
ALL = "faering offsite restore --all --env-file offsite.env"
HARD_SETUP = "./setup --restore offsite.env root@m7 root@m8"
# It comes before the real program in the search path, and waits while /srv/hold has one of its arguments.
HOLDING = """#!/bin/sh
for word; do
    while [ "$*" = "${{*%--help}}" ] && grep -qsxF -e "$word" /srv/hold; do touch /srv/held; sleep 0.1; done
done
exec /usr/bin/{} "$@"
"""


def service(script: str = "", faering: dict | None = None, **keys: object) -> dict:
    return {"build": {"dockerfile_inline": 'FROM scratch\nCOPY busybox /bin/busybox\nRUN ["/bin/busybox", "--install", "-s", "/bin"]'},
            "command": ["sh", "-c", f"{script}\ntrap exit TERM; sleep 86400 & wait"], "x-faering": faering or {},
            "healthcheck": {"test": ["CMD", "true"], "interval": "5s", "start_period": "1m", "start_interval": "100ms"}, **keys}


def with_data(faering: dict | None = None, **keys: object) -> dict:
    return service(faering={"copy_every": "1h", **(faering or {})}, volumes=["data:/data"], **keys)


SHOP = {"db": with_data() | {"volumes": ["rows:/data"]},
        "migrate": service("exit", depends_on={"db": {"condition": "service_healthy"}}, healthcheck={"disable": True}),
        "web": with_data(depends_on={"migrate": {"condition": "service_completed_successfully"}}) | {"volumes": ["uploads:/data"]}}
TRIO = {"node": with_data({"apart": "node"}, deploy={"replicas": 3}) | {"volumes": ["/data"]}}
REPLICATED = {"db": with_data({"apart": "db", "same_data": True}, deploy={"replicas": 3}) | {"volumes": ["/data"]}}


class Site:
    """The hosts, the user's terminal, and what each container has written to its volume."""

    def __init__(self, hosts: Hosts):
        self.hosts, self.old, self.computer = hosts, hosts[0], hosts[-1]
        self.notes: dict[tuple[str, str, int], str] = {}
        self.terminal: Terminal

    def deploy(self, name: str, services: dict) -> None:
        named = {one.split(":")[0]: None for keys in services.values() for one in keys.get("volumes", []) if ":" in one}
        self.old.write(f"/srv/{name}/compose.yaml", json.dumps({"services": services, "volumes": named}))
        self.old.sh(f"cd /srv/{name}; cp $(command -v busybox) .; faering deploy --yes")
        for key, keys in services.items():
            for number in range(1, keys.get("deploy", {}).get("replicas", 1) + 1) if "volumes" in keys else ():
                self.notes[name, key, number] = f"{name} {key} {'all' if keys['x-faering'].get('same_data') else number}"
                in_container(self.old, (name, key, number), f"echo {self.notes[name, key, number]} >/data/note")

    def copy_all(self) -> None:
        for name, volume in volumes(self.old).items():
            if volume["copyEverySec"] and name == volume.get("sameData", [name])[0]:
                self.old.ok("faering", "volume", "copy", name)

    def check_notes(self, host: Host, *applications: str) -> None:
        for instance, note in self.notes.items():
            if instance[0] in applications:
                assert in_container(host, instance, "cat /data/note") == f"{note}\n"


class ReaderAtTerminal(HostsReader):
    def __init__(self, site: Site):  # pylint: disable=super-init-not-called  # the hosts run already
        self.hosts, self.terminal = site.hosts, site.terminal

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        return self.terminal.run(text)


def in_container(host: Host, instance: tuple[str, str, int], script: str) -> str:
    return host.ok("faering", "app", "exec", "--instance", str(instance[2]), instance[0], instance[1], "--", "sh", "-c", script)


def volumes(host: Host) -> dict[str, dict]:
    return {one["name"]: one for one in json.loads(host.ok("faering", "volume", "list", "-o", "json"))}


def advised(said: str, beginning: str) -> str:
    [command] = re.findall(rf"^ +(faering {beginning}.*)", said, re.M)
    return command


def hold(hosts: list[Host], word: str) -> None:
    """restic and rsync wait when they get this argument."""
    for host in hosts:
        host.path("/srv/held").unlink(missing_ok=True)
        host.write("/srv/hold", f"{word}\n")


def held(hosts: list[Host]) -> Host:
    return wait_until("a program is held", lambda: next((host for host in hosts if host.path("/srv/held").exists()), None))


@pytest.mark.full
def test_an_earlier_state_from_the_repository_of_the_last_release(tmp_path: Path) -> None:
    """It comes first, because a process can have only one set of hosts at a time. The new machine is the user's computer, and has had a plain setup."""
    (tmp_path / "elsewhere").mkdir()
    with Hosts(tmp_path, 3, binds={"/mnt/offsite": tmp_path / "elsewhere"}) as hosts:
        site, new, worker = Site(hosts), hosts[1], hosts[2]
        boot_build(site.old, build_release(LAST_RELEASE))
        site.old.ok("faering", "cluster", "init")
        site.deploy("shop", SHOP)
        for name in ("huge", "large"):
            site.deploy(name, {"main": with_data(deploy={"resources": {"reservations": {"memory": "1G"}}})})
        site.copy_all()
        site.old.write("/root/offsite.env", SETTINGS)
        site.old.sh(f"echo {PASSPHRASE} | faering offsite set /root/offsite.env --passphrase-file /dev/stdin; faering offsite run")
        good = int(time.time())
        wait_until("the next second has begun", lambda: int(time.time()) > good)
        in_container(site.old, ("shop", "db", 1), "echo damage >/data/note")
        site.copy_all()
        site.old.sh("faering app remove huge --yes; faering offsite run")
        site.old.pull_plug()

        new.write("/etc/hostname", "m2\n")
        new.power_on()
        prepare_computer(new, [new])
        new.sh(f"cp -a {HOME}/.ssh /root; chown -R root: /root/.ssh")
        terminal = Terminal(new, as_root=True, home="/root")
        terminal.write("offsite.env", SETTINGS)
        terminal.write("passphrase", f"{PASSPHRASE}\n")
        terminal.ok("./setup root@m2")
        at = time.strftime("%F %T", time.gmtime(good + 3 * 3600))
        setup = f"TZ=ABC-3 ./setup root@m2 --restore <(cat offsite.env) --passphrase-file passphrase --at '{at}'"
        terminal.ok(re.search(r'run "(.*)" there', terminal.ends_with(1, setup))[1])
        command = advised(terminal.ok(setup), "offsite")
        new.sh("echo FLEET_RESERVE=99% >>/etc/faering/fleet.env; systemctl restart faering-fleet")
        said = terminal.ends_with(1, command)
        assert "No copy is taken that is later than" in said, said
        terminal.ok(advised(said, "app stop huge"))
        assert "Recovered huge_data" in terminal.ends_with(1, command)
        worker.power_on()
        worker.sh(advised(new.ok("faering", "cluster", "token", "--worker"), "cluster join"))
        terminal.ok(re.search(r'no data before "(.*)"', terminal.ends_with(1, command))[1])
        assert f"Recovered large_data on {worker.name}" in terminal.ok(command)
        site.check_notes(new, "shop", "large")


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    folder = tmp_path_factory.mktemp("restore")
    (folder / "elsewhere").mkdir()
    with Hosts(folder, 10, binds={"/mnt/offsite": folder / "elsewhere"}) as hosts:
        site = Site(hosts)
        for host in hosts:
            host.write("/etc/hostname", f"m{host.number}\n")
            for program in ("restic", "rsync"):
                host.write(f"/usr/sbin/{program}", HOLDING.format(program), 0o755)
        hosts.power_on()
        prepare_computer(site.computer, hosts.hosts[:-1])
        site.computer.sh('mv "$(command -v faering)" /root/faering')
        site.terminal = Terminal(site.computer)
        site.terminal.answers["Passphrase of the backup: \\Z"] = PASSPHRASE
        site.terminal.write("offsite.env", SETTINGS)
        site.terminal.extend_path(site.terminal.ok("./setup root@m1 root@m2 root@m3"))
        site.deploy("shop", SHOP)
        site.deploy("trio", TRIO)
        site.deploy("store", REPLICATED)
        site.deploy("site", {"page": service(deploy={"replicas": 3})})
        site.deploy("asleep", {"main": with_data()})
        site.copy_all()
        site.old.write("/root/offsite.env", SETTINGS)
        site.old.sh(repository_script("/mnt/offsite/shop", PASSWORD))
        site.old.sh(f"faering app stop asleep; echo {PASSPHRASE} | faering offsite set /root/offsite.env --passphrase-file /dev/stdin; faering offsite run")
        yield site
        print(site.terminal.transcript)
    shutil.rmtree(folder / "elsewhere")


def test_mistakes_are_found_before_there_is_a_cluster(site: Site) -> None:
    terminal, setup = site.terminal, "./setup --yes root@m4 root@m5 --restore"
    terminal.write("password.env", SETTINGS.replace("use-a", "guess-a"))
    terminal.write("place.env", SETTINGS.replace("/shop", "/nothing"))
    terminal.write("guess", "open barley\n")
    site.hosts[4].sh("rm /usr/sbin/restic; mv /usr/bin/restic /root")
    site.hosts[4].write("/usr/local/bin/apt-get", '#!/bin/sh\ncase $* in install*restic) mv /root/restic /usr/bin ;; esac\n', 0o755)  # hosts have no mirror
    said = terminal.ends_with(1, f"{setup} password.env")
    assert "Installing restic on m5" in said and "wrong password" in said and "update.log" not in said, said
    assert "m5 cannot read the repository" in terminal.ends_with(1, f"{setup} place.env")
    assert "wrong passphrase" in terminal.ends_with(1, f"{setup} offsite.env --passphrase-file guess")
    assert "no such backup" in terminal.ends_with(1, f"{setup} offsite.env --at '3 days ago'")
    assert "is for machines without one" in terminal.ends_with(1, f"{setup} offsite.env root@m1")
    assert "has just been restored" in terminal.ends_with(1, f"{ALL} --yes")
    for host in site.hosts.hosts[3:5]:
        assert not host.path("/etc/faering/cluster").exists() and host.sh("ls /run | grep 'faering-setup[.]....' | grep -v lock || true") == ""


def test_the_manual_while_the_original_runs(site: Site) -> None:
    new, terminal, before = site.hosts[3], site.terminal, site.old.ok("faering", "offsite", "list", "--no-legend").count("\n")
    reader, checked = ReaderAtTerminal(site), []

    def check_before_saving_resumes(machine: str, text: str) -> subprocess.CompletedProcess:
        if text == "faering offsite run":
            assert site.old.ok("faering", "offsite", "list", "--no-legend").count("\n") == before
            site.old.sh("cp -a /mnt/offsite/shop /mnt/offsite/original; sed -i s/shop/original/ /root/offsite.env; faering offsite set /root/offsite.env")
            checked.append(terminal.ok(f"{ALL} </dev/null"))
        return ReaderAtTerminal.enter(reader, machine, text)

    reader.enter = check_before_saving_resumes
    reader.follow("backups", "Restore everything")
    assert "Nothing is left" in checked[0] and "applications work" in checked[0]
    site.check_notes(new, "shop", "trio", "store")
    assert terminal.transcript.count("Fetching the copy of store.db") == 1
    homes = {name: one["hostname"] for name, one in volumes(new).items() if one["state"] == "ready"}
    assert sorted(home for name, home in homes.items() if name.startswith("trio")) == ["m4", "m5", "m6"] and "asleep_data" in homes
    assert len(set(re.findall(r" m\d ", terminal.ok("faering app ps site")))) > 1
    assert "running" not in terminal.ok("faering app ps asleep")
    terminal.ok("faering app start asleep")
    site.check_notes(new, "asleep")
    assert "No machine is away" in terminal.ok("faering volume forget")
    assert "store.db" not in json.dumps(json.loads(terminal.ok("faering offsite show --json"))["cluster"]["uncopied"])
    new.ok("faering", "offsite", "verify")
    in_container(new, ("store", "db", 2), "rm /data/note")
    rewinds = {advised(new.ok("faering", "offsite", "restore", name), "volume") for name in ("store.db", *(name for name in homes if "store" in name))}
    assert len(rewinds) == 1
    terminal.ok(rewinds.pop())
    site.check_notes(new, "store")
    assert "errands" not in terminal.ok("faering offsite show --json")
    terminal.ok(advised(checked[0], "cluster renew"))
    terminal.ok(re.search(r'After a trial, "(.*)" goes back', terminal.transcript)[1])
    assert "m1" in terminal.ok("faering machine list")
    for host in site.hosts.hosts[3:6]:
        host.pull_plug()


@pytest.mark.variant
def test_setup_goes_on_after_an_interruption(site: Site) -> None:
    """The repository has moved since the backup, so the cluster's own settings lead nowhere."""
    terminal, new = site.terminal, site.hosts.hosts[6:8]
    site.deploy("cache", {"main": service(volumes=["data:/data"])})
    site.deploy("pinned", {"main": with_data({"machines": ["m2"]})})
    site.copy_all()
    site.old.sh("faering app restart shop migrate; faering offsite run")
    for host in site.hosts.hosts[:3]:
        host.pull_plug()
    new[0].sh("mv /mnt/offsite/original /mnt/offsite/moved")
    terminal.write("offsite.env", SETTINGS.replace("/shop", "/moved"))

    terminal.begin(HARD_SETUP)
    terminal.read_until(r"Restore this backup\? \[y/N\] \Z")
    hold(new, "dump")
    terminal.send("y\n")
    held(new)
    terminal.send("\x03")
    assert "The same command goes on" in terminal.finish().stdout
    hold(new, "")
    assert advised(terminal.ok(HARD_SETUP), "offsite") == ALL
    assert "restored already" in terminal.ok(HARD_SETUP)
    assert "add --env-file" in terminal.ends_with(1, "faering offsite restore --all")
    plan = terminal.ok(f"{ALL} --dry-run")
    assert re.search(r"^cache +cache_data +- +none", plan, re.M) and re.search(r"^asleep \(stopped\) +asleep_data .* m[78]$", plan, re.M), plan
    assert "older than the last run of the job migrate" in plan and "No machine can run the services of trio.node.3" in plan, plan
    assert len(re.findall(r"No machine can run the services of (store.db.\d\S+ ){3}", plan)) == 1, plan
    assert "The services of pinned_data name machines" in plan, plan
    assert all(one["state"] == "unconfirmed" and not one["copies"] for one in volumes(new[0]).values())


@pytest.mark.variant
def test_the_command_goes_on_after_each_interruption(site: Site) -> None:
    terminal, new = site.terminal, site.hosts.hosts[6:8]
    hold(new, "--verify")
    terminal.begin(ALL)
    terminal.read_until("Fetching the copy")
    wait_until("both machines fetch", lambda: all(host.path("/srv/held").exists() for host in new))
    terminal.send("\x03")
    assert "The same command goes on" in terminal.finish().stdout

    terminal.begin(ALL)
    terminal.read_until("which still works for an earlier run")
    new[1].pull_plug()
    hold(new, "--numeric-ids")
    new[1].power_on()
    terminal.read_until("Fetching the copy")
    held(new)
    new[0].sh("kill $(ps -o pid= --ppid $(systemctl show -p MainPID --value test-sshd))")
    assert "is lost" in terminal.finish().stdout

    terminal.begin(ALL)
    terminal.read_until("recovery of")
    hold(new, "")
    said = terminal.finish()
    assert said.returncode == 1 and 'Deploy them again with other "machines"' in said.stdout, said.stdout
    site.check_notes(new[0], "shop")
    assert volumes(new[0])["cache_data"]["state"] == "missing"
    terminal.ok(advised(said.stdout, "app restart"))
    terminal.ok(advised(said.stdout, "volume abandon"))


@pytest.mark.variant
def test_what_was_left_follows_and_later_writes_stay(site: Site) -> None:
    terminal, first = site.terminal, site.hosts[6]
    for name in ("db", "web"):
        in_container(first, ("shop", name, 1), "echo later >/data/later")
    first.write("/srv/pinned/compose.yaml", json.dumps({"services": {"main": with_data()}, "volumes": {"data": None}}))
    first.sh("cd /srv/pinned; cp $(command -v busybox) .; faering deploy --yes")
    site.computer.sh("mv /root/faering /usr/local/bin")
    assert advised(terminal.ok(f"hash -r; {HARD_SETUP} root@m9"), "offsite") == ALL
    said = terminal.ok(ALL)
    assert "Recovered shop" not in said and "app restart" not in said, said
    site.check_notes(first, "shop", "trio", "pinned", "store")

    home = site.hosts[int(next(one["hostname"] for one in volumes(first).values() if one["hostname"] != "m7")[1:]) - 1]
    home.pull_plug()
    wait_until("its volumes are away", lambda: any(one["state"] == "away" for one in volumes(first).values()))
    assert "Nothing is left" in terminal.ok(f"{ALL} --dry-run")
    home.power_on()
    wait_until("they are back", lambda: all(one["state"] == "ready" for one in volumes(first).values()))
    terminal.ok(ALL)
    assert [in_container(first, ("shop", name, 1), "cat /data/later") for name in ("db", "web")] == ["later\n"] * 2
