"""What the owner of an application does during a rehearsal's year."""
import copy
import itertools
import re
import secrets
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from advice import advised_options
from inspection import Inspection
from journal import Promise
from person import Done, Stuck
from sites import Guestbook, ReplicatedShop, Shop, Site, TeamShop


class Changes:
    def __init__(self, inspection: Inspection):
        self.inspection, self.person, self.journal, self.visitors = inspection, inspection.person, inspection.journal, inspection.clients
        self.labels = itertools.count(1)

    def despite_registry(self, site: Site, attempt: Callable[[], Done]) -> Done:
        """A command may fail if the registry has, but it must leave the site as it was. The person repeats it when the registry works again."""
        registry = self.person.registry
        before = registry.failures
        done = attempt()
        if done.returncode == 0 or registry.failures == before:
            return done
        self.journal.count("commands", "failed with the registry")
        if site in self.visitors.sites and site.wanted.password == site.running.password:
            self.inspection.served_at_once(site, "a command that the registry has failed")
        registry.trouble = ""
        return attempt()

    def try_deploy(self, site: Site, attempt: Callable[[], Done] | None = None) -> Done:
        """If it is refused with an advice, the owner follows that."""
        done = self.despite_registry(site, attempt or site.deploy)
        options = advised_options(done.stdout) if done.returncode != 0 and "Nothing was changed" in done.stdout else ""
        if not options:
            return done
        self.journal.count("advice", "followed")
        return self.despite_registry(site, lambda: self.person.type(f"{site.send(site.name)} {options}"))

    def deploy(self, site: Site, attempt: Callable[[], Done] | None = None) -> str:
        said = self.person.expect(self.try_deploy(site, attempt), f"the deploy of {site.name}")
        if not re.search(r"services?, unchanged", said):
            site.history.append(site.wanted)
        self.inspection.served_at_once(site, f"the deploy of {site.name}")
        return said

    def edit(self, site: Site) -> None:
        site.wanted = replace(site.wanted, edition=f"v{next(self.labels)}")
        site.set_edition(site.wanted.edition)

    def change(self, site: Site) -> None:
        self.edit(site)
        self.deploy(site)

    def second(self) -> Site:
        site = Guestbook(self.person, "guestbook", "guests.example.org").read_project(Path(__file__).with_name("guestbook"))
        site.files[".env"] = f"DB_PASSWORD={secrets.token_hex(16)}\n"
        site.history.clear()
        self.deploy(site)
        self.visitors.sites.append(site)
        return site

    def broken(self, site: Site, how: str = "crash") -> None:
        """The deploy must fail, and leave the earlier version. The owner then takes the edit back."""
        before = copy.deepcopy((site.files, site.compose, site.wanted))
        self.edit(site)
        spoil(site, how)
        done = self.try_deploy(site)
        site.files, site.compose, site.wanted = before
        if done.returncode == 0:
            self.journal.violate(Promise.ROLLED_BACK, f"the deploy of {site.name} ({how}) has exited with 0")
            raise Stuck
        self.inspection.served_at_once(site, f"the failed deploy of {site.name} ({how})")

    def rollback(self, site: Site) -> None:
        """An earlier version may have a password that the database no longer takes. The owner keeps a stored one when the rollback offers that."""
        password, earlier = site.running.password, site.history[:-1]
        while site.stores_password and earlier and earlier[-1].password != password and replace(earlier[-1], password=password) == site.running:
            earlier.pop()
        if not earlier or (earlier[-1].password != password and not site.stores_password):
            self.change(site)
            earlier = site.history[:-1]
        self.person.must(f"faering app rollback {site.name}")
        site.history = [*earlier[:-1], replace(earlier[-1], password=password)]
        site.wanted = replace(site.wanted, images=site.running.images)
        self.inspection.served_at_once(site, f"the rollback of {site.name}")

    def password(self, site: Site) -> None:
        site.wanted = replace(site.wanted, password=site.new_password())
        if not site.stores_password:
            self.deploy(site)
            return
        self.person.must(f"faering app env apply {site.name}")
        site.history.append(replace(site.running, password=site.wanted.password))
        self.inspection.served_at_once(site, f"the new password of {site.name}")

    def update(self, site: Site, what: str = "db") -> None:
        what = what if what in site.images else "db"
        edition, service = f"image{next(self.labels)}", site.service_of(what)
        site.publish_newer(what, edition)
        listed = self.despite_registry(site, lambda: self.person.type(f"faering app update {site.name} --check"))
        if not re.search(rf"^{site.name} +{service} .* newer", listed.stdout, re.M):
            self.journal.violate(Promise.WORKS, f"the newer image of {service} is not listed: {listed.stdout}")
        command = f"faering app update {site.name} {service}"
        self.person.expect(self.despite_registry(site, lambda: self.person.type(command)), command)
        site.history.append(replace(site.running, images=tuple((dict(site.running.images) | {what: edition}).items())))
        site.wanted = replace(site.wanted, images=site.running.images)
        self.inspection.served_at_once(site, command)

    def mistake(self, site: Site) -> None:
        """The owner rewinds the database to a new copy, takes that back as advised, and so loses only the records in between."""
        volume = site.database_volume
        self.person.must(f"faering volume copy {volume}")
        said = self.person.must(f"faering volume rewind {volume} --to latest")
        self.inspection.served_at_once(site, "the rewind")
        self.inspection.await_service()
        (undo,) = self.person.advice_in(said, "volume rewind")
        self.inspection.went_back(self.person.follow(undo), [volume])
        self.inspection.served_at_once(site, "the undoing of the rewind")

    # ---- renames ----

    def rename(self, site: Site, what: str = "service") -> None:
        has_no_name = what == "volume" and isinstance(site, ReplicatedShop)
        getattr(self, f"rename_{'service' if has_no_name else what}")(site)

    def deploy_with_name(self, site: Site, options: str = "") -> None:
        """The team's name is an option of its first deploy, and the others have it in their files."""
        if not isinstance(site, TeamShop):
            site.compose["x-faering"]["publish"] = f"{site.wanted.service}:{site.port}={site.wanted.host}"
            self.deploy(site)
        elif options:
            self.deploy(site, lambda: self.person.type(f"{site.send(site.name)} {options}"))
        else:
            self.deploy(site)

    def rename_service(self, site: Site) -> None:
        old, new = site.wanted.service, "front" if site.wanted.service == "web" else "web"
        site.compose["services"][new] = site.compose["services"].pop(old)
        site.wanted = replace(site.wanted, service=new)
        self.deploy_with_name(site)

    def rename_host(self, site: Site) -> None:
        old = site.wanted.host
        new = old.replace("-new.", ".") if "-new." in old else old.replace(".", "-new.", 1)
        site.wanted = replace(site.wanted, host=new)
        self.deploy_with_name(site, f"--publish {site.wanted.service}:{site.port}={new} --unpublish {old}")
        self.inspection.await_service()  # its certificate

    def rename_volume(self, site: Site) -> None:
        """The plan must warn of the empty database. The owner then says no, and does what it advises."""
        mounts, volumes = site.compose["services"]["db"]["volumes"], site.compose["volumes"]
        old, new = mounts[0].partition(":")[0], f"rows{next(self.labels)}"
        mounts[0] = mounts[0].replace(old, new, 1)
        del volumes[old]
        volumes[new] = None
        command = f"{site.send(site.name)} --name {site.name}"
        plan = self.despite_registry(site, lambda: self.person.declining(command)).stdout
        if not (advice := re.search(rf'LOSS .* write "name: (\S+)" under {new}\b', plan)):
            self.journal.violate(Promise.ADVICE, f"the plan does not say how the renamed volume keeps its data: {plan}")
            raise Stuck
        volumes[new] = {"name": advice[1]}
        self.deploy(site)

    def rename_folder(self, site: Site) -> None:
        """As after a download of the project. The team gives its name as an option, and would get a second application."""
        command = site.send(f"{site.name}-main")
        options = f"--name {site.name}"
        if not isinstance(site, TeamShop):
            options = advised_options(self.despite_registry(site, lambda: self.person.type(command)).stdout)
        self.edit(site)
        self.deploy(site, lambda: self.person.type(f"{site.send(f'{site.name}-main')} {options}"))


def spoil(site: Site, how: str) -> None:
    is_built = isinstance(site, Shop)
    match how:
        case "database":
            site.spoil_database()
        case "image" if is_built:
            site.files["Dockerfile"] = site.files["Dockerfile"].replace("3.13-slim", "3.31-slim")
        case "image":
            site.web["image"] += "-typo"
        case "syntax":
            site.files["compose.yaml"] = "services:\n  web:\n image: ["
        case "migration" if is_built:
            site.files["schema.sql"] += "DROP TABLE missing;\n"
        case "port":
            site.web["command"] = "httpd -f -p 8001"
            site.web["init"] = True
        case _:
            site.web["command"] = "sh -c 'sleep 1; echo Traceback; exit 1'"
