#!/usr/bin/python3
"""Lets a build of Faering live through one of everything, and keeps what it wrote. README.md says what that is.

Usage, as root: FAERING_BUILD=BUILD tests/upgrade/make.py FOLDER
"""
import gzip
import io
import json
import re
import sys
import tarfile
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))

from hosts import Host, wait_until
from updates import BROKEN_KERNEL, UNITS, Site, make_site

CLOUD_CONFIG = "    reboot-strategy: etcd-lock\nruncmd:\n  - touch /root/ran\n"
KEPT_FOLDERS = ["etc/faering", "etc/machine-id", "var/lib/faering", "boot/EFI", "usr/share/faering/update-keys", "usr/share/oem",
                "root/cluster.backup"]
LEFT_OUT = ("update/reserve", "store/spare", "faering/update.env")  # room that is set aside, and the tests' own settings
UNIT = "[Unit]\nDescription={}\n[Service]\nExecStart=/bin/sleep infinity\n[X-Fleet]\n{}\n"

KEYS = """
etcdctl set /app/plain value
etcdctl set /app/text 'größer & "quoted"'
etcdctl set --ttl 2000000000 /app/mortal 'for 63 years'
etcdctl mkdir /app/empty
etcdctl set /_hidden/x secret
for job in 1 2 3; do curl -sf 127.0.0.1:2379/v2/keys/app/queue -d value=job$job; done
etcdctl user add root:secret
etcdctl role add reader
etcdctl role grant reader --path '/app/*' --read
etcdctl user add anna:password
etcdctl user grant anna --roles reader
"""
# The other kinds of commands.
LAST_KEYS = """
etcdctl mk /app/swapped 1
etcdctl update /app/swapped 2
etcdctl set --swap-with-value 2 /app/swapped 3
etcdctl set /app/gone 1
etcdctl rm /app/gone
etcdctl set /app/gone 2
etcdctl rm --with-value 2 /app/gone
"""
# The image has no program: containers borrow the machine's busybox.
CONTAINERS = """
mkdir -p /root/image /root/context
echo hello >/root/image/hello
echo doomed >/root/image/doomed
tar -C /root/image -c . | docker import - small:1
echo added >/root/context/added
printf 'FROM small:1\\nCOPY added /\\nENV BUILT=yes\\n' >/root/context/Dockerfile
docker build -t built:1 /root/context
docker volume create --label for=data kept
docker network create --subnet 172.30.0.0/24 --label for=apps apps
docker create --name stopped -e A=1 --label x=y small:1 /hello
docker run --name exited --network apps --network-alias other -p 8080:80 -v kept:/data -v /bin/busybox:/busybox:ro built:1 \\
    /busybox sh -c 'echo out; echo err >&2; echo run >>/data/runs; /busybox rm -f /doomed; exit 3' || [ $? = 3 ]
docker commit exited committed:1
"""
# Stands in for systemd's store of file descriptors, and prints what an engine that stops has left there.
KEEP_CLIENTS = r"""
import json, os, socket, subprocess
socket.setdefaulttimeout(20)
notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
notify.bind("/run/notify")
engine = subprocess.Popen(["faering-containers", "--listen", "unix:///run/engine.sock", "--store", ""],
                          env={**os.environ, "NOTIFY_SOCKET": "/run/notify"}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
while b"READY=1" not in notify.recv(4096):
    pass
docker = ["docker", "-H", "unix:///run/engine.sock"]
subprocess.run([*docker, "run", "-di", "--name", "running", "--network", "none", "-v", "/bin/busybox:/busybox:ro", "small:1", "/busybox", "cat"],
               check=True, stdout=subprocess.DEVNULL)
clients = []
for target in ("stopped/wait?condition=removed", "running/attach?stream=1&stdin=1&stdout=1"):
    clients.append(socket.socket(socket.AF_UNIX))
    clients[-1].connect("/run/engine.sock")
    clients[-1].sendall(f"POST /v1.44/containers/{target} HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n".encode())
    clients[-1].recv(4096)
clients[-1].sendall(b"attached\n")
clients[-1].recv(4096)
engine.terminate()
while not (fds := socket.recv_fds(notify, 4096, 1)[1]):
    pass
kept = socket.socket(fileno=fds[0])
print(json.dumps([message.decode("latin-1") for message in iter(lambda: kept.recv(1 << 20), b"")], indent=1))
engine.wait()
"""


def join(host: Host, founder: Host, *options: str) -> None:
    token = re.findall(r"FJ1-\S+", founder.ok("faering", "cluster", "token", *options))[0]
    host.ok("faering", "cluster", "join", founder.address, token)


