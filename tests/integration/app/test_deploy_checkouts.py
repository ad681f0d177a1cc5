"""One project, deployed in turn from a checkout on Linux and from a source without owners: a deploy key, or the script on a Mac.
src/app/draft/test-owners.c has the rules for owners."""
import base64
import itertools
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, service
from computers import Desk, desk, needs_desk
from deploy_keys import Key
from host_machines import HostMachines
from hosts import wait_until
from released_build import LAST_RELEASE, boot_build, build_release
from stores import BUILD

pytestmark = needs_desk

FILL = "umask 002; mkdir -p data/sub conf; for f in data/file data/sub/run conf/page conf/key token settings; do echo a >$f; done; chmod 600 conf/key token"
LARGE = "; head -c 4000000 /dev/zero | tee data/large >conf/large"
USE = "cat /run/secrets/token /conf/key; touch /data/new /data/file /data/sub/new /missing/new"
SOURCES = "umask 002; chmod 775 .; mkdir -p src/sub; cd src; for f in page run key shared $(seq -f %0120g 1); do echo a >$f; done; " \
          "chmod +x run; chmod 600 key; chmod 666 shared; ln -f page twin; ln -sf page link; seq 100000 >sub/long; cd .."
BUILT = "/src/sub /src/page /src/twin /src/run /src/key /src/shared"
KEEPS = "keeps the file modes of its earlier builds"
NUMBERS = itertools.count(1)
VARIANT = pytest.mark.variant

# Changes the project by a shell script, and deploys a copy of it that has the umask 022 and other owners. Returns all that was printed.
Elsewhere = Callable[..., str]


@pytest.fixture(scope="module", name="office")
def office_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Desk]:
    with desk(tmp_path_factory.mktemp("checkouts")) as office:
        yield office


@pytest.fixture(name="one")
def one_fixture(office: Desk) -> HostMachines:
    return office.machines


def copy_project(app: Application, script: str) -> str:
    """Returns the folder of m1 that has the copy."""
    copy = f"/srv/elsewhere/{app.name}"
    app.command()  # writes the Compose file
    app.machines.sh("m1", f"cd {app.folder}; umask 002; {script}; rm -rf {copy}; mkdir -p {copy}; cp -a . {copy}; chown -R 501:20 {copy}; "
                          f"find {copy} ! -type l ! -perm -o+w -exec chmod g-w {{}} +")
    return copy


def pack_project(app: Application, script: str) -> str:
    return app.machines.sh("m1", f"tar -C {copy_project(app, script)} -cz . | base64")


def by_key(app: Application, script: str = "true") -> str:
    key = Key(app.machines, "ci")
    key.allow(app.name, "--image", "bb")
    said = key.ok(f"deploy {app.name}", base64.b64decode(pack_project(app, script)))
    key.disallow(app.name)
    return said


def by_script(office: Desk) -> Elsewhere:
    def deploy(app: Application, script: str = "true", options: str = "") -> str:
        return office.user("mac").ok(f"rm -rf {app.name} && mkdir {app.name} && cd {app.name} && /usr/bin/base64 -d | tar -xzpf - && "
                                     f"faering deploy --yes {options}", pack_project(app, script))
    return deploy


@pytest.fixture(name="on_mac")
def on_mac_fixture(office: Desk) -> Elsewhere:
    return by_script(office)


@pytest.fixture(name="elsewhere")
def elsewhere_fixture(request: pytest.FixtureRequest, on_mac: Elsewhere) -> Elsewhere:
    return by_key if request.param == "key" else on_mac


def fill(size: str) -> str:
    return FILL + (LARGE if size == "large" else "")


def new_name(name: str) -> str:
    """An application's volumes outlast it, so no two tests may share a name."""
    return f"{name}-{next(NUMBERS)}"


