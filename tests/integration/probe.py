"""Runs in a container, and reports what that can see of itself and of its peers. probes.py has the other side.

    probe.py serve              is the container's program. It answers on port 7000, by TCP and UDP
    probe.py self               prints what the server saw at its start, and what has happened to it since
    probe.py peers NAME…        prints what each name leads to
    probe.py exit CODE          makes the server end
"""
import contextlib
import json
import os
import resource
import signal
import socket
import sys
import threading
from pathlib import Path

PORT, CLOSED_PORT = 7000, 7001
DATAGRAMS = (1400, 1472, 1473, 9000)  # the first one that this container sends to an address is larger than the tunnel's packets
STREAM = 300_000
PATIENCE = 10
DIARY = Path("/diary")  # lies in the container's own files


def addresses_of(name):
    with contextlib.suppress(OSError, UnicodeError):
        return sorted({found[4][0] for found in socket.getaddrinfo(name, None, socket.AF_INET)})
    return []


def name_of(address):
    with contextlib.suppress(OSError):
        return socket.gethostbyaddr(address)[0]
    return None


def read(path):
    with contextlib.suppress(OSError):
        return Path(path).read_text(encoding="utf-8").strip()
    return None


def note(event):
    with DIARY.open("a", encoding="utf-8") as diary:
        print(event, file=diary)


# ---- the server ----

def describe_start():
    status = dict(line.split(":\t", 1) for line in read("/proc/self/status").splitlines() if ":\t" in line)
    links = sorted(name for _, name in socket.if_nameindex() if name.startswith("eth"))
    resolver = [line.split() for line in read("/etc/resolv.conf").splitlines() if line and line[0] != "#"]
    return {
        "first process": os.getpid() == 1, "user": [os.getuid(), os.getgid(), sorted(os.getgroups())], "folder": os.getcwd(), "umask": status["Umask"],
        "variables": sorted(os.environ), "capabilities": status["CapEff"], "seccomp": status["Seccomp"], "blocked signals": status["SigBlk"],
        "ignored signals": status["SigIgn"], "input": os.readlink("/proc/self/fd/0"), "output is a terminal": os.isatty(1),
        "core size": resource.getrlimit(resource.RLIMIT_CORE)[1], "shared memory": os.statvfs("/dev/shm").f_blocks * os.statvfs("/dev/shm").f_frsize,
        "devices": sorted(os.listdir("/dev")), "mark of Docker": os.path.exists("/.dockerenv"), "links": links,
        "packet size": sorted({read(f"/sys/class/net/{name}/mtu") for name in links}),
        "default route": any(line.split()[1] == "00000000" for line in read("/proc/net/route").splitlines()),
        "name servers": [words[1] for words in resolver if words[0] == "nameserver"],
        "ndots": [word for words in resolver for word in words if word.startswith("ndots")],
        "lowest port": read("/proc/sys/net/ipv4/ip_unprivileged_port_start"), "groups that ping": read("/proc/sys/net/ipv4/ping_group_range"),
        "keepalive": read("/proc/sys/net/ipv4/tcp_keepalive_time"), "localhost": addresses_of("localhost"), "extra host": addresses_of("extra.test"),
    }


def describe_host():
    name = socket.gethostname()
    return {"name": name, "variable": os.environ.get("HOSTNAME"), "file": read("/etc/hostname"), "full": socket.getfqdn(),
            "domain": read("/proc/sys/kernel/domainname"), "addresses": addresses_of(name), "short": addresses_of(name.partition(".")[0])}


def answer(connection, start):
    with connection, connection.makefile("rwb") as stream:
        question = json.loads(stream.readline())
        source = connection.getpeername()[0]
        if "exit" in question:
            os._exit(question["exit"])  # pylint: disable=protected-access
        if "self" in question:
            reply = {"start": start, "host": describe_host(), "diary": read(DIARY).split("\n")}
        else:
            name = name_of(source)
            reply = {"host": socket.gethostname(), "source": source, "target": connection.getsockname()[0], "name of source": name,
                     "addresses of that name": addresses_of(name) if name else [], "received": len(stream.read(question["size"])),
                     "caller": {kind: addresses_of(text) for kind, text in question["caller"].items()}, "filling": "x" * question["size"]}
        stream.write(json.dumps(reply).encode())


def echo(datagrams):
    while True:
        data, source = datagrams.recvfrom(65536)
        datagrams.sendto(source[0].encode().ljust(len(data)), source)


def on_signal(number, _):
    note(signal.Signals(number).name)
    if number != signal.SIGHUP:
        os._exit(0)  # pylint: disable=protected-access


def serve():
    start = describe_start()
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
        signal.signal(number, on_signal)
    with socket.create_server(("", PORT)) as listener, socket.socket(type=socket.SOCK_DGRAM) as datagrams:
        datagrams.bind(("", PORT))
        threading.Thread(target=echo, args=(datagrams,), daemon=True).start()
        note("start")
        print("out: gr\u00fc\u00dfe\tand a tab", "out: " + "long" * 5000, sep="\n", flush=True)
        print("err: an error", file=sys.stderr, flush=True)
        while True:
            threading.Thread(target=answer, args=(listener.accept()[0], start), daemon=True).start()


# ---- the clients ----

def ask(address, question):
    with socket.create_connection((address, PORT), PATIENCE) as connection, connection.makefile("rb") as stream:
        connection.sendall(json.dumps(question).encode() + b"\n" + b"x" * question.get("size", 0))
        return {**json.loads(stream.read() or "{}"), "own": connection.getsockname()[0]}


def send_datagram(address, size):
    """The source that the other end has seen, if the answer has come back whole, and from the address that was called."""
    with socket.socket(type=socket.SOCK_DGRAM) as datagrams, contextlib.suppress(OSError):
        datagrams.settimeout(PATIENCE)
        datagrams.connect((address, PORT))
        datagrams.send(b"x" * size)
        data = datagrams.recv(65536)
        return data.decode().strip() if len(data) == size else None
    return None


def knock(address):
    try:
        socket.create_connection((address, CLOSED_PORT), PATIENCE).close()
    except OSError as error:
        return type(error).__name__
    return "open"


def call(address):
    caller = {"service": os.environ["SERVICE"], "host": socket.gethostname()}
    found = {"address": address, "name": name_of(address), "datagrams": {size: send_datagram(address, size) for size in DATAGRAMS}, "closed": knock(address)}
    try:
        reply = ask(address, {"size": STREAM, "caller": caller})
    except OSError as error:
        return {**found, "error": type(error).__name__}
    return {**found, **reply, "filling": len(reply["filling"]) == reply["received"] == STREAM}


def main(verb, *words):
    if verb == "serve":
        serve()
    elif verb == "peers":
        print(json.dumps({name: [call(address) for address in addresses_of(name)] for name in words}))
    else:
        print(json.dumps(ask("127.0.0.1", {verb: int(words[0]) if words else None})))


if __name__ == "__main__":
    main(*sys.argv[1:])
