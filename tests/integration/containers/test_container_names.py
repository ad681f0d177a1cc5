"""The name server in containers. With `full` the same questions go to dockerd, which has given the expected values."""
import contextlib
import ipaddress
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from container_networks import addresses, create_network, execute, on_network
from dns_mock import AAAA, MX, PTR, TXT, Server, ask, connect, framed, parse, query, read_frame, serving
from dockerd import Dockerd
from engines import Engine
from hosts import wait_until
from nameserver import encode_name

SERVERS = ["127.0.0.2", "127.0.0.3", "127.0.0.4"]
BOTH = pytest.mark.parametrize("tcp", [False, True], ids=["udp", "tcp"])


def host_with_servers(folder: Path) -> str:
    (folder / "resolv.conf").write_text("".join(f"nameserver {address}\n" for address in SERVERS) + "options edns0\n")
    return f"mount --bind {folder}/resolv.conf /etc/resolv.conf"


@pytest.fixture(name="engine", scope="module", params=[Engine, pytest.param(Dockerd, marks=pytest.mark.full)], ids=["ours", "dockerd"])
def make_engine(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Engine]:
    folder = tmp_path_factory.mktemp("engine")
    with request.param(folder, host=host_with_servers(folder)) as engine:
        create_network(engine, "n")
        yield engine


@pytest.fixture(name="servers")
def make_servers(engine: Engine) -> Iterator[list[Server]]:
    with serving(engine.holder.pid, *SERVERS) as servers:
        yield servers


@contextlib.contextmanager
def running(engine: Engine, network: str, name: str = "", aliases: tuple[str, ...] = (), **host: object) -> Iterator[int]:
    """The process of a container."""
    id = engine.start_container("sleep", "1000", name=name, host={"NetworkMode": network, **host},
                                NetworkingConfig=on_network(network, Aliases=aliases)["NetworkingConfig"])
    try:
        yield engine.inspect(id)["State"]["Pid"]
    finally:
        engine.request("DELETE", f"/containers/{id}?force=1")


@pytest.fixture(name="client", scope="module")
def make_client(engine: Engine) -> Iterator[int]:
    with running(engine, "n", "client", ("www.example.test",)) as pid:
        yield pid


def only_ours(engine: Engine, why: str) -> None:
    if isinstance(engine, Dockerd):
        pytest.skip(f"dockerd {why}")


@BOTH
@pytest.mark.parametrize(("name", "code", "found"), [
    ("ok", 0, ["192.0.2.0"]), ("fail-ok", 0, ["192.0.2.1"]), ("refuse-fail-ok", 0, ["192.0.2.2"]), ("fail", 2, []), ("refuse", 2, []),
    ("nobody-ok", 3, []), ("formerr-ok", 1, []), ("a printer", 0, ["192.0.2.0"]),
])
@pytest.mark.usefixtures("servers")
def test_the_next_server_is_asked_only_after_a_failure(client: int, name: str, code: int, found: list[str], tcp: bool):
    answer = ask(client, query(f"{name}.test", number=77), tcp)
    assert (answer.number, answer.code, answer.addresses) == (77, code, found)


@BOTH
def test_a_server_that_is_down_costs_no_time(engine: Engine, client: int, tcp: bool):
    with serving(engine.holder.pid, SERVERS[2]), connect(client, tcp) as connection:
        connection.settimeout(3.9)  # before the first server's turn is over
        connection.sendall(framed(query("ok.test")) if tcp else query("ok.test"))
        assert parse(read_frame(connection) if tcp else connection.recv(512)).addresses == ["192.0.2.0"]


@pytest.mark.parametrize(("count", "size", "tcp", "got"), [(40, 0, False, 0), (40, 1232, False, 40), (100, 1232, False, 0), (400, 8192, False, 400),
                                                           (40, 0, True, 40), (4000, 0, True, 4000)])
