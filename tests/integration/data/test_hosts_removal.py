"""What `machine remove` and `cluster leave` say of a cluster with data, on a terminal and to a script; on three hosts with systemd."""
import re
import subprocess
from pathlib import Path

from guarded import Book, name_of
from hosts import Host, Hosts, needs_hosts
from shared_address import cut_power

pytestmark = needs_hosts


def test_the_plan_of_a_removal_marks_its_costs_and_the_status_then_promises_no_old_data(tmp_path: Path) -> None:
    def marks(host: Host, command: str, asks: bool = True) -> str:
        """The marked lines, which must stand right above the question. The answer is no."""
        screen = host.run("sh", "-c", f"echo n | NO_COLOR=1 script -qc 'faering {command}' /dev/null").stdout
        found = re.search(r"\n\n((?:!.*\n)+)\n(Go on\? \[y/N\])?", screen)
        assert found and bool(found[2]) == ("nothing was changed" in screen) == asks, screen
        return re.sub(" +", " ", found[1])

    with Hosts(tmp_path, 3) as hosts:
        book = Book(hosts)
        book.settle()
        old, home = book.home, name_of(book.home)
        holder = book.machines.hosts[book.volume()["copy"]["hostname"]]
        (idle,) = (host for host in book.others if host is not holder)
        for plan in (marks(idle, f"machine remove {home}"), marks(old, "cluster leave")):
            assert "!! DOWNTIME The services that use book_data would be down" in plan, plan
            assert f"!! LOSS The data of these volumes would stay behind on {home}: book_data." in plan, plan
        for copy in book.volume()["copies"]:  # only the last copy brings a question
            if copy["hostname"] != name_of(holder):
                holder.ok("faering", "volume", "discard", copy["id"], "--yes")
        plan = marks(old, f"machine remove {name_of(holder)}")
        assert re.search(r"!! LOSS .* has of these volumes: book_data \(\d+ of \d+, so none is left\)", plan), plan
        assert f"! RISK {name_of(holder)} is running" in plan and "only one votes" in plan and "! RISK Automatic recovery stops" in plan, plan
        assert "DOWNTIME" not in plan, plan
        refused = idle.run("faering", "machine", "remove", home, stdin=subprocess.DEVNULL)
        assert refused.returncode == 1 and "add --yes" in refused.stderr and "!" not in refused.stdout + refused.stderr, refused

        cut_power(old)
        book.await_status("once it is back")
        plan = marks(idle, f"machine remove {home}", asks=False)
        assert f"!! LOSS The cluster would lose the data that {home} had before the recovery of book_data." in plan and "is running" not in plan, plan
        book.await_status(f"The cluster no longer has the old data, because {home} was removed")
        assert "once it is back" not in book.status()
