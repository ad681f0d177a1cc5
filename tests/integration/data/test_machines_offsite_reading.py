"""The commands that read an off-site repository, while it is pruned. They take no lock there."""
from collections.abc import Iterator

import pytest
from fleets import wait_for
from machines import Machines
from repositories import FILES, PASSWORD, RESTIC, Site, saving

NOTES = "/srv/notes"
REPACKED = "/srv/store/repacked"
# It has the same key and the same data, but other packs.
REPACK = f"""cp -a {FILES} {REPACKED}; find {REPACKED}/data {REPACKED}/index {REPACKED}/snapshots -type f -delete
RESTIC_FROM_PASSWORD={PASSWORD} {RESTIC} -r {REPACKED} copy --from-repo {FILES}"""


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with Machines(tmp_path_factory.mktemp("reading"), 1) as machines:
        machines.write("m1", "/root/notes.service", f"[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nVolume={NOTES}\nCopyEvery=1d\n")
        machines.sh("m1", f"mkdir -p {NOTES}; echo first >{NOTES}/note; faering fleet start /root/notes.service")
        wait_for("a copy is made", lambda: "schedule" in machines.sh("m1", f"faering volume copies {NOTES}"))
        with saving(machines, "rest", 13, is_new=True) as site:
            site.sh(f"{REPACK}; rmdir {FILES}/locks; touch {FILES}/locks")  # nobody can take a lock now
            yield site


def beside_prune(site: Site, verb: str, *arguments: str, then: str = "", code: int = 0) -> str:
    """Runs the command. Its first restic with that verb has the index from before a prune, and the packs from after it.
    The script `then` runs when that restic has ended, and may change its exit code, $code."""
    site.sh("touch armed")
    with site.wrapped(f"""swap() {{ mv {FILES}/$1 {REPACKED}/old; mv {REPACKED}/$1 {FILES}; mv {REPACKED}/old {REPACKED}/$1; }}
            if [ "$2" = {verb} ] && [ "$3" != --help ] && [ -e /root/armed ]; then
                rm /root/armed; swap data; /root/restic "$@"; code=$?; swap index
                {then}
                exit $code
            fi"""):
        said = site.offsite(*arguments, code=code)
    site.sh("test ! -e armed")
    return said


def test_a_prune_is_not_taken_for_damage(site: Site) -> None:
    assert "was read, and is whole" in beside_prune(site, "stats", "restore", NOTES)


def test_a_backup_is_fetched_whole(site: Site) -> None:
    beside_prune(site, "dump", "fetch", "fetched", then="echo a part")
    site.sh("faering restore --check --passphrase-file phrase fetched")


def test_a_reading_that_a_prune_has_ended_in_silence_proves_nothing(site: Site) -> None:
    said = beside_prune(site, "dump", "restore", NOTES, then=f"code=0; mv {FILES}/data /root/data", code=1)
    site.sh(f"mv data {FILES}")
    assert "finds what is damaged" in said


def test_a_snapshot_that_expires_meanwhile_is_not_called_damaged(site: Site) -> None:
    site.sh("mkdir expired")
    said = beside_prune(site, "stats", "restore", NOTES, then=f"mv {FILES}/snapshots/* /root/expired", code=1)
    site.sh(f"mv expired/* {FILES}/snapshots")
    assert "was removed" in said and "damaged" not in said


def test_a_copy_is_restored_without_remains_of_the_first_attempt(site: Site) -> None:
    copy = site.snapshots("copy")[0]["copy"]
    site.sh(f"echo second >{NOTES}/note; faering volume copy {NOTES}; faering volume discard {copy} --yes")
    wait_for("the copy is gone", lambda: copy not in site.sh(f"faering volume copies {NOTES} --json"))
    assert "Restored the copy" in beside_prune(site, "restore", "restore", NOTES, then="touch remains")
    assert site.sh(f"cd /var/lib/faering/fleet/copies/{copy}-offsite; test ! -e remains; cat data/*/note") == "first\n"
