"""Two small guests with Debian's kernels and nothing but DRBD, which play the transcripts of tests/sim-fleet/drbd-script.c.

Node a has this machine's release of Debian, and node b has Debian 13. A shell on the second serial port takes the commands.
"""
import contextlib
import json
import socket
import time
from collections.abc import Iterator
from pathlib import Path

from debs import release
from hostimage.common import Failure, put, run
from hostimage.lab import Lab, address_of
from roots import Root
from stock_guest import StockGuest, make_disk, stock_lab, stock_root

MIRROR_PACKAGES = ("drbd-utils", "xfsprogs", "dmsetup", "e2fsprogs")
STEP_SECONDS = 40
CALM_SECONDS = 0.6  # for so long a state must last
END = "@end "
INIT = """#!/bin/busybox sh
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t tmpfs run /run; mount -t tmpfs var /var/lib/drbd
mkdir /run/asks /run/lock /run/drbd
/sbin/modprobe -a virtio_net dm-mod; /sbin/modprobe drbd usermode_helper=/handler
ip link set lo up; ip address add $own/24 dev eth0; ip link set eth0 up
/sbin/dmsetup create disk --noudevsync --table '0 16384 linear /dev/vdb 0'
stty -F /dev/ttyS1 raw -echo
exec busybox sh -c '. /commands; echo "@end 0"; while read -r line; do eval "$line" </dev/null; echo "@end $?"; done' </dev/ttyS1 >/dev/ttyS1 2>&1
"""
HANDLER = """#!/bin/busybox sh
[ "$1" = fence-peer ] || exit 0
[ ! -e /run/promoting ] || exit "$(cat /run/promoting)"
mkfifo /run/asks/$$; read -r code </run/asks/$$; exit "$code"
"""
# A resynchronisation stays paused until the command "resync". Each write puts its number into a block of its own.
COMMANDS = r"""
setup() { /lib/drbd/drbdsetup-84 "$@"; }
meta() { /sbin/drbdmeta --force 0 v08 /dev/dm-0 internal "$@"; }
table() { /sbin/dmsetup load disk --table "0 16384 $*" && /sbin/dmsetup resume --noudevsync --nolockfs disk; }
create_blank() { dd if=/dev/zero of=/dev/dm-0 bs=1M count=8 oflag=direct && meta create-md; }
create_first() { create_blank && meta set-gi 1000000000000000:0:0:0:1:1:0:0:0:1:0; }
read_meta() {
    meta apply-al && gi=$(meta get-gi) || return
    case $gi in ????????????????:0000000000000000:*) ;; *) meta set-gi "${gi%:?:?}:1:${gi##*:}" ;; esac
}
attach() {
    read_meta && setup new-resource r && setup new-minor r 0 0 &&
        setup attach 0 /dev/dm-0 /dev/dm-0 internal --fencing=resource-and-stonith --on-io-error=detach --c-plan-ahead=0 --c-min-rate=0 --resync-rate=100M &&
        setup pause-sync 0
}
connect() { setup connect r $own:7788 $peer:7788 --protocol=C --timeout=19 --ping-int=2 --connect-int=2 --ping-timeout=20 "$@"; }
connect_discarding() { connect --discard-my-data; }
disconnect() { setup disconnect $own:7788 $peer:7788 --force; }
stop_suspending() { setup resource-options r --on-no-data-accessible=io-error; }
promote() { setup resource-options r --on-no-data-accessible=suspend-io; echo $1 >/run/promoting; setup primary 0; set -- $?; rm /run/promoting; return $1; }
promote_agreed() { promote 4; }
promote_refused() { promote 1; }
demote() { setup secondary 0; }
resume() { stop_suspending && setup resume-io 0; }
down() { setup down r && rm -f /run/write; }
answer() { for fifo in /run/asks/*; do [ ! -p $fifo ] || { echo $1 >$fifo; rm $fifo; }; done; }
agree() { answer 4; }
refuse() { answer 1; }
break_() { table error; }
mend() { table linear /dev/vdb 0; }
write() {
    echo waiting >/run/write; echo $1 >/run/block; truncate -s 4096 /run/block
    (dd if=/run/block of=/dev/drbd0 bs=4096 seek=$1 oflag=direct conv=notrunc && echo done || echo failed) >/run/result 2>/dev/null && mv /run/result /run/write &
}
show() {
    while read -r minor rest; do [ "$minor" != 0: ] || echo "$rest"; done </proc/drbd
    for fifo in /run/asks/*; do [ ! -p $fifo ] || echo asks; done
    [ ! -e /run/write ] || { read -r outcome </run/write; echo $outcome; }
}
has() { dd if=/dev/vdb bs=256k count=1 iflag=direct 2>/dev/null | tr -d '\0'; }
"""
LASTING = {"PausedSyncS": "SyncSource", "PausedSyncT": "SyncTarget"}


