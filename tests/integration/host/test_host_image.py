"""The host image's tree under systemd-nspawn. tests/image has what needs a kernel and a disk."""
import json
import platform
import re
import subprocess
from pathlib import Path

import pytest
from host_images import EXTENSION, TOOLS, build_image, busybox_archive, make_update_key, run_image, scratch, tool
from hostimage.common import Failure
from hostimage.lab import open_lab
from hostimage.nspawn import Container
from hosts import needs_hosts
from sanitizers import SANITIZED

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.skipif(platform.machine() != "x86_64", reason="the image is for x86-64")]

SHOW_ISSUE = "script -qc '/usr/sbin/agetty --show-issue' /dev/null"  # it needs a terminal
CONFIG = """#cloud-config
users:
  - name: ada
write_files:
  - {path: /etc/motd, content: "at $private_ipv4"}
coreos:
  units:
    - {name: etcd2.service, command: start}
    - {name: fleet.service, command: start}
"""


@pytest.fixture(scope="module")
def out(tmp_path_factory):
    with scratch(tmp_path_factory) as folder:
        build_image(folder, "--tree-only", "--version=7", *(f"--update-key={make_update_key(folder, name)[1]}" for name in ("old", "new")))
        yield folder


@pytest.fixture(scope="module")
def host(out, tmp_path_factory):
    with scratch(tmp_path_factory) as folder, open_lab(folder, 120) as lab:
        machine = Container(lab, 1, CONFIG, out / "faering.tree")
        machine.power_on()
        machine.wait_booted()
        machine.sh("docker import - bb", busybox_archive())
        yield machine


def test_it_boots_and_applies_the_config_drive(host):
    assert host.sh("systemctl list-units --failed --plain --no-legend") == ""
    assert host.sh(". /etc/os-release; echo $IMAGE_ID $IMAGE_VERSION $(hostname) $(cat /etc/motd)") == f"faering 7 m1 at {host.address}"
    assert host.sh("systemctl is-active update-engine locksmithd").split() == ["active", "active"]


def test_the_boot_does_not_wait_for_the_network(host):
    assert host.sh("systemctl show -P ActiveState network-online.target") == "inactive"


def test_a_config_url_waits_for_the_network(host):
    assert "Wants=network-online.target" in host.sh("""cd $(mktemp -d)
        SYSTEMD_PROC_CMDLINE='quiet cloud-config-url=http://localhost/' /usr/lib/systemd/system-generators/faering-boot-network . . .
        cat faering-boot-cmdline.service.d/*""")


def test_core_uses_everything_and_other_users_do_not(host):
    host.wait_for("fleetctl list-machines --no-legend | grep .")
    assert host.sh("etcdctl set /a b; docker run --rm bb sh -c 'echo c'; sudo id -un").split() == ["b", "c", "root"]
    assert "Started" in host.sh("journalctl -u faering-store")
    assert host.sh("stat -L -c %G /run/fleet.sock /run/docker.sock /run/faering/containers.sock").split() == ["faering", "docker", "docker"]
    for command in ("docker ps", "sudo -n true"):
        assert host.sh(f"sudo -u ada sh -c '{command} || echo refused'") == "refused"


def test_usr_is_small_read_only_and_without_a_package_manager(host, out):
    assert "Read-only" in host.ssh("sudo touch /usr/x").stderr
    assert host.ssh("command -v apt-get dpkg perl").stdout == ""
    sizes = {name: float(size) for size, _, name in (line.split(None, 2) for line in (out / "sizes_7.txt").read_text().splitlines())}
    assert 1 < sizes["faering"] < sizes["/usr, unpacked"] < 185 + (sizes["faering"] if SANITIZED else 0)


@pytest.mark.variant
def test_it_copies_a_volume(host):
    host.sh(r"""printf '[Service]\nExecStart=/bin/sh -c "echo row >/srv/rows/a; exec sleep infinity"\n[X-Fleet]\nVolume=/srv/rows\n' >rows.service
        faering fleet start --yes rows.service""")
    host.wait_for("sudo test -s /srv/rows/a")
    host.sh("faering volume copy /srv/rows; faering fleet destroy rows.service")
    assert host.sh("sudo sh -c 'cat /var/lib/faering/fleet/copies/*/data/*/a'") == "row"


