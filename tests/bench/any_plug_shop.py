"""The shop of `any-plug`, which runs in a container. It knows only the name "db", and sets no time limit and repeats nothing.

    POST /kept/N   stores the order over the instance's one kept connection
    POST /new/N    stores it over a new connection
    GET /          lists all orders
"""
import contextlib
import http.server
import threading

import psycopg2  # pylint: disable=import-error


def connect():
    connection = psycopg2.connect(host="db", user="postgres")
    connection.autocommit = True
    return connection


class Shop(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    kept, turn = None, threading.Lock()

    def handle(self):
        with contextlib.suppress(ConnectionError):  # the entrance's checks end with a reset
            super().handle()

    @contextlib.contextmanager
    def cursor(self):
        if not self.path.startswith("/kept/"):
            with contextlib.closing(connect()) as connection:
                yield connection.cursor()
            return
        with Shop.turn:
            if not Shop.kept or Shop.kept.closed:
                Shop.kept = connect()
            yield Shop.kept.cursor()

    def answer(self, query):
        try:
            with self.cursor() as cursor:
                cursor.execute(query, {"path": self.path})
                status, text = 200, "\n".join(row[0] for row in cursor)
        except psycopg2.Error as error:
            status, text = 500, str(error)
        self.wfile.write(b"HTTP/1.1 %d -\r\nContent-Length: %d\r\n\r\n%s" % (status, len(text.encode()), text.encode()))

    def do_GET(self):  # pylint: disable=invalid-name
        self.answer("SELECT name FROM orders")

    def do_POST(self):  # pylint: disable=invalid-name
        self.answer("INSERT INTO orders VALUES (%(path)s) RETURNING name")


http.server.ThreadingHTTPServer(("", 8000), Shop).serve_forever()
