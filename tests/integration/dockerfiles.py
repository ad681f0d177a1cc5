"""Makes Dockerfiles from a seed, with the context and the base image that they use.

Each RUN writes down what it sees, so that variables, users and mounts end up in the image, where they can be compared.
"""
import io
import os
import random
import shutil
import tarfile
from dataclasses import dataclass, field
from pathlib import Path

from engines import Engine
from stores import ROOT

BASE = "base"
PROGRAMS = "sh cat chmod chown env find grep id ln ls mkdir pwd rm sort stat touch true".split()
VARIABLES = ["A", "B", "C", "TARGETARCH", "http_proxy"]
VALUES = ["one", '"two words"', "$A", "${B:-else}", "${C:+set}x", "'$A'", "\\$B", '""', "$A$C", "${TARGETARCH}"]
USERS = ["app", "solo", "1000", "app:extra", "100:200", "1000:app", "root", "solo:77"]
FOLDERS = ["/app", "/app/", "sub", "sub/", "/srv/a/b", "..", "/lib/x", "/shared/new", "/w/${A:-none}", "/"]
SOURCES = ["a.txt", "b.txt", "run.sh", "sub", "sub/", "sub/.", "sub/deep", ".", "*.txt", "sub/*", "s*", "?.txt", "[ab].txt", "link", "sublink",
           "sublink/c.txt", "sub/*/*.md", "./a.txt", "/b.txt", "empty", "pack.tar", "pack.tar.gz", "hard1", "hard*", "private"]
RARE_SOURCES = ["nothing*", "missing", "../a.txt", "sublink/*.txt", "*/", "ignored.log", "*.log", "sub/../a.txt", "missing/*"]
STAGE_SOURCES = ["/seen", "/seen/", "/etc/passwd", "/etc/p*", "/home", "/lib", "/shared", "etc/group", "/home/app/own", "/lib/"]
TARGETS = [".", "./", "/to/", "/to/", "/to", "/to/a/b/", "/to/a/b", "new/", "new", "/lib/", "/lib", "/shared/in/", "/home/app/", "/to/.", "new/.", "/",
           "/dangling/", "/t-${B:-x}/"]
SETTINGS = ['CMD ["run", "it"]', "CMD run $A", "CMD []", 'ENTRYPOINT ["entry"]', "ENTRYPOINT entry $B", "ENTRYPOINT []", "EXPOSE 80 53/udp",
            "EXPOSE 8000-8002 ${P:-81}", "LABEL a=$A \"b c\"='d'", "LABEL old style $B", "STOPSIGNAL SIGINT", "MAINTAINER The Team",
            "VOLUME /data", 'VOLUME ["/app", "/v-$A"]', "HEALTHCHECK --interval=5s --retries=2 CMD check $A", "HEALTHCHECK NONE",
            'SHELL ["/bin/sh", "-ec"]', "ONBUILD ENV B=trigger", "ONBUILD COPY a.txt /triggered/"]
CHANGES = ["mkdir -p /data/x && touch /data/x/f", "rm -rf /to", "mkdir -p /to/a && chown 100 /to/a && chmod 700 /to", "touch here",
           "rm -rf /home/app && mkdir /home/app", "ln -s /srv /to", "touch /seen/h && ln /seen/h /seen/h2"]
# Only BuildKit has these.
MOUNTS = {"type=bind,source=sub,target=/m": "/m", "target=/m/a/b,source=a.txt": "/m", "source=sub,target=rel,rw": "rel",
          "from=base,source=/home,target=/m": "/m", "type=tmpfs,target=/m": "/m", "type=cache,target=/m,uid=100,gid=7,mode=0750": "/m",
          "type=cache,target=/m/c,sharing=private": "/m", "type=cache,target=/m,from=base,source=/home,ro,id=seeded": "/m",
          "type=secret,id=word": "/run/secrets/word", "type=secret,id=word,target=/m,uid=100,mode=0440": "/m",
          "source=${S:-sub},target=/m": "/m", "from=other,target=/m": "/m"}
DOCUMENTS = ["COPY <<END /to/text\n$A \"$B\" \\$C\nEND", "COPY <<-'ONE' <<TWO /texts/\n\t$A\n\tONE\n${B:-x}\nTWO",
             "COPY --chmod=755 --chown=app <<END script\n#!/bin/sh\nEND", "RUN <<END\necho $A >/seen/document\npwd >>/seen/document\nEND",
             "RUN <<END\n#!/bin/sh\necho $0 $B >/seen/script\nEND", "RUN cat <<-END >/seen/input\n\t$A\n\tEND"]


