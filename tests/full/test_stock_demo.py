"""The demo, as a newcomer runs it: on Debian 12 and 13 with their own kernels, and so with cgroup v2 and AppArmor. With -s the test prints it."""
import platform
from pathlib import Path

import pytest
from hostimage.common import DEBIAN_RELEASES, ROOT
from stock_clone import computer_with_clone
from stores import BUILD

pytestmark = pytest.mark.skipif(platform.machine() != "x86_64", reason="the guest is for x86-64")


@pytest.mark.parametrize("debian", DEBIAN_RELEASES)
def test_the_demo_runs_to_its_end(tmp_path: Path, debian: str):
    """The demo checks each of its steps, and that it leaves nothing behind."""
    with computer_with_clone(tmp_path, debian) as computer:
        shown = computer.sh(f"cd {ROOT}; sudo FAERING_BUILD={BUILD} ./demo 2>&1")
        print(shown)
        assert "Guestbook: Ada, Grace, Edsger" in shown and "no process, mount or cgroup is left" in shown
        assert computer.sh("systemctl list-units --failed --plain --no-legend") == ""
