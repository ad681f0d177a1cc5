"""A service whose instances hold the same data is one to copies, rewinds, drills, the status and drains; on five local machines.

Nothing replicates here. The tests write to the instances themselves, and so can tell whose files went where.
"""
import json
import os
import re
import shlex
import shutil
import subprocess
from collections.abc import Iterator

import pytest
from applications import Application, prepare, service
from copies import NAMED_VOLUMES, SHELF
from fleets import wait_for
from machines import Machines
from released_build import older_programs, upgrade_programs
from shops import printed

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

# The instance whose machine has /srv/gate/lead holds the role primary, and the file "sick" there fails the health check.
ROLES = {"primary": "http://localhost:80/lead", "whole": {"check": "http://localhost:80/whole", "status_only": True}}
DB = service("httpd -h /gate", scale=3, volumes=["/rows", "/srv/gate:/gate:ro"],
             healthcheck={"test": ["CMD", "test", "!", "-e", "/gate/sick"], "interval": "1s", "retries": 1},
             **{"x-faering": {"same_data": True, "apart": True, "roles": ROLES, "shared": ["/srv/gate"], "machines": ["m2", "m3", "m4", "m5"]}})


class Shop(Application):
    def faering(self, words: str, code: int = 0) -> str:
        done = self.machines.run("m1", "faering", *shlex.split(words))
        assert done.returncode == code, (words, done.returncode, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def volumes(self) -> list[dict]:
        return [row for row in json.loads(self.machines.sh("m1", "faering volume list -o json")) if row["name"].startswith("shop.db.")]

    def homes(self) -> list[str]:
        return [row["hostname"] for row in self.volumes()]

    def copies(self, *reasons: str) -> list[dict]:
        return [copy for copy in json.loads(self.machines.sh("m1", "faering volume copies shop.db -o json")) if copy["reason"] in reasons]

    def report(self) -> dict:
        return json.loads(self.machines.sh("m1", "faering status -o json"))

    def problems(self) -> dict[str, dict]:
        return {one["kind"]: one for one in self.report()["problems"]}

    def fill(self, *texts: str) -> None:
        for row, text in zip(self.volumes(), texts):
            self.machines.sh(row["hostname"], f"echo {text} >{NAMED_VOLUMES}/{row['name']}/_data/rows")

    def rows(self) -> list[str]:
        return [self.sh("db", "cat /rows/rows 2>/dev/null || true", number) for number in (1, 2, 3)]

    def give_role(self, machine: str) -> None:
        for name in self.homes():
            self.machines.sh(name, "touch /srv/gate/lead /srv/gate/whole" if name == machine else "rm -f /srv/gate/*")
        wait_for(f"{machine} alone holds the role", lambda: [row["machine"] for row in self.ps().values() if "holds primary" in json.dumps(row)] == [machine])

    def wait_green(self) -> None:
        wait_for("the status is green", self.problems, lambda problems: not problems)


@pytest.fixture(scope="module", name="shop")
def shop_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shop]:
    with Machines(tmp_path_factory.mktemp("same-data"), 5) as machines:
        prepare(machines)
        for name in machines.names:
            machines.sh(name, "mkdir -p /srv/gate; touch /srv/gate/lead /srv/gate/whole")
        machines.sh("m1", "faering machine cordon m5")
        yield Shop(machines, "shop", {"db": DB})


@pytest.mark.parametrize("keys, own, refusal", [
    ({"volumes": ["/rows"]}, {"same_data": "yes"}, "same_data must be true or false"),
    ({}, {}, "has same_data, but no data"),
    ({"volumes": ["/rows", "rows:/more"]}, {}, "all would share shop_rows"),
    ({"volumes": ["/rows"]}, {"once": True}, "is a job or has a schedule"),
    ({"volumes": ["/rows"], "network_mode": "service:other"}, {}, "must share a machine"),
    ({"volumes": ["/rows"]}, {"recover_after": "1min", "copy_every": "1min"}, "recover_after does not apply"),
    ({"volumes": ["/rows"]}, {"roles": {"a": {"check": "tcp://localhost:1", "optional": True, "status_only": True}}}, "status_only: true}"),
])
def test_what_cannot_hold_the_same_data_is_refused(tmp_path, keys, own, refusal):
    services = {"db": {"image": "bb", **keys, "x-faering": {"same_data": True, **own}}, "other": {"image": "bb"}}
    done = printed(tmp_path, {"services": services, "volumes": {"rows": {}}})
    assert done.returncode == 1 and refusal in done.stderr, done.stderr


