"""The pages about deploy keys, typed into one shell of a computer that has no `faering`; pages.py tells how they are read.
No CI system runs here: after each push, the test runs the steps of the page's workflow in a fresh clone."""
import re
import shlex
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from deploy_keys import install_sshd, needs_sshd
from hosts import Hosts
from pages import Command
from reboots import ReaderWithImages
from setups import HOME

pytestmark = needs_sshd

SECRETS = {"STAGING_KEY": f"{HOME}/staging-key", "PRODUCTION_KEY": f"{HOME}/production-key"}


class ReaderWithForge(ReaderWithImages):
    def run_workflow(self, branch: str) -> str:
        """The job has neither the reader's keys nor its known hosts, but for those in the repository."""
        clone = self.terminal.ok("mktemp -d").strip()
        self.terminal.ok(f"git clone -q --depth 1 -b {branch} file://{HOME}/forge.git {clone}")
        workflow = yaml.safe_load(self.hosts[-1].read(f"{clone}/.github/workflows/deploy.yaml"))
        assert branch in workflow[True]["push"]["branches"]  # YAML 1.1 reads "on" so
        (job,) = [job for job in workflow["jobs"].values() if job["if"] == f"github.ref_name == '{branch}'"]
        checkout, step = job["steps"]
        assert checkout["uses"].startswith("actions/checkout@")
        ((variable, value),) = step["env"].items()
        secret = SECRETS[re.fullmatch(r"\$\{\{ secrets\.(\w+) }}", value)[1]]
        return self.terminal.ok(f'env -C {clone} {variable}="$(cat {secret})" sh -ec {shlex.quote(step["run"])} </dev/null')

    def open_dashboard(self, text: str) -> subprocess.CompletedProcess:
        self.terminal.begin(text)
        said = self.terminal.read_until(r"#code=\w+\n")
        address, code = re.search(r"(http://\S+)/#code=(\w+)", said).groups()
        computer = self.hosts[-1]
        assert "<title>" in computer.ok("curl", "-sf", address)
        token = computer.ok("curl", "-sf", "-H", f"Origin: {address}", "-d", code, f"{address}/api/login")
        computer.ok("curl", "-sf", "-X", "POST", "-H", f"Origin: {address}", "-H", f"Authorization: Bearer {token}", f"{address}/api/about")
        self.terminal.send("\x03")
        return subprocess.CompletedProcess(text, self.terminal.finish().returncode, said, "")

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        if "faering dashboard" in text:
            return self.open_dashboard(text)
        done = super().enter(machine, text)
        if text.startswith("git push"):
            assert "is running" in self.run_workflow(re.search(r"\w+$", text)[0])
        return done

    def page(self, name: str) -> str:
        return self.hosts[0].ok("faering", "app", "exec", name, "web", "--", "cat", "/www/index.html").strip()


@pytest.fixture(name="reader")
def reader_fixture(tmp_path: Path) -> Iterator[ReaderWithForge]:
    with Hosts(tmp_path, 4) as hosts:
        made = ReaderWithForge(hosts)
        for host in hosts.hosts[:3]:
            install_sshd(host)
        hosts.power_on()
        made.sit_down(has_sshd=True)
        made.terminal.ok(f"""mkdir ~/bin; printf '#!/bin/sh\\nexit 127\\n' >~/bin/faering; chmod +x ~/bin/faering; PATH={HOME}/bin:$PATH""")
        made.type(Command("pc", "FAERING=none ./setup root@m1 root@m2 root@m3"))
        made.terminal.ok("cd; git config --global user.name Reader; git config --global user.email reader@example.org; git init -q --bare forge.git; "
                         "git init -q -b main shop; git -C shop remote add origin ~/forge.git")
        yield made
        print(made.terminal.transcript)


def test_push_and_mac(reader: ReaderWithForge) -> None:
    reader.follow("push")
    assert reader.page("shop-staging") == reader.page("shop") == "Welcome back"
    tokens = {reader.hosts[0].ok("faering", "app", "exec", name, "web", "--", "sh", "-c", "echo $API_TOKEN").strip() for name in ("shop", "shop-staging")}
    assert [len(token) for token in tokens] == [32, 32]
    assert "opens only the application shop-staging" in reader.terminal.ends_with(1, 'DEPLOY_KEY="$(cat ~/staging-key)" sh deploy.sh shop')

    reader.follow("laptop", "From a Mac or Windows")
    assert reader.page("shop-staging") == "Welcome back"

    reader.hosts[0].sh("systemctl stop ssh")
    reader.terminal.ok("git commit -qam 'Greet from a laptop'; git push -q origin staging")
    reader.run_workflow("staging")
    assert reader.page("shop-staging") == "Hello from a laptop"
