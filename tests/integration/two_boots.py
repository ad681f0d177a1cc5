"""Boots a throw-away machine twice, with faering-boot or with cloud-init, and describes what each boot has changed.

The machine is a folder in memory with an overlay of another system's /usr. It has no network, and no privileges outside
its own user namespace. Programs that would need systemd or a mirror are stand-ins. Between the boots, an administrator
edits the new files and adds an SSH key.
"""
import contextlib
import ctypes
import json
import os
import random
import re
import shlex
import shutil
import stat
import subprocess
import sys
import tempfile
import threading
import zlib
from collections.abc import Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from socketserver import UnixStreamServer

from boot_machine import Handler

BOOT_SECONDS = 60
CERTIFICATES = "ssl/certs/ca-certificates.crt"  # cloud-init does not start without them
DRIVE = "/media/drive"
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
GROUPS = {"root": 0, "adm": 4, "dialout": 20, "cdrom": 24, "floppy": 25, "sudo": 27, "audio": 29, "dip": 30, "www-data": 33, "shadow": 42,
          "video": 44, "plugdev": 46, "users": 100, "nogroup": 65534}
ETC = {
    "passwd": "root:x:0:0:root:/root:/bin/bash\nwww-data:x:33:33::/var/www:/usr/sbin/nologin\nnobody:x:65534:65534::/nonexistent:/usr/sbin/nologin\n",
    "shadow": "".join(f"{name}:*:19000:0:99999:7:::\n" for name in ("root", "www-data", "nobody")),
    "group": "".join(f"{name}:x:{number}:\n" for name, number in GROUPS.items()),
    "gshadow": "".join(f"{name}:*::\n" for name in GROUPS),
    "login.defs": "USERGROUPS_ENAB yes\nHOME_MODE 0700\nENCRYPT_METHOD SHA512\n",
    "default/useradd": "SHELL=/bin/sh\n",
    "default/locale": "LANG=C.UTF-8\n",
    "nsswitch.conf": "passwd: files\ngroup: files\nshadow: files\nhosts: files\n",
    "hostname": "image\n",
    "hosts": "127.0.0.1 localhost\n",
    "fstab": "",
    "os-release": "ID=debian\nVERSION_ID=13\nVERSION_CODENAME=trixie\n",
    "sudoers": "@includedir /etc/sudoers.d\n",
    "sudoers.d/README": "",
    "skel/.profile": "# of the image\n",
    "ssh/sshd_config": "Include /etc/ssh/sshd_config.d/*.conf\nPasswordAuthentication no\n",
    "ssh/sshd_config.d/README": "",
    "cloud/cloud.cfg.d/99-test.cfg": "datasource_list: [%s]\nnetwork: {config: disabled}\nssh_genkeytypes: [ed25519]\nresize_rootfs: false\n"
                                     "growpart: {mode: 'off'}\nno_ssh_fingerprints: true\nssh: {emit_keys_to_console: false}\n",
}
STAND_INS = ("systemctl apt-get apt-cache apt eatmydata locale-gen update-locale debconf-set-selections curl wget shutdown reboot "
             "service sleep systemd-detect-virt hostnamectl").split()
STAND_IN = """#!/bin/sh
echo "${0##*/} $*" >>/var/log/commands
case ${0##*/} in
eatmydata) exec "$@";;
apt-cache) grep -rohE '[a-z0-9][a-z0-9.+-]+' /media/drive;;
update-locale) for word; do case $word in LANG=*) echo "$word" >/etc/default/locale;; esac; done;;
curl|wget|systemd-detect-virt) exit 1;;
esac
"""
# Files of the two programs themselves, and those whose meaning is described instead of their text.
NOT_COMPARED = re.compile(r"/(proc|dev|run|media|var/log|var/tmp|var/cache|var/lib/(cloud|faering|coreos-cloudinit)|etc/(cloud|pam\.d|alternatives))$"
                          r"|/etc/(passwd|shadow|group|gshadow|subuid|subgid)-?$|/etc/(\.pwd\.lock|hosts)$|/etc/sudoers\.d/90-(cloud-init|faering)-"
                          r"|/etc/ssh/(ssh_host_|sshd_config\.d/(50-cloud-init|10-faering-boot))|.*/(\.ssh/authorized_keys\.d|__pycache__)$"
                          r"|/root/\.ssh$")
