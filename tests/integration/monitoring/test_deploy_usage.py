"""What services use, their restarts, and the volumes with their copies: in `faering app top`, and in the dashboard in Chromium."""
import json
import re
import shlex
import time
from collections.abc import Iterator
from urllib.parse import quote

import pytest
from applications import Application, prepare, service
from browsers import Browser, check_looks, dashboard
from fleets import wait_for
from machines import Machines

pytestmark = [pytest.mark.in_order, pytest.mark.variant]

MIB = 1 << 20
NOTES = "/srv/notes"
# The kernel cannot give back what is in /dev/shm.
FULL = service("head -c 30000000 /dev/zero >/dev/shm/ballast", mem_limit="32m")
CACHED = service("head -c 50000000 /dev/zero >/rows/table; sync; touch /tmp/well", volumes=["rows:/rows"],
                 healthcheck={"test": "test -e /tmp/well", "interval": "1s"})
BUSY = service("(while :; do :; done) &", cpus="0.1")
# The lowest and the highest point of each graph's line, as shares of its height, and the share of its width that the line covers.
LINES = """[...document.querySelectorAll('%s .graph')].map(graph => {
  const box = graph.querySelector('.line').getBBox();
  return {top: box.y / 100, bottom: (box.y + box.height) / 100, width: box.width / 100, isHigh: graph.classList.contains('warn')};
})"""


def on(machine: str, keys: dict) -> dict:
    return keys | {"x-faering": {"machines": machine}}


@pytest.fixture(scope="module", name="machines")
def machines_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("usage")) as machines:
        prepare(machines)
        Application(machines, "shop", {"db": on("m2", CACHED), "cache": on("m3", FULL), "web": on("m1", BUSY),
                                       "setup": {"image": "bb", "command": "true", "x-faering": {"schedule": "2099-01-01"}}},
                    volumes={"rows": {}}).deploy("--copy-every", "1h")
        Application(machines, "wiki", {"pages": on("m1", service())}).deploy()
        yield machines


@pytest.fixture(scope="module", name="signed_in")
def signed_in_fixture(machines: Machines) -> Iterator[Browser]:
    with dashboard(machines.command("dashboard")) as server, Browser() as browser:
        browser.open(server.link())
        yield browser


@pytest.fixture(name="page")
def page_fixture(signed_in: Browser) -> Iterator[Browser]:
    signed_in.visit("")
    yield signed_in
    assert signed_in.errors == []


def top(machines: Machines, *words: str, code: int = 0) -> dict[str, dict]:
    done = machines.run("m1", "faering", "app", "top", "-o", "json", *words)
    assert done.returncode == code, done.stderr
    return {row["service"]: row for row in json.loads(done.stdout)}


def test_top_counts_the_container_alone_and_no_cached_files(machines: Machines) -> None:
    rows = wait_for("the cache is filled", lambda: top(machines), lambda rows: rows["cache"]["memory"] > 28 * MIB)
    assert {name: (row["application"], row["machine"], row["why"]) for name, row in rows.items()} == {
        "db": ("shop", "m2", ""), "cache": ("shop", "m3", ""), "web": ("shop", "m1", ""), "pages": ("wiki", "m1", "")}
    assert (rows["cache"]["memoryLimit"], rows["db"]["memoryLimit"]) == (32 * MIB, None)
    assert rows["db"]["memory"] < 10 * MIB
    assert rows["pages"]["tasks"] == 2  # the shell and its sleep
    with_client = next(row for row in json.loads(machines.sh("m1", "faering fleet top -o json")) if row["unit"] == rows["pages"]["unit"])
    assert with_client["tasks"] > 2 and with_client["memory"] > rows["pages"]["memory"]
    assert 0 < rows["web"]["cpuPercent"] < 20 and rows["pages"]["cpuPercent"] == 0


def test_top_selects_sorts_repeats_and_refuses(machines: Machines) -> None:
    assert list(top(machines, "shop", "--sort", "name")) == ["cache", "db", "web"]
    assert next(iter(top(machines, "--sort", "memory"))) == "cache"
    text = machines.sh("m2", "faering app top wiki -n 2 -d 1")
    assert len(re.findall(r"^APP +SERVICE +INSTANCE +MACHINE +CPU% +MEMORY +LIMIT +TASKS +RESTARTS +NOTE\nwiki +pages +1 +m1 +0.0 ", text, re.M)) == 2
    for words, code, said in (("nothing", 1, "nothing"), ("--sort size", 2, "cpu, memory or name"), ("-d 0", 2, "--interval"), ("a b", 2, "")):
        done = machines.run("m1", "faering", "app", "top", *words.split())
        assert (done.returncode, done.stdout) == (code, "") and said in done.stderr, (words, done)


