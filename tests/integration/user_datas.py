"""User-data for the comparison with cloud-init: generated from a seed, or read from a folder."""
import base64
import gzip
import hashlib
import json
import random
import re
from pathlib import Path
from typing import Any

from stores import ROOT
from two_boots import Case

# The hash is that of "hashed".
HASH = "$6$salt$kygIiEi9JqSWlVIzY0svq8PwXEO.Ob9iNVfnEs.cQJ7mLiHRfBubAP7ngRSd7Dxy6VqgrDXKeUa1dfUhp2eqv/"
PASSWORDS = ["hashed", "plain", "one:two", "123456", "of the image"]
NAMES = ["anna", "ben-b", "c_3", "deploy"]
META_DATA = "instance-id: one\nlocal-hostname: cloud\n"
# An image whose default user exists, with a key.
IMAGE = ("useradd -m -s /bin/bash -G sudo debian; cd /home/debian; mkdir -m 700 .ssh; echo ssh-ed25519 AAAAimage builder >.ssh/authorized_keys;"
         "chmod 600 .ssh/*; chown -R debian: .ssh")
GZIP_HEADER = b"\x1f\x8b\x08\0\0\0\0\0\0\3"  # Python's own differs between versions
FEATURES = ("accounts", "files", "commands", "parts", "problems")
WRITTEN = ROOT / "tests/data/user-data/written"
ANSWERS = ROOT / "tests/data/user-data/answers.jsonl"
RECORDED_SEEDS = 30


def scalar(value: Any, quote: bool) -> str:
    if isinstance(value, str) and not quote and re.fullmatch(r"[a-zA-Z/$][\w /$.=()@+,-]*\w", value) and not re.fullmatch(
            "(?i)true|false|yes|no|on|off|null", value):
        return value
    return json.dumps(value)


def block(value: Any, quote: bool, indent: str = "") -> str:
    """YAML as PyYAML writes it, or with `quote` as Terraform's yamlencode does."""
    if isinstance(value, dict) and value:
        lines = []
        for key, one in value.items():
            inner = indent if isinstance(one, list) else indent + "  "
            gap = f"\n{inner}" if one and isinstance(one, (dict, list)) else " "
            lines.append(f"{scalar(key, quote)}:{gap}{block(one, quote, inner)}")
        return f"\n{indent}".join(lines)
    if isinstance(value, list) and value:
        return f"\n{indent}".join(f"- {block(one, quote, indent + '  ')}" for one in value)
    if isinstance(value, str) and re.fullmatch(r"(\w.*\n)+", value):
        return "|" + "".join(f"\n{indent}  {line}" for line in value.splitlines())
    return scalar(value, quote)