# All stages in one process, as loading cloud-init takes most of the time.
CLOUD_INIT = """
import os, sys
import jsonschema
from cloudinit.cmd import main
for stage in ("init --local", "init", "modules --mode config", "modules --mode final"):
    if os.fork() == 0:
        sys.argv = ["cloud-init", *stage.split()]
        sys.exit(main.main())
    os.wait()
"""


@dataclass
class Case:
    drive: dict[str, str]  # the files of a NoCloud or OpenStack drive; bytes that are not UTF-8 as surrogates
    image: str = "true"  # a script that prepares the machine
    passwords: list[str] = field(default_factory=list)  # those that are tried on each account


@dataclass
class Outcome:
    changes: dict[str, str]  # "1 user anna" is that account after the first boot, if that boot has changed it
    output: str


def boot_twice(case: Case, system: Path, program: Path | None) -> Outcome:
    """`system` has the /usr to use. `program` is faering-boot, or None for the cloud-init of `system`."""
    with tempfile.TemporaryDirectory(prefix="faering-boots-") as folder:
        order = {"case": asdict(case), "system": str(system), "program": program and str(program), "folder": folder}
        done = subprocess.run(["unshare", "--mount", "--net", "--ipc", "--pid", "--kill-child", "--mount-proc", sys.executable, __file__],
                              input=json.dumps(order), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return Outcome(**json.loads(done.stdout))


def write(path: Path, text: str, mode: int = 0o644) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode(errors="surrogateescape"))
    path.chmod(mode)


def read(path: Path) -> str:
    return path.read_text(errors="replace") if path.is_file() else ""


def mount(*arguments: str | Path) -> None:
    subprocess.run(["mount", *arguments], check=True)


def password_of(hashed: str, passwords: list[str]) -> str:
    if hashed[:1] in ("!", "*"):
        return "none"
    crypt = ctypes.CDLL("libcrypt.so.1").crypt
    crypt.restype = ctypes.c_char_p
    return next((f"is {one}" for one in passwords if crypt(one.encode(), hashed.encode()) == hashed.encode()), "set" if hashed else "empty")


