"""An emulated computer with Secure Boot that a test puts together, and then uses as a person at its console would."""
import json
import os
import re
import socket
from pathlib import Path

from hostimage.common import MIB, Failure, run
from hostimage.qemu import DISK_MIB, Emulated

CONTROLS = re.compile(r"\x1b\[[0-9;?!=]*[A-Za-z]|\x1b\][^\x07\x1b]*(?:\x07|\x1b\\)|\x1b[78cM]|\r")
PROMPT = r"root@installer:\S*# "
KEYS = {" ": "spc", "\n": "ret"}


class Computer(Emulated):
    def __init__(self, lab, number, firmware=".snakeoil"):
        super().__init__(lab, number, "", firmware)
        self.keyboard, self.seen = self.folder / "keyboard", 0
        os.mkfifo(self.keyboard)
        self.devices += ["-qmp", f"unix:{self.folder}/monitor,server=on,wait=off"]

    def command(self):
        return ["sh", "-c", 'exec "$@" <>"$0"', self.keyboard, *super().command()]

    def add(self, *devices: str) -> None:
        self.devices += [word for device in devices for word in ("-device", device)]

    def add_disk(self, device: str, copy_of: Path = Path("/dev/null")) -> Path:
        file = self.folder / f"disk{len(self.devices)}"
        run("cp", "--sparse=always", copy_of, file)
        os.truncate(file, DISK_MIB * MIB)
        self.attach(file, device)
        return file

    def add_agent_port(self) -> None:
        self.devices += ["-chardev", f"socket,id=agent,path={self.folder}/agent,server=on,wait=off"]
        self.add("virtio-serial", "virtserialport,chardev=agent,name=org.qemu.guest_agent.0")

    def screen(self) -> str:
        """All that the serial console has shown."""
        return CONTROLS.sub("", self.console.read_bytes().decode(errors="replace"))

    def expect(self, pattern: str) -> str:
        """Waits for it on the console. Returns what was shown from the last such wait up to there."""
        def find():
            assert self.process.poll() is None, self.last_words()
            return re.compile(pattern).search(self.screen(), self.seen)

        try:
            self.lab.wait_until(f"the console shows {pattern}", find, 0.2)
        except Failure as error:
            raise Failure(f"{error}; it ends with:\n{self.screen()[-3000:]}") from error
        begin, self.seen = self.seen, find().end()
        print(text := self.screen()[begin:self.seen], end="", flush=True)
        return text

    def type(self, text: str) -> None:
        self.keyboard.write_text(text)

    def answer(self, question: str, text: str) -> str:
        shown = self.expect(question)
        self.type(f"{text}\n")
        return shown

    def shell(self, command: str, code: int = 0) -> str:
        """What a command prints in the installer."""
        self.answer(PROMPT, f"echo begin $?; {command}; echo end $?")
        self.expect(r"begin \d+\n")
        said, _, ended = self.expect(r"end \d+\n").rpartition("end ")
        assert int(ended) == code, said
        return said.strip()

    def ask(self, port: str, *requests: dict):
        """The result of the last request to QEMU's "monitor", or to the "agent" in the guest."""
        with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as lines:
            connection.settimeout(self.lab.seconds)
            connection.connect(str(self.folder / port))
            for request in requests:
                connection.sendall(json.dumps(request).encode() + b"\n")
                reply = next(one for one in map(json.loads, lines) if "return" in one or "error" in one)
                assert "return" in reply, reply
            return reply["return"]

    def monitor(self, *commands: str) -> None:
        self.ask("monitor", {"execute": "qmp_capabilities"},
                 *({"execute": "human-monitor-command", "arguments": {"command-line": command}} for command in commands))

    def press(self, text: str) -> None:
        """Types small letters on the keyboard of the screen."""
        self.monitor(*(f"sendkey {KEYS.get(letter, letter)}" for letter in text))
