"""The shop changes over to faering:postgres, and its owner does what docs/postgres.md says."""
import gzip
import re
from dataclasses import replace

from changes import Changes
from journal import Promise
from postgres_example import SKIPPED, SKIPPING, packages
from public_registry import PublicRegistry, files_layer
from sites import ReplicatedShop, Site


def publish_debian(registry: PublicRegistry) -> None:
    """The hosts reach no mirror of Debian. So this base image has the members' packages already, and skips their installation."""
    layers = (gzip.compress((packages() / "layer.tar").read_bytes(), 0, mtime=0),
              files_layer({f"usr/local/bin/{name}": SKIPPING.encode() for name in SKIPPED}))
    registry.retag("13-slim", registry.add_image(*(registry.add("", layer)["digest"] for layer in layers), settings={"Cmd": ["bash"]}))


class Replication:
    def __init__(self, changes: Changes):
        self.changes, self.inspection, self.person, self.visitors = changes, changes.inspection, changes.person, changes.visitors

    def replicate(self, site: Site) -> None:
        """Visitors order meanwhile, and none of their orders may be lost."""
        if not isinstance(site, ReplicatedShop):
            self.bring_over(site)

    def bring_over(self, old: Site) -> None:
        publish_debian(self.person.registry)
        site = self.visitors.sites[0] = ReplicatedShop.after(old)
        services = site.compose["services"]
        site.keep_password(site.exec(site.running.service, 'echo "$DB_PASSWORD"').strip())
        site.compose["include"] = ["faering:postgres"]
        services["old-db"] = services.pop("db")
        services["migrate"]["depends_on"] = {"postgres": {"condition": "service_healthy"}}
        site.wanted = replace(site.wanted, images=())
        self.changes.deploy(site, lambda: self.person.type(f"{site.send(site.name)} -e POSTGRES_IMPORT_FROM=old-db"))
        del services["old-db"], site.compose["volumes"]
        self.changes.deploy(site)
        self.person.must(f"faering volume remove {old.database_volume}")
        del site.history[:-1]  # an earlier version has the old database

    def query(self, sql: str) -> str:
        return self.person.must(f"faering app exec -T shop postgres -- primary psql -qAtc '{sql}' </dev/null")

    def table(self, site: Site) -> None:
        """A dropped table comes back from a copy, and the check finds all later orders."""
        self.replicate(site)
        self.query("DROP TABLE IF EXISTS prices; CREATE TABLE prices AS SELECT generate_series(1, 1234) AS id")
        self.person.must("faering volume copy shop.postgres")
        self.query("DROP TABLE prices")
        self.person.must("faering volume export shop.postgres --from latest | faering app run -T shop postgres -- from-copy pg_dump -Fc -t prices >prices.dump")
        self.person.must("faering app exec -T shop postgres -- primary pg_restore -d postgres --single-transaction <prices.dump")
        if not re.search(r"^1234\b", said := self.query("SELECT count(*) FROM prices"), re.M):
            self.person.journal.violate(Promise.RECORDS, f"the table has not come back whole: {said}")

    def drill(self, site: Site) -> None:
        self.replicate(site)
        self.person.must("faering volume drill shop.postgres")
