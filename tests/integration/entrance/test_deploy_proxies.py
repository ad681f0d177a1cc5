"""Projects with a proxy of their own, which is Debian's Caddy, beside names that the entrance serves itself."""
import json
import os
import re
import shlex
import shutil
import subprocess

import pytest
from applications import Application, page_server, prepare
from caddy import install_newer_haproxy
from entrances import Entrance, address_of, site_unit
from fleets import wait_for
from machines import Machines
from pebble import FOLDER, Pebble, needs_pebble
from probes import pack
from released_build import LAST_RELEASE, older_programs, upgrade_programs

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

CADDY = shutil.which("caddy")
M1 = address_of("m1")
OWN_CA = "local_certs\nskip_install_trust"
SITES = "own.test, *.wild.test"


@pytest.fixture(scope="module", name="image")
def image_fixture(tmp_path_factory):
    return pack(tmp_path_factory.mktemp("caddy") / "image.tar", CADDY)


def load(machines, image):
    with image.open("rb") as archive:
        subprocess.run(prepare(machines).command("exec", "m1", "--", "docker", "import", "-", "caddy"), stdin=archive, check=True, capture_output=True)
    return Entrance(machines)


@pytest.fixture(scope="module", name="one", params=["installed", pytest.param("3.0", marks=pytest.mark.variant)])
def one_fixture(request, tmp_path_factory, image):
    with Machines(tmp_path_factory.mktemp("proxies"), 1) as machines:
        if request.param == "3.0":
            install_newer_haproxy(machines, "m1")
        yield load(machines, image)


def proxied(entrance, name, sites, settings=OWN_CA, ports=("80:8080", "443:8443", "443:8443/udp"), inner=""):
    proxy = {"image": "caddy", "command": [CADDY, "run", "--config", "/etc/caddy/Caddyfile"], "ports": list(ports), "environment": {"HOME": "/tmp"},
             "volumes": ["./caddy:/etc/caddy:ro"]}
    app = Application(entrance.machines, name, {"proxy": proxy})
    app.write("caddy/Caddyfile", f"{{\nadmin off\nhttp_port 8080\nhttps_port 8443\n{settings}\n}}\n{sites} {{\n{inner}\nrespond \"caddy {{host}}\"\n}}\n")
    return app


def advice(done):
    """The lines of a refusal that are meant to be typed."""
    assert done.returncode == 1 and "Nothing was changed" in done.stderr, done.stdout + done.stderr
    return re.findall(r"^  ((?:faering|--publish) .*)", done.stderr, re.M)


def issuer(entrance, host):
    return entrance.sh(f"openssl s_client -connect {M1}:443 -servername {host} </dev/null 2>/dev/null | openssl x509 -noout -issuer || true")


def await_caddy(entrance, host):
    wait_for(f"Caddy answers for {host}", lambda: (entrance.curl(f"https://{host}/"), entrance.state()["machines"]),
             lambda got: got[0] == (200, f"caddy {host}"))


def problems(entrance):
    return entrance.status()["problems"]


def test_a_name_after_a_proxy_is_refused_with_the_command_that_makes_room(one):
    first, blog = proxied(one, "first", SITES), Application(one.machines, "blog", {"web": page_server("blog")})
    first.services["web"] = page_server("web")
    assert advice(first.try_deploy("--publish", "web:80=web.test"))[0].startswith("--publish 'proxy:8443=own.test passthrough'")
    del first.services["web"]
    first.deploy()
    typed, _ = advice(blog.try_deploy("--publish", "web:80=blog.test"))
    assert advice(proxied(one, "second", "second.test").try_deploy())[0] == typed
    assert typed == "faering deploy --name first --publish 'proxy:8443=own.test passthrough' --publish 'proxy:8443=*.wild.test passthrough'"
    assert "must be open" in one.sh(f"cd {first.folder}; {typed} --yes")
    one.sh("faering app rollback first --dry-run")  # no other name needs the entrance yet
    blog.deploy("--publish", "web:80=blog.test")
    await_caddy(one, "own.test")
    one.wait("https://blog.test/")


