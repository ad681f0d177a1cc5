#!/usr/bin/python3
"""Records release 0.3.0: the data that it stores, and what its commands print about that data. README.md says what that is.

Usage, as root: FAERING_BUILD=BUILD tests/upgrade/record.py [RECORD…]
BUILD is a build of that release. Data that is there already stays. The records that are named, or else all, are made again.
"""
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from commands import RECORDS, commands_of, usage_commands
from hosts import Host, Hosts, wait_until
from release_cluster import DATA, MADE, RELEASE, REPOSITORY, STAGES, ask, make_hosts, open_data, wait_for
from release_records import run, write
from stores import BUILD

KEPT = ["etc/faering", "var/lib/faering", "srv", "root/.config", "root/work"]
LEFT_OUT = ["store/spare", "offsite/cache"]  # room that is set aside, and what restic can make again
SLEEPER = "[Unit]\nDescription={}\n[Service]\nExecStart=/bin/sh -c 'echo hello from %n; exec sleep infinity'\n[X-Fleet]\n{}\n"
# The image has no program: containers borrow the machine's busybox.
COMPOSE = """name: shop
x-faering: {copy_every: 30d, machines: h1}
services:
  db:
    image: small:1
    command: [/bin/busybox, sh, -c, "echo db is ready; trap exit TERM; /bin/busybox sleep 86400 & wait"]
    volumes: [rows:/rows, /bin/busybox:/bin/busybox:ro]
    secrets: [password]
  web:
    image: small:1
    command: [/bin/busybox, sh, -c, "echo web is ready; echo $$EDITION >/index.html; trap exit TERM; /bin/busybox httpd -f -p 8000 -h / & wait"]
    environment: {EDITION: %s}
    volumes: [/bin/busybox:/bin/busybox:ro]
    x-faering: {publish: 8000=shop.test}
volumes:
  rows:
secrets:
  password: {file: ./password}
"""
FILES = {
    "shop/compose.yaml": COMPOSE % "first",
    "shop/password": "the shop's secret\n",
    "shop/next.yaml": "services: {web: {environment: {EDITION: third}}}\n",
    "image/hello": "hello\n",
    "web@.service": SLEEPER.format("a page", "MachineName=h%i"),
    "everywhere.service": SLEEPER.format("on all machines", "Global=true"),
    "idle.service": SLEEPER.format("only submitted", ""),
    "loaded.service": SLEEPER.format("placed, but not started", "MachineName=h1"),
    "nowhere.service": SLEEPER.format("no machine fits", "MachineMetadata=disk=tape"),
    "notes.service": SLEEPER.format("has data without a copy", "MachineName=h2\nVolume=/srv/notes"),
    "new.service": SLEEPER.format("not in the cluster", "Memory=1M"),
    "broken.service": "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'exit 3'\n[X-Fleet]\nMachineName=h1\n",
    "faulty.service": "[Service]\nExecStrat=/bin/true\n[X-Fleet]\nGlobal=perhaps\n",
    "door": "open sesame\n",
    "passphrase": "passphrase\n",
    "offsite.env": f"RESTIC_REPOSITORY={REPOSITORY}\nRESTIC_PASSWORD=made-for-this-test\n",
    "cloud-config.yml": "#cloud-config\nwrite_files:\n  - path: /srv/greeting\n    content: hello\n",
    "faulty.yml": "#cloud-config\nwrite_fils: []\nhostname: [1]\n",
}
UNITS = r"""
printf '[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/cp /run/faering/files/%%n/door /run/door\n[X-Fleet]\nMachineName=h1\nFiles=%s\n' \
    $(faering files add door door) >door.service
faering files add unused passphrase
faering fleet submit web@.service idle.service
faering fleet load loaded.service
for unit in web@1 web@2 everywhere door notes; do faering fleet start --yes $unit.service; done
faering fleet start --no-block nowhere.service
faering fleet start broken.service || [ $? = 1 ]
"""
KEYS = """
etcdctl set /app/plain value
etcdctl set /app/text 'größer & "quoted"'
etcdctl mkdir /app/empty
etcdctl set /app/deep/key 1
etcdctl role add reader
etcdctl role grant reader --path '/app/*' --read
etcdctl user add anna:password
etcdctl user grant anna --roles reader
"""
CONTAINERS = """
docker volume create --label for=data kept
docker network create --subnet 172.30.0.0/24 --label for=apps apps
docker create --name created -e A=1 --label x=y small:1 /hello
docker run --name exited --network apps -p 8080:80 -v kept:/data -v /bin/busybox:/bin/busybox:ro small:1 \
    /bin/busybox sh -c 'echo out; echo err >&2; echo new >/new; exit 3' || [ $? = 3 ]
"""
APPLICATION = """
faering entrance acme none
faering deploy --yes shop/compose.yaml
echo first >/var/lib/faering/containers/volumes/shop_rows/_data/table
faering volume copy shop_rows
sed -i s/first/second/ shop/compose.yaml
faering deploy --yes shop/compose.yaml
echo second >/var/lib/faering/containers/volumes/shop_rows/_data/table
faering volume copy shop_rows
echo third >/var/lib/faering/containers/volumes/shop_rows/_data/table
"""
ENTRANCE = """
faering entrance limit shop.test 127.0.0.1 192.0.2.0/24
echo 'correct horse' | faering entrance password shop.test ann --password-stdin
faering entrance set --proxies 198.51.100.0/24
"""
CLIENTS = """
mkdir -p -m 700 /root/.ssh /run/sshd
ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
printf 'HostKey /root/.ssh/id_ed25519\\nAuthorizedKeysFile /root/.ssh/id_ed25519.pub\\nUsePAM no\\nStrictModes no\\n' >/root/sshd_config
echo "10.77.0.11 $(cat /root/.ssh/id_ed25519.pub)" >/root/.ssh/known_hosts
systemd-run -p Type=notify /usr/sbin/sshd -D -f /root/sshd_config
faering context add prod root@10.77.0.11
faering context use default
faering cert create viewer --read-only
faering cert create former
faering cert revoke former
"""
SERVICES = """
echo secret | faering registry login 127.0.0.1:5000 -u me --password-stdin
faering notify add --name hook --after 1s http://127.0.0.1:5000/hook
faering notify add --name phone --format ntfy --after 1s http://127.0.0.1:5000/phone
faering offsite set offsite.env --every 30d --passphrase-file passphrase
faering offsite run
faering backup --passphrase-file passphrase cluster.backup
faering boot apply cloud-config.yml
"""


