"""Volumes on hosts with systemd and containers: one voter, and two workers as homes."""
import re
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, import_image, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order]

COUNTER = """[Service]
ExecStartPre=-docker rm -f %p
ExecStart=docker run --name %p {mount} bb sh -c 'echo start >>/data/log; exec sleep 1000'
ExecStop=docker rm -f %p
Restart=always

[X-Fleet]
Volume={volume}
"""


@pytest.fixture(scope="module")
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("volumes"), 3) as made:
        made.power_on()
        made[0].ok("faering", "cluster", "init")
        for host in made.hosts[1:]:
            host.sh(re.findall(r"faering cluster join .*", made[0].ok("faering", "cluster", "token", "--worker"))[0])
        for host in made:
            import_image(host)
        wait_until("all are listed", lambda: made[0].run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
        yield made


def log_of(host: Host, container: str) -> list[str]:
    return host.run("docker", "exec", container, "sh", "-c", 'while read l; do echo "$l"; done </data/log').stdout.split()


def test_a_power_cut_does_not_cost_the_data(hosts: Hosts) -> None:
    boss, home, spare = hosts
    home.ok("docker", "run", "--rm", "-v", "records:/data", "bb", "sh", "-c", "echo before >/data/log")
    boss.write("/root/redis.service", COUNTER.format(mount="-v records:/data", volume="records"))
    boss.ok("faering", "fleet", "start", "/root/redis.service")
    wait_until("it runs on the data", lambda: log_of(home, "redis") == ["before", "start"])
    assert re.fullmatch(r"records +h2 +13B +ready +redis.service +no copy\n", spare.ok("faering", "volume", "list", "--no-legend"))

    home.pull_plug()
    wait_until("it waits", lambda: "waiting-for-volume" in boss.ok("faering", "fleet", "list-units"), step=0.5)
    assert "waiting: volume records is on h2, which is away" in boss.run("faering", "fleet", "status", "redis").stdout
    assert [host.ok("docker", "volume", "ls", "-q") for host in (boss, spare)] == ["", ""]
    home.power_on()
    wait_until("it runs on the data again", lambda: log_of(home, "redis") == ["before", "start", "start"])


def test_a_prune_spares_the_volume_of_a_stopped_unit(hosts: Hosts) -> None:
    boss, home, _ = hosts
    boss.ok("faering", "fleet", "destroy", "redis")
    home.ok("docker", "volume", "create", "junk")
    home.sh("docker system prune -f --volumes; docker volume prune -f --all")
    assert home.ok("docker", "volume", "ls", "-q") == "records\n"


def test_a_new_volume_takes_the_options_of_its_first_user(hosts: Hosts) -> None:
    boss = hosts[0]
    text = COUNTER.format(mount="--mount src=fresh,dst=/data,volume-label=kind=test", volume="fresh") + f"MachineID={boss.id}\n"
    boss.write("/root/fresh.service", text)
    boss.ok("faering", "fleet", "start", "/root/fresh.service")
    wait_until("it runs", lambda: log_of(boss, "fresh") == ["start"])
    assert boss.ok("docker", "volume", "ls", "-q", "--filter", "label=kind=test") == "fresh\n"


def test_a_unit_waits_while_its_disk_is_not_mounted(hosts: Hosts) -> None:
    boss, _, home = hosts
    home.sh("mkdir -p /var/disk /srv/db; mount --bind /var/disk /srv/db")
    boss.write("/root/db.service", COUNTER.format(mount="-v /srv/db:/data", volume="/srv/db"))
    boss.ok("faering", "fleet", "start", "/root/db.service")
    wait_until("it runs where the disk is", lambda: log_of(home, "db") == ["start"])
    assert home.sh("ls -A /srv/db /srv").split() == ["/srv:", "db", "/srv/db:", "log"]

    home.reboot()
    wait_until("it says why", lambda: "a disk is not mounted" in boss.run("faering", "fleet", "status", "db").stdout)
    assert home.sh("ls -A /srv/db") == ""
    home.sh("mount --bind /var/disk /srv/db")
    wait_until("it runs on the data", lambda: log_of(home, "db") == ["start", "start"])
