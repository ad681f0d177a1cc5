"""The verbs of `faering notify` and their page, on a cluster of one. The receivers are Debian's ntfy, and servers that fail."""
import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from certificates import Authority
from fleets import wait_for
from host_clusters import invitation
from host_units import CURL_FLEET, HOMELESS, SLEEPER, start_service
from hosts import SWITCH_ADDRESS, Host, Hosts, needs_hosts
from laptops import keyholder, prepare_ssh
from pages import HostsReader
from receivers import SECRET, Receiver, notify_refusal, program, receiving, remove_receivers
from released_build import LAST_RELEASE, boot_build, build_release, released_fixture  # pylint: disable=unused-import
from stores import BUILD

pytestmark = [needs_hosts, pytest.mark.in_order, pytest.mark.variant]

NTFY = "127.0.0.1:2586"


class Reader(HostsReader):
    def addresses(self, text: str) -> str:
        """ntfy publishes a GET of TOPIC/publish, so it also stands in for the service that gets the heartbeat."""
        return text.replace("https://push.example.org", f"http://{NTFY}").replace("https://watch.example.org/ping/cluster", f"http://{NTFY}/ping/publish")


@pytest.fixture(scope="module", name="reader")
def reader_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Reader]:
    with Hosts(tmp_path_factory.mktemp("notify"), 2) as hosts:
        reader = Reader(hosts)
        host = reader.host("m1")
        shutil.copy(program("ntfy"), host.path("/usr/bin/ntfy"))
        host.write("/etc/ntfy/server.yml", f"listen-http: {NTFY}\nauth-file: /root/users.db\nvisitor-request-limit-exempt-hosts: 127.0.0.1\n")
        host.sh("systemd-run ntfy serve; faering cluster init")
        wait_for("ntfy answers", lambda: host.sh(f"curl -sf {NTFY}/v1/health"))
        yield reader


@pytest.fixture(scope="module", name="host")
def host_fixture(reader: Reader) -> Host:
    return reader.hosts[0]


@pytest.fixture(name="receiver")
def receiver_fixture(host: Host) -> Iterator[Receiver]:
    with receiving(host.hosts.network, SWITCH_ADDRESS) as receiver:
        yield receiver


def published(host: Host, topic: str) -> list[dict]:
    return [json.loads(line) for line in wait_for("a message", lambda: host.sh(f"curl -sf {NTFY}/{topic}/json?poll=1")).splitlines()]


def test_bad_input_is_refused_without_the_url(host: Host) -> None:
    url = f"http://127.0.0.1:9/{SECRET}"
    for words, text in [([], "one URL"), ([SECRET], "must begin with"), ([f"http:///{SECRET}"], "no host"), ([f"{url} x"], "%20"),
                        ([f"http://127.0.0.1:{SECRET}/"], "Port"), ([url * 200], "longer"), ([url, url], "too many"), (["--name", url], "--name"),
                        ([url, "--format", "xml"], "json, ntfy, slack"), ([url, "--after", "5"], "5min")]:
        assert text in notify_refusal(host, "add", *words, code=2)
    assert "one line" in notify_refusal(host, "add", code=2, typed=f"{url}\n{url}\n")
    assert "no receiver" in notify_refusal(host, "test") and "no receiver" in notify_refusal(host, "remove", url)
    assert "notify" not in host.sh("faering files list; ls /var/lib/faering")


def test_the_page(reader: Reader, host: Host) -> None:
    reader.follow("monitoring", "Notifications")
    assert published(host, "cluster-k7w2q9")[0]["title"].endswith("] Test") and published(host, "ping")
    host.sh("faering notify remove heartbeat")


def test_ntfy_takes_passwords_and_tokens(host: Host) -> None:
    made = host.sh(f"exec 2>&1; NTFY_PASSWORD={SECRET} ntfy user add --role=admin ann; ntfy access everyone closed read; ntfy token add ann")
    for name, login in {"none": "", "password": f"ann:{SECRET}@", "token": ":" + re.search(r"tk_\w+", made)[0] + "@"}.items():
        host.sh(f"faering notify add --format ntfy --name {name} http://{login}{NTFY}/closed")
    assert re.fullmatch(r".* m1 could not send to none: .* 403 \(the URL's password .*\n", notify_refusal(host, "test"))
    assert len(published(host, "closed")) == 2
    remove_receivers(host)


