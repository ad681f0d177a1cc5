"""A restore brings a copy back although the cluster still lists it on a dead machine."""
import json
import re
from pathlib import Path

from fleets import wait_for
from machines import Machines, needs_root
from repositories import PASSWORD, PORT, STORE, put, stock_folder

UNIT = "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume=/srv/notes\nCopyEvery=1d\nCopyTo={}\n"


def by_id(machines: Machines) -> list[str]:
    """fleet lists the copies of one ID in this order."""
    return [line.split()[1] for line in sorted(machines.sh("m1", "fleetctl list-machines --no-legend --fields machine,hostname").splitlines())]


def volume(machines: Machines, asked: str) -> dict:
    return next(iter(json.loads(machines.sh(asked, "faering volume list -o json"))), {})


@needs_root
def test_the_restored_copy_counts_and_not_its_original(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        home, _, heir = wait_for("all are listed", lambda: by_id(machines), lambda names: len(names) == 3)
        put(machines, heir, stock_folder() / "restic-rest-server", "/root/server")
        machines.sh(heir, f"setsid /root/server --path {STORE} --listen :{PORT} --no-auth >/root/server.log 2>&1 </dev/null &")
        machines.write(heir, "/root/offsite.env", f"RESTIC_REPOSITORY=rest:http://{machines.address(heir)}:{PORT}/shop\nRESTIC_PASSWORD={PASSWORD}\n")
        machines.write(home, "/root/notes.service", UNIT.format(home))
        machines.sh(home, "mkdir -p /srv/notes; echo first >/srv/notes/note; faering fleet start /root/notes.service")
        wait_for("there is a copy", lambda: volume(machines, heir).get("copies"))
        wait_for("the server listens", lambda: machines.sh(heir, f"ss -Hltn 'sport = :{PORT}'"))
        machines.sh(heir, "cd /root; echo open sesame >phrase; faering offsite set offsite.env --passphrase-file phrase; faering offsite run")

        machines.pull_plug(home)
        wait_for("the home is away", lambda: machines.run(heir, "faering", "volume", "list", "-o", "json").stdout,
                 lambda said: said and not json.loads(said)[0]["present"])
        unsaved = machines.run(heir, "faering", "offsite", "run")
        assert unsaved.returncode == 1 and "not everything is saved" in unsaved.stderr, unsaved
        command = re.search("faering volume recover .*", machines.sh(heir, "faering offsite restore"))[0]
        assert f"on {home}" not in machines.sh(heir, f"{command} --yes")
        assert machines.sh(heir, "cat /srv/notes/note") == "first\n"
