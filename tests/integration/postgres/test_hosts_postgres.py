"""data/examples/postgres on three hosts whose disks forget what was not synced. A client writes all the time, and no test may lose a row of it."""
import contextlib
import json
import re
import subprocess
import sys

import pytest
from host_machines import form_cluster
from hosts import Hosts, needs_hosts, wait_until
from postgres_example import CLIENT_IMAGE, IMAGE, container, load_image, primary, sql, try_sql, write_project
from stores import ROOT

sys.path.append(str(ROOT / "tests/soak"))

from disks import Disk

pytestmark = [needs_hosts, pytest.mark.busy]
second_cluster = pytest.mark.xdist_group("postgres-deploys")  # these tests mostly wait, and run beside the others

SECONDS = 180
INCLUDED = "/root/shop/postgres/compose.yaml"
LOGIN = {"POSTGRES_USER": "Shop-owner", "POSTGRES_DB": "the \"shop's\" data", "POSTGRES_PASSWORD": " a$$b'c\"d\\e:f#g%h\ni`ü😀 "}
PROJECT = f"""services:
  writer:
    image: {CLIENT_IMAGE}
    command: python3 -u /writer.py
    init: true
    deploy: {{mode: global}}
    volumes: ["./writer.py:/writer.py:ro", "/srv/confirmed:/confirmed"]
    environment: {{PGHOST: db, PGUSER: $POSTGRES_USER, PGPASSWORD: $POSTGRES_PASSWORD, PGDATABASE: postgres}}
"""
WRITER = """
import contextlib, time, uuid, psycopg2
while True:
    with contextlib.suppress(psycopg2.Error), contextlib.closing(psycopg2.connect(connect_timeout=2, keepalives_idle=2)) as connection:
        connection.autocommit = True
        while True:
            row = uuid.uuid4().hex
            connection.cursor().execute("INSERT INTO rows VALUES (%s)", [row])
            with open("/confirmed/rows", "a") as file:
                file.write(f"{row} {time.time()}\\n")
            time.sleep(0.2)
    time.sleep(0.3)
"""
FORGET_KEYS = "import store; store.forget_database()"


class Shop:
    def __init__(self, hosts, disks, confirmed):
        self.hosts, self.disks, self.file = hosts, disks, confirmed / "rows"
        self.file.touch()

    def faering(self, *words, code=0):
        done = next(host for host in self.hosts if host.leader).run("faering", *words, timeout=2 * SECONDS)
        assert code is None or done.returncode == code, done.stdout + done.stderr
        return done

    def deploy(self, *words, code=0):
        return self.faering("deploy", "--yes", "/root/shop/compose.yaml", *words, code=code)

    def status(self):
        return self.faering("status", "--check", code=None)

    def story(self):
        return "\n".join([self.status().stdout, *(f"--- {host.name}\n{self.log(host)[-5000:]}" for host in self.hosts if host.leader)])

    def wait(self, what, condition):
        return wait_until(lambda: f"{what}\n{self.story()}", condition, SECONDS, 0.5)

    def log(self, host):
        return host.run("sh", "-c", 'docker logs --timestamps "$0" 2>&1', container(host)).stdout

    @contextlib.contextmanager
    def says(self, host, text):
        """Waits at the end until the member has logged the text once more."""
        before = self.log(host).count(text)
        yield
        self.wait(f"{host.name} says: {text}", lambda: self.log(host).count(text) > before)

    def members(self):
        """The primary's host comes first."""
        first = self.wait("there is a primary", lambda: primary(self.hosts))
        return [first, *(host for host in self.hosts if host is not first)]

    def confirmed(self):
        return [line.split() for line in self.file.read_text().splitlines()]

    def wait_for_rows(self):
        before = len(self.confirmed())
        self.wait("rows are confirmed", lambda: len(self.confirmed()) > before + 5)

    def wait_for_takeover(self, standbys):
        self.wait("a standby takes over", lambda: primary(standbys))
        self.wait_for_rows()

    def wait_red(self):
        self.wait("the status names the database", lambda: (done := self.status()).returncode != 0 and re.search("db-complete|postgres", done.stdout))

    def wait_whole(self):
        def is_whole():
            host = primary(self.hosts)
            return (host and try_sql(host, "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'").stdout == "2\n"
                    and self.status().returncode == 0)
        self.wait("the status is green", is_whole)

    def cut_power(self, *hosts):
        for host in hosts:
            host.cut()
        for host in hosts:
            disk = self.disks[host.number - 1]
            disk.lose_power()
            host.pull_plug()
            disk.regain_power()
            host.reset_kernel()
            host.mount_root()
            host.cut()

    def power_on(self, *hosts):
        for host in hosts:
            host.heal()
            host.power_on(wait=False)
        for host in hosts:
            host.wait_booted()


def inside(host, script, *options):
    return host.ok("docker", "exec", *options, container(host), "bash", "-ec", script)


