"""The networks around one engine: those of its containers, machines beside its host, and the firewalls of others."""
import contextlib
import subprocess
from collections.abc import Iterator

from engines import Engine

# A second machine on each of the host's networks: 10.1.0.1 is the host, 10.1.0.2 the machine in namespace lan1.
LAN = """
ip netns add lan{n}
ip link add up{n} type veth peer name eth0 netns lan{n}
ip addr add 10.{n}.0.1/24 dev up{n}
ip link set up{n} up
ip -n lan{n} addr add 10.{n}.0.2/24 dev eth0
ip -n lan{n} link set eth0 up
ip -n lan{n} link set lo up
ip -n lan{n} route add default via 10.{n}.0.1
"""
NETWORK, BRIDGE = "com.docker.network.", "com.docker.network.bridge."
FORWARD, INPUT = (f"type filter hook {hook} priority filter;" for hook in ("forward", "input"))
# What ufw and Docker, Debian's example of nftables.conf, and firewalld do with what they do not know. RULES is the place for an administrator's rules.
FIREWALLS = {
    "ufw": f"table ip filter {{ chain user {{ RULES }}; chain sane {{ ct state != invalid return; drop; }}; "
           f"chain FORWARD {{ {FORWARD} policy drop; jump sane; jump user; }}; }}",
    "nftables.conf": f"table inet filter {{ chain forward {{ {FORWARD} policy drop; RULES }}; }}",
    "firewalld": f"table inet firewalld {{ chain filter_FORWARD {{ {FORWARD} ct state established accept; RULES reject with icmpx admin-prohibited; }}; }}",
    "a jump": f"table inet mine {{ chain rest {{ RULES counter drop; }}; chain forward {{ {FORWARD} jump rest; }}; }}",
}


def create_network(engine: Engine, name: str, **more: object) -> str:
    return engine.json("POST", "/networks/create", {"Name": name, **more}, 201)["Id"]


def on_network(name: str, **settings: object) -> dict:
    return {"host": {"NetworkMode": name}, "NetworkingConfig": {"EndpointsConfig": {name: settings}}}


def execute(engine: Engine, id: str, *command: str) -> str:
    exec_id = engine.json("POST", f"/containers/{id}/exec", {"Cmd": command, "AttachStdout": True, "AttachStderr": True}, 201)["Id"]
    return engine.request("POST", f"/exec/{exec_id}/start", {})[1].decode(errors="replace")


def addresses(engine: Engine, id: str) -> dict[str, str]:
    return {name: one["IPAddress"] for name, one in engine.inspect(id)["NetworkSettings"]["Networks"].items()}


def ask_from_lan(engine: Engine, lan: int, address: str, port: int) -> str:
    """What a machine of that network is answered."""
    return engine.run("ip", "netns", "exec", f"lan{lan}", "busybox", "nc", "-w", "1", address, str(port)).stdout


@contextlib.contextmanager
def serving_in_lan(engine: Engine, lan: int) -> Iterator[None]:
    """The machine of that network answers at port 7000."""
    namespace = ["ip", "netns", "exec", f"lan{lan}"]
    with subprocess.Popen(engine.inside(*namespace, "busybox", "nc", "-ll", "-p", "7000", "-e", "echo", "here I am")) as server:
        try:
            engine.wait_for_port(7000, *namespace)
            yield
        finally:
            server.kill()


def publish_page(engine: Engine, **binding: str) -> str:
    return engine.start_page_server(host={"PortBindings": {"80/tcp": [binding]}})


def subnets(*texts: str, **more: str) -> dict:
    return {"IPAM": {"Config": [{"Subnet": text, **more} for text in texts]}, "EnableIPv6": ":" in texts[-1]}


def nft(engine: Engine, commands: str) -> str:
    done = engine.run("sh", "-c", 'echo "$0" | nft -f -', commands)
    assert done.returncode == 0, done.stderr
    return done.stdout
