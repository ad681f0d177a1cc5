"""Wildcards, redirects, TCP ports, the options of a name and changes without a reload, with HAProxy 2.6 and 3.0."""
import json
import os
from collections.abc import Iterator

import pytest
from caddy import install_newer_haproxy
from entrances import SITE, Entrance, address_of, site_unit
from fleets import wait_for
from machines import Machines
from stores import ROOT

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

PEERS = "/root/peers.py"
M1, M2 = address_of("m1"), address_of("m2")
TRUSTING = ("--cacert", "/root/local.pem")


@pytest.fixture(scope="module", name="entrance", params=["installed", "3.0"])
def entrance_fixture(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Entrance]:
    with Machines(tmp_path_factory.mktemp("routes")) as machines:
        entrance = Entrance(machines)
        if request.param == "3.0":
            install_newer_haproxy(machines, "m1")
        for name in machines.names:
            machines.write(name, PEERS, (ROOT / "tests/integration/entrance_peers.py").read_text(encoding="utf-8"))
        entrance.start("shop", site_unit("shop", 8000, "shop.test", "own.wild.test", fleet="MachineName=m1"))
        entrance.wait("https://shop.test/")
        entrance.sh("cd /root; faering entrance local-ca >local.pem; "
                    "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=inner -keyout - >inner.pem")
        yield entrance


def start(entrance: Entrance, name: str, command: str, *published: str, fleet: str = "MachineName=m1") -> None:
    entrance.start(name, f"[Service]\nExecStart=/usr/bin/python3 {command}\n[X-Fleet]\n{fleet}\n" + "".join(f"Publish={one}\n" for one in published))


def header(entrance: Entrance, url: str, name: str, *options: str) -> tuple[int, str]:
    status, head = entrance.curl(url, "-D", "-", "-o", "/dev/null", *options)
    return status, "".join(line.partition(": ")[2] for line in head.splitlines() if line.startswith(f"{name}: "))


def greeting(entrance: Entrance, port: int, sender: str = "m2") -> str:
    return entrance.machines.sh(sender, f"python3 {PEERS} visit_tcp {M1} {port} </dev/null 2>/dev/null | head -1").strip()


def problems(entrance: Entrance) -> str:
    return "\n".join(problem["text"] for problem in entrance.status()["problems"])


def test_a_wildcard_serves_one_label_and_a_published_name_wins(entrance: Entrance) -> None:
    start(entrance, "wild", f"{SITE} serve wild 8001", "*.wild.test 8001")
    start(entrance, "part", f"{SITE} serve part 8002", "*.wild.test/api 8002")
    wait_for("both answer", lambda: [entrance.get(f"https://a.wild.test/{path}", *TRUSTING)["site"] for path in ("", "api")] == ["wild", "part"])
    assert entrance.get("https://own.wild.test/api")["site"] == "shop"
    assert entrance.get("https://B-1.Wild.test./", "-d", "1")["site"] == "wild"
    assert header(entrance, "http://b.wild.test/x", "location") == (308, "https://b.wild.test/x")
    for host in ("wild.test", "a.b.wild.test", ".wild.test", "awild.test"):
        assert entrance.curl("https://shop.test/", "--http1.1", "-H", f"Host: {host}")[0] == 404, host
    assert entrance.curl("http://shop.test/", "-H", "Host: other.test/.wild.test")[0] in (400, 404)


