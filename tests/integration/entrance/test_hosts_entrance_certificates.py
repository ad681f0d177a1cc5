"""Orders by DNS, certificates that browsers distrust, and Retry-After: a voter with BIND, lego and two Pebbles, and a worker."""
import base64
import email.utils
import json
import shutil
import time
from collections.abc import Iterator

import pytest
from fleets import wait_for
from host_clusters import CLUSTER, PASSPHRASE, join
from host_units import start_service
from hosts import Host, Hosts, import_image, needs_hosts
from pebble import needs_pebble
from released_build import boot_build, build_release
from stores import BUILD, ROOT

pytestmark = [needs_hosts, needs_pebble, pytest.mark.in_order,
              pytest.mark.skipif(not all(shutil.which(name, path="/usr/sbin:/usr/bin") for name in ("named", "lego")), reason="needs BIND and lego")]

SECONDS = 60
CA = "/root/ca"
GOOD, STAGING = 14000, 14001  # the machines have the root of the first
IMAGE = "goacme/lego:v4.35.2"
SECRET = base64.b64encode(b"only for the name server of a test").decode()
VARIABLES = ("RFC2136_NAMESERVER=127.0.0.1:53\nRFC2136_TSIG_KEY=acme\nRFC2136_TSIG_ALGORITHM=hmac-sha256.\n"
             f"RFC2136_SEQUENCE_INTERVAL=1\nRFC2136_POLLING_INTERVAL=1\nRFC2136_TSIG_SECRET={SECRET}\n")
DNS = "faering entrance dns home.test rfc2136 --resolvers 127.0.0.1 --env-file /root/dns.env"
HOME = ("home.test", "a.home.test", "*.home.test", "x.lab.home.test")
NAMED = f"""options {{ directory "{CA}"; pid-file none; listen-on {{ 127.0.0.1; }}; listen-on-v6 {{ none; }}; recursion no; dnssec-validation no; notify no; }};
controls {{ }};
key acme {{ algorithm hmac-sha256; secret "{SECRET}"; }};
zone "test" {{ type primary; file "zone"; update-policy {{ grant acme zonesub TXT; }}; }};
"""
ZONE = "$TTL 1\n@ SOA ns root 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\n* A 127.0.0.1\n*.home A 127.0.0.1\n"
# It stands in for the image of Docker Hub, which the hosts cannot reach.
MAKE_IMAGE = f"""mkdir -p /tmp/lego; cp --parents -L /usr/bin/lego $(ldd /usr/bin/lego | grep -o '/[^ ]*') /tmp/lego
tar -C /tmp/lego -c . | docker import --change 'ENTRYPOINT ["/usr/bin/lego"]' - {IMAGE}; rm -r /tmp/lego"""
# Debian's lego is older than the habit of sleeping for Retry-After. This image says what 4.35 says then.
SLEEPER = """FROM bb
ENTRYPOINT ["/bin/sh", "-c", "echo '2027/01/02 03:04:05 [DEBUG] POST https://ca/new (status: 503): retrying in 2h0m0s (5 left)' >&2; exec sleep 1d"]
"""


def serve(host: Host) -> None:
    """Each call gives the Pebbles new roots. Earlier ones stay trusted."""
    host.write(f"{CA}/named.conf", NAMED)
    host.write(f"{CA}/zone", ZONE)
    host.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
    host.write(f"{CA}/front.py", (ROOT / "tests/integration/acme_front.py").read_text(encoding="utf-8"))
    run = f"systemd-run -q --working-directory {CA}"
    host.sh(f"""cd {CA}; rm -f zone.jnl; {run} named -g -n 1 -c {CA}/named.conf
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.pem -subj /CN=pebble \
            -addext subjectAltName=IP:127.0.0.1 2>/dev/null""")
    for port in (GOOD, STAGING):
        host.write(f"{CA}/{port}.json", json.dumps({"pebble": {
            "listenAddress": f"127.0.0.1:{port + 100}", "managementListenAddress": f"127.0.0.1:{port + 200}", "certificate": "tls.pem",
            "privateKey": "tls.key", "httpPort": 80, "tlsPort": 443}}))
        host.sh(f"""{run} -E PEBBLE_VA_NOSLEEP=1 -E PEBBLE_AUTHZREUSE=0 -E PEBBLE_WFE_NONCEREJECT=0 pebble -config {port}.json -dnsserver 127.0.0.1:53
            {run} python3 front.py {port} {port + 100}""")
        wait_for("Pebble answers", lambda port=port: host.run("sh", "-ec", f"""cd {CA}; curl -fs --cacert tls.pem https://127.0.0.1:{port}/dir
            curl -fs --cacert tls.pem -o {port}.pem https://127.0.0.1:{port + 200}/roots/0""").returncode == 0, seconds=SECONDS)
    host.sh(f"cp {CA}/{GOOD}.pem /etc/ssl/certs/$(openssl x509 -noout -hash -in {CA}/{GOOD}.pem).0")


