"""Sealed files and the cluster's log-in, on the three voters of `faering up 3` as they come."""
import base64
import concurrent.futures
import json
import os
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleets import Fleet, wait_for
from machines import Machines
from sealed_files import ETCDCTL, FILES, KEYS, RECORD, SECRET, grep_for
from stores import ROOT

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="local machines need root"), pytest.mark.in_order]


def bundle(*files: dict) -> dict:
    return {"format": 1, "files": list(files)}


def file(path: str, text: str, mode: int = 0o644, owner: int = 0) -> dict:
    return {"path": path, "mode": mode, "uid": owner, "gid": owner, "data": base64.b64encode(text.encode()).decode()}


def curl(method: str, path: str, body: object = None) -> str:
    data = "" if body is None else "-d " + shlex.quote(json.dumps(body))
    return f"curl -sS -X {method} {data} -w '\\n%{{http_code}}' --unix-socket /run/faering/fleet.sock 'http://x/faering/v1/{path}'"


def api(three: Machines, machine: str, method: str, path: str, body: object = None) -> tuple[int, dict]:
    text, _, status = three.sh(machine, curl(method, path, body)).rpartition("\n")
    return int(status), json.loads(text or "{}")


def add(three: Machines, machine: str, name: str, *files: dict) -> str:
    status, answer = api(three, machine, "POST", f"files/{name}", bundle(*files))
    assert status == 200, answer
    return f"{name}@{answer['version']}"


def unit(three: Machines, name: str, service: str, *fleet: str) -> str:
    three.write("m1", f"/root/{name}", f"[Service]\n{service}\n[X-Fleet]\n" + "".join(f"{line}\n" for line in fleet))
    return f"/root/{name}"


def fleet_pid(three: Machines, machine: str) -> int:
    return three.init(machine, "GET", "units/faering-fleet.service")[1]["mainPID"]


def keys_on(three: Machines, machine: str) -> list[str]:
    return three.run(machine, "cat", KEYS).stdout.split()[1:]


@pytest.fixture(scope="module", name="three")
def three_fixture(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Machines]:
    with Machines(tmp_path_factory.mktemp("sealed")) as machines:
        wait_for("all are listed", lambda: machines.sh("m1", "fleetctl list-machines --no-legend").count("\n") == 3)
        yield machines


def test_local_machines_speak_both_plain_http_and_tls_at_the_port_for_logs(three: Machines) -> None:
    folder = "/etc/faering/local"
    trusting = f"curl -sS --fail --cacert {folder}/ca.pem https://10.66.0.12:49154/metrics"
    assert "fleet" in three.sh("m1", "curl -sS --fail http://10.66.0.12:49154/metrics")
    assert "fleet" in three.sh("m1", f"{trusting} --cert {folder}/machine.pem --key {folder}/machine-key.pem")
    assert three.run("m1", "sh", "-c", trusting).returncode != 0
    for path in ("files", "sealed/logins", "logins"):
        assert three.sh("m1", f"curl -s -o /dev/null -w '%{{http_code}}' http://10.66.0.12:49154/faering/v1/{path}") == "403"


def test_nothing_is_written_before_the_first_use(three: Machines) -> None:
    assert api(three, "m1", "POST", "files/a?look=true", bundle(file("a", "a")))[0] == 404
    assert api(three, "m1", "GET", "files") == (200, {"files": []})
    assert api(three, "m1", "GET", "files/a@b")[0] == api(three, "m1", "DELETE", "files/a@b")[0] == 404
    assert "no sealed files" in three.run("m1", "faering", "files", "replace-key").stderr
    assert "not logged in" in three.run("m1", "faering", "registry", "logout").stderr
    for key in ("/_faering/files", "/_coreos.com/fleet/secrets"):
        assert "not found" in three.run("m1", *ETCDCTL.split(), "ls", key).stderr
    assert [keys_on(three, name) for name in three.names] == [[], [], []]


def test_first_uses_at_once_agree_and_reach_a_voter_that_was_off(three: Machines) -> None:
    three.ok("down", "m3")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        references = set(pool.map(lambda name: add(three, name, "first", file("a", SECRET)), ["m1", "m2"] * 2))
    assert len(references) == 1 and len(keys_on(three, "m1")) == 1 and keys_on(three, "m1") == keys_on(three, "m2")
    three.pull_plug("m1")
    three.up("m3")
    assert api(three, "m3", "GET", f"files/{references.pop()}") == (200, bundle(file("a", SECRET)))
    three.up("m1")
    wait_for("all voters may have secrets", lambda: three.sh("m1", f"{ETCDCTL} ls /_coreos.com/fleet/secrets").count("\n") == 3)
    assert three.sh("m3", f"stat -c %a {KEYS}") == "600\n"


