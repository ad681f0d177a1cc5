"""`faering volume export` and `import`, on two local machines. src/data/copier/test-archive.c has the details of the format."""
import json
import os
import pty
import subprocess
import tarfile
from collections.abc import Iterator

import pytest
from applications import BUSYBOX, prepare
from hosts import Hosts, needs_hosts, wait_until
from laptops import as_keyholder, keyholder, prepare_ssh
from machines import Machines
from setups import needs_ssh

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root")

COPIES = "/var/lib/faering/fleet/copies"
DATA = "/var/lib/faering/containers/volumes/{}/_data"
FILL = """mkdir -p /var/tree/sub/empty; cd /var/tree; echo one >sub/é; ln sub/é hard; ln -s /nowhere soft; mkfifo pipe; truncate -s 40M holes
head -c 3000000 /dev/urandom >random; chown -hR 70:71 .; chmod 4750 hard; chmod 750 .
python3 -c 'import os; os.setxattr("random", "user.note", b"kept")'; tar -cSf /var/tree.tar --posix --xattrs ."""
LIST = r"""find . -printf '%p %y %m %U:%G %T@ %n %l\n' | sort; cksum random; du -sm . | cut -f1
python3 -c 'import os; print(os.getxattr("random", "user.note"))'"""
# Its arguments are KIND:NAME:TARGET.
PACK = """import sys, tarfile
with tarfile.open(fileobj=sys.stdout.buffer, mode="w|") as archive:
    for kind, name, target in (word.split(":") for word in sys.argv[1:]):
        entry = tarfile.TarInfo(name)
        entry.type, entry.linkname = {"file": tarfile.REGTYPE, "soft": tarfile.SYMTYPE, "hard": tarfile.LNKTYPE}[kind], target
        archive.addfile(entry)
"""
READER = """[Service]
ExecStart=docker run --rm --name reader -v notes:/data bb sh -c 'echo start >>/data/log; exec sleep 1000'
ExecStop=docker rm -f reader

[X-Fleet]
Volume=notes
"""


@pytest.fixture(name="pair", scope="module")
def make_pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("archives"), 2) as machines:
        prepare(machines).sh("m2", BUSYBOX)
        machines.sh("m1", FILL)
        yield machines


def refusal(pair: Machines, script: str, code: int = 1) -> str:
    done = pair.run("m1", "sh", "-c", script)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr


def await_no_temporary_copies(pair: Machines) -> None:
    script = f"""grep -slE '"(ex|im)port"' {COPIES}/*/copy.json; ls -d {COPIES}/.part-2*/data/*"""
    wait_until("the temporary copies are gone", lambda: not any(pair.run(name, "sh", "-c", script).stdout for name in pair.names), 20)


def test_all_kinds_of_files_go_in_and_out(pair: Machines):
    tree = pair.sh("m1", f"cd /var/tree; {LIST}")
    assert pair.sh("m1", "gzip </var/tree.tar | faering volume import first --to m2") == "Imported first on m2\n"
    assert pair.sh("m2", f"cd {DATA.format('first')}; {LIST}") == tree
    assert pair.sh("m1", f"faering volume export first -o /var/out.tar; mkdir /var/out; cd /var/out; tar -xf ../out.tar --xattrs; {LIST}") == tree
    assert pair.sh("m1", "stat -c %a /var/out.tar*") == "600\n"
    assert pair.sh("m2", "faering volume export first | faering volume import /var/second --to m1") == "Imported /var/second on m1\n"
    assert pair.sh("m1", f"cd /var/second; {LIST}") == tree
    await_no_temporary_copies(pair)


