"""The applications of a rehearsal: how their visitors use them, and how their owner changes and deploys them."""
import abc
import base64
import re
import secrets
from dataclasses import dataclass, field
from pathlib import Path

import guide_images
import yaml
from person import Done, Person
from records import Records
from setups import HOME
from shipped import EXAMPLES


@dataclass(frozen=True)
class Request:
    path: str
    body: bytes | None = None
    headers: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Version:
    """What must be true while a version runs."""
    host: str
    service: str = "web"
    edition: str = ""  # counts the changes
    password: str = ""  # empty for the first one
    images: tuple[tuple[str, str], ...] = ()  # what /edition says in "web" and "db", once it was updated


class Site(abc.ABC):
    """Its project lies in a folder of the computer. `files` and `compose` are what the next deploy sends, and `wanted` is what that then runs."""

    images = {"db": guide_images.POSTGRES}  # those that a registry has, for "web" and "db"
    database = "db"  # the service
    port = 8000
    page = Request("/")

    def __init__(self, person: Person, name: str, host: str):
        self.person, self.name = person, name
        self.folder = person.reader.computer.path(f"{HOME}/{name}")
        self.files: dict[str, str] = {}
        self.compose: dict = {}
        self.wanted = Version(host)
        self.history = [self.wanted]  # the last one runs
        self.records: dict[str, Records] = {}  # for each place in which a record is stored

    @property
    def running(self) -> Version:
        return self.history[-1]

    @property
    def web(self) -> dict:
        return self.compose["services"][self.wanted.service]

    @property
    def database_volume(self) -> str:
        return f"{self.name}_db"

    @property
    def stores_password(self) -> bool:
        return ".env" not in self.files

    def read_project(self, folder: Path) -> "Site":
        self.files = {file.name: file.read_text() for file in folder.iterdir() if file.is_file()}
        self.compose = yaml.safe_load(self.files.pop("compose.yaml"))
        return self

    def write_project(self) -> None:
        """A "compose.yaml" among the files takes the place of the real one."""
        self.folder.mkdir(exist_ok=True)
        for name, text in {"compose.yaml": yaml.safe_dump(self.compose, sort_keys=False), **self.files}.items():
            (self.folder / name).write_text(text)

    def send(self, folder: str) -> str:
        """Returns the command that deploys it."""
        self.write_project()
        self.unpack(f"tar -C ~/{self.name} -c --exclude=.git .", folder)
        return f"cd {folder}; faering deploy"

    def unpack(self, archive: str, folder: str) -> None:
        """Fills the folder from which the person deploys, unless that is the project's own."""
        fill = f"cd; rm -rf {folder}; mkdir {folder}; tar -x -C {folder}"
        if not self.person.has_script:
            self.person.must_at_home(f"{archive} | ssh root@{self.person.seat} '{fill}'")
        elif folder != self.name:
            self.person.must_at_home(f"{archive} | ({fill})")

    def deploy(self) -> Done:
        return self.person.type(self.send(self.name))

    def exec(self, service: str, script: str) -> str:
        return self.person.cluster.ask(self.person.cluster.names[0], f"faering app exec -T {self.name} {service} -- sh -c '{script}' </dev/null")

    def suit_last_release(self) -> None:
        """In 0.4.0 the stored variables do not stand in for an env_file."""
        for service in self.compose["services"].values():
            if ".env" not in self.files and service.pop("env_file", None):
                service["environment"] = {"DB_PASSWORD": "${DB_PASSWORD:?}"}

    def suit_this_release(self) -> None:
        """Takes back what only the last release needed, as far as that changes no service."""

    def set_edition(self, edition: str) -> None:
        self.web["environment"]["EDITION"] = edition

    def edition_of(self, page: str) -> str:
        return "".join(re.findall(r"\bv\d+", page.partition("\n")[0]))

    def service_of(self, what: str) -> str:
        """`what` is "web" or "db"."""
        return self.running.service if what == "web" else self.database

    def publish_newer(self, what: str, edition: str) -> None:
        guide_images.publish(self.person.registry, self.images[what], edition)

    def edition_in(self, what: str) -> str:
        return self.exec(self.service_of(what), "cat /edition")

    def spoil_database(self) -> None:
        self.compose["services"]["db"]["command"] = "sh -c 'echo unknown option; exit 1'"

    def new_password(self) -> str:
        """Changes it in the database, and for the next deploy."""
        password = secrets.token_hex(16)
        self.person.must(f"faering app exec {self.name} db -- {self.password_command(password)}")
        self.keep_password(password)
        return password

    def password_command(self, password: str) -> str:
        return f'''psql -c "ALTER USER postgres PASSWORD '{password}'"'''

    def keep_password(self, password: str) -> None:
        if not self.stores_password:
            self.files[".env"] = re.sub("DB_PASSWORD=.*", f"DB_PASSWORD={password}", self.files[".env"])
        else:
            self.person.must(f"echo {password} | faering app env set {self.name} DB_PASSWORD")

    @abc.abstractmethod
    def record(self, number: int) -> Request:
        """Stores "[NUMBER]"."""

    @abc.abstractmethod
    def places(self) -> dict[str, Request | str]:
        """For each volume, the request or the script in the web service that prints its records. "./" stands for a relative bind."""


