"""Deploy keys with the real packages: beside release 0.3.0, during an upgrade, after a fall-back, and at a purge."""
import json

from applications import CHECK, Application, prepare, service
from debian_hosts import DebianHosts
from debs import NAMES, RELEASE_0_3, packages_of, root_for
from deploy_keys import DROP_IN, Key, archive, read_until
from host_machines import HostMachines
from hosts import needs_hosts, wait_until
from upgrades import install, join, upgrade

pytestmark = needs_hosts


def test_keys_follow_the_packages_and_nobody_else_notices(tmp_path):
    def admits(machine: str) -> bool:
        return "running" in key.run("ps shop", machine=machine).stdout

    old, new = packages_of(RELEASE_0_3), packages_of("HEAD")
    with DebianHosts(tmp_path, 2, root_for([old, new], ["busybox-static", "openssh-server"]), {"/old": old, "/new": new}) as hosts:
        for host in hosts:
            host.write("/etc/hostname", f"m{host.number}\n")
            host.path("/etc/systemd/system/systemd-user-sessions.service").unlink()
        hosts.power_on()
        first, second = hosts
        install(first, "/new")
        first.ok("faering", "cluster", "init")
        machines = HostMachines(hosts)
        machines.count = 1
        app = Application(prepare(machines), "shop", {"web": service("touch /tmp/well")})
        app.deploy()
        install(second, "/old")
        join(second, first)
        key, person = Key(machines, "ci"), Key(machines, "person")
        second.write("/root/.ssh/authorized_keys", person.public)

        done = key.try_allow("shop")
        assert done.returncode == 1 and "m2 does not admit the key: it runs release 0.3.0" in done.stderr and admits("m1"), done.stderr
        upgrade(second)
        wait_until("m2 admits the key", lambda: admits("m2"))

        with key.start("deploy shop", machine="m2") as deploy:
            web = service("echo held", healthcheck={**CHECK, "start_period": "200s"})
            deploy.stdin.write(archive({"compose.yaml": json.dumps({"services": {"web": web}})}))
            deploy.stdin.close()
            wait_until("the new container runs", lambda: "held" in app.app("logs"))
            second.apt("install --reinstall /new/faering_*.deb")
            app.sh("web", "touch /tmp/well")
            read_until(deploy, "shop is running")
            assert deploy.wait() == 0

        first.ok("faering", "app", "env", "set", "shop", "WORD=kept")
        second.apt("install --allow-downgrades /old/faering*.deb")
        second.reboot()
        assert second.path(DROP_IN).exists() and second.failed_units() == ""
        assert person.run("echo in", machine="m2", user="root").stdout == "in\n" and not admits("m2")
        wider = {"services": {"web": service(ports=["8080:80"], container_name="front", environment={"WORD": "${WORD:-none}"})}}
        second.write("/srv/shop/compose.yaml", json.dumps(wider))
        second.sh("cd /srv/shop; faering deploy --yes")
        assert app.sh("web", "echo $WORD") == "none"
        upgrade(second)
        wait_until("m2 admits the key again", lambda: admits("m2"))
        key.ok("deploy shop", archive({"compose.yaml": json.dumps(wider)}), machine="m2")  # what 0.3.0 has deployed is granted, too
        assert app.sh("web", "echo $WORD") == "kept"

        second.apt(f"purge {' '.join(NAMES)}")
        assert not second.path(DROP_IN).exists() and not second.is_active("faering-gate.socket")
        wait_until("root logs in", lambda: person.run("echo in", machine="m2", user="root").stdout == "in\n")
