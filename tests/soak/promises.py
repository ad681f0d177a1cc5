"""The check of a soak. When all faults are healed, it waits for the cluster to converge, and then judges what only holds at rest."""
import json
import re
import time

from agreement import may_be_crashing
from clients import Clients, get
from clusters import Cluster, NotYet
from commands import Commands
from faults import Faults
from journal import Journal, Promise, clock
from judge import SETTLE_SECONDS, Judge
from projects import APPLICATIONS, JOB_SECONDS, VOLUME, instances
from watchers import Writers

TIDY_SECONDS = 60  # only ends a wait that would never end
REPEATS = 3
ERRORS_SHOWN_SECONDS = 180  # the status reports the errors of an entrance for so long, and an ill one has had many
STORE = "/run/faering/store/client.sock"
# A listing leaves out the directories whose names begin with "_", and one of these may be missing.
LIST_KEYS = f"for top in / /_coreos.com /_faering; do faering store --endpoints unix://{STORE} ls --recursive $top 2>/dev/null || :; done"
MEMBER_ADDRESS = re.compile(r"\b10\.210\.\d+\.(?![01]\b|255\b)\d+\b")


def store_keys(cluster: Cluster) -> list[str]:
    keys = cluster.ask(cluster.names[0], LIST_KEYS).split()
    if not any("/machines/" in key for key in keys):
        raise NotYet("the store does not list its keys")
    return keys


