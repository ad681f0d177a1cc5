"""What the services of an application see of each other over time: host names, senders' addresses, shared names, and a real Sentinel.

test_compose_probe.py compares single moments with Compose.
"""
import json
import os
import re
import shutil
import subprocess

import pytest
from applications import CHECK, Application, edition, prepare, service
from fleets import wait_for
from machines import Machines
from probes import pack
from released_build import older_programs, upgrade_programs

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]

# It notes the first request of each container that calls, with the sender's address.
WITNESS = "touch /tmp/well; httpd -f -vv -h /bin 2>>/tmp/calls &"
CALL_AT_ONCE = "touch /tmp/well; wget -qO /dev/null http://witness/true; httpd -h /bin"


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory):
    with Machines(tmp_path_factory.mktemp("peers")) as machines:
        yield prepare(machines)


def on(machine, **keys):
    return {"x-faering": {"machines": machine, **keys}}


def addresses(app, asker, name):
    return sorted(re.findall(r"^Address: ([\d.]+)$", app.sh(asker, f"nslookup -type=a {name} || true"), re.M))


def senders(app):
    """Of the requests since the last time."""
    return re.findall(r"([\d.]+)\]?:\d+: url:", app.sh("witness", "cat /tmp/calls; : >/tmp/calls"))


def move(app, volume):
    target = next(name for name in app.machines.names if name != app.home("queue"))
    app.machines.sh("m1", f"faering volume move {volume} {target} --yes")
    return target


@pytest.mark.variant
def test_a_host_name_outlasts_a_change_a_move_and_a_removal(three):
    services = {"queue": service(volumes=["mail:/mail"]), "worker": service(scale=2), "named": service(hostname="own"), "bare": service(network_mode="host")}
    with Application(three, "post", services, volumes={"mail": {}}) as app:
        app.deploy()
        name = app.sh("queue", "hostname")
        assert len({name, app.sh("worker", "hostname"), app.sh("worker", "hostname", 2)}) == 3
        assert (app.sh("named", "hostname"), app.sh("bare", "hostname")) == ("own", app.home("bare"))
        address = addresses(app, "worker", name)
        services["queue"].update(environment={"CHANGED": "1"})
        app.deploy("--copy-every", "1h")
        target = move(app, "post_mail")
        assert app.sh("queue", "hostname") == name and addresses(app, "worker", name) == address
        app.sh("worker", f"ping -c 1 {name}")
        assert three.sh(target, f"docker inspect -f '{{{{.Name}}}}' {name}; docker ps --filter id={name} --format '{{{{.Names}}}}'").split() == [
            "/post.queue.1", "post.queue.1"]
        app.app("remove", "--yes")
        app.deploy()
        assert app.sh("queue", "hostname") == name


@pytest.mark.variant
def test_each_instance_of_a_global_service_has_a_host_name_of_its_own(three):
    with Application(three, "each", {"agent": service(deploy={"mode": "global"}), "boss": service()}) as app:
        def look(script):
            return [app.app("exec", "agent", "--machine", name, "--", "sh", "-c", script).strip() for name in three.names]

        app.deploy()
        names = look("hostname")
        assert [addresses(app, "boss", name) for name in names] == [[address] for address in look("hostname -i")]
        assert len(set(names)) == 3 and addresses(app, "boss", "tasks.agent") == sorted(look("hostname -i"))
        app.deploy("--recreate")
        assert look("hostname") == names


@pytest.mark.variant
def test_one_instance_connects_from_its_name_also_while_it_is_replaced(three):
    web = service(CALL_AT_ONCE, healthcheck=CHECK, depends_on={"witness": {"condition": "service_healthy"}}, **on(["m2", "m3"], publish="80=calls.test"))
    with Application(three, "calls", {"witness": service(WITNESS, healthcheck=CHECK, **on("m1")), "web": web}) as app:
        app.deploy()
        named = addresses(app, "witness", "web")
        assert senders(app) == named
        web["environment"] = {"CHANGED": "1"}
        assert "additional instance" in app.deploy()
        assert senders(app) == named * 2
        app.app("scale", "web=2")
        own = addresses(app, "witness", "tasks.web")
        assert len(own) == 2 and addresses(app, "witness", "web") == named and set(senders(app)) < set(own)
        app.sh("web", "wget -qO /dev/null http://witness/true")
        assert set(senders(app)) < set(own)
        app.app("scale", "web=1")
        wait_for("it has its name's address again", lambda: app.sh("web", "wget -qO /dev/null http://witness/true") == "" and senders(app) == named)