def choose(host: Host, port: int) -> None:
    """lego 4.9.1 needs a contact."""
    host.sh(f"faering entrance acme https://127.0.0.1:{port}/dir --root {CA}/tls.pem --email ann@example.org --yes")


def publish(host: Host, name: str, *names: str) -> None:
    start_service(host, name, "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\n" + "".join(f"Publish={one} 8000\n" for one in names))


def state(host: Host) -> dict:
    return json.loads(host.sh("faering entrance show --json"))


def await_state(host: Host, name: str, **wanted: object) -> dict:
    return wait_for(f"{name} has {wanted}", lambda: state(host)["certificates"].get(name, {}),
                    lambda one: one and all(one.get(key) == value for key, value in wanted.items()), SECONDS)


def problems(host: Host) -> str:
    found = json.loads(host.sh("faering status --json || true"))["problems"]
    return "\n".join(" ".join(map(str, one.values())) for one in found if one["kind"] == "certificate")


def refused(host: Host, script: str) -> str:
    done = host.run("sh", "-c", script, timeout=SECONDS)
    assert done.returncode == 1, done
    return done.stderr


def served(host: Host, name: str, port: int, address: str = "127.0.0.1") -> str:
    """The serial number and the names of what visitors get, as soon as it is of that CA."""
    name = name.replace("*", "any")
    script = (f"openssl s_client -connect {address}:443 -servername {name} -verify_hostname {name} -CAfile {CA}/{port}.pem -no-CApath -no-CAstore "
              "-verify_return_error </dev/null >/tmp/served && openssl x509 -in /tmp/served -noout -serial -ext subjectAltName")
    return wait_for(f"{name} has a certificate of {port}", lambda: host.run("sh", "-c", script).stdout, seconds=SECONDS)


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """A voter, a worker, and a machine that is free."""
    with Hosts(tmp_path_factory.mktemp("certificates"), 3) as hosts:
        hosts.power_on()
        hosts[0].ok("faering", "cluster", "init")
        join(hosts[1], hosts[0], "--worker")
        hosts[0].ok("faering", "machine", "allow-secrets", hosts[1].name)
        serve(hosts[0])
        import_image(hosts[0])
        hosts[0].write("/root/dns.env", VARIABLES)
        yield hosts


@pytest.fixture(name="host")
def host_fixture(hosts: Hosts) -> Host:
    return hosts[0]


def test_bad_settings_are_refused_without_their_values(host: Host) -> None:
    for text, reason in {f'TOKEN="{SECRET}"': "TOKEN is in quotes", "TOKEN_FILE=/root/x": "give the value itself", SECRET.strip("="): "NAME=VALUE"}.items():
        host.write("/root/bad.env", text)
        said = refused(host, "faering entrance dns home.test rfc2136 --env-file /root/bad.env")
        assert reason in said and SECRET[:12] not in said
    assert "is not a domain" in refused(host, "faering entrance dns '*.home.test' rfc2136")
    assert "not ordered by DNS" in refused(host, "faering entrance dns home.test none")
    assert "until \"faering entrance acme\"" in host.sh(f"{DNS} 2>&1")
    host.sh("faering entrance dns home.test none")


def test_a_failure_says_why_and_leaves_the_valid_certificate(host: Host) -> None:
    choose(host, GOOD)
    publish(host, "first", "a.home.test", "shop.test")
    before = served(host, "a.home.test", GOOD)
    served(host, "shop.test", GOOD)
    host.sh(MAKE_IMAGE)
    host.write("/root/wrong.env", VARIABLES.replace(SECRET, base64.b64encode(b"guessed").decode()))
    for words, reason in {"rfc2136 --image 127.0.0.1:1/lego": "image cannot be pulled", "cloudfair": "does not know this provider",
                          "rfc2136": "RFC2136_NAMESERVER", "rfc2136 --resolvers 127.0.0.1 --env-file /root/wrong.env": "has not taken the record"}.items():
        host.sh(f"faering entrance dns home.test {words}")
        await_state(host, "a.home.test", order="failed")
        assert reason in problems(host) and reason in host.sh("faering entrance list 2>&1")
    assert "has not taken the record" in refused(host, "faering entrance renew a.home.test")
    assert served(host, "a.home.test", GOOD) == before


