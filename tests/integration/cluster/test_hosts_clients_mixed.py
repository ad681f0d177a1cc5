"""Contexts, and read-only and revoked certificates, in a cluster where a voter runs release 0.2.0 for a while."""
from pathlib import Path

import pytest
from host_clusters import invitation, roles
from hosts import Hosts, wait_until
from laptops import HOME, as_keyholder, certificate_states, keyholder, open_ports, prepare_ssh, wait_healthy
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from setups import needs_ssh
from stores import BUILD

pytestmark = [*needs_ssh, pytest.mark.full]
ALL_PORTS = [2374, 2379, 49154]


def test_release_refuses_read_only_and_is_named_when_it_misses_a_revocation(released: Path, tmp_path: Path) -> None:
    with Hosts(tmp_path, 3) as hosts:
        old, new, laptop = hosts
        for host, build in ((old, released), (new, BUILD), (laptop, BUILD)):
            boot_build(host, build)
        prepare_ssh([old, new], laptop)
        old.ok("faering", "cluster", "init")
        old.sh("cd /root; faering cluster client-cert early")
        new.ok("faering", "cluster", *invitation(old))
        wait_until("both answer", lambda: len(roles(new)) == 2)
        for name in ("ca", "cert", "key"):
            laptop.write(f"{HOME}/early/{name}.pem", old.read(f"/root/early/{name}.pem"))
        laptop.write(f"{HOME}/.ssh/config", f"Host m2\nHostName {new.address}\nHostKeyAlias m2\nUser core\n")

        assert "upgrade it" in keyholder(laptop, "context", "add", "prod", f"root@{old.address}", code=1)
        keyholder(laptop, "context", "add", "prod", "m2")
        wait_until("fleet has both", lambda: laptop.run(*as_keyholder("faering", "fleet", "list-machines", "--no-legend")).stdout.count("\n") == 2)
        keyholder(laptop, "cert", "create", "metrics", "--read-only")
        assert (open_ports(laptop, f"{HOME}/metrics", old), open_ports(laptop, f"{HOME}/metrics", new)) == ([], ALL_PORTS)
        assert "early" not in certificate_states(laptop)
        assert "still accept it: h1" in keyholder(laptop, "cert", "revoke", "--file", "early/cert.pem", code=1)
        wait_until("the new one refuses it", lambda: not open_ports(laptop, f"{HOME}/early", new))
        assert open_ports(laptop, f"{HOME}/early", old) == ALL_PORTS

        boot_build(old, BUILD)
        wait_until("the upgraded one knows both kinds", lambda: open_ports(laptop, f"{HOME}/metrics", old) == ALL_PORTS
                   and not open_ports(laptop, f"{HOME}/early", old))
        boot_build(old, released)
        wait_healthy(laptop)
        assert not open_ports(laptop, f"{HOME}/metrics", old)
        old.ok("etcdctl", "set", "/after", "falling back")
        assert certificate_states(laptop)["early"] == "revoked"
