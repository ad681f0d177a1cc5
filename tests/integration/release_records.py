"""Records of what commands print: how they are written and read, what is masked in them, and how a later build is compared with them.

A record is a text file of entries. Each entry has one or more commands, which have all printed the same:

    $ faering app ps nothing
    what was on standard output
    [stderr]
    what was on standard error
    [exit 1]
"""
import difflib
import json
import re
import shlex
from pathlib import Path
from typing import NamedTuple

from hosts import Host
from release_masks import mask

NO_NEWLINE = "[no newline]\n"
ANY_TEXT = "<any text>\n"
OLD_NAMES = ("etcdctl", "fleetctl", "docker")
# One process starts all commands of a record, because entering a host costs more than most of them do.
DRIVER = """
import concurrent.futures, json, subprocess, sys
def run(words):
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, cwd="/root/work", start_new_session=True)
    return done.stdout.decode(), done.stderr.decode(), done.returncode
with concurrent.futures.ThreadPoolExecutor(int(sys.argv[1])) as pool:
    json.dump(list(pool.map(run, json.load(sys.stdin))), sys.stdout)
"""
HANGS_SECONDS = 500
NO_CLUSTER = 'This machine belongs to no cluster: .* "faering context add" manages one from here'
NO_FLEET = "Is faering-fleet running? --endpoint selects another address"  # which 0.3.0 also asked without a cluster
# A plan spells times out, because "5M" means months. These are today's words, and those of 0.3.0.
SPELLED_OUT = ("copied every 30 days, and copies are kept for 7 days.", "copied every 30d, and copies are kept for 7d.")
# The lines that 0.3.0 did not print.
ADDED_LINES = [
    r"^Endpoint=vip\n",
    r"^[\w, -]+ will have a gap: .*\n",
    r"^The cluster would have no majority: .*\n",
    r"^\nWith a third machine that is not a worker, .*\n",
    rf"^{NO_CLUSTER}\.\n",
    r"^(APPLICATION +IF LOST .*\n)?shop +h1 +until the machine is back +up to .*\n\n",
    r"^Application shop\. Outage: .*\n",
]


class Result(NamedTuple):
    stdout: str
    stderr: str
    code: int

    def __str__(self) -> str:
        out, err = (text if text.endswith("\n") or not text else f"{text}\n{NO_NEWLINE}" for text in (self.stdout, self.stderr))
        return out + (f"[stderr]\n{err}" if err else "") + f"[exit {self.code}]\n"


Record = dict[str, Result]


def run(host: Host, name: str, commands: list[str], at_once: int) -> Record:
    """What the commands of the record `name` print in /root/work, with the masks applied."""
    host.path("/root/work").mkdir(exist_ok=True)
    done = host.run("python3", "-S", "-c", DRIVER, str(at_once), input=json.dumps([shlex.split(one) for one in commands]), timeout=HANGS_SECONDS)
    assert done.returncode == 0, done.stderr
    return {command: masked(name, command, Result(*result)) for command, result in zip(commands, json.loads(done.stdout))}


def masked(name: str, command: str, result: Result) -> Result:
    """Help and messages about usage may change their words. Only those of the old names may not."""
    if name.startswith("usage") and command.split()[0] not in OLD_NAMES:
        return Result(ANY_TEXT if result.stdout or result.stderr else "", "", result.code)
    return Result(mask(name, command, result.stdout), mask(name, command, result.stderr), result.code)


def write(path: Path, record: Record) -> None:
    entries: dict[Result, str] = {}
    for command, result in record.items():
        entries[result] = entries.get(result, "") + f"$ {command}\n"
    path.write_text("\n".join(f"{commands}{result}" for result, commands in entries.items()), encoding="utf-8")
    assert read(path) == record, f"{path} cannot be read back"


def read(path: Path) -> Record:
    record: Record = {}
    for commands, text, code in re.findall(r"^((?:\$ [^\n]*\n)+)(.*?)^\[exit (-?\d+)\]$", path.read_text(encoding="utf-8"), re.M | re.S):
        out, _, err = text.replace(f"\n{NO_NEWLINE}", "").partition("[stderr]\n")
        record |= {line.removeprefix("$ "): Result(out, err, int(code)) for line in commands.splitlines()}
    return record


def keeps(old: object, new: object) -> bool:
    """Objects of JSON may gain members. Nothing else may change, not even a type."""
    if isinstance(old, dict) and isinstance(new, dict):
        return all(name in new and keeps(value, new[name]) for name, value in old.items())
    if isinstance(old, list) and isinstance(new, list):
        return len(old) == len(new) and all(map(keeps, old, new))
    return type(old) is type(new) and old == new


def parse(text: str) -> tuple[list[object], str]:
    """The values in a text of JSON, and how it lays them out: one on each line, or else the indent of its second line."""
    try:
        return [json.loads(line) for line in text.splitlines()], "lines"
    except ValueError:
        return [json.loads(text)], re.findall(r"\n(\s*)", text)[0]


def is_kept(old: Result, new: Result) -> bool:
    new = new._replace(stdout=new.stdout.replace(*SPELLED_OUT))
    new = new._replace(stdout=re.sub("|".join(ADDED_LINES), "", new.stdout, flags=re.M), stderr=re.sub(NO_CLUSTER, NO_FLEET, new.stderr))
    if old == new or (old.stderr, old.code) != (new.stderr, new.code) or old.stdout[-1:] != new.stdout[-1:]:
        return old == new
    try:
        return keeps(list(parse(old.stdout)), list(parse(new.stdout)))
    except ValueError:
        return False


def differences(old: Record, new: Record) -> str:
    """A diff for each command that no longer does what was recorded; empty if all do."""
    return "\n".join(f"$ {command}\n" + "".join(difflib.unified_diff(str(result).splitlines(True), str(new[command]).splitlines(True), "recorded", "now"))
                     for command, result in old.items() if not is_kept(result, new[command]))
