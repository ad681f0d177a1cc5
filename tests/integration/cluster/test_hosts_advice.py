"""What commands advise while a cluster grows and shrinks, on hosts with systemd. The machines' names are not their host names."""
import json
import re
import shlex
from collections.abc import Iterator
from urllib.parse import quote

import pytest
from applications import BUSYBOX, service
from browsers import browser_on, dashboard
from hosts import Host, Hosts, wait_until
from laptops import as_keyholder, keyholder, prepare_ssh
from setups import needs_ssh

pytestmark = [*needs_ssh, pytest.mark.in_order, pytest.mark.variant]

NAMES = ("ash", "birch", "cedar")
NOTES = "/srv/ann's (old) notes"
NEED_A_CLUSTER = """status; events; deploy compose.yaml; app list; app top; app logs shop; entrance list; entrance show; fleet ls; fleet whatif any-1
fleet journal web; fleet top; machine list; machine drain m1; machine remove m1; machine allow-secrets m1; dashboard; notify list; notify test
volume list; volume copy rows; files list; registry list; store ls; store health; store member list; cluster status; cluster token; cluster network
cluster renew; cluster leave; cluster readdress; cluster recover; cluster restart; backup a.backup; offsite show; offsite list; offsite run; cert list
cert create ann; cert revoke ann"""


def said(host: Host, *words: str) -> str:
    done = host.run("faering", *words)
    return " ".join((done.stdout + done.stderr).split())


def join(hosts: Hosts, number: int, *options: str) -> None:
    hosts[number].sh(re.findall(r"faering cluster join .*", hosts[0].ok("faering", "cluster", "token", *options))[0] + f" --name {NAMES[number]}")
    wait_until("fleet lists it", lambda: hosts[number].id in hosts[0].ok("fleetctl", "list-machines", "--full"))


def start(host: Host, name: str, keys: str) -> None:
    host.write(f"/root/{name}", f"[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\n{keys}\n")
    host.ok("faering", "fleet", "start", "--no-lint", f"/root/{name}")


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("advice"), 4) as hosts:
        hosts.power_on()
        prepare_ssh([hosts[0]], hosts[3])
        yield hosts


def test_without_a_cluster_commands_point_to_context_add(hosts: Hosts) -> None:
    laptop = hosts[3]
    laptop.write("/tmp/compose.yaml", "services: {web: {image: bb}}")
    laptop.write("/tmp/phrase", "open sesame\n")
    for words in re.split("; |\n", NEED_A_CLUSTER):
        command = ("env", "-C", "/tmp", "FAERING_BACKUP_PASSPHRASE_FILE=phrase", "faering", *words.split())
        for done in (laptop.run(*command), laptop.run(*as_keyholder(*command))):
            assert "faering context add" in done.stdout + done.stderr and (done.returncode != 0) == (words != "status"), done
    for command in ("fleetctl list-units", "etcdctl ls", "docker ps", "faering fleet ls --endpoint unix:///tmp/none.sock"):
        done = laptop.run(*command.split())
        assert done.returncode != 0 and "context" not in done.stderr, done


def test_whatif_tells_voters_from_workers_and_non_voting_members(hosts: Hosts) -> None:
    ash, _, cedar, laptop = hosts
    ash.ok("faering", "cluster", "init", "--name", NAMES[0])
    join(hosts, 2, "--worker")
    for host in (ash, cedar):
        assert re.search("Without ash: .* no majority: it would lose its only voter.* With two more machines", said(host, "fleet", "whatif", "any-1"))
    join(hosts, 1)
    assert "majority" not in ash.ok("faering", "fleet", "whatif", "node-loss", "birch", "cedar")
    keyholder(laptop, "context", "add", "viewer", f"root@{ash.address}", "--read-only")
    assert re.search("its only voter.*With a third machine", keyholder(laptop, "fleet", "whatif", "node-loss", "ash", code=1), re.S)
    assert "majority, which is not known" in keyholder(laptop, "fleet", "--tunnel", f"root@{ash.address}", "whatif", "node-loss", "birch")


def test_a_read_only_laptop_sees_what_services_use(hosts: Hosts) -> None:
    ash, _, _, laptop = hosts
    ash.sh(f"faering machine allow-secrets cedar\n{BUSYBOX}")  # before the cluster has a key
    ash.write("/root/shop/compose.yaml", json.dumps({"services": {name: service(mem_limit="64m") | {"x-faering": {"machines": name}} for name in NAMES}}))
    ash.sh("cd /root/shop; faering deploy --yes")
    rows = json.loads(keyholder(laptop, "app", "top", "--sort", "name", "-o", "json"))
    assert [(row["machine"], row["tasks"], row["memoryLimit"], row["why"]) for row in rows] == [(name, 2, 64 << 20, "") for name in NAMES]
    ash.ok("faering", "app", "remove", "shop", "--yes")


def test_machines_that_have_gone_keep_their_names(hosts: Hosts) -> None:
    ash, birch, cedar, _ = hosts
    for host, volume in ((birch, NOTES), (cedar, "/srv/photos")):
        host.write(f"{volume}/a", "text")
        start(ash, f"{host.name}\\x2dkeeper.service", f'Volume="{volume}"')
    birch.ok("faering", "cluster", "leave", "--yes")
    cedar.pull_plug()
    wait_until("it is missed", lambda: cedar.id not in ash.ok("fleetctl", "list-machines", "--full"))
    ash.ok("faering", "machine", "remove", "cedar", "--yes")
    assert "faering context add" in said(birch, "app", "list")
    for is_restarted in (False, True):
        if is_restarted:
            ash.ok("systemctl", "restart", "faering-fleet")
            wait_until("it answers", lambda: ash.run("faering", "volume", "list").returncode == 0)
        for host, name in ((birch, "birch"), (cedar, "cedar")):
            unit = shlex.quote(f"{host.name}\\x2dkeeper.service")
            for words in ("events", "volume list", "status --all", "fleet ls", f"fleet explain {unit}", f"fleet status {unit}"):
                text = said(ash, *shlex.split(words))
                assert name in text and host.id[:8] not in text, (words, text)
    with dashboard(ash.command("faering", "dashboard")) as server, browser_on(ash) as page:
        page.open(server.link())
        page.sees("Needs attention.* is on birch, which was removed")
        for route in ("volumes", f"volumes/{quote(NOTES, safe='')}", "units"):
            page.visit(route)
            assert birch.id[:8] not in page.sees("birch", "main")


def test_advice_can_be_pasted_into_a_shell(hosts: Hosts) -> None:
    ash = hosts[0]
    advice = re.search(r'"(faering volume abandon .*notes.*?)" gives', ash.ok("faering", "fleet", "explain", "h2\\x2dkeeper.service"))[1]
    ash.sh(f"{advice} --yes")
    assert NOTES in said(ash, "events") and "birch" not in said(ash, "volume", "list")
    ash.write("/root/a\\x2db.service", "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nMachineMetadata=rack=none\n")
    advice = re.search('"(faering fleet explain .*?)" ', said(ash, "fleet", "start", "--block-attempts", "1", "/root/a\\x2db.service"))[1]
    assert "rack" in ash.sh(advice)
