"""The three hosts with the data of release 0.4.0, and the forms of its answers; see tests/upgrade/README.md."""
import json
import re

from deploy_keys import install_sshd
from hosts import Host, Hosts, wait_until
from release_cluster import ask, problems, wait_for
from stores import ROOT

DATA = ROOT / "tests/upgrade/3c89e9ec"
ADDRESS = "10.77.0.50"
VISIT = f"curl -sk -m 5 --connect-to ::{ADDRESS}:"


def boot(hosts: Hosts) -> None:
    for host in hosts:
        install_sshd(host)
    hosts.power_on()


def settle(host: Host) -> None:
    wait_until("the shop answers at its address", lambda: host.run("sh", "-c", f"{VISIT} https://shop.test/").stdout == "second sealed\n", 120)
    wait_for("the entrance serves", lambda: [one["state"] for one in ask(host, "entrance", "show")["machines"]], ["serving", "serving"])
    wait_for("the volume is measured", lambda: [one["size"]["whole"] for one in ask(host, "volume", "list")], [True])
    wait_for("a machine sends the messages", lambda: bool(ask(host, "notify", "list")["sender"]), True)
    wait_for("nothing is wrong", lambda: problems(host), [])


def members(value: object, path: str) -> set[str]:
    if isinstance(value, dict):
        return {path + "{}"}.union(*(members(member, f"{path}.{name}") for name, member in value.items()))
    if isinstance(value, list):
        return {path + "[]"}.union(*(members(item, path + "[]") for item in value))
    return {path}


def form_of(host: Host, command: str) -> set[str]:
    """The exit code, and the path of each JSON member, or else the columns of each table."""
    done = host.run("sh", "-c", f"cd /root/work; {command}")
    if command.endswith("--json") and done.stdout:
        found = {path for path in members(json.loads(done.stdout), "") if not path.startswith(".events[].")}
    else:
        found = {",".join(re.split("  +", line)) for line in done.stdout.splitlines() if re.fullmatch(r"[A-Z][A-Z% -]+  [A-Z% -]+", line)}
    return {f"exit {done.returncode}", *found}