def python(host, program):
    return host.ok("docker", "exec", "-w", "/opt/member", container(host), "python3", "-c", program)


def get_ahead(host):
    """Cuts the primary off, and gives it log that only a rewind removes."""
    host.cut()
    sql(host, "SET synchronous_commit = local; INSERT INTO rows VALUES ('unconfirmed')")


def volume_of(host):
    return next(mount for mount in json.loads(host.ok("docker", "inspect", container(host)))[0]["Mounts"] if mount["Type"] == "volume")


def copy_files(host, target):
    """Does what a copy does."""
    name, data = container(host), volume_of(host)["Source"]
    host.sh(f"docker pause {name}; cp -a {data} {target}; docker unpause {name}")


def put_files(host, source, data):
    """Does to one member what a rewind does to all, and uses the source up."""
    host.sh(f"find {data} -mindepth 1 -delete; cp -a {source}/. {data}; rm -r {source}")


@contextlib.contextmanager
def filtered(host, rule):
    """A rule for the packets that arrive in the member's container."""
    nft = ("nsenter", "--net", "--target", host.ok("docker", "inspect", "--format", "{{.State.Pid}}", container(host)).strip(), "nft")
    host.ok(*nft, f"table ip test {{ chain input {{ type filter hook input priority 0; iifname eth0 {rule}; }}; }}")
    try:
        yield
    finally:
        host.ok(*nft, "delete table ip test")


@contextlib.contextmanager
def stopped(*hosts):
    names = {host: container(host) for host in hosts}
    for host, name in names.items():
        host.ok("docker", "stop", name)
    try:
        yield
    finally:
        for host, name in names.items():
            host.ok("docker", "start", name)


@contextlib.contextmanager
def without_writer(shop):
    """All members have all rows when the block begins."""
    shop.faering("app", "stop", "shop", "writer")
    shop.wait("the standbys have all rows", lambda: len({try_sql(host, "SELECT count(*) FROM rows").stdout for host in shop.hosts}) == 1)
    try:
        yield
    finally:
        shop.faering("app", "start", "shop", "writer")


@pytest.fixture(scope="module")
def deployed(tmp_path_factory):
    folder, confirmed = tmp_path_factory.mktemp("postgres"), tmp_path_factory.mktemp("confirmed")
    with Hosts(folder, binds={"/srv/confirmed": confirmed}) as hosts, pytest.MonkeyPatch.context() as patch:
        patch.setattr("disks.MEGABYTES", 8192)
        disks = []
        for name in ("h1", "h2", "h3"):
            disks.append(Disk(folder / f"{name}.ext4", hosts.folder / name, hosts.inside, hosts.outside(hosts.folder / name)))
            hosts.add()
        form_cluster(hosts)
        load_image(*hosts)
        write_project(hosts[0], "/root/shop", PROJECT)
        hosts[0].write("/root/shop/writer.py", WRITER)
        hosts[0].write("/root/shop/init/rows.sql", "\\connect postgres\nCREATE TABLE rows (id text)")
        hosts[0].write(INCLUDED, hosts[0].read(INCLUDED) + "      - ../init:/docker-entrypoint-initdb.d:ro\n")
        made = Shop(hosts, disks, confirmed)
        made.faering("app", "env", "set", "shop", *(f"{name}={value}" for name, value in LOGIN.items()))
        made.deploy()
        made.wait_whole()
        for disk in disks:
            disk.sync()
        yield made


@pytest.fixture
def shop(deployed):
    """After each test the database heals by itself, and each member has all confirmed rows."""
    deployed.wait_for_rows()
    first = len(deployed.confirmed()) - 1
    yield deployed
    deployed.wait_whole()
    deployed.wait_for_rows()
    confirmed = deployed.confirmed()
    for host in deployed.hosts:
        deployed.wait(f"{host.name} has all rows", lambda host=host: {row for row, _ in confirmed} <= set(try_sql(host, "TABLE rows").stdout.split()))
        assert "data." not in inside(host, "ls ~")
    times = sorted(float(at) for _, at in confirmed[first:])
    print(f"{len(confirmed)} rows; longest gap {max(b - a for a, b in zip(times, times[1:])):.1f} s")


def test_the_variables_may_have_any_characters_and_guard_both_ports(shop):
    _, standby, _ = shop.members()
    assert inside(standby, "primary psql -Atc 'SELECT current_user, current_database()'") == "{POSTGRES_USER}|{POSTGRES_DB}\n".format(**LOGIN)
    assert "password authentication failed" in inside(standby, "! primary env PGPASSWORD=wrong psql -h db -c '' 2>&1")
    assert " 401 " in inside(standby, r"exec 3<>/dev/tcp/127.0.0.1/8008; printf 'POST /reload HTTP/1.0\r\n\r\n' >&3; head -1 <&3")
    assert "Reload request received" in inside(standby, "patronictl reload postgres --force")
    assert sql(shop.members()[0], "SELECT DISTINCT usename FROM pg_stat_replication") == "faering_member"
    assert json.loads(inside(standby, "cat $PATRONICTL_CONFIG_FILE"))["restapi"]["authentication"]["password"] == python(
        standby, "import settings, store; print(settings.derive(store.secret(), 'patroni'), end='')")