class Generator:
    """Uses only random(), whose sequence is the same in every version of Python."""

    def __init__(self, seed: int):
        self.random = random.Random(seed).random
        self.count = 0
        self.users: list[str] = []

    def chance(self, percent: int) -> bool:
        return self.random() * 100 < percent

    def pick(self, *choices: Any) -> Any:
        return choices[int(self.random() * len(choices))]

    def some(self, percent: int, **choices: Any) -> dict[str, Any]:
        return {key: value for key, value in choices.items() if self.chance(percent)}

    def number(self) -> int:
        self.count += 1
        return self.count

    def truth(self, value: bool) -> Any:
        return self.pick(value, value, *(("true", "yes", "True", 1) if value else ("false", "no", "False", 0)))

    def keys(self) -> list[str]:
        return [f"{self.pick('', '', '', 'no-pty ')}ssh-ed25519 AAAAkey{self.number()} me@pc" for _ in range(self.pick(1, 1, 2))]

    def user(self, name: str) -> dict[str, Any]:
        rule = self.pick("ALL=(ALL) NOPASSWD:ALL", "ALL=(ALL) ALL")
        user = self.some(35, gecos="A person", shell=self.pick("/bin/bash", "/bin/sh"), sudo=self.pick(rule, [rule, "ALL=(root) /bin/ls"], False, None),
                         groups=self.pick("sudo", "adm, docker", ["users", "ops"], {"video": None}))
        user |= self.some(10, uid=self.pick(int, str)(2000 + 10 * self.number()), homedir=f"/srv/{name}", primary_group="users",
                          expiredate="2099-01-01", inactive="5", no_log_init=True, doas=[f"permit nopass {name.replace('-', '_')}"])
        if self.chance(45):
            user |= self.pick({"passwd": HASH}, {"hashed_passwd": HASH}, {"plain_text_passwd": self.pick("plain", "one:two", 123456)})
            user |= self.some(80, lock_passwd=self.pick(False, False, False, False, True, 0, "true", "false"))
        if self.chance(70):
            keys = self.keys()
            user[self.pick("ssh_authorized_keys", "ssh-authorized-keys")] = self.pick(keys, keys, keys[0], {"laptop": keys[0]})
        elif self.chance(50):
            user |= self.pick({"system": True}, {"no_create_home": True}, {"ssh_redirect_user": True})
        return user

    def accounts(self) -> dict[str, Any]:
        config = self.some(50, ssh_authorized_keys=self.keys())
        config |= self.some(20, ssh_pwauth=self.truth(self.chance(70)), disable_root=self.truth(self.chance(30)),
                            groups=self.pick(["ops"], "ops,dev-team", {"dev-team": ["root"]}, ["ops", {"dev-team": "root, www-data"}]))
        config |= self.some(7, allow_public_ssh_keys=self.truth(False), disable_root_opts="no-port-forwarding")
        if self.chance(30):
            config |= self.pick({"user": self.pick("admin", "root")}, {"user": {"name": "admin", **self.user("admin")}},
                                {"system_info": {"default_user": {"name": self.pick("admin", "root"), **self.some(50, shell="/bin/sh", groups=["adm"])}}})
        if self.chance(70):
            self.users = [name for name in NAMES if self.chance(40)]
            default = ["default"] * self.chance(70)
            users = {name: self.user(name) for name in self.users + ["debian"] * self.chance(15)}
            listed = default + [{"name": name, **user} for name, user in users.items()]
            config["users"] = self.pick(listed, listed, listed, listed[::-1], {**dict.fromkeys(default, True), **users},
                                        ",".join(default + self.users) or [], default + self.users)
        return config | self.passwords()

    def passwords(self) -> dict[str, Any]:
        config = self.some(25, password=self.pick("plain", HASH, 123456))
        names = [name for name in ["root", *self.users] if self.chance(60)]
        lines = [f"{name}:{self.pick('plain', 'one:two', HASH)}" for name in names]
        users = [{"name": name, **self.pick({"password": HASH}, {"password": "plain", "type": "text"})} for name in names]
        if self.chance(35):
            config["chpasswd"] = self.pick({}, {"list": lines}, {"list": "".join(f"{line}\n" for line in lines)}, {"users": users})
            config["chpasswd"] |= self.some(60, expire=self.truth(self.chance(25)))
        return config

    def file(self) -> dict[str, Any]:
        text = self.pick("one line", "two\nlines\n", "a: $b 'c' \"d\" %e\n", "")
        packed = base64.b64encode(GZIP_HEADER + gzip.compress(text.encode(), 0)[len(GZIP_HEADER):])
        file = {"path": self.pick("/etc/app{}.conf", "/srv/app{}/conf/file", "/opt/shared/file{}", "/usr/local/bin/tool{}").format(self.number())}
        file |= self.pick({"content": text}, {"content": text}, {"content": base64.b64encode(text.encode()).decode(), "encoding": self.pick("b64", "base64")},
                          {"content": packed.decode(), "encoding": self.pick("gz+b64", "gzip+base64")})
        file |= self.some(50, permissions=self.pick("0600", "0755", "640", "0o750", 0o640, 0o600, 0o755, 0o644))
        file |= self.some(30, owner=self.pick("root:root", "www-data:www-data", "www-data", "root:adm"))
        file |= self.some(20, append=self.truth(self.chance(80)), defer=self.truth(self.chance(80)))
        if self.users and self.chance(25):
            file |= {"owner": self.pick(*self.users), "defer": True}
        return file

    def commands(self, name: str) -> list[Any]:
        return [self.pick(f"echo {name} {self.number()} >>/srv/order", ["sh", "-c", f"echo \"it's\" {name} $0 >>/srv/order", str(self.number())])
                for _ in range(self.pick(1, 2))]

    def config(self, features: tuple[str, ...]) -> dict[str, Any]:
        config = self.accounts() if "accounts" in features else {}
        if "files" in features:
            config |= self.some(60, write_files=[self.file() for _ in range(self.pick(1, 2, 3))])
        if "commands" in features:
            config |= self.some(35, runcmd=self.commands("runcmd"), bootcmd=self.commands("bootcmd"), timezone=self.pick("Europe/Berlin", "UTC"),
                                hostname=self.pick("web1", "web1.example.org"))
            config |= self.some(10, packages=["git", "jq"], manage_etc_hosts=True)
        if "problems" in features and self.chance(25):
            config |= self.pick({"timezone": "Europe/Berln"}, {"runcmd": [*self.commands("runcmd"), "false"]}, {"no_such_key": 1},
                                {"write_files": [*config.get("write_files", []), {"path": "/etc/hostname/below", "content": "x"}]})
        return config

    def text(self, config: dict[str, Any]) -> str:
        return "#cloud-config\n" + self.pick(block(config, False), block(config, False), block(config, True), json.dumps(config, indent=1)) + "\n"

    def script(self, name: str) -> str:
        return f"#!/bin/sh\necho {name} {self.number()} >>/srv/order\n"

    def parts(self, config: dict[str, Any]) -> str:
        """The keys are divided between two cloud-configs, with scripts around them."""
        first = {key: value for key, value in config.items() if self.chance(50)}
        parts = [("text/cloud-config", self.text(one)) for one in (first, {key: config[key] for key in config if key not in first}) if one]
        parts = [("text/x-shellscript", self.script("script"))] * self.chance(50) + parts + [("text/x-shellscript", self.script("script"))]
        if self.chance(30):
            return "#cloud-config-archive\n" + block([{"type": kind, "content": text} for kind, text in parts], True) + "\n"
        body = "".join(f"--BOUNDARY\nContent-Type: {kind}\n\n{text}\n" for kind, text in parts)
        return f'Content-Type: multipart/mixed; boundary="BOUNDARY"\nMIME-Version: 1.0\n\n{body}--BOUNDARY--\n'

    def vendor_data(self) -> str:
        config = self.some(50, runcmd=self.commands("vendor"), timezone="Asia/Tokyo", ssh_pwauth=True, disable_root=False, write_files=[self.file()],
                           system_info={"default_user": {"name": "root"}})
        return self.text(config) if config else self.script("vendor")


