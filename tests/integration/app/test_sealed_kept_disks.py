"""Local machines whose disks release 0.2.0 has made."""
import os
import subprocess
from pathlib import Path

import pytest
from machines import Machines
from released_build import released_fixture  # pylint: disable=unused-import
from sealed_files import ETCDCTL, RECORD

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.full]


def test_local_machines_of_the_release_get_certificates(released: Path, tmp_path: Path) -> None:
    machines = Machines(tmp_path)
    try:
        for words in (["up", "3"], ["exec", "m1", "--", "etcdctl", "set", "/kept", "yes"], ["down", "--keep-disks"]):
            subprocess.run([released / "src/cli/faering", *machines.command(*words)[1:]], check=True, timeout=60)
        machines.ok("up", "3")
        assert machines.sh("m2", "etcdctl get /kept") == "yes\n"
        reference = machines.sh("m1", "faering files add kept /etc/hostname").strip()
        assert reference in machines.sh("m3", "faering files list")
        assert machines.sh("m3", f"{ETCDCTL} get {RECORD}").count("sealed") == 1
    finally:
        machines.ok("down")