def add_entry(archive: tarfile.TarFile, name: str, content: bytes | str | None, mode: int = 0o644, owner: tuple[int, int] = (0, 0)) -> None:
    """Bytes are a file's, a text is where a link leads, and None makes a folder."""
    entry = tarfile.TarInfo(name)
    entry.mode, (entry.uid, entry.gid) = mode, owner
    if isinstance(content, bytes):
        entry.size = len(content)
    else:
        entry.type, entry.linkname = (tarfile.DIRTYPE, "") if content is None else (tarfile.SYMTYPE, content)
    archive.addfile(entry, io.BytesIO(content) if isinstance(content, bytes) else None)


def import_base(engine: Engine) -> None:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for folder in ("bin", "dev", "etc", "home", "proc", "sys", "usr", "usr/lib"):
            add_entry(archive, folder, None, 0o755)
        add_entry(archive, "bin/busybox", Path(shutil.which("busybox")).read_bytes(), 0o755)
        for program in PROGRAMS:
            add_entry(archive, f"bin/{program}", "busybox", 0o777)
        add_entry(archive, "etc/passwd", b"root:x:0:0::/root:/bin/sh\napp:x:100:101::/home/app:/bin/sh\nsolo:x:77:200::/:/bin/sh\n")
        add_entry(archive, "etc/group", b"root:x:0:\napp:x:101:\nextra:x:200:app\n")
        add_entry(archive, "seen", None, 0o777)
        add_entry(archive, "shared", None, 0o2775, (0, 200))
        add_entry(archive, "home/app", None, 0o750, (100, 101))
        add_entry(archive, "home/app/own", b"own", 0o4750, (100, 101))
        add_entry(archive, "lib", "usr/lib", 0o777)
        add_entry(archive, "dangling", "/no/where", 0o777)
    status, answer = engine.request("POST", f"/images/create?fromSrc=-&repo={BASE}&changes=CMD+%5B%22sh%22%5D&changes=ENV+C%3Dimage", data.getvalue())
    assert status == 200 and b"error" not in answer, answer


def write_context(top: Path) -> None:
    """The folders `context` and `other`, and the secret `word`."""
    files = {"context/a.txt": 0o644, "context/b.txt": 0o664, "context/run.sh": 0o4755, "context/sub/c.txt": 0o600, "context/sub/deep/d.md": 0o644,
             "context/sub/.hidden": 0o644, "context/ignored.log": 0o644, "context/hard1": 0o644, "context/private/key": 0o400, "other/o.txt": 0o640,
             "other/etc/passwd": 0o644, "word": 0o600}
    for name, mode in files.items():
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(name)
        (top / name).chmod(mode)
    context = top / "context"
    (context / "empty").mkdir()
    for name in ("context", "context/sub", "context/empty", "other", "other/etc"):
        (top / name).chmod(0o755)
    (context / "private").chmod(0o700)
    (context / "sub/deep").chmod(0o2770)
    os.chown(context / "b.txt", 1234, 1234)
    os.link(context / "hard1", context / "hard2")
    for name, target in {"link": "a.txt", "sublink": "sub", "sub/near": "c.txt", "private/up": "../b.txt"}.items():
        (context / name).symlink_to(target)
    (context / ".dockerignore").write_text("*.log\n.dockerignore\n")
    (context / ".dockerignore").chmod(0o644)
    with tarfile.open(context / "pack.tar", "w") as archive:
        add_entry(archive, "packed", None, 0o750, (5, 6))
        add_entry(archive, "packed/file", b"packed", 0o640, (5, 6))
        add_entry(archive, "implied/link", "../packed", 0o777)
    # These bytes are an empty gzip stream's; so it is no archive, and it is the same with every zlib.
    (context / "pack.tar.gz").write_bytes(bytes.fromhex("1f8b08000000000000030300" + "00" * 8))
    for name in ("pack.tar", "pack.tar.gz"):
        (context / name).chmod(0o644)


@dataclass
class Case:
    lines: list[str] = field(default_factory=list)
    options: list[str] = field(default_factory=list)

    @property
    def text(self) -> str:
        return "\n".join(self.lines) + "\n"