def test_no_change_of_a_running_service_takes_the_last_entrance_away(one):
    first = proxied(one, "first", SITES)
    assert "Deploy the files of that version instead" in one.refused("faering app rollback first --yes")
    done = first.try_deploy("--unpublish", "own.test", "--unpublish", "*.wild.test")
    assert advice(done) == [] and "Keep a published name for proxy" in done.stderr
    with proxied(one, "late", ":8080", ports=["8090:8080"]) as late:
        late.deploy()
        late.services["proxy"]["ports"] = ["80:8080"]
        late.deploy(*shlex.split(advice(late.try_deploy())[0]))
        await_caddy(one, "site.test")
    assert one.curl("https://blog.test/")[0] == 200
    one.sh("faering app remove first --yes")
    wait_for("the entrance ends all TLS itself again", lambda: "tls.map" not in one.sh("ls /run/faering/entrance/current/"))


def test_the_plan_names_a_global_unit_that_gives_way_to_a_new_port(one):
    one.start("agent", "[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\nGlobal=true\nPort=9100\n")
    with proxied(one, "mover", ":8080", ports=["9101:8080"]) as app:
        assert "would stop" not in app.deploy()
        app.services["proxy"]["ports"] = ["9100:8080"]
        assert "agent.service would stop on m1" in app.deploy("--dry-run")
    one.sh("faering fleet destroy agent.service")


def test_a_proxy_after_a_name_is_refused_with_the_options_that_deploy_it(one):
    one.start("shop", site_unit("shop", 8000, "shop.test", "exact.wild.test"))
    one.wait("https://shop.test/")
    app = proxied(one, "own", SITES)
    typed, _ = advice(app.try_deploy())
    with one.load("shop.test", 50) as visits:
        said = app.deploy(*shlex.split(typed))
        assert "own is running: https://*.wild.test, https://own.test" in said and "does not work" not in said
        await_caddy(one, "own.test")
    assert visits["lost"] == []
    assert "1 service, unchanged" in app.deploy()


def test_a_second_proxy_with_a_port_for_http_3_deploys_as_advised(one):
    with proxied(one, "staging", "staging.test") as app:
        assert "HTTP/2 in place of HTTP/3" in app.deploy(*shlex.split(advice(app.try_deploy())[0]))
        await_caddy(one, "staging.test")


def test_the_options_are_also_advised_if_another_service_of_the_proxys_group_is_refused_first(one):
    app = proxied(one, "grouped", "grouped.test")
    app.services["proxy"]["volumes"].append("/var/run/docker.sock:/var/run/docker.sock:ro")
    app.services["app"] = page_server("app")
    done = app.try_deploy()
    assert "app of grouped could not run" in done.stderr
    app.deploy("--dry-run", *shlex.split(advice(done)[0]))


@pytest.mark.parametrize("address, warns", [("127.0.0.1:", True), ("0.0.0.0:", False), ("", False)])
def test_the_advice_says_when_it_makes_a_private_port_public(one, address, warns):
    done = proxied(one, "private", ":8080", ports=[f"{address}80:8080"]).try_deploy()
    assert advice(done) and ("everybody can reach" in done.stderr) == warns


@pytest.mark.parametrize("word", ["", " https", " passthrough"])
def test_the_plan_warns_of_plain_http_to_a_port_for_tls(one, word):
    plan = proxied(one, "own", SITES).deploy("--dry-run", "--publish", f"proxy:8443=own.test{word}")
    assert ("If that port expects TLS" in plan) == (not word)


def test_the_plan_names_a_host_of_the_proxy_that_nobody_publishes(one):
    app = proxied(one, "partly", "partly.test, www.partly.test, b.wild.test, shop.test")
    assert "the settings of proxy also name www.partly.test. " in app.deploy("--dry-run", "--publish", "proxy:8443=partly.test passthrough")


