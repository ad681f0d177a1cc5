"""The commands that a person gives during a soak, and what the applications must look like after them. A command may fail, but not hang."""
import calendar
import itertools
import os
import re
import threading
import time

from agreement import Change
from clients import Clients
from clusters import Answer, Cluster, NotYet
from faults import Faults
from journal import Journal, Promise
from projects import APPLICATIONS, VOLUME, compose_file, deploy_script
from records import Announcement
from watchers import Writers

HANG_SECONDS = 300  # a deploy waits three minutes for a machine, and no fault lasts one
AWAY_SECONDS = 12  # after which fleet knows that a machine is away


class Commands:
    def __init__(self, cluster: Cluster, journal: Journal, clients: Clients, faults: Faults, writers: Writers):
        self.cluster, self.journal, self.clients, self.faults, self.writers = cluster, journal, clients, faults, writers
        self.labels = itertools.count(1)
        self.versions: dict[str, str | None] = {}  # what each application must serve; None is any version that is not broken
        self.broken_versions: set[str] = set()
        self.unfinished = set(APPLICATIONS)  # their last command has failed, so the next check repeats a deploy
        self.changes: list[Change] = []
        self.removed: dict[str, float] = {}  # since when an application is meant to be off
        self.web_instances = 3
        self.site_machine = ""

    def place(self, role: str) -> str:
        """A machine by its name, or by its role when `faering status` last had a majority."""
        names, status = self.cluster.names, self.clients.last_status
        if role in names:
            return role
        volume = next((one for one in status.get("volumes", []) if one["name"] == VOLUME), {})
        home = volume.get("machine")
        found = {"home": home, "holder": (volume.get("copy") or {}).get("machine"), "site": self.site_machine,
                 "leader": next((one["name"] for one in status.get("machines", []) if one["role"] == "leader"), None),
                 "other": names[(names.index(home) + 1) % len(names)] if home in names else None}[role]
        return found if found in names else names[0]

    def seat(self, via: str) -> str:
        """Where the person types: on that machine, unless it has a fault or is still booting."""
        well = self.clients.well_machines()
        well = [name for name in well if os.path.exists(f"/proc/{self.cluster.first_process(name)}/root/run/faering/fleet.sock")] or well
        return via if via in well else well[0]

    def give(self, via: str, script: str) -> Answer:
        via, command, begun = self.seat(via), script.splitlines()[-1].removeprefix("exec "), time.monotonic()
        self.journal.note(f"{via}# {command}")
        moment = time.time()
        answer = self.cluster.run(via, f"export TZ=UTC; {script}", HANG_SECONDS)
        self.changes += [(app, moment, time.time()) for app in APPLICATIONS if app in command or " drain " in command]
        self.journal.note(f"{via}# {command}: exit code {answer.code} after {time.monotonic() - begun:.1f} s\n{answer.text}")
        self.journal.count("commands", "worked" if answer.code == 0 else "failed")
        if answer.code is None:
            self.journal.violate(Promise.NO_HANG, f"{command} has not ended after {HANG_SECONDS} s")
        return answer

    # ---- applications ----

    def change(self, app: str, via: str, script: str, version: str | None) -> bool:
        answer = self.give(via, script)
        if answer.code == 0:
            self.versions[app] = version
        elif not re.search(r"runs version \d+ again|[Nn]othing (is|was) changed", answer.text):
            self.unfinished.add(app)
        return answer.code == 0

    def deploy(self, app: str = "web", via: str = "m1") -> None:
        version = f"v{next(self.labels)}"
        options = f"--scale main={self.web_instances}" if app == "web" else ""
        if app == "book" and self.cluster.is_guarded:
            options = "--recover-after 20s"
        if self.change(app, via, deploy_script(app, compose_file(app, version), options), version):
            self.unfinished.discard(app)
            if app in self.removed:
                self.changes.append((app, self.removed.pop(app), time.time()))

    def broken(self, app: str = "web", how: str = "crash", via: str = "m1") -> None:
        version = f"v{next(self.labels)}"
        self.broken_versions.add(version)
        if self.change(app, via, deploy_script(app, compose_file(app, version, how)), version):
            self.journal.violate(Promise.ROLLED_BACK, f"the deploy of {app} {version} ({how}) has exited with 0")
            self.unfinished.add(app)

    def interrupt(self, app: str = "web", hold: str = "3", via: str = "m1") -> None:
        via = self.seat(via)
        script = f"pid=$(cat /tmp/{app}/pid); grep -q deploy /proc/$pid/cmdline; kill -KILL $pid"
        killer = threading.Timer(float(hold), self.cluster.run, [via, script, HANG_SECONDS])
        killer.start()
        self.deploy(app, via)
        killer.cancel()
        killer.join()

    def rollback(self, app: str = "web", via: str = "m1") -> None:
        self.change(app, via, f"faering app rollback {app} --yes", None)

    def scale(self, to: str = "3", via: str = "m1") -> None:
        self.web_instances = int(to)
        if self.give(via, f"faering app scale web main={to}").code != 0:
            self.unfinished.add("web")

    def restart(self, app: str = "web", via: str = "m1") -> None:
        if self.give(via, f"faering app restart {app}").code != 0:
            self.unfinished.add(app)

    def remove(self, app: str = "web", via: str = "m1") -> None:
        """Deploys it again afterwards. `book` must find its records then."""
        self.unfinished.add(app)
        self.removed.setdefault(app, time.time())
        self.give(via, f"faering app remove {app} --yes")
        self.deploy(app, via)

    # ---- the volume ----

    def go_back(self, via: str, command: str) -> None:
        """Such a command names its copy before it gives the order. The daemons go on with that order if the command fails."""
        records = self.clients.records
        earlier = {receipt.writer for receipt in list(records.receipts.values())}
        answer = self.give(via, command)
        named = re.search(r"copy of (\d+-\d+-\d+ \d+:\d+:\d+)", answer.text)
        if not named:
            return
        since = calendar.timegm(time.strptime(named[1], "%Y-%m-%d %H:%M:%S"))
        if answer.code != 0:
            records.announcements.append(Announcement(since))
            return
        until, writer = time.time(), "".join(self.clients.visit("book")[2:])
        records.announcements.append(Announcement(since, until, "" if writer in earlier else writer))

    def copy(self, via: str = "m1") -> None:
        self.give(via, f"faering volume copy {VOLUME}")

    def move(self, to: str = "other", via: str = "m1") -> None:
        self.give(via, f"faering volume move {VOLUME} {self.place(to)} --yes")

    def cancel(self, to: str = "other", hold: str = "1", via: str = "m1") -> None:
        self.give(via, f"faering volume move {VOLUME} {self.place(to)} --yes & sleep {hold}; faering volume cancel {VOLUME} || :; wait $!")

    def rewind(self, via: str = "m1") -> None:
        self.go_back(via, f"faering volume rewind {VOLUME} --to latest --yes")

    def recover(self, how: str = "plug", via: str = "m1") -> None:
        """The home is away until the command has ended. That may wait for the home's vote, so the person gives up after a minute."""
        home = self.place("home")
        with self.faults.during(how, home):
            time.sleep(AWAY_SECONDS)  # the length of the fault
            self.writers.give_up(self.home_now(via) or home)
            self.go_back(via, f"timeout 60 faering volume recover {VOLUME} --yes")

    def home_now(self, via: str) -> str | None:
        try:
            self.clients.ask_status(self.seat(via))
        except NotYet:
            return None
        return self.place("home")

    def drain(self, on: str = "home", data: str = "moves", via: str = "m1") -> None:
        name = self.place(on)
        self.give(via, f"faering machine drain {name}{' --with-data' if data == 'moves' else ''}")
        self.give(via, f"faering machine uncordon {name}")
