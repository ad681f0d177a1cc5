"""Wildcards, TCP ports, options and redirects of a deployed application, as visitors of the entrance see them. src/app/draft has the tests of the keys.

The service is a HAProxy that answers with what it has received.
"""
import ipaddress
import json
import os
import re
import shutil
import subprocess

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from host_machines import HostMachines
from hosts import Hosts, needs_hosts
from machines import Machines
from pages import blocks
from probes import pack
from released_build import older_programs, upgrade_programs

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

MIRROR = """global
    maxconn 100
defaults
    mode http
    timeout client 10s
frontend mirror
    bind :80
    bind :81 proto h2
    bind :82 accept-proxy
    bind :83 ssl crt /mirror.pem
    http-request return status 200 content-type text/plain lf-string "%fp %[req.ver] %[pathq] %[src]"
"""
FORMS = ["--publish", "web:80=shop.test", "--publish", "web:81=*.shop.test h2c", "--publish", "web:83=shop.test/api hsts strip-prefix https",
         "--publish", "web:80=:2222", "--publish", "web:82=:2223 proxy-protocol", "--redirect", "www.shop.test=shop.test"]
SETTINGS = """faering entrance redirect set.test shop.test; faering entrance set --access-log on
    faering entrance limit '*.closed.test' 192.0.2.1; faering entrance limit :2299 192.0.2.1"""


@pytest.fixture(scope="module", name="image")
def image_fixture(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mirror")
    (folder / "mirror.cfg").write_text(MIRROR)
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mirror -keyout - >mirror.pem",
                   shell=True, cwd=folder, check=True, capture_output=True)
    return pack(folder / "image.tar", shutil.which("haproxy"), more={f"/{name}": folder / name for name in ("mirror.cfg", "mirror.pem")})


def load(machines, image, machine="m1"):
    with image.open("rb") as archive:
        subprocess.run(machines.command("exec", machine, "--", "docker", "import", "-", "mirror"), stdin=archive, check=True, capture_output=True)
    return machines


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory, image):
    with Machines(tmp_path_factory.mktemp("publish")) as machines:
        yield load(prepare(machines), image)


def mirror(**keys):
    return {"image": "mirror", "command": [shutil.which("haproxy"), "-f", "/mirror.cfg"], "init": True, **keys}


def visit(machines, url, *options, at="m1"):
    """The visitor is on m1, or on the only machine that there is."""
    return machines.run(machines.names[0], "curl", "-sk", "-m", "5", "--connect-to", f"::{machines.address(at)}:", *options, url).stdout


def wait_for_answer(machines, url, beginning, at="m1"):
    wait_for(f"{url} on {at} answers \"{beginning}\"", lambda: visit(machines, url, at=at).startswith(beginning))


def leads(machines, name):
    lease = machines.sh(name, "etcdctl --endpoints unix:///run/faering/store/client.sock get /_coreos.com/fleet/lease/engine-leader || true")
    return machines.sh(name, "cat /etc/machine-id").strip() in lease


def check_forms(machines, at="m1"):
    for url, answer in (("https://shop.test/x", "80 1.1 /x "), ("https://any.shop.test/x", "81 2.0 /x "), ("https://shop.test/api/x?y", "83 1.1 /x?y "),
                        ("http://tcp.test:2222/x", "80 1.1 /x 10.210."), ("http://tcp.test:2223/x", "2223 1.1 /x ")):
        wait_for_answer(machines, url, answer, at)
    assert visit(machines, "http://tcp.test:2223/", at=at).split()[-1] == machines.address(machines.names[0])
    assert "strict-transport-security" in visit(machines, "https://shop.test/api", "-i", at=at)
    assert "strict-transport-security" not in visit(machines, "https://shop.test/", "-i", at=at)
    assert visit(machines, "https://www.shop.test/a?b", "-o", "/dev/null", "-w", "%{redirect_url}", at=at) == "https://shop.test/a?b"


def check_settings(machines, at="m1"):
    shown = " ".join(machines.sh(at, "faering entrance show").split())
    assert [line for line in ("Access log: on", "*.closed.test: 192.0.2.1", ":2299: 192.0.2.1") if line not in shown] == []
    wait_for("the redirect is served", lambda: visit(machines, "https://set.test/", "-o", "/dev/null", "-w", "%{redirect_url}", at=at) == "https://shop.test/")


