"""What release 0.4.0 has added keeps working with its stored data. tests/upgrade/README.md has the rules."""
import json
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from deploy_keys import needs_sshd
from hosts import Host, wait_until
from release_0_4 import ADDRESS, DATA, VISIT, boot, form_of, settle
from release_cluster import ask, open_data, received, wait_for

pytestmark = [*needs_sshd, pytest.mark.in_order]

AS_KEY = "ssh -i /root/work/ci -o BatchMode=yes -o StrictHostKeyChecking=no faering-deploy@h2"


@pytest.fixture(scope="module", name="host")
def host_fixture() -> Iterator[Host]:
    with tempfile.TemporaryDirectory(prefix="faering-test-", dir="/dev/shm") as folder, open_data(Path(folder), DATA) as hosts:
        boot(hosts)
        settle(hosts[0])
        yield hosts[0]


def test_exit_codes_members_and_columns_stay(host: Host) -> None:
    records = [json.loads(line) for line in (DATA / "forms.jsonl").read_text().splitlines()]
    assert records
    assert {record["command"]: lost for record in records if (lost := set(record["form"]) - form_of(host, record["command"]))} == {}


def test_the_redirect_the_port_the_role_and_the_receiver_work(host: Host) -> None:
    assert host.sh(f"{VISIT} -L https://www.shop.test/; curl -s http://{ADDRESS}:8443/") == "second sealed\n" * 2
    assert host.sh("faering app exec shop web -- /bin/busybox wget -qO- http://front:8000/") == "second sealed\n"
    host.ok("faering", "notify", "test")
    assert "/chat " in received(host.hosts)


def test_the_project_deploys_as_unchanged_also_by_its_key(host: Host) -> None:
    look = "docker inspect -f '{{.Id}} {{.State.StartedAt}}' shop.db.1 shop.web.1"
    before = host.sh(look)
    assert "shop: 2 services, unchanged" in host.sh("cd /root/work; faering deploy --yes shop/compose.yaml")
    wait_until(lambda: host.hosts[1].journal("ssh") + host.hosts[1].journal("faering-gate-open"),
               lambda: host.run("sh", "-c", f"{AS_KEY} ps shop").returncode == 0)
    assert "shop: 2 services, unchanged" in host.sh(f"tar -C /root/work/shop -c . | {AS_KEY} deploy shop")
    assert host.sh(look) == before


def test_the_pinned_image_reaches_another_machine_without_its_list_or_its_registry(host: Host) -> None:
    other = host.hosts[1]
    wait_for("both have it", lambda: [sorted(image["holders"]) for image in ask(host, "status")["pinnedImages"]], [["h1", "h2"]])
    other.sh("docker rmi -f $(docker images -q | sort -u)")
    wait_until("it is fetched again", lambda: other.sh("docker images -q"))
    host.ok("faering", "volume", "move", "shop_rows", "h2", "--yes")
    assert host.sh("faering app exec shop db -- /bin/busybox cat /hello /rows/table") == "hello\ncopied\n"


def test_the_application_rolls_back(host: Host) -> None:
    host.ok("faering", "app", "rollback", "shop", "--yes")
    wait_for("the first version answers", lambda: host.sh(f"{VISIT} https://shop.test/"), "first sealed\n")
