"""Runs in a Debian root or guest, not under pytest. Each folder in FOLDER is a case of test_network.py, with its drive in drive/.

    network_lab.py convert FOLDER            cloud-init and netplan write their units to theirs/, or the reason to refused
    network_lab.py observe FOLDER QUIET      systemd-networkd runs on both sides' units; its results go to observed.json

The cards are veth devices, which have no permanent hardware address. An alternative name stands in for it in all units.
"""
import contextlib
import io
import json
import re
import select
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

UNITS = Path("/run/systemd/network")
AT_ONCE = 6
SETTLE_QUIETS = 40
SERVER = """[Match]
Name=to-{name}
[Network]
Address=192.168.{number}.1/24
DHCPServer=yes
IPv6SendRA=yes
IPv6AcceptRA=no
ConfigureWithoutCarrier=yes
[DHCPServer]
PoolOffset=100
PoolSize=100
DNS=192.168.{number}.53
PersistLeases=no
SendOption=26:uint16:1480
SendOption=15:string:dhcp.example
[IPv6Prefix]
Prefix=2001:db8:ff:{number}::/64
"""
# With /sys read-only, networkd does not wait for udev.
OWN_FILES = """mount -t tmpfs tmpfs /run; mount -t sysfs -o ro sysfs /sys; mount -t tmpfs tmpfs /var/lib
mkdir -p /run/systemd/network; install -d -o systemd-network -g systemd-network /run/systemd/netif
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad; ip link set lo up; echo; exec cat"""


def convert(folder: Path, cards: dict[str, str]) -> None:
    from cloudinit.cmd.devel import net_convert  # pylint: disable=import-outside-toplevel,import-error

    openstack = folder / "drive/openstack/latest/network_data.json"
    source = ["-p", str(openstack), "-k", "network_data.json"] if openstack.exists() else ["-p", str(folder / "drive/network-config"), "-k", "yaml"]
    macs = [f"--mac={name},{mac}" for name, mac in cards.items()]
    arguments = net_convert.get_parser().parse_args([*source, "-d", str(folder / "theirs"), "-D", "debian", "-O", "netplan", *macs])
    # net-convert changes the settings of its renderer, so that a second call would write elsewhere. It writes below / if it can.
    net_convert.distros.fetch("debian").renderer_configs["netplan"]["netplan_path"] = "/etc/netplan/50-cloud-init.yaml"
    net_convert.netplan.netplan_api_write_yaml_file = lambda _: False
    try:
        with contextlib.redirect_stderr(io.StringIO()):
            net_convert.handle_args("net-convert", arguments)
        subprocess.run(["/usr/libexec/netplan/generate", "--root-dir", folder / "theirs"], capture_output=True, text=True, check=True)
    except Exception as error:  # pylint: disable=broad-exception-caught
        (folder / "refused").write_text(getattr(error, "stderr", None) or repr(error))


