"""One run of `failover --application`, on a new cluster."""
import json
import random
import time

from failovers import Cluster
from hosts import Host, Hosts, wait_until
from shared_address import UNIT, Answer, Visitor, add_address, cut_power, holder

LIMIT_SECONDS = 900
REST_SECONDS = 5  # and a random time of up to as much again, so that cuts fall anywhere between two heartbeats
STEADY_ANSWERS = 50  # in a row end a run


def deploy(voter: Host, case: str, *options: str) -> None:
    """With data, the page exists only in the volume."""
    start = "" if case == "data" else "busybox mkdir /data; echo well >/data/index.html; "
    web = {"build": {"dockerfile_inline": "FROM bb\nRUN echo >/built\n"}, "init": True, "restart": "always",
           "command": ["sh", "-c", f"{start}exec busybox httpd -f -p 8000 -h /data"]}
    project = {"services": {"web": web}}
    if case == "two":
        web["deploy"] = {"replicas": 2}
    if case == "data":
        web["volumes"], project["volumes"] = ["data:/data"], {"data": {}}
    voter.write("/root/shop/compose.yaml", json.dumps(project))
    voter.ok("faering", "deploy", "/root/shop/compose.yaml", "--yes", "--publish", "web:8000=shop.test", *options)


def run_long(host: Host, *command: str) -> None:
    done = host.run(*command, timeout=LIMIT_SECONDS)
    assert done.returncode == 0, done


def fill_volume(home: Host, megabytes: int) -> None:
    def volume() -> dict:
        return json.loads(home.ok("faering", "volume", "list", "-o", "json"))[0]

    def is_ready() -> bool:
        recovery = volume()["recovery"]
        return recovery["state"] == "ready" and not recovery.get("slow")

    run_long(home, "faering", "app", "exec", "shop", "web", "--", "sh", "-ec",
             f"cd /data; for n in $(busybox seq {megabytes}); do busybox dd if=/dev/urandom of=$n bs=1000000 count=1; done; echo well >index.html")
    # Of the copies that appear from now on, the first may have begun too early. The holder prepares the second meanwhile.
    for _ in range(3):
        known = {copy["id"] for copy in volume()["copies"]}
        wait_until("there is a new copy", lambda known=known: {copy["id"] for copy in volume()["copies"]} - known, LIMIT_SECONDS)
    wait_until(lambda: str(volume()), is_ready, LIMIT_SECONDS)


def bring_address(victim: Host, others: list[Host]) -> None:
    add_address(victim)
    for host in others:
        host.ok("systemctl", "stop", UNIT)
    holder([victim])
    for host in others:
        host.ok("systemctl", "start", UNIT)


def find_return(answers: list[Answer], cut: float) -> float | None:
    """The time of the first answer in the first long run of requests after the cut that were all answered."""
    late = {answer.number: answer.received for answer in list(answers) if answer.sent > cut}
    for first in sorted(late):
        times = [late.get(number) for number in range(first, first + STEADY_ANSWERS)]
        if all(times):
            return min(times)
    return None


def measure_once(hosts: Hosts, case: str, megabytes: int, leads: bool) -> float:
    hosts.power_on()
    cluster = Cluster(hosts)
    victim = cluster.leader_of_both() if leads else cluster.follower()
    others = [host for host in hosts if host is not victim]
    closed = others[:1] if case == "two" else others
    for host in closed:
        victim.ok("faering", "machine", "cordon", host.name)
    deploy(victim, case)
    for host in closed:
        victim.ok("faering", "machine", "uncordon", host.name)
    if case == "data":
        deploy(victim, case, "--copy-every", "10s", "--recover-after", "20s")
    bring_address(victim, others)
    if case == "data":
        fill_volume(victim, megabytes)
    visitor = Visitor(hosts, "shop.test")
    visitor.wait()
    wait_until(lambda: victim.run("faering", "status").stdout, lambda: not json.loads(victim.run("faering", "status", "-o", "json").stdout)["problems"])
    with visitor.keeps_asking() as answers:
        time.sleep(REST_SECONDS * (1 + random.random()))
        assert holder(hosts) is victim and len(victim.ok("docker", "ps", "-q").split()) == 1, "the address or the instance is elsewhere"
        assert (cluster.store_leader() is victim) == leads, "the leader has changed by itself"
        began = time.monotonic()
        cut_power(victim)
        dead = time.monotonic()
        return wait_until("the application answers again", lambda: find_return(answers, dead), 180) - began