def test_a_name_below_a_wildcard_has_its_own_limits(entrance: Entrance) -> None:
    entrance.sh(f"""faering entrance limit '*.wild.test' {M1}; faering entrance limit open.wild.test {M2}
        echo all | faering entrance password '*.wild.test' ann --password-stdin; echo one | faering entrance password admin.wild.test bob --password-stdin""")
    entrance.wait("https://admin.wild.test/", "-u", "ann:all", status=401)
    for path in ("", "api"):
        def status(host: str, user: str, sender: str = "m1", path: str = path) -> int:
            return entrance.curl(f"https://{host}.wild.test/{path}", "-u", user, sender=sender)[0]

        assert [status("a", "ann:all"), status("a", "bob:one"), status("a", "ann:all", "m2")] == [200, 401, 403]
        assert [status("ADMIN", "bob:one"), status("admin", "ann:all"), status("admin", "bob:one", "m2")] == [200, 401, 403]
        assert [status("open", "ann:all", "m2"), status("open", "ann:all"), status("own", "no:body", "m2")] == [200, 403, 200]
    assert "authorization" not in entrance.get("https://admin.wild.test/", "-u", "bob:one")["headers"]


def test_guessing_is_slowed_down_for_each_visitor(entrance: Entrance) -> None:
    def statuses(count: int, *options: str, sender: str = "m2") -> list[int]:
        return [entrance.curl("https://shop.test/", *options, sender=sender)[0] for _ in range(count)]

    entrance.sh("echo right | faering entrance password shop.test ann --password-stdin")
    entrance.wait("https://shop.test/", status=401)
    assert statuses(12) == [401] * 12 and statuses(12, "-u", "ann:right") == [200] * 12
    assert statuses(5, "-u", "ann:wrong") + statuses(6, "-u", "ann:wrong", "-d", "1") == [401] * 10 + [429]
    assert statuses(1, "-u", "ann:right") == [429] and statuses(1, "-u", "ann:right", sender="m3") == [200]
    assert entrance.curl("https://open.wild.test/", "-u", "ann:all", sender="m2")[0] == 200
    wait_for("the visitor may try again", lambda: statuses(1, "-u", "ann:right") == [200], seconds=150)
    entrance.sh(f"faering entrance set --proxies {M2}")
    wait_for("the proxy is believed", lambda: entrance.get("https://shop.test/", "-u", "ann:right", "-H", "X-Forwarded-For: 2001:db8::1", sender="m2"),
             lambda got: got["headers"]["x-real-ip"] != M2)
    guesses = [statuses(1, "-u", "ann:wrong", "-H", f"X-Forwarded-For: 2001:db8::{number}")[0] for number in range(11)]
    assert guesses == [401] * 10 + [429] and statuses(1, "-u", "ann:right", "-H", "X-Forwarded-For: 2001:db8:0:1::1") == [200]
    entrance.sh("faering entrance set --proxies none; faering entrance password shop.test ann --remove; faering fleet destroy wild part")


@pytest.mark.variant
def test_a_redirect_keeps_the_path_and_has_a_certificate(entrance: Entrance) -> None:
    entrance.sh("faering entrance redirect WWW.shop.test. shop.test")
    entrance.wait("https://www.shop.test/", *TRUSTING, status=308, through=("m1", "m3"))
    assert header(entrance, "https://www.shop.test//a%20b?c=d", "location", "-d", "1") == (308, "https://shop.test//a%20b?c=d")
    assert entrance.get("http://www.shop.test/a?b", "-L", *TRUSTING)["path"] == "/a?b"
    assert "REFUSED" not in entrance.sh(f"for n in $(seq 40); do curl -skv -d 1 --connect-to ::{M1}: https://www.shop.test/ 2>&1; done")
    assert "www.shop.test - to shop.test - local CA" in " ".join(entrance.sh("faering entrance list").split())
    assert "nothing is ordered" in entrance.refused("faering entrance renew www.shop.test")
    for arguments, reason in {"shop.test a.test": "published by shop.service", "a.test www.shop.test": "redirected itself",
                              "'*.a.test' b.a.test": "redirected itself", "a.test https://shop.test/x": "leads to a host name",
                              "a.test none": "has not redirected"}.items():
        assert reason in entrance.refused(f"faering entrance redirect {arguments}")
    start(entrance, "www", f"{SITE} serve www 8003", "www.shop.test 8003")
    entrance.wait("https://www.shop.test/")
    assert "www.shop.test is not redirected to shop.test, since www.service publishes it." in entrance.status()["notes"]
    entrance.sh("faering fleet destroy www; faering entrance redirect www.shop.test none")
    entrance.wait("https://www.shop.test/", status=404)


