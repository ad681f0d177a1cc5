"""Services that have both `image` and `build`. One table says where their images come from, for a deploy and for Compose."""
import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from applications import QUICK_CHECK, Application, service
from deploy_keys import Key, archive, keyed_machines, needs_sshd
from dockerd import Dockerd
from host_machines import HostMachines
from public_registry import PublicRegistry, files_layer, programs_layer
from scripted_registry import Answer, ScriptedRegistry, refusal
from stock import Docker

pytestmark = needs_sshd

PLACES = ("loaded", "served", "both", "nowhere")
# The origin of the image for each policy, if it is at each of those places. "bare" has no policy and no Dockerfile.
TABLE = {"missing": "loaded pulled loaded built", "if_not_present": "loaded pulled loaded built", "always": "loaded pulled pulled built",
         "never": "loaded built loaded built", "build": "built built built built", "bare": "loaded pulled loaded"}
CASES = {f"{policy}-{place}": origin for policy, row in TABLE.items() for place, origin in zip(PLACES, row.split())}
LOADED = [name for name in CASES if name.endswith(("loaded", "both"))]


def serve(registry: ScriptedRegistry) -> None:
    """Each repository has the tag 1, unless its name says otherwise."""
    layers = [registry.add("", layer)["digest"] for layer in (programs_layer(), files_layer({"origin": b"pulled"}))]
    registry.tags["1"] = registry.add_image(*layers)["digest"]
    before: Callable[..., Answer | None] = registry.script
    registry.script = lambda request: before(request) or (
        refusal(404, "MANIFEST_UNKNOWN", "no such image") if "loaded/" in request.path or "nowhere/" in request.path else None)


def one_service(registry: ScriptedRegistry, name: str) -> dict:
    policy = name.split("-")[0]
    source = {"build": "absent"} if policy == "bare" else {"build": ".", "pull_policy": policy}
    return service(image=f"{registry.host}/{name}:1", healthcheck=QUICK_CHECK | {"test": ["CMD", "sh", "-c", ":"]}, **source)


def dockerfile(origin: str) -> str:
    return f"FROM bb\nRUN echo {origin} >/origin\n"


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[HostMachines, PublicRegistry]]:
    with keyed_machines(tmp_path_factory.mktemp("policy")) as machines, PublicRegistry(machines.hosts["m1"].hosts) as registry:
        serve(registry)
        machines.write("m1", "/root/loaded/Dockerfile", dockerfile("loaded"))
        machines.sh("m1", "systemctl restart faering-containers; docker build /root/loaded " + " ".join(f"-t {registry.host}/{name}:1" for name in LOADED))
        yield machines, registry


def project(site: tuple[HostMachines, PublicRegistry], name: str, cases: list[str]) -> Application:
    app = Application(site[0], name, {case: one_service(site[1], case) for case in cases})
    app.write("Dockerfile", dockerfile("built"))
    return app


def origins(app: Application) -> dict[str, str]:
    return {name: app.sh(name, "cat /origin") for name in app.services}


@pytest.mark.parametrize("cases", [["missing-loaded", "missing-nowhere", "bare-served"], pytest.param(list(CASES), marks=pytest.mark.variant)],
                         ids=["few", "all"])
def test_a_deploy_goes_by_the_table(site: tuple[HostMachines, PublicRegistry], cases: list[str]) -> None:
    with project(site, "table", cases) as app:
        said = app.deploy()
        assert "absent/Dockerfile does not exist, so bare-served uses the image" in said
        assert re.search(r"The image \S+/missing-nowhere:1 could not be pulled \(.*no such image.*\), so missing-nowhere is built", said), said
        assert "Error response" not in said
        assert origins(app) == {name: CASES[name] for name in cases}
        assert f"{len(cases)} services, unchanged" in app.deploy()


@pytest.mark.full
def test_compose_goes_by_the_table(tmp_path: Path) -> None:
    with Dockerd(tmp_path) as dockerd, ScriptedRegistry(dockerd) as registry:
        serve(registry)
        docker = Docker(dockerd, tmp_path)
        services = {name: one_service(registry, name) | {"network_mode": "none"} for name in CASES}
        docker.write({"loaded/Dockerfile": dockerfile("loaded"), "table/Dockerfile": dockerfile("built"),
                      "table/compose.yaml": json.dumps({"services": services})})
        docker("build", "loaded", *(f"--tag={registry.host}/{name}:1" for name in LOADED))
        docker("compose", "--project-directory", "table", "up", "-d")
        try:
            assert {name: docker("exec", f"table-{name}-1", "cat", "/origin") for name in CASES} == CASES
        finally:
            docker("compose", "--project-directory", "table", "down")


@pytest.mark.variant
def test_an_image_that_a_deploy_has_built_hides_no_change(site: tuple[HostMachines, PublicRegistry]) -> None:
    with project(site, "shop", ["never-nowhere", "missing-served"]) as app, project(site, "staging", ["never-nowhere"]) as staging:
        app.deploy()
        app.write("Dockerfile", dockerfile("changed"))
        app.deploy()
        staging.deploy()
        assert (origins(app), origins(staging)) == ({"never-nowhere": "changed", "missing-served": "pulled"}, {"never-nowhere": "built"})
        app.deploy("--no-cache", "--only", "missing-served")
        assert origins(app)["missing-served"] == "changed"
        app.deploy("--pull", "--only", "missing-served")
        assert origins(app)["missing-served"] == "pulled"