def test_equal_content_has_one_version_and_writes_nothing(three: Machines) -> None:
    files = [file("d/b", "b"), {"path": "d/l", "link": "b"}, {"path": "d", "directory": True, "mode": 0o750, "uid": 1, "gid": 2}]
    reference = add(three, "m1", "_same", *files)
    written = f"{ETCDCTL} ls -r /_faering/files; {ETCDCTL} -o extended get /_faering/files/data/@{reference} | grep Modified"
    before = three.sh("m1", written)
    assert add(three, "m2", "_same", *reversed(files)) == reference
    assert api(three, "m3", "POST", "files/_same?look=true", bundle(*files)) == (200, {"version": reference.split("@")[1]})
    assert three.sh("m1", written) == before
    assert add(three, "m1", "other", *files).split("@")[1] != reference.split("@")[1]
    assert api(three, "m3", "GET", f"files/{reference}") == (200, bundle(files[2], files[0], files[1]))
    assert {"name": "_same", "version": reference.split("@")[1], "bytes": 1, "users": []} in api(three, "m2", "GET", "files")[1]["files"]
    assert [api(three, "m2", "DELETE", f"files/{reference}")[0] for _ in range(2)] == [204, 404]
    assert "_same" not in three.sh("m1", f"{ETCDCTL} ls -r /_faering/files")


def test_bad_bundles_are_refused(three: Machines) -> None:
    for name, body, words in [("a", bundle(file("../a", "")), "relative path"), ("a%20b", bundle(), "name of a bundle"),
                              ("a", bundle({"path": "l", "link": "/etc"}, file("l/passwd", "")), "below a file or a link"),
                              ("a", {"format": 2}, "format 2")]:
        status, answer = api(three, "m1", "POST", f"files/{name}", body)
        assert status == 400 and words in answer["error"]["message"], answer


@pytest.mark.full
def test_the_largest_bundle_passes_and_a_larger_one_does_not(three: Machines) -> None:
    three.sh("m1", "mkdir -p /run/large/d; cd /run/large/d; head -c 4194304 /dev/urandom >big; seq -f %0190g 9998 | xargs touch")
    reference = three.sh("m1", "faering files add large /run/large/d").strip()
    three.sh("m1", "faering fleet start " + unit(three, "large.service", "ExecStart=/bin/sleep 1000", f"Files={reference}", "MachineName=m1"))
    three.sh("m1", f"diff -r /run/large/d {FILES}/large.service/d; faering fleet destroy large; faering files remove {reference}")
    for more in ("echo >>/run/large/d/big", "truncate -s 0 /run/large/d/big; touch /run/large/d/more"):
        assert "at most 4 MiB in 10,000" in three.run("m1", "sh", "-c", more + "; faering files add large /run/large/d").stderr


def test_a_unit_has_its_files_while_it_is_loaded(three: Machines) -> None:
    old = add(three, "m1", "web", file("etc/password", SECRET, 0o640, 70), file("run", "#!/bin/sh\nexec sleep 1000\n", 0o755))
    new = add(three, "m1", "web", file("etc/password", "another"), file("run", "#!/bin/sh\nexec sleep 1000\n", 0o755))
    more = add(three, "m1", "more", file("etc/more", "more"))
    own = f"{FILES}/web.service"
    service = f"ExecStart={own}/run\nExecStopPost=/bin/cp {own}/etc/password /run/at-stop"
    three.sh("m1", "faering fleet start " + unit(three, "web.service", service, f"Files={old}", f"Files={more}", "MachineName=m2"))
    look = f"cd {own}; stat -c '%n %a %u:%g' . etc etc/*"
    assert three.sh("m2", look) == ". 700 0:0\netc 755 0:0\netc/more 644 0:0\netc/password 640 70:70\n"
    assert three.run("m2", "setpriv", "--reuid=70", "cat", f"{own}/etc/password").returncode != 0
    assert "web.service" in three.sh("m3", "faering files list")
    assert api(three, "m3", "DELETE", f"files/{old}")[0] == 409

    identity = f"stat -c '%i %z' {own}/etc/password; pgrep -x sleep"
    before = three.sh("m2", identity)
    three.sh("m2", f"kill -9 {fleet_pid(three, 'm2')}")
    wait_for("it is back", lambda: "active" in three.run("m2", "faering", "fleet", "status", "web").stdout)
    three.sh("m1", "faering fleet start " + unit(three, "after.service", "ExecStart=/bin/tail -f /dev/null", "MachineName=m2"))
    assert three.sh("m2", identity) == before

    three.sh("m1", "faering fleet update web --file " + unit(three, "web.service", service, f"Files={new}", "MachineName=m2"))
    assert three.sh("m2", f"cat /run/at-stop {own}/etc/*; rm /run/at-stop") == SECRET + "another"
    three.pull_plug("m2")
    three.up("m2")
    wait_for("it has its files after a boot", lambda: three.run("m2", "cat", f"{own}/etc/password").stdout == "another")
    three.sh("m1", "faering fleet unload web")
    wait_for("they are gone", lambda: three.sh("m2", f"ls {FILES}") == "")
    three.sh("m1", "faering fleet destroy web after")


