"""Keeps Debian roots for the tests below $FAERING_KEPT (default: kept/ in the build folder). Remove that folder to get newer packages."""
import hashlib
import os
from pathlib import Path

from hostimage.kept import keep
from hostimage.roots import Root, make_root
from stores import BUILD

KEPT = Path(os.environ.get("FAERING_KEPT", BUILD / "kept")).resolve()


def debian_root(release: str, packages: list[str], prepare: str = "true") -> Root:
    """As make_root(). Later runs get the same files, so change only a copy."""
    recipe = "\n".join([release, *sorted(set(packages)), prepare])
    folder = KEPT / f"{release}-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"
    return Root(keep(folder, recipe, lambda new: make_root(new / "root", release, packages, prepare)) / "root")