class DrbdGuest(StockGuest):
    emulator = tuple(word for word in StockGuest.emulator if word != "-no-reboot")
    memory_mib = 256

    def __init__(self, lab: Lab, number: int, debian: Root, disk: Path) -> None:
        super().__init__(lab, number, debian, disk)
        self.kernel_options = f"{self.kernel_options} init=/drbd-init net.ifnames=0 own={self.address} peer={address_of(3 - number)}"
        self.shell = socket.socket(socket.AF_UNIX)
        self.lines = self.shell.makefile(errors="replace")
        lab.afterwards.callback(self.shell.close)
        run("truncate", "--size=8M", self.folder / "drbd.img")

    def command(self) -> list[str | Path]:
        return [*super().command(), "-serial", f"unix:/run/{self.name}.shell,server=on", "-qmp", f"unix:/run/{self.name}.monitor,server=on,wait=off",
                "-drive", f"if=none,id=drbd,format=raw,cache=unsafe,file={self.folder}/drbd.img", "-device", "virtio-blk-pci,drive=drbd"]

    def power_on(self) -> None:
        super().power_on()
        path = self.lab.outside(Path(f"/run/{self.name}.shell"))
        self.lab.wait_until(f"QEMU runs: {self.console}", lambda: self.shell.connect_ex(str(path)) == 0)
        self.shell.settimeout(self.lab.seconds)

    def read_answer(self) -> tuple[bool, str]:
        said = ""
        for line in self.lines:
            if END in line:
                return line.split()[-1] == "0", said
            said += line
        raise Failure(f"{self.name} has ended:\n{self.last_words()}")

    def call(self, line: str) -> tuple[bool, str]:
        self.shell.sendall(f"{line}\n".encode())
        return self.read_answer()

    def reset(self) -> None:
        """read_answer() then waits for the boot."""
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as lines:
            connection.connect(str(self.lab.outside(Path(f"/run/{self.name}.monitor"))))
            for request in ("qmp_capabilities", "system_reset"):
                connection.sendall(json.dumps({"execute": request}).encode())
                next(one for one in map(json.loads, lines) if "return" in one)

    def describe(self) -> str:
        """In the words of drbd-script."""
        lines = self.call("show")[1].splitlines()
        words = lines.pop(0).split() if lines and lines[0].startswith("cs:") else []
        if words == ["cs:Unconfigured"]:
            state = ["StandAlone", "Secondary/Unknown", "Diskless/DUnknown"]
        elif words:
            state = [LASTING.get(words[0][3:], words[0][3:]), words[1][3:], words[2][3:], *(["frozen"] if words[-1][0] == "s" else [])]
        else:
            state = ["down"]
        return " ".join([*state, *dict.fromkeys(lines), "has", *self.call("has")[1].split()])


