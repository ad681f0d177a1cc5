"""Whoever pins an image keeps it: only a new image needs the registry, and what is kept fills no disk."""
import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, prepare, service
from host_machines import HostMachines, form_cluster
from hosts import Hosts, needs_hosts, run, wait_until
from public_registry import OTHER_ARCHITECTURE, PublicRegistry
from quick_repositories import repository_script
from released_build import LAST_RELEASE, build_release
from scripted_registry import ARCHITECTURE
from stores import BUILD

pytestmark = needs_hosts

IMAGES = "/var/lib/faering/containers/images"
MIB = 1 << 20
OTHER_UNAME = """#define _GNU_SOURCE
#include <string.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>
int uname(struct utsname *names) {
    int r = syscall(SYS_uname, names);
    strcpy(names->machine, strcmp(names->machine, "x86_64") ? "x86_64" : "aarch64");
    return r;
}"""


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory) -> Iterator[HostMachines]:
    folder = tmp_path_factory.mktemp("pinned")
    (folder / "offsite").mkdir()
    with Hosts(folder, 3, binds={"/mnt/offsite": folder / "offsite"}) as hosts:
        yield prepare(form_cluster(hosts))


@pytest.fixture(name="registry")
def registry_fixture(three: HostMachines) -> Iterator[PublicRegistry]:
    with PublicRegistry(three.hosts["m1"].hosts) as registry:
        yield registry


def on(*machines: str) -> dict:
    return {"x-faering": {"machines": list(machines)}}


def status(machines: HostMachines) -> dict:
    return json.loads(machines.sh("m1", "faering status --json"))


def tags(app: Application, machine: str) -> set[str]:
    return {tag for tag in app.machines.sh(machine, "docker images --format '{{.Repository}}:{{.Tag}}'").split() if f"app:{app.name}." in tag}


def holders(app: Application) -> list[set[str]]:
    return [set(image["holders"]) for image in status(app.machines)["pinnedImages"] if image["application"] == app.name]


def lose_images(app: Application) -> None:
    def are_gone() -> bool:
        for name in (name for name, host in app.machines.hosts.items() if host.leader):
            app.machines.sh(name, f"docker container prune -f; for tag in {' '.join(tags(app, name))}; do docker rmi $tag; done")
        return holders(app) == [set()]
    wait_until("no machine has the image", are_gone, 60)


@contextlib.contextmanager
def small_disks(machines: HostMachines, *names: str) -> Iterator[None]:
    """Their reserve is 50 MiB."""
    for name in names:
        machines.sh(name, f"systemctl stop faering-containers; mount -t tmpfs -o size=200M small {IMAGES}; systemctl start faering-containers")
    prepare(machines)
    try:
        yield
    finally:
        for name in names:
            machines.sh(name, f"systemctl stop faering-containers; umount -l {IMAGES}; systemctl start faering-containers")
        prepare(machines)
        wait_until("fleet has seen that the disks have room", lambda: not any(one.get("diskFull") for one in status(machines)["machines"]))


def set_off_site(machines: HostMachines, name: str) -> None:
    machines.write("m1", "/root/offsite.env", f"RESTIC_REPOSITORY=/mnt/offsite/{name}\nRESTIC_PASSWORD=for a test\n")
    machines.sh("m1", repository_script(f"/mnt/offsite/{name}", "for a test"))
    machines.sh("m1", "echo also for a test | faering offsite set /root/offsite.env --passphrase-file /dev/stdin")


def leave_free(machines: HostMachines, name: str, mebibytes: int) -> None:
    machines.sh(name, f"cd {IMAGES}; rm -f ballast; fallocate -l $(($(df -m --output=avail . | tail -n 1) - {mebibytes}))M ballast")


