"""What differs from run to run in the output of commands, and is therefore masked in the records of tests/upgrade.

Most IDs, times and ages need no mask: they are part of the stored data, and the hosts' clock is the same in each run.
"""
import functools
import json
import re

from stores import BUILD

CELL = "\0"  # stands between the cells of a table while it is masked
GAP = f"[{CELL}\t]+"
TODAY = r"2026-06-04[ T]\d\d:\d\d(:\d\d)?"  # the day on which the data is opened
NOW = r"1780(59|60)\d{4}"  # the same, in seconds
JOURNAL_TIME = r"[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d"
SIZE = r"[\d.]+[BKMGT]"
NO_DATA = "empty|no-fleet|no-store"  # the records of the cluster that each run creates


def member(names: str, value: str = r"-?[\d.]+(e-?\d+)?", shown: str = "<number>") -> tuple[str, str]:
    """A value of another type is not masked, and so is a difference."""
    return rf'("(?:{names})": ?){value}', rf'\1"{shown}"'


# Each has a pattern that must match in "RECORD: COMMAND", then what is replaced, and by what.
MASKS = [
    # The machine on which the tests run.
    ("", rf"(?<={CELL})\d+\.\d\d{CELL}{SIZE}(?={CELL}|$)", f"<load>{CELL}<free>"),
    (" (status|machine)", *member("load|cpus|free|size")),
    (" (status|machine)", *member("path", r'"/var/lib/[\w/]+"', "<fullest disk>")),
    (" info$", rf"^(NCPU|MemTotal|CgroupDriver|CgroupVersion|DefaultRuntime|KernelVersion|OperatingSystem|Architecture)({CELL}).+", r"\1\2<of the machine>"),
    (" version$", rf"^( (?:OS/Arch|Kernel):{CELL}).+", r"\1<of the machine>"),
    (" inspect", *member("CgroupnsMode|Runtime", r'"\w+"', "<of the machine>")),
    (" volume inspect", *member("CreatedAt", r'"[\d-]+T[\d:.]+Z"', "<time>")),
    # What units use.
    (" status", r"uses: .*\d\.\d s of CPU.*", "uses: <memory, CPU and tasks>"),
    (" (status|top)", *member("cpuUsec|cpuPercent|memory|tasks", r"([\d.]+(e-?\d+)?|null)")),
    (" top", rf"({GAP})(?:\d+\.\d|-)({GAP})(?:{SIZE}|-)({GAP})(?:\d+|-)$", r"\1<cpu>\2<size>\3<tasks>"),
    # Logs. systemd's own lines differ between its versions, and race with those of the unit.
    (" (status|journal|logs)", r'^(.*(: |\d |"text":")|)(Start(ed|ing) |Failed to start |(?=broken\.service: [MF]))[\w@-]+\.service.*\n', ""),
    (" (status|journal|logs)", JOURNAL_TIME, "<month day time>"),
    (" (journal|logs)", r"^[\d-]{10}T[\d:]{8}\+0000", "<ISO time>"),
    (" (journal|logs)", r"\.service\[\d+\]", ".service[<pid>]"),
    (" (journal|logs)", *member("time|pid")),
    # Events since the boot come in any order. Only the summary and the new cluster show some, and they have waited for these.
    ("^events: ", rf'^({TODAY}.*|.*"time":{NOW},.*)\n', ""),
    ("", rf'("id": ?)"\d+-\d+-[0-9a-f]+"(,\s*"time": ?){NOW}', r'\1"<id>"\2"<now>"'),
    ("", TODAY, "<now>"),
    # Ages, and what goes on while the cluster runs.
    ("", *member("ageSec")),
    (" app ps", *member("since")),
    (" app ps", rf"(running{CELL})[^{CELL}]+", r"\1<age>"),
    (" ps", rf"(?<={CELL})Up [^{CELL}]+", "Up <age>"),
    (" notify list", r"(2026-06-01 \d\d:\d\d|<now>) UTC", "<time> UTC"),
    (" notify list", *member("delivered")),
    (" notify list", r'^h[12](?= sends)|(?<="sender":")h[12]', "<machine>"),
    (" (store|etcdctl)", r"(?<=at index )\d+|(?<=^Index: )\d+|(?<=\) \[)\d+(?=\])", "<index>"),
    ("^no-store: ", r"(?<=the store: http://127\.0\.0\.1:)(2379|4001)", "<either port>"),
    # A member's ID has no leading zeros, so its length varies.
    (f"^({NO_DATA}): .*(member|health)", r'(^|^member |"id":")[1-9a-f][0-9a-f]{0,15}\b', r"\1<member>"),
    (f"^({NO_DATA}): ", r'(?<=")[0-9a-f]{8}(?=")', "<cluster>"),
]


@functools.cache
def version() -> re.Pattern[str]:
    """Release 0.3.0 calls itself 0.2.0."""
    own = json.loads((BUILD / "meson-info/intro-projectinfo.json").read_text())["version"]
    return re.compile(rf"(?<![\d.])(0\.2\.0|{re.escape(own)})(?!\d)(\+\w+)?")


def replace(where: str, text: str) -> str:
    text = version().sub(lambda found: "<version>+<commit>" if found[2] else "<version>", text)
    text = re.sub(r"\(commit \w+\)", "(commit <commit>)", text)
    for place, pattern, shown in MASKS:
        if re.search(place, where):
            text = re.sub(pattern, shown, text, flags=re.M)
    return text


def cell_starts(line: str) -> list[int]:
    """A cell begins after two blanks or more. An indent is no cell of its own."""
    return [0, *(found.end() for found in re.finditer(r"\S {2,}(?=\S)", line))]


def mask_table(where: str, lines: list[str], starts: list[int]) -> str:
    """The columns get the width of their masked cells, and keep the gaps that they had. So a change of the alignment still shows."""
    rows = [[line[start:end].rstrip(" ") for start, end in zip(starts, starts[1:])] + [line[starts[-1]:]] for line in lines]
    before = "".join(CELL.join(row) + "\n" for row in rows)
    after = replace(where, before)
    if after == before:
        return "".join(line + "\n" for line in lines)
    gaps = [end - start - max(len(row[at]) for row in rows) for at, (start, end) in enumerate(zip(starts, starts[1:]))]
    rows = [line.split(CELL) for line in after.splitlines()]
    widths = [max((len(row[at]) for row in rows), default=0) + gap for at, gap in enumerate(gaps)]
    return "".join("".join(cell.ljust(width) for cell, width in zip(row, widths)) + row[-1] + "\n" for row in rows)


def mask(record: str, command: str, text: str) -> str:
    """A table is a run of lines whose cells begin where those of its first line do. In a log, two blanks only pad a date."""
    where = f"{record}: {command}"
    *lines, rest = re.sub(JOURNAL_TIME, lambda found: found[0].replace("  ", " 0"), text).split("\n")
    masked = plain = ""
    while lines:
        starts, count = cell_starts(lines[0]), 1
        if len(starts) == 1:
            plain += lines.pop(0) + "\n"
            continue
        while count < len(lines) and {0} < set(cell_starts(lines[count])) <= set(starts):
            count += 1
        masked += replace(where, plain) + mask_table(where, lines[:count], starts)
        lines, plain = lines[count:], ""
    return masked + replace(where, plain + rest)