class Space:
    """Network and mount namespaces with a networkd of their own."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.stack = stack
        self.holder = self.start("unshare", "--net", "--mount", "--uts", "sh", "-ec", OWN_FILES)
        assert self.holder.stdout.readline()
        self.enter = ["nsenter", f"--target={self.holder.pid}", "--net", "--mount", "--uts"]
        self.root = Path(f"/proc/{self.holder.pid}/root")
        self.units = self.root / UNITS.relative_to("/")
        self.networkd: subprocess.Popen | None = None

    def start(self, *command: str) -> subprocess.Popen:
        # pylint: disable-next=consider-using-with
        process = self.stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        self.stack.callback(process.kill)
        return process

    def sh(self, script: str) -> str:
        return subprocess.run([*self.enter, "sh", "-ec", script], stdout=subprocess.PIPE, text=True, check=True).stdout

    def restart_networkd(self) -> None:
        if self.networkd:
            self.networkd.terminate()
            self.networkd.wait()
        for unit in self.units.glob("*.network"):
            text = unit.read_text()
            if found := re.search(r"PermanentMACAddress=(.*)", text):
                unit.write_text(re.sub(r"(?m)^Name=.*\n", "", text).replace(found[0], "Name=" + stand_in(found[1])))
            unit.chmod(0o644)
        for state in self.states():
            state.unlink()
        self.networkd = self.start(*self.enter, "sh", "-c", "exec /usr/lib/systemd/systemd-networkd >>/run/networkd.log 2>&1")

    def states(self) -> list[Path]:
        return list((self.root / "run/systemd/netif/links").glob("[0-9]*"))

    def is_ready(self, state: Path) -> bool:
        """networkd calls a link configured before its lease has come, and not at all if it has nothing but a router to wait for."""
        values = dict(line.split("=", 1) for line in state.read_text().splitlines() if "=" in line)
        unit = (self.root / values["NETWORK_FILE"].lstrip("/")).read_text() if "NETWORK_FILE" in values else ""
        if unit and values.get("CARRIER_STATE") == "no-carrier":  # A bridge gets it when its spanning tree is complete.
            return False
        if re.search("DHCP=(yes|ipv4)", unit) and not (state.parent.with_name("leases") / state.name).exists():
            return False
        return values["ADMIN_STATE"] in {"configured", "unmanaged", "failed"} or bool(unit and not re.search(r"(?m)^Address=", unit))

    def settle(self, quiet: float) -> None:
        """Until networkd has configured every link, and the kernel has reported no change for `quiet` seconds."""
        monitor = self.start(*self.enter, "ip", "monitor", "link", "address", "route", "rule")
        deadline = time.monotonic() + SETTLE_QUIETS * quiet
        while time.monotonic() < deadline:
            if select.select([monitor.stdout], [], [], quiet)[0]:
                monitor.stdout.read(65536)
            elif self.states() and all(map(self.is_ready, self.states())):
                break
        else:
            self.sh("echo 'not settled' >>/run/networkd.log")
        monitor.kill()

    def look(self) -> dict[str, object]:
        commands = {"links": "-d address", "routes": "-4 route show table all", "routes6": "-6 route show table all", "rules": "-4 rule",
                    "rules6": "-6 rule"}
        seen = dict(zip(commands, map(json.loads, self.sh("; ".join(f"ip -j {one}" for one in commands.values())).splitlines())))
        return seen | {"states": {state.name: state.read_text() for state in self.states()},
                       "log": (self.root / "run/networkd.log").read_text()}


def stand_in(mac: str) -> str:
    return "permanent-" + mac.lower().replace(":", "")


@contextlib.contextmanager
def machine(plan: dict) -> Iterator[Space]:
    """It has the cards of the plan, and the default unit of the host image."""
    with contextlib.ExitStack() as stack:
        inside, outside = Space(stack), Space(stack)
        inside.sh("\n".join(f"ip link add name {name} address {mac} type veth peer name to-{name} address 02:ff:{mac[6:]} netns {outside.holder.pid}\n"
                            f"ip link property add dev {name} altname {stand_in(mac)}" for name, mac in plan["cards"].items()))
        outside.sh("\n".join(f"ip link set to-{name} mtu 9000 up" for name in plan["cards"]))
        for number, name in enumerate(plan["served"], 1):
            (outside.units / f"{name}.network").write_text(SERVER.format(name=name, number=number))
        outside.restart_networkd()
        # An MTU from the lease of the default unit would stay; docs/boot.md says so.
        served = " ".join(stand_in(plan["cards"][name]) for name in plan["served"])
        (inside.units / "zz-dhcp.network").write_text(plan["default"].replace("Kind=!*", f"Name={served}").replace("UseMTU=yes", ""))
        yield inside


def observe(folder: Path, quiet: float) -> None:
    """cloud-init comes before networkd starts. faering-boot comes later, when the cards are up and have leases."""
    plan, seen = json.loads((folder / "plan.json").read_text()), {"theirs": [], "ours": []}
    with machine(plan) as space:
        space.sh("\n".join([*(f"ip link set {old} name x{old}" for old in plan["names"]),
                            *(f"ip link set x{old} name {new}" for old, new in plan["names"].items())]))
        for unit in (folder / "theirs" / UNITS.relative_to("/")).glob("*.net*"):
            shutil.copyfile(unit, space.units / unit.name)
        for _ in range(2):
            space.restart_networkd()
            space.settle(quiet)
            seen["theirs"].append(space.look())
    with machine(plan) as space:
        space.restart_networkd()
        space.settle(quiet)
        for _ in range(2):
            space.sh(f"{folder.parent}/faering-boot -from-configdrive {folder}/drive -convert-netconf {plan['format']} >>/run/networkd.log 2>&1")
            space.restart_networkd()
            space.settle(quiet)
            seen["ours"].append(space.look())
    (folder / "observed.json").write_text(json.dumps(seen))


def main() -> None:
    folders = sorted(plan.parent for plan in Path(sys.argv[2]).glob("*/plan.json"))
    if sys.argv[1] == "convert":
        for folder in folders:
            convert(folder, json.loads((folder / "plan.json").read_text())["cards"])
    else:
        with ThreadPoolExecutor(AT_ONCE) as pool:
            list(pool.map(lambda folder: observe(folder, float(sys.argv[3])), folders))


if __name__ == "__main__":
    main()
