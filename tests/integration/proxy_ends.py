"""The two ends of a proxy, in one process: a visitor that speaks HTTP/1.1 or HTTP/2, and a service that is given each byte to send."""
import collections
import contextlib
import itertools
import queue
import socket
import ssl
import threading

import h2.config
import h2.connection
import h2.events
import h2.exceptions
import h11

HOST = b"site.test"
PATIENCE_SECONDS = 15  # after which something counts as never coming
Headers = list[tuple[bytes, bytes]]


class Broken(Exception):
    """The other end has reset the stream, or closed the connection too early."""


def connect(port: int, protocol: str) -> ssl.SSLSocket:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols([protocol])
    plain = socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS)
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return context.wrap_socket(plain, server_hostname=HOST.decode())


class Visitor1:
    """next() gives ("head", status, headers), ("data", bytes) or ("end", trailers)."""

    def __init__(self, port: int):
        self.socket, self.chunked = connect(port, "http/1.1"), False
        self.parser = h11.Connection(h11.CLIENT, 1 << 20)

    def ask(self, method: bytes, path: bytes, headers: Headers, has_body: bool) -> None:
        self.chunked = has_body and b"content-length" not in dict(headers)
        lines = [(b"host", HOST), *headers, *([(b"transfer-encoding", b"chunked")] if self.chunked else [])]
        self.parser.send(h11.Request(method=method, target="/", headers=[(b"host", HOST), *(one for one in headers if one[0] == b"upgrade")]))
        self.socket.sendall(b"%s %s HTTP/1.1\r\n%s\r\n" % (method, path, b"".join(b"%s: %s\r\n" % one for one in lines)))

    def send(self, data: bytes) -> None:
        self.socket.sendall(b"%x\r\n%s\r\n" % (len(data), data) if self.chunked else data)

    def finish(self, trailers: Headers) -> None:
        if self.chunked:
            self.socket.sendall(b"0\r\n%s\r\n" % b"".join(b"%s: %s\r\n" % one for one in trailers))

    def next(self) -> tuple:
        try:
            while (event := self.parser.next_event()) is h11.NEED_DATA:
                self.parser.receive_data(self.socket.recv(1 << 20))
        except h11.RemoteProtocolError as error:
            raise Broken from error
        if isinstance(event, (h11.Response, h11.InformationalResponse)):
            return "head", event.status_code, list(event.headers)
        return ("data", bytes(event.data)) if isinstance(event, h11.Data) else ("end", list(event.headers))

    def cancel(self) -> None:
        self.socket.close()


class Visitor2:
    """The same for HTTP/2. Only the stream of the last request is heard."""

    def __init__(self, port: int):
        self.socket, self.stream, self.trailers = connect(port, "h2"), 0, []
        self.events: collections.deque = collections.deque()
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(validate_outbound_headers=False, validate_inbound_headers=False))
        self.h2.decoder.max_header_list_size = 1 << 20
        self.h2.initiate_connection()
        self.h2.update_settings({4: 6 << 20})  # Chromium's windows
        self.h2.increment_flow_control_window(15 << 20)
        self.flush()

    def flush(self) -> None:
        self.socket.sendall(self.h2.data_to_send())

    def pump(self) -> None:
        data = self.socket.recv(1 << 20)
        try:
            events = self.h2.receive_data(data)
        except h2.exceptions.ProtocolError as error:
            raise Broken from error
        for event in events:
            if isinstance(event, h2.events.DataReceived):
                self.h2.acknowledge_received_data(event.flow_controlled_length, event.stream_id)
            if getattr(event, "stream_id", None) == self.stream or isinstance(event, h2.events.ConnectionTerminated):
                self.events.append(event)
        if not data:
            raise Broken
        self.flush()

    def ask(self, method: bytes, path: bytes, headers: Headers, has_body: bool) -> None:
        self.stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(self.stream, [(b":method", method), (b":scheme", b"https"), (b":authority", HOST), (b":path", path), *headers], not has_body)
        self.flush()

    def room(self) -> int:
        if any(isinstance(event, h2.events.StreamReset) for event in self.events):
            raise Broken
        return min(self.h2.local_flow_control_window(self.stream), self.h2.max_outbound_frame_size)

    def send(self, data: bytes) -> None:
        rest = memoryview(data)
        while rest:
            while not (room := self.room()):
                self.pump()
            self.h2.send_data(self.stream, bytes(rest[:room]))
            self.flush()
            rest = rest[room:]

    def finish(self, trailers: Headers) -> None:
        if trailers:
            self.h2.send_headers(self.stream, trailers, True)
        else:
            self.h2.end_stream(self.stream)
        self.flush()

    def next(self) -> tuple:
        while True:
            while not self.events:
                self.pump()
            event = self.events.popleft()
            if isinstance(event, (h2.events.ResponseReceived, h2.events.InformationalResponseReceived)):
                return "head", int(event.headers[0][1]), list(event.headers[1:])
            if isinstance(event, h2.events.DataReceived) and event.data:
                return "data", event.data
            if isinstance(event, h2.events.TrailersReceived):
                self.trailers = list(event.headers)
            elif isinstance(event, h2.events.StreamEnded):
                return "end", self.trailers
            elif isinstance(event, (h2.events.StreamReset, h2.events.ConnectionTerminated)):
                raise Broken

    def cancel(self) -> None:
        self.h2.reset_stream(self.stream, 8)
        self.flush()


class Request:
    """A request whose head the service has read."""

    def __init__(self, connection: socket.socket):
        self.socket, self.file = connection, connection.makefile("rb")
        self.line = self.file.readline().rstrip(b"\r\n")
        self.headers = self.read_headers()
        self.values = {name.lower(): value for name, value in self.headers}

    def read_headers(self) -> Headers:
        lines = itertools.takewhile(bytes.strip, self.file)
        return [(name, value.strip(b" \r\n")) for name, _, value in (line.partition(b":") for line in lines)]

    def read_chunk(self) -> bytes:
        size = int(self.file.readline() or b"0", 16)
        return self.file.read(size + 2)[:size] if size else b""

    def read_body(self) -> tuple[bytes, Headers]:
        """With the trailers."""
        if b"transfer-encoding" not in self.values:
            return self.file.read(int(self.values.get(b"content-length", 0))), []
        return b"".join(iter(self.read_chunk, b"")), self.read_headers()

    def close(self) -> None:
        self.file.close()
        self.socket.close()


class Service:
    """Hands each request to whoever expects its header x-case."""

    def __init__(self, port: int):
        self.listener = socket.create_server(("", port), backlog=1024)
        self.expected: dict[bytes, queue.Queue] = collections.defaultdict(queue.Queue)
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            threading.Thread(target=self.receive, args=(self.listener.accept()[0],), daemon=True).start()

    def receive(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError):
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            request = Request(connection)
            connection.settimeout(PATIENCE_SECONDS)
            if b"x-case" in request.values:
                self.expected[request.values[b"x-case"]].put(request)
            else:
                request.close()
