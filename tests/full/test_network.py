"""Network configurations give the network that Debian 13's cloud-init and netplan give.

The units of all cases are compared by their meaning. For the first seeds the real systemd-networkd then runs on both sides'
units, and what it has set is compared. Cases with bonds or VLANs, which many kernels of build machines lack, run on Debian's kernel
in QEMU. FAERING_SEEDS=1-500 selects other seeds, and FAERING_RECORD=1 records the answers for test_network_differential.py.
"""
import ipaddress
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from hostimage.common import put, run
from hostimage.qemu import PROCESSOR
from machines import BOOT
from network_configs import ANSWERS, CARDS, RECORDED, SERVED, Case, cases, short_sum
from network_lab import stand_in
from network_units import card_names, convert, meaning
from roots import Root, debian_root
from stock_guest import SMALL_INITRAMFS
from stores import ROOT

# The libraries are those of faering-boot, whether it was built on Debian 12 or 13.
PACKAGES = ["cloud-init", "netplan.io", "systemd", "udev", "iproute2", "kmod", "linux-image-cloud-amd64", "initramfs-tools", "libcurl4t64",
            "libexpat1", "libjansson4", "libyaml-0-2", "libuv1t64", "libhttp-parser2.9", "libllhttp9.2"]
THEIR_UNITS = "theirs/run/systemd/network"
GUEST_SECONDS = 3600
GUEST_INIT = """#!/bin/sh
export PATH=/usr/sbin:/usr/bin
modprobe -a veth bridge 8021q bonding
mount /dev/vdb /mnt && python3 /mnt/network_lab.py observe /mnt $quiet_seconds
umount /mnt
echo b >/proc/sysrq-trigger
"""
# They count, measure time, or depend on the order in which things happened.
UNSTEADY = re.compile(r"timer|_port$|^(no|id|root_id|bridge_id|designated_.*|root_path_cost|topology_change.*|config_pending|ad_.*(info|state.*|id)"
                      r"|link_failure_count|active_slave|state|mii_status|perm_hwaddr|fdb_n_learned|ageing_time)$")


def seeds(last: int) -> range:
    first, last = map(int, os.environ.get("FAERING_SEEDS", f"1-{last}").split("-"))
    return range(first, last + 1)


@pytest.fixture(name="debian", scope="module")
def make_debian(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Root]:
    with debian_root("trixie", PACKAGES, SMALL_INITRAMFS).copy(tmp_path_factory.mktemp("debian") / "root") as root:
        put(root.path / "etc/machine-id", "0123456789abcdef0123456789abcdef\n")
        put(root.path / "guest-init", GUEST_INIT)
        (root.path / "guest-init").chmod(0o755)
        yield root


def ask_reference(debian: Root, chosen: list[Case], folder: Path) -> None:
    default = (ROOT / "image/files/usr/lib/systemd/network/zz-dhcp.network").read_text()
    for case in chosen:
        case.write_drive(folder / case.name / "drive")
        put(folder / case.name / "plan.json", json.dumps({"cards": CARDS, "served": SERVED, "default": default,
                                                          "format": "openstack" if case.is_openstack else "cloud-init"}))
    shutil.copy(Path(__file__).with_name("network_lab.py"), folder)
    debian.sh("python3 /mnt/network_lab.py convert /mnt", binds={"/mnt": folder})
    for case in chosen:
        refusal = folder / case.name / "refused"
        assert not refusal.exists(), f"the reference refuses {case.name}:\n{case.text}{refusal.read_text()}"


def differences(ours: list[str], theirs: list[str]) -> list[str]:
    return [f"only ours:   {line}" for line in ours if line not in theirs] + [f"only theirs: {line}" for line in theirs if line not in ours]


