"""Runs a generated project with probe.py under Docker Compose or under `faering deploy`, and turns what its containers see into facts.

A fact has no address and no ID in it, so that the facts of both sides can be compared.
"""
import contextlib
import json
import random
import re
import shutil
import subprocess
import sysconfig
import tarfile
from pathlib import Path
from typing import NamedTuple

from applications import Application
from hosts import wait_until

PYTHON = Path("/usr/bin/python3").resolve()
PROBE = [str(PYTHON), "-S", "/probe.py"]
# The name server does not exist, so a name that the engine does not know fails at once.
COMMON = {"image": "probe", "command": [*PROBE, "serve"], "dns": ["127.0.0.1"]}
CHANGES = ["ENV PYTHONUTF8=1"]


def pack(archive, *programs, more=None):
    """An image of this machine's programs, with their libraries and busybox. `more` has other files, by their places in it."""
    loaded = subprocess.run(["ldd", *programs], capture_output=True, text=True, check=True).stdout
    files = {name: name for name in (*map(str, programs), *re.findall(r"\s(/\S+) \(0x", loaded))}
    with tarfile.open(archive, "w", dereference=True) as tar:
        for place, source in {**files, **(more or {}), "/bin/sh": shutil.which("busybox")}.items():
            tar.add(source, place)
    return archive


def pack_probe(archive):
    library = Path(sysconfig.get_path("stdlib"))
    needed = [*library.glob("*.py"), *(library / name for name in ("collections", "encodings", "importlib", "json", "re", "urllib")),
              *library.glob("lib-dynload/resource.*")]
    archive.with_name("host.conf").write_text("multi on\n")  # the order of a name's lines in /etc/hosts is by chance
    own = {"/probe.py": Path(__file__).with_name("probe.py"), "/etc/host.conf": archive.with_name("host.conf")}
    return pack(archive, PYTHON, more={**own, **{str(path): path for path in needed}})


def generate(seed):
    """Every fourth project needs bridges."""
    draw = random.Random(seed)
    services = {}
    for name in ("web", "db", "task-queue", "Cache")[:draw.randint(3, 4)]:
        networks = draw.sample(["default", "front", "back"], draw.choice([1, 1, 2]))
        replicas = draw.choice([1, 1, 1, 2])
        choices = {"hostname": f"{name}-box{'.home.test' * (seed % 2)}", "domainname": "example.test", "init": True, "stop_signal": "SIGQUIT",
                   "extra_hosts": ["extra.test:192.0.2.7"],
                   "working_dir": "/usr", "shm_size": "8m", "cap_drop": ["NET_RAW"], "container_name": f"my-{name}-{seed}" if replicas == 1 else None,
                   "logging": draw.choice([{"driver": "none"}, {"driver": "local"}, {"driver": "json-file", "options": {"max-size": "1m"}}])}
        services[name] = {**COMMON, "environment": {"SERVICE": name},
                          "restart": draw.choice(["no", "always", "unless-stopped", "on-failure", "on-failure:1"]),
                          "networks": {one: {"aliases": [f"{name}-in-{one}"]} if draw.random() < 0.4 else {} for one in networks},
                          "deploy": {"replicas": replicas, **({"endpoint_mode": "dnsrr"} if draw.random() < 0.25 else {})},
                          **{key: value for key, value in choices.items() if value and draw.random() < 0.3}}
    if seed % 4 == 0:
        services["bound"] = {**COMMON, "environment": {"SERVICE": "bound"}, "restart": "always",
                             "networks": {"default": {"mac_address": "02:42:ac:11:00:42"}}, "deploy": {"replicas": 1}}
    return {"name": f"probe{seed}", "services": services, "networks": {"front": {}, "back": {"internal": True}}}


# ---- the two sides ----

class Compose:
    def __init__(self, docker, project):
        self.stock, self.project = docker, project

    def __enter__(self):
        (self.stock.folder / "compose.yaml").write_text(json.dumps(self.project))
        self.stock("compose", "up", "--detach")
        return self

    def __exit__(self, *_):
        self.stock("compose", "down", "--timeout", "0")

    def container(self, service, number):
        return self.project["services"][service].get("container_name", f"{self.project['name']}-{service}-{number}")

    def docker(self, _service, _number, *words):
        return self.stock.run(*words)

    def restart(self, service):
        self.stock("compose", "restart", "--no-deps", service)

    def logs(self, service):
        """Not `docker compose logs`, which can put a line of one stream into a long line of the other."""
        done = self.stock.run("logs", self.container(service, 1))
        return done.stdout + done.stderr


class Faering:
    def __init__(self, machines, project):
        self.project, self.places = project, {}
        self.app = Application(machines, project["name"], project["services"], networks=project["networks"])

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            stack.enter_context(self.app).deploy()
            self.places = {name: row["machine"] for name, row in self.app.ps().items()}
            stack.pop_all()
        return self

    def __exit__(self, *_):
        self.app.__exit__()

    def container(self, service, number):
        return f"{self.project['name']}.{service}.{number}"

    def docker(self, service, number, *words):
        return self.app.machines.run(self.places[f"{service}.{number}"], "docker", *words)

    def restart(self, service):
        self.app.app("restart", service)

    def logs(self, service):
        return self.app.machines.run("m1", "faering", "app", "logs", self.app.name, service, "-o", "cat").stdout


# ---- facts ----

class Fact(NamedTuple):
    kind: str
    service: str  # that has seen it
    number: int
    peer: str = ""  # the service that a name belongs to
    name: str = ""  # which of its names


