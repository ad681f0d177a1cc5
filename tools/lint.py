#!/usr/bin/env python3
"""Lints the files that are newer than commit 8773d4b: tools/lint.py [--deep] [BUILD]

C: clang-format and clang-tidy (settings: .clang-format, .clang-tidy), for which BUILD, a configured build folder, says how
files are compiled. Python: pylint, and mypy for all but the tests. Shell: shellcheck's warnings and errors. The dashboard's
JavaScript: ESLint and tsc, with the settings in its folder. The versions that are called, and the messages that count, are the same on
Debian 12 and 13. Files that clang-tidy has passed are noted in ~/.cache/faering/lint, so that a fresh clone does not wait for them again.
The static analyzer takes most of the time, so it follows fewer paths through a long function than it can. With --deep it has its own limit.

tools/lint-exempt lists the older files by their paths of today. After moving one, `tools/lint.py --moved` writes the list anew
from git's history, which only renames and removals since that commit can change.
"""
import functools
import hashlib
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
EXEMPT = ROOT / "tools/lint-exempt"
BASE = "8773d4b"
EXEMPT_MOST = 1138  # never to be raised
FOLDERS = ("src", "tests", "tools", "data")
SHELL_FOLDERS = (*FOLDERS, ".ci", ".github", "debian", "image")
DASHBOARD = "data/dashboard"
INPUTS = ("tests/cloud-config/", "tests/fuzz/corpus/")  # scripts that are test data
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "faering/lint"
FORMAT, TIDY = "clang-format-19", "clang-tidy-19"
SHALLOW = [f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", "max-nodes=20000")]  # its own limit is 225,000
# By name: what "all" means differs between pylint 2.16 (Debian 12) and 3.3 (Debian 13).
PYLINT = ("syntax-error,undefined-variable,used-before-assignment,no-member,no-value-for-parameter,too-many-function-args,"
          "unexpected-keyword-arg,not-callable,return-outside-function,function-redefined,bad-format-string,unreachable,"
          "unused-import,unused-variable,unused-argument,dangerous-default-value,bare-except,"
          "pointless-statement,f-string-without-interpolation,line-too-long,trailing-whitespace,missing-final-newline,"
          "subprocess-run-check,cell-var-from-loop,lost-exception")
OWN_INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.M)


def is_python(path: Path) -> bool:
    if path.suffix:
        return path.suffix == ".py"
    with path.open("rb") as file:
        return re.match(rb"#!.*python", file.readline(100)) is not None


def find_sources() -> list[Path]:
    """All files in C and Python, relative to the project."""
    found = [path for folder in FOLDERS for path in sorted((ROOT / folder).rglob("*")) if path.is_file()]
    return [path.relative_to(ROOT) for path in found
            if "__pycache__" not in path.parts and (path.suffix in (".c", ".h") or is_python(path))]


def is_shell(path: Path) -> bool:
    with path.open("rb") as file:
        return path.suffix == ".sh" or re.match(rb"#!.*[/ ](ba|da)?sh\b", file.readline(100)) is not None


def find_scripts() -> list[str]:
    """All shell scripts, relative to the project."""
    found = [*ROOT.iterdir(), *(path for folder in SHELL_FOLDERS for path in (ROOT / folder).rglob("*"))]
    names = [str(path.relative_to(ROOT)) for path in found if path.is_file() and not path.is_symlink() and is_shell(path)]
    return sorted(name for name in names if not name.startswith(INPUTS))


def git(*arguments: str) -> list[str]:
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=True).stdout.splitlines()


def write_exempt() -> None:
    """Follows the files of BASE through each commit since."""
    names = set(git("ls-tree", "-r", "--name-only", BASE))
    for line in git("log", "--reverse", "--topo-order", "--format=", "--name-status", "-M30%", "-l0", f"{BASE}..HEAD"):
        change, *paths = line.split("\t") if line else [""]
        if paths and paths[0] in names and change[0] in "DR":
            names.remove(paths[0])
            names.update(paths[1:])
    there = {str(path) for path in find_sources()}
    EXEMPT.write_text("".join(f"{name}\n" for name in sorted(names & there)), encoding="utf-8")


def with_headers(path: Path, seen: dict[Path, bytes]) -> None:
    """The text of a file and of all of our headers that it includes."""
    if path in seen or not path.is_file():
        return
    seen[path] = path.read_bytes()
    for name in OWN_INCLUDE.findall(seen[path].decode(errors="replace")):
        with_headers(ROOT / "src" / name, seen)
        with_headers((path.parent / name).resolve(), seen)