@pytest.mark.usefixtures("servers")
def test_long_answers_are_truncated_as_the_client_asks(client: int, count: int, size: int, tcp: bool, got: int):
    answer = ask(client, query(f"{count}.test", size=size), tcp)
    assert (answer.code, answer.truncated, len(answer.records)) == (0, got < count, got)


@pytest.mark.full
def test_many_containers_of_one_name(engine: Engine, client: int):
    name = ".".join(["x" * 60] * 4)  # so that 16 addresses need more than 512 bytes
    with contextlib.ExitStack() as stack:
        for _ in range(34):
            stack.enter_context(running(engine, "n", aliases=(name,)))
        answers = [ask(client, query(name)), ask(client, query(name, size=1232)), ask(client, query(name), tcp=True)]
        assert [(one.truncated, len(set(one.records))) for one in answers] == [(True, 15), (False, 34), (False, 34)]


@BOTH
def test_only_addresses_and_mail_of_our_names_are_ours(engine: Engine, client: int, servers: list[Server], tcp: bool):
    assert ask(client, query("WWW.example.test"), tcp).addresses == [addresses(engine, "client")["n"]]
    for kind in (AAAA, MX):
        answer = ask(client, query("www.example.test", kind), tcp)
        assert (answer.code, answer.records) == (0, [])
    assert not servers[0].seen
    ask(client, query("www.example.test", TXT), tcp)
    ask(client, query("version.bind", TXT, klass=3), tcp)
    assert [name for name, _ in servers[0].seen] == ["www.example.test", "version.bind"]


def test_bad_queries_get_an_error(client: int):
    good = query("client")
    assert ask(client, good[:2] + b"\x28\0" + good[4:]).code == 4
    assert ask(client, good[:4] + b"\0\2" + good[6:] + good[12:]).code == 1
    assert ask(client, good[:-9]).code == 1


@pytest.mark.usefixtures("servers")
def test_one_connection_carries_many_queries_in_any_pieces(client: int):
    data = b"".join(framed(query("client" if n % 2 else "ok.test", number=n)) for n in range(20))
    with connect(client, tcp=True) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for at in range(0, len(data), 7):
            connection.sendall(data[at:at + 7])
        connection.shutdown(socket.SHUT_WR)
        answers = [parse(message) for message in iter(lambda: read_frame(connection), b"")]
    assert sorted((one.number, len(one.records)) for one in answers) == [(n, 1) for n in range(20)]


def test_connections_beyond_the_limit_wait(client: int):
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connect(client, tcp=True)) for _ in range(300)]
        for connection in connections:
            connection.sendall(framed(query("client")))
        for connection in connections:
            assert parse(read_frame(connection)).records
            connection.close()


def test_a_burst_waits_for_its_turn(engine: Engine, client: int, servers: list[Server]):
    count = 100 if isinstance(engine, Dockerd) else 3000  # dockerd's socket holds about 250 queries
    with connect(client) as connection:
        for n in range(count):
            connection.send(query(f"hold.{n}.test", number=n))
        wait_until("they are under way", lambda: len(servers[0].seen) >= min(count, 1024))
        assert ask(client, query("client")).records
        for server in servers:
            server.release()
        answers = [parse(connection.recv(512)) for _ in range(count)]
    assert sorted((one.number, len(one.records)) for one in answers) == [(n, 1) for n in range(count)]


def test_a_slow_server_is_still_heard_when_the_others_were_asked(engine: Engine, servers: list[Server]):
    only_ours(engine, "stops listening after 4 seconds")
    with running(engine, "n", DnsOptions=["timeout:1", "attempts:5"]) as pid, connect(pid) as connection:
        connection.send(query("hold-silent-fail.test"))
        wait_until("the first server is asked again", lambda: len(servers[0].seen) >= 2)
        servers[0].release()
        assert parse(connection.recv(512)).addresses == ["192.0.2.0"]
        assert len(servers[2].seen) == 1


