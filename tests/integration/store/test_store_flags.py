"""The store takes each flag of the real etcd 3.5, and either honours it or reports it by name."""
import re
import ssl
import subprocess
import urllib.request
from pathlib import Path

import pytest
from certificates import Authority, Pair
from stock import program
from stores import BUILD, Cluster, free_ports

STORE = BUILD / "src/store/faering-store"
# etcd has these, and its --help does not list them.
HIDDEN = ["cluster-active-size", "cluster-remove-delay", "cluster-sync-interval", "config", "force", "max-result-buffer", "max-retry-attempts",
          "retry-interval", "snapshot", "test.coverprofile", "test.outputdir", "v"]
HIDDEN_HONOURED = ["experimental-snapshot-catchup-entries", "peer-election-timeout", "peer-heartbeat-interval", "vv"]


def flags_in_help(path: str | Path) -> set[str]:
    done = subprocess.run([path, "--help"], capture_output=True, text=True, check=False)
    return set(re.findall(r"^  --([\w-]+)", done.stdout + done.stderr, re.M))


@pytest.mark.parametrize("how", ["flags", "variables"])
def test_each_flag_of_etcd_is_honoured_or_reported(tmp_path: Path, how: str) -> None:
    """1 is a number, a text and "true"."""
    foreign = sorted(flags_in_help(program("etcd")) - flags_in_help(STORE))
    assert "v2-deprecation" in foreign
    for path in (program("etcd"), STORE):
        subprocess.run([path, *(f"--{flag}=1" for flag in HIDDEN + HIDDEN_HONOURED), "--version"], capture_output=True, check=True)
    cluster = Cluster(tmp_path, 1, [f"--{flag}=1" for flag in foreign + HIDDEN] if how == "flags" else [])
    if how == "variables":
        cluster.stores[0].environment = {f"ETCD_{flag.upper().replace('-', '_')}": "1" for flag in [*foreign, "snapshot-cont"]}
    with cluster:
        log = cluster.stores[0].log.read_text()
    assert sorted(re.findall(r"--(\S+) does nothing: ", log)) == sorted(foreign + (HIDDEN if how == "flags" else []))
    assert re.findall(r"the variable (\S+) does nothing", log) == (["ETCD_SNAPSHOT_CONT"] if how == "variables" else [])


def test_a_switch_that_is_off_is_reported_only_if_that_is_not_honoured(tmp_path: Path) -> None:
    flags = ["--v2-deprecation=not-yet", "--socket-reuse-port=false", "--unsafe-no-fsync=false", "--experimental-compact-hash-check-enabled=false",
             "--pre-vote=false", "--experimental-memory-mlock"]
    with Cluster(tmp_path, 1, flags) as cluster:
        assert set(re.findall(r"--(\S+) does nothing", cluster.stores[0].log.read_text())) == {"v2-deprecation", "pre-vote", "experimental-memory-mlock"}


def test_keys_that_only_files_have(tmp_path: Path) -> None:
    authority, cluster = Authority(tmp_path), Cluster(tmp_path, 1, ["--config-file", str(tmp_path / "etcd.yml")])
    store, pair = cluster.stores[0], authority.issue("one")
    (tmp_path / "etcd.yml").write_text(f"""
name: m0
data-dir: {store.data}
listen-client-urls: http://127.0.0.1:{free_ports(1)[0]}
listen-client-http-urls: {store.url}
listen-peer-urls: {store.peer_url}
experimental-snapshot-catch-up-entries: 100
log-outputs: [stderr, stdout]
enable-log-rotation: yes
socket-options:
  reuse-port: true
  reuse-address: false
peer-transport-security:
  trusted-ca-file: {authority.cert}
  client-cert-file: {pair.cert}
  client-key-file: {pair.key}
  allowed-cn: [one, two]
""")
    with cluster:
        assert set(re.findall(r"--(\S+) does nothing", store.log.read_text())) == {"log-outputs", "enable-log-rotation", "socket-reuse-port"}


def client_context(authority: Authority, pair: Pair, version: ssl.TLSVersion | None = None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=authority.cert)
    context.load_cert_chain(pair.cert, pair.key)
    if version:
        context.minimum_version = context.maximum_version = version
    return context


@pytest.mark.parametrize("flag, refused", [("--tls-min-version=TLS1.3", ssl.TLSVersion.TLSv1_2), ("--tls-max-version=TLS1.2", ssl.TLSVersion.TLSv1_3)])
def test_versions_of_tls_lists_of_names_and_a_separate_client_certificate(tmp_path: Path, flag: str, refused: ssl.TLSVersion) -> None:
    """The members' own certificate is only good for servers, so they need the other one to form a cluster."""
    authority = Authority(tmp_path)
    server, client = authority.issue("server", usage="serverAuth"), authority.issue("client", "DNS:client.test", "clientAuth")
    flags = [*server.flags(), *server.flags("peer-"), *client.flags("peer-client-"), "--trusted-ca-file", str(authority.cert), "--peer-trusted-ca-file",
             str(authority.cert), "--peer-cert-allowed-cn=first,client", "--client-cert-allowed-hostname=first.test,client.test", flag]
    with Cluster(tmp_path, 2, flags, context=client_context(authority, client)) as cluster:
        store, other = cluster.stores[0], client_context(authority, authority.issue("other"))
        for url, context in ((store.url, client_context(authority, client, refused)), (store.url, other), (store.peer_url, other)):
            with pytest.raises(OSError) as failure, urllib.request.urlopen(f"{url}/version", timeout=10, context=context):
                pass
            assert not hasattr(failure.value, "status")


@pytest.mark.parametrize("flags, words", [
    (["--tls-min-version=TLS1.1"], "it must be TLS1.2 or TLS1.3"),
    (["--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"], "no version of TLS is left"),
    (["--peer-client-cert-file=x"], "must be given together"),
    (["--unsafe-no-fsync=perhaps"], "is not true or false"),
])
def test_wrong_values_are_refused(tmp_path: Path, flags: list[str], words: str) -> None:
    done = subprocess.run([STORE, *flags], cwd=tmp_path, capture_output=True, text=True, timeout=20, check=False)
    assert done.returncode == 2 and words in done.stderr
