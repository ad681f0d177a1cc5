"""Notifications on local machines, which have no systemd and no list of machines."""
import contextlib
import ctypes
import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from hosts import CLONE_NEWNET
from machines import Machines
from receivers import receiving

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

STORE = "faering store --endpoint unix:///run/faering/store/client.sock"


@contextlib.contextmanager
def network_of(pid: int) -> Iterator[None]:
    libc = ctypes.CDLL(None)
    with open("/proc/thread-self/ns/net", "rb") as before, open(f"/proc/{pid}/ns/net", "rb") as there:
        assert libc.setns(there.fileno(), CLONE_NEWNET) == 0
        try:
            yield
        finally:
            assert libc.setns(before.fileno(), CLONE_NEWNET) == 0


def test_a_machine_dies_and_returns(tmp_path: Path) -> None:
    with Machines(tmp_path) as machines, receiving(lambda: network_of(machines.status()["m1"]["pid"]), "10.66.0.11") as receiver:
        wait_for("all is well", lambda: machines.sh("m1", "faering status --check"))
        machines.sh("m1", f"faering notify add {receiver.url()} --after 4s")
        lost = "m3" if machines.sh("m2", "faering notify test").startswith("m2") else "m2"
        machines.sh("m1", f"{STORE} set /_faering/applications/heads/broken rubbish")
        machines.write("m1", "/root/tied.service", f"[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\nMachineName={lost}\n")
        machines.sh("m1", "faering fleet start /root/tied.service")
        assert "the store's record of broken cannot be read" in receiver.wait("problems", "status", "")["text"]
        machines.sh("m1", f"! faering status --check && {STORE} rm /_faering/applications/heads/broken")
        machines.pull_plug(lost)
        receiver.wait("problems", "unit", "tied.service")
        receiver.wait("problems", "machine", lost)
        assert not receiver.about("over", "machine", lost)
        machines.up(lost)
        receiver.wait("over", "machine", lost)
        assert [item["subject"] for message in receiver.messages() for item in message["problems"] if item["topic"] == "machine"] == [lost]

        for name in ("m2", "m3"):
            machines.pull_plug(name)
        receiver.wait("problems", "majority", "m1")
        assert machines.init("m1", "POST", "units/faering-store.service/stop")[0] == 200
        with subprocess.Popen(machines.command("up", "m2")) as booting:  # it waits for a majority
            try:
                receiver.wait("problems", "majority", "m2")
            finally:
                booting.kill()


def test_a_receiver_gets_only_what_it_has_asked_for(tmp_path: Path) -> None:
    def told(name: str) -> list[str]:
        return [item["subject"] for to, _, message in receiver.requests if to == name for item in message["problems"]]

    with Machines(tmp_path, 1) as one, receiving(lambda: network_of(one.status()["m1"]["pid"]), "10.66.0.11") as receiver:
        app = Application(prepare(one), "shop", {"web": service()})
        app.deploy()
        one.sh("m1", f"faering notify add {receiver.url()} --after 1s")
        assert "ONLY" not in one.sh("m1", "faering notify list")
        add_pager = f"faering notify add {receiver.url('pager')} --name pager"
        assert "--only: expected" in one.sh("m1", f"! {add_pager} --only weekends 2>&1")
        assert "does not take --only" in one.sh("m1", f"! {add_pager} --only person --every 1min 2>&1")
        one.sh("m1", f"{add_pager} --only visitors")
        assert "a problem that affects visitors has lasted 1s" in one.sh("m1", f"{add_pager} --after 1s")
        assert re.search(r"ONLY\n(.*\n)?pager .* visitors\n", one.sh("m1", "faering notify list"))
        assert json.loads(one.sh("m1", f"{STORE} get /_faering/notify/receivers/pager"))["format"] == 3

        one.write("m1", "/root/broken.service", "[Service]\nExecStart=/bin/false\n")
        one.sh("m1", "faering fleet start --no-block /root/broken.service")
        message = receiver.wait("problems", "unit", "broken.service")
        assert message["text"].endswith("Visitors are not affected, but a person must act.")
        assert (message["visitorsAffected"], message["needsPerson"]) == (False, True)
        one.sh("m1", "docker stop shop.web.1")
        assert wait_for("the pager is told", lambda: told("pager")) == ["shop-web@1.service"]
        app.app("start")
        wait_for("it is told of the end", lambda: any(to == "pager" and message["over"] for to, _, message in receiver.requests))

        one.sh("m1", f"{add_pager} --only all")
        assert json.loads(one.sh("m1", f"{STORE} get /_faering/notify/receivers/pager"))["format"] == 1
        wait_for("it is told of the rest", lambda: "broken.service" in told("pager"))


@pytest.mark.variant
def test_a_service_loses_a_worker_for_lack_of_memory(tmp_path: Path) -> None:
    with Machines(tmp_path, 1) as one, receiving(lambda: network_of(one.status()["m1"]["pid"]), "10.66.0.11") as receiver:
        app = Application(prepare(one), "shop", {"web": service(mem_limit="32m", memswap_limit="32m")})
        app.deploy()
        one.sh("m1", f"faering notify add {receiver.url()} --after 1s")
        one.sh("m1", "! docker exec shop.web.1 dd if=/dev/zero of=/dev/null bs=100M count=1")
        message = receiver.wait("problems", "memory", "shop-web@1.service")
        assert "web of shop is short of memory" in message["title"] and "Raise its mem_limit" in message["text"], message
        app.app("restart")
        receiver.wait("over", "memory", "shop-web@1.service")
