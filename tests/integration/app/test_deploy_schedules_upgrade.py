"""A scheduled run on a machine of 0.4.0, over an upgrade, and after a fall-back."""
from pathlib import Path

import pytest
from applications import prepare
from fleets import wait_for
from machines import Machines, needs_root
from released_build import LAST_RELEASE, older_programs, upgrade_programs
from scheduled_runs import busy_shop, end_run, log, release, waiting

pytestmark = [needs_root, pytest.mark.full]


def test_a_run_is_waited_for_on_a_machine_of_the_last_release_and_spared_after_its_upgrade(tmp_path: Path) -> None:
    with Machines(tmp_path, 2, programs=older_programs(tmp_path, LAST_RELEASE)) as machines:
        with busy_shop(prepare(machines)) as app:
            upgrade_programs(machines, ["m2"])
            command = release(app, 2).command()
            for name in ("compose.yaml", "settings"):
                machines.write("m2", f"{app.folder}/{name}", machines.sh("m1", f"cat {app.folder}/{name}"))
            with waiting([word if word != "m1" else "m2" for word in command], "a machine has an older release"):
                end_run(app)
                wait_for("the next run has begun", lambda: len(log(app)) > 2)
                if log(app)[2] == "begins 1":  # the timer was quicker than the deploy
                    end_run(app)
            wait_for("the new version runs", lambda: log(app)[-1] == "begins 2")

            upgrade_programs(machines, ["m1"])
            assert "unchanged" in app.deploy()
            assert "its run goes on" in release(app, 3).deploy()
            assert log(app)[-1] == "begins 2" and not [line for line in log(app) if "killed" in line]

            upgrade_programs(machines, source="programs")
            wait_for("the older release goes on with the schedule", lambda: log(app)[-1] == "begins 3")
            assert "unchanged" in app.deploy()
