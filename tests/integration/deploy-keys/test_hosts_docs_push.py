"""The pages about deploy keys, typed into one shell of a computer that has no `faering`; pages.py tells how they are read.
The script and the workflow are those of the guide, on a smaller application."""
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from deploy_keys import install_sshd, needs_sshd
from forges import FORGE, make_forge, run_pull_request, run_workflow
from hosts import Hosts
from pages import Command, blocks
from reboots import ReaderWithImages
from setups import HOME

pytestmark = needs_sshd

SHOP = """
services:
  web:
    image: busybox
    command: httpd -f -h /www
    init: true
    environment:
      API_TOKEN: ${API_TOKEN:?}
    volumes:
      - ./www:/www:ro
"""


class ReaderWithForge(ReaderWithImages):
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
        return super().enter(machine, text)

    def deploy_once(self) -> None:
        """Leaves the shell in a repository, whose last commit is not deployed."""
        self.terminal.ok(f"git clone -q {FORGE} ~/shop && cd ~/shop")
        self.terminal.write("compose.yaml", SHOP)
        self.terminal.write("www/index.html", "Welcome\n")
        self.terminal.ok("scp -rq ~/shop root@m1:")
        for name, host in (("shop-staging", "staging.shop.test"), ("shop", "shop.test")):
            self.terminal.ok(f"openssl rand -hex 16 | ssh root@m1 faering app env set {name} API_TOKEN")
            self.terminal.ok(f"ssh root@m1 faering deploy shop/compose.yaml --yes --name {name} --publish web:80={host}")
        for block in (*blocks("own-application", "Deploy on each push"), *blocks("previews", "One for each pull request")):
            if name := block.file_name():
                self.terminal.write(name, "\n".join(block.lines).replace("in m1;", "in m1 m2 m3;") + "\n")
        self.terminal.ok("for machine in m1 m2 m3; do ssh-keygen -F $machine; done >known_hosts")
        self.terminal.ok("echo Welcome back >www/index.html; git add . && git commit -qm 'Deploy on each push'")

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
        make_forge(made.terminal)
        made.deploy_once()
        yield made
        print(made.terminal.transcript)


def test_push_and_mac(reader: ReaderWithForge) -> None:
    reader.follow("push", "Allow a key")
    reader.terminal.ok("ssh-keygen -q -t ed25519 -N '' -f ~/production-key; ssh root@m1 faering app allow shop - --name ci <~/production-key.pub")
    reader.terminal.ok("git push -q origin HEAD:main")
    assert "is running" in run_workflow(reader.terminal, "main")
    assert reader.page("shop-staging") == reader.page("shop") == "Welcome back"
    tokens = {reader.hosts[0].ok("faering", "app", "exec", name, "web", "--", "sh", "-c", "echo $API_TOKEN").strip() for name in ("shop", "shop-staging")}
    assert [len(token) for token in tokens] == [32, 32]
    assert "opens only the application shop-staging" in reader.terminal.ends_with(1, 'DEPLOY_KEY="$(cat ~/staging-key)" sh deploy.sh shop')

    reader.follow("previews", "Allow previews")
    reader.hosts[0].ok("faering", "app", "allow", "shop-pr-*", "ci", "--image", "busybox")  # here it was loaded, and is not public
    reader.follow("previews", "Push and remove a preview")
    assert run_pull_request(reader.terminal, "main", 2, "opened", source="stranger/shop") is None
    assert "is running" in run_pull_request(reader.terminal, "main", 2, "opened") and reader.page("shop-pr-2") == "Welcome back"
    assert "is removed" in run_pull_request(reader.terminal, "main", 2, "closed")

    reader.follow("laptop", "From a Mac or Windows")
    assert reader.page("shop-staging") == "Welcome back"

    reader.hosts[0].sh("systemctl stop ssh")
    reader.terminal.ok("git commit -qam 'Greet from a laptop'; git push -q origin HEAD:staging")
    run_workflow(reader.terminal, "staging")
    assert reader.page("shop-staging") == "Hello from a laptop"

    reader.hosts[0].sh("systemctl start ssh")
    reader.follow("push", "Manage deploy keys")
    assert "Permission denied" in run_workflow(reader.terminal, "staging", code=255)