def named(site: tuple[HostMachines, PublicRegistry], name: str, image: str, **source: str) -> Application:
    """Its only service is "web". What it builds has the application's name as its origin."""
    app = Application(site[0], name, {"web": service(image=image, healthcheck=QUICK_CHECK | {"test": ["CMD", "sh", "-c", ":"]}, **source)})
    app.write("Dockerfile", dockerfile(name))
    return app


def test_a_dockerfile_in_small_letters_is_built(site: tuple[HostMachines, PublicRegistry]) -> None:
    with named(site, "small", f"{site[1].host}/small:1", build="app") as app:
        app.write("app/dockerfile", dockerfile("built"))
        assert "does not exist" not in app.deploy()
        assert origins(app) == {"web": "built"}


@pytest.mark.variant
def test_an_image_with_a_digest_is_pulled_beside_a_build(site: tuple[HostMachines, PublicRegistry]) -> None:
    with named(site, "pinned", f"{site[1].host}/pinned@{site[1].tags['1']}", build=".", pull_policy="missing") as app:
        app.deploy()
        assert origins(app) == {"web": "pulled"} and "1 service, unchanged" in app.deploy("--no-cache")


def test_a_push_that_lacks_the_dockerfile_takes_no_image_in_place_of_the_build(site: tuple[HostMachines, PublicRegistry]) -> None:
    with named(site, "lacking", f"{site[1].host}/lacking:1", build=".") as app:
        app.deploy()
        key = Key(site[0], "lacker")
        key.allow(app.name)
        done = key.run("deploy lacking", archive({"compose.yaml": json.dumps(app.file)}))
        assert done.returncode == 1 and "web has been built so far" in done.stderr and origins(app) == {"web": "lacking"}, done
        del app.services["web"]["build"]
        for _ in range(2):  # the second time, it is no longer a built service
            key.ok("deploy lacking", archive({"compose.yaml": json.dumps(app.file)}))
            app.services["web"]["build"] = "."
        assert origins(app) == {"web": "pulled"}


@pytest.mark.parametrize("policy", ["missing", pytest.param("always", marks=pytest.mark.variant)])
def test_a_silent_registry_hands_out_no_build_of_another_application(site: tuple[HostMachines, PublicRegistry], policy: str) -> None:
    image = f"127.0.0.1:1/{policy}"  # nothing listens there
    with named(site, "trial", image, build=".") as trial, named(site, "live", image, build=".", pull_policy=policy) as live:
        if policy == "always":  # the name was a person's before the build took it
            site[0].sh("m1", f"docker tag bb {image}")
        trial.deploy()
        assert f"The image {image} could not be pulled (its registry does not answer), so web is built" in live.deploy()
        assert origins(live) == {"web": "live"}


@pytest.mark.variant
def test_a_build_replaces_a_shared_image_but_not_one_that_a_person_has_tagged(site: tuple[HostMachines, PublicRegistry]) -> None:
    image = "127.0.0.1:1/shared"
    with named(site, "maker", image, build=".") as maker, named(site, "taker", image) as taker:
        maker.deploy()
        site[0].sh("m1", f"docker tag {image} {image}:approved")
        taker.deploy()
        taker.services["approved"] = taker.services["web"] | {"image": f"{image}:approved"}
        for model in taker.services.values():
            model.update(build=".", pull_policy="missing")
        assert "came from no registry" not in taker.deploy()
        assert origins(taker) == {"web": "taker", "approved": "maker"}
        assert "2 services, unchanged" in taker.deploy()


@pytest.mark.variant
def test_the_plan_names_the_application_that_has_built_a_named_image(site: tuple[HostMachines, PublicRegistry]) -> None:
    image = f"{site[1].host}/taken:1"
    warning = f"warning: the image {image} was built by the application test, and came from no registry"
    with named(site, "test", image, build=".") as test, named(site, "real", image) as real:
        assert "came from no registry" not in test.deploy()
        assert warning in real.deploy("--dry-run")
        assert warning in real.deploy()
        assert origins(real) == {"web": "test"}
        assert "1 service, unchanged" in real.deploy()
        assert "came from no registry" not in real.deploy("--pull")
        assert origins(real) == {"web": "pulled"}


def test_a_build_of_a_key_takes_no_name(site: tuple[HostMachines, PublicRegistry]) -> None:
    image = f"{site[1].host}/guarded:1"
    with named(site, "keyed", image) as app:
        app.deploy()
        before = site[0].sh("m1", f"docker inspect -f '{{{{.Id}}}}' {image}")
        key = Key(site[0], "namer")
        key.allow(app.name, "--image", "bb", "--image", image.removesuffix(":1"))
        app.services["web"]["build"] = {"context": ".", "tags": [f"{image}-more"]}
        key.ok("deploy keyed", archive({"compose.yaml": json.dumps(app.file), "Dockerfile": dockerfile("built")}))
        assert origins(app) == {"web": "built"}
        assert site[0].sh("m1", f"docker inspect -f '{{{{.Id}}}}' {image}") == before
        assert "1-more" not in site[0].sh("m1", "docker images")


@pytest.mark.variant
def test_a_key_gets_no_image_of_others_this_way(site: tuple[HostMachines, PublicRegistry]) -> None:
    with project(site, "pushed", ["build-nowhere"]) as app:
        app.deploy()
        key = Key(site[0], "ci")
        key.allow(app.name, "--image", "bb")
        app.services.update({name: one_service(site[1], name) for name in ("missing-loaded", "always-served")})
        key.ok("deploy pushed", archive({"compose.yaml": json.dumps(app.file), "Dockerfile": dockerfile("built")}))
        assert origins(app) == {"build-nowhere": "built", "missing-loaded": "built", "always-served": "pulled"}
