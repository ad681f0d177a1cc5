"""`journal -f -o json` and `app logs -f -o json`, as a program reads them."""
import json
import os
import re
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from applications import Application, prepare, service
from fleets import BUILD, EXPIRY_SECONDS, Fleet, wait_for
from log_followers import following
from machines import Machines
from relay import LastAnswer, Relay

SERVES = ("--serve-logs", "http://127.0.0.1:{port}")


def journal(socket: Path, *units: str) -> list[str]:
    return [str(BUILD / "src/cli/faering"), "fleet", "--endpoint", f"unix://{socket}", "journal", *units]


def write(folder: Path, name: str, script: str, fleet: str = "") -> str:
    (folder / name).write_text(f"[Service]\nExecStart=/bin/sh -c '{script}; exec sleep 1000'\n[X-Fleet]\n{fleet}\n")
    return str(folder / name)


@pytest.fixture(scope="module", name="fleet")
def fleet_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with Fleet(tmp_path_factory.mktemp("live-logs"), count=2, extra=SERVES) as made:
        yield made


def test_any_bytes_come_as_json(fleet: Fleet, tmp_path: Path) -> None:
    one, two = fleet.machines
    (tmp_path / "bytes").write_bytes(b'a\0b\n\xff\xed\xa0\x80"\\\x1b[2J\xe2\x80\xa8\n' + b"x" * 1_000_000 + b"\nend\n")
    one.ok("start", write(tmp_path, "bytes.service", f"cat {tmp_path}/bytes", "MachineMetadata=number=2"))
    with following(tmp_path, journal(one.socket, "bytes", "none")) as output:
        output.wait(text="end", machine=two.id, unit="bytes.service")
        texts = [line["text"] for line in output.lines()]
        assert texts[:2] == ["a\0b", "\ufffd" * 4 + '"\\\x1b[2J\u2028'] and "".join(texts[2:-1]) == "x" * 1_000_000
        output.complaint("none.service")


@pytest.mark.variant
def test_following_outlasts_more_output_than_the_daemon_holds(fleet: Fleet, tmp_path: Path) -> None:
    one = fleet.machines[0]
    one.ok("submit", write(tmp_path, "flood.service", "head -c 8000000 /dev/zero; echo; echo end"))
    with following(tmp_path, journal(one.socket, "--retry", "flood")) as output, output.out.open("rb") as written:
        one.ok("start", "flood")
        last = b""
        while b'"end"' not in last:
            assert written.tell() < 60_000_000, "the zeros take 48 MB as JSON"
            last = last[-4:] + wait_for("more output", written.read, seconds=EXPIRY_SECONDS)
        output.wait(text="end")


def test_each_answer_that_is_cut_off_leads_to_a_smaller_request(fleet: Fleet, tmp_path: Path) -> None:
    """Each answer brings a new line before it breaks. Only the fourth lasts until the daemon's sign of life, an empty line."""
    asked = []

    def cut_off(request: bytes) -> None:
        if found := re.search(rb"/logs/\S+lines=(\d+)", request):
            asked.append(int(found[1]))
            line = json.dumps({"time": time.time_ns() // 1000, "text": str(len(asked))}) + ("\n\n" if len(asked) == 4 else "\n")
            raise LastAnswer(f"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{len(line):x}\r\n{line}\r\n".encode())

    one = fleet.machines[0]
    one.ok("start", write(tmp_path, "cut.service", "true"))
    with Relay(tmp_path / "relay", one.socket, before=cut_off) as relay, following(tmp_path, journal(relay.path, "--retry", "cut")) as output:
        output.wait(text="5")
    assert asked[:5] == [200, 1000, 250, 62, 1000]


def test_a_broken_stream_goes_on_where_it_was(fleet: Fleet, tmp_path: Path) -> None:
    one, two = fleet.machines
    count = "for i in $(seq 9999); do echo $i; sleep 0.1; done"
    one.ok("start", write(tmp_path, "count.service", count, "MachineMetadata=number=2"))
    with following(tmp_path, journal(one.socket, "--retry", "count")) as output:
        output.wait(text="3")
        for machine in (two, one):
            machine.kill()
            output.complaint("cannot read the log of count.service")
            machine.start()
            output.wait(text=str(len(output.lines()) + 20))
        numbers = [int(line["text"]) for line in output.lines() if line["pid"]]
        assert numbers == list(range(1, len(numbers) + 1))
    one.ok("destroy", "count")


def test_a_template_stands_for_its_instances_and_nothing_is_polled(tmp_path: Path) -> None:
    with Fleet(tmp_path, count=1) as quiet:
        one = quiet.machines[0]
        one.ok("submit", write(tmp_path, "web@.service", "echo hello %i"))
        one.ok("start", "web@1")
        with Relay(tmp_path / "relay", one.socket) as relay, following(tmp_path, journal(relay.path, "web@")) as output:
            output.wait(text="hello 1")
            one.ok("start", "web@2")
            output.wait(text="hello 2")

            def is_silent() -> bool:
                before = relay.requests()
                time.sleep(3)  # no event shows that it does not ask
                return relay.requests() == before

            wait_for("it asks nothing", is_silent)
        assert one.ok("journal", "-o", "cat", "web@", "web@1") == "hello 1\nhello 2\n"


@pytest.mark.variant
def test_logs_beyond_the_limit_are_named_and_wait_their_turn(tmp_path: Path) -> None:
    with Fleet(tmp_path, count=1, supervisor="fake") as large:
        one = large.machines[0]
        one.ok("submit", write(tmp_path, "web@.service", "true"))
        one.ok("start", *(f"web@{number:03}" for number in range(1, 259)))
        one.ok("journal", "web@")
        with Relay(tmp_path / "relay", one.socket) as relay, following(tmp_path, journal(relay.path, "web@")) as output:
            told = output.complaint("limit: 256").splitlines()[0]
            assert told.count("web@") == 2 and "web@257.service" in told and "web@258.service" in told
            one.ok("destroy", "web@001", "web@002")
            wait_for("the last is read", lambda: any("/logs/" in line and "258.service" in line for line in relay.requests()))


@pytest.mark.variant
@pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")
def test_an_application_is_followed_through_scale_deploy_and_a_pulled_plug(tmp_path: Path) -> None:
    with Machines(tmp_path) as three:
        app = Application(prepare(three), "shop", {"web": service("echo first")})
        three.sh("m1", "faering machine cordon m1 m3")
        app.deploy()
        with following(tmp_path, three.command("exec", "m1", "--", "faering", "app", "logs", "shop")) as output:
            output.wait(unit="shop-web@1.service", machineName="m2", text="first")
            Application(three, "shop-not", {"web": service("echo foreign")}).deploy()
            app.app("scale", "web=2")
            output.wait(unit="shop-web@2.service", text="first")
            app.services.update(web=service("echo second"), more=service("echo more"))
            app.deploy()
            output.wait(text="more")
            output.wait(unit="shop-web@2.service", text="second")
            three.sh("m1", "faering machine uncordon m3")
            three.pull_plug("m2")
            output.wait(unit="shop-web@1.service", machineName="m3", text="second")
            texts = [line["text"] for line in output.lines()]
            assert texts.count("first") == 2 and "foreign" not in texts
