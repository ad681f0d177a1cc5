"""Runs inside a test's machines: services and visitors that speak gRPC, or plain TCP."""
import socket
import socketserver
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import grpc

PROXY_V2 = b"\r\n\r\n\0\r\nQUIT\n"


class Counter(socketserver.StreamRequestHandler):
    """Greets first, as sshd does. It repeats each line, and says goodbye when the visitor has closed its half."""

    def handle(self) -> None:
        sender = self.client_address[0]
        if sys.argv[3:] == ["proxy-protocol"]:
            head = self.rfile.read(16)
            addresses = self.rfile.read(int.from_bytes(head[14:], "big"))
            if not head.startswith(PROXY_V2) or len(addresses) < 12:  # a check
                return
            sender = socket.inet_ntoa(addresses[:4])
        self.wfile.write(f"hello {sender}\n".encode())
        for line in self.rfile:
            self.wfile.write(line)
        self.wfile.write(b"bye\n")


def serve_tcp(port: str, *_: str) -> None:
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer(("", int(port)), Counter).serve_forever()


def visit_tcp(address: str, port: str, visitor: str = "") -> None:
    """Prints the greeting. At the end of its input, it sends that, and prints the rest. With `visitor`, it is a proxy for that address."""
    with socket.create_connection((address, int(port)), 20) as connection, connection.makefile() as lines:
        connection.sendall(f"PROXY TCP4 {visitor} {address} 1234 {port}\r\n".encode() if visitor else b"")
        print(lines.readline().strip(), flush=True)
        connection.sendall(sys.stdin.buffer.read())
        connection.shutdown(socket.SHUT_WR)
        print(lines.read().split())


def serve_grpc(port: str, certificate: str = "") -> None:
    def shout(requests: Iterator[bytes], _: grpc.ServicerContext) -> Iterator[bytes]:
        yield from (request.upper() for request in requests)

    server = grpc.server(ThreadPoolExecutor(4), [grpc.method_handlers_generic_handler("test", {
        "Shout": grpc.stream_stream_rpc_method_handler(shout),
        "Refuse": grpc.unary_unary_rpc_method_handler(lambda _, context: context.abort(grpc.StatusCode.NOT_FOUND, "no such thing"))})])
    if certificate:
        server.add_secure_port(f"0.0.0.0:{port}", grpc.ssl_server_credentials([(Path(certificate).read_bytes(),) * 2]))
    else:
        server.add_insecure_port(f"0.0.0.0:{port}")
    server.start()
    server.wait_for_termination()


def visit_grpc(host: str, root: str) -> None:
    """Each line of input is sent on one stream, and its answer printed. A call that is refused follows."""
    with grpc.secure_channel("127.0.0.1:443", grpc.ssl_channel_credentials(Path(root).read_bytes()),
                             [("grpc.ssl_target_name_override", host), ("grpc.enable_http_proxy", 0)]) as channel:
        for answer in channel.stream_stream("/test/Shout")(line.strip().encode() for line in sys.stdin):
            print(answer.decode(), flush=True)
        try:
            channel.unary_unary("/test/Refuse")(b"")
        except grpc.RpcError as error:
            print(error.code().name, error.details())  # pylint: disable=no-member


if __name__ == "__main__":
    {command.__name__: command for command in (serve_tcp, visit_tcp, serve_grpc, visit_grpc)}[sys.argv[1]](*sys.argv[2:])