def test_units_mean_what_those_of_cloud_init_and_netplan_mean(debian: Root, tmp_path: Path):
    chosen, faults, answers = cases(seeds(300)), [], {}
    ask_reference(debian, chosen, tmp_path)
    for case in chosen:
        units, said = convert(BOOT, case, tmp_path / case.name)
        theirs = meaning(tmp_path / case.name / THEIR_UNITS)
        answers[case.name] = f"{case.name} {short_sum([case.text])} {short_sum(theirs)}\n"
        found = differences(meaning(units), theirs)
        if found or len(said.splitlines()) != len(case.reported) or not all(key in said for key in case.reported):
            faults.append("\n".join([case.name, case.text + said, *found]))
    print(f"{len(chosen) - len(faults)} the same, {sum(bool(case.reported) for case in chosen)} of them with reported keys; {len(faults)} different")
    if os.environ.get("FAERING_RECORD"):
        versions = debian.sh("dpkg-query -W -f '${Package} ${Version}, ' cloud-init netplan.io")
        head = f"# The case, a sum of its text, and a sum of the meaning of the units of {versions}see test_network_differential.py.\n"
        ANSWERS.write_text(head + "".join(answers[case.name] for case in cases(RECORDED)))
    if faults:
        pytest.fail("\n\n".join(faults), pytrace=False)


def steady(values: dict) -> str:
    return " ".join(f"{key}={value}" for key, value in sorted(values.items()) if not UNSTEADY.search(key))


def without_stray_routers(lines: list[str], link: dict) -> list[str]:
    """With the reference's units, a card can take the router of another card. The likely cause is that networkd binds a socket only after opening it."""
    card = next((name for name, mac in CARDS.items() if stand_in(mac) in link.get("altnames", [])), None)
    for number, served in enumerate(SERVED, 1):
        if card in (None, served):
            continue
        mac = CARDS[served].split(":")
        router = ipaddress.ip_address(f"fe80::ff:{mac[2]}ff:fe{mac[3]}:{mac[4]}{mac[5]}")
        stray = re.compile(rf"({link['ifname']}:|route dev={link['ifname']}) .*(2001:db8:ff:{number}:|gateway={router} )")
        lines = [line for line in lines if not stray.match(line)]
    return lines


def network_of(seen: dict, is_reference: bool = False) -> list[str]:
    """Links, addresses, routes, rules and name servers, with the address of each lease replaced by its network."""
    lines = []
    for link in seen["links"]:
        name, info = link["ifname"], link.get("linkinfo", {})
        lines.append(f"{name}: mtu {link['mtu']} {link['address']} master {link.get('master')} on {link.get('link')} up {'UP' in link['flags']}")
        lines.append(f"{name}: {info.get('info_kind')} {steady(info.get('info_data', {}))} {steady(info.get('info_slave_data', {}))}")
        lines += [f"{name}: {one['local']}/{one['prefixlen']} {one.get('label')} deprecated {one.get('deprecated')}" for one in link["addr_info"]]
        state = seen["states"].get(str(link["ifindex"]), "")
        lines += [f"{name}: {key} {sorted(set(value.split()))}" for key, value in re.findall(r"(?m)^(DNS|DOMAINS|ROUTE_DOMAINS)=(.+)", state)]
    for route in seen["routes"] + seen["routes6"]:
        hops = route.pop("nexthops", [{}])
        flags = [flag for flag in route.pop("flags") if flag != "linkdown"]
        lines += [f"route {steady({**route, **hop, 'expires': '', 'nhid': ''})} {flags}" for hop in hops]
    lines += [f"rule {steady(rule)}" for rule in seen["rules"] + seen["rules6"]]
    if is_reference:
        for link in seen["links"]:
            lines = without_stray_routers(lines, link)
    # A card that was up before it got another hardware address keeps its link-local address.
    lines = [re.sub(r"fe80::\w+:[\w:]+", "fe80::x", line) for line in lines]
    return sorted({re.sub(r"(192\.168\.\d)\.1\d\d\b", r"\1.x", line) for line in lines})


