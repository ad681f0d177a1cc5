"""The dashboard's volumes in Chromium, while a real restic saves them to a real server, and while it fails."""
from pathlib import Path

import pytest
from browsers import Browser, check_looks, dashboard
from fleets import wait_for
from machines import Machines
from repositories import saving

pytestmark = pytest.mark.variant


def test_each_volume_says_whether_it_is_saved_off_site(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as machines:
        wait_for("fleet answers", lambda: machines.sh("m1", "fleetctl list-machines --no-legend"))
        for name, key in (("photos", "CopyEvery=1d"), ("scratch", "")):
            machines.write("m1", f"/root/{name}.service", f"[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume=/srv/{name}\n{key}\n")
            machines.sh("m1", f"mkdir -p /srv/{name}; date >/srv/{name}/a; faering fleet start /root/{name}.service")
        wait_for("a copy is made", lambda: "schedule" in machines.sh("m1", "faering volume copies /srv/photos"))
        with saving(machines, "rest", 12) as site, dashboard(machines.command("dashboard")) as server, Browser() as page:
            page.open(server.link())
            page.visit("volumes")
            page.sees(r"^/srv/photos ready m1 photos.service only on its own machine [\d.]+ \w+ 1 saved (just now|\d+ min ago)$", "tr")
            page.sees("^/srv/scratch .* not saved it has no copy$", "tr")
            page.sees("^Off-site Repository rest:http://127.0.0.1:9001/shop Schedule every hour; .* 30 days The cluster’s backup saved", "section")
            check_looks(page)
            with site.wrapped("echo 'the server is away' >&2; exit 1"):
                site.offsite("run", code=1)
                page.sees("^/srv/photos .* failed on m1$", "tr")
                page.sees("^Off-site .*has failed on m1: .*the server is away.* backup failed last saved", "section")
            assert page.errors == []
