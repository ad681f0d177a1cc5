"""`faering cluster`: fresh machines with systemd become a cluster by one command each."""
import re
import select
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest
from host_clusters import cluster_refusal, is_fresh, roles
from hosts import Host, Hosts, import_image, needs_hosts, wait_until

pytestmark = [needs_hosts, pytest.mark.in_order]
STRANGER = "curl -sk --max-time 5 -o /dev/null -w '%{http_code}' "


# Has the certificate of a worker, and the authority's, which is public.
IMPOSTOR = """
import http.server, ssl
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        body = open("/root/worker/ca.pem", "rb").read()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def do_POST(self):
        print("told", flush=True)
server = http.server.HTTPServer(("", 2400), Handler)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("/root/worker/machine.pem", "/root/worker/machine-key.pem")
server.socket = context.wrap_socket(server.socket, server_side=True)
print("ready", flush=True)
server.serve_forever()
"""


def token_of(text: str) -> str:
    found = re.search(r"faering cluster join 10\.77\.0\.1\d (FJ1-\S+)\n", text)
    assert found, text
    return found.group(1)


def new_token(host: Host, *options: str) -> str:
    return token_of(host.ok("faering", "cluster", "token", *options))


def catch_up(host: Host) -> None:
    """Until its store has applied all that the cluster has decided."""
    wait_until(f"{host.name} has caught up", lambda: host.run("etcdctl", "--no-sync", "ls", "--quorum").returncode == 0)


def status_of(host: Host) -> str:
    """Once there is a leader, as the last one may just have left."""
    catch_up(host)
    return host.ok("faering", "cluster", "status")


def make_fresh(host: Host) -> None:
    if not is_fresh(host):
        host.ok("faering", "cluster", "leave")


@pytest.fixture(scope="module")
def hosts(tmp_path_factory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("cluster"), 3) as hosts:
        hosts.power_on()
        yield hosts


