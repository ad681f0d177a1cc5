"""POST /build: every instruction, what is found again, and what an interrupted build leaves."""
import bz2
import gzip
import json
import lzma
import subprocess
import tarfile
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.parse import urlencode

import pytest
from engines import WAIT_SECONDS, BuildResult, Connection, Engine, build_context
from stores import BUILD
from waiting import wait_until


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


def build(engine: Engine, text: str, files: dict[str, str | bytes] | None = None, pack: Callable[[bytes], bytes] = bytes,
          **query: object) -> BuildResult:
    body = pack(build_context({"Dockerfile": text, **(files or {})}))
    values = {key: json.dumps(value) if isinstance(value, dict) else value for key, value in query.items()}
    return BuildResult(*engine.request("POST", f"/build?{urlencode(values)}", body))


def run(engine: Engine, image: str, *command: str) -> str:
    return engine.output(*command, Image=image)


def test_settings_reach_the_image(engine: Engine):
    done = build(engine, """# escape=\\
ARG BASE=nosuch
FROM ${BASE} AS first
ARG V=default
ENV A=1 B="two words" C=$V
LABEL a=$A
WORKDIR /app
WORKDIR sub
EXPOSE 80 53/udp
VOLUME ["/vol"]
USER app
STOPSIGNAL SIGINT
HEALTHCHECK --interval=5s CMD true
SHELL ["/bin/sh", "-ec"]
ONBUILD RUN echo triggered >/tmp-triggered
MAINTAINER someone
ENTRYPOINT ["cat"]
CMD /etc/hosts
""", t="settings", buildargs={"BASE": "bb", "V": "given", "UNUSED": "x"}, labels={"l": "$A"})
    assert done.error is None, done.error
    assert "build-args [UNUSED] were not consumed" in done.text and "Step 1/18 : ARG BASE=nosuch" in done.text
    image = engine.json("GET", "/images/settings/json")
    config = image["Config"]
    assert [one for one in config["Env"] if not one.startswith("PATH=")] == ["A=1", "B=two words", "C=given"]
    assert (config["WorkingDir"], config["User"], config["StopSignal"], image["Author"]) == ("/app/sub", "app", "SIGINT", "someone")
    assert config["Labels"] == {"a": "1", "l": "$A"} and config["ExposedPorts"] == {"80/tcp": {}, "53/udp": {}}
    assert config["Entrypoint"] == ["cat"] and config["Cmd"] == ["/bin/sh", "-ec", "/etc/hosts"]
    assert config["Healthcheck"] == {"Test": ["CMD-SHELL", "true"], "Interval": 5_000_000_000}
    after = build(engine, "FROM settings\nUSER root\n")
    assert "# Executing 1 build trigger" in after.text and after.error["message"].startswith("The command '/bin/sh -ec echo triggered")


def test_files_come_from_context_stages_archives_and_texts(engine: Engine):
    done = build(engine, """FROM bb AS one
RUN mkdir /d && echo 1 >/d/1 && echo 2 >/d/2
FROM bb
COPY a* sub /c/
COPY --chown=app:extra --chmod=640 a.txt /renamed
COPY --from=one /d/ /d
COPY --from=0 /d/1 /one
ADD t.tar.gz /t
COPY <<EOF <<'RAW' /texts/
$HOME and "$PATH"
EOF
$PATH
RAW
RUN <<EOF
cd / && find c d t texts one -type f
stat -c '%U %G %a' renamed
cat texts/RAW
EOF
""", {"a.txt": "a", "ab": "ab", "b": "b", "sub/x": "x", "sub/link": "->../../../etc/passwd", "t.tar.gz": gzip.compress(build_context({"in/f": "f"}))},
                 bz2.compress, t="files")
    assert done.error is None, done.error
    words = set(done.text.split("Running in")[-1].split())
    assert {"c/a.txt", "c/ab", "c/x", "d/1", "d/2", "one", "t/in/f", "texts/EOF", "texts/RAW", "$PATH", "640"} <= words and "c/b" not in words
    assert "app extra 640" in done.text
    assert 'and "/' in run(engine, "files", "cat", "/texts/EOF")


