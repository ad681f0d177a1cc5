"""Name servers that misbehave on request, and a client for them. Both live in threads of the test, with sockets in other namespaces.

The first label of a name says what each server does, with a dash between the servers: "fail-ok.test". The last word holds for all further servers.
"""
import contextlib
import ctypes
import os
import socket
import struct
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from nameserver import decode_name, encode_name

A, PTR, MX, TXT, AAAA, OPT = 1, 12, 15, 16, 28, 41
CODES = {"formerr": 1, "fail": 2, "nobody": 3, "refuse": 5}
SECONDS = 20
ROOM = 16 << 20
SO_RCVBUFFORCE, CLONE_NEWNET = 33, 0x40000000


def enter_network(where: int | str) -> None:
    """Moves the calling thread into the network namespace of that process, or at that path."""
    namespace = os.open(f"/proc/{where}/ns/net" if isinstance(where, int) else where, os.O_RDONLY)
    try:
        assert ctypes.CDLL(None).setns(namespace, CLONE_NEWNET) == 0
    finally:
        os.close(namespace)


def socket_in(where: int | str, kind: int) -> socket.socket:
    """A socket in that network namespace. A thread of its own goes there."""
    def make() -> socket.socket:
        enter_network(where)
        return socket.socket(socket.AF_INET, kind)
    with ThreadPoolExecutor(1) as thread:
        made = thread.submit(make).result()
    made.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, ROOM)
    return made


def query(name: str, kind: int = A, size: int = 0, number: int = 1, klass: int = 1) -> bytes:
    """`size`: of datagrams, for EDNS."""
    edns = struct.pack(">BHHIH", 0, OPT, size, 0, 0) if size else b""
    return struct.pack(">6H", number, 0x100, 1, 0, 0, bool(size)) + encode_name(name) + struct.pack(">HH", kind, klass) + edns


def framed(message: bytes) -> bytes:
    return struct.pack(">H", len(message)) + message


def read_frame(connection: socket.socket) -> bytes:
    """Empty at the connection's end."""
    def read(length: int) -> bytes:
        data = b""
        while len(data) < length and (piece := connection.recv(length - len(data))):
            data += piece
        return data
    return read(int.from_bytes(read(2), "big"))


@dataclass
class Answer:
    number: int
    code: int
    truncated: bool
    records: list[bytes]

    @property
    def addresses(self) -> list[str]:
        return [socket.inet_ntop(socket.AF_INET if len(data) == 4 else socket.AF_INET6, data) for data in self.records]


def parse(message: bytes) -> Answer:
    number, flags, questions, count = struct.unpack_from(">4H", message)
    at, records = decode_name(message)[1] + 4 if questions else 12, []
    for _ in range(count):
        while 0 < message[at] < 0xc0:
            at += 1 + message[at]
        at += (2 if message[at] else 1) + 10
        length = int.from_bytes(message[at - 2:at], "big")
        records.append(message[at:at + length])
        at += length
    return Answer(number, flags & 15, bool(flags & 0x200), records)


def connect(pid: int, tcp: bool = False) -> socket.socket:
    """To the name server of the container with that process."""
    client = socket_in(pid, socket.SOCK_STREAM if tcp else socket.SOCK_DGRAM)
    client.settimeout(SECONDS)
    client.connect(("127.0.0.11", 53))
    return client


def ask(pid: int, message: bytes, tcp: bool = False) -> Answer:
    with connect(pid, tcp) as client:
        client.sendall(framed(message) if tcp else message)
        return parse(read_frame(client) if tcp else client.recv(65535))


class Server:
    """Server number N (from 0) answers 192.0.2.N. Its words: those of CODES, "ok", "silent", "hold" (until release()),
    "forged" (a reply to another question comes first), and a number: so many addresses, which are truncated as a client needs it."""

    def __init__(self, pid: int, address: str, number: int) -> None:
        self.number = number
        self.seen: list[tuple[str, str]] = []  # names, and who has asked
        self.held: list[tuple[bytes, tuple[str, int]]] | None = []
        self.lock = threading.Lock()
        self.udp, self.tcp = socket_in(pid, socket.SOCK_DGRAM), socket_in(pid, socket.SOCK_STREAM)
        self.tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.udp.bind((address, 53))
        self.tcp.bind((address, 53))
        self.tcp.listen(4096)
        self.threads = [threading.Thread(target=serve) for serve in (self.serve_udp, self.serve_tcp)]
        for thread in self.threads:
            thread.start()

    def close(self) -> None:
        for one, thread in zip((self.udp, self.tcp), self.threads):
            with contextlib.suppress(OSError):  # the UDP socket is not connected, but its reader wakes up
                one.shutdown(socket.SHUT_RDWR)
            thread.join()
            one.close()

    def reply(self, message: bytes, source: str, tcp: bool) -> tuple[str, bytes]:
        name, end = decode_name(message)
        self.seen.append((name, source))
        words = name.split(".")[0].split("-")
        word = words[min(self.number, len(words) - 1)]
        count = int(word) if word.isdigit() else word not in CODES
        records = b"".join(b"\xc0\x0c" + struct.pack(">HHIH4B", A, 1, 5, 4, 192, n >> 8, 2, (self.number + n) & 255) for n in range(count))
        room = 65535 if tcp else int.from_bytes(message[end + 7:end + 9], "big") or 512
        cut = end + 4 + len(records) > room
        head = struct.pack(">5H", 0x8180 | cut << 9 | CODES.get(word, 0), 1, 0 if cut else count, 0, 0)
        return word, message[:2] + head + message[12:end + 4] + (b"" if cut else records)

    def serve_udp(self) -> None:
        while (got := self.udp.recvfrom(4096))[0]:
            word, reply = self.reply(got[0], got[1][0], False)
            if word == "forged":
                self.udp.sendto(reply.replace(b"forged", b"others")[:-1] + b"\x63", got[1])
            with self.lock:
                if word == "hold" and self.held is not None:
                    self.held.append((reply, got[1]))
                elif word != "silent":
                    self.udp.sendto(reply, got[1])

    def serve_tcp(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection, (source, _) = self.tcp.accept()
                with connection:
                    word, reply = self.reply(read_frame(connection), source, True)
                    connection.sendall(b"" if word == "silent" else framed(reply))

    def release(self) -> None:
        with self.lock:
            for reply, client in self.held or []:
                self.udp.sendto(reply, client)
            self.held = None


@contextlib.contextmanager
def serving(pid: int, *addresses: str) -> Iterator[list[Server]]:
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(contextlib.closing(Server(pid, address, number))) for number, address in enumerate(addresses)]
