"""docs/laptop.md, typed into one shell of a computer that has only a Mac's programs; pages.py tells how it is read."""
import subprocess
from pathlib import Path

from computers import desk, needs_desk
from pages import Reader
from setups import Terminal

pytestmark = needs_desk

SHOP = """
services:
  web:
    image: bb
    command: httpd -f -h /www
    init: true
    volumes:
      - ./www:/www:ro
x-faering:
  publish: web:80=shop.test
"""


class LaptopReader(Reader):
    def __init__(self, terminal: Terminal):
        super().__init__()
        self.terminal = terminal

    def run(self, machine: str, script: str) -> subprocess.CompletedProcess:
        assert machine == "pc"
        return self.terminal.run(script)

    def enter(self, machine: str, text: str) -> subprocess.CompletedProcess:
        return self.run(machine, text)

    def write(self, machine: str, name: str, text: str) -> None:
        self.terminal.ok(f"mkdir -p {Path(name).parent}; cat >>{name} <<'END'\n{text}END")


def test_page(tmp_path: Path) -> None:
    with desk(tmp_path, 3) as one:
        mac = one.newcomer("mac", "mac")
        mac.write("shop/compose.yaml", SHOP)
        mac.write("shop/www/index.html", "Welcome\n")
        with mac.terminal() as terminal:
            reader = LaptopReader(terminal)
            reader.follow("laptop")
            assert mac.path("shop/served.html").read_text() == "Hello from a laptop\n"
            terminal.ok("echo Hello from Windows >www/index.html; tar -c . | ssh shop deploy shop")
            assert terminal.ok("faering app exec web -- cat /www/index.html") == "Hello from Windows\n"
            assert "key:laptop" in terminal.ok("faering app versions shop")
            listed = terminal.ok("faering --context shop --help")
            assert "rollback" in listed and "machine" not in listed
