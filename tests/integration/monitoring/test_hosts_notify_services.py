"""Chats, e-mail, refusals and the heartbeat. The chats are servers that keep the limits of the real ones, and the mail server is aiosmtpd."""
import contextlib
import email
import email.policy
import json
import re
import ssl
import time
from collections.abc import Iterator
from email.message import EmailMessage
from pathlib import Path

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from certificates import Authority, Pair
from fleets import wait_for
from host_clusters import invitation, roles
from host_units import HOMELESS, start_service
from hosts import SWITCH_ADDRESS, Host, Hosts, needs_hosts
from receivers import SECONDS, SECRET, Receiver, notify_refusal, receiving, remove_receivers
from released_build import boot_build, build_release
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.in_order]

USER, PASSWORD = "cluster@example.org", f"{SECRET} ä:/@%41"
ADDRESSES = ["--from", USER, "--to", "ann@example.org, bob@example.org"]
HOSTILE = "<!channel> @everyone ``` </pre> ü 🚣\r\nBcc: eve@example.org\r\n.\r\n"


@pytest.fixture(scope="module", name="hosts")
def hosts_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Hosts]:
    with Hosts(tmp_path_factory.mktemp("notify"), 2) as hosts:
        hosts[0].power_on()
        hosts[0].ok("faering", "cluster", "init")
        yield hosts


@pytest.fixture(name="host")
def host_fixture(hosts: Hosts) -> Iterator[Host]:
    yield hosts[0]
    hosts[0].run("faering", "store", "rm", "/_faering/backup")
    hosts[0].sh("faering fleet list-unit-files | grep -o '^homeless[^[:space:]]*' | xargs -r faering fleet destroy")
    remove_receivers(hosts[0])


@pytest.fixture(name="receiver")
def receiver_fixture(hosts: Hosts) -> Iterator[Receiver]:
    with receiving(hosts.network, SWITCH_ADDRESS) as receiver:
        yield receiver


class Mailbox:
    """It takes mail from who has greeted with a full name, and has logged in. `refuses` are words that make a message spam."""

    def __init__(self) -> None:
        self.mails: list[tuple[list[str], EmailMessage]] = []
        self.logins = 0
        self.refuses = b"\0"

    def log_in(self, _server, _session, _envelope, _mechanism, given) -> AuthResult:
        self.logins += 1
        return AuthResult(success=(given.login, given.password) == (USER.encode(), PASSWORD.encode()), handled=False)

    async def handle_DATA(self, _server, session, envelope) -> str:  # pylint: disable=invalid-name
        if not session.authenticated or "." not in session.host_name or self.refuses in envelope.content:
            return f"554 no, {SECRET}"
        self.mails.append((envelope.rcpt_tos, email.message_from_bytes(envelope.content, policy=email.policy.strict)))
        return "250 OK"


@contextlib.contextmanager
def mail_server(hosts: Hosts, port: int, pair: Pair | None) -> Iterator[Mailbox]:
    """Port 465 has TLS from the start, and any other offers STARTTLS if there is a certificate."""
    box, context = Mailbox(), None
    if pair:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pair.cert, pair.key)
    tls = {"ssl_context": context} if port == 465 else {"tls_context": context}
    server = Controller(box, SWITCH_ADDRESS, port, server_hostname="mail", authenticator=box.log_in, auth_require_tls=False, ready_timeout=60, **tls)
    server._trigger_server = lambda: server._factory_invoked.set()  # pylint: disable=protected-access,unnecessary-lambda
    server.smtpd = server.factory()  # its own first connection would use a server's context as a client's
    with hosts.network():
        server.start()
    try:
        yield box
    finally:
        server.stop()


def add_mail(host: Host, name: str, url: str, password: str = PASSWORD) -> None:
    done = host.run("faering", "notify", "add", url, "--name", name, "--after", "1s", "--user", USER, "--password-stdin", *ADDRESSES, input=f"{password}\n")
    assert done.returncode == 0, done


def fail_backup(host: Host) -> None:
    host.ok("faering", "store", "set", "/_faering/backup", json.dumps({"version": 1, "every": 60, "failure": HOSTILE}))


def problems(host: Host) -> str:
    return " ".join(one["text"] for one in json.loads(host.sh("faering status -o json"))["problems"] if one["kind"] == "notify")


@pytest.mark.variant
def test_bad_options_are_refused(host: Host) -> None:
    mail, web = "smtps://127.0.0.1:9", f"http://127.0.0.1:9/{SECRET}"
    for words, text in [([f"smtps://ann:{SECRET}@127.0.0.1:9", *ADDRESSES], "give --user"), ([mail], "--from"), ([mail, "--from", USER], "--to"),
                        ([mail, "--from", USER, "--to", "a@b\r\nBcc: c@d"], "--to"), ([mail, *ADDRESSES, "--user", USER], "--password-stdin"),
                        ([mail, *ADDRESSES, "--password-stdin"], "--user"), ([mail, *ADDRESSES, "--format", "slack"], "smtps://"),
                        ([web, "--format", "email"], "smtps://"), ([web, "--to", USER], "smtps://"), ([web, "--format", "telegram"], "chat_id"),
                        ([web, "--every", "1min", "--after", "1min"], "heartbeat"), ([web, "--every", "1min", "--format", "json"], "heartbeat")]:
        assert text in notify_refusal(host, "add", *words, code=2)
    assert "notify" not in host.sh("faering files list")


