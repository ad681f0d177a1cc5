#!/usr/bin/env python3
"""Shows an application with a database on three local machines: it is deployed, changed and rolled back, and then loses its machine.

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
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

import demo_images
from hostimage.common import Failure

ROOT = Path(__file__).resolve().parent.parent
BUILD = Path(os.environ.get("FAERING_BUILD") or ROOT / "build")
FILES = ROOT / "data/examples/demo"
FAERING = BUILD / "src/cli/faering"
LOCAL = Path("/var/lib/faering/local")
PORT = 8080
URL = f"http://127.0.0.1:{PORT}/"
BOLD, DIM, PLAIN = ("\033[1m", "\033[2m", "\033[0m") if sys.stdout.isatty() and not os.environ.get("NO_COLOR") else ("", "", "")
MACHINES = ("m1", "m2", "m3")
GUESTS = ("Ada", "Grace", "Edsger")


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


def on(machine: str, script: str, folder: str = "guestbook", **options) -> str:
    """Runs a shell command on a machine, as a person who is logged in there, in the folder of an application."""
    return run(str(FAERING), "local", "exec", machine, "--", "sh", "-ec", f"cd /root/{folder}; {script}", show=f"[{machine}] {script}", **options)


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
    if os.environ.get("FAERING_BUILD"):
        return
    say("Building release binaries")
    begun = time.monotonic()
    if not (BUILD / "build.ninja").exists():
        run("meson", "setup", "--buildtype=release", str(BUILD), str(ROOT), quiet=True)
    progress = None if sys.stdout.isatty() else subprocess.DEVNULL
    if subprocess.run(["ninja", "-C", str(BUILD)], stdout=progress).returncode:
        raise Failure("the build failed: run ninja -C build to see why")
    note(f"built in {time.monotonic() - begun:.0f} s")


def make_images() -> None:
    if all(demo_images.archive_of(image, BUILD).exists() for image in demo_images.DEMO):
        return
    say("Making two images from Debian's packages, which are downloaded but not installed")
    demo_images.make(demo_images.DEMO, BUILD)


# ---- what the steps look at ----

def running_on(application: str, asked: str) -> str | None:
    """The machine on which all services of the application run, as the machine `asked` sees it."""
    rows = json.loads(on(asked, f"faering app ps {application} -o json", quiet=True))
    return rows[0]["machine"] if {row["state"] for row in rows} == {"running"} else None


def fetch(guest: str | None = None) -> str:
    """The guestbook's page, as a browser on this host gets it. `guest` signs it."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(URL, guest.encode() if guest else None, timeout=10) as answer:
            return answer.read().decode().strip()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"the guestbook does not answer: {error}") from error


def show_page(title: str, count: int, signs: bool = False) -> None:
    """The page must have this title and the first `count` guests. With `signs`, this request adds the last of them."""
    wait_for("the guestbook answers", 30, fetch)
    guest = GUESTS[count - 1] if signs else None
    page = fetch(guest)
    print(f"{DIM}$ curl {f'-d {guest} ' if signs else ''}{URL}{PLAIN}\n  {page}", flush=True)
    if page != f"{title}: {', '.join(GUESTS[:count])}":
        raise Failure("the page has the wrong title or the wrong rows")


# ---- steps ----

def make_machines() -> None:
    say(f"Three machines boot from one cloud-config, {FILES.relative_to(ROOT)}/cluster.yml")
    run(str(FAERING), "local", "up", "3", "--cloud-config", str(FILES / "cluster.yml"), show="faering local up 3 --cloud-config cluster.yml")
    for machine in MACHINES:
        run(str(FAERING), "local", "exec", machine, "--", "tar", "-xC", "/root", quiet=True,
            data=subprocess.run(["tar", "-cC", FILES, "guestbook", "clock"], stdout=subprocess.PIPE, check=False).stdout)
    wait_for("three machines in fleet", 20, lambda: len(on("m1", "fleetctl list-machines --no-legend", quiet=True).splitlines()) == 3)
    for image in demo_images.DEMO:
        on("m1", shlex.join(image.import_command()), data=demo_images.archive_of(image, BUILD).read_bytes(), quiet=True)
    note("m1 gets two images made from Debian's packages. The other machines fetch them from there.")


