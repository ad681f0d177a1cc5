#!/usr/bin/python3
"""Takes pictures of the dashboard for a real cluster of local machines, one of which loses its power.

    sudo FAERING_BUILD=build tools/screenshots.py [FOLDER]

It writes the README's picture, docs/dashboard.png. FOLDER gets every page in both themes and at a phone's width.
The applications are stand-ins made of busybox.
"""
import json
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/integration"))

from applications import Application, prepare, service
from browsers import DESKTOP, PHONE, Browser, dashboard
from machines import Machines

CHATTER = "(while sleep 1; do echo \"GET /orders/$RANDOM 200 $((RANDOM % 40 + 2)) ms\"; done) & httpd"
EXPORTER = "[Unit]\nDescription=Metrics of the machine\n[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nGlobal=true\n"


def five_voters(scratch: Path) -> Machines:
    last, config = "10.66.0.13=http://10.66.0.13:2380", scratch / "cluster.yml"
    members = ",".join(last.replace(".13", f".{number}") for number in (13, 14, 15))
    config.write_text((ROOT / "data/examples/cluster.yml").read_text().replace(last, members))
    return Machines(scratch, 5, cloud_config=config)


def deploy(machines: Machines) -> None:
    check = {"test": "true", "interval": "2s"}
    shop = Application(machines, "shop", {
        "db": service("date >/rows/first", volumes=["rows:/rows"], healthcheck=check) | {"x-faering": {"machines": "m2"}},
        "cache": service(),
        "migrate": {"image": "bb", "command": "true", "depends_on": {"db": {"condition": "service_healthy"}}},
        "web": service(CHATTER, healthcheck=check, environment={"THEME": "summer"}, depends_on={
            "cache": {"condition": "service_started"}, "migrate": {"condition": "service_completed_successfully"}}),
    }, volumes={"rows": {}})
    shop.deploy("--scale", "web=3", "--publish", "web:80=shop.localhost", "--copy-every", "1h")
    Application(machines, "wiki", {"pages": service(CHATTER, ports=["8080:80"])}).deploy()
    shop.services["web"] |= {"environment": {"THEME": "winter"}, "mem_limit": "256m"}
    shop.deploy()
    machines.write("m1", "/root/exporter.service", EXPORTER)
    machines.sh("m1", "faering fleet start /root/exporter.service")


def photograph(browser: Browser, folder: Path | None, name: str, whole: bool = True) -> None:
    if not folder:
        return
    folder.mkdir(parents=True, exist_ok=True)
    for form, size, theme in (("phone", PHONE, "light"), ("dark", DESKTOP, "dark"), ("light", DESKTOP, "light")):
        browser.look_like(size, theme)
        browser.screenshot(folder / f"{name}-{form}.png", whole)


def tour(browser: Browser, folder: Path) -> None:
    browser.visit("machines")
    browser.wait("document.querySelector('.graph .line').getAttribute('d').split(' ').length > 10")
    for route in ("machines", "machines/m2", "", "applications", "volumes", "volumes/shop_rows", "units", "units/shop-db@1.service", "events", "logs",
                  "applications/shop"):
        browser.visit(route)
        browser.sees({"logs": "GET", "applications": "MiB|KiB", "applications/shop": "Memory.*local CA"}.get(route, "."))
        photograph(browser, folder, route.partition("/")[0].removesuffix("s") if "/" in route else route or "overview")
    browser.use("Roll back shop to version 1")
    browser.sees("faering app rollback", "dialog")
    photograph(browser, folder, "action", whole=False)
    browser.press("Escape")
    browser.visit("")


def main() -> None:
    folder = Path(sys.argv[1]) if len(sys.argv) > 1 else None
    with tempfile.TemporaryDirectory(dir="/dev/shm") as scratch, five_voters(Path(scratch)) as machines, Browser() as browser:
        with dashboard(machines.command("dashboard")) as server:
            prepare(machines)
            browser.open(server.link())
            browser.sees("Nothing needs attention.*survives")
            photograph(browser, folder, "empty")
            deploy(machines)
            if folder:
                tour(browser, folder)
            holder = json.loads(machines.sh("m1", "faering status -o json"))["volumes"][0]["copy"]["machine"]
            victim, *others = sorted(("m3", "m4", "m5"), key=lambda name: name == holder)
            machines.pull_plug(victim)
            browser.sees(f"1 problem {victim} .* is down: it does not answer.*shop running.*wiki running")
            browser.look_like((1280, 846), "light", 1.25)
            browser.screenshot(ROOT / "docs/dashboard.png", whole=False)
            photograph(browser, folder, "machine-lost")
            for name in others:
                machines.pull_plug(name)
            browser.sees("The cluster has no majority", ".banner")
            photograph(browser, folder, "no-majority")
            if browser.errors:
                sys.exit(f"the console has errors: {browser.errors}")
        browser.sees("Disconnected")
        photograph(browser, folder, "disconnected")


if __name__ == "__main__":
    main()
