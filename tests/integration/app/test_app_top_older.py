"""`faering app top` with the answers of release 0.3.0, which counts no restarts and gives only a unit's sum."""
import http.server
import json
import subprocess
import threading
import time

from stores import BUILD

MACHINE = "2c1f9a40" * 4


class OlderFleet(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:  # pylint: disable=invalid-name
        units = [{"name": f"shop-{name}@1.service", "application": "shop", "condition": "running", "machines": [MACHINE]} for name in ("db", "web")]
        now = time.monotonic_ns() // 1000
        usage = [{"unit": "shop-db@1.service", "cpuUsec": now // 2, "memory": 4096, "tasks": 3, "containers": 1},
                 {"unit": "shop-web@1.service", "cpuUsec": 7, "memory": 1024, "tasks": 1}]  # only its client, since the engine is silent
        body = json.dumps({"overview": {"current": True, "machines": [], "list": units}, "names": {"names": {MACHINE: "m1"}},
                           "usage": {"time": now, "units": usage}}[self.path.partition("?")[0].rpartition("/")[2]]).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def test_a_sum_is_called_one_and_a_client_never_passes_for_its_container() -> None:
    with http.server.HTTPServer(("127.0.0.1", 0), OlderFleet) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            done = subprocess.run([BUILD / "src/cli/faering", "app", "top", "--json", "--endpoint", f"http://127.0.0.1:{server.server_port}"],
                                  capture_output=True, text=True, check=True, timeout=60)
        finally:
            server.shutdown()
    db, web = json.loads(done.stdout)
    assert (db["machine"], db["cpuPercent"], db["memory"], db["restarts"]) == ("m1", 50, 4096, None) and "earlier release" in db["why"]
    assert (web["cpuPercent"], web["memory"], web["tasks"]) == (None, None, None) and "reports no container" in web["why"]