@pytest.mark.variant
def test_each_chat_gets_what_it_takes(host: Host, receiver: Receiver) -> None:
    chats = {"discord": ("content", 2000), "gotify": ("message", 2800), "telegram": ("text", 4096), "mattermost": ("text", 4000), "slack": ("text", 4000)}
    start_service(host, "homeless@", HOMELESS, "$(seq -f homeless@%g 60)")
    fail_backup(host)
    for name in chats:
        host.sh(f"faering notify add --after 1s --format {name} '{receiver.url(name)}/sendMessage?chat_id=-7'")
    first = {name: wait_for(name, lambda name=name: receiver.messages(name))[0] for name in chats}
    for name, (member, limit) in chats.items():
        text = first[name][member]
        assert limit - 700 < len(text.encode("utf-16-le")) // 2 <= limit and "ü 🚣" in text and re.search(r"And \d+ more", text), name
    assert first["discord"]["path"].endswith("-7&wait=true") and first["discord"]["allowed_mentions"] == {"parse": []}
    assert first["discord"]["content"].count("```") == first["mattermost"]["text"].count("```") == 2
    assert first["telegram"]["chat_id"] == "-7" and first["telegram"]["text"].count("</pre>") == 1
    assert first["gotify"]["priority"] == 8 and first["gotify"]["title"].endswith("and 60 more")


@pytest.mark.variant
def test_refusals_hold_nothing_back(host: Host, receiver: Receiver) -> None:
    def dislikes(word: str, status: int):
        return lambda body: (status if word in body["text"] else 200, {}, "")

    receiver.answers = {"picky": dislikes("🚣", 400), "wall": dislikes("🚣", 403),
                        "busy": (200, {}, '{"ok":false,"error_code":429,"parameters":{"retry_after":600}}')}
    fail_backup(host)
    host.sh(f"""faering notify add --after 1s --name picky {receiver.url("picky")}; faering notify add --after 1s --name wall {receiver.url("wall")}
        faering notify add --after 1s --name busy --format telegram '{receiver.url("busy")}/sendMessage?chat_id=1'""")
    short = wait_for("the short form", lambda: receiver.messages("picky"))[0]
    assert short["title"].endswith("] 1 problem") and "was refused" in short["text"]
    wait_for("the note", lambda: "picky got only the short form" in host.sh("faering status"))
    assert "busy do not arrive. 1 attempt has failed" in wait_for("the refusal", lambda: problems(host), lambda text: "status 403" in text)
    start_service(host, "homeless", HOMELESS)
    assert "1 earlier message was refused" in receiver.wait("problems", "unit", "homeless.service", "wall")["text"]
    receiver.wait("problems", "unit", "homeless.service", "picky")
    wait_for("the receiver works again", lambda: "wall" not in problems(host))
    assert len(receiver.messages("busy")) == 1


