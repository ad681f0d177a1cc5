"""Runs inside a test's machines: `failing_site.py PORT [PEM]` fails as each request's path says. With PEM it speaks HTTPS."""
import contextlib
import os
import socket
import ssl
import sys
import threading
import time

ANSWERS = {
    b"die": b"",
    b"junk": b"junk\r\n\r\n",
    b"cut": b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nabc",
    b"own": b"HTTP/1.1 500 Oops\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
}
FINE = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok"


def answer(connection: socket.socket) -> None:
    with contextlib.suppress(OSError, IndexError), connection:
        if len(sys.argv) > 2:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(sys.argv[2])
            connection = context.wrap_socket(connection, server_side=True)
        word = connection.recv(65536).split()[1].split(b"/")[1]
        if word == b"wait":  # for the visitor to leave
            while connection.recv(65536):
                pass
        connection.sendall(ANSWERS.get(word, FINE))
        if word == b"cut":  # for the test, which has seen the answer begin
            while not os.path.exists("/run/cut"):
                time.sleep(0.02)
        connection.shutdown(socket.SHUT_WR)
        while connection.recv(65536):  # a close with unread input would reset the connection
            pass


def main() -> None:
    with socket.create_server(("", int(sys.argv[1])), backlog=512) as listener:
        while True:
            threading.Thread(target=answer, args=(listener.accept()[0],)).start()


if __name__ == "__main__":
    main()