def fail_an_update(site: Site, host: Host) -> None:
    site.publish(2, BROKEN_KERNEL)
    host.ok("faering", "host", "update")
    site.until_rests(host, 1, ["1", "2+0-2"])
    host.wait_booted()
    host.ok("systemctl", "stop", "update-engine")
    site.publish(3)


def take_reboot_lock(host: Host) -> None:
    request = json.dumps({"client_params": {"id": "agent", "group": "default"}})
    host.ok("systemd-run", "faering-update", "fleetlock")
    wait_until("it has the lock", lambda: host.run("curl", "-f", "-H", "fleet-lock-protocol: true", "-d", request,
                                                   "http://127.0.0.1:2373/v1/pre-reboot").returncode == 0)


def change_members(first: Host, second: Host, third: Host) -> None:
    """Of two voters one stops voting, which is the command of level 2. In the end the first is alone again."""
    def roles() -> list[str]:
        return sorted(re.findall(r" (leader|voter|copy) +answers", first.run("faering", "cluster", "status").stdout))

    join(second, first)
    join(third, first)
    wait_until("all three vote", lambda: roles() == ["leader", "voter", "voter"])
    third.ok("faering", "cluster", "leave")
    wait_until("one of two votes", lambda: roles() == ["copy", "leader"])
    second.ok("faering", "cluster", "leave")
    wait_until("one is left", lambda: roles() == ["leader"])


def start_units(host: Host) -> None:
    machine = host.read("/etc/machine-id").strip()
    host.write("/root/web@.service", UNIT.format("a page", "Conflicts=web@*"))
    host.write("/root/everywhere.service", UNIT.format("on all machines", "Global=true"))
    host.write("/root/idle.service", UNIT.format("only submitted", ""))
    host.write("/root/next", UNIT.format("a newer page", "Conflicts=web@*"))
    host.sh(f"""cd /root
        fleetctl submit web@.service idle.service
        fleetctl start web@1.service everywhere.service
        faering fleet update web@1.service --file next
        faering fleet cordon {machine}
        systemd-run --unit other-fleet faering-fleet --config /dev/null --supervisor fake --state-dir /run/other --listen unix:///run/other.sock \\
            --etcd_key_prefix /mine/fleet/""")
    wait_until("the other fleet has announced its prefix", lambda: host.run("etcdctl", "ls", "/_faering/guarded").returncode == 0)
    host.ok("systemctl", "stop", "other-fleet")


def pack(path: Path, root: Path, names: list[str]) -> None:
    def without_room(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
        entry.uname = entry.gname = ""
        return None if entry.name.endswith(LEFT_OUT) else entry

    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w", format=tarfile.GNU_FORMAT) as archive:
        for name in names:
            archive.add(root / name, name, filter=without_room)
    path.write_bytes(gzip.compress(data.getvalue(), mtime=0))


def make(site: Site, to: Path) -> None:
    host = site.add(CLOUD_CONFIG)
    host.wait_booted()
    host.write(f"{UNITS}/faering-store.service.d/snapshots.conf", "[Service]\nEnvironment=ETCD_SNAPSHOT_COUNT=50\n")
    host.sh("systemctl daemon-reload; faering cluster init")
    fail_an_update(site, host)
    second, third = site.hosts.add(), site.hosts.add()
    site.hosts.power_on()
    change_members(host, second, third)
    host.sh(KEYS)
    start_units(host)
    host.sh(CONTAINERS)
    host.sh("echo passphrase >/root/passphrase; faering backup --passphrase-file /root/passphrase /root/cluster.backup")
    host.sh(f"rm -r {UNITS}/faering-store.service.d/snapshots.conf; systemctl daemon-reload; faering cluster restart")
    # No snapshot follows, so the rest is read from the log.
    change_members(host, second, third)
    join(third, host, "--worker")
    take_reboot_lock(third)
    third.pull_plug()
    host.sh(LAST_KEYS)
    (to / "keys.json").write_text(host.ok("curl", "-sf", "127.0.0.1:2379/v2/keys/app?recursive=true&sorted=true&quorum=true"))
    host.ok("systemctl", "stop", "faering-containers")
    (to / "kept-clients.json").write_text(host.ok("python3", "-c", KEEP_CLIENTS))
    host.pull_plug()
    pack(to / "machine.tar.gz", host.root, KEPT_FOLDERS)
    pack(to / "published.tar.gz", site.folder, [f"www/{site.published.name}/{name}" for name in
                                                ("manifest", "faering_3.manifest", "faering_3.usr", "faering_3.efi")])


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    to = Path(sys.argv[1])
    to.mkdir()  # data that was kept is never replaced
    with tempfile.TemporaryDirectory() as folder, make_site(Path(folder)) as site:
        make(site, to)


if __name__ == "__main__":
    main()
