"""Setup with a signed apt repository, which the user's computer serves to new servers."""
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from debian_hosts import DebianHosts, installed_versions
from debs import RELEASE_0_3, deb, packages_of, release
from hostimage.common import ROOT, run
from hosts import needs_hosts, wait_until
from releasing.debs import SYSTEMS
from servers import install_release_0_3, new_servers
from setups import CLONE, Terminal, prepare_computer

pytestmark = needs_hosts
SYSTEM = next(name for name, code_name in SYSTEMS.items() if code_name == release())
# How each repository differs from the good one, and what setup says about it.
FAULTS = {
    "missing": ("rm ./*", "finds no repository"),
    "unsigned": ("rm InRelease", "is not signed"),
    "other-key": ("rm ./*; cp /old/* .", "that is signed with this key"),
    "changed-list": ("sed -i s/admin/games/ Packages", "Hash Sum mismatch"),
    "changed-package": ("printf changed | dd of=$(ls faering_*.deb) bs=1 seek=5000 conv=notrunc", "cannot download intact packages"),
}


def make_older_repository(work: Path) -> Path:
    """Release 0.3.0 had no faering-cli, without which setup takes no repository."""
    folder = shutil.copytree(packages_of(RELEASE_0_3), work / "older")
    shutil.copy(deb(packages_of("HEAD"), "faering-cli"), folder)
    env = {"GNUPGHOME": str(work)}
    try:
        run("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "older", "ed25519", "sign", "never", env=env)
        run(ROOT / "tools/sign-repository", "older", folder, env=env)
    finally:
        run("gpgconf", "--kill", "all", env=env)
    return folder


@pytest.fixture(scope="module", name="hosts")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[DebianHosts]:
    """m1 has a cluster of release 0.3.0, and m2 is empty. The last host is the computer."""
    repositories = {"/old": make_older_repository(tmp_path_factory.mktemp("gpg")), "/new": packages_of("HEAD")}
    with new_servers(tmp_path_factory.mktemp("repository"), 3, repositories) as hosts:
        hosts.power_on()
        first, _, computer = hosts
        prepare_computer(computer, hosts.hosts[:2], has_sshd=True)
        install_release_0_3(first, "wireguard-go /old/faering_*.deb")
        computer.apt("update")
        computer.apt("install --no-install-recommends python3")
        first.ok("faering", "cluster", "init")
        for name, (change, _) in {"good": ("true", ""), **FAULTS}.items():
            computer.sh(f"mkdir -p /srv/www/{name}/{SYSTEM}; cd /srv/www/{name}/{SYSTEM}; cp /new/* .; {change}")
        computer.sh("systemd-run python3 -m http.server --directory /srv/www 80")
        wait_until("the repositories are served", lambda: first.run("curl", "-sf", computer.address).returncode == 0)
        # The key is saved as Windows PowerShell does it.
        computer.path(f"{CLONE}/my key.txt").write_text(computer.read("/new/faering.asc"), encoding="utf-16", newline="\r\n")
        yield hosts


def command(hosts: DebianHosts, repository: str) -> str:
    return f"./setup --yes --repository http://{hosts[2].address}/{repository}/ --repository-key 'my key.txt' root@m1 root@m2"


@pytest.mark.parametrize("fault", FAULTS)
def test_a_repository_that_cannot_be_trusted_changes_nothing(hosts: DebianHosts, fault: str) -> None:
    """Also where apt has been told to trust more."""
    hosts[0].write("/etc/apt/apt.conf.d/lax", 'Acquire::AllowInsecureRepositories "true";\nAPT::Get::AllowUnauthenticated "true";\n')
    hosts[0].sh("cp /old/faering.asc /etc/apt/trusted.gpg.d/")
    said = Terminal(hosts[2]).ends_with(1, command(hosts, fault))
    assert FAULTS[fault][1] in said and "Nothing was changed" in said, said
    assert installed_versions(hosts[0]) == {"faering": "0.2.0"} and installed_versions(hosts[1]) == {}
    assert hosts[0].sh("find /tmp /var/cache -name 'faering*'") == ""


@pytest.mark.parametrize("source", ["--packages /srv/www/changing", "--repository http://{}/changing --repository-key both.asc"])
def test_packages_that_change_after_the_plan_are_not_installed(hosts: DebianHosts, source: str) -> None:
    _, second, computer = hosts
    folder = f"/srv/www/changing/{SYSTEM}"
    computer.sh(f"rm -rf {folder}; mkdir -p {folder}; cp /new/* {folder}; cat /new/faering.asc /old/faering.asc >{CLONE}/both.asc")
    terminal = Terminal(computer)
    terminal.begin(f"./setup {source.format(computer.address)} root@m2")
    terminal.read_until(r"\[y/N\] ")
    computer.sh(f"rm {folder}/*; cp /old/* {folder}")
    terminal.send("y\n")
    done = terminal.finish()
    assert done.returncode == 1 and "changed since the plan was made" in done.stdout, done.stdout
    assert installed_versions(second) == {} and second.sh("find /var/cache/faering -name '*.deb'") == ""


def test_one_machine_is_upgraded_and_another_added(hosts: DebianHosts) -> None:
    first, second, computer = hosts
    terminal = Terminal(computer)
    for text in ("Installing Faering on m2", "Nothing is left to do"):
        assert text in terminal.ok(command(hosts, "good").replace("root@m1", "--install-only"))
    assert not second.path("/etc/faering/cluster").exists()
    said = terminal.ok(command(hosts, "good"))
    assert "Upgrading m1" in said and "Adding m2" in said and "is all right" in said, said
    assert installed_versions(first)["faering"] == installed_versions(second)["faering-docker"] != "0.2.0"
    assert second.path("/var/cache/faering/setup/packages/faering-cli.deb").exists() and not second.path("/usr/bin/gcc").is_symlink()
    assert computer.address not in second.ok("apt-cache", "policy")
    assert "Nothing is left to do" in terminal.ok(command(hosts, "good"))