@functools.cache
def describe_tools() -> bytes:
    """What else decides clang-tidy's verdict: its version, the libraries' headers, and the compiler's options."""
    packages = subprocess.run(["dpkg-query", "--show", TIDY, "lib*-dev"], capture_output=True, check=True).stdout
    return packages + (ROOT / "meson.build").read_bytes()


def tidy(path: Path, build: Path, new: set[Path], depth: list[str]) -> str:
    """What clang-tidy has to say. It takes seconds a file, so one that passed is not looked at again until it changes."""
    seen: dict[Path, bytes] = {ROOT / ".clang-tidy": (ROOT / ".clang-tidy").read_bytes()}
    with_headers(ROOT / path, seen)
    names = sorted(str(one.relative_to(ROOT)) for one in seen if one.suffix == ".h" and one.relative_to(ROOT) in new)
    headers = "|".join(f"/{re.escape(name)}$" for name in names) or "^$"
    passed = CACHE / hashlib.sha256(b"\0".join([describe_tools(), bytes(path), headers.encode(), *map(str.encode, depth), *seen.values()])).hexdigest()
    if passed.exists():
        return ""
    done = subprocess.run([TIDY, "-p", str(build), "--quiet", f"--header-filter={headers}", str(path), *depth,
                           "--extra-arg=-Wno-unknown-warning-option"],  # the build may be gcc's
                          cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        return done.stdout or done.stderr
    passed.parent.mkdir(parents=True, exist_ok=True)
    passed.touch()
    return ""


def can_compile(path: Path, build: Path) -> bool:
    """Of the files for the two HTTP libraries, a build has one. The other library's header may be missing."""
    if not path.match("src/net/http-library-*.c") or str(path) in (build / "compile_commands.json").read_text(encoding="utf-8"):
        return True
    print(f"clang-tidy leaves out {path}: this release of Debian builds with the other HTTP library")
    return False


def run(*command: str) -> str:
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr if done.returncode else ""


def lint(files: list[Path], scripts: list[str], build: Path, depth: list[str]) -> list[str]:
    c_files = [path for path in files if path.suffix in (".c", ".h")]
    python = [str(path) for path in files if path not in c_files]
    typed = [path for path in python if not path.startswith("tests/")]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        jobs = [pool.submit(tidy, path, build, set(c_files), depth) for path in c_files if path.suffix == ".c" and can_compile(path, build)]
        if c_files:
            jobs.append(pool.submit(run, FORMAT, "--dry-run", "--Werror", *map(str, c_files)))
        jobs.append(pool.submit(run, "shellcheck", "--severity=warning", *scripts))
        jobs.append(pool.submit(run, "/usr/bin/tsc", "--project", DASHBOARD))
        # A Node.js that is not Debian's does not look for Debian's modules by itself.
        jobs.append(pool.submit(run, "env", "NODE_PATH=/usr/share/nodejs", "/usr/bin/eslint", "--format=unix", DASHBOARD))
        # In one call, pylint would take a script such as tests/bench/fleet for the folder tests/integration/fleet, and would not check it.
        for group in filter(None, ([path for path in python if path.endswith(".py")], [path for path in python if not path.endswith(".py")])):
            jobs.append(pool.submit(run, "/usr/bin/pylint", "--rcfile=/dev/null", "--disable=all", f"--enable={PYLINT}", "--score=n",
                                    "--max-line-length=160", "--persistent=n", *group))
        if typed:
            jobs.append(pool.submit(run, "/usr/bin/mypy", "--config-file=", "--cache-dir=/dev/null", "--disallow-untyped-defs",
                                    "--follow-imports=silent", "--ignore-missing-imports", "--scripts-are-modules",
                                    "--no-error-summary", *typed))
        return [text for job in jobs if (text := job.result().strip())]


def main() -> int:
    if sys.argv[1:] == ["--moved"]:
        write_exempt()
        return 0
    exempt = set(EXEMPT.read_text(encoding="utf-8").splitlines())
    if len(exempt) > EXEMPT_MOST:
        print(f"tools/lint-exempt has {len(exempt)} files: new ones are not exempt, and the older ones were {EXEMPT_MOST}")
        return 1
    files = [path for path in find_sources() if str(path) not in exempt]
    scripts = find_scripts()
    folders = [word for word in sys.argv[1:] if word != "--deep"]
    said = lint(files, scripts, Path(folders[0] if folders else "build").resolve(), [] if "--deep" in sys.argv else SHALLOW)
    for text in said:
        print(text)
    if said:
        print("New files must pass. Layout: clang-format-19 -i FILE. A file that is only new in its place: tools/lint.py --moved")
    else:
        print(f"lint: {len(files)} new files, {len(scripts)} shell scripts and the dashboard pass")
    return 1 if said else 0


if __name__ == "__main__":
    sys.exit(main())