def test_a_primary_comes_back_after_a_power_cut_without_a_clone(shop):
    old, *standbys = shop.members()
    inside(old, "stat -c %i.%W ~/data >~/before; sync ~/before ~")
    get_ahead(old)
    shop.cut_power(old)
    shop.wait_for_takeover(standbys)
    shop.wait_red()
    shop.power_on(old)
    shop.wait_whole()
    inside(old, "stat -c %i.%W ~/data | cmp - ~/before")


def test_all_come_back_after_a_power_cut(shop):
    shop.cut_power(*shop.hosts)
    shop.power_on(*shop.hosts)


@pytest.mark.variant
@pytest.mark.parametrize("process, why", [("head -1 ~/data/postmaster.pid", "the postmaster hangs"), ("pgrep -x patroni", "lock has not been renewed")],
                         ids=["postmaster", "patroni"])
def test_a_primary_that_hangs_is_ended(shop, process, why):
    old, *standbys = shop.members()
    with shop.says(old, why):
        inside(old, f"kill -STOP $({process})")
    shop.wait_for_takeover(standbys)


@pytest.mark.variant
@pytest.mark.parametrize("rule", ["tcp dport 5432 drop", "tcp dport 5432 reject with tcp reset", "meta l4proto tcp drop"], ids=["drop", "reset", "all"])
def test_a_primary_that_its_standbys_cannot_reach_is_ended(shop, rule):
    old, *standbys = shop.members()
    with filtered(old, rule):
        shop.wait_for_takeover(standbys)
        shop.wait_red()


@pytest.mark.variant
def test_a_primary_whose_disk_hangs_is_ended(shop):
    old, *standbys = shop.members()
    disk = shop.disks[old.number - 1].seen
    with shop.says(old, "were ended"):
        subprocess.run(["fsfreeze", "--freeze", disk], check=True)
        try:
            wait_until("a standby takes over", lambda: primary(standbys))
        finally:
            subprocess.run(["fsfreeze", "--unfreeze", disk], check=True)


@pytest.mark.variant
def test_a_primary_that_is_busy_and_out_of_connections_is_spared(shop):
    host = shop.members()[0]
    started = sql(host, "SELECT pg_postmaster_start_time()")
    # The fault lasts longer than each limit of the probe.
    assert "too many clients" in python(host, """if True:
        import psycopg2, settings, threading
        def work(cursor):
            cursor.execute("DO $$ BEGIN WHILE clock_timestamp() < now() + '25 s' LOOP END LOOP; END $$")
        held = []
        try:
            for _ in range(200):
                held.append(psycopg2.connect(user=settings.USER, dbname="postgres"))
        except psycopg2.OperationalError as error:
            print(error)
        for connection in held[:8]:
            threading.Thread(target=work, args=(connection.cursor(),)).start()
        """)
    assert sql(host, "SELECT pg_postmaster_start_time()") == started


def test_a_primary_without_standbys_is_spared_and_confirms_nothing(shop):
    host, *standbys = shop.members()
    started = sql(host, "SELECT pg_postmaster_start_time()")
    with stopped(*standbys):
        shop.wait_red()
        rows = shop.confirmed()
        shop.wait("a commit has waited longer than each limit of the probe", lambda: sql(
            host, "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query_start < now() - interval '25 s'"))
        assert "commits wait" in inside(host, "! check ready")
        assert sql(host, "SELECT pg_postmaster_start_time()") == started
        with shop.says(host, "does not become the primary"):
            host.ok("docker", "restart", container(host))
        assert shop.confirmed() == rows


@pytest.mark.variant
def test_a_power_cut_in_a_rewind_and_in_the_next_clone(shop):
    """Stand-ins run the real programs without their last sync, and then wait for the power cut."""
    old, *standbys = shop.members()
    for program in ("pg_rewind", "pg_basebackup"):
        inside(old, f"""printf '%s\\n' '#!/bin/sh' "real=$(which {program})" '[ ! -e ~/{program} ] || exec $real "$@"' 'touch ~/{program}; sync ~' \
            '$real --no-sync "$@"; exec sleep 600' >/opt/member/{program}; chmod +x /opt/member/{program}; sync -f /opt""", "-u", "root")
    get_ahead(old)
    shop.cut_power(old)
    shop.wait_for_takeover(standbys)
    for program in ("pg_rewind", "pg_basebackup"):
        shop.power_on(old)
        shop.wait(f"{program} has written", lambda program=program: old.run(
            "docker", "exec", container(old), "sh", "-c", f"test -e ~/{program} && pgrep -x sleep").returncode == 0)
        shop.wait_red()
        shop.cut_power(old)
    shop.power_on(old)
    shop.wait_whole()
    inside(old, "rm /opt/member/pg_rewind /opt/member/pg_basebackup; sync -f /opt", "-u", "root")


