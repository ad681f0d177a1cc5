"""`x-faering: {store: true}` on one host: what an application sees, and how long its keys last."""
import contextlib
import json
import time
from collections.abc import Iterator

import pytest
from application_keys import DIRECTORY, STORE, Keys
from applications import Application, prepare, service
from host_machines import HostMachines, host_machines
from hosts import needs_hosts, wait_until

pytestmark = needs_hosts
URL = "http://faering-store:2379"


@pytest.fixture(scope="module", name="one")
def one_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HostMachines]:
    with host_machines(tmp_path_factory.mktemp("keys"), 1) as machines:
        yield prepare(machines)


@contextlib.contextmanager
def deployed(one: HostMachines, name: str) -> Iterator[tuple[Application, Keys]]:
    with Application(one, name, {"main": service(**STORE)}) as app:
        app.deploy()
        yield app, Keys(one.hosts["m1"], f"{name}.main.1")


def test_an_application_has_locks_and_watches_and_sees_nothing_else(one: HostMachines) -> None:
    one.sh("m1", f"faering store set /plain foreign; faering store set {DIRECTORY}/shop2/plain foreign")
    with deployed(one, "shop") as (app, keys):
        assert app.sh("main", f"wget -qO- {URL}/v2/machines") == URL
        assert keys.ask("GET", "/?recursive=true") == {"action": "get", "node": {"dir": True}}
        assert keys.ask("GET", "/plain")["cause"] == "/plain"
        assert keys.ask("PUT", "/", "value=x")["errorCode"] == keys.ask("DELETE", "?recursive=true")["errorCode"] == 107
        watch = keys.send("GET", "/v2/keys/?wait=true&recursive=true")
        assert all(watch.headers[name] for name in ("X-Etcd-Index", "X-Etcd-Cluster-Id", "X-Raft-Term"))
        one.sh("m1", f"faering store set {DIRECTORY}/shop2/more foreign")
        node = keys.ask("PUT", "/db/leader", "value=a&ttl=600&prevExist=false")["node"]
        assert node["key"] == "/db/leader" and json.load(watch)["node"] == node
        past = f"?wait=true&recursive=true&waitIndex={node['modifiedIndex']}"
        assert f"{DIRECTORY}/shop/db/leader" in one.sh("m1", f"curl -s 'http://127.0.0.1:2379/v2/keys{DIRECTORY}/shop{past}'")
        assert keys.ask("GET", past)["node"] == node
        assert keys.ask("PUT", "/db/leader", "value=b&prevValue=b")["cause"] == "[b != a]"
        assert keys.ask("PUT", "/db/leader/below", "value=b")["cause"] == "/db/leader"
        assert keys.ask("PUT", "/db/sync", "value=s&prevIndex=0")["action"] == "set"
        assert [child["key"] for child in keys.ask("GET", "/db/?quorum=true")["node"]["nodes"]] == ["/db/leader", "/db/sync"]
        assert keys.ask("DELETE", "/db/leader?prevValue=a")["prevNode"]["key"] == "/db/leader"

        for target in ("/v2/keys/../shop2/plain", "/v2/keys/%2e%2e%2fshop2", "/v2/keys/%252e%252e/shop2", "/v2/keys2/plain", "/v2/keys/../../../plain",
                       "/v2/keys//db/../..?recursive=true", "/v2/keys/../members", "/v2/keys/a%00/%0d%0a", "/v2/keys/%zz", "/v2/keys?key=../shop2",
                       "/v2/members", "/v2/stats/leader", "/metrics", "/faering/v1/backup", "/faering/v1/application-keys/shop2"):
            for method in ("GET", "HEAD", "PUT", "POST", "DELETE", "PATCH"):
                answer = keys.send(method, target, "value=own", **{"X-Faering-Key": "/../shop2", "X-Faering-Client-Urls": "advertised"})
                text = f"{answer.headers}{answer.read().decode()}"
                assert answer.status < 500 and not any(word in text for word in ("foreign", "_faering", "Location", one.address("m1"))), (target, text)
        assert one.sh("m1", f"faering store get /plain; faering store get {DIRECTORY}/shop2/plain").split() == ["foreign"] * 2
        for target in (f"/v2/keys{DIRECTORY}/shop", "/faering/v1/application-keys/shop"):
            for method in ("GET", "POST"):
                assert '"errorCode":110' in one.sh("m1", f"setpriv --reuid 65534 curl -s -X {method} http://127.0.0.1:2379{target}")


