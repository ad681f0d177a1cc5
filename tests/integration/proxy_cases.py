"""`proxy_cases.py SERVICE_PORT PROXY_PORT [WORD]` plays what applications do through a proxy, and prints what both ends have seen as JSON.

A fact is named "CASE, by PROTOCOL". With WORD, only the cases that have it in their name are played.
"""
import contextlib
import functools
import gzip
import hashlib
import json
import queue
import random
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from proxy_ends import PATIENCE_SECONDS, Broken, Headers, Request, Service, Visitor1, Visitor2

OK = b"HTTP/1.1 200 OK\r\n"
EMPTY = OK + b"Content-Length: 0\r\n\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n"
LARGE = random.Random(1).randbytes(20 << 20)
SILENCE_SECONDS = 70  # longer than the minute at which many proxies give up
# What each proxy adds by itself has a case of its own.
OWN_HEADERS = {b"accept-encoding", b"connection", b"host", b"transfer-encoding", b"user-agent", b"x-case", b"x-forwarded-for", b"x-forwarded-host",
               b"x-forwarded-proto", b"x-real-ip", b"alt-svc", b"date", b"server"}
CASES: dict[str, Callable] = {}
LONG_CASES, ONLY = set(), {}


def describe(data: bytes) -> str:
    return data.decode("latin-1") if len(data) < 200 else f"{len(data)} bytes, {hashlib.sha256(data).hexdigest()[:12]}"


def describe_headers(headers: Headers) -> str:
    """The order counts only among those of one name."""
    kept = sorted(((name.lower(), value) for name, value in headers if name.lower() not in OWN_HEADERS), key=lambda one: one[0])
    return describe(b"; ".join(b"%s=%s" % one for one in kept))


class Play:
    """One visitor's connection, and the service's side of its requests."""

    def __init__(self, service: Service, visitor: Visitor1 | Visitor2, case: bytes):
        self.visitor, self.case, self.arrivals = visitor, case, service.expected[case]
        self.requests: list[Request] = []

    def ask(self, method: bytes = b"GET", path: bytes = b"/", headers: Headers | None = None, has_body: bool = False) -> None:
        self.visitor.ask(method, path, [(b"x-case", self.case), *(headers or [])], has_body)

    def arrival(self) -> Request:
        self.requests.append(self.arrivals.get(timeout=PATIENCE_SECONDS))
        return self.requests[-1]

    def serve(self, action: Callable[[Request], object]) -> None:
        """The service acts by itself, if the request arrives at all."""
        def run() -> None:
            with contextlib.suppress(OSError, queue.Empty):
                action(self.arrival())
        threading.Thread(target=run, daemon=True).start()

    def answer(self) -> dict:
        """Of an error only the status counts, since each proxy has its own page."""
        heads, body = [], []
        try:
            while (event := self.visitor.next())[0] != "end":
                if event[0] == "head":
                    heads.append(f"{event[1]} {describe_headers(event[2])}".strip())
                    if event[1] >= 400 and b"x-from-service" not in dict(event[2]):
                        return {"error": event[1]}
                else:
                    body.append(event[1])
        except (Broken, ConnectionError):
            return {"error": "broken"}
        return {"heads": heads, "body": describe(b"".join(body)), "trailers": describe_headers(event[1])}

    def read(self, length: int) -> bytes:
        data = b""
        while len(data) < length:
            event = self.visitor.next()
            data += event[1] if event[0] == "data" else b""
        return data


def case(name: str, *, only: str = "", is_long: bool = False) -> Callable:
    def register(function: Callable) -> Callable:
        CASES[name], ONLY[name] = function, only
        LONG_CASES.update([name] if is_long else [])
        return function
    return register


# ---- one request and one answer ----

