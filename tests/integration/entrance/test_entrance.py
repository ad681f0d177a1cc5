"""The entrance on three local machines, with hand-written units and Pebble. src/fleet/entrance/rules has the tests of its decisions."""
import functools
import itertools
import json
import os
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from certificates import Authority
from entrances import SITE, UNIT, Entrance, address_of, site_unit
from fleets import wait_for
from machines import Machines
from pebble import Pebble, needs_pebble
from sealed_files import ETCDCTL

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), needs_pebble, pytest.mark.in_order]

ALL = ("m1", "m2", "m3")
SHOP = "https://shop.test/"
FORGED = [word for name in ("X-Forwarded-For", "x_forwarded_for", "X-Real-IP", "Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto",
                            "X-Forwarded-Port", "True-Client-IP", "Proxy") for word in ("-H", f"{name}: 203.0.113.9")]


@pytest.fixture(scope="module", name="entrance")
def entrance_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Entrance]:
    with Machines(tmp_path_factory.mktemp("entrance")) as machines:
        yield Entrance(machines)


@pytest.fixture(scope="module", name="pebble")
def pebble_fixture(entrance: Entrance) -> Pebble:
    return Pebble(functools.partial(entrance.machines.sh, "m1"), address_of("m1"), address_of("m2"))


def problems(entrance: Entrance) -> str:
    return "\n".join(problem["text"] for problem in entrance.status()["problems"])


def check_orders(entrance: Entrance, url: str, versions: tuple[str, ...], *options: str, sender: str = "m1") -> None:
    """The site dies after it has read each request. That is the first of its connection, or follows one GET to each instance."""
    script, paths = "", []
    for version, method, before, end in itertools.product(versions, ("POST", "PUT", "PATCH", "DELETE"), (0, len(ALL)), ("close", "reset")):
        common = ["-sk", "-m", "20", version, "--connect-to", f"::{address_of('m1')}:", "-o", "/dev/null", *options]
        paths.append(f"die/{version}/{method}/{before}/{end}")
        script += shlex.join(["curl", *[*common, url, "--next"] * before, *common, "-X", method, "-d", "item=1", "-w", "%{http_code} ",
                              url + paths[-1]]) + " || true\n"
    statuses = entrance.machines.sh(sender, script).split()
    orders = "".join(entrance.machines.sh(machine, "touch /run/orders; cat /run/orders; rm /run/orders") for machine in ALL)
    assert sorted(orders.split()) == sorted(f"/{path}" for path in paths)
    assert statuses == ["502"] * len(paths)


def test_nothing_is_written_before_a_name_is_published(entrance: Entrance) -> None:
    assert "nothing is published" in entrance.sh("faering entrance show")
    assert "no local CA yet" in entrance.refused("faering entrance local-ca")
    assert "not found" in entrance.refused(f"{ETCDCTL} ls /_faering/files").lower()


def test_taken_ports_are_named_and_the_entrance_starts_when_they_are_free(entrance: Entrance) -> None:
    entrance.start("holder", "[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nPort=80\nMachineName=m2\n")
    entrance.start("foreign", site_unit("foreign", 443, fleet="MachineName=m3"))
    wait_for("it listens", lambda: entrance.sh(f"curl -fs http://{address_of('m3')}:443/"))
    entrance.start("shop", site_unit("shop", 8000, "Shop.test", fleet="Global=true"))
    wait_for("each says why", entrance.machine_states, lambda states: states == {"m1": "serving", "m2": "displaced", "m3": "failed"})
    assert "on m3: another program has port 443" in problems(entrance)
    assert "m2 does not answer for published names: holder.service has port 80 or 443 there." in entrance.status()["notes"]
    entrance.sh("faering fleet destroy holder foreign")
    entrance.wait(SHOP, through=ALL)
    wait_for("all is well", lambda: problems(entrance) == "")
    entrance.sh("faering fleet start --no-block /root/holder.service")
    wait_for("the port is reserved", lambda: f"{UNIT} has port 80" in problems(entrance))
    entrance.sh("faering fleet destroy holder")