def test_a_distrusted_wildcard_serves_only_names_without_a_better_certificate(host: Host) -> None:
    before = served(host, "a.home.test", GOOD), served(host, "shop.test", GOOD)
    choose(host, STAGING)
    host.sh(DNS)
    publish(host, "second", "home.test")
    served(host, "home.test", STAGING)
    for name in ("a.home.test", "shop.test"):
        assert "nothing renews it" in await_state(host, name, held=True)["problem"]
    assert "renew shop.test --replace-trusted" in problems(host) and "is held back" in host.sh("faering entrance list")
    assert "is held back" in refused(host, "faering entrance renew shop.test")
    assert (served(host, "a.home.test", GOOD), served(host, "shop.test", GOOD)) == before
    choose(host, GOOD)
    served(host, "home.test", GOOD)
    wait_for("all is well", lambda: problems(host), lambda text: not text, SECONDS)
    assert served(host, "shop.test", GOOD) == before[1]


def test_wildcards_are_ordered_while_port_80_is_closed(hosts: Hosts, host: Host) -> None:
    host.sh("nft 'table inet closed { chain in { type filter hook input priority 0; tcp dport 80 reject with tcp reset; }; }'")
    try:
        host.sh("(printf '\\357\\273\\277'; sed 's/$/\\r/' /root/dns.env) | iconv -f UTF-8 -t UTF-16LE >/root/windows.env")
        host.sh(DNS.replace("dns.env", "windows.env"))
        publish(host, "third", *HOME[2:])
        assert "DNS:*.lab.home.test" in served(host, "x.lab.home.test", GOOD)
        (one,) = {served(host, name, GOOD) for name in HOME[:3]}
        assert "DNS:*.home.test" in one and "DNS:home.test" in one
        assert "Pebble" in host.sh("faering entrance renew '*.home.test'")
        wait_for("the worker has the new one", lambda: served(host, "home.test", GOOD, hosts[1].address) != one, seconds=SECONDS)
    finally:
        host.sh("nft delete table inet closed")
    assert host.sh("docker ps -aq; ls /run/faering | grep entrance-order || true") == ""


def test_the_variables_stay_sealed(hosts: Hosts, host: Host) -> None:
    shared = hosts[1].sh(f"curl -fsS --cacert {CLUSTER}/ca.pem --cert {CLUSTER}/machine.pem --key {CLUSTER}/machine-key.pem "
                         f"https://{host.address}:49154/faering/v1/sealed/entrance")
    assert "rfc2136" in shared and SECRET not in shared
    assert state(host)["domains"] == {"home.test": {"provider": "rfc2136", "resolvers": ["127.0.0.1"]}}
    assert "home.test, through rfc2136" in host.sh("faering entrance show")
    for one in (host, hosts[1]):
        assert SECRET not in one.sh("journalctl") and one.sh(f"grep -rlsF -D skip {SECRET} /var/lib/faering /run/faering || true") == ""


def test_only_the_user_replaces_a_trusted_certificate(host: Host) -> None:
    host.sh("cd /root; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout own.key -out own.pem -subj /CN=shop "
            "-addext subjectAltName=DNS:shop.test")
    assert "shop.test has a certificate that browsers trust" in refused(host, "cd /root; faering entrance add-cert own.pem own.key")
    host.sh("cd /root; faering entrance add-cert own.pem own.key --replace-trusted; faering entrance add-cert own.pem own.key")
    await_state(host, "shop.test", source="own")
    host.sh("faering entrance remove-cert shop.test; faering fleet destroy third")
    choose(host, STAGING)
    for name in ("shop.test", "home.test"):
        await_state(host, name, held=True)
    for name in ("shop.test", "a.home.test"):
        host.sh(f"faering entrance renew {name} --replace-trusted")
        served(host, name, STAGING)
    choose(host, GOOD)
    for name in ("shop.test", "home.test"):
        served(host, name, GOOD)


@pytest.mark.variant
@pytest.mark.parametrize("name, path, status, form", [
    ("shop.test", "/order-plz", 429, "seconds"), ("shop.test", "/nonce-plz", 503, "date"), ("shop.test", "/dir", 503, "seconds"),
    ("shop.test", "/order-plz", 429, "detail"), ("home.test", "/order-plz", 429, "detail")])