@pytest.mark.variant
def test_a_standby_that_has_missed_too_much_is_cloned_again(shop):
    host, standby, _ = shop.members()
    with shop.says(standby, "does not continue its own"), stopped(standby):
        for query in ["ALTER SYSTEM SET wal_keep_size = '2MB'", "ALTER SYSTEM SET max_slot_wal_keep_size = '2MB'", "SELECT pg_reload_conf()",
                      *["INSERT INTO rows VALUES (pg_switch_wal())"] * 5, "CHECKPOINT", "ALTER SYSTEM RESET ALL", "SELECT pg_reload_conf()"]:
            sql(host, query)


def test_the_log_of_an_absent_member_goes_when_other_data_needs_the_room(shop):
    first, second, absent = shop.members()

    def megabytes(host):
        """Unlike du, this function expects that files are removed while it counts."""
        return int(sql(host, "SELECT sum(size)::bigint >> 20 FROM pg_ls_waldir()"))

    inside(first, "patronictl edit-config --force --pg max_wal_size=32MB --pg min_wal_size=4MB --pg wal_keep_size=16MB")
    with shop.says(absent, "does not continue its own"), stopped(absent):
        sql(first, "SELECT pg_logical_emit_message(true, 'load', repeat('x', 10 << 20)) FROM generate_series(1, 15)")
        shop.wait("both keep the log", lambda: min(megabytes(first), megabytes(second)) > 150)
        sql(first, "CHECKPOINT")
        shop.wait_for_rows()
        sql(second, "CHECKPOINT")
        for host in (second, first):
            assert megabytes(host) > 150
            size, free = map(int, host.ok("df", "--block-size=1", "--output=size,avail", "/var/tmp").split()[-2:])
            host.ok("fallocate", f"--length={free - size // 8}", "/var/tmp/other-data")
            try:
                shop.wait(f"{host.name} gives the log up", lambda host=host: megabytes(host) < 80)
            finally:
                host.ok("rm", "/var/tmp/other-data")
        shop.wait_for_rows()
    inside(first, "patronictl edit-config --force --pg max_wal_size=null --pg min_wal_size=null --pg wal_keep_size=null")


@pytest.mark.variant
def test_keys_that_are_lost_while_it_runs(shop):
    python(shop.members()[0], FORGET_KEYS)
    shop.wait("the keys are back", lambda: python(shop.hosts[0], "import store; print(len(store.read().voters))") == "2\n")


@pytest.mark.parametrize("keys", ["lost", "stale"])
def test_a_member_that_is_behind_and_an_empty_one_wait_for_the_third(shop, keys):
    first, behind, emptied = shop.members()
    names, data = {host: container(host) for host in shop.hosts}, volume_of(emptied)["Source"]
    behind.ok("docker", "stop", names[behind])
    shop.wait_for_rows()
    emptied.ok("docker", "stop", names[emptied])
    emptied.ok("find", data, "-mindepth", "1", "-delete")
    with stopped(first):
        emptied.ok("docker", "start", names[emptied])
        sync = json.dumps({"leader": behind.ok("docker", "inspect", "--format", "{{.Config.Hostname}}", names[behind]).strip(), "quorum": 0})
        python(emptied, FORGET_KEYS if keys == "lost" else f"import store; store.call('PUT', '/sync', value={sync!r})")
        behind.ok("docker", "start", names[behind])
        with shop.says(behind, "may have commits that this one lacks"):
            shop.wait_red()
        assert not primary(shop.hosts)


def test_a_primary_that_alone_is_back_at_a_copy_does_not_take_the_others_back(shop):
    first, *standbys = shop.members()
    data = volume_of(first)["Source"]
    copy_files(first, "/root/copy")
    python(first, "import store; store.call('PUT', '/failover', value='{}')")  # as Patroni leaves it after a switchover
    shop.wait_for_rows()
    with stopped(*standbys), shop.says(first, "does not become the primary"), stopped(first):
        put_files(first, "/root/copy", data)


def test_two_copies_do_not_win_against_the_intact_member(shop):
    first, second, third = shop.members()
    volumes = {host: volume_of(host)["Source"] for host in (first, second)}
    sql(first, "SELECT pg_switch_wal()")  # Crash recovery would take the copy to the next segment, which the others do not reach.
    for host in volumes:
        copy_files(host, "/root/copy")
    shop.wait_for_rows()
    with without_writer(shop):
        shop.faering("app", "stop", "shop", "postgres")
        for host, data in volumes.items():
            put_files(host, "/root/copy", data)
        shop.faering("app", "start", "shop", "postgres")
    assert shop.members()[0] is third