def test_a_stream_works_with_access_control_and_a_reader_sees_nothing(one: HostMachines) -> None:
    with deployed(one, "private") as (_, keys), contextlib.ExitStack() as stack:
        one.sh("m1", """faering store user add root:secret; faering store role add guest; cd /root; faering cert create --read-only reader
            for path in _faering _coreos.com; do faering store role grant guest --path "/$path/*" --readwrite; done; faering store auth enable""")
        stack.callback(one.sh, "m1", "faering store -u root:secret auth disable")
        stream = keys.send("GET", "/v2/keys/lock?wait=true&stream=true")
        keys.ask("PUT", "/lock", "value=a&ttl=1")
        assert [json.loads(stream.readline())["action"] for _ in range(2)] == ["set", "expire"]
        one.sh("m1", f"faering store set {DIRECTORY}/private/lock b")
        watch = keys.send("GET", "/v2/keys/lock?wait=true")
        one.sh("m1", f"faering store rm --recursive {DIRECTORY}")
        assert "key" not in json.load(watch)["node"]
        for target in (f"/v2/keys{DIRECTORY}/private", "/faering/v1/application-keys/private"):
            url = f"https://{one.address('m1')}:2379{target}"
            assert "read-only" in one.sh("m1", f"cd /root/reader; curl -s --cacert ca.pem --cert cert.pem --key key.pem {url}")


def test_a_full_directory_or_a_flood_harms_nobody_else(one: HostMachines) -> None:
    with deployed(one, "greedy") as (_, greedy), deployed(one, "modest") as (_, modest), contextlib.ExitStack() as stack:
        assert greedy.send("PUT", "/v2/keys/large", "value=" + "x" * 70000).status == 413
        answers = [greedy.ask("PUT", f"/{number}", "value=" + "x" * 60000) for number in range(70)]
        assert [answer.get("errorCode") for answer in answers] == [None] * 69 + [111]
        assert len(greedy.ask("GET", "/")["node"]["nodes"]) == 69
        assert "node" in greedy.ask("PUT", "/0", "value=small") and "node" in greedy.ask("PUT", "/69", "value=" + "x" * 60000)
        for _ in range(900):
            stack.enter_context(greedy.connect()).sendall(b"PUT /v2/keys/0?value=small HTTP/1.1\r\nHost: x\r\n\r\n" * 200)
        assert "node" in modest.ask("PUT", "/0", "value=" + "x" * 60000)
        assert int(one.sh("m1", "faering status >&2; ls /proc/$(pidof faering-fleet)/fd | wc -l")) < 300
        stack.close()
        assert greedy.get("/0") == "small"


@pytest.mark.parametrize("name, network", [("inner", {"networks": ["inner"]}), ("bridged", {"network_mode": "bridge"}), ("alone", {"network_mode": "none"})])
def test_jobs_sidecars_and_one_offs_reach_the_keys_in_any_network(one: HostMachines, name: str, network: dict) -> None:
    job = {"image": "bb", "command": f"wget -qO- --post-data value=first {URL}/v2/keys", "x-faering": {"store": True, "once": True}, **network}
    services = {"job": job, "main": service(**STORE, **network), "side": service(network_mode="service:main"), "other": service()}
    with Application(one, name, services, networks={"inner": {"internal": True}}) as app:
        app.deploy()
        assert "first" in app.sh("side", f"wget -qO- {URL}/v2/keys")
        assert "first" in app.app("run", "main", "--", "wget", "-qO-", f"{URL}/v2/keys")
        with pytest.raises(ConnectionRefusedError):
            Keys(one.hosts["m1"], f"{name}.other.1").connect()


def test_fleet_probes_the_store_only_while_a_container_has_keys(one: HostMachines) -> None:
    def count_reads() -> int:
        return int(one.sh("m1", "curl -s http://127.0.0.1:2379/metrics | grep 'received_total{method=\"GET\"}'").split()[1])

    def is_quiet() -> bool:
        before = count_reads()
        time.sleep(3)  # a span in which three probes would be sent
        return count_reads() == before

    for name in ("early", "late"):
        with deployed(one, name) as (_, keys):
            assert "node" in keys.ask("PUT", "/key", "value=x") and not is_quiet()
        wait_until("fleet no longer probes", is_quiet)


def test_keys_outlast_restarts_a_removal_and_a_restore(one: HostMachines) -> None:
    host = one.hosts["m1"]
    with deployed(one, "lasting") as (app, keys):
        keys.ask("PUT", "/key", "value=kept")
        assert "127.0.0.12" in app.sh("main", "nslookup -type=a faering-store.")
        for command in ("restart faering-fleet", "reload faering-fleet", "restart faering-containers", "restart faering-store",
                        "kill --kill-who=main -s KILL faering-fleet faering-containers"):
            host.sh(f"systemctl {command}")
            wait_until(command, lambda: keys.get("/key") == "kept")
        assert f'"faering store rm --recursive {DIRECTORY}/lasting"' in app.app("remove", "--yes")
        app.deploy()
        assert Keys(host, "lasting.main.1").get("/key") == "kept"
        host.sh("echo correct horse >/root/phrase; faering backup --passphrase-file /root/phrase /root/saved")
        assert f"{DIRECTORY}/lasting, are deleted" in app.app("remove", "--volumes", "--yes")
        assert "lasting" not in host.sh(f"faering store ls {DIRECTORY}")
    new = host.hosts.add()
    new.power_on()
    new.path("/root/saved").write_bytes(host.path("/root/saved").read_bytes())
    new.sh("echo correct horse >/root/phrase; faering restore /root/saved --passphrase-file /root/phrase")
    assert new.sh(f"faering store get {DIRECTORY}/lasting/key") == "kept\n"