@pytest.mark.parametrize("publish, inner, warning", [
    ("8080=odd.test", "", "https://odd.test does not work at m1, since proxy redirects each visitor to that same URL"),
    ("8443=other.test passthrough", "", "https://other.test does not work at m1, since the TLS handshake with proxy fails"),
    pytest.param("8443=odd.test passthrough proxy-protocol", "", "the TLS handshake with proxy fails", marks=pytest.mark.variant),
    pytest.param("8443=odd.test passthrough", "route {\nreverse_proxy 127.0.0.1:9\n}", "answers with the status 502 at m1", marks=pytest.mark.variant),
    pytest.param("8443=odd.test passthrough", "redir https://odd.test/login", "", marks=pytest.mark.variant),
    pytest.param("8443=odd.test passthrough", "tls {\nclient_auth {\nmode require\n}\n}", "", marks=pytest.mark.variant)])
def test_a_deploy_visits_the_name_of_a_proxy(one, publish, inner, warning):
    with proxied(one, "odd", "odd.test", ports=["80:8080", "443:8443"], inner=inner) as app:
        said = app.deploy("--publish", f"proxy:{publish}")
        assert said.count("warning: https://") == bool(warning) and warning in said, said


def test_each_name_reaches_its_own_end_of_tls(one):
    await_caddy(one, "a.wild.test")
    assert "Caddy" in issuer(one, "OWN.test") and "Faering" in issuer(one, "exact.wild.test") and "Faering" in issuer(one, "a.b.wild.test")
    assert one.get("https://exact.wild.test/")["site"] == "shop"
    assert one.sh(f"curl -sk -o /dev/null -w '%{{http_code}}' https://{M1}/") == "404"
    assert one.curl("https://shop.test/", "-H", "Host: own.test")[0] == one.curl("https://shop.test/", "-H", "Host: own.test", "-d", "1")[0] == 421


def test_ordinary_names_keep_their_visitors_addresses_and_http_2(one):
    for options in ([], ["-d", "1"]):
        headers = one.get("https://shop.test/", "--interface", "127.0.0.7", *options)["headers"]
        assert (headers["x-forwarded-for"], headers["x-forwarded-proto"]) == ("127.0.0.7", "https")
    assert one.curl("https://shop.test/", "-I")[1].startswith("HTTP/2 ")


def test_plain_http_and_challenges_reach_the_proxy(one):
    for path in ("x", ".well-known/acme-challenge/token"):
        assert "server: Caddy" in one.curl(f"http://own.test/{path}", "-i")[1]
        assert "server: Caddy" in one.curl(f"http://b.wild.test/{path}", "-i", "-d", "1")[1]
    assert one.curl("http://exact.wild.test/.well-known/acme-challenge/token")[1].startswith("token.")
    assert "location: https://shop.test/x" in one.curl("http://shop.test/x", "-i")[1]


def test_lists_and_status_tell_who_has_the_certificate(one):
    assert re.search(r"^own\.test +own +1 +- +passthrough$", one.sh("faering entrance list"), re.M)
    assert re.search(r"own\.test +proxy +8443 passthrough=8080 +passthrough", one.sh("faering app ps own"))
    assert "own.test" not in one.state()["certificates"]
    assert "its service looks after the certificate" in one.refused("faering entrance renew own.test")
    one.sh("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=own -addext subjectAltName=DNS:own.test -keyout - >/root/own.pem")
    assert "warning: own.test has passthrough" in one.sh("faering entrance add-cert /root/own.pem 2>&1; faering entrance remove-cert own.test")
    wait_for("nothing is wrong", lambda: problems(one), lambda found: found == [])


def test_a_name_with_passthrough_is_not_shared(one):
    rival = Application(one.machines, "rival", {"web": page_server("rival")})
    assert "cannot be shared" in rival.try_deploy("--publish", "web:80=own.test/api").stderr
    assert "sees no path" in rival.try_deploy("--publish", "web:443=r.test passthrough", "--publish", "web:80=r.test/api").stderr
    one.machines.write("m1", "/root/part.service", site_unit("part", 8001, "own.test/api"))
    assert "cannot be shared" in one.refused("faering fleet start /root/part.service")