def test_data_that_was_set_aside_comes_back_if_the_primary_is_lost(shop):
    first, behind, cloning = shop.members()
    lost, data = volume_of(first)["Source"], volume_of(cloning)["Source"]
    with stopped(behind):
        shop.wait_for_rows()
        with stopped(cloning, first):
            cloning.ok("mv", f"{data}/data", f"{data}/data.old.1")
            first.ok("find", lost, "-mindepth", "1", "-delete")
    assert shop.members()[0] is cloning


@pytest.mark.variant
def test_a_clone_that_was_never_started(shop):
    standby = shop.members()[1]
    data = volume_of(standby)["Source"]
    inside(standby, "primary pg_basebackup --checkpoint=fast -D ~/data.new")
    with stopped(standby):
        standby.ok("sh", "-ec", f"cd {data}; mv data data.old; rm seal; mv data.new data")


def read_and_remove_kept(shop, host, query):
    shop.wait("the data is kept", lambda: inside(host, "ls ~").count("data.kept.1"))
    shop.wait("the primary says so", lambda: "data.kept.N" in inside(shop.members()[0], "check complete || true"))
    shop.wait_red()
    return inside(host, f'kept 1 psql -Atc "{query}" postgres; rm -r ~/data.kept.1').strip()


@pytest.mark.parametrize("how", ["take-over", "snapshot"])
def test_the_only_copy_of_a_commit_is_not_rewound(shop, how):
    first, behind, other = shop.members()
    data, row = volume_of(other)["Source"], f"only-{how}"
    with without_writer(shop):
        with contextlib.ExitStack() as away:
            with stopped(behind):
                with stopped(other):
                    other.ok("cp", "-a", f"{data}/data", f"{data}/snapshot")
                sql(first, f"INSERT INTO rows VALUES ('{row}'); SELECT pg_sleep(4)")  # the length of the fault: several probes
                with stopped(other):
                    away.enter_context(stopped(first))
                    other.ok("sh", "-ec", f"cd {data}; " + ("rm -r data; mv snapshot data" if how == "snapshot" else "rm -r ./*"))
            if how == "take-over":
                assert "is the primary" in inside(behind, "take-over --lose-commits")
            shop.members()
        assert read_and_remove_kept(shop, first, f"SELECT count(*) FROM rows WHERE id = '{row}'") == "1"


def test_two_timelines_with_the_same_number_wait_and_stay_whole(shop):
    first, lone, other = shop.members()
    with without_writer(shop):
        with contextlib.ExitStack() as away:
            with stopped(other, first):
                inside(lone, "take-over --lose-commits")
                away.enter_context(stopped(lone))
            first = shop.members()[0]
            other = next(host for host in shop.hosts if host not in (first, lone))
            sql(first, "INSERT INTO rows VALUES ('parted')")
            data = volume_of(first)["Source"]
            with shop.says(other, "may each have commits"), stopped(first):
                first.ok("find", data, "-mindepth", "1", "-delete")
                away.close()
        assert not primary(shop.hosts)
        inside(lone, "take-over --lose-commits")
        assert read_and_remove_kept(shop, other, "SELECT count(*) FROM rows WHERE id = 'parted'") == "1"


@second_cluster
def test_a_dropped_table_comes_back_from_a_copy_beside_the_live_database(shop):
    first = shop.members()[0]
    started, volume = sql(first, "SELECT pg_postmaster_start_time()"), "shop.postgres"
    inside(first, "primary psql -c 'CREATE TABLE prices AS SELECT generate_series(1, 1000) AS id'")
    shop.wait_for_rows()
    shop.faering("volume", "copy", volume)
    inside(first, "primary psql -c 'DROP TABLE prices'")
    export, take = f"faering volume export {volume} --from latest", "shop postgres -- from-copy pg_dump -Fc -t prices"
    first.ok("bash", "-o", "pipefail", "-c", f"{export} | faering app run -T {take} >/root/prices.dump")
    first.sh("""faering app exec -T shop postgres -- sh -c 'primary pg_restore -d "$POSTGRES_DB" --single-transaction' </root/prices.dump""")
    assert inside(first, "primary psql -Atc 'SELECT count(*) FROM prices'") == "1000\n"
    for command, why in ((f"{export} | head -c 10240000 | faering app run -T {take}", "not a complete archive"),
                         (f"tar -cC /etc hostname | faering app run -T {take}", "has no database"),
                         (f"faering app exec -T {take} </dev/null", "is a member")):
        done = first.run("sh", "-c", command)
        assert done.returncode == 1 and why in done.stderr, done.stderr
    assert sql(first, "SELECT pg_postmaster_start_time()") == started
    assert all(host.ok("docker", "volume", "ls", "--quiet").count(".postgres.") == 1 for host in shop.hosts)


