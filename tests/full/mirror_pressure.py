"""Memory and dirty pages on the machines of mirror_cluster.py: what a frozen mirror does to its neighbours, and a long lack of memory."""
import time
from dataclasses import dataclass

from mirror_cluster import MirrorCluster, MirrorGuest
from mirror_faults import BOOT_ID, CUT_LINK, MEND_LINK

FRONT = "shop.front.1"
HOG_MIB = 180  # more than the guests allow to be dirty, and less than is free in the mirror
HOG = f"while dd if=/dev/zero of=/files/hog bs=1M count={HOG_MIB} conv=notrunc 2>/dev/null; do :; done"
# Each prints the machine's uptime before and after each of its writes. The last two run in a container, on the machine's own disk.
PROBES = {
    "store": "curl -fsS -o /dev/null --unix-socket /run/faering/store/client.sock -X PUT -d value=1 http://localhost/v2/keys/probe",
    "commit": "dd if=/dev/zero of=/tmp/commit bs=4k count=1 conv=notrunc,fsync 2>/dev/null",
    "upload": "dd if=/dev/zero of=/tmp/upload bs=1M count=4 conv=fsync 2>/dev/null",
}
REPEAT = 'while read -r before _ </proc/uptime; do echo "began $before"; {} && read -r after _ </proc/uptime && echo "ended $after"; sleep 1; done'
BALLAST, SPARED_MIB = "/run/ballast", 40
FILL_MEMORY = f"""mkdir -p {BALLAST}; mountpoint -q {BALLAST} || mount -t tmpfs -o size=100% ballast {BALLAST}
more=$(awk '/^MemAvailable/ {{ print int($2 / 1024) - {SPARED_MIB} }}' /proc/meminfo); [ $more -le 0 ] || fallocate -l ${{more}}M $(mktemp -p {BALLAST})"""
RUN_OUT_OF_MEMORY = "choom -n 1000 -- dd if=/dev/zero of=/dev/null bs=600M count=1"


@dataclass(frozen=True)
class Freeze:
    kernel: str
    seconds: float  # until the device was given up
    dirty_mib: int  # on the whole machine, at the end
    longest: dict[str, float]  # of each probe, in seconds; infinite if one has failed


def read_uptime(guest: MirrorGuest) -> float:
    return float(guest.sh("cat /proc/uptime").split()[0])


def find_longest(log: str, begun: float, ended: float) -> float:
    """Of the writes that were under way at some time in between."""
    words = log.split()
    marks = list(zip(words[::2], map(float, words[1::2]), strict=True))
    took = [(after if next_word == "ended" else float("inf")) - before for (word, before), (next_word, after) in zip(marks, marks[1:], strict=False)
            if word == "began" and before < ended and after > begun]
    return max(took, default=float("inf"))


def freeze_with_dirty_pages(cluster: MirrorCluster, is_foreign: bool) -> Freeze:
    """Freezes the home's device under a writer that does not sync, until fleet gives it up. The store keeps its majority.

    With `is_foreign`, another control group has just written the same file. The kernel then counts the dirty pages for that one, and does not slow
    a writer down that has no other files."""
    home = cluster.member("home")
    home.sh(f"systemd-run -q -u probe-store sh -c '{REPEAT.format(PROBES['store']).replace('$', '$$')} >/run/probe-store'")
    for name in ("commit", "upload"):
        home.sh(f"docker run -d --name {name} --network none mirror-shop sh -c '{REPEAT.format(PROBES[name])}'")
    if is_foreign:
        home.sh("cd /var/lib/faering/containers/volumes/shop_files/_data; rm -f hog; dd if=/dev/zero of=hog bs=1M count=1 2>&1")
    home.sh("docker run -d --name hog --network none -v shop_files:/files mirror-shop sleep 1000")
    write, freeze = f"docker exec -d hog sh -c '{HOG}'", f"drbdsetup suspend-io {cluster.minor}"
    home.sh(f"{freeze}; {write}" if is_foreign else f"{write}; sleep 4; {freeze}")
    begun = read_uptime(home)
    cluster.clock.sleep(25)
    dirty = int(home.sh("awk '/^(Dirty|Writeback):/ { sum += $2 } END { print sum }' /proc/meminfo")) // 1024
    cluster.clock.wait_until(home.drbd, lambda: " s---" not in home.drbd(), 30)
    ended = read_uptime(home)
    cluster.await_writes()
    logs = {"store": home.sh("systemctl stop probe-store; cat /run/probe-store"),
            **{name: home.sh(f"docker logs {name}; docker rm -f {name} >/dev/null") for name in ("commit", "upload")}}
    home.sh(f"docker rm -f hog; docker exec {FRONT} rm -f /files/hog")
    return Freeze(home.sh("uname -r"), ended - begun, dirty, {name: find_longest(log, begun, ended) for name, log in logs.items()})


def press(cluster: MirrorCluster, seconds: float) -> str:
    """Leaves both machines next to no memory, for so long by the real clock. Meanwhile the mirror is written to without a sync, the kernel
    has to kill a process on each, and the link breaks, so that the fence handler must start. Returns a line about it."""
    pair, begun, end, rounds = [cluster.member("home"), cluster.member("partner")], cluster.clock.now(), time.monotonic() + seconds, 0
    boots = [guest.sh(BOOT_ID) for guest in pair]
    try:
        while time.monotonic() < end:
            rounds += 1
            for guest in pair:
                guest.sh(FILL_MEMORY)
            home = cluster.member("home")
            home.sh(f"docker exec -d {FRONT} dd if=/dev/zero of=/files/hog bs=1M count={2 * SPARED_MIB} conv=notrunc")
            for guest in pair:
                assert guest.ssh(RUN_OUT_OF_MEMORY).returncode != 0
            if rounds % 2 == 0:
                home.sh(CUT_LINK)
                cluster.await_writes()
                home.sh(MEND_LINK)
            cluster.await_writes()
            cluster.await_paired()
    finally:
        for guest in pair:
            guest.ssh(f"umount {BALLAST}")
    cluster.member("home").sh(f"docker exec {FRONT} rm /files/hog")
    assert boots == [guest.sh(BOOT_ID) for guest in pair]
    cluster.check_kernels()
    kills = [guest.sh("awk '/^oom_kill/ { print $2 }' /proc/vmstat") for guest in pair]
    return f"{rounds} rounds in {cluster.clock.now() - begun:.0f} s of the guests, {' and '.join(kills)} kills, has all {cluster.check_rows()} writes"