def shop(machines: HostMachines, name: str, size: str) -> Application:
    """User 1000 has deployed it from Linux with the umask 002."""
    web = service(user="1000", volumes=["./data:/data", "./conf:/conf:ro"], secrets=["token"], configs=["settings"], healthcheck=QUICK_CHECK)
    app = Application(machines, new_name(name), {"web": web}, secrets={"token": {"file": "token"}}, configs={"settings": {"file": "settings"}})
    on_linux(app, f"{fill(size)}; chown -R 1000:1000 .")
    return app


def on_linux(app: Application, script: str = "true", *options: str) -> str:
    # pylint: disable=keyword-arg-before-vararg
    app.machines.sh("m1", f"mkdir -p {app.folder}; cd {app.folder}; {script}")
    return app.deploy(*options)


def rights(app: Application, paths: str) -> list[str]:
    return app.sh("web", f"stat -c %u:%g:%a {paths}").split()


@pytest.mark.parametrize(("elsewhere", "size"), [("key", "small"), ("key", "large"), ("script", "small"), pytest.param("script", "large", marks=VARIANT)],
                         indirect=["elsewhere"])
def test_the_same_files_are_unchanged_in_both_directions(one: HostMachines, elsewhere: Elsewhere, size: str) -> None:
    with shop(one, "same", size) as app:
        starts = app.starts()
        assert "unchanged" in elsewhere(app) and "unchanged" in on_linux(app) and app.starts() == starts

        elsewhere(app, "echo b | tee token conf/key data/file >data/sub/new; chown 1000:1000 data/sub/new")
        assert app.sh("web", "cat /run/secrets/token /conf/key /data/file; touch /data/sub/new /data/own").split() == ["b"] * 3
        assert rights(app, "/run/secrets/token /conf/key /data/file /data/sub/new") == ["1000:1000:600"] * 2 + ["1000:1000:664", "1000:1000:644"]
        starts = app.starts()
        assert "unchanged" in on_linux(app) and "unchanged" in elsewhere(app) and app.starts() == starts

        on_linux(app, "chown -R 33 data")
        assert rights(app, "/data /data/file") == ["33:1000:775", "33:1000:664"]
        elsewhere(app, "echo c >data/file")
        assert "unchanged" in on_linux(app) and rights(app, "/data/file") == ["33:1000:664"]


@pytest.mark.parametrize("size", ["small", "large"])
@pytest.mark.parametrize("elsewhere", ["key", pytest.param("script", marks=VARIANT)], indirect=True)
def test_a_real_change_of_mode_counts(one: HostMachines, elsewhere: Elsewhere, size: str) -> None:
    with shop(one, "mode", size) as app:
        elsewhere(app, "chmod +x data/sub/run conf/page")
        assert rights(app, "/data/sub/run /conf/page") == ["1000:1000:775", f"{'1000:1000' if size == 'large' else '0:0'}:755"]
        elsewhere(app, "chmod 600 conf/page")
        assert rights(app, "/conf/page")[0].endswith(":600")
        assert "unchanged" in on_linux(app)


@pytest.mark.parametrize("elsewhere", ["key", pytest.param("script", marks=VARIANT)], indirect=True)
def test_a_checkout_says_which_owners_it_has_not_brought(one: HostMachines, elsewhere: Elsewhere) -> None:
    with shop(one, "said", "small") as app:
        on_linux(app, "chown -R 33 data")
        elsewhere(app, "echo b >token")
        said = on_linux(app, "chown -R 1000 data")
        assert "unchanged" in said and "If it needs yours, add --recreate" in said, said
        on_linux(app, "true", "--recreate")
        assert rights(app, "/data") == ["1000:1000:775"]


# ---- what only the script does ----


def built(machines: HostMachines, name: str, dockerfile: str, **keys: object) -> Application:
    web = service(build=".", healthcheck=QUICK_CHECK, **keys)
    del web["image"]
    app = Application(machines, new_name(name), {"web": web}, secrets={"token": {"file": "token"}} if "secrets" in keys else {})
    app.write("Dockerfile", f"FROM bb\n{dockerfile}\n")
    return app


