"""Compose projects for comparing readers: generated ones, and those of tests/data/compose/cases.txt."""
import json
import os
import random
import re
from dataclasses import dataclass, field
from pathlib import Path

from stock import program

CASES = Path(__file__).resolve().parent.parent / "data/compose/cases.txt"
NEWEST = os.environ.get("FAERING_COMPOSE")
OUR_LABELS = {"com.docker.compose." + name for name in ("project", "service", "oneoff", "network", "volume")}


@dataclass
class Project:
    name: str
    files: dict[str, str]
    arguments: list[str] = field(default_factory=list)
    environment: dict[str, str] = field(default_factory=dict)
    directory: str = "."
    expected: dict[str, str] = field(default_factory=dict)

    def write(self, folder: Path) -> None:
        (folder / self.directory).mkdir(parents=True)
        for name, text in self.files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)


def written_cases() -> list[Project]:
    cases = []
    for case in re.split(r"^==== ", CASES.read_text(), flags=re.M)[1:]:
        name, *parts = re.split(r"^== (.*)\n", case, flags=re.M)
        files = dict(zip(parts[::2], parts[1::2]))
        expected = {key: files.pop(key).strip() for key in ("MODEL", "SAYS", "DIFFERS") if key in files}
        environment = dict(line.split("=", 1) for line in files.pop("ENVIRONMENT", "").splitlines())
        cases.append(Project(name.strip(), files, files.pop("ARGUMENTS", "").split(), environment, files.pop("DIRECTORY", ".").strip(), expected))
    return cases


# YAML texts for each key of a service. Those behind NEWER are read differently by Debian 13's Compose, or not at all.
NEWER = None
TEXTS = ["plain", "'two words'", "'$$5'", "$SET", "'${SET}x'", "'${UNSET:-d}'", "'${EMPTY:-d}'", "'${EMPTY-d}'", "'${SET:+${DOT}}'",
         "'${UNSET+x}'", "'${UNSET:-${UNSET:-a}b}c${SET}'", "'a=b'", "'100%'", "'é'", "\"l1\\nl2\"", "'${SET:?no}'", "'5$'", "'${OWN-}'", "'$1'"]
