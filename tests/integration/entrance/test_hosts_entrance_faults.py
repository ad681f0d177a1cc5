"""The entrance's certificates after a clock was ahead, and after its files were deleted. Each fault heals or is reported."""
import json
from collections.abc import Iterator
from pathlib import Path

import pytest
from clocks import give_clock, set_clock
from fleets import wait_for
from host_units import publish_site
from hosts import Host, Hosts, needs_hosts
from pebble import Pebble
from released_build import boot_build, build_release
from statuses import problem_texts
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.in_order]

SECONDS = 120
HOME = "/run/faering/entrance"


def certificate(host: Host, name: str) -> dict:
    return json.loads(host.sh("faering entrance show --json"))["certificates"].get(f"{name}.test", {})


def visit(host: Host, name: str, root: str = "") -> int:
    """curl's exit code. It has the right time."""
    script = f"faering entrance local-ca >/root/ca; curl -sf -m 10 --cacert {root or '/root/ca'} --resolve {name}.test:443:127.0.0.1 https://{name}.test/"
    return host.run("sh", "-c", script).returncode


def await_health(host: Host, name: str, root: str = "") -> None:
    wait_for("visitors are served", lambda: visit(host, name, root) == 0, seconds=SECONDS)
    wait_for("all is well", lambda: problem_texts(host), lambda text: not text, SECONDS)


@pytest.fixture(scope="module", name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    with Hosts(tmp_path_factory.mktemp("entrance"), 1) as hosts:
        hosts.power_on()
        give_clock(hosts[0], "faering-fleet.service")
        hosts[0].ok("faering", "cluster", "init")
        publish_site(hosts[0], "shop", 8000)
        await_health(hosts[0], "shop")
        yield hosts[0]


@pytest.mark.full
def test_a_local_ca_that_the_last_release_has_dated_ahead(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        boot_build(host, build_release("2f994627"))
        give_clock(host, "faering-fleet.service")
        host.ok("faering", "cluster", "init")
        set_clock(host, "+400d")
        publish_site(host, "shop", 8000)
        wait_for("visitors get an early certificate", lambda: visit(host, "shop") == 60, seconds=SECONDS)
        key = host.sh("openssl x509 -in /root/ca -noout -pubkey -subject")
        set_clock(host, "+0")
        boot_build(host, BUILD)
        await_health(host, "shop")
        assert host.sh("openssl x509 -in /root/ca -noout -pubkey -subject") == key


def test_a_local_certificate_is_signed_again_when_the_clock_returns(host: Host) -> None:
    host.sh("cp /root/ca /root/imported")
    set_clock(host, "+400d")
    wait_for("visitors get an early certificate", lambda: visit(host, "shop") == 60, seconds=SECONDS)
    set_clock(host, "+0")
    await_health(host, "shop", "/root/imported")


def test_an_own_certificate_that_is_early_or_has_expired_is_reported(host: Host) -> None:
    host.sh("""cd /root; LD_PRELOAD=$(ls /usr/lib/*/faketime/libfaketime.so.1) FAKETIME=+30d openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 \
        -nodes -keyout own.key -out own.pem -days 90 -subj /CN=shop -addext subjectAltName=DNS:shop.test""")
    set_clock(host, "+31d")
    host.sh("faering entrance add-cert /root/own.pem /root/own.key")
    set_clock(host, "+200d")
    assert "certificate: shop.test: its own certificate has expired" in problem_texts(host)
    set_clock(host, "+0")
    assert "certificate: shop.test: its certificate is not valid yet. It begins at" in problem_texts(host)
    host.sh("faering entrance remove-cert shop.test")
    await_health(host, "shop")


@pytest.mark.parametrize("fault", [f"rm -r {HOME}/current/*; systemctl kill -s KILL faering-entrance", f"rm -r {HOME}",
                                   "faering fleet destroy --no-block faering-entrance.service"])
def test_deleted_files_come_back(host: Host, fault: str) -> None:
    host.sh(fault)
    publish_site(host, "next", 8001)
    await_health(host, "next")
    host.sh("faering fleet destroy next")
    wait_for("the name is gone", lambda: visit(host, "next") != 0, seconds=SECONDS)


def test_a_stopped_entrance_is_reported(host: Host) -> None:
    host.sh("faering fleet stop faering-entrance.service")
    assert "no machine runs the entrance" in problem_texts(host)
    host.sh("faering fleet start faering-entrance.service")
    await_health(host, "shop")


def test_an_order_that_has_failed_in_the_future_is_repeated(host: Host) -> None:
    pebble = Pebble(host.sh, host.address)
    set_clock(host, "+4000d")
    pebble.choose()
    wait_for("the order fails", lambda: certificate(host, "shop").get("order") == "failed", seconds=SECONDS)
    set_clock(host, "+0")
    await_health(host, "shop", Pebble.ROOT)
