#!/usr/bin/env python3
"""Shows Faering's four parts on three local machines: the host with its cloud-config, the store, the container engine and fleet.
On top of them, an application with a database is published, changed and rolled back, and then loses machines.

Machines are made of namespaces: nothing of this host changes, and all is removed at the end, also after Ctrl-C. With
--keep they stay, and how to use them is printed.
"""
import argparse
import contextlib
import http.client
import json
import os
import shlex
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import demo_images
from checks import builds, commands
from checks.report import Report
from hostimage.common import Failure

ROOT = Path(__file__).resolve().parent.parent
BUILD = Path(os.environ.get("FAERING_BUILD") or builds.QUICK.folder)
FILES = ROOT / "data/examples/demo"
FAERING = BUILD / "src/cli/faering"
LOCAL = Path("/var/lib/faering/local")
HOST = "guestbook.localhost"  # browsers find such a name on their own computer, and no public CA signs it
PORT = 8443
URL = f"https://{HOST}:{PORT}/"
BOLD, DIM, PLAIN = ("\033[1m", "\033[2m", "\033[0m") if sys.stdout.isatty() and not os.environ.get("NO_COLOR") else ("", "", "")
MACHINES = ("m1", "m2", "m3")
GUESTS = ("Ada", "Grace", "Edsger")
GREETING = "Hello from m2"


def say(text: str) -> None:
    print(f"\n{BOLD}== {text}{PLAIN}", flush=True)


def note(text: str) -> None:
    print(f"   {text}", flush=True)