def test_the_local_ca_signs_and_is_not_the_clusters(entrance: Entrance) -> None:
    entrance.sh("faering entrance local-ca >/root/local.pem")
    assert entrance.get(SHOP, "--cacert", "/root/local.pem", through="m3")["site"] == "shop"
    assert "Faering local CA" in entrance.sh("openssl x509 -in /root/local.pem -noout -subject")
    assert entrance.sh("faering entrance list --no-legend").split() == ["shop.test", "shop.service", "3", "-", "local", "CA"]
    assert entrance.sh(f"grep ^Uid: /proc/{entrance.worker()}/status").split()[1] != "0"


def test_visitors_get_what_browsers_need(entrance: Entrance) -> None:
    status, head = entrance.curl("http://shop.test:80/a?b=c", "-i")
    assert status == 308 and "location: https://shop.test/a?b=c" in head
    assert entrance.curl(SHOP, "-i")[1].startswith("HTTP/2 200")
    for url in ("http://other.test/", "https://other.test/", f"https://{address_of('m1')}/"):
        assert entrance.curl(url) == (404, "No site is published under this name.\n")
    entrance.sh("head -c 40M /dev/zero >/root/large")
    for version in ("--http1.1", "--http2"):
        assert entrance.get(SHOP, version, "--data-binary", "@/root/large")["length"] == 40 << 20
    assert entrance.sh(f"python3 {SITE} stream {address_of('m1')} shop.test") == "first\n"
    for method in ("GET", "POST"):
        headers = entrance.get(SHOP, "-X", method, *FORGED, sender="m2")["headers"]
        assert "203.0.113.9" not in str(headers)
        assert [headers[f"x-{name}"] for name in ("forwarded-for", "real-ip", "forwarded-proto", "forwarded-host")] == [
            address_of("m2"), address_of("m2"), "https", "shop.test"]
    assert entrance.curl("http://shop.test/", "-d", "item=1")[0] == 308


def test_an_unsafe_request_is_carried_out_once_when_the_service_dies(entrance: Entrance) -> None:
    check_orders(entrance, SHOP, ("--http1.1", "--http2"))


def test_the_longest_path_wins_by_whole_segments(entrance: Entrance) -> None:
    entrance.start("api", site_unit("api", 8001, "shop.test/api", "only.test/a+b/c", fleet="MachineName=m1"))
    entrance.start("deep", site_unit("deep", 8002, "shop.test/api/v2", fleet="MachineName=m1"))
    wait_for("both answer", lambda: [entrance.get(SHOP + path)["site"] for path in ("api", "api/v2")] == ["api", "deep"])
    for path, site in {"": "shop", "apis": "shop", "api?x=/v2": "api", "api/": "api", "api/v22": "api", "api/v2/x": "deep", "/api//v2": "deep",
                       "%61pi": "api", "API": "shop"}.items():
        assert entrance.get(SHOP + path)["site"] == site, path
    assert entrance.get("https://only.test/a+b/c/d..e")["path"] == "/a+b/c/d..e"
    assert entrance.curl("https://only.test/a+b") == (404, "Nothing is published at this path.\n")
    for path in ("..", "../x", "%2e%2E/x", ".%2e%2fx", "..;/x", "..%5cx", "%00/../x", "%zz"):
        assert entrance.curl(f"https://only.test/a+b/c/{path}")[0] == 400, path
    entrance.sh("faering fleet stop deep")
    entrance.wait(SHOP + "api/v2", status=503)
    assert "no instance" in entrance.curl(SHOP + "api/v2")[1]
    entrance.sh("faering fleet destroy deep")