def generate(seed: int, features: tuple[str, ...] = FEATURES) -> Case:
    generator = Generator(seed)
    config = generator.config(features)
    drive = {"meta-data": META_DATA + "public-keys:\n  - ssh-ed25519 AAAAcloud console\n" * generator.chance(50)}
    drive["user-data"] = generator.parts(config) if "parts" in features and generator.chance(25) else generator.text(config)
    if "parts" in features and generator.chance(20):
        drive["vendor-data"] = generator.vendor_data()
    return Case(drive, IMAGE if generator.chance(30) else "true", PASSWORDS)


def read_case(path: Path) -> Case:
    """A folder is a drive, and a file is the user-data of one."""
    if path.is_dir():
        drive = {str(file.relative_to(path)): file.read_bytes() for file in sorted(path.rglob("*")) if file.is_file()}
    else:
        drive = {"meta-data": META_DATA.encode(), "user-data": path.read_bytes()}
    return Case({name: content.decode(errors="surrogateescape") for name, content in drive.items()}, passwords=PASSWORDS)


def case_of(name: str) -> Case:
    return generate(int(name)) if name.isdigit() else read_case(WRITTEN / name)


def sum_of(case: Case) -> str:
    return hashlib.sha256(repr(case).encode()).hexdigest()[:16]


def recorded_names() -> list[str]:
    return [*sorted(path.name for path in WRITTEN.iterdir()), *map(str, range(1, RECORDED_SEEDS + 1))]
