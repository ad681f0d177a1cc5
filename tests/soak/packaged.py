"""Servers with a minimal Debian, on which setup and apt install the real packages. Each host has those of HEAD in /new, and of the last release in /old."""
import sys
from pathlib import Path

from hosts import Host, Hosts
from provider import Provider
from stores import ROOT

sys.path += [str(ROOT / "tests/full"), str(ROOT / "tools")]

# pylint: disable=wrong-import-position,wrong-import-order
from debs import RELEASED, packages_of
from servers import hand_over, provider_hosts

ON_THE_COMPUTER = "git curl perl pebble rclone libsqlite3-0"  # ntfy loads that library


def packaged_hosts(folder: Path, commit: str) -> Hosts:
    return provider_hosts(folder, 0, {"/old": packages_of(RELEASED), "/new": packages_of(commit)})


class PackagedProvider(Provider):
    setup_options = " --packages /new"  # tests/full/test_readme.py lets setup compile

    def equip(self, host: Host) -> None:
        hand_over(host)

    def install_basics(self, host: Host) -> None:
        host.apt("update")
        host.apt(f"install --no-install-recommends ca-certificates {ON_THE_COMPUTER if host is self.computer else 'ufw'}")

    def trust(self, host: Host, certificates: str) -> None:
        host.write("/usr/local/share/ca-certificates/tests.crt", certificates)
        host.sh("update-ca-certificates")
