"""Network configurations for the differential tests: generated from a seed, and written in the form that tools generate.

They are for a machine with the four CARDS. The first and the last are on networks with a DHCP server and a router.
"""
import hashlib
import json
import random
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

CARDS = {"ens3": "52:54:00:12:34:03", "ens4": "52:54:00:12:34:04", "ens5": "52:54:00:ab:cd:05", "ens6": "fa:16:3e:00:00:06"}
SERVED = ["ens3", "ens6"]
DRIVER = "veth"
FORMATS = ["version-1", "version-2", "openstack"]
WRITTEN = Path(__file__).resolve().parents[1] / "data/network"
ANSWERS = WRITTEN / "answers.txt"
RECORDED = range(1, 61)


@dataclass
class Case:
    name: str
    text: str
    reported: list[str] = field(default_factory=list)  # keys that the output must name

    @property
    def is_openstack(self) -> bool:
        return '"links"' in self.text

    def write_drive(self, folder: Path) -> None:
        files = {"meta-data": "instance-id: one\n", "user-data": "#cloud-config\n", "network-config": self.text}
        if self.is_openstack:
            files = {"openstack/latest/meta_data.json": '{"uuid": "one"}', "openstack/latest/user_data": "#cloud-config\n",
                     "openstack/latest/network_data.json": self.text}
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text)


def block_yaml(value: Any, quoted: bool, indent: str = "") -> str:
    """With `quoted` as Terraform's yamlencode writes it: all keys and texts in quotes."""
    if isinstance(value, dict) and value:
        return "".join(f"\n{indent}{json.dumps(key) if quoted or ':' in key else key}:{block_yaml(one, quoted, indent + '  ')}"
                       for key, one in value.items())
    if isinstance(value, list) and value:
        return "".join(f"\n{indent}- {block_yaml(one, quoted, indent + '  ').lstrip()}" for one in value)
    plain = isinstance(value, str) and not quoted and ":" not in value and value[0] != "*" and (value[0].isalpha() or "/" in value)
    return " " + (value if plain and value != "off" else json.dumps(value))


