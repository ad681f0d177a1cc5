"""The visitors of tests/bench/entrance, which run inside a local machine."""
import http.client
import resource
import socket
import ssl
import subprocess
import sys
import time

CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
CONTEXT.check_hostname, CONTEXT.verify_mode = False, ssl.CERT_NONE
CHANGE_SECONDS = 300
BATCH = 500


def connect(host: str, port: int) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(host, 80)
    connection.sock = CONTEXT.wrap_socket(socket.create_connection(("127.0.0.1", port), 60), server_hostname=host)
    connection.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return connection


def hold(host: str, port: str, count: str) -> None:
    """Opens connections, and leaves them idle after a request. After a line of input, each sends a request that gets no answer."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (int(count) + 100,) * 2)
    connections: list[http.client.HTTPConnection] = []
    while len(connections) < int(count):
        connections += [connect(host, int(port)) for _ in range(min(BATCH, int(count) - len(connections)))]
        for connection in connections:  # also the earlier ones, which the proxy would otherwise close as idle
            connection.request("GET", "/")
            answer = connection.getresponse()
            assert answer.status == 200 and answer.read(), answer.status
    print("idle", flush=True)
    sys.stdin.readline()
    for connection in connections:
        connection.request("GET", "/wait")
        time.sleep(0.001)  # visitors do not all come in the same millisecond
    print("waiting", flush=True)
    sys.stdin.readline()


def change(host: str, body: str, command: str) -> None:
    """Prints the seconds from the start of the command until the host answers with this body."""
    begun = time.monotonic()
    with subprocess.Popen(command, shell=True, stdout=subprocess.DEVNULL) as process:
        connection = connect(host, 443)
        while time.monotonic() < begun + CHANGE_SECONDS and not process.poll():
            connection = connection if connection.sock else connect(host, 443)
            connection.request("GET", "/")
            if connection.getresponse().read() == body.encode():
                print(time.monotonic() - begun)
                return
            time.sleep(0.01)  # the resolution of the figure
    sys.exit(f"{host} has not answered with {body}")


if __name__ == "__main__":
    {"hold": hold, "change": change}[sys.argv[1]](*sys.argv[2:])