def test_recovery_for_the_whole_application_passes_over_it(tmp_path):
    services = {"db": {"image": "bb", "volumes": ["/rows"], "x-faering": {"same_data": True, "store": True}}, "web": {"image": "bb", "volumes": ["/files"]}}
    done = printed(tmp_path, {"services": services}, "--copy-every", "1min", "--recover-after", "20s")
    assert done.returncode == 0 and done.stdout.count("RecoverAfter=") == 1 and done.stdout.count("SameData=true") == 1, done.stdout + done.stderr


def test_a_client_does_not_require_each_instance(tmp_path):
    db = {"image": "bb", "volumes": ["/rows"], "scale": 3, "x-faering": {"same_data": True}}
    plain, optional = (printed(tmp_path, {"services": {"db": db, "web": {"image": "bb", "depends_on": {"db": {"condition": "service_started", **keys}}}}})
                       for keys in ({}, {"required": False}))
    assert "Optional=shop-db@.service" in plain.stdout and plain.stderr == optional.stderr == "", plain.stdout + plain.stderr


def test_a_first_deploy_without_copies_says_so(shop):
    said = shop.deploy()
    assert "The data of db has no copy. A mistake reaches all its instances" in said and "lost with its machine" not in said
    shop.give_role(shop.homes()[0])
    shop.wait_green()
    status = shop.faering("status")
    assert "no copy to undo a mistake, which would reach all its instances: shop.db." in status and "without a copy on another" not in status


def test_one_instance_without_a_role_is_copied(shop):
    shop.fill("a1", "a2", "a3")
    assert "The first copy of shop.db is on" in shop.deploy("--copy-every", "1h", "--no-copy")
    first, second, third = shop.volumes()
    assert [copy["source"] for copy in shop.copies("schedule")] in ([second["name"]], [third["name"]])
    assert first["sameData"] == [row["name"] for row in (first, second, third)] and first["copyState"] == "fresh"

    for holder, sick, copied in ((second, first, third), (third, second, first)):
        shop.give_role(holder["hostname"])
        shop.machines.sh(sick["hostname"], "touch /srv/gate/sick")
        wait_for("it alone is unhealthy", lambda: [one["subject"] for one in shop.report()["problems"] if one["kind"] == "unhealthy"], sick["users"].__eq__)
        assert f"Copied {copied['name']} to" in shop.faering(f"volume copy {holder['name']}")
    shop.give_role(first["hostname"])
    shop.wait_green()


def test_the_copies_of_all_instances_are_thinned_out_as_one_history(shop):
    """As copies of one volume, the last of each hour stays. If each instance had a history of its own, all would."""
    newest = shop.copies("schedule", "request")[0]
    shelf = shop.machines.directory / newest["hostname"] / SHELF.lstrip("/")
    manifest = (shelf / newest["id"] / "copy.json").read_text()
    hour_end = newest["at"] - newest["at"] % 3_600_000 - 3_600_000
    for number, row in enumerate(shop.volumes() * 2, 1):
        shutil.copytree(shelf / newest["id"], shelf / ".next")
        (shelf / ".next/data" / newest["source"]).rename(shelf / ".next/data" / row["name"])
        planted = {"id": f"2-{number}", "at": hour_end - 1000 * number, "reason": "schedule"}
        (shelf / ".next/copy.json").write_text(json.dumps(json.loads(manifest.replace(newest["source"], row["name"])) | planted))
        (shelf / ".next").rename(shelf / f"2-{number}")
    left = wait_for("the older ones are gone", lambda: {name for name in os.listdir(shelf) if name.startswith("2-")}, lambda names: names <= {"2-1", "2-2"})
    assert "2-1" in left and (shelf / newest["id"]).exists()


