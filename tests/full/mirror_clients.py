"""Clients outside the cluster, which write numbers to the application of mirror_cluster.py and note each confirmation.

    mirror_clients.py ADDRESS LEDGER    appends lines "KIND NUMBER SENT CONFIRMED" until it is ended

A client whose request hangs goes on waiting for the answer, while another takes its place.
"""
import http.client
import itertools
import select
import ssl
import sys
import threading
import time

KINDS = ("maria", "sqlite", "files")
PAUSE_SECONDS = 0.5
HANGS_SECONDS = 2
PATIENCE_SECONDS = 60
CLIENTS_MOST = 16  # of one kind


def pause(seconds: float) -> None:
    """time.sleep() does not work with the slow clock."""
    select.select([], [], [], seconds)


class Writer:
    """The clients of one kind."""

    def __init__(self, kind: str, address: str, ledger: str) -> None:
        self.kind, self.address, self.ledger = kind, address, ledger
        self.numbers = itertools.count(int(time.time() * 10) % 10**9)  # above those of an earlier run
        self.clients: list[threading.Thread] = []
        self.sent = 0.0  # the newest client's last request

    def write(self) -> None:
        context = ssl.create_default_context()
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection(self.address, timeout=PATIENCE_SECONDS, context=context)
        try:
            while self.clients[-1] is threading.current_thread():
                number, sent = next(self.numbers), time.time()
                self.sent = sent
                connection.request("POST", f"/{number}", headers={"Host": f"{self.kind}.test"})
                answer = connection.getresponse()
                answer.read()
                if answer.status == 204:
                    with open(self.ledger, "a", encoding="ascii") as file:
                        file.write(f"{self.kind} {number} {sent:.2f} {time.time():.2f}\n")
                pause(PAUSE_SECONDS)
        except (OSError, http.client.HTTPException):
            pass  # the next client tries again
        finally:
            connection.close()

    def tend(self) -> None:
        self.clients[:-1] = [client for client in self.clients[:-1] if client.is_alive()]
        if time.time() > self.sent + HANGS_SECONDS and len(self.clients) < CLIENTS_MOST:
            self.sent = time.time()
            self.clients.append(threading.Thread(target=self.write, daemon=True))
            self.clients[-1].start()


def main() -> None:
    writers = [Writer(kind, sys.argv[1], sys.argv[2]) for kind in KINDS]
    while True:
        for writer in writers:
            writer.tend()
        pause(PAUSE_SECONDS / 2)


if __name__ == "__main__":
    main()
