#!/usr/bin/env python3
"""Makes the manual pages and the completions of shells from what the programs say with --help: tools/manual.py OUT PROGRAM… [-- EMULATOR…]

The first program is `faering`, whose groups and commands are asked, too. So the tables in the code are the only source.
EMULATOR is the command that runs programs of another architecture.
"""
import functools
import re
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

ROW = re.compile(r"^ {2,6}(\S.*?)(?: {2,}(.*))?$")
ELSEWHERE = re.compile(r'^"faering (.+)" lists the (options for .+)\.$', re.M)
OLD_NAMES = {"store": "etcdctl", "fleet": "fleetctl", "containers": "docker", "boot": "coreos-cloudinit"}


@dataclass
class Help:
    """One --help text, by its parts."""

    usage: str = ""
    about: str = ""
    sections: dict[str, list[tuple[str, str]]] = field(default_factory=dict)
    elsewhere: tuple[str, str] | None = None  # the words that print further options, and how their headings begin there
    shared: list[tuple[str, str]] = field(default_factory=list)  # those options

    def rows(self, section: str) -> list[tuple[str, str]]:
        return self.sections.get(section, [])

    def options(self) -> list[tuple[str, str]]:
        """Those that this screen lists, under any heading."""
        return [row for heading, rows in self.sections.items() if "options" in heading.lower() for row in rows]


@dataclass
class Command:
    """A program or one of its commands, with those below it."""

    name: str
    help: Help
    below: list["Command"] = field(default_factory=list)
    connecting: Help | None = None  # only of `faering` itself: what "faering help connecting" says


def parse(text: str) -> Help:
    found = Help()
    if note := ELSEWHERE.search(text):
        found.elsewhere = (note[1], note[2])
    paragraphs = re.split(r"\n\n+", ELSEWHERE.sub("", text).strip())
    found.usage = paragraphs[0].removeprefix("Usage: ")
    for paragraph in paragraphs[1:]:
        lines = paragraph.splitlines()
        if lines[0].endswith(":") and len(lines) > 1 and lines[1].startswith(" "):
            heading, lines = lines[0][:-1], lines[1:]
        else:
            found.about += ("\n\n" if found.about else "") + " ".join(lines)
            continue
        rows = found.sections.setdefault(heading, [])
        for line in lines:
            row = ROW.match(line)
            if row and (row[2] is not None or not line.startswith("      ") or line.lstrip().startswith("-")):
                rows.append((row[1].rstrip(), row[2] or ""))
            elif rows:
                blank = "" if re.search(r"://\S+,$", rows[-1][1]) and "://" in line.split()[0] else " "  # a list of URLs was divided
                rows[-1] = (rows[-1][0], f"{rows[-1][1]}{blank}{line.strip()}".strip())
    return found


@functools.cache
def screen(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True, stdin=subprocess.DEVNULL).stdout


def ask(*command: str) -> Help:
    return parse(screen(*command, "--help"))


def collect(program: str, path: list[str], emulator: Sequence[str] = ()) -> Command:
    """The command at `path`, and all below it."""
    found = Command(" ".join(["faering", *path]), ask(*emulator, program, *path))
    if not path:
        found.connecting = parse(screen(*emulator, program, "help", "connecting"))
    if found.help.elsewhere:
        where, which = found.help.elsewhere
        sections = parse(screen(*emulator, program, *where.split())).sections
        found.help.shared = [row for heading, rows in sections.items() if heading.lower().startswith(which.lower()) for row in rows]
    names: list[list[str]] = []
    for heading, rows in found.help.sections.items():
        if heading == "Commands" or (not path and heading != "Options"):
            for row, _ in rows:
                words = [word for word in row.split() if re.fullmatch(r"[a-z][a-z-]*", word)]
                # "member add NAME": a command of two words
                names.append(words[:2] if path == ["store"] and len(words) > 1 else words[:1])
    for name in names:
        found.below.append(collect(program, [*path, *name], emulator))
    return found


# ---- manual pages ----

