"""A small project that the tests add to those which a machine's Faering ships. It is `faering:kv`, with the service `kv`."""
import json
import shlex

from applications import IDLE, QUICK_CHECK

EXAMPLES = '"$(dirname "$(readlink -f "$(command -v faering)")")/../share/faering/examples"'
# Each build that is not from the cache gives another image.
DOCKERFILE = """FROM bb
ARG EXTRA=none
RUN echo $EXTRA >/extra; cat /proc/sys/kernel/random/uuid >/built
COPY parts /parts
VOLUME /data
CMD ["/parts/start"]
"""


def files_of(number: int, **keys: object) -> dict[str, str]:
    """Each edition has its number in the container's file /parts/edition. `keys` are further ones of the service."""
    kv = {"build": ".", "environment": ["PASSWORD=${PASSWORD:-none}"], "healthcheck": QUICK_CHECK, "volumes": ["./settings:/settings:ro"], **keys}
    return {"compose.yaml": json.dumps({"services": {"kv": kv}}, indent=1), "Dockerfile": DOCKERFILE, "parts/start": f"#!/bin/sh\n{IDLE}\n",
            "parts/edition": f"{number}\n", "settings/deep/size": "small\n"}


def write_folder(machines, folder: str, files: dict[str, str], machine: str = "m1") -> None:
    """`folder` is a word of the shell."""
    steps = [f"mkdir -p \"$(dirname {name})\"; printf %s {shlex.quote(text)} >{name}" for name, text in files.items()]
    machines.sh(machine, "; ".join([f"rm -rf {folder}; mkdir -p {folder}; cd {folder}", *steps, "chmod +x parts/start"]))


def ship(machines, number: int, files: dict[str, str] | None = None, machine: str = "m1") -> None:
    """Stands for the installation of a release with that edition."""
    write_folder(machines, f"{EXAMPLES}/kv", files or files_of(number), machine)
    machines.sh(machine, f"echo {number} >{EXAMPLES}/kv.edition")