def run(*command: str, show: str | None = None, quiet: bool = False, data: bytes | None = None) -> str:
    """Runs a program and shows it with what it printed."""
    if not quiet:
        print(f"{DIM}$ {show or ' '.join(command)}{PLAIN}", flush=True)
    done = subprocess.run(command, input=data, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    text = done.stdout.decode(errors="replace").rstrip()
    if text and not quiet:
        print("\n".join("  " + line.rstrip() for line in text.splitlines()), flush=True)
    if done.returncode:
        raise Failure(f"{' '.join(command)}: exit code {done.returncode}" + (f"\n{text}" if quiet else ""))
    return text


def on(machine: str, script: str, **options) -> str:
    """Runs a shell command on a machine, as a person who is logged in there, in the application's folder."""
    return run(str(FAERING), "local", "exec", machine, "--", "sh", "-ec", f"cd /root/guestbook; {script}", show=f"[{machine}] {script}", **options)


def wait_for(what: str, seconds: float, look) -> None:
    end = time.monotonic() + seconds
    while True:
        with contextlib.suppress(Failure):
            if look():
                return
        if time.monotonic() > end:
            raise Failure(f"{what}: not within {seconds:.0f} s")
        time.sleep(0.1)


# ---- building ----

def build() -> None:
    """The programs are compiled while the images' packages are downloaded."""
    if os.environ.get("FAERING_BUILD"):
        make_images()
        return
    say("Building the programs, without optimisation")
    os.environ["FAERING_CFLAGS"] = "-Wno-error"  # a newer compiler may have new warnings
    report = Report()
    with ThreadPoolExecutor(1) as pool:
        try:
            if pool.submit(builds.configure, report, builds.QUICK).result():
                compiling = pool.submit(builds.make, report, builds.QUICK, builds.product)
                make_images(report.say)
                compiling.result()
        except BaseException:
            commands.interrupt()
            raise
    if report.failures:
        raise Failure("the build has failed")


def make_images(tell: Callable[[str], None] = print) -> None:
    if all(demo_images.archive_of(image, BUILD).exists() for image in demo_images.DEMO):
        return
    tell("   Two images are made from Debian's packages, which are downloaded but not installed.")
    demo_images.make(demo_images.DEMO, BUILD)


# ---- what the steps look at ----

def places(service: str, asked: str) -> list[str]:
    """The machines on which the instances of the service run, as the machine `asked` sees it."""
    rows = json.loads(on(asked, "faering app ps guestbook -o json 2>/dev/null", quiet=True))
    return [row["machine"] for row in rows if (row["service"], row["state"]) == (service, "running")]


def fetch(guest: str | None = None) -> str:
    """The guestbook's page, as a browser on this host gets it once it has accepted the local CA's certificate. `guest` signs it."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    try:
        with contextlib.closing(http.client.HTTPConnection(HOST, PORT)) as connection:
            connection.sock = tls.wrap_socket(socket.create_connection(("127.0.0.1", PORT), 10), server_hostname=HOST)
            connection.request("POST" if guest else "GET", "/", guest)
            answer = connection.getresponse()
            page = answer.read().decode().strip()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"the guestbook does not answer: {error}") from error
    if answer.status != 200:
        raise Failure(f"the guestbook answers with status {answer.status}")
    return page


@contextlib.contextmanager
def visitor(may_lose: int = 0) -> Iterator[None]:
    """Loads the page again and again meanwhile. All requests but `may_lose` must be answered."""
    enough = threading.Event()
    seconds: list[float] = []
    failures: list[Failure] = []

    def visit() -> None:
        while not enough.wait(0.05):
            begun = time.monotonic()
            try:
                fetch()
            except Failure as failure:
                failures.append(failure)
            seconds.append(time.monotonic() - begun)

    thread = threading.Thread(target=visit, daemon=True)
    thread.start()
    try:
        yield
    finally:
        enough.set()
    thread.join()
    if len(failures) > may_lose:
        raise Failure(f"{len(failures)} of {len(seconds)} requests have failed: {failures[0]}")
    but = " but one, which was on its way to that machine" if failures else ""
    note(f"A visitor has asked for the page {len(seconds)} times meanwhile. All were answered{but}. The longest wait was {max(seconds):.1f} s.")


def show_page(title: str, count: int, signs: bool = False) -> None:
    """The page must have this title and the first `count` guests. With `signs`, this request adds the last of them."""
    wait_for("the guestbook answers", 30, fetch)
    guest = GUESTS[count - 1] if signs else None
    page = fetch(guest)
    print(f"{DIM}$ curl -k {f'-d {guest} ' if signs else ''}{URL}{PLAIN}\n  {page}", flush=True)
    if page != f"{title}: {', '.join(GUESTS[:count])}":
        raise Failure("the page has the wrong title or the wrong rows")


# ---- steps ----

def make_machines() -> None:
    say(f"The host: three machines boot from one cloud-config, {FILES.relative_to(ROOT)}/cluster.yml")
    run(str(FAERING), "local", "up", "3", "--cloud-config", str(FILES / "cluster.yml"), show="faering local up 3 --cloud-config cluster.yml")
    for machine in MACHINES:
        run(str(FAERING), "local", "exec", machine, "--", "tar", "-xC", "/root", quiet=True,
            data=subprocess.run(["tar", "-cC", FILES, "guestbook", "twin@.service"], stdout=subprocess.PIPE, check=False).stdout)
    wait_for("three machines in fleet", 20, lambda: len(on("m1", "fleetctl list-machines --no-legend", quiet=True).splitlines()) == 3)
    for image in demo_images.DEMO:
        on("m1", shlex.join(image.import_command()), data=demo_images.archive_of(image, BUILD).read_bytes(), quiet=True)
    note("m1 gets two images made from Debian's packages. The other machines fetch them from there.")


def share_a_key() -> None:
    say("The store and the container engine: m2 writes a key, and a container on m1 reads it")
    on("m2", f"etcdctl set /greeting '{GREETING}'")
    answer = on("m1", "docker run --rm debian-httpd wget -qO- 'http://10.66.0.11:2379/v2/keys/greeting?quorum=true'")
    if GREETING not in answer:
        raise Failure("the container has not read what m2 has written")


def place_apart() -> None:
    listing = "fleetctl list-units --no-legend --fields unit,machine,sub"
    say("fleet: two systemd units that must not share a machine")
    on("m3", "grep Conflicts ../twin@.service")
    on("m3", "fleetctl start ../twin@1 ../twin@2 >/dev/null")
    wait_for("both units run", 20, lambda: on("m3", listing, quiet=True).count("running") == 2)
    if len({line.split()[1] for line in on("m3", listing).splitlines()}) != 2:
        raise Failure("the two units share a machine")
    on("m3", "fleetctl destroy twin@1 twin@2", quiet=True)


def deploy() -> str:
    """Returns the database's machine."""
    say("Deploy an ordinary Compose file, PostgreSQL and a web page, and publish it")
    on("m1", "cat compose.yaml")
    on("m1", f"faering deploy --yes --scale web=3 --publish web:80={HOST}")
    (home,) = places("db", "m1")
    run(str(FAERING), "local", "up", home, "--forward", f"{PORT}:{home}:443", quiet=True)
    note(f"Every machine answers for that name. Port {PORT} of this computer is forwarded to {home}. Each POST adds a row.")
    show_page("Guestbook", 1, signs=True)
    return home


def change_and_roll_back() -> None:
    say("Change it. Only what has changed is replaced, one instance at a time")
    with visitor():
        on("m1", "sed -i 's/TITLE: Guestbook/TITLE: Visitors/' compose.yaml && faering deploy --yes")
    show_page("Visitors", 2, signs=True)
    say("Roll back, from any machine. The old title returns, and the new row stays")
    on("m3", "faering app rollback guestbook --yes | tail -n 1")
    show_page("Guestbook", 2)


def lose_a_machine(victim: str, asked: str) -> None:
    say(f"Pull the plug of {victim}. The guestbook keeps answering")
    with visitor(may_lose=1):
        begun = time.monotonic()
        run(str(FAERING), "local", "down", victim, "--plug", show=f"faering local down {victim} --plug")
        wait_for("the instance runs elsewhere", 60, lambda: len([one for one in places("web", asked) if one != victim]) == 3)
        note(f"Its instance of web has moved by itself, {time.monotonic() - begun:.1f} s after the plug was pulled.")
    on(asked, "faering app ps guestbook")
    run(str(FAERING), "local", "up", victim, show=f"faering local up {victim}")
    wait_for("it is back in fleet", 30, lambda: len(on(victim, "fleetctl list-machines --no-legend", quiet=True).splitlines()) == 3)


def lose_the_data(home: str, asked: str) -> None:
    say(f"Lose {home}, which has the database, right after a write")
    show_page("Guestbook", 3, signs=True)
    run(str(FAERING), "local", "down", home, "--plug", show=f"faering local down {home} --plug")
    wait_for("the database waits", 60, lambda: "which is away" in on(asked, "faering app ps guestbook", quiet=True))
    note("The database waits for its machine, because it must not start on an empty volume:")
    on(asked, "faering app ps guestbook | grep ^db")
    begun = time.monotonic()
    run(str(FAERING), "local", "up", home, show=f"faering local up {home}")
    show_page("Guestbook", 3)
    note(f"The guestbook is back with every row, {time.monotonic() - begun:.1f} s after the power returned.")


def groups_of_machines() -> list[str]:
    """Control groups of the machines' directory: they have its device and inode in their name."""
    if not LOCAL.exists():
        return []
    status = LOCAL.stat()
    name = f"faering-local-{status.st_dev:x}-{status.st_ino:x}"
    # Unlike glob(), walk() passes over groups that vanish meanwhile.
    return [f"{folder}/{name}" for folder, inside, _ in os.walk("/sys/fs/cgroup") if name in inside]


def remains(groups: list[str]) -> str:
    """What of the machines is left on this host: nothing, in the end."""
    left = [group for group in groups if Path(group).exists()]
    left += [line.split()[4] for line in Path("/proc/self/mountinfo").read_text().splitlines() if str(LOCAL) in line]
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            program = os.readlink(process / "exe")
            if program.startswith((str(BUILD), str(LOCAL))) and not program.endswith("/ninja"):
                left.append(f"process {process.name} ({program})")
    return ", ".join(left)


def remove_all(quiet: bool = False) -> None:
    if not quiet:
        say("Removing everything")
    subprocess.run([str(FAERING), "local", "down"], stdout=subprocess.DEVNULL if quiet else None,
                   stderr=subprocess.DEVNULL if quiet else None)


def print_use() -> None:
    say("The machines stay. How to use them")
    print(f"""
  {FAERING} local exec -t m1 -- bash    a shell on m1; the Compose file is in /root/guestbook
  {FAERING} local exec m1 -- faering app ps guestbook
  {FAERING} local exec m1 -- faering app logs guestbook
  {FAERING} local down m2 --plug        pulls a plug; "up m2" powers it on again
  {FAERING} local down                  removes all of it
  curl -k -d NAME {URL}

To see the cluster in your browser, run this and open the link that it prints:

  sudo {FAERING} dashboard""")


def show_all() -> None:
    make_machines()
    share_a_key()
    place_apart()
    home = deploy()
    change_and_roll_back()
    victim, third = (machine for machine in MACHINES if machine != home)
    lose_a_machine(victim, home)
    lose_the_data(home, third)


def main() -> int:
    parser = argparse.ArgumentParser(prog="demo", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keep", action="store_true", help="leave the machines running, and say how to use them")
    keep = parser.parse_args().keep
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    try:
        build()
        begun = time.monotonic()
        try:
            show_all()
        except BaseException:
            signal.signal(signal.SIGINT, signal.SIG_IGN)
            groups = groups_of_machines()
            remove_all(quiet=True)
            wait_for("all is removed", 20, lambda: not remains(groups))  # what was cut off in its beginning ends by itself
            raise
        if keep:
            print_use()
            return 0
        groups = groups_of_machines()
        remove_all()
        left = remains(groups)
        if left:
            raise Failure(f"left behind: {left}")
        note("no process, mount or cgroup is left")
        print(f"\n{BOLD}Done, {time.monotonic() - begun:.0f} s after the build.{PLAIN}")
        return 0
    except KeyboardInterrupt:
        print("\ndemo: interrupted; the machines are removed", file=sys.stderr)
        return 130
    except Failure as failure:
        print(f"\ndemo: {failure}", file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
