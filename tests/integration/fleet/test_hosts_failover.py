"""Quick failover on hosts with systemd. The simulation checks its times at every phase, and tests/bench/failover measures them."""
import time
from collections.abc import Iterator

import pytest
from failovers import ONCE, PLAIN, Cluster, busy_cores, failover_of, fleet_key, join, preload, slow_disks, stall, store_get
from hosts import Host, Hosts, needs_hosts, wait_until
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.in_order]
DISTURBED_SECONDS = 22  # longer than every TTL


@pytest.fixture(scope="module")
def hosts(tmp_path_factory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("failover"), 4) as hosts:
        hosts.power_on()
        for host in hosts:
            preload(host, BUILD / "tests/integration/libslow-disk.so", "store", "fleet")
            # Sanitizers want their library to be the first.
            host.sh("sed -i '/^DefaultEnvironment/s/ASAN_OPTIONS=/&verify_asan_link_order=0:/' /etc/systemd/system.conf; systemctl daemon-reexec")
        yield hosts


@pytest.fixture(scope="module")
def cluster(hosts) -> Cluster:
    cluster = Cluster(hosts)
    for host in cluster.voters:
        cluster.start_on(host, {f"plain-{host.name}": PLAIN, f"once-{host.name}": ONCE})
    return cluster


def set_fleet(host: Host, path: str, text: str) -> None:
    before = fleet_key(host, f"machines/{host.id}/object")["createdIndex"]
    host.write(path, text)
    host.sh("systemctl daemon-reload; systemctl restart faering-fleet")
    wait_until("it has registered anew", lambda: fleet_key(host, f"machines/{host.id}/object").get("createdIndex", before) != before)


def wait_for_renewals(hosts: list[Host], asked: Host) -> None:
    """Until each has renewed its pulse three times: the engine has seen what came before."""
    for _ in range(3):
        index = max(fleet_key(asked, f"machines/{host.id}/pulse").get("modifiedIndex", 0) for host in hosts)
        wait_until("all renew", lambda index=index: all(
            fleet_key(asked, f"machines/{host.id}/pulse").get("modifiedIndex", 0) > index for host in hosts), step=0.3)


def traces(hosts: list[Host]) -> list:
    """What changes if a unit moves or is restarted, or if a machine loses a key even for a moment."""
    keys = [fleet_key(hosts[0], f"machines/{host.id}/{key}").get("createdIndex") for host in hosts for key in ("object", "pulse")]
    return [processes(hosts), keys]


def processes(hosts: list[Host]) -> list:
    return [host.ok("systemctl", "show", "-p", "Id,MainPID,ActiveState", f"plain-{host.name}", f"once-{host.name}") for host in hosts]


@pytest.fixture
def untouched(cluster) -> Iterator[Cluster]:
    before = traces(cluster.voters)
    yield cluster
    wait_for_renewals(cluster.voters, cluster.voters[0])
    assert traces(cluster.voters) == before


def test_a_new_cluster_has_quick_failover(cluster):
    one = cluster.voters[0]
    for host in cluster.voters:
        assert failover_of(host, one) == "quick"
        assert fleet_key(one, f"machines/{host.id}/pulse")["ttl"] <= 8
        assert fleet_key(one, f"machines/{host.id}/object")["ttl"] <= 18


@pytest.mark.full
@pytest.mark.parametrize("role", ["follower", "leader_of_both"])
def test_a_machine_that_stalls_for_five_seconds_keeps_its_units(cluster, role):
    victim = getattr(cluster, role)()
    wait_for_renewals(cluster.voters, victim)
    before = traces(cluster.voters)
    for _ in range(4):
        stall(victim, 5)
        wait_for_renewals(cluster.voters, victim)
        assert traces(cluster.voters) == before
        victim = cluster.store_leader() if role != "follower" else victim


@pytest.mark.full
def test_an_election_in_the_store_moves_nothing(untouched):
    for _ in range(3):
        leader = untouched.store_leader()
        leader.ok("systemctl", "kill", "--signal", "STOP", "faering-store")
        others = [host for host in untouched.voters if host is not leader]
        wait_until("another leads", lambda others=others: any(store_get(host, "/v2/stats/self")["state"] == "StateLeader" for host in others))
        leader.ok("systemctl", "kill", "--signal", "CONT", "faering-store")
        wait_for_renewals(untouched.voters, leader)


@pytest.mark.full
@pytest.mark.parametrize("role", ["follower", "store_leader", "engine_leader", "all"])
def test_syncs_of_three_seconds_move_nothing(untouched, role):
    slow = untouched.voters if role == "all" else [getattr(untouched, role)()]
    with slow_disks(*slow):
        began = time.monotonic()
        slow[0].run("etcdctl", "--timeout", "10s", "--total-timeout", "10s", "set", "/slow", "yes")
        assert time.monotonic() - began >= 3  # the disk is slow indeed
        time.sleep(DISTURBED_SECONDS)  # the length of the fault


