"""The manual as Debian's mkdocs builds it. Debian 12's does not check the anchors of links, and makes some of them differently from GitHub."""
import json
import re
import shutil
from pathlib import Path

import pytest
from hostimage.common import ROOT, Failure, run


def test_each_link_has_its_target_each_table_is_one_and_search_knows_the_reference(tmp_path: Path) -> None:
    run("/usr/bin/mkdocs", "build", "--no-directory-urls", "--site-dir", tmp_path, cwd=ROOT)
    pages = {path: path.read_text() for path in tmp_path.rglob("*.html") if path.name != "404.html"}
    links = {((path.parent / (name or path.name)).resolve(), anchor) for path, text in pages.items()
             for name, anchor in re.findall(r'<a [^>]*href="([^":#]*)#?([^":]*)"', text)}
    assert [(target, anchor) for target, anchor in links if not target.exists() or (anchor and f'id="{anchor}"' not in pages[target])] == []
    assert [path.name for path, text in pages.items() if "|---" in text] == []
    index = json.loads((tmp_path / "search/search_index.json").read_text())
    assert "commands/deploy.html#faering-deploy" in [entry["location"] for entry in index["docs"] if "--copy-every" in entry["text"]]


def test_a_link_to_a_missing_page_fails_the_build(tmp_path: Path) -> None:
    shutil.copy(ROOT / "mkdocs.yml", tmp_path)
    shutil.copytree(ROOT / "docs", tmp_path / "docs")
    (tmp_path / "docs/index.md").write_text("[gone](gone.md)\n")
    with pytest.raises(Failure, match="gone.md"):
        run("/usr/bin/mkdocs", "build", cwd=tmp_path)