@pytest.mark.variant
def test_the_additional_instance_prefers_a_machine_with_the_layers(three):
    def holders():
        return {name for name in three.names if "layers." in three.sh(name, "docker images --format '{{.Tag}}'")}

    def announced():
        answer = three.sh("m1", "curl -s --unix-socket /run/faering/fleet.sock http://fleet/faering/v1/image-holders")
        records = [json.loads(record["value"]) for record in json.loads(answer)["records"]]
        return sum(":layers." in tag and entry.get("has", False) for record in records for tag, entry in record["images"].items())

    web = service("touch /tmp/well; httpd -h /bin", healthcheck=CHECK, build=".", **{"x-faering": {"publish": "80=layers.test"}})
    del web["image"]
    with edition(Application(three, "layers", {"web": web}), "first") as app:
        three.sh("m1", "faering machine cordon m2 m3")
        try:
            app.deploy()
        finally:
            three.sh("m1", "faering machine uncordon m2 m3")
        (second,) = holders() - {"m1"}
        wait_for("both say that they have the image", lambda: announced() == 2)
        with Application(three, "ballast", {"idle": service(scale=2, **on(second))}) as ballast:
            ballast.deploy()
            assert "additional instance" in edition(app, "second").deploy()
            assert holders() == {"m1", second}


@pytest.mark.parametrize("bound", [{}, {"mac_address": "02:42:ac:11:00:42"}], ids=["cluster", "bridges"])
def test_a_name_leads_to_the_own_application(three, bound):
    def project(name, db_networks):
        page = f"echo {name} >/tmp/index.html; httpd -h /tmp; touch /tmp/well"
        services = {"db": service(page, networks=db_networks, healthcheck=CHECK), "web": service(networks=["all", "default"])}
        if bound:
            services["bound"] = service(**bound)
        return Application(three, name, services, networks={"all": {"external": True, "name": f"all{len(bound)}"}})

    def answers(app, host="db"):
        return set(app.sh("web", f"for i in $(seq 20); do wget -qO- http://{host}/ 2>/dev/null || echo none; done").split())

    with project("shop", ["all"]) as shop, project("wiki", ["all"]) as wiki, project("blog", ["default"]) as blog:
        assert "shares names" not in shop.deploy()
        (resolved_once,) = addresses(shop, "web", "db")
        assert f"warning: wiki shares names with shop in the network all{len(bound)}: db, web." in wiki.deploy()
        assert "warning: blog shares names with" in blog.deploy()
        assert [answers(app) for app in (shop, wiki, blog)] == [{"shop"}, {"wiki"}, {"blog"}] and answers(shop, resolved_once) == {"shop"}
        shop.app("stop", "db")
        assert answers(shop) == {"none"} and answers(wiki) == {"wiki"}


@pytest.mark.variant
def test_sentinel_fails_over_and_back(three, tmp_path):
    server = shutil.which("redis-server")
    with pack(tmp_path / "redis.tar", server, shutil.which("redis-cli")).open("rb") as archive:
        subprocess.run(three.command("exec", "m1", "--", "docker", "import", "-", "redis"), stdin=archive, capture_output=True, check=True)
    settings = ["sentinel resolve-hostnames yes", "sentinel monitor shop first 6379 2", "sentinel down-after-milliseconds shop 3000",
                "sentinel failover-timeout shop 10000", "protected-mode no"]
    watch = f"printf '%s\\n' {' '.join(map(repr, settings))} >/sentinel.conf; exec {server} /sentinel.conf --sentinel"
    services = {"first": {"image": "redis", "command": f"{server} --protected-mode no --repl-diskless-sync-delay 0", **on("m1")},
                "second": {"image": "redis", "command": f"{server} --protected-mode no --repl-diskless-sync-delay 0 --replicaof first 6379", **on("m2")},
                "sentinel": {"image": "redis", "command": ["sh", "-c", watch], "scale": 3, "depends_on": ["first", "second"]}, "client": service()}
    with Application(three, "keys", services) as app:
        def redis(host, command):
            return app.sh("sentinel", f"redis-cli -h {host} {command} || true")

        def wait_for_roles(master, replica):
            def settled():
                seen = [app.sh("sentinel", "redis-cli -p 26379 info sentinel", number) for number in (1, 2, 3)]
                replicas = redis("127.0.0.1", "-p 26379 sentinel replicas shop").split("\n")
                return (all(f"status=ok,address={places[master]}:6379,slaves=1,sentinels=3" in text for text in seen) and
                        {places[replica], "slave", "ok"} <= set(replicas) and "master_link_status:up" in redis(replica, "info replication"))
            wait_for(f"{master} is the master, and {replica} its only replica", settled, seconds=120)

        app.deploy()
        places = {name: addresses(app, "client", name)[0] for name in ("first", "second")}
        wait_for_roles("first", "second")
        for old, new in (("first", "second"), ("second", "first")):
            assert redis(old, f"set {old} kept") == "OK"
            wait_for("the replica has it", lambda old=old, new=new: redis(new, f"get {old}") == "kept")
            app.app("stop", old)
            wait_for("the replica takes writes", lambda new=new: redis(new, "set taken over") == "OK", seconds=120)
            app.app("start", old)
            wait_for_roles(new, old)
        assert redis("second", "mget first second").split() == ["kept", "kept"]


