"""faering-fleet of a released version is replaced by the tested one: the units of its embedded supervisor do not notice."""
import os
import shutil
import signal
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleets import Fleet, Machine, wait_for
from hosts import Hosts, needs_hosts
from released_build import FLEET_PROGRAMS, released_fleet  # pylint: disable=unused-import
from stores import BUILD, Cluster

pytestmark = pytest.mark.full


def install(programs: dict[str, Path], folder: Path) -> None:
    """As a package does it: each file is replaced by another."""
    folder.mkdir(exist_ok=True)
    for name, path in programs.items():
        shutil.copy2(path, folder / f"{name}.new")
        (folder / f"{name}.new").rename(folder / name)


@pytest.fixture
def machine(tmp_path: Path, released_fleet: Path) -> Iterator[Machine]:
    """With the released daemon."""
    install({name: released_fleet / name for name in FLEET_PROGRAMS}, tmp_path / "bin")
    with Cluster(tmp_path, 1) as store:
        machine = Machine(tmp_path, 1, store.stores[0].url, 30)
        machine.command[0] = str(tmp_path / "bin/faering-fleet")
        machine.start()
        try:
            wait_for("it answers", lambda: machine.id in machine.ok("list-machines", "--full"))
            yield machine
        finally:
            if machine.process.poll() is None:
                machine.stop()
            machine.end_units()


def units_in(folder: Path, released_fleet: Path) -> dict[str, str]:
    # Options that only 8773d4b takes: what runs with them goes on.
    confinement = "PrivateTmp=yes\nDynamicUser=yes\n" if released_fleet.name.endswith("8773d4b") else ""
    noted = f"echo $$$$ >> {folder}/%p.pids"
    return {
        "plain.service": f"[Service]\nExecStart=/bin/sh -c '{noted}; i=0; while :; do i=$$((i+1)); echo line $$i; sleep 0.05; done'\n",
        "forks.service": f"[Service]\nType=forking\nPIDFile={folder}/forks.pid\n"
                         f"ExecStart=/bin/sh -c '{noted}; sleep 1000 & echo $$! > {folder}/forks.pid'\n",
        "confined.service": f"[Service]\n{confinement}ExecStart=/bin/sh -c '{noted}; exec sleep 1000'\n",
        "job.service": f"[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c '{noted}'\n",
        "asked.service": f"[Service]\nExecStart=/bin/sh -c '{noted}; exec sleep 1000'\n",
        "asked.socket": f"[Socket]\nListenStream={folder}/asked.sock\n",
        "later.service": f"[Service]\nType=oneshot\nExecStart=/bin/sh -c '{noted}'\n",
        "later.timer": "[Timer]\nOnActiveSec=1h\n",
    }


def crash(machine: Machine) -> None:
    machine.kill()
    machine.start()


def reload(machine: Machine) -> None:
    machine.process.send_signal(signal.SIGHUP)


@pytest.mark.parametrize("begin_anew", [crash, reload])
def test_an_upgrade_ends_no_unit(machine: Machine, released_fleet: Path, tmp_path: Path, begin_anew) -> None:
    names = list(units_in(tmp_path, released_fleet))
    for name, text in units_in(tmp_path, released_fleet).items():
        (tmp_path / name).write_text(text)
    machine.ok("load", *(str(tmp_path / name) for name in ("asked.service", "later.service")))
    machine.ok("start", "--no-lint", *(str(tmp_path / name) for name in names if name not in ("asked.service", "later.service")))
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(str(tmp_path / "asked.sock"))
        wait_for("what the socket starts runs", lambda: machine.units()["asked.service"][1] == "active")
    ran = wait_for("each has run", lambda: {path.name: path.read_text() for path in tmp_path.glob("*.pids")},
                   lambda found: len(found) == 5 and all(found.values()))
    states, shims = machine.units(), sorted(machine.shims())

    install({name: BUILD / path for name, path in FLEET_PROGRAMS.items()}, tmp_path / "bin")
    begin_anew(machine)
    wait_for("the new daemon answers", lambda: machine.api("GET", "/faering/v1/machines")[0] == 200 and
             os.path.samefile(f"/proc/{machine.process.pid}/exe", tmp_path / "bin/faering-fleet"))
    wait_for("all units are as they were", machine.units, lambda now: now == states)
    said = [int(line.rsplit(" ", 1)[1]) for line in machine.ok("journal", "--lines", "10000", "plain.service").splitlines() if " line " in line]
    assert said == list(range(1, len(said) + 1)), "a line is missing, or there twice"
    assert [shim for shim in sorted(machine.shims()) if shim in shims] == shims
    assert {path.name: path.read_text() for path in tmp_path.glob("*.pids")} == ran, "a unit was started again"

    machine.ok("destroy", *names)
    wait_for("all have ended", lambda: [shim for shim in machine.shims() if shim[1] > 0], lambda left: left == [])


