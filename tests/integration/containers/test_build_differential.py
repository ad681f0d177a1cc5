"""Generated Dockerfiles give the image that Debian 13's dockerd gives, through buildx and through the classic route.

.ci/run compares some with dockerd's recorded answers, and ./check full with dockerd itself, which also shows what differs.
After a change to the generator, the second test records them again if FAERING_RECORD=1 is set.
"""
import hashlib
import os
from collections.abc import Iterator

import pytest
from dockerd import Dockerd
from dockerfiles import BASE, Case, generate, import_base, read_written, write_context
from engines import Engine
from image_contents import describe, differences
from stock import Docker
from stores import ROOT

RECORDED = {"buildx": 60, "classic": 20, "written": len(read_written())}
LIVE = {"buildx": 150, "classic": 50, "written": len(read_written())}
# The images of these differ between machines.
MACHINE_S = {"/bin/busybox", "architecture"}


class Builder:
    def __init__(self, engine: Engine):
        self.engine, self.docker = engine, Docker(engine, engine.folder)
        self.said = ""
        import_base(engine)
        write_context(engine.folder)
        (engine.folder / "served").mkdir()
        (engine.folder / "served/index.html").write_text("page")
        serve = f"cd {engine.folder}; cp -r context/*.txt context/sub context/pack.tar served; busybox httpd -p 127.0.0.1:8099 -h served >/dev/null 2>&1"
        assert engine.run("sh", "-ec", serve).returncode == 0
        engine.wait_for_port(8099)
        self.architecture = engine.json("GET", f"/images/{BASE}/json")["Architecture"]

    def build(self, case: Case, route: str, *more: str) -> dict[str, str]:
        """Empty if it is refused."""
        self.docker.environment["DOCKER_BUILDKIT"] = str(int(route != "classic"))
        done = self.docker.run("build", "-t", "built", "-f", "-", *case.options, *more, "context", input=case.text)
        self.said = done.stderr[-600:]
        return describe(self.engine, "built") if done.returncode == 0 else {}

    def answer(self, image: dict[str, str]) -> str:
        text = repr(sorted((key, value) for key, value in image.items() if key not in MACHINE_S))
        return short_sum(text.replace(self.architecture, "ARCHITECTURE")) if image else "refused"


def short_sum(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()[:16]


def shown(seed: int, case: Case) -> str:
    return f"seed {seed}, with {' '.join(case.options)}:\n{case.text}"


@pytest.fixture(name="ours", scope="module")
def make_ours(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Builder]:
    with Engine(tmp_path_factory.mktemp("ours")) as engine:
        yield Builder(engine)


@pytest.fixture(name="theirs", scope="module")
def make_theirs(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Builder]:
    with Dockerd(tmp_path_factory.mktemp("theirs")) as engine:
        yield Builder(engine)


@pytest.mark.parametrize("route", [pytest.param(route, marks=[] if route == "written" else pytest.mark.variant) for route in RECORDED])
def test_images_are_those_that_dockerd_has_built(ours: Builder, route: str):
    lines = (ROOT / f"tests/data/containers/dockerfiles-{route}.txt").read_text().splitlines()[1:]
    assert len(lines) == RECORDED[route]
    for seed, text, answer in map(str.split, lines):
        case = generate(int(seed), route)
        assert short_sum(repr(case)) == text, "the generator has changed: record the answers again"
        assert ours.answer(ours.build(case, route)) == answer, shown(int(seed), case) + ours.said


def compare(ours: Builder, theirs: Builder, case: Case, route: str) -> tuple[dict[str, str], list[str]]:
    """dockerd's cache can take one COPY for another, so it is asked again without it before a difference counts."""
    mine, other = ours.build(case, route), theirs.build(case, route)
    if mine != other:
        other = theirs.build(case, route, "--no-cache")
    if bool(mine) != bool(other):
        return other, [f"only dockerd refuses it: {theirs.said}" if mine else f"only we refuse it: {ours.said}"]
    return other, differences(mine, other)


@pytest.mark.full
@pytest.mark.parametrize("route", LIVE)
def test_images_are_those_that_dockerd_builds(ours: Builder, theirs: Builder, route: str):
    first, last = map(int, os.environ.get("FAERING_SEEDS", f"1-{LIVE[route]}").split("-"))
    lines, faults, refused = [], [], 0
    for seed in range(first, last + 1):
        case = generate(seed, route)
        image, found = compare(ours, theirs, case, route)
        refused += not image and not found
        lines.append(f"{seed} {short_sum(repr(case))} {theirs.answer(image)}\n")
        if found:
            faults.append(shown(seed, case) + "\n".join(found[:6]))
    print(f"{route}: {len(lines) - refused - len(faults)} the same, {refused} refused by both, {len(faults)} different")
    if os.environ.get("FAERING_RECORD"):
        version = theirs.engine.json("GET", "/version")["Version"]
        head = f"# The seed, a sum of its Dockerfile, and a sum of the image that dockerd {version} has built; see test_build_differential.py.\n"
        (ROOT / f"tests/data/containers/dockerfiles-{route}.txt").write_text(head + "".join(lines[:RECORDED[route]]))
    if faults:
        pytest.fail("\n\n".join(faults), pytrace=False)
