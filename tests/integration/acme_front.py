"""An HTTPS server in front of an ACME server: acme_front.py PORT UPSTREAM_PORT. It runs in Pebble's folder.

While the file `refusal` exists, requests to its "path" get its "status", "retry" and "detail". Each refusal adds a line to the file `refused`.
"""
import http.client
import http.server
import json
import ssl
import sys
from pathlib import Path


class Front(http.server.BaseHTTPRequestHandler):
    def answer(self, status: int, headers: list[tuple[str, str]], body: bytes) -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        refusal = json.loads(Path("refusal").read_bytes()) if Path("refusal").exists() else {}
        if self.path == refusal.get("path"):
            with open("refused", "a", encoding="ascii") as log:
                print(self.path, file=log)
            kind = "rateLimited" if refusal["status"] == 429 else "serverInternal"
            problem = {"type": f"urn:ietf:params:acme:error:{kind}", "detail": refusal["detail"], "status": refusal["status"]}
            self.answer(refusal["status"], [("Retry-After", refusal["retry"])] if refusal["retry"] else [], json.dumps(problem).encode())
            return
        upstream = http.client.HTTPSConnection("127.0.0.1", int(sys.argv[2]), context=ssl.create_default_context(cafile="tls.pem"))
        upstream.request(self.command, self.path, body or None, dict(self.headers))  # with its Host, Pebble's links lead back here
        reply = upstream.getresponse()
        self.answer(reply.status, reply.getheaders(), reply.read())

    do_GET = do_HEAD = do_POST = serve


def main() -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("tls.pem", "tls.key")
    server = http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Front)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    server.serve_forever()


if __name__ == "__main__":
    main()
