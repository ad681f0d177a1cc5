"""Applications in the cluster network and behind the entrance, on the three machines of `faering up 3`. src/app/draft has the tests of the keys.

All published names end in .test, so only the local CA signs.
"""
import json
import os
import re
import subprocess
from collections import Counter
from collections.abc import Iterator

import pytest
from applications import PAGE_CHECK, Application, page_server, prepare, service
from fleets import wait_for
from machines import Machines

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

ON_BRIDGES = {"mac_address": "02:42:ac:11:00:42"}


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("deploy-network")) as machines:
        yield prepare(machines)


def fetch(app: Application, name: str, *hosts: str) -> list[str]:
    return app.sh(name, "; ".join(f"timeout 5 wget -qO- http://{host}/ 2>/dev/null || echo none" for host in hosts)).split()


def visit(three: Machines, url: str, entrance: str = "10.66.0.12") -> str:
    return three.run("m1", "curl", "-sk", "-m", "5", "--connect-to", f"::{entrance}:", url).stdout.strip()


def planned(output: str) -> dict[str, str]:
    return dict(re.findall(r"^  (\S+) +bb +(m\S+)", output, re.M))


def test_services_are_spread_as_planned_and_have_all_their_names(three: Machines) -> None:
    services = {"db": page_server("db", volumes=["rows:/rows"], container_name="box", hostname="own", networks={"back": {"aliases": ["other"]}}),
                "dump": page_server("dump", volumes=["rows:/rows"], networks=["back"]),
                "first": service("ping -c 1 -W 1 web | grep -q ^PING || exit 1", healthcheck={**PAGE_CHECK, "test": "true"}),
                "queue": page_server("queue", volumes=["/own"], scale=2),
                "web": page_server("web", networks=["default", "back"], links=["db:linked"], depends_on=["first"], scale=5)}
    with Application(three, "wide", services, volumes={"rows": {}}, networks={"back": {"internal": True}}) as app:
        plan = planned(app.deploy())
        assert plan == {name: ",".join(sorted(set(app.places(name)))) for name in services}
        assert plan["db"] == plan["dump"] and plan["queue"].count(",") == 1 and sorted(Counter(app.places("web")).values()) == [1, 2, 2]
        assert fetch(app, "web", "db", "box", "own", "other", "linked", "wide-db-1", "queue") == ["db"] * 6 + ["queue"]
        assert fetch(app, "queue", "web", "db") == ["web", "none"]
        assert json.loads(three.sh("m2", "faering app list --json"))[0]["machine"] == "m1,m2,m3"

        script = "wget -qO- http://db/; echo one-off >/tmp/index.html; httpd -h /tmp; for i in $(seq 30); do wget -qO- http://web/; done"
        assert app.app("run", "web", "--no-deps", "--", "sh", "-c", script).split() == ["db"] + ["web"] * 30


@pytest.mark.variant
def test_instances_with_a_fixed_port_need_a_machine_each(three: Machines) -> None:
    with Application(three, "ports", {"web": page_server("web", ports=["8080:80"])}) as app:
        done = app.try_deploy("--scale", "web=4")
        assert done.returncode == 1 and "each of the 4 instances of web needs a machine of its own" in done.stderr, done.stderr
        app.deploy("--scale", "web=3")
        assert [(row["ports"], three.sh("m1", f"curl -s http://{row['address']}:8080/")) for row in app.ps().values()] == [(["8080->80/tcp"], "web\n")] * 3


@pytest.mark.variant
def test_an_application_on_bridges_changes_to_the_cluster_network_and_back(three: Machines) -> None:
    """Its units and records are those of a deploy from before the cluster network; test-draft.c holds them against recorded ones."""
    with Application(three, "old", {"db": page_server("db", volumes=["rows:/rows"], **ON_BRIDGES), "web": page_server("web")}, volumes={"rows": {}}) as app:
        assert "in bridge networks, because db has mac_address" in app.deploy()
        home = app.home()
        app.app("scale", "web=2")
        assert app.home() == home and fetch(app, "web", "db") == ["db"]
        del app.services["db"]["mac_address"]
        output = app.deploy()
        assert "start again in the cluster network" in output and planned(output)["web"] == ",".join(sorted(app.places("web"))), output
        assert app.places("db") == [home] and len(set(app.places("web"))) == 2 and fetch(app, "web", "db") == ["db"]
        assert three.sh(home, "docker network ls -q -f name=old_default") == ""
        assert "start again on one machine" in app.app("rollback", "--yes")
        assert app.home() == home and fetch(app, "web", "db") == ["db"]