def test_only_what_another_card_s_router_has_said_is_left_out():
    kept = ["ens6: 2001:db8:ff:2::6/64", "ens3: 2001:db8:ff:1::3/64", "route dev=ens6 dst=default gateway=fe80::ff:3eff:fe00:6 metric=100"]
    stray = ["ens6: 2001:db8:ff:1::6/64", "route dev=ens6 dst=2001:db8:ff:1::/64", "route dev=ens6 dst=default gateway=fe80::ff:ff:fe12:3403 metric=100"]
    assert without_stray_routers(kept + stray, {"ifname": "ens6", "altnames": [stand_in(CARDS["ens6"])]}) == kept
    assert without_stray_routers(stray, {"ifname": "ens6"}) == stray  # a bridge or a bond can have both routers


def observe_in_guest(debian: Root, folder: Path, quiet: int) -> None:
    system, disk = folder.with_suffix(".system"), folder.with_suffix(".disk")
    run("mkfs.ext4", "-q", "-d", debian.path, system, "2G")
    run("mkfs.ext4", "-q", "-d", folder, disk, "512M")
    done = subprocess.run(["qemu-system-x86_64", "-accel", "tcg", "-cpu", PROCESSOR, "-m", "1024", "-nodefaults", "-no-user-config", "-no-reboot",
                           "-display", "none", "-serial", "stdio", "-kernel", debian.path / "vmlinuz", "-initrd", debian.path / "initrd.img",
                           "-append", "root=/dev/vda rw fsck.mode=skip console=ttyS0 quiet panic=-1 no_timer_check cryptomgr.notests "
                                      f"init=/guest-init quiet_seconds={quiet}",
                           "-device", "virtio-rng-pci", "-drive", f"if=virtio,format=raw,cache=unsafe,file={system}",
                           "-drive", f"if=virtio,format=raw,cache=unsafe,file={disk}"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=GUEST_SECONDS, check=True)
    for plan in folder.glob("*/plan.json"):
        seen = run("debugfs", "-R", f"cat /{plan.parent.name}/observed.json", disk)
        assert seen, done.stdout[-6000:]
        put(plan.with_name("observed.json"), seen)


def compare_networks(debian: Root, chosen: list[Case], folder: Path, in_guest: bool, quiet: int) -> dict[str, list[str]]:
    """The differences of each case that has any. A network counts as complete after `quiet` seconds without a change."""
    ask_reference(debian, chosen, folder)
    for plan in folder.glob("*/plan.json"):
        put(plan, json.dumps(json.loads(plan.read_text()) | {"names": card_names(plan.parent / THEIR_UNITS, CARDS)}))
    shutil.copy(BOOT, folder)
    if in_guest:
        observe_in_guest(debian, folder, quiet)
    else:
        debian.sh(f"python3 /mnt/network_lab.py observe /mnt {quiet}", binds={"/mnt": folder})
    faults = {}
    for case in chosen:
        seen = json.loads((folder / case.name / "observed.json").read_text())
        found = [f"run {number}, {line}" for number, (ours, theirs) in enumerate(zip(seen["ours"], seen["theirs"]), 1)
                 for line in differences(network_of(ours), network_of(theirs, is_reference=True))]
        found += re.findall(r"(?m)^/run/systemd/network/0.*", seen["ours"][-1]["log"])  # networkd objects to one of our lines
        found += [f"{side} did not settle" for side, runs in seen.items() if "not settled" in runs[-1]["log"]]
        if found:
            faults[case.name] = [case.name, case.text, *found]
    return faults


@pytest.mark.parametrize("kernel", ["this", "debian"])
def test_networkd_sets_up_the_same_network(debian: Root, tmp_path: Path, kernel: str):
    """Nothing says that a router's answer is still to come, so a case that differs is run again with more patience."""
    in_guest = kernel == "debian"
    chosen = [case for case in cases(seeds(12)) if bool(re.search("bond|vlan", case.text)) == in_guest]
    faults = compare_networks(debian, chosen, tmp_path / "cases", in_guest, 3)
    again = [case for case in chosen if case.name in faults]
    if again:
        faults = compare_networks(debian, again, tmp_path / "again", in_guest, 15)
    print(f"{len(chosen) - len(faults)} the same, {len(faults)} different; {len(again)} were run again")
    if faults:
        pytest.fail("\n\n".join(map("\n".join, faults.values())), pytrace=False)
