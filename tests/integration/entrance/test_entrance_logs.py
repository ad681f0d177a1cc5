"""The entrance's log, and what `status` makes of its errors: with HAProxy 2.6 on m1, and 3.0 on m2."""
import os
import re
import shlex
from collections.abc import Iterator

import pytest
from caddy import install_newer_haproxy
from entrances import SLOW_SECONDS, Entrance, address_of
from fleets import wait_for
from machines import Machines
from stores import ROOT

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.variant, pytest.mark.in_order]

FAILING_TEXT = (ROOT / "tests/integration/failing_site.py").read_text(encoding="utf-8")
BOTH = ("m1", "m2")
ADVICE = "add https or h2c to --publish or Publish="
on_both = pytest.mark.parametrize("machine", BOTH)


def failing_unit(arguments: str, *published: str) -> str:
    return (f"[Service]\nExecStart=/usr/bin/python3 /root/failing.py {arguments}\n[X-Fleet]\nMachineName=m1\n"
            + "".join(f"Publish={one}\n" for one in published))


@pytest.fixture(scope="module", name="entrance")
def entrance_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Entrance]:
    with Machines(tmp_path_factory.mktemp("entrance-logs")) as machines:
        entrance = Entrance(machines)
        install_newer_haproxy(machines, "m2")
        machines.write("m1", "/root/failing.py", FAILING_TEXT)
        entrance.sh("cd /root; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x -keyout k -out c; cat c k >inner.pem")
        entrance.start("shop", failing_unit("8000", "shop.test 8000", "*.wild.test 8000", "notls.test 8000 https"))
        entrance.start("secure", failing_unit("8443 /root/inner.pem", "secure.test 8443"))
        entrance.start("gone", "[Service]\nExecStart=/bin/sh -c 'python3 /root/failing.py 8001 & echo $$! >/run/gone.pid; sleep 1d'\n"
                               "[X-Fleet]\nMachineName=m1\nPublish=gone.test 8001\nPublish=:2222 8001\n")
        for host in ("shop.test", "gone.test", "a.wild.test"):
            entrance.wait(f"https://{host}/", through=BOTH)
        entrance.wait("https://secure.test/", "--http1.1", status=502, through=BOTH)
        yield entrance


def log_of(entrance: Entrance, *words: str) -> list[str]:
    return entrance.sh(shlex.join(["faering", "entrance", "logs", "--since", "1h", *words])).splitlines()


def await_lines(entrance: Entrance, text: str, *words: str) -> list[str]:
    return wait_for(f"the log has {text}", lambda: [line for line in log_of(entrance, *words) if text in line])


def settle(entrance: Entrance, machine: str) -> list[str]:
    """The log, once it has an error that came after all earlier requests."""
    path = f"/own/{os.urandom(4).hex()}"
    entrance.curl(f"https://shop.test{path}", through=machine)
    await_lines(entrance, path)
    return log_of(entrance)


def set_access_log(entrance: Entrance, word: str) -> None:
    workers = {machine: entrance.worker(machine) for machine in BOTH}
    entrance.sh(f"faering entrance set --access-log {word}")
    wait_for("both have reloaded", lambda: all(entrance.worker(machine) not in ("", workers[machine]) for machine in BOTH))


def site_problems(entrance: Entrance) -> dict[str, dict]:
    return {one["subject"]: one for one in entrance.status()["problems"] if one["kind"] == "entrance"}


@on_both
def test_each_error_gets_one_line(entrance: Entrance, machine: str) -> None:
    entrance.sh("touch /run/cut")
    reasons = {"die": (502, "without an answer"), "junk": (502, "not valid HTTP"), "cut": (200, "broken off"), "own": (500, "service itself")}
    cases = [(word, method, version) for word in reasons for method in ("GET", "POST") for version in ("--http1.1", "--http2")]
    for word, method, version in cases:
        entrance.curl(f"https://Shop.test/{word}/{machine}{version}?token=secret", "-X", method, version, through=machine, sender="m3")
    log = settle(entrance, machine)
    for word, method, version in cases:
        [line] = [line for line in log if f" {method} /{word}/{machine}{version} " in line]
        assert re.search(rf" on {machine}\S*: shop.test {address_of('m3')} \S+ \S+ {reasons[word][0]} shop.service {address_of('m1')}:8000 "
                         rf"\d+ms \d+B \"curl/\S+\" error: .*{reasons[word][1]}", line), line
    assert not [line for line in log if "secret" in line]


@on_both
def test_visitors_and_scanners_make_no_errors(entrance: Entrance, machine: str) -> None:
    before = len(settle(entrance, machine))
    entrance.curl("https://shop.test/", through=machine)
    entrance.curl("https://unknown.test/", through=machine)
    entrance.curl("https://shop.test/wait", "-m", "0.5", through=machine)
    entrance.curl("https://shop.test/wait", "-m", "0.5", "--http1.1", "-H", "Content-Length: 99", "-d", "x", through=machine)
    entrance.curl("http://shop.test:443/", through=machine)
    entrance.curl("http://shop.test/", "-X", "not a method", through=machine)
    assert len(settle(entrance, machine)) == before + 1


@on_both
def test_a_request_that_is_too_large(entrance: Entrance, machine: str) -> None:
    host = f"{machine}.wild.test"
    assert entrance.curl(f"https://{host}/", "--http1.1", "-H", "X: " + "y" * 70000, through=machine)[0] == 400
    [line] = await_lines(entrance, "its headers are too large", host)
    assert line in log_of(entrance, "*.wild.test") and line not in log_of(entrance, "shop.test")


