"""A network for machines of the image, with DHCP and no way out.

The switch, all mounts and all processes are in the namespaces of one keeper, which ends with the process that made it, also when that is killed.
"""
import contextlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from .common import Failure, put, run

NET = "10.66.0"  # as in data/examples
GATEWAY = f"{NET}.1"
MACHINES_MOST = 9
KEEPER = "import signal, sys; signal.signal(signal.SIGCHLD, signal.SIG_IGN); print(flush=True); sys.stdin.read()"


def address_of(number: int) -> str:
    return f"{NET}.{10 + number}"


def mac_of(number: int) -> str:
    return f"52:54:00:00:00:{number:02x}"


def child_of(pid: int) -> int:
    return int(Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii").split()[0])


class Lab:
    """Made by open_lab(). `seconds` limits each wait; what is pushed on `afterwards` is done when all processes have ended."""

    def __init__(self, folder: Path, keeper: int, seconds: float, afterwards: contextlib.ExitStack) -> None:
        self.folder, self.keeper, self.seconds, self.afterwards = folder, keeper, seconds, afterwards
        self.ssh_config = folder / "ssh_config"

    def inside(self, *command: str | Path) -> list[str]:
        """The command on the switch, at GATEWAY."""
        return ["nsenter", "-t", str(self.keeper), "-m", "-n", "-p", "--", *map(str, command)]

    def outside(self, path: Path) -> Path:
        """Where this process finds what the switch has at that path."""
        return Path(f"/proc/{self.keeper}/root{path}")

    def start(self, log: Path, *command: str | Path) -> "subprocess.Popen[bytes]":
        with log.open("ab") as file:
            process = subprocess.Popen(self.inside(*command), stdin=subprocess.DEVNULL, stdout=file, stderr=file, start_new_session=True)
        self.afterwards.callback(process.wait)
        return process

    def wait_until(self, what: str, condition: Callable[[], object], pause: float = 0.5) -> None:
        end = time.monotonic() + self.seconds
        while not condition():
            if time.monotonic() > end:
                raise Failure(f"waited {self.seconds:g} s in vain until {what}")
            time.sleep(pause)

    def make_network(self) -> None:
        run(*self.inside("sh", "-ec", f"""
            mount -t tmpfs tmpfs /run
            ip link set lo up
            ip link add br0 address {mac_of(255)} type bridge
            ip address add {GATEWAY}/24 dev br0
            ip link set br0 up"""))
        leases = "".join(f"static_lease {mac_of(number)} {address_of(number)}\n" for number in range(1, MACHINES_MOST + 1))
        put(self.folder / "dhcp.conf", f"interface br0\nstart {NET}.100\nend {NET}.200\nlease_file /run/leases\n"
                                       f"option subnet 255.255.255.0\noption router {GATEWAY}\n{leases}")
        self.start(self.folder / "dhcp.log", "busybox", "udhcpd", "-f", self.folder / "dhcp.conf")

    def make_ssh_config(self) -> None:
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "run-image", "-f", self.folder / "key")
        hosts = "".join(f"Host m{number}\n    HostName {address_of(number)}\n" for number in range(1, MACHINES_MOST + 1))
        put(self.ssh_config, f"""{hosts}Host *
    User core
    IdentityFile "{self.folder}/key"
    IdentitiesOnly yes
    BatchMode yes
    UserKnownHostsFile "{self.folder}/known_hosts"
    StrictHostKeyChecking accept-new
    LogLevel ERROR
    ServerAliveInterval 5
    ServerAliveCountMax 24
    ProxyCommand nsenter -t {self.keeper} -n busybox nc %h %p
""")


@contextlib.contextmanager
def open_lab(folder: Path, seconds: float) -> Iterator[Lab]:
    """`folder` gets the machines' disks and consoles, and is the caller's to remove."""
    command = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, "-c", KEEPER]
    with contextlib.ExitStack() as afterwards, \
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as keeper:
        if not keeper.stdout or not keeper.stdout.readline():
            raise Failure("cannot make namespaces for the machines: run it as root, and not in a container without privileges")
        lab = Lab(folder, child_of(keeper.pid), seconds, afterwards)
        lab.make_network()
        lab.make_ssh_config()
        yield lab
