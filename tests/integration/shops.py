"""An application whose database has the volume `rows`, with the copies and drills of that volume."""
import json
import subprocess
from pathlib import Path

from applications import QUICK_CHECK, Application, service
from copies import SHELF
from machines import FAERING, Machines

TRACES = f"docker ps -a; docker network ls; docker volume ls; ls -a {SHELF} /run/faering; cat /proc/net/dev; cut -d' ' -f2 /proc/mounts | grep ^/run"


def shop(three: Machines, name: str) -> Application:
    data = ["rows:/rows"]
    return Application(three, name, {
        "db": service(volumes=data, healthcheck=QUICK_CHECK, environment={"VERSION": "1"}),
        "migrate": {"image": "bb", "command": ["sh", "-c", "echo migrate >>/rows/log"], "volumes": data, "x-faering": {"once": True}},
        "web": service(healthcheck=QUICK_CHECK, environment={"VERSION": "1"}),
    }, volumes={"rows": {}})


def rows(app: Application) -> dict:
    listed = json.loads(app.machines.sh("m1", "faering volume list -o json"))
    return next(one for one in listed if one["name"] == f"{app.name}_rows")


def printed(folder: Path, file: dict, *options: str) -> subprocess.CompletedProcess:
    (folder / "compose.yaml").write_text(json.dumps(file))
    return subprocess.run([FAERING, "deploy", "--print", "--name", "shop", *options], cwd=folder, capture_output=True, text=True, check=False)


def drill(three: Machines, *arguments: str) -> subprocess.CompletedProcess:
    return three.run("m1", "faering", "volume", "drill", *arguments)


def is_clear(three: Machines, machine: str) -> bool:
    return "drill" not in three.sh(machine, TRACES)


def copy_to(app: Application, machine: str) -> str:
    """Returns the folder of the new copy."""
    app.machines.sh("m1", f"faering volume copy {app.name}_rows --to {machine}")
    return f"{SHELF}/{rows(app)['copy']['id']}"