@pytest.mark.variant
def test_each_form_is_served_remembered_shown_and_rolled_back(three):
    with Application(three, "shop", {"web": mirror(ports=["2222:80"])}) as app, Application(three, "rival", {"web": service()}) as rival:
        app.deploy()
        output = app.deploy(*FORMS)
        for said in ("TCP port 2222 leads to the port 80 of web.", "https://shop.test/api leads to the port 83 of web, with https strip-prefix hsts.",
                     "https://www.shop.test redirects to https://shop.test.", "The entrance replaces the port 2222 of web.", "only by DNS",
                     "on the TCP port 2222, web sees the entrance's address", "${FAERING_PROXIES}"):
            assert said in output, output
        assert "on the TCP port 2223" not in output and "https://:" not in output + app.app("ps") + three.sh("m1", "faering app list")
        for name in three.names:
            check_forms(three, name)
        assert "unchanged" in app.deploy()
        assert re.search(r"^:2223 +web +82 proxy-protocol +- ", app.app("ps"), re.M) and "web      redirects to shop.test" in app.app("ps")
        assert ":2222 is published by shop" in rival.try_deploy("--publish", "web:1=:2222").stderr
        assert "www.shop.test is published by shop" in rival.try_deploy("--publish", "web:1=www.shop.test").stderr
        with Application(three, "old", {"db": service(), "web": service(**{"x-faering": {"publish": "80=www.shop.test"}})}) as old:
            assert "is published by shop" in old.try_deploy("--only", "web").stderr
            assert "old is running" in old.deploy("--only", "db")

        del app.services["web"]["ports"]
        app.deploy("--unpublish", "www.shop.test=shop.test", "--unpublish", ":2223", "--publish", "web:83=shop.test/api https")
        for changed in ("https://shop.test/api", "TCP port 2223 (removed)", "redirect of www.shop.test (removed)"):
            assert changed in app.app("diff")
        wait_for_answer(three, "https://shop.test/api/x", "83 1.1 /api/x ")
        wait_for_answer(three, "https://www.shop.test/", "81 2.0 / ")
        wait_for("the port is closed", lambda: visit(three, "http://tcp.test:2223/") == "")
        (remembered,) = re.findall("remembers .*", three.sh("m1", "faering app rollback shop --yes 2>&1"))
        assert 'that https://shop.test/api leads to "web:83 https". The next deploy or push applies that again' in remembered
        check_forms(three)
        assert "publishes it again, unless it has --unpublish :2222" in three.sh("m1", "faering app rollback shop 1 --dry-run 2>&1")


@pytest.mark.variant
def test_a_port_passes_between_a_service_and_the_entrance(three):
    with Application(three, "git", {"web": mirror(ports=["2225:80"])}) as app:
        app.deploy()
        for _ in range(4):
            app.deploy("--publish", "web:80=:2225")
            wait_for_answer(three, "http://tcp.test:2225/", "80 1.1 / 10.210.", "m2")
            app.app("rollback", "--yes")
            assert app.states() == {"web.1": "running"}


def test_the_plan_warns_of_ports_that_others_have(three):
    app = Application(three, "forge", {"git": service(**{"x-faering": {"publish": ["22=:22", "22=:2224"]}}), "other": service(ports=["2224:22"])})
    done = app.try_deploy("--dry-run")
    assert "belongs to the machines' sshd" in done.stderr and "other wants the port 2224/tcp, so it cannot share a machine" in done.stderr, done.stderr
    app.services["git"]["network_mode"] = "host"
    done = app.try_deploy("--dry-run")
    assert done.returncode == 1 and "where the entrance needs that port, too" in done.stderr, done.stderr
    done = app.try_deploy("--print", "--redirect", "www.forge.test=forge.test")
    assert done.returncode == 1 and "which leads to no service of forge" in done.stderr, done.stderr


@pytest.mark.variant
def test_the_variable_covers_the_entrance_of_each_machine(three):
    web = mirror(environment={"TRUSTED": "${FAERING_PROXIES}"}, **{"x-faering": {"publish": "80=blog.test", "redirect": "old.test=blog.test"}})
    with Application(three, "blog", {"web": web}) as app:
        app.deploy()
        assert app.sh("web", "echo $TRUSTED") == "10.210.0.0/17"
        for name in three.names:
            wait_for_answer(three, "https://blog.test/", "80 ", name)
            assert ipaddress.ip_address(visit(three, "https://blog.test/", at=name).split()[-1]) in ipaddress.ip_network("10.210.0.0/17")
        assert visit(three, "https://old.test/x", "-L").startswith("80 1.1 /x ")
        app.write(".env", "FAERING_PROXIES=192.0.2.1\n")
        assert "variable TRUSTED" in app.deploy("--dry-run")
        done = three.run("m1", "env", "-C", app.folder, "faering", "deploy", "--env-file", "/dev/null", "--endpoint", "unix:///run/missing.sock")
        assert done.returncode == 1 and "missing.sock" in done.stderr and "is not set" not in done.stderr, done.stderr


