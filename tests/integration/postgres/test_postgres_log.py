"""data/examples/postgres reads the log of a real PostgreSQL before it deletes a member's data. test_postgres_rules.py has the decisions."""
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from stores import ROOT

PROGRAMS = max(Path("/usr/lib/postgresql").glob("*/bin"), default=None)
NOBODY = 65534
SEGMENT = 1 << 20
PROBE = "SELECT pg_logical_emit_message(true, 'faering-probe', '')\n"

pytestmark = pytest.mark.skipif(os.geteuid() != 0 or not PROGRAMS, reason="needs root and PostgreSQL")


def postgres(program: str, *words, text: str = "") -> None:
    subprocess.run([PROGRAMS / program, *words], input=text, text=True, stdout=subprocess.DEVNULL, user=NOBODY, group=NOBODY, cwd="/", check=True)


def ask(volume: Path, expression: str) -> str:
    program = f"import pathlib, settings; settings.VOLUME = V = pathlib.Path.cwd(); import aside, wal; print({expression})"
    environment = {"PATH": f"{PROGRAMS}:/usr/bin", "PYTHONPATH": str(ROOT / "data/examples/postgres/member")}
    without_driver = "import sys, unittest.mock as mock; sys.modules.update(dict.fromkeys(['peers', 'psycopg2', 'psycopg2.extensions'], mock.Mock()))"
    return subprocess.check_output([sys.executable, "-B", "-c", f"{without_driver}\n{program}"], cwd=volume, env=environment, text=True).strip()


def prepare_segments(folder: Path) -> None:
    """PostgreSQL fills its next segment with zeros ahead of time. This adds such segments until the folder lists one of them first."""
    def segments() -> list[Path]:
        return [file for file in (folder / "pg_wal").iterdir() if len(file.name) == 24]

    written = segments()
    first = int(max(written).name[16:], 16) + 1
    for number in range(first, first + 3000):
        with (folder / f"pg_wal/{1:08X}{number:016X}").open("wb") as file:
            file.truncate(SEGMENT)
        if segments()[0] not in written:
            return


@pytest.fixture(name="volume")
def volume_fixture() -> Iterator[Path]:
    """Its folder "ahead" has three commits more than "behind", each in a segment of its own."""
    with tempfile.TemporaryDirectory() as name:
        volume = Path(name)
        os.chown(volume, NOBODY, NOBODY)
        postgres("initdb", "--no-sync", "--no-locale", "--auth=trust", "--wal-segsize=1", volume / "ahead")
        shutil.copytree(volume / "ahead", volume / "behind")
        postgres("postgres", "--single", "-F", "-D", volume / "ahead", "--wal_keep_size=64MB", "postgres", text=f"{PROBE}SELECT pg_switch_wal()\n" * 3)
        prepare_segments(volume / "ahead")
        prepare_segments(volume / "behind")
        yield volume


def test_old_data_goes_only_if_the_database_has_its_commits(volume: Path) -> None:
    assert ask(volume, "wal.examine(V / 'ahead', wal.read_to_end(V / 'behind')).probes") == "3"
    ask(volume, "aside.sort_out([V / 'ahead'], wal.read_to_end(V / 'behind'))")
    assert "it has commits that the database lacks" in (volume / "data.kept.1/why-kept").read_text()
    ask(volume, "aside.sort_out([V / 'behind'], wal.read_to_end(V / 'data.kept.1'))")
    assert os.listdir(volume) == ["data.kept.1"]


def test_old_data_stays_if_its_log_is_gone(volume: Path) -> None:
    for file in volume.glob("behind/pg_wal/0*"):
        file.unlink()
    assert "cannot be compared" in ask(volume, "aside.sort_out([V / 'behind'], wal.read_to_end(V / 'ahead'))")
    assert (volume / "data.kept.1/PG_VERSION").exists()
