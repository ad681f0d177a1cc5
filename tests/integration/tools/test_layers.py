"""tools/check-layers holds the top folders of src to their order, and the build and the manual show the same order."""
import re
import runpy
from itertools import groupby
from pathlib import Path

import pytest
from stores import ROOT

LAYERS = runpy.run_path(str(ROOT / "tools/check-layers"))


@pytest.mark.parametrize("file, header, complaint", [
    ("fleet/agent/a.c", "app/model/names.h", "is in a higher top folder"),
    ("fleet/main.c", "app/model/names.h", "is in a higher top folder"),
    ("new/main.c", "base/str.h", "is in none of the top folders"),
    ("app/model/a.c", "fleet/unit/unit.h", None),
])
def test_includes_point_only_downwards(tmp_path: Path, file: str, header: str, complaint: str | None) -> None:
    path = tmp_path / "src" / file
    path.parent.mkdir(parents=True)
    path.write_text(f'#include "{header}"\n')
    said = "\n".join(problem for problem in LAYERS["check"](tmp_path) if problem.startswith("src/"))
    assert complaint in said if complaint else not said


def test_the_build_and_the_manual_have_the_same_order() -> None:
    built = re.findall(r"^subdir\('(\w+)", (ROOT / "src/meson.build").read_text(), re.M)
    assert [top for top, _ in groupby(built)] == LAYERS["TOP_FOLDERS"]
    table = (ROOT / "docs/ARCHITECTURE.md").read_text().partition("| top folder |")[2].partition("\n\n")[0]
    assert re.findall(r"^\| `(\w+)`", table, re.M)[::-1] == LAYERS["TOP_FOLDERS"]