@pytest.mark.variant
def test_a_prefix_is_stripped_and_hsts_is_sent_only_when_asked_for(entrance: Entrance) -> None:
    start(entrance, "api", f"{SITE} serve api 8004", "api.test/a/v1 8004 strip-prefix hsts", "api.test/b 8004")
    entrance.wait("https://api.test/a/v1")
    for path, seen in {"a/v1": "/", "a/v1/": "/", "a/v1?q=/a/v1": "/?q=/a/v1", "a/v1/x%2Fy/": "/x%2Fy/", "/a//%761//x": "/x", "b/x": "/b/x"}.items():
        for version in ("--http1.1", "--http2"):
            assert entrance.get(f"https://api.test/{path}", version)["path"] == seen, path
    assert entrance.get("https://api.test/a/v1/x", "-d", "1", "-H", "X-Forwarded-Prefix: /forged")["headers"]["x-forwarded-prefix"] == "/a/v1"
    assert header(entrance, "https://api.test/a/v1", "strict-transport-security", "-d", "1") == (200, "max-age=31536000")
    assert header(entrance, "https://api.test/b", "strict-transport-security") == (200, "")
    entrance.sh("faering fleet destroy api")


@pytest.mark.variant
def test_services_may_speak_https_or_grpc(entrance: Entrance) -> None:
    start(entrance, "secure", f"{SITE} serve secure 8005 /root/inner.pem", "secure.test 8005 https")
    start(entrance, "plain", f"{PEERS} serve_grpc 8006", "plain.test 8006 h2c")
    start(entrance, "both", f"{PEERS} serve_grpc 8007 /root/inner.pem", "both.test 8007 https")
    entrance.wait("https://secure.test/")
    assert entrance.get("https://secure.test/", "-d", "item=1")["length"] == 6
    for host in ("plain.test", "both.test"):
        wait_for("it is served", lambda host=host: entrance.sh(f"python3 {PEERS} visit_grpc {host} /root/local.pem </dev/null"))
        with entrance.background("python3", PEERS, "visit_grpc", host, "/root/local.pem") as process:
            for word in ("one", "two"):
                print(word, file=process.stdin, flush=True)
                assert process.stdout.readline() == f"{word.upper()}\n"
                entrance.sh(f"faering entrance redirect {word}.{host} shop.test")  # a reload
                entrance.wait(f"https://{word}.{host}/", status=308)
            assert process.communicate("")[0] == "NOT_FOUND no such thing\n"
    with entrance.visitor("hold", M1, "secure.test") as process:
        assert process.communicate("\n")[0].startswith("101 200\necho ")
    entrance.sh("faering fleet destroy secure plain both")


def test_a_tcp_port_is_passed_on_and_can_be_limited(entrance: Entrance) -> None:
    start(entrance, "git", f"{PEERS} serve_tcp 8008", ":2222 8008", fleet="MachineName=m3")
    start(entrance, "mqtt", f"{PEERS} serve_tcp 8009 proxy-protocol", ":1883 8009 proxy-protocol", fleet="Global=true")
    wait_for("the service sees the entrance", lambda: greeting(entrance, 2222) == f"hello {M1}")
    wait_for("the service sees the visitor", lambda: greeting(entrance, 1883) == f"hello {M2}")
    with entrance.background("python3", PEERS, "visit_tcp", M1, "2222") as process:
        process.stdout.readline()
        entrance.sh(f"faering entrance limit :2222 {address_of('m3')}")
        wait_for("others are turned away", lambda: greeting(entrance, 2222) == "")
        assert greeting(entrance, 2222, "m3") == f"hello {M1}"
        assert process.communicate("still open\n")[0] == "['still', 'open', 'bye']\n"
    entrance.sh(f"faering entrance set --proxies {M2} --proxy-protocol on")
    for claimed, expected in ((address_of("m3"), f"hello {M1}"), ("198.51.100.8", "")):
        wait_for("the limit goes by a proxy's word", lambda claimed=claimed: entrance.machines.sh(
            "m2", f"python3 {PEERS} visit_tcp {M1} 2222 {claimed} </dev/null 2>/dev/null | head -1").strip(), expected.__eq__)
    entrance.sh("faering entrance set --proxies none --proxy-protocol off")
    assert "cannot ask for a password" in entrance.refused("echo a | faering entrance password :2222 ann --password-stdin")
    assert ":2222 git.service 1 addresses -" in " ".join(entrance.sh("faering entrance list").split())
    entrance.sh("faering fleet destroy git mqtt; faering entrance limit :2222 none")


