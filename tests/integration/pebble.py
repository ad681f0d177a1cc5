"""Debian's ACME server for tests, with a DNS server of its own, inside one of a test's machines. Both end with that machine."""
import json
import shlex
import shutil
from collections.abc import Callable

import pytest
from fleets import wait_for

FOLDER = "/root/pebble"
SILENCE_SECONDS = 50  # between two steps of an order
STEPS_MAX = 500
needs_pebble = pytest.mark.skipif(not all(shutil.which(name, path="/usr/sbin:/usr/bin") for name in ("pebble", "haproxy", "dehydrated")),
                                  reason="needs pebble, haproxy and dehydrated")


class Pebble:
    """`sh` runs a script in the machine at `address`, such as `functools.partial(machines.sh, "m1")`.

    Every name leads to `names_lead_to` (default: that machine) until `point()` says otherwise. In that machine, `ROOT` verifies the certificates
    that Pebble issues. `bad_nonces` is the percentage of nonces that it refuses.
    """

    ROOT = f"{FOLDER}/root.pem"
    DELIVERED, INVALID = "POST /certZ/", "set INVALID by completed challenge"  # how its log ends an order

    def __init__(self, sh: Callable[[str], str], address: str, names_lead_to: str = "", bad_nonces: int = 0):
        self.sh, self.url = sh, f"https://{address}:14000/dir"
        settings = {"listenAddress": f"{address}:14000", "managementListenAddress": f"{address}:15000", "certificate": "tls.pem",
                    "privateKey": "tls.key", "httpPort": 80, "tlsPort": 443}
        sh(f"""mkdir -p {FOLDER}; cd {FOLDER}; echo {shlex.quote(json.dumps({"pebble": settings}))} >pebble.json
            openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out tls.pem -subj /CN=pebble \
                -addext subjectAltName=IP:{address} 2>/dev/null
            doh=$(pebble-challtestsrv -h 2>&1 | grep -q -e '-doh ' && echo -doh= || true)
            setsid pebble-challtestsrv -defaultIPv4 {names_lead_to or address} -defaultIPv6 '' -http01 '' -https01 '' -tlsalpn01 '' $doh \
                </dev/null >dns.log 2>&1 &
            PEBBLE_VA_NOSLEEP=1 PEBBLE_AUTHZREUSE=0 PEBBLE_WFE_NONCEREJECT={bad_nonces} \
                setsid pebble -config pebble.json -dnsserver 127.0.0.1:8053 </dev/null >pebble.log 2>&1 &""")
        wait_for("Pebble and its DNS server answer",
                 lambda: sh(f"curl -s -o /dev/null http://127.0.0.1:8055/ && "
                            f"curl -fsS --cacert {FOLDER}/tls.pem -o {self.ROOT} https://{address}:15000/roots/0 && echo yes"))

    def choose(self) -> str:
        """Makes the cluster order from Pebble. The machine must be a voter."""
        return self.sh(f"faering entrance acme {self.url} --root {FOLDER}/tls.pem --yes 2>&1")

    def follow(self, end: str, times: int = 1) -> None:
        """Waits until the log has had `end` so often, and fails when orders stand still before that.

        An order is hundreds of processes, one after the other. How long it takes depends on what else the processors do, so each step is awaited.
        """
        log = ""
        for _ in range(STEPS_MAX):
            if log.count(end) >= times:
                return
            before = log
            log = self.sh(f"cd {FOLDER}; timeout {SILENCE_SECONDS} tail -f -c +{len(before.encode()) + 1} pebble.log | head -c 1 >/dev/null; cat pebble.log")
            if log == before:
                break
        raise AssertionError(f"Pebble has logged {end!r} {log.count(end)} of {times} times:\n{log[-2000:]}")

    def point(self, host: str, address: str) -> None:
        for path, body in (("clear-a", {"host": host}), ("add-a", {"host": host, "addresses": [address]})):
            self.sh(f"curl -fsS -d {shlex.quote(json.dumps(body))} http://127.0.0.1:8055/{path}")