SCALARS = [*TEXTS, "1", "0x10", "1.50", "true", "no", "''", "null", "010"]
COMMANDS = ["run", "a 'b c' \"d\"", "[a, '$SET', '']", "''", "[]", "null", "sh -c \"a && b\"", "a\\ b ${UNSET:-c d}", NEWER, "a; b", "a 2>b", "a `b c` $$(d e)"]
SIZES = ["64m", "1G", "'1.5g'", "134217728", "512MB", "'${UNSET:-32}m'"]
TIMES = ["1s", "90s", "1m30s", "1.5h", "250ms", "0s", NEWER, "2d"]
TRUTHS = ["true", "false", "'true'", "'${UNSET:-false}'"]
SIMPLE = {
    "command": COMMANDS, "entrypoint": COMMANDS, "hostname": TEXTS, "user": ["'0'", "'1:2'", "$SET"], "working_dir": ["/a", "/b/../c"],
    "mem_limit": SIZES, "shm_size": SIZES, "memswap_limit": ["-1", "2g"], "cpus": ["0.5", "'1.1'", "2"], "cpu_shares": ["512", "'0'"],
    "stop_grace_period": TIMES, "stop_signal": ["SIGINT"], "restart": ["always", "'no'", "on-failure:3"], "pull_policy": ["always", "if_not_present"],
    "init": TRUTHS[:2] + [NEWER] + TRUTHS, "tty": TRUTHS, "read_only": TRUTHS, "privileged": TRUTHS, "pids_limit": ["-1", "100"],
    "dns": ["1.1.1.1", "[8.8.8.8, 1.1.1.1]", NEWER, "'${UNSET:-}'"], "dns_search": ["a.example", "[b.example]"], "tmpfs": ["/run", "[/t1, '/t2:size=1m']"],
    "build": ["./app", ".", "{context: ../x, dockerfile: D}", "{target: t}", "{args: [A=1, SET, UNSET]}", "{args: {B: 2, A: null}}",
              "https://example.com/a.git#b", "{labels: [a=b], tags: [t]}", NEWER, "{ssh: [default]}", "{additional_contexts: [a=./b, 'c=docker-image://d']}"],
    "logging": ["{driver: local}", "{driver: json-file, options: {max-size: 1m}}", "{options: {max-file: 3}}"],
    "ulimits": ["{nofile: 1024}", "{nofile: {soft: 1, hard: 2}, nproc: -1}", "{core: '${UNSET:-5}'}"],
    "healthcheck": ["{test: a || b}", "{test: [CMD, a], retries: 0}", "{disable: true}", "{interval: 90s, timeout: 1.5s, start_period: 0s}"],
    "deploy": ["{replicas: 2}", "{restart_policy: {condition: any, delay: 5s, max_attempts: 0}}", "{labels: [a=b]}", NEWER,
               "{resources: {reservations: {cpus: '0.25', memory: 20M}}}", "{update_config: {parallelism: 0, delay: 0s, order: start-first}}",
               "{resources: {reservations: {devices: [{capabilities: [gpu]}]}}}"],
    "extra_hosts": ["['a:10.0.0.1']", NEWER, "[b=10.0.0.2, 'c=[::1]']", "{a: 10.0.0.4, d: [10.0.0.3, '::2']}"],
    "env_file": ["a.env", NEWER, "[./b.env, {path: none.env, required: false}]", "[{path: raw.env, format: raw}]"],
    "networks": ["[front]", "[default, back]", "{back: {aliases: [a, b]}}", "{back: {aliases: [b, c], priority: 5}, front: null}"],
    "label_file": [NEWER, "a.env", "[b.env]"], "profiles": [NEWER, "[on]", "[on, other]"],
    "x-faering": ["{machines: [a]}", "{machines: ['$SET'], schedule: daily}"],
}
# One list has only one of the items that replace each other. Compose is wrong about some such lists: see the last case of cases.txt.
LISTS = {
    "ports": ["80", "'8080:80'", "'127.0.0.1:81:81/udp'", "'9000-9002:9000-9002'", "'127.0.0.1::82'", "'${UNSET:-83}:83'", "'7000-7010:70'",
              "{target: 84, published: '85', mode: host}", NEWER, "98-101", "'[::1]:86:86'", "{target: '87', protocol: udp, name: n}"],
    "volumes": ["data:/data", "./x:/x:ro or data:/x:nocopy", "../y/:/y", "~/z:/z", "/abs:/abs:z", "/anonymous", "'${PWD}/p:/p'", "outer:/o",
                "{type: tmpfs, target: /tm, tmpfs: {size: 1m}}", "{type: volume, source: data, target: /long, read_only: true}",
                NEWER, "'/a:/b/:ro,rshared'", "data:/sel:Z", "{type: bind, source: ./l, target: /l/}",
                "{type: bind, source: /m, target: /m, bind: {create_host_path: false}}"],
    "security_opt": [NEWER, "no-new-privileges", "apparmor=a"],
    "cap_add": ["NET_ADMIN", "SYS_TIME"], "expose": ["1", "'2/udp'", "3-4"], "devices": [NEWER, "/dev/a or /dev/b:/dev/a:r", "/dev/c"],
    "secrets": [NEWER, "key", "{source: token, target: t, mode: 0440}", "{source: key, target: k, uid: '1', mode: '0400'}"],
    "configs": ["page", NEWER, "{source: page, target: /p.html}"],
}
PAIRS = {"environment": ["A", "B", "SET", "UNSET", "DOT"], "labels": ["a.b", "c"], "sysctls": ["net.a"], "annotations": ["n"]}
RESOURCES = """networks: {front: null, back: {internal: true, labels: [a=b]}, spare: {}}
volumes: {data: null, outer: {external: true}}
secrets: {key: {file: ./key.txt}, token: {environment: SET}}
configs: {page: {content: "a $SET"}}
"""
VARIABLES = {"a.env": "A=1\n# note\nexport C='$x y' # note\nD=\"a\\n${SET}\"\n", "b.env": "A = 2 # note\nE=${A}-${DOT}\nSET\n", "raw.env": "R='$x' # y\n"}