def test_an_import_asks_restarts_the_units_and_can_be_undone(pair: Machines):
    def await_log(*lines: str) -> None:
        wait_until(f"the log has {lines}", lambda: pair.run("m1", "cat", DATA.format("notes") + "/log").stdout.split() == list(lines))

    pair.write("m1", "/root/reader.service", READER)
    pair.sh("m1", "docker run --rm -v notes:/data bb sh -c 'echo old >/data/log; touch /data/extra'; mkdir /var/new; echo new >/var/new/log")
    assert "add --yes" in refusal(pair, "tar -C /var/new -c . | faering volume import notes --to m1"), "fleet did not know these files"
    pair.sh("m1", "faering fleet start /root/reader.service")
    await_log("old", "start")
    pair.sh("m1", "faering volume copy notes")
    assert "These units stop meanwhile: reader.service" in refusal(pair, "tar -C /var/new -c . | faering volume import notes")
    assert "Import it there" in refusal(pair, "faering volume import notes /var/tree.tar --to m2 --yes")

    undo = pair.sh("m2", "mkdir /var/new; echo new >/var/new/log; tar -C /var/new -c . | faering volume import notes --yes").split("To undo this: ")[1]
    await_log("new", "start")
    assert pair.sh("m1", f"ls {DATA.format('notes')}") == "log\n"
    assert pair.sh("m1", "faering volume export notes | tar -xO ./log") == "new\nstart\n"
    assert pair.sh("m1", "faering volume export notes --from latest | tar -xO ./log") == "old\nstart\n"
    pair.sh("m1", f"{undo.strip()} --yes")
    await_log("old", "start", "start")
    pair.sh("m1", "faering fleet destroy reader")


def test_a_volume_can_be_one_file(pair: Machines):
    pair.sh("m1", "cd /var/tmp; echo one >app.db; echo two >other.db; tar -c app.db | faering volume import /var/lib/app.db --to m2")
    assert pair.sh("m2", "cat /var/lib/app.db") == "one\n"
    assert "the volume is a file" in refusal(pair, "faering volume import /var/lib/app.db /var/tree.tar --yes")
    pair.sh("m1", "tar -C /var/tmp -c other.db | faering volume import /var/lib/app.db --yes")
    assert pair.sh("m1", "faering volume export /var/lib/app.db | tar -xO app.db") == "two\n"


def test_a_bad_archive_changes_nothing(pair: Machines):
    assert "m2: cannot unpack \"./random\": the archive is incomplete" in refusal(pair, "head -c 2000000 /var/tree.tar | faering volume import bad --to m2")
    assert "m2: this is not a tar archive" in refusal(pair, "yes | faering volume import bad --to m2")
    assert "could lead outside" in refusal(pair, "tar -C /var/tree -Pc --transform s,^,../, random | faering volume import bad")
    assert "is a directory" in refusal(pair, "faering volume import bad /var/tree")
    assert "cannot be a volume" in refusal(pair, "faering volume import a/b /var/tree.tar", 2)
    assert "bad" not in [one["name"] for one in json.loads(pair.sh("m1", "faering volume list -o json"))]
    await_no_temporary_copies(pair)


def test_links_in_an_archive_lead_nowhere(pair: Machines):
    pair.sh("m1", "mkdir /var/outside; echo kept >/var/outside/file")
    pair.write("m1", "/root/pack.py", PACK)
    command = "python3 /root/pack.py {} | faering volume import links --to m1"
    assert "below a symbolic link" in refusal(pair, command.format("soft:way:/var/outside file:way/file:"))
    assert "below a symbolic link" in refusal(pair, command.format("soft:way:/var/outside hard:mine:way/file"))
    assert "is a hard link to" in refusal(pair, command.format("hard:mine:/var/outside/file"))
    pair.sh("m1", command.format("soft:mine:/var/outside/file file:mine: file:/var/outside/file: soft:way:/var/outside"))
    assert pair.sh("m1", f"cd {DATA.format('links')}; find . -type f | sort") == "./mine\n./var/outside/file\n"
    pair.sh("m1", command.format("file:way/file:") + " --yes")  # the volume has a link of that name now
    assert pair.sh("m1", "ls /var/outside; cat /var/outside/file; stat -c %h /var/outside/file") == "file\nkept\n1\n"


@pytest.mark.parametrize("victim", ["command", pytest.param("unpacker", marks=pytest.mark.full)])
def test_an_interrupted_import_changes_nothing(pair: Machines, victim: str):
    pair.sh("m1", f"faering volume import {victim} /var/tree.tar --to m2")
    await_no_temporary_copies(pair)
    state = f"ls {COPIES}; cd {DATA.format(victim)}; {LIST}"
    before = pair.sh("m2", state)
    script = f"echo $$ >/run/importer; exec faering volume import {victim} --yes"
    with subprocess.Popen(pair.command("exec", "m1", "--", "sh", "-c", script), stdin=subprocess.PIPE, stderr=subprocess.PIPE) as command:
        entry = tarfile.TarInfo("long")
        entry.size = 2_000_000
        command.stdin.write(entry.tobuf() + b"x" * 1_000_000)
        command.stdin.flush()
        wait_until("a part has arrived", lambda: pair.sh("m2", f"find {COPIES} -name long -path '*/.part-*'"))
        if victim == "command":
            pair.sh("m1", "kill -9 $(cat /run/importer)")
        else:
            pair.sh("m2", "kill -9 $(pidof faering-copy)")
        assert command.wait(timeout=60) != 0
        assert victim == "command" or b"nothing was changed" in command.stderr.read()
    if victim == "unpacker":
        pair.sh("m2", f"rm -r {COPIES}/.part-2*")  # fleet would do that after a day
    await_no_temporary_copies(pair)
    assert pair.sh("m2", state) == before


