"""Names that lead only to the instances that pass a check, on hosts with systemd."""
import contextlib
import json
import re
import subprocess

import pytest
from applications import Application, prepare, service
from guarded import hanging
from host_machines import host_machines
from hosts import needs_hosts, wait_until
from released_build import boot_build, build_release

pytestmark = needs_hosts
# An instance holds a role while its volume has that file. Port 7000 says who it is, and then keeps the connection.
SERVER = """
    [ -e /data/name ] || { hostname >/data/name; $FIRST; }
    httpd -p 8008 -h /data
    nc -ll -p 7000 -e sh -c 'hostname; cat; touch /tmp/closed' &
    """
ROLES = {"db": "http://localhost:8008/primary", "any": {"check": "tcp://localhost:8008", "optional": True}}


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory):
    with host_machines(tmp_path_factory.mktemp("roles")) as machines:
        yield prepare(machines)


def member(replicas=1, **own):
    return service(SERVER, volumes=["/data"], environment={"FIRST": "touch /data/primary"}, deploy={"replicas": replicas},
                   **{"x-faering": {"roles": ROLES, **own}})


class Shop(Application):
    """The client runs on m1, and is asked through that machine's engine alone."""

    def __init__(self, machines, name, **members):
        super().__init__(machines, name, {**(members or {"pg": member(3, apart=True)}), "client": service(**{"x-faering": {"machines": "m1"}})},
                         networks={"back": {}})
        self.deploy()
        self.homes = {name: machines.hosts[row["machine"]] for name, row in self.ps().items()}
        self.members = {self.inside(name, "hostname"): name for name in self.homes if name != "client.1"}

    def __exit__(self, *_):
        self.machines.run("m1", "faering", "app", "remove", self.name, "--yes", "--volumes")

    def inside(self, instance, script):
        return self.homes[instance].ok("docker", "exec", f"{self.name}.{instance}", "sh", "-c", script).strip()

    def on(self, machine):
        return next(name for name in self.members.values() if self.homes[name] is self.machines.hosts[machine])

    def reached(self, name="db", asker="client.1"):
        said = self.inside(asker, f"for n in $(seq 12); do timeout 1 wget -qO- http://{name}:8008/name 2>&1; done; true")
        return {self.members.get(line, line.rpartition(": ")[2]) for line in said.splitlines()}

    def holders(self):
        return {name for name, row in self.ps().items() if "db" in row["roles"].split()}

    def give_role(self, *holders):
        for name in self.members.values():
            self.inside(name, "touch /data/primary" if name in holders else "rm -f /data/primary")
        wait_until(self.reached, lambda: self.reached() == (set(holders) or {"Connection refused"}) and self.holders() == set(holders))

    @contextlib.contextmanager
    def connection(self, name="db"):
        """Of a client that only waits, and so sends nothing. Unlike `docker exec`, it outlasts a restart of the engine."""
        home = self.homes["client.1"]
        pid = home.ok("docker", "inspect", "-f", "{{.State.Pid}}", f"{self.name}.client.1").strip()
        command = home.command("nsenter", "-t", pid, "-m", "-n", "-r", "nc", name, "7000")
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout.readline().strip() in self.members
            yield process

    def problems(self):
        report = json.loads(self.machines.run("m1", "faering", "status", "-o", "json").stdout)
        return [one["text"] for one in report["problems"] if one["kind"] == "role"]

    def change(self):
        for name, one in self.services.items():
            if name != "client":
                one["environment"]["ROUND"] = one["environment"].get("ROUND", "") + "x"
        self.deploy()

    def last_started(self):
        starts = self.starts()
        return max(self.members.values(), key=starts.get)


def is_open(connection):
    print("hello", file=connection.stdin, flush=True)
    return connection.stdout.readline() == "hello\n"


def await_reset(connection):
    wait_until("the waiting client is reset", lambda: connection.poll() is not None)


def test_a_role_leads_to_its_holder_and_a_former_holder_loses_its_connections(three):
    with Shop(three, "shop") as shop:
        far, near = shop.on("m2"), shop.on("m1")
        shop.give_role(far)
        assert shop.reached(asker=near) == {far} and "holds db any" in shop.app("ps") and not shop.problems()
        with shop.connection() as by_role, shop.connection(f"shop-{far.replace('.', '-')}") as by_name:
            shop.give_role(near)
            await_reset(by_role)
            wait_until("the server hears of it", lambda: shop.inside(far, "ls /tmp") == "closed")
            assert is_open(by_name)
        with shop.connection() as by_role:
            shop.give_role()
            await_reset(by_role)
        assert shop.problems() == [f"No instance holds the role db of shop, so that name refuses connections: none passes the check {ROLES['db']}."]


