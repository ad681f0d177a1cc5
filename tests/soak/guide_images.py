"""Images from Debian's packages that stand in for those of Docker Hub in the guides and rehearsals. The programs in them are real, except for pip."""
import functools
import gzip
import sys
from dataclasses import replace
from pathlib import Path

from public_registry import OTHER_ARCHITECTURE, PublicRegistry, files_layer
from stores import BUILD, ROOT

sys.path.insert(0, str(ROOT / "tools"))

import demo_images  # pylint: disable=wrong-import-position,wrong-import-order

FOLDER, DATABASE = demo_images.POSTGRES, demo_images.DEMO[0]
POSTGRES = replace(DATABASE, name="postgres:17", files=(*DATABASE.files, f"{FOLDER}/lib/hstore.so"))
MINIFLUX = demo_images.Image("miniflux:latest", ("miniflux",), ("usr/bin/miniflux",), ())
MODULES = ("flask", "werkzeug", "jinja2", "markupsafe", "itsdangerous", "click", "blinker", "gunicorn", "packaging", "psycopg2", "pymysql")
# psql and sqlite3 bring the libraries that the modules load.
PYTHON = demo_images.Image("python:3.13-slim",
                           ("python3.13-minimal", "postgresql-client-17", "sqlite3", "python3.13", *(f"python3-{name}" for name in MODULES)),
                           ("usr/bin/python3.13", f"{FOLDER}/bin/psql", "usr/bin/sqlite3"), (), files=("usr/lib/python3.13", "usr/lib/python3/dist-packages"))
MARIADB = demo_images.Image("mariadb:11", ("mariadb-server-core", "mariadb-client-core"), ("usr/sbin/mariadbd", "usr/bin/mariadb"), (),
                            files=("usr/share/mariadb",), script=Path(__file__).with_name("start-mariadb"), user="mysql", data="var/lib/mysql")
SETTINGS = {
    POSTGRES: {"Env": [f"PATH=/{FOLDER}/bin:/usr/bin", "PGDATA=/var/lib/postgresql/data"], "User": "postgres", "StopSignal": "SIGINT",
               "Cmd": ["start-postgres"], "Volumes": {"/var/lib/postgresql/data": {}}},
    MINIFLUX: {"Env": ["LISTEN_ADDR=0.0.0.0:8080"], "User": "65534", "Cmd": ["/usr/bin/miniflux"]},
    PYTHON: {"Cmd": ["python"]},
    MARIADB: {"User": "mysql", "Cmd": ["start-mariadb"], "Volumes": {"/var/lib/mysql": {}}},
}
# The hosts reach no index of packages, so pip only checks that the image has them.
SCRIPTS = {"usr/bin/python": b'#!/bin/sh\nexec python3.13 "$@"\n', "usr/bin/gunicorn": b'#!/bin/sh\nexec python3.13 -m gunicorn "$@"\n',
           "usr/bin/pip": b'#!/bin/sh -e\nshift\nfor name; do python -c "import ${name%-binary}"; done\n'}


@functools.cache
def programs_of(image: demo_images.Image) -> bytes:
    demo_images.make(tuple(SETTINGS), BUILD)
    return gzip.compress(demo_images.archive_of(image, BUILD).read_bytes(), 0, mtime=0)


def publish(registry: PublicRegistry, image: demo_images.Image, edition: str = "first") -> None:
    """The file /edition tells a newer image from an older one. The image for the other architecture has no programs."""
    own = files_layer({"edition": edition.encode(), **(SCRIPTS if image is PYTHON else {})})
    digests = [registry.add("", layer)["digest"] for layer in (programs_of(image), own)]
    registry.retag(image.name.partition(":")[2], registry.add_image(digests[1], architecture=OTHER_ARCHITECTURE, settings=SETTINGS[image]),
                   registry.add_image(*digests, settings=SETTINGS[image]))