def test_the_loss_of_one_machine_costs_no_data(shop):
    report, homes = shop.report(), shop.homes()
    costs = {machine: (row["outage"], row["data"]) for row in report["costs"] for machine in row["machines"]}
    assert [costs[home] for home in homes] == [("role", "none"), ("none", "none"), ("none", "none")]
    assert not [note for note in report["notes"] if "shop.db" in note]
    foreseen = shop.machines.run("m1", "faering", "fleet", "whatif", "node-loss", homes[0]).stdout
    assert "Volume" not in foreseen.replace("Volume shop.db would lose its only copy", "")
    assert "Volume shop.db would" in shop.faering(f"fleet whatif node-loss {' '.join(homes)}", 1)


def test_a_role_for_the_status_is_no_outage(shop):
    shop.machines.sh(shop.homes()[0], "rm /srv/gate/whole")
    problem = wait_for("the role is vacant", lambda: shop.problems().get("role"))
    assert "interrupts nothing" in problem["text"] and problem["needsPerson"] and not problem["visitorsAffected"]
    shop.give_role(shop.homes()[0])


def test_the_way_back_that_a_deploy_prints_takes_all_instances_back_and_can_be_undone(shop):
    shop.fill("b1", "b2", "b3")
    shop.services["migrate"] = {"image": "bb", "command": ["true"], "x-faering": {"once": True}}
    (back,) = re.findall("To return to it: faering (.*)", shop.deploy())
    assert back.startswith("volume rewind shop.db --to ")
    shop.fill("c1", "c2", "c3")
    said = shop.faering(f"{back} --yes")
    assert "Rewound all 3 instances of shop.db" in said
    assert shop.rows() in (["b2"] * 3, ["b3"] * 3)

    (undo,) = re.findall("To undo this: faering (.*)", said)
    shop.faering(f"{undo} --yes")
    assert shop.rows() == ["c1", "c2", "c3"]
    assert shop.faering(f"volume discard {undo.split()[-1]} --yes").count("is deleted") == 3
    wait_for("only those of the second rewind are left", lambda: len(shop.copies("replaced")) == 3)


def test_a_rewind_that_fails_for_one_instance_changes_none(shop):
    last = shop.volumes()[2]
    shop.machines.sh(last["hostname"], f"docker run -d --name stray -v {last['name']}:/rows bb sleep 600")
    assert "stray" in shop.faering("volume rewind shop.db --to latest --yes", 1)
    shop.machines.sh(last["hostname"], "docker rm -f stray")
    wait_for("all run again", lambda: [state for name, state in shop.states().items() if name.startswith("db.")] == ["running"] * 3)
    assert shop.rows() == ["c1", "c2", "c3"]
    shop.wait_green()


def test_an_export_and_an_import_and_a_drill_mean_all(shop):
    assert shop.machines.sh("m1", "faering volume export shop.db | tar -xO ./rows") in ("c2\n", "c3\n")
    shop.faering("volume copy shop.db")
    first = shop.volumes()[0]["name"]
    assert shop.machines.sh("m1", f"faering volume export {first} --from latest | tar -xO ./rows") in ("c2\n", "c3\n")
    shop.machines.sh("m1", "mkdir /root/new; echo d >/root/new/rows; tar -C /root/new -c . | faering volume import shop.db --yes")
    assert shop.rows() == ["d"] * 3
    assert shop.faering("volume drill shop").count("has passed") == 1


def test_an_import_before_the_deploy_warns_and_takes_the_name_from_no_service(shop):
    early = shop.machines.run("m1", "sh", "-c", "tar -C /root/new -c . | faering volume import stage.db")
    assert early.returncode == 0 and "becomes a volume of its own" in early.stderr, early.stderr
    stage = Shop(shop.machines, "stage", {"db": DB})
    stage.deploy()
    for words in ("import stage.db /dev/null --yes", "copy stage.db", "rewind stage.db --to latest --yes"):
        assert "For the data of the service, give the name stage.db.1." in shop.faering(f"volume {words}", 1)
    shop.faering("volume remove stage.db --yes")
    shop.machines.sh("m1", "tar -C /root/new -c . | faering volume import stage.db --yes")
    assert stage.rows() == ["d"] * 3
    shop.faering("app remove stage --volumes --yes")