@pytest.mark.full
def test_busy_cores_move_nothing(untouched):
    with busy_cores(*untouched.voters):
        time.sleep(DISTURBED_SECONDS)  # the length of the fault


@pytest.mark.full
def test_restarts_and_new_certificates_move_nothing(cluster):
    before = processes(cluster.voters)
    for host in cluster.voters:
        for command in ("restart faering-store", "restart faering-fleet", "reload faering-fleet", "kill --kill-whom main -s KILL faering-fleet"):
            host.sh(f"systemctl {command}")
            wait_for_renewals(cluster.voters, host)
    cluster.voters[0].ok("faering", "cluster", "renew")
    wait_for_renewals(cluster.voters, cluster.voters[0])
    assert processes(cluster.voters) == before


def test_a_machine_that_is_cut_off_loses_ordinary_units_first_and_runs_nothing_twice_that_forbids_it(cluster):
    victim = cluster.follower()
    others = [host for host in cluster.voters if host is not victim]
    once = f"once-{victim.name}.service"
    victim.cut()
    wait_until("the ordinary unit runs elsewhere", lambda: any(host.is_active(f"plain-{victim.name}") for host in others))
    wait_until("the other unit runs elsewhere", lambda: any(host.is_active(once) for host in others))
    assert victim.path(f"/run/{once}.stopped").exists()
    victim.heal()
    wait_until("the ordinary unit stops there", lambda: not victim.is_active(f"plain-{victim.name}"))
    cluster.wait_whole()


@pytest.mark.variant
def test_agent_ttl_of_a_cloud_config_counts_and_a_machine_that_joins_takes_it(hosts, cluster):
    voter, newcomer = cluster.voters[0], hosts[3]
    set_fleet(voter, "/run/systemd/system/faering-fleet.service.d/20-cloudinit.conf", "[Service]\nEnvironment=FLEET_AGENT_TTL=45s\n")
    assert failover_of(voter, voter) == "45s"
    assert "failover=quick is ignored, because agent_ttl is set" in voter.journal("faering-fleet")
    join(newcomer, voter, "--worker")
    assert failover_of(newcomer, voter) == "45s"
    assert fleet_key(voter, f"machines/{newcomer.id}/object")["ttl"] > 18
    newcomer.ok("faering", "cluster", "leave")
    set_fleet(voter, "/run/systemd/system/faering-fleet.service.d/20-cloudinit.conf", "")


@pytest.mark.variant
def test_a_time_from_the_file_is_passed_on_as_older_releases_read_it(tmp_path):
    with Hosts(tmp_path, 2) as made:
        voter, newcomer = made
        made.power_on()
        voter.ok("faering", "cluster", "init")
        voter.sh("systemctl stop faering-fleet; echo FLEET_FAILOVER=1min >>/etc/faering/fleet.env")
        wait_until("its registration has ended", lambda: not fleet_key(voter, f"machines/{voter.id}/object"))
        join(newcomer, voter, "--worker")
        assert "FLEET_FAILOVER=60000ms\n" in newcomer.read("/etc/faering/fleet.env")


@pytest.mark.full
def test_a_cluster_from_before_keeps_its_ttl_until_it_opts_in(hosts, cluster):
    voter, newcomer = cluster.voters[0], hosts[3]
    settings = voter.read("/etc/faering/fleet.env")
    before = processes([voter])
    set_fleet(voter, "/etc/faering/fleet.env", settings.replace("FLEET_FAILOVER=quick\n", ""))
    join(newcomer, voter, "--worker")
    assert failover_of(voter, voter) == failover_of(newcomer, voter) == ""
    assert "FAILOVER" not in newcomer.read("/etc/faering/fleet.env") and not fleet_key(voter, f"machines/{newcomer.id}/pulse")
    newcomer.ok("faering", "cluster", "leave")
    set_fleet(voter, "/etc/faering/fleet.env", settings)
    assert failover_of(voter, voter) == "quick" and processes([voter]) == before


@pytest.mark.full
def test_a_worker_keeps_its_units_whichever_voter_dies(hosts, cluster):
    """Its requests go through one of the voters."""
    worker = hosts[3]
    join(worker, cluster.voters[0], "--worker")
    assert failover_of(worker, cluster.voters[0]) == "quick"
    cluster.start_on(worker, {f"plain-{worker.name}": PLAIN, f"once-{worker.name}": ONCE})
    before = traces([worker])
    for victim in cluster.voters:
        asked = next(host for host in cluster.voters if host is not victim)
        victim.cut()  # unlike the end of its processes, this closes no connection
        wait_until("it is gone", lambda victim=victim, asked=asked: not fleet_key(asked, f"machines/{victim.id}/object"))
        victim.heal()
        cluster.wait_whole()
        assert traces([worker]) == before