class Generator:
    """With `newest`, it also writes what only Compose 5 reads as Faering does."""

    def __init__(self, seed: int, newest: bool):
        self.random, self.seed, self.newest = random.Random(seed), seed, newest

    def known(self, choices: list) -> list[str]:
        return [choice for choice in choices if choice] if self.newest else choices[:(*choices, NEWER).index(NEWER)]

    def some(self, choices: list, most: int) -> list:
        return self.random.sample(choices, self.random.randint(1, min(most, len(choices))))

    def value(self, key: str) -> str:
        if key in SIMPLE:
            return self.random.choice(self.known(SIMPLE[key]))
        if key in LISTS:
            return "[" + ", ".join(self.random.choice(item.split(" or ")) for item in self.some(self.known(LISTS[key]), 3)) + "]"
        names = self.some(PAIRS[key], 3)
        if self.random.random() < 0.5:
            return "{" + ", ".join(f"{name}: {self.random.choice(SCALARS)}" for name in names) + "}"
        return json.dumps([name + self.random.choice(["", "=", "=1", "=$SET", "=a=b c"]) for name in names])

    def keys(self, tags: bool, indent: str = "    ") -> str:
        keys = [key for key, choices in {**SIMPLE, **LISTS, **PAIRS}.items() if self.known(choices)]
        lines = []
        for key in sorted({*self.some(keys, 8), *self.some(["environment", "ports", "volumes", "labels", "build"], 2)}):
            value = self.value(key)
            tag = self.random.choice(["!reset ", "!override ", *[""] * 8]) if tags and self.newest and value[0] in "[{" else ""
            lines.append(f"{indent}{key}: {tag}{value}\n")
        return "".join(lines)

    def service(self, number: int) -> str:
        text = f"  s{number}:\n    image: i{number}\n" + self.keys(tags=True)
        other = f"s{self.random.randrange(number)}" if number else ""
        return text + self.random.choice(self.known([
            "", "    <<: *common\n", other and f"    depends_on: [{other}]\n", other and f"    links: ['{other}:alias']\n",
            other and f"    depends_on: {{{other}: {{condition: service_healthy, restart: true}}}}\n", other and f"    volumes_from: ['{other}:ro']\n", NEWER,
            other and f"    extends: {other}\n", "    extends: {file: lib/base.yaml, service: base}\n", other and f"    ipc: service:{other}\n"]))

    def project(self) -> Project:
        count = self.random.randint(1, 4)
        files = {".env": "DOT=dot\nSET=hidden\nCOMPOSE_PROFILES=on\n", "part/.env": "OWN=part\n",
                 **{folder + name: text for name, text in VARIABLES.items() for folder in ("", "lib/", "part/")}}
        files["compose.yaml"] = ("x-common: &common\n" + self.keys(False, "  ") + "services:\n" + "".join(map(self.service, range(count))) + RESOURCES)
        files["lib/base.yaml"] = "services:\n  root:\n" + self.keys(False) + "  base:\n    extends: root\n" + self.keys(True)
        if self.newest and self.random.random() < 0.3:
            files["part/compose.yaml"] = "services:\n  included:\n    image: p\n" + self.keys(False)
            files["compose.yaml"] += "include: [part/compose.yaml]\n"
        if self.random.random() < 0.6:
            files["compose.override.yaml"] = "services:\n" + "".join(f"  s{number}:\n" + self.keys(True) for number in self.some(list(range(count)), 2))
        return Project(f"seed {self.seed}", files, environment={"SET": "set", "EMPTY": ""})


def compose_program() -> str:
    return NEWEST or program("cli-plugins/docker-compose")


def differences(ours: object, theirs: object, path: str = "") -> list[str]:
    if isinstance(ours, dict) and isinstance(theirs, dict):
        return [line for key in sorted({*ours, *theirs}) for line in differences(ours.get(key, "absent"), theirs.get(key, "absent"), f"{path}.{key}")]
    return [] if ours == theirs else [f"{path}: {ours} here, {theirs} with Compose"]


def comparable(value: object, names: dict[str, str], key: str = "") -> object:
    """Without what differs on purpose, what is empty, and the order that Compose leaves to chance."""
    if isinstance(value, dict):
        pairs = {name: comparable(item, names, name) for name, item in value.items()
                 if name != "RestartPolicy" and (not name.startswith("com.docker.compose.") or name in OUR_LABELS)}
        if not NEWEST:  # version 2 sends volumes in Mounts, and capabilities as they are written
            pairs = {name: item for name, item in pairs.items()
                     if (key, name) not in {("HostConfig", "Binds"), ("HostConfig", "Mounts"), ("", "Mode")} and not name.startswith("Cap")}
        return {name: item for name, item in pairs.items() if item or key == "ExposedPorts"}
    if isinstance(value, list):
        items = [comparable(item, names) for item in value if key != "Aliases" or not re.fullmatch(r"app-\w+-1|[0-9a-f]{12}", item)]
        return items if key in ("Cmd", "Entrypoint", "Test") else sorted(items, key=lambda item: json.dumps(item, sort_keys=True))
    for name, service in names.items():
        value = value.replace(name, service) if isinstance(value, str) else value
    return value