class Machine:
    def __init__(self, folder: Path, system: Path, case: Case):
        self.root, self.upper, self.case = folder / "root", folder / "upper", case
        self.log = folder / "log"
        mount("-t", "tmpfs", "-o", "size=512M,mode=755", "tmpfs", folder)
        for name in "usr proc dev run tmp root home srv opt mnt var/log var/lib var/tmp var/cache ../upper ../work".split():
            os.makedirs(os.path.normpath(self.root / name))
        (self.root / "tmp").chmod(0o1777)
        for name in ("bin", "sbin", "lib", "lib64"):
            (self.root / name).symlink_to(f"usr/{name}")
        mount("-t", "overlay", "-o", f"lowerdir={system / 'usr'},upperdir={self.upper},workdir={folder / 'work'}", "overlay", self.root / "usr")
        mount("-t", "proc", "proc", self.root / "proc")
        mount("-o", "remount,bind,ro", self.root / "proc")
        for name in ("null", "zero"):
            (self.root / "dev" / name).touch()
            mount("--bind", f"/dev/{name}", self.root / "dev" / name)
        (self.root / "dev/urandom").write_bytes(random.Random(0).randbytes(1 << 16))  # both machines make the same passwords
        for name, target in {"fd": "", "stdin": "/0", "stdout": "/1", "stderr": "/2"}.items():
            (self.root / "dev" / name).symlink_to(f"/proc/self/fd{target}")
        self.fill_etc(system)
        for name in STAND_INS:
            write(self.root / "usr/local/sbin" / name, STAND_IN, 0o755)
        for name, text in case.drive.items():
            write(self.root / DRIVE[1:] / name, text)
        # This process holds the machine's user namespace, and ends with the process namespace.
        self.holder = subprocess.Popen(["unshare", "--user", "--uts", "sh", "-c", "echo; read _"],  # pylint: disable=consider-using-with
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.holder.stdout and self.holder.stdout.readline()
        for name in ("uid_map", "gid_map"):
            Path(f"/proc/{self.holder.pid}/{name}").write_text("0 0 65536", encoding="ascii")
        assert self.run("sh", "-ec", f"echo image >/etc/hostname; hostname image; {case.image}") == 0, read(self.log)

    def fill_etc(self, system: Path) -> None:
        (self.root / "etc").mkdir()
        taken = [name for name in ("pam.d", "security", "alternatives", "ld.so.cache", "cloud", CERTIFICATES) if (system / "etc" / name).exists()]
        subprocess.run(["cp", "-a", "--parents", *taken, self.root / "etc"], cwd=system / "etc", check=True)
        source = "NoCloud" if "meta-data" in self.case.drive else "ConfigDrive"
        for name, text in ETC.items():
            write(self.root / "etc" / name, text.replace("%s", source))
        (self.root / "etc/sudoers.d").chmod(0o750)
        (self.root / "var/lib/cloud/seed").mkdir(parents=True)
        (self.root / "var/lib/cloud/seed" / ("nocloud" if source == "NoCloud" else "config_drive")).symlink_to(DRIVE)

    def install(self, program: Path) -> None:
        """Also copies the libraries that the machine's /usr lacks."""
        shutil.copy(program, self.root / "usr/sbin/faering-boot")
        for library in re.findall(r"=> (/\S+)", subprocess.run(["ldd", program], capture_output=True, text=True, check=True).stdout):
            if not os.path.lexists(self.root / library[1:]):
                (self.root / library[1:]).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(library, self.root / library[1:])

    def run(self, *command: str) -> int:
        environment = {"PATH": PATH, "LANG": "C.UTF-8"}  # sanitizers report to the log: a folder for their reports would count as a change
        with self.log.open("a") as log:
            return subprocess.run(["nsenter", f"--target={self.holder.pid}", "--user", "--uts", "chroot", self.root, *command], env=environment,
                                  stdin=subprocess.DEVNULL, stdout=log, stderr=log, timeout=BOOT_SECONDS, check=False).returncode

    def start_unit(self, name: str) -> None:
        """Runs the commands of a unit that faering-boot has written."""
        text = read(self.root / "run/systemd/system" / name) or read(self.root / "etc/systemd/system" / name)
        variables = [word for line in re.findall(r"^Environment=(.*)", text, re.M) for word in shlex.split(line)]
        for line in re.findall(r"^ExecStart(?:Pre|Post)?=[-+:]*(.*)", text, re.M):
            self.run("env", *variables, *shlex.split(line.replace("$$", "$").replace("%%", "%")))

    def boot(self, ours: bool) -> None:
        shutil.rmtree(self.root / "run")
        (self.root / "run/faering").mkdir(parents=True)
        if not ours:
            self.run("/usr/bin/python3", "-c", CLOUD_INIT)
            return
        Handler.requests.clear()
        with UnixStreamServer(str(self.root / "run/faering/init.sock"), Handler) as server:
            threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
            code = self.run("faering-boot", "-from-configdrive", DRIVE)
            assert code in (0, 1), read(self.log)
            for request in Handler.requests:
                if unit := re.search(r"/units/(.*)/(re)?start", request):
                    self.start_unit(unit[1])
            server.shutdown()

    def table(self, name: str) -> list[list[str]]:
        return [line.split(":") for line in read(self.root / "etc" / name).splitlines()]

    def files(self, folder: Path, shown: str = "") -> Iterator[tuple[str, Path]]:
        for path in sorted(folder.iterdir()):
            name = f"{shown}/{path.name}"
            if name == "/usr":
                yield from self.files(self.upper, name)
            elif not NOT_COMPARED.match(name):
                yield name, path
                if path.is_dir() and not path.is_symlink():
                    yield from self.files(path, name)

    def describe_accounts(self) -> Iterator[tuple[str, str]]:
        groups = {row[2]: row[0] for row in self.table("group")}
        for name, _, number, group, comment, home, shell in self.table("passwd"):
            yield f"user {name}", f"{groups.get(group)}:{comment}:{home}:{shell}"
            yield f"uid {name}", number
            lines = read(self.root / home[1:] / ".ssh/authorized_keys").splitlines()
            # A key that only tells root to use another account opens nothing.
            yield f"keys {name}", "\n".join(sorted({re.sub(r".*command=.*exit 142\" ", "redirected ", line.strip()) for line in lines
                                                    if line.strip() and not (name == "root" and "exit 142" in line)}))
            yield f"groups {name}", ",".join(sorted(row[0] for row in self.table("group") if name in row[3].split(",")))
        for row in self.table("shadow"):
            yield f"password {row[0]}", password_of(row[1], self.case.passwords) + (", expired" if row[2] == "0" else "")
            yield f"expiry {row[0]}", ":".join(row[6:8]).strip(":")
        for number, name in groups.items():
            yield f"group {name}", "exists"
            yield f"gid {name}", number
        rules = [line for path in self.root.glob("etc/sudoers.d/90-[cf]*") for line in read(path).splitlines() if line and line[0] != "#"]
        for name in {rule.split()[0] for rule in rules}:
            yield f"sudo {name}", "\n".join(rule for rule in rules if rule.split()[0] == name)

    def describe(self) -> dict[str, str]:
        state = dict(self.describe_accounts())
        users, groups = ({int(row[2]): row[0] for row in self.table(name)} for name in ("passwd", "group"))
        for name, path in self.files(self.root):
            status = path.lstat()
            text = "folder" if stat.S_ISDIR(status.st_mode) else "special"
            if path.is_symlink():
                text = f"link to {os.readlink(path)}"
            elif name.endswith("/.ssh/authorized_keys"):
                text = "keys"
            elif path.is_file():
                content = re.sub(rb"(?m)^# Created by cloud-init .*\n", b"", path.read_bytes())
                text = repr(content)[1:] if len(content) < 200 else f"{len(content)} bytes, sum {zlib.crc32(content):08x}"
            state[f"file {name}"] = f"{stat.S_IMODE(status.st_mode):04o} {users.get(status.st_uid)}:{groups.get(status.st_gid)} {text}"
        settings = "".join(read(path) for path in [*sorted(self.root.glob("etc/ssh/sshd_config.d/*.conf")), self.root / "etc/ssh/sshd_config"])
        state["sshd passwords"] = "".join(re.findall(r"^PasswordAuthentication (\w+)", settings, re.M)[:1])
        state["hosts"] = " ".join(dict.fromkeys(" ".join(re.findall(r"^127\.0\.1\.1\s+(.*)", read(self.root / "etc/hosts"), re.M)).split()))
        installs = re.findall(r"^apt-get .*\binstall (.*)", read(self.root / "var/log/commands"), re.M)
        state["packages"] = " ".join(sorted(word for line in installs for word in line.split() if word[0] != "-" and "::" not in word))
        return {key: value for key, value in state.items() if value}

    def change_by_hand(self, changed: dict[str, str]) -> None:
        for name, path in self.files(self.root):
            if f"file {name}" in changed and path.is_file() and not path.is_symlink() and not re.search(r"/\.ssh/|/etc/(hostname|timezone)", name):
                with (self.root / name[1:]).open("a") as file:
                    file.write("# edited\n")
        for name, _, number, group, _, home, _ in self.table("passwd"):
            if (name == "root" or int(number) >= 1000) and (self.root / home[1:]).is_dir():
                self.run("setpriv", f"--reuid={number}", f"--regid={group}", "--clear-groups", "sh", "-c",
                         'umask 077; cd "$0" && mkdir -p .ssh && echo ssh-ed25519 AAAAbyhand colleague >>.ssh/authorized_keys', home)


def changes_between(before: dict[str, str], after: dict[str, str]) -> dict[str, str]:
    return {key: after.get(key, "gone") for key in sorted(before.keys() | after.keys()) if before.get(key) != after.get(key)}


def main() -> None:
    assert os.getpid() == 1, "this runs only in the namespaces that boot_twice() makes"
    order = json.load(sys.stdin)
    os.umask(0o022)
    machine = Machine(Path(order["folder"]), Path(order["system"]), Case(**order["case"]))
    if order["program"]:
        machine.install(Path(order["program"]))
    changes = {}
    for number in (1, 2):
        before = machine.describe()
        with contextlib.suppress(subprocess.TimeoutExpired):  # what a script that hangs has left undone is a difference
            machine.boot(bool(order["program"]))
        changed = changes_between(before, machine.describe())
        changes.update({f"{number} {key}": value for key, value in changed.items()})
        if number == 1:
            machine.change_by_hand(changed)
    json.dump(asdict(Outcome(changes, read(machine.log))), sys.stdout)


if __name__ == "__main__":
    main()
