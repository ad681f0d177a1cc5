"""The network configuration of a NoCloud drive, on hosts with systemd and systemd-networkd."""
from pathlib import Path

import pytest
from hosts import Hosts, needs_hosts, wait_until

pytestmark = needs_hosts

MAC = "52:54:00:12:34:56"
NETWORK = f"""version: 1
config:
  - {{type: physical, name: eth7, mac_address: {MAC}, mtu: 1400}}
  - type: bridge
    name: br-lan
    bridge_interfaces: [eth7]
    subnets: [{{type: static, address: 10.9.0.5/32, gateway: 10.8.0.1}}]
"""
USER_DATA = {
    "none": "",
    "script": "#!/bin/sh\ntrue\n",
    "boothook": "#cloud-boothook\ntrue\n",
    "multipart": 'Content-Type: multipart/mixed; boundary="b"\n\n--b\nContent-Type: text/x-shellscript\n\n#!/bin/sh\ntrue\n--b--\n',
    "coreos": "#cloud-config\ncoreos: {units: []}\n",
    "faering": "#cloud-config\nfaering: {}\n",
    "refused": "#cloud-config\nusers: [\n",
}


@pytest.mark.parametrize("form", [pytest.param(form, marks={"script": [], "refused": pytest.mark.variant}.get(form, pytest.mark.full))
                                  for form in USER_DATA])
def test_network_is_set_up_at_each_boot(tmp_path: Path, form: str) -> None:
    """The card is up under another name, and has the address of a default unit, when the configuration arrives."""
    drive = tmp_path / "drive"
    drive.mkdir()
    for name, text in {"user-data": USER_DATA[form], "meta-data": "instance-id: one\n", "network-config": NETWORK}.items():
        (drive / name).write_text(text)
    with Hosts(tmp_path, 1, binds={"/media/cidata": drive}) as hosts:
        host = hosts[0]
        host.write("/etc/systemd/network/80-container-host0.network", "[Match]\nName=host0 eth*\n[Network]\nAddress=10.7.0.5/24\n")
        host.write("/etc/systemd/system/faering-boot-cidata.service.d/late.conf",
                   "[Unit]\nAfter=systemd-networkd.service\n[Service]\n"
                   "ExecStartPre=sh -c 'until ip address | grep -q 10.7.0.5; do sleep 0.1; done'\n")
        host.write("/etc/systemd/system/systemd-networkd.service.d/card.conf",
                   f"[Service]\nExecStartPre=-+ip link set host0 address {MAC}\n")
        host.enable("faering-boot.target", "systemd-networkd.service")
        host.power_on()
        for boot in (1, 2):
            wait_until("the route is there", lambda: "default via 10.8.0.1 dev br-lan" in host.sh("ip route"))
            card = host.sh("ip address show eth7")
            assert "mtu 1400" in card and "master br-lan" in card
            if boot == 1:
                # The network namespace outlives the reboot.
                host.sh("systemctl stop systemd-networkd.socket systemd-networkd; ip link del br-lan; ip link set eth7 down;"
                        "ip link set eth7 name host0 mtu 1500")
                host.reboot()


@pytest.mark.variant
def test_network_is_there_for_what_is_fetched_first(tmp_path: Path) -> None:
    """The host's own server can be reached only at the address that the network configuration gives."""
    drive = tmp_path / "drive"
    drive.mkdir()
    (drive / "user-data").write_text("#include\nhttp://10.9.0.5:8000/more\n")
    (drive / "meta-data").write_text("instance-id: one\n")
    (drive / "network-config").write_text("version: 2\nethernets: {host0: {addresses: [10.9.0.5/24]}}\n")
    with Hosts(tmp_path, 1, binds={"/media/cidata": drive}) as hosts:
        host = hosts[0]
        host.write("/srv/more", "#cloud-config\nhostname: included\n")
        host.write("/etc/systemd/system/more.service",
                   "[Service]\nExecStart=python3 -m http.server -d /srv 8000\n[Install]\nWantedBy=multi-user.target\n")
        host.enable("faering-boot.target", "systemd-networkd.service", "more.service")
        host.power_on()
        wait_until("the included text is applied", lambda: host.ok("hostname") == "included\n")
