"""Copies between a voter and a worker, on hosts with systemd."""
import json
from pathlib import Path

from copies import SHELF
from host_clusters import join
from host_units import start_sleeper
from hosts import Host, Hosts, needs_hosts, wait_until

pytestmark = needs_hosts


def test_a_worker_holds_only_its_own_data_unless_it_is_named(tmp_path: Path) -> None:
    def volume(name: str) -> dict:
        return next((row for row in json.loads(voter.ok("faering", "volume", "list", "-o", "json")) if row["name"] == f"/srv/{name}"), {})

    def held(host: Host) -> set[str]:
        return set(host.sh(f"find {SHELF} -name note -exec cat {{}} +").split())

    with Hosts(tmp_path, 2) as made:
        voter, worker = made
        made.power_on()
        voter.ok("faering", "cluster", "init")
        join(worker, voter, "--worker")
        for name, home, keys in (("private", voter, []), ("named", voter, [f"CopyTo={worker.name}"]), ("own", worker, [])):
            home.sh(f"mkdir /srv/{name}; echo {name} >/srv/{name}/note")
            start_sleeper(voter, name, f"Volume=/srv/{name}", "CopyEvery=1h", *keys)
        wait_until("two are copied", lambda: volume("named").get("copyState") == volume("own").get("copyState") == "fresh")
        wait_until("the third is not", lambda: "it is a worker, and CopyTo= does not name it" in volume("private").get("copyProblem", ""))
        assert [volume(name)["copyObstacles"] for name in ("private", "named")] == [{voter.id: "home", worker.id: "worker"},
                                                                                    {voter.id: "not-named", worker.id: ""}]
        for words in (["copy", "/srv/private", "--to", worker.name], ["move", "/srv/private", worker.name, "--yes"]):
            refused = worker.run("faering", "volume", *words)
            assert refused.returncode == 1 and "worker" in refused.stderr
        assert held(worker) == {"named"} and held(voter) == {"own"}

        worker.sh("echo mistake >/srv/own/note")
        voter.ok("faering", "volume", "rewind", "/srv/own", "--to", "latest", "--yes")
        assert worker.sh("cat /srv/own/note") == "own\n"
        voter.ok("faering", "volume", "move", "/srv/private", worker.name, "--yes")
        assert worker.sh("cat /srv/private/note") == "private\n" and worker.is_active("private.service")
        wait_until("the voter has its copy", lambda: volume("private")["copyState"] == "fresh")