def test_many_problems_make_one_message_and_names_stay_text(host: Host, receiver: Receiver) -> None:
    name = r"a\x2db"
    host.write(f"/root/{name}.service", HOMELESS)
    start_service(host, "many@", HOMELESS, f"'{name}.service' $(seq -f many@%g 1000)")
    host.sh(f"""faering store set /_faering/backup '{{"version":1,"every":60,"failure":"<!channel> ü\\nOver: all"}}'
        faering notify add --after 1s --format ntfy http://{NTFY}/many
        faering notify add --after 1s --format slack {receiver.url("slack")}; faering notify add --after 1s {receiver.url()}""")
    assert receiver.wait("problems", "unit", f"{name}.service")["problemCount"] == 1002
    (message,) = published(host, "many")
    assert message["title"].endswith("and 1001 more") and message["priority"] == 4 and "attachment" not in message
    assert "<!channel> ü Over: all" in message["message"] and name in message["message"]
    assert "&lt;!channel&gt; ü" in wait_for("Slack's form", lambda: receiver.messages("slack"))[0]["text"]
    metrics = "".join(re.findall(r"^.*faering_.*\n", host.sh(f"{CURL_FLEET}/metrics"), re.M))
    subprocess.run([program("promtool"), "check", "metrics"], input=metrics, text=True, check=True)
    host.sh(f"faering store rm /_faering/backup; faering fleet destroy '{name}.service' $(seq -f many@%g 1000)")
    wait_for("all is over", lambda: sum(message["overCount"] for message in receiver.messages()) == 1002)
    remove_receivers(host)


def test_failures_are_explained_and_retried(host: Host, receiver: Receiver, tmp_path: Path) -> None:
    receiver.answers = {"hangs": (0, {}, ""), "busy": (429, {"Retry-After": "5"}, ""), "gone": (404, {}, "no_service"),
                        "echo": (400, {}, SECRET), "moved": (307, {"Location": receiver.url("elsewhere")}, "")}
    authority = Authority(tmp_path)
    with receiving(host.hosts.network, SWITCH_ADDRESS, authority.issue("tls", f"IP:{SWITCH_ADDRESS}")) as secure:
        urls = {name: receiver.url(name) for name in (*receiver.answers, "json")} | {"tls": secure.url(), "shut": f"http://127.0.0.1:9/{SECRET}"}
        host.sh("".join(f"faering notify add --after 1s --name {name} {url} & " for name, url in urls.items()) + "wait")
        start_service(host, "homeless", HOMELESS)
        receiver.wait("problems", "unit", "homeless.service")
        assert "not answered" not in host.sh("faering notify list")
        reasons = dict(re.findall(r"could not send to (\w+): (.*)", notify_refusal(host, "test")))
        expected = {"hangs": "not answered within", "busy": "429", "gone": "no_service", "echo": "400", "moved": "redirect", "tls": "not trusted",
                    "shut": "Connection refused"}
        assert reasons.keys() == expected.keys() and all(text in reasons[name] for name, text in expected.items()), reasons
        host.write("/etc/ssl/certs/ca-certificates.crt", authority.cert.read_text())
        host.sh("faering notify test tls")
        secure.wait("problems", "unit", "homeless.service")
    wait_for("the status says it", lambda: "Messages to the receiver busy do not arrive" in host.sh("faering status --all"))
    first, second, *_ = (message for message in receiver.messages("busy", 429) if message["status"] == "problem")
    assert second["arrived"] - first["arrived"] >= 5 and not receiver.messages("elsewhere")
    del receiver.answers["busy"]
    assert receiver.wait("problems", "unit", "homeless.service", "busy")["id"] == first["id"]
    assert SECRET not in host.sh("journalctl; faering status --all; faering notify list")
    host.sh("faering fleet destroy homeless")
    remove_receivers(host)


def test_new_options_do_not_repeat_a_message(host: Host, receiver: Receiver) -> None:
    receiver.answers["json"] = (0, {}, "")
    start_service(host, "homeless", HOMELESS)
    host.sh(f"faering notify add {receiver.url()} --after 1s")
    wait_for("it is under way", lambda: receiver.messages(status=0))
    receiver.answers.clear()
    host.sh(f"faering notify add {receiver.url()} --after 2s; faering notify test")
    assert not receiver.about("problems", "unit", "homeless.service")
    remove_receivers(host)
    host.sh("faering fleet destroy homeless")


def test_a_unit_that_restarts_at_once_after_each_crash(host: Host, receiver: Receiver) -> None:
    host.sh(f"faering notify add {receiver.url()}")
    start_service(host, "crashing", "[Service]\nExecStart=/bin/sh -c 'sleep 7; exit 1'\nRestart=always\n")
    assert "keeps crashing" in receiver.wait("problems", "unit", "crashing.service")["text"]
    remove_receivers(host)
    host.sh("faering fleet destroy crashing")


