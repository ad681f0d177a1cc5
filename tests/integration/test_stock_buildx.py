"""Docker's own buildx against our engine, which answers it as BuildKit would."""
import tarfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from engines import Engine
from stock import Docker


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
