#!/usr/bin/python3
"""Records what release 0.4.0 has added: its stored data, and the forms of its answers. README.md says what that is.

Usage, as root: FAERING_BUILD=BUILD tests/upgrade/record_0_4.py
BUILD is a build of that release. Data that is there already stays, and the forms are recorded again.
"""
import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from commands import commands_of
from hosts import Hosts
from public_registry import PublicRegistry, files_layer
from record import FILES, KEPT, pack, work
from release_0_4 import ADDRESS, DATA, boot, form_of, settle
from release_cluster import MADE, REPOSITORY, ask, make_hosts, open_data, wait_for
from stores import BUILD

# The image has no program: containers borrow the machine's busybox.
COMPOSE = """name: shop
x-faering: {copy_every: 30d, redirect: www.shop.test=shop.test}
services:
  db:
    image: IMAGE
    command: [/bin/busybox, httpd, -f, -p, "8000", -h, /rows]
    init: true
    volumes: [rows:/rows, /bin/busybox:/bin/busybox:ro]
    x-faering: {recover_after: 10min}
  web:
    image: IMAGE
    command: [/bin/busybox, sh, -c, "echo $$EDITION $$TOKEN >/index.html; exec /bin/busybox httpd -f -p 8000 -h /"]
    init: true
    env_file: .env
    environment: {EDITION: first, TOKEN: "${TOKEN}"}
    volumes: [/bin/busybox:/bin/busybox:ro]
    x-faering: {machines: h1, publish: [8000=shop.test, "8000=:8443"], store: true, roles: {front: "http://localhost:8000/"}}
volumes:
  rows:
"""
SCRIPT = f"""
faering entrance acme none
faering app env set shop TOKEN=sealed OTHER=stored
faering machine cordon h2
faering deploy --yes shop/compose.yaml
faering machine uncordon h2
sed -i s/first/second/ shop/compose.yaml
faering deploy --yes shop/compose.yaml
echo copied >/var/lib/faering/containers/volumes/shop_rows/_data/table
faering volume copy shop_rows
faering volume drill shop --every 30d
ssh-keygen -q -t ed25519 -N '' -C ci -f ci
faering app allow shop ci.pub --max-instances 5 --amounts-to-root
faering entrance address add {ADDRESS}
faering entrance set --access-log on
faering notify add --name chat --format mattermost http://127.0.0.1:5000/chat
faering offsite set offsite.env --every 30d --check-every 30d --passphrase-file passphrase
faering offsite run
"""
COMMANDS = """
faering {status,status --check,machine list,cluster status,cluster network,notify list,volume list,volume copies,offsite show,offsite list} +
faering app {list,ps shop,top shop,versions shop,diff shop,keys,keys shop,env list shop,update shop --check} +
faering entrance {list,show,address list} +
faering fleet whatif {any-1,node-loss h1} +
faering {deploy shop/compose.yaml --dry-run,app resume shop,entrance logs,volume drill nothing,app disallow shop nothing}
"""


def make_data(hosts: Hosts, registry: PublicRegistry) -> None:
    first = hosts[0]
    layer = registry.add("", files_layer({"hello": b"hello\n"}))["digest"]
    image = registry.add_image(layer, architecture="unknown")  # so that the data suits each machine
    registry.tags["1"] = registry.add_list(*({**image, "platform": {"os": "linux", "architecture": name}} for name in ("amd64", "arm64")))
    first.write("/root/work/shop/compose.yaml", COMPOSE.replace("IMAGE", f"{registry.host}/small:1"))
    first.write("/root/work/shop/.env", "OTHER=written\n")
    for name in ("passphrase", "offsite.env"):
        first.write(f"/root/work/{name}", FILES[name])
    boot(hosts)
    join = re.findall(r"faering cluster join .*", first.ok("faering", "cluster", "init"))[0]
    hosts[1].sh(join)
    hosts[2].sh(f"{join} --vote-only")
    wait_for("all vote", lambda: ask(first, "status")["cluster"]["voters"], 3)
    work(first, SCRIPT)
    settle(first)
    for host in hosts:
        host.pull_plug()
    for host in hosts:
        pack(DATA / f"{host.name}.tar.gz", host.root, KEPT)
    pack(DATA / "offsite.tar.gz", hosts.binds[REPOSITORY], ["."])


def main() -> None:
    if sys.argv[1:]:
        sys.exit(__doc__)
    if DATA.name[:7] not in subprocess.check_output([BUILD / "src/cli/faering", "--version"], text=True):
        sys.exit(f"{BUILD} is not a build of {DATA.name}.")
    DATA.mkdir(exist_ok=True)
    if not (DATA / "h1.tar.gz").exists():
        with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, make_hosts(Path(folder), MADE) as hosts, PublicRegistry(hosts) as registry:
            make_data(hosts, registry)
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, open_data(Path(folder), DATA) as hosts:
        boot(hosts)
        settle(hosts[0])
        lines = [json.dumps({"command": command, "form": sorted(form_of(hosts[0], command))}) for command in commands_of(COMMANDS)]
    (DATA / "forms.jsonl").write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")


if __name__ == "__main__":
    main()