def test_a_taken_tcp_port_is_reported_and_holds_nothing_else_back(entrance: Entrance) -> None:
    start(entrance, "foreign", f"{SITE} serve foreign 2200")
    wait_for("it listens", lambda: entrance.sh("curl -fs http://127.0.0.1:2200/"))
    start(entrance, "late", f"{PEERS} serve_tcp 8010", ":2200 8010", "late.test 8010")
    wait_for("it is named", lambda: "m1 does not answer at the published port 2200" in problems(entrance))
    entrance.wait("http://late.test/", status=308)
    assert set(entrance.machine_states().values()) == {"serving"}
    entrance.sh("faering fleet destroy foreign")
    wait_for("the port is served", lambda: greeting(entrance, 2200))
    wait_for("all is well", lambda: problems(entrance) == "")
    entrance.start("heir", "[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nMachineName=m1\nPort=2200\n", "--no-block")
    wait_for("a unit waits for the port", lambda: "give up the published port 2200" in problems(entrance))
    entrance.sh("faering fleet destroy late")
    wait_for("it starts", lambda: entrance.sh("pgrep -fx '/bin/sleep 1000'"))
    entrance.sh("faering fleet destroy heir")
    entrance.wait("http://late.test/", status=404)


@pytest.mark.variant
def test_a_port_that_a_unit_reserves_is_left_to_it_while_it_does_not_listen(entrance: Entrance) -> None:
    entrance.start("owner", "[Service]\nExecStart=/bin/sleep 1001\n[X-Fleet]\nMachineName=m1\nPort=2201\n")
    start(entrance, "rival", f"{PEERS} serve_tcp 8011", ":2201 8011")
    wait_for("it is named", lambda: "m1 does not answer at the published port 2201" in problems(entrance))
    assert entrance.sh("ss -Hltn 'sport = :2201'") == ""
    entrance.sh("faering fleet destroy owner")
    wait_for("the port is served", lambda: greeting(entrance, 2201))
    entrance.sh("faering fleet destroy rival")
    wait_for("all is well", lambda: problems(entrance) == "")


@pytest.mark.variant
def test_instances_come_and_go_without_a_reload(entrance: Entrance) -> None:
    def sites() -> set[str]:
        return {entrance.get("https://pool.test/")["site"] for _ in range(6)}

    entrance.machines.write("m1", "/root/pool@.service", site_unit("%i", "81%i", "pool.test", fleet="MachineName=m1"))
    entrance.sh("faering fleet submit /root/pool@.service; faering fleet start pool@11")
    entrance.wait("https://pool.test/")
    worker = entrance.worker()
    with entrance.load("pool.test", 100) as result:
        for command, expected in (("start pool@12 pool@13", "11 12 13"), ("stop pool@11", "12 13"), ("stop pool@12", "13"), ("start pool@11", "11 13")):
            entrance.sh(f"faering fleet {command}")
            wait_for(f"the instances are {expected}", sites, lambda found, expected=expected: found == set(expected.split()))
    assert result["lost"] == [] and entrance.worker() == worker
    peers = entrance.sh(f"curl -sk --connect-to ::{M1}: -w '\\n' 'https://pool.test/[1-1000]'").splitlines()
    assert len({json.loads(answer)["connection"] for answer in peers}) < 500  # those that were added keep their connections
    wait_for("a new start would have them", lambda: entrance.sh("grep -c 'server .*:811[13]-checked' /run/faering/entrance/current/haproxy.cfg") == "2\n")
    entrance.sh(f"kill -KILL {worker}")
    wait_for("HAProxy is back", sites, lambda found: found == {"11", "13"})
    entrance.sh("faering fleet destroy pool@11 pool@12 pool@13 pool@")


