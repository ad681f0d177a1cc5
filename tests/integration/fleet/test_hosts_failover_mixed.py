"""Quick failover beside machines of release 0.2.0. It builds all of that release."""
from pathlib import Path

import pytest
from failovers import ONCE, PLAIN, Cluster, failover_of, fleet_key, join
from hosts import Hosts, needs_hosts, wait_until
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.full]


def test_an_engine_that_fell_back_starts_nothing_that_still_stops(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        hosts.power_on()
        cluster = Cluster(hosts)
        one, two, new = hosts
        new.sh("echo FLEET_DISABLE_ENGINE=true >>/etc/faering/fleet.env; systemctl restart faering-fleet")
        for host in (one, two):
            boot_build(host, released)
            cluster.wait_whole()
            assert failover_of(host, new) == ""
        version = new.ok("faering", "--version").split()[1]
        wait_until("status names both versions", lambda: f"different versions: 0.2.0 on h1, h2; {version}+" in new.ok("faering", "status"))
        cluster.start_on(new, {"plain": PLAIN, "once": ONCE})
        new.cut()
        for unit in ("once", "plain"):
            wait_until(f"{unit} runs elsewhere", lambda unit=unit: one.is_active(unit) or two.is_active(unit))
            assert new.path("/run/once.service.stopped").exists()
        new.heal()
        wait_until("the pulses of the others end", lambda: not any(fleet_key(new, f"machines/{host.id}/pulse") for host in (one, two)))
        cluster.wait_whole()


def test_an_upgraded_cluster_keeps_its_ttl(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        one, two = hosts
        boot_build(one, released)
        one.ok("faering", "cluster", "init")
        boot_build(one, BUILD)
        two.power_on()
        wait_until("it works again", lambda: one.run("faering", "cluster", "status").returncode == 0)
        join(two, one)
        for host in hosts:
            assert failover_of(host, one) == ""
            wait_until("it renews for 30 s", lambda host=host: fleet_key(one, f"machines/{host.id}/object").get("ttl", 0) > 18)
            assert not fleet_key(one, f"machines/{host.id}/pulse")