@needs_hosts
def test_a_restart_by_systemd_ends_no_unit(released_fleet: Path, tmp_path: Path) -> None:
    """As a package does it on a machine with --supervisor embedded: new files, and then systemctl restart."""
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.write("/etc/fleet/fleet.conf", "supervisor=embedded\n")
        host.write("/etc/runs.service", "[Service]\nExecStart=/bin/sh -c 'echo $$$$ >>/run/runs.pids; exec sleep 1000'\n")
        host.enable("faering-store.service", "faering-fleet.service")
        host.power_on()
        daemon = Path(host.ok("sh", "-c", "readlink -f /proc/$(systemctl show -P MainPID faering-fleet.service)/exe").strip())
        places = {"faering-fleet": daemon, "faering-unit-shim": daemon.parent.parent / "libexec/faering/faering-unit-shim"}

        def restart_with(programs: dict[str, Path]) -> None:
            for name, path in programs.items():
                target = host.path(str(places[name]))
                shutil.copy2(path, f"{target}.new")
                Path(f"{target}.new").rename(target)
            host.ok("systemctl", "restart", "faering-fleet.service")
            wait_for("it answers", lambda: host.run("fleetctl", "list-machines", "--no-legend").stdout)

        if released_fleet.name.endswith("8773d4b"):  # as that version's unit has it
            host.write("/run/systemd/system/faering-fleet.service.d/type.conf", "[Service]\nType=simple\n")
            host.ok("systemctl", "daemon-reload")
        restart_with({name: released_fleet / name for name in FLEET_PROGRAMS})
        host.ok("fleetctl", "start", "/etc/runs.service")
        (pid,) = wait_for("it runs", lambda: host.sh("cat /run/runs.pids || true").split())
        restart_with({name: BUILD / path for name, path in FLEET_PROGRAMS.items()})
        active = ["fleetctl", "list-units", "--no-legend", "--fields", "unit,active"]
        wait_for("the new daemon has it", lambda: host.run(*active).stdout.split(), lambda found: found == ["runs.service", "active"])
        assert host.sh("cat /run/runs.pids").split() == [pid] and host.run("test", "-e", f"/proc/{pid}").returncode == 0


@pytest.mark.parametrize("released_fleet", ["1e49889"], indirect=True)
def test_after_a_fall_back_units_with_volumes_wait_and_others_run(released_fleet: Path, tmp_path: Path) -> None:
    fleet = Fleet(tmp_path, 2)
    for one in fleet.machines:
        one.command += ["--config", str(tmp_path / f"{one.id}.conf")]
        (tmp_path / f"{one.id}.conf").write_text(f"volumes-dir={one.state}/engine\n")
    for name in ("db", "late", "plain"):
        key = "" if name == "plain" else f"[X-Fleet]\nVolume={name}\n"
        (tmp_path / f"{name}.service").write_text(f"[Service]\nExecStart=/bin/sh -c 'echo %m >>{tmp_path}/%p.starts; exec sleep 1000'\n{key}")

    def boot(one: Machine, old: bool) -> None:
        one.command[0] = str(released_fleet / "faering-fleet" if old else BUILD / FLEET_PROGRAMS["faering-fleet"])
        (tmp_path / f"{one.id}.conf").write_text("" if old else f"volumes-dir={one.state}/engine\n")
        one.start()
        wait_for("it answers", lambda: one.id in one.ok("list-machines", "--full"))

    def starts() -> list[str]:
        return (tmp_path / "db.starts").read_text().split()

    with fleet:
        fleet.machines[0].ok("start", str(tmp_path / "db.service"))
        wait_for("it has run", lambda: (tmp_path / "db.starts").exists() and starts())
        home, other = sorted(fleet.machines, key=lambda one: one.id not in starts())
        other.stop()
        home.stop()

        # No engine takes the unit from its machine, so the old agent finds it there.
        home.command.append("--disable_engine")
        boot(home, old=True)
        wait_for("it cannot start", lambda: home.fleet("status", "db").stdout, lambda text: "does-not-know-volumes" in text)
        assert "does not know Volume=" in home.fleet("start", str(tmp_path / "late.service")).stderr
        home.kill()
        boot(home, old=False)
        wait_for("the upgrade starts it", starts, lambda found: found == [home.id] * 2)
        home.stop()
        home.command.pop()

        # The old engine leads, until a machine that knows volumes takes over.
        boot(home, old=True)
        home.ok("start", str(tmp_path / "plain.service"))
        boot(other, old=False)
        wait_for("the new engine leads", lambda: other.api("GET", "/faering/v1/status")[1]["engine"] == other.id)
        assert "runs a release that does not know volumes" in other.fleet("status", "db").stdout
        assert "Upgrade all machines first" in other.fleet("start", str(tmp_path / "late.service")).stderr
        assert starts() == [home.id] * 2
        home.stop()
        boot(home, old=False)
        wait_for("it runs at home again", starts, lambda found: found == [home.id] * 3)


@pytest.mark.parametrize("released_fleet", ["1e49889"], indirect=True)
def test_after_a_fall_back_units_of_applications_wait_and_no_job_runs_again(released_fleet: Path, tmp_path: Path) -> None:
    log = tmp_path / "log"
    texts = {"job": ("Type=oneshot", "true", "Together=shop\nOnce=true"), "plain": ("", "exec sleep 1000", ""),
             "web": ("", "exec sleep 1000", "Together=shop\nNeeds=job.service done"), "late": ("", "true", "Port=80")}
    for name, (kind, then, keys) in texts.items():
        (tmp_path / f"{name}.service").write_text(f"[Service]\n{kind}\nExecStart=/bin/sh -c 'echo %p >>{log}; {then}'\n[X-Fleet]\n{keys}\n")

    with Fleet(tmp_path, 1) as fleet:
        (one,) = fleet.machines

        def boot(program: Path) -> None:
            one.stop()
            one.command[0] = str(program)
            one.start()
            fleet.wait_registered(one)

        one.ok("start", str(tmp_path / "job.service"), str(tmp_path / "web.service"))
        boot(released_fleet / "faering-fleet")
        one.ok("start", str(tmp_path / "plain.service"))
        assert "does not know Port=" in one.fleet("start", str(tmp_path / "late.service")).stderr
        assert log.read_text().split() == ["job", "web", "plain"]
        one.ok("destroy", "plain")
        boot(BUILD / FLEET_PROGRAMS["faering-fleet"])
        wait_for("web runs again", lambda: log.read_text().split(), lambda words: words == ["job", "web", "plain", "web"])