def test_three_machines_become_a_cluster_by_one_command_each(hosts):
    one, two, three = hosts
    said = one.ok("faering", "cluster", "init")
    assert re.match(r'Cluster "[0-9a-f]{8}" started on 10\.77\.0\.11\. To add a machine, run there within the next hour:\n', said)
    token = token_of(said)
    assert "h2 (10.77.0.12) belongs to cluster" in two.ok("faering", "cluster", "join", one.address, token)
    assert roles(one) == ["copy", "leader"]
    two.pull_plug()  # the first goes on without it
    one.ok("etcdctl", "set", "/alone", "yes")
    two.power_on()
    three.ok("faering", "cluster", "join", one.address, token)
    wait_until("all three vote", lambda: roles(one) == ["leader", "voter", "voter"])
    assert three.ok("etcdctl", "get", "--quorum", "/alone") == "yes\n"
    for host in hosts:
        assert host.failed_units() == ""
        assert host.ok("etcdctl", "cluster-health").endswith("cluster is healthy\n")
        wait_until("all machines are listed", lambda host=host: host.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
    two.write("/root/hello.service", "[Service]\nExecStart=/bin/sh -c 'echo hello; exec sleep 1000'\n")
    two.ok("fleetctl", "start", "/root/hello.service")
    wait_until("another machine reads its log", lambda: "hello" in three.run("fleetctl", "journal", "hello").stdout)


def test_machines_fetch_images_from_each_other(hosts):
    """There is no registry. A container reads the store's keys, but not those that start programs."""
    one, two, _ = hosts
    import_image(one)
    one.ok("docker", "tag", "bb", "localhost:5000/bb")
    wait_until("the store has the address", lambda: one.id in two.run("etcdctl", "ls", "/_faering/containers/images").stdout)
    two.ok("docker", "pull", "localhost:5000/bb")
    one.ok("etcdctl", "set", "/color", "blue")
    ask = ("docker", "run", "--rm", "localhost:5000/bb", "wget", "-q", "-O-")
    assert "blue" in two.ok(*ask, "http://172.17.0.1:2379/v2/keys/color?quorum=true")
    assert "401" in two.run(*ask, "http://172.17.0.1:4001/v2/keys/_coreos.com/fleet/job").stderr


def test_strangers_are_refused_at_each_port(hosts):
    """A client without a certificate, on another machine."""
    one, two, _ = hosts
    for port in (2374, 2379, 2380, 49154):
        asked = two.run("sh", "-c", f"{STRANGER} https://{one.address}:{port}/version")
        assert asked.returncode != 0 and asked.stdout == "000", port
        assert two.sh(f"{STRANGER} http://{one.address}:{port}/version") == "400"
    for path, status in (("v1/authority", "200"), ("v1/join", "405"), ("", "404"), ("v2/keys", "404")):
        assert two.sh(f"{STRANGER} https://{one.address}:2378/{path}") == status
    # The unit runs as a user of its own, who cannot read the keys themselves.
    pid = one.show("faering-join.service", "MainPID")["MainPID"]
    assert one.sh(f"stat -c %U /proc/{pid}") != "root\n"


def test_client_certificate_opens_the_store_and_not_the_port_of_members(hosts):
    one, two, _ = hosts
    one.sh("cd /root; faering cluster client-cert laptop")
    flags = "--cacert laptop/ca.pem --cert laptop/cert.pem --key laptop/key.pem"
    assert '"health":"true"' in one.sh(f"cd /root; curl -sf {flags} https://{two.address}:2379/health")
    refused_by = one.run("sh", "-c", f"cd /root; curl -sf {flags} https://{two.address}:2380/members")
    assert refused_by.returncode != 0 and refused_by.stdout == ""
    wait_until("the member has logged it", lambda: "only voter.faering is allowed" in two.journal("faering-store"))


@pytest.mark.variant
def test_stores_that_are_upgraded_at_the_same_time_restart_in_turn(hosts):
    """As packages do it: one machine begins while the two others work."""
    with ThreadPoolExecutor() as pool:
        for done in [pool.submit(host.ok, "faering", "cluster", "restart") for host in hosts]:
            done.result()
    times = ("InactiveEnterTimestampMonotonic", "ActiveEnterTimestampMonotonic")
    pauses = sorted([int(host.show("faering-store.service", *times)[name]) for name in times] for host in hosts)
    assert all(0 < ended < started for ended, started in pauses)
    assert all(started < ended for (_, started), (ended, _) in zip(pauses, pauses[1:], strict=False)), pauses


@pytest.mark.variant
def test_machine_that_leaves_can_join_again(hosts):
    one, _, three = hosts
    assert "does not belong to cluster" in three.ok("faering", "cluster", "leave")
    assert is_fresh(three)
    assert status_of(one).count("answers") == 2
    three.ok("faering", "cluster", "join", one.address, new_token(one))
    assert status_of(one).count("answers") == 3


@pytest.mark.variant
def test_join_says_why_not_and_leaves_nothing_behind(hosts):
    one, two, three = hosts
    token = new_token(one)
    assert "belongs to a cluster already" in cluster_refusal(three, "join", one.address, token)
    three.ok("faering", "cluster", "leave")
    assert "typing mistake" in cluster_refusal(three, "join", one.address, token[:-1] + ("0" if token[-1] != "0" else "1"))
    assert "copy all of it" in cluster_refusal(three, "join", one.address, token[:-1])
    assert "another machine of the cluster is called h2" in cluster_refusal(three, "join", "--name", "H2", one.address, token)
    assert "10.77.0.12 belongs to the cluster already, as h2" in cluster_refusal(three, "join", "--address", two.address, one.address, token)
    assert "does not answer at port 2378" in cluster_refusal(three, "join", "10.77.0.99", token)
    three.write("/etc/machine-id", two.id)
    assert "the machine at 10.77.0.12 has the same /etc/machine-id" in cluster_refusal(three, "join", one.address, token)
    three.write("/etc/machine-id", three.id)
    one.ok("etcdctl", "set", "/_faering/workers/off", f"{three.id} {'0' * 64} 10.77.0.50")  # the original of a copy is switched off
    assert 'run "faering machine remove off" on a voter' in cluster_refusal(three, "join", one.address, token)
    one.ok("faering", "cluster", "remove", "off")
    one.ok("etcdctl", "set", "/_faering/renewal/trust", "x")
    assert "certificates are being replaced" in cluster_refusal(three, "join", one.address, token)
    one.ok("etcdctl", "rm", "--recursive", "/_faering/renewal")
    new_token(one, "--rotate")
    assert "has expired or was revoked" in cluster_refusal(three, "join", one.address, token)
    assert is_fresh(three)
    assert status_of(one).count("\n") == 4


@pytest.mark.variant
def test_token_of_another_cluster_is_not_sent(hosts):
    one, _, three = hosts
    make_fresh(three)
    three.ok("faering", "cluster", "init")
    other = three.ok("faering", "cluster", "token", "--ttl", "90m")
    assert "within the next 90 minutes" in other
    assert "is the last machine" in cluster_refusal(three, "leave")
    three.ok("faering", "cluster", "leave", "--end-cluster")
    foreign = re.search(r"(FJ1-\S+)", other).group(1)
    assert "does not belong to the token's cluster" in cluster_refusal(three, "join", one.address, foreign)
    assert is_fresh(three)


@pytest.mark.variant
def test_join_whose_daemons_do_not_start_is_taken_back_and_can_be_repeated(hosts):
    one, _, three = hosts
    make_fresh(three)
    token = new_token(one)
    listens = "import socket, sys; s = socket.create_server(('127.0.0.1', 4001)); print(flush=True); sys.stdin.read()"
    with subprocess.Popen(three.command("python3", "-c", listens), stdin=subprocess.PIPE, stdout=subprocess.PIPE) as other:
        other.stdout.readline()
        said = cluster_refusal(three, "join", one.address, token)
        assert "faering-store.service does not start" in said and "127.0.0.1:4001: another program listens" in said
        assert is_fresh(three)
        assert "h3" not in status_of(one)
    three.ok("faering", "cluster", "join", one.address, token)
    assert status_of(one).count("answers") == 3


def test_removed_machine_makes_room_for_a_new_one(hosts):
    one, two, three = hosts
    if is_fresh(three):
        three.ok("faering", "cluster", "join", one.address, new_token(one))
    authority = one.read("/etc/faering/cluster/ca.pem")
    wait_until("all three vote", lambda: roles(one) == ["leader", "voter", "voter"])
    three.pull_plug()
    assert "h3" in one.run("faering", "cluster", "status").stdout
    one.ok("faering", "cluster", "remove", "h3")
    assert one.read("/etc/faering/cluster/ca.pem") == two.read("/etc/faering/cluster/ca.pem") != authority
    assert status_of(one).count("answers") == 2
    three.power_on()
    flags = "--cacert machine.pem --cert machine.pem --key machine-key.pem"
    assert three.run("sh", "-c", f"cd /etc/faering/cluster; curl -skf {flags} https://{one.address}:2379/health").returncode != 0
    three.ok("faering", "cluster", "leave", "--force")
    three.ok("faering", "cluster", "join", two.address, new_token(one))
    assert status_of(one).count("answers") == 3


@pytest.mark.variant
def test_member_that_was_removed_while_it_runs_ends_and_says_why(hosts):
    one, _, three = hosts
    if is_fresh(three):
        three.ok("faering", "cluster", "join", one.address, new_token(one))
    one.ok("faering", "cluster", "remove", "h3")
    wait_until("its store has ended for good", lambda: three.show("faering-store", "ActiveState") == {"ActiveState": "inactive"})
    assert 'faering cluster leave --force' in three.journal("faering-store")
    three.ok("faering", "cluster", "leave", "--force")
    assert is_fresh(three)


@pytest.mark.variant
def test_worker_runs_units_and_writes_only_its_own_state(hosts):
    one, two, three = hosts
    make_fresh(three)
    token = new_token(one, "--worker")
    assert "now, as a worker." in three.ok("faering", "cluster", "join", one.address, token)
    assert not three.path("/etc/faering/cluster/ca-key.pem").exists()
    assert not three.is_active("faering-join.service")
    assert re.search(r"h3 +10.77.0.13 +worker +answers", status_of(one))
    assert three.ok("faering", "cluster", "status").count("answers") == 3
    wait_until("fleet has it", lambda: three.run("fleetctl", "list-machines", "--no-legend").stdout.count("\n") == 3)
    one.write("/root/there.service", f"[Service]\nExecStart=/bin/sh -c 'echo hello; exec sleep 1000'\n[X-Fleet]\nMachineID={three.id}\n")
    one.ok("fleetctl", "start", "/root/there.service")
    wait_until("another machine reads its log", lambda: "hello" in two.run("fleetctl", "journal", "there").stdout)
    three.ok("etcdctl", "set", "/announced", "here")
    assert one.ok("etcdctl", "get", "--quorum", "/announced") == "here\n"
    denied = three.run("fleetctl", "destroy", "there")
    assert denied.returncode != 0 and "h3 is a worker" in denied.stderr
    cordon = three.run("faering", "machine", "cordon", "h1").stderr
    assert "h3 is a worker: run this on one" in cordon and "authentication" not in cordon
    assert "run this on a voter" in cluster_refusal(three, "token")
    # Removed, it reaches nothing, and what it watches ends; and it can come back.
    keys = "http://127.0.0.1:2379/v2/keys/_faering/probe"
    with subprocess.Popen(three.command("curl", "-sN", "--max-time", "30", f"{keys}?wait=true&stream=true"), stdout=subprocess.PIPE, text=True) as watch:
        wait_until("it watches", lambda: one.ok("etcdctl", "set", "/_faering/probe", "before") and select.select([watch.stdout], [], [], 0.2)[0])
        one.ok("faering", "cluster", "remove", "h3")
        one.ok("etcdctl", "set", "/_faering/probe", "after")
        heard = watch.communicate()[0]
    assert "before" in heard and "after" not in heard
    shown = "--cacert ca.pem --cert machine.pem --key machine-key.pem"
    logs = f"cd /etc/faering/cluster; curl -s {shown} https://{one.address}:49154/fleet/v1/state"
    assert "does not belong to the cluster any more" in three.sh(logs)
    catch_up(two)  # the worker may ask either
    said = three.run("etcdctl", "--no-sync", "get", "/announced")
    assert said.returncode != 0 and "does not belong to this cluster any more" in said.stderr
    three.sh("cp -r /etc/faering/cluster /root/removed")
    three.ok("faering", "cluster", "leave", "--force")
    wait_until("fleet has forgotten it", lambda: one.ok("fleetctl", "list-machines", "--no-legend").count("\n") == 2)
    three.ok("faering", "cluster", "join", two.address, new_token(two, "--worker"))
    for route in ("2374/v2/", "2379/v2/keys", "49154/fleet/v1/state"):  # its name is listed again, its old key is not
        assert "any more" in three.sh(f"cd /root/removed; curl -s {shown} https://{two.address}:{route}")
        three.sh(f"cd /etc/faering/cluster; curl -sf {shown} https://{two.address}:{route}")
    three.ok("faering", "cluster", "leave")
    assert is_fresh(three) and "h3" not in status_of(one)


@pytest.mark.variant
def test_worker_cannot_pose_as_a_voter_to_newcomers(hosts):
    one, _, three = hosts
    make_fresh(three)
    three.ok("faering", "cluster", "join", one.address, new_token(one, "--worker"))
    three.sh("cp -r /etc/faering/cluster /root/worker")
    three.ok("faering", "cluster", "leave")
    three.write("/root/impostor.py", IMPOSTOR)
    three.ok("systemd-run", "--unit=impostor", "python3", "-u", "/root/impostor.py")
    wait_until("it listens", lambda: "ready" in three.journal("impostor"))
    said = cluster_refusal(three, "join", f"{three.address}:2400", new_token(one))  # the certificate is for this address
    assert "voter.faering" in said and "told" not in three.journal("impostor")
    three.ok("systemctl", "stop", "impostor")


@pytest.mark.variant
def test_renewal_survives_a_look_between_key_and_certificate(hosts):
    """The leader writes the sealed key first; only the certificate that follows opens it."""
    one, _, _ = hosts
    one.sh("""cd /etc/faering/cluster
              etcdctl set /_faering/renewal/trust <ca.pem
              echo key | openssl cms -encrypt -aes256 -outform PEM ca.pem | etcdctl set /_faering/renewal/keys/h1""")
    with subprocess.Popen(one.command("faering", "cluster", "renew", "--follow")) as follower:
        try:
            wait_until("it has looked", lambda: follower.poll() is not None or one.run("etcdctl", "get", "/_faering/renewal/machines/h1").returncode == 0)
        finally:
            one.ok("etcdctl", "rm", "--recursive", "/_faering/renewal")
        assert follower.wait(timeout=20) == 0


@pytest.mark.variant
def test_renewal_ends_earlier_certificates_while_all_goes_on(hosts):
    one, two, three = hosts
    make_fresh(three)
    three.ok("faering", "cluster", "join", one.address, new_token(one, "--worker"))
    earlier = new_token(one)
    one.sh("cd /root; rm -rf lost; faering cluster client-cert lost; cp -r /etc/faering/cluster stolen")
    flags = {"lost": "--cacert /etc/faering/cluster/ca.pem --cert lost/cert.pem --key lost/key.pem",
             "stolen": "--cacert /etc/faering/cluster/ca.pem --cert stolen/machine.pem --key stolen/machine-key.pem"}
    health = f"cd /root; curl -sf --max-time 5 {{}} https://{two.address}:2379/health"
    assert all("true" in one.sh(health.format(flag)) for flag in flags.values())
    authority = one.read("/etc/faering/cluster/ca.pem")
    one.write("/etc/faering/cluster/ca.pem", authority * 2)  # two, as a renewal that has failed leaves them
    assert "has not finished" in cluster_refusal(one, "token") and "has not finished" in cluster_refusal(one, "client-cert", "laptop")
    assert "All machines that run have new certificates" in one.ok("faering", "cluster", "renew")
    for host in hosts:
        assert host.read("/etc/faering/cluster/ca.pem") != authority
        assert host.read("/etc/faering/cluster/ca.pem").count("BEGIN") == 1
        assert host.ok("faering", "cluster", "status").count("answers") == 3
        assert host.ok("etcdctl", "cluster-health").endswith("cluster is healthy\n")
    assert one.read("/etc/faering/cluster/ca-key.pem") == two.read("/etc/faering/cluster/ca-key.pem") != ""
    assert all(one.run("sh", "-c", health.format(flag)).returncode != 0 for flag in flags.values())
    assert "renew" not in one.ok("fleetctl", "list-unit-files")
    three.ok("faering", "cluster", "leave")
    assert "does not belong to the token's cluster" in cluster_refusal(three, "join", one.address, earlier)
    three.ok("faering", "cluster", "join", two.address, new_token(two))


def test_cluster_goes_on_from_one_machine_when_the_others_are_lost(hosts):
    one, two, three = hosts
    make_fresh(three)
    three.ok("faering", "cluster", "join", one.address, new_token(one))
    wait_until("all three vote", lambda: roles(one) == ["leader", "voter", "voter"])
    one.ok("etcdctl", "set", "/kept", "yes")
    assert "has a majority and works" in cluster_refusal(one, "recover", "--others-are-lost")
    two.pull_plug()
    three.pull_plug()
    explained = one.run("faering", "cluster", "recover")
    assert explained.returncode == 1 and "there are two clusters" in explained.stdout
    assert "continues with h1 alone" in one.ok("faering", "cluster", "recover", "--others-are-lost")
    assert one.ok("etcdctl", "get", "/kept") == "yes\n" and roles(one) == ["leader"]
    assert "FORCE" not in one.read("/etc/faering/store.env")
    one.reboot()
    wait_until("it leads again", lambda: roles(one) == ["leader"])
    three.power_on()
    three.ok("faering", "cluster", "leave", "--force")
    three.ok("faering", "cluster", "join", one.address, new_token(one))
    assert roles(one) == ["copy", "leader"] and three.ok("etcdctl", "get", "/kept") == "yes\n"