def test_a_loaded_unit_gives_its_files_to_its_user(three: Machines) -> None:
    reference = add(three, "m1", "job", file("d/password", SECRET, 0o600))
    three.sh("m1", "faering fleet load " + unit(three, "job.service", "User=nobody\nExecStart=/bin/true", f"Files={reference}", "Global=true"))
    for name in three.names:
        read = ("setpriv", "--reuid=nobody", "cat", f"{FILES}/job.service/d/password")
        wait_for("its user reads it", lambda name=name, read=read: three.run(name, *read).stdout == SECRET)
    three.sh("m1", "faering fleet destroy job")


def test_a_unit_waits_for_a_bundle_that_is_missing_and_says_why(three: Machines) -> None:
    reference = add(three, "m1", "late", file("a", "late"))
    three.sh("m1", f"faering files remove {reference}")
    path = unit(three, "late.service", "ExecStart=/bin/sleep 1000", f"Files={reference}", "MachineName=m3")
    why = f"waiting for its files: there is no bundle {reference}"
    three.sh("m1", f"faering fleet start {path} >/run/started 2>&1 </dev/null & until grep -q 'no bundle' /run/started; do sleep 0.1; done")
    for verb in ("status", "explain"):
        assert why in three.run("m1", "faering", "fleet", verb, "late").stdout
    three.sh("m1", "faering fleet unload late; faering fleet start --no-block late")
    wait_for("it waits again", lambda: why in three.run("m1", "faering", "fleet", "status", "late").stdout)
    assert add(three, "m1", "late", file("a", "late")) == reference
    wait_for("it runs", lambda: "active\trunning" in three.sh("m1", "fleetctl list-units"))
    three.sh("m1", "faering fleet destroy late")


def test_one_login_serves_all_machines_also_one_that_was_off(three: Machines) -> None:
    three.write("m1", "/root/registries.py", (ROOT / "tests/integration/registries.py").read_text())
    three.sh("m1", "faering fleet start " + unit(three, "registry.service", "ExecStart=/usr/bin/python3 /root/registries.py 5000 /tmp", "MachineName=m1"))
    for name in three.names:
        three.write(name, "/etc/docker/daemon.json", '{"insecure-registries": ["10.66.0.11:5000"]}')
    wait_for("it listens", lambda: three.run("m2", "curl", "-s", "http://10.66.0.11:5000/v2/").returncode == 0)
    login = "echo {} | faering registry login http://10.66.0.11:5000/ --username me --password-stdin"
    pull = ("docker", "pull", "10.66.0.11:5000/private")
    assert three.run("m2", *pull).returncode != 0
    assert three.run("m2", "sh", "-c", login.format("wrong")).returncode == 1
    assert three.sh("m1", "faering registry list --no-legend") == ""
    three.ok("down", "m3")
    three.sh("m2", login.format("secret"))
    assert three.sh("m1", "faering registry list").split() == ["REGISTRY", "USER", "10.66.0.11:5000", "me"]
    three.sh("m2", "printf 'FROM 10.66.0.11:5000/private\\nLABEL a=b\\n' | docker build -")
    three.up("m3")
    wait_for("m3 has it", lambda: three.run("m3", "stat", "-c", "%a", f"{FILES}/logins.json").stdout == "600\n")
    three.sh("m3", shlex.join(pull))
    three.sh("m1", "faering files replace-key; faering registry logout 10.66.0.11:5000")
    wait_for("m3 has lost it", lambda: three.run("m3", "test", "-e", f"{FILES}/logins.json").returncode == 1)
    assert three.run("m3", "docker", "pull", "10.66.0.11:5000/private:other").returncode != 0


