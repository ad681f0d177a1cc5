"""Images from Debian's packages that stand in for those of Docker Hub in the manual's guides. The programs in them are real, except for pip."""
import gzip
import sys
from dataclasses import replace

from public_registry import PublicRegistry, files_layer
from stores import BUILD, ROOT

sys.path.insert(0, str(ROOT / "tools"))

import demo_images  # pylint: disable=wrong-import-position,wrong-import-order

FOLDER, DATABASE = demo_images.POSTGRES, demo_images.DEMO[0]
POSTGRES = replace(DATABASE, name="postgres:17", files=(*DATABASE.files, f"{FOLDER}/lib/hstore.so"))
MINIFLUX = demo_images.Image("miniflux:latest", ("miniflux",), ("usr/bin/miniflux",), ())
MODULES = ("flask", "werkzeug", "jinja2", "markupsafe", "itsdangerous", "click", "blinker", "gunicorn", "packaging", "psycopg2")
# psql brings the libraries that psycopg2 loads.
PYTHON = demo_images.Image("python:3.13-slim", ("python3.13-minimal", "postgresql-client-17", "python3.13", *(f"python3-{name}" for name in MODULES)),
                           ("usr/bin/python3.13", f"{FOLDER}/bin/psql"), (), files=("usr/lib/python3.13", "usr/lib/python3/dist-packages"))
SETTINGS = {
    POSTGRES: {"Env": [f"PATH=/{FOLDER}/bin:/usr/bin", "PGDATA=/var/lib/postgresql/data"], "User": "postgres", "StopSignal": "SIGINT",
               "Cmd": ["start-postgres"], "Volumes": {"/var/lib/postgresql/data": {}}},
    MINIFLUX: {"Env": ["LISTEN_ADDR=0.0.0.0:8080"], "User": "65534", "Cmd": ["/usr/bin/miniflux"]},
    PYTHON: {"Cmd": ["python"]},
}
# The hosts reach no index of packages, so pip only checks that the image has them.
SCRIPTS = {"usr/bin/python": b'#!/bin/sh\nexec python3.13 "$@"\n', "usr/bin/gunicorn": b'#!/bin/sh\nexec python3.13 -m gunicorn "$@"\n',
           "usr/bin/pip": b'#!/bin/sh -e\nshift\nfor name; do python -c "import ${name%-binary}"; done\n'}


def publish(registry: PublicRegistry, image: demo_images.Image, edition: str = "first") -> None:
    """The file /edition tells a newer image from an older one."""
    demo_images.make(tuple(SETTINGS), BUILD)
    layers = (gzip.compress(demo_images.archive_of(image, BUILD).read_bytes(), 0, mtime=0),
              files_layer({"edition": edition.encode(), **(SCRIPTS if image is PYTHON else {})}))
    digests = [registry.add("", layer)["digest"] for layer in layers]
    registry.tags[image.name.partition(":")[2]] = registry.add_list(registry.add_image(*digests, settings=SETTINGS[image]))
