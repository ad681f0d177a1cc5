"""Earlier releases, built from git's history, and hosts and local machines that run them. The fixture `released` is all of 0.2.0, and
`released_fleet` only the fleet of that release and of the one before."""
import fcntl
import os
import shutil
import subprocess
from pathlib import Path

import pytest
from fleets import wait_for
from hosts import Host, run
from machines import Machines
from stores import BUILD, ROOT

RELEASE = "1e49889"
LAST_RELEASE = "3c89e9ec"  # 0.4.0, to which a machine must be able to fall back
FLEET_PROGRAMS = {"faering-fleet": "src/fleet/faering-fleet", "faering-unit-shim": "src/units/supervisor/embedded/shim/faering-unit-shim"}
# Where the build of each release has these two programs.
FLEET_RELEASES = {"1e49889": {**FLEET_PROGRAMS, "faering-unit-shim": "src/supervisor/embedded/shim/faering-unit-shim"},
                  "8773d4b": {**FLEET_PROGRAMS, "faering-unit-shim": "src/host/shim/faering-unit-shim"}}


def build_release(commit: str) -> Path:
    """Its build folder, which is kept."""
    source = BUILD / f"whole-{commit}"
    with (BUILD / f"whole-{commit}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another worker may be building it
        if not (source / "b/build.ninja").exists():
            source.mkdir(exist_ok=True)
            subprocess.run(["sh", "-ec", f"git -C {ROOT} archive {commit} | tar x; meson setup b -Dtests=disabled -Dwerror=false --buildtype=plain"],
                           cwd=source, check=True)
        subprocess.run(["ninja", "-j", "2", "-C", source / "b"], check=True)
    return source / "b"


def replace_programs(folder: Path, build: Path) -> None:
    for program in (path for path in (build / "src").rglob("faering*") if path.is_file() and os.access(path, os.X_OK)):
        for place in folder.glob(f"usr/**/{program.name}"):
            if place.is_file() and not place.is_symlink():
                place.unlink()
                shutil.copy(program, place)


def older_programs(folder: Path, commit: str = "2f994627") -> Path:
    """For `Machines(folder, programs=…)`: those of 0.3.0, or of another release."""
    with Machines(folder, 1) as one:
        for name in ("programs", "newer"):
            shutil.copytree(one.directory / "programs", folder / name, symlinks=True)
    replace_programs(folder / "programs", build_release(commit))
    return folder / "programs"


def upgrade_programs(machines: Machines, names: list[str] | None = None, source: str = "newer") -> None:
    """Machines with older_programs() get those of this build, or from the source "programs" the older ones again.
    The daemons are killed, since a stop would end the units."""
    newer = machines.directory.with_name(source)
    for name, machine in machines.status().items():
        if names and name not in names:
            continue
        for program in (path for path in newer.glob("usr/**/faering*") if path.is_file() and not path.is_symlink()):
            place = Path(f"/proc/{machine['pid']}/root") / program.relative_to(newer)
            place.unlink()
            shutil.copy(program, place)
        machines.sh(name, "kill -KILL $(pidof faering-containers faering-fleet)")
        wait_for("they answer again", lambda name=name: machines.run(name, "sh", "-c", "docker ps && faering fleet list-units").returncode == 0)


@pytest.fixture(scope="module", name="released")
def released_fixture() -> Path:
    return build_release(RELEASE)


def boot_build(host: Host, build: Path) -> None:
    """Installs that build on the host while it is off, and boots it."""
    if host.leader:
        host.power_off()
    run(*host.hosts.inside("meson", "install", "-C", str(build), "--no-rebuild", "--quiet", "--destdir", f"{host.disk}/root"))
    host.power_on()


def build_released_fleet(commit: str, folder: Path) -> None:
    """Its two programs, from the repository's history."""
    source = folder / "source"
    source.mkdir(parents=True)
    archive = subprocess.run(["git", "-C", str(ROOT), "archive", commit], capture_output=True, check=False)
    assert archive.returncode == 0, f"this test needs the repository's history, with commit {commit}: run git fetch --unshallow"
    subprocess.run(["tar", "-x", "-C", str(source)], input=archive.stdout, check=True)
    for command in (["meson", "setup", "-Dtests=disabled", "-Dwerror=false", "--buildtype=plain", str(folder / "build"), str(source)],
                    ["ninja", "-j", "2", "-C", str(folder / "build"), *FLEET_RELEASES[commit].values()]):
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert done.returncode == 0, (command, done.stdout[-4000:], done.stderr)


@pytest.fixture(scope="module", params=["1e49889", "8773d4b"])
def released_fleet(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with the programs of that version; they are built once for each build folder."""
    commit = request.param
    kept = BUILD / f"released-{commit}"
    if not kept.exists():
        made = tmp_path_factory.mktemp("released")
        build_released_fleet(commit, made)
        whole = BUILD / f"released-{commit}.{os.getpid()}"
        whole.mkdir()
        for name, path in FLEET_RELEASES[commit].items():
            shutil.copy2(made / "build" / path, whole / name)
        try:
            whole.rename(kept)
        except OSError:  # another process has built them meanwhile
            shutil.rmtree(whole)
    return kept
