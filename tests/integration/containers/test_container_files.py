"""A container's files from outside: copies in and out, what has changed, and export. No path leads out of the container."""
import base64
import io
import json
import stat
import tarfile
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
from engines import Connection, Engine


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


def archive(**files: str | None) -> bytes:
    """Names and texts; None is a folder, and a text that begins with '->' a symbolic link."""
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as tar:
        for name, text in files.items():
            entry = tarfile.TarInfo(name.replace("__", "/"))
            entry.uid = entry.gid = 7
            if text is None:
                entry.type, entry.mode = tarfile.DIRTYPE, 0o755
            elif text.startswith("->"):
                entry.type, entry.linkname = tarfile.SYMTYPE, text[2:]
            else:
                entry.size = len(text)
            tar.addfile(entry, io.BytesIO(text.encode()) if entry.isreg() else None)
    return data.getvalue()


def put(engine: Engine, id: str, path: str, data: bytes, query: str = "") -> tuple[int, str]:
    status, answer = engine.request("PUT", f"/containers/{id}/archive?path={quote(path)}{query}", data)
    return status, json.loads(answer)["message"] if answer.strip() else ""


def get(engine: Engine, id: str, path: str) -> dict[str, str]:
    """Names and texts; "" of what is not a file."""
    status, data = engine.request("GET", f"/containers/{id}/archive?path={quote(path)}")
    assert status == 200, data
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        return {one.name: tar.extractfile(one).read().decode() if one.isreg() else one.linkname for one in tar}


def look(engine: Engine, id: str, path: str) -> dict:
    connection = Connection(engine.socket, 10)
    connection.request("HEAD", f"/containers/{id}/archive?path={quote(path)}")
    answer = connection.getresponse()
    assert answer.status == 200
    return json.loads(base64.b64decode(answer.headers["X-Docker-Container-Path-Stat"]))


@pytest.mark.parametrize("runs", [False, True])
def test_files_go_in_and_out_also_of_volumes(engine: Engine, runs: bool):
    id = (engine.start_container if runs else engine.create)("sleep", "1000", host={"Binds": ["kept:/data/kept", "/etc:/outside:ro"]})
    assert put(engine, id, "/data/kept", archive(f="text", d=None, d__g="more")) == (200, "")
    assert get(engine, id, "/data/kept/d") == {"d": "", "d/g": "more"}
    assert get(engine, id, "/data/kept/f") == {"f": "text"}
    assert engine.output("cat", "/v/f", host={"Binds": ["kept:/v"]}) == "text"
    assert put(engine, id, "/outside", archive(f="x"))[0] == 403
    assert look(engine, id, "/etc")["mode"] == 1 << 31 | 0o755
    link = look(engine, id, "/bin/sh")
    assert (link["name"], link["mode"] & 1 << 27, link["linkTarget"]) == ("sh", 1 << 27, "/bin/busybox")
    engine.request("DELETE", f"/containers/{id}?force=1")


def test_no_path_and_no_link_leads_out(engine: Engine, tmp_path: Path):
    (tmp_path / "secret").write_text("secret")
    id = engine.create("true")
    assert put(engine, id, "/", archive(out=f"->{tmp_path}", up="->../../../../../../../..", in__x="1"))[0] == 200
    for path in ("/out/secret", f"/up{tmp_path}/secret", f"/../../../../../../../../{tmp_path}/secret"):
        assert engine.request("GET", f"/containers/{id}/archive?path={quote(path)}")[0] == 404, path
    assert put(engine, id, "/out", archive(f="x"))[0] == 404
    put(engine, id, "/", archive(**{"out/f": "x", "../../f": "x"}))
    assert [path.name for path in tmp_path.iterdir()] == ["secret"]
    engine.request("DELETE", f"/containers/{id}")


def test_what_is_there_keeps_its_kind_and_owners_are_as_asked(engine: Engine):
    id = engine.create("true", User="app")
    assert put(engine, id, "/etc", archive(data="x"), "&noOverwriteDirNonDir=1")[0] == 400
    assert put(engine, id, "/etc", archive(passwd=None), "&noOverwriteDirNonDir=1")[0] == 400
    assert put(engine, id, "/etc/passwd", archive(x="x"))[0] == 400
    assert put(engine, id, "/nosuch", archive(x="x"))[1].startswith("Could not find the file /nosuch in container")
    assert put(engine, id, "/", b"no archive at all")[0] == 400
    for query, owner in (("", 7), ("&copyUIDGID=1", 100)):
        put(engine, id, "/", archive(f="x"), query)
        with tarfile.open(fileobj=io.BytesIO(engine.request("GET", f"/containers/{id}/archive?path=/f")[1])) as tar:
            assert tar.getmembers()[0].uid == owner
    closed = engine.create("true", host={"ReadonlyRootfs": True, "Binds": ["open:/open"]})
    assert put(engine, closed, "/etc", archive(f="x"))[0] == 403
    assert put(engine, closed, "/open", archive(f="x"))[0] == 200
    for one in (id, closed):
        engine.request("DELETE", f"/containers/{one}?v=1")


