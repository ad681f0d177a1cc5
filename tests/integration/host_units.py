"""Writes and starts units on hosts with systemd, and asks fleet about them."""
import json
from pathlib import Path

from hosts import Host, wait_until

CURL_FLEET = "curl -sf --unix-socket /run/faering/fleet.sock http://localhost"
SLEEPER = "[Service]\nExecStart=/bin/sleep 10000\n[X-Fleet]\n"
HOMELESS = f"{SLEEPER}MachineMetadata=rack=none\n"
FLEET = ("faering", "fleet")
RUN = "ExecStartPre=-docker rm -f app\nExecStart={docker} run --name app --net none {image} sleep 1000\nExecStop=docker rm -f app\n"
NOWHERE = "127.0.0.1:9/app"


def start_service(host: Host, name: str, text: str, instances: str = "") -> None:
    host.write(f"/root/{name}.service", text)
    host.sh(f"cd /root; faering fleet start --no-block {instances or repr(name + '.service')}")


def start_sleeper(host: Host, name: str, *fleet: str) -> None:
    host.write(f"/root/{name}.service", "[Service]\nExecStart=/bin/sleep 1000\n[X-Fleet]\n" + "".join(f"{line}\n" for line in fleet))
    host.ok("faering", "fleet", "start", "--no-block", f"/root/{name}.service")


def serve_registry(host: Host) -> None:
    host.write("/opt/registry.py", Path(__file__).with_name("registries.py").read_text())
    host.sh("systemd-run -q --unit registry python3 /opt/registry.py 5000 /tmp")
    wait_until("the registry listens", lambda: host.run("curl", "-s", "http://127.0.0.1:5000/v2/").returncode == 0)


def start_unlinted(host: Host, name: str, text: str) -> None:
    host.write(f"/root/{name}", text)
    host.ok("faering", "fleet", "start", "--no-block", "--no-lint", f"/root/{name}")


def fleet_api(host: Host, path: str) -> dict:
    return json.loads(host.ok("curl", "-sS", "--unix-socket", "/run/faering/fleet.sock", f"http://localhost/faering/v1/{path}"))


def write_unit(host: Host, name: str, service: str, fleet: str | None = None) -> str:
    """Writes a unit file, by default one for this host."""
    host.write(f"/root/{name}.service", f"[Service]\n{service}\n[X-Fleet]\n{f'MachineID={host.id}' if fleet is None else fleet}\n")
    return f"/root/{name}.service"


def unit_state(host: Host, name: str) -> dict:
    return next(iter(fleet_api(host, f"states/{name}.service").get("states", [])), {})


def runs(host: Host, name: str = "app") -> bool:
    found = unit_state(host, name)
    return found.get("active") == "active" and "progress" not in found


def publish_site(host: Host, name: str, port: int) -> None:
    start_service(host, name, f"[Service]\nExecStart=/usr/bin/python3 -m http.server --directory /usr/share {port}\n[X-Fleet]\nPublish={name}.test {port}\n")