def test_limits_hold_for_every_spelling_of_a_name(entrance: Entrance) -> None:
    assert "is not an address or a range" in entrance.refused("faering entrance limit shop.test '10.0.0.0/8 if'")
    assert "is not a host name" in entrance.refused("faering entrance limit shop.test/api 10.0.0.0/8")
    entrance.sh(f"faering entrance limit SHOP.test. {address_of('m1')} 2001:db8::/32")
    for user, password in enumerate((r"pass\302\240", "pass ", r"one\r\ntwo", r"k\344se")):
        assert "warning: " in entrance.sh(rf"printf '{password}\r\n' | faering entrance password shop.test u{user} --password-stdin 2>&1")
        entrance.wait(SHOP, status=401)
        entrance.wait(SHOP, "-H", "Authorization: Basic " + entrance.sh(f"printf 'u{user}:{password}' | base64").strip())
    entrance.sh(r"""printf "\377\376p\0a\0 \0s\0s\0:\0'\0#\0\344\0\r\0\n\0" | faering entrance password shop.test ann --password-stdin""")
    entrance.wait(SHOP, "-u", "ann:pa ss:'#ä")
    for user in range(4):
        entrance.sh(f"faering entrance password shop.test u{user} --remove")
    assert "authorization" not in entrance.get(SHOP, "-u", "ann:pa ss:'#ä")["headers"]
    assert entrance.curl(SHOP, "-u", "ann:wrong")[0] == 401
    assert entrance.curl(SHOP, "-d", "item=1")[0] == 401
    assert entrance.curl(SHOP, "-u", "ann:pa ss:'#ä", "-d", "item=1", sender="m2")[0] == 403
    assert entrance.curl(SHOP, "-u", "ann:pa ss:'#ä", "-H", f"X-Forwarded-For: {address_of('m1')}", sender="m2")[0] == 403
    for host in ("SHOP.TEST", "shop.test.", "shop.test:443", "shop.test.:1", "shop.test:"):
        assert entrance.curl("https://only.test/", "-H", f"Host: {host}")[0] == 401, host
    for host in ("only.test:@shop.test", "shop.test, only.test", "shop.test.."):
        assert entrance.curl("https://only.test/a+b/c", "--http1.1", "-H", f"Host: {host}")[0] in (400, 404), host
    for path in ("api", "/api", "%61pi", ".well-known/acme-challenge/../../api", ".well-known/acme-challenge/"):
        assert entrance.curl(SHOP + path)[0] in (400, 401), path
    assert "$6$" not in entrance.sh(f"faering entrance show --json; {ETCDCTL} get /_faering/files/entrance/settings")
    assert "no longer asks" in entrance.sh("faering entrance limit shop.test none; faering entrance password shop.test ann --remove")
    entrance.wait(SHOP, through=ALL)
    assert entrance.state()["settings"] == {}


def test_only_trusted_proxies_can_name_the_visitor(entrance: Entrance) -> None:
    def visitor(*options: str, url: str = SHOP, sender: str = "m2") -> str:
        return entrance.get(url, *options, sender=sender)["headers"]["x-forwarded-for"]

    chain = ("-H", "X-Forwarded-For: 203.0.113.9, 198.51.100.7, 192.0.2.1")
    assert "needs trusted proxies" in entrance.refused("faering entrance set --proxy-protocol on")
    entrance.sh(f"faering entrance set --proxies {address_of('m2')},192.0.2.0/24")
    wait_for("the proxy is believed", lambda: visitor(*chain) == "198.51.100.7")
    assert visitor(*chain, sender="m3") == address_of("m3") and visitor() == address_of("m2")
    assert visitor("-H", "X-Forwarded-For: 203.0.113.9, unknown") == address_of("m2")
    assert visitor(*chain, "-H", "X-Forwarded-Proto: https", url="http://shop.test/") == "198.51.100.7"
    assert entrance.curl("http://shop.test/", "-H", "X-Forwarded-Proto: https", sender="m3")[0] == 308
    assert visitor(*chain, "-d", "item=1") == "198.51.100.7" and visitor(*chain, "-d", "item=1", sender="m3") == address_of("m3")
    check_orders(entrance, "http://shop.test/", ("--http1.1",), "-H", "X-Forwarded-Proto: https", sender="m2")
    entrance.sh("faering entrance set --proxy-protocol on")
    entrance.machines.write("m2", "/root/proxy.py", f"""import socket, ssl
plain = socket.create_connection(("{address_of("m1")}", 443))
plain.send(b"PROXY TCP4 198.51.100.8 192.0.2.2 1234 443\\r\\n")
secure = ssl._create_unverified_context().wrap_socket(plain)
secure.send(b"GET / HTTP/1.0\\r\\nHost: shop.test\\r\\nX-Forwarded-For: 203.0.113.9\\r\\n\\r\\n")
print(secure.makefile().read())""")
    wait_for("its header is read", lambda: entrance.machines.sh("m2", "python3 /root/proxy.py"), lambda text: '"x-real-ip": "198.51.100.8"' in text)
    assert visitor("--haproxy-protocol", *chain, "-d", "item=1") == "198.51.100.7"
    assert visitor(sender="m3") == address_of("m3") and entrance.curl(SHOP, "--haproxy-protocol", sender="m3")[0] == 0
    entrance.sh("faering entrance set --proxies none --proxy-protocol off")


