"""A web server that takes its time, and its visitors. Both run on test machines, with Python's standard library alone.

`serve` has no handler for SIGTERM. It answers /SECONDS with its release after that time, and keeps /socket open as a WebSocket.
`visit URL…` begins a request to each URL five times a second, until its standard input ends. It then prints their outcomes.
"""
import contextlib
import os
import socketserver
import sys
import time


class Handler(socketserver.StreamRequestHandler):
    """Serves the requests of one connection."""

    def read_head(self) -> dict[bytes, bytes]:
        return dict(line.lower().strip().split(b": ", 1) for line in iter(self.rfile.readline, b"\r\n"))

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError):  # HAProxy's checks end with a reset
            self.answer_all()

    def answer_all(self) -> None:
        while line := self.rfile.readline():
            path, head = line.split()[1].decode(), self.read_head()
            self.rfile.read(int(head.get(b"content-length", b"0")))
            print("begun", path, flush=True)
            if path == "/socket":
                self.wfile.write(b"HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket\r\n"
                                 b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")  # for the key in RFC 6455, section 1.3
                self.rfile.read()
                return
            time.sleep(float(path[1:]))
            release = os.environ["RELEASE"].encode()
            self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(release), release))


def serve() -> None:
    time.sleep(float(os.environ.get("STARTUP", "0")))
    socketserver.ThreadingTCPServer.request_queue_size = 1024
    socketserver.ThreadingTCPServer(("", 80), Handler).serve_forever()


def visit(urls: list[str]) -> None:
    """A URL is SCHEME://NAME@ADDRESS:PORT/PATH. Every second request is a POST."""
    # The server's image lacks these modules.
    # pylint: disable=import-outside-toplevel
    import concurrent.futures
    import http.client
    import select
    import ssl
    import urllib.parse

    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE

    def fetch(url: str, method: str) -> str:
        parts = urllib.parse.urlsplit(url)
        address = parts.netloc.partition("@")[2]
        is_secure = parts.scheme == "https"
        peer = http.client.HTTPSConnection(address, timeout=120, context=context) if is_secure else http.client.HTTPConnection(address, timeout=120)
        try:
            peer.request(method, parts.path, b"x" if method == "POST" else None, {"Host": parts.username or ""})
            answer = peer.getresponse()
            return answer.read().decode() if answer.status == 200 else f"lost: {method} {url}: {answer.status}"
        except (OSError, http.client.HTTPException) as error:
            return f"lost: {method} {url}: {error!r}"
        finally:
            peer.close()

    outcomes: list[concurrent.futures.Future[str]] = []
    with concurrent.futures.ThreadPoolExecutor(1000) as pool:
        while not select.select([sys.stdin], [], [], 0.2)[0]:
            method = "POST" if len(outcomes) // len(urls) % 2 else "GET"
            outcomes += [pool.submit(fetch, url, method) for url in urls]
    print("\n".join(outcome.result() for outcome in outcomes))


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        serve()
    else:
        visit(sys.argv[2:])
