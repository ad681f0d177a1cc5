"""Which machines admit a deploy key, and what `faering app allow` says about them."""
import re

from applications import Application, service
from deploy_keys import DROP_IN, Key, archive, install_sshd, keyed_machines, needs_sshd, read_until
from hosts import Host
from machines import Machines
from waiting import wait_until

pytestmark = needs_sshd


def is_untouched(host: Host) -> bool:
    return not host.path(DROP_IN).exists() and not host.is_active("faering-gate.socket")


def test_each_voter_admits_a_key_while_it_has_a_majority(tmp_path):
    def admits(name: str) -> bool:
        return "running" in key.run("ps shop", machine=name).stdout

    def join(name: str, token_options: str, options: str) -> Host:
        host = machines.hosts[name] = first.hosts.add()
        install_sshd(host)
        host.write("/etc/hostname", f"{name}\n")
        host.power_on()
        host.sh(re.search("faering cluster join .*", first.sh(f"faering cluster token {token_options}"))[0] + f" {options}")
        return host

    with keyed_machines(tmp_path, 3) as machines:
        first, second, third = machines.hosts.values()
        app, key = Application(machines, "shop", {"web": service("echo hello")}), Key(machines, "ci")
        app.deploy()
        assert all(map(is_untouched, (first, second, third)))

        third.power_off()
        second.sh("mv /usr/sbin/sshd /root")
        done = key.try_allow("shop")
        assert done.returncode == 1 and "It works through m1." in done.stdout, done.stdout + done.stderr
        assert "m2 does not admit the key: it has no sshd" in done.stderr and "m3 does not admit the key: it is off" in done.stderr
        second.sh("mv /root/sshd /usr/sbin; systemctl stop ssh")
        assert "m2 does not admit the key: its sshd does not run" in key.try_allow("shop").stderr
        second.sh("systemctl start ssh")
        assert "It works through m1, m2." in key.allow("shop")
        third.power_on()
        wait_until("m3 admits the key", lambda: admits("m3"))

        witness, worker = join("m4", "", "--vote-only"), join("m5", "--worker", "")
        wait_until("m4 admits the key", lambda: admits("m4"))
        key.ok("deploy shop", archive({"compose.yaml": first.read("/srv/shop/compose.yaml").replace("hello", "hello again")}), machine="m4")

        # The worker also stands in for a laptop.
        person = Key(machines, "person")
        first.write("/root/.ssh/authorized_keys", person.public)
        worker.write("/root/.ssh/id_ed25519", first.hosts.outside(person.private).read_text(), 0o600)
        worker.write("/root/.ssh/known_hosts", f"{first.address} {first.read('/etc/ssh/ssh_host_ed25519_key.pub')}")
        said = worker.sh(f"faering context add prod root@{first.address}; faering --context prod app allow shop ci")
        assert "It works through m1, m2, m3, m4." in said and is_untouched(worker) and not admits("m5")

        witness.sh("faering cluster leave --yes")
        assert is_untouched(witness) and "faering" not in witness.sh("sshd -T -C user=faering-deploy") and witness.is_active("ssh.service")

        with key.start("logs shop -f", machine="m3") as logs:
            read_until(logs, "hello")
            first.hosts.part([third], [first, second])
            assert "Permission denied (publickey)" in key.run("ps shop", machine="m3").stderr
            read_until(logs, "cannot confirm the key")
            assert logs.wait() == 1
        first.hosts.heal()
        wait_until("m3 admits the key again", lambda: admits("m3"))


def test_local_machines_only_store_the_key(tmp_path):
    with Machines(tmp_path, 1) as machines:
        wait_until("fleet answers", lambda: machines.run("m1", "faering", "app", "keys").returncode == 0)
        said = machines.sh("m1", "ssh-keygen -q -t ed25519 -N '' -f /root/ci; faering app allow shop /root/ci.pub; faering app keys")
        assert "Local machines have no sshd" in said and re.search(r"^shop +ci +deploy", said, re.M)
        machines.sh("m1", f"test ! -e {DROP_IN}")
