"""Measures what a cluster at rest uses, and judges whether that levels off over a series of measurements.

The first third of a series is left out, because bounded things fill up in it, such as the kept versions and the store's history. A figure
grows if its lowest and its highest value in the last third both exceed those of the middle third. A leak lifts both, and a passing peak only
one. The excess must be more than the figure's allowance plus its median change between two measurements. That is because the store's log
fills and is cut in turn, and the measurements miss its turning points by up to one such change."""
import contextlib
import itertools
import json
import os
import re
import statistics
import subprocess
from collections import Counter
from pathlib import Path

from clusters import Cluster
from promises import STORE, store_keys

# By the first word of a figure's name. Over 1,000 deploys the thirds are 333 deploys apart. So one descriptor or key in 50 deploys counts
# as growth, and so do 4 KiB of memory or disk in each.
ALLOWANCES = {"memory": 1024, "disk": 1024, "descriptors": 3, "keys": 3, "processes": 3, "mounts": 3, "groups": 3, "links": 3, "rules": 3, "files": 30}
# These do not fill up within 1,000 deploys, so they are held to a limit in KiB instead. That of the events is the sum of their rooms in
# docs/status.md. A program in Go first collects its garbage when its heap has 4 MiB.
LIMITS = {"events": 1024, "memory of wireguard-go": 16384}
KEY_NOT_FOUND = 100
Figures = dict[str, int]


def of_processes(cluster: Cluster, name: str) -> Figures:
    """Memory is in KiB, without the pages of files, which the kernel takes and gives as it likes."""
    figures: Counter[str] = Counter()
    for process in cluster.processes(name):
        figures[f"processes on {name}"] += 1
        if process.program.startswith(("faering", "haproxy", "wireguard", "systemd")) and "journald" not in process.program:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it has just ended
                sizes = re.findall(r"(?m)^(?:RssAnon|VmSwap):\s+(\d+)", Path(f"/proc/{process.pid}/status").read_text(encoding="utf-8"))
                figures[f"memory of {process.program} on {name}"] += sum(map(int, sizes))
                figures[f"descriptors of {process.program} on {name}"] += len(os.listdir(f"/proc/{process.pid}/fd"))
    return figures


def of_folder(folder: Path, title: str) -> Figures:
    """In KiB. The journal of hosts is another file system, and journald bounds it."""
    def du(*options: str) -> int:
        return int(subprocess.run(["du", "-sx", *options, folder], capture_output=True, text=True, check=False).stdout.split()[0])

    return {f"disk in {title}": du("-k"), f"files in {title}": du("--inodes")}


def of_machine(cluster: Cluster, name: str) -> Figures:
    """The build cache is emptied first. It keeps 4,096 steps, which is more than these deploys have."""
    cluster.ask(name, "docker builder prune --force")
    inside = Path(f"/proc/{cluster.first_process(name)}")
    figures = {**of_processes(cluster, name),
               f"mounts on {name}": len((inside / "mountinfo").read_text().splitlines()),
               f"groups on {name}": sum(1 for top in cluster.groups(name) for _ in os.walk(top)),
               f"links on {name}": len(cluster.ask(name, "ip -o link").splitlines()),
               f"rules on {name}": len(cluster.ask(name, "nft list ruleset").splitlines())}
    for path in ("run", "var/lib/faering/store", "var/lib/faering/fleet", "var/lib/faering/containers"):
        figures |= of_folder(inside / "root" / path, f"/{path} on {name}")
    return figures


def nodes_in(cluster: Cluster, folder: str) -> list[dict]:
    """Those of a directory below fleet's prefix, which may be missing."""
    answer = json.loads(cluster.ask(cluster.names[0], f"curl -sS --unix-socket {STORE} http://store/v2/keys/_coreos.com/fleet/{folder}"))
    return [] if answer.get("errorCode") == KEY_NOT_FOUND else answer["node"].get("nodes", [])


def unused_unit_files(cluster: Cluster) -> int:
    """At least so many are in the store. Fleet deletes one after two minutes, so their number follows the rate of deploys."""
    keys = store_keys(cluster)
    return sum("/fleet/unit/" in key for key in keys) - sum("/fleet/job/" in key and key.endswith("/object") for key in keys)


def measure(cluster: Cluster) -> Figures:
    """Keys are counted by their third level, such as /_coreos.com/fleet/job. Unit files are left out, and events are counted by their size.
    A transfer that has ended expires after an hour, so only the others count."""
    keys = [key for key in store_keys(cluster) if not re.search("/events/|/fleet/(unit|transfer)/", key)]
    figures = dict(Counter(f"keys in {'/'.join(key.split('/')[:-1][:4])}/" for key in keys))
    figures["keys of transfers"] = sum("ttl" not in node for node in nodes_in(cluster, "transfer"))
    figures["events in the store"] = sum(len(os.path.basename(node["key"])) + len(node["value"]) for node in nodes_in(cluster, "events")) // 1024
    for name in cluster.names:
        figures |= of_machine(cluster, name)
    return figures


def thirds(series: list[Figures], figure: str) -> tuple[list[int], list[int]]:
    """The middle and the last one. A program that does not run uses nothing."""
    values, third = [one.get(figure, 0) for one in series], len(series) // 3
    assert third >= 2, "a third needs two measurements"
    return values[-2 * third:-third], values[-third:]


def grows(series: list[Figures], figure: str) -> bool:
    middle, last = thirds(series, figure)
    for beginning, limit in LIMITS.items():
        if figure.startswith(beginning):
            return max(last) > limit
    change = statistics.median(abs(after - before) for before, after in itertools.pairwise(middle + last))
    return min(min(last) - min(middle), max(last) - max(middle)) > ALLOWANCES[figure.split()[0]] + change


def report(series: list[Figures]) -> tuple[str, list[str]]:
    """A table of all figures, and the names of those that grow."""
    figures = sorted(set().union(*series))
    growing = [figure for figure in figures if grows(series, figure)]
    lines = [f"{'FIGURE':56}{'FIRST':>8}{'MIDDLE THIRD':>16}{'LAST THIRD':>16}"]
    for figure in figures:
        spans = "".join(f"{f'{min(values)}-{max(values)}':>16}" for values in thirds(series, figure))
        lines.append(f"{figure:56}{series[0].get(figure, 0):>8}{spans}{'  grows' if figure in growing else ''}")
    return "\n".join(lines), growing
