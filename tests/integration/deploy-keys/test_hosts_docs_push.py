"""The pages about deploy keys, typed into one shell of a computer that has only the script; pages.py tells how they are read.
deploy.sh and the workflow are those of the guide, on a smaller application."""
from collections.abc import Iterator
from pathlib import Path

import pytest
from deploy_keys import install_sshd, needs_sshd
from forges import FORGE, make_forge, run_pull_request, run_workflow
from hosts import Hosts
from pages import Command, blocks
from reboots import ReaderWithImages
from setups import remove_program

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
    def deploy_once(self) -> None:
        """Leaves the shell in a repository, whose last commit is not deployed."""
        self.terminal.ok(f"git clone -q {FORGE} ~/shop && cd ~/shop")
        self.terminal.write("compose.yaml", SHOP)
        self.terminal.write("www/index.html", "Welcome\n")
        for name, host in (("shop-staging", "staging.shop.test"), ("shop", "shop.test")):
            self.terminal.ok(f"openssl rand -hex 16 | faering app env set {name} API_TOKEN")
            self.terminal.ok(f"faering deploy --yes --name {name} --publish web:80={host}")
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
        remove_program(hosts[3])
        made.type(Command("pc", "./setup root@m1 root@m2 root@m3"))
        make_forge(made.terminal)
        made.deploy_once()
        yield made
        print(made.terminal.transcript)


def test_pushes_and_previews(reader: ReaderWithForge) -> None:
    reader.follow("push", "Allow a key")
    reader.terminal.ok("ssh-keygen -q -t ed25519 -N '' -f ~/production-key; faering app allow shop ~/production-key.pub --name ci")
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

    reader.hosts[0].sh("systemctl stop ssh")
    reader.terminal.ok("echo Hello again >www/index.html; git commit -qam 'Greet again'; git push -q origin HEAD:staging")
    run_workflow(reader.terminal, "staging")
    assert reader.page("shop-staging") == "Hello again"

    reader.hosts[0].sh("systemctl start ssh")
    reader.follow("push", "Manage deploy keys")
    assert "Permission denied" in run_workflow(reader.terminal, "staging", code=255)
