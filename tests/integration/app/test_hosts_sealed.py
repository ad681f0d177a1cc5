"""Sealed files in a cluster of `faering cluster`, on hosts with systemd: workers, renewals and backups."""
from collections.abc import Iterator

import pytest
from host_clusters import CLUSTER, PASSPHRASE, ask_voter, join
from host_units import serve_registry, start_sleeper
from hosts import Hosts, needs_hosts, wait_until
from sealed_files import ETCDCTL, FILES, KEYS, SECRET, add_secret, allowed_machines, grep_for, key_of, wait_for_files

pytestmark = [needs_hosts, pytest.mark.in_order]


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    """A voter, a worker, and a machine that is free."""
    with Hosts(tmp_path_factory.mktemp("sealed"), 3) as made:
        made.power_on()
        made[0].ok("faering", "cluster", "init")
        join(made[1], made[0], "--worker")
        yield made


def test_a_worker_gets_nothing_until_it_is_allowed_and_then_only_its_own(hosts: Hosts) -> None:
    voter, worker, _ = hosts
    own, other, everywhere = add_secret(voter, "own"), add_secret(voter, "other"), add_secret(voter, "everywhere")
    start_sleeper(voter, "other", f"Files={other}", f"MachineID={voter.id}")
    start_sleeper(voter, "own", f"Files={own}", f"MachineID={worker.id}")
    start_sleeper(voter, "everywhere", f"Files={everywhere}", "Global=true")
    wait_for_files(voter, "other")
    assert "noexec" not in voter.ok("findmnt", "-n", "-o", "OPTIONS", "-T", FILES).splitlines()[-1]
    assert "allow-secrets" in voter.run("faering", "fleet", "explain", "own").stdout
    assert [ask_voter(worker, voter, f"sealed/{what}") for what in (own, everywhere, "logins")] == ["403"] * 3
    assert "is a worker" in worker.run("faering", "machine", "allow-secrets", worker.name).stderr
    assert worker.run(*ETCDCTL.split(), "set", f"/_coreos.com/fleet/secrets/{worker.id}", "voter").returncode != 0
    assert "not a worker" in voter.run("faering", "machine", "disallow-secrets", voter.name).stderr

    voter.ok("faering", "machine", "allow-secrets", worker.name)
    wait_for_files(worker, "own")
    wait_for_files(worker, "everywhere")
    assert [ask_voter(worker, voter, path) for path in (f"sealed/{own}", f"sealed/{other}", f"files/{own}", "files")] == ["200", "403", "403", "403"]
    assert "is a worker" in worker.run("faering", "files", "list").stderr
    assert worker.run("test", "-e", KEYS).returncode == 1


def test_an_allowed_worker_has_the_login_until_it_is_disallowed(hosts: Hosts) -> None:
    voter, worker, _ = hosts
    for host in (voter, worker):
        serve_registry(host)
    voter.sh("echo secret | faering registry login 127.0.0.1:5000 -u me --password-stdin")
    wait_until("the worker has it", lambda: worker.run("test", "-e", f"{FILES}/logins.json").returncode == 0)
    worker.ok("docker", "pull", "127.0.0.1:5000/private")
    voter.ok("faering", "machine", "disallow-secrets", worker.name)
    wait_until("the worker has no secret", lambda: worker.ok("ls", FILES) == "")
    assert ask_voter(worker, voter, "sealed/logins") == "403"


def test_only_client_certificates_with_full_access_read_bundles(hosts: Hosts) -> None:
    voter = hosts[0]
    voter.sh("cd /root; faering cert create full; faering cert create --read-only reader")
    for path in (f"files/{add_secret(voter, 'own')}", "files", "logins"):
        assert [ask_voter(voter, voter, path, f"/root/{name}", "cert", "key") for name in ("full", "reader")] == ["200", "403"]


def test_the_permission_of_a_worker_goes_when_it_leaves(hosts: Hosts) -> None:
    voter, worker, _ = hosts
    worker.ok("systemctl", "stop", "faering-fleet")
    voter.ok("faering", "machine", "allow-secrets", worker.name)
    assert allowed_machines(voter) == {voter.id, worker.id}
    worker.ok("faering", "cluster", "leave")
    wait_until("it is gone", lambda: allowed_machines(voter) == {voter.id})


def test_a_renewal_and_the_removal_of_a_voter_replace_the_key(hosts: Hosts) -> None:
    voter, _, late = hosts
    listing, first = voter.ok("faering", "files", "list"), key_of(voter)
    join(late, voter)
    wait_for_files(late, "everywhere")
    voter.ok("faering", "cluster", "renew", "--yes")
    second = key_of(voter)
    assert second != first and late.ok("faering", "files", "list") == listing
    late.power_off()
    voter.ok("faering", "machine", "remove", "--yes", late.name)
    assert key_of(voter) not in (first, second) and allowed_machines(voter) == {voter.id}
    assert voter.ok("faering", "files", "list") == listing


def test_a_restore_brings_the_bundles_back(hosts: Hosts) -> None:
    voter, free, _ = hosts
    for host in (voter, free):
        host.write("/root/passphrase", "a long passphrase\n", 0o600)
    voter.ok("faering", "backup", *PASSPHRASE, "/root/backup")
    assert voter.sh(grep_for(SECRET, "/root/backup", "/var/lib/faering", "/var/log", "/run/log")) == ""
    free.path("/root/backup").write_bytes(voter.path("/root/backup").read_bytes())
    assert "lacks" not in free.ok("faering", "restore", *PASSPHRASE, "/root/backup")
    wait_for_files(free, "everywhere")
    assert allowed_machines(free) == {free.id} and "127.0.0.1:5000" in free.ok("faering", "registry", "list")
    free.ok("faering", "cluster", "leave", "--end-cluster", "--yes")
    assert free.run("test", "-e", KEYS).returncode == free.run("test", "-e", f"{FILES}/logins.json").returncode == 1

    voter.sh(f"mv {CLUSTER}/ca-key.pem /root; faering backup {' '.join(PASSPHRASE)} /root/without-ca; mv /root/ca-key.pem {CLUSTER}")
    free.path("/root/backup").write_bytes(voter.path("/root/without-ca").read_bytes())
    assert "so a new one is made" in free.ok("faering", "restore", *PASSPHRASE, "/root/backup")
    wait_for_files(free, "everywhere")
