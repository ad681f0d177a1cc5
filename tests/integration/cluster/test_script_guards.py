"""The script does not trust the server. Here a mock of ssh plays one that asks for too much; no network and no cluster take part."""
import io
import json
import os
import subprocess
import sys
import tarfile
from pathlib import Path

import pytest
from computers import KITS, NEEDED, SCRIPT, make_kit, needs_kits
from deploy_keys import link

pytestmark = needs_kits
SECRET = "must-stay-here"
# It sends the requests of $PLAN, each with the bytes of a file if one is given, and writes down the answers.
MOCK = f"""#!{sys.executable}
import json, os, sys
if "-G" in sys.argv:
    sys.exit(0)
answers, arrived = [], b""
for request, data in [["hello MARK", None], *json.load(open(os.environ["PLAN"]))]:
    sys.stdout.buffer.write(b"+ " + request.encode() + b"\\n" + (open(data, "rb").read() if data else b""))
    sys.stdout.flush()
    while not (b"MARK " in arrived and arrived.endswith(b"\\n")) and (piece := os.read(0, 65536)):
        arrived += piece
    body, _, status = arrived.decode("latin-1").rpartition("MARK ")
    answers.append([status.split(" ")[0], body + status])
    arrived = b""
json.dump(answers, open(os.environ["PLAN"], "w"))
"""


class Laptop:
    """Its home has a key, and the project `shop` in a repository."""

    def __init__(self, folder: Path, kit: str):
        self.folder, self.home, self.shop = folder, folder / "home", folder / "home/shop"
        self.said, self.done = "", None
        make_kit(KITS[kit], folder / "bin", f"{NEEDED} git")
        (folder / "bin/ssh").write_text(MOCK)
        (folder / "bin/ssh").chmod(0o755)
        for name, text in {".ssh/id": SECRET, "diary": SECRET, ".config/faering/ssh/prod/logins": "root@m1\n", ".config/faering/ssh/.current": "prod\n",
                           "shop/compose.yaml": "services: {web: {image: '${TAG}'}}\n", "shop/www/page": "page", "../elsewhere/file": SECRET}.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).write_text(text)
        subprocess.run(["git", "init", "-q", self.shop], check=True)

    def ask(self, *requests: str | tuple[str, bytes], words: str = "status", folder: Path | None = None) -> list[str]:
        """The status of each answer. `said` has them whole."""
        plan = []
        for number, request in enumerate(requests):
            if isinstance(request, tuple):
                (self.folder / f"data-{number}").write_bytes(request[1])
            plan.append([request, None] if isinstance(request, str) else [request[0], str(self.folder / f"data-{number}")])
        (self.folder / "plan").write_text(json.dumps(plan))
        variables = {"HOME": str(self.home), "PATH": str(self.folder / "bin"), "PLAN": str(self.folder / "plan"), "TAG": "v1",
                     "TOKEN": SECRET, "name": SECRET, "a.b": SECRET}
        self.done = subprocess.run([self.folder / "bin/sh", SCRIPT, *words.split()], cwd=folder or self.shop, env=variables, stdin=subprocess.DEVNULL,
                                   capture_output=True, timeout=60, check=False)
        answers = json.loads((self.folder / "plan").read_text())
        self.said = "".join(str(answer[1]) for answer in answers)
        assert SECRET not in self.said
        return [answer[0] for answer in answers[1:]]

    def put(self, path: Path, data: bytes, end: str, words: str) -> list[str]:
        return self.ask(f"create {path}", (f"data {len(data)}", data), end, words=words)

    def snapshot(self) -> dict[Path, bytes | str]:
        paths = [path for top in (self.home, self.folder / "elsewhere") for path in top.rglob("*") if ".config" not in path.parts]
        return {path: os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else "" for path in paths}


@pytest.fixture(name="pc", params=list(KITS))
def laptop_fixture(request: pytest.FixtureRequest, tmp_path: Path) -> Laptop:
    return Laptop(tmp_path, request.param)


