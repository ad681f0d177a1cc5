"""Asks and changes a cluster that `faering cluster` has made of hosts with systemd."""
import re

from hosts import Host, run, wait_until

CA = "/etc/faering/cluster/ca.pem"
WITH_PASSPHRASE = "cd /root; echo secret >pw; faering {} --passphrase-file pw {}"
PASSPHRASE = ("--passphrase-file", "/root/passphrase")
CLUSTER = "/etc/faering/cluster"


def roles(host: Host) -> list[str]:
    return sorted(re.findall(r" (leader|voter|copy|worker) +answers", host.run("faering", "cluster", "status").stdout))


def cluster_refusal(host: Host, *words: str) -> str:
    """What a command that must fail says."""
    done = host.run("faering", "cluster", *words)
    assert done.returncode == 1 and done.stdout == "", (words, done)
    return done.stderr


def is_fresh(host: Host) -> bool:
    """Nothing of a cluster is on the machine."""
    found = host.run("bash", "-c", "find /etc/faering /var/lib/faering/store -type f; systemctl is-active faering-{store,fleet,join}")
    return found.stdout.split() == ["inactive"] * 3


def invitation(host: Host, *options: str) -> list[str]:
    """The words after `faering cluster`."""
    return re.findall(r"faering cluster (join .*)", host.ok("faering", "cluster", "token", *options))[0].split()


def is_healthy(host: Host) -> bool:
    return host.run("faering", "cluster", "status").returncode == 0


def join(host: Host, voter: Host, *options: str) -> None:
    host.ok("faering", "cluster", *invitation(voter, *options))
    wait_until("it is listed", lambda: host.id[:8] in voter.run("fleetctl", "list-machines").stdout)


def ask_voter(host: Host, voter: Host, path: str, folder: str = CLUSTER, certificate: str = "machine", key: str = "machine-key") -> str:
    """The status of a GET at the voter's port, with one of the host's certificates."""
    return host.sh(f"curl -sS -o /dev/null -w '%{{http_code}}' --cacert {folder}/ca.pem --cert {folder}/{certificate}.pem "
                   f"--key {folder}/{key}.pem https://{voter.address}:49154/faering/v1/{path}")


def change_address(host: Host, address: str) -> None:
    """While it is off."""
    host.address = address
    run(*host.hosts.inside("ip", "netns", "exec", host.name, "sh", "-ec", f"""
        ip -4 addr flush dev host0; ip addr add {address}/24 dev host0; ip route add default via {address.rsplit(".", 1)[0]}.1"""))
