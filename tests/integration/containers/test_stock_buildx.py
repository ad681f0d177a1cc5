"""Docker's own buildx against our engine, which answers it as BuildKit would."""
import os
import re
import signal
import subprocess
import tarfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from engines import Engine
from hosts import wait_until
from released_build import released_fixture  # pylint: disable=unused-import
from stock import Docker
from stores import BUILD


@pytest.fixture(name="engine", scope="module")
def make_engine(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    with Engine(tmp_path_factory.mktemp("engine")) as engine:
        yield engine


@pytest.fixture(name="docker")
def make_docker(engine: Engine, tmp_path: Path) -> Docker:
    return Docker(engine, tmp_path)


def build(docker: Docker, *words: str, input: str = "") -> str:
    """The progress that it has shown."""
    done = docker.run("buildx", "build", *words, input=input)
    assert done.returncode == 0, done.stderr
    return done.stderr


def test_stages_arguments_and_settings(docker: Docker):
    docker.write({"app/Dockerfile": """
FROM bb AS maker
ARG WORD=default
ARG OTHER=default
RUN echo $WORD $OTHER >/made && touch /left-behind && echo shown-$((6 * 7))

FROM bb
COPY --from=maker /made /app/
WORKDIR /app
ENV MODE=real
USER app
EXPOSE 80
CMD ["sh", "-c", "echo $(cat made) $MODE $(id -u); [ ! -e /left-behind ]"]
"""})
    assert "shown-42" in build(docker, "-t", "app:1", "-t", "app:2", "--build-arg", "WORD=given", "--label", "team=a", "--iidfile", "id", "app")
    assert docker("run", "--rm", "app:1") == "given default real 100"
    image = docker.inspect("app:2")
    assert image["Id"] == (docker.folder / "id").read_text()
    assert (image["Config"]["Labels"], image["Config"]["ExposedPorts"]) == ({"team": "a"}, {"80/tcp": {}})
    build(docker, "-t", "maker", "--target", "maker", "app")
    assert docker("run", "--rm", "maker", "cat", "/made", "/left-behind") == "default default"


@pytest.mark.variant
def test_steps_are_cached_until_their_files_change(docker: Docker):
    step = "RUN cat /proc/sys/kernel/random/uuid >>/runs\n"
    docker.write({"app/Dockerfile": f"FROM bb\n{step}COPY note /\n{step}", "app/note": "one"})

    def runs(*options: str) -> list[str]:
        build(docker, "-t", "cached", *options, "app")
        return docker("run", "--rm", "cached", "cat", "/runs", "/note").split()

    first = runs()
    assert runs() == first
    docker.write({"app/note": "two"})
    changed = runs()
    assert changed[0] == first[0] and changed[1] != first[1] and changed[2] == "two"
    assert runs("--no-cache")[0] != first[0]


def test_a_secret_is_seen_by_its_step_and_is_not_in_the_image(docker: Docker):
    docker.environment["TOKEN"] = "from-a-variable"
    docker.write({"key": "from-a-file", "app/Dockerfile": """
FROM bb
RUN --mount=type=secret,id=key,required --mount=type=secret,id=token,target=/token cat /run/secrets/key /token | busybox tr a-z A-Z >/seen
"""})
    assert "key" in docker.fails("buildx", "build", "app").splitlines()[-1]
    progress = build(docker, "-t", "secret", "--secret", "id=key,src=key", "--secret", "id=token,env=TOKEN", "app")
    assert docker("run", "--rm", "secret", "sh", "-c", "cat /seen; [ ! -e /token -a ! -e /run/secrets/key ]") == "FROM-A-FILEFROM-A-VARIABLE"
    assert "from-a-" not in progress + docker("history", "--no-trunc", "secret")


def test_the_context_arrives_without_what_is_ignored(docker: Docker):
    large = "0123456789" * 300_000  # many messages
    docker.write({"recipe": "FROM scratch\nCOPY . /\n", "app/.dockerignore": ".dockerignore\n**/*.log\n!keep.log\n", "app/keep.log": "kept",
                  "app/deep/drop.log": "", "app/deep/large": large, "app/run me": "#!/bin/sh\n"})
    (docker.folder / "app/run me").chmod(0o755)
    (docker.folder / "app/link").symlink_to("deep/large")
    build(docker, "-f", "recipe", "--output", "type=local,dest=out", "app")
    out = docker.folder / "out"
    assert sorted(str(path.relative_to(out)) for path in out.rglob("*")) == ["deep", "deep/large", "keep.log", "link", "run me"]
    assert (out / "link").is_symlink() and (out / "link").read_text() == large and (out / "run me").stat().st_mode & 0o777 == 0o755


def test_a_dockerfile_from_the_input_and_a_result_as_an_archive(docker: Docker):
    build(docker, "--output", "type=tar,dest=out.tar", "-", input="FROM scratch\nCOPY --from=bb /etc/data/hello /greeting\n")
    with tarfile.open(docker.folder / "out.tar") as archive:
        assert archive.extractfile("greeting").read() == b"hello\n"


def test_a_failing_step_is_named_and_leaves_nothing(docker: Docker):
    docker.write({"app/Dockerfile": "FROM bb\nRUN echo reason-$((6 * 7)) >&2; exit 3\nRUN echo after-$((6 * 7))\n"})
    said = docker.fails("build", "-t", "failed", "app")  # `docker build` is buildx where that is there
    assert "reason-42" in said and "after-42" not in said and said.endswith(" code: 3\n")
    assert docker("images", "-q", "failed") == "" and docker("ps", "-aq") == ""
    assert "unknown instruction: CPOY" in docker.fails("build", "-", input="FROM bb\nCPOY a b\n")


def sent(progress: str) -> str:
    return re.findall(r"transferring context: (\S*)", progress)[-1]


def test_only_files_that_are_needed_and_have_changed_are_sent(docker: Docker):
    docker.write({"app/Dockerfile": "FROM bb\nCOPY src /src\nCOPY link /linked\n", "app/src/large": "x" * 3_000_000, "app/src/small": "1" * 100,
                  "app/src/gone": "", "app/data/unused": "x" * 5_000_000, "app/data/linked": ""})
    (docker.folder / "app/link").symlink_to("data/linked")
    assert sent(build(docker, "app")) == "3.00MB"
    docker.write({"app/src/small": "2" * 200})
    (docker.folder / "app/src/gone").unlink()
    assert sent(build(docker, "-t", "sent", "app")) == "200B"
    assert docker("run", "--rm", "sent", "sh", "-c", "ls /src /linked; head -c 3 /src/small").split() == ["/linked", "/src:", "large", "small", "222"]


def test_every_line_of_a_long_dockerignore_counts(docker: Docker):
    docker.write({"app/Dockerfile": "FROM scratch\nCOPY . /\n", "app/kept": "", "app/secret": "",
                  "app/Dockerfile.dockerignore": "".join(f"some/folder/{number}\n" for number in range(3000)) + "Dockerfile*\nsecret\n"})
    build(docker, "-o", "out", "app")
    assert [path.name for path in (docker.folder / "out").iterdir()] == ["kept"]


@pytest.mark.variant
def test_the_cache_outlasts_images_and_a_restart_but_not_its_own_prune(docker: Docker):
    docker("builder", "prune", "--all", "--force")
    text = "FROM bb AS maker\nRUN cat /proc/sys/kernel/random/uuid >/id\nFROM bb\nCOPY --from=maker /id /\nCMD cat /id\n"
    before = docker("images", "-aq").split()
    first = docker("build", "-q", "-", input=text)
    assert sorted(docker("images", "-aq").split()) == sorted([*before, first[7:19]]), "steps are no images"
    docker("image", "prune", "--force")
    docker.engine.kill()
    docker.engine.start()
    assert docker("build", "-q", "-", input=text) == first
    assert "COPY --from=maker" in docker("buildx", "du", "--verbose") and "RUN cat" not in docker("builder", "prune", "-f", "--filter", "until=1h")
    assert len(docker.engine.json("GET", "/system/df")["BuildCache"]) == 2
    docker("builder", "prune", "--force")
    assert [one["Shared"] for one in docker.engine.json("GET", "/system/df")["BuildCache"]] == [True, True], "both steps have the image's layer"
    assert docker("build", "-q", "--no-cache-filter", "maker", "-", input=text) != first
    docker("builder", "prune", "--all", "--force")
    assert not docker.engine.json("GET", "/system/df")["BuildCache"] and len(docker("run", "--rm", first)) == 36


def test_source_date_epoch_gives_the_image_its_time(docker: Docker):
    docker.environment["SOURCE_DATE_EPOCH"] = "86400"
    build(docker, "-t", "dated", "-", input="FROM bb\nARG SOURCE_DATE_EPOCH\nRUN echo $SOURCE_DATE_EPOCH >/epoch\nCMD cat /epoch\n")
    assert docker.inspect("dated")["Created"].startswith("1970-01-02T00:00:00") and docker("run", "--rm", "dated") == "86400"


def test_flags_of_newer_frontends(docker: Docker):
    docker.write({"key": "word", "app/a/b/x.c": "", "app/a/b/x.md": "", "app/a/y.c": "", "app/Dockerfile": """# syntax=docker/dockerfile:1
FROM bb
COPY --parents **/*.c /all/
COPY --parents a/./b/x.md /pivot/
COPY --exclude=**/*.md --exclude=y.c --chmod=a+x a /some/
RUN --mount=type=secret,id=key,env=KEY --mount=type=secret,id=none,env=NONE [ $KEY${NONE-unset} = word -a ! -e /run/secrets ]
CMD find /all /pivot /some -type f -exec stat -c %n:%a {} +
"""})
    build(docker, "-t", "newer", "--secret", "id=key,src=key", "app")
    assert sorted(docker("run", "--rm", "newer").split()) == ["/all/a/b/x.c:644", "/all/a/y.c:644", "/pivot/b/x.md:644", "/some/b/x.c:755"]
    assert "word" not in str(docker.inspect("newer")["Config"])
    (docker.folder / "app/link").symlink_to("a")
    assert "behind a link" in docker.fails("build", "-f", "-", "app", input="FROM bb\nCOPY --parents link/y.c /\n")


def test_mounts_leave_no_trace(docker: Docker):
    docker.write({"app/f": "", "app/Dockerfile": """FROM bb
RUN mkdir -p /real && busybox ln -s real /link
RUN --mount=target=/a/b,source=f --mount=target=/link/f,source=f --mount=target=/c,rw --mount=type=tmpfs,target=/c/t \
    touch /a/beside && busybox cp /bin/busybox /c/t/true && /c/t/true
COPY . /context
CMD find /a /real /context -exec stat -c %n:%a {} +
"""})
    build(docker, "-t", "traces", "app")
    assert sorted(docker("run", "--rm", "traces").split()) == ["/a/beside:644", "/a:755", "/context/Dockerfile:644", "/context/f:644", "/context:755",
                                                               "/real:755"]


@pytest.mark.variant
def test_builds_at_once_keep_their_secrets_and_wait_for_a_locked_cache(docker: Docker):
    text = """FROM bb
ARG N
RUN --mount=type=secret,id=n --mount=type=cache,target=/c,sharing=locked --mount=type=cache,target=/p,sharing=private \
    mkdir /c/mine /p/mine && [ $(cat /run/secrets/n) = $N ] && find / -xdev >/dev/null && busybox rmdir /c/mine /p/mine
"""
    docker.write({"app/Dockerfile": text, **{f"secret-{number}": str(number) for number in range(4)}})
    with ThreadPoolExecutor(4) as pool:
        said = pool.map(lambda number: build(docker, "--build-arg", f"N={number}", "--secret", f"id=n,src=secret-{number}", "app"), range(4))
    assert len(list(said)) == 4


@pytest.mark.parametrize("options, text, named", [
    ([], "# syntax=example.invalid/other\n[no Dockerfile]\n", "the frontend example.invalid/other"),
    ([], "FROM bb\nRUN echo ran-$((6 * 7))\nADD http://127.0.0.1:1/r.git /src\n", "the git repository http://127.0.0.1:1/r.git"),
    (["--build-context", "x=http://127.0.0.1:1/x.tar"], "FROM x\n", "--build-context x="),
])
def test_what_needs_the_real_buildkit_is_refused_before_any_step(docker: Docker, options: list[str], text: str, named: str):
    said = docker.fails("build", *options, "-", input=text)
    assert named in said and "--driver docker-container" in said and "ran-42" not in said


def test_what_has_no_effect_is_reported(docker: Docker):
    said = build(docker, "--cache-from", "some/image", "-", input="FROM bb\nCOPY --from=bb --chown=nosuch /etc/data /d\n")
    assert "--cache-from" in said and "nosuch" in said and "root stands for it" in said


def test_our_client_gets_buildkit_s_rules_when_it_asks(docker: Docker):
    docker.write({"app/Dockerfile": "FROM bb AS unused\nCOPY missing /\nFROM bb\nUSER app\nWORKDIR /mine\nRUN touch here\n"})
    command = [BUILD / "src/cli/faering", "containers", "-H", f"unix://{docker.engine.socket}", "build", "-q", docker.folder / "app"]
    classic, asked = (subprocess.run(command, env={"DOCKER_BUILDKIT": value}, capture_output=True, text=True, check=False) for value in "01")
    assert classic.returncode == 1 and "stat missing" in classic.stderr
    assert docker("run", "--rm", asked.stdout.strip(), "ls") == "here", asked.stderr


def test_a_client_that_goes_away_leaves_no_container_and_frees_its_context(docker: Docker):
    docker.write({"app/Dockerfile": "FROM bb\nCOPY . /c\nRUN echo begun-$((6 * 7)) && sleep 1000\n"})
    with subprocess.Popen(docker.command("build", "app"), stderr=subprocess.PIPE, text=True, start_new_session=True) as client:
        try:
            assert any("begun-42" in line for line in client.stderr)
            assert any(one["InUse"] for one in docker.engine.json("GET", "/system/df")["BuildCache"])
        finally:
            os.killpg(client.pid, signal.SIGKILL)
    wait_until("all is free", lambda: not docker("ps", "-aq") and not any(one["InUse"] for one in docker.engine.json("GET", "/system/df")["BuildCache"]))


@pytest.mark.full
def test_images_and_cache_mounts_outlive_a_fall_back(released: Path, tmp_path: Path):
    text = """FROM bb AS maker
RUN --mount=type=cache,target=/c echo run >>/c/log && cat /c/log >/log && touch /only-in-the-cache
FROM bb
COPY --from=maker /log /
CMD cat /log
"""
    with Engine(tmp_path) as engine:
        docker = Docker(engine, tmp_path)
        for number, version in enumerate([BUILD, released, BUILD]):
            engine.stop()
            engine.build = version
            engine.start()
            build(docker, "-t", f"built-{number}", "-", input=text)
            for image in range(number + 1):
                assert docker("run", "--rm", f"built-{image}").split() == ["run"] * (image + 1)


def test_a_command_gets_the_socket_of_each_agent(docker: Docker):
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", docker.folder / "key"], check=True)
    text = "FROM bb\nRUN --mount=type=ssh --mount=type=ssh,id=other,uid=100 stat -c '%n %F %u' $SSH_AUTH_SOCK /run/buildkit/*.1\n"
    said = build(docker, "--ssh", "default=key", "--ssh", "other=key", "-", input=text)
    assert "/run/buildkit/ssh_agent.0 socket 0" in said and "/run/buildkit/ssh_agent.1 socket 100" in said
