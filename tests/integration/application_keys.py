"""A client of `faering-store` in the network namespace of a container on a host."""
import ctypes
import http.client
import json
import socket
from concurrent.futures import ThreadPoolExecutor

from hosts import CLONE_NEWNET, Host

ADDRESS = ("127.0.0.12", 2379)
DIRECTORY = "/_faering/application-keys"
STORE = {"x-faering": {"store": True}}


class Keys:
    def __init__(self, host: Host, container: str):
        self.host = host
        self.pid = int(host.ok("docker", "inspect", "-f", "{{.State.Pid}}", container))

    def connect(self) -> socket.socket:
        def inside() -> socket.socket:
            with open(f"/proc/{self.host.leader}/root/proc/{self.pid}/ns/net", "rb") as namespace:
                assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0
            return socket.create_connection(ADDRESS, 60)
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(inside).result()

    def send(self, method: str, target: str, body: str | None = None, **headers: str) -> http.client.HTTPResponse:
        """Returns with the head of the answer."""
        connection = http.client.HTTPConnection("faering-store")
        connection.sock = self.connect()
        connection.request(method, target, body, {"Content-Type": "application/x-www-form-urlencoded", "Connection": "close", **headers})
        return connection.getresponse()

    def ask(self, method: str, key: str, body: str | None = None) -> dict:
        return json.load(self.send(method, f"/v2/keys{key}", body))

    def get(self, key: str) -> str | None:
        try:
            return self.ask("GET", key).get("node", {}).get("value")
        except ConnectionError:
            return None