@pytest.mark.variant
def test_a_certificate_is_replaced_without_a_reload(entrance: Entrance) -> None:
    entrance.wait("https://pool.test/", status=404)
    worker = entrance.worker()
    for key in ("rsa:2048", "ec -pkeyopt ec_paramgen_curve:P-256"):
        entrance.sh(f"cd /root; openssl req -x509 -newkey {key} -nodes -subj /CN=shop.test -addext subjectAltName=DNS:shop.test -keyout own.key -out own.pem; "
                    "faering entrance add-cert own.pem own.key")
        entrance.wait("https://shop.test/", "--cacert", "/root/own.pem")
    entrance.sh("faering entrance remove-cert shop.test")
    for host in ("shop.test", "own.wild.test"):
        entrance.wait(f"https://{host}/", *TRUSTING)
    assert entrance.worker() == worker


@pytest.mark.variant
def test_a_websocket_outlasts_any_number_of_reloads(entrance: Entrance) -> None:
    with entrance.visitor("hold", M1, "shop.test") as process:
        assert process.stdout.readline() == "101 200\n"
        worker = entrance.worker()
        for _ in range(110):
            before = entrance.worker()
            entrance.sh("""python3 -c 'import socket; s = socket.socket(socket.AF_UNIX); s.connect("/run/faering/entrance/master.sock"); s.send(b"reload\\n")
s.shutdown(socket.SHUT_WR); s.recv(1)' || true""")
            wait_for("there is a new worker", entrance.worker, lambda now, before=before: now not in ("", before))
        assert "hard-stop" not in entrance.sh(f"kill -0 {worker}; cat /run/faering/entrance/current/haproxy.cfg")
        assert process.communicate("tunnel\n")[0] == "echo\n"  # the idle connection may have reached its time limit
    wait_for("the old worker ends", lambda: entrance.machines.run("m1", "kill", "-0", worker).returncode != 0)


@pytest.mark.variant
def test_a_withdrawn_instance_keeps_its_connections_unless_it_is_silent(entrance: Entrance) -> None:
    """What is sent to a dead machine would be sent again for a quarter of an hour."""
    def withdraw(port: int) -> None:
        entrance.sh(f"faering fleet stop --no-block far{port}")
        wait_for("the load is done", lambda: f":{port}" not in entrance.sh("cat /run/faering/entrance/current/haproxy.cfg"))

    for port in (8011, 8012):
        entrance.start(f"far{port}", site_unit("far", port, f"far{port}.test", fleet="MachineName=m3") + "[Service]\nExecStop=/bin/sleep 80\n")
        entrance.wait(f"https://far{port}.test/")
    with entrance.visitor("hold", M1, "far8011.test") as living, entrance.visitor("hold", M1, "far8012.test") as silent:
        assert [living.stdout.readline(), silent.stdout.readline()] == ["101 200\n"] * 2
        entrance.machines.sh("m3", "nft 'table ip test { chain in { type filter hook input priority 0; tcp dport 8012 drop; }; }'")
        print(file=silent.stdin, flush=True)
        withdraw(8011)
        withdraw(8012)
        assert ":8012" not in entrance.sh("ss -Htn state established | awk '$2 > 0'")
        assert living.communicate("\n")[0].startswith("echo ")