def test_mail_needs_tls_and_the_password(hosts: Hosts, host: Host, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    good = authority.issue("good", f"IP:{SWITCH_ADDRESS}")
    host.write("/etc/ssl/certs/ca-certificates.crt", authority.cert.read_text())
    pairs = {465: good, 587: good, 25: None, 26: authority.issue("other", "DNS:other.test"),
             27: Authority(tmp_path / "stranger").issue("stranger", f"IP:{SWITCH_ADDRESS}")}
    with contextlib.ExitStack() as stack:
        boxes = {port: stack.enter_context(mail_server(hosts, port, pair)) for port, pair in pairs.items()}
        add_mail(host, "smtps", f"smtps://{SWITCH_ADDRESS}")
        for name, port in {"starttls": 587, "plain": 25, "misnamed": 26, "stranger": 27}.items():
            add_mail(host, name, f"smtp://{SWITCH_ADDRESS}:{port}")
        add_mail(host, "mistyped", f"smtps://{SWITCH_ADDRESS}", "wrong")
        add_mail(host, "scheme", f"smtps://{SWITCH_ADDRESS}:587")
        reasons = dict(re.findall(r"could not send to (\w+): (.*)", notify_refusal(host, "test")))
        expected = {"plain": "STARTTLS", "misnamed": "not trusted", "stranger": "not trusted", "mistyped": "535 (the user or the password", "scheme": "scheme"}
        assert reasons.keys() == expected.keys() and all(text in reasons[name] for name, text in expected.items()), reasons
        wait_for("the status has each", lambda: problems(host).count("The last test") == len(expected))

        boxes[587].refuses = b"everyone"
        fail_backup(host)
        host.write("/root/homeless.service", "[Service]\nExecStart=/bin/true\n")
        host.ok("faering", "fleet", "submit", "/root/homeless.service")  # without a change in fleet, the sender looks only once a minute
        recipients, mail = wait_for("the mail", lambda: boxes[465].mails[1:])[0]
        assert recipients == ["ann@example.org", "bob@example.org"] == [one.addr_spec for one in mail["To"].addresses] and "Bcc" not in mail
        assert mail["Subject"].endswith("] The backup needs attention") and abs(mail["Date"].datetime.timestamp() - time.time()) < SECONDS
        assert re.sub(r"[\r\n]", " ", HOSTILE) in mail.get_content() and mail["Message-ID"].endswith("@example.org>")
        assert "was refused" in wait_for("the short form", lambda: boxes[587].mails[1:])[0][1].get_content()
        assert not any(boxes[port].logins or boxes[port].mails for port in (25, 26, 27))
    assert SECRET not in host.sh("journalctl; ps axe; faering status --all; faering notify list -o json; faering store ls -r /_faering/notify")
    assert host.run("grep", "-rlD", "skip", "-e", SECRET, "-e", "%73%33%63", "/var/lib/faering", "/run/faering").stdout == ""


def await_beats(receiver: Receiver, count: int = 2) -> None:
    before = len(receiver.messages("beat"))
    wait_for("the heartbeat", lambda: len(receiver.messages("beat")) >= before + count, seconds=SECONDS)


def assert_silent(receiver: Receiver) -> None:
    before = len(receiver.messages("beat"))
    time.sleep(6)  # six intervals, in which only a call that was under way may arrive
    assert len(receiver.messages("beat")) <= before + 1


def test_the_heartbeat_needs_working_receivers(host: Host, receiver: Receiver) -> None:
    host.sh(f"faering notify add --every 1s {receiver.url('beat')}; faering notify add --after 1s {receiver.url()}")
    assert re.search(r"heartbeat +heartbeat +every 1s", host.sh("faering notify list"))
    start_service(host, "homeless", HOMELESS)
    receiver.wait("problems", "unit", "homeless.service")
    await_beats(receiver)
    receiver.answers["json"] = (500, {}, "")
    host.sh("faering fleet destroy homeless")
    wait_for("the note", lambda: "The heartbeat heartbeat is silent" in host.sh("faering status"))
    assert_silent(receiver)
    receiver.answers = {"beat": (200, {}, "OK (not found)")}
    wait_for("its failure", lambda: "calls of the heartbeat heartbeat do not arrive" in problems(host))
    receiver.answers.clear()
    wait_for("all is well", lambda: host.sh("faering status --check"))


def test_a_stopped_service_and_a_lost_url_are_reported(host: Host, receiver: Receiver) -> None:
    host.sh(f"faering notify add {receiver.url()}")
    for verb in ("stop", "destroy"):
        host.sh(f"faering fleet {verb} faering-notify.service")
        wait_for("the problem", lambda: "faering notify start" in host.sh("faering status"), seconds=SECONDS)
        assert "sends the messages" in host.sh("faering notify start; faering status --check")
    (bundle,) = (one for one in json.loads(host.sh("faering files list -o json")) if one["name"] == "faering-notify.url")
    host.sh(f"faering files remove faering-notify.url@{bundle['version']}; faering fleet restart faering-notify.service")
    wait_for("the problem", lambda: "its URL was removed" in problems(host))
    host.sh(f"faering notify add --name json {receiver.url()}")
    wait_for("all is well", lambda: host.sh("faering status --check"))


@pytest.mark.full
def test_new_kinds_wait_during_a_fall_back(hosts: Hosts, host: Host, receiver: Receiver) -> None:
    host.sh(f"""faering notify add --after 1s {receiver.url()}; faering notify add --after 1s --format mattermost {receiver.url("chat")}
        faering notify add --every 1s {receiver.url("beat")}; faering notify add smtps://127.0.0.1:9 {" ".join(ADDRESSES)} --after 1d""")
    await_beats(receiver)
    boot_build(host, build_release("2f994627"))
    wait_for("the release names them", lambda: problems(host).count("format 2, and this release reads format 1") == 3, seconds=SECONDS)
    start_service(host, "homeless", HOMELESS)
    receiver.wait("problems", "unit", "homeless.service")
    assert_silent(receiver)
    assert not receiver.messages("chat") and not host.failed_units()

    other = hosts[1]
    boot_build(other, BUILD)
    other.ok("faering", "cluster", *invitation(host))
    wait_for("the later release sends", lambda: "homeless" in json.dumps(receiver.messages("chat")), seconds=SECONDS)
    await_beats(receiver)
    assert len(receiver.about("problems", "unit", "homeless.service")) == 1 and len(roles(other)) == 2

    host.pull_plug()
    receiver.wait("problems", "majority", other.name)
    assert_silent(receiver)
    boot_build(host, BUILD)
    await_beats(receiver)