def test_silence_and_redirects_count_as_failed(three):
    with Shop(three, "silent") as shop:
        holder = shop.on("m2")
        shop.give_role(holder)
        with shop.connection() as connection:
            shop.inside(holder, "kill -STOP $(pidof httpd)")
            await_reset(connection)
        shop.inside(holder, "rm /data/primary; mkdir /data/primary; kill -CONT $(pidof httpd)")
        wait_until("the check sees the redirect", lambda: "primary fails: HTTP status 302" in three.hosts["m1"].journal("faering-fleet"))
        assert shop.reached() == {"Connection refused"}


def test_connections_outlast_restarts_of_the_daemons_and_a_second_holder(three):
    with Shop(three, "lasting") as shop:
        for holder in shop.on("m1"), shop.on("m2"):
            shop.give_role(holder)
            with shop.connection() as connection:
                for name in "m2", "m1":
                    three.sh(name, "systemctl restart faering-containers; systemctl reload faering-fleet")
                wait_until("fleet answers", lambda: three.run("m1", "faering", "status").returncode == 0)
                shop.give_role(holder, shop.on("m3"))
                assert is_open(connection)


@pytest.mark.variant
def test_a_role_needs_neither_a_majority_nor_the_holders_machine(three):
    with Shop(three, "alone") as shop:
        old, new = shop.on("m2"), shop.on("m3")
        shop.give_role(old)
        with shop.connection() as connection, hanging(shop.homes[old], "store", "fleet"), hanging(shop.homes[new], "store"):
            shop.inside(old, "rm /data/primary")
            shop.inside(new, "touch /data/primary")
            await_reset(connection)
            wait_until(shop.reached, lambda: shop.reached() == {new})
        with shop.connection() as connection:
            shop.homes[new].cut()
            try:
                await_reset(connection)
            finally:
                shop.homes[new].heal()
        wait_until("all is well", lambda: three.run("m1", "faering", "status", "--check").returncode == 0)


@pytest.mark.variant
@pytest.mark.parametrize(("name", "holder", "members"), [
    ("one", "pg.1", {}), ("apart", "a.1", {name: member(apart="pg") for name in "abc"}), ("loose", "b.1", {name: member() for name in "abc"})])
def test_a_deploy_and_a_restart_take_the_holder_last(three, name, holder, members):
    with Shop(three, name, **members) as shop:
        shop.give_role(holder)
        shop.change()
        assert shop.last_started() == holder
        other = min(set(shop.members.values()) - {holder})
        shop.give_role(other)
        shop.app("restart")
        assert shop.last_started() == other


@pytest.mark.variant
def test_depends_on_counts_more_than_the_role(three):
    with Shop(three, "chain", a=member(apart="pg"), b={**member(apart="pg"), "depends_on": ["a"]}) as shop:
        shop.give_role("a.1")
        shop.change()
        assert shop.last_started() == "b.1"


def test_a_version_in_which_nobody_holds_the_role_is_taken_back(three):
    with Shop(three, "wrong", pg=member()) as shop:
        shop.services["pg"]["x-faering"]["roles"] = {"db": "http://localhost:8008/master"}
        done = shop.try_deploy("--wait", "10s")
        assert done.returncode == 1 and "no instance passes the check of the role db" in done.stderr, done
        assert "Going back to version 1" in done.stdout and shop.reached() == {"pg.1"}


def test_a_holder_in_another_network_does_not_count(three):
    with Shop(three, "two", a=member(), b={**member(), "networks": ["back"]}) as shop:
        shop.services["b"]["x-faering"]["roles"] = {"db": "http://localhost:8008/master"}
        done = shop.try_deploy("--wait", "10s")
        assert done.returncode == 1 and "no instance passes the check of the role db" in done.stderr, done
        shop.give_role("a.1")
        problem, = shop.problems()
        assert re.match(r"No instance holds the role db of two in the network \S*back,", problem)


