"""The README's commands and then the tutorial, typed word for word into one shell. They take three new servers to applications with HTTPS.

The reader's computer has a clone, and never gets the real program. The hosts have no way out, so a registry of the test answers under
the name of Docker's while the README is typed. With -s the test prints the transcript."""
import subprocess
import sys
from pathlib import Path

from certificates import Authority
from hostimage.common import ROOT, run
from hosts import SWITCH_ADDRESS, needs_hosts, wait_until
from pages import all_blocks
from reboots import ReaderWithImages
from servers import new_servers
from setups import CLONE, HOME, USER

pytestmark = needs_hosts
REGISTRY = "registry-1.docker.io"
COMMAND_LINE = "/var/cache/faering/setup/packages/faering-cli.deb"


def test_the_readme_and_then_the_tutorial(tmp_path: Path) -> None:
    written, typed = [block for block in all_blocks("README") if block.section == "Real machines"]
    setup, deploy = typed.commands()
    authority = Authority(tmp_path / "registry")
    pair = authority.issue("registry", f"DNS:{REGISTRY}")

    with new_servers(tmp_path / "hosts", 4) as hosts:
        *servers, computer = hosts
        reader = ReaderWithImages(hosts)
        reader.has_images = True
        hosts.power_on()
        reader.sit_down(has_sshd=True)
        run("git", "clone", "--quiet", "--depth=1", f"file://{ROOT}", tmp_path / "clone")
        run("cp", "-rT", tmp_path / "clone", computer.path(CLONE))
        computer.sh(f"chown -R {USER}: {CLONE}")
        computer.apt("update")
        computer.apt("install --no-install-recommends git curl")
        for host in servers:
            host.write("/etc/hosts", f"127.0.0.1 localhost\n{SWITCH_ADDRESS} {REGISTRY}\n")
            host.write("/usr/local/share/ca-certificates/registry.crt", authority.cert.read_text())
        command = hosts.inside(sys.executable, str(ROOT / "tests/integration/registries.py"), "443", str(authority.folder), str(pair.cert), str(pair.key))
        registry = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)  # pylint: disable=consider-using-with  # it ends with the hosts
        assert registry.stdout.readline() == "ready\n"

        try:
            reader.write("pc", written.file_name(), "\n".join(written.lines) + "\n")
            reader.type(setup)
            assert "compiling: 50 %" in reader.terminal.transcript and f"Installed {HOME}/.local/bin/faering." in reader.terminal.transcript
            assert [host.path("/usr/bin/gcc").is_symlink() for host in servers] == [True, False, False]
            assert servers[1].path(COMMAND_LINE).exists() and f"`{COMMAND_LINE}`" in (ROOT / "docs/contexts.md").read_text()
            reader.type(deploy)
            for host in servers:
                visit = f"curl -sk --resolve shop.example.org:443:{host.address} https://shop.example.org/"
                wait_until("the page is served", lambda visit=visit: reader.terminal.run(visit).stdout == "Hello\n")

            reader.terminal.ok("faering app remove shop --yes")  # the tutorial shows where services go on empty machines
            for host in servers:
                host.write("/etc/hosts", "127.0.0.1 localhost\n")
                reader.give_images(host)
            reader.follow("first-application")
        finally:
            print(reader.terminal.transcript)
        assert [host.failed_units() for host in servers] == ["", "", ""]
    registry.communicate()
