"""A host outside the cluster, whose ordinary user `keyholder` reaches the cluster by ssh and with a client certificate."""
import json
import subprocess

from hosts import Host, wait_until
from setups import append, start_sshd

HOME = "/home/keyholder"


def prepare_ssh(machines: list[Host], laptop: Host) -> None:
    """root and keyholder of the laptop may log in as root and as core, and know all machines: the second only by its name."""
    laptop.sh(f"useradd -m keyholder; mkdir -p -m 700 /root/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519; chmod 755 {HOME}")
    known = ""
    for host in machines:
        start_sshd(host)
        append(host, "/etc/ssh/keys", laptop.read("/root/.ssh/id_ed25519.pub"))
        known += f"{'m2' if host.number == 2 else host.address} {host.read('/etc/ssh/host_key.pub')}"
    laptop.write("/root/.ssh/known_hosts", known)
    laptop.sh(f"cp -r /root/.ssh {HOME}; chown -R keyholder {HOME}")


def as_keyholder(*command: str) -> list[str]:
    return ["setpriv", "--reuid=keyholder", "--regid=keyholder", "--clear-groups", "env", f"--chdir={HOME}", f"HOME={HOME}", *command]


def keyholder(laptop: Host, *words: str, code: int = 0) -> str:
    """All that `faering` prints."""
    done = laptop.run(*as_keyholder("faering", *words), stdin=subprocess.DEVNULL)
    assert done.returncode == code, (words, done.stdout, done.stderr)
    return done.stdout + done.stderr


def curl(folder: str, host: Host, target: str, *more: str) -> list[str]:
    return ["curl", "-sN", "--cacert", f"{folder}/ca.pem", "--cert", f"{folder}/cert.pem", "--key", f"{folder}/key.pem", *more,
            f"https://{host.address}:{target}"]


def http_status(laptop: Host, folder: str, host: Host, target: str, *more: str) -> int:
    """Of HTTP; 0 if the connection is refused."""
    return int(laptop.run(*curl(folder, host, target, "-o", "/dev/null", "-w", "%{http_code}", *more)).stdout)


def open_ports(laptop: Host, folder: str, host: Host) -> list[int]:
    return [port for port in (2374, 2379, 49154) if http_status(laptop, folder, host, f"{port}/metrics") == 200]


def certificate_states(laptop: Host) -> dict[str, str]:
    return {one["name"]: one["state"] for one in json.loads(keyholder(laptop, "cert", "list", "-o", "json"))["certificates"]}


def wait_healthy(laptop: Host) -> None:
    wait_until("all is well", lambda: laptop.run(*as_keyholder("faering", "cluster", "status")).returncode == 0)