def test_the_status_names_a_machine_from_which_the_check_fails(three):
    with Shop(three, "far") as shop:
        shop.give_role(shop.on("m2"))
        three.sh("m1", "nft 'add table ip test; add chain ip test out { type filter hook output priority 0; }; add rule ip test out tcp dport 8008 drop'")
        try:
            assert wait_until("it is reported", shop.problems)[0].startswith("Containers on m1 cannot reach the role db of far, because the check")
            assert shop.holders() == {shop.on("m2")}
        finally:
            three.sh("m1", "nft delete table ip test")
        wait_until(shop.problems, lambda: not shop.problems())


@contextlib.contextmanager
def cordoned(machines, *names):
    machines.sh("m1", f"faering machine cordon {' '.join(names)}")
    try:
        yield
    finally:
        machines.sh("m1", f"faering machine uncordon {' '.join(names)}")


@pytest.mark.variant
def test_a_drain_stops_the_holder_when_the_others_have_ended(three):
    with Shop(three, "stop") as shop, cordoned(three, "m2", "m3"):
        holder, other = shop.on("m2"), shop.on("m3")
        shop.give_role(holder)
        three.sh("m1", "faering machine drain m2 m3")

        def when(instance, word):
            lines = shop.homes[instance].sh(f"journalctl -o short-unix -u stop-{instance.replace('.', '@')}")
            return float(re.search(rf"^(\S+) .*: {word} ", lines, re.M)[1])

        assert when(other, "Stopped") < when(holder, "Stopping")


@pytest.mark.variant
@pytest.mark.parametrize("option", ["", "--with-data"])
def test_a_drain_moves_the_holder_last(three, option):
    members = member(3, machines=["m2", "m3"])
    if not option:
        members["tmpfs"] = members.pop("volumes")
    with cordoned(three, "m3"):
        shop = Shop(three, f"move{len(option)}", pg=members)
    with shop, cordoned(three, "m2"):
        shop.give_role("pg.1")
        three.sh("m1", f"faering machine drain m2 {option and option + ' --to m3'}")
        wait_until(shop.states, lambda: set(shop.states().values()) == {"running"})
        assert shop.home("pg") == "m3" and shop.last_started() == "pg.1"


@pytest.mark.variant
def test_a_dependent_waits_only_for_the_holder(three):
    """All instances hold the optional role, which here comes first."""
    with Shop(three, "needs", pg=member(3, apart=True, roles=dict(reversed(ROLES.items())))) as shop:
        shop.services["web"] = service(depends_on=["pg"], **{"x-faering": {"machines": "m1"}})
        shop.deploy()
        holder = shop.on("m2")
        shop.give_role()
        with cordoned(three, "m3"):
            three.sh("m1", "faering machine drain m3; faering fleet stop needs-web@1; faering fleet start --no-block needs-web@1")
            wait_until(shop.ps, lambda: "waiting for" in shop.ps()["web.1"]["why"] and "pg" in shop.ps()["web.1"]["why"])
            shop.inside(holder, "touch /data/primary")
            wait_until(shop.ps, lambda: shop.states()["web.1"] == "running")


@pytest.mark.variant
def test_the_loss_of_one_instance_is_not_announced_as_an_outage(three):
    with Shop(three, "cost") as shop, cordoned(three, "m2", "m3"):
        assert re.search("cost +m2, m3 +until another instance takes over +what it has not replicated", three.sh("m1", "faering status"))
        assert "Data lost: all without a copy" in three.run("m1", "faering", "fleet", "whatif", "node-loss", "m2", "m3").stdout
        assert "will be off" not in three.sh("m1", "faering machine drain m2")
        assert f"Application {shop.name} will be off" in three.sh("m1", "faering machine drain m3")


@pytest.mark.full
def test_after_a_fall_back_the_name_leads_nowhere_and_the_status_says_so(three):
    with Shop(three, "old") as shop:
        holder, old = shop.on("m2"), shop.on("m3")
        shop.give_role(holder)
        boot_build(three.hosts["m3"], build_release("2f994627"))
        wait_until(shop.problems, lambda: "Containers on m3 cannot reach the role db of old" in "".join(shop.problems()))
        wait_until(shop.states, lambda: set(shop.states().values()) == {"running"} and shop.reached(f"old-{holder.replace('.', '-')}", old) == {holder})
        assert shop.reached() == {holder} and not shop.reached(asker=old) & set(shop.members.values())
        done = Application(three, "new", {"pg": member()}).try_deploy()
        assert done.returncode == 1 and "has Role=, and machine m3 runs a release that does not know that" in done.stderr, done