def escape(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("…", "...")
    return re.sub(r"^([.'])", r"\\&\1", text, flags=re.M)


def write_parts(help_text: Help, page: list[str], level: str) -> None:
    if help_text.about:
        page.append(escape(help_text.about))
    for heading, rows in help_text.sections.items():
        page.append(f'{level} "{escape(heading)}"')
        for row, text in rows:
            page += [".TP", f".B {escape(row)}", escape(text) or "\\&"]
    if help_text.elsewhere:
        where, which = help_text.elsewhere
        page += [".PP", escape(f"{'faering-store' if where.startswith('store') else 'faering'}(1) lists the {which}.")]


def write_page(folder: Path, name: str, section: int, command: Command) -> None:
    first = command.help.about.split("\n")[0].split(". ")[0].rstrip(".") or name
    page = [f'.TH "{name.upper()}" {section} "" "Faering" "Faering"', ".SH NAME", f"{name} \\- {escape(first)}", ".SH SYNOPSIS",
            escape(command.help.usage), ".SH DESCRIPTION"]
    write_parts(command.help, page, ".SH")
    if command.connecting:
        page.append(".SH Connecting")
        write_parts(command.connecting, page, ".SS")
    for below in command.below:
        if " " not in below.name.removeprefix("faering ") and below.below:
            page += [f'.SH "{escape(below.name)}"', f"See {below.name.replace(' ', '-')}(1)."]
            continue
        page += [f'.SH "{escape(below.help.usage.replace("[OPTIONS] ", ""))}"']
        write_parts(below.help, page, ".SS")
    (folder / f"{name}.{section}").write_text("\n".join(page) + "\n")


# ---- completions ----

def options_of(command: Command) -> list[str]:
    return sorted({word for row, _ in command.help.options() + command.help.shared for word in re.findall(r"--[a-z][a-z0-9-]*", row)} | {"--help"})


def table(command: Command, prefix: str = "") -> list[tuple[str, list[str]]]:
    """For each path of words, what may follow."""
    names = [below.name.removeprefix(command.name + " ").split() for below in command.below]
    rows = [(prefix, sorted({words[0] for words in names}) + options_of(command))]
    for first in sorted({words[0] for words in names if len(words) > 1}): # such as "member"
        rows.append((f"{prefix} {first}".strip(), sorted(words[1] for words in names if len(words) > 1 and words[0] == first)))
    for words, below in zip(names, command.below):
        rows += table(below, " ".join([prefix, *words]).strip())
    return rows


def write_completions(folder: Path, root: Command) -> None:
    fleet = next(group for group in root.below if group.name == "faering fleet")
    for name, command in (("faering", root), ("fleetctl", fleet)): # the others have completions of their own in other packages
        rows = table(command)
        cases = "\n".join(f'        "{path}") words="{" ".join(words)}" ;;' for path, words in rows)
        function = f"""_{name}_words() {{ # the words before the last: prints what may follow
    local path="" word
    for word in "$@"; do case $word in -*) ;; *) path="${{path:+$path }}$word" ;; esac; done
    while :; do
        local words=
        case $path in
{cases}
        esac
        [ -n "$words" ] || [ -z "$path" ] && break
        case $path in *" "*) path=${{path% *}} ;; *) path= ;; esac
    done
    printf '%s\\n' $words
}}
"""
        bash = function + f"""_{name}() {{
    local IFS=$' \\t\\n'
    COMPREPLY=($(compgen -W "$(_{name}_words "${{COMP_WORDS[@]:1:COMP_CWORD-1}}")" -- "${{COMP_WORDS[COMP_CWORD]}}"))
}}
complete -o default -F _{name} {name}
"""
        zsh = f"#compdef {name}\n" + function + f"""_{name}() {{
    local -a found
    found=(${{(f)"$(setopt shwordsplit; _{name}_words "${{words[@]:1:$((CURRENT - 2))}}")"}})
    compadd -a found || _files
}}
_{name} "$@"
"""
        fish = "".join(f"complete -c {name} -f -n '__fish_{name}_at \"{path}\"' -a '{' '.join(words)}'\n" for path, words in rows)
        fish = f"""function __fish_{name}_at
    set -l words (string match -v -- '-*' (commandline -opc))
    test "$words[2..-1]" = "$argv[1]"
end
""" + fish
        for file, text in ((f"{name}.bash", bash), (f"_{name}", zsh), (f"{name}.fish", fish)):
            (folder / file).write_text(text)


def make(out: Path, faering: str, daemons: list[str], emulator: Sequence[str] = ()) -> Command:
    """Writes everything; returns what `faering` says, with all of its commands."""
    out.mkdir(parents=True, exist_ok=True)
    root = collect(faering, [], emulator)
    write_page(out, "faering", 1, root)
    for group in root.below:
        word = group.name.split()[1]
        if group.below:
            write_page(out, f"faering-{word}", 1, group)
        if word in OLD_NAMES:
            (out / f"{OLD_NAMES[word]}.1").write_text(f".so man1/faering-{word}.1\n")
    for daemon in daemons:
        write_page(out, Path(daemon).name, 8, Command(Path(daemon).name, ask(*emulator, daemon)))
    write_completions(out, root)
    return root


def main() -> None:
    end = sys.argv.index("--") if "--" in sys.argv else len(sys.argv)
    if end < 3 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    make(Path(sys.argv[1]), sys.argv[2], sys.argv[3:end], sys.argv[end + 1:])


if __name__ == "__main__":
    main()
