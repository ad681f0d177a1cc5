"""What only the team does during its year: pushes in a rush, deploys under running work, changes by its key, and previews."""
import contextlib
import copy
import json
import re
import threading
from collections.abc import Iterator

from changes import Changes
from clusters import NotYet
from forges import run_pull_request
from journal import Promise
from judge import SETTLE_SECONDS
from pages import blocks
from person import Done
from sites import Request, TeamShop

SLOW_SECONDS = 8
SLOW_PAGE = f'\n\n@app.get("/slow")\ndef slow() -> str:\n    time.sleep({SLOW_SECONDS})\n    return "done"\n\n\ndef migrate'
CHECK = {"test": ["CMD", "python", "-c", "import socket; socket.create_connection(('127.0.0.1', 8000))"], "interval": "5s"}
NIGHTLY = {"build": ".", "init": True, "command": "sh -c 'echo begins; sleep 25; echo ends'", "x-faering": {"schedule": "*:*:0/5"}}
PREVIEW, PREVIEW_HOST = "shop-pr-1", "shop-pr-1.preview.example.org"
TOOLS = {"services": {"desk": {"image": "python:3.13-slim", "build": ".", "pull_policy": "missing", "container_name": "front-desk", "user": "1000",
                               "init": True, "command": "sleep 9999", "volumes": ["./storage:/storage", "/var/run/docker.sock:/var/run/docker.sock:ro"]}}}