def test_an_import_never_fills_the_disk(pair: Machines):
    pair.sh("m2", f"mkdir -p {COPIES}; mount -t tmpfs -o size=32M tmpfs {COPIES}")
    try:
        assert "would fill the disk" in refusal(pair, "tar -C /var/tree -c holes | faering volume import large --to m2")
        assert pair.sh("m2", f"find {COPIES} -type f") == ""
    finally:
        pair.sh("m2", f"umount -l {COPIES}")


def test_an_export_that_breaks_off_fails(pair: Machines):
    pair.sh("m1", "head -c 30000000 /dev/urandom >/var/tmp/noise; tar -C /var/tmp -c noise | faering volume import long --to m1")
    assert "No space left on device" in refusal(pair, "faering volume export long -o /dev/full")
    assert "there is no volume absent" in refusal(pair, "faering volume export absent -o /var/tmp/absent.tar")
    assert "absent" not in pair.sh("m1", "ls /var/tmp")
    await_no_temporary_copies(pair)

    pair.sh("m1", "faering volume copy long")
    command = pair.command("exec", "m1", "--", "faering", "volume", "export", "long", "--from", "latest")
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as export:
        export.stdout.read(1000)
        pair.sh("m2", "kill -9 $(pidof faering-copy)")
        said = export.communicate(timeout=60)[1]
    assert export.returncode == 1 and b"the connection to m2 broke before the archive was complete" in said


@pytest.mark.parametrize("verb", ["export", "import"])
def test_a_terminal_is_refused(pair: Machines, verb: str):
    ours, theirs = pty.openpty()
    with open(ours, "rb"), open(theirs, "r+b", buffering=0) as terminal:
        done = subprocess.run(["nsenter", "-a", "-r", "-t", str(pair.status()["m1"]["pid"]), "faering", "volume", verb, "first"], stdin=terminal,
                              stdout=terminal, stderr=subprocess.PIPE, text=True, timeout=60, check=False)
    assert done.returncode == 2 and "a terminal" in done.stderr


@needs_hosts
@needs_ssh[1]
def test_a_laptop_may_and_a_worker_may_not(tmp_path_factory: pytest.TempPathFactory):
    with Hosts(tmp_path_factory.mktemp("hosts"), 3) as hosts:
        hosts.power_on()
        voter, worker, laptop = hosts
        prepare_ssh([voter], laptop)
        voter.ok("faering", "cluster", "init")
        worker.sh(next(line for line in voter.ok("faering", "cluster", "token", "--worker").splitlines() if "faering cluster join" in line))
        wait_until("fleet has both", lambda: voter.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 2)
        keyholder(laptop, "context", "add", "prod", f"core@{voter.address}")

        def script(text: str) -> str:
            return laptop.ok(*as_keyholder("sh", "-ec", text))

        script("mkdir in; head -c 5000000 /dev/urandom >in/file; tar -C in -czf in.tgz .")
        assert script("faering volume import near in.tgz; faering volume import far in.tgz --to h2") == "Imported near on h1\nImported far on h2\n"
        script("for name in near far; do faering volume export $name | tar -xO ./file | cmp - in/file; done")
        keyholder(laptop, "volume", "copy", "near", "--to", "h1")
        done = worker.run("faering", "volume", "export", "near", "--from", "latest")
        assert done.returncode == 1 and done.stdout == "" and "only voters and contexts with full access" in done.stderr

        voter.ok("faering", "machine", "cordon", "h1")
        assert "or workers; name one with --to" in laptop.run(*as_keyholder("faering", "volume", "import", "third", "in.tgz")).stderr
        assert "A worker must be named" in voter.run("faering", "machine", "drain", "h1", "--with-data").stderr
