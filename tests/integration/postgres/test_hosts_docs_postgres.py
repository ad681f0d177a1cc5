"""docs/postgres.md does what it says, with the installed example and its own Dockerfile. pages.py tells how the page is read."""
import json
import signal
import subprocess
from pathlib import Path

import pytest
from failovers import Cluster
from hosts import Hosts, needs_hosts
from pages import HostsReader
from postgres_example import EXAMPLE, debian_root, import_installed_debian, packages
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.variant]

SECONDS = 400
# This machine's PostgreSQL stands for the reader's old one.
OLD_DUMP = """PATH=$(ls -d /usr/lib/postgresql/*/bin | head -1):$PATH; cd /tmp; export PGHOST=/tmp PGUSER=old PGDATABASE=postgres
    initdb --no-sync -U old old >&2; pg_ctl -D old -o '-k /tmp -h ""' -l old.log start >&2
    psql -qc 'CREATE TABLE orders AS SELECT generate_series(1, 1000) AS id'; pg_dump -Fc -f old.dump; pg_ctl -D old stop >&2"""


class PatientReader(HostsReader):
    def run(self, machine, script):
        signal.alarm(2 * SECONDS)  # The page has three deploys, so the limit for a test that hangs counts for each command.
        prefix = next(one["value"] for one in json.loads((BUILD / "meson-info/intro-buildoptions.json").read_text()) if one["name"] == "prefix")
        return self.host(machine).run("bash", "-c", "cd /root; " + script.replace("/usr/share/faering", f"{prefix}/share/faering"), timeout=SECONDS)


def import_debian(host, folder):
    """The Dockerfile's base image. Its apt has the packages in a folder, since the hosts have no Internet."""
    with debian_root("trixie", []).copy(folder) as root:
        subprocess.run(["sh", "-ec", """cp -r "$0" srv/debs; (cd srv/debs; dpkg-scanpackages . >Packages); rm -f etc/apt/sources.list.d/*
            echo 'deb [trusted=yes] file:/srv/debs ./' >etc/apt/sources.list; tar -c --exclude='./dev/*' . | "$@" """,
                        packages() / "debs", *host.command("docker", "import", "-", "debian:13-slim")], cwd=root.path, check=True)


def test_the_dockerfile_builds_from_debians_packages_also_with_crlf(tmp_path: Path) -> None:
    with Hosts(tmp_path, 1) as hosts:
        host = hosts[0]
        host.power_on()
        host.ok("faering", "cluster", "init")
        import_debian(host, tmp_path / "debian")
        for path in filter(Path.is_file, [EXAMPLE / "Dockerfile", *EXAMPLE.glob("member/*")]):
            host.write(f"/root/once/{path.relative_to(EXAMPLE)}", path.read_text().replace("\n", "\r\n"))
        host.write("/root/once/compose.yaml", """services:
          once:
            build: .
            command: [sh, -ec, "patroni --version; initdb --no-sync ~/new; tini -s member.py || true"]
            x-faering: {once: true}""")
        done = host.run("faering", "deploy", "--yes", "/root/once/compose.yaml", timeout=SECONDS)
        assert done.returncode == 0, done.stdout + done.stderr
        log = host.ok("faering", "app", "logs", "once")
        assert "patroni 4." in log and "en_US.UTF-8" in log and "There is no password" in log


def test_postgres(tmp_path: Path) -> None:
    with Hosts(tmp_path, 4) as hosts:
        reader = PatientReader(hosts)
        hosts.power_on()
        Cluster(hosts)
        import_installed_debian(hosts[0])
        hosts[0].sh("ln -s busybox /tmp/image/bin/httpd; tar -C /tmp/image -c . | docker import - busybox")
        hosts[0].ok("setpriv", "--reuid=nobody", "sh", "-ec", OLD_DUMP)
        hosts[0].ok("mv", "/tmp/old.dump", "/root")
        reader.follow("postgres")