class Generator:
    """Each device has a number, which gives it subnets of its own."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.number = 0
        self.port_share = 0.4
        self.reported: list[str] = []

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def pick(self, *values: Any) -> Any:
        return self.random.choice(values)

    def some(self, share: float, values: dict[str, Any]) -> dict[str, Any]:
        """Some of the keys; of a tuple, one value is chosen."""
        return {key: self.pick(*value) if isinstance(value, tuple) else value for key, value in values.items() if self.chance(share)}

    def dropped(self, key: str, value: Any) -> dict[str, Any]:
        """Sometimes a key that cloud-init drops in silence."""
        if not self.chance(0.08):
            return {}
        self.reported.append(key)
        return {key: value}

    def topology(self, bridges: bool = True) -> list[dict[str, Any]]:
        """Devices from the bottom up. Only those that are `served` reach a DHCP server."""
        devices = [{"kind": "card", "name": name, "served": name in SERVED} for name in CARDS if name == "ens3" or self.chance(0.7)]
        free = {device["name"]: device for device in devices}

        def stack(kind: str, name: str, members: list[str]) -> None:
            below = [free.pop(member) for member in members if member in free]
            if below:
                for device in below:
                    device["member"] = True
                free[name] = {"kind": kind, "name": name, "below": [device["name"] for device in below], "served": below[0]["served"]}
                devices.append(free[name])

        if self.chance(0.3):
            stack("bond", "bond0", ["ens4", "ens5"])
        if self.chance(0.3):
            parent, number = self.pick(*free), self.pick(1, 100, 4094)
            name = self.pick(f"{parent}.{number}", "vlan-a") if bridges else f"{parent}.{number}"
            free[name] = {"kind": "vlan", "name": name, "below": [parent], "id": number, "served": False}
            devices.append(free[name])
            if bridges and self.chance(0.3):
                stack("bridge", "br_vlan", [name])
        if bridges and self.chance(0.35):
            stack("bridge", self.pick("br0", "br-lan"), self.pick(["ens3"], ["ens3", "ens4"], ["bond0"]))
        if any(device["kind"] != "card" and device.get("member") for device in devices):
            self.port_share = 0  # netplan reads such a file twice, and then finds that the ports have their numbers already
        return devices

    def mac(self) -> str:
        return f"02:00:00:00:0A:{self.number:02X}"

    def servers(self) -> list[str]:
        return self.pick(["192.0.2.53"], ["192.0.2.54", "192.0.2.53"], ["192.0.2.53", "2001:db8::53"])

    # ---- version 2 ----

    def routing_2(self) -> dict[str, Any]:
        net, net6, table = f"10.{self.number}.0", f"2001:db8:{self.number}:", 100 + self.number
        routes = [{"to": self.pick("default", "0.0.0.0/0"), "via": f"{net}.1", "metric": 200 + self.number},
                  {"to": "default", "via": f"{net}.1", "table": table},
                  {"to": f"172.16.{self.number}.0/24", "via": "203.0.113.1", "on-link": self.pick(True, "yes")},
                  {"to": f"172.17.{self.number}.0/24", **self.some(0.5, {"scope": "link"})},
                  {"to": f"172.18.{self.number}.7", "via": f"{net}.1", **self.some(0.5, {"from": f"{net}.5", "mtu": 1300, "metric": 0})},
                  {"to": f"172.19.{self.number}.0/24", "type": self.pick("blackhole", "unreachable", "prohibit")},
                  {"to": f"172.20.{self.number}.0/24", "via": f"{net}.1", "congestion-window": 16, "advertised-receive-window": 20},
                  {"to": self.pick("default", "::/0"), "via": self.pick(f"{net6}:1", "fe80::1"), "metric": 300 + self.number}]
        rules = [{"from": f"{net}.0/24", "table": table, "priority": 1000 + self.number},
                 {"to": f"{net6}:/64", "table": table, "priority": 2000 + self.number, **self.some(0.5, {"mark": 7})},
                 {"from": f"{net}.5", "to": "198.51.100.0/24", "type-of-service": 8, "table": table, "priority": 3000 + self.number}]
        second = self.pick(f"{net}.6/32", {f"{net}.6/24": {"lifetime": self.pick(0, "forever")}})
        config = {"addresses": [f"{net}.5/24", f"{net6}:5/64", *([second] if self.chance(0.3) else [])],
                  **self.some(0.7, {"routes": [one for one in routes if self.chance(0.35)]}),
                  **self.some(0.3, {"routing-policy": [one for one in rules if self.chance(0.6)]})}
        return config | (self.some(0.5, {"gateway4": f"{net}.1", "gateway6": f"{net6}:1"}) if self.number == 1 else {})

    def addressing_2(self, served: bool) -> dict[str, Any]:
        config = self.some(0.55, {"dhcp4": (True, "true", "yes"), "dhcp6": (True, False)}) if served else self.some(0.2, {"dhcp4": False})
        if config.get("dhcp4") and self.chance(0.6):
            config["dhcp4-overrides"] = self.some(0.3, {
                "route-metric": (50, "700"), "use-dns": False, "use-routes": False, "use-mtu": (True, False), "use-ntp": False,
                "use-domains": (True, "route"), "send-hostname": False, "use-hostname": False, "hostname": "other"})
            config |= self.some(0.3, {"dhcp-identifier": ("mac", "duid")})
            if config.get("dhcp6"):
                config["dhcp6-overrides"] = dict(config["dhcp4-overrides"])
        if not config.get("dhcp4") or self.chance(0.4):
            config |= self.routing_2()
        config |= self.some(0.4, {"nameservers": {"addresses": self.servers(), **self.some(0.6, {"search": ["a.example", "b.example"]})}})
        return config | self.some(0.12, {
            "accept-ra": (True, False), "link-local": (["ipv6"], []) if not served else ["ipv6"], "optional": True, "ipv6-mtu": 1280,
            "critical": True, "ignore-carrier": True, "ra-overrides": {"use-dns": False, "table": 77},
            "ipv6-address-token": "::42"})

    def card_2(self, name: str) -> tuple[str, dict[str, Any]]:
        by_mac = {"macaddress": self.pick(CARDS[name], CARDS[name].upper())}
        match = self.pick(None, None, by_mac, by_mac, by_mac | {"driver": self.pick("ve*", ["e1000", DRIVER])}, {"name": name},
                          {"name": "e*" + name[-1]})
        if not match:
            return name, {}
        rename = self.some(0.6, {"set-name": (f"eth{self.number}", f"lan-{self.number}")}) if "macaddress" in match else {}
        return self.pick(f"id{self.number}", f"the-card-with-number-{self.number}"), {"match": match, **rename}

    def parameters_2(self, kind: str, members: list[str]) -> dict[str, Any]:
        if kind == "bridge":
            return {"forward-delay": self.pick(2, "2s"), **self.some(0.4, {
                "stp": (False, False, True), "priority": 4096, "ageing-time": 100, "hello-time": 1, "max-age": 10}),
                **self.some(self.port_share, {"path-cost": {members[0]: 50}, "port-priority": {members[-1]: 10}})}
        return self.pick(
            {"mode": "active-backup", **self.some(0.5, {"primary": members[-1], "gratuitous-arp": 3, "primary-reselect-policy": "better"})},
            {"mode": "802.3ad", **self.some(0.5, {"lacp-rate": "fast", "transmit-hash-policy": "layer3+4", "ad-select": "count"})},
            {"mode": "balance-rr", **self.some(0.5, {"packets-per-member": 4, "resend-igmp": 2, "all-members-active": True})},
        ) | self.pick({}, {"mii-monitor-interval": self.pick(100, "1s")}, {"mii-monitor-interval": 50, "up-delay": 100, "down-delay": "200ms"})

    def version_2(self) -> dict[str, Any]:
        config: dict[str, Any] = {"version": 2, **self.some(0.2, {"renderer": "networkd"})}
        ids: dict[str, str] = {}
        for device in self.topology():
            self.number += 1
            kind, name = device["kind"], device["name"]
            below = [ids[one] for one in device.get("below", [])]
            ids[name], entry = self.card_2(name) if kind == "card" else (name, {})
            if kind == "card":
                entry |= self.some(0.1, {"emit-lldp": True, "wakeonlan": False})
            elif kind == "vlan":
                entry = {"id": device["id"], "link": below[0]}
            else:
                entry = {"interfaces": below, **self.some(0.8, {"parameters": self.parameters_2(kind, below)})}
            entry |= self.some(0.25, {"mtu": (1400, "1400") if kind == "vlan" else (1450, 9000), "macaddress": self.mac()})
            if not device.get("member") and self.chance(0.9):
                entry |= self.addressing_2(device["served"])
            config.setdefault({"card": "ethernets"}.get(kind, kind + "s"), {})[ids[name]] = entry
        return config

    # ---- version 1 ----

    def subnets_1(self, served: bool) -> list[dict[str, Any]]:
        net, net6 = f"10.{self.number}.0", f"2001:db8:{self.number}:"
        address = self.pick({"address": f"{net}.5/24"}, {"address": f"{net}.5", "netmask": "255.255.255.0"}, {"address": f"{net}.5"},
                            {"address": f"{net}.5", "netmask": 25}, {"address": f"{net}.5/255.255.0.0"}, {"address": f"{net}.5", "prefix": 26})
        routes = [{"network": f"172.16.{self.number}.0", "netmask": "255.255.255.0", "gateway": f"{net}.1", **self.some(0.5, {"metric": 7})},
                  {"destination": f"172.17.{self.number}.0/25", "gateway": f"{net}.2"},
                  {"network": "0.0.0.0", "prefix": 0, "gateway": f"{net}.3", "metric": 500 + self.number}]
        four = {"type": "static", **address, **self.some(0.4, {
            "routes": [one for one in routes if self.chance(0.5)], "dns_nameservers": (self.servers(), "192.0.2.1 192.0.2.2"),
            "dns_search": (["a.example"], "a.example b.example"), "control": "auto"})}
        six = {"type": self.pick("static6", "static"), **self.pick({"address": f"{net6}:5/64"}, {"address": f"{net6}:5"},
                                                                   {"address": f"{net6}:5", "netmask": "ffff:ffff:ffff::"}),
               **self.some(0.2, {"mtu": 1280, "dns_nameservers": ["2001:db8::54"]})}
        if self.number == 1:
            four = self.pick(four, four | {"gateway": f"{net}.1"}, {"type": "static", "address": f"{net}.5/32", "gateway": "203.0.113.1"})
            six |= self.some(0.7, {"gateway": (f"{net6}:1", "fe80::1")})
        dynamic = [{"type": self.pick("dhcp", "dhcp4")}, {"type": self.pick("dhcp6", "ipv6_slaac", "ipv6_dhcpv6-stateless")}]
        subnets = [one for one in [*(dynamic if served else []), four, six] if self.chance(0.55)]
        return [one | self.dropped("metric", 300) for one in subnets] or [{"type": "manual"}]

    def parameters_1(self, kind: str, members: list[str]) -> dict[str, Any]:
        if kind == "bridge":
            return {"bridge_fd": 2, **self.dropped("bridge_maxwait", 0), **self.some(0.4, {
                "bridge_stp": ("off", False, "on", 0), "bridge_bridgeprio": 22, "bridge_ageing": 250, "bridge_hello": 1, "bridge_maxage": 10}),
                **self.some(self.port_share, {"bridge_pathcost": [f"{members[0]} 50"], "bridge_portprio": [f"{members[-1]} 28"]})}
        return self.pick({"bond-mode": "active-backup", **self.some(0.5, {"bond-primary": members[-1], "bond-num-grat-arp": 5})},
                         {"bond_mode": "802.3ad", **self.some(0.5, {"bond-lacp-rate": "fast", "bond_xmit_hash_policy": "layer2+3"})},
                         ) | self.pick({}, {"bond-miimon": 100}, {"bond_miimon": 100, "bond-updelay": 200, "bond-downdelay": 300})

    def version_1(self) -> dict[str, Any]:
        config, names = [], {}
        swapped = dict(zip(CARDS, reversed(CARDS))) if self.chance(0.15) else {}
        devices = self.topology()
        for device in devices:
            self.number += 1
            kind, name = device["kind"], device["name"]
            below = [names[one] for one in device.get("below", [])]
            entry = {"type": kind, "name": name, **self.some(0.25, {"mac_address": self.mac()})}
            if kind == "card":
                entry = {"type": "physical", "name": name}
                if swapped or self.chance(0.7):
                    new = swapped[name] if swapped and len([one for one in devices if one["kind"] == "card"]) == len(CARDS) else None
                    entry |= {"name": new or self.pick(name, f"eth{self.number}", f"eth{self.number}"), "mac_address": CARDS[name]}
            elif kind == "vlan":
                entry |= {"vlan_link": below[0], "vlan_id": self.pick(device["id"], str(device["id"]))}
            else:
                entry |= {f"{kind}_interfaces": below, "params": self.parameters_1(kind, below)}
            entry |= self.some(0.3, {"mtu": 1400 if kind == "vlan" else (1450, 9000)})
            if not device.get("member"):
                entry |= {"subnets": self.subnets_1(device["served"]), **self.some(0.15, {"accept-ra": (True, False)})}
            names[name] = entry["name"]
            config.append(entry)
        if '"static' in json.dumps(config) and self.chance(0.6):
            config.insert(self.pick(0, len(config)), {"type": "nameserver", "address": self.pick("192.0.2.9", self.servers()),
                                                      **self.some(0.6, {"search": (["c.example"], "c.example")})})
        return {"version": 1, "config": config}

    # ---- OpenStack ----

    def networks(self, served: bool) -> list[dict[str, Any]]:
        net, net6 = f"10.{self.number}.0", f"2001:db8:{self.number}:"
        services = {"services": [{"type": "dns", "address": one} for one in self.pick([], self.servers())]}
        routes = [{"network": f"172.16.{self.number}.0", "netmask": "255.255.255.0", "gateway": self.pick(f"{net}.2", "0.0.0.0")}]
        routes6 = []
        if self.number == 1:
            routes.append({"network": "0.0.0.0", "netmask": "0.0.0.0", "gateway": f"{net}.1"})
            routes6.append({"network": "::", "netmask": "::", "gateway": f"{net6}:1"})
        four = {"type": "ipv4", **self.pick({"ip_address": f"{net}.5", "netmask": "255.255.255.0"}, {"ip_address": f"{net}.5/24"}),
                "routes": [one for one in routes if self.chance(0.7)], **self.some(0.6, services)}
        six = {"type": "ipv6", "ip_address": f"{net6}:5", "netmask": "ffff:ffff:ffff:ffff::", "routes": routes6}
        dynamic = self.pick("ipv6_slaac", "ipv6_dhcp", "ipv6_dhcpv6-stateful", "ipv6_dhcpv6-stateless")
        if not served:
            return self.pick([four], [six], [four, six], [])
        return [self.pick(four, {"type": "ipv4_dhcp"}), *self.pick([], [six], [{"type": dynamic}])]

    def openstack(self) -> dict[str, Any]:
        links, networks = [], []
        devices = self.topology(bridges=False)
        for device in devices:
            self.number += 1
            kind, name = device["kind"], device["name"]
            link = {"id": f"tap-{name}", "type": kind, "mtu": self.pick(None, 1400 if kind == "vlan" else 1442, 1400 if kind == "vlan" else 1500)}
            if kind == "card":
                link |= {"type": self.pick("ovs", "phy", "bridge", "vif"), "ethernet_mac_address": CARDS[name], "vif_id": "0f-1e"}
                if any(one["kind"] == "vlan" and one["below"] == [name] for one in devices) or self.chance(0.1):
                    link["name"] = f"eth{self.number}"
            elif kind == "bond":
                link |= {"bond_links": [f"tap-{one}" for one in device["below"]], "ethernet_mac_address": CARDS[device["below"][0]],
                         "bond_mode": self.pick("802.3ad", "active-backup"), **self.some(0.6, {"bond_miimon": 100})}
            else:
                link |= {"vlan_link": f"tap-{device['below'][0]}", "vlan_id": device["id"], "vlan_mac_address": self.mac().lower()}
            links.append(link)
            for network in [] if device.get("member") else self.networks(device["served"]):
                networks.append({"id": f"network{len(networks)}", "link": link["id"], "network_id": "5d-6c", **network})
        static = any("ip_address" in network for network in networks)
        return {"links": links, "networks": networks,
                "services": [{"type": "dns", "address": one} for one in (self.servers() if static and self.chance(0.6) else [])]}


def generate(form: str, seed: int) -> Case:
    generator = Generator(seed)
    if form == "openstack":
        return Case(f"{form}-{seed}", json.dumps(generator.openstack(), indent=generator.pick(None, 2)) + "\n")
    config = generator.version_1() if form == "version-1" else generator.version_2()
    config = generator.pick(config, {"network": config})
    text = generator.pick(block_yaml(config, False), block_yaml(config, True), json.dumps(config))
    return Case(f"{form}-{seed}", text.lstrip() + "\n", generator.reported)


def cases(seeds: range) -> list[Case]:
    written = [Case(file.name, file.read_text()) for file in sorted((WRITTEN / "written").iterdir())]
    return written + [generate(form, seed) for form in FORMATS for seed in seeds]


def short_sum(lines: list[str]) -> str:
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()[:16]