@pytest.mark.full
@pytest.mark.usefixtures("servers")
def test_silent_servers_are_passed_over(engine: Engine):
    with running(engine, "n", DnsOptions=["attempts:1"]) as pid:
        assert ask(pid, query("silent-ok.test")).addresses == ["192.0.2.1"]
        assert ask(pid, query("silent.test")).code == 2


@pytest.mark.usefixtures("servers")
def test_a_reply_to_another_question_is_ignored(engine: Engine, client: int):
    only_ours(engine, "compares only the id")
    assert ask(client, query("forged.test")).addresses == ["192.0.2.0"]


def test_a_container_ends_while_it_waits_for_answers(engine: Engine, servers: list[Server]):
    with contextlib.ExitStack() as stack, running(engine, "n") as pid:
        stack.enter_context(connect(pid, tcp=True)).sendall(framed(query("client"))[:5])
        stack.enter_context(connect(pid)).send(query("hold.test"))
        wait_until("it is under way", lambda: servers[0].seen)
    servers[0].release()
    assert engine.request("GET", "/_ping")[0] == 200


def test_servers_of_a_container_are_asked_from_its_own_network(engine: Engine):
    create_network(engine, "closed", Internal=True)
    with running(engine, "closed", "server") as server, serving(server, addresses(engine, "server")["closed"]) as [mock], \
            running(engine, "closed", "asker", Dns=["127.0.0.11", "127.0.0.1", addresses(engine, "server")["closed"]]) as pid:
        assert ask(pid, query("ok.test")).code == 0
        assert mock.seen == [("ok.test", addresses(engine, "asker")["closed"])]
        with serving(pid, "127.0.0.1"):
            assert ask(pid, query("nobody.test")).code == 3 and len(mock.seen) == 1


@pytest.mark.usefixtures("servers")
def test_names_are_forwarded_only_while_there_is_a_way_out(engine: Engine):
    create_network(engine, "inner", Internal=True)
    with running(engine, "inner", "moving") as pid:
        assert ask(pid, query("ok.test")).code == 2
        for change, code in (("connect", 0), ("disconnect", 2)):
            engine.json("POST", f"/networks/n/{change}", {"Container": "moving"})
            assert ask(pid, query("ok.test")).code == code


def test_one_network_answers_for_a_name_in_several(engine: Engine):
    for name in ("pear", "apple"):
        create_network(engine, name)
    with running(engine, "pear", "first", ("db",)), running(engine, "apple", "second", ("db",)), running(engine, "pear", "both") as pid:
        engine.json("POST", "/networks/apple/connect", {"Container": "both"})
        assert ask(pid, query("db")).addresses == [addresses(engine, "second")["apple"]]
        assert ask(pid, query("db.pear")).addresses == [addresses(engine, "first")["pear"]]


def test_an_ipv6_address_has_a_name(engine: Engine):
    create_network(engine, "six", EnableIPv6=True, IPAM={"Config": [{"Subnet": "fd09::/64"}]})
    with running(engine, "six", "web") as pid:
        [address] = ask(pid, query("web", AAAA)).addresses
        assert ask(pid, query(ipaddress.ip_address(address).reverse_pointer, PTR)).records == [encode_name("web.six")]


@pytest.mark.parametrize(("given", "line"), [([], "edns0 ndots:0"), (["timeout:1"], "timeout:1 ndots:0"), (["ndots:2"], "ndots:2")])
def test_options_of_resolv_conf(engine: Engine, given: list[str], line: str):
    with running(engine, "n", "reader", DnsOptions=given):
        assert f"\noptions {line}\n" in execute(engine, "reader", "cat", "/etc/resolv.conf")


def test_a_client_keeps_its_socket_over_a_restart_of_the_engine(tmp_path: Path):
    with Engine(tmp_path) as engine:
        create_network(engine, "n")
        with running(engine, "n", "web") as pid, connect(pid) as connection:
            for _ in range(2):
                connection.send(query("web"))
                assert parse(connection.recv(512)).records
                engine.kill()
                engine.start()
