"""Adds a secret as a sealed file, and finds where the machines keep it and its keys."""
import base64
import json

from hosts import Host, wait_until

SECRET = "correct-horse-battery-staple"
FILES = "/run/faering/files"
KEYS = "/var/lib/faering/fleet/files-keys"
ETCDCTL = "etcdctl --endpoints unix:///run/faering/store/client.sock"
RECORD = "/_faering/files/shared/keys"


def forms_of(secret: str) -> list[str]:
    """As it is, and its middle in base64 at each of the three offsets."""
    return [secret, *(base64.b64encode(b"x" * shift + secret.encode()).decode()[4:-4] for shift in range(3))]


def grep_for(secret: str, *places: str) -> str:
    """A command that lists the files with any form of the secret. The store renames files meanwhile."""
    return "grep -rlasF " + " ".join(f"-e {form}" for form in forms_of(secret)) + " " + " ".join(places) + " || true"


def add_secret(host: Host, name: str, text: str = SECRET) -> str:
    host.write("/run/password", text)
    return host.ok("faering", "files", "add", name, "/run/password").strip()


def wait_for_files(host: Host, name: str) -> None:
    wait_until(f"{name} runs on {host.name}", lambda: host.is_active(f"{name}.service"))
    assert host.ok("cat", f"{FILES}/{name}.service/password") == SECRET


def allowed_machines(host: Host) -> set[str]:
    return {key.rsplit("/", 1)[1] for key in host.run(*ETCDCTL.split(), "ls", "/_coreos.com/fleet/secrets").stdout.split()}


def key_of(host: Host) -> str:
    [key] = json.loads(host.sh(f"{ETCDCTL} get {RECORD}"))["keys"]
    return key