def exchange(play: Play, method: bytes = b"GET", path: bytes = b"/", headers: Headers | None = None, *, body: bytes | None = None,
             trailers: Headers | None = None, reply: bytes = EMPTY) -> dict:
    seen = {}

    def serve(request: Request) -> None:
        data, got_trailers = request.read_body()
        seen.update(line=describe(request.line), headers=describe_headers(request.headers), body=describe(data), trailers=describe_headers(got_trailers))
        request.socket.sendall(reply)
        request.close()

    play.serve(serve)
    with contextlib.suppress(Broken, ConnectionError):
        play.ask(method, path, headers, body is not None)
        if body is not None:
            play.visitor.send(body)
            play.visitor.finish(trailers or [])
    answer = play.answer()
    return {"visitor": answer, "service": seen}


def cookies(kilobytes: int) -> list[bytes]:
    return [b"part%d=%s" % (number, LARGE[number * 2000:][:1990].hex().encode()) for number in range(kilobytes // 4)]


def answer_with(lines: bytes, body: bytes = b"ok", status: bytes = OK) -> dict:
    return {"reply": status + lines + b"Content-Type: text/plain\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)}


TEXT = b"Content-Type: text/plain\r\n"
EXCHANGES = {
    "a range": {"headers": [(b"range", b"bytes=2-4"), (b"if-range", b'"v1"')],
                **answer_with(b"Content-Range: bytes 2-4/10\r\n", b"234", b"HTTP/1.1 206 Partial Content\r\n")},
    "a range outside the file": {"headers": [(b"range", b"bytes=20-")],
                                 **answer_with(b"X-From-Service: 1\r\nContent-Range: bytes */10\r\n", b"", b"HTTP/1.1 416 No\r\n")},
    "not modified": {"headers": [(b"if-none-match", b'W/"v1"')], "reply": b'HTTP/1.1 304 Not Modified\r\nETag: W/"v1"\r\n\r\n'},
    "no content": {"method": b"DELETE", "reply": b"HTTP/1.1 204 No Content\r\n\r\n"},
    "HEAD": {"method": b"HEAD", "reply": OK + TEXT + b"Content-Length: 5000000000\r\n\r\n"},
    "a method of WebDAV": {"method": b"PROPFIND", "headers": [(b"depth", b"1")], "body": b"<propfind/>", **answer_with(b"", status=b"HTTP/1.1 207 Multi\r\n")},
    "GET with a body": {"headers": [(b"content-length", b"2")], "body": b"{}"},
    "POST without a body": {"method": b"POST", "headers": [(b"content-length", b"0")]},
    "a large upload": {"method": b"PUT", "headers": [(b"content-length", b"%d" % len(LARGE))], "body": LARGE},
    "a large upload of unknown length": {"method": b"POST", "body": LARGE},
    "a large download": answer_with(b"", LARGE),
    "a compressed answer": {"headers": [(b"accept-encoding", b"gzip")], **answer_with(b"Content-Encoding: gzip\r\n", gzip.compress(b"ok", mtime=0))},
    "trailers of an answer": {"headers": [(b"te", b"trailers")],
                              "reply": OK + TEXT + b"Trailer: X-Sum\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nX-Sum: 1\r\n\r\n"},
    "trailers of a request": {"method": b"POST", "headers": [(b"trailer", b"x-sum")], "body": b"ok", "trailers": [(b"x-sum", b"1")]},
    "early hints": {"reply": b"HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n" + EMPTY},
    "an answer in HTTP/1.0": {"reply": b"HTTP/1.0 200 OK\r\n" + TEXT + b"\r\n" + LARGE[:100000]},
    "an answer without a reason": answer_with(b"", status=b"HTTP/1.1 200\r\n"),
    "an unusual status": answer_with(b"X-From-Service: 1\r\n", status=b"HTTP/1.1 999 Denied\r\n"),
    "an answer without a type": {"reply": OK + b"Content-Length: 6\r\n\r\n<html>"},
    "an answer with bare line feeds": {"reply": b"HTTP/1.1 200 OK\nContent-Type: text/plain\nContent-Length: 2\n\nok"},
    "an answer with a folded header": answer_with(b"X-Long: a\r\n b\r\n"),
    "an answer with a blank in a header's name": answer_with(b"X Odd: a\r\n"),
    "an answer with its length twice": answer_with(b"Content-Length: 2\r\n"),
    "an answer with a length and chunks": {"reply": OK + TEXT + b"Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"},
    "an answer with odd headers": answer_with("Set-Cookie: a=1\r\nSet-Cookie: b=2\r\nX-Empty:\r\nX_Under: 1\r\nX-Name: ä€\r\n".encode()),
    "an answer with headers of its connection": answer_with(b"Connection: keep-alive\r\nKeep-Alive: timeout=5\r\n"),
    "an answer that offers HTTP/2": answer_with(b"Upgrade: h2,h2c\r\nConnection: Upgrade\r\n"),
    "an answer that breaks off": {"reply": OK + b"Content-Length: 200000\r\n\r\n" + LARGE[:100000]},
    "an answer that breaks off between chunks": {"reply": CHUNKED + b"186a0\r\n%s\r\n" % LARGE[:100000]},
    "an answer that is not HTTP": {"reply": b"SSH-2.0-server\r\n"},
    "no answer to POST": {"method": b"POST", "body": b"1", "reply": b""},
    "no answer to GET": {"reply": b""},
    "odd headers": {"headers": [(b"x-twice", b"1"), (b"x-twice", b"2"), (b"x-empty", b""), (b"x_under", b"1"), (b"x.dot", b"1"), (b"x-name", "ä€".encode()),
                                (b"x-tab", b"a\tb")]},
    "500 headers": {"headers": [(b"x-%d" % number, b"1") for number in range(500)]},
    "odd characters in a path": {"path": b"/a%2Fb//c/../d;e=f/%7e%C3%A4?g=[h]|{i}&j=%zz+k"},
    "UTF-8 in a query": {"path": "/?q=ä".encode()},
    "a query of 30 kB": {"path": b"/?q=" + LARGE[:15000].hex().encode()},
    **{f"{size} kB of cookies in a request": {"headers": [(b"cookie", b"; ".join(cookies(size)))]} for size in (20, 56, 100)},
    **{f"{size} kB of cookies in an answer": answer_with(b"".join(b"Set-Cookie: %s\r\n" % one for one in cookies(size))) for size in (20, 56, 100)},
}
for title, arguments in EXCHANGES.items():
    case(title)(functools.partial(exchange, **arguments))
case("cookies in pieces", only="HTTP/2")(functools.partial(exchange, headers=[(b"cookie", b"a=1"), (b"cookie", b"b=2")]))
case("headers of the visitor's connection", only="HTTP/1.1")(functools.partial(exchange, headers=[(b"connection", b"x-hop"), (b"x-hop", b"1")]))
case("an offer of HTTP/2", only="HTTP/1.1")(
    functools.partial(exchange, headers=[(b"connection", b"Upgrade, HTTP2-Settings"), (b"upgrade", b"h2c"), (b"http2-settings", b"AAMAAABk")]))


@case("what the proxy adds")
def added_headers(play: Play) -> dict:
    play.ask(headers=[(b"x-forwarded-for", b"203.0.113.9")])
    request = play.arrival()
    return {name: request.values.get(name.encode(), b"").decode() for name in ("host", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto")}


@case("the case of headers' names")
def header_case(play: Play) -> list[str]:
    play.ask(headers=[(b"X-Token", b"1")])
    return [name.decode() for name, _ in play.arrival().headers if name.lower() == b"x-token"]


# ---- dialogues ----

def events(play: Play, method: bytes) -> list[str]:
    """The service sends an event only when the visitor has the one before, so nothing may be held back."""
    play.ask(method)
    request, got = play.arrival(), []
    request.socket.sendall(OK + b"Content-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
    for number in range(3):
        request.socket.sendall(b"9\r\ndata: %d\n\n\r\n" % number)
        got.append(describe(play.read(9)))
    return got


def leaving(play: Play, method: bytes, has_begun: bool, closes: bool) -> bytes:
    play.ask(method, headers=[(b"content-length", b"0")] if method == b"POST" else [])
    request = play.arrival()
    if has_begun:
        request.socket.sendall(OK + b"Content-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n.\r\n")
        play.read(1)
    (play.visitor.socket.close if closes else play.visitor.cancel)()
    with contextlib.suppress(ConnectionError):
        request.file.read()
    return "the service sees the end"


for verb in (b"GET", b"POST"):
    case(f"events after {verb.decode()}")(functools.partial(events, method=verb))
    for when, begun in (("before the answer", False), ("during the answer", True)):
        case(f"a visitor leaves {when} to {verb.decode()}")(functools.partial(leaving, method=verb, has_begun=begun, closes=True))
        case(f"a visitor cancels {when} to {verb.decode()}", only="HTTP/2")(functools.partial(leaving, method=verb, has_begun=begun, closes=False))


@case("a slow upload")
def slow_upload(play: Play) -> list[str]:
    play.ask(b"POST", has_body=True)
    play.visitor.send(b"first")
    request = play.arrival()
    got = [request.read_chunk()]
    play.visitor.send(b"second")
    return [describe(one) for one in (*got, request.read_chunk())]


@case("an upload that breaks off")
def broken_upload(play: Play) -> str:
    play.ask(b"POST", has_body=True)
    play.visitor.send(b"first")
    request = play.arrival()
    request.read_chunk()
    play.visitor.cancel()
    with contextlib.suppress(ConnectionError):
        return describe(request.file.read())  # a last chunk would make it look complete
    return ""


@case("both send at once", only="HTTP/2")
def duplex(play: Play) -> list[str]:
    play.ask(b"POST", has_body=True)
    play.visitor.send(b"1")
    request, got = play.arrival(), []
    request.socket.sendall(CHUNKED)
    for following in (b"2", b"3"):
        request.socket.sendall(b"1\r\n%s\r\n" % request.read_chunk())
        got.append(describe(play.read(1)))
        play.visitor.send(following)
    return got


@case("an upload that waits for 100")
def expect_continue(play: Play) -> list:
    play.ask(b"PUT", headers=[(b"expect", b"100-continue"), (b"content-length", b"2")], has_body=True)
    request = play.arrival()
    request.socket.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
    first = play.visitor.next()[:2]
    play.visitor.send(b"ok")
    play.visitor.finish([])
    body = request.read_body()[0]
    request.socket.sendall(EMPTY)
    return [first, describe(body), play.answer()["heads"][-1]]


def early_answer(play: Play, closes: bool) -> dict:
    """The visitor reads while it has more to send, as browsers do."""
    play.ask(b"PUT", headers=[(b"content-length", b"%d" % len(LARGE))], has_body=True)
    play.visitor.send(LARGE[:50000])
    request = play.arrival()
    request.file.read(50000)
    request.socket.sendall(answer_with(b"X-From-Service: 1\r\nConnection: close\r\n", b"too large", b"HTTP/1.1 413 Too Large\r\n")["reply"])
    if closes:
        request.close()
    return play.answer()


case("an answer before the end of an upload", only="HTTP/2")(functools.partial(early_answer, closes=False))
case("an answer and a close before the end of an upload", only="HTTP/2")(functools.partial(early_answer, closes=True))


@case("an answer while a large upload is under way")
def refusal_under_way(play: Play) -> dict:
    """The service takes the rest and drops it, as nginx does. The visitor reads only when it can send no more."""
    def refuse(request: Request) -> None:
        request.socket.sendall(answer_with(b"X-From-Service: 1\r\nConnection: close\r\n", b"too large", b"HTTP/1.1 413 Too Large\r\n")["reply"])
        request.read_body()
        request.close()

    play.serve(refuse)
    play.ask(b"PUT", headers=[(b"content-length", b"%d" % len(LARGE))], has_body=True)
    with contextlib.suppress(Broken, OSError):
        play.visitor.send(LARGE)
    return play.answer()


def tunnel(play: Play, method: bytes, protocol: bytes) -> list:
    play.ask(method, headers=[(b"connection", b"upgrade"), (b"upgrade", protocol), (b"sec-websocket-key", b"dGhlIHNhbXBsZSBub25jZQ==")])
    request = play.arrival()
    request.socket.sendall(b"HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: %s\r\n"
                           b"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n" % protocol)
    status = play.visitor.next()[1]
    play.visitor.socket.sendall(b"ping")
    request.socket.sendall(request.file.read(4).upper())
    return [status, describe(play.visitor.socket.recv(4))]


case("a WebSocket", only="HTTP/1.1")(functools.partial(tunnel, method=b"GET", protocol=b"websocket"))
case("another protocol after POST", only="HTTP/1.1")(functools.partial(tunnel, method=b"POST", protocol=b"own-protocol"))


@case("a megabyte in one round trip", only="HTTP/2")
def upload_window(play: Play) -> bool:
    """A browser sends that much of an upload, and then waits."""
    play.ask(b"POST", has_body=True)
    play.visitor.send(b"1")
    play.arrival().socket.sendall(CHUNKED + b"1\r\n.\r\n")
    play.read(1)
    return play.visitor.h2.local_flow_control_window(play.visitor.stream) >= 1000000


@case("a request beside an upload that the service does not read", only="HTTP/2")
def beside_stalled_upload(play: Play) -> dict:
    play.ask(b"POST", has_body=True)
    play.visitor.send(b"1")
    play.arrival()
    play.visitor.socket.settimeout(5)  # the buffers are full when nothing has moved for that long
    with contextlib.suppress(TimeoutError):
        for _ in range(10):
            play.visitor.send(LARGE)
    play.visitor.socket.settimeout(PATIENCE_SECONDS)
    return exchange(play)


@case("a long poll", is_long=True)
def long_poll(play: Play) -> dict:
    play.ask()
    request = play.arrival()
    time.sleep(SILENCE_SECONDS)
    request.socket.sendall(EMPTY)
    return play.answer()


@case("a visitor that pauses in an upload", is_long=True)
def pausing_visitor(play: Play) -> str:
    play.ask(b"POST", has_body=True)
    play.visitor.send(b"before ")
    request = play.arrival()
    time.sleep(SILENCE_SECONDS)
    play.visitor.send(b"after")
    play.visitor.finish([])
    return describe(request.read_body()[0])


@case("a service that pauses in an upload", is_long=True)
def pausing_service(play: Play) -> dict:
    def pause(request: Request) -> None:
        time.sleep(SILENCE_SECONDS)
        request.socket.sendall(answer_with(b"", describe(request.read_body()[0]).encode())["reply"])

    play.serve(pause)
    play.visitor.socket.settimeout(SILENCE_SECONDS + 2 * PATIENCE_SECONDS)
    play.ask(b"POST", has_body=True)
    play.visitor.send(LARGE)
    play.visitor.finish([])
    return play.answer()


def run(service: Service, port: int, name: str, protocol: str) -> object:
    play = Play(service, (Visitor1 if protocol == "HTTP/1.1" else Visitor2)(port), hashlib.sha256(f"{name}{protocol}".encode()).hexdigest()[:8].encode())
    try:
        return CASES[name](play)
    except (TimeoutError, queue.Empty):
        return "nothing came"
    except (Broken, OSError):
        return "broken"
    finally:
        play.visitor.socket.close()
        for request in play.requests:
            request.close()


def main(service_port: str, proxy_port: str, word: str) -> None:
    service = Service(int(service_port))
    chosen = [(name, protocol) for name in CASES for protocol in ("HTTP/1.1", "HTTP/2") if word in name and ONLY[name] in ("", protocol)]
    with ThreadPoolExecutor(2 * len(LONG_CASES)) as waiting, ThreadPoolExecutor(2) as busy:
        results = {f"{name}, by {protocol}": (waiting if name in LONG_CASES else busy).submit(run, service, int(proxy_port), name, protocol)
                   for name, protocol in chosen}
    print(json.dumps({fact: result.result() for fact, result in results.items()}))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], " ".join(sys.argv[3:]))
