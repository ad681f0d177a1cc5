"""The entrance beside Debian's Caddy, with the same service behind both and a round trip of 50 ms before them. proxy_cases.py has the cases.

Both ends must see the same through both, unless the manual's table has a row for that case. What the entrance does then is fixed here.
"""
import json
import os
from pathlib import Path

import pytest
from caddy import install_newer_haproxy, start_caddy, start_relay
from entrances import SITE, Entrance, address_of
from machines import Machines
from stores import ROOT

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.full]

PLAY_SECONDS = 600
CASES = 130
SITE_UNIT = f"""[Service]
ExecStart=/bin/sh -c "python3 {SITE} serve site 8000 & echo $! >/root/first.pid; exec sleep infinity"
[X-Fleet]
Publish=site.test 8000
"""
# The beginning of a fact's name: the row of the manual, and a text that the entrance's result has, or several of which it has one.
DIFFERENCES = {
    "100 kB of cookies in a request": ("headers above 63 kB", '"error": 400', '"error": "broken"'),
    "100 kB of cookies in an answer": ("headers above 63 kB", '"error": 502'),
    "the case of headers' names": ("names of headers", '["x-token"]'),
    "UTF-8 in a query, by HTTP/1.1": ("invalid HTTP", '"error": 400'),
    "an answer with a blank in a header's name": ("invalid HTTP", '"error": 502'),
    "an answer without a type": ("an answer without `Content-Type`", '["200 content-length=6"]'),
    "an answer with a folded header": ("headers of old style", "x-long=a   b"),
    "headers of the visitor's connection": ("headers of old style", "x-hop=1"),
    "an offer of HTTP/2": ("`Upgrade: h2c`", '"headers": "http2-settings=AAMAAABk"'),
    "a request beside an upload that the service does not read": ("a service stops reading an upload", "nothing came"),
    "an answer that breaks off between chunks, by HTTP/2": ("an answer without a length breaks off", '"error": "broken"', '"body": "100000 bytes'),
    "no answer to GET, by HTTP/2": ("a service closes without an answer to GET", '"error": 502', '"error": "broken"'),
}
# Caddy 2.6 drops or hides these, at least in some runs. The entrance does what RFC 9110 and RFC 9112 say.
FAULTS_OF_CADDY = {
    "trailers of a request": '"trailers": "x-sum=1"',
    "an answer that breaks off between chunks": '"error": "broken"',
    "an upload that waits for 100": '[["head", 100], "ok", "200 content-length=0"]',
    "an answer before the end of an upload": '"body": "too large"',
    "an answer and a close before the end of an upload": '"body": "too large"',
    "an answer while a large upload is under way": '"body": "too large"',
}
# These can break off behind Caddy on a busy machine. Only then is the entrance held to these parts, and not to Caddy's result.
IF_CADDY_BREAKS = {"a service that pauses in an upload, by HTTP/2": ('"heads": ["200 content-length=28;', '"body": "20971520 bytes, f6db3bba59cb"')}


def play(machines: Machines, port: int) -> dict:
    done = machines.faering("exec", "m1", "--", "python3", "/root/proxy_cases.py", "8000", str(port), timeout=PLAY_SECONDS)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def entry(table: dict, fact: str) -> object:
    return next((value for start, value in table.items() if fact.startswith(start)), None)


def is_right(fact: str, ours: object, theirs: object) -> bool:
    text = json.dumps(ours)
    if difference := entry(DIFFERENCES, fact):
        return any(part in text for part in difference[1:])
    if part := entry(FAULTS_OF_CADDY, fact):
        return part in text
    if theirs == "broken" and fact in IF_CADDY_BREAKS:
        return all(part in text for part in IF_CADDY_BREAKS[fact])
    return ours == theirs and ours not in ("nothing came", "broken", False)


@pytest.mark.parametrize("haproxy", ["installed", "3.0"])
def test_applications_meet_what_they_would_behind_caddy(haproxy: str, tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as machines:
        entrance = Entrance(machines)
        if haproxy == "3.0":
            install_newer_haproxy(machines, "m1")
        entrance.start("site", SITE_UNIT)
        entrance.wait("https://site.test/")
        entrance.sh("kill $(cat /root/first.pid)")  # the port has accepted a connection, and the cases take it over
        for name in ("proxy_cases.py", "proxy_ends.py"):
            machines.write("m1", f"/root/{name}", (ROOT / "tests/integration" / name).read_text(encoding="utf-8"))
        start_caddy(machines, "m1", 8443, "site.test", f"{address_of('m1')}:8000")
        start_relay(machines, "m1", 1443, ("127.0.0.1", 443), 50)
        start_relay(machines, "m1", 9443, ("127.0.0.1", 8443), 50)
        ours, theirs = play(machines, 1443), play(machines, 9443)
    assert len(ours) == CASES
    assert {fact: {"entrance": ours[fact], "Caddy": theirs[fact]} for fact in ours if not is_right(fact, ours[fact], theirs[fact])} == {}
    print(f"{sum(ours[fact] != theirs[fact] for fact in ours)} of {len(ours)} facts differ")


def test_each_difference_has_a_row_in_the_manual() -> None:
    manual = (ROOT / "docs/entrance-reference.md").read_text(encoding="utf-8")
    assert [row for row, *_ in DIFFERENCES.values() if f"\n| {row} |" not in manual] == []