def test_an_order_waits_as_the_server_asks(host: Host, name: str, path: str, status: int, form: str) -> None:
    until = int(time.time()) + 20
    detail = time.strftime("too many certificates (5) already issued, retry after %F %T UTC: see the manual", time.gmtime(until))
    retry = {"seconds": "20", "date": email.utils.formatdate(until, usegmt=True), "detail": ""}[form]
    other = "home.test" if name == "shop.test" else "shop.test"
    host.write(f"{CA}/refusal", json.dumps({"path": path, "status": status, "retry": retry, "detail": detail if form == "detail" else "busy"}))
    try:
        assert "has asked to wait until" in refused(host, f"faering entrance renew {name}")
    finally:
        host.sh(f"rm {CA}/refusal")
    assert host.sh(f"cat {CA}/refused; rm {CA}/refused") == f"{path}\n"
    assert "tries at once" not in problems(host)
    assert f"nothing is ordered for {name} now" in refused(host, f"faering entrance renew {name}")
    if form == "detail":
        host.sh(f"faering entrance renew {other}")
    else:
        assert f"nothing is ordered for {other} now" in refused(host, f"faering entrance renew {other}")
    await_state(host, name, waits=None)
    assert time.time() >= until
    host.sh(f"faering entrance renew {name}")


@pytest.mark.variant
def test_a_compose_file_names_the_provider(host: Host) -> None:
    def deploy(dns: object, options: str = "--yes") -> str:
        host.write("/srv/site/compose.yaml", json.dumps({"x-faering": {"dns": dns}, "services": {
            "web": {"image": "bb", "command": "/bin/busybox httpd -f -p 80", "init": True, "x-faering": {"publish": "80=www.site.test"}}}}))
        return host.sh(f"cd /srv/site; faering deploy {options} 2>&1 || true")

    dns = {"domain": "Site.test", "provider": "rfc2136", "env_file": "dns.env", "image": IMAGE, "resolvers": "127.0.0.1"}
    assert "dns needs domain and provider" in deploy({"domain": "site.test"})
    assert "/srv/site/dns.env" in deploy(dns)
    host.write("/srv/site/dns.env", VARIABLES)
    assert "twice" in deploy([dns, dns])
    assert "site.test by DNS, through rfc2136" in deploy([dns], "--dry-run") and "site.test" not in state(host)["domains"]
    assert "site.test by DNS" in deploy(dns)
    assert "DNS:*.site.test" in served(host, "www.site.test", GOOD)
    assert "by DNS" not in deploy(dns)
    host.write("/srv/site/dns.env", f"{VARIABLES}RFC2136_TTL=5\n")
    assert "site.test by DNS" in deploy(dns) and "by DNS" not in deploy(dns)
    host.sh("faering app remove site --yes; faering entrance dns site.test none")


@pytest.mark.variant
def test_a_lego_that_sleeps_for_hours_is_stopped(host: Host) -> None:
    host.write("/root/sleeper/Dockerfile", SLEEPER)
    host.sh(f"docker build -t sleeper /root/sleeper; {DNS} --image sleeper")
    assert "has asked to wait until" in refused(host, "faering entrance renew home.test")
    assert 7000 < await_state(host, "home.test", waits=True)["retry"] - time.time() <= 7200
    assert host.sh("docker ps -aq -f name=lego") == ""
    host.sh(DNS)


def test_a_backup_has_the_domain(hosts: Hosts, host: Host) -> None:
    free = hosts[2]
    for one in (host, free):
        one.write("/root/passphrase", "a long passphrase\n", 0o600)
    host.ok("faering", "backup", *PASSPHRASE, "/root/backup")
    free.path("/root/backup").write_bytes(host.path("/root/backup").read_bytes())
    free.ok("faering", "restore", *PASSPHRASE, "/root/backup")
    assert wait_for("it is read", lambda: state(free).get("domains"), seconds=SECONDS) == state(host)["domains"]
    free.power_off()


@pytest.mark.full
def test_a_fall_back_and_a_new_key_keep_the_domain(hosts: Hosts, host: Host) -> None:
    before = served(host, "home.test", GOOD), served(host, "shop.test", GOOD)
    host.sh(f"cp {CA}/{GOOD}.pem {CA}/first.pem")
    boot_build(hosts[1], build_release("2f994627"))
    trial = "faering entrance dns new.test rfc2136 2>&1 && faering entrance dns new.test none || true"
    wait_for("a new domain is refused", lambda: host.sh(trial), lambda said: "Upgrade all machines" in said, SECONDS)
    host.sh(DNS)
    hosts[1].power_off()
    boot_build(host, build_release("2f994627"))
    assert served(host, "shop.test", GOOD) == before[1]
    host.sh("faering files replace-key")
    assert "problem" not in state(host)
    serve(host)
    choose(host, GOOD)
    host.sh("faering entrance renew shop.test")  # that release does not note that the certificate is trusted
    boot_build(host, BUILD)
    host.sh(f"cp {CA}/first.pem {CA}/{GOOD}.pem")
    assert served(host, "home.test", GOOD) == before[0]
    host.sh("faering files replace-key")
    serve(host)
    choose(host, STAGING)
    for name in ("home.test", "shop.test"):
        await_state(host, name, held=True)