def test_graphs_are_whole_from_the_first_sample_and_at_the_limit(page: Browser) -> None:
    page.evaluate("location = '#/machines/m2'")
    first = page.wait(f"document.querySelectorAll('.large .line').length === 3 && {LINES % '.large'}")
    assert [line["width"] for line in first] == [1, 1, 1]
    page.visit("applications/shop")
    page.sees(r"^shop-cache@1.service running m3 .* CPU [\d.]+% Memory (29|30) MiB of 32 MiB", ".instances li")
    cpu, memory = page.evaluate(LINES % ".service:has([href*=shop-cache])")
    assert cpu["bottom"] < 0.97 and not cpu["isHigh"] and 0.1 < memory["top"] < 0.25
    full = page.evaluate("import('./graph.js').then(({graph}) => graph([{time: 1}], () => 1))")
    assert "warn" in full["attributes"]["class"] and full["children"][1]["attributes"]["d"] == "M0,12.0 100,12.0"
    check_looks(page)
    page.use("Applications")
    page.sees(r"^shop running 4 of 4 [\d.]+% 3\d MiB ", "tr")
    check_looks(page)


def test_a_volume_has_its_copies_and_routine_events_are_folded(page: Browser, machines: Machines) -> None:
    machines.write("m1", "/root/notes.service", f"[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nMachineName=m1\nVolume={NOTES}\n")
    machines.sh("m1", f"mkdir -p {NOTES}; date >{NOTES}/a; faering fleet start --yes /root/notes.service; faering volume copy shop_rows")
    page.use("Volumes")
    page.sees(f"^{NOTES} ready m1 notes.service no copy 0$", "tr")
    page.sees(r"^shop_rows ready m2 shop (just now|\d+ min ago) on m[13] 48 MiB 2$", "tr")
    page.use("shop_rows")
    page.sees(r"Used by shop-db@1.service Schedule a copy every hour .* Off-site off Copies .* 48 MiB a request \d+T\d+Z-\w+ .* 48 MiB its schedule")
    check_looks(page)
    page.visit(f"volumes/{quote(NOTES, safe='')}")
    assert "slash" not in page.sees("This volume has no copies. Events", "main")

    page.use("Events")
    text = page.sees(r"shop was deployed.* \d+ routine events \d+ placements, (1 scheduled copy, )?\d+ starts", "main")
    assert "shop-db@1.service was placed" not in text
    check_looks(page)
    page.evaluate("document.querySelectorAll('.fold').forEach(button => button.click())")
    page.sees("shop-db@1.service was placed on m2")
    page.visit("")
    page.use("Events")
    page.use("Filter events", "shop-db placed")
    page.sees("shop-db@1.service was placed on m2")
    copies = machines.sh("m1", "faering events shop_rows"), machines.sh("m1", "faering events --no-routine shop_rows")
    assert ["scheduled copy" in said for said in copies] == [True, False] and "on request" in copies[1]


def test_many_copies_do_not_push_other_events_off_the_page(page: Browser, machines: Machines) -> None:
    rows = [[time.time_ns() // 1000 + number, "volume", "shop_rows", "copied", "was copied", "its scheduled copy was due", "fleet", "m2", "m1", "shop"]
            for number in range(250)]
    batch = json.dumps({"format": 1, "events": rows}, separators=(",", ":"))
    machines.sh("m1", f"etcdctl --endpoints unix:///run/faering/store/client.sock set /_coreos.com/fleet/events/copies-1-1 {shlex.quote(batch)}")
    page.use("Events")
    page.sees("200 routine events 200 scheduled copies .*notes.service was started.*Application shop was deployed", "main")


def test_restarts_and_the_last_failure_are_shown(page: Browser, machines: Machines) -> None:
    with Application(machines, "flaky", {"worker": on("m1", service("until test -e /signs/crash; do sleep 0.1; done; rm /signs/crash; exit 3",
                                                                    volumes=["/srv/signs:/signs"], restart="always"))}) as flaky:
        machines.sh("m1", "mkdir -p /srv/signs")
        flaky.deploy()
        machines.sh("m1", "touch /srv/signs/crash")
        page.visit("applications/flaky")
        page.sees("^flaky-worker@1.service running m1 .*1 restart · last failure: .*status 3 CPU", ".instances li")
        check_looks(page)
        assert top(machines, "flaky")["worker"]["restarts"] == 1
        page.use("flaky-worker@1.service")
        page.sees("1 restart · last failure: .*status 3", ".heading")
        page.use("Units")
        page.sees("^flaky-worker@1.service running m1 flaky .* 1 last failure", "tr")
        page.use("Overview")
        page.sees("^flaky running 1 of 1 1 1 ", "tr")


def test_a_machine_that_cannot_be_asked_is_named_and_counts_as_unknown(page: Browser, machines: Machines) -> None:
    machines.pull_plug("m2")
    rows = top(machines, "shop", code=1)
    assert (rows["db"]["memory"], rows["db"]["cpuPercent"]) == (None, None) and "machine m2" in rows["db"]["why"]
    assert rows["cache"]["memory"] > 28 * MIB
    assert list(top(machines, "wiki")) == ["pages"]
    page.visit("volumes")
    page.sees("Needs attention.*m2 has the data of volume shop_rows, and is away.* shop_rows away m2 ", "main")
    check_looks(page)
