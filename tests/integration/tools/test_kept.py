"""Folders that are made once and kept (tools/hostimage/kept.py), such as that of tools/stock-programs."""
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from stores import ROOT

sys.path.append(str(ROOT / "tools"))

from hostimage.kept import keep


def fill(folder: Path) -> None:
    (folder / "file").write_text("made")


def break_off(folder: Path) -> None:
    (folder / "half").touch()
    raise KeyboardInterrupt


def test_of_several_callers_one_makes_it_and_all_get_it(tmp_path: Path):
    together, made = threading.Barrier(4), []

    def call(_: int) -> str:
        together.wait()
        return (keep(tmp_path / "kept", "recipe", lambda folder: made.append(fill(folder))) / "file").read_text()

    with ThreadPoolExecutor(4) as pool:
        assert list(pool.map(call, range(4))) == ["made"] * 4 and len(made) == 1


def test_it_is_made_again_for_another_recipe_or_a_missing_file_and_never_by_half(tmp_path: Path):
    folder = keep(tmp_path / "kept", "first", fill)
    keep(folder, "first", break_off, files=["file"])
    with pytest.raises(KeyboardInterrupt):
        keep(folder, "second", break_off)
    assert not list(tmp_path.rglob("half")) and (folder / "file").exists()
    (folder / "file").unlink()
    assert (keep(folder, "first", fill, files=["file"]) / "file").exists()


def test_a_folder_with_other_files_is_left_alone(tmp_path: Path):
    (tmp_path / "mine").mkdir()
    (tmp_path / "mine/work").touch()
    with pytest.raises(FileExistsError):
        keep(tmp_path / "mine", "recipe", fill)
    assert [path.name for path in (tmp_path / "mine").iterdir()] == ["work"]