def test_the_example_of_a_log_in_publishes_only_the_proxy(three):
    (example,) = (block for block in blocks("entrance") if block.section == "A log-in before an application")
    three.write("m1", "/srv/wiki/compose.yaml", re.sub("(image|build): .*", "image: bb", "\n".join(example.lines)))
    three.write("m1", "/srv/wiki/.env", "ISSUER_URL=https://login.test\nCLIENT_SECRET=a\nCOOKIE_SECRET=b\n")
    done = three.run("m1", "env", "-C", "/srv/wiki", "faering", "deploy", "--dry-run")
    assert (done.returncode, done.stderr) == (0, "")
    assert re.findall(".* leads to .*", done.stdout) == ["https://wiki.example.org leads to the port 4180 of login."]


@pytest.mark.variant
@needs_hosts
def test_a_restored_cluster_serves_each_form(tmp_path, image):
    with Hosts(tmp_path, 2) as hosts:
        hosts.power_on()
        old, new = (HostMachines([host]) for host in hosts)
        old.sh("m1", "faering cluster init")
        Application(load(old, image), "shop", {"web": mirror()}).deploy(*FORMS)
        old.sh("m1", SETTINGS)
        old.sh("m1", "echo a long passphrase >/root/passphrase; faering backup --passphrase-file /root/passphrase /root/backup")
        hosts[1].path("/root/backup").write_bytes(hosts[0].path("/root/backup").read_bytes())
        tag = old.sh("m1", "docker inspect -f '{{.Config.Image}}' shop.web.1").strip()
        hosts[0].power_off()
        new.sh("m2", "echo a long passphrase >/root/passphrase; faering restore --passphrase-file /root/passphrase /root/backup")
        load(new, image, "m2").sh("m2", f"docker tag mirror {tag}")  # a backup has no images
        check_forms(new, "m2")
        check_settings(new, "m2")
        new.hosts["m1"] = new.hosts["m2"]  # Application deploys on m1
        assert "1 service, unchanged" in Application(new, "shop", {"web": mirror()}).deploy()


@pytest.mark.full
def test_after_a_fall_back_only_the_services_with_new_forms_wait(tmp_path, image):
    with Machines(tmp_path, 2, programs=older_programs(tmp_path)) as two:
        plain = Application(load(prepare(two), image), "plain", {"web": mirror(ports=["443:83"])})
        moved, shop = (Application(two, name, {"web": mirror()}) for name in ("moved", "shop"))
        plain.deploy("--publish", "web:80=plain.test")
        upgrade_programs(two, names=["m1"])
        for options in (["--publish", "web:80=:2222"], ["--publish", "web:80=shop.test", "--redirect", "www.shop.test=shop.test"]):
            done = shop.try_deploy(*options)
            assert done.returncode == 1 and "machine m2 runs a release that does not know that" in done.stderr, done.stderr
        assert "machine m2 runs a release that would ignore" in two.run("m1", "sh", "-ec", SETTINGS).stderr
        upgrade_programs(two, names=["m2"])
        assert "1 service, unchanged" in plain.deploy()
        moved.deploy("--publish", "web:80=moved.test", "--redirect", "old.test=moved.test")
        shop.deploy(*FORMS)
        check_forms(two)
        two.sh("m1", SETTINGS)
        starts = plain.starts(), moved.starts()

        leader, other = sorted(two.names, key=lambda name: not leads(two, name))
        upgrade_programs(two, names=[leader], source="programs")
        wait_for("the newer engine leads", lambda: leads(two, other), seconds=90)
        wait_for_answer(two, "https://any.shop.test/", "81 ", other)
        upgrade_programs(two, source="programs")
        wait_for("the service waits", lambda: shop.states() == {"web.1": "waiting"} and "is invalid" in shop.ps()["web.1"]["why"])
        for name in two.names:
            wait_for_answer(two, "https://plain.test/", "80 ", name)
            wait_for_answer(two, "https://moved.test/", "80 ", name)
        assert len(json.loads(two.sh("m1", "faering app list --json"))) == 3 and "1 service, unchanged" in plain.deploy()
        assert (plain.starts(), moved.starts()) == starts
        two.sh("m1", "faering files replace-key; faering entrance limit moved.test 192.0.2.1")
        wait_for_answer(two, "https://moved.test/", "This site is not open")
        assert "old.test is no longer published" in moved.deploy()
        done = shop.try_deploy()
        assert done.returncode == 1 and "Publish=*.shop.test" in done.stderr, done.stderr

        upgrade_programs(two)
        check_forms(two)
        check_settings(two)
        assert "1 service, unchanged" in shop.deploy()
