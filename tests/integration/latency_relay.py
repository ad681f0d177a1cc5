"""`latency_relay.py LISTEN_PORT TARGET_ADDRESS TARGET_PORT ROUND_TRIP_MS` passes TCP on as a long and wide line would.

Each piece, and the end of each direction, arrives half a round trip late. It prints a line when it listens.
"""
import contextlib
import queue
import socket
import sys
import threading
import time

PIECE_BYTES = 256 << 10
PIECES_UNDER_WAY = 256


def deliver(line: queue.Queue, to: socket.socket) -> None:
    piece = b"?"
    while piece:
        due, piece = line.get()
        time.sleep(max(0.0, due - time.monotonic()))
        with contextlib.suppress(OSError):  # what a receiver that has gone does not take is lost, as on a line
            if piece:
                to.sendall(piece)
            else:
                to.shutdown(socket.SHUT_WR)


def carry(source: socket.socket, to: socket.socket, delay: float) -> None:
    line: queue.Queue = queue.Queue(PIECES_UNDER_WAY)
    delivery = threading.Thread(target=deliver, args=(line, to))
    delivery.start()
    with contextlib.suppress(OSError):
        while piece := source.recv(PIECE_BYTES):
            line.put((time.monotonic() + delay, piece))
    line.put((time.monotonic() + delay, b""))
    delivery.join()


def relay(near: socket.socket, target: tuple[str, int], delay: float) -> None:
    with near, contextlib.suppress(OSError), socket.create_connection(target) as far:
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        back = threading.Thread(target=carry, args=(far, near, delay))
        back.start()
        carry(near, far, delay)
        back.join()


def main(arguments: list[str]) -> None:
    port, address, target_port, round_trip = arguments
    with socket.create_server(("", int(port)), backlog=1024) as listener:
        print("listening", flush=True)
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], (address, int(target_port)), int(round_trip) / 2000), daemon=True).start()


if __name__ == "__main__":
    main(sys.argv[1:])