class Feeds(Site):
    """Miniflux. A record is a category. Its log-in page needs the database; /healthcheck would fail once for each connection that has ended."""

    images = {**Site.images, "web": guide_images.MINIFLUX}
    port = 8080

    def login(self) -> dict[str, str]:
        password = self.files[".env"].split("ADMIN_PASSWORD=")[1].split()[0]
        return {"Authorization": f"Basic {base64.b64encode(f'admin:{password}'.encode()).decode()}"}

    def edition_of(self, page: str) -> str:
        return self.exec(self.running.service, 'echo "$EDITION"').strip()

    def record(self, number: int) -> Request:
        return Request("/v1/categories", f'{{"title": "[{number}]"}}'.encode(), self.login())

    def places(self) -> dict[str, Request | str]:
        return {"db": Request("/v1/categories", None, self.login())}


class Shop(Site):
    """The manual's print shop. A record is an order."""

    def set_edition(self, edition: str) -> None:
        """Each change brings a column, without which its code fails."""
        self.files["schema.sql"] += f"ALTER TABLE orders ADD IF NOT EXISTS {edition} text;\n"
        code = re.sub(r'Response\("[^"]*\\n"', rf'Response("Orders {edition}\\n"', self.files["shop.py"])
        self.files["shop.py"] = re.sub(r'ORDER BY id[^"]*', f"ORDER BY id, {edition}", code)

    def record(self, number: int) -> Request:
        return Request("/", f"item=[{number}]".encode(), {"Content-Type": "application/x-www-form-urlencoded"})

    def places(self) -> dict[str, Request | str]:
        return {"db": self.page}


class ReplicatedShop(Shop):
    """Its database is faering:postgres."""

    database = "postgres"

    @classmethod
    def after(cls, old: Site) -> "ReplicatedShop":
        site = cls(old.person, old.name, old.running.host)
        site.files, site.compose, site.wanted, site.history, site.records = old.files, old.compose, old.wanted, old.history, old.records
        return site

    @property
    def database_volume(self) -> str:
        return f"{self.name}.postgres"

    def publish_newer(self, what: str, edition: str) -> None:
        """As a newer Faering would bring it. The number only has to grow."""
        number = 1000 + int(edition.removeprefix("image"))
        for name in self.person.cluster.names:
            self.person.cluster.ask(name, f"cd {EXAMPLES} && printf {edition} >postgres/member/edition && echo {number} >postgres.edition")

    def edition_in(self, what: str) -> str:
        return self.exec(self.database, "cat /opt/member/edition")

    def spoil_database(self) -> None:
        self.compose["services"]["postgres"] = {"environment": {"POSTGRES_SETTINGS": "work_men=6MB"}}

    def new_password(self) -> str:
        """The next deploy gives it to the database."""
        password = secrets.token_hex(16)
        self.keep_password(password)
        return password

    def keep_password(self, password: str) -> None:
        self.person.must(f"faering app env set {self.name} DB_PASSWORD={password} POSTGRES_PASSWORD={password}")


class TeamShop(Shop):
    """A push deploys it, and each order has an upload."""

    def commit(self) -> None:
        self.write_project()
        self.person.must_at_home("git -C ~/shop add . && git -C ~/shop commit -q --allow-empty -m 'Change the shop'")

    def send(self, folder: str) -> str:
        self.commit()
        self.unpack("git -C ~/shop archive HEAD", folder)
        return f"faering deploy {folder}/compose.yaml"

    def suit_last_release(self) -> None:
        super().suit_last_release()
        self.files["deploy.sh"] = self.files["deploy.sh"].replace(' --subject "$subject"', "")

    def suit_this_release(self) -> None:
        self.files["deploy.sh"] = self.files["deploy.sh"].replace('deploy "$1"', 'deploy "$1" --subject "$subject"')

    def trust_seat(self) -> None:
        self.files["deploy.sh"] = re.sub(r"for machine in \w+", f"for machine in {self.person.seat}", self.files["deploy.sh"])
        self.files["known_hosts"] = self.person.reader.computer.read(f"{HOME}/.ssh/known_hosts")

    def deploy(self) -> Done:
        self.trust_seat()
        self.commit()
        self.person.must_at_home("git -C ~/shop push -q origin HEAD:main")
        done = self.person.reader.run_job("main")
        self.person.look_as_advised(done.stdout)
        return done

    def record(self, number: int) -> Request:
        parts = (f'--part\r\nContent-Disposition: form-data; name={name}\r\n\r\n[{number}]\r\n' for name in ('"item"', '"file"; filename="poster"'))
        return Request("/", f"{''.join(parts)}--part--\r\n".encode(), {"Content-Type": "multipart/form-data; boundary=part"})

    def places(self) -> dict[str, Request | str]:
        return {"db": self.page, "uploads": "find /uploads -type f -exec cat {} +"}


class Guestbook(Site):
    """The project in guestbook/. A record is an entry."""

    images = {"db": guide_images.MARIADB, "web": guide_images.PYTHON}

    def password_command(self, password: str) -> str:
        return f'''mariadb -S /tmp/mariadb.sock -u root -e "ALTER USER root@'%' IDENTIFIED BY '{password}'"'''

    def record(self, number: int) -> Request:
        return Request(f"/entries/{number}", f"[{number}]".encode(), {"Content-Type": "text/plain"})

    def places(self) -> dict[str, Request | str]:
        return {"db": Request("/entries/mariadb"), "./data": Request("/entries/sqlite"), "uploads": Request("/entries/uploads")}
