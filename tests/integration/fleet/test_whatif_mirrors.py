"""`whatif drain` with the answers of a cluster that has a mirror. Real mirrors need a kernel with DRBD, so tests/full has those."""
import http.server
import json
import subprocess
import threading
from collections.abc import Iterator

import pytest
from stores import BUILD

HOME, PARTNER = "2c1f9a40" * 4, "7be0d315" * 4
NAMES = {HOME: "m1", PARTNER: "m2"}


class MirroringFleet(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:  # pylint: disable=invalid-name
        path, _, query = self.path.partition("?")
        drained = query.removeprefix("machine=")
        unit = {"unit": "web.service", "from": drained, "to": drained, "why": f"1 cordoned (such as {drained})"}
        volume = {"name": "shop_files", "machine": HOME, "mirror": {"home": HOME, "partner": PARTNER, "partnerHasAll": True}}
        body = json.dumps({"names": {"names": NAMES}, "machines": {"machines": [{"id": one, "hostname": name} for one, name in NAMES.items()]},
                           "volumes": {"volumes": [volume]},
                           "drain": {"losses": [{"machines": [drained], "units": [unit], "homeless": 0}]}}.get(path.rpartition("/")[2], {})).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture(scope="module", name="endpoint")
def endpoint_fixture() -> Iterator[str]:
    with http.server.HTTPServer(("127.0.0.1", 0), MirroringFleet) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def drain(endpoint: str, *words: str) -> str:
    return subprocess.run([BUILD / "src/cli/faering", "fleet", "--endpoint", endpoint, "whatif", "drain", *words],
                          capture_output=True, text=True, check=True, timeout=60).stdout


@pytest.mark.parametrize("machine, volumes", [(PARTNER, ["shop_files"]), (HOME, None)], ids=["partner", "home"])
def test_a_drain_names_the_mirrors_of_a_partner_and_its_json_keeps_the_ids(endpoint: str, machine: str, volumes: list[str] | None) -> None:
    (loss,) = json.loads(drain(endpoint, machine, "--json"))["losses"]
    assert loss.get("partnersDrained") == volumes
    assert loss["units"][0]["why"] == f"1 cordoned (such as {machine})"
    said = drain(endpoint, machine)
    assert f"1 cordoned (such as {NAMES[machine]})" in said
    assert ("The partner of volume shop_files could no longer take over" in said) == bool(volumes)
