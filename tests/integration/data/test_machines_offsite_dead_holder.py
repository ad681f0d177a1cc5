"""What a restore advises beside a dead machine: the newest copy, even if the cluster lists its original on that machine."""
import json
import re
from pathlib import Path

import pytest
from applications import Application, mark_as_preview, prepare, service
from fleets import wait_for
from machines import Machines, needs_root
from quick_repositories import repository_script
from repositories import FILES, PASSWORD, PORT, STORE, put, stock_folder

UNIT = "[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume=/srv/notes\nCopyEvery=1d\nCopyTo={}\n"


def by_id(machines: Machines) -> list[str]:
    """fleet lists the copies of one ID in this order."""
    return [line.split()[1] for line in sorted(machines.sh("m1", "fleetctl list-machines --no-legend --fields machine,hostname").splitlines())]


def volume(machines: Machines, asked: str) -> dict:
    return next(iter(json.loads(machines.sh(asked, "faering volume list -o json"))), {})


def save_notes(machines: Machines, home: str, holder: str, heir: str) -> None:
    """The heir serves the repository, which gets a copy with the note "first"."""
    put(machines, heir, stock_folder() / "restic-rest-server", "/root/server")
    machines.sh(heir, repository_script(FILES, PASSWORD))
    machines.sh(heir, f"setsid /root/server --path {STORE} --listen :{PORT} --no-auth >/root/server.log 2>&1 </dev/null &")
    machines.write(heir, "/root/offsite.env", f"RESTIC_REPOSITORY=rest:http://{machines.address(heir)}:{PORT}/shop\nRESTIC_PASSWORD={PASSWORD}\n")
    machines.write(home, "/root/notes.service", UNIT.format(holder))
    machines.sh(home, "mkdir -p /srv/notes; echo first >/srv/notes/note; faering fleet start /root/notes.service")
    wait_for("there is a copy", lambda: volume(machines, heir).get("copies"))
    wait_for("the server listens", lambda: machines.sh(heir, f"ss -Hltn 'sport = :{PORT}'"))
    machines.sh(heir, "cd /root; echo open sesame >phrase; faering offsite set offsite.env --passphrase-file phrase; faering offsite run")


def lose(machines: Machines, home: str, heir: str) -> None:
    machines.pull_plug(home)
    wait_for("the home is away", lambda: machines.run(heir, "faering", "volume", "list", "-o", "json").stdout,
             lambda said: said and not json.loads(said)[0]["present"])


@needs_root
def test_the_restored_copy_counts_and_not_its_original(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines:
        home, _, heir = wait_for("all are listed", lambda: by_id(machines), lambda names: len(names) == 3)
        save_notes(machines, home, home, heir)
        lose(machines, home, heir)
        unsaved = machines.run(heir, "faering", "offsite", "run")
        assert unsaved.returncode == 1 and "not everything is saved" in unsaved.stderr, unsaved
        command = re.search("faering volume recover .*", machines.sh(heir, "faering offsite restore"))[0]
        assert f"on {home}" not in machines.sh(heir, f"{command} --yes")
        assert machines.sh(heir, "cat /srv/notes/note") == "first\n"


@needs_root
def test_a_newer_copy_in_the_cluster_is_advised_and_not_the_repositorys(tmp_path: Path) -> None:
    def commands(said: str) -> list[str]:
        return re.findall("^  (faering volume .*)", said, re.M)

    with Machines(tmp_path) as machines:
        home, _, heir = wait_for("all are listed", lambda: by_id(machines), lambda names: len(names) == 3)
        save_notes(machines, home, heir, heir)
        saved = volume(machines, heir)["copy"]["id"]
        machines.sh(home, "echo second >/srv/notes/note; faering volume copy /srv/notes")
        best = f"faering volume recover /srv/notes --from {volume(machines, home)['copy']['id']}"
        lose(machines, home, heir)
        for arguments in ("", "/srv/notes"):
            said = machines.sh(heir, f"faering offsite restore {arguments}")
            assert commands(said) == [best] and saved not in best, said

        said = machines.sh(heir, "faering offsite restore /srv/notes --at latest")
        (picked,) = commands(said)
        assert saved in picked and "The cluster has a newer copy of /srv/notes" in said, said
        plan = machines.run(heir, "sh", "-c", f"{picked} </dev/null")
        assert plan.returncode == 1 and f"{heir} has a newer copy of /srv/notes" in plan.stderr and f'"{best}"' in plan.stderr, plan
        assert "newer" not in machines.sh(heir, f"{best} --yes 2>&1")
        assert machines.sh(heir, "cat /srv/notes/note") == "second\n"


@needs_root
@pytest.mark.variant
def test_the_status_sends_nobody_after_data_that_was_never_saved_or_has_ended(tmp_path: Path) -> None:
    def waiting() -> str:
        problems = json.loads(machines.run("m1", "faering", "status", "--json").stdout or "{}").get("problems", [])
        return json.dumps([one for one in problems if one["subject"].startswith("pr-1")])

    with Machines(tmp_path) as machines:
        prepare(machines)
        save_notes(machines, "m1", "m1", "m1")
        preview = Application(machines, "pr-1", {"db": service(volumes=["/rows"], **{"x-faering": {"machines": ["m3"]}})})
        preview.deploy()
        machines.pull_plug("m3")
        said = wait_for("the service waits", waiting, lambda said: "waits for its data" in said)
        assert "volume abandon" in said and "offsite" not in said and "has ended" not in said, said
        assert "no copy of pr-1." in machines.sh("m1", "faering offsite restore 2>&1")
        mark_as_preview(preview, expires=1)
        assert "The preview pr-1 has ended" in waiting()
        assert "no copy of pr-1." not in machines.sh("m1", "faering offsite restore 2>&1")
