"""Reads `faering status` on hosts and on local machines, and waits for what it says."""
import json
import re

from fleets import wait_for
from hosts import Host, wait_until
from machines import Machines


def status_report(host: Host) -> dict:
    return json.loads(host.ok("faering", "status", "--json"))


def problem_texts(host: Host) -> str:
    return " ".join(f"{one['kind']}: {one['text']}" for one in json.loads(host.sh("faering status -o json"))["problems"])


def status(machines: Machines, machine: str = "m1") -> dict:
    return json.loads(machines.sh(machine, "faering status --json"))


def image_holders(machines: Machines, machine: str = "m1") -> list[set[str]]:
    return [set(image["holders"]) for image in status(machines, machine)["images"]]


def problems(machines: Machines) -> list[dict]:
    return status(machines)["problems"]


def await_problem(machines: Machines, words: str) -> dict:
    found = []

    def look() -> bool:
        found[:] = [problem for problem in problems(machines) if words in problem["text"]]
        return bool(found)
    wait_for(f"status says: {words}", look, seconds=90)
    return found[0]


def await_green(machines: Machines) -> None:
    wait_for("status is green", lambda: machines.run("m1", "faering", "status", "--check").returncode == 0, seconds=150)


def follow_advice(machines: Machines, problem: dict) -> str:
    """Runs the command that the advice begins with."""
    done = machines.run("m1", "sh", "-c", re.match('"(.*?)" ', problem["next"]).group(1))
    return done.stdout + done.stderr


def await_status(host: Host, *texts: str) -> None:
    def text() -> str:
        return " ".join(host.run("faering", "status").stdout.split())
    wait_until(text, lambda: all(map(text().__contains__, texts)))