@pytest.mark.variant
@pytest.mark.parametrize("order", [("bound", "free"), ("free", "bound")], ids="-".join)
def test_applications_of_both_kinds_reach_each_other(three: Machines, order: tuple[str, str]) -> None:
    shared = {"networks": {"square": {"external": True}}}
    with Application(three, "bound", {"stall": page_server("stall", networks=["square"], **ON_BRIDGES)}, **shared) as bound, \
            Application(three, "free", {"guest": page_server("guest", networks=["square", "default"]), "back": page_server("back")}, **shared) as free:
        first, output = [{"bound": bound, "free": free}[name].deploy() for name in order]
        assert first.count("warning: no other application is in the external network square") == 1, first
        assert f"the application {order[0]}" in output and "warning" not in output, output
        assert fetch(bound, "stall", "guest", "back") == ["guest", "none"] and fetch(free, "guest", "stall", "back") == ["stall", "back"]


@pytest.mark.variant
def test_a_name_is_published_remembered_guarded_and_taken_back(three: Machines) -> None:
    labels = {"traefik.http.routers.api.rule": "Host(`api.test`)", "traefik.http.services.api.loadbalancer.server.port": "80"}
    with Application(three, "site", {"web": page_server("web", ports=["80:80"]), "api": page_server("api", labels=labels)}) as app, \
            Application(three, "rival", {"web": page_server("rival", **ON_BRIDGES)}) as rival:
        output = app.deploy("--publish", "web:80=Site.test", "--scale", "web=2")
        assert "The entrance replaces the port 80 of web" in output and output.endswith("site is running: https://site.test\n"), output
        assert "  --publish api:80=api.test\n" in output and "Publish=" not in three.sh("m1", "faering fleet cat site-api@1")
        for number in (11, 12, 13):
            wait_for("it answers", lambda at=number: visit(three, "https://site.test/", f"10.66.0.{at}") == "web")
        assert "unchanged" in app.deploy()
        wait_for("its certificate is listed", lambda: re.search(r"^https://site.test +web +80 +local CA", app.app("ps"), re.M))

        done = rival.try_deploy("--publish", "web:80=site.test")
        assert done.returncode == 1 and "site.test is published by site. Nothing was changed" in done.stderr, done.stderr
        assert 'in another folder, add "--name site"' in done.stderr
        assert "another folder" not in rival.try_deploy("--name", "staging", "--publish", "web:80=site.test").stderr
        assert "rival" not in three.sh("m1", "faering fleet list-unit-files; faering app list")
        rival.services["web"]["ports"] = ["443:80"]
        assert "the entrance has 80 and 443" in rival.try_deploy().stderr
        rival.deploy("--publish", "web:80=site.test/index.html")
        wait_for("the path leads to the bridge", lambda: visit(three, "https://site.test/index.html") == "rival")

        del app.services["web"]["ports"]
        assert "https://site.test is no longer published" in app.deploy("--unpublish", "site.test")
        wait_for("the name is gone", lambda: visit(three, "https://site.test/") != "web")
        assert "does not publish site.test" in app.try_deploy("--unpublish", "site.test").stderr


def test_bad_options_are_refused_without_a_cluster(three: Machines) -> None:
    app = Application(three, "bad", {"web": service()})
    for value, code, why in (("web=a.test", 2, "expected SERVICE:PORT=HOST"), ("web:80=https://a.test", 2, "leave out"), ("db:80=a.test", 1, "no service")):
        done: subprocess.CompletedProcess = app.try_deploy("--print", "--publish", value)
        assert done.returncode == code and why in done.stderr, done.stderr
    assert "\nPublish=a.test/b 80\n" in app.deploy("--print", "--publish", "web:80=a.test/b/")
