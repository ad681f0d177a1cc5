"""What all parts need: the lists in image/, running a program, and ending with a message."""
import hashlib
import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RELEASE_OPTIONS = ("-Doptimization=2", "-Ddebug=false")  # of meson, for the host image and ./check; the Debian packages also have -O2
IMAGE = ROOT / "image"
MIB = 1 << 20
DEBIAN_RELEASES = {"bookworm": "12", "trixie": "13"}  # those that Faering runs on


class Failure(Exception):
    """Its text is for the person who ran the tool."""


def absolute(text: str) -> Path:
    return Path(text).resolve()


def read_rows(path: Path) -> list[list[str]]:
    """The words of each line that is neither empty nor a comment."""
    return [line.split() for line in path.read_text(encoding="utf-8").splitlines() if line.strip() and not line.startswith("#")]


def run(*command: str | Path, env: dict[str, str] | None = None, cwd: Path | None = None, text: str = "") -> str:
    """What the command prints. `env` is added to the environment; `text` is its input."""
    done = subprocess.run(command, env={**os.environ, "LC_ALL": "C.UTF-8", **(env or {})}, cwd=cwd, input=text, capture_output=True,
                          encoding="utf-8", errors="replace", check=False)
    if done.returncode:
        raise Failure(f"{shlex.join(map(str, command))[:600]} ended with {done.returncode}:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def git(root: Path, *arguments: str) -> str:
    # With sudo the clone is somebody else's, and its index must stay theirs.
    return run("git", "-c", f"safe.directory={root}", "--no-optional-locks", *arguments, cwd=root)


def uncommitted(root: Path) -> str:
    """A line for each file that differs from the last commit."""
    return git(root, "status", "--short", "--untracked-files=normal")


def version_of(root: Path) -> str:
    return (root / "debian/changelog").read_text(encoding="utf-8").split()[1].strip("()")


def put(path: Path, data: str | bytes, mode: int = 0o644) -> None:
    """Makes a new file, so that nothing is written through a link."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    path.write_bytes(data.encode() if isinstance(data, str) else data)
    path.chmod(mode)


def link(path: Path, target: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.unlink(missing_ok=True)
    path.symlink_to(target)


def regular_files(folder: Path) -> list[Path]:
    return sorted(path for path in folder.rglob("*") if not path.is_symlink() and path.is_file())


def checksums(folder: Path, files: Iterable[Path]) -> list[str]:
    """The lines that `sha256sum --check` reads in `folder`."""
    lines = []
    for path in sorted(files):
        with path.open("rb") as file:
            lines.append(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  {path.relative_to(folder)}\n")
    return lines


def run_tool(main: Callable[[], None]) -> None:
    """A signal becomes KeyboardInterrupt, so that temporary files and machines are removed."""
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    os.umask(0o022)
    try:
        main()
    except (Failure, OSError) as error:
        sys.exit(f"{Path(sys.argv[0]).name}: {error}")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
