"""Of two machines only one votes. It can go all the same, as when a single server is replaced."""
from pathlib import Path

from host_clusters import cluster_refusal, is_fresh, join, roles
from hosts import Host, Hosts, import_image, needs_hosts, wait_until

pytestmark = needs_hosts


def goes_on_alone(host: Host) -> None:
    wait_until("it leads", lambda: roles(host) == ["leader"])
    assert host.ok("faering", "store", "get", "/note") == "kept\n"
    host.ok("faering", "store", "set", "/later", "written")


def test_the_other_machine_takes_over_the_vote(tmp_path: Path) -> None:
    with Hosts(tmp_path, 2) as hosts:
        old, new = hosts
        hosts.power_on()
        old.sh("faering cluster init; faering store set /note kept")
        join(new, old)
        assert roles(old) == ["copy", "leader"]

        new.cut()
        assert "these members do not answer: h2" in cluster_refusal(old, "leave")
        new.heal()
        wait_until("it follows the leader again", lambda: new.run("etcdctl", "--no-sync", "ls", "--quorum").returncode == 0)
        old.ok("faering", "cluster", "leave")
        assert is_fresh(old)
        goes_on_alone(new)
        new.write("/root/notes/compose.yaml", "{services: {web: {image: bb, volumes: ['data:/data']}}, volumes: {data: {}}}")
        import_image(new)
        assert "saves them elsewhere" in new.sh("faering deploy /root/notes/compose.yaml --dry-run"), "the plan knows that there is no other machine"

        join(old, new)
        old.ok("faering", "machine", "remove", "h2")
        goes_on_alone(old)
