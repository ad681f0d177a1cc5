"""`faering app logs` shows what the containers wrote. test_hosts_applications.py runs these tests with journald, too."""
import json
import os
import re
import time

import pytest
from applications import Application, prepare, service
from fleets import wait_for
from log_followers import following
from machines import Machines

pytestmark = [pytest.mark.variant, pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")]

FLOOD = """echo '<3>first'; echo; echo 'blanks  '; head -c 100000 /dev/zero | tr '\\0' x; echo
seq 70000; echo the real error"""
FLOODED = ["<3>first", "", "blanks  ", "x" * 100000, *map(str, range(1, 70001)), "the real error"]
# Each number in /tmp/say makes it count that far.
OBEYS = "while :; do [ -s /tmp/say ] && seq $(cat /tmp/say) && rm /tmp/say; sleep 0.1; done &"


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("app-logs")) as machines:
        yield prepare(machines)


def entries(app, *options):
    return [json.loads(line) for line in app.app("logs", "-o", "json", *options).splitlines()]


def written(app, *options):
    """Without the lines of systemd."""
    return [entry["text"] for entry in entries(app, *options) if entry["pid"] > 1]


def test_a_flood_is_shown_whole_also_after_a_deploy_and_a_move(three):
    with Application(three, "flood", {"web": service(FLOOD)}) as app:
        app.deploy()
        wait_for("the last line is there", lambda: "the real error" in written(app, "-n", "5"))
        assert written(app, "-n", "100000") == FLOODED
        assert len(entries(app)) == 1000 and len(entries(app, "-n", "3")) == 3
        assert re.search(r" flood-web@1\.service\[\d+\]: the real error\n", app.app("logs", "-n", "5"))

        first = app.home()
        app.services["web"] = service("echo second; echo to errors >&2")
        app.deploy()
        three.sh("m1", f"faering machine drain {app.home()}")
        try:
            wait_for("it has moved", lambda: written(app, "-n", "50").count("to errors") == 2)
        finally:
            three.sh("m1", "faering machine uncordon m1 m2 m3")
        lines = written(app, "--since", "1h")
        assert lines[:len(FLOODED)] == FLOODED and lines.count("second") == lines.count("to errors") == 2
        assert [(entry["text"], entry["machineName"]) for entry in entries(app, "--grep", "^<3>FIRST|<3>first")] == [("<3>first", first)]
        assert written(app, "--grep", "REAL") == [] and written(app, "--grep", "^7000.$|real", "-n", "1") == ["the real error"]

        copy = three.sh(first, "cat /var/lib/faering/fleet/*/logs/flood-web@1.service.log 2>/dev/null || journalctl -a -u flood-web@1")
        assert copy.count("\n") < 10000 and "<3>first" in copy and re.search(r"\d{5} lines are left out(.*\n)+.*the real error", copy)


def test_times_and_patterns_select_lines_also_while_following(three, tmp_path):
    with Application(three, "times", {"web": service(OBEYS)}) as app:
        app.deploy()
        app.sh("web", "echo 3 >/tmp/say")
        wait_for("it has counted", lambda: written(app) == ["1", "2", "3"])
        second = entries(app, "--grep", "^3$")[0]["time"] // 10**6
        wait_for("that second is over", lambda: time.time() > second + 1)
        app.sh("web", "echo 12 >/tmp/say")
        wait_for("it has counted again", lambda: "12" in written(app))
        until, since = (time.strftime("%FT%TZ", time.gmtime(one)) for one in (second, second + 1))
        assert written(app, "--until", until, "-n", "2") == ["2", "3"]
        assert written(app, "--since", since) == [str(number) for number in range(1, 13)]

        with following(tmp_path, three.command("exec", "m1", "--", "faering", "app", "logs", "times", "--grep", "^(1?2|new)$")) as output:
            output.wait(text="12")
            app.sh("web", "echo 2 >/tmp/say")
            wait_for("the new line has come", lambda: len(output.lines()) == 4)
            app.services["web"] = service("echo old; echo new")
            app.deploy()
            output.wait(text="new")
            assert [line["text"] for line in output.lines()] == ["2", "2", "12", "2", "new"] and not output.err.read_text()
        # On a host, the command outlives the nsenter that was killed. Later tests would take it for their deploy.
        three.sh("m1", "for pid in $(pgrep -f '^faering app logs'); do kill $pid || true; done")

        for options, reason in [(["--grep", "("], "not an extended"), (["--grep", "\\d"], "[0-9]"), (["--since", "soon"], "not a time"),
                                (["--until", "1h", "-f"], "combined"), (["--since", "1h", "--until", "2h"], "later than")]:
            done = three.run("m1", "faering", "app", "logs", "times", *options)
            assert done.returncode == 2 and reason in done.stderr


def test_what_is_missing_is_counted_and_failures_to_start_are_shown(three):
    small = {"driver": "json-file", "options": {"max-size": "10k", "max-file": "2"}}
    with Application(three, "gaps", {"small": service("seq 5000", logging=small), "none": service("seq 20000", logging={"driver": "none"})}) as app:
        app.deploy()
        wait_for("the last line is there", lambda: "5000" in written(app, "small"))
        text = app.app("logs", "small", "-o", "cat", "--since", "1h", "--grep", "^[0-9]+$")
        (missing,) = re.findall(r"^(\d+) lines are missing here", text, re.MULTILINE)
        assert int(missing) + text.count("\n") - 1 == 5000
        assert not any(line.isdigit() for line in written(app, "none"))
        app.services["small"] = {"image": "bb", "command": ["/absent"]}
        done = app.try_deploy()
        assert done.returncode == 1 and "/absent" in done.stderr and "/absent" in app.app("logs", "small")