@pytest.mark.variant
def test_a_memory_limit_is_enforced_or_warned_of(host):
    """Beside control groups of version 1, the image's version 2 has no controllers, much as on a Raspberry Pi."""
    is_missing = "memory" not in host.sh("cat /sys/fs/cgroup/cgroup.controllers").split()
    for command in ("docker run -d --name small -m 32m bb sh -c 'while :; do busybox sleep 9; done'", "docker update -m 64m small", "faering status"):
        assert ("cgroup_enable=memory" in host.sh(f"{command} 2>&1")) == is_missing, command
    assert not host.sh("docker stats --no-stream --format '{{.MemUsage}}' small; docker rm -f small").startswith("0B")


def test_it_has_all_update_keys(host, out):
    assert sorted(host.sh("cat /usr/share/faering/update-keys/*.pem").split()) == sorted("".join(map(Path.read_text, out.glob("*.pub.pem"))).split())


@pytest.mark.variant
def test_a_found_address_follows_the_lease_and_a_given_one_stays(host):
    find = "sudo /usr/libexec/faering/find-address 60 >&2; cat /etc/environment"
    assert host.sh(f"sudo tee /etc/environment >&2; {find}", b"A=b\nCOREOS_PRIVATE_IPV4=10.1.1.1\n") == "A=b\nCOREOS_PRIVATE_IPV4=10.1.1.1"
    assert host.sh(f"sudo tee /var/lib/faering/boot/found-address >&2; {find}", b"10.1.1.1\n") == f"A=b\nCOREOS_PRIVATE_IPV4={host.address}"


def test_toolbox_sees_the_machine_and_keeps_changes_until_reset(host):
    host.sh("echo TOOLBOX_DOCKER_IMAGE=bb >.toolboxrc; toolbox", b"echo kept >/note")
    assert host.sh("toolbox cat /note /media/root/etc/hostname /proc/1/comm").split() == ["kept", "m1", "systemd"]
    assert host.ssh("toolbox sh -c 'exit 7'").returncode == 7
    assert "No such file" in host.ssh("toolbox --reset; toolbox cat /note").stderr


def test_the_documented_extension(host):
    assert EXTENSION in (TOOLS.parent / "docs/host.md").read_text()
    assert host.sh("sudo sh -e; hello", EXTENSION.encode()) == "hello"
    assert host.ssh("sudo rm -r /var/lib/extensions/hello; sudo systemd-sysext refresh; hello").returncode == 127


@pytest.mark.variant
def test_a_restart_keeps_data_and_adds_missing_users_with_their_numbers(host):
    boot = host.sh("etcdctl set /kept yes >&2; cat /proc/sys/kernel/random/boot_id")
    host.ssh("sudo sed -i /^faering-store:/d /etc/passwd /etc/shadow; sudo systemctl reboot")
    host.wait_for(f"grep -v {boot} /proc/sys/kernel/random/boot_id; etcdctl get /kept")
    assert host.sh("etcdctl get /kept; id -u faering-store; id -un ada").split() == ["yes", "232", "ada"]


def console_shows(machine, *texts, command="sudo faering machine console"):
    """Waits for all texts, wherever their lines are broken. The default command saves the wait for the service's next look."""
    def read():
        return " ".join(machine.sh(command).split())
    try:
        machine.lab.wait_until(f"the console shows {texts}", lambda: all(map(read().__contains__, texts)))
    except Failure as error:
        raise AssertionError(read()) from error
    return read()


@pytest.mark.variant
def test_the_console_follows_the_machine(host):
    host.sh("docker network create -o com.docker.network.bridge.name=lan1 mine; sudo ip address add 10.66.0.99/24 dev host0")
    fingerprint = host.sh("ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub").split()[1]
    shown = console_shows(host, "Name: m1 ", "10.66.0.99", "Version: 7 ", f"{fingerprint} ", "Cluster: member", command=SHOW_ISSUE)
    assert sorted(shown.partition("Addresses:")[2].partition("Version:")[0].split()) == [host.address, "10.66.0.99"]
    host.lab.wait_until("the prompt is drawn again", lambda: "10.66.0.99" in host.last_words())
    assert "Config:" not in shown and host.sh("journalctl -q _SYSTEMD_UNIT=faering-console.service") == ""


