"""The commands with which `faering cluster` starts and ends its units wait wherever fleet loses its registration."""
import http.server
import json
import threading
from pathlib import Path

from fleets import Fleet


def test_each_request_waits_for_a_daemon_without_a_registration(tmp_path: Path) -> None:
    refused = set()

    class RefusesOnce(http.server.BaseHTTPRequestHandler):
        def serve(self) -> None:
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, answer = 503, {"error": {"code": 503, "message": "away", "cause": "no-store"}}
            if (self.command, self.path) in refused:
                status, answer = machine.api(self.command, self.path, json.loads(body) if body else None)
            refused.symmetric_difference_update({(self.command, self.path)})
            self.send_response_only(status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(answer).encode() if answer else b"")

        do_GET = do_PUT = do_POST = do_DELETE = serve

    unit = tmp_path / "errand.service"
    unit.write_text("[Service]\nExecStart=/bin/sleep 1d\n[X-Fleet]\nGlobal=true\n")
    with Fleet(tmp_path, 1) as fleet, http.server.HTTPServer(("127.0.0.1", 0), RefusesOnce) as server:
        machine, endpoint = fleet.machines[0], f"--endpoint=http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever).start()
        try:
            assert "not in touch with the store" in machine.fleet(endpoint, "start", "--no-block", str(unit)).stderr
            machine.ok(endpoint, "--outage=30s", "start", "--no-block", str(unit))
            assert machine.api("GET", f"/fleet/v1/units/{unit.name}")[1]["desiredState"] == "launched"
            machine.ok(endpoint, "--outage=30s", "destroy", unit.name)
            assert machine.api("GET", f"/fleet/v1/units/{unit.name}")[0] == 404
        finally:
            server.shutdown()
