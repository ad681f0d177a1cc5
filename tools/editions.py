#!/usr/bin/env python3
"""Gives each shipped project whose files have changed the next edition: tools/editions.py [--check] [FOLDER]

FOLDER is data/examples, unless it is given. There, NAME.edition has the number and a digest of the folder NAME. A cluster takes only an
edition with a higher number for a newer one. With --check nothing is written, and the exit code is 1 if a number is due.
"""
import hashlib
import stat
import sys
from pathlib import Path

EXAMPLES = Path(__file__).resolve().parents[1] / "data/examples"


def digest(project: Path) -> str:
    """Covers what src/app/deploy/installed.c reads."""
    whole = hashlib.sha256()
    for path in sorted(project.rglob("*")):
        name = path.relative_to(project)
        if path.is_dir() or any(part.startswith(".") or part == "__pycache__" for part in name.parts):
            continue
        is_program = bool(path.stat().st_mode & stat.S_IXUSR)
        whole.update(f"{name}\0{is_program}\0{hashlib.sha256(path.read_bytes()).hexdigest()}\n".encode())
    return whole.hexdigest()


def main(arguments: list[str]) -> int:
    checks = "--check" in arguments
    folders = [word for word in arguments if word != "--check"]
    folder = Path(folders[0]) if folders else EXAMPLES
    if len(folders) > 1 or not folder.is_dir():
        print(__doc__, file=sys.stderr)
        return 2
    code = 0
    for project in sorted(path.parent for path in folder.glob("*/compose.yaml")):
        record, present = folder / f"{project.name}.edition", digest(project)
        number, noted = record.read_text().split() if record.exists() else ("0", "")
        if noted == present:
            continue
        if checks:
            print(f"{project} has changed since edition {number}. Run tools/editions.py, and commit {record.name}.", file=sys.stderr)
            code = 1
        else:
            record.write_text(f"{int(number) + 1} {present}\n")
            print(f"{project.name} has edition {int(number) + 1} now.")
    return code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
