"""A machine that runs the image of release 0.2.0 gets today's: first one that hangs, then a good one. Both tests end on the old version."""
import json

import pytest
from host_images import busybox_archive, scratch
from hostimage.common import IMAGE
from hostimage.lab import open_lab
from hostimage.qemu import Guest
from released_build import released_fixture  # pylint: disable=unused-import
from releases import URL, Releases

CONFIG = f"#cloud-config\ncoreos:\n  update:\n    server: {URL}\n    reboot-strategy: 'off'\n"
PREPARE = "usr/libexec/faering/prepare-root"
# Runs in the initrd, in the machine's root. Each try hangs in another place.
HANG = """
echo >>tries
sync
echo "<2>hang $(wc -l <tries)" >/dev/kmsg
case $(wc -l <tries) in
1) echo 0 >/proc/sys/kernel/panic; echo c >/proc/sysrq-trigger ;;
2) sleep inf ;;
3) printf '#!/bin/sh\\nexec sleep inf\\n' >stuck; chmod +x stuck; mount -o bind stuck usr/lib/systemd/systemd ;;
esac
"""
HANGING = {PREPARE: (IMAGE / "files" / PREPARE).read_text() + HANG,
           "usr/lib/systemd/system/basic.target.d/stuck.conf": "[Unit]\nWants=stuck.service\nAfter=stuck.service\n",
           "usr/lib/systemd/system/stuck.service": "[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=sleep inf\n"}
FACTS = "etcdctl get /kept; docker run --rm -v kept:/v bb cat /v/file; cat /etc/machine-id; ip -o -4 route show default"


@pytest.fixture(scope="module")
def old(released, packages, seconds, request, tmp_path_factory):
    settings = f"FAERING_UPDATE_CHECK_TIMEOUT={request.config.getoption('--verdict-seconds')}s\nFAERING_UPDATE_STABLE_TIME=15s\n"
    with scratch(tmp_path_factory) as folder, open_lab(folder, seconds) as lab:
        releases = Releases(lab, packages, settings)
        first = releases.build(released=released)
        releases.publish(first)
        guest = Guest(lab, 1, CONFIG, first / "faering.img", ".snakeoil")
        guest.devices += ["-device", "i6300esb"]
        guest.power_on()
        guest.wait_booted()
        guest.sh("sudo loginctl enable-linger core; docker import - bb", busybox_archive())
        guest.sh("sudo faering cluster init; etcdctl set /kept key; docker run --rm -v kept:/v bb sh -c 'echo volume >/v/file'")
        yield guest, releases, guest.sh(FACTS)


def explain_restart(guest) -> str:
    console = guest.console.read_text(errors="replace").split("BdsDxe: starting")[-2]
    return console[-1500:] + guest.ssh("sudo journalctl -b -1 -n 40 -o short-monotonic; sudo faering host status").stdout


def restart(guest, starts: int, *arguments: str) -> dict:
    """Returns the status after that many starts, for which the kernel gets `arguments`."""
    starts += guest.starts()
    guest.ssh("sudo systemctl poweroff")
    guest.process.wait(guest.lab.seconds)
    usual, guest.kernel_arguments = guest.kernel_arguments, [*guest.kernel_arguments, *arguments]
    guest.power_on()
    guest.kernel_arguments = usual
    guest.lab.wait_until(f"the guest has started {starts} times", lambda: guest.starts() >= starts)
    guest.wait_booted()
    guest.wait_for("etcdctl get /kept")
    assert guest.starts() == starts, explain_restart(guest)
    return json.loads(guest.sh("sudo faering host status --json"))


def test_it_falls_back_if_kernel_initrd_or_systemd_hangs(old):
    guest, releases, facts = old
    new = releases.publish(releases.build(HANGING))
    guest.sh(f"sudo faering host update; sudo sh -c 'cd /boot/EFI/Linux; mv faering_{new}+* faering_{new}+4-0.efi'")
    assert restart(guest, 5, "faering.trial_seconds=100")["version"] == 1
    kernel, initrd, stuck, waiting = guest.console.read_text(errors="replace").split("BdsDxe: starting")[-5:-1]
    assert "hang 1" in kernel and "Kernel panic" in kernel and "Rebooting" not in kernel
    assert "hang 2" in initrd and "this version has not started within 100 s" in initrd
    assert "hang 3" in stuck and "Restarting system" not in stuck and "Kernel panic" not in stuck
    assert "hang 4" in waiting and "Timed out starting" in waiting and "basic.target" in waiting
    guest.wait_for(f"sudo faering host status | grep 'version {new} is bad'")
    assert guest.sh(FACTS) == facts


def test_it_updates_and_rolls_back(old):
    guest, releases, facts = old
    new = releases.publish(releases.build())
    guest.sh("sudo faering host update")
    status = restart(guest, 1)
    assert (status["version"], status["onTrial"]) == (new, False)
    assert "cloud" not in guest.sh("uname -r")
    assert guest.sh("systemctl list-units --failed --plain --no-legend") == ""
    assert guest.sh("cat /sys/class/watchdog/watchdog0/{identity,state}").splitlines() == ["i6300ESB timer", "active"]
    assert guest.sh(FACTS) == facts

    guest.sh("etcdctl set /written-by new; sudo faering host rollback")
    assert restart(guest, 1)["version"] == 1
    assert "cloud" in guest.sh("uname -r")
    assert guest.sh("systemctl list-units --failed --plain --no-legend") == ""
    assert (guest.sh(FACTS), guest.sh("etcdctl get /written-by")) == (facts, "new")
