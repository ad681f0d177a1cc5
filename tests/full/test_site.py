"""The manual as Debian's mkdocs builds it. Debian 12's does not check the anchors of links, and makes some of them differently from GitHub."""
import re
import shutil
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from browsers import Browser
from hostimage.common import ROOT, Failure, run


@pytest.fixture(name="site")
def built_site(tmp_path: Path) -> Path:
    run("/usr/bin/mkdocs", "build", "--no-directory-urls", "--site-dir", tmp_path, cwd=ROOT)
    return tmp_path


def test_each_link_and_script_has_its_target_and_each_table_is_one(site: Path) -> None:
    pages = {path: path.read_text() for path in site.rglob("*.html") if path.name != "404.html"}
    links = {((path.parent / (name or path.name)).resolve(), anchor) for path, text in pages.items()
             for name, anchor in re.findall(r'<\w+ [^>]*(?:href|src)="([^":#]*)#?([^":]*)"', text)}
    assert [(target, anchor) for target, anchor in links if not target.exists() or (anchor and f'id="{anchor}"' not in pages[target])] == []
    assert [path.name for path, text in pages.items() if "|---" in text] == []


def test_a_search_finds_the_how_to_and_the_reference(site: Path) -> None:
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=site)) as server, Browser() as browser:
        threading.Thread(target=server.serve_forever).start()
        try:
            browser.open(f"http://127.0.0.1:{server.server_port}/index.html?q=rewind")
            for target in ("recovery.html#rewind", "volume.html#faering-volume-rewind"):
                browser.wait(f"document.getElementById('mkdocs-search-results').innerHTML.includes('{target}')")
        finally:
            server.shutdown()


def test_a_link_to_a_missing_page_fails_the_build(tmp_path: Path) -> None:
    shutil.copy(ROOT / "mkdocs.yml", tmp_path)
    shutil.copytree(ROOT / "docs", tmp_path / "docs")
    (tmp_path / "docs/index.md").write_text("[gone](gone.md)\n")
    with pytest.raises(Failure, match="gone.md"):
        run("/usr/bin/mkdocs", "build", cwd=tmp_path)
