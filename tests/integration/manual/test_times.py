"""Each option that takes a time takes 30min and 7d, and a plan spells times out. src/base/test-duration.c has the grammar."""
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator

import pytest
from applications import QUICK_CHECK, Application, prepare, service
from machines import FAERING, Machines
from released_build import LAST_RELEASE, build_release
from stores import ROOT

sys.path.append(str(ROOT / "tools"))

import manual

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("times"), 1) as machines:
        yield prepare(machines)


def time_options(command: manual.Command) -> Iterator[list[str]]:
    for row, _ in command.help.options() + command.help.shared:
        if found := re.search(r"(--\S+) (TIME|SECONDS)$", row):
            yield [*command.name.split()[1:], found[1]]
    for below in command.below:
        yield from time_options(below)


def test_no_option_is_refused_for_its_spelling() -> None:
    """--help follows the parser, so this cannot judge the options that a verb reads later by itself."""
    options = list(time_options(manual.collect(str(FAERING), [])))
    assert len(options) > 50
    lines = [[*words, time] for words in options for time in ("30min", "7d", "1h30m")]
    assert not [line for line in lines if subprocess.run([FAERING, *line, "--help"], capture_output=True, check=False).returncode != 0]


@needs_root
def test_only_our_own_names_take_our_times(one: Machines) -> None:
    one.sh("m1", "faering store set --ttl 7d /week x")
    assert 604000 < json.loads(one.sh("m1", "etcdctl -o json get /week"))["node"]["ttl"] <= 604800
    one.sh("m1", "faering containers run --name timed --health-cmd true --health-interval 7d --stop-timeout 30min bb echo ran")
    config = json.loads(one.sh("m1", "docker inspect timed"))[0]["Config"]
    assert (config["Healthcheck"]["Interval"], config["StopTimeout"]) == (604800 * 10**9, 1800)
    assert one.sh("m1", "faering containers logs --since 7d timed; faering containers stop -t 30min timed") == "ran\ntimed\n"
    for line, theirs in (("etcdctl set --ttl {} /week x", "60"), ("etcdctl --timeout {} ls", "1m"), ("docker logs --since {} timed", "1m"),
                         ("docker create --health-interval {} bb true", "1m"), ("docker create --stop-timeout {} bb true", "60")):
        assert [one.run("m1", *line.format(time).split()).returncode == 0 for time in (theirs, "30min", "7d")] == [True, False, False], line


@needs_root
def test_a_plan_spells_out_the_times_of_each_service(one: Machines) -> None:
    app = Application(one, "slips", {name: service(volumes=["/data"]) for name in ("db", "wiki")})
    assert "The data is copied every 5 months, and copies are kept for 7 days.\n" in app.deploy("--dry-run", "--copy-every", "5M")
    app.file["x-faering"] = {"copy_every": "90min", "copy_keep": "2w"}
    app.services["wiki"]["x-faering"] = {"copy_every": "5M", "copy_keep": "3m", "copy_pause": "10m"}
    plan = app.deploy("--dry-run")
    assert "The data of db is copied every 1 hour 30 minutes, and copies are kept for 14 days.\n" in plan
    assert "The data of wiki is copied every 5 months, and copies are kept for 3 minutes. A copy pauses its services for at most 10 minutes.\n" in plan


@needs_root
def test_another_spelling_of_a_time_restarts_nothing(one: Machines) -> None:
    keys = {"x-faering": {"copy_every": "30min"}}
    with Application(one, "spelt", {"db": service(volumes=["/data"], healthcheck=QUICK_CHECK)}, **keys) as app:
        app.deploy("--copy-keep", "14d")
        starts = app.starts()
        app.file["x-faering"]["copy_every"] = "30m"
        assert "unchanged" in app.deploy()
        assert "unchanged" in app.deploy("--copy-every", "1800s", "--copy-keep", "2w")
        app.file["x-faering"]["copy_keep"] = "336h"  # a new key makes a new version, whose unit is the same
        app.deploy()
        assert app.starts() == starts
        app.file["x-faering"]["copy_every"] = "3M"
        assert "copied every 3 months" in app.deploy("--dry-run")


@needs_root
@pytest.mark.full
def test_times_are_stored_as_the_last_release_stores_them(one: Machines) -> None:
    keys = {"x-faering": {"copy_every": "90m", "copy_keep": "1 week", "copy_pause": "1500ms"}}
    with Application(one, "kept", {"db": service(volumes=["/data"], healthcheck=QUICK_CHECK)}, **keys) as app:
        old = f"cd {app.folder}; {build_release(LAST_RELEASE)}/src/cli/faering deploy --yes"
        app.command()
        one.sh("m1", old)
        starts = app.starts()
        assert "unchanged" in app.deploy() and app.starts() == starts
        app.deploy("--copy-every", "30min")
        assert "unchanged" in one.sh("m1", old)


@needs_root
def test_a_missing_unit_is_named(one: Machines) -> None:
    for line in ("notify add --after 5", "notify add --every 5", "offsite set x --keep 30", "offsite set x --every 6", "offsite set x --check-every 7",
                 "offsite prune --env-file x --keep 30", "volume drill x --every 1"):
        done = one.run("m1", "faering", *line.split())
        assert done.returncode == 2 and "the number has no unit" in done.stderr, line


@needs_root
def test_a_key_for_a_thousand_years_does_not_expire_at_once(one: Machines) -> None:
    assert "limit of 200 years" in one.sh("m1", "faering store set --ttl 1000y /long x 2>&1")
    assert round(json.loads(one.sh("m1", "etcdctl -o json get /long"))["node"]["ttl"] / (365.25 * 86400)) == 200
