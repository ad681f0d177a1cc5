"""The applications of a soak. Each serves a page with its name, its version, and a random word that is new at each start.

web   has several instances, and no data.
book  appends numbered records to a copied volume, and syncs each before it answers. Its service `reader` is healthy only while `main` is.
site  has an image that the deploy builds, so no registry has it. It has a scheduled job, and fetches pages when it is asked to.
"""
import io
import json
import shlex
import shutil
import tarfile

APPLICATIONS = ("web", "book", "site")
BREAKAGES = ("crash", "sick", "image")
VOLUME = "book_data"
IMAGE = "soak"
ABSENT_IMAGE = "127.0.0.1:9/absent"  # a closed port of the machine itself
WRITER = "serves-book"  # a word in the command of the process that takes records
JOB_SECONDS = 15

PROGRAMS = ("cat", "date", "httpd", "sh", "sleep", "sync", "timeout", "touch", "wget")
SCRIPTS = {
    "bin/serve": """
        [ "$BROKEN" != crash ] || exit 1
        [ "$BROKEN" = sick ] || touch /www/well
        echo "$1 ${VERSION:-$(cat /version)} $(cat /proc/sys/kernel/random/uuid)" >/www/index.html
        httpd -f -h /www -r "serves-$1" &
        trap 'kill $!; sleep 0.5; exit 0' TERM
        wait""",
    "bin/idle": "trap 'exit 0' TERM; sleep 1000000 & wait",
    # The brackets tell a whole record from one that a full disk or a power cut has torn.
    "www/cgi-bin/append": r"""
        if echo "[$QUERY_STRING]" >>/data/records && sync /data/records /data; then printf '\r\n'; cat /www/index.html
        else printf 'Status: 507 Not stored\r\n\r\n'; fi""",
    "www/cgi-bin/records": r"printf '\r\n'; cat /data/records && echo end",
    "www/cgi-bin/fetch": r"""printf '\r\n'; timeout 2 wget -q -O - "http://$QUERY_STRING/" 2>/dev/null""",
    "www/cgi-bin/tick": r"date +%s >/www/ticked; printf '\r\n'",
}


def image_archive() -> bytes:
    """For `docker import`. It needs a static busybox."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", dereference=True) as tar:
        tar.add(shutil.which("busybox"), "bin/busybox")
        for name in PROGRAMS:
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(link)
        for path, script in SCRIPTS.items():
            text, file = f"#!/bin/sh\n{script}\n".encode(), tarfile.TarInfo(path)
            file.size, file.mode = len(text), 0o755
            tar.addfile(file, io.BytesIO(text))
    return archive.getvalue()


def health_check(host: str) -> dict:
    return {"test": ["CMD", "wget", "-q", "-O", "/dev/null", f"http://{host}/well"], "interval": "3s", "timeout": "10s", "retries": 3}


def compose_file(app: str, version: str, broken: str = "", name: str = "") -> dict:
    """`broken` is one of BREAKAGES. `name` is for a further application of the same kind."""
    name = name or app
    main = {"command": ["serve", name], "restart": "always", "healthcheck": health_check("127.0.0.1"),
            "environment": {"BROKEN": broken}, "x-faering": {"publish": f"80={name}.test"}}
    file: dict = {"services": {"main": main}}
    image = ABSENT_IMAGE if broken == "image" else IMAGE
    if app == "site":
        main["build"] = {"context": ".", "dockerfile_inline": f"FROM {image}\nRUN echo {version} >/version\n"}
        file["services"]["job"] = {"image": IMAGE, "command": ["timeout", "5", "wget", "-q", "-O", "/dev/null", "http://main/cgi-bin/tick"],
                                   "x-faering": {"schedule": f"*:*:0/{JOB_SECONDS}"}}
        return file
    main["image"] = image
    main["environment"]["VERSION"] = version
    if app == "book":
        main["volumes"] = ["data:/data"]
        file["services"]["reader"] = {"image": IMAGE, "command": ["idle"], "restart": "always", "healthcheck": health_check("main"),
                                      "depends_on": {"main": {"condition": "service_healthy"}}}
        file |= {"volumes": {"data": {}}, "x-faering": {"copy_every": "30s", "copy_pause": "25s"}}
    return file


def deploy_script(name: str, file: dict, options: str = "") -> str:
    """Its last line is the command. The file `pid` has that command's number."""
    return (f"mkdir -p /tmp/{name}; cd /tmp/{name}; printf %s {shlex.quote(json.dumps(file))} >compose.yaml; echo $$ >pid\n"
            f"exec faering deploy --yes --name {name} {options}")


def instances(scale: int) -> list[str]:
    """The names of the containers that run all the time."""
    return sorted(["book.main.1", "book.reader.1", "site.main.1", *(f"web.main.{n + 1}" for n in range(scale))])