class DrbdPair:
    def __init__(self, lab: Lab, nodes: list[DrbdGuest]) -> None:
        self.lab, self.nodes, self.writes = lab, nodes, 0

    def reboot(self, nodes: list[DrbdGuest]) -> None:
        for node in nodes:
            node.reset()
        for node in nodes:
            node.read_answer()

    def set_cable(self, works: bool) -> None:
        run(*self.lab.inside("ip", "link", "set", self.nodes[0].name, *(["master", "br0"] if works else ["nomaster"])))

    def resync(self) -> None:
        for node in self.nodes:
            node.call("setup resume-sync 0")
        end = time.monotonic() + STEP_SECONDS
        while any("Sync" in node.call("show")[1] for node in self.nodes) and time.monotonic() < end:
            pass
        for node in self.nodes:
            node.call("setup pause-sync 0")

    def play(self, command: str) -> tuple[bool, str]:
        name, _, verb = command.partition(" ")
        node = self.nodes[name == "b"]
        if verb.startswith("write into cut") or command in ("cut", "plug"):
            self.set_cable(command == "plug")
        if verb.startswith("write"):
            self.writes += 1
            return node.call(f"write {self.writes}" + (f"; until has | grep -qx {self.writes}; do :; done; break_" if verb.endswith("break") else ""))
        if command == "blackout" or verb == "reboot":
            self.reboot([node] if verb else self.nodes)
        elif command == "resync":
            self.resync()
        elif verb:
            return node.call("break_" if verb == "break" else verb.replace(" ", "_"))
        return True, ""

    def await_states(self, expected: list[str]) -> list[str]:
        """Returns once these have lasted a moment, or else what the nodes show at last."""
        end, since = time.monotonic() + STEP_SECONDS, 0.0
        while True:
            found, now = [node.describe() for node in self.nodes], time.monotonic()
            since = (since or now) if found == expected else 0.0
            if now > end or (since and now > since + CALM_SECONDS):
                return found
            # When one node refuses the other, it is a matter of chance whether that one gives up, too.
            if all(state.startswith("StandAlone") for state in expected) and {state.split()[0] for state in found} == {"StandAlone", "WFConnection"}:
                self.nodes[found[1].startswith("WFConnection")].call("disconnect")
            time.sleep(CALM_SECONDS / 2)  # a look keeps an emulated guest busy

    def check(self, transcript: str) -> None:
        self.set_cable(True)
        self.reboot(self.nodes)
        self.writes = 0
        for node in self.nodes:
            node.call("create_blank")
        steps = [line for line in transcript.splitlines() if line and not line.startswith("#")]
        for number, line in enumerate(steps):
            command, _, rest = line.partition(": ")
            has_succeeded, said = self.play(command)
            found = " | ".join(["ok" if has_succeeded else "fails", *self.await_states(rest.split(" | ")[1:])])
            if found != rest:
                logs = "".join(f"\n{node.name}:\n{node.call('dmesg | tail -n 25')[1]}" for node in self.nodes)
                raise Failure("\n".join([*steps[max(number - 12, 0):number], "The model gives", line, "and DRBD gives", f"{command}: {found}", said, logs]))


def add_programs(root: Path) -> None:
    put(root / "drbd-init", INIT, 0o755)
    put(root / "handler", HANDLER, 0o755)
    put(root / "commands", COMMANDS)
    (root / "var/lib/drbd").mkdir(exist_ok=True)


@contextlib.contextmanager
def drbd_pair(folder: Path, packages: Path) -> Iterator[DrbdPair]:
    roots = [stock_root(packages, name, MIRROR_PACKAGES) for name in (release(), "trixie")]
    with stock_lab(folder, 300) as lab:
        disks = {root.path: make_disk(lab, root, add_programs) for root in {root.path: root for root in roots}.values()}
        nodes = [DrbdGuest(lab, number, root, disks[root.path]) for number, root in enumerate(roots, 1)]
        for node in nodes:
            node.power_on()
        for node in nodes:
            node.read_answer()
        yield DrbdPair(lab, nodes)