class Generator:
    def __init__(self, seed: int, buildkit: bool):
        self.random, self.buildkit = random.Random(seed), buildkit
        self.stages: list[str] = []
        self.runs = 0

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def one_of(self, items: list[str]) -> str:
        return items[int(self.random.random() * len(items))]  # only random() is the same in every Python

    def argument(self) -> str:
        return f"ARG {self.one_of(VARIABLES)}" + (f"={self.one_of(VALUES)}" if self.chance(0.6) else "")

    def variable(self) -> str:
        return "ENV " + " ".join(f"{self.one_of(VARIABLES[:3])}={self.one_of(VALUES)}" for _ in range(1 + self.chance(0.3)))

    def run(self) -> str:
        self.runs += 1
        flags, more = "", f"({self.one_of(CHANGES)}) 2>/dev/null; true" if self.chance(0.5) else "true"
        if self.buildkit and self.chance(0.4):
            mount = self.one_of(list(MOUNTS))
            flags, more = f"--mount={mount} ", f"find {MOUNTS[mount]} -exec stat -c '%n %u:%g %a' {{}} + 2>&1 | sort; {more}"
        variables = "env" if self.buildkit else "env | grep -v ^HOSTNAME="
        return f"RUN {flags}({variables} | sort; id; pwd; ls -A /; {more}) >/seen/{self.runs}"

    def copy(self) -> str:
        words = ["COPY" if self.chance(0.75) else "ADD"]
        sources = RARE_SOURCES if self.chance(0.08) else SOURCES
        if words == ["COPY"] and self.chance(0.35):
            source = self.one_of([BASE, *self.stages[:-1], *map(str, range(len(self.stages) - 1)), *["other"] * self.buildkit])
            words.append(f"--from={source}")
            sources = [".", "o.txt", "*.txt"] if source == "other" else STAGE_SOURCES
        if self.chance(0.3):
            user = self.one_of(USERS)
            words.append(f"--chown={user if self.buildkit or user != 'solo' or self.chance(0.2) else 'app'}")
        if self.buildkit and self.chance(0.2):
            words.append(f"--chmod={self.one_of(['755', '0640', '4711'])}")
        if self.buildkit and self.chance(0.1):
            words.append("--link")
        words += [self.one_of(sources) for _ in range(1 + self.chance(0.2))]
        # The classic builder refuses several files for any other target.
        usual = self.buildkit or self.chance(0.3)
        return " ".join([*words, self.one_of([target for target in TARGETS if usual or target.endswith("/")])])

    def instruction(self) -> str:
        makers = [self.argument, self.argument, self.variable, self.run, self.run, self.copy, self.copy, self.copy,
                  lambda: f"USER {self.one_of(USERS)}", lambda: f"WORKDIR {self.one_of(FOLDERS)}", lambda: self.one_of(SETTINGS),
                  lambda: self.one_of(SETTINGS), *[lambda: self.one_of(DOCUMENTS)] * self.buildkit]
        return makers[int(self.random.random() * len(makers))]()

    def case(self) -> Case:
        case = Case([self.argument() for _ in range(int(self.random.random() * 3))])
        for number in range(1 + int(self.random.random() * 3)):
            case.lines.append(f"FROM {self.one_of([BASE, '${FROM:-base}', *self.stages, *self.stages])} AS s{number}")
            self.stages.append(f"s{number}")
            case.lines += [self.instruction() for _ in range(2 + int(self.random.random() * 7))]
        for name in VARIABLES:
            if name != "TARGETARCH" and self.chance(0.25):
                case.options += ["--build-arg", f"{name}=given-{name}"]
        if self.chance(0.15):
            case.options += ["--target", self.one_of(self.stages)]
        if self.chance(0.15):
            case.options += ["--label", "a=given"]
        if self.buildkit:
            case.options += ["--build-context", "other=other", "--secret", "id=word,src=word"]
        else:  # our classic builder has BuildKit's arguments for platforms, which dockerd's lacks
            case.lines = [line.replace("TARGETARCH", "D") for line in case.lines]
        return case


def read_written() -> list[Case]:
    """What follows a "#" among the options is a comment."""
    cases = [text.splitlines() for text in (ROOT / "tests/data/containers/written-dockerfiles").read_text().split("###")[1:]]
    return [Case(lines[1:], lines[0].split("#")[0].split()) for lines in cases]


def generate(seed: int, route: str) -> Case:
    """The route is "buildx" or "classic", or "written" for the cases of that file, which go through buildx."""
    return read_written()[seed - 1] if route == "written" else Generator(seed, route == "buildx").case()
