"""What a prune spares when it cannot tell which versions are kept. test_deploy.py prunes in a cluster that works."""
import json
import os
from pathlib import Path

import pytest
from engines import Engine
from stores import BUILD

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="containers need root")


@pytest.mark.parametrize("store", ["", "unix:///run/no-store.sock"])
def test_without_a_store_all_images_of_applications_stay(tmp_path: Path, store: str) -> None:
    with Engine(tmp_path, "--store", store) as engine:
        engine.json("POST", "/images/bb/tag?repo=faering.invalid/app:shop.1", status=201)
        done = engine.run("env", f"DOCKER_HOST=unix://{engine.socket}", str(BUILD / "src/cli/faering"), "containers", "image", "prune", "-af")
        assert done.returncode == 0 and "WARNING: all images of applications are spared" in done.stderr and "Deleted" not in done.stdout
        engine.json("DELETE", "/images/faering.invalid/app:shop.1")
        answer = engine.json("POST", "/images/prune?filters=" + json.dumps({"dangling": ["false"]}, separators=(",", ":")))
        assert answer["ImagesDeleted"] and "Warning" not in answer