@pytest.mark.full
def test_what_the_last_release_has_pinned_is_kept_after_an_upgrade_and_runs_after_a_fall_back(tmp_path: Path) -> None:
    """It comes first, because a process can have only one set of hosts at a time."""
    def install(build: Path, *numbers: int) -> None:
        for host in (hosts[number - 1] for number in numbers):
            run(*hosts.inside("meson", "install", "-C", str(build), "--no-rebuild", "--quiet", "--destdir", f"{host.disk}/root"))
            if host.leader:
                host.sh("systemctl daemon-reload; systemctl restart faering-containers faering-fleet")

    with Hosts(tmp_path, 3) as hosts, PublicRegistry(hosts) as registry:
        install(build_release(LAST_RELEASE), 1, 2, 3)
        machines = prepare(form_cluster(hosts))
        app = Application(machines, "old", {"web": service(image=registry.publish("old"), **on("m1"))})
        app.deploy()
        starts = app.starts()
        registry.publish("old", "second")
        install(BUILD, 2, 3)
        wait_until("both fetch it from the older engine", lambda: tags(app, "m2") and tags(app, "m3"), 60)
        assert status(machines)["images"] == []
        install(BUILD, 1)
        prepare(machines)
        app.deploy()
        assert app.starts() == starts
        machines.sh("m1", "faering app env set new WORD=stored")
        new = Application(machines, "new", {"web": service(env_file=".env", volumes=["rows:/rows"], **{"x-faering": {"several_writers": True}})},
                          volumes={"rows": {}})
        new.deploy()

        install(build_release(LAST_RELEASE), 1, 2, 3)
        prepare(machines)
        app.services["web"].update(on("m2"))
        app.deploy()
        assert (app.home(), app.sh("web", "cat /edition")) == ("m2", "first")
        new.app("restart")
        assert new.sh("web", "echo $WORD") == "stored"
        wait_until("all is right", lambda: status(machines)["ok"])


def test_machines_give_each_other_an_image_with_a_list_of_platforms(three: HostMachines, registry: PublicRegistry) -> None:
    name = registry.publish("plain")
    three.sh("m1", f"docker pull {name}; systemctl restart faering-containers")
    prepare(three)
    registry.is_limited = True
    registry.requests.clear()
    assert three.sh("m2", f"docker run --rm {registry.host}/plain@{registry.tags['plain']} cat /architecture").strip() == ARCHITECTURE
    assert registry.requests == []
    assert three.sh("m3", f"docker run --rm {name} cat /edition").strip() == "first"


def test_only_a_new_image_needs_the_registry(three: HostMachines, registry: PublicRegistry) -> None:
    with Application(three, "blog", {"web": service(image=registry.publish("blog"), **on("m1"))}) as app:
        app.deploy()
        (spare,) = [name for name in three.names if not tags(app, name)]
        registry.publish("blog", "second")
        app.app("update", "--yes")
        wait_until("both versions are on two machines", lambda: [len(names) for names in holders(app)] == [2, 2])
        registry.is_limited = True
        registry.requests.clear()

        three.sh("m1", f"docker image prune -af; docker rmi {app.services['web']['image']}")  # its digest goes with that name
        app.app("restart")
        app.services["web"].update(on(spare))
        app.deploy()
        assert (app.home(), app.sh("web", "cat /edition")) == (spare, "second")
        (earlier,) = [image["tag"] for image in status(three)["pinnedImages"] if not image["services"]]
        three.sh("m1", f"docker rmi {earlier}")
        wait_until("the copy is made up for", lambda: sum(earlier in tags(app, name) for name in three.names) >= 2)
        app.app("rollback", "1", "--yes")
        assert app.sh("web", "cat /edition") == "first" and registry.requests == []
    wait_until("the images go with the application",
               lambda: all("/blog" not in three.sh(name, "docker images") and not tags(app, name) for name in three.names))


