"""Finds the commands that a text of Faering advises. Pure."""
import re

QUOTED = re.compile(r'"(faering [^"]+)"')
# Such a command has a line of its own, or ends one.
BARE = re.compile(r"(?:^ +|: +)(faering [^\n\"]+)$", re.M)
OPTIONS = re.compile(r'"(?:faering deploy )?(--[^"]+)"')
PLACEHOLDER = re.compile(r"(?<!\S)[A-Z]{2,}(?!\S)|…")
ONLY_LOOKS = re.compile(r"faering (status|events|app (list|ps|logs|versions|top)|volume (list|copies)|entrance (show|list|logs)|offsite (show|list)|"
                        r"fleet (status|whatif|journal|list-units)|machine list|cluster status)\b")


def advised(text: str, beginning: str = "") -> list[str]:
    """Those that begin with "faering BEGINNING" and need nothing filled in, each once and in their order."""
    found = sorted([*QUOTED.finditer(text), *BARE.finditer(text)], key=lambda one: one.start())
    commands = dict.fromkeys(" ".join(one[1].split()) for one in found)
    return [command for command in commands if command.startswith(f"faering {beginning}") and not PLACEHOLDER.search(command)]


def advised_options(text: str) -> str:
    """Those with which a refused deploy is to be repeated; empty if it advises none."""
    found = OPTIONS.search(text)
    return found[1] if found and not PLACEHOLDER.search(found[1]) else ""


def only_looks(command: str) -> bool:
    return bool(ONLY_LOOKS.match(command))