class Survey:
    """Collects the facts of one side."""

    def __init__(self, side):
        self.side, self.services, self.facts = side, side.project["services"], {}
        self.instances = [(name, number) for name, service in self.services.items() for number in range(1, service["deploy"]["replicas"] + 1)]
        self.hosts = {}

    def docker(self, instance, verb, *words):
        return self.side.docker(*instance, *verb.split(), self.side.container(*instance), *words)

    def probe(self, instance, *words):
        done = self.docker(instance, "exec", *PROBE, *words)
        return json.loads(done.stdout) if done.returncode == 0 else None

    def started(self, instance, times):
        """What the instance says of itself, once its program has started so often."""
        def look():
            seen = self.probe(instance, "self")
            return seen if seen and seen["diary"].count("start") >= times else None
        return wait_until(f"{instance} has started {times} times", look, 60)

    def add(self, instance, facts, *about):
        self.facts.update({Fact(kind, *instance, *about): value for kind, value in facts.items()})

    def look_at_itself(self, instance):
        seen = self.started(instance, 1)
        host = seen["host"]
        name = self.hosts[instance] = host["name"]
        given = self.services[instance[0]].get("container_name", f"{self.side.project['name']}-{instance[0]}-{instance[1]}")
        self.add(instance, seen["start"])
        self.add(instance, {"host name": re.sub("^[0-9a-f]{12}$", "like an ID", name), "host name everywhere": host["variable"] == host["file"] == name,
                            "full host name": host["full"].replace(name, "HOST"), "domain": host["domain"], "addresses of itself": len(host["addresses"]),
                            "short host name leads to itself": bool(set(host["short"]) & set(host["addresses"])),
                            "found by its host name": self.side.docker(*instance, "inspect", name).returncode == 0,
                            "found by container_name" if "container_name" in self.services[instance[0]] else "found by Compose's name":
                            self.side.docker(*instance, "exec", given, "sh", "-c", "true").returncode == 0})

    def names_of(self, peer):
        service, project = self.services[peer], self.side.project["name"]
        names = {"service": peer, "host": self.hosts[peer, 1], "instance": service.get("container_name", f"{project}-{peer}-1"), "tasks": f"tasks.{peer}"}
        for network, settings in service["networks"].items():
            names[f"service in {network}"] = f"{peer}.{project}_{network}"
            names.update({f"alias in {network}": alias for alias in settings.get("aliases", [])})
        return names

    def judge_calls(self, calls):
        services = {host: name for (name, _), host in self.hosts.items()}
        if not calls or any("error" in call for call in calls):
            return {"resolves": bool(calls), "errors": sorted({call.get("error", "") for call in calls})}
        tests = {
            "answered by": lambda call: services[call["host"]], "large stream": lambda call: call["filling"], "closed port": lambda call: call["closed"],
            "datagrams": lambda call: str([size for size, source in call["datagrams"].items() if source]),
            "datagrams and streams have one source": lambda call: set(call["datagrams"].values()) == {call["source"]},
            "address is the container's": lambda call: call["address"] == call["target"], "address has a name": lambda call: bool(call["name"]),
            "source is the container's": lambda call: call["source"] == call["own"],
            "source is of the service's name": lambda call: call["source"] in call["caller"]["service"],
            "source is of the host name": lambda call: call["source"] in call["caller"]["host"],
            "source has a name that leads to it": lambda call: call["source"] in call["addresses of that name"],
        }
        return {"resolves": True, "errors": [], "addresses": len(calls), **{kind: sorted({test(call) for call in calls}) for kind, test in tests.items()}}

    def look_at_peers(self, instance):
        names = {(peer, kind): name for peer in self.services for kind, name in self.names_of(peer).items()}
        seen = self.probe(instance, "peers", *set(names.values()))
        for about, name in names.items():
            self.add(instance, self.judge_calls(seen[name]), *about)

    def inspect(self, instance):
        return json.loads(self.docker(instance, "inspect").stdout)[0]["State"]

    def end(self, instance, code, comes_back):
        """`comes_back` is what Docker's manual says. An instance that comes back although it should not has too many starts in the end."""
        starts = self.probe(instance, "self")["diary"].count("start")
        self.probe(instance, "exit", str(code))
        if not comes_back:
            wait_until(f"{instance} has ended", lambda: self.inspect(instance)["Status"] == "exited", 60)
            self.add(instance, {f"exit status after start {starts}": self.inspect(instance)["ExitCode"]})
            self.side.restart(instance[0])
        self.started(instance, starts + 1)

    def follow_life(self, service):
        instance, policy = (service, 1), self.services[service]["restart"]
        lines = self.side.logs(service).splitlines()
        self.add(instance, {"log": sorted({line for line in lines if line.startswith(("out: ", "err: "))})})
        self.docker(instance, "kill --signal HUP")
        wait_until("the signal has come", lambda: "SIGHUP" in self.probe(instance, "self")["diary"], 60)
        self.side.restart(service)
        self.started(instance, 2)
        self.end(instance, 3, policy != "no")
        self.end(instance, 4, policy not in ("no", "on-failure:1"))
        self.end(instance, 0, policy in ("always", "unless-stopped"))
        self.docker(instance, "stop")
        self.add(instance, {"state after docker stop": self.inspect(instance)["Status"]})
        self.docker(instance, "start")
        seen = self.started(instance, 6)
        self.add(instance, {"signals and starts": seen["diary"], "keeps its host name": seen["host"]["name"] == self.hosts[instance]})

    def run(self):
        for step in (self.look_at_itself, self.look_at_peers):
            for instance in self.instances:
                step(instance)
        for service in [name for name, one in self.services.items() if one["deploy"]["replicas"] == 1][:2]:
            self.follow_life(service)
        return self.facts
