"""The second boot of hosts with systemd and the real apt: only what has failed is tried again."""
from pathlib import Path

import pytest
from hosts import Host, Hosts, needs_hosts, wait_until
from released_build import boot_build, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = needs_hosts
RESULT = "/var/lib/faering/boot/late/result"
WITH_A_PROBLEM = """Content-Type: multipart/mixed; boundary=X

--X
Content-Type: text/cloud-config

timezone: Europe/Berln
write_files: [{path: /srv/app.conf, content: FILL}, {path: /srv/log, content: "append\\n", append: true}]
runcmd: [sed -i s/FILL/made/ /srv/app.conf, echo runcmd >>/srv/log]
--X

#!/bin/sh
echo script >>/srv/log
--X--
"""
ADD_PACKAGE = r"""cd /srv/repository; mkdir -p $name/DEBIAN
printf 'Package: %s\nVersion: 1\nArchitecture: all\nMaintainer: nobody\nDescription: none\n' $name >$name/DEBIAN/control
dpkg-deb -b $name $name.deb
{ cat $name/DEBIAN/control; printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %.64s\n\n' $name $(wc -c <$name.deb) "$(sha256sum $name.deb)"; } >>Packages
"""
HOLD_LOCK = ("import fcntl, os, signal; lock = open('/var/lib/apt/lists/lock', 'w'); fcntl.lockf(lock, fcntl.LOCK_EX); "
             "print(os.getpid(), flush=True); signal.pause()")


def drive_with(tmp_path: Path, user_data: str) -> dict[str, Path]:
    drive = tmp_path / "drive"
    drive.mkdir(exist_ok=True)
    (drive / "user-data").write_text(user_data)
    (drive / "meta-data").write_text("instance-id: first\n")
    return {"/media/cidata": drive}


def settle(host: Host) -> None:
    wait_until("the user-data has been applied", lambda: not host.ok("systemctl", "list-jobs", "--no-legend").strip())


def boot_again(host: Host) -> None:
    host.reboot()
    settle(host)


@pytest.mark.variant
def test_lasting_problem_repeats_nothing_else(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1, binds=drive_with(tmp_path, WITH_A_PROBLEM)) as hosts:
        host = hosts[0]
        host.enable("faering-boot.target")
        host.power_on()
        settle(host)
        boot_again(host)
        assert host.read("/srv/app.conf") == "made" and host.read("/srv/log") == "append\nscript\nruncmd\n"
        assert "Europe/Berln" in host.run("faering", "boot", "status").stdout
        drive_with(tmp_path, WITH_A_PROBLEM.replace("Berln", "Berlin"))
        boot_again(host)
        assert host.read("/srv/app.conf") == "made" and host.read("/etc/timezone") == "Europe/Berlin\n"
        assert host.ok("faering", "boot", "status").startswith("outcome  applied")
        host.sh("rm /var/lib/faering/boot/instance.json")
        boot_again(host)
        assert host.read("/srv/log") == "append\nscript\nruncmd\n" * 2


@pytest.mark.variant
def test_packages_wait_for_the_lock_and_come_at_a_later_boot(tmp_path: Path) -> None:
    user_data = f"""#cloud-config
bootcmd:
  - |
    [ ! -e /srv/holder ] || exit 0
    mkfifo /srv/holder; python3 -c "{HOLD_LOCK}" >/srv/holder &
    head -n 1 /srv/holder >/srv/pid
timezone: Europe/Berln
apt: {{sources: {{own: {{source: "Types: deb\\nURIs: file:/srv/repository\\nSuites: ./\\nTrusted: yes"}}}}}}
packages: [early, late]
write_files: [{{path: /srv/new/folder/file, defer: true, owner: "later:root", permissions: 416}}]
runcmd: [echo ran >>/srv/log]
"""
    with Hosts(tmp_path, 1, binds=drive_with(tmp_path, user_data)) as hosts:
        host = hosts[0]
        host.power_on()
        host.sh("mkdir -p /srv/repository /etc/apt/apt.conf.d /var/lib/apt/lists/partial /var/cache/apt/archives/partial /var/log/apt "
                "/var/lib/dpkg/info /var/lib/dpkg/updates; touch /var/lib/dpkg/status; name=early; " + ADD_PACKAGE)
        host.ok("systemctl", "enable", "--now", "--no-block", "faering-boot.target")
        wait_until("apt waits", lambda: "Another program has the lock" in host.journal("faering-boot-late.service"))
        host.sh("kill $(cat /srv/pid)")  # it has outlived the run, which has failed for the time zone
        settle(host)
        assert host.read(RESULT) == "cannot install the package late\ncannot write /srv/new/folder/file\n"
        host.sh("dpkg -s early && dpkg -P early && useradd later; name=late; " + ADD_PACKAGE)
        boot_again(host)
        assert host.read(RESULT) == "done\n" and host.read("/srv/log") == "ran\n"
        assert host.ok("dpkg-query", "-Wf", "${Package}") == "late"
        assert host.sh("cd /srv; stat -c %U:%a new new/folder new/folder/file").split() == ["later:755", "later:755", "later:640"]
        boot_again(host)
        assert host.show("faering-boot-late.service", "LoadState") == {"LoadState": "not-found"}


def test_commands_of_two_sources_both_run(tmp_path: Path) -> None:
    """The first waits until the second source has been applied."""
    with Hosts(tmp_path, 1, binds=drive_with(tmp_path, "#cloud-config\nruncmd: [echo second >>/srv/log]\n")) as hosts:
        host = hosts[0]
        host.write("/var/lib/faering/boot/user-data", "#cloud-config\nruncmd: [mkfifo /srv/go, cat /srv/go, echo first >>/srv/log, 'false']\n")
        host.enable("faering-boot.target")
        host.power_on(wait=False)
        wait_until("both are applied", lambda: host.path("/srv/go").exists() and host.is_active("faering-boot-cidata.service"))
        host.sh(": >/srv/go")
        settle(host)
        assert host.read("/srv/log") == "first\nsecond\n" and "ended with status 1" in host.read(RESULT)


@pytest.mark.variant
def test_what_a_script_starts_goes_on(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1, binds=drive_with(tmp_path, "#!/bin/sh\nsleep infinity &\necho $! >>/srv/pid\n")) as hosts:
        host = hosts[0]
        host.enable("faering-boot.target")
        host.power_on()
        settle(host)
        host.sh("kill -0 $(cat /srv/pid)")
        boot_again(host)
        assert len(host.read("/srv/pid").split()) == 1


@pytest.mark.full
@pytest.mark.parametrize("begins_with_release", [True, False])
def test_upgrade_and_fall_back_repeat_nothing(released: Path, tmp_path: Path, begins_with_release: bool) -> None:
    user_data = WITH_A_PROBLEM.replace("timezone", "#cloud-config\ntimezone")
    with Hosts(tmp_path, 1, binds=drive_with(tmp_path, user_data)) as hosts:
        host = hosts[0]
        host.enable("faering-boot.target")
        for build in [released] * begins_with_release + [BUILD, released, BUILD]:
            boot_build(host, build)
            settle(host)
            assert host.read("/srv/app.conf") == "made" and sorted(host.read("/srv/log").split()) == ["append", "runcmd", "script"]
        assert "Europe/Berln" in host.run("faering", "boot", "status").stdout
