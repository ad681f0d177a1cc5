"""What the entrance is compared with and through, inside a local machine: Debian's Caddy, HAProxy 3.0, and a line with latency."""
import functools
import subprocess
import sys
from pathlib import Path

from fleets import wait_for
from machines import RUN_SECONDS, Machines
from stock import STOCK
from stores import ROOT

RELAY_TEXT = Path(__file__).with_name("latency_relay.py").read_text(encoding="utf-8")


def start_listener(machines: Machines, machine: str, port: int, command: str) -> str:
    """Returns the process ID. The process ends with the machine."""
    pid = machines.sh(machine, f"cd /root; setsid {command} >{port}.log 2>&1 </dev/null & echo $!").strip()
    wait_for(f"{command} listens", lambda: machines.sh(machine, f"ss -Hltn 'sport = :{port}'"))
    return pid


def start_caddy(machines: Machines, machine: str, port: int, host: str, service: str) -> str:
    """Caddy serves `host` by HTTPS on `port`, with its defaults, and passes all to ADDRESS:PORT of `service`. Returns its process ID."""
    machines.write(machine, "/root/Caddyfile", f"""{{
        admin off
        auto_https disable_redirects
        default_sni {host}
    }}
    https://{host}:{port} {{
        tls /root/caddy.pem /root/caddy.key
        reverse_proxy {service}
    }}""")
    machines.sh(machine, "cd /root; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout caddy.key -out caddy.pem "
                         f"-subj /CN={host} -addext subjectAltName=DNS:{host}")
    return start_listener(machines, machine, port, "caddy run --config /root/Caddyfile")


def start_relay(machines: Machines, machine: str, port: int, target: tuple[str, int], round_trip_msec: int) -> str:
    machines.write(machine, "/root/latency_relay.py", RELAY_TEXT)
    return start_listener(machines, machine, port, f"python3 latency_relay.py {port} {target[0]} {target[1]} {round_trip_msec}")


@functools.cache
def newer_haproxy() -> Path:
    folder = STOCK.with_name(f"{STOCK.name}-haproxy")
    subprocess.run([sys.executable, ROOT / "tools/stock-programs", "--haproxy", folder], check=True)
    return folder


def install_newer_haproxy(machines: Machines, machine: str) -> None:
    """Debian 13's HAProxy takes the place of this computer's. Call it before anything is published."""
    with subprocess.Popen(["tar", "-C", newer_haproxy(), "-c", "."], stdout=subprocess.PIPE) as packing:
        subprocess.run(machines.command("exec", machine, "--", "sh", "-ec", "mkdir -p /opt/haproxy; tar -C /opt/haproxy -x; "
                                        "ln -sf /opt/haproxy/haproxy /usr/sbin/haproxy"), stdin=packing.stdout, check=True, timeout=RUN_SECONDS)
    assert "version 3.0." in machines.sh(machine, "haproxy -v")