@pytest.mark.full
def test_the_console_says_why_a_machine_is_not_in_its_cluster(out, tmp_path_factory):
    def assemble(machine, machines, token):
        machine.sh("sudo tee /run/faering/assemble.env; sudo systemctl restart faering-assemble",
                   f"FAERING_CLUSTER_MACHINES={machines}\nFAERING_CLUSTER_TOKEN={token}\n".encode())

    with scratch(tmp_path_factory) as folder, open_lab(folder, 120) as lab:
        one = Container(lab, 1, "#cloud-config\nwrite_files:\n  - {path: /usr/hunter2, content: x}\n", out / "faering.tree")
        two = Container(lab, 2, "#cloud-config\n", out / "faering.tree")
        for step in (one.power_on, two.power_on, one.wait_booted, two.wait_booted):
            step()
        one.sh("sudo systemctl start faering-store.socket")
        assert "hunter2" not in console_shows(one, "Cluster: not in a cluster", "cluster init", "Config: a part of the cloud-config has failed (line ")
        assert one.ssh("systemctl is-active faering-store faering-containers").stdout.split() == ["inactive", "inactive"]
        one.sh("sudo systemctl stop faering-store.socket")

        two.sh("sudo mkdir -p /run/faering")
        assemble(two, f"{one.address},{two.address}", two.sh("faering cluster token --new"))
        console_shows(two, "Cluster: not joined yet", f"Missing: {one.address}")
        two.sh("sudo faering cluster leave --force --yes")
        console_shows(two, "Cluster: not in a cluster")

        revoked = re.search(r"FJ1-\S+", one.sh("sudo faering cluster init"))[0]
        token = re.search(r"FJ1-\S+", one.sh("sudo faering cluster token --rotate"))[0]
        assemble(two, one.address, revoked)
        console_shows(two, "Cluster: cannot join", "the token has expired or was revoked")
        assemble(two, one.address, token)
        console_shows(two, "Cluster: member of", " as m2")

        one.sh("sudo systemctl stop faering-store")
        console_shows(one, "Cluster: this machine's store does not run")
        console_shows(two, "Cluster: no majority", "Start these machines: m1")


@pytest.mark.variant
def test_run_image_makes_a_cluster_and_removes_it(out):
    with run_image("--nspawn", out / "faering.img", 3) as ssh:
        assert sorted(subprocess.check_output([*ssh, "fleetctl list-machines --no-legend --fields ip"], text=True).split()) == [
            "10.66.0.11", "10.66.0.12", "10.66.0.13"]
    assert not Path(ssh[2]).parent.exists()


@pytest.mark.variant
def test_wrong_arguments_are_explained(tmp_path):
    private, public = make_update_key(tmp_path, "key")
    assert "is not a public Ed25519 key" in build_image(tmp_path, "--update-key", private, code=1)
    assert "Secure Boot needs a private key" in build_image(tmp_path, "--secure-boot-key", public, code=1)
    assert "--version must be from 1" in build_image(tmp_path, "--version=0", code=2)
    assert "only usr and etc" in build_image(tmp_path, "--add", tmp_path, code=2)
    assert "is not an image" in tool("run-image", tmp_path / "faering.img", code=1)


@pytest.mark.variant
def test_an_unattended_installer_is_checked_before_the_build(tmp_path):
    config = tmp_path / "user-data"
    config.write_text("#cloud-config\nssh_authorised_keys: []\n")
    assert "needs both" in build_image(tmp_path, "--install-disk=/dev/sdz", code=2)
    assert "such as /dev/nvme0n1" in build_image(tmp_path, "--install-disk=sdz", "--install-config", config, code=2)
    assert "is not a file" in build_image(tmp_path, "--install-disk=/dev/sdz", "--install-config", tmp_path, code=2)
    said = build_image(tmp_path, "--install-disk=/dev/sdz", "--install-config", config, code=1)
    assert "line 2" in said and 'did you mean "ssh_authorized_keys"' in said
    assert list(tmp_path.iterdir()) == [config]


@pytest.mark.variant
def test_it_has_the_drivers_and_firmware_of_cards_that_qemu_lacks(host):
    named = host.sh("/usr/sbin/modinfo -k $(ls /usr/lib/modules) -F firmware igc ixgbe bnxt_en r8169 r8152 bnx2 tg3 ice").split()
    assert {name.split("/")[0] for name in named} == {"rtl_nic", "bnx2", "tigon", "intel"}
    assert host.sh(f"cd /usr/lib/firmware; for name in {' '.join(named)}; do [ -s $name ] || echo $name; done") == ""
    assert len(host.sh("ls /usr/share/doc/firmware-*/copyright").split()) == 4


