"""What a folder of networkd's units means for the machine of network_configs.py, as sorted lines that can be compared.

Spellings of the same thing become one, and settings that only repeat networkd's defaults are dropped.
"""
import ipaddress
import re
import shutil
import subprocess
from fnmatch import fnmatchcase
from pathlib import Path

from network_configs import CARDS, DRIVER, Case

Section = tuple[str, list[tuple[str, str]]]
REPEATED = {"Address", "Route", "RoutingPolicyRule"}
DEFAULTS = {"UseDNS=yes", "UseNTP=yes", "UseRoutes=yes", "UseHostname=yes", "SendHostname=yes", "ClientIdentifier=duid", "GatewayOnLink=no",
            "Type=unicast", "Scope=global", "EmitLLDP=no", "KeepConfiguration=no", "ConfigureWithoutCarrier=no", "AllSlavesActive=no",
            "IPv6PrivacyExtensions=no", "Gateway=0.0.0.0", "Gateway=::"}
# netplan tells systemd-networkd-wait-online by other means which interfaces to wait for.
IGNORED = {"RequiredForOnline"}


def parse(file: Path) -> list[Section]:
    sections: list[Section] = []
    for line in filter(None, file.read_text().splitlines()):
        if line.startswith("["):
            sections.append((line.strip("[]"), []))
        else:
            key, value = line.split("=", 1)
            sections[-1][1].append((key, value))
    return sections


def values(unit: list[Section], name: str) -> dict[str, str]:
    return {key: value for section, lines in unit if section == name for key, value in lines}


def matches(unit: list[Section], device: dict[str, str]) -> bool:
    for key, patterns in values(unit, "Match").items():
        value = device.get(key)
        if any(value and fnmatchcase(value.lower(), one.lower()) for one in patterns.lstrip("!").split()) == patterns.startswith("!"):
            return False
    return True


def usual(key: str, value: str) -> str:
    if key.endswith("Sec"):
        number, unit = re.fullmatch(r"([\d.]+)(\w*)", value).groups()
        return f"{key}={float(number) * {'ms': 1, '': 1000, 's': 1000}[unit]:.0f}ms"
    if key in {"Destination", "From", "To"}:
        value = str(ipaddress.ip_network(value, strict=False))
    elif key == "Address":
        value = str(ipaddress.ip_interface(value))
    elif key in {"Gateway", "DNS"}:
        value = str(ipaddress.ip_address(value))
    elif key == "AllSlavesActive":
        value = {"1": "yes"}.get(value, value)
    return f"{key}={ {'true': 'yes', 'false': 'no'}.get(value.lower(), value.lower())}"


def spelled_out(unit: list[Section]) -> list[Section]:
    """[Network] has short forms of other sections."""
    sections = [(name, [line for line in lines if name != "Network" or line[0] not in {"Address", "Gateway", "IPv6Token"}]) for name, lines in unit]
    for key, value in (line for name, lines in unit if name == "Network" for line in lines):
        if key == "Address":
            sections.append(("Address", [(key, value)]))
        elif key == "Gateway":
            sections.append(("Route", [("Destination", "::/0" if ":" in value else "0.0.0.0/0"), (key, value)]))
        elif key == "IPv6Token":
            sections.append(("IPv6AcceptRA", [("Token", value)]))
    return sections


def facts(unit: list[Section]) -> set[str]:
    found, single, lists = set(), {}, {"DNS": [], "Domains": [], "VLAN": []}
    for name, lines in spelled_out(unit):
        if name in REPEATED:
            settings = {usual(*line) for line in lines} - DEFAULTS
            if not any(one.startswith(("Gateway=", "Type=")) for one in settings):
                settings.discard("Scope=link")
            found.add(f"[{name}] {' '.join(sorted(settings))}")
            continue
        for key, value in lines:
            if key in lists:
                lists[key] += [usual(key, one).split("=")[1] for one in value.split()]
            elif name != "Match" and key not in IGNORED:
                single[name, key] = usual(key, value)
    if ("Link", "MTUBytes") in single:
        single.pop(("DHCP", "UseMTU"), None)  # networkd turns it off
    lists["VLAN"].sort()
    lists["DNS"].sort(key=lambda address: ":" in address)  # as netplan does
    found |= {f"{key} {' '.join(dict.fromkeys(items))}" for key, items in lists.items() if items}
    return found | {f"[{name}] {line}" for (name, _), line in single.items() if line not in DEFAULTS}


def card_names(folder: Path, cards: dict[str, str]) -> dict[str, str]:
    """The name that each card has in the end."""
    links = [parse(file) for file in sorted(folder.glob("*.link"))]
    names = {}
    for name, mac in cards.items():
        card = {"OriginalName": name, "PermanentMACAddress": mac, "Driver": DRIVER, "Type": "ether"}
        names[name] = next((values(link, "Link").get("Name", name) for link in links if matches(link, card)), name)
    return names


def meaning(folder: Path, cards: dict[str, str] | None = None) -> list[str]:
    cards = cards or CARDS
    networks = [parse(file) for file in sorted(folder.glob("*.network"))]
    found, devices = set(), []
    for old, name in card_names(folder, cards).items():
        found.add(f"{name}: is {old}")
        devices.append({"Name": name, "MACAddress": cards[old], "PermanentMACAddress": cards[old], "Driver": DRIVER, "Type": "ether"})
    for netdev in map(parse, folder.glob("*.netdev")):
        head = values(netdev, "NetDev")
        found |= {f"{head['Name']}: {fact}" for fact in facts(netdev)}
        # It may take over the hardware address of any card, and must get its own unit even so.
        devices += [{"Name": head["Name"], "Kind": head["Kind"], "MACAddress": mac} for mac in cards.values()]
    for device in devices:
        unit = next((unit for unit in networks if matches(unit, device)), [])
        found |= {f"{device['Name']}: {fact}" for fact in facts(unit)}
    return sorted(found)


def convert(program: Path, case: Case, folder: Path) -> tuple[Path, str]:
    """Applies the case twice below a new root, with /run emptied as by a reboot. Returns the units' folder, and what was reported."""
    root, units = folder / "root", folder / "root/run/systemd/network"
    (root / "etc/systemd/system").mkdir(parents=True)
    (root / "etc/systemd/system/dbus-org.freedesktop.network1.service").symlink_to("/lib/systemd/system/systemd-networkd.service")
    case.write_drive(folder / "drive")
    results = []
    for _ in range(2):
        shutil.rmtree(root / "run", ignore_errors=True)
        done = subprocess.run(["unshare", "--net", program, "-root", root, "-from-configdrive", folder / "drive"], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        said = "".join(line for line in done.stdout.splitlines(keepends=True) if "network configuration" in line)
        assert done.returncode == 0 or (done.returncode == 1 and said), done.stdout
        results.append(({file.name: file.read_text() for file in units.glob("*")}, said))
    assert results[0] == results[1], f"{case.name}: the second boot differs"
    return units, results[0][1]