def tree(*entries: tuple[str, str | tarfile.TarInfo]) -> bytes:
    """A folder `top`, and these files. A name may come twice."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for name, content in (("top", special(tarfile.DIRTYPE, mode=0o755)), *entries):
            entry = content if isinstance(content, tarfile.TarInfo) else special(tarfile.REGTYPE, size=len(content))
            entry.name = name
            tar.addfile(entry, io.BytesIO(content.encode()) if isinstance(content, str) else None)
    return packed.getvalue()


def special(kind: bytes, **members: object) -> tarfile.TarInfo:
    entry = tarfile.TarInfo()
    entry.type = kind
    for name, value in members.items():
        setattr(entry, name, value)
    return entry


def test_only_the_project_and_named_files_are_handed_out(pc: Laptop) -> None:
    (pc.shop / "door").symlink_to(pc.home / ".ssh")
    (pc.shop / "key").symlink_to("../.ssh/id")
    outside = [pc.home / ".ssh/id", pc.home / "diary", pc.home, "/", f"{pc.shop}/../diary", pc.shop / "door/id", pc.shop / "door", pc.shop / "key",
               pc.folder / "elsewhere/file", "/proc/self/environ", f"{pc.shop}/www/../../diary", "/dev/fd/1"]
    for verb in ("look", "read", "stream", "list", "newest"):
        assert set(pc.ask(*(f"{verb} {path}" for path in outside))) == {"refused"}, verb
    assert pc.ask("read www/page", f"read {pc.shop}/www/page", f"list {pc.shop}", "pack 1-1000") == ["missing", "ok", "ok", "ok"]
    assert pc.ask(f"read {pc.shop}/www/page", folder=pc.home) == ["refused"]
    assert pc.ask(f"read {pc.shop}/www/page", folder=pc.home, words="deploy -fshop/compose.yaml") == ["ok"]
    assert pc.ask(f"list {pc.home}", "pack 1-9", "pack ../diary", f"read {pc.home}/.ssh/id", "list /", words=f"app exec x {pc.home} / ..") == ["refused"] * 5
    assert pc.ask(f"read {pc.home}/diary", words="app exec web -- cat ../diary") == ["refused"]


def test_a_compose_file_in_the_home_folder_opens_no_keys(pc: Laptop) -> None:
    (pc.home / "compose.yaml").write_text("services: {}\n")
    (pc.home / ".env").write_text("A=1\n")
    (pc.home / "Library").mkdir()
    requests = [f"read {pc.home}/.env", f"list {pc.shop}", f"read {pc.home}/.ssh/id", f"list {pc.home}", f"list {pc.home}/Library"]
    assert pc.ask(*requests, folder=pc.home) == ["ok", "ok", "refused", "refused", "refused"]


def test_a_name_with_a_line_break_does_not_lead_outside(pc: Laptop) -> None:
    (pc.shop / "x\n..").mkdir()
    (pc.shop / "x\n../diary").touch()
    assert pc.ask(f"list {pc.shop}", "pack 1-1000") == ["failed", "refused"] and "line break" in pc.said


def test_only_variables_that_occur_are_sent(pc: Laptop) -> None:
    statuses = pc.ask("variable TAG", f"read {pc.shop}/compose.yaml", "variable TAG", "variable TOKEN", "variable name")
    assert statuses == ["refused", "ok", "ok", "refused", "refused"] and "v1ok" in pc.said
    odd = {"TAG TOKEN": "missing", "*": "missing", "TOKEN=must": "refused", "TOKEN=other": "refused", "a.b": "refused", "a.c": "missing"}
    assert pc.ask(*(f"variable {name}" for name in odd)) == list(odd.values())


def test_nothing_that_arrives_is_executed(pc: Laptop) -> None:
    evil = f"$(touch {pc.home}/ran)`touch {pc.home}/ran`;touch {pc.home}/ran"
    (pc.shop / "www/.git").write_text(f"gitdir: {pc.home}/planted\n")
    subprocess.run(["git", "init", "-q", "--bare", pc.home / "planted"], check=True)
    subprocess.run(["git", "-C", pc.shop, "remote", "add", "origin", f"https://me:{SECRET}@git.example.org/shop"], check=True)
    before = pc.snapshot()
    verbs = "look read stream variable list pack newest git create attach forward voters echo unknown".split()
    pc.ask(*(f"{verb} {start}{evil}" for verb in verbs for start in ("", "/", "a[")), evil, f"git object\t--output={pc.home}/ran\t{pc.shop}",
           f"git ancestor\t--x {evil}\t{pc.shop}", f"git remotes\t\t{pc.shop}/www")
    assert pc.snapshot() == before and "https://git.example.org/shop" in pc.said
    assert pc.ask("forward 5432", "voters -oProxyCommand=x/y", "attach x;y output") == ["refused"] * 3


def test_only_named_targets_are_written(pc: Laptop) -> None:
    (pc.shop / "door").symlink_to(pc.home)
    before = pc.snapshot()
    targets = [pc.home / ".bashrc", pc.shop / "compose.yaml", pc.shop / ".git/config", pc.shop, pc.shop / "other", pc.shop / "door/dump.sql",
               pc.shop / "app", pc.home]
    assert set(pc.ask(*(f"create {path}" for path in targets), "keep", "unpack", words="app cp db:/tmp/dump.sql .")) == {"refused"}
    assert pc.ask(f"create {pc.home}", f"create {pc.home}/.ssh", words=f"app cp web:/data/. {pc.home}") == ["refused"] * 2
    pc.ask(("data 9", b"+ unpack\n"))
    assert pc.done.returncode == 1 and pc.snapshot() == before
    assert pc.put(pc.shop / "dump.sql", b"+ keep\n\0", "keep", "app cp db:/tmp/dump.sql .") == ["ok"] * 3
    assert (pc.shop / "dump.sql").read_bytes() == b"+ keep\n\0"
    assert pc.ask(f"create {pc.shop}/x", f"git changes\t\t{pc.shop}", words="backup x") == ["ok", "missing"]


def test_an_archive_stays_in_its_target(pc: Laptop) -> None:
    key = pc.home / ".ssh/id"
    attacks = [[("../escaped", "x")], [("top/../../../escaped", "x")], [(str(pc.home / "escaped"), "x")], [("beside", "x")],
               [("top/door", link(str(pc.home))), ("top/door/escaped", "x")], [("top/door", link("../../../..")), ("top/door/escaped", "x")],
               [("top/twin", special(tarfile.LNKTYPE, linkname=str(key)))], [("top/twin", special(tarfile.LNKTYPE, linkname="../../../.ssh/id"))],
               [("top/door", link(str(key.parent))), ("top/twin", special(tarfile.LNKTYPE, linkname="top/door/id"))],
               [("top/pipe", special(tarfile.FIFOTYPE))], [("top/root", special(tarfile.REGTYPE, mode=0o4755))]]
    before = pc.snapshot()
    for entries in attacks:
        assert pc.put(pc.shop / "out", tree(*entries), "unpack", "app cp web:/x out") == ["ok", "ok", "failed"], entries
        assert pc.snapshot() == before, entries


def test_a_link_that_has_arrived_leads_nowhere(pc: Laptop) -> None:
    planted = tree(("top/door", link(str(pc.home / ".ssh"))), ("top/key", link(str(pc.home / ".ssh/id"))))
    through = tree(("top/door", special(tarfile.DIRTYPE, mode=0o755)), ("top/door/id", "mine"), ("top/key", "mine"))
    out = pc.shop / "out"
    statuses = pc.ask(f"create {out}", (f"data {len(planted)}", planted), "unpack", f"read {out}/key", f"list {out}/door", words="app cp web:/x/. out")
    assert statuses == ["ok", "ok", "ok", "refused", "refused"]
    assert pc.put(out, through, "unpack", "app cp web:/x/. out") == ["ok"] * 3
    assert (pc.home / ".ssh/id").read_text() == SECRET and (out / "door/id").read_text() == (out / "key").read_text() == "mine"


def test_the_real_program_is_not_hidden(pc: Laptop) -> None:
    for name, source in (("first", SCRIPT), ("later", Path("/bin/echo"))):
        (pc.folder / name).mkdir()
        (pc.folder / name / "faering").symlink_to(source)
    path = f"{pc.folder}/first:{pc.folder}/later:{pc.folder}/bin"
    done = subprocess.run([pc.folder / "bin/sh", pc.folder / "first/faering", "a  b"], env={"PATH": path}, capture_output=True, text=True, check=True)
    assert done.stdout == "a  b\n"