@pytest.mark.full
def test_an_instance_of_the_last_release_keeps_its_name_and_its_ways(tmp_path):
    with Machines(tmp_path, 3, programs=older_programs(tmp_path)) as machines:
        services = {"witness": service(WITNESS, **on("m1")), "queue": service(volumes=["mail:/mail"], **on(["m2", "m3"])),
                    "resting": service(volumes=["old:/old"], **on(["m1", "m2"])), "web": service(deploy={"endpoint_mode": "dnsrr"})}
        app = Application(prepare(machines), "old", services, volumes={"mail": {}, "old": {}})
        app.deploy("--copy-every", "1h")
        names = {name: app.sh(name, "hostname") for name in ("queue", "resting", "web")}
        app.app("stop", "resting")
        starts = app.starts()

        upgrade_programs(machines)
        wait_for("peers resolve the name", lambda: addresses(app, "witness", names["queue"]))
        app.sh("queue", "wget -qO /dev/null http://witness/true")
        assert senders(app) == [app.sh("queue", "hostname -i")] and app.starts() == starts
        resting = "m1" if app.home("resting") == "m2" else "m2"
        machines.sh("m1", f"faering volume move old_old {resting} --yes")
        output = app.deploy()
        assert "4 services, unchanged" in output and "web keeps the addresses that an earlier release has given it" in output, output
        machines.sh(app.home("web"), "docker rm -f old.web.1")
        wait_for("fleet knows that it has ended", lambda: app.states()["web.1"], lambda state: state == "failed")
        app.deploy()
        assert {name: app.sh(name, "hostname") for name in names} == names and app.home("resting") == resting
        if resting != "m1":  # m2 may be the machine that is lost below
            machines.sh("m1", "faering volume move old_old m1 --yes")

        machines.sh("m1", "faering volume copy old_mail")
        lost = app.home("queue")
        machines.pull_plug(lost)
        wait_for("it counts as dead", lambda: machines.run("m1", "sh", "-c", "faering volume recover old_mail --to m1 </dev/null").stderr,
                 lambda said: "Warning: old-queue@1.service could not run on m1" in said, seconds=120)
        machines.sh("m1", f"faering volume recover old_mail --yes --to {'m3' if lost == 'm2' else 'm2'}")  # the copy may be on m1
        wait_for("it runs again", lambda: app.states()["queue.1"] == "running", seconds=120)
        assert app.home("queue") != lost and app.sh("queue", "hostname") == names["queue"]
        services["queue"]["environment"] = {"CHANGED": "1"}
        wait_for("the rest has a machine", lambda: app.states()["web.1"] == "running", seconds=120)
        app.deploy("--no-copy")
        app.sh("queue", "wget -qO /dev/null http://witness/true")
        assert app.sh("queue", "hostname") == names["queue"] and senders(app) == addresses(app, "witness", "queue")
        record = machines.sh("m1", "etcdctl --endpoints unix:///run/faering/store/client.sock get /_coreos.com/fleet/host-names/old-queue@1.service")
        assert json.loads(record) == {"format": 1, "name": names["queue"]}