def of_node(machines: HostMachines) -> Application:
    """Its image has a user, and names that only by its name."""
    return built(machines, "node", "RUN mkdir -p /etc; echo node:x:70:71::/:/bin/sh >/etc/passwd\nUSER node",
                 volumes=["./data:/data", "./conf:/conf:ro", "./missing:/missing"], secrets=["token"])


@pytest.mark.parametrize("size", ["small", pytest.param("large", marks=VARIANT)])
def test_the_user_of_the_image_gets_new_folders_and_private_files(one: HostMachines, on_mac: Elsewhere, size: str) -> None:
    with of_node(one) as app:
        on_mac(app, f"{fill(size)}; chmod 750 data")
        app.sh("web", USE)
        assert rights(app, "/data /missing") == ["70:71:750", "70:71:755"]
        assert one.sh("m1", f"docker ps -aq -f label=faering.application={app.name}").count("\n") == 1
        assert "unchanged" in on_mac(app)
        said = on_linux(app, "chown -R 1000:1000 .")
        assert "unchanged" in said and "--recreate" not in said, said


@VARIANT
@pytest.mark.parametrize("size", ["small", "large"])
def test_later_deploys_leave_the_user_its_files(one: HostMachines, on_mac: Elsewhere, size: str) -> None:
    with of_node(one) as app:
        on_mac(app, fill(size), "--dry-run")
        on_mac(app)
        assert "unchanged" in on_mac(app, "true", "--dry-run")
        on_mac(app, "chmod 777 data")
        assert rights(app, "/data") == ["70:71:777"]
        on_linux(app, "echo b >token; chown -R 1000:1000 .")
        app.sh("web", "cat /run/secrets/token; touch /data/file")
        assert "unchanged" in on_linux(app) and "unchanged" in on_mac(app)

        app.services["web"]["user"] = "5:5"
        assert "now runs as user 5" in on_mac(app)
        assert app.sh("web", "cat /run/secrets/token; stat -c %u /data").split() == ["b", "70"]


@VARIANT
def test_the_plan_warns_of_a_user_whose_number_is_unknown(one: HostMachines, on_mac: Elsewhere) -> None:
    linked = "RUN mkdir -p /etc; echo node:x:70:71::/:/bin/sh >/etc/users; ln -sf users /etc/passwd\nUSER node"
    with built(one, "unknown", linked, volumes=["./data:/data"]) as app:
        assert "the number of the user of web is not in a plain /etc/passwd" in on_mac(app, FILL)
        assert rights(app, "/data") == ["0:0:755"]
        app.services["web"]["user"] = "70:71"
        said = on_mac(app)
        assert "plain /etc/passwd" not in said and "now runs as user 70" in said, said


@VARIANT
def test_a_shared_folder_belongs_to_the_first_user_that_writes(one: HostMachines, on_mac: Elsewhere) -> None:
    services = {"a": service(volumes=["./data/sub:/sub"], healthcheck=QUICK_CHECK),
                "b": service(user="70", volumes=["./data:/data"], depends_on=["a"], healthcheck=QUICK_CHECK),
                "c": service(user="71:71", volumes=["./data:/data"], depends_on=["a"], healthcheck=QUICK_CHECK)}
    with Application(one, "shared", services) as app:
        assert "c runs as user 71, and shares" in on_mac(app, FILL)
        app.sh("b", "touch /data/of-b /data/sub/run")
        on_mac(app, "chmod -R a+rwX data")
        app.sh("c", "touch /data/of-c /data/sub/run")
        assert "unchanged" in on_mac(app)


@VARIANT
def test_a_chown_on_linux_reaches_the_secret_of_a_root_service(one: HostMachines, on_mac: Elsewhere) -> None:
    with Application(one, "root", {"web": service(secrets=["token"], healthcheck=QUICK_CHECK)}, secrets={"token": {"file": "token"}}) as app:
        on_mac(app, FILL)
        assert "unchanged" in on_linux(app, "chown -R 1000:1000 .")
        on_linux(app, "chown 33 token")
        assert rights(app, "/run/secrets/token") == ["33:1000:600"]


