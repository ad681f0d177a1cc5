"""tools/build-debs on a minimal Debian, in a tree without git and without tests, as on a user's new server."""
import subprocess
from pathlib import Path

import pytest
from debs import NAMES, release
from hostimage.common import ROOT, run
from roots import debian_root

BUILD_DEBS = ["/srv/tree/tools/build-debs", "/srv/out"]
QUICKLY = {"DEB_BUILD_OPTIONS": "noopt"}


@pytest.mark.parametrize("debian", sorted({release(), "trixie"}))
def test_a_new_server_builds_its_packages_in_spite_of_failures(tmp_path: Path, debian: str):
    with debian_root(debian, []).copy(tmp_path / "root") as server:
        tree, out = server.path / "srv/tree", server.path / "srv/out"
        tree.mkdir()
        run("sh", "-ec", 'git archive HEAD | tar -x --anchored --exclude=tests -C "$0"', tree, cwd=ROOT)
        wanted = server.sh("apt-mark showmanual")

        offline = server.run(*BUILD_DEBS, env=QUICKLY)
        assert offline.returncode == 1 and "could not be installed" in offline.stderr and not any(out.iterdir()), offline.stderr

        with subprocess.Popen(server.command(*BUILD_DEBS, env=QUICKLY, network=True), stdout=subprocess.PIPE, text=True) as first:
            try:
                said = [first.stdout.readline().strip() for _ in range(5)]
            finally:
                first.kill()
        assert said == ["installing the compiler and libraries", "preparing the build", "compiling: 10 %", "compiling: 20 %", "compiling: 30 %"]
        assert not any(out.iterdir())
        early = min(tree.glob("obj-*/src/base/**/*.o"), key=lambda path: path.stat().st_mtime_ns)
        compiled = early.stat().st_mtime_ns

        said = server.sh(" ".join(BUILD_DEBS), env=QUICKLY).splitlines()  # without a network
        assert said[-12:] == ["going on with the earlier build", *(f"compiling: {n}0 %" for n in range(1, 11)), "making the packages"]
        assert early.stat().st_mtime_ns == compiled
        assert sorted(path.name.partition("_")[0] for path in out.iterdir()) == sorted([*NAMES, "faering-cli"])
        assert sorted(path.name for path in tree.parent.iterdir()) == ["out", "tree"]
        built = {path: path.read_bytes() for path in out.iterdir()}

        # tar gives a changed file an old time.
        server.sh("cd /srv/tree/src/base; echo '#error planted' >>buffer.c; touch -d 2020-01-01 buffer.c")
        broken = server.run(*BUILD_DEBS, env=QUICKLY)
        assert broken.returncode == 1 and "#error planted" in broken.stderr and "could not be compiled" in broken.stderr, broken.stderr
        assert {path: path.read_bytes() for path in out.iterdir()} == built

        assert server.sh("apt-mark showmanual") == wanted
        assert not any((server.path / "usr/bin" / name).exists() for name in ("git", "gpg", "apt-ftparchive"))
        server.sh("apt-get --yes autoremove")
        assert not (server.path / "usr/bin/meson").exists()
        server.sh("apt-get --yes autoremove -o APT::AutoRemove::SuggestsImportant=false")
        assert not (server.path / "usr/bin/gcc").exists()