def test_a_new_key_changes_no_version_and_an_interrupted_change_is_finished(three: Machines) -> None:
    three.sh("m1", "cd /run; for n in $(seq 6); do head -c 1000000 /dev/urandom >part; faering files add many part; done")
    listing, old = three.sh("m1", "faering files list"), keys_on(three, "m1")
    three.sh("m2", "faering files replace-key")
    wait_for("all have the new key alone", lambda: {tuple(keys_on(three, name)) for name in three.names},
             lambda found: len(found) == 1 and len(min(found)) == 1 and list(min(found)) != old)
    three.sh("m1", f"""index=$({ETCDCTL} -o extended get {RECORD} | sed -n 's/^Modified-Index: //p')
        faering files replace-key >/dev/null 2>&1 </dev/null & {ETCDCTL} watch --after-index $index {RECORD}; kill -STOP {fleet_pid(three, "m1")}""")
    assert len(json.loads(three.sh("m2", f"{ETCDCTL} get {RECORD}"))["keys"]) == 2
    three.pull_plug("m1")
    keys = wait_for("the others finish it", lambda: json.loads(three.sh("m2", f"{ETCDCTL} get {RECORD}"))["keys"], lambda ids: len(ids) == 1)
    used = three.sh("m3", f"for key in $({ETCDCTL} ls -r -p /_faering/files | grep '@.*[^/]$'); do {ETCDCTL} get $key | cut -d. -f2; done")
    assert set(used.split()) == set(keys)
    three.up("m1")
    assert three.sh("m1", "faering files list") == listing
    assert api(three, "m1", "GET", "files/" + next(word for word in listing.split() if word.startswith("first@")))[1] == bundle(file("a", SECRET))


def test_a_bundle_that_was_moved_in_the_store_does_not_open(three: Machines) -> None:
    mine, other = add(three, "m1", "mine", file("a", "mine")), add(three, "m1", "theirs", file("a", SECRET))
    three.sh("m1", f"{ETCDCTL} set /_faering/files/data/@{mine} $({ETCDCTL} get /_faering/files/data/@{other})")
    status, answer = api(three, "m1", "GET", f"files/{mine}")
    assert status == 500 and "damaged" in answer["error"]["message"]


def test_an_idle_cluster_reads_nothing(three: Machines) -> None:
    """For as long as the store takes to let a key expire."""
    def reads() -> list[int]:
        return [sum(json.loads(three.sh(name, "curl -s http://127.0.0.1:2379/v2/stats/store"))[kind] for kind in ("getsSuccess", "getsFail"))
                for name in three.names]

    def is_quiet() -> bool:
        before = reads()
        three.sh("m1", "index=$(etcdctl -o extended set --ttl 2 /idle x | sed -n 's/^Modified-Index: //p'); etcdctl watch --after-index $index /idle")
        return reads() == before

    wait_for("what the earlier tests began has ended", is_quiet)


def test_no_disk_and_no_log_has_a_secret_and_the_store_has_no_key(three: Machines) -> None:
    for name in three.names:
        assert three.sh(name, grep_for("ExecStart=/bin/sleep", "/var/lib/faering/store")) != ""
        assert three.sh(name, grep_for(SECRET, "/var/lib/faering", "/var/log", "/run/faering/init", "/run/faering/fleet")) == ""
        assert three.sh(name, grep_for(keys_on(three, name)[0], "/var/lib/faering/store")) == ""


def test_without_certificates_only_a_single_machine_seals(tmp_path: Path) -> None:
    with Fleet(tmp_path, 2) as fleet:
        one, two = fleet.machines
        wait_for("both are listed", lambda: one.ok("list-machines", "--no-legend").count("\n") == 2)
        status, answer = one.api("POST", "/faering/v1/files/a", bundle(file("a", SECRET)))
        assert status == 412 and "faering cluster secure" in answer["error"]["message"]
        assert two.api("GET", "/faering/v1/files") == (200, {"files": []})
    (tmp_path / "alone").mkdir()
    with Fleet(tmp_path / "alone", 1) as fleet:
        [one] = fleet.machines
        version = one.api("POST", "/faering/v1/files/a", bundle(file("a", SECRET)))[1]["version"]
        assert one.api("POST", "/faering/v1/files-key") == (204, {}), one.ok("list-machines", "--full")
        assert one.api("GET", f"/faering/v1/files/a@{version}") == (200, bundle(file("a", SECRET)))