# ---- the modes in a build ----


def modes(app: Application) -> str:
    return " ".join(app.sh("web", f"stat -c %a {BUILT}").split())


def in_second_checkout(app: Application, script: str = "true", options: str = "") -> str:
    """As Elsewhere, but with the real program on m1."""
    return app.machines.sh("m1", f"cd {copy_project(app, script)}; faering deploy --yes {options} 2>&1")


@pytest.mark.parametrize("way", ["script", pytest.param("program", marks=VARIANT)])
def test_a_build_is_unchanged_by_the_umask_of_a_checkout(one: HostMachines, on_mac: Elsewhere, way: str) -> None:
    other = on_mac if way == "script" else in_second_checkout
    with built(one, "umask", "COPY src /src") as app:
        assert KEEPS not in on_linux(app, SOURCES)
        starts = app.starts()
        said = other(app)
        assert "unchanged" in said and f"{KEEPS} (664 and 775)" in said and app.starts() == starts, said

        other(app, "chmod +x src/page; chmod 640 src/run")
        assert modes(app) == "775 775 775 640 600 666"
        said = on_linux(app)
        assert "unchanged" in said and KEEPS not in said, said

        assert KEEPS not in other(app, "true", "--no-cache")
        assert modes(app) == "755 755 755 640 600 666"
        said = on_linux(app)
        assert "unchanged" in said and f"{KEEPS} (644 and 755)" in said, said


@VARIANT
def test_the_same_checkout_and_a_push_build_with_their_own_modes(one: HostMachines) -> None:
    with built(one, "own", "COPY src /src") as app:
        on_linux(app, SOURCES)
        on_linux(app, "chmod g-w src/page")
        assert modes(app) == "775 644 644 775 600 666"
        assert KEEPS not in by_key(app) and modes(app).startswith("755 644 644 755")
        assert KEEPS not in on_linux(app) and modes(app) == "775 644 644 775 600 666"
        assert KEEPS not in on_linux(app, "chmod -R g-w .") and modes(app) == "755 644 644 755 600 646"


@VARIANT
def test_a_private_top_folder_says_nothing_of_the_umask(one: HostMachines) -> None:
    with built(one, "private", "COPY src /src") as app:
        on_linux(app, f"{SOURCES}; chmod 700 .")
        said = one.sh("m1", f"mkdir -p /srv/second; cp -a {app.folder} /srv/second; cd /srv/second/{app.name}; chmod 775 .; faering deploy --yes 2>&1")
        assert "unchanged" in said and KEEPS not in said, said


# ---- the last release ----


def switch_to(build: Path, *apps: Application) -> None:
    machines = apps[0].machines
    boot_build(machines.hosts["m1"], build)
    for app in apps:
        wait_until("it runs", lambda name=app.name: machines.run("m1", "faering", "app", "exec", name, "web", "--", "true").returncode == 0)


@pytest.mark.full
def test_projects_of_the_last_release_are_unchanged_and_survive_a_fall_back(tmp_path: Path) -> None:
    released = build_release(LAST_RELEASE)
    with desk(tmp_path) as office:
        one, on_mac = office.machines, by_script(office)
        node, noted = of_node(one), built(one, "noted", "COPY src /src")
        on_mac(node, fill("large"))
        on_linux(noted, SOURCES)
        on_mac(noted, "echo b >src/run")

        switch_to(released, node, noted)
        node.app("restart")
        node.sh("web", USE)
        assert "unchanged" in on_linux(noted)
        files, image = shop(one, "files", "large"), built(one, "image", "COPY src /src")
        on_linux(image, SOURCES)

        switch_to(BUILD, files, image)
        for app in (files, image):
            starts = app.starts()
            assert "unchanged" in on_linux(app) and "unchanged" in on_mac(app) and app.starts() == starts
        assert KEEPS not in on_mac(image, "echo b >src/run") and modes(image) == "755 644 644 755 600 666"
        assert "unchanged" in on_linux(image)