@second_cluster
def test_a_copy_spares_the_primary_and_is_drilled_and_rewound_to_as_printed(shop):
    def has_table():
        return {try_sql(host, "SELECT to_regclass('wishes') IS NOT NULL").stdout.strip() for host in shop.hosts}

    first = shop.members()[0]
    sql(first, "CREATE TABLE wishes ()")
    with without_writer(shop):
        shop.faering("volume", "copy", "shop.postgres")
        copies = json.loads(shop.faering("volume", "copies", "shop.postgres", "-o", "json").stdout)
        assert volume_of(first)["Name"] not in {copy["source"] for copy in copies}
        assert "has passed" in shop.faering("volume", "drill", "shop.postgres").stdout
        sql(first, "DROP TABLE wishes")
        said = shop.faering("volume", "rewind", "shop.postgres", "--to", "latest", "--yes").stdout
        assert has_table() == {"t"}
        [undo] = re.findall("faering (volume rewind .*)", said)
        shop.faering(*undo.split(), "--yes")
        assert has_table() == {"f"}


@second_cluster
def test_the_removal_of_a_machine_counts_the_copies_of_all_members_together(shop):
    def runs_for_fleet(number):
        rows = json.loads(shop.faering("app", "ps", "shop", "--json").stdout)
        return ("postgres", number, "running") in {(row["service"], str(row["instance"]), row["state"]) for row in rows}

    first, *standbys = shop.members()
    for standby in standbys:
        number = container(standby).rpartition(".")[2]
        assert runs_for_fleet(number)
        with stopped(standby):
            shop.wait("fleet knows of the stop, and so copies the other standby", lambda number=number: not runs_for_fleet(number))
            shop.faering("volume", "copy", "shop.postgres")
        shop.wait_whole()
    copies = [copy for copy in json.loads(shop.faering("volume", "copies", "shop.postgres", "-o", "json").stdout) if copy["reason"] != "replaced"]
    assert len({copy["source"] for copy in copies}) > 1
    holder = copies[0]["hostname"]
    asker = next(host for host in (first, *standbys) if host.ok("hostname").strip() != holder)
    plan = asker.run("sh", "-c", f"echo n | NO_COLOR=1 script -qc 'faering machine remove {holder}' /dev/null").stdout
    held = sum(copy["hostname"] == holder for copy in copies)
    assert re.search(rf"of these volumes: shop\.postgres\.\*\.\S+ \({held} of {len(copies)}[,)]", plan), plan
    assert "Other instances hold the same data" in plan and "DOWNTIME" not in plan and "nothing was changed" in plan, plan


@second_cluster
@pytest.mark.parametrize("harm, why", [
    ("true", ""),
    ("rm -r ./*", "has no database"),
    ("rm data/pg_wal/0*", "has not started"),
    ("echo rubbish | dd of=data/$0 bs=1 seek=8000 conv=notrunc", "invalid page"),
], ids=["whole", "empty", "log", "page"])
def test_a_drill_passes_only_if_the_copy_can_be_read(shop, harm, why):
    host = shop.members()[1]
    copy_files(host, "/root/drilled")
    try:
        host.ok("sh", "-ec", f"cd /root/drilled; {harm}", sql(host, "SELECT pg_relation_filepath('pg_language')"))
        host.ok("docker", "run", "--detach", "--name=drilled", "--network=none", "--volume=/root/drilled:/var/lib/postgresql", "--env=FAERING_DRILL=1",
                f"--env=POSTGRES_USER={LOGIN['POSTGRES_USER']}", IMAGE)
        verdict = "exited 1 " if why else "running 0 healthy"
        state = "--format={{.State.Status}} {{.State.ExitCode}} {{.State.Health.Status}}"
        shop.wait(verdict, lambda: verdict in host.ok("docker", "inspect", state, "drilled"))
        assert (why or "All tables of the copy can be read") in host.sh("docker logs drilled 2>&1")
    finally:
        host.sh("docker rm --force drilled; rm -r /root/drilled")


KEYS = "/_faering/application-keys/shop/service/postgres"


def exchange_files(shop, source):
    """Stops all members, gives each the files of a folder on its host, and keeps its own in /root/replaced. Returns what identifies each data folder."""
    volumes = {host: volume_of(host)["Source"] for host in shop.hosts}
    shop.faering("app", "stop", "shop", "postgres")
    for host, data in volumes.items():
        host.sh(f"cp -a {data} /root/next")
        put_files(host, source, data)
        host.sh("rm -rf /root/replaced; mv /root/next /root/replaced")
    return {host: host.ok("stat", "-c", "%i.%W", f"{data}/data") for host, data in volumes.items()}