@pytest.mark.variant
def test_package_upgrades_are_skipped_and_packages_fail(host):
    host.ssh("cat >packages.yml; sudo faering boot apply packages.yml", b"#cloud-config\npackage_upgrade: true\npackages: [htop]\n")
    host.wait_for("journalctl | grep 'cannot install the package htop'")
    said = host.sh("journalctl -o cat; sudo systemctl reset-failed")
    assert "Not run: apt dist-upgrade. The host image has no apt" in said and "cannot upgrade" not in said


@pytest.mark.variant
def test_a_kept_package_that_has_changed_is_refused(out):
    kept = out / "packages_7"
    changed = next(kept.glob("host/bash_*"))
    changed.write_bytes(changed.read_bytes() + b"\0")
    assert f"was written: host/{changed.name};" in build_image(out, "--packages", kept, code=1)
    assert not list(out.glob(".work-*"))


@pytest.mark.variant
def test_addresses_of_the_entrance_move(out, tmp_path_factory):
    """The image has a newer keepalived than the other test hosts."""
    with scratch(tmp_path_factory) as folder, open_lab(folder, 120) as lab:
        first, second = machines = [Container(lab, number, "#cloud-config\n", out / "faering.tree") for number in (1, 2)]
        for machine in machines:
            machine.power_on()
            machine.wait_booted()
        first.sh(r"""sudo faering cluster init
            printf '[Service]\nExecStart=/bin/busybox httpd -f -p 8000 -h /etc\n[X-Fleet]\nPublish=shop.test 8000\n' >shop.service
            printf '#!/bin/sh\necho $1 >/run/claimed\n' >claim
            faering fleet start shop.service""")
        first.wait_for("faering entrance show | grep serving")
        first.sh("faering entrance address add 10.66.0.50; faering entrance address add fd66::50 --claim claim")
        second.sh("sudo " + re.search("faering cluster join .*", first.sh("sudo faering cluster token"))[0])
        second.wait_for("journalctl -u faering-keepalived | grep BACKUP")
        second.sh("sudo keepalived --config-test -f /run/faering/address/keepalived.conf")
        first.sh("sudo systemctl kill -s STOP faering-fleet")
        second.wait_for("sudo grep fd66::50 /run/claimed && ip address | grep 10.66.0.50")
        first.wait_for("! ip address | grep -e 10.66.0.50 -e fd66::50")
        first.sh("sudo systemctl kill -s CONT faering-fleet")
        first.wait_for("curl -fsk -m 3 --resolve shop.test:443:10.66.0.50 https://shop.test/passwd")


@pytest.mark.variant
def test_a_deploy_key_works_also_after_a_restart(out, tmp_path_factory):
    def write_project(greeting):
        web = {"image": "bb", "command": ["sh", "-c", f"echo {greeting}; exec sleep 999"], "network_mode": "none", "stop_signal": "KILL"}
        machine.sh("cat >compose.yaml", json.dumps({"services": {"web": web}}).encode())

    def deploy(greeting):
        write_project(greeting)
        machine.sh(f"busybox tar -c compose.yaml | {ssh} deploy shop")
        machine.wait_for(f"{ssh} logs shop | grep {greeting}")

    ssh = "ssh -i ci -o StrictHostKeyChecking=no -o BatchMode=yes faering-deploy@localhost"
    with scratch(tmp_path_factory) as folder, open_lab(folder, 120) as lab:
        machine = Container(lab, 1, "#cloud-config\n", out / "faering.tree")
        machine.power_on()
        machine.wait_booted()
        machine.sh("sudo faering cluster init; ssh-keygen -q -t ed25519 -N '' -f ci")
        machine.sh("docker import - bb", busybox_archive())
        write_project("own")
        machine.sh("faering deploy --yes --name shop")
        assert "It works through m1." in machine.sh("faering app allow shop ci.pub --image bb")
        assert machine.sh("id faering-deploy") == "uid=234(faering-deploy) gid=234(faering-deploy) groups=234(faering-deploy)"
        deploy("first")

        boot = machine.sh("cat /proc/sys/kernel/random/boot_id")
        machine.ssh("sudo mkdir /var/tmp/systemd-private-left; sudo systemctl reboot")
        machine.wait_for(f"grep -v {boot} /proc/sys/kernel/random/boot_id; {ssh} ps shop | grep running")
        deploy("second")
        assert machine.sh("systemctl list-units --failed --plain --no-legend; find /var/tmp -maxdepth 1 -name '*-left'") == ""