def test_changes_are_those_of_the_container_alone(engine: Engine):
    script = "mkdir /made; echo x >/made/f; rm /etc/group; echo x >>/etc/passwd; rm -r /etc/data; mkdir /etc/data; chmod 700 /bin"
    id = engine.start_container("sh", "-c", script, host={"Tmpfs": {"/scratch": ""}})
    engine.wait(id)
    changes = engine.json("GET", f"/containers/{id}/changes")
    assert [("CAD"[one["Kind"]], one["Path"]) for one in changes if one["Path"] != "/scratch"] == [
        ("C", "/bin"), ("C", "/etc"), ("C", "/etc/data"), ("D", "/etc/group"), ("C", "/etc/passwd"), ("A", "/made"), ("A", "/made/f")]
    quiet = engine.start_container("true")
    engine.wait(quiet)
    assert engine.json("GET", f"/containers/{quiet}/changes") == []
    for one in (id, quiet):
        engine.request("DELETE", f"/containers/{one}")


def test_export_has_all_files_but_those_of_volumes(engine: Engine):
    id = engine.start_container("sh", "-c", "ln /etc/passwd /again; echo x >/v/f; chmod 4755 /etc/data/hello; touch /done; sleep 1000",
                                host={"Binds": ["vol:/v"]})
    while "/done" not in str(engine.json("GET", f"/containers/{id}/changes")):
        pass
    status, data = engine.request("GET", f"/containers/{id}/export")
    assert status == 200
    with tarfile.open(fileobj=io.BytesIO(data)) as tar:
        found = {one.name: one for one in tar}
    assert {"bin/busybox", "etc/data/hello", "v", "again"} <= set(found) and "v/f" not in found
    assert found["etc/data/hello"].mode & stat.S_ISUID and found["etc/passwd"].islnk() != found["again"].islnk()
    engine.request("DELETE", f"/containers/{id}?force=1")


def commit(engine: Engine, id: str, name: str, *changes: str, body: dict | None = None) -> str:
    query = "".join(f"&changes={quote(change)}" for change in changes)
    return engine.json("POST", f"/commit?container={id}&repo={name}&tag=1&comment=why&author=me{query}", body or {}, 201)["Id"]


def test_a_container_becomes_an_image_with_what_it_has_added_and_removed(engine: Engine):
    script = "rm /etc/group; echo new >/made; rm -r /etc/data; mkdir /etc/data; touch /etc/data/other; chmod 4755 /made; touch /done; sleep 1000"
    id = engine.start_container("sh", "-c", script, User="root", Env=["A=1", "B=1"], Labels={"l": "1"})
    while "/done" not in str(engine.json("GET", f"/containers/{id}/changes")):
        pass
    commit(engine, id, "snap", 'CMD ["sh", "-c", "cat /made; ls /etc /etc/data; stat -c %a /made; echo $A$B"]', "ENV A=2",
           "HEALTHCHECK --interval=5s --retries=2 CMD test -e /made")
    assert engine.inspect(id)["State"]["Status"] == "running"
    assert engine.output(Image="snap:1").split() == ["new", "/etc:", "data", "hostname", "hosts", "mtab", "passwd", "resolv.conf",
                                                     "/etc/data:", "other", "4755", "21"]
    image = engine.json("GET", "/images/snap:1/json")
    assert (image["Comment"], image["Author"], len(image["RootFS"]["Layers"])) == ("why", "me", 2)
    assert image["Config"]["Healthcheck"] == {"Interval": 5_000_000_000, "Retries": 2, "Test": ["CMD-SHELL", "test -e /made"]}
    again = engine.create("sh", "-c", "true", Image="snap:1")
    put(engine, again, "/", archive(third="3"))
    commit(engine, again, "more", body={"Cmd": ["cat", "/third", "/made"]})
    assert engine.output(Image="more:1") == "3new\n"
    assert engine.request("POST", f"/commit?container={again}&repo=BAD")[0] == 400
    assert engine.request("POST", "/commit?container=nosuch")[0] == 404
    for one in (id, again):
        engine.request("DELETE", f"/containers/{one}?force=1")