def work(host: Host, script: str) -> None:
    for line in script.replace("\\\n", "").strip().splitlines():
        print(line, host.sh(f"cd /root/work; {line}"), sep="\n", flush=True)


def pack(archive: Path, root: Path, kept: list[str]) -> None:
    subprocess.run(["tar", "-C", root, "--numeric-owner", "--xattrs", "--sparse", "--sort=name", *(f"--exclude={one}" for one in LEFT_OUT),
                    "-I", "gzip -9n", "-cf", archive, *(one for one in kept if (root / one).exists())], check=True)


def make_data(hosts: Hosts) -> None:
    first, second = hosts[0], hosts[1]
    for name, text in FILES.items():
        first.write(f"/root/work/{name}", text)
    second.write("/srv/notes/note", "a note\n")
    first.power_on()
    second.power_on()
    second.sh(re.findall(r"faering cluster join .*", first.ok("faering", "cluster", "init"))[0])
    wait_for("both are up", lambda: [one["state"] for one in ask(first, "status")["machines"]], ["up", "up"])
    work(first, "tar -C image -c . | docker import - small:1")
    for script in (KEYS, UNITS, CONTAINERS, APPLICATION, ENTRANCE, CLIENTS, SERVICES):
        work(first, script)
    work(first, "faering machine cordon h2")
    wait_for("both receivers have a message", lambda: [bool(one["delivered"]) for one in ask(first, "notify", "list")["receivers"]], [True, True])
    wait_until("the last event is stored", lambda: "cordoned" in second.ok("faering", "events", "h2"))
    for host in (first, second):
        host.pull_plug()
    for host in (first, second):
        pack(DATA / f"{host.name}.tar.gz", host.root, KEPT)
    pack(DATA / "offsite.tar.gz", hosts.binds[REPOSITORY], ["."])


def record(hosts: Hosts, names: set[str]) -> None:
    for stage in STAGES:
        if not any(names & set(one.records) for one in STAGES[STAGES.index(stage):] if one.host == stage.host):
            continue
        stage.enter(hosts)
        host = hosts[stage.host]
        for name in filter(names.__contains__, stage.records):
            commands = usage_commands(host, name.removeprefix("usage-")) if name.startswith("usage-") else commands_of(RECORDS[name])
            write(DATA / f"{name}.txt", run(host, name, commands, stage.at_once))
            print(f"{name}: {len(commands)} commands", flush=True)


def main() -> None:
    known = {name for stage in STAGES for name in stage.records}
    if not set(sys.argv[1:]) <= known:
        sys.exit(__doc__)
    if RELEASE[:7] not in subprocess.check_output([BUILD / "src/cli/faering", "--version"], text=True):
        sys.exit(f"{BUILD} is not a build of {RELEASE}.")
    DATA.mkdir(exist_ok=True)
    if not (DATA / "h1.tar.gz").exists():
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, make_hosts(Path(folder), MADE) as hosts:
            make_data(hosts)
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, open_data(Path(folder)) as hosts:
        record(hosts, set(sys.argv[1:]) or known)


if __name__ == "__main__":
    main()