def test_no_link_of_a_context_leads_out_of_it(engine: Engine, tmp_path: Path):
    (tmp_path / "secret").write_text("secret")
    for source in (f"link{tmp_path}/secret", f"../../../../../../..{tmp_path}/secret", f"up{tmp_path}/secret"):
        done = build(engine, f"FROM bb\nCOPY {source} /x\n", {"link": "->/", "up": "->../../../../../../../.."})
        assert done.error["message"].startswith("COPY failed: "), source
    done = build(engine, "FROM bb\nCOPY f /out/f\n", {"f": "x"}, dockerfile="../../Dockerfile")
    assert done.error is None, "'..' ends at the context"


def test_equal_steps_are_found_again_until_one_differs(engine: Engine):
    text = "FROM bb\nENV X=1\nCOPY f /f\nRUN cat /f\nCMD [\"cat\", \"/f\"]\n"
    first = build(engine, text, {"f": "1"}, lzma.compress, t="cached")
    again = build(engine, text, {"f": "1"}, t="cached")
    assert (first.cached, again.cached, again.id) == (0, 4, first.id)
    changed = build(engine, text, {"f": "2"}, t="cached")
    assert changed.cached == 1 and run(engine, "cached") == "2"
    assert build(engine, text, {"f": "2"}, nocache=1).cached == 0
    shown = [row["Id"] for row in engine.json("GET", "/images/json")]
    every = [row["Id"] for row in engine.json("GET", "/images/json?all=1")]
    assert changed.id in shown and len(every) > len(shown), "those of steps are not listed"
    engine.kill()
    engine.start()
    assert build(engine, text, {"f": "2"}, t="cached").cached == 4


@pytest.mark.parametrize("query, text, wanted", [
    ({}, "FROM bb\nRUN exit 9", {"code": 9, "message": "The command '/bin/sh -c exit 9' returned a non-zero code: 9"}),
    ({}, "FROM bb\nCOPY missing /", {"message": "COPY failed: file not found in build context or excluded by .dockerignore: stat missing: "
                                                "file does not exist"}),
    ({}, "FROM bb\nNOSUCH x", "dockerfile parse error on line 2: unknown instruction: NOSUCH"),
    ({}, "RUN x", "no build stage in current context"),
    ({"target": "x"}, "FROM bb", 'target stage "x" could not be found'),
    ({"dockerfile": "x"}, "FROM bb", "Cannot locate specified Dockerfile: x"),
    ({"squash": 1}, "FROM bb", "--squash is not supported by this engine"),
    ({"t": "BAD"}, "FROM bb", "invalid reference format: repository name (library/BAD) must be lowercase"),
])
def test_what_is_wrong_is_said(engine: Engine, query: dict[str, object], text: str, wanted: object):
    assert build(engine, text, **query).error == wanted


def state(engine: Engine) -> tuple[list, set[str]]:
    tmp = engine.state / "images/tmp"
    return engine.json("GET", "/containers/json?all=1"), {one.name for one in tmp.iterdir() if one.name.startswith("build-")}


def begin(engine: Engine, text: str, until: bytes) -> Connection:
    """A build that has said so much."""
    connection = Connection(engine.socket, WAIT_SECONDS)
    connection.request("POST", "/build?t=half", build_context({"Dockerfile": text}))
    answer, seen = connection.getresponse(), b""
    while until not in seen:
        piece = answer.read1(65536)
        assert piece, seen
        seen += piece
    return connection


def test_interrupted_build_leaves_nothing(engine: Engine):
    for row in engine.json("GET", "/containers/json?all=1"):
        engine.request("DELETE", f"/containers/{row['Id']}?force=1")
    text = "FROM bb\nRUN echo be''gun && sleep 1000\n"
    begin(engine, text, b'"begun').close()
    wait_until(lambda: f"nothing is left after the client has gone: {state(engine)}", lambda: state(engine) == ([], set()), WAIT_SECONDS)
    connection = begin(engine, text, b'"begun')
    engine.kill()
    connection.close()
    engine.start()
    wait_until(lambda: f"nothing is left after a kill of the engine: {state(engine)}", lambda: state(engine) == ([], set()), WAIT_SECONDS)
    assert engine.request("GET", "/images/half/json")[0] == 404


