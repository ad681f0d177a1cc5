"""What containers see under Compose on the real dockerd, beside what they see under `faering deploy`, on one machine and on three.

Each difference must have a row in the manual's table. FAERING_PROBE_SEEDS=FIRST-LAST chooses other projects, and `pytest -s` shows the counts.
"""
import functools
import os
import subprocess
from collections import Counter

import pytest
from applications import prepare
from dockerd import Dockerd
from machines import Machines
from probes import CHANGES, Compose, Faering, Survey, generate, pack_probe
from stock import Docker
from stores import ROOT

pytestmark = [pytest.mark.full, pytest.mark.in_order, pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")]

FIRST, LAST = map(int, os.environ.get("FAERING_PROBE_SEEDS", "1-8").split("-"))


@pytest.fixture(scope="module", name="image")
def image_fixture(tmp_path_factory):
    return pack_probe(tmp_path_factory.mktemp("probe") / "image.tar")


@pytest.fixture(scope="module", name="under_compose")
def under_compose_fixture(tmp_path_factory, image):
    @functools.cache
    def survey(seed):
        with Compose(docker, generate(seed)) as side:
            return Survey(side).run()

    with Dockerd(tmp_path_factory.mktemp("dockerd"), "--init-path", "/usr/bin/tini-static") as engine:
        docker = Docker(engine, tmp_path_factory.mktemp("compose"))
        docker("import", *(f"--change={line}" for line in CHANGES), image, "probe")
        yield survey


@pytest.fixture(scope="module", name="machines", params=[1, 3])
def machines_fixture(request, tmp_path_factory, image):
    with Machines(tmp_path_factory.mktemp("machines"), request.param) as machines, image.open("rb") as archive:
        prepare(machines)
        command = machines.command("exec", "m1", "--", "docker", "import", *(f"--change={line}" for line in CHANGES), "-", "probe")
        subprocess.run(command, stdin=archive, capture_output=True, check=True)
        yield machines


def has_lasting_address(project, name):
    return "bound" not in project["services"] and project["services"][name]["deploy"].get("endpoint_mode") != "dnsrr"


def explain(project, fact, theirs, ours):
    """The row of the manual's table that has this difference, or None."""
    services, kind = project["services"], fact.kind
    is_single = services[fact.service]["deploy"]["replicas"] == 1
    has_several_links = len(services[fact.service]["networks"]) > 1
    rows = {
        "a name in DNS": (kind, ours) in (("addresses", 1), ("address is the container's", [False])) and has_lasting_address(project, fact.peer),
        "`tasks.NAME`": fact.name == "tasks" and (kind, ours) == ("resolves", True),
        "the sender's address": ours == [False] and has_lasting_address(project, fact.service) and
                                kind in ("source is of the host name", "source is the container's" if is_single else "source is of the service's name"),
        "links": ((kind, ours) in (("links", ["eth0"]), ("addresses of itself", 1)) and "bound" not in services) or
                 ((kind, ours, fact.name, fact.peer) == ("addresses", 1, "host", fact.service) and has_several_links and "bound" not in services) or
                 (kind.startswith("source") and ours == [True] and (has_several_links or not is_single)),
        "the container's name": (kind, ours) == ("found by Compose's name", False),
        "TCP keepalive": (kind, ours) == ("keepalive", "60") and "bound" not in services,
        "`/dev/core`": kind == "devices" and set(ours) ^ set(theirs) == {"core"},
    }
    return next((row for row, fits in rows.items() if fits), None)


@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
def test_containers_see_the_same(machines, under_compose, seed):
    project, theirs = generate(seed), under_compose(seed)
    with Faering(machines, project) as side:
        ours = Survey(side).run()
    differences = {fact: (value, ours[fact]) for fact, value in theirs.items() if fact in ours and ours[fact] != value}
    rows = {fact: explain(project, fact, *values) for fact, values in differences.items()}
    print(f"\nproject {seed} on {machines.count}: {len(theirs)} facts, {len(differences)} differ: {dict(Counter(rows.values()))}")
    assert not {fact: differences[fact] for fact, row in rows.items() if not row}
    assert theirs.keys() <= ours.keys()
    table = (ROOT / "docs/compose.md").read_text().partition("## Differences from Compose")[2]
    assert all(f"\n| {row} |" in table for row in rows.values())
    # Docker has no such names, so they are held against what it gives for the service's.
    for fact in (fact for fact in ours if (fact.name, fact.kind) == ("tasks", "addresses")):
        assert ours[fact] == theirs[fact._replace(name="service")] and ours[fact._replace(kind="address is the container's")] == [True]
