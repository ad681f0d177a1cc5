"""`faering app logs` on machines of release 0.3.0, and on what that release has started."""
import os
import shutil

import pytest
from applications import Application, prepare, service
from fleets import BUILD, wait_for
from machines import Machines
from released_build import older_programs

pytestmark = [pytest.mark.full, pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")]


def test_no_filter_is_ignored_and_no_line_comes_twice(tmp_path):
    programs = older_programs(tmp_path)
    for name in ("cli/faering", "fleet/faering-fleet"):
        shutil.copy(BUILD / "src" / name, programs / "usr")

    def logs(*options):
        return one.run("m1", "/usr/faering", "app", "logs", "old", "-o", "cat", *options)

    with Machines(tmp_path, 1, programs=programs) as one:
        app = Application(prepare(one), "old", {"few": service("seq 12; echo oops >&2"), "many": service("seq 110000")})
        app.deploy()
        wait_for("both have counted", lambda: {"oops", "110000"} <= set(logs("-n", "20").stdout.split()))
        assert logs("few", "--grep", "^1", "-n", "2").stdout == "11\n12\n"
        assert logs("few", "--until", "1h").stdout == ""
        done = logs("many", "--grep", "^7$")
        assert done.returncode == 1 and "only the last 100000 lines" in done.stderr

        starts = app.starts()
        one.sh("m1", "mv /usr/faering-fleet $(command -v faering-fleet); kill -KILL $(pidof faering-fleet)")  # a stop would end the units
        wait_for("the new daemon answers", lambda: logs("many", "--grep", "^7$").stdout == "7\n")
        assert sorted(logs("few").stdout.split()) == sorted([*map(str, range(1, 13)), "oops"])
        assert app.starts() == starts
