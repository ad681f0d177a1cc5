"""One HTTP request, with little processor time: members make several each second."""
import json
import socket
from typing import Any
from urllib.parse import urlencode

ANSWER_BYTES = 1 << 20


def request(address: tuple[str, int], method: str, path: str, timeout: float, **query: object) -> tuple[int, Any]:
    """Returns the status and the JSON of the answer. Every failure is an OSError."""
    target = f"{path}?{urlencode(query)}" if query else path
    with socket.socket() as connection:
        connection.settimeout(timeout)
        connection.connect(address)
        connection.sendall(f"{method} {target} HTTP/1.0\r\nHost: {address[0]}\r\nContent-Length: 0\r\n\r\n".encode())
        with connection.makefile("rb") as answer:
            head, _, body = answer.read(ANSWER_BYTES).partition(b"\r\n\r\n")
    try:
        return int(head.split()[1]), json.loads(body)
    except (IndexError, ValueError) as error:
        raise OSError(f"{address[0]} has not answered with JSON") from error