def test_names_bundles_and_later_formats(host: Host, receiver: Receiver) -> None:
    host.sh(f"faering notify add {receiver.url()} --after 5min")
    assert "another URL" in notify_refusal(host, "add", receiver.url("other"), "--name", "json")
    assert "json has this URL" in notify_refusal(host, "add", receiver.url(), "--name", "other")
    (bundle,) = (one for one in json.loads(host.sh("faering files list -o json")) if one["name"] == "faering-notify.url")
    host.sh(f"faering files remove faering-notify.url@{bundle['version']}")
    assert "add the URL again" in notify_refusal(host, "test")
    assert re.match("Updated .* 5min", host.sh(f"faering notify add {receiver.url()}"))
    assert "json-2" in host.sh(f"faering files replace-key; faering notify add {receiver.url('other')}; faering notify test")
    host.sh("""faering store set /_faering/notify/receivers/later '{"format":4}'""")
    for text in (host.sh("faering status"), notify_refusal(host, "test"), notify_refusal(host, "remove", "later")):
        assert "format 4, and this release reads format 3" in text
    host.sh("faering store rm /_faering/notify/receivers/later")
    remove_receivers(host)


def test_a_laptop_and_a_worker(reader: Reader, host: Host, receiver: Receiver) -> None:
    other = reader.host("m2")
    prepare_ssh([host], other)
    keyholder(other, "context", "add", "prod", f"root@{host.address}")
    keyholder(other, "context", "add", "viewer", f"root@{host.address}", "--read-only")
    keyholder(other, "notify", "add", receiver.url(), "--after", "2s")
    assert "m1 has sent" in keyholder(other, "notify", "test")
    assert "m1 sends" in keyholder(other, "--context", "viewer", "notify", "list")
    for words in (["test"], ["remove", "json"], ["add", receiver.url("other")]):
        assert "full access" in keyholder(other, "--context", "viewer", "notify", *words, code=1)
    other.ok("faering", "cluster", *invitation(host, "--worker"))
    host.sh("faering machine allow-secrets m2")
    wait_for("the unit runs on the worker", lambda: other.is_active("faering-notify"))
    assert "worker" in notify_refusal(other, "add", receiver.url("other"))
    assert other.run("grep", "-rlD", "skip", SECRET, "/var/lib/faering", "/run/faering").stdout == ""
    other.pull_plug()
    receiver.wait("problems", "machine", "m2")
    host.sh("faering machine remove m2 --yes")
    receiver.wait("over", "machine", "m2")
    remove_receivers(host)


@pytest.mark.full
def test_the_receivers_wait_during_a_fall_back(released: Path, host: Host, receiver: Receiver) -> None:
    host.sh(f"faering notify add {receiver.url()} --after 2s")
    start_service(host, "homeless", HOMELESS)
    receiver.wait("problems", "unit", "homeless.service")
    boot_build(host, released)
    wait_for("fleet works", lambda: host.sh("fleetctl destroy homeless"))
    start_service(host, "plain", SLEEPER)
    wait_for("a unit starts", lambda: host.is_active("plain"))
    assert not host.failed_units() and host.show("faering-notify", "ActiveState") == {"ActiveState": "inactive"}
    boot_build(host, BUILD)
    receiver.wait("over", "unit", "homeless.service")
    assert len(receiver.about("problems", "unit", "homeless.service")) == 1


@pytest.mark.full
def test_the_last_release_does_not_ignore_a_filter(host: Host, receiver: Receiver) -> None:
    remove_receivers(host)
    host.sh(f"faering notify add {receiver.url()} --after 2s; faering notify add {receiver.url('pager')} --name pager --after 1s --only visitors")
    start_service(host, "first", HOMELESS)
    receiver.wait("problems", "unit", "first.service")
    boot_build(host, build_release(LAST_RELEASE))
    wait_for("fleet works", lambda: host.sh("fleetctl destroy first"))
    start_service(host, "second", HOMELESS)
    receiver.wait("problems", "unit", "second.service")
    receiver.wait("over", "unit", "first.service")
    assert "pager cannot be used: its records have format 3" in host.sh("faering status")
    boot_build(host, BUILD)
    wait_for("fleet works", lambda: host.sh("fleetctl destroy second"))
    receiver.wait("over", "unit", "second.service")
    assert not receiver.messages("pager")
