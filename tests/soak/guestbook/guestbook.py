"""Stores each entry three times before it confirms it: in MariaDB, in SQLite and as an uploaded file."""
import os
import sqlite3
from contextlib import closing
from pathlib import Path

import pymysql
from flask import Flask, request

UPLOADS = Path("/uploads")
app = Flask(__name__)


def query(kind: str, statement: str) -> list[tuple]:
    if kind == "sqlite":
        connection = sqlite3.connect("/data/guestbook.db")
        connection.execute("PRAGMA journal_mode=WAL")
    else:
        connection = pymysql.connect(host="db", user="root", password=os.environ["DB_PASSWORD"], database="guestbook", connect_timeout=3, read_timeout=20)
    with closing(connection), closing(connection.cursor()) as cursor:
        cursor.execute("CREATE TABLE IF NOT EXISTS entries (number integer)")
        cursor.execute(statement)
        rows = list(cursor.fetchall())
        connection.commit()
        return rows


@app.get("/")
def greet() -> str:
    return f"Guests {os.environ.get('EDITION', '')}: {query('mariadb', 'SELECT count(*) FROM entries')[0][0]}\n"


@app.get("/entries/<kind>")
def list_entries(kind: str) -> str:
    if kind == "uploads":
        return "".join(file.read_text() for file in UPLOADS.iterdir())
    return "".join(f"[{number}]" for number, in query(kind, "SELECT number FROM entries"))


@app.post("/entries/<int:number>")
def add_entry(number: int) -> str:
    (UPLOADS / str(number)).write_bytes(request.get_data())
    for path in (UPLOADS / str(number), UPLOADS):
        descriptor = os.open(path, os.O_RDONLY)
        os.fsync(descriptor)
        os.close(descriptor)
    for kind in ("sqlite", "mariadb"):
        query(kind, f"INSERT INTO entries VALUES ({number})")
    return "Thank you\n"