def test_a_limit_is_refused_or_closes_the_name(one):
    assert "sees none of its requests" in one.refused("faering entrance limit own.test 192.0.2.1")
    assert "sees none of its requests" in one.refused("echo a | faering entrance password own.test ann --password-stdin")
    one.sh("echo a | faering entrance password later.test ann --password-stdin; faering entrance limit a.wild.test 192.0.2.1")
    done = Application(one.machines, "later", {"web": page_server("later")}).try_deploy("--publish", "web:443=later.test passthrough")
    assert '"faering entrance password later.test ann --remove"' in done.stderr and done.returncode == 1
    one.wait("http://a.wild.test/", status=403)
    assert one.curl("https://a.wild.test/")[0] == 0 and one.curl("https://b.wild.test/")[0] == 200
    (problem,) = problems(one)
    one.sh(re.search('"(.*)"', problem["next"])[1])
    await_caddy(one, "a.wild.test")


def test_a_proxy_without_tls_gets_the_entrances_certificate(one):
    with proxied(one, "plain", ":8080", ports=["80:8080"]) as app:
        (typed,) = advice(app.try_deploy())
        assert typed == "--publish proxy:8080=site.test"
        app.deploy(*shlex.split(typed))
        await_caddy(one, "site.test")


@pytest.mark.variant
@pytest.mark.parametrize("keys", [{"deploy": {"mode": "global"}}, {"volumes": ["./caddy:/etc/caddy:ro", "/var/run/docker.sock:/var/run/docker.sock:ro"]}])
def test_the_options_also_fit_a_proxy_that_is_global_or_on_a_bridge(one, keys):
    with proxied(one, "other", "other.test", ports=["80:8080", "443:8443"]) as app:
        app.services["proxy"].update(keys)
        app.deploy(*shlex.split(advice(app.try_deploy())[0]))
        await_caddy(one, "other.test")


@pytest.mark.variant
def test_the_proxy_protocol_carries_addresses_in_and_out(one):
    one.machines.write("m1", "/root/inner.cfg", """defaults
        mode http
        timeout client 10s
    frontend inner
        bind :8081 accept-proxy
        bind :8444 accept-proxy ssl crt /root/inner.pem
        http-request return status 200 content-type text/plain lf-string "%[src] %[req.fhdr(x-forwarded-proto)]"\n""")
    one.sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=inner -keyout - >/root/inner.pem")
    one.start("inner", "[Service]\nExecStart=/usr/sbin/haproxy -f /root/inner.cfg\n[X-Fleet]\nPublish=inner.test 8444 passthrough=8081 proxy-protocol\n")
    wait_for("the service sees the visitor", lambda: one.curl("https://inner.test/", "--interface", "127.0.0.7") == (200, "127.0.0.7 "))
    assert one.curl("http://inner.test/", "--interface", "127.0.0.8") == (200, "127.0.0.8 http")
    one.sh("faering entrance set --proxies 127.0.0.9 --proxy-protocol on")
    balanced = ("--interface", "127.0.0.9", "--haproxy-protocol")
    wait_for("the balancer is understood", lambda: one.curl("https://inner.test/", *balanced) == (200, "127.0.0.9 "))
    assert one.get("https://shop.test/", *balanced)["headers"]["x-forwarded-for"] == "127.0.0.9"
    one.sh("faering entrance set --proxies none --proxy-protocol off; faering fleet destroy inner.service")


