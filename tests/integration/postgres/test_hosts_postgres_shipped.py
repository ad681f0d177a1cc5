"""A copy of the example of 0.4.0 changes over to faering:postgres, and takes a newer edition, with its data."""
import json
import subprocess
from pathlib import Path

import pytest
from failovers import Cluster
from hosts import Hosts, needs_hosts
from postgres_example import import_installed_debian
from shipped import EXAMPLES
from stores import ROOT

pytestmark = [needs_hosts, pytest.mark.full]


def test_a_copy_changes_over_and_is_updated(tmp_path: Path) -> None:
    def run(script: str) -> str:
        done = hosts[0].run("sh", "-ec", f"cd /root/shop; {script}", timeout=400)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def volumes() -> list[str]:
        return sorted(line.split()[0] for line in run("faering volume list").splitlines() if line.startswith("shop."))

    def ask(query: str) -> str:
        return run(f"faering app exec shop postgres -- primary psql -qAtc '{query}'").strip()

    with Hosts(tmp_path, 3) as hosts:
        hosts.power_on()
        Cluster(hosts)
        import_installed_debian(hosts[0])
        hosts[0].write("/root/shop/compose.yaml", "include: [postgres/compose.yaml]\n")
        with subprocess.Popen(["git", "-C", ROOT, "archive", "3c89e9ec:data/examples", "postgres"], stdout=subprocess.PIPE) as archive:
            hosts[0].run("tar", "-xC", "/root/shop", stdin=archive.stdout, check=True)
        run("faering app env set shop POSTGRES_PASSWORD=secret")
        assert "write faering:postgres in place of postgres/compose.yaml" in run("faering deploy --yes")
        ask("CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id")
        before = volumes()

        assert "1 to change" in run("sed -i s,postgres/compose.yaml,faering:postgres, compose.yaml; rm -r postgres; faering deploy --yes")
        assert ask("SELECT count(*) FROM orders") == "1000" and volumes() == before and len(before) == 3

        run(f"cd {EXAMPLES}; echo newer >postgres/member/mark; echo 1000000 >postgres.edition")
        assert "unchanged" in run("faering deploy --yes")
        assert json.loads(run("faering app update --check --json"))[0]["state"] == "newer"
        run("faering app update shop postgres --yes")
        assert run("faering app exec shop postgres -- cat /opt/member/mark") == "newer\n"
        assert ask("SELECT count(*) FROM orders") == "1000" and volumes() == before