def test_after_a_reload_a_websocket_stays_and_an_idle_connection_gets_the_new_rules(entrance: Entrance) -> None:
    entrance.start("live", site_unit("old", 8003, "live.test", fleet="MachineName=m1"))
    entrance.wait("https://live.test/")
    with entrance.visitor("hold", address_of("m1"), "live.test") as process:
        assert process.stdout.readline() == "101 200\n"
        entrance.sh("faering entrance limit live.test 192.0.2.1")
        entrance.wait("https://live.test/", status=403)
        assert process.communicate("\n")[0].strip() == "echo This site is not open to your address."
    entrance.sh("faering fleet destroy live; faering entrance limit live.test none")


def test_own_certificates_are_checked_and_cover_wildcards(entrance: Entrance, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    good, other, expired = authority.issue("good", "DNS:*.own.test"), authority.issue("other"), authority.issue_expired("expired")
    root = Path(authority.cert).read_text()
    for name, text in {"ca.pem": root, "chain.pem": (Path(good.cert).read_text() + root).replace("\n", "\r\n"), "key.pem": Path(good.key).read_text(),
                       "back.pem": root + Path(good.cert).read_text(), "other.pem": Path(other.key).read_text(),
                       "old.pem": Path(expired.cert).read_text() + Path(expired.key).read_text()}.items():
        entrance.machines.write("m1", f"/root/own/{name}", text)
    for files, reason in {"chain.pem other.pem": "does not belong", "back.pem key.pem": "certificate first", "old.pem": "has expired",
                          "chain.pem": "no private key", "key.pem key.pem": "is missing", f"{SITE} key.pem": "not in PEM form"}.items():
        assert reason in entrance.refused(f"cd /root/own; faering entrance add-cert {files}")
    assert "for *.own.test until" in entrance.sh("cd /root/own; faering entrance add-cert chain.pem key.pem")
    entrance.start("own", site_unit("own", 8004, "a.own.test", "b.a.own.test", fleet="MachineName=m1"))
    entrance.wait("https://a.own.test/", "--cacert", "/root/own/ca.pem", through=ALL)
    assert entrance.certificate("b.a.own.test")["source"] == "local"
    entrance.sh("faering entrance remove-cert '*.own.test'")
    entrance.wait("https://a.own.test/", "--cacert", "/root/local.pem")
    assert "no such certificate" in entrance.refused("faering entrance remove-cert '*.own.test'")
    entrance.sh("faering fleet destroy own api")


def test_a_certificate_is_refused_if_no_client_could_use_it(entrance: Entrance) -> None:
    """The verdicts are those of curl with OpenSSL 3.0 and of Chromium 156, through HAProxy."""
    entrance.machines.write("m1", "/root/odd.sh", """cd /root; new="openssl req -nodes -newkey ec -pkeyopt ec_paramgen_curve"
        $new:P-256 -x509 -subj /CN=ca -keyout odd-ca.key -out odd-ca.pem $4
        printf 'subjectAltName=DNS:odd.test\\n%s\\n' "$2" >odd.ext
        $new:$1 -subj /CN=odd -keyout odd.key | openssl x509 -req -CA odd-ca.pem -CAkey odd-ca.key -extfile odd.ext $3 | cat - odd-ca.pem >odd.pem""")
    for words, code, said in ((["P-384", ""], 0, ""), (["P-256", "basicConstraints=CA:TRUE"], 0, ""),
                              (["P-521", ""], 0, "Chrome refuses"), (["P-256", "keyUsage=keyAgreement"], 0, "lacks digitalSignature"),
                              (["P-256", "", "-sha224"], 0, "Chrome refuses"), (["P-256", "nsCertType=client"], 0, "curl and other"),
                              (["P-256", "extendedKeyUsage=anyExtendedKeyUsage"], 0, "curl and other"),
                              (["secp256k1", ""], 1, "the curve secp256k1"), (["P-224", ""], 1, "the curve secp224r1"),
                              (["P-256 -pkeyopt ec_param_enc:explicit", ""], 1, "explicit parameters"),
                              (["P-256", "extendedKeyUsage=clientAuth"], 1, "lacks serverAuth"), (["P-256", "keyUsage=keyCertSign"], 1, "digitalSignature"),
                              (["P-256", "1.2.3.4=critical,ASN1:NULL"], 1, "critical extension"), (["P-256", "", "-sha1"], 1, "too weak"),
                              (["P-256", "subjectAltName=DNS:*.test"], 1, "wildcard"), (["P-256", "subjectAltName=IP:192.0.2.1"], 1, "no host"),
                              (["P-256", "", "", "-addext extendedKeyUsage=clientAuth"], 1, "lacks serverAuth"),
                              (["P-256", "", "", "-addext keyUsage=digitalSignature"], 1, "certificate 2"),
                              (["P-256", "", "", "-addext nameConstraints=critical,permitted;DNS:other.test"], 1, "subtree")):
        assert entrance.machines.run("m1", "sh", "-e", "/root/odd.sh", *words).returncode == 0
        done = entrance.machines.run("m1", "faering", "entrance", "add-cert", "/root/odd.pem", "/root/odd.key")
        assert done.returncode == code and said in done.stderr and bool(said) == bool(done.stderr), (words, done)
    entrance.sh("faering entrance remove-cert odd.test")


def test_one_machine_orders_for_all_and_a_renewal_loses_no_request(entrance: Entrance, pebble: Pebble) -> None:
    assert "nothing is ordered" in entrance.refused("faering entrance renew shop.test")
    assert "add --yes" in entrance.refused(f"faering entrance acme {pebble.url}")
    entrance.sh(f"faering entrance acme {pebble.url} --yes")
    wait_for("its root is missed", lambda: "is not trusted" in problems(entrance))
    assert "terms" in pebble.choose()
    pebble.follow(Pebble.DELIVERED)
    entrance.wait(SHOP, "--cacert", Pebble.ROOT, through=ALL)
    (first,), worker = {entrance.serial("shop.test", machine) for machine in ALL}, entrance.worker()
    with entrance.load("shop.test", 300) as result, entrance.background("faering", "entrance", "renew", "shop.test") as renewal:
        pebble.follow(Pebble.DELIVERED, 2)
        assert "Pebble" in renewal.communicate()[0] and renewal.returncode == 0
        wait_for("the new one is served", lambda: entrance.serial("shop.test") != first)
    assert result["lost"] == [] and entrance.worker() == worker


def test_a_failed_order_says_why(entrance: Entrance, pebble: Pebble) -> None:
    entrance.sh(f"""ip address add 10.66.0.200/32 dev lo
        nft 'table ip test {{ chain out {{ type nat hook output priority -100; ip daddr 10.66.0.200 tcp dport 80 dnat to 10.66.0.11:8000; }}
            chain closed {{ type filter hook output priority 0; ip daddr {address_of("m3")} tcp dport 80 reject with tcp reset; }}; }}'""")
    pebble.point("away.test", "10.66.0.200")
    pebble.point("closed.test", address_of("m3"))
    entrance.start("wrong", site_unit("wrong", 8005, "away.test", "closed.test", fleet="MachineName=m1"))
    pebble.follow(Pebble.INVALID, 2)
    text = wait_for("both have failed", lambda: problems(entrance), lambda text: text.count("has failed") == 2)
    assert "away.test has failed: DNS points elsewhere" in text and f"closed.test has failed: port 80 of {address_of('m3')} is closed" in text
    assert "local CA; the order failed" in entrance.sh("faering entrance list")
    entrance.wait("https://away.test/", "--cacert", "/root/local.pem")
    entrance.sh("nft delete table ip test;  faering fleet destroy wrong")


def test_a_refused_configuration_leaves_the_earlier_one_and_instances_still_change(entrance: Entrance) -> None:
    entrance.machines.write("m1", "/root/pair@.service", site_unit("%i", "80%i", "pair.test", fleet="MachineName=m1"))
    entrance.sh("faering fleet submit /root/pair@.service; faering fleet start pair@11")
    entrance.wait("https://pair.test/", through=("m2",))
    entrance.machines.write("m2", "/root/strict", '#!/bin/sh\n[ "$1" != -c ] && exec /root/haproxy "$@"\n')
    entrance.machines.sh("m2", "cp /usr/sbin/haproxy /root; chmod +x /root/strict; mount --bind /root/strict /usr/sbin/haproxy")
    entrance.sh("faering entrance limit shop.test 192.0.2.1")
    wait_for("m2 says so", lambda: "on m2: the new configuration is refused" in problems(entrance))
    assert entrance.curl(SHOP, through="m2")[0] == 200
    entrance.sh("faering fleet start pair@12")
    wait_for("it gets requests", lambda: entrance.get("https://pair.test/", through="m2")["site"] == "12")
    with entrance.load("pair.test", 50, through="m2") as result:
        entrance.sh("faering fleet destroy pair@11")
    assert result["lost"] == []
    entrance.sh("faering fleet destroy pair@12 pair@")
    entrance.machines.sh("m2", "umount --lazy /usr/sbin/haproxy")
    entrance.sh("faering entrance limit shop.test none")
    entrance.wait(SHOP, through=ALL)
    wait_for("all is well", lambda: problems(entrance) == "")


def test_a_restart_of_fleet_a_new_key_and_a_drain_reload_nothing(entrance: Entrance) -> None:
    for host in ("pair", "away"):  # the last changes have arrived
        entrance.wait(f"https://{host}.test/", status=404, through=("m2",))
    worker, before = entrance.worker("m2"), entrance.certificate("shop.test")
    with entrance.load("shop.test", 100, through="m2") as result:
        entrance.machines.sh("m2", "kill -HUP $(pidof faering-fleet)")
        entrance.sh("faering files replace-key")
        assert "entrance" not in entrance.sh("faering fleet whatif node-loss m2; faering machine drain m2; faering machine uncordon m2")
    assert result["lost"] == [] and entrance.worker("m2") == worker
    assert entrance.certificate("shop.test") == before


def test_machines_can_be_chosen_and_the_others_forget_the_keys(entrance: Entrance) -> None:
    entrance.sh("faering entrance set --machines entrance=yes")
    wait_for("nobody has it", lambda: "no machine runs the entrance" in problems(entrance))
    patch = [{"op": "add", "path": f"/{entrance.machines.sh('m1', 'cat /etc/machine-id').strip()}/metadata/entrance", "value": {"value": "yes"}}]
    entrance.sh(f"curl -fsS -X PATCH -H 'Content-Type: application/json' -d '{json.dumps(patch)}' --unix-socket /run/faering/fleet.sock "
                "http://localhost/fleet/v1/machines")
    wait_for("m1 has it", entrance.machine_states, lambda states: states == {"m1": "serving"})
    wait_for("m2 has no key", lambda: entrance.machines.run("m2", "test", "-e", "/run/faering/entrance").returncode == 1)
    entrance.sh("faering entrance set --machines all")
    wait_for("all have it", entrance.machine_states, lambda states: states == dict.fromkeys(ALL, "serving"))
    entrance.wait(SHOP, "--cacert", Pebble.ROOT, through=ALL)


def test_the_entrance_goes_with_the_last_name_and_certificates_stay(entrance: Entrance) -> None:
    serial = entrance.serial("shop.test")
    entrance.sh("faering fleet destroy shop")
    wait_for("nothing is left", lambda: entrance.sh("faering fleet list-unit-files --no-legend; faering files list --no-legend") == "")
    entrance.wait(SHOP, status=0)
    entrance.sh("faering fleet start /root/shop.service")
    entrance.wait(SHOP)
    assert entrance.serial("shop.test") == serial


@pytest.mark.full
def test_a_thousand_names(entrance: Entrance) -> None:
    entrance.sh("faering entrance acme none")
    entrance.start("many", site_unit("many", 8006, *(f"n{number}.test" for number in range(1000)), fleet="MachineName=m1"))
    wait_for("all are signed", lambda: entrance.sh("faering entrance list").count("local CA"), lambda count: count == 1000, 300)
    for host in ("n0", "n500", "n999"):
        entrance.wait(f"https://{host}.test/", "--cacert", "/root/local.pem", through=ALL)
    entrance.sh("faering fleet destroy many")
    wait_for("their records go", lambda: entrance.sh(f"{ETCDCTL} ls /_faering/files/entrance/names").count("\n") < 10, seconds=300)


def test_traffic_goes_on_without_a_majority(entrance: Entrance) -> None:
    wait_for("all instances are known", lambda: {entrance.get(SHOP)["machine"] for _ in range(6)} == set(ALL))
    for machine in ("m2", "m3"):
        entrance.machines.pull_plug(machine)
    wait_for("the dead are avoided", lambda: all(entrance.get(SHOP, "-m", "0.9")["machine"] == "m1" for _ in range(4)))