@pytest.mark.variant
def test_the_log_has_each_visit_once_and_says_why_a_name_fails(one):
    one.sh("faering entrance set --access-log on")
    wait_for("visits are logged", lambda: one.curl("https://own.test/") and "own.test" in one.sh("faering entrance logs"))
    one.get("https://shop.test/marked")
    wait_for("it is logged", lambda: one.sh("faering entrance logs").count("/marked") == 1)
    assert "unix" not in one.sh("faering entrance logs") and " next " not in one.sh("faering entrance logs")
    one.sh("faering entrance set --access-log off; faering app stop own")
    wait_for("the reason is logged",
             lambda: one.curl("https://own.test/") and "no instance of the service is ready" in one.sh("faering entrance logs own.test"))
    one.sh("faering app start own")
    await_caddy(one, "own.test")


@pytest.mark.variant
@needs_pebble
def test_the_proxy_orders_its_own_certificates_by_both_challenges(one):
    pebble = Pebble(one.sh, M1)
    sites = "http.test {\ntls {\nissuer acme {\ndisable_tlsalpn_challenge\n}\n}\nrespond \"caddy {host}\"\n}\nalpn.test"
    with proxied(one, "orders", sites, f"acme_ca {pebble.url}\nacme_ca_root /etc/caddy/root.pem", ["80:8080", "443:8443"],
                 "tls {\nissuer acme {\ndisable_http_challenge\n}\n}") as app:
        app.write("caddy/root.pem", one.sh(f"cat {FOLDER}/tls.pem"))
        app.deploy(*shlex.split(advice(app.try_deploy())[0]))
        for host in ("http.test", "alpn.test"):
            wait_for(f"{host} has its certificate", lambda host=host: one.curl(f"https://{host}/", "--cacert", pebble.ROOT)[0] == 200, seconds=120)


@pytest.mark.variant
def test_a_proxy_on_one_of_two_machines_brings_a_warning(tmp_path, image):
    with Machines(tmp_path, 2) as two:
        entrance = load(two, image)
        first = proxied(entrance, "first", "own.test")
        first.deploy()
        output = Application(two, "blog", {"web": page_server("blog")}).deploy("--publish", "web:80=blog.test")
        assert f"not served on {first.home()}" in output, output
        entrance.sh(f"cd {first.folder}; {re.search('^  (faering .*)', output, re.M)[1]} --yes")
        for host in ("own.test", "blog.test"):
            entrance.wait(f"https://{host}/", through=("m1", "m2"))
        assert f"no published name would be served on {first.home()}" in entrance.sh("faering app rollback first --dry-run 2>&1")


@pytest.mark.full
def test_after_a_fall_back_only_the_proxy_waits(tmp_path, image):
    with Machines(tmp_path, 2, programs=older_programs(tmp_path, LAST_RELEASE)) as two:
        entrance = load(two, image)
        blog, own = Application(two, "blog", {"web": page_server("blog")}), proxied(entrance, "own", "own.test")
        blog.deploy("--publish", "web:80=blog.test")
        entrance.wait("https://blog.test/")
        before = entrance.worker(), entrance.sh("cat /run/faering/entrance/current/haproxy.cfg"), blog.starts()
        option = ["--publish", "proxy:8443=own.test passthrough"]
        upgrade_programs(two, names=["m1"])
        assert "machine m2 runs a release that does not know that" in own.try_deploy(*option).stderr
        upgrade_programs(two, names=["m2"])
        assert "1 service, unchanged" in blog.deploy()
        assert (entrance.worker(), entrance.sh("cat /run/faering/entrance/current/haproxy.cfg"), blog.starts()) == before
        own.deploy(*option)
        await_caddy(entrance, "own.test")

        upgrade_programs(two, source="programs")
        wait_for("the proxy waits", lambda: own.states() == {"proxy.1": "waiting"} and "is invalid" in own.ps()["proxy.1"]["why"])
        entrance.wait("https://own.test/", status=404, through=("m1", "m2"))
        entrance.wait("https://blog.test/", through=("m1", "m2"))
        assert "own.test" not in json.dumps(entrance.state()) and blog.starts() == before[2]
        upgrade_programs(two)
        await_caddy(entrance, "own.test")