def deploy() -> str:
    """Returns the guestbook's machine."""
    say("Deploy an ordinary Compose file: PostgreSQL and a web page")
    on("m1", "cat compose.yaml")
    on("m1", "faering deploy --yes")
    home = running_on("guestbook", "m1")
    if not home:
        raise Failure("the guestbook does not run")
    run(str(FAERING), "local", "up", home, "--forward", f"{PORT}:{home}:8080", quiet=True)
    note(f"Port {PORT} of this computer is forwarded to {home}. Each POST adds a row to the database.")
    show_page("Guestbook", 1, signs=True)
    return home


def change_and_roll_back() -> None:
    say("Change it. Only what has changed is replaced")
    on("m1", "sed -i 's/TITLE: Guestbook/TITLE: Visitors/' compose.yaml && faering deploy --yes")
    show_page("Visitors", 2, signs=True)
    say("Roll back, from any machine. The old title returns, and the new row stays")
    on("m3", "faering app rollback guestbook --yes")
    show_page("Guestbook", 2)


def deploy_clock(home: str, others: list[str]) -> None:
    """fleet would choose an idle machine, so these take no new units for a moment."""
    for machine in others:
        on(home, f"faering machine cordon {machine}", quiet=True)
    on(home, "faering deploy --yes", folder="clock", quiet=True)
    for machine in others:
        on(home, f"faering machine uncordon {machine}", quiet=True)
    if running_on("clock", home) != home:
        raise Failure(f"the clock does not run on {home}")
    note(f'For comparison, the demo has put a second application on {home}: "clock", which has no data.')


def pull_the_plug(home: str, others: list[str]) -> None:
    say(f"Lose {home}, right after a write")
    deploy_clock(home, others)
    show_page("Guestbook", 3, signs=True)
    begun = time.monotonic()
    run(str(FAERING), "local", "down", home, "--plug", show=f"faering local down {home} --plug")
    wait_for("the store goes on writing", 10, lambda: on(others[0], "etcdctl --total-timeout 1s set /lost nothing", quiet=True))
    note(f"The other two are a majority: the cluster's store takes writes after {time.monotonic() - begun:.1f} s.")
    on(others[0], f"faering store set /motd '{home} is being repaired'")
    wait_for("the clock runs elsewhere", 30, lambda: running_on("clock", others[0]) in others)
    note(f"The clock has moved by itself, {time.monotonic() - begun:.1f} s after the plug was pulled.")
    on(others[0], "faering app list")
    note("The guestbook is down, because it does not start on an empty database:")
    if "which is away" not in on(others[0], "faering app ps guestbook"):
        raise Failure("the guestbook does not wait")


def power_on(home: str) -> None:
    say(f"Power {home} on again")
    begun = time.monotonic()
    run(str(FAERING), "local", "up", home, show=f"faering local up {home}")
    show_page("Guestbook", 3)
    note(f"The guestbook is back with every row, {time.monotonic() - begun:.1f} s after the power returned. {home} has caught up with the store:")
    if "repaired" not in on(home, "faering store get /motd"):
        raise Failure("the store has lost a key")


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
  curl -d NAME {URL}""")


def show_all() -> None:
    make_machines()
    home = deploy()
    change_and_roll_back()
    pull_the_plug(home, [machine for machine in MACHINES if machine != home])
    power_on(home)


def main() -> int:
    parser = argparse.ArgumentParser(prog="demo", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keep", action="store_true", help="leave the machines running, and say how to use them")
    keep = parser.parse_args().keep
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        build()
        make_images()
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
