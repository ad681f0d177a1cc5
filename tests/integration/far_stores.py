"""Members of a store in network namespaces of their own, between which a test can cut or slow the lines."""
import asyncio
import os
import subprocess

from histories import UNANSWERED, request
from hosts import run
from stores import FAST, Store


class Network:
    """A network namespace for each member, joined by a bridge in one of their own. Removed at the end."""

    def __init__(self, count: int):
        self.names = [f"fh{os.getpid()}-{i}" for i in range(count)]
        self.switch = f"fh{os.getpid()}-sw"

    def __enter__(self) -> "Network":
        try:
            run("ip", "netns", "add", self.switch)
            run("ip", "-n", self.switch, "link", "add", "br0", "type", "bridge")
            run("ip", "-n", self.switch, "link", "set", "br0", "up")
            for i, name in enumerate(self.names):
                run("ip", "netns", "add", name)
                run("ip", "-n", self.switch, "link", "add", f"p{i}", "type", "veth", "peer", "name", "eth0", "netns", name)
                run("ip", "-n", self.switch, "link", "set", f"p{i}", "master", "br0", "up")
                run("ip", "-n", name, "addr", "add", f"10.99.0.{i + 1}/24", "dev", "eth0")
                run("ip", "-n", name, "link", "set", "eth0", "up")
                run("ip", "-n", name, "link", "set", "lo", "up")
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for name in [*self.names, self.switch]:
            subprocess.run(["ip", "netns", "del", name], capture_output=True, check=False)

    def nft(self, member: int, rules: str) -> None:
        subprocess.run(["ip", "netns", "exec", self.names[member], "nft", "-f", "-"], input=rules, check=True, text=True,
                       capture_output=True)

    def deaf(self, member: int, to: list[int]) -> None:
        """What these members send does not reach it; what it sends reaches them."""
        drops = "\n".join(f"ip saddr 10.99.0.{other + 1} drop" for other in to)
        self.nft(member, f"table inet cut {{\nchain arriving {{\ntype filter hook input priority 0;\n{drops}\n}}\n}}\n")

    def heal(self) -> None:
        for i in range(len(self.names)):
            self.nft(i, "table inet cut\ndelete table inet cut")

    def cut(self, side: list[int], other: list[int]) -> None:
        for one in side:
            self.deaf(one, other)
        for one in other:
            self.deaf(one, side)

    def slow(self, member: int, words: list[str]) -> bool:
        """False: the kernel has no netem."""
        return subprocess.run(["ip", "netns", "exec", self.names[member], "tc", "qdisc", "replace", "dev", "eth0", "root", *words],
                              capture_output=True, check=False).returncode == 0

    def quick(self, member: int) -> None:
        run("ip", "netns", "exec", self.names[member], "tc", "qdisc", "del", "dev", "eth0", "root")


class FarStore(Store):
    """A member in a namespace; its clients come over a unix socket, which no partition touches."""

    def __init__(self, folder, number: int, network: Network):
        cluster = ",".join(f"m{i}=http://10.99.0.{i + 1}:2380" for i in range(len(network.names)))
        super().__init__(folder, f"m{number}", 2379, 2380, cluster, FAST, False)
        self.socket = folder / f"{self.name}.sock"
        peer = f"http://10.99.0.{number + 1}:2380"
        changed = {"--listen-client-urls": f"unix://{self.socket}", "--listen-peer-urls": peer, "--initial-advertise-peer-urls": peer,
                   "--advertise-client-urls": f"http://10.99.0.{number + 1}:2379"}
        for option, value in changed.items():
            self.command[self.command.index(option) + 1] = value
        self.command = ["ip", "netns", "exec", network.names[number], *self.command]

    async def connect(self):
        return await asyncio.open_unix_connection(str(self.socket))


class FarCluster:
    def __init__(self, folder, count: int):
        self.network = Network(count)
        self.stores = [FarStore(folder, i, self.network) for i in range(count)]

    def __enter__(self) -> "FarCluster":
        self.network.__enter__()
        for store in self.stores:
            store.start()
        return self

    def __exit__(self, *_: object) -> None:
        for store in self.stores:
            if store.process and store.process.poll() is None:
                store.process.kill()
                store.process.wait()
        self.network.__exit__()

    async def wait_ready(self) -> None:
        for store in self.stores:
            for _ in range(400):
                assert store.process.poll() is None, store.log.read_text()[-2000:]
                try:
                    if (await request(store, "GET", "/v2/keys/?quorum=true", timeout=1))[0] == 200:
                        break
                except UNANSWERED:
                    pass
                await asyncio.sleep(0.05)
            else:
                raise AssertionError(f"{store.name} is not ready:\n{store.log.read_text()[-2000:]}")