def test_the_current_images_come_back_from_off_site(three: HostMachines, registry: PublicRegistry) -> None:
    with Application(three, "wiki", {"web": service(image=registry.publish("wiki"), **on("m3"))}) as app:
        app.deploy()
        registry.publish("wiki", "second")
        set_off_site(three, "wiki")
        three.sh("m1", "faering offsite run")
        three.sh("m1", "faering offsite off --yes")
        app.app("stop")
        lose_images(app)
        assert any(problem["kind"] == "image" and "faering offsite restore" in problem["next"] for problem in status(three)["problems"])
        assert "Restored 1 image." in three.sh("m1", "faering offsite restore --env-file /root/offsite.env")
        app.app("start")
        assert app.sh("web", "cat /edition") == "first"
        wait_until("all is right", lambda: status(three)["ok"])
        registry.tags.clear()
        with Application(three, "preview", app.services) as preview:
            assert preview.try_deploy("--pull").returncode == 1
            assert "the cluster has kept for that name" in preview.deploy()
            assert preview.sh("web", "cat /edition") == "first"


def test_an_archive_that_does_not_fit_leaves_out_only_the_images_of_registries(three: HostMachines, registry: PublicRegistry) -> None:
    image = registry.publish("bulky", files={"noise": os.urandom(20 * MIB)}, architectures=(ARCHITECTURE,))
    services = {"web": service(image=image, **on("m1")), "loaded": service(**on("m3"))}
    work, idle = "/var/lib/faering/offsite", "/run/systemd/system/faering-offsite.service.d"
    with small_disks(three, "m3"), Application(three, "bulky", services) as app, contextlib.ExitStack() as stack:
        earlier = stack.enter_context(Application(three, "earlier", {"web": service(image=registry.publish("earlier"), **on("m3"))}))
        earlier.deploy()
        three.sh("m3", f"mkdir -p {work} {IMAGES}/offsite; mount --bind {IMAGES}/offsite {work}")
        stack.callback(three.sh, "m3", f"umount -l {work}")
        for name in ("m1", "m2"):
            three.write(name, f"{idle}/idle.conf", "[Service]\nType=simple\nExecStart=\nExecStart=sleep infinity\n")
            three.sh(name, "systemctl daemon-reload")
            stack.callback(three.sh, name, f"rm -r {idle}; systemctl daemon-reload")
        stack.callback(three.sh, "m1", "faering offsite off --yes")
        set_off_site(three, "bulky")
        three.sh("m1", "faering offsite run")
        leave_free(three, "m3", 105)  # enough to fetch the image for the archive, but not for a spare copy
        app.deploy()
        before = tags(app, "m3")
        done = three.run("m1", "faering", "offsite", "run")
        assert done.returncode == 1 and "those of registries are left out" in done.stdout + done.stderr, done
        assert {"images", "backup"} <= {row["kind"] for row in json.loads(three.sh("m1", "faering offsite list --json"))}
        assert tags(app, "m3") == before and len(before) == 1
        wait_until("its room is free again", lambda: int(three.sh("m3", f"df -m --output=avail {IMAGES}").split()[1]) >= 90)

        earlier.app("stop")
        registry.publish("earlier", "second")
        lose_images(earlier)
        assert "Restored 1 image." in three.sh("m1", "faering offsite restore --env-file /root/offsite.env")
        earlier.app("start")
        assert earlier.sh("web", "cat /edition") == "first"


def test_a_copy_that_does_not_fit_is_reported_and_made_once_there_is_room(three: HostMachines, registry: PublicRegistry) -> None:
    image = registry.publish("large", files={"zeros": bytes(40 * MIB)})  # its archive does not tell its size
    with small_disks(three, "m2", "m3"), Application(three, "large", {"web": service(image=image, **on("m1"))}) as app:
        for name in ("m2", "m3"):
            leave_free(three, name, 100)
        assert "warning: only m1 has the image" in app.deploy()
        wait_until("the status says why", lambda: any("fails to take a copy" in one["text"] and "no room" in one["text"] for one in status(three)["problems"]))
        assert "would have to come from its registry" in three.run("m1", "faering", "fleet", "whatif", "node-loss", "m1").stdout
        wait_until("nothing of it stays", lambda: int(three.sh("m2", f"df -m --output=avail {IMAGES}").split()[1]) >= 99)
        three.sh("m2", f"rm {IMAGES}/ballast")
        wait_until("m2 has taken it", lambda: holders(app) == [{"m1", "m2"}], 60)


