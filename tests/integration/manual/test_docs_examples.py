"""`faering deploy --print` reads each Compose file of the manual, and has no warning. Nothing is started here."""
import re
import subprocess
from pathlib import Path

import pytest
import yaml
from pages import MANUAL, Block, all_blocks
from stores import BUILD, ROOT

EXAMPLES = [(path.stem, block) for path in MANUAL for block in all_blocks(path.stem) if block.is_compose()]


def make_project(folder: Path, text: str) -> None:
    """With the files and variables that the example takes for granted."""
    (folder / "init").mkdir(parents=True)
    (folder / "init/tables.sql").touch()
    (folder / "Dockerfile").write_text("FROM busybox\n")
    for name in re.findall(r"file: ([\w./-]+)", text):
        (folder / name).write_text("NAME=value\n")
    variables = {"POSTGRES_PASSWORD"} | set(re.findall(r"(?:\$\{|environment: \[?)(?!FAERING_)([A-Z_]+)", text))
    (folder / ".env").write_text("".join(f"{name}=value\n" for name in variables))
    (folder / "compose.yaml").write_text(text)


@pytest.mark.parametrize("block", [pytest.param(block, id=f"{page}-{block.section}") for page, block in EXAMPLES])
def test_example(block: Block, tmp_path: Path) -> None:
    make_project(tmp_path / "shop", "\n".join(block.lines) + "\n")
    done = subprocess.run([BUILD / "src/cli/faering", "deploy", "--print"], cwd=tmp_path / "shop", capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    assert done.stderr == ""
    assert "[X-Fleet]" in done.stdout


def test_each_key_of_x_faering_has_an_example() -> None:
    files = [yaml.safe_load("\n".join(block.lines)) for _, block in EXAMPLES]
    shown = {key for file in files for part in (file, *file.get("services", {}).values()) for key in part.get("x-faering", {})}
    source = (ROOT / "src/app/draft/unit-settings.c").read_text()
    assert shown == set(re.findall(r'"(\w+)"', re.search(r"app_nearest_own_key.*?};", source, re.S)[0]))
