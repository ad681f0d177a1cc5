"""A hook of mkdocs that takes formats and decisions out of the site's search. There, "node" and "snapshot" mean parts of the store."""
import json
from collections.abc import Mapping
from pathlib import Path


def on_post_build(config: Mapping[str, str]) -> None:
    path = Path(config["site_dir"], "search/search_index.json")
    index = json.loads(path.read_text(encoding="utf-8"))
    index["docs"] = [entry for entry in index["docs"] if not entry["location"].startswith(("formats/", "decisions/"))]
    path.write_text(json.dumps(index), encoding="utf-8")
