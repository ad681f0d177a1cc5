"""Recovery by itself with too few voters, and beside version 0.3.0."""
from pathlib import Path

import pytest
from applications import Application, prepare, service
from guarded import SECONDS, Book, name_of
from host_machines import host_machines
from hosts import Hosts, needs_hosts, run, wait_until
from released_build import boot_build, build_release
from shared_address import cut_power
from stores import BUILD

pytestmark = needs_hosts
GUARDED = ("--copy-every", "1min", "--recover-after", "5min")


def test_it_is_refused_with_fewer_than_three_voters(tmp_path: Path) -> None:
    with host_machines(tmp_path, 2) as machines:
        done = Application(prepare(machines), "book", {"main": service(volumes=["/data"])}).try_deploy(*GUARDED)
        assert done.returncode == 1 and "fewer than three voters" in done.stderr, done.stderr
        assert "book" not in machines.sh("m1", "faering fleet list-unit-files")


@pytest.mark.full
def test_a_machine_that_has_fallen_back_starts_no_guarded_unit(tmp_path: Path) -> None:
    older = build_release("2f994627")
    with Hosts(tmp_path, 3) as hosts:
        book = Book(hosts)
        book.settle()
        home = book.home
        book.visitor.wait("/cgi-bin/write?kept")

        # First as a package falls back, with the container running.
        run(*hosts.inside("meson", "install", "-C", str(older), "--no-rebuild", "--quiet", "--destdir", f"{home.disk}/root"))
        home.sh("systemctl daemon-reload; systemctl restart faering-containers faering-fleet")
        book.await_status(f"{name_of(home)} has not reported that it fences the units")
        wait_until("the container ends", lambda: not home.sh("docker ps -q"))
        book.await_status("runs a release that does not know")
        cut_power(home)
        book.await_status("The recovery of volume book_data is held back")
        home.reset_kernel()

        for host in (home, *book.others):
            boot_build(host, older)
        home.write("/root/plain.service", f"[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nMachineName={name_of(home)}\n")
        wait_until("other units work", lambda: home.run("faering", "fleet", "start", "/root/plain.service").returncode == 0, SECONDS)
        assert "book-main@1.service" in book.status() and not any(host.sh("docker ps -q") for host in hosts)

        for host in hosts:
            boot_build(host, BUILD)
        book.settle()
        assert book.home is home and book.stored() == {"kept"}