def spread_copy(shop):
    """Puts one copy of a standby into /root/copy on each host."""
    standby = shop.members()[1]
    copy_files(standby, "/root/copy")
    for host in (host for host in shop.hosts if host is not standby):
        with subprocess.Popen(standby.command("tar", "-cC", "/root", "copy"), stdout=subprocess.PIPE) as tar:
            host.run("tar", "-xC", "/root", "--numeric-owner", stdin=tar.stdout, check=True)


@pytest.mark.parametrize("keys", ["later", pytest.param("foreign", marks=pytest.mark.variant), pytest.param("lost", marks=pytest.mark.variant)])
def test_all_members_go_back_to_one_copy_and_return_to_their_own_files(shop, keys):
    count = f"SELECT count(*) FROM rows WHERE id = 'after-{keys}'"
    with without_writer(shop):
        spread_copy(shop)
        for _ in range(2):
            old = shop.members()[0]
            with stopped(old):
                shop.members()
            shop.wait_whole()
        sql(shop.members()[0], f"INSERT INTO rows VALUES ('after-{keys}')")
        for source, rows in (("/root/copy", "0"), ("/root/replaced", "1")):
            folders = exchange_files(shop, source)
            if keys != "later":
                shop.faering("store", *(("set", f"{KEYS}/initialize", "7000000000000000001") if keys == "foreign" else ("rm", "--recursive", KEYS)))
            shop.faering("app", "start", "shop", "postgres")
            shop.wait_whole()
            assert {sql(host, count) for host in shop.hosts} == {rows}
            assert not any("data." in inside(host, "ls ~") for host in shop.hosts)
            assert rows == "1" or all(inside(host, "stat -c %i.%W ~/data") == folders[host] for host in shop.hosts), "a member has cloned"


def setting(shop, name):
    """The values that the members run with."""
    return {sql(host, f"SHOW {name}") for host in shop.hosts}


@second_cluster
def test_the_project_s_settings_come_and_go_with_a_deploy(shop):
    inside(shop.hosts[0], "patronictl edit-config --force --pg work_mem=5MB --pg max_replication_slots=11")
    given = {"max_connections": "120", "max_replication_slots": "12", "work_mem": "6MB", "search_path": '"$user", public, pg_temp',
             "shared_preload_libraries": "pg_stat_statements", "pg_stat_statements.max": "200"}
    shop.deploy("-e", "POSTGRES_SETTINGS=" + " ".join(f"{name}='{value}'" for name, value in given.items()))
    assert {name: setting(shop, name) for name in given} == {name: {value} for name, value in given.items()}
    shop.faering("app", "rollback", "shop", "--yes")
    assert [setting(shop, name) for name in ("max_replication_slots", "work_mem", "shared_preload_libraries")] == [{"11"}, {"5MB"}, {""}]
    inside(shop.hosts[0], "patronictl restart postgres --force --role primary")
    shop.wait_whole()
    assert sql(shop.members()[0], "SHOW max_connections") == "100"


@pytest.mark.variant
@second_cluster
@pytest.mark.parametrize("text, why", [
    ("work_men=6MB", 'unrecognized configuration parameter "work_men"'),
    ("shared_preload_libraries=missing", 'could not access file "missing"'),
    ("shared_preload_libraries=pg_stat_statements pg_stat_statements.max=many", 'invalid value for parameter "pg_stat_statements.max"'),
    ("max_connections=10", "Patroni does not allow"),
], ids=["name", "library", "extension", "patroni"])
def test_a_bad_setting_fails_the_deploy_and_spares_the_primary(shop, text, why):
    host = shop.members()[0]
    started = sql(host, "SELECT pg_postmaster_start_time()")
    assert why in shop.deploy("-e", f"POSTGRES_SETTINGS={text}", code=1).stderr
    assert sql(host, "SELECT pg_postmaster_start_time()") == started


@pytest.mark.variant
@second_cluster
def test_another_user_fails_the_deploy_with_the_reason(shop):
    assert 'The database has no user "other"' in shop.deploy("--only", "postgres", "-e", "POSTGRES_USER=other", code=1).stderr


@pytest.mark.variant
def test_an_unsafe_setting_on_a_standby_turns_the_status_red(shop):
    first, standby, _ = shop.members()
    with shop.says(first, "runs with fsync=off"):
        inside(standby, 'psql -U "$POSTGRES_USER" -c "ALTER SYSTEM SET fsync = off" -c "SELECT pg_reload_conf()" postgres')
    shop.wait_red()
    inside(standby, 'psql -U "$POSTGRES_USER" -c "ALTER SYSTEM RESET fsync" -c "SELECT pg_reload_conf()" postgres')


@pytest.mark.variant
def test_standbys_follow_a_primary_with_higher_limits(shop):
    standby = shop.members()[1]
    inside(standby, "patronictl edit-config --force --pg max_locks_per_transaction=70")
    shop.wait("the primary knows the setting", lambda: "max_locks" in inside(standby, "patronictl list | grep Leader"))
    inside(standby, "patronictl restart postgres --force --role primary")
    shop.wait("all have it", lambda: all(try_sql(host, "SHOW max_locks_per_transaction").stdout == "70\n" for host in shop.hosts))


