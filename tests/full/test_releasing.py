"""tools/release on a clone of HEAD, with keys that are made for the test. Its packages are then built again, and must have the same bytes.

This is itself a step that a release needs, so the test writes the notes of all steps in its clone. The clone has a version that is never released."""
import base64
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from checks.steps import SETTINGS
from hostimage.common import ROOT, git, put, regular_files, run
from releasing.debs import SYSTEMS, TARGETS
from roots import debian_root

VERSION, IMAGE_VERSION = "0.0.7", 7
NOTE_ALL_STEPS = """
from checks import full, report, steps
for step in full.all_steps():
    steps.run_step(report.Report(), steps.Step(step.name, report.Report.succeed, step.uses, step.owns), full.NOTES)
"""


def maintainer(work: Path, *command: str | Path, **env: str) -> subprocess.CompletedProcess:
    plain = {name: value for name, value in os.environ.items() if not name.startswith((*SETTINGS, "PYTHONPATH"))}
    return subprocess.run(command, cwd=work, env={**plain, "GNUPGHOME": str(work / "gpg"), **env}, umask=0o077, capture_output=True, text=True, check=False)


def succeed(work: Path, *command: str | Path, **env: str) -> None:
    done = maintainer(work, *command, **env)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.fixture(scope="module", name="work")
