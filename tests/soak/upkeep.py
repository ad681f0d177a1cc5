"""What happens to the machines during a rehearsal's year, and what the person does about it."""
import re

from advice import advised
from changes import Changes
from clusters import DAEMONS, NotYet
from journal import Promise
from judge import SETTLE_SECONDS
from person import Stuck
from setups import CLONE
from sites import ReplicatedShop

VOLUME = re.compile(r"\b[a-z-]+(?:_\w+|\.folder|\.postgres)")
PLANNED_COPY = re.compile(r"(\S+) +\S+ +(\d+-\d+-\d+ \d+:\d+:\d+)  ")  # a row in the plan of a restore


class Upkeep:
    def __init__(self, changes: Changes):
        self.changes, self.inspection, self.person, self.visitors = changes, changes.inspection, changes.person, changes.visitors
        self.reader, self.cluster, self.journal = self.person.reader, self.person.cluster, self.person.journal

    def setup(self, names: list[str], options: str = "") -> str:
        return self.person.must_at_home(f"(cd {CLONE}; ./setup {options} {' '.join(f'root@{name}' for name in names)})")

    def all_served_at_once(self, what: str) -> None:
        for site in self.visitors.sites:
            self.inspection.served_at_once(site, what)

    def release(self, *names: str) -> None:
        for name in names:
            self.inspection.daemons.release(name, *DAEMONS)

    def victim(self) -> str:
        """The home of a database."""
        self.visitors.ask_status(self.cluster.names[0])
        databases = tuple(site.database_volume for site in self.visitors.sites)
        return self.person.random.choice([one["machine"] for one in self.visitors.last_status["volumes"] if one["name"].startswith(databases)])

    def cut_power(self, *names: str) -> None:
        self.release(*names)
        for name in names:
            self.reader.switch_off(name)

    def rent(self, count: int) -> list[str]:
        """With the programs that the guides install."""
        new = self.reader.rent(count)
        for name in new:
            self.person.must(f"apt install -y restic{' keepalived' if self.reader.door == 'shared' else ''}", name)
        return new

    # ---- reboots ----

    def reboot(self, how: str = "setup") -> None:
        self.release(*self.cluster.names)
        if how == "setup":
            self.setup(self.cluster.names, "--reboot")
            self.all_served_at_once("setup --reboot")
            return
        name = self.victim()
        self.cluster.shut_down(name)
        self.cluster.power_on(name, new_disk=False)

    def plug(self) -> None:
        """One machine of several stays off until the others have done what they can by themselves."""
        name = self.victim()
        self.cut_power(name)
        if len(self.cluster.names) > 1:
            self.await_recovery()
        self.reader.switch_on(name)

    def await_recovery(self) -> None:
        def look() -> None:
            self.repeat_migrations(self.cluster.run(self.person.seat, "faering status --all", 60).text)
            self.visitors.get(shop, shop.page)

        shop = self.visitors.sites[0]
        self.person.take_seat()
        if not self.inspection.holds(Promise.CONVERGES, SETTLE_SECONDS, look):
            raise Stuck
        look()

    def repeat_migrations(self, text: str) -> None:
        for command in advised(text, "app restart"):
            self.person.follow(command)

    # ---- a new machine ----

    def replace(self) -> None:
        if len(self.cluster.names) == 1:
            self.move_to_new_server()
        else:
            self.replace_lost_machine()
        self.all_served_at_once("the replacement")

    def move_to_new_server(self) -> None:
        (old,), (new,) = self.cluster.names, self.rent(1)
        self.setup([old, new])
        self.cluster.names = [old, new]
        self.reader.point_names(new)
        self.person.must(f"faering machine drain {old} --with-data", old)
        self.release(old)
        self.cluster.names, self.person.seat = [new], new
        self.person.must("faering cluster leave", old)
        self.cluster.shut_down(old)
        self.cluster.cancel(old)

    def replace_lost_machine(self) -> None:
        lost = self.victim()
        self.cut_power(lost)
        self.cluster.cancel(lost)
        self.await_recovery()
        self.cluster.names = [name for name in self.cluster.names if name != lost]
        self.recover_as_advised(advised(self.status_that_says(f"faering machine remove {lost}"), "volume recover"))
        self.release(*self.cluster.names)
        self.person.follow(f"faering machine remove {lost}")
        new = self.rent(1)
        self.setup([self.person.seat, *new])
        self.cluster.names = [*self.cluster.names, *new]

    def status_that_says(self, words: str) -> str:
        def look() -> None:
            if words not in self.cluster.run(self.person.seat, "faering status", 60).text:
                raise NotYet(f"the status does not advise {words}")

        if not self.inspection.holds(Promise.ADVICE, SETTLE_SECONDS, look):
            raise Stuck
        said = self.person.type("faering status --all").stdout
        self.person.look_as_advised(said)
        return said

    def recover_as_advised(self, commands: list[str]) -> None:
        outputs = []
        for command in commands:
            outputs.append(self.person.follow(command))
            self.inspection.went_back(outputs[-1], VOLUME.findall(outputs[-1].partition(" on ")[0]))
        self.repeat_migrations("".join(outputs))

    # ---- the loss of all ----

    def restore(self) -> None:
        old = self.cluster.names
        self.person.must("faering offsite run")  # as it would within the hour
        self.cut_power(*old)
        self.cluster.cancel(*old)
        new = self.reader.rent(len(old))
        self.person.seat = new[0]
        said = self.setup(new, "--restore ~/offsite.env")
        self.cluster.names = new
        self.reader.point_names("shared" if self.reader.door == "shared" else new[0])
        said = self.person.follow(self.person.advice_in(said, "offsite restore --all")[0])
        for volume, copied in PLANNED_COPY.findall(said):
            self.inspection.went_back(f"copy of {copied}", VOLUME.findall(volume))
        self.repeat_migrations(said)
        for name, command in re.findall(r'- (\S+) cannot hold it: .*"(apt install keepalived)"', said):
            self.person.follow(command, name)
        self.person.follow(self.person.advice_in(said, "offsite run")[0])
        for site in self.visitors.sites:
            del site.history[:-1]  # only the current version's images are off-site

    # ---- releases ----

    def containers(self) -> set[str]:
        script = "docker ps -q | xargs -r docker inspect --format '{{.Name}} {{.State.StartedAt}}'"
        return {f"{line} on {name}" for name in self.cluster.names for line in self.cluster.ask(name, script).splitlines()}

    def upgrade(self) -> None:
        """The guides are written for this release. So the machines first fall back to the last one, which then changes each application."""
        with self.person.logging_in():  # the last release does not serve the script
            self.fall_back_and_upgrade()

    def fall_back_and_upgrade(self) -> None:
        self.release(*self.cluster.names)
        for name in self.cluster.names:
            self.person.must("apt install -y --allow-downgrades /old/faering_*.deb /old/faering-docker_*.deb", name)
        self.inspection.await_service()
        changed = [site for site in self.visitors.sites if site.files and not isinstance(site, ReplicatedShop)]  # that one only keeps running
        for site in changed:
            site.suit_last_release()
            self.changes.change(site)
        before = self.containers()
        self.setup(self.cluster.names)
        self.all_served_at_once("the upgrade")
        for site in changed:
            site.suit_this_release()
            self.person.expect(self.changes.try_deploy(site), f"the deploy of the unchanged {site.name}")
        if ended := before - self.containers():
            self.journal.violate(Promise.UNDISTURBED, f"these containers have ended: {', '.join(sorted(ended))}")
