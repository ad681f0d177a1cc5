"""An application that recovers by itself on three hosts with systemd, and visitors outside who write to it."""
import contextlib
import json
import re
from collections.abc import Iterator

from applications import Application, prepare, service
from host_machines import form_cluster
from hosts import Host, Hosts, wait_until
from machines import Machines
from shared_address import ADDRESS, Answer, Visitor, add_address

SECONDS = 180
NAME = "book.test"
# A confirmation names the container's address, whose block tells the machine, and a word that is new at each start.
SERVER = r"""
    mkdir -p /www/cgi-bin
    echo $(ip -o -4 address show eth0 | grep -o '10\.[0-9.]*' | head -n 1) $(cat /proc/sys/kernel/random/uuid) >/www/index.html
    printf '%s\n' '#!/bin/sh' 'echo $QUERY_STRING >>/data/rows && sync /data/rows && printf "\r\n" && cat /www/index.html' >/www/cgi-bin/write
    chmod +x /www/cgi-bin/write
    httpd -h /www
    """


class Book:
    """`home`, `others` and `writer` are as of the last settle()."""

    def __init__(self, hosts: Hosts):
        self.hosts, self.machines = hosts, prepare(form_cluster(hosts))
        self.app = Application(self.machines, "book", {"main": service(SERVER, volumes=["data:/data"], restart="always")}, volumes={"data": {}})
        self.plan = self.app.deploy("--copy-every", "5s", "--recover-after", "20s", "--publish", f"main:80={NAME}")
        add_address(hosts[0])
        self.visitor = Visitor(hosts, NAME)
        self.home, self.others, self.writer = hosts[0], [hosts[0]], ""
        self.rounds = 0

    def volume(self) -> dict:
        """fleet's own answer, from a machine that is not the home."""
        done = self.others[0].run("curl", "-sf", "--unix-socket", "/run/faering/fleet.sock", "http://fleet/faering/v1/volumes")
        return next((one for one in json.loads(done.stdout or "{}").get("volumes", []) if one["name"] == "book_data"), {})

    def status(self) -> str:
        return " ".join(self.others[0].run("faering", "status", "--all").stdout.split())

    def await_status(self, pattern: str) -> re.Match:
        return wait_until(self.status, lambda: re.search(pattern, self.status()), SECONDS)

    def settle(self) -> None:
        """Until the status is green, which promises that the data could recover, and until that would take the usual time."""
        wait_until(self.status, lambda: self.volume().get("recovery", {}).get("state") == "ready" and not self.volume()["transfers"], SECONDS)
        self.await_status("is all right")
        self.home = self.machines.hosts[self.volume()["hostname"]]
        self.others = [host for host in self.hosts if host is not self.home]
        self.writer = self.visitor.wait()
        await_renewals(self.machines, name_of(self.home))

    def await_copy(self) -> None:
        """Of something that is written from now on. The first may have been under way."""
        for _ in range(2):
            last = self.volume()["copy"]["id"]
            wait_until("there is a new copy", lambda last=last: self.volume()["copy"]["id"] != last)

    def await_successor(self) -> str:
        return wait_until(self.status, lambda: (page := self.visitor.ask()) != self.writer and page, SECONDS)

    @contextlib.contextmanager
    def writing(self) -> Iterator[dict[str, Answer]]:
        """Visitors write through the address, and through the home's own entrance, where a second writer would be. At the end
        the result has each confirmed row, and no two containers may have confirmed at once."""
        self.rounds += 1
        rows: dict[str, Answer] = {}
        with contextlib.ExitStack() as stack:
            lists = {f"{self.rounds}-{address}-": [] for address in (ADDRESS, self.home.address)}
            for prefix in lists:
                visitor = Visitor(self.hosts, NAME, prefix.split("-")[1])
                lists[prefix] = stack.enter_context(visitor.keeps_asking(f"/cgi-bin/write?{prefix}{{number}}", interval=0.25))
            wait_until("both write", lambda: all(lists.values()))
            yield rows
            counts = {prefix: len(answers) for prefix, answers in lists.items()}
            wait_until("both write again", lambda: all(len(lists[prefix]) > count for prefix, count in counts.items()), SECONDS)
        rows.update((f"{prefix}{answer.number}", answer) for prefix, answers in lists.items() for answer in answers)
        writers = [answer.body for answer in sorted(rows.values(), key=lambda answer: answer.received)]
        assert writers == sorted(writers, key=writers.index), "an earlier container has confirmed a row after a later one"

    def stored(self) -> set[str]:
        return set(self.home.read("/var/lib/faering/containers/volumes/book_data/_data/rows").split())


def await_renewals(machines: Machines, machine: str) -> None:
    """A daemon that has started, hung or lost the store gives 15 minutes to a home that is lost within the next three seconds, as
    after an outage. Any daemon may lead next. Three renewals span four seconds."""
    key = f"/_coreos.com/fleet/machines/{machines.sh(machine, 'cat /etc/machine-id').strip()}/object"
    indices = set()

    def is_renewed_thrice() -> bool:
        node = json.loads(machines.sh(machine, f"etcdctl --endpoints unix:///run/faering/store/client.sock -o json get {key}"))["node"]
        indices.add(node["modifiedIndex"])
        return len(indices) > 3

    wait_until(f"{machine} has renewed its registration three times", is_renewed_thrice)


def name_of(host: Host) -> str:
    return f"m{host.number}"


@contextlib.contextmanager
def hanging(host: Host, *daemons: str) -> Iterator[None]:
    units = [f"faering-{daemon}.service" for daemon in daemons]
    host.ok("systemctl", "kill", "--kill-whom=main", "-s", "STOP", *units)
    try:
        yield
    finally:
        host.ok("systemctl", "kill", "--kill-whom=main", "-s", "CONT", *units)
