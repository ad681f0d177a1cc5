"""Firewalls for hosts: Debian's ufw, and that of a provider, which sits on the switch."""
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from hosts import Host, Hosts, run

needs_ufw = pytest.mark.skipif(not shutil.which("ufw"), reason="ufw is not installed")


def install_ufw(host: Host) -> None:
    """It loads no modules and sets no sysctl, since the kernel is this machine's."""
    shutil.copytree("/etc/ufw", host.path("/etc/ufw"), dirs_exist_ok=True)
    host.write("/etc/default/ufw", re.sub("(?m)^(IPT_SYSCTL|IPT_MODULES)=.*", r"\1=", Path("/etc/default/ufw").read_text(encoding="utf-8")))


@contextmanager
def ufw(host: Host, *rules: str) -> Iterator[None]:
    """Switches it on with these rules."""
    install_ufw(host)
    host.sh("".join(f"ufw {rule}; " for rule in rules) + "ufw --force enable")
    try:
        yield
    finally:
        host.sh("ufw --force disable; /lib/ufw/ufw-init flush-all")


@contextmanager
def provider(hosts: Hosts, rules: str) -> Iterator[None]:
    """The rules judge what goes from one host to another."""
    run(*hosts.inside("nft", "-f", "-"), input=f"table bridge provider {{ chain between {{ type filter hook forward priority 0; {rules}; }}; }}")
    try:
        yield
    finally:
        run(*hosts.inside("nft", "delete table bridge provider"))


def advised_commands(advice: str) -> list[str]:
    """Those that follow the word "run" in quotes."""
    return re.findall('[Rr]un "(.*?)"', advice)
