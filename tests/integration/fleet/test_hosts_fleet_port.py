"""fleet's port 49154 lies in the range from which Linux takes the ports of outgoing connections, so one of them may have it."""
import subprocess
from collections.abc import Iterator

import pytest
from hosts import Host, Hosts, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]

# It connects from fleet's port. When its input ends it resets the connection, which frees the port at once.
HOLDER = """import socket, struct, sys
with socket.create_server((sys.argv[1], 0)) as server, socket.create_connection(server.getsockname(), source_address=(sys.argv[1], 49154)) as held:
    held.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    print("ready", flush=True)
    sys.stdin.read()
"""
# It lets etcdctl connect, and then listens at the port from which that has come.
TAKER = """import socket, subprocess
with socket.create_server(("127.0.0.1", 0)) as server:
    with subprocess.Popen(["etcdctl", "--no-sync", "--endpoint", f"http://127.0.0.1:{server.getsockname()[1]}", "get", "/key"]):
        connection, caller = server.accept()
        with connection:
            assert connection.recv(3) == b"GET"
            server.close()
            socket.create_server(caller).close()
"""


@pytest.fixture(scope="module", name="host")
def host_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Host]:
    with Hosts(tmp_path_factory.mktemp("fleet-port"), 1) as hosts:
        hosts.power_on()
        yield hosts[0]


def test_a_connection_of_our_own_leaves_its_port_to_a_listener(host: Host) -> None:
    host.ok("python3", "-c", TAKER)


def test_fleet_listens_once_another_program_has_left_its_port(host: Host) -> None:
    host.ok("faering", "cluster", "init")
    host.ok("systemctl", "stop", "faering-fleet")
    with subprocess.Popen(host.command("python3", "-c", HOLDER, host.address), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout.readline() == "ready\n"
        host.ok("systemctl", "start", "faering-fleet")
        assert "a program or an outgoing connection has that port" in host.journal("faering-fleet")
    wait_until("fleet listens", lambda: "faering-fleet" in host.ok("ss", "-Hltnp", "sport = :49154"))
    wait_until("fleet says so", lambda: "other machines can reach this one at port 49154 now" in host.journal("faering-fleet"))