class Week:
    def __init__(self, changes: Changes):
        self.changes, self.inspection, self.person = changes, changes.inspection, changes.person
        self.journal, self.visitors = changes.journal, changes.visitors

    def demand(self, promise: Promise, holds: object, text: str) -> None:
        if not holds:
            self.journal.violate(promise, text)

    def as_key(self, line: str, source: str = "true") -> Done:
        return self.person.at_home(f"{source} | ssh -i ~/production-key -o IdentitiesOnly=yes faering-deploy@{self.person.seat} {line}")

    def versions(self, site: TeamShop, options: str = "") -> list[dict]:
        return json.loads(self.person.cluster.ask(self.person.seat, f"faering app versions {site.name} --json {options}"))

    @contextlib.contextmanager
    def trying(self, site: TeamShop) -> Iterator[None]:
        """The team takes its edits back afterwards."""
        before = copy.deepcopy((site.files, site.compose, site.wanted))
        yield
        site.files, site.compose, site.wanted = before

    # ---- one knows what runs ----

    def rush(self, site: TeamShop) -> None:
        """Each of three pushes starts when the one before it has said something. Then the owner comes with the folder from before them."""
        self.changes.change(site)
        old_folder, commits = site.send("old"), []
        self.person.must_at_home('until [ "$(date +%s)" -gt "$(git -C ~/shop log -1 --format=%ct)" ]; do sleep 0.1; done')  # ages count in seconds
        for _ in range(3):
            self.changes.edit(site)
            site.commit()
            commits.append((self.person.must_at_home("git -C ~/shop rev-parse HEAD").strip(), site.wanted))
        push = f"git -C ~/shop archive $commit | ssh -i ~/production-key -o IdentitiesOnly=yes faering-deploy@{self.person.seat} deploy {site.name}"
        self.person.must_at_home(f"(jobs=; for commit in {' '.join(commit for commit, _ in commits)}; do {push} >/tmp/$commit 2>&1 & jobs=\"$jobs $!\"; "
                                 "until [ -s /tmp/$commit ]; do sleep 0.1; done; done; for job in $jobs; do wait $job || exit; done)")
        site.history += [version for _, version in commits]
        self.inspection.served_at_once(site, "three pushes")
        shown = [row.get("commit") for row in self.versions(site)[-3:]]
        self.demand(Promise.KNOWN, shown == [commit for commit, _ in commits], f"the last versions have the commits {shown}")
        plan = self.person.declining(f"{old_folder} --name {site.name}").stdout
        self.demand(Promise.KNOWN, len(re.findall(r"undo(?:es)? the newer version", plan)) == 3, f"the plan does not name three pushes: {plan}")

    # ---- running work finishes ----

    @contextlib.contextmanager
    def slow_visitors(self, site: TeamShop) -> Iterator[None]:
        def visit() -> None:
            while not over.is_set():
                try:
                    self.visitors.get(site, Request("/slow"), seconds=SETTLE_SECONDS)
                    self.journal.count("slow requests", "answered")
                except NotYet as trouble:
                    self.journal.violate(Promise.FINISHES, f"a slow request is lost: {trouble}")
                    return

        over = threading.Event()
        threads = [threading.Thread(target=visit) for _ in range(2)]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            over.set()
            for thread in threads:
                thread.join()

    def look_for_run(self, site: TeamShop) -> list[str]:
        lines = self.person.cluster.ask(self.person.seat, f"faering app logs {site.name} nightly -n 1000 -o cat").split()
        if "begins" not in lines:
            raise NotYet("nightly has not begun")
        return [line for line in lines if line in ("begins", "ends")]

    def busy(self, site: TeamShop) -> None:
        """web ends at once when it is told to stop, and shares its uploads. A scheduled job is nearly always running."""
        with self.trying(site):
            site.files["shop.py"] = site.files["shop.py"].replace("\n\n\ndef migrate", f"\n{SLOW_PAGE}")
            site.web.update({"stop_signal": "SIGKILL", "healthcheck": CHECK, "x-faering": {"several_writers": ["uploads"]}})
            site.compose["services"]["nightly"] = NIGHTLY
            self.changes.deploy(site, lambda: self.person.type(f"{site.send(site.name)} --name {site.name}"))
            self.inspection.holds(Promise.CONVERGES, SETTLE_SECONDS, lambda: self.look_for_run(site))
            with self.slow_visitors(site):
                self.changes.edit(site)
                said = self.changes.deploy(site)
                self.changes.rollback(site)
                self.person.must(f"faering app restart {site.name} {site.running.service}")
            self.demand(Promise.FINISHES, "additional" in said, f"{site.running.service} has not started first: {said}")
            runs = " ".join(self.look_for_run(site))
            self.demand(Promise.FINISHES, "begins begins" not in runs, f"a run of nightly has not ended: {runs}")
            self.changes.rollback(site)

    # ---- keys ----

    def extras(self, site: TeamShop) -> None:
        """The key adds a service with data and harmless settings, and takes that back. Then it asks for too much."""
        with self.trying(site):
            site.compose["services"]["cache"] = {"build": ".", "init": True, "command": "sleep 9999", "logging": {"options": {"max-size": "10m"}},
                                                 "volumes": ["cache:/cache", "/etc/localtime:/etc/localtime:ro"]}
            site.compose["volumes"]["cache"] = None
            self.person.expect(site.deploy(), "the push of a service with data")
            self.person.expect(self.as_key(f"rollback {site.name} --keep-variables"), "the key's rollback")
            self.inspection.served_at_once(site, "the key's rollback")
            self.person.must(f"faering volume remove {site.name}.added.cache")
        with self.trying(site):
            site.web.update({"ports": ["8443:8000"], "volumes": [*site.web["volumes"], "/var/run/docker.sock:/var/run/docker.sock:ro"]})
            refusal = site.deploy().stdout
            self.demand(Promise.ADVICE, re.search(r"docker\.sock.*\n.*8443", refusal, re.S), f"the socket is not refused before the port: {refusal}")
            failure = self.versions(site, "--failed")[-1]
            self.demand(Promise.KNOWN, "docker.sock" in failure["output"] and failure["subject"], f"the last failed deploy is {failure}")
            plan = self.person.declining(f"{site.send(site.name)} --name {site.name}").stdout
            self.demand(Promise.ADVICE, "amount to root" in plan, f"the plan does not say that the key would amount to root: {plan}")

    def preview(self, site: TeamShop) -> None:
        """A pull request is opened, tried and closed, with the manual's workflow."""
        terminal, seat = self.person.reader.terminal("pc"), self.person.seat
        self.person.must_at_home("rm -f ~/preview-key; ssh-keygen -q -t ed25519 -N '' -f ~/preview-key")
        self.person.must(f"faering app allow 'shop-pr-*' ~/preview-key.pub --name ci --publish '{site.wanted.service}:8000=*.preview.example.org'")
        self.person.must("echo of-previews | faering app env set 'shop-pr-*' DB_PASSWORD")
        for block in blocks("previews", "One for each pull request"):
            if name := block.file_name():
                (site.folder / name).write_text("\n".join(block.lines).replace("in m1;", f"in {seat};") + "\n")
        with self.trying(site):
            self.changes.edit(site)
            site.trust_seat()
            site.commit()
            self.person.must_at_home("git -C ~/shop push -qf origin HEAD:feature")
            self.journal.note(run_pull_request(terminal, "feature", 1, "opened"))
            shown = TeamShop(self.person, PREVIEW, PREVIEW_HOST)
            self.inspection.holds(Promise.CONVERGES, SETTLE_SECONDS, lambda: self.visitors.get(shown, shown.page))
            page, password = self.visitors.get(shown, shown.page), shown.exec(site.wanted.service, "echo $DB_PASSWORD").strip()
            self.demand(Promise.APART, (page, password) == (f"Orders {site.wanted.edition}\n", "of-previews"), f"the preview shows {page!r}")
        self.journal.note(run_pull_request(terminal, "feature", 1, "closed"))
        left = self.person.cluster.ask(seat, "faering app list; faering volume list; faering files list")
        self.demand(Promise.NO_LEFTOVERS, PREVIEW not in left, f"the preview has left something: {left}")

    # ---- as under Compose ----

    def tool(self, _site: TeamShop) -> None:
        """Somebody else's Compose file: it has no Dockerfile, reads docker.sock, and cannot write to its folder at first."""
        with self.person.logging_in():  # the script sends no owners
            self.try_tool()

    def try_tool(self) -> None:
        self.person.must(f"mkdir -p tools/storage; echo a >tools/storage/settings; echo '{json.dumps(TOOLS)}' >tools/compose.yaml")
        self.person.must("faering deploy tools/compose.yaml")
        self.person.must("chown -R 1000 tools/storage; faering deploy tools/compose.yaml")
        self.person.must("faering app exec tools desk -- touch /storage/new /storage/settings")
        names = self.person.must("docker ps --format '{{.Names}}'")
        self.demand(Promise.WORKS, "front-desk" in names.split(), f"docker ps lists {names}")
        self.person.must("faering app remove tools --volumes; rm -r tools")
