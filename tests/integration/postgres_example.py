"""data/examples/postgres for test hosts, which have no Internet.

    load_image(*hosts)                             # IMAGE, and CLIENT_IMAGE for python3 with psycopg2
    write_project(hosts[0], "/root/shop", "services: ...")
    hosts[0].run("faering", "deploy", "--yes", "/root/shop/compose.yaml", timeout=300)
    sql(primary(hosts), "SELECT 1")

The image is made from the example's Dockerfile without an engine. Its packages are kept in $FAERING_KEPT.
"""
import hashlib
import io
import json
import re
import subprocess
import sys
import tarfile
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from hosts import Host
from stores import ROOT

sys.path += [str(ROOT / "tools"), str(ROOT / "tests/full")]

from hostimage.common import run
from hostimage.kept import keep
from roots import KEPT, debian_root

EXAMPLE = ROOT / "data/examples/postgres"
IMAGE = "example-postgres"
CLIENT_IMAGE = "example-postgres-client"
PASSWORD = "secret"
# Two thirds of the image, which no test needs. Without llvmjit.so, PostgreSQL runs its queries uncompiled.
LEFT_OUT = ["./dev/*", "./usr/share/doc", "./usr/share/man", "./usr/share/locale", "./usr/share/i18n", "./usr/share/perl*", "./var/cache/*",
            "./var/lib/dpkg", "*/libLLVM*", "*/libz3*", "*/llvmjit*", "*/bitcode", "*/libperl*", "./usr/lib/*/perl*", "*/gconv", "*/libapt*"]
# In a base image that has the packages already, this script stands in for these programs.
SKIPPING = "#!/bin/sh\nmkdir -p /var/lib/apt/lists/partial\n"
SKIPPED = ("apt-get", "useradd", "localedef")


def instructions() -> dict[str, str]:
    """The first of each kind in the Dockerfile. The later RUNs only add the project's packages, and mend line ends."""
    found = re.findall(r"^([A-Z]+) (.*)", (EXAMPLE / "Dockerfile").read_text().replace("\\\n", ""), re.M)
    assert [name for name, _ in found] == ["FROM", "RUN", "ARG", "RUN", "COPY", "RUN", "ENV", "USER", "VOLUME", "HEALTHCHECK", "CMD"]
    return dict(reversed(found))


def packages() -> Path:
    """A folder with layer.tar, the result of the Dockerfile's RUN, with its digest, and with the packages that it has installed in debs/."""
    script = instructions()["RUN"]
    recipe = "\n".join([script, *LEFT_OUT])

    def make(folder: Path) -> None:
        with debian_root("trixie", []).copy(folder / "root") as root:
            root.sh(script, network=True)
            (root.path / "var/cache/apt/archives").rename(folder / "debs")
            run("chroot", root.path, "install", "-d", "-o", "postgres", "/run/postgresql")  # the script had a /run of its own
            run("tar", "--create", "--numeric-owner", "--file", folder / "layer.tar", *(f"--exclude={name}" for name in LEFT_OUT), "-C", root.path, ".")
        (folder / "digest").write_text(run("sha256sum", folder / "layer.tar").split()[0])

    return keep(KEPT / f"postgres-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}", recipe, make)


def image_settings() -> dict:
    lines = instructions()
    options, _, check = lines["HEALTHCHECK"].partition(" CMD ")
    health = {name.title().replace("-", ""): int(number) * (10**9 if unit else 1) for name, number, unit in re.findall(r"--(\S+)=(\d+)(s?)", options)}
    return {"Env": lines["ENV"].split(), "User": lines["USER"], "Volumes": {lines["VOLUME"]: {}}, "Cmd": json.loads(lines["CMD"]),
            "Healthcheck": {"Test": ["CMD", *json.loads(check)], **health}}


def add_file(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    entry = tarfile.TarInfo(name)
    entry.size, entry.mode = len(content), 0o755
    archive.addfile(entry, io.BytesIO(content))


def load_image(*hosts: Host) -> None:
    """Gives the hosts IMAGE, and CLIENT_IMAGE, which has the same files but neither a volume nor a health check."""
    kept, programs = packages(), io.BytesIO()
    with tarfile.open(fileobj=programs, mode="w") as layer:
        for path in sorted(filter(Path.is_file, (EXAMPLE / "member").iterdir())):
            add_file(layer, f"opt/member/{path.name}", path.read_bytes())
    digests = [(kept / "digest").read_text(), hashlib.sha256(programs.getvalue()).hexdigest()]
    common = {"architecture": run("dpkg", "--print-architecture").strip(), "os": "linux",
              "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}" for digest in digests]}}
    images = {IMAGE: image_settings(), CLIENT_IMAGE: {"Env": image_settings()["Env"]}}
    manifest = [{"Config": f"{name}.json", "RepoTags": [f"{name}:latest"], "Layers": ["packages.tar", "programs.tar"]} for name in images]

    def load(host: Host) -> None:
        with subprocess.Popen(host.command("docker", "load"), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as docker:
            with tarfile.open(fileobj=docker.stdin, mode="w|") as archive:
                archive.add(kept / "layer.tar", "packages.tar")
                add_file(archive, "programs.tar", programs.getvalue())
                add_file(archive, "manifest.json", json.dumps(manifest).encode())
                for name, settings in images.items():
                    add_file(archive, f"{name}.json", json.dumps({**common, "config": settings}).encode())
        assert docker.returncode == 0, f"{host.name} has not loaded the image"

    with ThreadPoolExecutor() as pool:
        list(pool.map(load, hosts))


def import_installed_debian(host: Host) -> None:
    """A base image that has the packages already, and skips their installation. The page builds twice, and sends each image to all machines."""
    with (packages() / "layer.tar").open("rb") as layer:
        host.run("docker", "import", "-", "installed", stdin=layer, check=True)
    host.write("/root/base/skip", SKIPPING, 0o755)
    host.write("/root/base/Dockerfile", "FROM installed\n" + "".join(f"COPY skip /usr/local/bin/{name}\n" for name in SKIPPED))
    host.ok("docker", "build", "--tag", "debian:13-slim", "/root/base")


def write_project(host: Host, folder: str, compose: str = "") -> None:
    """A project that includes the example, with IMAGE in place of its build. `compose` is the rest of its file. User and database are "postgres"."""
    host.write(f"{folder}/postgres/compose.yaml", re.sub("build: .*", f"image: {IMAGE}", (EXAMPLE / "compose.yaml").read_text()))
    host.write(f"{folder}/compose.yaml", f"include: [postgres/compose.yaml]\n{compose}")
    host.write(f"{folder}/.env", f"POSTGRES_PASSWORD={PASSWORD}\n")


def container(host: Host) -> str:
    """The name of the member that runs on the host; empty if none does."""
    return next((name for name in host.run("docker", "ps", "--format", "{{.Names}}").stdout.split() if ".postgres." in name), "")


def try_sql(host: Host, query: str) -> subprocess.CompletedProcess:
    return host.run("docker", "exec", container(host), "sh", "-c", 'exec psql -U "${POSTGRES_USER:-postgres}" -qAtc "$0" postgres', query)


def sql(host: Host, query: str) -> str:
    """Asks the member on that host."""
    done = try_sql(host, query)
    assert done.returncode == 0, (host.name, query, done.stderr)
    return done.stdout.strip()


def primary(hosts: Iterable[Host]) -> Host | None:
    """The first of these hosts whose member is not a standby. Leave out those that hang."""
    return next((host for host in hosts if host.leader and try_sql(host, "SELECT pg_is_in_recovery()").stdout == "f\n"), None)
