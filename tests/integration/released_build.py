"""The fixture `released`: all of release 0.2.0, built from git's history."""
import fcntl
import subprocess
from pathlib import Path

import pytest
from stores import BUILD, ROOT

RELEASE = "1e49889"


def build_release(commit: str) -> Path:
    """Its build folder, which is kept."""
    source = BUILD / f"whole-{commit}"
    with (BUILD / f"whole-{commit}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # another worker may be building it
        if not (source / "b/build.ninja").exists():
            source.mkdir(exist_ok=True)
            subprocess.run(["sh", "-ec", f"git -C {ROOT} archive {commit} | tar x; meson setup b -Dtests=disabled -Dwerror=false --buildtype=plain"],
                           cwd=source, check=True)
        subprocess.run(["ninja", "-j", "2", "-C", source / "b"], check=True)
    return source / "b"


@pytest.fixture(scope="module", name="released")
def released_fixture() -> Path:
    return build_release(RELEASE)
