"""The entrance's log under systemd: after an upgrade from 0.3.0, while fleet is away, and after a fall-back."""
import json
import shutil
from pathlib import Path

import pytest
from fleets import wait_for
from host_units import start_service
from hosts import Host, Hosts, needs_hosts
from released_build import boot_build, build_release
from stores import BUILD, ROOT

pytestmark = [needs_hosts, pytest.mark.full]

UNIT = "faering-entrance.service"
SECONDS = 120


def switch_fleet(host: Host, build: Path) -> None:
    program = Path(f"/proc/{host.leader}/root" + host.sh("readlink /proc/$(pidof faering-fleet)/exe").strip())
    program.unlink()
    shutil.copy(build / "src/fleet/faering-fleet", program)
    host.sh("systemctl restart faering-fleet")


def visit(host: Host, path: str) -> str:
    return host.sh(f"curl -sk -m 10 -o /dev/null -w '%{{http_code}}' --resolve shop.test:443:127.0.0.1 https://shop.test{path} || true")


def log_of(host: Host) -> str:
    return host.sh(f"faering fleet journal -n 1000 {UNIT} || true")


def test_errors_are_logged_after_an_upgrade_and_while_fleet_is_away(tmp_path: Path) -> None:
    older = build_release("2f994627")
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        boot_build(host, older)
        host.ok("faering", "cluster", "init")
        host.write("/root/failing.py", (ROOT / "tests/integration/failing_site.py").read_text(encoding="utf-8"))
        start_service(host, "shop", "[Service]\nExecStart=/usr/bin/python3 /root/failing.py 8000\n[X-Fleet]\nPublish=shop.test 8000\n")
        wait_for("it is served", lambda: visit(host, "/") == "200", seconds=SECONDS)
        before = host.show(UNIT, "MainPID"), host.sh(f"faering fleet cat {UNIT}")

        switch_fleet(host, BUILD)
        wait_for("errors are logged", lambda: visit(host, "/junk/upgraded") and "/junk/upgraded 502" in log_of(host), seconds=SECONDS)
        host.write("/etc/systemd/system/faering-fleet.service.d/pause.conf", "[Service]\nRestartSec=1h\n")
        host.sh("systemctl daemon-reload; systemctl kill --kill-whom=main -s KILL faering-fleet")  # a stop would end the units
        wait_for("fleet is gone", lambda: not host.is_active("faering-fleet"))
        assert visit(host, "/junk/meanwhile") == "502"
        assert not host.is_active("faering-fleet")
        host.sh("systemctl restart faering-fleet")
        wait_for("nothing is lost", lambda: "/junk/meanwhile 502" in log_of(host))
        assert log_of(host).count("/junk/meanwhile 502") == 1

        switch_fleet(host, older)
        wait_for("it has its own configuration", lambda: "ring" not in host.sh("cat /run/faering/entrance/current/haproxy.cfg").split())
        wait_for("it serves", lambda: json.loads(host.sh("faering entrance show --json"))["machines"][0]["state"] == "serving")
        assert visit(host, "/") == "200"
        assert (host.show(UNIT, "MainPID"), host.sh(f"faering fleet cat {UNIT}")) == before