@on_both
def test_another_protocol_is_named(entrance: Entrance, machine: str) -> None:
    assert entrance.curl(f"https://secure.test/{machine}", through=machine)[0] == 502
    assert ADVICE in await_lines(entrance, f"/{machine} 502", "secure.test")[0]
    assert entrance.curl(f"https://notls.test/{machine}", through=machine)[0] == 503
    assert "does not speak HTTPS" in await_lines(entrance, f"/{machine} 503", "notls.test")[0]


def test_a_service_that_refuses(entrance: Entrance) -> None:
    entrance.sh("kill $(cat /run/gone.pid)")
    for machine in BOTH:
        assert entrance.curl(f"https://gone.test/{machine}", "-d", "x", through=machine)[0] == 503
        entrance.sh(f"python3 -c 'import socket; socket.create_connection((\"{address_of(machine)}\", 2222)).recv(1)' || true")
        assert "refuses the connection" in await_lines(entrance, f"/{machine} 503 gone.service", "gone.test")[0]
        assert "refuses the connection" in await_lines(entrance, f" on {machine}", ":2222")[0]


def test_status_reports_a_name_until_its_service_changes(entrance: Entrance) -> None:
    def visit() -> dict[str, dict]:
        for machine in BOTH:
            entrance.curl("https://secure.test/", through=machine)
            entrance.curl("https://a.wild.test/", "--http1.1", "-H", "Bad Name: x", through=machine)
            entrance.curl("https://a.wild.test/wait", "-m", "0.3", "--http1.1", "-H", "Content-Length: 99", "-d", "x", through=machine)
        return site_problems(entrance)

    assert not site_problems(entrance)
    found = wait_for("it is a problem", visit, seconds=SLOW_SECONDS)
    assert list(found) == ["secure.test"]
    assert ADVICE in found["secure.test"]["text"] and "faering entrance logs secure.test" in found["secure.test"]["next"]
    entrance.sh("faering fleet stop secure")
    wait_for("it is over", lambda: not site_problems(entrance))


@on_both
def test_an_old_worker_logs_too(entrance: Entrance, machine: str) -> None:
    entrance.sh("rm -f /run/cut")
    worker = entrance.worker(machine)
    with entrance.background("curl", "-skN", "--connect-to", f"::{address_of(machine)}:", f"https://shop.test/cut/old-{machine}") as visitor:
        assert visitor.stdout.read(3) == "abc"
        entrance.sh(f"faering entrance set --proxies {address_of('m3')} --proxies 192.0.2.{machine[1]}")
        wait_for("it has reloaded", lambda: entrance.worker(machine) not in ("", worker))
        entrance.sh("touch /run/cut")
        await_lines(entrance, f"/cut/old-{machine} 200")
    entrance.curl(f"https://shop.test/die/proxied-{machine}", "-d", "x", "-H", "X-Forwarded-For: 203.0.113.9", through=machine, sender="m3")
    log = settle(entrance, machine)
    assert sum(f"/cut/old-{machine} " in line for line in log) == 1
    assert sum(f"shop.test 203.0.113.9 POST /die/proxied-{machine} " in line for line in log) == 1


def test_the_access_log_follows_all_machines_and_keeps_text_as_text(entrance: Entrance) -> None:
    set_access_log(entrance, "on")
    entrance.curl("https://b.wild.test/before")
    with entrance.background("timeout", "60", "faering", "entrance", "logs", "B.wild.test", "-f") as follower:
        assert "GET /before 200 shop.service" in follower.stdout.readline()
        for machine in BOTH:
            entrance.curl("https://shop.test/other", through=machine)
            entrance.curl(f"https://b.wild.test/{'x' * 5000}", "-d", "x", "-A", 'a\x1b[2J"\u009b' + "b" * 5000, through=machine)
            line = follower.stdout.readline()
            assert f" on {machine}" in line and 'xx... 200 ' in line and r'"a\x1b[2J\x22\xc2\x9bbb' in line and line.endswith('b..."\n')
            assert len(line) < 800
    set_access_log(entrance, "off")
    assert "not a host name" in entrance.refused("faering entrance logs 'a|b'")


@on_both
def test_each_error_of_a_flood_is_logged_or_counted(entrance: Entrance, machine: str) -> None:
    def accounted() -> int:
        log = [line for line in log_of(entrance, "secure.test") if f" on {machine}" in line]
        return sum(int(found[1]) if (found := re.search(r": (\d+) lines are missing", line)) else " /flood " in line for line in log)

    fleet = entrance.machines.sh(machine, "pidof faering-fleet").strip()
    output = entrance.machines.sh(machine, f"kill -STOP {fleet}; h2load -n 20000 -m 20 --connect-to 127.0.0.1:443 https://secure.test/flood || true; "
                                           f"kill -CONT {fleet}")
    assert "20000 5xx" in output
    wait_for("fleet has caught up", accounted, lambda count: count > 500)
    settle(entrance, machine)  # HAProxy tells of its own drops with the next record
    wait_for("all are counted", accounted, lambda count: count == 20000)


def test_a_machine_that_does_not_answer_is_named(entrance: Entrance) -> None:
    def read() -> str:
        done = entrance.machines.run("m1", "faering", "entrance", "logs", "shop.test")
        assert done.returncode == 1 and "m2" in done.stderr and " on m1" in done.stdout, done
        return done.stderr

    entrance.machines.pull_plug("m2")
    read()
    wait_for("it has left the cluster's list", read, lambda text: "m2 is away, so its lines are missing" in text, SLOW_SECONDS)
