"""The manual as Debian's mkdocs builds it. Debian 12's does not check the anchors of links, and makes some of them differently from GitHub."""
import re
import shutil
import threading
from collections.abc import Iterator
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


@pytest.fixture(name="url")
def served_site(site: Path) -> Iterator[str]:
    with ThreadingHTTPServer(("127.0.0.1", 0), partial(SimpleHTTPRequestHandler, directory=site)) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def search(browser: Browser, url: str, words: str) -> list[str]:
    browser.open(f"{url}/index.html?q={words}")
    browser.wait("document.querySelectorAll('#mkdocs-search-results a').length")
    return [link.removeprefix(f"{url}/") for link in browser.evaluate("[...document.querySelectorAll('#mkdocs-search-results a')].map(link => link.href)")]


def test_a_search_finds_the_how_to_and_the_reference(url: str) -> None:
    with Browser() as browser:
        assert {"recovery.html#rewind", "commands/volume.html#faering-volume-rewind"} <= set(search(browser, url, "rewind"))


def test_the_usual_word_finds_its_page_among_the_first_three(url: str) -> None:
    pages = {"high availability": "high-availability", "floating IP": "entrance", "ingress": "entrance", "snapshot": "data",
             "quorum": "concepts", "node": "concepts"}
    with Browser() as browser:
        found = {words: search(browser, url, words)[:3] for words in pages}
    assert {words: links for words, links in found.items() if pages[words] not in [link.partition(".")[0] for link in links]} == {}, str(found)


def test_the_drawings_show(url: str) -> None:
    with Browser() as browser:
        for page in ("entrance", "data", "recovery"):
            browser.open(f"{url}/{page}.html")
            browser.wait("document.querySelector('img[src$=svg]')?.naturalWidth")


def test_a_link_to_a_missing_page_fails_the_build(tmp_path: Path) -> None:
    shutil.copy(ROOT / "mkdocs.yml", tmp_path)
    (tmp_path / "tools").symlink_to(ROOT / "tools")
    shutil.copytree(ROOT / "docs", tmp_path / "docs")
    (tmp_path / "docs/index.md").write_text("[gone](gone.md)\n")
    with pytest.raises(Failure, match="gone.md"):
        run("/usr/bin/mkdocs", "build", cwd=tmp_path)
