"""What can be said of the Debian packages without building them. tests/full/test_packages.py installs them."""
import re
import subprocess

from stores import BUILD, ROOT

# The units that may run for long, and that an upgrade leaves alone.
NOT_RESTARTED = {
    "faering-gate-open.service": "the keeper restarts it",
    "faering-gate@.service": "it ends with its command, and a restart would abandon a deploy",
    "faering-assemble.service": "it ends by itself once the cluster stands",
    "faering-entrance.service": "it runs HAProxy, and none of our programs",
    "faering-keepalived.service": "it runs keepalived, and none of our programs",
    "faering-renew.service": "it ends by itself with the renewal",
    "faering-secure.service": "it ends by itself once the store has certificates",
    "locksmithd.service": "it runs only on the host image, which reboots into a new version",
    "update-engine.service": "it runs only on the host image",
}


def lasting_units() -> set[str]:
    """The shipped units whose program does not just do one thing, and all units of ours that the programs make."""
    shipped = {path.stem: path.read_text() for path in (ROOT / "data/systemd").glob("*.service.in")}
    named = {name for path in (ROOT / "src").rglob("*.[ch]") if not path.name.startswith("test-")
             for name in re.findall(r'"(faering-[a-z-]+\.service)"', path.read_text())}
    return {name for name in {*shipped, *named} if not re.search("^(Type=oneshot|RemainAfterExit=yes)$", shipped.get(name, ""), re.M)}


def test_an_upgrade_restarts_each_lasting_unit() -> None:
    script = re.sub(r"#.*", "", (ROOT / "debian/faering.postinst").read_text())
    by_debhelper = re.findall(r"--restart-after-upgrade (.*)", (ROOT / "debian/rules").read_text())
    restarted = set(re.findall(r"[a-z-]+\.service", " ".join([script, *by_debhelper])))
    assert lasting_units() - restarted == set(NOT_RESTARTED)


def test_an_upgrade_restarts_only_units_that_are_shipped_or_in_the_table() -> None:
    table = "".join(path.read_text() for path in (ROOT / "src/base").glob("own-units.[ch]"))
    own = set(re.findall(r'"(faering-[a-z-]+\.service)"', table))
    shipped = {path.stem for path in (ROOT / "data/systemd").glob("*.service.in")}
    restarted = set(re.findall(r"faering-[a-z-]+\.service", (ROOT / "debian/faering.postinst").read_text()))
    assert restarted - shipped - {"faering-keeper.service"} == own - set(NOT_RESTARTED)  # the daemons' units start the keeper


def test_programs_and_packages_have_one_version() -> None:
    version = re.match(r"faering \((.*?)\)", (ROOT / "debian/changelog").read_text())[1]
    assert subprocess.check_output([BUILD / "src/cli/faering", "--version"], text=True).split()[1] == version
