"""Runs inside a test's machines. `serve NAME PORT` is a site that says what it was asked; the other commands are its visitors."""
import http.client
import json
import os
import socket
import ssl
import struct
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY, ACCEPT = b"dGhlIHNhbXBsZSBub25jZQ==", b"s3pPLMBiTxaQ9kYGzzhZRbK+xOo="  # the pair of RFC 6455
ORDERS = "/run/orders"
CONTEXT = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
CONTEXT.check_hostname, CONTEXT.verify_mode = False, ssl.CERT_NONE


class Site(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        if self.headers["Upgrade"]:
            self.wfile.write(b"HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n" % ACCEPT)
            for line in self.rfile:
                self.wfile.write(line)
            self.close_connection = True
        elif self.path == "/stream":  # it never ends, so the visitor gets the line only if nothing holds it back
            self.wfile.write(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nfirst\n\r\n")
            self.rfile.read()
        else:
            self.do_POST()

    def do_POST(self) -> None:
        length = len(self.rfile.read(int(self.headers["Content-Length"] or 0)))
        if self.path.startswith("/die/"):
            self.die()
            return
        body = json.dumps({"site": sys.argv[2], "machine": socket.gethostname(), "path": self.path, "length": length, "connection": self.client_address[1],
                           "headers": {name.lower(): ", ".join(self.headers.get_all(name)) for name in self.headers}}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))

    do_PUT = do_PATCH = do_DELETE = do_POST

    def die(self) -> None:
        """Notes the request as carried out, and ends the connection without an answer."""
        with open(ORDERS, "a", encoding="utf-8") as orders:
            orders.write(f"{self.path}\n")
        if self.path.endswith("/reset"):
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        os.close(self.connection.detach())
        self.close_connection = True


def connect(address: str, host: str) -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection(host, 80)
    connection.sock = CONTEXT.wrap_socket(socket.create_connection((address, 443), 20), server_hostname=host)
    return connection


def post(connection: http.client.HTTPConnection) -> int:
    connection.request("POST", "/", b"x")
    answer = connection.getresponse()
    answer.read()
    return answer.status


def visit(address: str, host: str, least: str, until: str) -> None:
    """Sends requests that nobody may repeat, on new and on kept connections, until the file `until` exists and `least` were sent."""
    results: list[object] = []

    def visitor(keeps: bool) -> None:
        connection = None
        while len(results) < int(least) or not os.path.exists(until):
            try:
                connection = connection if keeps and connection and connection.sock else connect(address, host)
                results.append(post(connection))
            except (OSError, http.client.HTTPException) as error:
                results.append(repr(error))
                connection = None
            time.sleep(0.01)  # visitors share their machine's processors with what they watch

    visitors = [threading.Thread(target=visitor, args=(keeps,)) for keeps in (False, True, True)]
    for one in visitors:
        one.start()
    print("visiting", flush=True)
    for one in visitors:
        one.join()
    print(json.dumps({"sent": len(results), "lost": [result for result in results if result != 200]}))


def hold(address: str, host: str) -> None:
    """Opens a WebSocket and an idle connection, and uses both again after a line of input. After the line "tunnel" it uses only the first."""
    tunnel, idle = connect(address, host).sock.makefile("rwb", 0), connect(address, host)
    tunnel.write(b"GET / HTTP/1.1\r\nHost: %s\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: %s\r\n\r\n" % (host.encode(), KEY))
    head = list(iter(tunnel.readline, b"\r\n"))
    print(head[0].split()[1].decode(), post(idle), flush=True)
    line = sys.stdin.readline()
    tunnel.write(b"echo\n")
    if line == "tunnel\n":
        print(tunnel.readline().decode().strip())
        return
    idle.request("POST", "/", b"x")
    print(tunnel.readline().decode().strip(), idle.getresponse().read().decode())


def stream(address: str, host: str) -> None:
    connection = connect(address, host)
    connection.request("GET", "/stream")
    print(connection.getresponse().readline().decode().strip())


def avoid(address: str, host: str, seconds: str) -> None:
    """Starts a request every 50 ms after a line of input. Prints when the last one began that was slow or lost, and how many were lost."""
    late, lost = [0.0], []

    def visitor() -> None:
        at = time.monotonic()
        try:
            status = post(connect(address, host))
        except (OSError, http.client.HTTPException):
            status = 0
        lost.extend([status] if status != 200 else [])
        late.extend([at - begun] if status != 200 or time.monotonic() - at > 0.9 else [])

    print("ready", flush=True)
    sys.stdin.readline()
    begun, visitors = time.monotonic(), []
    while time.monotonic() - begun < float(seconds):
        visitors.append(threading.Thread(target=visitor))
        visitors[-1].start()
        time.sleep(0.05)  # visitors come at a fixed rate, whatever becomes of those before
    for one in visitors:
        one.join()
    print(json.dumps({"seconds": max(late), "lost": len(lost), "sent": len(visitors)}))


def serve(_: str, port: str, certificate: str = "") -> None:
    ThreadingHTTPServer.request_queue_size = 128
    server = ThreadingHTTPServer(("", int(port)), Site)
    if certificate:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate)
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    server.serve_forever()


if __name__ == "__main__":
    {command.__name__: command for command in (serve, visit, hold, stream, avoid)}[sys.argv[1]](*sys.argv[2:])
