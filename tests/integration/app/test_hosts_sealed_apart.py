"""Sealed files where each test needs hosts of its own: lost voters, a fall-back to release 0.2.0, and a laptop."""
import re
from pathlib import Path

import pytest
from host_clusters import join
from host_units import serve_registry, start_sleeper
from hosts import Hosts, needs_hosts, wait_until
from laptops import as_keyholder, keyholder, prepare_ssh
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from sealed_files import ETCDCTL, KEYS, RECORD, SECRET, add_secret, allowed_machines, key_of, wait_for_files
from stores import BUILD

pytestmark = needs_hosts


def test_a_voter_that_missed_a_renewal_gets_the_key_and_recovers_alone(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as made:
        one, two, three = made
        made.power_on()
        one.ok("faering", "cluster", "init")
        join(two, one)
        join(three, one)
        wait_until("all vote", lambda: len(re.findall(r" (?:leader|voter) ", one.run("faering", "cluster", "status").stdout)) == 3)
        three.power_off()
        start_sleeper(one, "everywhere", f"Files={add_secret(one, 'everywhere')}", "Global=true")
        one.ok("faering", "cluster", "renew", "--yes")
        three.power_on()
        wait_for_files(three, "everywhere")
        before = key_of(three)
        one.pull_plug()
        two.pull_plug()
        three.sh(f"systemctl stop faering-fleet; rm {KEYS}")  # as if its fleet had never seen the key
        three.ok("faering", "cluster", "recover", "--others-are-lost", "--yes")
        wait_for_files(three, "everywhere")
        assert key_of(three) != before and allowed_machines(three) == {three.id}


@pytest.mark.full
def test_units_with_files_wait_during_a_fall_back_and_a_renewal_by_the_release(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 1) as made:
        host = made[0]
        boot_build(host, released)
        host.ok("faering", "cluster", "init")
        boot_build(host, BUILD)
        wait_until("fleet answers", lambda: host.run("fleetctl", "list-units").returncode == 0)
        start_sleeper(host, "sealed", f"Files={add_secret(host, 'sealed')}")
        wait_for_files(host, "sealed")
        before = key_of(host)
        boot_build(host, released)
        wait_until("fleet answers", lambda: host.run("fleetctl", "list-units").returncode == 0)
        start_sleeper(host, "plain")
        wait_until("the other unit runs", lambda: host.is_active("plain.service"))
        assert not host.is_active("sealed.service")
        host.ok("faering", "cluster", "renew")
        boot_build(host, BUILD)
        wait_for_files(host, "sealed")
        wait_until("the key is replaced", lambda: before not in host.sh(f"{ETCDCTL} get {RECORD}"))


@pytest.mark.variant
def test_all_commands_work_with_a_context(tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as made:
        voter, worker, laptop = made
        made.power_on()
        voter.ok("faering", "cluster", "init")
        join(worker, voter, "--worker")
        prepare_ssh([voter], laptop)
        serve_registry(voter)
        keyholder(laptop, "context", "add", "prod", f"root@{voter.address}")
        laptop.write("/run/password", SECRET)
        reference = keyholder(laptop, "files", "add", "own", "/run/password").strip()
        keyholder(laptop, "machine", "allow-secrets", worker.name)
        keyholder(laptop, "files", "replace-key")
        done = laptop.run(*as_keyholder("faering", "registry", "login", "-u", "me", "--password-stdin", "127.0.0.1:5000"), input="secret")
        assert "127.0.0.1:5000" in keyholder(laptop, "registry", "list"), done.stderr
        start_sleeper(voter, "own", f"Files={reference}", f"MachineID={worker.id}")
        wait_for_files(worker, "own")
        assert "own.service" in keyholder(laptop, "files", "list")
        laptop.write("/run/passphrase", "a long passphrase\n")
        assert "lacks" not in keyholder(laptop, "backup", "--passphrase-file", "/run/passphrase", "backup")