def test_a_drain_leaves_an_instance_that_has_no_other_place(shop):
    home = shop.homes()[2]
    said = shop.faering(f"machine drain {home} --with-data")
    assert "stays, as no other machine can take its instance" in said and "volumes whose data other instances have, too" in said
    missing = wait_for("it is missing", shop.problems, lambda problems: "instance-missing" in problems)["instance-missing"]
    assert missing["text"].startswith(f"An instance of db of shop is missing, because {home} is cordoned. The service goes on")
    shop.faering(re.search('"faering (.*)"', missing["next"])[1])
    shop.wait_green()


def test_a_missing_instance_is_no_outage_and_is_replaced_without_its_name(shop):
    shop.faering("volume copy shop.db")
    shop.fill("e1", "e2", "e3")
    undo = re.search("To undo this: faering (.*)", shop.faering("volume rewind shop.db --to latest --yes"))[1]
    lost, next_primary, _ = shop.homes()
    shop.give_role(next_primary)
    shop.machines.pull_plug(lost)
    problems = wait_for("it is missing", shop.problems, lambda problems: "instance-missing" in problems and "machine-down" in problems)
    assert not {"home-away", "waiting", "role"} & set(problems) and not any(one["visitorsAffected"] for one in problems.values())
    assert "is away. Bring that machine back" in shop.faering("volume rewind shop.db --to latest --yes", 1)
    assert "still has this data" in shop.faering(f"volume recover {shop.volumes()[0]['name']} --yes", 1)
    assert "scratch" in shop.faering("app run -T shop db -- echo scratch")

    shop.faering(f"volume forget {lost} --yes")
    wait_for("it waits for a machine", lambda: "was removed" in shop.problems()["instance-missing"]["text"])
    assert "no machine is left on which shop-db@1.service" in shop.faering("volume rewind shop.db --to latest --yes", 1)
    shop.faering("machine uncordon m5")
    wait_for("it runs on the new machine", lambda: (row := shop.ps()["db.1"])["machine"] == "m5" and row["state"] == "running")
    assert shop.rows() == ["", "d", "d"]
    shop.faering(f"{undo} --yes")
    assert shop.rows() in (["e2", "e2", "e3"], ["e3", "e2", "e3"])  # the new instance gets the copy that was made last


@pytest.mark.full
def test_after_a_fall_back_the_instances_run_and_a_rewind_waits(tmp_path):
    with Machines(tmp_path, 4, programs=older_programs(tmp_path, "3c89e9ec")) as machines:
        prepare(machines)
        for name in machines.names:
            machines.sh(name, "mkdir -p /srv/gate; touch /srv/gate/lead /srv/gate/whole")
        shop = Shop(machines, "shop", {"db": DB})
        upgrade_programs(machines, ["m1", "m2", "m3"])
        assert "Upgrade all machines first" in shop.try_deploy().stderr
        upgrade_programs(machines, ["m4"])
        shop.deploy()
        shop.fill("a", "a", "a")
        shop.faering("volume copy shop.db")
        shop.fill("b", "b", "b")
        starts = shop.starts()

        upgrade_programs(machines, ["m4"], "programs")
        assert "m4 runs a release that cannot take all instances back" in shop.faering("volume rewind shop.db --to latest --yes", 1)
        upgrade_programs(machines, ["m1", "m2", "m3"], "programs")
        shop.wait_green()
        assert shop.starts() == starts and shop.rows() == ["b"] * 3

        upgrade_programs(machines)
        shop.wait_green()
        machines.sh("m4", "kill -STOP $(pidof faering-containers)")  # Its instance cannot stop, so the rewind stays under way.
        with subprocess.Popen(machines.command("exec", "m1", "--", "faering", "volume", "rewind", "shop.db", "--to", "latest", "--yes")) as rewind:
            wait_for("all volumes are held", lambda: [row["state"] for row in shop.volumes()] == ["held"] * 3)
            rewind.kill()
        upgrade_programs(machines, source="programs")
        with Application(machines, "other", {"web": service(volumes=["/files"])}) as other:
            other.deploy()
        assert [row["state"] for row in shop.volumes()] == ["held"] * 3
        upgrade_programs(machines)
        shop.wait_green()
        assert shop.rows() == ["a"] * 3