def prepared_clone(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    work = tmp_path_factory.mktemp("release")
    clone = work / "clone"
    try:
        git(ROOT, "clone", "--quiet", str(ROOT), str(clone))
        put(clone / "debian/changelog", re.sub(r"\(.*?\)", f"({VERSION})", (clone / "debian/changelog").read_text(), count=1))
        put(clone / "CHANGELOG.md", f"## {VERSION} (2026-01-01)\n")
        git(clone, "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--quiet", "--all", "--message=test")
        succeed(work, "sh", "-ec", """mkdir gpg; openssl genpkey -algorithm ed25519 -out update.pem; openssl pkey -in update.pem -pubout -out public.pem
            for name in first second; do gpg --batch --passphrase '' --quick-generate-key "$name key" ed25519 sign never; done""")
        succeed(work, sys.executable, "-c", NOTE_ALL_STEPS, PYTHONPATH=str(clone / "tools"))
        yield work
    finally:
        maintainer(work, "gpgconf", "--kill", "all")
        shutil.rmtree(work)


@pytest.fixture(scope="module", name="out")
def release(work: Path) -> Path:
    succeed(work, "clone/tools/release", "--key=first", "--update-key=update.pem", "out")
    return work / "out"


def test_nothing_is_built_without_a_step_or_with_a_wrong_key(work: Path):
    def refusal(key: str, update_key: str) -> str:
        before = set(work.iterdir())
        done = maintainer(work, "clone/tools/release", "--key", key, "--update-key", update_key, "refused")
        assert done.returncode == 1 and "building" not in done.stdout and set(work.iterdir()) == before, done
        return done.stderr

    note = work / "clone/build-check/passed/store"
    note.rename(work / "note")
    said = refusal("first", "update.pem")
    (work / "note").rename(note)
    assert said.endswith("runs them:\n  store: it has not passed yet\n")
    assert "cannot sign" in refusal("third", "update.pem")
    assert "several keys" in refusal("key", "update.pem")
    assert "not a private Ed25519 key" in refusal("first", "public.pem")
    assert "in the source tree" in refusal("first", "clone/update.pem")


def test_the_signed_checksums_cover_every_file_and_a_web_server_can_read_it(work: Path, out: Path):
    succeed(work, "sh", "-ec", "gpg --dearmor <out/faering.asc >key.gpg; cd out; gpgv --keyring ../key.gpg SHA256SUMS.asc SHA256SUMS")
    checked = {line.removesuffix(": OK") for line in run("sha256sum", "--check", "SHA256SUMS", cwd=out).splitlines()}
    assert {str(path.relative_to(out)) for path in regular_files(out)} == checked | {"SHA256SUMS", "SHA256SUMS.asc"}
    assert checked >= {"host/faering.iso", "host/faering.img.zst", "host/faering-installer.efi", f"faering-{VERSION}.tar.gz", "checks.txt"}
    assert run("find", out, "!", "-perm", "-o=r") == ""


def test_the_update_is_signed_by_its_key(work: Path, out: Path):
    body, _, signature = (out / "updates/x86_64/manifest").read_text().partition("signature ")
    put(work / "body", body)
    put(work / "signature", base64.b64decode(signature))
    succeed(work, "openssl", "pkeyutl", "-verify", "-rawin", "-pubin", "-inkey", "public.pem", "-in", "body", "-sigfile", "signature")
    assert f"\nversion {IMAGE_VERSION}\n" in body and run("sha256sum", out / f"updates/x86_64/faering_{IMAGE_VERSION}.usr").split()[0] in body


def test_the_components_name_programs_libraries_and_compilers(out: Path):
    rows = [line.split("\t") for line in (out / "components.tsv").read_text().splitlines()]
    assert all(len(row) == 4 and all(row) for row in rows)
    known = {tuple(row[:3]) for row in rows}
    for target in TARGETS:
        assert {(target, "contains", "faering"), (target, "depends", "haproxy"), (target, "built-with", f"libssl-dev:{Path(target).name}")} <= known
    assert {("host", "contains", "systemd"), ("debian-13/arm64", "built-with", "gcc-aarch64-linux-gnu")} <= known


def test_a_repository_keeps_its_signature_if_signing_fails(work: Path) -> None:
    (work / "signed").mkdir()
    succeed(work, ROOT / "tools/sign-repository", "first", "signed")
    before = {path.name: path.read_bytes() for path in (work / "signed").iterdir()}
    assert b" Packages\n" in before["InRelease"]
    assert maintainer(work, ROOT / "tools/sign-repository", "nobody", "signed").returncode
    assert {path.name: path.read_bytes() for path in (work / "signed").iterdir()} == before


@pytest.mark.parametrize("system", SYSTEMS)
def test_apt_of_each_system_takes_its_repository(work: Path, out: Path, system: str):
    """The packages for arm64 are only resolved here. test_arm64.py runs such packages."""
    with debian_root(SYSTEMS[system], []).copy(work / "server") as server:
        said = server.sh(f"""echo 'deb [signed-by=/srv/faering.asc] file:/srv/apt/{system} ./' >/etc/apt/sources.list.d/faering.list
            dpkg --add-architecture arm64; apt-get --error-on=any update; : >/tmp/nothing
            apt-get --simulate --no-install-recommends -o Dir::State::status=/tmp/nothing -o APT::Architecture=arm64 install faering-docker
            apt-get --yes --no-install-recommends install faering-docker faering-etcdctl; faering --version
            ls /usr/share/man/man1/faering-entrance.1.gz""", binds={"/srv": out}, network=True)
    assert re.search(rf"^Inst faering \({VERSION} .*\[arm64\]\)", said, re.M)
    assert f"faering {VERSION} (commit {git(work / 'clone', 'rev-parse', 'HEAD')[:8]})" in said


@pytest.mark.parametrize("target", TARGETS)
def test_a_second_build_has_the_same_bytes(work: Path, out: Path, target: str):
    """It is made later, from a shallow clone at another place, and in another environment."""
    other = work / "other" / target
    git(work, "clone", "--quiet", "--depth=1", f"file://{work}/clone", str(other))
    succeed(work, other / "tools/release", "--rebuild", target, other / "again", TZ="Asia/Tokyo", DEB_BUILD_OPTIONS="noopt", CFLAGS="-O1")
    packages = list(other.glob("again/*.deb"))
    assert len(packages) == 4
    assert [one.name for one in packages if one.read_bytes() != (out / "apt" / target).with_name(one.name).read_bytes()] == []
