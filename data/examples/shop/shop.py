"""The print shop of the manual's guides: a web server, "shop.py migrate" and "shop.py work". It has no log-in, so do not leave it on the internet."""
import os
import sys
import time
import uuid
from contextlib import closing
from pathlib import Path

import psycopg2
from flask import Flask, Response, request

UPLOADS = Path("/uploads")
app = Flask(__name__)
app.config["MAX_CONTENT_LENGTH"] = 1 << 20


def query(sql: str, *values: object) -> list[tuple]:
    """Connects each time, so that a database which has moved is found again."""
    with closing(psycopg2.connect(host="db", user="postgres", password=os.environ["DB_PASSWORD"], connect_timeout=3)) as connection:
        with connection, connection.cursor() as cursor:
            cursor.execute(sql, values or None)
            return cursor.fetchall() if cursor.description else []


def sync(*paths: Path) -> None:
    """Without this, a power cut loses the uploads of the last half minute, although their orders were confirmed."""
    for path in paths:
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)


@app.get("/")
def list_orders() -> Response:
    rows = query("SELECT item, state FROM orders ORDER BY id")
    return Response("Orders\n" + "".join(f"{item}: {state}\n" for item, state in rows), mimetype="text/plain")


@app.post("/")
def take_order() -> str:
    item, upload = request.form["item"], None
    if "file" in request.files:
        upload = uuid.uuid4().hex
        request.files["file"].save(UPLOADS / upload)
        sync(UPLOADS / upload, UPLOADS)
    query("INSERT INTO orders (item, upload) VALUES (%s, %s)", item, upload)
    return "Thank you\n"


def migrate() -> None:
    query(Path("schema.sql").read_text(encoding="utf-8"))
    print("The schema is up to date.")


def work() -> None:
    """The database and the uploads are copied at different moments, so after a restore an order can lack its file."""
    while True:
        for number, upload in query("SELECT id, upload FROM orders WHERE state = 'ordered' AND upload IS NOT NULL"):
            state = "printed" if (UPLOADS / upload).exists() else "file missing"
            print(f"Order {number}: {state}.", flush=True)
            query("UPDATE orders SET state = %s WHERE id = %s", state, number)
        time.sleep(2)


if __name__ == "__main__":
    {"migrate": migrate, "work": work}[sys.argv[1]]()