@pytest.mark.full
@second_cluster
@pytest.mark.parametrize("commit", ["3c89e9ec", "c87bdd62"], ids=["0.4.0", "one-password"])
def test_a_deploy_goes_to_the_example_of_0_4_0_and_back(shop, commit):
    host, tree = shop.hosts[0], f"{commit}:data/examples/postgres/member"
    for name in subprocess.check_output(["git", "-C", ROOT, "ls-tree", "--name-only", tree], text=True).split():
        host.write(f"/root/shop/{commit}/{name}", subprocess.check_output(["git", "-C", ROOT, "show", f"{tree}/{name}"], text=True), 0o755)
    current = host.read(INCLUDED)
    host.write(INCLUDED, current + f"      - ../{commit}:/opt/member:ro\n")
    shop.deploy()
    shop.wait_for_rows()
    sql(shop.members()[0], "DROP ROLE faering_member")
    shop.faering("store", "rm", f"{KEYS}/secret")
    host.write(INCLUDED, current)
    assert "with the present password first" in shop.deploy("--only", "postgres", "-e", "POSTGRES_PASSWORD=other", code=1).stderr
    shop.deploy()


def logs_in(shop, password):
    host = shop.members()[1]
    return host.run("docker", "exec", container(host), "primary", "env", f"PGPASSWORD={password}", "psql", "-h", "db", "-c", "").returncode == 0


@second_cluster
def test_a_new_password_survives_a_rewind_and_goes_with_a_rollback(shop):
    timeline, old = "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)", LOGIN["POSTGRES_PASSWORD"]
    with without_writer(shop):
        spread_copy(shop)
        before = int(sql(shop.members()[0], timeline), 16)
        shop.deploy("--only", "postgres", "-e", "POSTGRES_PASSWORD=new")
        assert int(sql(shop.members()[0], timeline), 16) == before + 1
        assert logs_in(shop, "new") and not logs_in(shop, old)
        exchange_files(shop, "/root/copy")
        shop.faering("store", "rm", f"{KEYS}/secret")
        shop.faering("app", "start", "shop", "postgres")
        assert logs_in(shop, "new") and not logs_in(shop, old)
        shop.faering("app", "rollback", "shop", "--yes")
        assert logs_in(shop, old) and not logs_in(shop, "new")


@pytest.mark.variant
@second_cluster
def test_a_mistyped_password_is_reported_and_locks_no_member_out(shop):
    first = shop.members()[0]
    with shop.says(first, "no longer the user's password"):
        sql(first, "ALTER ROLE CURRENT_USER PASSWORD 'mistyped'; ALTER ROLE faering_member NOLOGIN PASSWORD 'mistyped'")
    shop.wait_red()
    shop.faering("app", "restart", "shop", "postgres")
    assert logs_in(shop, LOGIN["POSTGRES_PASSWORD"])


@pytest.mark.variant
@second_cluster
def test_running_members_take_another_secret_over(shop):
    first, standby, _ = shop.members()
    started, saved = sql(first, "SELECT pg_postmaster_start_time()"), inside(standby, "cat $PATRONICTL_CONFIG_FILE")
    shop.faering("store", "set", f"{KEYS}/secret", "from a backup")
    shop.wait("Patroni has it", lambda: inside(standby, "cat $PATRONICTL_CONFIG_FILE") != saved)
    shop.wait("the API takes it", lambda: inside(standby, "patronictl reload postgres --force").count("Reload request received") == 3)
    login = json.loads(saved)["postgresql"]["authentication"]["replication"]
    shop.wait("the earlier password is refused", lambda: "authentication failed" in inside(
        standby, "PGPASSWORD={password} psql -h db -U {username} -c '' postgres 2>&1 || true".format(**login)))
    sql(first, "SELECT pg_terminate_backend(pid) FROM pg_stat_replication")
    shop.wait_for_rows()
    assert sql(first, "SELECT pg_postmaster_start_time()") == started


@pytest.mark.variant
@second_cluster
def test_a_deploy_waits_for_a_clone_that_takes_longer_than_its_patience(shop):
    first, standby, _ = shop.members()
    inside(standby, "touch ~/rewinding")
    # The clone takes longer than the three minutes that a deploy gives an unhealthy service.
    shop.hosts[0].write("/root/shop/slow", '#!/bin/sh\nsleep 190\nexec /usr/lib/postgresql/*/bin/pg_basebackup "$@"\n', 0o755)
    shop.hosts[0].write(INCLUDED, shop.hosts[0].read(INCLUDED) + "      - ../slow:/opt/member/pg_basebackup:ro\n")
    shop.deploy()
    assert "Cloning the primary" in shop.log(standby) and shop.members()[0] is not first