def test_a_full_machine_gives_up_the_earlier_images_that_can_be_had_again(three: HostMachines, registry: PublicRegistry) -> None:
    with small_disks(three, *three.names), Application(three, "news", {}) as app:
        editions = []
        for edition in ("first", "second", "third"):
            app.services["web"] = service(image=registry.publish("news", edition), **on("m1"))
            app.deploy("--pull")
            editions += tags(app, "m1") - set(editions)
        leave_free(three, "m1", 60)
        wait_until("the others have taken over", lambda: tags(app, "m1") == {editions[2]} and tags(app, "m2") & tags(app, "m3") >= set(editions[:2]), 60)
        for name in ("m2", "m3"):
            leave_free(three, name, 20)
        wait_until("the oldest is gone", lambda: any("earlier version whose image" in note for note in status(three)["notes"]), 60)
        assert tags(app, "m2") | tags(app, "m3") == set(editions[1:])
        registry.is_limited = True
        app.app("rollback", "--yes")
        assert app.sh("web", "cat /edition") == "second"


@pytest.mark.parametrize("fault, reason", [("torn", "the rows are torn"), ("deleted", "not found"),
                                           ("tied", "machine")])
def test_a_recovery_whose_service_cannot_start_exits_with_1(three: HostMachines, registry: PublicRegistry, fault: str, reason: str) -> None:
    db = service("test ! -e /rows/torn || { echo the rows are torn; exit 3; }", image=registry.publish(fault), volumes=["rows:/rows"],
                 **(on("m3") if fault == "tied" else on("m2", "m3")))
    with Application(three, fault, {"db": db}, volumes={"rows": {}}) as app:
        app.deploy()
        app.sh("db", f": >/rows/{fault}")
        three.sh("m1", f"faering volume copy {fault}_rows")
        home = app.home()
        three.ok("down", home, "--plug")
        wait_until("the home is away", lambda: "faering volume recover" in three.run("m1", "faering", "status").stdout, 60)
        if fault == "deleted":
            registry.publish(fault, "second")
            lose_images(app)
        done = three.run("m1", "faering", "volume", "recover", f"{fault}_rows", "--yes")
        three.up(home)
        wait_until("it is back", lambda: three.run("m1", "fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3, 60)
        assert done.returncode == 1 and "Recovered volume" in done.stdout and reason in done.stderr.partition("cannot start")[2], done


def test_each_architecture_keeps_its_image_and_the_status_says_where_one_is_missing(three: HostMachines, registry: PublicRegistry) -> None:
    """From here on, the daemons of m2 and m3 take their machines for those of the other architecture."""
    for name in ("m2", "m3"):
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-", "-o", three.hosts[name].path("/usr/lib/other-uname.so")],
                       input=OTHER_UNAME, text=True, check=True)
        for daemon in ("containers", "fleet"):
            three.write(name, f"/etc/systemd/system/faering-{daemon}.service.d/other.conf", "[Service]\nEnvironment=LD_PRELOAD=/usr/lib/other-uname.so\n")
        three.sh(name, "systemctl daemon-reload; systemctl restart faering-containers faering-fleet")
    prepare(three)
    services = {"both": service(image=registry.publish("both"), **on("m1")), "loaded": service(**on("m1")),
                "single": service(image=registry.publish("single", architectures=(ARCHITECTURE,)), **on("m1"))}
    with Application(three, "mixed", services) as app:
        app.deploy()
        wait_until("each image is on several machines", lambda: sorted(map(len, holders(app))) in ([2, 3], [3, 3]), 60)
        notes = sorted(note for note in status(three)["notes"] if "could not go" in note)
        assert [note.split(".")[0] for note in notes] == [f"{name} of mixed could not go to m2, m3" for name in ("loaded", "single")]
        registry.is_limited = True
        services["both"].update(on("m3"))
        app.deploy()
        assert app.sh("both", "cat /architecture") == OTHER_ARCHITECTURE
        wait_until("no image is a problem", lambda: all(problem["kind"] != "image" for problem in status(three)["problems"]))