def test_mounts_are_there_for_the_command_alone(engine: Engine):
    text = """FROM bb AS base
RUN mkdir /made && echo made >/made/file
FROM bb
WORKDIR /work
RUN --mount=target=in,source=sub --mount=from=base,source=/made/file,target=/opt/a/file cat in/f /opt/a/file && ! touch in/x
RUN --mount=type=cache,target=/root/.cache/x --mount=type=tmpfs,target=/t echo x >>/root/.cache/x/log && touch /t/a && wc -l </root/.cache/x/log
RUN --mount=type=secret,id=no test ! -e /run/secrets/no
"""
    done = build(engine, text, {"sub/f": "one\n"})
    assert "one\nmade\n" in done.text and "\n1\n" in done.text, (done.text, done.error)
    assert set(run(engine, done.id, "ls", "-A", "/").split()) == {".dockerenv", "bin", "dev", "etc", "proc", "sys", "work"}
    assert build(engine, text, {"sub/f": "one\n"}).cached == 5
    again = build(engine, text, {"sub/f": "two\n"})
    assert "two\nmade\n" in again.text and "\n2\n" in again.text
    assert "secret no: not found" in build(engine, "FROM bb\nRUN --mount=type=secret,id=no,required true\n").error["message"]
    cache, = engine.json("POST", "/build/prune")["CachesDeleted"]
    assert cache not in str(engine.json("GET", "/volumes"))


def test_a_client_of_buildkit_builds_and_sees_the_steps(engine: Engine, tmp_path: Path):
    def solve(text: str, *attributes: str) -> subprocess.CompletedProcess:
        (tmp_path / "Dockerfile").write_text(text)
        return subprocess.run([BUILD / "tests/integration/buildkit-client", engine.socket, tmp_path, *attributes], capture_output=True, text=True,
                              timeout=WAIT_SECONDS, check=False)

    (tmp_path / "sub").mkdir()
    (tmp_path / "sub/file").write_text("a file\n")
    (tmp_path / "empty").write_text("")
    done = solve("FROM bb AS base\nFROM base\nARG A\nCOPY . /c\nRUN --mount=type=secret,id=key cat /run/secrets/key /c/sub/file && echo $A && "
                 "test -e /c/empty\n", "build-arg:A=given")
    assert done.returncode == 0, done
    assert "[stage-1 2/2] RUN" in done.stdout and "the secret\na file\ngiven\n" in done.stdout
    assert f"containerimage.digest={engine.json('GET', '/images/named/json')['Id']}" in done.stdout
    assert solve("FROM scratch\nCOPY sub /out/\n", f"archive={tmp_path}/out.tar").returncode == 0
    with tarfile.open(tmp_path / "out.tar") as tar:
        assert tar.extractfile("out/file").read() == b"a file\n"
    done = solve("FROM bb\nRUN exit 7\n")
    assert done.returncode == 1 and "exit 7\" did not complete successfully: exit code: 7" in done.stdout
    assert "not supported by this engine: --build-context" in solve("FROM x\n", "context:x=https://localhost/y.git").stdout
    done = solve("FROM other\nRUN --mount=from=other,target=/x test -e /x/bin\nCOPY --from=other /bin/sh /s\n", "context:other=docker-image://bb")
    assert done.returncode == 0, done


def test_a_context_may_end_with_its_last_byte(engine: Engine):
    unpadded = build_context({"a": "x" * 600, "Dockerfile": "FROM bb\nCOPY a /abc"}).rstrip(b"\0")
    assert BuildResult(*engine.request("POST", "/build", unpadded)).error is None
    assert BuildResult(*engine.request("POST", "/build", unpadded[:-1])).error


def test_a_command_that_changes_nothing_adds_no_layer(engine: Engine):
    result = BuildResult(*engine.request("POST", "/build", build_context({"Dockerfile": "FROM bb\nRUN echo nothing\nRUN touch /something"})))
    assert len(engine.json("GET", f"/images/{result.id}/json")["RootFS"]["Layers"]) == 2


def test_rmi_keeps_the_steps_before_when_asked(engine: Engine):
    text = "FROM bb\nENV NO_PRUNE=1\nENV LAST=1\n"
    for query, cached in (("?noprune=1", 1), ("", 0)):
        engine.json("DELETE", f"/images/{build(engine, text).id}{query}")
        assert build(engine, text).cached == cached
