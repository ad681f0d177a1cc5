"""Who may use the keys that make programs run on all machines: the real store in a network of its own, asked by root, by a user, by
a container on a bridge and by another machine."""
import json
import os
import signal
import socket
import struct
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from stores import BUILD, Cluster, free_ports
from waiting import wait_until

KEY = "/v2/keys/_coreos.com/fleet/job/x"
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]


class Space:
    """A network namespace, kept by a process."""

    def __init__(self) -> None:
        self.holder = subprocess.Popen(["unshare", "-n", "sh", "-c", "ip link set lo up && echo ready && exec sleep 1000"],
                                       stdout=subprocess.PIPE, text=True)
        assert self.holder.stdout.readline() == "ready\n"

    def inside(self, *command: str) -> list[str]:
        return ["nsenter", "-n", "-t", str(self.holder.pid), "--", *command]

    def ip(self, words: str) -> None:
        subprocess.run(self.inside("ip", *words.split()), check=True, capture_output=True)

    def ask(self, host: str, path: str, *options: str, user: list[str] | None = None) -> tuple[int, str]:
        command = self.inside(*(user or []), "curl", "-s", "-m", "10", "-w", "\n%{http_code}", *options, f"http://{host}:2379{path}")
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        body, _, status = done.stdout.rpartition("\n")
        return int(status), body

    def end(self) -> None:
        self.holder.kill()
        self.holder.wait()


@contextmanager
def network(tmp_path: Path) -> Iterator[tuple[Space, Space, Space]]:
    """A machine with a store; a container on its bridge; another machine at the end of its way out."""
    machine, container, other = Space(), Space(), Space()
    store = None
    try:
        machine.ip("link add br0 type bridge")
        machine.ip(f"link add port0 type veth peer name eth0 netns {container.holder.pid}")
        machine.ip("link set port0 master br0 up")
        machine.ip("link set br0 up")
        machine.ip("address add 172.17.0.1/16 dev br0")
        container.ip("address add 172.17.0.2/16 dev eth0")
        container.ip("link set eth0 up")
        machine.ip(f"link add eth0 type veth peer name eth0 netns {other.holder.pid}")
        machine.ip("address add 10.0.0.1/24 dev eth0")
        machine.ip("link set eth0 up")
        machine.ip("route add default via 10.0.0.2")
        other.ip("address add 10.0.0.2/24 dev eth0")
        other.ip("link set eth0 up")
        command = [str(BUILD / "src/store/faering-store"), "--data-dir", str(tmp_path / "data"), "--local-socket", str(tmp_path / "socket"),
                   "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://10.0.0.1:2379"]
        with (tmp_path / "log").open("w") as log:
            store = subprocess.Popen(machine.inside(*command), stdout=log, stderr=log)
        wait_until("the store answers", lambda: machine.ask("127.0.0.1", "/health")[0] == 200)
        yield machine, container, other
    finally:
        if store:
            store.terminate()
            store.wait()
        for space in (machine, container, other):
            space.end()


def test_a_container_and_a_user_cannot_run_programs_on_all_machines(tmp_path: Path) -> None:
    with network(tmp_path) as (machine, container, other):
        put = ("-X", "PUT", "-d", "value=1")
        assert machine.ask("127.0.0.1", KEY, *put)[0] == 201
        assert machine.ask("127.0.0.1", KEY, "--unix-socket", str(tmp_path / "socket"))[0] == 200
        for space, host, user in ((machine, "127.0.0.1", NOBODY), (machine, "10.0.0.1", NOBODY), (container, "172.17.0.1", None)):
            status, body = space.ask(host, KEY, *put, user=user)
            assert status == 401 and "reserved for the machines of this cluster" in body
            assert space.ask(host, "/v2/members/1", "-X", "DELETE", user=user)[0] == 401
            assert space.ask(host, "/v2/keys/services/web", *put, user=user)[0] in (200, 201)  # they still announce themselves
            assert "fleet" not in space.ask(host, "/v2/keys/_coreos.com?recursive=true", user=user)[1]
        assert other.ask("10.0.0.1", KEY)[0] == 200  # the cluster began without TLS, so machines prove nothing

        secure = [str(BUILD / "src/cli/faering"), "cluster", "secure", "--store", f"unix://{tmp_path}/socket"]
        listed = subprocess.run(machine.inside(*secure), capture_output=True, text=True, check=True).stdout
        assert "open to other machines" in listed and "10.0.0.2" in listed and "172.17.0.2" not in listed
        assert "closed now" in subprocess.run(machine.inside(*secure, "--finish"), capture_output=True, text=True, check=True).stdout
        assert other.ask("10.0.0.1", KEY)[0] == 401
        assert machine.ask("127.0.0.1", KEY)[0] == 200


def test_a_connection_that_was_reset_is_not_trusted(tmp_path: Path) -> None:
    """The kernel still delivers its request, but no longer says where it came from."""
    with Cluster(tmp_path, 1) as alone:
        store = alone.stores[0]
        store.process.send_signal(signal.SIGSTOP)
        try:
            os.waitpid(store.process.pid, os.WUNTRACED)
            with socket.create_connection(("127.0.0.1", store.client)) as client:
                client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                client.sendall(f"PUT {KEY}?value=1 HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        finally:
            store.process.send_signal(signal.SIGCONT)
        assert store.request("PUT", "/v2/keys/later", {"value": "1"})[0] == 201
        assert store.request("GET", f"{KEY}?quorum=true")[0] == 404


def test_web_pages_cannot_write(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1) as alone:
        url = alone.stores[0].url
        def status(*headers: str) -> str:
            options = [word for header in headers for word in ("-H", header)]
            command = ["curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", "-X", "PUT", "-d", "value=1", *options, f"{url}/v2/keys/x"]
            return subprocess.run(command, capture_output=True, text=True, check=True).stdout
        assert status() == "201"
        assert status("Origin: https://news.example") == "403"
        assert status("Host: news.example:2379") == "421"
        assert status("Host: host.docker.internal:2379") == "200"
        assert status(f"Origin: {url}") == "200"


def test_a_proxy_lends_its_clients_no_trust(tmp_path: Path) -> None:
    with Cluster(tmp_path, 1) as alone:
        member, [port] = alone.stores[0], free_ports(1)
        url = f"http://127.0.0.1:{port}{KEY}"
        command = [str(BUILD / "src/store/faering-store"), "--proxy", "on", "--data-dir", str(tmp_path / "proxy"),
                   "--listen-client-urls", f"http://127.0.0.1:{port}", "--initial-cluster", f"{member.name}={member.peer_url}"]
        with (tmp_path / "proxy.log").open("w") as log:
            proxy = subprocess.Popen(command, stdout=log, stderr=log)
        try:
            end = time.monotonic() + 20
            answer = ""
            while "action" not in answer and time.monotonic() < end:
                put = ["curl", "-s", "-X", "PUT", "-d", "value=1", url]
                answer = subprocess.run(put, capture_output=True, text=True, check=False).stdout
            assert json.loads(answer)["action"] == "set"
            get = [*NOBODY, "curl", "-s", "-H", "X-Faering-Origin: trusted", url]
            refused = subprocess.run(get, capture_output=True, text=True, check=True).stdout
            assert json.loads(refused)["errorCode"] == 110
        finally:
            proxy.terminate()
            proxy.wait()