class Promises(Judge):
    def __init__(self, cluster: Cluster, journal: Journal, clients: Clients, commands: Commands, writers: Writers, faults: Faults):
        super().__init__(cluster, journal, clients)
        self.commands, self.writers, self.daemons, self.kills = commands, writers, faults.daemons, faults.kills
        self.faults = faults

    def check(self) -> bool:
        """Returns whether the cluster has converged. If it has not, no further step can be judged."""
        begun = time.monotonic()
        if not (self.holds(Promise.CONVERGES, SETTLE_SECONDS, self.look_at_machines) and self.repeat_commands()
                and self.holds(Promise.CONVERGES, SETTLE_SECONDS, self.look_at_applications)):
            return False
        self.writers.given_up.clear()
        self.holds(Promise.GREEN, SETTLE_SECONDS, self.look_at_status)
        self.holds(Promise.RECORDS, SETTLE_SECONDS, self.look_at_records)
        self.holds(Promise.NO_LEFTOVERS, TIDY_SECONDS, self.look_for_leftovers)
        self.compare_with_visits(self.commands.changes)
        self.writers.look()
        self.daemons.look()
        self.journal.note(f"checked in {time.monotonic() - begun:.0f} s")
        return True

    # ---- convergence ----

    def look_at_machines(self) -> None:
        """A drain that was interrupted has left its machine cordoned."""
        self.cluster.ask(self.first, f"faering machine uncordon {' '.join(self.cluster.names)}")
        for name in self.cluster.names:
            away = [one for one in self.clients.ask_status(name).problems if one.startswith(("no-majority", "machine-down", "daemon", "disk-full", "transfer"))]
            if away:
                raise NotYet(f"status on {name} has the problems {', '.join(away)}")
        for volume in self.clients.last_status["volumes"]:
            if volume["state"] != "ready":
                raise NotYet(f"volume {volume['name']} is {volume['state']}")

    def repeat_commands(self) -> bool:
        """The manual says to repeat a command that has failed. An earlier attempt may still meet the last effects of a fault."""
        for app in sorted(self.commands.unfinished):
            for _ in range(REPEATS):
                self.commands.deploy(app)
                if app not in self.commands.unfinished:
                    break
                self.journal.count("commands", "repeated in vain")
                time.sleep(10 * self.patience)  # as a person would wait
            else:
                self.journal.violate(Promise.REPEATED, f"{REPEATS} deploys of {app} have failed after all faults were healed")
                return False
        return True

    def containers(self, options: str = "") -> list[tuple[str, str]]:
        """The name and the machine of each, except those of the scheduled job."""
        return sorted((container, name) for name in self.cluster.names
                      for container in self.cluster.ask(name, f"docker ps {options} --format '{{{{.Names}}}}'").split() if ".job." not in container)

    def look_at_applications(self) -> None:
        """Exactly the wanted containers run, each has the wanted version, and every entrance leads to them."""
        if self.clients.lacks_rules_since(time.time()):
            raise NotYet("a machine's rules have not come back since they were flushed")
        running = self.containers()
        if [container for container, _ in running] != instances(self.commands.web_instances):
            raise NotYet(f"the containers that run are {', '.join(' on '.join(one) for one in running)}")
        self.commands.site_machine = dict(running)["site.main.1"]
        for app in APPLICATIONS:
            pages = [get(self.cluster, name, app) for name in self.cluster.names]
            pages += [self.cluster.ask(name, f"docker exec {container} cat /www/index.html")
                      for container, name in running if container.startswith(f"{app}.main.")]
            served = {"".join(page.split()[1:2]) for page in pages}
            if len(served) > 1 or served & self.commands.broken_versions or self.commands.versions[app] not in (None, *served):
                raise NotYet(f"{app} serves {', '.join(sorted(served))} instead of {self.commands.versions[app] or 'one version that works'}")
        if not get(self.cluster, self.first, "site", "/cgi-bin/fetch?main").startswith("site "):
            raise NotYet("site does not reach its own name")
        if time.time() - int(get(self.cluster, self.first, "site", "/ticked") or 0) > 2 * JOB_SECONDS:
            raise NotYet("the scheduled job of site does not run")
        self.clients.foreign = [address for container, name in running if container.startswith("web.")
                                for address in MEMBER_ADDRESS.findall(self.cluster.ask(name, f"docker inspect {container}"))] + ["web-main-1"]

    # ---- at rest ----

    def look_at_status(self) -> None:
        """A problem that is due to end within half of the limit is awaited."""
        soon = time.time() + SETTLE_SECONDS / 2
        for name in self.cluster.names:
            verdict = self.clients.ask_status(name)
            problems = [one for one in verdict.problems if not (one in verdict.crashing and may_be_crashing(one, self.kills, soon))]
            if self.faults.cured + ERRORS_SHOWN_SECONDS > soon:
                problems = [one for one in problems if not one.startswith("entrance book.test")]
            if problems:
                raise NotYet(f"status on {name} has the problems {', '.join(problems)}")

    def look_at_recoveries(self) -> None:
        """Each announces its loss. The address must lead to `book` again."""
        records = self.clients.records
        get(self.cluster, "shared", "book")
        records.announcements += [announcement for _, announcement in self.new_recoveries()]
        if late := records.overtaken():
            self.journal.violate(Promise.ONE_CONFIRMS, f"an earlier container has confirmed record {late[0]} at {clock(records.receipts[late[0]].time)}")

    def look_at_records(self) -> None:
        if self.cluster.is_guarded:
            self.look_at_recoveries()
        receipts = dict(self.clients.records.receipts)
        file = get(self.cluster, self.first, "book", "/cgi-bin/records")
        if not receipts or not file.endswith("end\n"):
            raise NotYet("book has no records, or cannot read them")
        self.judge_records(VOLUME, self.clients.records, receipts, file)

    def rules_without_owner(self, name: str) -> set[str]:
        """The addresses in a machine's firewall that its plan of the cluster network does not have."""
        plan = json.loads(self.cluster.ask(name, "cat /var/lib/faering/containers/cluster-network.json 2>/dev/null || echo {}"))
        known = {one["address"] for one in plan.get("members", []) + plan.get("services", [])}
        return set(MEMBER_ADDRESS.findall(self.cluster.ask(name, "nft list ruleset"))) - known

    def look_for_leftovers(self) -> None:
        left = [f"container {' on '.join(one)}" for one in sorted(set(self.containers("--all")) - set(self.containers()))]
        left += [f"a rule for {address} on {name}" for name in self.cluster.names for address in self.rules_without_owner(name)]
        if left:
            raise NotYet(", ".join(left))

    # ---- at the end ----

    def look_for_remains(self) -> None:
        """An application's head and a volume's last generation stay in the store by design."""
        left = [f"key {key}" for key in store_keys(self.cluster) if re.search(r"\b(web|book|site)", key) and not re.search("/heads/|/volume", key)]
        for name in self.cluster.names:
            left += [f"container {one} on {name}" for one in self.cluster.ask(name, "docker ps --all --format '{{.Names}}'").split()]
            left += [f"a rule for {one} on {name}" for one in sorted(set(MEMBER_ADDRESS.findall(self.cluster.ask(name, "nft list ruleset"))))]
            left += [f"process {one.pid} ({one.program}) on {name}"
                     for one in self.cluster.processes(name) if one.program in ("httpd", "faering-shim", "rsync")]
        if left:
            raise NotYet(", ".join(left))

    def check_removal(self) -> None:
        for command in (*(f"faering app remove {app} --yes" for app in APPLICATIONS), f"faering volume remove {VOLUME} --yes"):
            if (answer := self.commands.give(self.first, command)).code != 0:
                self.journal.violate(Promise.NO_LEFTOVERS, f"{command} has failed: {answer.text.strip()}")
        self.holds(Promise.NO_LEFTOVERS, TIDY_SECONDS, self.look_for_remains)
        self.daemons.look()
